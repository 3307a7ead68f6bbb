//! What breaks, and when: a plan that is drawn before the run begins.
//!
//! Each family of faults draws from a stream of its own, so that a new family, or another rate of
//! one, leaves the others where they were; and since nothing of the run is asked, neither does a
//! change of the product. A plan is data: a failure is shrunk by leaving faults out of it.
//!
//! Crashes, pauses and bad networks may take any number of nodes at once: what was acknowledged was
//! durable. What destroys bytes is bounded by what the options promise, see [`damage`].

mod clock;
mod crash;
mod damage;
mod disk;
mod network;
mod pause;
mod roster;

use std::collections::BTreeSet;
use std::fmt;

use node_base::{Duration, NodeId};
use serde::{Deserialize, Serialize};
use simulator_world::Chance;

use crate::cluster::Cluster;
use crate::options::{Damages, Members, Options};
use crate::sync::script::{self, Step};

pub(crate) use damage::{profile, victim};

/// Something that breaks.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum Fault {
    Crash(crash::Crash),
    Pause(pause::Pause),
    Network(network::Network),
    Clock(clock::Clock),
    Disk(disk::Disk),
    Damage(damage::Damage),
    Roster(roster::Roster),
    /// A device's fault or a user's action, which the sync workload carries out.
    Sync(Step),
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Crash(fault) => fault.fmt(f),
            Self::Pause(fault) => fault.fmt(f),
            Self::Network(fault) => fault.fmt(f),
            Self::Clock(fault) => fault.fmt(f),
            Self::Disk(fault) => fault.fmt(f),
            Self::Damage(fault) => fault.fmt(f),
            Self::Roster(fault) => fault.fmt(f),
            Self::Sync(step) => step.fmt(f),
        }
    }
}

impl Fault {
    fn begin(&self, cluster: &Cluster) {
        match self {
            Self::Crash(fault) => fault.begin(cluster),
            Self::Pause(fault) => fault.begin(cluster),
            Self::Network(fault) => fault.begin(cluster),
            Self::Clock(fault) => fault.begin(cluster),
            Self::Disk(fault) => fault.begin(cluster),
            Self::Damage(fault) => fault.begin(cluster),
            Self::Roster(fault) => fault.begin(cluster),
            Self::Sync(_) => {}
        }
    }

    fn end(&self, cluster: &Cluster) {
        match self {
            Self::Crash(fault) => fault.end(cluster),
            Self::Pause(fault) => fault.end(cluster),
            Self::Network(fault) => fault.end(cluster),
            Self::Clock(fault) => fault.end(cluster),
            Self::Disk(fault) => fault.end(cluster),
            Self::Damage(fault) => fault.end(cluster),
            Self::Roster(fault) => fault.end(cluster),
            Self::Sync(_) => {}
        }
    }
}

/// A fault of a plan, and when it is there.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Planned {
    /// Its place in the plan, by which people leave it out.
    pub(crate) number: usize,
    /// Since the cluster was up.
    pub(crate) at_ms: u64,
    pub(crate) for_ms: u64,
    pub(crate) fault: Fault,
}

impl fmt::Display for Planned {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { number, at_ms, for_ms, fault } = self;
        let seconds = |ms: u64| Duration::from_millis(ms).as_secs_f64();
        write!(f, "#{number} at {:.3} s for {:.3} s: {fault}", seconds(*at_ms), seconds(*for_ms))
    }
}

/// All that breaks in a run, in order of time.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Plan(pub(crate) Vec<Planned>);

/// When a fault is there, before it has a number.
pub(crate) struct Span<F> {
    pub(crate) at_ms: u64,
    pub(crate) for_ms: u64,
    pub(crate) fault: F,
}

impl Plan {
    /// What the seed of the options decides.
    pub(crate) fn draw(options: &Options) -> Self {
        let mut spans = Vec::new();
        spans.extend(crash::draw(options).into_iter().map(|span| span.map(Fault::Crash)));
        spans.extend(pause::draw(options).into_iter().map(|span| span.map(Fault::Pause)));
        spans.extend(network::draw(options).into_iter().map(|span| span.map(Fault::Network)));
        spans.extend(clock::draw(options).into_iter().map(|span| span.map(Fault::Clock)));
        spans.extend(disk::draw(options).into_iter().map(|span| span.map(Fault::Disk)));
        spans.extend(damage::draw(options).into_iter().map(|span| span.map(Fault::Damage)));
        spans.extend(roster::draw(options).into_iter().map(|span| span.map(Fault::Roster)));
        spans.extend(script::draw(options).into_iter().map(|span| span.map(Fault::Sync)));
        // Sync seeds destroy no bytes.
        if options.sync.is_none() {
            bear(options, &mut spans);
        }
        spans.sort_by_key(|span| span.at_ms);
        let number = |(number, span): (usize, Span<Fault>)| Planned {
            number,
            at_ms: span.at_ms,
            for_ms: span.for_ms,
            fault: span.fault,
        };
        Self(spans.into_iter().enumerate().map(number).collect())
    }

