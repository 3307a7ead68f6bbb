//! Loads a file or folder together with its ancestors and its share (the root of a folder tree).
//!
//! Paths, inherited permissions and being in the trash are all derived from this chain, so a change
//! to a folder does not have to rewrite its descendants.

use node_base::{NamePolicy, ShareId, TenantId, limits};

use crate::table;
use crate::table::acl::Target;
use crate::table::item::{Item, ItemId, ItemState, Items, Parent, Trashed};
use crate::table::share::{Share, Shares};
use crate::tables::{Reader, TableError};

/// An item and its ancestors.
#[derive(Debug, Clone)]
pub struct Chain {
    pub share_id: ShareId,
    pub share: Share,
    /// The item first, then each parent folder. Empty for the share's root.
    pub items: Vec<(ItemId, Item)>,
}

impl Chain {
    /// Returns `None` if the item, an ancestor or the share is missing or being purged.
    pub fn of(
        tables: &dyn Reader,
        tenant: TenantId,
        item: ItemId,
    ) -> Result<Option<Self>, TableError> {
        let mut items: Vec<(ItemId, Item)> = Vec::new();
        let mut next = Some(item);
        while let Some(id) = next {
            // Writes enforce the depth limit. A read only has to stop on a cycle.
            if items.len() > limits::DEPTH_MAX && items.iter().any(|(below, _)| *below == id) {
                return Err(TableError::Invariant("a folder lies in itself"));
            }
            match table::get::<Items>(tables, &(tenant, id))? {
                Some(row) if row.state != ItemState::Purging => {
                    next = row.parent.map(ItemId::Folder);
                    items.push((id, row));
                }
                _ => return Ok(None),
            }
        }
        let share_id = items[0].1.share;
        Ok(Self::root(tables, tenant, share_id)?.map(|root| Self { items, ..root }))
    }

    /// Returns `None` if the share is missing or being purged.
    pub fn root(
        tables: &dyn Reader,
        tenant: TenantId,
        share_id: ShareId,
    ) -> Result<Option<Self>, TableError> {
        let share = table::get::<Shares>(tables, &(tenant, share_id))?;
        let live = share.filter(|share| !share.purging);
        Ok(live.map(|share| Self { share_id, share, items: Vec::new() }))
    }

    pub fn of_target(
        tables: &dyn Reader,
        tenant: TenantId,
        target: Target,
    ) -> Result<Option<Self>, TableError> {
        match target {
            Target::Share(share) => Self::root(tables, tenant, share),
            Target::Item(item) => Self::of(tables, tenant, item),
        }
    }

    /// Returns the item or share that the chain was loaded for.
    pub fn target(&self) -> Target {
        let item = self.items.first();
        item.map_or(Target::Share(self.share_id), |(id, _)| Target::Item(*id))
    }

    pub fn item(&self) -> Option<&Item> {
        self.items.first().map(|(_, item)| item)
    }

    /// Whether it, a folder above it, or the share is in the trash.
    pub fn is_trashed(&self) -> bool {
        let trashed = |(_, item): &(_, Item)| matches!(item.state, ItemState::Trashed(_));
        self.share.trashed.is_some() || self.items.iter().any(trashed)
    }

    /// Returns the deletion of the item, or else that of the nearest deleted folder above it.
    pub fn deletion(&self) -> Option<Trashed> {
        self.items.iter().find_map(|(_, item)| match item.state {
            ItemState::Trashed(trashed) => Some(trashed),
            ItemState::Live | ItemState::Purging => None,
        })
    }

    #[must_use]
    pub fn parent(&self) -> Self {
        let items = self.items.get(1..).unwrap_or_default().to_vec();
        Self { share_id: self.share_id, share: self.share.clone(), items }
    }
}

pub fn policy(chain: &Chain) -> NamePolicy {
    chain.share.settings.name_policy
}

pub fn parent_of(chain: &Chain) -> Parent {
    match chain.items.first() {
        Some((ItemId::Folder(folder), _)) => Some(*folder),
        _ => None,
    }
}
