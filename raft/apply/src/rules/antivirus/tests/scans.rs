//! The queue, claims, verdicts and their age.

use node_base::{Duration, FileId, JobId, Role, Sha256, VersionId};
use raft_schema::TypedCommand;
use raft_schema::command::antivirus::{
    ClaimScans, DisableScanner, EnableScanner, EndStalledScans, RenewScans, ReportScanner,
    RequestScans, SCAN_LEASE, ScanResult, SetScanPolicy, StartScan,
};
use raft_schema::command::job::{Step, Subtree};
use raft_schema::command::output::CommitResult;
use raft_schema::command::{
    ChunkSpec, FileDestination, ItemCommand, NewFile, SubtreeOperation, SubtreeOutput, upload,
};
use raft_schema::outcome::{CommandOutput, Refusal};
use raft_schema::table::antivirus::{
    ContentScans, InfectedVersions, ManifestKeys, NotScannedCause, QueuedScans, SMALL_BYTES_MAX,
    ScanClaims, ScanSize, ScanStatus, ScanSubject, ScannerReport, UnscannedFiles,
};
use raft_schema::table::item::{Content, ItemId};

use super::{DAY, MARKED, Scans, infected, query, settings};
use crate::fixture::Fixture;
use crate::rules::antivirus::scan::{ATTEMPTS_MAX, RETRY_PAUSE};
use crate::rules::compliance::tests::{claim, finish};

impl Scans {
    fn report(&mut self, node: u64, error: Option<&str>, signatures: u32) {
        let report = ScannerReport { error: error.map(str::to_owned), signatures, built_at: None };
        self.on_node(node, ReportScanner { report }).expect("a node may");
    }

    fn request(&mut self, file: FileId, is_awaited: bool) {
        let (tenant, subjects) = (self.tree.fixture.tenant, vec![ScanSubject::Version(file, 1)]);
        self.on_node(1, RequestScans { tenant, subjects, is_awaited }).expect("a node may");
    }

    /// Uploads a file that repeats the stored chunk `n`.
    fn upload_repeated(&mut self, name: &str, n: u8, chunks: usize) -> FileId {
        let chunk = ChunkSpec { hash: Sha256([n; 32]), size: u32::from(n) + 1 };
        let (ann, place) = (self.tree.fixture.ann, self.tree.place(None));
        let create = upload::Create {
            destination: FileDestination::New { place, name: name.to_owned() },
            size: chunks as u64 * u64::from(chunk.size),
            chunk_size: None,
            chunks: vec![chunk; chunks],
            mime_type: None,
            checksum: None,
            client_modified_at: None,
            executable: false,
        };
        let upload = self.run(ann, create).expect("it opens").upload;
        let complete = upload::Complete { upload, computed: None, declared: None };
        match self.run(ann, complete).expect("its chunks are stored").result {
            CommitResult::Committed(view) => match view.id {
                ItemId::File(file) => file,
                ItemId::Folder(_) => panic!("a folder"),
            },
            CommitResult::Conflicted(..) => panic!("a conflict"),
        }
    }

    /// Starts to copy a folder with one infected file among six.
    fn start_large_copy(&mut self) -> JobId {
        let folder = self.tree.folder(None, "top");
        for n in [MARKED, 1, 2, 3, 4, 5] {
            self.tree.file(Some(folder), &(200 - n).to_string(), n);
        }
        self.drain();
        let (item, to) = (ItemId::Folder(folder), self.tree.place(None));
        let operation = SubtreeOperation::Copy { item, to, name: Some("copy".to_owned()) };
        let start = Subtree { operation, rows: 2, idempotency_key: None };
        match self.run(self.tree.fixture.ann, start) {
            Ok(SubtreeOutput::Started(job)) => job,
            other => panic!("no job: {other:?}"),
        }
    }
}

#[test]
fn nothing_is_queued_until_the_job_finds_existing_files() {
    let mut scans = Scans::off();
    let files = [1, 2, MARKED].map(|n| scans.tree.file(None, &n.to_string(), n));
    scans.replace(scans.tree.fixture.ann, files[2], 3);
    assert_eq!(scans.count::<QueuedScans>(), 0);
    assert_eq!(scans.state_of(ScanSubject::Version(files[0], 1)), None);
    assert!(matches!(scans.on_node(1, StartScan { again: false }), Err(Refusal::Invalid { .. })));
    scans.enable();
    assert_eq!(scans.state(files[0], 1).status, None);
    scans.drain();
    assert_eq!((scans.scanned, scans.listed()), (4, vec![(files[2], 1)]));
    assert!(scans.state(files[2], 1).is_withheld && !scans.state(files[2], 2).is_withheld);
    for (again, scanned) in [(false, 4), (true, 7)] {
        scans.on_node(1, StartScan { again }).unwrap();
        scans.drain();
        assert_eq!(scans.scanned, scanned);
    }
    assert_eq!((scans.events("file.infected"), scans.events("antivirus.enabled")), (1, 1));
}

