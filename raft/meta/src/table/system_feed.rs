//! The consumers of the system change feed and their cursors. Needs feature level 2.

use node_base::{TenantId, Timestamp};
use serde::{Deserialize, Serialize};

use super::tables;

tables! {
    FeedConsumers(230, "feed_consumers"): (String,) => FeedConsumer;
    /// What a consumer has acknowledged. No row is the default position, where every tenant starts.
    ConsumerCursors(231, "consumer_cursors"): (String, TenantId) => FeedPosition;
    /// Tenants in the order of their latest change, by rank.
    RankedTenants(232, "ranked_tenants"): (u64,) => TenantId;
    TenantRanks(233, "tenant_ranks"): (TenantId,) => u64;
    /// The highest rank. Ranks are kept from the registration of the first consumer on.
    LatestRank(234, "latest_rank"): () => Rank;
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FeedConsumer {
    pub registered_at: Timestamp,
}

/// A position in one tenant's changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct FeedPosition {
    /// Changes when the cluster is restored from a backup.
    pub incarnation: u64,
    /// The number of the last change before this position; 0 is the beginning.
    pub sequence: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Rank {
    pub number: u64,
    /// The tenant that changed last, if any has since ranks are kept.
    pub tenant: Option<TenantId>,
}
