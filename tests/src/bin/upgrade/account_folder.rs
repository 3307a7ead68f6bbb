//! This build's desktop app on the account folder of the released one.
//!
//! One computer has uploaded the files, and another has downloaded them. Both have an exclusion and
//! unsent changes. The first starts this build normally, and the second is killed again and again.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant, UNIX_EPOCH};

use serde_json::Value::Null;
use serde_json::{Value, json};
use tests::tree::{self, Tree, differences, digest};
use tests::{Client, Server, Start, sign_in};

use crate::desktop::{Desktop, command, text};
use crate::sample::ANN;

const SHARES: [&str; 3] = ["Design", "Legal", "Sales"];
const DEVICES: [&str; 2] = ["undisturbed", "killed"];
/// A folder of the first share.
const EXCLUDED: &str = "Archive";
const FILE_BYTES_MAX: u64 = 4 << 20;
/// How long the app runs before each kill.
const KILL_AFTER_MS: [u64; 14] =
    [10, 20, 35, 50, 75, 110, 160, 240, 360, 550, 800, 1_200, 2_000, 4_000];
const SYNC_TIMEOUT: Duration = Duration::from_secs(3_600);

struct Computer {
    name: &'static str,
    client: Client,
}

impl Computer {
    fn root(&self, share: &str) -> PathBuf {
        self.client.path("ScaiDrive").join(share)
    }

    fn command(&self, binaries: &Path) -> Command {
        let program = binaries.join("scaidrive-desktop");
        let mut app = command(&program.to_string_lossy(), self.client.home());
        app.args(["--background", "--no-tray"]).env("SCAIDRIVE_DEVICE", self.name);
        app
    }

    fn start(&self, binaries: &Path) -> Desktop {
        Desktop::spawn(self.client.home(), &mut self.command(binaries))
    }

    fn turn_on(&self, released: &Path) -> Desktop {
        let app = self.start(released);
        let shares = app.call("GET /api/shares", Null);
        app.call("PUT /api/account-folder", json!({"path": "~/ScaiDrive", "accept": shares}));
        wait_until_synced(&app);
        app
    }

    fn exclude_and_stop(&self, app: Desktop) {
        let state = wait_until_synced(&app);
        let route = format!("PUT /api/folders/{}/selection", text(&state["folders"][0]["id"]));
        app.call(&route, json!({"excluded": [EXCLUDED]}));
        tests::wait("the folder is excluded", || !self.root(SHARES[0]).join(EXCLUDED).exists());
        wait_until_synced(&app);
        app.stop();
    }

    /// Makes four changes on the disk, and the same in `expected`.
    fn change(&self, share: &str, expected: &mut Tree) {
        let (root, path) = (self.root(share), |name| Path::new(self.name).join(name));
        for name in ["edited", "new"] {
            let content = format!("{name} in {share} on {}", self.name);
            write(&root.join(path(name)), &content);
            expected.insert(path(name), Some(digest(content.as_bytes())));
        }
        fs::rename(root.join(path("moved")), root.join(path("renamed"))).expect("renamed");
        let moved = expected.remove(&path("moved")).expect("it was synced");
        expected.insert(path("renamed"), moved);
        fs::remove_file(root.join(path("deleted"))).expect("removed");
        expected.remove(&path("deleted"));
    }

    /// A file that is downloaded again gets another inode.
    fn inodes(&self) -> BTreeMap<PathBuf, u64> {
        let paths = SHARES.iter().flat_map(|share| tree::walk(&self.root(share).join("files")));
        paths.map(|path| (path.clone(), fs::metadata(path).expect("listed").ino())).collect()
    }
}

fn write(path: &Path, content: impl AsRef<[u8]>) {
    fs::create_dir_all(path.parent().expect("a folder")).expect("writable");
    fs::write(path, content).expect("writable");
}

fn wait_until_synced(app: &Desktop) -> Value {
    let started = Instant::now();
    loop {
        let state = app.state();
        let folders = state["folders"].as_array().expect("a list");
        if folders.len() > SHARES.len() && folders.iter().all(|it| it["status"] == "up_to_date") {
            return state;
        }
        let has_failed = folders.iter().any(|it| it["status"] == "failed");
        assert!(!has_failed && started.elapsed() < SYNC_TIMEOUT, "{state:#}\n{}", app.log());
        std::thread::sleep(Duration::from_millis(250));
    }
}

