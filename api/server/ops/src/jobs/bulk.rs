//! Drives a bulk job, whose steps run inside apply.

use futures_util::future::BoxFuture;
use node_base::Duration;
use raft_meta::command::LeaseStatus;
use raft_meta::command::job::{BULK_JOB, Step};
use raft_meta::query;

use super::STEP_ROWS_MAX;
use super::worker::{HeldJob, Worker};
use crate::error::OpError;

/// How often the job of a large folder is looked at.
const POLL: Duration = Duration::from_millis(100);

pub(super) struct BulkWorker;

impl Worker for BulkWorker {
    fn kind(&self) -> &'static str {
        BULK_JOB
    }

    fn step<'a>(&'a self, job: &'a HeldJob) -> BoxFuture<'a, Result<LeaseStatus, OpError>> {
        Box::pin(async move {
            let (ops, lease) = (&job.ops, job.lease);
            while ops.read_local(move |tables| query::bulk::is_waiting(tables, lease.job)).await? {
                ops.world.sleep(POLL).await;
            }
            let rows = ops.jobs().job_step_rows().min(STEP_ROWS_MAX);
            ops.jobs().propose_step(Step { lease, rows }).await
        })
    }
}
