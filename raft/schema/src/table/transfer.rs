//! Exports and imports of tenants. Needs feature level 3. A change feed's *incarnation* is a number
//! that changes with each restore or import.

use node_base::crypto::KeyFingerprint;
use node_base::{JobId, PartnerId, ShareId, TenantId, feature};
use serde::{Deserialize, Serialize};

use super::share::Shares;
use super::tables;
use crate::backup_target::StoredTarget;
use crate::format::{Initial, Upgrade, Upgraded};
use crate::secret::SealedSecret;

tables! {
    /// Kept as long as the job.
    Transfers(560, "tenant_transfers"): (JobId,) => Transfer, in Upgraded<Transfer>,
        owner Cluster, tenant_archive Omitted;
    /// How many exports of the tenant have started. Feed cursors carry the number.
    ExportCounts(561, "export_counts"): (TenantId,) => u64, owner Tenant, tenant_archive Exported;
    /// The earlier incarnations of a share whose feed the current one continues.
    ShareFeedOrigins(562, "share_feed_origins"): (TenantId, ShareId, u64) => FeedOrigin,
        owner Tenant, tenant_archive Exported, where deleted_with Shares[0, 1];
    /// The same for the tenant's feed.
    TenantFeedOrigins(563, "tenant_feed_origins"): (TenantId, u64) => FeedOrigin,
        owner Tenant, tenant_archive Exported;
}

/// The end of a feed in the snapshot of a suspended tenant that was imported.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct FeedOrigin {
    pub last: u64,
    /// The snapshot's row of [`ExportCounts`].
    pub exports: u64,
}

impl FeedOrigin {
    /// Whether the snapshot has all that the holder of a cursor has seen or written.
    ///
    /// A client reads the feed to its end before it writes. If the source was activated again, a
    /// client that has written there since may still be at `last`, but has the export's count.
    pub fn covers(self, position: u64, exports: u64) -> bool {
        (position, exports) < (self.last, self.exports)
    }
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
    /// Whether the job goes on without content that cannot be read.
    pub accepts_loss: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct TransferV1 {
    tenant: TenantId,
    name: String,
    import: Option<ImportOptions>,
    location: String,
    access: Option<ArchiveAccess>,
    index: u64,
    has_written: bool,
    summary: Option<TransferSummary>,
}

impl Upgrade for Transfer {
    type Previous = Initial<TransferV1>;
    const LEVEL: u32 = feature::LOSSY_TRANSFERS;

    fn upgrade(old: TransferV1) -> Self {
        let TransferV1 { tenant, name, import, location, access, index, has_written, summary } =
            old;
        Self {
            tenant,
            name,
            import,
            location,
            access,
            index,
            has_written,
            summary,
            accepts_loss: false,
        }
    }

    fn downgrade(&self) -> Option<TransferV1> {
        let Self { tenant, name, import, location, access, index, has_written, summary, .. } =
            self.clone();
        let old =
            TransferV1 { tenant, name, import, location, access, index, has_written, summary };
        (!self.accepts_loss).then_some(old)
    }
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
