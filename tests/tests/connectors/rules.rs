//! Directions, conflict strategies, patterns, renames and change notifications.

use std::fs;
use std::time::Instant;

use serde_json::{Value, json};
use tests::wait;
use tests_remote::Samba;

use super::{
    Admin, Connector, SMB, assert_error, assert_run, checksum, list, local_tree, node, put, text,
};

/// Connects a folder of its own, which holds `a.txt`, and imports it.
fn connected(admin: &Admin, samba: &Samba, folder: &str, settings: Value) -> Connector {
    put(&samba.path().join(folder), "a.txt", "first");
    let connector = admin.connect(SMB, samba.connector(), json!({ "base_path": folder }));
    assert_run(&admin.sync(&connector), "succeeded", &[("pulled", 1)]);
    admin.change(&connector, settings);
    connector
}

#[test]
fn changes_follow_the_connectors_rules() {
    let (home, samba) = (tempfile::tempdir().unwrap(), Samba::start());
    let server = node(home.path());
    let admin = Admin::new(&server);
    both_ways(&admin, &samba);
    one_way(&admin, &samba);
    patterns(&admin, &samba);
    conflicts(&admin, &samba);
    notifications(&admin, &samba);
    let read = admin.metric(&server, "connector_read_bytes_total");
    assert!(read > 3 << 20, "{read}");
    assert!(!server.log().contains(Samba::PASSWORD) && !server.log().contains("panicked"));
}

fn both_ways(admin: &Admin, samba: &Samba) {
    let (root, user) = (samba.path().join("both"), samba.user(Samba::ADMIN));
    put(&root, "docs/Résumé.txt", "text");
    put(&root, "docs/empty", "");
    put(&root, "large.bin", crate::random_bytes(3 << 20));
    let connector = admin.connect(SMB, samba.connector(), json!({ "base_path": "\\both\\" }));
    let tested = admin.call(200, "POST", &format!("{}/test", connector.path), Value::Null);
    assert_eq!(tested["success"], true, "{tested}");
    admin.write(&connector, "ours/b.txt", "ours");

    let dry = admin.run(&connector, "dry-run", Value::Null);
    assert_run(&dry, "succeeded", &[("pulled", 3), ("pushed", 1)]);
    assert!(list(&dry["planned"]).contains(&json!({ "path": "ours/b.txt", "action": "push" })));
    assert_eq!((admin.tree(&connector).len(), local_tree(&root).len()), (2, 4));
    assert_run(&admin.sync(&connector), "succeeded", &[("pulled", 3), ("pushed", 1)]);
    assert_eq!(admin.tree(&connector), local_tree(&root));

    // A replaced file must not become hidden, which would exclude it from later runs.
    for content in ["second", "third"] {
        admin.write(&connector, "ours/b.txt", content);
        assert_run(&admin.sync(&connector), "succeeded", &[("pushed", 1)]);
    }
    let file = admin.route(&connector, "docs/Résumé.txt");
    user.write("both/docs/Résumé.txt", b"edited").expect("an edit");
    assert_run(&admin.sync(&connector), "succeeded", &[("pulled", 1)]);
    user.rename("both/docs", "both/papers").expect("a rename");
    user.rename("both/papers/Résumé.txt", "both/cv.txt").expect("a move");
    admin.call(200, "PATCH", &admin.route(&connector, "ours"), json!({ "name": "mine" }));
    assert_run(&admin.sync(&connector), "succeeded", &[("moved", 3)]);
    assert_eq!(admin.route(&connector, "cv.txt"), file);
    assert_eq!(admin.versions(&file).len(), 2);

    user.delete("both/large.bin").expect("a deletion");
    admin.call(204, "DELETE", &admin.route(&connector, "mine"), Value::Null);
    assert_run(&admin.sync(&connector), "succeeded", &[("deleted", 2)]);
    assert_eq!(admin.tree(&connector), local_tree(&root));
    assert_run(&admin.sync(&connector), "succeeded", &[]);
    let shown = admin.get(&connector.path);
    assert_eq!((&shown["status"], &shown["total_files_synced"]), (&json!("idle"), &json!(7)));
    assert!(!shown.to_string().contains(Samba::PASSWORD), "{shown}");
}

fn one_way(admin: &Admin, samba: &Samba) {
    let import = connected(admin, samba, "in", json!({ "sync_direction": "smb_to_scaidrive" }));
    let root = samba.path().join("in");
    put(&root, "theirs.txt", "theirs");
    let before = local_tree(&root);
    admin.write(&import, "ours.txt", "ours");
    admin.call(204, "DELETE", &admin.route(&import, "a.txt"), Value::Null);
    assert_run(&admin.sync(&import), "succeeded", &[("pulled", 2)]);
    assert_eq!((local_tree(&root), admin.tree(&import).len()), (before, 3));

    let export = connected(admin, samba, "out", json!({ "sync_direction": "scaidrive_to_smb" }));
    let root = samba.path().join("out");
    put(&root, "theirs.txt", "theirs");
    fs::remove_file(root.join("a.txt")).expect("a file");
    admin.write(&export, "ours.txt", "ours");
    let before = admin.tree(&export);
    assert_run(&admin.sync(&export), "succeeded", &[("pushed", 2)]);
    fs::remove_file(root.join("ours.txt")).expect("a file");
    assert_run(&admin.sync(&export), "succeeded", &[("pushed", 1)]);
    assert_eq!((admin.tree(&export), local_tree(&root).len()), (before, 3));
}

