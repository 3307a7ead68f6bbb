//! Expires guests that are idle, or have no grant or no sponsor.
//!
//! An expired guest keeps its id and its name on what it wrote. It loses its grants and all that
//! signs it in, so a new invitation gives nothing but itself.

use node_base::{Duration, TenantId};
use raft_meta::query::guest::{self as query, GRACE_PERIOD};
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::{Effect, Entry, Lists, Named, Target, Trustee};
use raft_schema::table::change::ListBefore;
use raft_schema::table::guest::{Guest, GuestSweep, GuestSweeps, Guests};
use raft_schema::table::people::{Principal, User, UserStatus, Users};
use raft_schema::table::share::PrincipalShares;

use super::{GuestKey, record, sign_out};
use crate::rules::{Step, Stop, permission, share};

/// How often all guests are examined.
const ROUND: Duration = Duration::from_secs(3_600);
/// What an expiry counts as, in rows: it scans the built-in issuer's grants.
const EXPIRY_ROWS: u32 = 50;

/// Goes on with the current round for about `limit` rows, and returns their number.
pub(crate) fn sweep(step: &mut Step<'_>, limit: u32) -> Result<u32, Stop> {
    if !query::any(step.reader())? {
        return Ok(0);
    }
    let (start, started_at) = match table::get::<GuestSweeps>(step.reader(), &())? {
        Some(GuestSweep { next: Some(next), started_at }) => (Some(next), started_at),
        Some(last) if last.started_at <= step.now && step.now < last.started_at.after(ROUND) => {
            return Ok(0);
        }
        _ => (None, step.now),
    };
    let rows = limit as usize + 1;
    let guests = table::range::read::<Guests>(step.reader(), &(), start.as_ref(), false, rows)?;
    let (mut worked, mut next) = (0, None);
    for (key, guest) in guests {
        if worked >= limit {
            next = Some(key);
            break;
        }
        let left = limit - worked;
        // One guest that cannot be expired must not stop the others, or the rest of maintenance.
        let (rows, is_done) =
            step.attempt(|step| examine(step, key, guest, left))?.unwrap_or((0, true));
        worked += 1 + rows;
        if !is_done {
            next = Some(key);
            break;
        }
    }
    table::put::<GuestSweeps>(step.tables, &(), &GuestSweep { started_at, next })?;
    Ok(worked)
}

/// Returns the rows that it changed, and whether it has finished with the guest.
fn examine(
    step: &mut Step<'_>,
    key: GuestKey,
    old: Guest,
    limit: u32,
) -> Result<(u32, bool), Stop> {
    let Some(user) = table::get::<Users>(step.reader(), &key)? else { return Ok((0, true)) };
    let (mut guest, mut worked) = (old, 0);
    // A suspended guest does not expire, or any invitation would lift the suspension.
    if user.status == UserStatus::Active
        && let Some(reason) = reason_to_expire(step, key, &user, &mut guest)?
    {
        let user = User { status: UserStatus::Inactive, revision: step.index, ..user };
        table::put::<Users>(step.tables, &key, &user)?;
        sign_out(step, key)?;
        record(step, key, "guest.expired", vec![("reason", reason.to_owned())])?;
        (guest.has_stale_grants, guest.abandoned_at, worked) = (true, None, EXPIRY_ROWS);
    }
    if guest.has_stale_grants {
        let removed = remove_grants(step, key, limit)?;
        guest.has_stale_grants = removed >= limit;
        worked += removed;
    }
    if guest != old {
        table::put::<Guests>(step.tables, &key, &guest)?;
    }
    Ok((worked, !guest.has_stale_grants))
}

/// Also starts or ends the guest's grace period.
fn reason_to_expire(
    step: &Step<'_>,
    key: GuestKey,
    user: &User,
    guest: &mut Guest,
) -> Result<Option<&'static str>, Stop> {
    let (tables, now, tenant) = (step.reader(), step.now, key.0);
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
    step: &mut Step<'_>,
    (tenant, guest): GuestKey,
    limit: u32,
) -> Result<u32, Stop> {
    let (principal, trustee, mut removed) = (Principal::User(guest), Trustee::User(guest), 0);
    let shares =
        table::some::<PrincipalShares>(step.reader(), &(tenant, principal), limit as usize);
    for (_, _, id) in shares? {
        match Chain::root(step.reader(), tenant, id)? {
            Some(root) => share::expel(step, tenant, &root, principal)?,
            None => share::drop_member_row(step, tenant, id, principal)?,
        }
        removed += 1;
    }
    for (_, _, target) in table::some::<Named>(step.reader(), &(tenant, trustee), usize::MAX)? {
        if removed >= limit {
            break;
        }
        removed += u32::from(remove_entries(step, tenant, target, trustee)?);
    }
    Ok(removed)
}

fn remove_entries(
    step: &mut Step<'_>,
    tenant: TenantId,
    target: Target,
    trustee: Trustee,
) -> Result<bool, Stop> {
    let entries = table::get::<Lists>(step.reader(), &(tenant, target))?.unwrap_or_default();
    let allows = |entry: &Entry| entry.trustee == trustee && entry.effect == Effect::Allow;
    let chain = Chain::of_target(step.reader(), tenant, target)?;
    let Some(chain) = chain.filter(|_| entries.iter().any(allows)) else { return Ok(false) };
    permission::drop_trustee(step, tenant, target, trustee)?;
    // The search catalog and a revived guest's sync clients learn of the loss from the feed.
    let inherits = chain.item().is_none_or(|item| item.inherits);
    let before = ListBefore { entries, inherits, owner: None, grouping: None };
    permission::tell(step, tenant, &chain, before)?;
    Ok(true)
}
