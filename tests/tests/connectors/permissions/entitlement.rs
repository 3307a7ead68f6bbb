//! A run carries out only the changes that their users may make at the source now (C8).

use std::fs;
use std::os::unix::fs::PermissionsExt;

use serde_json::{Value, json};
use tests::Client;
use tests_remote::{Ace, Graph, Samba};

use super::{Site, UNKNOWN_SID};
use crate::connectors::returns::moment;
use crate::connectors::{
    ADMIN, Admin, assert_run, local_tree, node, put, put_unix, route_of, text, unix_server,
};

const ALICE: usize = 0;
const CAROL: usize = 2;
pub(super) const DELETE: u32 = 0x1_0000;
const READ_ONLY: u32 = 1;

impl Site {
    pub(super) fn remote(&self, path: &str) -> String {
        format!("{}:/{path}", self.connector.share)
    }

    pub(super) fn put_as(&self, user: usize, path: &str, content: &str) {
        let client = self.client(user);
        let local = client.path("upload");
        fs::write(&local, content).expect("a file");
        client.run(&["put", &local.to_string_lossy(), &self.remote(path)]);
    }

    pub(super) fn rename_as(&self, user: usize, path: &str, name: &str) -> u16 {
        self.send_as(user, "PATCH", &route_of(&self.items()[path]), json!({ "name": name })).0
    }

    pub(super) fn inbox(&self, user: usize) -> String {
        self.client(user).try_run(&["inbox"]).output
    }

    /// Checks that one item starts with `prefix`, has this content, and is only the user's to read.
    #[track_caller]
    pub(super) fn assert_private_copy(&self, user: usize, prefix: &str, content: &str) {
        let mut items = self.items();
        items.retain(|path, _| path.starts_with(prefix));
        assert_eq!(items.len(), 1, "{prefix} in {:?}", self.items().keys());
        let (path, file) = items.pop_first().expect("one item");
        let found = self.get_as(user, &format!("{}/content", route_of(&file)));
        assert_eq!(found, (200, content.to_owned()));
        assert!((0..3).all(|other| other == user || !self.downloads(other, &file)), "{path}");
        assert!(!self.samba.path().join(&path).exists(), "{path}");
    }
}

/// Alice takes items from `Public` into `Hidden`, or closes them where they are. Carol changes them
/// before a run has seen that.
fn check_withdrawn(samba: Samba, close: impl Fn(&Samba, &str)) {
    let site = Site::new(samba, json!({}));
    assert_eq!(site.sync()["status"], "succeeded");
    let (root, before) = (site.samba.path(), site.items());
    for name in ["del.txt", "edit.txt", "Moved", "Filled", "Gone"] {
        fs::rename(root.join("Public").join(name), root.join("Hidden").join(name))
            .expect("an item");
    }
    put(&root, "Hidden/Moved/secret.txt", "secret");
    for name in ["shut-del.txt", "shut-edit.txt", "shut-name.txt", "Shut"] {
        close(&site.samba, &format!("Public/{name}"));
    }
    let (carol, expected) = (site.client(CAROL), local_tree(&root));
    for path in ["Public/del.txt", "Public/shut-del.txt", "Public/Gone"] {
        carol.run(&["rm", "-ry", &site.remote(path)]);
    }
    let written = ["edit.txt", "shut-edit.txt", "Filled/new.txt", "Shut/other.txt"];
    written.iter().for_each(|name| site.put_as(CAROL, &format!("Public/{name}"), name));
    carol.run(&["mv", &site.remote("Public/Moved"), &site.remote("Eng/")]);
    assert_eq!(site.rename_as(CAROL, "Public/shut-name.txt", "renamed.txt"), 200);

    for _ in 0..2 {
        let run = site.sync();
        assert_eq!(local_tree(&root), expected, "{run:#}");
        let mut here = site.admin.tree(&site.connector);
        here.retain(|path, _| !path.contains(" (refused "));
        assert_eq!(here, expected, "{run:#}");
    }
    let now = site.items();
    for name in ["del.txt", "edit.txt", "Moved/a.txt", "Gone/a.txt"] {
        let file = &now[&format!("Hidden/{name}")];
        assert_eq!(file["id"], before[&format!("Public/{name}")]["id"], "{name}");
        assert!(!site.downloads(CAROL, file), "{name}");
    }
    assert!(!site.downloads(CAROL, &now["Hidden/Moved/secret.txt"]));
    for (stem, content) in ["edit", "shut-edit", "new", "other"].into_iter().zip(written) {
        site.assert_private_copy(CAROL, &format!("Public/{stem} (refused "), content);
    }
    let notices = site.inbox(CAROL);
    for change in [
        "delete 'del.txt'",
        "delete 'shut-del.txt'",
        "delete 'Gone'",
        "change 'edit.txt'",
        "change 'shut-edit.txt'",
        "create 'new.txt'",
        "create 'other.txt'",
        "move 'Moved'",
        "move 'shut-name.txt'",
    ] {
        assert_eq!(notices.matches(change).count(), 1, "{change} in {notices}");
    }
    assert!(!notices.contains("Hidden") && !site.inbox(ALICE).contains("connected"), "{notices}");
}

