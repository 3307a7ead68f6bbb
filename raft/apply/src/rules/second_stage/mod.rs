//! The second-stage trash. What a non-admin purges or moves out of a share is *retained*: hidden,
//! but recoverable by the share's admins until the trash period ends.

pub(crate) mod left_trash;
pub(crate) mod lost_access;
pub(crate) mod moved;
pub(crate) mod restore;
pub(crate) mod rewind;
mod split;
#[cfg(test)]
mod tests;
pub(crate) mod usage;
pub(crate) mod version;

use node_base::{Duration, ShareId, TenantId, UserId, feature};
use raft_meta::access;
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::item::{Item, ItemId, ItemState, Items, Purges, Trashed};
use raft_schema::table::second_stage::{
    RecoveryWalks, RemovalCause, RetainedByAge, RetainedItems, RetainedVersions, Retention,
    RetentionWalks,
};
use raft_schema::tables::TableError;

use super::compliance::guard::{self, Expiring};
use super::item::tree::record;
use super::permission::removed;
use super::{Abort, Txn};

type ItemKey = (TenantId, ItemId);

/// Returns whether what the caller removes from this item's share is retained.
pub(crate) fn retains(txn: &Txn<'_>, chain: &Chain) -> Result<bool, Abort> {
    Ok(txn.level()? >= feature::SECOND_STAGE
        && !access::administers_share(txn.reader(), &txn.viewer()?, chain)?)
}

/// Puts an item with the state `Purging` into the second stage. `source` is where it, or its
/// original, was in the tree.
pub(crate) fn retain(
    txn: &mut Txn<'_>,
    id: ItemId,
    source: &Chain,
    cause: RemovalCause,
) -> Result<(), Abort> {
    let author = txn.author()?;
    retain_as(txn, author, id, source, cause)
}

/// Like [`retain`], for an item that the user `by` has removed.
fn retain_as(
    txn: &mut Txn<'_>,
    (tenant, by): (TenantId, UserId),
    id: ItemId,
    source: &Chain,
    cause: RemovalCause,
) -> Result<(), Abort> {
    let share = source.share_id;
    let mut was_restricted = removed::restrict(txn.reader(), tenant, &source.items[1..])?;
    // The folders above a retained source may be gone.
    if let Some((top, _)) = source.items.last().filter(|it| it.1.state == ItemState::Purging) {
        let row = table::get::<RetainedItems>(txn.reader(), &(tenant, *top))?;
        was_restricted |= row.is_some_and(|row| row.was_restricted);
    }
    let row = Retention { removal: Trashed { at: txn.now, by }, cause, was_restricted };
    table::put::<RetainedItems>(txn.tables, &(tenant, id), &row)?;
    table::put::<RetainedByAge>(txn.tables, &(tenant, share, txn.now, id), &())?;
    if let (RemovalCause::Version { file, number, .. }, ItemId::File(holder)) = (cause, id) {
        table::put::<RetainedVersions>(txn.tables, &(tenant, share, file, number), &holder)?;
    }
    lost_access::take(txn, (tenant, id))?;
    usage::start_exempting(txn, (tenant, id), row)
}

fn load(txn: &Txn<'_>, key: ItemKey) -> Result<Item, TableError> {
    let item = table::get::<Items>(txn.reader(), &key)?;
    item.ok_or(TableError::Invariant("a retained item is missing"))
}

/// Deletes the rows that keep an item in the second stage.
fn unlist(txn: &mut Txn<'_>, key @ (tenant, id): ItemKey) -> Result<Retention, TableError> {
    let row = table::get::<RetainedItems>(txn.reader(), &key)?;
    let row = row.ok_or(TableError::Invariant("an item is not retained"))?;
    let share = load(txn, key)?.share;
    if let RemovalCause::Version { file, number, .. } = row.cause {
        table::delete::<RetainedVersions>(txn.tables, &(tenant, share, file, number))?;
    }
    table::delete::<RetainedByAge>(txn.tables, &(tenant, share, row.removal.at, id))?;
    table::delete::<RetentionWalks>(txn.tables, &key)?;
    table::delete::<RecoveryWalks>(txn.tables, &key)?;
    table::delete::<RetainedItems>(txn.tables, &key)?;
    Ok(row)
}

/// Hands a retained item over to garbage collection.
pub(crate) fn destroy(txn: &mut Txn<'_>, key: ItemKey) -> Result<(), TableError> {
    unlist(txn, key)?;
    table::put::<Purges>(txn.tables, &key, &())
}

/// Destroys the share's unprotected items that have been retained for longer than `kept`. Returns
/// the number of rows examined.
pub(crate) fn expire(
    txn: &mut Txn<'_>,
    share: (TenantId, ShareId),
    kept: Duration,
    limit: u32,
) -> Result<u32, Abort> {
    let (old, examined) = guard::expired(txn, share, (Expiring::Retained, kept), limit)?;
    for (id, _) in old {
        destroy(txn, (share.0, id))?;
        record(txn, share.0, "trash.expired", id, Vec::new())?;
    }
    Ok(examined)
}

/// Destroys up to `limit` retained items of a share that is being purged, and returns their number.
pub(crate) fn empty(
    txn: &mut Txn<'_>,
    share: (TenantId, ShareId),
    limit: u32,
) -> Result<u32, Abort> {
    let mut count = 0;
    for (.., id) in table::some::<RetainedByAge>(txn.reader(), &share, limit as usize)? {
        destroy(txn, (share.0, id))?;
        count += 1;
    }
    Ok(count)
}
