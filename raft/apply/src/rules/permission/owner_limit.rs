//! Edits the owner limits of an ACL: the entries for [`Trustee::OwnersExcept`], with which a
//! restriction ends the rights of the owners of its items.

use node_base::{TenantId, UserId};
use raft_meta::access;
use raft_schema::chain::Chain;
use raft_schema::table::acl::{Entry, Trustee};
use raft_schema::tables::TableError;

use super::acl_store::{load_acl, put_entries};
use crate::rules::{Abort, Txn};

/// Removes all limits, and adds one if a user is to be exempt from it.
pub(super) fn replace(txn: &mut Txn<'_>, entries: &mut Vec<Entry>, exempt: Option<UserId>) {
    entries.retain(|entry| !entry.is_owner_limit());
    entries.extend(exempt.map(|user| Entry::owner_limit(txn.new_id(), user)));
}

/// Adds the limits that apply to these items to an ACL that does not inherit.
pub(super) fn keep(
    txn: &mut Txn<'_>,
    chains: &[&Chain],
    entries: &mut Vec<Entry>,
) -> Result<(), Abort> {
    let (tenant, _) = txn.author()?;
    for chain in chains {
        for limit in access::owner_limits(txn.reader(), tenant, chain)? {
            if entries.iter().all(|entry| entry.trustee != limit.trustee) {
                entries.push(Entry { id: txn.new_id(), layer: 0, ..limit });
            }
        }
    }
    Ok(())
}

/// Passes the exemption on to an item's new owner, if the old owner had restricted it.
pub(super) fn transfer(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    chain: &Chain,
    (old, new): (UserId, UserId),
) -> Result<(), TableError> {
    let mut entries = load_acl(txn.reader(), tenant, chain)?.entries;
    let (old, new) = (Trustee::OwnersExcept(old), Trustee::OwnersExcept(new));
    let Some(limit) = entries.iter().find(|entry| entry.trustee == old).cloned() else {
        return Ok(());
    };
    entries.retain(|entry| ![old, new].contains(&entry.trustee));
    entries.push(Entry { trustee: new, ..limit });
    access::sort(&mut entries);
    put_entries(txn, (tenant, chain.target()), &entries)
}

/// Returns the field from which a restore recovers the limit of a purged item.
pub(super) fn audit_field(entries: &[Entry]) -> Option<(&'static str, String)> {
    entries.iter().find_map(|entry| match entry.trustee {
        Trustee::OwnersExcept(user) => Some(("owners_except", user.to_string())),
        Trustee::User(_) | Trustee::Group(_) | Trustee::Everyone | Trustee::CreatorOwner => None,
    })
}
