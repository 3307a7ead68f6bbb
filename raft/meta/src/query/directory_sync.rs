//! Reads a tenant's LDAP sync: its state, when it is due, and the users and groups that it manages.

use std::collections::{BTreeMap, BTreeSet};

use node_base::{GroupId, Sha256, TenantId, Timestamp, UserId, feature};
use raft_schema::command::directory_sync::CHANGES_MAX;
use raft_schema::table::directory_sync::{
    ChangeList, Directories, Directory, DirectoryGroups, DirectoryListPages, DirectoryLists,
    DirectoryStates, DirectoryUsers, EntryIds, ListKind, ListedChange, PrivateDirectories,
    RefusedRelinks, SyncState, UserLink,
};
use raft_schema::table::people::{
    AccountStatus, AdminRole, GroupMembers, Groups, Principal, Tenants, User, UserStatus, Users,
};
use raft_schema::table::provisioning::GroupProfiles;
use raft_schema::table::restore::Integration;
use raft_schema::tables::{Reader, TableError};
use raft_schema::{field, table};

use super::page::{Page, Pager};
use super::vectorization::administered_tenant;
use super::{Denied, offboarding, people, restore};
use crate::access::Viewer;

#[derive(Debug, Clone)]
pub struct DirectoryView {
    pub row: Option<Directory>,
    /// The [`ETag`](table::etag) of `row`, or 0.
    pub mark: u64,
    pub state: SyncState,
    pub is_paused: bool,
    /// Whether the server may be on a private network.
    pub is_private: bool,
}

/// Returns the directory of the viewer's tenant. Requires an administrator.
pub fn get(tables: &dyn Reader, viewer: &Viewer) -> Result<Box<DirectoryView>, Denied> {
    Ok(find(tables, administered_tenant(viewer)?)?)
}

pub fn find(tables: &dyn Reader, tenant: TenantId) -> Result<Box<DirectoryView>, TableError> {
    let row = table::get::<Directories>(tables, &(tenant,))?;
    Ok(Box::new(DirectoryView {
        mark: row.as_ref().map_or(Ok(0), table::etag::<Directories>)?,
        row,
        state: table::get::<DirectoryStates>(tables, &(tenant,))?.unwrap_or_default(),
        is_private: table::has::<PrivateDirectories>(tables, &(tenant,))?,
        is_paused: restore::is_paused(tables, Integration::Directory)?,
    }))
}

/// Returns a page of the synced groups, with their names and GUIDs. Requires an administrator.
pub fn groups(
    tables: &dyn Reader,
    viewer: &Viewer,
    (offset, limit): (u64, u32),
) -> Result<Page<(GroupId, String, String)>, Denied> {
    let (tenant, mut pager) = (administered_tenant(viewer)?, Pager::new(offset, limit));
    for (key, ids) in table::all::<DirectoryGroups>(tables, &(tenant,))? {
        if let Some(row) = table::get::<Groups>(tables, &key)? {
            pager.push((key.1, row.name, guid_text(&ids.guid)));
        }
    }
    Ok(pager.page())
}

/// Returns a page of the synced users, with their addresses and GUIDs. Requires an administrator.
pub fn users(
    tables: &dyn Reader,
    viewer: &Viewer,
    (offset, limit): (u64, u32),
) -> Result<Page<(UserId, String, String)>, Denied> {
    let (tenant, mut pager) = (administered_tenant(viewer)?, Pager::new(offset, limit));
    for (key, link) in table::all::<DirectoryUsers>(tables, &(tenant,))? {
        let row = table::get::<Users>(tables, &key)?;
        if let Some(row) = row.filter(|row| row.status != UserStatus::Deleted) {
            pager.push((key.1, row.email, guid_text(&link.ids.guid)));
        }
    }
    Ok(pager.page())
}

/// Returns those of these user names that their users lack, and that no account has.
pub fn new_logins(
    tables: &dyn Reader,
    tenant: TenantId,
    logins: Vec<(UserId, String)>,
) -> Result<Vec<(UserId, String)>, TableError> {
    let mut new = Vec::new();
    for (user, login) in logins {
        if super::import::user_by_address_or_login(tables, tenant, &login)?.is_none() {
            new.push((user, login));
        }
    }
    Ok(new)
}

/// Returns whether an import has created a group for the directory, and it is still empty.
pub fn is_awaited(tables: &dyn Reader, group: (TenantId, GroupId)) -> Result<bool, TableError> {
    Ok(table::has::<table::import::AwaitedGroups>(tables, &group)?
        && table::some::<GroupMembers>(tables, &group, 1)?.is_empty())
}

/// Only Active Directory's id is binary. Its first three parts are little-endian (MS-DTYP, 2.3.4).
fn guid_text(guid: &[u8]) -> String {
    const PARTS: [&[usize]; 5] =
        [&[3, 2, 1, 0], &[5, 4], &[7, 6], &[8, 9], &[10, 11, 12, 13, 14, 15]];
    if guid.len() != 16 {
        return String::from_utf8_lossy(guid).into_owned();
    }
    let hex = |part: &[usize]| {
        let number = part.iter().fold(0_u64, |number, at| (number << 8) | u64::from(guid[*at]));
        format!("{number:0digits$x}", digits = part.len() * 2)
    };
    PARTS.map(hex).join("-")
}

