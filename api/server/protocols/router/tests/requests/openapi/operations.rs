//! What many operations have in common: scopes, conditional headers and binary bodies.

use serde_json::{Value, json};

use super::schemas::{reference, referenced_name, shared_description};

const BINARY: &str = "application/octet-stream";
/// The resources whose responses have an ETag.
const TAGGED: &[&str] = &[
    "AuditSettings",
    "ContentRule",
    "Device",
    "DirectorySync",
    "File",
    "Folder",
    "Group",
    "ItemAttributes",
    "LegalHold",
    "Link",
    "Me",
    "Partner",
    "Preferences",
    "Provider",
    "Quota",
    "RetentionPolicy",
    "ServiceAccount",
    "Share",
    "SharePointConnector",
    "SmbConnector",
    "Tenant",
    "TenantDetails",
    "TenantSignIn",
    "User",
    "VectorPolicy",
    "Webhook",
];

/// The scope by the start of a path: for reading, and for other methods. The first match applies.
const SCOPES: &[(&str, &str, &str)] = &[
    ("/admin/import/access/", "tenant:admin", "tenant:admin"),
    ("/admin/import/connectors/", "tenant:admin", "tenant:admin"),
    ("/admin/import/favorites", "tenant:admin", "tenant:admin"),
    ("/admin/import/folders/", "tenant:admin", "tenant:admin"),
    ("/admin/import/groups/", "tenant:admin", "tenant:admin"),
    ("/admin/import/guests", "tenant:admin", "tenant:admin"),
    ("/admin/import/journals", "tenant:admin", "tenant:admin"),
    ("/admin/import/users/{id}/bonds", "tenant:admin", "tenant:admin"),
    ("/admin/import/links/", "tenant:admin", "tenant:admin"),
    ("/admin/import/", "admin:*", "admin:*"),
    ("/admin/partners/{id}/tenants", "partner:admin", "partner:admin"),
    ("/admin/partners/{id}/brand", "partner:admin", "partner:admin"),
    ("/admin/tenants/{id}/brand", "tenant:admin", "tenant:admin"),
    ("/admin/partners", "admin:*", "admin:*"),
    ("/admin/tenants/", "partner:admin", "partner:admin"),
    ("/admin/", "tenant:admin", "tenant:admin"),
    ("/archive", "files:read", "files:read"),
    ("/budgets/", "files:read", "tenant:admin"),
    ("/budgets", "tenant:admin", "tenant:admin"),
    ("/cluster/", "admin:*", "admin:*"),
    ("/enterprise/", "tenant:admin", "tenant:admin"),
    ("/files/batch/download", "files:read", "files:read"),
    ("/names", "files:read", "files:read"),
    ("/permissions/check", "files:read", "files:read"),
    ("/quotas/partner", "partner:admin", "admin:*"),
    ("/quotas/tenant", "tenant:admin", "partner:admin"),
    ("/quotas/usage/{", "files:read", "files:read"),
    ("/quotas/{", "files:read", "tenant:admin"),
    ("/quotas", "tenant:admin", "tenant:admin"),
    ("/scan-states", "files:read", "files:read"),
    ("/search", "files:read", "files:read"),
    ("/sharepoint-connectors", "tenant:admin", "tenant:admin"),
    ("/smb-connectors", "tenant:admin", "tenant:admin"),
    ("/vectorization/", "tenant:admin", "tenant:admin"),
    ("/webhooks", "tenant:admin", "tenant:admin"),
    ("", "files:read", "files:write"),
];

/// The parameters that operations refer to.
pub(super) fn shared_parameters() -> Value {
    let header = |name: &str, description: &str| {
        let schema = json!({ "type": "string" });
        json!({ "name": name, "in": "header", "description": description, "schema": schema })
    };
    json!({
        "IdempotencyKey": header(
            "Idempotency-Key",
            "Makes a retry safe: for 24 hours, the same request returns the first response.",
        ),
        "IfMatch": header("If-Match", "Fail with 412 unless the resource has this ETag."),
        "IfNoneMatch": header("If-None-Match", "Respond with 304 if the resource has this ETag."),
        "Consistency": {
            "name": "consistency",
            "in": "query",
            "description": "With `stale`, the node reads its local replica, which may lag.",
            "schema": reference("Consistency"),
        },
    })
}

