//! Scenarios for the directed workloads, which no seed draws.

use node_base::NodeId;

use super::fault_free;
use crate::fault::{Plan, PlannedFault};
use crate::options::{Directed, Network, Options, Rates, Seed, Workload};
use crate::run::Run;

const FAST: Network = Network { delay_us_max: 3_000, client_delay_us_max: 1_000, client_loss: 0.0 };

/// Only this workload runs, and nothing fails.
pub(crate) fn alone(seed: Seed, nodes: u64, directed: Directed) -> Options {
    let workload =
        Workload { directed: Some(directed), pause_ms_max: 4_000, ..Workload::default() };
    Options { workload, network: FAST, expires: false, ..fault_free(seed, nodes, 15_000) }
}

/// Three nodes crash and lose each other, and some connections of the clients break.
pub(super) fn with_faults(directed: Directed) -> Vec<Run> {
    let run = |seed| {
        let faults =
            Rates { crash_ms: Some(8_000), partition_ms: Some(10_000), ..Rates::default() };
        let network = Network { client_loss: 0.02, ..FAST };
        Run::of(Options { faults, network, ..alone(Seed(seed), 3, directed) })
    };
    (1..=3).map(run).collect()
}

/// Two of five voters are cut off. In one of three seeds in a row, the leader is among them.
pub(crate) fn split_reads(seed: Seed) -> Run {
    let (minority, majority) = match seed.0 % 3 {
        1 => ([1, 2], [3, 4, 5]),
        2 => ([3, 4], [1, 2, 5]),
        _ => ([1, 5], [2, 3, 4]),
    };
    let sides = [minority.map(NodeId).to_vec(), majority.map(NodeId).to_vec()];
    let plan = Plan(vec![PlannedFault::partition(0, sides, 5_000, 20_000)]);
    let mut options = Options { length_ms: 27_000, ..alone(seed, 5, Directed::SplitReads) };
    options.workload.pause_ms_max = 1_000;
    Run { plan, ..Run::of(options) }
}
