//! Exempts *retained* items (removed, but recoverable by the share's admins) from quotas.
//!
//! Content older than the trash period needs no bound: all of it once fitted the quotas together.
//! Newer content uses an allowance of the user who removed it. Beyond that, a file that this user
//! alone wrote is destroyed, and any other keeps counting. So no user can evict another's work.

use node_base::{ShareId, TenantId, UserId};
use raft_meta::access::{Viewer, administers_share};
use raft_meta::query;
use raft_meta::query::compliance::coverage::Coverage;
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::item::{Item, ItemId, ItemState, Versions};
use raft_schema::table::quota::QuotaTarget;
use raft_schema::table::second_stage::{
    ExemptItems, Exemption, RemovalCause, RetainedItems, Retention, RetentionWalks, UsedAllowances,
};
use raft_schema::tables::TableError;

use super::{ItemKey, destroy, load};
use crate::rules::compliance::guard;
use crate::rules::item::purge;
use crate::rules::item::tree::record;
use crate::rules::job::walk;
use crate::rules::permission::owner;
use crate::rules::quota::{self, Delta};
use crate::rules::{Abort, Txn};

/// The allowance of a user who has no quota.
const DEFAULT_ALLOWANCE: u64 = 10 << 30;
/// What a version uses of an allowance at least, for its metadata.
const VERSION_BYTES_MIN: u64 = 4 << 10;
/// The smallest allowance, whatever the quotas are.
const ALLOWANCE_MIN: u64 = 1 << 20;

/// Like [`quota::charge`], for an item that may be exempt.
pub(crate) fn charge(
    txn: &mut Txn<'_>,
    (tenant, id): ItemKey,
    item: &Item,
    delta: Delta,
) -> Result<(), Abort> {
    if query::second_stage::is_exempt(txn.reader(), tenant, id)? {
        return Ok(());
    }
    quota::charge(txn, tenant, item.share, item.owner, delta)
}

/// Replaces an item's exemption without a change to the quotas. Returns whether it had one.
pub(crate) fn put_exemption(
    txn: &mut Txn<'_>,
    key: ItemKey,
    new: Option<Exemption>,
) -> Result<bool, TableError> {
    let old = table::get::<ExemptItems>(txn.reader(), &key)?;
    match new {
        Some(new) => table::put::<ExemptItems>(txn.tables, &key, &new)?,
        None if old.is_some() => table::delete::<ExemptItems>(txn.tables, &key)?,
        None => {}
    }
    for (row, is_added) in [(old, false), (new, true)] {
        let Some(Exemption { user, bytes: bytes @ 1.. }) = row else { continue };
        let used = table::get::<UsedAllowances>(txn.reader(), &(key.0, user))?.unwrap_or(0);
        match if is_added { used.saturating_add(bytes) } else { used.saturating_sub(bytes) } {
            0 => table::delete::<UsedAllowances>(txn.tables, &(key.0, user))?,
            used => table::put::<UsedAllowances>(txn.tables, &(key.0, user), &used)?,
        }
    }
    Ok(old.is_some())
}

/// Exempts an item or charges it again. No quota refuses that: filling one must not block an undo.
pub(super) fn set_exemption(
    txn: &mut Txn<'_>,
    key: ItemKey,
    item: &Item,
    new: Option<Exemption>,
) -> Result<(), Abort> {
    if put_exemption(txn, key, new)? == new.is_some() {
        return Ok(());
    }
    let delta = owner::item_usage(txn.reader(), key.0, key.1, item)?;
    let delta = if new.is_some() { delta.negated() } else { delta };
    quota::charge_unchecked(txn, (key.0, item.share), item.owner, delta)
}

/// Exempts the top of a retained subtree, and queues its descendants.
pub(super) fn start_exempting(
    txn: &mut Txn<'_>,
    key: ItemKey,
    retention: Retention,
) -> Result<(), Abort> {
    let mut frames = Vec::new();
    walk::descend(&mut frames, key.1, None);
    if !frames.is_empty() {
        table::put::<RetentionWalks>(txn.tables, &key, &frames)?;
    }
    exempt(txn, key, load(txn, key)?, retention).map(drop)
}

