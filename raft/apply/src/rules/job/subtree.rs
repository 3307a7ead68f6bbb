//! Copy, move, delete and purge of a subtree that is too large for one command.
//!
//! The job locks the subtree against writes and checks the caller's permission on every descendant.
//! A copy or a move to another share then writes its result into a [staging
//! layer](raft_schema::staging). A last step repeats the checks of the single command, charges
//! quotas, appends to the change feed and commits the layer. Until that step, abandoning the job
//! only has to discard the layer.

use node_base::{JobId, Permission, PermissionSet, Sha256, feature, sha256};
use raft_meta::access::{self, FilterCache, FolderFilter};
use raft_meta::query;
use raft_meta::query::compliance::coverage::Coverage;
use raft_schema::caller::{Caller, IdempotencyKey};
use raft_schema::chain::Chain;
use raft_schema::command::SubtreeOperation;
use raft_schema::outcome::{CommandOutput, ItemView, Refusal};
use raft_schema::overlay::Overlay;
use raft_schema::table::acl::{ItemsWithAcl, Target};
use raft_schema::table::change::VisibilityChanges;
use raft_schema::table::item::ItemId;
use raft_schema::table::job::{
    Frame, Job, JobFailure, JobState, LayerState, Phase, Progress, RawKey, StagedReferences,
    StagingLayers, SubtreeJob, SubtreeJobs, SubtreeLocks, TenantJobs,
};
use raft_schema::tables::TableError;
use raft_schema::{staging, table};

use super::{create, fail, finish, nested, note_success, stage, token, walk};
use crate::rules::compliance::{guard, refused};
use crate::rules::item::subtree::{Descendants, needs_walk};
use crate::rules::item::{self, Transfer, copy, purge, relocate, trash};
use crate::rules::permission::item_owner;
use crate::rules::{Abort, Txn, content, idempotency, second_stage};

/// Unfinished subtree jobs of one user, and of one tenant. Every write scans its tenant's locks.
const USER_JOBS_MAX: usize = 8;
const TENANT_JOBS_MAX: usize = 256;
/// How often a job starts over before it fails.
const RESTARTS_MAX: u32 = 10;
/// A single file needs a job only above this weight, however small the steps are.
const FILE_INLINE_MIN: usize = 1_000;
/// The trashed items that one step takes out of a moved folder.
const LEFT_TRASH_MAX: usize = 1_000;

/// What the checks of an operation found, leaving out those of the descendants.
enum Plan {
    /// Rewrites every descendant.
    Copy(Transfer),
    MoveAcross(Transfer),
    /// Changes the top item only, and needs this permission on every descendant.
    InPlace(Chain, Permission),
    /// The same with DELETE, and no descendant may be under a legal hold or retention.
    Purge(Chain),
}

impl Plan {
    fn of(txn: &mut Txn<'_>, operation: &SubtreeOperation) -> Result<Self, Abort> {
        let skip = Descendants::Skip;
        Ok(match operation {
            SubtreeOperation::Copy { item, to, name } => {
                Self::Copy(copy::plan(txn, *item, *to, name.as_deref(), skip)?)
            }
            SubtreeOperation::Move { item, to, name } => {
                let transfer = relocate::plan(txn, *item, *to, name.as_deref(), skip)?;
                if transfer.source.share_id == to.share {
                    Self::InPlace(transfer.source, Permission::Read)
                } else {
                    Self::MoveAcross(transfer)
                }
            }
            SubtreeOperation::Delete { item } => {
                Self::InPlace(trash::plan(txn, *item)?, Permission::Delete)
            }
            SubtreeOperation::Purge { item } => Self::Purge(purge::plan(txn, *item)?),
        })
    }

    fn source(&self) -> &Chain {
        match self {
            Self::Copy(transfer) | Self::MoveAcross(transfer) => &transfer.source,
            Self::InPlace(source, _) | Self::Purge(source) => source,
        }
    }

