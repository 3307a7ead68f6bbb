//! Most tests deliver the events themselves, in the form of `ReadDirectoryChangesW`.
#![expect(clippy::disallowed_methods, reason = "the tests act as the user, on real files")]

use std::collections::{BTreeMap, VecDeque};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::UNIX_EPOCH;

use node_base::NamePolicy;
use notify::event::{CreateKind, Flag, ModifyKind, RemoveKind};
use notify::{Event, EventKind};
use proptest::prelude::*;

use super::{PATHS_MAX, POLLS_PER_CHECK, Watch, WatchState, Watcher, lock};
use crate::local::filter::Selection;
use crate::local::index::{Index, Listing};
use crate::local::scan::{Scan, scan};
use crate::local::{disk, platform};

const POLICY: NamePolicy = NamePolicy::Portable;
const ADDED: EventKind = EventKind::Create(CreateKind::Any);
const MODIFIED: EventKind = EventKind::Modify(ModifyKind::Any);
const REMOVED: EventKind = EventKind::Remove(RemoveKind::Any);
const FOLDERS: [&str; 4] = ["", "a", "a/b", "c"];

/// A scanned folder with the file `a/b/x`, whose watcher gets no events from the system.
struct Fixture {
    home: tempfile::TempDir,
    root: PathBuf,
    watcher: Arc<Watcher>,
    index: Index<Watcher>,
    listings: BTreeMap<String, Listing>,
}

impl Fixture {
    fn new() -> Self {
        let home = tempfile::tempdir().unwrap();
        let root = disk::absolute(home.path()).unwrap().join("root");
        FOLDERS.iter().for_each(|path| fs::create_dir(root.join(path)).unwrap());
        fs::write(root.join("a/b/x"), "1").unwrap();
        for path in FOLDERS {
            platform::open_for_times(&root.join(path)).unwrap().set_modified(UNIX_EPOCH).unwrap();
        }
        let watcher = Arc::new(Watcher::new(POLICY).unwrap());
        let root_inode = disk::stirred(&root).map(|(inode, _)| inode);
        *lock(&watcher.state) =
            WatchState { is_active: true, root: root.clone(), root_inode, ..WatchState::default() };
        let index = Index::new(root.clone(), POLICY, Selection::default(), Some(watcher.clone()));
        let mut fixture = Self { home, root, watcher, index, listings: BTreeMap::new() };
        assert_eq!(fixture.refresh(), FOLDERS);
        fixture
    }

    fn deliver(&self, kind: EventKind, path: &str) {
        let event = Event::new(kind).add_path(self.root.join(path));
        lock(&self.watcher.state).record(&self.root, POLICY, &event);
    }

    /// Returns the folders that were listed.
    fn refresh(&mut self) -> Vec<String> {
        let listings = self.index.refresh(&mut |_, _| true).unwrap().listings;
        // A full scan may have started a real watch.
        *lock(&self.watcher.watch) = None;
        self.listings.extend(listings.clone());
        listings.into_keys().collect()
    }
}

#[test]
fn only_folders_with_events_are_listed_until_events_are_lost() {
    let mut it = Fixture::new();
    assert!(it.refresh().is_empty());
    fs::write(it.root.join("a/b/y"), "2").unwrap();
    it.deliver(ADDED, "a/b/y");
    assert_eq!(it.refresh(), ["a/b"]);
    let overflow = Event::new(EventKind::Other).set_flag(Flag::Rescan);
    lock(&it.watcher.state).record(&it.root, POLICY, &overflow);
    assert!(it.watcher.news().is_loss);
    assert_eq!(it.refresh(), FOLDERS);
    (0..PATHS_MAX).for_each(|name| it.deliver(REMOVED, &name.to_string()));
    assert_eq!(it.refresh(), FOLDERS);
    assert!(it.refresh().is_empty());
}

#[test]
fn an_event_in_an_unknown_folder_causes_a_full_scan_unless_that_was_removed() {
    let mut it = Fixture::new();
    it.deliver(MODIFIED, "c/gone/x");
    it.deliver(REMOVED, "c/gone");
    assert_eq!(it.refresh(), ["c"]);
    it.deliver(MODIFIED, "c/gone/x");
    assert_eq!(it.refresh(), FOLDERS);
}

#[test]
fn both_ends_of_a_move_are_listed_after_the_event_of_one() {
    for (kind, path) in [(REMOVED, "a/b/x"), (ADDED, "c/x")] {
        let mut it = Fixture::new();
        fs::rename(it.root.join("a/b/x"), it.root.join("c/x")).unwrap();
        it.deliver(kind, path);
        assert_eq!(it.refresh(), ["a/b", "c"]);
    }
}

#[test]
fn a_folder_that_was_away_is_listed_with_its_subfolders() {
    let mut it = Fixture::new();
    it.deliver(REMOVED, "a");
    it.deliver(ADDED, "a");
    assert_eq!(it.refresh(), ["", "a", "a/b"]);
}

