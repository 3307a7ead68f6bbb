//! Sign-in with the password of a real OpenLDAP server.

use std::fs;
use std::time::SystemTime;

use serde_json::{Value, json};
use tempfile::TempDir;
use tests::smtp::Smtp;
use tests::{Server, Start, wait};

use super::pages::{Page, authorize_path, sign_in_for_tokens};
use super::second_factor::{PASSWORD as LOCAL, enroll};
use super::{call, get, send, text};
use crate::clock::start_with_clock_file;
use crate::connectors::directory::Slapd;

const PASSWORD: &str = "directory password";
const ANN: &str = "ann@example.org";
const BOB: &str = "bob@example.org";
const ZOE: &str = "zoe@example.org";
const ZOE_CN: &str = r"Zoë\, *)(uid\=* \\";
const OPERATOR: &str = "operator@example.org";
const CONNECT: &str = "PUT /admin/directory?private_network=true";
const SWITCH: &str = "PUT /admin/directory/sign-in";
const SIGNED_IN: &str = "A device requests access";
const WRONG: &str = "Wrong e-mail or password";
const MUST_CHANGE: &str = "is temporary or has expired";

struct Site {
    server: Server,
    operator: String,
    _home: TempDir,
}

fn settings(slapd: &Slapd, url: usize) -> Value {
    json!({
        "type": "ldap", "url": slapd.urls[url], "base_dn": "dc=test", "bind_dn": "cn=sync,dc=test",
        "password": "secret", "ca_certificate": slapd.read("cert.pem"),
    })
}

fn binds(slapd: &Slapd) -> usize {
    slapd.read("log").matches("method=128").count()
}

impl Site {
    /// The operator and Bob are local administrators whose addresses are in the directory too.
    fn start(slapd: &Slapd, url: usize) -> Self {
        let home = tempfile::tempdir().expect("a folder");
        let server = Start::at(home.path()).ready();
        Self::connect(server, home, &settings(slapd, url))
    }

    fn connect(server: Server, home: TempDir, settings: &Value) -> Self {
        server.command(&["user", "add", OPERATOR, "--role", "super_admin"]);
        let site = Self { operator: server.token(OPERATOR), server, _home: home };
        let bob = json!({"email": BOB, "display_name": "Bob", "admin_role": "tenant_admin"});
        site.call("POST /admin/users", &bob, 201);
        site.call(CONNECT, settings, 200);
        wait("the sync ends", || site.get("/admin/directory")["status"] == "idle");
        site.call(SWITCH, &json!({"enabled": true}), 200);
        site
    }

    #[track_caller]
    fn call(&self, request: &str, body: &Value, status: u16) -> Value {
        call(&self.server, &self.operator, request, body, status)
    }

    fn get(&self, path: &str) -> Value {
        get(&self.server, &self.operator, path, 200)
    }

    fn path(&self, email: &str) -> String {
        let found = self.get(&format!("/admin/users?search={email}"));
        format!("/admin/users/{}", text(&found["users"][0]["id"]))
    }

    #[track_caller]
    fn set_password(&self, email: &str, status: u16) {
        self.call(
            &format!("POST {}/password", self.path(email)),
            &json!({"password": LOCAL}),
            status,
        );
    }

    fn enter(&self, email: &str, password: &str) -> Page {
        Page::open(&self.server, "/oidc/device").submit(&[("email", email), ("password", password)])
    }

    fn token(&self, email: &str, password: &str) -> String {
        text(&sign_in_for_tokens(&self.server, email, password)["access_token"])
    }

    /// Signs in, and returns a new app password named "Phone".
    fn app_password(&self, email: &str, password: &str) -> String {
        let new = json!({"name": "Phone", "scopes": ["files:read"]});
        let token = self.token(email, password);
        text(&call(&self.server, &token, "POST /users/me/app-passwords", &new, 201)["secret"])
    }
}

