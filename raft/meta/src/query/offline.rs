//! A tenant's policy on offline files. Every user of the tenant may read it.

use node_base::TenantId;
use raft_schema::table;
use raft_schema::table::offline::{OfflinePolicies, OfflinePolicy};
use raft_schema::tables::{Reader, TableError};

pub fn policy(tables: &dyn Reader, tenant: TenantId) -> Result<OfflinePolicy, TableError> {
    Ok(table::get::<OfflinePolicies>(tables, &(tenant,))?.unwrap_or_default())
}
