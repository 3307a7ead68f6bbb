//! Removal for good: at once for a file, in bounded steps for a folder.
//!
//! The root of what goes is marked, and is gone to every caller at once. What lies below is removed
//! from the leaves up by upkeep, a bounded number of rows a step, whatever the depth: each step
//! walks down from the root again.

use std::vec;

use node_base::{Duration, Permission, ShareId, TenantId};
use raft_meta::query::tree::contents;
use raft_schema::chain::Chain;
use raft_schema::outcome::Refusal;
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::change::Turns;
use raft_schema::table::item::{Item, ItemId, ItemState, Items, Purges};
use raft_schema::table::people::Tenants;
use raft_schema::table::recovery::RemovalCause;
use raft_schema::table::share::Shares;
use raft_schema::tables::{Reader, TableError};

use super::place::{bottom, permitted, record, save, undiscard, unlist};
use super::subtree::Descendants;
use super::sweep::{Sweep, sweep};
use super::{trash, version};
use crate::rules::compliance::guard::{self, Expiring};
use crate::rules::quota::{self, Delta};
use crate::rules::{Step, Stop, feed, people, permission, recovery};

/// Versions of a file that are removed with the command that removes the file.
const AT_ONCE_MAX: usize = 64;

/// Makes the checks of a purge that concern the item itself.
pub(crate) fn plan(step: &mut Step<'_>, id: ItemId) -> Result<Chain, Stop> {
    let chain = permitted(step, id, Permission::Delete)?;
    super::require_revision(step, &chain)?;
    trash::require_not_shared_item(step, &chain)?;
    if chain.item().is_some_and(|item| item.state == ItemState::Live) && chain.is_trashed() {
        return Err(Refusal::Trashed.into());
    }
    Ok(chain)
}

/// Deletes an item permanently, whether or not it is in the trash. Requires DELETE on it and on all
/// its descendants. Unless the caller administers the share, the item is retained.
pub(crate) fn item(step: &mut Step<'_>, id: ItemId, descendants: Descendants) -> Result<(), Stop> {
    if let Some(chain) = recovery::restore::open(step, id, Permission::Delete)? {
        guard::require_purgeable(step, &chain, Descendants::Check)?;
        let (tenant, _) = step.who()?;
        recovery::destroy(step, (tenant, id))?;
        return record(step, tenant, action(id), id, Vec::new());
    }
    execute(step, id, descendants, true)
}

/// Purges a temporary file whose content lives on in another file of the same share.
pub(crate) fn temporary_file(step: &mut Step<'_>, id: ItemId) -> Result<(), Stop> {
    execute(step, id, Descendants::Check, false)
}

fn action(id: ItemId) -> &'static str {
    match id {
        ItemId::Folder(_) => "folder.purged",
        ItemId::File(_) => "file.purged",
    }
}

fn execute(
    step: &mut Step<'_>,
    id: ItemId,
    descendants: Descendants,
    may_retain: bool,
) -> Result<(), Stop> {
    let chain = plan(step, id)?;
    descendants.require(step, &chain, Permission::Delete)?;
    guard::require_purgeable(step, &chain, descendants)?;
    let (tenant, _) = step.who()?;
    let (_, item) = bottom(&chain)?;
    let was_live = item.state == ItemState::Live;
    if was_live {
        crate::rules::lock::release_subtree(step, chain.share_id, id)?;
        let draft = trash::deletion(step.reader(), tenant, id, &item)?;
        feed::append(step, tenant, item.share, draft)?;
    }
    doom(step, tenant, id, item)?;
    record(step, tenant, action(id), id, Vec::new())?;
    if may_retain && recovery::retains(step, &chain)? {
        table::delete::<Purges>(step.tables, &(tenant, id))?;
        return recovery::retain(step, id, &chain, RemovalCause::Purged);
    }
    if matches!(id, ItemId::File(_)) {
        release(step, tenant, id, AT_ONCE_MAX)?;
    }
    Ok(())
}

/// Marks an item as gone, and notes that it and what lies below is to be removed.
pub(crate) fn doom(
    step: &mut Step<'_>,
    tenant: TenantId,
    id: ItemId,
    mut item: Item,
) -> Result<(), Stop> {
    match item.state {
        ItemState::Live => unlist(step, tenant, id, &item)?,
        ItemState::Trashed(trashed) => undiscard(step, tenant, id, &item, trashed)?,
        ItemState::Purging => return Ok(()),
    }
    item.state = ItemState::Purging;
    save(step, tenant, id, &mut item)?;
    Ok(table::put::<Purges>(step.tables, &(tenant, id), &())?)
}

/// How long a share keeps what is in its trash: as its tenant says, or shorter.
pub(crate) fn trash_kept(
    tables: &dyn Reader,
    tenant: TenantId,
    share: ShareId,
) -> Result<Duration, TableError> {
    let row = table::get::<Tenants>(tables, &(tenant,))?;
    let row = row.ok_or(TableError::Invariant("a share's tenant is not there"))?;
    let own = table::get::<Shares>(tables, &(tenant, share))?;
    let own = own.and_then(|share| share.settings.trash_retention_days);
    let days = own.into_iter().fold(row.settings.trash_retention_days, u32::min);
    Ok(Duration::from_secs(u64::from(days) * 24 * 3600))
}

