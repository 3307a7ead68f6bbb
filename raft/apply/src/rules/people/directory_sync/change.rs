//! Applies one user or group change from an LDAP sync, with the rules of SCIM provisioning.

use node_base::plant::{self, Bug};
use node_base::{GroupId, TenantId, UserId, feature, limits};
use raft_meta::query::directory_sync::is_awaited;
use raft_meta::query::people::is_other_than_leaver;
use raft_schema::command::directory_sync::Change;
use raft_schema::outcome::{Refusal, ResourceKind};
use raft_schema::table::audit::Category;
use raft_schema::table::directory_sync::{
    DirectoryGroups, DirectorySettings, DirectoryUsers, EntryIds, Problem, SIDS_MAX, SyncMode,
    SyncReport, UserLink,
};
use raft_schema::table::people::{GroupsByName, User, UserStatus, Users};
use raft_schema::table::provisioning::GroupProfiles;
use raft_schema::tables::TableError;
use raft_schema::{field, table};

use super::passwords::note_password_stamp;
use crate::rules::audit::{self, Draft};
use crate::rules::people::{account_link, provisioning, user};
use crate::rules::{Abort, Txn, import, permission};

pub(super) fn apply(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    settings: &DirectorySettings,
    change: &Change,
    report: &mut SyncReport,
) -> Result<(), TableError> {
    let problem = match change {
        Change::Skip { problem, .. } => *problem,
        _ if report.mode == SyncMode::DryRun => return Ok(()),
        _ => match txn.attempt(|txn| make(txn, tenant, settings, change))? {
            Ok(is_change) => {
                report.changes = report.changes.saturating_add(is_change.into());
                return Ok(());
            }
            // An administrator has deleted it since the sync read it.
            Err(Refusal::NotFound(_)) => return Ok(()),
            Err(Refusal::RoleMissing) => Problem::ProtectedAccount,
            Err(Refusal::AlreadyExists) if is_blocked_by_guest(txn, tenant, change)? => {
                Problem::EmailOfGuest
            }
            Err(Refusal::AlreadyExists) => Problem::EmailTaken,
            Err(Refusal::NameConflict { .. }) => Problem::NameTaken,
            Err(_) if matches!(change, Change::SetMember { .. }) => Problem::TooManyGroups,
            Err(Refusal::Invalid { .. }) if matches!(change, Change::LeaveMissingGroup { .. }) => {
                Problem::AclFull
            }
            Err(_) => Problem::InvalidValue,
        },
    };
    match change {
        Change::AddUser { email: name, .. }
        | Change::UpdateUser { email: name, .. }
        | Change::SaveGroup { name, .. }
        | Change::RelinkUser { name, .. }
        | Change::RelinkGroup { name, .. }
        | Change::Skip { name, .. } => report.add_problem(name, problem),
        Change::SetActive { user, .. }
        | Change::SetMember { user, .. }
        | Change::LeaveMissingGroup { user, .. }
        | Change::NotePassword { user, .. }
        | Change::SetLogin { user, .. } => {
            let row = table::get::<Users>(txn.reader(), &(tenant, *user))?;
            report.add_problem(&row.map(|row| row.email).unwrap_or_default(), problem);
        }
    }
    Ok(())
}

/// A new user takes a guest's place, but an existing one cannot.
fn is_blocked_by_guest(
    txn: &Txn<'_>,
    tenant: TenantId,
    change: &Change,
) -> Result<bool, TableError> {
    let Change::UpdateUser { email, .. } = change else { return Ok(false) };
    let holder = raft_meta::query::people::user_by_email(txn.reader(), tenant, email)?;
    Ok(txn.level()? >= feature::GUEST_ADDRESS_REPORTS
        && holder.is_some_and(|(_, row)| row.is_guest()))
}

