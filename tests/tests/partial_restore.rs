//! Restores a purged share, folder and file from a scheduled backup into a running node.

mod damage;

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde_json::{Value, json};
use tests::{Api, Server, Start};
use tokio::runtime::Runtime;

const RESTORES: &str = "/cluster/backups/restores";
/// Empty files, which need no content pack. They fill several batches and blocks of rows.
const EMPTY_FILES: usize = 400;
const PATHS: [&str; 7] =
    ["empty/399", "hr", "hr/2026/pay.txt", "legal", "legal/case.txt", "paged.bin", "random.bin"];
const USERS: [&str; 3] = ["ann@example.org", "bob@example.org", "cleo@example.org"];

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_else(|| panic!("not a string: {value}")).to_owned()
}

struct Session {
    runtime: Runtime,
    api: Api,
}

impl Session {
    fn new(server: &Server, email: &str) -> Self {
        let api = Api::new(&server.url, &server.token(email), Duration::from_secs(120));
        Self { runtime: Runtime::new().expect("a runtime"), api }
    }

    fn send(&self, method: &str, path: &str, body: Option<Value>) -> (u16, Value) {
        self.runtime.block_on(self.api.send(method, path, "", body)).expect("a response")
    }

    fn call(&self, method: &str, path: &str, body: Value) -> Value {
        let (status, body) = self.send(method, path, Some(body).filter(|body| !body.is_null()));
        assert!(status < 300, "{method} {path}: {body}");
        body
    }

    fn get(&self, path: &str) -> Value {
        self.call("GET", path, Value::Null)
    }

    fn id(&self, share: &str, path: &str) -> String {
        text(&self.get(&format!("/shares/{share}/items?path={path}"))["id"])
    }

    /// Returns an item's metadata, what each user may do, and the content of each version.
    fn describe(&self, share: &str, path: &str, users: &[String]) -> Value {
        let id = self.id(share, path);
        let kind = if id.starts_with("fil") { "file" } else { "folder" };
        let effective = format!("/permissions/effective?resource_type={kind}&resource_id={id}");
        let mask = |user| self.get(&format!("{effective}&principal_id={user}"))["mask"].clone();
        let item = self.get(&format!("/{kind}s/{id}"));
        let facts = ["owner_id", "created_at", "modified_at"].map(|field| text(&item[field]));
        let list = (kind == "file").then(|| self.get(&format!("/files/{id}/versions")));
        let versions = list.iter().flat_map(|list| list["versions"].as_array().expect("a list"));
        let versions = versions.map(|version| {
            let path = format!("/files/{id}/content?version={}", version["version_number"]);
            let bytes = self.runtime.block_on(async { self.api.get(&path).await.bytes().await });
            json!([node_base::sha256(&bytes.expect("a body")).to_string(), version["created_at"]])
        });
        let masks: Value = users.iter().map(mask).collect();
        json!({ "facts": facts, "masks": masks, "versions": versions.collect::<Value>() })
    }

    /// Purges the tenant's only share with content, and waits until its chunks are collected.
    fn purge_share(&self, share: &str) {
        self.call("DELETE", &format!("/shares/{share}"), Value::Null);
        self.call("DELETE", &format!("/shares/{share}?permanent=true"), Value::Null);
        tests::wait("the chunks are collected", || {
            self.get("/quotas/usage/tenant")["physical_bytes"] == 0
        });
    }

    fn wait_for(&self, id: &str, field: &str) -> Value {
        let mut restore = Value::Null;
        tests::wait(&format!("the job has {field}"), || {
            restore = self.get(&format!("{RESTORES}/{id}"));
            !restore["job"][field].is_null()
        });
        restore
    }
}

