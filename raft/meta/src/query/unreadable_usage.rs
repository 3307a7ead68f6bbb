//! The files that count against a user's quota although the user cannot read them, for example
//! after their removal from a share. No index leads from an owner to items, so this reads a
//! tenant's items, a page at a time.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use node_base::{Permission, ShareId};
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::item::{Item, ItemId, ItemState, Items, Parent, Versions};
use raft_schema::table::quota::QuotaTarget;
use raft_schema::tables::{Reader, TableError};

use super::quota;
use crate::access::Viewer;

/// The state of a count.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct UnreadableUsage {
    pub file_count: u64,
    /// Of all versions.
    pub used_bytes: u64,
    /// Where the count continues. `None` at its start and its end.
    pub next: Option<ItemId>,
    /// The viewer's files so far, readable or not.
    owned_count: u64,
}

/// Continues a count with the next `limit` items of the viewer's tenant.
pub fn count(
    tables: &dyn Reader,
    viewer: &Viewer,
    mut usage: UnreadableUsage,
    limit: usize,
) -> Result<UnreadableUsage, TableError> {
    let (tenant, user) = (viewer.tenant(), viewer.user());
    let owned_max = quota::counted(tables, QuotaTarget::User(tenant, user))?.file_count;
    let start = usage.next.take();
    let (mut owned, mut scanned) = (Vec::new(), 0);
    let mut visit = |(_, id): (_, ItemId), item: Item| {
        if usage.owned_count >= owned_max {
            return ControlFlow::Break(());
        }
        if scanned == limit {
            usage.next = Some(id);
            return ControlFlow::Break(());
        }
        scanned += 1;
        if let ItemId::File(file) = id
            && item.owner == user
            && item.state != ItemState::Purging
        {
            usage.owned_count += 1;
            owned.push((file, (!item.has_own_acl()).then_some((item.share, item.parent))));
        }
        ControlFlow::Continue(())
    };
    match start {
        Some(id) => table::scan_from::<Items>(tables, &(tenant,), &(tenant, id), &mut visit)?,
        None => table::scan::<Items>(tables, &(tenant,), &mut visit)?,
    }
    // One owner's files in one folder have the same permissions, unless they have an ACL.
    let mut by_folder: BTreeMap<(ShareId, Parent), bool> = BTreeMap::new();
    for (file, folder) in owned {
        let is_unreadable = if let Some(known) = folder.and_then(|key| by_folder.get(&key)) {
            *known
        } else {
            let Some(chain) = Chain::of(tables, tenant, ItemId::File(file))? else { continue };
            !viewer.mask(tables, &chain)?.contains(Permission::Read)
        };
        by_folder.extend(folder.map(|key| (key, is_unreadable)));
        if is_unreadable {
            usage.file_count += 1;
            table::scan::<Versions>(tables, &(tenant, file), &mut |_, version| {
                usage.used_bytes += version.size;
                ControlFlow::Continue(())
            })?;
        }
    }
    Ok(usage)
}
