//! Folders and files that were shared with a user who is no member of their share.

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};
use tests::{Ran, Server, Start, wait};

use super::clients::{nextcloudcmd, sync, tree, write};
use super::{HOME, User, text};

const SHARED: &str = "Shared%20with%20me";

/// Creates Ann's share `Team` with these files, each of which contains "first".
fn owner(server: &Server, files: &[&str]) -> User {
    let ann = User::new(server, "ann");
    ann.cli.run(&["share", "create", "Team"]);
    for path in files {
        let headers = [("x-nc-webdav-auto-mkcol", "1")];
        ann.call("PUT", &format!("/dav/Team/{path}"), &headers, "first").expect(201);
    }
    ann
}

/// An item of Ann's, as `folder/ID` or `file/ID`.
struct Item<'a>(&'a User, String);

impl<'a> Item<'a> {
    fn at(ann: &'a User, path: &str) -> Self {
        let id = text(&ann.cli.json(&["stat", &format!("Team:/{path}")])["id"]);
        Self(ann, format!("{}/{id}", if id.starts_with("fil_") { "file" } else { "folder" }))
    }

    fn id(&self) -> &str {
        self.1.split_once('/').expect("it has a type").1
    }

    fn share(&self, users: &[&User]) {
        let recipients: Vec<Value> = users.iter().map(|it| json!({"email": it.email})).collect();
        let body = json!({"recipients": recipients, "role": "contributor"});
        self.0.rest("POST", &format!("/sharing/{}/grants", self.1), &body).expect(200);
    }

    fn revoke(&self, users: &[&User]) {
        for user in users {
            let path = format!("/sharing/{}/grants/{}", self.1, text(&user.get("/users/me")["id"]));
            self.0.rest("DELETE", &path, &Value::Null).expect(204);
        }
    }
}

/// Returns the encoded paths of the files below a folder, relative to it.
fn files(user: &User, root: &str) -> Vec<String> {
    let (mut found, mut folders) = (Vec::new(), vec![format!("{root}/")]);
    while let Some(folder) = folders.pop() {
        for part in user.list(&folder).body.split("<d:href>").skip(2) {
            let href = part.split_once('<').expect("the element ends").0;
            match href.ends_with('/') {
                true => folders.push(href.to_owned()),
                false => found.push(href[root.len() + 1..].to_owned()),
            }
        }
    }
    found.sort();
    found
}

fn local_files(root: &Path) -> Vec<String> {
    let files = tree(root).into_iter().filter(|(_, content)| content != "a folder");
    let mut paths: Vec<String> = files.map(|(path, _)| path.display().to_string()).collect();
    paths.sort();
    paths
}

fn trash_size(ann: &User) -> Value {
    let share = text(&ann.cli.json(&["stat", "Team:/secret"])["share_id"]);
    ann.get(&format!("/trash?share_id={share}"))["total"].clone()
}

pub(super) struct Rclone<'a> {
    user: &'a User,
    password: String,
}

impl<'a> Rclone<'a> {
    pub(super) fn new(user: &'a User) -> Self {
        let ran = Ran::of(Command::new("rclone").args(["obscure", &user.password]));
        Self { user, password: ran.output.trim().to_owned() }
    }

    pub(super) fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new("rclone");
        command.args(arguments).args(["--config", "", "--retries=1", "--low-level-retries=1"]);
        command.args(["--webdav-url", &format!("{}{HOME}", self.user.url)]);
        command.args(["--webdav-vendor", "nextcloud", "--webdav-user", &self.user.email]);
        command.args(["--webdav-pass", &self.password]).current_dir(self.user.cli.home());
        command
    }

    fn try_run(&self, arguments: &[&str]) -> Ran {
        Ran::of(&mut self.command(arguments))
    }

    #[track_caller]
    pub(super) fn run(&self, arguments: &[&str]) -> String {
        let ran = self.try_run(arguments);
        assert_eq!(ran.code, Some(0), "{arguments:?}: {ran:?}");
        ran.output
    }

    fn files(&self) -> Vec<String> {
        let output = self.run(&["lsf", "-R", "--files-only", ":webdav:"]);
        let mut paths: Vec<String> = output.lines().map(str::to_owned).collect();
        paths.sort();
        paths
    }
}

