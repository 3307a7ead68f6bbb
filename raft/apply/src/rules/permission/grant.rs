//! Edits the ACL entries of a *grant*: the access that a user or group was given to an item, with
//! an optional expiry (*end*). Entries derived from temporary access expire with it.

use std::collections::BTreeSet;

use node_base::{Permission, PermissionSet, Timestamp, UserId, feature};
use raft_meta::access::Viewer;
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::{Acls, AppliesTo, Effect, Entry, Grant, Target, Trustee};
use raft_schema::table::people::Principal;
use raft_schema::table::share::Members;
use raft_schema::table::sharing::LimitedRole;

use super::acl_store::load_acl;
use super::intersect::entry_for;
use super::{NewEntry, change, mirrored, own_end, record, role_limit};
use crate::rules::{Abort, Txn, guest};

/// What becomes of the allow entries that a principal has in an item's own ACL.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Edit {
    /// One entry replaces them, or two for an uploader.
    Replace(PermissionSet, Option<Timestamp>),
    /// They keep their permissions, and get this end.
    SetEnd(Option<Timestamp>),
    Remove,
}

/// Edits an item's ACL in one change. The caller has checked who may do so.
pub(crate) fn edit(
    txn: &mut Txn<'_>,
    chain: &Chain,
    edits: &[(Principal, Edit)],
) -> Result<(), Abort> {
    mirrored::check_edit(txn, chain)?;
    let (tenant, granted_by) = txn.author()?;
    let granted_at = txn.now;
    let grant = |expires_at| Some(Grant { granted_by, granted_at, expires_at });
    let (mut acl, mut events) = (load_acl(txn.reader(), tenant, chain)?, Vec::new());
    for &(principal, edit) in edits {
        let (trustee, effect) = (Trustee::from(principal), Effect::Allow);
        let is_own = |entry: &Entry| (entry.trustee, entry.effect) == (trustee, effect);
        if let Edit::SetEnd(end) = edit {
            for entry in acl.entries.iter_mut().filter(|entry| is_own(entry)) {
                // An entry that refers to a share membership gives that role's permissions.
                let given = entry.membership.map_or(entry.permissions, |_| PermissionSet::ALL);
                own_end::check(txn, chain, Some((given, entry.expires_at())), (given, end))?;
                entry.grant = grant(end);
                events.push(("permission.entry_added", NewEntry::of(entry).payload()));
            }
            continue;
        }
        let mut old: Vec<Entry> = acl.entries.extract_if(.., |entry| is_own(entry)).collect();
        let mut added = Vec::new();
        if let Edit::Replace(permissions, end) = edit {
            if let Principal::User(user) = principal {
                role_limit::check_grant(txn, chain, user, permissions)?;
            }
            let applies_to = AppliesTo::ThisAndChildren;
            let wanted = NewEntry { trustee, effect, permissions, applies_to, grant: grant(end) };
            let is_same = |it: &Entry| it.layer == 0 && it.applies_to == applies_to;
            let same = old.iter().position(is_same).map(|at| old.remove(at));
            let before = same.as_ref().map(|it| (it.permissions, it.expires_at()));
            own_end::check(txn, chain, before, (permissions, end))?;
            let mut payload = wanted.payload();
            payload.extend(
                same.as_ref().map(|it| ("old_permissions", it.permissions.bits().to_string())),
            );
            wanted.put(&mut acl.entries, || same.map_or_else(|| txn.new_id(), |it| it.id));
            if LimitedRole::of(permissions) == Some(LimitedRole::Uploader) {
                let (permissions, applies_to) = (PermissionSet::READ, AppliesTo::ThisOnly);
                let opening = NewEntry { permissions, applies_to, ..wanted };
                opening.put(&mut acl.entries, || txn.new_id());
                added.push(("permission.entry_added", opening.payload()));
            }
            added.push(("permission.entry_added", payload));
        }
        events
            .extend(old.iter().map(|it| ("permission.entry_removed", NewEntry::of(it).payload())));
        events.extend(added);
    }
    change(txn, chain, acl)?;
    for (action, payload) in events {
        record(txn, tenant, action, chain.target(), payload)?;
    }
    Ok(())
}

/// Records the caller in an allow entry for a user or group, and returns whom to notify. The entry
/// takes the end of the principal's present grant, because `AddEntry` cannot state one. What it
/// adds ends no later than the caller's own access.
pub(super) fn prepare_entry(
    txn: &mut Txn<'_>,
    chain: &Chain,
    entries: &[Entry],
    wanted: &mut NewEntry,
) -> Result<Option<Principal>, Abort> {
    let principal = match (wanted.effect, wanted.trustee) {
        _ if txn.level()? < feature::GRANTS => return Ok(None),
        (Effect::Allow, Trustee::User(user)) => Principal::User(user),
        (Effect::Allow, Trustee::Group(group)) => Principal::Group(group),
        (Effect::Allow, Trustee::Everyone | Trustee::CreatorOwner) => {
            end_with_caller(txn, chain, entries, wanted)?;
            return Ok(None);
        }
        (Effect::Deny, _) | (_, Trustee::OwnersExcept(_)) => return Ok(None),
    };
    guest::check_grant(txn, chain, principal)?;
    let own =
        entries.iter().filter(|it| (it.trustee, it.effect) == (wanted.trustee, Effect::Allow));
    let model = own.min_by_key(|it| (it.layer, it.applies_to != wanted.applies_to));
    let expires_at = model.and_then(Entry::expires_at);
    wanted.grant = Some(Grant { granted_by: txn.author()?.1, granted_at: txn.now, expires_at });
    end_with_caller(txn, chain, entries, wanted)?;
    Ok(wanted.permissions.contains(Permission::Read).then_some(principal))
}

