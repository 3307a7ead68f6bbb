//! A random walk on both sides of a two-way connector that imports permissions (C8).
//! `SCAIDRIVE_TEST_WALK_SEED` selects it, and `SCAIDRIVE_TEST_WALK_ROUNDS` sets its length.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::{PermissionsExt, chown};
use std::path::{Path, PathBuf};
use std::process::Command;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};
use serde_json::{Value, json};
use tests::Client;
use tests_remote::{Ace, Samba, SmbUser};

use super::random::{BASE, at_source, reads_there};
use super::{Site, pick, rights};
use crate::connectors::returns::moment;
use crate::connectors::{ADMIN, list, local_tree, route_of, size, text};

/// Each folder with its owner, the group that writes it, and whether the others may read it.
const TOPS: [(&str, &str, &str, bool); 3] = [
    ("Sales", "alice", "eng", true),
    ("Team", "carol", "eng", false),
    ("Fin", "bob", "fin", false),
];
/// There are few, so that they are often reused.
const FILES: [&str; 4] = ["a.txt", "b.txt", "c.txt", "d.txt"];
const FOLDERS: [&str; 2] = ["x", "y"];
const STEPS_PER_ROUND: usize = 10;
/// Of these rounds, one ends with a rewind in ScaiDrive and one with the server's backup.
const ROUNDS_PER_CYCLE: usize = 8;

type Users = BTreeSet<usize>;

struct Walk {
    site: Site,
    /// [`Samba::USERS`], and then the administrator.
    accounts: Vec<SmbUser>,
    has_modes: bool,
    random: ChaCha8Rng,
    /// The paths that this round has changed, and whether on the server. No conflicts arise.
    changed: Vec<(String, bool)>,
    /// By id, each item's path and readers when both sides last had it.
    seen: BTreeMap<String, (String, Users)>,
    /// The ids that both sides had after the last round.
    present: BTreeSet<String>,
    log: Vec<String>,
    counts: BTreeMap<&'static str, usize>,
}

fn folder_of(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(folder, _)| folder)
}

fn is_file(path: &str) -> bool {
    path.ends_with(".txt")
}

fn copy_all(from: &Path, to: &Path) {
    let copied = Command::new("cp").arg("-aT").args([from, to]).status();
    assert!(copied.expect("cp is installed").success());
}

impl Drop for Walk {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("{}", self.log.join("\n"));
        }
    }
}

impl Walk {
    fn note(&mut self, event: &'static str, detail: &str) {
        *self.counts.entry(event).or_default() += 1;
        self.log.push(format!("{event}: {detail}"));
    }

    fn root(&self) -> PathBuf {
        self.site.samba.path().join(BASE)
    }

    fn choose(&mut self, paths: impl Iterator<Item = String>) -> Option<String> {
        let paths: Vec<String> = paths.collect();
        paths.get(self.random.next_u32() as usize % paths.len().max(1)).cloned()
    }

    /// Returns one of the paths below the top folders, and a new place for it.
    fn choose_paths(&mut self, all: &[String]) -> (String, String) {
        let old = self.choose(all.iter().filter(|path| path.contains('/')).cloned());
        let old = old.unwrap_or_else(|| "Sales/a.txt".to_owned());
        let folders = all.iter().filter(|it| !is_file(it) && (is_file(&old) || !it.contains('/')));
        let other = self.choose(folders.cloned()).expect("a top folder");
        let folder = pick(&mut self.random, &[folder_of(&old), &other, &other]);
        let name = pick(&mut self.random, if is_file(&old) { &FILES[..] } else { &FOLDERS[..] });
        let new = format!("{folder}/{name}");
        (old, new)
    }

    /// Reserves paths for one side until the next run. Returns false if the other side has one.
    fn reserve(&mut self, paths: [&str; 2], is_there: bool) -> bool {
        let overlaps = |a: &str, b: &str| a.starts_with(b) || b.starts_with(a);
        let mut others = self.changed.iter().filter(|(_, side)| *side != is_there);
        if others.any(|(other, _)| paths.iter().any(|path| overlaps(path, other))) {
            return false;
        }
        self.changed.extend(paths.iter().map(|path| ((*path).to_owned(), is_there)));
        true
    }

    /// Ends the last reservation.
    fn release(&mut self) {
        self.changed.truncate(self.changed.len() - 2);
    }

    fn content(&self) -> String {
        format!("content {}", self.log.len())
    }

