//! SIEM sinks: the real rsyslog, and the request formats of the HTTP sinks.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};
use tests::smtp::{CERTIFICATE, KEY};
use tests::{Client, free_port, wait};

use super::receiver::Receiver;
use super::{ADMIN, Admin, node, size, text};

/// Writes the fields that rsyslog has parsed out of each message, separated by `|`.
const CONFIGURATION: &str = r#"
global(workDirectory="HOME" defaultNetstreamDriver="gtls"
       defaultNetstreamDriverCAFile="HOME/cert"
       defaultNetstreamDriverCertFile="HOME/cert" defaultNetstreamDriverKeyFile="HOME/key")
module(load="imtcp" streamDriver.name="gtls" streamDriver.mode="1" streamDriver.authMode="anon")
template(name="fields" type="string" string="%syslogfacility%|%app-name%|%msgid%|%msg%\n")
ruleset(name="audit") { action(type="omfile" file="HOME/received" template="fields") }
input(type="imtcp" address="127.0.0.1" port="PORT" ruleset="audit")
"#;

struct Rsyslog(Child);

impl Rsyslog {
    fn start(home: &Path, port: u16) -> Self {
        Self::with_configuration(home, port, CONFIGURATION)
    }

    fn with_configuration(home: &Path, port: u16, configuration: &str) -> Self {
        let configuration = configuration.replace("PORT", &port.to_string());
        let configuration = configuration.replace("HOME", &home.display().to_string());
        for (name, text) in [("cert", CERTIFICATE), ("key", KEY), ("conf", &configuration)] {
            std::fs::write(home.join(name), text).expect("the directory is writable");
        }
        let mut command = Command::new("/usr/sbin/rsyslogd");
        command.args(["-n", "-iNONE", "-f"]).arg(home.join("conf")).stdin(Stdio::null());
        Self(command.spawn().expect("rsyslog and rsyslog-gnutls are installed"))
    }

    fn stop(mut self) {
        kill_process(Pid::from_child(&self.0), Signal::TERM).expect("it is ours");
        self.0.wait().expect("it ends");
    }
}

