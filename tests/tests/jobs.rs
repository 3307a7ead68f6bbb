//! Copies and moves a large folder on three nodes while another user writes, and kills the node
//! that runs the job.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use tests::{Api, Bench, Sent};
use tokio::runtime::Runtime;

const FILES_PER_FOLDER: u64 = 1_000;

/// The files in the folder; `SCAIDRIVE_TEST_JOB_FILES` overrides it.
fn files() -> u64 {
    let asked = std::env::var("SCAIDRIVE_TEST_JOB_FILES").ok();
    asked.and_then(|text| text.parse().ok()).unwrap_or(4_000)
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_else(|| panic!("not a string: {value}")).to_owned()
}

/// Repeats a request with an idempotency key while the cluster is unavailable, as clients do. On a
/// busy machine the nodes may hold an election at any time.
async fn with_retries<F: Future<Output = Sent>>(request: impl Fn() -> F) -> (u16, Value) {
    for _ in 0..100 {
        match request().await.expect("a response") {
            (503, _) => tokio::time::sleep(Duration::from_millis(200)).await,
            response => return response,
        }
    }
    panic!("the cluster stays unavailable");
}

/// Creates a folder of distinct files in subfolders. Returns its id and that of one of the files.
async fn create_tree(api: &Api, share: &str) -> (String, String) {
    let mut file = Value::Null;
    for first in (0..files()).step_by(FILES_PER_FOLDER as usize) {
        let numbers = first..files().min(first + FILES_PER_FOLDER);
        let batch: Vec<_> = numbers.map(|n| (format!("top/{first}/{n}"), n.to_string())).collect();
        let key = format!("batch-{first}");
        let (status, body) = with_retries(|| api.upload_batch(share, &key, &batch)).await;
        assert_eq!(status, 200, "{body}");
        file = body["results"][0]["file"].clone();
    }
    (text(&api.children(share).await[0]["id"]), text(&file["id"]))
}

/// Asserts that the share's usage and its snapshot both show this many files.
async fn assert_files(api: &Api, share: &str, expected: u64) {
    let stats = api.json("/users/me/stats").await;
    let mut shares = stats["shares"].as_array().expect("a list").iter();
    let usage = shares.find(|usage| usage["share_id"] == share).expect("the share is listed");
    assert_eq!(usage["file_count"], expected, "{usage}");
    let snapshot = api.get(&format!("/sync/snapshot?share_id={share}")).await;
    let snapshot = snapshot.text().await.expect("a body");
    let lines = snapshot.lines().map(|line| serde_json::from_str::<Value>(line).expect("JSON"));
    assert_eq!(lines.filter(|line| line["type"] == "file").count() as u64, expected);
}

