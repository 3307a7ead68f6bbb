//! Keeps the mapping of users and groups to LDAP entries while no directory is connected, so that
//! reconnecting finds the same accounts.

use node_base::{TenantId, feature};
use raft_schema::table;
use raft_schema::table::audit::Category;
use raft_schema::table::directory_sync::{
    DirectoryGroups, DirectoryUsers, EntryIds, FormerDirectoryGroups, FormerDirectoryUsers,
    UserLink,
};
use raft_schema::table::people::Users;

use crate::rules::audit::{self, Draft};
use crate::rules::{Abort, Txn};

pub(super) fn set_aside(txn: &mut Txn<'_>, tenant: TenantId) -> Result<(), Abort> {
    let is_kept = txn.level()? >= feature::DIRECTORY_REVIEWS;
    for (key, link) in table::all::<DirectoryUsers>(txn.reader(), &(tenant,))? {
        table::delete::<DirectoryUsers>(txn.tables, &key)?;
        if is_kept && let Some(user) = table::get::<Users>(txn.reader(), &key)? {
            table::put::<FormerDirectoryUsers>(txn.tables, &key, &(link, user.revision))?;
        }
    }
    for (key, ids) in table::all::<DirectoryGroups>(txn.reader(), &(tenant,))? {
        table::delete::<DirectoryGroups>(txn.tables, &key)?;
        if is_kept {
            table::put::<FormerDirectoryGroups>(txn.tables, &key, &ids)?;
        }
    }
    Ok(())
}

/// Restores only the GUIDs: this may be another directory, in which the SIDs are someone else's.
pub(super) fn restore(txn: &mut Txn<'_>, tenant: TenantId) -> Result<(), Abort> {
    let guid_only = |ids: EntryIds| EntryIds { guid: ids.guid, ..EntryIds::default() };
    for (key, (link, revision)) in table::all::<FormerDirectoryUsers>(txn.reader(), &(tenant,))? {
        table::delete::<FormerDirectoryUsers>(txn.tables, &key)?;
        // After a change, the suspension may be an administrator's.
        let is_suspended_by_sync = link.is_suspended_by_sync
            && table::get::<Users>(txn.reader(), &key)?.is_some_and(|row| row.revision == revision);
        let link = UserLink { ids: guid_only(link.ids), is_suspended_by_sync };
        table::put::<DirectoryUsers>(txn.tables, &key, &link)?;
    }
    for (key, ids) in table::all::<FormerDirectoryGroups>(txn.reader(), &(tenant,))? {
        table::delete::<FormerDirectoryGroups>(txn.tables, &key)?;
        table::put::<DirectoryGroups>(txn.tables, &key, &guid_only(ids))?;
    }
    Ok(())
}

pub(super) fn forget(txn: &mut Txn<'_>) -> Result<(), Abort> {
    let (tenant, _) = txn.author()?;
    let users = table::some::<FormerDirectoryUsers>(txn.reader(), &(tenant,), usize::MAX)?;
    let groups = table::some::<FormerDirectoryGroups>(txn.reader(), &(tenant,), usize::MAX)?;
    if users.is_empty() && groups.is_empty() {
        return Ok(());
    }
    users.iter().try_for_each(|key| table::delete::<FormerDirectoryUsers>(txn.tables, key))?;
    groups.iter().try_for_each(|key| table::delete::<FormerDirectoryGroups>(txn.tables, key))?;
    let payload = vec![("forgotten_links", (users.len() + groups.len()).to_string())];
    let draft = Draft::warning(Category::Admin, "directory.removed", tenant, payload);
    audit::record(txn, tenant, draft)
}
