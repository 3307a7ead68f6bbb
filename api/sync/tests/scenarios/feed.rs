//! What the server's feed asks of those who follow it.

use std::fs;

use super::{Person, Share, alike};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_a_change_of_rights_shows_comes_when_all_is_to_be_looked_at_again() {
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
    alike(&ann, &share);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_is_looked_at_once_however_many_changes_ask_for_it() {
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
    let looks = |asked: &&String| *asked == "GET /api/v1/sync/snapshot";
    assert_eq!(share.proxy.requests().iter().filter(looks).count(), 1);
    assert_eq!(ann.files().into_keys().collect::<Vec<_>>(), ["d/x"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_moves_into_a_folder_that_is_not_known_yet_is_not_taken_for_deleted() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    share.write("c/d/x", b"x");
    share.write("y", b"y");
    share.write("e/z", b"z");
    share.deny("c", "READ");
    ann.sync().await;
    share.rename("y", "c/y");
    share.rename("e", "c/d/e");
    // Nothing tells of the folders themselves.
    share.remove_denial("c");
    let moved = ["c/y", "c/d/e"].map(|path| share.find(path));
    share.proxy.rewrite_changes(move |rows| {
        rows.retain(|row| moved.iter().any(|id| row["resource_id"] == **id));
    });
    let figures = ann.sync().await;
    assert_eq!(figures.files, 1, "what was here has moved and did not come again");
    alike(&ann, &share);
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
    alike(&ann, &share);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_folder_told_with_its_subtree_becomes_what_its_snapshot_says() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    share.write("d/open", b"1");
    share.write("d/closed/x", b"2");
    ann.sync().await;
    share.restrict("d/open");
    share.deny_for("d", "READ", Some("children_only"));
    ann.sync().await;
    // Ghosts in the tree would be deleted there when somebody clears them away here.
    fs::remove_dir_all(ann.path("d/closed")).ok();
    ann.sync().await;
    assert!(share.files().contains_key("d/closed/x"));
    assert_eq!(ann.files().into_keys().collect::<Vec<_>>(), ["d/open"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_a_walk_misses_because_it_moves_is_not_taken_for_deleted() {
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
    alike(&ann, &share);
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