    /// Whether bytes that were durable may be gone.
    pub(crate) fn destroys(&self) -> bool {
        self.0.iter().any(|planned| planned.fault.destroys())
    }

    /// A node that the others must do without at the end, while they still have something to do:
    /// the one whose bytes may be gone.
    pub(crate) fn absentee(options: &Options) -> Option<NodeId> {
        let is_promised = options.damages == Damages::Promised;
        let all_stay = options.nodes > 2 && options.members == Members::default();
        (is_promised && all_stay).then_some(damage::victim(options).0)
    }

    /// Whether log time may be ahead for a while: it takes the latest clock for right.
    pub(crate) fn hurries(&self) -> bool {
        let is_ahead = |planned: &Planned| match &planned.fault {
            Fault::Clock(clock) => clock.skew_ms > 0,
            _ => false,
        };
        self.0.iter().any(is_ahead)
    }

    /// This plan with some of its faults alone.
    pub(crate) fn only(mut self, kept: &BTreeSet<usize>) -> Self {
        self.0.retain(|planned| kept.contains(&planned.number));
        self
    }

    /// Has everything happen in its time, until the last fault has ended or somebody stops waiting.
    /// `observe` is called when an entry begins (`true`) and when it ends.
    pub(crate) async fn happen(&self, cluster: &Cluster, observe: impl Fn(&Planned, bool)) {
        let start = cluster.now();
        let mut steps: Vec<(u64, bool, &Planned)> = Vec::new();
        for planned in &self.0 {
            steps.push((planned.at_ms, true, planned));
            steps.push((planned.at_ms + planned.for_ms, false, planned));
        }
        steps.sort_by_key(|(at, begins, planned)| (*at, *begins, planned.number));
        for (at, begins, planned) in steps {
            let due = start + Duration::from_millis(at);
            cluster.sleep(due.saturating_sub(cluster.now())).await;
            if matches!(planned.fault, Fault::Sync(Step::User { .. })) {
                // The trace gets what the user did instead.
            } else if begins {
                cluster.note(format_args!("fault {} begins: {}", planned.number, planned.fault));
                planned.fault.begin(cluster);
            } else {
                cluster.note(format_args!("fault {} ends", planned.number));
                planned.fault.end(cluster);
                // An end heals all of its kind, and others may last longer.
                let lasts = |other: &&Planned| {
                    other.number != planned.number
                        && (other.at_ms..other.at_ms + other.for_ms).contains(&at)
                        && other.fault.is_like(&planned.fault)
                };
                self.0.iter().filter(lasts).for_each(|other| other.fault.begin(cluster));
            }
            observe(planned, begins);
        }
    }

    /// Ends everything that may still be there.
    pub(crate) fn heal(&self, cluster: &Cluster) {
        self.0.iter().for_each(|planned| planned.fault.end(cluster));
    }
}

/// P9 needs two failure domains that can store a write. A run with only two therefore has either
/// faults that destroy bytes, or faults that make the other domain unreachable.
fn bear(options: &Options, spans: &mut Vec<Span<Fault>>) {
    if options.damages == Damages::Beyond || damage::profile(options).shards() != 2 {
        return;
    }
    // A rolling upgrade takes every node away once.
    let needs_absences = options.starts_at_old_level() && options.nodes > 1;
    let destroys = !needs_absences && Chance::new(options.seed, "one or the other").happens(0.5);
    spans.retain(|span| match destroys {
        true => !span.fault.cuts_off(options),
        false => !span.fault.destroys(),
    });
}

impl Fault {
    /// Whether the end of one ends the other, which can be begun again.
    fn is_like(&self, other: &Self) -> bool {
        matches!(
            (self, other),
            (Self::Pause(_), Self::Pause(_))
                | (Self::Network(_), Self::Network(_))
                | (Self::Clock(_), Self::Clock(_))
                | (Self::Disk(_), Self::Disk(_))
        )
    }

    /// Whether bytes may be gone.
    fn destroys(&self) -> bool {
        match self {
            Self::Damage(_) => true,
            Self::Roster(fault) => fault.is_for_good(),
            Self::Crash(_)
            | Self::Pause(_)
            | Self::Network(_)
            | Self::Clock(_)
            | Self::Disk(_)
            | Self::Sync(_) => false,
        }
    }

