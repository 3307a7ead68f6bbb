//! Search across a change of key, a missing key, and the deletion of a tenant.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use tests::{Api, wait};

use super::provider::Provider;
use super::{ADMIN, User, each, pause, search_node};

const MARKER: &str = "zqxjvkwmarker";

fn files(folder: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
    paths.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] }).collect()
}

fn has_marker(folder: &Path) -> bool {
    let mut contents = files(folder).into_iter().flat_map(fs::read);
    contents.any(|bytes| bytes.windows(MARKER.len()).any(|it| it == MARKER.as_bytes()))
}

async fn add_note(user: &User, provider: &Provider, word: &str) {
    let note = format!("{word} is the name of the zebra that has arrived today.");
    user.upload(&user.0.make_share().await, "note.txt", note.as_bytes()).await;
    user.use_provider(provider, "words").await;
    assert_found(user).await;
}

async fn assert_found(user: &User) {
    user.indexed().await;
    assert_eq!(user.find("zebra").await, ["note.txt"]);
    let found = user.get("/search/semantic?q=zebra").await;
    assert_eq!(each(&found["semantic_results"], "file_name"), ["note.txt"]);
}

async fn wait_for_status(user: &User, status: u16) -> String {
    for _ in 0..3_000 {
        let response = user.0.get("/search?q=zebra").await;
        if response.status() == status {
            return response.text().await.expect("a body");
        }
        pause().await;
    }
    panic!("search never returns {status}")
}

#[tokio::test]
async fn the_index_follows_the_root_key_without_embedding_again() {
    let (home, provider) = (tempfile::tempdir().expect("a temporary folder"), Provider::start());
    let path = |name: &str| home.path().join(name).display().to_string();
    let mut start = search_node(home.path(), 1);
    fs::write(path("key"), node_base::SecretKey::from_bytes([1; 32]).to_text()).expect("a file");
    start.environment.push(("SCAIDRIVE_ENCRYPTION_KEY_FILE".to_owned(), path("key")));
    let (server, index) = (start.ready(), start.data_dirs[0].join("search"));
    let admin = User::at(&server, ADMIN);
    add_note(&admin, &provider, MARKER).await;
    assert!(has_marker(&index));
    let sent = provider.passages();
    for command in [&["enable"][..], &["rotate", "--root"]] {
        let (old, file) = (files(&index), path(command[0]));
        server.command(&[&["encryption"], command, &["--recovery-key-file", &file]].concat());
        wait("the former index is deleted", || !old.iter().any(|file| file.exists()));
        assert_found(&admin).await;
        assert!(!has_marker(&index));
    }

    assert_eq!(server.stop(), Some(0));
    fs::rename(path("key"), path("away")).expect("a file");
    let (before, server) = (files(&index), start.ready());
    let admin = User::at(&server, ADMIN);
    assert!(wait_for_status(&admin, 503).await.contains("KEY_UNAVAILABLE"));
    assert_eq!(files(&index), before);
    fs::rename(path("away"), path("key")).expect("a file");
    wait_for_status(&admin, 200).await;
    assert_found(&admin).await;
    assert_eq!(provider.passages(), sent);
}

#[tokio::test]
async fn a_deleted_tenant_leaves_no_text_and_no_vectors() {
    let (home, provider) = (tempfile::tempdir().expect("a temporary folder"), Provider::start());
    let start = search_node(home.path(), 1);
    let (server, index) = (start.ready(), start.data_dirs[0].join("search"));
    server.command(&["tenant", "add", "blue"]);
    server.command(&["user", "add", "bo@blue.example", "--tenant=blue", "--role=tenant_admin"]);
    let token = server.command(&["token", "--user", "bo@blue.example", "--tenant=blue"]);
    let boss = User(Api::new(&server.url, token.trim(), Duration::from_secs(120)));
    let admin = User::at(&server, ADMIN);
    add_note(&boss, &provider, MARKER).await;
    add_note(&admin, &provider, "Stripes").await;
    let state = || (has_marker(&index), files(&index.join("vectors")).len());
    assert_eq!(state(), (true, 2));
    server.command(&["tenant", "delete", "blue", "--confirm=blue", "--grace-days=0"]);
    wait("the tenant has left the index", || state() == (false, 1));
    assert_found(&admin).await;
}
