//! What the servers and clients of each release stored opens with everything in it.
//! `cargo xtask upgrade fixture FILE` wrote the archives.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::UNIX_EPOCH;

use ring::hmac;
use serde_json::{Value, json};
use tempfile::TempDir;
use tests::{Api, Clamd, Client, Ran, Recording, Server, Start, TIMEOUT, sign_in, wait};

use crate::audit::receiver::Receiver;
use crate::cluster::succeeded;
use crate::desktop::harness::{APP_FOLDER, Desktop, text};
use crate::identity::second_factor::sign_in_with_code;
use crate::identity::{call, get, sign_in_for_tokens};

const RELEASES: [&str; 6] = ["0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "1.0.0"];

/// Returns `first` and all later releases.
fn releases_since(first: &str) -> &'static [&'static str] {
    &RELEASES[RELEASES.iter().position(|release| *release == first).expect("a release")..]
}

fn path(home: &TempDir, name: &str) -> String {
    home.path().join(name).display().to_string()
}

fn with_key(mut start: Start, home: &TempDir) -> Start {
    let key = path(home, "encrypted/content.key");
    start.environment.push(("SCAIDRIVE_ENCRYPTION_KEY_FILE".to_owned(), key));
    let secrets_key = path(home, "encrypted/secrets.key");
    if Path::new(&secrets_key).exists() {
        start.environment.push(("SCAIDRIVE_SECRETS_KEY_FILE".to_owned(), secrets_key));
    }
    start
}

fn extract(fixture: &str) -> TempDir {
    let archive = format!("{}/fixtures/{fixture}", env!("CARGO_MANIFEST_DIR"));
    let home = tempfile::tempdir().expect("a temporary folder");
    let mut tar = Command::new("tar");
    tar.args(["--extract", "--no-same-owner", "--file", &archive]).current_dir(home.path());
    let unpacked = Ran::of(&mut tar);
    assert_eq!(unpacked.code, Some(0), "{}", unpacked.errors);
    home
}

pub(crate) fn unpack(release: &str) -> (TempDir, Recording) {
    let home = extract(&format!("release-{release}.tar.gz"));
    let recording = Recording::load(&home.path().join("responses.ndjson"));
    (home, recording)
}

/// Writes at the newest level, then verifies all rows, counters, chunks and the audit chain.
async fn write_and_check(start: &Start, server: Server) {
    let newest = u64::from(node_base::LEVELS.newest);
    wait("the level has risen", || server.status()["cluster"]["level"] == newest);
    let ann = sign_in(&server, "ann@example.com");
    let share = ann.make_share().await;
    assert_eq!(ann.upload(&share, "new.txt", "", b"new").await.expect("a response").0, 201);
    crate::search::assert_all_files_are_found(&server).await;
    let verified = Client::new(&server, "admin@scaidrive.local").run(&["audit", "verify"]);
    assert!(verified.output.contains("the hash chain is intact"), "{verified:?}");
    stop_and_check(start, server);
}

fn stop_and_check(start: &Start, server: Server) {
    assert!(!server.log().contains("ERROR"), "{}", server.log());
    assert_eq!(server.stop(), Some(0));
    let checked = start.form(&["check", "--deep"]);
    assert_eq!(checked.code, Some(0), "{}{}", checked.output, checked.errors);
}

#[tokio::test]
async fn a_released_data_directory_returns_the_same_responses() {
    for release in RELEASES {
        let (home, recording) = unpack(release);
        let start = Start::at(&home.path().join("data"));
        check_data_directory(&start, &recording).await;
    }
}

#[tokio::test]
async fn a_released_encrypted_data_directory_returns_the_same_responses() {
    for release in releases_since("0.3.0") {
        let (home, recording) = unpack(release);
        let start = with_key(Start::at(&home.path().join("encrypted/data")), &home);
        check_data_directory(&start, &recording).await;
    }
}

