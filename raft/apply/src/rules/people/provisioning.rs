//! Users and groups that an identity provider manages through SCIM.

use node_base::{GroupId, TenantId, UserId, limits};
use raft_meta::query;
use raft_schema::command::NewUser;
use raft_schema::command::provisioning::{MEMBER_CHANGES_MAX, ProvisioningCommand};
use raft_schema::outcome::{Answer, Invalid, Noun, Refusal};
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
use crate::rules::{Step, Stop, authorize};

/// The encoded attributes of one user, in bytes.
const ATTRIBUTES_MAX: usize = 32 << 10;
/// How many of a provider's groups can have one name.
const NAMESAKES_MAX: u32 = 100;

pub(crate) fn run(step: &mut Step<'_>, command: &ProvisioningCommand) -> Result<Answer, Stop> {
    match command {
        ProvisioningCommand::SaveUser { existing, email, display_name, is_active, profile } => {
            authorize::require_provisioner(step)?;
            let (tenant, _) = step.who()?;
            let user = match *existing {
                Some((user, revision)) => {
                    if user::load(step, tenant, user)?.revision != revision {
                        return Err(Refusal::PreconditionFailed.into());
                    }
                    user::update(step, user, Some(display_name), Some(email), None)?;
                    user
                }
                None => create_user(step, tenant, email, display_name)?,
            };
            set_active(step, tenant, user, *is_active)?;
            save_profile(step, tenant, user, profile)?;
            Ok(Answer::User { user, created: existing.is_none() })
        }
        ProvisioningCommand::SaveGroup { existing, name, external_id, add, remove } => {
            authorize::require_provisioner(step)?;
            let (tenant, _) = step.who()?;
            if add.len() + remove.len() > MEMBER_CHANGES_MAX {
                let most = Invalid::TooMany { max: MEMBER_CHANGES_MAX as u64 };
                return Err(Refusal::invalid("members", most).into());
            }
            let id = match external_id {
                Some(id) => id.clone(),
                None => external_id_of(step, tenant, *existing)?,
            };
            let (id, name) = (id.as_deref(), name.as_deref());
            let group = save_external_group(step, (tenant, *existing), id, name, None)?;
            save_group_profile(step, tenant, group, external_id.clone())?;
            for (users, is_member) in [(remove, false), (add, true)] {
                for user in users {
                    set_membership(step, tenant, group, *user, is_member)?;
                }
            }
            Ok(Answer::Group(group))
        }
        ProvisioningCommand::ApplyEvent { tenant, issuer, at, event } => {
            let is_applied = directory_event::apply(step, *tenant, issuer, *at, event)?;
            Ok(Answer::Worked(u32::from(is_applied)))
        }
    }
}

/// Creates an account that the first sign-in with this e-mail address claims.
pub(super) fn create_user(
    step: &mut Step<'_>,
    tenant: TenantId,
    email: &str,
    name: &str,
) -> Result<UserId, Stop> {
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
    match user::create(step, &new)? {
        Answer::User { user, .. } => Ok(user),
        _ => Err(TableError::Invariant("creating a user returns its id").into()),
    }
}

pub(super) fn set_active(
    step: &mut Step<'_>,
    tenant: TenantId,
    user: UserId,
    is_active: Option<bool>,
) -> Result<(), Stop> {
    let was_active = user::load(step, tenant, user)?.status == UserStatus::Active;
    if is_active == Some(!was_active) {
        user::set_suspended(step, user, was_active)?;
    }
    Ok(())
}

fn save_profile(
    step: &mut Step<'_>,
    tenant: TenantId,
    user: UserId,
    profile: &UserProfile,
) -> Result<(), Stop> {
    field::line("userName", &profile.user_name, limits::SUBJECT_MAX)?;
    if profile.attributes.len() > ATTRIBUTES_MAX {
        let most = Invalid::TooLong { max: ATTRIBUTES_MAX as u64 };
        return Err(Refusal::invalid("attributes", most).into());
    }
    let holder = query::provisioning::user_by_name(step.reader(), tenant, &profile.user_name)?;
    if holder.is_some_and(|holder| holder != user) {
        return Err(Refusal::AlreadyExists.into());
    }
    forget(step, tenant, Principal::User(user))?;
    index_external_id(step, tenant, Principal::User(user), profile.external_id.as_deref())?;
    let by_name = (tenant, field::folded(&profile.user_name));
    table::put::<UsersByUserName>(step.tables, &by_name, &user)?;
    let row = UserProfile { modified_at: step.now, ..profile.clone() };
    Ok(table::put::<UserProfiles>(step.tables, &(tenant, user), &row)?)
}

