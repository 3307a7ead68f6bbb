//! Membership changes in a fault plan: nodes join, or are demoted, drained, removed, replaced or
//! upgraded. An upgrade raises the newest feature level (format version) that a node supports.
//!
//! The node that leaves is always the one whose drives may be damaged, because an acknowledged
//! write tolerates the loss of only one node.

use std::fmt;

use node_base::{LEVELS, NodeId};
use raft_meta::table::cluster::DesiredRole;
use simulator_world::Chance;

use super::{Span, damage};
use crate::cluster::{Cluster, NEXT_LEVELS};
use crate::options::{Leave, Options};

#[derive(Clone, PartialEq, Debug)]
pub(crate) enum Membership {
    Join { node: NodeId },
    Upgrade { node: NodeId, level: u32 },
    Demote { node: NodeId },
    Remove { node: NodeId },
    Drain { node: NodeId },
    Replace { node: NodeId, by: NodeId },
}

impl fmt::Display for Membership {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Join { node } => write!(f, "node {node} joins"),
            Self::Upgrade { node, level } => {
                write!(f, "node {node} stops and is upgraded to level {level}")
            }
            Self::Demote { node } => write!(f, "node {node} may not vote"),
            Self::Remove { node } => write!(f, "node {node} is removed"),
            Self::Drain { node } => write!(f, "node {node} is drained, and removed then"),
            Self::Replace { node, by } => {
                write!(f, "node {node} is lost with its drives, and node {by} takes its place")
            }
        }
    }
}

pub(super) fn draw(options: &Options) -> Vec<Span<Membership>> {
    let chance = Chance::new(options.seed, "upgrades");
    let mut spans = if options.starts_at_old_level() {
        draw_rolling_upgrade(options, &chance)
    } else {
        super::draw(options, &chance, options.faults.upgrade_ms, 4_000, |chance| {
            Membership::Upgrade {
                node: super::pick_node(options, chance),
                level: NEXT_LEVELS.newest,
            }
        })
    };
    let chance = Chance::new(options.seed, "joins");
    let at = || chance.range(0..options.length_ms);
    for joiner in 1..=options.members.joiners {
        let fault = Membership::Join { node: NodeId(options.nodes + joiner) };
        spans.push(Span { at_ms: at(), for_ms: 1, fault });
    }
    let leave = options.members.leave;
    // The quorum needs all other voters when one is destroyed.
    let may_demote = leave != Some(Leave::Replaced);
    let rate = options.faults.demotion_ms.filter(|_| may_demote);
    let chance = Chance::new(options.seed, "demotions");
    spans.extend(super::draw(options, &chance, rate, 20_000, |chance| Membership::Demote {
        node: super::pick_node(options, chance),
    }));
    let (node, _) = damage::victim(options);
    let fault = leave.map(|leave| match leave {
        Leave::Removed => Membership::Remove { node },
        Leave::Drained => Membership::Drain { node },
        Leave::Replaced => Membership::Replace { node, by: options.successor() },
    });
    let at_ms = Chance::new(options.seed, "leaving").range(0..options.length_ms);
    spans.extend(fault.map(|fault| Span { at_ms, for_ms: 1, fault }));
    spans
}

/// Upgrades every node to the newest level, one at a time, in the middle third of the run. Each
/// level on the way is either skipped or gets a pass of its own.
fn draw_rolling_upgrade(options: &Options, chance: &Chance) -> Vec<Span<Membership>> {
    let mut upgrades = Vec::new();
    let levels = options.level + 1..=LEVELS.newest;
    for level in levels.filter(|level| *level == LEVELS.newest || chance.happens(0.5)) {
        let mut nodes: Vec<NodeId> = (1..=options.node_id_max()).map(NodeId).collect();
        while !nodes.is_empty() {
            let node = nodes.swap_remove(chance.range(0..nodes.len() as u64) as usize);
            upgrades.push(Membership::Upgrade { node, level });
        }
    }
    let third_ms = options.length_ms / 3;
    let slot_ms = third_ms / upgrades.len() as u64;
    let span = |(slot, fault): (u64, Membership)| Span {
        at_ms: third_ms + slot * slot_ms,
        for_ms: 1 + chance.range(0..slot_ms / 2),
        fault,
    };
    (0..).zip(upgrades).map(span).collect()
}

impl Membership {
    /// Returns the node that leaves without moving its shards first.
    pub(super) const fn lost_node(&self) -> Option<NodeId> {
        match self {
            Self::Remove { node } | Self::Replace { node, .. } => Some(*node),
            Self::Join { .. } | Self::Upgrade { .. } | Self::Demote { .. } | Self::Drain { .. } => {
                None
            }
        }
    }

    pub(super) const fn stopped_node(&self) -> Option<NodeId> {
        match self {
            Self::Upgrade { node, .. } => Some(*node),
            Self::Join { .. }
            | Self::Demote { .. }
            | Self::Remove { .. }
            | Self::Drain { .. }
            | Self::Replace { .. } => None,
        }
    }

    pub(super) fn begin(&self, cluster: &Cluster) {
        match *self {
            Self::Join { node } => cluster.add_node(node),
            Self::Upgrade { node, level } => cluster.upgrade(node, level),
            Self::Demote { node } => cluster.request_role(node, DesiredRole::Learns),
            Self::Remove { node } => cluster.remove(node),
            Self::Drain { node } => cluster.drain(node),
            Self::Replace { node, by } => cluster.replace(node, by),
        }
    }

    pub(super) fn end(&self, cluster: &Cluster) {
        match *self {
            Self::Upgrade { node, .. } => cluster.allow_restart(node),
            Self::Demote { node } => cluster.request_role(node, DesiredRole::MayVote),
            // Joins and removals are not undone.
            Self::Join { .. } | Self::Remove { .. } | Self::Drain { .. } | Self::Replace { .. } => {
            }
        }
    }
}
