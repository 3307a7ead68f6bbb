//! Sync clients skip a file that the server withholds, and delete nothing.
//!
//! Set `SCAIDRIVE_TEST_RELEASED_CLIENT` to the folder of a released `scaidrive` to test it too.

use std::collections::BTreeMap;
use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde_json::Value::Null;
use serde_json::{Value, json};
use tests::{Clamd, Client, Ran, wait, wait_until_scanned};

use crate::desktop::harness::{Desktop, Setup, text};
use crate::identity::call;
use crate::random_bytes;

pub(super) const BOB: &str = "bob@example.com";
const INFECTED: &str = "folder5/file55.txt";
/// Synced files that get an infected version. The large one is downloaded in ranges.
const SMALL: &str = "folder1/file11.txt";
const LARGE: &str = "folder2/file22.txt";
const MESSAGE: &str = "The virus scanner found malware in this file";

/// File contents by path.
pub(super) type Files = BTreeMap<String, Vec<u8>>;

/// A server that scans, with Ann's share `Team`.
pub(super) struct Office {
    pub(super) ann: Setup,
    pub(super) share_id: String,
    pub(super) admin_token: String,
    pub(super) clamd: Clamd,
}

impl Office {
    pub(super) fn new(clamd: Clamd) -> Self {
        let ann = Setup::new();
        clamd.enable(&ann.server);
        ann.server.command(&["user", "add", "root@example.com", "--role", "tenant_admin"]);
        let admin_token = ann.server.token("root@example.com");
        Self { share_id: ann.share("Team"), ann, admin_token, clamd }
    }

    /// Uploads 100 files, of which one is infected. Returns the others.
    fn fill(&self) -> Files {
        let paths = (0..100).map(|number| format!("folder{}/file{number}.txt", number / 10));
        let mut files = Files::from_iter(paths.map(|path| (path.clone(), path.into_bytes())));
        files.insert(LARGE.to_owned(), random_bytes(3 << 20));
        files.insert(INFECTED.to_owned(), marked(b"new"));
        self.upload(&files);
        files.remove(INFECTED);
        files
    }

    /// Returns when the files have their verdicts.
    pub(super) fn upload(&self, files: &Files) {
        let source = tempfile::tempdir().expect("a temporary folder");
        files.iter().for_each(|(path, content)| write(source.path(), path, content));
        let tops = fs::read_dir(source.path()).expect("listed");
        let tops = Vec::from_iter(tops.map(|top| top.expect("an entry").path()));
        let tops = Vec::from_iter(tops.iter().map(|top| top.to_str().expect("UTF-8")));
        self.ann.client.run(&[&["put", "-r"], &tops[..], &["Team:/"]].concat());
        wait_until_scanned(&self.ann.server);
    }

    pub(super) fn put(&self, path: &str, content: &[u8]) {
        self.upload(&Files::from([(path.to_owned(), content.to_vec())]));
    }

    pub(super) fn stat(&self, path: &str) -> Value {
        self.ann.client.json(&["stat", &format!("Team:/{path}")])
    }

    /// Returns the current version of each file in the share, and checks that its trash is empty.
    fn versions(&self) -> BTreeMap<String, String> {
        let mut versions = BTreeMap::new();
        for number in 0..10 {
            let folder = format!("Team:/folder{number}");
            for line in self.ann.client.run(&["ls", &folder, "--json"]).output.lines() {
                let file: Value = serde_json::from_str(line).expect("JSON");
                versions.insert(text(&file["path"]), text(&file["version_id"]));
            }
        }
        assert_eq!(self.ann.client.run(&["trash", "Team", "--json"]).output, "");
        versions
    }

    pub(super) fn release(&self, path: &str, version: u32) {
        let id = text(&self.stat(path)["id"]);
        let request = format!("PUT /admin/antivirus/files/{id}/versions/{version}/release");
        call(&self.ann.server, &self.admin_token, &request, &Null, 204);
    }

    pub(super) fn set_policy(&self, unscanned_files: &str) {
        let policy = json!({"unscanned_files": unscanned_files});
        call(&self.ann.server, &self.admin_token, "PUT /admin/antivirus/policy", &policy, 200);
    }

