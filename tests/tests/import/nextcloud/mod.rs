//! The Nextcloud exporter, on real databases, with imports into a real node.

mod installation;
mod model;
mod node;
mod office;

use std::collections::BTreeMap;
use std::fs;

use serde_json::{Value, json};

use self::installation::{Database, Installation};
use self::node::{Node, letters, list};
use crate::identity::text;

const USERS: [&str; 5] = ["ann", "bob", "cara", "Dan Doe", "1234"];
/// What each of [`USERS`] may do in the company of `company.php`.
const ACCESS: [(&str, [&str; 5]); 13] = [
    ("~/Projects", ["rwcdsm", "rwcds", "", "", ""]),
    ("~/Projects/Alpha", ["rwcdsm", "rwcds", "rwc", "", ""]),
    ("~/Handbook", ["rwcdsm", "r", "", "", ""]),
    ("~/secret.txt", ["rwcdsm", "", "", "", ""]),
    ("~/Team notes", ["rwcdsm", "", "", "rwcd", ""]),
    ("Finance", ["rwcdsm", "rwcds", "rwcds", "r", ""]),
    ("Finance/report.txt", ["rwcdsm", "rwcds", "rwcds", "r", ""]),
    ("Finance/Payroll/2026.csv", ["rwcdsm", "rwcs", "rwcs", "", ""]),
    ("Finance/Sealed", ["", "", "", "r", ""]),
    ("Finance/Sealed/Open", ["", "", "", "r", ""]),
    ("Finance/Public", ["rwcdsm", "rwcds", "rwcds", "r", "rw"]),
    ("Finance/Public/Inner", ["rwcdsm", "", "rwcds", "r", ""]),
    ("Archive/minutes.txt", ["r", "r", "r", "", ""]),
];
/// A path, and words from the reason why something there stays behind.
const LEFT_BEHIND: [(&str, &str); 17] = [
    ("ann", "trash"),
    ("ann/Handbook", "federated"),
    ("ann/Projects/Alpha", "read-only"),
    ("ann/Projects/plan.txt", "\"Invisible\""),
    ("ann/Vault", "end-to-end"),
    ("ann/secret.txt", "forbids downloads"),
    ("ann/secret.txt", "not accepted"),
    ("ann/unmarked.txt", "unreadable"),
    ("ann/unscanned.txt", "files:scan"),
    ("ann/Old server/files/outside.txt", "with its item"),
    ("ann/Vault/0a1b", "with its item"),
    ("ann", "Calendars"),
    ("ann", "Contacts"),
    ("bob", "second factor"),
    ("eve", "old format"),
    ("fay", "LDAP"),
    ("/Old server", "External storage"),
];

fn of_type<'a>(records: &'a [Value], kind: &'a str) -> impl Iterator<Item = &'a Value> {
    records.iter().filter(move |record| record["type"] == kind)
}

fn is_reported(records: &[Value], path: &str, words: &str) -> bool {
    of_type(records, "skipped").any(|it| it["path"] == path && text(&it["reason"]).contains(words))
}

/// Returns the size and the author's id of each version, oldest first.
fn versions(node: &Node, file: &str) -> Vec<(u64, String)> {
    let mut versions = list(&node.get(&format!("/files/{file}/versions"))["versions"]).to_vec();
    versions.sort_by_key(|version| version["version_number"].as_u64());
    let size = |version: &Value| version["size"].as_u64().expect("a size");
    versions.iter().map(|version| (size(version), text(&version["created_by"]))).collect()
}

fn check_links(node: &Node) {
    assert_eq!(node.download("withPassword000", "link-test-password"), "third");
    assert_eq!(node.visit("byMail000000000/content"), (200, json!("third")));
    for (token, kind) in [
        ("fileDrop0000000", "upload"),
        ("hiddenDownload0", "view"),
        ("editable0000000", "download"),
    ] {
        assert_eq!(text(&node.visit(token).1["link_type"]).to_lowercase(), kind);
    }
    for closed in ["expired", "oldHash", "usedUp", "federated", "ownerLockedOut", "trashed"] {
        assert_eq!(node.visit(&format!("{closed:0<15}")).0, 404, "{closed}");
    }
}

