//! Connection timeouts and eviction, over in-memory pipes and in simulated time.

use std::io;
use std::net::SocketAddr;

use api_http::serve::{HEADER_BYTES_MAX, ServeSettings, serve};
use axum::Router;
use axum::body::Body;
use axum::routing::get;
use bytes::Bytes;
use futures_util::stream;
use node_base::Duration;
use node_world::{Instant, World};
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};
use tokio::sync::{mpsc, oneshot};

const REQUEST: &[u8] = b"GET / HTTP/1.1\r\nhost: x\r\n\r\n";

/// A listener that accepts the pipes sent to its channel.
struct Pipes(mpsc::Receiver<DuplexStream>);

impl axum::serve::Listener for Pipes {
    type Io = DuplexStream;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (DuplexStream, SocketAddr) {
        match self.0.recv().await {
            Some(pipe) => (pipe, SocketAddr::from(([127, 0, 0, 1], 1))),
            None => std::future::pending().await,
        }
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(SocketAddr::from(([127, 0, 0, 1], 0)))
    }
}

struct TestServer {
    world: World,
    listener: mpsc::Sender<DuplexStream>,
    stop: Option<oneshot::Sender<()>>,
    ended: node_world::Task<()>,
}

struct Client {
    world: World,
    pipe: DuplexStream,
    since: Instant,
}

impl TestServer {
    fn new(world: World) -> Self {
        let (listener, pipes) = mpsc::channel(8);
        let (stop, stopped) = oneshot::channel();
        let long = {
            let world = world.clone();
            move || {
                // A response with a delayed body.
                let world = world.clone();
                let late = async move {
                    world.sleep(Duration::from_secs(200)).await;
                    Ok::<_, io::Error>(Bytes::from_static(b"late"))
                };
                async move { Body::from_stream(stream::once(late)) }
            }
        };
        let router = Router::new().route("/", get(|| async { "here" })).route("/late", get(long));
        let settings = ServeSettings { connections_max: 2, ..ServeSettings::default() };
        let server = {
            let world = world.clone();
            async move {
                let stop = async move { drop(stopped.await) };
                serve(world, Pipes(pipes), None, router, settings, stop).await;
            }
        };
        let ended = world.spawn(server);
        Self { world, listener, stop: Some(stop), ended }
    }

    async fn connect(&self) -> Client {
        let (pipe, other) = tokio::io::duplex(1 << 16);
        self.listener.send(other).await.expect("it serves");
        Client { world: self.world.clone(), pipe, since: self.world.now() }
    }
}

impl Client {
    async fn sleep(&self, seconds: u64) {
        self.world.sleep(Duration::from_secs(seconds)).await;
    }

    async fn send(&mut self, bytes: &[u8]) {
        self.pipe.write_all(bytes).await.expect("it is open");
    }

    /// Sends a request and reads the entire response.
    async fn request(&mut self) {
        self.send(REQUEST).await;
        self.read_until("here").await;
    }

    async fn read_until(&mut self, end: &str) {
        let mut response = Vec::new();
        while !response.ends_with(end.as_bytes()) {
            let read = self.pipe.read_buf(&mut response).await.expect("it is open");
            assert!(read > 0, "closed after {:?}", String::from_utf8_lossy(&response));
        }
        assert!(response.starts_with(b"HTTP/1.1 200"), "{:?}", String::from_utf8_lossy(&response));
    }

    /// Waits for the server to close. Returns the seconds since the last mark, or since connecting.
    async fn closed_after(&mut self) -> u64 {
        let mut rest = Vec::new();
        self.pipe.read_to_end(&mut rest).await.expect("a clean end");
        assert_eq!(rest, b"", "no further bytes");
        self.world.now().since(self.since).as_secs()
    }

    fn mark(&mut self) {
        self.since = self.world.now();
    }
}

