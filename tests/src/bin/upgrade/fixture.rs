//! Writes the archive of a release that `tests/tests/released.rs` opens.
//!
//! | Path | Content |
//! |---|---|
//! | `responses.ndjson` | what the release returned for the sample |
//! | `expiring.ndjson`, `credentials.json` | responses and tokens that hold at `written_at` |
//! | `data/`, `backups/` | the sample's data directory and backup |
//! | `recovery.key` | the key of that backup, after release 1.0.0 |
//! | `encrypted/` | the same after encryption was turned on, with all its key files |
//! | `tenant/`, `tenant.key` | the sample as a tenant archive |
//! | `synced/`, `state.redb` | a folder of `scaidrive sync` and its state |
//! | `interrupted/` | the same with held deletions and an open intent |
//! | `desktop/` | a home folder of the desktop app, without the sign-in, which would expire |
//! | `account/` | the same with an account folder |

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::UNIX_EPOCH;

use serde_json::{Value, json};
use tests::{Client, Server, Start, sign_in};
use tokio::task::block_in_place;

use crate::desktop::{self, APP_FOLDER, Desktop, text};
use crate::sample::{self, ADMIN, ANN};
use crate::stored::run;
use crate::{level_4, level_5, level_6};

pub(crate) const STATES: &str = ".local/state/scaidrive/sync";
/// Without this variable, clients store the host name.
const DEVICE_VARIABLE: &str = "SCAIDRIVE_DEVICE";

/// Each node is restarted and then killed, so that a later version has to read stored tables and
/// replay the end of the log.
pub(crate) async fn write(released: &Path, archive: &Path) {
    let device =
        std::env::var(DEVICE_VARIABLE).expect("`cargo xtask upgrade` sets SCAIDRIVE_DEVICE");
    let home = tempfile::tempdir().expect("a temporary folder");
    let home = home.path();
    let start = node(released, &home.join("data"));
    let server = start.ready();
    let paused_key = level_5::prepare_tenant(&server).await;
    level_6::prepare_tenant(&server).await;
    let sealed = level_6::store_credentials(&server, "tom@example.com").await;
    let mut recording = sample::store(&server, released).await;
    sample::store_level_3(&server, &mut recording).await;
    let projects = level_4::store(&server, released, &mut recording).await;
    level_5::store(&server, released, &mut recording).await;
    let marked_link = level_6::store(&server, released, &mut recording).await;
    recording.save(&home.join("responses.ndjson"));
    write_client_state(&server, released, home);
    let interrupted = home.join("interrupted");
    block_in_place(|| level_6::write_interrupted_sync(&server, released, &interrupted));
    write_desktop_home(&server, released, &home.join("desktop"), &device);
    write_account_folder(&server, released, &home.join("account"), &device, &projects.bids);
    assert_eq!(server.stop(), Some(0));
    let server = start.ready();
    let requests = level_6::store_expiring(&server, released).await;
    let (mut expiring, mut credentials) = level_4::store_expiring(&server, &projects).await;
    for (user, path) in requests {
        assert!(expiring.record(&sign_in(&server, user), user, &path).await.is_object(), "{path}");
    }
    credentials["level_5"] = paused_key;
    credentials["level_5"]["link"] =
        level_5::store_expiring(&server, released, &mut expiring).await;
    expiring.save(&home.join("expiring.ndjson"));
    // Fails if a later step has changed a recorded response.
    recording.compare(&server, |_| true).await;
    let backups = home.join("backups").display().to_string();
    // Release 1.0.0 takes no recovery key here, and later ones need it.
    if server.try_command(&["backup", "--to", &backups]).code != Some(0) {
        server.back_up(&backups);
    }
    server.kill();
    let with_key_file = write_encrypted(released, home).await;
    credentials["level_6"] =
        json!({ "link": marked_link, "sealed": sealed, "sealed_with_key_file": with_key_file });
    credentials["written_at"] = json!(UNIX_EPOCH.elapsed().expect("a time after 1970").as_secs());
    fs::write(home.join("credentials.json"), credentials.to_string()).expect("a writable folder");
    let mut tar = Command::new("tar");
    tar.args(["--create", "--gzip", "--sort=name", "--owner=0", "--group=0", "--numeric-owner"]);
    tar.args(["--exclude=first-sign-in", "--warning=no-file-ignored", "--file"]).arg(archive);
    run(tar.arg(".").current_dir(home));
}

/// The node accepts a webhook on loopback.
fn node(released: &Path, data: &Path) -> Start {
    let mut start = Start::at(data).with_binaries(released);
    start.environment.push(("SCAIDRIVE_EGRESS_ALLOW".to_owned(), "127.0.0.1".to_owned()));
    start
}

