//! Signing in with a mailed code or a link, as a browser does it.

use std::collections::BTreeMap;

use api_identity::auth::IdentitySettings;
use api_ops::meta::command::mail::SetSender;
use api_ops::meta::command::sign_in::SetPolicy;
use api_ops::meta::table::account_code::AccountMail;
use api_ops::meta::table::mail::{MailContent, MailQueue};
use api_ops::meta::table::sign_in::SignInPolicy;
use api_ops::meta::{Scopes, UserCaller, table};
use api_ops::{Call, accounts::guest_sign_in_path};
use axum::body::Body;
use http::header;
use ring::hmac;
use serde_json::{Value, json};

use crate::fixture::{Fixture, PASSWORD, URL, run};

const GUEST: &str = "gus@example.net";
const NEW: &str = "a password of my own";
pub(super) const START: &str = "/api/v1/auth/session/start";

/// A browser that follows redirects until it reaches a page of the issuer or a path of the app.
#[derive(Default)]
pub(super) struct Tab {
    cookies: BTreeMap<String, String>,
    /// The page's HTML, or else the path.
    page: String,
}

impl Tab {
    pub(super) async fn at(fixture: &Fixture, url: &str) -> Self {
        let mut tab = Self::default();
        tab.go(fixture, url.trim_start_matches(URL), None).await;
        tab
    }

    async fn go(&mut self, fixture: &Fixture, path: &str, mut form: Option<String>) {
        self.page = path.to_owned();
        while self.page.starts_with("/oidc") || self.page.starts_with("/api") {
            let cookies: Vec<_> = self.cookies.iter().map(|(k, v)| format!("{k}={v}")).collect();
            let request = fixture
                .request(if form.is_some() { "POST" } else { "GET" }, &self.page)
                .header(header::COOKIE, cookies.join("; "))
                .header(header::CONTENT_TYPE, "application/x-www-form-urlencoded");
            let body = Body::from(form.take().unwrap_or_default());
            let reply = Box::pin(fixture.send(request.body(body).unwrap())).await;
            for cookie in reply.headers.get_all(header::SET_COOKIE) {
                let pair = cookie.to_str().unwrap().split(';').next().unwrap();
                let (name, value) = pair.split_once('=').unwrap();
                self.cookies.insert(name.to_owned(), value.to_owned());
            }
            let next = reply.headers.get(header::LOCATION).map(|it| it.to_str().unwrap());
            self.page = next.map_or_else(|| reply.text(), str::to_owned);
        }
    }

    /// Sends the page's form with its hidden fields.
    pub(super) async fn submit(&mut self, fixture: &Fixture, typed: &[(&str, &str)]) -> &mut Self {
        let page = self.page.replace("&amp;", "&");
        let hidden = page.split("type=\"hidden\" name=\"").skip(1).map(|rest| {
            let (name, rest) = rest.split_once("\" value=\"").unwrap();
            (name, rest.split('"').next().unwrap())
        });
        let fields: BTreeMap<_, _> = hidden.chain(typed.iter().copied()).collect();
        let action = between(&page, "action=\"", "\"").to_owned();
        self.go(fixture, &action, Some(serde_urlencoded::to_string(fields).unwrap())).await;
        self
    }

    async fn choose_password(&mut self, fixture: &Fixture, code: &str) -> &mut Self {
        self.submit(fixture, &[("password", NEW), ("repeated", NEW), ("code", code)]).await
    }

    /// Asks for a code and enters it.
    async fn prove(&mut self, fixture: &Fixture, email: &str) -> &mut Self {
        self.submit(fixture, &[("email", email)]).await.shows("a code is on its way");
        let code = codes(fixture).await.pop().expect("a code was mailed");
        self.submit(fixture, &[("code", &code)]).await
    }

    /// Sets up the second factor that the page offers, and returns a recovery code.
    async fn enroll(&mut self, fixture: &Fixture) -> String {
        let recovery = between(&self.page, "id=\"recovery\">", "\n").to_owned();
        let code = one_time_code(fixture, between(&self.page, "id=\"key\">", "<"));
        self.submit(fixture, &[("code", &code)]).await.is_at("/");
        recovery
    }

