//! Resumable upload sessions.

use api_http::body_limit::BodyLimit;
use api_http::error::ApiError;
use api_http::extract::{broken_body, id, path_id, read_body};
use api_http::json::parse_body;
use api_http::limits::Cost;
use api_http::response::{Created, Done};
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::files::{FileDetails, NewUpload};
use api_ops::meta::Refusal;
use api_ops::meta::command::output::CommitResult;
use api_ops::meta::command::{ChunkSpec, FileDestination, ParentRef};
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::table::item::ItemId;
use api_ops::meta::table::upload::UploadState as State;
use api_ops::{BatchedChunk, Call, ChunkBatch, ChunkOutcome, ChunkPayload, OpError};
use api_types::v1::error::{ErrorCode, ItemError};
use api_types::v1::uploads::{
    BatchFrame, ChunkResult, ChunkResults, ChunkStatus, CompleteUpload, CompletedUpload,
    CreateUpload, DeclareChunks, DeclaredChunks, ReceivedChunk, Upload, UploadState, UploadStatus,
};
use api_types::{Hash, Time};
use axum::Json;
use axum::body::{Body, BodyDataStream};
use axum::extract::{Path, State as Shared};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use futures_util::StreamExt;
use http::{HeaderMap, StatusCode};
use node_base::buffer::{BufferBuilder, BufferPool};
use node_base::{Sha256, ShareId, UploadId, limits};

use super::preconditions::{check_file, check_new, check_session};
use crate::present::attribute::stored_patch;
use crate::present::seen as present;
use crate::state::FileState;

pub(crate) fn routes() -> Routes<FileState> {
    Routes::default()
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(create)))
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(state, abort)))
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(declare)))
        .routes(Cost::CONTENT.for_narrowed_tokens().of_api(routes!(put_chunk)))
        .routes(Cost::CONTENT.for_narrowed_tokens().of_api(routes!(put_batch)))
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(complete)))
}

/// Limits the missing chunks that one response lists.
const MISSING_MAX: usize = 100_000;

/// Create an upload session
///
/// With `chunks`, the client declares content-defined chunks and the response lists those that the
/// server needs. Otherwise the file is sent in chunks of `chunk_size` bytes.
#[route(post, path = "/uploads", operation_id = "create_upload",
tag = "uploads", request_body = CreateUpload, responses(
    (status = 201, description = "The new session.", body = Upload)
))]
async fn create(
    Shared(state): Shared<FileState>,
    headers: HeaderMap,
    AuthenticatedJson(call, body): AuthenticatedJson<
        CreateUpload,
        { BodyLimit::JsonList as usize },
    >,
) -> Result<Created<Upload>, ApiError> {
    let chunk_size = match (&body.chunks, body.chunk_size) {
        (Some(_), None) => None,
        (Some(_), Some(_)) => {
            let message = "cannot be combined with `chunks`";
            return Err(ApiError::invalid("body", &["chunk_size"], message));
        }
        (None, size) => Some(size.unwrap_or(limits::FIXED_CHUNK_DEFAULT as u32)),
    };
    let share = id("body", "share_id", &body.share_id)?;
    let mut destination = destination(&call, &body, share)?;
    match &mut destination {
        FileDestination::New { .. } => check_new(&headers)?,
        FileDestination::Replace { file, base } => {
            let matched = Box::pin(check_file(&state, &call, &headers, *file)).await?;
            *base = base.or(matched.map(|(_, version)| version));
        }
    }
    let upload = NewUpload {
        share,
        destination,
        size: body.file_size,
        chunk_size,
        chunks: declared(body.chunks.as_deref().unwrap_or_default()),
        checksum: body.checksum_sha256.map(Sha256::from),
        details: FileDetails {
            mime_type: body.mime_type,
            client_modified_at: body.client_modified_at.map(Into::into),
            executable: body.executable.unwrap_or_default(),
            ..FileDetails::default()
        },
    };
    let session = state.ops.files(&call).create_upload(upload).await?;
    Ok(Created(Upload {
        session_id: session.upload.to_string(),
        chunk_size,
        total_chunks: session.chunks,
        missing: match chunk_size {
            // Fixed-size chunks have no declared hashes, so all must be sent.
            Some(_) => (0..session.chunks).take(MISSING_MAX).collect(),
            None => session.missing,
        },
        expires_at: Time(session.expires_at),
        status: UploadStatus::Open,
    }))
}

