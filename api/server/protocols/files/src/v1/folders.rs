//! Creating, renaming and deleting folders.

use api_http::error::ApiError;
use api_http::extract::{Query, id, not_null, path_id};
use api_http::limits::Cost;
use api_http::response::{CreatedAs, Done, Tagged};
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::Call;
use api_ops::files::ItemUpdate;
use api_ops::meta::command::ParentRef;
use api_ops::meta::outcome::{ItemView, ResourceKind};
use api_ops::meta::query::item;
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::item::ItemId;
use api_types::v1::DeleteQuery;
use api_types::v1::folders::{Ancestor, AncestorList, CreateFolder, Folder, PatchFolder};
use api_types::v1::jobs::Job;
use axum::Json;
use axum::extract::{Path, State};
use axum::response::Response;

use super::files::restore;
use super::place;
use super::prefer::{Prefer, respond};
use crate::present::attribute::stored_patch;
use crate::present::item::item_id;
use crate::present::seen as present;
use crate::present::seen::Seen;
use crate::present::sender::sender;
use crate::state::FileState;

pub(crate) fn routes() -> Routes<FileState> {
    Routes::default()
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(create)))
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(get, patch, delete)))
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(ancestors)))
}

/// Parses a folder id in the path, where `root` is the folder to which the token is limited.
pub fn folder_id(call: &Call, text: &str) -> Result<ItemId, ApiError> {
    path_id(&place::expand_root(place::root(call), text), ResourceKind::Folder).map(ItemId::Folder)
}

/// A folder as JSON, with its ETag.
pub type FolderResponse = Tagged<Json<Seen<Folder>>>;

pub fn folder_response(call: &Call, view: &ItemView) -> FolderResponse {
    Tagged(present::revision(view), Json(present::folder(call.tenant(), view)))
}

/// List the folders above a folder
///
/// Unlike getting each of them, this records an administrator's override only for the folder
/// itself.
#[route(
    get, path = "/folders/{id}/ancestors", operation_id = "list_folder_ancestors",
    tag = "folders", params(("id" = String, Path)),
    responses((status = 200, description = "The folders above it.", body = AncestorList)),
)]
async fn ancestors(
    State(state): State<FileState>,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
) -> Result<Json<AncestorList>, ApiError> {
    let folder = folder_id(&call, &text)?;
    let found =
        state.ops.query(&call, move |tables, viewer| item::ancestors(tables, viewer, folder));
    let ancestors = found.await?.into_iter().map(|(target, name)| match target {
        Target::Share(_) => Ancestor { id: "root".to_owned(), name },
        Target::Item(id) => Ancestor { id: item_id(id), name },
    });
    Ok(Json(AncestorList { ancestors: ancestors.collect() }))
}

/// Get a folder
#[route(
    get, path = "/folders/{id}", operation_id = "get_folder",
    tag = "folders", params(("id" = String, Path)),
    responses((status = 200, description = "The folder.", body = Folder)),
)]
async fn get(
    State(state): State<FileState>,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
) -> Result<FolderResponse, ApiError> {
    let view = state.ops.files(&call).stat(folder_id(&call, &text)?).await?;
    let mut response = folder_response(&call, &view);
    if let Seen::Whole(folder) = &mut response.1.0 {
        folder.sender = sender(&state.ops, call.tenant(), view.id).await?;
    }
    Ok(response)
}

/// Create a folder
#[route(
    post, path = "/folders", operation_id = "create_folder",
    tag = "folders", request_body = CreateFolder,
    responses((status = 201, description = "The new folder.", body = Folder)),
)]
async fn create(
    State(state): State<FileState>,
    AuthenticatedJson(call, body): AuthenticatedJson<CreateFolder>,
) -> Result<CreatedAs<FolderResponse>, ApiError> {
    let parent = ParentRef {
        share: id("body", "share_id", &body.share_id)?,
        parent: place::parent(place::root(&call), "parent_id", body.parent_id.as_deref())?,
    };
    let (files, patch) = (state.ops.files(&call), stored_patch(body.attributes));
    let view = files.create_folder_with_attributes(parent, body.name, patch).await?;
    Ok(CreatedAs(folder_response(&call, &view)))
}

/// Rename or restore a folder
#[route(
    patch, path = "/folders/{id}", operation_id = "patch_folder",
    tag = "folders", params(("id" = String, Path)),
    request_body = PatchFolder,
    responses((status = 200, description = "The updated folder.", body = Folder)),
)]
async fn patch(
    State(state): State<FileState>,
    Path(text): Path<String>,
    AuthenticatedJson(call, body): AuthenticatedJson<PatchFolder>,
) -> Result<FolderResponse, ApiError> {
    let folder = folder_id(&call, &text)?;
    let update = ItemUpdate {
        name: not_null("name", body.name)?,
        restore: restore(body.is_deleted)?,
        ..ItemUpdate::default()
    };
    let files = state.ops.files(&call);
    let view = files.with_attributes(files.update(folder, update).await?).await?;
    Ok(folder_response(&call, &view))
}

/// Delete a folder and its contents
///
/// Moves the folder to the trash, or deletes it permanently with `permanent=true`.
#[route(
    delete, path = "/folders/{id}", operation_id = "delete_folder",
    tag = "folders", params(("id" = String, Path), DeleteQuery, Prefer),
    responses(
        (status = 204, description = "The folder was deleted."),
        (status = 202, description = "The job, with `Prefer: respond-async`.", body = Job),
    ),
)]
async fn delete(
    State(state): State<FileState>,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
    Query(query): Query<DeleteQuery>,
    Prefer(completion): Prefer,
) -> Result<Response, ApiError> {
    let (files, folder) = (state.ops.files(&call), folder_id(&call, &text)?);
    let execution = match query.permanent {
        true => files.start_purge(folder, completion).await?,
        false => files.start_delete(folder, completion).await?,
    };
    Ok(respond(execution.map(|()| Done)))
}
