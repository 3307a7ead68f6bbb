//! Change notifications as server-sent events.

use api_http::error::ApiError;
use api_http::extract::Query;
use api_http::routing::route;
use api_http::serve::{WaitKind, WaitSlot};
use api_ops::meta::Refusal;
use api_ops::meta::outcome::Expired;
use api_ops::meta::query::feed::Stream;
use api_ops::{AdminOverride, Call, Consistency, FollowFrom, OpError};
use api_types::v1::console::OverrideQuery;
use api_types::v1::error::ErrorCode;
use api_types::v1::realtime::{DeviceEvent, EventsQuery};
use axum::body::Body;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use futures_util::{StreamExt, stream};
use http::{HeaderMap, header};
use node_base::Duration;
use node_world::Instant;

use super::super::sync::{of_query, stream_of};
use super::{PAGE, REAUTH_INTERVAL, Subscriber, close_reason};
use crate::present;
use crate::state::FileState;

/// An idle stream sends a comment this often, so that proxies keep it open.
const KEEP_ALIVE: Duration = Duration::from_secs(15);
const KEEP_ALIVE_COMMENT: &[u8] = b": nothing new\n\n";
const RETRY_PAUSE: Duration = Duration::from_secs(1);

struct EventStream {
    state: FileState,
    subscriber: Subscriber,
    stream: Stream,
    cursor: FollowFrom,
    checked_at: Instant,
    _slot: WaitSlot,
}

/// Follow changes as server-sent events
///
/// Events are named `change` and `force_sync`. To resume after an event, send its id in
/// `Last-Event-ID`. Refused with 429 if the user has too many waiting connections, or with 503 if
/// the node has.
#[route(
    get, path = "/sync/events", operation_id = "follow_events", tag = "realtime",
    params(
        EventsQuery,
        OverrideQuery,
        ("Last-Event-ID" = Option<String>, Header, description = "Resume after this event id"),
    ),
    responses((
        status = 200,
        description = "The event stream.",
        content_type = "text/event-stream",
        body = DeviceEvent,
    )),
)]
pub(super) async fn events(
    State(state): State<FileState>,
    mut subscriber: Subscriber,
    Query(params): Query<EventsQuery>,
    Query(access): Query<OverrideQuery>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    if access.admin_override == Some(false) {
        subscriber.call.admin_override = AdminOverride::Off;
    }
    if params.inbox && subscriber.call.actor.is_narrowed() {
        let message = "A narrowed token cannot follow the user's inbox. Leave out `inbox`.";
        return Err(ApiError::new(ErrorCode::PermissionDenied, message));
    }
    let stream = stream_of(params.share_id.as_deref())?;
    let last = headers.get("last-event-id").and_then(|value| value.to_str().ok());
    let from = match last.filter(|last| !last.is_empty()) {
        Some(last) => FollowFrom::Cursor(last.to_owned()),
        None => FollowFrom::Now,
    };
    // A first read reports errors while the response can still have an error status.
    let mut first_page =
        state.ops.feed().changes(&subscriber.call, stream, from.clone(), 1, Duration::ZERO).await;
    if matches!(first_page, Err(OpError::Refused(_))) {
        // The event id may be from a node that is ahead of this one, and a browser does not
        // reconnect after an error.
        let call = Call { consistency: Consistency::Linearizable, ..subscriber.call.clone() };
        first_page = state.ops.feed().changes(&call, stream, from.clone(), 1, Duration::ZERO).await;
    }
    let first_page = first_page.map_err(of_query)?;
    let cursor = match from {
        FollowFrom::Now => FollowFrom::Cursor(first_page.cursor),
        from => from,
    };
    let slot = match subscriber.wait_limits.acquire(&subscriber.call, WaitKind::Request) {
        Ok(slot) => slot,
        Err(refused) => return Ok(refused.respond(&state.metrics)),
    };
    let checked_at = state.world.now();
    let (call, token) = (subscriber.call.clone(), subscriber.token.clone());
    let inbox = match params.inbox {
        true => super::inbox::events(state.clone(), call, token).boxed(),
        false => stream::empty().boxed(),
    };
    let source = EventStream { state, subscriber, stream, cursor, checked_at, _slot: slot };
    let lines = stream::unfold((source, Bytes::from_static(b"retry: 2000\n\n")), next);
    // The response ends with the changes.
    let lines = stream::select(lines.map(Some).chain(stream::iter([None])), inbox.map(Some));
    let lines = lines.scan((), |(), lines| std::future::ready(lines));
    let headers = [
        (header::CONTENT_TYPE, "text/event-stream"),
        (header::CACHE_CONTROL, "no-store"),
        // nginx would hold events back until its buffer is full.
        (header::HeaderName::from_static("x-accel-buffering"), "no"),
    ];
    Ok((headers, Body::from_stream(lines)).into_response())
}

