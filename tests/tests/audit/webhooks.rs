//! Webhooks deliver every event, signed, and only where the egress policy allows.

use std::collections::{BTreeMap, BTreeSet};

use ring::hmac;
use serde_json::{Value, json};
use tests::{Bench, Client, wait};

use super::receiver::{Receiver, Request};
use super::{ADMIN, ALLOW_LOOPBACK, Admin, node, size, text};

const SECRET: &str = "a-key-that-is-never-shown";

fn webhook(url: &str) -> Value {
    json!({ "url": url, "secret": SECRET, "events": ["file.created"] })
}

/// Checks a request's signature, headers and schema, and returns its event's id.
fn verify(request: &Request) -> String {
    let key = hmac::Key::new(hmac::HMAC_SHA256, SECRET.as_bytes());
    let tag = hmac::sign(&key, request.body.as_bytes());
    let hex: Vec<String> = tag.as_ref().iter().map(|byte| format!("{byte:02x}")).collect();
    assert_eq!(request.headers["x-scaidrive-signature"], format!("sha256={}", hex.concat()));
    let event = &request.lines()[0];
    assert_eq!(tests::openapi::webhook_differences(event), [""; 0]);
    assert_eq!(request.headers["x-scaidrive-event"], text(&event["action"]));
    text(&event["event_id"]).to_owned()
}

fn delivered(receiver: &Receiver) -> BTreeSet<String> {
    receiver.accepted().iter().map(verify).collect()
}

#[test]
fn every_event_arrives_despite_a_failing_receiver_and_a_killed_node() {
    const VARIABLE: &str = "SCAIDRIVE_TEST_WEBHOOK_EVENTS";
    let (count, home) = (size(VARIABLE, 120), tempfile::tempdir().unwrap());
    let mut bench = Bench::form_with_settings(home.path(), 3, &[ALLOW_LOOPBACK]);
    let leader = bench.leader().expect("a leader");
    let mut admin = Admin::new(bench.server(leader));
    let [dead, healthy, flaky] = [(); 3].map(|()| Receiver::start("127.0.0.1"));
    dead.hang();
    flaky.respond("503 Busy", "");
    let paths = [&dead, &healthy, &flaky].map(|it| admin.add_webhook(webhook(&it.url)));

    admin.upload_many(0..count / 2);
    wait("the healthy receiver has half", || delivered(&healthy).len() == count / 2);
    // The dead receiver has not even been offered these events yet.
    assert!(dead.requests().len() < count / 2, "{}", dead.requests().len());
    wait("the failures are stored", || admin.get(&paths[2])["retrying"] == count / 2);
    let failed = &admin.get(&format!("{}/deliveries", paths[2]))["deliveries"][0];
    assert!(failed["status"] == "retrying" && failed["response_status"] == 503, "{failed}");

    // The node dies while requests are under way.
    flaky.hang();
    let before = flaky.requests().len();
    admin.upload_many(count / 2..count);
    wait("requests are under way", || flaky.requests().len() > before);
    // A job stays on its node when the leader changes.
    let has_job = |at: &usize| bench.server(*at).log().contains("claimed a job");
    let holder = bench.up().into_iter().find(has_job).expect("a node delivers");
    bench.kill(holder);
    flaky.respond("200 OK", "");
    admin.turn_to(bench.any());
    wait("both receivers have all events", || {
        // At a chosen size, the retries keep to their schedule.
        if std::env::var_os(VARIABLE).is_none() && delivered(&flaky).len() >= count / 2 {
            admin.retry(&paths[2]);
        }
        delivered(&healthy).len() == count && delivered(&flaky).len() == count
    });
    let events = admin.events("action=file.created");
    let ids: BTreeSet<_> = events.iter().map(|it| text(&it["event_id"]).to_owned()).collect();
    assert_eq!((delivered(&healthy), delivered(&flaky)), (ids.clone(), ids));
    let mut delivery_ids = BTreeMap::new();
    for request in flaky.requests() {
        let id = &request.headers["x-scaidrive-delivery-id"];
        assert_eq!(delivery_ids.entry(verify(&request)).or_insert(id.clone()), id);
    }
    let (requests, accepted) = (flaky.requests().len(), flaky.accepted().len());
    eprintln!("{count} events: {requests} requests to the failing receiver, {accepted} accepted");
}

