//! Search benchmarks against running servers: `cargo xtask bench --only search`.

#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "a benchmark starts processes, reads the clock and prints its figures"
)]

mod attributes;
mod corpus;
mod meilisearch;
mod scale;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::{Duration, Instant};

use serde_json::json;
use tempfile::TempDir;
use tests::retrieval::{self, Collection, Mode};
use tests::{Api, Bench, Client, Start};

use corpus::Corpus;

const USAGE: &str = "\
usage: bench-search SCENARIO [--size N | --shrink N] [--binaries DIR] [--meilisearch FILE]

  scifact          nDCG@10 of keyword, semantic and hybrid search (5183 documents)
  scifact-keyword  the same without embedding
  scale            indexing time and query latency against Meilisearch (100000 documents)
  sync             a sync with and without keyword indexing (10000 files)
  sync-semantic    the same while files are also embedded
  freshness        time until an upload is found on another node, by a search that waits for
                   it (1000 uploads) and by polling (one more for every 50)
  attributes       a filter that keeps 1% of the files, against no filter (100000 files)

Exits with 1 if a target is missed or cannot be measured.";
const ADMIN: &str = "admin@example.com";
const TIMEOUT: Duration = Duration::from_secs(300);
const SYNC_ROUNDS: usize = 3;
/// Polling takes far longer than waiting, so it gets one upload for this many.
const WAITS_PER_POLL: usize = 50;

struct Options {
    size: usize,
    /// The folder of `scaidrived` and `scaidrive`.
    binaries: PathBuf,
    meilisearch: PathBuf,
}

impl Options {
    fn parse(scenario: &str, flags: &[String]) -> Option<Self> {
        let mut size: usize = match scenario {
            "scifact" | "scifact-keyword" => 5_183,
            "scale" | "attributes" => 100_000,
            "sync" | "sync-semantic" => 10_000,
            "freshness" => 1_000,
            _ => return None,
        };
        let (mut binaries, mut meilisearch) = (None, PathBuf::from("meilisearch"));
        for pair in flags.chunks(2) {
            match (pair[0].as_str(), pair.get(1)?) {
                ("--size", value) => size = value.parse().ok()?,
                ("--shrink", value) => size = size.checked_div(value.parse().ok()?)?,
                ("--binaries", value) => binaries = Some(value.into()),
                ("--meilisearch", value) => meilisearch = value.into(),
                _ => return None,
            }
        }
        let binaries = binaries.unwrap_or_else(tests::binaries);
        Some(Self { size: size.max(1), binaries, meilisearch })
    }

    fn node(&self, dir: &Path) -> Start {
        Start::at(dir).with_binaries(&self.binaries)
    }

    fn client(&self, server: &tests::Server, email: &str) -> Client {
        Client::new(server, email).with_binaries(&self.binaries)
    }
}

