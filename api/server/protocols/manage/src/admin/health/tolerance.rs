//! Counts the failures that the stored chunks survive, from a node's status.

use std::collections::BTreeSet;

use api_ops::problems::{ProblemKind, UNCOUNTED_PACK};
use api_types::v1::cluster::{Node, NodeState};
use api_types::v1::console::HealthProblem;

use super::{kind_of, nodes, sum};
use crate::admin::cluster::ClusterLine;

/// An erasure-coding profile, parsed from a name such as `2+1`.
#[derive(Clone, Copy)]
pub(super) struct Profile {
    data: u64,
    pub(super) parity: u64,
}

impl Profile {
    pub(super) fn parse(name: &str) -> Option<Self> {
        let (data, parity) = name.split_once('+')?;
        Some(Self { data: data.parse().ok()?, parity: parity.parse().ok()? })
    }

    /// How many of `domains` failure domains can fail when a chunk already lacks `missing` shards.
    /// Shards are spread evenly, so with few domains one failure takes several of them.
    fn survives(self, domains: u64, missing: u64) -> u64 {
        let (shards, domains) = (self.data + self.parity, domains.max(1));
        let lost = |failed: u64| failed * (shards / domains) + failed.min(shards % domains);
        (1..domains).take_while(|failed| lost(*failed) + missing <= self.parity).count() as u64
    }
}

/// Chunks that wait to be re-encoded and have less parity than new chunks.
pub fn weak_chunks(cluster: &ClusterLine) -> u64 {
    let parity = |name: &str| Profile::parse(name).map(|profile| profile.parity);
    let mut wanted = cluster.profile.as_deref().and_then(parity);
    let in_state = |state| nodes(cluster).filter(|node| node.state == state).count();
    // A dead node beside its replacement widens the profile, but no chunk is re-encoded for that.
    if cluster.maps > 1 && in_state(NodeState::Down) > 0 {
        let survivors = node_base::Profile::for_domains(in_state(NodeState::Up));
        wanted = wanted.min(Some(u64::from(survivors.parity)));
    }
    let weak = cluster.chunks.iter().filter(|(name, _)| parity(name) < wanted);
    weak.map(|(_, chunks)| *chunks).sum::<u64>().min(cluster.chunks_to_recode)
}

/// How many more failure domains can fail without making a chunk unreadable; `None` if some may be
/// unreadable now. Domains are zones if there are several, else nodes, else drives.
///
/// The profiles give the figure for chunks whose shards are in place. The nodes count the others.
pub(super) fn spare_domains(cluster: &ClusterLine) -> Option<u64> {
    let spare = spare_by_profiles(cluster, &[]).min(cluster.placement.tolerance_limit);
    spare.filter(|_| cluster.lost_chunks == 0)
}

/// Returns the nodes that hold needed shards, each with its zone in the layout.
fn holders(cluster: &ClusterLine) -> Vec<(&Node, &String)> {
    let lines = cluster.nodes.iter().filter(|line| line.shown.is_needed);
    lines.map(|line| (&line.shown, line.layout_zone.as_ref().unwrap_or(&line.shown.zone))).collect()
}

/// Returns the profiles of the stored chunks, and that of new ones.
fn profiles(cluster: &ClusterLine) -> impl Iterator<Item = Profile> {
    let stored = cluster.chunks.iter().filter(|(_, chunks)| **chunks > 0).map(|(name, _)| name);
    stored.chain(&cluster.profile).filter_map(|name| Profile::parse(name))
}

/// Whether the newest layout spreads shards over zones. A zone that is drained does not count.
pub(super) fn spreads_over_zones(cluster: &ClusterLine) -> bool {
    let is_active = |node: &Node| {
        let mut drives =
            cluster.storage.drives.iter().filter(|it| it.node_id == node.id).peekable();
        drives.peek().is_none() || drives.any(|drive| drive.usage == "active")
    };
    let active = holders(cluster).into_iter().filter(|(node, _)| is_active(node));
    active.map(|(_, zone)| zone).collect::<BTreeSet<_>>().len() > 1
}

/// Whether the failure domains are the zones that the nodes are in now. A staged zone is none.
pub(super) fn are_zones_domains(cluster: &ClusterLine) -> bool {
    spreads_over_zones(cluster) && holders(cluster).iter().all(|(node, zone)| node.zone == **zone)
}

/// Counts the chunks that are in only one failure domain, although the cluster has several.
pub(super) fn single_copies(cluster: &ClusterLine) -> u64 {
    let (out, others): (Vec<_>, Vec<_>) = nodes(cluster).partition(|it| it.state == NodeState::Out);
    if !out.is_empty() && others.len() == 1 {
        // The layout has only this node, so its drives count as separate domains.
        return cluster.chunks.values().sum();
    }
    let has_parity = |name: &str| Profile::parse(name).is_some_and(|profile| profile.parity > 0);
    let wants_parity = cluster.profile.as_deref().is_some_and(has_parity);
    let unprotected = cluster.chunks.iter().filter(|(name, _)| wants_parity && !has_parity(name));
    unprotected.map(|(_, chunks)| *chunks).sum::<u64>() + cluster.placement.single_copy_chunks
}

