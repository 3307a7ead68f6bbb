//! Data that the release stored, opened by this build.

use std::fs;
use std::path::Path;
use std::process::Command;

use tests::{Client, Ran, Start};

use crate::sample::{self, ANN, BOB};

pub(crate) fn run(command: &mut Command) {
    let ran = Ran::of(command);
    assert_eq!(ran.code, Some(0), "{command:?}: {}{}", ran.output, ran.errors);
}

pub(crate) fn check_deep(start: &Start) {
    let checked = start.form(&["check", "--deep"]);
    assert_eq!(checked.code, Some(0), "{}{}", checked.output, checked.errors);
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
    check_deep(&start);
    println!("check --deep passes, including the audit chain");
}
