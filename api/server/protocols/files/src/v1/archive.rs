//! Downloads a folder as a ZIP archive.

use api_http::error::ApiError;
use api_http::extract::{Query, invalid_query};
use api_http::limits::Cost;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::Authenticated;
use api_ops::meta::table::item::ItemId;
use api_types::v1::download::ArchiveQuery;
use axum::extract::{Path, State};
use axum::response::Response;
use http::Method;

use super::listing::folder_ref;
use crate::state::FileState;

/// The ids in one selection. This many fit into the longest URL.
const SELECTION_MAX: usize = 500;

pub(crate) fn routes() -> Routes<FileState> {
    Routes::default()
        .routes(Cost::CONTENT.for_narrowed_tokens().of_api(routes!(get_folder_content)))
}

/// Download a folder as a ZIP archive
///
/// The archive contains everything below the folder that the caller can read, or the children named
/// in `ids`. The id `root` means the root of the share given in `share_id`. The archive is streamed
/// without a `Content-Length` and does not support ranges. If an error occurs, the response is
/// aborted before the archive's central directory.
#[route(
    get, path = "/folders/{id}/content", tag = "folders",
    params(("id" = String, Path), ArchiveQuery),
    responses((status = 200, content_type = "application/zip", description = "The archive.")),
)]
async fn get_folder_content(
    State(state): State<FileState>,
    method: Method,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
    Query(query): Query<ArchiveQuery>,
) -> Result<Response, ApiError> {
    let folder = folder_ref(&call, &text, query.share_id.as_deref())?;
    let selection = query.ids.as_deref().map(parse_selection).transpose()?;
    let archive = state.ops.files(&call).archive(folder, selection.unwrap_or_default()).await?;
    let name = archive.name.clone();
    Ok(api_http::archive::respond(archive, &name, &method))
}

fn parse_selection(ids: &str) -> Result<Vec<ItemId>, ApiError> {
    if ids.split(',').count() > SELECTION_MAX {
        return Err(invalid_query("ids", &format!("must have at most {SELECTION_MAX} ids")));
    }
    let parse = |id: &str| {
        let parsed = id.parse().map(ItemId::File).or_else(|_| id.parse().map(ItemId::Folder));
        parsed.map_err(|_| invalid_query("ids", "must be file or folder ids, separated by commas"))
    };
    ids.split(',').map(str::trim).map(parse).collect()
}
