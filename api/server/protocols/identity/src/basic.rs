//! The `Authorization` header of protocols whose clients know only a user name and a password.

use api_http::error::ApiError;
use api_http::extract::bearer;
use api_ops::Call;
use api_types::v1::error::ErrorCode;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http::request::Parts;
use http::{HeaderMap, header};

use crate::caller::{caller, for_request};
use crate::state::IdentityState;

/// Authenticates HTTP Basic (RFC 7617) or a bearer token, and counts the request against the rate
/// limits. Cookies, `If-Match` and `Idempotency-Key` are ignored.
///
/// # Errors
/// 401 for a missing or invalid credential, 403 for a suspended user, 429 over a rate limit.
pub async fn authenticate(parts: &Parts, state: &IdentityState) -> Result<Call, ApiError> {
    let (user, secret) = match basic(&parts.headers)? {
        Some((name, password)) => {
            let user = state.identity.authenticate_basic(&name, &password).await?;
            (for_request(parts, user)?, password)
        }
        None => {
            let token = bearer(&parts.headers)?;
            (caller(parts, state, token).await?, token.to_owned())
        }
    };
    let call = Call::new(user);
    api_http::limits::admit(&parts.extensions, state, &call, Some(&secret)).await?;
    Ok(call)
}

/// Returns the user name and password, or `None` if the header has another scheme.
fn basic(headers: &HeaderMap) -> Result<Option<(String, String)>, ApiError> {
    let value = headers.get(header::AUTHORIZATION).and_then(|value| value.to_str().ok());
    let parts = value.and_then(|value| value.split_once(' '));
    let Some((_, encoded)) = parts.filter(|(scheme, _)| scheme.eq_ignore_ascii_case("basic"))
    else {
        return Ok(None);
    };
    let decoded = STANDARD.decode(encoded.trim()).unwrap_or_default();
    let decoded = String::from_utf8_lossy(&decoded);
    let message = "The Authorization header must have the form 'Basic BASE64(EMAIL:PASSWORD)'.";
    let (name, password) = decoded
        .split_once(':')
        .ok_or_else(|| ApiError::new(ErrorCode::AuthTokenInvalid, message))?;
    Ok(Some((name.to_owned(), password.trim().to_owned())))
}