fn destination(
    call: &Call,
    body: &CreateUpload,
    share: ShareId,
) -> Result<FileDestination, ApiError> {
    let base = body.base_version_id.as_deref();
    let base = base.map(|base| id("body", "base_version_id", base)).transpose()?;
    match &body.replace_file_id {
        Some(file) => {
            Ok(FileDestination::Replace { file: id("body", "replace_file_id", file)?, base })
        }
        None => {
            let root = super::place::root(call);
            let parent = super::place::parent(root, "folder_id", body.folder_id.as_deref())?;
            let name = body.file_name.clone();
            Ok(FileDestination::New { place: ParentRef { share, parent }, name })
        }
    }
}

pub(super) fn declared(chunks: &[api_types::v1::uploads::DeclaredChunk]) -> Vec<ChunkSpec> {
    chunks.iter().map(|chunk| ChunkSpec { hash: chunk.sha256.into(), size: chunk.size }).collect()
}

pub(super) fn upload_id(text: &str) -> Result<UploadId, ApiError> {
    path_id(text, ResourceKind::Upload)
}

/// Declare more chunks of an upload
#[route(
    post, path = "/uploads/{id}/chunks", operation_id = "declare_chunks",
    tag = "uploads", request_body = DeclareChunks,
    params(("id" = String, Path)),
    responses((status = 200, description = "The chunks to send.", body = DeclaredChunks)),
)]
async fn declare(
    Shared(state): Shared<FileState>,
    Path(text): Path<String>,
    headers: HeaderMap,
    AuthenticatedJson(call, body): AuthenticatedJson<
        DeclareChunks,
        { BodyLimit::JsonList as usize },
    >,
) -> Result<Json<DeclaredChunks>, ApiError> {
    let upload = upload_id(&text)?;
    check_session(&state, &call, &headers, upload, None).await?;
    let session = state.ops.files(&call).declare_chunks(upload, declared(&body.chunks)).await?;
    Ok(Json(DeclaredChunks { total_chunks: session.chunks, missing: session.missing }))
}

/// Get an upload session's status
#[route(
    get, path = "/uploads/{id}", operation_id = "get_upload",
    tag = "uploads", params(("id" = String, Path)),
    responses((status = 200, description = "The session's status.", body = UploadState)),
)]
async fn state(
    Shared(state): Shared<FileState>,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
) -> Result<Json<UploadState>, ApiError> {
    let session = state.ops.files(&call).upload_status(upload_id(&text)?, MISSING_MAX).await?;
    let is_open = session.upload.state == State::Open;
    Ok(Json(UploadState {
        status: if is_open { UploadStatus::Open } else { UploadStatus::Completed },
        total_chunks: session.chunks,
        received: session.received,
        missing: session.missing,
        expires_at: Time(session.expires_at),
    }))
}

/// Abort an upload session
#[route(
    delete, path = "/uploads/{id}", operation_id = "abort_upload",
    tag = "uploads", params(("id" = String, Path)),
    responses((status = 204, description = "The session was aborted.")),
)]
async fn abort(
    Shared(state): Shared<FileState>,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
) -> Result<Done, ApiError> {
    state.ops.files(&call).abort_upload(upload_id(&text)?).await?;
    Ok(Done)
}

