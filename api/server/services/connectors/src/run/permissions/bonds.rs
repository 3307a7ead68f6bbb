//! Ties the entries that a move gives single users in place of a Unix group to their groups,
//! because no run updates those entries after the move.

use std::collections::{BTreeMap, BTreeSet};

use api_connectors_source::{Acl, Rights};
use api_ops::OpError;
use api_ops::meta::Refusal;
use api_ops::meta::command::connector::SetMoveBonds;
use api_ops::meta::table::acl::{Target, Trustee};
use api_ops::meta::table::import::GroupBond;
use api_sync_core::split;
use node_base::{GroupId, PermissionSet, UserId};

use super::audience::Memberships;
use super::{Permissions, upwards};
use crate::lock;
use crate::run::error::Stop;
use crate::run::pass::Pass;

const TOO_MANY: &str = "Too many items have another Unix group than their folder, so that their \
                        permissions name single users. Give them their folder's group.";

/// A user, and groups of which they must stay in one.
pub(super) type Condition = (UserId, Vec<GroupId>);

/// Returns the users whom an entry of their own lets read.
fn named_readers(acl: &Acl<Trustee>) -> impl Iterator<Item = UserId> {
    let reads = acl.entries.iter().filter(|it| it.allow && it.rights.0 & Rights::READ != 0);
    reads.filter_map(|it| if let Trustee::User(user) = it.principal { Some(user) } else { None })
}

/// Returns the groups that give a user a right, or `None` if they have it without a group.
fn groups(acl: &Acl<Trustee>, right: u8, user: UserId, all: &Memberships) -> Option<Vec<GroupId>> {
    let allows = acl.entries.iter().filter(|it| it.allow && it.this && it.rights.0 & right != 0);
    let own = allows.map(|it| it.principal).filter(|it| all.includes(*it, Some(user)));
    own.map(|it| if let Trustee::Group(group) = it { Some(group) } else { None }).collect()
}

impl Permissions {
    /// Notes the conditions of the users whom `limited` names, but the item's own ACL does not.
    pub(super) fn note_by_user(
        &self,
        path: &str,
        [own, limited]: [&Acl<Trustee>; 2],
        all: &Memberships,
    ) {
        let (mut state, mut conditions) = (lock(&self.state), BTreeSet::new());
        for user in named_readers(limited).filter(|user| named_readers(own).all(|it| it != *user)) {
            let above = upwards(split(path).0).chain([""]);
            let above = above.filter_map(|folder| state.folder_acls.get(folder));
            let needs = above.map(|acl| (acl, Rights::TRAVERSE)).chain([(own, Rights::READ)]);
            let needed = needs.filter_map(|(acl, right)| groups(acl, right, user, all));
            conditions.extend(needed.map(|groups| (user, groups)));
        }
        if !conditions.is_empty() {
            state.by_user.insert(path.to_owned(), conditions);
        }
    }
}

impl Pass<'_> {
    pub(in crate::run) async fn store_bonds(&self) -> Result<(), Stop> {
        let Some(permissions) = &self.run.permissions else { return Ok(()) };
        let mut by_user = BTreeMap::<UserId, Vec<GroupBond>>::new();
        for (path, conditions) in &lock(&permissions.state).by_user {
            let Some(item) = self.snapshot.items.get(path) else { continue };
            let (target, permissions) = (Target::Item(item.id), PermissionSet::ALL);
            for (user, groups) in conditions.iter().cloned() {
                by_user.entry(user).or_default().push(GroupBond { target, groups, permissions });
            }
        }
        for (user, bonds) in by_user {
            let command = SetMoveBonds { run: self.run.lease, user, bonds };
            match Box::pin(self.run.ops().propose_as_node(command)).await {
                Err(OpError::Refused(Refusal::Invalid { .. })) => {
                    lock(&self.run.errors).insert(String::new(), TOO_MANY.to_owned());
                }
                result => result?,
            }
        }
        Ok(())
    }
}
