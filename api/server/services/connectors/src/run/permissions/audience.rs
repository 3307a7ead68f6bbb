//! Evaluates ACLs for a tenant's users, and limits an ACL to the users who can reach its item.
//!
//! An ACL cannot say "members of both groups". An allow entry that would admit a user whom a folder
//! or the SMB share stops is therefore replaced, using the group memberships during the run.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use api_connectors_source::{Acl, AclEntry, Rights};
use api_ops::meta::query::directory;
use api_ops::meta::table::acl::Trustee;
use api_ops::meta::table::people::{GroupMembers, UserStatus};
use api_ops::meta::{Reader, TableError, table};
use node_base::{GroupId, TenantId, UserId};

use crate::lock;

/// `None` stands for a user who is added later, and is in no group.
type User = Option<UserId>;
type Entry = AclEntry<Trustee>;

/// A tenant's users without its guests, and the members of each group that has any.
#[derive(PartialEq, Eq)]
pub(super) struct Memberships {
    pub(super) users: BTreeSet<User>,
    pub(super) groups: BTreeMap<GroupId, BTreeSet<User>>,
}

impl Memberships {
    pub(super) fn read(tables: &dyn Reader, tenant: TenantId) -> Result<Self, TableError> {
        let rows = directory::users(tables, tenant)?.into_iter();
        let rows = rows.filter(|(_, user)| user.status != UserStatus::Deleted && !user.is_guest());
        let users: BTreeSet<User> = rows.map(|(id, _)| Some(id)).chain([None]).collect();
        let mut groups: BTreeMap<GroupId, BTreeSet<User>> = BTreeMap::new();
        for ((_, group, user), ()) in table::all::<GroupMembers>(tables, &(tenant,))? {
            if users.contains(&Some(user)) {
                groups.entry(group).or_default().insert(Some(user));
            }
        }
        Ok(Self { users, groups })
    }

    pub(super) fn has_user(&self, user: UserId) -> bool {
        self.users.contains(&Some(user))
    }

    pub(super) fn includes(&self, trustee: Trustee, user: User) -> bool {
        match trustee {
            Trustee::User(id) => user == Some(id),
            Trustee::Group(id) => self.groups.get(&id).is_some_and(|all| all.contains(&user)),
            Trustee::Everyone => true,
            Trustee::CreatorOwner | Trustee::OwnersExcept(_) => false,
        }
    }

    fn members(&self, trustee: Trustee) -> BTreeSet<User> {
        match trustee {
            Trustee::User(id) => BTreeSet::from([Some(id)]),
            Trustee::Group(id) => self.groups.get(&id).cloned().unwrap_or_default(),
            Trustee::Everyone | Trustee::CreatorOwner => self.users.clone(),
            Trustee::OwnersExcept(_) => BTreeSet::new(),
        }
    }

    /// Returns what an ACL allows a user on its own item.
    pub(super) fn rights(&self, acl: &Acl<Trustee>, user: User) -> u8 {
        let own = acl.entries.iter().filter(|it| it.this && self.includes(it.principal, user));
        own.rev().fold(0, |sum, it| if it.allow { sum | it.rights.0 } else { sum & !it.rights.0 })
    }

    pub(super) fn allows(&self, acl: &Acl<Trustee>, user: UserId, rights: u8) -> bool {
        self.rights(acl, Some(user)) & rights == rights
    }

    /// Returns each user's rights in two ACLs.
    pub(super) fn compare<'a>(
        &'a self,
        acls: [&'a Acl<Trustee>; 2],
    ) -> impl Iterator<Item = [u8; 2]> + 'a {
        self.users.iter().map(move |user| acls.map(|acl| self.rights(acl, *user)))
    }

    /// Returns whether `new` gives any user one of `rights` that `old` does not.
    pub(super) fn gains(&self, new: &Acl<Trustee>, old: &Acl<Trustee>, rights: u8) -> bool {
        let gained = |user: User| self.rights(new, user) & !self.rights(old, user);
        self.users.iter().any(|user| gained(*user) & rights != 0)
    }
}

/// The users who may pass through a folder and all above it. The default lets everyone pass.
#[derive(Default)]
pub(super) struct Gate {
    passing: Option<BTreeSet<User>>,
    /// The groups that those folders name, and whose members all pass.
    groups: BTreeSet<GroupId>,
    /// The SMB share's limit: sets of rights, each with the users who have all of them. A set of
    /// users comes before its subsets, so that their deny entries take nothing from it.
    caps: Option<Arc<[(u8, Gate)]>>,
    /// Most items have one of few ACLs. `None` stands for this gate itself.
    inner: Mutex<BTreeMap<Acl<Trustee>, Option<Arc<Gate>>>>,
    limited: Mutex<BTreeMap<Acl<Trustee>, Arc<Acl<Trustee>>>>,
    stopping: Mutex<BTreeMap<Acl<Trustee>, bool>>,
}

