//! `scaidrived check` on intact, busy and corrupt data directories.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;
use tests::{Client, Ran, Start};

fn check(folder: &Path, deep: bool) -> Ran {
    let deep: &[&str] = if deep { &["--deep"] } else { &[] };
    Start::at(folder).form(&[&["check"], deep].concat())
}

/// All files below a folder.
pub(crate) fn files(folder: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).expect("a folder") {
        let path = entry.expect("an entry").path();
        if path.is_dir() { files.extend(self::files(&path)) } else { files.push(path) }
    }
    files
}

fn copy(from: &Path, to: &Path) {
    let _ = fs::remove_dir_all(to);
    for file in files(from) {
        let target = to.join(file.strip_prefix(from).expect("below"));
        fs::create_dir_all(target.parent().expect("a folder")).expect("writable");
        // A killed node's socket cannot be copied.
        let _ = fs::copy(&file, &target);
    }
}

fn found(folder: &Path, ending: &str) -> PathBuf {
    let mut found = files(folder);
    found.retain(|file| file.to_string_lossy().ends_with(ending));
    found.sort();
    found.pop().unwrap_or_else(|| panic!("no {ending}"))
}

/// Flips a bit at this position, in thousandths of the file's length.
pub(crate) fn flip(file: &Path, part: usize) {
    let mut bytes = fs::read(file).expect("readable");
    let at = bytes.len() * part / 1_000;
    bytes[at] ^= 0x40;
    fs::write(file, bytes).expect("writable");
}

#[test]
fn damage_in_a_data_directory_is_reported() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let (node, copied) = (home.path().join("node"), home.path().join("copied"));
    let server = Start::at(&node).ready();
    let ann = Client::new(&server, "ann@example.com");
    ann.json(&["share", "create", "Team"]);
    fs::write(ann.path("a.bin"), crate::random_bytes(3 << 20)).expect("writable");
    ann.json(&["put", "a.bin", "Team:/a.bin"]);
    let busy = check(&node, false);
    assert_eq!(busy.code, Some(6), "a node runs on it: {}", busy.errors);
    // A crash corrupts nothing, though the metadata store may be behind the log.
    let crashed = server.kill();
    let intact = check(&node, true);
    let code = if intact.json()["drives"].is_null() { 8 } else { 0 };
    assert_eq!(intact.code, Some(code), "{} {}", intact.output, intact.errors);
    assert_eq!(crashed.ready().stop(), Some(0));
    for deep in [false, true] {
        let intact = check(&node, deep);
        assert_eq!(intact.code, Some(0), "{} {}", intact.output, intact.errors);
        let report = intact.json();
        assert_eq!((&report["is_sound"], &report["missing_chunks"]), (&true.into(), &0.into()));
        assert_eq!(report["whole_chunks"].as_u64() > Some(0), deep);
        assert!(report["known_chunks"].as_u64() > Some(0));
    }
    let missing = check(&home.path().join("nothing"), false);
    assert_eq!(missing.code, Some(4), "{}", missing.errors);

    let damaged = |deep: bool, what: &str, damage: &dyn Fn()| -> Value {
        copy(&node, &copied);
        damage();
        let ran = check(&copied, deep);
        assert_eq!(ran.code, Some(1), "{what}: {} {}", ran.output, ran.errors);
        let report = ran.json();
        assert_eq!(report["is_sound"], false, "{what}");
        assert!(!report["wrong"].as_array().expect("a list").is_empty(), "{what}");
        report
    };
    let body = || flip(&found(&copied, ".pack"), 500);
    let report = damaged(true, "a byte of a chunk", &body);
    let drive = &report["drives"][0];
    assert_eq!((&drive["rotten_shards"], &report["wrong_chunks"]), (&1.into(), &1.into()));
    damaged(false, "the first header of a pack", &|| flip(&found(&copied, ".pack"), 0));
    let gone = || fs::remove_file(found(&copied, ".pack")).expect("there");
    let report = damaged(false, "a pack", &gone);
    assert_eq!(report["missing_chunks"], report["known_chunks"]);
    damaged(false, "a frame of the log", &|| flip(&found(&copied, ".log"), 500));
    let segment = || fs::remove_file(found(&copied.join("raft"), ".log")).expect("there");
    damaged(false, "the end of the log", &segment);
    damaged(false, "the log", &|| fs::remove_dir_all(copied.join("raft/log")).expect("there"));
    let vote = || fs::write(found(&copied, "vote"), [0; 100]).expect("writable");
    damaged(false, "the vote", &vote);
    let tables = || fs::remove_file(found(&copied, "tables.redb")).expect("there");
    damaged(false, "the metadata store", &tables);
    // The test cannot know which pages are in use.
    let pages = || (10..1_000).for_each(|part| flip(&found(&copied, "tables.redb"), part));
    damaged(false, "metadata pages", &pages);
}

#[test]
fn shards_on_an_omitted_drive_are_not_reported_lost() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let folders: Vec<_> = (0..3).map(|drive| home.path().join(format!("drive{drive}"))).collect();
    let start = Start { data_dirs: folders.clone(), ..Start::at(home.path()) };
    assert_eq!(start.ready().stop(), Some(0));
    assert_eq!(start.form(&["check"]).code, Some(0));
    let one = check(&folders[0], false);
    assert_eq!(one.code, Some(4), "{} {}", one.output, one.errors);
    assert!(one.errors.contains("which the node used before"), "{}", one.errors);
    let partial = Start::at(&folders[0]).form(&["check", "--without-drives"]);
    assert!(partial.code == Some(8) && partial.errors.contains("2 missing drives"), "{partial:?}");
    let mistyped = home.path().join("drive");
    let mut more = start;
    more.data_dirs.push(mistyped.clone());
    assert_eq!(more.form(&["check"]).code, Some(4));
    assert_eq!(more.form(&["check", "--without-drives"]).code, Some(0));
    assert!(!mistyped.exists(), "a check makes no drives");
}
