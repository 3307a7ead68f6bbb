//! Reads the manifest's grants, rules and answers into planned points. Its memory grows with the
//! number of those records, not with that of the files.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use api_sync_engine::Failure;
use node_base::{Permission, PermissionSet};

use super::acl::{self, Acl, Entries, Terms};
use super::plan::{self, Access, Members, Point, Principal, Rule};
use crate::Pass;
use crate::journal::Kind;
use crate::manifest::{self, Record};
use crate::people::{self, directory, groups, guests};

/// No tree is deeper, so a longer walk has met a cycle.
const DEPTH_MAX: usize = 4_096;

/// A user or group of the manifest.
pub(super) struct Named {
    pub(super) source_id: String,
    /// The server's id.
    pub(super) id: Option<String>,
}

#[derive(Default)]
pub(super) struct Source {
    pub(super) users: Vec<Named>,
    pub(super) groups: Vec<Named>,
    /// The users whose accounts are those of guests, by their positions.
    pub(super) guests: BTreeMap<usize, guests::State>,
    /// In the order of `groups`.
    pub(super) members: Vec<Members>,
    /// A point comes after the one above it.
    pub(super) points: Vec<Point>,
    pub(super) positions: BTreeMap<String, usize>,
    /// The items that exist, but that the exporter could not read.
    pub(super) unreadable: BTreeSet<String>,
    /// The items whose records name something that the manifest lacks, and that thing.
    pub(super) unknown: BTreeSet<(String, String)>,
}

#[derive(Default)]
struct Reader {
    source: Source,
    users: BTreeMap<String, usize>,
    groups: BTreeMap<String, usize>,
    points: BTreeMap<String, Point>,
    /// Most items have the same answer as another, which is then stored once.
    answers: BTreeSet<Arc<Access>>,
    /// The items that a public link shows.
    linked: BTreeSet<String>,
}

fn permissions(names: &[manifest::Permission]) -> PermissionSet {
    let convert = |name: &manifest::Permission| match name {
        manifest::Permission::Read => Permission::Read,
        manifest::Permission::Write => Permission::Write,
        manifest::Permission::Create => Permission::Create,
        manifest::Permission::Delete => Permission::Delete,
        manifest::Permission::Share => Permission::Share,
        manifest::Permission::Manage => Permission::ManagePermissions,
    };
    names.iter().map(convert).collect()
}

impl Reader {
    fn point(&mut self, item: String) -> &mut Point {
        self.points.entry(item).or_default()
    }

    fn principal(
        &mut self,
        item: &str,
        user: Option<String>,
        group: Option<String>,
    ) -> Option<Principal> {
        let (found, name) = match (user, group) {
            (Some(user), _) => (self.users.get(&user).copied().map(Principal::User), user),
            (_, Some(group)) => (self.groups.get(&group).copied().map(Principal::Group), group),
            (None, None) => (None, "of a record that names none".to_owned()),
        };
        if found.is_none() {
            self.source.unknown.insert((item.to_owned(), format!("the user or group {name}")));
        }
        found
    }

    fn members(&self, pass: &Pass, group: &manifest::Group) -> Result<Members, Failure> {
        let users = group.members.iter().filter_map(|user| self.users.get(user));
        let mut members = Members { users: users.copied().collect(), ..Members::default() };
        if let Some(accounts) = directory::members(pass, &group.id)? {
            let is_absent = |user: &usize| {
                self.source.users[*user].id.as_ref().is_some_and(|id| !accounts.contains(id))
            };
            members.absent = members.users.iter().copied().filter(is_absent).collect();
            members.is_synced = true;
        }
        Ok(members)
    }

    fn read(&mut self, pass: &Pass, record: Record) -> Result<(), Failure> {
        match record {
            Record::User(user) => {
                self.users.insert(user.id.clone(), self.source.users.len());
                let (id, at) = (people::user_id(pass, &user.id)?, self.source.users.len());
                self.source.guests.extend(guests::state(pass, &user.id)?.map(|it| (at, it)));
                self.source.users.push(Named { source_id: user.id, id });
            }
            Record::Group(group) => {
                self.source.members.push(self.members(pass, &group)?);
                self.groups.insert(group.id.clone(), self.source.groups.len());
                let id = groups::group_id(pass, &group.id)?;
                self.source.groups.push(Named { source_id: group.id, id });
            }
            Record::Share(share) => {
                let owner = share.owner.and_then(|owner| self.users.get(&owner).copied());
                self.point(share.id).owner = owner;
            }
            Record::Grant(grant) => {
                if let Some(principal) = self.principal(&grant.item, grant.user, grant.group) {
                    let end = grant.expires_at.map(|end| end.0);
                    let terms = Terms { permissions: permissions(&grant.permissions), end };
                    self.point(grant.item).grants.push((principal, terms));
                }
            }
            Record::Rule(rule) => {
                let (allow, deny) = (permissions(&rule.allow), permissions(&rule.deny));
                let principal = self.principal(&rule.item, rule.user, rule.group);
                let point = self.point(rule.item);
                match principal {
                    Some(principal) => point.rules.push(Rule { principal, allow, deny }),
                    None => point.closed = point.closed | deny,
                }
            }
            Record::Access(answer) => {
                let known = answer
                    .users
                    .iter()
                    .filter_map(|(user, names)| Some((*self.users.get(user)?, permissions(names))));
                let access = Arc::new(known.collect::<Access>());
                let access = self.answers.get(&access).cloned().unwrap_or(access);
                self.answers.insert(Arc::clone(&access));
                self.point(answer.item).target = Some(access);
            }
            Record::Link(link) if link.kind != manifest::LinkKind::Upload => {
                let is_live = link.expires_at.is_none_or(|end| pass.engine.world.wall() < end.0);
                self.linked.extend(is_live.then_some(link.item));
            }
            Record::Skipped(skipped) if skipped.keep => self.source.unreadable.extend(skipped.item),
            _ => {}
        }
        Ok(())
    }
}

