//! Stores the backup schedule and its runs. One run is active at a time. Each is a background job,
//! pins chunks against garbage collection, and ends in the same command as that job.

mod findings;
#[cfg(test)]
mod tests;

use node_base::plant::{self, Bug};
use node_base::{Duration, JobId, Timestamp, feature};
use raft_meta::query;
use raft_meta::query::backup::{current_run, error_of, next_run_at};
use raft_schema::backup_target::StoredTarget;
use raft_schema::caller::Caller;
use raft_schema::command::backup::{BACKUP_JOB, BackupCommand};
use raft_schema::outcome::{CommandOutput, Refusal};
use raft_schema::table::audit::{Category, Severity};
use raft_schema::table::backup::{
    BackupPolicy, BackupRun, BackupRuns, BackupSchedule, BackupSchedules, RunKind, RunProgress,
    RunTotals, TargetStates, VerificationMode,
};
use raft_schema::table::chunk::BackupPins;
use raft_schema::table::cluster::Clusters;
use raft_schema::table::job::{Job, JobState, Progress};
use raft_schema::table::restore::{Integration, LastBackup};
use raft_schema::tables::{TableError, Writer};
use raft_schema::{field, table};

use super::audit::{self, Draft};
use super::{Abort, Txn, job};
use crate::rules::audit::PayloadText;
use crate::rules::authorize;

const RUNS_KEPT: usize = 100;
/// A failed backup is repeated after this time, unless the next one is due earlier.
const RETRY_AFTER: Duration = Duration::from_secs(3_600);
/// How long a run that reports no progress protects its chunks from garbage collection.
const PIN_TTL: Duration = Duration::from_secs(24 * 3_600);

pub(crate) fn run(txn: &mut Txn<'_>, command: &BackupCommand) -> Result<CommandOutput, Abort> {
    require_operator(txn)?;
    match command {
        BackupCommand::SetSchedule { target, policy } => set_schedule(txn, target, *policy, None)?,
        BackupCommand::SetScheduleWithPeriod { target, policy, days } => {
            set_schedule(txn, target, *policy, *days)?;
            findings::update_target(txn, |state| state.verification_days = *days)?;
        }
        BackupCommand::SetPaused { is_paused } => {
            let schedule = BackupSchedule { is_paused: *is_paused, ..load(txn)? };
            table::put::<BackupSchedules>(txn.tables, &(), &schedule)?;
            let action = if *is_paused { "backup.paused" } else { "backup.resumed" };
            record_event(txn, event(action, Vec::new()))?;
        }
        BackupCommand::RemoveSchedule {} => {
            let payload = vec![("location", load(txn)?.target.location)];
            cancel(txn)?;
            table::delete::<BackupSchedules>(txn.tables, &())?;
            findings::clear(txn.tables)?;
            raft_schema::table::clear::<TargetStates>(txn.tables)?;
            record_event(txn, event("backup.schedule_removed", payload))?;
        }
        BackupCommand::StartPruning { backup } => {
            return start(txn, backup.map_or(RunKind::Prune, RunKind::Delete))
                .map(CommandOutput::Job);
        }
        BackupCommand::StartRun { kind: RunKind::Prune | RunKind::Delete(_) } => {
            return Err(field::rule("kind", "must be a backup or a verification").into());
        }
        BackupCommand::StartRun { kind } => return start(txn, *kind).map(CommandOutput::Job),
        BackupCommand::CancelRun {} => cancel(txn)?,
        BackupCommand::ReportProgress { lease, progress } => {
            let report = |txn: &mut Txn<'_>, job: &mut Job| report(txn, lease.job, job, progress);
            return job::with_lease(txn, *lease, report);
        }
        BackupCommand::RecordFinding { lease, sequence, finding } => {
            let record =
                |txn: &mut Txn<'_>, _: &mut Job| findings::record(txn, *lease, *sequence, finding);
            return job::with_lease(txn, *lease, record);
        }
        BackupCommand::RecordStoredKey { key } => findings::record_key(txn, *key)?,
    }
    Ok(CommandOutput::Done)
}

