//! Outgoing e-mail against a real SMTP server.

use std::process::Command;

use serde_json::{Value, json};
use tests::smtp::{Message, Smtp};
use tests::{Api, Bench, Ran, Server, Start, TIMEOUT, binary, wait};
use tokio::runtime::Runtime;

use crate::identity::{call, text};

/// Runs `scaidrived mail test` with the server's settings and these changes.
fn mail_test(smtp: &Smtp, to: &str, changes: &[(&str, &str)]) -> Ran {
    let mut command = Command::new(binary("scaidrived"));
    command.args(["mail", "test", to]).envs(smtp.environment());
    command.envs(changes.iter().map(|(name, value)| (format!("SCAIDRIVE_MAIL_{name}"), value)));
    Ran::of(&mut command)
}

#[test]
fn mail_test_checks_the_settings() {
    let (plain, starttls) = (Smtp::start(), Smtp::with_security("starttls"));
    let ann = "ann@example.org";
    for smtp in [&plain, &starttls, &Smtp::with_security("tls")] {
        let ran = mail_test(smtp, ann, &[]);
        assert_eq!(ran.code, Some(0), "{}", ran.errors);
        assert_eq!(smtp.wait_for(ann).subject, "ScaiDrive test message");
    }
    let check = |smtp: &Smtp, to: &str, change: (&str, &str), code: i32, expected: &str| {
        let ran = mail_test(smtp, to, &[change]);
        assert!(ran.code == Some(code) && ran.errors.contains(expected), "{}", ran.errors);
        assert!(!ran.errors.contains("environment variable SCAIDRIVE_MAIL"), "{}", ran.errors);
    };
    let unchanged = ("PASSWORD", "");
    check(&starttls, ann, ("PASSWORD", "wrong"), 1, "cannot sign in to 127.0.0.1:");
    check(&starttls, ann, ("PASSWORD_FILE", ""), 2, "there is no password");
    check(&starttls, ann, ("SECURITY", "tls"), 1, "cannot connect to 127.0.0.1:");
    check(&plain, ann, ("SECURITY", "ssl"), 2, "starttls");
    check(&plain, ann, ("FROM", "drive"), 2, "mail.from must be");
    check(&plain, ann, ("HOST", "127.0.0.1:25"), 2, "without a scheme or port");
    check(&plain, "unknown@example.org", unchanged, 1, "No such user");
    check(&plain, "ann@example.org\r\nBcc: e@example.org", unchanged, 1, "not a valid e-mail");
    // Neither an untrusted certificate nor a server without STARTTLS gets the message.
    assert_ne!(mail_test(&starttls, ann, &[("CA_FILE", "")]).code, Some(0));
    assert_ne!(mail_test(&plain, ann, &[("SECURITY", "starttls")]).code, Some(0));
    assert!(plain.messages().is_empty() && starttls.messages().is_empty());
}

#[test]
fn a_self_signed_server_is_trusted_only_with_its_own_certificate() {
    let (other, ann) = (tempfile::NamedTempFile::new().expect("a file"), "ann@example.org");
    std::fs::write(&other, tests::smtp::CERTIFICATE).expect("writable");
    let other_path = other.path().to_str().expect("UTF-8");
    for security in ["starttls", "tls"] {
        let smtp = Smtp::with_certificate(security, crate::client::CERTIFICATE, crate::client::KEY);
        // A password that was sent before the check would cause another error.
        let ran = mail_test(&smtp, ann, &[("CA_FILE", other_path), ("PASSWORD", "wrong")]);
        assert!(ran.code == Some(1) && ran.errors.contains("with mail.ca_file"), "{ran:?}");
        let ran = mail_test(&smtp, ann, &[]);
        assert_eq!(ran.code, Some(0), "{ran:?}");
        assert_eq!(smtp.wait_for(ann).subject, "ScaiDrive test message");
    }
}

/// A tenant administrator with a share.
struct Owner {
    runtime: Runtime,
    api: Api,
    share: String,
}

impl Owner {
    const EMAIL: &str = "root@example.org";

