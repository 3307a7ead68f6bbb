//! Encrypting a node that already has data, and what its files reveal before and after.

use std::collections::BTreeSet;
use std::fs;
use std::io::Read;
use std::path::{Path, PathBuf};

use node_base::crypto::SecretKey;
use node_base::{Sha256, sha256};
use serde_json::{Value, json};
use tempfile::TempDir;
use tests::{Api, Client, Server, TIMEOUT, wait};
use tokio::runtime::Runtime;

const MARKER: &str = "zqxjvkwmarkertext";
const ADMIN: &str = "admin@scaidrive.local";
const ZSTD_MAGIC: [u8; 4] = [0x28, 0xB5, 0x2F, 0xFD];

/// A node with a key file, whose encryption is still off.
struct Node {
    server: Server,
    client: Client,
    share: String,
    runtime: Runtime,
    home: TempDir,
}

impl Node {
    fn start(has_search: bool) -> Self {
        let home = tempfile::tempdir().expect("a folder");
        let key = home.path().join("encryption.key");
        fs::write(&key, SecretKey::from_bytes([1; 32]).to_text()).expect("a file");
        let mut start = crate::cluster::node(home.path(), 1);
        for (name, value) in [
            ("ENCRYPTION_KEY_FILE", key.to_str().expect("UTF-8")),
            ("UPKEEP_ROUND_MS", "100"),
            // Only full packs have hint files.
            ("CHUNKS_PACK_BYTES", "1048576"),
            ("SEARCH_ENABLED", &has_search.to_string()),
        ] {
            start.environment.push((format!("SCAIDRIVE_{name}"), value.to_owned()));
        }
        let server = start.ready();
        let client = Client::new(&server, ADMIN);
        let share =
            client.json(&["share", "create", "Team"])["id"].as_str().expect("an id").to_owned();
        Self { server, client, share, runtime: Runtime::new().expect("a runtime"), home }
    }

    fn api(&self) -> Api {
        Api::new(&self.server.url, self.client.token(), TIMEOUT)
    }

    fn call(&self, method: &str, path: &str, body: Option<Value>) -> Value {
        self.runtime.block_on(self.api().send(method, path, "", body)).expect("a response").1
    }

    fn status(&self) -> Value {
        self.call("GET", "/admin/encryption", None)
    }

    fn enable(&self) {
        let key = self.home.path().join("recovery.key");
        self.server.command(&[
            "encryption",
            "enable",
            "--recovery-key-file",
            key.to_str().expect("UTF-8"),
        ]);
    }

    fn wait_until_complete(&self) {
        wait("the conversion is complete", || self.status()["state"] == "complete");
    }

    /// Returns the number of bytes sent.
    fn put(&self, name: &str, content: &[u8]) -> u64 {
        fs::write(self.client.path(name), content).expect("a file");
        self.client.json(&["put", name, &format!("Team:/{name}")])["sent_bytes"]
            .as_u64()
            .expect("a size")
    }

    fn file_url(&self, name: &str) -> String {
        let item = self.call("GET", &format!("/shares/{}/items?path={name}", self.share), None);
        format!("/files/{}", item["id"].as_str().expect("an id"))
    }

    fn read(&self, name: &str, query: &str) -> Vec<u8> {
        let url = format!("{}/content{query}", self.file_url(name));
        self.runtime
            .block_on(async { self.api().get(&url).await.bytes().await })
            .expect("a body")
            .into()
    }

    fn hashes(&self, name: &str) -> Vec<Sha256> {
        let manifest = self.call("GET", &format!("{}/manifest", self.file_url(name)), None);
        let chunks = manifest["chunks"].as_array().expect("a list").iter();
        chunks
            .map(|chunk| chunk["sha256"].as_str().expect("a string").parse().expect("a hash"))
            .collect()
    }

    fn send_chunk(&self, session: &str, index: usize, content: &[u8]) {
        let url = format!("{}/api/v1{session}/chunks/{index}", self.server.url);
        let request = reqwest::Client::new().put(url).bearer_auth(self.client.token());
        let response = self.runtime.block_on(async { request.body(content.to_vec()).send().await });
        assert_eq!(response.expect("a response").status(), 200);
    }

    fn back_up(&self, name: &str) -> PathBuf {
        let to = self.home.path().join(name);
        self.server.command(&["backup", "--to", to.to_str().expect("UTF-8")]);
        to
    }
}

