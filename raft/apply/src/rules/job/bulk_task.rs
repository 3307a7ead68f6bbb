//! Carries out one task of a [bulk operation](super::bulk) with the rules of the single commands,
//! and writes the task that undoes it.

use node_base::{Name, Permission};
use raft_meta::query::{self, tree};
use raft_schema::chain::{Chain, policy};
use raft_schema::command::{ParentRef, SubtreeOperation};
use raft_schema::outcome::{CommandOutput, ItemView, Refusal, ResourceKind};
use raft_schema::table::acl::Target;
use raft_schema::table::bulk::{
    BulkAction, BulkChange, BulkJob, BulkResult, BulkStatus, BulkTask, BulkWait, OnConflict,
};
use raft_schema::table::item::{Item, ItemId, ItemState, Items};
use raft_schema::table::job::{JobFailure, JobState};
use raft_schema::tables::TableError;
use raft_schema::{field, table};

use super::subtree;
use crate::rules::item::subtree::Descendants;
use crate::rules::item::trash;
use crate::rules::item::tree::{destination_of, leaf, load_live, name_conflict, noun, parse_name};
use crate::rules::{Abort, Txn, compliance, second_stage};

pub(super) enum TaskOutcome {
    Finished(BulkStatus),
    Waits(BulkWait),
    /// It has done a part of its work, and runs again in the next step.
    Unfinished,
}

/// A refusal takes back everything that the task has done, and becomes its status.
pub(super) fn run(txn: &mut Txn<'_>, job: &BulkJob, task: &BulkTask) -> Result<TaskOutcome, Abort> {
    if task.is_included {
        return Ok(TaskOutcome::Finished(BulkStatus::Included));
    }
    match txn.attempt(|txn| carry_out(txn, job, task))? {
        Ok(outcome) => Ok(outcome),
        Err(refusal) => {
            if job.action == BulkAction::Purge {
                compliance::refused::audit_refusal(txn, Target::Item(task.item), &refusal)?;
            }
            Ok(TaskOutcome::Finished(BulkStatus::Failed(refusal)))
        }
    }
}

fn carry_out(txn: &mut Txn<'_>, job: &BulkJob, task: &BulkTask) -> Result<TaskOutcome, Abort> {
    let item = task.item;
    let chain = load(txn, job.action, task)?;
    let (_, row) = leaf(&chain)?;
    let is_removed = chain.is_trashed() || row.state == ItemState::Purging;
    let unchanged = Ok(TaskOutcome::Finished(BulkStatus::Unchanged));
    let (operation, undo) = match job.action {
        BulkAction::Delete if is_removed => return unchanged,
        BulkAction::Delete => (SubtreeOperation::Delete { item }, Some(BulkTask::of(item))),
        BulkAction::Restore if is_removed => return restore(txn, job, item),
        BulkAction::Restore => return unchanged,
        BulkAction::Purge if is_removed => (SubtreeOperation::Purge { item }, None),
        BulkAction::Purge => return Err(field::rule("id", "the item is not in the trash").into()),
        BulkAction::Move | BulkAction::Copy => {
            let to = destination(txn, task.to)?;
            let is_there = (row.share, row.parent) == (to.share, to.parent) && !is_removed;
            if job.action == BulkAction::Move && is_there && task.name.is_none() {
                return unchanged;
            }
            let (name, replaced) = make_room(txn, job, task, to)?;
            let mut undo = BulkTask { restores: replaced, ..BulkTask::of(item) };
            if job.action == BulkAction::Copy {
                (SubtreeOperation::Copy { item, to, name }, Some(undo))
            } else {
                undo.to = Some(chain.parent().target());
                undo.name = name.as_ref().map(|_| row.name.as_str().to_owned());
                (SubtreeOperation::Move { item, to, name }, Some(undo))
            }
        }
    };
    // A file and the one that it replaces change in the same command.
    let view = if task.restores.or(undo.as_ref().and_then(|undo| undo.restores)).is_some() {
        subtree::execute(txn, &operation, Descendants::Check)?
    } else {
        match subtree::start(txn, &operation, job.rows, None)? {
            CommandOutput::Job(job) => return Ok(TaskOutcome::Waits(BulkWait { job, item, undo })),
            CommandOutput::Item(view) => Some(view),
            _ => None,
        }
    };
    if let Some(replaced) = task.restores {
        trash::restore_with_folders(txn, replaced)?;
    }
    Ok(TaskOutcome::Finished(done(item, view, undo, txn.index)))
}

fn done(item: ItemId, view: Option<ItemView>, undo: Option<BulkTask>, revision: u64) -> BulkStatus {
    let item = view.as_ref().map_or(item, |view| view.id);
    let name = view.and_then(|view| view.item).map(|row| row.name);
    let undo = undo.map(|undo| BulkTask { item, unchanged_since: Some(revision), ..undo });
    BulkStatus::Done(BulkChange { item, name, undo })
}

