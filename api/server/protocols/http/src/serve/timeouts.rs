//! The idle timeout, header timeout and header size limit of one connection.
//!
//! A connection goes from `Idle` to `Headers` at the first byte, to `Busy` once the request is
//! parsed, and back to `Idle` when the last response body ends. HTTP/2 also sends control frames,
//! so a byte does not start a request there, and the `Headers` stage is skipped.
//!
//! A busy connection never times out here: request bodies have their own timeout, and clients may
//! read slowly. At the connection limit, timeouts can fire early: see `slots`.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use axum::body::Body;
use bytes::Bytes;
use hyper::body::{Frame, SizeHint};
use node_base::Duration;
use node_world::{Instant, World};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::watch;

use super::HEADER_BYTES_MAX;
use super::slots::ConnectionSlots;

/// The start of the HTTP/2 preface. No HTTP/1 request starts with it.
const PREFACE: &[u8] = b"PRI ";

/// After a state change, further changes do not wake the timer for this long. That saves two
/// wake-ups per request. Timeouts are longer and count from the change, so none is delayed.
const DEBOUNCE: Duration = Duration::from_millis(250);

/// What a connection is waiting for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    Idle,
    Headers,
    Oversized,
    /// The number of requests in progress.
    Busy(usize),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Protocol {
    /// The number of bytes of `PREFACE` that have matched so far.
    Unknown(usize),
    Http1,
    Http2,
}

impl Protocol {
    fn after(self, bytes: &[u8]) -> Self {
        let Self::Unknown(matched) = self else { return self };
        let len = bytes.len().min(PREFACE.len() - matched);
        match bytes[..len] == PREFACE[matched..matched + len] {
            false => Self::Http1,
            true if matched + len == PREFACE.len() => Self::Http2,
            true => Self::Unknown(matched + len),
        }
    }
}

#[derive(Debug, Clone, Copy)]
struct ConnectionState {
    protocol: Protocol,
    stage: Stage,
    /// Excludes the first read, which may be the rest of a rejected body.
    header_bytes: usize,
    since: Instant,
    /// Whether `expired` will check again soon without being woken.
    is_debouncing: bool,
}

/// Tracks the stage of one connection. Clones share it.
#[derive(Clone)]
pub(super) struct ConnectionTimer {
    world: World,
    state: Arc<watch::Sender<ConnectionState>>,
}

impl ConnectionTimer {
    pub(super) fn new(world: World) -> Self {
        let (protocol, stage, since) = (Protocol::Unknown(0), Stage::Idle, world.now());
        let state = Arc::new(watch::Sender::new(ConnectionState {
            protocol,
            stage,
            header_bytes: 0,
            since,
            is_debouncing: false,
        }));
        Self { world, state }
    }

    /// Waits for a timeout, oversized headers or an eviction from `slots`. Returns the stage.
    pub(super) async fn expired(
        &self,
        slots: Option<&ConnectionSlots>,
        idle: Duration,
        headers: Duration,
    ) -> Stage {
        let mut state = self.state.subscribe();
        loop {
            self.set_debouncing(false);
            let ConnectionState { stage, since, .. } = *state.borrow_and_update();
            let limit = match stage {
                Stage::Idle => Some(idle),
                Stage::Headers => Some(headers),
                Stage::Oversized => return stage,
                Stage::Busy(_) => None,
            };
            let timeout = async {
                match (limit, slots) {
                    (Some(limit), Some(slots)) => slots.expired(since, limit).await,
                    (Some(limit), None) => {
                        let waited = self.world.now().since(since);
                        self.world.sleep(limit.saturating_sub(waited)).await;
                    }
                    (None, _) => std::future::pending().await,
                }
            };
            tokio::select! {
                biased;
                changed = state.changed() => changed.expect("`self` owns the sender"),
                () = timeout => return stage,
            }
            self.set_debouncing(true);
            // The next round handles either outcome.
            let _ = self
                .world
                .within(DEBOUNCE, state.wait_for(|it| it.stage == Stage::Oversized))
                .await;
        }
    }

