//! A sync test in which the last user is not a member of the shares.
//!
//! The owner shares a subfolder with that user, then its parent, moves one of them to the other
//! share, and revokes each. The user syncs both, and changes files before every step. In the end
//! access returns, and the usual checks apply.

use api_sync_engine::folder::SyncState;
use http::Method;
use node_base::Duration;
use raft_meta::table::item::ItemId;
use serde_json::json;
use simulator_world::Chance;

use super::checks::{CONVERGENCE, Finding, TRUE_STATUS, violation};
use super::device::{Root, status};
use super::files::Files;
use super::ledger::{Change, Role};
use super::settle::{POLL_INTERVAL, SETTLES_WITHIN};
use super::{NAMES, SHARES, SyncFixture, absolute};
use crate::check::{Violation, id_text};
use crate::run::Run;

pub(super) const OUTSIDER: usize = NAMES.len() - 1;
const SUB: &str = "sub";
const PARENT: &str = "parent";
/// The outsider's synced folders, in the order in which they are added.
pub(super) const FOLDERS: [&str; 2] = [SUB, PARENT];
/// The name that a folder gets when the owner moves it.
const MOVED: &str = "moved";
/// The file in each folder that the outsider edits before every step.
const DRAFT: &str = "draft.txt";

#[derive(Clone, Copy, Debug)]
enum OwnerStep {
    ShareParent,
    Move(&'static str),
    Revoke(&'static str),
}

/// Creates the outsider's items on the owner's device.
pub(super) fn populate(files: &mut Files<'_>) -> Option<()> {
    for folder in [format!("team/{PARENT}"), format!("team/{PARENT}/{SUB}")] {
        files.create(&folder, OUTSIDER, Role::Fixed)?;
        files.create(&format!("{folder}/{DRAFT}"), OUTSIDER, Role::Fixed)?;
        for _ in 0..2 {
            let path = format!("{folder}/f{:04}.txt", files.ledger.next_serial());
            files.create(&path, OUTSIDER, Role::Ordinary)?;
        }
    }
    Some(())
}

impl SyncFixture {
    fn folder_id(&self, name: &str) -> ItemId {
        let ledger = &self.users.state().ledger;
        ledger.items[ledger.folders[name]].id.expect("the first items have been synced")
    }

    async fn set_access(&self, name: &str, is_allowed: bool) {
        let user = self.server.people[OUTSIDER].user.to_string();
        let mut entry =
            json!({"principal_type": "user", "principal_id": user, "ace_type": "allow"});
        if is_allowed {
            entry["permissions"] = json!(["READ", "WRITE", "CREATE", "DELETE"]);
        }
        let method = if is_allowed { Method::POST } else { Method::DELETE };
        let path = format!("/permissions/acl/folder/{}", id_text(&self.folder_id(name)));
        Box::pin(self.server.send(method, path, &entry)).await;
    }

    async fn share(&self, name: &'static str) {
        self.set_access(name, true).await;
        let root = Root { name, share: self.server.shares[0].1, item: Some(self.folder_id(name)) };
        self.users.devices[OUTSIDER].add_root(root);
    }

    /// The first step, which comes before the faults.
    pub(super) async fn share_subfolder(&self) -> Vec<Violation> {
        self.share(SUB).await;
        self.settle(POLL_INTERVAL).await.1
    }

    /// The other steps, during the faults. Returns a violation if the subfolder gets a second path.
    pub(super) async fn share_and_revoke(&self, run: &Run) -> Option<Violation> {
        let chance = Chance::new(run.options.seed, "owner");
        let moved = if chance.happens(0.5) { SUB } else { PARENT };
        let [first, second] = if chance.happens(0.5) { [SUB, PARENT] } else { [PARENT, SUB] };
        let mut steps = [
            OwnerStep::ShareParent,
            OwnerStep::Move(moved),
            OwnerStep::Revoke(first),
            OwnerStep::Revoke(second),
        ];
        if chance.happens(0.25) {
            steps.swap(1, 2);
        }
        let mut doubles = Vec::new();
        for step in steps {
            for name in FOLDERS {
                let change = if chance.happens(0.5) { Change::Edited } else { Change::Saved };
                self.edit(name, change);
            }
            // The client may or may not have sent the edits by then.
            self.cluster.sleep(Duration::from_millis(chance.range(0..160))).await;
            self.cluster.note(format_args!("user {} performs {step:?}", NAMES[0]));
            match step {
                OwnerStep::ShareParent => self.share(PARENT).await,
                OwnerStep::Move(name) => self.move_to_archive(name).await,
                OwnerStep::Revoke(name) => {
                    // A client does not watch a folder that it may no longer read.
                    self.users.devices[OUTSIDER].state().has_missed_events = true;
                    self.set_access(name, false).await;
                }
            }
            self.cluster.sleep(run.options.length() / 5).await;
            doubles.extend(self.second_paths());
        }
        violation(CONVERGENCE, "a shared folder is at two paths", &doubles)
    }

    fn edit(&self, folder: &str, change: Change) {
        self.users.with_files(OUTSIDER, |files| files.write(&format!("{folder}/{DRAFT}"), change));
    }

    async fn move_to_archive(&self, name: &str) {
        let target = json!({"target_share_id": self.server.shares[1].1.to_string(), "name": MOVED});
        let path = format!("/folders/{}/move", id_text(&self.folder_id(name)));
        Box::pin(self.server.post(path, &target)).await;
        let ledger = &mut self.users.state().ledger;
        let item = ledger.folders[name];
        ledger.place(item, &format!("{}/{MOVED}", SHARES[1]));
    }

    fn second_paths(&self) -> Vec<Finding> {
        let disk = self.users.devices[OUTSIDER].machine.user();
        let paths = [SUB, MOVED].map(|name| format!("{PARENT}/{name}")).into_iter();
        let found = paths.filter(|path| disk.exists(absolute(path)));
        found.map(|path| (path, format!("is also synced as {SUB}"))).collect()
    }

    /// Waits until the outsider's folders report the loss, edits files there, and shares again.
    pub(super) async fn return_access(&self) -> Option<Violation> {
        let (device, start) = (&self.users.devices[OUTSIDER], self.cluster.now());
        loop {
            let count = device.state().folder_ids.len();
            let unaware = Vec::from_iter((0..count).filter_map(|at| {
                let report = device.report(at);
                let shown = report.as_ref().map_or("not running".to_owned(), status);
                let is_aware = report.is_some_and(|it| it.state == SyncState::NeedsAttention)
                    && shown.contains("no longer have access");
                (!is_aware).then(|| (FOLDERS[at].to_owned(), format!("is {shown}")))
            }));
            if unaware.is_empty() {
                break;
            }
            if self.cluster.now() - start > SETTLES_WITHIN {
                return violation(TRUE_STATUS, "access has ended, but the folder", &unaware);
            }
            self.cluster.sleep(POLL_INTERVAL).await;
        }
        for name in FOLDERS {
            self.edit(name, Change::Edited);
            self.set_access(name, true).await;
        }
        None
    }
}
