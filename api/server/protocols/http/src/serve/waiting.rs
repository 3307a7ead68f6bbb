//! Limits on requests that wait: long polls, event streams and WebSockets.
//!
//! A waiting request keeps its connection busy, and a busy connection is never evicted. Without a
//! limit, waiting requests would take every connection and the node could not even answer `/ready`.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use api_ops::Call;
use api_types::v1::error::ErrorCode;
use axum::extract::FromRequestParts;
use axum::response::{IntoResponse, Response};
use http::request::Parts;
use http::{HeaderValue, header};
use node_base::{TenantId, UserId};

use super::ServeSettings;
use crate::error::ApiError;
use crate::metrics::Metrics;

/// One in this many connections is reserved for requests that do not wait.
const RESERVED_ONE_IN: usize = 5;
/// The `Retry-After` of a refusal. A refused sync client polls at this interval.
const RETRY_AFTER_SECONDS: u64 = 5;

/// Which total a waiting request counts against.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WaitKind {
    /// A long poll or an event stream, which occupies one of the listener's connections.
    Request,
    /// A WebSocket, which gives its connection slot back when it is upgraded.
    Socket,
}

type UserKey = (TenantId, UserId);

#[derive(Debug)]
struct Usage {
    per_user_max: usize,
    by_user: BTreeMap<UserKey, usize>,
    free_requests: usize,
    free_sockets: usize,
}

impl Usage {
    fn free(&mut self, kind: WaitKind) -> &mut usize {
        match kind {
            WaitKind::Request => &mut self.free_requests,
            WaitKind::Socket => &mut self.free_sockets,
        }
    }
}

/// The waiting requests of one listener. As an extractor, it has no limits when the router is
/// called without a listener, because such a request holds no connection.
#[derive(Debug, Clone, Default)]
pub struct WaitLimits(Option<Arc<Mutex<Usage>>>);

/// Permission for one request to wait, until it is dropped.
#[derive(Debug)]
pub struct WaitSlot {
    limits: WaitLimits,
    user: UserKey,
    kind: WaitKind,
}

/// Why a request may not wait.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WaitRefused {
    /// The user already has this many waiting requests.
    UserLimit(usize),
    NodeLimit,
}

impl WaitLimits {
    pub(super) fn new(settings: &ServeSettings) -> Self {
        let connections = settings.connections_max;
        Self(Some(Arc::new(Mutex::new(Usage {
            per_user_max: settings.waiting_per_user_max,
            by_user: BTreeMap::new(),
            free_requests: connections - connections.div_ceil(RESERVED_ONE_IN),
            free_sockets: connections,
        }))))
    }

    fn usage(&self) -> Option<MutexGuard<'_, Usage>> {
        self.0.as_ref().map(|usage| usage.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Takes a slot for one waiting request of the call's user.
    pub fn acquire(&self, call: &Call, kind: WaitKind) -> Result<WaitSlot, WaitRefused> {
        self.acquire_for((call.tenant(), call.user()), kind)
    }

    fn acquire_for(&self, user: UserKey, kind: WaitKind) -> Result<WaitSlot, WaitRefused> {
        if let Some(mut usage) = self.usage() {
            if usage.by_user.get(&user).copied().unwrap_or(0) >= usage.per_user_max {
                return Err(WaitRefused::UserLimit(usage.per_user_max));
            }
            let free = usage.free(kind);
            *free = free.checked_sub(1).ok_or(WaitRefused::NodeLimit)?;
            *usage.by_user.entry(user).or_default() += 1;
        }
        Ok(WaitSlot { limits: self.clone(), user, kind })
    }
}

impl Drop for WaitSlot {
    fn drop(&mut self) {
        let Some(mut usage) = self.limits.usage() else { return };
        *usage.free(self.kind) += 1;
        if let Some(count) = usage.by_user.remove(&self.user).filter(|count| *count > 1) {
            usage.by_user.insert(self.user, count - 1);
        }
    }
}

impl<S: Sync> FromRequestParts<S> for WaitLimits {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Infallible> {
        Ok(parts.extensions.get().cloned().unwrap_or_default())
    }
}

impl WaitRefused {
    /// Counts the refusal and returns its error: 429 for the user's limit, and 503 for the node's,
    /// which makes a client try another node.
    pub fn into_error(self, metrics: &Metrics) -> ApiError {
        let mut error = match self {
            Self::UserLimit(limit) => {
                const DIMENSION: &str = "waiting_per_user";
                metrics.rate_limited(DIMENSION);
                let message = format!(
                    "You have reached the limit of {limit} open long polls, event streams and \
                     WebSockets on this node. Close one, or retry later."
                );
                let mut error = ApiError::new(ErrorCode::RateLimited, message);
                error.more.dimension = Some(DIMENSION.to_owned());
                error.more.limit = Some(limit as u64);
                error
            }
            Self::NodeLimit => {
                metrics.rate_limited("waiting_per_node");
                let message = "This node has reached its limit of waiting connections. Retry \
                               later, or use another node.";
                ApiError::new(ErrorCode::Unavailable, message)
            }
        };
        error.more.retry_after = Some(RETRY_AFTER_SECONDS);
        error
    }

    /// The error as a response that closes an HTTP/1 connection, so that refused clients do not
    /// fill the reserved connections while they wait to retry.
    pub fn respond(self, metrics: &Metrics) -> Response {
        let mut response = self.into_error(metrics).into_response();
        response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
        response
    }
}

#[cfg(test)]
mod tests {
    use node_base::{TenantId, UserId};

    use super::{ServeSettings, WaitKind, WaitLimits, WaitRefused};

    #[test]
    fn the_defaults_allow_500_per_user_and_8000_in_total() {
        let limits = WaitLimits::new(&ServeSettings::default());
        let acquire =
            |user: u128, kind| limits.acquire_for((TenantId::from(1), UserId::from(user)), kind);
        let slots = (0..8_000).map(|n| acquire(n / 500, WaitKind::Request).expect("a free slot"));
        let mut slots: Vec<_> = slots.collect();
        assert_eq!(acquire(0, WaitKind::Socket).err(), Some(WaitRefused::UserLimit(500)));
        assert_eq!(acquire(99, WaitKind::Request).err(), Some(WaitRefused::NodeLimit));
        assert!(acquire(99, WaitKind::Socket).is_ok(), "WebSockets have their own total");
        slots.swap_remove(0);
        assert!(acquire(0, WaitKind::Request).is_ok());
        drop(slots);
        let usage = limits.usage().expect("it has limits");
        assert_eq!((usage.by_user.len(), usage.free_requests), (0, 8_000));
    }
}
