//! Random changes on both sides, while the connector's node and Samba are killed.
//! `SCAIDRIVE_TEST_CONNECTOR_SECONDS` sets the duration, and `SCAIDRIVE_TEST_CONNECTOR_SEED` the
//! choices.

mod deletions;
mod saves;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};
use serde_json::{Value, json};
use tests::{Bench, wait};
use tests_remote::{Samba, SmbUser};

use super::{
    ALLOW_LOOPBACK, Admin, Connector, SMB, assert_run, checksum, list, local_tree, node, put,
    route_of, size, text,
};

/// Users create, rename and delete the last two.
const FOLDERS: [&str; 5] = ["", "x/", "x/y/", "d0/", "x/d1/"];
const FILES_PER_FOLDER: usize = 12;
const STEP_PAUSE: Duration = Duration::from_millis(60);

struct Users {
    random: ChaCha8Rng,
    smb: SmbUser,
    root: PathBuf,
    count: u32,
    /// Acknowledged contents that no user has knowingly replaced or deleted.
    live: BTreeSet<String>,
}

impl Users {
    fn below(&mut self, limit: usize) -> usize {
        self.random.next_u32() as usize % limit
    }

    /// Returns a new content, and a path. Both sides often choose the same one.
    fn fresh(&mut self) -> (String, String) {
        self.count += 1;
        let folder = FOLDERS[self.below(FOLDERS.len())];
        let path = format!("{folder}f{}.txt", self.below(FILES_PER_FOLDER));
        (format!("content {}", self.count), path)
    }

    /// Returns a parent's path and two folder names. Only those that start with `d` get files.
    fn folder_names(&mut self) -> (&'static str, String, String) {
        let (parent, kind) = (FOLDERS[self.below(2)], ['d', 'e'][self.below(2)]);
        (parent, format!("{kind}{}", self.below(3)), format!("{kind}{}", self.below(3)))
    }

    /// Deletes a file that the user has just read.
    fn delete_at_source(&mut self, path: &str) {
        let Ok(_held) = self.smb.open_for_writing(path) else { return };
        if let Ok(seen) = self.smb.read(path) {
            self.live.remove(&checksum(&seen));
            let _ = self.smb.delete(path);
        }
    }

    fn change_folder_at_source(&mut self) {
        let (parent, name, other) = self.folder_names();
        let path = format!("{parent}{name}");
        let _ = match self.below(3) {
            0 => self.smb.create_folder(&path),
            1 => self.smb.rename(&path, &format!("{parent}{other}")),
            _ => {
                for number in 0..FILES_PER_FOLDER {
                    self.delete_at_source(&format!("{path}/f{number}.txt"));
                }
                self.smb.delete(&path)
            }
        };
    }

    /// Deletes only folders without files: `kept` cannot see an edit in a trashed folder.
    fn change_folder_in_share(&mut self, admin: &Admin, connector: &Connector) {
        let Some(items) = admin.try_items(connector) else { return };
        let (parent, name, other) = self.folder_names();
        match items.get(&format!("{parent}{name}")) {
            Some(old) if name.starts_with('e') && self.below(2) == 0 => {
                admin.try_call("DELETE", &route_of(old), Value::Null);
            }
            Some(old) => {
                admin.try_call("PATCH", &route_of(old), json!({ "name": other }));
            }
            None => {
                let above = items.get(parent.trim_end_matches('/')).map(|item| text(&item["id"]));
                let new = json!({ "name": name, "share_id": connector.share, "parent_id": above });
                admin.try_call("POST", "/folders", new);
            }
        }
    }

