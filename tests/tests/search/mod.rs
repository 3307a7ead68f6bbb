//! Search on real nodes: permissions, recovery, bad input and stored results.

mod bad_input;
mod containers;
mod encryption;
mod filters_and_waits;
mod full_drive;
mod office_and_media;
mod permissions;
mod progress;
pub(crate) mod provider;
mod queries;
mod recovery;
mod refused_passages;
mod renamed;
mod scans;
mod text;
mod upgrade;
mod weaviate;

use std::path::Path;
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use tests::{Api, Server, Start, TIMEOUT};

use crate::cluster::{join, node, succeeded};
use provider::{DIMENSION, Provider};

const ADMIN: &str = "admin@scaidrive.local";

/// A node that may reach providers on loopback.
fn search_node(home: &Path, number: u8) -> Start {
    let mut start = node(home, number);
    let settings = [("EGRESS_ALLOW", "127.0.0.1/32"), ("HTTP_LEAVE_SECONDS", "0")];
    let variable = |(name, value): (&str, &str)| (format!("SCAIDRIVE_{name}"), value.to_owned());
    start.environment.extend(settings.map(variable));
    start
}

/// Adds a node to the cluster of a running one.
fn join_node(home: &Path, number: u8, via: (&Start, &Server)) -> Server {
    let start = search_node(home, number);
    succeeded(&join(&start, via.0, via.1.command(&["join-token"]).trim()));
    start.ready()
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_else(|| panic!("not a string: {value}")).to_owned()
}

/// Returns a field of every element of a list.
fn each(list: &Value, field: &str) -> Vec<String> {
    let list = list.as_array().unwrap_or_else(|| panic!("not a list: {list}"));
    list.iter().map(|element| text(&element[field])).collect()
}

/// A user at one node.
struct User(Api);

impl User {
    fn at(server: &Server, email: &str) -> Self {
        Self(tests::sign_in(server, email))
    }

    /// Sends a request, and repeats it during an election.
    async fn send(&self, method: &str, path: &str, body: Option<Value>) -> (u16, Value) {
        let started = Instant::now();
        loop {
            match self.0.send(method, path, "", body.clone()).await.expect("a response") {
                (503, _) if started.elapsed() < TIMEOUT => pause().await,
                response => return response,
            }
        }
    }

    async fn ok(&self, method: &str, path: &str, body: Option<Value>) -> Value {
        let (status, response) = self.send(method, path, body).await;
        assert!(status < 300, "{method} {path}: {status} {response}");
        response
    }

    async fn get(&self, path: &str) -> Value {
        self.ok("GET", path, None).await
    }

    async fn post(&self, path: &str, body: Value) -> Value {
        self.ok("POST", path, Some(body)).await
    }

    /// Uploads a file and returns its id.
    async fn upload(&self, share: &str, name: &str, content: &[u8]) -> String {
        loop {
            match self.0.upload(share, name, name, content).await.expect("a response") {
                (201, file) => return text(&file["id"]),
                (503, _) => pause().await,
                other => panic!("{name}: {other:?}"),
            }
        }
    }

    /// Returns the names that a keyword search finds, sorted.
    async fn find(&self, query: &str) -> Vec<String> {
        let found = self.get(&format!("/search?q={query}")).await;
        let mut names = each(&found["results"], "name");
        assert_eq!(found["total"], names.len(), "{found}");
        names.sort();
        names
    }

    /// Waits longer than others, because OCR gets only the CPU time that other tests leave.
    async fn wait_until_found(&self, query: &str, names: &[&str]) {
        let started = Instant::now();
        while self.find(query).await != names {
            assert!(started.elapsed() < TIMEOUT * 5, "{query} does not find {names:?}");
            pause().await;
        }
    }

    /// Waits until the node's search health meets a condition, and returns it.
    async fn health_when(&self, what: &str, is_so: impl Fn(&Value) -> bool) -> Value {
        let started = Instant::now();
        loop {
            let health = self.get("/search/health").await;
            if is_so(&health) {
                return health;
            }
            assert!(started.elapsed() < TIMEOUT, "timed out waiting until {what}: {health}");
            pause().await;
        }
    }

