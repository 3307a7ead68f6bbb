//! Lists the upload sessions that reserve a user's quota.

use api_http::error::ApiError;
use api_http::extract::{Query, bounds, part};
use api_http::limits::Cost;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::Authenticated;
use api_ops::meta::query::upload::{OpenUploadView, list_open};
use api_types::Time;
use api_types::v1::PageQuery;
use api_types::v1::uploads::{OpenUpload, OpenUploadList};
use axum::Json;
use axum::extract::State;
use node_base::limits;

use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default().routes(Cost::LIST.for_narrowed_tokens().of_api(routes!(list_open_uploads)))
}

/// List the caller's open uploads
///
/// Includes the sessions of the caller's tokens and links. `DELETE /uploads/{id}` cancels one.
///
/// A token with a `resource` or `permissions` gets the sessions within that limit that tokens from
/// the same key or app password used last. Without `READ`, it gets only those that it used itself.
#[route(get, path = "/users/me/uploads", tag = "uploads", params(PageQuery),
    responses((status = 200, description = "A page of sessions.", body = OpenUploadList)))]
async fn list_open_uploads(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Query(query): Query<PageQuery>,
) -> Result<Json<OpenUploadList>, ApiError> {
    let range = bounds(query.limit, query.offset, limits::PAGE_MAX)?;
    let (views, total) = part(state.ops.query(&call, list_open).await?, range);
    let mut page = OpenUploadList::default();
    page.uploads = views.into_iter().map(present).collect();
    page.total = total;
    Ok(Json(page))
}

fn present(view: OpenUploadView) -> OpenUpload {
    let mut shown = OpenUpload::default();
    shown.session_id = view.id.to_string();
    shown.share_id = view.upload.share.to_string();
    shown.file_name = view.name;
    shown.file_size = view.upload.size;
    shown.last_active_at = Time(view.upload.active_at);
    shown.expires_at = Time(view.upload.expires_at());
    shown
}
