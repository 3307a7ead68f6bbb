//! Behaviour that only the real `World` has: listeners, HTTP requests, panics and process locks.
#![expect(clippy::disallowed_types, reason = "the other ends of sockets and locks")]

use std::io::{BufRead, BufReader, Write};
use std::net::SocketAddr;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use node_base::Duration;
use node_os::{ListenError, Listener, RealWorld, bind, listen};
use node_world::{FetchError, FetchReply, FetchRequest, World};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::runtime::Handle;

const LONG: Duration = Duration::from_secs(30);

fn any_port() -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], 0))
}

#[tokio::test]
async fn a_bind_error_names_its_cause() {
    let first = listen(any_port()).expect("a free port");
    let address = first.address().expect("bound");
    let taken = listen(address).map(drop).expect_err("in use");
    assert!(matches!(taken, ListenError::InUse(at) if at == address));
    assert_eq!(taken.to_string(), format!("{address} is in use by another program"));
    // TEST-NET-1 is reserved for documentation, so no machine has this address.
    let foreign = listen(SocketAddr::from(([192, 0, 2, 1], 0))).map(drop);
    assert!(matches!(foreign, Err(ListenError::NotLocal(_))));
}

#[tokio::test]
async fn a_bound_socket_refuses_connections_until_it_listens() {
    let bound = bind(any_port()).expect("a free port");
    let address = bound.address();
    let early = TcpStream::connect(address).await.map(drop).expect_err("not listening");
    assert_eq!(early.kind(), std::io::ErrorKind::ConnectionRefused);
    let listener = bound.listen().expect("the port is still free");
    let (late, _) = tokio::join!(TcpStream::connect(address), listener.accept());
    assert!(late.is_ok(), "{late:?}");
}

#[tokio::test]
async fn a_connection_sends_small_writes_at_once() {
    let listener = listen(any_port()).expect("a free port");
    let address = listener.address().expect("bound");
    let (_client, (taken, _)) = tokio::join!(TcpStream::connect(address), listener.accept());
    assert!(taken.nodelay().expect("an option"));
}

/// Accepts one connection, reads the request headers, sends `response`, and keeps it open.
async fn serve_once(listener: Listener, response: &'static str) -> (String, TcpStream) {
    let (mut stream, _) = listener.accept().await;
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        head.push(stream.read_u8().await.expect("a request"));
    }
    stream.write_all(response.as_bytes()).await.expect("written");
    (String::from_utf8(head).expect("text"), stream)
}

fn get(url: String, body_max: usize, limit: Duration) -> FetchRequest {
    let headers = vec![("accept".to_owned(), "text/plain".to_owned())];
    FetchRequest { method: "GET", url, headers, body: Bytes::new(), limit, body_max }
}

async fn fetch(
    response: &'static str,
    body_max: usize,
    limit: Duration,
) -> (String, Result<FetchReply, FetchError>) {
    let listener = listen(any_port()).expect("a free port");
    let address = listener.address().expect("bound");
    let world = RealWorld::client(&Handle::current());
    let served = world.spawn(serve_once(listener, response));
    let request = get(format!("http://{address}/keys?x=1"), body_max, limit);
    let reply = world.fetch().fetch(request).await;
    (served.await.expect("served").0, reply)
}

#[tokio::test]
async fn fetch_returns_status_headers_and_body() {
    let response = "HTTP/1.1 404 Not Found\r\nContent-Length: 5\r\nX-Kind: a\r\n\r\nhello";
    let (head, reply) = fetch(response, 5, LONG).await;
    let reply = reply.expect("a response");
    assert!(head.starts_with("GET /keys?x=1 HTTP/1.1\r\n") && head.contains("text/plain"));
    assert_eq!((reply.status, &reply.body[..]), (404, &b"hello"[..]));
    assert!(reply.headers.contains(&("x-kind".to_owned(), "a".to_owned())));
}

#[tokio::test]
async fn a_redirect_is_not_followed() {
    let response = "HTTP/1.1 302 Found\r\nLocation: http://192.0.2.1/\r\nContent-Length: 0\r\n\r\n";
    assert_eq!(fetch(response, 5, LONG).await.1.expect("a response").status, 302);
}

#[tokio::test]
async fn an_oversized_response_is_rejected() {
    let sized = "HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\nhello!";
    assert_eq!(fetch(sized, 5, LONG).await.1.err(), Some(FetchError::TooLarge(5)));
    let chunked = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n6\r\nhello!\r\n0\r\n\r\n";
    assert_eq!(fetch(chunked, 5, LONG).await.1.err(), Some(FetchError::TooLarge(5)));
}

#[tokio::test]
async fn a_stalled_response_times_out() {
    let stalled = "HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\nhel";
    let listener = listen(any_port()).expect("a free port");
    let url = format!("http://{}/", listener.address().expect("bound"));
    let world = RealWorld::client(&Handle::current());
    // Not awaited: on a busy machine the time can run out before the request is sent.
    let _server = world.spawn(serve_once(listener, stalled));
    let reply = world.fetch().fetch(get(url, 100, Duration::from_millis(200))).await;
    assert_eq!(reply.err(), Some(FetchError::Elapsed));
}

