//! Change feeds, snapshots and device cursors.

use std::collections::BTreeSet;

use api_http::download;
use api_http::error::ApiError;
use api_http::extract::{Query, bearer, bounds, device, id, invalid_query};
use api_http::limits::Cost;
use api_http::routing::{Routes, route, routes};
use api_http::serve::{WaitKind, WaitLimits};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::meta::outcome::ItemView;
use api_ops::meta::query::feed::{self, Stream};
use api_ops::meta::query::{self};
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::change::ChangeKind;
use api_ops::meta::table::item::ItemId;
use api_ops::meta::{Refusal, command};
use api_ops::{FollowFrom, OpError, SnapshotReader};
use api_types::v1::antivirus::{ChangesWithScans, FeedScans, InfectedVersionsQuery};
use api_types::v1::devices::SyncedVersion;
use api_types::v1::folders::ROOT;
use api_types::v1::sync::{
    AcknowledgeCursor, Changes, ChangesQuery, DownloadQuery, SnapshotEnd, SnapshotLine,
    SnapshotQuery, Status, StatusQuery,
};
use api_types::v1::sync::{SKIP_CREATED_MAX, created_digest};
use api_types::{Hash, Time};
use axum::Json;
use axum::body::Body;
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use futures_util::future::join;
use futures_util::stream;
use http::{HeaderMap, Method, header};
use node_base::{DeviceId, Duration, ShareId, TenantId, limits};
use node_world::World;

use super::batch::prefers_minimal;
use super::files::{file_id, which};
use crate::present;
use crate::state::FileState;

pub(crate) fn routes() -> Routes<FileState> {
    Routes::default()
        .routes(routes!(status))
        .routes(Cost::LIST.for_narrowed_tokens().of_api(routes!(super::restrictions::list)))
        .routes(Cost::LIST.for_narrowed_tokens().of_api(routes!(changes)))
        .routes(Cost::LIST.for_narrowed_tokens().of_api(routes!(snapshot)))
        .routes(Cost::LIST.for_narrowed_tokens().of_api(routes!(super::share_history::list)))
        .routes(routes!(acknowledge))
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(super::apply::apply)))
        .routes(Cost::CONTENT.for_narrowed_tokens().of_api(routes!(download)))
}

/// Selects the feed of one share, or of all.
pub(super) fn stream_of(share: Option<&str>) -> Result<Stream, ApiError> {
    match share {
        Some(share) => id("query", "share_id", share).map(Stream::Share),
        None => Ok(Stream::All),
    }
}

/// Converts an error, and locates an invalid field in the query string instead of the body.
pub(super) fn of_query(error: OpError) -> ApiError {
    match error {
        OpError::Refused(Refusal::Invalid { field, reason }) => {
            let path: Vec<&str> = field.iter().map(String::as_str).collect();
            ApiError::invalid("query", &path, reason.to_string())
        }
        error => error.into(),
    }
}

/// Get a device's sync status in a share
#[route(
    get, path = "/sync/status", operation_id = "get_sync_status", tag = "sync", params(StatusQuery),
    responses((status = 200, description = "The device's sync status.", body = Status)),
)]
async fn status(
    State(state): State<FileState>,
    Authenticated(call): Authenticated,
    Query(asked): Query<StatusQuery>,
) -> Result<Json<Status>, ApiError> {
    let share = id("query", "share_id", &asked.share_id)?;
    let device = device("query", &asked.device_id)?;
    Ok(Json(device_status(&state, &call, share, device).await?))
}

async fn device_status(
    state: &FileState,
    call: &api_ops::Call,
    share: ShareId,
    device: DeviceId,
) -> Result<Status, ApiError> {
    let read = state
        .ops
        .query(call, move |tables, viewer| query::sync::status(tables, viewer, share, &device));
    let progress = read.await?;
    Ok(Status {
        cursor: progress.cursor,
        cursor_position: progress.position,
        last_sync_at: progress.last_sync_at.map(Time),
        pending_changes: progress.pending,
        has_conflicts: progress.has_conflicts,
    })
}

