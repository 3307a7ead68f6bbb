//! Replicated jobs: leases, checkpoints, retries, cancellation and expiry.
//!
//! A node claims a job and receives a fencing token (*fence*). Every later command of that holder
//! carries the fence, and is refused once another claim has replaced it. Safety rests on the fence
//! alone; time only decides when a takeover is allowed.

pub(crate) mod bulk;
mod bulk_task;
#[cfg(test)]
mod bulk_tests;
mod nested;
mod offboarding;
pub(crate) mod restore;
pub(crate) mod retention;
mod revert;
mod stage;
mod subtree;
#[cfg(test)]
mod tests;
mod token;
pub(crate) mod walk;

use node_base::plant::{self, Bug};
use node_base::{Duration, JobId, NodeId, TenantId, UserId, backoff, limits};
use raft_meta::query::{self, Denied};
use raft_schema::caller::{Caller, Scope};
use raft_schema::command::antivirus::VIRUS_SCAN_JOB;
use raft_schema::command::backup::{BACKUP_JOB, PARTIAL_RESTORE_JOB};
use raft_schema::command::compliance::{RESTORE_JOB, RETENTION_JOB};
use raft_schema::command::job::{BULK_JOB, LISTING_INDEX, OFFBOARDING_JOB};
use raft_schema::command::{JobCommand, JobLease, JobReport, LeaseStatus};
use raft_schema::outcome::{CommandOutput, Invalid, Refusal};
use raft_schema::table;
use raft_schema::table::audit::Category;
use raft_schema::table::job::{
    ActiveJobs, Job, JobFailure, JobState, Jobs, JobsByExpiry, Progress, SubtreeJobs, TenantJobs,
};
use raft_schema::tables::{TableError, Writer};

use super::audit::{self, Draft};
use super::item::index;
use super::{Abort, Txn};

/// How long a finished job stays visible.
const KEPT: Duration = Duration::from_secs(7 * 24 * 3_600);
/// Consecutive failures after which a job is given up.
const ATTEMPTS_MAX: u32 = 10;
/// The backoff starts at one second and doubles up to this.
const BACKOFF_MAX: Duration = Duration::from_secs(300);
/// Bytes of a job's kind, checkpoint and error message.
const KIND_MAX: usize = 64;
const CHECKPOINT_MAX: usize = 64 << 10;
const MESSAGE_MAX: usize = 1_024;

const _: () = assert!(
    KEPT.as_secs() > limits::OUTCOME_KEPT.as_secs(),
    "a repeated request finds the job that its idempotency key names"
);

pub(crate) fn run(txn: &mut Txn<'_>, command: &JobCommand) -> Result<CommandOutput, Abort> {
    match command {
        JobCommand::Subtree { operation, rows, idempotency_key } => {
            subtree::start(txn, operation, *rows, idempotency_key.as_ref())
        }
        JobCommand::Start { kind, tenant, checkpoint } => {
            start(txn, kind, *tenant, checkpoint).map(CommandOutput::Job)
        }
        JobCommand::Claim { job, stalled_at } => {
            claim(txn, *job, *stalled_at).map(CommandOutput::Lease)
        }
        JobCommand::Step { lease, rows } => {
            with_lease(txn, *lease, |txn, job| advance(txn, lease.job, job, (*rows).max(1)))
        }
        JobCommand::Report { lease, report } => {
            with_lease(txn, *lease, |txn, job| note(txn, lease.job, job, report))
        }
        JobCommand::Cancel { job } => cancel(txn, *job).map(|()| CommandOutput::Done),
        JobCommand::Offboard { user, successor, revokes_links } => {
            super::offboarding::start(txn, (*user, *successor), *revokes_links)
                .map(CommandOutput::Job)
        }
        JobCommand::Bulk { action, tasks, rows } => bulk::start(txn, *action, tasks, *rows),
        JobCommand::Merge { user, into } => {
            super::offboarding::merge::start(txn, (*user, *into)).map(CommandOutput::Job)
        }
    }
}

