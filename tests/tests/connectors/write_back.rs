//! A run loses nothing that is on a file server, and raises no false alarm about it.

use std::fs;

use serde_json::{Value, json};
use tests_remote::Samba;

use super::{Admin, SMB, assert_error, assert_run, checksum, local_tree, node, put};

#[test]
fn both_names_of_a_hard_linked_file_follow_an_edit() {
    let (home, samba) = (tempfile::tempdir().unwrap(), Samba::with_settings("vfs objects ="));
    let (server, root) = (node(home.path()), samba.path());
    let admin = Admin::new(&server);
    put(&root, "a.txt", "old");
    fs::hard_link(root.join("a.txt"), root.join("b.txt")).unwrap();
    let connector = admin.connect(SMB, samba.connector(), json!({}));
    assert_run(&admin.sync(&connector), "succeeded", &[("pulled", 2)]);
    let routes = || ["a.txt", "b.txt"].map(|name| admin.route(&connector, name));
    let before = routes();
    for name in ["b.txt", "a.txt"] {
        admin.write(&connector, name, &format!("through {name}"));
        assert_run(&admin.sync(&connector), "succeeded", &[("pushed", 1)]);
        assert_run(&admin.sync(&connector), "succeeded", &[("pulled", 1)]);
        assert_eq!((admin.tree(&connector), routes()), (local_tree(&root), before.clone()));
    }
}

#[test]
fn an_edit_that_keeps_size_and_time_is_neither_overwritten_nor_deleted() {
    let (home, samba) = (tempfile::tempdir().unwrap(), Samba::start());
    let (server, root) = (node(home.path()), samba.path());
    let admin = Admin::new(&server);
    ["edited", "deleted", "stays"].iter().for_each(|name| put(&root, name, "before"));
    let connector = admin.connect(SMB, samba.connector(), json!({}));
    admin.sync(&connector);
    for name in ["edited", "deleted"] {
        let modified = fs::metadata(root.join(name)).unwrap().modified().unwrap();
        put(&root, name, "unseen");
        fs::File::open(root.join(name)).unwrap().set_modified(modified).unwrap();
    }
    admin.write(&connector, "edited", "ours");
    admin.call(204, "DELETE", &admin.route(&connector, "deleted"), Value::Null);
    let run = admin.sync(&connector);
    assert!(run["conflicts"] == 1 && run["deleted"] == 0, "{run:#}");
    let tree = local_tree(&root);
    assert_eq!(tree.values().filter(|sum| **sum == checksum(b"unseen")).count(), 2, "{tree:?}");
    assert_eq!(admin.tree(&connector), tree);
}

#[test]
fn two_names_that_differ_in_case_are_no_problem_of_the_cluster() {
    let (home, samba) = (tempfile::tempdir().unwrap(), Samba::start());
    let (server, root) = (node(home.path()), samba.path());
    let admin = Admin::new(&server);
    ["Plan.txt", "plan.txt"].iter().for_each(|name| put(&root, name, name));
    let connector = admin.connect(SMB, samba.connector(), json!({}));
    let failing = || admin.metric(&server, "connectors{state=\"failing\"}");
    let run = admin.sync(&connector);
    assert!(run["errors"].to_string().contains("differs only in case"), "{run:#}");
    assert_eq!(failing(), 0);
    assert!(!server.try_command(&["status"]).output.contains("the connector"));

    std::os::unix::fs::symlink(".", root.join("loop")).unwrap();
    assert_error(&admin.sync(&connector), "loop", "not followed");
    assert_eq!(failing(), 1);
}
