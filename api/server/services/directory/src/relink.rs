//! Finds the entries that may be linked users and groups under new ids.
//!
//! Only an administrator can tell such an entry from a newcomer with a leaver's address.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use api_ops::meta::command::directory_sync::Change;
use api_ops::meta::field::folded;
use api_ops::meta::query::directory_sync::{LinkedEntries, LinkedGroup, LinkedUser};
use node_base::{Sha256, sha256};

use crate::snapshot::{Snapshot, SourceUser};

/// Users and groups whose entries are gone, by the GUIDs of the entries that match them.
#[derive(Debug, Default)]
pub(crate) struct Relinks {
    pub(crate) users: BTreeMap<Vec<u8>, LinkedUser>,
    pub(crate) groups: BTreeMap<Vec<u8>, LinkedGroup>,
    /// Whether most users have new ids, as when the directory was loaded into a new server.
    is_reload: bool,
}

impl Relinks {
    pub(crate) fn find(source: &Snapshot, linked: &LinkedEntries) -> Self {
        let mut matches = match_users(source, linked);
        let kept = source.users.iter().filter(|user| linked.users.contains_key(&user.ids.guid));
        let is_reload = matches.len() > kept.count().max(1);
        // On other days, these are successors who got a leaver's address.
        matches.retain(|(entry, user)| {
            let is_first = entry.emails.first().is_some_and(|it| folded(it) == folded(&user.email));
            is_reload || (is_first && !user.is_offboarded)
        });
        let refused = &linked.refused_relinks;
        matches.retain(|(entry, user)| !refused.contains(&key(user.id, &entry.ids.guid)));
        let mut groups = match_groups(source, linked);
        groups.retain(|guid, group| !refused.contains(&key(group.id, guid)));
        let users = matches.into_iter().map(|(entry, user)| (entry.ids.guid.clone(), user.clone()));
        Self { users: users.collect(), groups, is_reload }
    }

    /// Returns the links from which removals follow. A reload alone removes no one.
    pub(crate) fn assume<'a>(&self, linked: &'a LinkedEntries) -> Cow<'a, LinkedEntries> {
        if !self.is_reload {
            return Cow::Borrowed(linked);
        }
        let mut linked = linked.clone();
        for (guid, user) in &self.users {
            linked.users.remove(&user.link.ids.guid);
            linked.users.insert(guid.clone(), user.clone());
        }
        for (guid, group) in &self.groups {
            linked.groups.remove(&group.ids.guid);
            linked.groups.insert(guid.clone(), group.clone());
        }
        Cow::Owned(linked)
    }

    /// Leavers come first: a sync that is interrupted halfway no longer sees a reload.
    pub(crate) fn changes(&self) -> Vec<Change> {
        let mut users: Vec<_> = self.users.iter().collect();
        users.sort_by_key(|(_, user)| !user.is_offboarded);
        let users = users.into_iter().map(|(guid, user)| Change::RelinkUser {
            user: user.id,
            guid: guid.clone(),
            name: user.email.clone(),
        });
        let groups = self.groups.iter().map(|(guid, group)| Change::RelinkGroup {
            group: group.id,
            guid: guid.clone(),
            name: group.name.clone(),
        });
        users.chain(groups).collect()
    }
}

/// Identifies the relink of a user or group to an entry. Refusals are stored under it.
pub(crate) fn key(id: impl Display, guid: &[u8]) -> Sha256 {
    sha256(format!("{id} {}", sha256(guid)).as_bytes())
}

/// Of several entries with a user's address, only a single enabled one matches.
fn match_users<'a>(
    source: &'a Snapshot,
    linked: &'a LinkedEntries,
) -> Vec<(&'a SourceUser, &'a LinkedUser)> {
    let present: BTreeSet<_> = source.users.iter().map(|user| &user.ids.guid).collect();
    let mut missing = BTreeMap::<String, (&LinkedUser, Vec<&SourceUser>)>::new();
    for (guid, user) in &linked.users {
        let email = folded(&user.email);
        let is_reused = user.is_offboarded && missing.contains_key(&email);
        if !present.contains(guid) && !is_reused && !source.skipped_users.has_name(&email) {
            missing.insert(email, (user, Vec::new()));
        }
    }
    for entry in source.users.iter().filter(|user| !linked.users.contains_key(&user.ids.guid)) {
        // An entry can also have the address of a predecessor, who is no longer active.
        let emails = entry.emails.iter().map(|email| folded(email));
        let known = emails.filter(|email| missing.contains_key(email));
        let best = known.min_by_key(|email| !missing[email].0.is_active);
        if let Some((_, rivals)) = best.and_then(|email| missing.get_mut(&email)) {
            rivals.push(entry);
        }
    }
    let mut matches = Vec::new();
    for (user, mut rivals) in missing.into_values() {
        if rivals.len() > 1 {
            rivals.retain(|entry| entry.is_active == Some(true));
        }
        if let [entry] = rivals[..] {
            matches.push((entry, user));
        }
    }
    matches
}

fn match_groups(source: &Snapshot, linked: &LinkedEntries) -> BTreeMap<Vec<u8>, LinkedGroup> {
    let mut by_name = BTreeMap::<String, Vec<&Vec<u8>>>::new();
    for (guid, entry) in &source.groups {
        if !linked.groups.contains_key(guid) {
            by_name.entry(folded(&entry.name)).or_default().push(guid);
        }
    }
    let mut matches = BTreeMap::new();
    for (old, group) in &linked.groups {
        if !source.groups.contains_key(old)
            && !source.skipped_groups.has_name(&group.name)
            && let Some(&[guid]) = by_name.get(&folded(&group.name)).map(Vec::as_slice)
        {
            matches.insert(guid.clone(), group.clone());
        }
    }
    matches
}
