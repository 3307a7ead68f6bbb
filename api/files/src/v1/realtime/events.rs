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
use super::{CHECKED_EVERY, PAGE, Signed, closing};
use crate::present;
use crate::state::FileState;

/// After so long without a change a line is sent that says nothing, so that everybody between knows
/// that the connection lives.
const KEEP_ALIVE: Duration = Duration::from_secs(15);
const NOTHING: &[u8] = b": nothing new\n\n";
/// Before a question is put again that could not be answered.
const PAUSE: Duration = Duration::from_secs(1);

/// Somebody who listens.
struct Listener {
    state: FileState,
    signed: Signed,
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
    mut signed: Signed,
    Query(asked): Query<EventsQuery>,
    Query(access): Query<OverrideQuery>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    if access.admin_override == Some(false) {
        signed.call.admin_override = AdminOverride::Off;
    }
    if asked.inbox && signed.call.actor.is_narrowed() {
        let sentence = "A narrowed token cannot follow the user's inbox. Leave out `inbox`.";
        return Err(ApiError::new(ErrorCode::PermissionDenied, sentence));
    }
    let stream = stream_of(asked.share_id.as_deref())?;
    let last = headers.get("last-event-id").and_then(|value| value.to_str().ok());
    let from = match last.filter(|last| !last.is_empty()) {
        Some(last) => FollowFrom::Cursor(last.to_owned()),
        None => FollowFrom::Now,
    };
    // What is wrong with the question is said before the answer begins.
    let mut begun =
        state.ops.feed().changes(&signed.call, stream, from.clone(), 1, Duration::ZERO).await;
    if matches!(begun, Err(OpError::Refused(_))) {
        // The event may come from a node that was ahead of this one; a browser that is refused does
        // not ask again.
        let call = Call { consistency: Consistency::Linearizable, ..signed.call.clone() };
        begun = state.ops.feed().changes(&call, stream, from.clone(), 1, Duration::ZERO).await;
    }
    let begun = begun.map_err(of_query)?;
    let cursor = match from {
        FollowFrom::Now => FollowFrom::Cursor(begun.cursor),
        from => from,
    };
    let slot = match signed.wait_limits.acquire(&signed.call, WaitKind::Request) {
        Ok(slot) => slot,
        Err(refused) => return Ok(refused.respond(&state.metrics)),
    };
    let checked_at = state.world.now();
    let (call, token) = (signed.call.clone(), signed.token.clone());
    let inbox = match asked.inbox {
        true => super::inbox::events(state.clone(), call, token).boxed(),
        false => stream::empty().boxed(),
    };
    let listener = Listener { state, signed, stream, cursor, checked_at, _slot: slot };
    let lines = stream::unfold((listener, Bytes::from_static(b"retry: 2000\n\n")), next);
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

/// Hands out what is ready and asks for what comes after it.
async fn next((mut listener, ready): (Listener, Bytes)) -> Option<(Lines, (Listener, Bytes))> {
    if !ready.is_empty() {
        return Some((Ok(ready), (listener, Bytes::new())));
    }
    let lines = listener.lines().await?;
    Some((Ok(lines), (listener, Bytes::new())))
}

impl Listener {
    /// The next lines; nothing when the token or the node has come to its end.
    async fn lines(&mut self) -> Option<Bytes> {
        let Self { state, signed, .. } = self;
        if state.ops.is_stopping() {
            return None;
        }
        if state.world.now().since(self.checked_at) >= CHECKED_EVERY {
            if has_ended(state, signed).await {
                return None;
            }
            self.checked_at = state.world.now();
        }
        let from = self.cursor.clone();
        let page =
            state.ops.feed().changes(&signed.call, self.stream, from, PAGE, KEEP_ALIVE).await;
        match page {
            Ok(page) => {
                // The token may have expired since the last periodic check.
                if !page.changes.is_empty() && has_ended(state, signed).await {
                    return None;
                }
                let tenant = signed.call.tenant();
                let mut lines = Vec::new();
                let count = page.changes.len();
                for (number, told) in page.changes.iter().enumerate() {
                    if number + 1 == count {
                        lines.extend_from_slice(format!("id: {}\n", page.cursor).as_bytes());
                    }
                    let share_id = told.share.to_string();
                    let data = Box::new(present::change(tenant, told));
                    write_event(&mut lines, "change", &DeviceEvent::Change { share_id, data });
                }
                self.cursor = FollowFrom::Cursor(page.cursor);
                Some(if lines.is_empty() { NOTHING.into() } else { lines.into() })
            }
            Err(OpError::Refused(Refusal::Expired(Expired::Cursor { .. }))) => {
                self.cursor = FollowFrom::Now;
                let mut lines = Vec::new();
                write_event(&mut lines, "force_sync", &DeviceEvent::ForceSync { share_id: None });
                Some(lines.into())
            }
            Err(OpError::Unavailable { .. } | OpError::Unknown) => {
                state.world.sleep(PAUSE).await;
                Some(NOTHING.into())
            }
            // The share is out of sight now, or the node has failed: asking again tells which.
            Err(_) => None,
        }
    }
}

/// Returns whether the token is no longer valid, or its user is suspended.
async fn has_ended(state: &FileState, signed: &Signed) -> bool {
    let checked = state.identity.authenticate(&signed.token).await;
    checked.is_err_and(|error| closing(&error).is_some())
}

fn write_event(lines: &mut Vec<u8>, name: &str, event: &DeviceEvent) {
    lines.extend_from_slice(format!("event: {name}\ndata: ").as_bytes());
    serde_json::to_writer(&mut *lines, event).expect("events are plain data");
    lines.extend_from_slice(b"\n\n");
}
