//! Commands that work on many folders.

use std::collections::BTreeSet;
use std::fs;

use api_sync_engine::failure::Exit;
use axum::Json;
use axum::http::StatusCode;
use axum::response::IntoResponse;
use serde_json::json;
use tests::{Ran, binary};

use super::Share;

const TIME: &str = "2026-11-23T14:05:09.000Z";

async fn share_with(folders: &[&str]) -> Share {
    let share = Share::new().await;
    for path in folders {
        share.make_folder(path);
    }
    share
}

/// Runs a command and checks its exit code. `SHARE` stands for the share's id.
#[expect(clippy::disallowed_types, reason = "the command line is a program")]
fn run(share: &Share, words: &[&str], expected: Option<Exit>) -> Ran {
    let home = tempfile::tempdir().expect("a folder");
    let mut command = std::process::Command::new(binary("scaidrive"));
    command.env_clear().env("HOME", home.path());
    command.args(["--server", &share.proxy.address, "--token", "t", "--json"]);
    let ran = Ran::of(command.args(words.iter().map(|word| word.replace("SHARE", &share.id))));
    assert_eq!(ran.code, Some(expected.map_or(0, |exit| exit as i32)), "{ran:?}");
    ran
}

/// Returns the server's folders, and its requests since the last call.
fn observe(share: &Share) -> (BTreeSet<String>, Vec<String>) {
    let shorten = |line: &String| line.replace("/api/v1/", "").replace(&share.id, "SHARE");
    let asked = share.proxy.requests().iter().map(shorten).collect();
    share.proxy.forget_requests();
    (share.list("folder").into_keys().collect(), asked)
}

/// Responds to a copy with a job that is in the next of `states` at each request. A real job cannot
/// be made to end at a chosen poll.
fn script_job(share: &Share, states: [&'static str; 3], result_id: String) {
    let mut states = states.into_iter();
    share.proxy.intercept(move |line| {
        let code = match line.rsplit('/').next()? {
            "copy" => StatusCode::ACCEPTED,
            "job_1" => StatusCode::OK,
            _ => return None,
        };
        let status = states.next()?;
        let result = json!({ "resource_type": "folder", "resource_id": result_id });
        let error = json!({ "code": "QUOTA_EXCEEDED", "message": "Full." });
        let job = json!({
            "id": "job_1", "kind": "copy", "status": status, "failed_attempts": 0,
            "progress": { "done": 1, "total": 2 }, "created_at": TIME, "updated_at": TIME,
            "result": (status == "succeeded").then_some(result),
            "error": (status == "failed").then_some(error),
        });
        Some((code, Json(job)).into_response())
    });
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tree_of_many_folders_is_put_with_few_requests() {
    let share = share_with(&[]).await;
    let home = tempfile::tempdir().expect("a folder");
    let mut expected = BTreeSet::from(["tree".to_owned()]);
    for folder in 0..30 {
        expected.insert(format!("tree/{folder}"));
        for below in 0..40 {
            let path = format!("tree/{folder}/{below}");
            fs::create_dir_all(home.path().join(&path)).expect("made");
            expected.insert(path);
        }
    }
    let tree = home.path().join("tree");
    let words = ["put", "-r", tree.to_str().expect("UTF-8"), "SHARE:/"];
    run(&share, &words, None);
    let (folders, asked) = observe(&share);
    assert!(folders == expected, "{} of {} are there", folders.len(), expected.len());
    assert!(asked.len() <= 10, "{asked:?}");
    run(&share, &words, None);
    let (_, mut asked) = observe(&share);
    // These two are sent together.
    asked[..2].sort();
    assert_eq!(asked[..3], ["GET shares/SHARE", "GET shares/SHARE/items", "GET sync/snapshot"]);
    let folder = format!("GET folders/{}", share.find("tree"));
    assert_eq!(asked[3..], [&*folder, "GET shares/SHARE/items"], "to find the root's ignore file");
}

#[cfg(target_os = "linux")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn put_skips_only_the_subtree_of_a_folder_that_cannot_be_created() {
    let share = share_with(&[]).await;
    let home = tempfile::tempdir().expect("a folder");
    let tree = home.path().join("tree");
    for path in ["A/x", "CON/x", "a/y", "b"] {
        fs::create_dir_all(tree.join(path)).expect("made");
    }
    let words = ["put", "-r", tree.to_str().expect("UTF-8"), "SHARE:/"];
    let ran = run(&share, &words, Some(Exit::Conflict));
    assert!((ran.output.clone() + &ran.errors).contains("3 items were not transferred"), "{ran:?}");
    let (folders, _) = observe(&share);
    assert_eq!(folders.iter().collect::<Vec<_>>(), ["tree", "tree/b"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failed_deletion_does_not_stop_the_others() {
    let share = share_with(&["closed", "x", "y"]).await;
    share.deny("closed", "DELETE");
    let words = ["rm", "-r", "SHARE:/x", "SHARE:/gone", "SHARE:/closed", "SHARE:/y"];
    run(&share, &words, Some(Exit::NotFound));
    let (folders, _) = observe(&share);
    assert_eq!(folders.iter().collect::<Vec<_>>(), ["closed"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_copy_that_becomes_a_job_ends_as_the_job_does() {
    let cases =
        [("succeeded", None), ("failed", Some(Exit::Quota)), ("cancelled", Some(Exit::Failed))];
    for (last, expected) in cases {
        let share = share_with(&["big"]).await;
        let result_id = share.make_folder("result");
        script_job(&share, ["queued", "running", last], result_id.clone());
        run(&share, &["cp", "SHARE:/big", "SHARE:/copy"], expected);
        let (_, asked) = observe(&share);
        assert_eq!(asked.iter().filter(|line| *line == "GET jobs/job_1").count(), 2);
        assert_eq!(asked.contains(&format!("GET folders/{result_id}")), expected.is_none());
    }
}