/// List changes
///
/// Returns the changes of one share, or without `share_id` of all shares that the caller can read.
/// With `wait`, the request is a long poll: it returns as soon as there is a change, or after that
/// many seconds. A poll that would have to wait is refused with 429 if the user has too many
/// waiting connections, or with 503 if the node has; retry after `Retry-After`.
#[route(
    get, path = "/sync/changes", operation_id = "list_changes", tag = "sync",
    params(ChangesQuery, InfectedVersionsQuery),
    responses((status = 200, description = "A page of changes.", body = ChangesWithScans)),
)]
async fn changes(
    State(state): State<FileState>,
    Authenticated(call): Authenticated,
    Query(asked): Query<ChangesQuery>,
    Query(infected): Query<InfectedVersionsQuery>,
    wait_limits: WaitLimits,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let stream = stream_of(asked.share_id.as_deref())?;
    let limit = asked.limit.unwrap_or(limits::CHANGES_PAGE_DEFAULT);
    let (_, limit) = bounds(Some(limit), None, limits::CHANGES_PAGE_MAX)?;
    let wait = Duration::from_secs(u64::from(asked.wait.unwrap_or(0)));
    if wait > limits::LONG_POLL_MAX {
        let max = limits::LONG_POLL_MAX.as_secs();
        return Err(invalid_query("wait", &format!("must be between 0 and {max}")));
    }
    let from = match asked.cursor {
        None => FollowFrom::Beginning,
        Some(cursor) if cursor == "latest" => FollowFrom::Now,
        Some(cursor) => FollowFrom::Cursor(
            skip_created(&state, &call, stream, cursor, asked.skip_created).await?,
        ),
    };
    let slot = (!wait.is_zero()).then(|| wait_limits.acquire(&call, WaitKind::Request));
    // A client that may not wait still gets the changes that are already there.
    let refused = slot.as_ref().and_then(|slot| slot.as_ref().err().copied());
    let wait = if refused.is_some() { Duration::ZERO } else { wait };
    let page = state.ops.feed().changes(&call, stream, from, limit as usize, wait).await;
    let page = page.map_err(of_query)?;
    if call.actor.is_narrowed() && !wait.is_zero() {
        // A short-lived token may have expired during the wait.
        Box::pin(state.identity.authenticate(bearer(&headers)?)).await?;
    }
    if let Some(refused) = refused.filter(|_| page.changes.is_empty() && !page.has_more) {
        return Ok(refused.respond(&state.metrics));
    }
    state.metrics.changes_fetched.inc_by(page.changes.len() as u64);
    if let Some(oldest) = page.changes.first() {
        let lag = state.world.wall().since(oldest.at).as_secs_f64();
        state.metrics.cursor_lag_seconds.set(lag);
    }
    // The page's query has brought this node up to date.
    let call = call.local();
    let restrictions = match (stream, asked.restrictions) {
        (Stream::Share(share), Some(scope)) if !page.has_more => {
            super::restrictions::for_feed(&state, &call, share, scope, &page.changes).await
        }
        _ => None,
    };
    let infected_in = match (stream, infected.infected_versions) {
        (Stream::Share(share), Some(true)) => Some(share),
        _ => None,
    };
    let scans = feed_scans(&state, &call, &page.changes, infected_in).await?;
    let tenant = call.tenant();
    let changes = Changes {
        changes: page.changes.iter().map(|entry| present::change(tenant, entry)).collect(),
        cursor: page.cursor,
        has_more: page.has_more,
        share_id: asked.share_id,
        restrictions,
    };
    Ok(Json(ChangesWithScans::new(changes, scans)).into_response())
}

