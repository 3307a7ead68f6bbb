//! Encrypted backups to a real S3 server and to a directory, and their restore on new nodes.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use tests::{Client, Ran, Recording, Server, Start, sign_in};

use crate::cluster::{join, node, succeeded, wait};
use crate::garage::{self, Garage};
use crate::random_bytes;

const ANN: &str = "ann@example.com";
const BOB: &str = "bob@example.com";
const BUCKET: &str = "s3://backups/site a";

fn text(path: &Path) -> &str {
    path.to_str().expect("UTF-8")
}

/// Returns a node whose key provider is the file of this name, which is created if necessary.
fn node_with_key(home: &Path, number: u8, key_name: &str) -> Start {
    let (mut start, file) = (node(home, number), home.join(key_name));
    if !file.exists() {
        let key = node_base::crypto::SecretKey::from_bytes([number; 32]);
        fs::write(&file, key.to_text()).expect("writable");
    }
    start.environment.push(("SCAIDRIVE_ENCRYPTION_KEY_FILE".into(), text(&file).into()));
    start.environment.push(("SCAIDRIVE_EGRESS_ALLOW".into(), "127.0.0.1".into()));
    start
}

fn put(client: &Client, path: &str, content: &[u8]) -> String {
    fs::write(client.path("upload"), content).expect("writable");
    client.json(&["put", "upload", path]);
    client.json(&["stat", path])["id"].as_str().expect("an id").to_owned()
}

fn files_below(folder: &Path) -> Vec<PathBuf> {
    let paths =
        fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("an entry").path());
    paths.flat_map(|path| if path.is_dir() { files_below(&path) } else { vec![path] }).collect()
}

fn contains(folder: &Path, part: &[u8]) -> bool {
    let mut contents =
        files_below(folder).into_iter().map(|path| fs::read(path).expect("readable"));
    contents.any(|content| content.windows(part.len()).any(|window| window == part))
}

fn with_flags<'a>(arguments: &[&'a str], flags: &'a [String]) -> Vec<&'a str> {
    arguments.iter().copied().chain(flags.iter().map(String::as_str)).collect()
}

#[track_caller]
fn assert_fails(ran: &Ran, code: i32, message: &str) {
    assert!(
        ran.code == Some(code) && ran.errors.contains(message),
        "{:?} {}",
        ran.code,
        ran.errors
    );
    assert!(!ran.errors.contains(garage::SECRET));
}

fn newest_run(server: &Server) -> Value {
    succeeded(&server.try_command(&["backup", "status", "--json"]))["runs"][0].clone()
}

fn number(document: &Value, field: &str) -> u64 {
    document[field].as_u64().unwrap_or_default()
}

/// Lets Bob read all files but the first, and records what he and Ann see.
async fn restrict_and_record(server: &Server, share: &str, files: &[String]) -> Recording {
    let [ann, bob] = [ANN, BOB].map(|user| sign_in(server, user));
    let id = bob.json("/users/me").await["id"].clone();
    let (members, acl) =
        (format!("/shares/{share}/members"), format!("/permissions/acl/file/{}", files[0]));
    let member = json!({ "principal_type": "user", "principal_id": id, "role": "reader" });
    let deny = json!({
        "principal_type": "user", "principal_id": id, "ace_type": "deny", "permissions": ["READ"],
    });
    for (path, body) in [(&members, member), (&acl, deny)] {
        let (status, response) = ann.send("POST", path, "", Some(body)).await.expect("a response");
        assert!(status < 300, "{response}");
    }
    let mut recording = Recording::default();
    for (api, user) in [(&ann, ANN), (&bob, BOB)] {
        for (at, file) in files.iter().enumerate() {
            let is_allowed = api.get(&format!("/files/{file}")).await.status().is_success();
            assert_eq!(is_allowed, user == ANN || at > 0);
            for part in ["", "/content", "/versions"] {
                recording.record(api, user, &format!("/files/{file}{part}")).await;
            }
        }
        recording.record(api, user, &members).await;
        recording.record(api, user, &acl).await;
    }
    recording
}

