//! Narrows the ACL of a restored copy to what another item or share allows.
//!
//! It compares entries and not users, so the cost does not grow with the size of groups, and the
//! result also holds for their future members. Where an ACL cannot express the exact intersection,
//! the result allows less.

use std::collections::BTreeSet;

use node_base::{GroupId, Permission, PermissionSet, TenantId, UserId, limits};
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::{AppliesTo, Effect, Entry, Trustee};
use raft_schema::table::people::UserGroups;
use raft_schema::tables::TableError;

use super::{cap_memberships, closed, deny_everything, has_effect, live_inherited};
use crate::rules::Txn;
use crate::rules::permission::acl_store::{Acl, granted_by, load_acl, save};
use crate::rules::permission::intersect::to_rights;

pub(crate) struct Restriction {
    /// Whose permissions were reduced.
    pub(crate) trustees: BTreeSet<Trustee>,
    /// The ACL would be too long, and denies everything instead.
    pub(crate) is_closed: bool,
}

/// Makes `copy` allow no more than `model`. Returns `None` if it did not need to change.
pub(crate) fn to_model(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    copy: &Chain,
    model: &Chain,
) -> Result<Option<Restriction>, TableError> {
    let [own, inherited] = effective(txn, tenant, copy)?;
    let ours = [own.as_slice(), inherited.as_slice()].concat();
    let theirs = effective(txn, tenant, model)?.concat();
    let end = ours.iter().rev().zip(theirs.iter().rev()).take_while(is_same).count();
    let (our_end, their_end) = (ours.len() - end, theirs.len() - end);
    let start = ours[..our_end].iter().zip(&theirs[..their_end]).take_while(is_same).count();
    let (our_part, their_part) = (&ours[start..our_end], &theirs[start..their_end]);
    let groups = Memberships::of(txn, tenant, &[our_part, their_part].concat())?;

    // The model's deny entries come first, so any of its grants can justify one of the copy.
    let mut grants = their_part.to_vec();
    grants.retain(|entry| entry.effect == Effect::Allow);
    grants.extend_from_slice(&theirs[their_end..]);
    let (mut kept, mut trustees) = (our_part.to_vec(), BTreeSet::new());
    for entry in kept.iter_mut().filter(|entry| entry.effect == Effect::Allow) {
        let allowed = groups.confirmed(&grants, entry);
        trustees.extend((allowed != entry.permissions).then_some(entry.trustee));
        entry.permissions = allowed;
    }
    let mut added = their_part.to_vec();
    for entry in &mut added {
        let confirmed = groups.confirmed(&ours[start..], entry);
        if entry.effect == Effect::Allow {
            entry.permissions = confirmed;
        } else {
            entry.permissions = entry.permissions & !confirmed;
            trustees.extend((!entry.permissions.is_empty()).then_some(entry.trustee));
        }
    }
    // Future members of the share get nothing below a folder that does not inherit.
    let is_isolated = |chain: &Chain| chain.items.iter().any(|(_, item)| !item.inherits);
    let must_isolate = !copy.items.is_empty() && is_isolated(model) && !is_isolated(copy);
    if trustees.is_empty() && !must_isolate {
        return Ok(None);
    }
    let mut entries = [&ours[..start], &added[..], &kept[..], &ours[our_end..]].concat();
    entries.retain(|entry| !entry.permissions.is_empty());
    let inherits = copy.item().is_none_or(|item| item.inherits)
        && !must_isolate
        && entries.ends_with(&inherited);
    if inherits {
        entries.truncate(entries.len() - inherited.len());
    }
    cap_memberships(txn, tenant, copy, &mut entries)?;
    let is_closed = replace(txn, tenant, copy, Acl { entries, inherits })?;
    Ok(Some(Restriction { trustees, is_closed }))
}