/// The archives of the releases have one drive, and so only full copies. In `stripes.tar.xz`, each
/// release has stored one file on a node with three drives, with and without encryption.
#[tokio::test]
async fn released_stripes_are_read_from_any_two_shards() {
    let blocks = (0..2_049_u32).flat_map(|n| node_base::sha256(&n.to_le_bytes()).0);
    let content: Vec<u8> = blocks.chain(*b"!").collect();
    for release in ["0.4.0", "0.5.0"] {
        for (kind, damaged) in
            ["plain", "encrypted"].into_iter().flat_map(|it| [(it, 0), (it, 1), (it, 2)])
        {
            let home = extract("stripes.tar.xz");
            let at = |name: &str| home.path().join(format!("{release}/{name}"));
            let data_dirs = Vec::from_iter((0..3).map(|drive| at(&format!("{kind}/{drive}"))));
            let pack = data_dirs[damaged].join("chunks/packs/00000000.pack");
            let mut bytes = fs::read(&pack).expect("a pack");
            bytes[1_000] ^= 1;
            fs::write(&pack, bytes).expect("writable");
            let mut start = Start { data_dirs, ..Start::at(home.path()) }.without_search();
            let key = at("content.key").display().to_string();
            start.environment.push(("SCAIDRIVE_ENCRYPTION_KEY_FILE".to_owned(), key));
            let server = start.ready();
            let file = fs::read_to_string(at(&format!("{kind}/file-id"))).expect("an id");
            let ann = sign_in(&server, "ann@example.com");
            let read = ann.get(&format!("/files/{file}/content")).await.bytes().await;
            assert!(read.expect("a body") == content, "{release}, {kind}, drive {damaged}");
        }
    }
}

async fn check_data_directory(start: &Start, recording: &Recording) {
    let server = start.ready();
    assert!(recording.compare(&server, |_| true).await > 50);
    let admin = sign_in(&server, "admin@scaidrive.local");
    let events = admin.json("/enterprise/audit/events?action=share.member_added").await;
    let event = &events["events"][0];
    assert!(event["user_id"].is_string(), "{events}");
    assert_eq!(event["actor"], json!({ "type": "user", "id": event["user_id"] }));
    write_and_check(start, server).await;
}

#[tokio::test]
async fn a_released_backup_restores_to_the_same_responses() {
    for release in RELEASES {
        let (home, recording) = unpack(release);
        let start = crate::cluster::node(home.path(), 9);
        check_restore(release, &start, &["--from", &path(&home, "backups")], &recording).await;
    }
}

#[tokio::test]
async fn a_released_encrypted_backup_restores_to_the_same_responses() {
    for release in releases_since("0.3.0") {
        let (home, recording) = unpack(release);
        let start = with_key(crate::cluster::node(home.path(), 9), &home);
        let [from, key] = ["encrypted/backups", "encrypted/recovery.key"].map(|it| path(&home, it));
        check_restore(release, &start, &["--from", &from, "--recovery-key-file", &key], &recording)
            .await;
    }
}

#[test]
fn the_command_that_a_restore_prints_resumes_the_cluster() {
    let (home, _) = unpack("0.3.0");
    let (start, config) = (crate::cluster::node(home.path(), 9), path(&home, "settings.toml"));
    fs::write(&config, "").expect("writable");
    let mut restore = Command::new(tests::binary("scaidrived"));
    restore.args(["restore", "--from", &path(&home, "backups"), "--config", &config]);
    restore
        .args(["--cluster-listen", &start.cluster_listen, "--data-dir"])
        .arg(&start.data_dirs[0]);
    let restored = Ran::of(&mut restore);
    let printed = restored.output.lines().last().unwrap_or_else(|| panic!("{restored:?}"));
    let _server = start.ready();
    let resumed =
        Ran::of(Command::new(tests::binary("scaidrived")).args(printed.split_whitespace().skip(1)));
    assert!(resumed.output.contains("Nothing is paused"), "{printed}: {resumed:?}");
}

