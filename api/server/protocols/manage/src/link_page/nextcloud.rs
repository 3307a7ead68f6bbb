//! The addresses that Nextcloud gives a link, so that an imported link keeps working.

use api_http::error::ApiError;
use api_http::extract::Query;
use api_http::limits::Cost;
use api_types::v1::error::ErrorCode;
use api_types::v1::links::LinkContentQuery;
use axum::Router;
use axum::extract::{Path, State};
use axum::response::{Redirect, Response};
use axum::routing::get;
use http::{HeaderMap, Method, Uri};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;

use super::{KEY_ESCAPES, Visit, content};
use crate::state::ApiState;

pub(super) fn routes() -> Router<ApiState> {
    let redirect = Cost::METADATA.for_visitors();
    Router::new()
        .route("/s/{key}/download", Cost::CONTENT.for_visitors().of(get(download)))
        .route("/s/{key}/download/{name}", redirect.of(get(to_short_form)))
        .route("/index.php/s/{key}", redirect.of(get(to_short_form)))
        .route("/index.php/s/{key}/", redirect.of(get(to_short_form)))
        .route("/index.php/s/{key}/download", redirect.of(get(to_short_form)))
        .route("/index.php/s/{key}/download/{name}", redirect.of(get(to_short_form)))
        .route("/s/{key}/preview", redirect.of(get(to_download)))
        .route("/index.php/s/{key}/preview", redirect.of(get(to_download)))
        .route("/public.php/dav/files/{key}", redirect.of(get(to_download)))
        .route("/public.php/dav/files/{key}/", redirect.of(get(to_download)))
        .route("/public.php/dav/files/{key}/{*path}", redirect.of(get(to_download)))
}

/// Redirects a direct link, which may name an item below the linked folder.
async fn to_download(
    State(state): State<ApiState>,
    Path(parts): Path<Vec<String>>,
) -> Result<Redirect, ApiError> {
    let key = parts.first().ok_or_else(|| ApiError::new(ErrorCode::NotFound, ""))?;
    let key = utf8_percent_encode(key, KEY_ESCAPES);
    let path = parts.get(1).map(|path| utf8_percent_encode(path, NON_ALPHANUMERIC));
    let query = path.map(|path| format!("?path={path}")).unwrap_or_default();
    Ok(Redirect::to(&format!("{}/s/{key}/download{query}", state.path_prefix())))
}

/// Redirects to `/s/{key}` or its download, because a session's cookie applies only there. The name
/// after `download` is only for programs that name the file by its URL.
async fn to_short_form(
    State(state): State<ApiState>,
    Path(parts): Path<Vec<String>>,
    uri: Uri,
) -> Result<Redirect, ApiError> {
    let key = parts.first().ok_or_else(|| ApiError::new(ErrorCode::NotFound, ""))?;
    let is_download = parts.len() > 1 || uri.path().ends_with(&format!("{key}/download"));
    let route = if is_download { "/download" } else { "" };
    let query = uri.query().map(|query| format!("?{query}")).unwrap_or_default();
    let key = utf8_percent_encode(key, KEY_ESCAPES);
    Ok(Redirect::to(&format!("{}/s/{key}{route}{query}", state.path_prefix())))
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct DownloadQuery {
    /// A folder below the linked one.
    path: String,
    /// One item in that folder.
    files: String,
}

async fn download(
    visit: Visit,
    Query(DownloadQuery { path, files }): Query<DownloadQuery>,
    method: Method,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let query = LinkContentQuery { path: Some(format!("{path}/{files}")), inline: None };
    content(visit, Query(query), method, headers).await
}
