//! PutFile. A save that cannot become the next version is kept as a conflict.

use api_http::extract::broken_body;
use api_ops::OpError;
use api_ops::files::{Edit, EditResult, StagedContent};
use api_ops::meta::Refusal;
use api_ops::meta::command::lock::EditorAction;
use api_ops::meta::outcome::ItemView;
use api_ops::meta::query::editor::EditorFile;
use api_ops::meta::table::item::Body as ItemBody;
use api_ops::meta::table::lock::EditorBase;
use axum::Json;
use axum::body::Body;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use futures_util::StreamExt;
use node_base::Timestamp;
use serde_json::json;

use super::WopiState;
use super::files::with_version;
use super::request::{EditorRequest, WopiError};

pub(super) async fn put_file(
    State(state): State<WopiState>,
    request: EditorRequest,
    body: Body,
) -> Result<Response, WopiError> {
    let (files, file) = (state.ops.files(&request.call), request.grant.file);
    let name = match request.grant.writable_name.clone() {
        Some(name) => name,
        None => match files.stat_for_editor(file).await? {
            EditorFile { can_write: true, name, .. } => name,
            _ => return Err(OpError::from(Refusal::PermissionDenied).into()),
        },
    };
    let content = receive(&state, &request, body).await?;
    let (base, before) = match replaceable(&state, &request).await {
        Ok(current) => (Ok(current.version), Some(current.written_at)),
        Err(OpError::Refused(refusal)) => (Err(refusal), None),
        Err(error) => return Err(error.into()),
    };
    match files.save_edit(content, Edit { file, name, base }).await? {
        EditResult::Saved(view) => saved(&state, &request, view, before).await,
        // After an error, OnlyOffice would keep the document and show it to the next user in place
        // of the file. No user is left who could read the error.
        EditResult::Kept(_) if is_last_save_of_onlyoffice(&request) => {
            Ok(Json(json!({})).into_response())
        }
        EditResult::Kept(reason) => Err(OpError::from(reason).into()),
    }
}

/// Writes the request's body to the drives.
pub(super) async fn receive(
    state: &WopiState,
    request: &EditorRequest,
    body: Body,
) -> Result<StagedContent, WopiError> {
    let mut content = state.ops.files(&request.call).stage().await?;
    // Body limit: File content
    let mut stream = body.into_data_stream();
    while let Some(bytes) = stream.next().await {
        content.push(&bytes.map_err(|_| broken_body())?).await?;
    }
    Ok(content)
}

/// Both editors may send the `X-LOOL` headers, but only Collabora sends `X-COOL`.
fn is_collabora(request: &EditorRequest) -> bool {
    request.header("x-cool-wopi-isautosave").is_some()
}

fn is_last_save_of_onlyoffice(request: &EditorRequest) -> bool {
    request.header("x-lool-wopi-isexitsave") == Some("true") && !is_collabora(request)
}

/// Returns the file if the request's lock and timestamp allow it to replace the current version.
async fn replaceable(state: &WopiState, request: &EditorRequest) -> Result<EditorFile, OpError> {
    let (files, id) = (state.ops.files(&request.call), request.grant.file);
    let file = files.stat_for_editor(id).await?;
    request.require_live_session(&file)?;
    let loaded =
        request.header("x-cool-wopi-timestamp").or(request.header("x-lool-wopi-timestamp"));
    // The timestamp does the work of a lock that has expired or was never taken. WOPI lets an
    // editor fill an empty file.
    let needs_lock = loaded.is_none() && !is_collabora(request) && file.size > 0;
    match file.editor_lock.as_ref().and_then(|lock| lock.editor_id()) {
        None if !needs_lock && !file.is_locked_elsewhere => {}
        Some(lock) if request.header("x-wopi-lock") == Some(lock) => {
            // This also lets a co-editor's write pass the lock.
            files.editor_lock(id, lock.to_owned(), EditorAction::Refresh).await?;
        }
        other => {
            return Err(Refusal::EditorLockMismatch { current: other.map(str::to_owned) }.into());
        }
    }
    let known = request.loaded(&file);
    let is_outdated = match (loaded, file.editor_base) {
        (Some(loaded), _) => loaded.parse().ok() != Some(file.written_at),
        // Collabora omits it when the user chooses to overwrite, but also after a failed upload.
        (None, Some(base)) if is_collabora(request) => {
            known != file.written_at && base.reported != Some(file.written_at)
        }
        (None, _) if file.size == 0 => false,
        // Other editors never send it, and do not ask their user before they save again.
        (None, Some(_)) => known != file.written_at,
        (None, None) => known != file.written_at || file.is_written_under_editor_lock(),
    };
    if is_outdated {
        if is_collabora(request) {
            let base = EditorBase { loaded: known, reported: Some(file.written_at) };
            files.set_editor_base(id, base).await;
        }
        return Err(Refusal::PreconditionFailed.into());
    }
    Ok(file)
}

async fn saved(
    state: &WopiState,
    request: &EditorRequest,
    view: Box<ItemView>,
    before: Option<Timestamp>,
) -> Result<Response, WopiError> {
    let (files, file) = (state.ops.files(&request.call), request.grant.file);
    let current = files.stat_for_editor(file).await?;
    let version = match view.item.map(|item| item.body) {
        Some(ItemBody::File(written)) => written.version_id,
        _ => current.version,
    };
    // If another write followed at once, the editor must not take that one for its own.
    let written_at = before.filter(|_| version != current.version).unwrap_or(current.written_at);
    files.set_editor_base(file, EditorBase::saved(written_at)).await;
    let response = Json(json!({"LastModifiedTime": written_at.to_string()})).into_response();
    Ok(with_version(response, version))
}
