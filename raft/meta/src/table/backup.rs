//! The cluster's backup schedule and its recent runs.

use node_base::{JobId, NodeId, Timestamp};
use serde::{Deserialize, Serialize};

use super::job::JobState;
use super::tables;
use crate::backup_target::StoredTarget;

tables! {
    BackupSchedules(540, "backup_schedules"): () => BackupSchedule, owner Cluster, archive Stays;
    /// By the log index of the start, which also identifies the run's hold on garbage collection.
    /// Only the newest run can be unfinished.
    BackupRuns(541, "backup_runs"): (u64,) => BackupRun, owner Cluster, archive Stays;
}

pub const DAY_MINUTES: u32 = 24 * 60;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupSchedule {
    pub target: StoredTarget,
    pub policy: BackupPolicy,
    /// Stops scheduled runs only.
    pub is_paused: bool,
    pub next_run_at: Timestamp,
    /// The last failure, until a backup or a run of the same kind succeeds.
    pub failure: Option<(RunKind, String)>,
    /// A verification found damage, so the next backup verifies everything that it reuses.
    pub needs_repair: bool,
}

impl BackupSchedule {
    /// Whether `target` is the same storage, whatever its credentials.
    pub fn is_at(&self, target: &StoredTarget) -> bool {
        let [old, new] = [&self.target, target]
            .map(|target| (&target.location, target.s3.as_ref().map(|s3| &s3.endpoint)));
        old == new
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupPolicy {
    /// Divides a day, or is a number of days.
    pub interval_minutes: u32,
    /// Minutes after midnight UTC.
    pub minute_of_day: u32,
    pub keep_last: u32,
    pub keep_daily: u32,
    pub keep_weekly: u32,
    pub keep_monthly: u32,
    pub bytes_per_second_max: Option<u64>,
    pub verification: VerificationMode,
}

impl BackupPolicy {
    /// Returns `HH:MM`.
    pub fn time_of_day(&self) -> String {
        format!("{:02}:{:02}", self.minute_of_day / 60, self.minute_of_day % 60)
    }

    /// Returns the first scheduled time after `now`. Weekly backups run on Sundays.
    pub fn next_after(&self, now: Timestamp) -> Timestamp {
        let first_sunday = i64::from(3 * DAY_MINUTES);
        let origin = (first_sunday + i64::from(self.minute_of_day)) * 60_000;
        let interval = i64::from(self.interval_minutes.max(1)) * 60_000;
        let passed = (now.millis() - origin).rem_euclid(interval);
        Timestamp::from_millis(now.millis() - passed + interval)
    }
}

/// How much of the content that a backup reuses it reads back.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum VerificationMode {
    None,
    Rolling,
    Full,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum RunKind {
    Backup,
    /// Reads this snapshot, or the newest.
    Verify(Option<u32>),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupRun {
    pub job: JobId,
    pub kind: RunKind,
    /// Stored as `Queued` until the job ends. Queries fill in the job's state and error.
    pub state: JobState,
    pub error: Option<String>,
    /// The node that last reported progress.
    pub node: Option<NodeId>,
    pub started_at: Timestamp,
    pub finished_at: Option<Timestamp>,
    pub progress: RunProgress,
}

/// The figures of a run's latest attempt.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunProgress {
    /// The number and time of the snapshot. A backup has them once the snapshot is stored.
    pub snapshot: Option<(u32, Timestamp)>,
    pub chunks: u64,
    pub bytes: u64,
    pub done_bytes: u64,
    pub copied_chunks: u64,
    pub copied_bytes: u64,
    pub uploaded_bytes: u64,
    pub verified_bytes: u64,
    /// Damaged in the target.
    pub damaged_chunks: u64,
    /// Unreadable in the cluster, and so missing from the snapshot.
    pub lost_chunks: u64,
    pub removed_backups: u64,
    /// The size of the target after pruning.
    pub stored_bytes: Option<u64>,
}