    fn make_private(&self, path: &str, user: usize) {
        if self.has_modes {
            let mode = fs::Permissions::from_mode(0o600);
            return fs::set_permissions(self.root().join(path), mode).expect("a file");
        }
        let acl = [Ace::allow(Samba::USERS[user], Ace::MODIFY, 0)];
        self.accounts[3].set_acl(&at_source(path), true, &acl).expect("a file");
    }

    /// A user works over SMB. The server refuses some of it.
    fn change_there(&mut self) {
        let all: Vec<String> = local_tree(&self.root()).into_keys().collect();
        let (old, new) = self.choose_paths(&all);
        let (user, action) = (pick(&mut self.random, &[0, 1, 2, 2]), self.random.next_u32() % 10);
        if !self.reserve([&old, &new], true) {
            return;
        }
        let (smb, content) = (&self.accounts[user], self.content());
        let (from, to, is_free) = (at_source(&old), at_source(&new), !all.contains(&new));
        let (event, result) = match action {
            0..3 if is_free => ("moves there", smb.rename(&from, &to)),
            3 | 4 => ("deletions there", smb.delete(&from)),
            5 if is_file(&old) => {
                let draft = format!("{}/~$draft", folder_of(&from));
                let saved = smb.write(&draft, content.as_bytes());
                let saved = saved.and_then(|()| smb.replace(&draft, &from));
                let _ = smb.delete(&draft);
                ("saves by rename there", saved)
            }
            6 if is_file(&old) => ("saves there", smb.write(&from, content.as_bytes())),
            _ if !is_file(&new) => ("folders there", smb.create_folder(&to)),
            _ => ("writes there", smb.write(&to, content.as_bytes())),
        };
        if result.is_err() {
            return self.release();
        }
        self.note(event, &format!("user {user}, {old}, {new}"));
        if event == "writes there" && is_free && action > 7 {
            self.make_private(&new, user);
            self.note("private files", &new);
        }
    }

    /// A user works in ScaiDrive, which refuses some of it.
    fn change_here(&mut self) {
        let items = self.site.items();
        let (old, new) = self.choose_paths(&items.keys().cloned().collect::<Vec<_>>());
        let (user, action) = (pick(&mut self.random, &[0, 1, 2, 2]), self.random.next_u32() % 10);
        let name_of = |path: &str| path[folder_of(path).len() + 1..].to_owned();
        let new = match action {
            0..3 => format!("{}/{}", folder_of(&new), name_of(&old)),
            3 => format!("{}/{}", folder_of(&old), name_of(&new)),
            _ => new,
        };
        let (Some(item), Some(folder)) = (items.get(&old), items.get(folder_of(&new))) else {
            return;
        };
        if !self.reserve([&old, &new], false) {
            return;
        }
        let (site, route) = (&self.site, route_of(item));
        let send = |method, path: &str, body| site.send_as(user, method, path, body).0 < 300;
        let name = name_of(&new);
        let readers = || -> Users {
            (0..3).filter(|user| is_file(&old) && site.downloads(*user, item)).collect()
        };
        let (event, is_done) = match action {
            0..3 => {
                let (before, to) = (readers(), json!({ "target_folder_id": folder["id"] }));
                let is_done = old != new && send("POST", &format!("{route}/move"), to);
                let is_synced = self.present.contains(text(&item["id"]));
                assert!(!is_synced || readers().is_subset(&before), "moving {old} opens it");
                ("moves here", is_done)
            }
            3 => ("renames here", old != new && send("PATCH", &route, json!({ "name": name }))),
            4..6 => ("deletions here", send("DELETE", &route, Value::Null)),
            _ if !is_file(&new) => {
                let share = &site.connector.share;
                let body = json!({ "name": name, "share_id": share, "parent_id": folder["id"] });
                ("folders here", send("POST", "/folders", body))
            }
            _ => {
                let (client, path) = (site.client(user), if action == 6 { &old } else { &new });
                let local = client.path("upload");
                fs::write(&local, self.content()).expect("a file");
                let to = format!("{}:/{path}", site.connector.share);
                let ran = client.try_run(&["put", &local.to_string_lossy(), &to]);
                ("writes here", ran.code == Some(0))
            }
        };
        if !is_done {
            return self.release();
        }
        self.note(event, &format!("user {user}, {old}, {new}"));
        if self.has_modes && ["moves here", "deletions here"].contains(&event) {
            self.check_removal(user, &old, &items);
        }
    }

