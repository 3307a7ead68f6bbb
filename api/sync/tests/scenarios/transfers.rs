//! Uploads, downloads and their resumption, and restores of the server.

use std::fs;
use std::sync::mpsc;

use api_types::v1::error::ErrorCode;
use serde_json::{Value, json};

use super::node::Node;
use super::share::text;
use super::{Person, Share, assert_synced, noise};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tree_goes_up_and_comes_down_elsewhere_and_then_nothing_moves() {
    let share = Share::new().await;
    let (ann, bob) = (Person::new(&share), Person::new(&share));
    for i in 0..600 {
        ann.write(&format!("d{}/e/f{i}", i % 7), format!("content {i}").as_bytes());
    }
    ann.write("empty", b"");
    ann.write("large", &noise(7, 3 << 20));
    let figures = ann.sync().await;
    assert_eq!((figures.files, figures.conflicts), (602, 0));
    assert_synced(&ann, &share);
    share.proxy.forget_requests();
    let figures = ann.sync().await;
    assert_eq!((figures.files, figures.sent_bytes), (0, 0));
    assert_eq!(share.proxy.requests(), ["GET /api/v1/sync/changes"]);
    let figures = bob.sync().await;
    assert_eq!(figures.files, 602);
    assert_synced(&bob, &share);
    let times = |person: &Person| {
        fs::metadata(person.path("large")).and_then(|file| file.modified()).expect("has a time")
    };
    let millis = |time: std::time::SystemTime| {
        time.duration_since(std::time::UNIX_EPOCH).expect("after 1970").as_millis()
    };
    assert_eq!(millis(times(&ann)), millis(times(&bob)));
    share.proxy.forget_requests();
    assert_eq!(bob.sync().await.files, 0);
    assert_eq!(share.proxy.requests(), ["GET /api/v1/sync/changes"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_change_in_a_large_file_sends_and_fetches_little_more_than_itself() {
    let share = Share::new().await;
    let (ann, bob) = (Person::new(&share), Person::new(&share));
    let mut bytes = noise(8, 12 << 20);
    ann.write("large", &bytes);
    ann.sync().await;
    bob.sync().await;
    let middle = 6 << 20;
    bytes.splice(middle..middle, noise(9, 1 << 20));
    ann.write("large", &bytes);
    let figures = ann.sync().await;
    assert!(figures.sent_bytes < 4 << 20, "{} bytes were sent", figures.sent_bytes);
    let figures = bob.sync().await;
    assert!(figures.received_bytes < 4 << 20, "{} bytes were received", figures.received_bytes);
    assert_synced(&bob, &share);
    // A copy transfers only metadata.
    ann.write("copy", &bytes);
    let figures = ann.sync().await;
    assert!(figures.sent_bytes < 24 << 10, "{} bytes were sent", figures.sent_bytes);
    assert_eq!(figures.chunks_sent, 0);
    let figures = bob.sync().await;
    assert!(figures.received_bytes < 64 << 10, "{} bytes were received", figures.received_bytes);
    assert_synced(&bob, &share);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn deletions_moves_and_edits_travel_both_ways() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    for name in ["gone-here", "gone-there", "d/moved-there", "e/moved-here", "edited"] {
        ann.write(name, name.as_bytes());
    }
    ann.sync().await;
    fs::remove_file(ann.path("gone-here")).expect("removed");
    fs::rename(ann.path("e"), ann.path("n")).expect("moved");
    ann.write("edited", b"by ann");
    share.delete("gone-there");
    share.rename("d", "m");
    share.proxy.forget_requests();
    let figures = ann.sync().await;
    assert_eq!(figures.files, 1, "only the edit moves bytes");
    assert_synced(&ann, &share);
    let names: Vec<String> = ann.files().into_keys().collect();
    assert_eq!(names, ["edited", "m/moved-there", "n/moved-here"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_edits_are_both_kept_on_both_sides() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("x.txt", b"first");
    ann.write("same", b"first");
    ann.sync().await;
    ann.write("x.txt", b"by ann");
    share.write("x.txt", b"by bob");
    ann.write("same", b"alike");
    share.write("same", b"alike");
    let figures = ann.sync().await;
    assert_eq!(figures.conflicts, 1);
    assert_synced(&ann, &share);
    let files = ann.files();
    assert_eq!(files["x.txt"], b"by bob");
    let (aside, content) = files.iter().find(|(name, _)| name.contains("conflict")).expect("kept");
    assert!(aside.starts_with("x (conflict of laptop 2") && aside.ends_with(").txt"), "{aside}");
    assert_eq!(content, b"by ann");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_interrupted_upload_resumes() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("large", &noise(10, 14 << 20));
    share.proxy.limit_chunk_bytes(7 << 20);
    let (_, outcome) = ann.sync_with(|_| ()).await;
    assert!(outcome.failure().is_some());
    share.proxy.clear_faults();
    share.proxy.forget_requests();
    let figures = ann.sync().await;
    assert!(figures.sent_bytes < 8 << 20, "{} bytes were sent again", figures.sent_bytes);
    let opened =
        share.proxy.requests().iter().filter(|line| *line == "POST /api/v1/uploads").count();
    assert_eq!(opened, 0, "the old session is resumed");
    assert_synced(&ann, &share);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn small_files_follow_a_concurrent_rename_of_their_folder() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("2024/first", b"first");
    ann.sync().await;
    ann.write("2024/second", b"second");
    share.before_upload(|share| share.rename("2024", "2024, wedding"));
    ann.sync().await;
    let there: Vec<String> = share.files().into_keys().collect();
    assert_eq!(there, ["2024, wedding/first", "2024, wedding/second"]);
    assert_synced(&ann, &share);
}

/// Photo catalogues and disk images are edited this way.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_edit_in_place_while_an_upload_begins_goes_up() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    let (opened, sessions) = mpsc::sync_channel(64);
    share.proxy.rewrite(move |line, body| {
        if line == "POST /api/v1/uploads" {
            let upload: Value = serde_json::from_slice(body).expect("JSON");
            opened.try_send(text(&upload["session_id"])).expect("few are opened");
        }
    });
    for (name, mebibytes) in [("image", 6), ("catalogue", 3)] {
        ann.write(name, &noise(11, mebibytes << 20));
        let path = ann.path(name);
        share.before_upload(move |_| {
            let file = std::fs::File::options().write(true).open(&path).expect("opened");
            std::io::Write::write_all(&mut &file, b"edited").expect("written");
        });
        ann.sync().await;
        assert_eq!(share.files()[name][..6], b"edited"[..]);
        let ids: Vec<String> = sessions.try_iter().collect();
        assert!(!ids.is_empty() && !ids.iter().any(|id| share.is_upload_open(id)), "{ids:?}");
    }
    assert_synced(&ann, &share);
}

/// The empty space of a disk image repeats one chunk.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_interrupted_upload_with_repeated_chunks_resumes() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("image", &[vec![0; 16 << 20], noise(12, 6 << 20)].concat());
    share.proxy.limit_chunk_bytes(0);
    let (_, outcome) = ann.sync_with(|_| ()).await;
    assert!(outcome.failure().is_some());
    share.proxy.clear_faults();
    share.proxy.forget_requests();
    ann.sync().await;
    let opened = share.proxy.requests().contains(&"POST /api/v1/uploads".to_owned());
    assert!(!opened, "the old session is resumed");
    assert_synced(&ann, &share);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_interrupted_upload_restarts_if_its_folder_was_recreated() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("d/large", &noise(13, 14 << 20));
    share.proxy.limit_chunk_bytes(7 << 20);
    let (_, outcome) = ann.sync_with(|_| ()).await;
    assert!(outcome.failure().is_some());
    share.proxy.clear_faults();
    share.delete("d");
    ann.sync().await;
    assert_synced(&ann, &share);
    assert_eq!(ann.files().into_keys().collect::<Vec<_>>(), ["d/large"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_chunk_that_went_away_before_the_completion_is_sent_again() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("large", &noise(14, 1 << 20));
    ann.sync().await;
    ann.write("copy", &noise(14, 1 << 20));
    share.proxy.refuse_once("/complete", ErrorCode::Validation, json!({ "missing": [0] }));
    assert_eq!(ann.sync().await.chunks_sent, 1);
    assert_synced(&ann, &share);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_interrupted_download_resumes() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    let bytes = noise(15, 8 << 20);
    share.write("large", &bytes);
    // A killed run has left a partial download that is half valid.
    let mut half = bytes.clone();
    half[4 << 20..].fill(0);
    let part = api_sync_engine::local::scan::part_name("large", &share.version_id("large"));
    ann.write(&part, &half);
    let figures = ann.sync().await;
    assert!(figures.received_bytes < 5 << 20, "{} bytes came again", figures.received_bytes);
    assert_synced(&ann, &share);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_empty_folder_deletes_nothing_without_confirmation() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("x", b"x");
    ann.sync().await;
    fs::remove_file(ann.path("x")).expect("removed");
    let (_, outcome) = ann.sync_with(|_| ()).await;
    assert_eq!((outcome.held.files, share.files().len()), (1, 1));
    assert!(outcome.failure().is_some());
    let (_, outcome) = ann.sync_with(|pair| pair.merge = true).await;
    assert!(outcome.failure().is_none());
    assert_synced(&ann, &share);
    fs::remove_file(ann.path("x")).expect("removed");
    let (_, outcome) = ann.sync_with(|pair| pair.accept_deletions = true).await;
    assert!(outcome.failure().is_none());
    assert_eq!(share.files().len(), 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn after_the_server_was_restored_from_a_backup_nothing_here_is_deleted() {
    let node = Node::start();
    let share = Share::on(&node).await;
    let ann = Person::new(&share);
    ann.write("old", b"old");
    ann.sync().await;
    node.back_up();
    ann.write("new", b"new");
    ann.sync().await;
    let _node = node.restore();
    let (_, outcome) = ann.sync_with(|_| ()).await;
    assert!(outcome.merged);
    assert_eq!(ann.files().len(), 2);
    assert_synced(&ann, &share);
    ann.sync().await;
    assert_eq!(ann.files().len(), 2, "nor later");
    assert_synced(&ann, &share);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn after_a_restore_the_synced_version_replaces_the_older_one() {
    let node = Node::start();
    let share = Share::on(&node).await;
    let (ann, bob) = (Person::new(&share), Person::new(&share));
    ann.write("x", b"old");
    ann.sync().await;
    node.back_up();
    ann.write("x", b"newest");
    ann.sync().await;
    bob.sync().await;
    let _node = node.restore();
    share.write("y", b"after the restore");
    for person in [&ann, &bob, &ann] {
        let (_, outcome) = person.sync_with(|_| ()).await;
        assert!(outcome.failure().is_none());
        assert_synced(person, &share);
    }
    let files = ann.files();
    assert_eq!(files.len(), 2, "{:?}", files.keys());
    assert_eq!(files["x"], b"newest");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_edit_follows_the_version_it_was_made_from_though_the_server_was_restored() {
    let node = Node::start();
    let share = Share::on(&node).await;
    let ann = Person::new(&share);
    ann.write("x", b"old");
    ann.sync().await;
    node.back_up();
    ann.write("x", b"newest");
    let _node = node.restore();
    ann.sync().await;
    assert_synced(&ann, &share);
    assert_eq!(ann.files().into_iter().collect::<Vec<_>>(), [("x".into(), b"newest".to_vec())]);
}

#[cfg(unix)]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_executable_bit_is_synced_and_links_are_skipped() {
    use std::os::unix::fs::{PermissionsExt, symlink};
    let share = Share::new().await;
    let (ann, bob) = (Person::new(&share), Person::new(&share));
    ann.write("tool", b"#!/bin/sh");
    ann.sync().await;
    bob.sync().await;
    fs::set_permissions(ann.path("tool"), fs::Permissions::from_mode(0o755)).expect("marked");
    let outside = tempfile::tempdir().expect("a folder");
    symlink(outside.path(), ann.path("link")).expect("made");
    share.write("link/passwd", b"from elsewhere");
    let (_, outcome) = ann.sync_with(|_| ()).await;
    let left: Vec<&str> = outcome.left_alone.iter().map(|left| left.path.as_str()).collect();
    assert_eq!(left, ["link"]);
    assert_eq!(fs::read_dir(outside.path()).expect("listed").count(), 0);
    assert!(share.is_executable("tool"));
    assert!(share.files().contains_key("link/passwd"), "nothing was deleted there");
    bob.sync().await;
    let mode = fs::metadata(bob.path("tool")).expect("there").permissions().mode();
    assert_eq!(mode & 0o111, 0o111);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn excluded_items_are_not_transferred() {
    let share = Share::new().await;
    let mut ann = Person::new(&share);
    ann.exclude = vec!["target".to_owned(), "*.tmp".to_owned()];
    ann.write("a/target/x", b"x");
    ann.write("b.tmp", b"x");
    ann.write("c", b"c");
    share.write("d/e.tmp", b"there");
    share.write("target/y", b"there");
    ann.sync().await;
    let there: Vec<String> = share.files().into_keys().collect();
    assert_eq!(there, ["c", "d/e.tmp", "target/y"]);
    let here: Vec<String> = ann.files().into_keys().collect();
    assert_eq!(here, ["a/target/x", "b.tmp", "c"]);
}

#[cfg(unix)]
#[tokio::test]
async fn a_colleagues_edit_does_not_undo_a_new_executable_bit() {
    use std::os::unix::fs::PermissionsExt;

    let share = Share::new().await;
    let ann = Person::new(&share);
    for name in ["tool", "text"] {
        share.write(name, b"first");
    }
    ann.sync().await;
    fs::set_permissions(ann.path("tool"), fs::Permissions::from_mode(0o755)).expect("marked");
    for name in ["tool", "text"] {
        share.write(name, b"the second");
    }
    ann.sync().await;
    assert_synced(&ann, &share);
    for (name, is_executable) in [("tool", true), ("text", false)] {
        let mode = fs::metadata(ann.path(name)).expect("there").permissions().mode();
        assert_eq!((mode & 0o100 != 0, share.is_executable(name)), (is_executable, is_executable));
    }
}
