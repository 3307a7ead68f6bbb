//! Reading and changing the attributes of files and folders.

use api_files::v1::files::file_id;
use api_files::v1::folders::folder_id;
use api_http::error::ApiError;
use api_http::limits::Cost;
use api_http::response::Tagged;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::Call;
use api_ops::meta::outcome::ItemView;
use api_ops::meta::table::item::ItemId;
use api_types::v1::attribute::{ItemAttributes, UpdateAttributes};
use axum::Json;
use axum::extract::{Path, State};

use crate::present::attribute::{attributes, stored_patch};
use crate::present::seen;
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(get_of_file, patch_of_file)))
        .routes(
            Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(get_of_folder, patch_of_folder)),
        )
}

type AttributesResponse = Tagged<Json<ItemAttributes>>;

fn response(view: ItemView) -> AttributesResponse {
    let revision = seen::revision(&view);
    Tagged(revision, Json(ItemAttributes { attributes: attributes(view.attributes) }))
}

async fn update(
    state: &ApiState,
    call: &Call,
    item: ItemId,
    body: UpdateAttributes,
) -> Result<AttributesResponse, ApiError> {
    let patch = stored_patch(Some(body.attributes));
    Ok(response(state.ops.files(call).set_attributes(item, patch).await?))
}

/// Get a file's attributes
#[route(
    get, path = "/files/{id}/attributes", operation_id = "get_file_attributes",
    tag = "files", params(("id" = String, Path)),
    responses((status = 200, description = "The file's attributes.", body = ItemAttributes)),
)]
async fn get_of_file(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
) -> Result<AttributesResponse, ApiError> {
    Ok(response(state.ops.files(&call).stat(ItemId::File(file_id(&text)?)).await?))
}

/// Change a file's attributes
///
/// A value replaces the key's value, null removes the key, and other keys stay. Requires WRITE.
/// `If-Match` takes the ETag of the file or of its attributes.
#[route(
    patch, path = "/files/{id}/attributes", operation_id = "patch_file_attributes",
    tag = "files", params(("id" = String, Path)),
    request_body = UpdateAttributes,
    responses((status = 200, description = "All of its attributes.", body = ItemAttributes)),
)]
async fn patch_of_file(
    State(state): State<ApiState>,
    Path(text): Path<String>,
    AuthenticatedJson(call, body): AuthenticatedJson<UpdateAttributes>,
) -> Result<AttributesResponse, ApiError> {
    update(&state, &call, ItemId::File(file_id(&text)?), body).await
}

/// Get a folder's attributes
#[route(
    get, path = "/folders/{id}/attributes", operation_id = "get_folder_attributes",
    tag = "folders", params(("id" = String, Path)),
    responses((status = 200, description = "The folder's attributes.", body = ItemAttributes)),
)]
async fn get_of_folder(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
) -> Result<AttributesResponse, ApiError> {
    Ok(response(state.ops.files(&call).stat(folder_id(&call, &text)?).await?))
}

/// Change a folder's attributes
///
/// Works as for a file. The items in the folder do not inherit them.
#[route(
    patch, path = "/folders/{id}/attributes", operation_id = "patch_folder_attributes",
    tag = "folders", params(("id" = String, Path)),
    request_body = UpdateAttributes,
    responses((status = 200, description = "All of its attributes.", body = ItemAttributes)),
)]
async fn patch_of_folder(
    State(state): State<ApiState>,
    Path(text): Path<String>,
    AuthenticatedJson(call, body): AuthenticatedJson<UpdateAttributes>,
) -> Result<AttributesResponse, ApiError> {
    update(&state, &call, folder_id(&call, &text)?, body).await
}
