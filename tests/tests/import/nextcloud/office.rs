//! An installation with all columns of Nextcloud 33, and with the rows that it adds by itself.

use std::collections::BTreeSet;

use serde_json::Value;

use super::installation::{Database, Installation};
use super::node::{Node, list};
use super::of_type;
use crate::identity::text;

/// Each user's id and display name.
const USERS: [(&str, &str); 6] = [
    ("admin", "admin"),
    ("ann", "Ann Archer"),
    ("bob", "Bob Müller"),
    ("cara@example.com", "Cara Chen"),
    ("Dan Doe", "Dan Doe"),
    ("newbie", "Never Signed In"),
];
const MEMBERS: [&str; 4] = ["Ann Archer", "Bob Müller", "Cara Chen", "Dan Doe"];
/// The `oc:permissions` that Nextcloud 33.0.2 listed over WebDAV for each of [`MEMBERS`], with the
/// groups and rules of `office.php`. An item without letters was missing from the listing.
const TEAM_FOLDER: [(&str, [&str; 4]); 4] = [
    ("Finance", ["RMGDNVCK", "RMGDNVCK", "RMGDNVCK", "MG"]),
    ("Finance/Payroll", ["RMGDNVCK", "RMGNVCK", "RMGNVCK", ""]),
    ("Finance/Sealed", ["", "", "", ""]),
    ("Finance/report.txt", ["RMGDNVW", "RMGDNVW", "RMGDNVW", "MG"]),
];
/// The same for what Bob reaches through Ann's shares, and below a rule.
const BOB: [(&str, &str); 8] = [
    ("~/Projects", "SRGDNVCK"),
    ("~/Projects/Alpha", "SRGDNVCK"),
    ("~/Projects/Alpha/budget.csv", "SRGDNVW"),
    ("~/Projects/plan.txt", "SRGDNVW"),
    ("~/Handbook", "SGDNVCK"),
    ("~/Handbook/rules.md", "SGDNVW"),
    ("~/single.txt", "SRGDNVW"),
    ("Finance/Payroll/2026.csv", "RMGNVW"),
];
/// Of these, the letter `D` describes the mount and not the content.
const MOUNT_POINTS: [&str; 4] = ["Finance", "~/Projects", "~/Handbook", "~/single.txt"];

fn check_access(node: &Node) {
    let items = node.items("Ann Archer");
    let check = |user: &str, path: &str, listed: &str| {
        let access = node.access(&node.user(user), &items[path]);
        let own = if items[path].starts_with("fil_") { ('W', 'w') } else { ('C', 'c') };
        let pairs = [('G', 'r'), ('R', 's'), own, ('D', 'd')];
        for (theirs, ours) in &pairs[..if MOUNT_POINTS.contains(&path) { 3 } else { 4 }] {
            assert_eq!(access.contains(*ours), listed.contains(*theirs), "{user}: {path}");
        }
        assert_eq!(access.is_empty(), listed.is_empty(), "{user}: {path}");
    };
    for (path, listings) in TEAM_FOLDER {
        for (user, listed) in MEMBERS.into_iter().zip(listings) {
            check(user, path, listed);
        }
    }
    for (path, listed) in BOB {
        check("Bob Müller", path, listed);
    }
    let received = node.get_as("Cara Chen", "/users/me/shared-items");
    assert_eq!(list(&received["items"]).len(), 2, "{received}");
    let cara = node.user("Cara Chen");
    let paths = ["~/Projects/Alpha", "~/empty.bin", "~/Handbook", "~/Projects"];
    assert_eq!(paths.map(|path| node.access(&cara, &items[path])), ["rwc", "r", "", ""]);
}

/// Lists the files and folders that have a grant. Any other item appears with its id.
fn list_shared(records: &[Value]) -> String {
    let mut names = BTreeSet::new();
    for grant in of_type(records, "grant") {
        let mut items = of_type(records, "folder").chain(of_type(records, "file"));
        let item = items.find(|item| item["id"] == grant["item"]);
        names.insert(text(item.map_or(&grant["item"], |item| &item["name"])));
    }
    Vec::from_iter(names).join(" ")
}

fn check_office(database: Database) {
    let (installation, node) = (Installation::new(database, &["office"]), Node::start());
    let records = installation.export(&[]);
    // The share of the folder in the trash is not among them.
    assert_eq!(list_shared(&records), "Alpha Handbook Projects empty.bin single.txt team:1");
    node.import(&installation);
    for (login, name) in USERS {
        let password = format!("{}-test-password", login.replace(' ', ""));
        assert_eq!(node.sign_in(login, &password), name);
    }
    let items = node.items("Ann Archer");
    assert_eq!(node.content(&items["~/Projects/plan.txt"], 3), "third");
    assert_eq!(node.download("forTheAuditor00", "link-test-password"), "third");
    check_access(&node);

    installation.load(&["office", "expired"]);
    let records = installation.export(&[]);
    assert_eq!(list_shared(&records), "Alpha Handbook Projects single.txt team:1");
    node.import(&installation);
    assert_eq!(node.access(&node.user("Cara Chen"), &items["~/empty.bin"]), "");
}

#[test]
fn an_office_keeps_its_access_from_sqlite() {
    check_office(Database::Sqlite);
}

#[test]
fn an_office_keeps_its_access_from_postgres() {
    check_office(Database::Postgres);
}

#[test]
fn an_office_keeps_its_access_from_mariadb() {
    check_office(Database::MariaDb);
}
