//! Which copies of a cluster can use its stored credentials.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};
use tests::{Server, Start, free_port, wait};

use super::{KEY_FILE, RECOVERY, check, new_key, node, path_in, wait_for_status};
use crate::audit::receiver::Receiver;
use crate::cluster::succeeded;
use crate::identity::{call, send, text};

const ADMIN: &str = "admin@scaidrive.local";
const LOOPBACK: (&str, &str) = ("SCAIDRIVE_EGRESS_ALLOW", "127.0.0.1");

/// An audit sink, whose stored token goes to a receiver.
struct Sink {
    receiver: Receiver,
    path: String,
}

impl Sink {
    fn add(server: &Server, name: &str) -> Self {
        let receiver = Receiver::start("127.0.0.1");
        let new = json!({ "type": "https", "name": name, "url": receiver.url, "secret": "t0ken" });
        let id = text(&call(server, &server.token(ADMIN), "POST /webhooks", &new, 201)["id"]);
        Self { receiver, path: format!("/webhooks/{id}") }
    }

    /// Returns whether a test of the sink sends its token.
    fn works(&self, server: &Server) -> bool {
        let before = self.receiver.requests().len();
        let (url, bearer) = (&server.url, format!("Bearer {}", server.token(ADMIN)));
        send("POST", &format!("{url}/api/v1{}/test", self.path), &[("authorization", &bearer)], "");
        let requests = self.receiver.requests();
        requests[before..].iter().any(|it| it.headers.values().any(|value| value.contains("t0ken")))
    }
}

/// Restores the backups in `home`. Returns the resumed cluster and the credentials that it lacks.
fn restore(home: &Path, start: Start, options: &[&str]) -> (Server, Value) {
    let from = path_in(home, "backups");
    let start = Start { cluster_listen: format!("127.0.0.1:{}", free_port("127.0.0.1")), ..start };
    let mut report = succeeded(&start.form(&[&["restore", "--from", &from], options].concat()));
    let server = start.ready();
    server.command(&["resume", "forwarding"]);
    (server, report["missing_credentials"].take())
}

#[test]
fn the_data_directory_of_an_encrypted_cluster_cannot_use_its_credentials() {
    let home = tempfile::tempdir().expect("a folder");
    let home = home.path();
    let (key, away) = (new_key(home, "key"), path_in(home, "away"));
    let server = node(home, &[(KEY_FILE, &key), LOOPBACK]).ready();
    let earlier = Sink::add(&server, "Earlier");
    check(&server, &["enable", RECOVERY, &path_in(home, "recovery")], 0, "Key provider");
    let sinks = [earlier, Sink::add(&server, "Later")];

    let start = server.kill();
    fs::rename(&key, &away).expect("a file");
    let server = start.ready();
    wait_for_status(&server, "cannot read");
    assert_eq!(sinks.each_ref().map(|sink| sink.works(&server)), [false; 2]);
    fs::rename(&away, &key).expect("a file");
    for sink in &sinks {
        wait("the credential works again", || sink.works(&server));
    }
}

#[test]
fn a_newer_recovery_key_restores_the_credentials_of_an_older_backup() {
    let home = tempfile::tempdir().expect("a folder");
    let home = home.path();
    let [first, second, backups] = ["first", "second", "backups"].map(|name| path_in(home, name));
    let server = node(home, &[(KEY_FILE, &new_key(home, "key")), LOOPBACK]).ready();
    check(&server, &["enable", RECOVERY, &first], 0, "Key provider");
    let sink = Sink::add(&server, "SIEM");
    server.command(&["backup", "--to", &backups]);
    check(&server, &["rotate", "--root", RECOVERY, &second], 0, "previous recovery key");
    assert!(sink.works(&server));
    server.command(&["backup", "--to", &backups]);
    server.kill();
    let other_key = new_key(home, "other");
    for number in ["1", "2"] {
        let start = node(&home.join(number), &[(KEY_FILE, &other_key), LOOPBACK]);
        let (copy, missing) = restore(home, start, &[RECOVERY, &second, "--backup", number]);
        assert_eq!((sink.works(&copy), missing), (true, json!([])), "backup {number}");
    }
}

#[test]
fn the_backup_of_an_unencrypted_cluster_restores_its_credentials() {
    let home = tempfile::tempdir().expect("a folder");
    let home = home.path();
    let server = node(home, &[LOOPBACK]).ready();
    let sink = Sink::add(&server, "SIEM");
    let key = server.back_up(&path_in(home, "backups"));
    server.kill();

    let (copy, missing) = restore(home, node(&home.join("copy"), &[LOOPBACK]), &[RECOVERY, &key]);
    assert_eq!((sink.works(&copy), missing), (true, json!([])));
}

#[test]
fn what_the_key_file_protects_is_restored_only_with_that_file() {
    let home = tempfile::tempdir().expect("a folder");
    let home = home.path();
    let file = path_in(home, "secrets");
    fs::write(&file, "a key file with more than thirty-two bytes").expect("a file");
    let settings = [("SCAIDRIVE_SECRETS_KEY_FILE", file.as_str()), LOOPBACK];
    let server = node(home, &settings).ready();
    let sink = Sink::add(&server, "SIEM");
    let key = server.back_up(&path_in(home, "backups"));
    server.kill();

    let (copy, _) = restore(home, node(&home.join("with"), &settings), &[RECOVERY, &key]);
    assert!(sink.works(&copy));
    let (copy, _) = restore(home, node(&home.join("without"), &[LOOPBACK]), &[RECOVERY, &key]);
    assert!(!sink.works(&copy));
}
