//! One user's simulated HTTP client. It sends each request to a random node, and records calls and
//! outcomes for the checks. Retries go to another node with the same idempotency key, so a call
//! must take effect at most once.

pub(crate) mod content;
pub(crate) mod request;
pub(crate) mod response;
pub(crate) mod upload;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use http::{HeaderMap, Method, header};
use node_base::{Duration, NodeId, ShareId, TenantId, UserId};
use serde_json::json;

use crate::cluster::{Cluster, ConnectionError};
use crate::history::record::{Completion, Recorder};
use crate::history::{ApiCall, Outcome};
use request::Request;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Person {
    pub(crate) user: UserId,
    pub(crate) tenant: TenantId,
    pub(crate) email: String,
    pub(crate) token: String,
}

/// The virtual time at which all clients stop retrying. By default they never do.
#[derive(Clone, Debug)]
pub(crate) struct RetryDeadline(Arc<AtomicU64>);

impl Default for RetryDeadline {
    fn default() -> Self {
        Self(Arc::new(AtomicU64::new(u64::MAX)))
    }
}

impl RetryDeadline {
    pub(crate) fn set(&self, at: Duration) {
        let nanos = u64::try_from(at.as_nanos()).unwrap_or(u64::MAX);
        self.0.store(nanos, Ordering::Relaxed);
    }

    fn has_passed(&self, now: Duration) -> bool {
        now.as_nanos() >= u128::from(self.0.load(Ordering::Relaxed))
    }
}

#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Reply {
    pub(crate) status: u16,
    pub(crate) headers: HeaderMap,
    pub(crate) body: Bytes,
}

/// The result of a request, including its retries.
pub(crate) struct SendResult {
    /// `None` if the client gave up.
    pub(crate) reply: Option<Reply>,
    pub(crate) node: NodeId,
    pub(crate) tries: u32,
    pub(crate) lost: u32,
    /// The last status that caused a retry.
    pub(crate) last_status: Option<u16>,
}

#[derive(Clone)]
pub(crate) struct Client {
    pub(crate) cluster: Cluster,
    pub(crate) person: Person,
    recorder: Recorder,
    deadline: RetryDeadline,
}

const PAUSE_MIN_MS: u64 = 20;
const PAUSE_MAX_MS: u64 = 1_000;
/// How often a GET is retried after a 500.
const READ_RETRIES_MAX: u32 = 5;
/// How often an interrupted or unavailable download is retried. Its data may be lost, but the
/// retries must outlast a node's wait before it reopens a drive that failed at startup.
const DOWNLOAD_RETRIES_MAX: u32 = 120;
/// The minimum even after the deadline, because connections also break at random.
const TRIES_MIN: u32 = 8;

impl Client {
    pub(crate) fn new(
        cluster: &Cluster,
        person: &Person,
        recorder: &Recorder,
        deadline: &RetryDeadline,
    ) -> Self {
        Self {
            cluster: cluster.clone(),
            person: person.clone(),
            recorder: recorder.clone(),
            deadline: deadline.clone(),
        }
    }

    pub(crate) fn for_user(&self, person: &Person) -> Self {
        Self { person: person.clone(), ..self.clone() }
    }

    /// Sends a call, and records it with its outcome.
    pub(crate) async fn call(&self, share: ShareId, call: ApiCall) -> Outcome {
        self.call_with_reply(share, call).await.0
    }

    pub(crate) async fn call_with_reply(
        &self,
        share: ShareId,
        call: ApiCall,
    ) -> (Outcome, Option<Reply>) {
        let user = self.person.user;
        let number = self.recorder.begin(user, share, call.clone(), self.cluster.now());
        let request = request::build(share, &call, Some(number));
        let attempts = Box::pin(self.send(&request)).await;
        let outcome = match &attempts.reply {
            None => Outcome::Unknown,
            Some(reply) => response::parse_outcome(&call, reply).unwrap_or_else(|why| {
                self.recorder.report_error(format!("operation {number}, {call:?}: {why}"));
                Outcome::Unknown
            }),
        };
        let SendResult { node, tries, lost, reply, .. } = attempts;
        self.recorder.end(number, Completion { node, tries, lost, outcome: outcome.clone() });
        (outcome, reply)
    }

