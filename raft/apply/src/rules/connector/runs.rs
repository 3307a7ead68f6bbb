//! Starts, cancels and ends the runs of a connector, which syncs with an external file server. Each
//! run is a leased background job, and a connector has one run at a time.

use node_base::{Duration, JobId, Timestamp, feature};
use raft_meta::query::connector::{INTERRUPTED, is_paused_by_sponsor, is_running};
use raft_schema::caller::Caller;
use raft_schema::command::connector::{CONNECTOR_JOB, PRINCIPALS_MAX, RunEnd, RunLease};
use raft_schema::command::{JobCommand, JobReport};
use raft_schema::outcome::{Invalid, Refusal, ResourceKind};
use raft_schema::table::connector::{
    Connector, ConnectorRuns, ConnectorState, ConnectorStates, LockedPath, LockedPaths, PathError,
    PathList, Run, RunCounts, RunMode, RunPaths, RunReport, RunStatus, SourcePrincipals,
};
use raft_schema::table::restore::{Integration, MergingConnectors};
use raft_schema::tables::TableError;
use raft_schema::{field, table};

use super::{Key, deletions, load, record, target};
use crate::rules::{Abort, Txn, authorize, job};

const RUNS_KEPT: u64 = 100;

pub(super) fn next_time(txn: &Txn<'_>, row: &Connector) -> Option<Timestamp> {
    let interval = Duration::from_secs(u64::from(row.interval_minutes) * 60);
    (row.interval_minutes > 0).then(|| txn.now.after(interval))
}

pub(super) fn require_sponsors(txn: &Txn<'_>, key: Key) -> Result<(), Abort> {
    if is_paused_by_sponsor(txn.reader(), key)? {
        return Err(Refusal::SourceInactive.into());
    }
    Ok(())
}

pub(super) fn start(txn: &mut Txn<'_>, key: Key, mode: RunMode) -> Result<JobId, Abort> {
    let is_node = matches!(txn.caller, Caller::Node(_));
    if !is_node {
        authorize::require_admin(txn)?;
        if txn.author()?.0 != key.0 {
            return Err(Refusal::NotFound(ResourceKind::Connector).into());
        }
    }
    let (row, mut state) = load(txn, key)?;
    if raft_meta::query::restore::is_paused(txn.reader(), Integration::Connectors)? {
        return Err(field::rule("id", &Integration::Connectors.paused_message()).into());
    }
    require_sponsors(txn, key)?;
    if is_running(txn.reader(), &state)? {
        return Err(Refusal::AlreadyExists.into());
    }
    let is_due = state.next_sync_at.is_some_and(|at| at <= txn.now);
    if is_node && (state.is_paused || mode == RunMode::Scheduled && !is_due) {
        return Err(Refusal::PreconditionFailed.into());
    }
    let decision = match mode {
        RunMode::RejectDeletions => Some(("connector.deletions_rejected", state.held_deletions)),
        _ => mode.confirmed_files().map(|files| ("connector.deletions_confirmed", files)),
    };
    if let Some((action, files)) = decision {
        // A rejection also copies back the imported items that a run has reported as kept back.
        let may_publish = mode == RunMode::RejectDeletions
            && state.error_count > 0
            && txn.level()? >= feature::CONNECTOR_REVIEWS;
        if state.held_deletions == 0 && !may_publish {
            return Err(field::rule("id", "no deletions are waiting for a decision").into());
        }
        let mut payload = vec![("files", files.to_string())];
        if let RunMode::ConfirmListed { run, .. } = mode {
            payload.push(("run_id", run.to_string()));
        }
        record(txn, key, action, payload)?;
    }
    // During the run, the count says how many of the confirmed deletions are used up.
    if mode.confirmed_files().is_some() {
        deletions::reset(txn, key)?;
    }
    target::bind(txn, key, &row, &state)?;
    close_interrupted(txn, key, &mut state, INTERRUPTED)?;
    let job = job::create(txn, CONNECTOR_JOB, Some(key.0), None, key.1.to_bytes().to_vec())?;
    (state.job, state.last_run) = (Some(job), state.last_run + 1);
    if mode == RunMode::Scheduled {
        state.next_sync_at = next_time(txn, &row);
    }
    let run = Run {
        job,
        mode,
        status: RunStatus::Running,
        started_at: txn.now,
        finished_at: None,
        counts: RunCounts::default(),
        report: RunReport::default(),
    };
    table::put::<ConnectorRuns>(txn.tables, &(key.0, key.1, state.last_run), &run)?;
    if let Some(oldest) = state.last_run.checked_sub(RUNS_KEPT) {
        delete_run(txn, key, oldest)?;
    }
    table::put::<ConnectorStates>(txn.tables, &key, &state)?;
    Ok(job)
}

