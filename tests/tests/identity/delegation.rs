//! A credential, a link or a role grants no more than its holder has.

use std::fs;

use serde_json::{Value, json};
use tempfile::TempDir;
use tests::{Client, Server, Start};

use super::{call, get, send, text};

const ACCOUNTS: &str = "/admin/service-accounts";
const ROOT: &str = "admin@scaidrive.local";
const FULL: [&str; 2] = ["files:write", "tenant:admin"];

/// A node on which Ann's share `Team` has `docs/hr/pay.txt`.
struct Office {
    server: Server,
    root: String,
    ann: Client,
    file: Value,
    _home: TempDir,
}

impl Office {
    fn start() -> Self {
        let home = tempfile::tempdir().expect("a temporary folder");
        let server = Start::at(home.path()).ready();
        let ann = Client::new(&server, "ann@example.com");
        ann.run(&["share", "create", "Team"]);
        ann.run(&["mkdir", "Team:/docs"]);
        ann.run(&["mkdir", "Team:/docs/hr"]);
        fs::write(ann.path("pay.txt"), "salaries").expect("written");
        ann.run(&["put", "pay.txt", "Team:/docs/hr/"]);
        let file = ann.json(&["stat", "Team:/docs/hr/pay.txt"]);
        Self { root: server.token(ROOT), server, ann, file, _home: home }
    }

    /// Creates something as the super administrator, and returns its id.
    fn create(&self, path: &str, body: &Value) -> String {
        text(&call(&self.server, &self.root, &format!("POST {path}"), body, 201)["id"])
    }

    /// Returns the id of a new service account and the secret of its key.
    fn key(&self, scopes: &[&str], expires_at: Option<&str>) -> (String, String) {
        let id = self.create(ACCOUNTS, &json!({"name": scopes.join(" "), "scopes": scopes}));
        let new = json!({"name": "Key", "expires_at": expires_at});
        let key = call(&self.server, &self.root, &format!("POST {ACCOUNTS}/{id}/keys"), &new, 201);
        (id, text(&key["secret"]))
    }

    /// Checks that a token may not make a request, which the super administrator may.
    fn check_refused(&self, token: &str, request: &str, body: &Value, success: u16) -> Value {
        call(&self.server, token, request, body, 403);
        call(&self.server, &self.root, request, body, success)
    }
}

#[test]
fn a_narrow_or_expiring_key_obtains_no_wider_credential() {
    let office = Office::start();
    let (server, end) = (&office.server, "2099-01-01T00:00:00Z");
    let (own, narrow) = office.key(&["tenant:admin"], None);
    let (wide, expiring) = office.key(&FULL, Some(end));
    let keys = format!("POST {ACCOUNTS}/{wide}/keys");
    for (token, key, status) in [
        (&narrow, json!({"name": "a"}), 403),
        (&narrow, json!({"name": "a", "scopes": ["tenant:admin"]}), 201),
        (&expiring, json!({"name": "a"}), 422),
        (&expiring, json!({"name": "a", "expires_at": "2099-01-01T00:00:01Z"}), 422),
        (&expiring, json!({"name": "a", "expires_at": end}), 201),
    ] {
        call(server, token, &keys, &key, status);
    }
    office.check_refused(&narrow, &format!("POST {ACCOUNTS}"), &json!({"name": "Wider"}), 201);

    let new = call(server, &narrow, "POST /admin/users", &json!({"email": "a@example.com"}), 201);
    let user = format!("/admin/users/{}", text(&new["id"]));
    let administrator = json!({"email": "b@example.com", "admin_role": "tenant_admin"});
    for (request, body, success) in [
        (format!("POST {user}/password"), json!({}), 200),
        ("POST /admin/users".to_owned(), administrator, 201),
        (format!("PATCH {user}"), json!({"admin_role": "tenant_admin"}), 200),
        (format!("PATCH {user}"), json!({"email": "c@example.com"}), 200),
        (format!("PATCH {ACCOUNTS}/{own}"), json!({"scopes": FULL}), 200),
    ] {
        call(server, &expiring, &request, &body, 403);
        office.check_refused(&narrow, &request, &body, success);
    }
}

#[test]
fn an_administrative_scope_alone_reaches_no_content() {
    let office = Office::start();
    let token = office.server.command(&["token", "--user", ROOT, "--scope", "admin:*"]);
    let check =
        |request: &str, body, status| office.check_refused(token.trim(), request, &body, status);
    let hold = office.create("/enterprise/legal-holds", &json!({"name": "Case"}));
    let exports = "/enterprise/ediscovery/exports";
    let export = check(&format!("POST {exports}"), json!({"hold_id": hold}), 201);
    check(&format!("GET {exports}/{}/content", text(&export["id"])), Value::Null, 200);
    check("POST /vectorization/providers", json!({"name": "a", "kind": "local"}), 201);
    check(
        "POST /enterprise/dlp/rules",
        json!({"name": "a", "rule_type": "keyword", "pattern": "pay", "action": "warn"}),
        201,
    );
    check("POST /cluster/nodes", json!({}), 201);
    let bob = office.create("/admin/users", &json!({"email": "bob@example.com"}));
    let share = text(&office.file["share_id"]);
    let transfer = format!("POST /permissions/ownership/share/{share}/transfer");
    check(&transfer, json!({"new_owner_id": bob}), 204);
}

