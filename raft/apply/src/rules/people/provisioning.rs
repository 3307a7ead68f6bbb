//! Creates, updates and deletes the users and groups that an identity provider manages by SCIM.

use node_base::{GroupId, TenantId, UserId, feature, limits};
use raft_meta::query;
use raft_schema::command::NewUser;
use raft_schema::command::provisioning::{MEMBER_CHANGES_MAX, ProvisioningCommand};
use raft_schema::outcome::{CommandOutput, Invalid, Refusal, ResourceKind};
use raft_schema::table::people::{
    GroupMembers, Groups, GroupsByName, Principal, ProvisioningSource, UserStatus,
};
use raft_schema::table::provisioning::{
    ExternalIds, GroupAlias, GroupAliases, GroupProfile, GroupProfiles, UserProfile, UserProfiles,
    UsersByUserName,
};
use raft_schema::tables::TableError;
use raft_schema::{field, table};

use super::{directory_event, group, user};
use crate::rules::{Abort, Txn, authorize, permission};

/// The encoded attributes of one user, in bytes.
const ATTRIBUTES_MAX: usize = 32 << 10;
/// How many of a provider's groups can have one name.
const NAMESAKES_MAX: u32 = 100;

pub(crate) fn run(
    txn: &mut Txn<'_>,
    command: &ProvisioningCommand,
) -> Result<CommandOutput, Abort> {
    match command {
        ProvisioningCommand::SaveUser { existing, email, display_name, is_active, profile } => {
            authorize::require_provisioner(txn)?;
            let (tenant, _) = txn.author()?;
            let user = match *existing {
                Some((user, revision)) => {
                    if user::load(txn, tenant, user)?.revision != revision {
                        return Err(Refusal::PreconditionFailed.into());
                    }
                    user::update(txn, user, Some(display_name), Some(email), None)?;
                    user
                }
                None => create_user(txn, tenant, email, display_name)?,
            };
            set_active(txn, tenant, user, *is_active)?;
            save_profile(txn, tenant, user, profile)?;
            Ok(CommandOutput::User { user, created: existing.is_none() })
        }
        ProvisioningCommand::SaveGroup { existing, name, external_id, add, remove } => {
            authorize::require_provisioner(txn)?;
            let (tenant, _) = txn.author()?;
            if add.len() + remove.len() > MEMBER_CHANGES_MAX {
                let most = Invalid::TooMany { max: MEMBER_CHANGES_MAX as u64 };
                return Err(Refusal::invalid("members", most).into());
            }
            let id = match external_id {
                Some(id) => id.clone(),
                None => external_id_of(txn, tenant, *existing)?,
            };
            let (id, name) = (id.as_deref(), name.as_deref());
            let group = save_external_group(txn, (tenant, *existing), id, name, None)?;
            save_group_profile(txn, tenant, group, external_id.clone())?;
            permission::denials::hold_for_leavers(txn, (tenant, group), remove)?;
            for (users, is_member) in [(remove, false), (add, true)] {
                for user in users {
                    set_membership(txn, tenant, group, *user, is_member)?;
                }
            }
            Ok(CommandOutput::Group(group))
        }
        ProvisioningCommand::ApplyEvent { tenant, issuer, at, event } => {
            let is_applied = directory_event::apply(txn, *tenant, issuer, *at, event)?;
            Ok(CommandOutput::Processed(u32::from(is_applied)))
        }
    }
}

/// Creates an account that the first sign-in with this e-mail address claims.
pub(super) fn create_user(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    email: &str,
    name: &str,
) -> Result<UserId, Abort> {
    let new = NewUser {
        tenant,
        email: email.to_owned(),
        name: name.to_owned(),
        display_name: name.to_owned(),
        admin_role: None,
        source: ProvisioningSource::Scim,
        is_service_account: false,
        subject: None,
        password: None,
    };
    match user::create(txn, &new)? {
        CommandOutput::User { user, .. } => Ok(user),
        _ => Err(TableError::Invariant("creating a user returns its id").into()),
    }
}

pub(super) fn set_active(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    user: UserId,
    is_active: Option<bool>,
) -> Result<(), Abort> {
    let was_active = user::load(txn, tenant, user)?.status == UserStatus::Active;
    if is_active == Some(!was_active) {
        user::set_suspended(txn, user, was_active)?;
    }
    Ok(())
}

fn save_profile(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    user: UserId,
    profile: &UserProfile,
) -> Result<(), Abort> {
    field::line("userName", &profile.user_name, limits::SUBJECT_MAX)?;
    if profile.attributes.len() > ATTRIBUTES_MAX {
        let most = Invalid::TooLong { max: ATTRIBUTES_MAX as u64 };
        return Err(Refusal::invalid("attributes", most).into());
    }
    let holder = query::provisioning::user_by_name(txn.reader(), tenant, &profile.user_name)?;
    if holder.is_some_and(|holder| holder != user) {
        return Err(Refusal::AlreadyExists.into());
    }
    forget(txn, tenant, Principal::User(user))?;
    index_external_id(txn, tenant, Principal::User(user), profile.external_id.as_deref())?;
    let by_name = (tenant, field::folded(&profile.user_name));
    table::put::<UsersByUserName>(txn.tables, &by_name, &user)?;
    let row = UserProfile { modified_at: txn.now, ..profile.clone() };
    Ok(table::put::<UserProfiles>(txn.tables, &(tenant, user), &row)?)
}

