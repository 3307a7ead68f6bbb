//! Pairs the items that have left a share and returned with the copies that they left in it.
//!
//! A copy is what the share held at the move, whatever happened in other shares afterwards. A
//! restore therefore takes the past from the copy, and applies it to the returned original.

use node_base::{ShareId, TenantId, Timestamp};
use raft_schema::table;
use raft_schema::table::change::Changes;
use raft_schema::table::compliance::PastState;
use raft_schema::table::item::{ItemId, ItemState, Items, folder_of};
use raft_schema::table::range::read;
use raft_schema::table::second_stage::{
    CopyOrigins, MovedCopies, RemovalCause, RetainedByAge, RetainedItems,
};
use raft_schema::tables::{Reader, TableError};

use crate::query::{item, second_stage};

/// The moves out of one share after a point in time.
#[derive(Debug, Clone, Copy)]
pub struct Departures {
    tenant: TenantId,
    share: ShareId,
    at: Timestamp,
}

impl Departures {
    /// Returns `None` if the share cannot be retaining a copy from after `at`.
    pub fn since(
        tables: &dyn Reader,
        key @ (tenant, share): (TenantId, ShareId),
        at: Timestamp,
    ) -> Result<Option<Self>, TableError> {
        let newest = read::<RetainedByAge>(tables, &key, None, true, 1)?.pop();
        let has_copies = newest.is_some_and(|(key, ())| key.2 > at)
            && !table::some::<MovedCopies>(tables, &key, 1)?.is_empty();
        Ok(has_copies.then_some(Self { tenant, share, at }))
    }

    /// Returns up to `limit` of the items that have left copies, in order and following `after`.
    pub fn originals(
        self,
        tables: &dyn Reader,
        mut after: Option<ItemId>,
        limit: usize,
    ) -> Result<Vec<ItemId>, TableError> {
        let (prefix, mut ids) = ((self.tenant, self.share), Vec::new());
        while ids.len() < limit {
            let start = after.map(|id| (self.tenant, self.share, id, u64::MAX));
            let rows = read::<MovedCopies>(tables, &prefix, start.as_ref(), false, limit)?;
            let Some((last, _)) = rows.last() else { break };
            after = Some(last.2);
            ids.extend(rows.iter().map(|(key, _)| key.2));
            ids.dedup();
        }
        ids.truncate(limit);
        Ok(ids)
    }

    /// Returns the copy from an item's first departure, if the item is back and the copy is still
    /// retained. A copy that has been restored is an item of its own.
    pub fn copy_of(self, tables: &dyn Reader, id: ItemId) -> Result<Option<ItemId>, TableError> {
        let Self { tenant, share, at } = self;
        if !item::is_in_share(tables, tenant, id, share)? {
            return Ok(None);
        }
        for ((.., number), copy) in table::all::<MovedCopies>(tables, &(tenant, share, id))? {
            if self.retains(tables, copy)? {
                return Ok(second_stage::chain(tables, tenant, id)?.map(|_| copy));
            }
            let change = table::get::<Changes>(tables, &(tenant, share, number))?;
            if change.is_some_and(|change| change.at > at) {
                break;
            }
        }
        Ok(None)
    }

    /// The reverse of [`Self::copy_of`].
    pub fn original_of(
        self,
        tables: &dyn Reader,
        copy: ItemId,
    ) -> Result<Option<ItemId>, TableError> {
        let origin = table::get::<CopyOrigins>(tables, &(self.tenant, copy))?;
        let Some((_, id, _)) = origin else { return Ok(None) };
        Ok((self.copy_of(tables, id)? == Some(copy)).then_some(id))
    }

    /// Returns whether an item is part of the retained copy from one of these moves.
    fn retains(self, tables: &dyn Reader, id: ItemId) -> Result<bool, TableError> {
        let Some(chain) = second_stage::chain(tables, self.tenant, id)? else { return Ok(false) };
        let top = chain.items.iter().find(|(_, item)| item.state == ItemState::Purging);
        let Some((top, _)) = top else { return Ok(false) };
        let row = table::get::<RetainedItems>(tables, &(self.tenant, *top))?;
        Ok(row.is_some_and(|row| row.cause == RemovalCause::Moved && row.removal.at > self.at))
    }

    /// Adds what no change says. An item was where it is now, except that a part which a restore
    /// has taken out of a copy was still in that copy.
    pub(super) fn complete(
        self,
        tables: &dyn Reader,
        id: ItemId,
        mut past: PastState,
    ) -> Result<PastState, TableError> {
        let (key, share) = ((self.tenant, id), (self.tenant, self.share));
        let row = table::get::<Items>(tables, &key)?.filter(|row| row.share == self.share);
        let Some(mut row) = row else { return Ok(past) };
        let is_removed = match row.state {
            ItemState::Live => false,
            ItemState::Trashed(trashed) => trashed.at > self.at,
            ItemState::Purging if !table::has::<RetainedItems>(tables, &key)? => return Ok(past),
            ItemState::Purging => self.retains(tables, id)?,
        };
        if is_removed && let Some((.., number)) = table::get::<CopyOrigins>(tables, &key)? {
            past.was_live = past.was_live.or(Some(true));
            if let Some(folder) = row.parent.map(ItemId::Folder) {
                row.parent = folder_of(second_stage::successor(tables, share, folder, number)?);
            }
        }
        past.location = past.location.or(Some((row.parent, row.name)));
        Ok(past)
    }
}