#[test]
fn a_folder_has_one_path_and_loses_no_edit_while_it_is_shared_moved_and_revoked() {
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(home.path()).without_search().ready();
    let ann = owner(&server, &["secret/parent/sub/bob.txt", "secret/parent/sub/cleo.txt"]);
    let (bob, cleo) = (User::new(&server, "bob"), User::new(&server, "cleo"));
    let (parent, sub) = (Item::at(&ann, "secret/parent"), Item::at(&ann, "secret/parent/sub"));
    let (local, rclone, both) = (bob.cli.path("nextcloud"), Rclone::new(&cleo), [&bob, &cleo]);
    let file_id = Item::at(&ann, "secret/parent/sub/bob.txt").id().to_owned();
    let remote = |path: &str| format!(":webdav:Shared with me/{path}");
    fs::create_dir(&local).expect("created");
    // nextcloudcmd waits forever for a confirmation when a sync would remove every file it has.
    bob.put(&format!("{HOME}/own.txt"), "own").expect(201);
    sub.share(&both);
    sync(&bob, &server.url);
    rclone.run(&["copy", &remote("sub"), "copy"]);

    let rename = |from: &str, to: &str| {
        ann.rename(&format!("/dav/Team/{from}"), &format!("/dav/Team/{to}")).expect(201);
    };
    // Each step, and where the folder then is for the recipients and for its owner.
    let steps: [(&dyn Fn(), &str, &str); 5] = [
        (&|| parent.share(&both), "parent/sub", "secret/parent/sub"),
        (&|| rename("secret/parent", "renamed"), "parent/sub", "renamed/sub"),
        (&|| rename("renamed/sub", "secret/sub"), "sub", "secret/sub"),
        (&|| rename("secret/sub", "renamed/sub"), "parent/sub", "renamed/sub"),
        (&|| parent.revoke(&both), "sub", "renamed/sub"),
    ];
    let (mut before, mut edit) = ("sub", String::new());
    for (step, path, real) in steps {
        // Each edit has another size, because clients compare times in seconds.
        edit += "edited";
        write(&local, &format!("Shared with me/{before}/bob.txt"), &edit);
        write(&cleo.cli.path("copy"), "cleo.txt", &edit);
        step();
        sync(&bob, &server.url);
        // In a folder that is still shared, rclone would create the old path again, as anywhere.
        let (top, listing) = (before.split('/').next().expect("a name"), format!("/dav/{SHARED}"));
        if !cleo.list(&listing).body.contains(&format!("/{top}/<")) {
            let stale = rclone.try_run(&["sync", "copy", &remote(before)]);
            assert_ne!(stale.code, Some(0), "{before} is gone");
        }
        rclone.run(&["copyto", "copy/cleo.txt", &remote(&format!("{path}/cleo.txt"))]);
        let below = |top: &str| ["bob.txt", "cleo.txt"].map(|name| format!("{top}/{name}"));
        assert_eq!(files(&ann, "/dav/Team"), below(real));
        let mut expected = below(&format!("Shared with me/{path}")).to_vec();
        assert_eq!(rclone.files(), expected);
        expected.push("own.txt".to_owned());
        assert_eq!(local_files(&local), expected);
        for file in below(&format!("/dav/Team/{real}")) {
            assert_eq!(ann.read(&file), edit, "{file} at {path}");
        }
        before = path;
    }

    write(&local, "Shared with me/sub/bob.txt", "unsent");
    write(&cleo.cli.path("copy"), "cleo.txt", "unsent");
    sub.revoke(&both);
    for _ in 0..2 {
        Ran::of(&mut nextcloudcmd(&bob, &server.url));
    }
    assert_ne!(rclone.try_run(&["sync", "copy", &remote("sub")]).code, Some(0));
    assert_ne!(rclone.try_run(&["sync", &remote("sub"), "copy"]).code, Some(0));
    for kept in [local.join("Shared with me/sub/bob.txt"), cleo.cli.path("copy/cleo.txt")] {
        assert_eq!(fs::read_to_string(kept).expect("it is kept"), "unsent");
    }
    assert_eq!([files(&bob, HOME), files(&cleo, HOME)].concat(), ["own.txt"]);
    assert_eq!(files(&ann, "/dav/Team"), ["renamed/sub/bob.txt", "renamed/sub/cleo.txt"]);
    assert_eq!(ann.read("/dav/Team/renamed/sub/bob.txt"), edit);
    assert_eq!(Item::at(&ann, "renamed/sub/bob.txt").id(), file_id);
    assert_eq!(trash_size(&ann), 0);
}