/// Decodes an LZ4 block for as long as it is valid.
fn decode_lz4(input: &[u8], output: &mut Vec<u8>) -> Option<()> {
    fn length(first: u8, input: &mut impl Iterator<Item = u8>) -> Option<usize> {
        let (mut sum, mut continues) = (usize::from(first), first == 15);
        while continues {
            let byte = input.next()?;
            (sum, continues) = (sum + usize::from(byte), byte == 255);
        }
        Some(sum)
    }
    let mut input = input.iter().copied();
    loop {
        let token = input.next()?;
        let literals = length(token >> 4, &mut input)?;
        output.extend(input.by_ref().take(literals));
        let distance = u16::from_le_bytes([input.next()?, input.next()?]);
        let from = output.len().checked_sub(distance.into())?;
        for at in from..from + 4 + length(token & 15, &mut input)? {
            output.push(*output.get(at)?);
        }
    }
}

/// Returns what the files below `path` reveal, such as `text` or `hash in zstd`.
fn leaks(path: &Path, hashes: &[Sha256]) -> BTreeSet<String> {
    if let Ok(entries) = fs::read_dir(path) {
        return entries.flatten().flat_map(|entry| leaks(&entry.path(), hashes)).collect();
    }
    let bytes = fs::read(path).unwrap_or_default();
    let (mut zstd, mut lz4) = (Vec::new(), Vec::new());
    for found in pattern([ZSTD_MAGIC.to_vec()]).find_iter(&bytes) {
        let decoder = zstd::Decoder::with_buffer(&bytes[found.start()..]).expect("a decoder");
        // The start of a truncated frame counts too.
        let _ = decoder.single_frame().read_to_end(&mut zstd);
    }
    if path.extension().is_some_and(|it| it == "store") {
        for at in 0..bytes.len() {
            let mut block = Vec::new();
            decode_lz4(&bytes[at..], &mut block);
            lz4.extend(block);
        }
    }
    // Half of a hash is enough to confirm a guess.
    let forms = hashes.iter().flat_map(|it| [it.0[..16].into(), it.to_string()[..32].into()]);
    let name = path.as_os_str().as_encoded_bytes().to_vec();
    let places = [("", bytes), (" in zstd", zstd), (" in lz4", lz4), (" in a name", name)];
    let mut found = BTreeSet::new();
    for (what, pattern) in [("text", pattern([MARKER.into()])), ("hash", pattern(forms))] {
        let matching = places.iter().filter(|(_, bytes)| pattern.is_match(bytes));
        found.extend(matching.map(|(place, _)| format!("{what}{place}")));
    }
    found
}

fn pattern(needles: impl IntoIterator<Item = Vec<u8>>) -> regex::bytes::Regex {
    let escape = |needle: Vec<u8>| needle.iter().map(|byte| format!(r"\x{byte:02x}")).collect();
    let needles: Vec<String> = needles.into_iter().map(escape).collect();
    regex::bytes::Regex::new(&format!("(?-u){}", needles.join("|"))).expect("a pattern")
}

fn text(name: &str) -> Vec<u8> {
    format!("The {name} file has the word {MARKER} in it.\n").repeat(100).into_bytes()
}

