//! Replicated jobs: the operations on them, and the runner that executes them.
//!
//! The rows and rules are in `raft_meta`. To add a kind of job, implement [`Worker`] and list it in
//! `worker::built_in`.

mod runner;
mod subtree;
mod worker;

use node_base::JobId;
use raft_meta::command::job::Cancel;
use raft_meta::query::job::{self, JobCounts, JobFilter};
use raft_meta::query::page::Page;
use raft_meta::table::job::Job;

pub use runner::JobRunner;
pub use subtree::{Completion, Execution};
pub use worker::{HeldJob, Worker};

use crate::call::{Call, Ops};
use crate::error::OpError;

/// Rows above which an operation becomes a job: the default, and the largest setting that applies.
pub(crate) const STEP_ROWS_DEFAULT: u32 = 1_000;
const COMMAND_ROWS_MAX: u32 = 5_000;

impl Ops {
    /// Returns a job that the caller started or administers.
    ///
    /// # Errors
    /// `NotFound` for every other job.
    pub async fn job(&self, call: &Call, id: JobId) -> Result<Job, OpError> {
        self.query(call, move |tables, viewer| job::get(tables, viewer, id)).await
    }

    /// Returns a page of jobs, newest first.
    ///
    /// # Errors
    /// If the caller may not see the jobs of the filter's scope.
    pub async fn list_jobs(
        &self,
        call: &Call,
        filter: JobFilter,
    ) -> Result<Page<(JobId, Job)>, OpError> {
        self.query(call, move |tables, viewer| job::list(tables, viewer, filter)).await
    }

    /// Cancels a job and returns it. A finished job is returned unchanged.
    ///
    /// # Errors
    /// `NotFound` unless the caller started or administers the job.
    pub async fn cancel_job(&self, call: &Call, id: JobId) -> Result<Job, OpError> {
        self.propose(call, Cancel { job: id }).await?;
        let call = Call { consistency: raft::Consistency::Linearizable, ..call.clone() };
        self.job(&call, id).await
    }

    /// Counts the cluster's jobs, as far as this node has applied the log.
    ///
    /// # Errors
    /// If the metadata cannot be read.
    pub async fn job_counts(&self) -> Result<JobCounts, OpError> {
        self.read_local(job::counts).await
    }
}