    pub(super) async fn email(&mut self, fixture: &Fixture) -> Value {
        self.go(fixture, "/api/v1/users/me", None).await;
        serde_json::from_str::<Value>(&self.page).unwrap()["email"].clone()
    }

    #[track_caller]
    pub(super) fn shows(&mut self, text: &str) -> &mut Self {
        let main = self.page.split("<main>").last().unwrap_or_default();
        assert!(main.contains(text), "no {text:?} in {main}");
        self
    }

    #[track_caller]
    pub(super) fn is_at(&self, path: &str) {
        assert_eq!(self.page.split("<main>").last(), Some(path));
    }
}

#[track_caller]
fn between<'a>(text: &'a str, start: &str, end: &str) -> &'a str {
    let (_, rest) = text.split_once(start).unwrap_or_else(|| panic!("no {start} in {text}"));
    rest.split(end).next().unwrap()
}

/// RFC 6238, for a key in Base32.
fn one_time_code(fixture: &Fixture, key: &str) -> String {
    let values = key.chars().filter_map(|it| "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567".find(it));
    let bits: String = values.map(|value| format!("{value:05b}")).collect();
    let byte = |at: usize| u8::from_str_radix(&bits[at * 8..at * 8 + 8], 2).unwrap();
    let key: Vec<u8> = (0..bits.len() / 8).map(byte).collect();
    let key = hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, &key);
    let tag = hmac::sign(&key, &(fixture.world.wall().millis() / 30_000).to_be_bytes());
    let start = usize::from(tag.as_ref()[19] & 15);
    let number = u32::from_be_bytes(tag.as_ref()[start..start + 4].try_into().unwrap());
    format!("{:06}", (number & 0x7fff_ffff) % 1_000_000)
}

async fn turn_on_mail(fixture: &Fixture) {
    fixture.state.ops.propose_as_node(SetSender { is_configured: true }).await.unwrap();
}

/// Returns the queued codes, the oldest first.
async fn codes(fixture: &Fixture) -> Vec<String> {
    let queue = fixture.state.ops.read_linearizable(|tables| table::all::<MailQueue>(tables, &()));
    let codes = queue.await.unwrap().into_iter().filter_map(|(_, row)| {
        let content = match row.mail.content {
            MailContent::Translated { content, .. } => *content,
            content => content,
        };
        match content {
            MailContent::Account(AccountMail::Code { code, .. }) => Some(code),
            _ => None,
        }
    });
    codes.collect()
}

/// Ann shares a project with the guest. Returns the guest's link to the path `/shared`.
async fn invite(fixture: &Fixture) -> Value {
    let ann = fixture.token(fixture.ann).await;
    let new =
        json!({"name": "Plans", "share_type": "project", "owner_id": fixture.ann.to_string()});
    let share = fixture.call("POST", &ann, "/shares", Some(new)).await.expect(201).json();
    let grants = format!("/sharing/share/{}/grants", share["id"].as_str().unwrap());
    let grant = json!({"recipients": [{"email": GUEST}], "role": "reader"});
    let granted = fixture.call("POST", &ann, &grants, Some(grant)).await.expect(200).json();
    let id = granted["recipients"][0]["principal_id"].as_str().unwrap();
    let (path, next) = (format!("/users/{id}/sign-in-link"), json!({"next": "/shared"}));
    let bob = fixture.token(fixture.bob).await;
    fixture.call("POST", &bob, &path, Some(next.clone())).await.expect(404);
    fixture.call("POST", &ann, &path, Some(next)).await.expect(200).json()
}

async fn require_second_factor(fixture: &Fixture) {
    let (root, body) = (fixture.token(fixture.root).await, json!({"required": true}));
    let reply = fixture.call("PUT", &root, "/admin/tenant/second-factor", Some(body)).await;
    assert!(reply.status.is_success(), "{}", reply.text());
}