    fn set_debouncing(&self, is_debouncing: bool) {
        self.state.send_if_modified(|state| {
            state.is_debouncing = is_debouncing;
            false
        });
    }

    /// Restarts the current timeout.
    pub(super) fn restart(&self) {
        self.state.send_modify(|state| state.since = self.world.now());
    }

    /// Marks the connection as busy until the guard is dropped.
    pub(super) fn begin_request(&self) -> RequestGuard {
        self.transition(|state| match state.stage {
            Stage::Busy(requests) => Stage::Busy(requests + 1),
            Stage::Idle | Stage::Headers | Stage::Oversized => Stage::Busy(1),
        });
        RequestGuard(self.clone())
    }

    fn record_read(&self, bytes: &[u8]) {
        self.transition(|state| {
            state.protocol = state.protocol.after(bytes);
            match (state.stage, state.protocol) {
                (busy @ Stage::Busy(_), _) => busy,
                (_, Protocol::Http2) => Stage::Idle,
                (Stage::Idle, Protocol::Unknown(_) | Protocol::Http1) => {
                    state.header_bytes = 0;
                    Stage::Headers
                }
                (Stage::Headers | Stage::Oversized, Protocol::Unknown(_) | Protocol::Http1) => {
                    state.header_bytes += bytes.len();
                    if state.header_bytes > HEADER_BYTES_MAX {
                        Stage::Oversized
                    } else {
                        Stage::Headers
                    }
                }
            }
        });
    }

    /// Buffered bytes are still written after a body has ended, and a client that reads them slowly
    /// is not idle. HTTP/2 writes do not count, because they include the server's pings.
    fn record_write(&self) {
        self.state.send_if_modified(|state| {
            let counts = state.stage == Stage::Idle && state.protocol != Protocol::Http2;
            if counts {
                state.since = self.world.now();
            }
            counts && !state.is_debouncing
        });
    }

    fn transition(&self, next: impl FnOnce(&mut ConnectionState) -> Stage) {
        self.state.send_if_modified(|state| {
            let before = state.stage;
            state.stage = next(state);
            if state.stage != before {
                state.since = self.world.now();
            }
            state.stage != before && (!state.is_debouncing || state.stage == Stage::Oversized)
        });
    }
}

/// Marks a request as in progress.
pub(super) struct RequestGuard(ConnectionTimer);

impl Drop for RequestGuard {
    fn drop(&mut self) {
        self.0.transition(|state| match state.stage {
            Stage::Busy(requests @ 2..) => Stage::Busy(requests - 1),
            Stage::Idle | Stage::Headers | Stage::Oversized | Stage::Busy(_) => Stage::Idle,
        });
    }
}

/// A response body that keeps its connection busy until it is dropped.
pub(super) struct GuardedBody {
    body: Body,
    _request: RequestGuard,
}

impl GuardedBody {
    pub(super) fn new(body: Body, request: RequestGuard) -> Self {
        Self { body, _request: request }
    }
}

impl hyper::body::Body for GuardedBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        Pin::new(&mut self.body).poll_frame(context)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

/// A stream that reports its reads and writes to the timer.
pub(super) struct TimedStream<S> {
    stream: S,
    timer: ConnectionTimer,
}

impl<S> TimedStream<S> {
    pub(super) fn new(stream: S, timer: ConnectionTimer) -> Self {
        Self { stream, timer }
    }

    fn record_write(&self, sent: Poll<io::Result<usize>>) -> Poll<io::Result<usize>> {
        if matches!(sent, Poll::Ready(Ok(_))) {
            self.timer.record_write();
        }
        sent
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for TimedStream<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        let read = Pin::new(&mut self.stream).poll_read(context, buffer);
        let received = &buffer.filled()[before..];
        if !received.is_empty() {
            self.timer.record_read(received);
        }
        read
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for TimedStream<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let sent = Pin::new(&mut self.stream).poll_write(context, bytes);
        self.record_write(sent)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        pieces: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let sent = Pin::new(&mut self.stream).poll_write_vectored(context, pieces);
        self.record_write(sent)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
