//! Reads the positions of a folder's readable children: from the listing index or, until that has
//! been built for the tenant, by sorting the whole folder. Both give the same order. An order
//! that the index does not hold always sorts the folder.

use node_base::Permission;
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::item::{Child, Children, Item, ItemId, Items, TrashedChildren};
use raft_schema::table::listing::{
    ChildGroups, OwnedChildren, Position, Section, Sort, SortedChildren,
};
use raft_schema::tables::{Reader, TableError};

use super::Listing;
use crate::access::{FolderFilter, Viewer};

/// Index rows read at a time: at least enough to get past unreadable children quickly.
const BATCH_MIN: usize = 16;
const BATCH_MAX: usize = 1_024;

/// One listing of one viewer.
pub(super) struct Source<'a> {
    pub(super) tables: &'a dyn Reader,
    pub(super) viewer: &'a Viewer,
    pub(super) filter: &'a FolderFilter<'a>,
    pub(super) folder: Target,
    pub(super) listing: &'a Listing,
}

impl Source<'_> {
    /// Returns the first `count` positions after `after`, and the total of readable children.
    pub(super) fn read(
        &self,
        after: Option<&Position>,
        count: usize,
    ) -> Result<(Vec<Position>, u64), TableError> {
        let is_indexed = Sort::ALL.contains(&self.listing.sort)
            && !self.viewer.has_cutoff()
            && super::is_indexed(self.tables, self.viewer.tenant())?;
        let sections = match self.listing.include_deleted {
            true => &[Section::Live, Section::Trashed][..],
            false => &[Section::Live],
        };
        let (mut positions, mut total) = (Vec::new(), 0);
        for section in sections.iter().copied() {
            // What a guest sees of the trash depends on times that the index does not have.
            if is_indexed && !(section == Section::Trashed && self.viewer.is_guest()) {
                let readable = self.count(section)?;
                total += readable;
                let count = count.min(usize::try_from(readable).unwrap_or(usize::MAX));
                positions.extend(self.scan(section, after, count)?);
            } else {
                let all = self.unindexed(section)?;
                total += all.len() as u64;
                positions.extend(all.into_iter().filter(|position| self.follows(position, after)));
            }
        }
        positions.sort();
        if self.listing.descending {
            positions.reverse();
        }
        positions.truncate(count);
        Ok((positions, total))
    }

    pub(super) fn item(&self, id: ItemId) -> Result<Item, TableError> {
        let row = table::get::<Items>(self.tables, &(self.viewer.tenant(), id))?;
        row.ok_or(TableError::Invariant("a listed item does not exist"))
    }

    fn follows(&self, position: &Position, after: Option<&Position>) -> bool {
        after.is_none_or(|at| if self.listing.descending { position < at } else { position > at })
    }

    /// Counts the readable children, one group of equal ACLs at a time.
    pub(super) fn count(&self, section: Section) -> Result<u64, TableError> {
        let (tenant, mut total) = (self.viewer.tenant(), 0);
        let groups = table::all::<ChildGroups>(self.tables, &(tenant, self.folder, section))?;
        for ((.., digest), group) in groups {
            let owned = || {
                let key = (tenant, self.folder, section, digest, self.viewer.user());
                table::get::<OwnedChildren>(self.tables, &key).map(Option::unwrap_or_default)
            };
            let acl = &group.acl;
            total += match self.filter.may_read_with(self.tables, &acl.entries, acl.inherits)? {
                [true, true] => group.count,
                [false, false] => 0,
                [false, true] => owned()?,
                [true, false] => group.count.saturating_sub(owned()?),
            };
        }
        Ok(total)
    }

    /// Returns the first `count` readable children after `after`, in the listing's direction.
    fn scan(
        &self,
        section: Section,
        after: Option<&Position>,
        count: usize,
    ) -> Result<Vec<Position>, TableError> {
        let (mut found, mut after) = (Vec::new(), after.cloned());
        // A batch starts at `after` itself, hence one more.
        let mut size = count.saturating_add(1).clamp(BATCH_MIN, BATCH_MAX);
        while found.len() < count {
            let batch = self.batch(section, after.as_ref(), size)?;
            let next = batch.get(size - 1).map(|(position, _)| position.clone());
            for (position, own_permissions) in batch {
                let child = Child { item: position.item, own_permissions };
                if found.len() < count
                    && self.follows(&position, after.as_ref())
                    && self.filter.may_read(self.tables, &child)?
                {
                    found.push(position);
                }
            }
            if next.is_none() {
                break;
            }
            (after, size) = (next, (size * 2).min(BATCH_MAX));
        }
        Ok(found)
    }

    /// Returns up to `size` children from `start` on, each with whether it has its own permissions.
    fn batch(
        &self,
        section: Section,
        start: Option<&Position>,
        size: usize,
    ) -> Result<Vec<(Position, bool)>, TableError> {
        let Listing { share, parent, sort, descending, .. } = *self.listing;
        let (tables, tenant) = (self.tables, self.viewer.tenant());
        if (section, sort) == (Section::Live, Sort::Name) {
            let prefix = (tenant, share, parent);
            let start = start.map(|start| (tenant, share, parent, start.name.clone()));
            let rows =
                table::range::read::<Children>(tables, &prefix, start.as_ref(), descending, size)?;
            let rows = rows.into_iter().map(|((.., name), child)| {
                (Position { value: 0, name, item: child.item }, child.own_permissions)
            });
            return Ok(rows.collect());
        }
        let prefix = (tenant, self.folder, section, sort);
        let start = start.map(|start| (tenant, self.folder, section, sort, start.clone()));
        let rows = table::range::read::<SortedChildren>(
            tables,
            &prefix,
            start.as_ref(),
            descending,
            size,
        )?;
        Ok(rows.into_iter().map(|((.., position), own)| (position, own)).collect())
    }

    /// Returns all readable children of a section, in no particular order.
    fn unindexed(&self, section: Section) -> Result<Vec<Position>, TableError> {
        let Listing { share, parent, sort, .. } = *self.listing;
        let prefix = (self.viewer.tenant(), share, parent);
        let mut positions = Vec::new();
        if section == Section::Trashed {
            for ((.., id), ()) in table::all::<TrashedChildren>(self.tables, &prefix)? {
                let row = self.item(id)?;
                if self.filter.mask(self.tables, id, &row)?.contains(Permission::Read) {
                    positions.push(Position::of(sort, id, &row));
                }
            }
            return Ok(positions);
        }
        for ((.., name), child) in table::all::<Children>(self.tables, &prefix)? {
            if self.filter.may_read(self.tables, &child)? {
                positions.push(match sort {
                    Sort::Name => Position { value: 0, name, item: child.item },
                    _ => Position::of(sort, child.item, &self.item(child.item)?),
                });
            }
        }
        Ok(positions)
    }
}