#[test]
fn a_released_backup_directory_is_continued_until_its_backups_expire() {
    for release in releases_since("0.3.0") {
        let (home, _) = unpack(release);
        let [to, key] = ["encrypted/backups", "encrypted/recovery.key"].map(|it| path(&home, it));
        let offline = crate::cluster::node(home.path(), 9);
        let start = with_key(Start::at(&home.path().join("encrypted/data")), &home);
        let server = start.without_search().ready();
        for (number, removed) in [(2, 0), (3, 1)] {
            let made =
                succeeded(&server.try_command(&["backup", "--to", &to, "--keep=2", "--json"]));
            assert_eq!(
                json!([made["backup"], made["kept"], made["removed"]]),
                json!([number, 2, removed])
            );
            let verify = ["restore", "--verify", "--from", &to, "--recovery-key-file", &key];
            assert_eq!(succeeded(&offline.form(&verify))["backups"][0]["backup"], number - 1);
        }
    }
}

#[test]
fn a_directory_of_unencrypted_backups_is_left_as_it_is() {
    for release in ["0.3.0", "1.0.0"] {
        let (home, _) = unpack(release);
        let (to, key) = (path(&home, "backups"), path(&home, "recovery.key"));
        let before = crate::check::files(Path::new(&to)).len();
        let server = Start::at(&home.path().join("data")).without_search().ready();
        for (command, code) in [(&["backup"][..], 5), (&["backup", "schedule"][..], 2)] {
            let options = ["--to", &to, "--recovery-key-file", &key];
            let ran = server.try_command(&[command, &options[..]].concat());
            assert!(ran.code == Some(code) && ran.errors.contains("empty directory"), "{ran:?}");
        }
        assert_eq!(crate::check::files(Path::new(&to)).len(), before);
    }
}

#[test]
fn the_key_beside_a_released_backup_survives_one_loss() {
    let (home, _) = unpack("1.0.0");
    let (from, offline) = (path(&home, "backups"), crate::cluster::node(home.path(), 9));
    let verify = || offline.form(&["restore", "--verify", "--from", &from]);
    fs::write(path(&home, "backups/backup.key"), "corrupt").expect("writable");
    succeeded(&verify());
    fs::remove_file(path(&home, "backups/keys/backup.key")).expect("a second copy");
    let refused = verify();
    assert!(refused.code == Some(2) && refused.errors.contains("backup.key"), "{refused:?}");
}

#[test]
fn damage_to_a_released_backup_is_named() {
    let (home, _) = unpack("0.1.0");
    let (from, offline) = (path(&home, "backups"), crate::cluster::node(home.path(), 9));
    for (name, code) in
        [("00000001.backup", 1), ("tables/00000001.tables", 1), ("packs/00000001.pack", 8)]
    {
        let file = Path::new(&from).join(name);
        let intact = fs::read(&file).expect("readable");
        let mut flipped = intact.clone();
        flipped[intact.len() / 2] ^= 1;
        for damaged in [&flipped, &intact[..100]] {
            fs::write(&file, damaged).expect("writable");
            let verified = offline.form(&["restore", "--verify", "--from", &from]);
            assert_eq!(verified.code, Some(code), "{verified:?}");
            assert_eq!(verified.output.contains("share_name"), code == 8, "{verified:?}");
            let refused = offline.form(&["restore", "--from", &from]);
            assert!(refused.code == Some(1) && refused.errors.contains(name), "{refused:?}");
        }
        fs::write(&file, intact).expect("writable");
    }
}

async fn check_restore(release: &str, start: &Start, flags: &[&str], recording: &Recording) {
    let restored = start.form(&[&["restore"], flags].concat());
    assert_eq!(restored.code, Some(0), "{}", restored.errors);
    assert!(restored.errors.contains("access that ended"), "{}", restored.errors);
    let server = start.ready();
    // A restore invalidates all cursors, so that clients merge instead of deleting.
    assert!(recording.compare(&server, |path| !path.starts_with("/sync/changes")).await > 50);
    let status = server.status();
    let mut all =
        vec!["connectors", "webhooks", "forwarding", "mail", "directory", "backups", "expiry"];
    if releases_since("0.5.0").contains(&release) {
        all.extend(["links", "purges"]);
    }
    assert!(status["paused"] == json!(all) && status["last_backup_at"].is_i64(), "{status}");
    assert!(server.command(&["resume", "all"]).contains("Nothing is paused"));
    write_and_check(start, server).await;
}

