//! Uploading many small files in one request.

use std::collections::VecDeque;

use api_ops::files::{BatchFileWrite, BatchItem as Accepted, FileDetails};
use api_ops::meta::command::BatchTarget;
use api_ops::meta::outcome::{BatchResult as Row, BatchStatus as RowStatus};
use api_ops::meta::table::item::Parent;
use api_types::v1::Item;
use api_types::v1::error::ErrorCode;
use api_types::v1::uploads::{BatchItem, BatchResult, BatchResults, BatchStatus, FileBatchQuery};
use axum::Json;
use axum::extract::State;
use node_base::{TenantId, limits};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::place;
use super::uploads::item_error;
use crate::error::ApiError;
use crate::extract::{Authenticated, Query, client_ref, id, parse_json};
use crate::form::{Form, Part};
use crate::present;
use crate::state::ApiState;

pub(crate) fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new().routes(routes!(create))
}

/// The multipart form of a batch upload.
#[derive(utoipa::ToSchema)]
#[allow(dead_code, reason = "it only describes the form")]
struct BatchForm {
    /// The files as a JSON array. This must be the first part.
    #[schema(max_items = 1000)]
    items: Vec<BatchItem>,
    /// One part per item with its content, in the order of `items`.
    #[schema(value_type = Vec<String>, format = Binary)]
    content: Vec<Vec<u8>>,
}

/// Upload many small files
///
/// The first part, `items`, describes the files in JSON. Their contents follow in the same order.
/// Each file gets its own result, and the accepted files are committed together.
#[utoipa::path(
    post, path = "/files/batch", operation_id = "create_files",
    tag = "uploads", params(FileBatchQuery),
    request_body(content = BatchForm, content_type = "multipart/form-data"),
    responses((status = 200, description = "One result per file.", body = BatchResults)),
)]
async fn create(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<FileBatchQuery>,
    mut form: Form,
) -> Result<Json<BatchResults>, ApiError> {
    let share = id("query", "share_id", &query.share_id)?;
    let (mut items, digest) = read_items(&mut form).await?;
    let mut batch = state.ops.files(&call).write_batch(share).await?;
    let mut bytes = 0;
    while let Some(part) = form.next().await? {
        let Some(item) = items.pop_front() else {
            return Err(ApiError::invalid(
                "body",
                &["content"],
                "has more parts than `items` has entries",
            ));
        };
        write_part(batch.next_file(accept(item)?), part, &mut bytes).await?;
    }
    if let Some(item) = items.front() {
        let message = format!("the content of '{}' is missing", item.client_ref);
        return Err(ApiError::invalid("body", &["content"], message));
    }
    let tenant = call.tenant();
    let committed = batch.commit(&digest).await?;
    let results = committed.into_iter().map(|row| result(&state, tenant, row)).collect();
    Ok(Json(BatchResults { results }))
}

/// Returns the items and the hash of their JSON, which the idempotency key covers.
async fn read_items(form: &mut Form) -> Result<(VecDeque<BatchItem>, Vec<u8>), ApiError> {
    let missing = || ApiError::invalid("body", &["items"], "is required as the first part");
    let mut part = form.next().await?.ok_or_else(missing)?;
    if part.name() != "items" {
        return Err(missing());
    }
    let mut json = Vec::new();
    while let Some(bytes) = part.chunk().await? {
        if json.len() + bytes.len() > limits::JSON_LIST_MAX {
            let most = limits::JSON_LIST_MAX;
            let message = format!("The `items` part exceeds {most} bytes. Send fewer files.");
            return Err(ApiError::new(ErrorCode::PayloadTooLarge, message));
        }
        json.extend_from_slice(&bytes);
    }
    let items: VecDeque<BatchItem> = parse_json(&json)?;
    if items.is_empty() || items.len() > limits::BATCH_ITEMS_MAX {
        let message = format!("must have 1 to {} entries", limits::BATCH_ITEMS_MAX);
        return Err(ApiError::invalid("body", &["items"], message));
    }
    Ok((items, node_base::sha256(&json).0.to_vec()))
}

fn accept(item: BatchItem) -> Result<Accepted, ApiError> {
    client_ref(&item.client_ref)?;
    let base = item.base_version_id.as_deref();
    let base = base.map(|base| id("body", "base_version_id", base)).transpose()?;
    let parent: Parent = place::parent("folder_id", item.folder_id.as_deref())?;
    let target = match item.replace_file_id {
        Some(file) => BatchTarget::Replace { file: id("body", "replace_file_id", &file)?, base },
        None => BatchTarget::Path { folder: parent, path: item.path },
    };
    let details = FileDetails {
        mime_type: None,
        client_modified_at: item.client_modified_at.map(Into::into),
        executable: item.executable.unwrap_or_default(),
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

fn result(state: &ApiState, tenant: TenantId, row: Row) -> BatchResult {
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
    let file = view.and_then(|view| match present::item(tenant, &view) {
        Some(Item::File(file)) => Some(file),
        _ => None,
    });
    BatchResult { client_ref: row.client_ref, status, file, conflict, error }
}