/// Returns an item and those above it, the nearest first. It is empty for an unknown item.
pub(super) fn ancestry(pass: &Pass, item: &str) -> Result<Vec<String>, Failure> {
    let mut items = vec![item.to_owned()];
    while let Some(last) = items.last().filter(|_| items.len() <= DEPTH_MAX) {
        match pass.listed(last)?.map(|listed| listed.parent) {
            Some(Some(parent)) => items.push(parent),
            Some(None) => return Ok(items),
            None => break,
        }
    }
    Ok(Vec::new())
}

impl Source {
    pub(super) fn load(pass: &Pass) -> Result<Self, Failure> {
        let mut reader = Reader::default();
        for record in pass.records()? {
            reader.read(pass, record?)?;
        }
        let Reader { mut source, points, linked, .. } = reader;
        let mut ordered = Vec::new();
        for (item, point) in points {
            match ancestry(pass, &item)?.len() {
                0 => drop(source.unknown.insert((item, "this item".to_owned()))),
                depth => ordered.push((depth, Point { item, ..point })),
            }
        }
        ordered.sort_by_key(|(depth, _)| *depth);
        for (_, mut point) in ordered {
            point.is_file = pass.listed(&point.item)?.is_some_and(|it| it.kind == Kind::File);
            let items = ancestry(pass, &point.item)?;
            point.parent = source.nearest(&items);
            point.is_below_link = items.iter().skip(1).any(|item| linked.contains(item));
            point.share = source.points.len();
            if let Some(above) = point.parent.map(|parent| &source.points[parent]) {
                (point.share, point.owner) = (above.share, above.owner);
                point.target = point.target.or_else(|| above.target.clone());
            }
            plan::close(&source.points, &mut point);
            source.positions.insert(point.item.clone(), source.points.len());
            source.points.push(point);
        }
        let now = pass.engine.world.wall();
        plan::plan(&mut source.points, &source.members, now);
        let mixed = super::resharing::mixed_shares(pass, &source);
        if !mixed.is_empty() {
            source
                .points
                .iter_mut()
                .for_each(|it| it.withholds_sharing = mixed.contains(&it.share));
            plan::plan(&mut source.points, &source.members, now);
        }
        source.name_guests();
        Ok(source)
    }

    /// Gives guests the entries of their groups, which they cannot join, and no more than a guest
    /// can have.
    fn name_guests(&mut self) {
        let beyond = PermissionSet::from(Permission::Share) | Permission::ManagePermissions.into();
        for point in self.points.iter_mut().filter(|_| !self.guests.is_empty()) {
            for ((principal, slot), terms) in point.entries.clone() {
                let Principal::Group(group) = principal else { continue };
                let members = self.members[group].users.iter();
                for guest in members.filter(|it| self.guests.contains_key(it)) {
                    acl::add(&mut point.entries, (Principal::User(*guest), slot), terms);
                }
            }
            point.entries.retain(|(principal, slot), terms| {
                let Principal::User(user) = principal else { return true };
                let Some(state) = self.guests.get(user) else { return true };
                terms.permissions = terms.permissions & !beyond;
                !terms.permissions.is_empty()
                    && (*slot != acl::Slot::Allow || *state == guests::State::Active)
            });
        }
    }

    /// Returns the position of the first of these items that is a point.
    pub(super) fn nearest(&self, items: &[String]) -> Option<usize> {
        items.iter().find_map(|item| self.positions.get(item).copied())
    }

    /// Returns the entries by the server's ids, without those of principals that it lacks.
    pub(super) fn resolve(&self, entries: &Entries<Principal>) -> Acl {
        let mut resolved = Acl::new();
        for (&(principal, slot), terms) in entries {
            let named = match principal {
                Principal::User(user) => &self.users[user],
                Principal::Group(group) => &self.groups[group],
            };
            // After a merge, two users have one account.
            if let Some(id) = &named.id {
                acl::add(&mut resolved, (id.clone(), slot), *terms);
            }
        }
        resolved
    }
}
