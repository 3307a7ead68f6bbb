//! Who keeps an item that the server no longer has.

use std::fs;

use serde_json::{Value, json};
use tests_remote::{Ace, Samba};

use super::Site;
use super::namesakes::{content, upload};
use crate::connectors::{assert_error, assert_run, put, put_unix, route_of, unix_server};

const ALICE: usize = 0;
const BOB: usize = 1;
const CAROL: usize = 2;

fn restore(site: &Site, user: usize, item: &Value) -> u16 {
    site.send_as(user, "PATCH", &route_of(item), json!({ "is_deleted": false })).0
}

/// C8
#[test]
fn a_private_item_that_is_kept_back_keeps_its_readers_needs_root() {
    let samba = unix_server();
    let files = ["mine.txt", "Own/in.txt", "edited.txt", "Lost/edited.txt", "renamed.txt"];
    let files = files.map(|name| format!("Sales/{name}"));
    for (path, mode) in [("Sales", 0o775), ("Sales/Own", 0o700), ("Sales/Lost", 0o700)] {
        put_unix(&samba, path, "alice", mode);
    }
    files.iter().for_each(|path| put_unix(&samba, path, "alice", 0o600));
    (0..10).for_each(|number| put(&samba.path(), &format!("stays{number}"), "stays"));
    let site = Site::new(samba, json!({}));
    site.sync();
    let (items, root) = (site.items(), site.samba.path());
    let deleted = ["Sales/mine.txt", "Sales/Own"].map(|path| &items[path]);
    for item in deleted {
        assert_eq!(site.send_as(ALICE, "DELETE", &route_of(item), Value::Null).0, 204);
    }
    assert_run(&site.sync(), "succeeded", &[("deleted", 2)]);
    assert_eq!(deleted.map(|item| restore(&site, ALICE, item)), [200; 2]);
    for path in &files[2..] {
        fs::remove_file(root.join(path)).unwrap();
        upload(&site, ALICE, path, path);
        upload(&site, ALICE, path, "edited");
    }
    fs::remove_dir(root.join("Sales/Lost")).unwrap();
    let name = json!({ "name": "new name.txt" });
    assert_eq!(site.send_as(ALICE, "PATCH", &route_of(&items[&files[4]]), name).0, 200);
    for _ in 0..2 {
        assert_error(&site.sync(), &files[0], "kept back");
        for path in &files {
            let reads = [ALICE, CAROL].map(|user| site.downloads(user, &items[path]));
            assert!(reads == [true, false] && !root.join(path).exists(), "{path}: {reads:?}");
        }
    }
    assert_eq!(content(&site, ALICE, &items[&files[2]]), "edited");
    let notices = site.client(ALICE).try_run(&["inbox", "--json"]).output;
    assert!(notices.contains("mine.txt") && notices.contains("edited.txt"), "{notices}");

    // An open file that takes the name of one does not open it.
    let taken = [&files[0], &files[2]];
    taken.iter().for_each(|path| put_unix(&site.samba, path, "carol", 0o664));
    fs::write(root.join(taken[0]), "another").unwrap();
    assert_run(&site.sync(), "partial", &[("conflicts", 2), ("pulled", 2)]);
    for path in taken {
        assert_eq!([ALICE, CAROL].map(|user| site.downloads(user, &items[path])), [true, false]);
    }
}

/// P7 and C8
#[test]
fn former_readers_restore_what_was_deleted_on_the_server() {
    let samba = Samba::start();
    let owner = samba.user(Samba::ADMIN);
    let allow = |path: &str, who: &str| {
        owner.set_acl(path, true, &[Ace::allow(who, Ace::MODIFY, Ace::BOTH)]).unwrap();
    };
    let folders = ["Team", "Opened", "Closed"];
    for folder in folders {
        owner.create_folder(folder).unwrap();
        allow(folder, "eng");
    }
    owner.create_folder("Team/sub").unwrap();
    let files = ["Team/a.txt", "Team/sub/b.txt", "Team/own.txt", "Opened/c.txt", "Closed/d.txt"];
    files.iter().for_each(|path| owner.write(path, b"x").unwrap());
    allow("Team/own.txt", "alice");
    (0..10).for_each(|number| owner.write(&format!("stays{number}"), b"stays").unwrap());
    let site = Site::new(samba, json!({}));
    site.sync();
    let items = site.items();
    files.iter().chain(&["Team/sub"]).for_each(|path| owner.delete(path).unwrap());
    allow("Closed", "alice");
    assert_run(&site.sync(), "succeeded", &[("deleted", 5)]);
    allow("Opened", "everyone");
    site.sync();
    assert_eq!([ALICE, BOB, CAROL].map(|user| site.trash_total(user)), [4, 0, 3]);
    let closed = format!("{}:/Closed/d.txt", site.connector.share);
    let refused = site.client(ALICE).try_run(&["restore", &closed]);
    assert!(refused.errors.contains("ask an administrator"), "{refused:?}");

    assert_eq!(restore(&site, CAROL, &items["Team/own.txt"]), 404);
    for path in ["Team/a.txt", "Team/sub", "Team/own.txt", "Opened/c.txt"] {
        assert_eq!(restore(&site, ALICE, &items[path]), 200, "{path}");
    }
    let run = site.sync();
    assert_run(&run, "partial", &[("pushed", 2)]);
    files[2..4].iter().for_each(|path| assert_error(&run, path, "kept back"));
    let reads =
        |user| Vec::from_iter(files[..4].iter().map(|it| site.downloads(user, &items[*it])));
    assert_eq!([ALICE, BOB, CAROL].map(reads), [[true; 4], [false; 4], [true, true, false, true]]);
}

#[test]
fn a_confirmed_deletion_gives_the_trash_its_readers_back() {
    let samba = Samba::start();
    let owner = samba.user(Samba::ADMIN);
    owner.create_folder("Team").unwrap();
    owner.set_acl("Team", true, &[Ace::allow("eng", Ace::MODIFY, Ace::BOTH)]).unwrap();
    let files = Vec::from_iter((0..25).map(|number| format!("Team/{number}.txt")));
    files.iter().for_each(|path| owner.write(path, b"x").unwrap());
    let site = Site::new(samba, json!({}));
    site.sync();
    files.iter().for_each(|path| owner.delete(path).unwrap());
    assert_run(&site.sync(), "partial", &[]);
    assert!(!site.downloads(ALICE, &site.items()[&files[0]]));
    let run = site.admin.run(&site.connector, "deletions", json!({ "decision": "confirm" }));
    assert_run(&run, "succeeded", &[("deleted", 25)]);
    assert_eq!(site.trash_total(ALICE), 25);
    assert_ne!(site.trash_total(BOB), 25);
}
