//! The audit log, webhooks, SIEM sinks and content rules.

mod actions;
mod content_rules;
pub(crate) mod receiver;
mod sinks;
pub(crate) mod surfaces;
mod trail;
mod values;
mod webhooks;

use std::path::Path;

use serde_json::{Value, json};
use tests::{Api, Server, Start, TIMEOUT, wait};
use tokio::runtime::Runtime;

const ADMIN: &str = "root@example.org";
const EVENTS: &str = "/enterprise/audit/events";
const ALLOW_LOOPBACK: (&str, &str) = ("SCAIDRIVE_EGRESS_ALLOW", "127.0.0.1");

fn size(variable: &str, default: usize) -> usize {
    std::env::var(variable).map_or(default, |text| text.parse().expect("a number"))
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_else(|| panic!("{value} is no string"))
}

/// A node that may connect to 127.0.0.1, and to no other local address.
fn node(home: &Path) -> Start {
    let environment = vec![(ALLOW_LOOPBACK.0.to_owned(), ALLOW_LOOPBACK.1.to_owned())];
    Start { environment, ..Start::at(&home.join("data")) }
}

/// Repeats a request while the cluster elects a leader.
fn until_available<T>(mut send: impl FnMut() -> Option<(u16, T)>) -> (u16, T) {
    let mut response = None;
    wait("the cluster is available", || {
        response = send().filter(|(status, _)| *status != 503);
        response.is_some()
    });
    response.expect("the wait has ended")
}

/// A tenant administrator with a share. Its calls block, so that they fit into `wait`.
struct Admin {
    runtime: Runtime,
    api: Api,
    http: reqwest::Client,
    url: String,
    token: String,
    share: String,
}

impl Admin {
    fn new(server: &Server) -> Self {
        server.command(&["user", "add", ADMIN, "--role", "tenant_admin"]);
        let (url, token) = (server.url.clone(), server.token(ADMIN));
        let (api, runtime) = (Api::new(&url, &token, TIMEOUT), Runtime::new().expect("a runtime"));
        let share = runtime.block_on(api.make_share());
        Self { runtime, api, http: reqwest::Client::new(), url, token, share }
    }

    fn turn_to(&mut self, server: &Server) {
        self.url = server.url.clone();
        self.api = Api::new(&self.url, &self.token, TIMEOUT);
    }

    fn try_call(&self, method: &str, path: &str, body: Value) -> tests::Sent {
        self.runtime.block_on(self.api.send(method, path, "", Some(body).filter(|b| !b.is_null())))
    }

    #[track_caller]
    fn call(&self, status: u16, method: &str, path: &str, body: Value) -> Value {
        let (found, response) = until_available(|| self.try_call(method, path, body.clone()));
        assert_eq!(found, status, "{method} {path}: {response}");
        response
    }

    #[track_caller]
    fn get(&self, path: &str) -> Value {
        self.call(200, "GET", path, Value::Null)
    }

    /// Checks that a POST is refused with 422 and a message that contains `expected`.
    #[track_caller]
    fn assert_invalid(&self, path: &str, body: Value, expected: &str) {
        let detail = self.call(422, "POST", path, body)["detail"].to_string();
        assert!(detail.contains(expected), "{detail} lacks {expected}");
    }

    fn request(&self, method: reqwest::Method, path: &str) -> reqwest::RequestBuilder {
        self.http.request(method, format!("{}/api/v1{path}", self.url))
    }

    fn send(&self, request: reqwest::RequestBuilder) -> (u16, Vec<u8>) {
        self.runtime.block_on(async {
            let response = request.send().await.expect("a response");
            (response.status().as_u16(), response.bytes().await.expect("a body").to_vec())
        })
    }

    /// Returns the body of a successful GET with these headers.
    #[track_caller]
    fn fetch(&self, path: &str, headers: &[(&str, &str)]) -> Vec<u8> {
        let mut request = self.request(reqwest::Method::GET, path).bearer_auth(&self.token);
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let (status, body) = until_available(|| request.try_clone().map(|copy| self.send(copy)));
        assert!(status < 300, "{path}: {status} {}", String::from_utf8_lossy(&body));
        body
    }

    /// Returns the new file's id.
    fn upload(&self, name: &str, content: &[u8]) -> String {
        let sent = self.runtime.block_on(self.api.upload(&self.share, name, "", content));
        let (status, file) = sent.expect("a response");
        assert_eq!(status, 201, "{file}");
        text(&file["id"]).to_owned()
    }

    /// Uploads a small file for each number.
    fn upload_many(&self, numbers: std::ops::Range<usize>) {
        let files: Vec<_> = numbers.map(|n| (format!("{n}.bin"), format!("file {n}"))).collect();
        for batch in files.chunks(100) {
            let upload = || self.api.upload_batch(&self.share, &batch[0].0, batch);
            let (status, response) = until_available(|| self.runtime.block_on(upload()));
            assert_eq!(status, 200, "{response}");
        }
    }

    /// Returns the events that match a query string, oldest first.
    fn events(&self, query: &str) -> Vec<Value> {
        let lines = self.fetch(&format!("{EVENTS}?{query}"), &[("accept", "application/x-ndjson")]);
        let lines = String::from_utf8(lines).expect("UTF-8");
        lines.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect()
    }

    /// Creates a webhook and returns its path.
    fn add_webhook(&self, new: Value) -> String {
        format!("/webhooks/{}", text(&self.call(201, "POST", "/webhooks", new)["id"]))
    }

    fn retry(&self, webhook: &str) {
        // During an election it fails, and the caller repeats it.
        self.try_call("POST", &format!("{webhook}/retry"), json!({}));
    }
}
