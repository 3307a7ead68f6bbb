//! Records the ACL grants and public links that an item loses when it is recovered, so that an
//! admin can share it again. Items are recovered from the second-stage trash, which *retains* what
//! was purged or moved out of a share.

use std::collections::BTreeSet;

use node_base::{JobId, Timestamp};
use raft_meta::query::link::LinkState;
use raft_schema::table;
use raft_schema::table::acl::{Acls, Effect, Entry, Target};
use raft_schema::table::item::ItemId;
use raft_schema::table::link::LinksByTarget;
use raft_schema::table::second_stage::{
    AccessHolder, AccessLosses, ItemAccessLosses, JobAccessLosses,
};
use raft_schema::tables::TableError;

use super::{ItemKey, load};
use crate::rules::Txn;

/// Further losses are only counted.
const LISTED_MAX: usize = 100;

/// Returns an item's own ACL entries that give access now, except references to share memberships.
pub(super) fn grants(txn: &Txn<'_>, (tenant, id): ItemKey) -> Result<Vec<Entry>, TableError> {
    let mut entries =
        table::get::<Acls>(txn.reader(), &(tenant, Target::Item(id)))?.unwrap_or_default();
    entries
        .retain(|it| it.effect == Effect::Allow && it.membership.is_none() && it.is_live(txn.now));
    Ok(entries)
}

/// Returns the holders of the grants in `before` that an item no longer has in full.
pub(super) fn missing_grants(
    txn: &Txn<'_>,
    key: ItemKey,
    before: &[Entry],
) -> Result<BTreeSet<AccessHolder>, TableError> {
    let after = grants(txn, key)?;
    let is_missing = |old: &&Entry| {
        let own = after.iter().filter(|new| new.trustee == old.trustee);
        !own.fold(old.permissions, |left, new| left & !new.permissions).is_empty()
    };
    Ok(before.iter().filter(is_missing).map(|old| AccessHolder::Trustee(old.trustee)).collect())
}

/// Returns the links that an item had when it was removed, unless they have run out since.
pub(super) fn links(
    txn: &Txn<'_>,
    (tenant, item): ItemKey,
    removed_at: Timestamp,
) -> Result<BTreeSet<AccessHolder>, TableError> {
    let (tables, mut found) = (txn.reader(), BTreeSet::new());
    for (.., id) in table::some::<LinksByTarget>(tables, &(tenant, Target::Item(item)), usize::MAX)?
    {
        if let Some(state) = LinkState::read(tables, txn.now, (tenant, id))?
            && state.link.created_at <= removed_at
            && state.link.revoked_at.is_none_or(|at| at >= removed_at)
            && state.expires_at.is_none_or(|at| at > txn.now)
            && !state.is_used_up()
        {
            found.insert(AccessHolder::Link(id));
        }
    }
    Ok(found)
}

fn losses(id: ItemId, holders: BTreeSet<AccessHolder>) -> AccessLosses {
    let total = holders.len() as u64;
    AccessLosses { listed: holders.into_iter().map(|holder| (id, holder)).collect(), total }
}

fn sum(mut row: AccessLosses, more: AccessLosses) -> AccessLosses {
    row.listed.extend(more.listed);
    row.listed.truncate(LISTED_MAX);
    row.total += more.total;
    row
}

/// Records what an item has lost, under the `top` of its retained subtree.
pub(super) fn note(
    txn: &mut Txn<'_>,
    top: ItemKey,
    id: ItemId,
    holders: BTreeSet<AccessHolder>,
) -> Result<(), TableError> {
    if holders.is_empty() {
        return Ok(());
    }
    let row = (load(txn, top)?.share, sum(take(txn, top)?, losses(id, holders)));
    table::put::<ItemAccessLosses>(txn.tables, &top, &row)
}

/// Deletes and returns what is recorded under an item.
pub(crate) fn take(txn: &mut Txn<'_>, key: ItemKey) -> Result<AccessLosses, TableError> {
    // The first lookup is cached for a tenant without such records.
    if !table::some::<ItemAccessLosses>(txn.reader(), &(key.0,), 1)?.is_empty()
        && let Some((_, row)) = table::get::<ItemAccessLosses>(txn.reader(), &key)?
    {
        table::delete::<ItemAccessLosses>(txn.tables, &key)?;
        return Ok(row);
    }
    Ok(AccessLosses::default())
}

pub(super) fn add_to_job(
    txn: &mut Txn<'_>,
    job: JobId,
    more: AccessLosses,
) -> Result<(), TableError> {
    if more.total == 0 {
        return Ok(());
    }
    let row = table::get::<JobAccessLosses>(txn.reader(), &(job,))?.unwrap_or_default();
    table::put::<JobAccessLosses>(txn.tables, &(job,), &sum(row, more))
}

/// Records the grants that a returned item has lost since it left its copy.
pub(crate) fn note_returned(
    txn: &mut Txn<'_>,
    job: JobId,
    key: ItemKey,
    copy: ItemId,
) -> Result<(), TableError> {
    let mut holders = missing_grants(txn, key, &grants(txn, (key.0, copy))?)?;
    // An item that was purged after its return has been examined once already.
    let known = table::get::<JobAccessLosses>(txn.reader(), &(job,))?.unwrap_or_default();
    holders.retain(|holder| !known.listed.contains(&(key.1, *holder)));
    add_to_job(txn, job, losses(key.1, holders))
}
