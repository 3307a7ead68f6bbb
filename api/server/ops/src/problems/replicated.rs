//! Derives problems from the metadata: backups, jobs, the clock and the tenants' integrations.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use node_base::{Duration, TenantId, Timestamp};
use raft_meta::command::backup::BACKUP_JOB;
use raft_meta::command::certificate::CERTIFICATE_JOB;
use raft_meta::command::compliance::RETENTION_JOB;
use raft_meta::command::connector::CONNECTOR_JOB;
use raft_meta::command::conversion::ENCRYPTION_JOB;
use raft_meta::command::deletion::TENANT_PURGE_JOB;
use raft_meta::query::connector::ConnectorView;
use raft_meta::query::{backup, clock, connector, job, mail, restore, webhook};
use raft_meta::table::backup::RunKind;
use raft_meta::table::connector::{ConnectorRuns, FormerTargets, RunMode, RunStatus};
use raft_meta::table::directory_sync::{DirectoryStates, ListKind, Problem as EntryProblem};
use raft_meta::table::job::{Job, JobFailure, JobState, JobsByExpiry};
use raft_meta::table::people::{AccountStatus, Tenants};
use raft_meta::table::webhook::{SetAsideEvents, WebhookCursors, WebhookKey, Webhooks};
use raft_meta::{Reader, TableError, table};

use super::{Problem, ProblemKind};

/// A job or message is reported after this many consecutive failures. Fewer are routine.
const ATTEMPTS_MIN: u32 = 3;
/// How late a backup may start, and how late if an earlier run is still in its way.
const START_GRACE: Duration = Duration::from_secs(15 * 60);
const RUNNING_GRACE: Duration = Duration::from_secs(24 * 3_600);
/// The newest finished jobs, and the first queued messages, that are examined.
const JOBS_MAX: usize = 10_000;
const MESSAGES_MAX: usize = 100;
/// Jobs that the cluster starts again by itself, so that a later success resolves a failure.
const RECURRING_JOBS: [&str; 3] = [RETENTION_JOB, ENCRYPTION_JOB, TENANT_PURGE_JOB];

type Problems = Result<Vec<Problem>, TableError>;

pub(super) fn problems(tables: &dyn Reader, now: Timestamp) -> Problems {
    let mut found = backups(tables, now)?;
    if let Some(problem) = clock::problem(tables, now)? {
        found.push(Problem::new(ProblemKind::Clock, "a clock may be wrong").because(problem));
    }
    if let Some(at) = restore::rollback(tables)? {
        let message = "the cluster was rolled back to an older copy of its data";
        let cause = format!("at {at}, a client had seen changes that the cluster lacks");
        found.push(Problem::new(ProblemKind::RolledBack, message).because(cause));
    }
    for source in [active_jobs, finished_jobs, webhooks, directories, connectors, queued_mail] {
        found.extend(source(tables)?);
    }
    found.extend(super::belongings::problems(tables, now)?);
    found.extend(super::scanner::problems(tables, now)?);
    Ok(found)
}

fn backups(tables: &dyn Reader, now: Timestamp) -> Problems {
    let Some(schedule) = backup::schedule(tables)? else { return Ok(Vec::new()) };
    let mut found = Vec::new();
    if let Some((kind, error)) = &schedule.failure {
        let message = match kind {
            RunKind::Backup => "the last backup failed",
            _ => "the last verification or pruning of backups failed",
        };
        found.push(Problem::new(ProblemKind::BackupFailed, message).because(error));
    }
    let health = backup::health(tables)?;
    for (number, damage) in health.damaged {
        let message = format!("backup {number} is damaged");
        found.push(Problem::new(ProblemKind::BackupDamaged, message).because(damage.reason));
    }
    if health.is_key_outdated {
        let message = "the current recovery key does not open the backups yet";
        found.push(Problem::new(ProblemKind::BackupDamaged, message));
    }
    if schedule.is_paused {
        found.push(Problem::new(ProblemKind::BackupPaused, "the backup schedule is paused"));
        let interval = Duration::from_secs(u64::from(schedule.policy.interval_minutes) * 60);
        let due = schedule.next_run_at;
        if now.since(due) > interval.clamp(START_GRACE, RUNNING_GRACE) {
            let message = format!("a backup has been due since {due}");
            found.push(Problem::new(ProblemKind::BackupOverdue, message));
        }
    }
    let grace = if backup::current_run(tables)?.is_some() { RUNNING_GRACE } else { START_GRACE };
    if let Some(due) = backup::next_run_at(tables)?.filter(|due| now.since(*due) > grace) {
        let message = format!("the backup that was due at {due} has not started");
        found.push(Problem::new(ProblemKind::BackupOverdue, message));
    }
    Ok(found)
}

