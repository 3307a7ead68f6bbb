//! Exports and imports of tenants. Needs feature level 3.

use node_base::crypto::KeyFingerprint;
use node_base::{JobId, PartnerId, TenantId};
use serde::{Deserialize, Serialize};

use super::tables;
use crate::backup_target::StoredTarget;
use crate::secret::SealedSecret;

tables! {
    /// Kept as long as the job.
    Transfers(560, "tenant_transfers"): (JobId,) => Transfer, owner Cluster, archive Stays;
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Transfer {
    pub tenant: TenantId,
    /// The tenant's name in this cluster.
    pub name: String,
    /// `None` for an export.
    pub import: Option<ImportOptions>,
    pub location: String,
    /// Removed when the job ends.
    pub access: Option<ArchiveAccess>,
    /// The log index of the start. It becomes the revision of every imported row.
    pub index: u64,
    /// Whether an import has stored anything, which must be purged unless it succeeds.
    pub has_written: bool,
    pub summary: Option<TransferSummary>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportOptions {
    pub partner: PartnerId,
    /// `None` follows the archive until it has a snapshot in which the tenant is suspended.
    pub snapshot: Option<u32>,
    /// Whether a suspended tenant becomes active.
    pub activates: bool,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ArchiveAccess {
    pub target: StoredTarget,
    pub key: WrappedKey,
}

/// The key of an archive. It may be a recovery key, so the root key protects it if there is one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum WrappedKey {
    Secret(SealedSecret),
    Root(KeyFingerprint, Vec<u8>),
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TransferSummary {
    pub snapshot: u32,
    pub rows: u64,
    pub chunks: u64,
    pub bytes: u64,
    /// The content that the last attempt had to copy.
    pub copied_bytes: u64,
    /// What the operator should know or do next.
    pub notes: Vec<String>,
}
