//! Applies user and group events from an identity provider's webhook. They arrive at least once and
//! in any order, so an event older than the last one applied to its subject is ignored.

use node_base::{GroupId, TenantId, Timestamp, UserId, limits};
use raft_meta::query;
use raft_schema::command::provisioning::DirectoryEvent;
use raft_schema::outcome::{Refusal, ResourceKind};
use raft_schema::table::account_link::AccountLinks;
use raft_schema::table::credential::ExternalIdentity;
use raft_schema::table::people::{
    Groups, GroupsByName, ProvisioningSource, Tenants, User, UserStatus, Users, UsersBySubject,
};
use raft_schema::table::provisioning::{EventClock, EventClocks, GroupProfiles};
use raft_schema::{field, table};

use super::{group, provisioning, user};
use crate::rules::permission::denials;
use crate::rules::{Abort, Txn};

/// Where an event comes from, and the provider's time of it.
#[derive(Clone, Copy)]
struct Origin<'a> {
    tenant: TenantId,
    issuer: &'a str,
    at: Timestamp,
}

/// Returns whether the event was applied to a user or group.
pub(super) fn apply(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    issuer: &str,
    at: Timestamp,
    event: &DirectoryEvent,
) -> Result<bool, Abort> {
    if !table::has::<Tenants>(txn.reader(), &(tenant,))? {
        return Err(Refusal::NotFound(ResourceKind::Tenant).into());
    }
    field::line("issuer", issuer, limits::SUBJECT_MAX)?;
    let key = (tenant, clock_key(event)?);
    let mut clock = table::get::<EventClocks>(txn.reader(), &key)?.unwrap_or_default();
    if clock.is_deleted {
        return Ok(false);
    }
    let origin = Origin { tenant, issuer, at };
    let is_applied = match event {
        DirectoryEvent::UserChanged { subject, email, name, is_active } => {
            let details = (email.as_deref(), name.as_deref());
            change_user(txn, origin, &mut clock, subject, details, *is_active)?
        }
        DirectoryEvent::UserDeleted { subject } => {
            clock.is_deleted = true;
            let user = live_user(txn, origin, subject)?;
            user.map(|user| user::delete(txn, user)).transpose()?.is_some()
        }
        DirectoryEvent::GroupChanged { id, name, description } => {
            advance(&mut clock.details_at, at)
                && change_group(txn, tenant, id, name.as_deref(), description.as_deref())?
        }
        DirectoryEvent::GroupDeleted { id } => {
            clock.is_deleted = true;
            delete_group(txn, tenant, id)?
        }
        DirectoryEvent::MembershipChanged { group, subject, is_member } => {
            advance(&mut clock.status_at, at)
                && change_membership(txn, origin, group, subject, *is_member)?
        }
    };
    table::put::<EventClocks>(txn.tables, &key, &clock)?;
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

fn linked_user(txn: &Txn<'_>, origin: Origin<'_>, subject: &str) -> Result<Option<UserId>, Abort> {
    let (issuer, subject) = (origin.issuer.to_owned(), subject.to_owned());
    let identity = ExternalIdentity { issuer, subject };
    Ok(query::account_link::linked_user(txn.reader(), origin.tenant, &identity)?)
}

fn live_user(txn: &Txn<'_>, origin: Origin<'_>, subject: &str) -> Result<Option<UserId>, Abort> {
    let Some(user) = linked_user(txn, origin, subject)? else { return Ok(None) };
    let row = query::people::user(txn.reader(), origin.tenant, user)?;
    Ok(row.filter(|row| row.status != UserStatus::Deleted).map(|_| user))
}

fn change_user(
    txn: &mut Txn<'_>,
    origin: Origin<'_>,
    clock: &mut EventClock,
    subject: &str,
    (email, name): (Option<&str>, Option<&str>),
    is_active: Option<bool>,
) -> Result<bool, Abort> {
    let tenant = origin.tenant;
    let name = name.filter(|name| field::display_name("name", name).is_ok());
    let has_details =
        (email.is_some() || name.is_some()) && advance(&mut clock.details_at, origin.at);
    let is_active = is_active.filter(|_| advance(&mut clock.status_at, origin.at));
    // Repeating "active" must not lift a suspension by a local administrator.
    let is_reactivated = is_active == Some(true) && clock.is_suspended;
    clock.is_suspended = is_active.map_or(clock.is_suspended, |is_active| !is_active);
    let user = match (live_user(txn, origin, subject)?, email) {
        (Some(user), _) => user,
        (None, Some(email)) if linked_user(txn, origin, subject)?.is_none() => {
            link_user(txn, origin, subject, email, name.unwrap_or(email))?
        }
        (None, _) => return Ok(false),
    };
    let row = user::load(txn, tenant, user)?;
    let name = name.filter(|name| *name != row.display_name);
    let email = email.filter(|email| *email != row.email);
    if has_details && (name.is_some() || email.is_some()) {
        let updated = txn.attempt(|txn| user::update(txn, user, name, email, None))?;
        // A conflicting address must not hold up a suspension.
        if let (Err(refusal), false) = (updated, clock.is_suspended) {
            return Err(refusal.into());
        }
    }
    if clock.is_suspended || is_reactivated {
        provisioning::set_active(txn, tenant, user, Some(!clock.is_suspended))?;
    }
    Ok(has_details || is_active.is_some())
}

/// Links the subject to the unclaimed account with this address, or to a new one.
fn link_user(
    txn: &mut Txn<'_>,
    origin: Origin<'_>,
    subject: &str,
    email: &str,
    name: &str,
) -> Result<UserId, Abort> {
    field::email("email", email)?;
    let user = match query::people::user_by_email(txn.reader(), origin.tenant, email)? {
        Some((user, row))
            if row.is_awaited()
                && !row.is_service_account
                && !query::people::is_other_than_leaver(txn.reader(), &row, name)? =>
        {
            user
        }
        Some((_, row)) if !row.is_guest() => return Err(Refusal::AlreadyExists.into()),
        _ => provisioning::create_user(txn, origin.tenant, email, name)?,
    };
    if table::has::<AccountLinks>(txn.reader(), &(origin.tenant, user))? {
        return Err(Refusal::AlreadyExists.into());
    }
    let key = (origin.tenant, origin.issuer.to_owned(), subject.to_owned());
    table::put::<UsersBySubject>(txn.tables, &key, &user)?;
    // The account now belongs to this subject: no other may claim it by its address.
    let row = User { source: ProvisioningSource::Webhook, ..user::load(txn, origin.tenant, user)? };
    table::put::<Users>(txn.tables, &(origin.tenant, user), &row)?;
    Ok(user)
}

fn change_group(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    id: &str,
    name: Option<&str>,
    description: Option<&str>,
) -> Result<bool, Abort> {
    let known = query::provisioning::group_by_external_id(txn.reader(), tenant, id)?;
    let existing = match (known, name) {
        (Some(group), _) => Some(group),
        (None, Some(name)) => unlinked_group(txn, tenant, name)?,
        (None, None) => return Ok(false),
    };
    let group =
        provisioning::save_external_group(txn, (tenant, existing), Some(id), name, description)?;
    provisioning::save_group_profile(txn, tenant, group, Some(Some(id.to_owned())))?;
    Ok(true)
}

/// Returns the group with this name, unless it belongs to another of the provider's groups.
fn unlinked_group(txn: &Txn<'_>, tenant: TenantId, name: &str) -> Result<Option<GroupId>, Abort> {
    let group = table::get::<GroupsByName>(txn.reader(), &(tenant, field::folded(name)))?;
    let Some(group) = group else { return Ok(None) };
    let profile = table::get::<GroupProfiles>(txn.reader(), &(tenant, group))?;
    Ok(profile.is_none_or(|row| row.external_id.is_none()).then_some(group))
}

fn delete_group(txn: &mut Txn<'_>, tenant: TenantId, id: &str) -> Result<bool, Abort> {
    let group = query::provisioning::group_by_external_id(txn.reader(), tenant, id)?;
    let Some(group) = group else { return Ok(false) };
    let row = table::get::<Groups>(txn.reader(), &(tenant, group))?;
    group::destroy(txn, tenant, group, row.ok_or(Refusal::NotFound(ResourceKind::Group))?)?;
    Ok(true)
}

fn change_membership(
    txn: &mut Txn<'_>,
    origin: Origin<'_>,
    group: &str,
    subject: &str,
    is_member: bool,
) -> Result<bool, Abort> {
    let group = query::provisioning::group_by_external_id(txn.reader(), origin.tenant, group)?;
    match (group, live_user(txn, origin, subject)?) {
        (Some(group), Some(user)) => {
            if !is_member {
                denials::hold_for_leavers(txn, (origin.tenant, group), &[user])?;
            }
            provisioning::set_membership(txn, origin.tenant, group, user, is_member)?;
            Ok(true)
        }
        // The refusal makes the provider retry, by when the missing event may have arrived.
        (None, _) if is_member => Err(Refusal::NotFound(ResourceKind::Group).into()),
        (_, None) if is_member => Err(Refusal::NotFound(ResourceKind::User).into()),
        _ => Ok(false),
    }
}
