//! Login flow v2: a client opens a page in the browser, and polls until the user has approved it.
//!
//! No node keeps state for a flow. The app password is derived from the cluster's key and the poll
//! token, which only the client has. The page's URL carries the password's digest, and approving
//! stores that digest. So an anonymous request causes no write, and the browser's history reveals
//! no password.

use api_http::body_limit::BodyLimit;
use api_http::error::ApiError;
use api_http::extract::read_body;
use api_http::language::{tr, tr_html, translate_failure};
use api_http::page::{self, Page};
use api_identity::caller::caller;
use api_identity::session::SessionCookies;
use api_identity::state::IdentityState;
use api_ops::meta::Refusal;
use api_ops::meta::command::credential::{CreateAppPassword, NewCredential};
use api_ops::meta::query::{credential, dav, import};
use api_ops::{Call, OpError};
use axum::body::Body;
use axum::extract::State;
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use http::request::Parts;
use http::{StatusCode, header};
use maud::html;
use node_base::{Duration, Sha256, Timestamp, sha256};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::dav::error::DavError;
use crate::dav::{authenticate, request};

const START_PATH: &str = "/index.php/login/v2";
const PAGE_PATH: &str = "/index.php/login/v2/flow";
const POLL_PATH: &str = "/index.php/login/v2/poll";
const FLOW_LIFETIME: Duration = Duration::from_secs(20 * 60);
const CLIENT_NAME_CHARACTERS_MAX: usize = 60;

pub(super) fn routes() -> Router<IdentityState> {
    Router::new()
        .route(START_PATH, post(start))
        .route(POLL_PATH, post(poll))
        .route(PAGE_PATH, get(show).post(approve))
}

/// The query of the approval page.
#[derive(Serialize, Deserialize)]
struct Flow {
    digest: String,
    /// In milliseconds since 1970.
    expires: i64,
    client: String,
}

#[derive(Deserialize)]
struct TokenForm {
    token: String,
}

/// Returns a name for the app password. Clients put the device's name into their user agent.
fn client_name(user_agent: &str) -> String {
    let printable =
        user_agent.chars().filter(|it| it.is_alphanumeric() || (' '..='~').contains(it));
    let name: String = printable.take(CLIENT_NAME_CHARACTERS_MAX).collect();
    if name.trim().is_empty() { "Nextcloud client".to_owned() } else { name.trim().to_owned() }
}

async fn start(State(state): State<IdentityState>, parts: Parts) -> Result<Json<Value>, ApiError> {
    let mut random = [0; 32];
    state.world.fill_random(&mut random);
    let expires = state.world.wall().after(FLOW_LIFETIME).millis();
    let token = format!("{expires}x{}", Sha256(random));
    let password = state.ops.credentials().login_flow_password(&token).await?;
    let digest = sha256(password.as_bytes()).to_string();
    let client = client_name(request::header(&parts.headers, "user-agent").unwrap_or_default());
    let query = serde_urlencoded::to_string(Flow { digest, expires, client });
    let query = query.expect("strings and numbers can be encoded");
    let server = state.public_url.trim_end_matches('/');
    Ok(Json(json!({
        "poll": {"token": token, "endpoint": format!("{server}{POLL_PATH}")},
        "login": format!("{server}{PAGE_PATH}?{query}"),
    })))
}

/// Returns the field `token` of a request, or an empty text.
pub(super) async fn read_token(parts: &Parts, body: Body) -> Result<String, ApiError> {
    let body = read_body(&parts.headers, body, BodyLimit::SignIn).await?;
    // The iOS app sends the token in the query.
    let form = serde_urlencoded::from_bytes::<TokenForm>(&body)
        .or_else(|_| serde_urlencoded::from_str(parts.uri.query().unwrap_or_default()))
        .or_else(|_| serde_json::from_slice::<TokenForm>(&body));
    Ok(form.map(|form| form.token).unwrap_or_default())
}

/// Responds with 404 until the user has approved the client.
async fn poll(
    State(state): State<IdentityState>,
    parts: Parts,
    body: Body,
) -> Result<Response, ApiError> {
    let token = read_token(&parts, body).await?;
    let expires = token.split_once('x').and_then(|(expires, _)| expires.parse().ok());
    let is_open = expires.is_some_and(|at| state.world.wall() < Timestamp::from_millis(at));
    let password = state.ops.credentials().login_flow_password(&token).await?;
    let digest = sha256(password.as_bytes());
    let found = state.ops.read_local(move |tables| credential::by_digest(tables, digest)).await?;
    let Some(found) = found.filter(|_| is_open) else {
        return Ok((StatusCode::NOT_FOUND, Json(json!([]))).into_response());
    };
    let server = state.public_url.trim_end_matches('/');
    // A client that moves over from Nextcloud expects the name under which it knows the account.
    let user = (found.key.0, found.key.1);
    let login = state.ops.read_local(move |tables| import::login(tables, user)).await?;
    let name = login.unwrap_or(found.email);
    let reply = json!({"server": server, "loginName": name, "appPassword": password});
    Ok(([(header::CACHE_CONTROL, "no-store")], Json(reply)).into_response())
}

