//! Runs the tasks of a bulk operation in order, and keeps their results.
//!
//! The command itself runs the first step. If tasks remain, a job takes over. A folder that is too
//! large for one step gets a [subtree job](super::subtree), for which the bulk job waits.

use node_base::plant::{self, Bug};
use node_base::{JobId, TenantId, UserId, limits};
use raft_meta::query;
use raft_schema::caller::{Caller, Scope};
use raft_schema::command::job::BULK_JOB;
use raft_schema::outcome::{CommandOutput, Invalid, Refusal};
use raft_schema::table::bulk::{
    BulkAction, BulkJob, BulkJobs, BulkResult, BulkResults, BulkTask, BulkTasks, TASKS_PER_PAGE,
};
use raft_schema::table::item::ItemId;
use raft_schema::table::job::{Job, JobFailure, JobState, Progress};
use raft_schema::table::{self, Table};
use raft_schema::tables::TableError;

use super::bulk_task::{self, TaskOutcome};
use super::{create, fail, finish, nested, note_success, save, token};
use crate::rules::{Abort, Txn};

/// Unfinished bulk jobs of one user.
const USER_JOBS_MAX: usize = 8;
/// A folder counts as this many files in a step, if the action may have to rewrite its contents.
const FOLDER_WEIGHT: usize = 10;

pub(super) fn start(
    txn: &mut Txn<'_>,
    action: BulkAction,
    tasks: &[BulkTask],
    rows: u32,
) -> Result<CommandOutput, Abort> {
    if tasks.len() > limits::SELECTION_MAX {
        let max = limits::SELECTION_MAX as u64;
        return Err(Refusal::invalid("items", Invalid::TooMany { max }).into());
    }
    let caller = txn.user()?.clone();
    if !caller.scopes.contains(Scope::FilesWrite) {
        return Err(Refusal::ScopeMissing(Scope::FilesWrite).into());
    }
    let (tenant, user, total) = (caller.tenant, caller.user, tasks.len() as u32);
    let mut state =
        BulkJob { caller, action, started: txn.index, rows, done: 0, total, waits_for: None };
    let results = run(txn, &mut state, tasks, rows)?;
    if results.len() == tasks.len() {
        return Ok(CommandOutput::Bulk(results));
    }
    if unfinished(txn, (tenant, user))?.len() >= USER_JOBS_MAX {
        return Err(Refusal::TooManyJobs.into());
    }
    let id = create(txn, BULK_JOB, Some(tenant), Some(user), Vec::new())?;
    token::bind(txn, id, &state.caller)?;
    for (number, page) in (0..).zip(tasks.chunks(TASKS_PER_PAGE)) {
        table::put::<BulkTasks>(txn.tables, &(id, number), &page.to_vec())?;
    }
    let mut job = query::job::row(txn.reader(), id)?.ok_or(Refusal::LeaseLost)?;
    record(txn, (id, &mut job), &mut state, results)?;
    save(txn, id, &mut job)?;
    Ok(CommandOutput::Job(id))
}

/// Returns a user's unfinished bulk jobs.
pub(crate) fn unfinished(
    txn: &Txn<'_>,
    (tenant, user): (TenantId, UserId),
) -> Result<Vec<JobId>, TableError> {
    let is_own =
        |job: &Job| job.kind == BULK_JOB && (job.tenant, job.owner) == (Some(tenant), Some(user));
    let active = query::job::active(txn.reader())?.into_iter();
    Ok(active.filter(|(_, job)| is_own(job)).map(|(id, _)| id).collect())
}

/// Runs the first of `tasks` that fit into one step, or until one has to wait.
fn run(
    txn: &mut Txn<'_>,
    state: &mut BulkJob,
    tasks: &[BulkTask],
    rows: u32,
) -> Result<Vec<BulkResult>, Abort> {
    let (mut results, mut budget) = (Vec::new(), (rows as usize).clamp(1, TASKS_PER_PAGE));
    for task in tasks {
        match bulk_task::run(txn, state, task)? {
            TaskOutcome::Finished(status) => results.push(BulkResult { item: task.item, status }),
            TaskOutcome::Waits(wait) => {
                state.waits_for = Some(wait);
                break;
            }
            TaskOutcome::Unfinished => break,
        }
        let is_heavy = matches!(task.item, ItemId::Folder(_))
            && matches!(state.action, BulkAction::Move | BulkAction::Copy | BulkAction::Purge);
        budget = budget.saturating_sub(if is_heavy { FOLDER_WEIGHT } else { 1 });
        if budget == 0 {
            break;
        }
    }
    Ok(results)
}

