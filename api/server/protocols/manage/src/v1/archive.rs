//! Downloads a selection from any folders as one ZIP archive.

use api_files::v1::bulk::parse_item;
use api_http::body_limit::BodyLimit;
use api_http::error::ApiError;
use api_http::extract::{Query, read_body};
use api_http::limits::Cost;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::Authenticated;
use api_ops::Call;
use api_types::v1::bulk::ArchiveSelection;
use axum::body::Body;
use axum::extract::State;
use axum::response::Response;
use http::{HeaderMap, Method};
use node_base::limits;

use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::CONTENT.for_narrowed_tokens().of_api(routes!(get_archive, post_archive)))
}

/// Download a selection as a ZIP archive
///
/// The items can be in different folders and shares. Those with the same name get numbers. A note
/// in the archive counts the items that were deleted or cannot be read. The response is streamed
/// like that of a folder.
#[route(get, path = "/archive", tag = "files", params(ArchiveSelection),
    responses((status = 200, content_type = "application/zip", description = "The archive.")))]
async fn get_archive(
    State(state): State<ApiState>,
    method: Method,
    Authenticated(call): Authenticated,
    Query(selection): Query<ArchiveSelection>,
) -> Result<Response, ApiError> {
    respond(&state, &call, ("query", &selection.ids), &method).await
}

/// Download a large selection as a ZIP archive
///
/// Like `GET`, for more ids than fit into a URL. It changes nothing.
#[route(post, path = "/archive", tag = "files",
    request_body(content = ArchiveSelection, content_type = "application/x-www-form-urlencoded"),
    responses((status = 200, content_type = "application/zip", description = "The archive.")))]
async fn post_archive(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, ApiError> {
    let bytes = read_body(&headers, body, BodyLimit::JsonList).await?;
    let selection: ArchiveSelection = serde_urlencoded::from_bytes(&bytes)
        .map_err(|_| ApiError::invalid("body", &["ids"], "is required, as a field of a form"))?;
    respond(&state, &call, ("body", &selection.ids), &Method::POST).await
}

async fn respond(
    state: &ApiState,
    call: &Call,
    (location, ids): (&str, &str),
    method: &Method,
) -> Result<Response, ApiError> {
    if ids.split(',').count() > limits::SELECTION_MAX {
        let message = format!("must have at most {} ids", limits::SELECTION_MAX);
        return Err(ApiError::invalid(location, &["ids"], message));
    }
    let items = ids.split(',').map(|id| parse_item(location, "ids", id.trim()));
    let items = items.collect::<Result<_, _>>()?;
    let archive = state.ops.files(call).archive_selection(items).await?;
    let name = archive.name.clone();
    Ok(api_http::archive::respond(archive, &name, method))
}
