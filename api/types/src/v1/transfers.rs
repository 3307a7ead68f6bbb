//! Exports and imports of tenants. The types that hold a key do not implement `Debug`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::backup_target::BackupTarget;
use super::jobs::JobStatus;
use crate::Time;

/// A new random key for an archive. The server does not keep it.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
pub struct TenantExportKey {
    pub key: String,
}

/// The tenant to export, and its archive.
#[derive(Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct StartTenantExport {
    pub tenant_id: String,
    pub target: BackupTarget,
    /// The export key. Every export to one location needs the same key.
    pub key: String,
    /// Whether to export although the cluster has lost some of the content.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub accept_loss: bool,
}

/// The archive or backup from which to import a tenant.
#[derive(Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct StartTenantImport {
    pub target: BackupTarget,
    /// The export key of an archive, or the recovery key of a cluster's backup. Omit it for a
    /// backup that stores its own key.
    #[serde(default)]
    pub key: String,
    /// The id or name of the tenant. Required if a backup holds several.
    pub tenant: Option<String>,
    /// The number of the snapshot or backup. The newest by default.
    pub snapshot: Option<u32>,
    /// The partner that will manage the tenant. The cluster's first partner by default.
    pub partner_id: Option<String>,
    /// Another name for the tenant.
    pub name: Option<String>,
    /// Whether a tenant that was exported while suspended becomes active.
    #[serde(default)]
    pub activate: bool,
    /// Whether to copy the content of each new snapshot, and finish only with one in which the
    /// tenant is suspended.
    #[serde(default)]
    pub follow: bool,
    /// Whether to import files with damaged content as lost files, instead of failing.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub accept_loss: bool,
}

/// Whether a tenant is written to an archive or read from one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum TransferDirection {
    Export,
    Import,
}

/// An export or import. The fields from `snapshot` to `notes` are filled in when it succeeds.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TenantTransfer {
    pub job_id: String,
    pub direction: TransferDirection,
    pub tenant_id: String,
    pub tenant_name: String,
    pub location: String,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub state: JobStatus,
    /// Whether an import waits for a snapshot in which the tenant is suspended.
    pub follow: bool,
    /// Bytes of content that are done, of `total`.
    pub done: u64,
    pub total: Option<u64>,
    /// Why the job, or its last attempt, failed.
    pub error: Option<String>,
    pub snapshot: Option<u32>,
    /// Rows of metadata.
    pub rows: u64,
    pub chunks: u64,
    /// The size of the content after deduplication.
    pub bytes: u64,
    /// The part of `bytes` that earlier snapshots and attempts had not copied.
    pub copied_bytes: u64,
    /// What the operator should know or do next, in English. The response that starts an import
    /// already has the warnings that are known then.
    pub notes: Vec<String>,
    pub created_at: Time,
}

/// The latest 100 transfers, newest first. A finished one is listed for seven days.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TenantTransferList {
    pub transfers: Vec<TenantTransfer>,
}
