//! The job that restores a folder or share to a point in time, or undoes such a restore.
//!
//! The job first writes one task per item, and then carries the tasks out as ordinary changes of
//! its user. Items keep their ids and ACLs, contents become new versions of the stored chunks, and
//! clients follow through the change feed. Each task records the state that it replaced, and those
//! states are the tasks of an undo.

use std::collections::BTreeSet;

use node_base::{JobId, Permission, Timestamp, feature};
use raft_meta::access::{self, ExposureCheck};
use raft_meta::query::compliance::history::FeedReader;
use raft_meta::query::compliance::restore::{self as plan, Planner};
use raft_meta::query::compliance::returned::Departures;
use raft_meta::query::compliance::undo::is_changed;
use raft_meta::query::{self, Denied};
use raft_schema::caller::Caller;
use raft_schema::chain::Chain;
use raft_schema::command::compliance::RESTORE_JOB;
use raft_schema::field;
use raft_schema::outcome::Refusal;
use raft_schema::table::acl::Target;
use raft_schema::table::audit::Category;
use raft_schema::table::change::ShareFeeds;
use raft_schema::table::compliance::{
    ComplianceRefusal, ItemTarget, Restore, RestoreCounts, RestoreHistories, RestorePhase,
    RestoreSource, RestoreTask, RestoreTasks, Restores,
};
use raft_schema::table::item::{ItemId, Items};
use raft_schema::table::job::{Job, JobFailure, JobState, Jobs, Progress};
use raft_schema::table::second_stage::JobAccessLosses;
use raft_schema::table::{self, Table};
use raft_schema::tables::{Reader, TableError};

use super::{create, fail, finish, nested, note_success, revert};
use crate::rules::audit::{self, Draft};
use crate::rules::second_stage::lost_access;
use crate::rules::second_stage::rewind::Rewind;
use crate::rules::{Abort, Txn, authorize};

/// Restores that run in one tenant at the same time.
const TENANT_JOBS_MAX: usize = 8;
/// Reading and planning touch one row per item, so those steps take this many times more items.
const PLANNING_FACTOR: usize = 5;

pub(crate) fn stop(denied: Denied) -> Abort {
    match denied {
        Denied::Refused(refusal) => Abort::Refused(refusal),
        Denied::Failed(error) => Abort::Failed(error),
    }
}

pub(crate) fn start(txn: &mut Txn<'_>, target: Target, at: Timestamp) -> Result<JobId, Abort> {
    let viewer = txn.viewer()?;
    let chain = plan::authorize(txn.reader(), &viewer, target).map_err(stop)?;
    plan::check_time(txn.reader(), &viewer, &chain, at).map_err(stop)?;
    let feed = table::get::<ShareFeeds>(txn.reader(), &(viewer.tenant(), chain.share_id))?;
    let phase = RestorePhase::Read(feed.unwrap_or_default().last);
    begin(txn, &chain, RestoreSource::PointInTime(at), phase)
}

pub(crate) fn undo(txn: &mut Txn<'_>, id: JobId) -> Result<JobId, Abort> {
    let viewer = txn.viewer()?;
    let (original, _) = plan::get(txn.reader(), &viewer, id).map_err(stop)?;
    if original.caller.tenant != viewer.tenant() {
        return Err(Refusal::PermissionDenied.into());
    }
    let chain = plan::authorize(txn.reader(), &viewer, original.root.target()).map_err(stop)?;
    if let Some(earlier) = original.undone_by
        && query::job::row(txn.reader(), earlier)?
            .is_some_and(|job| job.state == JobState::Succeeded)
    {
        let rule = format!("the restore has already been undone by {earlier}");
        return Err(field::rule("id", &rule).into());
    }
    let job = begin(txn, &chain, RestoreSource::Undo(id), RestorePhase::Plan(None))?;
    table::put::<Restores>(txn.tables, &(id,), &Restore { undone_by: Some(job), ..original })?;
    Ok(job)
}

