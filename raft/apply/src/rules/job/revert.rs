//! Carries out the task of a [restore](super::restore) for one item.

use node_base::{JobId, Name, Permission, ShareId, Timestamp, VersionId, limits};
use raft_meta::access::ExposureCheck;
use raft_meta::query;
use raft_meta::query::tree::holder;
use raft_schema::chain::{Chain, policy};
use raft_schema::command::ParentRef;
use raft_schema::outcome::{Noun, Refusal};
use raft_schema::table;
use raft_schema::table::change::ChangeKind;
use raft_schema::table::compliance::{ItemTarget, RestoreCounts, RestoreTask, RestoreTasks};
use raft_schema::table::item::{Body, ItemId, ItemState, Items, Parent, Versions};
use raft_schema::tables::TableError;

use crate::rules::item::place::{
    bottom, change, list, record_change, require_room, save, target, touch, undiscard, unlist,
};
use crate::rules::item::{commit, relocate, trash, version};
use crate::rules::{Step, Stop, authorize, feed, history};

/// A restore's job and share.
type Context = (JobId, ShareId);

/// Carries out an item's task, after those of the folders that it goes into.
pub(super) fn carry_out(
    step: &mut Step<'_>,
    context: Context,
    id: ItemId,
    check: &mut ExposureCheck,
    counts: &mut RestoreCounts,
) -> Result<(), Stop> {
    let (tenant, _) = step.who()?;
    let Some(task) = pending(step, context.0, id)? else { return Ok(()) };
    let mut above = task.target.location.map(|(parent, _)| parent).unwrap_or_default();
    let mut order = vec![id];
    for _ in 0..=limits::DEPTH_MAX {
        let Some(folder) = above.map(ItemId::Folder) else { break };
        above = match pending(step, context.0, folder)?.and_then(|task| task.target.location) {
            Some((parent, _)) => {
                order.push(folder);
                parent
            }
            None => {
                table::get::<Items>(step.reader(), &(tenant, folder))?.and_then(|row| row.parent)
            }
        };
    }
    order.into_iter().rev().try_for_each(|id| run_task(step, context, id, check, counts))
}

fn pending(step: &Step<'_>, job: JobId, id: ItemId) -> Result<Option<RestoreTask>, TableError> {
    Ok(table::get::<RestoreTasks>(step.reader(), &(job, id))?.filter(|task| !task.is_done))
}

