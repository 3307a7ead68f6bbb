//! What is closed, kept back or refused.

use serde_json::{Value, json};
use tests_remote::{Ace, Graph, Samba};

use super::{Site, acl_route, deny_read, rights};
use crate::connectors::{Admin, assert_error, assert_run, node, route_of, text};

const BOB: usize = 1;

fn only(who: &str) -> [Ace; 1] {
    [Ace::allow(who, Ace::FULL, Ace::BOTH)]
}

/// Starts a server whose folder `base` has these items, all open to everyone.
fn server_with(paths: &[&str]) -> Samba {
    let samba = Samba::start();
    let owner = samba.user(Samba::ADMIN);
    owner.create_folder("base").expect("a new folder");
    owner.set_acl("base", true, &only("everyone")).expect("a folder");
    for path in paths.iter().map(|path| format!("base/{path}")) {
        let is_file = path.contains('.');
        let made = if is_file { owner.write(&path, b"x") } else { owner.create_folder(&path) };
        made.expect("a new item");
    }
    samba
}

#[test]
fn what_the_connector_cannot_see_is_closed_until_it_can() {
    let files = ["open.txt", "locked.txt", "hr/pay.txt", "hidden.txt", "excluded.log"];
    let samba = server_with(&[&["hr"], &files[..]].concat());
    let owner = samba.user(Samba::ADMIN);
    owner.set_acl("base/hr/pay.txt", true, &only("fin")).unwrap();
    let site = Site::new(samba, json!({ "base_path": "base", "username": "carol" }));
    assert_run(&site.sync(), "succeeded", &[("pulled", 5)]);
    let items = site.items();
    let reads = || files.map(|path| site.downloads(BOB, &items[path]));
    let set = |who: &str, attributes: u32, patterns: Value| {
        owner.set_acl("base/locked.txt", true, &only(who)).unwrap();
        owner.set_acl("base/hr", true, &only(who)).unwrap();
        owner.set_attributes("base/hidden.txt", attributes).unwrap();
        site.admin.change(&site.connector, json!({ "exclude_patterns": { "patterns": patterns } }));
        site.sync()
    };
    assert_eq!(reads(), [true; 5]);
    let run = set("alice", 2, json!(["*.log"]));
    assert_eq!(reads(), [true, false, false, false, false]);
    ["locked.txt", "hidden.txt"].iter().for_each(|path| assert_error(&run, path, "closed"));
    assert_eq!(set("everyone", 0x80, json!([]))["status"], "succeeded");
    assert_eq!(reads(), [true; 5]);
    for (who, status) in [("alice", "failed"), ("everyone", "succeeded")] {
        owner.set_acl("base", true, &only(who)).unwrap();
        assert_run(&site.sync(), status, &[]);
        assert_eq!(reads(), [who == "everyone"; 5]);
    }
}

#[test]
fn held_deletions_are_closed_and_only_open_files_are_copied_back() {
    let files = ["top.txt", "docs/open.txt", "docs/pay.txt", "pay.txt"];
    let samba = server_with(&[&["docs"], &files[..]].concat());
    let owner = samba.user(Samba::ADMIN);
    for path in &files[2..] {
        owner.set_acl(&format!("base/{path}"), true, &only("bob")).unwrap();
    }
    let site = Site::new(samba, json!({ "base_path": "base" }));
    site.sync();
    let items = site.items();
    let reads = || files.map(|path| site.downloads(BOB, &items[path]));
    assert_eq!(reads(), [true; 4]);
    files.iter().for_each(|path| owner.delete(&format!("base/{path}")).unwrap());
    assert_run(&site.sync(), "partial", &[]);
    assert_eq!(reads(), [false; 4]);
    let run = site.admin.run(&site.connector, "deletions", json!({ "decision": "reject" }));
    assert_run(&run, "partial", &[("pushed", 2)]);
    files[2..].iter().for_each(|path| assert_error(&run, path, "kept back"));
    assert_eq!(reads(), [true, true, false, false]);
}

