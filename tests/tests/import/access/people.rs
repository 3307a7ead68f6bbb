//! Accounts, groups and grants that meet what already exists or was changed in ScaiDrive.

use serde_json::{Value, json};
use tests::smtp::Smtp;
use tests::{Client, sign_in};

use super::{OPERATOR, Site, text};
use crate::identity::sign_in_for_tokens;

/// The hashes of `first-password` and `second-password`.
const HASHES: [&str; 2] = [
    "$2y$04$5IvhCkOpx0qwps9pqD/aqug4daQxp0HZ0JDaQRx46HXzt9wpus0US",
    "$2y$04$h5wIfZkWAfstoOp9DFmb7.4S5aXFrmaVwLMJpNkbpGKEhwzzI3USW",
];
const EDIT: [&str; 4] = ["read", "write", "create", "delete"];

pub(super) fn file(name: &str, parent: &str) -> Value {
    json!({
        "type": "file", "id": name, "name": name, "parent": parent, "size": 4,
        "modified_at": "2019-01-01T00:00:00Z", "content": "content",
    })
}

pub(super) fn user(id: &str, more: &Value) -> Value {
    let mut user = json!({"type": "user", "id": id, "name": id, "login": id});
    user["email"] = json!(format!("{id}@example.org"));
    user.as_object_mut().expect("an object").extend(more.as_object().cloned().expect("an object"));
    user
}

fn home(owner: &str) -> [Value; 2] {
    let id = format!("home:{owner}");
    let share =
        json!({"type": "share", "id": id, "kind": "personal", "owner": owner, "name": owner});
    [share, file(&format!("{owner}.txt"), &id)]
}

impl Site {
    fn account(&self, email: &str) -> Value {
        let users = self.admin.list("/admin/users?limit=100", "users");
        let found = users.into_iter().find(|user| user["email"] == email);
        found.unwrap_or_else(|| panic!("no account has {email}: {}", self.report()))
    }

    pub(super) fn id(&self, user: &str) -> String {
        text(&self.account(&format!("{user}@example.org"))["id"])
    }

    pub(super) fn assert_reported(&self, parts: &[&str]) {
        let report = self.report();
        let is_found = report.lines().any(|line| parts.iter().all(|part| line.contains(part)));
        assert!(is_found, "{parts:?} is not in {report}");
    }
}

#[test]
fn each_user_gets_one_account_and_mail_waits_for_welcome() {
    let smtp = Smtp::start();
    let site = Site::start(smtp.environment());
    let mut records = vec![
        user("ann", &json!({"quota_bytes": 5_000, "is_admin": true})),
        user("bob", &json!({"email": "ANN@example.org"})),
        user("Dan Doe", &json!({"email": null})),
        user("eve", &json!({"is_disabled": true})),
        user("gus", &json!({})),
    ];
    records.extend(["ann", "eve", "gus"].into_iter().flat_map(home));
    let before = site.admin.get("/admin/users");
    site.import_cleanly("old", &records, &["--dry-run"]);
    site.assert_reported(&["renamed", "Dan Doe", "dan-doe@imported.invalid"]);
    assert_eq!(site.admin.get("/admin/users")["total"], before["total"]);

    site.import_cleanly("old", &records, &[]);
    site.assert_reported(&["left_behind", "ann", "administrator"]);
    assert_eq!(site.account("ann@example.org")["is_admin"], false);
    assert_eq!(site.account("bob@imported.invalid")["status"], "active");
    assert_eq!(site.account("eve@example.org")["status"], "suspended");
    assert!(site.admin.items("eve").contains_key("eve.txt"));
    let share = site.admin.items("ann")["ann"].replace("share/", "/shares/");
    assert_eq!(site.admin.get(&share)["quota_bytes"], 5_000);

    // Ann is renamed on both sides, Bob gets an address, Eve returns and Gus leaves.
    let renamed = json!({"display_name": "Ann Lee"});
    site.admin.send("PATCH", &format!("/admin/users/{}", site.id("ann")), Some(renamed));
    records[0]["name"] = json!("Annie");
    records[1] = user("bob", &json!({"name": "Bob Brown"}));
    records[3]["is_disabled"] = json!(false);
    records.retain(|record| !record.to_string().contains("gus"));
    assert!(smtp.messages().is_empty());
    for _ in 0..2 {
        site.import_cleanly("old", &records, &["--welcome"]);
    }
    assert_eq!(site.account("ann@example.org")["display_name"], "Ann Lee");
    assert_eq!(site.account("bob@example.org")["display_name"], "Bob Brown");
    assert_eq!(site.account("gus@example.org")["status"], "suspended");
    assert!(site.admin.items("gus").contains_key("gus.txt"));
    site.assert_reported(&["left_behind", "Dan Doe", "--link"]);
    site.server.command(&["user", "add", "last@example.org", "--welcome"]);
    for name in ["ann", "bob", "eve", "last"] {
        smtp.wait_for(&format!("{name}@example.org"));
    }
    assert!(smtp.messages().is_empty());
}