/// Loads an item that the caller can see, and checks the task's condition.
fn load(txn: &mut Txn<'_>, action: BulkAction, task: &BulkTask) -> Result<Chain, Abort> {
    let (tenant, _) = txn.author()?;
    let chain = match (Chain::of(txn.reader(), tenant, task.item)?, action) {
        (Some(chain), _) => {
            let is_visible = !txn.viewer()?.mask(txn.reader(), &chain)?.is_empty();
            is_visible.then_some(chain)
        }
        (None, BulkAction::Restore) => {
            second_stage::restore::open(txn, task.item, Permission::Write)?
        }
        (None, BulkAction::Purge) => {
            second_stage::restore::open(txn, task.item, Permission::Delete)?
        }
        (None, _) => None,
    };
    let chain = chain.ok_or(Refusal::NotFound(noun(task.item)))?;
    let Some(revision) = task.unchanged_since else { return Ok(chain) };
    let share = (tenant, chain.share_id);
    if chain.item().is_some_and(|row| row.revision > revision)
        || (matches!(action, BulkAction::Move | BulkAction::Delete)
            && tree::has_changes_below(txn.reader(), share, task.item, revision)?)
    {
        return Err(Refusal::PreconditionFailed.into());
    }
    Ok(chain)
}

fn restore(txn: &mut Txn<'_>, job: &BulkJob, item: ItemId) -> Result<TaskOutcome, Abort> {
    if matches!(item, ItemId::Folder(_))
        && second_stage::restore::prepare_command(txn, item, job.rows)? > 0
    {
        return Ok(TaskOutcome::Unfinished);
    }
    let view = trash::restore_with_folders(txn, item)?;
    Ok(TaskOutcome::Finished(done(item, Some(view), None, txn.index)))
}

/// The move or copy checks the caller's permission on it.
fn destination(txn: &Txn<'_>, to: Option<Target>) -> Result<ParentRef, Abort> {
    match to {
        Some(Target::Share(share)) => Ok(ParentRef { share, parent: None }),
        Some(Target::Item(id @ ItemId::Folder(folder))) => {
            let key = (txn.author()?.0, id);
            let share = table::get_part::<Items, _>(txn.reader(), &key, |row| row.share)?;
            let share = share.ok_or(Refusal::NotFound(ResourceKind::Folder))?;
            Ok(ParentRef { share, parent: Some(folder) })
        }
        _ => Err(field::rule("to", "a folder or share is required").into()),
    }
}

/// Returns the item's new name, if it gets one, and the file that went to the trash for it.
fn make_room(
    txn: &mut Txn<'_>,
    job: &BulkJob,
    task: &BulkTask,
    to: ParentRef,
) -> Result<(Option<String>, Option<ItemId>), Abort> {
    if task.on_conflict == OnConflict::Fail {
        return Ok((task.name.clone(), None));
    }
    let (tenant, _) = txn.author()?;
    let (_, row) = leaf(&load_live(txn, task.item, Permission::Read)?)?;
    let folder = destination_of(txn, to)?;
    let name = parse_name(task.name.as_deref().unwrap_or(row.name.as_str()), &folder)?;
    let itself = (job.action == BulkAction::Move).then_some(task.item);
    let Some(other) = tree::holder(txn.reader(), tenant, &folder, &name, itself)? else {
        return Ok((task.name.clone(), None));
    };
    if task.on_conflict == OnConflict::KeepBoth {
        let numbered = |n| numbered_name(&folder, task.item, &name, n + 2);
        let free = trash::first_free(txn.reader(), tenant, &folder, numbered)?;
        return Ok((Some(free.as_str().to_owned()), None));
    }
    // A file that arrived during the operation is not the one that the caller meant.
    let is_old = |row: Item| row.revision < job.started;
    let conflict = name_conflict(txn, other)?;
    if !matches!((task.item, other), (ItemId::File(file), ItemId::File(old)) if file != old)
        || task.replaces.is_some_and(|meant| meant != other)
        || conflict == (Refusal::NameConflict { item: None })
        || !table::get::<Items>(txn.reader(), &(tenant, other))?.is_some_and(is_old)
    {
        return Err(conflict.into());
    }
    trash::delete(txn, other)?;
    Ok((task.name.clone(), Some(other)))
}

/// Returns "report (2).pdf". A folder has no extension.
fn numbered_name(folder: &Chain, item: ItemId, name: &Name, number: u32) -> Name {
    let mark = format!(" ({number})");
    let appended = Name::new(&format!("{}{mark}", name.as_str()), policy(folder)).ok();
    appended.filter(|_| matches!(item, ItemId::Folder(_))).unwrap_or_else(|| name.marked(&mark))
}

/// Returns the result of a task whose subtree job has ended.
pub(super) fn settle(
    txn: &Txn<'_>,
    BulkWait { job, item, undo }: BulkWait,
) -> Result<BulkResult, TableError> {
    let failed = |message: &str| BulkStatus::Failed(field::rule("id", message));
    let status = match query::job::row(txn.reader(), job)? {
        Some(job) if job.state == JobState::Succeeded => {
            let row = job.result.as_ref().and_then(|view| view.item.as_ref());
            let revision = row.map(|row| row.revision);
            done(item, job.result.clone(), undo, revision.unwrap_or(job.revision))
        }
        Some(job) => match (job.state, job.failure) {
            (JobState::Failed, Some(JobFailure::Refused(refusal))) => BulkStatus::Failed(refusal),
            (JobState::Failed, Some(JobFailure::Error(message))) => failed(&message),
            _ => failed("the operation was cancelled"),
        },
        None => failed("the result of the operation is no longer known"),
    };
    Ok(BulkResult { item, status })
}