/// Returns the active tenants whose sync is due, starting with the one that has waited longest.
pub fn due(tables: &dyn Reader, now: Timestamp) -> Result<Vec<TenantId>, TableError> {
    let mut due = BTreeSet::new();
    for (key, state) in table::all::<DirectoryStates>(tables, &())? {
        if state.is_due(now)
            && !restore::is_paused(tables, Integration::Directory)?
            && table::get::<Tenants>(tables, &key)?
                .is_some_and(|tenant| tenant.account_status == AccountStatus::Active)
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
    /// An administrator has processed the user's departure, so the sync leaves the user alone.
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
    /// The relinks (moves of a user or group to another LDAP entry) that an administrator declined.
    pub refused_relinks: BTreeSet<Sha256>,
}

pub fn linked(tables: &dyn Reader, tenant: TenantId) -> Result<LinkedEntries, TableError> {
    let mut linked = LinkedEntries::default();
    for (key, link) in table::all::<DirectoryUsers>(tables, &(tenant,))? {
        let Some(row) = table::get::<Users>(tables, &key)? else { continue };
        let is_offboarded = offboarding::is_offboarded(tables, tenant, key.1)?;
        // A former user's entry stays taken until an administrator adds the address again.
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
    let refused = table::some::<RefusedRelinks>(tables, &(tenant,), usize::MAX)?;
    linked.refused_relinks = refused.into_iter().map(|(_, key)| key).collect();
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

pub fn list(
    tables: &dyn Reader,
    tenant: TenantId,
    kind: ListKind,
) -> Result<Option<ChangeList>, TableError> {
    table::get::<DirectoryLists>(tables, &(tenant, kind as u8))
}

/// Returns a page of a sync's listed changes, or `None` if it is empty. Requires an administrator.
pub fn list_page(
    tables: &dyn Reader,
    viewer: &Viewer,
    kind: ListKind,
    (offset, limit): (u64, u32),
) -> Result<Option<(ChangeList, Vec<ListedChange>)>, Denied> {
    let tenant = administered_tenant(viewer)?;
    let Some(list) = list(tables, tenant, kind)? else { return Ok(None) };
    let (offset, limit) = (offset.min(list.total.into()) as usize, limit as usize);
    let mut changes = Vec::new();
    for page in offset / CHANGES_MAX..(offset + limit).div_ceil(CHANGES_MAX) {
        let key = (tenant, kind as u8, list.id, page as u32);
        changes.extend(table::get::<DirectoryListPages>(tables, &key)?.unwrap_or_default());
    }
    Ok(Some((list, changes.into_iter().skip(offset % CHANGES_MAX).take(limit).collect())))
}

/// Returns the keys of the removals and relinks that an administrator has confirmed.
pub fn confirmed(tables: &dyn Reader, tenant: TenantId) -> Result<BTreeSet<Sha256>, TableError> {
    let mut keys = BTreeSet::new();
    for ((_, kind), list) in table::all::<DirectoryLists>(tables, &(tenant,))? {
        let Some(except) = list.confirmed_except.map(BTreeSet::from_iter) else { continue };
        for (_, mut page) in table::all::<DirectoryListPages>(tables, &(tenant, kind, list.id))? {
            page.retain(|change| !except.contains(&field::folded(&change.name)));
            keys.extend(page.iter().filter_map(|change| change.key));
        }
    }
    Ok(keys)
}

/// A tenant's administrator chooses the directory, so it has no more power than that role.
pub fn is_protected(user: &User) -> bool {
    user.is_service_account || user.admin_role > Some(AdminRole::TenantAdmin)
}

/// The kind of user or group that has an address or name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NameHolder {
    Local,
    Guest,
    Protected,
    /// It is linked to an entry, or is the group of a SCIM client.
    Managed,
}

/// A tenant's addresses and group names, folded.
#[derive(Debug, Clone, Default)]
pub struct TakenNames {
    pub users: BTreeMap<String, NameHolder>,
    pub groups: BTreeMap<String, NameHolder>,
    /// The names of the deactivated users, by address. An entry with another name is not linked.
    pub leavers: BTreeMap<String, String>,
    /// The groups that a sync takes over with any settings.
    pub awaited: BTreeSet<String>,
}

pub fn taken_names(tables: &dyn Reader, tenant: TenantId) -> Result<TakenNames, TableError> {
    let mut names = TakenNames::default();
    let guards_leavers = table::level::active(tables)? >= feature::SCIM_REVIEWS;
    for (key, row) in table::all::<Users>(tables, &(tenant,))? {
        let holder = match row.status {
            UserStatus::Deleted => continue,
            _ if row.is_guest() => NameHolder::Guest,
            _ if is_protected(&row) => NameHolder::Protected,
            _ if table::has::<DirectoryUsers>(tables, &key)? => NameHolder::Managed,
            _ => NameHolder::Local,
        };
        names.users.insert(field::folded(&row.email), holder);
        if guards_leavers && row.is_deactivated() {
            names.leavers.insert(field::folded(&row.email), field::folded(&row.display_name));
        }
    }
    for (key, row) in table::all::<Groups>(tables, &(tenant,))? {
        let is_managed = table::has::<DirectoryGroups>(tables, &key)?
            || table::has::<GroupProfiles>(tables, &key)?;
        let holder = if is_managed { NameHolder::Managed } else { NameHolder::Local };
        names.groups.insert(field::folded(&row.name), holder);
        names.awaited.extend(is_awaited(tables, key)?.then(|| field::folded(&row.name)));
    }
    Ok(names)
}

#[cfg(test)]
mod tests {
    use super::guid_text;

    #[test]
    fn a_directory_id_has_the_form_that_directory_tools_show() {
        let binary: Vec<u8> = (0..16).collect();
        assert_eq!(guid_text(&binary), "03020100-0504-0706-0809-0a0b0c0d0e0f");
        let text = "597ae2f6-16a6-1027-98f4-d28b5365dc14";
        assert_eq!(guid_text(text.as_bytes()), text);
    }
}