/// Returns the scan states that the entries report, and the infected versions in a share.
async fn feed_scans(
    state: &FileState,
    call: &api_ops::Call,
    entries: &[feed::FeedEntry],
    infected_in: Option<ShareId>,
) -> Result<FeedScans, ApiError> {
    let files = entries.iter().filter_map(|entry| match (entry.kind, entry.target) {
        (ChangeKind::Attributes, Target::Item(ItemId::File(file))) => Some(file),
        _ => None,
    });
    let files = Vec::from_iter(BTreeSet::from_iter(files));
    if files.is_empty() && infected_in.is_none() {
        return Ok(FeedScans::default());
    }
    let read = state.ops.query(call, move |tables, viewer| {
        let mut scans = FeedScans::default();
        if !query::antivirus::has_states(tables, viewer.tenant())? {
            return Ok(scans);
        }
        let states = query::antivirus::current_states(tables, viewer, &files)?;
        scans.scan_states = states.into_iter().map(present::scan::state).collect();
        if let Some(share) = infected_in {
            for (file, version) in query::antivirus::infected_in_share(tables, viewer, share)? {
                let (file_id, version_id) = (file.to_string(), version.to_string());
                scans.infected_versions.push(SyncedVersion { file_id, version_id });
            }
        }
        Ok(scans)
    });
    Ok(read.await?)
}

/// Returns the cursor after the caller's creations if they have this digest, or else `cursor`.
async fn skip_created(
    state: &FileState,
    call: &api_ops::Call,
    stream: Stream,
    cursor: String,
    digest: Option<Hash>,
) -> Result<String, ApiError> {
    let (Stream::Share(share), Some(digest)) = (stream, digest) else { return Ok(cursor) };
    let from = cursor.clone();
    let end = state.ops.query(call, move |tables, viewer| {
        let created = feed::own_creations(tables, viewer, share, &from, SKIP_CREATED_MAX)?;
        Ok(created.and_then(|(items, end)| {
            let ids = items.into_iter().map(present::item::item_id).collect();
            (created_digest(ids) == digest).then_some(end)
        }))
    });
    Ok(end.await.map_err(of_query)?.unwrap_or(cursor))
}

/// Get a snapshot of a share or folder
///
/// Returns one line of JSON per item, parents first. The last line holds the cursor from which to
/// list later changes. A response without that line is incomplete.
///
/// With `Prefer: return=minimal`, a folder has only `type`, `id`, `parent_id` and `name`. A file
/// has `type`, `id`, `folder_id`, `name`, `size`, `checksum_sha256`, `version`, `version_id`,
/// `created_by`, `modified_by`, `client_modified_at` and `executable`.
#[route(
    get, path = "/sync/snapshot", operation_id = "get_snapshot", tag = "sync",
    params(
        SnapshotQuery,
        ("Prefer" = Option<String>, Header, description = "`return=minimal` shortens the items"),
    ),
    responses(
        (status = 200, description = "The items, then the cursor.", body = SnapshotLine,
            content_type = "application/x-ndjson")
    ),
)]
async fn snapshot(
    State(state): State<FileState>,
    Authenticated(call): Authenticated,
    Query(asked): Query<SnapshotQuery>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let share = id("query", "share_id", &asked.share_id)?;
    let folder = asked.folder_id.as_deref().filter(|folder| *folder != ROOT);
    let folder = folder.map(|folder| id("query", "folder_id", folder)).transpose()?;
    let reader = state.ops.files(&call).snapshot(share, folder).await?;
    let (tenant, is_minimal) = (call.tenant(), prefers_minimal(&headers));
    let world = state.world.clone();
    let pages = SnapshotPages { world, tenant, is_minimal, reader, ahead: None };
    let lines = stream::try_unfold(Some(pages), |pages| Box::pin(page_of_lines(pages)));
    let ndjson = [(header::CONTENT_TYPE, "application/x-ndjson")];
    Ok((ndjson, Body::from_stream(lines)).into_response())
}

/// A snapshot that is being sent.
struct SnapshotPages {
    world: World,
    tenant: TenantId,
    is_minimal: bool,
    reader: SnapshotReader,
    /// The page that was read while the previous one was encoded.
    ahead: Option<Vec<ItemView>>,
}

