//! Counts the node and zone failures that the quorum survives.

use std::collections::BTreeMap;

use api_ops::problems::ProblemKind;
use api_types::v1::cluster::{Node, NodeRole, NodeState};
use api_types::v1::console::HealthProblem;

use super::{kind_of, nodes};
use crate::admin::cluster::ClusterLine;

fn is_voter(node: &Node) -> bool {
    matches!(node.role, NodeRole::Leader | NodeRole::Voter)
}

/// The number of voters, and of those that are up.
pub(super) fn voters(cluster: &ClusterLine) -> (u64, u64) {
    let votes = |node: &&Node| is_voter(node);
    let up = nodes(cluster).filter(votes).filter(|node| node.state == NodeState::Up);
    (nodes(cluster).filter(votes).count() as u64, up.count() as u64)
}

/// Returns the zone without whose voters there is no quorum, if the cluster has other zones.
pub(super) fn majority_zone(cluster: &ClusterLine) -> Option<&str> {
    let all = || nodes(cluster).filter(|node| is_voter(node));
    let has_majority =
        |zone: &&str| all().filter(|node| node.zone == *zone).count() * 2 > all().count();
    let zone = all().map(|node| node.zone.as_str()).find(has_majority)?;
    nodes(cluster).any(|node| node.zone != zone).then_some(zone)
}

/// The voters that a quorum can rely on.
pub(super) struct Votes<'a> {
    reliable: Vec<&'a Node>,
    quorum: usize,
}

impl<'a> Votes<'a> {
    /// A voter that cannot store metadata responds, but cannot be relied on.
    pub(super) fn count(cluster: &'a ClusterLine, problems: &[HealthProblem]) -> Self {
        let kinds = [ProblemKind::MetadataFull, ProblemKind::MetadataDeleted];
        let cannot_store = |node: &Node| {
            problems.iter().any(|it| it.node == Some(node.id) && kinds.contains(&kind_of(it)))
        };
        let mut reliable: Vec<&Node> = nodes(cluster).filter(|node| is_voter(node)).collect();
        let quorum = reliable.len() / 2 + 1;
        reliable.retain(|node| node.state == NodeState::Up && !cannot_store(node));
        Self { reliable, quorum }
    }

    pub(super) fn spare_nodes(&self) -> u64 {
        self.reliable.len().saturating_sub(self.quorum) as u64
    }

    /// Assumes that the zones with the most votes fail first.
    pub(super) fn spare_zones(&self) -> u64 {
        let mut zones: BTreeMap<&str, u64> = BTreeMap::new();
        self.reliable.iter().for_each(|node| *zones.entry(&node.zone).or_default() += 1);
        let mut sizes: Vec<u64> = zones.into_values().collect();
        sizes.sort_unstable_by(|a, b| b.cmp(a));
        let is_survived =
            |failed: &usize| sizes[..*failed].iter().sum::<u64>() <= self.spare_nodes();
        (1..=sizes.len()).take_while(is_survived).count() as u64
    }

    pub(super) fn has_quorum_without(&self, stopped: &[u64]) -> bool {
        self.reliable.iter().filter(|node| !stopped.contains(&node.id)).count() >= self.quorum
    }
}
