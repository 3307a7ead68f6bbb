//! Work that runs ahead: uploads during folder creation, downloads in memory, and later slices.

use std::time::Duration;

use api_sync_core::Step;
use api_sync_engine::transfer::jobs::{self, Target};
use api_sync_engine::transfer::queue::Queue;
use api_types::v1::error::ErrorCode;
use node_base::limits::BATCH_ITEMS_MAX;
use serde_json::json;
use tokio::sync::watch;

use super::slices::sliced;
use super::{Person, Share, assert_synced};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_upload_waits_for_its_own_folder_only() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    for number in 0..BATCH_ITEMS_MAX {
        std::fs::create_dir(ann.path(&number.to_string())).expect("created");
    }
    ann.write("0/early", b"early");
    ann.write("0/below/late", b"late");
    assert_eq!(ann.sync().await.files, 2);
    assert_synced(&ann, &share);
    let asked = share.proxy.requests();
    let pass = asked.split(|it| it.ends_with("/changes")).nth(1).expect("a first pass");
    assert_eq!(pass.iter().filter(|it| it.ends_with("/files/batch")).count(), 2, "{asked:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_downloaded_batch_is_written_only_when_that_is_allowed() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    let (engine, state) = (ann.engine(), ann.state());
    let empty_file = |name: &str| {
        let step = Step::Download {
            path: name.to_owned(),
            id: format!("fil_{name}"),
            version_id: format!("ver_{name}"),
            size: 0,
            checksum: None,
            modified: None,
            executable: Some(false),
            over: None,
        };
        (step, Target { root: ann.path(""), path: ann.path(name), over: None, copy: None })
    };
    let mut queue = Queue::new(engine.world.clone());
    for (is_allowed, written) in [(false, 0), (true, 2)] {
        let (allow, may_write) = watch::channel(false);
        let files = ["a", "b"].map(empty_file).into();
        queue.push(jobs::download_batch(engine.clone(), state.clone(), files, may_write));
        allow.send_replace(is_allowed);
        drop(allow);
        let results = queue.next().await.expect("a job").1.expect("it ended");
        assert_eq!((results.len(), ann.files().len()), (written, written));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_slice_starts_while_the_two_before_it_transfer() {
    let share = Share::new().await;
    let (ann, bob) = (sliced(&share), sliced(&share));
    for path in ["a/1", "a/2", "b/1", "b/2", "c/1", "c/2"] {
        ann.write(path, path.as_bytes());
    }
    for (person, route) in [(&ann, "/files/batch"), (&bob, "/batch/download")] {
        let (count, mut batches) = watch::channel(0);
        share.proxy.hold(route.to_owned());
        share.proxy.intercept(move |line| {
            count.send_modify(|count| *count += usize::from(line.ends_with(route)));
            None
        });
        let release = async {
            let all = batches.wait_for(|count| *count > 2);
            let has_overlap = tokio::time::timeout(Duration::from_secs(60), all).await.is_ok();
            share.proxy.clear_faults();
            has_overlap
        };
        let (figures, has_overlap) = tokio::join!(person.sync(), release);
        assert_eq!((figures.files, has_overlap), (6, true), "{route}");
        assert_synced(person, &share);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failure_in_one_queued_slice_is_reported_and_holds_up_no_other() {
    let share = Share::new().await;
    let ann = sliced(&share);
    ["a/x", "b/x", "c/x", "d/x"].iter().for_each(|path| ann.write(path, path.as_bytes()));
    share.proxy.refuse_once("/files/batch", ErrorCode::PermissionDenied, json!({}));
    let (figures, outcome) = ann.sync_with(|_| ()).await;
    assert_eq!((figures.files, outcome.problems.len()), (3, 1), "{:?}", outcome.problems);
    let failed = outcome.problems[0].path.as_deref().expect("it names the file").to_owned();
    assert!(!share.files().contains_key(&failed));
    assert_eq!(ann.sync().await.files, 1);
    assert_synced(&ann, &share);
}

/// C2, and C4 for the file that moves after its upload was planned.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_import_leaves_clashes_and_changed_folders_to_the_next_pass() {
    let share = Share::new().await;
    let ann = sliced(&share);
    share.write("m/clash/theirs", b"theirs");
    for path in ["a/moved", "b/x", "c/x", "d/x", "m/clash", "m/below/x", "z/x"] {
        ann.write(path, path.as_bytes());
    }
    let (from, to, mut batches) = (ann.path("a/moved"), ann.path("z/moved"), 0);
    share.proxy.intercept(move |line| {
        batches += usize::from(line.ends_with("/files/batch"));
        // The slice of `d` is planned only after that of `a` has ended.
        if batches == 4 && from.exists() {
            std::fs::rename(&from, &to).expect("moved");
        }
        None
    });
    assert_eq!(ann.sync().await.files, 8, "the moved file is sent once");
    assert_synced(&ann, &share);
    let files = share.files();
    assert_eq!((files.len(), &files["z/moved"][..]), (8, &b"a/moved"[..]));
    assert!(files.values().any(|content| content == b"m/clash"));
}
