//! Work that runs ahead: uploads during folder creation, downloads and feed pages in memory.

use api_sync_core::Step;
use api_sync_engine::remote::read_ahead::ReadAhead;
use api_sync_engine::transfer::jobs::{self, Target};
use api_sync_engine::transfer::queue::Queue;
use api_types::v1::sync::ChangesQuery;
use node_base::limits::BATCH_ITEMS_MAX;
use tokio::sync::watch;

use super::{Person, Share, alike};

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
    alike(&ann, &share);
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
        (step, Target { root: ann.path(""), path: ann.path(name), over: None })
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
async fn pages_read_ahead_are_used_once_and_never_end_a_pull() {
    let share = Share::new().await;
    let ann = Person::new(&share);
    ann.sync().await;
    let (engine, cursor) = (ann.engine(), ann.state().cursor().expect("read"));
    let first =
        ChangesQuery { cursor, share_id: Some(share.id.clone()), limit: Some(1), wait: None };
    let (mut ahead, mut query) = (ReadAhead::default(), first.clone());
    share.proxy.forget_requests();
    for name in ["a", "b"] {
        share.write(name, b"x");
        ahead.extend(&engine.world, engine.client.clone(), first.clone());
    }
    for (name, has_more) in [("a", true), ("b", true), ("c", false)] {
        if !has_more {
            share.write(name, b"x");
        }
        let page = ahead.page(&engine.client, &query).await.expect("a page");
        assert_eq!((page.changes[0].name.as_deref(), page.has_more), (Some(name), has_more));
        query.cursor = Some(page.cursor);
    }
    assert_eq!(share.proxy.requests().len(), 3);
    ahead.extend(&engine.world, engine.client.clone(), first);
    let page = ahead.page(&engine.client, &query).await.expect("a page");
    assert!(page.changes.is_empty(), "a page for another cursor is dropped");
}
