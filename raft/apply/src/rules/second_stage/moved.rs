//! Leaves a hidden (*retained*) copy behind when items move to another share, so that the old
//! share's admins can recover them. It takes over their chunk references, so no data is copied.

use node_base::plant::{self, Bug};
use node_base::{FileId, NamePolicy, ShareId, TenantId, feature};
use raft_meta::query::{children, second_stage};
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::change::ShareFeeds;
use raft_schema::table::conflict::VersionCounters;
use raft_schema::table::item::{
    Body, Children, Item, ItemId, ItemState, Items, Parent, Version, folder_of,
};
use raft_schema::table::people::Principal;
use raft_schema::table::second_stage::{CopyOrigins, Exemption, MovedCopies, RemovalCause};
use raft_schema::tables::TableError;

use super::{ItemKey, load, retain, retains, usage};
use crate::rules::item::commit::{file_body, next_number};
use crate::rules::item::tree::{leaf, list_new};
use crate::rules::item::{hooks, index, version};
use crate::rules::permission::removed;
use crate::rules::{Abort, Txn};

type ShareKey = (TenantId, ShareId);

/// Returns whether the caller's move out of the source's share leaves a copy. An admin's does too,
/// because a drag is no decision to destroy.
pub(crate) fn leaves_copy(txn: &Txn<'_>, source: &Chain) -> Result<bool, Abort> {
    let is_owner = source.share.owner == Principal::User(txn.author()?.1);
    Ok(txn.level()? >= feature::SECOND_STAGE && (!is_owner || retains(txn, source)?))
}

fn copy_of(txn: &Txn<'_>, share: ShareKey, id: ItemId) -> Result<ItemId, TableError> {
    let copy = second_stage::latest_copy(txn.reader(), share, id)?;
    copy.ok_or(TableError::Invariant("a moved item has no copy"))
}

/// Copies the top item. It has no parent until [`finish`], so live folders' depths do not grow.
pub(crate) fn begin(txn: &mut Txn<'_>, source: &Chain) -> Result<(), Abort> {
    let (id, item) = leaf(source)?;
    insert(txn, id, &Item { parent: None, state: ItemState::Purging, ..item }).map(drop)
}

/// Copies a live descendant, without its versions. Call it before the item moves.
pub(crate) fn copy_item(txn: &mut Txn<'_>, id: ItemId, item: &Item) -> Result<(), Abort> {
    let share @ (tenant, _) = (txn.author()?.0, item.share);
    let parent = item.parent.map(|id| copy_of(txn, share, ItemId::Folder(id))).transpose()?;
    // The name keeps the policy under which it was given, or it could collide with a sibling's.
    let cased = (tenant, item.share, item.parent, children::key(&item.name, NamePolicy::Any));
    let is_cased = table::has::<Children>(txn.reader(), &cased)?;
    let policy = if is_cased { NamePolicy::Any } else { NamePolicy::Portable };
    let item = Item { parent: parent.and_then(folder_of), ..item.clone() };
    let copy = insert(txn, id, &item)?;
    Ok(list_new(txn, tenant, copy, &item, policy)?)
}

fn insert(txn: &mut Txn<'_>, id: ItemId, item: &Item) -> Result<ItemId, Abort> {
    let ((tenant, user), share) = (txn.author()?, item.share);
    let copy = match id {
        ItemId::Folder(_) => ItemId::Folder(txn.new_id()),
        ItemId::File(file) => {
            let copy = txn.new_id();
            if let Some(highest) = table::get::<VersionCounters>(txn.reader(), &(tenant, file))? {
                table::put::<VersionCounters>(txn.tables, &(tenant, copy), &highest)?;
            }
            ItemId::File(copy)
        }
    };
    removed::copy_acl(txn, tenant, (id, item), copy)?;
    index::insert(txn, tenant, copy, item)?;
    hooks::on_copy(txn, tenant, id, copy)?;
    usage::put_exemption(txn, (tenant, copy), Some(Exemption { user, bytes: 0 }))?;
    link(txn, (tenant, share), (id, copy), item.parent)?;
    Ok(copy)
}

