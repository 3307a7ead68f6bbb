//! Enforces file locks against other users' changes, and releases them on a move or deletion.

use node_base::plant::{self, Bug};
use node_base::{Permission, ShareId, TenantId};
use raft_meta::access::Viewer;
use raft_meta::query::lock::{self as query, LockKind, ShareLocks};
use raft_schema::chain::Chain;
use raft_schema::table::acl::Target;
use raft_schema::table::item::ItemId;
use raft_schema::table::lock::{FileLock, LockOrigin};
use raft_schema::tables::Reader;

use super::{insert, remove};
use crate::rules::{Abort, Txn};

/// Refuses the use of a permission on the resource if another user's lock forbids it.
///
/// DELETE stands for taking an item from its place, which also changes its folder and the paths of
/// its descendants.
pub(crate) fn require_unlocked(
    txn: &Txn<'_>,
    chain: &Chain,
    permission: Permission,
) -> Result<(), Abort> {
    if !matches!(permission, Permission::Write | Permission::Create | Permission::Delete) {
        return Ok(());
    }
    let (tables, tenant) = (txn.reader(), txn.author()?.0);
    let Some(locks) = ShareLocks::open(tables, tenant, chain.share_id, txn.now)? else {
        return Ok(());
    };
    let viewer = txn.viewer()?;
    require_held(tables, &viewer, &locks.covering(chain)?)?;
    if permission != Permission::Delete || chain.is_trashed() {
        return Ok(());
    }
    require_held(tables, &viewer, &locks.covering(&chain.parent())?)?;
    for lock in locks.below(chain.target())? {
        if query::blocking(&viewer, std::slice::from_ref(&lock)).is_some()
            && let Some(descendant) = Chain::of_target(tables, tenant, lock.target)?
        {
            require_held(tables, &viewer, &locks.covering(&descendant)?)?;
        }
    }
    Ok(())
}

fn require_held(tables: &dyn Reader, viewer: &Viewer, covering: &[FileLock]) -> Result<(), Abort> {
    match query::blocking(viewer, covering).filter(|_| !plant::on(Bug::IgnoreLock)) {
        Some(lock) => Err(query::refusal(tables, viewer, lock)?.into()),
        None => Ok(()),
    }
}

/// Removes the locks on an item and its descendants, before it leaves the share's tree.
pub(crate) fn release_subtree(txn: &mut Txn<'_>, share: ShareId, top: ItemId) -> Result<(), Abort> {
    release_where(txn, share, top, |_| true)
}

/// Removes the WebDAV locks on an item and its descendants, before it is renamed or moved. They
/// belong to a URL (RFC 4918, section 7.6), while other locks follow the item.
pub(crate) fn release_urls(txn: &mut Txn<'_>, share: ShareId, top: ItemId) -> Result<(), Abort> {
    release_where(txn, share, top, |lock| lock.origin == LockOrigin::WebDav)
}

/// Returns the locks on an item that belong to it and not to its URL.
pub(crate) fn following_item(
    txn: &Txn<'_>,
    share: ShareId,
    id: ItemId,
) -> Result<Vec<FileLock>, Abort> {
    let Some(locks) = ShareLocks::open(txn.reader(), txn.author()?.0, share, txn.now)? else {
        return Ok(Vec::new());
    };
    let mut found = locks.on(Target::Item(id))?;
    found.retain(|lock| lock.origin != LockOrigin::WebDav);
    Ok(found)
}

/// Puts back the locks of an item whose deletion was a step of a save.
pub(crate) fn reinstate(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    locks: &[FileLock],
) -> Result<(), Abort> {
    Ok(locks.iter().try_for_each(|lock| insert(txn, tenant, lock))?)
}

fn release_where(
    txn: &mut Txn<'_>,
    share: ShareId,
    top: ItemId,
    ends: fn(&FileLock) -> bool,
) -> Result<(), Abort> {
    let (tenant, top) = (txn.author()?.0, Target::Item(top));
    let Some(locks) = ShareLocks::open(txn.reader(), tenant, share, txn.now)? else {
        return Ok(());
    };
    let locks = locks.of_kind(LockKind::Any);
    let found = [locks.on(top)?, locks.below(top)?].concat();
    for lock in found.iter().filter(|lock| ends(lock)) {
        remove(txn, tenant, lock)?;
    }
    Ok(())
}