    fn change_at_source(&mut self) {
        let (content, path) = self.fresh();
        let (action, other) = (self.below(10), self.fresh().1);
        // The open file keeps the connector from replacing what this user is about to overwrite.
        let held = self.smb.open_for_writing(&path);
        let seen = held.as_ref().ok().and_then(|_| self.smb.read(&path).ok());
        match (action, held, seen) {
            (0 | 1, held, Some(_)) => {
                drop(held);
                let _ = self.smb.rename(&path, &other);
            }
            (2, _held, Some(seen)) => {
                self.live.remove(&checksum(&seen));
                let _ = self.smb.delete(&path);
            }
            (_, Ok(file), Some(seen)) => {
                self.live.remove(&checksum(&seen));
                let content = format!("{content:<20}");
                if file.write_at(0, content.as_bytes()).is_ok() {
                    self.live.insert(checksum(content.as_bytes()));
                }
            }
            _ => {
                // A rename never replaces a file that the connector has just written.
                let (content, draft) = (format!("{content:<20}"), format!("~${}", self.count));
                let written = self.smb.write(&draft, content.as_bytes());
                if written.and_then(|()| self.smb.rename(&draft, &path)).is_ok() {
                    self.live.insert(checksum(content.as_bytes()));
                } else {
                    let _ = std::fs::remove_file(self.root.join(draft));
                }
            }
        }
    }

    fn change_in_share(&mut self, admin: &Admin, connector: &Connector) {
        let Some(items) = admin.try_items(connector) else { return };
        let (content, path) = self.fresh();
        let (content, old) = (format!("{content:<20}"), items.get(&path));
        let seen = old.map(|old| text(&old["checksum_sha256"]).to_owned()).unwrap_or_default();
        match (self.below(10), old) {
            (0 | 1, Some(old)) => {
                let name = format!("f{}.txt", self.below(FILES_PER_FOLDER));
                admin.try_call("PATCH", &route_of(old), json!({ "name": name }));
            }
            (2, Some(old)) => {
                self.live.remove(&seen);
                admin.try_call("DELETE", &route_of(old), Value::Null);
            }
            _ => {
                self.live.remove(&seen);
                if admin.try_write(&connector.share, &path, old, &content) {
                    self.live.insert(checksum(content.as_bytes()));
                }
            }
        }
    }
}

/// Returns what users can still get. A user's deletion can take an edit along that arrived after
/// the user looked, so the files that the user has put into the trash count too.
fn kept(admin: &Admin, connector: &Connector) -> BTreeSet<String> {
    let mut kept: BTreeSet<String> = admin.tree(connector).into_values().collect();
    for offset in (0..).step_by(100) {
        let query = format!("share_id={}&limit=100&offset={offset}", connector.share);
        let trash = admin.get(&format!("/trash?{query}"));
        for item in list(&trash["items"]).iter().filter(|item| item["deleted_by"] == admin.id) {
            kept.extend(item["checksum_sha256"].as_str().map(str::to_owned));
        }
        if list(&trash["items"]).is_empty() {
            break;
        }
    }
    kept
}

/// Renames the conflict copies that the run held back because their originals were deleted, as the
/// error advises. Returns whether there were any.
fn release_copies(admin: &Admin, connector: &Connector, run: &Value) -> bool {
    let mut has_any = false;
    for error in list(&run["errors"]) {
        if text(&error["message"]).contains("its original") {
            let path = text(&error["path"]);
            let name = path.rsplit_once('/').map_or(path, |(_, name)| name);
            let name = name.replace("(conflict of ", "(copy of ");
            admin.call(200, "PATCH", &admin.route(connector, path), json!({ "name": name }));
            has_any = true;
        }
    }
    has_any
}

