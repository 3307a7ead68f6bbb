//! A partner sets up and recovers a tenant, and stays out of one that manages itself (P12).

use serde_json::{Value, json};
use tests::{Client, Server};

use super::tenants::Platform;
use super::{call, get, send, sign_in_for_tokens, text};

const BOSS: &str = "boss@blue.example";

/// Returns the token and the id of a new partner administrator.
fn partner(server: &Server, email: &str) -> (String, String) {
    server.token(email);
    server.command(&["user", "role", email, "partner_admin"]);
    let token = server.token(email);
    let id = text(&get(server, &token, "/users/me", 200)["id"]);
    (token, id)
}

#[track_caller]
fn appoint(server: &Server, token: &str, tenant: &str, email: &str, status: u16) -> Value {
    let request = format!("POST /admin/tenants/{tenant}/administrators");
    call(server, token, &request, &json!({"email": email}), status)
}

#[track_caller]
fn assert_kept_out(server: &Server, token: &str, tenant: &str) {
    appoint(server, token, tenant, BOSS, 422);
    appoint(server, token, tenant, "other@blue.example", 422);
    let request = format!("POST /admin/tenants/{tenant}/keys");
    call(server, token, &request, &json!({"name": "backend"}), 422);
}

fn sign_in(server: &Server, created: &Value) -> String {
    text(&sign_in_for_tokens(server, BOSS, &text(&created["password"]))["access_token"])
}

#[test]
fn a_backend_sets_up_a_tenant_and_can_repeat_every_request() {
    let platform = Platform::new();
    let (server, root) = (&platform.server, &platform.root);
    let (pat, _) = partner(server, "pat@example.com");
    let new = json!({"name": "Backend", "scopes": ["partner:admin", "files:write"]});
    let backend = text(&call(server, &pat, "POST /users/me/app-passwords", &new, 201)["secret"]);
    let client = Client::new(server, "pat@example.com").with_token(backend);
    let [lost, (tenant, key, boss)] = [(); 2].map(|()| {
        let tenant = text(&client.json(&["tenant", "create", "blue"])["id"]);
        let key = text(&client.json(&["tenant", "create-key", "blue", "backend"])["secret"]);
        (tenant, key, client.json(&["tenant", "add-admin", "blue", BOSS]))
    });
    assert_eq!((&lost.0, &lost.2["user"]["id"]), (&tenant, &boss["user"]["id"]));
    get(server, &lost.1, "/users/me", 401);
    assert_eq!(get(server, &key, "/admin/service-accounts", 200)["total"], 1);
    let ann = json!({"email": "ann@blue.example", "display_name": "Ann"});
    assert_eq!(call(server, &key, "POST /admin/users", &ann, 201)["tenant_id"], *tenant);
    appoint(server, &pat, &tenant, "ann@blue.example", 409);

    let keys = format!("POST /admin/tenants/{tenant}/keys");
    for scope in ["files:read", "partner:admin"] {
        call(server, &pat, &keys, &json!({"name": "other", "scopes": [scope]}), 422);
    }
    let new = json!({"name": "No files", "scopes": ["partner:admin"]});
    let weak = text(&call(server, &pat, "POST /users/me/app-passwords", &new, 201)["secret"]);
    for token in [&weak, &key] {
        call(server, token, &keys, &json!({"name": "other"}), 403);
    }
    assert_kept_out(server, root, &tenant);

    // A key that was created inside the tenant is the tenant's own.
    let account = text(&get(server, &key, "/users/me", 200)["id"]);
    let own_keys = format!("/admin/service-accounts/{account}/keys");
    let own = call(server, &key, &format!("POST {own_keys}"), &json!({"name": "own"}), 201);
    assert_kept_out(server, &pat, &tenant);
    call(server, &key, &format!("DELETE {own_keys}/{}", text(&own["id"])), &json!({}), 204);

    sign_in(server, &boss);
    assert_kept_out(server, &pat, &tenant);
    let suspend = format!("PATCH /admin/tenants/{tenant}");
    call(server, &pat, &suspend, &json!({"status": "suspended"}), 200);
    assert_kept_out(server, &pat, &tenant);
}

#[test]
fn only_a_super_administrator_recovers_a_tenant_whose_issuer_has_left() {
    let platform = Platform::new();
    let (server, root) = (&platform.server, &platform.root);
    let [pat, sam] = ["pat", "sam"].map(|it| partner(server, &format!("{it}@example.com")));
    let suspend =
        |id| call(server, root, &format!("POST /admin/users/{id}/suspend"), &json!({}), 200);
    let client = Client::new(server, "root@example.com");
    let tenant = text(&client.json(&["tenant", "create", "blue"])["id"]);
    let keys = format!("POST /admin/tenants/{tenant}/keys");
    let key = text(&call(server, &pat.0, &keys, &json!({"name": "backend"}), 201)["secret"]);
    sign_in(server, &appoint(server, &pat.0, &tenant, BOSS, 201));
    assert_kept_out(server, &sam.0, &tenant);

    suspend(&pat.1);
    get(server, &key, "/users/me", 403);
    assert_kept_out(server, &sam.0, &tenant);
    client.run(&["offboard", "pat@example.com", "--to", "sam@example.com", "--yes"]);
    assert_kept_out(server, &sam.0, &tenant);
    call(server, root, &format!("POST /admin/users/{}/activate", pat.1), &json!({}), 200);
    assert_kept_out(server, &partner(server, "pat@example.com").0, &tenant);

    let created = appoint(server, root, &tenant, BOSS, 201);
    let change =
        json!({"current_password": created["password"], "new_password": "chosen by me alone"});
    call(server, &sign_in(server, &created), "POST /users/me/password", &change, 204);
    assert_kept_out(server, root, &tenant);

    let boss = server.command(&["token", "--user", BOSS, "--tenant", &tenant]);
    let log = client.with_token(boss.trim().to_owned()).run(&["audit", "list", "--json"]).output;
    assert_eq!(log.matches("tenant.access_issued").count(), 3, "{log}");
    assert!(log.contains("pat@example.com"), "{log}");
}

