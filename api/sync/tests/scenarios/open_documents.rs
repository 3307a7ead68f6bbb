//! An open document is not changed under its editor.

use std::fs;
use std::time::{Duration, SystemTime};

use api_sync_engine::failure::Exit;
use api_sync_engine::folder::SkipCause;
use api_sync_engine::reconcile::sync;

use super::{Person, Share, assert_synced};

const DOCUMENT: &str = "plans/Quarterly.docx";
/// As LibreOffice and Word name them.
const LOCKS: [&str; 2] = ["plans/.~lock.Quarterly.docx#", "plans/~$arterly.docx"];

async fn scene(lock: &str) -> (Share, Person) {
    let share = Share::new().await;
    for path in [DOCUMENT, "plans/other", "plans/old"] {
        share.write(path, b"first");
    }
    let ann = Person::new(&share);
    ann.sync().await;
    ann.write(lock, b"ann");
    (share, ann)
}

/// Syncs, and returns the reason if the document waits.
async fn reason(ann: &Person) -> Option<String> {
    let (_, outcome) = ann.sync_with(|_| ()).await;
    assert!(outcome.is_settled(), "{outcome:?}");
    let item = outcome.waiting(&ann.root).pop()?;
    assert_eq!((&*item.path, item.cause), (DOCUMENT, SkipCause::Open));
    assert_eq!(outcome.decision_failure(&ann.root).map(|it| it.exit), Some(Exit::Conflict));
    Some(item.reason.to_string())
}

fn save(ann: &Person, content: &[u8]) {
    ann.write("plans/~WRD0001.tmp", content);
    ann.rename("plans/~WRD0001.tmp", DOCUMENT);
}

