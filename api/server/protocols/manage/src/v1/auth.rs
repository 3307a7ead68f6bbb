//! Sign-in endpoints for clients that know only the server's URL.

use api_http::error::ApiError;
use api_http::extract::{Query, idempotency_key, read_form};
use api_http::language::tr;
use api_http::page::{Page, failure};
use api_http::routing::{Routes, route, routes};
use api_identity::auth::{ExternalProvider, ProviderReply, read_token_request};
use api_identity::config::{auth_config, no_issuer};
use api_identity::issuer::{self, OAuthError, exchange};
use api_identity::sign_in_audit::Client;
use api_types::v1::auth::{
    AuthConfig, CallbackQuery, DeviceAuthorization, DeviceSignInRequest, TOKEN_EXCHANGE_GRANT,
    TokenRefusal, TokenRequest, Tokens,
};
use api_types::v1::sign_in::SignInChoice;
use axum::Json;
use axum::body::Body;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use http::request::Parts;
use http::{HeaderMap, StatusCode, header};
use maud::html;

use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(routes!(get_auth_config))
        .routes(routes!(get_auth_callback))
        .routes(routes!(post_auth_token))
        .routes(routes!(revoke_token))
        .routes(routes!(start_device_sign_in))
}

/// Get the sign-in configuration
///
/// Returns the OAuth 2.0 endpoints and client id with which a client signs a user in.
#[route(get, path = "/auth/config", tag = "sign-in", security(()), params(SignInChoice),
    responses((status = 200, description = "The endpoints and client id.", body = AuthConfig)))]
async fn get_auth_config(
    State(state): State<ApiState>,
    Query(choice): Query<SignInChoice>,
) -> Result<Json<AuthConfig>, ApiError> {
    auth_config(&state, &state.identity.choose(&choice).await?).await.map(Json)
}

/// Show an authorization code
///
/// The redirect target for clients that cannot listen on a local port. The user copies the code
/// from the page into the client.
#[route(get, path = "/auth/callback", tag = "sign-in", security(()),
    params(CallbackQuery),
    responses((status = 200, description = "An HTML page with the code or the error.",
        content_type = "text/html", body = String)))]
async fn get_auth_callback(asks: Result<Query<CallbackQuery>, ApiError>) -> Response {
    let query = asks.map(|Query(query)| query).unwrap_or_default();
    match (&query.code, &query.error) {
        (Some(code), None) => {
            let content = html! {
                h1 { (tr("Finish signing in")) }
                p { (tr("Copy this code into the application that requested it:")) }
                pre.copy { (code) }
            };
            Page { title: tr("Finish signing in"), ..Page::default() }
                .respond(StatusCode::OK, &content)
        }
        (_, Some(error)) => {
            let reason = query.error_description.as_deref().unwrap_or(error);
            failure(StatusCode::OK, tr("Sign-in failed"), reason)
        }
        (None, None) => {
            let message = tr("This URL has no authorization code. Sign in again.");
            failure(StatusCode::BAD_REQUEST, tr("Sign-in failed"), message)
        }
    }
}

#[derive(serde::Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
struct TokenQuery {
    /// The nonce of the authorization request. An external provider's ID token must repeat it.
    nonce: Option<String>,
}

/// Request tokens
///
/// Exchanges an authorization code with its PKCE verifier, a refresh token or a device code for
/// tokens. The request is forwarded to the identity provider named by `/auth/config`, and its
/// errors are passed on.
///
/// A refresh token can be used once. If the response is lost, repeat the request with the same
/// `Idempotency-Key`: the built-in provider returns the same new refresh token until that one is
/// used.
///
/// A token exchange (RFC 8693) is handled by this server, whichever provider signs users in. It
/// narrows a credential to a folder, some permissions and at most an hour, or lets a service
/// account act for a user. The token ends with its source, and has no refresh token. An unknown
/// parameter is refused, and the response also has the token's `resource` and `permissions`.
#[route(post, path = "/auth/token", tag = "sign-in", security(()),
    params(TokenQuery, SignInChoice),
    request_body(
        description = "RFC 6749, 4.1.3 and 6; RFC 7636; RFC 8628, 3.4; RFC 8693, 2.1.",
        content(
            (TokenRequest = "application/x-www-form-urlencoded"),
            (TokenRequest = "application/json"))),
    responses(
        (status = 200, description = "The tokens.", body = Tokens),
        (status = 400, description = "The server or the identity provider rejected it.",
            body = TokenRefusal),
        (status = 401, description = "The client id is unknown.", body = TokenRefusal)))]
