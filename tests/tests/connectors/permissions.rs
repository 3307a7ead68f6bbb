//! Imported permissions against what Samba itself allows. `SCAIDRIVE_TEST_ACL_TREES` sets the size.

mod authors;
mod cases;
mod editors;
mod entitlement;
mod links;
mod namesakes;
mod random;
mod removed;
mod share_acl;
mod unix;
mod walk;

use std::collections::BTreeMap;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};
use serde_json::{Value, json};
use tempfile::TempDir;
use tests::{Client, Server};
use tests_remote::{Ace, Samba, SmbUser};

use super::{Admin, Connector, SMB, list, merged, node, route_of, size, text};

const UNKNOWN_SID: &str = "S-1-5-21-9-9-9-1001";
const TRAVERSE: u32 = 0x20;

fn pick<T: Copy>(random: &mut ChaCha8Rng, choices: &[T]) -> T {
    choices[random.next_u32() as usize % choices.len()]
}

/// Returns entries in any order, and with any flags that Windows can set.
fn random_acl(random: &mut ChaCha8Rng, is_folder: bool) -> Vec<Ace> {
    let count = pick(random, &[1, 2, 3, 4]);
    let entry = |_| {
        let who = pick(random, &["alice", "bob", "carol", "eng", "fin", "everyone"]);
        let kinds = pick(random, &[0, Ace::FILES, Ace::FOLDERS, Ace::BOTH, Ace::BOTH]);
        let reach = pick(random, &[0, 0, Ace::NO_PROPAGATE, Ace::INHERIT_ONLY]);
        let flags = if is_folder && kinds != 0 { kinds | reach } else { 0 };
        match pick(random, &[true, true, false]) {
            true => Ace::allow(who, pick(random, &[Ace::READ, Ace::MODIFY, Ace::FULL]), flags),
            false => Ace::deny(who, pick(random, &[Ace::WRITE, Ace::READ, Ace::FULL]), flags),
        }
    };
    (0..count).map(entry).collect()
}

/// Creates a folder with contents. Each item inherits, or gets entries of its own.
fn grow(owner: &SmbUser, random: &mut ChaCha8Rng, path: &str, depth: u32, files: &mut Vec<String>) {
    owner.create_folder(path).expect("a new folder");
    if depth == 0 || pick(random, &[true, false]) {
        let protected = pick(random, &[true, false]);
        let mut acl = random_acl(random, true);
        // Closed folders would hide mistakes in the files' own permissions, so one tree has them.
        if !path.starts_with("t0") {
            acl.insert(0, Ace::allow("everyone", TRAVERSE, Ace::FOLDERS));
        }
        owner.set_acl(path, protected, &acl).expect("a folder");
    }
    for name in ["a", "b"] {
        let file = format!("{path}/{name}.txt");
        owner.write(&file, name.as_bytes()).expect("a new file");
        if pick(random, &[true, false, false]) {
            let protected = pick(random, &[true, false]);
            owner.set_acl(&file, protected, &random_acl(random, false)).expect("a file");
        }
        files.push(file);
        if depth < 2 && pick(random, &[true, false]) {
            grow(owner, random, &format!("{path}/{name}"), depth + 1, files);
        }
    }
}

/// Returns whether the user may read and write the file.
pub(super) fn rights(admin: &Admin, file: &Value, user: &str) -> (bool, bool) {
    let query = format!("resource_type=file&resource_id={}&principal_id={user}", text(&file["id"]));
    let rights = admin.get(&format!("/permissions/effective?{query}"));
    (rights["can_read"] == true, rights["can_write"] == true)
}