impl Gate {
    /// Returns the gate of an SMB share, which limits each right on its own.
    pub(super) fn of_share(share: &Acl<Trustee>, all: &Memberships) -> Arc<Self> {
        let granted: BTreeSet<u8> = all.users.iter().map(|user| all.rights(share, *user)).collect();
        // Each right is joined by those that all its holders have, so entries are rarely split.
        let mut sets = BTreeSet::new();
        for right in (0..Rights::ALL.count_ones()).map(|bit| 1_u8 << bit) {
            let holders = granted.iter().map(|it| it & Rights::ALL).filter(|it| it & right != 0);
            sets.extend(holders.reduce(|common, it| common & it));
        }
        let cap =
            |rights: u8| (rights, Self::default().narrow(share, rights, all).unwrap_or_default());
        let mut caps: Vec<(u8, Self)> = sets.into_iter().map(cap).collect();
        caps.sort_by_key(|(rights, _)| rights.count_ones());
        let is_open = granted.iter().all(|it| it & Rights::ALL == Rights::ALL);
        Arc::new(Self { caps: (!is_open).then(|| Arc::from(caps)), ..Self::default() })
    }

    /// Returns a gate for the users who may write a folder.
    pub(super) fn of_writers(folder: &Acl<Trustee>, all: &Memberships) -> Self {
        Self::default().narrow(folder, Rights::CREATE, all).unwrap_or_default()
    }

    pub(super) fn is_closed(&self) -> bool {
        self.passing.as_ref().is_some_and(BTreeSet::is_empty)
            || self.caps.as_ref().is_some_and(|caps| caps.is_empty())
    }

    /// Returns whether an ACL lets a user read whom this gate stops.
    pub(super) fn stops_a_reader(&self, acl: &Acl<Trustee>, all: &Memberships) -> bool {
        let Some(passing) = &self.passing else { return false };
        let mut cache = lock(&self.stopping);
        if let Some(known) = cache.get(acl) {
            return *known;
        }
        let mut stopped = all.users.difference(passing).filter(|user| user.is_some());
        let stops = stopped.any(|user| all.rights(acl, *user) & Rights::READ != 0);
        cache.insert(acl.clone(), stops);
        stops
    }

    /// Returns the gate of a folder behind this one.
    pub(super) fn enter(self: &Arc<Self>, folder: &Acl<Trustee>, all: &Memberships) -> Arc<Self> {
        let mut cache = lock(&self.inner);
        let narrow = || self.narrow(folder, Rights::TRAVERSE, all).map(Arc::new);
        let inner = cache.entry(folder.clone()).or_insert_with(narrow);
        Arc::clone(inner.as_ref().unwrap_or(self))
    }

    /// Returns a gate that also requires `rights` in an ACL, or `None` if that stops no more users.
    fn narrow(&self, acl: &Acl<Trustee>, rights: u8, all: &Memberships) -> Option<Self> {
        let before = self.passing.as_ref().unwrap_or(&all.users);
        let passes = |user: &User| all.rights(acl, *user) & rights == rights;
        let passing: BTreeSet<User> = before.iter().copied().filter(passes).collect();
        let (mut groups, caps) = (self.groups.clone(), self.caps.clone());
        for entry in acl.entries.iter().filter(|it| it.rights.0 & rights != 0) {
            if let (Trustee::Group(id), true) = (entry.principal, entry.allow && entry.this) {
                groups.insert(id);
            }
        }
        groups.retain(|id| all.groups.get(id).is_some_and(|it| it.is_subset(&passing)));
        (passing.len() < before.len()).then(|| Self {
            passing: Some(passing),
            groups,
            caps,
            ..Self::default()
        })
    }

    /// Returns an ACL that allows the same to the users who pass, up to the SMB share's limit, and
    /// nothing to others.
    pub(super) fn limit(&self, mut acl: Acl<Trustee>, all: &Memberships) -> Arc<Acl<Trustee>> {
        acl.entries.iter_mut().for_each(|entry| entry.rights.0 &= Rights::ALL);
        acl.entries.retain(|entry| entry.rights.0 != 0);
        if self.passing.is_none() && self.caps.is_none() {
            return Arc::new(acl);
        }
        let mut cache = lock(&self.limited);
        Arc::clone(cache.entry(acl).or_insert_with_key(|acl| {
            let mut entries = Vec::new();
            for (position, entry) in acl.entries.iter().enumerate() {
                entries.extend(self.replace(entry, &acl.entries[..position], all));
            }
            let entries = self.cap(entries, all);
            Arc::new(Acl { entries, protected: acl.protected, unix_owner: acl.unix_owner.clone() })
        }))
    }

