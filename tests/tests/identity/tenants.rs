//! The identity providers of tenants, and password sign-in beside a provider.

use serde_json::{Value, json};
use tests::{Ran, Server};

use super::{Process, Site, Terminal, browse, call, get, script, send, start_provider, text};
use crate::desktop::account::{refusal, sign_in};
use crate::desktop::harness::Desktop;

const SECRET: &str = "the secret";

/// A node and a provider. The operator uses the provider for the first tenant.
pub(super) struct Platform {
    pub(super) server: Server,
    pub(super) site: Site,
    provider: Option<Process>,
    pub(super) issuer: String,
    pub(super) root: String,
}

impl Platform {
    pub(super) fn new() -> Self {
        let (provider, issuer) = start_provider(&mut script(&["tenant.js"]));
        let site = Site::new();
        let keys = "client_id = 'app'\nbearer_token = 'id_token'\n[egress]\nallow = ['127.0.0.1']";
        site.configure(&issuer, "", keys);
        let server = site.start.ready();
        server.command(&["user", "role", "root@example.com", "super_admin"]);
        let root = server.token("root@example.com");
        Self { server, site, provider: Some(provider), issuer, root }
    }

    /// Creates a tenant with the domain `NAME.example`, and the operator's issuer and client.
    pub(super) fn tenant(&self, name: &str) -> String {
        let partner = text(&self.me(&self.root, 200)["partner_id"]);
        let create = format!("POST /admin/partners/{partner}/tenants");
        let id = text(&call(&self.server, &self.root, &create, &json!({"name": name}), 201)["id"]);
        self.domains(&self.root, &id, &[&format!("{name}.example")], 200);
        self.set(&self.root, &id, json!({"client_secret": SECRET}), 200);
        id
    }

    #[track_caller]
    fn domains(&self, token: &str, tenant: &str, domains: &[&str], status: u16) {
        let request = format!("PUT /admin/tenants/{tenant}/sign-in-domains");
        call(&self.server, token, &request, &json!({"domains": domains}), status);
    }

    #[track_caller]
    pub(super) fn set(&self, token: &str, tenant: &str, mut body: Value, status: u16) -> String {
        let fields = body.as_object_mut().expect("an object");
        fields.entry("issuer").or_insert(json!(self.issuer));
        fields.entry("client_id").or_insert(json!("app"));
        let request = format!("PUT /admin/tenants/{tenant}/identity-provider");
        call(&self.server, token, &request, &body, status).to_string()
    }

    #[track_caller]
    pub(super) fn me(&self, token: &str, status: u16) -> Value {
        get(&self.server, token, "/users/me", status)
    }

    /// Has a tenant's provider assert these claims, and returns the token response.
    #[track_caller]
    pub(super) fn sign_in(&self, tenant: &str, claims: &Value, status: u16) -> Value {
        let body = json!({"grant_type": "authorization_code", "code": claims.to_string()});
        call(&self.server, "", &format!("POST /auth/token?provider={tenant}"), &body, status)
    }

    #[track_caller]
    fn token(&self, tenant: &str, email: &str) -> String {
        text(&self.sign_in(tenant, &json!({"email": email}), 200)["access_token"])
    }

    #[track_caller]
    pub(super) fn renew(&self, token: &str, status: u16) -> Value {
        let body = json!({"grant_type": "refresh_token", "refresh_token": token});
        call(&self.server, "", "POST /auth/token", &body, status)
    }

    fn url(&self, path: &str) -> String {
        format!("{}/api/v1{path}", self.server.url)
    }

    fn with_cookies(&self, page: &Value, method: &str, path: &str) -> (u16, Value) {
        let cookie = text(&page["cookie"]);
        let headers = [("cookie", cookie.as_str()), ("x-requested-with", "ScaiDrive")];
        send(method, &self.url(path), &headers, "")
    }

    fn role(&self, tenant: &str, email: &str, role: &str) {
        self.server.command(&["user", "role", email, role, "--tenant", tenant]);
    }
}

