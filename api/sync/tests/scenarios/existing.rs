//! A start from existing files: a copy on a new computer, and a restored backup.

use std::fs;
use std::path::Path;
use std::time::{Duration, SystemTime};

use api_types::v1::error::ErrorCode;

use super::{Person, Share, assert_synced, noise};

fn copy_tree(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("made");
    for entry in fs::read_dir(from).expect("listed").map(|entry| entry.expect("listed")) {
        let (from, to) = (entry.path(), to.join(entry.file_name()));
        if from.is_dir() {
            copy_tree(&from, &to);
        } else {
            fs::copy(from, to).expect("copied");
        }
    }
}

/// Writes files that have their paths as content, and a time from before their inodes.
fn restore(person: &Person, paths: &[&str]) {
    for path in paths {
        person.write(path, path.as_bytes());
        let file = fs::File::options().write(true).open(person.path(path)).expect("opened");
        file.set_modified(SystemTime::now() - Duration::from_secs(3_600)).expect("set");
    }
}

/// Fills a share with files that have their paths as content. Returns a person who syncs it, and
/// one who has a copy and no state.
async fn with_copy(share: &Share, paths: &[&str]) -> (Person, Person) {
    let (ann, laptop) = (Person::new(share), Person::new(share));
    paths.iter().for_each(|path| ann.write(path, path.as_bytes()));
    ann.sync().await;
    copy_tree(&ann.root, &laptop.root);
    (ann, laptop)
}

