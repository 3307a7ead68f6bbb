//! An administrator who set up one of everything leaves, and a newcomer gets the address.

use std::collections::BTreeSet;
use std::net::TcpListener;

use serde_json::{Value, json};
use tests::wait;

use super::pages::{self, Page};
use super::tenants::Platform;
use super::{call, get, sign_in_for_tokens, text};

const LEAVER: &str = "lee@example.com";
const PASSWORD: &str = "known to the leaver";

/// What the leaver holds, and where it can be seen.
struct Estate {
    keys: Vec<String>,
    kept_key: Value,
    colleague: Value,
    webhooks: Vec<String>,
    connector: String,
    share: String,
}

/// Signs in at the operator's provider.
fn sign_in(platform: &Platform, subject: &str, status: u16) -> Value {
    let claims = json!({"sub": subject, "email": LEAVER, "scope": "*"});
    let body = json!({"grant_type": "authorization_code", "code": claims.to_string()});
    call(&platform.server, "", "POST /auth/token", &body, status)
}

/// `port` accepts connections and never responds.
fn set_up(platform: &Platform, token: &str, port: u16) -> Estate {
    let server = &platform.server;
    let post = |path: &str, body: Value| call(server, token, &format!("POST {path}"), &body, 201);
    let put = |path: &str, body: Value| call(server, token, &format!("PUT {path}"), &body, 200);
    let url = format!("http://127.0.0.1:{port}");

    let identity = json!({"issuer": platform.issuer, "subject": "robot"});
    let scopes = ["files:write", "tenant:admin"];
    let account = post(
        "/admin/service-accounts",
        json!({"name": "Robot", "scopes": scopes, "external_identity": identity}),
    );
    let keys = format!("/admin/service-accounts/{}/keys", text(&account["id"]));
    let key = text(&post(&keys, json!({"name": "first"}))["secret"]);
    let derived = call(server, &key, &format!("POST {keys}"), &json!({"name": "derived"}), 201);
    let app_password = post("/users/me/app-passwords", json!({"name": "phone"}));

    let admin =
        post("/admin/users", json!({"email": "it@example.com", "admin_role": "tenant_admin"}));
    let reset = format!("POST /admin/users/{}/password", text(&admin["id"]));
    call(server, token, &reset, &json!({"password": PASSWORD}), 200);

    let share = text(&post("/shares", json!({"name": "Plans"}))["id"]);
    post(
        &format!("/shares/{share}/invitations"),
        json!({"email": "lee@home.example", "role": "reader"}),
    );
    post("/cluster/nodes", json!({}));
    let webhooks = ["webhook", "https"].map(|kind| {
        text(&post("/webhooks", json!({"type": kind, "url": url, "secret": "s"}))["id"])
    });
    let connector = post(
        "/smb-connectors",
        json!({
            "name": "Files", "target_share_id": share, "server_host": "127.0.0.1",
            "server_port": port, "share_name": "data", "username": "a", "password": "b",
            "sync_interval_minutes": 0,
        }),
    );
    post(
        "/vectorization/providers",
        json!({
            "name": "Mine", "kind": "openai_compatible", "endpoint": url, "model": "m",
            "dimension": 8,
        }),
    );
    put(
        "/admin/directory",
        json!({
            "type": "ldap", "url": format!("ldaps://127.0.0.1:{port}"), "bind_dn": "cn=a",
            "base_dn": "dc=b", "password": "c", "sync_interval_minutes": 0,
        }),
    );
    let backups = platform.site.home.path().join("backups");
    std::fs::create_dir(&backups).expect("a writable folder");
    let new_key = get(server, token, "/cluster/backups/new-recovery-key", 200);
    let schedule =
        json!({"target": {"location": backups}, "recovery_key": new_key["recovery_key"]});
    put("/cluster/backups/schedule", schedule);
    platform.set(
        token,
        &platform.tenant("a"),
        json!({"client_secret": "the secret", "scope": "openid"}),
        200,
    );
    Estate {
        keys: vec![key, text(&derived["secret"]), text(&app_password["secret"])],
        kept_key: post(&keys, json!({"name": "kept"})),
        colleague: sign_in_for_tokens(server, "it@example.com", PASSWORD),
        webhooks: webhooks.into(),
        connector: text(&connector["id"]),
        share,
    }
}

fn actions(listing: &Value) -> BTreeSet<String> {
    let belongings = listing["belongings"].as_array().expect("a list").iter();
    belongings.map(|it| format!("{} {}", text(&it["kind"]), text(&it["action"]))).collect()
}

