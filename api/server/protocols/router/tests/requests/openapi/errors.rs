//! The error responses of each operation.

use api_types::v1::error::ErrorCode;
use serde_json::{Value, json};

use super::schemas::{reference, referenced_name};

const TABLE: &str = include_str!("errors.txt");
/// The response for any status that an operation does not list.
const DEFAULT: &str = "Refusal";
/// The response for status 507 of the operations that a storage quota can refuse.
const OUT_OF_SPACE: &str = "OutOfSpace";

/// The name, status and meaning of each shared response. Of two for one status, the later wins.
const RESPONSES: &[(&str, u16, &str)] = &[
    ("BadRequest", 400, "The request is malformed, or its body was cut off."),
    ("Unauthorized", 401, "The credential is missing, invalid or expired."),
    ("Forbidden", 403, "The caller may not do this."),
    ("NotFound", 404, "Something does not exist, or is hidden from the caller."),
    ("Conflict", 409, "The request does not fit the current state, or a feature is not set up."),
    ("Gone", 410, "Something is in the trash, or has expired."),
    ("PreconditionFailed", 412, "The resource has changed, and no longer matches `If-Match`."),
    ("TooLarge", 413, "The body, or the change that it asks for, exceeds a limit."),
    ("UnsupportedMediaType", 415, "The body has the wrong `Content-Type`."),
    ("RangeNotSatisfiable", 416, "The range is outside the content."),
    ("Invalid", 422, "A field, parameter or header is invalid. `detail` names it."),
    ("Locked", 423, "Another user has locked the item."),
    ("RateLimited", 429, "There are too many requests, attempts, jobs or waiting connections."),
    ("UpstreamFailed", 502, "Another system failed, such as the identity provider."),
    ("Unavailable", 503, "The node cannot do this now. A write may have been applied."),
    ("UpstreamTimeout", 504, "Another system timed out, such as the identity provider."),
    ("BudgetExceeded", 507, "A budget is used up."),
    (OUT_OF_SPACE, 507, "A storage quota would be exceeded, or a budget is used up."),
];

/// What any operation with a token can return. Authentication may ask the identity provider, and
/// counts against rate limits and the `api_units` budget. The caller may be deleted right after it.
const WITH_TOKEN: &[&str] = &[
    "BadRequest",
    "Unauthorized",
    "Forbidden",
    "NotFound",
    "Invalid",
    "RateLimited",
    "UpstreamFailed",
    "Unavailable",
    "UpstreamTimeout",
    "BudgetExceeded",
];

/// One path of a line of the table.
struct Rule {
    response: &'static str,
    methods: &'static str,
    pattern: &'static str,
    is_used: bool,
}

impl Rule {
    fn applies(&self, method: &str, path: &str) -> bool {
        let has_method = match self.methods {
            "any" => true,
            "writes" => method != "get",
            named => named.eq_ignore_ascii_case(method),
        };
        let prefix = self.pattern.strip_suffix('*');
        has_method && prefix.map_or(path == self.pattern, |prefix| path.starts_with(prefix))
    }
}

fn rules() -> Vec<Rule> {
    let mut rules = Vec::new();
    for line in TABLE.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let words: Vec<&'static str> = line.split_whitespace().collect();
        let [response, methods, ref patterns @ ..] = words[..] else { panic!("too short: {line}") };
        assert!(RESPONSES.iter().any(|it| it.0 == response), "unknown response: {line}");
        let rule = |&pattern| Rule { response, methods, pattern, is_used: false };
        rules.extend(patterns.iter().map(rule));
    }
    rules
}

