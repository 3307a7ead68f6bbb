//! Failures and races of single files, which must not affect other files.

use api_sync_engine::failure::Exit;
use api_sync_engine::local::disk::FsCapabilities;
use api_sync_engine::reconcile::sync;
use api_types::v1::error::ErrorCode;
use node_base::Duration;

use super::{Person, Share, assert_synced, noise};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_that_cannot_be_compared_stays_as_it_is_and_the_others_move() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    let (here, there) = (noise(16, 3 << 20), noise(17, 3 << 20));
    share.write("closed", &there);
    share.write("theirs", b"theirs");
    share.proxy.refuse(format!("{}/manifest", share.find("closed")), ErrorCode::PermissionDenied);
    ann.write("closed", &here);
    ann.write("mine", b"mine");
    let (_, outcome) = ann.sync_with(|_| ()).await;
    let failure = outcome.failure().expect("one thing is not synced");
    assert_eq!(failure.exit, Exit::NotAllowed, "{failure:?}");
    assert!(outcome.problems[0].line().contains("closed"), "{:?}", outcome.problems);
    assert_eq!(outcome.problems.len(), 1);
    assert_eq!(ann.files()["theirs"], b"theirs");
    assert_eq!(ann.files()["closed"], here);
    let up = share.files();
    assert_eq!((&up["mine"][..], &up["closed"][..]), (&b"mine"[..], &there[..]));
    share.proxy.clear_faults();
    ann.sync().await;
    assert_synced(&ann, &share);
}

/// Covers both download paths, and the uploads and deletions that follow them.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unreadable_remote_files_are_reported_and_the_others_sync() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("old", b"old");
    ann.sync().await;
    std::fs::remove_file(ann.path("old")).expect("removed");
    for name in ["damaged", "sound 1", "sound 2"] {
        share.write(name, name.as_bytes());
    }
    share.write("damaged, large", &noise(18, 3 << 20));
    share.fail_download("damaged");
    share.fail_download("damaged, large");
    ann.write("mine", b"mine");
    let (_, outcome) = ann.sync_with(|_| ()).await;
    assert_eq!(outcome.failure().map(|failure| failure.exit), Some(Exit::Unavailable));
    assert_eq!(outcome.problems.len(), 2, "{:?}", outcome.problems);
    let here = ann.files();
    assert!(here.contains_key("sound 1") && here.contains_key("sound 2"));
    assert!(!here.contains_key("damaged") && !here.contains_key("damaged, large"));
    let there = share.files();
    assert!(there.contains_key("mine") && !there.contains_key("old"));
    share.proxy.clear_faults();
    ann.sync().await;
    assert_synced(&ann, &share);
}

/// Edits a file and resets its modification time, as programs for encrypted volumes do.
fn edit_keeping_mtime(path: &std::path::Path, bytes: &[u8]) {
    let time = std::fs::metadata(path).and_then(|file| file.modified()).expect("it has a time");
    let file = std::fs::File::options().write(true).open(path).expect("opened");
    std::io::Write::write_all(&mut &file, bytes).expect("written");
    file.set_modified(time).expect("put back");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_edit_after_which_the_time_was_put_back_goes_up() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("vault", b"before");
    ann.sync().await;
    edit_keeping_mtime(&ann.path("vault"), b"behind");
    ann.sync().await;
    assert_eq!(share.files()["vault"][..], b"behind"[..]);
}

/// ext4 reuses a deleted file's inode, and unpacking an archive can reproduce its time.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_that_only_looks_like_one_that_was_moved_goes_up() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("firmware 1", b"before");
    ann.sync().await;
    let time = std::fs::metadata(ann.path("firmware 1")).and_then(|file| file.modified());
    std::fs::remove_file(ann.path("firmware 1")).expect("removed");
    ann.write("firmware 2", b"behind");
    let new = std::fs::File::options().write(true).open(ann.path("firmware 2")).expect("opened");
    new.set_modified(time.expect("it has a time")).expect("dated");
    // A very recent change time would force a comparison anyway.
    ann.engine().world.sleep(Duration::from_millis(100)).await;
    ann.sync().await;
    assert_eq!(share.files()["firmware 2"][..], b"behind"[..]);
    assert_synced(&ann, &share);
}