async fn post_auth_token(
    State(state): State<ApiState>,
    Query(query): Query<TokenQuery>,
    Query(choice): Query<SignInChoice>,
    Client(client): Client,
    parts: Parts,
    body: Body,
) -> Result<Response, ApiError> {
    let mut request = match read_token_request(&parts, body).await {
        Ok(request) => request,
        Err(response) => return Ok(*response),
    };
    if request.grant_type == TOKEN_EXCHANGE_GRANT {
        return Ok(state
            .identity
            .exchange_token(&state, &parts.extensions, &request, client)
            .await);
    }
    let (chosen, renewed);
    let method = match request.refresh_token.take() {
        Some(token) if request.grant_type == "refresh_token" => {
            renewed = state.identity.open_refresh_token(&token).await?;
            let Some(renewed) = &renewed else {
                let what = "this device was signed out, or the sign-in settings have changed";
                return Ok(OAuthError::new("invalid_grant", what).into_response());
            };
            request.refresh_token = Some(renewed.token.clone());
            &renewed.method
        }
        _ => {
            (chosen, renewed) = (state.identity.choose(&choice).await?, None);
            &chosen
        }
    };
    let tokens = if let Some(provider) = method.provider() {
        if let Err(error) = check_provider_request(provider, &request) {
            return Ok(error.into_response());
        }
        let request = without_exchange_fields(request);
        match Box::pin(state.identity.exchange(provider, request, query.nonce.as_deref())).await? {
            Ok(tokens) => tokens,
            refusal => return Ok(pass_on(refusal)),
        }
    } else {
        let issuer = state.identity.own().ok_or_else(no_issuer)?;
        match exchange(issuer, &state.ops, &request, idempotency_key(&parts.headers)?).await {
            Ok(tokens) => tokens,
            Err(error) => return Ok(error.into_response()),
        }
    };
    let tokens = Box::pin(state.identity.bind_tokens(method, tokens, renewed.as_ref(), client));
    Ok(pass_on(Ok(tokens.await?)))
}

/// A provider must not receive a `resource` or `audience` that the operator did not configure.
fn without_exchange_fields(request: TokenRequest) -> TokenRequest {
    TokenRequest {
        grant_type: request.grant_type,
        client_id: request.client_id,
        code: request.code,
        redirect_uri: request.redirect_uri,
        code_verifier: request.code_verifier,
        refresh_token: request.refresh_token,
        device_code: request.device_code,
        scope: request.scope,
        ..TokenRequest::default()
    }
}

fn check_provider_request(
    provider: &ExternalProvider,
    request: &TokenRequest,
) -> Result<(), OAuthError> {
    if request.client_id.is_some() && request.client_id != provider.settings.client_id {
        let what = "client_id must be the one returned by /api/v1/auth/config";
        return Err(OAuthError::new("invalid_client", what));
    }
    let known = ["authorization_code", "refresh_token", issuer::DEVICE_GRANT];
    if !known.contains(&request.grant_type.as_str()) {
        let what = "grant_type must be authorization_code, refresh_token, the device code grant or \
                    the token exchange grant";
        return Err(OAuthError::new("unsupported_grant_type", what));
    }
    Ok(())
}