/// Copies `count` files from all over `source` into the shares. It follows no link.
fn copy_files(source: &Path, count: usize, computer: &Computer) {
    let (mut files, mut folders) = (Vec::new(), vec![source.to_owned()]);
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
            let Ok(found) = entry.metadata() else { continue };
            if found.is_dir() {
                folders.push(entry.path());
            } else if found.is_file() && found.len() <= FILE_BYTES_MAX && found.mode() & 4 != 0 {
                files.push(entry.path());
            }
        }
    }
    files.sort();
    let count = count.min(files.len());
    assert!(count > 0, "{} has no files", source.display());
    for at in 0..count {
        let file = &files[at * files.len() / count];
        let root = computer.root(SHARES[at * SHARES.len() / count]).join("files");
        let copy = root.join(file.strip_prefix(source).expect("it is below the source"));
        fs::create_dir_all(copy.parent().expect("a folder")).expect("writable");
        fs::copy(file, copy).expect("the source is readable");
    }
}

pub(crate) async fn check(released: &Path, source: &Path, count: usize) {
    let home = tempfile::tempdir().expect("a temporary folder");
    let start = Start::at(&home.path().join("data")).without_search();
    let server = start.clone().with_binaries(released).ready();
    let [first, second] = DEVICES.map(|name| {
        let client = Client::new(&server, ANN).with_binaries(released).with_device(name);
        client.run(&["login", &server.url]);
        Computer { name, client }
    });
    let ids = SHARES.map(|name| {
        text(&first.client.json(&["share", "create", name, "--name-policy", "any"])["id"])
    });
    first.turn_on(released).stop();
    copy_files(source, count, &first);
    write(&first.root(SHARES[0]).join(EXCLUDED).join("old"), "excluded");
    for folder in SHARES.iter().flat_map(|share| DEVICES.map(|it| first.root(share).join(it))) {
        for path in ["edited", "moved", "deleted", "obsolete"].map(|name| folder.join(name)) {
            write(&path, path.display().to_string());
        }
    }
    first.exclude_and_stop(first.start(released));
    second.exclude_and_stop(second.turn_on(released));
    let listen = server.url.trim_start_matches("http://").to_owned();
    assert_eq!(server.stop(), Some(0));

    let server = Start { listen, ..start }.ready();
    upgrade(&server, &ids, &first, &[]).await;
    upgrade(&server, &ids, &second, &KILL_AFTER_MS).await;
}

async fn upgrade(server: &Server, ids: &[String], computer: &Computer, kills: &[u64]) {
    let (api, name, mut before) = (sign_in(server, ANN), computer.name, Vec::new());
    for (share, id) in SHARES.into_iter().zip(ids) {
        // An app that ignored its state would upload it again.
        computer.client.run(&["rm", &format!("{id}:/{name}/obsolete")]);
        let mut expected = tree::listed(&api, id).await;
        let mut ignored = BTreeSet::from_iter(tree::local(&computer.root(share)).into_keys());
        ignored.retain(|path| path.starts_with("files") && !expected.contains_key(path));
        computer.change(share, &mut expected);
        before.push((share, id, api.latest_cursor(id).await, expected, ignored));
    }
    let binaries = std::path::absolute(tests::binaries()).expect("a path");
    let inodes = computer.inodes();
    let upgraded_ms = UNIX_EPOCH.elapsed().expect("a later time").as_millis();
    for millis in kills {
        let mut app = computer.command(&binaries).spawn().expect("the app starts");
        std::thread::sleep(Duration::from_millis(*millis));
        app.kill().expect("our child");
        assert_eq!(app.wait().expect("our child").code(), None, "the app ended by itself");
    }
    let (started, app) = (Instant::now(), computer.start(&binaries));
    let (state, seconds) = (wait_until_synced(&app), started.elapsed().as_secs_f64());
    app.stop();
    assert_eq!(state["alerts"], json!([]), "{state:#}");
    assert_eq!(state["folders"][0]["excluded"], json!([EXCLUDED]));
    // The activity also has what the released app did.
    let is_new = |it: &&Value| u128::from(it["time_ms"].as_u64().expect("a time")) >= upgraded_ms;
    let mut activity = state["activity"].as_array().expect("a list").iter().filter(is_new);
    assert!(!activity.any(|it| text(&it["path"]).starts_with("files")), "{state:#}");
    assert!(computer.inodes() == inodes, "unchanged files were replaced or removed");
    let mut files = 0;
    for (share, id, cursor, mut expected, ignored) in before {
        let changes = api.changes_since(id, &cursor).await;
        assert_eq!(changes.len(), 4, "{share} gets each unsent change once: {changes:#?}");
        let stored = tree::listed(&api, id).await;
        assert_eq!(differences(["expected", "server"], &expected, &stored), [""; 0]);
        let mut local = tree::local(&computer.root(share));
        local.retain(|path, _| !ignored.contains(path));
        expected.retain(|path, _| !path.starts_with(EXCLUDED));
        assert_eq!(differences(["expected", "computer"], &expected, &local), [""; 0]);
        files += stored.values().flatten().count();
    }
    println!(
        "desktop account with {files} files, {} kills: up to date after {seconds:.1} s, with no \
         conflict and only its 12 unsent changes sent",
        kills.len()
    );
}
