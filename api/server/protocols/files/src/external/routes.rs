//! The JSON routes of a link, which need no account.

use api_http::body_limit::BodyLimit;
use api_http::error::ApiError;
use api_http::extract::{Query, idempotency_key, parse_json, read_body};
use api_http::form::Form;
use api_http::limits::Cost;
use api_http::response::Created;
use api_http::routing::{Routes, route, routes};
use api_types::v1::links::{
    LinkBatchItem, LinkBatchResults, LinkContentQuery, LinkCredentials, LinkInfo, LinkItemList,
    LinkItemsQuery, LinkSession, LinkUploadForm, LinkUploadResult,
};
use axum::Json;
use axum::body::Body;
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use http::{HeaderMap, Method, StatusCode};

use super::{FormSource, Visitor};
use crate::state::FileState;

pub(crate) fn routes() -> Routes<FileState> {
    Routes::default()
        .routes(Cost::METADATA.for_visitors().of_api(routes!(describe_link)))
        .routes(Cost::WRITE.for_visitors().of_api(routes!(authenticate_to_link)))
        .routes(Cost::LIST.for_visitors().of_api(routes!(list_link_items)))
        .routes(Cost::CONTENT.for_visitors().of_api(routes!(get_link_content)))
        .routes(Cost::CONTENT.for_visitors().of_api(routes!(upload_to_link)))
        .routes(Cost::CONTENT.for_visitors().of_api(routes!(upload_batch_to_link)))
}

/// Describe a link to a visitor
///
/// `token` is the link's token or short code. Counts nothing. Every route of a link responds with
/// 404 if the link is unknown or revoked, 410 if it has expired, is used up or its item is in the
/// trash, and 403 if it is disabled or not for the client's network.
#[route(get, path = "/external/{token}", tag = "links", security(()),
    responses((status = 200, description = "The link and what it asks for.", body = LinkInfo)))]
async fn describe_link(
    State(state): State<FileState>,
    Path(token): Path<String>,
    visitor: Visitor,
) -> Result<Json<LinkInfo>, ApiError> {
    Ok(Json(super::info(&state, &visitor, &token).await?))
}

/// Start a visitor session
///
/// Returns a session for 8 hours, and sets it as a cookie. A wrong password or code is 401, and an
/// address that is not allowed 403. After ten failures within ten minutes, a client gets 429.
#[route(post, path = "/external/{token}/auth", tag = "links", security(()),
    request_body = LinkCredentials,
    responses(
        (status = 200, description = "A session that has access.", body = LinkSession),
        (status = 202, description = "A session that must still prove `next`.", body = LinkSession),
    ))]
async fn authenticate_to_link(
    State(state): State<FileState>,
    Path(token): Path<String>,
    visitor: Visitor,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, ApiError> {
    let body = read_body(&headers, body, BodyLimit::SignIn).await?;
    let credentials = if body.is_empty() { LinkCredentials::default() } else { parse_json(&body)? };
    let session = super::sign_in(&state, &visitor, &token, credentials).await?;
    let mut cookies = HeaderMap::new();
    super::set_session_cookies(&state, &token, &session, &mut cookies);
    let status = if session.next.is_none() { StatusCode::OK } else { StatusCode::ACCEPTED };
    Ok((status, cookies, Json(session)).into_response())
}

/// List a linked folder
///
/// Counts one view per session, or per request without a session. A drop zone responds with 403.
#[route(get, path = "/external/{token}/items", tag = "links", security(()),
    params(LinkItemsQuery),
    responses((status = 200, description = "A page of items.", body = LinkItemList)))]
async fn list_link_items(
    State(state): State<FileState>,
    Path(token): Path<String>,
    visitor: Visitor,
    Query(query): Query<LinkItemsQuery>,
) -> Result<Json<LinkItemList>, ApiError> {
    Ok(Json(super::items(&state, &visitor, &token, query, false).await?.0))
}

