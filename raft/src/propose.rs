//! Proposals, gathered into batches where this node leads.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

use bytes::Bytes;
use node_base::limits::{CLOCKS_DIFFER_MAX, COMMAND_MAX};
use node_base::{Duration, FIRST_LEVEL};
use openraft::ServerState;
use openraft::error::{ClientWriteError, Fatal};
use openraft::metrics::RaftServerMetrics;
use raft_meta::query::level;
use raft_meta::{Outcome, Proposal, Refusal, TableError};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot};

use crate::batch::join;
use crate::gather::Gatherer;
use crate::group::{Group, Leader};
use crate::tables::Engine;
use crate::types::encode;

/// Why a proposal has no outcome.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ProposeError {
    /// Nothing happened.
    #[error("a command of {size} bytes is over the limit of {max}")]
    TooLarge { size: usize, max: usize },
    /// Nothing happened; try again after a while.
    #[error("the cluster has no reachable leader")]
    Unavailable { retry_after: Duration },
    /// It may have happened, or may yet happen.
    #[error("it is unknown whether the command was applied")]
    Uncertain { retry_after: Duration },
    /// Nothing happened.
    #[error("this node has stopped replicating: {0}")]
    Stopped(String),
}

impl ProposeError {
    pub(crate) fn uncertain() -> Self {
        Self::Uncertain { retry_after: RETRY_AFTER }
    }
}

/// When to try again.
const RETRY_AFTER: Duration = Duration::from_secs(1);
/// How long what a leader proposed may still be applied here once another leads.
const SETTLES_WITHIN: Duration = Duration::from_secs(1);

/// A proposal that waits for its outcome.
pub(crate) struct Waiting {
    pub(crate) proposal: Bytes,
    pub(crate) answer: oneshot::Sender<Result<Bytes, Unanswered>>,
    _room: OwnedSemaphorePermit,
}

impl Waiting {
    /// Takes room for a proposal, once there is some.
    pub(crate) async fn new(
        proposal: Bytes,
        room: &Arc<Semaphore>,
    ) -> Result<(Self, oneshot::Receiver<Result<Bytes, Unanswered>>), Unanswered> {
        let size = u32::try_from(proposal.len() / 1024 + 1).unwrap_or(u32::MAX);
        let room = Arc::clone(room).acquire_many_owned(size).await.map_err(|_| stopping())?;
        let (answer, answered) = oneshot::channel();
        Ok((Self { proposal, answer, _room: room }, answered))
    }
}

/// Why a leader gave no outcome.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Unanswered {
    /// Nothing happened.
    NotLeader,
    Uncertain,
    /// Nothing happened.
    Stopped(String),
}

impl Group {
    /// Has a command agreed, and answers what came of it.
    pub(crate) async fn propose_command(
        &self,
        proposal: &Proposal,
    ) -> Result<Outcome, ProposeError> {
        let (is_keyed, level) = (proposal.remember.is_some(), proposal.level());
        let outcome = self.propose(Bytes::from(proposal.encode()), is_keyed, level).await?;
        postcard::from_bytes(&outcome).map_err(|_| ProposeError::uncertain())
    }

    /// Refuses what needs a level that not all nodes know. Apply judges so too, but it would be too
    /// late: a node that cannot read an entry of the log has to end.
    pub(crate) async fn too_early(&self, needed: u32) -> Option<Refusal> {
        if needed <= self.known_level.load(Ordering::Relaxed) {
            return None;
        }
        let look = |tables: &dyn Engine| level::agreed(&*tables.snapshot()?);
        let agreed: Result<u32, TableError> = self.machine.on_tables(look).await;
        let agreed = agreed.unwrap_or(FIRST_LEVEL);
        self.known_level.fetch_max(agreed, Ordering::Relaxed);
        (needed > agreed).then_some(Refusal::LevelTooLow { needed, agreed })
    }

    /// Has an encoded proposal of this level agreed and applied, wherever the leader is. One that
    /// is keyed has the outcome of its first time the second time, so it is repeated where that is
    /// not known.
    pub(crate) async fn propose(
        &self,
        proposal: Bytes,
        is_keyed: bool,
        level: u32,
    ) -> Result<Bytes, ProposeError> {
        if let Some(refusal) = self.too_early(level).await {
            return Ok(Bytes::from(encode(&Outcome::Err(refusal))));
        }
        let (size, max) = (proposal.len(), COMMAND_MAX);
        if size > max {
            return Err(ProposeError::TooLarge { size, max });
        }
        let (mut may_have_happened, mut is_pending) = (false, false);
        let stamped_at = self.world.wall();
        let attempts = async {
            // Once a wrong clock is corrected, the leader would accept the time in the proposal.
            while stamped_at.since(self.world.wall()) <= CLOCKS_DIFFER_MAX {
                is_pending = true;
                let answer = match self.leader() {
                    Leader::This => self.propose_here(proposal.clone()).await,
                    Leader::Other(_) => self.forward(proposal.clone()).await,
                    Leader::Unknown => Err(Unanswered::NotLeader),
                };
                is_pending = false;
                may_have_happened |= answer == Err(Unanswered::Uncertain);
                match answer {
                    Err(Unanswered::NotLeader) => self.pause().await,
                    Err(Unanswered::Uncertain) if is_keyed => self.pause().await,
                    answer => return answer,
                }
            }
            Err(Unanswered::NotLeader)
        };
        let answer = self.while_progressing(attempts).await;
        match answer {
            Some(Ok(outcome)) => Ok(outcome),
            _ if may_have_happened || is_pending => Err(ProposeError::uncertain()),
            Some(Err(Unanswered::Stopped(why))) => Err(ProposeError::Stopped(why)),
            _ => Err(ProposeError::Unavailable { retry_after: RETRY_AFTER }),
        }
    }