fn import_tenant(server: &Server, home: &TempDir) {
    let [from, key] = ["tenant", "tenant.key"].map(|name| path(home, name));
    let import = ["tenant", "import", "--from", &from, "--key-file", &key, "--name=moved"];
    wait("the new cluster has its listing index, and imports the tenant", || {
        let ran = server.try_command(&import);
        assert!(ran.code == Some(0) || ran.errors.contains("listing_index"), "{}", ran.errors);
        ran.code == Some(0)
    });
}

/// An import changes ETags, so the bodies are compared with those of the exported cluster.
#[tokio::test]
async fn a_released_tenant_archive_imports_to_the_same_responses() {
    for release in releases_since("0.3.0") {
        let (home, mut recording) = unpack(release);
        let source = Start::at(&home.path().join("data")).without_search().ready();
        let start = crate::cluster::node(home.path(), 9);
        let server = start.ready();
        import_tenant(&server, &home);
        let requests = fs::read_to_string(path(&home, "responses.ndjson")).expect("a file");
        let mut users = BTreeMap::new();
        for line in requests.lines() {
            let request: Value = serde_json::from_str(line).expect("JSON");
            let [user, path] = ["user", "path"].map(|name| text(&request[name]));
            // Cursors expire, and the tenant has another name and partner.
            if path.starts_with("/sync/changes") || path == "/admin/tenant" {
                continue;
            }
            let (exported, imported) = users.entry(user.clone()).or_insert_with(|| {
                let token = server.command(&["token", "--tenant=moved", "--user", &user]);
                (sign_in(&source, &user), Api::new(&server.url, token.trim(), TIMEOUT))
            });
            let expected = recording.record(exported, &user, &path).await.to_string();
            let found = recording.record(imported, &user, &path).await.to_string();
            assert_eq!(found.replace(&server.url, &source.url), expected, "{path} as {user}");
        }
        assert_eq!(users.len(), 3);
        stop_and_check(&start, server);
    }
}

/// The state of release 0.1.0 is tested in `api-sync`.
#[test]
fn a_released_client_state_continues_without_an_upload_or_a_conflict() {
    for release in releases_since("0.2.0") {
        check_client_state(release, "synced");
    }
}

#[test]
fn a_released_client_state_continues_in_a_moved_folder() {
    for release in releases_since("0.2.0") {
        check_client_state(release, "before the move");
    }
}

/// `name` is the one that the folder had when the release synced it.
fn check_client_state(release: &str, name: &str) {
    let (home, _) = unpack(release);
    let server = Start::at(&home.path().join("data")).without_search().ready();
    let ann = Client::new(&server, "ann@example.com");
    let synced = home.path().join("synced").canonicalize().expect("the folder is unpacked");
    let state = state_path(&ann, &synced.with_file_name(name), "Sample:/notes.txt");
    fs::copy(home.path().join("state.redb"), state).expect("a copy");

    change_on_server(&ann);
    let figures = ann.json(&["sync", &synced.display().to_string(), "Sample", "--once"]);
    assert_eq!(["files", "chunks_sent", "conflicts"].map(|name| figures[name].clone()), [1, 0, 0]);
    assert_changes_arrived(&synced);
}

/// Returns where a client keeps the state of a folder that syncs the share of `file`.
fn state_path(client: &Client, folder: &Path, file: &str) -> PathBuf {
    let share = text(&client.json(&["stat", file])["share_id"]);
    let key = format!("{}\0{share}\0", folder.display());
    let states = client.path(".local/state/scaidrive/sync");
    fs::create_dir_all(&states).expect("the home folder is writable");
    states.join(format!("{}.redb", &node_base::sha256(key.as_bytes()).to_string()[..32]))
}