fn begin(
    txn: &mut Txn<'_>,
    chain: &Chain,
    source: RestoreSource,
    phase: RestorePhase,
) -> Result<JobId, Abort> {
    authorize::require(txn, chain, Permission::Write)?;
    let caller = txn.user()?.clone();
    let (tenant, root, mut running) = (caller.tenant, plan::root_of(chain), 0);
    for (id, _) in query::job::active(txn.reader())? {
        let Some(other) = table::get::<Restores>(txn.reader(), &(id,))? else { continue };
        if other.root.share == root.share {
            return Err(Refusal::Compliance(ComplianceRefusal::RestoreRunning).into());
        }
        running += usize::from(other.caller.tenant == tenant);
    }
    if running >= TENANT_JOBS_MAX {
        return Err(Refusal::TooManyJobs.into());
    }
    let id = create(txn, RESTORE_JOB, Some(tenant), Some(caller.user), Vec::new())?;
    let counts = RestoreCounts::default();
    let row = Restore { caller, root, source, phase, counts, undone_by: None };
    table::put::<Restores>(txn.tables, &(id,), &row)?;
    let (action, detail) = match source {
        RestoreSource::PointInTime(at) => ("restore.started", ("at", at.to_string())),
        RestoreSource::Undo(job) => ("restore.undo_started", ("undoes", job.to_string())),
    };
    let (resource, payload) =
        (access::id_text(chain.target()), vec![("job_id", id.to_string()), detail]);
    audit::record(txn, tenant, Draft::warning(Category::Compliance, action, resource, payload))?;
    Ok(id)
}

/// Runs one step. A refusal undoes the step and fails the job, not the command.
pub(super) fn advance(txn: &mut Txn<'_>, id: JobId, job: &mut Job, rows: u32) -> Result<(), Abort> {
    let state = table::get::<Restores>(txn.reader(), &(id,))?;
    let Some(mut state) = state else { return Ok(finish(txn, id, job, JobState::Failed)?) };
    let (caller, mut progress) = (Caller::User(state.caller.clone()), job.progress);
    let outcome = txn.attempt(|txn| {
        let (tables, mut context) = nested::split(txn);
        context.caller = &caller;
        context.run(tables, |txn| work(txn, id, &mut state, &mut progress, rows as usize))
    })?;
    match outcome {
        Ok(is_finished) => {
            job.progress = progress;
            note_success(job);
            table::put::<Restores>(txn.tables, &(id,), &state)?;
            if is_finished {
                finish(txn, id, job, JobState::Succeeded)?;
            }
        }
        Err(refusal) => {
            // Another job's lock is temporary.
            let is_retryable = refusal == Refusal::Locked;
            fail(txn, id, job, JobFailure::Refused(refusal), is_retryable)?;
        }
    }
    Ok(())
}

/// Returns whether the restore has finished.
fn work(
    txn: &mut Txn<'_>,
    id: JobId,
    state: &mut Restore,
    progress: &mut Progress,
    rows: usize,
) -> Result<bool, Abort> {
    query::people::admit(txn.reader(), &state.caller)??;
    let chain = plan::authorize(txn.reader(), &txn.viewer()?, state.root.target());
    if chain.map_err(stop)?.share_id != state.root.share {
        return Err(field::rule("id", "the folder was moved to another share").into());
    }
    let (after, is_trash_phase) = match state.phase {
        RestorePhase::Read(_) | RestorePhase::ReadTenant { .. } => {
            state.phase = read_feed(txn, id, state, rows * PLANNING_FACTOR)?;
            return Ok(false);
        }
        RestorePhase::Plan(after) => {
            let planned = plan_some(txn, id, state, after, rows * PLANNING_FACTOR)?;
            let Some((tasks, last)) = planned else { return Ok(false) };
            progress.total = Some(progress.total.unwrap_or(0) + tasks);
            state.phase = last.map_or(RestorePhase::Revert(None), |_| RestorePhase::Plan(last));
            return Ok(false);
        }
        RestorePhase::Revert(after) => (after, false),
        RestorePhase::Trash(after) => (after, true),
    };
    let tasks = page::<RestoreTasks>(txn.reader(), id, after, rows)?;
    let mut check = ExposureCheck::new(state.caller.tenant, txn.now);
    for (item, task) in &tasks {
        if task.target.location.is_none() == is_trash_phase {
            if is_edited_during_undo(txn, state, *item)? {
                state.counts.skipped += 1;
            } else {
                let context = (id, state.root.share);
                revert::carry_out(txn, context, *item, &mut check, &mut state.counts)?;
            }
            progress.done += 1;
        }
    }
    let last = tasks.last().map(|(item, _)| *item);
    state.phase = match last {
        Some(_) if !is_trash_phase => RestorePhase::Revert(last),
        _ => RestorePhase::Trash(last),
    };
    Ok(is_trash_phase && last.is_none())
}