#[test]
fn the_scope_for_scim_allows_nothing_else() {
    let office = Office::start();
    let server = &office.server;
    let (_, key) = office.key(&["tenant:provision", "files:read"], None);
    let (_, older) = office.key(&["tenant:admin"], None);
    let (_, reader) = office.key(&["files:read"], None);
    let scope = ["token", "--user", "ann@example.com", "--scope", "tenant:provision"];
    let without_role = server.command(&scope);
    for (name, token, status) in
        [("a", &key, 201), ("b", &older, 201), ("c", &reader, 403), ("d", &without_role, 403)]
    {
        let bearer = format!("Bearer {}", token.trim());
        let headers = [("authorization", &*bearer), ("content-type", "application/scim+json")];
        let user = json!({"userName": format!("{name}@example.com")}).to_string();
        let reply = send("POST", &format!("{}/scim/v2/Users", server.url), &headers, &user);
        assert_eq!(reply.0, status, "{name}: {}", reply.1);
    }
    get(server, &key, &format!("/files/{}/content", text(&office.file["id"])), 404);
    let ann = format!("/admin/users/{}", text(&office.file["owner_id"]));
    for (request, body) in [
        ("GET /enterprise/audit/events".to_owned(), Value::Null),
        ("POST /admin/users".to_owned(), json!({"email": "e@example.com"})),
        (format!("PATCH {ann}"), json!({"admin_role": "tenant_admin"})),
        (format!("POST {ann}/password"), json!({})),
        (format!("POST {ann}/suspend"), Value::Null),
        (format!("DELETE {ann}"), Value::Null),
        (format!("POST {ACCOUNTS}"), json!({"name": "Second", "scopes": ["files:read"]})),
    ] {
        call(server, &key, &request, &body, 403);
    }
}

#[test]
fn a_share_admin_can_only_stop_a_link_to_something_hidden() {
    let Office { server, root, ann, .. } = &Office::start();
    let bob = server.token("bob@example.com");
    ann.run(&["share", "add", "Team", "bob@example.com", "--role", "admin"]);
    ann.run(&["acl", "inherit", "Team:/docs/hr", "off"]);
    ann.run(&["mkdir", "Team:/open"]);
    for (item, status) in
        [("docs/hr/pay.txt", 403), ("docs/hr", 403), ("docs", 403), ("", 403), ("open", 200)]
    {
        let link = ann.json(&["link", "create", &format!("Team:/{item}")]);
        let path = format!("/external/links/{}", text(&link["id"]));
        let list = format!("/external/links?share_id={}", text(&link["share_id"]));
        let patch = |body, status| call(server, &bob, &format!("PATCH {path}"), &body, status);
        let disabled = patch(json!({"disabled": true}), 200);
        for shown in [get(server, &bob, &list, 200), get(server, &bob, &path, 200), disabled] {
            for secret in ["token", "short_code"] {
                let is_shown = shown.to_string().contains(&text(&link[secret]));
                assert_eq!(is_shown, status == 200, "{item}: {shown}");
            }
        }
        assert_eq!(get(server, root, &path, 200)["token"], link["token"]);
        patch(json!({"disabled": false}), status);
        patch(json!({"disabled": true, "password": null}), status);
        get(server, &bob, &format!("{path}/sessions"), status);
        call(server, &bob, &format!("POST {path}/regenerate"), &Value::Null, status);
        call(server, &bob, &format!("DELETE {path}"), &Value::Null, 204);
    }
}

#[test]
fn no_suspension_locks_out_the_super_administrator() {
    let Office { server, root, .. } = &Office::start();
    let own = get(server, root, "/admin/tenant", 200);
    let partner = format!("/admin/partners/{}", text(&own["partner_id"]));
    let create =
        |name| call(server, root, &format!("POST {partner}/tenants"), &json!({"name": name}), 201);
    let [second, third] = ["second", "third"].map(create);
    let (email, suspended) = ("pat@example.com", json!({"status": "suspended"}));
    let token = ["token", "--tenant", "second", "--create", "--user", email];
    server.command(&token);
    server.command(&["user", "role", email, "partner_admin", "--tenant", "second"]);
    let pat = server.command(&token);
    for (tenant, status) in [(own, 403), (second, 422), (third, 200)] {
        let request = format!("PATCH /admin/tenants/{}", text(&tenant["id"]));
        call(server, pat.trim(), &request, &suspended, status);
    }
    call(server, root, &format!("PATCH {partner}"), &suspended, 422);
    get(server, root, "/users/me", 200);
}