#[test]
fn a_successor_with_a_leavers_id_gets_nothing_of_the_leaver() {
    let site = Site::start(Vec::new());
    // The leaver's stamp, and whether a pass runs while no user has the id.
    for (id, stamp, has_gap) in
        [("ann", None, true), ("bob", Some("1"), true), ("eve", Some("1"), false)]
    {
        let mut old = vec![user(id, &json!({"stamp": stamp, "password_hash": HASHES[0]}))];
        old.extend(home(id));
        site.import_cleanly(id, &old, &[]);
        if has_gap {
            site.import_cleanly(id, &[], &[]);
        }
        let (name, email) = (format!("new-{id}"), format!("new-{id}@example.org"));
        let mut new = old.clone();
        new[0] = user(id, &json!({"name": name, "email": email, "password_hash": HASHES[1]}));
        new[2] = file("new.txt", &format!("home:{id}"));
        for flags in [&["--dry-run"][..], &[]] {
            site.import_cleanly(id, &new, flags);
            site.assert_reported(&["changed", id, "another person"]);
        }
        site.import_cleanly(id, &new, &[]);
        assert_eq!(site.account(&format!("{id}@example.org"))["status"], "suspended");
        let (left, own) = (site.admin.items(id), site.admin.items(&name));
        assert!(left.len() == 2 && own.len() == 2 && own.contains_key("new.txt"), "{own:?}");
        assert!(!site.admin.access(&left[&format!("{id}.txt")]).contains_key(&name));
        assert!(
            sign_in_for_tokens(&site.server, id, "second-password")["access_token"].is_string()
        );
    }
}

#[test]
fn the_same_person_returns_to_their_account_with_a_first_address() {
    let site = Site::start(Vec::new());
    site.import_cleanly("old", &[user("dan", &json!({"stamp": "1", "email": null}))], &[]);
    let id = site.account("dan@imported.invalid")["id"].clone();
    site.import_cleanly("old", &[], &[]);
    site.import_cleanly("old", &[user("dan", &json!({"stamp": "1"}))], &[]);
    assert!(!site.report().contains("Another user"), "{}", site.report());
    site.assert_reported(&["changed", "dan", "is back"]);
    let account = site.account("dan@example.org");
    assert_eq!((&account["id"], &account["status"]), (&id, &json!("active")));
}

#[test]
fn an_imported_quota_does_not_stop_a_later_pass() {
    let site = Site::start(Vec::new());
    let mut records = vec![user("ann", &json!({"quota_bytes": 5}))];
    records.extend(home("ann"));
    site.import_cleanly("old", &records, &[]);
    let share = site.admin.items("ann")["ann"].replace("share/", "/shares/");
    for (name, quota, code) in [("b", 5, 5), ("c", 100, 0), ("d", 100, 0)] {
        records[0]["quota_bytes"] = json!(quota);
        records.push(file(name, "home:ann"));
        assert_eq!(site.import("old", &records, &[]).code, Some(code), "{}", site.report());
        assert!(site.admin.items("ann").contains_key(name));
        assert_eq!(site.admin.get(&share)["quota_bytes"], quota);
    }
    // A quota that an administrator has set is never lifted.
    site.admin.send("PATCH", &share, Some(json!({"quota_bytes": 17})));
    records.push(file("e", "home:ann"));
    assert_eq!(site.import("old", &records, &[]).code, Some(7), "{}", site.report());
    assert_eq!(site.admin.get(&share)["quota_bytes"], 17);
}

