//! Reconciles the Raft membership with the replicated node table, and detects failed nodes.
//!
//! The table holds each node's desired role. The leader moves the membership towards it one change
//! at a time, and needs no other durable state, so a new leader can continue at any point.
//!
//! - A new node starts as a learner. It can become a voter once it responds and has caught up.
//! - Voters are an odd number, at most seven, spread over the zones. Current voters are preferred.
//! - With three or more zones, fewer nodes vote if one zone would otherwise have a majority.
//! - The voters change only if a majority of the new set responds.
//! - A leader never removes its own vote; it transfers the leadership first. openraft does not
//!   elect a node whose log says that it is no voter, and no other log may have that entry yet.
//! - Once a removed node no longer votes, its messages are rejected. It exits when it learns this.
//!
//! As in Ceph, a node that stays unresponsive is marked *out*, so that its shards are rebuilt
//! elsewhere. It is marked in when it responds again.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{PoisonError, Weak};

use futures_util::future::join_all;
use node_base::{Duration, NodeId};
use node_world::{Class, Instant, Peer};
use openraft::{ChangeMembers, ServerState};
use raft_meta::command::ClusterCommand;
use raft_meta::table::cluster::{DesiredRole, Node, Nodes, Releases};
use raft_meta::{Command, TableError, table};

use crate::group::Group;
use crate::types::Members;
use crate::wire::{Control, ControlReply, pack, unpack_reply};

/// The most voters that a cluster has. Its other nodes are learners.
const VOTERS_MAX: usize = 7;
/// The most entries by which a learner may lag when it is promoted.
const LAG_MAX: u64 = 200;
/// A node is down after this many probe intervals without a reply.
const MISSED_PROBES_MAX: u64 = 3;
const TRANSFER_PAUSE: Duration = Duration::from_secs(10);
/// The loop interval of a leader that has no TLS certificate yet.
const UNCERTIFIED_PAUSE: Duration = Duration::from_millis(50);

type Change = ChangeMembers<u64, String>;

#[derive(Clone, PartialEq, Eq, Debug)]
enum Step {
    Change(Change),
    /// Transfer the leadership to one of these voters.
    Transfer(BTreeSet<u64>),
}

/// The leader's view of its peers during one term.
#[derive(Default)]
struct Liveness {
    term: u64,
    /// When each node last replied, or was first probed.
    last_seen: BTreeMap<u64, Instant>,
    /// The nodes last logged as unresponsive.
    down: BTreeSet<u64>,
    transfer_at: Option<Instant>,
}

/// Runs on every node until shutdown. It also renews the certificate and reacts to low space.
pub(crate) async fn run(weak: Weak<Group>) {
    let (mut peers, mut certified) = (Liveness::default(), None);
    while let Some(group) = weak.upgrade() {
        let mut interval = Duration::from_millis(group.settings.probe_ms.max(1));
        let world = group.world.clone();
        let is_leader = group.raft.metrics().borrow().state == ServerState::Leader;
        group.renew_certificate(is_leader, &mut certified).await;
        if is_leader && certified.is_none() && world.net().credentials().is_some() {
            // A restored cluster has no CA yet, and joining nodes need one.
            interval = interval.min(UNCERTIFIED_PAUSE);
        }
        group.reconcile_members(&mut peers).await;
        Box::pin(group.handle_low_space()).await;
        drop(group);
        world.sleep(interval).await;
    }
}

