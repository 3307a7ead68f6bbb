//! Sending: a connection per peer and class, kept for as long as it answers.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use bytes::Bytes;
use futures_util::future::{self, FutureExt};
use node_base::buffer::Buffers;
use node_base::{Duration, NodeId, backoff};
use node_world::{BoxFuture, Class, NetError, Peer, Refusal};
use quinn::{ClientConfig, Connection, ConnectionError, Endpoint, SendStream};
use tokio::net::TcpStream;

use super::frame::{FrameError, Request, read_reply};
use super::{ENDING, REFUSED, settings};
use crate::cause::chain;
use crate::net::{Shared, now, pause, within};

/// As long as an open connection may be silent: the handshake of a busy peer takes seconds.
const CONNECT_MAX: Duration = settings::IDLE_MAX;
/// The time that is shared by the addresses of a name before its last one.
const OTHER_ADDRESSES_MAX: Duration = Duration::from_secs(3);
/// How long a connection is used: the next one shows the certificates as they are then.
const AGE_MAX: Duration = Duration::from_secs(24 * 3_600);

/// A message without a reply for this long casts doubt on its peer. A process that has ended says
/// nothing over UDP, but its machine refuses connections over TCP, at the same port.
const DOUBT_AFTER: Duration = Duration::from_millis(200);
/// How long the answer to that may take: a machine that is away gives none.
const DOUBT_MAX: Duration = Duration::from_secs(1);

#[expect(clippy::disallowed_methods, reason = "this is what World's net is made of")]
fn clock() -> Instant {
    Instant::now()
}

/// Ways to peers.
#[derive(Default)]
pub(super) struct Ways(Mutex<BTreeMap<(NodeId, Class), Arc<Way>>>);

/// The way to one peer for one class.
struct Way {
    address: String,
    open: Mutex<Option<Making>>,
    /// Whether somebody finds out if the peer's process is there: one is enough.
    in_doubt: AtomicBool,
}

/// A connection, or how it is being made: once for all that wait, and to its end, though whoever
/// began it has got what it wanted elsewhere.
type Making = future::Shared<BoxFuture<Result<Open, NetError>>>;

#[derive(Clone)]
struct Open {
    connection: Connection,
    made: Instant,
}

impl Open {
    fn is_good(&self) -> bool {
        let age = clock().duration_since(self.made);
        self.connection.close_reason().is_none() && age < AGE_MAX
    }
}

/// A message on its way, and the wait for its reply. Giving it up leaves the connection to the
/// other messages: that of a lost peer ends by its idle timeout, or by a stateless reset.
struct Waiting {
    stream: SendStream,
    answered: bool,
}

impl Drop for Waiting {
    fn drop(&mut self) {
        if !self.answered {
            // What is not sent yet need not be. Only a stream that was reset before cannot be.
            let _ = self.stream.reset(ENDING);
        }
    }
}

impl Ways {
    fn way(&self, to: &Peer, class: Class) -> Arc<Way> {
        let mut ways = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        match ways.get(&(to.node, class)) {
            Some(way) if way.address == to.address => Arc::clone(way),
            _ => {
                let (address, open) = (to.address.clone(), Mutex::default());
                let way = Arc::new(Way { address, open, in_doubt: AtomicBool::new(false) });
                ways.insert((to.node, class), Arc::clone(&way));
                way
            }
        }
    }

    pub(super) async fn call(
        &self,
        shared: &Arc<Shared>,
        endpoint: &Endpoint,
        to: Peer,
        class: Class,
        request: Vec<Bytes>,
        limit: Duration,
    ) -> Result<Bytes, NetError> {
        let way = self.way(&to, class);
        let len = request.iter().map(Bytes::len).sum();
        let head = Request { class, to: to.node, at: now(), limit, len };
        let mut open = way.get(shared, endpoint, &to, class).await?;
        let buffers = &shared.buffers;
        let first = way.exchange(&open, head, request.clone(), buffers).await;
        // It broke before, and nobody had noticed: what was sent on it was not handled.
        if matches!(&first, Err(Broken { sent: false, .. })) {
            open = way.get(shared, endpoint, &to, class).await?;
            let second = way.exchange(&open, head, request, buffers).await;
            return second.unwrap_or_else(|broken| Err(broken.why));
        }
        first.unwrap_or_else(|broken| Err(broken.why))
    }
}