/// A flow that a signed-in user is looking at.
struct Approval {
    call: Call,
    digest: Sha256,
    client: String,
    /// Proves that the form came from our page: another site cannot read the session's cookie.
    form_token: String,
}

impl Approval {
    /// Fails with a page, or with a redirect to the sign-in.
    async fn open(state: &IdentityState, parts: &Parts) -> Result<Self, Box<Response>> {
        let query = parts.uri.query().unwrap_or_default();
        let flow = serde_urlencoded::from_str::<Flow>(query).ok();
        let flow = flow.filter(|flow| state.world.wall().millis() < flow.expires);
        let flow = flow.and_then(|flow| Some((flow.digest.parse::<Sha256>().ok()?, flow.client)));
        let Some((digest, client)) = flow else {
            let (heading, advice) = (tr("This link has expired"), tr("Start again in your app."));
            return Err(Box::new(page::failure(StatusCode::GONE, heading, advice)));
        };
        let sign_in = || {
            let prefix = state.path_prefix();
            let here = [("return_to", format!("{prefix}{PAGE_PATH}?{query}"))];
            let here = serde_urlencoded::to_string(here).expect("strings can be encoded");
            let url = format!("{prefix}/api/v1/auth/session/start?{here}");
            Box::new(Redirect::to(&url).into_response())
        };
        let cookie = SessionCookies::new(state).access(&parts.headers);
        let token = cookie.filter(|it| it.expires_in > 0).ok_or_else(sign_in)?.token;
        let user = match caller(parts, state, &token).await {
            Ok(user) => user,
            Err(error) if error.status() == StatusCode::UNAUTHORIZED => return Err(sign_in()),
            Err(error) => return Err(Box::new(failure(error))),
        };
        let form_token = sha256(format!("approve {digest} {token}").as_bytes()).to_string();
        Ok(Self { call: Call::new(user), digest, client: client_name(&client), form_token })
    }
}

fn failure(error: impl Into<DavError>) -> Response {
    let error: DavError = error.into();
    page::failure(
        error.status,
        tr("The app cannot be connected"),
        &translate_failure(&error.message),
    )
}

async fn show(State(state): State<IdentityState>, parts: Parts) -> Response {
    let approval = match Box::pin(Approval::open(&state, &parts)).await {
        Ok(approval) => approval,
        Err(response) => return *response,
    };
    let account = match state.ops.query(&approval.call, dav::account).await {
        Ok(account) => account,
        Err(error) => return failure(error),
    };
    let title = tr("Connect this app?");
    let request = tr_html(
        "{name} will be able to read, change and delete the files of {email}.",
        &[("name", html! { b { (approval.client) } }), ("email", html! { b { (account.email) } })],
    );
    let content = html! {
        h1 { (title) }
        p { (request) }
        p.muted {
            (tr("Continue only if you have just started to sign in from this app yourself. If \
                 someone sent you this link, close the page."))
        }
        form method="post" {
            (page::hidden("token", &approval.form_token))
            .actions {
                button { (tr("Connect")) }
                a.button.secondary href={ (state.path_prefix()) "/" } { (tr("Cancel")) }
            }
        }
    };
    Page { title, ..Page::default() }.respond(StatusCode::OK, &content)
}

async fn approve(State(state): State<IdentityState>, parts: Parts, body: Body) -> Response {
    let approval = match Box::pin(Approval::open(&state, &parts)).await {
        Ok(approval) => approval,
        Err(response) => return *response,
    };
    let body = match read_body(&parts.headers, body, BodyLimit::SignIn).await {
        Ok(body) => body,
        Err(error) => return failure(DavError::from(error)),
    };
    let form = serde_urlencoded::from_bytes::<TokenForm>(&body);
    let expected = sha256(approval.form_token.as_bytes());
    if !form.is_ok_and(|form| sha256(form.token.as_bytes()) == expected) {
        return failure(DavError::forbidden("This page is out of date. Go back and reload it."));
    }
    let Approval { call, digest, client: name, .. } = approval;
    let new = NewCredential { name, digest, scopes: None, expires_at: None };
    match state.ops.propose(&call, CreateAppPassword { new }).await {
        // The form was sent twice.
        Ok(_) | Err(OpError::Refused(Refusal::AlreadyExists)) => page::success(
            tr("The app is connected"),
            tr("You can close this page. To disconnect the app, revoke its app password in the \
                web app."),
        ),
        Err(error) => failure(error),
    }
}

/// Clients call this when the user removes the account.
pub(super) async fn revoke(
    State(state): State<IdentityState>,
    parts: Parts,
) -> Result<Json<Value>, DavError> {
    let call = authenticate(&state, &parts).await?;
    if !state.ops.credentials().revoke_own_credential(&call).await? {
        return Err(DavError::forbidden("This request was not made with an app password."));
    }
    Ok(super::ocs(&parts, &json!([])))
}
