//! Most tests deliver the events themselves, in the form of `ReadDirectoryChangesW`.

use std::collections::{BTreeMap, VecDeque};
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use api_sync::native::host;
use api_sync_engine::host::{EventSource, WatchEvent, WatchEventKind, WatchId};
use api_sync_engine::local::filter::Selection;
use api_sync_engine::local::index::{Index, Listing};
use api_sync_engine::local::scan::{Scan, scan};
use api_sync_engine::local::watcher::Watcher;
use futures_util::future::BoxFuture;
use node_base::NamePolicy;
use proptest::prelude::*;

const POLICY: NamePolicy = NamePolicy::Portable;
const ADDED: WatchEventKind = WatchEventKind::Created;
const MODIFIED: WatchEventKind = WatchEventKind::Written;
const REMOVED: WatchEventKind = WatchEventKind::Removed;
const FOLDERS: [&str; 4] = ["", "a", "a/b", "c"];

#[derive(Default)]
struct ScriptedSource(Mutex<Vec<WatchEvent>>);

impl EventSource for ScriptedSource {
    fn is_late(&self) -> bool {
        true
    }

    fn watch(&self, _folder: &Path) -> io::Result<WatchId> {
        Ok(WatchId(0))
    }

    fn unwatch(&self, _watch: WatchId) {}

    fn drain(&self) -> Vec<WatchEvent> {
        std::mem::take(&mut self.0.lock().unwrap())
    }

    fn ready(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {})
    }
}

/// A scanned folder with the file `a/b/x`, whose watcher gets no events from the system.
struct Fixture {
    home: tempfile::TempDir,
    root: PathBuf,
    watcher: Arc<Watcher>,
    index: Index,
    source: Arc<ScriptedSource>,
    listings: BTreeMap<String, Listing>,
}

impl Fixture {
    fn new() -> Self {
        let home = tempfile::tempdir().unwrap();
        let root = host().absolute(home.path()).unwrap().join("root");
        FOLDERS.iter().for_each(|path| fs::create_dir(root.join(path)).unwrap());
        fs::write(root.join("a/b/x"), "1").unwrap();
        for path in FOLDERS {
            host().files().set_modified(&root.join(path), 0).unwrap();
        }
        let source = Arc::<ScriptedSource>::default();
        let watcher = Arc::new(Watcher::with_source(host(), POLICY, source.clone()));
        let index =
            Index::new(host(), root.clone(), POLICY, Selection::default(), Some(watcher.clone()));
        let mut fixture = Self { home, root, watcher, index, source, listings: BTreeMap::new() };
        assert_eq!(fixture.refresh(), FOLDERS);
        fixture
    }

    fn deliver(&self, kind: WatchEventKind, path: &str) {
        let event =
            WatchEvent { folder: WatchId(0), name: path.into(), is_folder: false, kind, rename: 0 };
        self.source.0.lock().unwrap().push(event);
    }

    /// Returns the folders that were listed.
    fn refresh(&mut self) -> Vec<String> {
        let listings = self.index.refresh(&mut |_, _| true).unwrap().listings;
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
    it.deliver(WatchEventKind::Overflow, "");
    assert!(it.watcher.news().is_loss);
    assert_eq!(it.refresh(), FOLDERS);
    (0..16_384).for_each(|name| it.deliver(REMOVED, &name.to_string()));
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
    let before = host().seen(&file).unwrap().ctime_ms;
    while host().seen(&file).unwrap().ctime_ms == before {
        fs::write(&file, "2").unwrap();
    }
    assert!(it.refresh().is_empty());
    it.deliver(MODIFIED, "a/b/x");
    for until in [before, host().seen(&file).unwrap().ctime_ms] {
        it.refresh();
        assert_eq!(it.index.list("a/b").unwrap().scan.listed_until, Some(until));
    }
}

#[cfg(unix)]
#[test]
fn an_event_under_an_alias_counts_for_the_real_folder() {
    let mut it = Fixture::new();
    std::os::unix::fs::symlink("a", it.root.join("A~1")).unwrap();
    it.watcher.begin(&Selection::new(&[], &["a".to_owned()]).unwrap());
    it.deliver(MODIFIED, "A~1/b/x");
    assert_eq!(it.refresh(), ["a/b"]);
}

#[test]
fn a_moved_root_is_noticed_without_an_event() {
    let it = Fixture::new();
    let is_noticed = || (0..8).any(|_| it.watcher.has_changes());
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
        let full = scan(host(), &it.root, POLICY, &Selection::default()).unwrap();
        prop_assert_eq!(watched.tree, full.tree);
    }
}

#[test]
fn only_synced_paths_count() {
    let it = Fixture::new();
    let selection = Selection::new(&["target".to_owned()], &[]).expect("a valid glob");
    it.watcher.begin(&selection.without(vec![it.root.join(".state")]));
    for (path, counts) in [
        ("", true),
        ("a/plan.txt", true),
        ("a/target/deep/plan.o", false),
        ("a/.scaidrive-0123.part", false),
        (".scaidrive-trash/a", false),
        (".state/sync.redb", false),
    ] {
        it.deliver(MODIFIED, path);
        assert_eq!(it.watcher.news().is_change, counts, "{path}");
    }
}