fn paths(share: &Share, kind: &str) -> String {
    Vec::from_iter(share.list(kind).into_keys()).join(" ")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_identical_copy_needs_no_content_and_no_history() {
    let share = Share::new().await;
    let (ann, laptop) = with_copy(&share, &["a/x", "a/b/y", "z"]).await;
    [&ann, &laptop].iter().for_each(|it| it.write("large", &noise(1_291, 1 << 20)));
    ann.sync().await;
    share.proxy.forget_requests();
    assert_eq!(laptop.sync().await.files, 0);
    let requests = share.proxy.requests();
    let is_needless = |line: &&String| line.contains("/files/") || line.ends_with("/history");
    assert_eq!(requests.iter().find(is_needless), None);
    let id = share.find("a/x");
    laptop.rename("a", "c");
    laptop.sync().await;
    assert_eq!(share.find("c/x"), id);
}

/// C3: a device sends only what its user did.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_old_copy_sends_only_its_new_files() {
    let share = Share::new().await;
    let files = ["HR/pay", "docs/letter", "docs/edited", "docs/same", "gone/deep/x", "open/y"];
    let (_, laptop) = with_copy(&share, &files).await;
    share.restrict("HR");
    share.rename("HR", "People");
    share.rename("docs/letter", "People/letter");
    share.rename("open", "public");
    share.write("docs/edited", b"newer");
    share.delete("gone");
    ["HR/new/review", "docs/notes", "open/z"].iter().for_each(|it| laptop.write(it, b"only here"));
    // Nothing is sent while the history cannot be read.
    share.proxy.refuse("/sync/history".to_owned(), ErrorCode::Unavailable);
    assert!(laptop.try_sync(|_| ()).await.is_err());
    assert_eq!(paths(&share, "folder"), "People docs public");
    share.proxy.clear_faults();

    let (_, outcome) = laptop.sync_with(|_| ()).await;
    assert!(outcome.is_settled(), "{outcome:?}");
    assert_eq!(paths(&share, "folder"), "People People/new docs public");
    let expected = "People/letter People/new/review People/pay docs/edited docs/notes docs/same \
        public/y public/z";
    assert_eq!(paths(&share, "file"), expected);
    assert_synced(&laptop, &share);
    assert!(["HR", "gone", "open"].iter().all(|it| !laptop.path(it).exists()));
    assert!(["People/new", "docs/notes", "public/z"].iter().all(|it| !share.is_restricted(it)));
    let trash = laptop.home.path().join("trash");
    assert_eq!(outcome.trashed, [(trash.clone(), 5)].into());
    let batch = fs::read_dir(trash).expect("listed").next().expect("one").expect("listed");
    assert_eq!(fs::read(batch.path().join("docs/edited")).expect("kept"), b"docs/edited");

    // From now on, an old file that is put back is the user's change.
    laptop.write("gone/deep/x", b"gone/deep/x");
    laptop.sync().await;
    assert!(share.files().contains_key("gone/deep/x"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn new_files_that_cannot_follow_a_restricted_item_get_its_restrictions() {
    let (share, other) = (Share::new().await, Share::new().await);
    let files = ["deleted/x", "left/y", "letter", "open/z", "safe/w"];
    let (_, laptop) = with_copy(&share, &files).await;
    ["deleted", "safe"].iter().for_each(|path| share.restrict(path));
    ["deleted", "open"].iter().for_each(|path| share.delete(path));
    share.move_to("left", &other);
    share.rename("letter", "safe/letter");
    ["deleted/n", "left/n", "letter", "open/n"].iter().for_each(|it| laptop.write(it, b"edited"));
    laptop.sync().await;
    assert_eq!(paths(&share, "file"), "deleted/n left/n letter open/n safe/letter safe/w");
    let restricted = ["deleted", "left", "letter", "open"].map(|path| share.is_restricted(path));
    assert_eq!(restricted, [true, true, true, false]);
}

/// C3: a restored backup is no move.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restored_backup_undoes_no_move() {
    let share = Share::new().await;
    let (ann, backup) = with_copy(&share, &["plans/a", "plans/b", "safe/c", "text"]).await;
    share.restrict("safe");
    share.rename("plans", "safe/plans");
    share.write("safe/plans/added", b"added since");
    share.write("text", b"newer");
    ann.sync().await;
    let before = share.list("file");
    fs::rename(&ann.root, ann.home.path().join("broken")).expect("moved away");
    copy_tree(&backup.root, &ann.root);
    ann.write("plans/mine", b"only in the backup");
    ann.sync().await;
    let mut after = share.list("file");
    assert!(after.remove("safe/plans/mine").is_some(), "{after:?}");
    assert_eq!((after, paths(&share, "folder").as_str()), (before, "safe safe/plans"));
    assert_eq!(ann.files()["text"], b"newer");
    assert_synced(&ann, &share);
}

/// C3: neither is one that was restored inside the directory, whichever folders keep their inodes.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_that_is_restored_in_place_undoes_nothing() {
    let files = ["p/bid/a", "p/bid/b", "p/text", "safe/c", "top"];
    for (removed, restored) in [
        (&["p", "safe", "top"][..], &files[..]),
        (&["p"], &files[..3]),
        (&["safe/bid"], &files[..2]),
        (&[], &files[..1]),
    ] {
        let share = Share::new().await;
        let (ann, _) = with_copy(&share, &files).await;
        share.restrict("safe");
        share.rename("p/bid", "safe/bid");
        for path in ["safe/bid/added", "safe/bid/a", "p/text", "top"] {
            share.write(path, b"newer");
        }
        ann.sync().await;
        let before = (share.list("file"), share.list("folder"), share.files());
        for path in removed.iter().map(|it| ann.path(it)) {
            fs::remove_dir_all(&path).or_else(|_| fs::remove_file(&path)).expect("removed");
        }
        restore(&ann, restored);
        ann.sync().await;
        assert_eq!(
            (share.list("file"), share.list("folder"), share.files()),
            before,
            "{removed:?}"
        );
        assert_synced(&ann, &share);
    }
}

/// C8: a checkout, a new edition of a folder and a single old file are the user's changes.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn old_content_that_is_no_restored_backup_is_sent() {
    for case in ["checkout", "edition", "file"] {
        let share = Share::new().await;
        let (ann, _) = with_copy(&share, &["d/a", "d/b", "top"]).await;
        share.write("d/a", b"newer");
        ann.sync().await;
        if case != "file" {
            fs::remove_dir_all(ann.path("d")).expect("removed");
        }
        match case {
            "checkout" => ann.write("d/a", b"d/a"),
            "edition" => restore(&ann, &["d/a", "d/new", "d/other"]),
            _ => restore(&ann, &["d/a"]),
        }
        ann.sync().await;
        assert_eq!(share.files()["d/a"], b"d/a", "{case}");
        assert_eq!(share.files().contains_key("d/b"), case == "file");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_excluded_part_of_a_copy_is_compared_when_it_is_included() {
    let share = Share::new().await;
    let (_, mut laptop) = with_copy(&share, &["a/x", "b/deleted", "b/y"]).await;
    share.delete("b/deleted");
    laptop.select = vec!["a".to_owned()];
    laptop.write("b/new", b"new");
    laptop.sync().await;
    assert!(laptop.path("b/deleted").exists());
    laptop.select.clear();
    laptop.sync().await;
    assert_eq!(paths(&share, "file"), "a/x b/new b/y");
    assert_synced(&laptop, &share);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_outdated_file_that_is_open_waits_and_is_not_sent() {
    let share = Share::new().await;
    let (_, laptop) = with_copy(&share, &["d/plan.odt", "x"]).await;
    share.delete("d/plan.odt");
    laptop.write("d/.~lock.plan.odt#", b",ann,laptop,");
    laptop.sync_with(|_| ()).await;
    assert!(laptop.path("d/plan.odt").exists());
    fs::remove_file(laptop.path("d/.~lock.plan.odt#")).expect("removed");
    laptop.sync().await;
    assert_eq!(paths(&share, "file"), "x");
    assert_synced(&laptop, &share);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_server_without_the_history_still_shows_what_was_moved() {
    let share = Share::new().await;
    let (_, laptop) = with_copy(&share, &["HR/pay", "x"]).await;
    share.rename("HR", "People");
    share.proxy.remove_route("/sync/history");
    laptop.sync().await;
    assert_eq!(paths(&share, "file"), "People/pay x");
    assert_synced(&laptop, &share);
}