#[test]
fn removing_a_shared_item_from_a_device_does_not_delete_it() {
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(home.path()).without_search().ready();
    let all = ["secret/docs/a.txt", "secret/docs/deep/b.txt", "secret/single.txt"];
    let (ann, bob) = (owner(&server, &all), User::new(&server, "bob"));
    let (local, rclone) = (bob.cli.path("nextcloud"), Rclone::new(&bob));
    let check = |step: &str| {
        assert_eq!(files(&ann, "/dav/Team"), all, "{step}");
        assert_eq!(trash_size(&ann), 0, "{step}");
    };
    Item::at(&ann, "secret/docs").share(&[&bob]);
    for folder in [&local, &bob.cli.path("empty")] {
        fs::create_dir(folder).expect("created");
    }
    rclone.try_run(&["sync", "empty", ":webdav:"]);
    check("rclone sync, which deletes the files first");
    Item::at(&ann, "secret/single.txt").share(&[&bob]);
    for command in ["purge", "delete"] {
        assert_ne!(rclone.try_run(&[command, ":webdav:Shared with me"]).code, Some(0));
        check(command);
    }
    rclone.try_run(&["sync", "empty", ":webdav:"]);
    check("rclone sync, which leaves the folders after an error");
    rclone.try_run(&["move", ":webdav:Shared with me/docs", ":webdav:taken"]);
    check("rclone move");

    sync(&bob, &server.url);
    let synced = local_files(&local);
    for removed in ["Shared with me/docs", "Shared with me"] {
        fs::remove_dir_all(local.join(removed)).expect("removed");
        ann.put("/dav/Team/secret/docs/a.txt", removed).expect(204);
        sync(&bob, &server.url);
        check(removed);
        assert_eq!(local_files(&local), synced, "the client restores {removed}");
    }
    fs::remove_file(local.join("Shared with me/single.txt")).expect("removed");
    fs::rename(local.join("Shared with me/docs"), local.join("mine")).expect("moved");
    sync(&bob, &server.url);
    check("a move into the personal share");

    let at = |path: &str| format!("/dav/{SHARED}/docs{path}");
    bob.call("DELETE", &at("/a.txt"), &[], "").expect(204);
    bob.call("DELETE", &at(""), &[], "").expect(403);
    assert_eq!(trash_size(&ann), 1, "a deletion that leaves other files is meant");
    for path in ["/deep/b.txt", "/deep"] {
        bob.call("DELETE", &at(path), &[], "").expect(204);
    }
    bob.call("DELETE", &at(""), &[], "").expect(403).containing("were restored");
    check("rm -r");
}

#[test]
fn a_recipient_takes_nothing_from_the_owner_and_can_leave() {
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(home.path()).without_search().ready();
    let all = ["secret/docs/a.txt", "secret/docs/deep/b.txt", "secret/docs/kept.txt"];
    let (ann, bob) = (owner(&server, &all), User::new(&server, "bob"));
    Item::at(&ann, "secret/docs").share(&[&bob]);
    for name in ["a.txt", "deep"] {
        let (from, to) = (format!("{HOME}/{SHARED}/docs/{name}"), format!("{HOME}/{name}"));
        bob.rename(&from, &to).expect(403).containing("Copy it instead");
        let (from, to) = (format!("Shared with me:/docs/{name}"), format!("{}:/", bob.email));
        let ran = bob.cli.try_run(&["mv", &from, &to]);
        assert!(ran.errors.contains("Copy it instead") && !ran.errors.contains("role"), "{ran:?}");
    }
    assert_eq!(files(&ann, "/dav/Team"), all);

    let local = bob.cli.path("nextcloud");
    fs::create_dir(&local).expect("created");
    sync(&bob, &server.url);
    write(&local, "Shared with me/docs/deep/new.txt", "unsent");
    for name in ["a.txt", "deep"] {
        fs::rename(local.join("Shared with me/docs").join(name), local.join(name)).expect("moved");
    }
    for _ in 0..2 {
        sync(&bob, &server.url);
    }
    let expected = ["Shared with me/docs/kept.txt", "a.txt", "deep/b.txt", "deep/new.txt"];
    assert_eq!(local_files(&local), expected);
    assert_eq!(files(&bob, HOME)[1..], expected[1..]);
    assert_eq!(trash_size(&ann), 2, "the owner can restore the originals");

    bob.cli.run(&["sharing", "remove", "Shared with me:/docs", &bob.email]);
    assert_eq!(bob.get("/users/me/shared-items")["total"], 0);
    check_removal_of_a_member(&ann, &bob);
}

