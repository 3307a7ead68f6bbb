//! Cross-origin requests to the API, for the origins that the operator or a tenant lists.
//!
//! A preflight request has no credential, so it passes if any tenant lists the origin. The request
//! that follows is refused once its caller is known, unless the caller's own tenant lists it.

use std::time::Duration;

use api_ops::Ops;
use api_ops::meta::Reader;
use api_ops::meta::query::cors as query;
use api_ops::meta::table::cors::CorsPolicy;
use api_types::v1::error::ErrorCode;
use api_types::v1::{download, renditions};
use axum::extract::Request;
use http::{Extensions, HeaderMap, HeaderName, HeaderValue, Uri, header};
use node_base::{TenantId, Timestamp};
use node_world::World;
use serde::{Deserialize, Serialize};
use tower_http::cors::{AllowHeaders, AllowMethods, AllowOrigin, CorsLayer};

use crate::error::ApiError;
use crate::proxy;

/// How long browsers may cache the response to a preflight request.
const PREFLIGHT_LIFETIME: Duration = Duration::from_secs(3_600);

/// The response headers that scripts may read, besides those that browsers always allow.
const EXPOSED: [&str; 17] = [
    "accept-ranges",
    "content-disposition",
    "content-encoding",
    "content-range",
    "etag",
    "location",
    "retry-after",
    "warning",
    "www-authenticate",
    "x-page-count",
    "x-ratelimit-limit",
    "x-ratelimit-remaining",
    "x-ratelimit-reset",
    "x-request-id",
    download::COMPRESSION,
    download::UNCOMPRESSED_LENGTH,
    renditions::TEXT_ENCODING,
];

/// Which lists of origins apply to a URL.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum CorsScope {
    #[default]
    None,
    /// Only the operator's, for a route that has no authenticated caller and so no tenant.
    Server,
    ServerAndTenants,
}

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

/// Returns an origin as browsers send it, or `None` if the text is neither an origin nor `*`.
pub fn normalize(entry: &str) -> Option<String> {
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
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    fn allows(&self, origin: &str) -> bool {
        self.0.iter().any(|listed| listed == "*" || listed == origin)
    }

    /// Returns `None` if no origin is allowed. Credentials are never allowed, so another origin
    /// cannot use the session cookies and must send a token.
    fn layer(&self) -> Option<CorsLayer> {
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
            .max_age(PREFLIGHT_LIFETIME);
        Some(layer)
    }
}

/// Returns whether an origin is that of the public URL, or of the host that the request names.
pub fn is_own_origin(origin: &str, headers: &HeaderMap, public_url: &str) -> bool {
    let own = public_url.trim_end_matches('/').strip_suffix(proxy::path_prefix(public_url));
    let host = headers.get(header::HOST).and_then(|host| host.to_str().ok());
    own == Some(origin) || origin.split_once("://").is_some_and(|(_, it)| Some(it) == host)
}

/// Returns the request's origin, unless it has none or it is the server's own.
fn foreign_origin(headers: &HeaderMap, public_url: &str) -> Option<String> {
    let origin = headers.get(header::ORIGIN)?.to_str().unwrap_or_default();
    let is_own = match headers.get("sec-fetch-site") {
        Some(site) => site == "same-origin" || site == "none",
        None => is_own_origin(origin, headers, public_url),
    };
    (!is_own).then(|| origin.to_owned())
}

/// Marks a request from an origin that only the caller's tenant can allow.
#[derive(Clone)]
struct ForeignOrigin {
    origin: String,
    /// Whether any tenant lists it, so that preflight requests pass.
    is_listed: bool,
}

/// Returns the layer that writes the CORS headers for this request, if it gets any, and marks the
/// request for [`admit`]. Reads only this node's replica.
pub(crate) async fn prepare(
    ops: &Ops,
    server: &CorsOrigins,
    public_url: &str,
    scope: CorsScope,
    request: &mut Request,
) -> Option<CorsLayer> {
    let foreign = match scope {
        CorsScope::None => return None,
        CorsScope::Server => None,
        CorsScope::ServerAndTenants => foreign_origin(request.headers(), public_url),
    };
    let Some(origin) = foreign.filter(|origin| !server.allows(origin)) else {
        return server.layer();
    };
    let wanted = origin.clone();
    let is_listed = ops.read_local(move |tables| query::is_listed(tables, &wanted));
    // If the replica cannot be read, `admit` reports that.
    let is_listed = is_listed.await.unwrap_or(false);
    request.extensions_mut().insert(ForeignOrigin { origin: origin.clone(), is_listed });
    if is_listed { CorsOrigins(vec![origin]).layer() } else { server.layer() }
}

/// Refuses a request from another origin that the caller's tenant does not allow.
pub(crate) async fn admit(
    extensions: &Extensions,
    ops: &Ops,
    world: &World,
    tenant: TenantId,
) -> Result<(), ApiError> {
    let Some(foreign) = extensions.get::<ForeignOrigin>() else { return Ok(()) };
    let read = move |tables: &dyn Reader| query::policy(tables, tenant);
    // A replica that lags must not allow an origin that has been removed.
    let policy = if foreign.is_listed {
        Box::pin(ops.read_linearizable(read)).await?
    } else {
        Box::pin(ops.read_local(read)).await?
    };
    if is_allowed(foreign, policy.as_ref(), world.wall()) {
        return Ok(());
    }
    let message = format!(
        "Pages on {:.100} cannot use this token. An administrator of the token's tenant can add \
         the origin in the console's settings, or with PUT /api/v1/admin/tenant/cors.",
        foreign.origin
    );
    Err(ApiError::new(ErrorCode::PermissionDenied, message))
}

fn is_allowed(foreign: &ForeignOrigin, policy: Option<&CorsPolicy>, now: Timestamp) -> bool {
    let is_active = |policy: &&CorsPolicy| {
        !policy.origins.is_empty() || now < policy.changed_at.after(PREFLIGHT_LIFETIME)
    };
    match policy.filter(is_active) {
        Some(policy) => policy.origins.contains(&foreign.origin),
        // No preflight request passed here, so this is another kind of client, or a proxy has its
        // own rules for CORS.
        None => !foreign.is_listed,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_other_origins_are_foreign() {
        for (headers, is_foreign) in [
            ("host=node1", false),
            ("origin=https://drive.example.com host=node1", false),
            ("origin=http://localhost:8000 host=localhost:8000", false),
            ("origin=https://alias.example.com host=node1 sec-fetch-site=same-origin", false),
            ("origin=http://localhost:3000 host=localhost:8000", true),
            ("origin=http://node1 host=node1 sec-fetch-site=cross-site", true),
            ("origin=null", true),
        ] {
            let pairs = headers.split(' ').map(|pair| pair.split_once('=').unwrap());
            let map: HeaderMap = pairs
                .map(|(name, value)| {
                    (HeaderName::from_static(name), HeaderValue::from_static(value))
                })
                .collect();
            let found = foreign_origin(&map, "https://drive.example.com/files/");
            assert_eq!(found.is_some(), is_foreign, "{headers}");
        }
    }

    #[test]
    fn an_emptied_list_applies_until_cached_preflights_have_expired() {
        let changed_at = Timestamp::from_millis(1_000);
        let policy = CorsPolicy { origins: std::collections::BTreeSet::new(), changed_at };
        let foreign = ForeignOrigin { origin: "https://a.example".to_owned(), is_listed: false };
        assert!(!is_allowed(&foreign, Some(&policy), changed_at));
        assert!(is_allowed(&foreign, Some(&policy), changed_at.after(PREFLIGHT_LIFETIME)));
    }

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