/// Upload one chunk
///
/// Sending a chunk again is harmless, so `Idempotency-Key` is ignored.
#[route(
    put, path = "/uploads/{id}/chunks/{index}", operation_id = "put_chunk", tag = "uploads",
    params(
        ("id" = String, Path),
        ("index" = u64, Path, description = "The chunk's index, starting at 0"),
        ("X-Chunk-SHA256" = Option<String>, Header, description = "The expected SHA-256, in hex"),
    ),
    request_body(content_type = "application/octet-stream", description = "The chunk's bytes"),
    responses((status = 200, description = "The stored chunk.", body = ReceivedChunk)),
)]
async fn put_chunk(
    Shared(state): Shared<FileState>,
    Authenticated(call): Authenticated,
    Path((text, index)): Path<(String, String)>,
    headers: HeaderMap,
    body: Body,
) -> Result<Json<ReceivedChunk>, ApiError> {
    let upload = upload_id(&text)?;
    let index = index
        .parse()
        .map_err(|_| ApiError::invalid("path", &["index"], "must be a non-negative integer"))?;
    let declared = match headers.get("x-chunk-sha256") {
        Some(value) => {
            let text = value.to_str().unwrap_or_default();
            Some(id("header", "X-Chunk-SHA256", text)?)
        }
        None => None,
    };
    let bytes = read_body(&headers, body, BodyLimit::Chunk).await?;
    check_session(&state, &call, &headers, upload, None).await?;
    let stored = state.ops.files(&call).put_chunk(upload, index, bytes, declared).await?;
    Ok(Json(ReceivedChunk {
        index,
        sha256: Hash(stored.hash),
        size: stored.size,
        deduplicated: stored.known,
    }))
}

/// Upload many chunks in one request
///
/// The body is a sequence of frames: the chunk's index, its length (both 32-bit little-endian) and
/// its bytes. Sending a chunk again is harmless, so `Idempotency-Key` is ignored.
///
/// If responses of `/uploads` have `X-Chunk-Compression: zstd`, the highest bit of a length may be
/// set. The bytes are then the chunk as one zstd frame that declares its content size.
#[route(
    post, path = "/uploads/{id}/chunks/batch", operation_id = "put_chunk_batch",
    tag = "uploads", params(("id" = String, Path)),
    request_body(content_type = "application/octet-stream", description = "Framed chunks"),
    responses((status = 200, description = "One result per chunk.", body = ChunkResults)),
)]
async fn put_batch(
    Shared(state): Shared<FileState>,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
    headers: HeaderMap,
    body: Body,
) -> Result<Json<ChunkResults>, ApiError> {
    let upload = upload_id(&text)?;
    check_session(&state, &call, &headers, upload, None).await?;
    let mut batch = state.ops.files(&call).put_chunks(upload).await?;
    // Body limit: Batch
    read_frames(Frames::within(&state.buffers), body.into_data_stream(), &mut batch).await?;
    let results = batch.finish().await?.into_iter().map(chunk_result).collect();
    Ok(Json(ChunkResults { results }))
}

/// Pushes each frame of the body into the batch.
async fn read_frames(
    mut frames: Frames<'_>,
    mut body: BodyDataStream,
    batch: &mut ChunkBatch,
) -> Result<(), ApiError> {
    let (mut taken, mut count) = (0, 0);
    while let Some(bytes) = body.next().await {
        let mut bytes = bytes.map_err(|_| broken_body())?;
        while let Some((BatchFrame { index, length }, chunk)) = frames.next(&mut bytes)? {
            let chunk = match length & BatchFrame::ZSTD {
                0 => ChunkPayload::from(chunk),
                _ => ChunkPayload::zstd(chunk).map_err(OpError::from)?,
            };
            taken += chunk.weight() as u64;
            // The count is limited too, because each chunk's result stays in memory.
            count += 1;
            if taken > limits::BATCH_BYTES_MAX as u64 || count > limits::DECLARED_CHUNKS_MAX {
                return Err(large_batch());
            }
            batch.push(u64::from(index), chunk).await?;
        }
    }
    if !frames.is_empty() {
        return Err(broken_body());
    }
    Ok(())
}