/// A refusal is the result of a user's request, and no failure of the cluster.
fn job_error(job: &Job) -> Option<&str> {
    match job.failure.as_ref()? {
        JobFailure::Error(error) => Some(error),
        JobFailure::Refused(_) => None,
    }
}

fn active_jobs(tables: &dyn Reader) -> Problems {
    let mut found = Vec::new();
    for (id, job) in job::active(tables)? {
        if job.failed_attempts >= ATTEMPTS_MIN {
            let is_backup = job.kind == BACKUP_JOB;
            let kind = if is_backup { ProblemKind::BackupFailed } else { ProblemKind::JobFailing };
            let message = format!("the {} job {id} keeps failing", job.kind);
            found.push(Problem::new(kind, message).because(job_error(&job).unwrap_or_default()));
        }
    }
    Ok(found)
}

fn finished_jobs(tables: &dyn Reader) -> Problems {
    let mut newest_first = Vec::new();
    table::scan_back::<JobsByExpiry>(tables, &(), &mut |(_, id), state| {
        newest_first.push((id, state));
        if newest_first.len() < JOBS_MAX {
            ControlFlow::Continue(())
        } else {
            ControlFlow::Break(())
        }
    })?;
    let oldest_failure = newest_first.iter().rposition(|(_, state)| *state == JobState::Failed);
    newest_first.truncate(oldest_failure.map_or(0, |at| at + 1));
    let (mut found, mut seen) = (Vec::new(), BTreeSet::new());
    for (id, state) in newest_first {
        let Some(job) = job::row(tables, id)? else { continue };
        let has_own_status =
            [BACKUP_JOB, CERTIFICATE_JOB, CONNECTOR_JOB].contains(&job.kind.as_str());
        let is_latest =
            state != JobState::Cancelled && seen.insert((job.kind.clone(), job.tenant, job.owner));
        if is_latest
            && !has_own_status
            && state == JobState::Failed
            && let Some(error) = job_error(&job)
        {
            let recurs = RECURRING_JOBS.contains(&job.kind.as_str());
            let kind = if recurs { ProblemKind::JobFailing } else { ProblemKind::JobFailed };
            let message = format!("the {} job {id} failed", job.kind);
            found.push(Problem::new(kind, message).because(error));
        }
    }
    Ok(found)
}

/// Returns `None` for a suspended tenant, whose administrators cannot sign in to fix anything.
fn active_name(tables: &dyn Reader, tenant: TenantId) -> Result<Option<String>, TableError> {
    let row = table::get::<Tenants>(tables, &(tenant,))?;
    Ok(row.filter(|row| row.account_status == AccountStatus::Active).map(|row| row.name))
}

fn webhooks(tables: &dyn Reader) -> Problems {
    let mut found = Vec::new();
    for (key, cursor) in table::all::<WebhookCursors>(tables, &())? {
        found.extend(set_aside(tables, key)?);
        let deferred = webhook::deferred(tables, key)?;
        let deferred_error = deferred.iter().find_map(|(_, it)| it.last_error.clone());
        if (cursor.failures > 0 || deferred_error.is_some())
            && !webhook::is_paused(tables, key)?
            && let Some(row) = table::get::<Webhooks>(tables, &key)?.filter(|row| row.is_enabled)
            && let Some(tenant) = active_name(tables, key.0)?
        {
            let (kind, noun) = match row.kind.is_sink() {
                true => (ProblemKind::SinkFailing, "SIEM sink"),
                false => (ProblemKind::WebhookFailing, "webhook"),
            };
            let mut message = format!("the {noun} '{}' of tenant {tenant} is failing", row.name);
            if !deferred.is_empty() {
                let actions: Vec<_> = deferred.into_iter().map(|(action, _)| action).collect();
                message = format!("{message}, and its {} events wait", actions.join(", "));
            }
            let cause = cursor.last_error.or(deferred_error).unwrap_or_default();
            found.push(Problem::new(kind, message).because(cause));
        }
    }
    Ok(found)
}

/// Names a destination's newest set-aside event. The reason can quote file names, which are for
/// the tenant alone.
fn set_aside(tables: &dyn Reader, key: WebhookKey) -> Result<Option<Problem>, TableError> {
    let mut newest = None;
    table::scan_back::<SetAsideEvents>(tables, &key, &mut |_, row| {
        newest = Some(row.attempt);
        ControlFlow::Break(())
    })?;
    let Some(newest) = newest else { return Ok(None) };
    let row = table::get::<Webhooks>(tables, &key)?;
    Ok(row.zip(active_name(tables, key.0)?).map(|(row, tenant)| {
        let noun = if row.kind.is_sink() { "SIEM sink" } else { "webhook" };
        let (name, id) = (row.name, key.1);
        let message = format!("the {noun} '{name}' ({id}) of tenant {tenant} has set-aside events");
        let cause = format!("the newest is event {} ({})", newest.number, newest.action);
        Problem::new(ProblemKind::EventSetAside, message).because(cause)
    }))
}

