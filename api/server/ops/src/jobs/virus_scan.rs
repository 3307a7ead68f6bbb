//! Drives the job that queues existing files for a virus scan, no faster than they are scanned.

use futures_util::future::BoxFuture;
use node_base::{Duration, JobId};
use raft_meta::command::LeaseStatus;
use raft_meta::command::antivirus::VIRUS_SCAN_JOB;
use raft_meta::command::job::Step;
use raft_meta::{Reader, TableError, query};

use super::{HeldJob, STEP_ROWS_MAX, Worker};
use crate::error::OpError;

const BACKLOG_PAUSE: Duration = Duration::from_millis(250);

pub(super) struct VirusScanWorker;

/// Only the cluster's job waits. While the scanner is down, those of many tenants could otherwise
/// take all of a node's slots for jobs.
fn must_wait(tables: &dyn Reader, id: JobId) -> Result<bool, TableError> {
    Ok(query::job::row(tables, id)?.is_some_and(|job| job.tenant.is_none())
        && query::antivirus::has_backlog(tables)?)
}

impl Worker for VirusScanWorker {
    fn kind(&self) -> &'static str {
        VIRUS_SCAN_JOB
    }

    fn step<'a>(&'a self, job: &'a HeldJob) -> BoxFuture<'a, Result<LeaseStatus, OpError>> {
        Box::pin(async move {
            let HeldJob { ops, lease } = job;
            let id = lease.job;
            while ops.read_local(move |tables| must_wait(tables, id)).await? {
                ops.world.sleep(BACKLOG_PAUSE).await;
            }
            let rows = ops.jobs().job_step_rows().min(STEP_ROWS_MAX);
            ops.jobs().propose_step(Step { lease: *lease, rows }).await
        })
    }
}
