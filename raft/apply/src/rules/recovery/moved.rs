//! The retained copy that a move to another share leaves behind. It takes over the references that
//! the moved items held in their old share, so no content is copied.

use node_base::plant::{self, Bug};
use node_base::{FileId, NamePolicy, ShareId, TenantId};
use raft_meta::query::{children, recovery};
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::change::ShareFeeds;
use raft_schema::table::conflict::VersionCounters;
use raft_schema::table::item::{
    Body, Children, Item, ItemId, ItemState, Items, Parent, Version, folder_of,
};
use raft_schema::table::people::Principal;
use raft_schema::table::recovery::{
    CopyOrigins, Exemption, MovedCopies, RECOVERY_LEVEL, RemovalCause,
};
use raft_schema::tables::TableError;

use super::{ItemKey, load, retain, retains, usage};
use crate::rules::item::commit::{current, next_number};
use crate::rules::item::place::{bottom, list_new};
use crate::rules::item::{hooks, index, version};
use crate::rules::permission::removed;
use crate::rules::{Step, Stop};

type ShareKey = (TenantId, ShareId);

/// Returns whether the caller's move out of the chain's share leaves a copy. An admin's does too,
/// because a drag is no decision to destroy.
pub(crate) fn leaves_copy(step: &Step<'_>, source: &Chain) -> Result<bool, Stop> {
    let is_owner = source.share.owner == Principal::User(step.who()?.1);
    Ok(step.level()? >= RECOVERY_LEVEL && (!is_owner || retains(step, source)?))
}

fn copy_of(step: &Step<'_>, share: ShareKey, id: ItemId) -> Result<ItemId, TableError> {
    let copy = recovery::latest_copy(step.reader(), share, id)?;
    copy.ok_or(TableError::Invariant("a moved item has no copy"))
}

/// Copies the top item. It has no parent until [`finish`], so that extents stay inside the copy.
pub(crate) fn begin(step: &mut Step<'_>, source: &Chain) -> Result<(), Stop> {
    let (id, item) = bottom(source)?;
    insert(step, id, &Item { parent: None, state: ItemState::Purging, ..item }).map(drop)
}

/// Copies a live descendant, without its versions. Call it before the item moves.
pub(crate) fn copy_item(step: &mut Step<'_>, id: ItemId, item: &Item) -> Result<(), Stop> {
    let share @ (tenant, _) = (step.who()?.0, item.share);
    let parent = item.parent.map(|id| copy_of(step, share, ItemId::Folder(id))).transpose()?;
    // The name keeps the policy under which it was given, or it could collide with a sibling's.
    let cased = (tenant, item.share, item.parent, children::key(&item.name, NamePolicy::Any));
    let is_cased = table::has::<Children>(step.reader(), &cased)?;
    let policy = if is_cased { NamePolicy::Any } else { NamePolicy::Portable };
    let item = Item { parent: parent.and_then(folder_of), ..item.clone() };
    let copy = insert(step, id, &item)?;
    Ok(list_new(step, tenant, copy, &item, policy)?)
}

fn insert(step: &mut Step<'_>, id: ItemId, item: &Item) -> Result<ItemId, Stop> {
    let ((tenant, user), share) = (step.who()?, item.share);
    let copy = match id {
        ItemId::Folder(_) => ItemId::Folder(step.new_id()),
        ItemId::File(file) => {
            let copy = step.new_id();
            if let Some(highest) = table::get::<VersionCounters>(step.reader(), &(tenant, file))? {
                table::put::<VersionCounters>(step.tables, &(tenant, copy), &highest)?;
            }
            ItemId::File(copy)
        }
    };
    removed::copy_acl(step, tenant, (id, item), copy)?;
    index::insert(step, tenant, copy, item)?;
    hooks::on_copy(step, tenant, id, copy)?;
    usage::put_exemption(step, (tenant, copy), Some(Exemption { user, bytes: 0 }))?;
    link(step, (tenant, share), (id, copy), item.parent)?;
    Ok(copy)
}

