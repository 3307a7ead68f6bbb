//! The size of a folder as one viewer sees it: what the viewer finds by opening every subfolder.
//!
//! A query counts a bounded number of rows, and caches its sums, finished or not. A sum is used
//! only if nothing below its folder has changed, ACLs included, and if the permissions that the
//! folder passes down are the same. Those are evaluated by every query.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use node_base::{FolderId, Permission, ShareId, TenantId};
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::change::ShareFeeds;
use raft_schema::table::dav::FolderStamps;
use raft_schema::table::item::{Child, Children, Item, ItemId, ItemState, Items, Parent};
use raft_schema::table::listing::{Position, Section, Sort, SortedChildren};
use raft_schema::tables::{Reader, TableError};

use super::cache::Cache;
use super::children;
use crate::access::{FolderFilter, Viewer};

/// A child that needs lookups costs as much as this many rows of a scan.
const LOOKUP_ROWS: u64 = 8;
/// A folder with fewer rows is not cached. Each requested folder may use as many beyond the query's
/// row limit (its budget).
const SMALL_ROWS: u64 = if cfg!(test) { 1 } else { 16 };
const BATCH_ROWS: u64 = if cfg!(test) { 2 } else { 256 };
const GENERATION_ENTRIES: usize = 30_000;

/// The totals at any depth below a folder, without old versions and the trash.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct FolderSize {
    pub bytes: u64,
    pub files: u64,
    pub folders: u64,
}

/// Sizes by folder or share. `None` where the count is not finished.
pub type FolderSizes = BTreeMap<Target, Option<FolderSize>>;

/// The last part is a [`FolderFilter::fingerprint`]. A sum without one met no ACL, and serves all
/// viewers who inherit READ in the folder.
type CacheKey = (TenantId, Target, Option<[u8; 32]>);

/// The sums that this node has used recently.
#[derive(Debug, Default)]
pub struct SizeCache(Cache<CacheKey, (Version, Tally), GENERATION_ENTRIES>);

impl SizeCache {
    /// Drops the sums that were not used since the previous call.
    pub fn drop_unused(&self) {
        self.0.drop_unused();
    }
}

/// Changes with anything below a folder.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Version {
    incarnation: u64,
    is_indexed: bool,
    /// The folder's own. A restore, or a move to another share, leaves its stamp unchanged.
    revision: u64,
    /// The last change below the folder or, where that may be unrecorded, the share's last change.
    stamp: u64,
}

/// The progress of counting one folder.
#[derive(Debug, Clone, Default)]
struct Tally {
    size: FolderSize,
    /// The cost of counting this much without a cache.
    rows: u64,
    has_acls: bool,
    /// The first child that is not counted. `None` at the end.
    next: Option<Box<Position>>,
}

impl Tally {
    fn add(&mut self, other: &Self) {
        self.size.bytes = self.size.bytes.saturating_add(other.size.bytes);
        self.size.files += other.size.files;
        self.size.folders += other.size.folders;
        self.rows += other.rows;
        self.has_acls |= other.has_acls;
    }
}

