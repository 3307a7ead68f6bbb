//! The pages that links in mail lead to. They start a browser session at the built-in issuer,
//! whatever the server's default is. Mail scanners open them too, so they use nothing up.

use api_http::error::ApiError;
use api_http::extract::Query;
use api_http::language::tr;
use api_http::page::failure;
use api_ops::meta::command::audit::ClientInfo;
use api_ops::meta::query;
use axum::extract::State;
use axum::response::Response;
use http::{HeaderMap, StatusCode};
use serde::Deserialize;

use super::flow::{authorize, local_path, redirect};
use super::pages::failure_page;
use super::{SessionCookies, renew};
use crate::auth::SignInMethod;
use crate::sign_in_audit::Client;
use crate::state::IdentityState;

#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct EntryQuery {
    tenant: String,
    email: String,
    key: String,
    /// A path of the web app, without the prefix of the public URL.
    next: String,
}

impl EntryQuery {
    fn return_to(&self, state: &IdentityState) -> String {
        format!("{}{}", state.path_prefix(), local_path(&self.next))
    }
}

/// `GET /oidc/guest`.
pub(crate) async fn guest(
    State(state): State<IdentityState>,
    Client(client): Client,
    headers: HeaderMap,
    query: Result<Query<EntryQuery>, ApiError>,
) -> Response {
    let query = query.map(|Query(query)| query).unwrap_or_default();
    let entered = Box::pin(enter_as_guest(&state, &headers, &query, client)).await;
    entered.unwrap_or_else(|error| failure_page(&state, &error))
}

/// `GET /oidc/welcome`.
pub(crate) async fn welcome(
    State(state): State<IdentityState>,
    headers: HeaderMap,
    query: Result<Query<EntryQuery>, ApiError>,
) -> Response {
    let query = query.map(|Query(query)| query).unwrap_or_default();
    let started = Box::pin(start(&state, &headers, &query, &[("key", &query.key)])).await;
    started.unwrap_or_else(|error| failure_page(&state, &error))
}

async fn start(
    state: &IdentityState,
    headers: &HeaderMap,
    query: &EntryQuery,
    fields: &[(&str, &str)],
) -> Result<Response, ApiError> {
    if state.identity.own().is_none() {
        let message = tr("Sign-in by link or code is off on this server. Ask the sender to have \
                          the operator set identity.built_in.");
        return Ok(failure(StatusCode::NOT_FOUND, tr("Sign-in failed"), message));
    }
    authorize(state, headers, &query.return_to(state), &SignInMethod::Password, fields).await
}

/// A guest who is signed in already needs no new code for each link.
async fn enter_as_guest(
    state: &IdentityState,
    headers: &HeaderMap,
    query: &EntryQuery,
    client: ClientInfo,
) -> Result<Response, ApiError> {
    let cookies = SessionCookies::new(state);
    let mut access = cookies.access(headers).filter(|it| it.expires_in > 0).map(|it| it.token);
    let mut renewed = None;
    if access.is_none() {
        renewed = Box::pin(renew(state, headers, client)).await?;
        access = renewed.as_ref().map(|tokens| tokens.access_token.clone());
    }
    let mut response = if is_of_guest(state, access.as_deref(), query).await {
        redirect(local_path(&query.return_to(state)))?
    } else {
        let fields =
            [("purpose", "guest"), ("tenant", &query.tenant), ("login_hint", &query.email)];
        Box::pin(start(state, headers, query, &fields)).await?
    };
    // The old refresh token is used up, so the new one is stored in either case.
    if let Some(tokens) = renewed {
        cookies.store(&tokens, headers, &mut response)?;
    }
    Ok(response)
}

async fn is_of_guest(state: &IdentityState, token: Option<&str>, named: &EntryQuery) -> bool {
    let Some(token) = token else { return false };
    let Ok(caller) = Box::pin(state.identity.authenticate(token)).await else { return false };
    let (tenant, user) = (caller.tenant, caller.user);
    let row = state.ops.read_local(move |tables| query::people::user(tables, tenant, user)).await;
    let email = row.ok().flatten().map(|row| row.email.to_lowercase());
    tenant.to_string() == named.tenant && email == Some(named.email.trim().to_lowercase())
}