/// Returns whether another user has changed an item's content or name after the undo planned it.
fn is_edited_during_undo(txn: &Txn<'_>, state: &Restore, id: ItemId) -> Result<bool, TableError> {
    let RestoreSource::Undo(original) = state.source else { return Ok(false) };
    if txn.level()? < feature::CONDITIONAL_UNDO {
        return Ok(false);
    }
    let job = query::job::row(txn.reader(), original)?;
    let item = table::get::<Items>(txn.reader(), &(state.caller.tenant, id))?;
    Ok(job.zip(item).is_some_and(|(job, item)| {
        item.modified_at > job.updated_at && item.modified_by != state.caller.user
    }))
}

/// Returns up to `limit` of a job's rows that follow `after`.
fn page<T: Table<Key = (JobId, ItemId)>>(
    tables: &dyn Reader,
    job: JobId,
    after: Option<ItemId>,
    limit: usize,
) -> Result<Vec<(ItemId, T::Row)>, TableError> {
    let start = after.map(|after| (job, after));
    let rows = table::range::read::<T>(tables, &(job,), start.as_ref(), false, limit + 1)?;
    let rows = rows.into_iter().filter(|(key, _)| Some(key.1) != after);
    Ok(rows.take(limit).map(|(key, row)| (key.1, row)).collect())
}

/// Takes back up to `rows` changes, and returns the next phase.
fn read_feed(
    txn: &mut Txn<'_>,
    id: JobId,
    state: &Restore,
    rows: usize,
) -> Result<RestorePhase, Abort> {
    let (tenant, share) = (state.caller.tenant, state.root.share);
    let RestoreSource::PointInTime(at) = state.source else { return Ok(RestorePhase::Plan(None)) };
    let mut phase = state.phase;
    for _ in 0..rows {
        let tables = txn.reader();
        let history = &|item: ItemId| table::get::<RestoreHistories>(tables, &(id, item));
        let reader = FeedReader { tables, tenant, share, at, history };
        let (next, rewound) = reader.step(phase).map_err(stop)?;
        if let Some((item, past)) = rewound {
            table::put::<RestoreHistories>(txn.tables, &(id, item), &past)?;
        }
        phase = next;
        if phase == RestorePhase::Plan(None) {
            break;
        }
    }
    Ok(phase)
}

