//! Accepts HTTP/1.1 and HTTP/2 connections, with optional TLS, and shuts them down gracefully.
//!
//! The number of connections is limited. A client that is idle or sends too slowly is disconnected;
//! one that reads slowly is not.

mod slots;
mod timeouts;
mod unread;
mod waiting;

use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::serve::Listener;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto;
use node_base::Duration;
use node_world::World;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::watch;
use tokio_rustls::TlsAcceptor;
use tower::ServiceExt;

use slots::{ConnectionSlots, Slot};
use timeouts::{ConnectionTimer, GuardedBody, Stage, TimedStream};
use unread::Discarder;

pub use waiting::{WaitKind, WaitLimits, WaitRefused, WaitSlot};

/// Connection limits and timeouts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ServeSettings {
    /// Timeout for a TLS handshake, and for a request's headers from their first byte.
    pub head_seconds: u64,
    /// Timeout between requests.
    pub idle_seconds: u64,
    /// Timeout between two frames of a request body. Below 1 KiB/s, the pauses add up.
    pub body_idle_seconds: u64,
    /// How long a stopping node of a cluster keeps serving while it reports that it is not ready,
    /// so that load balancers can notice.
    pub leave_seconds: u64,
    /// How long running requests may continue when the node stops.
    pub stop_seconds: u64,
    /// Maximum number of open connections. At the limit, a new connection evicts the one that has
    /// been idle longest. Long polls and event streams may use four fifths of them. WebSockets are
    /// counted separately, up to the same number.
    pub connections_max: usize,
    /// Maximum number of long polls, event streams and WebSockets that one user may keep open.
    pub waiting_per_user_max: usize,
    /// A build of the web app to serve instead of the embedded one.
    pub web_dir: Option<std::path::PathBuf>,
    /// The directory with the desktop app's installers.
    pub installers_dir: Option<std::path::PathBuf>,
    /// The origins whose web pages may call the API.
    pub cors_origins: crate::cors::CorsOrigins,
}

impl Default for ServeSettings {
    fn default() -> Self {
        Self {
            head_seconds: 15,
            idle_seconds: 75,
            body_idle_seconds: 30,
            leave_seconds: 1,
            stop_seconds: 20,
            connections_max: 10_000,
            waiting_per_user_max: 500,
            web_dir: None,
            installers_dir: None,
            cors_origins: crate::cors::CorsOrigins::default(),
        }
    }
}

#[derive(Debug, Clone, Copy)]
pub struct PeerAddress(SocketAddr);

impl PeerAddress {
    /// The address without the port. Behind a proxy it is not the client's: see `ClientAddress`.
    pub fn ip(self) -> std::net::IpAddr {
        self.0.ip()
    }
}

/// The limit for a request line and its headers.
pub const HEADER_BYTES_MAX: usize = 64 << 10;
/// The buffer of an HTTP/1 connection. A request's headers keep one alive, so each upload request
/// allocates another for its body. The allocator reuses blocks of this size without page faults.
const BUFFER_BYTES_MAX: usize = 256 << 10;

/// Serves `router` until `stop` completes, then waits up to `stop_seconds` for running requests.
pub async fn serve<L>(
    world: World,
    mut listener: L,
    tls: Option<Arc<rustls::ServerConfig>>,
    router: Router,
    settings: ServeSettings,
    stop: impl Future<Output = ()> + Send,
) where
    L: Listener<Addr = SocketAddr>,
    L::Io: Unpin,
{
    let connections_max = u32::try_from(settings.connections_max).unwrap_or(u32::MAX);
    let slots = ConnectionSlots::new(world.clone(), connections_max);
    let (stopping, stopped) = watch::channel(false);
    let acceptor = tls.map(TlsAcceptor::from);
    let limit = Duration::from_secs(settings.stop_seconds);
    let waiting = WaitLimits::new(&settings);
    let context =
        ConnectionContext { world: world.clone(), router, settings, waiting, slots, stopped };
    let slots = context.slots.clone();
    let mut stop = std::pin::pin!(stop);
    loop {
        let accept = async {
            let (stream, address) = listener.accept().await;
            (stream, address, slots.acquire().await)
        };
        let (stream, address, slot) = tokio::select! {
            biased;
            () = &mut stop => break,
            accepted = accept => accepted,
        };
        let (context, acceptor) = (context.clone(), acceptor.clone());
        world.spawn(async move {
            match acceptor {
                None => context.serve_connection(stream, address, slot).await,
                Some(acceptor) => {
                    context.serve_tls_connection(acceptor, stream, address, slot).await
                }
            }
        });
    }
    drop(listener);
    stopping.send_replace(true);
    if world.within(limit, slots.all_closed()).await.is_err() {
        tracing::warn!(seconds = limit.as_secs(), "shutdown timed out with requests still running");
    }
}