#[tokio::test]
async fn an_invalid_url_and_a_refused_connection_are_distinct_errors() {
    let world = RealWorld::client(&Handle::current());
    let invalid = world.fetch().fetch(get("gopher:".to_owned(), 100, LONG)).await;
    assert!(matches!(invalid, Err(FetchError::Address(_))), "{invalid:?}");
    let closed = listen(any_port()).expect("a free port").address().expect("bound");
    let refused = world.fetch().fetch(get(format!("http://{closed}/"), 100, LONG)).await;
    assert!(matches!(refused, Err(FetchError::Connection(_))), "{refused:?}");
}

#[tokio::test]
async fn tls_with_a_server_that_has_none_fails_plainly() {
    let listener = listen(any_port()).expect("a free port");
    let address = listener.address().expect("bound");
    let world = RealWorld::client(&Handle::current());
    let mut plain = world.spawn(async move {
        let (mut stream, _) = listener.accept().await;
        stream.write_all(b"HTTP/1.1 400 Bad Request\r\n\r\n").await.expect("written");
        std::future::pending::<()>().await;
    });
    let reply = world.fetch().fetch(get(format!("https://{address}/"), 100, LONG)).await;
    assert!(matches!(reply, Err(FetchError::Connection(_))), "{reply:?}");
    plain.abort();
}

/// Collects what is logged at ERROR.
#[derive(Clone, Default)]
struct Log(Arc<Mutex<String>>);

impl tracing::Subscriber for Log {
    fn enabled(&self, metadata: &tracing::Metadata<'_>) -> bool {
        *metadata.level() == tracing::Level::ERROR
    }

    fn new_span(&self, _: &tracing::span::Attributes<'_>) -> tracing::span::Id {
        tracing::span::Id::from_u64(1)
    }

    fn record(&self, _: &tracing::span::Id, _: &tracing::span::Record<'_>) {}
    fn record_follows_from(&self, _: &tracing::span::Id, _: &tracing::span::Id) {}

    fn event(&self, event: &tracing::Event<'_>) {
        let mut text = self.0.lock().expect("no panic inside");
        event.record(&mut |field: &tracing::field::Field, value: &dyn std::fmt::Debug| {
            text.push_str(&format!("{}={value:?} ", field.name()));
        });
    }

    fn enter(&self, _: &tracing::span::Id) {}
    fn exit(&self, _: &tracing::span::Id) {}
}

#[test]
fn a_panic_in_a_task_is_logged_and_ends_that_task_only() {
    let log = Log::default();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.expect("a runtime");
    let world = RealWorld::client(runtime.handle());
    tracing::subscriber::with_default(log.clone(), || {
        runtime.block_on(async {
            let task = world.spawn(async { panic!("the roof fell in") });
            let ended: Result<(), _> = task.await;
            assert!(ended.is_err());
            assert_eq!(world.spawn(async { 7 }).await, Ok(7));
        });
    });
    let text = log.0.lock().expect("no panic inside").clone();
    assert!(text.contains("the roof fell in") && text.contains("a task panicked"), "{text}");
}

/// With this variable, the test binary acts as the other process that holds the lock.
const HOLDER: &str = "SCAIDRIVE_TEST_HOLD_LOCK";

#[test]
fn a_lock_is_held_against_other_processes_and_freed_by_a_kill() {
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    let world: World = RealWorld::client(runtime.handle());
    if let Some(path) = std::env::var_os(HOLDER) {
        let _held = world.disk().lock(Path::new(&path)).expect("the lock is free");
        let mut line = String::new();
        // Reports that it has the lock, then blocks until it is killed.
        std::io::stdout().write_all(b"held\n").expect("a pipe");
        std::io::stdin().read_line(&mut line).expect("a pipe");
        return;
    }
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("lock");
    let mut holder = Command::new(std::env::current_exe().expect("this test"))
        .args(["--exact", "machine::a_lock_is_held_against_other_processes_and_freed_by_a_kill"])
        .arg("--nocapture")
        .env(HOLDER, &path)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("a process");
    let output = BufReader::new(holder.stdout.take().expect("piped"));
    let is_held = output.lines().map_while(Result::ok).any(|line| line.ends_with("held"));
    assert!(is_held, "the other process took the lock");
    let refused = world.disk().lock(&path).map(drop).map_err(|error| error.kind());
    assert_eq!(refused, Err(std::io::ErrorKind::WouldBlock));
    holder.kill().expect("killed");
    holder.wait().expect("ended");
    world.disk().lock(&path).expect("free again");
}

#[tokio::test]
async fn blocking_work_that_a_shutdown_discards_causes_no_panic() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.expect("a runtime");
    let world = RealWorld::client(runtime.handle());
    runtime.shutdown_background();
    let poll = async move { futures_util::FutureExt::now_or_never(world.blocking(|| 7)) };
    assert_eq!(RealWorld::client(&Handle::current()).spawn(poll).await, Ok(None));
}
