//! Expires guests (invited external users) that are idle, or have no grant or sponsoring user.
//!
//! An expired guest keeps its id and its name on what it wrote. It loses its grants and
//! credentials, so a new invitation revives no earlier access.

use node_base::{Duration, TenantId};
use raft_meta::query::guest::{self as query, GRACE_PERIOD};
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::{Acls, AclsByTrustee, Effect, Entry, Target, Trustee};
use raft_schema::table::change::PreviousAcl;
use raft_schema::table::guest::{Guest, GuestSweep, GuestSweeps, Guests};
use raft_schema::table::people::{Principal, User, UserStatus, Users};
use raft_schema::table::share::PrincipalShares;

use super::{GuestKey, record, sign_out};
use crate::rules::{Abort, Txn, permission, share};

/// How often all guests are examined.
const ROUND: Duration = Duration::from_secs(3_600);
/// What an expiry counts as, in rows: it scans the built-in issuer's grants.
const EXPIRY_ROWS: u32 = 50;

/// Goes on with the current round for about `limit` rows, and returns their number.
pub(crate) fn sweep(txn: &mut Txn<'_>, limit: u32) -> Result<u32, Abort> {
    if !query::any(txn.reader())? {
        return Ok(0);
    }
    let (start, started_at) = match table::get::<GuestSweeps>(txn.reader(), &())? {
        Some(GuestSweep { next: Some(next), started_at }) => (Some(next), started_at),
        Some(last) if last.started_at <= txn.now && txn.now < last.started_at.after(ROUND) => {
            return Ok(0);
        }
        _ => (None, txn.now),
    };
    let rows = limit as usize + 1;
    let guests = table::range::read::<Guests>(txn.reader(), &(), start.as_ref(), false, rows)?;
    let (mut worked, mut next) = (0, None);
    for (key, guest) in guests {
        if worked >= limit {
            next = Some(key);
            break;
        }
        if raft_meta::query::restore::is_expiry_paused_in(txn.reader(), key.0)? {
            worked += 1;
            continue;
        }
        let left = limit - worked;
        // One guest that cannot be expired must not stop the others, or the rest of maintenance.
        let (rows, is_done) =
            txn.attempt(|txn| examine(txn, key, guest, left))?.unwrap_or((0, true));
        worked += 1 + rows;
        if !is_done {
            next = Some(key);
            break;
        }
    }
    table::put::<GuestSweeps>(txn.tables, &(), &GuestSweep { started_at, next })?;
    Ok(worked)
}

/// Returns the rows that it changed, and whether it has finished with the guest.
fn examine(txn: &mut Txn<'_>, key: GuestKey, old: Guest, limit: u32) -> Result<(u32, bool), Abort> {
    let Some(user) = table::get::<Users>(txn.reader(), &key)? else { return Ok((0, true)) };
    let (mut guest, mut worked) = (old, 0);
    // A suspended guest does not expire, or any invitation would lift the suspension.
    if user.status == UserStatus::Active
        && let Some(reason) = reason_to_expire(txn, key, &user, &mut guest)?
    {
        let user = User { status: UserStatus::Inactive, revision: txn.index, ..user };
        table::put::<Users>(txn.tables, &key, &user)?;
        sign_out(txn, key)?;
        record(txn, key, "guest.expired", vec![("reason", reason.to_owned())])?;
        (guest.has_stale_grants, guest.abandoned_at, worked) = (true, None, EXPIRY_ROWS);
    }
    if guest.has_stale_grants {
        let removed = remove_grants(txn, key, limit)?;
        guest.has_stale_grants = removed >= limit;
        worked += removed;
    }
    if guest != old {
        table::put::<Guests>(txn.tables, &key, &guest)?;
    }
    Ok((worked, !guest.has_stale_grants))
}

/// Also starts or ends the guest's grace period.
fn reason_to_expire(
    txn: &Txn<'_>,
    key: GuestKey,
    user: &User,
    guest: &mut Guest,
) -> Result<Option<&'static str>, Abort> {
    let (tables, now, tenant) = (txn.reader(), txn.now, key.0);
    if query::idle_deadline(guest, query::policy(tables, tenant)?) <= now {
        return Ok(Some("idle"));
    }
    let sponsor = table::get::<Users>(tables, &(tenant, guest.sponsor))?;
    let reason = if sponsor.is_none_or(|row| row.status == UserStatus::Deleted) {
        Some("no_sponsor")
    } else if query::granted(tables, now, key, 1)?.is_empty()
        && !query::is_invited(tables, now, tenant, &user.email)?
    {
        Some("no_grants")
    } else {
        None
    };
    guest.abandoned_at = reason.map(|_| guest.abandoned_at.unwrap_or(now));
    Ok(reason.filter(|_| guest.abandoned_at.is_some_and(|since| since.after(GRACE_PERIOD) <= now)))
}

/// Removes up to `limit` memberships and ACL entries of a guest, and returns their number. An ACL
/// that only denies something to the guest stays, and applies again after a new invitation.
pub(super) fn remove_grants(
    txn: &mut Txn<'_>,
    (tenant, guest): GuestKey,
    limit: u32,
) -> Result<u32, Abort> {
    let (principal, trustee, mut removed) = (Principal::User(guest), Trustee::User(guest), 0);
    let shares = table::some::<PrincipalShares>(txn.reader(), &(tenant, principal), limit as usize);
    for (_, _, id) in shares? {
        match Chain::root(txn.reader(), tenant, id)? {
            Some(root) => share::expel(txn, tenant, &root, principal)?,
            None => share::drop_member_row(txn, tenant, id, principal)?,
        }
        removed += 1;
    }
    for (_, _, target) in
        table::some::<AclsByTrustee>(txn.reader(), &(tenant, trustee), usize::MAX)?
    {
        if removed >= limit {
            break;
        }
        removed += u32::from(remove_entries(txn, tenant, target, trustee)?);
    }
    Ok(removed)
}

fn remove_entries(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    target: Target,
    trustee: Trustee,
) -> Result<bool, Abort> {
    let entries = table::get::<Acls>(txn.reader(), &(tenant, target))?.unwrap_or_default();
    let allows = |entry: &Entry| entry.trustee == trustee && entry.effect == Effect::Allow;
    let chain = Chain::of_target(txn.reader(), tenant, target)?;
    let Some(chain) = chain.filter(|_| entries.iter().any(allows)) else { return Ok(false) };
    permission::drop_trustee(txn, tenant, target, trustee)?;
    // The search catalog and a revived guest's sync clients learn of the loss from the feed.
    let inherits = chain.item().is_none_or(|item| item.inherits);
    let before = PreviousAcl { entries, inherits, owner: None, group_change: None };
    permission::announce(txn, tenant, &chain, before)?;
    Ok(true)
}
