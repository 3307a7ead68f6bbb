//! Regression scenarios for abandoned write leases. A node's lease protects its uncommitted shards
//! from garbage collection, so a lease that is never closed leaks them.

use node_base::NodeId;

use super::files_only;
use crate::fault::{Plan, PlannedFault};
use crate::options::{Options, Seed, Tuning, Workload};
use crate::run::Run;

/// Nodes replace their leases every second, under many uploads.
fn with_short_leases(seed: u64) -> Options {
    let base = files_only(Seed(seed), 3, 20_000);
    Options {
        tuning: Tuning {
            lease_seconds: 1,
            round_ms: 200,
            orphan_seconds: 5,
            trash_seconds: 1,
            ..base.tuning.clone()
        },
        workload: Workload { uploaders: 3, pause_ms_max: 800, ..base.workload.clone() },
        ..base
    }
}

/// Found by seeds 2.3 and 2.41: a restart closed only the node's newest lease, and not older ones
/// that were waiting for writes in flight.
pub(super) fn after_restart() -> Vec<Run> {
    let run = |seed| {
        let crash = |number, at_ms| PlannedFault::crash(number, NodeId(2), at_ms, 500);
        let plan = Plan((0..6).map(|n| crash(n, 3_000 + 2_500 * n as u64)).collect());
        Run { plan, ..Run::of(with_short_leases(seed)) }
    };
    (1..=4).map(run).collect()
}

/// Found by seeds 2.63 and 2.19: the same leak after a node's removal.
pub(super) fn after_removal() -> Vec<Run> {
    let run = |seed| {
        let plan = Plan(vec![PlannedFault::removal(0, NodeId(3), 8_000)]);
        Run { plan, ..Run::of(with_short_leases(seed)) }
    };
    (1..=4).map(run).collect()
}
