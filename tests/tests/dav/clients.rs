//! The real `nextcloudcmd`.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use node_base::Sha256Hasher;
use tests::{Bench, Ran, Start, wait};

use super::{User, size_from, team};
use crate::random_bytes;

pub(super) fn write(root: &Path, path: &str, content: &str) {
    let path = root.join(path);
    fs::create_dir_all(path.parent().expect("a parent")).expect("created");
    fs::write(path, content).expect("written");
}

pub(super) fn write_random(path: &Path, mebibytes: usize) {
    let mut file = File::create(path).expect("created");
    for _ in 0..mebibytes {
        file.write_all(&random_bytes(1 << 20)).expect("written");
    }
}

pub(super) fn digest(path: &Path) -> String {
    let mut reader = BufReader::with_capacity(1 << 20, File::open(path).expect("opened"));
    let mut hasher = Sha256Hasher::new();
    loop {
        let bytes = reader.fill_buf().expect("read");
        let length = bytes.len();
        if length == 0 {
            return hasher.finish().to_string();
        }
        hasher.update(bytes);
        reader.consume(length);
    }
}

/// Returns each file's text, or its digest if it is large. Clients keep their state in dot files.
pub(super) fn tree(root: &Path) -> BTreeMap<PathBuf, String> {
    let (mut found, mut folders) = (BTreeMap::new(), vec![root.to_owned()]);
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder).expect("listed") {
            let entry = entry.expect("an entry");
            let (path, metadata) = (entry.path(), entry.metadata().expect("metadata"));
            let content = if entry.file_name().to_string_lossy().starts_with('.') {
                continue;
            } else if metadata.is_dir() {
                folders.push(path.clone());
                "a folder".to_owned()
            } else if metadata.len() > 100 {
                digest(&path)
            } else {
                fs::read_to_string(&path).expect("read")
            };
            found.insert(path.strip_prefix(root).expect("below the root").to_owned(), content);
        }
    }
    found
}

pub(super) fn nextcloudcmd(user: &User, url: &str) -> Command {
    let mut command = Command::new("nextcloudcmd");
    command.args(["--non-interactive", "--user", &user.email, "--password", &user.password]);
    command.arg(user.cli.path("nextcloud")).arg(url).env("HOME", user.cli.home());
    command.env("LC_ALL", "C.UTF-8").env("OWNCLOUD_CHUNK_SIZE", "1000000").stdin(Stdio::null());
    command
}

/// On a busy machine the cluster may respond with 503, and the client then skips the file for 25 s.
pub(super) fn sync(user: &User, url: &str) {
    wait("nextcloudcmd succeeds", || {
        let ran = Ran::of(&mut nextcloudcmd(user, url));
        let log = ran.output.lines().chain(ran.errors.lines());
        for line in log.filter(|line| ran.code != Some(0) && line.contains("[ warning nextcloud")) {
            eprintln!("{line}");
        }
        ran.code == Some(0)
    });
}

/// Kills a node as soon as it has stored a part of the user's chunked upload, and restarts it.
fn kill_during_upload(bench: &mut Bench, node: usize, user: &User) {
    let mut command = nextcloudcmd(user, &bench.server(node).url);
    let (output, input) = std::io::pipe().expect("a pipe");
    command.stdout(input.try_clone().expect("a copy")).stderr(input);
    let mut client = command.spawn().expect("nextcloudcmd starts");
    drop(command);
    let mut lines = BufReader::new(output).lines().map_while(Result::ok);
    let has_part = lines.any(|line| line.contains("PUT of") && line.contains("/dav/uploads/"));
    bench.kill(node);
    lines.for_each(drop);
    client.wait().expect("it exits");
    assert!(has_part, "the client made no chunked upload");
    bench.start(node);
    bench.wait_until_up();
}

