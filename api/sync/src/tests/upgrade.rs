//! A folder that the first release synced.
//!
//! `fixtures/state-v1.redb` is what `scaidrive sync --once` of commit 00edf14 stored for [`FILES`]
//! and the empty folder `docs/empty`.

use std::fs;

use api_sync_core::Base;

use super::{Person, alike, server};
use crate::fake;
use crate::local::disk;
use crate::state::Edit;

const STATE: &[u8] = include_bytes!("../../fixtures/state-v1.redb");

const FILES: [(&str, &[u8]); 5] = [
    ("docs/old.txt", b"old\n"),
    ("docs/plan.txt", b"plan\n"),
    ("notes.txt", b"notes\n"),
    ("run.sh", b"#!/bin/sh\n"),
    ("zero", b""),
];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn state_of_version_1_continues_without_an_upload_or_a_conflict() {
    let (address, shared) = fake::serve().await;
    let ann = Person::new(&address);
    fs::write(ann.home.path().join("state"), STATE).expect("written");
    FILES.iter().for_each(|(path, content)| ann.write(path, content));
    fs::create_dir(ann.path("docs/empty")).expect("made");
    disk::mark(&ann.path("run.sh"), true).expect("marked");
    let state = ann.state();
    let base = state.base().expect("read");
    let Base::File(script) = &base["run.sh"] else { panic!("{base:?}") };
    assert_eq!((base.len(), script.stamp.size, script.executable), (7, 10, true));
    assert_eq!(script.stamp.modified, 1_577_880_000_500_000_000);
    server(&shared).load(state.nodes().expect("read"), &FILES.into());
    // Inodes cannot be checked in. As in version 1, the real ones get no birth times.
    let folder = disk::identity(&ann.path("")).expect("read");
    let mut edits = Vec::from_iter(folder.map(Edit::Folder));
    for (path, mut entry) in base {
        let kind = disk::look(&ann.path(&path)).expect("read").expect("there");
        let number = kind.inode().expect("no link").number;
        match &mut entry {
            Base::Folder { inode, .. } => inode.number = number,
            Base::File(file) => file.stamp.inode.number = number,
        }
        edits.push(Edit::Base { path, base: entry, chunks: None });
    }
    state.write(&edits).expect("written");
    drop(state);

    // Without the old base, the deletion would come back and the edit would be a conflict.
    fs::remove_file(ann.path("docs/old.txt")).expect("removed");
    server(&shared).write("notes.txt", b"edited on the server");
    let plan = server(&shared).find("docs/plan.txt");
    ann.rename("docs", "papers");
    let figures = ann.sync().await;
    assert_eq!((figures.files, figures.chunks_sent, figures.conflicts), (1, 0, 0));
    assert_eq!((ann.files().len(), server(&shared).find("papers/plan.txt")), (4, plan));
    alike(&ann, &shared);
}
