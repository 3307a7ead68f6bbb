//! Groups that the source reads from LDAP, with a real OpenLDAP server.

use serde_json::{Value, json};
use tests::{Client, wait};

use super::people::{file, user};
use super::{Site, text};
use crate::connectors::directory::Slapd;
use crate::identity::sign_in_for_tokens;

const EDIT: [&str; 4] = ["read", "write", "create", "delete"];

impl Site {
    /// The directory's group `Staff` then has Ann and Zoe.
    fn connect(&self, slapd: &Slapd) {
        let change = "changetype: modify\ndelete: member\nmember: cn=Operator,dc=test\n";
        slapd.modify(&format!("dn: cn=Staff,dc=test\n{change}"));
        let settings = json!({
            "type": "ldap", "url": slapd.urls[0], "base_dn": "dc=test",
            "bind_dn": "cn=sync,dc=test", "password": "secret",
            "ca_certificate": slapd.read("cert.pem"),
        });
        self.admin.send("PUT", "/admin/directory?private_network=true", Some(settings));
        self.sync();
    }

    fn sync(&self) {
        let is_idle = || self.admin.get("/admin/directory")["status"] != "syncing";
        wait("the earlier sync ends", is_idle);
        self.admin.send("POST", "/admin/directory/sync", Some(json!({})));
        wait("the sync ends", is_idle);
    }

    /// Returns how many permissions each of these users has on an item of `Team`.
    fn held<const N: usize>(&self, item: &str, users: [&str; N]) -> [usize; N] {
        let path = format!("/permissions/report/{}", self.admin.items("Team")[item]);
        let entries = self.admin.list(&path, "entries");
        users.map(|user| {
            let own = entries.iter().find(|entry| entry["user"]["id"] == self.id(user));
            own.and_then(|entry| entry["access"]["permissions"].as_array()).map_or(0, Vec::len)
        })
    }
}

/// `group` has the team share, and Ann also has the right to share there.
fn team(group: Value, members: &[&str]) -> Vec<Value> {
    let mut access = Value::from_iter(members.iter().map(|user| (*user, json!(EDIT))));
    access["ann"] = json!(["read", "write", "create", "delete", "share"]);
    let mut records: Vec<_> = ["ann", "bob", "zoe"].map(|id| user(id, &json!({}))).into();
    records.extend([
        group,
        json!({"type": "share", "id": "t", "kind": "team", "name": "Team"}),
        json!({"type": "grant", "item": "t", "group": "g", "permissions": EDIT}),
        json!({"type": "access", "item": "t", "users": access}),
    ]);
    records
}

fn group(name: &str, members: &[&str]) -> Value {
    json!({"type": "group", "id": "g", "name": name, "members": members, "is_from_directory": true})
}

#[test]
fn grants_go_to_the_synced_group_and_follow_the_directory() {
    let (site, slapd) = (Site::start(Vec::new()), Slapd::start());
    site.connect(&slapd);
    let synced = site.admin.list("/admin/directory/groups", "groups");
    let staff = synced.iter().find(|group| group["name"] == "Staff").expect("a synced group");
    // The source has an earlier name for the group, and still lists Bob.
    let members = ["ann", "bob", "zoe"];
    let mut renamed = group("Employees", &members);
    renamed["directory_id"] = json!(text(&staff["directory_id"]).to_uppercase());
    let mut records = team(renamed, &members);
    records.extend([
        json!({"type": "folder", "id": "Pay", "parent": "t", "name": "Pay"}),
        json!({"type": "grant", "item": "t", "user": "bob", "permissions": ["read"]}),
        json!({"type": "rule", "item": "Pay", "group": "g", "deny": EDIT}),
        json!({"type": "access", "item": "Pay", "users": {}}),
    ]);
    site.import_cleanly("old", &records, &[]);
    assert_eq!(site.admin.list("/admin/groups", "groups").len(), synced.len());
    assert_eq!(site.held("Team", members), [5, 1, 4]);
    assert_eq!(site.held("Pay", members), [0, 0, 0]);
    site.assert_reported(&["changed,Team,ann,", "share", "ends when they leave the group"]);
    assert!(!site.report().contains("does not follow"), "{}", site.report());

    slapd.replace("Staff", "member", Some("cn=Bob,dc=test"));
    site.sync();
    assert_eq!(site.held("Team", members), [0, 4, 0]);
    site.import_cleanly("old", &records, &[]);
    assert_eq!(site.held("Team", members), [0, 4, 0]);
    assert_eq!(site.held("Pay", members), [0, 0, 0]);
}

#[test]
fn a_local_namesake_gets_nothing_and_a_copy_is_reported_until_its_group_is_synced() {
    let (site, slapd) = (Site::start(Vec::new()), Slapd::start());
    site.server.token("bob@example.org");
    let local = site.admin.send("POST", "/admin/groups", Some(json!({"name": "Staff"})));
    let local = format!("/admin/groups/{}", text(&local["id"]));
    site.admin.send("POST", &format!("{local}/members"), Some(json!({"user_id": site.id("bob")})));
    site.connect(&slapd);
    let records = team(group("Staff", &["ann", "zoe"]), &["ann", "zoe"]);
    site.import_cleanly("old", &records, &[]);
    site.assert_reported(&["changed", "Group Staff", "does not follow the directory"]);
    assert_eq!(site.held("Team", ["bob", "zoe"]), [0, 4]);

    site.admin.send("PATCH", &local, Some(json!({"name": "Local staff"})));
    site.sync();
    site.import_cleanly("old", &records, &[]);
    assert!(!site.report().contains("does not follow"), "{}", site.report());
    assert_eq!(site.held("Team", ["bob", "zoe"]), [0, 4]);
    slapd.replace("Staff", "member", Some("cn=Bob,dc=test"));
    site.sync();
    assert_eq!(site.held("Team", ["ann", "bob", "zoe"]), [0, 4, 0]);
}

