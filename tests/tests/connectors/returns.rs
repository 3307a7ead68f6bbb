//! Without `sync_permissions`, an item returns to a Unix server if it was open there (P11 and C8).

use std::fs;

use serde_json::{Value, json};
use tests::{Client, wait};

use super::{
    ADMIN, Admin, SMB, assert_error, assert_run, local_tree, node, put, put_unix, route_of, text,
    unix_server,
};

/// Each item with its mode, and whether it returns.
const ITEMS: [(&str, u32, bool); 10] = [
    ("Sales/open.txt", 0o644, true),
    ("Sales/private.txt", 0o600, false),
    ("Sales/group.txt", 0o640, false),
    ("Sales/others.txt", 0o604, false),
    ("Sales/sub", 0o755, true),
    ("Sales/sub/open.txt", 0o644, true),
    ("Sales/board", 0o700, false),
    ("Sales/board/open.txt", 0o644, false),
    ("Team/sub", 0o770, true),
    ("Team/sub/group.txt", 0o660, true),
];

/// Returns a time on the node's clock that is before all later changes.
pub(super) fn moment(admin: &Admin) -> String {
    let now = || {
        let group = admin.call(201, "POST", "/admin/groups", json!({ "name": "Clock" }));
        admin.try_call("DELETE", &format!("/admin/groups/{}", text(&group["id"])), Value::Null);
        text(&group["created_at"]).to_owned()
    };
    let at = now();
    wait("the node's clock advances", || now() > at);
    at
}

#[test]
fn a_rewind_publishes_what_was_open_needs_root() {
    for is_at_source in [false, true] {
        let (home, samba) = (tempfile::tempdir().unwrap(), unix_server());
        let server = node(home.path());
        let (admin, root) = (Admin::new(&server), samba.path());
        put_unix(&samba, "Sales", "carol", 0o775);
        put_unix(&samba, "Team", "carol", 0o770);
        put_unix(&samba, "Sales/later.txt", "alice", 0o644);
        put(&root, "stays.txt", "stays");
        for (path, mode, _) in ITEMS {
            put_unix(&samba, path, "alice", mode);
        }
        let connector = admin.connect(SMB, samba.connector(), json!({}));
        assert_eq!(admin.sync(&connector)["status"], "succeeded");
        let (items, at) = (admin.items(&connector), moment(&admin));
        let later = root.join("Sales/later.txt");
        fs::set_permissions(later, std::os::unix::fs::PermissionsExt::from_mode(0o600)).unwrap();
        if is_at_source {
            admin.sync(&connector);
        }

        for path in ITEMS.iter().rev().map(|item| item.0).chain(["Sales/later.txt"]) {
            match (is_at_source, path.contains('.')) {
                (true, true) => fs::remove_file(root.join(path)).unwrap(),
                (true, false) => fs::remove_dir(root.join(path)).unwrap(),
                _ => drop(admin.call(204, "DELETE", &route_of(&items[path]), Value::Null)),
            }
        }
        put(&root, "Sales/ransom.txt", "pay us");
        assert_run(&admin.sync(&connector), "succeeded", &[("pulled", 1), ("deleted", 8)]);

        let share = format!("{}:", connector.share);
        Client::new(&server, ADMIN).json(&["rewind", &share, "--to", &at]);
        for action in ["dry-run", "sync"] {
            let run = admin.run(&connector, action, Value::Null);
            assert_run(&run, "partial", &[("pushed", 3), ("deleted", 1)]);
            assert_error(&run, "Sales/later.txt", "kept back");
        }
        let (ours, theirs) = (admin.tree(&connector), local_tree(&root));
        for (path, _, returns) in ITEMS {
            assert_eq!(theirs.get(path), returns.then(|| &ours[path]), "{path}");
        }
    }
}

#[test]
fn a_restored_file_returns_only_to_its_readers_needs_root() {
    let (home, samba) = (tempfile::tempdir().unwrap(), unix_server());
    let server = node(home.path());
    let (admin, root) = (Admin::new(&server), samba.path());
    for (folder, mode) in [("Sales", 0o775), ("Board", 0o700), ("Opened", 0o770)] {
        put_unix(&samba, folder, "alice", mode);
    }
    let files = [("Sales/a.txt", 0o644), ("Board/notes.txt", 0o644), ("Opened/b.txt", 0o660)];
    for (path, mode) in files.into_iter().chain([("Sales/pay.txt", 0o600), ("stays.txt", 0o644)]) {
        put_unix(&samba, path, "alice", mode);
    }
    let connector = admin.connect(SMB, samba.connector(), json!({}));
    admin.sync(&connector);
    let items = admin.items(&connector);
    for path in files.map(|file| file.0).into_iter().chain(["Sales/pay.txt"]) {
        admin.call(204, "DELETE", &route_of(&items[path]), Value::Null);
    }
    // Neither a neighbour nor a namesake of a private file is kept back.
    admin.write(&connector, "Sales/menu.txt", "soup");
    admin.write(&connector, "Sales/Archive/notes.txt", "unrelated");
    assert_run(&admin.sync(&connector), "succeeded", &[("deleted", 4), ("pushed", 2)]);

    for (path, _) in files {
        admin.call(200, "PATCH", &route_of(&items[path]), json!({ "is_deleted": false }));
    }
    put_unix(&samba, "Opened", "alice", 0o775);
    let route = format!("{}/move", route_of(&items["Board/notes.txt"]));
    admin.call(200, "POST", &route, json!({ "target_folder_id": items["Sales"]["id"] }));
    let run = admin.sync(&connector);
    assert_run(&run, "partial", &[("pushed", 1)]);
    assert!(root.join("Sales/a.txt").exists());
    for path in ["Sales/notes.txt", "Opened/b.txt"] {
        assert_error(&run, path, "kept back");
    }
}
