//! Returns one item to its earlier location and content in a [point-in-time
//! restore](super::restore). Its present state is recorded first, so that the restore can be
//! undone.

use node_base::{JobId, Name, Permission, ShareId, Timestamp, VersionId, feature, limits};
use raft_meta::access::ExposureCheck;
use raft_meta::query;
use raft_meta::query::tree::holder;
use raft_schema::chain::{Chain, policy};
use raft_schema::command::ParentRef;
use raft_schema::outcome::{Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::change::ChangeKind;
use raft_schema::table::compliance::{ItemTarget, RestoreCounts, RestoreTask, RestoreTasks};
use raft_schema::table::item::{Body, ItemId, ItemState, Items, Parent, Versions};
use raft_schema::tables::TableError;

use crate::rules::item::tree::{
    check_path, destination_of, feed_draft, leaf, list, record_change, save, touch, unindex_trash,
    unlist,
};
use crate::rules::item::{commit, relocate, trash, version};
use crate::rules::{Abort, Txn, authorize, connector, feed, history};

type Context = (JobId, ShareId);

/// Carries out an item's task, after those of the folders that it goes into.
pub(super) fn carry_out(
    txn: &mut Txn<'_>,
    context: Context,
    id: ItemId,
    check: &mut ExposureCheck,
    counts: &mut RestoreCounts,
) -> Result<(), Abort> {
    let (tenant, _) = txn.author()?;
    let Some(task) = pending(txn, context.0, id)? else { return Ok(()) };
    let mut above = task.target.location.map(|(parent, _)| parent).unwrap_or_default();
    let mut order = vec![id];
    for _ in 0..=limits::DEPTH_MAX {
        let Some(folder) = above.map(ItemId::Folder) else { break };
        above = match pending(txn, context.0, folder)?.and_then(|task| task.target.location) {
            Some((parent, _)) => {
                order.push(folder);
                parent
            }
            None => {
                table::get::<Items>(txn.reader(), &(tenant, folder))?.and_then(|row| row.parent)
            }
        };
    }
    order.into_iter().rev().try_for_each(|id| run_task(txn, context, id, check, counts))
}

fn pending(txn: &Txn<'_>, job: JobId, id: ItemId) -> Result<Option<RestoreTask>, TableError> {
    Ok(table::get::<RestoreTasks>(txn.reader(), &(job, id))?.filter(|task| !task.is_done))
}

fn run_task(
    txn: &mut Txn<'_>,
    context: Context,
    id: ItemId,
    check: &mut ExposureCheck,
    counts: &mut RestoreCounts,
) -> Result<(), Abort> {
    let Some(task) = pending(txn, context.0, id)? else { return Ok(()) };
    let ItemTarget { location, version } = task.target.clone();
    table::put::<RestoreTasks>(
        txn.tables,
        &(context.0, id),
        &RestoreTask { is_done: true, ..task },
    )?;
    let destination = location.as_ref().map(|(parent, _)| *parent);
    let chain = match destination {
        Some(_) if txn.level()? >= feature::RESTORE_CHECKS => {
            Chain::of(txn.reader(), txn.author()?.0, id)?
        }
        _ => None,
    };
    if let (Some(chain), Some(parent)) = (&chain, destination)
        && check.exposes(txn.reader(), chain, parent)?
    {
        counts.skipped += 1 + keep_folders(txn, context.0, chain)?;
        return Ok(());
    }
    let mut outcomes = vec![txn.attempt(|txn| match location {
        Some(location) => place(txn, context, id, location),
        None => discard(txn, context, id),
    })?];
    if let (Some(chain), Err(_)) = (&chain, &outcomes[0]) {
        counts.skipped += keep_folders(txn, context.0, chain)?;
    }
    if let Some(version) = version {
        outcomes.push(txn.attempt(|txn| revert_content(txn, context, id, version))?);
    }
    let mut failure = RestoreCounts::default();
    for outcome in outcomes {
        match outcome {
            Ok(done) => counts.include(done),
            // These would affect most of the remaining items too, so they stop the job.
            Err(refusal @ (Refusal::Locked | Refusal::QuotaExceeded { .. })) => {
                return Err(refusal.into());
            }
            Err(Refusal::NotFound(_)) => failure.unavailable = 1,
            Err(_) => failure.skipped = 1,
        }
    }
    counts.include(failure);
    Ok(())
}

/// Cancels the tasks that would move the folders above an item to the trash, because the item has
/// to stay in them. Returns their number.
fn keep_folders(txn: &mut Txn<'_>, job: JobId, chain: &Chain) -> Result<u64, TableError> {
    let mut kept = 0;
    for (id, _) in chain.items.iter().skip(1).filter(|_| !chain.is_trashed()) {
        if let Some(task) = pending(txn, job, *id)?.filter(|task| task.target.location.is_none()) {
            let task = RestoreTask { is_done: true, ..task };
            table::put::<RestoreTasks>(txn.tables, &(job, *id), &task)?;
            kept += 1;
        }
    }
    Ok(kept)
}

/// Loads an item with its ancestors, and records its state for an undo unless that has been done.
fn prepare(txn: &mut Txn<'_>, (job, share): Context, id: ItemId) -> Result<Chain, Abort> {
    let chain = load(txn, share, id)?;
    let (_, item) = leaf(&chain)?;
    if let Some(mut task) = table::get::<RestoreTasks>(txn.reader(), &(job, id))?
        && task.replaced.is_none()
    {
        let version = match item.body {
            Body::File(file) if !chain.is_trashed() => {
                task.target.version.and(Some(file.version_id))
            }
            _ => None,
        };
        let location = (!chain.is_trashed()).then_some((item.parent, item.name));
        task.replaced = Some(ItemTarget { location, version });
        table::put::<RestoreTasks>(txn.tables, &(job, id), &task)?;
    }
    Ok(chain)
}

fn load(txn: &Txn<'_>, share: ShareId, id: ItemId) -> Result<Chain, Abort> {
    let chain = Chain::of(txn.reader(), txn.author()?.0, id)?;
    Ok(chain
        .filter(|chain| chain.share_id == share)
        .ok_or(Refusal::NotFound(ResourceKind::Path))?)
}

fn discard(txn: &mut Txn<'_>, context: Context, id: ItemId) -> Result<RestoreCounts, Abort> {
    let chain = Chain::of(txn.reader(), txn.author()?.0, id)?;
    if chain.is_none_or(|chain| chain.share_id != context.1 || chain.is_trashed()) {
        return Ok(RestoreCounts::default());
    }
    prepare(txn, context, id)?;
    trash::delete(txn, id)?;
    Ok(RestoreCounts { trashed: 1, ..RestoreCounts::default() })
}

fn revert_content(
    txn: &mut Txn<'_>,
    context: Context,
    id: ItemId,
    version: VersionId,
) -> Result<RestoreCounts, Abort> {
    let ItemId::File(file) = id else { return Ok(RestoreCounts::default()) };
    let current = commit::file_of(&prepare(txn, context, id)?)?.version;
    let current = table::get::<Versions>(txn.reader(), &(txn.author()?.0, file, current))?;
    let written_at = current.map_or(Timestamp::MIN, |row| row.created_at);
    let number = query::version::number_of(txn.reader(), &txn.viewer()?, file, version)?;
    version::restore(txn, file, number.ok_or(Refusal::NotFound(ResourceKind::Version))?)?;
    // The replaced content may have been in the trash for as long as a guest has had access.
    history::hide_past_if_shared_since(txn, txn.author()?.0, id, written_at)?;
    Ok(RestoreCounts { reverted: 1, ..RestoreCounts::default() })
}

/// Puts an item into a folder under a name, from wherever it is.
fn place(
    txn: &mut Txn<'_>,
    context: Context,
    id: ItemId,
    (parent, name): (Parent, Name),
) -> Result<RestoreCounts, Abort> {
    let (tenant, _) = txn.author()?;
    let (mut counts, chain) = (RestoreCounts::default(), load(txn, context.1, id)?);
    let (_, item) = leaf(&chain)?;
    if !chain.is_trashed() && (item.parent, &item.name) == (parent, &name) {
        return Ok(counts);
    }
    prepare(txn, context, id)?;
    let to = ParentRef { share: context.1, parent };
    let folder = destination_of(txn, to)?;
    if let Some(other) = holder(txn.reader(), tenant, &folder, &name, Some(id))? {
        counts = make_way(txn, context, other, (to, &folder))?;
    }
    let name = match holder(txn.reader(), tenant, &folder, &name, Some(id))? {
        Some(_) => trash::free_name(txn.reader(), tenant, &folder, &name)?,
        None => name,
    };
    if chain.is_trashed() {
        undelete(txn, &load(txn, context.1, id)?, &folder, (parent, name))?;
        counts.undeleted += 1;
    } else {
        relocate::item(txn, id, to, Some(name.as_str()))?;
        counts.moved += 1;
    }
    Ok(counts)
}

/// Frees the name of an item whose own task will take it elsewhere. Any other item keeps its name.
fn make_way(
    txn: &mut Txn<'_>,
    context: Context,
    id: ItemId,
    (to, folder): (ParentRef, &Chain),
) -> Result<RestoreCounts, Abort> {
    let Some(task) = pending(txn, context.0, id)? else { return Ok(RestoreCounts::default()) };
    // A folder goes to the trash last, because older items may have to come out of it first.
    if task.target.location.is_none() && matches!(id, ItemId::File(_)) {
        return discard(txn, context, id);
    }
    let (_, item) = leaf(&prepare(txn, context, id)?)?;
    let numbered = |n: u32| item.name.marked(&format!(" (replaced {})", n + 1));
    let name = trash::first_free(txn.reader(), txn.author()?.0, folder, numbered)?;
    relocate::item(txn, id, to, Some(name.as_str()))?;
    Ok(RestoreCounts::default())
}

/// Takes an item out of the trash, or out of a trashed folder, with its ACL unchanged.
fn undelete(
    txn: &mut Txn<'_>,
    chain: &Chain,
    folder: &Chain,
    (parent, name): (Parent, Name),
) -> Result<(), Abort> {
    authorize::require(txn, chain, Permission::Read)?;
    authorize::require(txn, chain, Permission::Write)?;
    let ((tenant, _), (id, mut item)) = (txn.author()?, leaf(chain)?);
    check_path(txn, folder, &name, Some(id))?;
    let kind = if let ItemState::Trashed(trashed) = item.state {
        unindex_trash(txn, tenant, id, &item, trashed)?;
        connector::deletions::release(txn, tenant, id)?;
        ChangeKind::Restored
    } else {
        unlist(txn, tenant, id, &item)?;
        ChangeKind::Moved
    };
    let old = (item.parent, item.name.clone());
    if name != item.name {
        touch(txn, &mut item)?;
    }
    (item.parent, item.name, item.state) = (parent, name, ItemState::Live);
    save(txn, tenant, id, &mut item)?;
    list(txn, tenant, id, &item, policy(folder))?;
    let mut draft = feed_draft(id, &item, kind);
    draft.subtree = matches!(id, ItemId::Folder(_));
    draft.old = (old != (item.parent, item.name.clone())).then_some(old);
    feed::append(txn, tenant, item.share, draft)?;
    let action = if matches!(id, ItemId::Folder(_)) { "folder.restored" } else { "file.restored" };
    record_change(txn, action, chain, Vec::new())
}
