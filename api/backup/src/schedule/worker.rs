//! The job that makes or verifies a backup.
//!
//! One step is one attempt, and needs no checkpoint: the next attempt finds what is in the target
//! and reuses it. Progress reports carry the lease, so a replaced holder stops at its next report.

use api_ops::OpError;
use api_ops::jobs::{HeldJob, Worker};
use futures_util::future::BoxFuture;
use node_base::Duration;
use node_world::Instant;
use raft_meta::command::backup::{BACKUP_JOB, ReportProgress};
use raft_meta::command::{JobReport, LeaseStatus};
use raft_meta::query::backup;
use raft_meta::table::backup::{
    BackupPolicy, BackupSchedule, RunKind, RunProgress, VerificationMode,
};
use raft_meta::{Reader, Refusal, TableError};

use crate::error::RepositoryError;
use crate::repository::{
    Repository, Retention, SnapshotInfo, SnapshotWriter, Verification, VerifyProgress,
};
use crate::service::Backups;

const REPORT_EVERY: Duration = Duration::from_secs(2);
/// The longest sleep before the rate limit is read again.
const THROTTLE_SLICE: Duration = Duration::from_millis(250);
/// How often, and after what pause, a failed read from the cluster is repeated within an attempt.
const READ_RETRIES: u32 = 15;
const READ_PAUSE: Duration = Duration::from_secs(1);

pub(crate) struct BackupWorker(pub(crate) Backups);

impl Worker for BackupWorker {
    fn kind(&self) -> &'static str {
        BACKUP_JOB
    }

    fn is_wanted(&self, tables: &dyn Reader) -> Result<bool, TableError> {
        Ok(backup::next_run_at(tables)?.is_some_and(|at| at <= self.0.ops.world.wall()))
    }

    fn step<'a>(&'a self, job: &'a HeldJob) -> BoxFuture<'a, Result<LeaseStatus, OpError>> {
        Box::pin(async move {
            let read = |tables: &dyn Reader| {
                Ok(backup::current_run(tables)?.zip(backup::schedule(tables)?))
            };
            let found = job.ops.read_linearizable(read).await?;
            let found = found.filter(|((_, run), _)| run.job == job.lease.job);
            let ((_, run), schedule) = found.ok_or(Refusal::LeaseLost)?;
            let mut attempt = Attempt {
                backups: &self.0,
                job,
                progress: run.progress,
                reported_at: None,
                paced: (job.ops.world.now(), 0),
            };
            let result = match run.kind {
                RunKind::Backup => Box::pin(attempt.back_up(&schedule)).await,
                RunKind::Verify(number) => Box::pin(attempt.verify(number)).await,
            };
            let report = match result {
                Ok(report) => report,
                Err(RepositoryError::Cluster(
                    error @ (OpError::Unavailable { .. }
                    | OpError::Unknown
                    | OpError::Refused(Refusal::LeaseLost)),
                )) => return Err(error),
                Err(error) => attempt.failure(run.kind, &error),
            };
            if let JobReport::Failed { message, is_retryable } = &report {
                tracing::warn!(job = %run.job, error = message, is_retryable, "backup run failed");
            }
            job.report(report).await
        })
    }
}

struct Attempt<'a> {
    backups: &'a Backups,
    job: &'a HeldJob,
    progress: RunProgress,
    reported_at: Option<Instant>,
    /// When the rate limit was last met, and the bytes transferred until then.
    paced: (Instant, u64),
}

fn give_up(message: String) -> JobReport {
    JobReport::Failed { message, is_retryable: false }
}

fn progress_of(info: &SnapshotInfo) -> RunProgress {
    RunProgress {
        chunks: info.chunks,
        bytes: info.chunk_bytes,
        done_bytes: info.done_bytes,
        copied_chunks: info.copied_chunks,
        copied_bytes: info.copied_bytes,
        uploaded_bytes: info.uploaded_bytes,
        verified_bytes: info.verified_bytes,
        damaged_chunks: info.damaged_chunks,
        lost_chunks: info.lost_chunks,
        ..RunProgress::default()
    }
}

