//! Dynamic client registration (RFC 7591), for MCP clients.

use api_http::body_limit::BodyLimit;
use api_http::error::ApiError;
use api_http::extract::read_body;
use axum::Json;
use axum::body::Body;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use http::{HeaderMap, StatusCode, header};
use serde::Deserialize;
use serde_json::json;

use super::form::own;
use crate::issuer::OAuthError;
use crate::issuer::assistant::{Assistant, SCOPE};
use crate::state::IdentityState;

/// The server replaces all other metadata, as RFC 7591, 3.2.1 allows.
#[derive(Deserialize)]
struct Metadata {
    client_name: Option<String>,
    redirect_uris: Vec<String>,
}

/// `POST /oidc/register`.
pub(super) async fn register(
    State(state): State<IdentityState>,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, ApiError> {
    own(&state)?;
    let body = read_body(&headers, body, BodyLimit::SignIn).await?;
    let Ok(Metadata { client_name, redirect_uris }) = serde_json::from_slice(&body) else {
        let advice = "send a JSON object with redirect_uris and client_name";
        return Ok(OAuthError::new("invalid_client_metadata", advice).into_response());
    };
    let Some(client) = Assistant::register(&client_name.unwrap_or_default(), &redirect_uris) else {
        let advice = "send 1 to 10 redirect_uris without a fragment: https, http on a loopback \
                      address, or an application's scheme such as com.example.app";
        return Ok(OAuthError::new("invalid_redirect_uri", advice).into_response());
    };
    let registered = json!({
        "client_id": client.id,
        "client_name": client.name,
        "redirect_uris": redirect_uris,
        "token_endpoint_auth_method": "none",
        "grant_types": ["authorization_code", "refresh_token"],
        "response_types": ["code"],
        "scope": SCOPE,
    });
    Ok((StatusCode::CREATED, [(header::CACHE_CONTROL, "no-store")], Json(registered))
        .into_response())
}
