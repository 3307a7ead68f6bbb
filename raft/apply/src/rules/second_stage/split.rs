//! Splits a *retained* subtree (the hidden, recoverable copy of a folder that left its share), so
//! that one part can be restored alone. Both parts keep the expiry and any traversal in progress.

use raft_meta::query::second_stage;
use raft_schema::table::item::{ItemId, ItemState};
use raft_schema::table::job::Frame;
use raft_schema::table::second_stage::{
    RecoveryWalks, RetainedByAge, RetainedItems, Retention, RetentionWalks,
};
use raft_schema::table::{self, Table};
use raft_schema::tables::TableError;

use super::{ItemKey, load};
use crate::rules::Txn;
use crate::rules::item::tree::{save, unlist};
use crate::rules::permission::removed;

/// Returns the top of the retained subtree that an item is in, and the retention that applies to
/// the item.
pub(super) fn top_of(
    txn: &Txn<'_>,
    (tenant, id): ItemKey,
) -> Result<(ItemId, Retention), TableError> {
    let (tables, missing) = (txn.reader(), || TableError::Invariant("an item is not retained"));
    let items = second_stage::chain(tables, tenant, id)?.ok_or_else(missing)?.items;
    let depth = items.iter().position(|it| it.1.state == ItemState::Purging).ok_or_else(missing)?;
    let top = items[depth].0;
    let mut row = table::get::<RetainedItems>(tables, &(tenant, top))?.ok_or_else(missing)?;
    row.was_restricted |= removed::restrict(tables, tenant, &items[1..=depth])?;
    Ok((top, row))
}

/// Makes an item of a retained copy the top of a subtree of its own, which expires with the copy.
pub(super) fn detach(txn: &mut Txn<'_>, key @ (tenant, id): ItemKey) -> Result<(), TableError> {
    let ((top, row), mut item) = (top_of(txn, key)?, load(txn, key)?);
    if top == id {
        return Ok(());
    }
    unlist(txn, tenant, id, &item)?;
    item.state = ItemState::Purging;
    save(txn, tenant, id, &mut item)?;
    table::put::<RetainedItems>(txn.tables, &key, &row)?;
    table::put::<RetainedByAge>(txn.tables, &(tenant, item.share, row.removal.at, id), &())?;
    split_walk::<RetentionWalks>(txn, (tenant, top), id)?;
    split_walk::<RecoveryWalks>(txn, (tenant, top), id)
}

/// Gives a detached folder the part of a walk that is inside it.
fn split_walk<T: Table<Key = ItemKey, Row = Vec<Frame>>>(
    txn: &mut Txn<'_>,
    top: ItemKey,
    id: ItemId,
) -> Result<(), TableError> {
    let mut frames = table::get::<T>(txn.reader(), &top)?.unwrap_or_default();
    if let Some(depth) = frames.iter().position(|frame| ItemId::Folder(frame.folder) == id) {
        table::put::<T>(txn.tables, &(top.0, id), &frames.split_off(depth))?;
        table::put::<T>(txn.tables, &top, &frames)?;
    }
    Ok(())
}
