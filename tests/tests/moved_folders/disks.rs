//! Full and missing disks, as small file systems in a private mount namespace.

use std::process::Command;

use serde_json::{Value, json};
use tests::{Ran, wait};

use super::{FILES, assert_continued, change_on_server, files, filled_share, remote_files};
use super::{shell, start_app, sync, synced, wait_until_continued};
use crate::desktop::harness::Setup;

const INSIDE: &str = "SCAIDRIVE_TEST_IN_MOUNT_NAMESPACE";

/// Runs the calling test again, in a process that may mount.
fn with_mounts(test: impl FnOnce(&Setup)) {
    if std::env::var_os(INSIDE).is_some() {
        return test(&Setup::new());
    }
    // Mount points can only be removed from outside the namespace.
    let temporary = tempfile::tempdir().expect("a temporary folder");
    let mut command = Command::new("unshare");
    command.args(["--map-root-user", "--mount"]).arg(std::env::current_exe().expect("a path"));
    command.args(["--exact", std::thread::current().name().expect("the test's name")]);
    let ran = Ran::of(command.env(INSIDE, "1").env("TMPDIR", temporary.path()));
    assert!(ran.output.contains("ok. 1 passed"), "{}{}", ran.output, ran.errors);
}

fn mount(setup: &Setup, folder: &str) {
    shell(setup, &format!("mkdir -p {folder}; mount -n -t tmpfs -o size=16m disk {folder}"));
}

fn fill(setup: &Setup, folder: &str) {
    shell(setup, &format!("! cat /dev/zero > {folder}/filler"));
}

#[test]
fn a_folder_moves_to_another_disk_and_keeps_its_state_while_a_copy_stands_in() {
    with_mounts(|setup| {
        synced(setup, "team", "Team");
        mount(setup, "disk");
        shell(setup, "mv team disk");
        sync(setup, "disk/team", "Team");
        shell(setup, "cp -a disk/team copy; rm copy/b");
        // This hides the disk, as if it were unplugged.
        mount(setup, "disk");
        change_on_server(setup, "Team");
        sync(setup, "copy", "Team");
        assert_continued(setup, "copy", "Team");
        shell(setup, "umount -n disk");
        sync(setup, "disk/team", "Team");
        assert_continued(setup, "disk/team", "Team");
    });
}

#[test]
fn filters_outlast_the_state_on_a_disk_without_extended_attributes() {
    with_mounts(|setup| {
        shell(setup, "mkdir disk; mount -n -t ramfs disk disk");
        setup.write("disk/team/diary.private", "private");
        synced(setup, "disk/team", "Team");
        shell(setup, "rm -r .local/state/scaidrive");
        sync(setup, "disk/team", "Team");
        assert_eq!(remote_files(setup, "Team"), FILES);
        assert!(!setup.client.run(&["ls", "Team"]).output.contains(".scaidrive"));

        setup.client.run(&["sync", "disk/team", "Team", "--once", "--reset-filters"]);
        setup.wait_for_remote("Team:/diary.private", "private");
        shell(setup, "test -z \"$(find disk/team -name '.scaidrive-filters*')\"");
    });
}

#[test]
fn the_app_waits_for_a_missing_disk_and_refuses_a_read_only_or_small_one() {
    with_mounts(|setup| {
        let share = filled_share(setup);
        mount(setup, "disk");
        let (app, _) = start_app(setup, "disk", &share);
        mount(setup, "disk");
        change_on_server(setup, "Team");
        app.wait_for("/folders/0/status", "missing");
        assert_eq!(files(&setup.client.path("disk")), [""; 0]);
        shell(setup, "umount -nl disk");
        wait_until_continued(setup, "disk", "Team");

        shell(setup, "mkdir cd; mount -n -t tmpfs -o ro disk cd");
        shell(setup, "mkdir small; mount -n -t tmpfs -o size=64k disk small");
        let other = setup.share("Other");
        for (path, reason) in [("cd/team", "write to"), ("small/team", "has only 65.5 kB")] {
            let path = setup.client.path(path);
            let body = json!({"path": path, "share_id": other, "bytes": 100_000});
            let response = app.try_call("POST /api/folders", body);
            assert!(response.body["message"].to_string().contains(reason), "{response:?}");
        }
    });
}

