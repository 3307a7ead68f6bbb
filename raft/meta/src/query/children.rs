//! Looks up a folder's children by name, and lists them in pages. Pages and totals include only
//! what the viewer (the caller) may read.

pub(super) mod collation;
mod cursor;
mod natural;
mod source;
#[cfg(test)]
mod tests;

use std::ops::ControlFlow;

use node_base::{FolderId, Name, NamePolicy, Permission, ShareId, TenantId};
use raft_schema::chain::Chain;
use raft_schema::outcome::{Invalid, ItemView, Refusal, ResourceKind};
use raft_schema::table::item::{Children, ItemId, ItemState, Items, Parent};

use super::denied::{self, Denied};
use super::item;
use crate::access::{FolderFilter, Viewer};
use raft_schema::table;
pub use raft_schema::table::listing::Sort;
use raft_schema::table::listing::{Backfill, ListingBackfill, Section};
use raft_schema::table::share::Share;
use raft_schema::tables::{Reader, TableError};

pub use natural::OrderCache;
use source::Source;

/// Separates the case-folded name from the exact one in the keys of a case-sensitive share. A
/// portable name has no control characters.
const CASE_SEPARATOR: char = '\u{1}';

/// [`Sort::ClientTime`] reads the row of every child, so a folder with more readable children is
/// sorted by [`Sort::ModifiedAt`] instead.
const CLIENT_TIME_CHILDREN_MAX: u64 = if cfg!(test) { 100 } else { 50_000 };

/// Returns a name's key in [`Children`].
pub fn key(name: &Name, policy: NamePolicy) -> String {
    let folded = String::from(name.key(NamePolicy::Portable));
    match policy {
        NamePolicy::Portable => folded,
        NamePolicy::Any => format!("{folded}{CASE_SEPARATOR}{}", name.as_str()),
    }
}

/// Returns the case-folded name in a key of [`Children`].
pub(crate) fn folded_name(key: &str) -> &str {
    key.split(CASE_SEPARATOR).next().unwrap_or(key)
}

/// Returns a sibling other than `except` whose name collides with `name`. Names from before a
/// change of the share's policy count too, so there may be several.
pub fn find(
    tables: &dyn Reader,
    (tenant, share_id, parent): (TenantId, ShareId, Parent),
    name: &Name,
    share: &Share,
    except: Option<ItemId>,
) -> Result<Option<ItemId>, TableError> {
    let at = |policy| -> Result<Option<ItemId>, TableError> {
        let child = table::get::<Children>(tables, &(tenant, share_id, parent, key(name, policy)))?;
        Ok(child.map(|child| child.item).filter(|item| Some(*item) != except))
    };
    let portable = at(NamePolicy::Portable)?;
    match share.settings.name_policy {
        NamePolicy::Any => {
            if let Some(item) = at(NamePolicy::Any)? {
                return Ok(Some(item));
            }
            let Some(item) = portable else { return Ok(None) };
            let row = table::get::<Items>(tables, &(tenant, item))?;
            Ok(row.filter(|row| row.name == *name).map(|_| item))
        }
        NamePolicy::Portable if portable.is_some() || !share.was_case_sensitive => Ok(portable),
        NamePolicy::Portable => find_case_variant(tables, (tenant, share_id, parent), name, except),
    }
}

/// Finds a name that differs only in case, from when the share was case-sensitive.
fn find_case_variant(
    tables: &dyn Reader,
    (tenant, share, parent): (TenantId, ShareId, Parent),
    name: &Name,
    except: Option<ItemId>,
) -> Result<Option<ItemId>, TableError> {
    let folded = key(name, NamePolicy::Portable);
    let start = format!("{folded}{CASE_SEPARATOR}");
    let mut found = None;
    let from = (tenant, share, parent, start.clone());
    table::scan_from::<Children>(
        tables,
        &(tenant, share, parent),
        &from,
        &mut |key_found, child| {
            let Some(rest) = key_found.3.strip_prefix(&start) else {
                return ControlFlow::Break(());
            };
            let other = Name::new(rest, NamePolicy::Any);
            if Some(child.item) != except
                && other.is_ok_and(|other| key(&other, NamePolicy::Portable) == folded)
            {
                found = Some(child.item);
                return ControlFlow::Break(());
            }
            ControlFlow::Continue(())
        },
    )?;
    Ok(found)
}

/// Whether the listing index holds every item. Until then listings read whole folders.
pub fn is_index_complete(tables: &dyn Reader) -> Result<bool, TableError> {
    Ok(table::get::<ListingBackfill>(tables, &())? == Some(Backfill::Complete))
}

/// Whether the listing index holds all of a tenant's items.
pub(super) fn is_indexed(tables: &dyn Reader, tenant: TenantId) -> Result<bool, TableError> {
    Ok(table::get::<ListingBackfill>(tables, &())?.is_some_and(|it| it.covers_tenant(tenant)))
}

#[derive(Debug, Clone, Copy)]
pub struct Listing {
    pub share: ShareId,
    /// `None` is the share's root.
    pub parent: Parent,
    /// Also list the children that were moved to the trash.
    pub include_deleted: bool,
    pub sort: Sort,
    pub descending: bool,
    pub offset: u64,
    pub limit: u32,
}

#[derive(Debug, Clone, PartialEq)]
pub struct ChildrenPage {
    pub items: Vec<ItemView>,
    /// The folder's path, with `None` for the names that the viewer may not read.
    pub path: Vec<Option<String>>,
    /// The number of children that the viewer may read, on all pages.
    pub total: u64,
    /// Continues after this page; `None` on the last one.
    pub next_cursor: Option<String>,
}

