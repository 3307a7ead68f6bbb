//! The real network between nodes. Raft and control messages use gRPC over TCP, and shards use
//! QUIC, so that bulk data never delays a heartbeat. Both use mutual TLS.
//!
//! Every request passes [`NetState::admit`] before its handler runs. Node id 0 stands for a peer
//! without a certificate, which may only ask to join.

#![expect(clippy::disallowed_types, reason = "sockets are opened here")]

use std::collections::BTreeMap;
use std::net::{IpAddr, UdpSocket};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::SystemTime;

use bytes::Bytes;
use node_base::buffer::BufferPool;
use node_base::limits::MESSAGE_MAX;
use node_base::{Duration, NodeId, Timestamp};
use node_world::net::join_pieces;
use node_world::{BoxFuture, Class, Credentials, Handler, Net, NetError, Peer, Refusal};
use tokio::sync::oneshot;

use crate::clock_skew::PeerClocks;
use crate::connection_slots::ConnectionSlots;
use crate::grpc;
use crate::listen::Listener;
use crate::quic::{self, Quic};
use crate::tls::{Keychain, Refused};

/// The largest message from a peer without a certificate.
const ANONYMOUS_MESSAGE_MAX: usize = 16 << 10;

/// Free buffers for received messages. They cover the requests of an upload, which often end
/// together because they share a sync.
const POOL_BYTES_MAX: usize = 64 << 20;

/// The state that both transports share.
pub(crate) struct NetState {
    pub(crate) node: NodeId,
    pub(crate) keychain: Arc<Keychain>,
    /// The listen address, unless it is a wildcard. Outgoing connections bind to it, because peers
    /// know a multi-homed node by that address.
    source: Option<IpAddr>,
    handlers: Mutex<BTreeMap<Class, Arc<dyn Handler>>>,
    pub(crate) handshakes: ConnectionSlots,
    /// Receive buffers for shard messages.
    pub(crate) buffers: BufferPool,
}

impl NetState {
    /// Returns the local address to bind for a connection to `to`, if it can reach `to`.
    pub(crate) fn source_to(&self, to: IpAddr) -> Option<IpAddr> {
        let is_same_family = |own: &IpAddr| own.is_ipv4() == to.is_ipv4();
        self.source.filter(|own| is_same_family(own) && own.is_loopback() == to.is_loopback())
    }

    fn handlers(&self) -> MutexGuard<'_, BTreeMap<Class, Arc<dyn Handler>>> {
        self.handlers.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn handler(&self, class: Class) -> Result<Arc<dyn Handler>, NetError> {
        self.handlers().get(&class).map(Arc::clone).ok_or_else(|| {
            let why = format!("this node does not handle {} messages yet", class.name());
            NetError::Refused(Refusal(why))
        })
    }

    pub(crate) async fn handle(
        &self,
        from: NodeId,
        class: Class,
        request: Bytes,
    ) -> Result<Bytes, NetError> {
        let reply = self.handler(class)?.handle(from, request).await.map_err(NetError::Refused)?;
        check_size(reply.len())?;
        Ok(reply)
    }

    /// Like [`Self::handle`], without joining the pieces of the reply.
    pub(crate) async fn handle_in_pieces(
        &self,
        from: NodeId,
        class: Class,
        request: Bytes,
    ) -> Result<Vec<Bytes>, NetError> {
        let reply = self.handler(class)?.handle_in_pieces(from, request);
        let reply = reply.await.map_err(NetError::Refused)?;
        check_size(reply.iter().map(Bytes::len).sum())?;
        Ok(reply)
    }

    /// Checks the sender, its clock and the recipient of a request. TLS has authenticated `from`.
    pub(crate) fn admit(
        &self,
        from: NodeId,
        to: NodeId,
        class: Class,
        sent_at: Timestamp,
    ) -> Result<(), NetError> {
        let refuse = |why: Refused| {
            self.keychain.refusals.record(&format_args!("node {from}"), why);
            NetError::Refused(Refusal(format!("{why} (reported by node {})", self.node)))
        };
        if from == NodeId::default() && class != Class::Control {
            return Err(refuse(Refused::NoCertificate));
        }
        if self.keychain.is_removed(from) {
            let _ = refuse(Refused::Removed);
            return Err(NetError::Removed);
        }
        if let Some(seconds) = sent_at.too_far_from(now()) {
            return Err(refuse(Refused::Clock(seconds)));
        }
        if to != self.node && to != NodeId::default() {
            let moved = Refusal("another node has this address now".to_owned());
            return Err(NetError::Refused(moved));
        }
        Ok(())
    }