const FOLDERS: [&str; 4] = ["Moved", "Filled", "Gone", "Shut"];
const FILES: [&str; 8] = [
    "del.txt",
    "edit.txt",
    "shut-del.txt",
    "shut-edit.txt",
    "shut-name.txt",
    "Moved/a.txt",
    "Filled/a.txt",
    "Gone/a.txt",
];

#[test]
fn a_change_to_an_item_that_has_become_private_is_undone_with_unix_modes_needs_root() {
    let samba = unix_server();
    for (path, mode) in [("Public", 0o775), ("Eng", 0o775), ("Hidden", 0o700)] {
        put_unix(&samba, path, "alice", mode);
    }
    FOLDERS.iter().for_each(|name| put_unix(&samba, &format!("Public/{name}"), "alice", 0o775));
    FILES.iter().for_each(|name| put_unix(&samba, &format!("Public/{name}"), "alice", 0o664));
    check_withdrawn(samba, |samba, path| {
        let mode = fs::Permissions::from_mode(if path.contains('.') { 0o600 } else { 0o700 });
        fs::set_permissions(samba.path().join(path), mode).expect("an item");
    });
}

/// Starts a server with folders that one user or group may modify.
pub(super) fn nt_server(folders: &[(&str, &str)]) -> Samba {
    let samba = Samba::start();
    let owner = samba.user(Samba::ADMIN);
    for (path, who) in folders {
        owner.create_folder(path).expect("a new folder");
        owner.set_acl(path, true, &[Ace::allow(who, Ace::MODIFY, Ace::BOTH)]).expect("a folder");
    }
    samba
}

#[test]
fn a_change_to_an_item_that_has_become_private_is_undone_with_nt_acls() {
    let samba = nt_server(&[("Public", "eng"), ("Eng", "eng"), ("Hidden", "alice")]);
    let owner = samba.user(Samba::ADMIN);
    FOLDERS.iter().for_each(|name| owner.create_folder(&format!("Public/{name}")).unwrap());
    for name in FILES {
        owner.write(&format!("Public/{name}"), b"first").unwrap();
    }
    check_withdrawn(samba, |samba, path| {
        let acl = [Ace::allow("alice", Ace::MODIFY, 0)];
        samba.user(Samba::ADMIN).set_acl(path, true, &acl).expect("an item");
    });
}