/// Exempts the next queued items, about `limit` rows, and returns the number of rows.
pub(crate) fn continue_exempting(txn: &mut Txn<'_>, limit: u32) -> Result<u32, Abort> {
    let mut worked = 0;
    let queue =
        table::range::read::<RetentionWalks>(txn.reader(), &(), None, false, limit as usize);
    for (key @ (tenant, _), mut frames) in queue? {
        if worked >= limit {
            break;
        }
        let row = table::get::<RetainedItems>(txn.reader(), &key)?;
        let retention = row.ok_or(TableError::Invariant("an item is not retained"))?;
        let share = (tenant, load(txn, key)?.share);
        while worked < limit
            && let Some((id, item)) = walk::next(txn.reader(), share, &mut frames)?
        {
            walk::descend(&mut frames, id, None);
            worked += exempt(txn, (tenant, id), item, retention)?;
        }
        if frames.is_empty() {
            table::delete::<RetentionWalks>(txn.tables, &key)?;
            worked += 1;
        } else {
            table::put::<RetentionWalks>(txn.tables, &key, &frames)?;
        }
    }
    Ok(worked)
}

/// Applies the bound to one item of a retained subtree, and returns the number of its rows.
fn exempt(
    txn: &mut Txn<'_>,
    key @ (tenant, id): ItemKey,
    item: Item,
    retention: Retention,
) -> Result<u32, Abort> {
    let user = retention.removal.by;
    let (mut bytes, mut is_own, mut rows) = (0_u64, true, 1);
    if let ItemId::File(file) = id {
        let kept = raft_meta::query::trash::period(txn.reader(), tenant, item.share)?;
        for (_, version) in table::all::<Versions>(txn.reader(), &(tenant, file))? {
            let is_recent = txn.now.since(version.created_at) <= kept;
            if is_recent {
                bytes = bytes.saturating_add(version.size.max(VERSION_BYTES_MIN));
            }
            (is_own, rows) = (is_own && is_recent && version.created_by == user, rows + 1);
        }
    }
    let mut allowance = allowance(txn, (tenant, item.share), user)?;
    // What was only moved takes no space, so reorganizing a team's files must not count twice.
    if retention.cause == RemovalCause::Moved && !is_own {
        let stored = query::quota::counted(txn.reader(), QuotaTarget::Tenant(tenant))?;
        allowance = allowance.saturating_add(stored.used_bytes);
    }
    let used = table::get::<UsedAllowances>(txn.reader(), &(tenant, user))?.unwrap_or(0);
    if bytes <= allowance.saturating_sub(used) {
        set_exemption(txn, key, &item, Some(Exemption { user, bytes }))?;
    } else if is_own && may_destroy(txn, key, &item, user)? {
        set_exemption(txn, key, &item, Some(Exemption { user, bytes: 0 }))?;
        record(txn, tenant, "trash.allowance_exceeded", id, vec![("user_id", user.to_string())])?;
        match item.state {
            ItemState::Purging => destroy(txn, key)?,
            ItemState::Live | ItemState::Trashed(_) => purge::enqueue(txn, tenant, id, item)?,
        }
    } else {
        set_exemption(txn, key, &item, None)?;
    }
    Ok(rows)
}

/// What a share's admin removes is retained only if a token or a move did it, and the admin can
/// still purge it.
fn may_destroy(
    txn: &Txn<'_>,
    (tenant, id): ItemKey,
    item: &Item,
    user: UserId,
) -> Result<bool, TableError> {
    let tables = txn.reader();
    let Some(root) = Chain::root(tables, tenant, item.share)? else { return Ok(false) };
    if administers_share(tables, &Viewer::of_user(tables, txn.now, tenant, user)?, &root)? {
        return Ok(false);
    }
    if query::restore::are_purges_paused(tables, tenant)? {
        return Ok(false);
    }
    let Some(mut coverage) = Coverage::of(tables, tenant)? else { return Ok(true) };
    Ok(guard::file_protection(txn, &mut coverage, id, item)?.is_none())
}

/// An allowance is the user's quota, or the default, and at most any other quota that applies.
fn allowance(
    txn: &Txn<'_>,
    (tenant, share): (TenantId, ShareId),
    user: UserId,
) -> Result<u64, TableError> {
    let (tables, mut allowance) = (txn.reader(), u64::MAX);
    for target in query::usage::targets(tables, tenant, share, user)? {
        let quota = query::quota::effective(tables, target)?.filter(|quota| !quota.exempt);
        let default = (target == QuotaTarget::User(tenant, user)).then_some(DEFAULT_ALLOWANCE);
        allowance = allowance.min(quota.map(|it| it.limit_bytes).or(default).unwrap_or(u64::MAX));
    }
    Ok(allowance.max(ALLOWANCE_MIN))
}
