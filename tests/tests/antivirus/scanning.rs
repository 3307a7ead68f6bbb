//! The scan loop: the scanner's limits, its failures, and the loss of a node.

use std::io::{Read, Write};
use std::net::TcpStream;

use serde_json::{Value, json};
use tempfile::TempDir;
use tests::smtp::Smtp;
use tests::{Api, Bench, Clamd, Server, Start, TIMEOUT, wait, wait_until_scanned};
use tokio::runtime::Runtime;

use super::relay::{HOLD, Relay};
use crate::identity::{call, get, text};

const MIB: usize = 1 << 20;

/// An administrator with a share.
struct Admin {
    runtime: Runtime,
    api: Api,
    share: String,
}

impl Admin {
    fn new(server: &Server) -> Self {
        let runtime = Runtime::new().expect("tokio");
        let api = Api::new(&server.url, &server.token("admin@scaidrive.local"), TIMEOUT);
        let share = runtime.block_on(api.make_share());
        Self { runtime, api, share }
    }

    fn send(&self, method: &str, path: &str, body: Option<Value>) -> (u16, Value) {
        self.runtime.block_on(self.api.send(method, path, "", body)).expect("a response")
    }

    /// Returns the file's id.
    fn upload(&self, name: &str, content: impl AsRef<[u8]>) -> String {
        let sent = self.runtime.block_on(self.api.upload(&self.share, name, "", content.as_ref()));
        let (status, file) = sent.expect("a response");
        assert_eq!(status, 201, "{file}");
        file["id"].as_str().expect("an id").to_owned()
    }

    /// Returns each file's status, or the cause if that is `not_scanned`.
    fn states(&self, ids: &[&str]) -> Vec<String> {
        let (status, list) = self.send("POST", "/scan-states", Some(json!({ "ids": ids })));
        assert_eq!(status, 200, "{list}");
        let states = list["states"].as_array().expect("a list");
        let text = |id: &&str| {
            let state = states.iter().find(|state| state["file_id"] == *id).expect("a state");
            state["cause"].as_str().or(state["status"].as_str()).expect("a status").to_owned()
        };
        ids.iter().map(text).collect()
    }

    fn wait_for_state(&self, id: &str, expected: &str) {
        wait(&format!("a file is {expected}"), || self.states(&[id]) == [expected]);
    }

    fn set_policy(&self, policy: &str) {
        let body = json!({ "unscanned_files": policy });
        assert_eq!(self.send("PUT", "/admin/antivirus/policy", Some(body)).0, 200);
    }

    /// Returns why a download is refused.
    fn refusal(&self, id: &str) -> Option<String> {
        let (status, body) = self.send("GET", &format!("/files/{id}/content"), None);
        assert!([200, 403].contains(&status), "{status} {body}");
        let error = &body["error"];
        let why = error["params"]["cause"].as_str().or(error["reason"].as_str());
        (status == 403).then(|| why.expect("a reason").to_owned())
    }

    /// Checks that a file without a verdict follows each policy, and that a clean one needs none.
    fn check_policies(&self, unscanned: &str, cause: &str, clean: &str) {
        assert_eq!(self.states(&[unscanned, clean]), [cause, "clean"]);
        self.set_policy("refuse");
        assert_eq!([unscanned, clean].map(|id| self.refusal(id)), [Some(cause.to_owned()), None]);
        self.set_policy("allow");
        assert_eq!(self.refusal(unscanned), None);
    }
}

fn start() -> (TempDir, Server, Admin) {
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(&home.path().join("node")).without_search().ready();
    let admin = Admin::new(&server);
    (home, server, admin)
}

fn enable(server: &Server, relay: &Relay, flags: &[&str]) {
    server.command(&[&["antivirus", "enable", "--clamd", &relay.address], flags].concat());
}

fn wait_for_problem(server: &Server, kind: &str, text: &str) {
    let what = format!("{kind} says {text:?}");
    wait(&what, || server.problem(kind).is_some_and(|problem| problem.contains(text)));
}

fn metric(server: &Server, sample: &str) -> u64 {
    let address = server.ready["metrics_listen"].as_str().expect("an address");
    let (mut socket, mut page) = (TcpStream::connect(address).expect("it listens"), String::new());
    socket.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").expect("it reads");
    socket.read_to_string(&mut page).expect("it responds");
    let prefix = format!("scaidrive_{sample} ");
    let value = page.lines().find_map(|line| line.strip_prefix(&prefix)?.parse().ok());
    value.unwrap_or_else(|| panic!("no {sample} in {page}"))
}