/// Records that the copy stands for the item in all changes up to the next one. A descendant
/// takes the number of its `parent`, so that the number finds the other copies from that move.
fn link(
    txn: &mut Txn<'_>,
    (tenant, share): ShareKey,
    (id, copy): (ItemId, ItemId),
    parent: Parent,
) -> Result<(), TableError> {
    let feed = table::get::<ShareFeeds>(txn.reader(), &(tenant, share))?.unwrap_or_default();
    let origin =
        |folder| table::get::<CopyOrigins>(txn.reader(), &(tenant, ItemId::Folder(folder)));
    let number = parent.map_or(Ok(None), origin)?.map_or(feed.last + 1, |(.., number)| number);
    table::put::<MovedCopies>(txn.tables, &(tenant, share, id, number), &copy)?;
    table::put::<CopyOrigins>(txn.tables, &(tenant, copy), &(share, id, number))
}

/// Deletes the record of what an item is a copy of, if there is one.
pub(crate) fn unlink(txn: &mut Txn<'_>, key: ItemKey) -> Result<(), TableError> {
    if !table::some::<CopyOrigins>(txn.reader(), &(key.0,), 1)?.is_empty()
        && let Some((share, id, number)) = table::get::<CopyOrigins>(txn.reader(), &key)?
    {
        table::delete::<MovedCopies>(txn.tables, &(key.0, share, id, number))?;
        table::delete::<CopyOrigins>(txn.tables, &key)?;
    }
    Ok(())
}

pub(crate) fn copy_version(
    txn: &mut Txn<'_>,
    share: ShareKey,
    (file, number): (FileId, u32),
    row: &Version,
) -> Result<(), Abort> {
    if row.superseded_at.is_some() && plant::on(Bug::MoveTakesOldVersions) {
        return Ok(());
    }
    let ItemId::File(copy) = copy_of(txn, share, ItemId::File(file))? else { return Ok(()) };
    Ok(version::insert(txn, share.1, (share.0, copy, number), row)?)
}

/// Keeps the content of an open conflict as an old version of a file's copy, or as a file in a
/// folder's copy.
pub(crate) fn copy_conflict(
    txn: &mut Txn<'_>,
    share: ShareKey,
    id: ItemId,
    row: &Version,
) -> Result<(), Abort> {
    let ((tenant, user), copy) = (txn.author()?, copy_of(txn, share, id)?);
    let item = load(txn, (tenant, copy))?;
    if let (ItemId::File(copy), Body::File(body)) = (copy, &item.body) {
        let number = next_number(txn.reader(), tenant, copy, body.version)?;
        table::put::<VersionCounters>(txn.tables, &(tenant, copy), &number)?;
        let row = Version { created_at: txn.now, superseded_at: Some(txn.now), ..row.clone() };
        return Ok(version::insert(txn, share.1, (tenant, copy, number), &row)?);
    }
    let file: FileId = txn.new_id();
    let item = Item {
        parent: folder_of(copy),
        name: item.name.marked(&format!(" (conflict {file})")),
        owner: row.created_by,
        state: ItemState::Live,
        has_own_entries: false,
        inherits: true,
        body: Body::File(file_body(row, 1)),
        ..item
    };
    index::insert(txn, tenant, ItemId::File(file), &item)?;
    version::put(txn, (tenant, file, 1), row)?;
    usage::put_exemption(txn, (tenant, ItemId::File(file)), Some(Exemption { user, bytes: 0 }))?;
    Ok(list_new(txn, tenant, ItemId::File(file), &item, NamePolicy::Portable)?)
}

/// Retains the complete copy. Call it just before the move's change is appended to the old share.
pub(crate) fn finish(txn: &mut Txn<'_>, source: &Chain) -> Result<(), Abort> {
    let (share @ (tenant, _), (id, item)) = ((txn.author()?.0, source.share_id), leaf(source)?);
    let key = (tenant, copy_of(txn, share, id)?);
    unlink(txn, key)?;
    link(txn, share, (id, key.1), None)?;
    // An item in the state `Purging` is in no index.
    let copy = Item { parent: item.parent, ..load(txn, key)? };
    table::put::<Items>(txn.tables, &key, &copy)?;
    retain(txn, key.1, source, RemovalCause::Moved)
}
