//! Derives the list of problems, a verdict and the failure tolerance from a node's status. The
//! command line, the console and the metrics all show this one list.
//!
//! `scaidrived status` runs this itself, so that it also works against a node that still runs the
//! previous version during an upgrade.

mod steps;
mod stop;
mod tolerance;
mod votes;

use std::collections::BTreeSet;
use std::fmt;

use api_ops::problems::{ProblemKind, Severity};
use api_types::v1::cluster::{ClusterHealth, Node, NodeDrives, NodeSeat, NodeState};
pub use api_types::v1::console::{DetailedHealthReport, HealthProblem, HealthReport, TimeLeft};

use self::steps::next_step;
pub(crate) use self::stop::may_stop;
pub use self::stop::{StopRequest, StopVerdict};
pub use self::tolerance::weak_chunks;
use self::tolerance::{
    Profile, are_zones_domains, awaits_only_checks, domains_with, has_one_domain_left,
    has_partial_zones, is_absent_holder, single_copies, spare_domains, spreads_over_zones,
};
use self::votes::{Votes, majority_zone, voters};
use super::cluster::{ClusterLine, NodeLine};
use super::status::Status;

/// A node is nearly full when less than one part in this many is free.
const FREE_PARTS: u64 = 20;
/// Drives accept no shards within their reserve: by default this part of them, up to this size.
const RESERVE_PARTS: u64 = 50;
const RESERVE_BYTES: u64 = 1 << 30;
/// The problems that the summary names. It counts the rest.
const SUMMARY_PROBLEMS_MAX: usize = 5;
const UNFINISHED_CHECK: &str = "No file is known to be unreadable, but the check has not finished.";
const PARTIAL_ZONES_STEP: &str = "First set `zone` on the other nodes, and restart them one at a \
    time: applying only some zones can lower the tolerance. ";
const STALLED_STEP: &str = "Redundancy is not being restored. Check that all nodes are up and have \
    free space, and that the repair rate is not too low.";

fn count(number: u64, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

/// A condition of one node that keeps shards from reaching it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Problem {
    Down(u64),
    /// Down for so long that its shards are rebuilt elsewhere.
    Out {
        node: u64,
        is_needed: bool,
    },
    /// It has joined and not yet registered its drives.
    Starting(u64),
    /// It answers Raft over TCP, but not shard requests over UDP.
    NoShardTraffic {
        node: u64,
        address: String,
    },
    NearlyFull(u64),
}

impl Problem {
    pub fn of(line: &NodeLine) -> Option<Self> {
        let Node { id: node, state, drives, is_needed, seat, address, .. } = &line.shown;
        let (node, is_needed, is_draining) = (*node, *is_needed, *seat == NodeSeat::Drains);
        match (state, drives) {
            (NodeState::Out, _) => Some(Self::Out { node, is_needed }),
            (NodeState::Down, _) => Some(Self::Down(node)),
            _ if is_draining && !is_needed => None,
            (_, None) if !is_needed => Some(Self::Starting(node)),
            (_, None) => Some(Self::NoShardTraffic { node, address: address.clone() }),
            (_, Some(drives)) => {
                let is_full = drives.free_bytes < drives.total_bytes / FREE_PARTS;
                (is_full && !is_draining).then_some(Self::NearlyFull(node))
            }
        }
    }

    pub fn may_be_starting(&self) -> bool {
        matches!(self, Self::Starting(_) | Self::NoShardTraffic { .. })
    }

    /// `flags` make a suggested command reach the same node as this one.
    pub fn next_step(&self, flags: &str) -> String {
        match self {
            Self::Down(node) => {
                format!(
                    "Start node {node} or restore its network. If it is lost, join a \
                         replacement; its data is rebuilt once it is marked out."
                )
            }
            Self::Out { node, is_needed: true } => {
                format!("Start node {node}, or wait until its data is rebuilt and then remove it.")
            }
            Self::Out { node, is_needed: false } => {
                format!(
                    "Node {node} holds no needed data. Start it again, or remove it: \
                         scaidrived remove {node}{flags}"
                )
            }
            Self::Starting(node) => format!("Wait for node {node} to finish starting."),
            Self::NoShardTraffic { node, address } => format!(
                "If node {node} has just started, wait. Otherwise allow UDP traffic to {address}."
            ),
            Self::NearlyFull(node) => format!("Add a drive to node {node}, or add a node."),
        }
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Down(node) => write!(f, "node {node} is down"),
            Self::Out { node, .. } => write!(f, "node {node} is down and marked out"),
            Self::Starting(node) => write!(f, "node {node} is starting"),
            Self::NoShardTraffic { node, .. } => {
                write!(f, "node {node} is starting or unreachable over UDP")
            }
            Self::NearlyFull(node) => write!(f, "node {node} is nearly full"),
        }
    }
}