async fn close(ann: &Person, share: &Share, lock: &str) {
    fs::remove_file(ann.path(lock)).expect("removed");
    assert_eq!(reason(ann).await, None);
    assert_synced(ann, share);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_save_after_a_colleagues_becomes_a_conflict_copy_while_the_document_stays() {
    for lock in LOCKS {
        let (share, ann) = scene(lock).await;
        share.restrict(DOCUMENT);
        share.write(DOCUMENT, b"by bob");
        assert!(reason(&ann).await.is_some_and(|it| it.contains("a colleague has changed it")));
        assert_eq!(ann.files()[DOCUMENT], b"first");
        save(&ann, b"by ann");
        assert!(reason(&ann).await.is_some());
        let copy = share.files().into_iter().find(|it| it.1 == b"by ann").expect("it is sent").0;
        assert!(share.is_restricted(&copy) && ann.files()[DOCUMENT] == b"by ann");
        close(&ann, &share, lock).await;
        assert_eq!((&ann.files()[DOCUMENT][..], ann.files().len()), (&b"by bob"[..], 4));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_move_of_its_folder_waits_and_all_else_in_it_syncs() {
    for slice_entries in [1, 1_000] {
        let (share, mut ann) = scene(LOCKS[0]).await;
        ann.slice_entries = slice_entries;
        let id = share.find(DOCUMENT);
        share.rename("plans", "goals");
        share.write("goals/other", b"by bob");
        assert!(reason(&ann).await.is_some_and(|it| it.contains("moved")));
        assert_eq!(ann.files()["plans/other"], b"by bob");
        save(&ann, b"by ann");
        ann.write("plans/new/x", b"x");
        fs::remove_file(ann.path("plans/old")).expect("removed");
        assert!(reason(&ann).await.is_some());
        let there = share.files();
        assert_eq!(
            Vec::from_iter(there.keys()),
            ["goals/Quarterly.docx", "goals/new/x", "goals/other"]
        );
        assert_eq!(
            (share.find("goals/Quarterly.docx"), &there["goals/Quarterly.docx"][..]),
            (id, &b"by ann"[..])
        );
        close(&ann, &share, LOCKS[0]).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn its_rename_waits_and_its_saves_do_not() {
    const RENAMED: &str = "plans/Final.docx";
    let (share, ann) = scene(LOCKS[0]).await;
    share.rename(DOCUMENT, RENAMED);
    let id = share.find(RENAMED);
    save(&ann, b"by ann");
    assert!(reason(&ann).await.is_some_and(|it| it.ends_with("complete the move")));
    assert_eq!((share.find(RENAMED), &share.files()[RENAMED][..]), (id, &b"by ann"[..]));
    share.write(RENAMED, b"by bob");
    save(&ann, b"again");
    assert!(reason(&ann).await.is_some());
    assert!(share.files().values().any(|it| it == b"again"), "it is sent as a conflict copy");
    close(&ann, &share, LOCKS[0]).await;
    assert_eq!((&ann.files()[RENAMED][..], ann.files().len()), (&b"by bob"[..], 4));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn its_move_and_its_deletion_wait_and_a_save_keeps_its_id() {
    for (to, deleted) in [(Some("moved.docx"), ""), (None, DOCUMENT), (None, "plans")] {
        let (share, ann) = scene(LOCKS[1]).await;
        let id = share.find(DOCUMENT);
        match to {
            Some(to) => share.rename(DOCUMENT, to),
            None => share.delete(deleted),
        }
        assert!(reason(&ann).await.is_some() && ann.path(DOCUMENT).exists());
        save(&ann, b"by ann");
        reason(&ann).await;
        close(&ann, &share, LOCKS[1]).await;
        let path = to.unwrap_or(DOCUMENT);
        assert_eq!(share.files()[path], b"by ann");
        // A deleted folder stays whole in the trash.
        assert_eq!(share.find(path) == id, deleted != "plans");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lock_file_without_its_editor_blocks_nothing() {
    for lock in [LOCKS[0], "plans/.Quarterly.docx.swp"] {
        let (share, ann) = scene(lock).await;
        share.write(DOCUMENT, b"by bob");
        let file = fs::File::options().write(true).open(ann.path(lock)).expect("opened");
        file.set_modified(SystemTime::now() - Duration::from_secs(600)).expect("dated");
        assert!(reason(&ann).await.is_some(), "{lock} has a writer");
        drop(file);
        assert_eq!(reason(&ann).await, None);
        assert_eq!(ann.files()[DOCUMENT], b"by bob");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_owner_file_holds_only_the_open_one_of_two_names_also_if_it_is_synced() {
    let share = Share::new().await;
    let names = ["01 Minutes.docx", "02 Minutes.docx"];
    names.iter().for_each(|name| share.write(name, b"first"));
    let ann = Person::new(&share);
    ann.sync().await;
    let file = fs::File::options().write(true).open(ann.path(names[0])).expect("opened");
    ann.write("~$ Minutes.docx", b"ann");
    names.iter().for_each(|name| share.write(name, b"by bob"));
    let (engine, state, mut pair) = (ann.engine(), ann.state(), ann.pair());
    pair.filters.no_default_excludes = Some(true);
    // The editor has closed the document for its save in the second round.
    for file in [Some(file), None] {
        sync::once(&engine, &pair, &state).await.expect("it runs");
        assert_eq!(names.map(|name| ann.files()[name].clone()), [&b"first"[..], b"by bob"]);
        drop(file);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn further_saves_go_to_the_same_copy_until_the_user_renames_it() {
    let (share, ann) = scene(LOCKS[0]).await;
    share.write(DOCUMENT, b"by bob");
    let (engine, state, pair) = (ann.engine(), ann.state(), ann.pair());
    for content in ["one", "two", "three"] {
        save(&ann, content.as_bytes());
        let outcome = sync::once(&engine, &pair, &state).await.expect("it runs");
        assert_eq!(outcome.copies.len(), 1, "{content}");
        if content == "two" {
            ann.rename(&outcome.copies[0], "plans/variant.docx");
        }
    }
    assert_eq!((&share.files()["plans/variant.docx"][..], share.files().len()), (&b"two"[..], 5));
}
