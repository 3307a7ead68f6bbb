//! One-time codes, with `oathtool` as the authenticator app.

use std::process::Command;

use serde_json::{Value, json};
use tempfile::TempDir;
use tests::{Ran, Server, Start};

use super::pages::{Page, authorize_path, refresh};
use super::{admin_token, call, get, text};

pub(super) const ANN: &str = "ann@example.com";
pub(crate) const PASSWORD: &str = "a long password";
const OWN: &str = "/users/me/second-factor";

/// Returns the current code, or that of a later time step.
fn code(secret: &str, steps_ahead: usize) -> String {
    let ran = Ran::of(Command::new("oathtool").args(["--totp", "--base32", "--window=1", secret]));
    ran.output.lines().nth(steps_ahead).expect("a code").to_owned()
}

/// Turns on two-step verification, and returns the setup.
pub(crate) fn enroll(server: &Server, token: &str, password: &str) -> Value {
    let setup =
        call(server, token, &format!("POST {OWN}/setup"), &json!({"password": password}), 200);
    let body = json!({"ticket": setup["ticket"], "code": code(&text(&setup["secret"]), 0)});
    call(server, token, &format!("POST {OWN}"), &body, 204);
    setup
}

/// Signs in with [`PASSWORD`] and the next code of an [enrolled](enroll) user.
pub(crate) fn sign_in_with_code(server: &Server, email: &str, setup: &Value) {
    let page =
        Page::open(server, "/oidc/device").submit(&[("email", email), ("password", PASSWORD)]);
    let page = page.shows(200, "authenticator app");
    page.submit(&[("code", &code(&text(&setup["secret"]), 1))])
        .shows(200, "A device requests access");
}

/// A server with an administrator, and a user who has a password.
pub(super) struct Account {
    pub(super) server: Server,
    pub(super) admin: String,
    pub(super) token: String,
    /// The user's path in the administration API.
    pub(super) path: String,
    _home: TempDir,
}

impl Account {
    pub(super) fn new() -> Self {
        let home = tempfile::tempdir().expect("a temporary folder");
        let server = Start::at(home.path()).ready();
        let id = text(&get(&server, &server.token(ANN), "/users/me", 200)["id"]);
        let (admin, path) = (admin_token(&server), format!("/admin/users/{id}"));
        call(
            &server,
            &admin,
            &format!("POST {path}/password"),
            &json!({"password": PASSWORD}),
            200,
        );
        Self { token: server.token(ANN), server, admin, path, _home: home }
    }

    pub(super) fn enter_password(&self, path: &str) -> Page {
        Page::open(&self.server, path).submit(&[("email", ANN), ("password", PASSWORD)])
    }

    #[track_caller]
    fn change(&self, action: &str, code: &Value, status: u16) -> Value {
        let body = json!({"password": PASSWORD, "code": code});
        call(&self.server, &self.token, &format!("POST {OWN}/{action}"), &body, status)
    }

    fn count_events(&self, action: &str) -> usize {
        let events = get(&self.server, &self.admin, "/enterprise/audit/events?limit=100", 200);
        let events = events["events"].as_array().expect("a list").iter();
        events.filter(|event| event["action"] == action).count()
    }
}

#[test]
fn every_sign_in_page_asks_for_a_code() {
    let ann = Account::new();
    let setup = enroll(&ann.server, &ann.token, PASSWORD);
    let assistant = authorize_path(&super::mcp::register(&ann.server));
    let paths =
        [&authorize_path("scaidrive"), "/oidc/device", "/api/v1/auth/session/start", &assistant];
    let earlier = ann.count_events("user.signed_in");
    for (at, path) in paths.into_iter().enumerate() {
        let form = Page::open(&ann.server, path);
        let page = ann.enter_password(path).shows(200, "authenticator app");
        assert!(page.cookies.keys().eq(form.cookies.keys()), "{page:?}");
        let skip = if path == "/oidc/device" { "allow" } else { "continue" };
        page.submit(&[("choice", skip)]).shows(200, "Password");
        page.submit(&[("code", "")]).shows(401, "wrong");
        let recovery = text(&setup["recovery_codes"][at]).to_lowercase();
        for ticket in ["AA", "é", &text(&setup["ticket"])] {
            page.submit(&[("ticket", ticket), ("code", &recovery)]).shows(401, "expired");
        }
        assert_eq!(ann.count_events("user.signed_in"), earlier + at);
        let done = page.submit(&[("code", &recovery)]);
        assert!(done.cookies.len() > page.cookies.len(), "{done:?}");
        page.submit(&[("code", &recovery)]).shows(401, "already used");
    }
    assert_eq!(get(&ann.server, &ann.token, OWN, 200)["recovery_codes_left"], 6);

    let page = ann.enter_password("/oidc/device");
    let mut change = json!({"current_password": PASSWORD, "new_password": PASSWORD});
    call(&ann.server, &ann.token, "POST /users/me/password", &change, 422);
    change["code"] = code(&text(&setup["secret"]), 1).into();
    call(&ann.server, &ann.token, "POST /users/me/password", &change, 204);
    page.submit(&[("code", &text(&setup["recovery_codes"][9]))]).shows(401, "expired");
    ann.enter_password("/oidc/device").shows(200, "authenticator app");
}

