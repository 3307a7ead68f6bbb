//! Keeps the stored list of the items that are kept back equal to what a run has found. An item's
//! author is notified when the item enters the list, or its reason changes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use api_ops::meta::command::connector::{CHANGES_MAX, ReportKeptBack};
use api_ops::meta::query::connector::kept_back;
use api_ops::meta::table::connector::{KeptBack, KeptBackReason};
use api_ops::meta::table::item::ItemId;
use api_sync_core::split;
use node_base::UserId;

use super::error::{Failure, Stop};
use super::pass::Pass;
use super::permissions::upwards;
use crate::lock;

/// An item that the run could not write. It has no reason if it failed for another cause.
type Unwritten = (String, ItemId, Option<KeptBackReason>);

impl Pass<'_> {
    /// Notes why the item at a path is not published, and returns the failure of its step.
    pub(super) fn keep_back(&self, path: &str, reason: KeptBackReason, message: &str) -> Failure {
        if let Some(item) = self.snapshot.items.get(path) {
            lock(&self.run.kept_back).insert(item.id, reason);
        }
        lock(&self.run.decision_messages).insert(message.to_owned());
        Failure::Path(message.to_owned())
    }

    /// Returns whether an administrator has released the item at a path in its present folder.
    pub(super) async fn is_released(&self, path: &str) -> Result<bool, Stop> {
        let Some(item) = self.snapshot.items.get(path) else { return Ok(false) };
        let (key, item) = ((self.run.view.tenant, self.run.view.id), item.id);
        let row = self.run.ops().read_local(move |tables| kept_back::find(tables, key, item));
        Ok(row.await?.is_some_and(|row| self.is_released_here(path, row)))
    }

    fn is_released_here(&self, path: &str, row: KeptBack) -> bool {
        self.parent(path).is_ok_and(|folder| row.released_in == Some(folder.parent))
    }

    /// Returns the items with an error, ordered by path.
    fn unwritten(&self) -> Vec<Unwritten> {
        let mut paths: BTreeSet<String> = lock(&self.run.errors).keys().cloned().collect();
        paths.extend(lock(&self.run.failed).keys().map(|step| step.path().to_owned()));
        let reasons = lock(&self.run.kept_back);
        let id_at = |path: &str| self.snapshot.items.get(path).map(|item| item.id);
        let is_kept = |path: &str| id_at(path).is_some_and(|id| reasons.contains_key(&id));
        let mut items = Vec::new();
        for path in paths {
            let Some(id) = id_at(&path) else { continue };
            let in_folder = upwards(split(&path).0).any(is_kept).then_some(KeptBackReason::Folder);
            items.push((path, id, reasons.get(&id).copied().or(in_folder)));
        }
        items
    }

    /// Returns whether a stored row still describes an item that has this reason now.
    fn is_current(&self, path: &str, row: KeptBack, reason: KeptBackReason) -> bool {
        let holds = match row.released_in {
            // It waits for its folder, or was released after this run had tried it.
            Some(_) => {
                self.is_released_here(path, row)
                    && (reason.is_releasable() || reason == KeptBackReason::Folder)
            }
            None => row.reason == reason,
        };
        holds && row.generation == self.run.view.state.generation
    }

    /// Called in a pass that has no steps left to try.
    pub(super) async fn report_kept_back(&self) -> Result<(), Stop> {
        let key = (self.run.view.tenant, self.run.view.id);
        let mut rows =
            self.run.ops().read_local(move |tables| kept_back::rows(tables, key)).await?;
        let mut new = Vec::new();
        for (path, item, reason) in self.unwritten() {
            let row = rows.remove(&item);
            if let Some(reason) = reason
                && !row.is_some_and(|row| self.is_current(&path, row, reason))
            {
                new.push((path, item, reason));
            }
        }
        self.store_kept_back(rows.into_keys().collect(), None, None).await?;
        if new.is_empty() {
            return Ok(());
        }
        let view = Arc::clone(&self.run.view);
        let items: Vec<ItemId> = new.iter().map(|(_, item, _)| *item).collect();
        let read =
            self.run.ops().read_local(move |tables| kept_back::authors(tables, &view, &items));
        let authors = read.await?;
        let author_at: BTreeMap<&str, Option<UserId>> =
            new.iter().map(|(path, item, _)| (path.as_str(), authors.get(item).copied())).collect();
        let mut groups: BTreeMap<_, Vec<ItemId>> = BTreeMap::new();
        for (path, item, reason) in &new {
            let author = authors.get(item).copied();
            // The author's notice about a folder covers what only waits for that folder.
            let is_covered = *reason == KeptBackReason::Folder
                && upwards(split(path).0).any(|folder| author_at.get(folder) == Some(&author));
            groups.entry((*reason, author.filter(|_| !is_covered))).or_default().push(*item);
        }
        for ((reason, author), items) in groups {
            self.store_kept_back(items, Some(reason), author).await?;
        }
        Ok(())
    }

    async fn store_kept_back(
        &self,
        items: Vec<ItemId>,
        reason: Option<KeptBackReason>,
        mut author: Option<UserId>,
    ) -> Result<(), Stop> {
        for batch in items.chunks(CHANGES_MAX) {
            let (run, items) = (self.run.lease, batch.to_vec());
            let report = ReportKeptBack { run, items, reason, author: author.take() };
            self.run.ops().propose_as_node(report).await?;
        }
        Ok(())
    }
}