/// The state still lists that path as the location of the chunks.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_download_succeeds_if_a_chunk_source_has_become_a_folder() {
    let share = Share::new().await;
    let (ann, bob) = (Person::new(&share), Person::new(&share));
    let bytes = noise(19, 300_000);
    ann.write("backup", &bytes);
    ann.sync().await;
    bob.sync().await;
    share.delete("backup");
    share.write("backup/new", &bytes);
    bob.sync().await;
    assert_synced(&bob, &share);
}

/// The run may be interrupted before the large files arrive.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_small_download_is_recorded_while_large_ones_run() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    share.write("film 0", &noise(20, 5 << 20));
    (1..14).for_each(|i| share.copy("film 0", &format!("film {i}")));
    for i in 0..14 {
        share.stall_download(&format!("film {i}"));
    }
    share.write("letter", b"x");
    let (engine, pair, state) = (ann.engine(), ann.pair(), ann.state());
    let is_known = async {
        while !state.base().expect("read").contains_key("letter") {
            engine.world.sleep(Duration::from_millis(20)).await;
        }
    };
    let check = async {
        let is_known = engine.world.within(Duration::from_secs(60), is_known).await;
        share.proxy.clear_faults();
        is_known.expect("it is written down");
    };
    let (outcome, ()) = tokio::join!(sync::once(&engine, &pair, &state), check);
    assert!(outcome.expect("it runs").is_settled());
    assert_synced(&ann, &share);
}

/// The edit comes after the scan, and resets the modification time.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_edit_while_others_come_down_is_neither_replaced_nor_deleted() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("changed there", b"before");
    ann.write("deleted there", b"before");
    ann.sync().await;
    share.write("changed there", b"theirs");
    share.delete("deleted there");
    let paths = [ann.path("changed there"), ann.path("deleted there")];
    share.before_download(move |_| {
        paths.iter().for_each(|path| edit_keeping_mtime(path, b"behind"))
    });
    ann.sync().await;
    assert_synced(&ann, &share);
    let files = ann.files();
    assert_eq!((files.len(), &files["deleted there"][..]), (3, &b"behind"[..]));
    assert_eq!(files["changed there"], b"theirs");
}

