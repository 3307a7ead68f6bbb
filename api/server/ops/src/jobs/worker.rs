//! The code behind each kind of job.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use node_base::Duration;
use raft_meta::command::compliance::{RESTORE_JOB, RETENTION_JOB};
use raft_meta::command::job::{LISTING_INDEX, OFFBOARDING_JOB, Report, Step};
use raft_meta::command::{JobLease, JobReport, LeaseStatus, SubtreeOperation};
use raft_meta::table::job::Job;
use raft_meta::{Reader, Refusal, TableError, query};

use super::STEP_ROWS_MAX;
use super::bulk::BulkWorker;
use super::virus_scan::VirusScanWorker;
use crate::call::Ops;
use crate::error::OpError;

/// A subtree job writes no change or audit event per item, so its rows cost less than those of
/// other steps.
const SUBTREE_ROWS_MAX: u32 = 500;

/// Runs the jobs of one kind.
pub trait Worker: Send + Sync {
    /// The kind of its jobs, as the API and the log show it.
    fn kind(&self) -> &'static str;

    /// Whether this node starts and claims the jobs. Usually the leader does.
    fn runs_here(&self, is_leader: bool) -> bool {
        is_leader
    }

    /// The shortest time between two starts of a system job, so that a failing one does not spin.
    fn restart_pause(&self) -> Duration {
        Duration::from_secs(60)
    }

    /// Whether the system should start a cluster-wide job of this kind. The leader calls this once
    /// per round, so it must be cheap.
    ///
    /// # Errors
    /// If the metadata cannot be read.
    fn is_wanted(&self, _tables: &dyn Reader) -> Result<bool, TableError> {
        Ok(false)
    }

    /// Does a bounded amount of work and commits it under the job's lease, which the runner renews
    /// meanwhile. An error queues the job for a retry.
    ///
    /// A step may be repeated after a takeover, so its external effects must be idempotent.
    fn step<'a>(&'a self, job: &'a HeldJob) -> BoxFuture<'a, Result<LeaseStatus, OpError>>;
}

/// A job whose lease this node has claimed. Its commands fail with `LeaseLost` after a takeover.
pub struct HeldJob {
    pub ops: Ops,
    pub lease: JobLease,
}

impl HeldJob {
    /// Returns the job with its latest checkpoint.
    ///
    /// # Errors
    /// If the cluster is unavailable or the job no longer exists.
    pub async fn read(&self) -> Result<Job, OpError> {
        let id = self.lease.job;
        let row = self.ops.read_linearizable(move |tables| query::job::row(tables, id)).await?;
        Ok(row.ok_or(Refusal::LeaseLost)?)
    }

    /// Commits a checkpoint, the job's end or a failure.
    ///
    /// # Errors
    /// If the cluster is unavailable or the lease is lost.
    pub async fn report(&self, report: JobReport) -> Result<LeaseStatus, OpError> {
        self.ops.propose_as_node(Report { lease: self.lease, report }).await
    }
}

/// Drives a job whose steps run inside apply.
struct MetadataWorker {
    kind: &'static str,
    is_wanted: fn(&dyn Reader) -> Result<bool, TableError>,
    rows_max: u32,
}

impl Worker for MetadataWorker {
    fn kind(&self) -> &'static str {
        self.kind
    }

    fn is_wanted(&self, tables: &dyn Reader) -> Result<bool, TableError> {
        (self.is_wanted)(tables)
    }

    fn step<'a>(&'a self, job: &'a HeldJob) -> BoxFuture<'a, Result<LeaseStatus, OpError>> {
        Box::pin(async move {
            let rows = job.ops.jobs().job_step_rows().min(self.rows_max);
            job.ops.jobs().propose_step(Step { lease: job.lease, rows }).await
        })
    }
}

/// Returns the workers of all kinds of job that the server has.
pub(super) fn built_in() -> Vec<Arc<dyn Worker>> {
    let worker = |kind, rows_max, is_wanted: fn(&dyn Reader) -> Result<bool, TableError>| {
        Arc::new(MetadataWorker { kind, rows_max, is_wanted }) as Arc<dyn Worker>
    };
    let subtree = SubtreeOperation::KINDS.map(|it| worker(it, SUBTREE_ROWS_MAX, |_| Ok(false)));
    let others = [RESTORE_JOB, RETENTION_JOB, OFFBOARDING_JOB];
    let others = others.map(|kind| worker(kind, STEP_ROWS_MAX, |_| Ok(false)));
    let index = worker(LISTING_INDEX, STEP_ROWS_MAX, |tables| {
        Ok(!query::children::is_index_complete(tables)?)
    });
    let more = [index, Arc::new(VirusScanWorker), Arc::new(BulkWorker)];
    subtree.into_iter().chain(others).chain(more).collect()
}