#[test]
fn a_late_event_still_marks_the_edit_as_unseen() {
    let mut it = Fixture::new();
    let file = it.root.join("a/b/x");
    let before = disk::seen(&file).unwrap().noted;
    while disk::seen(&file).unwrap().noted == before {
        fs::write(&file, "2").unwrap();
    }
    assert!(it.refresh().is_empty());
    it.deliver(MODIFIED, "a/b/x");
    for until in [before, disk::seen(&file).unwrap().noted] {
        it.refresh();
        assert_eq!(it.index.list("a/b").unwrap().scan.listed_until, Some(until));
    }
}

#[cfg(unix)]
#[test]
fn an_event_under_an_alias_counts_for_the_real_folder() {
    let mut it = Fixture::new();
    std::os::unix::fs::symlink("a", it.root.join("A~1")).unwrap();
    lock(&it.watcher.state).selection = Selection::new(&[], &["a".to_owned()]).unwrap();
    it.deliver(MODIFIED, "A~1/b/x");
    assert_eq!(it.refresh(), ["a/b"]);
}

#[test]
fn a_moved_root_is_noticed_without_an_event() {
    let it = Fixture::new();
    let is_noticed = || (0..POLLS_PER_CHECK).any(|_| it.watcher.is_stirred());
    assert!(!is_noticed());
    fs::rename(&it.root, it.home.path().join("moved")).unwrap();
    assert!(is_noticed() && it.watcher.is_full());
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 64,
        rng_seed: proptest::test_runner::RngSeed::Fixed(1),
        ..ProptestConfig::default()
    })]

    #[test]
    fn the_index_equals_a_full_scan_once_all_events_have_arrived(
        steps in prop::collection::vec((0..7, "[abc](/[bx]){0,2}", "[abcd](/[bx])?"), 1..40),
    ) {
        let (mut it, mut late) = (Fixture::new(), VecDeque::new());
        for (at, (action, path, other)) in steps.iter().enumerate() {
            let file = it.root.join(path);
            match action {
                0 if fs::write(&file, vec![0; at]).is_ok() => late.push_back((MODIFIED, path)),
                1 if fs::create_dir(&file).is_ok() => late.push_back((ADDED, path)),
                2 if fs::remove_dir_all(&file).is_ok() => late.push_back((REMOVED, path)),
                3 | 4 if fs::rename(&file, it.root.join(other)).is_ok() => {
                    late.extend([(REMOVED, path), (ADDED, other)]);
                }
                5 => late.pop_front().into_iter().for_each(|(kind, path)| it.deliver(kind, path)),
                6 => drop(it.refresh()),
                _ => {}
            }
        }
        late.into_iter().for_each(|(kind, path)| it.deliver(kind, path));
        it.refresh();
        let mut watched = Scan::default();
        it.index.folders().for_each(|path| watched.absorb(it.listings[path].scan.clone()));
        prop_assert_eq!(watched.tree, scan(&it.root, POLICY, &Selection::default()).unwrap().tree);
    }
}

#[test]
fn only_synced_paths_count() {
    let mut selection = Selection::new(&["target".to_owned()], &[]).expect("a valid glob");
    selection.own = vec!["/team/.state".into()];
    let state = WatchState { selection, ..WatchState::default() };
    for (path, counts) in [
        ("/team", true),
        ("/team/a/plan.txt", true),
        ("/elsewhere/plan.txt", true),
        ("/team/a/target/deep/plan.o", false),
        ("/team/a/.scaidrive-0123.part", false),
        ("/team/.scaidrive-trash/a", false),
        ("/team/.state/sync.redb", false),
    ] {
        let found = state.is_synced(Path::new("/team"), NamePolicy::Portable, Path::new(path));
        assert_eq!(found, counts, "{path}");
    }
}

#[test]
fn a_deletion_in_a_subfolder_is_reported_also_by_a_renewed_watch() {
    let folder = tempfile::tempdir().expect("a folder");
    let root = disk::absolute(folder.path()).expect("it exists");
    disk::make_folder(&root.join("a")).expect("made");
    let watcher = Watcher::new(NamePolicy::Portable).expect("it cannot fail");
    for name in ["a/first", "a/second"] {
        disk::write_private(&root.join(name), b"x").expect("written");
        assert_eq!(watcher.begin(&Selection::default()), None);
        assert!(watcher.watch("", &root));
        assert!(watcher.end() && !watcher.is_full());
        disk::remove_private(&root.join(name)).expect("removed");
        let is_reported = (0..6_000).any(|_| {
            std::thread::sleep(std::time::Duration::from_millis(10));
            watcher.news().is_loss
        });
        assert!(is_reported && watcher.is_stirred(), "{name}");
        *lock(&watcher.watch) = None;
        watcher.forget();
    }
}