/// Cancels the run in progress, as the calling administrator. The caller saves the state.
pub(super) fn cancel(
    txn: &mut Txn<'_>,
    key: Key,
    state: &mut ConnectorState,
    reason: &str,
) -> Result<(), Abort> {
    match state.job {
        Some(id) if is_running(txn.reader(), state)? => {
            job::run(txn, &JobCommand::Cancel { job: id })?;
            Ok(close_interrupted(txn, key, state, reason)?)
        }
        _ => Ok(close_interrupted(txn, key, state, INTERRUPTED)?),
    }
}

/// Ends a run whose job has ended without a final report.
fn close_interrupted(
    txn: &mut Txn<'_>,
    (tenant, id): Key,
    state: &mut ConnectorState,
    reason: &str,
) -> Result<(), TableError> {
    let key = (tenant, id, state.last_run);
    if state.job.take().is_some()
        && let Some(mut run) = table::get::<ConnectorRuns>(txn.reader(), &key)?
    {
        run.fail(txn.now, reason);
        table::put::<ConnectorRuns>(txn.tables, &key, &run)?;
    }
    Ok(())
}

/// Checks and renews the lease, and returns the connector with its run in progress.
pub(super) fn held(
    txn: &mut Txn<'_>,
    lease: RunLease,
) -> Result<(Connector, ConnectorState, Run), Abort> {
    job::run(txn, &JobCommand::Report { lease: lease.lease, report: JobReport::Alive })?;
    let (row, state) = load(txn, (lease.tenant, lease.connector))?;
    let key = (lease.tenant, lease.connector, state.last_run);
    let run = table::get::<ConnectorRuns>(txn.reader(), &key)?;
    let run = run.filter(|run| run.job == lease.lease.job).ok_or(Refusal::LeaseLost)?;
    Ok((row, state, run))
}

pub(super) fn report(
    txn: &mut Txn<'_>,
    lease: RunLease,
    report: &RunReport,
    end: Option<&RunEnd>,
) -> Result<(), Abort> {
    let (row, mut state, mut run) = held(txn, lease)?;
    let principals = end.and_then(|end| end.principals.as_ref());
    if report.errors.len().max(report.planned.len()) > RunReport::LISTED_MAX
        || principals.is_some_and(|principals| principals.len() > PRINCIPALS_MAX)
    {
        let too_many = Invalid::TooMany { max: RunReport::LISTED_MAX as u64 };
        return Err(Refusal::invalid("report", too_many).into());
    }
    let key = (lease.tenant, lease.connector);
    let run_key = (key.0, key.1, state.last_run);
    run.report = report.clone();
    let Some(end) = end else {
        return Ok(table::put::<ConnectorRuns>(txn.tables, &run_key, &run)?);
    };
    if let Some(principals) = principals {
        table::put::<SourcePrincipals>(txn.tables, &key, principals)?;
    }
    run.counts = end.planned.unwrap_or(run.counts);
    run.finished_at = Some(txn.now);
    run.status = if report.error_count == 0 { RunStatus::Succeeded } else { RunStatus::Partial };
    let mut job_report = JobReport::Succeeded;
    if let Some(message) = &end.failure {
        run.fail(txn.now, message);
        job_report = JobReport::Failed { message: message.clone(), is_retryable: false };
    }
    job::run(txn, &JobCommand::Report { lease: lease.lease, report: job_report })?;
    state.job = None;
    if run.mode.confirmed_files().is_some() {
        deletions::reset(txn, key)?;
    }
    if run.mode != RunMode::DryRun {
        note_result(txn, &row, &mut state, &run, end);
        if end.failure.is_none() {
            table::delete::<MergingConnectors>(txn.tables, &key)?;
        }
        if run.status == RunStatus::Succeeded && txn.level()? >= feature::CONNECTOR_LOCKS {
            table::delete::<LockedPaths>(txn.tables, &key)?;
        }
    }
    if is_uneventful(txn, run_key, &run)? {
        delete_run(txn, key, state.last_run)?;
        state.last_run -= 1;
    } else {
        table::put::<ConnectorRuns>(txn.tables, &run_key, &run)?;
    }
    Ok(table::put::<ConnectorStates>(txn.tables, &key, &state)?)
}

