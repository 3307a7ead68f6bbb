//! Discards the part of a request body that its handler did not read.
//!
//! Closing a socket with unread data resets the connection. The sender then reports a broken pipe
//! instead of the response, and a proxy counts the node as failed (RFC 9112, section 9.6).
//!
//! Some clients and proxies also lose a response that arrives while they are sending. So the
//! response waits for a short remainder. A long one is discarded after the response.

use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, ready};

use axum::body::Body;
use axum::response::Response;
use bytes::Bytes;
use http::{HeaderValue, Request, Version, header};
use hyper::body::{Body as _, Frame, Incoming, SizeHint};
use node_base::Duration;
use node_world::World;
use tokio::sync::watch;

use super::slots::ConnectionSlots;
use super::timeouts::ConnectionTimer;

/// When discarding gives up.
#[derive(Clone, Copy)]
struct DiscardLimits {
    bytes: u64,
    pause: Duration,
    total: Duration,
}

/// Covers one part of a chunked upload.
const BEFORE_RESPONSE: DiscardLimits = DiscardLimits {
    bytes: 128 << 20,
    pause: Duration::from_secs(2),
    total: Duration::from_secs(60),
};

/// For clients that read only after they have sent everything. It can be long, because such a
/// connection is evicted like an idle one.
const AFTER_RESPONSE: DiscardLimits = DiscardLimits {
    bytes: u64::MAX,
    pause: Duration::from_secs(10),
    total: Duration::from_secs(3_600),
};

/// A reset stops an HTTP/2 sender (RFC 9113, section 8.1), but curl 7 drops a response that arrives
/// together with the reset.
const RESET_DELAY: Duration = Duration::from_secs(2);

struct BodyState {
    /// `None` once it has been taken from the handler.
    incoming: Option<Incoming>,
    has_ended: bool,
    /// The client waits for `100 Continue`, which the first read sends.
    awaits_continue: bool,
}

/// A request body that outlives its handler.
#[derive(Clone)]
struct SharedBody(Arc<Mutex<BodyState>>);

impl SharedBody {
    fn state(&self) -> MutexGuard<'_, BodyState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl hyper::body::Body for SharedBody {
    type Data = Bytes;
    type Error = axum::BoxError;

    fn poll_frame(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Self::Error>>> {
        let mut state = self.state();
        state.awaits_continue = false;
        let Some(incoming) = &mut state.incoming else {
            return Poll::Ready(Some(Err("the request was already rejected".into())));
        };
        let frame = ready!(Pin::new(incoming).poll_frame(context));
        state.has_ended = !matches!(frame, Some(Ok(_)));
        Poll::Ready(frame.map(|frame| frame.map_err(Into::into)))
    }

    fn is_end_stream(&self) -> bool {
        self.state().incoming.as_ref().is_some_and(Incoming::is_end_stream)
    }

    fn size_hint(&self) -> SizeHint {
        self.state().incoming.as_ref().map(Incoming::size_hint).unwrap_or_default()
    }
}

/// Discards the unread bodies of one connection.
pub(super) struct Discarder {
    pub(super) world: World,
    pub(super) slots: ConnectionSlots,
    pub(super) timer: ConnectionTimer,
    pub(super) stopped: watch::Receiver<bool>,
}

impl Discarder {
    /// Returns the request for the handler and, if it has a body, a handle to what will be left.
    pub(super) fn track(
        self: &Arc<Self>,
        request: Request<Incoming>,
    ) -> (Request<Body>, Option<Remainder>) {
        if request.body().is_end_stream() {
            return (request.map(Body::new), None);
        }
        let (parts, incoming) = request.into_parts();
        let awaits_continue = parts.headers.contains_key(header::EXPECT);
        let state = BodyState { incoming: Some(incoming), has_ended: false, awaits_continue };
        let body = SharedBody(Arc::new(Mutex::new(state)));
        let remainder =
            Remainder { discarder: Arc::clone(self), body: body.clone(), version: parts.version };
        (Request::from_parts(parts, Body::new(body)), Some(remainder))
    }

    /// Returns whether the body ended within the limits on bytes and pauses.
    async fn discard(&self, body: &mut Incoming, limits: DiscardLimits) -> bool {
        let mut discarded = 0_u64;
        while discarded.saturating_add(body.size_hint().lower()) <= limits.bytes {
            let next = std::future::poll_fn(|context| Pin::new(&mut *body).poll_frame(context));
            match self.world.within(limits.pause, next).await {
                Ok(Some(Ok(frame))) => discarded += frame.data_ref().map_or(0, Bytes::len) as u64,
                Ok(None) => return true,
                Ok(Some(Err(_))) | Err(_) => break,
            }
        }
        false
    }

    /// Returns whether the body ended.
    async fn before_response(&self, body: &mut Incoming) -> bool {
        let mut stopped = self.stopped.clone();
        tokio::select! {
            biased;
            _ = stopped.wait_for(|stopped| *stopped) => false,
            () = self.world.sleep(BEFORE_RESPONSE.total) => false,
            has_ended = self.discard(body, BEFORE_RESPONSE) => has_ended,
        }
    }

    /// Keeps an HTTP/2 stream open, which is reset as soon as `body` is dropped.
    fn delay_reset(self: Arc<Self>, mut body: Incoming) {
        let world = self.world.clone();
        world.spawn(async move {
            tokio::select! {
                biased;
                () = self.world.sleep(RESET_DELAY) => {}
                _ = self.discard(&mut body, AFTER_RESPONSE) => {}
            }
        });
    }

    /// Keeps an HTTP/1 connection open, which closes as soon as `body` is dropped.
    fn after_response(self: Arc<Self>, mut body: Incoming) {
        // Otherwise the arriving bytes would count as the headers of the next request.
        let busy = self.timer.begin_request();
        let world = self.world.clone();
        world.spawn(async move {
            tokio::select! {
                biased;
                () = self.slots.expired(self.world.now(), AFTER_RESPONSE.total) => {}
                _ = self.discard(&mut body, AFTER_RESPONSE) => {}
            }
            drop(busy);
        });
    }
}

/// What a handler leaves of a request body.
pub(super) struct Remainder {
    discarder: Arc<Discarder>,
    body: SharedBody,
    version: Version,
}

impl Remainder {
    /// Starts to discard it, and returns when `response` may be sent.
    pub(super) async fn discard(self, response: &mut Response) {
        // A handler that accepted the request may keep reading while it responds.
        if response.status().is_success() && Arc::strong_count(&self.body.0) > 1 {
            return;
        }
        let (unread, awaits_continue) = {
            let mut state = self.body.state();
            let has_ended = state.has_ended;
            let unread = state.incoming.take_if(|body| !has_ended && !body.is_end_stream());
            (unread, state.awaits_continue)
        };
        let Some(mut body) = unread else { return };
        if !awaits_continue && Box::pin(self.discarder.before_response(&mut body)).await {
            return;
        }
        if self.version < Version::HTTP_2 {
            response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
            self.discarder.after_response(body);
        } else {
            self.discarder.delay_reset(body);
        }
    }
}
