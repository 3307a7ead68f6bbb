//! Moving and copying files and folders.

use api_files::v1::files::{file_id, file_response};
use api_files::v1::folders::{folder_id, folder_response};
use api_files::v1::place;
use api_files::v1::prefer::{Prefer, respond};
use api_http::error::ApiError;
use api_http::extract::id;
use api_http::limits::Cost;
use api_http::response::CreatedAs;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::AuthenticatedJson;
use api_ops::files::{Destination, Files};
use api_ops::jobs::Execution;
use api_ops::meta::outcome::ItemView;
use api_ops::meta::table::item::{ItemId, Parent};
use api_types::v1::files::File;
use api_types::v1::folders::{Folder, Target};
use api_types::v1::jobs::Job;
use axum::extract::{Path, State};
use axum::response::Response;

use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(copy_file)))
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(move_file)))
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(copy_folder)))
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(move_folder)))
}

pub(super) fn destination(root: Parent, target: Target) -> Result<Destination, ApiError> {
    let share = target.target_share_id.as_deref();
    Ok(Destination {
        share: share.map(|share| id("body", "target_share_id", share)).transpose()?,
        folder: place::parent(root, "target_folder_id", target.target_folder_id.as_deref())?,
        name: target.name,
    })
}

/// Copy a file
///
/// The copy shares its stored content with the original, so no data is transferred.
#[route(
    post, path = "/files/{id}/copy", operation_id = "copy_file",
    tag = "files", params(("id" = String, Path), Prefer),
    request_body = Target,
    responses(
        (status = 201, description = "The copy.", body = File),
        (status = 202, description = "The job, with `Prefer: respond-async`.", body = Job),
    ),
)]
async fn copy_file(
    State(state): State<ApiState>,
    Path(text): Path<String>,
    Prefer(completion): Prefer,
    AuthenticatedJson(call, body): AuthenticatedJson<Target>,
) -> Result<Response, ApiError> {
    let item = ItemId::File(file_id(&text)?);
    let files = state.ops.files(&call);
    let to = destination(place::root(&call), body)?;
    let execution = files.start_copy(item, to, completion).await?;
    let execution = with_attributes(files, execution).await?;
    Ok(respond(execution.map(|view| CreatedAs(file_response(&call, &view)))))
}

/// Move a file
///
/// The file keeps its id, also in another share.
#[route(
    post, path = "/files/{id}/move", operation_id = "move_file",
    tag = "files", params(("id" = String, Path), Prefer),
    request_body = Target,
    responses(
        (status = 200, description = "The file at its new location.", body = File),
        (status = 202, description = "The job, with `Prefer: respond-async`.", body = Job),
    ),
)]
async fn move_file(
    State(state): State<ApiState>,
    Path(text): Path<String>,
    Prefer(completion): Prefer,
    AuthenticatedJson(call, body): AuthenticatedJson<Target>,
) -> Result<Response, ApiError> {
    let item = ItemId::File(file_id(&text)?);
    let files = state.ops.files(&call);
    let to = destination(place::root(&call), body)?;
    let execution = files.start_move(item, to, completion).await?;
    let execution = with_attributes(files, execution).await?;
    Ok(respond(execution.map(|view| file_response(&call, &view))))
}

/// Copy a folder and its contents
///
/// A large folder is copied by a job, and is read-only meanwhile. The copy appears atomically.
/// The copies share their stored content with the originals, so no data is transferred. What the
/// caller cannot read is left out.
#[route(
    post, path = "/folders/{id}/copy", operation_id = "copy_folder",
    tag = "folders", params(("id" = String, Path), Prefer),
    request_body = Target,
    responses(
        (status = 201, description = "The copy.", body = Folder),
        (status = 202, description = "The job, with `Prefer: respond-async`.", body = Job),
    ),
)]
async fn copy_folder(
    State(state): State<ApiState>,
    Path(text): Path<String>,
    Prefer(completion): Prefer,
    AuthenticatedJson(call, body): AuthenticatedJson<Target>,
) -> Result<Response, ApiError> {
    let files = state.ops.files(&call);
    let (item, to) = (folder_id(&call, &text)?, destination(place::root(&call), body)?);
    let execution = files.start_copy(item, to, completion).await?;
    let execution = with_attributes(files, execution).await?;
    Ok(respond(execution.map(|view| CreatedAs(folder_response(&call, &view)))))
}

/// Move a folder and its contents
///
/// The folder and everything in it keep their ids, also in another share. A large folder is moved
/// to another share by a job, and is read-only meanwhile.
#[route(
    post, path = "/folders/{id}/move", operation_id = "move_folder",
    tag = "folders", params(("id" = String, Path), Prefer),
    request_body = Target,
    responses(
        (status = 200, description = "The folder at its new location.", body = Folder),
        (status = 202, description = "The job, with `Prefer: respond-async`.", body = Job),
    ),
)]
async fn move_folder(
    State(state): State<ApiState>,
    Path(text): Path<String>,
    Prefer(completion): Prefer,
    AuthenticatedJson(call, body): AuthenticatedJson<Target>,
) -> Result<Response, ApiError> {
    let files = state.ops.files(&call);
    let (item, to) = (folder_id(&call, &text)?, destination(place::root(&call), body)?);
    let execution = files.start_move(item, to, completion).await?;
    let execution = with_attributes(files, execution).await?;
    Ok(respond(execution.map(|view| folder_response(&call, &view))))
}

async fn with_attributes(
    files: Files<'_>,
    mut execution: Execution<ItemView>,
) -> Result<Execution<ItemView>, ApiError> {
    if let Execution::Done(view) = &mut execution {
        files.add_attributes(vec![view]).await?;
    }
    Ok(execution)
}
