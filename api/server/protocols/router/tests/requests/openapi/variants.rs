//! The other forms of successful responses, which depend on the caller or the request.

use serde_json::{Map, Value, json};

use super::schemas::{reference, referenced_name};

/// A write returns these only to a caller who may read the item.
const NEED_READ: [&str; 4] = ["CompletedUpload", "File", "Folder", "Item"];
const SNAPSHOT_FILE_FIELDS: &[&str] = &[
    "id",
    "folder_id",
    "name",
    "size",
    "checksum_sha256",
    "version",
    "version_id",
    "created_by",
    "modified_by",
    "client_modified_at",
    "executable",
];
const SNAPSHOT_FOLDER_FIELDS: &[&str] = &["id", "parent_id", "name"];

pub(super) fn complete(document: &mut Value) {
    add_item_id(document);
    add_minimal_batch(document);
    add_minimal_snapshot(document);
    let tokens = &mut document["components"]["schemas"]["Tokens"]["properties"];
    tokens["resource"] = json!({
        "type": ["string", "null"],
        "description": "After a token exchange: its share, folder or file, as in the request.",
    });
    tokens["permissions"] = json!({
        "type": "string",
        "description": "After a token exchange: the token's permissions, separated by spaces.",
    });
}

fn add_item_id(document: &mut Value) {
    document["components"]["schemas"]["ItemId"] = json!({
        "description": "What a write returns if the caller may not read the item, as with an app \
                        password that has only `CREATE`.",
        "type": "object",
        "properties": { "id": { "type": "string", "description": "The id of the item." } },
        "required": ["id"],
        "additionalProperties": false,
    });
    let paths = document["paths"].as_object_mut().into_iter().flatten();
    let operations = paths.filter_map(|(_, item)| item.as_object_mut()).flatten();
    for (_, operation) in operations.filter(|(method, _)| *method != "get") {
        for (_, response) in operation["responses"].as_object_mut().into_iter().flatten() {
            if let Some(schema) = response.pointer_mut("/content/application~1json/schema")
                && referenced_name(schema).is_some_and(|name| NEED_READ.contains(&name))
            {
                *schema = json!({ "oneOf": [schema.take(), reference("ItemId")] });
            }
        }
    }
}

fn add_minimal_batch(document: &mut Value) {
    let schemas = &mut document["components"]["schemas"];
    schemas["MinimalFile"] = shorten(schemas, "File", &["id", "folder_id", "name", "version_id"]);
    let mut result =
        shorten(schemas, "BatchResult", &["client_ref", "status", "conflict", "error"]);
    result["properties"]["file"] = reference("MinimalFile");
    schemas["MinimalBatchResult"] = result;
    let mut results = shorten(schemas, "BatchResults", &["results"]);
    results["properties"]["results"]["items"] = reference("MinimalBatchResult");
    schemas["MinimalBatchResults"] = results;
    let response = &mut document["paths"]["/api/v1/files/batch"]["post"]["responses"]["200"];
    let schema = &mut response["content"]["application/json"]["schema"];
    // Without an accepted file, the two forms are equal.
    *schema = json!({ "anyOf": [schema.take(), reference("MinimalBatchResults")] });
}

fn add_minimal_snapshot(document: &mut Value) {
    let schemas = &mut document["components"]["schemas"];
    let mut forms = vec![reference("SnapshotLine")];
    for (kind, whole, fields) in
        [("file", "File", SNAPSHOT_FILE_FIELDS), ("folder", "Folder", SNAPSHOT_FOLDER_FIELDS)]
    {
        let mut schema = shorten(schemas, whole, fields);
        schema["properties"]["type"] = json!({ "type": "string", "enum": [kind] });
        schema["required"].as_array_mut().expect("a list").push("type".into());
        let name = format!("Snapshot{whole}");
        forms.push(reference(&name));
        schemas[name] = schema;
    }
    let response = &mut document["paths"]["/api/v1/sync/snapshot"]["get"]["responses"]["200"];
    response["content"]["application/x-ndjson"]["schema"] = json!({ "anyOf": forms });
}

/// Returns a schema with some fields of another.
fn shorten(schemas: &Value, whole: &str, fields: &[&str]) -> Value {
    let schema = &schemas[whole];
    let property = |name: &&str| {
        let property = schema["properties"].get(name).expect("the whole schema has the field");
        ((*name).to_owned(), property.clone())
    };
    let required = schema["required"].as_array().into_iter().flatten();
    let required: Vec<_> =
        required.filter(|name| name.as_str().is_some_and(|it| fields.contains(&it))).collect();
    json!({
        "description": format!("`{whole}` in the response to `Prefer: return=minimal`."),
        "type": "object",
        "properties": fields.iter().map(property).collect::<Map<_, _>>(),
        "required": required,
    })
}