fn record(
    txn: &mut Txn<'_>,
    (id, job): (JobId, &mut Job),
    state: &mut BulkJob,
    results: Vec<BulkResult>,
) -> Result<(), TableError> {
    if !results.is_empty() {
        table::put::<BulkResults>(txn.tables, &(id, state.done), &results)?;
        state.done += results.len() as u32;
    }
    job.progress = Progress { done: state.done.into(), total: Some(state.total.into()) };
    table::put::<BulkJobs>(txn.tables, &(id,), state)
}

/// Runs one step. A caller whose access has ended fails the job.
pub(super) fn advance(txn: &mut Txn<'_>, id: JobId, job: &mut Job, rows: u32) -> Result<(), Abort> {
    let Some(mut state) = table::get::<BulkJobs>(txn.reader(), &(id,))? else {
        return Ok(finish(txn, id, job, JobState::Failed)?);
    };
    if query::bulk::is_waiting(txn.reader(), id)? {
        return Ok(());
    }
    let results = match state.waits_for.take() {
        Some(wait) => {
            let result = bulk_task::settle(txn, wait)?;
            let skips = plant::on(Bug::SkipBulkTask) && state.done + 1 < state.total;
            vec![result; 1 + usize::from(skips)]
        }
        None => match step(txn, id, &mut state, rows)? {
            Ok(results) => results,
            Err(refusal) => return Ok(fail(txn, id, job, JobFailure::Refused(refusal), false)?),
        },
    };
    record(txn, (id, job), &mut state, results)?;
    note_success(job);
    if state.done == state.total {
        finish(txn, id, job, JobState::Succeeded)?;
    }
    Ok(())
}

/// Runs the next tasks as the job's caller.
fn step(
    txn: &mut Txn<'_>,
    id: JobId,
    state: &mut BulkJob,
    rows: u32,
) -> Result<Result<Vec<BulkResult>, Refusal>, TableError> {
    let (page, first) = (state.done / TASKS_PER_PAGE as u32, state.done as usize % TASKS_PER_PAGE);
    let tasks = table::get::<BulkTasks>(txn.reader(), &(id, page))?;
    let tasks = tasks.ok_or(TableError::Invariant("a bulk job's tasks are missing"))?;
    let mut user = state.caller.clone();
    token::restore_limits(txn, id, &mut user)?;
    let caller = Caller::User(user.clone());
    txn.attempt(|txn| {
        token::admit(txn, id, &user)?;
        let (tables, mut context) = nested::split(txn);
        context.caller = &caller;
        let results = context.run(tables, |txn| run(txn, state, &tasks[first..], rows))?;
        if let Some(wait) = &state.waits_for {
            token::inherit(txn, id, wait.job)?;
        }
        Ok(results)
    })
}

/// Drops the tasks of a job that has just finished, and cancels the job that it waits for.
pub(super) fn end(txn: &mut Txn<'_>, id: JobId, job: &mut Job) -> Result<(), TableError> {
    clear::<BulkTasks>(txn, id)?;
    let Some(mut state) = table::get::<BulkJobs>(txn.reader(), &(id,))? else { return Ok(()) };
    let Some(wait) = state.waits_for.take() else { return Ok(()) };
    if let Some(mut child) = query::job::row(txn.reader(), wait.job)?
        && !child.state.is_final()
    {
        finish(txn, wait.job, &mut child, JobState::Cancelled)?;
        save(txn, wait.job, &mut child)?;
    }
    let result = bulk_task::settle(txn, wait)?;
    record(txn, (id, job), &mut state, vec![result])
}

/// Deletes the rows of a job that has expired.
pub(super) fn forget(txn: &mut Txn<'_>, id: JobId) -> Result<(), TableError> {
    clear::<BulkResults>(txn, id)?;
    table::delete::<BulkJobs>(txn.tables, &(id,))
}

fn clear<T: Table>(txn: &mut Txn<'_>, id: JobId) -> Result<(), TableError> {
    let keys = table::some::<T>(txn.reader(), &(id,), usize::MAX)?;
    keys.iter().try_for_each(|key| table::delete::<T>(txn.tables, key))
}