/// Denies users the permission to share the copy, which keeps their links out of it.
pub(crate) fn deny_sharing(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    copy: &Chain,
    trustees: BTreeSet<Trustee>,
) -> Result<Restriction, TableError> {
    let Acl { entries, inherits } = load_acl(txn.reader(), tenant, copy)?;
    let permissions = PermissionSet::from(Permission::Share);
    let denials =
        trustees.iter().map(|it| Entry { trustee: *it, permissions, ..deny_everything() });
    let entries = denials.chain(entries).collect();
    let is_closed = replace(txn, tenant, copy, Acl { entries, inherits })?;
    Ok(Restriction { trustees, is_closed })
}

/// Stores entries that are in the order of evaluation. Returns whether they were too many.
fn replace(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    copy: &Chain,
    ordered: Acl,
) -> Result<bool, TableError> {
    let mut acl = to_rights(ordered.entries, ordered.inherits);
    let is_closed = acl.entries.len() > limits::ACL_ENTRIES_MAX;
    if is_closed {
        acl.entries = closed(&acl.entries);
    }
    for entry in &mut acl.entries {
        entry.id = txn.new_id();
    }
    save(txn, tenant, copy, acl)?;
    Ok(is_closed)
}

/// Returns the own and the inherited entries, with what each membership gives now.
fn effective(
    txn: &Txn<'_>,
    tenant: TenantId,
    chain: &Chain,
) -> Result<[Vec<Entry>; 2], TableError> {
    let Acl { entries, inherits } = load_acl(txn.reader(), tenant, chain)?;
    let mut own = Vec::new();
    for mut entry in entries {
        if let Some(membership) = entry.membership {
            entry.permissions = granted_by(txn, tenant, chain.share_id, membership)?;
        }
        if has_effect(txn, tenant, &entry)? {
            own.push(entry);
        }
    }
    Ok([own, if inherits { live_inherited(txn, tenant, chain)? } else { Vec::new() }])
}

fn is_same((a, b): &(&Entry, &Entry)) -> bool {
    let term = |it: &Entry| (it.trustee, it.effect, it.applies_to, it.permissions, it.expires_at());
    term(a) == term(b)
}

/// The groups of the users that some entries name, and the guests among those users.
struct Memberships(BTreeSet<(UserId, GroupId)>, BTreeSet<Trustee>);

impl Memberships {
    fn of(txn: &Txn<'_>, tenant: TenantId, entries: &[Entry]) -> Result<Self, TableError> {
        let mut pairs = BTreeSet::new();
        for entry in entries {
            if let Trustee::User(user) = entry.trustee {
                let keys = table::some::<UserGroups>(txn.reader(), &(tenant, user), usize::MAX)?;
                pairs.extend(keys.into_iter().map(|key| (user, key.2)));
            }
        }
        Ok(Self(pairs, raft_meta::query::guest::among(txn.reader(), tenant, entries)?))
    }

    /// Returns the permissions of `entry` on which `acl` has the same effect, for every user and
    /// item that the entry applies to.
    fn confirmed(&self, acl: &[Entry], entry: &Entry) -> PermissionSet {
        let (mut open, mut confirmed) = (entry.permissions, PermissionSet::NONE);
        for other in acl {
            let covers = match (entry.trustee, other.trustee) {
                _ if entry.is_owner_limit() != other.is_owner_limit() => continue,
                (_, Trustee::Everyone)
                    if other.effect == Effect::Allow && self.1.contains(&entry.trustee) =>
                {
                    continue;
                }
                (Trustee::User(a), Trustee::User(b)) if a != b => continue,
                (Trustee::User(a), Trustee::Group(b)) if !self.0.contains(&(a, b)) => continue,
                (Trustee::User(_), Trustee::Group(_)) | (_, Trustee::Everyone) => true,
                (a, b) => a == b,
            };
            if other.effect != entry.effect {
                open = open & !other.permissions;
            } else if covers
                && other.outlasts(entry)
                && [entry.applies_to, AppliesTo::ThisAndChildren].contains(&other.applies_to)
            {
                confirmed = confirmed | (open & other.permissions);
            }
        }
        confirmed
    }
}