/// Requires a node, which acts for its command line, or a super administrator.
pub(crate) fn require_operator(txn: &mut Txn<'_>) -> Result<(), Abort> {
    if !matches!(txn.caller, Caller::Node(_)) {
        authorize::require_partner_admin(txn, None)?;
    }
    Ok(())
}

/// Records an event of the cluster in the caller's tenant, or for a node in the first tenant.
pub(crate) fn record_event(txn: &mut Txn<'_>, draft: Draft) -> Result<(), Abort> {
    let tenant = match txn.caller {
        Caller::User(caller) => Some(caller.tenant),
        _ => table::get::<Clusters>(txn.reader(), &())?.and_then(|cluster| cluster.first_tenant),
    };
    tenant.map_or(Ok(()), |tenant| audit::record(txn, tenant, draft))
}

fn event(action: &'static str, payload: Vec<(&'static str, String)>) -> Draft {
    Draft { category: Category::Admin, severity: Severity::Info, action, resource: None, payload }
}

fn run_event(action: &'static str, run: &BackupRun) -> Draft {
    let stored = run.progress.snapshot.map(|(number, _)| number);
    let (kind, number) = match run.kind {
        RunKind::Backup => ("backup", stored),
        RunKind::Verify(_) => ("verify", stored),
        RunKind::Prune => ("prune", None),
        RunKind::Delete(number) => ("delete", Some(number)),
    };
    let mut payload = vec![("kind", kind.to_owned())];
    payload.extend(number.map(|number| ("backup", number.to_string())));
    if matches!(run.kind, RunKind::Prune | RunKind::Delete(_)) && run.state.is_final() {
        payload.push(("removed_backups", run.progress.removed_backups.to_string()));
        payload.push(("freed_bytes", run.totals.freed_bytes.to_string()));
    }
    payload.extend(run.error.clone().map(|error| ("error", error)));
    let severity = if run.state == JobState::Failed { Severity::Warning } else { Severity::Info };
    Draft { severity, ..Draft::info(Category::Admin, action, run.job, payload) }
}

fn load(txn: &Txn<'_>) -> Result<BackupSchedule, Abort> {
    let schedule = query::backup::schedule(txn.reader())?;
    Ok(schedule.ok_or_else(|| field::rule("schedule", "no backups are scheduled"))?)
}

fn set_schedule(
    txn: &mut Txn<'_>,
    target: &StoredTarget,
    policy: BackupPolicy,
    verification_days: Option<u32>,
) -> Result<(), Abort> {
    policy.check()?;
    BackupPolicy::check_period(verification_days)?;
    if query::keys::root(txn.reader())?.is_none() {
        return Err(field::rule("recovery_key", "save a recovery key first").into());
    }
    let verification = match policy.verification {
        VerificationMode::None => "none",
        VerificationMode::Rolling => "rolling",
        VerificationMode::Full => "full",
    };
    let mut payload = vec![
        ("location", target.location.clone()),
        ("interval_minutes", policy.interval_minutes.to_string()),
        ("time_of_day", policy.time_of_day()),
        ("keep_last", policy.keep_last.to_string()),
        ("keep_daily", policy.keep_daily.to_string()),
        ("keep_weekly", policy.keep_weekly.to_string()),
        ("keep_monthly", policy.keep_monthly.to_string()),
        ("bytes_per_second_max", policy.bytes_per_second_max.text()),
        ("verification", verification.to_owned()),
    ];
    payload.extend(target.s3.as_ref().map(|s3| ("endpoint", s3.endpoint.clone())));
    payload.extend(verification_days.map(|days| ("verification_days", days.to_string())));
    record_event(txn, event("backup.schedule_set", payload))?;

    let old = query::backup::schedule(txn.reader())?;
    let is_paused = old.as_ref().is_some_and(|old| old.is_paused);
    if let Some(mut schedule) = old.filter(|old| old.is_at(target)) {
        // An edit must not postpone a backup that is overdue or waits to be repeated.
        let is_regular = schedule.next_run_at == schedule.policy.next_after(txn.now);
        let next = policy.next_after(txn.now);
        schedule.next_run_at = if is_regular { next } else { next.min(schedule.next_run_at) };
        (schedule.target, schedule.policy) = (target.clone(), policy);
        return Ok(table::put::<BackupSchedules>(txn.tables, &(), &schedule)?);
    }
    cancel(txn)?;
    findings::clear(txn.tables)?;
    let schedule = BackupSchedule {
        target: target.clone(),
        policy,
        is_paused,
        next_run_at: txn.now,
        failure: None,
        needs_repair: false,
    };
    table::put::<BackupSchedules>(txn.tables, &(), &schedule)?;
    if next_run_at(txn.reader())?.is_some() {
        start(txn, RunKind::Backup)?;
    }
    Ok(())
}