#[tokio::test]
async fn a_killed_backup_resumes_and_restores_from_the_bucket_and_key_alone_needs_garage() {
    let (home, garage) = (tempfile::tempdir().expect("a temporary folder"), Garage::start());
    let (home, flags) = (home.path(), garage.flags());
    garage.bucket("backups");
    let key = home.join("recovery.key");
    let server = node_with_key(home, 1, "old.key").ready();
    server.command(&["encryption", "enable", "--recovery-key-file", text(&key)]);
    let ann = Client::new(&server, ANN);
    let share = ann.json(&["share", "create", "Team"])["id"].as_str().expect("an id").to_owned();
    let mut files = vec![put(&ann, "Team:/private.bin", &random_bytes(20_000))];
    files.push(put(&ann, "Team:/large.bin", &random_bytes(12 << 20)));

    // The rate limit holds the backup after its first batch.
    let schedule =
        |rate| with_flags(&["backup", "schedule", "--to", BUCKET, "--rate", rate], &flags);
    server.command(&schedule("64KiB"));
    wait("a part is uploaded", || number(&newest_run(&server), "uploaded_bytes") > 1 << 20);
    let start = server.kill();
    let new = node_with_key(home, 2, "new.key");
    let restore =
        with_flags(&["restore", "--from", BUCKET, "--recovery-key-file", text(&key)], &flags);
    assert_fails(&new.form(&restore), 4, "contains no backup");

    let server = start.ready();
    server.command(&schedule("none"));
    wait("the backup is complete", || newest_run(&server)["state"] == "succeeded");
    let first = newest_run(&server);
    assert!((1..11 << 20).contains(&number(&first, "copied_bytes")), "{first}");

    files.push(put(&Client::new(&server, ANN), "Team:/new.bin", &random_bytes(300_000)));
    let recording = restrict_and_record(&server, &share, &files).await;
    let second = succeeded(&server.try_command(&["backup", "run", "--wait", "--json"]));
    for (name, run) in [("resumed", &first), ("second", &second)] {
        let (all, content, sent) = (&run["bytes"], &run["copied_bytes"], &run["uploaded_bytes"]);
        eprintln!("{name} backup of {all} bytes: {content} of content, {sent} with metadata");
    }
    assert_eq!(number(&second, "copied_bytes"), number(&second, "bytes") - number(&first, "bytes"));
    assert!((300_000..400_000).contains(&number(&second, "uploaded_bytes")), "{second}");
    assert!(!server.log().contains(garage::SECRET));

    fs::remove_dir_all(&server.kill().data_dirs[0]).expect("removable");
    fs::remove_file(home.join("old.key")).expect("removable");
    assert_eq!(succeeded(&new.form(&restore))["backup"], 2);
    let restored = new.ready();
    wait("nodes can join", || restored.try_command(&["join-token"]).code == Some(0));
    let other = node_with_key(home, 3, "new.key");
    succeeded(&join(&other, &new, restored.command(&["join-token"]).trim()));
    assert_eq!(recording.compare(&other.ready(), |_| true).await, 22);
}

#[test]
fn a_full_missing_closed_or_unreachable_bucket_gives_a_clear_error_needs_garage() {
    let (home, mut garage) = (tempfile::tempdir().expect("a temporary folder"), Garage::start());
    let (home, flags) = (home.path(), garage.flags());
    garage.bucket("backups");
    let key = home.join("recovery.key");
    let schedule = |server: &Server, to, flags| {
        let arguments = ["backup", "schedule", "--to", to, "--recovery-key-file", text(&key)];
        server.try_command(&with_flags(&arguments, flags))
    };
    assert_fails(&schedule(&node(home, 3).ready(), BUCKET, &flags), 2, "egress.allow");
    let server = node_with_key(home, 1, "unused.key").ready();
    assert_fails(&schedule(&server, "s3://other", &flags), 2, "does not exist");
    let mut wrong = flags.clone();
    wrong[3] = format!("--s3-secret-key-file={}", text(&home.join("unused.key")));
    assert_fails(&schedule(&server, BUCKET, &wrong), 2, "is denied");
    assert_eq!(schedule(&server, BUCKET, &flags).code, Some(0));
    wait("the first backup is complete", || newest_run(&server)["state"] == "succeeded");

    let ann = Client::new(&server, ANN);
    ann.json(&["share", "create", "Team"]);
    put(&ann, "Team:/a.bin", &random_bytes(500_000));
    garage.set_quota("backups", "200KiB");
    assert_fails(&server.try_command(&["backup", "run", "--wait"]), 1, "site a is full");
    let verify = ["restore", "--verify", "--from", BUCKET, "--recovery-key-file", text(&key)];
    let verify = || node(home, 2).form(&with_flags(&verify, &flags));
    assert_eq!(succeeded(&verify())["backup"], 1);
    garage.set_quota("backups", "none");
    server.command(&["backup", "run", "--wait"]);
    assert_eq!(succeeded(&verify())["backup"], 2);

    garage.stop();
    server.command(&["backup", "run"]);
    assert_fails(&verify(), 6, "site a is unreachable");
    wait("the run reports it", || newest_run(&server)["error"].to_string().contains("unreachable"));
}