fn scans(server: &Server, result: &str) -> u64 {
    metric(server, &format!("virus_scans_total{{result=\"{result}\"}}"))
}

/// Returns content of this size that ends with the marker.
fn marked_bytes(size: usize) -> Vec<u8> {
    [crate::random_bytes(size - Clamd::MARKER.len()), Clamd::MARKER.into()].concat()
}

fn check_limits(start_clamd: fn(&[&str]) -> Clamd) {
    let clamd = start_clamd(&["MaxFileSize 1M", "StreamMaxLength 2M"]);
    let (_home, server, admin) = start();
    let existing = admin.upload("existing", Clamd::marked("existing"));
    clamd.enable(&server);
    let above_stream = admin.upload("above-stream", marked_bytes(9 * MIB));
    let above_file = admin.upload("above-file", marked_bytes(MIB + 1));
    let at_limit = admin.upload("at-limit", marked_bytes(MIB));
    let clean = admin.upload("clean", crate::random_bytes(MIB));
    wait_until_scanned(&server);

    admin.check_policies(&above_stream, "too_large", &clean);
    admin.check_policies(&above_file, "too_large", &clean);
    assert_eq!(admin.states(&[&at_limit, &existing]), ["infected"; 2]);
    assert_eq!(admin.refusal(&at_limit).as_deref(), Some("infected"));
    let counts = || ["clean", "infected", "too_large", "failed"].map(|it| scans(&server, it));
    wait("the results are counted", || counts() == [1, 2, 2, 0]);
    assert_eq!(metric(&server, "virus_scanner_up"), 1);
    assert_eq!(["scanner_down", "signatures_outdated"].map(|it| server.problem(it)), [None, None]);
}

#[test]
fn files_beyond_the_limits_are_not_scanned_and_follow_the_policy() {
    check_limits(Clamd::with_settings);
}

#[test]
fn the_limits_are_the_same_over_tcp() {
    check_limits(Clamd::on_tcp);
}

#[test]
fn a_scanner_that_hides_its_limits_is_refused_at_first_and_after_a_restart() {
    let mut clamd = Clamd::with_settings(&["AlertExceedsMax no"]);
    let (home, server, admin) = start();
    let missing = home.path().join("missing").display().to_string();
    for (address, expected) in [
        (clamd.address().as_str(), "AlertExceedsMax yes"),
        (&missing, "cannot connect"),
        ("clamd.ctl", "HOST:PORT"),
    ] {
        let ran = server.try_command(&["antivirus", "enable", "--clamd", address]);
        assert!(ran.code == Some(2) && ran.errors.contains(expected), "{ran:?}");
    }
    assert_eq!(server.command(&["antivirus", "status"]), "Virus scanning is off.\n");
    assert_eq!(server.try_command(&["antivirus", "scan"]).code, Some(2));

    clamd.configure(&[]);
    clamd.restart();
    clamd.enable(&server);
    clamd.kill();
    wait_for_problem(&server, "scanner_down", "cannot connect");
    let large = admin.upload("large", marked_bytes(2 * MIB));
    clamd.configure(&["AlertExceedsMax no", "MaxFileSize 1M"]);
    clamd.restart();
    wait_for_problem(&server, "scanner_down", "AlertExceedsMax yes");
    assert_eq!(admin.states(&[&large]), ["pending"]);
    assert!(server.command(&["antivirus", "status"]).contains("down: the scanner reports"));

    server.command(&["antivirus", "disable"]);
    assert_eq!((server.problem("scanner_down"), metric(&server, "virus_scan_queue")), (None, 0));
}

#[test]
fn old_signatures_are_a_problem_and_newer_ones_find_more() {
    let clamd = Clamd::start();
    clamd.update_signatures(2, 8, &[]);
    let (_home, server, admin) = start();
    clamd.enable(&server);
    wait_for_problem(&server, "signatures_outdated", "freshclam");
    let content = "a text with A-LATER-MARKER in it";
    let (file, twin) = (admin.upload("file", content), admin.upload("twin", content));
    wait_until_scanned(&server);
    assert_eq!(admin.states(&[&file, &twin]), ["clean"; 2]);
    wait("equal content is scanned once", || scans(&server, "clean") == 1);

    clamd.update_signatures(3, 6, &["A-LATER-MARKER"]);
    wait("the problem ends", || server.problem("signatures_outdated").is_none());
    server.command(&["antivirus", "scan", "--again"]);
    wait_until_scanned(&server);
    assert_eq!(admin.states(&[&file, &twin]), ["infected"; 2]);
}

