//! Closes the copies of items that the source no longer lists. Such an item may have been locked
//! down, hidden or moved to a private folder, and its permissions can no longer be followed.
//!
//! A copy keeps its last readers if it goes to the trash, comes back from there, or holds a user's
//! work that the source never had. It has nothing that the source has withheld from them.

use std::collections::BTreeSet;

use api_connectors_source::{EntryKind, ErrorKind, Rights};
use api_ops::meta::command::connector::ImportedAcl;
use api_ops::meta::query::connector::TargetItem;
use api_ops::meta::table::connector::{Direction, PathListKind};
use api_ops::meta::table::item::ItemId;
use api_sync_core::{Step, is_within, join, rebased, split};

use super::stored::{self, INHERITED};
use super::{Permissions, upwards};
use crate::lock;
use crate::run::copies::original_names;
use crate::run::error::Stop;
use crate::run::pass::Pass;
use crate::run::source_tree::inside;
use crate::run::{Progress, Run};

const UNLISTED: &str = "It is now closed in ScaiDrive, because it is excluded or not at the \
                        source, so its permissions are unknown.";

impl Run {
    /// Closes everything if the first scan has failed because the base folder is denied or gone. An
    /// outage or a rejected password says nothing about permissions.
    pub(in crate::run) async fn close_if_locked_out(&self, stop: &Stop) -> Result<(), Stop> {
        let (Some(permissions), Stop::Source(error)) = (&self.permissions, stop) else {
            return Ok(());
        };
        let kinds = [ErrorKind::Configuration, ErrorKind::AccessDenied, ErrorKind::NotFound];
        if kinds.contains(&error.kind) {
            let target = self.read_target().await?;
            let pass = Pass::new(self, self.decide(target, &mut Progress::default()).await.0);
            let acls = Box::pin(pass.find_unlisted(permissions, &[], &[])).await?;
            pass.store_acls(permissions, acls).await?;
        }
        Ok(())
    }
}

