//! Listings in natural order. No table has that order, since every commit would pay for it.
//!
//! A small folder is sorted for each page. A large one is sorted once and cached for all viewers.
//! Each page corrects the cached order by the changes since, and then checks permissions.

use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::sync::{Arc, Mutex, PoisonError};

use node_base::TenantId;
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::change::{Changes, ShareFeeds};
use raft_schema::table::item::{Child, ItemId, ItemState, Items};
use raft_schema::table::listing::{Position, Section, Sort, SortedChildren};
use raft_schema::tables::TableError;

use super::source::Source;
use super::{Listing, collation, is_indexed};
use crate::query::cache::Cache;

/// A folder with fewer readable children is not cached. Tests reach both limits with few items.
const CACHED_CHILDREN_MIN: u64 = if cfg!(test) { 2 } else { 500 };
/// After more changes in its share, a folder is sorted again.
const REPLAYED_CHANGES_MAX: u64 = if cfg!(test) { 12 } else { 2_000 };
const GENERATION_BYTES: usize = 32 << 20;

/// The sorted children of the large folders that this node has listed recently.
#[derive(Debug, Default)]
pub struct OrderCache {
    folders: Cache<(TenantId, Target, Sort), Arc<SortedFolder>, GENERATION_BYTES>,
    /// Held while sorting, so that concurrent requests share the work and the memory.
    sorting: Mutex<()>,
}

impl OrderCache {
    /// Drops the folders that were not listed since the previous call.
    pub fn drop_unused(&self) {
        self.folders.drop_unused();
    }
}

#[derive(Debug)]
struct SortedFolder {
    /// The share's incarnation (changed by a restore from a backup) and the folder's revision. A
    /// restore, or a move to another share, changes children without a row for each in the feed.
    epoch: (u64, u64),
    /// The share's last change that `entries` reflect.
    change: u64,
    entries: Vec<Entry>,
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct SortKey {
    is_file: bool,
    value: u64,
    collated: Box<[u8]>,
    name: Box<str>,
    item: ItemId,
}

/// A child, and whether it may have permissions of its own.
type Entry = (SortKey, bool);

impl SortKey {
    fn new(sort: Sort, Position { value, name, item }: Position) -> Self {
        Self {
            is_file: matches!(item, ItemId::File(_)),
            value: if sort == Sort::Name { 0 } else { value },
            collated: collation::key(&name).into(),
            name: name.into(),
            item,
        }
    }

    fn position(&self) -> Position {
        Position { value: self.value, name: self.name.to_string(), item: self.item }
    }
}

/// The index to read. The keys of the name index depend on the share's name policy.
fn index_of(sort: Sort) -> Sort {
    if sort == Sort::Name { Sort::Size } else { sort }
}

/// Returns `count` positions from `offset` or after `after`, and the total of readable children.
pub(super) fn read(
    source: &Source<'_>,
    folder: &Chain,
    cache: &OrderCache,
    after: Option<Position>,
    (offset, count): (usize, usize),
) -> Result<(Vec<Position>, u64), TableError> {
    let Listing { sort, descending, include_deleted, .. } = *source.listing;
    let after = after.map(|position| SortKey::new(sort, position));
    // Items leave the trash without a row in the feed.
    let may_cache = !include_deleted
        && !source.viewer.has_cutoff()
        && is_indexed(source.tables, source.viewer.tenant())?;
    let total = if may_cache { source.count(Section::Live)? } else { 0 };
    if total < CACHED_CHILDREN_MIN {
        let listing = &Listing { sort: index_of(sort), ..*source.listing };
        let (all, total) = Source { listing, ..*source }.read(None, usize::MAX)?;
        let all: Vec<Entry> = all.into_iter().map(|at| (SortKey::new(sort, at), true)).collect();
        let mut entries: Vec<&Entry> = all.iter().collect();
        entries.sort_unstable();
        let page = arrange(&mut entries, descending, after.as_ref()).iter().skip(offset);
        return Ok((page.take(count).map(|(key, _)| key.position()).collect(), total));
    }
    let sorted = sorted_folder(source, folder, cache)?;
    let (changed, current) = changes_after(source, sorted.change)?;
    let unchanged = sorted.entries.iter().filter(|(key, _)| !changed.contains(&key.item));
    let mut entries = merge(&unchanged.collect::<Vec<_>>(), &current);
    // If every child is readable, those before the offset need no check.
    let unchecked = if entries.len() as u64 == total { offset } else { 0 };
    let (mut to_skip, mut page) = (offset - unchecked, Vec::new());
    for (key, own) in arrange(&mut entries, descending, after.as_ref()).iter().skip(unchecked) {
        if page.len() == count {
            break;
        }
        // What is returned never relies on the cached flag.
        let child = Child { item: key.item, own_permissions: *own || to_skip == 0 };
        if source.filter.may_read(source.tables, &child)? {
            page.extend((to_skip == 0).then(|| key.position()));
            to_skip = to_skip.saturating_sub(1);
        }
    }
    Ok((page, total))
}

/// Puts ascending entries into the listing's direction, and returns those that follow `after`.
fn arrange<'a, 'e>(
    entries: &'a mut [&'e Entry],
    descending: bool,
    after: Option<&SortKey>,
) -> &'a [&'e Entry] {
    if descending {
        let folders = entries.partition_point(|(key, _)| !key.is_file);
        entries[..folders].reverse();
        entries[folders..].reverse();
    }
    let start = entries.partition_point(|(key, _)| match after {
        Some(after) if descending && key.is_file == after.is_file => key >= after,
        Some(after) => key <= after,
        None => false,
    });
    &entries[start..]
}

