//! Starts copies, moves, deletions and purges, and waits for those that become jobs.

use node_base::{Duration, JobId, backoff};
use raft_meta::command::job::Subtree;
use raft_meta::command::{ItemCommand, SubtreeOperation, SubtreeOutput};
use raft_meta::outcome::{ItemView, ResourceKind};
use raft_meta::table::item::ItemId;
use raft_meta::table::job::{Job, JobFailure, JobState};
use raft_meta::{Command, Refusal, TypedOutput, query};

use super::JobOps;
use crate::call::Call;
use crate::error::OpError;

/// A waiting request reads its job at intervals that double between these.
const POLL_MIN: Duration = Duration::from_millis(20);
const POLL_MAX: Duration = Duration::from_millis(250);
/// How long a waiting request outlasts a cluster without a leader.
const UNAVAILABLE_MAX: Duration = Duration::from_secs(30);

/// Whether the caller of an operation waits if it becomes a job.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Completion {
    Wait,
    Background,
}

/// The result of an operation that may become a job.
#[derive(Debug, Clone, PartialEq)]
pub enum Execution<T> {
    Done(T),
    /// Only with [`Completion::Background`].
    Started(JobId, Box<Job>),
}

impl<T> Execution<T> {
    /// Converts the result of a finished operation.
    pub fn map<U>(self, convert: impl FnOnce(T) -> U) -> Execution<U> {
        match self {
            Self::Done(value) => Execution::Done(convert(value)),
            Self::Started(id, job) => Execution::Started(id, job),
        }
    }

    /// Returns the result of an operation that was run with [`Completion::Wait`].
    pub(crate) fn finished(self) -> Result<T, OpError> {
        match self {
            Self::Done(value) => Ok(value),
            Self::Started(..) => Err(OpError::Unknown),
        }
    }
}

impl JobOps<'_> {
    /// Proposes an operation on a subtree. Jobs need a signed-in user; otherwise this proposes the
    /// single command, with its size limit.
    pub(crate) async fn propose_subtree(
        self,
        call: &Call,
        operation: SubtreeOperation,
        completion: Completion,
    ) -> Result<SubtreeOutput, OpError> {
        let is_always_small = matches!(operation.item(), ItemId::File(_))
            && !matches!(operation, SubtreeOperation::Move { .. });
        if !is_always_small && call.actor.as_user().is_some() {
            let idempotency_key =
                call.idempotency_key.clone().filter(|_| completion == Completion::Wait);
            let command = Subtree { operation, rows: self.job_step_rows(), idempotency_key };
            return self.ops.propose(call, command).await;
        }
        let command = match operation {
            SubtreeOperation::Copy { item, to, name } => ItemCommand::Copy { item, to, name },
            SubtreeOperation::Move { item, to, name } => ItemCommand::Move { item, to, name },
            SubtreeOperation::Delete { item } => ItemCommand::Delete { item },
            SubtreeOperation::Purge { item } => ItemCommand::Purge { item },
        };
        let answer = self.ops.propose(call, Command::Item(command)).await?;
        Ok(SubtreeOutput::from_output(answer).ok_or(Refusal::KeyReused)?)
    }

    /// Returns the operation's item, if it has one, or its job.
    pub(crate) async fn complete_subtree(
        self,
        output: SubtreeOutput,
        completion: Completion,
    ) -> Result<Execution<Option<ItemView>>, OpError> {
        let id = match output {
            SubtreeOutput::Done(view) => return Ok(Execution::Done(view.map(|view| *view))),
            SubtreeOutput::Started(id) => id,
        };
        let mut pause = POLL_MIN;
        loop {
            let job = self.read_started_job(id).await?;
            match (job.state, &job.failure) {
                _ if completion == Completion::Background => {
                    return Ok(Execution::Started(id, Box::new(job)));
                }
                (JobState::Queued | JobState::Running, _) => {}
                (JobState::Succeeded, _) => return Ok(Execution::Done(job.result)),
                (JobState::Failed, Some(JobFailure::Refused(refusal))) => {
                    return Err(refusal.clone().into());
                }
                (JobState::Failed, Some(JobFailure::Error(message))) => {
                    return Err(OpError::JobFailed(message.clone()));
                }
                (JobState::Failed, None) | (JobState::Cancelled, _) => {
                    return Err(OpError::JobCancelled);
                }
            }
            self.ops.world.sleep(pause).await;
            pause = backoff::next(pause, POLL_MAX);
        }
    }

    /// The job goes on without this node, so a failure here is `Unknown`, never "nothing happened".
    async fn read_started_job(self, id: JobId) -> Result<Job, OpError> {
        let since = self.ops.world.now();
        while !self.ops.is_stopping() && self.ops.world.now().since(since) < UNAVAILABLE_MAX {
            match self.ops.read_linearizable(move |tables| query::job::row(tables, id)).await {
                Err(OpError::Unavailable { .. }) => self.ops.world.sleep(POLL_MAX).await,
                row => return Ok(row?.ok_or(Refusal::NotFound(ResourceKind::Job))?),
            }
        }
        Err(OpError::Unknown)
    }
}