#[test]
fn parallel_requests_use_a_code_once_and_guess_five_times() {
    let ann = Account::new();
    let setup = enroll(&ann.server, &ann.token, PASSWORD);
    let page = ann.enter_password(&authorize_path("scaidrive"));
    let next = code(&text(&setup["secret"]), 1);
    let mut statuses = std::thread::scope(|scope| {
        let threads = [(); 9].map(|()| scope.spawn(|| page.submit(&[("code", &next)]).status));
        threads.map(|thread| thread.join().expect("no panic"))
    });
    statuses.sort_unstable();
    assert_eq!(statuses, [303, 401, 401, 401, 401, 401, 429, 429, 429]);
    assert_eq!(ann.count_events("user.second_factor_failed"), 5);
    // Entering the password again gives no new guesses.
    ann.change("disable", &json!("000000"), 429);
    let new = ann.change("recovery-codes", &setup["recovery_codes"][0], 200);
    ann.change("disable", &setup["recovery_codes"][1], 422);
    ann.change("setup", &Value::Null, 422);
    ann.change("disable", &new["recovery_codes"][0], 204);
    ann.enter_password("/oidc/device").shows(200, "A device requests access");
}

#[test]
fn a_tenant_requires_codes_and_an_administrator_or_operator_resets_them() {
    let (ann, path) = (Account::new(), authorize_path("scaidrive"));
    let (server, factor) = (&ann.server, format!("{}/second-factor", ann.path));
    let old_session = ann.enter_password(&path);
    let old_tokens = old_session.exchange(server, "scaidrive");
    call(server, &ann.admin, "PUT /admin/tenant/second-factor", &json!({"required": true}), 200);
    let old_session = Page { url: server.url.parse().expect("a URL"), ..old_session };
    let assert_signed_out = || {
        assert_eq!(refresh(server, "scaidrive", &old_tokens)["error"], "invalid_grant");
        old_session.load(&path, None).shows(200, "Password");
    };
    assert_signed_out();
    let confirm =
        |page: &Page| page.submit(&[("code", &code(page.between("id=\"key\">", '<'), 0))]);
    for by_operator in [false, true] {
        let [page, rival] = [(); 2].map(|()| ann.enter_password(&path).shows(200, "QR code"));
        let page = page.submit(&[("code", "12345")]).shows(401, "QR code");
        let tokens = refresh(server, "scaidrive", &confirm(&page).exchange(server, "scaidrive"));
        confirm(&rival).shows(401, "expired");
        assert_signed_out();
        ann.change("disable", &json!(page.between("id=\"recovery\">", '\n')), 403);
        assert_eq!(get(server, &ann.admin, &factor, 200)["recovery_codes_left"], 10);
        if by_operator {
            server.command(&["user", "reset-second-factor", ANN]);
        } else {
            call(server, &ann.admin, &format!("DELETE {factor}"), &Value::Null, 204);
        }
        assert_eq!(refresh(server, "scaidrive", &tokens)["error"], "invalid_grant");
    }
    assert_eq!(ann.count_events("user.second_factor_reset"), 2);
    for (role, token, status) in
        [("tenant_admin", ANN, 422), ("super_admin", "root@example.com", 403)]
    {
        server.command(&["user", "role", ANN, role]);
        call(server, &server.token(token), &format!("DELETE {factor}"), &Value::Null, status);
    }
}

#[test]
fn without_the_key_file_only_recovery_codes_work() {
    let mut ann = Account::new();
    let key = tempfile::NamedTempFile::new().expect("a temporary file");
    std::fs::write(&key, "k".repeat(32)).expect("writable");
    let mut start = ann.server.kill();
    let variable = ("SCAIDRIVE_SECRETS_KEY_FILE".into(), key.path().display().to_string());
    start.environment.push(variable);
    let server = start.ready();
    let setup = enroll(&server, &ann.token, PASSWORD);
    let mut start = server.kill();
    start.environment.clear();
    ann.server = start.ready();
    let page = ann.enter_password("/oidc/device");
    page.submit(&[("code", &code(&text(&setup["secret"]), 1))]).shows(401, "cannot decrypt");
    let new = ann.change("setup", &setup["recovery_codes"][0], 200);
    let body = json!({"ticket": new["ticket"], "code": code(&text(&new["secret"]), 0)});
    call(&ann.server, &ann.admin, &format!("POST {OWN}"), &body, 422);
    call(&ann.server, &ann.token, &format!("POST {OWN}"), &body, 204);
    page.submit(&[("code", &code(&text(&new["secret"]), 1))]).shows(200, "A device requests");
}
