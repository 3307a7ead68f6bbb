//! Cross-origin requests to the API, for the origins that the operator lists.

use std::time::Duration;

use http::{HeaderName, HeaderValue, Uri};
use serde::{Deserialize, Serialize};
use tower_http::cors::{AllowHeaders, AllowMethods, AllowOrigin, CorsLayer};

/// The response headers that scripts may read, besides those that browsers always allow.
const EXPOSED: [&str; 12] = [
    "accept-ranges",
    "content-disposition",
    "content-range",
    "etag",
    "location",
    "retry-after",
    "warning",
    "www-authenticate",
    "x-ratelimit-limit",
    "x-ratelimit-remaining",
    "x-ratelimit-reset",
    "x-request-id",
];

/// Origins as browsers send them, or `*` for all.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "Vec<String>")]
pub struct CorsOrigins(Vec<String>);

impl TryFrom<Vec<String>> for CorsOrigins {
    type Error = String;

    fn try_from(entries: Vec<String>) -> Result<Self, String> {
        let parse = |entry: &String| {
            normalize(entry).ok_or_else(|| {
                format!("{entry:?} is not an origin such as https://app.example.com, or *")
            })
        };
        entries.iter().map(parse).collect::<Result<_, _>>().map(Self)
    }
}

fn normalize(entry: &str) -> Option<String> {
    let text = entry.trim().trim_end_matches('/').to_ascii_lowercase();
    if text == "*" {
        return Some(text);
    }
    let uri: Uri = text.parse().ok()?;
    let (scheme, authority) = (uri.scheme_str()?, uri.authority()?.as_str());
    if text != format!("{scheme}://{authority}") || authority.contains(['*', '@']) {
        return None;
    }
    let default_port = if scheme == "https" { ":443" } else { ":80" };
    Some(text.strip_suffix(default_port).unwrap_or(&text).to_owned())
}

impl CorsOrigins {
    /// Returns `None` if no origin is allowed. Credentials are never allowed, so another origin
    /// cannot use the session cookies and must send a token.
    pub fn layer(&self) -> Option<CorsLayer> {
        if self.0.is_empty() {
            return None;
        }
        let origins = if self.0.iter().any(|origin| origin == "*") {
            AllowOrigin::any()
        } else {
            AllowOrigin::list(self.0.iter().filter_map(|text| HeaderValue::from_str(text).ok()))
        };
        let layer = CorsLayer::new()
            .allow_origin(origins)
            .allow_methods(AllowMethods::mirror_request())
            .allow_headers(AllowHeaders::mirror_request())
            .expose_headers(EXPOSED.map(HeaderName::from_static))
            .max_age(Duration::from_secs(3_600));
        Some(layer)
    }
}

#[cfg(test)]
mod tests {
    use super::normalize;

    #[test]
    fn origins_are_written_as_browsers_send_them() {
        for (entry, expected) in [
            (" https://App.example.com:443/", Some("https://app.example.com")),
            ("http://localhost:3000", Some("http://localhost:3000")),
            ("*", Some("*")),
            ("app.example.com", None),
            ("https://app.example.com/path", None),
            ("https://*.example.com", None),
            ("null", None),
        ] {
            assert_eq!(normalize(entry).as_deref(), expected, "{entry}");
        }
    }
}