/// Ends an allow entry with the caller's own access, unless it only reduces a present entry.
fn end_with_caller(
    txn: &Txn<'_>,
    chain: &Chain,
    entries: &[Entry],
    wanted: &mut NewEntry,
) -> Result<(), Abort> {
    let new = (wanted.permissions, wanted.grant.and_then(|grant| grant.expires_at));
    let same = entries.iter().find(|entry| wanted.is_same_as(entry));
    if same.is_some_and(|old| own_end::covers((old.permissions, old.expires_at()), new)) {
        return Ok(());
    }
    let expires_at = own_end::shorten(txn, chain, new)?;
    if expires_at != new.1 {
        wanted.grant = Some(Grant { granted_by: txn.author()?.1, granted_at: txn.now, expires_at });
    }
    Ok(())
}

/// Returns whether an entry is for the viewer or one of the viewer's groups.
pub(crate) fn names(entry: &Entry, viewer: &Viewer) -> bool {
    match entry.trustee {
        Trustee::User(user) => viewer.is(Principal::User(user)),
        Trustee::Group(group) => viewer.is(Principal::Group(group)),
        Trustee::Everyone | Trustee::CreatorOwner | Trustee::OwnersExcept(_) => false,
    }
}

/// Returns the future ends of the viewer's access along the *chains*: items with their ancestors.
pub(super) fn ends(
    txn: &Txn<'_>,
    chains: &[&Chain],
    viewer: &Viewer,
) -> Result<BTreeSet<Timestamp>, Abort> {
    let (tables, tenant, mut ends) = (txn.reader(), viewer.tenant(), BTreeSet::new());
    for chain in chains {
        let with_entries = chain.items.iter().filter(|(_, item)| item.has_own_entries);
        let items = with_entries.map(|(id, _)| Target::Item(*id));
        for target in items.chain([Target::Share(chain.share_id)]) {
            let entries = table::get::<Acls>(tables, &(tenant, target))?.unwrap_or_default();
            let own = entries.iter().filter(|entry| {
                names(entry, viewer)
                    || matches!(entry.trustee, Trustee::Everyone | Trustee::CreatorOwner)
            });
            ends.extend(own.filter_map(Entry::expires_at));
        }
        for principal in viewer.principals() {
            let member = table::get::<Members>(tables, &(tenant, chain.share_id, principal))?;
            ends.extend(member.and_then(|member| member.expires_at));
        }
    }
    ends.retain(|end| txn.now < *end);
    Ok(ends)
}

/// Returns entries without ids that allow a user `permissions` for as long as the user's access to
/// the chains lasts, the earliest end first. When the user loses something on a chain, all that
/// they do not keep there ends.
pub(crate) fn while_held(
    txn: &Txn<'_>,
    chains: &[&Chain],
    user: UserId,
    permissions: PermissionSet,
) -> Result<Vec<Entry>, Abort> {
    let (tenant, granted_by) = txn.author()?;
    let (tables, mut left, mut entries) = (txn.reader(), permissions, Vec::new());
    if !permissions.is_empty() && txn.level()? >= feature::GRANTS {
        let present = Viewer::of_user(tables, txn.now, tenant, user)?;
        for end in ends(txn, chains, &present)? {
            let (later, before) = (Viewer::of_user(tables, end, tenant, user)?, left);
            for chain in chains {
                let kept = later.mask(tables, chain)?;
                if !(present.mask(tables, chain)? & !kept).is_empty() {
                    left = left & kept;
                }
            }
            if left != before {
                let grant = Some(Grant { granted_by, granted_at: txn.now, expires_at: Some(end) });
                entries.push(Entry { grant, ..entry_for(user, Effect::Allow, before & !left) });
            }
        }
    }
    if entries.is_empty() || !left.is_empty() {
        entries.push(entry_for(user, Effect::Allow, left));
    }
    Ok(entries)
}

/// Adds the entries from [`while_held`] to an ACL.
pub(super) fn keep_access(
    txn: &mut Txn<'_>,
    chains: &[&Chain],
    user: UserId,
    permissions: PermissionSet,
    acl: &mut Vec<Entry>,
) -> Result<(), Abort> {
    for entry in while_held(txn, chains, user, permissions)? {
        NewEntry::of(&entry).put(acl, || txn.new_id());
    }
    Ok(())
}