/// Programs that tag or hard-link files update their change time.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_change_time_alone_does_not_block_a_download() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("x", &noise(21, 3 << 20));
    ann.sync().await;
    share.write("x", &noise(22, 3 << 20));
    let (path, link) = (ann.path("x"), ann.home.path().join("copy"));
    share.before_download(move |_| std::fs::hard_link(&path, &link).expect("linked"));
    share.proxy.forget_requests();
    ann.sync().await;
    assert_synced(&ann, &share);
    let lists = |asked: &&String| asked.ends_with("/manifest");
    assert_eq!(share.proxy.requests().iter().filter(lists).count(), 1, "it came once");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_that_grows_while_it_goes_up_goes_up_whole() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("video", &noise(23, 24 << 20));
    let path = ann.path("video");
    share.before_upload(move |_| {
        let file = std::fs::File::options().append(true).open(&path).expect("opened");
        std::io::Write::write_all(&mut &file, &noise(24, 1 << 20)).expect("written");
    });
    ann.sync().await;
    assert_synced(&ann, &share);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_name_taken_by_a_hidden_item_is_tried_twice_and_reported() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    share.write("x", b"theirs");
    share.deny("x", "READ");
    ann.write("x", b"mine");
    let (_, outcome) = ann.sync_with(|_| ()).await;
    assert_eq!(outcome.failure().map(|failure| failure.exit), Some(Exit::Conflict));
    let lines: Vec<String> = outcome.problems.iter().map(|problem| problem.line()).collect();
    assert_eq!(
        lines,
        ["x: the name is taken on the server, possibly by an item that you cannot access"]
    );
    let sent = |asked: &&String| *asked == "POST /api/v1/files/batch";
    assert_eq!(share.proxy.requests().iter().filter(sent).count(), 2);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_deletion_does_not_wait_for_a_new_file_that_is_refused() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("inbox/report", b"first");
    ann.write("inbox/x", b"x");
    ann.sync().await;
    std::fs::remove_file(ann.path("inbox/report")).expect("removed");
    ann.write("inbox/video", &noise(25, 2_000));
    share.set_room(Some(1_000));
    let (_, outcome) = ann.sync_with(|_| ()).await;
    assert_eq!(outcome.problems.len(), 1, "{:?}", outcome.problems);
    assert_eq!(Vec::from_iter(share.files().into_keys()), ["inbox/x"]);
    share.set_room(None);
    ann.sync().await;
    assert_synced(&ann, &share);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_quota_stops_what_does_not_fit_and_nothing_else() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    share.write("theirs", b"theirs");
    share.set_room(Some(100));
    for large in ["large 1", "large 2", "large 3", "large 4"] {
        ann.write(large, &noise(26, 5 << 20));
    }
    ann.write("medium", &noise(27, 2_000));
    ann.write("small", b"small");
    let (_, outcome) = ann.sync_with(|_| ()).await;
    let failure = outcome.failure().expect("five things are not synced");
    assert_eq!((failure.exit, failure.hint.is_some()), (Exit::Quota, true), "{failure:?}");
    assert_eq!(outcome.problems.len(), 5);
    assert_eq!(ann.files()["theirs"], b"theirs");
    assert!(share.files().contains_key("small"));
    // Only the uploads that had started before the first rejection are attempted.
    let tried =
        share.proxy.requests().iter().filter(|asked| *asked == "POST /api/v1/uploads").count();
    assert!(tried <= 2, "{tried}");
    share.set_room(None);
    ann.sync().await;
    assert_synced(&ann, &share);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_conflict_that_a_race_raised_is_settled_when_both_sides_have_their_names() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("x", b"first");
    ann.sync().await;
    ann.write("x", b"mine, longer");
    share.before_upload(|share| share.write("x", b"theirs"));
    let (figures, outcome) = ann.sync_with(|_| ()).await;
    assert!(outcome.failure().is_none(), "{:?}", outcome.problems);
    assert_eq!(figures.conflicts, 1);
    assert!(share.conflicts("status", "open").is_empty(), "it is settled");
    let resolved = |asked: &&String| asked.ends_with("/resolve");
    assert_eq!(share.proxy.requests().iter().filter(resolved).count(), 1);
    assert_eq!(ann.files()["x"], b"theirs");
    assert_synced(&ann, &share);
    assert_eq!(ann.files().len(), 2);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_folder_named_like_a_hidden_item_is_reported_and_not_duplicated() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    share.write("plans/x", b"x");
    share.deny("plans", "READ");
    std::fs::create_dir(ann.path("plans")).expect("made");
    let (_, outcome) = ann.sync_with(|_| ()).await;
    assert!(outcome.failure().is_some());
    let here = std::fs::read_dir(ann.path("")).expect("listed").count();
    assert_eq!(here, 1, "no folder came back under another name");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_upload_that_cannot_be_read_back_is_kept_and_reported() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("inbox/x", b"x");
    share.make_folder("inbox");
    share.deny_for("inbox", "READ", Some("children_only"));
    let (_, outcome) = ann.sync_with(|_| ()).await;
    let failure = outcome.failure().expect("it is not synced");
    assert_eq!(failure.exit, Exit::NotAllowed, "{failure:?}");
    assert_synced(&ann, &share);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn folders_of_the_programs_own_are_left_alone() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write(".config/scaidrive/session.json", b"secret");
    ann.write(".config/other", b"other");
    let own = std::fs::canonicalize(ann.path(".config/scaidrive")).expect("there");
    let (_, outcome) = ann
        .sync_with(|pair| {
            pair.root = std::fs::canonicalize(&pair.root).expect("there");
            pair.own_folders = vec![own];
        })
        .await;
    assert!(outcome.failure().is_none(), "{:?}", outcome.problems);
    assert_eq!(outcome.left_alone[0].path, ".config/scaidrive");
    assert_eq!(share.files().keys().collect::<Vec<_>>(), [".config/other"]);
}

#[cfg(unix)]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rejected_executable_bit_is_retried_and_not_reverted() {
    use std::os::unix::fs::PermissionsExt;
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("tool", b"#!/bin/sh");
    ann.sync().await;
    let all = std::fs::Permissions::from_mode(0o755);
    std::fs::set_permissions(ann.path("tool"), all).expect("marked");
    share.deny("tool", "WRITE");
    let (_, outcome) = ann.sync_with(|_| ()).await;
    assert_eq!(outcome.problems.len(), 1);
    share.remove_denial("tool");
    ann.sync().await;
    assert!(share.is_executable("tool"));
}

