//! Regression scenarios in which a Raft voter leaves the cluster.

use node_base::NodeId;

use super::files_only;
use crate::fault::{Plan, PlannedFault};
use crate::options::{Leave, Members, Network, Options, Seed};
use crate::run::Run;

const SLOW: Network =
    Network { delay_us_max: 20_000, client_delay_us_max: 1_000, client_loss: 0.0 };

/// Found by seed 3.892: with one of three nodes demoted, the cluster has a single voter. The others
/// rejected its messages once its removal was requested, and so lost their quorum.
pub(super) fn remove_only_voter() -> Vec<Run> {
    let run = |seed| {
        let plan = Plan(vec![
            PlannedFault::demotion(0, NodeId(1), 3_000, 12_000),
            PlannedFault::removal(1, NodeId(2), 8_000),
        ]);
        Run { plan, ..Run::of(files_only(Seed(seed), 3, 15_000)) }
    };
    (1..=4).map(run).collect()
}

/// Found by seed 10.13018107: the only voter crashed between its removal and the change of voters.
/// As a removed node it exited at every start, so no leader could be elected.
pub(super) fn crash_during_removal() -> Vec<Run> {
    let run = |seed| {
        let plan = Plan(vec![
            PlannedFault::demotion(0, NodeId(1), 3_000, 12_000),
            PlannedFault::removal(1, NodeId(2), 8_000),
            PlannedFault::crash(2, NodeId(2), 8_060 + 20 * seed, 500),
        ]);
        // On a fast network, the change of voters could finish before the node exits.
        Run { plan, ..Run::of(Options { network: SLOW, ..files_only(Seed(seed), 3, 15_000) }) }
    };
    (1..=6).map(run).collect()
}

/// Found by seed 10.14019211: the simulator destroyed the bootstrap node during the joint consensus
/// that adds the other voters. Raft tolerates that loss only once the change is committed. These
/// runs try times on both sides of the commit.
pub(super) fn lose_bootstrap_node() -> Vec<Run> {
    let run = |at_ms| {
        let members = Members { joiners: 0, leave: Some(Leave::Replaced) };
        let options = Options { network: SLOW, members, ..files_only(Seed(1), 3, 3_000) };
        let lost = PlannedFault::replacement(0, NodeId(1), options.successor(), at_ms);
        Run { plan: Plan(vec![lost]), ..Run::of(options) }
    };
    (300..=450).step_by(10).map(run).collect()
}