/// Writes the tasks for the next `rows` items. Returns their number and the last item examined, or
/// `None` while purged or moved-away items among them are being recovered.
fn plan_some(
    txn: &mut Txn<'_>,
    id: JobId,
    state: &mut Restore,
    after: Option<ItemId>,
    rows: usize,
) -> Result<Option<(u64, Option<ItemId>)>, Abort> {
    let (tables, mut unavailable, mut kept) = (txn.reader(), 0, 0);
    let mut targets: Vec<(ItemId, Option<ItemTarget>)> = Vec::new();
    let (tenant, share) = (state.caller.tenant, state.root.share);
    let (mut departures, mut returned, mut last) = (None, Vec::new(), None);
    match state.source {
        RestoreSource::PointInTime(at) => {
            let history = |item: ItemId| table::get::<RestoreHistories>(tables, &(id, item));
            departures = Departures::since(tables, (tenant, share), at)?;
            let mut planner = Planner::new(tables, (tenant, state.root), at, &history, departures);
            let changed = page::<RestoreHistories>(tables, id, after, rows)?;
            let mut items: BTreeSet<ItemId> = changed.into_iter().map(|(item, _)| item).collect();
            if let Some(departures) = departures {
                items.extend(departures.originals(tables, after, rows)?);
            }
            for item in items.into_iter().take(rows) {
                last = Some(item);
                for (item, decision) in planner.decide(item)? {
                    unavailable += decision.counts.unavailable;
                    returned.extend(decision.copy.map(|copy| (item, copy)));
                    targets.push((item, decision.target));
                }
            }
        }
        RestoreSource::Undo(original) => {
            let too_old = || field::rule("id", "the restore is too old to be undone");
            let job = query::job::row(tables, original)?.ok_or_else(too_old)?;
            let is_conditional = txn.level()? >= feature::CONDITIONAL_UNDO;
            for (item, task) in page::<RestoreTasks>(tables, original, after, rows)? {
                last = Some(item);
                let is_kept = is_conditional
                    && task.replaced.is_some()
                    && is_changed(tables, tenant, &job, (item, &task))?;
                kept += u64::from(is_kept);
                targets.push((item, task.replaced.filter(|_| !is_kept)));
            }
        }
    }
    let mut rewind = Rewind { job: id, share, departures, budget: rows / PLANNING_FACTOR };
    for (item, target) in &targets {
        if let Some(ItemTarget { location: Some(_), version }) = target
            && !rewind.bring_back(txn, *item, *version)?
        {
            return Ok(None);
        }
    }
    state.counts.include(RestoreCounts { unavailable, skipped: kept, ..RestoreCounts::default() });
    for (item, copy) in returned {
        lost_access::note_returned(txn, id, (tenant, item), copy)?;
    }
    Ok(Some((add_tasks(txn, id, targets)?, last)))
}

/// Returns the number of new tasks.
fn add_tasks(
    txn: &mut Txn<'_>,
    id: JobId,
    targets: Vec<(ItemId, Option<ItemTarget>)>,
) -> Result<u64, TableError> {
    let mut count = 0;
    for (item, target) in targets {
        // A part of a copy can be found again, in the folder that it has been brought back to.
        if let Some(target) = target
            && !table::has::<RestoreTasks>(txn.reader(), &(id, item))?
        {
            let task = RestoreTask { target, replaced: None, is_done: false };
            table::put::<RestoreTasks>(txn.tables, &(id, item), &task)?;
            count += 1;
        }
    }
    Ok(count)
}

/// Deletes up to `limit` rows of restores whose jobs have expired, and returns how many.
pub(crate) fn expire(txn: &mut Txn<'_>, limit: usize) -> Result<usize, TableError> {
    let mut worked = 0;
    for job in table::some::<Restores>(txn.reader(), &(), limit)? {
        if table::has::<Jobs>(txn.reader(), &job)? {
            break;
        }
        worked += clear::<RestoreHistories>(txn, job, limit - worked)?;
        worked += clear::<RestoreTasks>(txn, job, limit - worked)?;
        if worked == limit {
            break;
        }
        clear::<JobAccessLosses>(txn, job, 1)?;
        table::delete::<Restores>(txn.tables, &job)?;
    }
    Ok(worked)
}

fn clear<T: Table>(txn: &mut Txn<'_>, job: (JobId,), limit: usize) -> Result<usize, TableError> {
    let keys = table::some::<T>(txn.reader(), &job, limit)?;
    for key in &keys {
        table::delete::<T>(txn.tables, key)?;
    }
    Ok(keys.len())
}