#[cfg(unix)]
#[test]
fn a_rename_may_target_the_same_item_but_no_other() {
    let folder = tempfile::tempdir().expect("a folder");
    let at = |name: &str| folder.path().join(name);
    std::fs::write(at("a"), b"x").expect("written");
    std::fs::write(at("b"), b"x").expect("written");
    // Imitates a case-insensitive file system.
    std::fs::hard_link(at("a"), at("A")).expect("linked");
    assert!(api_sync::native::host().rename_no_replace(&at("a"), &at("A")).is_ok());
    assert!(api_sync::native::host().rename_no_replace(&at("a"), &at("b")).is_err());
}

#[cfg(unix)]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_download_follows_a_link_whose_name_differs_only_in_case() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.simulate(FsCapabilities { keeps_marks: true, folds_case: true, folds_fully: false });
    std::os::unix::fs::symlink(ann.home.path(), ann.path("Photos")).expect("linked");
    share.write("photos/x", b"x");
    share.write("y", b"y");
    ann.sync().await;
    assert!(!ann.path("photos").exists() && ann.path("y").exists());
    assert!(share.files().contains_key("photos/x"));
}

#[cfg(unix)]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_unsupported_executable_bit_is_not_uploaded() {
    use std::os::unix::fs::PermissionsExt;
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("text", b"text");
    ann.sync().await;
    let tried =
        ann.simulate(FsCapabilities { keeps_marks: false, folds_case: false, folds_fully: false });
    assert_eq!(
        tried,
        Some(FsCapabilities { keeps_marks: true, folds_case: false, folds_fully: false })
    );
    let all = || std::fs::Permissions::from_mode(0o755);
    std::fs::set_permissions(ann.path("text"), all()).expect("marked");
    ann.write("new", b"new");
    std::fs::set_permissions(ann.path("new"), all()).expect("marked");
    ann.sync().await;
    assert!(!share.is_executable("text") && !share.is_executable("new"));
    assert_synced(&ann, &share);
}

#[cfg(target_os = "linux")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replaced_file_keeps_its_group_acl_and_extended_attributes() {
    use std::os::unix::fs::MetadataExt;

    use rustix::fs::{XattrFlags, getxattr, setxattr};
    // Tag, permissions and id of user::rw- user:4242:rw- group::--- mask::rw- other::---
    let entries = [(1, 6, !0), (2, 6, 4242), (4, 0, !0), (0x10, 6, !0), (0x20, 0, !0)];
    let entry = |(tag, permissions, id): (u32, u32, u32)| [tag | permissions << 16, id];
    let words = [2].into_iter().chain(entries.into_iter().flat_map(entry));
    let acl: Vec<u8> = words.flat_map(u32::to_le_bytes).collect();
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("pay", b"first");
    ann.sync().await;
    let path = ann.path("pay");
    // Root may choose any group, other users one of their own.
    let groups = rustix::process::getgroups().expect("listed");
    for group in groups.iter().map(|group| group.as_raw()).chain([4243]) {
        let _ = std::os::unix::fs::chown(&path, None, Some(group));
    }
    let attributes = [("user.tag", &b"red"[..]), ("system.posix_acl_access", &acl[..])];
    for (name, value) in attributes {
        let set = setxattr(&path, name, value, XattrFlags::empty());
        assert!(matches!(set, Ok(()) | Err(rustix::io::Errno::NOTSUP)), "{name}: {set:?}");
    }
    let permissions = || {
        let metadata = std::fs::metadata(&path).expect("there");
        let values = attributes.map(|(name, _)| {
            let mut value = [0_u8; 64];
            getxattr(&path, name, &mut value[..]).map(|len| value[..len].to_vec())
        });
        (metadata.gid(), metadata.mode(), values)
    };
    let before = permissions();
    share.write("pay", b"by bob");
    ann.sync().await;
    assert_eq!((permissions(), &ann.files()["pay"][..]), (before, &b"by bob"[..]));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn downloads_that_a_killed_run_did_not_record_are_not_taken_for_local_changes() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    share.write("edited", b"first");
    share.write("moved", &noise(28, 2 << 20));
    share.write("slow", b"slow");
    share.stall_download("slow");
    let (engine, pair, state) = (ann.engine(), ann.pair(), ann.state());
    let mut intents = std::collections::BTreeMap::new();
    let have_arrived = async {
        while !ann.path("edited").exists() || !ann.path("moved").exists() {
            intents.extend(state.intents().expect("read"));
            engine.world.sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::select! {
        _ = sync::once(&engine, &pair, &state) => panic!("one download is held up"),
        () = have_arrived => {}
    }
    // On a slow machine the run had time to record them.
    let forget = |path: &str| api_sync_engine::state::Edit::Forget { path: path.to_owned() };
    state.write(&["edited", "moved"].map(forget)).expect("written");
    let reopen = |(key, batch)| api_sync_engine::state::Edit::Intents { key, batch };
    state.write(&Vec::from_iter(intents.into_iter().map(reopen))).expect("written");
    share.delete("slow");
    share.write("edited", b"second");
    share.rename("moved", "elsewhere");
    let outcome = sync::once(&ann.engine(), &pair, &state).await.expect("it runs");
    assert!(outcome.is_settled(), "{outcome:?}");
    assert_eq!(share.files().into_keys().collect::<Vec<_>>(), ["edited", "elsewhere"]);
    assert_eq!(ann.files()["edited"], b"second");
}

/// C3. A round whose folder has left its path records nothing more, as after a kill.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_edit_of_a_download_that_was_not_recorded_is_its_next_version() {
    // One file travels alone, and two in a batch. Beside its part, a file is the user's own.
    for (count, written, copies) in [(1, "0", 0), (2, "0", 0), (2, "saved", 0), (1, "own", 1)] {
        let share = Share::new().await;
        let ann = Person::new(&share);
        (0..count).for_each(|at| share.write(&format!("{at}"), b"theirs"));
        let away = ann.root.with_file_name("away");
        let (from, to) = (ann.root.clone(), away.clone());
        let engine = ann.engine().with_listener(std::sync::Arc::new(move |_, _| {
            drop(std::fs::rename(&from, &to));
        }));
        assert!(sync::once(&engine, &ann.pair(), &ann.state()).await.is_err());
        engine.world.close().await;
        std::fs::rename(away, &ann.root).expect("moved back");
        assert!(!ann.state().intents().expect("read").is_empty());
        assert_eq!(ann.files()["0"], b"theirs");

        if copies > 0 {
            ann.rename("0", &api_sync_engine::local::scan::part_name("0", &share.version_id("0")));
        }
        ann.write(written, b"edited");
        ann.rename(written, "0");
        ann.sync().await;
        assert_synced(&ann, &share);
        assert_eq!(share.files().len(), count + copies);
        assert_eq!(share.files()["0"], if copies == 0 { b"edited" } else { b"theirs" });
    }
}

