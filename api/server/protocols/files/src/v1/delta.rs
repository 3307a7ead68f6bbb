//! Delta uploads: an upload session that refers to its base version.

use api_http::body_limit::BodyLimit;
use api_http::error::ApiError;
use api_http::extract::{Query, invalid_query, read_body};
use api_http::limits::Cost;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::files::BaseSegment;
use api_types::v1::delta::{
    self, DeclareDelta, Delta, DeltaSegment, InvalidDelta, SIGNED_BLOCKS_MAX, SignaturesQuery,
};
use api_types::v1::uploads::{ChunkResults, DeclaredChunks};
use axum::Json;
use axum::body::Body;
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use http::{HeaderMap, header};

use super::preconditions::check_session;
use super::uploads::{chunk_result, declared, upload_id};
use crate::state::FileState;

pub(crate) fn routes() -> Routes<FileState> {
    Routes::default()
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(declare)))
        .routes(Cost::CONTENT.for_narrowed_tokens().of_api(routes!(signatures)))
        .routes(Cost::CONTENT.for_narrowed_tokens().of_api(routes!(put_delta)))
}

/// Declare chunks by their position in the base version
///
/// Like `POST /uploads/{id}/chunks`, but a run of unchanged chunks takes two numbers instead of
/// their hashes. The session needs a `base_version_id`, and the caller needs READ on the file.
#[route(
    post, path = "/uploads/{id}/delta/chunks", operation_id = "declare_delta_chunks",
    tag = "uploads", request_body = DeclareDelta,
    params(("id" = String, Path)),
    responses((status = 200, description = "The chunks to send.", body = DeclaredChunks)),
)]
async fn declare(
    State(state): State<FileState>,
    Path(text): Path<String>,
    headers: HeaderMap,
    AuthenticatedJson(call, body): AuthenticatedJson<
        DeclareDelta,
        { BodyLimit::JsonList as usize },
    >,
) -> Result<Json<DeclaredChunks>, ApiError> {
    let segment = |segment: &DeltaSegment| BaseSegment {
        base_index: segment.base_index,
        base_count: segment.base_count,
        chunks: declared(&segment.chunks),
    };
    let (upload, segments) = (upload_id(&text)?, body.segments.iter().map(segment).collect());
    check_session(&state, &call, &headers, upload, None).await?;
    let session = state.ops.files(&call).declare_from_base(upload, segments).await?;
    Ok(Json(DeclaredChunks { total_chunks: session.chunks, missing: session.missing }))
}

/// Get block signatures of the base version
///
/// A block has 2,048 bytes; a shorter rest of the file has no signature. A signature is a rolling
/// hash (32-bit little-endian) and the first 8 bytes of the block's SHA-256. The rolling hash
/// starts at 0, and each byte makes it `hash * 0x9E3779B1 + byte`. Requires READ on the file.
#[route(
    get, path = "/uploads/{id}/delta/signatures", operation_id = "get_delta_signatures",
    tag = "uploads", params(("id" = String, Path), SignaturesQuery),
    responses((
        status = 200, description = "12 bytes per block.",
        content_type = "application/octet-stream",
    )),
)]
async fn signatures(
    State(state): State<FileState>,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
    Query(query): Query<SignaturesQuery>,
) -> Result<Response, ApiError> {
    let upload = upload_id(&text)?;
    if !(1..=SIGNED_BLOCKS_MAX).contains(&query.blocks) {
        let message = format!("must be between 1 and {SIGNED_BLOCKS_MAX}");
        return Err(invalid_query("blocks", &message));
    }
    let blocks = query.first_block..query.first_block.saturating_add(query.blocks);
    let ranges = vec![delta::byte_range(&blocks)];
    let bytes = state.ops.files(&call).read_base(upload, ranges).await?.pop().unwrap_or_default();
    let signed = state.world.blocking(move || delta::sign(&bytes)).await;
    Ok(([(header::CONTENT_TYPE, "application/octet-stream")], signed).into_response())
}

/// Upload chunks as a delta against the base version
///
/// For each chunk, the body has its index and length (32 bits each), then instructions until that
/// length is reached. An instruction has a literal length and a number of blocks (32 bits each),
/// the first block (64 bits) and the literal bytes. It appends the literal bytes, then the blocks.
/// Numbers are little-endian. A rebuilt chunk is rejected unless it has its declared SHA-256.
/// Requires READ on the file. Sending a chunk again is harmless, so `Idempotency-Key` is ignored.
#[route(
    post, path = "/uploads/{id}/delta", operation_id = "put_delta",
    tag = "uploads", params(("id" = String, Path)),
    request_body(content_type = "application/octet-stream", description = "The delta"),
    responses((status = 200, description = "One result per chunk.", body = ChunkResults)),
)]
async fn put_delta(
    State(state): State<FileState>,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
    headers: HeaderMap,
    body: Body,
) -> Result<Json<ChunkResults>, ApiError> {
    let upload = upload_id(&text)?;
    check_session(&state, &call, &headers, upload, None).await?;
    let bytes = read_body(&headers, body, BodyLimit::Delta).await?;
    let parsed = Delta::parse(&bytes)
        .map_err(|InvalidDelta(reason)| ApiError::invalid("body", &[], reason))?;
    let files = state.ops.files(&call);
    let base = files.read_base(upload, parsed.base_ranges()).await?;
    let chunks = parsed.rebuild(&base);
    drop(base);
    let mut batch = files.put_chunks(upload).await?;
    for (index, chunk) in chunks {
        batch.push(u64::from(index), Bytes::from(chunk)).await?;
    }
    let results = batch.finish().await?.into_iter().map(chunk_result).collect();
    Ok(Json(ChunkResults { results }))
}
