//! Imports from a directory, and through a real rclone from WebDAV and S3.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, UNIX_EPOCH};

use serde_json::{Value, json};
use tests::{Client, Ran, free_port, tree, wait};

use super::support::{ANN, Target, tree_of};

const HOST: &str = "127.0.0.1";
const CLOUD_DRIVES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/programs/serve_cloud_drives.py");
const KEY_ID: &str = "GK0123456789abcdef01234567";
const MAP: &str = "Folder;Owner;Share;Readers\r\nteam;;Sales;ann@example.org\r\n\
                   homes/ann;ann@example.org;;\r\n";

/// A server of another project, which ends when this is dropped.
struct Service(Child);

impl Service {
    fn start(command: &mut Command, port: u16) -> Self {
        let service = Self(command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap());
        wait("the source listens", || TcpStream::connect((HOST, port)).is_ok());
        service
    }
}

impl Drop for Service {
    fn drop(&mut self) {
        drop(self.0.kill());
        drop(self.0.wait());
    }
}

struct Site {
    target: Target,
    /// The files, also if a remote serves them or has a copy.
    source: PathBuf,
}

impl Site {
    fn new() -> Self {
        let target = Target::start();
        fs::write(target.operator.path("map.csv"), MAP).unwrap();
        let site = Self { source: target.operator.path("source"), target };
        let large: Vec<u8> = (0..5_u32 << 18).flat_map(u32::to_le_bytes).collect();
        site.write("team/plans/large.bin", &large);
        site.write("team/plans/medium.bin", &large[7..400_000]);
        site.write("team/empty", b"");
        let small = ["team/changed", "team/deleted", "team/#1 & 100%.txt", "homes/ann/café.txt"];
        for path in small.into_iter().chain(["team/sl／ash", "homes/bob/unmapped"]) {
            site.write(path, path.as_bytes());
        }
        site
    }

    /// Each size has its own modification time.
    fn write(&self, path: &str, content: &[u8]) {
        let path = self.source.join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, content).unwrap();
        let time = UNIX_EPOCH + Duration::from_secs(1_600_000_000 + content.len() as u64);
        File::open(path).unwrap().set_modified(time).unwrap();
    }

    fn configure_rclone(&self, settings: &str) {
        fs::create_dir_all(self.target.operator.path(".config/rclone")).unwrap();
        let config = self.target.operator.path(".config/rclone/rclone.conf");
        fs::write(config, format!("[old]\n{settings}\n")).unwrap();
    }

    fn rclone(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new("rclone");
        command.args(["--config", ".config/rclone/rclone.conf"]).args(arguments);
        command.current_dir(self.target.operator.home()).env_remove("AWS_CA_BUNDLE");
        command
    }

    fn export(&self, source: [&str; 2]) -> Ran {
        self.target.operator.run(&[
            "import",
            source[0],
            source[1],
            "--map=map.csv",
            "--output=manifest",
        ])
    }

    /// Returns the counts of the pass.
    fn import(&self) -> Value {
        let before = contents(&self.source);
        let summary =
            self.target.operator.json(&["import", "run", "manifest", "--journal=journal"]);
        assert_eq!(contents(&self.source), before);
        assert!(!self.target.operator.path("journal.work").exists());
        summary["counts"].clone()
    }

    fn assert_equal(&self) {
        let ann = Client::new(&self.target.server, ANN);
        let shares = ann.json(&["shares"])["shares"].clone();
        let personal = shares.as_array().unwrap().iter().find(|share| share["name"] != "Sales");
        let personal = format!("{}:/", personal.unwrap()["id"].as_str().unwrap());
        for (share, folder) in [("Sales:/", "team"), (&personal, "homes/ann")] {
            let copy = ann.path(folder);
            fs::create_dir_all(copy.parent().unwrap()).unwrap();
            ann.run(&["get", "-r", share, folder]);
            assert_eq!(contents(&copy), contents(&self.source.join(folder)), "{share}");
        }
    }

    /// `publish` copies the files to the source, if they are not the source itself.
    fn check_passes(&self, source: [&str; 2], recognises_moves: bool, publish: &dyn Fn()) {
        publish();
        assert!(self.export(source).errors.contains("homes/bob: no row of the map covers it"));
        self.import();
        self.assert_equal();

        self.export(source);
        assert_eq!(self.import()["bytes"].as_u64().unwrap_or(0), 0);

        let ann = Client::new(&self.target.server, ANN);
        let id = |path: &str| ann.json(&["stat", path])["id"].clone();
        let ids = [id("Sales:/changed"), id("Sales:/plans/medium.bin")];
        self.write("team/changed.new", b"saved");
        let path = |path: &str| self.source.join("team").join(path);
        fs::rename(path("changed.new"), path("changed")).unwrap();
        fs::rename(path("plans/medium.bin"), path("moved.bin")).unwrap();
        fs::remove_file(path("deleted")).unwrap();
        publish();
        self.export(source);
        let counts = self.import();
        self.assert_equal();
        assert_eq!(id("Sales:/changed"), ids[0]);
        if recognises_moves {
            assert_eq!((id("Sales:/moved.bin"), &counts["bytes"]), (ids[1].clone(), &5.into()));
        }
    }
}