#[test]
fn only_a_node_at_the_newest_level_turns_scanning_on() {
    let enable = || EnableScanner { settings: settings() }.into_command();
    let refused = Fixture::at_first_level().run_node(enable());
    assert!(matches!(refused, Err(Refusal::LevelTooLow { needed: 6, .. })), "{refused:?}");
    let mut fixture = Fixture::new();
    assert_eq!(fixture.run(fixture.root, enable()), Err(Refusal::WrongCaller));
    for (address, is_valid) in [("a".repeat(512), true), ("a".repeat(513), false)] {
        let settings = super::ScannerSettings { address, ..settings() };
        assert_eq!(fixture.run_node(EnableScanner { settings }.into_command()).is_ok(), is_valid);
    }
}

#[test]
fn equal_content_is_scanned_once_and_each_version_is_reported() {
    let mut scans = Scans::enabled();
    let first = scans.tree.file(None, "a", MARKED);
    let (second, copy) = (scans.tree.file(None, "b", MARKED), scans.copy(first, "c"));
    let tasks = scans.claim(1);
    assert_eq!((tasks.len(), scans.claim(2).len(), scans.has_claimable()), (1, 0, false));
    scans.scan(1, &tasks[0]);
    assert!(scans.state(copy, 1).is_withheld, "before its own entry is handled");
    scans.record(1, &tasks[0], ScanResult::Infected("A repeated command".to_owned()));
    let later = scans.copy(copy, "d");
    scans.drain();
    assert_eq!(scans.listed(), [first, second, copy, later].map(|file| (file, 1)));
    assert_eq!((scans.scanned, scans.events("file.infected")), (1, 4));
    assert_eq!(scans.state(later, 1).status, infected());

    let clean = scans.tree.file(None, "e", 1);
    scans.drain();
    scans.copy(clean, "f");
    assert_eq!((scans.count::<QueuedScans>(), scans.count::<ScanClaims>()), (0, 0));
}

#[test]
fn equal_manifests_share_a_verdict_that_goes_with_their_chunks() {
    let mut scans = Scans::enabled();
    let small = scans.tree.file(None, "small", MARKED);
    let files = [("a", 129), ("b", 129), ("c", 130)];
    let files = files.map(|(name, chunks)| scans.upload_repeated(name, MARKED, chunks));
    assert!(matches!(scans.content(files[0], 1), Some(Content::Paged(_))));
    scans.drain();
    assert_eq!((scans.scanned, scans.count::<ManifestKeys>(), scans.listed().len()), (3, 3, 4));
    for file in files.into_iter().chain([small]) {
        assert_eq!(scans.count::<ContentScans>(), 3);
        let purge = ItemCommand::Purge { item: ItemId::File(file) };
        scans.tree.run(scans.tree.fixture.ann, purge).unwrap();
        scans.collect_garbage();
    }
    assert_eq!(scans.count::<ContentScans>() + scans.count::<ManifestKeys>(), 0);
    assert_eq!(scans.count::<InfectedVersions>(), 0);
}

#[test]
fn another_node_takes_over_only_after_the_lease() {
    let mut scans = Scans::enabled();
    let file = scans.tree.file(None, "a", MARKED);
    let task = scans.claim(1).remove(0);
    let almost = SCAN_LEASE - Duration::from_secs(1);
    for renewer in [1, 2] {
        scans.tree.fixture.pass(almost);
        scans.on_node(renewer, RenewScans { tickets: vec![task.ticket] }).unwrap();
        assert_eq!(scans.claim(2), []);
    }
    scans.tree.fixture.pass(Duration::from_secs(1));
    assert_eq!(scans.claim(2).len(), 1, "only the holder's renewal counts");
    // The first node's failure does not end the new claim, but its verdict counts.
    scans.record(1, &task, ScanResult::Failed);
    scans.tree.fixture.pass(RETRY_PAUSE);
    assert!(!scans.has_claimable());
    scans.scan(1, &task);
    scans.record(2, &task, ScanResult::Clean);
    assert_eq!(scans.state(file, 1).status, infected());
}

