//! The deletion of tenants.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Time;

/// A request to delete a tenant with all its users and files.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct DeleteTenant {
    /// The tenant's exact `name`.
    pub confirm_name: String,
    /// Days from now until the purge: 30 by default. Only a super administrator may choose fewer.
    #[serde(default)]
    #[schema(maximum = 3650)]
    pub grace_days: Option<u32>,
}

/// How far a deletion has come. It can be cancelled while it is `scheduled` or `blocked`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum TenantDeletionState {
    Scheduled,
    Blocked,
    /// Metadata is being deleted.
    Purging,
    /// Waiting for garbage collection, which running backups delay.
    Collecting,
    /// The nodes are removing the content from their drives.
    Wiping,
}

/// An unfinished deletion.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TenantDeletion {
    pub tenant_id: String,
    pub tenant_name: String,
    pub partner_id: String,
    pub state: TenantDeletionState,
    pub requested_at: Time,
    /// The end of the grace period, or the next attempt of a blocked deletion.
    pub purge_at: Time,
    pub blocked_reason: Option<String>,
    pub deleted_rows: u64,
    pub deleted_chunks: u64,
    /// The nodes that have yet to clear their drives.
    pub awaited_node_ids: Vec<u64>,
}

/// The unfinished deletions of the tenants that the caller manages.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TenantDeletionList {
    pub deletions: Vec<TenantDeletion>,
}
