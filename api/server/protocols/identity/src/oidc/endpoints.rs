//! The built-in issuer's discovery, key, token, UserInfo, revocation and logout endpoints.

use api_http::error::ApiError;
use api_http::extract::read_form;
use api_http::language::tr;
use api_http::page::success;
use api_types::v1::auth::TOKEN_EXCHANGE_GRANT;
use axum::Json;
use axum::body::Body;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use http::request::Parts;
use http::{HeaderMap, Method, StatusCode, header};
use maud::html;
use serde::Deserialize;
use serde_json::json;

use super::form::{self, CsrfToken, FormPage, own};
use crate::auth::read_token_request;
use crate::caller::Authenticated;
use crate::issuer::assistant::{is_assistant_id, is_own_resource};
use crate::issuer::grant::{self, DEVICE_GRANT, OAuthError, revoke as revoke_grant};
use crate::issuer::{exchange, sign};
use crate::sign_in_audit::Client;
use crate::state::IdentityState;

/// `GET /oidc/.well-known/openid-configuration`, and the same at the URL of RFC 8414.
pub(super) async fn discovery(State(state): State<IdentityState>) -> Result<Response, ApiError> {
    let issuer = own(&state)?.issuer();
    let accepts_documents = own(&state)?.client_documents.is_some();
    let document = json!({
        "issuer": issuer,
        "authorization_endpoint": format!("{issuer}/authorize"),
        "token_endpoint": format!("{issuer}/token"),
        "device_authorization_endpoint": format!("{issuer}/device_authorization"),
        "userinfo_endpoint": format!("{issuer}/userinfo"),
        "revocation_endpoint": format!("{issuer}/revoke"),
        "end_session_endpoint": format!("{issuer}/logout"),
        "registration_endpoint": format!("{issuer}/register"),
        "client_id_metadata_document_supported": accepts_documents,
        "jwks_uri": format!("{issuer}/jwks"),
        "response_types_supported": ["code"],
        "response_modes_supported": ["query"],
        "grant_types_supported": [
            "authorization_code", "refresh_token", DEVICE_GRANT, TOKEN_EXCHANGE_GRANT,
        ],
        "code_challenge_methods_supported": ["S256"],
        "subject_types_supported": ["public"],
        "id_token_signing_alg_values_supported": ["EdDSA"],
        "token_endpoint_auth_methods_supported": ["none"],
        "revocation_endpoint_auth_methods_supported": ["none"],
        "authorization_response_iss_parameter_supported": true,
        "claims_supported": ["sub", "iss", "aud", "exp", "iat", "nonce", "email", "name"],
        "scopes_supported": [
            "openid", "profile", "email", "offline_access",
            "files:read", "files:write", "tenant:admin", "partner:admin", "admin:*",
            "tenant:provision",
        ],
    });
    Ok(([(header::CACHE_CONTROL, "max-age=300")], Json(document)).into_response())
}

/// `GET /oidc/jwks`.
pub(super) async fn jwks(State(state): State<IdentityState>) -> Result<Response, ApiError> {
    own(&state)?;
    let keys = sign::published(&state.ops).await?;
    Ok(([(header::CACHE_CONTROL, "max-age=300")], Json(keys)).into_response())
}

/// `POST /oidc/token`.
pub(super) async fn token(
    State(state): State<IdentityState>,
    Client(client): Client,
    parts: Parts,
    body: Body,
) -> Result<Response, ApiError> {
    let issuer = own(&state)?;
    let request = match read_token_request(&parts, body).await {
        Ok(request) => request,
        Err(response) => return Ok(*response),
    };
    if request.grant_type == TOKEN_EXCHANGE_GRANT {
        return Ok(state
            .identity
            .exchange_token(&state, &parts.extensions, &request, client)
            .await);
    }
    let resource = request.resource.as_deref().unwrap_or_default();
    let is_assistant = request.client_id.as_deref().is_some_and(is_assistant_id);
    if is_assistant && !is_own_resource(&issuer.public_url, resource) {
        let what = "resource must be the URL of this server's MCP endpoint";
        return Ok(OAuthError::new("invalid_target", what).into_response());
    }
    Ok(match exchange(issuer, &state.ops, &request, None).await {
        Ok(tokens) => {
            if !is_assistant {
                Box::pin(state.identity.describe_built_in_session(&tokens, client)).await;
            }
            ([(header::CACHE_CONTROL, "no-store")], Json(tokens)).into_response()
        }
        Err(error) => error.into_response(),
    })
}

