//! The listing index: the children of each folder in every sort order, and their counts.
//!
//! Every row here is derived from an item's row and its ACL, and needs feature level 2. Live
//! children in name order are not repeated: [`Children`](super::item::Children) holds them.
//!
//! A listing's total counts only what the caller may read. Within one folder that depends on
//! nothing but a child's own ACL and its owner, so children are counted in groups of equal ACL, and
//! a total costs one evaluation per group, however many children the group has.

use node_base::{AceId, NamePolicy, Sha256, TenantId, Timestamp, UserId};
use serde::{Deserialize, Serialize};

use super::acl::{Acls, Entry, Target};
use super::item::{Body, Item, ItemId, ItemState, Items};
use super::key::{KeyReader, Part};
use super::share::Shares;
use super::tables;
use crate::tables::{Reader, TableError};

tables! {
    /// How far the backfill has come. Without a row, no item is indexed.
    ListingBackfill(220, "listing_backfill"): () => Backfill, owner Cluster, tenant_archive Omitted;
    /// The row says whether the child has permissions of its own.
    SortedChildren(221, "sorted_children"): (TenantId, Target, Section, Sort, Position) => bool,
        owner Tenant, tenant_archive Rebuilt, on_item copy BuiltIn, move BuiltIn, restore BuiltIn,
        where child_of Items[0, 1], child_of Shares[0, 1];
    /// The children of a folder, grouped by the digest of their own ACL.
    ChildGroups(222, "child_groups"): (TenantId, Target, Section, Sha256) => ChildGroup,
        owner Tenant, tenant_archive Rebuilt, on_item copy BuiltIn, move BuiltIn, restore BuiltIn,
        where child_of Items[0, 1], child_of Shares[0, 1];
    /// How many children of a group each user owns.
    OwnedChildren(223, "owned_children"): (TenantId, Target, Section, Sha256, UserId) => u64,
        owner Tenant, tenant_archive Rebuilt, on_item copy BuiltIn, move BuiltIn, restore BuiltIn,
        where child_of Items[0, 1], child_of Shares[0, 1];
    /// The group that an item with permissions of its own is counted in.
    ItemGroups(224, "item_groups"): (TenantId, ItemId) => Sha256,
        owner Tenant, tenant_archive Rebuilt, on_item copy BuiltIn, move BuiltIn, restore BuiltIn,
        where child_of Items[0, 1];
}

/// The group of the children that have no entries of their own and inherit.
pub const INHERITING: Sha256 = Sha256([0; 32]);

/// The progress of indexing the items that were stored before the index existed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Backfill {
    /// The items up to and including this key are indexed, and no others.
    UpTo(TenantId, ItemId),
    Complete,
}

impl Backfill {
    /// Whether the index holds this item, so that a write to it has to update the index.
    pub fn covers_item(self, tenant: TenantId, id: ItemId) -> bool {
        match self {
            Self::UpTo(last_tenant, last) => (tenant, id) <= (last_tenant, last),
            Self::Complete => true,
        }
    }

    /// Whether the index holds all of a tenant's items, so that listings may use it.
    pub fn covers_tenant(self, tenant: TenantId) -> bool {
        match self {
            Self::UpTo(last_tenant, _) => tenant < last_tenant,
            Self::Complete => true,
        }
    }
}

/// Which of a folder's children: `include_deleted` merges both sections.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Section {
    Live = 0,
    Trashed = 1,
}

impl Part for Section {
    fn write(&self, bytes: &mut Vec<u8>) {
        bytes.push(*self as u8);
    }

