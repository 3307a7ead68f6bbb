//! A proxy for HTTP/1.1 between one client and the server. It can go offline or hold back traffic,
//! and it searches everything that the server sends for a marker.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;
use tokio::sync::watch;

const METHODS: [&str; 5] = ["GET", "POST", "PUT", "PATCH", "DELETE"];
/// Parts of the routes that change files or folders.
const WRITE_ROUTES: [&str; 7] = [
    "/files",
    "/folders",
    "/trash",
    "/sync/apply",
    "/complete",
    "/import/links",
    "/import/comments",
];
const LARGE_BYTES: usize = 64 << 10;

/// The traffic that a proxy holds back.
#[derive(Clone, Debug)]
pub enum Hold {
    /// Requests that change files or folders, or import a link or a comment.
    Writes,
    /// The responses to such requests, which the server has then executed.
    WriteResponses,
    Requests,
    /// Every request that follows the first write with this text in it.
    RequestsAfterWrite(String),
    /// The rest of each request or response beyond 64 KiB.
    LargeBodies,
}

#[derive(Default)]
struct Rules {
    /// The address for new connections.
    server: String,
    is_offline: bool,
    /// A connection ends when this changes, however short the outage was.
    outages: u64,
    hold: Option<Hold>,
}

/// The current request of a connection, with its response.
#[derive(Default)]
struct Exchange {
    is_write: bool,
    bytes: usize,
}

impl Exchange {
    /// Recognizes a request line. The client does not pipeline, so that starts a read.
    fn starting_with(bytes: &[u8]) -> Option<Self> {
        let mut words = bytes.split(|byte| *byte == b' ').map_while(|it| str::from_utf8(it).ok());
        let (method, route) = (words.next().filter(|it| METHODS.contains(it))?, words.next()?);
        let is_read = method == "GET" || route.contains("/download");
        let is_write = !is_read && WRITE_ROUTES.iter().any(|part| route.contains(part));
        Some(Self { is_write, bytes: 0 })
    }
}

#[derive(Default)]
struct State {
    rules: watch::Sender<Rules>,
    has_held: AtomicBool,
    marker: Option<&'static str>,
    saw_marker: AtomicBool,
}

/// Runs until its runtime is dropped.
pub struct Proxy {
    pub url: String,
    state: Arc<State>,
}

impl Proxy {
    pub fn start(runtime: &Runtime, server_url: &str, marker: Option<&'static str>) -> Self {
        let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0")).expect("a free port");
        let url = format!("http://{}", listener.local_addr().expect("it is bound"));
        let state = Arc::new(State { marker, ..State::default() });
        let proxy = Self { url, state: Arc::clone(&state) };
        proxy.point_at(server_url);
        runtime.spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                let (server, state) = (state.rules.borrow().server.clone(), Arc::clone(&state));
                let mut rules = state.rules.subscribe();
                let outages = rules.borrow().outages;
                tokio::spawn(async move {
                    tokio::select! {
                        biased;
                        _ = rules.wait_for(|now| now.is_offline || now.outages != outages) => {}
                        _ = state.relay(client, &server) => {}
                    }
                });
            }
        });
        proxy
    }

    /// Like a change in DNS, this leaves open connections as they are.
    pub fn point_at(&self, server_url: &str) {
        let server = server_url.trim_start_matches("http://").to_owned();
        self.state.rules.send_modify(|rules| rules.server = server);
    }

    /// Going offline closes the open connections, and new ones as they arrive. Held traffic is
    /// lost.
    pub fn set_online(&self, online: bool) {
        self.state.rules.send_modify(|rules| {
            rules.is_offline = !online;
            rules.outages += u64::from(!online);
        });
    }

    pub fn is_offline(&self) -> bool {
        self.state.rules.borrow().is_offline
    }

    pub fn hold(&self, hold: Hold) {
        self.state.has_held.store(false, Ordering::Relaxed);
        self.state.rules.send_modify(|rules| rules.hold = Some(hold));
    }

    /// Whether the last [`Self::hold`] has caught any traffic.
    pub fn has_held(&self) -> bool {
        self.state.has_held.load(Ordering::Relaxed)
    }

    /// Ends the hold, and delivers the held traffic.
    pub fn release(&self) {
        self.state.rules.send_modify(|rules| rules.hold = None);
    }

    pub fn saw_marker(&self) -> bool {
        self.state.saw_marker.load(Ordering::Relaxed)
    }
}

impl State {
    async fn relay(&self, mut client: TcpStream, server: &str) -> io::Result<()> {
        let mut server = TcpStream::connect(server).await?;
        client.set_nodelay(true)?;
        server.set_nodelay(true)?;
        let ((requests, to_client), (responses, to_server)) = (client.split(), server.split());
        let exchange = Mutex::default();
        tokio::select! {
            result = self.copy(requests, to_server, &exchange, true) => result,
            result = self.copy(responses, to_client, &exchange, false) => result,
        }
    }

    async fn copy(
        &self,
        mut from: ReadHalf<'_>,
        mut to: WriteHalf<'_>,
        exchange: &Mutex<Exchange>,
        is_request: bool,
    ) -> io::Result<()> {
        let (mut buffer, mut window) = (vec![0; 64 << 10], Vec::new());
        while let count @ 1.. = from.read(&mut buffer).await? {
            let bytes = &buffer[..count];
            if let Some(marker) = self.marker.filter(|_| !is_request) {
                window.extend_from_slice(bytes);
                self.saw_marker.fetch_or(contains(&window, marker), Ordering::Relaxed);
                // The marker may straddle two reads.
                window.drain(..window.len().saturating_sub(marker.len()));
            }
            if self.must_hold(&mut exchange.lock().expect("never poisoned"), bytes, is_request) {
                self.has_held.store(true, Ordering::Relaxed);
                let mut rules = self.rules.subscribe();
                rules.wait_for(|now| now.hold.is_none()).await.expect("the state has the sender");
            }
            to.write_all(bytes).await?;
        }
        Ok(())
    }

    fn must_hold(&self, exchange: &mut Exchange, bytes: &[u8], is_request: bool) -> bool {
        if is_request && let Some(next) = Exchange::starting_with(bytes) {
            *exchange = next;
        }
        exchange.bytes += bytes.len();
        let hold = self.rules.borrow().hold.clone();
        hold.is_some_and(|hold| match hold {
            Hold::Writes => exchange.is_write && is_request,
            Hold::WriteResponses => exchange.is_write && !is_request,
            Hold::Requests => is_request && exchange.bytes == bytes.len(),
            Hold::LargeBodies => exchange.bytes > LARGE_BYTES,
            Hold::RequestsAfterWrite(text) => {
                if exchange.is_write && contains(bytes, &text) {
                    self.rules.send_modify(|rules| rules.hold = Some(Hold::Requests));
                }
                false
            }
        })
    }
}

fn contains(bytes: &[u8], text: &str) -> bool {
    bytes.windows(text.len()).any(|window| window == text.as_bytes())
}
