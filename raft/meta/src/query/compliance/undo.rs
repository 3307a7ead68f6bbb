//! What the undo of a point-in-time restore takes back, and what it keeps: the items that someone
//! has changed after the restore.

use std::ops::ControlFlow;

use node_base::{JobId, Permission, TenantId};
use raft_schema::chain::Chain;
use raft_schema::outcome::ItemView;
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::compliance::{Restore, RestoreTask, RestoreTasks, Restores};
use raft_schema::table::item::{ItemId, ItemState, Items};
use raft_schema::table::job::Job;
use raft_schema::tables::{Reader, TableError};

use super::restore;
use crate::access::Viewer;
use crate::query::{Denied, item, tree};

/// The restores of one folder that are listed, and the kept items that a preview names.
const LISTED_MAX: usize = 100;

/// Returns whether an item was edited, renamed, moved, deleted or restored after the restore `job`.
/// For a folder that the undo would delete, every change of its contents counts.
pub fn is_changed(
    tables: &dyn Reader,
    tenant: TenantId,
    job: &Job,
    (id, task): (ItemId, &RestoreTask),
) -> Result<bool, TableError> {
    let row = table::get::<Items>(tables, &(tenant, id))?;
    let Some(row) = row.filter(|row| row.state != ItemState::Purging) else { return Ok(false) };
    let folder = (row.state == ItemState::Live).then_some(row.parent);
    let is_moved = folder != task.target.location.as_ref().map(|(parent, _)| *parent);
    if row.revision > job.revision && (is_moved || row.modified_at >= job.updated_at) {
        return Ok(true);
    }
    let goes_to_trash = task.replaced.as_ref().is_some_and(|before| before.location.is_none());
    Ok(goes_to_trash && tree::has_changes_below(tables, (tenant, row.share), id, job.revision)?)
}

#[derive(Debug, Clone, Default, PartialEq)]
pub struct UndoPreview {
    /// The items that get the state that they had before the restore.
    pub undone: u64,
    pub kept: u64,
    /// The first kept items that the viewer can read.
    pub sample: Vec<ItemView>,
}

/// # Errors
/// Refused unless the viewer sees the restore, and may still restore its folder.
pub fn preview(tables: &dyn Reader, viewer: &Viewer, id: JobId) -> Result<UndoPreview, Denied> {
    let (row, job) = restore::get(tables, viewer, id)?;
    restore::authorize(tables, viewer, row.root.target())?;
    let (tenant, mut found) = (viewer.tenant(), UndoPreview::default());
    let mut tasks = table::range::RowCursor::<RestoreTasks>::new(&(id,));
    while let Some(((_, item), task)) = tasks.next(tables)? {
        if task.replaced.is_none() {
            continue;
        }
        if !is_changed(tables, tenant, &job, (item, &task))? {
            found.undone += 1;
            continue;
        }
        found.kept += 1;
        if found.sample.len() < LISTED_MAX
            && let Some(chain) = Chain::of(tables, tenant, item)?
            && viewer.without_override().mask(tables, &chain)?.contains(Permission::Read)
        {
            found.sample.push(item::stored_view(tables, viewer, &chain)?);
        }
    }
    Ok(found)
}

/// Returns the restores and undos of a folder or share that the viewer sees, newest first.
pub fn restores_of(
    tables: &dyn Reader,
    viewer: &Viewer,
    target: Target,
) -> Result<Vec<(JobId, Restore, Job)>, TableError> {
    let (mut ids, mut found) = (Vec::new(), Vec::new());
    table::scan_back::<Restores>(tables, &(), &mut |(id,), row| {
        ids.extend(
            (row.caller.tenant == viewer.tenant() && row.root.target() == target).then_some(id),
        );
        if ids.len() < LISTED_MAX { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    })?;
    for id in ids {
        match restore::get(tables, viewer, id) {
            Ok((row, job)) => found.push((id, row, job)),
            Err(Denied::Refused(_)) => {}
            Err(Denied::Failed(error)) => return Err(error),
        }
    }
    Ok(found)
}
