//! Notices about infected files, and what administrators do with the files.

use node_base::{FileId, UserId};
use raft_meta::query::notice::{self, NoticeFilter};
use raft_schema::command::ItemCommand;
use raft_schema::command::antivirus::{DeleteInfected, ReleaseInfected, SetScanPolicy};
use raft_schema::outcome::{Refusal, ResourceKind};
use raft_schema::table::antivirus::{InfectedVersions, UnscannedFiles};
use raft_schema::table::compliance::Subject;
use raft_schema::table::item::ItemId;
use raft_schema::table::notice::NoticeKind;

use super::{MARKED, SIGNATURE, Scans, query};
use crate::fixture::Fixture;
use crate::rules::compliance::tests::hold;

impl Scans {
    /// Creates a file in a folder with these versions, and scans them.
    fn history(&mut self, contents: &[u8]) -> (ItemId, FileId) {
        let folder = self.tree.folder(None, "top");
        let file = self.tree.file(Some(folder), "a.exe", contents[0]);
        contents[1..].iter().for_each(|n| self.replace(self.tree.fixture.bob, file, *n));
        self.drain();
        (ItemId::Folder(folder), file)
    }

    /// Returns the number and the content of each version.
    fn versions(&self, file: FileId) -> Vec<(u32, u8)> {
        let first_byte = |number| match self.content(file, number)? {
            super::Content::Inline(chunks) => Some((number, chunks[0].hash.0[0])),
            super::Content::Paged(_) => None,
        };
        (1..9).filter_map(first_byte).collect()
    }

    /// Returns the name and the path of each notice about an infected file.
    fn inbox(&self, user: UserId) -> Vec<(Option<String>, String)> {
        let viewer = self.tree.fixture.viewer(user).without_override();
        let page = notice::page(&self.tree.fixture.tables, &viewer, NoticeFilter::default());
        let notices = page.expect("memory").notices.into_iter();
        let kind = NoticeKind::Infected { signature: SIGNATURE.to_owned(), version: 2 };
        notices.filter(|it| it.kind == kind).map(|it| (it.name, it.web_path)).collect()
    }
}

#[test]
fn the_uploader_and_the_administrators_are_notified_until_the_file_is_gone() {
    let mut scans = Scans::enabled();
    let (_, file) = scans.history(&[1, MARKED]);
    let Fixture { ann, bob, root, share, .. } = scans.tree.fixture;
    let (name, path) = (Some("a.exe".to_owned()), format!("/open/file/{file}"));
    assert_eq!(scans.inbox(bob), [(name.clone(), path.clone())]);
    assert_eq!(scans.inbox(root), [(name, "/admin/antivirus".to_owned())]);
    assert_eq!(scans.inbox(ann), []);
    let principal = raft_schema::table::people::Principal::User(bob);
    scans.run(ann, raft_schema::command::share::RemoveMember { share, principal }).unwrap();
    assert_eq!(scans.inbox(bob), [(None, path)]);
    scans.tree.run(ann, ItemCommand::Purge { item: ItemId::File(file) }).unwrap();
    assert_eq!((scans.inbox(bob), scans.inbox(root)), (vec![], vec![]));
}

#[test]
fn only_administrators_decide_and_only_readers_see_states() {
    let mut scans = Scans::enabled();
    let (_, file) = scans.history(&[1, MARKED]);
    let Fixture { ann, cleo, root, .. } = scans.tree.fixture;
    let release = |number| ReleaseInfected { file, number, is_released: true };
    let policy = SetScanPolicy { unscanned_files: UnscannedFiles::Refuse };
    assert_eq!(scans.run(ann, release(2)), Err(Refusal::RoleMissing));
    assert_eq!(scans.run(ann, DeleteInfected { file, number: 2 }), Err(Refusal::RoleMissing));
    assert_eq!(scans.run(ann, policy), Err(Refusal::RoleMissing));
    for number in [1, 3] {
        let missing = Err(Refusal::NotFound(ResourceKind::Version));
        assert_eq!(scans.run(root, release(number)), missing);
        assert_eq!(scans.run(root, DeleteInfected { file, number }), missing);
    }
    let fixture = &scans.tree.fixture;
    for (user, current, all) in [(ann, 1, Some(2)), (cleo, 0, None)] {
        let (tables, viewer) = (&fixture.tables, fixture.viewer(user));
        assert_eq!(query::current_states(tables, &viewer, &[file]).unwrap().len(), current);
        let states = query::version_states(tables, &viewer, file, 0, 9).ok();
        assert_eq!(states.map(|states| states.len()), all);
        assert!(query::summary(tables, &viewer).is_err());
        assert!(query::infected(tables, &viewer, query::Finding::Infected, None, 9).is_err());
    }
}

