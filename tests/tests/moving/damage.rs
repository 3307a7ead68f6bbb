//! Moves with corrupt content in the archive, in the destination and in the source.

use std::fs;
use std::path::Path;

use serde_json::Value;

use super::{Cluster, DELETE, EXPORT, IMPORT, USERS, fetch, put};
use crate::check::{files, flip};

/// Corrupts a chunk in the largest pack of an archive or a backup.
fn corrupt_repository(folder: &Path) {
    let largest =
        files(folder).into_iter().max_by_key(|path| path.metadata().expect("a file").len());
    flip(&largest.expect("a pack"), 500);
}

/// Corrupts the start of a file on an unencrypted node.
fn corrupt_content(cluster: &Cluster, content: &[u8]) {
    for pack in files(&cluster.server.data_dir().join("chunks/packs")) {
        let mut bytes = fs::read(&pack).expect("readable");
        if let Some(at) = bytes.windows(32).position(|window| window == &content[..32]) {
            bytes[at] ^= 1;
            return fs::write(pack, bytes).expect("writable");
        }
    }
    panic!("no pack has the content");
}

#[track_caller]
fn assert_notes(transfer: &Value, expected: &str) {
    assert!(transfer["notes"].to_string().contains(expected), "{transfer}");
}

#[test]
fn reused_content_is_checked_and_damaged_files_can_be_skipped() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let old = Cluster::new(home.path(), "first", true);
    let new = Cluster::new(home.path(), "second", false);
    let (ann, large) = (old.add_plain_blue(), crate::random_bytes(300_000));
    ann.json(&["share", "create", "Team"]);
    put(&ann, "Team:/large.bin", &large);
    put(&ann, "Team:/small.bin", b"intact");
    old.run(EXPORT);
    let job = new.follow(IMPORT);
    corrupt_repository(&home.path().join("archive"));
    corrupt_content(&new, &large);
    old.run("tenant suspend blue");
    assert_notes(&old.run(EXPORT), "Corrupt chunks found in the archive: 1");
    assert_notes(&new.run(&format!("tenant transfers --wait {job}")), "stores them unencrypted");
    assert!(fetch(&new.client(USERS[0]), "Team:/large.bin", "1") == large);

    fs::create_dir(home.path().join("scheduled")).expect("writable");
    let schedule = "backup schedule --to ~/scheduled --recovery-key-file ~/second.key";
    new.assert_fails(schedule, "must differ from encryption.key_file");
    new.run("backup --to ~/backup --recovery-key-file ~/new.key");
    corrupt_repository(&home.path().join("backup"));
    old.run(DELETE);
    let restore = "tenant import blue --from ~/backup --key-file ~/new.key";
    old.assert_fails(
        restore,
        "--accept-loss. It affects at least blue: Team/large.bin (version 1)",
    );
    old.wait_for_purge();
    let imported = old.run(&format!("{restore} --accept-loss"));
    assert_notes(&imported, "Team/large.bin");
    assert_notes(&imported, "sync clients merge");
    assert_notes(&imported, "Access that was ended");
    assert_eq!(old.run("lost-files")["files"][0]["path"], "/large.bin");
    let ann = old.client(USERS[0]);
    assert_eq!(fetch(&ann, "Team:/small.bin", "1"), b"intact");

    let export = EXPORT.replace("archive", "lossy");
    old.assert_fails(&export, "scaidrived lost-files");
    assert_notes(&old.run(&format!("{export} --accept-loss")), "Lost chunks left out: 1");
    put(&ann, "Team:/again.bin", &large);
    assert!(fetch(&ann, "Team:/large.bin", "1") == large);
    old.check("repaired");
}