#[test]
fn entitled_users_and_administrators_raise_no_alarm_needs_root() {
    let samba = unix_server();
    for (path, mode) in [("Public", 0o775), ("Eng", 0o770), ("Hidden", 0o700)] {
        put_unix(&samba, path, "alice", mode);
    }
    for name in ["del", "edit", "taken", "admin-del", "admin-edit", "a", "b", "c", "d"] {
        put_unix(&samba, &format!("Public/{name}.txt"), "alice", 0o664);
    }
    let site = Site::new(samba, json!({}));
    site.sync();
    ["own.txt", "own-edit.txt"]
        .iter()
        .for_each(|it| site.put_as(CAROL, &format!("Public/{it}"), it));
    assert_run(&site.sync(), "succeeded", &[("pushed", 2)]);
    let (root, admin) = (site.samba.path(), &site.admin);
    for (name, to) in
        [("del", "Eng"), ("edit", "Eng"), ("admin-del", "Hidden"), ("admin-edit", "Hidden")]
    {
        let [from, to] = ["Public", to].map(|folder| root.join(format!("{folder}/{name}.txt")));
        fs::rename(from, to).unwrap();
    }
    site.client(CAROL).run(&["rm", &site.remote("Public/del.txt"), &site.remote("Public/own.txt")]);
    for name in ["edit.txt", "own-edit.txt", "taken.txt"] {
        site.put_as(CAROL, &format!("Public/{name}"), "edited");
    }
    site.client(ALICE).run(&["mv", &site.remote("Public/taken.txt"), &site.remote("Hidden/")]);
    admin.call(204, "DELETE", &admin.route(&site.connector, "Public/admin-del.txt"), Value::Null);
    admin.write(&site.connector, "Public/admin-edit.txt", "edited");
    let run = site.sync();
    assert!(run["status"] == "succeeded" && run["deleted"] == 3, "{run:#}");
    assert_eq!(admin.tree(&site.connector), local_tree(&root));
    for path in ["Eng/edit.txt", "Public/own-edit.txt", "Hidden/taken.txt", "Hidden/admin-edit.txt"]
    {
        assert_eq!(fs::read_to_string(root.join(path)).unwrap(), "edited", "{path}");
    }
    assert!((0..3).all(|user| !site.inbox(user).contains("connected")));
}

#[test]
fn a_read_only_folder_keeps_its_items_and_their_names_needs_root() {
    let samba = unix_server();
    put_unix(&samba, "Closed", "alice", 0o775);
    put_unix(&samba, "Closed/open.txt", "alice", 0o664);
    let site = Site::new(samba, json!({}));
    site.sync();
    ["early.txt", "late.txt"].iter().for_each(|it| site.put_as(CAROL, &format!("Closed/{it}"), it));
    assert_run(&site.sync(), "succeeded", &[("pushed", 2)]);
    put_unix(&site.samba, "Closed", "alice", 0o755);
    let (carol, expected) = (site.client(CAROL), local_tree(&site.samba.path()));
    carol.run(&["rm", &site.remote("Closed/early.txt")]);
    site.sync();
    assert_eq!(local_tree(&site.samba.path()), expected);
    assert_eq!(site.admin.tree(&site.connector), expected);

    let refused = carol.try_run(&["rm", &site.remote("Closed/late.txt")]);
    assert!(refused.errors.contains("Do it on the file server"), "{refused:?}");
    for name in ["other.txt", "open.txt.bak"] {
        assert_eq!(site.rename_as(CAROL, "Closed/open.txt", name), 403);
    }
    site.put_as(CAROL, "Closed/open.txt", "edited");
    assert_eq!(site.rename_as(ALICE, "Closed/open.txt", "other.txt"), 200);
    assert_run(&site.sync(), "succeeded", &[("moved", 1), ("pushed", 1)]);
}

