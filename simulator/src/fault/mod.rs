//! The fault plan of a simulated run, which is drawn from the seed before the run starts.
//!
//! Each kind of fault has its own random stream, so neither a new kind nor a change to the product
//! moves the other faults. A failure is shrunk by removing faults from the plan.
//!
//! Crashes, pauses and network faults may hit any number of nodes at once, because acknowledged
//! writes are durable. Faults that destroy data are limited: see [`damage`].
//!
//! A new kind whose `end` also ends other faults of its kind belongs in `Fault::shares_state_with`.
//! New behaviour of drives or the network belongs in `simulator-world`.

mod clock;
mod crash;
mod damage;
mod disk;
mod membership;
mod network;
mod pause;

use std::collections::BTreeSet;
use std::fmt;

use node_base::{Duration, NodeId};
use simulator_world::Chance;

use crate::cluster::Cluster;
use crate::options::{DamageLimit, Members, Options};
use crate::sync::script::{self, Step};

pub(crate) use damage::{profile, victim};

#[derive(Clone, PartialEq, Debug)]
pub(crate) enum Fault {
    Crash(crash::Crash),
    Pause(pause::Pause),
    Network(network::Network),
    Clock(clock::Clock),
    Disk(disk::Disk),
    Damage(damage::Damage),
    Membership(membership::Membership),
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
            Self::Membership(fault) => fault.fmt(f),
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
            Self::Membership(fault) => fault.begin(cluster),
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
            Self::Membership(fault) => fault.end(cluster),
            Self::Sync(_) => {}
        }
    }
}

#[derive(Clone, PartialEq, Debug)]
pub(crate) struct PlannedFault {
    /// Its index in the full plan, as used by `replay --faults`.
    pub(crate) number: usize,
    /// Counted from the time at which all nodes were first up.
    pub(crate) at_ms: u64,
    pub(crate) for_ms: u64,
    pub(crate) fault: Fault,
}

impl fmt::Display for PlannedFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { number, at_ms, for_ms, fault } = self;
        let seconds = |ms: u64| Duration::from_millis(ms).as_secs_f64();
        write!(f, "#{number} at {:.3} s for {:.3} s: {fault}", seconds(*at_ms), seconds(*for_ms))
    }
}

/// Sorted by start time.
#[derive(Clone, PartialEq, Debug, Default)]
pub(crate) struct Plan(pub(crate) Vec<PlannedFault>);

/// A fault with its time span, before it is numbered.
pub(crate) struct Span<F> {
    pub(crate) at_ms: u64,
    pub(crate) for_ms: u64,
    pub(crate) fault: F,
}

impl Plan {
    pub(crate) fn draw(options: &Options) -> Self {
        let mut spans = Vec::new();
        spans.extend(crash::draw(options).into_iter().map(|span| span.map(Fault::Crash)));
        spans.extend(pause::draw(options).into_iter().map(|span| span.map(Fault::Pause)));
        spans.extend(network::draw(options).into_iter().map(|span| span.map(Fault::Network)));
        spans.extend(clock::draw(options).into_iter().map(|span| span.map(Fault::Clock)));
        spans.extend(disk::draw(options).into_iter().map(|span| span.map(Fault::Disk)));
        spans.extend(damage::draw(options).into_iter().map(|span| span.map(Fault::Damage)));
        spans.extend(membership::draw(options).into_iter().map(|span| span.map(Fault::Membership)));
        spans.extend(script::draw(options).into_iter().map(|span| span.map(Fault::Sync)));
        // Runs with sync clients destroy no data.
        if options.sync.is_none() {
            limit_for_two_domains(options, &mut spans);
        }
        spans.sort_by_key(|span| span.at_ms);
        let number = |(number, span): (usize, Span<Fault>)| PlannedFault {
            number,
            at_ms: span.at_ms,
            for_ms: span.for_ms,
            fault: span.fault,
        };
        Self(spans.into_iter().enumerate().map(number).collect())
    }

