//! Lost content reaches the verdict and the list of lost files, and leaves both when it is back.

use std::fs;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use tests::{Bench, Client, Server, Start, wait};

use crate::cluster::succeeded;
use crate::desktop::harness::Desktop;

const ANN: &str = "ann@example.com";
const SHORT_ROUNDS: (&str, &str) = ("SCAIDRIVE_UPKEEP_ROUND_MS", "100");

fn single_node(home: &Path) -> (Start, Server, Client) {
    let mut start = Start::at(home).without_search();
    start.environment.push((SHORT_ROUNDS.0.to_owned(), SHORT_ROUNDS.1.to_owned()));
    let server = start.ready();
    let ann = upload(&server);
    (start, server, ann)
}

fn upload(server: &Server) -> Client {
    let ann = Client::new(server, ANN);
    ann.json(&["share", "create", "Team"]);
    fs::write(ann.path("a.bin"), crate::random_bytes(300 << 10)).expect("writable");
    ann.run(&["put", "a.bin", "Team:/a.bin"]);
    ann
}

fn first_pack(home: &Path) -> PathBuf {
    home.join("chunks/packs/00000000.pack")
}

fn lost_paths(server: &Server) -> Vec<Value> {
    let ran = server.try_command(&["lost-files", "--json"]);
    let list = ran.json();
    assert_eq!(ran.code, Some(if list["is_check_pending"] == true { 8 } else { 0 }), "{ran:?}");
    list["files"].as_array().expect("a list").iter().map(|file| file["path"].clone()).collect()
}

fn is_healthy(server: &Server) -> bool {
    server.status()["health"]["verdict"] == "healthy"
}

fn assert_readable(ann: &Client) {
    ann.run(&["get", "Team:/a.bin", "back"]);
    assert!(fs::read(ann.path("back")).ok() == fs::read(ann.path("a.bin")).ok());
}

fn assert_check_names_the_file(start: &Start) {
    let checked = start.form(&["check", "--deep"]);
    assert_eq!(checked.code, Some(1), "{checked:?}");
    assert!(checked.output.contains("Team/a.bin (version 1)"), "{checked:?}");
}

#[test]
fn a_missing_pack_is_noticed_without_a_read_and_can_be_put_back() {
    let home = tempfile::tempdir().unwrap();
    let (start, server, mut ann) = single_node(home.path());
    server.stop();
    let (pack, content) = (first_pack(home.path()), fs::read(first_pack(home.path())).unwrap());
    fs::remove_file(&pack).unwrap();
    let server = start.ready();
    wait("the file is listed", || lost_paths(&server) == ["/a.bin"]);
    assert!(!is_healthy(&server));
    assert!(server.command(&["lost-files"]).contains("Team  /a.bin  1  current"));
    assert_eq!(server.try_command(&["lost-files", "--tenant", "none"]).code, Some(4));
    let scrub = server.try_command(&["scrub"]);
    assert!(scrub.code == Some(1) && scrub.errors.contains("lost-files"), "{scrub:?}");
    server.stop();
    assert_check_names_the_file(&start);

    assert!(!pack.exists(), "its number is not used again");
    fs::write(&pack, content).unwrap();
    let server = start.ready();
    wait("the loss is cleared", || is_healthy(&server) && lost_paths(&server).is_empty());
    ann.follow(&server, ANN);
    assert_readable(&ann);
}

#[test]
fn a_node_whose_only_drive_was_replaced_is_never_healthy() {
    let home = tempfile::tempdir().unwrap();
    let (start, server, _) = single_node(home.path());
    server.stop();
    fs::remove_dir_all(home.path().join("chunks")).unwrap();
    let server = start.ready();
    let summary = server.status()["health"]["summary"].to_string();
    assert!(summary.contains("unreadable") && !is_healthy(&server), "{summary}");
}

#[test]
fn no_command_reassures_after_two_of_three_drives_were_replaced() {
    let home = tempfile::tempdir().unwrap();
    let data_dirs = ["a", "b", "c"].map(|name| home.path().join(name)).to_vec();
    let mut start = Start { data_dirs, ..Start::at(home.path()).without_search() };
    let settings = [SHORT_ROUNDS, ("SCAIDRIVE_CHUNKS_CARE_SECONDS", "1")];
    start.environment.extend(settings.map(|(name, value)| (name.to_owned(), value.to_owned())));
    let (server, backup) = (start.ready(), home.path().join("backup").display().to_string());
    let mut ann = upload(&server);
    let key = server.back_up(&backup);
    server.stop();
    for drive in &start.data_dirs[1..] {
        fs::remove_dir_all(drive.join("chunks")).unwrap();
        fs::write(drive.join("replace-drive"), "").unwrap();
    }
    let server = start.ready();
    let list = server.try_command(&["lost-files"]);
    assert!(list.code == Some(8) || list.output.contains("/a.bin"), "{list:?}");
    wait("the repair is complete", || {
        server
            .try_command(&["backup", "repair", "--from", &backup, "--recovery-key-file", &key])
            .code
            == Some(0)
    });
    ann.follow(&server, ANN);
    assert_readable(&ann);
}

#[test]
fn a_loss_is_logged_once_and_its_replaced_shard_fails_no_check() {
    // In a shard's header, and in its body.
    for offset in [40, 10_000] {
        let home = tempfile::tempdir().unwrap();
        let (data, backup) = (home.path().join("node"), home.path().join("backup"));
        let ((start, server, _), backup) = (single_node(&data), backup.display().to_string());
        let key = server.back_up(&backup);
        server.stop();
        let mut content = fs::read(first_pack(&data)).unwrap();
        content[offset] ^= 1;
        fs::write(first_pack(&data), content).unwrap();
        let server = start.ready();
        for _ in 0..8 {
            assert_eq!(server.try_command(&["scrub"]).code, Some(1));
        }
        server.command(&["backup", "repair", "--from", &backup, "--recovery-key-file", &key]);
        server.command(&["scrub"]);
        let log = server.stop_and_read_log();
        assert_eq!(log.matches("chunks are lost").count(), 1, "{log}");
        let checked = start.form(&["check", "--deep"]);
        assert_eq!(checked.code, Some(0), "{checked:?}");
    }
}