/// Creates Ann's share `Load`. Bob is denied `hr`, and `legal` does not inherit.
fn create_share(ann: &Session, [_, bob, cleo]: &[String; 3]) -> String {
    let share = ann.runtime.block_on(ann.api.make_share());
    let mut files: Vec<_> =
        (0..EMPTY_FILES).map(|n| (format!("empty/{n}"), String::new())).collect();
    files.extend([PATHS[2], PATHS[4]].map(|path| (path.to_owned(), format!("zebra {path}"))));
    ann.runtime.block_on(async {
        ann.api.upload_batch(&share, "batch", &files).await;
        ann.api.upload(&share, "random.bin", "", &crate::random_bytes(1 << 20)).await;
    });
    ann.call("PUT", &format!("/files/{}/content", ann.id(&share, PATHS[2])), json!("a raise"));
    let chunks = vec![json!({ "size": 3, "sha256": node_base::sha256(b"123").to_string() }); 300];
    let upload =
        json!({ "share_id": share, "file_name": "paged.bin", "file_size": 900, "chunks": chunks });
    let upload = text(&ann.call("POST", "/uploads", upload)["session_id"]);
    ann.call("PUT", &format!("/uploads/{upload}/chunks/0"), json!(123));
    ann.call("POST", &format!("/uploads/{upload}/complete"), json!({}));
    for (user, role) in [(bob, "contributor"), (cleo, "reader")] {
        let member = json!({ "principal_type": "user", "principal_id": user, "role": role });
        ann.call("POST", &format!("/shares/{share}/members"), member);
    }
    let acl = |path| format!("/permissions/acl/folder/{}", ann.id(&share, path));
    let deny = json!({
        "principal_type": "user", "principal_id": bob, "ace_type": "deny", "permissions": ["READ"],
    });
    ann.call("POST", &acl("hr"), deny);
    let private = json!({ "inherit_from_parent": false, "copy_inherited": false });
    ann.call("PUT", &format!("{}/inheritance", acl("legal")), private);
    share
}

/// Makes a backup, and returns its pack of content.
fn back_up(server: &Server, home: &Path) -> PathBuf {
    let (target, key) = (home.join("target"), home.join("recovery.key"));
    fs::create_dir(&target).expect("a folder");
    let (to, key) = (target.to_string_lossy(), key.to_string_lossy());
    server.command(&["backup", "schedule", "--to", &to, "--recovery-key-file", &key]);
    server.command(&["backup", "status", "--wait"]);
    server.command(&["backup", "pause"]);
    let packs = fs::read_dir(target.join("data")).expect("a folder").flatten();
    packs.max_by_key(|pack| pack.metadata().expect("a file").len()).expect("a pack").path()
}

fn check_browsing(server: &Server, admin: &Session, ann: &Session) {
    let listed = server.try_command(&["backup", "browse", "Load", "empty", "--json"]).json();
    assert_eq!(listed["entries"].as_array().map(Vec::len), Some(EMPTY_FILES));
    for command in ["browse", "restore"] {
        let absent = server.try_command(&["backup", command, "Load", "absent"]);
        assert!(absent.errors.contains("from `backup list` with --backup"), "{absent:?}");
    }
    let page = admin.get("/cluster/backups/entries?share=Load&offset=1&limit=1");
    assert_eq!(json!([page["entries"][0]["name"], page["total"]]), json!(["hr", 5]));
    for (session, body, status, message) in [
        (ann, json!({ "share": "Load" }), 403, "SCOPE_MISSING"),
        (admin, json!({ "share": "Other" }), 422, "not in this backup"),
        (admin, json!({ "share": "Load", "path": "paged.bin/hr" }), 422, "not in this backup"),
        (admin, json!({ "share": "Load", "path": "hr/.." }), 422, "not in this backup"),
        (admin, json!({ "share": "Load", "backup": 9 }), 422, "no backup 9"),
    ] {
        let (got, error) = session.send("POST", RESTORES, Some(body));
        assert!(got == status && error.to_string().contains(message), "{got} {error}");
    }
}

/// Bob is denied one folder, another stops inheriting and Cleo is removed, all before a purge.
fn check_later_restrictions(server: &Server, admin: &Session, users: &[String; 3]) {
    let share = text(&admin.call("POST", "/shares", json!({ "name": "Later" }))["id"]);
    for user in users {
        let member = json!({ "principal_type": "user", "principal_id": user, "role": "reader" });
        admin.call("POST", &format!("/shares/{share}/members"), member);
    }
    let names = ["denied", "private", "open"];
    for name in names {
        admin.call("POST", "/folders", json!({ "share_id": share, "name": name }));
    }
    server.command(&["backup", "run", "--wait"]);
    let acl = |path| format!("/permissions/acl/folder/{}", admin.id(&share, path));
    let [_, bob, cleo] = users;
    let deny = json!({
        "principal_type": "user", "principal_id": bob, "ace_type": "deny", "permissions": ["READ"],
    });
    admin.call("POST", &acl("denied"), deny);
    let private = json!({ "inherit_from_parent": false, "copy_inherited": false });
    admin.call("PUT", &format!("{}/inheritance", acl("private")), private);
    for suffix in [format!("/members/{cleo}").as_str(), "", "?permanent=true"] {
        admin.call("DELETE", &format!("/shares/{share}{suffix}"), Value::Null);
    }
    let done = server.try_command(&["backup", "restore", "Later", "--json"]).json();
    assert_eq!(done["issues"].to_string().matches("restrictions_recovered").count(), 3, "{done}");
    let share = text(&done["restored_share_id"]);
    let masks = names.map(|name| admin.describe(&share, name, users)["masks"].clone());
    assert_eq!(json!(masks), json!([[1, 0, 0], [0, 0, 0], [1, 1, 0]]));
}

