//! Maintenance commands that nodes propose: bootstrap, write leases, expiry and garbage collection.
//!
//! Each touches a bounded number of rows and is safe to repeat. A node writes chunks under a lease;
//! once that is closed, its uncommitted chunks can be deleted. *Log time* is the latest timestamp
//! in any applied command.

use node_base::{FileId, Generation, NodeId, Sha256, TenantId, UserId, VersionId};
use serde::{Deserialize, Serialize};

use super::output::RedundantCopies;
use super::{WrittenChunk, commands};
use crate::table::audit::SavedResponse;

commands! {
    pub enum MaintenanceCommand in Command::Maintenance {
        /// The first command of a cluster. Creates its identity, first reseller and tenant.
        Bootstrap {
            cluster: u128,
            tenant_name: String,
            tenant_display_name: String,
            /// A random secret that authenticates cursors.
            cursor_key: [u8; 32],
        } -> TenantId, feature_level 1, by Node, escalates_to Nothing, tenant_alive Lifecycle;
        /// Closes a restarted node's old lease, and returns a new one.
        StartNode { node: NodeId, address: String, zone: String } -> u64, feature_level 1, by Node,
            escalates_to Nothing, tenant_alive NotNeeded;
        /// Closes the lease `close`, and returns a new one.
        RotateLease { node: NodeId, close: Option<u64> } -> u64, feature_level 1, by Node,
            escalates_to Nothing, tenant_alive NotNeeded;
        /// Expires sessions, outcomes, grants, memberships' effects and trash, at most `limit` of
        /// each.
        Expire { limit: u32 } -> u32, feature_level 1, by Node, escalates_to Nothing,
            tenant_alive ViaRows;
        /// Deletes up to `limit` rows of purged subtrees, dropped manifests and old versions.
        Release { limit: u32 } -> u32, feature_level 1, by Node, escalates_to Nothing,
            tenant_alive ViaRows;
        /// Removes the records of up to `limit` chunks that have been unreferenced since before
        /// this log index. Their shards are then pending deletion.
        CollectChunks { before: u64, limit: u32 } -> u32, feature_level 1, by Node,
            escalates_to Nothing, tenant_alive ViaRows;
        /// Reports that the calling node has carried out the pending deletions up to this log
        /// index. Those that all nodes have acknowledged are dropped.
        AckDeletions { up_to: u64 } -> u32, feature_level 1, by Node, escalates_to Nothing,
            tenant_alive ViaRows;
        /// A version's checksum, computed from its bytes.
        SetChecksum {
            tenant: TenantId,
            file: FileId,
            number: u32,
            version: VersionId,
            sha256: Sha256,
        } -> u32, feature_level 1, by Node, escalates_to Nothing, tenant_alive ViaRows;
        /// Switches each chunk record to its re-encoded copy, unless the record has changed.
        Reencode { tenant: TenantId, chunks: Vec<ReencodedChunk> } -> RedundantCopies,
            feature_level 1, by Node, escalates_to Nothing, tenant_alive ViaRows;
        /// Keeps the chunks that become unreferenced from now on, for `seconds` of log time. With
        /// an id in `hold`, renews that request. Zero seconds release it.
        PinChunks { hold: Option<u64>, seconds: u32 } -> u64, feature_level 1, by Node,
            escalates_to Nothing, tenant_alive NotNeeded;
        /// Stores the HTTP response for an idempotency key. The first one wins.
        SaveResponse {
            tenant: TenantId,
            user: UserId,
            key: String,
            response: SavedResponse,
        } -> Option<SavedResponse>, feature_level 1, by Node, escalates_to Nothing,
            tenant_alive ViaRows;
        /// Marks these copies of chunks as unrecoverable, or as readable again.
        ReportLost {
            tenant: TenantId,
            chunks: Vec<(Sha256, Generation)>,
            are_lost: bool,
        } -> u32, feature_level 1, by Node, escalates_to Nothing, tenant_alive ViaRows;
        /// Requests a check of all referenced chunks, in place of a pending one. Returns its id.
        StartContentCheck {} -> u64, feature_level 4, by Node, escalates_to Nothing,
            tenant_alive NotNeeded;
        /// Ends that check, unless another one was requested since.
        FinishContentCheck { check: u64 } -> u32, feature_level 4, by Node, escalates_to Nothing,
            tenant_alive NotNeeded;
        /// Removes those of these results (text, vectors, thumbnails) that must be computed again.
        DropLostResults { results: Vec<(TenantId, Sha256, String)> } -> u32, feature_level 4,
            by Node, escalates_to Nothing, tenant_alive ViaRows;
        /// Switches the record of each unreadable chunk to a copy that an upload has supplied,
        /// unless the record has changed.
        ReplaceUnreadable { tenant: TenantId, chunks: Vec<ReencodedChunk> } -> RedundantCopies,
            feature_level 7, by Node, escalates_to Nothing, tenant_alive ViaRows;
        /// The calling node is about to stop in an orderly way.
        RecordStop {} -> u32, feature_level 7, by Node, escalates_to Nothing,
            tenant_alive NotNeeded;
        /// The calling node starts. `is_first` says that no other voter serves, so the data may be
        /// an older copy. Returns 1 if the random `salt` has become the history's.
        RecordStart { is_first: bool, salt: u64 } -> u32, feature_level 7, by Node,
            escalates_to Nothing, tenant_alive NotNeeded;
        /// A client's cursor has proved that the data is an older copy. Returns 1 if that is news.
        RecordRollback { salt: u64 } -> u32, feature_level 7, by Node, escalates_to Nothing,
            tenant_alive NotNeeded;
    }
}

/// A chunk that was written again, for example with other numbers of data and parity shards.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReencodedChunk {
    pub hash: Sha256,
    /// The copy that it replaces.
    pub from: Generation,
    pub written: WrittenChunk,
}
