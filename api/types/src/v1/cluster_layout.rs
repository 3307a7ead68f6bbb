//! The cluster's drives, and changes of its layout.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A data directory of a node. The sizes are null if the drive or its node does not respond.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ClusterDrive {
    /// Null for a drive that has never been opened.
    pub id: Option<String>,
    pub node_id: u64,
    /// Null if the node has not reported it.
    pub path: Option<String>,
    /// `healthy`, `full`, `failing`, `hung`, `missing`, or `unknown` without a report. Later
    /// versions may add states.
    pub state: String,
    /// `active`, `draining`, `drained`, `staged` or `unused`. Later versions may add values.
    pub usage: String,
    /// The size of the file system.
    pub total_bytes: Option<u64>,
    pub free_bytes: Option<u64>,
    /// Shards that are in use.
    pub live_bytes: Option<u64>,
    /// Deleted and replaced shards, whose space will come back.
    pub retired_bytes: Option<u64>,
}

/// All drives, ordered by node and path.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct ClusterDriveList {
    pub drives: Vec<ClusterDrive>,
    /// The content that the active drives can hold with full redundancy, after compression and
    /// deduplication. Null if one of them has no report.
    pub usable_bytes: Option<u64>,
    /// The part of it that is free or retired.
    pub usable_free_bytes: Option<u64>,
    /// New nodes, drives or zones wait until a layout change applies them.
    pub is_staged: bool,
}

/// Changes that make one new layout, so that content is rewritten once.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
#[serde(default, deny_unknown_fields)]
pub struct LayoutChange {
    pub drain_nodes: Vec<u64>,
    /// Nodes that are to store shards and may vote. This cancels their drain.
    pub promote_nodes: Vec<u64>,
    /// Nodes that are to store shards without a vote.
    pub demote_nodes: Vec<u64>,
    pub drain_drives: Vec<String>,
    /// Drained drives that are to store shards again.
    pub resume_drives: Vec<String>,
    /// Includes the staged nodes, drives and zones, and ends staging.
    pub apply_staged: bool,
    /// Confirms a change after which the cluster tolerates fewer failures.
    pub accept_lower_tolerance: bool,
    /// Applies a change that does not fit. Uploads may then fail.
    pub force: bool,
}

/// A node's space before and after a layout change.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct NodeSpacePreview {
    pub node_id: u64,
    pub bytes_before: u64,
    pub bytes_after: u64,
    /// The space for shards on its active drives afterwards. Null if it does not respond.
    pub capacity_bytes: Option<u64>,
    /// False if it would grow beyond that space.
    pub fits: bool,
}

/// The estimated effect of a layout change.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct LayoutPreview {
    /// The erasure coding profile, such as `2+1`.
    pub profile_before: String,
    pub profile_after: String,
    /// Shards that are moved or re-encoded.
    pub bytes_to_write: u64,
    /// What the three tolerances count: `node`, or `drive` on a single node.
    pub tolerance_unit: String,
    /// The failures that fully redundant content survives.
    pub tolerance_before: u64,
    pub tolerance_during: u64,
    pub tolerance_after: u64,
    /// The node failures that leave a quorum.
    pub quorum_tolerance_before: u64,
    pub quorum_tolerance_after: u64,
    /// The change needs `accept_lower_tolerance`.
    pub lowers_tolerance: bool,
    pub nodes: Vec<NodeSpacePreview>,
}
