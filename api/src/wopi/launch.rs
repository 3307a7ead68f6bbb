//! Opens a file in the editor: the API that issues access tokens, and the page around the editor.

use api_ops::Call;
use api_ops::editor::EditorGrant;
use api_ops::meta::outcome::Noun;
use api_ops::meta::{Scope, UserCaller};
use api_types::v1::editor::{EditorFormats, EditorSession};
use api_types::v1::error::ErrorCode;
use axum::Json;
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use http::{HeaderValue, StatusCode, header};
use maud::{DOCTYPE, PreEscaped, html};
use node_base::{Duration, FileId};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::discovery::{AGE_MAX, origin};
use crate::error::ApiError;
use crate::extract::{Authenticated, path_id};
use crate::page::{self, Page};
use crate::state::ApiState;

/// Editors cannot renew a token, so it lasts a working day.
const TOKEN_LIFETIME: Duration = Duration::from_secs(10 * 3_600);
const STYLE: &str = "html,body,iframe{display:block;width:100%;height:100%;margin:0;border:0}";
const SCRIPT: &str = "document.forms[0].submit()";

pub(crate) fn api_routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new().routes(routes!(get_editor_formats)).routes(routes!(open_in_editor))
}

/// Returns the URL that identifies a file to the editor's server.
pub(super) fn source_url(state: &ApiState, file: FileId) -> String {
    format!("{}/wopi/files/{file}", super::host_url(state))
}

pub(super) fn host_page_url(state: &ApiState, file: FileId) -> String {
    format!("{}/wopi/edit/{file}", state.public_url.trim_end_matches('/'))
}

/// List the file types of the office editor
#[utoipa::path(get, path = "/editor/formats", tag = "editor",
    responses((status = 200, description = "The file types.", body = EditorFormats)))]
async fn get_editor_formats(
    State(state): State<ApiState>,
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
#[utoipa::path(post, path = "/files/{id}/editor", tag = "editor",
    responses((status = 200, description = "The editor session.", body = EditorSession)))]
async fn open_in_editor(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Response, ApiError> {
    let (_, session) = start_session(&state, &call, &id).await?;
    Ok(([(header::CACHE_CONTROL, "no-store")], Json(session)).into_response())
}

/// Returns the file's name and a session for it.
async fn start_session(
    state: &ApiState,
    call: &Call,
    id: &str,
) -> Result<(String, EditorSession), ApiError> {
    let id = path_id(id, Noun::File)?;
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
    };
    let access_token = state.ops.sign_editor_grant(&grant).await?;
    let session = EditorSession { url, access_token, access_token_ttl: grant.expires_at.millis() };
    Ok((file.name.as_str().to_owned(), session))
}

/// Shows the editor in a frame. This is not a view of the web app, whose security policy allows no
/// other origin.
pub(super) async fn host_page(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    caller: Result<Authenticated, ApiError>,
) -> Response {
    let started = match caller {
        Ok(Authenticated(call)) => start_session(&state, &call, &id).await,
        Err(error) => Err(error),
    };
    match started {
        Ok((name, session)) => frame(&state, &name, &session),
        Err(error) if error.code == ErrorCode::AuthTokenInvalid => sign_in_page(&state, &id),
        Err(error) => {
            let status = error.status();
            page::failure(status, "The document cannot be opened", &error.body("", None).sentence())
        }
    }
}

fn sign_in_page(state: &ApiState, id: &str) -> Response {
    let prefix = state.path_prefix();
    let back =
        id.parse::<FileId>().map(|id| format!("{prefix}/wopi/edit/{id}")).unwrap_or_default();
    let content = html! {
        h1 { "Sign in to open this document" }
        p { a href={ (prefix) "/api/v1/auth/session/start?return_to=" (back) } { "Sign in" } }
    };
    Page { title: "Sign in", ..Page::default() }.respond(StatusCode::UNAUTHORIZED, &content)
}

fn frame(state: &ApiState, name: &str, session: &EditorSession) -> Response {
    let nonce = format!("{:032x}", state.world.random());
    let document = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (name) " · ScaiDrive" }
                link rel="icon" href="data:,";
                style nonce=(nonce) { (PreEscaped(STYLE)) }
            }
            body {
                form method="post" action=(session.url) target="editor" hidden {
                    (page::hidden("access_token", &session.access_token))
                    (page::hidden("access_token_ttl", &session.access_token_ttl.to_string()))
                }
                iframe name="editor" title=(name) allow="clipboard-read *; clipboard-write *"
                    allowfullscreen {}
                script nonce=(nonce) { (PreEscaped(SCRIPT)) }
            }
        }
    };
    // Microsoft's service redirects the frame to a regional host, so any HTTPS host is allowed.
    let editor = format!("https: {}", origin(&session.url).unwrap_or_default());
    let policy = format!(
        "default-src 'none'; script-src 'nonce-{nonce}'; style-src 'nonce-{nonce}'; img-src data:; \
         frame-src {editor}; form-action {editor}; frame-ancestors 'none'; base-uri 'none'"
    );
    let headers = [
        ("content-type", "text/html; charset=utf-8"),
        ("cache-control", "no-store"),
        ("referrer-policy", "strict-origin"),
    ];
    let mut response = (headers, document.into_string()).into_response();
    let policy = HeaderValue::from_str(&policy).expect("an origin is ASCII");
    response.headers_mut().insert(header::CONTENT_SECURITY_POLICY, policy);
    response
}
