//! Forwards a client's requests to a node, signed in as one user. It records them, and injects the
//! races and faults that a node cannot be asked for.

use std::sync::{Arc, Mutex, MutexGuard};

use api_types::v1::download::ACCEPT_COMPRESSION;
use api_types::v1::error::ErrorCode;
use axum::body::Bytes;
use axum::extract::Request;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::{Json, Router};
use serde_json::{Value, json};
use tests::Api;
use tokio::sync::Semaphore;

use super::node::RUNTIME;

type Interceptor = Box<dyn FnMut(&str) -> Option<Response> + Send>;
type Rewriter = Box<dyn FnMut(&str, &mut Vec<u8>) + Send>;

/// Requests are identified by their line, `METHOD /path`.
#[derive(Default)]
struct Rules {
    requests: Vec<String>,
    interceptors: Vec<Interceptor>,
    rewriter: Option<Rewriter>,
    /// Requests whose line ends with the text wait until the semaphore is closed.
    held: Vec<(String, Arc<Semaphore>)>,
    /// Locked during a batch, so that a refusal cannot overtake an accepted one.
    chunk_bytes_left: Option<Arc<tokio::sync::Mutex<usize>>>,
    /// Ids as the client and the node know them.
    aliases: Vec<[String; 2]>,
}

#[derive(Clone)]
pub(super) struct Proxy {
    pub(super) address: String,
    pub(super) user: Api,
    rules: Arc<Mutex<Rules>>,
}

/// Returns an error response. `fields` is an object with further fields of the error.
pub(super) fn refusal(code: ErrorCode, mut fields: Value) -> Response {
    (fields["code"], fields["request_id"]) = (json!(code), json!("injected"));
    let status = StatusCode::from_u16(code.status()).expect("a status");
    (status, Json(json!({ "detail": format!("{code:?}."), "error": fields }))).into_response()
}

impl Proxy {
    #[expect(clippy::disallowed_types, reason = "the client under test connects to a real socket")]
    pub(super) async fn start(user: Api) -> Self {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let address = format!("http://{}", listener.local_addr().expect("bound"));
        let proxy = Self { address, user, rules: Arc::default() };
        let served = proxy.clone();
        let router = Router::new().fallback(move |request| served.clone().forward(request));
        tokio::spawn(async move { axum::serve(listener, router).await });
        proxy
    }

