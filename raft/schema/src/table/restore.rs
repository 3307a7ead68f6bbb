//! Backups, restores, what a restore has paused, and rollbacks to an older copy of the data.
//!
//! A restore writes these rows at any feature level: its node is alone, and raises the level when
//! it first starts.

use node_base::{ConnectorId, NodeId, TenantId, Timestamp, feature};
use serde::{Deserialize, Serialize};

use super::connector::Connectors;
use super::tables;

tables! {
    /// The id of each restore in this cluster's past, by the time at which it began.
    Restores(310, "restores"): (Timestamp,) => u64, owner Cluster, tenant_archive Omitted,
        expires Never;
    /// Absent if nothing is paused.
    PausedIntegrations(311, "paused_integrations"): () => Vec<Integration>,
        owner Cluster, tenant_archive Omitted;
    /// Connectors (syncs with SMB or SharePoint) that have not completed a run since the restore.
    MergingConnectors(312, "merging_connectors"): (TenantId, ConnectorId) => (),
        owner Tenant, tenant_archive Exported, where deleted_with Connectors[0, 1];
    /// The time of the last complete backup.
    LastBackup(313, "last_backup"): () => Timestamp, owner Cluster, tenant_archive Omitted;
    /// A random number that is mixed into WebDAV's data fingerprints and folder ETags. It changes
    /// whenever the data may be an older copy, and is absent until then (feature level 7).
    HistorySalts(1100, "history_salt"): () => u64, owner Cluster, tenant_archive Omitted;
    /// Absent once the cluster is known to run again (feature level 7).
    PlannedStops(1101, "planned_stop"): () => PlannedStop, owner Cluster, tenant_archive Omitted;
    /// When a client first proved that the data is an older copy (feature level 7). A restore, or a
    /// recovery from a rollback, removes it.
    Rollbacks(1102, "rollback"): () => Timestamp, owner Cluster, tenant_archive Omitted;
    /// The tenants that were imported from a snapshot which may be outdated (feature level 7).
    PausedTenants(1182, "paused_tenants"): (TenantId,) => TenantPause,
        owner Tenant, tenant_archive Exported;
}

/// What an import has paused for one tenant.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TenantPause {
    pub imported_at: Timestamp,
    pub paused: Vec<Integration>,
}

/// The latest orderly stop of a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlannedStop {
    pub at: Timestamp,
    /// The nodes that have started since, and found no other one serving.
    pub started: Vec<NodeId>,
}

/// A kind of work that reaches outside the cluster or destroys data. A restore pauses each of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Integration {
    Connectors,
    Webhooks,
    /// Audit events to SIEM sinks.
    Forwarding,
    Mail,
    /// The sync of users and groups from LDAP.
    Directory,
    /// Scheduled backups.
    Backups,
    /// Deletion by age. Access still ends on time.
    Expiry,
    /// Orders of HTTPS certificates. Only a cluster that has placed one pauses them.
    Certificates,
    /// Visits to external links, which may have been revoked after the backup.
    Links,
    /// Permanent deletion on request, which a later legal hold or retention policy may forbid.
    Purges,
}

impl Integration {
    pub const ALL: [Self; 10] = [
        Self::Connectors,
        Self::Webhooks,
        Self::Forwarding,
        Self::Mail,
        Self::Directory,
        Self::Backups,
        Self::Expiry,
        Self::Certificates,
        Self::Links,
        Self::Purges,
    ];

    /// What the import of an outdated tenant pauses. It stops the other integrations one by one.
    pub const PAUSED_BY_IMPORT: [Self; 3] = [Self::Expiry, Self::Links, Self::Purges];

    /// Returns what the restore of a backup with this feature level pauses.
    pub fn paused_by_restore(level: u32, orders_certificates: bool) -> Vec<Self> {
        let is_used = |kind: &Self| match kind {
            Self::Certificates => orders_certificates,
            Self::Links | Self::Purges => level >= feature::RESTORE_PAUSES_LINKS,
            _ => true,
        };
        Self::ALL.into_iter().filter(is_used).collect()
    }

    /// The name in the API, on the command line and in metrics.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Connectors => "connectors",
            Self::Webhooks => "webhooks",
            Self::Forwarding => "forwarding",
            Self::Mail => "mail",
            Self::Directory => "directory",
            Self::Backups => "backups",
            Self::Expiry => "expiry",
            Self::Certificates => "certificates",
            Self::Links => "links",
            Self::Purges => "purges",
        }
    }

    /// Why a request that needs this integration is rejected while it is paused.
    pub fn paused_message(self) -> String {
        let name = self.name();
        format!(
            "The restore from a backup has paused {name}. A super administrator can end the pause \
             in the console, or with `scaidrived resume {name}`."
        )
    }
}
