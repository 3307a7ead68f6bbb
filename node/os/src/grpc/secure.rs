//! TLS around TCP: both ends' handshakes.
#![expect(clippy::disallowed_types, reason = "sockets are opened here")]

use std::error::Error;
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use hyper_util::rt::TokioIo;
use node_base::{Duration, NodeId};
use node_world::{NetError, Peer, Refusal};
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpSocket, TcpStream};
use tokio::sync::Semaphore;
use tokio_rustls::{TlsAcceptor, TlsConnector, client, server};
use tonic::transport::server::Connected;

use super::server::QUESTIONS_MAX;
use crate::arrivals::Arrivals;
use crate::cause::{causes, chain};
use crate::net::{Shared, within};
use crate::tls::{Refused, no_name, node_of, reason};

/// How long the other end may take to say who it is.
const HANDSHAKE_MAX: Duration = Duration::from_secs(5);
/// How long a stranger may stay: it asks one thing, which takes ten seconds at most, and may come
/// again.
const VISIT_MAX: Duration = Duration::from_secs(30);
/// How long a node may take to be reached.
const CONNECT_MAX: Duration = Duration::from_secs(3);

/// Why there is no connection.
#[derive(Debug, thiserror::Error)]
pub(super) enum DialError {
    #[error("connecting")]
    Connect(#[source] io::Error),
    #[error("{0}")]
    Refused(Refused),
    #[error("the TLS handshake did not complete")]
    Tls(#[source] io::Error),
    #[error("this node has no cluster certificate yet")]
    NotCertified,
}

/// The reason, where an error of a stream has one of TLS in it.
fn tls_reason(error: &io::Error) -> Option<&rustls::Error> {
    error.get_ref()?.downcast_ref()
}

/// What an error of a connection means to who called, where it says so.
pub(super) fn meaning(error: &(dyn Error + 'static)) -> Option<NetError> {
    let refused = |why: String| Some(NetError::Refused(Refusal(why)));
    let mut of_tls = causes(error).filter_map(|cause| tls_reason(cause.downcast_ref()?));
    if let Some(rustls::Error::AlertReceived(alert)) = of_tls.next() {
        return refused(format!("the peer rejected this node's certificate ({alert:?})"));
    }
    match causes(error).find_map(|cause| cause.downcast_ref::<DialError>())? {
        DialError::Refused(why) => refused(why.to_string()),
        unconnected => Some(NetError::Unreachable(chain(unconnected))),
    }
}

/// Connects to the first of a name's addresses that answers. Each has its share of the time: the
/// network of the first one may be down.
async fn connect(shared: &Shared, address: &str) -> io::Result<TcpStream> {
    let mut last = io::Error::from(io::ErrorKind::AddrNotAvailable);
    let found: Vec<SocketAddr> = tokio::net::lookup_host(address).await?.collect();
    let share = CONNECT_MAX / found.len().max(1) as u32;
    for to in found {
        let socket = if to.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
        if let Some(source) = shared.source_to(to.ip()) {
            socket.bind(SocketAddr::new(source, 0))?;
        }
        match within(share, socket.connect(to)).await {
            Some(Ok(stream)) => return Ok(stream),
            Some(Err(error)) => last = error,
            None => last = io::ErrorKind::TimedOut.into(),
        }
    }
    Err(last)
}

/// Connects to a node and makes sure that it is the one.
pub(super) async fn dial(
    shared: Arc<Shared>,
    to: Peer,
) -> Result<TokioIo<client::TlsStream<TcpStream>>, DialError> {
    let keychain = &shared.keychain;
    let named = keychain.shown().and_then(|shown| Some((shown.name_of(to.node)?, shown)));
    let (config, name) = match named {
        Some((name, shown)) => {
            let name = ServerName::try_from(name).map_err(|_| DialError::NotCertified)?;
            (Arc::clone(&shown.grpc_client), name)
        }
        None if to.node == NodeId::default() => {
            (keychain.introduced().ok_or(DialError::NotCertified)?, no_name())
        }
        None => return Err(DialError::NotCertified),
    };
    let connecting = within(CONNECT_MAX, connect(&shared, &to.address)).await;
    let stream = connecting.unwrap_or(Err(io::ErrorKind::TimedOut.into()));
    let stream = stream.map_err(DialError::Connect)?;
    stream.set_nodelay(true).map_err(DialError::Connect)?;
    let proving = within(HANDSHAKE_MAX, TlsConnector::from(config).connect(name, stream)).await;
    match proving.unwrap_or(Err(io::ErrorKind::TimedOut.into())) {
        Ok(stream) => Ok(TokioIo::new(stream)),
        Err(error) => match tls_reason(&error).map(reason) {
            // Certificates are noted by who looks at them.
            Some(why) => Err(DialError::Refused(why)),
            None => Err(DialError::Tls(error)),
        },
    }
}

/// A connection that somebody made, and who proved to be at its other end: node 0 is a stranger.
pub(super) struct Secured {
    stream: server::TlsStream<TcpStream>,
    from: NodeId,
    visit: Option<Visit>,
}

/// The stay of a stranger.
struct Visit {
    questions: Arc<Semaphore>,
    /// Ready when its time is over, or somebody else has got its place.
    over: Pin<Box<dyn Future<Output = ()> + Send>>,
    is_over: bool,
}

/// Who proved to be at the other end, and how much a stranger may ask at one time.
#[derive(Clone, Debug, Default)]
pub(super) struct From {
    pub(super) node: NodeId,
    pub(super) questions: Option<Arc<Semaphore>>,
}

/// Has somebody who connected say who it is; nothing when it is refused.
pub(super) async fn accept(
    shared: &Shared,
    strangers: &Arrivals,
    stream: TcpStream,
    from: SocketAddr,
) -> Option<Secured> {
    let Some(shown) = shared.keychain.shown() else {
        tracing::debug!(%from, "a connection came before this node is certified");
        return None;
    };
    let acceptor = TlsAcceptor::from(Arc::clone(&shown.grpc_server));
    let why = match within(HANDSHAKE_MAX, acceptor.accept(stream)).await {
        Some(Ok(stream)) => {
            let node = node_of(stream.get_ref().1.peer_certificates()).unwrap_or_default();
            let mut visit = None;
            if node == NodeId::default() {
                let mut place = strangers.enter(from.ip());
                let over = async move { within(VISIT_MAX, place.lost()).await.unwrap_or_default() };
                let questions = Arc::new(Semaphore::new(QUESTIONS_MAX));
                visit = Some(Visit { questions, over: Box::pin(over), is_over: false });
            }
            return Some(Secured { stream, from: node, visit });
        }
        Some(Err(error)) => match tls_reason(&error) {
            // A certificate was noted by who looked at it.
            Some(error) if !matches!(error, rustls::Error::InvalidCertificate(_)) => reason(error),
            // Or it hung up: a health check, or a node that ended.
            _ => {
                tracing::debug!(%from, %error, "a connection ended while it was made");
                return None;
            }
        },
        None => Refused::Silent,
    };
    shared.keychain.refusals.note(&from, why);
    None
}

impl Connected for Secured {
    type ConnectInfo = From;

    fn connect_info(&self) -> From {
        let questions = self.visit.as_ref().map(|visit| Arc::clone(&visit.questions));
        From { node: self.from, questions }
    }
}

impl Secured {
    /// The stream, for as long as its other end may stay. Who never reads has the library wait for
    /// room to write, and read no more: so each use of the stream asks.
    fn stay(
        &mut self,
        context: &mut Context<'_>,
    ) -> io::Result<Pin<&mut server::TlsStream<TcpStream>>> {
        if let Some(visit) = &mut self.visit {
            visit.is_over = visit.is_over || visit.over.as_mut().poll(context).is_ready();
            if visit.is_over {
                return Err(io::ErrorKind::TimedOut.into());
            }
        }
        Ok(Pin::new(&mut self.stream))
    }
}

impl AsyncRead for Secured {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.stay(context)?.poll_read(context, buffer)
    }
}

impl AsyncWrite for Secured {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.stay(context)?.poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.stay(context)?.poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.stay(context)?.poll_shutdown(context)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.stay(context)?.poll_write_vectored(context, bytes)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }
}