/// Adds the errors. The operations must have all their parameters and other responses.
pub(super) fn complete(document: &mut Value) {
    let mut rules = rules();
    for (path, item) in document["paths"].as_object_mut().into_iter().flatten() {
        let path = path.strip_prefix("/api/v1").unwrap_or(path);
        for (method, operation) in item.as_object_mut().into_iter().flatten() {
            let mut names = derive(method, path, operation);
            for rule in rules.iter_mut().filter(|rule| rule.applies(method, path)) {
                rule.is_used = true;
                names.push(rule.response);
            }
            add_responses(&names, &mut operation["responses"]);
        }
    }
    let unused: Vec<&str> = rules.iter().filter(|it| !it.is_used).map(|it| it.pattern).collect();
    assert!(unused.is_empty(), "in errors.txt, but not an operation: {unused:?}");
    document["paths"]["/api/v1/auth/callback"]["get"]["responses"]["400"] = json!({
        "description": "An HTML page that says that the URL has no code.",
        "content": {
            "text/html": { "schema": { "type": "string" } },
            // Released documents list this media type.
            "application/json": { "schema": reference("ErrorBody") },
        },
    });
    document["components"]["responses"] = shared_responses();
}

/// Returns the responses that follow from an operation's declaration.
fn derive(method: &str, path: &str, operation: &Value) -> Vec<&'static str> {
    let has_token = operation["security"][0].get("bearer").is_some();
    let is_write = method != "get";
    let has_body = operation.get("requestBody").is_some();
    let has_id = path.contains('{');
    let parameters = operation["parameters"].as_array().map_or(&[][..], Vec::as_slice);
    let has_input = has_body || !parameters.is_empty();
    let has_if_match = parameters.iter().any(|it| it["$ref"] == "#/components/parameters/IfMatch");
    let responds = |status: &str| operation["responses"].get(status).is_some();
    let is_conditional = has_if_match || responds("304") || (has_token && is_write && has_id);
    let derived = [
        ("BadRequest", has_input),
        ("NotFound", has_id),
        ("Conflict", is_write),
        ("PreconditionFailed", is_conditional),
        ("TooLarge", has_body),
        ("UnsupportedMediaType", has_body || method == "put"),
        ("RangeNotSatisfiable", responds("206")),
        ("Invalid", has_input),
    ];
    let derived = derived.into_iter().filter_map(|(name, applies)| applies.then_some(name));
    derived.chain(WITH_TOKEN.iter().copied().filter(|_| has_token)).collect()
}

/// Adds the named responses, except for the statuses that the route describes itself.
fn add_responses(names: &[&str], responses: &mut Value) {
    let responses = responses.as_object_mut().expect("an operation has responses");
    for response in responses.values_mut() {
        let schema = response.pointer_mut("/content/application~1json/schema");
        // Failures before and after the OAuth exchange have the usual body.
        if let Some(schema) = schema.filter(|it| referenced_name(it) == Some("TokenRefusal")) {
            *schema = json!({ "oneOf": [schema.take(), reference("ErrorBody")] });
        }
    }
    let shared = |name: &str| json!({ "$ref": format!("#/components/responses/{name}") });
    for (name, status, _) in RESPONSES.iter().rev().filter(|it| names.contains(&it.0)) {
        responses.entry(status.to_string()).or_insert_with(|| shared(name));
    }
    responses.insert("default".to_owned(), shared(DEFAULT));
}

fn shared_responses() -> Value {
    let content = json!({ "application/json": { "schema": reference("ErrorBody") } });
    let mut responses = json!({});
    responses[DEFAULT] = json!({
        "description": "An error that any request can get: 405, 414, 431 or 500. A later release \
                        may also return a status that is not listed.",
        "content": content,
    });
    for &(name, status, meaning) in RESPONSES {
        let description = format!("{meaning} Codes: {}.", codes(name, status).join(", "));
        responses[name] = json!({ "description": description, "content": content });
        if matches!(status, 429 | 503) {
            responses[name]["headers"]["Retry-After"] = json!({
                "description": "The seconds to wait before a retry, if they are known.",
                "schema": { "type": "integer" },
            });
        }
    }
    responses
}

/// Returns the codes of a shared response, as Markdown.
fn codes(name: &str, status: u16) -> Vec<String> {
    let is_possible = |code: &ErrorCode| *code != ErrorCode::QuotaExceeded || name == OUT_OF_SPACE;
    let codes = ErrorCode::ALL.into_iter().filter(is_possible).filter(|it| it.status() == status);
    codes.map(|code| format!("`{}`", json!(code).as_str().unwrap_or_default())).collect()
}