fn merge<'e>(mut many: &[&'e Entry], few: &'e [Entry]) -> Vec<&'e Entry> {
    let mut merged = Vec::with_capacity(many.len() + few.len());
    for entry in few {
        let before;
        (before, many) = many.split_at(many.partition_point(|other| *other < entry));
        merged.extend_from_slice(before);
        merged.push(entry);
    }
    merged.extend_from_slice(many);
    merged
}

/// Returns all live children as they are in this snapshot, or were a few changes before it.
fn sorted_folder(
    source: &Source<'_>,
    folder: &Chain,
    cache: &OrderCache,
) -> Result<Arc<SortedFolder>, TableError> {
    let (tables, tenant, sort) = (source.tables, source.viewer.tenant(), source.listing.sort);
    let feed = table::get::<ShareFeeds>(tables, &(tenant, folder.share_id))?.unwrap_or_default();
    let epoch = (folder.share.incarnation, folder.item().map_or(0, |item| item.revision));
    let usable = feed.last.saturating_sub(REPLAYED_CHANGES_MAX).max(feed.forgotten)..=feed.last;
    let key = (tenant, source.folder, sort);
    let cached =
        || cache.folders.get(&key).filter(|it| it.epoch == epoch && usable.contains(&it.change));
    if let Some(sorted) = cached() {
        return Ok(sorted);
    }
    let _sorting = cache.sorting.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(sorted) = cached() {
        return Ok(sorted);
    }
    let (mut entries, mut bytes) = (Vec::new(), 0);
    let index = if sort == Sort::ClientTime { Sort::ModifiedAt } else { index_of(sort) };
    let prefix = (tenant, source.folder, Section::Live, index);
    table::scan::<SortedChildren>(tables, &prefix, &mut |(.., position), own| {
        let key = SortKey::new(sort, position);
        bytes += size_of::<Entry>() + key.collated.len() + key.name.len();
        entries.push((key, own));
        ControlFlow::Continue(())
    })?;
    if sort == Sort::ClientTime {
        for (key, _) in entries.iter_mut().filter(|(key, _)| key.is_file) {
            key.value = sort.value(&source.item(key.item)?);
        }
    }
    entries.sort_unstable();
    entries.shrink_to_fit();
    let sorted = Arc::new(SortedFolder { epoch, change: feed.last, entries });
    cache.folders.insert(key, Arc::clone(&sorted), bytes);
    Ok(sorted)
}

/// Returns the children that later changes concern, and the sorted entries of those that remain.
fn changes_after(
    source: &Source<'_>,
    number: u64,
) -> Result<(BTreeSet<ItemId>, Vec<Entry>), TableError> {
    let Listing { share, parent, sort, .. } = *source.listing;
    let (tables, tenant) = (source.tables, source.viewer.tenant());
    let (mut changed, mut entries) = (BTreeSet::new(), Vec::new());
    let from = (tenant, share, number + 1);
    table::scan_from::<Changes>(tables, &(tenant, share), &from, &mut |_, change| {
        if let Target::Item(id) = change.target
            && (change.parent == parent || change.old.is_some_and(|old| old.0 == parent))
        {
            changed.insert(id);
        }
        ControlFlow::Continue(())
    })?;
    for id in changed.iter().copied() {
        if let Some(item) = table::get::<Items>(tables, &(tenant, id))?
            && (item.share, item.parent, item.state) == (share, parent, ItemState::Live)
        {
            entries.push((SortKey::new(sort, Position::of(sort, id, &item)), item.has_own_acl()));
        }
    }
    entries.sort_unstable();
    Ok((changed, entries))
}
