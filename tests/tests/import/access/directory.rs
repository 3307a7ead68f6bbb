//! Groups that the source reads from LDAP, with a real OpenLDAP server.

use serde_json::{Value, json};
use tests::wait;

use super::people::user;
use super::{Site, text};
use crate::connectors::directory::Slapd;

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
    site.assert_reported(&["changed,Team,ann,", "share", "stays if they leave the group"]);
    assert!(!site.report().contains("does not follow"), "{}", site.report());

    slapd.replace("Staff", "member", Some("cn=Bob,dc=test"));
    site.sync();
    assert_eq!(site.held("Team", members), [1, 4, 0]);
    site.import_cleanly("old", &records, &[]);
    assert_eq!(site.held("Team", members), [1, 4, 0]);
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
    assert_eq!(site.held("Team", ["ann", "bob", "zoe"]), [1, 4, 0]);
}