/// Without the intent, the next edit of `log.txt` would conflict with the client's own upload.
#[test]
fn a_released_client_state_keeps_its_open_intent_and_its_held_deletions() {
    for release in releases_since("1.0.0") {
        let (home, _) = unpack(release);
        let server = Start::at(&home.path().join("data")).without_search().ready();
        let dee = Client::new(&server, "dee@example.com");
        let folder = home.path().join("interrupted/Field").canonicalize().expect("it is unpacked");
        let state = state_path(&dee, &folder, "Field:/log.txt");
        // With the files beside the database, a client merges the unpacked folder as another one.
        let files = crate::check::files(&home.path().join("interrupted/state"));
        let database = files.iter().find(|it| it.extension() == state.extension());
        fs::copy(database.expect("a state"), &state).expect("a copy");
        fs::write(folder.join("log.txt"), "one\ntwo\nthree\n").expect("the folder is writable");
        let sync = ["sync", &folder.display().to_string(), "Field", "--once", "--json"];
        let photos = || dee.run(&["ls", "Field:/photos"]).output.lines().count();

        let held = dee.try_run(&sync);
        assert!(held.code == Some(1) && held.errors.contains("25 files"), "{held:?}");
        assert_eq!(held.json()["conflicts"], 0);
        assert_eq!(dee.run(&["cat", "Field:/log.txt"]).output, "one\ntwo\nthree\n");
        assert_eq!((photos(), crate::check::files(&folder.join("photos")).len()), (25, 0));
        dee.run(&[&sync[..], &["--accept-deletions"]].concat());
        assert_eq!(photos(), 0);
    }
}

/// Without the old base, the edit would be a conflict and the deleted file would be uploaded.
fn change_on_server(ann: &Client) {
    fs::write(ann.path("edit"), "fourth\n").expect("the home folder is writable");
    ann.run(&["put", "edit", "Sample:/notes.txt"]);
    ann.run(&["rm", "Sample:/renamed/long.log"]);
}

fn assert_changes_arrived(synced: &Path) {
    assert_eq!(fs::read_to_string(synced.join("notes.txt")).expect("a file"), "fourth\n");
    assert!(!synced.join("renamed/long.log").exists());
}

/// Returns Ann's client, signed in, with a released home folder of the desktop app.
fn adopt_desktop_home(server: &Server, released: &Path) -> Client {
    let ann = Client::new(server, "ann@example.com");
    fs::rename(released, ann.home()).expect("the home folder is empty");
    // The settings hold the server's port and the account folder's path, and both have changed.
    let file = ann.path(APP_FOLDER).join("settings.json");
    let settings = fs::read_to_string(&file).expect("a file");
    let account_folder = ann.path("ScaiDrive").display().to_string();
    let parts = settings.split('"').map(|part| match part {
        _ if part.starts_with("http://") => server.url.as_str(),
        _ if part.ends_with("/ScaiDrive") => account_folder.as_str(),
        _ => part,
    });
    fs::write(&file, Vec::from_iter(parts).join("\"")).expect("the file is writable");
    ann.run(&["login", &server.url]);
    ann
}

#[test]
fn released_desktop_settings_are_kept_and_their_folder_continues() {
    for release in releases_since("0.3.0") {
        let (home, _) = unpack(release);
        let server = Start::at(&home.path().join("data")).without_search().ready();
        let ann = adopt_desktop_home(&server, &home.path().join("desktop"));
        change_on_server(&ann);

        let app = Desktop::start(ann.home());
        app.wait_for("/account/user", "ann@example.com");
        let state = app.state();
        for (pointer, expected) in [
            ("/notices", json!([])),
            ("/account_folder", Value::Null),
            ("/settings/upload_bytes_per_second", json!(5_000_000)),
            ("/settings/download_bytes_per_second", json!(9_000_000)),
            ("/settings/proxy/mode", json!("none")),
        ] {
            assert_eq!(state.pointer(pointer), Some(&expected), "{state:#}");
        }
        let state = app.wait_for("/folders/0/paused", true);
        let folder = format!("/api/folders/{}", text(&state["folders"][0]["id"]));
        app.call(&format!("POST {folder}/locate"), json!({ "path": "~/Sample" }));
        app.call(&format!("POST {folder}/resume"), Value::Null);
        wait("the deletion has arrived", || !ann.path("Sample/renamed/long.log").exists());
        let state = app.wait_for("/folders/0/status", "up_to_date");
        assert_eq!(state["folders"][0]["excluded"], json!(["Übersicht"]));
        assert_changes_arrived(&ann.path("Sample"));
        assert!(!ann.path("Sample/Übersicht").exists());
        app.stop();
    }
}

