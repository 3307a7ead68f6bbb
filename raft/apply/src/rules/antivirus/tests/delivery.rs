//! Who gets content before its verdict, what the feed reports, and the files that are not scanned.

use node_base::{FileId, UserId};
use raft_meta::query::antivirus::{self as query, Finding};
use raft_schema::command::antivirus::{ReleaseInfected, ScanResult, SetScanPolicy, StartScan};
use raft_schema::command::{FileDestination, antivirus::ReportScanner};
use raft_schema::table;
use raft_schema::table::antivirus::{ScannerReport, UnscannedFiles};
use raft_schema::table::change::{ChangeKind, Changes};
use raft_schema::table::cluster::ActiveLevels;
use raft_schema::table::item::ItemId;

use super::{MARKED, Scans};

impl Scans {
    fn upload(&mut self, user: UserId, name: &str, content: u8) -> FileId {
        let destination = FileDestination::New { place: self.tree.place(None), name: name.into() };
        self.tree.commit(user, destination, content).expect("the user may");
        let found = self.tree.items().into_iter().find(|(_, item)| item.name.as_str() == name);
        let Some((ItemId::File(file), _)) = found else { panic!("no {name}") };
        file
    }

    /// Returns whether the file is withheld from Ann, and from Bob.
    fn withheld(&self, file: FileId) -> [bool; 2] {
        let fixture = &self.tree.fixture;
        [fixture.ann, fixture.bob].map(|user| {
            let states = query::current_states(&fixture.tables, &fixture.viewer(user), &[file]);
            states.expect("memory")[0].state.is_withheld
        })
    }

    fn reports(&self) -> usize {
        let changes = table::all::<Changes>(&self.tree.fixture.tables, &()).expect("memory");
        changes.iter().filter(|(_, change)| change.kind == ChangeKind::Attributes).count()
    }

    fn finish_with(&mut self, result: &ScanResult) {
        for task in self.claim(1) {
            self.record(1, &task, result.clone());
        }
    }
}

#[test]
fn others_get_a_file_after_its_verdict_which_the_feed_reports() {
    for (level, waits) in [(6, false), (7, true)] {
        let mut scans = Scans::enabled();
        table::put::<ActiveLevels>(&mut scans.tree.fixture.tables, &(), &level).unwrap();
        let (ann, bob) = (scans.tree.fixture.ann, scans.tree.fixture.bob);
        let (clean, bad) = (scans.upload(ann, "a", 1), scans.upload(bob, "b", MARKED));
        // Ann's copy of Bob's file is not her upload.
        let copy = scans.copy(bad, "c");
        let expected = [[false, waits], [waits, false], [waits; 2]];
        assert_eq!([clean, bad, copy].map(|file| scans.withheld(file)), expected);

        let down = ScannerReport { error: Some("down".to_owned()), signatures: 0, built_at: None };
        scans.on_node(1, ReportScanner { report: down }).unwrap();
        assert_eq!(scans.withheld(clean), [false; 2]);

        scans.drain();
        assert_eq!([clean, bad].map(|file| scans.withheld(file)), [[false; 2], [true; 2]]);
        assert_eq!(scans.reports(), if waits { 3 } else { 0 });
        let release = ReleaseInfected { file: bad, number: 1, is_released: true };
        scans.run(scans.tree.fixture.root, release).unwrap();
        assert_eq!(scans.reports(), if waits { 5 } else { 0 });
    }
}

#[test]
fn a_file_that_is_not_scanned_is_listed_and_can_be_released_until_a_scan_finds_malware() {
    let mut scans = Scans::enabled();
    let (ann, root) = (scans.tree.fixture.ann, scans.tree.fixture.root);
    scans.run(root, SetScanPolicy { unscanned_files: UnscannedFiles::Refuse }).unwrap();
    let (file, other) = (scans.upload(ann, "a", MARKED), scans.upload(ann, "b", 2));
    scans.finish_with(&ScanResult::Unsupported);
    let copy = scans.copy(file, "c");
    scans.drain();
    assert_eq!((scans.list_of(Finding::NotScanned).len(), scans.list().len()), (3, 0));

    let release = |is_released| ReleaseInfected { file, number: 1, is_released };
    assert!(scans.run(ann, release(true)).is_err());
    for is_released in [true, false, true] {
        scans.run(root, release(is_released)).unwrap();
        let expected = [[!is_released; 2], [!is_released; 2], [true; 2]];
        assert_eq!([file, copy, other].map(|file| scans.withheld(file)), expected);
    }

    scans.on_node(1, StartScan { again: true }).unwrap();
    scans.drain();
    assert_eq!([file, other].map(|file| scans.withheld(file)), [[true; 2], [false; 2]]);
    assert_eq!((scans.list_of(Finding::NotScanned).len(), scans.list().len()), (0, 2));
}