#[test]
fn a_guest_signs_in_with_a_code_where_users_need_single_sign_on() {
    run(|fixture| async move {
        turn_on_mail(&fixture).await;
        let link = invite(&fixture).await;
        let (url, tenant) = (link["url"].as_str().unwrap(), fixture.tenant);
        let root = Call::new(UserCaller::new(tenant, fixture.root, Scopes::ALL));
        let policy = SignInPolicy { requires_single_sign_on: true, ..SignInPolicy::default() };
        fixture.state.ops.propose(&root, SetPolicy { tenant, policy }).await.unwrap();

        Tab::at(&fixture, url).await.shows(GUEST);
        assert!(codes(&fixture).await.is_empty(), "a mail scanner causes no mail");
        let mut tab = Tab::at(&fixture, url).await;
        tab.submit(&fixture, &[("email", GUEST)]).await;
        let (code, other_node) = (codes(&fixture).await.remove(0), fixture.other_node());
        let mut thief = Tab { cookies: tab.cookies.clone(), page: tab.page.clone() };
        tab.submit(&other_node, &[("code", "<b>1")]).await.shows("This code is wrong");
        tab.submit(&other_node, &[("code", &code)]).await.is_at("/shared");
        thief.submit(&fixture, &[("code", &code)]).await.shows("This code is wrong");
        assert_eq!(tab.email(&fixture).await, GUEST);

        for (next, lands) in [("/other", "/other"), ("//example.org", "/")] {
            tab.go(&fixture, &guest_sign_in_path(tenant, GUEST, next), None).await;
            tab.is_at(lands);
        }
        let mut later = Tab::at(&fixture, START).await;
        later.submit(&fixture, &[("step", "guest")]).await;
        later.prove(&fixture, "Gus@Example.net").await.is_at("/");

        let mut device = Tab::at(&fixture, "/oidc/device").await;
        device.submit(&fixture, &[("step", "guest")]).await;
        device.prove(&fixture, GUEST).await.shows("A device requests access");

        let mut user = Tab::at(&fixture, START).await;
        user.submit(&fixture, &[("step", "reset")]).await;
        user.submit(&fixture, &[("email", "ann@example.com")]).await;
        assert_eq!(codes(&fixture).await.len(), 3, "Ann must use single sign-on");
    });
}

#[test]
fn pages_are_the_same_for_an_address_without_an_account() {
    run(|fixture| async move {
        turn_on_mail(&fixture).await;
        let mut seen = Vec::new();
        for email in ["ann@example.com", "eve@example.com"] {
            let (mut tab, mut pages) = (Tab::at(&fixture, START).await, Vec::new());
            tab.submit(&fixture, &[("step", "reset")]).await;
            for field in [[("step", "send"); 6], [("code", "00000000"); 6]].concat() {
                tab.submit(&fixture, &[("email", email), field]).await;
                let above = between(&tab.page, "<main>", "<form").replace(email, "");
                pages.push(above.replace(|it: char| it.is_ascii_digit(), ""));
            }
            assert!(pages[5].contains("Too many requests"), "{}", pages[5]);
            seen.push(pages);
        }
        assert_eq!(seen[0], seen[1]);
        assert_eq!(codes(&fixture).await.len(), 5);
    });
}

#[test]
fn a_forgotten_password_is_replaced_only_with_the_second_factor() {
    run(|fixture| async move {
        turn_on_mail(&fixture).await;
        require_second_factor(&fixture).await;
        let mut old = Tab::at(&fixture, START).await;
        old.submit(&fixture, &[("email", "ann@example.com"), ("password", PASSWORD)]).await;
        let recovery = old.enroll(&fixture).await;

        let mut tab = Tab::at(&fixture, START).await;
        tab.submit(&fixture, &[("step", "reset")]).await;
        tab.prove(&fixture, "ann@example.com").await.shows("authenticator app");
        let typo = [("password", NEW), ("repeated", "other"), ("code", &*recovery)];
        tab.submit(&fixture, &typo).await.shows("are different");
        for code in ["", "000000"] {
            tab.choose_password(&fixture, code).await.shows("This code is wrong");
        }
        assert_eq!(old.email(&fixture).await, "ann@example.com");
        tab.choose_password(&fixture, &recovery).await.is_at("/");
        assert_eq!(tab.email(&fixture).await, "ann@example.com");
        assert_eq!(old.email(&fixture).await, Value::Null);
    });
}

