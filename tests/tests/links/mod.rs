//! External links, as their owners and visitors use them.

mod cluster;
mod ending;
mod rules;

use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicU64, Ordering};

use reqwest::header::HeaderMap;
use reqwest::{Method, RequestBuilder};
use serde_json::{Value, json};
use tests::{Api, TIMEOUT};

const BOUNDARY: &str = "a-boundary-that-is-in-no-content";

pub(crate) fn text(value: &Value) -> String {
    value.as_str().unwrap_or_else(|| panic!("not a string: {value}")).to_owned()
}

/// Sends a request that must have this status, and returns the body. On a busy machine the nodes
/// may hold an election at any time, so it retries while they are unavailable.
pub(crate) async fn expect(api: &Api, status: u16, method: &str, path: &str, body: Value) -> Value {
    static KEYS: AtomicU64 = AtomicU64::new(0);
    let key = KEYS.fetch_add(1, Ordering::Relaxed).to_string();
    let body = Some(body).filter(|body| !body.is_null());
    for _ in 0..100 {
        let (got, answer) = api.send(method, path, &key, body.clone()).await.expect("a response");
        if got != 503 {
            assert_eq!(got, status, "{method} {path} {body:?}: {answer}");
            return answer;
        }
        tokio::time::sleep(std::time::Duration::from_millis(200)).await;
    }
    panic!("the cluster stays unavailable");
}

pub(crate) async fn get(api: &Api, path: &str) -> Value {
    expect(api, 200, "GET", path, Value::Null).await
}

/// A share with `docs/a.txt`, `docs/sub/b.bin` and `secret.txt`.
struct Content {
    share: String,
    docs: String,
    sub: String,
    file: String,
}

impl Content {
    const A: &str = "0123456789";

    async fn create(api: &Api) -> Self {
        let share = api.make_share().await;
        let files = [("docs/a.txt", Self::A), ("docs/sub/b.bin", "b"), ("secret.txt", "secret")];
        let files = files.map(|(path, content)| (path.to_owned(), content.to_owned()));
        let (status, body) = api.upload_batch(&share, &share, &files).await.expect("a response");
        assert_eq!(status, 200, "{body}");
        let [a, b] = [0, 1].map(|at| &body["results"][at]["file"]);
        Self {
            share,
            docs: text(&a["folder_id"]),
            sub: text(&b["folder_id"]),
            file: text(&a["id"]),
        }
    }

    /// Returns the request for a DOWNLOAD link to a file or folder, with more fields.
    fn request(&self, id: &str, more: &Value) -> Value {
        let kind = if id.starts_with("fil_") { "file" } else { "folder" };
        let mut body = json!({
            "resource_type": kind, "resource_id": id, "share_id": self.share,
            "link_type": "DOWNLOAD",
        });
        body.as_object_mut().expect("an object").extend(more.as_object().cloned().expect("fields"));
        body
    }

    async fn link(&self, api: &Api, id: &str, more: Value) -> Value {
        expect(api, 201, "POST", "/external/links", self.request(id, &more)).await
    }
}

fn owner_path(link: &Value) -> String {
    format!("/external/links/{}", text(&link["id"]))
}

struct Reply {
    status: u16,
    headers: HeaderMap,
    body: Vec<u8>,
}

impl Reply {
    fn json(&self) -> Value {
        serde_json::from_slice(&self.body).unwrap_or_default()
    }

    #[track_caller]
    fn expect(self, status: u16) -> Self {
        assert_eq!(self.status, status, "{}", String::from_utf8_lossy(&self.body));
        self
    }
}

/// A visitor without an account, at one node and one link.
#[derive(Clone)]
struct Visitor {
    http: reqwest::Client,
    url: String,
    session: Option<String>,
}

/// Returns an HTTP client whose requests come from 127.0.0.`host`.
fn http_from(host: u8) -> reqwest::Client {
    let address = std::net::IpAddr::from(Ipv4Addr::new(127, 0, 0, host));
    reqwest::Client::builder().timeout(TIMEOUT).local_address(address).build().expect("a client")
}

impl Visitor {
    fn new(http: &reqwest::Client, node: &str, link: &Value) -> Self {
        let url = format!("{node}/api/v1/external/{}", text(&link["token"]));
        Self { http: http.clone(), url, session: None }
    }

    fn request(&self, method: Method, path: &str) -> RequestBuilder {
        let request = self.http.request(method, format!("{}{path}", self.url));
        match &self.session {
            Some(session) => request.bearer_auth(session),
            None => request,
        }
    }

    async fn get(&self, path: &str) -> Reply {
        send(self.request(Method::GET, path)).await
    }

    async fn range(&self, path: &str, range: &str) -> Reply {
        send(self.request(Method::GET, path).header("range", format!("bytes={range}"))).await
    }

    /// Posts credentials, and keeps the session if there is one.
    async fn auth(&mut self, credentials: Value) -> Reply {
        let request =
            self.request(Method::POST, "/auth").header("content-type", "application/json");
        let reply = send(request.body(credentials.to_string())).await;
        if let Some(session) = reply.json()["session_token"].as_str() {
            self.session = Some(session.to_owned());
        }
        reply
    }

    async fn upload(&self, name: &str, content: &[u8]) -> Reply {
        let tail = format!("\r\n--{BOUNDARY}--\r\n");
        let body = [part_head(name).as_bytes(), content, tail.as_bytes()].concat();
        let kind = format!("multipart/form-data; boundary={BOUNDARY}");
        send(self.request(Method::POST, "/upload").header("content-type", kind).body(body)).await
    }
}

fn part_head(name: &str) -> String {
    format!(
        "--{BOUNDARY}\r\ncontent-disposition: form-data; name=\"file\"; filename=\"{name}\"\r\n\r\n"
    )
}

/// Requests that were retried although they may have been counted, as after an election.
static UNCONFIRMED: AtomicU64 = AtomicU64::new(0);

/// Sends a request, again while the cluster is unavailable.
async fn send(request: RequestBuilder) -> Reply {
    for _ in 0..100 {
        let request = request.try_clone().expect("the body is in memory");
        let response = request.send().await.expect("a response");
        let (status, headers) = (response.status().as_u16(), response.headers().clone());
        let reply =
            Reply { status, headers, body: response.bytes().await.expect("a body").to_vec() };
        if status != 503 {
            return reply;
        }
        let detail = reply.json()["detail"].to_string();
        eprintln!("retrying after 503: {detail}");
        UNCONFIRMED.fetch_add(detail.contains("did not confirm").into(), Ordering::Relaxed);
        tokio::time::sleep(std::time::Duration::from_millis(200)).await;
    }
    panic!("the cluster stays unavailable");
}

/// Returns how many requests the access log has with this action and result.
async fn logged(api: &Api, link: &Value, action: &str, result: &str) -> u64 {
    let (mut count, mut offset) = (0, 0);
    loop {
        let page =
            get(api, &format!("{}/sessions?limit=100&offset={offset}", owner_path(link))).await;
        let entries = page["sessions"].as_array().expect("a list");
        let matching = entries.iter().filter(|it| it["action"] == action && it["result"] == result);
        count += matching.filter_map(|entry| entry["count"].as_u64()).sum::<u64>();
        offset += 100;
        if entries.len() < 100 {
            return count;
        }
    }
}