/// Completes the operations of one path.
pub(super) fn complete(path: &str, item: &mut Value) {
    let path = path.strip_prefix("/api/v1").unwrap_or(path);
    let shown = &item["get"]["responses"]["200"]["content"]["application/json"]["schema"];
    let is_tagged = referenced_name(shown).is_some_and(|name| TAGGED.contains(&name))
        || item["get"]["responses"].get("206").is_some();
    for (method, operation) in item.as_object_mut().into_iter().flatten() {
        if operation.get("responses").is_none() {
            continue;
        }
        let is_read = matches!(method.as_str(), "get" | "head");
        let parameters = operation.get_mut("parameters").and_then(Value::as_array_mut);
        parameters.into_iter().flatten().for_each(|parameter| complete_parameter(path, parameter));
        complete_bodies(operation);
        if !add_scope(path, is_read, operation) {
            continue;
        }
        let description = operation["description"].as_str().unwrap_or_default();
        let ignores_key = description.contains("`Idempotency-Key` is ignored");
        let is_stream = operation["tags"][0] == "realtime";
        for (name, applies) in [
            ("Consistency", is_read && !is_stream),
            ("IdempotencyKey", method == "post" && !ignores_key),
            ("IfNoneMatch", is_tagged && is_read),
            ("IfMatch", is_tagged && !is_read && method != "post"),
        ] {
            if applies {
                let parameter = json!({ "$ref": format!("#/components/parameters/{name}") });
                match &mut operation["parameters"] {
                    Value::Array(parameters) => parameters.push(parameter),
                    absent => *absent = json!([parameter]),
                }
            }
        }
        if is_tagged {
            add_etag(is_read, &mut operation["responses"]);
        }
    }
}

/// Names the scope, unless the route states its own. Returns whether it needs a token.
fn add_scope(path: &str, is_read: bool, operation: &mut Value) -> bool {
    if operation.get("security").is_none() {
        let mut rules = SCOPES.iter().filter(|(prefix, ..)| path.starts_with(prefix));
        let scope = rules.next().map(|(_, read, write)| if is_read { read } else { write });
        operation["security"] = json!([{ "bearer": [scope] }]);
    }
    let Some(scopes) = operation["security"][0].get("bearer") else { return false };
    if let Some(scope) = scopes[0].as_str() {
        // Viewers of the document do not show the scopes of a bearer scheme.
        let text = operation["description"].as_str().unwrap_or_default();
        let text = format!("{text}\n\nScope: `{scope}`.");
        operation["description"] = text.trim_start().into();
    }
    true
}

fn add_etag(is_read: bool, responses: &mut Value) {
    if let Some(success) = responses.get_mut("200") {
        success["headers"]["ETag"] = json!({
            "description": "For `If-Match` and `If-None-Match`.",
            "schema": { "type": "string" },
        });
    }
    if is_read && responses.get("304").is_none() {
        responses["304"] = json!({ "description": "The resource matches `If-None-Match`." });
    }
}

fn complete_parameter(path: &str, parameter: &mut Value) {
    let name = parameter["name"].as_str().unwrap_or_default().to_owned();
    if parameter["in"] == "header" && parameter["schema"]["type"] == json!(["string", "null"]) {
        parameter["schema"]["type"] = "string".into();
    }
    if parameter["in"] == "path" && parameter["schema"]["type"] == "string" {
        match name.as_str() {
            "resource_type" if path.starts_with("/permissions/") => {
                parameter["schema"] = reference("ResourceType");
            }
            "target_type" if path.starts_with("/quotas/") => {
                parameter["schema"]["enum"] =
                    json!(["partners", "tenants", "groups", "users", "shares"]);
            }
            _ => {}
        }
    }
    if let Some(text) = shared_description(&name).filter(|_| parameter.get("description").is_none())
    {
        parameter["description"] = text.into();
    }
}

fn complete_bodies(operation: &mut Value) {
    if let Some(body) = operation.get_mut("requestBody") {
        complete_content(body);
    }
    let responses = operation.get_mut("responses").and_then(Value::as_object_mut);
    responses.into_iter().flat_map(|all| all.values_mut()).for_each(complete_content);
}

/// Gives untyped content the binary schema. Generators return bytes only for
/// `application/octet-stream`, so that is listed beside media types that they do not know.
fn complete_content(body: &mut Value) {
    let Some(content) = body.get_mut("content").and_then(Value::as_object_mut) else { return };
    let is_known = |kind: &String| {
        let forms = ["multipart/form-data", "application/x-www-form-urlencoded"];
        kind.starts_with("text/")
            || kind.ends_with("/json")
            || kind.ends_with("+json")
            || forms.contains(&kind.as_str())
    };
    if !content.is_empty() && !content.keys().any(is_known) {
        content.entry(BINARY).or_insert_with(|| json!({}));
    }
    for (kind, media) in content.iter_mut().filter(|(_, media)| media.get("schema").is_none()) {
        media["schema"] = match kind.starts_with("text/") {
            true => json!({ "type": "string" }),
            false => json!({ "type": "string", "format": "binary" }),
        };
    }
}
