//! When the last backup was made, and which *integrations* (work that acts on another system or
//! destroys data) a restore from a backup has paused.
//!
//! A pause starts only while no node runs. A stale read therefore never misses one.

use node_base::{ConnectorId, TenantId, Timestamp};
use raft_schema::caller::Scope;
use raft_schema::table;
use raft_schema::table::people::AdminRole;
use raft_schema::table::restore::{
    HistorySalts, Integration, LastBackup, MergingConnectors, PausedIntegrations, Restores,
    Rollbacks,
};
use raft_schema::tables::{Reader, TableError};

use super::Denied;
use crate::access::Viewer;

pub fn paused(tables: &dyn Reader) -> Result<Vec<Integration>, TableError> {
    Ok(table::get::<PausedIntegrations>(tables, &())?.unwrap_or_default())
}

/// Returns what is paused to an administrator of any tenant.
pub fn paused_for(tables: &dyn Reader, viewer: &Viewer) -> Result<Vec<Integration>, Denied> {
    if viewer.require_role(Scope::AdminAll, AdminRole::SuperAdmin).is_err() {
        viewer.require_role(Scope::TenantAdmin, AdminRole::TenantAdmin)?;
    }
    Ok(paused(tables)?)
}

/// Whether an integration must not connect to another system.
pub fn is_paused(tables: &dyn Reader, integration: Integration) -> Result<bool, TableError> {
    Ok(paused(tables)?.contains(&integration))
}

/// Whether nothing may be deleted because of its age. This needs no check of the feature level:
/// no older version writes that pause.
pub fn is_expiry_paused(tables: &dyn Reader) -> Result<bool, TableError> {
    is_paused(tables, Integration::Expiry)
}

/// Whether legal holds and retention policies may be missing, so that all content counts as held.
pub fn are_purges_paused(tables: &dyn Reader) -> Result<bool, TableError> {
    is_paused(tables, Integration::Purges)
}

/// Whether a deletion waits for the pause to end. One requested after the restore does not.
pub fn is_deletion_paused(
    tables: &dyn Reader,
    requested_at: Timestamp,
) -> Result<bool, TableError> {
    is_paused_for(tables, Integration::Expiry, requested_at)
}

/// Whether a pause applies to something created at this time, because a restore brought it back.
pub fn is_paused_for(
    tables: &dyn Reader,
    integration: Integration,
    created_at: Timestamp,
) -> Result<bool, TableError> {
    Ok(is_paused(tables, integration)?
        && history(tables)?.0.iter().any(|((at,), _)| created_at < *at))
}

/// Whether the state of an SMB or SharePoint sync is from a backup, so that it must delete nothing.
pub fn is_merging(tables: &dyn Reader, key: (TenantId, ConnectorId)) -> Result<bool, TableError> {
    table::has::<MergingConnectors>(tables, &key)
}

pub fn last_backup(tables: &dyn Reader) -> Result<Option<Timestamp>, TableError> {
    table::get::<LastBackup>(tables, &())
}

/// Returns a number that changes whenever the data may be an older copy, once that has happened.
pub fn history_salt(tables: &dyn Reader) -> Result<Option<u64>, TableError> {
    table::get::<HistorySalts>(tables, &())
}

/// Returns when a client proved a rollback from which the cluster has not been recovered.
pub fn rollback(tables: &dyn Reader) -> Result<Option<Timestamp>, TableError> {
    table::get::<Rollbacks>(tables, &())
}

/// The restores in a cluster's past.
#[derive(Debug, Clone)]
pub struct RestoreHistory(table::Rows<Restores>);

impl RestoreHistory {
    /// Returns the id of the last restore before an event with this log time.
    pub fn id_at(&self, time: Timestamp) -> Option<String> {
        self.0.iter().rfind(|((at,), _)| *at <= time).map(|(_, id)| format!("{id:016x}"))
    }
}

pub fn history(tables: &dyn Reader) -> Result<RestoreHistory, TableError> {
    table::all::<Restores>(tables, &()).map(RestoreHistory)
}
