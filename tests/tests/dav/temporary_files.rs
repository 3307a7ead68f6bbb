//! The temporary file of a restricted document's save reaches no colleague. Other new files do.
//!
//! With `SCAIDRIVE_TEST_FUSE=1`, LibreOffice and `sed` save on an rclone mount. Otherwise they save
//! locally, and rclone repeats their steps.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};

use tests::{Ran, Server, Start, wait};

use super::clients::write;
use super::shared_items::Rclone;
use super::{User, team};

const SECRET: &str = "SALARY";

/// Returns Ann, whose `pay.txt` is restricted, and Bob.
fn restricted_team(server: &Server) -> (User, User) {
    let (ann, bob) = team(server);
    ann.put("/dav/Team/pay.txt", &format!("{SECRET} 1\n")).expect(201);
    ann.cli.run(&["acl", "inherit", "Team:/pay.txt", "off"]);
    (ann, bob)
}

#[test]
fn a_waiting_download_gets_a_new_file_and_nothing_of_a_save() {
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(home.path()).without_search().ready();
    let (ann, bob) = restricted_team(&server);
    let at = |name: &str| format!("/dav/Team/{name}");
    let status = |name: &str| bob.call("GET", &at(name), &[], "").status;

    ann.put(&at("8F3A21C0"), SECRET).expect(201);
    assert_eq!(status("8F3A21C0"), 404);
    let listed = ann.cli.run(&["acl", "carried", "Team"]).output;
    assert!(listed.contains("8F3A21C0") && listed.contains("temporary file"), "{listed}");

    std::thread::scope(|scope| {
        ann.put(&at("saved"), SECRET).expect(201);
        let saved = scope.spawn(|| status("saved"));
        ann.rename(&at("saved"), &at("pay.txt")).expect(204);

        ann.put(&at("refused"), SECRET).expect(201);
        let refused = scope.spawn(|| status("refused"));
        let to = format!("{}{}", ann.url, at("pay.txt"));
        let headers = [("destination", to.as_str()), ("if-match", "\"another\"")];
        ann.call("MOVE", &at("refused"), &headers, "").expect(412);

        ann.put(&at("new"), "for all").expect(201);
        assert_eq!(bob.read(&at("new")), "for all");
        assert_eq!([saved, refused].map(|it| it.join().expect("a status")), [404; 2]);
    });
    assert_eq!((status("refused"), ann.read(&at("refused"))), (404, SECRET.to_owned()));
}

struct Mount(Child, PathBuf);

impl Drop for Mount {
    fn drop(&mut self) {
        let _ = Command::new("fusermount3").arg("-uz").arg(&self.1).status();
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn has_secret(folder: &Path) -> bool {
    fs::read_dir(folder).expect("listed").flatten().any(|entry| match fs::read(entry.path()) {
        Ok(bytes) => bytes.windows(SECRET.len()).any(|part| part == SECRET.as_bytes()),
        Err(_) => entry.path().is_dir() && has_secret(&entry.path()),
    })
}

#[test]
fn a_colleague_gets_200_new_files_and_no_byte_of_the_saves_of_libreoffice_and_sed() {
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(home.path()).without_search().ready();
    let (ann, bob) = restricted_team(&server);
    let (rclone, id) = (Rclone::new(&ann), ann.cli.json(&["stat", "Team:/pay.txt"])["id"].clone());
    for folder in [bob.cli.path("Team"), ann.cli.path("drive")] {
        fs::create_dir(folder).expect("created");
    }
    let _sync = bob.cli.start(&["sync", "Team", "Team"]);
    let mount = std::env::var_os("SCAIDRIVE_TEST_FUSE").map(|_| {
        let arguments = ["mount", ":webdav:Team", "drive", "--vfs-cache-mode=minimal"];
        let child = rclone.command(&arguments).spawn().expect("rclone is installed");
        let mount = Mount(child, ann.cli.path("drive"));
        wait("the share is mounted", || ann.cli.path("drive/pay.txt").exists());
        mount
    });
    let save = |program: &str, arguments: &[&str], temporary: &str, expected: &str| {
        let mut command = Command::new(program);
        command.args(arguments).current_dir(ann.cli.home()).env("HOME", ann.cli.home());
        let ran = Ran::of(&mut command);
        assert_eq!(ran.code, Some(0), "{ran:?}");
        if mount.is_none() {
            let temporary = format!(":webdav:Team/{temporary}");
            rclone.run(&["copyto", "drive/pay.txt", &temporary]);
            rclone.run(&["moveto", "--ignore-times", &temporary, ":webdav:Team/pay.txt"]);
        }
        wait("the save arrives", || {
            ann.call("GET", "/dav/Team/pay.txt", &[], "").body.contains(expected)
        });
    };
    for number in 0..200 {
        write(ann.cli.home(), &format!("new/{number}.txt"), &format!("file {number}"));
    }
    std::thread::scope(|scope| {
        scope.spawn(|| rclone.run(&["copy", "new", ":webdav:Team"]));
        for round in 0..3 {
            let (first, second) = (format!("by LibreOffice {round}"), format!("by sed {round}"));
            write(ann.cli.home(), "pay.txt", &format!("{SECRET} {first}\n"));
            let convert = ["--headless", "--convert-to", "txt", "--outdir", "drive", "pay.txt"];
            save("soffice", &convert, "lu4821x9kq.tmp", &first);
            let script = format!("s/{first}/{second}/");
            save("sed", &["-i", &script, "drive/pay.txt"], "sedK3x9Qa", &second);
        }
    });
    wait("Bob has all new files", || {
        (0..200).all(|number| {
            let content = fs::read_to_string(bob.cli.path(&format!("Team/{number}.txt")));
            content.is_ok_and(|content| content == format!("file {number}"))
        })
    });
    assert!(!has_secret(bob.cli.home()));
    assert_eq!(ann.cli.json(&["stat", "Team:/pay.txt"])["id"], id);
    assert_eq!(bob.cli.run(&["ls", "Team:/", "--json"]).output.lines().count(), 200);
}