/// Returns the sizes of those folders and shares that are readable and not in the trash. Counts
/// about `budget` rows; the next call continues from there.
pub fn of_folders(
    tables: &dyn Reader,
    viewer: &Viewer,
    folders: &[Target],
    cache: &SizeCache,
    mut budget: u64,
) -> Result<FolderSizes, TableError> {
    let (tenant, mut sizes) = (viewer.tenant(), FolderSizes::new());
    let mut origins = BTreeMap::new();
    for target in folders.iter().copied() {
        let (folder, above) = match target {
            Target::Share(_) => (None, target),
            Target::Item(item @ ItemId::Folder(id)) => {
                let row = table::get::<Items>(tables, &(tenant, item))?;
                let Some(row) = row.filter(|row| row.state == ItemState::Live) else { continue };
                let above = target_of(row.share, row.parent);
                (Some((id, row)), above)
            }
            Target::Item(ItemId::File(_)) => continue,
        };
        let origin = match origins.entry(above) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(slot) => slot.insert(Origin::read(tables, viewer, above)?),
        };
        let Some(Origin { chain, filter, root }) = origin else { continue };
        let folder = folder.as_ref().map(|(id, row)| (*id, row));
        let (verdict, filter) = match folder {
            Some((id, row)) => {
                (filter.verdict(tables, ItemId::Folder(id), row)?, filter.descend(tables, id, row)?)
            }
            None => (viewer.verdict(tables, chain)?, filter.clone()),
        };
        if !verdict.mask().contains(Permission::Read) {
            continue;
        }
        if verdict.is_override(Permission::Read) {
            viewer.note_below(above);
        }
        budget = budget.max(SMALL_ROWS);
        let (share, root) = (chain.share_id, *root);
        let mut counter = Counter { tables, cache, tenant, share, root, budget };
        sizes.insert(target, counter.count_folder(folder, &filter)?.map(|tally| tally.size));
        budget = counter.budget;
    }
    Ok(sizes)
}

fn target_of(share: ShareId, folder: Parent) -> Target {
    folder.map_or(Target::Share(share), |id| Target::Item(ItemId::Folder(id)))
}

/// A requested root, or the parent of requested folders. Siblings share it.
struct Origin<'a> {
    chain: Chain,
    filter: FolderFilter<'a>,
    /// The version of the share's root.
    root: Version,
}

impl<'a> Origin<'a> {
    fn read(
        tables: &dyn Reader,
        viewer: &'a Viewer,
        at: Target,
    ) -> Result<Option<Self>, TableError> {
        let tenant = viewer.tenant();
        let chain = Chain::of_target(tables, tenant, at)?;
        let Some(chain) = chain.filter(|chain| !chain.is_trashed()) else { return Ok(None) };
        let feed = table::get::<ShareFeeds>(tables, &(tenant, chain.share_id))?.unwrap_or_default();
        let root = Version {
            incarnation: chain.share.incarnation,
            is_indexed: children::is_indexed(tables, tenant)?,
            revision: 0,
            stamp: feed.last,
        };
        Ok(Some(Self { filter: FolderFilter::of(tables, viewer, &chain)?, chain, root }))
    }
}

struct Counter<'a> {
    tables: &'a dyn Reader,
    cache: &'a SizeCache,
    tenant: TenantId,
    share: ShareId,
    root: Version,
    budget: u64,
}

