//! Items keep their ids through renames on a real file system, and conflict copies are recorded.

use std::fs;

use super::{Person, alike, server};
use crate::fake;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ids_survive_renames_with_edits_swaps_and_reused_names_in_one_round() {
    let (address, shared) = fake::serve().await;
    let (ann, bob) = (Person::new(&address), Person::new(&address));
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
    let ids = moves.map(|(from, _)| server(&shared).find(from));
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
    assert_eq!(moves.map(|(_, to)| server(&shared).find(to)), ids);
    alike(&ann, &shared);
    assert_eq!(bob.sync().await.files, 2);
    alike(&bob, &shared);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_released_server_gets_no_content_that_it_cannot_restrict() {
    let (address, shared) = fake::serve().await;
    let ann = Person::new(&address);
    ann.write("pay.txt", b"first");
    ann.sync().await;
    server(&shared).restrict("pay.txt");
    let id = server(&shared).find("pay.txt");
    ann.rename("pay.txt", "pay.txt.bak");
    ann.write("pay.txt", b"second");
    ann.write("menu.txt", b"soup");
    for held in [1, 2, 2] {
        let (_, outcome) = ann.sync_with(|_| ()).await;
        assert!(outcome.problems.len() >= held, "{outcome:?}");
        assert!(outcome.problems[0].line().contains("until all its nodes are upgraded"));
        let files = server(&shared).files();
        assert_eq!(Vec::from_iter(files.keys()), ["menu.txt", "pay.txt"]);
        assert_eq!(
            (&files["pay.txt"][..], &server(&shared).find("pay.txt")),
            (&b"second"[..], &id)
        );
        if held == 1 {
            ann.write("wages.txt", b"rewritten");
            fs::remove_file(ann.path("pay.txt")).expect("removed");
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn of_two_folders_renamed_to_one_name_the_local_one_steps_aside() {
    let (address, shared) = fake::serve().await;
    let ann = Person::new(&address);
    ann.write("public/a", b"a");
    ann.write("private/b", b"b");
    ann.sync().await;
    let private = server(&shared).find("private");
    server(&shared).shift("public", "archive");
    ann.rename("private", "archive");
    let (figures, outcome) = ann.sync_with(|_| ()).await;
    assert!(outcome.is_settled() && figures.conflicts == 1, "{outcome:?}");
    alike(&ann, &shared);
    let (copy, original) = outcome.new_copies.first_key_value().expect("it is named");
    assert_eq!((original.as_str(), server(&shared).find(copy)), ("archive", private.clone()));
    assert_eq!(server(&shared).kept_both, [private]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_conflict_copy_is_recorded_named_and_as_restricted_as_its_original() {
    // Without room at first, the copy is sent by a later run that no longer knows its base.
    for room in [None, Some(1)] {
        let (address, shared) = fake::serve().await;
        let ann = Person::new(&address);
        ann.write("x.txt", b"first");
        ann.sync().await;
        server(&shared).restrict("x.txt");
        server(&shared).write("x.txt", b"by bob");
        server(&shared).room = room;
        ann.write("x.txt", b"edited by ann");
        let (_, outcome) = ann.sync_with(|_| ()).await;
        assert_eq!(outcome.new_copies.values().collect::<Vec<_>>(), ["x.txt"]);
        assert!(outcome.new_copies.keys().all(|copy| ann.path(copy).exists()));
        assert_eq!(ann.files()["x.txt"], b"by bob");
        server(&shared).room = None;
        let (_, outcome) = ann.sync_with(|_| ()).await;
        alike(&ann, &shared);
        let server = server(&shared);
        assert_eq!(server.kept_both, [server.find("x.txt")]);
        assert!(server.is_restricted(&outcome.copies[0]));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_that_was_edited_here_and_deleted_there_comes_back_as_itself() {
    let (address, shared) = fake::serve().await;
    let ann = Person::new(&address);
    ann.write("pay", b"first");
    ann.sync().await;
    server(&shared).restrict("pay");
    server(&shared).delete("pay");
    ann.write("pay", b"edited");
    ann.sync().await;
    assert_eq!(server(&shared).files()["pay"][..], b"edited"[..]);
    assert!(server(&shared).is_restricted("pay"));
}
