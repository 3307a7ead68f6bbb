//! Everyday work with files whose Unix modes are imported. None of them inherits.

use std::fs;

use serde_json::{Value, json};

use super::Site;
use crate::connectors::{
    ADMIN, assert_error, assert_run, put, put_unix, route_of, text, unix_server,
};

const ALICE: usize = 0;
const BOB: usize = 1;
const CAROL: usize = 2;

/// Imports Alice's files into `Sales`, which she and Carol may write, and Bob may read.
fn site_with(files: &[(&str, u32)]) -> Site {
    let samba = unix_server();
    put_unix(&samba, "Sales", "alice", 0o775);
    for (name, mode) in files {
        put_unix(&samba, &format!("Sales/{name}"), "alice", *mode);
    }
    let site = Site::new(samba, json!({}));
    assert_eq!(site.sync()["status"], "succeeded");
    site
}

/// C8
#[test]
fn a_mode_that_admits_the_folders_readers_restricts_nothing_needs_root() {
    let open = ["here.docx", "there.docx", "deleted.docx", "synced.docx", "gone.docx", "kept.docx"];
    let site = site_with(&[&open.map(|name| (name, 0o644))[..], &[("pay.txt", 0o600)]].concat());
    let (alice, items, root) = (site.client(ALICE), site.items(), site.samba.path());
    let (admin, share) = (&site.admin, &site.connector.share);
    let route = |name: &str| route_of(&items[&format!("Sales/{name}")]);
    admin.call(200, "PATCH", &route("here.docx"), json!({ "name": "here 2026.docx" }));
    fs::rename(root.join("Sales/there.docx"), root.join("Sales/there 2026.docx")).unwrap();
    admin.call(204, "DELETE", &route("deleted.docx"), Value::Null);
    assert_run(&site.sync(), "succeeded", &[("moved", 2), ("deleted", 1)]);

    let name = text(&admin.get(&format!("/shares/{share}"))["name"]).replace(' ', "%20");
    let url = format!("{}/dav/{name}/Sales/deleted.docx", admin.url);
    let request = admin.http.put(url).bearer_auth(&site.tokens[ALICE]).body("new");
    assert_eq!(admin.runtime.block_on(async { request.send().await }).unwrap().status(), 201);
    let folder = alice.path("synced");
    fs::create_dir(&folder).unwrap();
    let sync = ["sync", &folder.to_string_lossy(), &format!("{share}:/Sales"), "--once"];
    alice.run(&sync);
    fs::rename(folder.join("synced.docx"), folder.join("synced 2026.docx")).unwrap();
    alice.run(&sync);
    fs::remove_file(folder.join("gone.docx")).unwrap();
    let new = ["here.docx", "there.docx", "synced.docx", "kept.docx.bak", "menu.txt"];
    for name in new.into_iter().chain(["pay.txt.bak"]) {
        put(&folder, name, format!("new {name}"));
    }
    alice.run(&sync);

    let run = site.sync();
    assert_run(&run, "partial", &[("moved", 1), ("deleted", 1), ("pushed", 6)]);
    let items = site.items();
    for path in new.into_iter().chain(["deleted.docx"]).map(|name| format!("Sales/{name}")) {
        assert!(site.downloads(BOB, &items[&path]) && root.join(&path).exists(), "{path}");
    }
    assert_error(&run, "Sales/pay.txt.bak", "kept back");
    assert!(!site.downloads(CAROL, &items["Sales/pay.txt.bak"]));

    admin.call(200, "PATCH", &route("gone.docx"), json!({ "is_deleted": false }));
    assert_run(&site.sync(), "partial", &[("pushed", 1)]);
}

