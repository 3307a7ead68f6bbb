//! Extractors: what handlers take from a request, and the errors for invalid input.

use api_types::Patch;
use api_types::v1::error::{ErrorCode, Loc};
use axum::body::Body;
use axum::extract::{FromRequest, FromRequestParts, Request};
use bytes::{Bytes, BytesMut};
use futures_util::StreamExt;
use http::request::Parts;
use http::{HeaderMap, Uri, header};
use node_base::{DeviceId, limits};
use serde::de::DeserializeOwned;

use crate::body_limit::BodyLimit;
use crate::error::ApiError;
use crate::json::{FieldWarning, decode_error, parse_body};

pub use crate::json::{from_value, parse_json};

pub fn bearer(headers: &HeaderMap) -> Result<&str, ApiError> {
    let refused = |message: &str| ApiError::new(ErrorCode::AuthTokenInvalid, message);
    let mut values = headers.get_all(header::AUTHORIZATION).iter();
    let value = values.next().ok_or_else(|| {
        refused(
            "Sign-in is required. Send an access token in \
        the header 'Authorization: Bearer TOKEN'.",
        )
    })?;
    if values.next().is_some() {
        return Err(refused("The request has more than one Authorization header. Send only one."));
    }
    let value = value
        .to_str()
        .map_err(|_| refused("The Authorization header contains characters that are not ASCII."))?;
    let (scheme, token) = value.split_once(' ').unwrap_or((value, ""));
    if scheme.eq_ignore_ascii_case("bearer") && !token.trim().is_empty() {
        Ok(token.trim())
    } else {
        Err(refused("The Authorization header must have the form 'Bearer TOKEN'."))
    }
}

pub fn idempotency_key(headers: &HeaderMap) -> Result<Option<&str>, ApiError> {
    let Some(value) = headers.get("idempotency-key") else { return Ok(None) };
    let key = value.to_str().unwrap_or_default();
    let plain = |byte: u8| byte.is_ascii_graphic();
    if !(1..=limits::IDEMPOTENCY_KEY_MAX).contains(&key.len()) || !key.bytes().all(plain) {
        let message = format!(
            "must be 1 to {} printable ASCII characters without spaces",
            limits::IDEMPOTENCY_KEY_MAX
        );
        return Err(ApiError::invalid("header", &["Idempotency-Key"], message));
    }
    Ok(Some(key))
}

/// A JSON body that needs no authentication.
pub struct JsonBody<T>(pub T);

impl<T: DeserializeOwned, S: Sync> FromRequest<S> for JsonBody<T> {
    type Rejection = ApiError;

    async fn from_request(request: Request, _: &S) -> Result<Self, ApiError> {
        let (parts, body) = request.into_parts();
        check_json_type(&parts.headers)?;
        let bytes = read_body(&parts.headers, body, BodyLimit::Json).await?;
        Ok(Self(parse_body(&parts, &bytes)?))
    }
}

/// Rejects a body that is declared as something other than JSON.
pub fn check_json_type(headers: &HeaderMap) -> Result<(), ApiError> {
    let declared = headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok());
    let essence = declared.map(|value| value.split(';').next().unwrap_or_default().trim());
    let json = essence.is_none_or(|e| {
        e.eq_ignore_ascii_case("application/json") || e.to_ascii_lowercase().ends_with("+json")
    });
    if json {
        return Ok(());
    }
    Err(ApiError::new(
        ErrorCode::UnsupportedMediaType,
        "The request body must be JSON. Send it with 'Content-Type: application/json'.",
    ))
}

/// Reads a body into memory.
pub async fn read_body(
    headers: &HeaderMap,
    body: axum::body::Body,
    limit: BodyLimit,
) -> Result<Bytes, ApiError> {
    let max = limit.bytes();
    let declared = headers.get(header::CONTENT_LENGTH).and_then(|value| value.to_str().ok());
    if declared.and_then(|value| value.parse().ok()).is_some_and(|length: usize| length > max) {
        return Err(limit.exceeded());
    }
    let mut stream = body.into_data_stream();
    let mut bytes = BytesMut::new();
    while let Some(frame) = stream.next().await {
        let frame = frame.map_err(|_| broken_body())?;
        if bytes.len() + frame.len() > max {
            return Err(limit.exceeded());
        }
        bytes.extend_from_slice(&frame);
    }
    Ok(bytes.freeze())
}

/// The error for a request body that ended early or timed out.
pub fn broken_body() -> ApiError {
    ApiError::new(
        ErrorCode::BadRequest,
        "The request body was cut off or timed out. Send the request again.",
    )
}

/// The query string.
pub struct Query<T>(pub T);