#[test]
fn a_failing_action_holds_up_no_other_and_is_reported() {
    const FILES: usize = 2_200;
    let home = tempfile::tempdir().unwrap();
    let server = node(home.path()).ready();
    let (admin, cli) = (Admin::new(&server), Client::new(&server, ADMIN));
    let receiver = Receiver::start("127.0.0.1");
    receiver.respond_with(|body| {
        let status = if body.contains("file.created") { "500 Broken" } else { "200 OK" };
        (status.to_owned(), String::new())
    });
    let events = ["file.created", "user.created"];
    let path =
        admin.add_webhook(json!({ "url": receiver.url, "secret": SECRET, "events": events }));
    admin.upload_many(0..FILES);
    server.command(&["user", "add", "ann@example.org"]);
    wait("the other event arrives", || admin.get(&path)["last_delivered_at"].is_string());
    let state = admin.get(&path);
    let counts = [&state["retrying"], &state["deferred"][0]["events"]];
    assert_eq!(counts.iter().filter_map(|it| it.as_u64()).sum::<u64>(), FILES as u64, "{state}");
    let list = cli.run(&["webhook", "list"]).output;
    assert!(list.contains("failing") && list.contains(" file.created, "), "{list}");
    wait("the status says what waits", || {
        server.problem("webhook_failing").is_some_and(|it| it.contains("file.created events wait"))
    });

    receiver.respond("200 OK", "");
    wait("nothing waits", || {
        admin.retry(&path);
        let state = admin.get(&path);
        state["retrying"] == 0 && state["deferred"] == json!([])
    });
    assert_eq!(delivered(&receiver).len(), FILES + 1);
}

fn bad_input_is_refused(admin: &Admin, allowed: &Receiver, forbidden: &Receiver) {
    let syslog = forbidden.url.replace("http", "tls");
    for (change, expected) in [
        (json!({ "url": forbidden.url }), "egress.allow"),
        (json!({ "url": syslog, "type": "syslog", "secret": null }), "egress.allow"),
        (json!({ "url": allowed.url.replace("http", "ftp") }), "https://"),
        (json!({ "url": "" }), "must be a URL"),
        (json!({ "url": allowed.url.replace("//", "//user:password@") }), "user name"),
        (json!({ "type": "syslog" }), "tls://HOST"),
        (json!({ "secret": null }), "is required"),
        (json!({ "events": [] }), "empty"),
        (json!({ "events": ["*.created"] }), "file.*"),
        (json!({ "ca_certificate": "text" }), "PEM"),
    ] {
        let mut new = webhook(&allowed.url);
        for (name, value) in change.as_object().expect("an object") {
            new[name] = value.clone();
        }
        admin.assert_invalid("/webhooks", new, expected);
    }
}

#[test]
fn a_webhook_is_managed_and_reaches_no_forbidden_address() {
    let home = tempfile::tempdir().unwrap();
    let server = node(home.path()).ready();
    let (admin, cli) = (Admin::new(&server), Client::new(&server, ADMIN));
    let (allowed, forbidden) = (Receiver::start("127.0.0.1"), Receiver::start("127.0.0.2"));
    bad_input_is_refused(&admin, &allowed, &forbidden);
    std::fs::write(cli.path("key"), format!("{SECRET}\r\n")).unwrap();
    let add = ["webhook", "add", &allowed.url, "--secret-file", "key", "--events", "file.*"];
    let id = cli.run(&add).output.trim().to_owned();
    let path = format!("/webhooks/{id}");
    assert_eq!(Client::new(&server, "ann@example.org").try_run(&["webhook", "list"]).code, Some(3));

    allowed.respond(&format!("307 Moved\r\nlocation: {}/", forbidden.url), "");
    let ran = cli.try_run(&["webhook", "test", &id]);
    assert!(ran.code == Some(1) && ran.errors.contains("127.0.0.2 is not a public"), "{ran:?}");
    assert!(forbidden.requests().is_empty());
    allowed.respond("200 OK", "");
    cli.run(&["webhook", "test", &id]);
    assert_eq!(allowed.accepted()[0].lines()[0]["action"], "webhook.test");

    // What happens while it is disabled arrives afterwards, and a replay repeats it.
    assert_eq!(admin.call(200, "PATCH", &path, json!({ "enabled": false }))["status"], "disabled");
    let file = admin.upload("a.txt", b"a");
    admin.call(200, "PATCH", &path, json!({ "enabled": true }));
    wait("the event is delivered", || admin.get(&path)["last_delivered_at"].is_string());
    cli.run(&["webhook", "retry", &id, "--from", "1"]);
    wait("it is replayed", || admin.get(&format!("{path}/deliveries"))["total"] == 4);
    let requests = allowed.accepted();
    assert_eq!(verify(&requests[1]), verify(&requests[2]));
    assert_eq!(requests[1].lines(), admin.events(&format!("resource_id={file}")));
    assert_eq!(cli.run(&["webhook", "log", &id]).output.matches("delivered").count(), 3);

    let shown = [admin.get("/webhooks").to_string(), json!(admin.events("")).to_string()];
    assert!(!shown.concat().contains(SECRET) && !server.log().contains(SECRET));
    cli.run(&["webhook", "remove", &id]);
    admin.call(404, "GET", &path, Value::Null);
}
