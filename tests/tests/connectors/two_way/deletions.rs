//! What a deletion on one side does on the other.

use serde_json::{Value, json};
use tests::Client;
use tests_remote::{Graph, Samba};

use crate::connectors::{
    ADMIN, Admin, SMB, assert_error, assert_run, local_tree, node, put, route_of, text,
};

#[test]
fn large_deletions_wait_and_folders_with_excluded_files_stay_deleted() {
    let (home, samba) = (tempfile::tempdir().unwrap(), Samba::start());
    let server = node(home.path());
    let (admin, root) = (Admin::new(&server), samba.path());
    for (folder, files) in [("kept", 35), ("deleted", 30), ("moved", 21), ("few/sub", 19)] {
        (0..files).for_each(|number| put(&root, &format!("{folder}/{number}"), folder));
    }
    for path in ["few/sub/.env", "few/mac/.DS_Store", "few/open/~$a.docx", "few/open/a.docx"] {
        put(&root, path, path);
    }
    let connector = admin.connect(SMB, samba.connector(), json!({ "target_path": "t" }));
    assert_run(&admin.sync(&connector), "succeeded", &[("pulled", 106)]);
    let expect_held = |folder: &str, files: u64| {
        let (before, run) = (local_tree(&root), admin.sync(&connector));
        assert_run(&run, "partial", &[]);
        assert_error(&run, folder, "waits for confirmation");
        assert_eq!(admin.get(&connector.path)["held_deletions"], files);
        assert_eq!(local_tree(&root), before);
        let run = admin.run(&connector, "deletions", json!({ "decision": "confirm" }));
        assert_run(&run, "succeeded", &[("deleted", files)]);
        assert!(!root.join(folder).exists());
    };
    admin.call(204, "DELETE", &admin.route(&connector, "t/deleted"), Value::Null);
    expect_held("deleted", 30);
    let route = format!("{}/move", admin.route(&connector, "t/moved"));
    admin.call(200, "POST", &route, json!({ "target_share_id": connector.share }));
    expect_held("moved", 21);

    admin.call(204, "DELETE", &admin.route(&connector, "t/few"), Value::Null);
    assert_run(&admin.sync(&connector), "succeeded", &[("deleted", 20)]);
    assert_run(&admin.sync(&connector), "succeeded", &[]);
    assert!(!admin.tree(&connector).contains_key("t/few"));
    assert!(root.join("few/sub/.env").exists());
    assert!(!root.join("few/mac").exists(), "Finder's own file keeps no folder");
    put(&root, "few/sub/new", "new");
    assert_run(&admin.sync(&connector), "succeeded", &[("pulled", 1)]);
    let paths = admin.tree(&connector).into_keys().filter(|path| path.starts_with("t/few"));
    assert_eq!(paths.collect::<Vec<_>>(), ["t/few", "t/few/sub", "t/few/sub/new"]);
}

#[test]
fn a_confirmation_covers_the_reviewed_files_and_a_rejection_restores_the_originals() {
    let (home, samba) = (tempfile::tempdir().unwrap(), Samba::start());
    let server = node(home.path());
    let (admin, root) = (Admin::new(&server), samba.path());
    for folder in ["old", "keep"] {
        (0..25).for_each(|number| put(&root, &format!("{folder}/{number}"), folder));
    }
    let connector = admin.connect(SMB, samba.connector(), json!({ "name": "NAS" }));
    admin.sync(&connector);
    let (items, before) = (admin.items(&connector), local_tree(&root));
    let delete = |path: &str| admin.call(204, "DELETE", &route_of(&items[path]), Value::Null);
    let client = Client::new(&server, ADMIN);
    let confirm = |flag: &str, value: &str| {
        client.try_run(&["connector", "confirm-deletions", "NAS", flag, value])
    };
    delete("old");
    let reviewed = admin.sync(&connector);
    admin.call(200, "PATCH", &route_of(&items["old"]), json!({ "is_deleted": false }));
    delete("keep/0");
    delete("keep");
    assert_eq!(admin.sync(&connector)["held_deletions"], 25);
    for ran in [confirm("--files", "25"), confirm("--run", text(&reviewed["id"]))] {
        assert!(ran.errors.contains("differ from those that were confirmed"), "{ran:?}");
    }
    assert_eq!(local_tree(&root), before);

    let rejected = admin.run(&connector, "deletions", json!({ "decision": "reject" }));
    assert_run(&rejected, "succeeded", &[("moved", 2)]);
    assert!(admin.items(&connector).values().map(route_of).eq(items.values().map(route_of)));

    delete("old");
    let reviewed = admin.sync(&connector);
    for run in ["25", text(&rejected["id"])] {
        let route = format!("{}/deletions?run_id={run}", connector.path);
        admin.call(422, "POST", &route, json!({ "decision": "confirm" }));
    }
    assert_eq!(confirm("--run", text(&reviewed["id"])).code, Some(0));
    assert_eq!(["old", "keep/0"].map(|path| root.join(path).exists()), [false, true]);
}

