//! Extractors that authenticate a request.

use std::borrow::Cow;

use api_http::body_limit::BodyLimit;
use api_http::error::ApiError;
use api_http::etag::EntityTags;
use api_http::extract::{bearer, check_json_type, idempotency_key, invalid_query, read_body};
use api_http::idempotency::ReplaySlot;
use api_http::json::parse_body;
use api_http::request::RequestTenant;
use api_ops::meta::{IdempotencyKey, UserCaller};
use api_ops::{Call, Consistency};
use api_types::v1::import::IMPORT_HEADER;
use axum::extract::{FromRequest, FromRequestParts, Request};
use bytes::Bytes;
use futures_util::future::BoxFuture;
use http::request::Parts;
use http::{HeaderMap, header};
use serde::de::DeserializeOwned;

use crate::state::IdentityState;

/// The call of a signed-in user, with the request's consistency, `If-Match` and idempotency key.
pub struct Authenticated(pub Call);

impl<S: AsRef<IdentityState> + Sync> FromRequestParts<S> for Authenticated {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, ApiError> {
        without_body(parts, state.as_ref()).await.map(Self)
    }
}

async fn authenticate(parts: &mut Parts, state: &IdentityState) -> Result<Call, ApiError> {
    let token = access_token(parts, state)?;
    let digest = node_base::sha256(token.as_bytes());
    let user = state.identity.authenticate_with_digest(&token, digest).await?;
    let mut user = for_request(parts, user)?;
    user.is_importing = parts.headers.get(IMPORT_HEADER).is_some_and(|value| value == "true");
    let mut call = Call::new(user);
    api_http::limits::admit_by_digest(&parts.extensions, state, &call, Some(digest)).await?;
    call.consistency = consistency(parts.uri.query().unwrap_or_default())?;
    call.if_revision = EntityTags::if_match(&parts.headers).and_then(EntityTags::revisions);
    call.idempotency_key = idempotency(parts, &[])?;
    Ok(call)
}

/// Passes the call to the middleware that stores and replays responses.
fn register_for_replay(parts: &Parts, call: &Call, covers_body: bool) {
    if let Some(slot) = parts.extensions.get::<ReplaySlot>() {
        slot.set(call, covers_body);
    }
}

/// Authenticates a token, and adds the client details that audit events record.
pub async fn caller(
    parts: &Parts,
    state: &IdentityState,
    token: &str,
) -> Result<UserCaller, ApiError> {
    for_request(parts, state.identity.authenticate(token).await?)
}

/// Adds the request's client address and user agent to a caller. Every protocol passes here, so
/// this also refuses a narrowed token on a route that it cannot use.
pub(crate) fn for_request(parts: &Parts, mut caller: UserCaller) -> Result<UserCaller, ApiError> {
    if let Some(request_tenant) = parts.extensions.get::<RequestTenant>() {
        request_tenant.set(caller.tenant);
    }
    crate::narrowed::require_route(parts, &caller)?;
    caller.ip = api_http::proxy::ClientAddress::of(&parts.extensions).map(|ip| ip.to_string());
    caller.user_agent = text(&parts.headers, header::USER_AGENT.as_str());
    Ok(caller)
}

/// Parses the `consistency` parameter, which every route accepts.
fn consistency(query: &str) -> Result<Consistency, ApiError> {
    let mut named = query.split('&').filter_map(|pair| pair.strip_prefix("consistency="));
    match named.next() {
        None | Some("linearizable") => Ok(Consistency::Linearizable),
        Some("stale") => Ok(Consistency::Stale),
        Some(_) => Err(invalid_query("consistency", "must be linearizable or stale")),
    }
}

/// Returns the token of the `Authorization` header, or else that of the browser session.
pub fn access_token<'a>(parts: &'a Parts, state: &IdentityState) -> Result<Cow<'a, str>, ApiError> {
    match crate::session::access_token(parts, state)? {
        Some(token) => Ok(token.into()),
        None => Ok(bearer(&parts.headers)?.into()),
    }
}

fn text(headers: &HeaderMap, name: &str) -> Option<String> {
    let value = headers.get(name)?.to_str().ok()?;
    Some(value.chars().take(256).collect())
}

/// Returns the idempotency key, if any, with a digest of the method, URL and body.
fn idempotency(parts: &Parts, body: &[u8]) -> Result<Option<IdempotencyKey>, ApiError> {
    let Some(key) = idempotency_key(&parts.headers)? else { return Ok(None) };
    let body = node_base::sha256(body).0;
    let path = parts.uri.path_and_query().map_or("/", |path| path.as_str());
    // Stored digests, and those that nodes of other releases compute, omit the prefix.
    let path = path.strip_prefix("/api/v1").unwrap_or(path);
    let request = [parts.method.as_str().as_bytes(), b" ", path.as_bytes(), &body].concat();
    Ok(Some(IdempotencyKey::new(key.to_owned(), node_base::sha256(&request))))
}

/// An authenticated call with a JSON body. One extractor: the idempotency key covers the body too.
///
/// `LIMIT` is the discriminant of a [`BodyLimit`], because a const parameter cannot be an enum.
pub struct AuthenticatedJson<T, const LIMIT: usize = { BodyLimit::Json as usize }>(pub Call, pub T);

impl<T, S, const LIMIT: usize> FromRequest<S> for AuthenticatedJson<T, LIMIT>
where
    T: DeserializeOwned + Send,
    S: AsRef<IdentityState> + Sync,
{
    type Rejection = ApiError;

    async fn from_request(request: Request, state: &S) -> Result<Self, ApiError> {
        let limit = const { BodyLimit::ALL[LIMIT] };
        let (call, parts, bytes) = with_body(request, state.as_ref(), limit).await?;
        Ok(Self(call, parse_body(&parts, &bytes)?))
    }
}

/// Boxed, so that authentication is compiled once and not into every handler.
type Extraction<'a, T> = BoxFuture<'a, Result<T, ApiError>>;

#[inline(never)]
fn without_body<'a>(parts: &'a mut Parts, state: &'a IdentityState) -> Extraction<'a, Call> {
    Box::pin(async move {
        let call = authenticate(parts, state).await?;
        register_for_replay(parts, &call, false);
        Ok(call)
    })
}

#[inline(never)]
fn with_body(
    request: Request,
    state: &IdentityState,
    limit: BodyLimit,
) -> Extraction<'_, (Call, Parts, Bytes)> {
    Box::pin(async move {
        let (mut parts, body) = request.into_parts();
        // The body of an unauthenticated request is not read.
        let mut call = authenticate(&mut parts, state).await?;
        check_json_type(&parts.headers)?;
        let bytes = read_body(&parts.headers, body, limit).await?;
        call.idempotency_key = idempotency(&parts, &bytes)?;
        register_for_replay(&parts, &call, true);
        Ok((call, parts, bytes))
    })
}

#[cfg(test)]
mod tests {
    use node_base::sha256;

    use super::idempotency;

    #[test]
    fn the_digest_of_a_request_omits_the_api_prefix() {
        let request = http::Request::post("/api/v1/folders?a=b").header("idempotency-key", "k");
        let (parts, ()) = request.body(()).unwrap().into_parts();
        let key = idempotency(&parts, b"{}").ok().flatten().unwrap();
        let released = [b"POST /folders?a=b".as_slice(), &sha256(b"{}").0].concat();
        assert_eq!(key.request, sha256(&released));
    }
}
