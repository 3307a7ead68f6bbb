//! Browser sessions for the web app.
//!
//! The server runs the authorization code flow on the browser's behalf and keeps the tokens in
//! `HttpOnly` cookies, so scripts never see them. Nodes keep no state of their own for a session.

mod cookies;
mod csrf;
pub(crate) mod entry;
mod flow;
mod pages;

use api_http::error::ApiError;
use api_http::extract::Query;
use api_http::routing::{Routes, route, routes};
use api_ops::meta::command::audit::ClientInfo;
use api_ops::meta::{UserCaller, query};
use api_types::v1::auth::{TokenRequest, Tokens};
use api_types::v1::devices::WipeCheck;
use api_types::v1::error::ErrorCode;
use api_types::v1::session::{SessionStatus, StartSessionQuery};
use api_types::v1::sign_in::SignInChoice;
use axum::Json;
use axum::extract::{FromRef, FromRequestParts, State};
use axum::response::{IntoResponse, Response};
use http::request::Parts;
use http::{HeaderMap, HeaderValue, StatusCode, header};

use crate::auth::{RefreshToken, SignInMethod};
use crate::issuer::{self, ExchangeError};
use crate::sign_in_audit::Client;
use crate::state::IdentityState;

pub use cookies::SessionCookies;

/// With one idempotency key, tabs that renew at the same time receive the same refresh token. The
/// built-in issuer would otherwise treat the second use as theft and end the session.
const RENEWAL_KEY: &str = "browser session";

pub fn routes<S>() -> Routes<S>
where
    S: AsRef<IdentityState> + Clone + Send + Sync + 'static,
    IdentityState: FromRef<S>,
{
    Routes::default()
        .routes(routes!(get_session, end_session))
        .routes(routes!(start_session))
        .routes(routes!(flow::finish_session))
        .routes(routes!(flow::finish_tenant_session))
        .routes(routes!(refresh_session))
}

/// Returns the access token of the request's session, if it has one and no `Authorization` header.
pub fn access_token(parts: &Parts, state: &IdentityState) -> Result<Option<String>, ApiError> {
    if parts.headers.contains_key(header::AUTHORIZATION) {
        return Ok(None);
    }
    let Some(access) = SessionCookies::new(state).access(&parts.headers) else { return Ok(None) };
    // A browser can download the response to a form, but a form cannot set a header.
    let is_download = matches!(parts.uri.path(), "/archive" | "/api/v1/archive");
    let method = if is_download { &http::Method::GET } else { &parts.method };
    csrf::check(method, &parts.headers, &state.public_url)?;
    Ok(Some(access.token))
}

/// The headers of a request that passed the cross-site check.
struct SameOriginHeaders(HeaderMap);

impl<S: AsRef<IdentityState> + Sync> FromRequestParts<S> for SameOriginHeaders {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, ApiError> {
        let state = state.as_ref();
        // Without a session there is nothing that another site could use.
        if SessionCookies::new(state).are_present(&parts.headers) {
            csrf::check(&parts.method, &parts.headers, &state.public_url)?;
        }
        Ok(Self(parts.headers.clone()))
    }
}

/// Sends a token request to the issuer of a method. Returns `None` if it is rejected.
async fn request_tokens(
    state: &IdentityState,
    method: &SignInMethod,
    request: TokenRequest,
    nonce: Option<&str>,
    (renewed, client): (Option<&RefreshToken>, ClientInfo),
) -> Result<Option<Tokens>, ApiError> {
    let bind = |tokens| Box::pin(state.identity.bind_tokens(method, tokens, renewed, client));
    if let Some(provider) = method.provider() {
        let is_renewal = request.grant_type == "refresh_token";
        return match Box::pin(state.identity.exchange(provider, request, nonce)).await? {
            Ok(tokens) => bind(tokens).await.map(Some),
            Err((_, refusal)) if is_renewal || refusal.error == "invalid_grant" => Ok(None),
            Err((_, refusal)) => {
                let cause = refusal.error_description.unwrap_or(refusal.error);
                let message = format!("The identity provider refused the sign-in: {cause}");
                Err(ApiError::new(ErrorCode::AuthTokenInvalid, message))
            }
        };
    }
    let issuer = state.identity.own().ok_or_else(crate::config::no_issuer)?;
    match issuer::exchange(issuer, &state.ops, &request, Some(RENEWAL_KEY)).await {
        Ok(tokens) => bind(tokens).await.map(Some),
        Err(ExchangeError::Refused(_)) => Ok(None),
        Err(ExchangeError::Failed(error)) => Err(error),
    }
}