fn directories(tables: &dyn Reader) -> Problems {
    let mut found = Vec::new();
    for ((tenant,), state) in table::all::<DirectoryStates>(tables, &())? {
        let relinks = raft_meta::query::directory_sync::list(tables, tenant, ListKind::Relinks)?;
        let Some((last, tenant)) = state.last.zip(active_name(tables, tenant)?) else { continue };
        let subject = format!("the directory sync of tenant {tenant}");
        // Most directories have entries that are not meant to become accounts.
        let ordinary = [EntryProblem::NoEmail, EntryProblem::ProtectedAccount];
        if let Some((name, _)) = last.problems.iter().find(|(_, why)| !ordinary.contains(why)) {
            let message = format!("{subject} skips entries");
            let problem = Problem::new(ProblemKind::EntrySkipped, message);
            found.push(problem.because(format!("the first is {name}")));
        }
        if let Some(error) = last.error {
            let message = format!("{subject} is failing");
            found.push(Problem::new(ProblemKind::DirectoryFailing, message).because(error));
        } else if relinks.is_some() {
            let message = format!("{subject} has entries with new ids to relink");
            found.push(Problem::new(ProblemKind::ConfirmationNeeded, message));
        } else if last.found.held_removals > 0 {
            let message = format!("{subject} holds back removals");
            found.push(Problem::new(ProblemKind::ConfirmationNeeded, message));
        }
    }
    Ok(found)
}

/// The folders' paths are for the tenant alone.
fn former_targets(tables: &dyn Reader) -> Problems {
    let mut messages = BTreeSet::new();
    for (key, former) in table::all::<FormerTargets>(tables, &())? {
        if let Some(tenant) = active_name(tables, key.0)?
            && connector::former::undecided(tables, key, &former)?.is_some()
        {
            messages.insert(format!(
                "the connector '{}' of tenant {tenant} left permissions that are not refreshed",
                former.connector_name
            ));
        }
    }
    Ok(messages.into_iter().map(|it| Problem::new(ProblemKind::PermissionsOutdated, it)).collect())
}

fn connectors(tables: &dyn Reader) -> Problems {
    let mut found = former_targets(tables)?;
    for view in &connector::all(tables)? {
        let Some(tenant) = active_name(tables, view.tenant)? else { continue };
        let subject = format!("the connector '{}' of tenant {tenant}", view.row.name);
        let failing = |how| Problem::new(ProblemKind::ConnectorFailing, format!("{subject} {how}"));
        if view.has_stale_permissions() {
            found.push(match view.state.failure.as_ref().filter(|_| !view.is_paused()) {
                Some(error) => failing("is failing, and refreshes no permissions").because(error),
                None => failing("is paused, and refreshes no permissions"),
            });
        } else if view.is_paused() {
            continue;
        } else if let Some(error) = &view.state.failure {
            found.push(failing("is failing").because(error));
        } else if view.state.held_deletions > 0 {
            let message = format!("{subject} holds back deletions");
            found.push(Problem::new(ProblemKind::ConfirmationNeeded, message));
        } else if view.has_lasting_errors {
            found.push(failing("cannot sync some files").because(path_error(tables, view)?));
        }
    }
    Ok(found)
}

/// Returns the first error of the latest partial run. Its path is for the tenant alone.
fn path_error(tables: &dyn Reader, view: &ConnectorView) -> Result<String, TableError> {
    let mut first = None;
    table::scan_back::<ConnectorRuns>(tables, &(view.tenant, view.id), &mut |_, run| {
        if run.status != RunStatus::Partial || run.mode == RunMode::DryRun {
            return ControlFlow::Continue(());
        }
        first = run.report.errors.into_iter().next();
        ControlFlow::Break(())
    })?;
    Ok(first.map(|error| error.message).unwrap_or_default())
}

/// The sending node reports the cause. This outlasts its restart.
fn queued_mail(tables: &dyn Reader) -> Problems {
    let queue = mail::next(tables, MESSAGES_MAX)?;
    let is_stuck = queue.iter().any(|(_, row)| row.failed_attempts >= ATTEMPTS_MIN);
    let problem = || Problem::new(ProblemKind::MailFailing, "queued mail keeps being deferred");
    Ok(is_stuck.then(problem).into_iter().collect())
}
