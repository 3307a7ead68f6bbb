//! Handlers for thumbnails and previews of images, videos and documents.

use api_http::error::ApiError;
use api_http::extract::{Query, invalid_query};
use api_http::limits::Cost;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::Authenticated;
use api_search::Rendered;
use api_types::v1::search::{PreviewQuery, ThumbnailQuery};
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};

use super::files::file_id;
use crate::present::search::search_error;
use crate::state::FileState;

/// The sizes that are rendered and stored, in pixels.
const THUMBNAIL_SIZES: [u32; 3] = [128, 256, 512];
const THUMBNAIL_SIZE_DEFAULT: u32 = 256;
const PREVIEW_SIZE: u32 = 1_600;

pub(crate) fn routes() -> Routes<FileState> {
    Routes::default()
        .routes(Cost::CONTENT.for_narrowed_tokens().of_api(routes!(get_thumbnail)))
        .routes(Cost::CONTENT.for_narrowed_tokens().of_api(routes!(get_preview)))
}

fn respond(Rendered { version, thumbnail }: Rendered, size: u32, page: u32) -> Response {
    let headers = [
        ("content-type", thumbnail.media_type),
        ("etag", format!("\"{version}-{size}-{page}\"")),
        // Each use is revalidated, so a revoked permission applies at once.
        ("cache-control", "private, no-cache".to_owned()),
        ("x-content-type-options", "nosniff".to_owned()),
        ("x-page-count", thumbnail.pages.to_string()),
    ];
    (headers, thumbnail.bytes).into_response()
}

/// Get a file's thumbnail
///
/// Shows an image, a frame of a video, or the first page of a PDF or office document. Responds with
/// 404 for other files, and for those that cannot be rendered; `error.missing_tool` is set if the
/// server lacks a program for it. Responds with 503 while a document is being converted.
#[route(
    get, path = "/files/{id}/thumbnail", operation_id = "get_file_thumbnail", tag = "files",
    params(("id" = String, Path), ThumbnailQuery),
    responses(
        (status = 200, description = "The thumbnail.", content(("image/jpeg"), ("image/png"))),
        (status = 304, description = "The thumbnail matches `If-None-Match`.")),
)]
async fn get_thumbnail(
    State(state): State<FileState>,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
    Query(query): Query<ThumbnailQuery>,
) -> Result<Response, ApiError> {
    let wanted = query.size.unwrap_or(THUMBNAIL_SIZE_DEFAULT);
    let size = THUMBNAIL_SIZES.into_iter().find(|size| (1..=*size).contains(&wanted));
    let size = size.ok_or_else(|| invalid_query("size", "must be between 1 and 512"))?;
    Ok(respond(
        state.search.thumbnail(&call, file_id(&text)?, size, 1).await.map_err(search_error)?,
        size,
        1,
    ))
}

/// Get a file's preview
///
/// Shows the same as the thumbnail, or another page, with at most 1600 pixels on its longest side.
/// The header `X-Page-Count` gives the number of pages. The errors are those of the thumbnail.
#[route(
    get, path = "/files/{id}/preview", operation_id = "get_file_preview", tag = "files",
    params(("id" = String, Path), PreviewQuery),
    responses(
        (status = 200, description = "The preview.", content(("image/jpeg"), ("image/png"))),
        (status = 304, description = "The preview matches `If-None-Match`.")),
)]
async fn get_preview(
    State(state): State<FileState>,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
    Query(query): Query<PreviewQuery>,
) -> Result<Response, ApiError> {
    let page = query.page.unwrap_or(1);
    if page == 0 {
        return Err(invalid_query("page", "must be 1 or more"));
    }
    let rendered = state
        .search
        .thumbnail(&call, file_id(&text)?, PREVIEW_SIZE, page)
        .await
        .map_err(search_error)?;
    Ok(respond(rendered, PREVIEW_SIZE, page))
}
