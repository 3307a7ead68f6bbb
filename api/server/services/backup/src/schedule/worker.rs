//! The job that makes, verifies or deletes backups, and the steps of every backup.
//!
//! One step is one attempt. The next attempt reuses what is in the target, and continues a
//! verification from its checkpoint. Progress reports carry the lease, so a replaced holder stops
//! at its next report.

use api_ops::OpError;
use api_ops::jobs::{HeldJob, Worker};
use futures_util::future::BoxFuture;
use raft_meta::command::backup::{BACKUP_JOB, Finding};
use raft_meta::command::{JobReport, LeaseStatus};
use raft_meta::query::backup;
use raft_meta::table::backup::{BackupRecord, RunKind, RunProgress};
use raft_meta::{Reader, Refusal, TableError};

use super::attempt::{Attempt, RETRY_PAUSE, give_up};
use crate::error::{RepositoryError, Result};
use crate::repository::{Coverage, ReusePolicy, SnapshotInfo, SnapshotWriter, Verification};
use crate::service::Backups;

/// How often a failed read from the cluster is repeated within an attempt.
const READ_RETRIES: u32 = 15;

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
            let mut attempt = Attempt::load(&self.0, job).await?;
            let result = match attempt.run.kind {
                RunKind::Backup => Box::pin(attempt.back_up()).await,
                RunKind::Verify(number) => Box::pin(attempt.verify(number)).await,
                RunKind::Prune | RunKind::Delete(_) => Box::pin(attempt.prune_on_request()).await,
            };
            let report = match result {
                Ok(report) => report,
                Err(RepositoryError::Cluster(
                    error @ (OpError::Unavailable { .. }
                    | OpError::Unknown
                    | OpError::Refused(Refusal::LeaseLost)),
                )) => return Err(error),
                Err(error) => {
                    // After an error of the cluster, the cursor can be ahead of the findings.
                    if attempt.has_advanced && !matches!(error, RepositoryError::Cluster(_)) {
                        attempt.report().await?;
                    }
                    attempt.failure(&error)
                }
            };
            if let JobReport::Failed { message, is_retryable } = &report {
                let job = job.lease.job;
                tracing::warn!(%job, error = message, is_retryable, "backup run failed");
            }
            job.report(report).await
        })
    }
}