#[test]
fn the_app_resumes_when_the_disk_of_the_folder_has_space_again() {
    with_mounts(|setup| {
        mount(setup, "disk");
        let (app, _) = start_app(setup, "disk/team", &filled_share(setup));
        fill(setup, "disk");
        setup.put("Team:/edited", "by a colleague");
        app.wait_until("it is reported", |state| state.to_string().contains("the disk is full"));
        setup.wait_for_local("disk/team/edited", "edited");
        shell(setup, "rm disk/filler");
        setup.wait_for_local("disk/team/edited", "by a colleague");
        assert_eq!(remote_files(setup, "Team"), FILES);
    });
}

#[test]
fn a_restored_file_arrives_on_a_small_disk_and_the_app_empties_the_trash() {
    with_mounts(|setup| {
        mount(setup, "disk");
        let (app, _) = start_app(setup, "disk/team", &filled_share(setup));
        let exists = |name: &str| setup.client.path("disk/team").join(name).exists();
        let usage = || app.call("GET /api/local-trash", Value::Null);
        shell(setup, "head -c 10000000 /dev/urandom > scan; head -c 20000000 /dev/zero > huge");
        for (arguments, is_there) in [
            (&["put", "scan", "Team:/scan"][..], true),
            (&["rm", "Team:/scan"], false),
            (&["restore", "Team:/scan"], true),
        ] {
            setup.client.run(arguments);
            wait("the disk follows", || exists("scan") == is_there);
        }

        setup.client.run(&["rm", "Team:/deleted"]);
        let one_file = json!({"bytes": 7, "files": 1, "unconfirmed_files": 0});
        wait("the file is in the trash", || usage() == one_file);
        setup.client.run(&["put", "huge", "Team:/huge"]);
        let group =
            json!({"cause": "disk_full", "count": 1, "can_retry": true, "can_ignore": false});
        app.wait_for("/folders/0/skipped_groups", json!([group]));
        assert_eq!(usage(), one_file);
        app.call("DELETE /api/local-trash", Value::Null);
        assert_eq!(usage()["files"], 0);
        assert!(exists("scan"));
    });
}

#[test]
fn the_trash_gives_way_to_the_state_on_a_disk_that_another_program_has_filled() {
    with_mounts(|setup| {
        mount(setup, ".local");
        synced(setup, ".local/team", "Team");
        shell(setup, "head -c 3000000 /dev/urandom > .local/team/scan");
        sync(setup, ".local/team", "Team");
        setup.client.run(&["rm", "Team:/scan"]);
        sync(setup, ".local/team", "Team");
        fill(setup, ".local");
        change_on_server(setup, "Team");
        setup.client.try_run(&["sync", ".local/team", "Team", "--once"]);
        sync(setup, ".local/team", "Team");
        assert_continued(setup, ".local/team", "Team");
    });
}

#[test]
fn the_app_resumes_when_the_disk_of_the_state_has_space_again() {
    with_mounts(|setup| {
        let (share, states) = (filled_share(setup), ".local/state/scaidrive/sync");
        mount(setup, states);
        fill(setup, states);
        shell(setup, "mkdir team");
        let ran = setup.client.try_run(&["sync", "team", "Team", "--once"]);
        assert!(ran.code == Some(1) && ran.errors.contains("the disk is full"), "{ran:?}");
        shell(setup, &format!("rm {states}/filler"));
        let (app, _) = start_app(setup, "team", &share);
        fill(setup, states);
        // These need more pages than the database has to spare.
        let name = "n".repeat(200);
        (0..200).for_each(|at| setup.write(&format!("many/{name}{at}"), ""));
        setup.client.run(&["put", "-r", "many", "Team:/.many"]);
        change_on_server(setup, "Team");
        app.wait_until("it is reported", |state| state.to_string().contains("the disk is full"));
        shell(setup, &format!("rm {states}/filler"));
        wait_until_continued(setup, "team", "Team");
        app.wait_for("/folders/0/status", "up_to_date");
        assert_eq!(files(&setup.client.path("team/.many")).len(), 200);
    });
}
