//! A tenant's directory sync: its state, when it is due, and what it manages.

use std::collections::{BTreeMap, BTreeSet};

use node_base::{GroupId, TenantId, Timestamp, UserId};
use raft_schema::table;
use raft_schema::table::directory_sync::{
    Directories, Directory, DirectoryGroups, DirectoryStates, DirectoryUsers, EntryIds, SyncState,
    UserLink,
};
use raft_schema::table::people::{
    GroupMembers, Groups, Principal, Standing, Tenants, UserStatus, Users,
};
use raft_schema::table::restore::Integration;
use raft_schema::tables::{Reader, TableError};

use super::vectorization::administered_tenant;
use super::{Denied, offboarding, people, restore};
use crate::access::Viewer;

#[derive(Debug, Clone)]
pub struct DirectoryView {
    pub row: Option<Directory>,
    /// The [mark](table::mark) of `row`, or 0.
    pub mark: u64,
    pub state: SyncState,
    pub is_paused: bool,
}

/// Returns the directory of the viewer's tenant.
///
/// # Errors
/// If the viewer is no administrator.
pub fn get(tables: &dyn Reader, viewer: &Viewer) -> Result<Box<DirectoryView>, Denied> {
    Ok(find(tables, administered_tenant(viewer)?)?)
}

pub fn find(tables: &dyn Reader, tenant: TenantId) -> Result<Box<DirectoryView>, TableError> {
    let row = table::get::<Directories>(tables, &(tenant,))?;
    Ok(Box::new(DirectoryView {
        mark: row.as_ref().map_or(Ok(0), table::mark::<Directories>)?,
        row,
        state: table::get::<DirectoryStates>(tables, &(tenant,))?.unwrap_or_default(),
        is_paused: restore::is_paused(tables, Integration::Directory)?,
    }))
}

/// Returns the active tenants whose sync is due, starting with the one that has waited longest.
pub fn due(tables: &dyn Reader, now: Timestamp) -> Result<Vec<TenantId>, TableError> {
    let mut due = BTreeSet::new();
    for (key, state) in table::all::<DirectoryStates>(tables, &())? {
        if state.is_due(now)
            && !restore::is_paused(tables, Integration::Directory)?
            && table::get::<Tenants>(tables, &key)?
                .is_some_and(|tenant| tenant.standing == Standing::Active)
        {
            due.insert((state.last.map(|last| last.run), key.0));
        }
    }
    Ok(due.into_iter().map(|(_, tenant)| tenant).collect())
}

#[derive(Debug, Clone)]
pub struct LinkedUser {
    pub id: UserId,
    pub link: UserLink,
    pub email: String,
    pub name: String,
    pub is_active: bool,
    /// The sync leaves such a user as it is.
    pub is_offboarded: bool,
}

#[derive(Debug, Clone)]
pub struct LinkedGroup {
    pub id: GroupId,
    pub ids: EntryIds,
    pub name: String,
    /// Only those who are linked to the directory, and not off-boarded.
    pub members: BTreeSet<UserId>,
}

/// The users and groups that a sync manages, by their GUIDs.
#[derive(Debug, Clone, Default)]
pub struct LinkedEntries {
    pub users: BTreeMap<Vec<u8>, LinkedUser>,
    pub groups: BTreeMap<Vec<u8>, LinkedGroup>,
}

pub fn linked(tables: &dyn Reader, tenant: TenantId) -> Result<LinkedEntries, TableError> {
    let mut linked = LinkedEntries::default();
    for (key, link) in table::all::<DirectoryUsers>(tables, &(tenant,))? {
        let Some(row) = table::get::<Users>(tables, &key)? else { continue };
        let is_offboarded = offboarding::is_offboarded(tables, tenant, key.1)?;
        // A leaver's entry stays taken until an administrator adds the address again.
        if row.status == UserStatus::Deleted
            && (!is_offboarded
                || linked.users.contains_key(&link.ids.guid)
                || has_unlinked_user(tables, tenant, &row.email)?)
        {
            continue;
        }
        let (is_active, name) = (row.status == UserStatus::Active, row.display_name);
        let user = LinkedUser { id: key.1, link, email: row.email, name, is_active, is_offboarded };
        linked.users.insert(user.link.ids.guid.clone(), user);
    }
    let users: BTreeSet<UserId> =
        linked.users.values().filter(|user| !user.is_offboarded).map(|user| user.id).collect();
    for (key, ids) in table::all::<DirectoryGroups>(tables, &(tenant,))? {
        let Some(row) = table::get::<Groups>(tables, &key)? else { continue };
        let members = table::all::<GroupMembers>(tables, &key)?.into_iter();
        let members = members.map(|(key, ())| key.2).filter(|user| users.contains(user)).collect();
        let group = LinkedGroup { id: key.1, ids, name: row.name, members };
        linked.groups.insert(group.ids.guid.clone(), group);
    }
    Ok(linked)
}

fn has_unlinked_user(
    tables: &dyn Reader,
    tenant: TenantId,
    email: &str,
) -> Result<bool, TableError> {
    let user = people::user_by_email(tables, tenant, email)?.filter(|(_, row)| !row.is_guest());
    let Some((user, _)) = user else { return Ok(false) };
    Ok(!table::has::<DirectoryUsers>(tables, &(tenant, user))?)
}

/// Returns the SIDs of a tenant's users, including deleted ones, and of its groups.
pub fn sids(tables: &dyn Reader, tenant: TenantId) -> Result<Vec<(String, Principal)>, TableError> {
    let mut sids = Vec::new();
    for ((_, user), link) in table::all::<DirectoryUsers>(tables, &(tenant,))? {
        sids.extend(link.ids.sids.into_iter().map(|sid| (sid, Principal::User(user))));
    }
    for ((_, group), ids) in table::all::<DirectoryGroups>(tables, &(tenant,))? {
        sids.extend(ids.sids.into_iter().map(|sid| (sid, Principal::Group(group))));
    }
    Ok(sids)
}
