//! What one file meets, and what that means for the others.

use api_sync_engine::failure::Exit;
use api_sync_engine::local::disk::Habits;
use api_sync_engine::reconcile::sync;
use api_types::v1::error::ErrorCode;
use node_base::Duration;

use super::{Person, Share, alike, noise};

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
    alike(&ann, &share);
}

/// Small files come in one piece, large ones in several; what is to go up or to be deleted comes
/// after them.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn files_that_the_server_cannot_read_are_told_and_all_others_move() {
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
    alike(&ann, &share);
}

/// Edits as programs do that keep a whole file system in a file: its time is put back.
fn edit_unseen(path: &std::path::Path, bytes: &[u8]) {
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
    edit_unseen(&ann.path("vault"), b"behind");
    ann.sync().await;
    assert_eq!(share.files()["vault"][..], b"behind"[..]);
}

/// The machine may give it the inode of the one that was just deleted, as ext4 does, and a program
/// the time of its archive.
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
    // Of what was noted just before, no run can tell that it has seen it.
    ann.engine().world.sleep(Duration::from_millis(100)).await;
    ann.sync().await;
    assert_eq!(share.files()["firmware 2"][..], b"behind"[..]);
    alike(&ann, &share);
}

/// Its pieces were in step there.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_comes_though_a_folder_is_now_where_its_pieces_were() {
    let share = Share::new().await;
    let (ann, bob) = (Person::new(&share), Person::new(&share));
    let bytes = noise(19, 300_000);
    ann.write("backup", &bytes);
    ann.sync().await;
    bob.sync().await;
    share.delete("backup");
    share.write("backup/new", &bytes);
    bob.sync().await;
    alike(&bob, &share);
}

/// A run may end before they are there; and nobody wants to wait for a film to get a letter.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_small_file_comes_and_is_known_to_be_in_step_while_large_ones_are_on_their_way() {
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
    let look = async {
        let is_known = engine.world.within(Duration::from_secs(60), is_known).await;
        share.proxy.clear_faults();
        is_known.expect("it is written down");
    };
    let (outcome, ()) = tokio::join!(sync::once(&engine, &pair, &state), look);
    assert!(outcome.expect("it runs").is_settled());
    alike(&ann, &share);
}

/// The time was put back, too, and all had been looked at before.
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
    share.before_download(move |_| paths.iter().for_each(|path| edit_unseen(path, b"behind")));
    ann.sync().await;
    alike(&ann, &share);
    let files = ann.files();
    assert_eq!((files.len(), &files["deleted there"][..]), (3, &b"behind"[..]));
    assert_eq!(files["changed there"], b"theirs");
}

