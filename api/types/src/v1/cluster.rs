//! Cluster administration: nodes, drive layouts, repair, scrubbing and garbage collection.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use crate::Patch;

/// The role that an operator assigned to a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum NodeSeat {
    /// Eligible to vote in Raft elections.
    MayVote,
    /// A learner: it replicates metadata and serves requests, but never votes.
    Learns,
    /// Draining: its shards are moving to other nodes before it is removed.
    Drains,
    Removed,
}

/// The current Raft role of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum NodeRole {
    Leader,
    Voter,
    Learner,
    Removed,
}

/// Whether a node is reachable.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum NodeState {
    Up,
    Down,
    /// Unreachable for so long that its shards are rebuilt on other nodes.
    Out,
}

/// A node of the cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Node {
    /// The node id. Ids are never reused.
    pub id: u64,
    /// The address at which other nodes connect to it.
    pub address: String,
    pub zone: String,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub seat: NodeSeat,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub role: NodeRole,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub state: NodeState,
    /// The software version that the node reported at its last start.
    pub version: Option<String>,
    /// The highest feature level that the node supports.
    pub level: Option<u32>,
    /// Raft log entries that it has not applied yet. Null while it is unreachable.
    pub lag_entries: Option<u64>,
    /// Whether it may hold data that other nodes lack. Do not remove it while this is true.
    pub is_needed: bool,
    /// Drive statistics. Null while it is unreachable.
    pub drives: Option<NodeDrives>,
}

/// Totals over the drives of one node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NodeDrives {
    pub drives: u64,
    pub suspect_drives: u64,
    pub total_bytes: u64,
    pub free_bytes: u64,
    pub shards: u64,
    pub live_bytes: u64,
    pub pack_bytes: u64,
    /// Shards that are corrupt or unreadable.
    pub rotten_shards: u64,
    pub shards_to_repair: u64,
    pub misplaced_shards: u64,
    /// Whether a repair scan is pending. If so, more shards may be missing than reported.
    pub is_survey_wanted: bool,
    /// Chunks that this node must repair, by number of missing shards: one, two, three, and more.
    pub lacking_chunks: Vec<u64>,
    /// Shards rebuilt since the node started.
    pub mended_shards: u64,
    pub lost_chunks: u64,
    pub scrubbed_bytes: u64,
    pub scrub_cycles: u64,
    pub settled_epoch: Option<u64>,
}

/// The nodes of the cluster, ordered by id.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NodeList {
    pub nodes: Vec<Node>,
    pub total: u64,
}

/// The overall health of the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ClusterHealth {
    /// All nodes are reachable and no shards need rebuilding.
    Healthy,
    /// The cluster serves requests with reduced redundancy.
    Degraded,
    /// The cluster has no leader and cannot accept writes.
    Unavailable,
}

/// The status of the cluster, as seen by the responding node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ClusterStatus {
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub status: ClusterHealth,
    /// The id of the responding node.
    pub node_id: u64,
    pub version: String,
    /// The feature level that all nodes support. It rises when the last node is upgraded.
    pub level: u32,
    pub leader_id: Option<u64>,
    pub term: u64,
    pub commit_index: Option<u64>,
    pub apply_index: Option<u64>,
    pub log_bytes: u64,
    /// Number of nodes in the cluster.
    pub nodes: u64,
    /// Number of reachable nodes.
    pub nodes_up: u64,
    /// Number of voting nodes.
    pub voters: u64,
    /// The epoch of the newest drive layout.
    pub epoch: u64,
    /// Number of active layouts. More than one means that the cluster is rebalancing.
    pub layouts: u64,
    /// The erasure coding profile for new chunks, such as `2+1`.
    pub profile: Option<String>,
    /// Total drive capacity of all reachable nodes.
    pub total_bytes: u64,
    pub free_bytes: u64,
    pub live_bytes: u64,
    pub shards_to_repair: u64,
    pub lost_chunks: u64,
}

/// A drive in a layout.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LayoutDrive {
    pub id: String,
    pub node_id: u64,
    pub zone: String,
    /// Placement weight, in GiB of capacity. A drive with weight zero receives no new data.
    pub weight: u32,
}

/// One version of the drive layout, which determines where shards are placed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Layout {
    pub epoch: u64,
    /// The erasure coding profile for chunks written under this layout.
    pub profile: String,
    pub drives: Vec<LayoutDrive>,
}

/// The active drive layouts. Reads consult all of them; rebalancing moves shards to the newest.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ClusterLayout {
    /// The epoch of the newest layout.
    pub epoch: u64,
    /// Newest first.
    pub layouts: Vec<Layout>,
}

/// A request for a join token. To add a node, run `scaidrived join` with the token on the new
/// machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AdmitNodes {
    /// Lifetime of the token. Default: one hour.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 2_592_000, default = 3600)]
    pub expires_in_seconds: Option<u32>,
    /// Number of nodes that may join with the token. Default: one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 1000, default = 1)]
    pub uses: Option<u32>,
}