#[test]
fn no_text_or_hash_is_left_in_packs_index_or_backup() {
    let node = Node::start(true);
    let large = [crate::random_bytes(3 << 20), MARKER.into()].concat();
    let texts = ["old", "new", "trashed", "purged", "begun", "continued"].map(text);
    for (name, content) in ["a.txt", "a.txt", "trashed.txt", "purged.txt"].iter().zip(&texts) {
        node.put(name, content);
    }
    node.put("large.bin", &large);
    node.client.run(&["rm", "Team:/trashed.txt"]);
    node.call("DELETE", &format!("{}?permanent=true", node.file_url("purged.txt")), None);
    let chunk = |it: &Vec<u8>| json!({"sha256": sha256(it).to_string(), "size": it.len()});
    let upload = json!({
        "share_id": node.share, "file_name": "open.txt", "file_size": texts[4..].concat().len(),
        "chunks": [chunk(&texts[4]), chunk(&texts[5])],
    });
    let session = node.call("POST", "/uploads", Some(upload));
    let session = format!("/uploads/{}", session["session_id"].as_str().unwrap());
    node.send_chunk(&session, 0, &texts[4]);
    let mut hashes = node.hashes("large.bin");
    hashes.extend(texts.iter().map(|text| sha256(text)));
    let [packs, index] = ["chunks", "search"].map(|name| node.server.data_dir().join(name));

    // The control: without encryption the same search finds both.
    wait("the index is on the drive", || leaks(&index, &hashes).contains("text in lz4"));
    let found = leaks(&packs, &hashes);
    assert!(found.contains("text in zstd") && found.contains("hash"), "{found:?}");

    node.enable();
    node.wait_until_complete();
    assert_eq!(leaks(&packs, &hashes), BTreeSet::new());
    node.send_chunk(&session, 1, &texts[5]);
    node.call("POST", &format!("{session}/complete"), None);
    assert!(node.read("open.txt", "") == texts[4..].concat());
    assert!(node.read("a.txt", "?version=1") == texts[0] && node.read("large.bin", "") == large);
    assert!(node.put("copy.bin", &large) < 10_000, "deduplicated");
    assert!(node.put("large.bin", &[&large[..], b"more"].concat()) < 3 << 19, "only a delta");
    wait("the index is rebuilt", || {
        let found = node.call("GET", &format!("/search?q={MARKER}"), None);
        found["total"] == 2 && leaks(&index, &hashes).is_empty()
    });
    let (backup, data) = (node.back_up("after"), node.server.data_dir().to_owned());
    assert_eq!(node.server.stop(), Some(0));
    assert!(!backup.join("backup.key").exists());
    for place in [packs, index, backup] {
        assert_eq!(leaks(&place, &hashes), BTreeSet::new(), "{place:?}");
    }
    // The metadata and the log have hashes, but no content.
    let found = leaks(&data, &hashes);
    assert!(found.contains("hash") && !found.iter().any(|it| it.starts_with("text")), "{found:?}");
}

#[test]
fn a_paused_download_survives_a_conversion_and_a_rotation() {
    let node = Node::start(false);
    // Larger than what sockets and read-ahead hold.
    let content = text("long").repeat(5_000);
    node.put("long.bin", &content);
    let url = format!("{}/content", node.file_url("long.bin"));
    let download = node.runtime.block_on(node.api().get(&url));
    node.enable();
    node.wait_until_complete();
    let key = || node.call("GET", "/admin/encryption/tenants", None)["tenants"][0].take();
    let rotate = json!({"tenant_id": key()["tenant_id"]});
    node.call("POST", "/admin/encryption/rotate", Some(rotate));
    node.wait_until_complete();
    assert!(key()["key_version"] == 2 && key()["created_at"].is_string(), "{}", key());
    assert!(node.runtime.block_on(download.bytes()).unwrap() == content);
}

#[test]
fn a_killed_conversion_resumes_from_its_checkpoint() {
    let mut node = Node::start(false);
    // Chunks are converted in the order of their hashes, 128 in a step. At the lowest repair rate
    // the first step is quick, and the second takes 15 seconds.
    let contents = |padding: usize, is_early: bool| {
        let all = (0..).map(move |n| format!("{MARKER}{}{n}", " ".repeat(padding)));
        all.filter(move |text| (sha256(text.as_bytes()).0[0] < 128) == is_early).take(128)
    };
    let contents = contents(0, true).chain(contents(60_000, false));
    let files: Vec<_> = contents.enumerate().map(|(n, text)| (n.to_string(), text)).collect();
    let sent = node.runtime.block_on(node.api().upload_batch(&node.share, "batch", &files));
    assert_eq!(sent.unwrap().0, 200);
    node.server.command(&["repair-rate", "1MiB"]);
    node.enable();
    wait("the first step is committed", || node.status()["converted_chunks"] == 128);
    let before = node.status();
    node.server = node.server.kill().ready();
    node.client.follow(&node.server, ADMIN);
    node.server.command(&["repair-rate", "none"]);
    let job = || node.call("GET", &format!("/jobs/{}", before["job_id"].as_str().unwrap()), None);
    wait("the same job succeeds", || job()["status"] == "succeeded");
    assert_eq!(job()["progress"], json!({"done": 256, "total": 256}));
    let hashes: Vec<_> = files.iter().step_by(8).map(|(_, it)| sha256(it.as_bytes())).collect();
    assert_eq!(leaks(&node.server.data_dir().join("chunks"), &hashes), BTreeSet::new());
    for (name, content) in files.iter().step_by(51) {
        assert!(node.read(name, "") == content.as_bytes());
    }
}