    fn rules(&self) -> MutexGuard<'_, Rules> {
        self.rules.lock().expect("no hook panics")
    }

    async fn forward(self, request: Request) -> Result<Response, StatusCode> {
        let (mut head, body) = request.into_parts();
        let body = axum::body::to_bytes(body, usize::MAX).await.or(Err(StatusCode::BAD_REQUEST))?;
        let line = format!("{} {}", head.method, head.uri.path());
        let (held, reads_response) = {
            let mut rules = self.rules();
            rules.requests.push(line.clone());
            if let Some(response) = rules.interceptors.iter_mut().find_map(|it| it(&line)) {
                return Ok(response);
            }
            let held = rules.held.iter().find(|(end, _)| line.ends_with(end)).cloned();
            (held, rules.rewriter.is_some() || !rules.aliases.is_empty())
        };
        if let Some((_, gate)) = held {
            gate.acquire().await.expect_err("it has no permits");
        }
        let limit = self.rules().chunk_bytes_left.clone();
        let mut bytes_left = match limit.filter(|_| line.ends_with("/chunks/batch")) {
            Some(limit) => Some(limit.lock_owned().await),
            None => None,
        };
        match bytes_left.as_deref_mut() {
            Some(0) => return Ok(refusal(ErrorCode::QuotaExceeded, json!({}))),
            Some(left) => *left = left.saturating_sub(body.len()),
            None => {}
        }
        let compression = ["accept-encoding", ACCEPT_COMPRESSION].into_iter();
        for name in compression.filter(|_| reads_response).chain(["authorization", "host"]) {
            head.headers.remove(name);
        }
        let path = self.translate(head.uri.to_string().replacen("/api/v1", "", 1).into(), 0, 1);
        let request = self.user.request(head.method, str::from_utf8(&path).expect("text"));
        let request = request.headers(head.headers).body(self.translate(body, 0, 1));
        let exchange = RUNTIME.spawn(async move {
            let response = request.send().await.ok()?;
            Some((response.status(), response.headers().clone(), response.bytes().await.ok()?))
        });
        let (status, mut headers, body) =
            exchange.await.expect("it ends").ok_or(StatusCode::BAD_GATEWAY)?;
        let mut body = Vec::from(self.translate(body, 1, 0));
        if let Some(rewriter) = self.rules().rewriter.as_mut().filter(|_| reads_response) {
            rewriter(&line, &mut body);
        }
        headers.remove("content-length");
        headers.remove("transfer-encoding");
        Ok((status, headers, body).into_response())
    }

    fn translate(&self, bytes: Bytes, from: usize, to: usize) -> Bytes {
        self.rules().aliases.iter().fold(bytes, |bytes, ids| {
            str::from_utf8(&bytes).expect("text").replace(&ids[from], &ids[to]).into()
        })
    }

    pub(super) fn requests(&self) -> Vec<String> {
        self.rules().requests.clone()
    }

    pub(super) fn forget_requests(&self) {
        self.rules().requests.clear();
    }

    /// Calls `hook` before each request. If it returns a response, the node is not asked.
    pub(super) fn intercept(&self, hook: impl FnMut(&str) -> Option<Response> + Send + 'static) {
        self.rules().interceptors.push(Box::new(hook));
    }

    /// Lets `hook` change the body of each response.
    pub(super) fn rewrite(&self, hook: impl FnMut(&str, &mut Vec<u8>) + Send + 'static) {
        self.rules().rewriter = Some(Box::new(hook));
    }

    /// Stalls the requests whose line ends with `end`.
    pub(super) fn hold(&self, end: String) {
        self.rules().held.push((end, Arc::new(Semaphore::new(0))));
    }

    /// Shows one of the node's ids to the client as another one of the same length.
    pub(super) fn alias(&self, on_client: &str, on_node: &str) {
        self.rules().aliases.push([on_client, on_node].map(str::to_owned));
    }

    /// Removes all hooks, and releases the stalled requests.
    pub(super) fn clear_faults(&self) {
        let mut rules = self.rules();
        (rules.interceptors, rules.rewriter, rules.chunk_bytes_left) = (Vec::new(), None, None);
        rules.held.drain(..).for_each(|(_, gate)| gate.close());
    }

    pub(super) fn refuse(&self, end: String, code: ErrorCode) {
        self.intercept(move |line| line.ends_with(&end).then(|| refusal(code, json!({}))));
    }

    pub(super) fn refuse_once(&self, end: &'static str, code: ErrorCode, fields: Value) {
        let mut response = Some(refusal(code, fields));
        self.intercept(move |line| response.take_if(|_| line.ends_with(end)));
    }

    /// Responds as a release without this route does.
    pub(super) fn remove_route(&self, end: &'static str) {
        self.intercept(move |it| it.ends_with(end).then(|| StatusCode::NOT_FOUND.into_response()));
    }

    /// Responds as a release does whose feed has no restrictions.
    pub(super) fn remove_feed_restrictions(&self) {
        self.rewrite(|line, body| {
            if line.ends_with("/changes") {
                let mut page: Value = serde_json::from_slice(body).expect("JSON");
                page.as_object_mut().expect("an object").remove("restrictions");
                *body = page.to_string().into();
            }
        });
    }

    /// Refuses the next cursor as too old, with the history unchanged.
    pub(super) fn expire_cursor(&self) {
        let fields = json!({ "history_replaced": false });
        self.refuse_once("/changes", ErrorCode::CursorExpired, fields);
    }

    /// Refuses batches of chunks once the node has stored at least this many bytes of them.
    pub(super) fn limit_chunk_bytes(&self, bytes: usize) {
        self.rules().chunk_bytes_left = Some(Arc::new(bytes.into()));
    }

    /// Changes the rows of each page of the change feed.
    pub(super) fn rewrite_changes(&self, hook: impl Fn(&mut Vec<Value>) + Send + 'static) {
        self.rewrite(move |line, body| {
            if line.ends_with("/changes") {
                let mut page: Value = serde_json::from_slice(body).expect("JSON");
                hook(page["changes"].as_array_mut().expect("a list"));
                *body = page.to_string().into();
            }
        });
    }
}
