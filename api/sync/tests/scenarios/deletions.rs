//! Remote deletions, and the cases that must not cause one.

use std::fs;
use std::time::{Duration, SystemTime};

use super::{Person, Share, assert_synced};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn deleting_a_folder_keeps_its_excluded_remote_items() {
    let share = Share::new().await;
    let mut ann = Person::new(&share);
    ann.exclude = vec!["target".to_owned()];
    ann.write("a/x", b"x");
    ann.write("a/b/y", b"y");
    ann.write("z", b"z");
    ann.sync().await;
    share.write("a/target/o", b"by bob");
    ann.sync().await;
    fs::remove_dir_all(ann.path("a")).expect("removed");
    ann.sync().await;
    let there: Vec<String> = share.files().into_keys().collect();
    assert_eq!(there, ["a/target/o", "z"]);
    share.proxy.forget_requests();
    ann.sync().await;
    assert_eq!(share.proxy.requests(), ["GET /api/v1/sync/changes"], "nothing is left to do");
    assert_eq!(ann.files().into_keys().collect::<Vec<_>>(), ["z"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn remote_changes_during_a_folder_deletion_survive() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    for name in ["d/x", "d/e/y", "f/z", "g/edited", "g/old"] {
        ann.write(name, name.as_bytes());
    }
    ann.sync().await;
    for name in ["d", "f", "g"] {
        fs::remove_dir_all(ann.path(name)).expect("removed");
    }
    ann.write("new", b"new");
    share.before_upload(|share| {
        share.write("d/e/by-bob", b"new");
        share.write("g/edited", b"by bob");
    });
    ann.sync().await;
    assert_synced(&ann, &share);
    let names: Vec<String> = ann.files().into_keys().collect();
    assert_eq!(names, ["d/e/by-bob", "g/edited", "new"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_folder_stays_while_something_in_it_could_not_be_moved_out() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    for name in ["d/x", "e/y", "z"] {
        ann.write(name, name.as_bytes());
    }
    ann.sync().await;
    fs::rename(ann.path("d/x"), ann.path("e/x")).expect("moved");
    fs::remove_dir(ann.path("d")).expect("removed");
    share.write("d/x", b"by bob");
    share.deny("e", "CREATE");
    let (_, outcome) = ann.sync_with(|_| ()).await;
    assert!(outcome.failure().is_some());
    assert_eq!(share.files()["d/x"][..], b"by bob"[..]);
    share.remove_denial("e");
    ann.sync().await;
    assert_synced(&ann, &share);
    assert!(ann.files().values().any(|content| content == b"by bob"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_that_cannot_replace_a_folder_is_reported_until_it_can() {
    let share = Share::new().await;
    let mut ann = Person::new(&share);
    ann.exclude = vec!["*.tmp".to_owned()];
    for name in ["d/x", "d/mine.tmp", "z"] {
        ann.write(name, name.as_bytes());
    }
    ann.sync().await;
    share.delete("d");
    share.write("d", b"a file");
    for _ in 0..2 {
        let (_, outcome) = ann.sync_with(|_| ()).await;
        assert!(outcome.failure().is_some(), "it is not synced");
        assert_eq!(ann.files()["d/mine.tmp"], b"d/mine.tmp");
    }
    fs::remove_file(ann.path("d/mine.tmp")).expect("removed");
    ann.sync().await;
    assert_synced(&ann, &share);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_item_that_reappears_before_its_deletion_is_kept() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("text", b"first");
    ann.write("d/x", b"x");
    ann.sync().await;
    // Some editors remove the old file a while before they write the new one.
    fs::remove_file(ann.path("text")).expect("removed");
    fs::rename(ann.path("d"), ann.home.path().join("d")).expect("moved away");
    ann.write("new", b"new");
    let (text, away, back) = (ann.path("text"), ann.home.path().join("d"), ann.path("d"));
    share.before_upload(move |_| {
        fs::write(text, b"second").expect("written");
        fs::rename(away, back).expect("moved back");
    });
    share.proxy.forget_requests();
    ann.sync().await;
    assert_synced(&ann, &share);
    assert_eq!(ann.files()["text"], b"second");
    let deleted = share.proxy.requests().iter().filter(|line| line.ends_with("apply")).count();
    assert_eq!(deleted, 0, "nothing was deleted in between");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn deleting_an_unselected_item_does_not_reach_the_server() {
    let share = Share::new().await;
    let mut ann = Person::new(&share);
    for name in ["a/x", "b/c/y", "b-c", "z.tmp"] {
        ann.write(name, name.as_bytes());
    }
    ann.sync().await;
    ann.select = vec!["a".to_owned()];
    ann.sync().await;
    fs::remove_dir_all(ann.path("b")).expect("removed");
    fs::remove_file(ann.path("b-c")).expect("removed");
    ann.select.clear();
    ann.exclude = vec!["*.tmp".to_owned()];
    ann.sync().await;
    fs::remove_file(ann.path("z.tmp")).expect("removed");
    ann.exclude.clear();
    ann.sync().await;
    assert_eq!(share.files().len(), 4);
    assert_synced(&ann, &share);
}

#[cfg(unix)]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replaced_folder_deletes_nothing_without_confirmation() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    for name in ["x", "y", "z"] {
        ann.write(name, name.as_bytes());
    }
    ann.sync().await;
    // Restores an old backup, which lacks the newer file.
    fs::rename(ann.path(""), ann.home.path().join("old")).expect("moved away");
    fs::create_dir(ann.path("")).expect("made");
    ann.write("x", b"x");
    ann.write("y", b"y");
    for _ in 0..2 {
        let (_, outcome) = ann.sync_with(|_| ()).await;
        assert_eq!((outcome.held.files, share.files().len()), (1, 3));
    }
    let (_, outcome) = ann.sync_with(|pair| pair.merge = true).await;
    assert!(outcome.failure().is_none());
    assert_synced(&ann, &share);
    assert_eq!(ann.files().len(), 3);
    fs::remove_file(ann.path("z")).expect("removed");
    ann.sync().await;
    assert_eq!(share.files().len(), 2);
}

#[cfg(unix)]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restored_local_backup_overwrites_nothing_newer() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("x", b"edited since");
    ann.sync().await;
    fs::rename(ann.path(""), ann.home.path().join("dead")).expect("moved away");
    fs::create_dir(ann.path("")).expect("made");
    ann.write("x", b"old");
    let hours_ago = SystemTime::UNIX_EPOCH + Duration::from_secs(1_000_000_000);
    let old = fs::File::options().write(true).open(ann.path("x")).expect("opened");
    old.set_modified(hours_ago).expect("dated");
    // An open file would not follow the name that the server gives its conflict copy.
    drop(old);
    ann.sync_with(|_| ()).await;
    assert_synced(&ann, &share);
    let files = ann.files();
    assert_eq!((files.len(), &files["x"][..]), (2, &b"edited since"[..]));
}

#[cfg(target_os = "linux")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rename_to_invalid_utf_8_is_not_a_deletion() {
    use std::os::unix::ffi::OsStrExt;
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("name", b"x");
    ann.write("d/y", b"y");
    ann.write("z", b"z");
    ann.sync().await;
    let odd = |byte: u8| ann.path("").join(std::ffi::OsStr::from_bytes(&[b'n', byte]));
    fs::rename(ann.path("name"), odd(0xFF)).expect("renamed");
    fs::rename(ann.path("d"), odd(0xFE)).expect("renamed");
    let (_, outcome) = ann.sync_with(|_| ()).await;
    assert_eq!((outcome.left_alone.len(), outcome.problems.len()), (4, 0));
    assert_eq!(share.files().len(), 3);
    fs::rename(odd(0xFF), ann.path("name again")).expect("renamed");
    fs::rename(odd(0xFE), ann.path("d")).expect("renamed");
    ann.sync().await;
    assert_synced(&ann, &share);
}

#[cfg(target_os = "linux")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn folders_that_differ_only_in_unicode_form_are_skipped() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("u\u{308}ber/x", b"first");
    ann.write("z", b"z");
    ann.sync().await;
    ann.write("u\u{308}ber/x", b"edited");
    ann.write("\u{fc}ber/y", b"y");
    let (_, outcome) = ann.sync_with(|_| ()).await;
    assert_eq!((outcome.left_alone.len(), outcome.problems.len()), (1, 0));
    let there = share.files();
    assert_eq!(there.keys().collect::<Vec<_>>(), ["z", "\u{fc}ber/x"]);
    assert_eq!(there["\u{fc}ber/x"][..], b"first"[..]);
    fs::remove_dir_all(ann.path("\u{fc}ber")).expect("removed");
    ann.sync().await;
    assert_eq!(share.files()["\u{fc}ber/x"][..], b"edited"[..]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_mass_deletion_is_held_alone_and_once_confirmed_goes_to_the_others_trash() {
    let share = Share::new().await;
    let (ann, bob) = (Person::new(&share), Person::new(&share));
    (0..30).for_each(|at| ann.write(&format!("d/{at}"), format!("old {at}").as_bytes()));
    ann.write("z", b"z");
    ann.sync().await;
    bob.sync().await;
    fs::remove_dir_all(ann.path("d")).expect("removed");
    (0..40).for_each(|at| ann.write(&format!("n{at}"), b"new"));
    share.write("by bob", b"by bob");
    for _ in 0..2 {
        let (_, outcome) = ann.sync_with(|_| ()).await;
        let failure = outcome.failure().expect("it is held");
        assert!(failure.line().starts_with("the deletion of 30 files (d) looks like"));
        assert_eq!((share.files().len(), ann.files().len()), (72, 42));
    }
    ann.sync_with(|pair| pair.accept_deletions = true).await;
    let (_, outcome) = bob.sync_with(|_| ()).await;
    assert!(outcome.is_settled(), "{outcome:?}");
    assert_synced(&bob, &share);
    let trash = bob.home.path().join("trash");
    assert_eq!(outcome.trashed, [(trash.clone(), 30)].into());
    let batch = fs::read_dir(trash).expect("listed").next().expect("one").expect("listed");
    assert_eq!(fs::read(batch.path().join("d/7")).expect("kept"), b"old 7");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_round_stores_nothing_about_a_folder_that_takes_the_path_meanwhile() {
    let share = Share::new().await;
    let (ann, bob) = (Person::new(&share), Person::new(&share));
    ["kept", "deleted"].iter().for_each(|name| ann.write(name, name.as_bytes()));
    ann.sync().await;
    bob.sync().await;
    fs::remove_file(bob.path("deleted")).expect("removed");
    bob.sync().await;
    ann.write("new", b"new");
    let (root, moved) = (ann.path(""), ann.home.path().join("moved"));
    let (from, to) = (root.clone(), moved.clone());
    share.before_upload(move |_| {
        fs::rename(&from, to).and_then(|()| fs::create_dir(from)).expect("replaced");
    });
    let interrupted = ann.try_sync(|_| ()).await;
    fs::remove_dir(&root).and_then(|()| fs::rename(moved, root)).expect("moved back");
    ann.sync().await;
    assert_synced(&ann, &share);
    assert_eq!(Vec::from_iter(ann.files().into_keys()), ["kept", "new"]);
    assert!(interrupted.is_err_and(|failure| failure.is_folder_missing()));
}

/// C8: only a mass deletion of content that the share has nowhere else raises a question.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn deleting_the_originals_of_synced_copies_needs_no_confirmation() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    let names = || (0..22).map(|number| format!("photo {number}"));
    for (name, folder) in names().flat_map(|it| [(it.clone(), "import"), (it, "album")]) {
        ann.write(&format!("{folder}/{name}"), name.as_bytes());
    }
    // With this one, the originals are more than half of all files.
    ann.write("import/again", b"photo 0");
    ann.sync().await;
    fs::remove_file(ann.path("import/again")).expect("removed");
    for (folder, held) in [("import", 0), ("album", 22)] {
        names().for_each(|name| {
            fs::remove_file(ann.path(&format!("{folder}/{name}"))).expect("removed")
        });
        let (_, outcome) = ann.sync_with(|_| ()).await;
        assert_eq!((outcome.held.files, share.list("file").len()), (held, 22), "{folder}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_held_deletion_includes_its_files_that_have_a_copy_but_not_later_ones() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    let folders = [("trip", 0..46), ("best", 0..2), ("import", 100..122), ("album", 100..102)];
    for (folder, numbers) in folders.clone() {
        // Each import is a copy of one of the album's two files.
        let content = |number: u32| if number < 100 { number } else { 100 + number % 2 };
        numbers.for_each(|it| ann.write(&format!("{folder}/{it}"), &content(it).to_le_bytes()));
    }
    ann.sync().await;
    for ((folder, numbers), on_server) in [(folders[0].clone(), 72), (folders[2].clone(), 50)] {
        numbers.for_each(|it| fs::remove_file(ann.path(&format!("{folder}/{it}"))).expect("gone"));
        for _ in 0..2 {
            let (_, outcome) = ann.sync_with(|_| ()).await;
            assert_eq!((outcome.held.files, share.list("file").len()), (46, on_server), "{folder}");
        }
    }
}