impl Attempt<'_> {
    fn failure(&self, kind: RunKind, error: &RepositoryError) -> JobReport {
        let message = match (kind, self.progress.snapshot) {
            (RunKind::Backup, Some((number, _))) => {
                format!("backup {number} is stored, but older ones cannot be removed: {error}")
            }
            _ => error.to_string(),
        };
        JobReport::Failed { message, is_retryable: error.is_transient() }
    }

    async fn back_up(&mut self, schedule: &BackupSchedule) -> Result<JobReport, RepositoryError> {
        if let Some(reason) = self.backups.missing_claim(&schedule.target).await? {
            return Ok(give_up(reason));
        }
        let repository = self.backups.targets.repository(&schedule.target).await?;
        if self.progress.snapshot.is_none() {
            let verification = match schedule.policy.verification {
                VerificationMode::None if !schedule.needs_repair => Verification::None,
                VerificationMode::Rolling if !schedule.needs_repair => Verification::Rolling,
                _ => Verification::Full,
            };
            Box::pin(self.write(&repository, verification)).await?;
        }
        self.report().await?;
        // The root key may have been replaced during the run.
        self.backups.targets.repository(&schedule.target).await?.store_keys().await?;
        if let lost @ 1.. = self.progress.lost_chunks {
            return Ok(give_up(format!(
                "the backup lacks {lost} chunks that the cluster cannot read, so no older backup \
                 was removed; bring back missing nodes and drives, or restore or delete the \
                 affected files"
            )));
        }
        if !self.job.ops.read_linearizable(backup::is_restoring).await? {
            Box::pin(self.prune(&repository)).await?;
        }
        Ok(JobReport::Succeeded)
    }

    async fn write(
        &mut self,
        repository: &Repository,
        verification: Verification,
    ) -> Result<(), RepositoryError> {
        // This takes the hold, which must precede the copy of the tables.
        self.progress = RunProgress::default();
        self.report().await?;
        let owner = self.backups.targets.owner(None).await?;
        let mut writer = Box::pin(repository.begin(owner, verification)).await?;
        if let Err(error) = Box::pin(self.copy(&mut writer)).await {
            Box::pin(writer.abort()).await;
            return Err(error);
        }
        let info = Box::pin(writer.finish()).await?;
        self.progress =
            RunProgress { snapshot: Some((info.number, info.at)), ..progress_of(&info) };
        Ok(())
    }

    async fn copy(&mut self, writer: &mut SnapshotWriter) -> Result<(), RepositoryError> {
        let ops = &self.job.ops;
        writer.copy_tables(ops).await?;
        self.reported_at = None;
        let (mut has_more, mut retries) = (true, 0);
        while has_more {
            match writer.copy_chunks(ops).await {
                Err(RepositoryError::Cluster(_)) if retries < READ_RETRIES => {
                    retries += 1;
                    ops.world.sleep(READ_PAUSE).await;
                }
                result => (has_more, retries) = (result?, 0),
            }
            self.progress = progress_of(writer.info());
            self.pace().await?;
        }
        // A run that was cancelled must not store its snapshot.
        Ok(self.report().await?)
    }

    async fn prune(&mut self, repository: &Repository) -> Result<(), RepositoryError> {
        // The retention may have been extended while the backup ran.
        let BackupPolicy { keep_last, keep_daily, keep_weekly, keep_monthly, .. } =
            self.backups.schedule().await?.policy;
        // If the lease still holds, that policy is the one of this location.
        self.report().await?;
        let retention = Retention {
            last: keep_last,
            daily: keep_daily,
            weekly: keep_weekly,
            monthly: keep_monthly,
        };
        let pruned = repository.prune(self.backups.targets.owner(None).await?, retention).await?;
        self.progress.removed_backups += pruned.removed.len() as u64;
        self.progress.stored_bytes = Some(pruned.stored_bytes);
        Ok(self.report().await?)
    }

    async fn verify(&mut self, number: Option<u32>) -> Result<JobReport, RepositoryError> {
        let snapshot = self.backups.repository().await?.snapshot(number).await?;
        let info = snapshot.info();
        let (mut verified, mut has_more) = (VerifyProgress::default(), true);
        while has_more {
            has_more = snapshot.verify(&mut verified).await?;
            self.progress = RunProgress {
                snapshot: Some((info.number, info.at)),
                chunks: info.chunks,
                bytes: info.chunk_bytes,
                done_bytes: verified.bytes,
                verified_bytes: verified.bytes,
                damaged_chunks: verified.damaged_chunks,
                lost_chunks: info.lost_chunks,
                ..RunProgress::default()
            };
            self.pace().await?;
        }
        self.report().await?;
        Ok(match verified.damaged_chunks.max(info.lost_chunks) {
            0 => JobReport::Succeeded,
            count => give_up(format!(
                "{count} of {} chunks of backup {} are damaged or missing; check the storage and \
                 run a backup, which replaces those that the cluster still has",
                info.chunks, info.number
            )),
        })
    }

    /// Reports progress when it is due, and waits as long as the rate limit requires.
    async fn pace(&mut self) -> Result<(), OpError> {
        let ops = &self.job.ops;
        let bytes = self.progress.copied_bytes + self.progress.verified_bytes;
        let (since, sent) = (self.paced.0, bytes.saturating_sub(self.paced.1));
        loop {
            if self.reported_at.is_none_or(|at| ops.world.now().since(at) >= REPORT_EVERY) {
                self.report().await?;
            }
            let schedule = ops.read_local(backup::schedule).await?;
            let rate = schedule.and_then(|schedule| schedule.policy.bytes_per_second_max);
            let micros = rate.and_then(|rate| sent.saturating_mul(1_000_000).checked_div(rate));
            let now = ops.world.now();
            let left = Duration::from_micros(micros.unwrap_or(0)).saturating_sub(now.since(since));
            if left.is_zero() {
                self.paced = (now, bytes);
                return Ok(());
            }
            ops.world.sleep(left.min(THROTTLE_SLICE)).await;
        }
    }

    /// Commits the progress. It waits for a leader, so an election does not restart the attempt.
    async fn report(&mut self) -> Result<(), OpError> {
        let HeldJob { ops, lease } = self.job;
        loop {
            let report = ReportProgress { lease: *lease, progress: Box::new(self.progress) };
            match ops.propose_as_node(report).await {
                Err(OpError::Unavailable { .. } | OpError::Unknown) => {
                    ops.world.sleep(READ_PAUSE).await;
                }
                result => {
                    self.reported_at = Some(ops.world.now());
                    return result.map(drop);
                }
            }
        }
    }
}
