//! Streams what a share has or had.

use api_http::error::ApiError;
use api_http::extract::{Query, id};
use api_http::routing::route;
use api_identity::caller::Authenticated;
use api_ops::meta::query::feed::{ItemPlace, PastEntry, PastItem};
use api_ops::{HistoryReader, OpError};
use api_types::Hash;
use api_types::v1::folders::ROOT;
use api_types::v1::share_history::{
    ShareHistoryItem, ShareHistoryLine, ShareHistoryPlace, ShareHistoryQuery, ShareHistoryVersion,
};
use axum::body::Body;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use futures_util::stream;
use http::header;

use super::sync::write_line;
use crate::present::item::item_id;
use crate::state::FileState;

/// List what a share has or had
///
/// Returns one line of JSON for each item that the caller can read, with the checksums of its
/// versions, and one for each place that such an item has left. That includes the trash, the items
/// that were moved to another share, and the names of restricted items that were purged.
///
/// A sync client compares an existing copy with it, so that it uploads no outdated files.
#[route(
    get, path = "/sync/history", operation_id = "get_share_history", tag = "sync",
    params(ShareHistoryQuery),
    responses(
        (status = 200, description = "The items and their former places, then the end.",
            body = ShareHistoryLine, content_type = "application/x-ndjson")
    ),
)]
pub(super) async fn list(
    State(state): State<FileState>,
    Authenticated(call): Authenticated,
    Query(query): Query<ShareHistoryQuery>,
) -> Result<Response, ApiError> {
    let share = id("query", "share_id", &query.share_id)?;
    let reader = state.ops.feed().history(&call, share).await?;
    let lines = stream::try_unfold(Some(reader), |reader| Box::pin(page_of_lines(reader)));
    let ndjson = [(header::CONTENT_TYPE, "application/x-ndjson")];
    Ok((ndjson, Body::from_stream(lines)).into_response())
}

async fn page_of_lines(
    reader: Option<HistoryReader>,
) -> Result<Option<(Bytes, Option<HistoryReader>)>, OpError> {
    let Some(mut reader) = reader else { return Ok(None) };
    let (mut entries, mut has_more) = (Vec::new(), true);
    // A line for each page without entries would reveal how much the caller cannot read.
    while has_more && entries.is_empty() {
        (entries, has_more) = reader.next().await?;
    }
    let mut lines = Vec::new();
    for entry in entries {
        write_line(&mut lines, &present(entry));
    }
    if !has_more {
        let mut end = ShareHistoryLine::default();
        end.end = Some(true);
        write_line(&mut lines, &end);
    }
    Ok(Some((lines.into(), has_more.then_some(reader))))
}

fn present(entry: PastEntry) -> ShareHistoryLine {
    let mut line = ShareHistoryLine::default();
    match entry {
        PastEntry::Item(item) => line.item = Some(present_item(item)),
        PastEntry::Former(id, place) => {
            let mut former = ShareHistoryPlace::default();
            (former.id, (former.parent_id, former.name)) = (item_id(id), present_place(place));
            line.former = Some(former);
        }
    }
    line
}

fn present_place((parent, name): ItemPlace) -> (String, String) {
    (parent.map_or_else(|| ROOT.to_owned(), |id| id.to_string()), name.as_str().to_owned())
}

fn present_item(item: PastItem) -> ShareHistoryItem {
    let mut shown = ShareHistoryItem::default();
    shown.id = item_id(item.id);
    (shown.parent_id, shown.name) = item.place.map(present_place).unzip();
    (shown.is_deleted, shown.is_restricted) = (item.is_deleted, item.is_restricted);
    for (id, size, checksum) in item.versions {
        let mut version = ShareHistoryVersion::default();
        (version.id, version.size) = (id.to_string(), size);
        version.checksum_sha256 = checksum.map(Hash);
        shown.versions.push(version);
    }
    shown
}
