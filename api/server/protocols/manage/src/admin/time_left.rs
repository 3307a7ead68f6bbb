//! The time until redundancy is restored, for the backlogs that the status lists as problems.

use api_ops::time_left::{Backlog, Estimate};
use api_types::v1::console::TimeLeft;
use node_base::NodeId;

use super::cluster::ClusterLine;
use super::health::weak_chunks;
use crate::state::ApiState;

pub(super) fn estimate(state: &ApiState, cluster: &ClusterLine) -> Option<TimeLeft> {
    let rebuilding = cluster.nodes.iter().filter_map(|line| {
        Some((Backlog::Rebuilding(NodeId(line.node)), line.shown.drives.as_ref()?.shards_to_repair))
    });
    let reencoding = (Backlog::Reencoding, weak_chunks(cluster).min(cluster.reencodable_chunks));
    Some(match state.ops.estimate_time_left(rebuilding.chain([reencoding]))? {
        Estimate::Seconds(seconds) => TimeLeft::about(seconds),
        Estimate::Stalled => TimeLeft::stalled(),
    })
}
