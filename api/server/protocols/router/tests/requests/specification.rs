//! The OpenAPI document is current and complete, and every route declares who may call it.

use std::collections::{BTreeMap, BTreeSet};

use axum::body::Body;
use serde_json::{Value, json};

use crate::fixture::run;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Access {
    Public,
    /// Any valid token. The operation checks the permissions on the resource.
    User,
    Administrator,
    /// A WebSocket, which reports a failed authentication after the upgrade.
    Socket,
}

/// Each line has an access level, methods and a path.
const TABLE: &str = include_str!("who.txt");

fn table() -> BTreeMap<(String, String), Access> {
    let mut table = BTreeMap::new();
    for line in TABLE.lines().filter(|line| !line.trim().is_empty() && !line.starts_with('#')) {
        let words: Vec<&str> = line.split_whitespace().collect();
        let [access, methods, path] = words.as_slice() else { panic!("not three words: {line}") };
        let access = match *access {
            "anybody" => Access::Public,
            "user" => Access::User,
            "administrator" => Access::Administrator,
            "socket" => Access::Socket,
            other => panic!("unknown access level {other}"),
        };
        for method in methods.split(',') {
            let twice = table.insert(((*path).to_owned(), method.to_owned()), access);
            assert_eq!(twice, None, "{method} {path} is listed twice");
        }
    }
    table
}

fn document() -> Value {
    serde_json::from_str(crate::openapi::text()).expect("the document is JSON")
}

/// Returns the path, method and description of every operation.
fn operations(document: &Value) -> Vec<(String, String, Value)> {
    let methods = ["get", "head", "post", "put", "patch", "delete"];
    let paths = document["paths"].as_object().expect("paths").iter();
    let mut found = Vec::new();
    for (path, item) in paths {
        for method in methods {
            if let Some(operation) = item.get(method) {
                found.push((path.clone(), method.to_uppercase(), operation.clone()));
            }
        }
    }
    found
}

#[test]
fn the_checked_in_document_matches_the_routes() {
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../../deploy/openapi.json");
    let checked_in = expect_test::expect_file![file];
    if std::env::var_os("UPDATE_EXPECT").is_some() {
        return checked_in.assert_eq(crate::openapi::text());
    }
    let known = checked_in.data();
    let built = crate::openapi::text();
    let line = known.lines().zip(built.lines()).position(|(known, built)| known != built);
    let at = line.map_or("at its end".to_owned(), |line| format!("from line {} on", line + 1));
    assert!(known == built, "deploy/openapi.json differs {at}: run with UPDATE_EXPECT=1");
}

#[test]
fn every_route_says_who_may_call_it() {
    let document = document();
    let table = table();
    let mut specified = BTreeSet::new();
    for (path, method, operation) in operations(&document) {
        let access = table.get(&(path.clone(), method.clone()));
        let access = access.unwrap_or_else(|| panic!("{method} {path} is not in who.txt"));
        let open = operation["security"].as_array().is_some_and(|all| all.iter().all(is_empty));
        let scope = operation["security"][0]["bearer"][0].as_str().unwrap_or_default();
        assert!(
            *access != Access::Administrator || scope.contains("admin"),
            "{method} {path}: {scope}"
        );
        assert_eq!(open, *access == Access::Public, "{method} {path}");
        specified.insert((path, method));
    }
    let unknown: Vec<_> = table.keys().filter(|key| !specified.contains(key)).collect();
    assert!(unknown.is_empty(), "in who.txt and nowhere else: {unknown:?}");
}

fn is_empty(requirement: &Value) -> bool {
    requirement.as_object().is_some_and(serde_json::Map::is_empty)
}

#[test]
fn operations_are_unique_and_documented_and_references_resolve() {
    let document = document();
    let mut names = BTreeSet::new();
    for (path, method, operation) in operations(&document) {
        let name = operation["operationId"].as_str().unwrap_or_default().to_owned();
        assert!(name.contains('_') && names.insert(name.clone()), "{method} {path}: {name}");
        assert!(operation["summary"].as_str().is_some_and(|text| !text.is_empty()), "{name}");
        assert!(operation["tags"].as_array().is_some_and(|tags| tags.len() == 1), "{name}");
        assert!(operation["responses"]["default"].is_object(), "{name}");
        let named: BTreeSet<&str> =
            path.split('{').skip(1).filter_map(|p| p.split('}').next()).collect();
        let parameters = operation["parameters"].as_array().into_iter().flatten();
        let declared: BTreeSet<&str> = parameters
            .filter(|parameter| parameter["in"] == "path")
            .filter_map(|parameter| parameter["name"].as_str())
            .collect();
        assert_eq!(named, declared, "{method} {path}");
    }
    let text = crate::openapi::text();
    for reference in text.split("\"$ref\": \"#").skip(1).filter_map(|rest| rest.split('"').next()) {
        assert!(document.pointer(reference).is_some(), "{reference} leads nowhere");
    }
    assert_eq!(document["openapi"], "3.1.0");
    let about = document["info"]["description"].as_str().expect("a description");
    for number in ["65536", "262144", "1048576", "8388608"] {
        assert!(about.contains(number), "a chunk size is missing: {number}");
    }
}

