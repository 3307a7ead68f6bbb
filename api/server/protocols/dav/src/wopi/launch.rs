//! Opens a file in the editor: the API that issues access tokens.

use api_http::error::ApiError;
use api_http::extract::path_id;
use api_http::limits::Cost;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::Authenticated;
use api_identity::state::IdentityState;
use api_ops::Call;
use api_ops::editor::EditorGrant;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::{Scope, UserCaller};
use api_types::v1::editor::{EditorFormats, EditorSession};
use axum::Json;
use axum::extract::{FromRef, Path, State};
use axum::response::{IntoResponse, Response};
use http::header;
use node_base::{Duration, FileId};

use super::WopiState;
use super::discovery::AGE_MAX;

/// Editors cannot renew a token, so it lasts a working day.
const TOKEN_LIFETIME: Duration = Duration::from_secs(10 * 3_600);

pub fn api_routes<S>() -> Routes<S>
where
    S: AsRef<IdentityState> + Clone + Send + Sync + 'static,
    WopiState: FromRef<S>,
{
    Routes::default()
        .routes(Cost::LIST.of_api(routes!(get_editor_formats)))
        .routes(routes!(open_in_editor))
}

/// Returns the URL that identifies a file to the editor's server.
pub(super) fn source_url(state: &WopiState, file: FileId) -> String {
    format!("{}/wopi/files/{file}", super::host_url(state))
}

pub(super) fn host_page_url(state: &WopiState, file: FileId) -> String {
    format!("{}/wopi/edit/{file}", state.public_url.trim_end_matches('/'))
}

/// List the file types of the office editor
#[route(get, path = "/editor/formats", tag = "editor",
    responses((status = 200, description = "The file types.", body = EditorFormats)))]
async fn get_editor_formats(
    State(state): State<WopiState>,
    Authenticated(_call): Authenticated,
) -> Result<Json<EditorFormats>, ApiError> {
    if state.editor.settings().discovery_url.is_none() {
        return Ok(Json(EditorFormats::default()));
    }
    let discovery = state.editor.discovery(&state.world, AGE_MAX).await?;
    let view = discovery.view.keys().filter(|extension| !discovery.edit.contains_key(*extension));
    let edit = discovery.edit.keys().cloned().collect();
    Ok(Json(EditorFormats { edit, view: view.cloned().collect() }))
}

/// Open a file in the office editor
///
/// Requires READ. The editor is read-only without WRITE, or while the file is locked outside the
/// editor. Responds with 409 if no editor is set up, and 422 if it does not open the file's type.
#[route(post, path = "/files/{id}/editor", tag = "editor",
    responses((status = 200, description = "The editor session.", body = EditorSession)))]
async fn open_in_editor(
    State(state): State<WopiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Response, ApiError> {
    let (_, session) = start_session(&state, &call, &id).await?;
    Ok(([(header::CACHE_CONTROL, "no-store")], Json(session)).into_response())
}

/// Returns the file's name and a session for it.
pub(super) async fn start_session(
    state: &WopiState,
    call: &Call,
    id: &str,
) -> Result<(String, EditorSession), ApiError> {
    let id = path_id(id, ResourceKind::File)?;
    let file = state.ops.files(call).stat_for_editor(id).await?;
    let discovery = state.editor.discovery(&state.world, AGE_MAX).await?;
    let can_edit = file.can_write && !file.is_locked_elsewhere;
    let url = discovery.page_url(file.name.as_str(), can_edit, &source_url(state, id));
    let unsupported = "the office editor does not open this type of file; download it instead";
    let url = url.ok_or_else(|| ApiError::invalid("path", &[], unsupported))?;
    let grant = EditorGrant {
        tenant: call.tenant(),
        user: call.user(),
        file: id,
        may_write: call.actor.scopes().contains(Scope::FilesWrite),
        credential: call.actor.as_user().and_then(UserCaller::credential),
        expires_at: state.world.wall().after(TOKEN_LIFETIME),
        password_epoch: call.actor.as_user().and_then(|user| user.password_epoch),
        token: call.actor.as_user().and_then(|user| user.token),
        writable_name: file.can_write.then(|| file.name.clone()),
        opened: Some(file.written_at),
    };
    let access_token = state.ops.editor().sign_editor_grant(&grant).await?;
    let session = EditorSession { url, access_token, access_token_ttl: grant.expires_at.millis() };
    Ok((file.name.as_str().to_owned(), session))
}
