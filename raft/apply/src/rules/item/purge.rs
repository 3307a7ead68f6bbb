//! Deletes items permanently. The top item is marked, which hides its subtree at once. Maintenance
//! then removes it from the leaves up: each call handles up to `limit` rows and returns the count.
//!
//! What a non-admin purges is first *retained*: hidden, but recoverable by the share's admins.

use std::vec;

use node_base::{Permission, ShareId, TenantId};
use raft_meta::query::tree::contents;
use raft_schema::chain::Chain;
use raft_schema::outcome::Refusal;
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::change::VisibilityChanges;
use raft_schema::table::item::{Item, ItemId, ItemState, Items, Purges};
use raft_schema::table::second_stage::RemovalCause;
use raft_schema::tables::TableError;

use super::subtree::Descendants;
use super::sweep::{Sweep, sweep};
use super::tree::{leaf, permitted, record, save, unindex_trash, unlist};
use super::{trash, version};
use crate::rules::compliance::guard::{self, Expiring};
use crate::rules::quota::{self, Delta};
use crate::rules::{Abort, Txn, feed, people, permission, second_stage};

/// The most versions that the purge command itself removes.
const AT_ONCE_MAX: usize = 64;

/// Makes the checks of a purge that concern the item itself.
pub(crate) fn plan(txn: &mut Txn<'_>, id: ItemId) -> Result<Chain, Abort> {
    let chain = permitted(txn, id, Permission::Delete)?;
    super::require_revision(txn, &chain)?;
    trash::require_not_shared_item(txn, &chain)?;
    if chain.item().is_some_and(|item| item.state == ItemState::Live) && chain.is_trashed() {
        return Err(Refusal::Trashed.into());
    }
    Ok(chain)
}

/// Deletes an item permanently, whether or not it is in the trash. Requires DELETE on it and on all
/// its descendants. Unless the caller administers the share, the item is retained.
pub(crate) fn item(txn: &mut Txn<'_>, id: ItemId, descendants: Descendants) -> Result<(), Abort> {
    if let Some(chain) = second_stage::restore::open(txn, id, Permission::Delete)? {
        guard::require_purgeable(txn, &chain, Descendants::Check)?;
        let (tenant, _) = txn.author()?;
        second_stage::destroy(txn, (tenant, id))?;
        return record(txn, tenant, action(id), id, Vec::new());
    }
    execute(txn, id, descendants, true)
}

/// Purges an empty folder, or a temporary file whose content lives on in the same share.
pub(crate) fn without_content(txn: &mut Txn<'_>, id: ItemId) -> Result<(), Abort> {
    execute(txn, id, Descendants::Check, false)
}

fn action(id: ItemId) -> &'static str {
    match id {
        ItemId::Folder(_) => "folder.purged",
        ItemId::File(_) => "file.purged",
    }
}

fn execute(
    txn: &mut Txn<'_>,
    id: ItemId,
    descendants: Descendants,
    loses_content: bool,
) -> Result<(), Abort> {
    let chain = plan(txn, id)?;
    descendants.require(txn, &chain, Permission::Delete)?;
    if loses_content {
        guard::require_purges_resumed(txn)?;
    }
    guard::require_unprotected(txn, &chain, descendants)?;
    let (tenant, _) = txn.author()?;
    let (_, item) = leaf(&chain)?;
    let was_live = item.state == ItemState::Live;
    if was_live {
        crate::rules::lock::release_subtree(txn, chain.share_id, id)?;
        let draft = trash::deletion(txn.reader(), tenant, id, &item)?;
        feed::append(txn, tenant, item.share, draft)?;
    }
    enqueue(txn, tenant, id, item)?;
    record(txn, tenant, action(id), id, Vec::new())?;
    if loses_content && second_stage::retains(txn, &chain)? {
        table::delete::<Purges>(txn.tables, &(tenant, id))?;
        return second_stage::retain(txn, id, &chain, RemovalCause::Purged);
    }
    if matches!(id, ItemId::File(_)) {
        remove_subtree(txn, tenant, id, AT_ONCE_MAX)?;
    }
    Ok(())
}

/// Hides an item and queues its subtree for removal.
pub(crate) fn enqueue(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    id: ItemId,
    mut item: Item,
) -> Result<(), Abort> {
    match item.state {
        ItemState::Live => unlist(txn, tenant, id, &item)?,
        ItemState::Trashed(trashed) => unindex_trash(txn, tenant, id, &item, trashed)?,
        ItemState::Purging => return Ok(()),
    }
    item.state = ItemState::Purging;
    save(txn, tenant, id, &mut item)?;
    Ok(table::put::<Purges>(txn.tables, &(tenant, id), &())?)
}

