//! A killed node, a corrupt index, a new node and a new model all end with the same results.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};
use tests::{Start, wait};

use super::provider::{Mode, Provider};
use super::{ADMIN, User, each, join_node, metric, pdf, search_node, text};

/// The small files; `SCAIDRIVE_TEST_SEARCH_FILES` overrides it.
fn files() -> usize {
    let asked = std::env::var("SCAIDRIVE_TEST_SEARCH_FILES").ok();
    asked.and_then(|text| text.parse().ok()).unwrap_or(200)
}

async fn upload_corpus(user: &User, share: &str) {
    let animals = ["zebra", "otter", "heron", "lynx", "bison"];
    let line = |n: usize| format!("Report {n} counts one {} near the river.\n", animals[n % 5]);
    let small: Vec<_> = (0..files()).map(|n| (format!("{}/{n}.txt", n % 7), line(n))).collect();
    for (batch, key) in small.chunks(1_000).zip(1..) {
        let sent = user.0.upload_batch(share, &format!("batch-{key}"), batch).await;
        assert_eq!(sent.expect("a response").0, 200);
    }
    user.upload(share, "plan.pdf", &pdf(&["One zebra is planned for the next year."])).await;
    // Several requests long, so that the crash interrupts it.
    let long: String = (1_000_000..1_000_700).map(line).collect();
    user.upload(share, "long.txt", long.as_bytes()).await;
}

/// Returns what a node finds, once it has indexed everything.
async fn results(user: &User) -> Value {
    let health = user.indexed().await;
    let keyword = user.get("/search?q=zebra+river&limit=100").await;
    let semantic = user.get("/search/semantic?q=otters+rivers").await;
    assert!(keyword["total"] == files() + 2 && health["failed"] == 0, "{health}");
    let passages = each(&semantic["semantic_results"], "chunk_content");
    assert!(passages.len() == 20 && passages.iter().all(|it| it.contains("otter")), "{semantic}");
    json!([health["documents"], health["vectors"], keyword, user.find("planned").await])
}

/// Flips bytes in the middle of every file below a folder.
fn corrupt(folder: &Path) {
    for entry in fs::read_dir(folder).expect("the index has a folder") {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            corrupt(&path);
        } else {
            let mut bytes = fs::read(&path).expect("it is readable");
            let middle = bytes.len() / 2;
            bytes.iter_mut().skip(middle).take(8).for_each(|byte| *byte ^= 0x55);
            fs::write(&path, bytes).expect("it is writable");
        }
    }
}

#[tokio::test]
async fn no_passage_is_paid_for_twice_beyond_the_request_in_flight() {
    let (home, provider) = (tempfile::tempdir().expect("a temporary folder"), Provider::start());
    let start = search_node(home.path(), 1);
    let server = start.ready();
    let admin = User::at(&server, ADMIN);
    upload_corpus(&admin, &admin.0.make_share().await).await;
    provider.set(Mode::HoldAfter(2));
    admin.use_provider(&provider, "words").await;
    wait("a request is in flight", || provider.requests().len() == 3);
    server.kill();
    provider.set(Mode::Working);

    let server = start.ready();
    let expected = results(&User::at(&server, ADMIN)).await;
    let (sent, mut in_flight) = (provider.passages(), provider.requests().swap_remove(2));
    in_flight.sort();
    let twice: Vec<_> = sent.windows(2).filter(|it| it[0] == it[1]).map(|it| &it[0]).collect();
    assert_eq!(twice, in_flight.iter().collect::<Vec<_>>());
    assert_eq!(expected[1], sent.len() - in_flight.len());

    assert_eq!(server.stop(), Some(0));
    let server = start.ready();
    assert_eq!(results(&User::at(&server, ADMIN)).await, expected);
    assert_eq!(server.stop(), Some(0));
    corrupt(&start.data_dirs[0].join("search"));
    let server = start.ready();
    assert_eq!(results(&User::at(&server, ADMIN)).await, expected);
    assert!(metric(&server, "search_rebuilds_total").await > 0);
    let fresh = join_node(home.path(), 2, (&start, &server));
    assert_eq!(results(&User::at(&fresh, ADMIN)).await, expected);
    assert_eq!(provider.passages(), sent);
    for server in [server, fresh] {
        assert_eq!(metric(&server, "search_extractions_total").await, 0);
        assert!(!server.log().contains("ERROR"), "{}", server.log());
    }
}

/// Returns the names of the files that a semantic search finds, sorted.
async fn embedded(user: &User) -> Vec<String> {
    let found = user.get("/search/semantic?q=zebra").await;
    let mut names = each(&found["semantic_results"], "file_name");
    names.sort();
    names
}

