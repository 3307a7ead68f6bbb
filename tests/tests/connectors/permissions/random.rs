//! Random trees whose permissions change on both sides between runs. `smbclient` says who reads a
//! file on the server, and a download says who reads it here.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::{PermissionsExt, chown};
use std::process::Command;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};
use serde_json::{Value, json};
use tests_remote::{Ace, Samba, SmbUser};

use super::{Site, acl_route, deny_read, pick, random_acl};
use crate::connectors::{list, local_tree, route_of, size, text};

pub(super) const BASE: &str = "outer/base";

/// Pairs of a user's number and a path that the user can read.
pub(super) type Reads = BTreeSet<(usize, String)>;

struct Forest {
    site: Site,
    owner: SmbUser,
    has_modes: bool,
    random: ChaCha8Rng,
    folders: Vec<String>,
    files: Vec<String>,
    /// Pairs of a user's number and the id of a file that the user could download when last listed.
    downloaded: BTreeSet<(usize, String)>,
    /// How often each kind of event occurred.
    counts: BTreeMap<&'static str, usize>,
}

pub(super) fn at_source(path: &str) -> String {
    format!("{BASE}/{path}")
}

/// Downloads every file below the base folder with `smbclient`, as each user.
pub(super) fn reads_there(samba: &Samba) -> Reads {
    let tree = local_tree(&samba.path().join(BASE));
    let paths: Vec<&String> = tree.keys().filter(|path| path.ends_with(".txt")).collect();
    let gets = paths.iter().enumerate().map(|(at, path)| format!("get \"{BASE}/{path}\" {at}\n"));
    let (script, mut reads) = (gets.collect::<String>(), Reads::new());
    for (user, name) in Samba::USERS.iter().enumerate() {
        let folder = tempfile::tempdir().expect("a folder");
        fs::write(folder.path().join("script"), &script).expect("a file");
        let mut client = Command::new("smbclient");
        client.arg(format!("//127.0.0.1/{}", Samba::SHARE)).current_dir(folder.path());
        client.args(["-p", &samba.port().to_string()]);
        client.args(["-U", &format!("{name}%{}", Samba::PASSWORD)]);
        client.stdin(fs::File::open(folder.path().join("script")).expect("the script"));
        let output = client.output().expect("smbclient is installed").stdout;
        let (output, before) = (String::from_utf8_lossy(&output), reads.len());
        let got = (0..paths.len()).filter(|at| folder.path().join(at.to_string()).exists());
        reads.extend(got.map(|at| (user, paths[at].clone())));
        let refused = output.matches("NT_STATUS_ACCESS_DENIED").count();
        assert_eq!(reads.len() - before + refused, paths.len(), "{output}");
    }
    reads
}

impl Forest {
    fn count(&mut self, event: &'static str, more: usize) {
        *self.counts.entry(event).or_default() += more;
    }

    fn one_in(&mut self, odds: u32) -> bool {
        self.random.next_u32().is_multiple_of(odds)
    }

    fn set_mode(&self, path: &str, user: &str, group: &str, mode: u32) {
        let path = self.site.samba.path().join(path);
        chown(&path, Some(Samba::unix_id(user)), Some(Samba::unix_id(group))).expect("root");
        fs::set_permissions(path, fs::Permissions::from_mode(mode)).expect("root");
    }

    fn shuffle(&mut self, path: &str, is_folder: bool) {
        let (path, random) = (at_source(path), &mut self.random);
        if self.has_modes {
            let any = random.next_u32() % 0o1000;
            let mode = match is_folder {
                true => pick(random, &[0o755, 0o755, 0o775, 0o770, 0o711, 0o705, 0o744, any]),
                false => pick(random, &[0o644, 0o644, 0o640, 0o604, 0o600, any]),
            };
            let (user, group) = (pick(random, &Samba::USERS), pick(random, &Samba::GROUPS).0);
            return self.set_mode(&path, user, group, mode);
        }
        let mut acl = random_acl(random, is_folder);
        if pick(random, &[true, true, false]) {
            acl.push(Ace::allow("everyone", Ace::READ, if is_folder { Ace::BOTH } else { 0 }));
        }
        self.owner.set_acl(&path, pick(random, &[true, false]), &acl).expect("an item");
    }

    fn grow(&mut self, path: String, depth: u32) {
        self.owner.create_folder(&at_source(&path)).expect("a new folder");
        if depth == 0 || self.one_in(2) {
            self.shuffle(&path, true);
        }
        for name in ["a", "b"] {
            let file = format!("{path}/{name}{}.txt", self.files.len());
            self.owner.write(&at_source(&file), file.as_bytes()).expect("a new file");
            if self.one_in(2) {
                self.shuffle(&file, false);
            }
            self.files.push(file);
            if depth < 3 && self.one_in(3) {
                self.grow(format!("{path}/{name}"), depth + 1);
            }
        }
        self.folders.push(path);
    }