/// Returns each file's digest and modification time, and `None` for each folder.
fn contents(root: &Path) -> BTreeMap<PathBuf, Option<(u64, std::time::SystemTime)>> {
    let time = |path: &Path| fs::metadata(root.join(path)).unwrap().modified().unwrap();
    let entries = tree::local(root).into_iter();
    entries.map(|(path, digest)| (path.clone(), digest.map(|it| (it, time(&path))))).collect()
}

#[test]
fn a_directory_arrives_and_later_passes_carry_its_changes() {
    let site = Site::new();
    fs::create_dir(site.source.join("team/empty folder")).unwrap();
    let has_birth_times = fs::metadata(&site.source).unwrap().created().is_ok();
    site.check_passes(["directory", "source"], has_birth_times, &|| ());

    // A renamed folder and a move to another share send nothing.
    fs::rename(site.source.join("team/plans"), site.source.join("team/old plans")).unwrap();
    fs::rename(site.source.join("team/moved.bin"), site.source.join("homes/ann/moved.bin"))
        .unwrap();
    site.export(["directory", "source"]);
    let bytes = site.import()["bytes"].as_u64().unwrap_or(0);
    assert!(bytes == 0 || !has_birth_times, "{bytes}");
    site.assert_equal();

    // Neither an emptied folder nor a removed row deletes anything.
    let (map, _) = MAP.split_once("homes").unwrap();
    fs::write(site.target.operator.path("map.csv"), map).unwrap();
    let away = site.target.operator.path("away");
    fs::rename(site.source.join("team"), &away).unwrap();
    fs::create_dir(site.source.join("team")).unwrap();
    assert!(site.export(["directory", "source"]).errors.contains("--allow-deletions"));
    site.import();
    fs::rename(&away, site.source.join("team")).unwrap();
    site.assert_equal();
}

#[test]
fn a_webdav_remote_arrives_and_later_passes_carry_its_changes() {
    let (site, port) = (Site::new(), free_port(HOST));
    site.configure_rclone(&format!("type = webdav\nurl = http://{HOST}:{port}"));
    let address = format!("--addr={HOST}:{port}");
    let serve = ["serve", "webdav", "source", "--read-only", "--dir-cache-time=0", &address];
    let _service = Service::start(&mut site.rclone(&serve), port);
    site.check_passes(["rclone", "old:"], false, &|| ());

    // A file that vanishes after the export stops nothing else.
    site.write("team/vanished", b"1");
    site.write("team/late", b"22");
    site.export(["rclone", "old:"]);
    fs::remove_file(site.source.join("team/vanished")).unwrap();
    fs::create_dir_all(site.target.operator.path("journal.work/staging/of a killed run")).unwrap();
    let ran = site.target.operator.try_run(&["import", "run", "manifest", "--journal=journal"]);
    assert_ne!(ran.code, Some(0));
    assert!((ran.output + &ran.errors).contains("vanished"));
    assert!(!site.target.operator.path("journal.work").exists());
    site.assert_equal();
}

