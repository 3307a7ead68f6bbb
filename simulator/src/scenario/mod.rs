//! Stories of what was found: each title tells the cluster, the fault and the outcome.

mod absent;
mod damage;
mod leases;
mod power;
mod seats;

use crate::options::{Damages, Members, Options, Rates, Seed};
use crate::run::{Found, Run};

/// A story.
pub(crate) struct Story {
    pub(crate) name: &'static str,
    pub(crate) title: &'static str,
    /// What it takes to tell it: chance decides in each what a crash leaves, so one may miss it.
    make: fn() -> Vec<Run>,
}

/// All of them.
pub(crate) const ALL: &[Story] = &[
    Story {
        name: "first-power-loss",
        title: "one node, whose power goes soon after its first start: what it acknowledged is \
                there",
        make: power::soon_after_the_first_start,
    },
    Story {
        name: "rot-beside-a-node-down",
        title: "three nodes, of which one is down while bits turn on another: small files stay",
        make: damage::beside_a_node_that_is_down,
    },
    Story {
        name: "lost-and-sent-again",
        title: "one node with one drive, on which bits turn: files that are lost are there again \
                when somebody sends them again",
        make: damage::beyond_what_one_drive_bears,
    },
    Story {
        name: "leases-of-a-restart",
        title: "three nodes, of which one crashes again and again: bytes that nobody names go",
        make: leases::of_a_node_that_starts_again,
    },
    Story {
        name: "leases-of-a-removed-node",
        title: "three nodes, of which one is removed while it writes: bytes that nobody names go",
        make: leases::of_a_node_that_is_removed,
    },
    Story {
        name: "the-only-voter-removed",
        title: "three nodes, of which the only one that votes is removed: the others go on",
        make: seats::of_the_only_voter,
    },
    Story {
        name: "the-only-voter-crashes",
        title: "three nodes, of which the only one that votes is removed and crashes: all go on",
        make: seats::of_the_only_voter_that_crashes,
    },
    Story {
        name: "the-founder-lost-early",
        title: "three nodes, whose founder is lost as soon as the others have their votes: they go \
                on",
        make: seats::of_those_whose_founder_is_lost,
    },
    Story {
        name: "a-node-stands-still",
        title: "three nodes, of which one stands still for 90 s: it tells nothing of before when \
                it goes on",
        make: absent::for_a_minute_and_a_half,
    },
    Story {
        name: "a-clock-two-hours-ahead",
        title: "three nodes, of which one has a clock two hours ahead: the others go on, in their \
                time",
        make: absent::by_a_clock_two_hours_ahead,
    },
    Story {
        name: "signed-in-ahead-of-time",
        title: "three nodes, of which one has a clock eight minutes ahead: who signs in there is \
                served by all",
        make: absent::by_a_clock_that_people_sign_in_by,
    },
];

/// A cluster to which nothing happens but what a plan says.
fn calm(seed: Seed, nodes: u64, length_ms: u64) -> Options {
    let mut drawn = Options::draw_at_newest_level(seed);
    drawn.workload.encryption = false;
    drawn.workload.tenants = false;
    Options {
        nodes,
        drives: 1,
        members: Members::default(),
        length_ms,
        faults: Rates::default(),
        damages: Damages::Promised,
        ..drawn
    }
}

impl Story {
    /// Tells it: the first run that does not end as the title says, or the last.
    pub(crate) fn run(&self) -> Option<(Run, Found)> {
        let mut last = None;
        for run in (self.make)() {
            let found = run.run();
            let is_broken = !found.violations.is_empty();
            last = Some((run, found));
            if is_broken {
                break;
            }
        }
        last
    }
}