    /// Returns a member of the share.
    pub(super) fn bob(&self) -> Client {
        let bob = Client::new(&self.ann.server, BOB);
        self.ann.client.run(&["share", "add", "Team", BOB]);
        bob
    }

    /// Returns how many requests the server has refused with status 403.
    fn count_refusals(&self) -> u64 {
        let address = text(&self.ann.server.ready["metrics_listen"]);
        let mut stream = TcpStream::connect(address).expect("it listens");
        stream.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").expect("sent");
        let mut metrics = String::new();
        stream.read_to_string(&mut metrics).expect("text");
        let requests = metrics.lines().filter(|line| line.starts_with("scaidrive_requests_total"));
        let refused = requests.filter(|line| line.contains("status=\"403\""));
        refused.filter_map(|line| line.rsplit(' ').next()?.parse::<u64>().ok()).sum()
    }
}

pub(super) fn marked(content: &[u8]) -> Vec<u8> {
    [content, Clamd::MARKER.as_bytes()].concat()
}

pub(super) fn write(root: &Path, path: &str, content: &[u8]) {
    let path = root.join(path);
    fs::create_dir_all(path.parent().expect("a parent")).expect("created");
    fs::write(path, content).expect("written");
}

/// Returns all files below `root`, including hidden ones.
pub(super) fn read_all(root: &Path) -> Files {
    let (mut files, mut folders) = (Files::new(), vec![root.to_owned()]);
    while let Some(folder) = folders.pop() {
        for path in fs::read_dir(folder).expect("listed").map(|it| it.expect("an entry").path()) {
            if path.is_dir() {
                folders.push(path);
            } else {
                let name = path.strip_prefix(root).expect("below the root").display().to_string();
                files.insert(name, fs::read(&path).expect("read"));
            }
        }
    }
    files
}

#[track_caller]
pub(super) fn assert_same(found: &Files, expected: &Files) {
    let paths = found.keys().chain(expected.keys());
    let differing = Vec::from_iter(paths.filter(|path| found.get(*path) != expected.get(*path)));
    assert!(differing.is_empty(), "these files differ: {differing:?}");
}

/// A client that syncs `Team` with the folder `root`.
struct Device<'a> {
    root: PathBuf,
    sync: Box<dyn Fn() -> Ran + 'a>,
    /// The client of 0.5.0 keeps the hidden file of a refused download.
    keeps_parts: bool,
    /// It moves an infected file to its local trash.
    sets_aside: bool,
}

impl Device<'_> {
    fn files(&self) -> Files {
        let mut files = read_all(&self.root);
        files.retain(|path, _| !(self.keeps_parts && path.contains("/.")));
        files
    }

    /// Syncs twice, because a client would take a missing file for a deletion only the second time.
    #[track_caller]
    fn check_sync(&self, office: &Office, expected: &Files) {
        let before = office.versions();
        let ran = (self.sync)();
        let log = format!("{}{}", ran.output, ran.errors);
        assert!(ran.code != Some(0) && log.contains(MESSAGE), "{:?}: {log}", ran.code);
        assert_same(&self.files(), expected);
        (self.sync)();
        assert_same(&self.files(), expected);
        assert_eq!(office.versions(), before);
    }
}