#[test]
fn a_stalled_claim_ends_without_log_time_unless_it_was_renewed() {
    let mut scans = Scans::enabled();
    scans.tree.file(None, "a", 1);
    let task = scans.claim(1).remove(0);
    let see = |scans: &Scans| {
        let claims = raft_schema::table::all::<ScanClaims>(&scans.tree.fixture.tables, &());
        EndStalledScans { claims: claims.unwrap() }
    };
    let outdated = see(&scans);
    scans.tree.fixture.pass(Duration::from_secs(1));
    scans.on_node(1, RenewScans { tickets: vec![task.ticket] }).unwrap();
    scans.on_node(2, outdated).unwrap();
    assert_eq!(scans.claim(2), []);
    scans.on_node(2, see(&scans)).unwrap();
    assert_eq!(scans.claim(2), [task]);
}

#[test]
fn failures_end_as_not_scanned_and_outages_use_no_attempt() {
    let mut scans = Scans::enabled();
    let file = scans.tree.file(None, "a", 1);
    let outages = vec![ScanResult::Returned; 5];
    for result in [outages, vec![ScanResult::Failed; ATTEMPTS_MAX as usize]].concat() {
        assert_eq!(scans.state(file, 1).status, None);
        let task = scans.claim(1).remove(0);
        scans.record(1, &task, result.clone());
        scans.record(1, &task, result);
        assert!(!scans.has_claimable());
        scans.tree.fixture.pass(RETRY_PAUSE);
    }
    let state = scans.state(file, 1);
    assert_eq!(state.status, Some(ScanStatus::NotScanned(NotScannedCause::Failed)));
    assert!(!state.needs_request(true) && !scans.has_claimable());
    scans.tree.fixture.pass(Duration::from_secs(3_600));
    scans.request(file, false);
    scans.drain();
    assert_eq!(scans.state(file, 1).status, Some(ScanStatus::Clean));
}

#[test]
fn the_policy_decides_only_about_content_that_is_not_scanned() {
    for (result, withheld) in [
        (ScanResult::Returned, [false, true]),
        (ScanResult::TooLarge, [false, true]),
        (ScanResult::Encrypted, [false, true]),
        (ScanResult::Clean, [false, false]),
        (ScanResult::Infected("a\r\nb".to_owned()), [true, true]),
    ] {
        let mut scans = Scans::enabled();
        let (file, root) = (scans.tree.file(None, "a", 1), scans.tree.fixture.root);
        let empty = scans.upload_repeated("empty", 1, 0);
        let task = scans.claim(1).remove(0);
        scans.record(1, &task, result.clone());
        let found = [UnscannedFiles::Allow, UnscannedFiles::Refuse].map(|unscanned_files| {
            scans.run(root, SetScanPolicy { unscanned_files }).unwrap();
            scans.state(file, 1).is_withheld
        });
        assert_eq!(found, withheld, "{result:?}");
        assert!(!scans.state(empty, 1).is_withheld);
        assert!(scans.list().iter().all(|found| found.signature == "a  b"));
    }
}

#[test]
fn a_clean_verdict_ages_with_newer_signatures_and_a_rescan_lists_every_copy() {
    let mut scans = Scans::enabled();
    let (file, other) = (scans.tree.file(None, "a", 50), scans.tree.file(None, "b", 1));
    let copy = scans.copy(file, "c");
    scans.drain();
    scans.report(1, None, 2);
    assert!(!scans.state(file, 1).is_aged, "it is recent");
    scans.tree.fixture.pass(DAY);
    scans.report(1, None, 1);
    assert!(!scans.state(file, 1).is_aged, "the signatures are the same");
    scans.report(2, None, 2);
    let state = scans.state(file, 1);
    assert!(state.is_aged && state.needs_request(false) && !state.is_withheld);
    scans.request(file, false);
    assert!(!scans.state(file, 1).needs_request(false));
    scans.signatures = (2, 50);
    scans.drain();
    assert_eq!((scans.listed(), scans.scanned), (vec![(file, 1), (copy, 1)], 3));
    assert!(scans.state(other, 1).is_aged, "the job leaves it to a read");
}