/// Creates folders until it is stopped, and returns how long each request took.
async fn write(api: Api, share: String, stop: Arc<AtomicBool>) -> Vec<Duration> {
    let mut waits = Vec::new();
    while !stop.load(Ordering::Relaxed) {
        let folder = json!({"share_id": share, "name": waits.len().to_string()});
        let begun = Instant::now();
        let key = format!("{share}-{}", waits.len());
        let (status, body) =
            with_retries(|| api.send("POST", "/folders", &key, Some(folder.clone()))).await;
        assert_eq!(status, 201, "{body}");
        waits.push(begun.elapsed());
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    waits
}

/// Runs `work` while another user writes, and prints how long those writes waited.
fn beside_writes<T>(runtime: &Runtime, other: &Api, what: &str, work: impl FnOnce() -> T) -> T {
    let stop = Arc::new(AtomicBool::new(false));
    let share = runtime.block_on(other.make_share());
    let writer = runtime.spawn(write(other.clone(), share, Arc::clone(&stop)));
    let begun = Instant::now();
    let result = work();
    stop.store(true, Ordering::Relaxed);
    let mut waits = runtime.block_on(writer).expect("the writer does not panic");
    waits.sort();
    let at = |percent: usize| waits.get(waits.len().saturating_sub(1) * percent / 100).copied();
    let [median, most, longest] = [50, 99, 100].map(|percent| at(percent).unwrap_or_default());
    eprintln!(
        "{what}: {:.1?}; {} writes of another user: p50 {median:.1?}, p99 {most:.1?}, longest \
         {longest:.1?}",
        begun.elapsed(),
        waits.len(),
    );
    result
}

/// Polls a job until `is_enough` holds for it. It fails if the job stops making progress.
fn watch(runtime: &Runtime, api: &Api, id: &str, is_enough: impl Fn(&Value) -> bool) -> Value {
    let mut job = Value::Null;
    while !is_enough(&job) {
        tests::wait("the job makes progress", || {
            let Some((200, now)) =
                runtime.block_on(api.send("GET", &format!("/jobs/{id}"), "", None))
            else {
                return false;
            };
            let has_changed = now != job;
            job = now;
            has_changed
        });
    }
    job
}

/// Waits until the finished jobs have also cleaned up, which shows as no further update.
fn wait_for_cleanup(runtime: &Runtime, api: &Api) {
    let mut before = Value::Null;
    loop {
        let (_, now) = runtime.block_on(with_retries(|| api.send("GET", "/jobs", "", None)));
        if now == before {
            return;
        }
        before = now;
        std::thread::sleep(Duration::from_millis(500));
    }
}

#[test]
fn a_large_folder_is_copied_and_moved_although_the_jobs_node_is_killed() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let mut bench =
        Bench::form_with_settings(home.path(), 3, &[("SCAIDRIVE_SEARCH_ENABLED", "false")]);
    let runtime = Runtime::new().expect("a runtime");
    let leader = bench.leader().expect("a leader");
    let follower = bench.server((leader + 1) % 3);
    let timeout = Duration::from_secs(3_600);
    let tokens = ["ann@example.com", "bob@example.com"].map(|email| follower.token(email));
    let [ann, bob] = tokens.each_ref().map(|token| Api::new(&follower.url, token, timeout));
    let shares = [(); 3].map(|()| runtime.block_on(ann.make_share()));
    let (top, file) = runtime.block_on(create_tree(&ann, &shares[0]));
    let target = |at: usize| json!({"target_share_id": shares[at]});

    beside_writes(&runtime, &bob, "no job", || std::thread::sleep(Duration::from_secs(1)));
    for (action, to, expected) in [("copy", 1, 201), ("move", 2, 200)] {
        let path = format!("/folders/{top}/{action}");
        beside_writes(&runtime, &bob, &format!("{action} of {} files", files()), || {
            let request = || ann.send("POST", &path, action, Some(target(to)));
            let (status, body) = runtime.block_on(with_retries(request));
            assert_eq!(status, expected, "{body}");
            wait_for_cleanup(&runtime, &ann);
        });
        runtime.block_on(assert_files(&ann, &shares[to], files()));
    }
    runtime.block_on(assert_files(&ann, &shares[0], 0));

    let (path, back) = (format!("/folders/{top}/move"), target(0));
    let (status, job) = runtime.block_on(with_retries(|| ann.start_job(&path, "back", &back)));
    assert_eq!(status, 202, "{job}");
    let id = text(&job["id"]);
    watch(&runtime, &ann, &id, |job| job["progress"]["done"].as_u64() > Some(0));
    let holds = |at: &usize| bench.server(*at).log().contains(&id);
    let holder = bench.up().into_iter().find(holds).expect("a node has logged its claim");
    bench.kill(holder);
    let ann = Api::new(&bench.any().url, &tokens[0], timeout);
    let job = watch(&runtime, &ann, &id, |job| !job["finished_at"].is_null());
    assert_eq!(job["status"], "succeeded", "{job}");
    tests::wait("another node has taken the job over", || {
        bench.up().into_iter().any(|at| bench.server(at).log().contains(&id))
    });
    runtime.block_on(async {
        assert_files(&ann, &shares[0], files()).await;
        assert_files(&ann, &shares[2], 0).await;
        assert_eq!(ann.json(&format!("/files/{file}")).await["share_id"], shares[0]);
    });
    bench.check_logs();
}
