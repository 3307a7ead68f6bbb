//! Turns search results into users and groups, and sets aside those that cannot be identified.

use std::collections::{BTreeMap, BTreeSet};

use api_ops::meta::command::directory_sync::PasswordStamp;
use api_ops::meta::query::directory_sync::LinkedEntries;
use api_ops::meta::table::directory_sync::{DirectoryKind, DirectorySettings, EntryIds};
use node_base::Timestamp;

use crate::error::ReadError;
use crate::ldap::Entry;
use crate::membership::{flatten, normalize_dn};
use crate::read::SearchResults;
use crate::schema;

#[derive(Debug, Clone)]
pub(crate) struct SourceUser {
    pub(crate) ids: EntryIds,
    pub(crate) name: String,
    /// The first is the one for the account.
    pub(crate) emails: Vec<String>,
    pub(crate) is_active: Option<bool>,
}

/// Moves an account's current address to the front. LDAP does not keep values in order.
pub(crate) fn prefer_address(emails: &mut [String], current: &str) {
    let current = current.to_lowercase();
    emails.sort_by_cached_key(|email| email.to_lowercase() != current);
}

#[derive(Debug, Clone)]
pub(crate) struct SourceGroup {
    pub(crate) ids: EntryIds,
    pub(crate) name: String,
    /// Indexes into the snapshot's users.
    pub(crate) members: Vec<usize>,
    /// Whether it contains a group whose members are unknown.
    pub(crate) is_partial: bool,
}

/// Entries without a readable and unique id.
#[derive(Debug, Clone, Default)]
pub(crate) struct SkippedEntries {
    pub(crate) dns: Vec<String>,
    guids: BTreeSet<Vec<u8>>,
    /// Names and addresses, in lower case.
    names: BTreeSet<String>,
    has_nameless: bool,
}

impl SkippedEntries {
    fn add(&mut self, entry: &Entry, emails: Vec<String>) {
        let (dn, name) = (schema::clean(&entry.dn), schema::name(entry));
        self.has_nameless |= emails.is_empty() && name == dn;
        self.dns.push(dn);
        self.guids.extend(schema::guids(entry).cloned());
        self.names.extend(emails.into_iter().chain([name]).map(|name| name.to_lowercase()));
    }

    /// Returns whether a linked user or group that seems to be gone could be one of these.
    pub(crate) fn may_include(&self, guid: &[u8], names: &[&str]) -> bool {
        self.has_nameless
            || self.guids.contains(guid)
            || names.iter().any(|name| self.has_name(name))
    }

    pub(crate) fn has_name(&self, name: &str) -> bool {
        self.names.contains(&name.to_lowercase())
    }
}

/// The DNs that have each id. An id that several entries share identifies none of them.
struct IdOwners<'a>(BTreeMap<&'a Vec<u8>, BTreeSet<&'a str>>);

impl<'a> IdOwners<'a> {
    fn new(entries: &'a [Entry]) -> Self {
        let mut owners = BTreeMap::<_, BTreeSet<&str>>::new();
        for entry in entries {
            for guid in schema::guids(entry) {
                owners.entry(guid).or_default().insert(&entry.dn);
            }
        }
        Self(owners)
    }