#[test]
fn the_directory_password_replaces_a_local_one_with_the_same_second_factor_and_lockout() {
    let slapd = Slapd::start();
    let site = Site::start(&slapd, 0);
    site.set_password(ANN, 422);
    site.call(SWITCH, &json!({"enabled": false}), 200);
    site.enter(ANN, PASSWORD).shows(401, WRONG);
    site.set_password(ANN, 200);
    let old = site.token(ANN, LOCAL);
    site.call(SWITCH, &json!({"enabled": true}), 200);
    site.enter(ANN, LOCAL).shows(401, WRONG);
    let token = site.token(ANN, PASSWORD);
    get(&site.server, &old, "/users/me", 401);
    let change = json!({"current_password": PASSWORD, "new_password": LOCAL});
    call(&site.server, &token, "POST /users/me/password", &change, 422);

    let (setup, own) = (enroll(&site.server, &token, PASSWORD), authorize_path("scaidrive"));
    for (at, path) in
        [own.as_str(), "/oidc/device", "/api/v1/auth/session/start"].into_iter().enumerate()
    {
        let page = Page::open(&site.server, path).submit(&[("email", ANN), ("password", PASSWORD)]);
        let page = page.shows(200, "authenticator app");
        let done = page.submit(&[("code", &text(&setup["recovery_codes"][at]))]);
        assert!(done.cookies.len() > page.cookies.len(), "{done:?}");
    }

    let before = binds(&slapd);
    for empty in ["", "\0"] {
        site.enter(ZOE, empty).shows(401, WRONG);
    }
    assert_eq!(binds(&slapd), before);
    wait("guesses are throttled", || {
        let before = binds(&slapd);
        site.enter(ZOE, "a guess").status == 429 && binds(&slapd) == before
    });
}

/// P12.
#[test]
fn a_new_directory_password_ends_older_sessions_at_the_next_sign_in_or_sync() {
    let slapd = Slapd::start();
    let site = Site::start(&slapd, 0);
    let check = |token: &str, status| get(&site.server, token, "/users/me", status);
    let sync = |mode: &str| {
        site.call("POST /admin/directory/sync", &json!({"mode": mode}), 202);
        wait("the sync ends", || site.get("/admin/directory")["status"] == "idle");
    };
    let new = json!({"name": "Phone", "scopes": ["files:read"]});
    let [(first, phone), (zoe, app)] = [ANN, ZOE].map(|email| {
        let token = site.token(email, PASSWORD);
        let created = call(&site.server, &token, "POST /users/me/app-passwords", &new, 201);
        (token, text(&created["secret"]))
    });
    slapd.replace("Ann", "userPassword", Some("a new password"));
    let second = site.token(ANN, "a new password");
    check(&first, 401);
    check(&phone, 401);

    for (name, value) in [("userPassword", "a new password"), ("pwdReset", "TRUE")] {
        slapd.replace(ZOE_CN, name, Some(value));
    }
    for (mode, status) in [("dry_run", 200), ("normal", 401)] {
        sync(mode);
        check(&zoe, status);
        check(&app, status);
        check(&second, 200);
    }
}

/// P12.
#[test]
fn a_local_password_does_not_return_after_a_new_directory_password() {
    let slapd = Slapd::start();
    let site = Site::start(&slapd, 0);
    let switch = |is_enabled: bool| site.call(SWITCH, &json!({"enabled": is_enabled}), 200);
    switch(false);
    site.set_password(ANN, 200);
    site.set_password(ZOE, 200);
    let token = site.token(ANN, LOCAL);
    switch(true);
    slapd.replace("Ann", "userPassword", Some("a new password"));
    site.call("POST /admin/directory/sync", &json!({"mode": "normal"}), 202);
    wait("the sync ends", || site.get("/admin/directory")["status"] == "idle");
    get(&site.server, &token, "/users/me", 401);
    switch(false);
    site.enter(ANN, LOCAL).shows(401, WRONG);
    site.enter(ZOE, LOCAL).shows(200, SIGNED_IN);
}

/// P12. A failed attempt stores a row without a stamp.
#[test]
fn a_sync_ends_the_app_passwords_of_a_user_who_never_used_the_directory_password() {
    let slapd = Slapd::start();
    let site = Site::start(&slapd, 0);
    let new = json!({"name": "Phone", "scopes": ["files:read"]});
    let apps = [ANN, ZOE].map(|email| {
        let token = site.server.token(email);
        text(&call(&site.server, &token, "POST /users/me/app-passwords", &new, 201)["secret"])
    });
    site.enter(ZOE, "a guess").shows(401, WRONG);
    for (name, app) in ["Ann", ZOE_CN].into_iter().zip(apps) {
        get(&site.server, &app, "/users/me", 200);
        slapd.replace(name, "userPassword", Some("a new password"));
        site.call("POST /admin/directory/sync", &json!({"mode": "normal"}), 202);
        wait("the sync ends", || site.get("/admin/directory")["status"] == "idle");
        get(&site.server, &app, "/users/me", 401);
    }
}