/// Creates a group, or changes the values that are given.
pub(super) fn save_group(
    step: &mut Step<'_>,
    tenant: TenantId,
    existing: Option<GroupId>,
    name: Option<&str>,
    description: Option<&str>,
) -> Result<GroupId, Stop> {
    let Some(group) = existing else {
        let (name, description) = (name.unwrap_or_default(), description.unwrap_or_default());
        return group::insert(step, tenant, name, description);
    };
    let row = table::get::<Groups>(step.reader(), &(tenant, group))?;
    let row = row.ok_or(Refusal::NotFound(Noun::Group))?;
    let name = name.filter(|name| *name != row.name);
    let description = description.filter(|description| *description != row.description);
    if name.is_some() || description.is_some() {
        group::edit(step, (tenant, group), row, name, description)?;
    }
    Ok(group)
}

fn external_id_of(
    step: &Step<'_>,
    tenant: TenantId,
    group: Option<GroupId>,
) -> Result<Option<String>, TableError> {
    let Some(group) = group else { return Ok(None) };
    let profile = table::get::<GroupProfiles>(step.reader(), &(tenant, group))?;
    Ok(profile.and_then(|profile| profile.external_id))
}

/// Like [`save_group`], but numbers the name if another of the provider's groups has it.
pub(super) fn save_external_group(
    step: &mut Step<'_>,
    (tenant, existing): (TenantId, Option<GroupId>),
    external_id: Option<&str>,
    name: Option<&str>,
    description: Option<&str>,
) -> Result<GroupId, Stop> {
    let (Some(name), Some(id), 3..) = (name, external_id, step.level()?) else {
        return save_group(step, tenant, existing, name, description);
    };
    field::display_name("name", name)?;
    let mut local_name = name.to_owned();
    for number in 2..=NAMESAKES_MAX {
        let key = (tenant, field::folded(&local_name));
        let holder = table::get::<GroupsByName>(step.reader(), &key)?;
        // A local group, or the same group sent twice, remains a conflict.
        if holder == existing || external_id_of(step, tenant, holder)?.is_none_or(|it| it == id) {
            break;
        }
        local_name = format!("{name} ({number})");
    }
    let group = save_group(step, tenant, existing, Some(&local_name), description)?;
    if local_name == name {
        table::delete::<GroupAliases>(step.tables, &(tenant, group))?;
    } else {
        let alias = GroupAlias { provider_name: name.to_owned(), local_name };
        table::put::<GroupAliases>(step.tables, &(tenant, group), &alias)?;
    }
    Ok(group)
}

pub(super) fn save_group_profile(
    step: &mut Step<'_>,
    tenant: TenantId,
    group: GroupId,
    external_id: Option<Option<String>>,
) -> Result<(), Stop> {
    let before = table::get::<GroupProfiles>(step.reader(), &(tenant, group))?;
    let external_id = external_id.unwrap_or_else(|| before.and_then(|row| row.external_id));
    forget(step, tenant, Principal::Group(group))?;
    index_external_id(step, tenant, Principal::Group(group), external_id.as_deref())?;
    let row = GroupProfile { external_id, modified_at: step.now };
    Ok(table::put::<GroupProfiles>(step.tables, &(tenant, group), &row)?)
}

/// Does nothing if the user does not exist, or the change is already in effect.
pub(super) fn set_membership(
    step: &mut Step<'_>,
    tenant: TenantId,
    group: GroupId,
    user: UserId,
    is_member: bool,
) -> Result<(), Stop> {
    let row = query::people::user(step.reader(), tenant, user)?;
    if row.is_none_or(|row| row.status == UserStatus::Deleted || row.is_guest())
        || table::has::<GroupMembers>(step.reader(), &(tenant, group, user))? == is_member
    {
        return Ok(());
    }
    let change = if is_member { group::join } else { group::leave };
    change(step, tenant, group, user).map(drop)
}

fn index_external_id(
    step: &mut Step<'_>,
    tenant: TenantId,
    principal: Principal,
    id: Option<&str>,
) -> Result<(), Stop> {
    let Some(id) = id else { return Ok(()) };
    field::line("externalId", id, limits::SUBJECT_MAX)?;
    Ok(table::put::<ExternalIds>(step.tables, &(tenant, id.to_owned(), principal), &())?)
}

/// Deletes a profile and its index rows. Writes nothing if there is no profile.
pub(super) fn forget(
    step: &mut Step<'_>,
    tenant: TenantId,
    principal: Principal,
) -> Result<(), TableError> {
    let external_id = match principal {
        Principal::User(user) => {
            let key = (tenant, user);
            let Some(row) = table::get::<UserProfiles>(step.reader(), &key)? else { return Ok(()) };
            table::delete::<UserProfiles>(step.tables, &key)?;
            let by_name = (tenant, field::folded(&row.user_name));
            table::delete::<UsersByUserName>(step.tables, &by_name)?;
            row.external_id
        }
        Principal::Group(group) => {
            let key = (tenant, group);
            let row = table::get::<GroupProfiles>(step.reader(), &key)?;
            let Some(row) = row else { return Ok(()) };
            table::delete::<GroupProfiles>(step.tables, &key)?;
            row.external_id
        }
    };
    match external_id {
        Some(id) => table::delete::<ExternalIds>(step.tables, &(tenant, id, principal)),
        None => Ok(()),
    }
}