impl<T: DeserializeOwned, S: Sync> FromRequestParts<S> for Query<T> {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, ApiError> {
        if let Some(warning) = parts.extensions.get::<FieldWarning>() {
            warning.accept_parameters::<T>();
        }
        let parse = |uri: &Uri| axum::extract::Query::<T>::try_from_uri(uri).map(|query| query.0);
        let parsed = parse(&parts.uri).or_else(|rejection| match escape_offsets(&parts.uri) {
            Some(escaped) => parse(&escaped),
            None => Err(rejection),
        });
        parsed.map(Self).map_err(|rejection| {
            let text = rejection.body_text();
            let text = text.strip_prefix(QUERY_PREFIX).unwrap_or(&text);
            let (field, message) = match text.split_once(": ") {
                Some((field, message)) => (Some(Loc::Field(field.to_owned())), message),
                None => (None, text),
            };
            decode_error("query", field.into_iter(), message)
        })
    }
}

/// The prefix of axum's messages about a query string.
const QUERY_PREFIX: &str = "Failed to deserialize query string: ";

/// Escapes the `+` of a UTC offset at the end of a value, as in `from=2026-12-24T10:00:00+02:00`.
/// In a query string, a bare `+` means a space.
fn escape_offsets(uri: &Uri) -> Option<Uri> {
    let is_offset = |text: &str| {
        let text = text.replace("%3A", ":").replace("%3a", ":");
        matches!(text.as_bytes(), [b'0'..=b'2', b'0'..=b'9', b':', b'0'..=b'5', b'0'..=b'9'])
    };
    let pairs = uri.query()?.split('&').map(|pair| match pair.rsplit_once('+') {
        Some((time, offset)) if is_offset(offset) => format!("{time}%2B{offset}"),
        _ => pair.to_owned(),
    });
    format!("/?{}", pairs.collect::<Vec<_>>().join("&")).parse().ok()
}

/// Returns the offset and limit of a page.
///
/// # Errors
/// If `limit` is not between 1 and `max`.
pub fn bounds(limit: Option<u32>, offset: Option<u32>, max: u32) -> Result<(u64, u32), ApiError> {
    let limit = limit.unwrap_or(limits::PAGE_DEFAULT.min(max));
    if (1..=max).contains(&limit) {
        Ok((u64::from(offset.unwrap_or(0)), limit))
    } else {
        Err(invalid_query("limit", &format!("must be between 1 and {max}")))
    }
}

/// Returns one page of a list, and the list's length.
pub fn part<T>(all: Vec<T>, (offset, limit): (u64, u32)) -> (Vec<T>, u64) {
    let total = all.len() as u64;
    let offset = usize::try_from(offset).unwrap_or(usize::MAX);
    (all.into_iter().skip(offset).take(limit as usize).collect(), total)
}

/// Parses an id in the path. A malformed id gets 404, like an unknown one.
pub fn path_id<I: std::str::FromStr>(
    text: &str,
    noun: api_ops::meta::outcome::ResourceKind,
) -> Result<I, ApiError> {
    text.parse().map_err(|_| ApiError::not_found(noun))
}

/// Parses an id in the body, query or a header.
pub fn id<I>(location: &str, field: &str, text: &str) -> Result<I, ApiError>
where
    I: std::str::FromStr,
    I::Err: std::fmt::Display,
{
    text.parse().map_err(|error: I::Err| ApiError::invalid(location, &[field], error.to_string()))
}

/// Rejects `null` in a PATCH field that cannot be cleared.
pub fn not_null<T>(field: &str, patch: Patch<T>) -> Result<Option<T>, ApiError> {
    match patch {
        Patch::Absent => Ok(None),
        Patch::Set(value) => Ok(Some(value)),
        Patch::Clear => {
            let path: Vec<&str> = field.split('.').collect();
            Err(ApiError::invalid("body", &path, "cannot be null"))
        }
    }
}

/// Validates the label by which a client matches a batch entry to its result.
pub fn client_ref(text: &str) -> Result<(), ApiError> {
    let max = limits::CLIENT_REF_MAX;
    if text.len() > max {
        let message = format!("must be at most {max} bytes long");
        return Err(ApiError::invalid("body", &["client_ref"], message));
    }
    Ok(())
}

pub fn device(location: &str, text: &str) -> Result<DeviceId, ApiError> {
    id(location, "device_id", text)
}

pub fn invalid_query(field: &str, message: &str) -> ApiError {
    ApiError::invalid("query", &[field], message)
}

/// Reads a URL-encoded form. Returns `None` if the body is not a form, or if a field is missing or
/// repeated. Fails if the body is too large or incomplete.
pub async fn read_form<T: DeserializeOwned>(
    headers: &HeaderMap,
    body: Body,
) -> Result<Option<T>, ApiError> {
    let kind = headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok());
    let essence = kind.unwrap_or_default().split(';').next().unwrap_or_default().trim();
    if !essence.eq_ignore_ascii_case("application/x-www-form-urlencoded") {
        return Ok(None);
    }
    let bytes = read_body(headers, body, BodyLimit::SignIn).await?;
    Ok(serde_urlencoded::from_bytes(&bytes).ok())
}
