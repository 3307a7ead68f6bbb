//! A node that is reverted to a snapshot and starts by itself.

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::Value;
use tests::{Server, Start};

use super::clients::{sync, tree, write};
use super::{HOME, User, team, text};

/// Every start gets the same address, because clients keep their state by it.
fn first_start(data: &Path, host: &str) -> (Start, Server) {
    let start = Start { listen: format!("{host}:0"), ..Start::at(data).without_search() };
    let server = start.ready();
    (Start { listen: server.url.trim_start_matches("http://").to_owned(), ..start }, server)
}

/// Copies the data of a node that was killed, which is what a snapshot of its drive holds.
fn take_snapshot(server: Server, data: &Path) {
    server.kill();
    let copied = Command::new("cp").arg("-a").arg(data).arg(data.with_extension("old")).status();
    assert!(copied.expect("cp runs").success());
}

fn revert(server: Server, data: &Path) {
    server.kill();
    fs::remove_dir_all(data).expect("removed");
    fs::rename(data.with_extension("old"), data).expect("renamed");
}

fn fingerprint(user: &User) -> String {
    let wanted = "<propfind xmlns='DAV:' xmlns:o='http://owncloud.org/ns'><prop>\
        <o:data-fingerprint/></prop></propfind>";
    let found = user.call("PROPFIND", HOME, &[("depth", "0")], wanted);
    found.expect(207).between("<oc:data-fingerprint>", "<")
}

/// C2.
#[test]
fn nextcloudcmd_keeps_the_work_that_a_snapshot_lacks() {
    let home = tempfile::tempdir().expect("a folder");
    let data = home.path().join("data");
    let (start, server) = first_start(&data, "127.98.0.1");
    let (ann, _) = team(&server);
    let folder = ann.cli.path("nextcloud/Team");
    write(&folder, "same.txt", "old");
    write(&folder, "report.txt", "old");
    sync(&ann, &ann.url);
    take_snapshot(server, &data);
    let server = start.ready();
    write(&folder, "new.txt", "a later file");
    write(&folder, "report.txt", "a later edit");
    sync(&ann, &ann.url);
    revert(server, &data);
    let _server = start.ready();
    ann.put(&format!("{HOME}/Team/colleague.txt"), "work goes on").expect(201);
    sync(&ann, &ann.url);
    let kept: Vec<String> = tree(&folder).into_values().collect();
    assert!(
        ["a later file", "a later edit"].iter().all(|it| kept.contains(&(*it).to_owned())),
        "{kept:?}"
    );
    assert_eq!(ann.read(&format!("{HOME}/Team/new.txt")), "a later file");
}

#[test]
fn only_the_cursor_of_a_lost_change_reports_a_rollback() {
    let home = tempfile::tempdir().expect("a folder");
    let data = home.path().join("data");
    let (start, server) = first_start(&data, "127.98.0.2");
    let (ann, _) = team(&server);
    let poll =
        |cursor: &str| ann.rest("GET", &format!("/sync/changes?cursor={cursor}"), &Value::Null);
    let newest = || text(&ann.get("/sync/changes")["cursor"]);
    let (kept, before) = (newest(), fingerprint(&ann));
    assert_eq!(server.stop(), Some(0));
    let server = start.ready();
    assert_eq!(fingerprint(&ann), before, "a restart makes no client merge");

    take_snapshot(server, &data);
    let server = start.ready();
    poll(&kept).expect(200);
    assert_eq!(server.problem("rolled_back"), None, "a crash is no rollback");
    ann.put(&format!("{HOME}/Team/lost"), "1").expect(201);
    let lost = newest();
    revert(server, &data);
    let server = start.ready();
    // The position is the last eight of the first fifty bytes.
    assert!(poll(&format!("{}ff{}", &kept[..98], &kept[100..])).status >= 400);
    assert_eq!(server.problem("rolled_back"), None, "an invented cursor proves nothing");
    let before = fingerprint(&ann);
    poll(&lost).expect(410);
    let problem = server.problem("rolled_back").expect("the rollback is reported");
    assert!(problem.contains("lost-node.md#node-rolled-back"), "{problem}");
    assert!(server.status()["health"]["verdict"] == "degraded" && fingerprint(&ann) != before);

    assert_eq!(server.stop(), Some(0));
    crate::cluster::succeeded(&start.form(&[
        "recover",
        "--survivor",
        "--accept-loss",
        "--rolled-back",
    ]));
    let server = start.ready();
    poll(&lost).expect(410);
    assert_eq!(server.problem("rolled_back"), None, "the recovery explains the cursor");
}
