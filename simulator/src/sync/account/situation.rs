//! The situations in which a paused sync client resumes in a scripted test, such as a lost share or
//! a locked file. While one lasts, the server must keep every item, other files must sync, and a
//! blocked move must be reported.

use api_sync_engine::folder::Folder;
use http::Method;
use node_base::Duration;
use serde_json::json;
use simulator_machine::MachineOptions;
use simulator_world::Chance;

use super::colleague::Colleague;
use super::local::{choose, entries, new_name, new_path};
use super::outcome::check_kept;
use super::{EXCLUDED, FOLDERS, SINGLE};
use crate::check::{Violation, id_text};
use crate::options::pick;
use crate::sync::checks::{PROGRESS, TRUE_STATUS, violation};
use crate::sync::device::{Root, StopReason};
use crate::sync::files::Files;
use crate::sync::ledger::{Change, Role};
use crate::sync::script::{ActionKind as Kind, Script, SyncOptions};
use crate::sync::settle::{POLL_INTERVAL, SETTLES_WITHIN};
use crate::sync::{QUIET, SyncFixture, absolute, is_within, share_of, split};

const NEW_SHARE: &str = "projects";
const SINGLE_FILE: &str = "memo/memo.txt";

/// A number is an index into [`FOLDERS`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Situation {
    Plain,
    /// The colleague's changes may conflict with the user's.
    Contention,
    /// This share resumes later than the others.
    Paused(usize),
    /// The user stops syncing this share, and adds it again.
    Stopped(usize),
    Excluded,
    /// The user drags an item that holds a colleague's lock.
    Locked,
    /// The user drags an item, and gives it a name that no share allows.
    RefusedName,
    NewShare,
    /// The user is no member of this share for a while.
    LostShare(usize),
    /// The user drags an item into the folder of a single shared file.
    SingleFile,
}

impl Situation {
    pub(super) fn draw(chance: &Chance, options: SyncOptions, machine: &MachineOptions) -> Self {
        let root = chance.range(0..FOLDERS.len() as u64) as usize;
        let mut all = vec![Self::Paused(root)];
        // These need a client that recognizes every moved item.
        if !machine.lacks_birth_times {
            all.extend([Self::Stopped(root), Self::Excluded, Self::Locked]);
            all.extend((!machine.is_windows).then_some(Self::RefusedName));
        }
        if options.script == Some(Script::Comparison) {
            all.extend([Self::Plain; 4]);
        } else {
            all.extend([Self::Plain, Self::NewShare, Self::LostShare(root)]);
            all.extend((!machine.lacks_birth_times).then_some(Self::SingleFile));
        }
        pick(chance, &all)
    }

    /// Returns the synced folder that stays closed when the others resume.
    pub(super) fn closed_root(self, roots: usize) -> Option<(usize, StopReason)> {
        match self {
            Self::Paused(root) if roots > 1 => Some((root, StopReason::Paused)),
            Self::Stopped(root) if roots > 1 => Some((root, StopReason::Stopped)),
            _ => None,
        }
    }

    /// Returns whether the result of this action of the user is known.
    pub(super) fn allows(self, kind: Kind) -> bool {
        match self {
            // Missing files are downloaded again, and a saved file that moves may look missing.
            Self::Stopped(_) | Self::Excluded => {
                !matches!(kind, Kind::Delete | Kind::DeleteFolder | Kind::Save | Kind::SaveAndDrag)
            }
            // A move into a lost share looks like a deletion, which any change would undo.
            Self::LostShare(_) => false,
            _ => true,
        }
    }