/// The connection broke.
struct Broken {
    /// Whether the other end may have handled the message.
    sent: bool,
    why: NetError,
}

async fn exchange(
    open: &Open,
    head: Request,
    request: Vec<Bytes>,
    buffers: &Buffers,
) -> Result<Result<Bytes, NetError>, Broken> {
    let unsent = |error: &ConnectionError| Broken { sent: false, why: failure(error) };
    let (send, mut receive) = open.connection.open_bi().await.map_err(|error| unsent(&error))?;
    let mut waiting = Waiting { stream: send, answered: false };
    let broken = |error: FrameError| {
        let lost = open.connection.close_reason();
        let why = lost.map_or_else(|| NetError::Broken(chain(&error)), |why| failure(&why));
        let why = match why {
            NetError::Unreachable(why) => NetError::Broken(why),
            why => why,
        };
        Broken { sent: true, why }
    };
    let mut pieces = request;
    pieces.insert(0, head.encode());
    let write = waiting.stream.write_all_chunks(&mut pieces).await;
    // Who stops a message that is too much for it still says why.
    if !matches!(write, Ok(()) | Err(quinn::WriteError::Stopped(_))) {
        return Err(broken(write.map_err(FrameError::from).err().unwrap_or(FrameError::Unknown)));
    }
    // Only a stream that was finished or stopped before cannot be.
    let _ = waiting.stream.finish();
    let reply = read_reply(&mut receive, buffers).await.map_err(broken)?;
    // A peer whose patience has ended does not want the rest of the message either.
    waiting.answered = reply != Err(NetError::Elapsed);
    Ok(reply)
}

impl Way {
    /// Sends a message and waits for its reply, while the peer's process is there.
    async fn exchange(
        &self,
        open: &Open,
        head: Request,
        request: Vec<Bytes>,
        buffers: &Buffers,
    ) -> Result<Result<Bytes, NetError>, Broken> {
        tokio::select! {
            biased;
            reply = exchange(open, head, request, buffers) => reply,
            () = self.has_ended() => {
                // All others that wait on it hear it too.
                open.connection.close(ENDING, b"no process");
                Err(Broken { sent: true, why: NetError::Broken(NO_PROCESS.to_owned()) })
            }
        }
    }

    /// Ready once the peer's machine says that its process has ended.
    async fn has_ended(&self) {
        let mut doubt_after = DOUBT_AFTER;
        loop {
            pause(doubt_after).await;
            doubt_after = backoff::next(doubt_after, DOUBT_MAX);
            if self.in_doubt.swap(true, Ordering::Relaxed) {
                continue;
            }
            let free = Free(&self.in_doubt);
            if refuses(&self.address).await {
                return;
            }
            // One answer counts for all that wait.
            pause(DOUBT_AFTER).await;
            drop(free);
        }
    }

    #[expect(clippy::disallowed_methods, reason = "this is what World's net is made of")]
    async fn get(
        &self,
        shared: &Arc<Shared>,
        endpoint: &Endpoint,
        to: &Peer,
        class: Class,
    ) -> Result<Open, NetError> {
        let making = {
            let mut slot = self.open.lock().unwrap_or_else(PoisonError::into_inner);
            let is_of_use = |making: &&Making| match making.peek() {
                Some(made) => made.as_ref().is_ok_and(Open::is_good),
                None => true,
            };
            match slot.as_ref().filter(is_of_use) {
                Some(making) => making.clone(),
                None => {
                    let (shared, endpoint) = (Arc::clone(shared), endpoint.clone());
                    let making = make(shared, endpoint, to.clone(), class).boxed().shared();
                    tokio::spawn(making.clone());
                    slot.insert(making).clone()
                }
            }
        };
        making.await
    }
}