#[test]
fn both_sides_converge_and_lose_no_edit_despite_kills() {
    let (home, mut samba) = (tempfile::tempdir().unwrap(), Samba::start());
    let mut bench = Bench::form_with_settings(home.path(), 3, &[ALLOW_LOOPBACK]);
    let (mut admin, root) = (Admin::new(bench.any()), samba.path());
    // These stay, so that the source never looks emptied.
    (0..40).for_each(|number| put(&root, &format!("x/y/kept{number}"), "kept"));
    let connector = admin.connect(SMB, samba.connector(), json!({ "watch_changes": true }));
    admin.sync(&connector);
    let random = ChaCha8Rng::seed_from_u64(size("SCAIDRIVE_TEST_CONNECTOR_SEED", 1) as u64);
    let (smb, live) = (samba.user(Samba::ADMIN), BTreeSet::new());
    let mut users = Users { random, smb, root: root.clone(), count: 0, live };
    let duration = Duration::from_secs(size("SCAIDRIVE_TEST_CONNECTOR_SECONDS", 15) as u64);
    let (started, mut kills) = (Instant::now(), 0);
    while kills < 2 || started.elapsed() < duration {
        for _ in 0..20 + users.below(10) {
            users.change_at_source();
            users.change_in_share(&admin, &connector);
            match users.below(6) {
                0 => users.change_folder_at_source(),
                1 => users.change_folder_in_share(&admin, &connector),
                _ => {}
            }
            admin.try_call("POST", &format!("{}/sync", connector.path), Value::Null);
            std::thread::sleep(STEP_PAUSE);
        }
        kills += 1;
        if kills % 2 == 1 {
            samba.restart();
        } else if let Some(leader) = bench.leader() {
            bench.kill(leader);
            admin.turn_to(bench.any());
            bench.start(leader);
        }
    }
    let mut run = Value::Null;
    wait("a run has nothing left to do", || {
        // A long test deletes more than the guard lets through.
        if admin.get(&connector.path)["held_deletions"] != 0 {
            let path = format!("{}/deletions", connector.path);
            admin.try_call("POST", &path, json!({ "decision": "confirm" }));
            return false;
        }
        run = admin.sync(&connector);
        if run["errors"].to_string().contains("may have been private") {
            let path = format!("{}/deletions", connector.path);
            admin.try_call("POST", &path, json!({ "decision": "reject" }));
            return false;
        }
        let counts = ["pulled", "pushed", "moved", "deleted"];
        !release_copies(&admin, &connector, &run)
            && run["status"] != "failed"
            && counts.iter().all(|name| run[*name] == 0)
    });
    assert_run(&run, "succeeded", &[]);
    let mut theirs = local_tree(&root);
    // A killed server leaves the temporary files of interrupted writes behind.
    theirs.retain(|path, _| !path.contains(".scaidrive-smb-") && !path.starts_with("~$"));
    assert_eq!(admin.tree(&connector), theirs);
    let kept = kept(&admin, &connector);
    let lost: Vec<u32> = (0..=users.count)
        .filter(|number| {
            let sum = checksum(format!("{:<20}", format!("content {number}")).as_bytes());
            users.live.contains(&sum) && !kept.contains(&sum)
        })
        .collect();
    assert!(lost.is_empty() && users.live.len() > 10, "lost {lost:?} of {}", users.live.len());
    eprintln!("{kills} kills, {} live edits, {} items", users.live.len(), theirs.len());
    bench.check_logs();
}

#[test]
fn an_import_continues_after_a_kill_without_double_effect() {
    let (home, samba) = (tempfile::tempdir().unwrap(), Samba::start());
    let server = node(home.path());
    let mut admin = Admin::new(&server);
    (0..300).for_each(|n| put(&samba.path(), &format!("{}/{n}", n % 10), n.to_string()));
    let connector = admin.connect(SMB, samba.connector(), json!({}));
    let (sync, runs) = (format!("{}/sync", connector.path), format!("{}/runs", connector.path));
    admin.call(202, "POST", &sync, Value::Null);
    wait("the import begins", || admin.get(&runs)["runs"][0]["pulled"] != 0);
    let server = server.kill().ready();
    admin.token = server.token(super::ADMIN);
    admin.turn_to(&server);
    wait("the import ends", || admin.get(&runs)["runs"][0]["status"] != "running");
    assert_run(&admin.get(&runs)["runs"][0], "succeeded", &[("pulled", 300)]);
    assert_eq!(admin.tree(&connector), local_tree(&samba.path()));
    let read = admin.metric(&server, "connector_read_bytes_total");
    assert_run(&admin.sync(&connector), "succeeded", &[]);
    assert_eq!(admin.metric(&server, "connector_read_bytes_total"), read, "it reads no content");
}