impl Counter<'_> {
    /// Counts a folder or the root. Returns `None` if the budget runs out.
    fn count_folder(
        &mut self,
        folder: Option<(FolderId, &Item)>,
        filter: &FolderFilter<'_>,
    ) -> Result<Option<Tally>, TableError> {
        let (parent, version) = (folder.map(|(id, _)| id), self.version(folder)?);
        let inherits_read = !filter.has_cutoff()
            && filter.inherited_masks().map(|mask| mask.contains(Permission::Read)) == [true; 2];
        let shared = (self.tenant, target_of(self.share, parent), None);
        let private = (shared.0, shared.1, Some(filter.fingerprint(self.tables)?));
        let cached = |key| self.cache.0.get(key).filter(|(of, _)| *of == version);
        let known = cached(&private).or_else(|| cached(&shared).filter(|_| inherits_read));
        let mut tally = match known {
            Some((_, tally)) if tally.next.is_none() => return Ok(Some(tally)),
            Some((_, tally)) => tally,
            None => Tally::default(),
        };
        'batches: loop {
            let size = usize::try_from(self.budget.min(BATCH_ROWS)).unwrap_or(0);
            let mut batch = self.read_children(parent, tally.next.take(), size + 1)?;
            let next = if batch.len() > size { batch.pop() } else { None };
            for (position, has_acl) in batch {
                let Some(child) = self.count_child(filter, inherits_read, &position, has_acl)?
                else {
                    tally.next = Some(Box::new(position));
                    break 'batches;
                };
                tally.add(&child);
            }
            tally.next = next.map(|(position, _)| Box::new(position));
            if tally.next.is_none() || self.budget == 0 {
                break;
            }
        }
        if tally.rows >= SMALL_ROWS || tally.next.is_some() {
            let key = if inherits_read && !tally.has_acls { shared } else { private };
            self.cache.0.insert(key, (version, tally.clone()), 1);
        }
        Ok(tally.next.is_none().then_some(tally))
    }

    /// A child is charged when it is finished, so every query makes progress at any depth.
    fn count_child(
        &mut self,
        filter: &FolderFilter<'_>,
        inherits_read: bool,
        position: &Position,
        has_acl: bool,
    ) -> Result<Option<Tally>, TableError> {
        if self.budget == 0 {
            return Ok(None);
        }
        let child = Child { item: position.item, own_permissions: has_acl };
        let is_plain = inherits_read && !has_acl;
        let is_scanned = is_plain && self.root.is_indexed && matches!(child.item, ItemId::File(_));
        let rows = if is_scanned { 1 } else { LOOKUP_ROWS };
        let mut tally = Tally { rows, has_acls: has_acl, ..Tally::default() };
        if is_plain || filter.may_read(self.tables, &child)? {
            if let ItemId::Folder(id) = child.item {
                let item = self.item(child.item)?;
                let filter = filter.descend(self.tables, id, &item)?;
                let Some(below) = self.count_folder(Some((id, &item)), &filter)? else {
                    return Ok(None);
                };
                tally.size.folders = 1;
                tally.add(&below);
            } else {
                // The index stores the size plus one, to put folders first.
                (tally.size.files, tally.size.bytes) = (1, position.value.saturating_sub(1));
            }
        }
        self.budget = self.budget.saturating_sub(rows);
        Ok(Some(tally))
    }

    /// Returns live children from `start` on, each with whether it has its own ACL.
    fn read_children(
        &self,
        parent: Parent,
        start: Option<Box<Position>>,
        limit: usize,
    ) -> Result<Vec<(Position, bool)>, TableError> {
        let Self { tables, tenant, share, .. } = *self;
        if self.root.is_indexed {
            let prefix = (tenant, target_of(share, parent), Section::Live, Sort::Size);
            let start = start.map(|start| (tenant, prefix.1, prefix.2, prefix.3, *start));
            let rows = table::range::read::<SortedChildren>(
                tables,
                &prefix,
                start.as_ref(),
                false,
                limit,
            )?;
            return Ok(rows.into_iter().map(|((.., position), own)| (position, own)).collect());
        }
        let prefix = (tenant, share, parent);
        let start = start.map(|start| (tenant, share, parent, start.name));
        let rows = table::range::read::<Children>(tables, &prefix, start.as_ref(), false, limit)?;
        let children = rows.into_iter().map(|((.., name), Child { item, own_permissions })| {
            let value = Sort::Size.value(&self.item(item)?);
            Ok((Position { value, name, item }, own_permissions))
        });
        children.collect()
    }

    fn version(&self, folder: Option<(FolderId, &Item)>) -> Result<Version, TableError> {
        let Some((id, item)) = folder else { return Ok(self.root) };
        let mut version = Version { revision: item.revision, ..self.root };
        // The index and the stamps need the same feature level.
        if version.is_indexed {
            let stamp = table::get::<FolderStamps>(self.tables, &(self.tenant, id))?;
            version.stamp = stamp.unwrap_or_default().index;
        }
        Ok(version)
    }

    fn item(&self, id: ItemId) -> Result<Item, TableError> {
        let row = table::get::<Items>(self.tables, &(self.tenant, id))?;
        row.ok_or(TableError::Invariant("a listed item does not exist"))
    }
}