impl Group {
    async fn reconcile_members(&self, peers: &mut Liveness) {
        let read = |tables: &dyn crate::tables::Engine| {
            let tables = tables.snapshot()?;
            let rows = table::all::<Nodes>(&*tables, &())?.into_iter().map(|(_, node)| node);
            // The nodes that have reported their software release.
            let listed = table::all::<Releases>(&*tables, &())?.into_iter();
            Ok::<_, TableError>((rows.collect(), listed.map(|((node,), _)| NodeId(node)).collect()))
        };
        let (rows, listed): (Vec<Node>, Vec<NodeId>) = match self.machine.on_tables(read).await {
            Ok(read) => read,
            Err(error) => {
                tracing::debug!(%error, "cannot read the node table");
                return;
            }
        };
        let metrics = self.raft.metrics().borrow().clone();
        let members = metrics.membership_config.membership();
        // A removed node is accepted while it still votes, because the quorum may need it.
        let votes = |node: &Node| members.voter_ids().any(|voter| voter == node.id.0);
        let removed =
            rows.iter().filter(|node| node.desired_role == DesiredRole::Removed && !votes(node));
        let removed: BTreeSet<NodeId> = removed.map(|node| node.id).collect();
        let is_leader = metrics.state == ServerState::Leader;
        if removed.contains(&self.node) && !is_leader {
            self.stop_as_removed();
        }
        if let Some(credentials) = self.world.net().credentials() {
            credentials.revoke(removed.clone());
        }
        let gone = listed.into_iter().find(|node| removed.contains(node));
        *self.removed.lock().unwrap_or_else(PoisonError::into_inner) = removed;
        if !is_leader {
            *peers = Liveness::default();
            return;
        }
        if let Some(node) = gone {
            self.try_propose(ClusterCommand::ForgetRelease { node }).await;
        }
        if peers.term != metrics.current_term {
            *peers = Liveness { term: metrics.current_term, ..Liveness::default() };
        }
        let replies = self.probe(&rows).await;
        self.update_liveness(peers, &rows, &replies).await;
        let timeout = Duration::from_millis(self.settings.probe_ms * MISSED_PROBES_MAX);
        let now = self.world.now();
        let up = |node: u64| {
            let last_seen = peers.last_seen.get(&node);
            node == self.node.0 || last_seen.is_some_and(|at| now.since(*at) <= timeout)
        };
        for row in rows.iter().filter(|row| row.desired_role != DesiredRole::Removed) {
            let (node, is_up) = (row.id, up(row.id.0));
            if !is_up && peers.down.insert(node.0) {
                tracing::warn!(%node, address = row.address, "a node is not responding");
            } else if is_up && peers.down.remove(&node.0) {
                tracing::info!(%node, address = row.address, "a node is responding again");
            }
        }
        let applied = metrics.last_applied.map_or(0, |id| id.index);
        let ready = |node: u64| self.has_caught_up(node, replies.get(&node).copied(), applied);
        // A transfer blocks commits, so attempts are rate-limited.
        let may_transfer = peers.transfer_at.is_none_or(|at| now.since(at) >= TRANSFER_PAUSE);
        // A leader's entry can count as committed before its own sync. Waiting for apply keeps a
        // membership change from building on one that could still be lost.
        let is_applied = *metrics.membership_config.log_id() <= metrics.last_applied;
        match next_step((self.node.0, members), &rows, up, ready).filter(|_| is_applied) {
            Some(Step::Change(change)) => self.change(change).await,
            Some(Step::Transfer(voters)) if may_transfer => {
                peers.transfer_at = Some(now);
                self.transfer_leadership_to(&voters).await;
            }
            Some(Step::Transfer(_)) | None => {}
        }
    }

    /// Whether a learner that has applied `theirs` entries can vote without delaying commits.
    fn has_caught_up(&self, node: u64, theirs: Option<u64>, applied: u64) -> bool {
        theirs.is_some_and(|theirs| theirs + LAG_MAX >= applied)
            && self.matched().get(&node).is_some_and(|matched| self.log.is_near_end(*matched))
    }

    pub(crate) async fn progress(&self) -> Result<BTreeMap<u64, u64>, TableError> {
        let read =
            |tables: &dyn crate::tables::Engine| table::all::<Nodes>(&*tables.snapshot()?, &());
        let rows = self.machine.on_tables(read).await?;
        let rows: Vec<Node> = rows.into_iter().map(|(_, node)| node).collect();
        Ok(self.probe(&rows).await)
    }

