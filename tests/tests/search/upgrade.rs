//! A node extracts all text again after an upgrade, and keeps its index and vectors meanwhile.
//!
//! With `SCAIDRIVE_TEST_RELEASED` set to the folder of the binaries of release 0.2.0, the test
//! first writes its archive again.

use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::json;
use tests::{Ran, Start};

use super::provider::{DIMENSION, Mode, Provider};
use super::scans::{block, link_status};
use super::{ADMIN, User, each, metric, pdf, pdf_of, search_node, text};

const ARCHIVE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/fixtures/search-0.2.0.tar.gz");
const FILES: [&str; 3] = ["noted.pdf", "plain.pdf", "plain.txt"];

fn node(home: &Path) -> Start {
    Start { environment: search_node(home, 1).environment, ..Start::at(&home.join("data")) }
}

fn tar(home: &Path, arguments: &[&str]) {
    let mut tar = Command::new("tar");
    let ran = Ran::of(tar.args(["--gzip", "--file", ARCHIVE]).args(arguments).current_dir(home));
    assert_eq!(ran.code, Some(0), "{}", ran.errors);
}

async fn write_archive(binaries: PathBuf) {
    let home = tempfile::tempdir().expect("a temporary folder");
    let server = Start { binaries, ..node(home.path()) }.ready();
    let admin = User::at(&server, ADMIN);
    admin.use_provider(&Provider::start(), "model").await;
    let share = admin.0.make_share().await;
    let page = "BT /F 9 Tf 9 50 Td (A zebra stands on the page that has a note.) Tj ET".to_owned();
    let noted = pdf_of(&[page], "/Annots[<</Subtype/Text/Contents(Confidential remark)>>]");
    admin.upload(&share, FILES[0], &noted).await;
    admin.upload(&share, FILES[1], &pdf(&["A zebra stands on a page without one."])).await;
    admin.upload(&share, FILES[2], b"A zebra stands in a file of plain text.").await;
    admin.upload(&share, "blank.pdf", &pdf(&[""])).await;
    admin.upload(&share, "broken.pdf", b"%PDF-1.4").await;
    assert_eq!(admin.indexed().await["failed"], 1);
    assert!(admin.find("remark").await.is_empty());
    assert_eq!(server.stop(), Some(0));
    tar(home.path(), &["--create", "--numeric-owner", "--exclude=first-sign-in", "data"]);
}

/// Points the provider at this test's, and checks a content rule, while the index stays closed.
async fn prepare(mut start: Start, provider: &Provider) {
    start.environment.push(("SCAIDRIVE_SEARCH_ENABLED".to_owned(), "false".to_owned()));
    let server = start.ready();
    let admin = User::at(&server, ADMIN);
    let id = text(&admin.get("/vectorization/providers").await["providers"][0]["id"]);
    let endpoint = json!({ "endpoint": provider.url });
    admin.ok("PATCH", &format!("/vectorization/providers/{id}"), Some(endpoint)).await;
    block(&admin, "confidential", false).await;
    let mut blocked = Vec::new();
    for share in each(&admin.get("/shares").await["shares"], "id") {
        for file in admin.0.children(&share).await {
            if link_status(&admin, &share, &text(&file["id"])).await == 403 {
                blocked.push(text(&file["name"]));
            }
        }
    }
    // The rule matches the note, and cannot check the other two.
    assert_eq!(blocked, ["blank.pdf", "broken.pdf", "noted.pdf"]);
    assert_eq!(server.stop(), Some(0));
}

/// Gives the vector index the name that the release derives from this provider's URL.
fn rename_vector_index(home: &Path, provider: &Provider) {
    let identity = format!("1\n{}/embeddings\nmodel\n{DIMENSION}", provider.url);
    let space = node_base::sha256(identity.as_bytes()).to_string();
    let folder = home.join("data/search/vectors");
    let index = folder.read_dir().expect("a folder").flatten().next().expect("an index");
    let mut name = index.file_name().into_string().expect("ASCII");
    let start = name.find('_').expect("the tenant comes first") + 1;
    name.replace_range(start..start + 32, &space[..32]);
    std::fs::rename(index.path(), folder.join(name)).expect("a rename");
}

#[tokio::test]
async fn an_upgrade_finds_more_text_and_embeds_only_what_changed() {
    if let Some(binaries) = std::env::var_os("SCAIDRIVE_TEST_RELEASED") {
        write_archive(binaries.into()).await;
    }
    let (home, provider) = (tempfile::tempdir().expect("a temporary folder"), Provider::start());
    tar(home.path(), &["--extract", "--no-same-owner"]);
    prepare(node(home.path()), &provider).await;
    rename_vector_index(home.path(), &provider);
    provider.set(Mode::HoldAfter(0));
    let server = node(home.path()).ready();
    let admin = User::at(&server, ADMIN);
    assert_eq!(admin.find("zebra").await, FILES);
    let is_held = |_: &_| !provider.requests().is_empty();
    admin.health_when("the new text is being embedded", is_held).await;
    admin.wait_until_found("remark", &["noted.pdf"]).await;
    let found = admin.get("/search/semantic?q=zebra").await;
    assert_eq!(each(&found["semantic_results"], "chunk_content").len(), 3, "{found}");

    provider.set(Mode::Working);
    assert_eq!(admin.indexed().await["failed"], 2);
    assert_eq!(admin.find("zebra").await, FILES);
    let passages = provider.passages();
    assert!(passages.iter().all(|passage| passage.contains("remark")), "{passages:?}");
    let found = admin.get("/search/semantic?q=remark").await;
    assert!(text(&found["semantic_results"][0]["chunk_content"]).contains("remark"), "{found}");
    assert_eq!(metric(&server, "search_rebuilds_total").await, 0);
}