/// Starts the backup that the job runner found due, unless the schedule has changed since.
pub(crate) fn start_due(txn: &mut Txn<'_>) -> Result<JobId, Abort> {
    if next_run_at(txn.reader())?.is_none_or(|at| at > txn.now) {
        return Err(Refusal::PreconditionFailed.into());
    }
    start(txn, RunKind::Backup)
}

fn start(txn: &mut Txn<'_>, kind: RunKind) -> Result<JobId, Abort> {
    let mut schedule = load(txn)?;
    if current_run(txn.reader())?.is_some() {
        return Err(Refusal::AlreadyExists.into());
    }
    let is_read_only = matches!(kind, RunKind::Verify(_));
    if !is_read_only && query::restore::is_paused(txn.reader(), Integration::Backups)? {
        return Err(field::rule("kind", &Integration::Backups.paused_message()).into());
    }
    if kind == RunKind::Prune {
        findings::update_target(txn, |it| it.upload_epoch = it.upload_epoch.wrapping_add(1))?;
    }
    if kind == RunKind::Backup {
        schedule.next_run_at = schedule.policy.next_after(txn.now);
        table::put::<BackupSchedules>(txn.tables, &(), &schedule)?;
    }
    let run = BackupRun {
        job: job::create(txn, BACKUP_JOB, None, None, Vec::new())?,
        kind,
        state: JobState::Queued,
        error: None,
        node: None,
        started_at: txn.now,
        finished_at: None,
        progress: RunProgress::default(),
        totals: RunTotals::default(),
        last_finding: (0, 0),
    };
    table::put::<BackupRuns>(txn.tables, &(txn.index,), &run)?;
    for (key, _) in table::all::<BackupRuns>(txn.reader(), &())?.iter().rev().skip(RUNS_KEPT) {
        table::delete::<BackupRuns>(txn.tables, key)?;
    }
    let action = match kind {
        RunKind::Backup | RunKind::Verify(_) => "backup.started",
        RunKind::Prune | RunKind::Delete(_) => "backup.deletion_started",
    };
    record_event(txn, run_event(action, &run))?;
    Ok(run.job)
}

fn report(
    txn: &mut Txn<'_>,
    id: JobId,
    job: &mut Job,
    progress: &RunProgress,
) -> Result<(), Abort> {
    let current = current_run(txn.reader())?.filter(|(_, run)| run.job == id);
    let (index, mut run) = current.ok_or(Refusal::LeaseLost)?;
    // A report that timed out can be committed after later ones.
    if run.progress.snapshot.is_some() && progress.snapshot.is_none() {
        return Ok(());
    }
    (run.node, run.progress) = (job.holder, *progress);
    job.progress = Progress { done: progress.done_bytes, total: Some(progress.bytes) };
    match (run.kind, progress.snapshot) {
        (RunKind::Verify(_) | RunKind::Prune | RunKind::Delete(_), _) => {}
        (RunKind::Backup, None) => {
            table::put::<BackupPins>(txn.tables, &(index,), &txn.now.after(PIN_TTL))?;
        }
        (RunKind::Backup, Some((_, at))) => {
            table::delete::<BackupPins>(txn.tables, &(index,))?;
            if progress.lost_chunks == 0 {
                table::put::<LastBackup>(txn.tables, &(), &at)?;
            }
        }
    }
    Ok(table::put::<BackupRuns>(txn.tables, &(index,), &run)?)
}

