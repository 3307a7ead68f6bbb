//! Compares a directory with the users and groups that are linked to it, without any I/O.

use std::collections::{BTreeMap, BTreeSet};

use api_ops::meta::command::directory_sync::Change;
use api_ops::meta::query::directory_sync::{LinkedEntries, LinkedUser};
use api_ops::meta::table::directory_sync::{EntryIds, Problem};
use node_base::{GroupId, Sha256, UserId, sha256};

use crate::relink::{self, Relinks};
use crate::snapshot::{Snapshot, SourceUser};

/// A server hides what the bind account may not read, and reports no error. Removals that exceed
/// both of these limits therefore need confirmation.
const UNCONFIRMED_REMOVALS_MAX: usize = 10;
const UNCONFIRMED_PERCENT_MAX: usize = 20;

#[derive(Debug, Default)]
pub(crate) struct Plan {
    /// Removals, and changes to users and groups. New memberships are planned after these.
    pub(crate) changes: Vec<Change>,
    pub(crate) held_removals: Vec<Change>,
}

impl Plan {
    /// A member who is removed because the group has left the directory keeps its deny entries.
    pub(crate) fn keep_denials(&mut self, source: &Snapshot, linked: &LinkedEntries) {
        let missing = linked.groups.iter().filter(|(guid, _)| !source.groups.contains_key(*guid));
        let missing: BTreeSet<GroupId> = missing.map(|(_, group)| group.id).collect();
        for change in &mut self.changes {
            if let Change::SetMember { group, user, is_member: false } = *change
                && missing.contains(&group)
            {
                *change = Change::LeaveMissingGroup { group, user };
            }
        }
    }
}

struct Removal {
    change: Change,
    /// Whether a skipped entry could be the reason for it.
    is_uncertain: bool,
}

/// Returns what a confirmation knows a removal or a relink by.
pub(crate) fn key(change: &Change) -> Option<Sha256> {
    let text = match change {
        Change::SetActive { user, is_active: false } => user.to_string(),
        Change::SetMember { group, user, is_member: false } => format!("{group} {user}"),
        Change::SaveGroup { existing: Some(group), .. } => group.to_string(),
        Change::RelinkUser { user, guid, .. } => return Some(relink::key(user, guid)),
        Change::RelinkGroup { group, guid, .. } => return Some(relink::key(group, guid)),
        _ => return None,
    };
    Some(sha256(text.as_bytes()))
}

pub(crate) fn is_confirmed(change: &Change, confirmed: &BTreeSet<Sha256>) -> bool {
    key(change).is_some_and(|key| confirmed.contains(&key))
}

/// An entry that waits to be relinked can take access away, but gives none.
pub(crate) fn entries(
    source: &Snapshot,
    linked: &LinkedEntries,
    relinks: &Relinks,
    confirmed: &BTreeSet<Sha256>,
) -> Plan {
    let mut plan = Plan::default();
    for dn in source.skipped_users.dns.iter().chain(&source.skipped_groups.dns) {
        plan.changes.push(Change::Skip { name: dn.clone(), problem: Problem::InvalidValue });
    }
    let mut locked = BTreeSet::new();
    for user in &source.users {
        if let Some(known) = linked.users.get(&user.ids.guid).filter(|user| !user.is_offboarded) {
            update_user(user, known, &mut plan.changes);
        } else if let Some(known) = relinks.users.get(&user.ids.guid) {
            plan.changes.push(skip(user, Problem::NewId));
            if known.is_active && user.is_active == Some(false) {
                plan.changes.push(Change::SetActive { user: known.id, is_active: false });
                locked.insert(known.id);
            }
        }
    }
    let (removals, is_unusual) = removals(source, &relinks.assume(linked));
    for Removal { change, is_uncertain } in removals {
        if matches!(&change, Change::SetActive { user, .. } if locked.contains(user)) {
            continue;
        }
        if (is_uncertain || is_unusual || source.is_partial) && !is_confirmed(&change, confirmed) {
            plan.held_removals.push(change);
        } else {
            plan.changes.push(change);
        }
    }
    add_users(source, linked, relinks, &mut plan.changes);
    let mut groups: Vec<_> =
        source.groups.iter().map(|(guid, group)| (group, linked.groups.get(guid))).collect();
    // A rename can free the name of a new group.
    groups.sort_by_key(|(_, known)| known.is_none());
    for (group, known) in groups {
        if relinks.groups.contains_key(&group.ids.guid) {
            plan.changes.push(Change::Skip { name: group.name.clone(), problem: Problem::NewId });
        } else if known.is_none_or(|known| known.name != group.name || known.ids != group.ids) {
            let (ids, name) = (group.ids.clone(), group.name.clone());
            let existing = known.map(|known| known.id);
            plan.changes.push(Change::SaveGroup { existing, ids, name });
        }
    }
    plan
}

fn skip(user: &SourceUser, problem: Problem) -> Change {
    Change::Skip { name: user.emails.first().unwrap_or(&user.name).clone(), problem }
}

/// The status is a change of its own, so that an invalid address cannot hold up a suspension.
fn update_user(user: &SourceUser, known: &LinkedUser, changes: &mut Vec<Change>) {
    match user.is_active {
        None => changes.push(skip(user, Problem::UnknownStatus)),
        Some(true) if !known.link.is_suspended_by_sync => {}
        Some(false) if !known.is_active => {}
        Some(is_active) => changes.push(Change::SetActive { user: known.id, is_active }),
    }
    let email = user.emails.first().unwrap_or(&known.email);
    if (email, &user.name, &user.ids) != (&known.email, &known.name, &known.link.ids) {
        let (ids, email, name) = (user.ids.clone(), email.clone(), user.name.clone());
        changes.push(Change::UpdateUser { user: known.id, ids, email, name });
    }
}

