//! The download of a file's content.

use api_http::compression::accepts_zstd;
use api_http::download::{Delivery, send};
use api_http::error::ApiError;
use api_http::extract::Query;
use api_http::routing::route;
use api_identity::caller::Authenticated;
use api_types::v1::download::{ACCEPT_COMPRESSION, DispositionQuery};
use api_types::v1::files::VersionQuery;
use axum::extract::{Path, State};
use axum::response::Response;
use http::{HeaderMap, Method};

use super::files::{file_id, which};
use crate::state::FileState;

/// Download a file's content
///
/// Supports single and multiple ranges, `If-Range`, and conditions on the ETag or the date. The
/// ETag is the version's id. HEAD returns only the headers.
#[route(
    get, path = "/files/{id}/content", operation_id = "get_content", tag = "files",
    params(
        ("id" = String, Path),
        VersionQuery,
        DispositionQuery,
        ("Range" = Option<String>, Header, description = "`bytes=…`, at most 16 ranges"),
        ("X-Accept-Compression" = Option<String>, Header,
            description = "`zstd` permits a compressed body, marked by `X-Compression: zstd`. \
                Ranges and `X-Uncompressed-Length` count uncompressed bytes."),
    ),
    responses(
        (status = 200, content_type = "application/octet-stream", description = "The content."),
        (status = 206, content_type = "application/octet-stream", description = "The ranges."),
        (status = 304, description = "The version matches `If-None-Match`.")
    ),
)]
pub(super) async fn get_content(
    State(state): State<FileState>,
    method: Method,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
    Query(query): Query<VersionQuery>,
    Query(DispositionQuery { disposition }): Query<DispositionQuery>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let which = which(query.version)?;
    let open = state.ops.files(&call).open(file_id(&text)?, which).await?;
    let may_compress = accepts_zstd(&headers, ACCEPT_COMPRESSION);
    send(&state, &open, &method, &headers, Delivery { disposition, only: None, may_compress }).await
}
