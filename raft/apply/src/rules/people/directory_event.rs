//! Events that an identity provider's webhook delivers, at least once and in any order.

use node_base::{GroupId, TenantId, Timestamp, UserId, limits};
use raft_meta::query;
use raft_schema::command::provisioning::DirectoryEvent;
use raft_schema::outcome::{Noun, Refusal};
use raft_schema::table::account_link::AccountLinks;
use raft_schema::table::credential::ExternalIdentity;
use raft_schema::table::people::{
    Groups, GroupsByName, ProvisioningSource, Tenants, User, UserStatus, Users, UsersBySubject,
};
use raft_schema::table::provisioning::{EventClock, EventClocks, GroupProfiles};
use raft_schema::{field, table};

use super::{group, provisioning, user};
use crate::rules::{Step, Stop};

/// Where an event comes from, and the provider's time of it.
#[derive(Clone, Copy)]
struct Origin<'a> {
    tenant: TenantId,
    issuer: &'a str,
    at: Timestamp,
}

/// Returns whether the event was applied to a user or group.
pub(super) fn apply(
    step: &mut Step<'_>,
    tenant: TenantId,
    issuer: &str,
    at: Timestamp,
    event: &DirectoryEvent,
) -> Result<bool, Stop> {
    if !table::has::<Tenants>(step.reader(), &(tenant,))? {
        return Err(Refusal::NotFound(Noun::Tenant).into());
    }
    field::line("issuer", issuer, limits::SUBJECT_MAX)?;
    let key = (tenant, clock_key(event)?);
    let mut clock = table::get::<EventClocks>(step.reader(), &key)?.unwrap_or_default();
    if clock.is_deleted {
        return Ok(false);
    }
    let origin = Origin { tenant, issuer, at };
    let is_applied = match event {
        DirectoryEvent::UserChanged { subject, email, name, is_active } => {
            let details = (email.as_deref(), name.as_deref());
            change_user(step, origin, &mut clock, subject, details, *is_active)?
        }
        DirectoryEvent::UserDeleted { subject } => {
            clock.is_deleted = true;
            let user = live_user(step, origin, subject)?;
            user.map(|user| user::delete(step, user)).transpose()?.is_some()
        }
        DirectoryEvent::GroupChanged { id, name, description } => {
            advance(&mut clock.details_at, at)
                && change_group(step, tenant, id, name.as_deref(), description.as_deref())?
        }
        DirectoryEvent::GroupDeleted { id } => {
            clock.is_deleted = true;
            delete_group(step, tenant, id)?
        }
        DirectoryEvent::MembershipChanged { group, subject, is_member } => {
            advance(&mut clock.status_at, at)
                && change_membership(step, origin, group, subject, *is_member)?
        }
    };
    table::put::<EventClocks>(step.tables, &key, &clock)?;
    Ok(is_applied)
}

fn clock_key(event: &DirectoryEvent) -> Result<String, Refusal> {
    let check = |id: &str| field::line("id", id, limits::SUBJECT_MAX);
    match event {
        DirectoryEvent::UserChanged { subject, .. } | DirectoryEvent::UserDeleted { subject } => {
            check(subject).map(|()| format!("user\n{subject}"))
        }
        DirectoryEvent::GroupChanged { id, .. } | DirectoryEvent::GroupDeleted { id } => {
            check(id).map(|()| format!("group\n{id}"))
        }
        DirectoryEvent::MembershipChanged { group, subject, .. } => {
            check(group).and(check(subject)).map(|()| format!("member\n{group}\n{subject}"))
        }
    }
}

/// Moves `newest` to `at`, unless a newer event was applied. Returns whether it did.
fn advance(newest: &mut Timestamp, at: Timestamp) -> bool {
    *newest = at.max(*newest);
    *newest == at
}

fn linked_user(step: &Step<'_>, origin: Origin<'_>, subject: &str) -> Result<Option<UserId>, Stop> {
    let (issuer, subject) = (origin.issuer.to_owned(), subject.to_owned());
    let identity = ExternalIdentity { issuer, subject };
    Ok(query::account_link::linked_user(step.reader(), origin.tenant, &identity)?)
}

fn live_user(step: &Step<'_>, origin: Origin<'_>, subject: &str) -> Result<Option<UserId>, Stop> {
    let Some(user) = linked_user(step, origin, subject)? else { return Ok(None) };
    let row = query::people::user(step.reader(), origin.tenant, user)?;
    Ok(row.filter(|row| row.status != UserStatus::Deleted).map(|_| user))
}