/// Returns whether the report counts it as a change.
fn make(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    settings: &DirectorySettings,
    change: &Change,
) -> Result<bool, Abort> {
    let relinked = || vec![("relinked", true.to_string())];
    let result = match change {
        Change::AddUser { ids, email, name, is_active } => {
            let user = link_user(txn, tenant, ids, (email, name))?;
            update_user(txn, (tenant, user), ids, (email, name))?;
            set_active(txn, tenant, user, *is_active)
        }
        Change::UpdateUser { user, ids, email, name } => {
            update_user(txn, (tenant, *user), ids, (email, name))
        }
        Change::SetActive { user, is_active } => set_active(txn, tenant, *user, *is_active),
        Change::SaveGroup { existing, ids, name } => {
            check_ids(ids)?;
            let existing = match existing {
                Some(group) => Some(require_linked(txn, tenant, *group)?),
                None => link_group(txn, tenant, name, settings.link_existing_groups)?,
            };
            let group = provisioning::save_group(txn, tenant, existing, Some(name), None)?;
            Ok(table::put::<DirectoryGroups>(txn.tables, &(tenant, group), ids)?)
        }
        Change::SetMember { group, user, is_member } => {
            managed_user(txn, tenant, *user)?;
            require_linked(txn, tenant, *group)?;
            provisioning::set_membership(txn, tenant, *group, *user, *is_member)
        }
        Change::LeaveMissingGroup { group, user } => {
            managed_user(txn, tenant, *user)?;
            require_linked(txn, tenant, *group)?;
            permission::denials::pass_to_members(txn, tenant, *group, &[*user])?;
            provisioning::set_membership(txn, tenant, *group, *user, false)
        }
        Change::NotePassword { user, old_phc, stamp } => {
            return note_password_stamp(txn, (tenant, *user), old_phc, *stamp);
        }
        Change::SetLogin { user, login } => return set_login(txn, (tenant, *user), login),
        Change::Skip { .. } => Ok(()),
        Change::RelinkUser { user, guid, .. } => {
            let link = table::get::<DirectoryUsers>(txn.reader(), &(tenant, *user))?;
            let mut link = link.ok_or(Refusal::NotFound(ResourceKind::User))?;
            link.ids.guid.clone_from(guid);
            check_ids(&link.ids)?;
            table::put::<DirectoryUsers>(txn.tables, &(tenant, *user), &link)?;
            let draft = Draft::warning(Category::Admin, "directory.user_linked", *user, relinked());
            audit::record(txn, tenant, draft)
        }
        Change::RelinkGroup { group, guid, .. } => {
            let ids = table::get::<DirectoryGroups>(txn.reader(), &(tenant, *group))?;
            let ids = EntryIds {
                guid: guid.clone(),
                ..ids.ok_or(Refusal::NotFound(ResourceKind::Group))?
            };
            check_ids(&ids)?;
            table::put::<DirectoryGroups>(txn.tables, &(tenant, *group), &ids)?;
            let draft =
                Draft::warning(Category::Admin, "directory.group_linked", *group, relinked());
            audit::record(txn, tenant, draft)
        }
    };
    result.map(|()| true)
}

/// A name that is taken or not valid is no problem, because the address still works.
fn set_login(txn: &mut Txn<'_>, user: (TenantId, UserId), login: &str) -> Result<bool, Abort> {
    let _ = txn.attempt(|txn| {
        managed_user(txn, user.0, user.1)?;
        import::put_login(txn, user, Some(login))
    })?;
    Ok(false)
}

fn check_ids(ids: &EntryIds) -> Result<(), Refusal> {
    field::within("guid", ids.guid.len() as u64, 1, limits::SUBJECT_MAX as u64)?;
    field::within("sids", ids.sids.len() as u64, 0, SIDS_MAX as u64)?;
    ids.sids.iter().try_for_each(|sid| field::line("sids", sid, limits::SUBJECT_MAX))
}

fn managed_user(txn: &Txn<'_>, tenant: TenantId, user: UserId) -> Result<(User, UserLink), Abort> {
    let row = user::load(txn, tenant, user)?;
    if raft_meta::query::directory_sync::is_protected(&row) {
        return Err(Refusal::RoleMissing.into());
    }
    let link = table::get::<DirectoryUsers>(txn.reader(), &(tenant, user))?;
    Ok((row, link.ok_or(Refusal::NotFound(ResourceKind::User))?))
}

