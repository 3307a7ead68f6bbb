//! The write path of Raft: routes a proposal to the leader, which batches proposals into entries.
//!
//! A proposal is retried only if it certainly was not appended, or if it has an idempotency key, so
//! a command never takes effect twice. Otherwise the caller learns that the result is uncertain.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

use bytes::Bytes;
use node_base::limits::{CLOCK_SKEW_MAX, COMMAND_MAX};
use node_base::{Duration, FIRST_LEVEL};
use openraft::ServerState;
use openraft::error::{ClientWriteError, Fatal};
use openraft::metrics::RaftServerMetrics;
use raft_meta::query::level;
use raft_meta::{Outcome, Proposal, Refusal, TableError};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, SemaphorePermit, mpsc, oneshot};

use crate::batch::{FULL_BYTES, join};
use crate::gather::Batcher;
use crate::group::{Group, Leader};
use crate::tables::Engine;
use crate::types::encode;

/// Why a proposal has no outcome. Only after `Uncertain` can the command take effect.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ProposeError {
    #[error("a command of {size} bytes is over the limit of {max}")]
    TooLarge { size: usize, max: usize },
    #[error("the cluster has no reachable leader")]
    Unavailable { retry_after: Duration },
    #[error("it is unknown whether the command was applied")]
    Uncertain { retry_after: Duration },
    #[error("this node has stopped replicating: {0}")]
    Stopped(String),
}

impl ProposeError {
    pub(crate) fn uncertain() -> Self {
        Self::Uncertain { retry_after: RETRY_AFTER }
    }
}

const RETRY_AFTER: Duration = Duration::from_secs(1);
/// How long a former leader still waits for the outcome of its last batch.
const STEP_DOWN_GRACE: Duration = Duration::from_secs(1);
/// A proposal from this size on is *bulk*: it has many files or chunks.
const BULK_BYTES_MIN: usize = 32 << 10;
/// The most bytes of bulk proposals that a node has in flight: one full batch, and the next.
pub(crate) const BULK_BYTES_MAX: usize = 2 * FULL_BYTES;

pub(crate) struct PendingProposal {
    pub(crate) proposal: Bytes,
    pub(crate) reply: oneshot::Sender<Result<Bytes, AttemptError>>,
    _permit: OwnedSemaphorePermit,
}

impl PendingProposal {
    /// Waits until the proposal fits the queue's memory limit: `budget` has one permit per KiB.
    pub(crate) async fn new(
        proposal: Bytes,
        budget: &Arc<Semaphore>,
    ) -> Result<(Self, oneshot::Receiver<Result<Bytes, AttemptError>>), AttemptError> {
        let size = u32::try_from(proposal.len() / 1024 + 1).unwrap_or(u32::MAX);
        let permit = Arc::clone(budget).acquire_many_owned(size).await.map_err(|_| stopping())?;
        let (reply, receiver) = oneshot::channel();
        Ok((Self { proposal, reply, _permit: permit }, receiver))
    }
}

/// Why one attempt failed. Only after `Uncertain` can the command take effect.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum AttemptError {
    NotLeader,
    Uncertain,
    Stopped(String),
}

impl Group {
    pub(crate) async fn propose_command(
        &self,
        proposal: &Proposal,
    ) -> Result<Outcome, ProposeError> {
        let (is_keyed, level) = (proposal.idempotency_key.is_some(), proposal.level());
        let outcome = self.propose(Bytes::from(proposal.encode()), is_keyed, level).await?;
        postcard::from_bytes(&outcome).map_err(|_| ProposeError::uncertain())
    }

    /// Rejects a command above the cluster's feature level, the format version that all nodes
    /// support. Apply checks this too, but too late: a node that cannot decode an entry must stop.
    pub(crate) async fn check_level(&self, needed: u32) -> Option<Refusal> {
        if needed <= self.known_level.load(Ordering::Relaxed) {
            return None;
        }
        let read = |tables: &dyn Engine| level::active(&*tables.snapshot()?);
        let active: Result<u32, TableError> = self.machine.on_tables(read).await;
        let active = active.unwrap_or(FIRST_LEVEL);
        self.known_level.fetch_max(active, Ordering::Relaxed);
        (needed > active).then_some(Refusal::LevelTooLow { needed, active })
    }

    /// Commits an encoded proposal through the current leader, and returns its encoded outcome.
    /// `is_keyed` says whether it has an idempotency key.
    pub(crate) async fn propose(
        &self,
        proposal: Bytes,
        is_keyed: bool,
        level: u32,
    ) -> Result<Bytes, ProposeError> {
        if let Some(refusal) = self.check_level(level).await {
            return Ok(Bytes::from(encode(&Outcome::Err(refusal))));
        }
        let (size, max) = (proposal.len(), COMMAND_MAX);
        if size > max {
            return Err(ProposeError::TooLarge { size, max });
        }
        let (mut is_uncertain, mut is_pending) = (false, false);
        let stamped_at = self.world.wall();
        let attempts = async {
            let _permit =
                if size < BULK_BYTES_MIN { None } else { Box::pin(self.admit_bulk(size)).await };
            // Stop if the clock was set back: the proposal's timestamp now lies in the future, and
            // the leader no longer rejects this node's messages for their clock skew.
            while stamped_at.since(self.world.wall()) <= CLOCK_SKEW_MAX {
                is_pending = true;
                let reply = match self.leader() {
                    Leader::This => self.propose_as_leader(proposal.clone()).await,
                    Leader::Other(_) => self.forward(proposal.clone()).await,
                    Leader::Unknown => Err(AttemptError::NotLeader),
                };
                is_pending = false;
                is_uncertain |= reply == Err(AttemptError::Uncertain);
                match reply {
                    Err(AttemptError::NotLeader) => self.pause().await,
                    Err(AttemptError::Uncertain) if is_keyed => self.pause().await,
                    reply => return reply,
                }
            }
            Err(AttemptError::NotLeader)
        };
        let reply = self.while_progressing(attempts).await;
        match reply {
            Some(Ok(outcome)) => Ok(outcome),
            _ if is_uncertain || is_pending => Err(ProposeError::uncertain()),
            Some(Err(AttemptError::Stopped(why))) => Err(ProposeError::Stopped(why)),
            _ => Err(ProposeError::Unavailable { retry_after: RETRY_AFTER }),
        }
    }

