//! Accounts over time: linking, new names and addresses, provisioning and deletion.

use serde_json::{Value, json};
use tests::Server;

use super::{Process, Site, admin_token, call, get, script, send, start_provider, text};

const USERS: &str = "/Users";

/// A node that trusts a provider whose tokens the test chooses.
struct Company {
    server: Server,
    admin: String,
    issuer: String,
    _provider: Process,
    _site: Site,
}

impl Company {
    fn new() -> Self {
        Self::with_keys("audience = 'drive'")
    }

    fn with_keys(keys: &str) -> Self {
        let (site, (provider, issuer)) = (Site::new(), start_provider(&mut script(&["signer.js"])));
        site.configure(&issuer, "", keys);
        let server = site.start.ready();
        Self { admin: admin_token(&server), server, issuer, _provider: provider, _site: site }
    }

    fn sign(&self, request: &Value) -> String {
        text(&send("POST", &format!("{}/sign", self.issuer), &[], &request.to_string()).1)
    }

    fn token(&self, subject: &str, email: &str) -> String {
        self.sign(&json!({"claims": {"sub": subject, "email": email, "email_verified": true}}))
    }

    #[track_caller]
    fn me(&self, token: &str, status: u16) -> Value {
        get(&self.server, token, "/users/me", status)
    }

    #[track_caller]
    fn sign_in(&self, subject: &str, email: &str) -> String {
        text(&self.me(&self.token(subject, email), 200)["id"])
    }

    /// Creates a built-in account that no sign-in may claim.
    fn local_user(&self, email: &str) -> String {
        text(&self.me(&self.server.token(email), 200)["id"])
    }

    #[track_caller]
    fn administer(&self, request: &str, body: &Value, status: u16) -> Value {
        call(&self.server, &self.admin, &request.replacen(' ', " /admin", 1), body, status)
    }

    #[track_caller]
    fn scim(&self, method: &str, path: &str, body: &Value, status: u16) -> Value {
        let (url, bearer) =
            (format!("{}/scim/v2{path}", self.server.url), format!("Bearer {}", self.admin));
        let headers = [("authorization", &*bearer), ("content-type", "application/scim+json")];
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let reply = send(method, &url, &headers, &body);
        assert_eq!(reply.0, status, "{method} {path}: {}", reply.1);
        reply.1
    }

    fn link_all(&self, flags: &[&str]) -> [Value; 3] {
        let printed = self.server.command(&[&["user", "link", "--all", "--json"], flags].concat());
        let result: Value = serde_json::from_str(&printed).expect("JSON");
        ["pending", "already_linked", "skipped"].map(|field| result[field].clone())
    }
}

#[test]
fn another_applications_token_without_a_scope_can_only_read() {
    let company = Company::with_keys(
        "audience = 'drive'\nclient_id = 'own'\ndefault_scopes = 'files:write tenant:admin'",
    );
    company.sign_in("ann", "ann@example.com");
    company.server.command(&["user", "role", "ann@example.com", "tenant_admin"]);
    // The claims, and the statuses of a write and of an administrator's read.
    let cases = [
        (json!({"azp": "own"}), 201, 200),
        (json!({}), 201, 200),
        (json!({"azp": "assistant"}), 403, 403),
        (json!({"client_id": "assistant", "scope": "openid email"}), 403, 403),
        (json!({"azp": "own", "aud": ["drive", "https://drive.example/mcp"]}), 403, 403),
        (json!({"azp": "scanner", "scope": "files:write"}), 201, 403),
    ];
    for (number, (mut claims, write, administer)) in cases.into_iter().enumerate() {
        claims["sub"] = json!("ann");
        let token = company.sign(&json!({"claims": claims}));
        get(&company.server, &token, "/shares", 200);
        let share = json!({"name": format!("Team {number}")});
        call(&company.server, &token, "POST /shares", &share, write);
        get(&company.server, &token, "/admin/users", administer);
    }
}