/// Creates Samba's users and groups, and maps them with a table as a spreadsheet saves it.
fn map_accounts(admin: &Admin, connector: &Connector) -> Vec<String> {
    let users: Vec<String> = Samba::USERS.iter().map(|name| admin.add_user(name)).collect();
    let mut table = "\u{feff}Source;TARGET\r\n;\r\n".to_owned();
    for (name, id) in Samba::USERS.iter().zip(&users) {
        let member = json!({ "principal_type": "user", "principal_id": id, "role": "contributor" });
        admin.call(201, "POST", &format!("/shares/{}/members", connector.share), member);
        table += &format!("{};{name}@EXAMPLE.org\r\n", Samba::sid(name));
    }
    for (name, members) in Samba::GROUPS {
        let group = admin.call(201, "POST", "/admin/groups", json!({ "name": name }));
        let path = format!("/admin/groups/{}/members", text(&group["id"]));
        for (_, id) in Samba::USERS.iter().zip(&users).filter(|(user, _)| members.contains(user)) {
            let added = admin.try_call("POST", &path, json!({ "user_id": id }));
            assert!(matches!(added, Some((200..=204, _))), "{added:?}");
        }
        table += &format!("{};{name}\r\n", Samba::sid(name));
    }
    let path = format!("{}/identity-mappings", connector.path);
    let put = |table: &str| admin.send("PUT", &path, "text/csv", table.into()).expect("a response");
    let (status, error) = put(&format!("{table}S-1-5-9;unknown@example.org"));
    assert!(status == 422 && error.contains("row 8"), "{status} {error}");
    let legacy = b"source;target\nJ\xfcrgen M\xfcller;everyone".to_vec();
    let (_, saved) = admin.send("PUT", &path, "text/csv", legacy).expect("a response");
    assert!(saved.contains(r#""assumed_encoding":"windows-1252""#), "{saved}");
    assert_eq!(put(&table).0, 200);
    assert_eq!(list(&admin.get(&path)["mappings"]).len(), 5);
    users
}

/// Turns an item's route into that of its ACL.
fn acl_route(item: &str) -> String {
    format!("/permissions/acl{}", item.replacen("s/", "/", 1))
}

fn deny_read(user: &str) -> Value {
    json!({
        "principal_type": "user", "principal_id": user, "ace_type": "deny", "permissions": ["READ"],
    })
}

/// A file server, and a node that imports its permissions for [`Samba::USERS`].
struct Site {
    samba: Samba,
    admin: Admin,
    connector: Connector,
    users: Vec<String>,
    tokens: [String; 3],
    server: Server,
    _home: TempDir,
}

impl Site {
    fn new(samba: Samba, settings: Value) -> Self {
        let home = tempfile::tempdir().expect("a folder");
        let server = node(home.path());
        let admin = Admin::new(&server);
        let settings = merged(settings, &json!({ "sync_permissions": true }));
        let connector = admin.connect(SMB, samba.connector(), settings);
        let users = map_accounts(&admin, &connector);
        let tokens = Samba::USERS.map(|name| server.token(&format!("{name}@example.org")));
        Self { samba, admin, connector, users, tokens, server, _home: home }
    }

    fn sync(&self) -> Value {
        self.admin.sync(&self.connector)
    }

    fn items(&self) -> BTreeMap<String, Value> {
        self.admin.items(&self.connector)
    }

    fn client(&self, user: usize) -> Client {
        Client::new(&self.server, &format!("{}@example.org", Samba::USERS[user]))
    }

    fn get_as(&self, user: usize, path: &str) -> (u16, String) {
        let request = self.admin.http.get(format!("{}/api/v1{path}", self.admin.url));
        self.admin.runtime.block_on(async {
            let response =
                request.bearer_auth(&self.tokens[user]).send().await.expect("a response");
            (response.status().as_u16(), response.text().await.expect("a body"))
        })
    }

    /// Returns the status and the body of the response to a user's request.
    fn send_as(&self, user: usize, method: &str, path: &str, body: Value) -> (u16, Value) {
        let api = tests::Api::new(&self.admin.url, &self.tokens[user], tests::TIMEOUT);
        let body = Some(body).filter(|body| !body.is_null());
        self.admin.runtime.block_on(api.send(method, path, "", body)).expect("a response")
    }

    fn downloads(&self, user: usize, file: &Value) -> bool {
        let (status, body) = self.get_as(user, &format!("{}/content", route_of(file)));
        assert!(matches!(status, 200 | 403 | 404), "{status} {body}");
        status == 200
    }

    fn trash_total(&self, user: usize) -> Value {
        let (_, body) = self.get_as(user, &format!("/trash?share_id={}", self.connector.share));
        serde_json::from_str::<Value>(&body).expect("JSON")["total"].take()
    }
}

#[test]
fn imported_permissions_agree_with_samba() {
    let (home, samba) = (tempfile::tempdir().unwrap(), Samba::start());
    let server = node(home.path());
    let (admin, owner) = (Admin::new(&server), samba.user(Samba::ADMIN));
    let (mut random, mut files) = (ChaCha8Rng::seed_from_u64(41), Vec::new());
    for tree in 0..size("SCAIDRIVE_TEST_ACL_TREES", 3) {
        grow(&owner, &mut random, &format!("t{tree}"), 0, &mut files);
    }
    let connector = admin.connect(SMB, samba.connector(), json!({ "sync_permissions": true }));
    let users = map_accounts(&admin, &connector);
    let accounts = Samba::USERS.map(|name| samba.user(name));
    let compare = |files: &[String]| {
        let run = admin.sync(&connector);
        assert_eq!(run["status"], "succeeded", "{run:#}");
        let (items, mut outcomes) = (admin.items(&connector), [0; 3]);
        for path in files {
            for ((account, id), name) in accounts.iter().zip(&users).zip(Samba::USERS) {
                let passes =
                    path.match_indices('/').all(|(at, _)| account.can_traverse(&path[..at]));
                let expected =
                    (passes && account.can_read(path), passes && account.can_write(path));
                assert_eq!(rights(&admin, &items[path], id), expected, "{name} at {path}");
                outcomes[usize::from(expected.0) + usize::from(expected.1)] += 1;
            }
        }
        eprintln!("{} files; users with no, one and both rights: {outcomes:?}", files.len());
        assert!(!outcomes.contains(&0), "{outcomes:?}");
    };
    compare(&files);

    // A moved file keeps its permissions, and a changed folder does not pass them on.
    owner.rename(&files[0], "t1/moved.txt").unwrap();
    files[0] = "t1/moved.txt".to_owned();
    for path in files.iter().step_by(4) {
        owner.set_acl(path, false, &random_acl(&mut random, false)).unwrap();
    }
    owner.set_acl("t1", true, &[Ace::allow("everyone", Ace::FULL, Ace::BOTH)]).unwrap();
    compare(&files);
    unmapped_deny(&admin, &connector, &owner, &users[0]);
    conflict_copy(&admin, &connector, &samba, &users[1]);
}

fn conflict_copy(admin: &Admin, connector: &Connector, samba: &Samba, outsider: &str) {
    let (owner, acl) = (samba.user(Samba::ADMIN), [Ace::allow(Samba::USERS[0], Ace::MODIFY, 0)]);
    owner.write("private.txt", b"first").expect("a new file");
    owner.set_acl("private.txt", true, &acl).expect("a file");
    admin.sync(connector);
    admin.write(connector, "private.txt", "ours");
    owner.write("private.txt", b"theirs").expect("a file");
    assert_eq!(admin.sync(connector)["conflicts"], 1);
    admin.sync(connector);
    let mut items = admin.items(connector).into_iter();
    let (path, copy) = items.find(|(path, _)| path.starts_with("private (")).expect("a copy");
    assert!(!samba.user(Samba::USERS[1]).can_read(&path));
    assert_eq!(rights(admin, &copy, outsider), (false, false));
}

fn unmapped_deny(admin: &Admin, connector: &Connector, owner: &SmbUser, alice: &str) {
    let acl = [Ace::deny(UNKNOWN_SID, Ace::WRITE, 0), Ace::allow("everyone", Ace::MODIFY, 0)];
    owner.write("risk.txt", b"risk").expect("a new file");
    owner.set_acl("risk.txt", true, &acl).expect("a file");
    admin.sync(connector);
    let file = admin.items(connector)["risk.txt"].clone();
    assert_eq!(rights(admin, &file, alice), (true, false));
    let path = format!("{}/identity-mappings", connector.path);
    let risk = admin.get(&path)["principals"][0].clone();
    assert!(risk["id"] == UNKNOWN_SID && risk["is_risk"] == true, "{risk}");
    let csv = admin.send("GET", &format!("{path}?format=csv"), "text/csv", Vec::new());
    assert!(csv.expect("a response").1.contains(&format!("{UNKNOWN_SID},,")));
    let table = json!({ "mappings": [{ "source": UNKNOWN_SID, "target": "nobody" }] });
    admin.call(200, "PUT", &path, table);
    admin.sync(connector);
    assert_eq!(rights(admin, &file, alice), (true, true));
}
