//! Temporary deny entries for the moments of a later pass at which an item's own ACL cannot
//! protect it: before the item exists, while its folder moves, and while a user changes groups.
//! Those of an item that is not in its place last until it is.

use std::collections::{BTreeMap, BTreeSet};

use api_sync_engine::Failure;
use node_base::limits::ACL_ENTRIES_MAX;
use node_base::{Permission, PermissionSet};

use super::acl::{self, Acl, Entries, Slot, Terms};
use super::compare::visit_report;
use super::places::Places;
use super::plan::{Access, Principal, of_user};
use super::source::{Source, ancestry};
use super::write::{from_names, is_gone, resource_type};
use crate::journal::Kind;
use crate::people::groups::MemberChange;
use crate::{Pass, tree};

/// Above this many users, a guard names their groups, and so keeps out more users than it must.
const USERS_MAX: usize = ACL_ENTRIES_MAX / 4;

#[derive(Default)]
pub(super) struct Guards {
    by_item: BTreeMap<String, Acl>,
    /// For each group, the users who are bound by its deny entries while they join or leave it.
    movers: BTreeMap<String, BTreeSet<String>>,
}

impl Guards {
    /// Closes the contents of each folder in which a more restricted item is about to be created,
    /// to those whom the item keeps out.
    pub(super) fn for_new_items(pass: &Pass, source: &Source) -> Result<Self, Failure> {
        let mut guards = Self::default();
        for point in &source.points {
            if pass.journal.item(&point.item)?.is_some() {
                continue;
            }
            let mut above = ancestry(pass, &point.item)?;
            // A file arrives after its new folder, which then takes the guard.
            if point.is_file
                && let Some(parent) = above.get(1)
                && pass.journal.item(parent)?.is_none()
            {
                continue;
            }
            while let Some(first) = above.first()
                && pass.journal.item(first)?.is_none()
            {
                above.remove(0);
            }
            let (Some(folder), Some(around)) = (above.first(), source.nearest(&above)) else {
                continue;
            };
            let others =
                source.points[around].access.iter().filter(|it| point.owner != Some(*it.0));
            let excess = others.map(|(&user, &held)| {
                (user, held & !of_user(&point.access, user) & point.relevant())
            });
            guards.add(folder, denials(source, excess.collect(), Slot::Hold));
        }
        Ok(guards)
    }

    /// Limits each folder that moves to those who have access in both places. It gets new folders
    /// before its move, and still holds the items that leave it afterwards.
    pub(super) async fn cover_moves(
        &mut self,
        pass: &Pass,
        source: &Source,
    ) -> Result<(), Failure> {
        for folder in tree::moved_folders(pass)? {
            let (placed, around) = (pass.journal.item(&folder)?, ancestry(pass, &folder)?);
            let (Some(placed), Some(at)) = (placed, source.nearest(&around)) else { continue };
            let mut present = BTreeMap::new();
            let visited = visit_report(pass, resource_type(&placed), &placed.id, |entry| {
                let permissions = from_names(&entry.access.contents_permissions);
                present.extend(entry.user.map(|user| (user.id, permissions)));
            });
            match visited.await {
                Err(error) if is_gone(&error) => continue,
                other => other?,
            }
            let changes = source.users.iter().enumerate().map(|(user, named)| {
                let held = named.id.as_ref().and_then(|id| present.get(id).copied());
                let (held, coming) = (held.unwrap_or_default(), &source.points[at].access);
                let coming = of_user(coming, user);
                (user, (held | coming) & !(held & coming))
            });
            self.add(&folder, denials(source, changes.collect(), Slot::LateDeny));
        }
        Ok(())
    }

    /// Keeps new access in a folder from the items in it that the source has, or may have,
    /// elsewhere. Returns those items, each with the position of the share that it is in.
    pub(super) async fn cover_strays(
        &mut self,
        pass: &Pass,
        source: &Source,
    ) -> Result<Vec<(String, usize)>, Failure> {
        let (places, mut covered) = (Places::new(pass, source)?, Vec::new());
        for item in tree::stray_items(pass)?.into_iter().chain(tree::held_items(pass)?) {
            let Some(mut excess) = places.excess(&item).await? else { continue };
            // What a user has already may be the purpose of a move in ScaiDrive.
            let present = places.present(&item).await?;
            for (user, permissions) in &mut excess.users {
                let held = source.users[*user].id.as_ref().and_then(|id| present.get(id));
                *permissions = *permissions & !held.copied().unwrap_or_default();
            }
            if pass.journal.item(&item)?.is_some_and(|placed| placed.kind == Kind::File) {
                for permissions in excess.users.values_mut() {
                    *permissions = *permissions & !PermissionSet::from(Permission::Create);
                }
            }
            let entries = denials(source, excess.users, Slot::LateDeny);
            if !entries.is_empty() {
                self.add(&item, entries);
                covered.push((item, excess.share));
            }
        }
        Ok(covered)
    }

    /// Binds users by the deny entries of a group that they leave early or join late.
    pub(super) fn cover_members<'a>(&mut self, changes: impl Iterator<Item = &'a MemberChange>) {
        for change in changes {
            self.movers.insert(change.id.clone(), &change.joining | &change.leaving);
        }
    }

    fn add(&mut self, item: &str, entries: Acl) {
        for (key, terms) in entries {
            acl::add(self.by_item.entry(item.to_owned()).or_default(), key, terms);
        }
    }

    pub(super) fn items(&self) -> impl Iterator<Item = &String> {
        self.by_item.keys()
    }

    /// Returns an item's entries together with its guards.
    pub(super) fn add_to(&self, item: &str, mut entries: Acl) -> Acl {
        for (key, terms) in self.by_item.get(item).into_iter().flatten() {
            acl::add(&mut entries, key.clone(), *terms);
        }
        let mut guarded = entries.clone();
        for ((principal, slot), terms) in entries.iter().filter(|(key, _)| key.1 != Slot::Allow) {
            for user in self.movers.get(principal).into_iter().flatten() {
                acl::add(&mut guarded, (user.clone(), *slot), *terms);
            }
        }
        guarded
    }
}

/// Returns entries that deny at least these permissions to these users.
fn denials(source: &Source, mut users: Access, slot: Slot) -> Acl {
    users.retain(|_, permissions| !permissions.is_empty());
    let mut entries = Entries::new();
    let present =
        |group: usize| source.members[group].users.difference(&source.members[group].absent);
    while users.len() > USERS_MAX {
        let covered =
            |group: &usize| present(*group).filter(|user| users.contains_key(*user)).count();
        let groups = (0..source.groups.len()).filter(|group| source.groups[*group].id.is_some());
        let Some(group) = groups.max_by_key(covered).filter(|it| covered(it) > 1) else { break };
        for permissions in present(group).filter_map(|user| users.remove(user)) {
            acl::add(&mut entries, (Principal::Group(group), slot), Terms::lasting(permissions));
        }
    }
    for (user, permissions) in users {
        acl::add(&mut entries, (Principal::User(user), slot), Terms::lasting(permissions));
    }
    source.resolve(&entries)
}
