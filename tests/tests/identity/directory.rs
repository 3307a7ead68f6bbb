//! Sign-in with the password of a real OpenLDAP server.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use serde_json::{Value, json};
use tempfile::TempDir;
use tests::smtp::Smtp;
use tests::{Server, Start, wait};

use super::pages::{Page, authorize_path, sign_in_for_tokens};
use super::second_factor::{PASSWORD as LOCAL, enroll};
use super::{call, get, text};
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
    for (mode, status, changes) in [("dry_run", 200, 1), ("normal", 401, 1), ("normal", 401, 0)] {
        sync(mode);
        assert_eq!(site.get("/admin/directory")["last_run"]["changes"], changes, "{mode}");
        if mode == "dry_run" {
            let planned = &site.get("/admin/directory/changes")["changes"][0];
            assert_eq!([&planned["action"], &planned["name"]], ["sign_out_user", ZOE]);
        }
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
    // Ann's refusals had other causes.
    let events = site.get("/enterprise/audit/events?action=user.directory_sign_in_refused");
    let [event] = &events["events"].as_array().expect("a list")[..] else { panic!("{events}") };
    assert!(site.path(ZOE).ends_with(&text(&event["resource_id"])), "{event}");
    assert!(event.to_string().contains("assign its domain"), "{event}");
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

/// OpenLDAP poses as a domain controller. The passwords of Ann and Zoë changed 50 minutes ago, so
/// their rechecks are due in 16 minutes.
struct Domain {
    site: Site,
    slapd: Slapd,
    smtp: Smtp,
    clock: PathBuf,
}

fn set_clock(file: &Path, offset: &str) {
    fs::write(file.with_extension("new"), offset).expect("a file");
    fs::rename(file.with_extension("new"), file).expect("a file");
}

impl Domain {
    fn start() -> Self {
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
        set_clock(&clock, "+0");
        let data = home.path().join("data");
        let start = Start { environment: smtp.environment(), ..Start::at(&data) };
        let mut settings = settings(&slapd, 0);
        settings["type"] = "active_directory".into();
        let site = Site::connect(start_with_clock_file(start, &clock), home, &settings);
        Self { site, slapd, smtp, clock }
    }

    /// Returns app passwords from Ann's previous password, and from Zoë's current one.
    fn sign_in(&self) -> [String; 2] {
        let apps = [ANN, ZOE].map(|email| self.site.app_password(email, PASSWORD));
        for email in [ANN, ZOE] {
            assert!(self.smtp.wait_for(email).subject.contains("was created"));
        }
        self.slapd.replace("Ann", "userPassword", Some("a new password"));
        apps
    }

    #[track_caller]
    fn check(&self, app: &str, status: u16) {
        get(&self.site.server, app, "/users/me", status);
    }

    fn check_only_the_previous_password_ends(&self, [previous, current]: &[String; 2]) {
        let mail = self.smtp.wait_for(ANN);
        assert!(
            mail.subject.contains("app passwords") && mail.body.contains("Phone"),
            "{}",
            mail.body
        );
        self.check(previous, 401);
        wait("both passwords are checked again", || {
            self.site.server.log().matches("checked a user's directory password").count() == 2
        });
        self.check(current, 200);
        self.check(&self.site.app_password(ANN, "a new password"), 200);
        assert!(self.smtp.messages().iter().all(|message| message.to != ZOE));
    }
}

/// P12.
#[test]
fn what_the_previous_active_directory_password_obtained_ends_after_an_hour() {
    let domain = Domain::start();
    let apps = domain.sign_in();
    domain.check(&apps[0], 200);
    // A change of the settings that keeps the server does not prevent the check.
    let mut settings = settings(&domain.slapd, 0);
    settings["type"] = "active_directory".into();
    settings["sync_interval_minutes"] = 0.into();
    domain.site.call(CONNECT, &settings, 200);
    set_clock(&domain.clock, "+20m");
    domain.check_only_the_previous_password_ends(&apps);
}

/// P12.
#[test]
fn an_outage_of_the_directory_only_delays_the_second_check_of_a_password() {
    let domain = Domain::start();
    let apps = domain.sign_in();
    domain.slapd.set_frozen(true);
    set_clock(&domain.clock, "+40m");
    wait("a check fails", || domain.site.server.log().contains("cannot check a password"));
    domain.check(&apps[1], 200);
    domain.slapd.set_frozen(false);
    domain.check_only_the_previous_password_ends(&apps);
}

impl Domain {
    fn restart(mut self) -> Self {
        let start = Start { environment: self.smtp.environment(), ..self.site.server.kill() };
        self.site.server = start_with_clock_file(start, &self.clock);
        self
    }

    fn check_access_ends(&self, app: &str) {
        assert!(self.smtp.wait_for(ANN).subject.contains("no longer work"));
        self.check(app, 401);
    }
}

/// P12.
#[test]
fn a_restart_ends_what_an_unchecked_active_directory_password_obtained() {
    let domain = Domain::start();
    let apps = domain.sign_in();
    domain.restart().check_access_ends(&apps[0]);
}

/// P12.
#[test]
fn a_second_check_that_cannot_run_for_an_hour_ends_access() {
    let domain = Domain::start();
    let apps = domain.sign_in();
    domain.slapd.set_frozen(true);
    set_clock(&domain.clock, "+80m");
    domain.check_access_ends(&apps[0]);
    domain.slapd.set_frozen(false);
}

#[test]
fn a_restart_after_the_second_check_ends_nothing() {
    let domain = Domain::start();
    let apps = domain.sign_in();
    set_clock(&domain.clock, "+20m");
    domain.check_only_the_previous_password_ends(&apps);
    let domain = domain.restart();
    wait("the pending checks are examined", || {
        let status = domain.site.server.status();
        let loops = status["loops"].as_array().cloned().unwrap_or_default();
        loops.iter().any(|it| it["name"] == "password-rechecks" && !it["last_success_at"].is_null())
    });
    domain.check(&apps[1], 200);
}