#[test]
fn an_entry_takes_no_local_administrator_and_an_outage_stops_none() {
    let slapd = Slapd::start();
    let site = Site::start(&slapd, 1);
    for email in [OPERATOR, BOB] {
        site.enter(email, PASSWORD).shows(401, WRONG);
    }
    site.set_password(BOB, 200);
    site.enter(BOB, PASSWORD).shows(401, WRONG);

    let promote = format!("PATCH {}", site.path(ZOE));
    site.call(&promote, &json!({"admin_role": "tenant_admin"}), 200);
    site.enter(ZOE, PASSWORD).shows(200, SIGNED_IN);
    let zoe = site.server.token(ZOE);
    call(&site.server, &zoe, SWITCH, &json!({"enabled": false}), 422);
    call(&site.server, &zoe, CONNECT, &settings(&slapd, 0), 403);
    call(&site.server, &zoe, "PUT /admin/directory", &settings(&slapd, 0), 422);
    call(&site.server, &zoe, "PUT /admin/directory", &settings(&slapd, 1), 200);
    site.server.command(&["user", "role", ZOE, "super_admin"]);
    site.enter(ZOE, PASSWORD).shows(401, WRONG);

    site.enter(ANN, PASSWORD).shows(200, SIGNED_IN);
    drop(slapd);
    // These attempts do not count towards a lockout.
    for _ in 0..6 {
        site.enter(ANN, PASSWORD).shows(503, "directory is not available");
    }
    site.enter(BOB, LOCAL).shows(200, SIGNED_IN);
}

#[test]
fn a_password_goes_only_to_the_linked_entry_of_the_right_tenant() {
    let slapd = Slapd::start();
    let site = Site::start(&slapd, 0);
    slapd.replace("Ann", "pwdEndTime", Some("20000101000000Z"));
    site.enter(ANN, PASSWORD).shows(401, WRONG);
    slapd.modify(&format!(
        "dn: cn=Ann,dc=test\nchangetype: delete\n\ndn: cn=Ann,dc=test\n\
         objectClass: inetOrgPerson\nsn: a\nmail: {ANN}\nuserPassword: {PASSWORD}\n"
    ));
    site.enter(ANN, PASSWORD).shows(401, WRONG);

    site.server.command(&["tenant", "add", "other"]);
    site.server.command(&["user", "add", ZOE, "--tenant", "other"]);
    let before = binds(&slapd);
    site.enter(ZOE, PASSWORD).shows(401, WRONG);
    assert_eq!(binds(&slapd), before);
    let tenant = text(&site.get("/users/me")["tenant_id"]);
    site.call(
        &format!("PUT /admin/tenants/{tenant}/sign-in-domains"),
        &json!({"domains": ["example.org"]}),
        200,
    );
    site.enter(ZOE, PASSWORD).shows(200, SIGNED_IN);

    slapd.replace("sync", "userPassword", Some("changed"));
    let before = binds(&slapd);
    for _ in 0..2 {
        site.enter(ZOE, PASSWORD).shows(503, "directory is not available");
    }
    assert_eq!(binds(&slapd), before + 1, "the bind account is tried once");
}

