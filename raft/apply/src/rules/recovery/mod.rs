//! The second stage of the trash: what others remove from a share stays there for its admins.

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

use node_base::{Duration, ShareId, TenantId};
use raft_meta::access;
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::item::{Item, ItemId, Items, Purges, Trashed};
use raft_schema::table::recovery::{
    RECOVERY_LEVEL, RecoveryWalks, RemovalCause, RetainedByAge, RetainedItems, RetainedVersions,
    Retention, RetentionWalks,
};
use raft_schema::tables::TableError;

use super::compliance::guard::{self, Expiring};
use super::item::place::record;
use super::permission::removed;
use super::{Step, Stop};

type ItemKey = (TenantId, ItemId);

/// Returns whether what the caller removes from the chain's share is retained.
pub(crate) fn retains(step: &Step<'_>, chain: &Chain) -> Result<bool, Stop> {
    Ok(step.level()? >= RECOVERY_LEVEL
        && !access::administers_share(step.reader(), &step.viewer()?, chain)?)
}

/// Puts an item with the state `Purging` into the second stage. `source` is the chain that it, or
/// its original, had.
pub(crate) fn retain(
    step: &mut Step<'_>,
    id: ItemId,
    source: &Chain,
    cause: RemovalCause,
) -> Result<(), Stop> {
    let ((tenant, by), share) = (step.who()?, source.share_id);
    let was_restricted = removed::restrict(step.reader(), tenant, &source.items[1..])?;
    let row = Retention { removal: Trashed { at: step.now, by }, cause, was_restricted };
    table::put::<RetainedItems>(step.tables, &(tenant, id), &row)?;
    table::put::<RetainedByAge>(step.tables, &(tenant, share, step.now, id), &())?;
    if let (RemovalCause::Version { file, number, .. }, ItemId::File(holder)) = (cause, id) {
        table::put::<RetainedVersions>(step.tables, &(tenant, share, file, number), &holder)?;
    }
    lost_access::take(step, (tenant, id))?;
    usage::start_exempting(step, (tenant, id), row)
}

fn load(step: &Step<'_>, key: ItemKey) -> Result<Item, TableError> {
    let item = table::get::<Items>(step.reader(), &key)?;
    item.ok_or(TableError::Invariant("a retained item is missing"))
}

/// Deletes the rows that keep an item in the second stage.
fn unlist(step: &mut Step<'_>, key @ (tenant, id): ItemKey) -> Result<Retention, TableError> {
    let row = table::get::<RetainedItems>(step.reader(), &key)?;
    let row = row.ok_or(TableError::Invariant("an item is not retained"))?;
    let share = load(step, key)?.share;
    if let RemovalCause::Version { file, number, .. } = row.cause {
        table::delete::<RetainedVersions>(step.tables, &(tenant, share, file, number))?;
    }
    table::delete::<RetainedByAge>(step.tables, &(tenant, share, row.removal.at, id))?;
    table::delete::<RetentionWalks>(step.tables, &key)?;
    table::delete::<RecoveryWalks>(step.tables, &key)?;
    table::delete::<RetainedItems>(step.tables, &key)?;
    Ok(row)
}

/// Hands a retained item over to garbage collection.
pub(crate) fn destroy(step: &mut Step<'_>, key: ItemKey) -> Result<(), TableError> {
    unlist(step, key)?;
    table::put::<Purges>(step.tables, &key, &())
}

/// Destroys the share's unprotected items that have been retained for longer than `kept`. Returns
/// the number of rows examined.
pub(crate) fn expire(
    step: &mut Step<'_>,
    share: (TenantId, ShareId),
    kept: Duration,
    limit: u32,
) -> Result<u32, Stop> {
    let (old, examined) = guard::expired(step, share, (Expiring::Retained, kept), limit)?;
    for (id, _) in old {
        destroy(step, (share.0, id))?;
        record(step, share.0, "trash.expired", id, Vec::new())?;
    }
    Ok(examined)
}

/// Destroys up to `limit` retained items of a share that is being purged, and returns their number.
pub(crate) fn empty(
    step: &mut Step<'_>,
    share: (TenantId, ShareId),
    limit: u32,
) -> Result<u32, Stop> {
    let mut count = 0;
    for (.., id) in table::some::<RetainedByAge>(step.reader(), &share, limit as usize)? {
        destroy(step, (share.0, id))?;
        count += 1;
    }
    Ok(count)
}