#[test]
fn a_purged_share_and_file_return_with_their_permissions_despite_a_kill() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let mut start = Start::at(&home.path().join("node"));
    start.environment.push(("SCAIDRIVE_UPKEEP_ROUND_MS".to_owned(), "100".to_owned()));
    let server = start.ready();
    let users = USERS.map(|email| text(&Session::new(&server, email).get("/users/me")["id"]));
    let [admin, ann] = ["admin@scaidrive.local", USERS[0]].map(|it| Session::new(&server, it));
    let share = create_share(&ann, &users);
    let before = PATHS.map(|path| admin.describe(&share, path, &users));
    let masks = json!([before[0]["masks"], before[2]["masks"], before[4]["masks"]]);
    assert_eq!(masks, json!([[63, 15, 1], [63, 14, 1], [63, 0, 0]]));
    let pack = back_up(&server, home.path());
    admin.purge_share(&share);
    check_browsing(&server, &admin, &ann);

    // A link to itself cannot be opened, so the job stalls after the empty files.
    let mut packed = fs::read(&pack).expect("a pack");
    fs::remove_file(&pack).expect("a pack");
    std::os::unix::fs::symlink(&pack, &pack).expect("a link");
    let id = text(&admin.call("POST", RESTORES, json!({ "share": "Load" }))["job"]["id"]);
    let stalled = admin.wait_for(&id, "error");
    assert!(stalled["files"] != 0 && stalled["job"]["finished_at"].is_null(), "{stalled}");
    server.kill();
    fs::remove_file(&pack).and_then(|()| fs::write(&pack, &packed)).expect("a pack");
    let server = start.ready();
    let admin = Session::new(&server, "admin@scaidrive.local");
    let done = admin.wait_for(&id, "finished_at");
    let kinds = [&done["issues"][0]["kind"], &done["issues"][1]];
    let counts = json!([done["files"], done["job"]["progress"]["total"], kinds]);
    assert_eq!(counts, json!([EMPTY_FILES + 4, EMPTY_FILES + 8, ["original_purged", null]]));
    let share = text(&done["restored_share_id"]);
    assert_eq!(PATHS.map(|path| admin.describe(&share, path, &users)), before);
    let [ann, bob] = [USERS[0], USERS[1]].map(|email| Session::new(&server, email));
    let finds = |user: &Session| user.get("/search?q=zebra").to_string().contains("case.txt");
    tests::wait("the restored text is indexed", || finds(&ann));
    assert!(!finds(&bob));

    // The folder that restricted the file is gone, and an open one has its name.
    let purge = format!("/folders/{}?permanent=true", admin.id(&share, "hr"));
    admin.call("DELETE", &purge, Value::Null);
    admin.call("POST", "/folders", json!({ "share_id": share, "name": "hr" }));
    let output = server.command(&["backup", "restore", "Load", PATHS[2]]);
    assert!(output.contains("/hr/2026: permissions limited"), "{output}");
    assert!(output.contains("/hr/2026: no longer inherits"), "{output}");
    assert_eq!(admin.describe(&share, PATHS[2], &users), before[2]);

    admin.purge_share(&share);
    let (intact, middle) = (packed.clone(), packed.len() / 2);
    packed[middle] ^= 1;
    fs::write(&pack, &packed).expect("a pack");
    let ran = server.try_command(&["backup", "restore", "Load"]);
    assert_eq!(ran.code, Some(8), "{}", ran.errors);
    assert!(ran.output.contains("403 files") && ran.output.contains("corrupt"), "{}", ran.output);
    let events = admin.get("/enterprise/audit/events?action=backup.restore_completed");
    assert_eq!(events["events"].as_array().map(Vec::len), Some(3), "{events}");
    fs::write(&pack, intact).expect("a pack");
    check_later_restrictions(&server, &admin, &users);
    assert_eq!(server.stop(), Some(0));
    assert_eq!(start.form(&["check", "--deep"]).json()["is_sound"], true);
}