fn change_user(
    step: &mut Step<'_>,
    origin: Origin<'_>,
    clock: &mut EventClock,
    subject: &str,
    (email, name): (Option<&str>, Option<&str>),
    is_active: Option<bool>,
) -> Result<bool, Stop> {
    let tenant = origin.tenant;
    let name = name.filter(|name| field::display_name("name", name).is_ok());
    let has_details =
        (email.is_some() || name.is_some()) && advance(&mut clock.details_at, origin.at);
    let is_active = is_active.filter(|_| advance(&mut clock.status_at, origin.at));
    // Repeating "active" must not lift a suspension by a local administrator.
    let is_reactivated = is_active == Some(true) && clock.is_suspended;
    clock.is_suspended = is_active.map_or(clock.is_suspended, |is_active| !is_active);
    let user = match (live_user(step, origin, subject)?, email) {
        (Some(user), _) => user,
        (None, Some(email)) if linked_user(step, origin, subject)?.is_none() => {
            link_user(step, origin, subject, email, name.unwrap_or(email))?
        }
        (None, _) => return Ok(false),
    };
    let row = user::load(step, tenant, user)?;
    let name = name.filter(|name| *name != row.display_name);
    let email = email.filter(|email| *email != row.email);
    if has_details && (name.is_some() || email.is_some()) {
        let updated = step.attempt(|step| user::update(step, user, name, email, None))?;
        // A conflicting address must not hold up a suspension.
        if let (Err(refusal), false) = (updated, clock.is_suspended) {
            return Err(refusal.into());
        }
    }
    if clock.is_suspended || is_reactivated {
        provisioning::set_active(step, tenant, user, Some(!clock.is_suspended))?;
    }
    Ok(has_details || is_active.is_some())
}

/// Links the subject to the unclaimed account with this address, or to a new one.
fn link_user(
    step: &mut Step<'_>,
    origin: Origin<'_>,
    subject: &str,
    email: &str,
    name: &str,
) -> Result<UserId, Stop> {
    field::email("email", email)?;
    let user = match query::people::user_by_email(step.reader(), origin.tenant, email)? {
        Some((user, row)) if row.is_awaited() && !row.is_service_account => user,
        Some((_, row)) if !row.is_guest() => return Err(Refusal::AlreadyExists.into()),
        _ => provisioning::create_user(step, origin.tenant, email, name)?,
    };
    if table::has::<AccountLinks>(step.reader(), &(origin.tenant, user))? {
        return Err(Refusal::AlreadyExists.into());
    }
    let key = (origin.tenant, origin.issuer.to_owned(), subject.to_owned());
    table::put::<UsersBySubject>(step.tables, &key, &user)?;
    // The account now belongs to this subject: no other may claim it by its address.
    let row =
        User { source: ProvisioningSource::Webhook, ..user::load(step, origin.tenant, user)? };
    table::put::<Users>(step.tables, &(origin.tenant, user), &row)?;
    Ok(user)
}

fn change_group(
    step: &mut Step<'_>,
    tenant: TenantId,
    id: &str,
    name: Option<&str>,
    description: Option<&str>,
) -> Result<bool, Stop> {
    let known = query::provisioning::group_by_external_id(step.reader(), tenant, id)?;
    let existing = match (known, name) {
        (Some(group), _) => Some(group),
        (None, Some(name)) => unlinked_group(step, tenant, name)?,
        (None, None) => return Ok(false),
    };
    let group =
        provisioning::save_external_group(step, (tenant, existing), Some(id), name, description)?;
    provisioning::save_group_profile(step, tenant, group, Some(Some(id.to_owned())))?;
    Ok(true)
}

/// Returns the group with this name, unless it belongs to another of the provider's groups.
fn unlinked_group(step: &Step<'_>, tenant: TenantId, name: &str) -> Result<Option<GroupId>, Stop> {
    let group = table::get::<GroupsByName>(step.reader(), &(tenant, field::folded(name)))?;
    let Some(group) = group else { return Ok(None) };
    let profile = table::get::<GroupProfiles>(step.reader(), &(tenant, group))?;
    Ok(profile.is_none_or(|row| row.external_id.is_none()).then_some(group))
}

fn delete_group(step: &mut Step<'_>, tenant: TenantId, id: &str) -> Result<bool, Stop> {
    let group = query::provisioning::group_by_external_id(step.reader(), tenant, id)?;
    let Some(group) = group else { return Ok(false) };
    let row = table::get::<Groups>(step.reader(), &(tenant, group))?;
    group::destroy(step, tenant, group, row.ok_or(Refusal::NotFound(Noun::Group))?)?;
    Ok(true)
}

fn change_membership(
    step: &mut Step<'_>,
    origin: Origin<'_>,
    group: &str,
    subject: &str,
    is_member: bool,
) -> Result<bool, Stop> {
    let group = query::provisioning::group_by_external_id(step.reader(), origin.tenant, group)?;
    match (group, live_user(step, origin, subject)?) {
        (Some(group), Some(user)) => {
            provisioning::set_membership(step, origin.tenant, group, user, is_member)?;
            Ok(true)
        }
        // The refusal makes the provider retry, by when the missing event may have arrived.
        (None, _) if is_member => Err(Refusal::NotFound(Noun::Group).into()),
        (_, None) if is_member => Err(Refusal::NotFound(Noun::User).into()),
        _ => Ok(false),
    }
}
