//! Downloads many small files in one request.

use api_http::compression::batch::{self, BatchFile};
use api_http::error::ApiError;
use api_http::extract::id;
use api_http::limits::Cost;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::AuthenticatedJson;
use api_ops::files::{BATCH_READ_FILE_MAX, BatchRead};
use api_types::Hash;
use api_types::v1::download::{BatchDownload, BatchDownloadEntry};
use api_types::v1::error::ErrorCode;
use api_types::v1::files::ManifestChunk;
use axum::extract::State;
use axum::response::Response;
use futures_util::{StreamExt, TryStreamExt};
use http::HeaderMap;
use node_base::{FileId, limits};

use super::batch::prefers_minimal;
use crate::state::FileState;

/// Room for the line of JSON of a file with one chunk.
const ENTRY_BYTES: usize = 256;

pub(crate) fn routes() -> Routes<FileState> {
    Routes::default().routes(Cost::CONTENT.for_narrowed_tokens().of_api(routes!(download_files)))
}

/// Download many small files
///
/// Returns the current versions of up to 1,000 files of at most 1 MiB each, in the order of the
/// request. For each file, the response has one line of JSON, followed by `size` bytes of content.
/// A file that cannot be sent has an `error` and no content. A response with fewer entries than the
/// request is incomplete. `Idempotency-Key` is ignored. With `Prefer: return=minimal`, `chunks` is
/// empty for a file of one chunk, whose hash is the file's checksum.
#[route(
    post, path = "/files/batch/download", operation_id = "download_files", tag = "files",
    params(("Prefer" = Option<String>, Header, description = "`return=minimal` shortens entries")),
    request_body = BatchDownload,
    responses(
        (status = 200, description = "An entry and the content for each file.",
            body = BatchDownloadEntry, content_type = "application/x-scaidrive-batch")
    ),
)]
async fn download_files(
    State(state): State<FileState>,
    headers: HeaderMap,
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
    let is_minimal = prefers_minimal(&headers);
    let groups = groups.map_ok(move |group| {
        Vec::from_iter(group.into_iter().map(|(file, read)| present(file, read, is_minimal)))
    });
    Ok(batch::respond(&state.world, &headers, groups.boxed()))
}

fn present(file: FileId, read: BatchRead, is_minimal: bool) -> BatchFile {
    let mut entry = BatchDownloadEntry { id: file.to_string(), ..BatchDownloadEntry::default() };
    let (mut content, mut failure) = (Vec::new(), None);
    match read {
        BatchRead::Content(numbered, chunks) => {
            entry.version_id = Some(numbered.version.id.to_string());
            let is_listed = !is_minimal || chunks.len() > 1;
            for (chunk, verified) in chunks {
                let (sha256, offset, size) = (Hash(chunk.hash), entry.size, chunk.size);
                entry.chunks.extend(is_listed.then_some(ManifestChunk { sha256, offset, size }));
                entry.size += verified.plain.len() as u64;
                content.push(verified);
            }
        }
        BatchRead::TooLarge => {
            let sentence = format!(
                "The file has more than {BATCH_READ_FILE_MAX} bytes or {} chunks. Download it with \
                 GET /files/{{id}}/content.",
                limits::MANIFEST_PAGE
            );
            failure = Some(ApiError::new(ErrorCode::PayloadTooLarge, sentence));
        }
        BatchRead::Failed(error) => failure = Some(ApiError::from(error)),
    }
    let entry = BatchDownloadEntry { error: failure.map(ApiError::into_item), ..entry };
    let mut line = Vec::with_capacity(ENTRY_BYTES);
    serde_json::to_writer(&mut line, &entry).expect("entries are plain data");
    line.push(b'\n');
    BatchFile { line, chunks: content }
}