    /// Makes a bulk proposal wait outside the queue, where small ones overtake it. It also waits
    /// while the write buffer is behind with flushing, because a full buffer stalls every request.
    async fn admit_bulk(&self, size: usize) -> Option<SemaphorePermit<'_>> {
        let permits = u32::try_from(size.min(BULK_BYTES_MAX)).ok()?;
        let permit = self.bulk_budget.acquire_many(permits).await.ok();
        // A longer wait could look like a cluster without progress.
        let limit = self.settings.timeout() / 2;
        let _ = self.world.within(limit, self.machine.wait_for_buffer_room()).await;
        permit
    }

    pub(crate) async fn propose_as_leader(&self, proposal: Bytes) -> Result<Bytes, AttemptError> {
        if proposal.len() > COMMAND_MAX || self.is_transferring() {
            return Err(AttemptError::NotLeader);
        }
        self.queue(proposal, &self.proposals).await
    }

    /// Resolves shortly after this node loses the leadership. openraft never reports the result of
    /// entries that a snapshot has replaced.
    fn stepped_down(&self) -> impl Future<Output = ()> + Send + use<> {
        let (mut metrics, world) = (self.raft.server_metrics(), self.world.clone());
        async move {
            let is_over = |now: &RaftServerMetrics<u64, String>| now.state != ServerState::Leader;
            let _ = metrics.wait_for(is_over).await;
            world.sleep(STEP_DOWN_GRACE).await;
        }
    }

    /// Queues a proposal and waits for its outcome.
    pub(crate) async fn queue(
        &self,
        proposal: Bytes,
        queue: &mpsc::UnboundedSender<PendingProposal>,
    ) -> Result<Bytes, AttemptError> {
        let (waiting, receiver) = PendingProposal::new(proposal, &self.queue_budget).await?;
        queue.send(waiting).map_err(|_| stopping())?;
        receiver.await.unwrap_or(Err(AttemptError::Uncertain))
    }
}

fn stopping() -> AttemptError {
    AttemptError::Stopped("it is stopping".to_owned())
}

/// Batches queued proposals in order, until the node shuts down.
///
/// One batch is in flight at a time, so batches grow with the load, and more proposals share each
/// message, sync and transaction.
pub(crate) async fn run(group: Weak<Group>, mut proposals: Batcher) {
    while let Some(first) = proposals.first().await {
        let Some(group) = group.upgrade() else { return };
        let batch = proposals.gather(first, 0).await;
        if batch.is_empty() {
            continue;
        }
        if group.space.is_exhausted() {
            fail_batch(batch, &AttemptError::NotLeader);
            continue;
        }
        let joined = join(batch.iter().map(|waiting| &waiting.proposal));
        let truncations = group.log.truncations();
        let before = truncations.load(Ordering::Relaxed);
        group.machine.prepare(joined.clone());
        let reply = match group.raft.client_write_ff(joined).await {
            Ok(reply) => reply,
            Err(error) => {
                stop(batch, &error);
                continue;
            }
        };
        let stepped_down = group.stepped_down();
        drop(group);
        let written = tokio::select! {
            biased;
            written = reply => written.ok(),
            () = stepped_down => None,
        };
        proposals.count_writers(batch.len());
        deliver(batch, written, truncations.load(Ordering::Relaxed) != before);
    }
}

type WriteResult =
    Result<openraft::raft::ClientWriteResponse<crate::types::Types>, ClientWriteError<u64, String>>;

/// Delivers each proposal's result to its caller, if that is still waiting.
///
/// openraft returns the same error for a batch that was never appended and for one that was
/// truncated. The latter may survive on another node, which could become leader and commit it.
fn deliver(batch: Vec<PendingProposal>, written: Option<WriteResult>, was_truncated: bool) {
    let outcomes = match written {
        Some(Ok(response)) if response.data.len() == batch.len() => response.data,
        Some(Err(_)) if !was_truncated => return fail_batch(batch, &AttemptError::NotLeader),
        _ => return fail_batch(batch, &AttemptError::Uncertain),
    };
    for (waiting, outcome) in batch.into_iter().zip(outcomes) {
        let _ = waiting.reply.send(Ok(outcome));
    }
}

fn stop(batch: Vec<PendingProposal>, error: &Fatal<u64>) {
    fail_batch(batch, &AttemptError::Stopped(error.to_string()));
}

pub(crate) fn fail_batch(batch: Vec<PendingProposal>, why: &AttemptError) {
    for waiting in batch {
        let _ = waiting.reply.send(Err(why.clone()));
    }
}