#[test]
fn a_moved_item_keeps_its_permissions_before_and_after_the_run() {
    let samba = server_with(&["common", "hr", "common/a.txt"]);
    let owner = samba.user(Samba::ADMIN);
    owner.set_acl("base/hr", true, &[Ace::allow("alice", Ace::MODIFY, Ace::BOTH)]).unwrap();
    owner.create_folder("base/hr/old").unwrap();
    for path in ["base/hr/pay.txt", "base/hr/old/pay.txt"] {
        owner.write(path, b"pay").unwrap();
    }
    let site = Site::new(samba, json!({ "base_path": "base" }));
    site.sync();
    site.admin.write(&site.connector, "hr/new.txt", "new");
    assert_run(&site.sync(), "succeeded", &[("pushed", 1)]);
    let items = site.items();
    let files = ["hr/pay.txt", "hr/old/pay.txt", "hr/new.txt", "common/a.txt"];
    let reads = |user| files.map(|path| site.downloads(user, &items[path]));
    for path in ["hr/pay.txt", "hr/old", "hr/new.txt", "common/a.txt"] {
        let to = if path.starts_with("hr") { "common" } else { "hr" };
        let route = format!("{}/move", route_of(&items[path]));
        site.admin.call(200, "POST", &route, json!({ "target_folder_id": items[to]["id"] }));
    }
    assert_eq!([reads(0), reads(BOB)], [[true; 4], [false, false, false, true]]);
    assert_run(&site.sync(), "succeeded", &[("moved", 4)]);
    assert_eq!([reads(0), reads(BOB)], [[true; 4], [false; 4]]);
    assert!(!site.samba.user("bob").can_read("base/common/pay.txt"));
}

/// C8
#[test]
fn a_restored_file_without_inheritance_returns_if_it_names_its_folders_readers() {
    let files = ["eng/open.txt", "mixed/all.txt", "eng/alice.txt", "mixed/open.txt"];
    let samba = server_with(&[&["eng", "mixed", "a"], &files[..]].concat());
    let owner = samba.user(Samba::ADMIN);
    (0..10).for_each(|number| owner.write(&format!("base/a/{number}"), b"stays").unwrap());
    let passed_on = |who| Ace::allow(who, Ace::MODIFY, Ace::BOTH);
    owner.set_acl("base/eng", true, &[passed_on("eng")]).unwrap();
    let way_in = Ace::allow("everyone", super::TRAVERSE, 0);
    let mixed = [passed_on("eng"), passed_on(super::UNKNOWN_SID), way_in];
    owner.set_acl("base/mixed", true, &mixed).unwrap();
    for (path, who) in files.into_iter().zip(["eng", "everyone", "alice", "eng"]) {
        owner.set_acl(&format!("base/{path}"), true, &[Ace::allow(who, Ace::READ, 0)]).unwrap();
    }
    let site = Site::new(samba, json!({ "base_path": "base" }));
    site.sync();
    let routes = files.map(|path| site.admin.route(&site.connector, path));
    routes.iter().for_each(|route| drop(site.admin.call(204, "DELETE", route, Value::Null)));
    assert_run(&site.sync(), "succeeded", &[("deleted", 4)]);
    for route in &routes {
        site.admin.call(200, "PATCH", route, json!({ "is_deleted": false }));
    }
    let run = site.sync();
    assert_run(&run, "partial", &[("pushed", 2)]);
    files[2..].iter().for_each(|path| assert_error(&run, path, "kept back"));
}

