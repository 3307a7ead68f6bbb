//! The actions of a running folder, and stopping it during a transfer.

use std::fs;
use std::sync::Arc;

use api_sync_engine::failure::{Exit, Failure};
use api_sync_engine::folder::{
    Action, IgnorePatterns, Keep, Report, SkipCause, SyncState, actions, describe, evict, selection,
};
use api_sync_engine::reconcile::outcome::HeldDeletions;
use api_sync_engine::reconcile::pair::{FilterChange, Pair};
use api_sync_engine::reconcile::sync;
use node_base::{Duration, Timestamp};

use super::{Person, Share, assert_synced, noise};

/// A folder whose rounds the test runs one by one.
struct Driven {
    ann: Person,
    share: Share,
    pair: Pair,
    held: HeldDeletions,
}

impl Driven {
    async fn new(files: &[&str]) -> Self {
        let share = Share::new().await;
        let ann = Person::new(&share);
        files.iter().for_each(|path| ann.write(path, path.as_bytes()));
        ann.sync().await;
        let pair = Pair { filters: FilterChange::default(), ..ann.pair() };
        Self { ann, share, pair, held: HeldDeletions::default() }
    }

    async fn round(&mut self) -> Report {
        let outcome = sync::once(&self.ann.engine(), &self.pair, &self.ann.state()).await;
        let (outcome, mut report) = (outcome.expect("it runs"), Report::default());
        let others = || Ok(vec![self.ann.path("outer/other")]);
        evict::run(&self.ann.engine(), &self.pair, &self.ann.state(), others)
            .await
            .expect("it runs");
        describe::outcome(&mut report, &self.pair, &outcome);
        self.held = outcome.held;
        report
    }

    fn act(&mut self, action: Action) -> Result<(), Exit> {
        let (state, now) = (self.ann.state(), Timestamp::from_millis(0));
        let result = actions::perform(&action, &mut self.pair, &state, &mut self.held, now);
        result.map_err(|failure: Failure| failure.exit)
    }

    fn delete(&self, path: &str) {
        fs::remove_file(self.ann.path(path)).expect("removed");
    }

    fn uncheck(&self, paths: &[&str]) {
        let paths: Vec<String> = paths.iter().map(|path| (*path).to_owned()).collect();
        selection::store(&self.ann.state(), None, Some(&paths)).expect("stored");
    }

    fn local(&self) -> Vec<String> {
        self.ann.files().into_keys().collect()
    }

    fn on_server(&self) -> Vec<String> {
        self.share.files().into_keys().collect()
    }
}

#[tokio::test]
async fn a_confirmation_covers_only_the_deletions_that_the_user_saw() {
    let mut folder = Driven::new(&["a"]).await;
    folder.delete("a");
    folder.round().await;
    folder.ann.write("b", b"b");
    let seen = folder.round().await.held.expect("held").id;
    assert_eq!(folder.act(Action::ApplyDeletions { id: seen.clone() }), Ok(()));
    folder.delete("b");
    let both = folder.round().await.held.expect("held");
    assert_eq!(folder.on_server(), ["a", "b"]);
    assert_eq!(folder.act(Action::ApplyDeletions { id: seen }), Err(Exit::Conflict));
    for expected in [Ok(()), Err(Exit::Conflict)] {
        assert_eq!(folder.act(Action::ApplyDeletions { id: both.id.clone() }), expected);
    }
    assert_eq!((folder.round().await.held, folder.on_server().len()), (None, 0));
}

#[tokio::test]
async fn restoring_brings_back_only_the_held_files() {
    let mut folder = Driven::new(&["a", "d/b"]).await;
    folder.delete("a");
    fs::remove_dir_all(folder.ann.path("d")).expect("removed");
    folder.round().await;
    folder.ann.write("c", b"c");
    let id = folder.round().await.held.expect("held").id;
    folder.share.delete("c");
    assert_eq!(folder.act(Action::RestoreDeletions { id }), Ok(()));
    assert_eq!(folder.round().await.held, None);
    assert_synced(&folder.ann, &folder.share);
    assert_eq!(folder.on_server(), ["a", "d/b"]);
}

