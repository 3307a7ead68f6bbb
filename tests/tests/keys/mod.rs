//! Key management: enabling encryption, and keys that are missing, wrong, replaced or lost.

mod credentials;
mod vault;

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;
use std::process::Command;

use tests::{Api, Client, Ran, Server, Start, TIMEOUT, binary, wait};
use tokio::runtime::Runtime;

pub(crate) const KEY_FILE: &str = "SCAIDRIVE_ENCRYPTION_KEY_FILE";
pub(crate) const SHORT_CACHE: (&str, &str) = ("SCAIDRIVE_ENCRYPTION_CACHE_SECONDS", "1");
const SHORT_ROUNDS: (&str, &str) = ("SCAIDRIVE_UPKEEP_ROUND_MS", "100");
const RECOVERY: &str = "--recovery-key-file";

pub(crate) fn path_in(home: &Path, name: &str) -> String {
    home.join(name).to_str().expect("UTF-8").to_owned()
}

pub(crate) fn new_key(home: &Path, name: &str) -> String {
    let path = path_in(home, name);
    let ran = Ran::of(Command::new(binary("scaidrived")).args(["encryption", "new-key", &path]));
    assert_eq!(ran.code, Some(0), "{}", ran.errors);
    path
}

fn node(home: &Path, settings: &[(&str, &str)]) -> Start {
    let settings = settings.iter().chain(&[SHORT_CACHE, SHORT_ROUNDS]);
    let environment = settings.map(|&(name, value)| (name.into(), value.into())).collect();
    Start { environment, ..Start::at(&home.join("data")) }
}

/// Runs `scaidrived encryption`, and checks its exit code and a part of its output.
#[track_caller]
fn check(server: &Server, arguments: &[&str], code: i32, text: &str) {
    let ran = server.try_command(&[&["encryption"], arguments].concat());
    let has_text = ran.output.contains(text) || ran.errors.contains(text);
    assert!(ran.code == Some(code) && has_text, "{arguments:?}: {ran:?}");
}

fn wait_for_status(server: &Server, text: &str) {
    wait(text, || server.command(&["status", "--json"]).contains(text));
}

fn api(server: &Server) -> Api {
    Api::new(&server.url, &server.token("ann@example.com"), TIMEOUT)
}

async fn download(api: &Api, file: &str) -> (u16, Vec<u8>) {
    let response = api.get(&format!("/files/{file}/content")).await;
    (response.status().as_u16(), response.bytes().await.expect("a body").into())
}

#[test]
fn encryption_starts_only_with_a_provider_and_a_saved_recovery_key() {
    let home = tempfile::tempdir().expect("a folder");
    let home = home.path();
    let [key, recovery, notes] = ["key", "recovery", "notes"].map(|name| path_in(home, name));
    let server = node(home, &[]).ready();
    check(&server, &["enable", RECOVERY, &recovery], 6, "no key provider");
    check(&server, &["rotate", "--all-tenants"], 5, "not enabled");
    server.kill();
    symlink(home.join("data"), home.join("link")).expect("a link");
    let inside = path_in(home, "link/key");
    let refused = node(home, &[(KEY_FILE, &inside)]).try_ready().err().expect("a refusal");
    assert!(refused.1.contains("inside the data directory"), "{refused:?}");

    let server = node(home, &[(KEY_FILE, &key)]).ready();
    check(&server, &["enable", RECOVERY, &recovery], 6, "cannot read");
    assert!(!Path::new(&recovery).exists());
    new_key(home, "key");
    fs::write(&notes, "my notes").expect("writable");
    for (file, code, text) in [
        (&inside, 2, "inside the data directory"),
        (&path_in(home, "absent/recovery"), 1, "cannot write"),
        (&notes, 2, "not a key"),
        (&key, 2, "must differ"),
    ] {
        check(&server, &["enable", RECOVERY, file], code, text);
        check(&server, &["status"], 0, "Encryption: off");
    }
    assert_eq!(fs::read(&notes).expect("readable"), b"my notes");
    check(&server, &["enable", RECOVERY, &recovery], 0, "Stored credentials are now protected");
    check(&server, &["enable", RECOVERY, &recovery], 0, "Key provider: key_file");
    check(&server, &["enable", RECOVERY, &path_in(home, "other")], 5, "already enabled");
    check(&server, &["rotate", "--root", RECOVERY, &recovery], 5, "name a new file");
    check(&server, &["rotate", "--tenant", "unknown"], 4, "unknown");
    assert_eq!(fs::metadata(&recovery).expect("a file").permissions().mode() & 0o777, 0o600);
}

#[test]
fn content_survives_a_missing_wrong_lost_and_replaced_key() {
    let (home, runtime) = (tempfile::tempdir().expect("a folder"), Runtime::new().expect("tokio"));
    let home = home.path();
    let (key, old, recovery) = (new_key(home, "key"), path_in(home, "old"), path_in(home, "new"));
    let server = node(home, &[(KEY_FILE, &key)]).ready();
    check(&server, &["enable", RECOVERY, &old, "--wait"], 0, "Encryption: complete");
    let share = runtime.block_on(api(&server).make_share());
    let sent = runtime.block_on(api(&server).upload(&share, "a.txt", "", b"content"));
    let file = sent.expect("a response").1["id"].as_str().expect("an id").to_owned();
    let read = |server: &Server| runtime.block_on(download(&api(server), &file));
    check(&server, &["rotate", "--root", RECOVERY, &recovery], 0, "previous recovery key");
    check(&server, &["status", RECOVERY, &old], 1, "but the recovery key is");

    let start = server.kill();
    fs::remove_file(&key).expect("removable");
    let server = start.ready();
    wait_for_status(&server, "cannot read");
    new_key(home, "key");
    wait_for_status(&server, "holds the wrong key");
    assert!(server.command(&["status"]).contains("DEGRADED"));
    wait("the log has it", || server.log().contains("cannot unwrap the encryption key"));
    let url = format!("http://{}/metrics", server.ready["metrics_listen"].as_str().expect("set"));
    let metrics = runtime.block_on(async { reqwest::get(url).await?.text().await });
    assert!(metrics.expect("metrics").contains("scaidrive_key_provider_failing 1"));
    assert_eq!(read(&server).0, 503);
    assert!(server.command(&["scrub"]).contains("repaired 0 chunks"));

    check(&server, &["rewrap"], 6, "holds the wrong key");
    check(&server, &["rewrap", RECOVERY, &old], 2, "but the recovery key");
    check(&server, &["rewrap", RECOVERY, &recovery], 0, "Rewrapped");
    assert_eq!(read(&server), (200, b"content".to_vec()));

    server.kill();
    let next = new_key(home, "next");
    let previous = ("SCAIDRIVE_ENCRYPTION_PREVIOUS_KEY_FILE", key.as_str());
    check(&node(home, &[(KEY_FILE, &next), previous]).ready(), &["rewrap"], 0, "Rewrapped");
    let server = node(home, &[(KEY_FILE, &next)]).ready();
    check(&server, &["status", RECOVERY, &recovery, "--wait"], 0, "Encryption: complete");
    let ann = Client::new(&server, "ann@example.com");
    ann.run(&["get", "Load:/a.txt", "a.txt"]);
    assert_eq!(fs::read(ann.path("a.txt")).expect("readable"), b"content");
}
