//! Changes made while the client is busy are sent (C1), kept (C2) and not delayed (C6).

use std::fs::{self, File};
use std::io::Write;
use std::path::Path;
use std::time::Duration;

use tests::tree::digest;
use tests::{Hold, wait};

use crate::team::{poll, with_team};

/// Large enough for the client's lane of large files.
const CREATE_FILM: &str = "head -c 5000000 /dev/urandom > film";

#[test]
fn an_edit_in_a_folder_that_is_about_to_be_deleted_is_uploaded() {
    with_team("mkdir box; echo a > box/a; echo b > box/b", |ann, bob| {
        ann.watch();
        ann.device.proxy.hold(Hold::LargeBodies);
        ann.while_suspended(|| bob.publish(&format!("rm -r box; {CREATE_FILM}")));
        ann.wait_until_held();
        // The deletion need not wait for the download.
        ann.shell("mkdir -p box; echo edit > box/a");
        ann.device.proxy.release();
        let mut expected = bob.device.local_tree();
        expected.extend([("box".into(), None), ("box/a".into(), Some(digest(b"edit\n")))]);
        poll("the edit is uploaded", || ann.device.remote_tree() == expected);
    });
}

#[test]
fn an_edit_beats_a_deletion_during_its_upload() {
    with_team("echo 1 > memo", |ann, bob| {
        ann.watch();
        ann.device.proxy.hold(Hold::Writes);
        ann.shell("echo edit > memo");
        ann.wait_until_held();
        bob.device.client.run(&["rm", "Team:/memo"]);
        ann.device.proxy.release();
        ann.wait_for_share("memo=edit");
    });
}

fn check_small_changes_pass(is_upload: bool) {
    with_team("", |ann, bob| {
        ann.watch();
        ann.device.proxy.hold(Hold::LargeBodies);
        if is_upload {
            ann.shell(CREATE_FILM);
        } else {
            bob.publish(CREATE_FILM);
        }
        ann.wait_until_held();
        bob.publish("echo 1 > incoming");
        ann.shell("echo 2 > outgoing");
        let is_stored = |name| ann.device.remote_tree().contains_key(Path::new(name));
        poll("both files arrive", || ann.path("incoming").exists() && is_stored("outgoing"));
        assert_eq!((ann.path("film").exists(), is_stored("film")), (is_upload, !is_upload));
    });
}

#[test]
fn small_changes_pass_a_large_upload() {
    check_small_changes_pass(true);
}

#[test]
fn small_changes_pass_a_large_download() {
    check_small_changes_pass(false);
}

#[test]
fn a_file_that_is_open_for_writing_loses_no_write() {
    with_team("echo 1 > journal", |ann, bob| {
        let mut journal = File::options().append(true).open(ann.path("journal")).unwrap();
        bob.publish("echo bob >> journal");
        // This may fail, because the download has to wait.
        ann.device.sync_once(&[]);
        assert_eq!(ann.device.status()["waiting"][0]["path"], "journal");
        journal.write_all(b"ann\n").unwrap();
        drop(journal);
        ann.device.sync_once(&[]);
        let stored: Vec<u64> = ann.device.remote_tree().into_values().flatten().collect();
        for content in ["1\nann\n", "1\nbob\n"] {
            assert!(stored.contains(&digest(content.as_bytes())), "{content:?} is in no file");
        }
    });
}

#[test]
fn a_busy_folder_does_not_delay_a_deletion_elsewhere() {
    with_team("mkdir busy box; echo a > box/a; echo b > box/b", |ann, _| {
        ann.watch();
        let (draft, state) = (ann.path("busy/state.new"), ann.path("busy/state"));
        std::thread::scope(|scope| {
            let deletion = scope.spawn(|| {
                wait("the saves have begun", || state.exists());
                fs::remove_file(ann.path("box/a")).unwrap();
                let is_deleted = || !ann.device.remote_tree().contains_key(Path::new("box/a"));
                poll("the deletion is sent", is_deleted);
            });
            for count in (0_u64..).take_while(|_| !deletion.is_finished()) {
                fs::write(&draft, count.to_string()).unwrap();
                fs::rename(&draft, &state).unwrap();
                std::thread::sleep(Duration::from_millis(50));
            }
        });
    });
}

#[test]
fn git_status_on_two_computers_makes_no_conflict_copy() {
    with_team("git init -q .; git add readme", |ann, bob| {
        bob.publish("touch -d '1 day ago' readme; git status");
        ann.shell("touch -d '2 days ago' readme; git status");
        let own = std::fs::read(ann.path(".git/index")).unwrap();
        ann.sync(&[]);
        let [now, theirs] = [&*ann, bob].map(|it| std::fs::read(it.path(".git/index")).unwrap());
        assert!(now == theirs && now != own);
        let tree = ann.device.remote_tree();
        assert!(tree.keys().all(|path| !path.to_string_lossy().contains("conflict")), "{tree:?}");
    });
}
