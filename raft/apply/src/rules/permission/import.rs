//! Replaces an item's ACL with one that a connector has read from an external file server.

use node_base::Permission;
use node_base::limits::ACL_ENTRIES_MAX;
use raft_schema::chain::Chain;
use raft_schema::command::connector::ImportedAcl;
use raft_schema::table::acl::{Effect, Entry, Target, Trustee};
use raft_schema::table::item::{Item, ItemId};
use raft_schema::table::people::Principal;

use super::acl_store::Acl;
use super::link_marks::{is_closed, may_lose_reader};
use super::{change, change_unwatched, intersect, manageable, record, require_known};
use crate::rules::link::enclosed;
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
    let new = Acl { entries, inherits: acl.inherits };
    let watch = RestrictionWatch::start(txn, &chain, &old, &new)?;
    let old = [
        ("old_entries", old.entries.len().to_string()),
        ("old_inherit_from_parent", old.inherits.to_string()),
    ];
    let payload = audit::with_details(txn, payload, old)?;
    let store = if is_watched { change_unwatched } else { change };
    store(txn, &chain, new)?;
    record(txn, tenant, "permission.imported", target, payload)?;
    watch.map_or(Ok(()), |watch| watch.finish(txn))
}

/// Finds out whether a new ACL restricts an item that has links on it or inside it.
///
/// A source may have an ACL for every item, so the readers decide: the item must lose one that its
/// folder keeps. Like the removal of a grant, narrowing a restricted item is no new restriction.
struct RestrictionWatch(Target);

impl RestrictionWatch {
    /// Call it before the ACL changes. Returns `None` if the change cannot end a link.
    fn start(txn: &Txn<'_>, chain: &Chain, old: &Acl, new: &Acl) -> Result<Option<Self>, Abort> {
        // What counts is the ACL from before the connector closed the item.
        let mut lasting = Acl { entries: old.entries.clone(), inherits: old.inherits };
        lasting.entries.retain(|entry| !denies_everyone(entry));
        let is_unknown = lasting.entries.iter().all(|it| it.is_owner_limit() || it.is_link_mark());
        if is_provisional(new)
            || !(is_unknown || may_lose_reader(&lasting, new))
            || !enclosed::has_links(txn, chain)?
        {
            return Ok(None);
        }
        let is_new_denial = |entry: &Entry| {
            denies_reading(entry)
                && !old.entries.iter().any(|it| denies_reading(it) && it.trustee == entry.trustee)
        };
        let may_restrict = is_provisional(old)
            || new.entries.iter().any(is_new_denial)
            || !is_restricted(txn, chain)?;
        Ok(may_restrict.then(|| Self(chain.target())))
    }

    fn finish(self, txn: &mut Txn<'_>) -> Result<(), Abort> {
        let chain = super::chain(txn.reader(), txn.author()?.0, self.0)?;
        if is_restricted(txn, &chain)? {
            enclosed::on_restriction(txn, self.0, true)?;
        }
        Ok(())
    }
}

fn is_restricted(txn: &Txn<'_>, chain: &Chain) -> Result<bool, Abort> {
    Ok(chain.item().is_some_and(Item::has_own_acl)
        && (intersect::excludes_reader(txn, chain)? || intersect::excludes_member(txn, chain)?))
}

fn denies_reading(entry: &Entry) -> bool {
    entry.effect == Effect::Deny && entry.permissions.contains(Permission::Read)
}

fn denies_everyone(entry: &Entry) -> bool {
    denies_reading(entry) && entry.trustee == Trustee::Everyone
}

/// Returns whether a connector has closed the item because its permissions are unknown, or has
/// fixed its readers on its way to the trash. A closed item's links serve nothing meanwhile.
fn is_provisional(acl: &Acl) -> bool {
    is_closed(acl) || acl.inherits && acl.entries.iter().any(denies_everyone)
}
