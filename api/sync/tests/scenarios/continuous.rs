//! Continuous sync.

use std::fs;

use node_base::Duration;

use super::{Person, Share, assert_synced};

/// Longer than any test, so that only a change ends a wait.
const NEVER: Duration = Duration::from_secs(3_600);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_change_on_either_side_ends_the_wait_and_is_synced() {
    let share = Share::new().await;
    let mut ann = Person::new(&share);
    ann.exclude = vec!["*.log".to_owned()];
    ann.write("d/x", b"first");
    let watcher = ann.watch();
    ann.sync().await;
    assert!(!watcher.has_changes(), "the run ignores its own writes");

    // An excluded file triggers no scan.
    ann.write("d/a.log", b"every second");
    assert!(!watcher.has_changes() && !watcher.has_foreign_change());
    ann.write("d/x", b"by ann");
    assert!(watcher.has_foreign_change());
    ann.wait(NEVER).await;
    ann.sync().await;
    assert_eq!(share.files()["d/x"][..], b"by ann"[..]);

    // A folder is created and moved between two scans.
    ann.write("n/deep/y", b"new");
    fs::rename(ann.path("n"), ann.path("m")).expect("moved");
    ann.wait(NEVER).await;
    ann.sync().await;
    ann.write("m/deep/y", b"newer");
    ann.wait(NEVER).await;
    ann.sync().await;
    assert_eq!(share.files()["m/deep/y"][..], b"newer"[..]);

    let wait = ann.wait(NEVER);
    let change = async { share.write("d/x", b"by bob") };
    tokio::join!(wait, change);
    ann.sync().await;
    assert_eq!(ann.files()["d/x"], b"by bob");
    assert!(!watcher.has_foreign_change());
    fs::remove_file(ann.path("d/a.log")).expect("removed");
    assert_synced(&ann, &share);
}

/// A mass deletion in progress looks like a few deliberate deletions.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_deletions_wait_while_files_are_being_deleted() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    for name in ["a", "b", "c"] {
        ann.write(name, name.as_bytes());
    }
    ann.sync().await;
    fs::remove_file(ann.path("a")).expect("removed");
    ann.write("b", b"by ann");
    let (_, outcome) = ann.sync_with(|pair| pair.memory.is_deleting = true).await;
    assert!(outcome.is_unfinished && outcome.failure().is_none());
    let there = share.files();
    assert_eq!((there.len(), &there["b"][..]), (3, &b"by ann"[..]));
    ann.sync().await;
    assert_synced(&ann, &share);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rejected_step_is_reported_again_but_not_retried() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("d/x", b"x");
    ann.write("e/y", b"y");
    ann.sync().await;
    share.deny("e", "CREATE");
    ann.write("e/new", b"new");
    let (_, first) = ann.sync_with(|_| ()).await;
    assert_eq!((first.problems.len(), first.refused.len()), (1, 1));
    share.proxy.forget_requests();
    let refused = first.refused;
    let (_, second) = ann.sync_with(|pair| pair.memory.refused = refused).await;
    assert_eq!((second.problems.len(), second.refused.len()), (1, 1));
    assert_eq!(share.proxy.requests(), ["GET /api/v1/sync/changes"]);
    share.remove_denial("e");
    ann.sync().await;
    assert_synced(&ann, &share);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replaced_folder_is_still_detected_after_deferred_deletions() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("a", b"a");
    ann.write("b", b"b");
    ann.sync().await;
    fs::rename(ann.path(""), ann.home.path().join("away")).expect("moved");
    ann.write("b", b"b");
    let (_, outcome) = ann.sync_with(|pair| pair.memory.is_deleting = true).await;
    assert!(outcome.is_unfinished);
    let (_, outcome) = ann.sync_with(|_| ()).await;
    assert!(outcome.held.files > 0);
    assert!(share.files().contains_key("a"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn deleted_duplicates_do_not_add_up_with_later_deletions() {
    let share = Share::new().await;
    let mut ann = Person::new(&share);
    for (number, folder) in (0..30).flat_map(|it| [(it, "import"), (it, "album")]) {
        ann.write(&format!("{folder}/{number}"), format!("photo {number}").as_bytes());
    }
    ann.watch();
    ann.sync().await;
    for (folder, numbers, held) in
        [("import", 0..15, 0), ("import", 15..30, 0), ("album", 0..3, 0), ("album", 3..28, 25)]
    {
        for number in numbers {
            fs::remove_file(ann.path(&format!("{folder}/{number}"))).expect("removed");
        }
        ann.wait(NEVER).await;
        assert_eq!(ann.sync_with(|_| ()).await.1.held.files, held, "{folder}");
    }
}
