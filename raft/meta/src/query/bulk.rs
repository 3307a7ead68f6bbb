//! Prepares the tasks of a bulk operation, and reads the results of one that is a job.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use node_base::{FolderId, JobId, TenantId, Timestamp, limits};
use raft_schema::outcome::{Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::bulk::{BulkAction, BulkJob, BulkJobs, BulkResult, BulkResults, BulkTask};
use raft_schema::table::item::{ItemId, ItemState, Items, Parent, folder_of};
use raft_schema::table::job::Job;
use raft_schema::table::second_stage::{RemovalCause, RetainedItems};
use raft_schema::tables::{Reader, TableError};

use super::Denied;
use crate::access::{FilterCache, Viewer};

/// The parents and states of items. Those of folders are read once.
struct Ancestry<'a> {
    tables: &'a dyn Reader,
    tenant: TenantId,
    folders: BTreeMap<FolderId, Option<(Parent, ItemState)>>,
}

impl Ancestry<'_> {
    /// Returns an item and the folders above it with their states, nearest first.
    fn of(&mut self, id: ItemId) -> Result<Vec<(ItemId, ItemState)>, TableError> {
        let (mut found, mut next) = (Vec::new(), Some(id));
        while let Some(id) = next.filter(|_| found.len() <= limits::DEPTH_MAX) {
            let Some((parent, state)) = self.row(id)? else { break };
            found.push((id, state));
            next = parent.map(ItemId::Folder);
        }
        Ok(found)
    }

    fn row(&mut self, id: ItemId) -> Result<Option<(Parent, ItemState)>, TableError> {
        if let Some(known) = folder_of(id).and_then(|folder| self.folders.get(&folder)) {
            return Ok(*known);
        }
        let key = (self.tenant, id);
        let row = table::get_part::<Items, _>(self.tables, &key, |row| (row.parent, row.state))?;
        self.folders.extend(folder_of(id).map(|folder| (folder, row)));
        Ok(row)
    }

    /// Folders come before what was deleted from them, and files before their versions.
    fn restore_order(&mut self, id: ItemId) -> Result<RestoreOrder, TableError> {
        let above = self.of(id)?;
        let (mut is_version, mut removed_at) = (false, None);
        match above.iter().find(|(_, state)| *state != ItemState::Live) {
            Some((_, ItemState::Trashed(trashed))) => removed_at = Some(trashed.at),
            Some((top, _)) => {
                if let Some(row) = table::get::<RetainedItems>(self.tables, &(self.tenant, *top))? {
                    is_version = matches!(row.cause, RemovalCause::Version { .. });
                    removed_at = Some(row.removal.at);
                }
            }
            None => {}
        }
        Ok((is_version, Reverse(removed_at), above.len()))
    }
}

type RestoreOrder = (bool, Reverse<Option<Timestamp>>, usize);

/// Drops repeated items, marks those that a selected folder stands for, and puts the tasks into an
/// order in which none undoes another. The command checks all permissions.
pub fn arrange(
    tables: &dyn Reader,
    viewer: &Viewer,
    action: BulkAction,
    mut tasks: Vec<BulkTask>,
) -> Result<Vec<BulkTask>, TableError> {
    let mut seen = BTreeSet::new();
    tasks.retain(|task| seen.insert(task.item));
    let mut ancestry = Ancestry { tables, tenant: viewer.tenant(), folders: BTreeMap::new() };
    let mut filters = FilterCache::new(viewer);
    let mut is_visible = |id| -> Result<bool, TableError> {
        Ok(filters.mask(tables, id)?.is_some_and(|mask| !mask.is_empty()))
    };
    let mut folders = BTreeMap::new();
    for task in tasks.iter().filter(|task| folder_of(task.item).is_some()) {
        if is_visible(task.item)? {
            folders.insert(task.item, task.to);
        }
    }
    for task in tasks.iter_mut().filter(|task| !folders.is_empty() && task.name.is_none()) {
        // What was deleted separately is not a part of the folder.
        let above = ancestry.of(task.item)?;
        let mut parts = above.windows(2).take_while(|pair| pair[0].1 == ItemState::Live);
        task.is_included =
            parts.any(|pair| folders.get(&pair[1].0) == Some(&task.to)) && is_visible(task.item)?;
    }
    if !matches!(action, BulkAction::Restore | BulkAction::Purge) {
        return Ok(tasks);
    }
    let mut ordered = Vec::with_capacity(tasks.len());
    for task in tasks {
        // The order must say nothing about an item that the viewer cannot see.
        let is_retained = table::has::<RetainedItems>(tables, &(viewer.tenant(), task.item))?;
        let is_known = is_retained || is_visible(task.item)?;
        ordered.push((is_known.then(|| ancestry.restore_order(task.item)).transpose()?, task));
    }
    match action {
        BulkAction::Purge => ordered.sort_by_key(|(order, _)| Reverse(*order)),
        _ => ordered.sort_by_key(|(order, _)| *order),
    }
    Ok(ordered.into_iter().map(|(_, task)| task).collect())
}

/// A bulk job with some of its results.
#[derive(Debug, Clone)]
pub struct BulkView {
    pub job: Job,
    pub state: BulkJob,
    pub results: Vec<BulkResult>,
}

/// Returns a job of the viewer's, with up to `limit` results from `offset` on.
///
/// # Errors
/// `NotFound` for every other job, also to administrators: the results name items.
pub fn get(
    tables: &dyn Reader,
    viewer: &Viewer,
    id: JobId,
    offset: u32,
    limit: usize,
) -> Result<BulkView, Denied> {
    let job = super::job::get(tables, viewer, id)?;
    let state = table::get::<BulkJobs>(tables, &(id,))?;
    let state = state.filter(|_| job.owner == Some(viewer.user()));
    let state = state.ok_or(Refusal::NotFound(ResourceKind::Job))?;
    let mut results = Vec::new();
    let first = table::range::read::<BulkResults>(tables, &(id,), Some(&(id, offset)), true, 1)?;
    let mut page = first.into_iter().next().map(|((_, start), page)| (start, page));
    while let Some((start, found)) = page.filter(|_| results.len() < limit) {
        let next = start + found.len() as u32;
        results.extend(found.into_iter().skip(offset.saturating_sub(start) as usize));
        page = table::get::<BulkResults>(tables, &(id, next))?.map(|page| (next, page));
    }
    results.truncate(limit);
    Ok(BulkView { job, state, results })
}

/// Returns whether a bulk job can only wait for the job of a large folder.
pub fn is_waiting(tables: &dyn Reader, id: JobId) -> Result<bool, TableError> {
    let state = table::get::<BulkJobs>(tables, &(id,))?;
    let Some(wait) = state.and_then(|state| state.waits_for) else { return Ok(false) };
    Ok(super::job::row(tables, wait.job)?.is_some_and(|job| !job.state.is_final()))
}