fn link_user(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    ids: &EntryIds,
    (email, name): (&str, &str),
) -> Result<UserId, Abort> {
    field::email("email", email)?;
    // A guest is not linked but converted, by creating the user.
    let find = |email: &str| -> Result<Option<UserId>, TableError> {
        let user = raft_meta::query::people::user_by_email(txn.reader(), tenant, email)?;
        Ok(user.filter(|(_, row)| !row.is_guest()).map(|(user, _)| user))
    };
    let user = match find(email)?.or(ids.sign_in_name.as_deref().map_or(Ok(None), find)?) {
        // A newcomer with a leaver's address must not get the leaver's files.
        Some(user) if table::has::<DirectoryUsers>(txn.reader(), &(tenant, user))? => {
            return Err(Refusal::AlreadyExists.into());
        }
        Some(user) => {
            if is_other_than_leaver(txn.reader(), &user::load(txn, tenant, user)?, name)? {
                return Err(Refusal::AlreadyExists.into());
            }
            let draft = Draft::info(Category::Admin, "directory.user_linked", user, Vec::new());
            audit::record(txn, tenant, draft)?;
            user
        }
        None => provisioning::create_user(txn, tenant, email, name)?,
    };
    let link = UserLink { ids: ids.clone(), is_suspended_by_sync: false };
    table::put::<DirectoryUsers>(txn.tables, &(tenant, user), &link)?;
    Ok(user)
}

fn update_user(
    txn: &mut Txn<'_>,
    (tenant, user): (TenantId, UserId),
    ids: &EntryIds,
    (email, name): (&str, &str),
) -> Result<(), Abort> {
    check_ids(ids)?;
    let (row, link) = managed_user(txn, tenant, user)?;
    if row.email != email || row.display_name != name {
        user::update(txn, user, Some(name), Some(email), None)?;
    }
    account_link::set_sign_in_name(txn, tenant, user, ids.sign_in_name.as_deref())?;
    let link = UserLink { ids: ids.clone(), ..link };
    Ok(table::put::<DirectoryUsers>(txn.tables, &(tenant, user), &link)?)
}

fn set_active(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    user: UserId,
    is_active: bool,
) -> Result<(), Abort> {
    let (row, mut link) = managed_user(txn, tenant, user)?;
    if plant::on(Bug::IgnoreDirectoryStatus) {
        return Ok(());
    }
    if row.status == UserStatus::Active || link.is_suspended_by_sync {
        provisioning::set_active(txn, tenant, user, Some(is_active))?;
        link.is_suspended_by_sync = !is_active;
        table::put::<DirectoryUsers>(txn.tables, &(tenant, user), &link)?;
    }
    Ok(())
}

fn require_linked(txn: &Txn<'_>, tenant: TenantId, group: GroupId) -> Result<GroupId, Abort> {
    let is_linked = table::has::<DirectoryGroups>(txn.reader(), &(tenant, group))?;
    Ok(is_linked.then_some(group).ok_or(Refusal::NotFound(ResourceKind::Group))?)
}

/// Takes over the group with this name, unless the directory or a SCIM client manages it.
/// Without `links_any`, only a group that an import has created for the directory is taken over.
fn link_group(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    name: &str,
    links_any: bool,
) -> Result<Option<GroupId>, Abort> {
    field::display_name("name", name)?;
    let group = table::get::<GroupsByName>(txn.reader(), &(tenant, field::folded(name)))?;
    let Some(group) = group else { return Ok(None) };
    if table::has::<DirectoryGroups>(txn.reader(), &(tenant, group))?
        || table::has::<GroupProfiles>(txn.reader(), &(tenant, group))?
        || !(links_any || is_awaited(txn.reader(), (tenant, group))?)
    {
        return Ok(None);
    }
    table::delete::<table::import::AwaitedGroups>(txn.tables, &(tenant, group))?;
    let draft = Draft::info(Category::Admin, "directory.group_linked", group, Vec::new());
    audit::record(txn, tenant, draft)?;
    Ok(Some(group))
}
