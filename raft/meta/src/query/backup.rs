//! Queries about scheduled backups. None checks permissions.

use std::ops::ControlFlow;

use node_base::Timestamp;

use super::{job, restore};
use crate::command::backup::PARTIAL_RESTORE_JOB;
use crate::table;
use crate::table::backup::{BackupRun, BackupRuns, BackupSchedule, BackupSchedules, RunKind};
use crate::table::job::{Job, JobFailure, JobState};
use crate::table::restore::Integration;
use crate::tables::{Reader, TableError};

pub fn schedule(tables: &dyn Reader) -> Result<Option<BackupSchedule>, TableError> {
    table::get::<BackupSchedules>(tables, &())
}

/// Returns when the next backup is due, unless there is no schedule or it is paused.
pub fn next_run_at(tables: &dyn Reader) -> Result<Option<Timestamp>, TableError> {
    let Some(schedule) = schedule(tables)? else { return Ok(None) };
    let is_paused = schedule.is_paused || restore::is_paused(tables, Integration::Backups)?;
    Ok((!is_paused).then_some(schedule.next_run_at))
}

/// Returns the unfinished run as stored, with its key.
pub fn current_run(tables: &dyn Reader) -> Result<Option<(u64, BackupRun)>, TableError> {
    let mut current = None;
    table::scan_back::<BackupRuns>(tables, &(), &mut |(index,), run| {
        current = (!run.state.is_final()).then_some((index, run));
        ControlFlow::Break(())
    })?;
    Ok(current)
}

/// Returns the recent runs, newest first.
pub fn runs(tables: &dyn Reader) -> Result<Vec<BackupRun>, TableError> {
    let rows = table::all::<BackupRuns>(tables, &())?;
    let mut runs: Vec<_> = rows.into_iter().rev().map(|(_, run)| run).collect();
    if let Some(run) = runs.first_mut().filter(|run| !run.state.is_final())
        && let Some(job) = job::row(tables, run.job)?
    {
        (run.state, run.error) = (job.state, error_of(&job));
    }
    Ok(runs)
}

/// Returns why a job failed or waits for another attempt.
pub(crate) fn error_of(job: &Job) -> Option<String> {
    let is_relevant = matches!(job.state, JobState::Queued | JobState::Failed);
    job.failure.as_ref().filter(|_| is_relevant).map(|failure| match failure {
        JobFailure::Refused(refusal) => refusal.to_string(),
        JobFailure::Error(message) => message.clone(),
    })
}

/// Whether a run may be deleting from the target. A restore waits for it, and the run checks
/// [`is_restoring`] after this has become true, so the two exclude each other.
pub fn is_pruning(tables: &dyn Reader) -> Result<bool, TableError> {
    let run = current_run(tables)?;
    Ok(run.is_some_and(|(_, run)| run.kind == RunKind::Backup && run.progress.snapshot.is_some()))
}

/// Whether files are being restored from a backup.
pub fn is_restoring(tables: &dyn Reader) -> Result<bool, TableError> {
    Ok(job::active(tables)?.iter().any(|(_, job)| job.kind == PARTIAL_RESTORE_JOB))
}
