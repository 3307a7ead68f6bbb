//! What users can do with the items that they create in a folder with imported permissions.

use std::fs;
use std::os::unix::fs::{PermissionsExt, chown};

use serde_json::json;
use tests::Client;
use tests_remote::{Ace, Samba};

use super::{Site, acl_route, rights};
use crate::connectors::{assert_run, local_tree, put, route_of, text};

const ALICE: usize = 0;
const BOB: usize = 1;
const CREATOR_OWNER: &str = "S-1-3-0";

fn share_name(site: &Site) -> String {
    text(&site.admin.get(&format!("/shares/{}", site.connector.share))["name"]).to_owned()
}

/// Creates, edits, saves and deletes files in `Common/proj`, with the command line and WebDAV.
fn work(site: &Site, alice: &Client, content: &str) {
    let (share, local) = (share_name(site), alice.path("proj"));
    for path in ["a.txt", &format!("sub/{content}/b.txt"), "sub/old.txt"] {
        put(&local, path, content);
    }
    alice.run(&["put", "-r", &local.to_string_lossy(), &format!("{share}:/Common/")]);
    let dav = |method: &str, path: &str, to: Option<&str>| {
        let url = |path| format!("{}/dav/{}/Common/proj/{path}", site.admin.url, share);
        let url = |path| url(path).replace(' ', "%20");
        let mut request = site.admin.http.request(method.parse().expect("a method"), url(path));
        if let Some(to) = to {
            request = request.header("destination", url(to));
        } else if method == "PUT" {
            request = request.body(format!("saved {content}"));
        }
        let sent = request.bearer_auth(&site.tokens[ALICE]);
        let response = site.admin.runtime.block_on(async { sent.send().await });
        let status = response.expect("a response").status();
        assert!(status.is_success(), "{method} {path}: {status}");
    };
    dav("PUT", "1f2e.tmp", None);
    dav("MOVE", "1f2e.tmp", Some("a.txt"));
    dav("GET", "a.txt", None);
    dav("MKCOL", content, None);
    dav("DELETE", "sub/old.txt", None);
}

/// Alice, who is in `eng`, may create items in `Common`, and they inherit nothing for her.
fn check_author(samba: Samba) -> Site {
    let site = Site::new(samba, json!({}));
    assert_run(&site.sync(), "succeeded", &[]);
    let alice = site.client(ALICE);
    for content in ["before", "after"] {
        work(&site, &alice, content);
        let run = site.sync();
        assert_eq!(run["status"], "succeeded", "{run:#}");
        assert_eq!(site.admin.tree(&site.connector), local_tree(&site.samba.path()));
        let file = &site.items()["Common/proj/a.txt"];
        assert_eq!(rights(&site.admin, file, &site.users[ALICE]), (true, true));
        assert!(!rights(&site.admin, file, &site.users[BOB]).1);
    }
    site
}

#[test]
fn an_author_keeps_access_with_unix_modes_needs_root() {
    let samba = Samba::with_unix_accounts("vfs objects =");
    let samba = samba.expect("run this as root, who can give files to other users");
    let root = samba.path();
    let set_mode = |path: &str, owner: u32, mode: u32| {
        chown(root.join(path), Some(owner), Some(Samba::unix_id("eng"))).unwrap();
        fs::set_permissions(root.join(path), fs::Permissions::from_mode(mode)).unwrap();
    };
    fs::create_dir(root.join("Common")).unwrap();
    set_mode("Common", 0, 0o775);
    let site = check_author(samba);
    let (alice, share) = (site.client(ALICE), share_name(&site));

    let folder = alice.path("synced");
    let sync = ["sync", &folder.to_string_lossy(), &format!("{share}:/Common"), "--once"];
    put(&folder, "new/deep/c.txt", "c");
    alice.run(&sync);
    assert!(site.downloads(ALICE, &site.items()["Common/new/deep/c.txt"]));

    // Neither another owner's file nor a folder that only has the same name is hers.
    alice.run(&["mkdir", &format!("{share}:/Common/private")]);
    put(&root, "Common/private/secret.txt", "secret");
    set_mode("Common/private", 0, 0o700);
    set_mode("Common/proj/a.txt", Samba::unix_id("bob"), 0o600);
    assert_eq!(site.sync()["status"], "succeeded");
    let items = site.items();
    for path in ["Common/private/secret.txt", "Common/proj/a.txt"] {
        assert!(!site.downloads(ALICE, &items[path]), "{path}");
    }
    assert_ne!(site.get_as(ALICE, &route_of(&items["Common/private"])).0, 200);
}

#[test]
fn an_author_keeps_access_through_creator_owner() {
    let samba = Samba::start();
    let owner = samba.user(Samba::ADMIN);
    owner.create_folder("Common").unwrap();
    let acl = [
        Ace::allow("eng", Ace::READ | Ace::WRITE, 0),
        Ace::allow(CREATOR_OWNER, Ace::FULL, Ace::BOTH | Ace::INHERIT_ONLY),
    ];
    owner.set_acl("Common", true, &acl).unwrap();
    let site = check_author(samba);

    // In a drop folder, the server returns only the id of a new item.
    let Site { admin, connector, users, .. } = &site;
    let drop = json!({ "name": "drop", "share_id": connector.share });
    let deny = json!({
        "principal_type": "user", "principal_id": users[ALICE], "ace_type": "deny",
        "permissions": ["READ"], "applies_to": "children_only",
    });
    admin.call(
        201,
        "POST",
        &acl_route(&route_of(&admin.call(201, "POST", "/folders", drop))),
        deny,
    );
    let (alice, share) = (site.client(ALICE), share_name(&site));
    let (file, drop) = (format!("{share}:/Common/proj/a.txt"), format!("{share}:/drop/"));
    for command in [&["mkdir", &format!("{drop}new")][..], &["cp", &file, &drop]] {
        assert_eq!(alice.json(command).as_object().unwrap().keys().collect::<Vec<_>>(), ["id"]);
    }
}
