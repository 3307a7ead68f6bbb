//! The job that walks the versions of the cluster or of one tenant, and queues those that lack a
//! verdict or are missing from the list of infected ones. While scanning is off, it empties the
//! queue instead.

use node_base::{FileId, JobId, TenantId};
use raft_meta::query::{self, antivirus};
use raft_schema::command::antivirus::VIRUS_SCAN_JOB;
use raft_schema::table::antivirus::{ScanPriority, ScanSubject};
use raft_schema::table::item::Versions;
use raft_schema::table::job::{Job, JobState};
use raft_schema::table::range;
use raft_schema::tables::TableError;

use super::queue;
use crate::rules::job::{create, finish, note_success, save};
use crate::rules::{Abort, Txn};

/// The next version, and whether another walk follows this one. Without bytes, a walk begins.
type Checkpoint = (Option<(TenantId, FileId, u32)>, bool);

fn read_checkpoint(job: &Job) -> Checkpoint {
    postcard::from_bytes(&job.checkpoint).unwrap_or_default()
}

fn write_checkpoint(job: &mut Job, checkpoint: Checkpoint) -> Result<(), TableError> {
    let encoded = postcard::to_stdvec(&checkpoint);
    job.checkpoint = encoded.map_err(|_| TableError::Invariant("a checkpoint does not encode"))?;
    Ok(())
}

/// Starts the job. A running one ends its walk and then repeats it, so that frequent starts cannot
/// keep it from reaching the last files.
pub(super) fn start(txn: &mut Txn<'_>, tenant: Option<TenantId>) -> Result<JobId, TableError> {
    let mut active = query::job::active(txn.reader())?.into_iter();
    let running = active.find(|(_, job)| job.kind == VIRUS_SCAN_JOB && job.tenant == tenant);
    let Some((id, mut job)) = running else {
        return create(txn, VIRUS_SCAN_JOB, tenant, None, Vec::new());
    };
    if let (next @ Some(_), false) = read_checkpoint(&job) {
        write_checkpoint(&mut job, (next, true))?;
        save(txn, id, &mut job)?;
    }
    Ok(id)
}

/// Starts the job for a tenant that has arrived without verdicts, if scanning is on.
pub(crate) fn start_for_import(txn: &mut Txn<'_>, tenant: TenantId) -> Result<(), TableError> {
    if antivirus::is_enabled(txn.reader())? {
        start(txn, Some(tenant))?;
    }
    Ok(())
}

/// Examines the next `rows` versions.
pub(crate) fn advance(txn: &mut Txn<'_>, id: JobId, job: &mut Job, rows: u32) -> Result<(), Abort> {
    note_success(job);
    let limit = rows as usize;
    if !antivirus::is_enabled(txn.reader())? {
        job.checkpoint.clear();
        if !queue::discard(txn, limit)? {
            finish(txn, id, job, JobState::Cancelled)?;
        }
        return Ok(());
    }
    let (from, repeats) = read_checkpoint(job);
    let (tables, from) = (txn.reader(), from.as_ref());
    let mut page = match job.tenant {
        Some(tenant) => range::read::<Versions>(tables, &(tenant,), from, false, limit + 1)?,
        None => range::read::<Versions>(tables, &(), from, false, limit + 1)?,
    };
    let next = page.get(limit).map(|(key, _)| *key);
    page.truncate(limit);
    job.progress.done += page.len() as u64;
    for ((tenant, file, number), version) in page {
        let subject = ScanSubject::Version(file, number);
        let state = antivirus::state(txn.reader(), txn.now, tenant, subject, &version)?;
        if state.is_some_and(|state| state.needs_job()) {
            queue::put(txn, (tenant, subject), &version, ScanPriority::Existing, false)?;
        }
    }
    match next {
        Some(_) => write_checkpoint(job, (next, repeats))?,
        None if repeats => job.checkpoint.clear(),
        None => finish(txn, id, job, JobState::Succeeded)?,
    }
    Ok(())
}
