//! Uploading many small files in one request.

use std::collections::VecDeque;

use api_http::error::ApiError;
use api_http::extract::{Query, client_ref, id};
use api_http::form::{Form, Part};
use api_http::json::parse_body;
use api_http::limits::Cost;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::Authenticated;
use api_ops::files::{BatchFileWrite, BatchItem as Accepted, FileDetails};
use api_ops::meta::command::BatchTarget;
use api_ops::meta::outcome::{BatchResult as Row, BatchStatus as RowStatus, ItemView};
use api_ops::meta::table::item::Parent;
use api_types::v1::Item;
use api_types::v1::error::ErrorCode;
use api_types::v1::files::File;
use api_types::v1::sync::{SnapshotFile, SnapshotItem};
use api_types::v1::uploads::{
    BatchItem, BatchResult, BatchResults, BatchStatus, FileBatchQuery, MinimalBatchResult,
    MinimalBatchResults, MinimalFile,
};
use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use http::HeaderMap;
use http::request::Parts;
use node_base::{TenantId, limits};

use super::uploads::item_error;
use super::{place, preconditions};
use crate::present;
use crate::state::FileState;

pub(crate) fn routes() -> Routes<FileState> {
    Routes::default().routes(Cost::CONTENT.for_narrowed_tokens().of_api(routes!(create)))
}

/// The multipart form of a batch upload.
#[derive(utoipa::ToSchema)]
#[allow(dead_code, reason = "it only describes the form")]
struct BatchForm {
    /// The files as a JSON array. Several `items` parts with one entry each also work.
    #[schema(max_items = 1000)]
    items: Vec<BatchItem>,
    /// One part per item with its content, in the order of `items`.
    #[schema(value_type = Vec<String>, format = Binary)]
    content: Vec<Vec<u8>>,
}

/// Upload many small files
///
/// The part `items` describes the files in JSON, and the `content` parts have the same order. At
/// most 16 MiB of content may come before `items`. Each file gets its own result, and the accepted
/// files are committed together. With `Prefer: return=minimal`, each `file` of the response has
/// only `id`, `folder_id`, `name` and `version_id`.
#[route(
    post, path = "/files/batch", operation_id = "create_files",
    tag = "uploads",
    params(
        FileBatchQuery,
        ("Prefer" = Option<String>, Header, description = "`return=minimal` shortens the results"),
    ),
    request_body(content = BatchForm, content_type = "multipart/form-data"),
    responses((status = 200, description = "One result per file.", body = BatchResults)),
)]
async fn create(
    State(state): State<FileState>,
    Authenticated(call): Authenticated,
    Query(query): Query<FileBatchQuery>,
    parts: Parts,
    mut form: Form,
) -> Result<Response, ApiError> {
    let (share, root) = (id("query", "share_id", &query.share_id)?, place::root(&call));
    let mut batch = state.ops.files(&call).write_batch(share).await?;
    let (mut items, mut early) = (VecDeque::new(), VecDeque::new());
    let (mut totals, mut digest) = (Totals::default(), Vec::new());
    // Body limit: Batch
    while let Some(part) = form.next().await? {
        if part.name() == "items" {
            let json = read_buffered(part, &mut totals.json_bytes).await?;
            digest.extend(node_base::sha256(&json).0);
            items.extend(parse_items(&parts, &json, &mut totals.items)?);
        } else if let Some(item) = items.pop_front() {
            write_part(batch.next_file(accept(root, item)?), part, &mut totals.content_bytes)
                .await?;
        } else if early.len() < limits::BATCH_ITEMS_MAX {
            early.push_back(read_buffered(part, &mut totals.early_bytes).await?);
        } else {
            return Err(too_many_parts());
        }
        let paired = items.len().min(early.len());
        for (item, content) in items.drain(..paired).zip(early.drain(..paired)) {
            totals.content_bytes += content.len();
            let mut file = batch.next_file(accept(root, item)?);
            file.push(&content).await?;
            file.finish().await?;
        }
    }
    if totals.items == 0 {
        return Err(ApiError::invalid("body", &["items"], "is required"));
    }
    if !early.is_empty() {
        return Err(too_many_parts());
    }
    if let Some(item) = items.front() {
        let message = format!("the content of '{}' is missing", item.client_ref);
        return Err(ApiError::invalid("body", &["content"], message));
    }
    let tenant = call.tenant();
    let committed = batch.commit(&digest).await?;
    let mut results: Vec<_> =
        committed.into_iter().map(|row| result(&state, tenant, row)).collect();
    Ok(if prefers_minimal(&parts.headers) {
        let results = results.into_iter().map(|(result, view)| MinimalBatchResult {
            file: view.as_ref().and_then(minimal_file),
            ..MinimalBatchResult::from(result)
        });
        Json(MinimalBatchResults { results: results.collect() }).into_response()
    } else {
        let views = results.iter_mut().filter_map(|(_, view)| view.as_mut()).collect();
        state.ops.files(&call).add_attributes(views).await?;
        let results = results.into_iter().map(|(result, view)| BatchResult {
            file: view.and_then(|view| full_file(tenant, &view)),
            ..result
        });
        Json(BatchResults { results: results.collect() }).into_response()
    })
}