    fn cap(&self, entries: Vec<Entry>, all: &Memberships) -> Vec<Entry> {
        let Some(caps) = self.caps.as_deref() else { return entries };
        let mut capped = Vec::new();
        for (position, entry) in entries.iter().enumerate() {
            if !entry.allow {
                capped.push(entry.clone());
                continue;
            }
            let mut undecided = entry.rights.0;
            for (rights, gate) in caps {
                if undecided & rights != 0 {
                    let part = Entry { rights: Rights(entry.rights.0 & rights), ..*entry };
                    capped.extend(gate.replace(&part, &entries[..position], all));
                    undecided &= !rights;
                }
            }
        }
        capped
    }

    fn replace(&self, entry: &Entry, earlier: &[Entry], all: &Memberships) -> Vec<Entry> {
        let Some(passing) = self.passing.as_ref().filter(|_| entry.allow) else {
            return vec![entry.clone()];
        };
        let is_admitted = |user: &User| {
            let denies = earlier.iter().filter(|it| !it.allow && all.includes(it.principal, *user));
            let denies = denies.filter(|it| it.this >= entry.this && it.children >= entry.children);
            denies.fold(entry.rights.0, |left, it| left & !it.rights.0) != 0
        };
        let like = |principal, allow| Entry { principal, allow, ..*entry };
        let members = all.members(entry.principal);
        let stopped: Vec<User> = members.difference(passing).copied().filter(is_admitted).collect();
        let mut left: BTreeSet<User> = members.intersection(passing).copied().collect();
        if left.contains(&None) || stopped.is_empty() && !left.is_empty() {
            let denies = stopped.into_iter().flatten().map(|id| like(Trustee::User(id), false));
            return denies.chain([entry.clone()]).collect();
        }
        let mut entries = Vec::new();
        // A user's own rights never go to a group, which can get more members.
        for id in self.groups.iter().filter(|_| !matches!(entry.principal, Trustee::User(_))) {
            if let Some(group) = all.groups.get(id).filter(|group| group.is_subset(&members)) {
                left.retain(|user| !group.contains(user));
                entries.push(like(Trustee::Group(*id), true));
            }
        }
        entries.extend(left.into_iter().flatten().map(|id| like(Trustee::User(id), true)));
        entries
    }
}

#[cfg(test)]
pub(super) mod tests {
    use std::sync::Arc;

    use api_connectors_source::{Acl, AclEntry, Rights};
    use api_ops::meta::table::acl::Trustee;
    use proptest::collection::{btree_set, vec};
    use proptest::prelude::{ProptestConfig, Strategy};
    use proptest::test_runner::RngSeed;
    use proptest::{prop_assert_eq, proptest};

    use super::{Gate, Memberships};

    pub(in crate::run::permissions) fn acl() -> impl Strategy<Value = Acl<Trustee>> {
        let entry = |(id, effect, rights, scope): (u128, u8, u8, u8)| {
            let principal = match id {
                0..4 => Trustee::User(id.into()),
                4..7 => Trustee::Group(id.into()),
                _ => Trustee::Everyone,
            };
            let rights = Rights(rights & 7 | if rights > 7 { Rights::TRAVERSE } else { 0 });
            AclEntry { principal, allow: effect > 0, rights, this: scope > 0, children: scope != 1 }
        };
        vec((0..10_u128, 0..4_u8, 0..32_u8, 0..6_u8).prop_map(entry), 1..6)
            .prop_map(|entries| Acl { entries, ..Acl::default() })
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            cases: 2000,
            rng_seed: RngSeed::Fixed(1),
            failure_persistence: None,
            ..ProptestConfig::default()
        })]

        #[test]
        fn exactly_the_users_who_pass_every_folder_keep_what_the_share_allows(
            groups in vec(btree_set((0..4_u128).prop_map(|id| Some(id.into())), 1..4), 2),
            folders in vec(acl(), 0..4),
            share in proptest::option::of(acl()),
            item in acl(),
        ) {
            let all = Memberships {
                users: (0..4_u128).map(|id| Some(id.into())).chain([None]).collect(),
                groups: (4_u128..).map(Into::into).zip(groups).collect(),
            };
            let outer = share.as_ref().map_or_else(Arc::default, |acl| Gate::of_share(acl, &all));
            let gate = folders.iter().fold(outer, |at, acl| at.enter(acl, &all));
            let limited = gate.limit(item.clone(), &all);
            for &user in &all.users {
                let passes = folders.iter().all(|it| all.rights(it, user) & Rights::TRAVERSE != 0);
                let expected = if passes { all.rights(&item, user) & Rights::ALL } else { 0 };
                let cap = share.as_ref().map_or(Rights::ALL, |acl| all.rights(acl, user));
                prop_assert_eq!(all.rights(&limited, user), expected & cap);
            }
        }
    }
}
