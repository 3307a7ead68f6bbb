//! Requests to a tenant's identity provider, which the egress policy limits.

use api_egress::header::{HeaderMap, HeaderName, HeaderValue};
use api_egress::{EgressClient, EgressError, Request};
use node_world::{FetchError, FetchReply, FetchRequest};

fn convert(request: FetchRequest) -> Option<Request> {
    let headers = request.headers.into_iter().map(|(name, value)| {
        Some((HeaderName::try_from(name).ok()?, HeaderValue::try_from(value).ok()?))
    });
    Some(Request {
        method: request.method.parse().ok()?,
        url: request.url.parse().ok()?,
        headers: headers.collect::<Option<HeaderMap>>()?,
        body: request.body.into(),
        timeout: request.limit,
        response_bytes_max: request.body_max,
    })
}

/// Sends a request, and follows no redirect.
pub(super) async fn fetch(
    client: &EgressClient,
    request: FetchRequest,
) -> Result<FetchReply, FetchError> {
    let invalid = || FetchError::Address("the URL or a header is invalid".to_owned());
    let response = client.send_once(convert(request).ok_or_else(invalid)?).await;
    let response = response.map_err(|error| match error {
        EgressError::Timeout => FetchError::Elapsed,
        EgressError::TooLarge(max) => FetchError::TooLarge(max),
        EgressError::Connection(cause) => FetchError::Connection(cause),
        other => FetchError::Address(other.to_string()),
    })?;
    let headers = response.headers.iter();
    let headers = headers.filter_map(|(n, v)| Some((n.to_string(), v.to_str().ok()?.to_owned())));
    let (status, headers) = (response.status.as_u16(), headers.collect());
    Ok(FetchReply { status, headers, body: response.body.into() })
}