    /// Makes the move that the situation is about. Returns the item if its move must wait.
    pub(super) fn drag(self, files: &mut Files<'_>, chance: &Chance) -> Option<usize> {
        if ![Self::Excluded, Self::Locked, Self::RefusedName, Self::SingleFile].contains(&self) {
            return None;
        }
        let has_excluded = files.device.machine.user().exists(absolute(EXCLUDED));
        let leaves = self == Self::Excluded && has_excluded && chance.happens(0.6);
        let from = choose(files, chance, |path, item| {
            item.role != Role::Fixed
                && item.changed_by.is_empty()
                && (!leaves || is_within(path, EXCLUDED))
        })?;
        let (item, name) = (*files.items_within(&from).first()?, split(&from).1);
        let others =
            Vec::from_iter(FOLDERS.into_iter().filter(|it| leaves || *it != share_of(&from)));
        let to = match self {
            Self::Excluded if !leaves => format!("{EXCLUDED}/{name}"),
            Self::SingleFile => format!("{SINGLE}/{name}"),
            Self::RefusedName => format!("{}/what?{name}", pick(chance, &others)),
            _ => format!("{}/{name}", pick(chance, &others)),
        };
        // Excluding the folder has removed it.
        files.device.make_folder(split(&to).0);
        files.rename(&from, &to)?;
        (self != Self::Excluded).then_some(item)
    }
}

impl SyncFixture {
    /// The part of a situation that comes before the pause.
    pub(super) async fn prepare(&mut self, situation: Situation) -> Vec<Violation> {
        let is_new = |name: &str| self.server.shares.iter().all(|it| it.0 != name);
        match situation {
            Situation::Excluded => self.device().exclude(Some(EXCLUDED.to_owned())),
            Situation::NewShare if is_new(NEW_SHARE) => {
                let root = self.create_share(NEW_SHARE, "keep.txt").await;
                self.server.add_member(root.share, &self.server.people[0], "admin").await;
                self.device().add_root(root);
            }
            Situation::SingleFile if is_new(SINGLE) => {
                let root = self.create_share(SINGLE, split(SINGLE_FILE).1).await;
                let item = Box::pin(self.view()).await.ids.get(SINGLE_FILE).copied();
                self.device().add_root(Root { item, ..root });
                self.set_file_access(true).await;
            }
            _ => return Vec::new(),
        }
        let (view, violations) = Box::pin(self.settle(QUIET)).await;
        self.users.state().ledger.record_synced(&view.ids);
        violations
    }

    async fn create_share(&mut self, name: &'static str, file: &str) -> Root {
        let share = Box::pin(self.server.create_share(name)).await;
        self.users.with_files(0, |files| files.create(name, 0, Role::Fixed));
        Box::pin(Colleague::new(self, false).create_file(name, file)).await;
        Root { name, share, item: None }
    }

    async fn set_file_access(&self, is_allowed: bool) {
        let Some(file) = self.device().state().roots.iter().find_map(|it| it.item) else { return };
        let user = self.server.people[0].user.to_string();
        let mut entry =
            json!({"principal_type": "user", "principal_id": user, "ace_type": "allow"});
        if is_allowed {
            entry["permissions"] = json!(["READ", "WRITE"]);
        }
        let method = if is_allowed { Method::POST } else { Method::DELETE };
        self.server.send(method, format!("/permissions/acl/file/{}", id_text(&file)), &entry).await;
    }

    /// The colleague's last step before the client resumes. Returns the route of a lock.
    pub(super) async fn obstruct(
        &self,
        situation: Situation,
        colleague: &Colleague<'_>,
    ) -> Option<String> {
        match situation {
            Situation::Locked => return colleague.lock().await,
            Situation::LostShare(root) => {
                let ((top, share), user) = (self.server.shares[root], self.server.people[0].user);
                self.create_unsent(top);
                let route = format!("/shares/{share}/members/{user}");
                self.server.send(Method::DELETE, route, &json!({})).await;
            }
            _ => {}
        }
        None
    }

    fn create_unsent(&self, folder: &str) -> String {
        self.users.with_files(0, |files| {
            let path = new_path(files.ledger, folder, false);
            files.create(&path, 0, Role::Fixed);
            path
        })
    }

