//! Removes the ACL entries that have ended, and announces that in the change feed.
//!
//! An entry allows nothing from its end, whether or not this has run. But clients and the search
//! index learn of a change only from the feed.

use node_base::{TenantId, Timestamp, feature};
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::{Entry, Grant, Membership, Target, ends};
use raft_schema::table::change::PreviousAcl;
use raft_schema::table::item::ItemState;
use raft_schema::table::share::Members;
use raft_schema::table::sharing::GrantExpiries;
use raft_schema::tables::TableError;

use super::acl_store::{Acl, announce, before, load_acl, save};
use super::{NewEntry, record};
use crate::rules::{Abort, Txn};

/// Updates the expiry queue for an ACL that is being replaced.
pub(super) fn reindex(
    txn: &mut Txn<'_>,
    (tenant, target): (TenantId, Target),
    old: &[Entry],
    new: &[Entry],
) -> Result<(), TableError> {
    let (old, new) = (ends(old), ends(new));
    for end in old.difference(&new) {
        table::delete::<GrantExpiries>(txn.tables, &(*end, tenant, target))?;
    }
    for end in new.difference(&old) {
        table::put::<GrantExpiries>(txn.tables, &(*end, tenant, target), &())?;
    }
    Ok(())
}

/// Gives an entry that refers to a share membership its end date, before the reference is dropped.
pub(super) fn end_with_membership(
    txn: &Txn<'_>,
    tenant: TenantId,
    entry: &mut Entry,
) -> Result<(), TableError> {
    if let Some(Membership { share, principal: Some(principal) }) = entry.membership
        && txn.level()? >= feature::GRANTS
        && let Some(member) = table::get::<Members>(txn.reader(), &(tenant, share, principal))?
        && member.expires_at.is_some_and(|end| entry.expires_at().is_none_or(|own| end < own))
    {
        entry.grant = Some(Grant::from(&member));
    }
    Ok(())
}

/// Removes the entries that have ended by `now`, and returns the resource as it is afterwards. A
/// command that may renew a grant calls this first, so that the feed reports end and return.
pub(crate) fn remove_ended(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    chain: Chain,
    now: Timestamp,
) -> Result<Chain, Abort> {
    let mut acl = load_acl(txn.reader(), tenant, &chain)?;
    let ended: Vec<Entry> = acl.entries.extract_if(.., |entry| !entry.is_live(now)).collect();
    if ended.is_empty() {
        return Ok(chain);
    }
    let old = before(txn.reader(), tenant, &chain)?;
    replace(txn, tenant, &chain, old, acl)?;
    for entry in &ended {
        let payload = NewEntry::of(entry).payload();
        record(txn, tenant, "permission.entry_expired", chain.target(), payload)?;
    }
    super::chain(txn.reader(), tenant, chain.target())
}

/// Stores the entries of an ACL after a reset of the clock. `seen` are those that clients know of.
pub(crate) fn correct(
    txn: &mut Txn<'_>,
    (tenant, target): (TenantId, Target),
    seen: Vec<Entry>,
    entries: Vec<Entry>,
) -> Result<(), Abort> {
    let Some(chain) = Chain::of_target(txn.reader(), tenant, target)? else { return Ok(()) };
    let old = PreviousAcl { entries: seen, ..before(txn.reader(), tenant, &chain)? };
    let acl = Acl { entries, inherits: old.inherits };
    replace(txn, tenant, &chain, old, acl)
}

fn replace(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    chain: &Chain,
    old: PreviousAcl,
    acl: Acl,
) -> Result<(), Abort> {
    save(txn, tenant, chain, acl)?;
    // Clients have dropped what is in the trash, and would take a change of it for its return.
    if chain.items.iter().any(|(_, item)| item.state != ItemState::Live) {
        return Ok(());
    }
    announce(txn, tenant, chain, old)
}