#[test]
fn the_address_selects_the_provider_and_its_tokens_stay_in_their_tenant() {
    let it = Platform::new();
    let (a, b) = (it.tenant("a"), it.tenant("b"));
    for (email, tenant) in
        [("ann@A.example", &a), ("bob@b.example", &b), ("cy@sub.a.example", &it.site.tenant)]
    {
        let page = browse(&it.url(&format!("/auth/session/start?email={email}")), "");
        assert_eq!(it.with_cookies(&page, "GET", "/users/me").1["tenant_id"], **tenant, "{page}");
        assert_eq!(it.with_cookies(&page, "POST", "/auth/session/refresh").0, 204);
        assert_eq!(it.with_cookies(&page, "GET", "/auth/session").1["can_change_password"], false);
    }
    let c = it.tenant("c");
    it.domains(&it.root, &a, &["old.example"], 200);
    it.domains(&it.root, &c, &["a.example"], 200);
    for flags in [&["--email=ann@a.example"][..], &["--email=ann@a.example", "--device"]] {
        let terminal = Terminal::login(&it.server, flags, "");
        terminal.invalidate_token();
        assert_eq!(terminal.whoami()["tenant_id"], c);
    }

    let refused = it.sign_in(&c, &json!({"email": "bob@b.example"}), 403);
    assert!(refused.to_string().contains("mail domain"), "{refused}");
    let claims = json!({"email": "eve@a.example", "sub": "bob@b.example", "tenant_id": b});
    let tokens = it.sign_in(&c, &claims, 200);
    let [access, refresh] = ["access_token", "refresh_token"].map(|name| text(&tokens[name]));
    assert_eq!(it.me(&access, 200)["tenant_id"], c);
    let of_b = it.token(&b, "bob@b.example");
    let relabel = |token: &str| {
        format!("{}.{}", of_b.rsplit_once('.').unwrap().0, token.rsplit_once('.').unwrap().1)
    };
    it.me(&relabel(&access), 401);
    it.renew(&relabel(&refresh), 400);
    it.me(&refresh, 401);
    it.renew(&access, 400);

    let start = it.url(&format!("/auth/session/start?provider={c}"));
    let stopped =
        Ran::of(&mut script(&["browser.js", &start, "", &it.url("/auth/tenants")])).json();
    let query = text(&stopped["url"]).split_once('?').unwrap().1.to_owned();
    for other in ["session".to_owned(), format!("tenants/{b}")] {
        let page = it.with_cookies(&stopped, "GET", &format!("/auth/{other}/callback?{query}")).1;
        assert!(text(&page).contains("started with another identity provider"), "{page}");
    }
    let desktop = get(&it.server, "", "/auth/config?email=ann@a.example", 200);
    let (url, desktop) = (&it.server.url, text(&desktop["desktop_callback_url"]));
    let url = format!("{url}/oidc/authorize?client_id=scaidrive&redirect_uri={desktop}");
    let page = Ran::of(&mut script(&["browser.js", &url, "", &desktop])).json();
    assert_eq!(page["status"], 400, "{page}");
}

#[test]
fn a_provider_and_its_administrators_reach_no_further_than_their_tenant() {
    let it = Platform::new();
    let (a, b) = (it.tenant("a"), it.tenant("b"));
    let claims = json!({"email": "ann@a.example", "scope": "*"});
    let ann = text(&it.sign_in(&a, &claims, 200)["access_token"]);
    it.set(&ann, &a, json!({}), 403);
    it.role(&a, "ann@a.example", "tenant_admin");
    assert_eq!(it.me(&ann, 200)["scopes"], json!(["files:read", "files:write", "tenant:admin"]));
    assert!(!it.set(&ann, &a, json!({}), 200).contains(SECRET));
    it.set(&ann, &b, json!({}), 404);
    it.domains(&ann, &a, &["free.example"], 403);
    for domain in [" B.example", "b.example.", "*.example", "example", "\u{e4}.example"] {
        it.domains(&it.root, &a, &[domain], 422);
    }
    let narrow = json!({"email": "ann@a.example", "scope": "tenant:admin"});
    it.set(&text(&it.sign_in(&a, &narrow, 200)["access_token"]), &a, json!({}), 403);
    let events = get(&it.server, &ann, "/enterprise/audit/events", 200).to_string();
    assert!(events.contains("identity_provider.set") && events.contains("sign_in_domains.set"));
    assert!(!events.contains(SECRET));

    for role in ["partner_admin", "super_admin"] {
        it.role(&a, "ann@a.example", role);
        it.me(&ann, 403);
        it.sign_in(&a, &claims, 403);
        let email = format!("{role}@a.example");
        it.server.command(&["user", "add", &email, "--role", role, "--tenant", &a]);
        it.sign_in(&a, &json!({"email": email}), 403);
    }
    let partner = it.server.command(&["token", "--user=partner_admin@a.example", "--tenant", &a]);
    it.set(partner.trim(), &b, json!({}), 404);
    it.domains(partner.trim(), &a, &["free.example"], 403);
}

