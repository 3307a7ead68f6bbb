//! The backup schedule and its runs, to and from JSON.

use std::collections::BTreeMap;

use api_backup::{ScheduleStatus, SnapshotEntry, Targets};
use api_http::error::ApiError;
use api_ops::meta::table::backup::{self as row, BackupPolicy, RunKind, VerificationMode};
use api_types::Time;
use api_types::v1::backups::{
    BackupRun, BackupRunKind, BackupSchedule, BackupSnapshot, BackupStatus, BackupVerification,
    DamagedBackup,
};

pub(crate) fn policy(schedule: &BackupSchedule) -> Result<BackupPolicy, ApiError> {
    let minute_of_day = minute_of_day(schedule.time_of_day.as_deref().unwrap_or("02:00"));
    let invalid = || ApiError::invalid("body", &["time_of_day"], "must be HH:MM, such as 02:30");
    Ok(BackupPolicy {
        interval_minutes: schedule.interval_minutes.unwrap_or(row::DAY_MINUTES),
        minute_of_day: minute_of_day.ok_or_else(invalid)?,
        keep_last: schedule.keep_last.unwrap_or(3),
        keep_daily: schedule.keep_daily.unwrap_or(7),
        keep_weekly: schedule.keep_weekly.unwrap_or(4),
        keep_monthly: schedule.keep_monthly.unwrap_or(6),
        bytes_per_second_max: schedule.bytes_per_second_max,
        verification: match schedule.verification {
            Some(BackupVerification::None) => VerificationMode::None,
            Some(BackupVerification::Rolling) | None => VerificationMode::Rolling,
            Some(BackupVerification::Full) => VerificationMode::Full,
        },
    })
}

fn minute_of_day(text: &str) -> Option<u32> {
    let (hour, minute) = text.split_once(':').filter(|(_, minute)| minute.len() == 2)?;
    let below = |text: &str, end| text.parse::<u32>().ok().filter(|number| *number < end);
    Some(below(hour, 24)? * 60 + below(minute, 60)?)
}

fn schedule(
    row::BackupSchedule { target, policy, .. }: &row::BackupSchedule,
    verification_days: Option<u32>,
) -> BackupSchedule {
    BackupSchedule {
        target: Targets::describe(target),
        interval_minutes: Some(policy.interval_minutes),
        time_of_day: Some(policy.time_of_day()),
        keep_last: Some(policy.keep_last),
        keep_daily: Some(policy.keep_daily),
        keep_weekly: Some(policy.keep_weekly),
        keep_monthly: Some(policy.keep_monthly),
        bytes_per_second_max: policy.bytes_per_second_max,
        verification: Some(match policy.verification {
            VerificationMode::None => BackupVerification::None,
            VerificationMode::Rolling => BackupVerification::Rolling,
            VerificationMode::Full => BackupVerification::Full,
        }),
        verification_days,
        recovery_key: None,
    }
}

pub(crate) fn status(status: ScheduleStatus) -> BackupStatus {
    let state = &status.target_state;
    let damaged = |(number, row::BackupDamage { chunks, reason })| DamagedBackup {
        number,
        damaged_chunks: chunks,
        reason,
    };
    BackupStatus {
        schedule: status.schedule.as_ref().map(|it| schedule(it, state.verification_days)),
        verification_days: status.schedule.as_ref().map(|it| state.verification_days(&it.target)),
        recovery_key_outdated: status.health.is_key_outdated,
        damaged_backups: status.health.damaged.into_iter().map(damaged).collect(),
        paused: status.schedule.as_ref().is_some_and(|schedule| schedule.is_paused),
        next_run_at: status.next_run_at.map(Time),
        last_backup_at: status.last_backup_at.map(Time),
        error: status.schedule.and_then(|schedule| schedule.failure).map(|(_, error)| error),
        recovery_key_fingerprint: status.recovery_key.map(|key| key.to_string()),
        runs: status.runs.into_iter().map(run).collect(),
    }
}

pub(crate) fn run(run: row::BackupRun) -> BackupRun {
    let progress = run.progress;
    let (kind, wanted) = match run.kind {
        RunKind::Backup => (BackupRunKind::Backup, None),
        RunKind::Verify(number) => (BackupRunKind::Verify, number),
        RunKind::Prune => (BackupRunKind::Prune, None),
        RunKind::Delete(number) => (BackupRunKind::Delete, Some(number)),
    };
    BackupRun {
        id: run.job.to_string(),
        kind,
        state: super::job::status(run.state),
        error: run.error,
        node: run.node.map(|node| node.0),
        started_at: Time(run.started_at),
        finished_at: run.finished_at.map(Time),
        backup: progress.snapshot.map(|(number, _)| number).or(wanted),
        chunks: progress.chunks,
        bytes: progress.bytes,
        done_bytes: progress.done_bytes,
        copied_chunks: progress.copied_chunks,
        copied_bytes: progress.copied_bytes,
        uploaded_bytes: progress.uploaded_bytes,
        verified_bytes: progress.verified_bytes,
        damaged_chunks: progress.damaged_chunks,
        lost_chunks: progress.lost_chunks,
        removed_backups: progress.removed_backups,
        stored_bytes: progress.stored_bytes,
        checked_backups: run.totals.checked_backups,
        damaged_backups: run.totals.damaged_backups,
        freed_bytes: run.totals.freed_bytes,
        retained_bytes: run.totals.retained_bytes,
    }
}

/// Returns the backups in the target and those that have disappeared from it, newest first.
pub(crate) fn snapshots(
    entries: &[SnapshotEntry],
    mut records: BTreeMap<u32, row::BackupRecord>,
) -> Vec<BackupSnapshot> {
    let listed =
        entries.iter().map(|it| snapshot(it, records.remove(&it.number).unwrap_or_default()));
    let mut all: Vec<_> = listed.collect();
    records.retain(|_, record| record.damage.is_some());
    all.extend(records.into_iter().map(|(number, record)| BackupSnapshot {
        number,
        recovery_key_fingerprint: String::new(),
        created_at: None,
        bytes: 0,
        lost_chunks: 0,
        error: Some("it is missing from the target".to_owned()),
        verified_at: None,
        damage: record.damage.map(|damage| damage.reason),
    }));
    all.sort_by_key(|snapshot| std::cmp::Reverse(snapshot.number));
    all
}

fn snapshot(entry: &SnapshotEntry, record: row::BackupRecord) -> BackupSnapshot {
    let info = entry.info.as_ref();
    BackupSnapshot {
        number: entry.number,
        recovery_key_fingerprint: entry.key.to_string(),
        created_at: info.ok().map(|info| Time(info.at)),
        bytes: info.map_or(0, |info| info.chunk_bytes),
        lost_chunks: info.map_or(0, |info| info.lost_chunks),
        error: info.err().map(ToString::to_string),
        verified_at: record.verified_at.filter(|_| info.is_ok()).map(Time),
        damage: record.damage.map(|damage| damage.reason),
    }
}