fn check_company(database: Database) {
    let (installation, node) = (Installation::new(database, &["company"]), Node::start());
    let records = installation.export(&[]);
    for (path, words) in LEFT_BEHIND {
        assert!(is_reported(&records, path, words), "{path}: {words}");
    }
    let synced = of_type(&records, "group").filter(|group| group["is_from_directory"] == true);
    assert_eq!(
        synced.map(|group| text(&group["directory_id"])).collect::<String>(),
        "597ae2f6-16a6"
    );
    assert!(of_type(&records, "link").any(|it| it["name"] == "plan.txt (outside@example.com)"));
    node.import(&installation);
    for user in USERS {
        assert_eq!(node.sign_in(user, &format!("{user}-test-password")), user);
    }
    assert_eq!(node.sign_in("bob@example.com", "bob-test-password"), "bob");
    let (users, items) = (USERS.map(|name| node.user(name)), node.items("ann"));
    for (path, expected) in ACCESS {
        assert_eq!(users.each_ref().map(|id| node.access(id, &items[path])), expected, "{path}");
    }
    assert!(!items.contains_key("~/Vault") && items.contains_key("~/Handbook/😀 100% #1.txt.v1"));
    assert!(node.items(&"l".repeat(60)).contains_key("~/long.txt"));
    let [ann, bob, cara, ..] = &users;
    let plan = &items["~/Projects/plan.txt"];
    assert_eq!(versions(&node, plan), [(5, ann.clone()), (6, bob.clone()), (5, ann.clone())]);
    assert_eq!(node.content(plan, 1), "first");
    assert_eq!(node.content(&items["Finance/report.txt"], 1), "old report");
    assert_eq!(node.content(&items["Archive/minutes.txt"], 1), "old minutes");
    assert_eq!(node.get(&format!("/files/{plan}/comments"))["total"], 2);
    assert_eq!(node.get_as("bob", "/users/me/favorites")["total"], 1);
    let quota =
        |name| node.get(&format!("/shares/{}", node.items(name)["~"]))["quota_bytes"].take();
    assert_eq!(["ann", "bob", "cara"].map(quota), [json!(3 << 29), Value::Null, json!(10 << 20)]);
    check_links(&node);

    installation.load(&["later"]);
    installation.export(&[]);
    node.import(&installation);
    let later = node.items("ann");
    assert_eq!(later["~/Handbook/budget.csv"], items["~/Projects/Alpha/budget.csv"]);
    assert!(!later.contains_key("~/Handbook/old.md"));
    assert_eq!((versions(&node, plan).len(), node.content(plan, 4).as_str()), (4, "fourth"));
    assert_eq!(node.access(cara, &items["~/Projects/Alpha"]), "");
}

#[test]
fn a_company_moves_in_from_sqlite() {
    check_company(Database::Sqlite);
}

#[test]
fn a_company_moves_in_from_postgres() {
    check_company(Database::Postgres);
}

#[test]
fn a_company_moves_in_from_mariadb() {
    check_company(Database::MariaDb);
}

/// The seeds also choose the two settings that change how rules combine.
#[test]
fn random_rules_give_the_access_that_the_exporter_computed() {
    for seed in ["1", "2", "3", "6"] {
        let installation = Installation::new(Database::Sqlite, &["rules", seed]);
        let (records, node) = (installation.export(&[]), Node::start());
        node.import(&installation);
        let (users, items) = (USERS.map(|name| node.user(name)), node.items("ann"));
        let mut paths = BTreeMap::from([("team:1".to_owned(), "Finance".to_owned())]);
        for folder in of_type(&records, "folder") {
            if let Some(parent) = paths.get(&text(&folder["parent"])) {
                paths.insert(text(&folder["id"]), format!("{parent}/{}", text(&folder["name"])));
            }
        }
        assert!(paths.len() > 20);
        for access in of_type(&records, "access") {
            let Some(path) = paths.get(&text(&access["item"])) else { continue };
            let found = users.each_ref().map(|id| node.access(id, &items[path]));
            assert_eq!(found, USERS.map(|user| letters(&access["users"][user])), "{seed}: {path}");
        }
    }
}

