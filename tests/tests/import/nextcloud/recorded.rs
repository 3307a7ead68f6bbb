//! Recordings of a real Nextcloud 33, which are kept outside the repository.

use std::path::Path;
use std::process::Command;
use std::{env, fs};

use regex::Regex;
use serde_json::Value;

use super::installation::{Database, Installation, succeed};
use super::node::{Node, list};
use super::of_type;
use crate::identity::text;

/// The test run leaves these tests out unless this variable names the archive.
const ARCHIVE: &str = "SCAIDRIVE_TEST_NEXTCLOUD_RECORDINGS";
/// Each enabled user's id and display name.
const USERS: [(&str, &str); 7] = [
    ("admin", "admin"),
    ("ann", "Ann Archer"),
    ("bench", "bench"),
    ("bob", "Bob Müller"),
    ("cara@example.com", "Cara Chen"),
    ("Dan Doe", "Dan Doe"),
    ("newbie", "Never Signed In"),
];
/// Where bob keeps what he received from ann.
const MOUNTS: [(&str, &str); 4] = [
    ("Work/From Ann", "~/Projects"),
    ("Handbook (2)", "~/Handbook"),
    ("single.txt", "~/single.txt"),
    ("Finance", "Finance"),
];

/// Returns the user who asked, and the body of the response.
fn read_answer(recordings: &Path, name: &str) -> (&'static str, String) {
    let file = fs::read(recordings.join(format!("http/{name}.json"))).expect("a recording");
    let answer: Value = serde_json::from_slice(&file).expect("JSON");
    let user = USERS.iter().find(|user| answer["request"]["user"] == user.0).expect("a user");
    (user.1, text(&answer["response"]["body"]))
}

/// Compares access with the permissions in WebDAV listings, where a missing item means none.
fn check_listings(node: &Node, recordings: &Path) {
    let pattern = "(?s)<d:href>/remote.php/dav/files/[^/]+/([^<]*?)/?<.*?<oc:permissions>(\\w*)";
    let (entry, items) = (Regex::new(pattern).expect("a pattern"), node.items("Ann Archer"));
    let team = ["Finance", "Finance/Payroll", "Finance/Sealed", "Finance/report.txt"];
    let members = ["member", "allowed-and-denied", "acl-manager", "denied"];
    let listings = members.map(|name| format!("teamfolders/propfind-as-{name}"));
    for name in listings.iter().map(String::as_str).chain(["files/bob-depth-infinity"]) {
        let (user, body) = read_answer(recordings, name);
        let user = node.user(user);
        let mut unlisted = team.to_vec();
        for found in entry.captures_iter(&body) {
            let path = found[1].replace("%20", " ");
            let mounted = MOUNTS.iter().find(|mount| path.starts_with(mount.0));
            let Some((mount, target)) = mounted else { continue };
            let item = path.replacen(mount, target, 1);
            unlisted.retain(|other| *other != item);
            let access = node.access(&user, &items[&item]);
            // Of a mount point, the letters describe the mount and not the content.
            let own = if items[&item].starts_with("fil_") { ('W', 'w') } else { ('C', 'c') };
            let pairs = [('G', 'r'), ('R', 's'), own, ('D', 'd')];
            for (theirs, ours) in &pairs[..if path == *mount { 3 } else { 4 }] {
                assert_eq!(access.contains(*ours), found[2].contains(*theirs), "{name}: {item}");
            }
        }
        assert!(unlisted.len() <= 2, "{name}: {unlisted:?}");
        for item in unlisted {
            assert_eq!(node.access(&user, &items[item]), "", "{name}: {item}");
        }
    }
    let (cara, body) = read_answer(recordings, "shares/with-cara");
    let shares: Value = serde_json::from_str(&body).expect("JSON");
    let received = node.get_as(cara, "/users/me/shared-items");
    assert_eq!(list(&received["items"]).len(), list(&shares["ocs"]["data"]).len(), "{received}");
    let paths = ["~/Projects/Alpha", "~/empty.bin", "~/Handbook", "~/Projects"];
    assert_eq!(paths.map(|path| node.access(&node.user(cara), &items[path])), ["rwc", "r", "", ""]);
}

fn check_recordings(database: Database) {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let archive = env::var_os(ARCHIVE).unwrap_or_else(|| panic!("{ARCHIVE} is not set"));
    succeed(Command::new("tar").arg("-xf").arg(archive).arg("-C").arg(folder.path()));
    let recordings = folder.path().join("nextcloud-recordings");
    let scenario = ["recorded", recordings.to_str().expect("text")];
    let (installation, node) = (Installation::new(database, &scenario), Node::start());
    let records = installation.export(&[]);
    node.import(&installation);
    for (login, name) in USERS {
        let password = format!("{}-test-password", login.replace(' ', ""));
        assert_eq!(node.sign_in(login, &password), name);
    }
    let plan = &node.items("Ann Archer")["~/Projects/plan.txt"];
    assert_eq!(node.download("qdoAEqxyLFGDFFA", "link-test-password"), node.content(plan, 3));
    check_listings(&node, &recordings);
    // Share 18 is of folder 66, which is in the trash.
    assert!(!records.iter().any(|record| record["item"] == "66" || record["id"] == "66"));

    // The recordings went on with the end of share 20, for file 89, moved into the past.
    let table = recordings.join("db/oc_share.json");
    let rows = fs::read_to_string(&table).expect("a table").replace("2030-01-01T", "2020-01-01T");
    fs::write(&table, rows).expect("a file");
    installation.load(&scenario);
    assert!(!of_type(&installation.export(&[]), "grant").any(|grant| grant["item"] == "89"));
    node.import(&installation);
    let empty = &node.items("Ann Archer")["~/empty.bin"];
    assert_eq!(node.access(&node.user("Cara Chen"), empty), "");
}

#[test]
fn sqlite_needs_recordings() {
    check_recordings(Database::Sqlite);
}

#[test]
fn postgres_needs_recordings() {
    check_recordings(Database::Postgres);
}

#[test]
fn mariadb_needs_recordings() {
    check_recordings(Database::MariaDb);
}