#[tokio::test]
async fn the_files_of_a_missing_disk_cannot_be_deleted() {
    let mut folder = Driven::new(&["a"]).await;
    fs::rename(&folder.pair.root, folder.ann.home.path().join("away")).expect("moved");
    fs::create_dir(&folder.pair.root).expect("created");
    let report = folder.round().await;
    assert_eq!(report.state, SyncState::Missing);
    let id = report.held.expect("held").id;
    assert_eq!(folder.act(Action::ApplyDeletions { id }), Err(Exit::Conflict));
    folder.pair.memory.confirmed = folder.held.ids.clone();
    folder.round().await;
    assert_eq!(folder.on_server(), ["a"]);
}

#[tokio::test]
async fn a_resolved_conflict_keeps_the_identity_of_the_original_and_loses_no_content() {
    for (keep, kept, files) in
        [(Keep::Original, "theirs", 1), (Keep::Copy, "mine", 1), (Keep::Both, "theirs", 2)]
    {
        let mut folder = Driven::new(&["x.txt"]).await;
        let id = |it: &Driven| it.ann.state().base().expect("read")["x.txt"].id().to_owned();
        let before = id(&folder);
        folder.ann.write("x.txt", b"mine");
        folder.share.write("x.txt", b"theirs");
        let conflict = folder.round().await.conflicts.remove(0);
        assert!(conflict.is_own && conflict.path == "x.txt", "{conflict:?}");
        assert_eq!(folder.act(Action::Resolve { copy: conflict.copy.clone(), keep }), Ok(()));
        let trash = folder.pair.trash.join("1970-01-01 00.00.00");
        let trashed = ["x.txt", &conflict.copy].map(|name| trash.join(name).exists());
        assert_eq!(trashed, [keep == Keep::Copy, keep != Keep::Both]);
        assert_eq!(folder.round().await.conflicts, []);
        assert_eq!((id(&folder), folder.on_server().len()), (before, files), "{keep:?}");
        assert_eq!(folder.ann.files()["x.txt"], kept.as_bytes());
        assert_synced(&folder.ann, &folder.share);
    }
}

#[cfg(unix)]
#[tokio::test]
async fn keeping_a_large_copy_keeps_the_permissions_of_the_original() {
    use std::os::unix::fs::PermissionsExt;
    let (mut folder, content) = (Driven::new(&["x"]).await, noise(1, (2 << 20) + 5));
    let (copy, path) = ("x (conflict of other 1)".to_owned(), folder.ann.path("x"));
    folder.ann.write(&copy, &content);
    fs::set_permissions(&path, PermissionsExt::from_mode(0o4750)).expect("set");
    assert_eq!(folder.act(Action::Resolve { copy, keep: Keep::Copy }), Ok(()));
    assert_eq!(fs::metadata(&path).expect("there").permissions().mode() & 0o7777, 0o750);
    assert!(folder.ann.files()["x"] == content);
}

#[tokio::test]
async fn a_copy_whose_original_is_gone_is_not_deleted() {
    let copy = "x (conflict of other 2026-01-01 00.00.00)";
    let mut folder = Driven::new(&[copy]).await;
    let resolve = |keep| Action::Resolve { copy: copy.to_owned(), keep };
    assert_eq!(folder.act(resolve(Keep::Original)), Err(Exit::NotFound));
    assert_eq!(folder.act(resolve(Keep::Copy)), Ok(()));
    assert_eq!(folder.ann.files().into_keys().collect::<Vec<_>>(), ["x"]);
}