#[test]
fn a_scanner_that_is_killed_in_a_scan_delays_files_and_one_that_kills_it_is_given_up() {
    let mut clamd = Clamd::on_tcp(&[]);
    let relay = Relay::start(clamd.address());
    let (_home, server, admin) = start();
    enable(&server, &relay, &[]);
    let clean = admin.upload("clean", "clean");
    admin.wait_for_state(&clean, "clean");
    let fatal = admin.upload("fatal", Clamd::marked(HOLD));
    wait("the scan has begun", || relay.held() == 1);
    clamd.kill();
    wait_for_problem(&server, "scanner_down", "");
    assert_eq!(metric(&server, "virus_scanner_up"), 0);
    let late = admin.upload("late", Clamd::marked("late"));
    admin.check_policies(&fatal, "pending", &clean);
    admin.check_policies(&late, "pending", &clean);

    for attempt in 2..=3 {
        clamd.restart();
        admin.wait_for_state(&late, "infected");
        wait("the scan has begun again", || relay.held() == attempt);
        clamd.kill();
    }
    clamd.restart();
    wait_until_scanned(&server);
    admin.check_policies(&fatal, "failed", &clean);
    admin.wait_for_state(&admin.upload("after", "after"), "clean");
    wait("the problem ends", || server.problem("scanner_down").is_none());
}

#[test]
fn a_scanner_that_hangs_in_a_scan_is_down_until_it_continues() {
    let clamd = Clamd::on_tcp(&[]);
    let relay = Relay::start(clamd.address());
    let (_home, server, admin) = start();
    enable(&server, &relay, &[]);
    let held = admin.upload("held", Clamd::marked(HOLD));
    let held_large = admin.upload("held-large", [HOLD.into(), marked_bytes(5 * MIB)].concat());
    wait("both scans have begun", || relay.held() == 2);
    let clean = admin.upload("clean", "clean");
    let large = admin.upload("large", crate::random_bytes(5 * MIB));
    admin.wait_for_state(&clean, "clean");
    admin.wait_for_state(&large, "clean");
    assert_eq!((relay.held(), server.problem("scanner_down")), (2, None));

    clamd.pause();
    wait_for_problem(&server, "scanner_down", "did not respond");
    admin.check_policies(&held, "pending", &clean);
    relay.open();
    clamd.resume();
    wait_until_scanned(&server);
    assert_eq!(admin.states(&[&held, &held_large]), ["infected"; 2]);
    wait("the problem ends", || server.problem("scanner_down").is_none());
}

#[test]
fn a_file_whose_scan_always_hangs_is_given_up() {
    let clamd = Clamd::on_tcp(&[]);
    let relay = Relay::start(clamd.address());
    let (_home, server, admin) = start();
    enable(&server, &relay, &["--timeout", "3s"]);
    let (held, clean) = (admin.upload("held", HOLD), admin.upload("clean", "clean"));
    wait_until_scanned(&server);
    assert_eq!(relay.held(), 3);
    admin.check_policies(&held, "failed", &clean);
}

#[test]
fn a_search_waits_for_a_verdict_that_it_needs_or_reports_the_file_as_pending() {
    let clamd = Clamd::on_tcp(&[]);
    let relay = Relay::start(clamd.address());
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(home.path()).ready();
    let (admin, token) = (Admin::new(&server), server.token("admin@scaidrive.local"));
    enable(&server, &relay, &[]);
    // Returns the number of passages, and that of pending files.
    let search = |token: &str, (name, awaited): &(&str, String), millis: u32| {
        let body = json!({"query": "lighthouse", (*name): awaited, "wait_ms": millis});
        let found = call(&server, token, "POST /search/context", &body, 200);
        (found["context"].as_array().map_or(0, Vec::len), found["pending"].as_u64())
    };
    let latest = |token: &str| {
        let feed = get(&server, token, "/sync/changes?cursor=latest", 200);
        ("wait_for_cursor", text(&feed["cursor"]))
    };
    let held = admin.upload("held.txt", format!("lighthouse {HOLD}"));
    let waits = [("wait_for_file", held), latest(&token)];
    assert_eq!(waits.each_ref().map(|it| search(&token, it, 60_000)), [(1, None); 2]);

    admin.set_policy("refuse");
    assert_eq!(waits.each_ref().map(|it| search(&token, it, 50)), [(0, Some(1)); 2]);
    let outsider = server.token("bob@example.org");
    assert_eq!(search(&outsider, &latest(&outsider), 60_000), (0, None));
    std::thread::scope(|scope| {
        let (search, token) = (&search, token.as_str());
        let searches = waits.each_ref().map(|it| scope.spawn(move || search(token, it, 60_000)));
        wait("both searches wait", || metric(&server, "sync_waiting_requests") == 2);
        relay.open();
        assert_eq!(searches.map(|it| it.join().expect("a result")), [(1, None); 2]);
    });

    let infected = admin.upload("infected.txt", Clamd::marked("another lighthouse "));
    assert_eq!(search(&token, &("wait_for_file", infected), 60_000), (1, None));
}