    /// A user who is no author must be able to write the folder on the server.
    fn check_removal(&self, user: usize, path: &str, items: &BTreeMap<String, Value>) {
        let is_synced = |at: &str| {
            let id = text(&items[at]["id"]);
            self.present.contains(id)
                && self.seen[id].0 == at
                && items[at]["owner_id"] != self.site.users[user]
        };
        let folder = folder_of(path);
        if is_synced(path) && is_synced(folder) {
            assert!(self.accounts[user].can_write(&at_source(folder)), "{user} removes {path}");
        }
    }

    /// The administrator restores an item that both sides once had.
    fn restore(&mut self) {
        let mut gone: Vec<_> = self.seen.iter().filter(|it| !self.present.contains(it.0)).collect();
        gone.sort_by_key(|(id, (path, _))| (path, *id));
        let at = self.random.next_u32() as usize % gone.len().max(1);
        let Some((id, (path, _))) = gone.get(at) else { return };
        let route = format!("/{}/{id}", if is_file(path) { "files" } else { "folders" });
        let (path, body) = (path.clone(), json!({ "is_deleted": false }));
        let items = self.site.items();
        if !items.contains_key(&path)
            && matches!(self.site.admin.try_call("PATCH", &route, body), Some((200, _)))
        {
            self.note("restores", &path);
            let new = self.site.items().into_keys().filter(|path| !items.contains_key(path));
            self.changed.extend(new.map(|path| (path, false)));
        }
    }

    /// The manual's narrowing: a user must be able to traverse every folder on the way.
    fn passes(&self, user: usize, path: &str) -> bool {
        let mut above = path.match_indices('/').map(|(at, _)| at_source(&path[..at]));
        above.all(|folder| self.accounts[user].can_traverse(&folder))
    }

    fn readers_there(&self, path: &str) -> Users {
        let reads = |user: usize| self.accounts[user].can_read(&at_source(path));
        (0..3).filter(|user| self.passes(*user, path) && reads(*user)).collect()
    }

    /// Runs the connector until it reports nothing. An item may be kept back only if a reader of
    /// its folder could not read it. The administrator then deletes it.
    fn settle(&mut self) {
        for _ in 0..6 {
            let (mut run, Site { admin, connector, .. }) = (self.site.sync(), &self.site);
            if admin.get(&connector.path)["held_deletions"] != 0 {
                run = admin.run(connector, "deletions", json!({ "decision": "confirm" }));
            }
            self.log.push(format!("run: {}", run["errors"]));
            if run["status"] == "succeeded" {
                return;
            }
            let (items, mut deleted) = (self.site.items(), Vec::<&str>::new());
            for error in list(&run["errors"]) {
                let path = text(&error["path"]);
                if deleted.iter().any(|folder| path.starts_with(folder)) {
                    continue;
                }
                assert!(text(&error["message"]).contains("kept back"), "{error}");
                let (_, had) = self.seen.get(text(&items[path]["id"])).expect("it was synced");
                let is_open = self.readers_there(folder_of(path)).is_subset(had);
                assert!(!is_open, "{path} was open to {had:?}: {error}");
                self.site.admin.call(204, "DELETE", &route_of(&items[path]), Value::Null);
                self.note("kept back", path);
                deleted.push(path);
            }
        }
        panic!("the runs keep reporting errors");
    }

    /// `is_own_return` says that ScaiDrive, and not the server, has brought any items back.
    fn compare(&mut self, is_own_return: bool) {
        self.settle();
        let Site { admin, connector, users, samba, .. } = &self.site;
        assert_eq!(admin.tree(connector), local_tree(&self.root()));
        let (there, items) = (reads_there(samba), self.site.items());
        for (path, item) in &items {
            let (id, readers) = (text(&item["id"]), self.readers_there(path));
            for user in (0..3).filter(|_| is_file(path)) {
                let (passes, name) = (self.passes(user, path), Samba::USERS[user]);
                let reads = passes && there.contains(&(user, path.clone()));
                let writes = passes && self.accounts[user].can_write(&at_source(path));
                let here = (self.site.downloads(user, item), rights(admin, item, &users[user]).1);
                // An author also has the rights of the connector's account, which owns the file.
                let is_author = self.has_modes && passes && item["owner_id"] == users[user];
                let is_equal = here == (reads, writes) || is_author && here == (true, true);
                assert!(is_equal, "{name} at {path}: {here:?} here, {:?} there", (reads, writes));
                *self.counts.entry(if reads { "readable" } else { "unreadable" }).or_default() += 1;
            }
            if let Some((old, had)) = self.seen.get(id)
                && is_own_return
                && old == path
                && !self.present.contains(id)
            {
                assert!(readers.is_subset(had), "{path} returns for {readers:?}, not {had:?}");
                *self.counts.entry("returned").or_default() += 1;
            }
            self.seen.insert(id.to_owned(), (path.clone(), readers));
        }
        self.present = items.values().map(|item| text(&item["id"]).to_owned()).collect();
        self.changed.clear();
    }

