//! Decides whether a node or a zone may be stopped now: the quorum must remain, and every file must
//! stay readable.

use api_http::error::ApiError;
use api_ops::problems::ProblemKind;
use api_types::v1::cluster::Node;
use axum::Json;
use node_base::NodeId;
use serde::{Deserialize, Serialize};

use super::tolerance::spare_by_profiles;
use super::votes::Votes;
use super::{assess, kind_of, nodes};
use crate::admin::cluster::ClusterLine;
use crate::admin::status::{Status, status};
use crate::state::ApiState;

/// While one of these lasts, it is unknown what a node holds, or whether it would start again.
const BLOCKING: [ProblemKind; 4] = [
    ProblemKind::NoLeader,
    ProblemKind::ChunksLost,
    ProblemKind::ContentUnchecked,
    ProblemKind::KeyUnavailable,
];

/// Names the nodes that stop together. If it names none, it means the node that responds.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct StopRequest {
    pub nodes: Vec<u64>,
    pub zone: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StopVerdict {
    pub nodes: Vec<u64>,
    pub may_stop: bool,
    /// Empty if they may stop.
    pub reasons: Vec<String>,
}

/// The caller checks the authority.
pub(crate) async fn may_stop(
    state: &ApiState,
    request: &StopRequest,
) -> Result<Json<StopVerdict>, ApiError> {
    let Json(status) = Box::pin(status(state)).await?;
    let stopped = select(&status, request)?;
    let absent = with_faulty_nodes(&status.cluster, &stopped);
    let absent_ids: Vec<NodeId> = absent.iter().copied().map(NodeId).collect();
    let members = Box::pin(state.ops.cluster().cluster_status()).await?;
    let report = Box::pin(state.ops.layout().report_without(&members, &absent_ids)).await?;

    let (cluster, problems) = (&status.cluster, assess(&status, "").problems);
    let blocking = problems.iter().filter(|problem| BLOCKING.contains(&kind_of(problem)));
    let mut reasons: Vec<String> = blocking.map(|problem| problem.message.clone()).collect();
    if !Votes::count(cluster, &problems).has_quorum_without(&stopped) {
        reasons.push("the other nodes have no quorum".to_owned());
    }
    // A node that has not reported may know of chunks that only the stopped nodes can provide.
    let has_reported = |node: &Node| {
        !node.is_needed || node.drives.is_none() || report.nodes.contains_key(&NodeId(node.id))
    };
    if spare_by_profiles(cluster, &absent).is_none() || report.tolerance_limit.is_none() {
        reasons.push("some files could become unreadable".to_owned());
    } else if !cluster.placement.is_counted || !nodes(cluster).all(has_reported) {
        reasons.push("the nodes have not finished counting their shards".to_owned());
    }
    Ok(Json(StopVerdict { nodes: stopped, may_stop: reasons.is_empty(), reasons }))
}

fn select(status: &Status, request: &StopRequest) -> Result<Vec<u64>, ApiError> {
    let all = || nodes(&status.cluster);
    if let Some(id) = request.nodes.iter().find(|id| all().all(|node| node.id != **id)) {
        return Err(ApiError::invalid("body", &["nodes"], format!("There is no node {id}.")));
    }
    if let Some(zone) = request.zone.as_ref().filter(|zone| all().all(|node| node.zone != **zone)) {
        return Err(ApiError::invalid("body", &["zone"], format!("No node is in zone {zone}.")));
    }
    let is_named = |node: &&Node| {
        request.nodes.contains(&node.id) || request.zone.as_ref() == Some(&node.zone)
    };
    let named: Vec<u64> = all().filter(is_named).map(|node| node.id).collect();
    Ok(if named.is_empty() { vec![status.node] } else { named })
}

/// Adds the nodes with shards on a drive that cannot be relied on.
fn with_faulty_nodes(cluster: &ClusterLine, stopped: &[u64]) -> Vec<u64> {
    let faulty = cluster.storage.drives.iter().filter(|drive| {
        matches!(drive.state.as_str(), "hung" | "missing" | "failing")
            && matches!(drive.usage.as_str(), "active" | "draining")
    });
    faulty.map(|drive| drive.node_id).chain(stopped.iter().copied()).collect()
}