    pub(crate) fn destroys_data(&self) -> bool {
        self.damaged_node().is_some()
    }

    /// Returns the first node that loses data. In a scenario, it need not be the seed's [`victim`].
    pub(crate) fn damaged_node(&self) -> Option<NodeId> {
        self.0.iter().find_map(|planned| planned.fault.damaged_node())
    }

    /// Returns the nodes that stay down after the faults end, while clients finish: the one whose
    /// drives may be damaged, and the rest of its zone. Only one failure domain is affected.
    pub(crate) fn nodes_to_keep_down(options: &Options) -> Vec<NodeId> {
        let is_tolerated = options.damages == DamageLimit::Tolerated;
        let all_stay = options.nodes > 2 && options.members == Members::default();
        match is_tolerated && all_stay {
            true => options.domain_of(damage::victim(options).0),
            false => Vec::new(),
        }
    }

    /// The Raft log's timestamps follow the fastest clock, so they may then be ahead too.
    pub(crate) fn has_clock_ahead(&self) -> bool {
        let is_ahead = |planned: &PlannedFault| match &planned.fault {
            Fault::Clock(clock) => clock.skew_ms > 0,
            _ => false,
        };
        self.0.iter().any(is_ahead)
    }

    pub(crate) fn only(mut self, kept: &BTreeSet<usize>) -> Self {
        self.0.retain(|planned| kept.contains(&planned.number));
        self
    }

    /// Begins and ends each fault on time. Calls `observe` with `true` and `false` respectively.
    pub(crate) async fn execute(&self, cluster: &Cluster, observe: impl Fn(&PlannedFault, bool)) {
        let start = cluster.now();
        let mut steps: Vec<(u64, bool, &PlannedFault)> = Vec::new();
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
                // Ending a fault also ends overlapping ones of its kind, so those are restarted.
                let lasts = |other: &&PlannedFault| {
                    other.number != planned.number
                        && (other.at_ms..other.at_ms + other.for_ms).contains(&at)
                        && other.fault.shares_state_with(&planned.fault)
                };
                self.0.iter().filter(lasts).for_each(|other| other.fault.begin(cluster));
            }
            observe(planned, begins);
        }
    }

    pub(crate) fn heal(&self, cluster: &Cluster) {
        self.0.iter().for_each(|planned| planned.fault.end(cluster));
    }
}

/// Surviving a failure (P9) needs two failure domains that can store a write. A run with only two
/// therefore has either faults that destroy data, or faults that make the other domain unreachable.
fn limit_for_two_domains(options: &Options, spans: &mut Vec<Span<Fault>>) {
    if options.damages == DamageLimit::Beyond || damage::profile(options).shards() != 2 {
        return;
    }
    // A rolling upgrade takes every node away once.
    let needs_absences = options.starts_at_old_level() && options.nodes > 1;
    let destroys_data =
        !needs_absences && Chance::new(options.seed, "one or the other").happens(0.5);
    spans.retain(|span| match destroys_data {
        true => !span.fault.blocks_intact_domain(options),
        false => span.fault.damaged_node().is_none(),
    });
}

impl Fault {
    /// Returns whether ending one of the two faults may also end the other.
    fn shares_state_with(&self, other: &Self) -> bool {
        matches!(
            (self, other),
            (Self::Pause(_), Self::Pause(_))
                | (Self::Network(_), Self::Network(_))
                | (Self::Clock(_), Self::Clock(_))
                | (Self::Disk(_), Self::Disk(_))
        )
    }

    fn damaged_node(&self) -> Option<NodeId> {
        match self {
            Self::Damage(fault) => Some(fault.node),
            Self::Membership(fault) => fault.lost_node(),
            Self::Crash(_)
            | Self::Pause(_)
            | Self::Network(_)
            | Self::Clock(_)
            | Self::Disk(_)
            | Self::Sync(_) => None,
        }
    }