/// Download through a link
///
/// Sends a file, with ranges, or a folder as a ZIP archive. A session's first request for a file
/// version counts as a download, and covers three times the file's size. Without a session, and
/// for an archive, every request counts. HEAD counts nothing.
///
/// A VIEW link sends a photo as a copy of at most 1600 pixels, and text, audio, video and other
/// images as they are. It responds with 403 for all other files, including PDFs, which its page
/// shows as images.
#[route(get, path = "/external/{token}/content", tag = "links", security(()),
    params(LinkContentQuery),
    responses(
        (status = 200, content_type = "application/octet-stream", description = "The content."),
        (status = 206, content_type = "application/octet-stream", description = "The ranges."),
        (status = 304, description = "The version matches `If-None-Match`."),
    ))]
async fn get_link_content(
    State(state): State<FileState>,
    Path(token): Path<String>,
    visitor: Visitor,
    method: Method,
    Query(query): Query<LinkContentQuery>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    super::content(&state, &visitor, &token, query, &method, &headers).await
}

/// Upload files to a drop zone
///
/// A file or folder whose name is taken is stored under a numbered name, and the response does not
/// show it. Nothing is added to a folder that the batch did not make. System files inside folders,
/// such as `.DS_Store`, are skipped. If a part is refused, those before it stay stored.
///
/// A field `client_modified_at`, in RFC 3339, sets the modification time of the next file.
/// A field `answer`, of at most 200 characters, answers the link's question for the files after it.
///
/// With a random `Idempotency-Key` of at least 16 characters, a retry within 24 hours stores no
/// file twice.
#[route(post, path = "/external/{token}/upload", tag = "links", security(()),
    request_body(content = LinkUploadForm, content_type = "multipart/form-data"),
    responses((status = 201, description = "The received files.", body = LinkUploadResult)))]
async fn upload_to_link(
    State(state): State<FileState>,
    Path(token): Path<String>,
    visitor: Visitor,
    headers: HeaderMap,
    form: Form,
) -> Result<Created<LinkUploadResult>, ApiError> {
    let source = FormSource::Api { idempotency_key: idempotency_key(&headers)? };
    let received = super::upload(&state, &visitor, &token, source, form).await?;
    Ok(Created(LinkUploadResult { files: received.files }))
}

/// The multipart form of a batch for a drop zone, with its parts in this order.
#[derive(utoipa::ToSchema)]
#[allow(dead_code, reason = "it only describes the form")]
struct LinkBatchForm {
    /// The sender's name, of at most 80 characters.
    sender_name: Option<String>,
    /// The answer to the link's question, of at most 200 characters.
    answer: Option<String>,
    /// A random text of 16 to 128 bytes. Requests with the same text and sender add to the same
    /// folders, also those for single files.
    batch: Option<String>,
    /// The files as a JSON array of at most 1 MiB.
    #[schema(max_items = 1000)]
    items: Vec<LinkBatchItem>,
    /// One part per item with its content, in the order of `items`.
    #[schema(value_type = Vec<String>, format = Binary)]
    content: Vec<Vec<u8>>,
}

/// Upload many small files to a drop zone
///
/// Takes up to 1,000 files and 64 MiB. Each file gets its own result, and the accepted files are
/// committed together. Taken names and the link's limits apply as for a single file. System files,
/// such as `.DS_Store`, are skipped.
///
/// With a random `Idempotency-Key` of at least 16 characters, a retry within 24 hours gets the
/// first results and stores no file twice.
#[route(post, path = "/external/{token}/upload/batch", tag = "links", security(()),
    request_body(content = LinkBatchForm, content_type = "multipart/form-data"),
    responses((status = 200, description = "One result per file.", body = LinkBatchResults)))]
async fn upload_batch_to_link(
    State(state): State<FileState>,
    Path(token): Path<String>,
    visitor: Visitor,
    headers: HeaderMap,
    form: Form,
) -> Result<Json<LinkBatchResults>, ApiError> {
    let upload = super::batch::upload(&state, &visitor, &token, idempotency_key(&headers)?, form);
    Ok(Json(Box::pin(upload).await?))
}
