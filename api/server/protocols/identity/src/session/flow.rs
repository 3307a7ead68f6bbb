//! The authorization code flow with PKCE, run for a browser.
//!
//! The `state` parameter is `RANDOM.RETURN_TO.CHECK`, with the name of the sign-in method before
//! the check unless it is the default. The check, the nonce and the PKCE verifier are derived from
//! it and from a secret in a cookie, so any node can finish the flow, several tabs can sign in at
//! once, and a callback URL is useless in another browser.

use api_http::error::ApiError;
use api_http::extract::Query;
use api_http::routing::route;
use api_ops::meta::query::guest;
use api_types::v1::auth::{AuthConfig, CallbackQuery, TokenRequest};
use api_types::v1::error::ErrorCode;
use api_types::v1::sign_in::SignInChoice;
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use http::{HeaderMap, HeaderValue, StatusCode, header};
use ring::hmac;

use super::pages::{address_page, choice_page, failure_page};
use super::{SessionCookies, request_tokens};
use crate::auth::{
    IssuerError, SignInMethod, authorization_request, issuer_failed, tenant_redirect_uri,
};
use crate::config::auth_config;
use crate::issuer::CALLBACK_PATH;
use crate::sign_in_audit::{Client, record_external};
use crate::state::IdentityState;

/// Longer destinations are replaced with `/`, so that `state` fits the issuers' limits.
const RETURN_TO_BYTES_MAX: usize = 1_024;

/// The built-in issuer redirects to a path, so a node works under every name that reaches it.
fn redirect_uri(state: &IdentityState, method: &SignInMethod) -> String {
    match (method.tenant(), method.provider()) {
        (Some(tenant), _) => tenant_redirect_uri(&state.public_url, tenant),
        (None, Some(_)) => format!("{}{CALLBACK_PATH}", state.public_url.trim_end_matches('/')),
        (None, None) => CALLBACK_PATH.to_owned(),
    }
}

/// Returns `path` if browsers resolve it on this server, and `/` otherwise.
pub(super) fn local_path(path: &str) -> &str {
    let is_plain = path.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'\\');
    let is_local = path.starts_with('/') && !path.starts_with("//");
    if is_plain && is_local && path.len() <= RETURN_TO_BYTES_MAX { path } else { "/" }
}

/// Keycloak issues refresh tokens without `offline_access`. With it, they ignore the realm's
/// session limits and outlast a sign-out there.
fn browser_scope(config: &AuthConfig) -> String {
    let is_keycloak = config.authorize_url.contains("/protocol/openid-connect/auth");
    let scopes = config.scope.as_deref().unwrap_or("openid").split(' ');
    scopes.filter(|scope| !is_keycloak || *scope != "offline_access").collect::<Vec<_>>().join(" ")
}

fn derive(binding: &str, purpose: &str, payload: &str) -> String {
    let key = hmac::Key::new(hmac::HMAC_SHA256, binding.as_bytes());
    URL_SAFE_NO_PAD.encode(hmac::sign(&key, format!("{purpose} {payload}").as_bytes()))
}

pub(super) fn redirect(location: &str) -> Result<Response, ApiError> {
    let invalid = |_| issuer_failed(IssuerError::Failed("invalid authorization URL".to_owned()));
    let location = [(header::LOCATION, HeaderValue::from_str(location).map_err(invalid)?)];
    let private = [(header::CACHE_CONTROL, "no-store"), (header::REFERRER_POLICY, "no-referrer")];
    Ok((StatusCode::SEE_OTHER, location, private).into_response())
}

pub(super) async fn start(
    state: &IdentityState,
    headers: &HeaderMap,
    return_to: &str,
    choice: &SignInChoice,
) -> Result<Response, ApiError> {
    if *choice == SignInChoice::default() {
        let has_guests = state.identity.own().is_some() && state.ops.read_local(guest::any).await?;
        if state.identity.has_tenant_providers().await? {
            return Ok(address_page(state, local_path(return_to), has_guests));
        }
        // The operator's provider does not know guests, and its page has no way back.
        if has_guests && state.identity.default_provider().is_some() {
            return Ok(choice_page(state, local_path(return_to)));
        }
    }
    let method = state.identity.choose(choice).await?;
    let hint = choice.email.as_deref().map(|email| ("login_hint", email.trim()));
    authorize(state, headers, return_to, &method, hint.as_slice()).await
}

/// Sends the browser to the issuer of a method, with `extra` parameters.
pub(super) async fn authorize(
    state: &IdentityState,
    headers: &HeaderMap,
    return_to: &str,
    method: &SignInMethod,
    extra: &[(&str, &str)],
) -> Result<Response, ApiError> {
    let config = auth_config(state, method).await?;
    let cookies = SessionCookies::new(state);
    let random = || format!("{:032x}", state.world.random());
    let known = cookies.binding(headers);
    let binding = known.clone().unwrap_or_else(|| random() + &random());
    let mut payload = format!("{}.{}", random(), URL_SAFE_NO_PAD.encode(local_path(return_to)));
    payload.extend(state.identity.name_of(method).map(|name| format!(".{name}")));
    let verifier = derive(&binding, "verifier", &payload);
    let fields: [(&str, &str); 5] = [
        ("client_id", &config.client_id),
        ("redirect_uri", &redirect_uri(state, method)),
        ("scope", &browser_scope(&config)),
        ("state", &format!("{payload}.{}", derive(&binding, "state", &payload))),
        ("nonce", &derive(&binding, "nonce", &payload)),
    ];
    let fields: Vec<(&str, &str)> = fields.into_iter().chain(extra.iter().copied()).collect();
    let own = format!("{}/oidc/authorize", state.path_prefix());
    let url = method.provider().map_or(&own, |_| &config.authorize_url);
    let mut response = redirect(&authorization_request(url, &verifier, &fields))?;
    if known.is_none() {
        cookies.store_binding(&binding, &mut response);
    }
    Ok(response)
}

