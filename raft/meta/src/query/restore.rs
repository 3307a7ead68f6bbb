//! When the last backup was made, and which *integrations* (work that acts on another system or
//! destroys data) a restore from a backup has paused.
//!
//! A pause starts only while no node runs, or before an imported tenant is visible. A stale read
//! therefore never misses one.

use node_base::{ConnectorId, TenantId, Timestamp};
use raft_schema::caller::Scope;
use raft_schema::table;
use raft_schema::table::people::AdminRole;
use raft_schema::table::restore::{
    HistorySalts, Integration, LastBackup, MergingConnectors, PausedIntegrations, PausedTenants,
    Restores, Rollbacks,
};
use raft_schema::tables::{Reader, TableError};

use super::Denied;
use crate::access::Viewer;

/// Returns what is paused for all tenants.
pub fn paused_in_cluster(tables: &dyn Reader) -> Result<Vec<Integration>, TableError> {
    Ok(table::get::<PausedIntegrations>(tables, &())?.unwrap_or_default())
}

/// Returns what is paused for the cluster, or for any imported tenant.
pub fn paused(tables: &dyn Reader) -> Result<Vec<Integration>, TableError> {
    paused_with(tables, table::all::<PausedTenants>(tables, &())?)
}

fn paused_with(
    tables: &dyn Reader,
    tenants: table::Rows<PausedTenants>,
) -> Result<Vec<Integration>, TableError> {
    let mut found = paused_in_cluster(tables)?;
    found.extend(tenants.into_iter().flat_map(|(_, row)| row.paused));
    Ok(Integration::ALL.into_iter().filter(|kind| found.contains(kind)).collect())
}

/// Returns what is paused to an administrator, who sees no pause of another tenant.
pub fn paused_for(tables: &dyn Reader, viewer: &Viewer) -> Result<Vec<Integration>, Denied> {
    if viewer.require_role(Scope::AdminAll, AdminRole::SuperAdmin).is_err() {
        viewer.require_role(Scope::TenantAdmin, AdminRole::TenantAdmin)?;
        let own = table::all::<PausedTenants>(tables, &(viewer.tenant(),))?;
        return Ok(paused_with(tables, own)?);
    }
    Ok(paused(tables)?)
}

/// Whether an integration must not connect to another system.
pub fn is_paused(tables: &dyn Reader, integration: Integration) -> Result<bool, TableError> {
    Ok(paused_in_cluster(tables)?.contains(&integration))
}

/// Returns when a tenant was imported, if that still pauses this kind of work.
fn import_pause(
    tables: &dyn Reader,
    tenant: TenantId,
    kind: Integration,
) -> Result<Option<Timestamp>, TableError> {
    let row = table::get::<PausedTenants>(tables, &(tenant,))?;
    Ok(row.filter(|row| row.paused.contains(&kind)).map(|row| row.imported_at))
}

/// Like [`is_expiry_paused`], and also true if the tenant's import has paused it.
pub fn is_expiry_paused_in(tables: &dyn Reader, tenant: TenantId) -> Result<bool, TableError> {
    Ok(is_expiry_paused(tables)? || import_pause(tables, tenant, Integration::Expiry)?.is_some())
}

/// Whether a link admits no visitor, because a restore or an import brought it back.
pub fn is_link_paused(
    tables: &dyn Reader,
    tenant: TenantId,
    created_at: Timestamp,
) -> Result<bool, TableError> {
    Ok(is_paused_for(tables, Integration::Links, created_at)?
        || import_pause(tables, tenant, Integration::Links)?.is_some_and(|at| created_at <= at))
}

/// Whether nothing may be deleted because of its age. This needs no check of the feature level:
/// no older version writes that pause.
pub fn is_expiry_paused(tables: &dyn Reader) -> Result<bool, TableError> {
    is_paused(tables, Integration::Expiry)
}

/// Whether legal holds and retention policies may be missing, so that all content counts as held.
pub fn are_purges_paused(tables: &dyn Reader, tenant: TenantId) -> Result<bool, TableError> {
    Ok(is_paused(tables, Integration::Purges)?
        || import_pause(tables, tenant, Integration::Purges)?.is_some())
}

/// Whether a deletion waits for the pause to end. One requested after the restore does not.
pub fn is_deletion_paused(
    tables: &dyn Reader,
    requested_at: Timestamp,
) -> Result<bool, TableError> {
    is_paused_for(tables, Integration::Expiry, requested_at)
}

/// Whether a pause applies to something created at this time, because a restore brought it back.
fn is_paused_for(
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