/// Runs one bounded step of a job whose work is in the metadata itself.
fn advance(txn: &mut Txn<'_>, id: JobId, job: &mut Job, rows: u32) -> Result<(), Abort> {
    if table::has::<SubtreeJobs>(txn.reader(), &(id,))? {
        return subtree::advance(txn, id, job, rows);
    }
    match job.kind.as_str() {
        BULK_JOB => return bulk::advance(txn, id, job, rows),
        RESTORE_JOB => return restore::advance(txn, id, job, rows),
        RETENTION_JOB => return retention::advance(txn, id, job, rows),
        OFFBOARDING_JOB => return offboarding::advance(txn, id, job, rows),
        VIRUS_SCAN_JOB => return super::antivirus::job::advance(txn, id, job, rows),
        _ => {}
    }
    if job.kind != LISTING_INDEX {
        let rule = Invalid::Rule(format!("a job of kind {} has no replicated step", job.kind));
        return Err(Refusal::invalid("job", rule).into());
    }
    let indexed = index::backfill(txn.tables, rows)?;
    job.progress.done += u64::from(indexed);
    note_success(job);
    if indexed < rows {
        finish(txn, id, job, JobState::Succeeded)?;
    }
    Ok(())
}

/// Starts a system job, or returns the unfinished one of the same kind and tenant.
fn start(
    txn: &mut Txn<'_>,
    kind: &str,
    tenant: Option<TenantId>,
    checkpoint: &[u8],
) -> Result<JobId, Abort> {
    check_length("kind", kind.len(), KIND_MAX)?;
    check_length("checkpoint", checkpoint.len(), CHECKPOINT_MAX)?;
    let active = query::job::active(txn.reader())?;
    let is_same = |job: &Job| job.kind == kind && job.tenant == tenant && job.owner.is_none();
    match active.iter().find(|(_, job)| is_same(job)) {
        Some((id, _)) => Ok(*id),
        None if kind == BACKUP_JOB => super::backup::start_due(txn),
        None => Ok(create(txn, kind, tenant, None, checkpoint.to_vec())?),
    }
}

fn check_length(field: &str, length: usize, max: usize) -> Result<(), Refusal> {
    if length > max {
        return Err(Refusal::invalid(field, Invalid::TooLong { max: max as u64 }));
    }
    Ok(())
}

/// Queues a job. A command of any family can call this to commit the job with its own changes.
pub(crate) fn create(
    txn: &mut Txn<'_>,
    kind: &str,
    tenant: Option<TenantId>,
    owner: Option<UserId>,
    checkpoint: Vec<u8>,
) -> Result<JobId, TableError> {
    let id = txn.new_id();
    let job = Job {
        kind: kind.to_owned(),
        tenant,
        owner,
        state: JobState::Queued,
        fence: 0,
        holder: None,
        claimable_at: txn.now,
        checkpoint,
        progress: Progress::default(),
        failed_attempts: 0,
        failure: None,
        result: None,
        created_at: txn.now,
        updated_at: txn.now,
        finished_at: None,
        revision: txn.index,
    };
    table::put::<Jobs>(txn.tables, &(id,), &job)?;
    table::put::<ActiveJobs>(txn.tables, &(id,), &())?;
    if let Some(tenant) = tenant {
        table::put::<TenantJobs>(txn.tables, &(tenant, id), &owner)?;
    }
    Ok(id)
}

fn calling_node(txn: &Txn<'_>) -> Result<NodeId, Refusal> {
    match txn.caller {
        Caller::Node(node) => Ok(*node),
        Caller::User(_) | Caller::Link(_) | Caller::System(_) => Err(Refusal::WrongCaller),
    }
}

fn load_active(txn: &Txn<'_>, id: JobId) -> Result<Job, Abort> {
    let is_active = table::has::<ActiveJobs>(txn.reader(), &(id,))?;
    Ok(query::job::row(txn.reader(), id)?.filter(|_| is_active).ok_or(Refusal::LeaseLost)?)
}

