//! Handlers for previews of office documents, tables, messages and scans.

use api_files::v1::files::{file_id, which};
use api_http::error::ApiError;
use api_http::extract::{Query, invalid_query};
use api_http::limits::Cost;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::Authenticated;
use api_ops::OpenContent;
use api_types::v1::renditions::{Rendition, RenditionPagesQuery, RenditionQuery};
use axum::Json;
use axum::extract::{Path, State};
use axum::response::Response;
use node_base::Duration;

use crate::present::rendition::{egress_bytes, page_response, rendition};
use crate::present::search::search_error;
use crate::state::ApiState;

/// Shorter than the minute after which proxies commonly give up.
const CONVERSION_WAIT: Duration = Duration::from_secs(45);

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::CONTENT.for_narrowed_tokens().of_api(routes!(get_file_rendition)))
        .routes(Cost::CONTENT.for_narrowed_tokens().of_api(routes!(get_file_rendition_pages)))
}

/// Get a file's rendition
///
/// Returns a spreadsheet or CSV file as sheets, an e-mail as headers and text, and a document or
/// image as a number of pages. A document is returned as text if the server has no LibreOffice, or
/// if its conversion fails or takes more than 45 seconds. Responds with 404 for other files.
#[route(
    get, path = "/files/{id}/rendition", tag = "files",
    params(("id" = String, Path), RenditionQuery),
    responses((status = 200, description = "The rendition.", body = Rendition)),
)]
async fn get_file_rendition(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
    Query(query): Query<RenditionQuery>,
) -> Result<Json<Rendition>, ApiError> {
    let open = state.ops.files(&call).open(file_id(&text)?, which(query.version)?).await?;
    describe(&state, &open).await
}

pub(super) async fn describe(
    state: &ApiState,
    open: &OpenContent,
) -> Result<Json<Rendition>, ApiError> {
    let preview = state.search.preview(open, CONVERSION_WAIT).await;
    let rendition = rendition(preview.map_err(search_error)?);
    open.count_rendition(egress_bytes(&rendition)).await?;
    Ok(Json(rendition))
}

/// Get the pages of a file's rendition
///
/// Returns one page with at most 1600 pixels on its longest side, or all pages as a PDF if the
/// rendition has one. Responds with 404 otherwise.
#[route(
    get, path = "/files/{id}/rendition/pages", tag = "files",
    params(("id" = String, Path), RenditionPagesQuery),
    responses((status = 200, description = "The page or pages.",
        content(("application/pdf"), ("image/jpeg"), ("image/png")))),
)]
async fn get_file_rendition_pages(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
    Query(query): Query<RenditionPagesQuery>,
) -> Result<Response, ApiError> {
    check_page(query.page)?;
    let open = state.ops.files(&call).open(file_id(&text)?, which(query.version)?).await?;
    pages(&state, &open, query.page).await
}

pub(super) fn check_page(page: Option<u32>) -> Result<(), ApiError> {
    if page == Some(0) { Err(invalid_query("page", "must be 1 or more")) } else { Ok(()) }
}

pub(super) async fn pages(
    state: &ApiState,
    open: &OpenContent,
    page: Option<u32>,
) -> Result<Response, ApiError> {
    let pages = state.search.preview_pages(open, page).await.map_err(search_error)?;
    open.count_rendition_page(pages.bytes.len() as u64).await?;
    Ok(page_response(pages))
}
