//! Reads a request to a token endpoint.
//!
//! OAuth ignores unknown parameters. An exchange refuses them, because ignoring a misspelt limit
//! would give out a token without that limit.

use std::collections::BTreeMap;

use api_http::body_limit::BodyLimit;
use api_http::extract::{parse_json, read_body, read_form};
use api_types::v1::auth::{TOKEN_EXCHANGE_GRANT, TokenRequest};
use axum::body::Body;
use axum::response::{IntoResponse, Response};
use http::header;
use http::request::Parts;
use serde::de::{DeserializeOwned, IgnoredAny};

use super::error::TokenExchangeError as Error;
use crate::issuer::OAuthError;

/// The most characters of an unknown name that an error repeats.
const NAME_CHARS_MAX: usize = 32;
const QUERY_PARAMETERS: &[&str] = &["nonce", "email", "provider", "consistency"];
const BODY_PARAMETERS: &[&str] = &[
    "grant_type",
    "subject_token",
    "subject_token_type",
    "actor_token",
    "actor_token_type",
    "requested_token_type",
    "audience",
    "resource",
    "permissions",
    "scope",
    "expires_in",
    // OAuth libraries add these to every request.
    "client_id",
    "client_secret",
    "client_assertion",
    "client_assertion_type",
];

type ParameterNames = BTreeMap<String, IgnoredAny>;

/// Reads a form or JSON.
///
/// # Errors
/// The response to a malformed request, or to an exchange with an unknown parameter.
pub async fn read_token_request(parts: &Parts, body: Body) -> Result<TokenRequest, Box<Response>> {
    read(parts, body).await.map_err(|error| Box::new(error.into_response()))
}

async fn read(parts: &Parts, body: Body) -> Result<TokenRequest, Error> {
    let bytes = read_body(&parts.headers, body, BodyLimit::SignIn).await?;
    let request: TokenRequest = decode(parts, &bytes).await?;
    if request.grant_type == TOKEN_EXCHANGE_GRANT {
        // Generated clients send null for the fields of other grants.
        let fields: BTreeMap<String, Option<IgnoredAny>> = decode(parts, &bytes).await?;
        let names = fields.into_iter().filter_map(|(name, value)| Some((name, value?))).collect();
        require_known(&names, BODY_PARAMETERS, "body")?;
        let query = serde_urlencoded::from_str(parts.uri.query().unwrap_or_default());
        require_known(&query.map_err(|_| malformed())?, QUERY_PARAMETERS, "URL")?;
    }
    Ok(request)
}

async fn decode<T: DeserializeOwned>(parts: &Parts, bytes: &[u8]) -> Result<T, Error> {
    let kind = parts.headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok());
    if kind.is_some_and(|kind| kind.to_ascii_lowercase().starts_with("application/json")) {
        return Ok(parse_json(bytes)?);
    }
    read_form(&parts.headers, Body::from(bytes.to_vec())).await?.ok_or_else(malformed)
}

fn malformed() -> Error {
    Error::request(OAuthError::MALFORMED_FORM.description)
}

fn require_known(names: &ParameterNames, known: &[&str], place: &str) -> Result<(), Error> {
    let Some(name) = names.keys().find(|name| !known.contains(&name.as_str())) else {
        return Ok(());
    };
    let printable = |c: char| if c.is_ascii_alphanumeric() || "_-[]".contains(c) { c } else { '?' };
    let name: String = name.chars().take(NAME_CHARS_MAX).map(printable).collect();
    Err(Error::request(format!(
        "the {place} has the unknown parameter {name}; limit a token with resource, permissions, \
         scope and expires_in in the body"
    )))
}