/// Gives the lease to the calling node and returns the new fence. A node may replace its own lease
/// at once, since it has restarted or missed the response to its claim.
fn claim(txn: &mut Txn<'_>, id: JobId, stalled_at: Option<u64>) -> Result<u64, Abort> {
    let node = calling_node(txn)?;
    let mut job = load_active(txn, id)?;
    if txn.now < job.claimable_at && job.holder != Some(node) && stalled_at != Some(job.revision) {
        return Err(Refusal::LeaseLost.into());
    }
    job.fence += 1;
    job.holder = Some(node);
    job.claimable_at = txn.now.after(JobLease::DURATION);
    if job.state == JobState::Queued {
        job.state = JobState::Running;
    }
    save(txn, id, &mut job)?;
    Ok(job.fence)
}

/// Runs a holder's command if its lease is the current one, and renews the lease.
pub(crate) fn with_lease(
    txn: &mut Txn<'_>,
    lease: JobLease,
    work: impl FnOnce(&mut Txn<'_>, &mut Job) -> Result<(), Abort>,
) -> Result<CommandOutput, Abort> {
    let node = calling_node(txn)?;
    let mut job = load_active(txn, lease.job)?;
    let is_current = job.fence == lease.fence && job.holder == Some(node);
    if !is_current && !plant::on(Bug::StaleJobHolder) {
        return Err(Refusal::LeaseLost.into());
    }
    job.claimable_at = txn.now.after(JobLease::DURATION);
    work(txn, &mut job)?;
    save(txn, lease.job, &mut job)?;
    Ok(CommandOutput::JobLease(if job.holder.is_some() {
        LeaseStatus::Held
    } else {
        LeaseStatus::Released
    }))
}

fn note(txn: &mut Txn<'_>, id: JobId, job: &mut Job, report: &JobReport) -> Result<(), Abort> {
    match report {
        JobReport::Alive => {}
        JobReport::Checkpoint { checkpoint, progress } => {
            check_length("checkpoint", checkpoint.len(), CHECKPOINT_MAX)?;
            (job.checkpoint, job.progress) = (checkpoint.clone(), *progress);
            note_success(job);
        }
        JobReport::Succeeded => finish(txn, id, job, JobState::Succeeded)?,
        JobReport::Failed { message, is_retryable } => {
            let message = message[..message.floor_char_boundary(MESSAGE_MAX)].to_owned();
            fail(txn, id, job, JobFailure::Error(message), *is_retryable)?;
        }
    }
    Ok(())
}

pub(crate) fn note_success(job: &mut Job) {
    if !job.state.is_final() {
        (job.failed_attempts, job.failure) = (0, None);
    }
}

/// Queues the job again after a backoff, or ends it. The cleanup of a finished job is never given
/// up.
fn fail(
    txn: &mut Txn<'_>,
    id: JobId,
    job: &mut Job,
    failure: JobFailure,
    is_retryable: bool,
) -> Result<(), TableError> {
    job.failed_attempts = job.failed_attempts.saturating_add(1);
    if !job.state.is_final() {
        job.failure = Some(failure);
        if !is_retryable || job.failed_attempts >= ATTEMPTS_MAX {
            return finish(txn, id, job, JobState::Failed);
        }
        job.state = JobState::Queued;
    }
    let delay = backoff::delay(Duration::from_secs(1), job.failed_attempts - 1, BACKOFF_MAX);
    (job.holder, job.claimable_at) = (None, txn.now.after(delay));
    Ok(())
}

/// Gives the job its final state, unless it has one.
pub(crate) fn finish(
    txn: &mut Txn<'_>,
    id: JobId,
    job: &mut Job,
    state: JobState,
) -> Result<(), TableError> {
    if job.state.is_final() {
        return Ok(());
    }
    if state == JobState::Succeeded {
        note_success(job);
        job.progress.done = job.progress.total.unwrap_or(job.progress.done);
        job.progress.total = Some(job.progress.done);
    }
    (job.state, job.finished_at) = (state, Some(txn.now));
    if job.kind == BACKUP_JOB {
        super::backup::end(txn, id, job)?;
    }
    if job.kind == PARTIAL_RESTORE_JOB {
        super::partial_restore::end(txn, id)?;
    }
    if job.kind == BULK_JOB {
        bulk::end(txn, id, job)?;
    }
    super::transfer::end(txn, id, job)?;
    subtree::end(txn, id, state)
}

/// Writes the row. A finished job with nothing left to clean up stops being active.
pub(crate) fn save(txn: &mut Txn<'_>, id: JobId, job: &mut Job) -> Result<(), TableError> {
    (job.updated_at, job.revision) = (txn.now, txn.index);
    store(txn.tables, id, job)
}

/// As [`save`], outside a command.
pub(crate) fn store(tables: &mut dyn Writer, id: JobId, job: &mut Job) -> Result<(), TableError> {
    if job.state.is_final() && !table::has::<SubtreeJobs>(tables, &(id,))? {
        (job.holder, job.checkpoint) = (None, Vec::new());
        table::delete::<ActiveJobs>(tables, &(id,))?;
        table::put::<JobsByExpiry>(tables, &(job.updated_at.after(KEPT), id), &job.state)?;
    }
    table::put::<Jobs>(tables, &(id,), job)
}

/// Cancels a job that the caller started or administers. A finished job stays as it is.
fn cancel(txn: &mut Txn<'_>, id: JobId) -> Result<(), Abort> {
    let viewer = txn.viewer()?;
    let mut job = query::job::get(txn.reader(), &viewer, id).map_err(|denied| match denied {
        Denied::Refused(refusal) => Abort::Refused(refusal),
        Denied::Failed(error) => Abort::Failed(error),
    })?;
    if !query::job::administers(&viewer, &job) && !txn.user()?.scopes.contains(Scope::FilesWrite) {
        return Err(Refusal::ScopeMissing(Scope::FilesWrite).into());
    }
    if job.state.is_final() {
        return Ok(());
    }
    finish(txn, id, &mut job, JobState::Cancelled)?;
    save(txn, id, &mut job)?;
    let draft = Draft::info(Category::Admin, "job.cancelled", id, vec![("kind", job.kind)]);
    audit::record(txn, job.tenant.unwrap_or(viewer.tenant()), draft)
}

/// Deletes at most `limit` jobs that finished long enough ago, and returns how many.
pub(crate) fn expire(txn: &mut Txn<'_>, limit: u32) -> Result<u32, TableError> {
    let due = table::expiry::due::<JobsByExpiry>(txn.reader(), limit, |key| key.0 <= txn.now)?;
    for ((at, id), _) in &due {
        let job = query::job::row(txn.reader(), *id)?;
        if job.as_ref().is_some_and(|job| job.kind == PARTIAL_RESTORE_JOB) {
            super::partial_restore::forget(txn, *id)?;
        }
        if job.as_ref().is_some_and(|job| job.kind == BULK_JOB) {
            bulk::forget(txn, *id)?;
        }
        if let Some(tenant) = job.and_then(|job| job.tenant) {
            table::delete::<TenantJobs>(txn.tables, &(tenant, *id))?;
        }
        table::delete::<table::transfer::Transfers>(txn.tables, &(*id,))?;
        table::delete::<table::job::JobLimits>(txn.tables, &(*id,))?;
        table::delete::<table::job::JobTokens>(txn.tables, &(*id,))?;
        table::delete::<Jobs>(txn.tables, &(*id,))?;
        table::delete::<JobsByExpiry>(txn.tables, &(*at, *id))?;
    }
    Ok(u32::try_from(due.len()).unwrap_or(limit))
}