/// Marks for removal what has been in the trash longer than it is kept, at most `limit` items;
/// answers how many.
pub(crate) fn expire_trash(step: &mut Step<'_>, limit: u32) -> Result<u32, Stop> {
    sweep(step, Sweep::Trash, limit, |step, (tenant, share), limit| {
        let kept = trash_kept(step.reader(), tenant, share)?;
        let (old, examined) =
            guard::expired(step, (tenant, share), (Expiring::Trash, kept), limit)?;
        for (id, _) in &old {
            let item = table::get::<Items>(step.reader(), &(tenant, *id))?;
            let item = item.ok_or(TableError::Invariant("a trashed item is not there"))?;
            doom(step, tenant, *id, item)?;
            record(step, tenant, "trash.expired", *id, Vec::new())?;
        }
        Ok(examined
            + recovery::expire(step, (tenant, share), kept, limit.saturating_sub(examined))?)
    })
}

/// Marks for removal what lies in the root of a share that goes for good, trashed or not, at most
/// `limit` items; answers how many.
pub(crate) fn doom_root(
    step: &mut Step<'_>,
    tenant: TenantId,
    share: ShareId,
    limit: u32,
) -> Result<u32, Stop> {
    let ids = contents(step.reader(), tenant, share, None, limit as usize)?;
    let mut doomed = 0;
    for id in ids.into_iter().take(limit as usize) {
        let item = table::get::<Items>(step.reader(), &(tenant, id))?;
        let item = item.ok_or(TableError::Invariant("a listed item is not there"))?;
        doom(step, tenant, id, item)?;
        doomed += 1;
    }
    Ok(doomed + recovery::empty(step, (tenant, share), limit - doomed)?)
}

/// Removes what was marked, at most `limit` rows of items and versions; answers how many.
pub(crate) fn release_purges(step: &mut Step<'_>, limit: u32) -> Result<u32, Stop> {
    let mut left = limit as usize;
    // Once for all: whoever looks for the first one again passes those that were just removed.
    for (tenant, id) in table::some::<Purges>(step.reader(), &(), left)? {
        if left > 0 && table::has::<Purges>(step.reader(), &(tenant, id))? {
            left -= release(step, tenant, id, left)?.min(left);
        }
    }
    Ok(limit - u32::try_from(left).unwrap_or(limit))
}

/// Removes a marked subtree from its leaves up, at most `limit` rows; answers how many.
fn release(
    step: &mut Step<'_>,
    tenant: TenantId,
    root: ItemId,
    limit: usize,
) -> Result<usize, Stop> {
    let mut worked = 0;
    // Each folder is listed once: to find its first child again and again, every removed one before
    // it would be passed.
    let mut path: Vec<(ItemId, Option<vec::IntoIter<ItemId>>)> = vec![(root, None)];
    while let Some((id, inside)) = path.last_mut().filter(|_| worked < limit) {
        let id = *id;
        let item = table::get::<Items>(step.reader(), &(tenant, id))?;
        let item = item.ok_or(TableError::Invariant("an item to be removed is not there"))?;
        if let ItemId::Folder(folder) = id {
            // Each takes a row at least: where there are more, the limit comes before the end.
            let inside = match inside {
                Some(inside) => inside,
                None => {
                    let left = limit - worked;
                    let ids = contents(step.reader(), tenant, item.share, Some(folder), left)?;
                    inside.insert(ids.into_iter())
                }
            };
            if let Some(child) = inside.next() {
                path.push((child, None));
                continue;
            }
        }
        let (rows, is_gone) = remove(step, tenant, id, &item, limit - worked)?;
        worked += rows;
        if is_gone {
            path.pop();
        }
    }
    Ok(worked)
}

/// Removes a folder that is empty, or a file as far as `limit` allows: how many rows, and whether
/// it is gone.
fn remove(
    step: &mut Step<'_>,
    tenant: TenantId,
    id: ItemId,
    item: &Item,
    limit: usize,
) -> Result<(usize, bool), Stop> {
    let target = Target::Item(id);
    let mut forgotten = people::user::forget_favorite(step, tenant, target, limit)?;
    forgotten += crate::rules::comment::forget(step, tenant, id, limit - forgotten)?;
    forgotten += crate::rules::attribute::kept::forget(step, tenant, id, limit - forgotten)?;
    if forgotten == limit {
        return Ok((forgotten, false));
    }
    let limit = limit - forgotten;
    let mut delta = Delta::default();
    let mut rows = forgotten + 1;
    match id {
        ItemId::Folder(_) => delta.folders = -1,
        ItemId::File(file) => {
            let dropped = version::drop_all(step, tenant, file, item, limit, &mut delta)?;
            if dropped == limit {
                recovery::usage::charge(step, (tenant, id), item, delta)?;
                return Ok((forgotten + dropped, false));
            }
            rows += dropped;
            delta.files = -1;
        }
    }
    if raft_meta::query::recovery::is_exempt(step.reader(), tenant, id)? {
        recovery::usage::put_exemption(step, (tenant, id), None)?;
    } else {
        quota::charge(step, tenant, item.share, item.owner, delta)?;
    }
    recovery::moved::unlink(step, (tenant, id))?;
    match item.state {
        ItemState::Live => unlist(step, tenant, id, item)?,
        ItemState::Trashed(trashed) => undiscard(step, tenant, id, item, trashed)?,
        ItemState::Purging => table::delete::<Purges>(step.tables, &(tenant, id))?,
    }
    permission::forget(step, tenant, item.share, target)?;
    table::delete::<Turns>(step.tables, &(tenant, item.share, target))?;
    table::delete_children::<Items>(step.tables, &(tenant, id))?;
    super::index::delete(step, tenant, id)?;
    Ok((rows, true))
}