fn pass_on(reply: ProviderReply<impl serde::Serialize>) -> Response {
    let no_store = [(header::CACHE_CONTROL, "no-store")];
    match reply {
        Ok(body) => (no_store, Json(body)).into_response(),
        Err((status, refusal)) => (status, no_store, Json(refusal)).into_response(),
    }
}

/// A refresh token or access token to revoke (RFC 7009).
#[derive(serde::Deserialize, utoipa::ToSchema)]
struct RevokeToken {
    token: String,
}

/// The result of revoking a token.
#[derive(serde::Serialize, utoipa::ToSchema)]
struct TokenRevocation {
    /// False if the identity provider cannot revoke tokens or is not asked to, and for an access
    /// token that belongs to no session.
    revoked: bool,
    /// The page that ends the browser's session at the identity provider.
    end_session_url: Option<String>,
}

/// Revoke a token
///
/// Ends the session of a token from `/auth/token`, with all its tokens, on every node. A refresh
/// token is also revoked at the provider that issued it. An unknown token counts as revoked.
///
/// A token from an exchange ends with its locks, its uploads and the tokens that were made from it.
/// Its source stays valid.
#[route(post, path = "/auth/revoke", tag = "sign-in", security(()),
    request_body(description = "RFC 7009, 2.1.",
        content((RevokeToken = "application/x-www-form-urlencoded"))),
    responses(
        (status = 200, description = "The result of the revocation.", body = TokenRevocation),
        (status = 400, description = "The request was rejected.", body = TokenRefusal)))]
async fn revoke_token(
    State(state): State<ApiState>,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, ApiError> {
    let Some(RevokeToken { token }) = read_form(&headers, body).await? else {
        let what = "send a URL-encoded form with token";
        return Ok(OAuthError::new("invalid_request", what).into_response());
    };
    let mut result = TokenRevocation { revoked: true, end_session_url: None };
    match state.identity.revoke_exchanged(&token).await {
        Ok(true) => return Ok(pass_on(Ok(result))),
        Ok(false) => {}
        Err(response) => return Ok(*response),
    }
    if let Some(had_session) = Box::pin(state.identity.end_session_of(&token)).await? {
        result.revoked = had_session;
    } else if let Some(token) = state.identity.open_refresh_token(&token).await? {
        (result.revoked, result.end_session_url) =
            Box::pin(state.identity.sign_out(&token)).await?;
    }
    Ok(pass_on(Ok(result)))
}

/// Start a device sign-in
///
/// Requests a device code from the external identity provider, with the configured scopes,
/// parameters and client secret. Use the URL that `/auth/config` returns.
#[route(post, path = "/auth/device", tag = "sign-in", security(()), params(SignInChoice),
    request_body(description = "RFC 8628, 3.1; RFC 7636.",
        content((DeviceSignInRequest = "application/x-www-form-urlencoded"))),
    responses(
        (status = 200, description = "The codes.", body = DeviceAuthorization),
        (status = 400, description = "The request was rejected.", body = TokenRefusal),
        (status = 401, description = "The client id is unknown.", body = TokenRefusal)))]
async fn start_device_sign_in(
    State(state): State<ApiState>,
    Query(choice): Query<SignInChoice>,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, ApiError> {
    let reject = |error, what| OAuthError::new(error, what).into_response();
    let Some(request) = read_form::<DeviceSignInRequest>(&headers, body).await? else {
        return Ok(reject("invalid_request", "send a URL-encoded form with client_id"));
    };
    let client_id = Some(request.client_id);
    let method = state.identity.choose(&choice).await?;
    let Some(provider) = method.provider().filter(|one| one.settings.client_id == client_id) else {
        return Ok(reject("invalid_client", "use the URL and client_id from /api/v1/auth/config"));
    };
    Ok(match Box::pin(provider.request_device_code(request.code_challenge)).await? {
        Some(reply) => pass_on(reply),
        None => reject("unsupported_grant_type", "the identity provider has no device sign-in"),
    })
}