#[test]
fn passwords_follow_the_source_until_they_are_changed_in_scaidrive() {
    let site = Site::start(Vec::new());
    let records = |hash: &str| {
        let mut records: Vec<_> =
            ["ann", "bob"].map(|id| user(id, &json!({"password_hash": hash}))).into();
        records.push(user("eve", &json!({"password_hash": "$1$old"})));
        records.extend(home("ann"));
        records
            .push(json!({"type": "grant", "item": "ann.txt", "user": "bob", "permissions": EDIT}));
        records
    };
    let sign_in = |login, password: &str| {
        assert!(sign_in_for_tokens(&site.server, login, password)["access_token"].is_string());
    };
    // A tenant's administrator carries the grants, and an operator adds the passwords later.
    site.server.command(&["user", "role", OPERATOR, "tenant_admin"]);
    site.import_cleanly("old", &records(HASHES[0]), &[]);
    assert!(site.admin.access(&site.admin.items("ann")["ann.txt"]).contains_key("bob"));
    site.assert_reported(&["note", "without a password: 3"]);
    site.server.command(&["user", "role", OPERATOR, "super_admin"]);
    site.import_cleanly("old", &records(HASHES[0]), &[]);
    site.assert_reported(&["left_behind", "eve", "password"]);
    sign_in("ann", "first-password");

    let reset = format!("/admin/users/{}/password", site.id("bob"));
    let chosen = text(&site.admin.send("POST", &reset, Some(json!({})))["password"]);
    site.import_cleanly("old", &records(HASHES[1]), &[]);
    sign_in("ann", "second-password");
    sign_in("bob", &chosen);
}

#[test]
fn a_share_stays_closed_if_a_restriction_needs_too_many_entries() {
    let site = Site::start(Vec::new());
    let users: Vec<String> = (0..=1_000).map(|number| format!("user{number}")).collect();
    let folder = |id: &str| json!({"type": "folder", "id": id, "parent": "t", "name": id});
    let mut records: Vec<_> = users.iter().map(|id| user(id, &json!({}))).collect();
    records.extend([
        json!({"type": "group", "id": "all", "name": "All", "members": users}),
        json!({"type": "share", "id": "t", "kind": "team", "name": "Team"}),
        folder("Board"),
        json!({"type": "grant", "item": "t", "group": "all", "permissions": EDIT}),
    ]);
    let members = |item: &str| {
        let access = site.admin.access(&site.admin.items("Team")[item]);
        access.keys().filter(|name| name.starts_with("user")).count()
    };
    let single = |user| json!({"type": "rule", "item": "Board", "user": user, "deny": EDIT});
    let too_many: Vec<_> = records.iter().cloned().chain(users.iter().map(single)).collect();
    assert_eq!(site.import("old", &too_many, &[]).code, Some(1));
    site.assert_reported(&["failed", "Team/Board", "1001 ACL entries"]);
    assert_eq!(members("Team"), 0);

    // The temporary entries for the second folder must name the group, or they would not fit.
    let of_group = |item| json!({"type": "rule", "item": item, "group": "all", "deny": EDIT});
    records.push(of_group("Board"));
    site.import_cleanly("old", &records, &[]);
    records.extend([folder("Payroll"), of_group("Payroll")]);
    site.import_cleanly("old", &records, &[]);
    assert_eq!(["Board", "Payroll"].map(members), [0, 0]);
    assert_ne!(members("Team"), 0);
}

#[test]
fn existing_groups_and_shares_open_nothing_that_is_imported() {
    let site = Site::start(Vec::new());
    let ann = Client::new(&site.server, "ann@example.org");
    site.server.token("zoe@example.org");
    let group = site.admin.send("POST", "/admin/groups", Some(json!({"name": "sales"})));
    let members = format!("/admin/groups/{}/members", text(&group["id"]));
    site.admin.send("POST", &members, Some(json!({"user_id": site.id("zoe")})));
    let shares = site.admin.list("/shares", "shares");
    let personal = shares.iter().find(|share| share["owner_id"] == site.id("ann"));
    let personal = text(&personal.expect("a personal share")["id"]);
    ann.run(&["share", "add", &personal, "zoe@example.org", "--role", "reader"]);
    let invitation = json!({"recipients": [{"email": "gus@example.org"}], "role": "reader"});
    site.admin.send("POST", &format!("/sharing/share/{personal}/grants"), Some(invitation));

    let mut records = vec![
        user("ann", &json!({})),
        user("gus", &json!({})),
        json!({"type": "group", "id": "g", "name": "Sales", "members": []}),
        json!({"type": "share", "id": "t", "kind": "team", "name": "Team"}),
    ];
    records.extend(home("ann"));
    records.push(json!({"type": "grant", "item": "t", "group": "g", "permissions": EDIT}));
    let before = site.admin.list("/admin/users", "users").len();
    site.import_cleanly("old", &records, &[]);
    site.assert_reported(&["renamed", "Sales (imported)"]);
    site.assert_reported(&["changed", "ann", "existing account"]);
    site.assert_reported(&["changed", "gus", "guest"]);
    // The only new account is the one that owns the team share.
    assert_eq!(site.admin.get("/admin/users")["total"], before + 1);
    for (share, item) in [("Team", "Team"), ("ann (imported)", "ann.txt")] {
        let access = site.admin.access(&site.admin.items(share)[item]);
        assert!(access.keys().all(|user| !user.contains("zoe") && user != "gus"), "{access:?}");
    }
}

