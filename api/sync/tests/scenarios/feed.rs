//! The client's copy of the remote tree stays complete as it follows the change feed.

use std::fs;

use super::{Person, Share, assert_synced};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn newly_readable_items_arrive_with_a_full_snapshot() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    share.write("c/d/x", b"x");
    share.write("y", b"y");
    // With a visible folder below a hidden one, the feed asks for a snapshot of the share.
    share.restrict("c/d");
    share.deny("c", "READ");
    ann.sync().await;
    assert_eq!(ann.files().into_keys().collect::<Vec<_>>(), ["y"]);
    share.remove_denial("c");
    ann.sync().await;
    assert_synced(&ann, &share);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn several_changes_share_one_snapshot() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    for folder in ["a", "b", "c", "d"] {
        share.write(&format!("{folder}/x"), b"x");
        // Hiding a folder above one with an ACL makes the feed ask for a snapshot of the share.
        share.make_folder(&format!("{folder}/inner"));
        share.deny(&format!("{folder}/inner"), "SHARE");
    }
    ann.sync().await;
    ["a", "b", "c"].iter().for_each(|folder| share.deny(folder, "READ"));
    share.proxy.forget_requests();
    ann.sync().await;
    let is_snapshot = |asked: &&String| *asked == "GET /api/v1/sync/snapshot";
    assert_eq!(share.proxy.requests().iter().filter(is_snapshot).count(), 1);
    assert_eq!(ann.files().into_keys().collect::<Vec<_>>(), ["d/x"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_move_into_an_unknown_folder_is_not_a_deletion() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    share.write("c/d/x", b"x");
    share.write("y", b"y");
    share.write("e/z", b"z");
    share.deny("c", "READ");
    ann.sync().await;
    share.rename("y", "c/y");
    share.rename("e", "c/d/e");
    // The feed has no rows for the destination folders.
    share.remove_denial("c");
    let moved = ["c/y", "c/d/e"].map(|path| share.find(path));
    share.proxy.rewrite_changes(move |rows| {
        rows.retain(|row| moved.iter().any(|id| row["resource_id"] == **id));
    });
    let figures = ann.sync().await;
    assert_eq!(figures.files, 1, "what was here has moved and did not come again");
    assert_synced(&ann, &share);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn changes_of_an_unknown_type_are_taken_from_a_snapshot() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    share.write("edited", b"1");
    share.write("old", b"2");
    ann.sync().await;
    share.write("edited", b"3");
    share.rename("old", "new");
    share.proxy.rewrite_changes(|rows| {
        rows.iter_mut().for_each(|row| row["change_type"] = "archived".into());
    });
    ann.sync().await;
    assert_eq!(ann.files().into_keys().collect::<Vec<_>>(), ["edited", "new"]);
    assert_synced(&ann, &share);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_subtree_change_replaces_the_folder_with_its_snapshot() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    share.write("d/open", b"1");
    share.write("d/closed/x", b"2");
    ann.sync().await;
    share.restrict("d/open");
    share.deny_for("d", "READ", Some("children_only"));
    ann.sync().await;
    // If the tree kept the hidden items, this would delete them on the server.
    fs::remove_dir_all(ann.path("d/closed")).ok();
    ann.sync().await;
    assert!(share.files().contains_key("d/closed/x"));
    assert_eq!(ann.files().into_keys().collect::<Vec<_>>(), ["d/open"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_item_that_moves_during_a_snapshot_is_not_deleted() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("a/x", b"x");
    ann.write("b/y", b"y");
    ann.sync().await;
    share.proxy.expire_cursor();
    let (missed, mut mover) = (share.find("a"), Some(share.clone()));
    share.proxy.rewrite(move |line, body| {
        if let Some(share) = mover.take_if(|_| line.ends_with("/snapshot")) {
            share.rename("a", "b/a");
            let lines = str::from_utf8(body).expect("text").split_inclusive('\n');
            *body = lines.filter(|line| !line.contains(&missed)).collect::<String>().into();
        }
    });
    let figures = ann.sync().await;
    assert_eq!(figures.files, 0, "nothing was deleted here and fetched again");
    assert_synced(&ann, &share);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_share_that_is_refused_is_not_taken_for_emptied() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("x", b"x");
    ann.sync().await;
    share.set_role(None);
    assert!(ann.try_sync(|_| ()).await.is_err());
    assert_eq!(ann.files().len(), 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_that_a_colleague_moves_during_its_upload_leaves_its_old_folder() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("a/x", b"x");
    ann.write("b/y", b"y");
    ann.sync().await;
    ann.write("a/x", b"edited");
    // A folder that changed just before the scan is compared again in any case.
    tokio::time::sleep(std::time::Duration::from_millis(50)).await;
    share.before_upload(|share| share.rename("a/x", "b/x"));
    ann.sync().await;
    assert_eq!(Vec::from_iter(ann.files().into_keys()), ["b/x", "b/y"]);
    assert_eq!(share.files()["b/x"][..], b"edited"[..]);
    assert_synced(&ann, &share);
}