#[test]
fn a_released_account_folder_keeps_its_choices_and_follows_the_server() {
    for release in releases_since("0.4.0") {
        let (home, _) = unpack(release);
        let server = Start::at(&home.path().join("data")).without_search().ready();
        let ann = adopt_desktop_home(&server, &home.path().join("account"));
        let bob = Client::new(&server, "bob@example.com");
        fs::write(bob.path("edit"), "accepted\n").expect("the home folder is writable");
        bob.run(&["put", "edit", "Projects:/Bids/offer.txt"]);

        let app = Desktop::start(ann.home());
        app.wait_for("/account/user", "ann@example.com");
        let state = app.wait_until("it is listed", |state| state["folders"][0].is_object());
        let locate = format!("POST /api/folders/{}/locate", text(&state["folders"][0]["id"]));
        app.call(&locate, json!({ "path": "~/ScaiDrive/Bids" }));
        app.wait_for("/folders/0/status", "up_to_date");
        bob.run(&["share", "create", "Team"]);
        bob.run(&["share", "add", "Team", "ann@example.com"]);
        app.call("POST /api/refresh", Value::Null);
        let offer = ann.path("ScaiDrive/Bids/offer.txt");
        let has_arrived = |_: &Value| fs::read(&offer).is_ok_and(|it| it == b"accepted\n");
        app.wait_until("the edit has arrived", has_arrived);
        let state = app.wait_until("Team is added", |_| ann.path("ScaiDrive/Team").exists());
        assert_eq!(state["account_folder"]["offers"], json!([]));
        app.stop();
        // Neither a declined share nor a conflict copy has appeared.
        assert!(!ann.path("ScaiDrive/Sample").exists());
        assert_eq!(bob.run(&["ls", "Projects:/Bids"]).output.matches("offer").count(), 1);
    }
}

fn stored_credentials(home: &TempDir) -> Value {
    let stored = fs::read(home.path().join("credentials.json")).expect("a file");
    serde_json::from_slice(&stored).expect("JSON")
}

/// Sets the node's clock to when the release wrote the archive. Also returns its credentials.
fn start_at_release_time(home: &TempDir) -> (Server, Value) {
    let stored = stored_credentials(home);
    let now = UNIX_EPOCH.elapsed().expect("a time after 1970").as_secs() as i64;
    let offset = stored["written_at"].as_i64().expect("seconds") - now;
    let server = crate::clock::start_at(&home.path().join("data"), &format!("{offset:+}"));
    (server, stored)
}

#[test]
fn released_guests_notices_sessions_and_narrowed_tokens_continue() {
    for release in releases_since("0.4.0") {
        let (home, _) = unpack(release);
        let (server, stored) = start_at_release_time(&home);
        let recording = Recording::load(&home.path().join("expiring.ndjson"));
        let runtime = tokio::runtime::Runtime::new().expect("a runtime");
        assert!(runtime.block_on(recording.compare(&server, |_| true)) > 5);

        let [token, inside, outside] =
            ["access_token", "inside", "outside"].map(|name| text(&stored["narrowed"][name]));
        get(&server, &token, &format!("/files/{inside}"), 200);
        get(&server, &token, &format!("/files/{outside}"), 404);
        call(&server, &token, &format!("DELETE /files/{inside}"), &Value::Null, 403);

        for (session, read, renewal) in [("session", 200, 200), ("revoked_session", 401, 400)] {
            let token = text(&stored[session]["access_token"]);
            get(&server, &token, "/users/me", read);
            let request = json!({
                "grant_type": "refresh_token", "client_id": "scaidrive",
                "refresh_token": stored[session]["refresh_token"],
            });
            call(&server, &token, "POST /auth/token", &request, renewal);
        }
    }
}