    /// Returns whether this can make an undamaged failure domain unavailable.
    fn blocks_intact_domain(&self, options: &Options) -> bool {
        let (victim, drive) = damage::victim(options);
        let is_other = |node: NodeId| options.nodes > 1 && node != victim;
        match self {
            Self::Crash(fault) => is_other(fault.node),
            Self::Pause(fault) => is_other(fault.node),
            Self::Network(_) => options.nodes > 1,
            Self::Disk(fault) if options.nodes == 1 => fault.drive != drive,
            Self::Disk(fault) => is_other(fault.node),
            Self::Membership(fault) => fault.stopped_node().is_some_and(is_other),
            Self::Clock(_) | Self::Damage(_) | Self::Sync(_) => false,
        }
    }
}

/// Constructors for the fixed plans of scenarios.
impl PlannedFault {
    pub(crate) fn crash(number: usize, node: NodeId, at_ms: u64, for_ms: u64) -> Self {
        Self { number, at_ms, for_ms, fault: Fault::Crash(crash::Crash::of(node)) }
    }

    pub(crate) fn pause(number: usize, node: NodeId, at_ms: u64, for_ms: u64) -> Self {
        Self { number, at_ms, for_ms, fault: Fault::Pause(pause::Pause { node }) }
    }

    pub(crate) fn partition(
        number: usize,
        [from, to]: [Vec<NodeId>; 2],
        at_ms: u64,
        for_ms: u64,
    ) -> Self {
        let fault = Fault::Network(network::Network::Partition { from, to, both_ways: true });
        Self { number, at_ms, for_ms, fault }
    }

    pub(crate) fn clock(number: usize, node: NodeId, span: (u64, u64), skew_ms: i64) -> Self {
        let (at_ms, for_ms) = span;
        Self { number, at_ms, for_ms, fault: Fault::Clock(clock::Clock { node, skew_ms }) }
    }

    pub(crate) fn rot(number: usize, node: NodeId, at_ms: u64, for_ms: u64) -> Self {
        Self { number, at_ms, for_ms, fault: Fault::Damage(damage::Damage::rot(node)) }
    }

    pub(crate) fn detachment(number: usize, node: NodeId, at_ms: u64) -> Self {
        let damage = damage::Damage { node, drive: 1, kind: damage::DamageKind::Detached };
        Self { number, at_ms, for_ms: 1, fault: Fault::Damage(damage) }
    }

    pub(crate) fn demotion(number: usize, node: NodeId, at_ms: u64, for_ms: u64) -> Self {
        Self {
            number,
            at_ms,
            for_ms,
            fault: Fault::Membership(membership::Membership::Demote { node }),
        }
    }

    pub(crate) fn removal(number: usize, node: NodeId, at_ms: u64) -> Self {
        Self {
            number,
            at_ms,
            for_ms: 1,
            fault: Fault::Membership(membership::Membership::Remove { node }),
        }
    }

    pub(crate) fn replacement(number: usize, node: NodeId, by: NodeId, at_ms: u64) -> Self {
        let fault = Fault::Membership(membership::Membership::Replace { node, by });
        Self { number, at_ms, for_ms: 1, fault }
    }
}

impl<F> Span<F> {
    fn map<T>(self, wrap: impl FnOnce(F) -> T) -> Span<T> {
        Span { at_ms: self.at_ms, for_ms: self.for_ms, fault: wrap(self.fault) }
    }
}

/// Draws faults of one kind: about one every `mean_ms`, each lasting up to `longest_ms`.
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

/// Includes nodes that join later.
fn pick_node(options: &Options, chance: &Chance) -> NodeId {
    NodeId(chance.range(1..options.node_id_max() + 1))
}

#[cfg(test)]
mod tests {
    use super::{Fault, Plan};
    use crate::options::{Options, Seed};

    #[test]
    fn one_kind_of_fault_does_not_move_the_others() {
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
    fn a_plan_is_sorted_by_time() {
        for seed in 0..50 {
            let plan = Plan::draw(&Options::draw(Seed(seed)));
            assert!(plan.0.is_sorted_by_key(|planned| planned.at_ms));
        }
    }
}
