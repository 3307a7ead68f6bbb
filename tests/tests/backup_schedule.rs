//! Scheduled backups to a directory.

mod retained;

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;

use serde_json::Value;
use tests::{Client, Ran, Server};

use crate::cluster::{node, succeeded, three, wait};
use crate::keys::{KEY_FILE, new_key, path_in};

/// Runs `scaidrived backup`. `HOME` in a word stands for the directory above the node's data.
fn backup(server: &Server, line: &str) -> Ran {
    let home = server.data_dir().parent().expect("a parent").display().to_string();
    let line = format!("backup {line} --json");
    let words: Vec<_> = line.split(' ').map(|word| word.replace("HOME", &home)).collect();
    server.try_command(&words.iter().map(String::as_str).collect::<Vec<_>>())
}

#[track_caller]
fn assert_fails(server: &Server, line: &str, code: i32, message: &str) {
    let ran = backup(server, line);
    assert!(
        ran.code == Some(code) && ran.errors.contains(message),
        "{:?} {}",
        ran.code,
        ran.errors
    );
}

fn status(server: &Server) -> Value {
    succeeded(&backup(server, "status"))
}

fn stored(server: &Server) -> Vec<Value> {
    let list = succeeded(&backup(server, "list"));
    list["snapshots"].as_array().expect("a list").iter().map(|one| one["number"].clone()).collect()
}

fn upload(client: &Client, name: &str) -> Vec<u8> {
    let content = crate::random_bytes(1 << 20);
    fs::write(client.path(name), &content).expect("writable");
    client.json(&["put", name, &format!("Team:/{name}")]);
    content
}

fn wait_for_progress(server: &Server) {
    wait("the backup copies", || status(server)["runs"][0]["done_bytes"].as_u64() > Some(0));
}

fn damage_packs(directory: &Path) {
    for entry in fs::read_dir(directory).expect("a directory") {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            damage_packs(&path);
        } else if let Some(mut bytes) = fs::read(&path).ok().filter(|it| it.len() >= 1 << 20) {
            bytes[500_000] ^= 1;
            fs::write(path, bytes).expect("writable");
        }
    }
}

#[test]
fn a_schedule_checks_its_target_and_its_runs_prune_verify_and_repair() {
    let home = tempfile::tempdir().expect("a directory");
    let (target, unmounted) = (home.path().join("target"), home.path().join("unmounted"));
    let server = node(home.path(), 1).ready();
    let ann = Client::new(&server, "ann@example.com");
    ann.json(&["share", "create", "Team"]);
    upload(&ann, "a.bin");
    fs::create_dir(&target).expect("writable");
    symlink(server.data_dir().join("raft"), home.path().join("link")).expect("writable");
    fs::create_dir_all(home.path().join("used/photos")).expect("writable");
    fs::write(home.path().join("used/notes"), "notes").expect("writable");

    assert_fails(&server, "run", 5, "No backups are scheduled");
    assert_fails(&server, "schedule --to HOME/target", 2, "--recovery-key-file");
    let set = "schedule --recovery-key-file HOME/key --to HOME";
    for (rest, message) in [
        ("/missing", "cannot open"),
        ("/node1/backups", "inside a data directory"),
        ("/link", "inside a data directory"),
        ("", "inside the target"),
        ("/used", "contains other files"),
        ("/target --at 24:00", "HH:MM"),
        ("/target --every 7h", "divide a day"),
    ] {
        assert_fails(&server, &format!("{set}{rest}"), 2, message);
    }
    assert!(status(&server)["recovery_key_fingerprint"].is_null());
    let keep = "--keep 2 --keep-daily 0 --keep-weekly 0 --keep-monthly 0";
    succeeded(&backup(&server, &format!("{set}/target {keep} --verify none --rate 1KB")));
    // Only the runs below must start, whatever the time of day.
    assert!(succeeded(&backup(&server, "pause"))["next_run_at"].is_null());

    wait_for_progress(&server);
    assert_fails(&server, "run", 5, "is running");
    assert_eq!(succeeded(&backup(&server, "cancel"))["runs"][0]["state"], "cancelled");
    assert!(server.status()["last_backup_at"].is_null());
    assert_eq!(succeeded(&backup(&server, "schedule --rate none"))["schedule"]["keep_last"], 2);
    let run = || succeeded(&backup(&server, "run --wait"));
    let first = run();
    assert!(server.status()["last_backup_at"].is_i64());
    assert_eq!(succeeded(&backup(&server, "verify --wait"))["verified_bytes"], first["bytes"]);

    damage_packs(&target);
    assert_fails(&server, "verify --wait", 8, "damaged");
    let second = run();
    assert!(second["damaged_chunks"].as_u64() > Some(0), "{second}");
    succeeded(&backup(&server, &format!("verify --wait --backup {}", first["backup"])));
    assert_fails(&server, "verify --backup 99", 4, "no backup 99");

    fs::rename(&target, &unmounted).expect("writable");
    fs::create_dir(&target).expect("writable");
    assert_fails(&server, "run --wait", 1, "mounted");
    assert_fails(&server, "schedule --keep 1", 2, "mounted");
    assert!(server.command(&["status"]).contains("mounted"));
    fs::remove_dir(&target).expect("nothing was written to the mount point");
    fs::rename(&unmounted, &target).expect("writable");

    let third = run();
    assert!(third["copied_bytes"].as_u64() < Some(10_000), "{third}");
    assert_eq!(stored(&server), [third["backup"].clone(), second["backup"].clone()]);
    assert!(status(&server)["error"].is_null());
    assert!(succeeded(&backup(&server, "unschedule"))["schedule"].is_null());
}

