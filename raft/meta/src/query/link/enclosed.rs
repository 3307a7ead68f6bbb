//! Finds the links inside a folder, which a restriction of that folder concerns.

use std::collections::BTreeMap;

use node_base::{FolderId, LinkId, Permission, TenantId};
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::{Acls, Effect, Entry, Target};
use raft_schema::table::item::{ItemId, Items, Parent};
use raft_schema::table::link::LinksByTarget;
use raft_schema::tables::{Reader, TableError};

use crate::access;
use crate::query::item;

/// Returns the links on a target and on the items below it, oldest first. That includes revoked
/// links and items in the trash. Checks no permission.
pub fn within(
    tables: &dyn Reader,
    tenant: TenantId,
    top: Target,
) -> Result<Vec<LinkId>, TableError> {
    let keys = match top {
        Target::Item(ItemId::File(_)) => {
            table::some::<LinksByTarget>(tables, &(tenant, top), usize::MAX)?
        }
        _ => table::some::<LinksByTarget>(tables, &(tenant,), usize::MAX)?,
    };
    let (mut found, mut known) = (Vec::new(), BTreeMap::new());
    for (_, target, link) in keys {
        let is_within = match (top, target) {
            _ if target == top => true,
            (Target::Share(share), Target::Item(id)) => {
                item::is_in_share(tables, tenant, id, share)?
            }
            (Target::Item(ItemId::Folder(folder)), Target::Item(id)) => {
                is_below(tables, (tenant, id), folder, &mut known)?
            }
            _ => false,
        };
        found.extend(is_within.then_some(link));
    }
    found.sort_unstable();
    Ok(found)
}

/// Follows only the parents, so it also works in the middle of a move to another share. `known`
/// has the results for the folders that earlier calls passed.
fn is_below(
    tables: &dyn Reader,
    (tenant, id): (TenantId, ItemId),
    top: FolderId,
    known: &mut BTreeMap<FolderId, bool>,
) -> Result<bool, TableError> {
    let parent_of = |id: ItemId| -> Result<Parent, TableError> {
        Ok(table::get_part::<Items, _>(tables, &(tenant, id), |item| item.parent)?.flatten())
    };
    let (mut passed, mut at) = (Vec::new(), parent_of(id)?);
    while let Some(folder) = at.filter(|it| *it != top && !known.contains_key(it)) {
        known.insert(folder, false);
        passed.push(folder);
        at = parent_of(ItemId::Folder(folder))?;
    }
    let result = at.is_some_and(|folder| folder == top || known[&folder]);
    known.extend(passed.into_iter().map(|folder| (folder, result)));
    Ok(result)
}

/// Returns whether a move from one folder to the other certainly enters a restricted folder. Where
/// permissions are imported, only the move itself can tell.
pub fn enters_restriction(
    tables: &dyn Reader,
    tenant: TenantId,
    [from, to]: &[Chain; 2],
) -> Result<bool, TableError> {
    let denies =
        |it: &Entry| it.effect == Effect::Deny && it.permissions.contains(Permission::Read);
    let entered = to.items.iter().filter(|(id, _)| from.items.iter().all(|it| it.0 != *id));
    for (id, item) in entered.filter(|(_, item)| item.has_own_acl()) {
        let entries = table::get::<Acls>(tables, &(tenant, Target::Item(*id)))?.unwrap_or_default();
        if !item.inherits || entries.iter().any(denies) {
            return Ok(!access::is_imported(tables, tenant, to)?);
        }
    }
    Ok(false)
}
