//! Lookups in the folder tree that check no permissions, for rules and other queries.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use node_base::{FolderId, Name, ShareId, TenantId};
use raft_schema::chain::{Chain, parent_of};
use raft_schema::table;
use raft_schema::table::item::{Children, ItemId, ItemState, Items, Parent, TrashedChildren};
use raft_schema::tables::{Reader, TableError};

use crate::query::children;

/// Who but `except` has this name in the folder at the bottom of the chain.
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

/// What lies in a folder, trashed or not; at most one above `most`.
pub fn contents(
    tables: &dyn Reader,
    tenant: TenantId,
    share: ShareId,
    parent: Parent,
    most: usize,
) -> Result<Vec<ItemId>, TableError> {
    let mut ids = Vec::new();
    let go_on = |ids: &Vec<ItemId>| {
        if ids.len() > most { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    };
    table::scan::<Children>(tables, &(tenant, share, parent), &mut |_, child| {
        ids.push(child.item);
        go_on(&ids)
    })?;
    table::scan::<TrashedChildren>(tables, &(tenant, share, parent), &mut |key, ()| {
        ids.push(key.3);
        go_on(&ids)
    })?;
    Ok(ids)
}

/// Whether the item lies below a folder that is `known` to, which learns of those on the way: each
/// is read once, whatever lies in it.
pub fn is_below(
    tables: &dyn Reader,
    tenant: TenantId,
    known: &mut BTreeMap<FolderId, bool>,
    mut id: ItemId,
) -> Result<bool, TableError> {
    let mut way = Vec::new();
    let is_below = loop {
        let row = table::get::<Items>(tables, &(tenant, id))?;
        let row = row.filter(|row| row.state != ItemState::Purging);
        let Some(folder) = row.and_then(|row| row.parent) else { break false };
        if let Some(is_below) = known.get(&folder) {
            break *is_below;
        }
        known.insert(folder, false);
        way.push(folder);
        id = ItemId::Folder(folder);
    };
    known.extend(way.into_iter().map(|folder| (folder, is_below)));
    Ok(is_below)
}