#[test]
fn a_temporary_or_expired_password_is_refused_until_it_is_changed() {
    let slapd = Slapd::start();
    let site = Site::start(&slapd, 0);
    let check_refusal = || {
        site.enter(ANN, PASSWORD).shows(401, MUST_CHANGE);
        site.enter(ZOE, PASSWORD).shows(200, SIGNED_IN);
    };
    for (name, value) in [("pwdReset", "TRUE"), ("krbPasswordExpiration", "20000101000000Z")] {
        slapd.replace("Ann", name, Some(value));
        check_refusal();
        site.enter(ANN, "a guess").shows(401, WRONG);
        slapd.replace("Ann", name, None);
        site.enter(ANN, PASSWORD).shows(200, SIGNED_IN);
    }

    // From here on, only the response to the bind shows the password's state.
    slapd.modify(
        "dn: cn=policy,dc=test\nobjectClass: device\nobjectClass: pwdPolicy\n\
         pwdAttribute: userPassword\npwdMustChange: TRUE\npwdGraceAuthNLimit: 1\n",
    );
    slapd.replace("Ann", "pwdPolicySubentry", Some("cn=policy,dc=test"));
    slapd.replace("Ann", "description", Some("hidden-reset"));
    slapd.replace("Ann", "pwdReset", Some("TRUE"));
    check_refusal();
    slapd.replace("Ann", "userPassword", Some(PASSWORD));
    slapd.replace("Ann", "pwdReset", None);
    site.enter(ANN, PASSWORD).shows(200, SIGNED_IN);

    slapd.replace("policy", "pwdMaxAge", Some("1"));
    wait("the password expires", || site.enter(ANN, PASSWORD).status != 200);
    assert!(slapd.read("log").matches("err=49").count() <= 2, "the grace login must be refused");
    check_refusal();
    site.enter(ANN, "a guess").shows(401, WRONG);

    slapd.replace("policy", "pwdMaxAge", Some("86400"));
    slapd.replace("policy", "pwdExpireWarning", Some("86400"));
    site.enter(ANN, PASSWORD).shows(200, SIGNED_IN);
}

/// P12. OpenLDAP poses as a domain controller, which accepts the previous password for an hour.
#[test]
fn what_the_previous_active_directory_password_obtained_ends_after_an_hour() {
    const NEW: &str = "a new password";
    let (slapd, smtp) = (Slapd::start(), Smtp::start());
    let seconds = SystemTime::UNIX_EPOCH.elapsed().expect("a time after 1970").as_secs();
    let changed = (seconds - 50 * 60 + 11_644_473_600) * 10_000_000;
    for (name, guid) in [("Ann", "ann"), (ZOE_CN, "zoe")] {
        slapd.modify(&format!(
            "dn: cn={name},dc=test\nchangetype: modify\nadd: objectClass\nobjectClass: user\n"
        ));
        slapd.replace(name, "objectGUID", Some(guid));
        slapd.replace(name, "objectCategory", Some("person"));
        slapd.replace(name, "userAccountControl", Some("512"));
        slapd.replace(name, "pwdLastSet", Some(&changed.to_string()));
    }
    let home = tempfile::tempdir().expect("a folder");
    let clock = home.path().join("clock");
    let set_clock = |offset: &str| {
        fs::write(clock.with_extension("new"), offset).expect("a file");
        fs::rename(clock.with_extension("new"), &clock).expect("a file");
    };
    set_clock("+0");
    let start = Start { environment: smtp.environment(), ..Start::at(&home.path().join("data")) };
    let mut settings = settings(&slapd, 0);
    settings["type"] = "active_directory".into();
    let mut site = Site::connect(start_with_clock_file(start, &clock), home, &settings);

    slapd.replace(ZOE_CN, "userPassword", Some(NEW));
    let with_old = site.app_password(ANN, PASSWORD);
    let with_new = site.app_password(ZOE, NEW);
    slapd.replace("Ann", "userPassword", Some(NEW));
    get(&site.server, &with_old, "/users/me", 200);
    // The rechecks are due after 16 minutes, and overdue after 26.
    let before = binds(&slapd);
    set_clock("+20m");
    let mail = smtp.wait_for(ANN);
    assert!(mail.subject.contains("app passwords") && mail.body.contains("Phone"), "{}", mail.body);
    get(&site.server, &with_old, "/users/me", 401);
    wait("both passwords are checked again", || binds(&slapd) >= before + 4);
    let afterwards = site.app_password(ANN, NEW);

    // A node that restarts no longer has the password that it must check.
    let changed = changed + 60 * 60 * 10_000_000;
    slapd.replace("Ann", "pwdLastSet", Some(&changed.to_string()));
    get(&site.server, &afterwards, "/users/me", 200);
    let unconfirmed = site.app_password(ANN, NEW);
    smtp.wait_for(ANN);
    let start = Start { environment: smtp.environment(), ..site.server.kill() };
    set_clock("+90m");
    site.server = start_with_clock_file(start, &clock);
    wait("the recheck is overdue", || {
        let bearer = format!("Bearer {unconfirmed}");
        let url = format!("{}/api/v1/users/me", site.server.url);
        send("GET", &url, &[("authorization", bearer.as_str())], "").0 == 401
    });
    get(&site.server, &with_new, "/users/me", 200);
    assert!(smtp.messages().iter().all(|message| message.to != ZOE));
}