/// A join token and the addresses to use it with.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct JoinTicket {
    /// A secret: anyone who has it can add a node to the cluster.
    pub token: String,
    pub expires_in_seconds: u32,
    pub uses: u32,
    /// Cluster addresses of existing nodes. A new node can join through any of them.
    pub via: Vec<String>,
}

/// Options for removing a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct RemoveNodeQuery {
    /// Remove the node even if it may hold data that other nodes lack. This can lose data.
    #[serde(default)]
    pub force: bool,
}

/// Repair and rebalancing statistics of one node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NodeRepair {
    pub node_id: u64,
    /// Shards to rebuild, according to the last repair scan.
    pub shards_to_repair: u64,
    /// Shards to move to another drive, according to the last repair scan.
    pub misplaced_shards: u64,
    /// Whether a repair scan is pending. If so, these counts may be too low.
    pub is_survey_wanted: bool,
    /// Shards rebuilt since the node started.
    pub mended_shards: u64,
    /// Chunks with too few intact shards to be read or rebuilt.
    pub lost_chunks: u64,
    /// Chunks re-encoded with another profile since the node started.
    pub recoded_chunks: u64,
    /// The newest layout under which a scan found no missing or misplaced shard.
    pub settled_epoch: Option<u64>,
}

/// Redundancy and repair progress: totals over the reachable nodes, and figures per node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RepairStatus {
    pub shards_to_repair: u64,
    pub misplaced_shards: u64,
    /// Chunks by number of missing shards: one, two, three, and more.
    pub lacking_chunks: Vec<u64>,
    pub mended_shards: u64,
    pub lost_chunks: u64,
    /// Number of chunks per erasure coding profile.
    pub chunks: BTreeMap<String, u64>,
    /// Chunks waiting to be re-encoded with the current profile.
    pub chunks_to_recode: u64,
    pub recoded_chunks: u64,
    /// Repair rate limit per node. Null means no limit.
    pub bytes_per_second_max: Option<u64>,
    pub nodes: Vec<NodeRepair>,
    /// Unreachable nodes, which are not included in the totals.
    pub silent_node_ids: Vec<u64>,
}

/// A change to the repair rate limit.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PatchRepair {
    /// Repair rate limit per node, at least 1,000,000. Null removes the limit.
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Option<u64>)]
    pub bytes_per_second_max: Patch<u64>,
}

/// Scrub progress of one node. A scrub reads every shard and verifies its checksum.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NodeScrub {
    pub node_id: u64,
    /// Bytes read in the current scrub cycle.
    pub scrubbed_bytes: u64,
    /// Total bytes to read in one cycle.
    pub pack_bytes: u64,
    /// Age of the oldest running scrub cycle.
    pub scrub_seconds: u64,
    /// Cycles completed on all of the node's drives.
    pub scrub_cycles: u64,
    /// Corrupt or unreadable shards that have not been rebuilt yet.
    pub rotten_shards: u64,
}

/// Scrub progress: totals over the reachable nodes, and figures per node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ScrubStatus {
    pub scrubbed_bytes: u64,
    pub pack_bytes: u64,
    /// The lowest number of completed cycles among the nodes.
    pub scrub_cycles: u64,
    pub rotten_shards: u64,
    pub nodes: Vec<NodeScrub>,
    /// Unreachable nodes, which are not included in the totals.
    pub silent_node_ids: Vec<u64>,
}

/// Space that one node has yet to reclaim.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NodeGarbage {
    pub node_id: u64,
    /// Deleted shards, which stay in the drives' trash for a day by default.
    pub trashed_shards: u64,
    /// Bytes in pack files that belong to no live shard.
    pub garbage_bytes: u64,
    /// Bytes reclaimed by compaction since the node started.
    pub compacted_bytes: u64,
}

/// Garbage collection status: cluster-wide counts, totals over the reachable nodes, and figures per
/// node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct GarbageStatus {
    /// Unreferenced chunks that are checked once more before deletion. Counted up to 100,000.
    pub condemned_chunks: u64,
    /// Chunks removed from the metadata whose shards are not yet deleted on all nodes. Counted up
    /// to 100,000.
    pub reaped_chunks: u64,
    /// Running backups. Each keeps its chunks from being collected.
    pub holds: u64,
    pub trashed_shards: u64,
    pub garbage_bytes: u64,
    pub compacted_bytes: u64,
    pub nodes: Vec<NodeGarbage>,
    /// Unreachable nodes, which are not included in the totals.
    pub silent_node_ids: Vec<u64>,
}

/// A join token that can still admit a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct OpenJoinToken {
    /// Identifies the token without revealing it.
    pub id: String,
    pub expires_at: crate::Time,
    /// The number of nodes that it still admits.
    pub uses_left: u32,
    /// The address of the administrator who created it. Null for a token from the command line.
    pub created_by: Option<String>,
}

/// The join tokens that can still admit a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct OpenJoinTokenList {
    pub join_tokens: Vec<OpenJoinToken>,
}
