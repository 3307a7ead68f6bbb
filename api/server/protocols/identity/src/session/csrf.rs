//! Refuses cookie-authenticated requests that another site caused.

use api_http::cors::is_own_origin;
use api_http::error::ApiError;
use api_types::v1::error::ErrorCode;
use http::{HeaderMap, Method, header};

/// Another origin cannot send this header with cookies, because no CORS preflight allows them.
const MARKER: &str = "x-requested-with";

pub(super) fn check(
    method: &Method,
    headers: &HeaderMap,
    public_url: &str,
) -> Result<(), ApiError> {
    let text = |name: &str| headers.get(name).map(|value| value.to_str().unwrap_or_default());
    let is_safe = matches!(*method, Method::GET | Method::HEAD);
    if !is_safe && text(MARKER) != Some("ScaiDrive") {
        let message = "A request that uses session cookies needs the header \
                       'X-Requested-With: ScaiDrive'.";
        return Err(ApiError::new(ErrorCode::PermissionDenied, message));
    }
    let is_allowed = match text("sec-fetch-site") {
        Some("same-origin" | "none") => true,
        // The user followed a link, for example to a download. The other site sees no response.
        Some(_) => is_safe && text("sec-fetch-dest") == Some("document"),
        // Browsers omit fetch metadata over plain HTTP, and some do for WebSockets.
        None => text(header::ORIGIN.as_str())
            .is_none_or(|origin| is_own_origin(origin, headers, public_url)),
    };
    if is_allowed {
        return Ok(());
    }
    let message = "Session cookies cannot be used from another site. Send an access token instead.";
    Err(ApiError::new(ErrorCode::PermissionDenied, message))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_application_itself_may_use_the_cookies() {
        const MARKED: &str = "x-requested-with=ScaiDrive";
        for (method, headers, is_allowed) in [
            ("GET", vec![], true),
            ("POST", vec![], false),
            ("POST", vec!["sec-fetch-site=same-origin"], false),
            ("POST", vec![MARKED], true),
            ("DELETE", vec![MARKED, "sec-fetch-site=same-origin"], true),
            ("POST", vec![MARKED, "sec-fetch-site=same-site", "sec-fetch-dest=document"], false),
            ("GET", vec!["sec-fetch-site=cross-site", "sec-fetch-dest=document"], true),
            ("GET", vec!["sec-fetch-site=same-site", "sec-fetch-dest=image"], false),
            ("GET", vec!["sec-fetch-site=same-site", "sec-fetch-dest=iframe"], false),
            ("GET", vec!["origin=https://drive.example.com", "host=node1:8000"], true),
            ("GET", vec!["origin=http://localhost:8000", "host=localhost:8000"], true),
            ("GET", vec!["origin=http://localhost:3000", "host=localhost:8000"], false),
            ("GET", vec!["origin=null"], false),
        ] {
            let pairs = headers.iter().map(|pair| pair.split_once('=').unwrap());
            let map = pairs.map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap()));
            let found =
                check(&method.parse().unwrap(), &map.collect(), "https://drive.example.com/");
            assert_eq!(found.is_ok(), is_allowed, "{method} {headers:?}");
        }
    }
}
