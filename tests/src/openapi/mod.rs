//! Compares every response of a node with `deploy/openapi.json`.
//!
//! A debug build of the server logs its responses (`response_log.rs` of `api-http`), so the check
//! covers every client that a test runs.

mod schema;

use std::collections::BTreeSet;
use std::sync::mpsc::{self, SyncSender};
use std::sync::{Arc, LazyLock, Mutex, OnceLock};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use serde_json::Value;

/// The part of the `log` setting that makes a node log its responses.
pub(crate) const LOG_DIRECTIVE: &str = "response_log=debug";
/// What precedes a response in a line of the log.
pub(crate) const LOG_MARKER: &str = " response_log: response=";
/// The statuses that no operation lists, because any request can get them.
const DEFAULT_STATUSES: [&str; 4] = ["405", "414", "431", "500"];
const QUEUED_RESPONSES_MAX: usize = 10_000;
/// A process that the node has started may keep its log open.
const LOG_END_TIMEOUT: Duration = Duration::from_secs(5);

/// Returns the checked-in document.
pub fn document() -> &'static Value {
    static DOCUMENT: LazyLock<Value> = LazyLock::new(|| {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../deploy/openapi.json");
        std::fs::read_to_string(path).expect("the document exists").parse().expect("it is JSON")
    });
    &DOCUMENT
}

/// Returns the ways in which a body differs from the one that the document gives for webhooks.
pub fn webhook_differences(body: &Value) -> Vec<String> {
    let content = &document()["webhooks"]["event"]["post"]["requestBody"]["content"];
    schema::differences(document(), &content["application/json"]["schema"], body)
}

/// Checks the responses of one node on a thread of its own, so that its log is not delayed.
pub(crate) struct ResponseCheck {
    found: Arc<Mutex<BTreeSet<String>>>,
    replacement: Arc<OnceLock<Value>>,
    thread: Option<JoinHandle<()>>,
}

impl ResponseCheck {
    /// Returns the check, and the queue for the logged responses.
    pub(crate) fn start() -> (Self, SyncSender<String>) {
        let (queue, responses) = mpsc::sync_channel::<String>(QUEUED_RESPONSES_MAX);
        let mut check = Self { found: Arc::default(), replacement: Arc::default(), thread: None };
        let (found, replacement) = (Arc::clone(&check.found), Arc::clone(&check.replacement));
        check.thread = Some(std::thread::spawn(move || {
            for line in responses {
                let current = replacement.get().unwrap_or(document());
                let differences = differences(current, &line);
                found.lock().expect("never poisoned").extend(differences);
            }
        }));
        (check, queue)
    }

    pub(crate) fn replace_document(&self, document: Value) {
        assert!(self.replacement.set(document).is_ok(), "the document was replaced before");
    }

    /// Waits for the last response of a node that has ended.
    ///
    /// # Panics
    /// If a response differed from the document.
    pub(crate) fn finish(&mut self) {
        let deadline = Instant::now() + LOG_END_TIMEOUT;
        while self.thread.is_some() && Instant::now() < deadline {
            match self.thread.take_if(|thread| thread.is_finished()) {
                Some(thread) => thread.join().expect("the check of responses does not panic"),
                None => std::thread::sleep(Duration::from_millis(1)),
            }
        }
        let found = Vec::from_iter(self.found.lock().expect("never poisoned").clone());
        assert!(
            found.is_empty(),
            "a response differs from deploy/openapi.json; see \"Responses and the OpenAPI \
             document\" in deploy/manual/develop/testing.md:\n{}",
            found.join("\n")
        );
    }
}

/// A response as the node logs it.
struct Logged<'a> {
    method: &'a str,
    route: &'a str,
    status: &'a str,
    /// `-` if it has none.
    media_type: &'a str,
    /// JSON values, separated by tabs. `None` for any other body, and for an incomplete one.
    body: Option<&'a str>,
}

fn differences(document: &Value, line: &str) -> Vec<String> {
    let parts: Vec<&str> = line.splitn(5, ' ').collect();
    let [method, route, status, media_type, ..] = parts[..] else {
        return vec![format!("not a response: {line}")];
    };
    if method == "OPTIONS" || route == "/api/v1/openapi.json" {
        return Vec::new();
    }
    let logged = Logged { method, route, status, media_type, body: parts.get(4).copied() };
    let found = logged.differences(document).unwrap_or_else(|problem| vec![problem]);
    found.iter().map(|problem| format!("{method} {route} {status}: {problem}")).collect()
}