#[test]
fn the_mail_to_an_administrator_names_the_folder_and_the_uploader() {
    let (clamd, smtp) = (Clamd::start(), Smtp::start());
    let home = tempfile::tempdir().expect("a folder");
    let server = Start { environment: smtp.environment(), ..Start::at(home.path()) }.ready();
    server.command(&["user", "add", "root@example.org", "--role", "tenant_admin"]);
    server.command(&["user", "add", "bob@example.org", "--name", "Bob Baker"]);
    clamd.enable(&server);
    let (runtime, token) = (Runtime::new().expect("tokio"), server.token("bob@example.org"));
    let share = text(&call(&server, &token, "POST /shares", &json!({"name": "Tools"}), 201)["id"]);
    let bob = Admin { runtime, api: Api::new(&server.url, &token, TIMEOUT), share };
    bob.upload("setup.exe", Clamd::marked("setup"));

    let body = smtp.wait_for("root@example.org").body;
    assert!(body.contains("Folder: Tools") && body.contains("Uploaded by: Bob Baker"), "{body}");
    let body = smtp.wait_for("bob@example.org").body;
    assert!(body.contains("Folder: Tools") && !body.contains("Uploaded by"), "{body}");
}

#[test]
fn every_file_gets_a_verdict_although_a_node_is_killed_during_the_backlog() {
    const FILES: usize = 1_000;
    let clamd = Clamd::on_tcp(&[]);
    let relay = Relay::start(clamd.address());
    let home = tempfile::tempdir().expect("a folder");
    let settings = [("SCAIDRIVE_SEARCH_ENABLED", "false")];
    let mut bench = Bench::form_with_settings(home.path(), 3, &settings);
    let leader = bench.leader().expect("a leader");
    let survivor = (leader + 1) % 3;
    let admin = Admin::new(bench.server(survivor));
    enable(bench.server(survivor), &relay, &[]);
    let is_marked = |number: usize| number.is_multiple_of(50);
    let file = |number| {
        let text = format!("{HOLD} {number}");
        (format!("{number}"), if is_marked(number) { Clamd::marked(&text) } else { text })
    };
    let files: Vec<_> = (0..FILES).map(file).collect();
    for (number, batch) in files.chunks(100).enumerate() {
        let key = format!("batch-{number}");
        let sent = admin.runtime.block_on(admin.api.upload_batch(&admin.share, &key, batch));
        assert_eq!(sent.map(|(status, _)| status), Some(200));
    }
    // A node scans four small files at a time.
    wait("every node is in the middle of its scans", || relay.held() >= 12);
    let queued = || metric(bench.server(survivor), "virus_scan_queue");
    wait("all files are queued", || queued() == FILES as u64);
    bench.kill(leader);
    relay.open();
    wait_until_scanned(bench.server(survivor));

    let listed = admin.runtime.block_on(admin.api.children(&admin.share));
    assert_eq!(listed.len(), FILES);
    for page in listed.chunks(200) {
        let ids: Vec<&str> = page.iter().map(|file| file["id"].as_str().expect("an id")).collect();
        for (file, state) in page.iter().zip(admin.states(&ids)) {
            let number = file["name"].as_str().and_then(|name| name.parse().ok()).expect("ours");
            assert_eq!(state, if is_marked(number) { "infected" } else { "clean" }, "{number}");
        }
    }
    bench.check_logs();
}
