//! `scaidrived backup --to`: one run to a directory of this node, without a schedule.
//!
//! It has the steps of a scheduled run. It is not a job, because no other node may have the
//! directory. The cluster therefore stores only the time of the backup.

use std::io::ErrorKind;
use std::path::Path;

use api_ops::Authority;
use node_base::crypto::SecretKey;
use raft_meta::backup_target::StoredTarget;
use raft_meta::command::JobReport;
use raft_meta::table::backup::{
    BackupPolicy, BackupSchedule, DAY_MINUTES, RunKind, RunProgress, RunTotals, VerificationMode,
};
use serde::{Deserialize, Serialize};
use tokio::sync::mpsc::Sender;

use super::attempt::{Attempt, Origin, Run};
use super::key_to_adopt;
use crate::error::{RepositoryError, Result};
use crate::repository::Repository;
use crate::service::Backups;

const LOCK: &str = "lock";

/// The options of a backup without a schedule.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ManualBackup {
    /// An absolute path. The directory is created if it is missing.
    pub directory: String,
    /// The number of backups that pruning keeps.
    pub keep: u32,
    pub bytes_per_second_max: Option<u64>,
    /// Whether to verify all stored content, and not only a part.
    pub verifies_all: bool,
}

impl ManualBackup {
    /// Counts each run as one day, so that 14 runs verify everything once.
    fn policy(&self) -> BackupPolicy {
        BackupPolicy {
            interval_minutes: DAY_MINUTES,
            minute_of_day: 0,
            keep_last: self.keep,
            keep_daily: 0,
            keep_weekly: 0,
            keep_monthly: 0,
            bytes_per_second_max: self.bytes_per_second_max,
            verification: if self.verifies_all {
                VerificationMode::Full
            } else {
                VerificationMode::Rolling
            },
        }
    }
}

/// The result of a run that has stored a backup.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct ManualReport {
    /// The backup's number in the directory.
    pub backup: u32,
    pub tables_bytes: u64,
    /// All chunks that the backup references. `copied_*` counts the new ones.
    pub chunks: u64,
    pub bytes: u64,
    pub copied_chunks: u64,
    pub copied_bytes: u64,
    /// The chunks in the directory that were found damaged, and the backups that stay damaged.
    pub damaged_chunks: u64,
    pub damaged_backups: u64,
    /// The chunks that the cluster has lost and no earlier backup has.
    pub lost_chunks: u64,
    /// The backups in the directory now, and those that were removed.
    pub kept: u64,
    pub removed: u64,
    /// The part of `kept` that has expired, but holds the last copy of a chunk.
    pub last_copies_kept: u64,
    /// Why the run counts as failed.
    pub error: Option<String>,
}

impl Backups {
    /// Stores a backup in a directory, verifies and prunes. A cluster without a root key adopts
    /// `recovery_key`. The caller authorizes it. Dropping the future interrupts the run safely.
    ///
    /// # Errors
    /// If a key is needed or wrong, the directory is in use or holds anything but this cluster's
    /// encrypted backups, or the directory or the cluster fails.
    pub async fn back_up_once(
        &self,
        options: &ManualBackup,
        recovery_key: Option<SecretKey>,
        progress: &Sender<RunProgress>,
    ) -> Result<ManualReport> {
        let root = self.status(Authority::Operator).await?.recovery_key;
        let new_key = key_to_adopt(root, recovery_key)?;
        let target = StoredTarget { location: options.directory.clone(), s3: None };
        let _lock = Box::pin(self.claim_directory(&target)).await?;
        if let Some(key) = new_key {
            Box::pin(self.ops.keys().create_backup_root(Authority::Operator, key)).await?;
        }
        let repository = Box::pin(self.targets.repository(&target)).await?;
        let started_at = self.ops.world.wall();
        let run = Run {
            kind: RunKind::Backup,
            started_at,
            progress: RunProgress::default(),
            totals: RunTotals::default(),
        };
        let schedule = BackupSchedule {
            target,
            policy: options.policy(),
            is_paused: false,
            next_run_at: started_at,
            failure: None,
            needs_repair: false,
        };
        let mut attempt = Box::new(Attempt::new(self, Origin::Command(progress), run, schedule));
        attempt.target.turn = repository.list().await?.last().map_or(0, |entry| entry.number);
        let outcome = Box::pin(attempt.back_up()).await?;
        Box::pin(attempt.conclude(&repository, outcome)).await
    }

    /// Tests the directory, and returns a lock that keeps runs from piling up in it.
    async fn claim_directory(&self, target: &StoredTarget) -> Result<Option<Box<dyn Send + Sync>>> {
        let opened = self.targets.open(target).await?;
        Repository::refuse_stored_key(&opened).await?;
        match Box::pin(Repository::probe(&opened, self.targets.owner(None).await?)).await {
            // The run may free space by pruning.
            Err(RepositoryError::Full { .. }) => {}
            result => result?,
        }
        let (world, path) = (self.ops.world.clone(), Path::new(&target.location).join(LOCK));
        match self.ops.world.blocking(move || world.disk().lock(&path)).await {
            Err(error) if error.kind() == ErrorKind::WouldBlock => {
                Err(RepositoryError::InUse { target: target.location.clone() })
            }
            // Concurrent writers are safe, so a file system without locks is usable too.
            lock => Ok(lock.ok()),
        }
    }
}

impl Attempt<'_> {
    async fn conclude(&self, repository: &Repository, outcome: JobReport) -> Result<ManualReport> {
        let error = match outcome {
            JobReport::Failed { message, .. } => Some(message),
            _ => None,
        };
        let progress = self.run.progress;
        let Some((number, at)) = progress.snapshot else {
            let target = self.schedule.target.location.clone();
            return Err(RepositoryError::Io { target, reason: error.unwrap_or_default() });
        };
        if error.is_none()
            && let Err(error) = Box::pin(self.ops.backup().record_backup(at)).await
        {
            tracing::warn!(%error, "the backup is complete, but its time cannot be recorded");
        }
        let entries = repository.list().await?;
        let stored = entries.iter().find(|entry| entry.number == number);
        let info = stored.and_then(|entry| entry.info.as_ref().ok());
        Ok(ManualReport {
            backup: number,
            tables_bytes: info.map_or(0, |info| info.tables_bytes),
            chunks: progress.chunks,
            bytes: progress.bytes,
            copied_chunks: progress.copied_chunks,
            copied_bytes: progress.copied_bytes,
            damaged_chunks: progress.damaged_chunks,
            damaged_backups: self.run.totals.damaged_backups,
            lost_chunks: progress.lost_chunks,
            kept: entries.len() as u64,
            removed: progress.removed_backups,
            last_copies_kept: self.last_copies_kept,
            error,
        })
    }
}
