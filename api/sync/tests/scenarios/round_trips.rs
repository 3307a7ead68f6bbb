//! What a round, `put` and `get` ask the server, and what they do not do twice.

use std::fs;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use api_sync_engine::copy;
use api_sync_engine::place::{Nearby, Place};
use api_types::v1::restrictions::ITEM_IDS_MAX;

use super::slices::sliced;
use super::{Person, Share, assert_synced, noise};

fn count(share: &Share, route: &str) -> usize {
    share.proxy.requests().iter().filter(|line| line.ends_with(route)).count()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_complete_download_is_not_followed_by_a_scan() {
    let share = Share::new().await;
    ["a/1", "a/2", "a/b/3", "c/4"].iter().for_each(|path| share.write(path, path.as_bytes()));
    for person in [Person::new(&share), sliced(&share)] {
        // A second scan would find this file, and upload it.
        let name = format!("late {}", person.slice_entries);
        let path = person.path(&name);
        share.before_download(move |_| fs::write(path, b"late").expect("written"));
        share.proxy.forget_requests();
        person.sync().await;
        let routes = ["/changes", "/restrictions", "/cursor", "/files/batch"];
        assert_eq!(routes.map(|route| count(&share, route)), [2, 0, 1, 0]);
        assert_eq!(person.sync().await.files, 1);
        assert_synced(&person, &share);
        share.delete(&name);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_change_on_the_server_during_a_download_arrives_in_the_same_round() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    share.write("a/first", b"first");
    share.before_download(|share| share.write("a/second", b"second"));
    assert_eq!(ann.sync().await.files, 2);
    assert_synced(&ann, &share);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_rows_of_new_items_are_skipped_only_if_there_is_no_other_row() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    let rows = Arc::new(AtomicUsize::new(0));
    let counted = Arc::clone(&rows);
    share.proxy.rewrite_changes(move |page| _ = counted.fetch_add(page.len(), Ordering::Relaxed));
    let fill = |folder: &str| {
        (0..ITEM_IDS_MAX).for_each(|at| ann.write(&format!("{folder}/{at}"), b"x"));
    };
    fill("alone");
    ann.sync().await;
    assert_eq!((rows.load(Ordering::Relaxed), count(&share, "/restrictions")), (0, 0));

    fill("beside a colleague");
    share.before_upload(|share| share.write("theirs", b"theirs"));
    ann.sync().await;
    assert_eq!(rows.swap(0, Ordering::Relaxed), ITEM_IDS_MAX + 2);

    // This row is by the same user, from another synced folder.
    let other = Person::new(&share);
    other.sync().await;
    other.write("elsewhere", b"elsewhere");
    fill("beside another folder");
    let (started, mut is_started) = tokio::sync::watch::channel(false);
    share.proxy.hold("/sync/apply".to_owned());
    share.proxy.intercept(move |line| {
        started.send_modify(|started| *started |= line.ends_with("/sync/apply"));
        None
    });
    let interleave = async {
        drop(is_started.wait_for(|started| *started).await.expect("the hook lives"));
        other.sync().await;
        share.proxy.clear_faults();
    };
    tokio::join!(ann.sync(), interleave);
    assert!(ann.path("elsewhere").exists());
    assert_synced(&ann, &share);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restrictions_come_with_the_feed() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ["early", "late", "open"].iter().for_each(|path| share.write(path, b"x"));
    let marked = || Vec::from_iter(ann.state().notes(0).expect("read").marks.keys().cloned());
    share.restrict("early");
    ann.sync().await;
    assert_eq!(marked(), [share.find("early")]);

    share.restrict("late");
    share.write("open", b"saved");
    ann.sync().await;
    let mut expected = ["early", "late"].map(|path| share.find(path));
    expected.sort();
    assert_eq!((marked(), count(&share, "/restrictions")), (expected.to_vec(), 0));

    share.proxy.remove_feed_restrictions();
    share.restrict("open");
    ann.sync().await;
    assert_eq!((marked().len(), count(&share, "/restrictions")), (3, 1));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_slices_of_a_pass_share_one_reading_of_the_ignore_files_above() {
    let share = Share::new().await;
    let (ann, folder_id) = (sliced(&share), share.make_folder("above/synced"));
    share.write("above/.scaidriveignore", b"*.log\n");
    ["a/x", "b/x", "c/x", "c/x.log"].iter().for_each(|path| ann.write(path, path.as_bytes()));
    ann.sync_with(|pair| pair.folder_id = Some(folder_id.clone())).await;
    ["d/x", "e/x", "f/x", "f/x.log"].iter().for_each(|path| ann.write(path, path.as_bytes()));
    share.proxy.forget_requests();
    let (figures, _) = ann.sync_with(|pair| pair.folder_id = Some(folder_id.clone())).await;
    assert_eq!((figures.files, count(&share, &format!("/folders/{folder_id}"))), (3, 1));
}

/// Downloads a path into the person's folder, and returns the number of downloads by route.
async fn get(person: &Person, share: &Share, path: &str) -> [usize; 3] {
    let (engine, text) = (person.engine(), format!("{}:/{path}", share.id));
    let place = Place::read(&engine.client, &text).await.expect("a share");
    let found = place.find(&engine.client).await.expect("it exists");
    share.proxy.forget_requests();
    let problems = copy::get(&engine, (&place, found), Some(person.path("")), true, None).await;
    assert!(problems.expect("it runs").is_empty());
    ["/batch/download", "/manifest", "/content"].map(|route| count(share, route))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn get_batches_changed_files_and_asks_nothing_about_unchanged_ones() {
    let share = Share::new().await;
    let (ann, medium) = (Person::new(&share), noise(1, 100_000));
    ["d/same size", "d/longer", "d/unchanged"].iter().for_each(|path| share.write(path, b"one"));
    share.write("d/medium", &medium);
    assert_eq!(get(&ann, &share, "d").await, [1, 0, 0]);
    assert_eq!(get(&ann, &share, "d").await, [0, 0, 0]);

    share.write("d/same size", b"two");
    share.write("d/longer", b"three");
    share.write("d/medium", &medium[1..]);
    assert_eq!(get(&ann, &share, "d").await, [1, 0, 0]);
    assert_eq!(ann.files(), share.files());
    assert_eq!(get(&ann, &share, "d/medium").await, [1, 0, 0]);
    assert_eq!(ann.files()["medium"], medium[1..]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn put_of_a_small_file_needs_one_request_after_its_lookups() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    share.make_folder("d");
    let nearby = [Nearby::Itself, Nearby::Child("f"), Nearby::Parent];
    for (seed, typed, path) in [(1, "d/", "d/f"), (2, "d", "d/f"), (3, "d/g", "d/g")] {
        let (engine, content) = (ann.engine(), noise(seed, 100_000));
        ann.write("f", &content);
        let text = format!("{}:/{typed}", share.id);
        let target = Place::read_ahead(&engine.client, &text, &nearby).await.expect("a share");
        share.proxy.forget_requests();
        let problems = copy::put(&engine, &[ann.path("f")], target, false, &|_| ()).await;
        assert!(problems.expect("it runs").is_empty());
        assert_eq!((share.proxy.requests().len(), count(&share, "/files/batch")), (1, 1));
        assert_eq!(share.files()[path], content);
    }
}