/// The state that all connections of a listener share.
#[derive(Clone)]
struct ConnectionContext {
    world: World,
    router: Router,
    settings: ServeSettings,
    waiting: WaitLimits,
    slots: ConnectionSlots,
    stopped: watch::Receiver<bool>,
}

enum CloseReason {
    TimedOut(Stage),
    Stopped,
}

impl ConnectionContext {
    fn discarder(&self, timer: ConnectionTimer) -> Arc<Discarder> {
        let (world, slots) = (self.world.clone(), self.slots.clone());
        Arc::new(Discarder { world, slots, timer, stopped: self.stopped.clone() })
    }

    async fn serve_tls_connection(
        self,
        acceptor: TlsAcceptor,
        stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
        address: SocketAddr,
        slot: Slot,
    ) {
        let limit = Duration::from_secs(self.settings.head_seconds);
        let accepted = tokio::select! {
            biased;
            accepted = acceptor.accept(stream) => Some(accepted),
            () = self.slots.expired(self.world.now(), limit) => None,
        };
        match accepted {
            Some(Ok(stream)) => self.serve_connection(stream, address, slot).await,
            Some(Err(error)) => tracing::debug!(%address, %error, "TLS handshake failed"),
            None => tracing::debug!(%address, "TLS handshake took too long"),
        }
    }

    async fn serve_connection(
        mut self,
        stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
        address: SocketAddr,
        slot: Slot,
    ) {
        let timer = ConnectionTimer::new(self.world.clone());
        let (router, waiting) = (self.router.clone(), self.waiting.clone());
        let discarder = self.discarder(timer.clone());
        let service = service_fn(move |request: http::Request<Incoming>| {
            let guard = discarder.timer.begin_request();
            let (mut request, remainder) = discarder.track(request);
            request.extensions_mut().insert(PeerAddress(address));
            request.extensions_mut().insert(waiting.clone());
            let response = router.clone().oneshot(request);
            async move {
                let mut response = response.await?;
                if let Some(remainder) = remainder {
                    remainder.discard(&mut response).await;
                }
                Ok::<_, Infallible>(response.map(|body| Body::new(GuardedBody::new(body, guard))))
            }
        });
        let io = TokioIo::new(TimedStream::new(stream, timer.clone()));
        let builder = protocols(&self.settings);
        let mut connection = std::pin::pin!(builder.serve_connection_with_upgrades(io, service));
        let [idle, header_timeout] =
            [self.settings.idle_seconds, self.settings.head_seconds].map(Duration::from_secs);
        let close_reason = async {
            tokio::select! {
                _ = self.stopped.wait_for(|stopped| *stopped) => CloseReason::Stopped,
                stage = timer.expired(Some(&self.slots), idle, header_timeout) => {
                    CloseReason::TimedOut(stage)
                }
            }
        };
        let ended = tokio::select! {
            biased;
            ended = connection.as_mut() => ended,
            reason = poll_when_woken(close_reason) => {
                connection.as_mut().graceful_shutdown();
                match reason {
                    CloseReason::Stopped => connection.await,
                    CloseReason::TimedOut(Stage::Idle) => match self.slots.begin_closing(slot) {
                        // A request that arrived just now still gets its complete response.
                        Some(_closing) => {
                            timer.restart();
                            tokio::select! {
                                biased;
                                ended = connection => ended,
                                _ = timer.expired(None, idle, header_timeout) => Ok(()),
                            }
                        }
                        None => Ok(()),
                    },
                    CloseReason::TimedOut(stage) => {
                        tracing::debug!(%address, ?stage, "request headers did not end");
                        Ok(())
                    }
                }
            }
        };
        if let Err(error) = ended {
            tracing::debug!(%address, error = &*error, "a connection ended early");
        }
    }
}

/// Gives `future` its own waker, so that the task's other events do not poll it.
async fn poll_when_woken<F: Future>(future: F) -> F::Output {
    let mut set = FuturesUnordered::new();
    set.push(future);
    set.next().await.expect("the set holds one future")
}

fn protocols(settings: &ServeSettings) -> auto::Builder<TokioExecutor> {
    let mut builder = auto::Builder::new(TokioExecutor::new());
    builder
        .http1()
        // hyper's timeout would include the idle time between requests: see `timeouts`.
        .header_read_timeout(None)
        // `timeouts` limits the headers.
        .max_buf_size(HEADER_BYTES_MAX.max(BUFFER_BYTES_MAX))
        .http2()
        .timer(TokioTimer::new())
        .keep_alive_interval(Duration::from_secs(20))
        .keep_alive_timeout(Duration::from_secs(settings.head_seconds))
        .max_header_list_size(HEADER_BYTES_MAX as u32)
        .max_concurrent_streams(256)
        .initial_stream_window_size(1 << 20)
        .initial_connection_window_size(8 << 20)
        .adaptive_window(false);
    builder
}
