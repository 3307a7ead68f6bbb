//! A depth-first walk over a subtree whose position fits in a checkpoint.

use std::ops::ControlFlow;

use node_base::{FolderId, ShareId, TenantId};
use raft_schema::table;
use raft_schema::table::item::{Children, Item, ItemId, Items, TrashedChildren};
use raft_schema::table::job::{Frame, Position};
use raft_schema::tables::{Reader, TableError};

/// Makes the walk visit an item's children next, if it is a folder.
pub(crate) fn descend(walk: &mut Vec<Frame>, id: ItemId, copy: Option<FolderId>) {
    if let ItemId::Folder(folder) = id {
        walk.push(Frame { folder, copy, after: Position::Start });
    }
}

/// Returns the next item, live or trashed. Its parent is then the last frame of the walk.
pub(crate) fn next(
    tables: &dyn Reader,
    (tenant, share): (TenantId, ShareId),
    walk: &mut Vec<Frame>,
) -> Result<Option<(ItemId, Item)>, TableError> {
    while let Some(frame) = walk.last_mut() {
        if let Some((position, id)) = next_child(tables, (tenant, share), frame)? {
            frame.after = position;
            let item = table::get::<Items>(tables, &(tenant, id))?;
            return Ok(Some((id, item.ok_or(TableError::Invariant("a listed item is missing"))?)));
        }
        walk.pop();
    }
    Ok(None)
}

fn next_child(
    tables: &dyn Reader,
    (tenant, share): (TenantId, ShareId),
    frame: &Frame,
) -> Result<Option<(Position, ItemId)>, TableError> {
    let parent = Some(frame.folder);
    let prefix = (tenant, share, parent);
    let mut found = None;
    let mut offer = |position: Position, id: ItemId| {
        if position == frame.after {
            return ControlFlow::Continue(());
        }
        found = Some((position, id));
        ControlFlow::Break(())
    };
    let name = match &frame.after {
        Position::Start => String::new(),
        Position::Live(name) => name.clone(),
        Position::Trashed(id) => {
            let from = (tenant, share, parent, *id);
            table::scan_from::<TrashedChildren>(tables, &prefix, &from, &mut |key, ()| {
                offer(Position::Trashed(key.3), key.3)
            })?;
            return Ok(found);
        }
    };
    let from = (tenant, share, parent, name);
    table::scan_from::<Children>(tables, &prefix, &from, &mut |key, child| {
        offer(Position::Live(key.3), child.item)
    })?;
    if found.is_some() {
        return Ok(found);
    }
    let trashed = table::some::<TrashedChildren>(tables, &prefix, 1)?.pop();
    Ok(trashed.map(|key| (Position::Trashed(key.3), key.3)))
}