/// Fills a path's parameters with sample values.
fn filled(path: &str) -> String {
    let id = node_base::ShareId::from(7).to_string();
    let mut filled = String::new();
    for (at, piece) in path.split('{').enumerate() {
        match piece.split_once('}').filter(|_| at > 0) {
            Some((name, rest)) => {
                let value = match name {
                    "resource_type" | "type" | "item_type" => "share",
                    "target_type" => "users",
                    "index" | "number" | "n" => "1",
                    _ => &id,
                };
                filled.extend([value, rest]);
            }
            None => filled.push_str(piece),
        }
    }
    filled
}

#[test]
fn only_public_routes_work_without_a_token() {
    run(|fixture| async move {
        let ann = fixture.token(fixture.ann).await;
        for ((path, method), access) in table() {
            let request = |token: Option<&str>| {
                let mut request = http::Request::builder().method(method.as_str());
                request = request.uri(filled(&path)).header("content-type", "application/json");
                if let Some(token) = token {
                    request = request.header("authorization", format!("Bearer {token}"));
                }
                request.body(Body::from("{}")).expect("a request")
            };
            let reply = fixture.send(request(None)).await;
            // Renewal needs no access token, but it needs a session cookie.
            let needs_cookie = path.ends_with("/auth/session/refresh");
            let is_open = matches!(access, Access::Public | Access::Socket) && !needs_cookie;
            let is_refused = reply.status == 401 && reply.code() == "AUTH_TOKEN_INVALID";
            assert_eq!(is_refused, !is_open, "{method} {path}: {}", reply.text());
            assert_eq!(
                reply.status.is_client_error(),
                access != Access::Public || needs_cookie || {
                    // These routes reject a request that lacks their parameters.
                    path.ends_with("/auth/callback") || path.ends_with("/auth/token")
                        || path.ends_with("/auth/device") || path.ends_with("/auth/revoke")
                        || path.contains("/auth/wipe/")
                        // No identity provider has a webhook secret.
                        || path.ends_with("/webhooks/scaikey")
                        // No link has this token.
                        || path.contains("/external/{token}")
                },
                "{method} {path}: {}",
                reply.text()
            );
            if access == Access::Administrator {
                let reply = fixture.send(request(Some(&ann))).await;
                let status = reply.status.as_u16();
                assert!(
                    matches!(status, 403 | 404 | 422),
                    "{method} {path} by a user: {}",
                    reply.text()
                );
                assert_ne!(status, 200);
            }
        }
    });
}

#[test]
fn the_document_is_public_and_the_metrics_are_not() {
    run(|fixture| async move {
        let served = fixture.call("GET", "", "/api/v1/openapi.json", None).await.expect(200);
        assert_eq!(served.text(), api::router::OPENAPI_DOCUMENT);
        fixture.call("GET", "", "/api/v1/metrics", None).await.expect(404);
    });
}

#[test]
fn the_metrics_listener_counts_by_route_and_not_by_address() {
    run(|fixture| async move {
        let token = fixture.token(fixture.ann).await;
        let id = node_base::ShareId::from(7);
        fixture.get(&token, &format!("/shares/{id}")).await.expect(404);
        let listener = api::metrics::router(fixture.state.clone());
        let request = http::Request::get("/metrics").body(Body::empty()).expect("a request");
        let text = crate::fixture::send_to(listener, request).await.expect(200).text();
        let line = "scaidrive_requests_total{method=\"GET\",path=\"/api/v1/shares/{id}\",\
                    status=\"404\"} 1";
        assert!(text.contains(line), "{text}");
        assert!(text.contains("scaidrive_raft_is_leader 1") && text.ends_with("# EOF\n"), "{text}");
        for line in [
            "scaidrive_cluster_nodes{state=\"out\"} 0",
            "scaidrive_drives{state=\"sound\"} 1",
            "scaidrive_drives{state=\"silent\"} 0",
            "scaidrive_shards_to_repair 0",
        ] {
            assert!(text.lines().any(|found| found == line), "{line} is not in {text}");
        }
        assert!(!text.contains(&id.to_string()));
    });
}

#[test]
fn health_and_readiness_are_reported() {
    run(|fixture| async move {
        for path in ["/health", "/api/v1/health"] {
            let health = fixture.call("GET", "", path, None).await.expect(200).json();
            assert_eq!(health["status"], "healthy");
        }
        let ready = fixture.get("", "/ready").await.expect(200).json();
        let checks = json!({"raft": "ok", "storage": "ok", "identity": "ok", "search": "off"});
        assert_eq!(ready, json!({"status": "ready", "checks": checks}));
        let config = fixture.get("", "/config").await.expect(200).json();
        assert_eq!(config["limits"]["max_upload_chunk_size_bytes"], 8_388_608);
    });
}