    fn new(server: &Server) -> Self {
        let name = "Zoë <b>Root</b>";
        server.command(&["user", "add", Self::EMAIL, "--role", "tenant_admin", "--name", name]);
        let api = Api::new(&server.url, &server.token(Self::EMAIL), TIMEOUT);
        let runtime = Runtime::new().expect("a runtime");
        let share = runtime.block_on(api.make_share());
        Self { runtime, api, share }
    }

    fn send(&self, method: &str, path: &str, body: Option<Value>) -> (u16, Value) {
        self.runtime.block_on(self.api.send(method, path, "", body)).expect("a response")
    }

    fn invite(&self, email: &str) -> (u16, Value) {
        let message = "Hello\r\n.\r\nBcc: eve@example.org";
        let invitation = json!({"email": email, "role": "reader", "message": message});
        self.send("POST", &format!("/shares/{}/invitations", self.share), Some(invitation))
    }

    fn wait_until_queued(&self, count: u64) {
        wait("the queue has the expected length", || {
            self.send("GET", "/admin/mail", None).1 == json!({"configured": true, "queued": count})
        });
    }
}

#[test]
fn invitations_and_warnings_are_mailed_and_bad_recipients_delay_no_others() {
    let (home, smtp) = (tempfile::tempdir().expect("a directory"), Smtp::with_security("starttls"));
    let server = Start { environment: smtp.environment(), ..Start::at(home.path()) }.ready();
    let owner = Owner::new(&server);
    owner.wait_until_queued(0);
    let has_job = || server.log().contains("kind=\"mail\"");
    assert!(!has_job(), "there is no job without mail");

    assert_eq!(owner.invite("bob@example.org\r\nBcc: eve@example.org").0, 422);
    for name in ["slow", "busy", "unknown"] {
        assert_eq!(owner.invite(&format!("{name}@example.org")).0, 201);
    }
    // SMTP cannot carry this address. No guest gets it, but an invitation as admin makes no guest.
    assert_eq!(owner.invite("a>b@example.org").0, 422);
    let admin = json!({"email": "a>b@example.org", "role": "admin"});
    let path = format!("/shares/{}/invitations", owner.share);
    assert_eq!(owner.send("POST", &path, Some(admin)).0, 201);
    let (_, invitation) = owner.invite("bob@example.org");
    let message = smtp.wait_for("bob@example.org");
    assert_eq!(message.subject, "Zoë <b>Root</b> invited you to \"Load\"");
    assert!(message.body.contains("> Hello\n> .\n> Bcc: eve@example.org\n"), "{}", message.body);
    assert!(message.body.contains(&server.url) && message.raw.contains("text/plain"));
    assert!(!server.log().contains("no response within"), "bob did not wait for the timeout");
    wait("the job is logged", has_job);
    let id = invitation["id"].as_str().expect("an id");
    let resend = format!("/shares/{}/invitations/{id}/resend", owner.share);
    assert_eq!(owner.send("POST", &resend, None).0, 200);
    assert_ne!(smtp.wait_for("bob@example.org").raw, message.raw);

    let quota = format!("/quotas/shares/{}", owner.share);
    assert_eq!(owner.send("PUT", &quota, Some(json!({"limit_bytes": 1_000}))).0, 200);
    for (name, size) in [("a", 600), ("b", 100), ("c", 10), ("d", 250)] {
        let content = vec![0; size];
        let upload = owner.runtime.block_on(owner.api.upload(&owner.share, name, "", &content));
        assert_eq!(upload.expect("a response").0, 201);
    }
    let mut subjects = [(); 2].map(|()| smtp.wait_for(Owner::EMAIL).subject);
    subjects.sort();
    let warning =
        |percent| format!("The folder \"Load\" has reached {percent}% of its storage quota");
    assert_eq!(subjects, [70, 95].map(warning));

    let me = owner.send("GET", "/users/me", None).1;
    let budget = format!("/budgets/user/{}", me["id"].as_str().expect("an id"));
    let limit = json!({"kind": "api_units", "period": "month", "limit": 2});
    assert_eq!(owner.send("PUT", &budget, Some(limit)).0, 200);
    assert_eq!(owner.send("GET", "/shares", None).0, 200);
    let subject = smtp.wait_for(Owner::EMAIL).subject;
    assert_eq!(subject, "Your account has reached 100% of its monthly budget for API units");

    // Only slow@ and busy@ are retried.
    owner.wait_until_queued(2);
    wait("the status names the dropped message", || {
        server.status().to_string().contains("to unknown@example.org was dropped")
    });
    assert!(smtp.messages().is_empty(), "{:?}", smtp.messages());
}

