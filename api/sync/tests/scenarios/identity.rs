//! Items keep their ids through renames on a real file system, and conflict copies are recorded.

use std::fs;

use super::{Person, Share, assert_synced};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ids_survive_renames_with_edits_swaps_and_reused_names_in_one_round() {
    let share = Share::new().await;
    let (ann, bob) = (Person::new(&share), Person::new(&share));
    for name in ["pay", "a", "b", "plans/road", "staff/x", "copied/deep/y"] {
        ann.write(name, name.as_bytes());
    }
    fs::create_dir(ann.path("empty")).expect("made");
    ann.sync().await;
    bob.sync().await;
    let moves = [
        ("pay", "pay-final"),
        ("a", "b"),
        ("b", "a"),
        ("plans", "routes"),
        ("plans/road", "routes/street"),
        ("staff", "staff-old"),
        ("empty", "new/void"),
        ("copied", "copy"),
        ("copied/deep/y", "copy/deep/y"),
    ];
    let ids = moves.map(|(from, _)| share.find(from));
    ann.write("pay", b"edited");
    ann.rename("pay", "pay-final");
    for (from, to) in [("a", "t"), ("b", "a"), ("t", "b"), ("plans", "routes")] {
        ann.rename(from, to);
    }
    ann.rename("routes/road", "routes/street");
    ann.rename("staff", "staff-old");
    ann.write("staff/x", b"another");
    fs::create_dir(ann.path("new")).expect("made");
    ann.rename("empty", "new/void");
    ann.write("copy/deep/y", b"copied/deep/y");
    fs::remove_dir_all(ann.path("copied")).expect("removed");
    assert_eq!(ann.sync().await.files, 2, "only the edit and the new file are uploaded");
    assert_eq!(moves.map(|(_, to)| share.find(to)), ids);
    assert_synced(&ann, &share);
    assert_eq!(bob.sync().await.files, 2);
    assert_synced(&bob, &share);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nothing_is_sent_to_a_server_that_does_not_say_what_is_restricted() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    share.proxy.remove_route("/sync/restrictions");
    share.proxy.remove_feed_restrictions();
    ann.write("pay.txt", b"first");
    assert!(ann.try_sync(|_| ()).await.is_err());
    assert!(share.files().is_empty());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_write_that_a_download_displaced_is_a_conflict_and_a_similar_name_is_not() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("x.txt", b"first");
    ann.sync().await;
    share.restrict("x.txt");
    // A killed run had hidden the file, and a program then wrote to it.
    ann.write(".scaidrive-old-0-1-x.txt.part", b"displaced");
    let lookalike = format!("x (conflict of {} yesterday).txt", ann.host.device());
    ann.write(&lookalike, b"renamed by hand");
    for _ in 0..2 {
        ann.sync().await;
    }
    assert_synced(&ann, &share);
    let copy = share.files().into_iter().find(|it| it.1 == b"displaced").expect("it is sent").0;
    assert!(share.is_restricted(&copy) && share.files().contains_key(&lookalike));
    assert_eq!(share.conflicts("resolution", "KEEP_BOTH").len(), 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn of_two_folders_renamed_to_one_name_the_local_one_steps_aside() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("public/a", b"a");
    ann.write("private/b", b"b");
    ann.sync().await;
    let private = share.find("private");
    share.rename("public", "archive");
    ann.rename("private", "archive");
    let (figures, outcome) = ann.sync_with(|_| ()).await;
    assert!(outcome.is_settled() && figures.conflicts == 1, "{outcome:?}");
    assert_synced(&ann, &share);
    let (copy, original) = outcome.new_copies.first_key_value().expect("it is named");
    assert_eq!((original.as_str(), share.find(copy)), ("archive", private.clone()));
    assert_eq!(share.conflicts("resolution", "KEEP_BOTH"), [private]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_conflict_copy_is_recorded_named_and_as_restricted_as_its_original() {
    // Without room at first, the copy is sent by a later run that no longer knows its base.
    for room in [None, Some(1)] {
        let share = Share::new().await;
        let ann = Person::new(&share);
        ann.write("x.txt", b"first");
        ann.sync().await;
        share.restrict("x.txt");
        share.write("x.txt", b"by bob");
        share.set_room(room);
        ann.write("x.txt", b"edited by ann");
        let (_, outcome) = ann.sync_with(|_| ()).await;
        assert_eq!(outcome.new_copies.values().collect::<Vec<_>>(), ["x.txt"]);
        assert!(outcome.new_copies.keys().all(|copy| ann.path(copy).exists()));
        assert_eq!(ann.files()["x.txt"], b"by bob");
        share.set_room(None);
        let (_, outcome) = ann.sync_with(|_| ()).await;
        assert_synced(&ann, &share);
        assert_eq!(share.conflicts("resolution", "KEEP_BOTH"), [share.find("x.txt")]);
        assert!(share.is_restricted(&outcome.copies[0]));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_that_was_edited_here_and_deleted_there_comes_back_as_itself() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("pay", b"first");
    ann.sync().await;
    share.restrict("pay");
    share.delete("pay");
    ann.write("pay", b"edited");
    ann.sync().await;
    assert_eq!(share.files()["pay"][..], b"edited"[..]);
    assert!(share.is_restricted("pay"));
}

/// The client has not seen these restrictions, because they were set while it was offline.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn work_in_a_deleted_folder_gets_the_restrictions_of_what_it_replaces_and_no_others() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    for path in ["keep", "moved", "d/pay", "d/open", "d/early", "d/hr/a", "d/e/b", "to/c"] {
        ann.write(path, path.as_bytes());
    }
    ann.sync().await;
    let ids = ["d", "to"].map(|path| share.find(path));
    ["d/pay", "d/hr", "to"].iter().for_each(|path| share.restrict(path));
    ["d/early", "d", "to"].iter().for_each(|path| share.delete(path));
    for path in ["d/pay", "d/open", "d/early", "d/hr/new", "d/e/new"] {
        ann.write(path, b"offline");
    }
    ann.rename("moved", "to/moved");
    ann.sync().await;
    assert_synced(&ann, &share);
    let files = ["d/e/new", "d/early", "d/hr/new", "d/open", "d/pay", "keep", "to/moved"];
    assert_eq!(Vec::from_iter(share.files().into_keys()), files);
    let mut restricted = Vec::from_iter(files.into_iter().chain(["d", "d/e", "d/hr", "to"]));
    restricted.retain(|path| share.is_restricted(path));
    assert_eq!(restricted, ["d/pay", "d/hr", "to"]);

    // A folder with a link of its own is not merged, because the link would end.
    share.publish("to");
    ids.iter().for_each(|id| share.restore("folder", id));
    assert_eq!(["d", "to%20(restored)"].map(|path| share.find(path)), ids);
    ann.sync().await;
    assert_synced(&ann, &share);
    let files = ann.files();
    assert_eq!([&files["d/pay"][..], &files["d/pay (restored)"]], [&b"offline"[..], b"d/pay"]);
    assert!(files.contains_key("d/hr/a") && files.contains_key("d/hr/new"));
}

/// C8: nothing that happens to one item changes the permissions of another.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_deletion_of_a_restricted_file_restricts_only_its_own_content() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("pay.txt", b"salaries");
    ann.write("agenda.txt", b"Monday");
    ann.sync().await;
    share.restrict("pay.txt");
    ann.write("pay.txt.bak", b"salaries");
    ann.write("lunch.txt", b"soup");
    ann.write("draft", b"Tuesday");
    ann.rename("draft", "agenda.txt");
    fs::remove_file(ann.path("pay.txt")).expect("removed");
    ann.sync().await;
    assert_synced(&ann, &share);
    let restricted = share.files().into_keys().filter(|path| share.is_restricted(path));
    assert_eq!(Vec::from_iter(restricted), ["pay.txt.bak"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restricted_content_that_comes_back_as_a_copy_is_restricted_again() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    for name in ["pay", "scan", "keep"] {
        ann.write(name, b"salaries");
    }
    ann.sync().await;
    for name in ["pay", "scan"] {
        share.restrict(name);
        fs::remove_file(ann.path(name)).expect("removed");
    }
    ann.sync().await;
    ann.write("pay", b"salaries");
    ann.write("scan", b"a recipe");
    ann.sync().await;
    assert_eq!(["pay", "scan"].map(|path| share.is_restricted(path)), [true, false]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn items_that_left_a_folder_outlast_a_colleagues_deletion_of_it() {
    for is_restricted in [false, true] {
        let share = Share::new().await;
        let ann = Person::new(&share);
        for path in ["old/stays", "old/memo", "old/keep/x", "open/y", "single"] {
            ann.write(path, path.as_bytes());
        }
        ann.sync().await;
        for (from, to) in [("old/memo", "memo"), ("old/keep", "keep"), ("single", "single")] {
            ann.rename(from, &format!("open/{to}"));
        }
        if is_restricted {
            share.restrict("old");
        }
        ["old", "single"].iter().for_each(|path| share.delete(path));
        ann.sync().await;
        let files = Vec::from_iter(share.files().into_keys());
        assert_eq!(files, ["open/keep/x", "open/memo", "open/y"]);
        assert_eq!(
            ["open/keep", "open/memo"].map(|it| share.is_restricted(it)),
            [is_restricted; 2]
        );
        assert_synced(&ann, &share);
    }
}
