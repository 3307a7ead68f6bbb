//! The cluster's nodes, and the errors of membership changes.

use std::collections::BTreeMap;

use api_http::error::ApiError;
use api_ops::OpError;
use api_ops::meta::Refusal;
use api_ops::meta::table::cluster::DesiredRole;
use api_types::v1::cluster::{GarbageStatus, Node};
use api_types::v1::cluster_layout::ClusterDriveList;
use node_base::NodeId;
use serde::{Deserialize, Serialize};

use super::cluster_layout::drive_list;
use crate::present;
use crate::state::ApiState;

/// A node of the cluster, as the public API shows it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeLine {
    pub node: u64,
    /// It was added to the layout since the last completed rebalancing.
    #[serde(default)]
    pub is_new: bool,
    /// It has less free space than `upkeep.free_percent`, so re-encoding waits.
    #[serde(default)]
    pub is_too_full: bool,
    /// The zone under which its shards are placed. It differs from the node's setting while that
    /// change is staged.
    #[serde(default)]
    pub layout_zone: Option<String>,
    #[serde(flatten)]
    pub shown: Node,
}

/// The cluster, as this node sees it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterLine {
    pub nodes: Vec<NodeLine>,
    /// The active feature level.
    pub level: u32,
    /// The newest layout's epoch. `maps` counts the active layouts: several while rebalancing.
    pub epoch: u64,
    pub maps: u64,
    /// The erasure profile for new chunks, such as `2+1`.
    pub profile: Option<String>,
    /// The number of chunks with each profile.
    pub chunks: BTreeMap<String, u64>,
    pub chunks_to_recode: u64,
    /// Those of them that are not lost.
    #[serde(default)]
    pub reencodable_chunks: u64,
    /// The limit per node, in bytes per second.
    pub repair_rate: Option<u64>,
    pub lost_chunks: u64,
    /// Chunks may have been lost, and not all referenced ones have been checked since.
    #[serde(default)]
    pub is_content_check_pending: bool,
    pub garbage: GarbageStatus,
    #[serde(default)]
    pub storage: ClusterDriveList,
    pub placement: PlacementLine,
}

/// The tolerance according to where the shards are.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlacementLine {
    /// The further failures that chunks with irregular placement survive: 255 if there are no such
    /// chunks, and `None` if one is unreadable.
    pub tolerance_limit: Option<u64>,
    /// Every responding node has counted its shards since the last restart or layout change.
    pub is_counted: bool,
    /// The chunks with parity whose shards are all in one failure domain.
    #[serde(default)]
    pub single_copy_chunks: u64,
}

pub(super) async fn overview(state: &ApiState) -> Result<ClusterLine, ApiError> {
    let status = state.ops.cluster().cluster_status().await?;
    let last = state.ops.raft_status().last_entry;
    let layout_zone = |node: NodeId| {
        let mut drives = status.layouts.iter().rev().flat_map(|layout| &layout.drives);
        drives.find(|drive| drive.node == node).map(|drive| drive.zone.clone())
    };
    let nodes = present::cluster::members(&status).map(|node| NodeLine {
        node: node.row.id.0,
        is_new: status.is_new(node.row.id),
        is_too_full: node.is_too_full,
        layout_zone: layout_zone(node.row.id),
        shown: present::cluster::node(node, last),
    });
    let nodes = nodes.collect();
    let (epoch, garbage) = (status.epoch(), present::cluster::garbage(&status));
    let report = Box::pin(state.ops.layout().report(&status)).await?;
    let placement = PlacementLine {
        tolerance_limit: report.tolerance_limit.map(|failures| failures as u64),
        is_counted: report.is_counted,
        single_copy_chunks: report.single_copy_chunks,
    };
    let (_, reencodable_chunks) = Box::pin(state.ops.coding()).await?;
    let coded = status.coded.iter();
    Ok(ClusterLine {
        nodes,
        level: status.level,
        epoch,
        maps: status.layouts.len() as u64,
        profile: status.profile.map(|profile| profile.to_string()),
        chunks: coded.map(|(profile, count)| (profile.to_string(), *count)).collect(),
        chunks_to_recode: status.chunks_to_recode,
        reencodable_chunks,
        repair_rate: status.repair_rate,
        lost_chunks: status.lost_chunks(),
        is_content_check_pending: status.collecting.is_check_pending,
        garbage,
        storage: drive_list(&status, &report),
        placement,
    })
}

/// Explains why a node cannot be demoted, drained or removed yet, and what to do. Any other error
/// is returned as it is.
pub(crate) async fn explain_role_error(
    state: &ApiState,
    node: NodeId,
    error: OpError,
) -> Result<String, ApiError> {
    let OpError::Refused(Refusal::Invalid { field, .. }) = &error else { return Err(error.into()) };
    if *field == ["seat"] {
        return Ok(format!(
            "Node {node} is the only node that may vote. Add or promote another node first."
        ));
    }
    let status = state.ops.cluster().cluster_status().await?;
    let Some(found) = status.nodes.iter().find(|found| found.row.id == node) else {
        return Err(error.into());
    };
    let reason = if found.row.is_out {
        let left = match present::cluster::repair(&status).shards_to_repair {
            0 => "the repair scan has not finished".to_owned(),
            shards => format!("shards left: {shards}"),
        };
        format!("Node {node}'s data is still being rebuilt ({left}). Try again later")
    } else if !found.is_up {
        format!(
            "Node {node} is down, and its data is rebuilt only once it is marked out \
             (raft.out_after_ms). Try again after that, or run `scaidrived drain {node}`"
        )
    } else if found.row.desired_role == DesiredRole::Drains {
        format!(
            "Node {node} is still draining. Try again when `scaidrived status` shows it as drained"
        )
    } else {
        format!("Node {node} still holds needed data. Run `scaidrived drain {node}` first")
    };
    Ok(format!("{reason}; forcing the removal may lose data."))
}
