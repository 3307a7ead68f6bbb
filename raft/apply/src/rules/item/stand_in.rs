//! Merges a restored folder with its *stand-in*: the folder that a client created in its place
//! for a file that was saved there during the deletion.
//!
//! The restored folder keeps its id, permissions and links, and gets the stand-in's contents. A
//! folder that only has the same name is no stand-in, because its files would get new readers.

use node_base::{Name, TenantId, feature};
use raft_meta::query::tree::{contents, holder};
use raft_schema::chain::{Chain, parent_of};
use raft_schema::command::ParentRef;
use raft_schema::table;
use raft_schema::table::attribute::ItemAttributes;
use raft_schema::table::item::{Item, ItemId, ItemState, Trashed};
use raft_schema::table::link::LinksByTarget;
use raft_schema::table::listing::OwnAcl;
use raft_schema::table::save::RestrictionOrigins;
use raft_schema::tables::TableError;

use super::change::{self, Update};
use super::subtree::too_many;
use super::tree::{ITEMS_MAX, index_trash, leaf, save, unindex_trash};
use super::{purge, relocate, trash};
use crate::rules::permission::restrict;
use crate::rules::save::history;
use crate::rules::{Abort, Txn};

/// Gives a folder that was restored under another name its own `name`, if its stand-in has that.
/// If the caller may not make one of the moves, both folders stay as they are.
pub(super) fn merge(txn: &mut Txn<'_>, restored: ItemId, name: &Name) -> Result<(), Abort> {
    if txn.user().is_err() || txn.level()? < feature::FOLDER_STAND_INS {
        return Ok(());
    }
    let (tenant, _) = txn.author()?;
    let folder = chain_of(txn, restored)?.parent();
    let Some(other) = holder(txn.reader(), tenant, &folder, name, Some(restored))? else {
        return Ok(());
    };
    if is_replaceable(txn, other, restored)? {
        let _ = txn.attempt(|txn| {
            // The precondition was about the deleted folder.
            txn.if_revision = None;
            let mut budget = ITEMS_MAX;
            absorb(txn, other, restored, &mut budget)?;
            rename(txn, restored, name)
        })?;
    }
    Ok(())
}

fn chain_of(txn: &Txn<'_>, id: ItemId) -> Result<Chain, Abort> {
    let chain = Chain::of(txn.reader(), txn.author()?.0, id)?;
    Ok(chain.ok_or(TableError::Invariant("a listed item is missing"))?)
}

/// Returns whether `other` stands in for `restored`, and no user has given it permissions, links or
/// attributes of its own. Those would be lost.
fn is_replaceable(txn: &Txn<'_>, other: ItemId, restored: ItemId) -> Result<bool, Abort> {
    let (tables, (tenant, _)) = (txn.reader(), txn.author()?);
    if !history::stands_in_for(txn, tenant, other, restored)? {
        return Ok(false);
    }
    let chain = chain_of(txn, other)?;
    let has_same_readers = if chain.item().is_some_and(Item::has_own_acl)
        && has_same_acl(txn, &chain, &chain_of(txn, restored)?)?
    {
        true
    } else if chain.item().is_some_and(Item::has_own_acl) {
        let origin = table::get::<RestrictionOrigins>(tables, &(tenant, other))?;
        origin.is_some_and(|it| it.is_only_source && it.predecessor == Some(restored))
    } else {
        !restrict::would_narrow(txn, &chain_of(txn, restored)?, &chain)?
    };
    Ok(has_same_readers
        && table::some::<LinksByTarget>(tables, &(tenant, chain.target()), 1)?.is_empty()
        && !table::has::<ItemAttributes>(tables, &(tenant, other))?)
}

/// Returns whether two folders have equal ACLs of their own.
pub(super) fn has_same_acl(txn: &Txn<'_>, one: &Chain, other: &Chain) -> Result<bool, Abort> {
    let (tenant, _) = txn.author()?;
    let acl = |chain| -> Result<OwnAcl, Abort> {
        let (id, item) = leaf(chain)?;
        Ok(OwnAcl::of(txn.reader(), tenant, id, &item)?)
    };
    Ok(acl(one)? == acl(other)?)
}

/// Moves the contents of a stand-in to `restored`, and removes it. `budget` counts the items.
fn absorb(
    txn: &mut Txn<'_>,
    stand_in: ItemId,
    restored: ItemId,
    budget: &mut usize,
) -> Result<(), Abort> {
    let (tenant, _) = txn.author()?;
    let (from, to) = (chain_of(txn, stand_in)?, chain_of(txn, restored)?);
    let children = contents(txn.reader(), tenant, from.share_id, parent_of(&from), *budget)?;
    *budget = budget.checked_sub(children.len()).ok_or_else(|| too_many("merge"))?;
    for child in children {
        let (_, item) = leaf(&chain_of(txn, child)?)?;
        if item.state != ItemState::Live {
            continue;
        }
        if let Some(old) = holder(txn.reader(), tenant, &to, &item.name, None)? {
            if is_replaceable(txn, child, old)? {
                absorb(txn, child, old, budget)?;
                continue;
            }
            let name = trash::free_name(txn.reader(), tenant, &to, &item.name)?;
            rename(txn, old, &name)?;
        }
        let place = ParentRef { share: to.share_id, parent: parent_of(&to) };
        relocate::item(txn, child, place, None)?;
    }
    // Only trash is left, including what the moved folders have left behind.
    for child in contents(txn.reader(), tenant, from.share_id, parent_of(&from), usize::MAX)? {
        let (_, item) = leaf(&chain_of(txn, child)?)?;
        if let ItemState::Trashed(trashed) = item.state {
            move_trashed(txn, tenant, (child, item), trashed, &to)?;
        }
    }
    // A legal hold or a retention policy may refuse the purge.
    match txn.attempt(|txn| purge::without_content(txn, stand_in))? {
        Ok(()) => Ok(()),
        Err(_) => trash::delete(txn, stand_in),
    }
}

fn move_trashed(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    (id, mut item): (ItemId, Item),
    trashed: Trashed,
    to: &Chain,
) -> Result<(), TableError> {
    unindex_trash(txn, tenant, id, &item, trashed)?;
    item.parent = parent_of(to);
    save(txn, tenant, id, &mut item)?;
    index_trash(txn, tenant, id, &item, trashed)?;
    history::note_trashed(txn, tenant, id, &item)
}

fn rename(txn: &mut Txn<'_>, id: ItemId, name: &Name) -> Result<(), Abort> {
    change::update(txn, id, Update { name: Some(name.as_str()), ..Update::default() }).map(drop)
}