/// Sums a figure over the nodes that report their drives.
pub fn sum(cluster: &ClusterLine, figure: impl Fn(&NodeDrives) -> u64) -> u64 {
    nodes(cluster).filter_map(|node| node.drives.as_ref()).map(figure).sum()
}

fn nodes(cluster: &ClusterLine) -> impl Iterator<Item = &Node> {
    cluster.nodes.iter().map(|line| &line.shown)
}

/// Returns the next step for a dead node if another one has joined since.
fn replacement_step(cluster: &ClusterLine, dead: &Node, flags: &str) -> Option<String> {
    let id = dead.id;
    let rest = match (dead.state, dead.is_needed) {
        (NodeState::Up, _) => return None,
        (NodeState::Down, _) => {
            format!("Rebuild the data of node {id}, then remove it: scaidrived drain {id}{flags}")
        }
        (NodeState::Out, true) => {
            format!("Wait until the data of node {id} is rebuilt, then remove it.")
        }
        (NodeState::Out, false) => {
            format!("Node {id} holds no needed data: scaidrived remove {id}{flags}")
        }
    };
    if dead.seat == NodeSeat::Drains && dead.state == NodeState::Out {
        return Some(rest);
    }
    let is_later = |line: &&NodeLine| line.node > id && line.shown.state == NodeState::Up;
    let later = || cluster.nodes.iter().filter(is_later);
    if let Some(line) = later().find(|line| line.shown.address == dead.address) {
        return Some(format!("Node {} replaces node {id}. {rest}", line.node));
    }
    let new = later().rfind(|line| line.is_new)?.node;
    Some(format!("Start node {id}, unless the new node {new} replaces it. In that case: {rest}"))
}

fn is_full(drives: &NodeDrives) -> bool {
    let reserve = (drives.total_bytes / RESERVE_PARTS).min(RESERVE_BYTES * drives.drives);
    // Writes are refused a little before the reserve is reached.
    drives.free_bytes < reserve + reserve / 10
}

fn kind_of(problem: &HealthProblem) -> ProblemKind {
    ProblemKind::from_name(&problem.kind)
}

/// Whether a rolling restart must wait for one of these problems.
pub(crate) fn blocks_restart(problems: &[HealthProblem]) -> bool {
    problems.iter().any(|problem| kind_of(problem).blocks_restart())
}

#[derive(Default)]
struct Findings<'a> {
    flags: &'a str,
    problems: Vec<HealthProblem>,
    /// Normal background work, which ends without help.
    pending: Vec<String>,
    /// Background work is left that does not end without help.
    is_stalled: bool,
    /// Steps that belong to no problem.
    steps: Vec<String>,
}

