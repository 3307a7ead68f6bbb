//! The fault that stops a node and lets it restart later. A power loss drops, tears or reorders
//! unsynced writes. A process kill keeps them until the next power loss.

use std::fmt;

use node_base::NodeId;
use simulator_world::Chance;

use super::Span;
use crate::cluster::Cluster;
use crate::options::Options;

#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Crash {
    pub(super) node: NodeId,
    /// If set, the node stops in the middle of its I/O, after this many changes to its drives.
    pub(super) after_changes: Option<u64>,
    pub(super) is_kill: bool,
}

impl fmt::Display for Crash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let how = if self.is_kill { "is killed" } else { "crashes" };
        write!(f, "node {} {how}", self.node)?;
        match self.after_changes {
            None => Ok(()),
            Some(changes) => write!(f, " after {changes} changes to its drives"),
        }
    }
}

pub(super) fn draw(options: &Options) -> Vec<Span<Crash>> {
    let chance = Chance::new(options.seed, "crashes");
    let crash = |chance: &Chance| Crash {
        node: super::pick_node(options, chance),
        after_changes: chance.happens(0.5).then(|| chance.range(0..200)),
        is_kill: chance.happens(0.4),
    };
    let mut spans = super::draw(options, &chance, options.faults.crash_ms, 8_000, crash);
    spans.extend(draw_zone_outages(options));
    spans
}

/// All nodes of a zone lose power at once.
fn draw_zone_outages(options: &Options) -> Vec<Span<Crash>> {
    let chance = Chance::new(options.seed, "zone outages");
    let mean_ms = options.faults.crash_ms.filter(|_| options.zones.is_some()).map(|ms| ms * 2);
    let zone = |chance: &Chance| options.domain_of(super::pick_node(options, chance));
    let crashes = |Span { at_ms, for_ms, fault }: Span<Vec<NodeId>>| {
        fault.into_iter().map(move |node| Span { at_ms, for_ms, fault: Crash::of(node) })
    };
    super::draw(options, &chance, mean_ms, 12_000, zone).into_iter().flat_map(crashes).collect()
}

impl Crash {
    pub(super) const fn of(node: NodeId) -> Self {
        Self { node, after_changes: None, is_kill: false }
    }

    pub(super) fn begin(&self, cluster: &Cluster) {
        cluster.keep_down(self.node);
        match (self.after_changes, self.is_kill) {
            (None, false) => cluster.crash(self.node),
            (None, true) => cluster.kill(self.node),
            (Some(changes), false) => cluster.sim().crash_instead_of_change(self.node, changes),
            (Some(changes), true) => cluster.sim().kill_instead_of_change(self.node, changes),
        }
    }

    pub(super) fn end(&self, cluster: &Cluster) {
        // Cancels a scheduled crash that has not happened yet.
        cluster.sim().crash_instead_of_change(self.node, u64::MAX);
        cluster.allow_restart(self.node);
    }
}
