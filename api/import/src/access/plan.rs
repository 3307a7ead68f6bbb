//! Turns the source's grants and rules into ACL entries. Where the source has stated each user's
//! access, entries for single users correct whatever its rules mean differently from ours.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use node_base::{Permission, PermissionSet, Timestamp};

use super::acl::{self, Entries, Slot, Terms};

#[cfg(test)]
mod tests;

/// With more users at an item, an entry for each could exceed the size of an ACL.
const SPLIT_USERS_MAX: usize = 500;

/// A user or group, by its position in the manifest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Principal {
    User(usize),
    Group(usize),
}

/// The permissions of each user who has any.
pub(super) type Access = BTreeMap<usize, PermissionSet>;

pub(super) fn of_user(access: &Access, user: usize) -> PermissionSet {
    access.get(&user).copied().unwrap_or_default()
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Rule {
    pub(super) principal: Principal,
    pub(super) allow: PermissionSet,
    pub(super) deny: PermissionSet,
}

/// The users of a group, by their positions.
#[derive(Debug, Clone, Default)]
pub(super) struct Members {
    /// Its members at the source.
    pub(super) users: BTreeSet<usize>,
    /// The directory decides who is in it, so entries for single members would outlast that.
    pub(super) is_synced: bool,
    /// The `users` whom the synced group lacks.
    pub(super) absent: BTreeSet<usize>,
}

/// A share, or an item at which access can change.
#[derive(Debug, Clone, Default)]
pub(super) struct Point {
    pub(super) item: String,
    pub(super) is_file: bool,
    /// Whether a public link shows a folder above it.
    pub(super) is_below_link: bool,
    /// The position of the nearest point above. A share has none.
    pub(super) parent: Option<usize>,
    /// The position of its share's point.
    pub(super) share: usize,
    /// The user who owns its share.
    pub(super) owner: Option<usize>,
    pub(super) grants: Vec<(Principal, Terms)>,
    pub(super) rules: Vec<Rule>,
    /// What rules deny here to principals that the manifest lacks.
    pub(super) closed: PermissionSet,
    /// The source's own answer, here or at the nearest point above.
    pub(super) target: Option<Arc<Access>>,
    /// Its share lets contributors share, so a writer without that right needs a deny entry.
    pub(super) withholds_sharing: bool,
    /// The result of planning.
    pub(super) entries: Entries<Principal>,
    /// What these entries and those above them give.
    pub(super) access: Arc<Access>,
}

impl Point {
    /// Returns the permissions that mean something here.
    pub(super) fn relevant(&self) -> PermissionSet {
        if self.is_file { !PermissionSet::from(Permission::Create) } else { PermissionSet::ALL }
    }

    /// Returns whether a group's grant becomes one for each member. Otherwise a member who has left
    /// the grant needs a deny entry, and a link above ends at such an entry.
    pub(super) fn splits(&self, granted: PermissionSet, members: &Members) -> bool {
        let Some(target) = &self.target else { return false };
        let reads = |user: &usize| of_user(target, *user).contains(Permission::Read);
        self.is_below_link
            && self.rules.is_empty()
            && target.len() <= SPLIT_USERS_MAX
            && granted.contains(Permission::Read)
            && !members.is_synced
            && members.users.iter().any(reads)
            && !members.users.iter().all(reads)
    }
}

/// Returns a point and those above it, the nearest first.
pub(super) fn chain(points: &[Point], at: usize) -> impl Iterator<Item = &Point> {
    std::iter::successors(points.get(at), |point| points.get(point.parent?))
}

/// Returns the user's synced groups that the source gives access at a point or above it.
pub(super) fn synced_groups(
    points: &[Point],
    at: usize,
    groups: &[Members],
    user: usize,
) -> BTreeSet<usize> {
    let giving = chain(points, at).flat_map(|point| {
        let allowing = point.rules.iter().filter(|rule| !rule.allow.is_empty());
        point.grants.iter().map(|grant| grant.0).chain(allowing.map(|rule| rule.principal))
    });
    let giving = giving.filter_map(|principal| match principal {
        Principal::Group(group) => Some(group),
        Principal::User(_) => None,
    });
    giving
        .filter(|group| groups[*group].is_synced && groups[*group].users.contains(&user))
        .collect()
}

/// Denies to every user but the owner what is denied to an unknown principal, who may be any of
/// them. `points` has those above `point`.
pub(super) fn close(points: &[Point], point: &mut Point) {
    let above = || point.parent.into_iter().flat_map(|parent| chain(points, parent));
    let (all, owner) = (point.closed | union(above().map(|it| it.closed)), point.owner);
    if all.is_empty() {
        return;
    }
    let mut giving = BTreeSet::new();
    for it in above().chain([&*point]) {
        giving.extend(it.grants.iter().map(|grant| grant.0));
        giving.extend(it.rules.iter().filter(|rule| !rule.allow.is_empty()).map(|it| it.principal));
    }
    giving.retain(|principal| owner.is_none_or(|owner| *principal != Principal::User(owner)));
    point.rules.iter_mut().for_each(|rule| rule.allow = rule.allow & !all);
    point.grants.iter_mut().for_each(|(_, terms)| terms.permissions = terms.permissions & !all);
    let (allow, deny) = (PermissionSet::NONE, point.closed);
    point.rules.extend(giving.into_iter().map(|principal| Rule { principal, allow, deny }));
    if let Some(target) = &mut point.target {
        Arc::make_mut(target).retain(|user, held| {
            *held = if owner == Some(*user) { *held } else { *held & !all };
            !held.is_empty()
        });
    }
}

/// Sets the entries of all points. A point comes after the one above it.
pub(super) fn plan(points: &mut [Point], groups: &[Members], now: Timestamp) {
    for at in 0..points.len() {
        let mut planner = Planner { points, at, groups, now, entries: Entries::new() };
        let access = planner.run();
        let entries = planner.entries;
        (points[at].entries, points[at].access) = (entries, access);
    }
}

struct Planner<'a> {
    points: &'a [Point],
    at: usize,
    groups: &'a [Members],
    now: Timestamp,
    entries: Entries<Principal>,
}

