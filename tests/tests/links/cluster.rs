//! Limits, revocation and the password throttle hold across three nodes.
//!
//! `SCAIDRIVE_TEST_LINK_VISITORS` sets the visitors that race for a fifth as many downloads.
//! `SCAIDRIVE_TEST_LINK_SECONDS` also measures signed-in latency for that long, idle and under 500
//! guesses a second, and `SCAIDRIVE_TEST_LINK_MB` the throughput of a download of that size.

use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use reqwest::Method;
use serde_json::{Value, json};
use tests::{Api, Bench, TIMEOUT};
use tokio::task::JoinSet;

use super::{
    Content, UNCONFIRMED, Visitor, expect, get, http_from, logged, owner_path, send, text,
};

const GUESSES_PER_SECOND: u64 = 500;

fn setting(name: &str) -> Option<u64> {
    std::env::var(format!("SCAIDRIVE_TEST_LINK_{name}")).ok()?.parse().ok()
}

/// Asserts that visitors saw `max` of something. One whose response was lost in an election may
/// have used up another.
#[track_caller]
fn assert_exactly(seen: u64, max: u64) {
    let lost = UNCONFIRMED.load(Ordering::Relaxed);
    assert!(seen <= max && seen + lost >= max, "{seen} of {max}, with {lost} unconfirmed");
}

struct Cluster {
    urls: Vec<String>,
    http: reqwest::Client,
    ann: Api,
    content: Content,
}

impl Cluster {
    /// Returns a visitor at each node.
    fn visitors(&self, link: &Value) -> Vec<Visitor> {
        self.urls.iter().map(|url| Visitor::new(&self.http, url, link)).collect()
    }

    async fn file_link(&self, more: Value) -> Value {
        self.content.link(&self.ann, &self.content.file, more).await
    }
}

#[test]
fn limits_revocation_and_throttling_hold_on_every_node() {
    let home = tempfile::tempdir().expect("a folder");
    let bench = Bench::form(home.path(), 3, false);
    let urls: Vec<String> = (0..3).map(|at| bench.server(at).url.clone()).collect();
    let api = |email| Api::new(&urls[0], &bench.server(0).token(email), TIMEOUT);
    let (ann, bob) = (api("ann@example.com"), api("bob@example.com"));
    tokio::runtime::Runtime::new().expect("a runtime").block_on(async {
        let content = Content::create(&ann).await;
        let cluster = Cluster { urls, http: http_from(1), ann, content };
        Box::pin(exactly_the_limit_is_served(&cluster)).await;
        Box::pin(every_node_receives_files_in_new_folders(&cluster)).await;
        Box::pin(changes_apply_to_the_next_request(&cluster, &bob)).await;
        Box::pin(guesses_are_throttled(&cluster, &bench)).await;
        if let Some(seconds) = setting("SECONDS") {
            Box::pin(measure_latency(&cluster, seconds)).await;
        }
        if let Some(megabytes) = setting("MB") {
            Box::pin(measure_throughput(&cluster, megabytes)).await;
        }
    });
    bench.check_logs();
}

async fn every_node_receives_files_in_new_folders(cluster: &Cluster) {
    let Cluster { content, ann, .. } = cluster;
    let link = content.link(ann, &content.sub, json!({"link_type": "UPLOAD"})).await;
    let head = "--part\r\ncontent-disposition: form-data; name=nested_file";
    let parts: [String; 10] =
        std::array::from_fn(|folder| format!("{head}; filename=\"{folder}/a\"\r\n\r\na\r\n"));
    for visitor in cluster.visitors(&link) {
        let request = visitor.request(Method::POST, "/upload");
        let request = request.header("content-type", "multipart/form-data; boundary=part");
        send(request.body(format!("{}--part--\r\n", parts.concat()))).await.expect(201);
    }
}