#[test]
fn a_user_who_may_not_delete_a_file_saves_it_but_does_not_rename_it() {
    let samba = nt_server(&[("Public", "eng")]);
    let owner = samba.user(Samba::ADMIN);
    owner.write("Public/a.txt", b"first").unwrap();
    let acl = [Ace::deny("carol", DELETE, 0), Ace::allow("eng", Ace::MODIFY, 0)];
    owner.set_acl("Public/a.txt", true, &acl).unwrap();
    let site = Site::new(samba, json!({}));
    site.sync();
    assert_eq!(site.rename_as(CAROL, "Public/a.txt", "b.txt"), 403);

    let share = site.admin.get(&format!("/shares/{}", site.connector.share));
    let url = |name: &str| {
        format!("{}/dav/{}/Public/{name}", site.admin.url, text(&share["name"])).replace(' ', "%20")
    };
    let dav = |method: &str, name: &str, argument: &str| {
        let request = site.admin.http.request(method.parse().unwrap(), url(name));
        let request = match method {
            "MOVE" => request.header("destination", url(argument)),
            _ => request.body(argument.to_owned()),
        };
        let sent = request.bearer_auth(&site.tokens[CAROL]);
        let status = site.admin.runtime.block_on(async { sent.send().await }).unwrap().status();
        assert!(status.is_success(), "{method} {name}: {status}");
    };
    for (content, is_interrupted) in [("second", false), ("third", true)] {
        dav("PUT", "~WRD0001.tmp", content);
        dav("MOVE", "a.txt", "a.txt~");
        if is_interrupted {
            // The document follows the server's permissions meanwhile.
            let closed = [[Ace::deny("alice", Ace::MODIFY, 0)].as_slice(), &acl].concat();
            for (acl, reads) in [(closed.as_slice(), false), (acl.as_slice(), true)] {
                owner.set_acl("Public/a.txt", true, acl).unwrap();
                assert_eq!(site.sync()["status"], "succeeded");
                assert_eq!(site.downloads(ALICE, &site.items()["Public/a.txt~"]), reads);
            }
            assert_eq!(owner.read("Public/a.txt").unwrap(), b"second");
        }
        dav("MOVE", "~WRD0001.tmp", "a.txt");
        let run = site.sync();
        assert_eq!(owner.read("Public/a.txt").unwrap(), content.as_bytes(), "{run:#}");
        site.admin.call(
            204,
            "DELETE",
            &site.admin.route(&site.connector, "Public/a.txt~"),
            Value::Null,
        );
        site.sync();
    }
    let (carol, remote) = (site.client(CAROL), site.remote("Public"));
    let folder = carol.path("synced");
    fs::create_dir(&folder).unwrap();
    let sync = ["sync", &folder.to_string_lossy(), &remote, "--once"];
    carol.run(&sync);
    fs::rename(folder.join("a.txt"), folder.join("a.txt~")).unwrap();
    put(&folder, "a.txt", "fourth");
    carol.run(&sync);
    let run = site.sync();
    assert_eq!(owner.read("Public/a.txt").unwrap(), b"fourth", "{run:#}");
    assert!(!site.inbox(CAROL).contains("do not let you"));

    // A backup name is no way around the server's permissions.
    assert_eq!(site.rename_as(CAROL, "Public/a.txt", "a.bak"), 200);
    let run = site.sync();
    assert_eq!(owner.read("Public/a.txt").unwrap(), b"fourth", "{run:#}");
    assert!(site.inbox(CAROL).contains("do not let you move 'a.txt'"));
    assert_eq!(site.rename_as(ALICE, "Public/a.txt", "b.txt"), 200);
    assert_run(&site.sync(), "succeeded", &[("moved", 1)]);
}

#[test]
fn an_edit_of_a_read_only_file_is_kept_and_reported_once() {
    let samba = nt_server(&[("Public", "eng")]);
    let owner = samba.user(Samba::ADMIN);
    owner.write("Public/a.txt", b"old").unwrap();
    owner.set_attributes("Public/a.txt", READ_ONLY).unwrap();
    let site = Site::new(samba, json!({}));
    site.sync();
    site.put_as(CAROL, "Public/a.txt", "new");
    site.sync();
    let run = site.sync();
    assert!(!run["errors"].to_string().contains("STATUS_"), "{run:#}");
    let content = format!("{}/content", route_of(&site.items()["Public/a.txt"]));
    assert_eq!(site.get_as(ALICE, &content), (200, "old".to_owned()));
    site.assert_private_copy(CAROL, "Public/a (refused ", "new");
    let notices = site.inbox(CAROL);
    assert_eq!(notices.matches("refused to change 'a.txt'").count(), 1, "{notices}");
    assert!(notices.contains("STATUS_"), "{notices}");
}

