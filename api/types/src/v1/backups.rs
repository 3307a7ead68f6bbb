//! Scheduled backups of the cluster.

use std::fmt;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::backup_target::BackupTarget;
use super::jobs::JobStatus;
use crate::Time;

/// A recovery key in text form. Its `Debug` output is redacted.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct RecoveryKeyText(pub String);

impl fmt::Debug for RecoveryKeyText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("RecoveryKeyText(…)")
    }
}

/// A random key that the cluster has not stored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NewRecoveryKey {
    /// Save it outside the cluster, then send it with the first schedule.
    #[schema(value_type = String)]
    pub recovery_key: RecoveryKeyText,
}

/// How much of the retained backups each backup run reads back. `rolling` covers everything in
/// `verification_days`. Missing objects are detected in every mode.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum BackupVerification {
    None,
    Rolling,
    Full,
}

/// Where and when the cluster makes backups, and which it keeps.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct BackupSchedule {
    pub target: BackupTarget,
    /// From 5 minutes to 30 days. It divides a day evenly or is a number of days. 1440 by default.
    pub interval_minutes: Option<u32>,
    /// `HH:MM` in UTC. `02:00` by default.
    pub time_of_day: Option<String>,
    /// The number of newest backups to keep, from 1 to 500. 3 by default.
    pub keep_last: Option<u32>,
    /// The number of days whose last backup is kept. 7 by default.
    pub keep_daily: Option<u32>,
    /// The number of weeks whose last backup is kept. 4 by default.
    pub keep_weekly: Option<u32>,
    /// The number of months whose last backup is kept. 6 by default.
    pub keep_monthly: Option<u32>,
    /// Limits the content that a run copies and verifies. At least 1000; null for no limit.
    pub bytes_per_second_max: Option<u64>,
    /// `rolling` by default.
    pub verification: Option<BackupVerification>,
    /// The days in which `rolling` verification reads everything, from 1 to 3650. By default 14
    /// for a directory and 90 for a bucket.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub verification_days: Option<u32>,
    /// Required if the cluster has no recovery key yet. Never returned.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub recovery_key: Option<RecoveryKeyText>,
}

/// Pauses or resumes scheduled backups.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PatchBackupSchedule {
    /// While true, backups start only on request.
    pub paused: bool,
}

/// Whether a run makes a backup, checks stored ones, applies the retention or deletes one backup.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum BackupRunKind {
    Backup,
    Verify,
    Prune,
    Delete,
}

/// A run to start now.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct StartBackupRun {
    pub kind: BackupRunKind,
    /// The number of the backup to verify or delete. A verification covers all by default.
    pub backup: Option<u32>,
}

/// A backup, verification or deletion. The figures are those of its latest attempt.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct BackupRun {
    /// The id of its job.
    pub id: String,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub kind: BackupRunKind,
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub state: JobStatus,
    /// Why it failed or waits for another attempt.
    pub error: Option<String>,
    /// The node that last worked on it.
    pub node: Option<u64>,
    /// When it was started.
    pub started_at: Time,
    /// When it ended.
    pub finished_at: Option<Time>,
    /// The number of the backup that it stored or deletes, or of the newest that it verifies.
    pub backup: Option<u32>,
    /// The number of chunks in the backup.
    pub chunks: u64,
    /// The size of the backup's content.
    pub bytes: u64,
    /// The part of `bytes` that has been processed.
    pub done_bytes: u64,
    /// Chunks that the target lacked.
    pub copied_chunks: u64,
    /// The size of those chunks.
    pub copied_bytes: u64,
    /// Everything sent to the target, after compression and including metadata.
    pub uploaded_bytes: u64,
    /// Content that was read from the target and checked.
    pub verified_bytes: u64,
    /// Chunks that were found damaged in the target. A backup copies those that it needs again.
    pub damaged_chunks: u64,
    /// Chunks that the backup lacks because the cluster could not read them.
    pub lost_chunks: u64,
    /// Older backups that retention removed.
    pub removed_backups: u64,
    /// The size of all backups in the target afterwards.
    pub stored_bytes: Option<u64>,
    /// The backups that it checked, completely or in part.
    #[serde(default)]
    pub checked_backups: u64,
    /// Those of them that are damaged.
    #[serde(default)]
    pub damaged_backups: u64,
    /// The space that pruning freed in the target.
    #[serde(default)]
    pub freed_bytes: u64,
    /// The space that pruning could not free, because objects are locked, versioned or protected.
    #[serde(default)]
    pub retained_bytes: u64,
}

/// A retained backup that the current recovery key cannot restore completely.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DamagedBackup {
    /// The number of the backup.
    pub number: u32,
    /// Chunks without an intact copy in the target. 0 if the backup's metadata is unreadable.
    pub damaged_chunks: u64,
    /// Names the first damaged object.
    pub reason: String,
}

/// The backup schedule and its recent runs.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct BackupStatus {
    /// Null until backups are scheduled.
    pub schedule: Option<BackupSchedule>,
    /// Whether an administrator has paused the schedule.
    pub paused: bool,
    /// Null without a schedule, during a pause, and on a restored cluster until it is resumed.
    pub next_run_at: Option<Time>,
    /// The time of the last complete backup, including those of `scaidrived backup --to`.
    pub last_backup_at: Option<Time>,
    /// The error of the last failed run, unless a later run has resolved it.
    pub error: Option<String>,
    /// Identifies the recovery key that new backups need. Null if the cluster has none.
    pub recovery_key_fingerprint: Option<String>,
    /// Whether the recovery key was replaced while the target could not be written. The stored
    /// backups then need the previous key until a backup has run.
    #[serde(default)]
    pub recovery_key_outdated: bool,
    /// The period of rolling verification that is in effect. Null without a schedule.
    pub verification_days: Option<u32>,
    /// Each is listed until it is repaired, expires or is deleted. Oldest first.
    #[serde(default)]
    pub damaged_backups: Vec<DamagedBackup>,
    /// The last 100 runs, newest first.
    pub runs: Vec<BackupRun>,
}

/// A backup in the target.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct BackupSnapshot {
    /// Rises with each backup.
    pub number: u32,
    /// Identifies the recovery key that it was made with. Empty if the backup is missing.
    pub recovery_key_fingerprint: String,
    /// The time whose state it holds. Null if it cannot be read.
    pub created_at: Option<Time>,
    /// The size of its content, much of which it shares with other backups.
    pub bytes: u64,
    /// Chunks that it lacks because the cluster could not read them.
    pub lost_chunks: u64,
    /// Why the current recovery key cannot open it.
    pub error: Option<String>,
    /// When a run last read all of it. Null if none has, or if damage was found since.
    pub verified_at: Option<Time>,
    /// The damage that verification has found.
    pub damage: Option<String>,
}

/// The backups in the target.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct BackupSnapshotList {
    /// Newest first.
    pub snapshots: Vec<BackupSnapshot>,
}
