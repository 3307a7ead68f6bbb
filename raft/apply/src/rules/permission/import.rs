//! Replaces an item's ACL with one that a connector has read from an external file server.

use node_base::limits::ACL_ENTRIES_MAX;
use raft_schema::command::connector::ImportedAcl;
use raft_schema::table::acl::{Entry, Target, Trustee};
use raft_schema::table::item::ItemId;
use raft_schema::table::people::Principal;

use super::acl_store::Acl;
use super::{change, change_unwatched, manageable, record, require_known};
use crate::rules::{Abort, Txn, audit};

/// `is_watched` says that the caller has a [`LinkWatch`](super::LinkWatch) on the item.
pub(crate) fn import(
    txn: &mut Txn<'_>,
    item: ItemId,
    acl: &ImportedAcl,
    is_watched: bool,
) -> Result<(), Abort> {
    let target = Target::Item(item);
    let chain = manageable(txn, target)?;
    let is_plain = chain.item().is_some_and(|item| item.inherits && !item.has_own_entries);
    if is_plain && acl.inherits && acl.entries.is_empty() {
        return Ok(());
    }
    let (tenant, _) = txn.author()?;
    let mut entries = Vec::with_capacity(acl.entries.len());
    for entry in &acl.entries {
        match entry.trustee {
            Trustee::User(id) => require_known(txn.reader(), tenant, Principal::User(id))?,
            Trustee::Group(id) => require_known(txn.reader(), tenant, Principal::Group(id))?,
            Trustee::Everyone | Trustee::CreatorOwner | Trustee::OwnersExcept(_) => {}
        }
        entries.push(Entry {
            id: txn.new_id(),
            trustee: entry.trustee,
            effect: entry.effect,
            permissions: entry.permissions,
            applies_to: entry.applies_to,
            layer: entry.layer,
            membership: None,
            grant: None,
        });
    }
    let payload = vec![
        ("entries", entries.len().to_string()),
        ("inherit_from_parent", acl.inherits.to_string()),
    ];
    let old = super::load_acl(txn.reader(), tenant, &chain)?;
    // A connector does not see owner limits, which last as long as the item does not inherit.
    if !acl.inherits {
        let room = ACL_ENTRIES_MAX.saturating_sub(entries.len());
        entries.extend(old.entries.iter().filter(|it| it.is_owner_limit()).take(room).cloned());
    }
    let old = [
        ("old_entries", old.entries.len().to_string()),
        ("old_inherit_from_parent", old.inherits.to_string()),
    ];
    let payload = audit::with_details(txn, payload, old)?;
    let store = if is_watched { change_unwatched } else { change };
    store(txn, &chain, Acl { entries, inherits: acl.inherits })?;
    record(txn, tenant, "permission.imported", target, payload)
}
