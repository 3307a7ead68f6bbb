//! Older backups: their verification, their keys and their deletion.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;
use tests::{Client, Server};

use super::{assert_fails, backup, damage_packs, status, stored, upload};
use crate::cluster::{node, succeeded};
use crate::keys::path_in;

/// Returns a node with one backup of one file.
fn backed_up(home: &Path) -> (Server, Client) {
    let server = node(home, 1).ready();
    let ann = Client::new(&server, "ann@example.com");
    ann.json(&["share", "create", "Team"]);
    upload(&ann, "a.bin");
    fs::create_dir(home.join("target")).expect("writable");
    let keep = "--keep 9 --keep-daily 0 --keep-weekly 0 --keep-monthly 0";
    let schedule = format!("schedule --to HOME/target --recovery-key-file HOME/1.key {keep}");
    for line in [schedule.as_str(), "pause", "status --wait"] {
        succeeded(&backup(&server, line));
    }
    (server, ann)
}

fn damaged(server: &Server) -> Vec<Value> {
    let status = status(server);
    let damaged = status["damaged_backups"].as_array().expect("a list");
    damaged.iter().map(|one| one["number"].clone()).collect()
}

fn objects(home: &Path, folder: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(home.join("target").join(folder)).expect("a directory");
    let mut paths: Vec<_> = entries.map(|entry| entry.expect("an entry").path()).collect();
    paths.sort();
    paths
}

#[test]
fn an_older_backup_stays_marked_as_damaged_until_it_is_deleted_or_expires() {
    let home = tempfile::tempdir().expect("a directory");
    let (server, ann) = backed_up(home.path());
    let ok = |line| succeeded(&backup(&server, line));
    assert_eq!(status(&server)["verification_days"], 14);
    assert_fails(&server, "schedule --verify-days 0", 2, "verification_days");
    assert_eq!(ok("schedule --verify-days 1")["verification_days"], 1);

    // P9: backup 2 repairs backup 1, and stays for as long as its copy is intact.
    damage_packs(&home.path().join("target"));
    let earlier = objects(home.path(), "data").len();
    assert_eq!(ok("run --wait")["damaged_backups"], 0);
    let repairs = objects(home.path(), "data").split_off(earlier);
    ann.run(&["rm", "--permanent", "Team:/a.bin"]);
    ok("run --wait");
    assert_fails(&server, "delete 2", 2, "--yes");
    assert_fails(&server, "delete 3 --yes", 2, "newest");
    assert_fails(&server, "delete 9 --yes", 4, "no backup 9");
    assert_fails(&server, "delete 2 --yes", 1, "content that backup 1 needs");
    ok("verify --wait");
    for pack in objects(home.path(), "data") {
        let len = pack.metadata().expect("a file").len();
        if repairs.contains(&pack) && len > 64 << 10 {
            fs::write(pack, vec![0; len as usize]).expect("writable");
        }
    }
    assert!(ok("delete 2 --yes")["freed_bytes"].as_u64() > Some(0));
    assert_eq!(damaged(&server), [1]);
    assert_fails(&server, "verify --wait", 8, "backup 1 is damaged");
    let list = ok("list")["snapshots"].clone();
    assert!(list[0]["verified_at"].is_string() && list[1]["verified_at"].is_null(), "{list}");
    // Scripts rely on the positions of the released columns.
    let text = server.command(&["backup", "list"]);
    assert_eq!(text.split("  ").nth(4), Some("complete"), "{text}");

    for folder in ["manifests", "data"] {
        let (path, away) = (home.path().join("target").join(folder), home.path().join("away"));
        fs::rename(&path, &away).expect("writable");
        fs::create_dir(&path).expect("writable");
        let damage = ok("list")["snapshots"][0]["damage"].to_string();
        assert!(damage.contains("is missing") && !damage.contains("corrupt"), "{damage}");
        fs::rename(&away, &path).expect("writable");
    }
    fs::remove_file(&objects(home.path(), "snapshots")[1]).expect("writable");
    assert!(ok("list")["snapshots"][0]["damage"].to_string().contains("disappeared"));
    ok("schedule --verify none");
    assert_eq!(ok("run --wait")["damaged_backups"], 2);
    assert_eq!(damaged(&server), [1, 3]);
    assert!(server.command(&["backup", "list"]).contains("damaged: it has disappeared"));
    assert!(server.command(&["backup", "status"]).contains("backup 1: "));

    // A directory cannot be deleted as an object.
    let obstacle = objects(home.path(), "data")[0].with_extension("tmp");
    fs::create_dir(&obstacle).expect("writable");
    ok("schedule --keep 1");
    assert_fails(&server, "prune", 1, ".tmp cannot be deleted");
    assert!(status(&server)["runs"][0]["freed_bytes"].as_u64() > Some(1 << 20));
    assert_eq!(stored(&server), [4]);
    assert!(damaged(&server).is_empty());
    fs::remove_dir(obstacle).expect("writable");
    assert_eq!(ok("prune")["retained_bytes"], 0);
    ok("verify --wait");
}

#[test]
fn a_new_recovery_key_opens_all_backups_at_once_or_the_status_says_that_it_does_not() {
    let home = tempfile::tempdir().expect("a directory");
    let home = home.path();
    let (server, ann) = backed_up(home);
    let [target, away, second, third] =
        ["target", "away", "2.key", "3.key"].map(|name| path_in(home, name));
    let rotate = |key: &str| {
        server.try_command(&["encryption", "rotate", "--root", "--recovery-key-file", key])
    };
    let check =
        |key: &str| server.try_command(&["encryption", "status", "--recovery-key-file", key]).code;
    let restore = |number, key: &str| {
        let words = ["restore", "--from", &target, "--backup", "1", "--recovery-key-file", key];
        succeeded(&node(home, number).form(&words));
    };
    assert_eq!(rotate(&second).code, Some(0));
    restore(2, &second);

    for path in objects(home, "keys") {
        let mut bytes = fs::read(&path).expect("readable");
        bytes[20] ^= 1;
        fs::write(path, bytes).expect("writable");
    }
    assert_eq!(check(&second), Some(8));
    assert_fails(&server, "verify --wait", 8, "backup 1 is damaged");
    assert!(server.command(&["backup", "status"]).contains("1 backup"));
    succeeded(&backup(&server, "run --wait"));
    assert!(damaged(&server).is_empty());

    fs::rename(&target, &away).expect("writable");
    assert!(rotate(&third).errors.contains("does not open all backups"));
    fs::rename(&away, &target).expect("writable");
    assert_eq!(status(&server)["recovery_key_outdated"], true);
    succeeded(&backup(&server, "run --wait"));
    assert_eq!(check(&third), Some(0));
    restore(3, &third);

    // A new schedule has no record of these backups.
    ann.run(&["rm", "--permanent", "Team:/a.bin"]);
    damage_packs(&home.join("target"));
    for line in ["unschedule", "schedule --to HOME/target --verify none --keep 9", "status --wait"]
    {
        succeeded(&backup(&server, line));
    }
    assert_eq!(damaged(&server), [1, 2, 3]);
}