#[test]
fn a_change_or_removal_ends_tokens_and_sessions() {
    let it = Platform::new();
    let (a, b) = (it.tenant("a"), it.tenant("b"));
    let bystander = it.token(&b, "bob@b.example");
    let own = json!({"issuer": format!("{}/own", it.issuer), "client_secret": SECRET});
    it.set(&it.root, &a, own.clone(), 200);
    for change in ["provider", "domain", "removal"] {
        let tokens = it.sign_in(&a, &json!({"email": "ann@a.example"}), 200);
        let [access, refresh] = ["access_token", "refresh_token"].map(|name| text(&tokens[name]));
        let page = browse(&it.url("/auth/session/start?email=ann@a.example"), "");
        it.domains(&it.root, &a, &["a.example", "more.example"], 200);
        it.me(&access, 200);
        it.me(&text(&tokens["id_token"]), 401);
        it.me(&text(&it.renew(&refresh, 200)["access_token"]), 200);
        assert_eq!(it.with_cookies(&page, "GET", "/auth/session").1["signed_in"], true);
        if change == "removal" {
            let remove = format!("DELETE /admin/tenants/{a}/identity-provider");
            call(&it.server, &it.root, &remove, &Value::Null, 204);
            it.me(&access, 401);
        }
        if change == "domain" {
            it.domains(&it.root, &a, &["a.example"], 200);
        } else {
            it.set(&it.root, &a, own.clone(), 200);
        }
        it.me(&access, 401);
        assert_eq!(it.renew(&refresh, 400)["error"], "invalid_grant");
        assert_eq!(it.with_cookies(&page, "GET", "/auth/session").1["signed_in"], false);
    }
    let restarted = it.server.kill().ready();
    assert_eq!(get(&restarted, &bystander, "/users/me", 200)["tenant_id"], b);
}

#[test]
fn settings_are_tested_and_every_request_obeys_the_egress_policy() {
    let it = Platform::new();
    let a = it.tenant("a");
    let issuer = |url: String| json!({"issuer": url, "client_secret": SECRET});
    let moved = |endpoint: &str| issuer(format!("{}/{endpoint}", it.issuer));
    for (body, cause) in [
        (issuer("no URL".to_owned()), "https://"),
        (issuer(format!("{}/oidc", it.server.url)), "already uses"),
        (json!({"issuer": format!("{}/other", it.issuer)}), "entered again"),
        (json!({"client_secret": "wrong"}), "invalid_client"),
        (json!({"client_id": "x".repeat(600), "client_secret": ""}), "512"),
        (json!({"bearer_token": "other"}), "bearer_token"),
        (json!({"claims": {"tenant": "t"}}), "claims"),
        (json!({"authorization_params": {"redirect_uri": "/"}}), "cannot set"),
        (moved("jwks_uri"), "egress.allow"),
        (moved("token_endpoint"), "token endpoint"),
        (moved("redirect"), "302"),
    ] {
        let error = it.set(&it.root, &a, body, 422);
        assert!(error.contains(cause), "{cause}: {error}");
    }
    assert!(it.set(&it.root, &it.site.tenant, json!({}), 422).contains("already uses"));
    it.set(&it.root, &a, moved("userinfo_endpoint"), 200);
    it.sign_in(&a, &json!({"sub": "without an address"}), 502);
    it.set(&it.root, &a, moved("device_authorization_endpoint"), 200);
    let form = [("content-type", "application/x-www-form-urlencoded")];
    let device = it.url(&format!("/auth/device?provider={a}"));
    assert_eq!(send("POST", &device, &form, "client_id=app").0, 502);
    assert_eq!(send("GET", &format!("{}/count", it.issuer), &[], "").1, 0);
    for query in ["email=ann", "provider=other"] {
        get(&it.server, "", &format!("/auth/config?{query}"), 422);
    }
}

