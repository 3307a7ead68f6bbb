//! The folders and files that were shared with a user, who cannot read what contains them.
//!
//! Only ACLs and memberships count here. An administrator's bypass of the ACLs would make every
//! parent readable, and so hide what was shared with the administrator.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use node_base::{Permission, ShareId};
use raft_schema::chain::Chain;
use raft_schema::outcome::ItemView;
use raft_schema::table::acl::{Acls, AclsByTrustee, Effect, Grant, Target, Trustee};
use raft_schema::table::item::{Children, ItemId, Items, TrashByAge};
use raft_schema::table::{self, range};
use raft_schema::tables::{Reader, TableError};

use super::item;
use super::page::{Page, Pager};
use crate::access::{FilterCache, FolderFilter, Verdict, Viewer};

/// Children of one unreadable folder that are examined.
const CHILDREN_MAX: usize = 10_000;

/// Returns the topmost readable items below an unreadable folder or root, by id. Items that a
/// `creator_owner` entry makes readable are found only directly in the folder with that entry.
pub fn list(tables: &dyn Reader, viewer: &Viewer) -> Result<Vec<Chain>, TableError> {
    let (mut found, mut memo) = (BTreeMap::new(), FilterCache::new(viewer));
    for target in named_targets(tables, viewer)? {
        if let Target::Item(id) = target
            && is_in_readable_folder(tables, viewer, &mut memo, id)?
        {
            continue;
        }
        // A row may outlive what it names.
        let chain = Chain::of_target(tables, viewer.tenant(), target)?;
        let Some(chain) = chain.filter(|chain| !chain.is_trashed()) else { continue };
        let candidates = match is_granted(viewer.verdict(tables, &chain)?) {
            true => vec![chain],
            false => readable_children(tables, viewer, &chain)?,
        };
        for chain in candidates {
            if is_topmost(tables, viewer, &chain)? {
                found.insert(chain.target(), chain);
            }
        }
    }
    Ok(found.into_values().collect())
}

/// Returns whether the viewer may READ an item, and no listing of a share or folder leads to it.
pub fn is_topmost(tables: &dyn Reader, viewer: &Viewer, chain: &Chain) -> Result<bool, TableError> {
    if chain.items.is_empty() || chain.is_trashed() || !is_granted(viewer.verdict(tables, chain)?) {
        return Ok(false);
    }
    let mut above = chain.parent();
    loop {
        if is_granted(viewer.verdict(tables, &above)?) {
            return Ok(false);
        }
        // An administrator's listings show all folders, so any readable ancestor leads here.
        if !viewer.bypasses_acls() || above.items.is_empty() {
            return Ok(true);
        }
        above = above.parent();
    }
}

/// Returns who shared an item with the viewer, and when. Of several grants, it is the one that
/// lasts longest. Entries from before feature level 4 record none.
pub fn grant(
    tables: &dyn Reader,
    viewer: &Viewer,
    chain: &Chain,
) -> Result<Option<Grant>, TableError> {
    let trustees: Vec<Trustee> = trustees(viewer).collect();
    for target in [chain.target(), chain.parent().target()] {
        let entries = table::get::<Acls>(tables, &(viewer.tenant(), target))?.unwrap_or_default();
        let entries = entries.iter().filter(|entry| {
            entry.effect == Effect::Allow
                && entry.is_live(viewer.now())
                && trustees.contains(&entry.trustee)
                && !(viewer.is_guest() && entry.trustee == Trustee::Everyone)
                && entry.trustee != Trustee::CreatorOwner
        });
        let grants = entries.filter_map(|entry| entry.grant);
        let longest = grants.max_by_key(|it| (it.expires_at.is_none(), it.expires_at));
        if longest.is_some() {
            return Ok(longest);
        }
    }
    Ok(None)
}

/// Returns a page of the readable trash of the shares whose root the viewer cannot read, newest
/// first.
pub fn trash(
    tables: &dyn Reader,
    viewer: &Viewer,
    offset: u64,
    limit: u32,
) -> Result<Page<ItemView>, TableError> {
    let (tenant, mut memo, mut deleted) = (viewer.tenant(), FilterCache::new(viewer), Vec::new());
    for share in unreadable_shares(tables, viewer)? {
        for (.., at, id) in table::some::<TrashByAge>(tables, &(tenant, share), usize::MAX)? {
            if memo.verdict(tables, id)?.is_some_and(is_granted) {
                deleted.push((at, id));
            }
        }
    }
    deleted.sort_unstable();
    let mut pager = Pager::new(offset, limit);
    deleted.into_iter().rev().for_each(|(_, id)| pager.push(id));
    let Page { items: ids, total } = pager.page();
    let mut items = Vec::with_capacity(ids.len());
    for id in ids {
        if let Some(chain) = Chain::of(tables, tenant, id)? {
            items.push(item::view(tables, viewer, &chain)?);
        }
    }
    Ok(Page { items, total })
}

