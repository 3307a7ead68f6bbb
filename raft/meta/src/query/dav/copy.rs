//! Decides whether the copy of a folder has restrictions to carry over. Checks no permission.

use std::collections::BTreeMap;

use node_base::{FolderId, TenantId};
use raft_schema::chain::Chain;
use raft_schema::table::acl::ItemsWithAcl;
use raft_schema::table::item::{ItemId, Items, Parent};
use raft_schema::table::range::RowCursor;
use raft_schema::table::{self, level};
use raft_schema::tables::{Reader, TableError};

use crate::query::tree::{is_below, is_restricted};

/// From this feature level, a copy by name gets the restrictions of its source.
pub const RESTRICTED_COPIES_LEVEL: u32 = 5;

/// Returns whether a plain copy of `folder` into `to` could open a restricted item.
pub fn is_restricted_copy(
    tables: &dyn Reader,
    tenant: TenantId,
    folder: FolderId,
    to: Parent,
) -> Result<bool, TableError> {
    if level::active(tables)? < RESTRICTED_COPIES_LEVEL {
        return Ok(false);
    }
    let chain_of = |id: FolderId| Chain::of(tables, tenant, ItemId::Folder(id));
    let nearest_acl =
        |chain: &Chain| chain.items.iter().find(|(_, it)| it.has_own_acl()).map(|(id, _)| *id);
    let Some(source) = chain_of(folder)? else { return Ok(false) };
    let target = to.map(chain_of).transpose()?.flatten();
    let inherits_same = nearest_acl(&source) == target.as_ref().and_then(nearest_acl);
    if !inherits_same && is_restricted(tables, tenant, &source.items)? {
        return Ok(true);
    }
    let mut known = BTreeMap::from([(folder, true)]);
    let mut with_acl = RowCursor::<ItemsWithAcl>::new(&(tenant, source.share_id));
    while let Some(((_, _, id), ())) = with_acl.next(tables)? {
        if is_below(tables, tenant, &mut known, id)?
            && let Some(item) = table::get::<Items>(tables, &(tenant, id))?
            && is_restricted(tables, tenant, &[(id, item)])?
        {
            return Ok(true);
        }
    }
    Ok(false)
}
