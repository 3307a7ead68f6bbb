//! The operator's authority: the admin socket has it, and the public listener never does.

use api::socket::TENANT_HEADER;
use axum::Router;
use axum::body::Body;
use serde_json::{Value, json};

use crate::fixture::{Fixture, Reply, run, send_to};

/// Routes that only administrators may read.
const READS: [&str; 8] = [
    "/api/v1/admin/encryption",
    "/api/v1/admin/guests",
    "/api/v1/admin/partners",
    "/api/v1/admin/tenant-deletions",
    "/api/v1/admin/tenant-transfers",
    "/api/v1/admin/users",
    "/api/v1/cluster/join-tokens",
    "/api/v1/quotas/defaults",
];

fn socket(fixture: &Fixture) -> Router {
    api::socket::router(fixture.state.clone())
}

/// Sends `line`, such as `GET /status`, with the operator's header for the fixture's tenant.
async fn send(
    fixture: &Fixture,
    to: Router,
    token: Option<&str>,
    line: &str,
    body: Value,
) -> Reply {
    let (method, path) = line.split_once(' ').expect("a method and a path");
    let mut request = http::Request::builder().method(method).uri(path);
    request = request.header(TENANT_HEADER, fixture.tenant.to_string());
    if let Some(token) = token {
        request = request.header("authorization", format!("Bearer {token}"));
    }
    let body = if body.is_null() { Body::empty() } else { Body::from(body.to_string()) };
    send_to(to, request.body(body).expect("a request")).await
}

async fn as_operator(fixture: &Fixture, line: &str, body: Value) -> Reply {
    send(fixture, socket(fixture), None, line, body).await
}

#[test]
fn only_the_socket_needs_no_token() {
    run(|fixture| async move {
        let ann = fixture.token(fixture.ann).await;
        let reads = READS.map(|path| (format!("GET {path}"), Value::Null, 200));
        let writes = [
            ("POST /api/v1/admin/partners".to_owned(), json!({"name": "acme"}), 201),
            ("PUT /api/v1/quotas/defaults".to_owned(), json!({"user_limit_bytes": 9}), 200),
        ];
        for (line, body, status) in reads.into_iter().chain(writes) {
            let public = || fixture.router.clone();
            send(&fixture, public(), None, &line, body.clone()).await.expect(401);
            send(&fixture, public(), Some(&ann), &line, body.clone()).await.expect(403);
            as_operator(&fixture, &line, body).await.expect(status);
        }
    });
}

#[test]
fn the_public_listener_has_no_endpoint_of_the_socket() {
    run(|fixture| async move {
        let root = fixture.token(fixture.root).await;
        let body = json!({"user": "root@example.com"});
        let reply =
            send(&fixture, fixture.router.clone(), Some(&root), "POST /token", body.clone()).await;
        assert!(reply.status.is_client_error(), "{}", reply.text());
        as_operator(&fixture, "POST /token", body).await.expect(200);
    });
}

#[test]
fn the_operator_is_not_a_user() {
    run(|fixture| async move {
        as_operator(&fixture, "GET /api/v1/admin/tenant", Value::Null).await.expect(401);
        let without_tenant = http::Request::get("/api/v1/admin/users").body(Body::empty());
        send_to(socket(&fixture), without_tenant.expect("a request")).await.expect(422);
    });
}

#[test]
fn only_the_operator_chooses_a_tenant_and_reads_whole_lists() {
    run(|fixture| async move {
        let partner =
            as_operator(&fixture, "GET /lookup/partner", Value::Null).await.expect(200).json();
        let id = partner["id"].as_str().expect("an id");
        let create = format!("POST /api/v1/admin/partners/{id}/tenants");
        let blue = as_operator(&fixture, &create, json!({"name": "blue"})).await.expect(201).json();
        let found = as_operator(&fixture, "GET /lookup/tenant?tenant=BLUE", Value::Null).await;
        assert_eq!(found.expect(200).json()["id"], blue["id"]);

        let bearer = format!("Bearer {}", fixture.token(fixture.root).await);
        let users_of_blue = |limit: u32| {
            http::Request::get(format!("/api/v1/admin/users?limit={limit}"))
                .header(TENANT_HEADER, blue["id"].as_str().expect("an id"))
                .header("authorization", &bearer)
                .body(Body::empty())
                .expect("a request")
        };
        let chosen = send_to(socket(&fixture), users_of_blue(u32::MAX)).await.expect(200).json();
        assert_eq!(chosen["total"], 0);
        let own = fixture.send(users_of_blue(100)).await.expect(200).json();
        assert_eq!(own["total"], 3);
        fixture.send(users_of_blue(101)).await.expect(422);
    });
}