/// Leaves [`INFECTED`] withheld.
fn check_one_infected_among_100(office: &Office, device: &Device<'_>) {
    let mut files = office.fill();
    assert_eq!((files.len(), office.versions().len()), (99, 100));
    device.check_sync(office, &files);

    // The device keeps its last good copies, and still gets other changes.
    let mut changes =
        Files::from([SMALL, LARGE].map(|path| (path.to_owned(), marked(&files[path]))));
    for changed in [&mut changes, &mut files] {
        changed.insert("folder1/file12.txt".to_owned(), b"a clean edit".to_vec());
    }
    office.upload(&changes);
    device.check_sync(office, &files);

    // A restored version and a cleaned one end the refusals.
    office.ann.client.run(&["restore", &format!("Team:/{SMALL}"), "--version", "1"]);
    files.entry(LARGE.to_owned()).or_default().extend(b"cleaned");
    office.put(LARGE, &files[LARGE]);
    (device.sync)();
    assert_same(&device.files(), &files);

    // A device that keeps the infected version that it has uploaded can replace it.
    let contents = [marked(&files[LARGE]), [&files[LARGE][..], b" twice"].concat()];
    for content in contents.into_iter().skip(usize::from(device.sets_aside)) {
        write(&device.root, LARGE, &content);
        (device.sync)();
        wait_until_scanned(&office.ann.server);
        (device.sync)();
        assert_eq!(office.stat(LARGE)["size"], content.len());
        files.insert(LARGE.to_owned(), content);
        assert_same(&device.files(), &files);
    }
    office.ann.client.run(&["get", &format!("Team:/{LARGE}"), "large"]);
    assert!(fs::read(office.ann.client.path("large")).expect("read") == files[LARGE]);

    // An edit of the last good copy survives, under its own name or as a conflict copy.
    let edit = b"an edit of the last good copy".to_vec();
    office.put(SMALL, &marked(b"again"));
    let infected = office.stat(SMALL);
    write(&device.root, SMALL, &edit);
    (device.sync)();
    (device.sync)();
    assert!(device.files().values().any(|content| *content == edit));
    assert_eq!(office.versions()[&format!("/{SMALL}")], infected["version_id"]);
}

#[test]
fn sync_skips_one_infected_file_among_100_and_deletes_nothing() {
    let released = std::env::var_os("SCAIDRIVE_TEST_RELEASED_CLIENT").map(PathBuf::from);
    for binaries in [tests::binaries()].into_iter().chain(released) {
        eprintln!("testing the client in {}", binaries.display());
        let office = Office::new(Clamd::start());
        let bob = office.bob().with_binaries(&binaries);
        fs::create_dir(bob.path("Team")).expect("created");
        let sync = Box::new(|| bob.try_run(&["sync", "Team", "Team", "--once"]));
        let keeps_parts = binaries != tests::binaries();
        let device = Device { root: bob.path("Team"), sync, keeps_parts, sets_aside: !keeps_parts };
        check_one_infected_among_100(&office, &device);

        office.release(INFECTED, 1);
        assert_eq!((device.sync)().code, Some(3), "another file is still withheld");
        assert_eq!(device.files()[INFECTED], marked(b"new"));
        office.ann.client.run(&["restore", &format!("Team:/{SMALL}"), "--version", "1"]);
        assert_eq!((device.sync)().code, Some(0));
        assert_eq!(device.files()[SMALL], SMALL.as_bytes());
    }
}

#[test]
fn nextcloudcmd_skips_one_infected_file_among_100_and_deletes_nothing() {
    let office = Office::new(Clamd::start());
    let bob = office.bob();
    let password = text(&bob.json(&["app-password", "create", "test"])["secret"]);
    fs::create_dir(bob.path("nextcloud")).expect("created");
    let sync = Box::new(|| {
        let mut command = Command::new("nextcloudcmd");
        command.args(["--non-interactive", "--user", BOB, "--password", &password]);
        command.arg(bob.path("nextcloud")).arg(&office.ann.server.url);
        Ran::of(command.env("HOME", bob.home()).env("LC_ALL", "C.UTF-8").stdin(Stdio::null()))
    });
    let root = bob.path("nextcloud/Team");
    let device = Device { root, sync, keeps_parts: false, sets_aside: false };
    check_one_infected_among_100(&office, &device);
}

#[test]
fn get_downloads_the_other_files_and_status_names_the_infected_one() {
    let office = Office::new(Clamd::start());
    let (files, bob) = (office.fill(), office.bob());
    let ran = bob.try_run(&["get", "-r", "Team:/", "copy"]);
    assert!(
        ran.code == Some(3) && ran.errors.contains(&format!("{INFECTED}: {MESSAGE}")),
        "{ran:?}"
    );
    assert_same(&read_all(&bob.path("copy")), &files);

    office.put(LARGE, &marked(&files[LARGE]));
    let ran = bob.try_run(&["get", &format!("Team:/{LARGE}"), &format!("copy/{LARGE}")]);
    assert!(ran.code == Some(3) && ran.errors.contains(MESSAGE), "{ran:?}");
    assert_same(&read_all(&bob.path("copy")), &files);

    fs::create_dir(bob.path("synced")).expect("created");
    assert_eq!(bob.try_run(&["sync", "synced", "Team:/folder5", "--once"]).code, Some(3));
    let items = bob.json(&["status"])["folders"][0]["items"].clone();
    assert!(items[0]["path"] == "file55.txt" && items[1].is_null(), "{items}");
    assert_eq!(items[0]["cause"], "infected");
    let status = bob.run(&["status"]).output;
    assert!(status.contains(&format!("not synced file55.txt: {MESSAGE}")), "{status}");
}