pub(super) fn report_paths(
    txn: &mut Txn<'_>,
    lease: RunLease,
    lists: &[PathList],
) -> Result<(), Abort> {
    let (_, state, _) = held(txn, lease)?;
    if !lists.is_sorted_by(|a, b| a.kind < b.kind) || !lists.iter().all(PathList::is_within_limits)
    {
        let too_many = Invalid::TooMany { max: PathList::PATHS_MAX as u64 };
        return Err(Refusal::invalid("lists", too_many).into());
    }
    let key = (lease.tenant, lease.connector, state.last_run);
    Ok(table::put::<RunPaths>(txn.tables, &key, &lists.to_vec())?)
}

/// A path that the previous run has reported keeps its time.
pub(super) fn report_locks(txn: &mut Txn<'_>, lease: RunLease, paths: &[u64]) -> Result<(), Abort> {
    held(txn, lease)?;
    if paths.len() > RunReport::LISTED_MAX {
        let too_many = Invalid::TooMany { max: RunReport::LISTED_MAX as u64 };
        return Err(Refusal::invalid("paths", too_many).into());
    }
    let key = (lease.tenant, lease.connector);
    if paths.is_empty() {
        return Ok(table::delete::<LockedPaths>(txn.tables, &key)?);
    }
    let earlier = table::get::<LockedPaths>(txn.reader(), &key)?.unwrap_or_default();
    let locks = Vec::from_iter(paths.iter().map(|&path| {
        let known = earlier.iter().find(|lock| lock.path == path);
        known.copied().unwrap_or(LockedPath { path, since: txn.now })
    }));
    Ok(table::put::<LockedPaths>(txn.tables, &key, &locks)?)
}

fn delete_run(txn: &mut Txn<'_>, (tenant, id): Key, number: u64) -> Result<(), TableError> {
    table::delete::<ConnectorRuns>(txn.tables, &(tenant, id, number))?;
    if txn.level()? >= feature::CONNECTOR_RUN_DETAILS {
        table::delete::<RunPaths>(txn.tables, &(tenant, id, number))?;
    }
    Ok(())
}

fn note_result(
    txn: &Txn<'_>,
    row: &Connector,
    state: &mut ConnectorState,
    run: &Run,
    end: &RunEnd,
) {
    state.failure.clone_from(&end.failure);
    state.error_count = match run.status {
        RunStatus::Succeeded => 0,
        _ => state.error_count.saturating_add(1),
    };
    if end.failure.is_none() {
        (state.last_sync_at, state.held_deletions) = (Some(txn.now), run.report.held_deletions);
    }
    // Runs that follow changes do not read all permissions, so they never postpone the schedule.
    if run.mode != RunMode::Change && !state.is_paused {
        state.next_sync_at = next_time(txn, row);
    }
}

/// A connector's own writes cause change notifications. The runs that follow find nothing new, and
/// would push the others out of the history.
fn is_uneventful(
    txn: &Txn<'_>,
    (tenant, id, number): (node_base::TenantId, node_base::ConnectorId, u64),
    run: &Run,
) -> Result<bool, TableError> {
    if run.mode != RunMode::Change || run.counts != RunCounts::default() {
        return Ok(false);
    }
    let previous = table::get::<ConnectorRuns>(txn.reader(), &(tenant, id, number - 1))?;
    // The administrator decides on the mass deletions that the newest run has held back.
    let held = previous.as_ref().map_or(0, |run| run.report.held_deletions);
    let holds_others = run.report.held_deletions > 0 && run.report.held_deletions != held;
    let has_recovered = run.status != RunStatus::Failed
        && previous.as_ref().is_some_and(|run| run.status == RunStatus::Failed);
    if (holds_others || has_recovered) && txn.level()? >= feature::CONNECTOR_RUN_DETAILS {
        return Ok(false);
    }
    let known: Vec<PathError> = previous.map(|run| run.report.errors).unwrap_or_default();
    Ok(run.report.errors.iter().all(|error| known.contains(error)))
}