impl Attempt<'_> {
    fn failure(&self, error: &RepositoryError) -> JobReport {
        let message = match (self.run.kind, self.run.progress.snapshot, error) {
            (RunKind::Backup, Some((number, _)), _) => {
                format!("backup {number} is stored, but verifying or pruning failed: {error}")
            }
            (RunKind::Backup, None, RepositoryError::Full { .. }) => {
                format!("{error}; `scaidrived backup prune` and `backup delete` free space")
            }
            _ => error.to_string(),
        };
        JobReport::Failed { message, is_retryable: error.is_transient() }
    }

    /// Stores a backup, verifies it, and prunes.
    pub(super) async fn back_up(&mut self) -> Result<JobReport> {
        if let Some(reason) = self.backups.missing_claim(&self.schedule.target).await? {
            return Ok(give_up(reason));
        }
        let coverage = Box::pin(self.coverage()).await?;
        if self.run.progress.snapshot.is_none() {
            let mut stored = Box::pin(self.store(coverage)).await;
            if matches!(stored, Err(RepositoryError::Full { .. })) {
                let freed = self.run.totals.freed_bytes;
                self.prune_if_safe().await?;
                if self.run.totals.freed_bytes > freed {
                    stored = Box::pin(self.store(coverage)).await;
                }
                if stored.is_err() {
                    self.report().await?;
                    self.recheck().await?;
                }
            }
            stored?;
        }
        self.report().await?;
        // The root key may have been replaced during the run.
        Box::pin(self.store_keys()).await?;
        Box::pin(self.check(None, coverage)).await?;
        let (tally, progress) = (&self.checkpoint.tally, self.run.progress);
        if progress.snapshot.is_some_and(|(number, _)| tally.damaged.contains(&number))
            && let Some(message) = self.damage_message()
        {
            return Ok(give_up(message));
        }
        if let lost @ 1.. = progress.lost_chunks {
            return Ok(give_up(format!(
                "the backup lacks {lost} chunks that the cluster cannot read, so older backups are \
                 kept; `scaidrived lost-files` lists the files; bring back missing nodes and \
                 drives, or run `scaidrived backup repair`"
            )));
        }
        let report = self.prune_if_safe().await?;
        self.recheck().await?;
        Ok(report)
    }

    async fn store(&mut self, coverage: Coverage) -> Result<()> {
        Box::pin(self.store_keys()).await?;
        // First, so that the new backup replaces what is corrupt.
        match Box::pin(self.read_packs(None, coverage)).await {
            Err(error @ (RepositoryError::Io { .. } | RepositoryError::Denied { .. })) => {
                tracing::warn!(%error, "verification continues after the backup");
            }
            result => drop(result?),
        }
        // The garbage collection pin must precede the metadata snapshot. A job's report takes it.
        self.note_written(&SnapshotInfo::default());
        self.reported_at = None;
        self.pace().await?;
        let repository = self.backups.targets.repository(&self.schedule.target).await?;
        let owner = self.backups.targets.owner(None).await?;
        let policy = ReusePolicy {
            verification: Verification::None,
            suspects: &self.target.suspects | &self.checkpoint.cursor.suspects,
            upload_epoch: self.target.upload_epoch,
        };
        let mut writer = Box::pin(repository.begin_with(owner, policy)).await?;
        let (backups, is_pinned) = (self.backups, self.is_scheduled());
        let copy = Box::pin(self.copy(&mut writer));
        let copied = if is_pinned { copy.await } else { Box::pin(backups.pinned(copy)).await };
        if let Err(error) = copied {
            Box::pin(writer.abort()).await;
            return Err(error);
        }
        // A backup that has disappeared keeps its number.
        let last = self.records.keys().next_back().copied().unwrap_or(0);
        let info = Box::pin(writer.finish_after(last)).await?;
        self.note_written(&info);
        self.checkpoint.cursor.verified_bytes += info.verified_bytes;
        self.run.progress.snapshot = Some((info.number, info.at));
        // The new backup may have repaired older ones.
        self.checkpoint.rewind_snapshots();
        let record = BackupRecord { created_at: Some(info.at), ..BackupRecord::default() };
        Ok(self.record(Finding::Backup(info.number, record)).await?)
    }

    async fn copy(&mut self, writer: &mut SnapshotWriter) -> Result<()> {
        let ops = self.ops;
        writer.copy_tables(ops).await?;
        self.reported_at = None;
        let (mut has_more, mut retries) = (true, 0);
        while has_more {
            match writer.copy_chunks(ops).await {
                Err(RepositoryError::Cluster(_)) if retries < READ_RETRIES => {
                    retries += 1;
                    ops.world.sleep(RETRY_PAUSE).await;
                }
                result => (has_more, retries) = (result?, 0),
            }
            self.note_written(writer.info());
            self.pace().await?;
        }
        // A run that was cancelled must not store its snapshot.
        Ok(self.report().await?)
    }

    fn note_written(&mut self, info: &SnapshotInfo) {
        self.run.progress = RunProgress {
            chunks: info.chunks,
            bytes: info.chunk_bytes,
            done_bytes: info.done_bytes,
            copied_chunks: info.copied_chunks,
            copied_bytes: info.copied_bytes,
            uploaded_bytes: info.uploaded_bytes,
            verified_bytes: self.checkpoint.cursor.verified_bytes + info.verified_bytes,
            damaged_chunks: info.damaged_chunks,
            lost_chunks: info.lost_chunks,
            ..self.run.progress
        };
        let part = info.done_bytes.saturating_mul(10_000) / info.chunk_bytes.max(1);
        if part > self.checkpoint.copied_part {
            (self.checkpoint.copied_part, self.has_advanced) = (part, true);
        }
    }
}