#[cfg(unix)]
#[tokio::test]
async fn skipped_items_have_a_reason_and_can_be_renamed_or_ignored() {
    let mut folder = Driven::new(&["closed/old", "taken"]).await;
    folder.share.deny("closed", "CREATE");
    for path in ["closed/new", "what?", "*"] {
        folder.ann.write(path, b"new");
    }
    std::os::unix::fs::symlink("..", folder.ann.path("link")).expect("linked");
    let report = folder.round().await;
    let found = report.skipped.iter().map(|it| (&*it.path, it.cause, it.proposed_name.as_deref()));
    let expected = [
        ("closed/new", SkipCause::NotAllowed, None),
        ("*", SkipCause::NameNotAllowed, Some("_")),
        ("what?", SkipCause::NameNotAllowed, Some("what_")),
        ("link", SkipCause::Link, None),
    ];
    assert_eq!((report.state, found.collect()), (SyncState::UpToDate, expected.to_vec()));
    for (path, name, expected) in [
        ("what?", "../out", Err(Exit::Usage)),
        ("what?", "why?", Err(Exit::Usage)),
        ("what?", "taken", Err(Exit::Conflict)),
        ("../state", "x", Err(Exit::NotFound)),
        ("link/state", "x", Err(Exit::NotFound)),
        ("what?", "what", Ok(())),
    ] {
        let action = Action::Rename { path: path.to_owned(), name: name.to_owned() };
        assert_eq!(folder.act(action), expected, "{path} to {name}");
    }
    for path in ["closed/new", "*", "link"] {
        assert_eq!(folder.act(Action::Ignore { path: path.to_owned() }), Ok(()));
    }
    assert_eq!(folder.round().await.skipped, []);
    assert_eq!(folder.on_server(), ["closed/old", "taken", "what"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stop_ends_stalled_transfers_keeps_finished_ones_and_releases_the_state() {
    let mut folder = Driven::new(&["kept", "old"]).await;
    folder.delete("old");
    folder.share.write("film", &noise(2, 1 << 20));
    folder.share.write("letter", b"x");
    folder.share.stall_download("film");
    let (engine, state) = (folder.ann.engine(), folder.ann.state());
    let mut round = sync::once(&engine, &folder.pair, &state);
    while engine.file_progress() != (1, 2) {
        assert!(engine.world.within(Duration::from_millis(10), &mut round).await.is_err());
    }
    assert!(engine.world.stop(round).await.is_none_or(|result| result.is_err()));
    engine.world.close().await;
    assert!(state.base().expect("read").contains_key("letter"));
    assert!(Arc::into_inner(state).is_some());
    assert_eq!(folder.on_server(), ["film", "kept", "letter", "old"]);
    folder.share.proxy.clear_faults();
    folder.round().await;
    assert_synced(&folder.ann, &folder.share);
}

#[tokio::test]
async fn an_unchecked_folder_frees_only_verified_files_and_stays_unchecked_when_it_moves() {
    let mut folder = Driven::new(&["a/v/edited", "a/v/deep/same", "a/w/same", "a/x"]).await;
    folder.ann.write("a/v/edited", b"A/V/EDITED");
    folder.ann.write("a/v/new", b"new");
    folder.uncheck(&["a/v", "a/w"]);
    folder.round().await;
    assert_eq!(folder.local(), ["a/v/edited", "a/v/new", "a/x"]);
    assert!(!folder.ann.path("a/w").exists());
    folder.share.rename("a", "b");
    folder.round().await;
    folder.ann.rename("b", "c");
    folder.round().await;
    folder.share.rename("c/v", "films");
    folder.share.rename("c/w", "c/z");
    folder.round().await;
    assert_eq!(folder.local(), ["c/v/edited", "c/v/new", "c/x"]);
    let exclude = folder.ann.state().filters().expect("read").exclude;
    assert_eq!(exclude, ["/c/v", "/films", "/c/z"]);
    fs::remove_dir_all(folder.ann.path("c/v")).expect("removed");
    folder.uncheck(&[]);
    folder.round().await;
    assert_eq!(folder.on_server(), ["c/x", "c/z/same", "films/deep/same", "films/edited"]);
    assert_synced(&folder.ann, &folder.share);
}

#[tokio::test]
async fn unchecking_keeps_the_files_whose_content_the_server_has_lost() {
    let mut folder = Driven::new(&["v/a", "v/b", "v/c", "x"]).await;
    // Only the file that is checked first is intact.
    let mut is_lost = false;
    folder.share.proxy.rewrite(move |line, body| {
        if line.ends_with("/manifest") {
            let mut manifest: serde_json::Value = serde_json::from_slice(body).expect("JSON");
            manifest["is_lost"] = std::mem::replace(&mut is_lost, true).into();
            *body = manifest.to_string().into();
        }
    });
    folder.uncheck(&["v"]);
    folder.round().await;
    assert_eq!(folder.local().iter().filter(|path| path.starts_with("v/")).count(), 2);
}

#[tokio::test]
async fn unchecking_removes_nothing_that_was_never_synced_or_is_in_another_synced_folder() {
    let mut folder = Driven::new(&["outer/other/d/x"]).await;
    folder.share.write("v/same", b"same");
    folder.ann.write("v/same", b"same");
    for overlapping in ["outer/other/d", "outer/other", "outer"] {
        folder.uncheck(&["v", overlapping]);
        folder.round().await;
        assert_eq!(folder.local(), ["outer/other/d/x", "v/same"]);
    }
}

#[tokio::test]
async fn a_folder_that_is_unchecked_deleted_and_checked_between_two_rounds_is_downloaded() {
    let mut folder = Driven::new(&["v/film", "x"]).await;
    folder.uncheck(&["v"]);
    fs::remove_dir_all(folder.ann.path("v")).expect("removed");
    folder.uncheck(&[]);
    folder.round().await;
    assert_eq!(folder.local(), ["v/film", "x"]);
}

#[tokio::test]
async fn a_file_that_is_ignored_deleted_and_included_between_two_rounds_is_downloaded() {
    let mut folder = Driven::new(&["d/a.log", "b.o", "x"]).await;
    let mut stored = Vec::new();
    for (device, shared) in [("*.log", "*.o"), ("", "")] {
        let read = IgnorePatterns::read(&folder.pair.host, &folder.pair.root, false, &stored);
        let (device, shared) = (device.to_owned(), Some(shared.to_owned()));
        stored = vec![device.clone()];
        let new = IgnorePatterns { device, shared, ..read.expect("read") };
        assert_eq!(folder.act(Action::SetPatterns(new)), Ok(()));
        for path in ["d/a.log", "b.o"].map(|path| folder.ann.path(path)) {
            drop(fs::remove_file(path));
        }
    }
    folder.round().await;
    assert_synced(&folder.ann, &folder.share);
    assert_eq!(folder.on_server(), [".scaidriveignore", "b.o", "d/a.log", "x"]);
}

#[tokio::test]
async fn the_pattern_editor_refuses_a_full_path() {
    let mut folder = Driven::new(&["x"]).await;
    let full = folder.ann.path("private").display().to_string();
    for (device, shared) in [(full.as_str(), ""), ("", full.as_str()), ("~/Team/private", "")] {
        let read = IgnorePatterns::read(&folder.pair.host, &folder.pair.root, false, &[]);
        let (device, shared) = (device.to_owned(), Some(shared.to_owned()));
        let new = IgnorePatterns { device, shared, ..read.expect("read") };
        assert_ne!(folder.act(Action::SetPatterns(new)), Ok(()));
    }
}

#[cfg(unix)]
#[tokio::test]
async fn every_item_syncs_under_its_proposed_name() {
    let mut folder = Driven::new(&["acme inc", "plan"]).await;
    for path in ["Acme Inc./a", "Meeting 10:30.txt", "PLAN", "x*", "x?"] {
        folder.ann.write(path, b"new");
    }
    for item in folder.round().await.skipped {
        let name = item.proposed_name.expect("proposed");
        assert_eq!(folder.act(Action::Rename { path: item.path, name }), Ok(()));
    }
    assert_eq!(folder.round().await.skipped, []);
    let expected =
        ["Acme Inc (2)/a", "Meeting 10-30.txt", "PLAN (2)", "acme inc", "plan", "x_", "x_ (2)"];
    assert_eq!(folder.on_server(), expected);
}

#[cfg(unix)]
#[tokio::test]
async fn a_colleagues_rename_asks_only_about_ignored_items_that_could_be_uploaded() {
    let mut folder = Driven::new(&["old/a"]).await;
    std::os::unix::fs::symlink("a", folder.ann.path("old/link")).expect("linked");
    for path in ["old/link", "old/what?", "old/notes"] {
        assert_eq!(folder.act(Action::Ignore { path: path.to_owned() }), Ok(()));
    }
    ["old/what?", "old/notes"].iter().for_each(|path| folder.ann.write(path, b"mine"));
    assert_eq!(folder.round().await.skipped, []);
    folder.share.rename("old", "new");
    for _ in 0..2 {
        let listed = folder.round().await.skipped.into_iter().map(|it| (it.path, it.cause));
        assert_eq!(Vec::from_iter(listed), [("new/notes".to_owned(), SkipCause::FormerlyIgnored)]);
    }
    assert_eq!(folder.on_server(), ["new/a"]);
}

#[tokio::test]
async fn a_folder_is_not_syncing_while_a_change_waits_for_an_open_document() {
    let mut folder = Driven::new(&["plan.odt"]).await;
    folder.ann.write(".~lock.plan.odt#", b"ann");
    folder.share.write("plan.odt", b"theirs");
    let report = folder.round().await;
    assert_eq!((report.state, report.skipped[0].cause), (SyncState::UpToDate, SkipCause::Open));
}