    /// Checks that only the affected items wait, that they are listed, and that they are kept.
    pub(super) async fn check_meanwhile(
        &self,
        situation: Situation,
        dragged: Option<usize>,
        chance: &Chance,
    ) -> Option<Violation> {
        let absent = match situation {
            Situation::Plain | Situation::Contention | Situation::NewShare => return None,
            Situation::Paused(it) | Situation::Stopped(it) | Situation::LostShare(it) => {
                FOLDERS[it]
            }
            _ => "",
        };
        // Some situations outlast the client's longest pause between retries.
        self.cluster.sleep(Duration::from_secs(if chance.happens(0.1) { 70 } else { 8 })).await;
        let running = Vec::from_iter(FOLDERS.into_iter().filter(|it| *it != absent));
        let (device, top) = (self.device(), pick(chance, &running));
        let sent = self.create_unsent(top);
        let name = new_name(&mut self.users.state().ledger, false);
        Box::pin(Colleague::new(self, false).create_file(top, &name)).await;
        let (fetched, start) = (format!("{top}/{name}"), self.cluster.now());
        loop {
            self.cluster.sleep(POLL_INTERVAL * 2 + (self.cluster.now() - start)).await;
            let view = Box::pin(self.view()).await;
            let ledger = &self.users.state().ledger;
            if let Some(lost) = check_kept(ledger, &view, &device.witnessed()) {
                return Some(Violation { what: format!("while it lasts, {}", lost.what), ..lost });
            }
            let mut reports = self.roots().filter_map(|root| device.report(root));
            let unlisted = dragged.filter(|_| reports.all(|it| it.skipped.is_empty()));
            let (guarantee, path, what) = if !view.tree.contains_key(&sent) {
                (PROGRESS, sent.clone(), "is not uploaded")
            } else if !device.machine.user().exists(absolute(&fetched)) {
                (PROGRESS, fetched.clone(), "is not downloaded")
            } else {
                // A lock does not stop a move that has become unnecessary.
                let path = ledger.path(unlisted?).filter(|it| !view.tree.contains_key(it))?;
                (TRUE_STATUS, path, "waits, and is not listed")
            };
            if self.cluster.now() - start > SETTLES_WITHIN / 2 {
                return violation(guarantee, "while it lasts", &[(path, what.to_owned())]);
            }
        }
    }

    pub(super) async fn resolve(
        &self,
        situation: Situation,
        dragged: Option<usize>,
        lock: Option<String>,
        chance: &Chance,
    ) {
        let device = self.device();
        self.cluster.note(format_args!("phase after {situation:?}"));
        if let Some(route) = lock {
            self.server.send(Method::DELETE, route, &json!({})).await;
        } else if let Some(item) = dragged {
            self.users.with_files(0, |files| {
                let (_, from) = entries(files).into_iter().find(|it| it.0 == item)?;
                let is_folder = files.ledger.items[item].content.is_none();
                let to = new_path(files.ledger, pick(chance, &FOLDERS), is_folder);
                files.rename(&from, &to)
            });
        }
        match situation {
            Situation::Excluded => return device.exclude(None),
            Situation::Locked => {}
            Situation::SingleFile => {
                self.set_file_access(false).await;
                self.users.with_files(0, |files| files.write(SINGLE_FILE, Change::Saved));
                self.cluster.sleep(QUIET).await;
                self.set_file_access(true).await;
            }
            Situation::LostShare(root) => {
                if chance.happens(0.5) {
                    device.close(root, StopReason::Removed);
                    self.cluster.sleep(QUIET).await;
                }
                let share = self.server.shares[root].1;
                self.server.add_member(share, &self.server.people[0], "admin").await;
            }
            _ => return,
        }
        // The client would retry by itself. Mostly the user asks for it, which shortens the run.
        if chance.happens(0.8) {
            device.state().folders.values().for_each(Folder::wake);
        }
    }
}
