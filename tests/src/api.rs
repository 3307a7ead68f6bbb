//! An HTTP client that never retries, so that tests see every response.

use std::time::Duration;

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

/// A response's status and body, or `None` if none arrived.
pub type Sent = Option<(u16, Value)>;

/// One user's client for one node.
#[derive(Clone)]
pub struct Api {
    http: reqwest::Client,
    url: String,
    token: String,
}

impl Api {
    pub fn new(url: &str, token: &str, limit: Duration) -> Self {
        // Fails only if the same provider is installed already.
        let _ = rustls::crypto::ring::default_provider().install_default();
        let http = reqwest::Client::builder().timeout(limit).build().expect("a client");
        Self { http, url: url.to_owned(), token: token.to_owned() }
    }

    /// Starts a request to a path below `/api/v1`.
    pub fn request(&self, method: Method, path: &str) -> reqwest::RequestBuilder {
        let request = self.http.request(method, format!("{}/api/v1{path}", self.url));
        request.bearer_auth(&self.token)
    }

    /// # Panics
    /// If the node does not respond.
    pub async fn get(&self, path: &str) -> reqwest::Response {
        self.request(Method::GET, path).send().await.expect("the node answers")
    }

    /// # Panics
    /// Unless the status is 200.
    pub async fn json(&self, path: &str) -> Value {
        let response = self.get(path).await;
        assert_eq!(response.status(), StatusCode::OK, "{path}");
        serde_json::from_slice(&response.bytes().await.expect("a body")).expect("an answer is JSON")
    }

    /// Sends a request, with an idempotency key unless `key` is empty.
    pub async fn send(&self, method: &str, path: &str, key: &str, body: Option<Value>) -> Sent {
        let method = method.parse().expect("a method");
        let mut request = self.request(method, path);
        if !key.is_empty() {
            request = request.header("idempotency-key", key);
        }
        if let Some(body) = body {
            request = request.header("content-type", "application/json").body(body.to_string());
        }
        read_response(request.send().await).await
    }

    /// Posts an operation with `Prefer: respond-async`.
    pub async fn start_job(&self, path: &str, key: &str, body: &Value) -> Sent {
        let request = self.request(Method::POST, path).header("prefer", "respond-async");
        let request = request.header("idempotency-key", key);
        let request = request.header("content-type", "application/json").body(body.to_string());
        read_response(request.send().await).await
    }

    /// Uploads small files, each a path and its content, in one request.
    pub async fn upload_batch(&self, share: &str, key: &str, files: &[(String, String)]) -> Sent {
        let item = |(path, content): &(String, String)| {
            (json!({ "client_ref": path, "path": path }), content.clone())
        };
        let (items, contents): (Vec<_>, Vec<_>) = files.iter().map(item).unzip();
        self.upload_items(share, key, &items, &contents).await
    }

    /// The same with the JSON that describes each file.
    pub async fn upload_items(
        &self,
        share: &str,
        key: &str,
        items: &[Value],
        contents: &[String],
    ) -> Sent {
        let boundary = "a-boundary-that-is-in-no-content";
        let part = |name: &str, content: &str| {
            let head = format!("content-disposition: form-data; name=\"{name}\"");
            format!("--{boundary}\r\n{head}\r\n\r\n{content}\r\n")
        };
        let mut body = part("items", &json!(items).to_string());
        body.extend(contents.iter().map(|content| part("content", content)));
        let request = self
            .request(Method::POST, &format!("/files/batch?share_id={share}"))
            .header("idempotency-key", key)
            .header("content-type", format!("multipart/form-data; boundary={boundary}"))
            .body(format!("{body}--{boundary}--\r\n"));
        read_response(request.send().await).await
    }

    /// Creates a share, and returns its id.
    ///
    /// # Panics
    /// If the request fails.
    pub async fn make_share(&self) -> String {
        let me = self.json("/users/me").await;
        let body = json!({ "name": "Load", "share_type": "project", "owner_id": me["id"] });
        let (status, share) = self.send("POST", "/shares", "", Some(body)).await.expect("answered");
        assert_eq!(status, 201, "{share}");
        share["id"].as_str().expect("an id").to_owned()
    }

    /// Uploads a file in one request.
    pub async fn upload(&self, share: &str, name: &str, key: &str, content: &[u8]) -> Sent {
        self.upload_with(&[("share_id", share)], name, key, content).await
    }

    /// Uploads a file in one request, with these form fields.
    pub async fn upload_with(
        &self,
        fields: &[(&str, &str)],
        name: &str,
        key: &str,
        content: &[u8],
    ) -> Sent {
        let boundary = "a-boundary-that-is-in-no-content";
        let part = format!("--{boundary}\r\ncontent-disposition: form-data; name=");
        let field = |(name, value): &(&str, &str)| format!("{part}\"{name}\"\r\n\r\n{value}\r\n");
        let fields: String = fields.iter().map(field).collect();
        let head = format!("{fields}{part}\"file\"; filename=\"{name}\"\r\n\r\n");
        let body =
            [head.as_bytes(), content, format!("\r\n--{boundary}--\r\n").as_bytes()].concat();
        let mut request = self
            .request(Method::POST, "/files")
            .header("content-type", format!("multipart/form-data; boundary={boundary}"))
            .body(body);
        if !key.is_empty() {
            request = request.header("idempotency-key", key);
        }
        read_response(request.send().await).await
    }

    /// Returns the current end of a share's change feed.
    pub async fn latest_cursor(&self, share: &str) -> String {
        let page = self.json(&format!("/sync/changes?share_id={share}&cursor=latest")).await;
        page["cursor"].as_str().expect("a cursor").to_owned()
    }

    pub async fn changes_since(&self, share: &str, cursor: &str) -> Vec<Value> {
        let (mut changes, mut cursor) = (Vec::new(), cursor.to_owned());
        loop {
            let page = self.json(&format!("/sync/changes?share_id={share}&cursor={cursor}")).await;
            changes.extend_from_slice(page["changes"].as_array().expect("a list"));
            if page["has_more"] != true {
                return changes;
            }
            cursor = page["cursor"].as_str().expect("a cursor").to_owned();
        }
    }

    /// Lists all items in a share's root.
    pub async fn children(&self, share: &str) -> Vec<Value> {
        let mut all = Vec::new();
        loop {
            let offset = all.len();
            let path = format!("{}&offset={offset}", root_children(share, 1_000));
            let page = self.json(&path).await;
            let items = page["items"].as_array().expect("a list");
            all.extend(items.iter().cloned());
            if items.is_empty() || all.len() as u64 >= page["total"].as_u64().expect("a number") {
                return all;
            }
        }
    }
}

/// Returns the API path that lists a share's root.
pub fn root_children(share: &str, limit: u32) -> String {
    const FOLDER: &str = "root";
    format!("/folders/{FOLDER}/children?share_id={share}&limit={limit}")
}

async fn read_response(response: Result<reqwest::Response, reqwest::Error>) -> Sent {
    let response = response.ok()?;
    let status = response.status().as_u16();
    let body = response.bytes().await.ok()?;
    Some((status, serde_json::from_slice(&body).unwrap_or_default()))
}