/// Returns the next page of items as JSON lines, or the final cursor line.
async fn page_of_lines(
    pages: Option<SnapshotPages>,
) -> Result<Option<(Bytes, Option<SnapshotPages>)>, OpError> {
    let Some(mut pages) = pages else { return Ok(None) };
    let views = match pages.ahead.take() {
        Some(views) => views,
        None => pages.reader.next().await?,
    };
    if views.is_empty() {
        let (mut line, cursor) = (Vec::new(), pages.reader.cursor().to_owned());
        write_line(&mut line, &SnapshotLine::End(SnapshotEnd { cursor }));
        return Ok(Some((line.into(), None)));
    }
    let (tenant, is_minimal) = (pages.tenant, pages.is_minimal);
    let lines = pages.world.blocking(move || item_lines(tenant, is_minimal, &views));
    let (lines, ahead) = join(lines, pages.reader.next()).await;
    pages.ahead = Some(ahead?);
    Ok(Some((lines, Some(pages))))
}

fn item_lines(tenant: TenantId, is_minimal: bool, views: &[ItemView]) -> Bytes {
    let mut lines = Vec::new();
    if is_minimal {
        for item in views.iter().filter_map(present::item::snapshot_item) {
            write_line(&mut lines, &item);
        }
    } else {
        for item in views.iter().filter_map(|view| present::item(tenant, view)) {
            write_line(&mut lines, &item);
        }
    }
    lines.into()
}

pub(super) fn write_line(lines: &mut Vec<u8>, line: &impl serde::Serialize) {
    serde_json::to_writer(&mut *lines, line).expect("lines are plain data");
    lines.push(b'\n');
}

/// Save a device's cursor
#[route(
    post, path = "/sync/cursor", operation_id = "acknowledge_cursor", tag = "sync",
    request_body = AcknowledgeCursor,
    responses((status = 200, description = "The device's sync status.", body = Status)),
)]
async fn acknowledge(
    State(state): State<FileState>,
    AuthenticatedJson(call, body): AuthenticatedJson<AcknowledgeCursor>,
) -> Result<Json<Status>, ApiError> {
    let share = id("body", "share_id", &body.share_id)?;
    let device = device("body", &body.device_id)?;
    let cursor = body.cursor;
    let (incarnation, position) = state
        .ops
        .precheck(&call, move |tables, viewer| {
            feed::require_visible(tables, viewer, share)?;
            feed::read_cursor(tables, viewer, Stream::Share(share), &cursor)
        })
        .await?;
    let command =
        command::sync::Acknowledge { device: device.clone(), share, incarnation, position };
    state.ops.propose(&call, command).await?;
    Ok(Json(device_status(&state, &call, share, device).await?))
}

/// Download a file or a range of it
///
/// Works like `/files/{id}/content`, and also accepts a range in the query string.
#[route(
    get, path = "/sync/download/{file_id}", operation_id = "download_file", tag = "sync",
    params(
        ("file_id" = String, Path),
        DownloadQuery,
        ("Range" = Option<String>, Header, description = "`bytes=…`, at most 16 ranges"),
    ),
    responses(
        (status = 200, content_type = "application/octet-stream", description = "The content."),
        (status = 206, content_type = "application/octet-stream", description = "The ranges."),
        (status = 304, description = "The version matches `If-None-Match`.")
    ),
)]
async fn download(
    State(state): State<FileState>,
    method: Method,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
    Query(asked): Query<DownloadQuery>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let open = state.ops.files(&call).open(file_id(&text)?, which(asked.version)?).await?;
    let only = match (asked.range_start, asked.range_end) {
        (None, None) => None,
        (start, end) => {
            let size = open.size();
            let (start, end) = (start.unwrap_or(0), end.unwrap_or(u64::MAX));
            if start > end || start >= size {
                let message = format!("The range is outside the file, which has {size} bytes.");
                return Err(ApiError::range_not_satisfiable(size, message));
            }
            Some(start..end.saturating_add(1).min(size))
        }
    };
    download::respond(&state, &open, &method, &headers, only).await
}