impl<'a> Planner<'a> {
    fn point(&self) -> &'a Point {
        &self.points[self.at]
    }

    fn run(&mut self) -> Arc<Access> {
        let point = self.point();
        self.add_grants();
        let access = if let Some(target) = &point.target {
            for rule in &point.rules {
                self.add_rule(*rule, target);
            }
            self.withhold_sharing(|_| true);
            self.correct(target);
            self.withhold_sharing(|principal| match principal {
                Principal::User(user) => !of_user(target, user).contains(Permission::Share),
                Principal::Group(_) => false,
            });
            Arc::clone(target)
        } else {
            for rule in &point.rules {
                self.add(rule.principal, Slot::Allow, Terms::lasting(rule.allow));
                self.add(rule.principal, Slot::Deny, Terms::lasting(rule.deny));
            }
            Arc::new(self.evaluate())
        };
        self.bind_absent_members();
        let now = self.now;
        self.entries.retain(|_, terms| terms.is_live(now));
        if point.parent.is_none()
            && let Some(owner) = point.owner
        {
            self.entries.remove(&(Principal::User(owner), Slot::Allow));
        }
        if point.is_file {
            // The roles that can write also create, which means nothing for a file.
            for (key, terms) in &mut self.entries {
                if key.1 == Slot::Allow && terms.permissions.contains(Permission::Write) {
                    terms.permissions = terms.permissions | Permission::Create.into();
                }
            }
        }
        access
    }

    fn add(&mut self, principal: Principal, slot: Slot, terms: Terms) {
        let permissions = terms.permissions & self.point().relevant();
        acl::add(&mut self.entries, (principal, slot), Terms { permissions, ..terms });
    }

    /// Denies sharing to those of the `chosen` whom an entry lets write and not share.
    fn withhold_sharing(&mut self, chosen: impl Fn(Principal) -> bool) {
        if !self.point().withholds_sharing {
            return;
        }
        for ((principal, slot), Terms { permissions, .. }) in self.entries.clone() {
            let writes = slot == Slot::Allow && permissions.contains(Permission::Write);
            if writes && !permissions.contains(Permission::Share) && chosen(principal) {
                self.add(principal, Slot::LateDeny, Terms::lasting(Permission::Share.into()));
            }
        }
    }

    /// Gives a synced group's deny entries to those who are its members only at the source.
    fn bind_absent_members(&mut self) {
        let groups = self.groups;
        for ((principal, slot), terms) in self.entries.clone() {
            if let Principal::Group(group) = principal
                && slot != Slot::Allow
            {
                for user in &groups[group].absent {
                    self.add(Principal::User(*user), slot, terms);
                }
            }
        }
    }

    fn users(&self, principal: Principal) -> Vec<usize> {
        match principal {
            Principal::User(user) => vec![user],
            Principal::Group(group) => self.groups[group].users.iter().copied().collect(),
        }
    }

    fn includes(&self, principal: Principal, user: usize) -> bool {
        match principal {
            Principal::User(other) => other == user,
            Principal::Group(group) => self.groups[group].users.contains(&user),
        }
    }

    /// Adds the grants, without the permissions that none of their users has at the source.
    fn add_grants(&mut self) {
        let point = self.point();
        let mut grants = point.grants.clone();
        grants.retain(|(_, terms)| terms.is_live(self.now));
        grants.sort_by_key(|(_, terms)| std::cmp::Reverse(terms.end.unwrap_or(Timestamp::MAX)));
        for (principal, mut terms) in grants {
            if let Principal::Group(group) = principal
                && point.splits(terms.permissions, &self.groups[group])
            {
                continue;
            }
            let users = self.users(principal);
            if let Some(target) = point.target.as_ref().filter(|_| !users.is_empty()) {
                let held = users.iter().map(|user| of_user(target, *user));
                terms.permissions = terms.permissions & union(held);
            }
            let longer = self.entries.get(&(principal, Slot::Allow)).copied().unwrap_or_default();
            if !(terms.permissions & point.relevant() & !longer.permissions).is_empty() {
                self.add(principal, Slot::Allow, terms);
            }
        }
    }

    fn add_rule(&mut self, rule: Rule, target: &Access) {
        let key = (rule.principal, Slot::Allow);
        if self.point().parent.is_some() {
            self.add(rule.principal, Slot::LateDeny, Terms::lasting(rule.deny));
        } else if let Some(terms) = self.entries.get_mut(&key) {
            // On a share, every deny entry would override the memberships of the other groups.
            terms.permissions = terms.permissions & !rule.deny;
        }
        let is_temporary = self.entries.get(&key).is_some_and(|terms| terms.end.is_some());
        if matches!(rule.principal, Principal::Group(_)) && !is_temporary {
            let permissions = self.shared_by_most(rule, target);
            self.add(rule.principal, Slot::Allow, Terms::lasting(permissions));
        }
    }

    /// Returns what a rule gives to most of its group, with no end. At the source, a rule may
    /// count only for those who are members of the share, and only while they are.
    fn shared_by_most(&self, rule: Rule, target: &Access) -> PermissionSet {
        let users = self.users(rule.principal);
        if users.is_empty() {
            let own = self.grants().filter(|it| it.0 == rule.principal && it.1.end.is_none());
            return rule.allow & union(own.map(|(_, terms)| terms.permissions));
        }
        let is_shared = |permission: &Permission| {
            let holders = users.iter().filter(|user| of_user(target, **user).contains(*permission));
            holders.clone().count() * 2 > users.len()
                && holders.clone().all(|user| self.end_of(*user, (*permission).into()).is_none())
        };
        rule.allow.iter().filter(is_shared).collect()
    }

    fn grants(&self) -> impl Iterator<Item = (Principal, Terms)> + use<'a> {
        chain(self.points, self.at).flat_map(|point| point.grants.iter().copied())
    }

    /// Returns when the first of these permissions ends, by the grants that reach the user.
    fn end_of(&self, user: usize, permissions: PermissionSet) -> Option<Timestamp> {
        let own = self.grants().filter(|(principal, _)| self.includes(*principal, user));
        let own: Vec<Terms> = own.map(|(_, terms)| terms).collect();
        let end = |terms: &Terms| terms.end.unwrap_or(Timestamp::MAX);
        let last = |permission: Permission| {
            let naming = own.iter().filter(|terms| terms.permissions.contains(permission));
            naming.map(end).max().or_else(|| own.iter().map(end).max())
        };
        permissions.iter().filter_map(last).min().filter(|end| *end != Timestamp::MAX)
    }

    fn evaluate(&self) -> Access {
        let point = self.point();
        let mut access = match point.parent {
            Some(parent) => Access::clone(&self.points[parent].access),
            None => point.owner.map(|owner| (owner, PermissionSet::ALL)).into_iter().collect(),
        };
        for slot in [Slot::LateDeny, Slot::Allow, Slot::Deny] {
            for (key, terms) in self.entries.iter().filter(|(key, _)| key.1 == slot) {
                for user in self.users(key.0) {
                    let held = access.entry(user).or_default();
                    *held = match slot {
                        Slot::Allow => *held | terms.permissions,
                        Slot::Deny | Slot::LateDeny | Slot::Hold => *held & !terms.permissions,
                    };
                }
            }
        }
        access.retain(|_, held| !held.is_empty());
        access
    }

    fn correct(&mut self, target: &Access) {
        let (point, access) = (self.point(), self.evaluate());
        for &user in access.keys().chain(target.keys()).collect::<BTreeSet<_>>() {
            let [held, wanted] = [&access, target].map(|it| of_user(it, user) & point.relevant());
            if point.owner != Some(user) {
                self.add(Principal::User(user), Slot::Deny, Terms::lasting(held & !wanted));
            }
            let missing = wanted & !held;
            if missing.is_empty() {
                continue;
            }
            let end = self.end_of(user, missing);
            // With all of the user's permissions, the entry is a role that the share dialog names.
            // But it must not repeat what a synced group gives.
            let is_role = self.end_of(user, wanted) == end
                && synced_groups(self.points, self.at, self.groups, user).is_empty();
            let permissions = if is_role { wanted } else { missing };
            let terms = Terms { permissions, end };
            if terms.is_live(self.now) {
                self.add(Principal::User(user), Slot::Allow, terms);
            }
        }
    }
}

pub(super) fn union(sets: impl Iterator<Item = PermissionSet>) -> PermissionSet {
    sets.fold(PermissionSet::NONE, |all, set| all | set)
}
