//! Leadership transfer, and fast failover when the leader's process exits.
//!
//! openraft only holds an election after a timeout, which is slow if the leader is known to be
//! gone. So each voter keeps a long poll (`Control::Watch`) open to the leader. A leader that steps
//! down replies to its chosen successor. If its process exits, the poll breaks and a new connection
//! is refused, and the voters start an election as early as they may.
//!
//! - Followers refuse to vote for `election_max_ms` after hearing from a leader (its lease). A
//!   transferring leader suspends heartbeats, proposals and reads for that long.
//! - After an exit, voters campaign in the order of their ids, to avoid split votes.
//! - A voter that cannot connect to the leader, but still gets its heartbeats, does nothing.

use std::collections::BTreeSet;
use std::sync::Weak;

use node_base::{Duration, NodeId};
use node_world::{Class, NetError, Peer};
use openraft::metrics::RaftServerMetrics;
use openraft::{RaftMetrics, ServerState};

use crate::group::Group;
use crate::types::Vote;
use crate::wire::{Control, ControlReply, pack, unpack_reply};

const POLL_TIMEOUT: Duration = Duration::from_secs(30);
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// The delay between the campaigns of consecutive voters.
const STAGGER: Duration = Duration::from_millis(60);
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(3);

type Metrics = RaftMetrics<u64, String>;

/// The state of a leadership transfer from this node.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum Successor {
    #[default]
    None,
    /// The transfer has begun, and waits for the lease to expire.
    Pending,
    Chosen(NodeId),
}

enum PollResult {
    /// The leader chose this node as its successor.
    TakeOver,
    Broken(Leadership),
    /// The leader rejected the poll, or sent an unexpected reply.
    Failed,
    Repeat,
}

struct Leadership {
    leader: Peer,
    vote: Vote,
}

/// Watches the current leader until the node shuts down.
pub(crate) async fn run(weak: Weak<Group>) {
    while let Some(group) = weak.upgrade() {
        let world = group.world.clone();
        let poll = group.poll_leader();
        drop(group);
        let result = poll.await;
        let Some(group) = weak.upgrade() else { return };
        match result {
            PollResult::TakeOver => {
                tracing::info!("the leader is stopping and transfers leadership to this node");
                group.elect().await;
                // The old leader repeats this reply until it learns of the new one.
                drop(group);
                world.sleep(RETRY_PAUSE).await;
            }
            PollResult::Broken(leadership) => {
                if !group.elect_if_leader_exited(leadership).await {
                    drop(group);
                    world.sleep(RETRY_PAUSE).await;
                }
            }
            PollResult::Failed => {
                drop(group);
                world.sleep(RETRY_PAUSE).await;
            }
            PollResult::Repeat => group.pause().await,
        }
    }
}

impl Group {
    fn poll_leader(&self) -> impl Future<Output = PollResult> + Send + use<> {
        let mut metrics = self.raft.server_metrics();
        let now = metrics.borrow_and_update().clone();
        let votes = now.membership_config.membership().voter_ids().any(|id| id == self.node.0);
        let (cluster, world) = (*self.cluster.borrow(), self.world.clone());
        let leader = now.current_leader.filter(|id| votes && *id != self.node.0).and_then(|id| {
            let address = now.membership_config.membership().get_node(&id)?.clone();
            Some(Peer { node: NodeId(id), address })
        });
        async move {
            let vote = now.vote;
            let Some(leader) = leader else {
                // Only a voter that follows a known leader has anything to watch.
                let is_other = |next: &RaftServerMetrics<u64, String>| {
                    next.vote != vote
                        || next.current_leader != now.current_leader
                        || next.membership_config != now.membership_config
                };
                let _ = world.within(POLL_TIMEOUT, metrics.wait_for(is_other)).await;
                return PollResult::Repeat;
            };
            let request = pack(cluster, &Control::Watch);
            let call = world.net().call(leader.clone(), Class::Control, request, POLL_TIMEOUT);
            let reply = tokio::select! {
                biased;
                reply = call => reply,
                _ = metrics.wait_for(|now| now.vote != vote) => return PollResult::Repeat,
            };
            match reply {
                Ok(reply) => match unpack_reply(&reply) {
                    Ok(ControlReply::TakeOver) => PollResult::TakeOver,
                    Ok(ControlReply::NotLeader) => PollResult::Repeat,
                    _ => PollResult::Failed,
                },
                Err(NetError::Broken(_) | NetError::Unreachable(_)) => {
                    PollResult::Broken(Leadership { leader, vote })
                }
                Err(NetError::Elapsed) => PollResult::Repeat,
                Err(_) => PollResult::Failed,
            }
        }
    }