/// Exchanges the session's refresh token. Returns `None` if the user must sign in again.
async fn renew(
    state: &IdentityState,
    headers: &HeaderMap,
    client: ClientInfo,
) -> Result<Option<Tokens>, ApiError> {
    let Some(old) = SessionCookies::new(state).refresh(headers) else { return Ok(None) };
    let Some(opened) = state.identity.open_refresh_token(&old).await? else {
        return Ok(None);
    };
    let request = TokenRequest {
        grant_type: "refresh_token".to_owned(),
        refresh_token: Some(opened.token.clone()),
        ..TokenRequest::default()
    };
    let Some(mut tokens) =
        Box::pin(request_tokens(state, &opened.method, request, None, (Some(&opened), client)))
            .await?
    else {
        return Ok(None);
    };
    // Issuers that do not rotate refresh tokens return none.
    tokens.refresh_token.get_or_insert(old);
    Ok(Some(tokens))
}

/// Returns the caller of a token that is accepted. Fails only if that cannot be decided now.
async fn accept(state: &IdentityState, token: &str) -> Result<Option<UserCaller>, ApiError> {
    match state.identity.authenticate(token).await {
        Ok(caller) => Ok(Some(caller)),
        Err(error) if matches!(error.code.status(), 401 | 403) => Ok(None),
        Err(error) => Err(error),
    }
}

/// Adds what a browser stores to find its wipe order after it has lost its cookies.
async fn with_receipt(
    state: &IdentityState,
    mut status: SessionStatus,
    caller: Option<UserCaller>,
    token: &str,
) -> SessionStatus {
    let Some(caller) = caller else { return status };
    let session = state.ops.read_local(move |tables| query::session::current(tables, &caller));
    if let Ok(Some(session)) = session.await {
        status.device_id = Some(session.to_string());
        status.wipe_receipt = Some(WipeCheck::receipt(token));
    }
    status
}

/// Get the browser session
///
/// Says whether the request's cookies belong to a signed-in user, and renews them if the access
/// token has expired.
#[route(get, path = "/auth/session", tag = "sign-in", security(()),
    responses((status = 200, description = "The session's status.", body = SessionStatus)))]
async fn get_session(
    State(state): State<IdentityState>,
    Client(client): Client,
    SameOriginHeaders(headers): SameOriginHeaders,
) -> Result<Response, ApiError> {
    let cookies = SessionCookies::new(&state);
    let token = cookies.refresh(&headers).or_else(|| Some(cookies.access(&headers)?.token));
    let uses_passwords = token.is_some_and(|token| state.identity.is_from_password(&token));
    let respond = |status: SessionStatus| {
        ([(header::CACHE_CONTROL, "no-store")], Json(status)).into_response()
    };
    let signed_in = |expires_in| SessionStatus::new(Some(expires_in), uses_passwords);
    let signed_out = SessionStatus::new(None, false);
    if let Some(access) = cookies.access(&headers)
        && access.expires_in > 0
        && let Some(caller) = accept(&state, &access.token).await?
    {
        let status = signed_in(access.expires_in);
        return Ok(respond(with_receipt(&state, status, Some(caller), &access.token).await));
    }
    let Some(tokens) = renew(&state, &headers, client).await? else {
        return Ok(respond(signed_out));
    };
    // The old refresh token is used up, so the new one is stored whatever the check returns.
    let mut response = respond(match accept(&state, &tokens.access_token).await {
        Ok(None) => signed_out,
        accepted => {
            let status = signed_in(cookies::lifetime(&tokens));
            with_receipt(&state, status, accepted.ok().flatten(), &tokens.access_token).await
        }
    });
    cookies.store(&tokens, &headers, &mut response)?;
    Ok(response)
}

