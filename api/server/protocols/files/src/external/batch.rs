//! Many small files that a visitor sends to a drop zone, with one commit.

use api_http::error::ApiError;
use api_http::extract::parse_json;
use api_http::form::{Form, Part};
use api_ops::OpError;
use api_ops::files::{BatchFileWrite, BatchItem, FileDetails};
use api_ops::links::DropZone;
use api_ops::meta::command::BatchTarget;
use api_types::v1::error::ErrorCode;
use api_types::v1::links::{LinkBatchItem, LinkBatchResult, LinkBatchResults};
use node_base::limits;

use super::upload::{is_system_name, open, set_field};
use super::{Visitor, visitor_error};
use crate::state::FileState;

/// The bytes of the part `items`.
const ITEMS_BYTES_MAX: usize = 1 << 20;
/// The parts that may precede `items`.
const FIELDS_MAX: usize = 10;

/// Stores the files of a form in a drop zone. Each has its own result.
pub(super) async fn upload(
    state: &FileState,
    visitor: &Visitor,
    key: &str,
    idempotency_key: Option<&str>,
    mut form: Form,
) -> Result<LinkBatchResults, ApiError> {
    let refuse = |error| visitor_error(state, error);
    let mut zone = Box::pin(open(state, visitor, key, idempotency_key)).await?;
    let items = Box::pin(read_items(state, &mut zone, &mut form)).await?;
    let mut files = Box::new(Box::pin(zone.start_files()).await.map_err(refuse)?);
    let (mut paths, mut total) = (Vec::new(), 0);
    for item in &items {
        // Body limit: Drop zone batch
        let Some(part) = form.next().await? else {
            let message = format!("the content of '{}' is missing", item.path);
            return Err(ApiError::invalid("body", &["content"], message));
        };
        let mut file = None;
        if !is_skipped(item) {
            paths.push(item.path.as_str());
            file = Some(files.next_file(accept(item)));
        }
        Box::pin(write_part(state, file, part, &mut total)).await?;
    }
    // Body limit: Drop zone batch
    if form.next().await?.is_some() {
        let message = "has more parts than `items` has entries";
        return Err(ApiError::invalid("body", &["content"], message));
    }
    let committed = Box::pin(zone.commit_files(files, &paths)).await.map_err(refuse)?;
    let mut committed = committed.into_iter();
    let results = items.into_iter().map(|item| {
        let outcome = if is_skipped(&item) { None } else { committed.next() };
        result(state, item.path, outcome)
    });
    Ok(LinkBatchResults { results: results.collect() })
}

/// Applies the fields before the part `items`, and returns its entries.
async fn read_items(
    state: &FileState,
    zone: &mut DropZone,
    form: &mut Form,
) -> Result<Vec<LinkBatchItem>, ApiError> {
    for _ in 0..=FIELDS_MAX {
        // Body limit: Drop zone batch
        let Some(mut part) = form.next().await? else { break };
        if part.name() == "content" {
            break;
        }
        if part.name() != "items" {
            set_field(state, zone, part).await?;
            continue;
        }
        let mut json = Vec::new();
        while let Some(bytes) = part.chunk().await? {
            if json.len() + bytes.len() > ITEMS_BYTES_MAX {
                let message =
                    format!("The `items` part exceeds {ITEMS_BYTES_MAX} bytes. Send fewer files.");
                return Err(ApiError::new(ErrorCode::PayloadTooLarge, message));
            }
            json.extend_from_slice(&bytes);
        }
        let items: Vec<LinkBatchItem> = parse_json(&json)?;
        if items.is_empty() || items.len() > limits::BATCH_ITEMS_MAX {
            let message = format!("must have 1 to {} entries", limits::BATCH_ITEMS_MAX);
            return Err(ApiError::invalid("body", &["items"], message));
        }
        return Ok(items);
    }
    Err(ApiError::invalid("body", &["items"], "is required before the content"))
}

fn is_skipped(item: &LinkBatchItem) -> bool {
    item.path.split('/').any(is_system_name)
}

/// The media type follows from the name: what a visitor declares is not trusted.
fn accept(item: &LinkBatchItem) -> BatchItem {
    let client_modified_at = item.client_modified_at.map(Into::into);
    BatchItem {
        client_ref: String::new(),
        target: BatchTarget::Path { folder: None, path: item.path.clone() },
        details: FileDetails { client_modified_at, ..FileDetails::default() },
    }
}

/// Writes a part as a file's content, or else discards it, and adds its size to `total`.
async fn write_part(
    state: &FileState,
    mut file: Option<BatchFileWrite<'_>>,
    mut part: Part<'_>,
    total: &mut usize,
) -> Result<(), ApiError> {
    let refuse = |error| visitor_error(state, error);
    while let Some(bytes) = part.chunk().await? {
        *total += bytes.len();
        if *total > limits::BATCH_BYTES_MAX {
            let message = format!("A batch may have at most {} bytes.", limits::BATCH_BYTES_MAX);
            return Err(ApiError::new(ErrorCode::PayloadTooLarge, message));
        }
        if let Some(file) = &mut file {
            file.push(&bytes).await.map_err(refuse)?;
        }
    }
    let Some(file) = file else { return Ok(()) };
    file.finish().await.map_err(refuse)
}

/// A skipped file has no `outcome`.
fn result(
    state: &FileState,
    path: String,
    outcome: Option<Result<(), OpError>>,
) -> LinkBatchResult {
    let received = matches!(outcome, Some(Ok(())));
    let refused = outcome.and_then(Result::err);
    let error = refused.map(|error| visitor_error(state, error).into_item());
    LinkBatchResult { path, received, error }
}
