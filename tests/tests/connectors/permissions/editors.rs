//! A run checks every user who took part in a change, with the permissions of the moment at which
//! the change takes effect (C8).

use std::fs;

use serde_json::json;
use tests::Client;
use tests_remote::{Ace, Graph, Samba};

use super::Site;
use super::entitlement::{DELETE, nt_server};
use crate::connectors::{ADMIN, Admin, assert_run, local_tree, node};

const ALICE: usize = 0;
const CAROL: usize = 2;

/// Alice and Carol may modify `Public` and the files in it.
fn site_with(files: &[&str]) -> Site {
    let samba = nt_server(&[("Public", "eng")]);
    for name in files {
        samba.user(Samba::ADMIN).write(&format!("Public/{name}"), b"first").expect("a new file");
    }
    let site = Site::new(samba, json!({}));
    assert_eq!(site.sync()["status"], "succeeded");
    site
}

/// Leaves Carol only reading.
fn withdraw(site: &Site, path: &str) {
    let acl = [("alice", Ace::MODIFY), ("eng", Ace::READ)];
    let acl = acl.map(|(who, mask)| Ace::allow(who, mask, Ace::BOTH));
    site.samba.user(Samba::ADMIN).set_acl(path, true, &acl).expect("an item");
}

#[test]
fn an_edit_or_move_is_undone_if_an_earlier_user_may_not_make_it() {
    let site = site_with(&["edited.txt", "moved.txt", "both.txt", "later.txt"]);
    site.put_as(CAROL, "Public/later.txt", "published");
    assert_run(&site.sync(), "succeeded", &[("pushed", 1)]);
    for name in ["edited.txt", "moved.txt", "later.txt"] {
        withdraw(&site, &format!("Public/{name}"));
    }
    for (user, content) in [(CAROL, "carol"), (ALICE, "carol and alice")] {
        site.put_as(user, "Public/edited.txt", content);
        site.put_as(user, "Public/both.txt", content);
    }
    site.put_as(ALICE, "Public/later.txt", "alice");
    assert_eq!(site.rename_as(CAROL, "Public/moved.txt", "one.txt"), 200);
    assert_eq!(site.rename_as(ALICE, "Public/one.txt", "two.txt"), 200);
    let run = site.sync();
    for (name, expected) in
        [("edited", "first"), ("moved", "first"), ("both", "carol and alice"), ("later", "alice")]
    {
        let found = fs::read_to_string(site.samba.path().join(format!("Public/{name}.txt")));
        assert_eq!(found.ok().as_deref(), Some(expected), "{name}: {run:#}");
    }
    let copies = site.items().into_keys().filter(|path| path.contains(" (refused "));
    let [earlier, last] = <[String; 2]>::try_from(Vec::from_iter(copies)).unwrap();
    site.assert_private_copy(CAROL, &earlier, "carol");
    site.assert_private_copy(ALICE, &last, "carol and alice");
    assert_eq!(site.inbox(CAROL).matches("do not let you").count(), 2);
    assert_eq!(site.inbox(ALICE).matches("Another user has also changed").count(), 2);
}

#[test]
fn a_new_item_stays_back_if_any_of_its_writers_may_not_create_it() {
    let site = site_with(&["stays.txt"]);
    site.client(ALICE).run(&["mkdir", &site.remote("Public/New")]);
    for (user, path) in [
        (ALICE, "edited.txt"),
        (CAROL, "edited.txt"),
        (CAROL, "draft.txt"),
        (CAROL, "New/carol.txt"),
        (ALICE, "New/alice.txt"),
    ] {
        site.put_as(user, &format!("Public/{path}"), &format!("by {user}"));
    }
    assert_eq!(site.rename_as(ALICE, "Public/draft.txt", "renamed.txt"), 200);
    withdraw(&site, "Public");
    for _ in 0..2 {
        let run = site.sync();
        let published = Vec::from_iter(local_tree(&site.samba.path().join("Public")).into_keys());
        assert_eq!(published, ["New", "New/alice.txt", "stays.txt"], "{run:#}");
    }
    site.assert_private_copy(CAROL, "Public/New/carol.txt", "by 2");
    let shared = &site.items()["Public/edited.txt"];
    assert!(site.downloads(ALICE, shared) && site.downloads(CAROL, shared));
}

#[test]
fn a_file_with_a_backup_name_is_renamed_only_by_a_user_who_may_delete_it() {
    let site = site_with(&["plan.bak"]);
    let acl = [Ace::deny("carol", DELETE, 0), Ace::allow("eng", Ace::MODIFY, 0)];
    site.samba.user(Samba::ADMIN).set_acl("Public/plan.bak", true, &acl).expect("a file");
    site.sync();
    for (user, expected) in [(CAROL, "plan.bak"), (ALICE, "other.txt")] {
        assert_eq!(site.rename_as(user, "Public/plan.bak", "other.txt"), 200);
        let run = site.sync();
        let names = Vec::from_iter(local_tree(&site.samba.path().join("Public")).into_keys());
        assert_eq!(names, [expected], "{run:#}");
    }
}

#[test]
fn an_item_at_the_top_needs_the_right_to_create_it_in_the_base_folder() {
    let site = site_with(&[]);
    withdraw(&site, "");
    site.put_as(ALICE, "alice.txt", "by alice");
    site.put_as(CAROL, "carol.txt", "by carol");
    let run = site.sync();
    assert!(site.samba.path().join("alice.txt").exists(), "{run:#}");
    site.assert_private_copy(CAROL, "carol.txt", "by carol");
    assert!(site.inbox(CAROL).contains("do not let you create 'carol.txt'"));
}

#[test]
fn a_restriction_during_a_transfer_stops_it() {
    let (home, graph) = (tempfile::tempdir().unwrap(), Graph::start());
    let server = node(home.path());
    let admin = Admin::new(&server);
    admin.add_user("ann");
    graph.write("docs/old.txt", b"first");
    graph.grant("docs", &[("ann@example.org", "write")]);
    let settings = json!({ "sync_permissions": true });
    let connector = admin.connect("/sharepoint-connectors", graph.connector(), settings);
    let member = ["share", "add", &connector.share, "ann@example.org", "--role", "contributor"];
    let root = Client::new(&server, ADMIN);
    root.run(&member);
    admin.sync(&connector);
    let at = |name: &str| format!("{}:/docs/{name}", connector.share);
    let ann = Client::new(&server, "ann@example.org");
    fs::write(ann.path("upload"), "new").unwrap();

    // The item is restricted in ScaiDrive.
    ann.run(&["put", "upload", &at("private.txt")]);
    let pause = graph.pause_upload();
    let run = std::thread::scope(|scope| {
        scope.spawn(|| {
            pause.wait();
            let deny = ["acl", "set", &at("private.txt"), "ann@example.org", "read", "--deny"];
            let ran = root.try_run(&deny);
            pause.wait();
            assert_eq!(ran.code, Some(0), "{ran:?}");
        });
        admin.sync(&connector)
    });
    assert_eq!(graph.read("docs/private.txt"), None, "{run:#}");

    // Its author loses the right to write at the source.
    ann.run(&["put", "upload", &at("late.txt")]);
    graph.grant_during_upload("docs", &[("ann@example.org", "read")]);
    let run = admin.sync(&connector);
    assert_eq!((graph.read("docs/late.txt"), graph.open_sessions()), (None, 0), "{run:#}");
    assert!(ann.try_run(&["inbox"]).output.contains("do not let you create 'late.txt'"));
}