#[test]
fn an_owner_deletes_and_moves_a_file_in_a_writable_folder_needs_root() {
    let files = [("a.txt", 0o664), ("b.txt", 0o644), ("read-only.txt", 0o444), ("Done", 0o775)];
    let site = site_with(&files);
    put_unix(&site.samba, "Fixed", "bob", 0o755);
    put_unix(&site.samba, "Fixed/c.txt", "alice", 0o644);
    site.sync();
    let at = |path: &str| format!("{}:/{path}", site.connector.share);
    let clients = [site.client(ALICE), site.client(CAROL)];
    for (client, path, is_allowed) in [
        (1, "Sales/a.txt", false),
        (0, "Fixed/c.txt", false),
        (0, "Sales/read-only.txt", false),
        (0, "Sales/a.txt", true),
    ] {
        let ran = clients[client].try_run(&["rm", &at(path)]);
        assert_eq!(ran.code == Some(0), is_allowed, "{path}: {ran:?}");
    }
    clients[0].run(&["mv", &at("Sales/b.txt"), &at("Sales/Done/")]);
    assert_run(&site.sync(), "succeeded", &[("deleted", 1), ("moved", 1)]);
}

#[test]
fn the_advice_for_a_refused_move_works_in_a_synced_directory_needs_root() {
    let site = site_with(&[("a.txt", 0o644), ("b.txt", 0o644), ("Team", 0o770)]);
    let (alice, sales) = (site.client(ALICE), format!("{}:/Sales", site.connector.share));
    let refused = alice.try_run(&["mv", &format!("{sales}/a.txt"), &format!("{sales}/Team/")]);
    assert!(refused.errors.contains("once the copy has synced"), "{refused:?}");
    let folder = alice.path("synced");
    fs::create_dir(&folder).unwrap();
    let sync = ["sync", &folder.to_string_lossy(), &sales, "--once"];
    alice.run(&sync);
    fs::copy(folder.join("a.txt"), folder.join("Team/a.txt")).unwrap();
    alice.run(&sync);
    fs::remove_file(folder.join("a.txt")).unwrap();
    alice.run(&sync);
    assert_run(&site.sync(), "succeeded", &[("pushed", 1), ("deleted", 1)]);
    let file = &site.items()["Sales/Team/a.txt"];
    assert_eq!([CAROL, BOB].map(|user| site.downloads(user, file)), [true, false]);
}

#[test]
fn a_retention_action_can_be_lifted_needs_root() {
    let site = site_with(&[("a.txt", 0o644)]);
    let (admin, file) = (tests::Client::new(&site.server, ADMIN), &site.items()["Sales/a.txt"]);
    let [scope, path] =
        ["Sales", "Sales/a.txt"].map(|at| format!("{}:/{at}", site.connector.share));
    let rights = || super::rights(&site.admin, file, &site.users[ALICE]);
    for (action, reads) in [("--action=quarantine", false), ("--action=archive", true)] {
        let add = ["retention", "add", "Old", &scope, "--after-days=0", action];
        let hint = admin.try_run(&add).errors;
        let code = hint.split_whitespace().last().unwrap();
        let policy = admin.json(&[&add[..], &["--confirm", code]].concat());
        admin.run(&["retention", "run"]);
        admin.run(&["retention", "remove", text(&policy["id"])]);
        site.sync();
        assert_eq!(rights(), (reads, false));
        let refused = admin.try_run(&["acl", "remove", &path, "everyone", "--allow"]);
        assert!(refused.errors.contains("connector"), "{refused:?}");
        admin.run(&["acl", "remove", &path, "everyone", "--deny"]);
        assert_run(&site.sync(), "succeeded", &[]);
        assert_eq!(rights(), (true, true));
    }

    // The deny entries of the source stay: its unmapped group is denied to everyone.
    put_unix(&site.samba, "Sales/a.txt", "alice", 0o604);
    site.admin.call(
        200,
        "PUT",
        &format!("{}/identity-mappings", site.connector.path),
        json!({ "mappings": [] }),
    );
    site.sync();
    let refused = admin.try_run(&["acl", "remove", &path, "everyone", "--deny"]);
    assert!(refused.errors.contains("connector"), "{refused:?}");
}