    fn required(&self) -> Vec<Permission> {
        match self {
            Self::Copy(_) => vec![Permission::Read],
            Self::MoveAcross(_) => vec![Permission::Read, Permission::Delete],
            Self::InPlace(_, permission) => vec![*permission],
            Self::Purge(_) => vec![Permission::Delete],
        }
    }

    /// Digests what the lock cannot hold still: the inputs of the permission checks from outside
    /// the subtree, the target's name rules, and the memberships that a move writes into ACLs.
    fn basis(&self, txn: &Txn<'_>) -> Result<Sha256, Abort> {
        let (tables, source) = (txn.reader(), self.source());
        let viewer = txn.viewer()?;
        let (tenant, share) = (viewer.tenant(), source.share_id);
        let inherited =
            FolderFilter::of(tables, &viewer, source)?.inherited_masks().map(PermissionSet::bits);
        let principals: Vec<_> = viewer.principals().collect();
        let roles = access::roles(tables, &viewer, share)?;
        let names = match self {
            Self::Copy(to) | Self::MoveAcross(to) => {
                Some((to.target.share.settings.name_policy, to.target.share.was_case_sensitive))
            }
            Self::InPlace(..) | Self::Purge(_) => None,
        };
        let mut members = None;
        if matches!(self, Self::MoveAcross(_))
            && !table::some::<ItemsWithAcl>(tables, &(tenant, share), 1)?.is_empty()
        {
            let turns =
                table::get::<VisibilityChanges>(tables, &(tenant, share, Target::Share(share)))?;
            members = Some(turns.unwrap_or_default().members);
        }
        let access = (inherited, principals, roles, viewer.bypasses_acls(), source.share.is_public);
        let rules = match self {
            Self::Purge(source) => guard::purge_basis(txn, source)?,
            Self::MoveAcross(to) if txn.level()? >= feature::SECOND_STAGE => vec![
                second_stage::moved::leaves_copy(txn, source)?.into(),
                item_owner::cannot_share(txn, &to.target)?.into(),
            ],
            _ => Vec::new(),
        };
        let bytes = postcard::to_extend(&(share, access, names, members), rules);
        Ok(sha256(&bytes.expect("plain data in memory can be encoded")))
    }
}

/// Runs the operation at once if it touches at most `rows` rows, and otherwise starts a job.
pub(super) fn start(
    txn: &mut Txn<'_>,
    operation: &SubtreeOperation,
    rows: u32,
    idempotency_key: Option<&IdempotencyKey>,
) -> Result<CommandOutput, Abort> {
    if !is_large(txn, operation, rows as usize)? {
        let view = execute(txn, operation, Descendants::Check)?;
        return Ok(view.map_or(CommandOutput::Done, CommandOutput::Item));
    }
    let plan = Plan::of(txn, operation)?;
    let (tenant, user) = txn.author()?;
    let locks = table::some::<SubtreeLocks>(txn.reader(), &(tenant,), TENANT_JOBS_MAX)?;
    let mut own = 0;
    for (_, _, job) in &locks {
        let owner = table::get::<TenantJobs>(txn.reader(), &(tenant, *job))?.flatten();
        own += usize::from(owner == Some(user));
    }
    if own >= USER_JOBS_MAX || locks.len() >= TENANT_JOBS_MAX {
        return Err(Refusal::TooManyJobs.into());
    }
    let id = create(txn, operation.kind(), Some(tenant), Some(user), Vec::new())?;
    let state = SubtreeJob {
        caller: txn.user()?.clone(),
        operation: operation.clone(),
        idempotency_key: idempotency_key.cloned(),
        basis: plan.basis(txn)?,
        phase: first_phase(operation.item()),
        restarts: 0,
        references_share: None,
    };
    table::put::<SubtreeJobs>(txn.tables, &(id,), &state)?;
    token::bind(txn, id, &state.caller)?;
    let share = plan.source().share_id;
    table::put::<SubtreeLocks>(txn.tables, &(tenant, operation.item(), id), &share)?;
    Ok(CommandOutput::Job(id))
}

