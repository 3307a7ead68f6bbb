//! Lists folders whose ACLs a connector imported from an external file server but no longer
//! refreshes, so that an administrator can review the stale permissions.

use node_base::{TenantId, feature};
use raft_meta::query::connector::former::undecided;
use raft_schema::chain::Chain;
use raft_schema::outcome::{Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::connector::{
    Connector, ConnectorState, ConnectorTargets, FormerTarget, FormerTargets,
};
use raft_schema::table::item::ItemId;
use raft_schema::tables::TableError;

use super::{Key, record};
use crate::rules::{Abort, Txn, authorize};

/// Why a connector stops refreshing its target.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Cause {
    Updated,
    /// This ends a migration, and accepts the permissions of a target that is in its place.
    Deleted,
}

/// Call it while the old settings and target are still stored.
pub(super) fn note(
    txn: &mut Txn<'_>,
    key: Key,
    row: &Connector,
    state: &ConnectorState,
    cause: Cause,
) -> Result<(), TableError> {
    if !row.rules.permissions || txn.level()? < feature::CONNECTOR_TARGETS {
        return Ok(());
    }
    prune(txn, key.0)?;
    let folder = match table::get::<ConnectorTargets>(txn.reader(), &key)? {
        Some(folder) => Target::Item(ItemId::Folder(folder)),
        None if row.target_path.is_empty() => Target::Share(row.share),
        None => return Ok(()),
    };
    let Some(chain) = Chain::of_target(txn.reader(), key.0, folder)? else { return Ok(()) };
    let has_imported = state.last_sync_at.is_some() || state.files_synced > 0;
    let is_accepted = cause == Cause::Deleted && chain.share_id == row.share && !chain.is_trashed();
    if !has_imported || is_accepted {
        return Ok(());
    }
    let former = FormerTarget { connector: key.1, connector_name: row.name.clone() };
    table::put::<FormerTargets>(txn.tables, &(key.0, folder), &former)
}

fn prune(txn: &mut Txn<'_>, tenant: TenantId) -> Result<(), TableError> {
    for (key, former) in table::all::<FormerTargets>(txn.reader(), &(tenant,))? {
        if undecided(txn.reader(), key, &former)?.is_none() {
            table::delete::<FormerTargets>(txn.tables, &key)?;
        }
    }
    Ok(())
}

pub(super) fn keep(txn: &mut Txn<'_>, folder: Target) -> Result<(), Abort> {
    authorize::require_admin(txn)?;
    let key = (txn.author()?.0, folder);
    let former = table::get::<FormerTargets>(txn.reader(), &key)?;
    let former = former.ok_or(Refusal::NotFound(ResourceKind::Folder))?;
    let view =
        undecided(txn.reader(), key, &former)?.ok_or(Refusal::NotFound(ResourceKind::Folder))?;
    table::delete::<FormerTargets>(txn.tables, &key)?;
    let payload = vec![("name", view.connector_name), ("target_path", view.location)];
    record(txn, (key.0, former.connector), "connector.permissions_kept", payload)
}
