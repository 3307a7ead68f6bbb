//! Cutting off one device, and ordering its wipe.

use serde_json::{Value, json};
use tests::{Bench, Server, Start};

use super::credentials::open_stream;
use super::pages::{self, Page};
use super::tenants::Platform;
use super::{HTTP, admin_token, call, get, send, sign_in_for_tokens, text};

const PASSWORD: &str = "a long password";

/// Registers a sync device, and returns the id under which it is listed.
fn register(server: &Server, token: &str, name: &str) -> String {
    let device = json!({"device_id": format!("dev_{name}"), "device_name": name});
    call(server, token, "POST /sync/devices", &device, 201);
    let current = listed(server, token, "/users/me", name);
    assert_eq!(current["is_current"], true);
    text(&current["id"])
}

fn listed(server: &Server, token: &str, user: &str, name: &str) -> Value {
    let list = get(server, token, &format!("{user}/devices"), 200);
    let found = list["devices"].as_array().expect("a list").iter().find(|it| it["name"] == name);
    found.unwrap_or_else(|| panic!("no {name} in {list}")).clone()
}

fn must_wipe(server: &Server, token: &str) -> bool {
    call(server, "", "POST /auth/wipe/check", &json!({"token": token}), 200)["wipe"] == true
}

/// Gives a user a password, and returns the path under which administrators manage them.
fn set_password(server: &Server, admin: &str, email: &str) -> String {
    let id = text(&get(server, &server.token(email), "/users/me", 200)["id"]);
    let user = format!("/admin/users/{id}");
    call(server, admin, &format!("POST {user}/password"), &json!({"password": PASSWORD}), 200);
    user
}

#[test]
fn a_revoked_device_is_rejected_on_every_node_and_the_others_continue() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let bench = Bench::form(home.path(), 3, false);
    let (first, nodes) = (bench.server(0), [0, 1, 2].map(|at| bench.server(at)));
    let admin = admin_token(first);
    let user = set_password(first, &admin, "ann@example.com");
    let [lost, kept, left] =
        [(); 3].map(|()| sign_in_for_tokens(first, "ann@example.com", PASSWORD));
    let [lost_token, kept_token, left_token] =
        [&lost, &kept, &left].map(|it| text(&it["access_token"]));
    let id = register(first, &lost_token, "laptop");
    let renewed = pages::refresh(first, "scaidrive", &lost);
    let streams = nodes.map(|node| open_stream(node, &lost_token));

    let revoke = format!("POST /users/me/devices/{id}/revoke");
    call(first, &first.token("bob@example.com"), &revoke, &json!({}), 404);
    call(first, &kept_token, &revoke, &json!({}), 200);
    for node in nodes {
        call(node, &lost_token, "POST /shares", &json!({"name": "Late"}), 401);
        get(node, &text(&renewed["access_token"]), "/users/me", 401);
        get(node, &kept_token, "/users/me", 200);
    }
    for stream in streams {
        HTTP.0.block_on(stream.text()).expect("the server ends the stream");
    }
    assert_eq!(pages::refresh(first, "scaidrive", &renewed)["error"], "invalid_grant");

    // The wipe is ordered later, by an administrator.
    assert!(!must_wipe(nodes[1], &lost_token));
    call(first, &admin, &format!("POST {user}/devices/{id}/revoke"), &json!({"wipe": true}), 200);
    assert!(
        must_wipe(nodes[1], &lost_token)
            && !must_wipe(nodes[1], &kept_token)
            && !must_wipe(first, &id)
    );
    let report =
        json!({"removed_files": 3, "kept_files": 1, "kept_paths": ["a"], "is_complete": true});
    call(
        nodes[2],
        "",
        "POST /auth/wipe/report",
        &json!({"token": lost_token, "report": report}),
        204,
    );
    let device = listed(first, &admin, &user, "laptop");
    assert_eq!((&device["status"], &device["wipe_report"]), (&json!("wiped"), &report));

    // Signing out ends the access token, and so does removing the sync device from elsewhere.
    let form = [("content-type", "application/x-www-form-urlencoded")];
    let body = format!("token={}", text(&left["refresh_token"]));
    assert_eq!(send("POST", &format!("{}/api/v1/auth/revoke", first.url), &form, &body).0, 200);
    get(nodes[1], &left_token, "/users/me", 401);
    let issued = first.token("ann@example.com");
    register(first, &issued, "server");
    call(first, &kept_token, "DELETE /sync/devices/dev_server", &Value::Null, 204);
    get(nodes[2], &issued, "/users/me", 401);
    register(first, &kept_token, "own");
    call(first, &kept_token, "DELETE /sync/devices/dev_own", &Value::Null, 204);
    get(first, &kept_token, "/users/me", 200);
}