fn check_removal_of_a_member(ann: &User, bob: &User) {
    ann.cli.run(&["share", "add", "Team", &bob.email]);
    Item::at(ann, "secret/docs").share(&[bob]);
    let removed = ann.cli.try_run(&["share", "remove", "Team", &bob.email]);
    assert!(removed.errors.contains("still has access to /secret/docs"), "{removed:?}");
    let listed = ann.cli.run(&["sharing", "list", "Team", "--all"]).output;
    assert!(listed.contains(&format!("/secret/docs\t{}\tcontributor", bob.email)), "{listed}");
    ann.cli.run(&["sharing", "remove", "Team", &bob.email, "--all"]);
    assert_eq!(bob.get("/users/me/shared-items")["total"], 0);
}

#[test]
fn shared_items_are_saved_locked_searched_and_restored() {
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(home.path()).ready();
    let paths = ["secret/docs/zebra.txt", "secret/zebra-single.txt", "secret/zebra-secret.txt"];
    let (ann, bob) = (owner(&server, &paths), User::new(&server, "bob"));
    let (docs, single) = (Item::at(&ann, "secret/docs"), Item::at(&ann, "secret/zebra-single.txt"));
    docs.share(&[&bob]);
    single.share(&[&bob]);
    let listed = bob.get("/users/me/shared-items");
    let first = &listed["items"][0];
    assert!(first["mount_name"] == "docs" && first["shared_at"].is_string(), "{listed}");
    assert_eq!(first["shared_by"], ann.get("/users/me")["id"]);
    ann.rename("/dav/Team/secret/zebra-single.txt", "/dav/Team/secret/zebra.md").expect(201);
    check_saves(&ann, &bob);
    assert_eq!(Item::at(&ann, "secret/zebra.md").id(), single.id());
    check_locks(&ann, &bob);
    check_search(&bob, docs.id());

    bob.call("DELETE", &format!("/dav/{SHARED}/docs/zebra.txt"), &[], "").expect(204);
    ann.call("DELETE", "/dav/Team/secret/zebra-secret.txt", &[], "").expect(204);
    let trash = bob.get("/users/me/shared-items/trash");
    assert!(trash["total"] == 1 && !trash.to_string().contains("secret"), "{trash}");
    let restore = format!("/trash/file/{}/restore", text(&trash["items"][0]["id"]));
    bob.rest("POST", &restore, &Value::Null).expect(200);
    assert_eq!(ann.read("/dav/Team/secret/docs/zebra.txt"), "first");
}