#[test]
fn groups_of_other_apps_keep_their_rules_and_an_unknown_group_closes_its_item() {
    let (installation, node) = (Installation::new(Database::Sqlite, &["apps"]), Node::start());
    let records = installation.export(&[]);
    node.import(&installation);
    let (users, items) = (["ann", "bob", "cara"].map(|name| node.user(name)), node.items("ann"));
    for (folder, expected) in [
        ("Saml", [true, false, true]),
        ("Everyone", [true, false, false]),
        ("Guests", [true; 3]),
        ("Unknown", [false, false, true]),
        ("Allowed", [true; 3]),
        ("Leaver", [true; 3]),
    ] {
        let reads =
            |id: &String| node.access(id, &items[&format!("Finance/{folder}")]).contains('r');
        assert_eq!(users.each_ref().map(reads), expected, "{folder}");
    }
    for (path, words) in [
        ("Finance/Unknown", "denied to all members"),
        ("Finance/Allowed", "left out"),
        ("Archive", "of an app"),
        ("Team Design", "out@example.net"),
        ("ann/Projects/plan.txt", "one_time_password"),
    ] {
        assert!(is_reported(&records, path, words), "{path}: {words}");
    }
    assert!(of_type(&records, "group").all(|it| it["id"] != "circle:mail"));
    // The guest has what his groups gave him, without the right to share.
    let gus = node.user("Gus");
    assert_eq!(node.get(&format!("/admin/users/{gus}"))["is_guest"], true);
    let held = ["Saml", "Guests"].map(|it| node.access(&gus, &items[&format!("Finance/{it}")]));
    assert_eq!(held, ["rwcd", ""]);
    assert_eq!(node.sign_in("gus", "gus-test-password"), "Gus");
    assert_eq!(node.visit("oneTimePassword").0, 404);
}

/// Returns what the manifest lets each of [`USERS`] do in each folder.
fn stated_access(records: &[Value]) -> BTreeMap<String, [String; 5]> {
    let own = |it: &Value| (text(&it["item"]), USERS.map(|user| letters(&it["users"][user])));
    let mut access = BTreeMap::from_iter(of_type(records, "access").map(own));
    for folder in of_type(records, "folder") {
        let above = access[&text(&folder["parent"])].clone();
        access.entry(text(&folder["id"])).or_insert(above);
    }
    access
}

#[test]
fn no_user_gains_access_if_the_members_of_groups_are_unknown() {
    let installation = Installation::new(Database::Sqlite, &["company"]);
    let mut narrowed = 0;
    for seed in (1..=24).map(|seed| seed.to_string()) {
        let [known, hidden] = ["rules", "hidden"].map(|scenario| {
            installation.load(&[scenario, &seed]);
            stated_access(&installation.export(&[]))
        });
        narrowed += usize::from(known != hidden);
        for (item, users) in hidden {
            let has_gained =
                |(now, was): (&String, &String)| now.chars().any(|it| !was.contains(it));
            assert!(!users.iter().zip(&known[&item]).any(has_gained), "{seed}: {item}");
        }
    }
    assert!(narrowed > 12, "{narrowed}");
}

#[test]
fn versions_28_to_35_are_exported() {
    let installation = Installation::new(Database::Sqlite, &["company"]);
    for (major, code) in [(27, 1), (28, 0), (35, 0), (36, 1)] {
        let version = format!("<?php $OC_Version = [{major}]; $vendor = 'nextcloud';");
        fs::write(installation.path("version.php"), version).expect("a file");
        let config = format!("<?php $CONFIG = ['version' => '{major}.0.1'];");
        fs::write(installation.path("config/z.config.php"), config).expect("a file");
        assert_eq!(installation.try_export(&[]).code, Some(code), "{major}");
    }
}

#[test]
fn a_share_without_downloads_is_carried_only_on_request() {
    let installation = Installation::new(Database::Sqlite, &["company"]);
    for (flags, grants) in [(&[][..], 0), (&["--allow-downloads"], 1)] {
        let records = installation.export(flags);
        assert_eq!(of_type(&records, "grant").filter(|it| it["user"] == "Dan Doe").count(), grants);
        assert!(is_reported(&records, "ann/secret.txt", "downloads"));
    }
}

#[test]
fn an_invited_user_has_no_password_and_the_first_sign_in_identifies_a_user() {
    let records = Installation::new(Database::Sqlite, &["company"]).export(&[]);
    let user = |id| of_type(&records, "user").find(|it| it["id"] == id).expect("a user");
    // Bob has asked for a link too, but has signed in before.
    let has_password = ["aaron", "ann", "bob"].map(|id| user(id)["password_hash"].is_string());
    assert_eq!(has_password, [false, true, true]);
    assert!(is_reported(&records, "aaron", "invited"));
    assert_eq!(
        [&user("ann")["stamp"], &user("bob")["stamp"]],
        [&Value::Null, &json!("1600000000")]
    );
}