impl Findings<'_> {
    /// Adds a problem with the usual next step of its kind.
    fn add(&mut self, kind: ProblemKind, node: Option<u64>, message: String) -> &mut HealthProblem {
        self.problems.push(HealthProblem {
            kind: kind.name().to_owned(),
            severity: kind.severity().name().to_owned(),
            node,
            message,
            cause: None,
            next_step: next_step(kind, node, self.flags),
        });
        self.problems.last_mut().expect("one was just added")
    }

    fn has(&self, kind: ProblemKind) -> bool {
        self.problems.iter().any(|problem| kind_of(problem) == kind)
    }

    fn add_node(&mut self, cluster: &ClusterLine, line: &NodeLine) {
        let (Node { id, seat, is_needed, drives, .. }, flags) = (&line.shown, self.flags);
        let step = match *seat == NodeSeat::Drains && !is_needed {
            true => Some(format!("Node {id} is drained: scaidrived remove {id}{flags}")),
            false => replacement_step(cluster, &line.shown, flags),
        };
        match Problem::of(line) {
            None => self.steps.extend(step),
            Some(problem @ Problem::Starting(_)) => {
                self.pending.push(problem.to_string());
                self.steps.push(problem.next_step(flags));
            }
            Some(Problem::NearlyFull(_)) if drives.as_ref().is_some_and(is_full) => {
                self.add(ProblemKind::NodeFull, Some(*id), format!("node {id} is full"));
            }
            Some(problem) => {
                let kind = match problem {
                    Problem::NearlyFull(_) => ProblemKind::LowSpace,
                    Problem::NoShardTraffic { .. } => ProblemKind::NodeUnreachable,
                    _ => ProblemKind::NodeDown,
                };
                let step = step.unwrap_or_else(|| problem.next_step(flags));
                self.add(kind, Some(*id), problem.to_string()).next_step = step;
            }
        }
        let mut reported = cluster.storage.drives.iter().filter(|drive| drive.path.is_some());
        if !reported.any(|drive| drive.node_id == *id)
            && let Some(suspect @ 1..) = drives.as_ref().map(|drives| drives.suspect_drives)
        {
            let message = format!("node {id} has {}", count(suspect, "failing drive"));
            self.add(ProblemKind::DriveFailing, Some(*id), message);
        }
    }

    fn add_drives(&mut self, cluster: &ClusterLine) {
        for drive in &cluster.storage.drives {
            let (node, path) = (drive.node_id, drive.path.as_deref().unwrap_or_default());
            let kind = match drive.state.as_str() {
                "full" if drive.usage == "active" => ProblemKind::DriveFull,
                // A problem would hold up the restart that removes the drive.
                "failing" if drive.usage == "drained" => {
                    self.steps.push(format!(
                        "The failing drive {path} is drained. Remove it from the data directories \
                         of node {node}, and restart that node."
                    ));
                    continue;
                }
                "failing" => ProblemKind::DriveFailing,
                "hung" => ProblemKind::DriveHung,
                // Its node reports the drive itself. This is for the shards that it still holds.
                "missing" if drive.usage == "active" => ProblemKind::RedundancyReduced,
                _ => continue,
            };
            self.add(kind, Some(node), format!("node {node}: the drive {path} is {}", drive.state));
        }
        if cluster.placement.tolerance_limit == Some(0) && self.problems.is_empty() {
            let message = "some chunks survive no further failure".to_owned();
            self.add(ProblemKind::RedundancyReduced, None, message);
        }
        if cluster.storage.is_staged {
            let added =
                self.add(ProblemKind::LayoutStaged, None, "layout changes are staged".to_owned());
            if has_partial_zones(cluster) {
                added.next_step.insert_str(0, PARTIAL_ZONES_STEP);
            }
        }
    }

    /// A node that its peers reject for its clock looks down, but starting it would not help.
    fn explain_clocks(&mut self, status: &Status) {
        let is_away = |it: &&mut HealthProblem| {
            matches!(kind_of(it), ProblemKind::NodeDown | ProblemKind::NodeUnreachable)
        };
        for problem in self.problems.iter_mut().filter(is_away) {
            let clock = format!("the clock of node {} ", problem.node.unwrap_or_default());
            if status.reported_problems.iter().any(|line| line.message.starts_with(&clock)) {
                problem.next_step = format!("Correct {clock}so that the other nodes accept it.");
            }
        }
    }

    fn add_reported(&mut self, status: &Status) {
        for problem in &status.key_problems {
            let message = format!("node {} cannot get the encryption key", problem.node);
            let added = self.add(ProblemKind::KeyUnavailable, Some(problem.node), message);
            added.cause = Some(problem.message.clone());
        }
        for line in &status.reported_problems {
            let kind = ProblemKind::from_name(&line.kind);
            let responds = |node: &Node| Some(node.id) == line.node && node.drives.is_some();
            // A node that is down or starting is already listed as such.
            if kind == ProblemKind::ReportMissing && !nodes(&status.cluster).any(responds) {
                continue;
            }
            let place = line.node.map(|node| format!("node {node}: ")).unwrap_or_default();
            self.add(kind, line.node, place + &line.message).cause.clone_from(&line.cause);
        }
        if !status.paused.is_empty() {
            let message = format!("paused after a restore: {}", status.paused.join(", "));
            let added = self.add(ProblemKind::Paused, None, message);
            if !status.is_encrypted {
                added.next_step.insert_str(0, "Encryption at rest is off. ");
            }
        }
    }

    fn add_data(&mut self, cluster: &ClusterLine) {
        if cluster.lost_chunks > 0 {
            let message = format!("{} lost", count(cluster.lost_chunks, "chunk"));
            self.add(ProblemKind::ChunksLost, None, message);
        }
        if cluster.is_content_check_pending {
            let message = "the check of all file content has not finished".to_owned();
            self.add(ProblemKind::ContentUnchecked, None, message);
        }
        let figures = [
            (sum(cluster, |drives| drives.shards_to_repair), "shard", "to rebuild"),
            (sum(cluster, |drives| drives.rotten_shards), "corrupt shard", "to repair"),
            (weak_chunks(cluster), "chunk", "with reduced redundancy to re-encode"),
        ];
        for (number, noun, what) in figures.into_iter().filter(|(number, ..)| *number > 0) {
            let message = format!("{} {what}", count(number, noun));
            self.add(ProblemKind::RedundancyReduced, None, message);
        }
        if single_copies(cluster) > weak_chunks(cluster) {
            let place = match cluster.nodes.len() {
                1 => "on only one drive",
                _ if spreads_over_zones(cluster) => "in only one zone",
                _ => "on only one node",
            };
            let message = format!("{} stored {place}", count(single_copies(cluster), "chunk"));
            self.add(ProblemKind::RedundancyReduced, None, message);
        }
        if cluster.maps > 1 || sum(cluster, |drives| drives.misplaced_shards) > 0 {
            self.pending.push("rebalancing".to_owned());
        }
        let full = cluster.nodes.iter().filter(|line| line.is_too_full);
        let full: Vec<String> = full.map(|line| format!("node {}", line.node)).collect();
        if cluster.chunks_to_recode > 0 && !full.is_empty() {
            self.is_stalled = true;
            let message = "re-encoding is paused for lack of space".to_owned();
            self.add(ProblemKind::LowSpace, None, message).next_step = format!(
                "Free space or add a drive on {}. Re-encoding waits while a node has less free \
                 space than upkeep.free_percent.",
                full.join(", ")
            );
        } else if cluster.chunks_to_recode > weak_chunks(cluster) {
            self.pending.push("re-encoding".to_owned());
        }
        if sum(cluster, |drives| u64::from(drives.is_survey_wanted)) > 0 {
            self.pending.push("integrity check pending".to_owned());
        }
    }

    fn add_leader(&mut self, status: &Status) {
        let (voters, up) = voters(&status.cluster);
        let quorum = voters / 2 + 1;
        let figures = format!("{up} of {} reachable, {quorum} needed", count(voters, "voter"));
        if up < quorum {
            let step = "Start the voters that are down, or restore the network. If they are \
                        permanently lost, see `scaidrived recover --help`.";
            let added = self.add(ProblemKind::NoLeader, None, format!("no quorum ({figures})"));
            added.next_step = step.to_owned();
        } else if status.leader.is_none() {
            self.add(ProblemKind::NoLeader, None, format!("no leader ({figures})"));
        }
    }

    /// A zone that is only staged is reported as such.
    fn add_majority_zone(&mut self, cluster: &ClusterLine) {
        if let Some(zone) = majority_zone(cluster).filter(|_| !cluster.storage.is_staged) {
            self.add(ProblemKind::QuorumNeedsZone, None, format!("the quorum needs zone {zone}"));
        }
    }

    fn messages(&self) -> Vec<String> {
        let named = self.problems.iter().take(SUMMARY_PROBLEMS_MAX);
        let rest = self.problems.len().saturating_sub(SUMMARY_PROBLEMS_MAX);
        let rest = (rest > 0).then(|| count(rest as u64, "more problem"));
        named.map(|problem| problem.message.clone()).chain(rest).collect()
    }

    /// Lists each step once. Waiting is suggested only if there is nothing else to do.
    fn next_steps(&self) -> Vec<String> {
        if self.has(ProblemKind::NoLeader) {
            // These causes make nodes look down although they run.
            let causes = [ProblemKind::Clock, ProblemKind::MetadataFull];
            let cause = self.problems.iter().find(|it| causes.contains(&kind_of(it)));
            let cause = cause.map(|it| format!("Possible cause: {}. {}", it.message, it.next_step));
            return cause.into_iter().chain([self.problems[0].next_step.clone()]).collect();
        }
        let manual =
            self.problems.iter().filter(|it| kind_of(it) != ProblemKind::RedundancyReduced);
        let mut seen = BTreeSet::new();
        let steps = manual.map(|problem| &problem.next_step).chain(&self.steps);
        let mut steps: Vec<String> = steps.filter(|step| seen.insert(*step)).cloned().collect();
        if steps.is_empty() && !(self.problems.is_empty() && self.pending.is_empty()) {
            steps.push(format!(
                "No action is needed. Before you stop a node, wait for this work: scaidrived \
                 status --wait{}",
                self.flags
            ));
        }
        steps
    }
}