async fn exactly_the_limit_is_served(cluster: &Cluster) {
    let visitors = setting("VISITORS").unwrap_or(100);
    let max = visitors / 5;
    let link = cluster.file_link(json!({"max_downloads": max})).await;
    let nodes = cluster.visitors(&link);
    nodes[0].get("").await.expect(200);
    send(nodes[1].request(Method::HEAD, "/content")).await.expect(200);
    nodes[2].range("/content", "0-,0-").await.expect(416);
    let mut race = JoinSet::new();
    for number in 0..visitors as usize {
        let (mut here, mut there) = (nodes[number % 3].clone(), nodes[(number + 1) % 3].clone());
        // Every other visitor fetches two ranges in a session, at once and from two nodes.
        if number % 2 == 0 {
            race.spawn(async move { Some(here.get("/content").await) });
            continue;
        }
        race.spawn(async move {
            (here.auth(json!({})).await.status == 200).then_some(())?;
            there.session.clone_from(&here.session);
            let (mut first, rest) =
                tokio::join!(here.range("/content", "0-3"), there.range("/content", "4-"));
            if first.status != rest.status {
                // Unconfirmed attempts draw on the session's bytes too.
                assert!(UNCONFIRMED.load(Ordering::Relaxed) > 0, "one range was refused");
                return None;
            }
            first.body.extend(rest.body);
            Some(first)
        });
    }
    let mut served = 0;
    for reply in race.join_all().await.into_iter().flatten() {
        if reply.status < 300 {
            assert_eq!(reply.body, Content::A.as_bytes());
            served += 1;
        } else {
            reply.expect(410);
        }
    }
    eprintln!("{served} of {visitors} visitors got the file of a link limited to {max}");
    let link = get(&cluster.ann, &owner_path(&link)).await;
    assert_exactly(served, max);
    assert_eq!(link["download_count"], max);
    // It stays active if one of the counted visitors has a session.
    assert!(text(&link["status_reason"]).contains("has reached its limit"), "{link}");
}

async fn assert_everywhere(visitors: &[Visitor], status: u16) {
    for visitor in visitors {
        visitor.get("/content").await.expect(status);
    }
}

async fn changes_apply_to_the_next_request(cluster: &Cluster, bob: &Api) {
    let (ann, content) = (&cluster.ann, &cluster.content);
    let bob_id = text(&get(bob, "/users/me").await["id"]);
    let members = format!("/shares/{}/members", content.share);
    let member = json!({"principal_type": "user", "principal_id": bob_id, "role": "admin"});
    expect(ann, 201, "POST", &members, member).await;
    let link = content.link(bob, &content.file, json!({"password": "first"})).await;
    let (path, mut visitors) = (owner_path(&link), cluster.visitors(&link));
    assert_everywhere(&visitors, 401).await;
    let sign_in = async |visitors: &mut Vec<Visitor>, password: &str| {
        visitors[1].auth(json!({"password": password})).await.expect(200);
        let session = visitors[1].session.clone();
        visitors.iter_mut().for_each(|visitor| visitor.session.clone_from(&session));
        assert_everywhere(visitors, 200).await;
    };
    sign_in(&mut visitors, "first").await;
    expect(bob, 200, "PATCH", &path, json!({"password": "second"})).await;
    assert_everywhere(&visitors, 401).await;
    sign_in(&mut visitors, "second").await;
    for (role, status) in [("contributor", 403), ("admin", 200)] {
        expect(ann, 200, "PATCH", &format!("{members}/{bob_id}"), json!({"role": role})).await;
        assert_everywhere(&visitors, status).await;
    }
    let renewed = expect(bob, 200, "POST", &format!("{path}/regenerate"), Value::Null).await;
    assert_everywhere(&visitors, 404).await;
    let mut visitors = cluster.visitors(&renewed);
    sign_in(&mut visitors, "second").await;
    expect(ann, 204, "DELETE", &path, Value::Null).await;
    assert_everywhere(&visitors, 404).await;
    assert_eq!(get(bob, &path).await["status"], "revoked");
}