/// Returns the shares in which an ACL names the viewer.
pub(super) fn named_shares(
    tables: &dyn Reader,
    viewer: &Viewer,
) -> Result<BTreeSet<ShareId>, TableError> {
    let (tenant, mut named) = (viewer.tenant(), BTreeSet::new());
    for target in named_targets(tables, viewer)? {
        named.extend(match target {
            Target::Share(share) => Some(share),
            Target::Item(id) => table::get::<Items>(tables, &(tenant, id))?.map(|row| row.share),
        });
    }
    Ok(named)
}

/// Returns those of the [`named_shares`] whose root the viewer may not READ.
fn unreadable_shares(tables: &dyn Reader, viewer: &Viewer) -> Result<Vec<ShareId>, TableError> {
    let (tenant, mut unreadable) = (viewer.tenant(), Vec::new());
    for share in named_shares(tables, viewer)? {
        if let Some(root) = Chain::root(tables, tenant, share)?
            && !root.is_trashed()
            && !is_granted(viewer.verdict(tables, &root)?)
        {
            unreadable.push(share);
        }
    }
    Ok(unreadable)
}

pub(super) fn is_granted(verdict: Verdict) -> bool {
    (verdict.listed & verdict.cap).contains(Permission::Read)
}

fn trustees(viewer: &Viewer) -> impl Iterator<Item = Trustee> {
    viewer.principals().map(Trustee::from).chain([Trustee::Everyone, Trustee::CreatorOwner])
}

/// Only an item with its own ACL, or a token's root, can be readable in an unreadable folder.
fn named_targets(tables: &dyn Reader, viewer: &Viewer) -> Result<BTreeSet<Target>, TableError> {
    let mut named: BTreeSet<Target> = viewer.root_item().map(Target::Item).into_iter().collect();
    for trustee in trustees(viewer) {
        table::scan::<AclsByTrustee>(
            tables,
            &(viewer.tenant(), trustee),
            &mut |(_, _, target), ()| {
                named.insert(target);
                ControlFlow::Continue(())
            },
        )?;
    }
    Ok(named)
}

/// Rules out, without reading its ancestors, an item that is readable in a readable folder. A share
/// whose ACLs were imported has many of those.
fn is_in_readable_folder(
    tables: &dyn Reader,
    viewer: &Viewer,
    memo: &mut FilterCache<'_>,
    id: ItemId,
) -> Result<bool, TableError> {
    let parent = table::get_part::<Items, _>(tables, &(viewer.tenant(), id), |row| row.parent)?;
    let Some(parent) = parent.flatten() else { return Ok(false) };
    Ok(memo.verdict(tables, ItemId::Folder(parent))?.is_some_and(is_granted)
        && memo.verdict(tables, id)?.is_some_and(is_granted))
}

fn readable_children(
    tables: &dyn Reader,
    viewer: &Viewer,
    folder: &Chain,
) -> Result<Vec<Chain>, TableError> {
    let parent = match folder.target() {
        Target::Share(_) => None,
        Target::Item(ItemId::Folder(id)) => Some(id),
        Target::Item(ItemId::File(_)) => return Ok(Vec::new()),
    };
    let (tenant, filter) = (viewer.tenant(), FolderFilter::of(tables, viewer, folder)?);
    // A child that only its own ACL opens is a named target itself.
    if !filter.inherited_masks().iter().any(|mask| mask.contains(Permission::Read)) {
        return Ok(Vec::new());
    }
    let (prefix, mut readable) = ((tenant, folder.share_id, parent), Vec::new());
    for (_, child) in range::read::<Children>(tables, &prefix, None, false, CHILDREN_MAX)? {
        if filter.may_read(tables, &child)?
            && let Some(row) = table::get::<Items>(tables, &(tenant, child.item))?
            && is_granted(filter.verdict(tables, child.item, &row)?)
        {
            let mut chain = folder.clone();
            chain.items.insert(0, (child.item, row));
            readable.push(chain);
        }
    }
    Ok(readable)
}
