//! Changes at the source that a later pass must not follow.

use serde_json::{Value, json};
use tests::Client;

use super::support::{ANN, Source, Target, tree_of};
use crate::identity::sign_in_for_tokens;

/// The hashes of `first-password` and `second-password`.
const HASHES: [&str; 2] = [
    "$2y$04$5IvhCkOpx0qwps9pqD/aqug4daQxp0HZ0JDaQRx46HXzt9wpus0US",
    "$2y$04$h5wIfZkWAfstoOp9DFmb7.4S5aXFrmaVwLMJpNkbpGKEhwzzI3USW",
];
const TOKEN: &str = "FirstOldToken01";

/// Adds a folder with a file that has a link.
fn add_link(source: &mut Source) {
    source.folder("d", "A", "d");
    source.file("f", "d", "f", "content");
    source.rest = vec![json!({
        "type": "link", "id": "1", "item": "f", "creator": "ann", "token": TOKEN,
        "kind": "download",
    })];
}

fn is_link_open(target: &Target) -> bool {
    let url = format!("{}/s/{TOKEN}/download", target.server.url);
    let _ = rustls::crypto::ring::default_provider().install_default();
    let body = async { reqwest::get(url).await.expect("a response").text().await };
    target.runtime.block_on(body).expect("a body") == "content"
}

fn assert_reported(summary: &Value, text: &str) {
    assert!(summary["first_findings"].to_string().contains(text), "{summary}");
}

#[test]
fn a_link_outlives_an_export_that_cannot_read_its_item() {
    let (target, mut source) = (Target::start(), Source::new());
    add_link(&mut source);
    target.pass(&source, 0);
    source.remove("d");
    source.rest = vec![json!({
        "type": "skipped", "reason": "unreadable", "path": "d", "item": "d", "keep": true,
    })];
    target.pass(&source, 0);
    assert!(is_link_open(&target));

    source.folder("d", "A", "d");
    source.rest.clear();
    target.pass(&source, 0);
    assert!(!is_link_open(&target));
}

#[test]
fn the_source_cannot_take_over_a_guest_or_an_administrator() {
    let (target, mut source) = (Target::start(), Source::new());
    let user = |id: &str, name: &str, hash: &str| {
        let email = format!("{name}@example.org");
        json!({"type": "user", "id": id, "name": id, "email": email, "password_hash": hash})
    };
    source.rest = vec![user("dan", "dan", HASHES[0])];
    target.pass(&source, 0);
    target.server.command(&["user", "role", "dan@example.org", "super_admin"]);
    let invitation = json!({"recipients": [{"email": "gus@example.org"}], "role": "reader"});
    target.post(&format!("/sharing/share/{}/grants", target.share("A")), invitation);
    source.rest.push(user("eve", "gus", HASHES[0]));
    assert_reported(&target.pass(&source, 0), "The guest gus@example.org");

    source.rest = vec![user("dan", "zoe", HASHES[1]), user("eve", "eve", HASHES[0])];
    let summary = target.pass(&source, 5);
    assert_reported(&summary, "stays: gus@example.org");
    assert_reported(&summary, "stays: dan@example.org");
    let tokens = sign_in_for_tokens(&target.server, "dan@example.org", "first-password");
    assert!(tokens["access_token"].is_string());
}

#[test]
fn nothing_arrives_in_a_folder_that_has_not_followed_its_move_at_the_source() {
    let (target, mut source) = (Target::start(), Source::new());
    source.folder("top", "A", "top");
    source.folder("d", "top", "pay");
    source.file("f", "d", "old", "old");
    target.pass(&source, 0);
    let ann = Client::new(&target.server, ANN);
    ann.run(&["mv", "A:/top/pay", "A:/wages"]);

    source.place("d", "B", "pay");
    source.edit("f", "ann", "secret");
    source.file("g", "d", "new", "secret");
    for _ in 0..2 {
        let summary = target.pass(&source, 5);
        let expected = [("top/", ""), ("wages/", ""), ("wages/old", "old")];
        assert_eq!(target.tree("A"), tree_of(&expected));
        assert_reported(&summary, "other readers");
    }
    ann.run(&["mv", "A:/wages", "B:/wages"]);
    target.pass(&source, 0);
    let expected = [("wages/", ""), ("wages/old", "secret"), ("wages/new", "secret")];
    assert_eq!(target.tree("B"), tree_of(&expected));
}
