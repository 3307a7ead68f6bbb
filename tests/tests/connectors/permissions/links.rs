//! Links on folders whose permissions are imported.

use serde_json::{Value, json};
use tests_remote::{Ace, Samba};

use super::Site;
use crate::connectors::{assert_error, assert_run, put, put_unix, route_of, unix_server};

#[test]
fn a_link_leaves_out_only_the_files_that_omit_a_reader_of_its_folder() {
    let site = Site::new(Samba::start(), json!({}));
    let owner = site.samba.user(Samba::ADMIN);
    let protect = |path: &str, users: &[&str], flags| {
        let acl = Vec::from_iter(users.iter().map(|who| Ace::allow(who, Ace::FULL, flags)));
        owner.set_acl(path, true, &acl).unwrap();
    };
    owner.create_folder("docs").unwrap();
    protect("docs", &["alice", "bob"], Ace::BOTH);
    let files = ["docs/inherits", "docs/repeats", "docs/private"];
    for path in files {
        owner.write(path, b"x").unwrap();
    }
    protect(files[1], &["alice", "bob"], 0);
    protect(files[2], &["alice"], 0);
    assert_run(&site.sync(), "succeeded", &[("pulled", 3)]);

    let (alice, share) = (site.client(0), &site.connector.share);
    alice.run(&["link", "create", &format!("{share}:/docs")]);
    let shown = || files.map(|path| is_linked(&site, path));
    assert_eq!(shown(), [true, true, false]);
    site.admin.call(204, "DELETE", &site.connector.path, Value::Null);
    assert_eq!(shown(), [true, true, false], "after a migration");
}

/// Returns whether a link shows the item at a path, according to the notices for Alice.
fn is_linked(site: &Site, path: &str) -> bool {
    let place = format!("{}:/{path}", site.connector.share);
    let notices = site.client(0).run(&["sharing", "list", &place]).errors;
    notices.contains("Anyone with the link can open this.")
}

/// Enables the links of Alice that a restriction has disabled, and returns their number.
fn keep_links(site: &Site) -> usize {
    let (_, listed) = site.send_as(0, "GET", "/external/links?status=disabled", Value::Null);
    let links = listed["links"].as_array().expect("a list");
    for link in links {
        site.client(0).run(&["link", "enable", link["id"].as_str().expect("an id")]);
    }
    links.len()
}

#[test]
fn a_folder_that_loses_readers_reveals_no_restricted_file_needs_root() {
    for deletes_user in [true, false] {
        // Bob is not in the group. He reads the folder as its owner, or as one of the others.
        let (owner, mode) = if deletes_user { ("bob", 0o770) } else { ("alice", 0o775) };
        let (samba, files) = (unix_server(), ["Deal/open.txt", "Deal/prices.txt"]);
        put_unix(&samba, "Deal", owner, mode);
        put_unix(&samba, files[0], "alice", 0o774);
        put_unix(&samba, files[1], "alice", 0o770);
        let site = Site::new(samba, json!({}));
        site.sync();
        site.client(0).run(&["link", "create", &format!("{}:/Deal", site.connector.share)]);
        let shown = || files.map(|path| is_linked(&site, path));
        assert_eq!(shown(), [true, false]);
        if deletes_user {
            let path = format!("/admin/users/{}", site.users[1]);
            site.admin.call(204, "DELETE", &path, Value::Null);
        } else {
            put_unix(&site.samba, "Deal", "alice", 0o770);
            put_unix(&site.samba, files[0], "alice", 0o770);
        }
        for disabled in [usize::from(!deletes_user), 0] {
            site.sync();
            assert_eq!(keep_links(&site), disabled, "{deletes_user}");
            assert_eq!(shown(), [true, false], "{deletes_user}");
        }
        if !deletes_user {
            put_unix(&site.samba, "Deal", "alice", 0o775);
            for path in files {
                put_unix(&site.samba, path, "alice", 0o774);
            }
            site.sync();
            assert_eq!(shown(), [true, true]);
        }
    }
}

#[test]
fn a_private_file_stays_private_if_its_folder_loses_readers_while_it_is_deleted_needs_root() {
    for (has_link, syncs_first) in [(true, true), (true, false), (false, true)] {
        let (samba, files) = (unix_server(), ["Deal/open.txt", "Deal/prices.txt"]);
        put_unix(&samba, "Deal", "alice", 0o775);
        put_unix(&samba, files[0], "alice", 0o664);
        put_unix(&samba, files[1], "alice", 0o660);
        (0..10).for_each(|number| put(&samba.path(), &format!("stays{number}"), "stays"));
        let site = Site::new(samba, json!({}));
        site.sync();
        if has_link {
            site.client(0).run(&["link", "create", &format!("{}:/Deal", site.connector.share)]);
        }
        let routes = files.map(|path| route_of(&site.items()[path]));
        for route in &routes {
            assert_eq!(site.send_as(0, "DELETE", route, Value::Null).0, 204);
        }
        if syncs_first {
            assert_run(&site.sync(), "succeeded", &[("deleted", 2)]);
        }
        put_unix(&site.samba, "Deal", "alice", 0o770);
        site.sync();
        assert_eq!(keep_links(&site), usize::from(has_link));
        for route in &routes {
            assert_eq!(site.send_as(0, "PATCH", route, json!({ "is_deleted": false })).0, 200);
        }
        assert_eq!(files.map(|path| is_linked(&site, path)), [has_link, false]);
        assert_error(&site.sync(), files[1], "kept back");
        assert_eq!(files.map(|path| site.samba.path().join(path).exists()), [true, false]);
        assert!(!is_linked(&site, files[1]));
    }
}

#[test]
fn owners_and_writers_link_files_that_are_not_executable_needs_root() {
    let samba = unix_server();
    put_unix(&samba, "Offer", "alice", 0o775);
    // The owner, the mode, and whether Alice, Bob and Carol may link the file.
    let files = [
        ("Offer/team.txt", "alice", 0o664, [true, false, true]),
        ("Offer/own.txt", "alice", 0o444, [true, false, false]),
        ("Offer/carol.txt", "carol", 0o664, [true, false, true]),
        ("Offer/read.txt", "carol", 0o644, [false, false, true]),
        ("Offer/others.txt", "carol", 0o646, [false, true, true]),
    ];
    for (path, owner, mode, _) in files {
        put_unix(&samba, path, owner, mode);
    }
    let site = Site::new(samba, json!({}));
    site.sync();
    let at = |path: &str| format!("{}:/{path}", site.connector.share);
    let clients = [0, 1, 2].map(|user| site.client(user));
    let note = clients[0].run(&["link", "create", &at("Offer")]).errors;
    assert!(note.contains("the items that you may not share"), "{note}");
    for (path, _, _, expected) in files {
        assert_eq!(is_linked(&site, path), expected[0], "{path}");
        let links = |client: &tests::Client| client.try_run(&["link", "create", &at(path)]).code;
        assert_eq!(clients.each_ref().map(|it| links(it) == Some(0)), expected, "{path}");
    }
}