fn check_saves(ann: &User, bob: &User) {
    let at = |path: &str| format!("{HOME}/{SHARED}/{path}");
    let (file, own) = (at("zebra-single.txt"), |name: &str| format!("{HOME}/{name}"));
    let saved = || ann.read("/dav/Team/secret/zebra.md");
    bob.put(&file, "in place").expect(204);
    assert_eq!(saved(), "in place");
    bob.put(&at("~WRD0000.tmp"), "beside").expect(403).containing("temporary file");
    bob.put(&at("ZEBRA-single.txt"), "another file").expect(403);
    bob.call("MKCOL", &own("folder"), &[], "").expect(201);
    for (from, to) in [(&file, &at("a~")), (&file, &own("a")), (&own("folder"), &file)] {
        bob.rename(from, to).expect(403);
    }
    bob.rename(&own("folder"), &at("docs")).expect(403);
    assert_eq!(saved(), "in place");
    bob.put(&own("draft.tmp"), "moved over").expect(201);
    bob.rename(&own("draft.tmp"), &file).expect(204);
    assert_eq!(saved(), "moved over");
    bob.call("COPY", &file, &[("destination", &own("zebra-copy"))], "").expect(201);
    let upload = "/remote.php/dav/uploads/me/1";
    for (destination, status) in [(&file, 204), (&at("docs/large"), 201)] {
        let headers = [("destination", destination.as_str()), ("oc-total-length", "5")];
        bob.call("MKCOL", upload, &headers, "").expect(201);
        bob.put(&format!("{upload}/1"), "parts").expect(201);
        bob.call("MOVE", &format!("{upload}/.file"), &headers, "").expect(status);
    }
    assert_eq!(
        (saved(), ann.read("/dav/Team/secret/docs/large")),
        ("parts".into(), "parts".into())
    );
    let paths = ["/Shared with me/zebra-single.txt", "/Shared with me/docs/small"];
    let results = bob.bulk(&paths.map(|path| (path, "bulk", "")));
    assert!(paths.iter().all(|path| results[path]["error"] == false), "{results}");
    assert_eq!(saved(), "bulk");
}

fn check_locks(ann: &User, bob: &User) {
    let info = "<lockinfo xmlns='DAV:'><lockscope><exclusive/></lockscope></lockinfo>";
    let folders = [HOME.to_owned(), format!("{HOME}/{SHARED}")];
    let etags = || folders.each_ref().map(|it| bob.list(it).between("<d:getetag>", "<"));
    for (path, real) in [("zebra-single.txt", "zebra.md"), ("docs/small", "docs/small")] {
        let (url, before) = (format!("/dav/{SHARED}/{path}"), etags());
        let locked = bob.call("LOCK", &url, &[], info).expect(200);
        assert_eq!(locked.between("<d:lockroot><d:href>", "<"), url);
        assert!(before.iter().zip(etags()).all(|(old, new)| *old != new), "{path}");
        ann.put(&format!("/dav/Team/secret/{real}"), "blocked").expect(423);
        let token = locked.header("lock-token");
        bob.call("PUT", &url, &[("if", &format!("({token})"))], "locked").expect(204);
        bob.call("UNLOCK", &url, &[("lock-token", token)], "").expect(204);
    }
    let wanted = "<propfind xmlns='DAV:' xmlns:o='http://owncloud.org/ns'><prop><o:permissions/>\
        <quota-used-bytes/><displayname/></prop></propfind>";
    let listing = bob.call("PROPFIND", &folders[1], &[], wanted).expect(207);
    let listing = listing.containing(">SG<").containing(">SGCK<").containing(">SGW<").body;
    for hidden in ["<d:quota-used-bytes>", "Team", "secret"] {
        assert!(!listing.contains(hidden), "{listing}");
    }
}

