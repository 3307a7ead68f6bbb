//! Counts the files that a connector (a sync with an external file server) has recently deleted, so
//! that its mass-deletion guard also catches deletions spread over several runs.

use node_base::{ShareId, TenantId, feature};
use raft_schema::command::connector::{ChangeAction, ConnectorChange};
use raft_schema::table;
use raft_schema::table::connector::{
    ConnectorStates, Connectors, DeletedFiles, DeletionCount, RecentDeletions, RetentionDeletions,
    SyncRecords,
};
use raft_schema::table::item::ItemId;
use raft_schema::tables::TableError;

use super::Key;
use crate::rules::Txn;

const MINUTE_MS: i64 = 60_000;

/// Returns what a change deletes. A file that a program is saving is expected back.
pub(super) fn of_change(change: &ConnectorChange) -> DeletedFiles {
    let (files, none) = (change.counts.deleted, DeletedFiles::default());
    match change.action {
        ChangeAction::Forget(_) => DeletedFiles { at_source: files, ..none },
        ChangeAction::Delete(_) => DeletedFiles { in_share: files, ..none },
        _ => none,
    }
}

/// Keeps one count for each minute of the period.
pub(super) fn add(txn: &mut Txn<'_>, key: Key, mut files: DeletedFiles) -> Result<(), TableError> {
    if files == DeletedFiles::default() || txn.level()? < feature::CONNECTOR_DELETION_COUNTS {
        return Ok(());
    }
    let at = txn.now;
    let mut counts = table::get::<RecentDeletions>(txn.reader(), &key)?.unwrap_or_default();
    counts.retain(|count| count.is_recent(at));
    if let Some(last) =
        counts.pop_if(|last| last.at.millis() / MINUTE_MS == at.millis() / MINUTE_MS)
    {
        files.include(last.files);
    }
    counts.push(DeletionCount { at, files });
    table::put::<RecentDeletions>(txn.tables, &key, &counts)
}

pub(super) fn reset(txn: &mut Txn<'_>, key: Key) -> Result<(), TableError> {
    if txn.level()? < feature::CONNECTOR_DELETION_COUNTS {
        return Ok(());
    }
    table::delete::<RecentDeletions>(txn.tables, &key)
}

/// Makes the share's connectors hold the deletion of a file that a retention policy has trashed.
pub(crate) fn hold(
    txn: &mut Txn<'_>,
    (tenant, share): (TenantId, ShareId),
    file: ItemId,
) -> Result<(), TableError> {
    if txn.level()? < feature::CONNECTOR_REVIEWS {
        return Ok(());
    }
    let connectors = table::all::<Connectors>(txn.reader(), &(tenant,))?;
    for (connector, _) in connectors.into_iter().filter(|(_, row)| row.share == share) {
        let Some(state) = table::get::<ConnectorStates>(txn.reader(), &connector)? else {
            continue;
        };
        let key = (tenant, connector.1, state.generation, file);
        // A run in progress may be about to write the record.
        if state.job.is_some() || table::has::<SyncRecords>(txn.reader(), &key)? {
            table::put::<RetentionDeletions>(txn.tables, &key, &())?;
        }
    }
    Ok(())
}

/// Undoes [`hold`] for an item that is restored from the trash.
pub(crate) fn release(txn: &mut Txn<'_>, tenant: TenantId, item: ItemId) -> Result<(), TableError> {
    for ((_, connector), state) in table::all::<ConnectorStates>(txn.reader(), &(tenant,))? {
        let key = (tenant, connector, state.generation, item);
        if table::has::<RetentionDeletions>(txn.reader(), &key)? {
            table::delete::<RetentionDeletions>(txn.tables, &key)?;
        }
    }
    Ok(())
}
