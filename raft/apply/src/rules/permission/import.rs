//! Replaces an item's ACL with one that a connector has read at its source.

use raft_schema::command::connector::ImportedAcl;
use raft_schema::table::acl::{Entry, Target, Trustee};
use raft_schema::table::item::ItemId;
use raft_schema::table::people::Principal;

use super::list::Rights;
use super::{change, manageable, record, require_known};
use crate::rules::{Step, Stop, audit};

pub(crate) fn import(step: &mut Step<'_>, item: ItemId, acl: &ImportedAcl) -> Result<(), Stop> {
    let target = Target::Item(item);
    let chain = manageable(step, target)?;
    let is_plain = chain.item().is_some_and(|item| item.inherits && !item.has_own_entries);
    if is_plain && acl.inherits && acl.entries.is_empty() {
        return Ok(());
    }
    let (tenant, _) = step.who()?;
    let mut entries = Vec::with_capacity(acl.entries.len());
    for entry in &acl.entries {
        match entry.trustee {
            Trustee::User(id) => require_known(step.reader(), tenant, Principal::User(id))?,
            Trustee::Group(id) => require_known(step.reader(), tenant, Principal::Group(id))?,
            Trustee::Everyone | Trustee::CreatorOwner => {}
        }
        entries.push(Entry {
            id: step.new_id(),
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
    let old = super::rights(step.reader(), tenant, &chain)?;
    let old = [
        ("old_entries", old.entries.len().to_string()),
        ("old_inherit_from_parent", old.inherits.to_string()),
    ];
    let payload = audit::with_details(step, payload, old)?;
    change(step, &chain, Rights { entries, inherits: acl.inherits })?;
    record(step, tenant, "permission.imported", target, payload)
}