/// As a program does that marks files, or keeps copies of them as links.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_is_noted_of_a_file_and_is_no_edit_keeps_nothing_from_coming() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("x", &noise(21, 3 << 20));
    ann.sync().await;
    share.write("x", &noise(22, 3 << 20));
    let (path, link) = (ann.path("x"), ann.home.path().join("copy"));
    share.before_download(move |_| std::fs::hard_link(&path, &link).expect("linked"));
    share.proxy.forget_requests();
    ann.sync().await;
    alike(&ann, &share);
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
    alike(&ann, &share);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_has_a_name_that_something_closed_has_is_tried_twice_and_told() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    share.write("x", b"theirs");
    share.deny("x", "READ");
    ann.write("x", b"mine");
    let (_, outcome) = ann.sync_with(|_| ()).await;
    assert_eq!(outcome.failure().map(|failure| failure.exit), Some(Exit::Conflict));
    let told: Vec<String> = outcome.problems.iter().map(|problem| problem.line()).collect();
    assert_eq!(
        told,
        ["x: the name is taken on the server, possibly by an item that you cannot access"]
    );
    let sent = |asked: &&String| *asked == "POST /api/v1/files/batch";
    assert_eq!(share.proxy.requests().iter().filter(sent).count(), 2);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_cannot_come_to_its_new_name_is_not_deleted_under_the_old_one() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("old/x", b"first");
    share.write("new/x", b"theirs");
    share.deny("new/x", "READ");
    ann.sync().await;
    std::fs::remove_file(ann.path("old/x")).expect("removed");
    ann.write("new/x", b"mine, edited");
    let (_, outcome) = ann.sync_with(|_| ()).await;
    assert!(outcome.failure().is_some());
    assert!(share.files().contains_key("old/x"), "others have no other copy");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_is_refused_at_its_new_place_stays_at_the_old_one() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("inbox/report", b"first");
    ann.write("archive/x", b"x");
    ann.sync().await;
    std::fs::remove_file(ann.path("inbox/report")).expect("removed");
    ann.write("archive/report", &noise(25, 2_000));
    share.set_room(Some(1_000));
    let (_, outcome) = ann.sync_with(|_| ()).await;
    assert_eq!(outcome.problems.len(), 2, "{:?}", outcome.problems);
    assert!(share.files().contains_key("inbox/report"), "others have no other copy");
    share.set_room(None);
    ann.sync().await;
    alike(&ann, &share);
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
    // The ones under way when the first was refused are refused, too; no more is tried.
    let tried =
        share.proxy.requests().iter().filter(|asked| *asked == "POST /api/v1/uploads").count();
    assert!(tried <= 2, "{tried}");
    share.set_room(None);
    ann.sync().await;
    alike(&ann, &share);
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
    alike(&ann, &share);
    assert_eq!(ann.files().len(), 2);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_folder_whose_name_something_unseen_has_is_told_and_makes_no_others() {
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
async fn what_cannot_be_read_where_it_went_stays_here_and_is_told() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("inbox/x", b"x");
    share.make_folder("inbox");
    share.deny_for("inbox", "READ", Some("children_only"));
    let (_, outcome) = ann.sync_with(|_| ()).await;
    let failure = outcome.failure().expect("it is not synced");
    assert_eq!(failure.exit, Exit::NotAllowed, "{failure:?}");
    alike(&ann, &share);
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
async fn a_unix_bit_that_the_server_refuses_is_sent_again_and_not_taken_back_here() {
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
fn a_name_that_leads_to_the_thing_itself_is_free_and_that_of_another_thing_is_not() {
    let folder = tempfile::tempdir().expect("a folder");
    let at = |name: &str| folder.path().join(name);
    std::fs::write(at("a"), b"x").expect("written");
    std::fs::write(at("b"), b"x").expect("written");
    // So it looks where case makes no difference.
    std::fs::hard_link(at("a"), at("A")).expect("linked");
    assert!(api_sync::native::host().shift(&at("a"), &at("A")).is_ok());
    assert!(api_sync::native::host().shift(&at("a"), &at("b")).is_err());
}

#[cfg(unix)]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn where_case_makes_no_difference_nothing_comes_through_a_link_of_that_name() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.pretend(Habits { keeps_marks: true, folds_case: true, folds_fully: false });
    std::os::unix::fs::symlink(ann.home.path(), ann.path("Photos")).expect("linked");
    share.write("photos/x", b"x");
    share.write("y", b"y");
    ann.sync().await;
    assert!(!ann.path("photos").exists() && ann.path("y").exists());
    assert!(share.files().contains_key("photos/x"));
}

#[cfg(unix)]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn where_the_unix_bit_is_not_kept_what_is_shown_here_changes_nothing_there() {
    use std::os::unix::fs::PermissionsExt;
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("text", b"text");
    ann.sync().await;
    let tried = ann.pretend(Habits { keeps_marks: false, folds_case: false, folds_fully: false });
    assert_eq!(tried, Some(Habits { keeps_marks: true, folds_case: false, folds_fully: false }));
    let all = || std::fs::Permissions::from_mode(0o755);
    std::fs::set_permissions(ann.path("text"), all()).expect("marked");
    ann.write("new", b"new");
    std::fs::set_permissions(ann.path("new"), all()).expect("marked");
    ann.sync().await;
    assert!(!share.is_executable("text") && !share.is_executable("new"));
    alike(&ann, &share);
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
