//! Two items that take one name between runs, one on each side.

use std::fs;

use serde_json::{Value, json};
use tests_remote::{Ace, Samba};

use super::Site;
use crate::connectors::{assert_run, local_tree, put, put_unix, route_of, unix_server};

const ALICE: usize = 0;
const BOB: usize = 1;
const CAROL: usize = 2;

pub(super) fn upload(site: &Site, user: usize, path: &str, content: &str) {
    let (client, to) = (site.client(user), format!("{}:/{path}", site.connector.share));
    let local = client.path("upload");
    fs::write(&local, content).expect("a file");
    client.run(&["put", &local.to_string_lossy(), &to]);
}

pub(super) fn content(site: &Site, user: usize, file: &Value) -> String {
    site.get_as(user, &format!("{}/content", route_of(file))).1
}

/// Returns the path and the item of what was renamed from `stem` and `rest`.
#[track_caller]
fn renamed(site: &Site, stem: &str, rest: &str) -> (String, Value) {
    let (start, end) = (format!("{stem} (conflict 2"), format!("){rest}"));
    let mut items = site.items().into_iter();
    items.find(|(path, _)| path.starts_with(&start) && path.ends_with(&end)).expect("a new name")
}

/// C8
#[test]
fn two_new_files_are_two_documents_with_every_strategy_needs_root() {
    let samba = unix_server();
    put_unix(&samba, "Sales", "alice", 0o775);
    let site = Site::new(samba, json!({}));
    site.sync();
    let strategies = ["KEEP_BOTH", "SERVER_WINS", "CLIENT_WINS", "LAST_WRITER_WINS", "MANUAL"];
    for (at, strategy) in strategies.into_iter().enumerate() {
        site.admin.change(&site.connector, json!({ "conflict_resolution": strategy }));
        let path = format!("Sales/{strategy}.txt");
        put_unix(&site.samba, &path, "alice", 0o600);
        // Another size, the same size, and the same content, which Carol may not read there.
        let ours = ["ours".to_owned(), path.to_lowercase(), path.clone()][at % 3].clone();
        upload(&site, CAROL, &path, &ours);
        let id = site.items()[&path]["id"].clone();
        assert_run(&site.sync(), "succeeded", &[("conflicts", 1), ("pulled", 1), ("pushed", 1)]);
        assert_eq!(fs::read_to_string(site.samba.path().join(&path)).unwrap(), path);
        let (new, file) = renamed(&site, &format!("Sales/{strategy}"), ".txt");
        assert_eq!(file["id"], id);
        assert_eq!([CAROL, BOB].map(|user| content(&site, user, &file)), [ours.as_str(); 2]);
        assert!(site.samba.user("bob").can_read(&new));
        let theirs = &site.items()[&path];
        assert_eq!([ALICE, CAROL].map(|user| site.downloads(user, theirs)), [true, false]);
        let notices = site.client(CAROL).try_run(&["inbox"]).output;
        assert!(notices.contains(&format!("another item named '{strategy}.txt'")), "{notices}");
    }
    assert_run(&site.sync(), "succeeded", &[]);
    assert_eq!(site.admin.tree(&site.connector), local_tree(&site.samba.path()));
}

/// C8
#[test]
fn a_folder_merges_only_if_its_author_may_write_the_servers() {
    let samba = Samba::start();
    let owner = samba.user(Samba::ADMIN);
    owner.create_folder("All").unwrap();
    owner.set_acl("All", true, &[Ace::allow("everyone", Ace::MODIFY, Ace::BOTH)]).unwrap();
    owner.create_folder("All/Alpha").unwrap();
    for path in ["All/Alpha/a.txt", "All/moved.txt"] {
        owner.write(path, b"old").unwrap();
    }
    let site = Site::new(samba, json!({}));
    site.sync();
    let private = ["Reviews", "Deals", "Kind", "Filled"];
    for name in private.into_iter().chain(["Open"]) {
        owner.create_folder(&format!("All/{name}")).unwrap();
        if name != "Open" {
            let acl = [Ace::allow("alice", Ace::MODIFY, Ace::BOTH)];
            owner.set_acl(&format!("All/{name}"), true, &acl).unwrap();
        }
        owner.write(&format!("All/{name}/theirs.txt"), b"theirs").unwrap();
    }
    owner.write("All/equal.txt", b"ours").unwrap();
    for path in ["All/Reviews/theirs.txt", "All/Open/ours.txt", "All/Kind", "All/equal.txt"] {
        upload(&site, BOB, path, "ours");
    }
    let (bob, at) = (site.client(BOB), |path| format!("{}:/All/{path}", site.connector.share));
    bob.run(&["mv", &at("Alpha"), &at("Deals")]);
    bob.run(&["mkdir", &at("Filled")]);
    bob.run(&["mv", &at("moved.txt"), &at("Filled/")]);
    let run = site.sync();
    assert!(run["status"] == "succeeded" && run["conflicts"] == 4, "{run:#}");

    let (items, there) = (site.items(), local_tree(&site.samba.path()));
    assert_eq!(site.admin.tree(&site.connector), there);
    for (name, rest) in private.into_iter().zip(["/theirs.txt", "/a.txt", "", "/moved.txt"]) {
        let theirs = format!("All/{name}/theirs.txt");
        assert_eq!(owner.read(&theirs).unwrap(), b"theirs");
        assert_eq!([ALICE, BOB].map(|user| site.downloads(user, &items[&theirs])), [true, false]);
        let (path, file) = renamed(&site, &format!("All/{name}"), rest);
        assert!(site.downloads(BOB, &file) && site.samba.user("bob").can_read(&path), "{path}");
    }
    for path in ["All/Open/ours.txt", "All/Open/theirs.txt", "All/equal.txt"] {
        assert!(site.downloads(BOB, &items[path]), "{path}");
    }
}

#[test]
fn the_first_run_pairs_equal_trees() {
    let site = Site::new(Samba::start(), json!({}));
    for path in ["top.txt", "hr/pay.txt", "hr/old/pay.txt"] {
        put(&site.samba.path(), path, path);
        upload(&site, BOB, path, path);
    }
    let acl = [Ace::allow("alice", Ace::MODIFY, Ace::BOTH)];
    site.samba.user(Samba::ADMIN).set_acl("hr", true, &acl).unwrap();
    let (before, run) = (local_tree(&site.samba.path()), site.sync());
    assert!(run["status"] == "succeeded" && run["conflicts"] == 0, "{run:#}");
    assert_eq!(site.admin.tree(&site.connector), before);
    assert_eq!(local_tree(&site.samba.path()), before);
}