#[test]
fn nextcloudcmd_on_two_nodes_and_our_client_converge_without_losing_an_edit() {
    let home = tempfile::tempdir().expect("a folder");
    let mut bench = Bench::form(home.path(), 3, false);
    let leader = bench.leader().unwrap_or(0);
    let (first, second) = ((leader + 1) % 3, (leader + 2) % 3);
    let (ann, bob) = team(bench.server(leader));
    let (a, b) = (ann.cli.path("nextcloud/Team"), bob.cli.path("nextcloud/Team"));
    let c = ann.cli.path("own");
    for folder in [&ann.cli.path("nextcloud"), &bob.cli.path("nextcloud"), &c] {
        fs::create_dir(folder).expect("created");
    }
    let sync_own = || ann.cli.run(&["sync", "own", "Team", "--once"]);
    let sync_all = |bench: &Bench| {
        sync_own();
        sync(&ann, &bench.server(first).url);
        sync(&bob, &bench.server(second).url);
    };
    for name in ["both.txt", "edited.txt", "deleted.txt", "old/größe #1.txt", "old/deep/moved"] {
        write(&c, name, name);
    }
    sync_all(&bench);
    let id = ann.cli.json(&["stat", "Team:/old"])["id"].clone();

    write(&a, "both.txt", "from Ann");
    write(&b, "both.txt", "from Bob, longer");
    write(&c, "edited.txt", "from our client");
    write(&c, "old/deep/new", "in a folder that is being renamed");
    write(&b, "new/größe 100%.txt", "new from Bob");
    fs::rename(a.join("old"), a.join("renamed")).expect("renamed");
    fs::remove_file(a.join("deleted.txt")).expect("removed");
    write_random(&a.join("large.bin"), size_from("SCAIDRIVE_TEST_DAV_MIB", 4));
    let large = digest(&a.join("large.bin"));
    sync_own();
    kill_during_upload(&mut bench, first, &ann);
    // This round moves the large file, which may take longer than the wait allows.
    sync_all(&bench);
    sync_own();
    wait("the trees are equal", || {
        sync_all(&bench);
        sync_own();
        let trees = [&a, &b, &c].map(|root| tree(root));
        let are_equal = trees[0] == trees[1] && trees[1] == trees[2];
        if !are_equal {
            eprintln!("the trees still differ: {trees:?}");
        }
        are_equal
    });

    let files = tree(&c);
    let edits = ["from Ann", "from Bob, longer", "from our client", "new from Bob", &large];
    for edit in edits.into_iter().chain(["in a folder that is being renamed", "old/deep/moved"]) {
        assert_eq!(files.values().filter(|it| *it == edit).count(), 1, "{edit}: {files:#?}");
    }
    assert!(!c.join("deleted.txt").exists(), "{files:#?}");
    assert_eq!(ann.cli.json(&["stat", "Team:/renamed"])["id"], id);
}

#[test]
fn what_nextcloudcmd_uploads_in_place_of_a_restricted_file_is_restricted() {
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(home.path()).ready();
    let (ann, bob) = team(&server);
    let local = ann.cli.path("nextcloud/Team");
    let at = |path: &str| format!("/dav/Team/{path}");
    for folder in ["hr", "other"] {
        ann.call("MKCOL", &at(folder), &[], "").expect(201);
    }
    for path in ["both.txt", "pay.txt", "cuts.txt", "board.txt", "hr/list.txt", "open.txt"] {
        ann.put(&at(path), path).expect(201);
    }
    for path in ["both.txt", "pay.txt", "cuts.txt", "board.txt", "hr"] {
        ann.cli.run(&["acl", "set", &format!("Team:/{path}"), &bob.email, "read", "--deny"]);
    }
    fs::create_dir(ann.cli.path("nextcloud")).expect("created");
    sync(&ann, &server.url);

    ann.put(&at("both.txt"), "edited elsewhere").expect(204);
    ann.call("DELETE", &at("hr"), &[], "").expect(204);
    for path in ["both.txt", "pay.txt", "cuts.txt", "hr/list.txt", "other/new.txt"] {
        write(&local, path, &format!("an edit of {path}"));
    }
    let moves =
        [("pay.txt", "pay-final.txt"), ("cuts.txt", "other/cuts.txt"), ("board.txt", "open.txt")];
    for (from, to) in moves {
        fs::rename(local.join(from), local.join(to)).expect("renamed");
    }
    sync(&ann, &server.url);
    sync(&ann, &server.url);

    ann.list(&at("")).containing("conflicted");
    let listed = bob.list(&at("")).body;
    assert!(!listed.contains("both"), "{listed}");
    for path in ["open.txt", "hr/list.txt"] {
        assert_eq!(ann.read(&at(path)), fs::read_to_string(local.join(path)).expect("read"));
        bob.call("GET", &at(path), &[], "").expect(404);
    }
    // No fact ties a file that was both edited and renamed to its former path.
    for (from, path) in [moves[0], moves[1], ("other/new.txt", "other/new.txt")] {
        assert_eq!(bob.read(&at(path)), format!("an edit of {from}"));
    }
}

#[test]
fn nextcloudcmd_follows_a_lock_and_keeps_an_edit_that_it_blocks() {
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(home.path()).ready();
    let (ann, bob) = team(&server);
    let (local, names) = (bob.cli.path("nextcloud/Team/a"), ["edited", "unchanged"]);
    let is_read_only =
        || fs::metadata(local.join("unchanged")).expect("it exists").permissions().readonly();
    let sync_after = |command: &str| {
        for name in names {
            ann.cli.run(&[command, &format!("Team:/a/{name}")]);
        }
        sync(&bob, &server.url);
    };
    ann.call("MKCOL", "/dav/Team/a", &[], "").expect(201);
    for name in names {
        ann.put(&format!("/dav/Team/a/{name}"), "first").expect(201);
    }
    fs::create_dir(bob.cli.path("nextcloud")).expect("created");
    sync(&bob, &server.url);
    write(&local, "edited", "from Bob");
    sync_after("lock");
    assert!(is_read_only());
    sync_after("unlock");
    assert!(!is_read_only());
    assert!(tree(&local).values().any(|content| content == "from Bob"));
}