fn is_large(txn: &Txn<'_>, operation: &SubtreeOperation, rows: usize) -> Result<bool, Abort> {
    let (tenant, _) = txn.author()?;
    let top = operation.item();
    let Some(source) = Chain::of(txn.reader(), tenant, top)? else { return Ok(false) };
    let is_folder = matches!(top, ItemId::Folder(_));
    let permission = match operation {
        SubtreeOperation::Copy { .. } => {
            return Ok(is_folder && stage::outweighs(txn.reader(), tenant, &source, rows)?);
        }
        SubtreeOperation::Move { to, .. } if to.share != source.share_id => {
            let rows = if is_folder { rows } else { rows.max(FILE_INLINE_MIN) };
            return Ok(stage::outweighs(txn.reader(), tenant, &source, rows)?);
        }
        SubtreeOperation::Purge { .. } if Coverage::of(txn.reader(), tenant)?.is_some() => {
            return Ok(is_folder && stage::outweighs(txn.reader(), tenant, &source, rows)?);
        }
        SubtreeOperation::Move { .. } => Permission::Read,
        SubtreeOperation::Delete { .. } | SubtreeOperation::Purge { .. } => Permission::Delete,
    };
    Ok(is_folder
        && needs_walk(txn, &source, permission)?
        && stage::outweighs(txn.reader(), tenant, &source, rows)?)
}

/// Runs the operation as one command.
pub(super) fn execute(
    txn: &mut Txn<'_>,
    operation: &SubtreeOperation,
    descendants: Descendants,
) -> Result<Option<ItemView>, Abort> {
    match operation {
        SubtreeOperation::Copy { item, to, name } => {
            copy::item(txn, *item, *to, name.as_deref()).map(Some)
        }
        SubtreeOperation::Move { item, to, name } => {
            let transfer = relocate::plan(txn, *item, *to, name.as_deref(), descendants)?;
            relocate::execute(txn, &transfer).map(Some)
        }
        SubtreeOperation::Delete { item } => {
            trash::delete_with(txn, *item, descendants).map(|()| None)
        }
        SubtreeOperation::Purge { item } => purge::item(txn, *item, descendants).map(|()| None),
    }
}

fn first_phase(top: ItemId) -> Phase {
    let mut walk = Vec::new();
    walk::descend(&mut walk, top, None);
    Phase::Check { walk, items: 1 }
}

fn load(txn: &Txn<'_>, id: JobId) -> Result<Option<SubtreeJob>, TableError> {
    let Some(mut state) = table::get::<SubtreeJobs>(txn.reader(), &(id,))? else {
        return Ok(None);
    };
    token::restore_limits(txn, id, &mut state.caller)?;
    Ok(Some(state))
}

enum Outcome {
    Continue,
    Restart,
    Committed(Option<Box<ItemView>>),
}

/// Runs one step. A refusal undoes the step and fails the job, not the command.
pub(super) fn advance(txn: &mut Txn<'_>, id: JobId, job: &mut Job, rows: u32) -> Result<(), Abort> {
    let mut state = load(txn, id)?.ok_or(TableError::Invariant("a subtree job is missing"))?;
    if let Phase::Clean { from } = state.phase.clone() {
        return clean(txn, (id, job), state, &from, rows as usize);
    }
    let caller = Caller::User(state.caller.clone());
    let (mut progress, mut protected) = (job.progress, None);
    let outcome = txn.attempt(|txn| {
        let (tables, mut context) = nested::split(txn);
        context.caller = &caller;
        let position = (&mut progress, &mut protected);
        context.run(tables, |txn| work(txn, id, &mut state, position, rows as usize))
    })?;
    match outcome {
        Ok(Outcome::Continue) => {
            job.progress = progress;
            note_success(job);
            table::put::<SubtreeJobs>(txn.tables, &(id,), &state)?;
        }
        Ok(Outcome::Restart) if state.restarts >= RESTARTS_MAX => {
            let message = "the folder or its permissions kept changing; try again later";
            fail(txn, id, job, JobFailure::Error(message.to_owned()), false)?;
        }
        Ok(Outcome::Restart) => {
            (state.restarts, job.progress) = (state.restarts + 1, Progress::default());
            state.phase = Phase::Clean { from: RawKey::default() };
            table::put::<SubtreeJobs>(txn.tables, &(id,), &state)?;
        }
        Ok(Outcome::Committed(view)) => {
            (job.progress, job.result) = (progress, view.map(|view| *view));
            table::put::<SubtreeJobs>(txn.tables, &(id,), &state)?;
            finish(txn, id, job, JobState::Succeeded)?;
        }
        Err(refusal) => {
            let (top, (tables, mut context)) = (state.operation.item(), nested::split(txn));
            context.caller = &caller;
            context.run(tables, |txn| refused::audit_job_refusal(txn, top, protected, &refusal))?;
            // Another job's lock is temporary.
            let is_retryable = refusal == Refusal::Locked;
            fail(txn, id, job, JobFailure::Refused(refusal), is_retryable)?;
        }
    }
    Ok(())
}