#[test]
fn a_download_records_corruption_and_an_upload_clears_it() {
    let home = tempfile::tempdir().unwrap();
    let (start, server, mut ann) = single_node(home.path());
    server.stop();
    let mut content = fs::read(first_pack(home.path())).unwrap();
    content[10_000] ^= 1;
    fs::write(first_pack(home.path()), content).unwrap();
    assert_check_names_the_file(&start);
    let server = start.ready();
    ann.follow(&server, ANN);
    let failed = ann.try_run(&["get", "Team:/a.bin", "back"]);
    assert!(failed.code != Some(0) && failed.errors.contains("content is lost"), "{failed:?}");
    wait("the file is listed", || lost_paths(&server) == ["/a.bin"]);
    assert!(!is_healthy(&server));
    ann.run(&["put", "a.bin", "Team:/a.bin"]);
    assert_readable(&ann);
    wait("the loss is cleared", || is_healthy(&server) && lost_paths(&server).is_empty());
}

#[test]
fn unchecking_a_folder_keeps_the_last_copy_of_a_small_file() {
    let home = tempfile::tempdir().unwrap();
    let (_, server, ann) = single_node(home.path());
    let (share, small) = (ann.json(&["share", "create", "Work"]), crate::random_bytes(9_000));
    let small: Vec<u8> = small.into_iter().rev().collect();
    fs::create_dir_all(ann.path("Work/box")).unwrap();
    fs::write(ann.path("Work/box/lost"), &small).unwrap();
    fs::write(ann.path("Work/box/intact"), "text").unwrap();
    ann.run(&["login", &server.url]);
    let app = Desktop::start(&ann.path(""));
    let folder = app.add_folder("Work", share["id"].as_str().unwrap());
    app.wait_for("/folders/0/status", "up_to_date");

    let pack = fs::read(first_pack(home.path())).unwrap();
    let at = pack.windows(32).position(|bytes| bytes == &small[100..132]).expect("stored plain");
    let file = fs::File::options().write(true).open(first_pack(home.path())).unwrap();
    file.write_all_at(&[0; 32], at as u64).unwrap();
    server.try_command(&["scrub"]);
    wait("the file is listed", || lost_paths(&server) == ["/box/lost"]);

    app.call(&format!("PUT /api/folders/{folder}/selection"), json!({"excluded": ["box"]}));
    app.wait_until("the eviction ends", |state| {
        !ann.path("Work/box").exists() || state.to_string().contains("no intact copy")
    });
    assert_eq!(fs::read(ann.path("Work/box/lost")).ok(), Some(small));
    assert!(!ann.path("Work/box/intact").exists());
}

#[test]
fn a_scrub_saves_the_content_of_a_pack_that_was_deleted_while_it_is_open() {
    let home = tempfile::tempdir().unwrap();
    let (start, server, mut ann) = single_node(home.path());
    fs::remove_file(first_pack(home.path())).unwrap();
    server.command(&["scrub"]);
    assert!(server.log().contains("a pack file has disappeared"));
    server.stop();
    let server = start.ready();
    ann.follow(&server, ANN);
    assert_readable(&ann);
}

#[test]
fn unreachable_nodes_are_no_loss_and_a_recovery_without_them_is_never_healthy() {
    let home = tempfile::tempdir().unwrap();
    let mut bench = Bench::form_with_settings(home.path(), 3, &[SHORT_ROUNDS]);
    let mut ann = upload(bench.server(0));
    bench.wait_until_redundant();
    // With a quorum, and one of the two shards that a read needs.
    bench.stop(2);
    bench.stop(1);
    fs::remove_file(first_pack(&bench.members[1].start.data_dirs[0])).unwrap();
    // P9: an offline check leaves the trace of the pack for the next start.
    let checked = bench.members[1].start.form(&["check"]);
    assert!(checked.json()["drives"].is_array(), "{checked:?}");
    bench.start(1);
    let scrub = bench.server(0).try_command(&["scrub", "--json"]);
    assert_eq!(scrub.json()["is_incomplete"], true, "{scrub:?}");
    assert_eq!(scrub.code, Some(8), "{scrub:?}");
    let list = bench.server(0).try_command(&["lost-files"]);
    assert!(list.code == Some(8) && list.output.is_empty(), "{list:?}");
    assert!(list.errors.contains("incomplete") && !list.errors.contains("No file"), "{list:?}");
    wait("another node names the missing pack", || {
        bench.server(0).status()["health"].to_string().contains("a pack file is missing")
    });

    [0, 1].into_iter().for_each(|at| bench.kill(at));
    succeeded(&bench.members[2].start.form(&["recover", "--survivor", "--accept-loss"]));
    bench.start(2);
    let server = bench.server(2);
    wait("all content is checked", || {
        assert!(!is_healthy(server));
        server.status()["cluster"]["is_content_check_pending"] == false
    });
    assert_eq!(lost_paths(server), ["/a.bin"]);
    ann.follow(server, ANN);
    ann.run(&["rm", "Team:/a.bin"]);
    assert!(server.command(&["lost-files"]).contains("/a.bin  1  trash"));
    ann.run(&["trash", "Team", "--purge", "/a.bin"]);
    wait("the loss is cleared", || is_healthy(server));
}