#[test]
fn mail_is_in_the_language_of_the_recipient_or_else_the_sender() {
    let (home, smtp) = (tempfile::tempdir().expect("a directory"), Smtp::start());
    let server = Start { environment: smtp.environment(), ..Start::at(home.path()) }.ready();
    let (owner, path) = (Owner::new(&server), "/users/me/language");
    owner.wait_until_queued(0);
    assert_eq!(owner.send("PUT", path, Some(json!({"language": "de"}))).0, 200);
    for bad in [json!({"language": "tlh"}), json!({"browser_language": ""}), json!({"language": 1})]
    {
        assert_eq!(owner.send("PUT", path, Some(bad)).0, 422);
    }
    let saved = json!({"language": "de", "browser_language": null, "can_change": true});
    assert_eq!(owner.send("GET", path, None).1, saved);

    for (to, language, browser, subject) in [
        ("a@example.org", Some("es"), Some("fr"), "te ha invitado a «Load»"),
        ("b@example.org", None, Some("nl"), "heeft je uitgenodigd voor ‘Load’"),
        ("c@example.org", None, Some("en"), "invited you to \"Load\""),
        ("d@example.org", None, None, "hat Sie zu „Load“ eingeladen"),
    ] {
        server.command(&["user", "add", to]);
        let api = Api::new(&server.url, &server.token(to), TIMEOUT);
        let body = json!({"language": language, "browser_language": browser});
        let saved = owner.runtime.block_on(api.send("PUT", path, "", Some(body)));
        assert_eq!((saved.expect("a response").0, owner.invite(to).0), (200, 201));
        assert_eq!(smtp.wait_for(to).subject, format!("Zoë <b>Root</b> {subject}"));
    }
    assert_eq!(owner.invite("guest@example.org").0, 201);
    assert!(smtp.wait_for("guest@example.org").body.contains("Von einem Sprachmodell übersetzt."));

    let quota = format!("/quotas/shares/{}", owner.share);
    assert_eq!(owner.send("PUT", &quota, Some(json!({"limit_bytes": 2_048}))).0, 200);
    let upload = owner.runtime.block_on(owner.api.upload(&owner.share, "a", "", &[0; 1_536]));
    assert_eq!(upload.expect("a response").0, 201);
    assert!(smtp.wait_for(Owner::EMAIL).body.contains("1,5 kB von 2 kB belegt."));
}

#[test]
fn mail_survives_an_smtp_outage_and_a_crash_on_a_cluster_whose_leader_sends_none() {
    let (home, mut smtp) = (tempfile::tempdir().expect("a directory"), Smtp::start());
    let mut bench = Bench::form(home.path(), 3, false);
    let owner = Owner::new(bench.server(0));
    assert_eq!(owner.invite("early@example.org").0, 201);
    assert_eq!(owner.send("GET", "/admin/mail", None).1, json!({"configured": false, "queued": 0}));

    bench.kill(2);
    bench.members[2].start.environment.extend(smtp.environment());
    bench.start(2);
    smtp.stop();
    owner.wait_until_queued(0);
    let recipients = ["bob@example.org", "cleo@example.org"];
    assert!(recipients.iter().all(|to| owner.invite(to).0 == 201));
    wait("an attempt fails", || bench.server(2).log().contains("it will be retried"));
    bench.kill(2);
    owner.wait_until_queued(2);

    smtp.resume();
    bench.start(2);
    owner.wait_until_queued(0);
    assert!(recipients.iter().all(|to| smtp.wait_for(to).subject.contains("invited you")));
    assert!(smtp.messages().is_empty(), "{:?}", smtp.messages());
}