    async fn indexed(&self) -> Value {
        let is_done = |it: &Value| it["keyword_pending"] == 0 && it["vector_pending"] == 0;
        self.health_when("nothing is pending", is_done).await
    }

    /// Makes a provider the tenant's default, and returns its id.
    async fn use_provider(&self, provider: &Provider, model: &str) -> String {
        let body = json!({
            "name": model, "kind": "openai_compatible", "endpoint": provider.url, "model": model,
            "dimension": DIMENSION, "max_tokens_per_request": 2_000, "is_default": true,
        });
        text(&self.post("/vectorization/providers", body).await["id"])
    }
}

/// Asserts that the files in the roots of Ann's shares are found by name.
pub(crate) async fn assert_all_files_are_found(server: &Server) {
    let (ann, mut checked) = (User::at(server, "ann@example.com"), 0);
    ann.health_when("names are indexed", |health| health["keyword_pending"] == 0).await;
    for share in each(&ann.get("/shares").await["shares"], "id") {
        for item in ann.0.children(&share).await.iter().take(10) {
            let query = json!({ "query": item["name"], "share_id": share, "limit": 100 });
            let found = ann.post("/search", query).await;
            assert!(each(&found["results"], "id").contains(&text(&item["id"])), "{item}");
            checked += 1;
        }
    }
    assert!(checked > 1);
}

async fn pause() {
    tokio::time::sleep(Duration::from_millis(100)).await;
}

async fn metric(server: &Server, name: &str) -> u64 {
    let url = format!("http://{}/metrics", text(&server.ready["metrics_listen"]));
    let page = reqwest::get(url).await.expect("a response").text().await.expect("a body");
    let prefix = format!("scaidrive_{name} ");
    let value = page.lines().find_map(|line| line.strip_prefix(&prefix));
    value.unwrap_or_else(|| panic!("no metric {name}")).parse().expect("a count")
}

/// Returns a PDF with one line of text on each page.
pub(crate) fn pdf(pages: &[&str]) -> Vec<u8> {
    let draw = |line| format!("BT /F 9 Tf 9 50 Td ({line}) Tj ET");
    pdf_of(&pages.iter().map(draw).collect::<Vec<_>>(), "")
}

/// Returns a PDF with these content streams, and more entries in the dictionary of each page.
fn pdf_of(pages: &[String], entries: &str) -> Vec<u8> {
    let kids: Vec<_> = (0..pages.len()).map(|page| format!("{} 0 R", 4 + 2 * page)).collect();
    let mut objects = vec![
        "<</Type/Catalog/Pages 2 0 R>>".to_owned(),
        format!("<</Type/Pages/Count {}/Kids[{}]>>", pages.len(), kids.join(" ")),
        "<</Type/Font/Subtype/Type1/BaseFont/Helvetica/Encoding/WinAnsiEncoding>>".to_owned(),
    ];
    for stream in pages {
        let next = objects.len() + 2;
        let page = "/Type/Page/Parent 2 0 R/MediaBox[0 0 400 100]/Resources<</Font<</F 3 0 R>>>>";
        objects.push(format!("<<{page}{entries}/Contents {next} 0 R>>"));
        objects.push(format!("<</Length {}>>\nstream\n{stream}\nendstream", stream.len()));
    }
    let (mut file, size) = ("%PDF-1.4\n".to_owned(), objects.len() + 1);
    let mut table = format!("xref\n0 {size}\n0000000000 65535 f \n");
    for (object, number) in objects.iter().zip(1..) {
        table += &format!("{:010} 00000 n \n", file.len());
        file += &format!("{number} 0 obj\n{object}\nendobj\n");
    }
    let trailer =
        format!("trailer\n<</Size {size}/Root 1 0 R>>\nstartxref\n{}\n%%EOF\n", file.len());
    (file + &table + &trailer).into_bytes()
}