    /// Retries a request until it gets a final response or the client gives up.
    pub(crate) async fn send(&self, request: &Request) -> SendResult {
        let mut attempts = SendResult {
            reply: None,
            node: self.pick_node(None),
            tries: 0,
            lost: 0,
            last_status: None,
        };
        let (mut pause_ms, mut failures, mut interruptions) = (PAUSE_MIN_MS, 0, 0);
        loop {
            attempts.tries += 1;
            match Box::pin(self.send_once(attempts.node, request)).await {
                Ok(reply) => {
                    // Retries do not bring back lost data.
                    failures += u32::from(reply.status == 500 && request.method == Method::GET);
                    let is_final_401 = request.accepts_401 && reply.status == 401;
                    let is_pending = awaits_scan(&reply);
                    if !(is_retryable(reply.status) || is_pending)
                        || is_final_401
                        || failures > READ_RETRIES_MAX
                    {
                        attempts.reply = Some(reply);
                        return attempts;
                    }
                    attempts.last_status = Some(reply.status);
                    attempts.lost += u32::from(may_have_happened(reply.status));
                    interruptions += u32::from(reply.status == 503 || is_pending);
                }
                Err(ConnectionError::Lost) => {
                    attempts.lost += 1;
                    interruptions += 1;
                }
                // A node that is down may still have the data, so this does not count.
                Err(ConnectionError::Unreachable) => {}
            }
            let is_download = request.path.contains("/content");
            if self.deadline.has_passed(self.cluster.now()) && attempts.tries >= TRIES_MIN
                || is_download && interruptions > DOWNLOAD_RETRIES_MAX
            {
                return attempts;
            }
            let span = self.cluster.random().range(pause_ms / 2..pause_ms + 1);
            self.cluster.sleep(Duration::from_millis(span)).await;
            pause_ms = (pause_ms * 2).min(PAUSE_MAX_MS);
            attempts.node = self.pick_node(Some(attempts.node));
        }
    }

    /// Picks a random node, other than `not` if possible.
    fn pick_node(&self, not: Option<NodeId>) -> NodeId {
        let mut nodes = self.cluster.nodes();
        if nodes.len() > 1 {
            nodes.retain(|node| Some(*node) != not);
        }
        nodes[self.cluster.random().range(0..nodes.len() as u64) as usize]
    }

    pub(crate) async fn send_once(
        &self,
        node: NodeId,
        request: &Request,
    ) -> Result<Reply, ConnectionError> {
        let bearer = format!("Bearer {}", self.person.token);
        let mut built = http::Request::builder()
            .method(request.method.clone())
            .uri(format!("{}{}", request.root, request.path))
            .header(header::AUTHORIZATION, bearer);
        if let Some(kind) = &request.content_type {
            built = built.header(header::CONTENT_TYPE, kind);
        }
        if let Some(key) = &request.key {
            built = built.header("idempotency-key", key);
        }
        for (name, value) in &request.headers {
            built = built.header(*name, value);
        }
        if request.is_async {
            built = built.header("prefer", "respond-async");
        }
        if let Some(cookie) = &request.cookie {
            built = built.header(header::COOKIE, cookie);
        }
        let built = built.body(request.body.clone()).expect("requests here are well-formed");
        let (parts, body) = Box::pin(self.cluster.call(node, built)).await?.into_parts();
        Ok(Reply { status: parts.status.as_u16(), headers: parts.headers, body })
    }
}

/// A download is refused while its virus scan takes longer than a request waits.
fn awaits_scan(reply: &Reply) -> bool {
    reply.status == 403
        && serde_json::from_slice::<serde_json::Value>(&reply.body)
            .is_ok_and(|body| body["error"]["params"]["cause"] == "pending")
}

/// Includes 401, because a node with a skewed clock rejects valid tokens.
const fn is_retryable(status: u16) -> bool {
    matches!(status, 401 | 429) || may_have_happened(status)
}

const fn may_have_happened(status: u16) -> bool {
    matches!(status, 500 | 502 | 503 | 504)
}

/// Creates the user if necessary, and gets a long-lived token through the admin socket.
pub(crate) async fn sign_in(cluster: &Cluster, email: &str) -> Person {
    sign_in_to(cluster, email, None).await
}

/// Like [`sign_in`], in this tenant instead of the first.
pub(crate) async fn sign_in_to(cluster: &Cluster, email: &str, tenant: Option<&str>) -> Person {
    let mut body = json!({"user": email, "create": true, "ttl_seconds": 300 * 24 * 3600});
    if let Some(tenant) = tenant {
        body["tenant"] = tenant.into();
    }
    loop {
        for node in cluster.nodes() {
            let request = http::Request::builder()
                .method("POST")
                .uri("/token")
                .header(header::CONTENT_TYPE, "application/json")
                .body(Bytes::from(body.to_string()))
                .expect("it is well-formed");
            let response = Box::pin(cluster.call_admin(node, request)).await;
            let person = response.ok().filter(|response| response.status().is_success());
            if let Some(person) = person.and_then(|response| parse_person(email, response.body())) {
                cluster.name_client(&person.token, format_args!("{email}, {}", person.user));
                return person;
            }
        }
        cluster.sleep(Duration::from_millis(200)).await;
    }
}

fn parse_person(email: &str, body: &[u8]) -> Option<Person> {
    let json: serde_json::Value = serde_json::from_slice(body).ok()?;
    let text = |field: &str| json.get(field)?.as_str();
    Some(Person {
        user: text("user_id")?.parse().ok()?,
        tenant: text("tenant_id")?.parse().ok()?,
        email: email.to_owned(),
        token: text("access_token")?.to_owned(),
    })
}