fn patterns(admin: &Admin, samba: &Samba) {
    let (root, user) = (samba.path().join("some"), samba.user(Samba::ADMIN));
    for path in ["a.PDF", "b.txt", "old/c.pdf", ".d.pdf", "hidden.pdf", "system.pdf"] {
        put(&root, path, path);
    }
    user.set_attributes("some/hidden.pdf", 2).expect("a file");
    user.set_attributes("some/system.pdf", 4).expect("a file");
    let settings = json!({
        "base_path": "some", "target_path": "/From/SMB",
        "include_patterns": { "extensions": ["*.pdf"] },
        "exclude_patterns": { "patterns": ["old"] },
    });
    let connector = admin.connect(SMB, samba.connector(), settings);
    assert_run(&admin.sync(&connector), "succeeded", &[("pulled", 1)]);
    let paths: Vec<String> = admin.tree(&connector).into_keys().collect();
    assert_eq!(paths, ["From", "From/SMB", "From/SMB/a.PDF"]);
    admin.change(&connector, json!({ "sync_hidden_files": true, "sync_system_files": true }));
    assert_run(&admin.sync(&connector), "succeeded", &[("pulled", 3)]);
    // A narrower rule deletes nothing.
    admin.change(&connector, json!({ "exclude_patterns": { "patterns": ["*"] } }));
    assert_run(&admin.sync(&connector), "succeeded", &[]);
    assert_eq!((admin.tree(&connector).len(), local_tree(&root).len()), (6, 7));
}

fn conflicts(admin: &Admin, samba: &Samba) {
    for (strategy, winner) in [
        ("SERVER_WINS", "ours"),
        ("CLIENT_WINS", "theirs"),
        ("LAST_WRITER_WINS", "theirs"),
        ("KEEP_BOTH", "ours"),
        ("MANUAL", "theirs"),
    ] {
        let connector =
            connected(admin, samba, strategy, json!({ "conflict_resolution": strategy }));
        let root = samba.path().join(strategy);
        admin.write(&connector, "a.txt", "ours");
        // The disk's clock is coarser than the node's.
        let written = Instant::now();
        wait("the clock advances", || written.elapsed().as_millis() > 20);
        put(&root, "a.txt", "theirs");
        let run = admin.sync(&connector);
        assert_eq!(run["conflicts"], 1, "{strategy}: {run:#}");
        if strategy == "MANUAL" {
            assert_error(&run, "a.txt", "open conflict");
            assert_eq!(admin.tree(&connector)["a.txt"], checksum(b"ours"));
            let open = admin.get(&format!("/sync/conflicts?share_id={}", connector.share));
            let id = text(&open["conflicts"][0]["id"]);
            let resolve = format!("/sync/conflicts/{id}/resolve?resolution=CLIENT_WINS");
            admin.call(200, "POST", &resolve, Value::Null);
        }
        assert_run(&admin.sync(&connector), "succeeded", &[]);
        let tree = admin.tree(&connector);
        assert_eq!(tree, local_tree(&root), "{strategy}");
        assert_eq!(tree["a.txt"], checksum(winner.as_bytes()), "{strategy}");
        assert_eq!(tree.len(), if strategy == "KEEP_BOTH" { 2 } else { 1 }, "{strategy}");
        let mut kept = admin.versions(&admin.route(&connector, "a.txt"));
        kept.extend(tree.into_values());
        assert!(kept.contains(&checksum(b"ours")) && kept.contains(&checksum(b"theirs")));
    }
}

fn notifications(admin: &Admin, samba: &Samba) {
    let connector = connected(admin, samba, "watched", json!({ "watch_changes": true }));
    let user = samba.user(Samba::ADMIN);
    admin.write(&connector, "ours.txt", "ours");
    wait("a change in the share arrives", || samba.path().join("watched/ours.txt").exists());
    // The second change can only be noticed through a notification.
    for name in ["b.txt", "c.txt"] {
        wait("the connector rests", || admin.get(&connector.path)["status"] == "idle");
        user.write(&format!("watched/{name}"), b"theirs").expect("a new file");
        wait("a change through SMB arrives", || admin.tree(&connector).contains_key(name));
    }
    let paused = admin.call(200, "POST", &format!("{}/pause", connector.path), Value::Null);
    assert_eq!(paused["status"], "paused");
    admin.call(204, "DELETE", &connector.path, Value::Null);
    admin.call(404, "GET", &connector.path, Value::Null);
    assert_eq!(admin.tree(&connector), local_tree(&samba.path().join("watched")));
}