    /// Starts an election if the leader's process has exited. Returns false if that is unknown.
    async fn elect_if_leader_exited(&self, leadership: Leadership) -> bool {
        let Leadership { leader, vote } = leadership;
        let (node, since) = (leader.node, self.world.now());
        let request = pack(*self.cluster.borrow(), &Control::Probe);
        let limit = Duration::from_millis(self.settings.election_min_ms);
        let reply = self.world.net().call(leader, Class::Control, request, limit).await;
        if !matches!(reply, Err(NetError::Unreachable(_))) {
            // The leader is alive, or the ordinary election timeout will handle it.
            return reply.is_ok();
        }
        let metrics = self.raft.metrics();
        let rank = {
            let now = metrics.borrow();
            let voters = now.membership_config.membership().voter_ids();
            voters.filter(|id| *id < self.node.0 && *id != node.0).count()
        };
        let lease = Duration::from_millis(self.settings.election_max_ms);
        let stagger = STAGGER * u32::try_from(rank).unwrap_or(u32::MAX);
        // Slightly longer than the lease, so that the others will grant their votes.
        self.world.sleep(lease + STAGGER / 4 + stagger).await;
        let is_quiet = *self.leader_seen.borrow() <= since;
        if is_quiet && metrics.borrow().vote == vote && self.may_stand() {
            tracing::info!(leader = %node, "the leader's process has ended; starting an election");
            self.elect().await;
        }
        true
    }

    async fn elect(&self) {
        // `Raft::fatal_error` reports a stopped openraft.
        let _ = self.raft.trigger().elect().await;
    }

    /// The leader's side of the long poll.
    pub(crate) async fn handle_watch(&self, from: NodeId) -> ControlReply {
        let mut successor = self.successor.subscribe();
        let mut metrics = self.raft.server_metrics();
        tokio::select! {
            biased;
            chosen = successor.wait_for(|next| *next == Successor::Chosen(from)) => match chosen {
                Ok(_) => ControlReply::TakeOver,
                Err(_) => ControlReply::NotLeader,
            },
            _ = metrics.wait_for(|now| now.state != ServerState::Leader) => ControlReply::NotLeader,
        }
    }

    pub(crate) fn is_transferring(&self) -> bool {
        *self.successor.borrow() != Successor::None
    }

    /// Transfers the leadership to any voter before shutdown. This node does not resume it.
    pub(crate) async fn transfer_leadership(&self) {
        let transfer = async {
            // A transfer may already be running because this node is being demoted.
            let mut successor = self.successor.subscribe();
            let _ = successor.wait_for(|next| *next == Successor::None).await;
            self.run_transfer(|_| true).await;
        };
        if self.world.within(TRANSFER_TIMEOUT, transfer).await.is_err() {
            tracing::warn!(
                "the leadership transfer timed out; the other nodes will elect a leader"
            );
        }
    }

    /// Transfers the leadership to one of `voters`, and resumes it if none takes over.
    pub(crate) async fn transfer_leadership_to(&self, voters: &BTreeSet<u64>) {
        if self.is_transferring() {
            return;
        }
        let transfer = self.run_transfer(|node| voters.contains(&node));
        if self.world.within(TRANSFER_TIMEOUT, transfer).await.is_err() {
            tracing::warn!("the leadership transfer timed out and will be retried");
        }
        self.raft.runtime_config().heartbeat(true);
        self.successor.send_replace(Successor::None);
    }

    async fn run_transfer(&self, eligible: impl Fn(u64) -> bool) {
        let mut metrics = self.raft.metrics();
        let is_leader = metrics.borrow().state == ServerState::Leader;
        if !is_leader || self.choose_successor(&eligible).is_none() {
            return;
        }
        self.successor.send_replace(Successor::Pending);
        self.raft.runtime_config().heartbeat(false);
        // Pending proposals must finish first.
        let is_done = |now: &Metrics| now.last_applied.map(|id| id.index) >= now.last_log_index;
        if metrics.wait_for(is_done).await.is_err() {
            return;
        }
        let lease = Duration::from_millis(self.settings.election_max_ms);
        self.world.sleep(lease + STAGGER / 4).await;
        let Some(next) = self.choose_successor(&eligible) else { return };
        tracing::info!(%next, "transferred leadership to another node");
        self.successor.send_replace(Successor::Chosen(next));
        let other = |now: &Option<u64>| now.is_some_and(|now| now != self.node.0);
        let _ = metrics.wait_for(|now| other(&now.current_leader)).await;
    }

    /// Returns the eligible voter with the longest replicated log.
    fn choose_successor(&self, eligible: impl Fn(u64) -> bool) -> Option<NodeId> {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow();
        let others = metrics.replication.as_ref()?.iter();
        let votes = |id: &u64| metrics.membership_config.membership().voter_ids().any(|v| v == *id);
        let others = others.filter(|(id, _)| **id != self.node.0 && votes(id) && eligible(**id));
        others.max_by_key(|(_, matched)| **matched).map(|(id, _)| NodeId(*id))
    }
}