/// Of several entries with one address, only a single enabled one gets the account.
fn add_users(
    source: &Snapshot,
    linked: &LinkedEntries,
    relinks: &Relinks,
    changes: &mut Vec<Change>,
) {
    let mut by_email = BTreeMap::<String, Vec<(&SourceUser, &String, bool)>>::new();
    for user in source.users.iter().filter(|user| !linked.users.contains_key(&user.ids.guid)) {
        match (user.emails.first(), user.is_active) {
            _ if relinks.users.contains_key(&user.ids.guid) => {}
            (None, _) => changes.push(skip(user, Problem::NoEmail)),
            (_, None) => changes.push(skip(user, Problem::UnknownStatus)),
            (Some(email), _) if source.skipped_users.has_name(email) => {
                changes.push(skip(user, Problem::EmailTaken));
            }
            (Some(email), Some(is_active)) => {
                by_email.entry(email.to_lowercase()).or_default().push((user, email, is_active));
            }
        }
    }
    for rivals in by_email.values() {
        let enabled = rivals.iter().filter(|(_, _, is_active)| *is_active).count();
        for &(user, email, is_active) in rivals {
            changes.push(if rivals.len() == 1 || (is_active && enabled == 1) {
                let (ids, email, name) = (user.ids.clone(), email.clone(), user.name.clone());
                Change::AddUser { ids, email, name, is_active }
            } else {
                skip(user, Problem::EmailTaken)
            });
        }
    }
}

fn members(source: &Snapshot, linked: &LinkedEntries, group: &[u8]) -> BTreeSet<UserId> {
    let indexes = source.groups.get(group).into_iter().flat_map(|group| &group.members);
    let users = indexes.filter_map(|at| linked.users.get(&source.users[*at].ids.guid));
    users.filter(|user| !user.is_offboarded).map(|user| user.id).collect()
}

/// Returns the changes for what the directory no longer has, and whether they are unusually many.
fn removals(source: &Snapshot, linked: &LinkedEntries) -> (Vec<Removal>, bool) {
    let is_many = |removals: &[Removal], total: usize| {
        let count = removals.iter().filter(|removal| !removal.is_uncertain).count();
        count > UNCONFIRMED_REMOVALS_MAX && count * 100 > total * UNCONFIRMED_PERCENT_MAX
    };
    let present: BTreeSet<_> = source.users.iter().map(|user| &user.ids.guid).collect();
    let (mut removals, mut uncertain_users) = (Vec::new(), BTreeSet::new());
    for (guid, user) in linked.users.iter().filter(|(guid, _)| !present.contains(guid)) {
        let is_uncertain = source.skipped_users.may_include(guid, &[&user.email, &user.name]);
        uncertain_users.extend(is_uncertain.then_some(user.id));
        if user.is_active {
            let change = Change::SetActive { user: user.id, is_active: false };
            removals.push(Removal { change, is_uncertain });
        }
    }
    let (suspensions, mut memberships) = (removals.len(), 0);
    for (guid, group) in &linked.groups {
        let is_uncertain = match source.groups.get(guid) {
            Some(found) => found.is_partial,
            None => source.skipped_groups.may_include(guid, &[&group.name]),
        };
        // A deny entry for its SID must not map to an empty group.
        if !source.groups.contains_key(guid) && !group.ids.sids.is_empty() {
            let (ids, name) =
                (EntryIds { guid: guid.clone(), ..EntryIds::default() }, group.name.clone());
            let change = Change::SaveGroup { existing: Some(group.id), ids, name };
            removals.push(Removal { change, is_uncertain });
        }
        memberships += group.members.len();
        for &user in group.members.difference(&members(source, linked, guid)) {
            let change = Change::SetMember { group: group.id, user, is_member: false };
            let is_uncertain = is_uncertain || uncertain_users.contains(&user);
            removals.push(Removal { change, is_uncertain });
        }
    }
    let active = linked.users.values().filter(|user| user.is_active).count();
    let (of_users, of_groups) = removals.split_at(suspensions);
    let is_unusual = is_many(of_users, active) || is_many(of_groups, memberships);
    (removals, is_unusual)
}

pub(crate) fn new_memberships(source: &Snapshot, linked: &LinkedEntries) -> Vec<Change> {
    let mut changes = Vec::new();
    for (guid, group) in &linked.groups {
        for &user in members(source, linked, guid).difference(&group.members) {
            changes.push(Change::SetMember { group: group.id, user, is_member: true });
        }
    }
    changes
}

/// Returns the user name of each linked user. One that several entries have goes to none.
pub(crate) fn logins(source: &Snapshot, linked: &LinkedEntries) -> Vec<(UserId, String)> {
    let mut holders = BTreeMap::<String, Vec<_>>::new();
    for (guid, login) in &source.logins {
        holders.entry(login.to_lowercase()).or_default().push((guid, login));
    }
    let only = |holders: Vec<(&Vec<u8>, &String)>| {
        let [(guid, login)] = holders[..] else { return None };
        Some((linked.users.get(guid).filter(|user| !user.is_offboarded)?.id, login.clone()))
    };
    holders.into_values().filter_map(only).collect()
}