    fn read(reader: &mut KeyReader<'_>) -> Option<Self> {
        let [byte] = reader.array()?;
        [Self::Live, Self::Trashed].into_iter().find(|section| *section as u8 == byte)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Sort {
    Name = 0,
    ModifiedAt = 1,
    /// Folders come before all files.
    Size = 2,
    /// By [`Item::client_time`]. The index does not hold this order.
    ClientTime = 3,
}

impl Sort {
    /// The orders that the index holds.
    pub const ALL: [Self; 3] = [Self::Name, Self::ModifiedAt, Self::Size];

    /// The item's [`Position::value`] in this order.
    pub fn value(self, item: &Item) -> u64 {
        // Flipping the sign bit keeps the order of signed numbers.
        let of_time = |time: Timestamp| (time.millis() ^ i64::MIN).cast_unsigned();
        match (self, &item.body) {
            (Self::Name, _) | (Self::Size, Body::Folder) => 0,
            (Self::Size, Body::File(file)) => file.size.saturating_add(1),
            (Self::ModifiedAt, _) => of_time(item.modified_at),
            (Self::ClientTime, _) => of_time(item.client_time()),
        }
    }
}

impl Part for Sort {
    fn write(&self, bytes: &mut Vec<u8>) {
        bytes.push(*self as u8);
    }

    fn read(reader: &mut KeyReader<'_>) -> Option<Self> {
        let [byte] = reader.array()?;
        Self::ALL.into_iter().find(|sort| *sort as u8 == byte)
    }
}

/// A child's place in one sort order. Positions compare as their bytes do.
///
/// ```text
/// value (8) │ folded name, ended by a NUL │ item (17)
/// ```
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Position {
    /// The time or size; 0 in name order.
    pub value: u64,
    pub name: String,
    pub item: ItemId,
}

impl Position {
    pub fn of(sort: Sort, id: ItemId, item: &Item) -> Self {
        Self { value: sort.value(item), name: item.name.key(NamePolicy::Portable).into(), item: id }
    }
}

impl Part for Position {
    fn write(&self, bytes: &mut Vec<u8>) {
        self.value.write(bytes);
        self.name.write(bytes);
        self.item.write(bytes);
    }

    fn read(reader: &mut KeyReader<'_>) -> Option<Self> {
        Some(Self { value: u64::read(reader)?, name: reader.text()?, item: ItemId::read(reader)? })
    }
}

/// An item's own permissions, without the ids of its entries.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OwnAcl {
    pub entries: Vec<Entry>,
    pub inherits: bool,
}

impl OwnAcl {
    pub fn of(
        tables: &dyn Reader,
        tenant: TenantId,
        id: ItemId,
        item: &Item,
    ) -> Result<Self, TableError> {
        let mut entries = match item.has_own_entries {
            true => super::get::<Acls>(tables, &(tenant, Target::Item(id)))?.unwrap_or_default(),
            false => Vec::new(),
        };
        for entry in &mut entries {
            entry.id = AceId::from(0);
            // Of a grant, only the end decides who may read. A link mark needs its time.
            if !entry.is_link_mark() {
                entry.grant.take_if(|grant| grant.expires_at.is_none());
            }
        }
        Ok(Self { entries, inherits: item.inherits })
    }

    /// The key of the group of children with this ACL.
    pub fn group(&self) -> Result<Sha256, TableError> {
        if self.entries.is_empty() && self.inherits {
            return Ok(INHERITING);
        }
        let bytes = postcard::to_extend(self, Vec::new());
        let bytes = bytes.map_err(|_| TableError::Invariant("an ACL cannot be encoded"))?;
        Ok(node_base::sha256(&bytes))
    }
}

/// The children of one folder that have the same ACL. An empty group has no row.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChildGroup {
    pub count: u64,
    pub acl: OwnAcl,
}

/// Everything that the index records about one item.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IndexEntry {
    /// The parent folder, or the share for a child of its root.
    pub folder: Target,
    pub section: Section,
    pub group: Sha256,
    pub owner: UserId,
    pub positions: Vec<(Sort, Position)>,
}

impl IndexEntry {
    /// Returns `None` for an item that no listing shows.
    pub fn of(id: ItemId, item: &Item, group: Sha256) -> Option<Self> {
        let (section, sorts) = match item.state {
            ItemState::Live => (Section::Live, &[Sort::ModifiedAt, Sort::Size][..]),
            ItemState::Trashed(_) => (Section::Trashed, &Sort::ALL[..]),
            ItemState::Purging => return None,
        };
        let folder = match item.parent {
            Some(folder) => Target::Item(ItemId::Folder(folder)),
            None => Target::Share(item.share),
        };
        let positions = sorts.iter().map(|sort| (*sort, Position::of(*sort, id, item))).collect();
        Some(Self { folder, section, group, owner: item.owner, positions })
    }

    pub fn has_own_permissions(&self) -> bool {
        self.group != INHERITING
    }
}
