//! Derives a verdict, the failure tolerance and the next steps from a node's status.
//!
//! `scaidrived status` runs this itself, so that it also works against a node that still runs the
//! previous version during an upgrade.

use std::collections::BTreeSet;
use std::fmt;

use api_types::v1::cluster::{ClusterHealth, Node, NodeDrives, NodeRole, NodeSeat, NodeState};
pub use api_types::v1::console::HealthReport;

use super::cluster::{ClusterLine, NodeLine};
use super::status::Status;

/// A node is nearly full when less than one part in this many is free.
const FREE_PARTS: u64 = 20;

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

    fn degrades(&self) -> bool {
        !matches!(self, Self::Starting(_) | Self::NearlyFull(_))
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

/// An erasure-coding profile, parsed from a name such as `2+1`.
#[derive(Clone, Copy)]
struct Profile {
    data: u64,
    parity: u64,
}

impl Profile {
    fn parse(name: &str) -> Option<Self> {
        let (data, parity) = name.split_once('+')?;
        Some(Self { data: data.parse().ok()?, parity: parity.parse().ok()? })
    }

    /// How many of `domains` failure domains can fail when a chunk already lacks `missing` shards.
    /// Shards are spread evenly, so with few domains one failure takes several of them.
    fn survives(self, domains: u64, missing: u64) -> u64 {
        let (shards, domains) = (self.data + self.parity, domains.max(1));
        let lost = |failed: u64| failed * (shards / domains) + failed.min(shards % domains);
        (1..domains).take_while(|failed| lost(*failed) + missing <= self.parity).count() as u64
    }
}

/// Sums a figure over the nodes that report their drives.
pub fn sum(cluster: &ClusterLine, figure: impl Fn(&NodeDrives) -> u64) -> u64 {
    nodes(cluster).filter_map(|node| node.drives.as_ref()).map(figure).sum()
}

fn nodes(cluster: &ClusterLine) -> impl Iterator<Item = &Node> {
    cluster.nodes.iter().map(|line| &line.shown)
}

/// The number of voters, and of those that are up.
fn voters(cluster: &ClusterLine) -> (u64, u64) {
    let votes = |node: &&Node| matches!(node.role, NodeRole::Leader | NodeRole::Voter);
    let up = nodes(cluster).filter(votes).filter(|node| node.state == NodeState::Up);
    (nodes(cluster).filter(votes).count() as u64, up.count() as u64)
}

/// Chunks that wait to be re-encoded and have less parity than new chunks.
pub fn weak_chunks(cluster: &ClusterLine) -> u64 {
    let parity = |name: &str| Profile::parse(name).map(|profile| profile.parity);
    let mut wanted = cluster.profile.as_deref().and_then(parity);
    let in_state = |state| nodes(cluster).filter(|node| node.state == state).count();
    // A dead node beside its replacement widens the profile, but no chunk is re-encoded for that.
    if cluster.maps > 1 && in_state(NodeState::Down) > 0 {
        let survivors = node_base::Profile::for_domains(in_state(NodeState::Up));
        wanted = wanted.min(Some(u64::from(survivors.parity)));
    }
    let weak = cluster.chunks.iter().filter(|(name, _)| parity(name) < wanted);
    weak.map(|(_, chunks)| *chunks).sum::<u64>().min(cluster.chunks_to_recode)
}

/// How many more failure domains can fail without making a chunk unreadable; `None` if some may be
/// unreadable now. Domains are zones if there are several, else nodes, else drives.
fn spare_domains(cluster: &ClusterLine) -> Option<u64> {
    let holders: Vec<&Node> = nodes(cluster).filter(|node| node.is_needed).collect();
    let by_zone = holders.iter().any(|node| node.zone != holders[0].zone);
    let domains = |counts: fn(&Node) -> bool| {
        let nodes = holders.iter().filter(|node| counts(node));
        let domains = nodes.map(|node| (&node.zone, if by_zone { 0 } else { node.id }));
        domains.collect::<BTreeSet<_>>().len() as u64
    };
    let all = match holders[..] {
        [only] => only.drives.as_ref().map_or(1, |drives| drives.drives),
        _ => domains(|_| true),
    };
    let lacks = |shards: &usize| {
        sum(cluster, |drives| drives.lacking_chunks.get(shards - 1).copied().unwrap_or(0)) > 0
    };
    let is_damaged = sum(cluster, |drives| drives.rotten_shards + drives.shards_to_repair) > 0;
    let missing = (1..=4).rfind(lacks).map_or(u64::from(is_damaged), |shards| shards as u64);
    // The scan counts the shards of a node that is out as missing: they must not count twice.
    // After a change of the layout, such as a replacement, that holds for any unreachable node.
    let counted = match cluster.maps {
        0 | 1 => domains(|node| node.state == NodeState::Out),
        _ => domains(|node| node.state == NodeState::Out || node.drives.is_none()),
    };
    let is_corrupt = sum(cluster, |drives| drives.rotten_shards) > 0;
    let missing = missing.saturating_sub(counted).max(u64::from(is_corrupt));
    let stored = cluster.chunks.iter().filter(|(_, chunks)| **chunks > 0).map(|(name, _)| name);
    let profiles = stored.chain(&cluster.profile).filter_map(|name| Profile::parse(name));
    let tolerated = profiles.map(|profile| profile.survives(all, missing)).min().unwrap_or(0);
    let spare = tolerated.checked_sub(domains(|node| node.drives.is_none()));
    spare.filter(|_| cluster.lost_chunks == 0)
}

/// Returns the next step for a dead node if another one has joined since.
fn replacement_step(cluster: &ClusterLine, dead: &Node, flags: &str) -> Option<String> {
    let id = dead.id;
    let rest = match (dead.state, dead.is_needed) {
        (NodeState::Up, _) => return None,
        (NodeState::Down, _) => {
            format!("Wait until node {id} is marked out and its data is rebuilt, then remove it.")
        }
        (NodeState::Out, true) => {
            format!("Wait until the data of node {id} is rebuilt, then remove it.")
        }
        (NodeState::Out, false) => {
            format!("Node {id} holds no needed data: scaidrived remove {id}{flags}")
        }
    };
    let is_later = |line: &&NodeLine| line.node > id && line.shown.state == NodeState::Up;
    let later = || cluster.nodes.iter().filter(is_later);
    if let Some(line) = later().find(|line| line.shown.address == dead.address) {
        return Some(format!("Node {} replaces node {id}. {rest}", line.node));
    }
    let new = later().rfind(|line| line.is_new)?.node;
    Some(format!("Start node {id}, unless the new node {new} replaces it. In that case: {rest}"))
}

/// What was noticed, in the words of the summary, and what to do about it.
#[derive(Default)]
struct Findings {
    /// These degrade the cluster.
    faults: Vec<String>,
    /// Normal background work, which ends without help.
    pending: Vec<String>,
    /// Neither, but worth knowing.
    remarks: Vec<String>,
    /// Background work is left that does not end without help.
    is_stalled: bool,
    steps: Vec<String>,
}

impl Findings {
    fn add_nodes(&mut self, cluster: &ClusterLine, flags: &str) {
        for line in &cluster.nodes {
            let Node { id, seat, is_needed, drives, .. } = &line.shown;
            let problem = Problem::of(line);
            if *seat == NodeSeat::Drains && !is_needed {
                self.steps.push(format!("Node {id} is drained: scaidrived remove {id}{flags}"));
            } else if let Some(step) = replacement_step(cluster, &line.shown, flags) {
                self.steps.push(step);
            } else {
                self.steps.extend(problem.as_ref().map(|problem| problem.next_step(flags)));
            }
            match problem {
                Some(problem) if problem.degrades() => self.faults.push(problem.to_string()),
                Some(problem @ Problem::Starting(_)) => self.pending.push(problem.to_string()),
                Some(problem) => self.remarks.push(problem.to_string()),
                None => {}
            }
            if let Some(suspect @ 1..) = drives.as_ref().map(|drives| drives.suspect_drives) {
                self.faults.push(format!("node {id} has {}", count(suspect, "failing drive")));
                self.steps.push(format!("Check the log of node {id}, and replace the drive."));
            }
        }
    }

    fn add_keys(&mut self, status: &Status) {
        for problem in &status.key_problems {
            let (node, message) = (problem.node, &problem.message);
            self.faults.push(format!("node {node} cannot get the encryption key"));
            self.steps.push(format!("Restore the key provider of node {node}: {message}"));
        }
    }

    fn add_paused(&mut self, paused: &[String], flags: &str) {
        if !paused.is_empty() {
            self.remarks.push(format!("paused after a restore: {}", paused.join(", ")));
            self.steps.push(format!(
                "Inspect the restored data. Unless this is a test copy, then run: scaidrived \
                 resume all{flags}"
            ));
        }
    }

    fn add_data(&mut self, cluster: &ClusterLine, flags: &str) {
        if cluster.lost_chunks > 0 {
            self.faults.push(format!("{} lost", count(cluster.lost_chunks, "chunk")));
            self.steps.push(
                "Bring back missing nodes and drives, or restore the affected files from a backup."
                    .to_owned(),
            );
        }
        let figures = [
            (sum(cluster, |drives| drives.shards_to_repair), "shard", "to rebuild"),
            (sum(cluster, |drives| drives.rotten_shards), "corrupt shard", "to repair"),
            (weak_chunks(cluster), "chunk", "with reduced redundancy to re-encode"),
        ];
        let repairs = figures.iter().filter(|(number, ..)| *number > 0);
        let repairs =
            repairs.map(|(number, noun, what)| format!("{} {what}", count(*number, noun)));
        self.faults.extend(repairs);
        if cluster.maps > 1 || sum(cluster, |drives| drives.misplaced_shards) > 0 {
            self.pending.push("rebalancing".to_owned());
        }
        let full = cluster.nodes.iter().filter(|line| line.is_too_full);
        let full: Vec<String> = full.map(|line| format!("node {}", line.node)).collect();
        if cluster.chunks_to_recode > 0 && !full.is_empty() {
            self.is_stalled = true;
            self.remarks.push("re-encoding is paused for lack of space".to_owned());
            self.steps.push(format!(
                "Free space or add a drive on {}. Re-encoding waits while a node has less free \
                 space than upkeep.free_percent.",
                full.join(", ")
            ));
        } else if cluster.chunks_to_recode > weak_chunks(cluster) {
            self.pending.push("re-encoding".to_owned());
        }
        if sum(cluster, |drives| u64::from(drives.is_survey_wanted)) > 0 {
            self.pending.push("integrity check pending".to_owned());
        }
        if self.steps.is_empty() && !(self.faults.is_empty() && self.pending.is_empty()) {
            self.steps.push(format!(
                "No action is needed. Before you stop a node, wait for this work: scaidrived \
                 status --wait{flags}"
            ));
        }
    }
}

/// `flags` make a suggested command reach the same node as this one.
pub fn assess(status: &Status, flags: &str) -> HealthReport {
    let cluster = &status.cluster;
    let (voters, voters_up) = voters(cluster);
    let quorum = voters / 2 + 1;
    let mut found = Findings::default();
    found.add_nodes(cluster, flags);
    found.add_keys(status);
    found.add_paused(&status.paused, flags);
    found.add_data(cluster, flags);
    let spare = spare_domains(cluster);
    let (verdict, summary) = if status.leader.is_none() || voters_up < quorum {
        let (cause, step) = if voters_up < quorum {
            (
                "no quorum",
                "Start the voters that are down, or restore the network. If they are \
                               permanently lost, see `scaidrived recover --help`.",
            )
        } else {
            (
                "no leader",
                "Wait a few seconds for an election. If none succeeds, check the \
                               network and the logs.",
            )
        };
        found.steps = vec![step.to_owned()];
        let up = format!("{voters_up} of {} reachable, {quorum} needed", count(voters, "voter"));
        (ClusterHealth::Unavailable, format!("{cause} ({up}). Reads and writes fail."))
    } else if found.faults.is_empty() {
        (ClusterHealth::Healthy, healthy_summary(cluster, &found))
    } else {
        let files = match (spare, cluster.lost_chunks) {
            (Some(_), _) if status.is_encrypted && !status.key_problems.is_empty() => {
                "All files are intact, but a node serves none once its cached key expires."
            }
            (Some(_), _) => "All files are readable.",
            (None, 0) => "Some files may be unreadable.",
            (None, _) => "Some files are unreadable.",
        };
        let faults = [found.faults.as_slice(), found.remarks.as_slice()].concat().join("; ");
        (ClusterHealth::Degraded, format!("{faults}. {files}"))
    };
    let spare = spare.filter(|_| verdict != ClusterHealth::Unavailable).unwrap_or(0);
    HealthReport {
        verdict,
        is_settled: verdict == ClusterHealth::Healthy
            && found.pending.is_empty()
            && !found.is_stalled,
        tolerated_node_failures: spare.min(voters_up.saturating_sub(quorum)),
        tolerated_drive_failures: (cluster.nodes.len() == 1).then_some(spare),
        summary,
        next_steps: found.steps,
    }
}

fn healthy_summary(cluster: &ClusterLine, found: &Findings) -> String {
    let up = match cluster.nodes.len() {
        1 => "the only node is up".to_owned(),
        nodes => format!("all {nodes} nodes are up"),
    };
    let has_parity = cluster
        .profile
        .as_deref()
        .and_then(Profile::parse)
        .is_some_and(|profile| profile.parity > 0);
    let notes = [found.pending.as_slice(), found.remarks.as_slice()].concat().join("; ");
    match (notes.is_empty(), has_parity) {
        (true, true) => format!("{up} and all data is fully redundant."),
        (true, false) => format!("{up} and all data is intact."),
        (false, _) if found.remarks.is_empty() => format!("{up}; {notes}. No problems known."),
        (false, _) => format!("{up}; {notes}."),
    }
}