    pub(crate) fn size_max(from: NodeId) -> usize {
        if from == NodeId::default() { ANONYMOUS_MESSAGE_MAX } else { MESSAGE_MAX }
    }
}

/// The wall-clock time that each request carries, so that the receiver can detect clock skew.
#[expect(clippy::disallowed_methods, reason = "implements World's network")]
pub(crate) fn now() -> Timestamp {
    let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    Timestamp::from_millis(i64::try_from(since.as_millis()).unwrap_or(i64::MAX))
}

#[expect(clippy::disallowed_methods, reason = "implements World's network")]
pub(crate) async fn within<T>(limit: Duration, future: impl Future<Output = T>) -> Option<T> {
    tokio::time::timeout(limit, future).await.ok()
}

#[expect(clippy::disallowed_methods, reason = "implements World's network")]
pub(crate) async fn pause(span: Duration) {
    tokio::time::sleep(span).await;
}

fn check_size(size: usize) -> Result<(), NetError> {
    let max = MESSAGE_MAX;
    if size > max { Err(NetError::TooLarge { size, max }) } else { Ok(()) }
}

/// Dropping it stops both servers.
pub(crate) struct RealNet {
    shared: Arc<NetState>,
    channels: Arc<grpc::Channels>,
    quic: Option<Arc<Quic>>,
    pub(crate) clocks: Arc<PeerClocks>,
    _serving: Option<oneshot::Sender<()>>,
}

impl RealNet {
    /// Without `sockets`, the process can only send. Must be called inside the tokio runtime.
    pub(crate) fn start(
        node: NodeId,
        sockets: Option<(Listener, UdpSocket)>,
    ) -> std::io::Result<Self> {
        let keychain = Arc::new(Keychain::new());
        let source = sockets.as_ref().and_then(|(listener, _)| listener.address().ok());
        let source = source.map(|address| address.ip()).filter(|ip| !ip.is_unspecified());
        let (handlers, buffers) = (Mutex::default(), BufferPool::with_limit(POOL_BYTES_MAX));
        let handshakes = ConnectionSlots::default();
        let shared = Arc::new(NetState { node, keychain, source, handlers, handshakes, buffers });
        let channels = Arc::new(grpc::Channels::new(&shared));
        let (mut serving, mut quic) = (None, None);
        if let Some((listener, socket)) = sockets {
            quic = Some(quic::start(&shared, socket)?);
            serving = Some(grpc::serve(&shared, listener));
        }
        Ok(Self { shared, channels, quic, clocks: Arc::new(PeerClocks::new()), _serving: serving })
    }
}

impl Net for RealNet {
    fn call_in_pieces(
        &self,
        to: Peer,
        class: Class,
        request: Vec<Bytes>,
        limit: Duration,
    ) -> BoxFuture<Result<Bytes, NetError>> {
        let (channels, quic) = (Arc::clone(&self.channels), self.quic.clone());
        let (clocks, peer) = (Arc::clone(&self.clocks), to.node);
        Box::pin(async move {
            check_size(request.iter().map(Bytes::len).sum())?;
            let call = async {
                match class {
                    Class::Consensus | Class::Control => {
                        channels.call(to, class, join_pieces(request), limit).await
                    }
                    Class::ShardForeground | Class::ShardBackground => match quic {
                        Some(quic) => quic.call(to, class, request, limit).await,
                        None => {
                            let why = "this process is not a cluster member".to_owned();
                            Err(NetError::Unreachable(why))
                        }
                    },
                }
            };
            let result = within(limit, call).await.unwrap_or(Err(NetError::Elapsed));
            clocks.record_call(peer, result.as_ref().err());
            result
        })
    }

    fn serve(&self, class: Class, handler: Arc<dyn Handler>) {
        self.shared.handlers().insert(class, handler);
    }

    fn credentials(&self) -> Option<&dyn Credentials> {
        Some(&*self.shared.keychain)
    }
}