/// Records that the copy stands for the item in all changes up to the next one. A descendant
/// takes the number of its `parent`, so that the number finds the other copies from that move.
fn link(
    step: &mut Step<'_>,
    (tenant, share): ShareKey,
    (id, copy): (ItemId, ItemId),
    parent: Parent,
) -> Result<(), TableError> {
    let feed = table::get::<ShareFeeds>(step.reader(), &(tenant, share))?.unwrap_or_default();
    let origin =
        |folder| table::get::<CopyOrigins>(step.reader(), &(tenant, ItemId::Folder(folder)));
    let number = parent.map_or(Ok(None), origin)?.map_or(feed.last + 1, |(.., number)| number);
    table::put::<MovedCopies>(step.tables, &(tenant, share, id, number), &copy)?;
    table::put::<CopyOrigins>(step.tables, &(tenant, copy), &(share, id, number))
}

/// Deletes the record of what an item is a copy of, if there is one.
pub(crate) fn unlink(step: &mut Step<'_>, key: ItemKey) -> Result<(), TableError> {
    if !table::some::<CopyOrigins>(step.reader(), &(key.0,), 1)?.is_empty()
        && let Some((share, id, number)) = table::get::<CopyOrigins>(step.reader(), &key)?
    {
        table::delete::<MovedCopies>(step.tables, &(key.0, share, id, number))?;
        table::delete::<CopyOrigins>(step.tables, &key)?;
    }
    Ok(())
}

pub(crate) fn copy_version(
    step: &mut Step<'_>,
    share: ShareKey,
    (file, number): (FileId, u32),
    row: &Version,
) -> Result<(), Stop> {
    if row.superseded_at.is_some() && plant::on(Bug::MoveTakesOldVersions) {
        return Ok(());
    }
    let ItemId::File(copy) = copy_of(step, share, ItemId::File(file))? else { return Ok(()) };
    Ok(version::insert(step, share.1, (share.0, copy, number), row)?)
}

/// Keeps the content of an open conflict as an old version of a file's copy, or as a file in a
/// folder's copy.
pub(crate) fn copy_conflict(
    step: &mut Step<'_>,
    share: ShareKey,
    id: ItemId,
    row: &Version,
) -> Result<(), Stop> {
    let ((tenant, user), copy) = (step.who()?, copy_of(step, share, id)?);
    let item = load(step, (tenant, copy))?;
    if let (ItemId::File(copy), Body::File(body)) = (copy, &item.body) {
        let number = next_number(step.reader(), tenant, copy, body.version)?;
        table::put::<VersionCounters>(step.tables, &(tenant, copy), &number)?;
        let row = Version { created_at: step.now, superseded_at: Some(step.now), ..row.clone() };
        return Ok(version::insert(step, share.1, (tenant, copy, number), &row)?);
    }
    let file: FileId = step.new_id();
    let item = Item {
        parent: folder_of(copy),
        name: item.name.marked(&format!(" (conflict {file})")),
        owner: row.created_by,
        state: ItemState::Live,
        has_own_entries: false,
        inherits: true,
        body: Body::File(current(row, 1)),
        ..item
    };
    index::insert(step, tenant, ItemId::File(file), &item)?;
    version::put(step, (tenant, file, 1), row)?;
    usage::put_exemption(step, (tenant, ItemId::File(file)), Some(Exemption { user, bytes: 0 }))?;
    Ok(list_new(step, tenant, ItemId::File(file), &item, NamePolicy::Portable)?)
}

/// Retains the complete copy. Call it just before the move's change is appended to the old share.
pub(crate) fn finish(step: &mut Step<'_>, source: &Chain) -> Result<(), Stop> {
    let (share @ (tenant, _), (id, item)) = ((step.who()?.0, source.share_id), bottom(source)?);
    let key = (tenant, copy_of(step, share, id)?);
    unlink(step, key)?;
    link(step, share, (id, key.1), None)?;
    // An item in the state `Purging` is in no index.
    let copy = Item { parent: item.parent, ..load(step, key)? };
    table::put::<Items>(step.tables, &key, &copy)?;
    retain(step, key.1, source, RemovalCause::Moved)
}
