//! Nodes whose clock is wrong, and is then corrected.

use std::fs;
use std::path::Path;
use std::process::Command;

use node_base::{Duration, Timestamp};
use serde_json::{Value, json};
use tests::{Api, Bench, Client, Ran, Server, Start, TIMEOUT, sign_in, wait};

use crate::cluster::succeeded;

fn with_clock(mut start: Start, time: &str) -> Start {
    let variables = [
        ("LD_PRELOAD", "/usr/$LIB/faketime/libfaketimeMT.so.1"),
        ("FAKETIME", time),
        ("FAKETIME_DONT_FAKE_MONOTONIC", "1"),
        ("SCAIDRIVE_UPKEEP_ROUND_MS", "100"),
    ];
    start.environment.extend(variables.map(|(name, value)| (name.to_owned(), value.to_owned())));
    start
}

/// Starts a node with a setting of libfaketime, such as `+365d`.
pub(crate) fn start_at(data: &Path, time: &str) -> Server {
    let server = with_clock(Start::at(data).without_search(), time).ready();
    remove_faketime_files(server.pid());
    server
}

/// Starts a node whose clock follows the setting of libfaketime in a file, while it runs.
pub(crate) fn start_with_clock_file(start: Start, file: &Path) -> Server {
    let mut start = with_clock(start.without_search(), "");
    start.environment.retain(|(name, _)| name != "FAKETIME");
    start.environment.extend([
        ("FAKETIME_TIMESTAMP_FILE".to_owned(), file.display().to_string()),
        ("FAKETIME_CACHE_DURATION".to_owned(), "1".to_owned()),
    ]);
    let server = start.ready();
    remove_faketime_files(server.pid());
    server
}

/// libfaketime cannot remove these when the server is killed.
fn remove_faketime_files(pid: u32) {
    for name in ["faketime_shm", "sem.faketime_sem"] {
        let _ = fs::remove_file(format!("/dev/shm/{name}_{pid}"));
    }
}

#[test]
fn a_wrong_clock_is_named_in_the_status_and_in_its_nodes_log() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let mut bench = Bench::form(home.path(), 3, false);
    for (time, relation) in [("+2h", "is ahead of"), ("-2h", ""), ("-45m", "is 45 minutes behind")]
    {
        bench.stop(2);
        let wrong = with_clock(bench.members[2].start.clone(), time).begin();
        wait("the node logs it", || wrong.log().contains("this node's clock"));
        wrong.pid().into_iter().for_each(remove_faketime_files);
        let message = format!("the clock of node 3 {relation}");
        wait(&message, || bench.server(0).problem("clock").is_some_and(|it| it.contains(&message)));
        drop(wrong);
        bench.start(2);
        wait("the problem ends", || bench.server(0).problem("clock").is_none());
    }
}

/// Returns the cause of the problem with the clock that `status` reports, or an empty one.
fn problem(server: &Server) -> String {
    let status = server.status();
    let problems = status["health"]["problems"].as_array().expect("a list");
    let found = problems.iter().find(|problem| problem["kind"] == "clock");
    found.map(|problem| problem["cause"].to_string()).unwrap_or_default()
}

#[track_caller]
fn assert_refused(server: &Server, arguments: &[&str], message: &str) {
    let ran = server.try_command(arguments);
    assert!(ran.code == Some(2) && ran.errors.contains(message), "{ran:?}");
}

fn wait_for_backup(server: &Server, number: u64) {
    wait("the scheduled backup has run", || {
        let status = succeeded(&server.try_command(&["backup", "status", "--json"]));
        let run = &status["runs"][0];
        run["backup"].as_u64() >= Some(number) && run["state"] == "succeeded"
    });
}

async fn create_link(api: &Api, share: &str, end: Timestamp) -> String {
    let body = json!({"resource_type": "share", "resource_id": share, "share_id": share,
        "link_type": "DOWNLOAD", "expires_at": end.to_string()});
    let sent = api.send("POST", "/external/links", "", Some(body)).await;
    let (status, link) = sent.expect("a response");
    assert_eq!(status, 201, "{link}");
    format!("/external/links/{}", link["id"].as_str().expect("an id"))
}

fn time(value: &Value) -> Timestamp {
    value.as_str().expect("a text").parse().expect("a time")
}

async fn has_trash(api: &Api, share: &str) -> bool {
    api.json(&format!("/trash?share_id={share}")).await.to_string().contains("old.txt")
}

