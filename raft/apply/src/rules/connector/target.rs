//! Binds a connector (a sync with an external file server) to the id of its local target folder, so
//! that renaming or moving the folder does not redirect the sync.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use node_base::{FolderId, feature};
use raft_meta::query::connector::target::{existing, locate};
use raft_schema::table;
use raft_schema::table::connector::{Connector, ConnectorState, ConnectorTargets, SyncRecords};
use raft_schema::table::item::ItemId;
use raft_schema::tables::TableError;

use super::Key;
use crate::rules::Txn;

/// Stores the target's id, once the folder exists.
pub(super) fn bind(
    txn: &mut Txn<'_>,
    key: Key,
    row: &Connector,
    state: &ConnectorState,
) -> Result<(), TableError> {
    if row.target_path.is_empty()
        || txn.level()? < feature::CONNECTOR_TARGETS
        || table::has::<ConnectorTargets>(txn.reader(), &key)?
    {
        return Ok(());
    }
    let at_path = existing(txn.reader(), key, row)?.flatten();
    match recorded_root(txn, key, state)?.or(at_path) {
        Some(folder) => table::put::<ConnectorTargets>(txn.tables, &key, &folder),
        None => Ok(()),
    }
}

/// Returns the one folder that all synced items are below. If they were written before
/// `feature::CONNECTOR_TARGETS`, the path may lead elsewhere by now.
fn recorded_root(
    txn: &Txn<'_>,
    (tenant, id): Key,
    state: &ConnectorState,
) -> Result<Option<FolderId>, TableError> {
    let (mut parents, mut folders) = (BTreeSet::<FolderId>::new(), BTreeSet::new());
    table::scan::<SyncRecords>(txn.reader(), &(tenant, id, state.generation), &mut |key, row| {
        parents.extend(row.parent);
        if let ItemId::Folder(folder) = key.3 {
            folders.insert(folder);
        }
        ControlFlow::Continue(())
    })?;
    let mut roots = parents.difference(&folders).copied();
    Ok(roots.next().filter(|_| roots.next().is_none()))
}

/// Returns whether an update chooses another folder. Both the configured and the current path mean
/// the same one, because a client may send all settings again after a user has renamed a folder.
/// Saving a connector unchanged replaces a target that is gone.
pub(super) fn is_replaced(
    txn: &Txn<'_>,
    key: Key,
    old: &Connector,
    new: &Connector,
) -> Result<bool, TableError> {
    let has_other_path = new.target_path != old.target_path;
    Ok(match locate(txn.reader(), key, old)? {
        Some(current) => has_other_path && new.target_path != current.path,
        None => has_other_path || new == old && table::has::<ConnectorTargets>(txn.reader(), &key)?,
    })
}

pub(super) fn unbind(txn: &mut Txn<'_>, key: Key) -> Result<(), TableError> {
    if txn.level()? < feature::CONNECTOR_TARGETS {
        return Ok(());
    }
    table::delete::<ConnectorTargets>(txn.tables, &key)
}
