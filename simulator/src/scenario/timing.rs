//! Regression scenarios in which a node is up, but paused or has a skewed clock.

use node_base::NodeId;

use super::{fault_free, files_only};
use crate::fault::{Plan, PlannedFault};
use crate::options::Seed;
use crate::run::Run;

/// Applies the fault to each of three nodes in a separate run, to cover the leader too.
fn for_each_node(length_ms: u64, fault: fn(NodeId) -> PlannedFault) -> Vec<Run> {
    let run = |number| {
        let plan = Plan(vec![fault(NodeId(number))]);
        Run { plan, ..Run::of(fault_free(Seed(number), 3, length_ms)) }
    };
    (1..=3).map(run).collect()
}

/// The node resumes with outdated state, and must not serve stale reads.
pub(super) fn long_pause() -> Vec<Run> {
    for_each_node(100_000, |node| PlannedFault::pause(0, node, 4_000, 90_000))
}

/// The others reject its messages, so that nothing expires by its clock.
pub(super) fn clock_far_ahead() -> Vec<Run> {
    for_each_node(25_000, |node| PlannedFault::clock(0, node, (4_000, 12_000), 7_200_000))
}

/// Found by seed 10.2003723: other nodes rejected this node's tokens until their clocks caught up.
pub(super) fn sign_in_with_clock_ahead() -> Vec<Run> {
    // Clients sign in on node 1 first.
    let plan = Plan(vec![PlannedFault::clock(0, NodeId(1), (0, 20_000), 480_000)]);
    vec![Run { plan, ..Run::of(fault_free(Seed(1), 3, 20_000)) }]
}

/// Found by seed 24.348: log time stood still after the clock was corrected, so the claim of a scan
/// did not end, and others could not download the file.
pub(crate) fn scans_after_clock_ahead(seed: Seed) -> Run {
    let mut options = files_only(seed, 1, 20_000);
    options.workload.antivirus = true;
    (options.workload.uploaders, options.workload.pause_ms_max) = (1, 500);
    options.workload.file_bytes_max = 10_000;
    let plan = Plan(vec![PlannedFault::clock(0, NodeId(1), (2_000, 2_000), 600_000)]);
    Run { plan, ..Run::of(options) }
}