/// P10 and P11. Release 0.4.0 gave every guest the history.
#[test]
fn released_guests_gain_no_access_and_the_trash_is_restorable() {
    let (home, _) = unpack("0.4.0");
    let (server, stored) = start_at_release_time(&home);
    let newest = u64::from(node_base::LEVELS.newest);
    wait("the level has risen", || server.status()["cluster"]["level"] == newest);
    let [ann, bob] = ["ann@example.com", "bob@example.com"].map(|it| Client::new(&server, it));
    let (email, notes) = ("gus@example.net", ann.json(&["stat", "Sample:/notes.txt"]));
    let (gus, share, notes) = (server.token(email), text(&notes["share_id"]), text(&notes["id"]));
    let [offer, plan] = ["inside", "outside"].map(|name| text(&stored["narrowed"][name]));
    for (file, status) in [(&plan, 200), (&offer, 404), (&notes, 404)] {
        get(&server, &gus, &format!("/files/{file}/versions"), status);
    }
    let guest_id = get(&server, &gus, "/users/me", 200)["id"].take();
    let includes_history = |owner: &Client, target: &str| {
        let sharing = get(&server, owner.token(), &format!("/sharing/{target}"), 200);
        let mut grants = sharing["effective_grants"].as_array().expect("a list").iter();
        let grant = grants.find(|it| it["principal_id"] == guest_id).expect("the guest's grant");
        grant["includes_history"].clone()
    };
    assert_eq!(includes_history(&bob, &format!("file/{plan}")), true);

    ann.run(&["sharing", "add", "Sample", email, "--role", "contributor"]);
    assert_eq!(includes_history(&ann, &format!("share/{share}")), false);
    let lists = [format!("/files/{notes}/versions"), format!("/trash?share_id={share}")];
    let totals =
        |token: &str| lists.each_ref().map(|it| get(&server, token, it, 200)["total"].take());
    assert_eq!(totals(&gus), [1, 0]);
    assert_eq!(totals(ann.token()), [3, 1]);
    ann.run(&["restore", "Sample:/deleted.txt"]);
    assert_eq!(ann.run(&["cat", "Sample:/deleted.txt"]).output, "in the trash\n");
}

#[test]
fn a_released_second_stage_is_restorable_and_hidden_data_stays_hidden() {
    for release in releases_since("0.5.0") {
        let (home, _) = unpack(release);
        let (server, stored) = start_at_release_time(&home);
        let newest = u64::from(node_base::LEVELS.newest);
        wait("the level has risen", || server.status()["cluster"]["level"] == newest);
        let admin = Client::new(&server, "admin@scaidrive.local");
        let [link, key, leaver] =
            ["link", "paused_key", "leaver"].map(|name| text(&stored["level_5"][name]));
        let news = admin.json(&["stat", "Studio:/Press/news.txt"]);
        let total = |token: &str, path: &str| get(&server, token, path, 200)["total"].take();

        // Only the share's owner sees what Bob purged or moved away.
        let trash = format!("/trash?share_id={}", text(&news["share_id"]));
        assert_eq!(total(&server.token("bob@example.com"), &trash), 0);
        assert_eq!(total(admin.token(), &trash), 2);
        for action in ["purged", "moved"] {
            let file = format!("Studio:/{action}.txt");
            admin.run(&["restore", &file]);
            assert_eq!(admin.run(&["cat", &file]).output, format!("{action} by Bob\n"));
        }

        // The first version is older than the guest's grant.
        let versions = format!("/files/{}/versions", text(&news["id"]));
        assert_eq!(total(&server.token("hal@example.net"), &versions), 1);
        assert_eq!(total(admin.token(), &versions), 2);

        // The link ends at the folder Embargo while that is restricted.
        let embargo = format!("/external/{link}/items?path=/Embargo");
        get(&server, "", &embargo, 404);
        admin.run(&["acl", "inherit", "Studio:/Press/Embargo", "on"]);
        assert_eq!(get(&server, "", &embargo, 200)["items"][0]["name"], "launch.txt");

        // The API key is paused while its creator is suspended.
        assert_eq!(get(&server, &key, "/users/me", 403)["error"]["reason"], "source_inactive");
        let activate = format!("POST /admin/users/{leaver}/activate");
        call(&server, admin.token(), &activate, &Value::Null, 200);
        get(&server, &key, "/users/me", 200);
    }
}