fn check_search(bob: &User, docs: &str) {
    let total = |filter: &str| bob.get(&format!("/search?q=zebra{filter}"))["total"].clone();
    wait("the files are indexed", || total("") == 3);
    assert_eq!(total("&shared_with_me=true"), 2);
    assert_eq!(total(&format!("&folder_id={docs}")), 1);
    assert_eq!(total(&format!("&folder_id={docs}&path_prefix=/small")), 0);
    let url = "/ocs/v2.php/search/providers/files/search?term=zebra&format=json";
    let hits = bob.call("GET", url, &[], "").expect(200).json();
    let hits = hits["ocs"]["data"]["entries"].as_array().expect("a list").iter();
    let mut paths: Vec<String> = hits.map(|hit| text(&hit["attributes"]["path"])).collect();
    paths.sort();
    let shared = ["/Shared with me/docs/zebra.txt", "/Shared with me/zebra-single.txt"];
    assert_eq!(paths, [shared[0], shared[1], "/zebra-copy"]);
    let request = "<searchrequest xmlns='DAV:'><basicsearch><select><prop><displayname/></prop>\
        </select><from><scope><href>/files/me</href></scope></from><where><like><prop>\
        <displayname/></prop><literal>zebra%.txt</literal></like></where></basicsearch>\
        </searchrequest>";
    let found = bob.call("SEARCH", "/remote.php/dav", &[], request).expect(207).body;
    assert_eq!(found.matches("<d:href>").count(), 2, "{found}");
    assert!(shared.iter().all(|path| found.contains(&path.replace(' ', "%20"))), "{found}");

    let bearer = format!("Bearer {}", bob.cli.token());
    let tool = |name: &str, arguments: Value| {
        let params = json!({"name": name, "arguments": arguments});
        let call = json!({"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params});
        let headers = [
            ("authorization", bearer.as_str()),
            ("content-type", "application/json"),
            ("accept", "application/json, text/event-stream"),
        ];
        let reply = super::send("POST", &format!("{}/mcp", bob.url), &headers, &call.to_string());
        assert!(!reply.body.contains("secret"), "{reply:?}");
        reply.expect(200).json()["result"]["structuredContent"].clone()
    };
    let folder = tool("list_shares", json!({}))["shared_items"][0].clone();
    let arguments = json!({"share_id": folder["share_id"], "folder_id": folder["id"]});
    assert_eq!(tool("list_folder", arguments)["total"], 3);
}

/// `cargo xtask nextcloud` runs the client that deletes such files.
#[test]
fn a_sync_client_is_offered_uploads_that_are_refused_so_that_it_keeps_the_files() {
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(home.path()).without_search().ready();
    let (ann, bob) = (owner(&server, &["a.txt"]), User::new(&server, "bob"));
    Item::at(&ann, "a.txt").share(&[&bob]);
    let folder = format!("{HOME}/{SHARED}");
    let wanted = "<propfind xmlns='DAV:' xmlns:o='http://owncloud.org/ns'><prop><o:permissions/>\
        <getetag/></prop></propfind>";
    let etags = [("mirall/3.16.7", "SGCK"), ("(Android)", "SG")].map(|(agent, letters)| {
        let headers = [("user-agent", agent)];
        for method in ["PUT", "MKCOL"] {
            bob.call(method, &format!("{folder}/new"), &headers, "").expect(403);
        }
        let listing = bob.call("PROPFIND", &folder, &headers, wanted).expect(207);
        assert_eq!(listing.between("<oc:permissions>", "<"), letters);
        listing.between("<d:getetag>", "<")
    });
    assert_ne!(etags[0], etags[1], "a client that has stored the other letters must list again");
}

#[test]
fn a_recipients_own_name_loses_no_unsent_edit() {
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(home.path()).without_search().ready();
    let (ann, bob) = (owner(&server, &["secret/Invoices/a.txt"]), User::new(&server, "bob"));
    Item::at(&ann, "secret/Invoices").share(&[&bob]);
    let (local, synced) = (bob.cli.path("nextcloud"), bob.cli.path("synced"));
    fs::create_dir(&synced).expect("created");
    fs::create_dir(&local).expect("created");
    bob.put(&format!("{HOME}/own.txt"), "own").expect(201);
    sync(&bob, &server.url);
    bob.cli.run(&["sync", "synced", "Shared with me:/Invoices", "--once"]);
    write(&local, "Shared with me/Invoices/a.txt", "edited");
    write(&local, "Shared with me/Invoices/b.txt", "added");
    write(&synced, "c.txt", "synced");

    bob.cli.run(&["sharing", "rename", "Shared with me:/Invoices", "Acme"]);
    bob.cli.run(&["sync", "synced", "Shared with me:/Invoices", "--once"]);
    sync(&bob, &server.url);
    sync(&bob, &server.url);
    let expected = ["Acme/a.txt", "Acme/b.txt", "Acme/c.txt"];
    assert_eq!(files(&bob, &format!("/dav/{SHARED}")), expected);
    assert_eq!(local_files(&local.join("Shared with me")), expected);
    assert_eq!(ann.read("/dav/Team/secret/Invoices/a.txt"), "edited");
    assert_eq!(trash_size(&ann), 0);
    let notices = bob.get("/users/me/notices").to_string();
    assert!(notices.contains("Acme") && !notices.contains("Invoices"), "{notices}");
}