#[test]
fn awaited_and_outside_files_come_first_and_large_ones_have_their_own_lanes() {
    let mut scans = Scans::off();
    let [old, awaited] = [1, 2].map(|n| scans.tree.file(None, &n.to_string(), n));
    scans.enable();
    let job = scans.on_node(1, StartScan { again: false }).unwrap();
    let lease = claim(&mut scans.tree, job);
    finish(&mut scans.tree, lease);
    let Fixture { ann, share, .. } = scans.tree.fixture;
    let place = scans.tree.place(None);
    let mut content = scans.tree.content(9);
    (content.size, content.chunks[0].size) = (SMALL_BYTES_MAX + 1, SMALL_BYTES_MAX as u32 + 1);
    let destination = FileDestination::New { place, name: "large".to_owned() };
    scans
        .tree
        .run(ann, ItemCommand::CommitFile { file: NewFile { destination, content } })
        .unwrap();
    let new = scans.tree.file(None, "new", 3);
    let guest = scans.tree.fixture.guest(ann, "gina");
    scans.tree.fixture.join(share, guest, Role::Contributor);
    scans.replace(guest, new, 4);
    assert!(scans.state(new, 2).is_from_outsider && !scans.state(new, 1).is_from_outsider);
    assert!(scans.state(awaited, 1).needs_request(true));
    scans.request(awaited, true);
    assert!(!scans.state(awaited, 1).needs_request(true));

    let order = Vec::from_iter(scans.claim(1).iter().map(|task| task.ticket.subject));
    let expected = [(new, 2), (awaited, 1), (new, 1), (old, 1)];
    assert_eq!(order, expected.map(|(file, number)| ScanSubject::Version(file, number)));
    let large = scans.on_node(1, ClaimScans { size: ScanSize::Large, limit: 8 }).unwrap();
    assert_eq!(Vec::from_iter(large.iter().map(|task| task.size)), [SMALL_BYTES_MAX + 1]);
    scans.tree.check();
}

#[test]
fn the_content_of_a_conflict_is_scanned_and_withheld() {
    let mut scans = Scans::enabled();
    let file = scans.tree.file(None, "a", 1);
    let stale = FileDestination::Replace { file, base: Some(VersionId::from(1)) };
    let outcome = scans.tree.commit(scans.tree.fixture.bob, stale, MARKED);
    let Ok(CommandOutput::Conflicted { conflict, .. }) = outcome else { panic!("{outcome:?}") };
    scans.drain();
    assert!(scans.state_of(ScanSubject::Conflict(conflict)).unwrap().is_withheld);
    assert_eq!((scans.events("file.infected"), scans.listed()), (1, vec![]));
}

#[test]
fn a_staged_copy_is_listed_also_if_scanning_is_turned_on_meanwhile() {
    for is_on in [true, false] {
        let mut scans = if is_on { Scans::enabled() } else { Scans::off() };
        let job = scans.start_large_copy();
        let lease = claim(&mut scans.tree, job);
        while scans.count::<raft_schema::table::job::StagedReferences>() < 2 {
            scans.on_node(1, Step { lease, rows: 2 }).unwrap();
        }
        scans.enable();
        let walk = scans.on_node(1, StartScan { again: false }).unwrap();
        let walk = claim(&mut scans.tree, walk);
        finish(&mut scans.tree, walk);
        scans.drain();
        let paths = Vec::from_iter(scans.list().into_iter().map(|found| found.path));
        assert_eq!(paths, ["/top/100", "/copy/100"], "{is_on}");
    }
}

#[test]
fn infected_content_stays_withheld_while_scanning_is_off() {
    let mut scans = Scans::enabled();
    let (bad, good) = (scans.tree.file(None, "a", MARKED), scans.tree.file(None, "b", 1));
    scans.drain();
    let pending = scans.tree.file(None, "c", MARKED + 1);
    let task = scans.claim(1).remove(0);
    scans.on_node(1, DisableScanner {}).unwrap();
    scans.record(1, &task, ScanResult::Clean);
    assert_eq!(scans.count::<QueuedScans>() + scans.count::<ScanClaims>(), 0);
    let copy = scans.copy(bad, "d");
    assert!(scans.state(copy, 1).is_withheld && !scans.state(copy, 1).needs_request(true));
    assert_eq!([good, pending].map(|it| scans.state_of(ScanSubject::Version(it, 1))), [None, None]);
    assert_eq!(scans.listed(), [(bad, 1), (copy, 1)]);
    scans.enable();
    scans.drain();
    assert_eq!(scans.listed(), [(bad, 1), (pending, 1), (copy, 1)]);
}

#[test]
fn the_scanner_is_down_only_if_no_node_can_scan() {
    let mut scans = Scans::enabled();
    let is_down = |scans: &Scans| query::is_down(&scans.tree.fixture.tables).unwrap();
    assert!(!is_down(&scans));
    for (node, error, expected) in [(1, Some("refused"), true), (2, None, false)] {
        scans.report(node, error, 1);
        assert_eq!(is_down(&scans), expected);
    }
    scans.report(2, Some("refused"), 1);
    assert!(is_down(&scans));
    scans.enable();
    assert!(!is_down(&scans), "other settings may work");
}
