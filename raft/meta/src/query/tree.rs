//! Lookups in the folder tree that check no permissions, for commands and other queries. A *chain*
//! is an item with its ancestors.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use node_base::{FolderId, Name, ShareId, TenantId};
use raft_schema::chain::{Chain, parent_of};
use raft_schema::table;
use raft_schema::table::item::{Children, ItemId, ItemState, Items, Parent, TrashedChildren};
use raft_schema::tables::{Reader, TableError};

use crate::query::children;

/// Returns the child of `folder`, other than `except`, that has this name.
pub fn holder(
    tables: &dyn Reader,
    tenant: TenantId,
    folder: &Chain,
    name: &Name,
    except: Option<ItemId>,
) -> Result<Option<ItemId>, TableError> {
    let place = (tenant, folder.share_id, parent_of(folder));
    children::find(tables, place, name, &folder.share, except)
}

/// Returns a folder's live and trashed children. Stops once there are more than `limit`.
pub fn contents(
    tables: &dyn Reader,
    tenant: TenantId,
    share: ShareId,
    parent: Parent,
    limit: usize,
) -> Result<Vec<ItemId>, TableError> {
    let mut ids = Vec::new();
    let check_limit = |ids: &Vec<ItemId>| {
        if ids.len() > limit { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    };
    table::scan::<Children>(tables, &(tenant, share, parent), &mut |_, child| {
        ids.push(child.item);
        check_limit(&ids)
    })?;
    table::scan::<TrashedChildren>(tables, &(tenant, share, parent), &mut |key, ()| {
        ids.push(key.3);
        check_limit(&ids)
    })?;
    Ok(ids)
}

/// Returns whether anything in a folder has a later revision, also if it is in the trash.
pub fn has_changes_below(
    tables: &dyn Reader,
    (tenant, share): (TenantId, ShareId),
    top: ItemId,
    revision: u64,
) -> Result<bool, TableError> {
    let mut open = vec![top];
    while let Some(next) = open.pop() {
        let ItemId::Folder(folder) = next else { continue };
        for id in contents(tables, tenant, share, Some(folder), usize::MAX)? {
            let found = table::get_part::<Items, _>(tables, &(tenant, id), |row| row.revision)?;
            if found.is_some_and(|found| found > revision) {
                return Ok(true);
            }
            open.push(id);
        }
    }
    Ok(false)
}

/// Returns the value in `known` of the item's nearest ancestor that has one, or else `false`. Adds
/// the folders in between, so that repeated calls read each folder once.
pub fn is_below(
    tables: &dyn Reader,
    tenant: TenantId,
    known: &mut BTreeMap<FolderId, bool>,
    mut id: ItemId,
) -> Result<bool, TableError> {
    let mut visited = Vec::new();
    let is_below = loop {
        let row = table::get::<Items>(tables, &(tenant, id))?;
        let row = row.filter(|row| row.state != ItemState::Purging);
        let Some(folder) = row.and_then(|row| row.parent) else { break false };
        if let Some(is_below) = known.get(&folder) {
            break *is_below;
        }
        known.insert(folder, false);
        visited.push(folder);
        id = ItemId::Folder(folder);
    };
    known.extend(visited.into_iter().map(|folder| (folder, is_below)));
    Ok(is_below)
}
