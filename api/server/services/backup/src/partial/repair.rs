//! The job that replaces lost chunks with copies from the scheduled backups.

use api_ops::OpError;
use api_ops::jobs::{HeldJob, Worker};
use futures_util::future::BoxFuture;
use raft_meta::command::partial_restore::REPAIR_JOB;
use raft_meta::command::{JobReport, LeaseStatus};
use raft_meta::table::job::Job;

use super::worker::conclude;
use crate::error::{RepositoryError, Result, isolate};
use crate::repository::{Repository, Snapshot};
use crate::service::Backups;

pub(crate) struct RepairWorker(pub(crate) Backups);

impl Worker for RepairWorker {
    fn kind(&self) -> &'static str {
        REPAIR_JOB
    }

    fn step<'a>(&'a self, job: &'a HeldJob) -> BoxFuture<'a, Result<LeaseStatus, OpError>> {
        Box::pin(async move {
            match Box::pin(run(&self.0, job)).await {
                // The backup was pruned meanwhile. The next attempt opens another.
                Err(error @ RepositoryError::Unknown { .. }) => {
                    let message = error.to_string();
                    job.report(JobReport::Failed { message, is_retryable: true }).await
                }
                result => conclude(job, result).await,
            }
        })
    }
}

/// The checkpoint is the last chunk that was looked for. The progress counts repaired chunks.
async fn run(backups: &Backups, job: &HeldJob) -> Result<()> {
    let Job { checkpoint, mut progress, .. } = job.read().await?;
    let mut after = postcard::from_bytes(&checkpoint).ok();
    let repository = Box::pin(backups.repository()).await?;
    let snapshot = match Box::pin(newest_readable(&repository)).await {
        Err(RepositoryError::Empty { .. }) if repository.has_uploads().await? => None,
        snapshot => Some(snapshot?),
    };
    loop {
        let wanted = job.ops.chunk_repair().next_lost(after).await?;
        let Some(last) = wanted.last().copied() else { break };
        let mut found: Vec<_> = match &snapshot {
            Some(snapshot) => snapshot.chunks(&wanted).await?.into_iter().map(Result::ok).collect(),
            None => vec![None; wanted.len()],
        };
        Box::pin(repository.salvage(&wanted, &mut found)).await?;
        let intact = found.into_iter().flatten().collect();
        progress.done += Box::pin(job.ops.chunk_repair().replace(last.0, intact)).await?;
        after = Some(last);
        let checkpoint = postcard::to_stdvec(&last).unwrap_or_default();
        job.report(JobReport::Checkpoint { checkpoint, progress }).await?;
    }
    job.report(JobReport::Succeeded).await?;
    Ok(())
}

/// Opens the newest snapshot that can be opened. It finds the chunks of all the others too.
///
/// # Errors
/// If there is none, or the target fails.
pub async fn newest_readable(repository: &Repository) -> Result<Snapshot> {
    for entry in repository.list().await?.into_iter().rev() {
        if let Ok(snapshot) = isolate(repository.snapshot(Some(entry.number)).await)? {
            return Ok(snapshot);
        }
    }
    // This reports why there is none.
    repository.snapshot(None).await
}