/// Checks that a restored node returns the file, and stores neither it nor a new one in the clear.
fn assert_serves_encrypted(start: &Start, content: &[u8]) -> Server {
    let server = start.ready();
    let (ann, added) = (Client::new(&server, ANN), random_bytes(90_000));
    ann.json(&["get", "Team:/a.bin", "back"]);
    assert!(fs::read(ann.path("back")).expect("readable") == content);
    put(&ann, "Team:/b.bin", &added);
    for bytes in [content, &added] {
        assert!(!contains(&start.data_dirs[0].join("chunks/packs"), &bytes[5_000..5_032]));
    }
    server
}

#[test]
fn a_backup_directory_follows_the_cluster_through_encryption_and_rotation() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let home = home.path();
    let [to, first_key, second_key] = ["backups", "1.key", "2.key"].map(|name| home.join(name));
    let server = node_with_key(home, 1, "old.key").ready();
    let (ann, content) = (Client::new(&server, ANN), random_bytes(100_000));
    let marker = &content[5_000..5_032];
    ann.json(&["share", "create", "Team"]);
    put(&ann, "Team:/a.bin", &content);
    let backup = ["backup", "--to", text(&to), "--keep", "2", "--json"];
    let restore = |start: &Start, key: &Path, more: &[&str]| {
        start.form(
            &[&["restore", "--from", text(&to), "--recovery-key-file", text(key)], more].concat(),
        )
    };
    assert_fails(&server.try_command(&backup), 2, "--recovery-key-file");
    let initial_key = server.back_up(text(&to));
    assert!(!contains(&to, b"SDKEY") && !contains(&to, marker) && !contains(&to, ANN.as_bytes()));
    server.command(&["encryption", "enable", "--recovery-key-file", text(&first_key)]);
    let second = server.try_command(&backup);
    assert_eq!(succeeded(&second)["backup"], 2);
    let (plain, new) = (node(home, 2), node_with_key(home, 3, "new.key"));
    let listed = succeeded(&restore(&new, &first_key, &["--list"]))["backups"].clone();
    assert!(listed[0]["key"].is_string() && listed[1]["key"] != listed[0]["key"], "{listed}");
    assert_fails(&restore(&plain, &first_key, &[]), 2, "needs a key provider");
    assert_fails(&plain.form(&["restore", "--from", text(&to)]), 2, "--recovery-key-file");
    let early = succeeded(&restore(&plain, Path::new(&initial_key), &["--backup", "1"]));
    assert!(early["warnings"].to_string().contains("encryption at rest is off"), "{early}");
    let continued = node_with_key(home, 4, "new.key");
    assert_eq!(succeeded(&restore(&continued, &first_key, &["--backup=1"]))["is_encrypted"], true);
    assert_serves_encrypted(&continued, &content);
    assert!(contains(&plain.data_dirs[0].join("chunks"), marker));

    server.command(&["encryption", "rotate", "--root", "--recovery-key-file", text(&second_key)]);
    assert_eq!(succeeded(&server.try_command(&backup))["removed"], 1);
    assert!(!contains(&to, b"SDKEY") && !contains(&to, marker) && !contains(&to, ANN.as_bytes()));
    assert_fails(&new.form(&["restore", "--from", text(&to)]), 2, "--recovery-key-file");
    assert_fails(&restore(&new, &first_key, &[]), 3, "wrong key: backup 3 needs");

    let flip_bits = || {
        for pack in files_below(&to.join("data")) {
            let mut bytes = fs::read(&pack).expect("readable");
            bytes.get_mut(90_000).into_iter().for_each(|byte| *byte ^= 1);
            fs::write(pack, bytes).expect("writable");
        }
    };
    flip_bits();
    assert_fails(&restore(&new, &second_key, &["--verify"]), 8, "1 chunk missing");
    assert_fails(&restore(&new, &second_key, &["--backup", "2"]), 1, "altered or truncated");
    flip_bits();
    // The restore continues, and the newer key opens the older backup.
    succeeded(&restore(&new, &second_key, &["--backup", "2"]));
    let copy = assert_serves_encrypted(&new, &content);
    assert_fails(&copy.try_command(&backup), 5, "another cluster");
}
