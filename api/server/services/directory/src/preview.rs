//! Describes changes for review, and predicts what a sync would make of them.

use std::collections::{BTreeMap, BTreeSet};

use api_ops::meta::command::directory_sync::Change;
use api_ops::meta::field::{self, folded};
use api_ops::meta::query::directory_sync::{LinkedEntries, NameHolder, TakenNames};
use api_ops::meta::table::directory_sync::{EntryIds, ListedAction, ListedChange, Problem};
use node_base::{GroupId, UserId};

use crate::plan;
use crate::snapshot::Snapshot;

pub(crate) struct Describer<'a> {
    source: &'a Snapshot,
    linked: &'a LinkedEntries,
    users: BTreeMap<UserId, &'a String>,
    groups: BTreeMap<GroupId, &'a String>,
    entry_names: BTreeMap<&'a Vec<u8>, &'a String>,
}

impl<'a> Describer<'a> {
    pub(crate) fn new(source: &'a Snapshot, linked: &'a LinkedEntries) -> Self {
        Self {
            source,
            linked,
            users: linked.users.values().map(|user| (user.id, &user.email)).collect(),
            groups: linked.groups.values().map(|group| (group.id, &group.name)).collect(),
            entry_names: source.users.iter().map(|user| (&user.ids.guid, &user.name)).collect(),
        }
    }

    pub(crate) fn list(&self, changes: &[Change]) -> Vec<ListedChange> {
        changes.iter().filter_map(|change| self.describe(change)).collect()
    }

    fn describe(&self, change: &Change) -> Option<ListedChange> {
        use ListedAction as Action;
        let (action, name, detail) = match change {
            Change::AddUser { email, name, .. } => (Action::CreateUser, email, Some(name.clone())),
            Change::UpdateUser { user, email, name, .. } => {
                (Action::UpdateUser, *self.users.get(user)?, Some(format!("{name} <{email}>")))
            }
            Change::SetActive { user, is_active } => {
                let action = if *is_active { Action::ActivateUser } else { Action::SuspendUser };
                (action, *self.users.get(user)?, None)
            }
            Change::SaveGroup { existing: None, name, .. } => (Action::CreateGroup, name, None),
            Change::SaveGroup { ids, name, .. } if !self.source.groups.contains_key(&ids.guid) => {
                (Action::RemoveGroupSids, name, None)
            }
            Change::SaveGroup { existing: Some(group), name, .. } => {
                (Action::UpdateGroup, *self.groups.get(group)?, Some(name.clone()))
            }
            Change::SetMember { group, user, is_member } => {
                let action = if *is_member { Action::AddMember } else { Action::RemoveMember };
                (action, *self.users.get(user)?, self.groups.get(group).copied().cloned())
            }
            Change::RelinkUser { guid, name, .. } => {
                (Action::RelinkUser, name, self.entry_names.get(guid).copied().cloned())
            }
            Change::RelinkGroup { name, .. } => (Action::RelinkGroup, name, None),
            // Lists are made before a removal becomes `LeaveMissingGroup`.
            Change::Skip { .. }
            | Change::LeaveMissingGroup { .. }
            | Change::NotePassword { .. }
            | Change::SetLogin { .. } => return None,
        };
        Some(ListedChange { key: plan::key(change), action, name: name.clone(), detail })
    }