/// `tests/run` installs Garage where it can, and requires it with `CI=true`.
#[test]
fn an_s3_remote_arrives_and_later_passes_carry_its_changes() {
    if Command::new("garage").arg("--version").output().is_err() {
        assert!(std::env::var("CI").as_deref() != Ok("true"), "garage is not on the PATH");
        return;
    }
    let (site, port, rpc, secret) =
        (Site::new(), free_port(HOST), free_port(HOST), "ab".repeat(32));
    let settings = format!(
        "metadata_dir = 'meta'\ndata_dir = 'objects'\ndb_engine = 'sqlite'\n\
         replication_factor = 1\nrpc_secret = '{secret}'\nrpc_bind_addr = '{HOST}:{rpc}'\n\
         rpc_public_addr = '{HOST}:{rpc}'\n[s3_api]\ns3_region = 'us-east-1'\n\
         api_bind_addr = '{HOST}:{port}'\n"
    );
    fs::write(site.target.operator.path("garage.toml"), settings).unwrap();
    let garage = |words: &str| {
        let mut command = Command::new("garage");
        command.args(["--config", "garage.toml"]).args(words.split(' '));
        command.current_dir(site.target.operator.home());
        command
    };
    let succeed = |mut command: Command| {
        let ran = Ran::of(&mut command);
        assert_eq!(ran.code, Some(0), "{command:?}: {}", ran.errors);
        ran.output
    };
    let _service = Service::start(&mut garage("server"), port);
    wait("Garage answers", || Ran::of(&mut garage("status")).code == Some(0));
    let node = succeed(garage("node id --quiet"));
    for words in [
        &format!("layout assign --zone a --capacity 1G {}", &node[..16]),
        "layout apply --version 1",
        &format!("key import --yes {KEY_ID} {secret}"),
        "bucket create files",
        &format!("bucket allow --read --write --key {KEY_ID} files"),
    ] {
        succeed(garage(words));
    }
    site.configure_rclone(&format!(
        "type = s3\nprovider = Other\nregion = us-east-1\nendpoint = http://{HOST}:{port}\n\
         access_key_id = {KEY_ID}\nsecret_access_key = {secret}\nno_check_bucket = true"
    ));
    let publish = || drop(succeed(site.rclone(&["sync", "source", "old:files"])));
    site.check_passes(["rclone", "old:files"], true, &publish);

    // A browser would save the text, and not the compressed bytes.
    fs::write(site.target.operator.path("page.txt"), "text").unwrap();
    let mut gzip = Command::new("gzip");
    gzip.arg("page.txt").current_dir(site.target.operator.home());
    succeed(gzip);
    let header = "--header-upload=Content-Encoding: gzip";
    succeed(site.rclone(&["copyto", header, "page.txt.gz", "old:files/team/page.txt"]));
    site.export(["rclone", "old:files"]);
    site.import();
    assert_eq!(site.target.operator.run(&["cat", "Sales:/page.txt"]).output, "text");
}

