//! Moving and copying files and folders.

use api_ops::files::Destination;
use api_ops::meta::table::item::ItemId;
use api_types::v1::files::File;
use api_types::v1::folders::{Folder, Target};
use axum::extract::{Path, State};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::files::{FileResponse, file_id, file_response};
use super::folders::{FolderResponse, folder_id, folder_response};
use super::place;
use crate::answer::CreatedAs;
use crate::error::ApiError;
use crate::extract::{AuthenticatedJson, id};
use crate::state::ApiState;

pub(crate) fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(copy_file))
        .routes(routes!(move_file))
        .routes(routes!(copy_folder))
        .routes(routes!(move_folder))
}

fn destination(target: Target) -> Result<Destination, ApiError> {
    let share = target.target_share_id.as_deref();
    Ok(Destination {
        share: share.map(|share| id("body", "target_share_id", share)).transpose()?,
        folder: place::parent("target_folder_id", target.target_folder_id.as_deref())?,
        name: target.name,
    })
}

/// Copy a file
///
/// The copy shares its stored content with the original, so no data is transferred.
#[utoipa::path(
    post, path = "/files/{id}/copy", operation_id = "copy_file",
    tag = "files", params(("id" = String, Path)),
    request_body = Target,
    responses((status = 201, description = "The copy.", body = File)),
)]
async fn copy_file(
    State(state): State<ApiState>,
    Path(text): Path<String>,
    AuthenticatedJson(call, body): AuthenticatedJson<Target>,
) -> Result<CreatedAs<FileResponse>, ApiError> {
    let item = ItemId::File(file_id(&text)?);
    let view = state.ops.files(&call).copy(item, destination(body)?).await?;
    Ok(CreatedAs(file_response(&call, &view)))
}

/// Move a file
///
/// The file keeps its id, also in another share.
#[utoipa::path(
    post, path = "/files/{id}/move", operation_id = "move_file",
    tag = "files", params(("id" = String, Path)),
    request_body = Target,
    responses((status = 200, description = "The file at its new location.", body = File)),
)]
async fn move_file(
    State(state): State<ApiState>,
    Path(text): Path<String>,
    AuthenticatedJson(call, body): AuthenticatedJson<Target>,
) -> Result<FileResponse, ApiError> {
    let item = ItemId::File(file_id(&text)?);
    let view = state.ops.files(&call).move_item(item, destination(body)?).await?;
    Ok(file_response(&call, &view))
}

/// Copy a folder and its contents
///
/// The copies share their stored content with the originals, so no data is transferred.
#[utoipa::path(
    post, path = "/folders/{id}/copy", operation_id = "copy_folder",
    tag = "folders", params(("id" = String, Path)),
    request_body = Target,
    responses((status = 201, description = "The copy.", body = Folder)),
)]
async fn copy_folder(
    State(state): State<ApiState>,
    Path(text): Path<String>,
    AuthenticatedJson(call, body): AuthenticatedJson<Target>,
) -> Result<CreatedAs<FolderResponse>, ApiError> {
    let view = state.ops.files(&call).copy(folder_id(&text)?, destination(body)?).await?;
    Ok(CreatedAs(folder_response(&call, &view)))
}

/// Move a folder and its contents
///
/// The folder and everything in it keep their ids, also in another share.
#[utoipa::path(
    post, path = "/folders/{id}/move", operation_id = "move_folder",
    tag = "folders", params(("id" = String, Path)),
    request_body = Target,
    responses((status = 200, description = "The folder at its new location.", body = Folder)),
)]
async fn move_folder(
    State(state): State<ApiState>,
    Path(text): Path<String>,
    AuthenticatedJson(call, body): AuthenticatedJson<Target>,
) -> Result<FolderResponse, ApiError> {
    let view = state.ops.files(&call).move_item(folder_id(&text)?, destination(body)?).await?;
    Ok(folder_response(&call, &view))
}
