//! `/mcp` as an OAuth protected resource: its metadata (RFC 9728), its challenge and its tokens.

use api_http::error::ApiError;
use api_http::extract::bearer;
use api_ops::meta::{Refusal, Scope, UserCaller};
use api_ops::{Call, OpError};
use axum::Json;
use axum::extract::{FromRequestParts, State};
use axum::response::{IntoResponse, Response};
use http::request::Parts;
use http::{HeaderValue, StatusCode, header};
use node_base::limits::CLOCK_SKEW_MAX;
use serde_json::{Value, json};

use crate::caller::{Authenticated, for_request};
use crate::config::no_issuer;
use crate::issuer::{self, assistant};
use crate::state::IdentityState;
use crate::token::{TokenError, Unverified, refused};

/// Like [`Authenticated`], and also accepts the tokens that are valid only at `/mcp`.
pub struct McpCaller(pub Call);

impl<S: AsRef<IdentityState> + Sync> FromRequestParts<S> for McpCaller {
    type Rejection = Response;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Response> {
        let state = state.as_ref();
        let call = Box::pin(authenticate(parts, state)).await;
        call.map(Self).map_err(|error| challenge(state, parts, error))
    }
}

async fn authenticate(parts: &mut Parts, state: &IdentityState) -> Result<Call, ApiError> {
    if let Ok(token) = bearer(&parts.headers)
        && let Some(caller) = assistant_caller(state, token).await?
    {
        let call = Call::new(for_request(parts, caller)?);
        api_http::limits::admit(&parts.extensions, state, &call, Some(token)).await?;
        return Ok(call);
    }
    Ok(Authenticated::from_request_parts(parts, state).await?.0)
}

/// Returns `None` unless the built-in issuer gave the token to a registered client.
async fn assistant_caller(
    state: &IdentityState,
    text: &str,
) -> Result<Option<UserCaller>, ApiError> {
    let Some((own, token)) = state.identity.own().zip(Unverified::parse(text).ok()) else {
        return Ok(None);
    };
    // Nodes share their keys, but each may have its own public URL.
    let resource = token.issuer.strip_suffix(issuer::PATH).map(assistant::resource);
    let Some(resource) = resource else { return Ok(None) };
    let claims = own.verify(&state.ops, &token).await.ok();
    let Some(claims) = claims.filter(|claims| claims.text("aud") == Some(&resource)) else {
        return Ok(None);
    };
    claims.check(state.ops.world.wall(), CLOCK_SKEW_MAX, Some(&resource)).map_err(refused)?;
    let ids = || {
        let user = (claims.text("tenant_id")?.parse().ok()?, claims.text("sub")?.parse().ok()?);
        Some((user, claims.actor()?.parse().ok()?))
    };
    let (user, consent) = ids().ok_or_else(|| refused(TokenError::Malformed))?;
    match assistant::admit(&state.ops, user, consent, Some(claims.password_epoch())).await {
        Err(OpError::Refused(Refusal::NotFound(_))) => Err(Refusal::CredentialEnded.into()),
        admitted => Ok(Some(admitted?)),
    }
}

/// Returns the issuer that assistants sign in with, and the scopes that they should request.
fn authorization_server(state: &IdentityState) -> Option<(String, Vec<String>)> {
    if let Some(own) = state.identity.own() {
        return Some((
            own.issuer().to_owned(),
            assistant::SCOPE.split(' ').map(str::to_owned).collect(),
        ));
    }
    let provider = state.identity.default_provider()?;
    // Providers reject scopes that they do not know, so only configured ones are offered.
    let wider = || Scope::ALL.into_iter().filter(|scope| *scope != Scope::FilesRead);
    let scopes = provider.settings.scope().split_ascii_whitespace();
    let scopes = scopes.filter(|name| !wider().any(|scope| name.ends_with(scope.name())));
    // A refresh token is the client's choice, and not a requirement of this resource.
    let scopes = scopes.filter(|name| *name != "offline_access");
    Some((provider.settings.issuer.clone(), scopes.map(str::to_owned).collect()))
}

/// Points a client without a valid token to the metadata (RFC 9728, 5.1).
fn challenge(state: &IdentityState, parts: &Parts, error: ApiError) -> Response {
    let mut response = error.into_response();
    if response.status() == StatusCode::UNAUTHORIZED
        && let Some((_, scopes)) = authorization_server(state)
    {
        let has_token = parts.headers.contains_key(header::AUTHORIZATION);
        let error = if has_token { ", error=\"invalid_token\"" } else { "" };
        set_challenge(state, &mut response, &scopes.join(" "), error);
    }
    response
}

/// Rejects a call of a tool that writes, and has the client ask its user again (RFC 6750, 3.1).
pub fn insufficient_scope(state: &IdentityState, error: ApiError) -> Response {
    let mut response = error.into_response();
    // Only the built-in issuer can ask for a folder.
    if state.identity.own().is_some() {
        set_challenge(state, &mut response, assistant::SCOPE, ", error=\"insufficient_scope\"");
    }
    response
}

fn set_challenge(state: &IdentityState, response: &mut Response, scope: &str, error: &str) {
    let url = state.public_url.trim_end_matches('/');
    let value = format!(
        "Bearer resource_metadata=\"{url}/.well-known/oauth-protected-resource/mcp\", \
         scope=\"{scope}\"{error}"
    );
    if let Ok(value) = HeaderValue::try_from(value) {
        response.headers_mut().insert(header::WWW_AUTHENTICATE, value);
    }
}

/// `GET /.well-known/oauth-protected-resource/mcp`.
pub(crate) async fn metadata(State(state): State<IdentityState>) -> Result<Json<Value>, ApiError> {
    let (issuer, scopes) = authorization_server(&state).ok_or_else(no_issuer)?;
    Ok(Json(json!({
        "resource": assistant::resource(&state.public_url),
        "resource_name": "ScaiDrive",
        "authorization_servers": [issuer],
        "scopes_supported": scopes,
        "bearer_methods_supported": ["header"],
    })))
}