#[test]
fn a_rewind_by_an_entitled_owner_raises_no_alarm() {
    let samba = nt_server(&[("Public", "eng")]);
    let owner = samba.user(Samba::ADMIN);
    let acl = [UNKNOWN_SID, "eng"].map(|who| Ace::allow(who, Ace::MODIFY, Ace::BOTH));
    owner.set_acl("Public", true, &acl).unwrap();
    for name in ["a", "b", "c", "d", "e"] {
        owner.write(&format!("Public/{name}.txt"), b"first").unwrap();
    }
    let site = Site::new(samba, json!({}));
    site.sync();
    let (carol, before) = (site.client(CAROL), local_tree(&site.samba.path()));
    let at = moment(&site.admin);
    ["a.txt", "new.txt"].iter().for_each(|it| site.put_as(CAROL, &format!("Public/{it}"), it));
    carol.run(&["rm", &site.remote("Public/b.txt")]);
    assert_eq!(site.rename_as(CAROL, "Public/c.txt", "f.txt"), 200);
    assert_run(&site.sync(), "succeeded", &[("pushed", 2), ("deleted", 1), ("moved", 1)]);
    let admin = Client::new(&site.server, ADMIN);
    admin.run(&["share", "add", &site.connector.share, "alice@example.org", "--role", "admin"]);
    site.client(ALICE).run(&["rewind", &site.remote("Public"), "--to", &at]);
    let run = site.sync();
    assert!(!run["errors"].to_string().contains("A user"), "{run:#}");
    let after = local_tree(&site.samba.path());
    assert!(["Public/a.txt", "Public/c.txt"].iter().all(|path| after[*path] == before[*path]));
    assert!((0..3).all(|user| !site.inbox(user).contains("do not let you")));
}

#[test]
fn sharepoint_permits_a_change_only_while_its_user_may_write() {
    let (home, graph) = (tempfile::tempdir().unwrap(), Graph::start());
    let server = node(home.path());
    let admin = Admin::new(&server);
    admin.add_user("ann");
    for folder in ["open", "shut"] {
        for name in ["del", "edit", "name", "stays"] {
            graph.write(&format!("{folder}/{name}.txt"), b"first");
        }
        graph.grant(folder, &[("ann@example.org", "write")]);
    }
    let settings = json!({ "sync_permissions": true });
    let connector = admin.connect("/sharepoint-connectors", graph.connector(), settings);
    let member = ["share", "add", &connector.share, "ann@example.org", "--role", "contributor"];
    Client::new(&server, ADMIN).run(&member);
    assert_run(&admin.sync(&connector), "succeeded", &[("pulled", 8)]);
    graph.grant("shut", &[("ann@example.org", "read")]);
    let ann = Client::new(&server, "ann@example.org");
    let local = ann.path("upload");
    fs::write(&local, "edited").unwrap();
    for folder in ["open", "shut"] {
        let at = |name: &str| format!("{}:/{folder}/{name}.txt", connector.share);
        ann.run(&["rm", &at("del")]);
        ann.run(&["mv", &at("name"), &at("renamed")]);
        for name in ["edit", "new"] {
            ann.run(&["put", &local.to_string_lossy(), &at(name)]);
        }
    }
    let run = admin.sync(&connector);
    let files = graph.files();
    let edited = files.iter().filter(|(_, content)| *content == b"edited").map(|(path, _)| path);
    assert_eq!(edited.collect::<Vec<_>>(), ["open/edit.txt", "open/new.txt"], "{run:#}");
    for (name, is_old) in [("del", true), ("name", true), ("renamed", false)] {
        let found =
            ["shut", "open"].map(|folder| files.contains_key(&format!("{folder}/{name}.txt")));
        assert_eq!(found, [is_old, !is_old], "{name}");
    }
    assert_eq!(ann.try_run(&["inbox"]).output.matches("do not let you").count(), 4);
}
