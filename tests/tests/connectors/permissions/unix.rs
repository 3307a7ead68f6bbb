//! Everyday work with files whose Unix modes are imported. None of them inherits.

use std::fs;

use serde_json::{Value, json};

use super::Site;
use crate::connectors::{
    ADMIN, assert_error, assert_run, local_tree, put, put_unix, route_of, text, unix_server,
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
fn owners_and_writers_delete_and_move_in_a_writable_folder_needs_root() {
    let files = [("a.txt", 0o664), ("b.txt", 0o644), ("read-only.txt", 0o444), ("Done", 0o775)];
    let site = site_with(&files);
    for (path, owner, mode) in [
        ("Fixed", "bob", 0o755),
        ("Fixed/c.txt", "alice", 0o664),
        ("Fixed/Home", "alice", 0o775),
        ("Sales/Empty", "alice", 0o775),
        ("Sales/carol.txt", "carol", 0o644),
        ("Sales/own.txt", "carol", 0o644),
        ("Sales/all.txt", "alice", 0o666),
        ("Sales/not-group.txt", "alice", 0o646),
        ("Sales/Full", "alice", 0o775),
        ("Sales/Full/d.txt", "alice", 0o644),
    ] {
        put_unix(&site.samba, path, owner, mode);
    }
    site.sync();
    let at = |path: &str| format!("{}:/{path}", site.connector.share);
    let clients = [ALICE, BOB, CAROL].map(|user| site.client(user));
    for (user, path, is_allowed) in [
        (CAROL, "Sales/b.txt", false),
        (CAROL, "Sales/not-group.txt", false),
        (CAROL, "Sales/Full", false),
        (BOB, "Sales/all.txt", false),
        (ALICE, "Fixed/c.txt", false),
        (ALICE, "Fixed/Home", false),
        (ALICE, "Sales/read-only.txt", false),
        (CAROL, "Sales/a.txt", true),
        (CAROL, "Sales/all.txt", true),
        (CAROL, "Sales/own.txt", true),
        (CAROL, "Sales/Empty", true),
        (ALICE, "Sales/carol.txt", true),
    ] {
        let ran = clients[user].try_run(&["rm", "-ry", &at(path)]);
        assert_eq!(ran.code == Some(0), is_allowed, "{path}: {ran:?}");
        assert!(is_allowed || ran.errors.contains("Do it on the file server"), "{path}: {ran:?}");
    }
    clients[ALICE].run(&["mv", &at("Sales/b.txt"), &at("Sales/Done/")]);
    assert_run(&site.sync(), "succeeded", &[("deleted", 4), ("moved", 1)]);
}

#[test]
fn a_file_moves_into_a_private_folder_also_by_copy_and_delete_needs_root() {
    let site = site_with(&[("a.txt", 0o644), ("b.txt", 0o644), ("Team", 0o770)]);
    let (alice, sales) = (site.client(ALICE), format!("{}:/Sales", site.connector.share));
    alice.run(&["mv", &format!("{sales}/b.txt"), &format!("{sales}/Team/")]);
    let folder = alice.path("synced");
    fs::create_dir(&folder).unwrap();
    let sync = ["sync", &folder.to_string_lossy(), &sales, "--once"];
    alice.run(&sync);
    fs::copy(folder.join("a.txt"), folder.join("Team/a.txt")).unwrap();
    fs::remove_file(folder.join("a.txt")).unwrap();
    alice.run(&sync);
    assert_run(&site.sync(), "succeeded", &[("moved", 2)]);
    for path in ["Sales/Team/a.txt", "Sales/Team/b.txt"] {
        let file = &site.items()[path];
        assert_eq!([CAROL, BOB].map(|user| site.downloads(user, file)), [true, false]);
    }
}

#[test]
fn only_owners_delete_in_a_sticky_folder_needs_root() {
    // The server reveals the bit to Alice's account, but not to that of an administrator.
    for (account, expected) in
        [("alice", [true, false, true, false]), ("admin", [true, true, false, false])]
    {
        let samba = unix_server();
        let folders = [("Team", 0o775), ("Sticky", 0o1775), ("Open", 0o777), ("Tmp", 0o1777)];
        for (folder, mode) in folders {
            put_unix(&samba, folder, "bob", mode);
            put_unix(&samba, &format!("{folder}/bob.txt"), "bob", 0o666);
            put_unix(&samba, &format!("{folder}/carol.txt"), "carol", 0o666);
        }
        let site = Site::new(samba, json!({ "username": account }));
        let run = site.sync();
        if account == "admin" {
            assert_error(&run, "Tmp", "sticky bit");
        } else {
            assert_eq!(run["status"], "succeeded", "{run:#}");
        }
        let items = site.items();
        let deletes = |folder: &str, name: &str| {
            let route = route_of(&items[&format!("{folder}/{name}")]);
            site.send_as(CAROL, "DELETE", &route, Value::Null).0 == 204
        };
        assert_eq!(folders.map(|it| deletes(it.0, "bob.txt")), expected, "{account}");
        assert_eq!(folders.map(|it| deletes(it.0, "carol.txt")), [true; 4], "{account}");
    }
}

#[test]
fn a_deletion_or_move_that_the_server_refuses_is_undone_needs_root() {
    let samba = unix_server();
    for (path, mode) in [("Open", 0o775), ("Sticky", 0o1775), ("Open/sub", 0o1775)] {
        put_unix(&samba, path, "alice", mode);
    }
    for path in ["Sticky/a.txt", "Sticky/b.txt", "Open/c.txt", "Open/sub/d.txt"] {
        put_unix(&samba, path, "alice", 0o664);
    }
    // The files that a run tries first belong to its account, so they do not reveal the bit.
    for path in (0..8).flat_map(|it| [format!("Sticky/{it}.txt"), format!("Open/sub/{it}.txt")]) {
        put_unix(&samba, &path, "carol", 0o664);
    }
    (0..10).for_each(|number| put(&samba.path(), &format!("stays{number}"), "stays"));
    let site = Site::new(samba, json!({ "username": "carol" }));
    site.sync();
    let (carol, items) = (site.client(CAROL), site.items());
    let at = |path: &str| format!("{}:/{path}", site.connector.share);
    for path in ["Sticky/a.txt", "Open/c.txt", "Open/sub"] {
        carol.run(&["rm", "-ry", &at(path)]);
    }
    carol.run(&["mv", &at("Sticky/b.txt"), &at("Open/")]);
    let run = site.sync();
    assert_error(&run, "Sticky/b.txt", "refused to move");
    for path in ["Sticky/a.txt", "Open/sub/d.txt"] {
        assert_error(&run, path, "refused to delete");
    }
    assert_run(&site.sync(), "succeeded", &[]);
    assert_eq!(site.admin.tree(&site.connector), local_tree(&site.samba.path()));
    let now = site.items();
    for path in ["Sticky/a.txt", "Sticky/b.txt"] {
        assert!(now[path]["id"] == items[path]["id"] && site.downloads(CAROL, &now[path]));
    }
    let notices = carol.try_run(&["inbox"]).output;
    for text in ["delete 'a.txt'", "move 'b.txt'", "delete 'd.txt'", "STATUS_ACCESS_DENIED"] {
        assert!(notices.contains(text), "{notices}");
    }
    assert!(!site.client(ALICE).try_run(&["inbox"]).output.contains("refused"));
    assert!(now.contains_key("Open/sub/d.txt") && !now.contains_key("Open/c.txt"));
}

/// C8
#[test]
fn a_restored_file_of_a_user_returns_if_it_was_open_needs_root() {
    let site = site_with(&["a.txt", "b.txt", "c.txt", "d.txt"].map(|name| (name, 0o644)));
    let (admin, files) = (&site.admin, ["Sales/open.txt", "Sales/private.txt"]);
    files.iter().for_each(|path| admin.write(&site.connector, path, path));
    site.sync();
    put_unix(&site.samba, files[1], "alice", 0o600);
    site.sync();
    let routes = files.map(|path| admin.route(&site.connector, path));
    routes.iter().for_each(|route| drop(admin.call(204, "DELETE", route, Value::Null)));
    assert_run(&site.sync(), "succeeded", &[("deleted", 2)]);
    for route in &routes {
        admin.call(200, "PATCH", route, json!({ "is_deleted": false }));
    }
    let run = site.sync();
    assert_run(&run, "partial", &[("pushed", 1)]);
    assert_error(&run, files[1], "more users could read it");
    let items = site.items();
    assert_eq!(files.map(|path| site.downloads(BOB, &items[path])), [true, false]);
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