#[test]
fn mail_test_explains_oauth_failures() {
    let (microsoft, google) = (Smtp::hosted("microsoft"), Smtp::hosted("google"));
    for (smtp, change, code, expected) in [
        (&microsoft, ("OAUTH_CLIENT_SECRET", " secret\n"), 0, ""),
        (&microsoft, ("OAUTH_CLIENT_SECRET", "hunter2"), 1, "invalid_client: AADSTS7000215"),
        (&microsoft, ("OAUTH_SCOPE", "other"), 1, "invalid_scope"),
        (&microsoft, ("USERNAME", "other"), 1, "5.7.3 Authentication unsuccessful"),
        (&google, ("USERNAME", "other"), 1, "Username and Password not accepted"),
        (&google, ("OAUTH_REFRESH_TOKEN", "hunter2"), 1, "invalid_grant"),
        (&google, ("PASSWORD", "hunter2"), 2, "both a password and OAuth"),
        (&google, ("USERNAME", ""), 2, "needs mail.username"),
        (&google, ("OAUTH_TOKEN_URL", ""), 2, "needs mail.oauth_token_url"),
        (&google, ("OAUTH_CLIENT_SECRET_FILE", ""), 2, "needs mail.oauth_client_secret_file"),
    ] {
        let ran = mail_test(smtp, "ann@example.org", &[change]);
        assert!(ran.code == Some(code) && ran.errors.contains(expected), "{ran:?}");
        assert!(!ran.errors.contains("hunter2"), "{ran:?}");
        assert!(!ran.errors.contains("environment variable SCAIDRIVE_MAIL"), "{ran:?}");
    }
    let url = google.environment().into_iter().find(|(name, _)| name.ends_with("TOKEN_URL"));
    let plain = url.expect("a token endpoint").1.replace("https", "http");
    let ran = mail_test(&google, "ann@example.org", &[("OAUTH_TOKEN_URL", plain.as_str())]);
    assert!(ran.code == Some(2) && ran.errors.contains("starts with https://"), "{ran:?}");
}

fn check_hosted_delivery(vendor: &'static str, quota_status: &str) {
    let (home, smtp) = (tempfile::tempdir().expect("a directory"), Smtp::hosted(vendor));
    smtp.set_state("spent");
    let server = Start { environment: smtp.environment(), ..Start::at(home.path()) }.ready();
    let owner = Owner::new(&server);
    owner.wait_until_queued(0);
    let recipients: Vec<_> = (0..8).map(|number| format!("guest{number}@example.org")).collect();
    assert!(recipients.iter().all(|to| owner.invite(to).0 == 201));
    wait("the status explains the delay", || {
        let problems = server.status()["health"]["problems"].to_string();
        problems.contains("quota has room (8 queued)") && problems.contains(quota_status)
    });

    smtp.set_state("revoked");
    owner.wait_until_queued(0);
    assert!(recipients.iter().all(|to| smtp.wait_for(to).subject.contains("invited you")));
    assert!(smtp.messages().is_empty(), "{:?}", smtp.messages());
    assert_eq!(smtp.issued_tokens(), 2);
    assert_eq!((server.problem("mail_failing"), server.problem("mail_dropped")), (None, None));
}

#[test]
fn microsoft_365_delivers_after_a_spent_quota_and_a_revoked_token() {
    check_hosted_delivery("microsoft", "5.2.0");
}

#[test]
fn gmail_delivers_after_a_spent_quota_and_a_revoked_token() {
    check_hosted_delivery("google", "5.4.5");
}

/// Returns the request that stores this server, without its secrets.
fn stored_server(smtp: &Smtp) -> Value {
    let mut server = json!({"public_url": "https://files.example.org"});
    for (name, value) in smtp.environment() {
        match name.trim_start_matches("SCAIDRIVE_MAIL_").to_lowercase().as_str() {
            "port" => server["port"] = json!(value.parse::<u16>().expect("a port")),
            "ca_file" => server["ca_certificate"] = json!(tests::smtp::CERTIFICATE),
            name @ ("host" | "security" | "from" | "username" | "oauth_token_url"
            | "oauth_client_id") => server[name] = json!(value),
            _ => {}
        }
    }
    json!({"server": server, "test_recipient": "test@example.org"})
}

fn as_operator(server: &Server, method: &str, path: &str, body: Option<&Value>) -> (u16, Value) {
    let api = Api::new(&server.url, &server.token("admin@scaidrive.local"), TIMEOUT);
    let runtime = Runtime::new().expect("a runtime");
    runtime.block_on(api.send(method, path, "", body.cloned())).expect("a response")
}

