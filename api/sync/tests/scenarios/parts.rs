//! Partial downloads, also with several runs in one folder.

use std::fs;

use api_sync::native::host;
use api_sync_engine::local::disk::Part;
use api_sync_engine::local::scan::part_name;
use api_sync_engine::state::Edit;
use api_sync_engine::state::intents::{Intent, LocalEffect, LocalPlace};
use api_sync_engine::state::records::PlannedDownload;

use super::share::parse_batch;
use super::{Person, Share, assert_synced, noise};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_unlocked_parts_are_removed() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    share.write("x", b"x");
    let (held, left) = (ann.path(&part_name("a", "ver_1")), ann.path(&part_name("b", "ver_1")));
    fs::write(&left, b"left").expect("written");
    let part = Part::claim(host(), &held, false).expect("claimed");
    ann.sync().await;
    assert!(held.exists() && !left.exists());
    drop(part);
    fs::remove_file(held).expect("removed");
    assert_synced(&ann, &share);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leftover_parts_are_removed_and_block_no_folder_deletion() {
    let share = Share::new().await;
    let mut ann = Person::new(&share);
    ann.exclude = vec!["*.tmp".to_owned()];
    for name in ["d/x", "e/y", "z"] {
        ann.write(name, name.as_bytes());
    }
    ann.sync().await;
    ann.write(&format!("d/{}", part_name("d/old", "ver_1")), b"left");
    ann.write(&part_name("old", "ver_1"), b"left");
    ann.write("e/mine.tmp", b"mine");
    share.delete("d");
    share.delete("e");
    ann.sync().await;
    assert!(!ann.path("d").exists());
    assert_eq!(ann.files().into_keys().collect::<Vec<_>>(), ["e/mine.tmp", "z"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_part_of_a_failed_download_survives_later_passes() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    share.write("large", &noise(3, 3 << 20));
    let part = ann.path(&part_name("large", &share.version_id("large")));
    fs::write(&part, &noise(3, 3 << 20)[..2 << 20]).expect("written");
    share.fail_download("large");
    ann.write("mine", b"mine");
    let path = ann.path("later");
    share.before_upload(move |_| fs::write(&path, b"l").expect("written"));
    let (_, outcome) = ann.sync_with(|_| ()).await;
    assert_eq!(outcome.problems.len(), 1, "{:?}", outcome.problems);
    assert!(share.files().contains_key("later"), "there was another round");
    assert!(part.exists());
    share.proxy.clear_faults();
    let figures = ann.sync().await;
    assert!(figures.received_bytes < 2 << 20, "{} bytes came again", figures.received_bytes);
    assert_synced(&ann, &share);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn small_files_come_in_a_batch_and_those_that_fail_there_come_singly() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    for i in 0..20 {
        share.write(&format!("small {i}"), format!("content {i}").as_bytes());
    }
    share.write("empty", b"");
    share.write("medium", &noise(4, 900 << 10));
    share.write("medium, altered", &noise(5, 900 << 10));
    let altered = ["small 3", "medium, altered"].map(|path| share.find(path));
    share.proxy.rewrite(move |line, body| {
        if line.ends_with("/download") {
            let ranges = parse_batch(body);
            altered.iter().filter_map(|id| ranges.get(id)).for_each(|it| body[it.start] ^= 1);
        }
    });
    let count = |end: &str| share.proxy.requests().iter().filter(|it| it.ends_with(end)).count();
    assert_eq!(ann.sync().await.files, 23);
    assert_synced(&ann, &share);
    assert_eq!((count("/download"), count("/manifest"), count("/content")), (1, 1, 2));

    share.proxy.forget_requests();
    share.write("small 1", b"edited");
    share.write("small 2", b"edited too");
    assert_eq!(ann.sync().await.files, 2);
    assert_synced(&ann, &share);
    assert_eq!((count("/download"), count("/content")), (1, 0));
}

#[test]
fn a_part_has_one_writer_and_is_not_renamed_once_replaced() {
    let folder = tempfile::tempdir().expect("a folder");
    let (path, target) = (folder.path().join("part"), folder.path().join("x"));
    let part = Part::claim(host(), &path, false).expect("claimed");
    assert!(Part::claim(host(), &path, false).is_err(), "it is held");
    part.write_at(b"whole", 0).expect("written");
    // Another run removes the part and starts over.
    fs::remove_file(&path).expect("removed");
    fs::write(&path, b"h").expect("written");
    assert!(part.take_place(&target, None).is_err());
    assert!(!target.exists());
    drop(part);
    let part = Part::claim(host(), &path, false).expect("claimed");
    assert!(part.take_place(&target, None).expect("renamed"));
    assert_eq!(fs::read(target).expect("read"), b"h");
}

#[cfg(unix)]
#[test]
fn the_short_way_to_a_free_name_replaces_nothing_and_moves_no_other_file() {
    let folder = tempfile::tempdir().expect("a folder");
    let [path, taken, free] = ["part", "taken", "free"].map(|name| folder.path().join(name));
    fs::write(&taken, b"mine").expect("written");
    let part = Part::create(host(), &path, false).expect("created");
    let stamp = part.stamp().expect("read");
    assert!(!part.take_free_place(&taken, stamp));
    fs::rename(&taken, &path).expect("renamed");
    assert!(!part.take_free_place(&free, stamp));
    assert_eq!(fs::read(path).expect("read"), b"mine");
}

#[cfg(unix)]
#[test]
fn a_private_part_is_private_from_its_first_byte() {
    use std::os::unix::fs::PermissionsExt;
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("part");
    let part = Part::claim(host(), &path, true).expect("claimed");
    let mode = fs::metadata(&path).expect("there").permissions().mode();
    assert_eq!(mode & 0o777, 0o600);
    drop(part);
}

#[tokio::test]
async fn renaming_a_folder_during_its_download_reports_no_error() {
    for has_batches in [true, false] {
        let share = Share::new().await;
        let ann = Person::new(&share);
        // The first batch is requested before a new folder exists locally.
        share.make_folder("d/0");
        share.make_folder("d/1");
        ann.sync().await;
        (0..12).for_each(|at| share.write(&format!("d/{}/{at}", at % 2), &noise(7_200 + at, 100)));
        share.write("d/large", &noise(7_220, 5 << 20));
        if !has_batches {
            share.proxy.remove_route("/batch/download");
        }
        let (from, to) = (ann.path("d"), ann.path("renamed"));
        share.before_download(move |_| fs::rename(from, to).expect("renamed"));
        let (_, outcome) = ann.sync_with(|_| ()).await;
        assert!(outcome.problems.is_empty(), "{:?}", outcome.problems);
        assert_synced(&ann, &share);
        let files = share.files();
        assert!(files.len() == 13 && files.keys().all(|path| path.starts_with("renamed/")));
    }
}

/// Leaves the part and the intents of a run that was killed at the end of a download.
fn leave_complete_part(ann: &Person, share: &Share, path: &str) -> String {
    share.write(path, path.as_bytes());
    let (id, version_id, size) = (share.find(path), share.version_id(path), path.len() as u64);
    let name = part_name(path, &version_id);
    ann.write(&name, path.as_bytes());
    let stamp = host().seen(&ann.path(&name)).map(|it| it.stamp);
    let download =
        PlannedDownload { id, version_id, size, checksum: None, modified: None, over: None };
    let place = LocalPlace { folder_id: None, path: path.into(), name_on_disk: path.into() };
    let intents = vec![
        Intent::Local { place, effect: LocalEffect::Download(download) },
        Intent::CompletePart { name: name.clone(), stamp },
    ];
    let state = ann.state();
    state.write(&[Edit::intents(state.new_intent_key(), 0, intents)]).expect("written");
    name
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_unrecorded_download_can_be_renamed_and_a_deleted_part_deletes_nothing() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.write("first", b"first");
    ann.sync().await;
    ann.rename(&leave_complete_part(&ann, &share, "old"), "new");
    fs::remove_file(ann.path(&leave_complete_part(&ann, &share, "kept"))).expect("removed");
    let id = share.find("old");
    ann.sync().await;
    assert_eq!(Vec::from_iter(share.files().into_keys()), ["first", "kept", "new"]);
    assert_eq!(share.find("new"), id);
    assert_synced(&ann, &share);
}
