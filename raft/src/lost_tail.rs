//! Keeps a restarted node whose log may have lost its end from electing a leader without it.
//!
//! After a power loss, damage to the last synced entries looks like a write that was never
//! finished, and replay drops it. If the node had acknowledged those entries, its vote could elect
//! a node that lacks them, which would erase them on the peers that still have them. A rolled-back
//! node has the same gap.
//!
//! So after a start, a node asks the other voters where their logs end, and supports no candidate
//! that is behind one of them. If replay dropped anything, it also waits for the voters that do not
//! respond. This ends when the node has caught up with a leader or with all voters, or after
//! `voter_wait_ms` with a quorum. Withholding a vote is always safe.

use std::sync::{Mutex, PoisonError, Weak};

use futures_util::future::join_all;
use node_base::{Duration, NodeId, backoff};
use node_world::{Class, Peer};

use crate::group::Group;
use crate::types::{LogId, Vote};
use crate::voters::Voters;
use crate::wire::{Consensus, ConsensusReply, pack, unpack_reply};

/// The candidates that this node supports, including itself.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
enum Support {
    #[default]
    NoCandidate,
    /// Those whose log reaches this entry.
    From(Option<LogId>),
}

#[derive(Default)]
pub(crate) struct VoteGuard(Mutex<Support>);

impl VoteGuard {
    fn set(&self, support: Support) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = support;
    }

    pub(crate) fn supports(&self, last: Option<LogId>) -> bool {
        let support = *self.0.lock().unwrap_or_else(PoisonError::into_inner);
        matches!(support, Support::From(entry) if last >= entry)
    }
}

/// What the other voters have replied.
struct PeerLogs {
    /// The end of the longest log.
    last: Option<LogId>,
    /// Whether that log has every committed entry, because a leader or all voters have replied.
    is_complete: bool,
    has_quorum: bool,
}

/// Whether a request for a vote only asks where the log ends. No candidate has term 0, so nodes of
/// every version reply to it without any effect.
pub(crate) fn is_log_query(vote: Vote) -> bool {
    vote.leader_id.term == 0
}

impl Group {
    /// Whether this node may start an election.
    pub(crate) fn may_stand(&self) -> bool {
        !self.space.is_exhausted() && self.vote_guard.supports(self.log.end().last)
    }

    async fn query_logs(&self, timeout: Duration) -> PeerLogs {
        let voters = Voters::of(self.raft.metrics().borrow().membership_config.membership());
        let message = Consensus::Vote { vote: Vote::default().into(), last: None };
        let request = pack(*self.cluster.borrow(), &message);
        let ask = |peer: Peer| {
            let node = peer.node;
            let call = self.world.net().call(peer, Class::Consensus, request.clone(), timeout);
            async move {
                match unpack_reply(&call.await.ok()?).ok()? {
                    ConsensusReply::Vote { vote, last, .. } => {
                        Some((node, Vote::from(vote), last.map(LogId::from)))
                    }
                    _ => None,
                }
            }
        };
        let replies = join_all(self.other_voters().into_iter().map(ask)).await;
        // The metrics list no member until openraft has first published them.
        let has_all = !voters.sets().is_empty() && replies.iter().all(Option::is_some);
        let own_vote = self.log.end().vote;
        let is_leader = |(node, vote, _): &(NodeId, Vote, _)| {
            vote.committed && vote.leader_id.node_id == node.0 && Some(*vote) >= own_vote
        };
        let has_replied =
            |node| node == self.node || replies.iter().flatten().any(|reply| reply.0 == node);
        PeerLogs {
            last: replies.iter().flatten().filter_map(|(_, _, last)| *last).max(),
            is_complete: has_all || replies.iter().flatten().any(is_leader),
            has_quorum: voters.is_quorum(has_replied),
        }
    }
}

/// Lifts the guard at once unless there are several voters. Call it before any election.
pub(crate) async fn is_guard_needed(group: &Group) -> bool {
    let voters =
        group.raft.with_raft_state(|it| it.membership_state.effective().voter_ids().count());
    let is_needed = voters.await.unwrap_or(0) > 1 && group.settings.voter_wait_ms > 0;
    if is_needed {
        group.raft.runtime_config().elect(false);
    } else {
        group.vote_guard.set(Support::From(None));
    }
    is_needed
}

/// Runs until the guard is lifted.
pub(crate) async fn run(weak: Weak<Group>) {
    let (mut quorum_since, mut timeout) = (None, Duration::ZERO);
    while let Some(group) = weak.upgrade() {
        let settings = &group.settings;
        timeout = timeout.max(Duration::from_millis(settings.election_min_ms));
        let logs = group.query_logs(timeout).await;
        let is_waiting = group.log.had_torn_tail() && !logs.is_complete;
        group.vote_guard.set(if is_waiting {
            Support::NoCandidate
        } else {
            Support::From(logs.last)
        });
        if logs.has_quorum {
            quorum_since.get_or_insert(group.world.now());
        } else {
            timeout = backoff::next(timeout, settings.timeout());
        }
        group.world.sleep(Duration::from_millis(settings.heartbeat_ms)).await;
        let wait_max = Duration::from_millis(settings.voter_wait_ms);
        let is_over = quorum_since.is_some_and(|since| group.world.now().since(since) >= wait_max);
        if is_over && is_waiting {
            tracing::warn!(
                "the Raft log ended in an incomplete write, and a voter that could have those \
                 entries does not respond; continuing without it"
            );
        }
        if is_over || (logs.is_complete && group.log.end().last >= logs.last) {
            return group.vote_guard.set(Support::From(None));
        }
    }
}