#[test]
fn a_stored_server_is_tested_and_its_password_goes_nowhere_else() {
    let (home, smtp) = (tempfile::tempdir().expect("a directory"), Smtp::with_security("starttls"));
    let (server, other) = (Start::at(home.path()).ready(), Smtp::with_security("starttls"));
    let (owner, kept) = (Owner::new(&server), stored_server(&smtp));
    let put = |body: &Value| as_operator(&server, "PUT", "/cluster/mail", Some(body));
    let mut full = kept.clone();
    full["password"] = json!("secret");
    for (method, path, body) in [
        ("GET", "/cluster/mail", None),
        ("PUT", "/cluster/mail", Some(full.clone())),
        ("DELETE", "/cluster/mail", None),
        ("POST", "/cluster/mail/test", Some(json!({"recipient": Owner::EMAIL}))),
    ] {
        assert_eq!(owner.send(method, path, body).0, 403, "{method} {path}");
    }
    let (status, saved) = put(&full);
    assert!(status == 200 && !saved.to_string().contains("secret"), "{saved}");
    smtp.wait_for("test@example.org");
    for (base, pointer, value, expected) in [
        (&kept, "/server/host", json!("localhost"), "is required"),
        (&kept, "/server/port", stored_server(&other)["server"]["port"].clone(), "is required"),
        (&kept, "/server/security", json!("none"), "is required"),
        (&kept, "/server/ca_certificate", Value::Null, "is required"),
        (&full, "/password", json!("wrong"), "cannot sign in"),
        (&full, "/server/username", Value::Null, "username"),
        (&full, "/server/host", json!("smtp://127.0.0.1"), "without a scheme"),
        (&full, "/server/from", json!("a@example.org\r\nBcc: b"), "control characters"),
        (&full, "/server/public_url", json!("javascript:x"), "must be a URL"),
        (&full, "/test_recipient", json!("invalid"), "test_recipient"),
    ] {
        let mut body = base.clone();
        *body.pointer_mut(pointer).expect("a field") = value;
        let (status, error) = put(&body);
        assert!(status == 422 && error.to_string().contains(expected), "{pointer}: {error}");
    }
    assert!(smtp.messages().is_empty() && other.messages().is_empty());
    assert_eq!(as_operator(&server, "GET", "/cluster/mail", None).1, saved);
    assert_eq!(put(&kept).0, 200);
    assert_eq!(owner.invite("bob@example.org").0, 201);
    assert!(smtp.wait_for("bob@example.org").body.contains("https://files.example.org/"));
    assert_eq!(as_operator(&server, "DELETE", "/cluster/mail", None).0, 204);
    assert_eq!(owner.send("GET", "/admin/mail", None).1["configured"], false);
}

#[test]
fn every_node_uses_a_stored_server_until_one_has_settings() {
    let (home, smtp) = (tempfile::tempdir().expect("a directory"), Smtp::hosted("google"));
    let variables = smtp.environment();
    let trust = variables.iter().filter(|(name, _)| !name.starts_with("SCAIDRIVE"));
    let trust: Vec<_> = trust.map(|(name, value)| (name.as_str(), value.as_str())).collect();
    let mut bench = Bench::form_with_settings(home.path(), 3, &trust);
    let (owner, mut body) = (Owner::new(bench.server(1)), stored_server(&smtp));
    body["oauth_client_secret"] = json!("secret");
    body["oauth_refresh_token"] = json!("1//a+b&c");
    let (status, saved) = as_operator(bench.server(0), "PUT", "/cluster/mail", Some(&body));
    assert_eq!(status, 200, "{saved}");
    bench.kill(0);
    owner.wait_until_queued(0);
    assert_eq!(owner.invite("bob@example.org").0, 201);
    smtp.wait_for("bob@example.org");

    let own = Smtp::start();
    bench.members[0].start.environment.extend(own.environment());
    bench.start(0);
    wait("the settings take precedence", || {
        as_operator(bench.server(1), "GET", "/cluster/mail", None).1["source"] == "settings"
    });
    assert_eq!(as_operator(bench.server(1), "PUT", "/cluster/mail", Some(&body)).0, 422);
    assert_eq!(owner.invite("cleo@example.org").0, 201);
    own.wait_for("cleo@example.org");
}