#[test]
fn the_directory_takes_over_an_empty_group_of_a_map_and_its_users_sign_in_by_name() {
    let (site, slapd) = (Site::start(Vec::new()), Slapd::start());
    let group = |id: &str| json!({"type": "group", "id": id, "name": id, "use_existing": true});
    let mut records = vec![json!({"type": "share", "id": "t", "kind": "team", "name": "Team"})];
    for id in ["Staff", "unix"] {
        let grant = json!({"type": "grant", "item": "t", "group": id, "permissions": EDIT});
        records.splice(..0, [group(id)]);
        records.push(grant);
    }
    for _ in 0..2 {
        site.import_cleanly("old", &records, &[]);
        site.assert_reported(&["access_lost,Group Staff", "no members"]);
    }
    // A group that an administrator has filled is theirs.
    let groups = site.admin.list("/admin/groups", "groups");
    let unix = text(&groups.iter().find(|group| group["name"] == "unix").expect("a group")["id"]);
    let member = json!({"user_id": site.id("root")});
    site.admin.send("POST", &format!("/admin/groups/{unix}/members"), Some(member));
    site.connect(&slapd);
    assert_eq!(site.held("Team", ["ann", "bob", "zoe"]), [4, 0, 4]);
    site.import_cleanly("old", &records, &[]);
    assert!(!site.report().contains("no members"), "{}", site.report());

    site.admin.send("PUT", "/admin/directory/sign-in", Some(json!({"enabled": true})));
    sign_in_for_tokens(&site.server, "Bob", "directory password");
}

#[test]
fn a_synced_account_is_found_by_its_entry_and_two_accounts_are_merged() {
    let (site, slapd) = (Site::start(Vec::new()), Slapd::start());
    let grant =
        |item: &str| json!({"type": "grant", "item": item, "user": "b", "permissions": EDIT});
    let link = json!({
        "type": "link", "id": "1", "item": "mine.txt", "creator": "b", "kind": "download",
        "token": "FirstOldToken01",
    });
    let mut records = vec![
        user("b", &json!({"email": null})),
        json!({"type": "group", "id": "g", "name": "Local", "members": ["b"]}),
        json!({"type": "share", "id": "h", "kind": "personal", "owner": "b"}),
        file("mine.txt", "h"),
        json!({"type": "share", "id": "t", "kind": "team", "name": "Team"}),
        json!({"type": "folder", "id": "Pay", "parent": "t", "name": "Pay"}),
        json!({"type": "share", "id": "u", "kind": "team", "name": "Other"}),
        file("plan.txt", "u"),
        json!({"type": "rule", "item": "Pay", "user": "b", "deny": EDIT}),
        link,
        grant("t"),
        grant("plan.txt"),
    ];
    site.import_cleanly("old", &records, &[]);
    site.connect(&slapd);
    let synced = site.admin.list("/admin/directory/users", "users");
    let entry = |name: &str| {
        let own = synced.iter().find(|it| it["email"] == format!("{name}@example.org"));
        own.expect("a synced user")["directory_id"].clone()
    };
    records[0]["directory_id"] = entry("bob");
    records
        .insert(1, user("z", &json!({"email": "old@example.org", "directory_id": entry("zoe")})));
    assert_eq!(site.import("old", &records, &[]).code, Some(5));
    site.assert_reported(&["conflict,,b,", "merge-accounts b@imported.invalid --into bob@"]);
    site.assert_reported(&["changed,,z,", "existing account zoe@example.org"]);

    let merge =
        |from, into| site.client.try_run(&["merge-accounts", from, "--into", into, "--yes"]);
    assert!(merge("bob@example.org", "b@imported.invalid").errors.contains("the other way"));
    let merged = merge("b@imported.invalid", "bob@example.org");
    assert_eq!(merged.code, Some(0), "{merged:?}");
    assert_eq!([site.held("Team", ["bob"]), site.held("Pay", ["bob"])], [[4], [0]]);
    let bob = Client::new(&site.server, "bob@example.org");
    let plan = site.admin.items("Other")["plan.txt"].replace("file/", "");
    for path in ["b:/mine.txt", &format!("{plan}:")] {
        assert_eq!(bob.run(&["cat", path]).output, "text");
    }
    let url = format!("{}/api/v1/external/FirstOldToken01/content", site.server.url);
    assert_eq!(crate::identity::send("GET", &url, &[], "").0, 200);
    let groups = site.admin.list("/admin/groups", "groups");
    let local = text(&groups.iter().find(|it| it["name"] == "Local").expect("a group")["id"]);
    let members = site.admin.get(&format!("/admin/groups/{local}/members"));
    assert!(members.to_string().contains("bob@example.org"), "{members}");

    // A later pass follows the merge, also when the source ends a grant.
    records.retain(|record| *record != grant("t"));
    site.import_cleanly("old", &records, &[]);
    assert_eq!(site.held("Team", ["bob"]), [0]);
}