/// Returns the number of bytes that follow a frame's header.
fn sent_len(frame: BatchFrame) -> usize {
    (frame.length & !BatchFrame::ZSTD) as usize
}

fn large_batch() -> ApiError {
    let (bytes, chunks) = (limits::BATCH_BYTES_MAX, limits::DECLARED_CHUNKS_MAX);
    let message = format!("A batch may have at most {bytes} bytes and {chunks} chunks.");
    ApiError::new(ErrorCode::PayloadTooLarge, message)
}

/// Reassembles frames from a byte stream. Every chunk is copied into a reused buffer. A slice of
/// the connection's buffer would keep all of it alive, and the next read would need fresh memory.
struct Frames<'a> {
    buffers: &'a BufferPool,
    header: Vec<u8>,
    chunk: Option<(BatchFrame, BufferBuilder)>,
}

impl<'a> Frames<'a> {
    fn within(buffers: &'a BufferPool) -> Self {
        Self { buffers, header: Vec::new(), chunk: None }
    }

    /// Returns the next complete chunk, or `None` if more bytes are needed.
    fn next(&mut self, bytes: &mut Bytes) -> Result<Option<(BatchFrame, Bytes)>, ApiError> {
        let (frame, mut chunk) = match self.chunk.take() {
            Some(open) => open,
            None => match self.next_header(bytes)? {
                Some(frame) => (frame, self.buffers.builder(sent_len(frame))),
                None => return Ok(None),
            },
        };
        let len = sent_len(frame);
        chunk.push(&bytes.split_to((len - chunk.len()).min(bytes.len())));
        if chunk.len() == len {
            return Ok(Some((frame, chunk.freeze())));
        }
        self.chunk = Some((frame, chunk));
        Ok(None)
    }

    fn next_header(&mut self, bytes: &mut Bytes) -> Result<Option<BatchFrame>, ApiError> {
        let wanted = BatchFrame::LEN - self.header.len();
        self.header.extend_from_slice(&bytes.split_to(wanted.min(bytes.len())));
        let Some(header) = self.header.first_chunk::<{ BatchFrame::LEN }>() else {
            return Ok(None);
        };
        let frame = BatchFrame::from_bytes(*header);
        self.header.clear();
        if !(1..=limits::CHUNK_MAX).contains(&sent_len(frame)) {
            let (index, max) = (frame.index, limits::CHUNK_MAX);
            let message = format!("chunk {index} must have 1 to {max} bytes");
            return Err(ApiError::invalid("body", &[], message));
        }
        Ok(Some(frame))
    }

    fn is_empty(&self) -> bool {
        self.header.is_empty() && self.chunk.is_none()
    }
}

pub(super) fn chunk_result(chunk: BatchedChunk) -> ChunkResult {
    let (status, error) = match chunk.outcome {
        ChunkOutcome::Stored => (ChunkStatus::Stored, None),
        ChunkOutcome::Known => (ChunkStatus::Known, None),
        ChunkOutcome::Rejected(refusal) => (ChunkStatus::Rejected, Some(item_error(refusal))),
    };
    ChunkResult { index: chunk.index, status, error }
}

pub(super) fn item_error(refusal: Refusal) -> ItemError {
    ApiError::from(refusal).into_item()
}