/// Start a browser session
///
/// Redirects the browser to the identity provider. After sign-in, it returns to `return_to` with
/// session cookies, which authenticate requests that have no `Authorization` header. With cookies,
/// requests other than GET and HEAD need the header `X-Requested-With: ScaiDrive`.
#[route(get, path = "/auth/session/start", tag = "sign-in", security(()),
    params(StartSessionQuery, SignInChoice),
    responses(
        (status = 303, description = "A redirect to the sign-in page."),
        (status = 200, description = "An HTML page that asks for an address or reports an error.",
            content_type = "text/html", body = String)))]
async fn start_session(
    State(state): State<IdentityState>,
    headers: HeaderMap,
    Query(query): Query<StartSessionQuery>,
    Query(choice): Query<SignInChoice>,
) -> Response {
    let return_to = query.return_to.as_deref().unwrap_or("/");
    let started = Box::pin(flow::start(&state, &headers, return_to, &choice)).await;
    started.unwrap_or_else(|error| pages::failure_page(&state, &error))
}

/// Renew the browser session
#[route(post, path = "/auth/session/refresh", tag = "sign-in", security(()),
    responses((status = 204, description = "The cookies were renewed.")))]
async fn refresh_session(
    State(state): State<IdentityState>,
    Client(client): Client,
    SameOriginHeaders(headers): SameOriginHeaders,
) -> Result<Response, ApiError> {
    let Some(tokens) = renew(&state, &headers, client).await? else {
        let message = "Your session has expired. Sign in again.";
        return Err(ApiError::new(ErrorCode::AuthTokenInvalid, message));
    };
    let mut response = StatusCode::NO_CONTENT.into_response();
    SessionCookies::new(&state).store(&tokens, &headers, &mut response)?;
    Ok(response)
}

/// Ends the session at its issuer, and returns the provider's sign-out page.
async fn sign_out(state: &IdentityState, headers: &HeaderMap) -> Result<Option<String>, ApiError> {
    let (cookies, identity) = (SessionCookies::new(state), &state.identity);
    let access = cookies.access(headers).map(|access| access.token);
    let refresh = match cookies.refresh(headers) {
        Some(token) => identity.open_refresh_token(&token).await?,
        None => None,
    };
    Box::pin(identity.end_browser_session(refresh.as_ref(), access.as_deref())).await;
    let (method, token) = match (refresh, access) {
        (Some(refresh), _) => (Some(refresh.method), Some(refresh.token)),
        (None, Some(access)) => (identity.provider_of(&access).await?, None),
        (None, None) => (None, None),
    };
    let Some(method) = method else { return Ok(None) };
    Ok(identity.sign_out_browser(&method, token.as_deref()).await)
}

/// End the browser session
///
/// Removes the cookies and revokes their tokens. If the response has a `Location` header, open
/// that page to end the session at the identity provider too.
#[route(delete, path = "/auth/session", tag = "sign-in", security(()),
    responses((status = 204, description = "The browser is signed out.")))]
async fn end_session(
    State(state): State<IdentityState>,
    SameOriginHeaders(headers): SameOriginHeaders,
) -> Result<Response, ApiError> {
    // The browser must be signed out even without a quorum. Only it had the token.
    let page = Box::pin(sign_out(&state, &headers)).await.unwrap_or_else(|error| {
        tracing::warn!(code = ?error.code, "cannot find the issuer of a browser session to end it");
        None
    });
    let mut response = StatusCode::NO_CONTENT.into_response();
    if let Some(page) = page.and_then(|url| HeaderValue::try_from(url).ok()) {
        response.headers_mut().insert(header::LOCATION, page);
    }
    SessionCookies::new(&state).clear(&headers, &mut response);
    Ok(response)
}
