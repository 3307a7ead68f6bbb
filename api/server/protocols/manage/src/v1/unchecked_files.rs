//! Handlers with which a sharer lists and confirms the files that content rules could not check.

use api_http::error::ApiError;
use api_http::extract;
use api_http::limits::Cost;
use api_http::response::Done;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::content_rules::Unchecked;
use api_ops::meta::command::content_rule::ConfirmUnchecked;
use api_ops::meta::query::content_rule::{FILES_MAX, SharedFile};
use api_types::v1::content_rules::{
    ConfirmUncheckedFiles, UncheckedCause, UncheckedFile, UncheckedFileList,
};
use axum::Json;
use axum::extract::{Path, State};

use super::permissions::target_in_path;
use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.of_api(routes!(list_unchecked_files)))
        .routes(routes!(confirm_unchecked_files))
}

fn present((file, cause): (SharedFile, Unchecked)) -> UncheckedFile {
    let cause = match cause {
        Unchecked::Pending => UncheckedCause::Pending,
        Unchecked::Scanned => UncheckedCause::Scanned,
        Unchecked::Unreadable => UncheckedCause::Unreadable,
    };
    UncheckedFile::new(file.id.to_string(), file.numbered.version.id.to_string(), file.path, cause)
}

/// List the files that content rules could not check
///
/// Returns the unconfirmed ones at or below the resource that the caller can share. While a
/// blocking rule is enabled, guests and the visitors of links do not get them.
#[route(get, path = "/sharing/{resource_type}/{resource_id}/unchecked-files", tag = "permissions",
    responses((status = 200, description = "The files.", body = UncheckedFileList)))]
async fn list_unchecked_files(
    State(state): State<ApiState>,
    Path((kind, id)): Path<(String, String)>,
    Authenticated(call): Authenticated,
) -> Result<Json<UncheckedFileList>, ApiError> {
    let found = state.ops.content_rules().unchecked_files(&call, target_in_path(&kind, &id)?);
    let (files, is_complete) = Box::pin(found).await?;
    let mut list = UncheckedFileList::default();
    list.files = files.into_iter().map(present).collect();
    list.is_complete = is_complete;
    Ok(Json(list))
}

/// Confirm files that content rules could not check
///
/// Lets outsiders get these versions of files at or below the resource, or changes nothing. A rule
/// that matches still applies. Requires READ, and the right to share each file.
#[route(post, path = "/sharing/{resource_type}/{resource_id}/unchecked-files", tag = "permissions",
    request_body = ConfirmUncheckedFiles,
    responses((status = 204, description = "The files are confirmed.")))]
async fn confirm_unchecked_files(
    State(state): State<ApiState>,
    Path((kind, id)): Path<(String, String)>,
    AuthenticatedJson(call, request): AuthenticatedJson<ConfirmUncheckedFiles>,
) -> Result<Done, ApiError> {
    let target = target_in_path(&kind, &id)?;
    if request.files.len() > FILES_MAX {
        let message = format!("must have at most {FILES_MAX} entries");
        return Err(ApiError::invalid("body", &["files"], message));
    }
    let mut files = Vec::new();
    for file in &request.files {
        let id = extract::id("body", "file_id", &file.file_id)?;
        files.push((id, extract::id("body", "version_id", &file.version_id)?));
    }
    state.ops.propose(&call, ConfirmUnchecked { target, files }).await?;
    Ok(Done)
}
