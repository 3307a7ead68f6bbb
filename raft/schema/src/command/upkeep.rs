//! Maintenance commands that nodes propose by themselves.

use node_base::{FileId, Generation, NodeId, Sha256, TenantId, UserId, VersionId};
use serde::{Deserialize, Serialize};

use super::output::RedundantCopies;
use super::{Written, commands};
use crate::table::audit::KeptAnswer;

commands! {
    /// What nodes do by themselves. Each is bounded in what it touches, and may be repeated.
    pub enum Upkeep in Command::Upkeep {
        /// The first command of a cluster: identity, first partner and tenant.
        Found {
            cluster: u128,
            tenant_name: String,
            tenant_display_name: String,
            /// 256 secret random bits: what cursors are sealed with.
            cursor_key: [u8; 32],
        } -> TenantId, level 1, by Node, delegates Nothing, tenant Lifecycle;
        /// A node has started: its old lease is closed, a new one opened.
        StartNode { node: NodeId, address: String, zone: String } -> u64, level 1, by Node,
            delegates Nothing, tenant Unaffected;
        /// The node opens another lease; the one it names is closed.
        RotateLease { node: NodeId, close: Option<u64> } -> u64, level 1, by Node,
            delegates Nothing, tenant Unaffected;
        /// Expires sessions, outcomes, grants, memberships' effects and trash, at most `limit` of
        /// each.
        Expire { limit: u32 } -> u32, level 1, by Node, delegates Nothing, tenant Loaded;
        /// Releases rows of purged subtrees, dropped manifests and old versions, at most `limit`
        /// rows.
        Release { limit: u32 } -> u32, level 1, by Node, delegates Nothing, tenant Loaded;
        /// Removes from the tables condemned chunks that still nobody needs and that were condemned
        /// before this log index, at most `limit`.
        Reap { before: u64, limit: u32 } -> u32, level 1, by Node, delegates Nothing, tenant Loaded;
        /// The drives of the node that says so have deleted what was reaped up to this log index.
        /// What all nodes have deleted is forgotten.
        ForgetReaped { up_to: u64 } -> u32, level 1, by Node, delegates Nothing, tenant Loaded;
        /// A version's checksum, computed from its bytes.
        SetChecksum {
            tenant: TenantId,
            file: FileId,
            number: u32,
            version: VersionId,
            sha256: Sha256,
        } -> u32, level 1, by Node, delegates Nothing, tenant Loaded;
        /// Chunks that were coded anew: each record takes the new copy, if it is still as it was.
        Recode { tenant: TenantId, chunks: Vec<Recoded> } -> RedundantCopies, level 1, by Node,
            delegates Nothing, tenant Loaded;
        /// Holds the reaping of what is condemned from now on, for so many seconds of log time; or
        /// goes on holding what it names. No seconds end it.
        Hold { hold: Option<u64>, seconds: u32 } -> u64, level 1, by Node,
            delegates Nothing, tenant Unaffected;
        /// What a caller was told of the outcome remembered under this key. The first to be kept
        /// stays.
        KeepAnswer {
            tenant: TenantId,
            user: UserId,
            key: String,
            answer: KeptAnswer,
        } -> Option<KeptAnswer>, level 1, by Node, delegates Nothing, tenant Loaded;
        /// These copies of chunks cannot be read any more, or can after all.
        StateLost {
            tenant: TenantId,
            chunks: Vec<(Sha256, Generation)>,
            are_lost: bool,
        } -> u32, level 1, by Node, delegates Nothing, tenant Loaded;
        /// Requests a check of all referenced chunks, in place of a pending one. Returns its id.
        StartContentCheck {} -> u64, level 4, by Node, delegates Nothing, tenant Unaffected;
        /// Ends that check, unless another one was requested since.
        FinishContentCheck { check: u64 } -> u32, level 4, by Node,
            delegates Nothing, tenant Unaffected;
        /// Removes those of these derived results that have to be computed again.
        DropLostResults { results: Vec<(TenantId, Sha256, String)> } -> u32, level 4, by Node,
            delegates Nothing, tenant Loaded;
    }
}

/// A chunk that was read and written again with another profile.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recoded {
    pub hash: Sha256,
    /// The copy that was read.
    pub from: Generation,
    pub written: Written,
}
