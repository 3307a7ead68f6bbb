//! Hung and slow servers, on a clock that advances by one tick for each poll.

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::Poll;

use bytes::Bytes;
use node_base::Duration;

use crate::{
    Call, Client, Credentials, Machine, RetryPolicy, Settings, Transport, TransportBody,
    TransportFuture,
};

const NEVER: u128 = u128::MAX;

async fn ticks(mut left: u128) {
    poll_fn(|context| {
        if left == 0 {
            return Poll::Ready(());
        }
        left -= 1;
        context.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}

/// A tick is 100 ms.
struct Clock;

impl Machine for Clock {
    fn pause(&self, span: Duration) -> Pin<Box<dyn Future<Output = ()> + Send>> {
        Box::pin(ticks(span.as_millis() / 100))
    }

    fn random(&self) -> u128 {
        7
    }
}

/// A host name, the ticks of a health check, and the ticks and status of other requests.
type Server = (&'static str, u128, u128, u16);

struct Servers {
    servers: Vec<Server>,
    /// The hosts that received requests other than health checks.
    requests: Mutex<Vec<&'static str>>,
}

impl Transport for Servers {
    fn send(&self, request: http::Request<Bytes>) -> TransportFuture<'_> {
        let server = self.servers.iter().find(|server| request.uri().host() == Some(server.0));
        let &(host, health, other, status) = server.expect("a known host");
        let is_health = request.uri().path().ends_with("/health");
        Box::pin(async move {
            if !is_health {
                self.requests.lock().expect("not poisoned").push(host);
            }
            let (delay, status) = if is_health { (health, 200) } else { (other, status) };
            ticks(delay).await;
            let response = http::Response::builder().status(status);
            Ok(response.body(TransportBody::from("{}")).expect("a valid response"))
        })
    }
}

/// Sends the call twice, and returns the hosts that received it.
async fn receivers(servers: &[Server], call: Call) -> Vec<&'static str> {
    let settings = Settings {
        addresses: servers.iter().map(|server| format!("http://{}", server.0)).collect(),
        credentials: Credentials::default(),
        retry_policy: RetryPolicy::default(),
        extra_roots_pem: Vec::new(),
        user_agent: "scaidrive-test".to_owned(),
    };
    let servers = Arc::new(Servers { servers: servers.to_vec(), requests: Mutex::default() });
    let transport = Arc::clone(&servers);
    let client = Client::with_transport(settings, Clock, None, transport).expect("valid URLs");
    for _ in 0..2 {
        client.tell(call.clone()).await.expect("a response");
    }
    servers.requests.lock().expect("not poisoned").clone()
}

const HUNG: Server = ("hung", NEVER, NEVER, 200);
const FAST: Server = ("fast", 0, 0, 200);

#[tokio::test]
async fn a_read_skips_hung_servers() {
    let servers = [HUNG, ("hung2", NEVER, NEVER, 200), FAST];
    assert_eq!(receivers(&servers, Call::get(&["x"])).await, ["hung", "fast", "fast"]);
}

#[tokio::test]
async fn a_write_is_never_sent_to_a_hung_server() {
    for call in [Call::post(&["x"]).once(), Call::post(&["x"]), Call::delete(&["x"])] {
        assert_eq!(receivers(&[HUNG, FAST], call).await, ["fast", "fast"]);
    }
}

#[tokio::test]
async fn a_busy_server_is_waited_for() {
    for call in [Call::get(&["x"]), Call::post(&["x"]).once()] {
        let busy = ("busy", 5, 600, 200);
        assert_eq!(receivers(&[busy, FAST], call.clone()).await, ["busy", "busy"]);
        let slow = ("slow", 600, 600, 200);
        assert_eq!(receivers(&[slow, HUNG], call).await, ["slow", "slow"]);
    }
}

#[tokio::test]
async fn a_slow_server_is_left_only_once() {
    let servers = [("slow", 600, 600, 200), ("failing", 0, 0, 503)];
    assert_eq!(receivers(&servers, Call::get(&["x"])).await, ["slow", "failing", "slow", "slow"]);
}