fn work(
    txn: &mut Txn<'_>,
    id: JobId,
    state: &mut SubtreeJob,
    (progress, protected): (&mut Progress, &mut Option<ItemId>),
    rows: usize,
) -> Result<Outcome, Abort> {
    token::admit(txn, id, &state.caller)?;
    let lock = (state.caller.tenant, state.operation.item(), id);
    // The job's own lock must not refuse it, and the overlay drops the checks' audit events.
    let (tables, context) = nested::split(txn);
    let plan = context.run(&mut Overlay::new(tables), |txn| {
        table::delete::<SubtreeLocks>(txn.tables, &lock)?;
        Plan::of(txn, &state.operation)
    })?;
    let basis = plan.basis(txn)?;
    let layer = table::get::<StagingLayers>(txn.reader(), &(id,))?;
    if basis != state.basis || layer == Some(LayerState::Stale) {
        state.basis = basis;
        table::put::<SubtreeLocks>(txn.tables, &lock, &plan.source().share_id)?;
        return Ok(Outcome::Restart);
    }
    match (&mut state.phase, &plan) {
        (Phase::Check { walk, items }, _) if !walk.is_empty() => {
            *items += check(txn, &plan, (walk, protected), rows)?;
        }
        (Phase::Check { items, .. }, Plan::InPlace(..) | Plan::Purge(_)) => {
            progress.total = Some(*items);
            table::delete::<SubtreeLocks>(txn.tables, &lock)?;
            let view = execute(txn, &state.operation, Descendants::Skip)?;
            return Ok(Outcome::Committed(view.map(Box::new)));
        }
        (Phase::Check { items, .. }, Plan::Copy(transfer) | Plan::MoveAcross(transfer)) => {
            // An item's rows in the listing index depend on its backfill, which must end first.
            if !query::children::is_index_complete(txn.reader())? {
                item::index::backfill(txn.tables, u32::try_from(rows).unwrap_or(u32::MAX))?;
                return Ok(Outcome::Continue);
            }
            *progress = Progress { done: 0, total: Some(*items) };
            let is_copy = matches!(plan, Plan::Copy(_));
            state.references_share = Some(transfer.target.share_id);
            state.phase = Phase::Stage(stage::begin(txn, id, transfer, is_copy)?);
        }
        (Phase::Stage(staging), Plan::Copy(transfer) | Plan::MoveAcross(transfer)) => {
            if !staging.walk.is_empty() || staging.versions.is_some() {
                progress.done += stage::advance(txn, id, transfer, staging, rows)?;
                return Ok(Outcome::Continue);
            }
            // Not in the layer: the folder that keeps the trash is not locked.
            if staging.copy.is_none()
                && !second_stage::left_trash::before_move(txn, transfer, LEFT_TRASH_MAX)?
            {
                return Ok(Outcome::Continue);
            }
            table::delete::<SubtreeLocks>(txn.tables, &lock)?;
            // Once more, for its audit events.
            Plan::of(txn, &state.operation)?;
            let top = stage::commit(txn, id, transfer, staging)?;
            // The items now own the references in the target share; a move still owes the source's,
            // unless it leaves a copy there.
            let owes =
                staging.copy.is_none() && !second_stage::moved::leaves_copy(txn, &transfer.source)?;
            state.references_share = owes.then_some(transfer.source.share_id);
            return Ok(Outcome::Committed(Some(Box::new(item::view(txn, top)?))));
        }
        (Phase::Stage(_) | Phase::Clean { .. }, _) => return Ok(Outcome::Restart),
    }
    Ok(Outcome::Continue)
}