fn cancel(txn: &mut Txn<'_>) -> Result<(), TableError> {
    if let Some((_, run)) = current_run(txn.reader())?
        && let Some(mut row) = query::job::row(txn.reader(), run.job)?
    {
        job::finish(txn, run.job, &mut row, JobState::Cancelled)?;
        job::save(txn, run.job, &mut row)?;
    }
    Ok(())
}

/// Ends the run of a job that has reached its final state.
pub(crate) fn end(txn: &mut Txn<'_>, id: JobId, job: &Job) -> Result<(), TableError> {
    let current = current_run(txn.reader())?.filter(|(_, run)| run.job == id);
    let Some(((index, mut run), mut schedule)) =
        current.zip(query::backup::schedule(txn.reader())?)
    else {
        return Ok(());
    };
    (run.state, run.error, run.finished_at) = (job.state, error_of(job), job.finished_at);
    if run.state == JobState::Failed && plant::on(Bug::CompleteFailedBackup) {
        run.state = JobState::Succeeded;
    }
    let action = match (run.state, run.kind) {
        (JobState::Succeeded, RunKind::Backup) => {
            (schedule.failure, schedule.needs_repair) = (None, false);
            "backup.completed"
        }
        (JobState::Succeeded, RunKind::Verify(_)) => {
            schedule.failure.take_if(|(kind, _)| *kind == run.kind);
            "backup.verified"
        }
        (JobState::Failed, RunKind::Backup) => {
            schedule.failure = run.error.clone().map(|error| (run.kind, error));
            if run.progress.snapshot.is_none() {
                schedule.next_run_at = schedule.next_run_at.min(txn.now.after(RETRY_AFTER));
            }
            "backup.failed"
        }
        (JobState::Failed, RunKind::Verify(_)) => {
            if !matches!(schedule.failure, Some((RunKind::Backup, _))) {
                schedule.failure = run.error.clone().map(|error| (run.kind, error));
            }
            schedule.needs_repair |= run.progress.damaged_chunks > 0;
            "backup.failed"
        }
        (_, RunKind::Backup) => {
            // A long run has passed its successor's time, which would otherwise start at once.
            schedule.next_run_at = schedule.policy.next_after(txn.now);
            "backup.cancelled"
        }
        (JobState::Succeeded, RunKind::Prune) => "backup.pruned",
        (JobState::Succeeded, RunKind::Delete(_)) => "backup.deleted",
        (JobState::Failed, RunKind::Prune | RunKind::Delete(_)) => "backup.failed",
        (_, RunKind::Verify(_) | RunKind::Prune | RunKind::Delete(_)) => "backup.cancelled",
    };
    if txn.level()? >= feature::BACKUP_FINDINGS {
        if run.kind == RunKind::Backup && run.progress.snapshot.is_some() {
            findings::update_target(txn, |state| state.turn = state.turn.wrapping_add(1))?;
        }
        if run.state == JobState::Succeeded
            && query::backup::health(txn.reader())?.damaged.is_empty()
        {
            schedule.failure.take_if(|(kind, _)| matches!(kind, RunKind::Verify(_)));
        }
    }
    table::delete::<BackupPins>(txn.tables, &(index,))?;
    table::put::<BackupRuns>(txn.tables, &(index,), &run)?;
    table::put::<BackupSchedules>(txn.tables, &(), &schedule)?;
    match record_event(txn, run_event(action, &run)) {
        Err(Abort::Failed(error)) => Err(error),
        _ => Ok(()),
    }
}

/// Removes the old cluster's runs from restored tables, including the one that made the backup.
pub(crate) fn reset(tables: &mut dyn Writer, at: Timestamp) -> Result<(), TableError> {
    if let Some((_, run)) = current_run(tables)?
        && let Some(mut row) = query::job::row(tables, run.job)?
    {
        (row.state, row.updated_at, row.finished_at) = (JobState::Cancelled, at, Some(at));
        job::store(tables, run.job, &mut row)?;
    }
    findings::clear(tables)?;
    raft_schema::table::clear::<BackupRuns>(tables)
}