    /// Prefers the id that is already linked, since the bind account's permissions decide which
    /// of an entry's ids it sees.
    fn identify<T>(&self, entry: &Entry, linked: &BTreeMap<Vec<u8>, T>) -> Option<EntryIds> {
        let guid = schema::guids(entry).min_by_key(|guid| !linked.contains_key(*guid))?;
        (self.0.get(guid)?.len() == 1).then(|| schema::ids(entry, guid))
    }
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Snapshot {
    pub(crate) users: Vec<SourceUser>,
    /// By the user's GUID.
    pub(crate) password_stamps: BTreeMap<Vec<u8>, PasswordStamp>,
    /// The user names, by GUID.
    pub(crate) logins: BTreeMap<Vec<u8>, String>,
    /// By GUID.
    pub(crate) groups: BTreeMap<Vec<u8>, SourceGroup>,
    pub(crate) skipped_users: SkippedEntries,
    pub(crate) skipped_groups: SkippedEntries,
    /// Whether some entries may be on another server.
    pub(crate) is_partial: bool,
}

impl Snapshot {
    pub(crate) fn new(
        mut found: SearchResults,
        settings: &DirectorySettings,
        linked: &LinkedEntries,
        now: Timestamp,
    ) -> Result<Self, ReadError> {
        // Active Directory always refers to its other partitions, which hold none of its users.
        let is_partial = found.has_references && settings.kind == DirectoryKind::Ldap;
        let mut snapshot = Self { is_partial, ..Self::default() };
        // An entry that changes during the search can be on two pages.
        let mut seen = BTreeSet::new();
        found.users.retain(|entry| seen.insert(entry.dn.clone()));
        let owners = IdOwners::new(&found.users);
        let ids: Vec<_> =
            found.users.iter().map(|entry| owners.identify(entry, &linked.users)).collect();
        let mut taken = BTreeSet::new();
        for (entry, ids) in std::mem::take(&mut found.users).into_iter().zip(ids) {
            let mut emails = schema::emails(&entry, settings.email_attribute.as_deref());
            if let Some(known) = ids.as_ref().and_then(|ids| linked.users.get(&ids.guid)) {
                prefer_address(&mut emails, &known.email);
            }
            taken.extend(emails.first().map(|email| email.to_lowercase()));
            if let Some(ids) = ids {
                let is_active = schema::is_active(&entry, settings.kind, now);
                let stamp = schema::password_stamp(&entry);
                snapshot.password_stamps.extend(stamp.map(|stamp| (ids.guid.clone(), stamp)));
                snapshot.logins.extend(schema::login(&entry).map(|it| (ids.guid.clone(), it)));
                snapshot.users.push(SourceUser {
                    ids,
                    name: schema::user_name(&entry),
                    emails,
                    is_active,
                });
                found.users.push(entry);
            } else {
                snapshot.skipped_users.add(&entry, emails);
            }
        }
        if snapshot.users.is_empty() {
            return Err(snapshot
                .skipped_users
                .dns
                .pop()
                .map_or(ReadError::NoUsers, ReadError::NoId));
        }
        // One user's principal name must not claim the account with another's address.
        for user in &mut snapshot.users {
            user.ids.sign_in_name.take_if(|name| taken.contains(&name.to_lowercase()));
        }
        snapshot.add_groups(&found, linked)?;
        Ok(snapshot)
    }

    fn add_groups(
        &mut self,
        found: &SearchResults,
        linked: &LinkedEntries,
    ) -> Result<(), ReadError> {
        let SearchResults { users, groups, selected, .. } = found;
        let mut selected: BTreeSet<String> = selected
            .as_ref()
            .unwrap_or(groups)
            .iter()
            .map(|entry| normalize_dn(&entry.dn))
            .collect();
        let unreadable: Vec<Entry> =
            groups.iter().filter(|entry| entry.attributes.is_empty()).cloned().collect();
        let contents = flatten(users, groups)?.into_iter().zip(flatten(&unreadable, groups)?);
        let (owners, mut skipped) = (IdOwners::new(groups), Vec::new());
        for (entry, (members, unreadable)) in groups.iter().zip(contents) {
            if !selected.remove(&normalize_dn(&entry.dn)) {
                // It can be nested in a selected group, whose removals it then holds.
                if entry.attributes.is_empty() {
                    self.skipped_groups.dns.push(schema::clean(&entry.dn));
                }
                continue;
            }
            if let Some(ids) = owners.identify(entry, &linked.groups) {
                let (name, is_partial) = (schema::name(entry), !unreadable.is_empty());
                self.groups
                    .insert(ids.guid.clone(), SourceGroup { ids, name, members, is_partial });
            } else {
                skipped.push(entry);
            }
        }
        if !selected.is_empty() {
            return Err(ReadError::Setting("selects groups that are not below the base DN"));
        }
        let names: BTreeSet<&String> = self.groups.values().map(|group| &group.name).collect();
        for entry in skipped {
            // FreeIPA repeats every POSIX group there, for old clients.
            let is_copy = normalize_dn(&entry.dn).contains(",cn=compat,")
                && names.contains(&schema::name(entry));
            if !is_copy {
                self.skipped_groups.add(entry, Vec::new());
            }
        }
        Ok(())
    }
}