#[test]
fn released_verdicts_link_marks_and_imported_secrets_still_apply() {
    for release in releases_since("1.0.0") {
        let (home, _) = unpack(release);
        let (server, stored) = start_at_release_time(&home);
        let newest = u64::from(node_base::LEVELS.newest);
        wait("the level has risen", || server.status()["cluster"]["level"] == newest);
        let bob = Client::new(&server, "bob@example.com");
        assert_eq!(bob.run(&["cat", "Records:/released.txt"]).output, Clamd::marked("released"));
        let infected = text(&bob.json(&["stat", "Records:/infected.txt"])["id"]);
        let refused = get(&server, bob.token(), &format!("/files/{infected}/content"), 403);
        assert_eq!(refused["error"]["reason"], "infected");

        // The other file denied a user who has since been deleted.
        let link = text(&stored["level_6"]["link"]);
        let listed = get(&server, "", &format!("/external/{link}/items"), 200);
        assert_eq!(json!([listed["total"], listed["items"][0]["name"]]), json!([1, "shown.txt"]));

        assert_eq!(get(&server, "", "/external/ImportedToken15/content", 200), "shown\n");
        assert!(sign_in_for_tokens(&server, "ivy", "cafe\u{301}")["access_token"].is_string());
    }
}

/// Signs in with a released second factor, and has a released webhook sign a request.
fn use_credentials(server: &Server, admin: &str, sealed: &Value) {
    sign_in_with_code(server, &text(&sealed["user"]), sealed);
    let (receiver, webhook) = (Receiver::start("127.0.0.1"), text(&sealed["webhook"]));
    call(server, admin, &format!("PATCH /webhooks/{webhook}"), &json!({"url": receiver.url}), 200);
    call(server, admin, &format!("POST /webhooks/{webhook}/test"), &Value::Null, 200);
    let request = receiver.requests().pop().expect("the test event");
    let key = hmac::Key::new(hmac::HMAC_SHA256, text(&sealed["signing_key"]).as_bytes());
    let signature = hmac::sign(&key, request.body.as_bytes());
    let signature = node_base::Sha256(signature.as_ref().try_into().expect("32 bytes"));
    assert_eq!(request.headers["x-scaidrive-signature"], format!("sha256={signature}"));
}

#[test]
fn released_credentials_work_from_data_directories_backups_and_archives() {
    let sources = ["data", "backups", "encrypted/data", "encrypted/backups", "tenant"];
    let cases = releases_since("1.0.0").iter().flat_map(|it| sources.map(|source| (it, source)));
    for (release, source) in cases {
        eprintln!("{source} of {release}");
        let (home, _) = unpack(release);
        let (from, is_encrypted) = (path(&home, source), source.starts_with("encrypted"));
        let mut start = match source.ends_with("data") {
            true => Start::at(Path::new(&from)).without_search(),
            false => crate::cluster::node(home.path(), 9).without_search(),
        };
        start.environment.push(("SCAIDRIVE_EGRESS_ALLOW".to_owned(), "127.0.0.1".to_owned()));
        let start = if is_encrypted { with_key(start, &home) } else { start };
        if source.ends_with("backups") {
            let key = path(&home, "encrypted/recovery.key");
            let restore = ["restore", "--from", &from, "--recovery-key-file", &key];
            succeeded(&start.form(&restore[..if is_encrypted { 5 } else { 3 }]));
        }
        let server = start.ready();
        let newest = u64::from(node_base::LEVELS.newest);
        wait("the level has risen", || server.status()["cluster"]["level"] == newest);
        let mut token = vec!["token", "--user", "admin@scaidrive.local"];
        if source == "tenant" {
            import_tenant(&server, &home);
            token.push("--tenant=moved");
        } else if source.ends_with("backups") {
            server.command(&["resume", "all"]);
        }
        let (admin, stored) = (server.command(&token), stored_credentials(&home));
        use_credentials(&server, admin.trim(), &stored["level_6"]["sealed"]);
        if is_encrypted || source == "tenant" {
            use_credentials(&server, admin.trim(), &stored["level_6"]["sealed_with_key_file"]);
        }
    }
}
