//! Records when guests (external users) gain access, so that [`raft_meta::access::history`] can
//! hide older versions and comments from them. Each grant has a start time, and a *barrier* on an
//! item hides its past from inherited grants. A tenant without guests records nothing.

use std::collections::BTreeSet;

use node_base::plant::{self, Bug};
use node_base::{Permission, ShareId, TenantId, Timestamp, UserId, feature};
use raft_meta::access::{self, ExposureCheck};
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::{Acls, AclsByTrustee, AppliesTo, Effect, Entry, Target, Trustee};
use raft_schema::table::change::Change;
use raft_schema::table::guest::{Guests, is_guest};
use raft_schema::table::history::{AccessStart, AccessStarts, GuestGroupChanges, HistoryBarriers};
use raft_schema::table::item::ItemId;
use raft_schema::table::people::Principal;
use raft_schema::table::share::Members;
use raft_schema::tables::TableError;

use super::Txn;

type GrantKey = (TenantId, Target, Principal);

fn is_recorded(txn: &Txn<'_>, tenant: TenantId) -> Result<bool, TableError> {
    Ok(!table::some::<Guests>(txn.reader(), &(tenant,), 1)?.is_empty()
        && txn.level()? >= feature::HIDDEN_HISTORY)
}

fn can_be_guest(txn: &Txn<'_>, tenant: TenantId, trustee: Trustee) -> Result<bool, TableError> {
    match trustee {
        Trustee::User(user) => is_guest(txn.reader(), tenant, user),
        Trustee::Group(_)
        | Trustee::Everyone
        | Trustee::CreatorOwner
        | Trustee::OwnersExcept(_) => Ok(true),
    }
}

fn restart(txn: &mut Txn<'_>, key: GrantKey) -> Result<(), TableError> {
    let row = AccessStart { at: txn.now, history_included_at: None };
    table::put::<AccessStarts>(txn.tables, &key, &row)
}

/// What one ACL says about READ for guests.
#[derive(Default)]
struct GuestEntries {
    /// With whether a deny entry comes first.
    allowed: BTreeSet<(Principal, AppliesTo, bool)>,
    denied: BTreeSet<(Trustee, AppliesTo)>,
}

impl GuestEntries {
    fn of(txn: &Txn<'_>, tenant: TenantId, entries: &[Entry]) -> Result<Self, TableError> {
        let mut found = Self::default();
        for entry in entries.iter().filter(|entry| entry.is_live(txn.now)) {
            let reads = entry.membership.is_some() || entry.permissions.contains(Permission::Read);
            if !reads || !can_be_guest(txn, tenant, entry.trustee)? {
                continue;
            }
            if entry.effect == Effect::Deny {
                found.denied.insert((entry.trustee, entry.applies_to));
            } else if let Some(principal) = principal_of(entry.trustee) {
                found.allowed.insert((principal, entry.applies_to, !found.denied.is_empty()));
            }
        }
        Ok(found)
    }
}

fn principal_of(trustee: Trustee) -> Option<Principal> {
    match trustee {
        Trustee::User(user) => Some(Principal::User(user)),
        Trustee::Group(group) => Some(Principal::Group(group)),
        Trustee::Everyone | Trustee::CreatorOwner | Trustee::OwnersExcept(_) => None,
    }
}

