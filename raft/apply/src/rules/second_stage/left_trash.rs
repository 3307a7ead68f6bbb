//! Leaves a moved folder's trashed descendants behind in its old parent, with their restrictions.
//! Otherwise a move would show deleted files to new readers, or take them out of their share.

use std::collections::BTreeMap;

use node_base::{FolderId, ShareId, TenantId, feature};
use raft_meta::access::ExposureCheck;
use raft_meta::query::tree::{contents, is_below};
use raft_schema::chain::{Chain, parent_of};
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::item::{ItemId, ItemState, Trash, folder_of};
use raft_schema::table::second_stage::LeftTrash;
use raft_schema::tables::{Reader, TableError};

use crate::rules::item::Transfer;
use crate::rules::item::tree::{ITEMS_MAX, index_trash, leaf, save, unindex_trash};
use crate::rules::permission::removed::DetachedAcl;
use crate::rules::{Abort, Txn, history};

/// Takes a trashed item out of the folder that is being moved.
fn detach(txn: &mut Txn<'_>, moved: &Chain, chain: &Chain) -> Result<(), Abort> {
    let ((tenant, _), (id, mut item), mut folder) = (txn.author()?, leaf(chain)?, moved.parent());
    let ItemState::Trashed(trashed) = item.state else { return Ok(()) };
    let acl = DetachedAcl::of(txn, chain, chain.items.len() - moved.items.len())?;
    unindex_trash(txn, tenant, id, &item, trashed)?;
    item.parent = parent_of(&folder);
    save(txn, tenant, id, &mut item)?;
    index_trash(txn, tenant, id, &item, trashed)?;
    table::put::<LeftTrash>(txn.tables, &(tenant, id), &())?;
    history::set_barrier(txn, tenant, Target::Item(id))?;
    folder.items.insert(0, (id, item));
    acl.map_or(Ok(()), |acl| acl.store(txn, &folder))
}

/// Leaves the trash behind if a folder moves to another share, or gains readers within its own.
/// Returns false if more than `limit` items were to be left, and the rest are still to do.
pub(crate) fn before_move(
    txn: &mut Txn<'_>,
    transfer: &Transfer,
    mut limit: usize,
) -> Result<bool, Abort> {
    let (Transfer { source, target, .. }, (tenant, _)) = (transfer, txn.author()?);
    let Some(folder) = parent_of(source) else { return Ok(true) };
    if ExposureCheck::has_same_acls(&source.parent(), target)
        || txn.level()? < feature::SECOND_STAGE
    {
        return Ok(true);
    }
    let trashed = trashed_below(txn.reader(), (tenant, source.share_id), folder)?;
    if !trashed.is_empty()
        && source.share_id == target.share_id
        && !ExposureCheck::new(tenant, txn.now).exposes(txn.reader(), source, parent_of(target))?
    {
        return Ok(true);
    }
    for id in trashed {
        // An item in another trashed folder stays in that.
        let chain = Chain::of(txn.reader(), tenant, id)?.filter(|it| !it.parent().is_trashed());
        let Some(chain) = chain else { continue };
        if limit == 0 {
            return Ok(false);
        }
        detach(txn, source, &chain)?;
        limit -= 1;
    }
    Ok(true)
}

/// Searches a small folder from above, and for a large one the share's trash.
fn trashed_below(
    tables: &dyn Reader,
    (tenant, share): (TenantId, ShareId),
    top: FolderId,
) -> Result<Vec<ItemId>, TableError> {
    let (mut open, mut seen, mut found) = (vec![top], 0, Vec::new());
    while seen <= ITEMS_MAX {
        let Some(folder) = open.pop() else { return Ok(found) };
        for id in contents(tables, tenant, share, Some(folder), ITEMS_MAX - seen)? {
            seen += 1;
            if table::has::<Trash>(tables, &(tenant, share, id))? {
                found.push(id);
            } else {
                open.extend(folder_of(id));
            }
        }
    }
    let (mut known, mut found) = (BTreeMap::from([(top, true)]), Vec::new());
    for (.., id) in table::some::<Trash>(tables, &(tenant, share), usize::MAX)? {
        found.extend(is_below(tables, tenant, &mut known, id)?.then_some(id));
    }
    Ok(found)
}
