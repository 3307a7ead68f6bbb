//! Service accounts, API keys and app passwords.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use tests::{Bench, Client, Server, Start};

use super::{HTTP, admin_token, call, get, send, text};

pub(super) fn open_stream(server: &Server, token: &str) -> reqwest::Response {
    let request = HTTP.1.get(format!("{}/api/v1/sync/events", server.url)).bearer_auth(token);
    let response = HTTP.0.block_on(async { request.send().await }).expect("a response");
    assert_eq!(response.status(), 200);
    response
}

#[test]
fn a_revoked_key_is_rejected_on_every_node_and_its_streams_end() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let bench = Bench::form(home.path(), 3, false);
    let (first, nodes) = (bench.server(0), [0, 1, 2].map(|at| bench.server(at)));
    let admin = admin_token(first);
    let new = json!({"name": "Nightly export", "scopes": ["files:write", "tenant:admin"]});
    let account = call(first, &admin, "POST /admin/service-accounts", &new, 201);
    call(first, &admin, "POST /admin/service-accounts", &new, 409);
    let path = format!("/admin/service-accounts/{}", text(&account["id"]));
    let create =
        |body: Value, status| call(first, &admin, &format!("POST {path}/keys"), &body, status);
    let (key, spare) = (create(json!({"name": "a"}), 201), create(json!({"name": "b"}), 201));
    for bad in [json!(["admin:*"]), json!(["files:read", "typo"]), json!([])] {
        create(json!({"name": "c", "scopes": bad}), 422);
    }
    create(json!({"name": "c", "expires_at": "2020-01-01T00:00:00Z"}), 422);
    let (secret, spare) = (text(&key["secret"]), text(&spare["secret"]));
    assert!(!get(first, &admin, &format!("{path}/keys"), 200).to_string().contains(&secret));
    for node in nodes {
        assert_eq!(get(node, &secret, "/users/me", 200)["id"], account["id"]);
        get(node, &secret, "/admin/users", 200);
    }

    let streams = nodes.map(|node| open_stream(node, &secret));
    call(first, &admin, &format!("DELETE {path}/keys/{}", text(&key["id"])), &Value::Null, 204);
    for node in nodes {
        get(node, &secret, "/users/me", 401);
        get(node, &spare, "/admin/users", 200);
    }
    for stream in streams {
        HTTP.0.block_on(stream.text()).expect("the server ends the stream");
    }

    call(first, &admin, &format!("PATCH {path}"), &json!({"scopes": ["files:read"]}), 200);
    get(first, &spare, "/admin/users", 403);
    let suspend = format!("POST /admin/users/{}/suspend", text(&account["id"]));
    call(first, &admin, &suspend, &Value::Null, 200);
    for node in nodes {
        assert!(matches!(status_of(node, &spare), 401 | 403));
    }
    call(first, &admin, &format!("DELETE {path}"), &Value::Null, 204);
    get(first, &spare, "/users/me", 401);
    assert_eq!(get(first, &admin, "/admin/service-accounts", 200)["total"], 0);
}

fn status_of(server: &Server, token: &str) -> u16 {
    let bearer = format!("Bearer {token}");
    send("GET", &format!("{}/api/v1/users/me", server.url), &[("authorization", &bearer)], "").0
}

#[test]
fn an_app_password_acts_as_its_owner_with_limited_scopes() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let server = Start::at(&home.path().join("data")).ready();
    let (ann, admin) = (Client::new(&server, "ann@example.com"), admin_token(&server));
    let created = ann.json(&["app-password", "create", "phone", "--read-only", "--days", "7"]);
    let secret = text(&created["secret"]);
    let me = get(&server, &secret, "/users/me", 200);
    assert_eq!((&me["email"], &me["scopes"]), (&created["username"], &json!(["files:read"])));
    let name = json!({"name": "copy"});
    call(&server, &secret, "POST /users/me/app-passwords", &name, 403);
    for (user, status) in [("Ann@example.com", 207), ("root@example.com", 401)] {
        let basic = format!("Basic {}", STANDARD.encode(format!("{user}:{secret}")));
        let headers = [("authorization", basic.as_str()), ("depth", "0")];
        assert_eq!(send("PROPFIND", &format!("{}/dav/", server.url), &headers, "").0, status);
    }
    let listed = ann.run(&["app-password", "list"]).output;
    assert!(listed.contains("phone") && !listed.contains(&secret), "{listed}");

    server.command(&["tenant", "add", "other"]);
    let root = ["--tenant", "other", "--create", "--user", "root@example.org"];
    server.command(&[&["token"], &root[..]].concat());
    server.command(&["user", "role", "root@example.org", "tenant_admin", "--tenant", "other"]);
    let other = server.command(&[&["token"], &root[..]].concat());
    let list = format!("/admin/users/{}/app-passwords", text(&me["id"]));
    let revoke = format!("DELETE {list}/{}", text(&created["id"]));
    call(&server, other.trim(), &revoke, &Value::Null, 404);
    get(&server, other.trim(), &list, 404);
    assert_eq!(get(&server, &admin, &list, 200)["total"], 1);

    ann.run(&["app-password", "revoke", "phone"]);
    get(&server, &secret, "/users/me", 401);
    assert_eq!(ann.try_run(&["app-password", "revoke", "phone"]).code, Some(4));

    let second = ann.run(&["app-password", "create", "laptop"]).output;
    get(&server, second.trim(), "/users/me", 200);
    let reset = format!("POST /admin/users/{}/password", text(&me["id"]));
    call(&server, &admin, &reset, &json!({}), 200);
    get(&server, second.trim(), "/users/me", 401);
}