/// Complete an upload session
///
/// Commits the session's chunks as a new file, or as a new version of the file to replace.
#[route(
    post, path = "/uploads/{id}/complete", operation_id = "complete_upload",
    tag = "uploads", params(("id" = String, Path)),
    request_body(content = Option<CompleteUpload>),
    responses((status = 200, description = "The uploaded file.", body = CompletedUpload)),
)]
async fn complete(
    Shared(state): Shared<FileState>,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
    parts: http::request::Parts,
    body: Body,
) -> Result<Response, ApiError> {
    let upload = upload_id(&text)?;
    let bytes = read_body(&parts.headers, body, BodyLimit::Json).await?;
    let request: CompleteUpload =
        if bytes.is_empty() { CompleteUpload::default() } else { parse_body(&parts, &bytes)? };
    let stated =
        serde_json::from_slice::<StatedBase>(&bytes).ok().and_then(|it| it.base_version_id);
    let stated = stated.map(|text| id("body", "base_version_id", &text)).transpose()?;
    check_session(&state, &call, &parts.headers, upload, stated).await?;
    let declared = request.checksum_sha256.map(Sha256::from);
    let call = call.with_body_digest(node_base::sha256(&bytes));
    let (files, patch) = (state.ops.files(&call), stored_patch(request.attributes));
    let mut result = files.complete_upload(upload, declared, patch).await?;
    if let CommitResult::Committed(view) = &mut result {
        files.add_attributes(vec![&mut **view]).await?;
    }
    completed(&state, &call, result)
}

/// Not a field of a completion, but ignoring it could overwrite a newer version.
#[derive(serde::Deserialize)]
struct StatedBase {
    base_version_id: Option<String>,
}

fn completed(state: &FileState, call: &Call, result: CommitResult) -> Result<Response, ApiError> {
    let tenant = call.tenant();
    let view = super::place::committed(state, tenant, result)?;
    let ItemId::File(file) = view.id else {
        return Err(ApiError::new(ErrorCode::Internal, "The upload did not produce a file."));
    };
    Ok(match present::file(tenant, &view) {
        present::Seen::Whole(shape) => {
            (StatusCode::OK, Json(CompletedUpload { file_id: file.to_string(), file: shape }))
                .into_response()
        }
        only @ present::Seen::Only { .. } => Json(only).into_response(),
    })
}

#[cfg(test)]
mod tests {
    use api_types::v1::uploads::BatchFrame;
    use bytes::Bytes;
    use node_base::buffer::BufferPool;

    use super::Frames;

    #[test]
    fn a_chunk_does_not_keep_the_buffer_of_its_connection() {
        let header = BatchFrame { index: 0, length: 100 }.to_bytes();
        let received = Bytes::from([&header[..], &[7; 100]].concat());
        let buffers = BufferPool::with_limit(0);
        let frame = Frames::within(&buffers).next(&mut received.clone()).expect("a valid frame");
        assert!(received.is_unique());
        assert_eq!(frame.map(|(_, chunk)| chunk), Some(received.slice(BatchFrame::LEN..)));
    }

    #[test]
    fn frames_are_reassembled_however_the_body_is_split() {
        let chunks = [1, 8, 40, 3, 100].map(|len: u8| Bytes::from(vec![len; usize::from(len)]));
        let chunks: Vec<(u32, Bytes)> = (7..).zip(chunks).collect();
        let mut body = Vec::new();
        for (index, chunk) in &chunks {
            let header = BatchFrame { index: *index, length: chunk.len() as u32 };
            body.extend_from_slice(&header.to_bytes());
            body.extend_from_slice(chunk);
        }
        let buffers = BufferPool::with_limit(0);
        for size in 1..=body.len() {
            let (mut frames, mut taken) = (Frames::within(&buffers), Vec::new());
            for some in body.chunks(size) {
                let mut some = Bytes::copy_from_slice(some);
                while let Some((header, chunk)) = frames.next(&mut some).expect("valid frames") {
                    taken.push((header.index, chunk));
                }
            }
            assert_eq!(taken, chunks, "in pieces of {size}");
            assert!(frames.is_empty());
            let mut half = Bytes::copy_from_slice(&body[..size]);
            while frames.next(&mut half).expect("valid frames").is_some() {}
            let ends = [9, 25, 73, 84, 192];
            assert_eq!(frames.is_empty(), ends.contains(&size), "after {size} bytes");
        }
    }
}