#[test]
fn shortcuts_forms_and_notebooks_are_reported_and_not_copied() {
    let token = r#"token = {"access_token": "none", "expiry": "2100-01-01T00:00:00Z"}"#;
    let [menu, minutes] = [("plans/menu.txt", "menu"), ("Minutes.docx", "minutes")];
    let hidden = ["team/Broken", "team/Salaries", "team/plans/Loop", "team/plans/Pay"];
    let hidden = [&hidden[..], &["team/plans/Poll"]].concat();
    for (settings, files, hidden) in [
        ("type = drive", &[menu, minutes][..], &hidden[..]),
        ("type = onedrive\ndrive_id = d\ndrive_type = business", &[menu], &["team/plans/Notebook"]),
    ] {
        let (site, port) = (Site::new(), free_port(HOST));
        let operator = &site.target.operator;
        site.configure_rclone(&format!("{settings}\n{token}"));
        let key = "req -x509 -newkey ed25519 -nodes -subj /CN=drive -keyout key -out certificate";
        Ran::of(Command::new("openssl").args(key.split(' ')).current_dir(operator.home()));
        let mut serve = Command::new("python3");
        serve.args([CLOUD_DRIVES, &port.to_string(), "certificate", "key"]);
        let _service = Service::start(serve.current_dir(operator.home()), port);
        for words in ["rclone old: --map=map.csv --output=manifest", "run manifest --report=out"] {
            let mut command = operator.command(&["import"]);
            command.args(words.split(' ')).env("HTTPS_PROXY", format!("http://{HOST}:{port}"));
            let ran = Ran::of(command.env("RCLONE_NO_CHECK_CERTIFICATE", "true"));
            assert_eq!(ran.code, Some(0), "{ran:?}");
        }
        assert_eq!(site.target.tree("Sales"), tree_of(&[files, &[("plans/", "")]].concat()));
        let report = fs::read_to_string(operator.path("out/report.csv")).unwrap();
        let paths = report.lines().filter_map(|line| line.split(',').nth(1));
        assert_eq!(Vec::from_iter(paths.filter(|it| it.starts_with("team/"))), hidden, "{report}");
    }
}

#[test]
fn names_that_a_list_of_files_cannot_hold_keep_their_own_content() {
    let site = Site::new();
    let long = "x".repeat(250);
    for name in [" leading", "trailing ", "new\nline", "-flag", "[a]*", "A/b", "a/B", &long] {
        site.write(&format!("team/odd/{name}"), name.as_bytes());
    }
    site.configure_rclone("type = local");
    site.export(["rclone", "old:source"]);
    site.import();
    let digests = |tree: tree::Tree| tree.into_values().flatten().collect::<BTreeSet<_>>();
    assert_eq!(digests(site.target.tree("Sales")), digests(tree::local(&site.source.join("team"))));
}

#[test]
fn content_arrives_over_webdav_and_a_refused_password_stops_only_its_files() {
    let (site, port) = (Site::new(), free_port(HOST));
    let (operator, address) = (&site.target.operator, format!("--addr={HOST}:{port}"));
    site.configure_rclone("type = local");
    let serve = ["serve", "webdav", "source", "--user=Ann Lee", "--pass=secret-1", &address];
    let _service = Service::start(&mut site.rclone(&serve), port);
    site.export(["directory", "source"]);
    let (url, credentials) = (format!("http://{HOST}:{port}"), operator.path("credentials"));
    let over_webdav = |line: &str| {
        let mut record: Value = serde_json::from_str(line).unwrap();
        if let Some(path) = record["content"].as_str() {
            let user = if path.starts_with("team/") { "Ann Lee" } else { "bob" };
            record["content"] = json!({"user": user, "path": path});
        } else if record["type"] == "manifest" {
            record["content"] = json!({"kind": "webdav", "url": url, "credentials": credentials});
        }
        format!("{record}\n")
    };
    let manifest = fs::read_to_string(operator.path("manifest")).unwrap();
    fs::write(operator.path("manifest"), String::from_iter(manifest.lines().map(over_webdav)))
        .unwrap();
    fs::write(&credentials, "Ann Lee:secret-1\nbob:secret-2\n").unwrap();
    for flags in [&["--dry-run"][..], &[]] {
        let ran =
            operator.try_run(&[&["import", "run", "manifest", "--report=out"], flags].concat());
        let report = fs::read_to_string(operator.path("out/report.csv")).unwrap();
        assert!(ran.code == Some(1) && report.contains("refuses the password of bob"), "{ran:?}");
        assert!(!format!("{ran:?}{report}").contains("secret-"));
    }
    assert_eq!(site.target.tree("Sales"), tree::local(&site.source.join("team")));
}