/// Creates a group, or changes the values that are given.
pub(super) fn save_group(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    existing: Option<GroupId>,
    name: Option<&str>,
    description: Option<&str>,
) -> Result<GroupId, Abort> {
    let Some(group) = existing else {
        let (name, description) = (name.unwrap_or_default(), description.unwrap_or_default());
        return group::insert(txn, tenant, name, description);
    };
    let row = table::get::<Groups>(txn.reader(), &(tenant, group))?;
    let row = row.ok_or(Refusal::NotFound(ResourceKind::Group))?;
    let name = name.filter(|name| *name != row.name);
    let description = description.filter(|description| *description != row.description);
    if name.is_some() || description.is_some() {
        group::edit(txn, (tenant, group), row, name, description)?;
    }
    Ok(group)
}

fn external_id_of(
    txn: &Txn<'_>,
    tenant: TenantId,
    group: Option<GroupId>,
) -> Result<Option<String>, TableError> {
    let Some(group) = group else { return Ok(None) };
    let profile = table::get::<GroupProfiles>(txn.reader(), &(tenant, group))?;
    Ok(profile.and_then(|profile| profile.external_id))
}

/// Like [`save_group`], but numbers the name if another of the provider's groups has it.
pub(super) fn save_external_group(
    txn: &mut Txn<'_>,
    (tenant, existing): (TenantId, Option<GroupId>),
    external_id: Option<&str>,
    name: Option<&str>,
    description: Option<&str>,
) -> Result<GroupId, Abort> {
    let (Some(name), Some(id), feature::EXTERNAL_GROUP_NAMES..) = (name, external_id, txn.level()?)
    else {
        return save_group(txn, tenant, existing, name, description);
    };
    field::display_name("name", name)?;
    let mut local_name = name.to_owned();
    for number in 2..=NAMESAKES_MAX {
        let key = (tenant, field::folded(&local_name));
        let holder = table::get::<GroupsByName>(txn.reader(), &key)?;
        // A local group, or the same group sent twice, remains a conflict.
        if holder == existing || external_id_of(txn, tenant, holder)?.is_none_or(|it| it == id) {
            break;
        }
        local_name = format!("{name} ({number})");
    }
    let group = save_group(txn, tenant, existing, Some(&local_name), description)?;
    if local_name == name {
        table::delete::<GroupAliases>(txn.tables, &(tenant, group))?;
    } else {
        let alias = GroupAlias { provider_name: name.to_owned(), local_name };
        table::put::<GroupAliases>(txn.tables, &(tenant, group), &alias)?;
    }
    Ok(group)
}

pub(super) fn save_group_profile(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    group: GroupId,
    external_id: Option<Option<String>>,
) -> Result<(), Abort> {
    let before = table::get::<GroupProfiles>(txn.reader(), &(tenant, group))?;
    let external_id = external_id.unwrap_or_else(|| before.and_then(|row| row.external_id));
    forget(txn, tenant, Principal::Group(group))?;
    index_external_id(txn, tenant, Principal::Group(group), external_id.as_deref())?;
    let row = GroupProfile { external_id, modified_at: txn.now };
    Ok(table::put::<GroupProfiles>(txn.tables, &(tenant, group), &row)?)
}

/// Does nothing if the user does not exist, or the change is already in effect.
pub(super) fn set_membership(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    group: GroupId,
    user: UserId,
    is_member: bool,
) -> Result<(), Abort> {
    let row = query::people::user(txn.reader(), tenant, user)?;
    if row.is_none_or(|row| row.status == UserStatus::Deleted || row.is_guest())
        || table::has::<GroupMembers>(txn.reader(), &(tenant, group, user))? == is_member
    {
        return Ok(());
    }
    let change = if is_member { group::join } else { group::leave };
    change(txn, tenant, group, user).map(drop)
}

fn index_external_id(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    principal: Principal,
    id: Option<&str>,
) -> Result<(), Abort> {
    let Some(id) = id else { return Ok(()) };
    field::line("externalId", id, limits::SUBJECT_MAX)?;
    Ok(table::put::<ExternalIds>(txn.tables, &(tenant, id.to_owned(), principal), &())?)
}

/// Deletes stored SCIM attributes and their index rows. Writes nothing if there are none.
pub(super) fn forget(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    principal: Principal,
) -> Result<(), TableError> {
    let external_id = match principal {
        Principal::User(user) => {
            let key = (tenant, user);
            let Some(row) = table::get::<UserProfiles>(txn.reader(), &key)? else { return Ok(()) };
            table::delete::<UserProfiles>(txn.tables, &key)?;
            let by_name = (tenant, field::folded(&row.user_name));
            table::delete::<UsersByUserName>(txn.tables, &by_name)?;
            row.external_id
        }
        Principal::Group(group) => {
            let key = (tenant, group);
            let row = table::get::<GroupProfiles>(txn.reader(), &key)?;
            let Some(row) = row else { return Ok(()) };
            table::delete::<GroupProfiles>(txn.tables, &key)?;
            row.external_id
        }
    };
    match external_id {
        Some(id) => table::delete::<ExternalIds>(txn.tables, &(tenant, id, principal)),
        None => Ok(()),
    }
}