#[test]
fn a_guest_needs_the_second_factor_that_the_tenant_requires() {
    run(|fixture| async move {
        turn_on_mail(&fixture).await;
        invite(&fixture).await;
        let mut early = Tab::at(&fixture, "/oidc/guest").await;
        early.prove(&fixture, GUEST).await.is_at("/");
        require_second_factor(&fixture).await;
        early.cookies.remove("scaidrive_access_0");
        early.go(&fixture, "/api/v1/auth/session", None).await;
        early.shows("\"signed_in\":false");

        let mut tab = Tab::at(&fixture, "/oidc/guest").await;
        tab.prove(&fixture, GUEST).await.choose_password(&fixture, "").await;
        let recovery = tab.enroll(&fixture).await;
        let mut later = Tab::at(&fixture, "/oidc/guest").await;
        later.prove(&fixture, GUEST).await.shows("authenticator app");
        later.submit(&fixture, &[("code", &recovery)]).await.is_at("/");
    });
}

#[test]
fn without_mail_a_guest_chooses_a_password_with_the_inviters_link() {
    run(|fixture| async move {
        let link = invite(&fixture).await;
        assert_eq!(link["status"], "link");
        let url = link["url"].as_str().unwrap();
        Tab::at(&fixture, url).await.shows(GUEST);
        Tab::at(&fixture, url).await.choose_password(&fixture, "").await.is_at("/shared");
        Tab::at(&fixture, url).await.shows("expired or was already used");
        let mut later = Tab::at(&fixture, "/oidc/guest").await;
        later.shows("cannot send codes");
        later.submit(&fixture, &[("email", GUEST), ("password", NEW)]).await.is_at("/");
        let mut user = Tab::at(&fixture, START).await;
        user.submit(&fixture, &[("step", "reset")]).await.shows("Ask your administrator");
    });
}

#[test]
fn the_sign_in_page_has_a_way_for_guests_beside_the_operators_provider() {
    simulator_world::run(1, |world| {
        Box::pin(async move {
            let issuer = json!({"issuer": "https://id.example.com", "client_id": "drive"});
            let issuers = vec![serde_json::from_value(issuer).unwrap()];
            let settings = IdentitySettings { issuers, ..IdentitySettings::default() };
            let fixture = Box::pin(Fixture::with(world, settings, true)).await;
            turn_on_mail(&fixture).await;
            Box::pin(invite(&fixture)).await;
            let mut tab = Tab::at(&fixture, &format!("{START}?return_to=/shared")).await;
            tab.shows("provider=default");
            let path = format!("/oidc/guest{}", between(&tab.page, "href=\"/oidc/guest", "\""));
            tab.go(&fixture, &path, None).await;
            tab.prove(&fixture, GUEST).await.is_at("/shared");
            tab.cookies.remove("scaidrive_access_0");
            tab.go(&fixture, &guest_sign_in_path(fixture.tenant, GUEST, "/next"), None).await;
            tab.is_at("/next");
            assert_eq!(tab.email(&fixture).await, GUEST);
        })
    });
}

#[test]
fn an_import_does_what_its_dry_run_reported_and_can_be_repeated() {
    run(|fixture| async move {
        let root = fixture.token(fixture.root).await;
        let rows: String = (0..120).map(|at| format!("u{at}@example.com,U {at},Staff\n")).collect();
        let file = format!("email,name,groups\nann@example.com,,staff;New\nnone,,\n{rows}");
        let mut reports = Vec::new();
        for query in ["dry_run=true&welcome=link", "welcome=link", "dry_run=false"] {
            let request = fixture.request("POST", &format!("/admin/user-imports?{query}"));
            let request = request.header(header::AUTHORIZATION, format!("Bearer {root}"));
            let reply = fixture.send(request.body(Body::from(file.clone())).unwrap()).await;
            reports.push(reply.expect(200).json());
        }
        let keys = ["created", "updated", "unchanged", "failed", "welcomed", "groups_created"];
        let counts: Vec<_> = reports.iter().map(|it| json!(keys.map(|key| &it[key]))).collect();
        let first = json!([120, 1, 0, 1, 120, ["staff", "New"]]);
        assert_eq!(counts, [first.clone(), first, json!([0, 0, 121, 1, 0, []])]);
        assert_eq!(reports[0]["rows"][1]["line"], 3);
        assert_eq!(reports[0]["rows"][121]["url"], Value::Null);

        let mut tab = Tab::at(&fixture, reports[1]["rows"][121]["url"].as_str().unwrap()).await;
        tab.choose_password(&fixture, "").await.is_at("/");
        assert_eq!(tab.email(&fixture).await, "u119@example.com");
    });
}