    /// Proposes as the leader.
    pub(crate) async fn propose_here(&self, proposal: Bytes) -> Result<Bytes, Unanswered> {
        if proposal.len() > COMMAND_MAX || self.is_handing_over() {
            return Err(Unanswered::NotLeader);
        }
        self.queue(proposal, &self.proposals).await
    }

    /// Ready when this node has not led for a while. openraft tells nobody what became of entries
    /// that a snapshot took the place of.
    fn stood_down(&self) -> impl Future<Output = ()> + Send + use<> {
        let (mut metrics, world) = (self.raft.server_metrics(), self.world.clone());
        async move {
            let is_over = |now: &RaftServerMetrics<u64, String>| now.state != ServerState::Leader;
            let _ = metrics.wait_for(is_over).await;
            world.sleep(SETTLES_WITHIN).await;
        }
    }

    /// Has a proposal wait in one of the queues, and answers what comes of it.
    pub(crate) async fn queue(
        &self,
        proposal: Bytes,
        queue: &mpsc::UnboundedSender<Waiting>,
    ) -> Result<Bytes, Unanswered> {
        let (waiting, answered) = Waiting::new(proposal, &self.room).await?;
        queue.send(waiting).map_err(|_| stopping())?;
        answered.await.unwrap_or(Err(Unanswered::Uncertain))
    }
}

fn stopping() -> Unanswered {
    Unanswered::Stopped("it is stopping".to_owned())
}

/// Makes batches of what waits, in the order it came, until the group is gone.
///
/// One is under way at a time, and what comes meanwhile shares the next. So they grow with the
/// load, and what each costs every node (a message, a sync, a transaction) is shared by more.
pub(crate) async fn run(group: Weak<Group>, mut proposals: Gatherer) {
    while let Some(first) = proposals.first().await {
        let Some(group) = group.upgrade() else { return };
        let batch = proposals.gather(first, 0).await;
        if batch.is_empty() {
            continue;
        }
        if group.space.is_exhausted() {
            refuse(batch, &Unanswered::NotLeader);
            continue;
        }
        let joined = join(batch.iter().map(|waiting| &waiting.proposal));
        let cuts = group.log.cuts();
        let cuts_before = cuts.load(Ordering::Relaxed);
        group.machine.prepare(joined.clone());
        let answer = match group.raft.client_write_ff(joined).await {
            Ok(answer) => answer,
            Err(error) => {
                stop(batch, &error);
                continue;
            }
        };
        let stood_down = group.stood_down();
        drop(group);
        let written = tokio::select! {
            biased;
            written = answer => written.ok(),
            () = stood_down => None,
        };
        proposals.count_writers(batch.len());
        tell(batch, written, cuts.load(Ordering::Relaxed) != cuts_before);
    }
}

type Written =
    Result<openraft::raft::ClientWriteResponse<crate::types::Types>, ClientWriteError<u64, String>>;

/// Tells everybody of a batch what came of it. Who no longer waits does not hear it.
///
/// openraft says the same of a batch that was never appended and of one that was cut from the log.
/// The latter may still be in the log of another node, which may lead next and have it agreed on.
fn tell(batch: Vec<Waiting>, written: Option<Written>, may_be_cut: bool) {
    let outcomes = match written {
        Some(Ok(response)) if response.data.len() == batch.len() => response.data,
        Some(Err(_)) if !may_be_cut => return refuse(batch, &Unanswered::NotLeader),
        _ => return refuse(batch, &Unanswered::Uncertain),
    };
    for (waiting, outcome) in batch.into_iter().zip(outcomes) {
        let _ = waiting.answer.send(Ok(outcome));
    }
}

fn stop(batch: Vec<Waiting>, error: &Fatal<u64>) {
    refuse(batch, &Unanswered::Stopped(error.to_string()));
}

pub(crate) fn refuse(batch: Vec<Waiting>, why: &Unanswered) {
    for waiting in batch {
        let _ = waiting.answer.send(Err(why.clone()));
    }
}
