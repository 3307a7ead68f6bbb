//! The server-sent event that reports a change of the caller's unread notices.

use std::convert::Infallible;

use api_ops::meta::query::notice::UnreadSummary;
use api_ops::{Call, OpError};
use api_types::v1::notices::InboxEvent;
use bytes::Bytes;
use futures_util::{Stream, stream};
use node_base::Duration;

use super::close_reason;
use crate::state::FileState;

/// Access can end without a write to the inbox, so the notices are counted again after this.
const WAIT: Duration = Duration::from_secs(300);
/// The shortest time between two events, and the wait after a query that failed.
const PAUSE: Duration = Duration::from_millis(250);

struct InboxWatcher {
    state: FileState,
    call: Call,
    token: String,
    known: Option<UnreadSummary>,
}

/// Returns an event for the present state, and one for each change. Ends with the caller's access.
pub(super) fn events(
    state: FileState,
    call: Call,
    token: String,
) -> impl Stream<Item = Result<Bytes, Infallible>> {
    stream::unfold(InboxWatcher { state, call, token, known: None }, |mut watcher| async move {
        let event = Box::pin(watcher.next_event()).await?;
        Some((Ok(event), watcher))
    })
}

impl InboxWatcher {
    async fn next_event(&mut self) -> Option<Bytes> {
        let Self { state, call, token, known } = self;
        while !state.ops.is_stopping() {
            if known.is_some() {
                state.world.sleep(PAUSE).await;
            }
            let unread = match state.ops.notices().unread(call, *known, WAIT).await {
                Ok(unread) if *known == Some(unread) => continue,
                Ok(unread) => unread,
                Err(OpError::Unavailable { .. } | OpError::Unknown) => {
                    state.world.sleep(PAUSE).await;
                    continue;
                }
                Err(_) => return None,
            };
            let checked = state.identity.authenticate(token).await;
            if checked.is_err_and(|error| close_reason(&error).is_some()) {
                return None;
            }
            *known = Some(unread);
            let data = serde_json::to_string(&InboxEvent { unread_count: unread.count }).ok()?;
            return Some(format!("event: inbox\ndata: {data}\n\n").into());
        }
        None
    }
}