/// `GET` and `POST /oidc/userinfo`.
pub(super) async fn userinfo(
    State(state): State<IdentityState>,
    Authenticated(call): Authenticated,
) -> Result<Response, ApiError> {
    own(&state)?;
    let key = (call.tenant(), call.user());
    let Some(user) = grant::active_user(&state.ops, key).await? else {
        return Err(ApiError::not_found(api_ops::meta::outcome::ResourceKind::User));
    };
    let claims = json!({
        "sub": call.user().to_string(),
        "email": user.email,
        "name": user.display_name,
        "tenant_id": call.tenant().to_string(),
    });
    Ok(Json(claims).into_response())
}

#[derive(Debug, Deserialize)]
struct Revocation {
    token: String,
}

/// `POST /oidc/revoke` (RFC 7009). An access token ends with its entire session.
pub(super) async fn revoke(
    State(state): State<IdentityState>,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, ApiError> {
    own(&state)?;
    let Some(revocation) = read_form::<Revocation>(&headers, body).await? else {
        let what = "send a URL-encoded form with token";
        return Ok(OAuthError::new("invalid_request", what).into_response());
    };
    match state.identity.revoke_exchanged(&revocation.token).await {
        Ok(true) => return Ok(StatusCode::OK.into_response()),
        Ok(false) => {}
        Err(response) => return Ok(*response),
    }
    match Box::pin(state.identity.end_session_of(&revocation.token)).await? {
        Some(true) => {}
        Some(false) => {
            let what = "this token belongs to no session, and stays valid; an assistant's access \
                        and app passwords can be revoked on the account page";
            return Ok(OAuthError::new("unsupported_token_type", what).into_response());
        }
        None => revoke_grant(&state.ops, &revocation.token).await?,
    }
    Ok(StatusCode::OK.into_response())
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Logout {
    id_token_hint: String,
    csrf: String,
}

/// `GET` and `POST /oidc/logout` (OpenID Connect RP-Initiated Logout): the browser stays here.
/// Any site can link to it, so the user must confirm unless the request has their ID token.
pub(super) async fn end_session(
    State(state): State<IdentityState>,
    parts: Parts,
    body: Body,
) -> Result<Response, ApiError> {
    let issuer = own(&state)?;
    let (headers, is_post) = (parts.headers, parts.method == Method::POST);
    let logout: Logout = if is_post {
        read_form(&headers, body).await?.unwrap_or_default()
    } else {
        serde_urlencoded::from_str(parts.uri.query().unwrap_or_default()).unwrap_or_default()
    };
    let is_confirmed = match form::session_of(&state, &headers).await? {
        _ if is_post && CsrfToken::is_valid(&headers, &logout.csrf) => true,
        Some((_, user)) => sign::is_id_token_of(&state.ops, &logout.id_token_hint, user).await?,
        // A browser that is signed in withholds its cookie from another site's POST.
        None => false,
    };
    if !is_confirmed {
        let (title, heading) = (tr("Sign out"), tr("Sign out of ScaiDrive?"));
        let page = FormPage { title, heading, action: "/oidc/logout", origin: "" };
        let button = html! { .actions { button { (title) } } };
        return Ok(page.show(&state, issuer, StatusCode::OK, (&html! {}, &button)));
    }
    let mut response = success(tr("You are signed out"), tr("You can close this page."));
    form::end_session(&state, issuer, &headers, &mut response).await?;
    Ok(response)
}