#[test]
fn a_release_covers_equal_content_and_can_be_undone() {
    let mut scans = Scans::enabled();
    let (_, file) = scans.history(&[MARKED]);
    let (other, root) = (scans.tree.file(None, "other", MARKED + 1), scans.tree.fixture.root);
    for _ in 0..2 {
        scans.run(root, ReleaseInfected { file, number: 1, is_released: true }).unwrap();
    }
    let copy = scans.copy(file, "copy");
    scans.drain();
    let withheld = |scans: &Scans| [file, copy, other].map(|it| scans.state(it, 1).is_withheld);
    assert_eq!(withheld(&scans), [false, false, true]);
    assert_eq!((scans.events("file.released"), scans.events("file.infected")), (1, 2));
    let summary = query::summary(&scans.tree.fixture.tables, &scans.tree.viewer(root)).unwrap();
    assert_eq!((summary.infected, summary.released, summary.waiting), (1, 2, 0));
    let refused = scans.run(root, DeleteInfected { file, number: 1 });
    assert!(matches!(refused, Err(Refusal::Invalid { .. })), "{refused:?}");
    scans.run(root, ReleaseInfected { file: copy, number: 1, is_released: false }).unwrap();
    assert_eq!((withheld(&scans), scans.events("file.release_undone")), ([true; 3], 1));
}

#[test]
fn a_deletion_keeps_every_good_version() {
    const BAD: u8 = MARKED;
    const WORSE: u8 = MARKED + 1;
    let check = |contents: &[u8], (number, is_trashed), expected: &[(u32, u8)]| {
        let mut scans = Scans::enabled();
        let (_, file) = scans.history(contents);
        let Fixture { ann, root, .. } = scans.tree.fixture;
        if is_trashed {
            scans.tree.run(ann, ItemCommand::Delete { item: ItemId::File(file) }).unwrap();
        }
        scans.run(root, DeleteInfected { file, number }).unwrap();
        scans.collect_garbage();
        assert_eq!(scans.versions(file), expected, "{contents:?}");
        let left = expected.iter().filter(|(_, n)| *n >= MARKED).count();
        assert_eq!(scans.count::<InfectedVersions>(), left);
        assert_eq!(scans.events("file.infection_deleted"), 1);
    };
    check(&[BAD], (1, false), &[]);
    check(&[BAD, WORSE], (2, false), &[]);
    check(&[BAD, 1], (1, false), &[(2, 1)]);
    check(&[BAD, 1], (1, true), &[(2, 1)]);
    check(&[1, 2, BAD], (3, false), &[(1, 1), (2, 2), (4, 2)]);
    check(&[1, BAD, WORSE], (3, false), &[(1, 1), (2, BAD), (4, 1)]);
    check(&[1, BAD], (2, true), &[]);
}

#[test]
fn a_legal_hold_and_a_deleted_folder_refuse_a_deletion() {
    for (contents, number) in [(&[MARKED][..], 1), (&[MARKED, 1], 1), (&[1, MARKED], 2)] {
        let mut scans = Scans::enabled();
        let (_, file) = scans.history(contents);
        hold(&mut scans.tree, Subject::File(file));
        let refused = scans.run(scans.tree.fixture.root, DeleteInfected { file, number });
        assert!(matches!(refused, Err(Refusal::Compliance(_))), "{refused:?}");
        assert_eq!(scans.versions(file).len(), contents.len());
    }
    let mut scans = Scans::enabled();
    let (item, file) = scans.history(&[MARKED]);
    scans.tree.run(scans.tree.fixture.ann, ItemCommand::Delete { item }).unwrap();
    let refused = scans.run(scans.tree.fixture.root, DeleteInfected { file, number: 1 });
    assert!(refused.unwrap_err().to_string().contains("deleted folder"));
    assert!(scans.list()[0].is_trashed);
}
