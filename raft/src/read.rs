//! Linearizable reads on any node, with Raft's ReadIndex protocol.
//!
//! The leader confirms its leadership and returns its commit index, and this node waits until it
//! has applied that index. One request serves all reads that were waiting before it was sent.
//!
//! The leader confirms by learning that a quorum had no later vote when the read began. A
//! follower's request confirms that with its own vote. Among three voters, the two are a
//! quorum, so the read takes one round trip on any node.

use std::sync::{Arc, Weak};

use node_base::plant::{self, Bug};
use node_base::{Duration, NodeId, backoff, feature};
use node_world::{Class, NetError};
use openraft::ServerState;
use raft_meta::TableError;
use tokio::sync::{Semaphore, mpsc, oneshot};

use crate::group::{Group, Leader};
use crate::types::Vote;
use crate::voters::Voters;
use crate::wire::{Control, ControlReply, pack, unpack_reply};

/// How fresh a read must be.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Consistency {
    /// Sees every write that was acknowledged on any node before the read began.
    #[default]
    Linearizable,
    /// Sees what this node has applied, without contacting the leader.
    Stale,
}

#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    #[error("the cluster has no reachable leader")]
    Unavailable { retry_after: Duration },
    #[error(transparent)]
    Tables(#[from] TableError),
}

const RETRY_AFTER: Duration = Duration::from_secs(1);
/// Later reads wait at most this long for a request in flight, before they send their own.
const STAGGER: Duration = Duration::from_millis(5);
const IN_FLIGHT_MAX: usize = 16;

pub(crate) type ReadWaiter = oneshot::Sender<Result<Option<u64>, NoLeader>>;

#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("no leader responded")]
pub(crate) struct NoLeader;

impl Group {
    /// Waits until this node has applied every write acknowledged before the call.
    pub(crate) async fn catch_up(&self) -> Result<(), ReadError> {
        match self.while_progressing(self.wait_for_read_index()).await {
            Some(Ok(())) => Ok(()),
            _ => Err(ReadError::Unavailable { retry_after: RETRY_AFTER }),
        }
    }

    async fn wait_for_read_index(&self) -> Result<(), NoLeader> {
        let (waiter, result) = oneshot::channel();
        self.readers.send(waiter).map_err(|_| NoLeader)?;
        let index = result.await.map_err(|_| NoLeader)??;
        let mut progress = self.machine.progress();
        progress.wait_for(|now| now.entry >= index).await.map_err(|_| NoLeader)?;
        Ok(())
    }

    async fn read_index(&self) -> Result<Option<u64>, NoLeader> {
        let mut limit = Duration::from_millis(self.settings.election_max_ms);
        loop {
            let result = match self.leader() {
                Leader::This => self.leader_read_index().await,
                Leader::Other(peer) => {
                    let request = self.read_request().await;
                    let request = pack(*self.cluster.borrow(), &request);
                    let (node, allowed) = (peer.node, limit + self.delays.slack());
                    let call = self.world.net().call(peer, Class::Control, request, allowed);
                    let reply = tokio::select! {
                        biased;
                        reply = call => reply,
                        () = self.leader_replaced(node) => Err(NetError::Elapsed),
                    };
                    if reply == Err(NetError::Elapsed) {
                        // The leader may be slower than this node knows.
                        limit = backoff::next(limit, self.settings.timeout());
                    }
                    let was_removed = matches!(reply, Err(NetError::Removed));
                    match reply.ok().and_then(|reply| unpack_reply(&reply).ok()) {
                        Some(ControlReply::ReadIndex(index)) => Ok(index),
                        reply if was_removed || matches!(reply, Some(ControlReply::Removed)) => {
                            self.stop_as_removed();
                            return Err(NoLeader);
                        }
                        _ => Err(NoLeader),
                    }
                }
                Leader::Unknown => Err(NoLeader),
            };
            match result {
                Err(NoLeader) => self.pause().await,
                result => return result,
            }
        }
    }

    async fn read_request(&self) -> Control<'static> {
        let may_confirm = self.check_level(feature::FOLLOWER_READS).await.is_none();
        // A vote is in the log before it is granted, while openraft's metrics may lag.
        let Some(vote) = self.log.end().vote.filter(|_| may_confirm) else {
            return Control::ReadIndex;
        };
        let applied = self.machine.progress().borrow().entry;
        Control::ReadIndexWithVote { vote: vote.into(), applied }
    }

    /// Replies to a follower, which may have sent its vote and its last applied entry.
    pub(crate) async fn handle_read(
        self: &Arc<Self>,
        follower: NodeId,
        sent: Option<(Vote, Option<u64>)>,
    ) -> ControlReply {
        self.follower_reads.record(follower);
        let index = match sent {
            Some((vote, applied)) => self.read_index_with_vote(follower, vote, applied).await,
            None => self.leader_read_index().await,
        };
        index.map_or(ControlReply::NotLeader, ControlReply::ReadIndex)
    }

    /// Returns the read index for a follower that had `vote` after its read began.
    pub(crate) async fn read_index_with_vote(
        self: &Arc<Self>,
        follower: NodeId,
        vote: Vote,
        applied: Option<u64>,
    ) -> Result<Option<u64>, NoLeader> {
        let leader = self.node;
        let skips_quorum = plant::on(Bug::SkipFollowerQuorum);
        let confirmed = self.raft.with_raft_state(move |state| {
            let voters = Voters::of(state.membership_state.effective().membership());
            let is_confirmed = state.server_state == ServerState::Leader
                && *state.vote_ref() == vote
                && voters.is_quorum(|node| node == leader || node == follower || skips_quorum);
            // Until it commits an entry of its own, a leader may not know all earlier commits.
            state.committed.filter(|id| is_confirmed && id.leader_id == vote.leader_id)
        });
        let Some(committed) = confirmed.await.map_err(|_| NoLeader)? else {
            return self.leader_read_index().await;
        };
        if applied < Some(committed.index) {
            // The heartbeats bring the follower the commit index, which may be held back otherwise.
            let group = Arc::clone(self);
            drop(self.world.spawn(async move { group.leader_read_index().await }));
        }
        Ok(Some(committed.index))
    }

    pub(crate) async fn leader_read_index(&self) -> Result<Option<u64>, NoLeader> {
        if self.is_transferring() {
            // The confirming heartbeats would keep the followers from electing the successor.
            return Err(NoLeader);
        }
        let (index, _) = self.raft.get_read_log_id().await.map_err(|_| NoLeader)?;
        Ok(index.map(|id| id.index))
    }
}

/// Fetches one read index for each batch of waiting reads, until the node shuts down.
pub(crate) async fn run(group: Weak<Group>, mut readers: mpsc::UnboundedReceiver<ReadWaiter>) {
    let slots = Arc::new(Semaphore::new(IN_FLIGHT_MAX));
    while let Some(first) = readers.recv().await {
        let Ok(slot) = Arc::clone(&slots).acquire_owned().await else { return };
        let mut waiters = vec![first];
        while let Ok(next) = readers.try_recv() {
            waiters.push(next);
        }
        let Some(group) = group.upgrade() else { return };
        let world = group.world.clone();
        let mut request = Box::pin(async move {
            let index = group.while_progressing(group.read_index()).await.unwrap_or(Err(NoLeader));
            for waiter in waiters {
                // The read may have timed out.
                let _ = waiter.send(index);
            }
            drop(slot);
        });
        if world.within(STAGGER, &mut request).await.is_err() {
            drop(world.spawn(request));
        }
    }
}