/// Waits until the app lists exactly one file as not synced. Returns the app's state.
fn wait_for_skipped(app: &Desktop, path: &str, cause: &str) -> Value {
    app.wait_until(&format!("{path} is listed as {cause}"), |state| {
        let skipped = &state["folders"][0]["skipped"];
        skipped[0]["path"] == path && skipped[0]["cause"] == cause && skipped[1].is_null()
    })
}

#[test]
fn a_running_sync_asks_once_for_an_infected_file_and_fetches_it_after_its_release() {
    let office = Office::new(Clamd::start());
    let ann = &office.ann;
    office.put("bad.txt", Clamd::marked("bad").as_bytes());
    let app = Desktop::start(ann.client.home());
    app.add_folder("Team", &office.share_id);
    let state = wait_for_skipped(&app, "bad.txt", "infected");
    assert!(text(&state["alerts"][0]["text"]).contains(&format!("bad.txt: {MESSAGE}")), "{state}");
    ann.put("Team:/good.txt", "good");
    ann.wait_for_local("Team/good.txt", "good");
    assert_eq!(office.count_refusals(), 1);

    office.release("bad.txt", 1);
    ann.wait_for_local("Team/bad.txt", &Clamd::marked("bad"));
    app.wait_for("/folders/0/skipped", json!([]));
}

#[test]
fn the_app_follows_the_verdicts_and_the_policy_for_files_that_are_not_scanned() {
    let mut office = Office::new(Clamd::with_settings(&["MaxFileSize 1M"]));
    office.set_policy("refuse");
    let app = Desktop::start(office.ann.client.home());
    app.add_folder("Team", &office.share_id);

    office.clamd.kill();
    office.ann.put("Team:/waits.txt", &Clamd::marked("waits"));
    let state = wait_for_skipped(&app, "waits.txt", "not_scanned");
    assert_eq!(state["alerts"], json!([]), "a scan that is pending needs no decision");
    office.clamd.restart();
    wait_for_skipped(&app, "waits.txt", "infected");
    office.ann.client.run(&["rm", "Team:/waits.txt"]);
    app.wait_for("/folders/0/skipped", json!([]));

    let large = random_bytes(2 << 20);
    office.put("large.bin", &large);
    wait_for_skipped(&app, "large.bin", "not_scanned");
    office.set_policy("allow");
    let local = office.ann.client.path("Team/large.bin");
    wait("the file arrives", || fs::read(&local).is_ok_and(|content| content == large));
}

#[test]
fn keeping_ones_own_copy_replaces_an_infected_version() {
    let office = Office::new(Clamd::start());
    let ann = &office.ann;
    office.put("a.txt", b"clean");
    let id = office.stat("a.txt")["id"].clone();
    let app = Desktop::start(ann.client.home());
    let route = format!("POST /api/folders/{}/conflicts", app.add_folder("Team", &office.share_id));
    ann.wait_for_local("Team/a.txt", "clean");
    app.call("POST /api/pause", Null);
    app.wait_for("/folders/0/status", "paused");
    office.put("a.txt", &marked(b"theirs"));
    ann.write("Team/a.txt", "mine");
    app.call("POST /api/resume", Null);

    let copy = app.wait_for_conflict(0, "a.txt")["folders"][0]["conflicts"][0]["copy"].clone();
    app.call(&route, json!({"copy": copy, "keep": "copy"}));
    wait("the edit is the third version", || office.stat("a.txt")["version"] == 3);
    ann.wait_for_remote("Team:/a.txt", "mine");
    app.wait_for("/folders/0/conflicts", json!([]));
    assert_eq!(office.stat("a.txt")["id"], id);
}
