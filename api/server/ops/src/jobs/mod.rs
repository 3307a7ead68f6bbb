//! Replicated jobs: the operations on them, and the runner that executes them.
//!
//! The rows and rules are in `raft_meta`. To add a kind of job, implement [`Worker`] and list it in
//! `worker::built_in`.

mod bulk;
mod runner;
mod subtree;
mod virus_scan;
mod worker;

use std::sync::atomic::{AtomicU32, Ordering};

use node_base::JobId;
use raft_meta::TypedCommand;
use raft_meta::command::job::Cancel;
use raft_meta::query::job::{self, JobCounts, JobFilter};
use raft_meta::query::page::Page;
use raft_meta::table::job::Job;
use tokio::sync::Mutex;

use crate::call::{Call, Ops};
use crate::error::OpError;
use crate::settings::STEP_ROWS_DEFAULT;

pub use runner::JobRunner;
pub use subtree::{Completion, Execution};
pub use worker::{HeldJob, Worker};

const COMMAND_ROWS_MAX: u32 = 5_000;
/// Steps of jobs and of maintenance follow each other without a pause, and other requests wait for
/// them. So a step is kept smaller than a single command may be.
pub(crate) const STEP_ROWS_MAX: u32 = 200;

/// Held for each step, so that another write waits for one step however many jobs run.
#[derive(Default)]
struct StepTurn(Mutex<()>);

struct StepRows(AtomicU32);

impl Default for StepRows {
    fn default() -> Self {
        Self(AtomicU32::new(STEP_ROWS_DEFAULT))
    }
}

/// The operations of jobs.
#[derive(Clone, Copy)]
pub struct JobOps<'a> {
    ops: &'a Ops,
}

impl Ops {
    pub fn jobs(&self) -> JobOps<'_> {
        JobOps { ops: self }
    }
}

impl JobOps<'_> {
    /// The rows that one command may touch. Larger operations become jobs.
    pub(crate) fn job_step_rows(self) -> u32 {
        self.ops.state::<StepRows>().0.load(Ordering::Relaxed)
    }

    fn set_job_step_rows(self, rows: u32) {
        self.ops.state::<StepRows>().0.store(rows, Ordering::Relaxed);
    }

    /// Commits one step of a job or of maintenance, once it is its turn and the metadata store has
    /// room for it.
    pub(crate) async fn propose_step<C: TypedCommand>(
        self,
        command: C,
    ) -> Result<C::Output, OpError> {
        let _turn = self.ops.state::<StepTurn>().0.lock().await;
        self.ops.raft.wait_for_buffer_room().await;
        self.ops.propose_as_node(command).await
    }

    /// Returns a job that the caller started or administers.
    ///
    /// # Errors
    /// `NotFound` for every other job.
    pub async fn job(self, call: &Call, id: JobId) -> Result<Job, OpError> {
        self.ops.query(call, move |tables, viewer| job::get(tables, viewer, id)).await
    }

    /// Returns a page of jobs, newest first.
    ///
    /// # Errors
    /// If the caller may not see the jobs of the filter's scope.
    pub async fn list_jobs(
        self,
        call: &Call,
        filter: JobFilter,
    ) -> Result<Page<(JobId, Job)>, OpError> {
        self.ops.query(call, move |tables, viewer| job::list(tables, viewer, filter)).await
    }

    /// Cancels a job and returns it. A finished job is returned unchanged.
    ///
    /// # Errors
    /// `NotFound` unless the caller started or administers the job.
    pub async fn cancel_job(self, call: &Call, id: JobId) -> Result<Job, OpError> {
        self.ops.propose(call, Cancel { job: id }).await?;
        let call = Call { consistency: raft::Consistency::Linearizable, ..call.clone() };
        self.job(&call, id).await
    }

    /// Counts the cluster's jobs, as far as this node has applied the log.
    ///
    /// # Errors
    /// If the metadata cannot be read.
    pub async fn job_counts(self) -> Result<JobCounts, OpError> {
        self.ops.read_local(job::counts).await
    }
}
