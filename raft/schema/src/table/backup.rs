//! The cluster's backup schedule, its recent runs, and what they found in the *target* (the
//! directory or bucket that holds the backups).

use std::collections::BTreeSet;

use node_base::crypto::KeyFingerprint;
use node_base::{JobId, NodeId, Timestamp, feature};
use serde::{Deserialize, Serialize};

use super::job::JobState;
use super::tables;
use crate::backup_target::StoredTarget;
use crate::field;
use crate::format::{Initial, Upgrade, Upgraded};
use crate::outcome::{Invalid, Refusal};

const INTERVAL_MINUTES_MIN: u64 = 5;
const INTERVAL_MINUTES_MAX: u64 = 30 * DAY_MINUTES as u64;
const KEEP_MAX: u64 = 500;
const VERIFICATION_DAYS_MAX: u64 = 3_650;
const RATE_MIN: u64 = 1_000;
const RATE_MAX: u64 = 1 << 40;

tables! {
    BackupSchedules(540, "backup_schedules"): () => BackupSchedule,
        owner Cluster, tenant_archive Omitted;
    /// By the log index of the start, which also identifies the run to garbage collection. Only the
    /// newest run can be unfinished.
    BackupRuns(541, "backup_runs"): (u64,) => BackupRun, in Upgraded<BackupRun>,
        owner Cluster, tenant_archive Omitted;
    /// The backups in the schedule's target, by number.
    BackupRecords(542, "backup_records"): (u32,) => BackupRecord,
        owner Cluster, tenant_archive Omitted;
    TargetStates(543, "backup_target_state"): () => TargetState,
        owner Cluster, tenant_archive Omitted;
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

/// How much of the retained backups each backup run reads back.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum VerificationMode {
    None,
    Rolling,
    Full,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum RunKind {
    Backup,
    /// Reads this snapshot, or all.
    Verify(Option<u32>),
    /// Applies the retention, and deletes what failed runs have left.
    Prune,
    Delete(u32),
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
    pub totals: RunTotals,
    /// The job's fencing token, and the sequence number, of the last report that was applied.
    pub last_finding: (u64, u64),
}

/// [`BackupRun`] at level 3.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupRunV1 {
    job: JobId,
    kind: RunKind,
    state: JobState,
    error: Option<String>,
    node: Option<NodeId>,
    started_at: Timestamp,
    finished_at: Option<Timestamp>,
    progress: RunProgress,
}

impl Upgrade for BackupRun {
    type Previous = Initial<BackupRunV1>;
    const LEVEL: u32 = feature::BACKUP_FINDINGS;

    fn upgrade(old: BackupRunV1) -> Self {
        let BackupRunV1 { job, kind, state, error, node, started_at, finished_at, progress } = old;
        let (totals, last_finding) = (RunTotals::default(), (0, 0));
        Self {
            job,
            kind,
            state,
            error,
            node,
            started_at,
            finished_at,
            progress,
            totals,
            last_finding,
        }
    }

    fn downgrade(&self) -> Option<BackupRunV1> {
        let Self { job, kind, state, error, node, started_at, finished_at, progress, .. } =
            self.clone();
        let old = BackupRunV1 { job, kind, state, error, node, started_at, finished_at, progress };
        (self.totals == RunTotals::default() && self.last_finding == (0, 0)).then_some(old)
    }
}

/// What a run's verification and pruning have done.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunTotals {
    pub checked_backups: u64,
    pub damaged_backups: u64,
    pub freed_bytes: u64,
    /// Expired, but locked, versioned or otherwise not freed.
    pub retained_bytes: u64,
    /// Whether the run may be deleting objects now.
    pub is_pruning: bool,
}

/// What is known about a backup in the target.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupRecord {
    /// `None` if no run could read its summary.
    pub created_at: Option<Timestamp>,
    /// The start of the last run that read all of it, unless damage has been found since.
    pub verified_at: Option<Timestamp>,
    pub damage: Option<BackupDamage>,
    /// Its deletion has begun, so its absence is no damage.
    pub is_expired: bool,
}

/// Why the recovery key cannot restore all of a backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupDamage {
    /// Chunks without an intact copy in the target. 0 if the backup's metadata is unreadable.
    pub chunks: u64,
    pub reason: String,
}

/// What runs need to know about the schedule's target as a whole.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TargetState {
    /// The period of rolling verification, unless it is the default.
    pub verification_days: Option<u32>,
    /// Counts stored backups. It selects the part that rolling verification reads next.
    pub turn: u32,
    /// Short hashes of the objects that failed verification. Every run reads those again.
    pub suspects: BTreeSet<u16>,
    /// Rises with each [`RunKind::Prune`], which may delete the uploads of earlier epochs.
    pub upload_epoch: u32,
    /// The recovery key under which the target holds the keys of all its backups.
    pub stored_key: Option<KeyFingerprint>,
}

impl TargetState {
    /// Returns the period of rolling verification. Downloads from a bucket are often billed.
    pub fn verification_days(&self, target: &StoredTarget) -> u32 {
        self.verification_days.unwrap_or(if target.s3.is_some() { 90 } else { 14 })
    }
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

impl BackupPolicy {
    /// # Errors
    /// Names the first invalid field.
    pub fn check(&self) -> Result<(), Refusal> {
        let (interval, rate) = (self.interval_minutes, self.bytes_per_second_max);
        for (field, value, min, max) in [
            ("interval_minutes", interval.into(), INTERVAL_MINUTES_MIN, INTERVAL_MINUTES_MAX),
            ("time_of_day", self.minute_of_day.into(), 0, u64::from(DAY_MINUTES) - 1),
            ("keep_last", self.keep_last.into(), 1, KEEP_MAX),
            ("keep_daily", self.keep_daily.into(), 0, KEEP_MAX),
            ("keep_weekly", self.keep_weekly.into(), 0, KEEP_MAX),
            ("keep_monthly", self.keep_monthly.into(), 0, KEEP_MAX),
            ("bytes_per_second_max", rate.unwrap_or(RATE_MAX), RATE_MIN, RATE_MAX),
        ] {
            if !(min..=max).contains(&value) {
                return Err(Refusal::invalid(field, Invalid::OutOfRange { min, max }));
            }
        }
        if !DAY_MINUTES.is_multiple_of(interval) && !interval.is_multiple_of(DAY_MINUTES) {
            let text = "must divide a day evenly, such as 6 hours, or be a number of days";
            return Err(field::rule("interval_minutes", text));
        }
        Ok(())
    }

    /// # Errors
    /// If the period of rolling verification is out of range.
    pub fn check_period(days: Option<u32>) -> Result<(), Refusal> {
        let (min, max) = (1, VERIFICATION_DAYS_MAX);
        if days.is_some_and(|days| !(min..=max).contains(&u64::from(days))) {
            return Err(Refusal::invalid("verification_days", Invalid::OutOfRange { min, max }));
        }
        Ok(())
    }
}
