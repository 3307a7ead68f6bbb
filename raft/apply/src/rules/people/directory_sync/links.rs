//! Keeps the links of users and groups while no directory is connected.

use node_base::TenantId;
use raft_schema::table;
use raft_schema::table::audit::Category;
use raft_schema::table::directory_sync::{
    DirectoryGroups, DirectoryUsers, EntryIds, FormerDirectoryGroups, FormerDirectoryUsers,
    REVIEW_LEVEL, UserLink,
};
use raft_schema::table::people::Users;

use crate::rules::audit::{self, Draft};
use crate::rules::{Step, Stop};

pub(super) fn set_aside(step: &mut Step<'_>, tenant: TenantId) -> Result<(), Stop> {
    let is_kept = step.level()? >= REVIEW_LEVEL;
    for (key, link) in table::all::<DirectoryUsers>(step.reader(), &(tenant,))? {
        table::delete::<DirectoryUsers>(step.tables, &key)?;
        if is_kept && let Some(user) = table::get::<Users>(step.reader(), &key)? {
            table::put::<FormerDirectoryUsers>(step.tables, &key, &(link, user.revision))?;
        }
    }
    for (key, ids) in table::all::<DirectoryGroups>(step.reader(), &(tenant,))? {
        table::delete::<DirectoryGroups>(step.tables, &key)?;
        if is_kept {
            table::put::<FormerDirectoryGroups>(step.tables, &key, &ids)?;
        }
    }
    Ok(())
}

/// Restores only the GUIDs: this may be another directory, in which the SIDs are someone else's.
pub(super) fn restore(step: &mut Step<'_>, tenant: TenantId) -> Result<(), Stop> {
    let guid_only = |ids: EntryIds| EntryIds { guid: ids.guid, ..EntryIds::default() };
    for (key, (link, revision)) in table::all::<FormerDirectoryUsers>(step.reader(), &(tenant,))? {
        table::delete::<FormerDirectoryUsers>(step.tables, &key)?;
        // After a change, the suspension may be an administrator's.
        let is_suspended_by_sync = link.is_suspended_by_sync
            && table::get::<Users>(step.reader(), &key)?
                .is_some_and(|row| row.revision == revision);
        let link = UserLink { ids: guid_only(link.ids), is_suspended_by_sync };
        table::put::<DirectoryUsers>(step.tables, &key, &link)?;
    }
    for (key, ids) in table::all::<FormerDirectoryGroups>(step.reader(), &(tenant,))? {
        table::delete::<FormerDirectoryGroups>(step.tables, &key)?;
        table::put::<DirectoryGroups>(step.tables, &key, &guid_only(ids))?;
    }
    Ok(())
}

pub(super) fn forget(step: &mut Step<'_>) -> Result<(), Stop> {
    let (tenant, _) = step.who()?;
    let users = table::some::<FormerDirectoryUsers>(step.reader(), &(tenant,), usize::MAX)?;
    let groups = table::some::<FormerDirectoryGroups>(step.reader(), &(tenant,), usize::MAX)?;
    if users.is_empty() && groups.is_empty() {
        return Ok(());
    }
    users.iter().try_for_each(|key| table::delete::<FormerDirectoryUsers>(step.tables, key))?;
    groups.iter().try_for_each(|key| table::delete::<FormerDirectoryGroups>(step.tables, key))?;
    let payload = vec![("forgotten_links", (users.len() + groups.len()).to_string())];
    let draft = Draft::warning(Category::Admin, "directory.removed", tenant, payload);
    audit::record(step, tenant, draft)
}