#[test]
fn administrators_get_mail_when_a_suspension_or_a_demotion_pauses_an_integration() {
    let (home, smtp) = (tempfile::tempdir().expect("a directory"), Smtp::start());
    let server = Start { environment: smtp.environment(), ..Start::at(home.path()) }.ready();
    let owner = Owner::new(&server);
    let add_administrator = |email: &str| {
        let new = json!({"email": email, "display_name": "Admin", "admin_role": "tenant_admin"});
        format!("/admin/users/{}", text(&owner.send("POST", "/admin/users", Some(new)).1["id"]))
    };
    let [idle, ann] = ["idle@example.org", "ann@example.org"].map(add_administrator);
    let token = server.token("ann@example.org");
    let new = json!({"name": "Scanner", "scopes": ["files:read"]});
    let account = call(&server, &token, "POST /admin/service-accounts", &new, 201);
    let keys = format!("POST /admin/service-accounts/{}/keys", text(&account["id"]));
    call(&server, &token, &keys, &json!({"name": "Nightly"}), 201);

    let change = |method, path: &str, body| assert_eq!(owner.send(method, path, body).0, 200);
    let check_warning = || {
        let Message { subject, body, .. } = smtp.wait_for(Owner::EMAIL);
        assert_eq!(subject, "ScaiDrive has paused integrations");
        assert!(
            body.contains("ann@example.org is no longer") && body.contains("Nightly"),
            "{body}"
        );
    };
    change("POST", &format!("{idle}/suspend"), None);
    change("POST", &format!("{ann}/suspend"), None);
    check_warning();
    change("POST", &format!("{ann}/activate"), None);
    change("PATCH", &ann, Some(json!({"admin_role": null})));
    check_warning();
    owner.wait_until_queued(0);
    // Only the node's first administrator has messages left.
    assert!(smtp.messages().iter().all(|message| !message.to.ends_with("@example.org")));
}

#[test]
fn the_operator_and_the_customer_learn_what_a_partners_demotion_pauses() {
    const CUSTOMER: &str = "boss@green.example";
    let (home, smtp) = (tempfile::tempdir().expect("a directory"), Smtp::start());
    let server = Start { environment: smtp.environment(), ..Start::at(home.path()) }.ready();
    let partner = server.command(&["partner", "add", "acme"]);
    server.command(&["tenant", "add", "staff", "--partner", "acme"]);
    let set_up = |staff: &str, tenant: &str| {
        server.command(&["user", "add", staff, "--role", "partner_admin", "--tenant", "staff"]);
        let token = server.command(&["token", "--user", staff, "--tenant", "staff"]);
        let post = |path: String, body: Value| {
            call(&server, token.trim(), &format!("POST /admin/{path}"), &body, 201)
        };
        let new = post(format!("partners/{}/tenants", partner.trim()), json!({"name": tenant}));
        let (id, email) = (text(&new["id"]), format!("boss@{tenant}.example"));
        post(format!("tenants/{id}/keys"), json!({"name": "Backend"}));
        post(format!("tenants/{id}/administrators"), json!({"email": email}));
    };
    set_up("ann@acme.example", "green");
    set_up("bob@acme.example", "blue");

    let set_role = |role| {
        server.try_command(&["user", "role", "ann@acme.example", role, "--tenant", "staff"]).errors
    };
    assert!(!set_role("super_admin").contains("paused"));
    let report = set_role("tenant_admin");
    let listed = Vec::from_iter(report.lines().filter(|line| line.contains(" in tenant ")));
    assert!(listed.len() == 2 && listed.iter().all(|line| line.ends_with("green")), "{report}");
    assert!(report.contains("Backend") && report.contains(CUSTOMER), "{report}");
    let Message { body, .. } = smtp.wait_for(CUSTOMER);
    assert!(body.contains("ann@acme.example is no longer") && body.contains("Backend"), "{body}");
    assert!(!set_role("tenant_admin").contains("paused"));
}
