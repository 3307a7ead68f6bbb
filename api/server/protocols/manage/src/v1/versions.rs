//! Listing, restoring and deleting the versions of a file.

use api_files::v1::files::{FileResponse, file_id, file_response};
use api_http::error::ApiError;
use api_http::extract::{Query, bounds, path_id};
use api_http::limits::Cost;
use api_http::response::Done;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::Authenticated;
use api_ops::meta::outcome::ResourceKind;
use api_types::v1::PageQuery;
use api_types::v1::files::File;
use api_types::v1::versions::VersionList;
use axum::Json;
use axum::extract::{Path, State};
use node_base::limits;

use crate::present::seen as present;
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.for_narrowed_tokens().of_api(routes!(list)))
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(restore)))
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(delete)))
}

/// List a file's versions
///
/// The newest version comes first.
#[route(
    get, path = "/files/{id}/versions", operation_id = "list_versions", tag = "versions",
    params(("id" = String, Path), PageQuery),
    responses((status = 200, description = "A page of versions.", body = VersionList)),
)]
async fn list(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
    Query(page): Query<PageQuery>,
) -> Result<Json<VersionList>, ApiError> {
    let file = file_id(&text)?;
    let (offset, limit) = bounds(page.limit, page.offset, limits::PAGE_MAX)?;
    let page = state.ops.files(&call).list_versions(file, offset, limit).await?;
    let mut versions: Vec<_> = page.items.iter().map(present::version).collect();
    // A visitor only ever sends the first version.
    if let Some(oldest) = versions.last_mut() {
        let sender = state.ops.links().version_sender(call.tenant(), file, oldest.created_at.0);
        oldest.sender = sender.await?.map(crate::present::link::sender);
    }
    Ok(Json(VersionList { versions, total: page.total }))
}

/// Restore an earlier version
///
/// Adds a new current version with the content of the earlier one. Later versions are kept.
#[route(
    post, path = "/files/{id}/versions/{number}/restore", operation_id = "restore_version",
    tag = "versions", params(("id" = String, Path), ("number" = u32, Path)),
    responses((status = 200, description = "The file with its new version.", body = File)),
)]
async fn restore(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Path((text, number)): Path<(String, String)>,
) -> Result<FileResponse, ApiError> {
    let (file, number) = (file_id(&text)?, path_id(&number, ResourceKind::Version)?);
    let files = state.ops.files(&call);
    let view = files.with_attributes(files.restore_version(file, number).await?).await?;
    Ok(file_response(&call, &view))
}

/// Permanently delete a version
///
/// The current version cannot be deleted.
#[route(
    delete, path = "/files/{id}/versions/{number}", operation_id = "delete_version",
    tag = "versions", params(("id" = String, Path), ("number" = u32, Path)),
    responses((status = 204, description = "The version was deleted.")),
)]
async fn delete(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Path((text, number)): Path<(String, String)>,
) -> Result<Done, ApiError> {
    let (file, number) = (file_id(&text)?, path_id(&number, ResourceKind::Version)?);
    state.ops.files(&call).delete_version(file, number).await?;
    Ok(Done)
}