    /// Returns what a sync would change. Turns the changes that it would reject into skips.
    pub(crate) fn dry_run(
        &self,
        changes: &mut [Change],
        mut tenant: TenantModel,
    ) -> Vec<ListedChange> {
        let (mut listed, mut added) = (Vec::new(), BTreeSet::new());
        for change in changes {
            let Some(mut line) = self.describe(change) else { continue };
            if let Err(problem) = tenant.apply(change, &mut line) {
                let name = match change {
                    Change::AddUser { email: name, .. }
                    | Change::UpdateUser { email: name, .. }
                    | Change::SaveGroup { name, .. } => name.clone(),
                    _ => line.name,
                };
                *change = Change::Skip { name, problem };
                continue;
            }
            if let Change::AddUser { ids, .. } | Change::SaveGroup { ids, .. } = change {
                added.insert(ids.guid.clone());
            }
            listed.push(line.clone());
            if let Change::AddUser { is_active: false, .. } = change {
                listed.push(ListedChange { action: ListedAction::SuspendUser, ..line });
            }
        }
        for (guid, group) in &self.source.groups {
            let members = self.linked.groups.get(guid).map(|known| &known.members);
            if members.is_none() && !added.contains(guid) {
                continue;
            }
            for entry in group.members.iter().map(|at| &self.source.users[*at]) {
                let email = match self.linked.users.get(&entry.ids.guid) {
                    Some(user) if user.is_offboarded || tenant.is_protected(&user.email) => None,
                    Some(user) if members.is_some_and(|all| all.contains(&user.id)) => None,
                    Some(user) => Some(&user.email),
                    None => entry.emails.first().filter(|_| added.contains(&entry.ids.guid)),
                };
                listed.extend(email.map(|email| ListedChange {
                    key: None,
                    action: ListedAction::AddMember,
                    name: email.clone(),
                    detail: Some(group.name.clone()),
                }));
            }
        }
        listed
    }
}

/// The part of a tenant that decides whether a change creates, links or conflicts.
pub(crate) struct TenantModel {
    pub(crate) names: TakenNames,
    pub(crate) links_existing_groups: bool,
}

impl TenantModel {
    fn is_protected(&self, email: &str) -> bool {
        self.names.users.get(&folded(email)) == Some(&NameHolder::Protected)
    }

    fn apply(&mut self, change: &Change, line: &mut ListedChange) -> Result<(), Problem> {
        match change {
            Change::SaveGroup { existing, name, .. } => {
                field::display_name("name", name).map_err(|_| Problem::InvalidValue)?;
                match self.names.groups.get(&folded(name)).filter(|_| existing.is_none()) {
                    Some(NameHolder::Local)
                        if self.links_existing_groups
                            || self.names.awaited.contains(&folded(name)) =>
                    {
                        line.action = ListedAction::LinkGroup;
                    }
                    Some(_) => return Err(Problem::NameTaken),
                    None => {}
                }
                take_name(&mut self.names.groups, &line.name, name).ok_or(Problem::NameTaken)
            }
            _ if self.is_protected(&line.name) => Err(Problem::ProtectedAccount),
            Change::AddUser { ids, email, name, .. }
            | Change::UpdateUser { ids, email, name, .. } => {
                field::email("email", email).map_err(|_| Problem::InvalidValue)?;
                if line.action == ListedAction::CreateUser {
                    (line.action, line.name) = self.find_account((email, name), ids)?;
                } else if self.names.users.get(&folded(email)) == Some(&NameHolder::Guest) {
                    return Err(Problem::EmailOfGuest);
                }
                take_name(&mut self.names.users, &line.name, email).ok_or(Problem::EmailTaken)
            }
            _ => Ok(()),
        }
    }

    fn find_account(
        &self,
        (email, person): (&str, &str),
        ids: &EntryIds,
    ) -> Result<(ListedAction, String), Problem> {
        for name in [email].into_iter().chain(ids.sign_in_name.as_deref()) {
            let leaver = self.names.leavers.get(&folded(name));
            match self.names.users.get(&folded(name)) {
                Some(NameHolder::Local) if leaver.is_some_and(|old| *old != folded(person)) => {
                    return Err(Problem::EmailTaken);
                }
                Some(NameHolder::Local) => return Ok((ListedAction::LinkUser, name.to_owned())),
                Some(NameHolder::Managed) => return Err(Problem::EmailTaken),
                Some(NameHolder::Protected) => return Err(Problem::ProtectedAccount),
                Some(NameHolder::Guest) | None => {}
            }
        }
        let is_guest = self.names.users.contains_key(&folded(email));
        let action = if is_guest { ListedAction::ConvertGuest } else { ListedAction::CreateUser };
        Ok((action, email.to_owned()))
    }
}

/// Returns `None` if another user or group has the new name.
fn take_name(names: &mut BTreeMap<String, NameHolder>, old: &str, new: &str) -> Option<()> {
    let (old, new) = (folded(old), folded(new));
    (old == new || !names.contains_key(&new)).then(|| {
        names.remove(&old);
        names.insert(new, NameHolder::Managed);
    })
}