impl Logged<'_> {
    /// Returns the differences of the body, or the reason why it has no schema.
    fn differences(&self, document: &Value) -> Result<Vec<String>, String> {
        let response = self.find_response(document)?;
        let (media_type, content) = (self.media_type, response["content"].as_object());
        let Some(media) = content.and_then(|content| content.get(media_type)) else {
            // Alone, this type stands for that of the downloaded file.
            let is_file = content.is_some_and(|it| it.keys().eq(["application/octet-stream"]));
            let is_empty = content.is_none() && media_type == "-";
            let problem = format!("the media type {media_type} is not listed");
            return if is_file || is_empty { Ok(Vec::new()) } else { Err(problem) };
        };
        let mut found = Vec::new();
        for text in self.body.into_iter().flat_map(|body| body.split_terminator('\t')) {
            let value: Value = text.parse().map_err(|_| "the body is not JSON")?;
            found.extend(schema::differences(document, &media["schema"], &value));
            let listed = response["description"].as_str().and_then(|it| it.split_once("Codes:"));
            if let Some(((_, codes), code)) = listed.zip(value["error"]["code"].as_str())
                && !codes.contains(&format!("`{code}`"))
            {
                found.push(format!("the code {code} is not listed"));
            }
        }
        Ok(found)
    }

    fn find_response<'a>(&self, document: &'a Value) -> Result<&'a Value, &'static str> {
        let operations = document["paths"].get(self.route).ok_or("the route is not described")?;
        let method = if self.method == "HEAD" { "GET" } else { self.method };
        let shared = &document["components"]["responses"];
        let response = match operations.get(method.to_lowercase()) {
            Some(_) if DEFAULT_STATUSES.contains(&self.status) => &shared["Refusal"],
            Some(operation) => {
                operation["responses"].get(self.status).ok_or("the status is not listed")?
            }
            None if self.status.starts_with('4') => &shared["Refusal"],
            None => return Err("the method is not described"),
        };
        let name = response["$ref"].as_str().and_then(|reference| reference.rsplit('/').next());
        Ok(name.map_or(response, |name| &shared[name]))
    }
}

#[cfg(test)]
mod tests {
    use super::{differences, document};

    #[track_caller]
    fn check(line: &str, expected: Option<&str>) {
        let found = differences(document(), line);
        let problems: Vec<&str> = found.iter().filter_map(|it| it.split(": ").nth(1)).collect();
        assert_eq!(problems, Vec::from_iter(expected), "{line}");
    }

    fn error(request: &str, status: u16, code: &str) -> String {
        let body = format!(r#"{{"detail":"No.","error":{{"code":"{code}","request_id":"r"}}}}"#);
        format!("{request} {status} application/json {body}")
    }

    #[test]
    fn an_error_needs_its_status_and_code_in_the_operation() {
        let (upload, me) = ("POST /api/v1/files", "GET /api/v1/users/me");
        for (status, code) in [(410, "TRASHED"), (423, "LOCKED"), (507, "QUOTA_EXCEEDED")] {
            check(&error(upload, status, code), None);
        }
        check(&error(me, 429, "RATE_LIMITED"), None);
        check(&error(me, 507, "BUDGET_EXCEEDED"), None);
        check(&error(me, 431, "HEADERS_TOO_LARGE"), None);
        check(&error("PUT /api/v1/users/me", 405, "METHOD_NOT_ALLOWED"), None);
        check(&error(me, 410, "TRASHED"), Some("the status is not listed"));
        check(&error(me, 423, "LOCKED"), Some("the status is not listed"));
        check(&error(me, 507, "QUOTA_EXCEEDED"), Some("the code QUOTA_EXCEEDED is not listed"));
        check(&error("GET /health", 429, "RATE_LIMITED"), Some("the status is not listed"));
    }

    #[test]
    fn a_success_needs_its_route_method_media_type_and_body() {
        let unlisted = Some("the media type text/html is not listed");
        for (line, expected) in [
            (r#"POST /api/v1/files 201 application/json {"id":"fil_1"}"#, None),
            ("POST /api/v1/files 201 application/json {}", Some("body lacks `id`")),
            ("POST /api/v1/files 201 application/json {", Some("the body is not JSON")),
            ("POST /api/v1/files 200 application/json", Some("the status is not listed")),
            ("POST /api/v1/files 201 text/html", unlisted),
            ("HEAD /api/v1/files/{id}/content 200 text/html", None),
            ("DELETE /api/v1/files/{id} 204 -", None),
            ("DELETE /api/v1/files/{id} 204 text/html", unlisted),
            ("PUT /api/v1/files 204 -", Some("the method is not described")),
            ("GET /api/v1/planted 204 -", Some("the route is not described")),
        ] {
            check(line, expected);
        }
    }
}