#[test]
fn a_password_signs_in_while_the_providers_are_down() {
    let mut it = Platform::new();
    let a = it.tenant("a");
    let ann = it.token(&a, "ann@a.example");
    // The browser types the same text into every field.
    let email = "rescue@example.com";
    let id = text(&it.me(&it.server.token(email), 200)["id"]);
    let reset = format!("POST /admin/users/{id}/password");
    call(&it.server, &it.root, &reset, &json!({"password": email}), 200);
    drop(it.provider.take());

    it.me(&ann, 200);
    it.sign_in(&a, &json!({"email": "new@a.example"}), 502);
    it.set(&it.root, &a, json!({}), 422);
    let failed = text(&browse(&it.url(&format!("/auth/session/start?email={email}")), "")["text"]);
    assert!(failed.contains("identity provider failed") && failed.contains("provider=password"));

    let page = browse(&it.url("/auth/session/start?provider=password"), email);
    assert_eq!(it.with_cookies(&page, "GET", "/users/me").1["id"], id, "{page}");
    assert_eq!(it.with_cookies(&page, "GET", "/auth/session").1["can_change_password"], true);
    assert_eq!(it.with_cookies(&page, "POST", "/auth/session/refresh").0, 204);
    assert_eq!(it.with_cookies(&page, "DELETE", "/auth/session").0, 204);
    assert_eq!(it.with_cookies(&page, "POST", "/auth/session/refresh").0, 401);
    let terminal = Terminal::login(&it.server, &["--with-password"], email);
    for _ in 0..2 {
        terminal.invalidate_token();
        assert_eq!(terminal.whoami()["id"], id);
    }
    let terminal = Terminal(tempfile::tempdir().expect("a temporary folder"));
    let request = json!({"server": it.server.url, "with_password": true});
    sign_in(&Desktop::start(terminal.0.path()), request, email);
    assert_eq!(terminal.whoami()["id"], id);
}

#[test]
fn the_desktop_app_asks_for_an_address_only_once_a_tenant_has_a_provider() {
    let (it, terminal) = (Platform::new(), Terminal(tempfile::tempdir().expect("a folder")));
    let (app, server) = (Desktop::start(terminal.0.path()), &it.server.url);
    let begun = app.call("POST /api/sign-in", json!({"server": server}));
    assert!(text(&begun["url"]).starts_with(&it.issuer), "{begun}");
    let a = it.tenant("a");
    assert_eq!(refusal(&app, json!({"server": server}), "e-mail address"), "email_needed");
    for (email, tenant) in [("ann@a.example", &a), ("cy@other.example", &it.site.tenant)] {
        sign_in(&app, json!({"server": server, "email": email}), email);
        terminal.invalidate_token();
        assert_eq!(terminal.whoami()["tenant_id"], **tenant);
    }
}

#[test]
fn a_failing_provider_is_a_problem_until_its_settings_are_replaced() {
    let it = Platform::new();
    let (tenant, (provider, issuer)) =
        (it.tenant("a"), start_provider(&mut script(&["tenant.js"])));
    it.set(&it.root, &tenant, json!({"issuer": issuer, "client_secret": SECRET}), 200);
    drop(provider);
    it.sign_in(&tenant, &json!({"email": "ann@a.example"}), 502);
    assert!(it.server.problem("identity_provider_failing").expect("a problem").contains(&tenant));
    it.set(&it.root, &tenant, json!({"client_secret": SECRET}), 200);
    assert_eq!(it.server.problem("identity_provider_failing"), None);
}

#[test]
fn a_tenant_moves_with_its_domains_and_its_provider() {
    let (old, new, home) = (Platform::new(), Platform::new(), tempfile::tempdir().unwrap());
    let tenant = old.tenant("a");
    let ann = old.me(&old.token(&tenant, "ann@a.example"), 200);
    let [archive, key] = ["archive", "key"].map(|name| crate::keys::path_in(home.path(), name));
    old.server.command(&["tenant", "export", &tenant, "--to", &archive, "--key-file", &key]);
    new.server.command(&["tenant", "import", "--from", &archive, "--key-file", &key]);
    new.set(&new.root, &tenant, json!({"issuer": old.issuer, "client_secret": SECRET}), 200);
    assert_eq!(new.me(&new.token(&tenant, "ann@a.example"), 200)["id"], ann["id"]);
}