#[test]
fn a_providers_tokens_end_with_their_device() {
    let platform = Platform::new();
    let (server, tenant) = (&platform.server, platform.tenant("a"));
    let claims = json!({"email": "ann@a.example"});
    let [lost, kept] = [(); 2].map(|()| platform.sign_in(&tenant, &claims, 200));
    let renewed = platform.renew(&text(&lost["refresh_token"]), 200);
    let id = register(server, &text(&renewed["access_token"]), "laptop");
    let revoke = format!("POST /users/me/devices/{id}/revoke");
    call(server, &text(&kept["access_token"]), &revoke, &json!({"wipe": true}), 200);
    for tokens in [&lost, &renewed] {
        platform.me(&text(&tokens["access_token"]), 401);
        platform.renew(&text(&tokens["refresh_token"]), 400);
        assert!(must_wipe(server, &text(&tokens["access_token"])));
    }
    let kept = platform.renew(&text(&kept["refresh_token"]), 200);
    platform.me(&text(&kept["access_token"]), 200);
}

#[test]
fn a_nextcloud_client_is_wiped_only_with_consent_to_data_loss() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let server = &Start::at(home.path()).without_search().ready();
    let ann = server.token("ann@example.com");
    let created =
        call(server, &ann, "POST /users/me/app-passwords", &json!({"name": "phone"}), 201);
    let secret = text(&created["secret"]);
    let post = |step: &str| {
        let form = [("content-type", "application/x-www-form-urlencoded")];
        let url = format!("{}/index.php/core/wipe/{step}", server.url);
        send("POST", &url, &form, &format!("token={secret}"))
    };
    let id = text(&listed(server, &ann, "/users/me", "phone")["id"]);
    let revoke = format!("POST /users/me/devices/{id}/revoke");
    call(server, &secret, &revoke, &json!({}), 403);
    call(server, &ann, &revoke, &json!({"wipe": true}), 422);
    get(server, &secret, "/users/me", 200);
    assert_eq!(post("check").0, 404);
    call(server, &ann, &revoke, &json!({"wipe": true, "accept_data_loss": true}), 200);
    get(server, &secret, "/users/me", 401);
    assert_eq!(post("check"), (200, json!({"wipe": true})));
    assert_eq!([post("success").0, post("check").0], [200, 404]);
    assert_eq!(listed(server, &ann, "/users/me", "phone")["status"], "wiped");
}

#[test]
fn a_tenant_that_requires_single_sign_on_leaves_passwords_to_administrators() {
    let platform = Platform::new();
    let (server, root) = (&platform.server, &platform.root);
    let me = platform.me(root, 200);
    set_password(server, root, "ann@example.com");
    set_password(server, root, "boss@example.com");
    server.command(&["user", "role", "boss@example.com", "tenant_admin"]);
    let tokens = sign_in_for_tokens(server, "ann@example.com", PASSWORD);
    let policy = format!("PUT /admin/tenants/{}/sign-in-policy", text(&me["tenant_id"]));
    let required = json!({"require_single_sign_on": true});
    call(server, &text(&tokens["access_token"]), &policy, &required, 403);
    call(server, root, &policy, &required, 200);

    assert_eq!(pages::refresh(server, "scaidrive", &tokens)["error"], "invalid_grant");
    let page = Page::open(server, &pages::authorize_path("scaidrive"));
    let page = page.submit(&[("email", "ann@example.com"), ("password", PASSWORD)]);
    page.shows(403, "requires single sign-on");
    assert!(sign_in_for_tokens(server, "boss@example.com", PASSWORD)["access_token"].is_string());

    let create = format!("POST /admin/partners/{}/tenants", text(&me["partner_id"]));
    let other = text(&call(server, root, &create, &json!({"name": "plain"}), 201)["id"]);
    call(server, root, &format!("PUT /admin/tenants/{other}/sign-in-policy"), &required, 422);
}
