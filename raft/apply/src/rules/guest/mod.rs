//! Manages guests: external users created by an invitation. Each has a *sponsor*, the user whose
//! quota it uses, and ends by expiry, deletion or conversion to a full user.

pub(crate) mod expiry;
mod rules;
#[cfg(test)]
mod tests;

use node_base::{Duration, TenantId, Timestamp, UserId, feature};
use raft_meta::{access, query};
use raft_schema::chain::Chain;
use raft_schema::command::guest::GuestCommand;
use raft_schema::field;
use raft_schema::outcome::{CommandOutput, Invalid, Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::audit::Category;
use raft_schema::table::belonging::Belonging;
use raft_schema::table::guest::{
    self, Guest, GuestPolicies, GuestPolicy, Guests, InvitationCount, SponsorInvitations,
    TenantInvitations,
};
use raft_schema::table::people::{Principal, ProvisioningSource, Tenants, User, UserStatus, Users};
use raft_schema::tables::TableError;

use super::audit::{self, Draft};
use super::belonging;
use super::job::restore::stop;
use super::people::user;
use super::{Abort, Txn, account_code, identity, quota, session};
use crate::rules::authorize;

pub(crate) use rules::{check_command, check_permissions};

type GuestKey = (TenantId, UserId);

const INVITATION_PERIOD: Duration = Duration::from_secs(24 * 3_600);
const IDLE_DAYS_MAX: u64 = 3_650;
const INVITATIONS_MAX: u64 = 100_000;

pub(crate) fn run(txn: &mut Txn<'_>, command: &GuestCommand) -> Result<CommandOutput, Abort> {
    match *command {
        GuestCommand::SetGuestPolicy { policy } => set_policy(txn, policy)?,
        GuestCommand::SetSponsor { guest, sponsor } => {
            let (tenant, _) = load_for_admin(txn, guest)?;
            require_sponsor(txn, (tenant, sponsor))?;
            set_sponsor(txn, (tenant, guest), sponsor)?;
        }
        GuestCommand::ConvertGuest { guest } => {
            let (tenant, old) = load_for_admin(txn, guest)?;
            let (source, status) = (ProvisioningSource::Admin, UserStatus::Active);
            // As a user who has never signed in, the account can be claimed through a provider.
            let new = User { source, status, last_login_at: None, revision: txn.index, ..old };
            user::add(txn, tenant, new, None)?;
        }
        GuestCommand::RecordGuestUse { tenant, guest } => {
            if let Some(row) = guest::row(txn.reader(), tenant, guest)? {
                let row = Guest { used_at: Some(txn.now), ..row };
                table::put::<Guests>(txn.tables, &(tenant, guest), &row)?;
            }
        }
    }
    Ok(CommandOutput::Done)
}

fn load_for_admin(txn: &Txn<'_>, guest: UserId) -> Result<(TenantId, User), Abort> {
    let (tenant, row) = user::load_for_admin(txn, guest)?;
    if !row.is_guest() {
        return Err(Refusal::NotFound(ResourceKind::Guest).into());
    }
    authorize::require_revision(txn, row.revision)?;
    Ok((tenant, row))
}

fn load(txn: &Txn<'_>, key: GuestKey) -> Result<(User, Guest), Abort> {
    let user = table::get::<Users>(txn.reader(), &key)?;
    let rows = user.zip(table::get::<Guests>(txn.reader(), &key)?);
    Ok(rows.ok_or(Refusal::NotFound(ResourceKind::Guest))?)
}

pub(crate) fn check_policy(policy: GuestPolicy) -> Result<(), Refusal> {
    field::within("idle_days", policy.idle_days.into(), 1, IDLE_DAYS_MAX)?;
    let GuestPolicy { invitations_per_sponsor, invitations_per_tenant, .. } = policy;
    field::within("invitations_per_sponsor", invitations_per_sponsor.into(), 0, INVITATIONS_MAX)?;
    field::within("invitations_per_tenant", invitations_per_tenant.into(), 0, INVITATIONS_MAX)
}

fn set_policy(txn: &mut Txn<'_>, policy: GuestPolicy) -> Result<(), Abort> {
    authorize::require_admin(txn)?;
    check_policy(policy)?;
    let (tenant, _) = txn.author()?;
    let old = query::guest::policy(txn.reader(), tenant)?;
    table::put::<GuestPolicies>(txn.tables, &(tenant,), &policy)?;
    let payload = audit::with_changes(txn, Vec::new(), Some(&old), Some(&policy))?;
    audit::record(txn, tenant, Draft::info(Category::Admin, "guest.policy_set", tenant, payload))
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct AddressedUser {
    pub(crate) user: UserId,
    pub(crate) is_guest: bool,
    /// Whether the guest was created or revived just now.
    pub(crate) is_new: bool,
}

/// Returns the user with this address, or else a new guest whom the caller sponsors. Call it after
/// checking that the caller may share.
pub(crate) fn user_for_address(txn: &mut Txn<'_>, email: &str) -> Result<AddressedUser, Abort> {
    let (email, (tenant, sponsor)) = (email.trim(), txn.author()?);
    field::email("email", email)?;
    match query::people::user_by_email(txn.reader(), tenant, email)? {
        Some((user, row)) if row.is_guest() => {
            let is_new = renew(txn, (tenant, user), "email")?;
            return Ok(AddressedUser { user, is_guest: true, is_new });
        }
        Some((user, _)) => return Ok(AddressedUser { user, is_guest: false, is_new: false }),
        None => {}
    }
    let active = txn.level()?;
    if active < feature::GUESTS {
        return Err(Refusal::LevelTooLow { needed: feature::GUESTS, active }.into());
    }
    check_address(email)?;
    require_sharing(txn, tenant, "email")?;
    count_invitation(txn, "email")?;
    let user = create(txn, tenant, (email, email), sponsor)?;
    Ok(AddressedUser { user, is_guest: true, is_new: true })
}

/// Returns the guest with this address, or a new one. An import is not limited by the day.
pub(crate) fn import(
    txn: &mut Txn<'_>,
    (email, name): (&str, &str),
    sponsor: Option<UserId>,
) -> Result<CommandOutput, Abort> {
    let (email, (tenant, caller)) = (email.trim(), txn.author()?);
    field::email("email", email)?;
    match query::people::user_by_email(txn.reader(), tenant, email)? {
        Some((user, row)) if row.is_guest() => {
            return Ok(CommandOutput::User { user, created: false });
        }
        Some(_) => return Err(Refusal::AlreadyExists.into()),
        None => {}
    }
    check_address(email)?;
    require_sharing(txn, tenant, "email")?;
    if let Some(sponsor) = sponsor {
        require_sponsor(txn, (tenant, sponsor))?;
    }
    let user = create(txn, tenant, (email, name), sponsor.unwrap_or(caller))?;
    Ok(CommandOutput::User { user, created: true })
}

fn require_sponsor(txn: &Txn<'_>, sponsor: (TenantId, UserId)) -> Result<(), Abort> {
    query::offboarding::require_successor(txn.reader(), sponsor).map_err(|denied| {
        match stop(denied) {
            Abort::Refused(_) => {
                let rule = "must be an active user, and no guest or service account";
                field::rule("sponsor_id", rule).into()
            }
            failed @ Abort::Failed(_) => failed,
        }
    })
}

fn check_address(email: &str) -> Result<(), Refusal> {
    // Mail is the guest's only way in, so a pasted `Name <address>` or a list must not pass.
    let is_special =
        |c: char| matches!(c, '<' | '>' | '(' | ')' | '[' | ']' | ',' | ';' | ':' | '"' | '\\');
    let domain = email.rsplit('@').next().unwrap_or_default();
    if email.contains(is_special) || !domain.contains('.') || domain.split('.').any(str::is_empty) {
        return Err(Refusal::invalid("email", Invalid::Email));
    }
    Ok(())
}

fn create(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    (email, name): (&str, &str),
    sponsor: UserId,
) -> Result<UserId, Abort> {
    let row = User {
        email: email.to_owned(),
        name: name.to_owned(),
        display_name: name.to_owned(),
        avatar_url: None,
        status: UserStatus::Active,
        admin_role: None,
        source: ProvisioningSource::Guest,
        is_service_account: false,
        created_at: txn.now,
        last_login_at: None,
        personal_share: None,
        revision: txn.index,
    };
    let user = user::add(txn, tenant, row, None)?;
    let guest = Guest {
        sponsor,
        renewed_at: txn.now,
        used_at: None,
        abandoned_at: None,
        has_stale_grants: false,
    };
    table::put::<Guests>(txn.tables, &(tenant, user), &guest)?;
    record(txn, (tenant, user), "guest.invited", vec![("sponsor_id", sponsor.to_string())])?;
    Ok(user)
}

/// Applies the tenant's policy to a grant, before it is written. Passes for all but guests.
///
/// Data-leak checks need a file's text, so the proposing node makes them.
pub(crate) fn check_grant(
    txn: &mut Txn<'_>,
    chain: &Chain,
    principal: Principal,
) -> Result<(), Abort> {
    let (Principal::User(user), (tenant, _)) = (principal, txn.author()?) else { return Ok(()) };
    if guest::is_guest(txn.reader(), tenant, user)? {
        renew(txn, (tenant, user), "principal_id")?;
        account_code::check_grant(txn, (tenant, user))?;
        if load(txn, (tenant, user))?.1.sponsor == txn.author()?.1 {
            belonging::inherit(txn, Belonging::GuestAccess(user))?;
        } else {
            belonging::sponsor(txn, tenant, Belonging::GuestAccess(user))?;
        }
        let (target, payload) =
            (access::id_text(chain.target()), vec![("user_id", user.to_string())]);
        let draft = Draft::info(Category::Sharing, "guest.access_granted", target, payload);
        audit::record(txn, tenant, draft)?;
    }
    Ok(())
}

fn require_sharing(txn: &Txn<'_>, tenant: TenantId, name: &str) -> Result<(), Abort> {
    query::guest::refuse(&txn.viewer()?)?;
    let is_on = |row: &table::people::Tenant| row.settings.external_sharing;
    if table::get_part::<Tenants, _>(txn.reader(), &(tenant,), is_on)? == Some(true) {
        return Ok(());
    }
    let rule = "is outside your organization, which has turned off external sharing; ask an \
                administrator";
    Err(field::rule(name, rule).into())
}

/// Restarts a guest's idle period for a new grant. Returns whether that revived the guest.
fn renew(txn: &mut Txn<'_>, key: GuestKey, name: &str) -> Result<bool, Abort> {
    require_sharing(txn, key.0, name)?;
    let (user, _) = load(txn, key)?;
    if user.status == UserStatus::Suspended {
        let rule = "is a guest whom an administrator has suspended; ask an administrator";
        return Err(field::rule(name, rule).into());
    }
    restart(txn, key)?;
    if user.status == UserStatus::Active {
        return Ok(false);
    }
    count_invitation(txn, name)?;
    let user = User { status: UserStatus::Active, revision: txn.index, ..user };
    table::put::<Users>(txn.tables, &key, &user)?;
    let (_, sponsor) = txn.author()?;
    set_sponsor(txn, key, sponsor)?;
    record(txn, key, "guest.revived", vec![("sponsor_id", sponsor.to_string())])?;
    Ok(true)
}

/// Starts a guest's idle period again, without any access from before an expiry.
pub(crate) fn restart(txn: &mut Txn<'_>, key: GuestKey) -> Result<(), Abort> {
    let (_, old) = load(txn, key)?;
    if old.has_stale_grants {
        expiry::remove_grants(txn, key, u32::MAX)?;
    }
    let row = Guest { renewed_at: txn.now, abandoned_at: None, has_stale_grants: false, ..old };
    Ok(table::put::<Guests>(txn.tables, &key, &row)?)
}

/// Counts a new or revived guest against the daily limits of the caller and the tenant.
fn count_invitation(txn: &mut Txn<'_>, name: &str) -> Result<(), Abort> {
    let ((tenant, sponsor), now) = (txn.author()?, txn.now);
    let policy = query::guest::policy(txn.reader(), tenant)?;
    let next = |old: Option<InvitationCount>, max: u32, who: &str| {
        let is_current = |old: &InvitationCount| now < old.since.after(INVITATION_PERIOD);
        let old = old.filter(is_current).unwrap_or(InvitationCount { since: now, count: 0 });
        if old.count < max {
            return Ok(InvitationCount { count: old.count + 1, ..old });
        }
        Err(field::rule(name, &limit_rule(who, max, old.since)))
    };
    let own = table::get::<SponsorInvitations>(txn.reader(), &(tenant, sponsor))?;
    let own = next(own, policy.invitations_per_sponsor, "you")?;
    let all = table::get::<TenantInvitations>(txn.reader(), &(tenant,))?;
    let all = next(all, policy.invitations_per_tenant, "your organization")?;
    table::put::<SponsorInvitations>(txn.tables, &(tenant, sponsor), &own)?;
    Ok(table::put::<TenantInvitations>(txn.tables, &(tenant,), &all)?)
}

fn limit_rule(who: &str, max: u32, since: Timestamp) -> String {
    if max == 0 {
        return format!("would be a new guest, and {who} cannot invite any; ask an administrator");
    }
    format!(
        "would be a new guest, and {who} can invite at most {max} a day; try again after {}, or \
         ask an administrator to raise the limit",
        since.after(INVITATION_PERIOD)
    )
}

/// Gives a guest another sponsor, without a permission check.
pub(crate) fn set_sponsor(txn: &mut Txn<'_>, key: GuestKey, sponsor: UserId) -> Result<(), Abort> {
    let (user, old) = load(txn, key)?;
    if old.sponsor == sponsor {
        return Ok(());
    }
    quota::change_sponsor(txn, key, old.sponsor, Some(sponsor))?;
    table::put::<Guests>(txn.tables, &key, &Guest { sponsor, abandoned_at: None, ..old })?;
    // Nodes read a user's daily and monthly usage limits again when the user's row changes.
    table::put::<Users>(txn.tables, &key, &User { revision: txn.index, ..user })?;
    let payload =
        vec![("sponsor_id", sponsor.to_string()), ("old_sponsor_id", old.sponsor.to_string())];
    record(txn, key, "guest.sponsor_changed", payload)
}

/// Ends the guest that has the address of a new full user, and returns its id and its row.
///
/// The grants stay. Whatever signs the guest in ends, because it has passed none of the checks that
/// the tenant has for its users.
pub(crate) fn convert(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    new: &User,
) -> Result<Option<(UserId, User)>, Abort> {
    if new.is_guest() || new.is_service_account || field::email("email", &new.email).is_err() {
        return Ok(None);
    }
    let holder = query::people::user_by_email(txn.reader(), tenant, &new.email)?;
    let Some((id, old)) = holder.filter(|(_, row)| row.is_guest()) else { return Ok(None) };
    restart(txn, (tenant, id))?;
    sign_out(txn, (tenant, id))?;
    table::delete::<table::second_factor::SecondFactors>(txn.tables, &(tenant, id))?;
    record(txn, (tenant, id), "guest.converted", Vec::new())?;
    forget(txn, (tenant, id))?;
    Ok(Some((id, old)))
}

/// Takes a guest's usage off its sponsor, and deletes its row. Does nothing for other users.
pub(crate) fn forget(txn: &mut Txn<'_>, key: GuestKey) -> Result<(), Abort> {
    let Some(guest) = guest::row(txn.reader(), key.0, key.1)? else { return Ok(()) };
    quota::change_sponsor(txn, key, guest.sponsor, None)?;
    Ok(table::delete::<Guests>(txn.tables, &key)?)
}

/// Ends every session, token, password and app password of a guest.
fn sign_out(txn: &mut Txn<'_>, key: GuestKey) -> Result<(), Abort> {
    identity::remove_password(txn, key)?;
    identity::end_grants(txn, key.0, key.1)?;
    Ok(session::end_all(txn, key, |_| true)?)
}

fn record(
    txn: &mut Txn<'_>,
    key: GuestKey,
    action: &'static str,
    mut payload: audit::Payload,
) -> Result<(), Abort> {
    let user = table::get::<Users>(txn.reader(), &key)?;
    let user = user.ok_or(TableError::Invariant("a guest has no user"))?;
    payload.insert(0, ("email", user.email));
    audit::record(txn, key.0, Draft::info(Category::Sharing, action, key.1, payload))
}
