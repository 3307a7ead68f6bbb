//! After a change that the server refuses, updates keep arriving and nothing local is lost.

use std::fs;

use api_sync_engine::failure::Exit;

use super::{Person, Share, assert_synced};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_readers_rename_and_deletion_are_undone_and_updates_arrive() {
    let share = Share::new().await;
    let bob = Person::new(&share);
    for name in ["rules/a", "rules/b", "gone", "loose"] {
        share.write(name, name.as_bytes());
    }
    bob.sync().await;
    share.set_role(Some("reader"));
    bob.rename("rules", "my-rules");
    fs::remove_file(bob.path("gone")).expect("removed");
    fs::create_dir(bob.path("mine")).expect("made");
    bob.rename("loose", "mine/loose");
    share.write("rules/a", b"new");
    share.write("rules/c", b"added");
    let (_, outcome) = bob.sync_with(|_| ()).await;
    assert_synced(&bob, &share);
    assert_eq!(outcome.refusals.keys().collect::<Vec<_>>(), ["gone", "mine", "my-rules"]);
    assert!(outcome.refusals["my-rules"].ends_with("the move from rules was undone"));
    for problem in &outcome.problems {
        assert!(problem.exit == Exit::NotAllowed && problem.hint.is_some(), "{problem:?}");
    }
    fs::remove_dir(bob.path("mine")).expect("it is empty");
    bob.sync().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_edit_in_a_folder_that_became_inaccessible_is_kept_and_the_cause_is_named() {
    let share = Share::new().await;
    let bob = Person::new(&share);
    for name in ["a", "d/b", "d/c"] {
        share.write(name, name.as_bytes());
    }
    bob.sync().await;
    bob.write("d/b", b"edit");
    share.deny("d", "READ");
    let (_, outcome) = bob.sync_with(|_| ()).await;
    assert_eq!(bob.files().into_keys().collect::<Vec<_>>(), ["a", "d/b"]);
    let lines: Vec<String> = outcome.problems.iter().map(|problem| problem.line()).collect();
    assert!(lines.len() == 1 && lines[0].contains("cannot access"), "{lines:?}");
}

#[cfg(unix)]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_link_in_the_way_of_a_move_holds_up_that_item_only() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("x", b"x");
    ann.sync().await;
    std::os::unix::fs::symlink(ann.home.path(), ann.path("d")).expect("linked");
    share.rename("x", "d/x");
    share.write("y", b"y");
    let (_, outcome) = ann.sync_with(|_| ()).await;
    assert_eq!(outcome.problems.len(), 1, "{outcome:?}");
    assert!(ann.path("x").exists() && ann.path("y").exists() && !ann.path("d/x").exists());
    fs::remove_file(ann.path("d")).expect("removed");
    assert_eq!(ann.sync().await.files, 0);
    assert_synced(&ann, &share);
}
