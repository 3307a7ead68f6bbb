//! The daily job that scans a tenant's files in bounded steps, and takes the actions that retention
//! policies prescribe for their age. Files that are open in a program wait for the next run.

use node_base::{Duration, FileId, JobId, TenantId};
use raft_meta::query;
use raft_meta::query::clock::confirmed_time;
use raft_meta::query::compliance::coverage::Coverage;
use raft_meta::query::compliance::files_after;
use raft_meta::query::compliance::retention::{Disposition, assess, denied_by, rules_of_live};
use raft_meta::query::lock::ShareLocks;
use raft_schema::chain::Chain;
use raft_schema::command::compliance::RETENTION_JOB;
use raft_schema::table;
use raft_schema::table::audit::Category;
use raft_schema::table::compliance::{
    RetentionAction, RetentionPolicies, RetentionRun, RetentionRuns, RuleId,
};
use raft_schema::table::item::{Item, ItemId, ItemState, Trashed};
use raft_schema::table::job::{ActiveJobs, Job, JobState};
use raft_schema::table::lock::FileLock;
use raft_schema::tables::TableError;

use super::{create, finish, note_success};
use crate::rules::audit::{self, Draft};
use crate::rules::item::trash;
use crate::rules::item::tree::{index_trash, save, unlist};
use crate::rules::{Abort, Txn, connector, feed, permission};

const INTERVAL: Duration = Duration::from_secs(24 * 3_600);

/// Starts the tenant's job, or makes the running one start over.
pub(crate) fn start(txn: &mut Txn<'_>, tenant: TenantId) -> Result<JobId, TableError> {
    let job = match table::get::<RetentionRuns>(txn.reader(), &(tenant,))? {
        Some(run) if table::has::<ActiveJobs>(txn.reader(), &(run.job,))? => run.job,
        _ => create(txn, RETENTION_JOB, Some(tenant), None, Vec::new())?,
    };
    let run = RetentionRun { job, after: None, next_at: txn.now.after(INTERVAL) };
    table::put::<RetentionRuns>(txn.tables, &(tenant,), &run)?;
    Ok(job)
}

/// Starts the jobs that are due, and stops scheduling them for tenants that need none.
pub(crate) fn start_due(txn: &mut Txn<'_>) -> Result<(), TableError> {
    for ((tenant,), run) in table::all::<RetentionRuns>(txn.reader(), &())? {
        if run.next_at > txn.now
            || table::has::<ActiveJobs>(txn.reader(), &(run.job,))?
            || query::restore::is_expiry_paused_in(txn.reader(), tenant)?
        {
            continue;
        }
        let policies = table::all::<RetentionPolicies>(txn.reader(), &(tenant,))?;
        if policies.iter().any(|(_, policy)| policy.terms.retention_days.is_some()) {
            start(txn, tenant)?;
        } else {
            table::delete::<RetentionRuns>(txn.tables, &(tenant,))?;
        }
    }
    Ok(())
}

/// Examines the next `rows` files.
pub(super) fn advance(txn: &mut Txn<'_>, id: JobId, job: &mut Job, rows: u32) -> Result<(), Abort> {
    let run = match job.tenant {
        Some(tenant) => table::get::<RetentionRuns>(txn.reader(), &(tenant,))?,
        None => None,
    };
    let (Some(tenant), Some(run)) = (job.tenant, run) else {
        return Ok(finish(txn, id, job, JobState::Succeeded)?);
    };
    if query::restore::is_expiry_paused_in(txn.reader(), tenant)? {
        // Due again as soon as the pause ends.
        let run = RetentionRun { next_at: txn.now, ..run };
        table::put::<RetentionRuns>(txn.tables, &(tenant,), &run)?;
        return Ok(finish(txn, id, job, JobState::Cancelled)?);
    }
    let page = files_after(txn.reader(), tenant, run.after, rows as usize)?;
    // The actions change only files, which the cache does not hold.
    let mut coverage = Coverage::new(tenant);
    for (file, item) in &page.files {
        let rules = rules_of_live(&mut coverage, txn.reader(), (*file, item))?;
        let mut due: Option<(RetentionAction, RuleId)> = None;
        for rule in rules.keys().copied() {
            let (tables, now) = (txn.reader(), confirmed_time(txn.reader(), txn.now)?);
            if let Disposition::Due(action) =
                assess(&mut coverage, tables, (*file, item), (rule, &rules), now)?
            {
                due = due.max(Some((action, rule)));
            }
        }
        if let Some((action, rule)) = due {
            // A file that cannot be changed now is tried again in the next run.
            let _ = txn.attempt(|txn| act(txn, (tenant, *file), item.clone(), (action, rule)))?;
        }
    }
    job.progress.done += page.files.len() as u64;
    note_success(job);
    table::put::<RetentionRuns>(txn.tables, &(tenant,), &RetentionRun { after: page.next, ..run })?;
    if page.next.is_none() {
        finish(txn, id, job, JobState::Succeeded)?;
    }
    Ok(())
}

/// Whether a program has the file open. After any action, it could not save the user's work.
fn is_open(txn: &Txn<'_>, tenant: TenantId, chain: &Chain) -> Result<bool, TableError> {
    let Some(locks) = ShareLocks::open(txn.reader(), tenant, chain.share_id, txn.now)? else {
        return Ok(false);
    };
    Ok(locks.on(chain.target())?.iter().any(FileLock::needs_token))
}

fn act(
    txn: &mut Txn<'_>,
    (tenant, file): (TenantId, FileId),
    mut item: Item,
    (action, rule): (RetentionAction, RuleId),
) -> Result<(), Abort> {
    let id = ItemId::File(file);
    let RuleId::Policy(policy) = rule else { return Ok(()) };
    let row = table::get::<RetentionPolicies>(txn.reader(), &(tenant, policy))?;
    let (Some(row), Some(chain)) = (row, Chain::of(txn.reader(), tenant, id)?) else {
        return Ok(());
    };
    if query::job::is_locked(txn.reader(), tenant, &chain)? || is_open(txn, tenant, &chain)? {
        return Ok(());
    }
    if let Some(denied) = denied_by(action) {
        permission::deny_everyone(txn, tenant, &chain, denied)?;
    } else {
        let trashed = Trashed { at: txn.now, by: row.created_by };
        unlist(txn, tenant, id, &item)?;
        item.state = ItemState::Trashed(trashed);
        save(txn, tenant, id, &mut item)?;
        index_trash(txn, tenant, id, &item, trashed)?;
        crate::rules::save::history::note_trashed(txn, tenant, id, &item)?;
        connector::deletions::hold(txn, (tenant, item.share), id)?;
        let draft = trash::deletion(txn.reader(), tenant, id, &item)?;
        feed::append(txn, tenant, item.share, draft)?;
    }
    let action = match action {
        RetentionAction::Archive => "retention.file_archived",
        RetentionAction::Quarantine => "retention.file_quarantined",
        RetentionAction::Delete => "retention.file_deleted",
    };
    let payload = vec![("policy_id", policy.to_string()), ("name", item.name.as_str().to_owned())];
    audit::record(txn, tenant, Draft::info(Category::Compliance, action, file, payload))
}