    /// Returns the applied index of each peer that responds.
    async fn probe(&self, rows: &[Node]) -> BTreeMap<u64, u64> {
        let limit = self.settings.election_min_ms.max(self.settings.probe_ms);
        let limit = Duration::from_millis(limit);
        let others = rows
            .iter()
            .filter(|row| row.desired_role != DesiredRole::Removed && row.id != self.node);
        let probe_one = |row: &Node| {
            let peer = Peer { node: row.id, address: row.address.clone() };
            let request = pack(*self.cluster.borrow(), &Control::Probe);
            let call = self.world.net().call(peer, Class::Control, request, limit);
            let (node, sent_at) = (row.id.0, self.world.now());
            async move {
                let reply = call.await.ok()?;
                self.delays.record_since(sent_at);
                match unpack_reply(&reply) {
                    Ok(ControlReply::Applied(entry)) => Some((node, entry.unwrap_or(0))),
                    _ => None,
                }
            }
        };
        join_all(others.map(probe_one)).await.into_iter().flatten().collect()
    }

    /// Records the replies, and marks nodes out or in.
    async fn update_liveness(
        &self,
        peers: &mut Liveness,
        rows: &[Node],
        replies: &BTreeMap<u64, u64>,
    ) {
        let now = self.world.now();
        let out_after = Duration::from_millis(self.settings.out_after_ms);
        for row in rows.iter().filter(|row| row.desired_role != DesiredRole::Removed) {
            let last_seen = peers.last_seen.entry(row.id.0).or_insert(now);
            let is_up = row.id == self.node || replies.contains_key(&row.id.0);
            if is_up {
                *last_seen = now;
            }
            let is_out = !is_up && (row.is_out || now.since(*last_seen) >= out_after);
            if is_out == row.is_out {
                continue;
            }
            if is_out {
                tracing::warn!(node = %row.id, "a node has not responded for raft.out_after_ms: \
                                                marking it out and rebuilding its shards on the \
                                                other nodes");
            } else {
                tracing::info!(
                    node = %row.id,
                    "a node that was marked out is responding again: marking it in"
                );
            }
            self.try_propose(ClusterCommand::SetOut { node: row.id, is_out }).await;
        }
    }

    /// A failure is ignored, because the next round proposes the command again.
    async fn try_propose(&self, command: ClusterCommand) {
        if let Err(error) = self.propose_as_node(Command::Cluster(command)).await {
            tracing::debug!(%error, "the proposal failed and will be retried");
        }
    }

    async fn change(&self, change: Change) {
        tracing::info!(?change, "changing the Raft membership");
        let (raft, limit) = (self.raft.clone(), self.settings.timeout());
        let changing = self.world.spawn(async move { raft.change_membership(change, true).await });
        match self.world.within(limit, changing).await {
            Ok(Ok(Ok(_))) => {}
            Ok(Ok(Err(error))) => tracing::debug!(%error, "the membership change failed"),
            // The change continues in the background, or the next leader completes it.
            _ => tracing::debug!("the membership change is still pending"),
        }
    }

    pub(crate) fn is_removed(&self, node: NodeId) -> bool {
        self.removed.lock().unwrap_or_else(PoisonError::into_inner).contains(&node)
    }

    pub(crate) fn stop_as_removed(&self) {
        self.failure.send_if_modified(|why| {
            let is_first = why.is_none();
            why.get_or_insert(REMOVED.to_owned());
            is_first
        });
    }
}

pub(crate) const REMOVED: &str = "it was removed from the cluster";