#[test]
fn a_retention_policy_deletes_at_the_source_only_after_a_confirmation() {
    let (home, samba) = (tempfile::tempdir().unwrap(), Samba::start());
    let server = node(home.path());
    let (admin, root) = (Admin::new(&server), samba.path());
    let client = Client::new(&server, ADMIN);
    let connector = admin.connect(SMB, samba.connector(), json!({}));
    let scope = format!("{}:/old", connector.share);
    client.run(&["mkdir", &scope]);
    let policy =
        client.json(&["retention", "add", "Old", &scope, "--after-days=0", "--action=delete"]);
    client.run(&["retention", "run"]);
    for path in ["old/a", "old/b", "c"] {
        put(&root, path, path);
    }
    assert_run(&admin.sync(&connector), "succeeded", &[("pulled", 3)]);
    let purge = format!("{}?permanent=true", admin.route(&connector, "old/a"));
    let restored = admin.route(&connector, "old/b");
    client.run(&["retention", "run"]);
    // Neither the policy nor the file is left to show the cause of the deletion.
    client.run(&["retention", "remove", text(&policy["id"])]);
    admin.call(204, "DELETE", &purge, Value::Null);
    admin.call(200, "PATCH", &restored, json!({ "is_deleted": false }));
    for action in ["dry-run", "sync"] {
        assert_error(&admin.run(&connector, action, Value::Null), "old/a", "A retention policy");
    }
    assert!(text(&admin.get(&connector.path)["status_message"]).starts_with("Deletions are held"));
    assert!(root.join("old/a").exists());
    let run = admin.run(&connector, "deletions", json!({ "decision": "confirm" }));
    assert_run(&run, "succeeded", &[("deleted", 1)]);
    admin.call(204, "DELETE", &restored, Value::Null);
    assert_run(&admin.sync(&connector), "succeeded", &[("deleted", 1)]);
}

/// Deletes 26 files in steps that are each too small for the guard, and restarts the node between
/// them. `delete_there` is `None` to delete them in the share.
fn check_small_steps(routes: &str, source: Value, delete_there: Option<&dyn Fn(&str)>) {
    let home = tempfile::tempdir().expect("a folder");
    let server = node(home.path());
    let mut admin = Admin::new(&server);
    let connector = admin.connect(routes, source, json!({}));
    assert_run(&admin.sync(&connector), "succeeded", &[("pulled", 30)]);
    let items = admin.items(&connector);
    let delete = |admin: &Admin, numbers: std::ops::Range<u32>| {
        for path in numbers.map(|number| number.to_string()) {
            match delete_there {
                Some(delete) => delete(&path),
                None => drop(admin.call(204, "DELETE", &route_of(&items[&path]), Value::Null)),
            }
        }
        admin.sync(&connector)
    };
    assert_run(&delete(&admin, 0..10), "succeeded", &[("deleted", 10)]);
    assert_run(&delete(&admin, 10..20), "succeeded", &[("deleted", 10)]);
    let server = server.kill().ready();
    admin.token = server.token(ADMIN);
    admin.turn_to(&server);
    for numbers in [20..21, 21..25] {
        let run = delete(&admin, numbers);
        assert_run(&run, "partial", &[]);
        assert_error(&run, "20", "waits for confirmation");
    }
    let run = admin.run(&connector, "deletions", json!({ "decision": "confirm" }));
    assert_run(&run, "succeeded", &[("deleted", 5)]);
    assert_run(&delete(&admin, 25..26), "succeeded", &[("deleted", 1)]);
}

#[test]
fn small_deletions_add_up_on_either_side_and_across_a_restart() {
    for is_at_source in [false, true] {
        let (samba, graph) = (Samba::start(), Graph::start());
        for path in (0..30).map(|number| number.to_string()) {
            put(&samba.path(), &path, &path);
            graph.write(&path, path.as_bytes());
        }
        let on_samba = |path: &str| std::fs::remove_file(samba.path().join(path)).unwrap();
        let on_graph = |path: &str| graph.delete(path);
        check_small_steps(SMB, samba.connector(), is_at_source.then_some(&on_samba));
        let routes = "/sharepoint-connectors";
        check_small_steps(routes, graph.connector(), is_at_source.then_some(&on_graph));
    }
}