/// Starts the history of each grant that a new ACL adds or unblocks.
pub(crate) fn acl_changes(
    txn: &mut Txn<'_>,
    (tenant, target): (TenantId, Target),
    old: &[Entry],
    new: &[Entry],
) -> Result<(), TableError> {
    let removed = old.iter().filter(|entry| new.iter().all(|it| it.trustee != entry.trustee));
    for key in removed.filter_map(|entry| Some((tenant, target, principal_of(entry.trustee)?))) {
        if matches!(target, Target::Item(_)) && table::has::<AccessStarts>(txn.reader(), &key)? {
            table::delete::<AccessStarts>(txn.tables, &key)?;
        }
    }
    if !is_recorded(txn, tenant)? {
        return Ok(());
    }
    let (old, new) = (GuestEntries::of(txn, tenant, old)?, GuestEntries::of(txn, tenant, new)?);
    let lifts_denial = !old.denied.is_subset(&new.denied);
    if lifts_denial {
        set_barrier(txn, tenant, target)?;
    }
    for (principal, applies_to, is_behind_denial) in new.allowed {
        let had =
            |was_behind_denial| old.allowed.contains(&(principal, applies_to, was_behind_denial));
        if !(had(false) || (had(true) && is_behind_denial && !lifts_denial)) {
            restart(txn, (tenant, target, principal))?;
        }
    }
    Ok(())
}

/// Starts a new member's history. Call it before the membership is written.
pub(crate) fn member_is_set(
    txn: &mut Txn<'_>,
    key @ (tenant, share, principal): (TenantId, ShareId, Principal),
) -> Result<(), TableError> {
    if can_be_guest(txn, tenant, principal.into())?
        && is_recorded(txn, tenant)?
        && !table::get::<Members>(txn.reader(), &key)?
            .is_some_and(|it| access::is_live(&it, txn.now))
    {
        restart(txn, (tenant, Target::Share(share), principal))?;
    }
    Ok(())
}

/// A membership has one row together with the principal's entries on the share's root.
pub(crate) fn member_is_removed(
    txn: &mut Txn<'_>,
    (tenant, share, principal): (TenantId, ShareId, Principal),
) -> Result<(), TableError> {
    let key = (tenant, Target::Share(share), principal);
    if table::has::<AccessStarts>(txn.reader(), &key)?
        && !table::has::<AclsByTrustee>(txn.reader(), &(tenant, principal.into(), key.1))?
    {
        table::delete::<AccessStarts>(txn.tables, &key)?;
    }
    Ok(())
}

pub(crate) fn groups_change(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    user: UserId,
) -> Result<(), TableError> {
    if is_guest(txn.reader(), tenant, user)? && txn.level()? >= feature::HIDDEN_HISTORY {
        table::put::<GuestGroupChanges>(txn.tables, &(tenant, user), &txn.now)?;
    }
    Ok(())
}

/// Hides the past of an item and its descendants from the grants above it.
pub(crate) fn set_barrier(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    target: Target,
) -> Result<(), TableError> {
    if is_recorded(txn, tenant)? {
        table::put::<HistoryBarriers>(txn.tables, &(tenant, target), &txn.now)?;
    }
    Ok(())
}

/// Like [`set_barrier`], also for the item's own grants.
pub(crate) fn hide_past(txn: &mut Txn<'_>, tenant: TenantId, id: ItemId) -> Result<(), TableError> {
    if !is_recorded(txn, tenant)? {
        return Ok(());
    }
    let key = (tenant, Target::Item(id));
    let entries = table::get::<Acls>(txn.reader(), &key)?.unwrap_or_default();
    acl_changes(txn, key, &[], &entries)?;
    set_barrier(txn, tenant, key.1)
}

/// Calls [`hide_past`] if a guest may have gained access to the item since a time. It is for
/// content from that time which only now becomes an old version.
pub(crate) fn hide_past_if_shared_since(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    id: ItemId,
    since: Timestamp,
) -> Result<(), TableError> {
    if !is_recorded(txn, tenant)? {
        return Ok(());
    }
    let tables = txn.reader();
    let Some(chain) = Chain::of(tables, tenant, id)? else { return Ok(()) };
    let regrouped = table::all::<GuestGroupChanges>(tables, &(tenant,))?;
    let mut latest = regrouped.into_iter().map(|(_, at)| at).max();
    let items = chain.items.iter().map(|(id, _)| Target::Item(*id));
    for target in items.chain([Target::Share(chain.share_id)]) {
        let starts = table::all::<AccessStarts>(tables, &(tenant, target))?;
        latest = latest.max(starts.into_iter().map(|(_, row)| row.at).max());
        latest = latest.max(table::get::<HistoryBarriers>(tables, &(tenant, target))?);
    }
    if latest >= Some(since) { hide_past(txn, tenant, id) } else { Ok(()) }
}