/// `flags` make a suggested command reach the same node as this one.
pub fn assess(status: &Status, flags: &str) -> HealthReport {
    assess_in_detail(status, flags).report
}

/// Like [`assess`], with the figures on zones, single copies and the time left.
pub fn assess_in_detail(status: &Status, flags: &str) -> DetailedHealthReport {
    let cluster = &status.cluster;
    let mut found = Findings { flags, ..Findings::default() };
    found.add_leader(status);
    cluster.nodes.iter().for_each(|line| found.add_node(cluster, line));
    found.add_drives(cluster);
    found.add_data(cluster);
    found.add_reported(status);
    found.add_majority_zone(cluster);
    found.explain_clocks(status);
    if status.time_left.is_some_and(|time_left| time_left.is_stalled) {
        found.steps.push(STALLED_STEP.to_owned());
    }
    found.problems.sort_by_key(|problem| kind_of(problem).severity());
    let spare = spare_domains(cluster).filter(|_| !found.has(ProblemKind::ContentUnchecked));
    let spare = spare.filter(|spare| *spare >= domains_with(cluster, &["missing"]));
    let is_counted = cluster.placement.is_counted;
    let (verdict, summary) = if found.has(ProblemKind::NoLeader) {
        let cause = &found.problems[0].message;
        (ClusterHealth::Unavailable, format!("{cause}. Reads and writes fail."))
    } else if found.problems.iter().all(|problem| kind_of(problem).severity() == Severity::Info) {
        (ClusterHealth::Healthy, healthy_summary(cluster, &found))
    } else {
        let files = match (spare, cluster.lost_chunks) {
            (Some(_), _) if status.is_encrypted && !status.key_problems.is_empty() => {
                "All files are intact, but a node serves none once its cached key expires."
            }
            (Some(_), _) if has_one_domain_left(cluster) => {
                "Files are readable, except any that only the unreachable side could store."
            }
            (Some(_), _) if !is_counted && nodes(cluster).any(is_absent_holder) => UNFINISHED_CHECK,
            (Some(_), _) => "All files are readable.",
            (None, 0) if awaits_only_checks(cluster, &found.problems) => UNFINISHED_CHECK,
            (None, 0) => "Some files may be unreadable.",
            (None, _) => "Some files are unreadable.",
        };
        (ClusterHealth::Degraded, format!("{}. {files}", found.messages().join("; ")))
    };
    let spare = spare.filter(|_| verdict != ClusterHealth::Unavailable).unwrap_or(0);
    let is_single = cluster.nodes.len() == 1;
    let spare = spare.saturating_sub(domains_with(cluster, &["hung", "missing", "failing"]));
    let votes = Votes::count(cluster, &found.problems);
    let spare_voters = votes.spare_nodes();
    let is_tolerance_provisional = spare > 0 && (is_single || spare_voters > 0) && !is_counted;
    let spare = if is_counted { spare } else { 0 };
    let report = HealthReport {
        verdict,
        is_settled: !blocks_restart(&found.problems)
            && found.pending.is_empty()
            && !found.is_stalled
            && !is_tolerance_provisional,
        tolerated_node_failures: spare.min(spare_voters),
        is_tolerance_provisional,
        tolerated_drive_failures: is_single.then_some(spare),
        summary,
        next_steps: found.next_steps(),
        problems: found.problems,
    };
    let mut detailed = DetailedHealthReport::new(report, status.time_left);
    let spare_zones = if are_zones_domains(cluster) { spare.min(votes.spare_zones()) } else { 0 };
    detailed.tolerated_zone_failures = (count_zones(cluster) > 1).then_some(spare_zones);
    detailed.single_copy_chunks = single_copies(cluster);
    detailed
}

pub(crate) fn count_zones(cluster: &ClusterLine) -> usize {
    nodes(cluster).map(|node| &node.zone).collect::<BTreeSet<_>>().len()
}

fn healthy_summary(cluster: &ClusterLine, found: &Findings<'_>) -> String {
    let up = match cluster.nodes.len() {
        1 => "the only node is up".to_owned(),
        nodes => format!("all {nodes} nodes are up"),
    };
    let has_parity = cluster
        .profile
        .as_deref()
        .and_then(Profile::parse)
        .is_some_and(|profile| profile.parity > 0);
    let notes = [found.pending.as_slice(), found.messages().as_slice()].concat().join("; ");
    match (notes.is_empty(), has_parity) {
        (true, true) => format!("{up} and all data is fully redundant."),
        (true, false) => format!("{up} and all data is intact."),
        (false, _) if found.problems.is_empty() => format!("{up}; {notes}. No problems known."),
        (false, _) => format!("{up}; {notes}."),
    }
}