async fn guesses_are_throttled(cluster: &Cluster, bench: &Bench) {
    const GUESSES: usize = 120;
    let link = cluster.file_link(json!({"password": "right"})).await;
    let mut visitors = cluster.visitors(&link);
    let applied = || bench.server(0).status()["applied_entry"].as_u64().expect("a log index");
    let (before, began, mut guesses) = (applied(), Instant::now(), JoinSet::new());
    for number in 0..GUESSES {
        let mut visitor = visitors[number % 3].clone();
        guesses.spawn(async move { visitor.auth(json!({"password": "wrong"})).await.status });
    }
    let statuses = guesses.join_all().await;
    let count = |status| statuses.iter().filter(|other| **other == status).count();
    assert_exactly(count(401) as u64, 10);
    assert_eq!(count(401) + count(429), GUESSES);
    // The failures, a batch of log entries per node and second, and some maintenance.
    let commits = applied() - before;
    assert!(commits < 30 + 5 * began.elapsed().as_secs(), "{commits} commits");
    for visitor in &mut visitors {
        let reply = visitor.auth(json!({"password": "right"})).await.expect(429);
        assert!(reply.headers.contains_key("retry-after"));
    }
    let mut neighbour = Visitor::new(&http_from(2), &cluster.urls[2], &link);
    neighbour.auth(json!({"password": "right"})).await.expect(200);
    assert_eq!(logged(&cluster.ann, &link, "authenticate", "wrong_password").await, 10);
    while logged(&cluster.ann, &link, "authenticate", "throttled").await < GUESSES as u64 / 2 {
        assert!(began.elapsed() < TIMEOUT, "throttled guesses are missing from the log");
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
}

/// Returns the 99th percentile of a signed-in user's requests for a file's metadata.
async fn latency(cluster: &Cluster, seconds: u64) -> Duration {
    let (path, began) = (format!("/files/{}", cluster.content.file), Instant::now());
    let mut waits = Vec::new();
    while began.elapsed().as_secs() < seconds {
        let sent = Instant::now();
        get(&cluster.ann, &path).await;
        waits.push(sent.elapsed());
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    waits.sort();
    waits[waits.len() * 99 / 100]
}

async fn measure_latency(cluster: &Cluster, seconds: u64) {
    let link = cluster.file_link(json!({"password": "right"})).await;
    let visitors = cluster.visitors(&link);
    let idle = latency(cluster, seconds).await;
    let flood = tokio::spawn(async move {
        let mut pace = tokio::time::interval(Duration::from_secs(1) / GUESSES_PER_SECOND as u32);
        let mut guesses = JoinSet::new();
        for visitor in visitors.iter().cycle().take((seconds * GUESSES_PER_SECOND) as usize) {
            pace.tick().await;
            // Never retried: that would multiply the rate whenever the cluster is unavailable.
            let guess = visitor.request(Method::POST, "/auth").body(r#"{"password":"wrong"}"#);
            guesses.spawn(async { guess.send().await.expect("a response").status().as_u16() });
        }
        guesses.join_all().await
    });
    let loaded = latency(cluster, seconds).await;
    let statuses = flood.await.expect("the guesses end");
    let count = |status| statuses.iter().filter(|other| **other == status).count();
    eprintln!("{} guesses got 401, {} got 429, {} got 503", count(401), count(429), count(503));
    assert!(count(401) <= 10 && count(200) == 0);
    let ratio = loaded.as_secs_f64() / idle.as_secs_f64();
    eprintln!("p99 idle {idle:?}, under {} guesses {loaded:?}: {ratio:.2} x", statuses.len());
}

async fn measure_throughput(cluster: &Cluster, megabytes: u64) {
    let (ann, content) = (&cluster.ann, &cluster.content);
    let bytes = crate::random_bytes(megabytes as usize * 1_000_000);
    let (status, file) = ann.upload(&content.share, "large", "", &bytes).await.expect("a response");
    assert_eq!(status, 201, "{file}");
    let link = content.link(ann, &text(&file["id"]), json!({"max_downloads": 100})).await;
    let (path, visitor) =
        (format!("/files/{}/content", text(&file["id"])), &cluster.visitors(&link)[0]);
    let mut best = [Duration::MAX; 2];
    for through_link in [false, true].repeat(5) {
        let began = Instant::now();
        let mut response = match through_link {
            true => visitor.request(Method::GET, "/content").send().await.expect("a response"),
            false => ann.get(&path).await,
        };
        let mut received = 0;
        while let Some(part) = response.chunk().await.expect("a body") {
            received += part.len();
        }
        assert_eq!(received, bytes.len());
        best[usize::from(through_link)] = best[usize::from(through_link)].min(began.elapsed());
    }
    let [direct, linked] = best.map(|time| megabytes as f64 / time.as_secs_f64());
    eprintln!(
        "best of 5: signed in {direct:.0} MB/s, link {linked:.0} MB/s: {:.2} x",
        linked / direct
    );
}
