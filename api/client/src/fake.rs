//! A server that plays back scripted responses and records its requests.

use std::collections::VecDeque;
use std::pin::Pin;
use std::sync::{Arc, Mutex};

use axum::Router;
use axum::body::{Body, Bytes};
use axum::extract::Request;
use axum::http::{HeaderMap, Response};
use node_base::Duration;

use crate::failover::FIRST_RESPONSE_WAIT;
use crate::timeout::IDLE_TIMEOUT;
use crate::{Client, Credentials, Machine, RetryPolicy, Settings};

pub(crate) struct RecordedRequest {
    pub(crate) line: String,
    pub(crate) headers: HeaderMap,
    pub(crate) body: Bytes,
}

impl RecordedRequest {
    pub(crate) fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", |value| value.to_str().expect("ASCII"))
    }
}

#[derive(Default)]
struct State {
    responses: VecDeque<Response<Body>>,
    asked: Vec<RecordedRequest>,
}

pub(crate) struct Fake {
    pub(crate) address: String,
    state: Arc<Mutex<State>>,
}

pub(crate) fn answer(status: u16, body: &str) -> Response<Body> {
    let builder = Response::builder().status(status).header("content-type", "application/json");
    builder.body(Body::from(body.to_owned())).expect("well-formed")
}

pub(crate) fn refusal(status: u16, code: &str) -> Response<Body> {
    let body = format!(r#"{{"detail":"No.","error":{{"code":"{code}","request_id":"r"}}}}"#);
    answer(status, &body)
}

impl Fake {
    #[expect(
        clippy::disallowed_types,
        clippy::disallowed_methods,
        reason = "the fake server listens on a real socket"
    )]
    pub(crate) async fn answering(responses: Vec<Response<Body>>) -> Self {
        let state = Arc::new(Mutex::new(State { responses: responses.into(), asked: Vec::new() }));
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let address = format!("http://{}", listener.local_addr().expect("bound"));
        let shared = Arc::clone(&state);
        let handler = move |request: Request| handle(Arc::clone(&shared), request);
        let router = Router::new().fallback(handler);
        tokio::spawn(async move { axum::serve(listener, router).await });
        Self { address, state }
    }

    pub(crate) fn asked(&self) -> Vec<RecordedRequest> {
        std::mem::take(&mut self.state.lock().expect("not poisoned").asked)
    }

    pub(crate) fn lines(&self) -> Vec<String> {
        self.asked().into_iter().map(|asked| asked.line).collect()
    }
}

async fn handle(state: Arc<Mutex<State>>, request: Request) -> Response<Body> {
    let (head, body) = request.into_parts();
    let body = axum::body::to_bytes(body, usize::MAX).await.expect("the whole body comes");
    let line = format!("{} {}", head.method, head.uri);
    let mut state = state.lock().expect("not poisoned");
    state.asked.push(RecordedRequest { line, headers: head.headers, body });
    state.responses.pop_front().unwrap_or_else(|| answer(500, "the script is at its end"))
}

/// Records pauses without waiting. Timeouts never expire.
#[derive(Clone, Default)]
pub(crate) struct FakeMachine {
    pauses: Arc<Mutex<Vec<Duration>>>,
}

impl FakeMachine {
    pub(crate) fn pauses(&self) -> Vec<Duration> {
        self.pauses.lock().expect("not poisoned").clone()
    }
}

impl Machine for FakeMachine {
    fn pause(&self, span: Duration) -> Pin<Box<dyn Future<Output = ()> + Send>> {
        if span >= IDLE_TIMEOUT || span == FIRST_RESPONSE_WAIT {
            return Box::pin(std::future::pending());
        }
        self.pauses.lock().expect("not poisoned").push(span);
        Box::pin(std::future::ready(()))
    }

    fn random(&self) -> u128 {
        7
    }
}

pub(crate) fn client(
    addresses: &[&str],
    credentials: Credentials,
    machine: &FakeMachine,
) -> Client {
    let settings = Settings {
        addresses: addresses.iter().map(|&address| address.to_owned()).collect(),
        credentials,
        retry_policy: RetryPolicy { attempts: 4, ..RetryPolicy::default() },
        extra_roots_pem: Vec::new(),
        user_agent: "scaidrive-test".to_owned(),
    };
    Client::new(settings, machine.clone()).expect("well-formed settings")
}
