//! Downloads many small files in one request.

use api_http::error::ApiError;
use api_http::extract::id;
use api_http::limits::Cost;
use api_identity::caller::AuthenticatedJson;
use api_ops::files::{BATCH_READ_FILE_MAX, BatchRead};
use api_types::Hash;
use api_types::v1::download::{BATCH_MEDIA_TYPE, BatchDownload, BatchDownloadEntry};
use api_types::v1::error::ErrorCode;
use api_types::v1::files::ManifestChunk;
use axum::body::Body;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use futures_util::TryStreamExt;
use http::header;
use node_base::{FileId, limits};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::uploads::entry_error;
use crate::state::ApiState;

/// Room for the line of JSON of a file with one chunk.
const ENTRY_BYTES: usize = 256;

pub(crate) fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new().routes(Cost::CONTENT.of_api(routes!(download_files)))
}

/// Download many small files
///
/// Returns the current versions of up to 1,000 files of at most 1 MiB each, in the order of the
/// request. For each file, the response has one line of JSON, followed by `size` bytes of content.
/// A file that cannot be sent has an `error` and no content. A response with fewer entries than the
/// request is incomplete. `Idempotency-Key` is ignored.
#[utoipa::path(
    post, path = "/files/batch/download", operation_id = "download_files", tag = "files",
    request_body = BatchDownload,
    responses(
        (status = 200, description = "An entry and the content for each file.",
            body = BatchDownloadEntry, content_type = "application/x-scaidrive-batch")
    ),
)]
async fn download_files(
    State(state): State<ApiState>,
    AuthenticatedJson(call, request): AuthenticatedJson<BatchDownload>,
) -> Result<Response, ApiError> {
    if !(1..=limits::BATCH_ITEMS_MAX).contains(&request.file_ids.len()) {
        let message = format!("must have 1 to {} entries", limits::BATCH_ITEMS_MAX);
        return Err(ApiError::invalid("body", &["file_ids"], message));
    }
    let mut files: Vec<FileId> = Vec::with_capacity(request.file_ids.len());
    for text in &request.file_ids {
        files.push(id("body", "file_ids", text)?);
    }
    let groups = state.ops.files(&call).read_batch(files).await?;
    let body = Body::from_stream(groups.map_ok(encode_group));
    Ok(([(header::CONTENT_TYPE, BATCH_MEDIA_TYPE)], body).into_response())
}

fn encode_group(group: Vec<(FileId, BatchRead)>) -> Bytes {
    let files: Vec<_> = group.into_iter().map(|(file, read)| present(file, read)).collect();
    let length = files.iter().map(|(entry, _)| ENTRY_BYTES + entry.size as usize).sum();
    let mut encoded = Vec::with_capacity(length);
    for (entry, content) in files {
        serde_json::to_writer(&mut encoded, &entry).expect("entries are plain data");
        encoded.push(b'\n');
        for bytes in content {
            encoded.extend_from_slice(&bytes);
        }
    }
    Bytes::from(encoded)
}

fn present(file: FileId, read: BatchRead) -> (BatchDownloadEntry, Vec<Bytes>) {
    let mut entry = BatchDownloadEntry { id: file.to_string(), ..BatchDownloadEntry::default() };
    let mut content = Vec::new();
    match read {
        BatchRead::Content(numbered, chunks) => {
            entry.version_id = Some(numbered.version.id.to_string());
            for (chunk, bytes) in chunks {
                let (sha256, offset) = (Hash(chunk.hash), entry.size);
                entry.chunks.push(ManifestChunk { sha256, offset, size: chunk.size });
                entry.size += bytes.len() as u64;
                content.push(bytes);
            }
        }
        BatchRead::TooLarge => {
            let sentence = format!(
                "The file has more than {BATCH_READ_FILE_MAX} bytes or {} chunks. Download it with \
                 GET /files/{{id}}/content.",
                limits::MANIFEST_PAGE
            );
            entry.error = Some(entry_error(ApiError::new(ErrorCode::PayloadTooLarge, sentence)));
        }
        BatchRead::Failed(error) => entry.error = Some(entry_error(error.into())),
    }
    (entry, content)
}