#[test]
fn a_backup_outlives_its_node_and_restores_as_a_paused_cluster() {
    let home = tempfile::tempdir().expect("a directory");
    let [target, key] = ["target", "key"].map(|name| home.path().join(name).display().to_string());
    let mut servers = three(home.path());
    let ann = Client::new(&servers[0], "ann@example.com");
    ann.json(&["share", "create", "Team"]);
    let content = upload(&ann, "a.bin");
    fs::create_dir(&target).expect("writable");
    servers[0].command(&["status", "--wait"]);
    let schedule = "schedule --to HOME/target --recovery-key-file HOME/key --rate 1KB";
    succeeded(&backup(&servers[1], schedule));
    succeeded(&backup(&servers[1], "pause"));
    wait_for_progress(&servers[1]);
    let begun = status(&servers[1])["runs"][0].clone();
    servers.remove(begun["node"].as_u64().expect("a node") as usize - 1).kill();
    wait("the limit is lifted", || backup(&servers[0], "schedule --rate none").code == Some(0));
    let ended = succeeded(&backup(&servers[0], "status --wait"))["runs"][0].clone();
    assert!(ended["id"] == begun["id"] && ended["node"] != begun["node"], "{ended}");
    drop(servers);

    let start = node(home.path(), 4);
    succeeded(&start.form(&["restore", "--from", &target, "--recovery-key-file", &key]));
    let restored = start.ready();
    let ann = Client::new(&restored, "ann@example.com");
    ann.json(&["get", "Team:/a.bin", "a.bin"]);
    assert!(fs::read(ann.path("a.bin")).expect("readable") == content);
    assert_fails(&restored, "run", 2, "resume backups");
    assert_eq!(stored(&restored), [ended["backup"].clone()]);
    assert!(!backup(&restored, "prune").errors.contains("kind: "));
    damage_packs(&home.path().join("target"));
    assert_fails(&restored, "verify --wait", 8, "backup schedule --to");
    assert!(restored.command(&["backup", "list"]).contains("damaged: "));
    let resumed = restored.try_command(&["resume", "backups"]);
    assert!(resumed.code == Some(0) && resumed.errors.contains("will fail"), "{resumed:?}");
    assert_fails(&restored, "run --wait", 1, "another cluster");

    // The first backup to a new target is due at once, so the end of the pause starts it.
    fs::create_dir(home.path().join("new")).expect("writable");
    let paused = succeeded(&backup(&restored, "schedule --to HOME/new --rate none"));
    assert_eq!(paused["runs"][0]["state"], "failed");
    assert_eq!(restored.try_command(&["resume", "all"]).errors, "");
    succeeded(&backup(&restored, "resume"));
    wait("the due backup is made", || status(&restored)["runs"][0]["state"] == "succeeded");
}

#[test]
fn the_newest_recovery_key_restores_a_backup_that_began_before_it() {
    let home = tempfile::tempdir().expect("a directory");
    let home = home.path();
    let [target, second, third] = ["target", "2.key", "3.key"].map(|name| path_in(home, name));
    let mut start = node(home, 1);
    start.environment.push((KEY_FILE.into(), new_key(home, "provider.key")));
    let server = start.ready();
    let ann = Client::new(&server, "ann@example.com");
    ann.json(&["share", "create", "Team"]);
    upload(&ann, "a.bin");
    fs::create_dir(&target).expect("writable");
    let schedule = "schedule --to HOME/target --recovery-key-file HOME/1.key --rate 1KB";
    succeeded(&backup(&server, schedule));
    succeeded(&backup(&server, "pause"));
    wait_for_progress(&server);
    let inside = format!("{target}/2.key");
    let ran =
        server.try_command(&["encryption", "rotate", "--root", "--recovery-key-file", &inside]);
    assert!(ran.code == Some(2) && ran.errors.contains("inside the target"), "{ran:?}");
    assert!(!fs::exists(&inside).expect("readable"));
    let rotated =
        server.command(&["encryption", "rotate", "--root", "--recovery-key-file", &second]);
    assert!(rotated.contains("Encryption: off"), "{rotated}");
    succeeded(&backup(&server, "schedule --rate none"));
    succeeded(&backup(&server, "status --wait"));
    let copy = node(home, 2);
    succeeded(&copy.form(&["restore", "--from", &target, "--recovery-key-file", &second]));

    // The copy must not write backups that only the discarded key opens.
    let (copy, schedule) = (copy.ready(), "schedule --to HOME/new --recovery-key-file HOME/2.key");
    fs::create_dir(home.join("new")).expect("writable");
    let fingerprint = succeeded(&backup(&copy, schedule))["recovery_key_fingerprint"].clone();
    assert_eq!(fingerprint, status(&server)["recovery_key_fingerprint"]);

    let ran = server.try_command(&["encryption", "enable", "--recovery-key-file", &second]);
    assert!(ran.code == Some(5) && ran.errors.contains("cannot protect content"), "{ran:?}");
    server.command(&["encryption", "enable", "--recovery-key-file", &third]);
    assert_fails(&server, "--to HOME/new/../target --keep 1", 5, "holds the scheduled backups");
    assert_eq!(stored(&server), [1]);
}