#[tokio::test]
async fn a_start_a_year_ahead_destroys_nothing_and_is_reset_or_confirmed() {
    let home = tempfile::tempdir().expect("a directory");
    let [data, target, key] = ["data", "target", "key"].map(|name| home.path().join(name));
    let server = start_at(&data, "+0");
    let token = server.token("ann@example.com");
    let ann = Api::new(&server.url, &token, TIMEOUT);
    let share = ann.make_share().await;
    let (_, file) = ann.upload(&share, "old.txt", "", b"old").await.expect("a response");
    let path = format!("/files/{}", file["id"].as_str().expect("an id"));
    ann.send("DELETE", &path, "", None).await.expect("a response");
    let in_days = |days: u64| time(&file["created_at"]).after(Duration::from_secs(days * 86_400));
    let before = create_link(&ann, &share, in_days(1)).await;
    fs::create_dir(&target).expect("writable");
    let [target, key] = [target, key].map(|path| path.display().to_string());
    server.command(&["backup", "schedule", "--to", &target, "--recovery-key-file", &key]);
    wait_for_backup(&server, 1);
    server.command(&["backup", "schedule", "--keep", "1"]);
    server.stop();

    let server = start_at(&data, "+365d");
    assert!(problem(&server).contains("scaidrived clock confirm"));
    assert_refused(&server, &["clock", "reset"], "Correct it first");
    let misdated = server.token("ann@example.com");
    let during =
        create_link(&Api::new(&server.url, &misdated, TIMEOUT), &share, in_days(366)).await;
    wait_for_backup(&server, 2);
    server.command(&["backup", "verify", "--backup", "1", "--wait"]);
    server.stop();

    let server = start_at(&data, "+0");
    assert!(problem(&server).contains("`scaidrived clock reset`"));
    assert_refused(&server, &["clock", "confirm"], "clock reset");
    server.command(&["clock", "reset"]);
    assert_eq!(problem(&server), "");
    assert!(server.command(&["clock", "reset"]).contains("Nothing to do"));
    let ann = Api::new(&server.url, &token, TIMEOUT);
    assert!(has_trash(&ann, &share).await);
    for link in [before, during, create_link(&ann, &share, in_days(1)).await] {
        let end = time(&ann.json(&link).await["expires_at"]);
        assert!(in_days(1) <= end && end < in_days(2), "{end}");
    }
    wait_for_backup(&server, 3);
    assert!(server.status()["last_backup_at"].as_i64() < Some(in_days(1).millis() / 1_000));
    server.stop();

    // This time the node was really off.
    let server = start_at(&data, "+365d");
    assert_eq!(Api::new(&server.url, &misdated, TIMEOUT).get("/users/me").await.status(), 401);
    server.command(&["clock", "confirm"]);
    assert_eq!(problem(&server), "");
    assert!(!has_trash(&sign_in(&server, "ann@example.com"), &share).await);
    server.stop();
}

#[tokio::test]
async fn a_data_directory_that_a_release_wrote_in_the_future_is_reset() {
    let home = tempfile::tempdir().expect("a directory");
    let archive = concat!(env!("CARGO_MANIFEST_DIR"), "/fixtures/release-0.3.0.tar.gz");
    let mut tar = Command::new("tar");
    tar.args(["--extract", "--no-same-owner", "--file", archive]).current_dir(home.path());
    assert_eq!(Ran::of(&mut tar).code, Some(0));
    let data = home.path().join("data");
    let server = start_at(&data, "@2024-03-01 12:00:00");
    assert!(problem(&server).contains("clock reset --today"));
    assert_refused(&server, &["clock", "reset"], "--today");
    assert_refused(&server, &["clock", "reset", "--today", "friday"], "a date such as");
    assert_refused(&server, &["clock", "reset", "--today", "2025-03-01"], "Correct the clock");
    server.command(&["clock", "reset", "--today", "2024-03-01"]);
    assert_eq!(problem(&server), "");
    let ann = sign_in(&server, "ann@example.com");
    create_link(&ann, &ann.make_share().await, time(&json!("2024-03-04T00:00:00Z"))).await;
    // The event of the reset follows events with later dates.
    let admin = Client::new(&server, "admin@scaidrive.local");
    let exported = admin.run(&["audit", "export", "--to", "2024-03-04T00:00:00Z"]);
    assert!(exported.output.contains("cluster.clock_reset"), "{exported:?}");
    server.stop();
    let checked = Start::at(&data).form(&["check", "--deep"]);
    assert_eq!(checked.code, Some(0), "{checked:?}");
}
