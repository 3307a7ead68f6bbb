//! This build's client on the state of released clients, and against the released server.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;
use tests::tree::{self, differences};
use tests::{Client, Server, Start, sign_in, wait_until_resolved};

use crate::sample::{ANN, BOB};
use crate::stored::run;

pub(crate) const FILES_MAX: usize = 20_000;
const FOLDER: &str = "synced";
/// Deleted on the server before the upgrade. A client that ignored its state would upload it.
const PROBE: &str = "deleted-before-the-upgrade";
const CHANGES: [&str; 5] = [
    "mkdir plans; echo one > plans/a; seq 900000 > plans/b",
    "echo two >> plans/a; echo end >> plans/b",
    "mv plans/a plans/c; mv plans drafts",
    "rm drafts/c",
    "rm -r drafts",
];

fn new_client(server: &Server, email: &str, binaries: &Path) -> Client {
    let client = Client::new(server, email).with_binaries(binaries);
    fs::create_dir(client.path(FOLDER)).expect("the home folder is writable");
    client
}

fn sync(client: &Client) -> Value {
    client.json(&["sync", FOLDER, "Team", "--once"])
}

fn create_share(client: &Client) -> String {
    let share = client.json(&["share", "create", "Team", "--name-policy", "any"]);
    share["id"].as_str().expect("an id").to_owned()
}

fn copy_files(source: &Path, target: &Path) {
    let mut files = tree::walk(source);
    files.retain(|path| path.is_file());
    assert!(!files.is_empty(), "{} has no files", source.display());
    for file in files.iter().take(FILES_MAX) {
        let copy = target.join(file.strip_prefix(source).expect("it is below the source"));
        fs::create_dir_all(copy.parent().expect("it is below the target")).expect("writable");
        fs::copy(file, copy).expect("the source is readable");
    }
}

/// The first release runs the server and uploads the files. The others' clients download them.
pub(crate) async fn check(releases: &[PathBuf], source: &Path) {
    let home = tempfile::tempdir().expect("a temporary folder");
    let start = Start::at(&home.path().join("data")).without_search();
    let server = start.clone().with_binaries(&releases[0]).ready();
    check_released_server(&server, &releases[0]).await;

    let clients: Vec<Client> = releases.iter().map(|it| new_client(&server, ANN, it)).collect();
    let share = create_share(&clients[0]);
    copy_files(source, &clients[0].path(FOLDER));
    fs::write(clients[0].path(FOLDER).join(PROBE), PROBE).expect("writable");
    for (client, release) in clients.iter().zip(releases) {
        println!("synced by {}: {}", release.display(), sync(client));
    }
    clients[0].run(&["rm", &format!("Team:/{PROBE}")]);
    let listen = server.url.trim_start_matches("http://").to_owned();
    assert_eq!(server.stop(), Some(0));

    let server = Start { listen, ..start }.ready();
    let api = sign_in(&server, ANN);
    let (cursor, stored) = (api.latest_cursor(&share).await, tree::listed(&api, &share).await);
    for (client, release) in clients.into_iter().zip(releases) {
        let client = client.with_binaries(&tests::binaries());
        let root = client.path(FOLDER);
        let mut paths = tree::walk(&root);
        paths.retain(|path| !path.ends_with(PROBE));
        let resumed = sync(&client);
        for figure in ["files", "chunks_sent", "conflicts"] {
            assert_eq!(resumed[figure], 0, "{}: {resumed}", release.display());
        }
        assert_eq!(api.changes_since(&share, &cursor).await, [Value::Null; 0]);
        assert!(tree::walk(&root) == paths, "the client must remove {PROBE} and nothing else");
        // The source may have files that are excluded by default.
        let mut local = tree::local(&root);
        local.retain(|path, _| stored.contains_key(path));
        assert_eq!(differences(["client", "server"], &local, &stored), [""; 0]);
        let files = stored.values().flatten().count();
        println!("{files} files of {} continue: {resumed}", release.display());
    }
}

/// Makes each kind of change on a watching client of this build, and then on a released client.
async fn check_released_server(server: &Server, released: &Path) {
    let [new, old] = [&tests::binaries(), released].map(|it| new_client(server, BOB, it));
    let share = create_share(&old);
    fs::write(new.path(FOLDER).join("kept"), "kept").expect("writable");
    sync(&new);
    let _watching = new.start(&["sync", FOLDER, "Team"]);
    for (author, other) in [(&new, &old), (&old, &new)] {
        for script in CHANGES {
            run(Command::new("sh").args(["-ec", script]).current_dir(author.path(FOLDER)));
            let expected = tree::local(&author.path(FOLDER));
            let problems = wait_until_resolved(|| {
                // It may meet a file that the other client is changing.
                old.try_run(&["sync", FOLDER, "Team", "--once"]);
                differences(["author", "other"], &expected, &tree::local(&other.path(FOLDER)))
            });
            assert!(problems.is_empty(), "{script}: {problems:?}");
        }
    }
    let stored = tree::listed(&sign_in(server, BOB), &share).await;
    assert_eq!(Vec::from_iter(stored.keys()), [Path::new("kept")]);
    println!("this build's client syncs with the released server in both directions");
}