/// Makes a connection, while a process of the peer is there.
async fn make(
    shared: Arc<Shared>,
    endpoint: Endpoint,
    to: Peer,
    class: Class,
) -> Result<Open, NetError> {
    let made = async {
        let connecting = connect(&shared, &endpoint, &to, class);
        let nobody = async {
            if !refuses(&to.address).await {
                std::future::pending::<()>().await;
            }
        };
        tokio::select! {
            made = connecting => made,
            () = nobody => Err(NetError::Unreachable(NO_PROCESS.to_owned())),
        }
    };
    let connection = within(CONNECT_MAX, made).await.unwrap_or_else(|| {
        Err(NetError::Unreachable(format!("no response from {} over UDP", to.address)))
    })?;
    Ok(Open { connection, made: clock() })
}

const NO_PROCESS: &str = "no process listens there";

/// Lets the next one find out.
struct Free<'a>(&'a AtomicBool);

impl Drop for Free<'_> {
    fn drop(&mut self) {
        self.0.store(false, Ordering::Relaxed);
    }
}

/// Whether a machine says that nobody listens there.
async fn refuses(address: &str) -> bool {
    let connected = within(DOUBT_MAX, TcpStream::connect(address)).await;
    let refused = |error: io::Error| error.kind() == io::ErrorKind::ConnectionRefused;
    connected.and_then(Result::err).is_some_and(refused)
}

async fn connect(
    shared: &Shared,
    endpoint: &Endpoint,
    to: &Peer,
    class: Class,
) -> Result<Connection, NetError> {
    let unreachable = |why: String| NetError::Unreachable(why);
    let not_certified = || unreachable("this node has no cluster certificate yet".to_owned());
    let shown = shared.keychain.shown().ok_or_else(not_certified)?;
    let name = shown.name_of(to.node).ok_or_else(not_certified)?;
    let mut config = ClientConfig::new(shown.quic_client.clone());
    let found = resolve(endpoint, &to.address).await?;
    // The network of the first one may be down.
    let (count, share) = (found.len(), OTHER_ADDRESSES_MAX / found.len().max(1) as u32);
    let mut last = unreachable(format!(
        "'{}' does not resolve to an address of this node's IP version",
        to.address
    ));
    for (number, address) in (1..).zip(found) {
        config.transport_config(settings::transport(class, address.ip()));
        let connecting = endpoint
            .connect_with(config.clone(), address, &name)
            .map_err(|error| unreachable(format!("'{}': {error}", to.address)))?;
        match within(if number == count { CONNECT_MAX } else { share }, connecting).await {
            Some(Ok(connection)) => return Ok(connection),
            Some(Err(error)) => last = failure(&error),
            None => last = unreachable(format!("no response from {address} over UDP")),
        }
    }
    Err(last)
}

/// The addresses of a name that can be reached from the endpoint's own.
async fn resolve(endpoint: &Endpoint, address: &str) -> Result<Vec<SocketAddr>, NetError> {
    let unknown =
        |why: &dyn std::fmt::Display| NetError::Unreachable(format!("'{address}': {why}"));
    let own = endpoint.local_addr().map_err(|error| unknown(&error))?;
    let found = tokio::net::lookup_host(address).await.map_err(|error| unknown(&error))?;
    let reachable = |found: &SocketAddr| own.is_ipv6() || found.is_ipv4();
    Ok(found.into_iter().filter(reachable).collect())
}

fn failure(error: &ConnectionError) -> NetError {
    match error {
        ConnectionError::TransportError(error) => {
            NetError::Refused(Refusal(format!("the connection is refused: {error}")))
        }
        ConnectionError::ConnectionClosed(close) => {
            NetError::Refused(Refusal(format!("the peer refused the connection: {close}")))
        }
        ConnectionError::ApplicationClosed(close) if close.error_code == REFUSED => {
            NetError::Refused(Refusal(String::from_utf8_lossy(&close.reason).into_owned()))
        }
        error => NetError::Unreachable(chain(error)),
    }
}
