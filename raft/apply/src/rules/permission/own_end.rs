//! Keeps users with temporary access from granting, or keeping, access beyond its expiry. An *end*
//! is an expiry time, and the caller's *own end* is when they lose the right to manage the item.

use node_base::{Permission, PermissionSet, Role, Timestamp, feature};
use raft_meta::access::{self, Viewer};
use raft_schema::chain::Chain;
use raft_schema::field;
use raft_schema::table::item::ItemId;

use super::grant::ends;
use crate::rules::{Abort, Txn};

/// Permissions, and when they end.
pub(crate) type Terms = (PermissionSet, Option<Timestamp>);

/// Returns whether the first end is after the second. `None` is no end.
pub(crate) fn is_later(end: Option<Timestamp>, other: Option<Timestamp>) -> bool {
    end.unwrap_or(Timestamp::MAX) > other.unwrap_or(Timestamp::MAX)
}

/// Returns whether `new` gives nothing that `old` does not give for as long.
pub(super) fn covers(old: Terms, new: Terms) -> bool {
    (new.0 & !old.0).is_empty() && !is_later(new.1, old.1)
}

/// Returns when the caller stops managing the resource, or loses one of these permissions on it.
/// Neither matters for as long as the caller is the share's owner or an admin.
pub(crate) fn of(
    txn: &Txn<'_>,
    chain: &Chain,
    permissions: PermissionSet,
) -> Result<Option<Timestamp>, Abort> {
    if txn.level()? < feature::GRANTS || txn.user().is_err() {
        return Ok(None);
    }
    let (tables, viewer) = (txn.reader(), txn.viewer()?);
    if viewer.bypasses_acls() || viewer.is(chain.share.owner) {
        return Ok(None);
    }
    let held = viewer.verdict(tables, chain)?.listed;
    let needed = held & (permissions | Permission::ManagePermissions.into());
    for end in ends(txn, &[chain], &viewer)? {
        let later = Viewer::of_user(tables, end, viewer.tenant(), viewer.user())?;
        let roles = access::roles(tables, &later, chain.share_id)?;
        if roles.iter().all(|(_, role)| *role < Role::Admin)
            && !(needed & !later.verdict(tables, chain)?.listed).is_empty()
        {
            return Ok(Some(end));
        }
    }
    Ok(None)
}

/// Returns the end of new terms, which is no later than the caller's own.
pub(crate) fn shorten(
    txn: &Txn<'_>,
    chain: &Chain,
    (permissions, end): Terms,
) -> Result<Option<Timestamp>, Abort> {
    Ok(end.into_iter().chain(of(txn, chain, permissions)?).min())
}

/// Refuses to replace `old` with terms that give more after the caller's own end.
pub(crate) fn check(
    txn: &Txn<'_>,
    chain: &Chain,
    old: Option<Terms>,
    new: Terms,
) -> Result<(), Abort> {
    if old.is_some_and(|old| covers(old, new)) {
        return Ok(());
    }
    check_end(new.1, of(txn, chain, new.0)?)
}

/// Refuses an end that is later than the caller's own.
pub(crate) fn check_end(end: Option<Timestamp>, own: Option<Timestamp>) -> Result<(), Abort> {
    let Some(own) = own.filter(|_| is_later(end, own)) else { return Ok(()) };
    let rule = format!(
        "cannot be later than the end of your own access, {own}; choose an earlier end, or ask \
         the share's owner"
    );
    Err(field::rule("expires_at", &rule).into())
}

/// Refuses a change that gives access without an end date, if the caller's own access has one.
pub(crate) fn require_none(txn: &Txn<'_>, chain: &Chain, name: &str) -> Result<(), Abort> {
    let Some(own) = of(txn, chain, PermissionSet::ALL)? else { return Ok(()) };
    let rule = format!(
        "would give access beyond the end of your own, {own}; share with an end date instead, or \
         ask the share's owner"
    );
    Err(field::rule(name, &rule).into())
}

/// Refuses to move an item to where the caller could read it after their access to it has ended.
pub(crate) fn check_move(txn: &Txn<'_>, source: &Chain, folder: &Chain) -> Result<(), Abort> {
    let Some((id, item)) = source.items.first() else { return Ok(()) };
    if access::ExposureCheck::has_same_acls(&source.parent(), folder)
        || txn.level()? < feature::MOVE_ACCESS_CHECK
    {
        return Ok(());
    }
    let (tables, viewer, mut moved) = (txn.reader(), txn.viewer()?, folder.clone());
    moved.items.insert(0, (*id, item.clone()));
    for end in ends(txn, &[source], &viewer)? {
        let later = Viewer::of_user(tables, end, viewer.tenant(), viewer.user())?;
        // The owner of a file could give themselves access again anyway.
        if matches!(id, ItemId::File(_)) && later.has_owner_rights(tables, source)? {
            continue;
        }
        let gained = later.mask(tables, &moved)? & !later.mask(tables, source)?;
        if gained.contains(Permission::Read) {
            let rule = format!(
                "would let you keep the item after your access ends, {end}; copy it instead, or \
                 ask the share's owner to move it"
            );
            return Err(field::rule("parent_id", &rule).into());
        }
    }
    Ok(())
}
