//! The page around the editor. Its script provides the "Save as" dialog that Collabora expects.

use api_http::error::ApiError;
use api_http::extract::{Query, path_id};
use api_http::language::{self, tr, tr_with, translate_failure};
use api_http::page::{self, Page};
use api_identity::caller::Authenticated;
use api_ops::Call;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::table::item::ItemId;
use api_types::v1::editor::EditorSession;
use api_types::v1::error::ErrorCode;
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use http::{HeaderValue, StatusCode, header};
use maud::{DOCTYPE, Markup, PreEscaped, html};
use node_base::FileId;
use serde::Deserialize;

use super::WopiState;
use super::discovery::origin;
use super::launch::start_session;

const STYLE: &str = include_str!("host_page.css");
const SCRIPT: &str = include_str!("host_page.js");

#[derive(Deserialize)]
pub(super) struct PageQuery {
    /// Opens this file of the same folder instead. After "Save as", the page learns only the name
    /// of the document that the editor continues with.
    saved_as: Option<String>,
}

/// Shows the editor in a frame. This is not a view of the web app, whose security policy allows no
/// other origin.
pub(super) async fn show(
    State(state): State<WopiState>,
    Path(id): Path<String>,
    Query(query): Query<PageQuery>,
    caller: Result<Authenticated, ApiError>,
) -> Response {
    let started = match caller {
        Ok(Authenticated(call)) => open(&state, &call, &id, query).await,
        Err(error) => Err(error),
    };
    match started {
        Ok((name, session)) => frame(&state, &name, &session),
        Err(error) if error.code == ErrorCode::AuthTokenInvalid => sign_in_page(&state, &id),
        Err(error) => {
            let status = error.status();
            let message = translate_failure(&error.body("", None).sentence());
            page::failure(status, tr("The document cannot be opened"), &message)
        }
    }
}

async fn open(
    state: &WopiState,
    call: &Call,
    id: &str,
    query: PageQuery,
) -> Result<(String, EditorSession), ApiError> {
    let Some(name) = query.saved_as else { return start_session(state, call, id).await };
    match state.ops.files(call).sibling(path_id(id, ResourceKind::File)?, &name).await? {
        Some(ItemId::File(copy)) => start_session(state, call, &copy.to_string()).await,
        _ => Err(ApiError::not_found(ResourceKind::File)),
    }
}

fn sign_in_page(state: &WopiState, id: &str) -> Response {
    let prefix = state.path_prefix();
    let back =
        id.parse::<FileId>().map(|id| format!("{prefix}/wopi/edit/{id}")).unwrap_or_default();
    let content = html! {
        h1 { (tr("Sign in to open this document")) }
        p {
            a href={ (prefix) "/api/v1/auth/session/start?return_to=" (back) } { (tr("Sign in")) }
        }
    };
    Page { title: tr("Sign in"), ..Page::default() }.respond(StatusCode::UNAUTHORIZED, &content)
}

fn frame(state: &WopiState, name: &str, session: &EditorSession) -> Response {
    let nonce = format!("{:032x}", state.world.random());
    let document = html! {
        (DOCTYPE)
        html lang=(language::current().tag()) {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (name) " · ScaiDrive" }
                link rel="icon" href="data:,";
                style nonce=(nonce) { (PreEscaped(page::style_sheet())) (PreEscaped(STYLE)) }
            }
            body {
                form method="post" action=(session.url) target="editor" hidden {
                    (page::hidden("access_token", &session.access_token))
                    (page::hidden("access_token_ttl", &session.access_token_ttl.to_string()))
                }
                iframe name="editor" title=(name) allow="clipboard-read *; clipboard-write *"
                    allowfullscreen {}
                (save_as_dialog())
                script type="module" nonce=(nonce) { (PreEscaped(SCRIPT)) }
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

fn save_as_dialog() -> Markup {
    let signs = r#"/ \ : * ? " < > |"#;
    html! {
        dialog aria-labelledby="heading" {
            form method="dialog" {
                h1 #heading data-save=(tr("Save as")) data-export=(tr("Export as"))
                    { (tr("Save as")) }
                p.muted { (tr("The copy goes into the same folder, with the same restrictions.")) }
                label for="name" { (tr("File name")) }
                input #name required maxlength="200" autocomplete="off"
                    data-invalid=(tr_with("Enter a name without {signs}", &[("signs", &signs)]));
                .actions {
                    button { (tr("Save")) }
                    button.secondary #cancel type="button" { (tr("Cancel")) }
                }
            }
        }
    }
}