    fn round(&mut self) {
        if pick(&mut self.random, &[true, true, false]) {
            self.restore();
            self.restore();
            self.compare(true);
        }
        for _ in 0..STEPS_PER_ROUND {
            // ScaiDrive refuses more of them, because a moved item keeps its name.
            self.change_here();
            self.change_there();
            self.change_here();
        }
        self.compare(false);
    }

    fn cycle(&mut self) {
        let (at, backup) = (moment(&self.site.admin), tempfile::tempdir().expect("a folder"));
        (0..ROUNDS_PER_CYCLE / 2).for_each(|_| self.round());
        let share = format!("{}:", self.site.connector.share);
        let ran = Client::new(&self.site.server, ADMIN).try_run(&["rewind", &share, "--to", &at]);
        self.note("rewinds here", &format!("{ran:?}"));
        self.compare(true);

        copy_all(&self.root(), backup.path());
        (0..ROUNDS_PER_CYCLE / 2).for_each(|_| self.round());
        for (top, ..) in TOPS {
            fs::remove_dir_all(self.root().join(top)).expect("a folder");
        }
        copy_all(backup.path(), &self.root());
        self.note("rewinds there", "");
        self.compare(false);
    }
}

fn check(samba: Samba, has_modes: bool) {
    let accounts: Vec<SmbUser> =
        Samba::USERS.iter().chain([&Samba::ADMIN]).map(|name| samba.user(name)).collect();
    for path in ["outer", BASE] {
        accounts[3].create_folder(path).expect("a new folder");
    }
    for (top, owner, group, is_public) in TOPS {
        let path = at_source(top);
        accounts[3].create_folder(&path).expect("a new folder");
        if has_modes {
            let (path, mode) = (samba.path().join(&path), if is_public { 0o2775 } else { 0o2770 });
            chown(&path, Some(Samba::unix_id(owner)), Some(Samba::unix_id(group))).expect("root");
            fs::set_permissions(path, fs::Permissions::from_mode(mode)).expect("root");
        } else {
            let mut acl = vec![Ace::allow(group, Ace::MODIFY, Ace::BOTH)];
            acl.extend(is_public.then(|| Ace::allow("everyone", Ace::READ, Ace::BOTH)));
            accounts[3].set_acl(&path, true, &acl).expect("a folder");
        }
        accounts[2].create_folder(&format!("{path}/x")).expect("Carol is in both groups");
        for name in ["a.txt", "b.txt", "x/a.txt"] {
            let file = format!("{path}/{name}");
            accounts[2].write(&file, file.as_bytes()).expect("a new file");
        }
    }
    let site = Site::new(samba, json!({ "base_path": BASE }));
    let random = ChaCha8Rng::seed_from_u64(size("SCAIDRIVE_TEST_WALK_SEED", 1) as u64);
    let (changed, seen, present, log, counts) = Default::default();
    let mut walk = Walk { site, accounts, has_modes, random, changed, seen, present, log, counts };
    walk.make_private("Sales/b.txt", 2);
    walk.compare(false);
    let rounds = size("SCAIDRIVE_TEST_WALK_ROUNDS", ROUNDS_PER_CYCLE);
    (0..rounds.div_ceil(ROUNDS_PER_CYCLE)).for_each(|_| walk.cycle());
    eprintln!("{:?}", walk.counts);
    for event in ["readable", "unreadable", "writes here", "writes there", "returned"] {
        assert!(walk.counts.contains_key(event), "no {event}");
    }
}

#[test]
fn both_sides_agree_with_nt_acls() {
    check(Samba::start(), false);
}

#[test]
fn both_sides_agree_with_unix_modes_needs_root() {
    let settings = "vfs objects =\ncreate mask = 0664\ndirectory mask = 0775";
    let samba = Samba::with_unix_accounts(settings);
    check(samba.expect("run this as root, who can give files to other users"), true);
}