#[test]
fn a_change_that_a_run_would_undo_is_refused() {
    let samba = server_with(&["common", "other", "hr", "common/a.txt"]);
    let owner = samba.user(Samba::ADMIN);
    owner.set_acl("base/hr", true, &only("alice")).unwrap();
    owner.write("base/hr/pay.txt", b"pay").unwrap();
    let site = Site::new(samba, json!({ "base_path": "base", "target_path": "in" }));
    site.sync();
    let Site { admin, connector, users, .. } = &site;
    admin.write(connector, "out/b.txt", "b");
    let items = site.items();
    let check = |status, method, path: String, body| {
        let response = admin.call(status, method, &path, body).to_string();
        assert!(status != 403 || response.contains(" connector "), "{response}");
    };
    for (status, path) in [(403, "in/common/a.txt"), (403, "in"), (201, "out/b.txt")] {
        check(status, "POST", acl_route(&route_of(&items[path])), deny_read(&users[BOB]));
    }
    let hr = acl_route(&route_of(&items["in/hr"]));
    check(403, "PUT", format!("{hr}/inheritance"), json!({ "inherit_from_parent": true }));
    // An import would not carry a move out on the server.
    admin.change(connector, json!({ "sync_direction": "smb_to_scaidrive" }));
    for (status, path, to) in [
        (403, "in/hr/pay.txt", "in/common"),
        (403, "in/common", "in/hr"),
        (403, "in/common/a.txt", "in/hr"),
        (200, "in/common/a.txt", "out"),
        (403, "in/common/a.txt", "in/hr"),
        (200, "in/common/a.txt", "in/other"),
    ] {
        let target = json!({ "target_folder_id": items[to]["id"] });
        check(status, "POST", format!("{}/move", route_of(&items[path])), target);
    }
    admin.change(connector, json!({ "sync_direction": "bidirectional" }));
    assert_run(&site.sync(), "succeeded", &[("moved", 1)]);

    // Without the import, a restriction holds, and later content stays here.
    admin.change(connector, json!({ "sync_permissions": false }));
    check(201, "POST", acl_route(&route_of(&items["in/other"])), deny_read(&users[BOB]));
    admin.write(connector, "in/other/a.txt", "secret");
    assert_error(&site.sync(), "other/a.txt", "kept back");
    assert_eq!(owner.read("base/other/a.txt").unwrap(), b"x");
}

#[test]
fn a_removed_member_loses_imported_access_and_a_deny_above_it_is_refused() {
    let settings = json!({ "base_path": "base", "target_path": "top/in" });
    let site = Site::new(server_with(&["a.txt"]), settings);
    site.sync();
    let (Site { admin, connector, users, .. }, items) = (&site, site.items());
    for route in [format!("/shares/{}", connector.share), route_of(&items["top"])] {
        let response = admin.call(403, "POST", &acl_route(&route), deny_read(&users[BOB]));
        assert!(response.to_string().contains("Remove the member"), "{response}");
    }
    let file = &items["top/in/a.txt"];
    let member = format!("/shares/{}/members/{}", connector.share, users[BOB]);
    assert_eq!(rights(admin, file, &users[BOB]), (true, true));
    admin.call(200, "PATCH", &member, json!({ "role": "reader" }));
    assert_eq!(rights(admin, file, &users[BOB]), (true, false));
    admin.call(204, "DELETE", &member, Value::Null);
    assert_run(&site.sync(), "succeeded", &[]);
    assert_eq!([0, BOB].map(|user| site.downloads(user, file)), [true, false]);
    let (status, shared) = site.get_as(BOB, "/users/me/shared-items");
    assert!(status == 200 && !shared.contains(text(&items["top/in"]["id"])), "{shared}");
}