fn run<F>(scenario: impl FnOnce(TestServer) -> F + Send + 'static)
where
    F: Future<Output = ()> + Send + 'static,
{
    simulator_world::run(1, |world| {
        Box::pin(async move { scenario(TestServer::new(world)).await })
    });
}

#[test]
fn an_idle_connection_times_out() {
    run(|served| async move {
        let mut client = served.connect().await;
        for _ in 0..3 {
            client.request().await;
            client.sleep(74).await;
        }
        client.request().await;
        client.mark();
        assert_eq!(client.closed_after().await, 75);
        let mut silent = served.connect().await;
        assert_eq!(silent.closed_after().await, 75);
    });
}

#[test]
fn slow_headers_time_out() {
    run(|served| async move {
        // On new and reused connections, with the first bytes of either protocol.
        for (is_reused, prefix) in [(false, "G"), (true, "GET / HTTP/1.1\r\n"), (false, "PR")] {
            let mut client = served.connect().await;
            if is_reused {
                client.request().await;
            }
            client.sleep(60).await;
            client.mark();
            client.send(prefix.as_bytes()).await;
            for _ in 0..14 {
                client.sleep(1).await;
                client.send(b"x").await;
            }
            assert_eq!(client.closed_after().await, 15, "{prefix:?}");
        }
        let mut slow = served.connect().await;
        for piece in REQUEST.chunks(3) {
            slow.send(piece).await;
            slow.sleep(1).await;
        }
        slow.read_until("here").await;
    });
}

#[test]
fn oversized_headers_close_the_connection() {
    run(|served| async move {
        let mut client = served.connect().await;
        // The server may close before all is written.
        let _ = client.pipe.write_all(&vec![b'x'; 2 * HEADER_BYTES_MAX]).await;
        assert_eq!(client.closed_after().await, 0);
    });
}

#[test]
fn the_idle_timeout_starts_after_a_slow_response() {
    run(|served| async move {
        let mut client = served.connect().await;
        client.send(b"GET /late HTTP/1.1\r\nhost: x\r\n\r\n").await;
        client.read_until("4\r\nlate\r\n0\r\n\r\n").await;
        assert_eq!(client.world.now().since(client.since).as_secs(), 200);
        client.mark();
        assert_eq!(client.closed_after().await, 75);
    });
}

/// Starts an upload that the router rejects without reading it.
async fn start_upload(served: &TestServer, headers: &str) -> Client {
    let mut client = served.connect().await;
    client.send(format!("PUT / HTTP/1.1\r\nhost: x\r\n{headers}\r\n\r\n").as_bytes()).await;
    client
}

/// Reads the rejection, and returns whether it announces the end of the connection.
async fn rejection_closes(client: &mut Client) -> bool {
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        head.push(char::from(client.pipe.read_u8().await.expect("a response")));
    }
    assert!(head.starts_with("HTTP/1.1 405"), "{head}");
    head.contains("connection: close")
}

#[test]
fn a_client_that_sends_everything_first_gets_its_rejection() {
    run(|served| async move {
        for (seconds, closes) in [(10, false), (200, true)] {
            let length = format!("content-length: {}", seconds * 20_000);
            let mut client = start_upload(&served, &length).await;
            let piece = vec![0; 20_000];
            for _ in 0..seconds {
                client.sleep(1).await;
                client.send(&piece).await;
            }
            assert_eq!(rejection_closes(&mut client).await, closes);
            if !closes {
                client.request().await;
            }
        }
    });
}

#[test]
fn a_rejected_body_is_not_requested_and_not_awaited_for_long() {
    run(|served| async move {
        for (headers, seconds) in [
            ("content-length: 9\r\nexpect: 100-continue", 10),
            ("content-length: 10000000000", 10),
            ("transfer-encoding: chunked", 12),
        ] {
            let mut client = start_upload(&served, headers).await;
            assert!(rejection_closes(&mut client).await);
            assert_eq!(client.closed_after().await, seconds, "{headers}");
        }
    });
}

#[test]
fn a_rejected_upload_is_evicted_for_a_new_connection() {
    run(|served| async move {
        let mut busy = served.connect().await;
        busy.send(b"GET /late HTTP/1.1\r\nhost: x\r\n\r\n").await;
        let mut rejected = start_upload(&served, "content-length: 10000000000").await;
        assert!(rejection_closes(&mut rejected).await);
        served.connect().await.request().await;
        assert_eq!(rejected.closed_after().await, 1);
    });
}