#[test]
fn the_report_has_no_examples_no_shares_of_deleted_items_and_no_internal_paths() {
    let records = Installation::new(Database::Sqlite, &["company"]).export(&[]);
    let paths = |words: &str| -> Vec<String> {
        let found = of_type(&records, "skipped").filter(|it| text(&it["reason"]).contains(words));
        found.map(|it| text(&it["path"])).collect()
    };
    assert_eq!(paths("with its item"), ["ann/Old server/files/outside.txt", "ann/Vault/0a1b"]);
    assert_eq!([paths("Calendars"), paths("Contacts")], [["ann"], ["ann"]]);
}

#[test]
fn a_home_that_the_database_lacks_does_not_count_as_emptied() {
    let records = Installation::new(Database::Sqlite, &["company"]).export(&[]);
    let is_kept =
        |id| of_type(&records, "skipped").any(|it| it["item"] == id && it["keep"] == true);
    // Only Bob has signed in.
    assert_eq!(["home:bob", "home:aaron"].map(is_kept), [true, false]);
}

#[test]
fn encrypted_content_is_named_by_its_webdav_address() {
    let installation = Installation::new(Database::Sqlite, &["encrypted"]);
    let refused = installation.try_export(&[]);
    assert!(refused.errors.contains("--webdav") && refused.output.is_empty(), "{refused:?}");
    assert!(!installation.try_export(&["--logins"]).output.contains("eve\n"));
    let flags = ["--webdav", "https://cloud.example.com/", "--credentials", "/etc/logins"];
    let records = installation.export(&flags);
    assert_eq!(records[0]["content"]["url"], "https://cloud.example.com/remote.php/dav");
    let file = |name| of_type(&records, "file").find(|file| file["name"] == name).expect("a file");
    assert!(is_reported(&records, "ann/Handbook/moved.txt", "repair-tree"));
    // The first member, Dan Doe, may not read it.
    let payroll = json!({"user": "ann", "path": "files/ann/Finance/Payroll/2026.csv"});
    assert_eq!(file("2026.csv")["content"], payroll);
    let version = format!("versions/ann/versions/{}/1700000100", text(&file("plan.txt")["id"]));
    assert_eq!(file("plan.txt")["versions"][0]["content"]["path"], version);
}

#[test]
fn an_installation_that_cannot_be_exported_gets_a_message_and_no_manifest() {
    let installation = Installation::new(Database::Sqlite, &["company"]);
    let version = "<?php $OC_Version = [99]; $OC_VersionString = '99.0.1'; $vendor = 'nextcloud';";
    let setting = |name, value| format!("<?php $CONFIG = ['{name}' => '{value}'];");
    for (file, content, message) in [
        ("version.php", version.to_owned(), "This is Nextcloud 99.0.1"),
        ("config/z.config.php", setting("version", "32.0.1"), "occ upgrade"),
        ("config/z.config.php", setting("dbtype", "oci"), "oci is not supported"),
        ("config/z.config.php", setting("dbname", "absent"), "Cannot open the database absent"),
        ("config/z.config.php", setting("dbtableprefix", "x_"), "no table x_users"),
        ("config/z.config.php", "<?php $CONFIG = [".to_owned(), "z.config.php"),
        ("config/z.config.php", "<?php $CONFIG = ['objectstore' => [1]];".into(), "object storage"),
    ] {
        installation.load(&["company"]);
        fs::write(installation.path(file), content).expect("a file");
        let ran = installation.try_export(&[]);
        assert!(ran.errors.starts_with("error: ") && ran.errors.contains(message), "{ran:?}");
        assert_eq!((ran.code, ran.output.as_str()), (Some(1), ""));
    }
    assert!(!installation.path("data/absent.db").exists());
}

/// The rows of these files would not fit into the memory that the tests allow the exporter.
#[test]
fn a_large_folder_is_exported_in_pages() {
    for (database, count) in
        [(Database::Sqlite, 60_000), (Database::Postgres, 4000), (Database::MariaDb, 4001)]
    {
        let records = Installation::new(database, &["many", &count.to_string()]).export(&[]);
        let is_added = |file: &&Value| text(&file["content"]).starts_with("1234/files/Many/");
        assert_eq!(of_type(&records, "file").filter(is_added).count(), count, "{database:?}");
    }
}