#[test]
fn a_colleague_learns_how_to_resume_the_key_of_a_suspended_issuer() {
    let platform = Platform::new();
    let (server, root, tenant) = (&platform.server, &platform.root, platform.tenant("blue"));
    let [pat, sam] = ["pat", "sam"].map(|it| partner(server, &format!("{it}@example.com")));
    let (keys, new) = (format!("POST /admin/tenants/{tenant}/keys"), json!({"name": "backend"}));
    let key = text(&call(server, &pat.0, &keys, &new, 201)["secret"]);
    call(server, root, &format!("POST /admin/users/{}/suspend", pat.1), &json!({}), 200);
    get(server, &key, "/users/me", 403);
    let refused = call(server, &sam.0, &keys, &new, 422).to_string();
    assert!(refused.contains("scaidrive belongings adopt"), "{refused}");
    Client::new(server, "sam@example.com").run(&["belongings", "adopt", "api_key"]);
    get(server, &key, "/users/me", 200);
}

#[test]
fn a_linked_administrator_keeps_the_partner_out_while_the_provider_exists() {
    let platform = Platform::new();
    let (server, root, tenant) = (&platform.server, &platform.root, platform.tenant("blue"));
    platform.sign_in(&tenant, &json!({"email": BOSS}), 200);
    server.command(&["user", "role", BOSS, "tenant_admin", "--tenant", &tenant]);
    assert_kept_out(server, root, &tenant);
    let remove = format!("DELETE /admin/tenants/{tenant}/identity-provider");
    call(server, root, &remove, &json!({}), 204);
    let (pat, _) = partner(server, "pat@example.com");
    sign_in(server, &appoint(server, &pat, &tenant, BOSS, 201));
}

#[test]
fn a_successor_cannot_replace_the_key_that_it_took_over() {
    let platform = Platform::new();
    let (server, root) = (&platform.server, &platform.root);
    let [pat, sam] = ["pat", "sam"].map(|it| partner(server, &format!("{it}@example.com")));
    let client = Client::new(server, "root@example.com");
    let tenant = text(&client.json(&["tenant", "create", "blue"])["id"]);
    let keys = format!("POST /admin/tenants/{tenant}/keys");
    let key = call(server, &pat.0, &keys, &json!({"name": "backend"}), 201);
    call(server, root, &format!("POST /admin/users/{}/suspend", pat.1), &json!({}), 200);
    assert_kept_out(server, &sam.0, &tenant);

    client.run(&["offboard", "pat@example.com", "--to=sam@example.com", "--keep=api_key", "--yes"]);
    get(server, &text(&key["secret"]), "/users/me", 200);
    assert_kept_out(server, &sam.0, &tenant);
    let refusal = appoint(server, root, &tenant, BOSS, 422).to_string();
    assert!(refusal.contains(&text(&key["id"])), "{refusal}");
}

#[test]
fn a_key_that_removes_its_creator_succeeds_or_changes_nothing() {
    let platform = Platform::new();
    let (server, root) = (&platform.server, &platform.root);
    server.token("ann@example.com");
    server.command(&["user", "role", "ann@example.com", "tenant_admin"]);
    let ann = server.token("ann@example.com");
    let [id, successor] = [&ann, root].map(|it| text(&get(server, it, "/users/me", 200)["id"]));
    let new = json!({"name": "hr", "scopes": ["files:read", "files:write", "tenant:admin"]});
    let account = text(&call(server, &ann, "POST /admin/service-accounts", &new, 201)["id"]);
    let keys = format!("POST /admin/service-accounts/{account}/keys");
    let key = text(&call(server, &ann, &keys, &json!({"name": "hr"}), 201)["secret"]);
    let (user, patch) = (format!("POST /admin/users/{id}"), format!("PATCH /admin/users/{id}"));
    let resume = || {
        get(server, &key, "/users/me", 403);
        call(server, root, &format!("{user}/activate"), &json!({}), 200);
    };

    call(server, &key, &format!("{user}/offboarding"), &json!({"successor_id": successor}), 422);
    call(server, &key, &patch, &json!({"admin_role": null, "quota_bytes": 1}), 422);
    call(server, &key, &format!("{user}/suspend"), &json!({}), 200);
    resume();
    let (url, bearer) = (format!("{}/scim/v2/Users/{id}", server.url), format!("Bearer {key}"));
    let headers = [("authorization", bearer.as_str()), ("content-type", "application/scim+json")];
    let body = json!({"userName": "ann@example.com", "active": false}).to_string();
    let (status, saved) = send("PUT", &url, &headers, &body);
    assert_eq!((status, &saved["active"]), (200, &json!(false)), "{saved}");
    resume();
    call(server, &key, &patch, &json!({"admin_role": null}), 200);
}