/// Returns the share that a folder is in, without a permission check: [`page_after`] makes it.
///
/// # Errors
/// `NotFound` if there is no such folder.
pub fn share_of(tables: &dyn Reader, viewer: &Viewer, folder: FolderId) -> Result<ShareId, Denied> {
    let row = table::get::<Items>(tables, &(viewer.tenant(), ItemId::Folder(folder)))?;
    Ok(row.ok_or(Refusal::NotFound(ResourceKind::Folder))?.share)
}

/// Like [`page_after`], at `listing.offset`.
pub fn page(
    tables: &dyn Reader,
    viewer: &Viewer,
    listing: &Listing,
) -> Result<ChildrenPage, Denied> {
    page_after(tables, viewer, listing, None)
}

/// Returns a page of the children that the viewer may read. Needs READ on the folder.
///
/// A cursor is a position in the sort order, so it stays valid while the folder changes: a child
/// that keeps its position is listed exactly once. The cost grows with the offset, the limit, the
/// unreadable children skipped and the number of different ACLs, but not with the folder's size.
///
/// # Errors
/// Refused if the viewer may not read the folder, if it is in the trash and `include_deleted` is
/// not set, or if the cursor was not issued for this listing or predates a restore.
pub fn page_after(
    tables: &dyn Reader,
    viewer: &Viewer,
    listing: &Listing,
    cursor: Option<&str>,
) -> Result<ChildrenPage, Denied> {
    read_page(tables, viewer, listing, cursor, None)
}

/// Like [`page_after`], in the order of a file manager: folders come first in both directions, and
/// numbers in names compare by value. The result does not depend on what `cache` holds. Fails as
/// [`page_after`] does.
pub fn natural_page(
    tables: &dyn Reader,
    viewer: &Viewer,
    listing: &Listing,
    cursor: Option<&str>,
    cache: &OrderCache,
) -> Result<ChildrenPage, Denied> {
    read_page(tables, viewer, listing, cursor, Some(cache))
}

fn read_page(
    tables: &dyn Reader,
    viewer: &Viewer,
    listing: &Listing,
    cursor: Option<&str>,
    natural: Option<&OrderCache>,
) -> Result<ChildrenPage, Denied> {
    if cursor.is_some() && listing.offset > 0 {
        let rule = Invalid::Rule("cannot be combined with offset; send only one".to_owned());
        return Err(Refusal::invalid("cursor", rule).into());
    }
    let folder = open(tables, viewer, listing)?;
    let filter = FolderFilter::of(tables, viewer, &folder)?;
    let source = Source { tables, viewer, filter: &filter, folder: folder.target(), listing };
    // A cursor belongs to the order in effect, so it is refused once the folder crosses the limit.
    let listing = &Listing { sort: affordable_sort(&source)?, ..*listing };
    let source = Source { listing, ..source };
    let decode = |text| cursor::decode(tables, viewer, listing, natural.is_some(), text);
    let after = cursor.map(decode).transpose()?;
    let offset = usize::try_from(listing.offset).unwrap_or(usize::MAX);
    let limit = listing.limit as usize;
    // One more than the page holds shows whether another page follows.
    let (positions, total) = if let Some(cache) = natural {
        natural::read(&source, &folder, cache, after, (offset, limit + 1))?
    } else {
        let (mut all, total) = source.read(after.as_ref(), offset.saturating_add(limit + 1))?;
        (all.split_off(offset.min(all.len())), total)
    };
    let shown = &positions[..limit.min(positions.len())];
    let next_cursor = match shown.last() {
        Some(last) if positions.len() > limit => {
            Some(cursor::encode(tables, viewer, listing, natural.is_some(), last)?)
        }
        _ => None,
    };
    let path = item::path(tables, viewer, &folder)?;
    let mut items = Vec::with_capacity(shown.len());
    let mut page_attributes = super::attribute::PageAttributes::default();
    for id in shown.iter().map(|position| position.item) {
        let row = source.item(id)?;
        if viewer.bypasses_acls() && filter.verdict(tables, id, &row)?.is_override(Permission::Read)
        {
            viewer.note_below(folder.target());
        }
        let mut path = path.clone();
        path.push(Some(row.name.as_str().to_owned()));
        let is_deleted = folder.is_trashed() || row.state != ItemState::Live;
        let attributes = page_attributes.get(tables, viewer, id)?;
        items.push(ItemView { id, item: Some(row), path, is_deleted, attributes });
    }
    Ok(ChildrenPage { items, path, total, next_cursor })
}

/// Returns the listing's order, or its substitute in a folder that is too large for it.
fn affordable_sort(source: &Source<'_>) -> Result<Sort, TableError> {
    let Listing { sort, include_deleted, .. } = *source.listing;
    if sort != Sort::ClientTime {
        return Ok(sort);
    }
    let trashed = if include_deleted { source.count(Section::Trashed)? } else { 0 };
    let total = source.count(Section::Live)? + trashed;
    Ok(if total > CLIENT_TIME_CHILDREN_MAX { Sort::ModifiedAt } else { sort })
}

fn open(tables: &dyn Reader, viewer: &Viewer, listing: &Listing) -> Result<Chain, Denied> {
    let folder = match listing.parent {
        None => denied::readable_root(tables, viewer, listing.share)?,
        Some(folder) => denied::readable(tables, viewer, ItemId::Folder(folder))?,
    };
    if folder.share_id != listing.share {
        return Err(Refusal::NotFound(ResourceKind::Folder).into());
    }
    if folder.is_trashed() && !listing.include_deleted {
        return Err(Refusal::Trashed.into());
    }
    Ok(folder)
}
