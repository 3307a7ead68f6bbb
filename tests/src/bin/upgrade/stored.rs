//! Data that the release stored, opened by this build.

use std::fs;
use std::path::Path;
use std::process::Command;

use tests::{Client, Ran, Start};

use crate::sample::{self, ANN, BOB};

fn run(command: &mut Command) {
    let ran = Ran::of(command);
    assert_eq!(ran.code, Some(0), "{command:?}: {}{}", ran.output, ran.errors);
}

/// Writes an archive with `data/`, `backups/`, `responses.ndjson`, and the folder `synced/` with
/// its `state.redb`. The node is restarted and then killed, so that a later version has to read
/// stored tables and replay the end of the log.
pub(crate) async fn write_fixture(released: &Path, archive: &Path) {
    let home = tempfile::tempdir().expect("a temporary folder");
    let start = Start::at(&home.path().join("data")).with_binaries(released);
    let server = start.ready();
    let recording = sample::store(&server, released).await;
    recording.save(&home.path().join("responses.ndjson"));
    let (client, synced) = (Client::new(&server, ANN), home.path().join("synced"));
    let client = client.with_binaries(released);
    fs::create_dir(&synced).expect("the folder is writable");
    client.run(&["sync", &synced.display().to_string(), "Sample", "--once"]);
    let states = fs::read_dir(client.path(".local/state/scaidrive/sync")).expect("a state folder");
    let mut states = states.map(|entry| entry.expect("an entry").path());
    let state = states.find(|path| path.extension().is_some_and(|it| it == "redb"));
    fs::copy(state.expect("a state"), home.path().join("state.redb")).expect("a copy");
    assert_eq!(server.stop(), Some(0));
    let server = start.ready();
    server.command(&["backup", "--to", &home.path().join("backups").display().to_string()]);
    server.kill();
    let mut tar = Command::new("tar");
    tar.args(["--create", "--gzip", "--sort=name", "--owner=0", "--group=0", "--numeric-owner"]);
    tar.args(["--exclude=first-sign-in", "--warning=no-file-ignored", "--file"]).arg(archive);
    run(tar
        .args(["data", "backups", "responses.ndjson", "synced", "state.redb"])
        .current_dir(home.path()));
}

/// Syncs `tree` up with the release, upgrades server and client, and syncs it down again.
pub(crate) async fn check_tree(released: &Path, tree: &Path) {
    let home = tempfile::tempdir().expect("a temporary folder");
    let data = home.path().join("data");
    let server = Start::at(&data).with_binaries(released).ready();
    let listen = server.url.trim_start_matches("http://").to_owned();
    let ann = Client::new(&server, ANN).with_binaries(released);
    let old_bob = Client::new(&server, BOB).with_binaries(released);
    run(Command::new("cp").arg("--recursive").arg(tree).arg(ann.path("real")));
    let recording = sample::store(&server, released).await;
    ann.run(&["share", "create", "Team", "--name-policy", "any"]);
    ann.run(&["share", "add", "Team", BOB, "--role", "reader"]);
    let sync = |client: &Client, folder: &str| {
        fs::create_dir_all(client.path(folder)).expect("the home folder is writable");
        client.json(&["sync", folder, "Team", "--once"])
    };
    println!("stored by the release: {}", sync(&ann, "real"));
    assert_eq!(server.stop(), Some(0));

    let start = Start { listen, ..Start::at(&data) };
    let server = start.ready();
    println!("{} recorded responses are unchanged", recording.compare(&server, |_| true).await);
    let ann = ann.with_binaries(&tests::binaries());
    let resumed = sync(&ann, "real");
    assert_eq!((&resumed["chunks_sent"], &resumed["conflicts"]), (&0.into(), &0.into()));
    assert_eq!(resumed["files"], 0);
    println!("the synced folder continues: {resumed}");
    fs::write(ann.path("real/hello.txt"), "hello\n").expect("the home folder is writable");
    sync(&ann, "real");
    for (client, name) in [(&ann, "this build's"), (&old_bob, "the released")] {
        let fetched = sync(client, "elsewhere");
        let mut diff = Command::new("diff");
        diff.args(["--recursive", "--brief", "--exclude=.scaidrive*"]);
        run(diff.arg(ann.path("real")).arg(client.path("elsewhere")));
        println!("{name} client fetched identical files: {fetched}");
    }
    assert_eq!(server.stop(), Some(0));
    let checked = start.form(&["check", "--deep"]);
    assert_eq!(checked.code, Some(0), "{}{}", checked.output, checked.errors);
    println!("check --deep passes, including the audit chain");
}