fn check_nothing_acts(platform: &Platform, estate: &Estate) {
    let (server, root) = (&platform.server, &platform.root);
    for secret in estate.keys.iter().chain([&text(&estate.colleague["access_token"])]) {
        platform.me(secret, 401);
    }
    platform.me(&text(&estate.kept_key["secret"]), 200);
    let page = Page::open(server, &pages::authorize_path("scaidrive"));
    page.submit(&[("email", "it@example.com"), ("password", PASSWORD)]).shows(401, "Wrong");
    for id in &estate.webhooks {
        assert_eq!(get(server, root, &format!("/webhooks/{id}"), 200)["enabled"], false);
    }
    let connector = get(server, root, &format!("/smb-connectors/{}", estate.connector), 200);
    assert_eq!(connector["status"], "paused");
    assert_eq!(get(server, root, "/admin/tenant", 200)["settings"]["vectorization_enabled"], false);
    assert_eq!(get(server, root, "/cluster/join-tokens", 200)["join_tokens"], json!([]));
    let accounts = get(server, root, "/admin/service-accounts", 200);
    assert!(!accounts.to_string().contains("\"robot\""), "{accounts}");
    let invitations = get(server, root, &format!("/shares/{}/invitations", estate.share), 200);
    assert!(!invitations.to_string().contains("lee@home"), "{invitations}");
}

#[test]
fn nothing_acts_for_a_leaver_and_a_newcomer_inherits_nothing() {
    let (platform, silent) = (Platform::new(), TcpListener::bind("127.0.0.1:0").expect("a port"));
    let (server, root) = (&platform.server, &platform.root);
    let saved = sign_in(&platform, "lee", 200);
    let token = text(&saved["access_token"]);
    server.command(&["user", "role", LEAVER, "super_admin"]);
    let estate = set_up(&platform, &token, silent.local_addr().expect("an address").port());
    let user = format!("/admin/users/{}", text(&platform.me(&token, 200)["id"]));
    let successor = text(&platform.me(root, 200)["id"]);

    let preview =
        get(server, root, &format!("{user}/offboarding/preview?successor_id={successor}"), 200);
    let expected = BTreeSet::from(
        [
            "account hand_over",
            "api_key end",
            "backup_schedule hand_over",
            "connector pause",
            "device end",
            "directory_sync hand_over",
            "embedding_provider pause",
            "external_identity end",
            "guest hand_over",
            "identity_provider hand_over",
            "invitation end",
            "join_token end",
            "password end",
            "service_account hand_over",
            "sink pause",
            "webhook pause",
        ]
        .map(str::to_owned),
    );
    assert_eq!(actions(&preview), expected);
    let transfer = |id: &Value, status| {
        let body =
            json!({"successor_id": successor, "belongings": [{"kind": "api_key", "id": id}]});
        call(server, root, &format!("POST {user}/belongings/transfer"), &body, status)
    };
    transfer(&json!("key_unknown"), 422);
    transfer(&estate.kept_key["id"], 204);

    let start = format!("POST {user}/offboarding");
    assert_eq!(
        actions(&call(server, root, &start, &json!({"successor_id": successor}), 202)),
        expected
    );
    wait("the job ends", || {
        get(server, root, &format!("{user}/offboarding"), 200)["is_complete"] == true
    });
    check_nothing_acts(&platform, &estate);

    call(server, root, &format!("DELETE {user}"), &Value::Null, 204);
    let newcomer = call(server, root, "POST /admin/users", &json!({"email": LEAVER}), 201);
    platform.me(&token, 403);
    platform.renew(&text(&saved["refresh_token"]), 400);
    assert!(sign_in(&platform, "lee", 403).to_string().contains("subject 'lee'"));
    let own = text(&sign_in(&platform, "newcomer", 200)["access_token"]);
    assert_eq!(platform.me(&own, 200)["id"], newcomer["id"]);
    assert_eq!(get(server, &own, "/users/me/shares", 200)["total"], 1);
    get(server, &own, "/admin/users", 403);

    // An explicit link brings the subject back.
    server.token("back@example.com");
    server.command(&["user", "link", "back@example.com", "--subject", "lee"]);
    let back = text(&sign_in(&platform, "lee", 200)["access_token"]);
    assert_eq!(platform.me(&back, 200)["email"], "back@example.com");
}

#[test]
fn a_join_token_can_be_revoked() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let start = crate::cluster::node(home.path(), 1);
    let server = start.ready();
    let token = server.command(&["join-token"]);
    let list = server.try_command(&["join-token", "--list", "--json"]).json();
    let id = text(&list["join_tokens"][0]["id"]);
    server.command(&["join-token", "--revoke", &id]);
    assert_ne!(server.try_command(&["join-token", "--revoke", &id]).code, Some(0));
    let second = crate::cluster::node(home.path(), 2);
    let joined = crate::cluster::join(&second, &start, token.trim());
    assert!(joined.code != Some(0) && format!("{joined:?}").contains("token"), "{joined:?}");
}