type Lines = Result<Bytes, std::convert::Infallible>;

/// Yields `ready` if it is not empty, and otherwise waits for the next events.
async fn next((mut source, ready): (EventStream, Bytes)) -> Option<(Lines, (EventStream, Bytes))> {
    if !ready.is_empty() {
        return Some((Ok(ready), (source, Bytes::new())));
    }
    let lines = source.lines().await?;
    Some((Ok(lines), (source, Bytes::new())))
}

impl EventStream {
    /// Returns the next events, or `None` to end the stream.
    async fn lines(&mut self) -> Option<Bytes> {
        let Self { state, subscriber, .. } = self;
        if state.ops.is_stopping() {
            return None;
        }
        if state.world.now().since(self.checked_at) >= REAUTH_INTERVAL {
            if has_ended(state, subscriber).await {
                return None;
            }
            self.checked_at = state.world.now();
        }
        let from = self.cursor.clone();
        let page =
            state.ops.feed().changes(&subscriber.call, self.stream, from, PAGE, KEEP_ALIVE).await;
        match page {
            Ok(page) => {
                // The token may have expired since the last periodic check.
                if !page.changes.is_empty() && has_ended(state, subscriber).await {
                    return None;
                }
                let tenant = subscriber.call.tenant();
                let mut lines = Vec::new();
                let count = page.changes.len();
                for (number, entry) in page.changes.iter().enumerate() {
                    if number + 1 == count {
                        lines.extend_from_slice(format!("id: {}\n", page.cursor).as_bytes());
                    }
                    let share_id = entry.share.to_string();
                    let data = Box::new(present::change(tenant, entry));
                    write_event(&mut lines, "change", &DeviceEvent::Change { share_id, data });
                }
                self.cursor = FollowFrom::Cursor(page.cursor);
                Some(if lines.is_empty() { KEEP_ALIVE_COMMENT.into() } else { lines.into() })
            }
            Err(OpError::Refused(Refusal::Expired(Expired::Cursor { .. }))) => {
                self.cursor = FollowFrom::Now;
                let mut lines = Vec::new();
                write_event(&mut lines, "force_sync", &DeviceEvent::ForceSync { share_id: None });
                Some(lines.into())
            }
            Err(OpError::Unavailable { .. } | OpError::Unknown) => {
                state.world.sleep(RETRY_PAUSE).await;
                Some(KEEP_ALIVE_COMMENT.into())
            }
            // Access was lost, or the node has failed. The client learns which when it reconnects.
            Err(_) => None,
        }
    }
}

/// Returns whether the token is no longer valid, or its user is suspended.
async fn has_ended(state: &FileState, subscriber: &Subscriber) -> bool {
    let checked = state.identity.authenticate(&subscriber.token).await;
    checked.is_err_and(|error| close_reason(&error).is_some())
}

fn write_event(lines: &mut Vec<u8>, name: &str, event: &DeviceEvent) {
    lines.extend_from_slice(format!("event: {name}\ndata: ").as_bytes());
    serde_json::to_writer(&mut *lines, event).expect("events are plain data");
    lines.extend_from_slice(b"\n\n");
}