    /// Runs the connector, and compares both sides.
    fn compare(&mut self) -> Reads {
        let run = self.site.sync();
        for message in list(&run["errors"]).iter().map(|error| text(&error["message"])) {
            let expected = ["kept back", "now closed", "may have the sticky bit"];
            assert!(expected.iter().any(|part| message.contains(part)), "{run:#}");
        }
        let (there, items) = (reads_there(&self.site.samba), self.site.items());
        for (path, item) in items.iter().filter(|(path, _)| path.ends_with(".txt")) {
            for (user, name) in Samba::USERS.iter().enumerate() {
                let is_there = there.contains(&(user, path.clone()));
                if path.contains("private") {
                    assert!(!is_there, "{name} reads {path} on the server");
                    self.count("kept back", 1);
                    continue;
                }
                let is_here = self.site.downloads(user, item);
                let pair = (user, text(&item["id"]).to_owned());
                self.downloaded.remove(&pair);
                self.downloaded.extend(is_here.then_some(pair));
                assert!(is_there || !is_here, "{name} reads {path} only here");
                // With NT ACLs alone, Samba does not check the folders on the way.
                assert!(is_here == is_there || !self.has_modes, "{name} cannot read {path} here");
                let events = ["refused on both", "read only there", "read on both"];
                self.count(events[usize::from(is_here) + usize::from(is_there)], 1);
            }
        }
        let trash = format!("/trash?share_id={}&limit=100", self.site.connector.share);
        for user in 0..Samba::USERS.len() {
            let page = self.site.send_as(user, "GET", &trash, Value::Null).1;
            for item in page["items"].as_array().into_iter().flatten() {
                let pair = (user, text(&item["id"]).to_owned());
                assert!(self.downloaded.contains(&pair), "the trash shows {item} to {user}");
            }
        }
        there
    }

    fn change_there(&mut self) {
        for path in self.folders.clone() {
            if self.one_in(3) {
                self.shuffle(&path, true);
            }
        }
        for (at, mut path) in std::mem::take(&mut self.files).into_iter().enumerate() {
            match self.random.next_u32() % 16 {
                0..4 => self.shuffle(&path, false),
                4 => {
                    let folder = self.random.next_u32() as usize % self.folders.len();
                    let to = format!("{}/moved{at}.txt", self.folders[folder]);
                    self.owner.rename(&at_source(&path), &at_source(&to)).expect("a free name");
                    path = to;
                }
                // More would wait for an administrator.
                5 if at < 150 => {
                    self.owner.delete(&at_source(&path)).expect("a file");
                    continue;
                }
                _ => {}
            }
            self.files.push(path);
        }
    }

    /// Adds restricted items, and edits files.
    fn local_change(&mut self) {
        let (items, mut private) = (self.site.items(), Vec::new());
        let Self { site: Site { admin, connector, users, .. }, random, .. } = self;
        for folder in self.folders.iter().step_by(2) {
            let (top, rest) = pick(random, &[("private.txt", ""), ("private", "/in/a.txt")]);
            assert!(admin.try_write(&connector.share, &format!("{folder}/{top}{rest}"), None, "x"));
            private.push(format!("{folder}/{top}"));
        }
        for path in self.files.iter().step_by(4) {
            assert!(admin.try_write(&connector.share, path, items.get(path), "edited"));
        }
        let items = admin.items(connector);
        for route in private.iter().map(|path| acl_route(&route_of(&items[path]))) {
            let off = json!({ "inherit_from_parent": false });
            let _: Value = match pick(random, &[None, None, Some(0), Some(1), Some(2)]) {
                None => admin.call(200, "PUT", &format!("{route}/inheritance"), off),
                Some(user) => admin.call(201, "POST", &route, deny_read(&users[user])),
            };
        }
    }
}

fn check(samba: Samba, has_modes: bool) {
    let owner = samba.user(Samba::ADMIN);
    for path in ["outer", BASE] {
        owner.create_folder(path).expect("a new folder");
    }
    let site = Site::new(samba, json!({ "base_path": BASE }));
    let random = ChaCha8Rng::seed_from_u64(size("SCAIDRIVE_TEST_ACL_SEED", 54) as u64);
    let (folders, files, downloaded, counts) = Default::default();
    let mut forest = Forest { site, owner, has_modes, random, folders, files, downloaded, counts };
    for tree in 0..size("SCAIDRIVE_TEST_ACL_TREES", 5) {
        forest.grow(format!("t{tree}"), 0);
    }
    forest.count("files", forest.files.len());
    forest.compare();
    forest.change_there();
    let before = forest.compare();
    forest.local_change();
    let gained: Vec<_> = forest.compare().difference(&before).cloned().collect();
    assert!(gained.is_empty(), "writing to the server has added readers: {gained:?}");
    // A folder above the base folder counts too.
    if has_modes {
        forest.set_mode("outer", "alice", "eng", 0o750);
        assert!(forest.compare().iter().all(|(user, _)| *user != 1));
    }
    let counts = &forest.counts;
    eprintln!("{counts:?}");
    let (open, closed) = (counts["read on both"], counts["refused on both"]);
    assert!(4 * open > closed && closed > 0 && counts["kept back"] > 0, "{counts:?}");
}

#[test]
fn neither_side_is_more_open_with_nt_acls() {
    check(Samba::start(), false);
}

#[test]
fn neither_side_is_more_open_with_unix_modes_needs_root() {
    let samba = Samba::with_unix_accounts("vfs objects =");
    check(samba.expect("run this as root, who can give files to other users"), true);
}