#[cfg(unix)]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_keeps_its_mode_if_its_conflict_copy_is_shortened_or_removed() {
    use std::fs;
    use std::os::unix::fs::PermissionsExt;
    let share = Share::new().await;
    let ann = Person::new(&share);
    let long = "n".repeat(250);
    let names = [long.as_str(), "pay"];
    for name in names {
        ann.write(name, name.as_bytes());
    }
    ann.sync().await;
    share.proxy.remove_route("/batch/download");
    for name in names {
        share.write(name, b"theirs");
        share.proxy.refuse(format!("{}/content", share.find(name)), ErrorCode::PermissionDenied);
        ann.write(name, format!("my own {name}").as_bytes());
        fs::set_permissions(ann.path(name), PermissionsExt::from_mode(0o640)).expect("set");
    }
    ann.sync_with(|_| ()).await;
    let copy = ann.files().into_keys().find(|it| it.starts_with("pay (")).expect("a copy");
    fs::remove_file(ann.path(&copy)).expect("removed");
    share.proxy.clear_faults();
    for name in names {
        assert!(!ann.path(name).exists());
        share.write(name, b"their next");
    }
    ann.sync().await;
    let modes = names.map(|it| fs::metadata(ann.path(it)).expect("there").permissions().mode());
    assert_eq!(modes.map(|mode| mode & 0o777), [0o640; 2]);
    assert_synced(&ann, &share);
}

/// A kill may follow the rename at once.
#[cfg(target_os = "linux")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_files_mode_is_saved_before_it_becomes_a_conflict_copy() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("pay", b"old");
    ann.sync().await;
    share.write("pay", b"theirs");
    ann.write("pay", b"my own edit");
    let source = ann.host.files().events().expect("a source");
    source.watch(&ann.root).expect("watched");
    ann.sync_with(|_| ()).await;
    let events = source.drain();
    let first =
        |name: &str| events.iter().position(|it| it.name.ends_with(name)).expect("an event");
    assert!(first(&api_sync_engine::local::scan::part_name("pay", "permissions")) < first("pay"));
}
