//! The data directories, backups and client state that releases wrote open with everything in them.
//! `cargo xtask upgrade fixture FILE` wrote the archives.

use std::fs;
use std::process::Command;

use tempfile::TempDir;
use tests::{Client, Ran, Recording, Server, Start, sign_in, wait};

const RELEASES: [&str; 2] = ["0.1.0", "0.2.0"];

fn unpack(release: &str) -> (TempDir, Recording) {
    let archive = format!("{}/fixtures/release-{release}.tar.gz", env!("CARGO_MANIFEST_DIR"));
    let home = tempfile::tempdir().expect("a temporary folder");
    let mut tar = Command::new("tar");
    tar.args(["--extract", "--no-same-owner", "--file", &archive]).current_dir(home.path());
    let unpacked = Ran::of(&mut tar);
    assert_eq!(unpacked.code, Some(0), "{}", unpacked.errors);
    let recording = Recording::load(&home.path().join("responses.ndjson"));
    (home, recording)
}

/// Writes at the newest level, then verifies all rows, counters, chunks and the audit chain.
async fn write_and_check(start: &Start, server: Server) {
    let newest = u64::from(node_base::LEVELS.newest);
    wait("the level has risen", || server.status()["cluster"]["level"] == newest);
    let ann = sign_in(&server, "ann@example.com");
    let share = ann.make_share().await;
    assert_eq!(ann.upload(&share, "new.txt", "", b"new").await.expect("a response").0, 201);
    crate::search::assert_all_files_are_found(&server).await;
    let verified = Client::new(&server, "admin@scaidrive.local").run(&["audit", "verify"]);
    assert!(verified.output.contains("the hash chain is intact"), "{verified:?}");
    assert!(!server.log().contains("ERROR"), "{}", server.log());
    assert_eq!(server.stop(), Some(0));
    let checked = start.form(&["check", "--deep"]);
    assert_eq!(checked.code, Some(0), "{}{}", checked.output, checked.errors);
}

#[tokio::test]
async fn a_released_data_directory_returns_the_same_responses() {
    for release in RELEASES {
        let (home, recording) = unpack(release);
        let start = Start::at(&home.path().join("data"));
        let server = start.ready();
        assert!(recording.compare(&server, |_| true).await > 50);
        let admin = sign_in(&server, "admin@scaidrive.local");
        let events = admin.json("/enterprise/audit/events?action=share.member_added").await;
        let event = &events["events"][0];
        assert!(event["user_id"].is_string(), "{events}");
        assert_eq!(event["actor"], serde_json::json!({ "type": "user", "id": event["user_id"] }));
        write_and_check(&start, server).await;
    }
}

#[tokio::test]
async fn a_released_backup_restores_to_the_same_responses() {
    for release in RELEASES {
        let (home, recording) = unpack(release);
        let start = crate::cluster::node(home.path(), 9);
        let backups = home.path().join("backups").display().to_string();
        let restored = start.form(&["restore", "--from", &backups]);
        assert_eq!(restored.code, Some(0), "{}", restored.errors);
        let server = start.ready();
        // A restore invalidates all cursors, so that clients merge instead of deleting.
        assert!(recording.compare(&server, |path| !path.starts_with("/sync/changes")).await > 50);
        let status = server.status();
        let all = serde_json::json!([
            "connectors",
            "webhooks",
            "forwarding",
            "mail",
            "directory",
            "backups"
        ]);
        assert!(status["paused"] == all && status["last_backup_at"].is_i64(), "{status}");
        assert!(server.command(&["resume", "all"]).contains("Nothing is paused"));
        write_and_check(&start, server).await;
    }
}

/// The state of release 0.1.0 is tested in `api-sync`.
#[test]
fn a_released_client_state_continues_without_an_upload_or_a_conflict() {
    check_client_state("synced");
}

#[test]
fn a_released_client_state_continues_in_a_moved_folder() {
    check_client_state("before the move");
}

/// `name` is the one that the folder had when the release synced it.
fn check_client_state(name: &str) {
    let (home, _) = unpack("0.2.0");
    let server = Start::at(&home.path().join("data")).ready();
    let ann = Client::new(&server, "ann@example.com");
    let synced = home.path().join("synced").canonicalize().expect("the folder is unpacked");
    // The state's name depends on the folder's path.
    let share = ann.json(&["stat", "Sample:/notes.txt"])["share_id"].clone();
    let then = synced.with_file_name(name);
    let key = format!("{}\0{}\0", then.display(), share.as_str().expect("an id"));
    let name = format!("{}.redb", &node_base::sha256(key.as_bytes()).to_string()[..32]);
    let states = ann.path(".local/state/scaidrive/sync");
    fs::create_dir_all(&states).expect("the home folder is writable");
    fs::copy(home.path().join("state.redb"), states.join(name)).expect("a copy");

    // Without the old base, the edit would be a conflict and the deleted file would be uploaded.
    fs::write(ann.path("edit"), "fourth\n").expect("the home folder is writable");
    ann.run(&["put", "edit", "Sample:/notes.txt"]);
    ann.run(&["rm", "Sample:/renamed/long.log"]);
    let figures = ann.json(&["sync", &synced.display().to_string(), "Sample", "--once"]);
    assert_eq!(["files", "chunks_sent", "conflicts"].map(|name| figures[name].clone()), [1, 0, 0]);
    assert_eq!(fs::read_to_string(synced.join("notes.txt")).expect("a file"), "fourth\n");
    assert!(!synced.join("renamed/long.log").exists());
}