impl Drop for Rsyslog {
    fn drop(&mut self) {
        // It may have been stopped.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Returns the events in rsyslog's output, without repetitions.
fn received(home: &Path) -> BTreeSet<String> {
    let output = std::fs::read_to_string(home.join("received")).unwrap_or_default();
    let lines = output.split_inclusive('\n').filter(|line| line.ends_with('\n'));
    let events = lines.map(|line| {
        let fields: Vec<&str> = line.splitn(4, '|').collect();
        let event: Value = serde_json::from_str(fields[3]).expect("the message is JSON");
        assert_eq!(fields[..3], ["13", "scaidrive", text(&event["action"])]);
        event.to_string()
    });
    events.collect()
}

#[test]
fn rsyslog_receives_every_event_across_a_restart() {
    let (count, home) = (size("SCAIDRIVE_TEST_SYSLOG_EVENTS", 90), tempfile::tempdir().unwrap());
    let port = free_port("127.0.0.1");
    let rsyslog = Rsyslog::start(home.path(), port);
    let server = node(home.path()).ready();
    let admin = Admin::new(&server);
    let url = format!("tls://127.0.0.1:{port}");
    let sink = admin.add_webhook(json!({ "type": "syslog", "url": url, "events": ["file.*"] }));
    let test = || admin.call(200, "POST", &format!("{sink}/test"), Value::Null);
    wait("the unknown CA is refused", || test()["error"].to_string().contains("certificate"));
    admin.call(200, "PATCH", &sink, json!({ "ca_certificate": CERTIFICATE }));

    let file = admin.upload("Zoë 報告 😀.txt", b"text");
    admin.fetch(&format!("/files/{file}/content"), &[]);
    admin.upload_many(0..count / 3);
    wait("events arrive", || !received(home.path()).is_empty());
    admin.upload_many(count / 3..count / 3 * 2);
    rsyslog.stop();
    admin.upload_many(count / 3 * 2..count);
    wait("the sink fails", || admin.get(&sink)["status"] == "failing");
    let _rsyslog = Rsyslog::start(home.path(), port);

    let expected: BTreeSet<_> = admin.events("action=file").iter().map(Value::to_string).collect();
    assert_eq!(expected.len(), count + 2);
    wait("rsyslog has every event", || received(home.path()).len() >= expected.len());
    assert_eq!(received(home.path()), expected);
    wait("the sink has recovered", || admin.get(&sink)["status"] == "active");
}

/// Responds as the bulk API does, with a status for each document.
fn bulk_response(body: &str, status: fn(&Value) -> u16) -> (String, String) {
    let error = json!({ "reason": "failed to parse field [payload.name] of type [date]" });
    let item = |line: &str| {
        let document: Value = serde_json::from_str(line).expect("JSON");
        json!({ "create": { "status": status(&document), "error": error } })
    };
    let items: Vec<Value> = body.lines().skip(1).step_by(2).map(item).collect();
    ("200 OK".to_owned(), json!({ "items": items }).to_string())
}

#[test]
fn a_rejected_event_blocks_no_other_and_a_refusing_sink_loses_none() {
    let home = tempfile::tempdir().unwrap();
    let server = node(home.path()).ready();
    let admin = Admin::new(&server);
    let [https, splunk, hook, elastic] = [(); 4].map(|()| Receiver::start("127.0.0.1"));
    let reject_one = |receiver: &Receiver, status: &'static str| {
        receiver.respond_with(move |body| {
            (if body.contains("2.bin") { status } else { "200 OK" }.to_owned(), String::new())
        });
    };
    reject_one(&https, "413 Content Too Large");
    reject_one(&hook, "400 Bad Request");
    splunk.respond("400 Bad Request", r#"{"text":"Incorrect index","code":7}"#);
    elastic.respond_with(|body| {
        bulk_response(body, |it| if it["payload"]["name"] == "2.bin" { 400 } else { 201 })
    });
    let all =
        [("https", &https), ("splunk_hec", &splunk), ("webhook", &hook), ("elastic", &elastic)];
    let paths = all.map(|(kind, it)| {
        admin.add_webhook(json!({ "type": kind, "url": it.url, "secret": "t", "events": ["file"] }))
    });
    admin.upload_many(0..5);
    wait("the refusal is noticed", || admin.get(&paths[1])["status"] == "failing");
    reject_one(&splunk, "400 Bad Request");
    wait("all have caught up", || paths.iter().all(|path| admin.get(path)["backlog"] == 0));

    let mut events = admin.events("action=file");
    let bad = events.remove(events.iter().position(|it| it["payload"]["name"] == "2.bin").unwrap());
    for (receiver, pointer) in [(&https, ""), (&splunk, "/event")] {
        let lines = receiver.accepted().into_iter().flat_map(|request| request.lines());
        let received = lines.map(|line| line.pointer(pointer).unwrap().clone());
        let (reduced, full): (Vec<_>, Vec<_>) =
            received.partition(|it| it["details_omitted"] == true);
        assert_eq!(full, events);
        assert_eq!(reduced.last().unwrap()["chain"], bad["chain"]);
    }
    assert_eq!((hook.accepted().len(), &admin.get(&paths[2])["retrying"]), (4, &json!(1)));
    let requests = elastic.requests();
    assert_eq!(requests[0].lines()[0]["mappings"]["date_detection"], false);
    let resent = &requests.last().unwrap().lines()[1];
    assert_eq!(resent["payload_json"], bad["payload"].to_string());
    assert_eq!(resent["payload"]["path"], bad["payload"]["path"]);
    let expected = format!("the newest is event {} (file.created)", bad["number"]);
    wait("the status names the event", || server.status().to_string().contains(&expected));
}

/// Returns the status, first event number and event count of each attempt, oldest first.
fn attempts(admin: &Admin, path: &str) -> Vec<Value> {
    let log = admin.get(path);
    let log = log["deliveries"].as_array().expect("a list").iter().rev();
    log.map(|it| json!([it["status"], it["event_number"], it["event_count"]])).collect()
}

#[test]
fn set_aside_events_outlast_a_restart_and_are_resent_or_dismissed() {
    let home = tempfile::tempdir().unwrap();
    let server = node(home.path()).ready();
    let (mut admin, receiver) = (Admin::new(&server), Receiver::start("127.0.0.1"));
    let sink = admin.add_webhook(
        json!({ "type": "https", "url": receiver.url, "events": ["file"], "enabled": false }),
    );
    admin.upload_many(0..5);
    let events = admin.events("action=file");
    let number = |at: usize| events[at]["number"].clone();
    // One event is rejected for its payload, and one even without it.
    let unwanted = [&events[1]["payload"]["name"], &events[3]["event_id"]].map(Value::to_string);
    receiver.respond_with(move |body| match unwanted.iter().any(|it| body.contains(it)) {
        true => ("400 Bad Request".to_owned(), "unwanted".to_owned()),
        false => ("200 OK".to_owned(), String::new()),
    });
    admin.call(200, "PATCH", &sink, json!({ "enabled": true }));
    wait("the sink has caught up", || {
        admin.retry(&sink);
        admin.get(&sink)["backlog"] == 0
    });
    let mut log = attempts(&admin, &format!("{sink}/deliveries"));
    log.retain(|attempt| attempt[0] != "retrying");
    let expected = (0..5).map(|at| json!([(["delivered", "failed"][at % 2]), number(at), 1]));
    assert_eq!(log, expected.collect::<Vec<_>>());

    let server = server.kill().ready();
    admin.turn_to(&server);
    wait("the status names the sink", || server.problem("audit_event_set_aside").is_some());
    let cli = Client::new(&server, ADMIN);
    let id = sink.trim_start_matches("/webhooks/");
    let table = cli.run(&["webhook", "log", id, "--set-aside"]).output;
    let reasons: Vec<_> = table.lines().filter_map(|it| it.split_once("\tfailed\t")).collect();
    let reason = "the server responded with 400 Bad Request: unwanted";
    let expected = [reason.to_owned(), format!("only a reduced copy was accepted: {reason}")];
    assert_eq!(reasons.iter().map(|it| it.1.trim()).collect::<Vec<_>>(), expected);
    let retry = format!("{sink}/retry");
    admin.assert_invalid(&retry, json!({ "event_number": number(1) }), "needs set_aside");
    admin.assert_invalid(&retry, json!({ "set_aside": "resend", "from_number": 1 }), "combined");
    let delivered = json!({ "set_aside": "resend", "event_number": number(0) });
    admin.assert_invalid(&retry, delivered, "not the number of a set-aside event");

    cli.run(&["webhook", "resend", id]);
    wait("both are rejected again", || admin.get(&sink)["retrying"] == 0);
    let state = admin.get(&sink);
    assert_eq!(json!([state["status"], state["set_aside"]]), json!(["active", 2]));
    receiver.respond("200 OK", "");
    cli.run(&["webhook", "resend", id, "--event", &number(1).to_string()]);
    wait("the event is accepted", || admin.get(&sink)["set_aside"] == 1);
    assert_eq!(receiver.accepted().pop().unwrap().lines(), [events[1].clone()]);
    cli.run(&["webhook", "dismiss", id]);
    assert_eq!(admin.get(&format!("{sink}/deliveries?set_aside=true"))["total"], 0);
    wait("the status is clear", || server.problem("audit_event_set_aside").is_none());
    let dismissal = &admin.events("action=webhook.events_dismissed")[0];
    assert_eq!(dismissal["payload"]["first_number"], number(3).to_string());
}

#[test]
fn rsyslog_that_requires_a_client_certificate_gets_the_events_once_it_is_set() {
    let (home, port) = (tempfile::tempdir().unwrap(), free_port("127.0.0.1"));
    let configuration = CONFIGURATION.replace("anon", "x509/certvalid");
    let _rsyslog = Rsyslog::with_configuration(home.path(), port, &configuration);
    wait("rsyslog listens", || std::net::TcpStream::connect(("127.0.0.1", port)).is_ok());
    let server = node(home.path()).ready();
    let (admin, url) = (Admin::new(&server), format!("tls://127.0.0.1:{port}"));
    let sink = admin.add_webhook(
        json!({ "type": "syslog", "url": url, "events": ["file"], "ca_certificate": CERTIFICATE }),
    );
    admin.upload_many(0..3);
    wait("the sink fails", || admin.get(&sink)["status"] == "failing");

    let set = |status, pem: [&str; 2]| {
        admin.call(status, "PATCH", &sink, json!({ "secret": pem.concat() })).to_string()
    };
    for (key, expected) in [
        ("", "and its private key"),
        (crate::client::KEY, "of its first certificate"),
        (KEY.replace("PRIVATE", "ENCRYPTED PRIVATE").as_str(), "passphrase"),
        (KEY.repeat(300).as_str(), "at most"),
    ] {
        assert!(set(422, [CERTIFICATE, key]).contains(expected), "{expected}");
    }
    set(200, [crate::client::CERTIFICATE, crate::client::KEY]);
    let untrusted = admin.call(200, "POST", &format!("{sink}/test"), Value::Null);
    assert!(untrusted["error"].is_string(), "{untrusted}");
    assert!(!set(200, [KEY, CERTIFICATE]).contains("PRIVATE"));
    wait("rsyslog has every event", || received(home.path()).len() == 3);
}

#[test]
fn http_sinks_send_ordered_batches_in_their_formats() {
    let home = tempfile::tempdir().unwrap();
    let server = node(home.path()).ready();
    let admin = Admin::new(&server);
    let [https, splunk, elastic] = [(); 3].map(|()| Receiver::start("127.0.0.1"));
    elastic.respond_with(|body| bulk_response(body, |_| 429));
    let sinks = [("https", &https), ("splunk_hec", &splunk), ("elastic", &elastic)];
    let paths = sinks.map(|(kind, it)| {
        admin.add_webhook(json!({ "type": kind, "url": it.url, "secret": "t", "events": ["file"] }))
    });
    admin.upload_many(0..3);
    wait("the rejected batch is noticed", || admin.get(&paths[2])["status"] == "failing");
    elastic.respond_with(|body| bulk_response(body, |_| 201));
    wait("all have caught up", || paths.iter().all(|path| admin.get(path)["backlog"] == 0));

    let events = admin.events("action=file");
    let [https, splunk, elastic] =
        [&https, &splunk, &elastic].map(|it| it.requests().pop().expect("a request"));
    let targets = [&https, &splunk, &elastic]
        .map(|it| format!("{} {}", it.path, it.headers["authorization"]));
    let expected =
        ["/ Bearer t", "/services/collector/event Splunk t", "/scaidrive-audit/_bulk ApiKey t"];
    assert_eq!(targets, expected);
    assert_eq!(https.lines(), events);
    assert_eq!(splunk.lines().iter().map(|line| line["event"].clone()).collect::<Vec<_>>(), events);
    assert_eq!(elastic.lines().len(), 6);
    for (pair, event) in elastic.lines().chunks(2).zip(&events) {
        assert_eq!(pair[0], json!({ "create": { "_id": event["event_id"] } }));
        assert_eq!(pair[1]["@timestamp"], event["timestamp"]);
    }
    // A stored token does not follow the sink to another server.
    let moved = json!({ "url": Receiver::start("127.0.0.1").url });
    assert!(admin.call(422, "PATCH", &paths[0], moved).to_string().contains("entered again"));
}
