//! Changes a target's members and ACL in one step, for an import from another system. No one is
//! notified, and suspended users are accepted.

use node_base::limits::{ACL_ENTRIES_MAX, SHARE_MEMBERS_MAX};
use node_base::{FolderId, Role, Timestamp};
use raft_schema::chain::Chain;
use raft_schema::command::import::{AccessChange, ImportedEntry, ImportedMember};
use raft_schema::outcome::{Invalid, Refusal};
use raft_schema::table::acl::{AppliesTo, Effect, Entry, Grant, Target, Trustee};
use raft_schema::table::item::ItemId;
use raft_schema::table::share::Members;
use raft_schema::{field, table};

use super::acl_store::load_acl;
use super::{NewEntry, chain, change, expiry, manageable, mirrored, record, require_known};
use crate::rules::{Abort, Txn, guest, share};

pub(crate) fn apply(txn: &mut Txn<'_>, target: Target, wanted: &AccessChange) -> Result<(), Abort> {
    for (field, count, max) in [
        ("members", wanted.members.len(), SHARE_MEMBERS_MAX),
        ("remove", wanted.remove.len(), ACL_ENTRIES_MAX),
        ("add", wanted.add.len(), ACL_ENTRIES_MAX),
    ] {
        if count > max {
            return Err(Refusal::invalid(field, Invalid::TooMany { max: max as u64 }).into());
        }
    }
    manageable(txn, target)?;
    let (tenant, _) = txn.author()?;
    // Members come first, because a change of membership can remove entries.
    for member in &wanted.members {
        let root = chain(txn.reader(), tenant, target)?;
        set_member(txn, &root, member)?;
    }
    if wanted.remove.is_empty() && wanted.add.is_empty() {
        return Ok(());
    }
    let chain = chain(txn.reader(), tenant, target)?;
    mirrored::check_edit(txn, &chain)?;
    let chain = expiry::remove_ended(txn, tenant, chain, txn.now)?;
    let mut acl = load_acl(txn.reader(), tenant, &chain)?;
    let (mut added, mut events) = (Vec::<Entry>::new(), Vec::new());
    for entry in &wanted.add {
        let entry = new_entry(txn, &chain, entry)?;
        added.retain(|other| !has_same_place(other, &entry));
        added.push(entry);
    }
    let is_removed = |entry: &mut Entry| {
        wanted.remove.contains(&entry.id) || added.iter().any(|new| has_same_place(new, entry))
    };
    for entry in acl.entries.extract_if(.., is_removed) {
        events.push(("permission.entry_removed", NewEntry::of(&entry).payload()));
    }
    events.extend(added.iter().map(|it| ("permission.entry_added", NewEntry::of(it).payload())));
    if events.is_empty() {
        return Ok(());
    }
    acl.entries.extend(added);
    change(txn, &chain, acl)?;
    events
        .into_iter()
        .try_for_each(|(action, payload)| record(txn, tenant, action, target, payload))
}

/// Adds the entries of a folder at the top of a share to the share's ACL, in their order. What then
/// moves from the folder to the top keeps its access.
pub(crate) fn raise(txn: &mut Txn<'_>, folder: FolderId) -> Result<(), Abort> {
    let (folder, (tenant, _)) =
        (manageable(txn, Target::Item(ItemId::Folder(folder)))?, txn.author()?);
    let own = load_acl(txn.reader(), tenant, &folder)?;
    if folder.items.len() != 1 || own.inherits {
        return Err(field::rule("id", "must be at the top of its share, and not inherit").into());
    }
    mirrored::check_edit(txn, &folder)?;
    let root = manageable(txn, Target::Share(folder.share_id))?;
    let mut acl = load_acl(txn.reader(), tenant, &root)?;
    let is_plain = |entry: &Entry| !entry.is_link_mark() && !entry.is_owner_limit();
    for entry in own.entries.into_iter().filter(is_plain) {
        let is_same = |old: &Entry| *old == Entry { id: old.id, ..entry };
        if !acl.entries.iter().any(is_same) {
            acl.entries.retain(|old| !has_same_place(old, &entry));
            acl.entries.push(Entry { id: txn.new_id(), ..entry });
            let payload = NewEntry::of(&entry).payload();
            record(txn, tenant, "permission.entry_added", root.target(), payload)?;
        }
    }
    change(txn, &root, acl)
}

fn has_same_place(a: &Entry, b: &Entry) -> bool {
    (a.trustee, a.effect, a.applies_to, a.layer, a.membership)
        == (b.trustee, b.effect, b.applies_to, b.layer, b.membership)
}

fn check_end(txn: &Txn<'_>, end: Option<Timestamp>) -> Result<(), Refusal> {
    match end {
        Some(end) if end <= txn.now => Err(field::rule("expires_at", "must be in the future")),
        _ => Ok(()),
    }
}

fn set_member(txn: &mut Txn<'_>, root: &Chain, member: &ImportedMember) -> Result<(), Abort> {
    let (ImportedMember { principal, role, expires_at }, (tenant, _)) = (*member, txn.author()?);
    if root.item().is_some() {
        return Err(field::rule("members", "applies only to a share").into());
    }
    let old = table::get::<Members>(txn.reader(), &(tenant, root.share_id, principal))?;
    if old.as_ref().map(|old| (old.role, old.expires_at)) == role.map(|role| (role, expires_at)) {
        return Ok(());
    }
    if principal == root.share.owner || role == Some(Role::Owner) {
        let rule = "cannot change the share's owner; transfer the ownership instead";
        return Err(field::rule("members", rule).into());
    }
    let Some(role) = role else { return share::expel(txn, tenant, root, principal) };
    check_end(txn, expires_at)?;
    require_known(txn.reader(), tenant, principal)?;
    guest::check_permissions(txn, principal, role.permissions())?;
    guest::check_grant(txn, root, principal)?;
    share::set_member(txn, root, principal, role, expires_at)
}

fn new_entry(txn: &mut Txn<'_>, chain: &Chain, wanted: &ImportedEntry) -> Result<Entry, Abort> {
    let ImportedEntry { principal, effect, permissions, applies_to, layer, expires_at } = *wanted;
    let ((tenant, granted_by), trustee) = (txn.author()?, Trustee::from(principal));
    NewEntry { trustee, effect, permissions, applies_to, grant: None }.check(chain.target())?;
    field::within("layer", layer.into(), 0, 1)?;
    require_known(txn.reader(), tenant, principal)?;
    check_end(txn, expires_at)?;
    let grant = match effect {
        Effect::Allow => {
            guest::check_grant(txn, chain, principal)?;
            Some(Grant { granted_by, granted_at: txn.now, expires_at })
        }
        Effect::Deny if expires_at.is_some() => {
            return Err(field::rule("expires_at", "applies only to an allow entry").into());
        }
        Effect::Deny if applies_to == AppliesTo::ThisOnly => None,
        Effect::Deny => {
            mirrored::check_restriction(txn, chain)?;
            None
        }
    };
    let (id, membership) = (txn.new_id(), None);
    Ok(Entry { id, trustee, effect, permissions, applies_to, layer, membership, grant })
}
