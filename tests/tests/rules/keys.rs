//! Every surface that transfers content, on a node that has lost its encryption key.

use std::fs;

use tests::wait;

use super::is_success;
use super::scene::Stage;
use super::table::{Row, Rule};
use crate::keys::{KEY_FILE, SHORT_CACHE, new_key, path_in};

fn transfers_content(row: &Row) -> bool {
    let has_content = row.method == "PUT"
        || row.has("file")
        || row.has("field")
        || ["/wopi/", "/bulk"].iter().any(|part| row.url.contains(part));
    match row.kind.as_str() {
        "reads" | "previews" => !row.sends("search") && !row.sends("context"),
        _ => has_content && row.is_subject_to(Rule::Quotas),
    }
}

#[test]
fn without_the_key_every_transfer_is_refused_before_its_body() {
    let home = tempfile::tempdir().expect("a folder");
    let (key, recovery) = (new_key(home.path(), "key"), path_in(home.path(), "recovery"));
    let stage = Stage::start_with(&[(KEY_FILE, &key), SHORT_CACHE]);
    stage.server.command(&["encryption", "enable", "--recovery-key-file", &recovery]);
    let (mut common, mut cases) = (stage.scene(0), Vec::new());
    for row in stage.table.cases.iter().filter(|row| transfers_content(row)) {
        let mut own = stage.scene(row.line);
        let scene = if row.writes() { &mut own } else { &mut common };
        scene.prepare(row);
        cases.push((row, scene.clone()));
    }
    assert!(cases.len() > 30, "{}", cases.len());

    let (away, mut failures, first) = (home.path().join("away"), Vec::new(), cases[0].0);
    fs::rename(&key, &away).expect("movable");
    wait("the cached key expires", || common.send(first, "keys").status == 503);
    for (row, scene) in &mut cases {
        let reply = scene.send(row, "keys");
        // MCP reports the error of a tool inside a result.
        let status = if row.url == "/mcp" { 200 } else { 503 };
        let word = if row.url.starts_with('/') { "encryption key" } else { "KEY_UNAVAILABLE" };
        let is_clear = reply.text().contains(word) && !reply.text().contains(&key);
        if reply.status != status || !is_clear || reply.has_retry_after != (status == 503) {
            failures.push(format!("{row} without the key: {reply}"));
        }
    }
    fs::rename(&away, &key).expect("movable");
    wait("the key is back", || common.send(first, "keys").status == 200);
    for (row, scene) in &mut cases {
        let reply = scene.send(row, "keys");
        if !is_success(row, &reply) {
            failures.push(format!("{row} with the key: {reply}"));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