#[test]
fn a_folder_stays_closed_while_a_file_cannot_move_out_of_it() {
    let site = Site::start(Vec::new());
    let folder = |id: &str| json!({"type": "folder", "id": id, "parent": "home:ann", "name": id});
    let mut records = vec![user("ann", &json!({})), user("bob", &json!({}))];
    records.extend(home("ann"));
    records.extend([folder("Drafts"), folder("Private"), file("pay.txt", "Drafts")]);
    site.import_cleanly("old", &records, &[]);
    let items = site.admin.items("ann");
    site.admin.send("DELETE", &items["Private"].replace("folder/", "/folders/"), None);

    records.pop();
    records.push(file("pay.txt", "Private"));
    records.push(json!({"type": "grant", "item": "Drafts", "user": "bob", "permissions": EDIT}));
    assert_eq!(site.import("old", &records, &[]).code, Some(1), "{}", site.report());
    assert!(!site.admin.access(&items["pay.txt"]).contains_key("bob"));
    site.assert_reported(&["failed", "ann", "gives no access"]);
}

#[test]
fn grants_are_ordinary_shares_and_keep_what_was_changed_in_scaidrive() {
    let site = Site::start(Vec::new());
    let records = |grants: &[(&str, &[&str])]| {
        let mut records: Vec<_> =
            ["ann", "bob", "dan", "eve"].map(|id| user(id, &json!({}))).into();
        records.extend(home("ann"));
        records.push(json!({"type": "folder", "id": "f", "parent": "home:ann", "name": "Plans"}));
        let mut users = json!({"ann": EDIT});
        for (user, permissions) in grants {
            users[user] = json!(permissions);
            records.push(json!({
                "type": "grant", "item": "f", "user": user, "permissions": permissions,
                "expires_at": "2100-01-01T00:00:00Z",
            }));
        }
        records.push(json!({"type": "access", "item": "f", "users": users}));
        records
    };
    site.import_cleanly("old", &records(&[("bob", &EDIT), ("dan", &EDIT), ("eve", &EDIT)]), &[]);
    site.assert_reported(&["note", OPERATOR, "every imported file"]);
    let folder = &site.admin.items("ann")["Plans"];
    let grants = site.admin.list(&format!("/sharing/{folder}"), "grants");
    let of_bob = grants.iter().find(|grant| grant["name"] == "bob").expect("a grant");
    assert_eq!(of_bob["role"], "contributor");
    assert_eq!(of_bob["expires_at"], "2100-01-01T00:00:00.000Z");
    let bob = sign_in(&site.server, "bob@example.org");
    assert_eq!(site.admin.runtime.block_on(bob.json("/users/me/shared-items"))["total"], 1);

    let grant = |user| format!("/sharing/{folder}/grants/{}", site.id(user));
    site.admin.send("DELETE", &grant("dan"), None);
    site.admin.send("PATCH", &grant("eve"), Some(json!({"role": "reader"})));
    let ran = site.import("old", &records(&[("dan", &EDIT)]), &[]);
    assert_ne!(ran.code, Some(0));
    let access = site.admin.access(folder);
    assert_eq!(
        ["bob", "dan", "eve"].map(|user| access.get(user).map(Vec::len)),
        [None, None, Some(1)]
    );
    site.assert_reported(&["conflict", "ann/Plans", "eve"]);
    site.assert_reported(&["access_gained", "eve", "At the source: none. In ScaiDrive: read."]);
    site.assert_reported(&["access_lost", "dan", "In ScaiDrive: none."]);
}

#[test]
fn a_successor_of_a_user_who_never_signed_in_gets_a_new_account() {
    let site = Site::start(Vec::new());
    let before = [("a", json!({"account_stamp": "1"})), ("b", json!({})), ("c", json!({}))];
    site.import_cleanly("old", &before.map(|(id, more)| user(id, &more)), &[]);
    let ids = ["a", "b", "c"].map(|id| site.id(id));
    // The last one's address was mistyped.
    let after = [
        user("a", &json!({"account_stamp": "2", "email": "a2@example.org"})),
        user("b", &json!({"name": "Other", "email": "b2@example.org"})),
        user("c", &json!({"email": "c2@example.org"})),
    ];
    site.import_cleanly("old", &after, &[]);
    assert_eq!(["a2", "b2", "c2"].map(|id| ids.contains(&site.id(id))), [false, false, true]);
}