/// Copies `paths` below `from` to the same paths below the new folder `to`.
fn copy(from: &Path, paths: &[&str], to: &Path) {
    fs::create_dir(to).expect("the folder is writable");
    run(Command::new("cp").args(["--archive", "--parents"]).args(paths).arg(to).current_dir(from));
}

fn write_client_state(server: &Server, released: &Path, home: &Path) {
    let (client, synced) = (Client::new(server, ANN).with_binaries(released), home.join("synced"));
    fs::create_dir(&synced).expect("the folder is writable");
    client.run(&["sync", &synced.display().to_string(), "Sample", "--once"]);
    let states = fs::read_dir(client.path(STATES)).expect("a state folder");
    let mut states = states.map(|entry| entry.expect("an entry").path());
    let state = states.find(|path| path.extension().is_some_and(|it| it == "redb"));
    fs::copy(state.expect("a state"), home.join("state.redb")).expect("a copy");
}

fn start_desktop(server: &Server, released: &Path, device: &str) -> (Client, Desktop) {
    let client = Client::new(server, ANN).with_binaries(released);
    client.run(&["login", &server.url]);
    let program = released.join("scaidrive-desktop").display().to_string();
    let mut command = desktop::command(&program, client.home());
    command.args(["--background", "--no-tray"]).env(DEVICE_VARIABLE, device);
    let app = Desktop::spawn(client.home(), &mut command);
    app.wait_for("/account/user", ANN);
    (client, app)
}

/// Leaves an account folder that has the shared folder `shared`. All shares are declined.
fn write_account_folder(server: &Server, released: &Path, to: &Path, device: &str, shared: &str) {
    let (client, app) = start_desktop(server, released, device);
    let shares = app.call("GET /api/shares", Value::Null);
    let ids = shares.as_array().expect("a list").iter().map(sample::id);
    let declined: Vec<&str> = ids.filter(|id| *id != shared).collect();
    let choice =
        json!({ "path": "~/ScaiDrive", "accept": [{ "id": shared }], "decline": declined });
    app.call("PUT /api/account-folder", choice);
    app.wait_for("/folders/0/status", "up_to_date");
    app.stop();
    copy(client.home(), &["ScaiDrive", STATES, &format!("{APP_FOLDER}/settings.json")], to);
}

/// Leaves changed preferences, and a paused folder with an excluded subfolder.
fn write_desktop_home(server: &Server, released: &Path, to: &Path, device: &str) {
    let (client, app) = start_desktop(server, released, device);
    let share = client.json(&["stat", "Sample:/notes.txt"])["share_id"].take();
    let folder = json!({ "path": "~/Sample", "share_id": share, "excluded": ["Übersicht"] });
    let id = text(&app.call("POST /api/folders", folder)["id"]);
    app.wait_for("/folders/0/status", "up_to_date");
    app.call(&format!("POST /api/folders/{id}/pause"), Value::Null);
    let preferences = json!({
        "upload_bytes_per_second": 5_000_000, "download_bytes_per_second": 9_000_000,
        "proxy": { "mode": "none" },
    });
    app.call("PUT /api/settings", preferences);
    app.stop();
    copy(client.home(), &["Sample", STATES, &format!("{APP_FOLDER}/settings.json")], to);
}

/// Encrypts a copy of the data directory, backs it up and exports its tenant. Returns the
/// credentials that it has added.
async fn write_encrypted(released: &Path, home: &Path) -> Value {
    let path = |name: &str| home.join(name).display().to_string();
    copy(home, &["data"], &home.join("encrypted"));
    let (key, recovery_key) = (path("encrypted/content.key"), path("encrypted/recovery.key"));
    run(Command::new(released.join("scaidrived")).args(["encryption", "new-key", &key]));
    let secrets_key = path("encrypted/secrets.key");
    fs::write(&secrets_key, "the key file of a fixture, with over 32 bytes").expect("writable");
    let mut start = node(released, &home.join("encrypted/data"));
    start.environment.push(("SCAIDRIVE_SECRETS_KEY_FILE".to_owned(), secrets_key));
    start.environment.push(("SCAIDRIVE_ENCRYPTION_KEY_FILE".to_owned(), key));
    let server = start.ready();
    server.command(&["encryption", "enable", "--recovery-key-file", &recovery_key, "--wait"]);
    assert_eq!(server.stop(), Some(0));
    let server = start.ready();
    let credentials = level_6::store_credentials(&server, "uma@example.com").await;
    server.command(&["backup", "--to", &path("encrypted/backups")]);
    let tenant = text(&sign_in(&server, ADMIN).json("/admin/tenant").await["id"]);
    let (to, key) = (path("tenant"), path("tenant.key"));
    fs::create_dir(&to).expect("the folder is writable");
    server.command(&["tenant", "export", &tenant, "--to", &to, "--key-file", &key]);
    server.kill();
    credentials
}