/// Sets a barrier on an item that has moved under other ACLs. Under the same ACLs, it keeps the
/// barriers of the folders that it has left.
pub(crate) fn after_change(
    txn: &mut Txn<'_>,
    (tenant, share): (TenantId, ShareId),
    change: &Change,
) -> Result<(), TableError> {
    let Some((old, _)) = change.old.as_ref().filter(|old| old.0 != change.parent) else {
        return Ok(());
    };
    if !is_recorded(txn, tenant)? || plant::on(Bug::MoveRevealsHistory) {
        return Ok(());
    }
    let [from, to] = [*old, change.parent].map(|parent| match parent {
        Some(folder) => Chain::of(txn.reader(), tenant, ItemId::Folder(folder)),
        None => Chain::root(txn.reader(), tenant, share),
    });
    let same = from?.zip(to?).filter(|(from, to)| ExposureCheck::has_same_acls(from, to));
    let Some((from, to)) = same else { return set_barrier(txn, tenant, change.target) };
    let left = from.items.iter().take_while(|(id, _)| to.items.iter().all(|it| it.0 != *id));
    let mut latest = None;
    for target in left.map(|(id, _)| Target::Item(*id)).chain([change.target]) {
        latest = latest.max(table::get::<HistoryBarriers>(txn.reader(), &(tenant, target))?);
    }
    let key = (tenant, change.target);
    latest.map_or(Ok(()), |at| table::put::<HistoryBarriers>(txn.tables, &key, &at))
}

/// Includes the history in a grant, or takes it out. A grant without a recorded start begins now.
pub(crate) fn set_included(
    txn: &mut Txn<'_>,
    key: GrantKey,
    is_included: bool,
) -> Result<(), TableError> {
    if !can_be_guest(txn, key.0, key.2.into())? {
        return Ok(());
    }
    let at = table::get::<AccessStarts>(txn.reader(), &key)?.map_or(txn.now, |row| row.at);
    let row = AccessStart { at, history_included_at: is_included.then_some(txn.now) };
    table::put::<AccessStarts>(txn.tables, &key, &row)
}

/// Returns the starts that keep these guests' history when their grants are copied to an item.
pub(crate) fn present_starts(
    txn: &Txn<'_>,
    tenant: TenantId,
    chain: &Chain,
    trustees: impl Iterator<Item = Trustee>,
) -> Result<Vec<(GrantKey, AccessStart)>, TableError> {
    let (tables, mut starts) = (txn.reader(), Vec::new());
    for trustee in trustees {
        if let Trustee::User(user) = trustee
            && is_guest(tables, tenant, user)?
            && is_recorded(txn, tenant)?
        {
            let viewer = access::Viewer::of_user(tables, txn.now, tenant, user)?;
            let at = access::history::start(tables, &viewer, chain)?.at;
            let row = match at == Timestamp::MIN {
                // Earlier than every barrier, so that those below still apply.
                true => AccessStart {
                    at: txn.now,
                    history_included_at: Some(Timestamp::from_millis(0)),
                },
                false => AccessStart { at: at.min(txn.now), history_included_at: None },
            };
            starts.push(((tenant, chain.target(), Principal::User(user)), row));
        }
    }
    Ok(starts)
}

pub(crate) fn keep_starts(
    txn: &mut Txn<'_>,
    starts: &[(GrantKey, AccessStart)],
) -> Result<(), TableError> {
    starts.iter().try_for_each(|(key, row)| table::put::<AccessStarts>(txn.tables, key, row))
}
