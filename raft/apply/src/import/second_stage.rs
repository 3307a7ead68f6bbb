//! Checks that an imported tenant's second-stage trash is consistent with its items. That trash
//! *retains* purged and moved-away items for a share's admins, and may exempt them from quotas.

use node_base::{ShareId, TenantId};
use raft_schema::archive::ArchiveError;
use raft_schema::table::item::{ItemId, ItemState, Items};
use raft_schema::table::job::Frame;
use raft_schema::table::range::RowCursor;
use raft_schema::table::second_stage::{
    CopyOrigins, ExemptItems, MovedCopies, RecoveryWalks, RemovalCause, RetainedByAge,
    RetainedItems, RetainedVersions, Retention, RetentionWalks,
};
use raft_schema::table::{self, Table};
use raft_schema::tables::Reader;

use super::ensure;
use super::tree::removed_top;

pub(super) fn check(tables: &dyn Reader) -> Result<(), ArchiveError> {
    require::<RetainedItems>(tables, |(tenant, id), row| {
        let Some((share, _)) = retained(tables, tenant, id)? else { return Ok(false) };
        let is_version = matches!(row.cause, RemovalCause::Version { .. });
        Ok((!is_version || matches!(id, ItemId::File(_)))
            && table::has::<RetainedByAge>(tables, &(tenant, share, row.removal.at, id))?)
    })?;
    require::<RetainedByAge>(tables, |(tenant, share, at, id), ()| {
        let found = retained(tables, tenant, id)?;
        Ok(found.is_some_and(|(found, row)| (found, row.removal.at) == (share, at)))
    })?;
    require::<RetainedVersions>(tables, |key, holder| {
        let found = retained(tables, key.0, ItemId::File(holder))?;
        Ok(found.is_some_and(|(share, row)| match row.cause {
            RemovalCause::Version { file, number, .. } => key == (key.0, share, file, number),
            RemovalCause::Purged | RemovalCause::Moved => false,
        }))
    })?;
    require::<RetentionWalks>(tables, |key, frames| is_walk(tables, key, &frames))?;
    require::<RecoveryWalks>(tables, |key, frames| is_walk(tables, key, &frames))?;
    // An item stays exempt while it is being purged.
    require::<ExemptItems>(tables, |(tenant, id), _| Ok(top_of(tables, tenant, id)?.is_some()))?;
    require::<MovedCopies>(tables, |(tenant, share, item, change), copy| {
        Ok(table::get::<CopyOrigins>(tables, &(tenant, copy))? == Some((share, item, change)))
    })
}

fn require<T: Table>(
    tables: &dyn Reader,
    is_valid: impl Fn(T::Key, T::Row) -> Result<bool, ArchiveError>,
) -> Result<(), ArchiveError> {
    let problem = format!("a row of table {} contradicts the items", T::NAME);
    let mut rows = RowCursor::<T>::new(&());
    while let Some((key, row)) = rows.next(tables)? {
        ensure(is_valid(key, row)?, &problem)?;
    }
    Ok(())
}

/// Returns the share and the retention of the top of a retained subtree.
fn retained(
    tables: &dyn Reader,
    tenant: TenantId,
    id: ItemId,
) -> Result<Option<(ShareId, Retention)>, ArchiveError> {
    let item = table::get::<Items>(tables, &(tenant, id))?;
    let share = item.filter(|item| item.state == ItemState::Purging).map(|item| item.share);
    Ok(share.zip(table::get::<RetainedItems>(tables, &(tenant, id))?))
}

fn top_of(
    tables: &dyn Reader,
    tenant: TenantId,
    id: ItemId,
) -> Result<Option<ItemId>, ArchiveError> {
    let item = table::get::<Items>(tables, &(tenant, id))?;
    item.map_or(Ok(None), |item| removed_top(tables, tenant, id, item))
}

/// Returns whether a walk stays inside a retained subtree.
fn is_walk(
    tables: &dyn Reader,
    (tenant, top): (TenantId, ItemId),
    frames: &[Frame],
) -> Result<bool, ArchiveError> {
    for frame in frames {
        if top_of(tables, tenant, ItemId::Folder(frame.folder))? != Some(top) {
            return Ok(false);
        }
    }
    Ok(retained(tables, tenant, top)?.is_some())
}