/// P4, P5
#[tokio::test]
async fn models_and_policies_change_and_results_go_with_their_content() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let [old, new] = [Provider::start(), Provider::start()];
    let mut start = search_node(home.path(), 1);
    start.environment.push(("SCAIDRIVE_UPKEEP_ROUND_MS".to_owned(), "100".to_owned()));
    let server = start.ready();
    let admin = User::at(&server, ADMIN);
    let share = admin.0.make_share().await;
    let plan = pdf(&["One zebra is planned for the next year."]);
    let note = "Another zebra has arrived at the gate today.";
    let files = [("a.pdf", &plan[..]), ("b.txt", note.as_bytes())];
    let mut ids = Vec::new();
    for (name, content) in files {
        ids.push(admin.upload(&share, name, content).await);
    }
    admin.use_provider(&old, "old").await;
    admin.indexed().await;

    new.set(Mode::HoldAfter(0));
    admin.use_provider(&new, "new").await;
    wait("the new model is at work", || !new.requests().is_empty());
    assert_eq!(embedded(&admin).await, ["a.pdf", "b.txt"]);
    new.set(Mode::Working);
    admin
        .health_when("only the new model is left", |it| {
            it["vector_pending"] == 0 && it["vectors"] == 2
        })
        .await;
    old.set(Mode::Down);
    assert_eq!(embedded(&admin).await, ["a.pdf", "b.txt"]);

    let policy = json!({ "name": "only PDFs", "mime_types": ["application/pdf"] });
    admin.post("/vectorization/policies", policy).await;
    assert_eq!(admin.indexed().await["vectors"], 1);
    assert_eq!(embedded(&admin).await, ["a.pdf"]);
    let listed = admin.0.children(&share).await;
    assert!(listed[0]["vectorized_at"].is_string() && listed[1]["vectorized_at"].is_null());
    let usage = admin.get(&format!("/quotas/usage/shares/{share}")).await;
    assert_eq!(usage["used_bytes"], plan.len() + note.len());

    let backups = home.path().join("backups").display().to_string();
    server.back_up(&backups);
    for id in ids {
        admin.ok("DELETE", &format!("/files/{id}?permanent=true"), None).await;
    }
    assert_eq!(admin.indexed().await["vectors"], 0);
    let started = std::time::Instant::now();
    while admin.get("/quotas/usage/tenant").await["physical_bytes"] != 0 {
        assert!(started.elapsed() < tests::TIMEOUT, "stored results were not collected");
        super::pause().await;
    }
    assert_eq!(server.stop(), Some(0));
    check_restored(&search_node(home.path(), 2), &backups).await;
    assert_eq!((old.passages().len(), new.passages().len()), (2, 2));
}

async fn check_restored(start: &Start, backups: &str) {
    let restored = start.restore(backups);
    assert_eq!(restored.code, Some(0), "{}", restored.errors);
    let server = start.ready();
    let admin = User::at(&server, ADMIN);
    admin.indexed().await;
    assert_eq!(admin.find("zebra").await, ["a.pdf", "b.txt"]);
    let found = admin.get("/search/semantic?q=zebra").await;
    assert!(text(&found["semantic_results"][0]["chunk_content"]).contains("planned"), "{found}");
    assert_eq!(server.stop(), Some(0));
    let checked = start.form(&["check", "--deep"]);
    assert_eq!(checked.code, Some(0), "{}{}", checked.output, checked.errors);
}

#[tokio::test]
async fn a_restart_keeps_the_index_its_filters_and_its_failures() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let start = search_node(home.path(), 1);
    let server = start.ready();
    let admin = User::at(&server, ADMIN);
    let share = admin.0.make_share().await;
    // Enough at once for indexing to be deferred.
    let file = |n: usize| (format!("{}/{n}.txt", n % 2), "zebra ".repeat(1 + n % 3));
    let batch: Vec<_> = (0..300).map(file).collect();
    assert_eq!(admin.0.upload_batch(&share, "batch", &batch).await.expect("a response").0, 200);
    admin.upload(&share, "page.html", b"<html><body>One zebra</body></html>").await;
    admin.upload(&share, "broken.pdf", b"%PDF-1.4 and nothing else").await;
    let check = async |user: &User| {
        let health = user.indexed().await;
        assert!(health["documents"] == 304 && health["failed"] == 1, "{health}");
        assert!(text(&health["failures"][0]["reason"]).len() > 10, "{health}");
        let mut seen = vec![health["failures"].clone()];
        for (query, total) in [
            (json!({ "query": "zebra", "share_id": share }), 301),
            (json!({ "query": "zebra", "size_max": 6 }), 100),
            (json!({ "query": "zebra", "size_min": 13, "path_prefix": "/1" }), 50),
        ] {
            let found = user.post("/search", query).await;
            assert_eq!(found["total"], total, "{found}");
            seen.push(found["results"].clone());
        }
        seen
    };
    let before = check(&admin).await;
    assert_eq!(server.stop(), Some(0));
    let server = start.ready();
    assert_eq!(check(&User::at(&server, ADMIN)).await, before);
    for name in ["search_rebuilds_total", "search_extractions_total"] {
        assert_eq!(metric(&server, name).await, 0, "{name}");
    }
}