    /// Whether other places than those whose bytes may be gone may be out of reach.
    fn cuts_off(&self, options: &Options) -> bool {
        let (victim, drive) = damage::victim(options);
        let is_other = |node: NodeId| options.nodes > 1 && node != victim;
        match self {
            Self::Crash(fault) => is_other(fault.node),
            Self::Pause(fault) => is_other(fault.node),
            Self::Network(_) => options.nodes > 1,
            Self::Disk(fault) if options.nodes == 1 => fault.drive != drive,
            Self::Disk(fault) => is_other(fault.node),
            Self::Roster(fault) => fault.pauses().is_some_and(is_other),
            Self::Clock(_) | Self::Damage(_) | Self::Sync(_) => false,
        }
    }
}

impl Planned {
    /// A crash for a story: of this node, at this moment, for so long.
    pub(crate) fn crash(number: usize, node: NodeId, at_ms: u64, for_ms: u64) -> Self {
        Self { number, at_ms, for_ms, fault: Fault::Crash(crash::Crash::of(node)) }
    }

    /// A process that stands still, for a story.
    pub(crate) fn pause(number: usize, node: NodeId, at_ms: u64, for_ms: u64) -> Self {
        Self { number, at_ms, for_ms, fault: Fault::Pause(pause::Pause { node }) }
    }

    /// A clock that is wrong, for a story.
    pub(crate) fn clock(number: usize, node: NodeId, span: (u64, u64), skew_ms: i64) -> Self {
        let (at_ms, for_ms) = span;
        Self { number, at_ms, for_ms, fault: Fault::Clock(clock::Clock { node, skew_ms }) }
    }

    /// Bits that turn on a node's first drive, for a story.
    pub(crate) fn rot(number: usize, node: NodeId, at_ms: u64, for_ms: u64) -> Self {
        Self { number, at_ms, for_ms, fault: Fault::Damage(damage::Damage::rot(node)) }
    }

    /// A node that may not vote, for a story.
    pub(crate) fn demotion(number: usize, node: NodeId, at_ms: u64, for_ms: u64) -> Self {
        Self { number, at_ms, for_ms, fault: Fault::Roster(roster::Roster::Demote { node }) }
    }

    /// A node that is removed, for a story.
    pub(crate) fn removal(number: usize, node: NodeId, at_ms: u64) -> Self {
        Self { number, at_ms, for_ms: 1, fault: Fault::Roster(roster::Roster::Remove { node }) }
    }

    /// A node that is lost for good, for a story.
    pub(crate) fn replacement(number: usize, node: NodeId, by: NodeId, at_ms: u64) -> Self {
        let fault = Fault::Roster(roster::Roster::Replace { node, by });
        Self { number, at_ms, for_ms: 1, fault }
    }
}

impl<F> Span<F> {
    fn map<T>(self, wrap: impl FnOnce(F) -> T) -> Span<T> {
        Span { at_ms: self.at_ms, for_ms: self.for_ms, fault: wrap(self.fault) }
    }
}

/// Faults of one kind: about every `mean_ms`, each for up to `longest_ms`.
pub(crate) fn draw<F>(
    options: &Options,
    chance: &Chance,
    mean_ms: Option<u64>,
    longest_ms: u64,
    fault: impl Fn(&Chance) -> F,
) -> Vec<Span<F>> {
    let Some(mean_ms) = mean_ms else { return Vec::new() };
    let mut spans = Vec::new();
    let mut at_ms = chance.range(0..mean_ms * 2);
    while at_ms < options.length_ms {
        let for_ms = chance.range(1..longest_ms + 1);
        spans.push(Span { at_ms, for_ms, fault: fault(chance) });
        at_ms += 1 + chance.range(0..mean_ms * 2);
    }
    spans
}

/// Any node that may ever be there.
fn node(options: &Options, chance: &Chance) -> NodeId {
    NodeId(chance.range(1..options.nodes_ever() + 1))
}

#[cfg(test)]
mod tests {
    use super::{Fault, Plan};
    use crate::options::{Options, Seed};

    #[test]
    fn a_family_does_not_move_the_others() {
        let options = Options::draw(Seed(5));
        let mut quiet = options.clone();
        quiet.faults.pause_ms = None;
        quiet.faults.disk_slow_ms = Some(1_000);
        let crashes = |options: &Options| {
            let plan = Plan::draw(options).0.into_iter();
            let crashes = plan.filter(|planned| matches!(planned.fault, Fault::Crash(_)));
            crashes.map(|planned| (planned.at_ms, planned.fault)).collect::<Vec<_>>()
        };
        assert_eq!(crashes(&options), crashes(&quiet));
    }

    #[test]
    fn a_plan_is_data_and_in_order() {
        for seed in 0..50 {
            let plan = Plan::draw(&Options::draw(Seed(seed)));
            assert!(plan.0.is_sorted_by_key(|planned| planned.at_ms));
            let text = serde_json::to_string(&plan).expect("data");
            assert_eq!(serde_json::from_str::<Plan>(&text).expect("data"), plan);
        }
    }
}