/// Finish signing in
///
/// The redirect URI of the web app. Register it with an external identity provider.
#[route(get, path = "/auth/session/callback", tag = "sign-in", security(()),
    params(CallbackQuery),
    responses(
        (status = 303, description = "A redirect to the app, with the session cookies."),
        (status = 200, description = "An HTML page that says why sign-in failed.",
            content_type = "text/html", body = String)))]
pub(super) async fn finish_session(
    State(state): State<IdentityState>,
    client: Client,
    headers: HeaderMap,
    query: Result<Query<CallbackQuery>, ApiError>,
) -> Response {
    let query = query.map(|Query(query)| query).unwrap_or_default();
    let finished = Box::pin(finish(&state, &headers, query, client, None)).await;
    finished.unwrap_or_else(|error| failure_page(&state, &error))
}

/// Finish signing in at a tenant's provider
///
/// The redirect URI of the web app for one tenant. Register it with the tenant's identity provider.
#[route(get, path = "/auth/tenants/{id}/callback", tag = "sign-in", security(()),
    params(("id" = String, Path), CallbackQuery),
    responses(
        (status = 303, description = "A redirect to the app, with the session cookies."),
        (status = 200, description = "An HTML page that says why sign-in failed.",
            content_type = "text/html", body = String)))]
pub(super) async fn finish_tenant_session(
    State(state): State<IdentityState>,
    Path(id): Path<String>,
    client: Client,
    headers: HeaderMap,
    query: Result<Query<CallbackQuery>, ApiError>,
) -> Response {
    let query = query.map(|Query(query)| query).unwrap_or_default();
    let finished = Box::pin(finish(&state, &headers, query, client, Some(id))).await;
    finished.unwrap_or_else(|error| failure_page(&state, &error))
}

async fn finish(
    state: &IdentityState,
    headers: &HeaderMap,
    query: CallbackQuery,
    Client(client): Client,
    tenant_in_path: Option<String>,
) -> Result<Response, ApiError> {
    let failed = |message: String| ApiError::new(ErrorCode::AuthTokenInvalid, message);
    let stale = || failed("This sign-in has expired or was started in another browser.".to_owned());
    let cookies = SessionCookies::new(state);
    let binding = cookies.binding(headers).ok_or_else(stale)?;
    let parts = query.state.as_deref().and_then(|state| state.rsplit_once('.'));
    let parts = parts.filter(|(payload, check)| *check == derive(&binding, "state", payload));
    let (payload, _) = parts.ok_or_else(stale)?;
    let provider = payload.split('.').nth(2).map(str::to_owned);
    let method = state.identity.choose(&SignInChoice { provider, email: None }).await?;
    if method.tenant().map(|tenant| tenant.to_string()) != tenant_in_path {
        return Err(failed("This sign-in was started with another identity provider.".to_owned()));
    }
    if let Some(error) = query.error {
        let cause = query.error_description.unwrap_or(error);
        return Err(failed(format!("The identity provider refused the sign-in: {cause}")));
    }
    let request = TokenRequest {
        grant_type: "authorization_code".to_owned(),
        code: Some(query.code.ok_or_else(stale)?),
        redirect_uri: Some(redirect_uri(state, &method)),
        code_verifier: Some(derive(&binding, "verifier", payload)),
        ..TokenRequest::default()
    };
    let nonce = derive(&binding, "nonce", payload);
    let used = || failed("The sign-in code is wrong, has expired or was already used.".to_owned());
    let tokens = request_tokens(state, &method, request, Some(&nonce), (None, client.clone()));
    let tokens = Box::pin(tokens).await?.ok_or_else(used)?;
    // A token that is not accepted would send the app back to the issuer, in a loop.
    let caller = state.identity.authenticate(&tokens.access_token).await?;
    if method.provider().is_some() {
        record_external(&state.ops, &caller, client);
    }
    let path = payload.split('.').nth(1).and_then(|path| URL_SAFE_NO_PAD.decode(path).ok());
    let path = String::from_utf8(path.unwrap_or_default()).unwrap_or_default();
    let mut response = redirect(local_path(&path))?;
    cookies.store(&tokens, headers, &mut response)?;
    Ok(response)
}

#[cfg(test)]
mod tests {
    use super::local_path;

    #[test]
    fn the_browser_returns_only_to_this_server() {
        for path in ["/", "/files/shr_1/fld_2?sort=name#top", "/search?q=a%20b"] {
            assert_eq!(local_path(path), path);
        }
        let long = "/a".repeat(600);
        for path in ["", "files", "//example.com", "/\\example.com", "/\t/example.com", &long] {
            assert_eq!(local_path(path), "/", "{path}");
        }
        assert_eq!(local_path("https://example.com/"), "/");
    }
}