impl Pass<'_> {
    pub(super) fn is_listed(&self, path: &str, item: &TargetItem) -> bool {
        let kind = if item.file.is_some() { EntryKind::File } else { EntryKind::Folder };
        let found = lock(&self.run.tree).entries.get(path).map(|entry| entry.kind);
        found == Some(kind) && !self.is_undecided(path)
    }

    /// Returns the ACLs that close what is still open, and those for the items that `steps` put in
    /// the trash. `changed` has this pass's other new ACLs.
    pub(super) async fn find_unlisted(
        &self,
        permissions: &Permissions,
        steps: &[Step],
        changed: &[(String, ImportedAcl)],
    ) -> Result<Vec<(String, ImportedAcl)>, Stop> {
        let spared = Box::pin(self.find_spared(steps)).await?;
        let deletions = steps.iter().filter(|step| matches!(step, Step::DeleteRemote { .. }));
        let doomed: BTreeSet<String> = deletions.map(|step| step.path().to_owned()).collect();
        // Held deletions were closed only because they might not be deletions.
        let is_confirmed = self.run.planner.mode.confirmed_files().is_some();
        let planned: BTreeSet<&str> = steps.iter().map(Step::path).collect();
        let changed: BTreeSet<&str> = changed.iter().map(|(path, _)| path.as_str()).collect();
        let (mut closed, mut acls, mut removed) = (BTreeSet::new(), Vec::new(), Vec::new());
        for (path, item) in &self.snapshot.items {
            let is_set_aside = || lock(&self.run.approvals).set_aside.contains_key(&item.id);
            if self.is_listed(path, item) || self.is_undecided(path) || is_set_aside() {
                continue;
            }
            let has_record = self.record(path).is_some();
            let is_mirrored = match has_record {
                true => self.local_acl_at(path).is_none(),
                false if item.is_imported => !self.is_like_original(path, item, &changed),
                false => is_within(&lock(&self.run.tree).excluded, path),
            };
            let is_sealed = item.acl.as_ref().is_some_and(stored::is_sealed);
            if !is_mirrored && !is_sealed {
                continue;
            }
            lock(&permissions.state).checked.remove(path);
            lock(&permissions.state).verified.remove(path);
            let is_in_closed = closed.contains(split(path).0);
            if is_within(&doomed, path) && !is_in_closed && (!is_sealed || is_confirmed) {
                let acl = match is_within(&doomed, split(path).0) {
                    true => Some(stored::own_acl(item).unwrap_or(INHERITED)),
                    false if self.has_folder_lost_readers(permissions, path) => None,
                    false => Some(stored::frozen(&self.snapshot.items, path)),
                };
                if let Some(acl) = acl {
                    if is_sealed || acl != stored::own_acl(item).unwrap_or(INHERITED) {
                        acls.push((path.clone(), acl));
                    }
                    removed.push(path.as_str());
                    continue;
                }
            } else if !is_sealed && spared.contains(path.as_str()) {
                continue;
            }
            closed.insert(path.as_str());
            if is_sealed || is_in_closed && item.acl.is_none() {
                continue;
            }
            // With a record, it is about to be deleted, or the plan reports why it is not.
            let is_reported = has_record || is_in_closed || self.run.planner.is_move;
            if !(is_reported || path.is_empty() || planned.contains(path.as_str())) {
                lock(&self.run.errors).insert(path.clone(), UNLISTED.to_owned());
            }
            acls.push((path.clone(), stored::sealed(stored::own_acl(item).unwrap_or(INHERITED))));
        }
        if self.run.planner.is_move {
            lock(&permissions.state).unlisted = self.list_unlisted(&closed, &spared);
        }
        self.note_removed(removed).await?;
        Ok(acls)
    }

    /// Returns the topmost copies that are closed, or that users have taken out of their place.
    fn list_unlisted(
        &self,
        closed: &BTreeSet<&str>,
        spared: &BTreeSet<&str>,
    ) -> Vec<(PathListKind, String)> {
        let is_detached = |path: &&str| self.record(path).is_none() && !closed.contains(path);
        let detached: BTreeSet<&str> = spared.iter().copied().filter(is_detached).collect();
        let mut listed = Vec::new();
        for (kind, paths) in [(PathListKind::Closed, closed), (PathListKind::Detached, &detached)] {
            let topmost = paths.iter().filter(|it| it.is_empty() || !paths.contains(split(it).0));
            listed.extend(topmost.map(|path| (kind, (*path).to_owned())));
        }
        listed
    }

    /// Returns whether a user of a move has renamed this copy. The source's item is copied again.
    fn is_renamed(&self, path: &str, item: &TargetItem) -> bool {
        self.run.planner.is_move && item.is_imported && original_names(path).is_empty()
    }

    /// Returns whether users have added or edited something in a folder.
    fn holds_work(&self, folder: &str) -> bool {
        let mut contents = self.snapshot.items.range(inside(folder));
        contents.any(|(path, item)| match (self.record(path), &item.file) {
            (Some(record), file) => {
                file.as_ref().is_some_and(|it| record.version != Some(it.version_id))
            }
            (None, _) => !item.is_imported || self.is_renamed(path, item),
        })
    }

    /// Returns whether this run restricts the folder from which the source has lost an item.
    fn has_folder_lost_readers(&self, permissions: &Permissions, path: &str) -> bool {
        let items = &self.snapshot.items;
        let is_listed = |at: &&str| items.get(*at).is_some_and(|item| self.is_listed(at, item));
        let Some(folder) = upwards(split(path).0).chain([""]).find(is_listed) else { return false };
        let now = lock(&permissions.state).verified.get(folder).cloned();
        now.zip(permissions.memberships.get()).is_none_or(|(now, users)| {
            users.gains(&stored::effective(items, folder), &now, Rights::READ)
        })
    }

    /// Returns the unlisted items that users have restored or edited, and the folders that hold
    /// them.
    async fn find_spared(&self, steps: &[Step]) -> Result<BTreeSet<&str>, Stop> {
        let mut spared = BTreeSet::new();
        if self.run.planner.is_merging || self.entry("").is_err() {
            return Ok(spared);
        }
        let failed: Vec<Step> = lock(&self.run.failed).keys().cloned().collect();
        let is_creation = |step: &&Step| matches!(step, Step::MakeLocalFolder { .. });
        let returning: BTreeSet<&str> =
            steps.iter().chain(&failed).filter(is_creation).map(Step::path).collect();
        let is_unknown = |path: &str| {
            let tree = lock(&self.run.tree);
            upwards(path).any(|at| tree.excluded.contains(at) || tree.problems.contains_key(at))
        };
        let mut unrecorded = Vec::new();
        for (path, item) in &self.snapshot.items {
            if self.is_listed(path, item) || is_unknown(path) {
                continue;
            }
            let has_work = match (self.record(path), &item.file) {
                (Some(record), Some(file)) => record.version != Some(file.version_id),
                (Some(_), None) if self.run.planner.direction == Direction::Import => {
                    self.holds_work(path)
                }
                (Some(_), None) => returning.contains(path.as_str()),
                (None, _) if self.is_renamed(path, item) => true,
                (None, _) => {
                    unrecorded.extend(item.is_imported.then_some((path.as_str(), item.id)));
                    false
                }
            };
            spared.extend(has_work.then_some(path.as_str()));
        }
        if !unrecorded.is_empty() {
            let removed = self.find_removed(unrecorded.iter().map(|it| it.1).collect()).await?;
            spared.extend(unrecorded.iter().filter(|it| removed.contains(&it.1)).map(|it| it.0));
        }
        Ok(spared)
    }

    /// A move in the share wins over a deletion at the source, and `moves` then drop the record.
    pub(in crate::run) async fn note_moved_and_lost(&self, moves: &[Step]) -> Result<(), Stop> {
        let (Some(Step::Rebase { paths }), Some(_)) = (moves.last(), &self.run.permissions) else {
            return Ok(());
        };
        let in_share: BTreeSet<ItemId> = self.snapshot.items.values().map(|it| it.id).collect();
        let mut lost = Vec::new();
        for (path, (id, _)) in &self.snapshot.records {
            if rebased(paths, path).is_none() && in_share.contains(id) {
                lost.push(path.as_str());
            }
        }
        self.note_removed(lost).await
    }

    /// A conflict copy that is only in the share stays open while its original has the same ACL.
    fn is_like_original(&self, path: &str, item: &TargetItem, changed: &BTreeSet<&str>) -> bool {
        original_names(path).iter().map(|name| join(split(path).0, name)).any(|path| {
            let original = self.snapshot.items.get(&path);
            original.is_some_and(|other| other.acl == item.acl && self.is_listed(&path, other))
                && !changed.contains(path.as_str())
        })
    }
}