/// Whether the request has `Prefer: return=minimal` (RFC 7240).
pub(super) fn prefers_minimal(headers: &HeaderMap) -> bool {
    let values = headers.get_all("prefer").iter().filter_map(|value| value.to_str().ok());
    let mut preferences = values.flat_map(|value| value.split(','));
    preferences.any(|preference| preference.trim().eq_ignore_ascii_case("return=minimal"))
}

/// How much of each kind a request has brought so far.
#[derive(Default)]
struct Totals {
    items: usize,
    json_bytes: usize,
    content_bytes: usize,
    /// Content that came before its entry in `items`, and had to wait in memory.
    early_bytes: usize,
}

fn too_many_parts() -> ApiError {
    ApiError::invalid("body", &["content"], "has more parts than `items` has entries")
}

/// Reads a part into memory, and adds its size to `total`.
async fn read_buffered(mut part: Part<'_>, total: &mut usize) -> Result<Vec<u8>, ApiError> {
    let mut buffer = Vec::new();
    while let Some(bytes) = part.chunk().await? {
        *total += bytes.len();
        if *total > limits::JSON_LIST_MAX {
            let most = limits::JSON_LIST_MAX;
            let message = match part.name() {
                "items" => format!("The `items` part exceeds {most} bytes. Send fewer files."),
                _ => format!("At most {most} bytes of content may precede `items`. Send it first."),
            };
            return Err(ApiError::new(ErrorCode::PayloadTooLarge, message));
        }
        buffer.extend_from_slice(&bytes);
    }
    Ok(buffer)
}

/// Parses an `items` part: an array, or one entry, as generated clients send it.
fn parse_items(parts: &Parts, json: &[u8], count: &mut usize) -> Result<Vec<BatchItem>, ApiError> {
    let items: Vec<BatchItem> = match json.trim_ascii_start() {
        [b'{', ..] => vec![parse_body(parts, json)?],
        _ => parse_body(parts, json)?,
    };
    *count += items.len();
    if items.is_empty() || *count > limits::BATCH_ITEMS_MAX {
        let message = format!("must have 1 to {} entries", limits::BATCH_ITEMS_MAX);
        return Err(ApiError::invalid("body", &["items"], message));
    }
    if items.iter().any(|item| item.replace_file_id.is_some()) {
        preconditions::refuse_in_batch(&parts.headers)?;
    }
    preconditions::check_new(&parts.headers)?;
    Ok(items)
}

fn accept(root: Parent, item: BatchItem) -> Result<Accepted, ApiError> {
    client_ref(&item.client_ref)?;
    let base = item.base_version_id.as_deref();
    let base = base.map(|base| id("body", "base_version_id", base)).transpose()?;
    let parent = place::parent(root, "folder_id", item.folder_id.as_deref())?;
    let target = match item.replace_file_id {
        Some(file) => BatchTarget::Replace { file: id("body", "replace_file_id", &file)?, base },
        None => BatchTarget::Path { folder: parent, path: item.path },
    };
    let details = FileDetails {
        mime_type: None,
        client_modified_at: item.client_modified_at.map(Into::into),
        executable: item.executable.unwrap_or_default(),
        attributes: present::attribute::stored_patch(item.attributes),
    };
    Ok(Accepted { client_ref: item.client_ref, target, details })
}

/// Writes one part as a file's content, and adds its size to the request's `total`.
async fn write_part(
    mut file: BatchFileWrite<'_>,
    mut part: Part<'_>,
    total: &mut usize,
) -> Result<(), ApiError> {
    while let Some(bytes) = part.chunk().await? {
        *total += bytes.len();
        if *total > limits::BATCH_BYTES_MAX {
            let message = format!("A batch may have at most {} bytes.", limits::BATCH_BYTES_MAX);
            return Err(ApiError::new(ErrorCode::PayloadTooLarge, message));
        }
        file.push(&bytes).await?;
    }
    Ok(file.finish().await?)
}

/// Returns a result without its `file`, and the view to make that from.
fn result(state: &FileState, tenant: TenantId, row: Row) -> (BatchResult, Option<ItemView>) {
    let (status, view, conflict, error) = match row.status {
        RowStatus::Created(view) => (BatchStatus::Created, Some(view), None, None),
        RowStatus::Replaced(view) => (BatchStatus::Replaced, Some(view), None, None),
        RowStatus::Conflict(id, row) => {
            state.metrics.conflict(present::conflict::kind(row.kind));
            let conflict = present::conflict(tenant, id, &row);
            (BatchStatus::Conflict, None, Some(conflict), None)
        }
        RowStatus::Rejected(refusal) => {
            state.metrics.item_rejected(&refusal);
            (BatchStatus::Rejected, None, None, Some(item_error(refusal)))
        }
    };
    let result = BatchResult { client_ref: row.client_ref, status, file: None, conflict, error };
    (result, view)
}

fn full_file(tenant: TenantId, view: &ItemView) -> Option<File> {
    let Item::File(file) = present::item(tenant, view)? else { return None };
    Some(file)
}

fn minimal_file(view: &ItemView) -> Option<MinimalFile> {
    let SnapshotItem::File(file) = present::item::snapshot_item(view)? else { return None };
    let SnapshotFile { id, folder_id, name, version_id, .. } = file;
    Some(MinimalFile { id, folder_id, name, version_id })
}
