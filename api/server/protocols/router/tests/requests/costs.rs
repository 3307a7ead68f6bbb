//! What routes count against rate limits.

use api::router::OPENAPI_DOCUMENT;
use api_http::proxy::ClientAddress;
use axum::body::Body;
use http::{Request, header};
use serde_json::Value;

use crate::fixture::{Fixture, run};

/// Sends a request twice, and returns the units that the second one used.
async fn units(fixture: &Fixture, token: &str, method: &str, path: &str) -> u64 {
    let mut remaining = Vec::<u64>::new();
    for _ in 0..2 {
        let request = Request::builder()
            .method(method)
            .uri(path)
            .header(header::AUTHORIZATION, format!("Bearer {token}"))
            .extension(ClientAddress(Some([127, 0, 0, 1].into())));
        let reply = fixture.send(request.body(Body::empty()).unwrap()).await;
        let value = reply.headers.get("x-ratelimit-remaining");
        let value = value.unwrap_or_else(|| panic!("{method} {path} is not limited"));
        remaining.push(value.to_str().unwrap().parse().unwrap());
    }
    remaining[0] - remaining[1]
}

#[test]
fn routes_cost_by_the_work_that_they_cause() {
    run(|fixture| async move {
        let token = fixture.token(fixture.ann).await;
        for (method, path, expected) in [
            ("GET", "/api/v1/files/x", 1),
            ("GET", "/api/v1/sync/status", 1),
            ("GET", "/api/v1/folders/x/children", 2),
            ("GET", "/api/v1/shares", 2),
            ("PATCH", "/api/v1/files/x", 2),
            ("POST", "/api/v1/uploads/x/chunks", 2),
            ("POST", "/api/v1/files", 5),
            ("PUT", "/api/v1/uploads/x/chunks/0", 5),
            ("GET", "/api/v1/sync/download/x", 5),
            ("GET", "/api/v1/files/x/preview", 5),
            ("GET", "/api/v1/external/x/content", 5),
            ("GET", "/api/v1/search", 10),
            ("GET", "/api/v1/enterprise/audit/verify", 10),
            ("POST", "/api/v1/search/context", 20),
            ("POST", "/mcp", 20),
            ("GET", "/scim/v2/Users", 2),
            ("HEAD", "/dav/x", 1),
            ("PROPFIND", "/dav/x", 2),
            ("GET", "/dav/x", 5),
            ("GET", "/s/x", 1),
            ("POST", "/share/x", 2),
            ("GET", "/s/x/content", 5),
            ("POST", "/share/x/upload", 5),
        ] {
            assert_eq!(units(&fixture, &token, method, path).await, expected, "{method} {path}");
        }
    });
}

#[test]
fn every_route_of_a_link_is_limited_by_address() {
    run(|fixture| async move {
        let document: Value = serde_json::from_str(OPENAPI_DOCUMENT).unwrap();
        let mut paths = document["paths"].as_object().unwrap().clone();
        paths.retain(|path, _| path.starts_with("/api/v1/external/{token}"));
        assert!(!paths.is_empty());
        for (path, item) in paths {
            let path = path.replace(['{', '}'], "");
            for (method, _) in item.as_object().unwrap().iter().filter(|it| it.1.is_object()) {
                assert!(units(&fixture, "none", &method.to_uppercase(), &path).await > 0, "{path}");
            }
        }
    });
}