/// A frame of HTTP/2.
fn frame(kind: u8, flags: u8, stream: u8, payload: &[u8]) -> Vec<u8> {
    let length = u8::try_from(payload.len()).expect("a short one");
    [&[0, 0, length, kind, flags, 0, 0, 0, stream], payload].concat()
}

const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const SETTINGS: u8 = 4;
const PING: u8 = 6;
const GOAWAY: u8 = 7;

/// Answers pings until a frame of this kind arrives. Returns the seconds since the last mark.
async fn seconds_until(client: &mut Client, wanted: u8) -> u64 {
    loop {
        let mut head = [0; 9];
        client.pipe.read_exact(&mut head).await.expect("a frame before the close");
        let mut payload = vec![0; usize::from(head[1]) << 8 | usize::from(head[2])];
        client.pipe.read_exact(&mut payload).await.expect("a whole frame");
        match (head[3], head[4]) {
            (PING, 0) => client.send(&frame(PING, 1, 0, &payload)).await,
            (kind, _) if kind == wanted => return client.world.now().since(client.since).as_secs(),
            _ => {}
        }
    }
}

#[test]
fn on_http_2_a_rejection_arrives_well_before_the_reset() {
    run(|served| async move {
        let mut client = served.connect().await;
        client.send(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").await;
        client.send(&frame(SETTINGS, 0, 0, &[])).await;
        // POST / of http://x, whose body never arrives.
        client.send(&frame(HEADERS, 0b100, 1, &[0x83, 0x86, 0x84, 0x41, 1, b'x'])).await;
        assert_eq!(seconds_until(&mut client, HEADERS).await, 2);
        assert_eq!(seconds_until(&mut client, RST_STREAM).await, 4);
    });
}

#[test]
fn http_2_control_frames_do_not_reset_the_idle_timeout() {
    run(|served| async move {
        let mut client = served.connect().await;
        client.send(b"PRI * HT").await;
        client.send(b"TP/2.0\r\n\r\nSM\r\n\r\n").await;
        client.send(&frame(SETTINGS, 0, 0, &[])).await;
        assert_eq!(seconds_until(&mut client, GOAWAY).await, 75);

        let mut client = served.connect().await;
        client.send(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").await;
        client.send(&frame(SETTINGS, 0, 0, &[])).await;
        client.sleep(30).await;
        // GET / of http://x, in HPACK's static table and one literal; the stream ends with it.
        let request = frame(1, 0b101, 1, &[0x82, 0x86, 0x84, 0x41, 1, b'x']);
        client.mark();
        client.send(&request).await;
        assert_eq!(seconds_until(&mut client, GOAWAY).await, 75);
    });
}

#[test]
fn at_the_limit_the_longest_idle_connection_is_evicted() {
    run(|served| async move {
        let mut first = served.connect().await;
        first.request().await;
        first.sleep(1).await;
        let mut second = served.connect().await;
        second.request().await;
        let mut third = served.connect().await;
        third.request().await;
        assert_eq!(first.closed_after().await, 1);
        // A connection with a running request stays. One with incomplete headers is evicted.
        second.send(b"GET /late HTTP/1.1\r\nhost: x\r\n\r\n").await;
        third.send(b"GET").await;
        let mut fourth = served.connect().await;
        fourth.request().await;
        assert_eq!(third.closed_after().await, 1);
        second.read_until("4\r\nlate\r\n0\r\n\r\n").await;
    });
}

#[test]
fn shutdown_works_at_the_connection_limit() {
    run(|mut served| async move {
        let mut idle = served.connect().await;
        idle.request().await;
        let mut busy = served.connect().await;
        busy.send(b"GET /late HTTP/1.1\r\nhost: x\r\n\r\n").await;
        busy.sleep(1).await;
        let began = served.world.now();
        drop(served.stop.take());
        idle.mark();
        assert_eq!(idle.closed_after().await, 0);
        served.ended.await.expect("it ends");
        // The grace period for running requests.
        assert_eq!(served.world.now().since(began).as_secs(), 20);
    });
}