#[tokio::main]
async fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let parsed = arguments
        .split_first()
        .and_then(|(scenario, flags)| Some((scenario.as_str(), Options::parse(scenario, flags)?)));
    let Some((scenario, options)) = parsed else {
        eprintln!("{USAGE}");
        return ExitCode::from(2);
    };
    let home = TempDir::new().expect("a temporary folder");
    let holds = match scenario {
        "scifact" | "scifact-keyword" => {
            scifact(&options, home.path(), scenario == "scifact").await
        }
        "attributes" => attributes::measure(&options, home.path()).await,
        "scale" => scale::measure(&options, home.path()).await,
        "sync" | "sync-semantic" => sync(&options, home.path(), scenario != "sync").await,
        _ => freshness(&options, home.path()).await,
    };
    if holds { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Prints a figure with its target, and returns whether it is met.
fn report(figure: &str, target: &str, holds: bool) -> bool {
    println!("{figure} (target: {target}) {}", if holds { "ok" } else { "MISSED" });
    holds
}

async fn scifact(options: &Options, home: &Path, with_vectors: bool) -> bool {
    let Some(dir) = retrieval::data_set("scifact") else { return false };
    let collection = Collection::load(&dir, options.size);
    println!("{} documents, {} queries", collection.files.len(), collection.queries.len());
    let server = options.node(home).ready();
    let api = Api::new(&server.url, &retrieval::admin_token(&server, ADMIN), TIMEOUT);
    retrieval::upload(&api, &api.make_share().await, &collection.files).await;
    let modes = [(Mode::Keyword, 0.67), (Mode::Semantic, 0.63), (Mode::Hybrid, 0.71)];
    let mut all_hold = true;
    for (mode, target) in modes.into_iter().take(if with_vectors { 3 } else { 1 }) {
        let start = Instant::now();
        if mode == Mode::Semantic {
            retrieval::enable_semantic(&api, Some(retrieval::ENGLISH_MODEL)).await;
        }
        let health = retrieval::wait_until_indexed(&api).await;
        assert_eq!(health["failed"], 0, "{health}");
        if mode == Mode::Semantic {
            println!("{} passages embedded in {:.0?}", health["vectors"], start.elapsed());
        }
        let ndcg = collection.ndcg(&api, mode).await;
        let figure = format!("{mode:?} nDCG@10: {ndcg:.3}");
        all_hold &= report(&figure, &format!("at least {target}"), ndcg >= target);
    }
    all_hold
}

/// Syncs a new folder to a new node, and returns the seconds that it took.
async fn sync_once(options: &Options, dir: &Path, mode: Option<Mode>) -> f64 {
    let mut start = options.node(dir);
    start.environment.push(("SCAIDRIVE_SEARCH_ENABLED".to_owned(), mode.is_some().to_string()));
    let server = start.ready();
    let api = Api::new(&server.url, &retrieval::admin_token(&server, ADMIN), TIMEOUT);
    if mode == Some(Mode::Semantic) {
        retrieval::enable_semantic(&api, Some(retrieval::ENGLISH_MODEL)).await;
    }
    let client = options.client(&server, ADMIN);
    client.run(&["share", "create", "Team"]);
    let folder = client.path("team");
    for (path, text) in Corpus::new().files(0..options.size) {
        let path = folder.join(path);
        fs::create_dir_all(path.parent().expect("a folder")).expect("a new folder");
        fs::write(path, text).expect("a new file");
    }
    rustix::fs::syncfs(fs::File::open(&folder).expect("the folder")).expect("a flush");
    let start = Instant::now();
    client.run(&["sync", folder.to_str().expect("UTF-8"), "Team", "--once"]);
    let seconds = start.elapsed().as_secs_f64();
    match mode {
        Some(_) => {
            let health = api.json("/search/health").await;
            let (items, vectors) = (&health["documents"], &health["vectors"]);
            println!("with indexing: {seconds:.2} s; {items} items and {vectors} vectors by then");
        }
        None => println!("without indexing: {seconds:.2} s"),
    }
    seconds
}

async fn sync(options: &Options, home: &Path, with_vectors: bool) -> bool {
    let mode = if with_vectors { Mode::Semantic } else { Mode::Keyword };
    let (mut without, mut with) = (f64::MAX, f64::MAX);
    for round in 0..SYNC_ROUNDS {
        without = without.min(sync_once(options, &home.join(format!("off{round}")), None).await);
        with = with.min(sync_once(options, &home.join(format!("on{round}")), Some(mode)).await);
    }
    let figure = format!("sync of {} files, best of each: {:.2} x", options.size, with / without);
    report(&figure, "at most 1.3", with <= 1.3 * without)
}

async fn freshness(options: &Options, home: &Path) -> bool {
    let cluster = Bench::form_with(home, 3, false, &options.binaries);
    let token = cluster.server(0).token(ADMIN);
    let nodes = [0, 1, 2].map(|node| Api::new(&cluster.server(node).url, &token, TIMEOUT));
    let share = nodes[0].make_share().await;
    let is_always_found = find_by_waiting(&nodes, &share, options.size).await;
    let mut seconds = Vec::new();
    for upload in 0..options.size.div_ceil(WAITS_PER_POLL) {
        let (writer, reader) = (&nodes[upload % 3], &nodes[(upload + 1) % 3]);
        let word = format!("marker{upload}x");
        let start = Instant::now();
        retrieval::upload(writer, &share, &[(format!("{upload}.txt"), word.clone())]).await;
        while retrieval::post(reader, "/search", &json!({ "query": word })).await["total"] == 0 {
            assert!(start.elapsed() < TIMEOUT, "{word} is not found");
            tokio::time::sleep(Duration::from_millis(25)).await;
        }
        seconds.push(start.elapsed().as_secs_f64());
    }
    let (median, longest) = (percentile(&mut seconds, 50), percentile(&mut seconds, 100));
    let figure = format!("found by polling: median {median:.2} s, longest {longest:.2} s");
    report(&figure, "at most 3 s", longest <= 3.0) && is_always_found
}

/// Writes on one node and sends one search to another, which waits for that write. The delay runs
/// from the response to the write until the response to the search.
async fn find_by_waiting(nodes: &[Api; 3], share: &str, writes: usize) -> bool {
    let (mut millis, mut found) = (Vec::new(), 0);
    for write in 0..writes {
        let (writer, reader) = (&nodes[write % 3], &nodes[(write + 1 + write / 3 % 2) % 3]);
        // The word is only in the text, so a name alone is not enough.
        let (name, word) = (format!("file{write}.txt"), format!("awaited{write}x"));
        let sent = writer.upload(share, &name, &name, word.as_bytes()).await;
        let (status, file) = sent.expect("a response");
        assert_eq!(status, 201, "{file}");
        let body = json!({ "query": format!("\"{word}\""), "wait_for_file": file["id"] });
        let start = Instant::now();
        let (_, page) = reader.send("POST", "/search", "", Some(body)).await.expect("a response");
        millis.push(start.elapsed().as_secs_f64() * 1e3);
        let best = &page["results"][0];
        if best["id"] == file["id"] && best["highlight"].is_string() {
            found += 1;
        } else {
            eprintln!("{name} is not found: {page}");
        }
    }
    let (median, p99) = (percentile(&mut millis, 50), percentile(&mut millis, 99));
    let figure =
        format!("found by waiting: {found} of {writes}, median {median:.0} ms, p99 {p99:.0} ms");
    report(&figure, "all", found == writes)
}

fn percentile(values: &mut [f64], percent: usize) -> f64 {
    values.sort_by(f64::total_cmp);
    values[(values.len() * percent).div_ceil(100) - 1]
}