#[test]
fn existing_accounts_move_to_a_provider() {
    let company = Company::new();
    let added = company.server.command(&["user", "add", "new@example.com"]);
    assert!(added.contains(&company.sign_in("new", "New@example.com")), "{added}");

    let ann = company.local_user("ann@example.com");
    let first = company.token("ann-1", "ann@example.com");
    assert_eq!(company.link_all(&["--dry-run"]), [2, 1, 1]);
    assert!(company.me(&first, 403).to_string().contains("link it"));
    assert_eq!(company.link_all(&[]), [2, 1, 1]);
    let unverified = json!({"sub": "eve", "email": "ann@example.com", "email_verified": false});
    company.me(&company.sign(&json!({ "claims": unverified })), 403);
    company.me(&company.token("eve", "admin@scaidrive.local"), 403);
    assert_eq!(company.me(&first, 200)["id"], ann);
    let summary = json!({"issuers": [company.issuer], "linked": 2, "pending": 1, "unlinked": 1});
    assert_eq!(company.administer("GET /account-links", &Value::Null, 200), summary);

    // The user is recreated at the provider.
    let second = company.token("ann-2", "ann@example.com");
    company.server.command(&["user", "link", "ann@example.com"]);
    company.administer(&format!("DELETE /users/{ann}/link/pending"), &Value::Null, 204);
    company.me(&second, 403);
    let result = company.administer("POST /account-links", &json!({"relink": true}), 200);
    assert_eq!(result["pending"], 3);
    company.me(&first, 200);
    assert_eq!(company.me(&second, 200)["id"], ann);
    company.me(&first, 403);

    company.server.command(&["user", "link", "ann@example.com", "--subject", "ann-3"]);
    company.me(&second, 403);
    assert_eq!(company.sign_in("ann-3", "lee@example.com"), ann);
}

#[test]
fn a_link_needs_the_role_the_scope_and_a_free_subject() {
    let company = Company::new();
    let link = |email| format!("PUT /users/{}/link", company.local_user(email));
    let ann = link("ann@example.com");
    company.sign_in("bob", "bob@example.com");
    company.administer(&link("admin@scaidrive.local"), &json!({"subject": "eve"}), 403);
    for (body, status) in [
        (json!({"subject": "bob"}), 409),
        (json!({"subject": ""}), 422),
        (json!({"subject": "a\0b"}), 422),
        (json!({"subject": "x".repeat(5_000)}), 422),
        (json!({"issuer": "https://other.example.com"}), 422),
    ] {
        company.administer(&ann, &body, status);
    }
    let narrow = ["token", "--user", "root@example.com", "--scope", "tenant:admin"];
    for token in [company.server.command(&narrow), company.server.token("ann@example.com")] {
        for request in [&*ann.replace(' ', " /admin"), "POST /admin/account-links"] {
            call(&company.server, token.trim(), request, &json!({}), 403);
        }
    }
    // A later change of the address does not redirect a pending link.
    let pending = company.administer(&ann, &json!({}), 200);
    let path = format!("{USERS}/{}", text(&pending["user_id"]));
    company.scim("PUT", &path, &json!({"userName": "eve@example.com"}), 200);
    company.me(&company.token("eve", "eve@example.com"), 403);
}

#[test]
fn names_and_addresses_follow_the_provider() {
    let company = Company::new();
    company.local_user("taken@example.com");
    let ann = company.sign_in("ann", "ann@example.com");
    for (source, age, (name, email, verified), expected) in [
        ("claims", 0, ("Ann Lee", "lee", true), "Ann Lee lee"),
        ("claims", 600, ("Outdated", "ann", true), "Ann Lee lee"),
        ("claims", 0, ("Ann Berg", "unverified", false), "Ann Berg lee"),
        ("claims", 0, ("A\nB", "taken", true), "Ann Berg lee"),
        ("userInfo", 0, ("Ann Lund", "lund", true), "Ann Lund lund"),
    ] {
        let mut request = json!({"claims": {"sub": "ann"}, "ageSeconds": age});
        let email = format!("{email}@example.com");
        request[source] =
            json!({"sub": "ann", "name": name, "email": email, "email_verified": verified});
        let me = company.me(&company.sign(&request), 200);
        let found = format!("{} {}", text(&me["display_name"]), text(&me["email"]));
        assert_eq!((text(&me["id"]), found), (ann.clone(), format!("{expected}@example.com")));
    }
    assert_ne!(company.sign_in("colleague", "ann@example.com"), ann);
    company.administer(&format!("PATCH /users/{ann}"), &json!({"display_name": "Annie"}), 200);
    let unchanged = company.sign(&json!({"claims": {"sub": "ann", "name": "Ann Lund"}}));
    assert_eq!(company.me(&unchanged, 200)["display_name"], "Annie");
}