/// The figure of [`spare_domains`] for chunks whose shards are in place, if these nodes stop.
pub(super) fn spare_by_profiles(cluster: &ClusterLine, stopped: &[u64]) -> Option<u64> {
    let holders = holders(cluster);
    let by_zone = spreads_over_zones(cluster);
    let domains = |counts: &dyn Fn(&Node) -> bool| {
        let nodes = holders.iter().filter(|(node, _)| counts(node));
        let domains = nodes.map(|(node, zone)| (zone, if by_zone { 0 } else { node.id }));
        domains.collect::<BTreeSet<_>>().len() as u64
    };
    let all = match holders[..] {
        [(only, _)] => only.drives.as_ref().map_or(1, |drives| drives.drives),
        _ => domains(&|_| true),
    };
    let lacks = |shards: &usize| {
        sum(cluster, |drives| drives.lacking_chunks.get(shards - 1).copied().unwrap_or(0)) > 0
    };
    let is_damaged = sum(cluster, |drives| drives.rotten_shards + drives.shards_to_repair) > 0;
    let missing = (1..=4).rfind(lacks).map_or(u64::from(is_damaged), |shards| shards as u64);
    // The scan counts the shards of a node that is out as missing: they must not count twice.
    // After a change of the layout, such as a replacement, that holds for any unreachable node.
    let counted = match cluster.maps {
        0 | 1 => domains(&|node| node.state == NodeState::Out),
        _ => domains(&|node| node.state == NodeState::Out || node.drives.is_none()),
    };
    let is_corrupt = sum(cluster, |drives| drives.rotten_shards) > 0;
    let missing = missing.saturating_sub(counted).max(u64::from(is_corrupt));
    let tolerated = profiles(cluster).map(|it| it.survives(all, missing)).min().unwrap_or(0);
    tolerated.checked_sub(domains(&|node| node.drives.is_none() || stopped.contains(&node.id)))
}

/// Whether an unfinished check is the only reason to doubt that all files are readable: it concerns
/// no more nodes than every profile tolerates.
pub(super) fn awaits_only_checks(cluster: &ClusterLine, problems: &[HealthProblem]) -> bool {
    let unchecked = problems.iter().filter(|it| kind_of(it) == ProblemKind::ContentUnchecked);
    let absent = nodes(cluster).filter(|node| is_absent_holder(node)).map(|node| node.id);
    let missing = cluster.storage.drives.iter().filter(|drive| drive.state == "missing");
    let unavailable = absent.chain(missing.map(|drive| drive.node_id)).map(Some);
    // `None` stands for the check of the entire cluster, which follows a sign of loss.
    let mut affected: BTreeSet<_> = unchecked.map(|it| it.node).chain(unavailable).collect();
    for problem in problems.iter().filter(|problem| problem.message.ends_with(UNCOUNTED_PACK)) {
        affected.remove(&None);
        affected.insert(problem.node);
    }
    // A node that has just started has counted shards before it could reach its peers.
    let is_recounting = !cluster.placement.is_counted && !nodes(cluster).any(is_absent_holder);
    cluster.nodes.len() > 1
        && !affected.contains(&None)
        && profiles(cluster).all(|profile| profile.parity >= affected.len() as u64)
        && spare_by_profiles(cluster, &[]).is_some()
        && (cluster.placement.tolerance_limit.is_some() || is_recounting)
}

/// Whether some nodes wait with a new zone, while others still have the layout's only one.
pub(super) fn has_partial_zones(cluster: &ClusterLine) -> bool {
    let holders = holders(cluster);
    let changed = holders.iter().filter(|(node, zone)| node.zone != **zone).count();
    holders.iter().all(|(_, zone)| *zone == holders[0].1) && (1..holders.len()).contains(&changed)
}

/// With two failure domains, a write that one could not store is acknowledged without redundancy,
/// and only the other one knows.
pub(super) fn has_one_domain_left(cluster: &ClusterLine) -> bool {
    let holders = holders(cluster);
    let zones = holders.iter().map(|(_, zone)| zone).collect::<BTreeSet<_>>().len();
    (zones == 2 || holders.len() == 2) && nodes(cluster).any(is_absent_holder)
}

/// Counts the nodes, or the drives of a single node, with shards on a drive in one of these states.
pub(super) fn domains_with(cluster: &ClusterLine, states: &[&str]) -> u64 {
    let drives = cluster.storage.drives.iter().filter(|it| states.contains(&it.state.as_str()));
    let used = drives.filter(|it| matches!(it.usage.as_str(), "active" | "draining"));
    let domains = used.map(|it| (it.node_id, (cluster.nodes.len() == 1).then_some(&it.id)));
    domains.collect::<BTreeSet<_>>().len() as u64
}

pub(super) fn is_absent_holder(node: &Node) -> bool {
    node.is_needed && node.drives.is_none()
}