#[test]
fn permissions_follow_a_renamed_target_or_are_reported_as_stale() {
    let settings = json!({ "base_path": "base", "target_path": "Dept/NAS" });
    let site = Site::new(server_with(&["a.txt"]), settings);
    site.sync();
    let (Site { admin, connector, users, .. }, items) = (&site, site.items());
    let (parent, file) = (route_of(&items["Dept"]), &items["Dept/NAS/a.txt"]);
    admin.call(200, "PATCH", &parent, json!({ "name": "Sales" }));
    admin.write(connector, "Dept/NAS/unrelated.txt", "x");
    for path in ["Sales/NAS", "/Dept/NAS"] {
        admin.change(connector, json!({ "target_path": path }));
        assert_eq!(admin.get(&connector.path)["target_path"], "Sales/NAS");
    }
    assert!(site.downloads(BOB, file));
    site.samba.user(Samba::ADMIN).set_acl("base/a.txt", true, &only("alice")).unwrap();
    assert_run(&site.sync(), "succeeded", &[]);
    assert_eq!([0, BOB].map(|user| site.downloads(user, file)), [true, false]);
    for route in [&parent, &route_of(file)] {
        admin.call(403, "POST", &acl_route(route), deny_read(&users[BOB]));
    }
    admin.write(connector, "Denied/x.txt", "x");
    let denied = &site.items()["Denied"];
    admin.call(201, "POST", &acl_route(&route_of(denied)), deny_read(&users[BOB]));
    admin.call(403, "POST", &format!("{parent}/move"), json!({ "target_folder_id": denied["id"] }));
    let other = json!({ "name": "Other", "share_type": "project", "owner_id": admin.id });
    let other = json!({ "target_share_id": admin.call(201, "POST", "/shares", other)["id"] });
    let refused = admin.call(422, "POST", &format!("{parent}/move"), other);
    assert!(refused.to_string().contains("a connector imports"), "{refused}");

    let expect_stale = |is_stale: bool| {
        let message = admin.get(&connector.path)["status_message"].to_string();
        assert_eq!(message.contains("not refreshed"), is_stale, "{message}");
        tests::wait("the cluster's status agrees", || {
            let status = site.server.try_command(&["status"]).output;
            status.contains("refreshes no permissions") == is_stale
        });
    };
    for (action, is_stale) in [("pause", true), ("resume", false)] {
        admin.call(200, "POST", &format!("{}/{action}", connector.path), Value::Null);
        expect_stale(is_stale);
    }
    admin.call(204, "DELETE", &parent, Value::Null);
    assert_error(&site.sync(), "", "target folder is no longer in it");
    expect_stale(true);
    admin.change(connector, json!({}));
    assert_run(&site.sync(), "succeeded", &[("pulled", 1), ("pushed", 1)]);

    let is_reported = || site.server.try_command(&["status"]).output.contains("former-targets");
    tests::wait("the former target is reported", is_reported);
    let former = admin.get("/admin/former-targets")["targets"][0].take();
    assert_eq!(former["id"], items["Dept/NAS"]["id"]);
    let keep = format!("/admin/former-targets/{}/keep", text(&former["id"]));
    for status in [204, 404] {
        admin.call(status, "POST", &keep, Value::Null);
    }
    tests::wait("the problem ends", || !is_reported());
}

#[test]
fn the_same_holds_for_sharepoint() {
    let (home, graph) = (tempfile::tempdir().unwrap(), Graph::start());
    let server = node(home.path());
    let admin = Admin::new(&server);
    let ann = admin.add_user("ann");
    for path in ["common/a.txt", "common/b.log", "hr/shared.txt"] {
        graph.write(path, b"x");
    }
    for path in ["common", "hr/shared.txt"] {
        graph.grant(path, &[("ann@example.org", "write")]);
    }
    let settings = json!({ "sync_permissions": true });
    let connector = admin.connect("/sharepoint-connectors", graph.connector(), settings);
    assert_run(&admin.sync(&connector), "succeeded", &[("pulled", 3)]);
    admin.write(&connector, "common/board/plan.txt", "secret");
    let items = admin.items(&connector);
    let reads = || {
        ["common/a.txt", "common/b.log", "hr/shared.txt"]
            .map(|at| rights(&admin, &items[at], &ann).0)
    };
    assert_eq!(reads(), [true; 3]);
    let (file, board) = (route_of(&items["common/a.txt"]), route_of(&items["common/board"]));
    let inheritance = format!("{}/inheritance", acl_route(&board));
    admin.call(
        200,
        "PUT",
        &inheritance,
        json!({ "inherit_from_parent": false, "keep_caller": false }),
    );
    admin.call(403, "POST", &acl_route(&file), deny_read(&ann));
    for (status, to) in [(403, "common/board"), (200, "hr")] {
        let target = json!({ "target_folder_id": items[to]["id"] });
        admin.call(status, "POST", &format!("{file}/move"), target);
    }
    admin.change(&connector, json!({ "exclude_patterns": { "patterns": ["*.log"] } }));
    for action in ["dry-run", "sync"] {
        let run = admin.run(&connector, action, Value::Null);
        assert_run(&run, "partial", &[("moved", 1)]);
        assert_error(&run, "common/board/plan.txt", "kept back");
    }
    assert_eq!(reads(), [false, false, true]);
    admin.call(200, "PUT", &inheritance, json!({ "inherit_from_parent": true }));
    assert_run(&admin.sync(&connector), "succeeded", &[("pushed", 1)]);
}
