//! What a node returned for its stored data, kept to compare with a later version on the same data.

use std::collections::BTreeMap;
use std::fs;
use std::ops::Range;
use std::path::Path;
use std::time::Duration;

use serde_json::{Value, json};

use crate::{Api, Server};

const CURSOR_SIGNATURE_LEN: usize = 32;
/// The digits of a share's cursor that count the exports of its tenant.
const CURSOR_EXPORTS: Range<usize> = 100..116;

/// Responses to GET requests, in the order of their recording.
#[derive(Default)]
pub struct Recording(Vec<Value>);

impl Recording {
    /// Requests `path` as `user`, records the response and returns its body.
    pub async fn record(&mut self, api: &Api, user: &str, path: &str) -> Value {
        let response = fetch(api, path).await;
        let body = response["body"].clone();
        self.0.push(json!({ "user": user, "path": path, "response": response }));
        body
    }

    pub fn save(&self, path: &Path) {
        let lines: Vec<String> = self.0.iter().map(|entry| format!("{entry}\n")).collect();
        fs::write(path, lines.concat()).expect("the recording can be written");
    }

    pub fn load(path: &Path) -> Self {
        let text = fs::read_to_string(path).expect("the recording can be read");
        Self(text.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect())
    }

    /// Repeats the requests whose path `select` accepts, and returns how many there were. A
    /// response may have gained fields; everything else must be equal.
    ///
    /// # Panics
    /// If a response differs.
    pub async fn compare(&self, server: &Server, select: impl Fn(&str) -> bool) -> usize {
        let mut users: BTreeMap<&str, Api> = BTreeMap::new();
        let (mut compared, mut differences) = (0, Vec::new());
        for entry in &self.0 {
            let text = |name: &str| entry[name].as_str().expect("a recorded request");
            let (user, path) = (text("user"), text("path"));
            if !select(path) {
                continue;
            }
            let api = users.entry(user).or_insert_with(|| sign_in(server, user));
            let at = format!("GET {path} as {user}: ");
            collect_differences(&at, &entry["response"], &fetch(api, path).await, &mut differences);
            compared += 1;
        }
        assert!(differences.is_empty(), "{}", differences.join("\n"));
        compared
    }
}

/// Returns the API of `server` for a user, who is created if necessary.
pub fn sign_in(server: &Server, user: &str) -> Api {
    Api::new(&server.url, &server.token(user), Duration::from_secs(60))
}

async fn fetch(api: &Api, path: &str) -> Value {
    let response = api.get(path).await;
    let status = response.status();
    let etag = response.headers().get("etag").and_then(|tag| tag.to_str().ok()).map(str::to_owned);
    let bytes = response.bytes().await.expect("a body");
    let body: Value = match serde_json::from_slice(&bytes) {
        // Messages and request ids are not stable.
        Ok(error @ Value::Object(_)) if !status.is_success() => error["error"]["code"].clone(),
        Ok(document) if !path.contains("/content") => document,
        _ => node_base::sha256(&bytes).to_string().into(),
    };
    // The ETag of a list is a hash of its body, which changes when a field is added.
    let is_object = body["id"].is_string() || path.contains("/content");
    json!({ "status": status.as_u16(), "etag": etag.filter(|_| is_object), "body": body })
}

fn collect_differences(at: &str, old: &Value, new: &Value, differences: &mut Vec<String>) {
    match (old, new) {
        (Value::Object(old), Value::Object(new)) => {
            for (name, old) in old {
                let at = format!("{at}.{name}");
                match new.get(name) {
                    Some(new) => collect_differences(&at, old, new, differences),
                    None => differences.push(format!("{at} is missing")),
                }
            }
        }
        (Value::Array(old), Value::Array(new)) if old.len() == new.len() => {
            for (index, (old, new)) in old.iter().zip(new).enumerate() {
                collect_differences(&format!("{at}[{index}]"), old, new, differences);
            }
        }
        // Release 0.1.0 returned this for every file without a declared media type.
        (Value::String(old), Value::String(_)) if old == "application/octet-stream" => {}
        // An ETag is a revision, which If-Match compares, and a hash of the body, which may grow.
        (Value::String(old), Value::String(new))
            if at.ends_with(".etag") && old.split('-').next() == new.split('-').next() => {}
        (Value::String(old), Value::String(new))
            if at.ends_with(".cursor") && is_same_position(old, new) => {}
        // A link's URL starts with the address of the node.
        (Value::String(old), Value::String(new))
            if at.ends_with("url") && old.split('/').skip(3).eq(new.split('/').skip(3)) => {}
        _ if old == new => {}
        _ => differences.push(format!("{at} was {old}, is {new}")),
    }
}

/// Whether a cursor has only gained fields before its signature, or has counted an export.
fn is_same_position(old: &str, new: &str) -> bool {
    let fields = &old[..old.len() - CURSOR_SIGNATURE_LEN];
    match (fields.get(CURSOR_EXPORTS), new.get(CURSOR_EXPORTS)) {
        (Some(before), Some(after)) if before < after => {
            let mut expected = fields.to_owned();
            expected.replace_range(CURSOR_EXPORTS, after);
            new.starts_with(&expected)
        }
        _ => new.len() > old.len() && new.starts_with(fields),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::collect_differences;

    #[test]
    fn only_added_fields_are_tolerated() {
        let old = json!({ "items": [{ "name": "a", "parent": null }] });
        let cases = [
            (json!({ "items": [{ "name": "a", "parent": null, "new": 1 }], "next": null }), 0),
            (json!({ "items": [{ "name": "b", "parent": null }] }), 1),
            (json!({ "items": [{ "name": "a" }] }), 1),
            (json!({ "items": [] }), 1),
        ];
        for (new, expected) in cases {
            let mut differences = Vec::new();
            collect_differences("", &old, &new, &mut differences);
            assert_eq!(differences.len(), expected, "{new}");
        }
    }
}
