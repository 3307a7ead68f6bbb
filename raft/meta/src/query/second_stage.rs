//! Lookups in the trash's second stage. It *retains* what users purge, and a copy of what they move
//! to another share, so that the share's admins can restore it. No permission is checked unless a
//! function says so. A *chain* is an item with its ancestors.

use node_base::{FileId, Permission, ShareId, TenantId, UserId};
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::item::{Item, ItemId, ItemState, Items, Version, Versions};
use raft_schema::table::second_stage::{
    CopyOrigins, ExemptItems, MovedCopies, RemovalCause, RetainedItems, RetainedVersions,
};
use raft_schema::tables::{Reader, TableError};

use crate::access::{self, Viewer};

/// How many times one item is followed to its copy, or back.
const COPIES_MAX: usize = 1_000;

/// Like [`Chain::of`], also for what is retained. A retained item whose folder has left the share
/// is in that folder's copy. Without one, the chain ends at the item.
pub fn chain(
    tables: &dyn Reader,
    tenant: TenantId,
    id: ItemId,
) -> Result<Option<Chain>, TableError> {
    if let Some(chain) = Chain::of(tables, tenant, id)? {
        return Ok(Some(chain));
    }
    let (mut items, mut next) = (Vec::<(ItemId, Item)>::new(), Some(id));
    while let Some(id) = next {
        let row = table::get::<Items>(tables, &(tenant, id))?;
        let row = row.filter(|row| items.iter().all(|it| it.0 != id && it.1.share == row.share));
        let Some(row) = row else { break };
        let parent = row.parent.map(ItemId::Folder);
        next = match row.state {
            ItemState::Purging if !table::has::<RetainedItems>(tables, &(tenant, id))? => break,
            ItemState::Purging => {
                parent.map(|id| item_or_copy(tables, (tenant, row.share), id)).transpose()?
            }
            ItemState::Live | ItemState::Trashed(_) => parent,
        };
        items.push((id, row));
    }
    let top = items.iter().rposition(|(_, item)| item.state == ItemState::Purging);
    let Some(top) = top else { return Ok(None) };
    if next.is_some() {
        items.truncate(top + 1);
    }
    Ok(Chain::root(tables, tenant, items[0].1.share)?.map(|root| Chain { items, ..root }))
}

/// Like [`chain`], with each retained item shown as trashed. Also returns whether the viewer may
/// read the item, which is assumed false if it was in a restricted folder that is gone.
pub(crate) fn chain_as_trashed(
    tables: &dyn Reader,
    viewer: &Viewer,
    id: ItemId,
) -> Result<Option<(Chain, bool)>, TableError> {
    let Some(mut chain) = chain(tables, viewer.tenant(), id)? else { return Ok(None) };
    let mut lacks_acl = false;
    for (id, item) in &mut chain.items {
        lacks_acl = false;
        if item.state == ItemState::Purging
            && let Some(row) = table::get::<RetainedItems>(tables, &(viewer.tenant(), *id))?
        {
            (item.state, lacks_acl) = (ItemState::Trashed(row.removal), row.was_restricted);
        }
    }
    let may_read = viewer.mask(tables, &chain)?.contains(Permission::Read);
    Ok(Some((chain, may_read && (!lacks_acl || viewer.bypasses_acls()))))
}

/// Returns whether a user cannot destroy what the chain's share holds. The share's admins can
/// restore what such a user has deleted, whatever its ACL says.
pub fn is_undoable(
    tables: &dyn Reader,
    viewer: &Viewer,
    chain: &Chain,
    user: UserId,
) -> Result<bool, TableError> {
    let remover = Viewer::of_user(tables, viewer.now(), viewer.tenant(), user)?;
    Ok(!access::administers_share(tables, &remover, chain)?)
}

/// Returns whether an item counts against no quota.
pub fn is_exempt(tables: &dyn Reader, tenant: TenantId, id: ItemId) -> Result<bool, TableError> {
    // The first lookup is cached for a tenant that retains nothing.
    Ok(!table::some::<ExemptItems>(tables, &(tenant,), 1)?.is_empty()
        && table::has::<ExemptItems>(tables, &(tenant, id))?)
}

/// Returns the copy that an item left when it last moved out of the share.
pub fn latest_copy(
    tables: &dyn Reader,
    (tenant, share): (TenantId, ShareId),
    id: ItemId,
) -> Result<Option<ItemId>, TableError> {
    let mut rows = table::range::read::<MovedCopies>(tables, &(tenant, share, id), None, true, 1)?;
    Ok(rows.pop().map(|(_, copy)| copy))
}

/// Returns the item itself unless it has left a copy in the share and has not returned.
pub fn item_or_copy(
    tables: &dyn Reader,
    (tenant, share): (TenantId, ShareId),
    mut id: ItemId,
) -> Result<ItemId, TableError> {
    for _ in 0..COPIES_MAX {
        match latest_copy(tables, (tenant, share), id)? {
            Some(copy) if !super::item::is_in_share(tables, tenant, id, share)? => id = copy,
            _ => break,
        }
    }
    Ok(id)
}

/// Returns what holds the past of the item that a change of this number names: the copy that it
/// left when it next moved away. An item that returns may have lost versions and children
/// meanwhile.
pub(crate) fn successor(
    tables: &dyn Reader,
    (tenant, share): (TenantId, ShareId),
    mut id: ItemId,
    number: u64,
) -> Result<ItemId, TableError> {
    for _ in 0..COPIES_MAX {
        let (prefix, start) = ((tenant, share, id), (tenant, share, id, number));
        match table::range::read::<MovedCopies>(tables, &prefix, Some(&start), false, 1)?.pop() {
            Some((_, copy)) => id = copy,
            None => break,
        }
    }
    Ok(id)
}

/// Returns a version that was removed from a file, or from the file that it is a copy of, with the
/// retained file that holds it.
pub fn find_version(
    tables: &dyn Reader,
    (tenant, share): (TenantId, ShareId),
    mut file: FileId,
    is_wanted: impl Fn(&Version) -> bool,
) -> Result<Option<(FileId, Version)>, TableError> {
    for _ in 0..COPIES_MAX {
        for (_, holder) in table::all::<RetainedVersions>(tables, &(tenant, share, file))? {
            if let Some((_, version)) = held_version(tables, tenant, holder)?
                && is_wanted(&version)
            {
                return Ok(Some((holder, version)));
            }
        }
        match table::get::<CopyOrigins>(tables, &(tenant, ItemId::File(file)))? {
            Some((_, ItemId::File(original), _)) => file = original,
            _ => break,
        }
    }
    Ok(None)
}

/// Returns the version in a retained file as it was before its removal, with its number.
pub fn held_version(
    tables: &dyn Reader,
    tenant: TenantId,
    holder: FileId,
) -> Result<Option<(u32, Version)>, TableError> {
    let row = table::get::<RetainedItems>(tables, &(tenant, ItemId::File(holder)))?;
    let Some(RemovalCause::Version { number, superseded_at, .. }) = row.map(|row| row.cause) else {
        return Ok(None);
    };
    let version = table::get::<Versions>(tables, &(tenant, holder, number))?;
    Ok(version.map(|row| (number, Version { superseded_at: Some(superseded_at), ..row })))
}