/// Returns `None` if the membership matches the node table, or the next change must wait.
fn next_step(
    (leader, members): (u64, &Members),
    rows: &[Node],
    up: impl Fn(u64) -> bool,
    ready: impl Fn(u64) -> bool,
) -> Option<Step> {
    let known: BTreeMap<u64, &String> = members.nodes().map(|(node, at)| (*node, at)).collect();
    let active = || {
        rows.iter()
            .filter(|row| row.desired_role != DesiredRole::Removed && !row.address.is_empty())
    };
    let new: BTreeMap<u64, String> = active()
        .filter(|row| !known.contains_key(&row.id.0))
        .map(|row| (row.id.0, row.address.clone()))
        .collect();
    if !new.is_empty() {
        return Some(Step::Change(Change::AddNodes(new)));
    }
    let moved: BTreeMap<u64, String> = active()
        .filter(|row| known.get(&row.id.0).is_some_and(|at| **at != row.address))
        .map(|row| (row.id.0, row.address.clone()))
        .collect();
    if !moved.is_empty() {
        return Some(Step::Change(Change::SetNodes(moved)));
    }
    let joint = members.get_joint_config();
    let votes: BTreeSet<u64> = joint.last().cloned().unwrap_or_default();
    let mut wanted = choose_voters(rows, &votes, &up, &ready);
    let responding = wanted.iter().filter(|node| up(**node)).count();
    if (joint.len() > 1 || wanted != votes) && responding * 2 > wanted.len() {
        if !wanted.contains(&leader) {
            let can_lead = |node: &&u64| up(**node) && members.voter_ids().any(|id| id == **node);
            let next: BTreeSet<u64> = wanted.iter().filter(can_lead).copied().collect();
            if !next.is_empty() {
                return Some(Step::Transfer(next));
            }
            wanted.insert(leader);
        }
        return Some(Step::Change(Change::ReplaceAllVoters(wanted)));
    }
    let gone: BTreeSet<u64> = rows
        .iter()
        .filter(|row| row.desired_role == DesiredRole::Removed)
        .map(|row| row.id.0)
        .filter(|node| known.contains_key(node) && !joint.iter().any(|set| set.contains(node)))
        .collect();
    (!gone.is_empty()).then_some(Step::Change(Change::RemoveNodes(gone)))
}

/// Returns how many of these nodes vote: the largest odd number that leaves a quorum after the
/// loss of any one zone. With fewer than three zones there is none, and it is the largest odd one.
pub fn count_votes<'a>(candidates: impl Iterator<Item = &'a Node>) -> usize {
    let mut zones: BTreeMap<&str, usize> = BTreeMap::new();
    candidates.for_each(|node| *zones.entry(&node.zone).or_default() += 1);
    let counts = || (1..=zones.values().sum::<usize>().min(VOTERS_MAX)).step_by(2);
    let survives_zone = |votes: &usize| {
        zones.values().map(|nodes| (votes / 2).min(*nodes)).sum::<usize>() >= *votes
    };
    counts().filter(survives_zone).max().or_else(|| counts().max()).unwrap_or(0)
}

fn choose_voters(
    rows: &[Node],
    votes: &BTreeSet<u64>,
    up: impl Fn(u64) -> bool,
    ready: impl Fn(u64) -> bool,
) -> BTreeSet<u64> {
    let is_eligible = |row: &&Node| {
        let id = row.id.0;
        row.desired_role == DesiredRole::MayVote
            && (votes.contains(&id) || (ready(id) && up(id) && !row.is_out))
    };
    let mut candidates: Vec<&Node> = rows.iter().filter(is_eligible).collect();
    let count = count_votes(candidates.iter().copied());
    let mut zones: BTreeMap<&str, usize> = BTreeMap::new();
    let mut chosen = BTreeSet::new();
    while chosen.len() < count {
        let rank = |row: &Node| {
            let id = row.id.0;
            let in_zone = zones.get(row.zone.as_str()).copied().unwrap_or(0);
            (row.is_out, in_zone, !votes.contains(&id), !up(id), id)
        };
        let best = (0..candidates.len()).min_by_key(|at| rank(candidates[*at]));
        let Some(best) = best.map(|at| candidates.swap_remove(at)) else { break };
        *zones.entry(&best.zone).or_default() += 1;
        chosen.insert(best.id.0);
    }
    chosen
}

#[cfg(test)]
mod tests;
