//! Folders that earlier releases synced.
//!
//! `fixtures/state-v1.redb` is what `scaidrive sync --once` of commit 00edf14 stored for [`FILES`]
//! and the empty folder `docs/empty`. `state-v2.redb` is the same for commit aceb41d, and
//! `state-v3.redb` for release 0.3.0.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use api_sync_core::{Base, Inode, Mark};
use api_sync_engine::host::{Host, HostConfig};
use api_sync_engine::state::{Edit, State};
use redb::{Database, TableDefinition};
use simulator_machine::{MachineOptions, SimMachine};

use super::{Person, Share, assert_synced};

const FILES: [(&str, &[u8]); 5] = [
    ("docs/old.txt", b"old\n"),
    ("docs/plan.txt", b"plan\n"),
    ("notes.txt", b"notes\n"),
    ("run.sh", b"#!/bin/sh\n"),
    ("zero", b""),
];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn state_of_version_1_continues_without_an_upload_or_a_conflict() {
    check(include_bytes!("../../fixtures/state-v1.redb")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn state_of_version_2_continues_without_an_upload_or_a_conflict() {
    check(include_bytes!("../../fixtures/state-v2.redb")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn state_of_version_3_continues_without_an_upload_or_a_conflict() {
    check(include_bytes!("../../fixtures/state-v3.redb")).await;
}

/// Makes the share appear as the one that the state was synced with, after its cursor has expired.
fn recreate(share: &Share, base: &BTreeMap<String, Base>) {
    FILES.iter().for_each(|(path, content)| share.write(path, content));
    share.make_folder("docs/empty");
    share.patch("run.sh", serde_json::json!({ "executable": true }));
    for (path, entry) in base {
        share.proxy.alias(entry.id(), &share.find(path));
        if let Base::File(file) = entry {
            share.proxy.alias(&file.version_id, &share.version_id(path));
        }
    }
    share.proxy.expire_cursor();
}

async fn check(stored: &[u8]) {
    let share = Share::new().await;
    let ann = Person::new(&share);
    fs::write(ann.home.path().join("state.redb"), stored).expect("written");
    FILES.iter().for_each(|(path, content)| ann.write(path, content));
    fs::create_dir(ann.path("docs/empty")).expect("made");
    ann.host.set_executable(&ann.path("run.sh"), true).expect("marked");
    let state = ann.state();
    let mode = fs::metadata(ann.home.path().join("state.redb")).expect("read").mode();
    assert_eq!(mode & 0o777, 0o600, "other users must not read the names of files");
    let base = state.base().expect("read");
    let Base::File(script) = &base["run.sh"] else { panic!("{base:?}") };
    assert_eq!((base.len(), script.stamp.size, script.executable), (7, 10, true));
    assert_eq!(script.stamp.modified, 1_577_880_000_500_000_000);
    assert_eq!(state.nodes().expect("read").len(), 7);
    recreate(&share, &base);
    // Inodes cannot be checked in. The real ones get birth times if the stored ones have them.
    let folder = ann.host.identity(&ann.path("")).expect("read");
    let mut edits = Vec::from_iter(folder.map(Edit::Folder));
    for (path, mut entry) in base {
        let kind = ann.host.lookup(&ann.path(&path)).expect("read").expect("there");
        let real = kind.inode().expect("no link");
        let inode = match &mut entry {
            Base::Folder { inode, .. } => inode,
            Base::File(file) => &mut file.stamp.inode,
        };
        *inode = Inode { born: if inode.born == 0 { 0 } else { real.born }, ..real };
        edits.push(Edit::Base { path, base: entry, chunks: None });
    }
    state.write(&edits).expect("written");
    drop(state);

    // Without the old base, the deletion would come back and the edit would be a conflict.
    fs::remove_file(ann.path("docs/old.txt")).expect("removed");
    share.write("notes.txt", b"edited on the server");
    let plan = share.find("docs/plan.txt");
    ann.rename("docs", "papers");
    let figures = ann.sync().await;
    assert_eq!((figures.files, figures.chunks_sent, figures.conflicts), (1, 0, 0));
    assert_eq!((ann.files().len(), share.find("papers/plan.txt")), (4, plan));
    assert_synced(&ann, &share);
}

/// The ledger's files of version 5, and what each adds to the notes.
const RECORDS: [(&str, &str, &str); 4] = [
    (
        "deletions",
        r#"{"began_ms":1,"latest_ms":2,"files":{"fil_gone":"a"},"checksums":{},"newer_files":0}"#,
        "fil_gone",
    ),
    ("left", r#"{"fil_saved":7}"#, "fil_saved"),
    ("mounts", r#"[{"number":4711,"born":5}]"#, "4711"),
    ("moved", r#"{"fld_moved":{"is_deleted":true,"moved_out":["fil_out"]}}"#, "fil_out"),
];

/// Gives a state the form of version 5, with a held deletion, two marks and a departure.
fn downgrade(host: &Host, path: &Path) {
    let database = host.files().open_database(&Database::builder(), path).expect("opened");
    let write = database.begin_write().expect("begun");
    write.delete_table(TableDefinition::<&str, &[u8]>::new("notes")).expect("deleted");
    let marks = r#"{"items":{"fil_pay":{"Listed":"f"},"fil_x":"Unreadable"},"is_unlisted":false}"#;
    let mut meta = write.open_table(TableDefinition::<&str, &str>::new("meta")).expect("opened");
    for (key, value) in [("format", "5"), ("held", r#"["fil_held"]"#), ("restrictions", marks)] {
        meta.insert(key, value).expect("set");
    }
    drop(meta);
    let departures = TableDefinition::<&str, &[u8]>::new("departures");
    let missing_folder = b"\0\x02hr\0\x06fld_hr\x01\x04\0\0\x0e\x02\0".as_slice();
    write.open_table(departures).expect("opened").insert("key", missing_folder).expect("set");
    write.commit().expect("committed");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_upgrade_from_version_5_keeps_every_note_wherever_it_is_stopped() {
    let ann = Person::new(&Share::new().await);
    let (path, ledger) = (Path::new("/state/a.redb"), Path::new("/state/a.ledger"));
    for (stop, loses_power) in (0..).flat_map(|at| [(at, false), (at, true)]) {
        let world = (*ann.engine().world).clone();
        let machine = Arc::new(SimMachine::new(world, stop.into(), MachineOptions::default()));
        let start = || {
            let (process, platform) = (machine.start(), ann.host.platform());
            let config = HostConfig { device: "pc".into(), platform, directories: None };
            (Host::new(Arc::new(process.clone()), config), process)
        };
        let (host, process) = start();
        host.files().create_folders(ledger, true).expect("made");
        drop(State::open(&host, path).expect("made"));
        downgrade(&host, path);
        for (name, json, _) in RECORDS {
            host.write_private(&ledger.join(name), json.as_bytes()).expect("written");
        }
        ledger.ancestors().for_each(|folder| host.sync_folder(folder).expect("synced"));

        let (victim, count) = (process.clone(), AtomicU32::new(0));
        process.before_operation(move |_| {
            if count.fetch_add(1, Ordering::SeqCst) == stop {
                victim.kill();
            }
        });
        drop(State::open(&host, path));
        let has_ended = process.is_alive();
        process.kill();
        if loses_power {
            machine.lose_power();
        }
        let notes = State::open(&start().0, path).expect("opened").notes(0).expect("read");
        assert_eq!(Vec::from_iter(notes.held.keys()), ["fil_held"], "{stop}");
        assert_eq!(
            Vec::from_iter(notes.marks.values()),
            [&Mark::Listed("f".into()), &Mark::Hidden]
        );
        assert_eq!(notes.departures["key"].departure.path, "hr");
        assert!(RECORDS.iter().all(|it| format!("{notes:?}").contains(it.2)), "{stop}: {notes:?}");
        assert!(machine.user().tree("/state/a.ledger").is_empty(), "{stop}");
        if has_ended && loses_power {
            return assert!(stop > 10, "the upgrade has only {stop} operations");
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_conflict_copy_that_version_5_did_not_send_is_sent_as_a_conflict() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("x.txt", b"first");
    ann.sync().await;
    downgrade(&ann.host, &ann.database);
    ann.write(&format!("x (conflict of {} 2026-11-23 14.05.09).txt", ann.host.device()), b"mine");
    ann.sync().await;
    assert_synced(&ann, &share);
    assert_eq!(share.conflicts("resolution", "KEEP_BOTH").len(), 1);
    assert!(!ann.state().notes(0).expect("read").lacks_conflicts());
}
