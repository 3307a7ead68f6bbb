//! Votes that go.

use node_base::NodeId;

use super::calm;
use crate::fault::{Plan, Planned};
use crate::options::{Leave, Members, Network, Options, Seed};
use crate::run::Run;

const SLOW: Network =
    Network { delay_us_max: 20_000, client_delay_us_max: 1_000, client_loss: 0.0 };

/// Found by seed 3.892: of three nodes one may not vote, so that one of the two others does, alone.
/// The others refused it from the moment it was to be removed, and could not agree without it.
pub(super) fn of_the_only_voter() -> Vec<Run> {
    let run = |seed| {
        let plan = Plan(vec![
            Planned::demotion(0, NodeId(1), 3_000, 12_000),
            Planned::removal(1, NodeId(2), 8_000),
        ]);
        Run { plan, ..Run::of(calm(Seed(seed), 3, 15_000)) }
    };
    (1..=4).map(run).collect()
}

/// Found by seed 10.13018107: the only voter went down between its removal and the handing on of
/// its vote. Its next start ended at once, as that of a removed node, and nobody could be elected.
pub(super) fn of_the_only_voter_that_crashes() -> Vec<Run> {
    let run = |seed| {
        let plan = Plan(vec![
            Planned::demotion(0, NodeId(1), 3_000, 12_000),
            Planned::removal(1, NodeId(2), 8_000),
            Planned::crash(2, NodeId(2), 8_060 + 20 * seed, 500),
        ]);
        // On a quick network even a start that ends may last long enough.
        Run { plan, ..Run::of(Options { network: SLOW, ..calm(Seed(seed), 3, 15_000) }) }
    };
    (1..=6).map(run).collect()
}

/// Found by seed 10.14019211: the founder was lost while the voters changed from it alone to all
/// seven, and the simulator took it for one of seven. No agreement bears that loss. It bears one
/// from the moment that the change is agreed on, and these runs lie on both sides of that moment.
pub(super) fn of_those_whose_founder_is_lost() -> Vec<Run> {
    let run = |at_ms| {
        let members = Members { joiners: 0, leave: Some(Leave::Replaced) };
        let options = Options { network: SLOW, members, ..calm(Seed(1), 3, 3_000) };
        let lost = Planned::replacement(0, NodeId(1), options.successor(), at_ms);
        Run { plan: Plan(vec![lost]), ..Run::of(options) }
    };
    (300..=450).step_by(10).map(run).collect()
}