pub(crate) fn expire_trash(txn: &mut Txn<'_>, limit: u32) -> Result<u32, Abort> {
    sweep(txn, Sweep::Trash, limit, |txn, (tenant, share), limit| {
        let kept = raft_meta::query::trash::period(txn.reader(), tenant, share)?;
        let (old, examined) = guard::expired(txn, (tenant, share), (Expiring::Trash, kept), limit)?;
        for (id, _) in &old {
            let item = table::get::<Items>(txn.reader(), &(tenant, *id))?;
            let item = item.ok_or(TableError::Invariant("a trashed item is missing"))?;
            enqueue(txn, tenant, *id, item)?;
            record(txn, tenant, "trash.expired", *id, Vec::new())?;
        }
        Ok(examined
            + second_stage::expire(txn, (tenant, share), kept, limit.saturating_sub(examined))?)
    })
}

/// Queues the top-level items of a purged share, including trashed ones.
pub(crate) fn enqueue_root_purge(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    share: ShareId,
    limit: u32,
) -> Result<u32, Abort> {
    let ids = contents(txn.reader(), tenant, share, None, limit as usize)?;
    let mut queued = 0;
    for id in ids.into_iter().take(limit as usize) {
        let item = table::get::<Items>(txn.reader(), &(tenant, id))?;
        let item = item.ok_or(TableError::Invariant("a listed item is missing"))?;
        enqueue(txn, tenant, id, item)?;
        queued += 1;
    }
    Ok(queued + second_stage::empty(txn, (tenant, share), limit - queued)?)
}

pub(crate) fn release_purges(txn: &mut Txn<'_>, limit: u32) -> Result<u32, Abort> {
    let mut left = limit as usize;
    // Read the queue once: each new scan would have to skip the rows just deleted.
    for (tenant, id) in table::some::<Purges>(txn.reader(), &(), left)? {
        if left > 0 && table::has::<Purges>(txn.reader(), &(tenant, id))? {
            left -= remove_subtree(txn, tenant, id, left)?.min(left);
        }
    }
    Ok(limit - u32::try_from(left).unwrap_or(limit))
}

fn remove_subtree(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    root: ItemId,
    limit: usize,
) -> Result<usize, Abort> {
    let mut worked = 0;
    // Each folder is listed once, because a new scan would have to skip the deleted children.
    let mut path: Vec<(ItemId, Option<vec::IntoIter<ItemId>>)> = vec![(root, None)];
    while let Some((id, children)) = path.last_mut().filter(|_| worked < limit) {
        let id = *id;
        let item = table::get::<Items>(txn.reader(), &(tenant, id))?;
        let item = item.ok_or(TableError::Invariant("an item to be removed is missing"))?;
        if let ItemId::Folder(folder) = id {
            // Each child costs at least one row, so a truncated list is never exhausted.
            let children = match children {
                Some(children) => children,
                None => {
                    let left = limit - worked;
                    let ids = contents(txn.reader(), tenant, item.share, Some(folder), left)?;
                    children.insert(ids.into_iter())
                }
            };
            if let Some(child) = children.next() {
                path.push((child, None));
                continue;
            }
        }
        let (rows, is_gone) = remove(txn, tenant, id, &item, limit - worked)?;
        worked += rows;
        if is_gone {
            path.pop();
        }
    }
    Ok(worked)
}

/// Removes an empty folder or a file. Returns the number of rows, and whether the item is gone.
fn remove(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    id: ItemId,
    item: &Item,
    limit: usize,
) -> Result<(usize, bool), Abort> {
    let target = Target::Item(id);
    let mut side_rows = people::user::forget_favorite(txn, tenant, target, limit)?;
    side_rows += crate::rules::comment::forget(txn, tenant, id, limit - side_rows)?;
    side_rows += crate::rules::attribute::kept::forget(txn, tenant, id, limit - side_rows)?;
    if side_rows == limit {
        return Ok((side_rows, false));
    }
    let limit = limit - side_rows;
    let mut delta = Delta::default();
    let mut rows = side_rows + 1;
    match id {
        ItemId::Folder(_) => delta.folders = -1,
        ItemId::File(file) => {
            let dropped = version::drop_all(txn, tenant, file, item, limit, &mut delta)?;
            if dropped == limit {
                second_stage::usage::charge(txn, (tenant, id), item, delta)?;
                return Ok((side_rows + dropped, false));
            }
            rows += dropped;
            delta.files = -1;
        }
    }
    if raft_meta::query::second_stage::is_exempt(txn.reader(), tenant, id)? {
        second_stage::usage::put_exemption(txn, (tenant, id), None)?;
    } else {
        quota::charge(txn, tenant, item.share, item.owner, delta)?;
    }
    second_stage::moved::unlink(txn, (tenant, id))?;
    match item.state {
        ItemState::Live => unlist(txn, tenant, id, item)?,
        ItemState::Trashed(trashed) => unindex_trash(txn, tenant, id, item, trashed)?,
        ItemState::Purging => table::delete::<Purges>(txn.tables, &(tenant, id))?,
    }
    permission::forget(txn, tenant, item.share, target)?;
    table::delete::<VisibilityChanges>(txn.tables, &(tenant, item.share, target))?;
    table::delete_children::<Items>(txn.tables, &(tenant, id))?;
    super::index::delete(txn, tenant, id)?;
    Ok((rows, true))
}
