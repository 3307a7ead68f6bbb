//! Splits a retained copy, so that one part can be restored without the other.

use raft_meta::query::recovery;
use raft_schema::table::item::{ItemId, ItemState};
use raft_schema::table::job::Frame;
use raft_schema::table::recovery::{
    RecoveryWalks, RetainedByAge, RetainedItems, Retention, RetentionWalks,
};
use raft_schema::table::{self, Table};
use raft_schema::tables::TableError;

use super::{ItemKey, load};
use crate::rules::Step;
use crate::rules::item::place::{save, unlist};
use crate::rules::permission::removed;

/// Returns the top of the retained subtree that an item is in, and the retention that applies to
/// the item.
pub(super) fn top_of(
    step: &Step<'_>,
    (tenant, id): ItemKey,
) -> Result<(ItemId, Retention), TableError> {
    let (tables, missing) = (step.reader(), || TableError::Invariant("an item is not retained"));
    let items = recovery::chain(tables, tenant, id)?.ok_or_else(missing)?.items;
    let depth = items.iter().position(|it| it.1.state == ItemState::Purging).ok_or_else(missing)?;
    let top = items[depth].0;
    let mut row = table::get::<RetainedItems>(tables, &(tenant, top))?.ok_or_else(missing)?;
    row.was_restricted |= removed::restrict(tables, tenant, &items[1..=depth])?;
    Ok((top, row))
}

/// Makes an item of a retained copy the top of a subtree of its own, which expires with the copy.
pub(super) fn detach(step: &mut Step<'_>, key @ (tenant, id): ItemKey) -> Result<(), TableError> {
    let ((top, row), mut item) = (top_of(step, key)?, load(step, key)?);
    if top == id {
        return Ok(());
    }
    unlist(step, tenant, id, &item)?;
    item.state = ItemState::Purging;
    save(step, tenant, id, &mut item)?;
    table::put::<RetainedItems>(step.tables, &key, &row)?;
    table::put::<RetainedByAge>(step.tables, &(tenant, item.share, row.removal.at, id), &())?;
    split_walk::<RetentionWalks>(step, (tenant, top), id)?;
    split_walk::<RecoveryWalks>(step, (tenant, top), id)
}

/// Gives a detached folder the part of a walk that is inside it.
fn split_walk<T: Table<Key = ItemKey, Row = Vec<Frame>>>(
    step: &mut Step<'_>,
    top: ItemKey,
    id: ItemId,
) -> Result<(), TableError> {
    let mut frames = table::get::<T>(step.reader(), &top)?.unwrap_or_default();
    if let Some(depth) = frames.iter().position(|frame| ItemId::Folder(frame.folder) == id) {
        table::put::<T>(step.tables, &(top.0, id), &frames.split_off(depth))?;
        table::put::<T>(step.tables, &top, &frames)?;
    }
    Ok(())
}
