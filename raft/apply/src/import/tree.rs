//! Validates the folder tree of a tenant archive before its import, and rebuilds its indexes.

use node_base::{Name, NamePolicy, TenantId, limits};
use raft_schema::archive::ArchiveError;
use raft_schema::table;
use raft_schema::table::item::{
    Body, Item, ItemId, ItemState, Items, Purges, Trash, TrashByAge, TrashedChildren, Versions,
    VersionsByAge,
};
use raft_schema::table::range::RowCursor;
use raft_schema::table::second_stage::RetainedItems;
use raft_schema::table::share::{PurgedShares, Shares};
use raft_schema::tables::{Reader, Writer};

use super::ensure;
use crate::rules::item::{commit, index};

/// Leaves headroom against overflow.
const VERSION_NUMBER_MAX: u32 = 1 << 31;

pub(super) fn is_name(name: &Name) -> bool {
    Name::new(name.as_str(), NamePolicy::Any).is_ok()
}

pub(super) fn rebuild(tables: &mut dyn Writer) -> Result<(), ArchiveError> {
    for (key, _) in table::all::<Shares>(tables, &())?.into_iter().filter(|(_, row)| row.purging) {
        table::put::<PurgedShares>(tables, &key, &())?;
    }
    let mut items = RowCursor::<Items>::new(&());
    while let Some(((tenant, id), item)) = items.next(tables)? {
        let share = item.share;
        ensure(is_name(&item.name), "an item has an invalid name")?;
        ensure(table::has::<Shares>(tables, &(tenant, share))?, "an item's share is missing")?;
        let is_purged = match removed_top(tables, tenant, id, item.clone())? {
            Some(top) => !table::has::<RetainedItems>(tables, &(tenant, top))?,
            None => false,
        };
        match (id, &item.body) {
            (ItemId::Folder(folder), Body::Folder) if folder != 0.into() => {}
            (ItemId::File(id), Body::File(file)) if file.version < VERSION_NUMBER_MAX => {
                let versions = table::all::<Versions>(tables, &(tenant, id))?;
                let current = versions.iter().find(|(key, _)| key.2 == file.version);
                let has_current = current.map_or(is_purged, |(_, row)| {
                    (row.size, row.superseded_at) == (file.size, None)
                });
                ensure(has_current, "a file's current version is missing")?;
                let next = commit::next_number(tables, tenant, id, file.version)?;
                ensure(next <= VERSION_NUMBER_MAX, "a version number is too high")?;
                for ((.., number), version) in versions {
                    ensure(number < next, "a version number is too high")?;
                    if let Some(at) = version.superseded_at {
                        table::put::<VersionsByAge>(tables, &(tenant, share, at, id, number), &())?;
                    }
                }
            }
            _ => return ensure(false, "an item is neither a valid file nor a folder"),
        }
        match item.state {
            ItemState::Live => {}
            ItemState::Trashed(trashed) => {
                table::put::<Trash>(tables, &(tenant, share, id), &trashed)?;
                table::put::<TrashByAge>(tables, &(tenant, share, trashed.at, id), &())?;
                table::put::<TrashedChildren>(tables, &(tenant, share, item.parent, id), &())?;
            }
            ItemState::Purging if !is_purged => {}
            ItemState::Purging => table::put::<Purges>(tables, &(tenant, id), &())?,
        }
    }
    while index::backfill(tables, 1_000)? > 0 {}
    Ok(())
}

/// Checks an item's folders up to its share's root. Returns the nearest of them, or the item, that
/// is being purged or kept for recovery after a purge.
pub(super) fn removed_top(
    tables: &dyn Reader,
    tenant: TenantId,
    mut id: ItemId,
    mut item: Item,
) -> Result<Option<ItemId>, ArchiveError> {
    let mut top = None;
    for _ in 0..limits::PATH_MAX {
        top = top.or((item.state == ItemState::Purging).then_some(id));
        let Some(parent) = item.parent else { return Ok(top) };
        id = ItemId::Folder(parent);
        let parent = table::get::<Items>(tables, &(tenant, id))?;
        // The folder of a purged item may have been purged or moved first.
        let is_in_share = parent.as_ref().is_some_and(|parent| parent.share == item.share);
        ensure(is_in_share || item.state == ItemState::Purging, "an item's folder is missing")?;
        let Some(parent) = parent else { return Ok(top) };
        item = parent;
    }
    Err(ArchiveError::Invalid("a folder contains itself".to_owned()))
}