/// Checks the caller's permissions on the next `rows` descendants, and returns how many there were.
/// After a refusal by a hold or policy, `protected` has the item that caused it.
fn check(
    txn: &Txn<'_>,
    plan: &Plan,
    (walk, protected): (&mut Vec<Frame>, &mut Option<ItemId>),
    rows: usize,
) -> Result<u64, Abort> {
    let tables = txn.reader();
    let viewer = txn.viewer()?.with_old_trash();
    let share = plan.source().share_id;
    let (mut memo, required, mut count) = (FilterCache::new(&viewer), plan.required(), 0);
    let mut coverage = Coverage::of(tables, viewer.tenant())?;
    for _ in 0..rows {
        let Some((id, item)) = walk::next(tables, (viewer.tenant(), share), walk)? else { break };
        // A trashed folder may have expired since the walk entered it.
        let Some(folder) = memo.folder(tables, share, item.parent)? else { continue };
        let mask = folder.mask(tables, id, &item)?;
        if !required.iter().all(|permission| mask.contains(*permission)) {
            if matches!(plan, Plan::Copy(_)) && txn.level()? >= feature::PARTIAL_COPIES {
                continue;
            }
            return Err(Refusal::PermissionDenied.into());
        }
        if let (Plan::Purge(_), Some(coverage)) = (plan, &mut coverage)
            && let Some(refusal) = guard::file_protection(txn, coverage, id, &item)?
        {
            *protected = Some(id);
            return Err(refusal.into());
        }
        walk::descend(walk, id, None);
        count += 1;
    }
    Ok(count)
}

/// Unlocks the subtree of a job that has just finished, and schedules its cleanup.
pub(super) fn end(txn: &mut Txn<'_>, id: JobId, end: JobState) -> Result<(), TableError> {
    let Some(mut state) = load(txn, id)? else { return Ok(()) };
    let lock = (state.caller.tenant, state.operation.item(), id);
    table::delete::<SubtreeLocks>(txn.tables, &lock)?;
    if let Some(idempotency_key) =
        state.idempotency_key.as_ref().filter(|_| end != JobState::Succeeded)
    {
        idempotency::withdraw(txn, &state.caller, idempotency_key, CommandOutput::Job(id))?;
    }
    state.phase = Phase::Clean { from: RawKey::default() };
    table::put::<SubtreeJobs>(txn.tables, &(id,), &state)
}

/// Empties the layer and releases the job's references, a bounded part per step.
fn clean(
    txn: &mut Txn<'_>,
    (id, job): (JobId, &Job),
    mut state: SubtreeJob,
    from: &RawKey,
    rows: usize,
) -> Result<(), Abort> {
    if let Some(key) = table::some::<StagedReferences>(txn.reader(), &(id,), 1)?.pop() {
        let contents = table::get::<StagedReferences>(txn.reader(), &key)?.unwrap_or_default();
        if let Some(share) = state.references_share {
            for held in &contents {
                content::release(txn, state.caller.tenant, share, held)?;
            }
        }
        return Ok(table::delete::<StagedReferences>(txn.tables, &key)?);
    }
    state.phase = match staging::drain(txn.tables, id, from, rows)? {
        Some(from) => Phase::Clean { from },
        None if job.state.is_final() => {
            return Ok(table::delete::<SubtreeJobs>(txn.tables, &(id,))?);
        }
        None => first_phase(state.operation.item()),
    };
    Ok(table::put::<SubtreeJobs>(txn.tables, &(id,), &state)?)
}