#[test]
fn a_deleted_user_can_be_added_again_but_no_earlier_token_claims_the_account() {
    let company = Company::new();
    let info = json!({"email": "ann@example.com", "email_verified": true});
    let sign = |claims: Value, age: u32| {
        company.sign(&json!({"claims": claims, "userInfo": info, "ageSeconds": age}))
    };
    let token = sign(json!({"sub": "ann"}), 60);
    let old = text(&company.me(&token, 200)["id"]);
    company.administer(&format!("DELETE /users/{old}"), &Value::Null, 204);
    company.me(&token, 401);
    let new = company.administer("POST /users", &json!({"email": "ann@example.com"}), 201);
    company.me(&token, 401);
    company.me(&sign(json!({"sub": "other"}), 60), 401);
    company.me(&sign(json!({"sub": "ann", "auth_time": 1_000}), 0), 401);
    assert_eq!(company.me(&sign(json!({"sub": "ann"}), 0), 200)["id"], new["id"]);
}

#[test]
fn two_users_swap_addresses_and_their_app_passwords_keep_working() {
    let company = Company::new();
    let [a, b] = ["a@example.com", "b@example.com"];
    let (ann, bob) = (company.token("ann", a), company.sign_in("bob", b));
    let created =
        call(&company.server, &ann, "POST /users/me/app-passwords", &json!({"name": "a"}), 201);
    assert_eq!(company.me(&company.token("ann", b), 200)["email"], a);
    let events = get(
        &company.server,
        &company.admin,
        "/enterprise/audit/events?action=user.address_conflict",
        200,
    );
    assert!(events.to_string().contains(b), "{events}");

    let me = company.me(&company.token("bob", a), 200);
    assert_eq!([&me["id"], &me["email"]], [&*bob, a]);
    let secret = text(&created["secret"]);
    assert_eq!(company.me(&secret, 200)["email"], b);
    for (name, status) in [(a, 200), (b, 200), ("c@example.com", 401)] {
        let url = format!("{}/ocs/v1.php/cloud/user", company.server.url);
        let request = super::HTTP.1.get(url).basic_auth(name, Some(&secret));
        let response = super::HTTP.0.block_on(async { request.send().await }).expect("a response");
        assert_eq!(response.status(), status, "{name}");
    }
    for email in [a, b] {
        company.administer("POST /users", &json!({"email": email}), 409);
    }
}

#[test]
fn scim_and_sign_in_arrive_at_one_account() {
    let company = Company::new();
    let create = |name: &str| {
        let emails = [json!({"type": "work", "value": format!("{name}@example.com")})];
        let user = json!({"userName": format!("{name}@corp.example"), "emails": emails});
        text(&company.scim("POST", USERS, &user, 201)["id"])
    };
    let (eva, boss) = (create("eva"), create("boss"));
    let me = company.me(&company.token("eva", "Eva@corp.example"), 200);
    assert_eq!([&me["id"], &me["email"]], [&*eva, "eva@example.com"]);
    company.me(&company.token("other", "eva@corp.example"), 403);

    company.server.command(&["user", "role", &boss, "tenant_admin"]);
    company.me(&company.token("boss", "boss@corp.example"), 403);
    company.administer(&format!("PUT /users/{boss}/link"), &json!({}), 200);
    assert_eq!(company.sign_in("boss", "boss@corp.example"), boss);
}

#[test]
fn a_provider_can_have_two_groups_of_one_name() {
    let company = Company::new();
    let group = |name: &str, id: &str| json!({"displayName": name, "externalId": id});
    company.scim("POST", "/Groups", &group("Sales", "g1"), 201);
    let second = company.scim("POST", "/Groups", &group("Sales", "g2"), 201);
    assert_eq!(second["displayName"], "Sales");
    for id in ["g1", "g2"] {
        company.scim("POST", "/Groups", &group("Sales", id), 409);
    }
    let id = text(&second["id"]);
    for (name, local, namesakes) in [("Trade", "Trade", 1), ("Sales", "Sales (2)", 2)] {
        company.scim("PUT", &format!("/Groups/{id}"), &group(name, "g2"), 200);
        let shown = company.administer(&format!("GET /groups/{id}"), &Value::Null, 200);
        assert_eq!(shown["name"], local);
        let search = "/Groups?filter=displayName%20eq%20%22sales%22";
        assert_eq!(company.scim("GET", search, &Value::Null, 200)["totalResults"], namesakes);
    }
}