fn run_task(
    step: &mut Step<'_>,
    context: Context,
    id: ItemId,
    check: &mut ExposureCheck,
    counts: &mut RestoreCounts,
) -> Result<(), Stop> {
    let Some(task) = pending(step, context.0, id)? else { return Ok(()) };
    let ItemTarget { location, version } = task.target.clone();
    table::put::<RestoreTasks>(
        step.tables,
        &(context.0, id),
        &RestoreTask { is_done: true, ..task },
    )?;
    let destination = location.as_ref().map(|(parent, _)| *parent);
    let chain = match destination {
        Some(_) if step.level()? >= 3 => Chain::of(step.reader(), step.who()?.0, id)?,
        _ => None,
    };
    if let (Some(chain), Some(parent)) = (&chain, destination)
        && check.exposes(step.reader(), chain, parent)?
    {
        counts.skipped += 1 + keep_folders(step, context.0, chain)?;
        return Ok(());
    }
    let mut outcomes = vec![step.attempt(|step| match location {
        Some(location) => place(step, context, id, location),
        None => discard(step, context, id),
    })?];
    if let (Some(chain), Err(_)) = (&chain, &outcomes[0]) {
        counts.skipped += keep_folders(step, context.0, chain)?;
    }
    if let Some(version) = version {
        outcomes.push(step.attempt(|step| revert_content(step, context, id, version))?);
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
fn keep_folders(step: &mut Step<'_>, job: JobId, chain: &Chain) -> Result<u64, TableError> {
    let mut kept = 0;
    for (id, _) in chain.items.iter().skip(1).filter(|_| !chain.is_trashed()) {
        if let Some(task) = pending(step, job, *id)?.filter(|task| task.target.location.is_none()) {
            let task = RestoreTask { is_done: true, ..task };
            table::put::<RestoreTasks>(step.tables, &(job, *id), &task)?;
            kept += 1;
        }
    }
    Ok(kept)
}

/// Returns an item's chain, and records its state for an undo unless that has been done.
fn prepare(step: &mut Step<'_>, (job, share): Context, id: ItemId) -> Result<Chain, Stop> {
    let chain = load(step, share, id)?;
    let (_, item) = bottom(&chain)?;
    if let Some(mut task) = table::get::<RestoreTasks>(step.reader(), &(job, id))?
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
        table::put::<RestoreTasks>(step.tables, &(job, id), &task)?;
    }
    Ok(chain)
}

fn load(step: &Step<'_>, share: ShareId, id: ItemId) -> Result<Chain, Stop> {
    let chain = Chain::of(step.reader(), step.who()?.0, id)?;
    Ok(chain.filter(|chain| chain.share_id == share).ok_or(Refusal::NotFound(Noun::Path))?)
}

fn discard(step: &mut Step<'_>, context: Context, id: ItemId) -> Result<RestoreCounts, Stop> {
    let chain = Chain::of(step.reader(), step.who()?.0, id)?;
    if chain.is_none_or(|chain| chain.share_id != context.1 || chain.is_trashed()) {
        return Ok(RestoreCounts::default());
    }
    prepare(step, context, id)?;
    trash::delete(step, id)?;
    Ok(RestoreCounts { trashed: 1, ..RestoreCounts::default() })
}

fn revert_content(
    step: &mut Step<'_>,
    context: Context,
    id: ItemId,
    version: VersionId,
) -> Result<RestoreCounts, Stop> {
    let ItemId::File(file) = id else { return Ok(RestoreCounts::default()) };
    let current = commit::file_of(&prepare(step, context, id)?)?.version;
    let current = table::get::<Versions>(step.reader(), &(step.who()?.0, file, current))?;
    let written_at = current.map_or(Timestamp::MIN, |row| row.created_at);
    let number = query::version::number_of(step.reader(), &step.viewer()?, file, version)?;
    version::restore(step, file, number.ok_or(Refusal::NotFound(Noun::Version))?)?;
    // The replaced content may have been in the trash for as long as a guest has had access.
    history::hide_past_if_shared_since(step, step.who()?.0, id, written_at)?;
    Ok(RestoreCounts { reverted: 1, ..RestoreCounts::default() })
}

/// Puts an item into a folder under a name, from wherever it is.
fn place(
    step: &mut Step<'_>,
    context: Context,
    id: ItemId,
    (parent, name): (Parent, Name),
) -> Result<RestoreCounts, Stop> {
    let (tenant, _) = step.who()?;
    let (mut counts, chain) = (RestoreCounts::default(), load(step, context.1, id)?);
    let (_, item) = bottom(&chain)?;
    if !chain.is_trashed() && (item.parent, &item.name) == (parent, &name) {
        return Ok(counts);
    }
    prepare(step, context, id)?;
    let to = ParentRef { share: context.1, parent };
    let folder = target(step, to)?;
    if let Some(other) = holder(step.reader(), tenant, &folder, &name, Some(id))? {
        counts = make_way(step, context, other, (to, &folder))?;
    }
    let name = match holder(step.reader(), tenant, &folder, &name, Some(id))? {
        Some(_) => trash::free_name(step.reader(), tenant, &folder, &name)?,
        None => name,
    };
    if chain.is_trashed() {
        undelete(step, &load(step, context.1, id)?, &folder, (parent, name))?;
        counts.undeleted += 1;
    } else {
        relocate::item(step, id, to, Some(name.as_str()))?;
        counts.moved += 1;
    }
    Ok(counts)
}

/// Frees the name of an item whose own task will take it elsewhere. Any other item keeps its name.
fn make_way(
    step: &mut Step<'_>,
    context: Context,
    id: ItemId,
    (to, folder): (ParentRef, &Chain),
) -> Result<RestoreCounts, Stop> {
    let Some(task) = pending(step, context.0, id)? else { return Ok(RestoreCounts::default()) };
    // A folder goes to the trash last, because older items may have to come out of it first.
    if task.target.location.is_none() && matches!(id, ItemId::File(_)) {
        return discard(step, context, id);
    }
    let (_, item) = bottom(&prepare(step, context, id)?)?;
    let numbered = |n: u32| item.name.marked(&format!(" (replaced {})", n + 1));
    let name = trash::first_free(step.reader(), step.who()?.0, folder, numbered)?;
    relocate::item(step, id, to, Some(name.as_str()))?;
    Ok(RestoreCounts::default())
}

/// Takes an item out of the trash, or out of a trashed folder, with its ACL unchanged.
fn undelete(
    step: &mut Step<'_>,
    chain: &Chain,
    folder: &Chain,
    (parent, name): (Parent, Name),
) -> Result<(), Stop> {
    authorize::require(step, chain, Permission::Read)?;
    authorize::require(step, chain, Permission::Write)?;
    let ((tenant, _), (id, mut item)) = (step.who()?, bottom(chain)?);
    require_room(step, folder, &name, Some(id))?;
    let kind = if let ItemState::Trashed(trashed) = item.state {
        undiscard(step, tenant, id, &item, trashed)?;
        ChangeKind::Restored
    } else {
        unlist(step, tenant, id, &item)?;
        ChangeKind::Moved
    };
    let old = (item.parent, item.name.clone());
    if name != item.name {
        touch(step, &mut item)?;
    }
    (item.parent, item.name, item.state) = (parent, name, ItemState::Live);
    save(step, tenant, id, &mut item)?;
    list(step, tenant, id, &item, policy(folder))?;
    let mut draft = change(id, &item, kind);
    draft.subtree = matches!(id, ItemId::Folder(_));
    draft.old = (old != (item.parent, item.name.clone())).then_some(old);
    feed::append(step, tenant, item.share, draft)?;
    let action = if matches!(id, ItemId::Folder(_)) { "folder.restored" } else { "file.restored" };
    record_change(step, action, chain, Vec::new())
}
