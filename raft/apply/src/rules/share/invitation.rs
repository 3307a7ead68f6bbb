//! Invitations to shares. An invitation belongs to the account that has the invited address, or to
//! the first that gets it. It follows that account to a new address, and ends with it.

use std::ops::ControlFlow;

use node_base::{Duration, InvitationId, Role, ShareId, TenantId, Timestamp, UserId, limits};
use raft_meta::query::share::is_invitee;
use raft_meta::query::source;
use raft_schema::caller::Scope;
use raft_schema::chain::Chain;
use raft_schema::outcome::{Answer, Expired, Invalid, Noun, Refusal};
use raft_schema::table::account_link::DeletedAddresses;
use raft_schema::table::belonging::Belonging;
use raft_schema::table::people::{Principal, Users, UsersByEmail};
use raft_schema::table::share::{
    INVITEES_LEVEL, Invitation, InvitationState, Invitations, InvitationsByEmail, Invitees,
};
use raft_schema::table::sharing::GRANTS_LEVEL;
use raft_schema::tables::TableError;
use raft_schema::{field, table};

use super::{manageable, member, record};
use crate::rules::item::{Sweep, sweep};
use crate::rules::permission::own_end;
use crate::rules::{Step, Stop, authorize, belonging, guest, mail};

const DAYS_MAX: u64 = 365;

type InvitationKey = (TenantId, ShareId, InvitationId);

/// What an invitation says.
pub(super) struct Invite<'a> {
    pub(super) email: &'a str,
    pub(super) role: Role,
    pub(super) message: Option<&'a str>,
    pub(super) days: u32,
}

fn span(days: u32) -> Duration {
    Duration::from_secs(u64::from(days) * 24 * 3600)
}

pub(super) fn invite(
    step: &mut Step<'_>,
    share: ShareId,
    invite: &Invite<'_>,
) -> Result<Answer, Stop> {
    let (tenant, chain) = manageable(step, share)?;
    let (_, invited_by) = step.who()?;
    member::check_role(invite.role)?;
    field::email("email", invite.email)?;
    field::description("message", invite.message.unwrap_or_default())?;
    field::within("expires_in_days", u64::from(invite.days), 1, DAYS_MAX)?;
    remove_unusable(step, tenant, share, invite.email)?;
    require_new(step, tenant, share, invite.email)?;
    own_end::require_none(step, &chain, "email")?;
    provide_account(step, &chain, invite.email, invite.role)?;
    let invitation: InvitationId = step.new_id();
    let row = Invitation {
        email: invite.email.to_owned(),
        role: invite.role,
        message: invite.message.map(str::to_owned),
        invited_by,
        created_at: step.now,
        sent_at: step.now,
        expires_at: step.now.after(span(invite.days)),
        state: InvitationState::Pending,
    };
    table::put::<Invitations>(step.tables, &(tenant, share, invitation), &row)?;
    let by_email = (tenant, field::folded(invite.email), invitation);
    table::put::<InvitationsByEmail>(step.tables, &by_email, &share)?;
    record_invitee(step, (tenant, share, invitation), &row)?;
    belonging::inherit(step, Belonging::Invitation(share, invitation))?;
    note(step, tenant, share, "share.invitation_created", &row)?;
    mail::invite(step, tenant, &chain.share.name, &row)?;
    Ok(Answer::Invitation { share, invitation })
}

fn record_invitee(
    step: &mut Step<'_>,
    key: InvitationKey,
    row: &Invitation,
) -> Result<(), TableError> {
    if step.level()? < INVITEES_LEVEL {
        return Ok(());
    }
    let holder = table::get::<UsersByEmail>(step.reader(), &(key.0, field::folded(&row.email)))?;
    table::put::<Invitees>(step.tables, &key, &holder)
}

/// Returns the unanswered invitations to an address, or none below [`INVITEES_LEVEL`].
fn pending(
    step: &Step<'_>,
    tenant: TenantId,
    email: &str,
) -> Result<Vec<(InvitationKey, Invitation)>, TableError> {
    let (prefix, mut found) = ((tenant, field::folded(email)), Vec::new());
    if step.level()? >= INVITEES_LEVEL {
        for ((_, _, id), share) in table::all::<InvitationsByEmail>(step.reader(), &prefix)? {
            let key = (tenant, share, id);
            found.extend(table::get::<Invitations>(step.reader(), &key)?.map(|row| (key, row)));
        }
    }
    found.retain(|(_, row)| row.state == InvitationState::Pending);
    Ok(found)
}

/// Moves a user's unanswered invitations to their new address.
pub(in crate::rules) fn follow_address(
    step: &mut Step<'_>,
    (tenant, user): (TenantId, UserId),
    old: &str,
    new: &str,
) -> Result<(), TableError> {
    for (key, row) in pending(step, tenant, old)? {
        if is_invitee(step.reader(), key, &row, user)? {
            let (_, share, id) = key;
            let row = Invitation { email: new.to_owned(), ..row };
            table::delete::<InvitationsByEmail>(step.tables, &(tenant, field::folded(old), id))?;
            table::put::<InvitationsByEmail>(
                step.tables,
                &(tenant, field::folded(new), id),
                &share,
            )?;
            table::put::<Invitations>(step.tables, &key, &row)?;
            table::put::<Invitees>(step.tables, &key, &Some(user))?;
        }
    }
    Ok(())
}

/// Revokes the unanswered invitations to the address of an account that is being deleted.
pub(in crate::rules) fn revoke_all(
    step: &mut Step<'_>,
    tenant: TenantId,
    email: &str,
) -> Result<(), Stop> {
    pending(step, tenant, email)?.into_iter().try_for_each(|(key, _)| remove(step, key))
}

/// Revokes the invitations that cannot be accepted but would block a new one.
fn remove_unusable(
    step: &mut Step<'_>,
    tenant: TenantId,
    share: ShareId,
    email: &str,
) -> Result<(), Stop> {
    let holder = table::get::<UsersByEmail>(step.reader(), &(tenant, field::folded(email)))?;
    for (key, row) in pending(step, tenant, email)?.into_iter().filter(|(key, _)| key.1 == share) {
        let is_theirs = holder.map_or(Ok(true), |it| is_invitee(step.reader(), key, &row, it))?;
        if !is_theirs || is_paused(step, key)? {
            remove(step, key)?;
        }
    }
    Ok(())
}

fn is_paused(step: &Step<'_>, (tenant, share, id): InvitationKey) -> Result<bool, TableError> {
    source::is_paused(step.reader(), tenant, Belonging::Invitation(share, id))
}

/// Deletes an invitation's rows, without an audit event.
pub(in crate::rules) fn delete(
    step: &mut Step<'_>,
    key: InvitationKey,
    email: &str,
) -> Result<(), TableError> {
    let (tenant, share, id) = key;
    table::delete::<Invitations>(step.tables, &key)?;
    table::delete::<InvitationsByEmail>(step.tables, &(tenant, field::folded(email), id))?;
    if step.level()? >= INVITEES_LEVEL {
        table::delete::<Invitees>(step.tables, &key)?;
    }
    belonging::forget(step, tenant, Belonging::Invitation(share, id))
}

/// Creates a guest for an address without an account, so that its owner can sign in and accept.
/// Without external sharing, or for an admin, the invitation waits for an administrator to add the
/// user.
fn provide_account(
    step: &mut Step<'_>,
    chain: &Chain,
    email: &str,
    role: Role,
) -> Result<(), Stop> {
    if step.level()? >= GRANTS_LEVEL
        && role < Role::Admin
        && raft_meta::query::link::is_enabled(step.reader(), step.who()?.0)?
    {
        let user = guest::user_for_address(step, email)?.user;
        guest::check_grant(step, chain, Principal::User(user))?;
    }
    Ok(())
}

/// Nobody is invited twice at a time, nor who is a member already.
fn require_new(step: &Step<'_>, tenant: TenantId, share: ShareId, email: &str) -> Result<(), Stop> {
    let folded = field::folded(email);
    let rows = table::all::<Invitations>(step.reader(), &(tenant, share))?;
    let is_open =
        |row: &Invitation| row.state == InvitationState::Pending && step.now < row.expires_at;
    let open = rows.iter().filter(|(_, row)| is_open(row));
    let mut same = open.clone().filter(|(_, row)| field::folded(&row.email) == folded);
    if same.next().is_some() {
        return Err(Refusal::AlreadyExists.into());
    }
    if open.count() >= limits::INVITATIONS_MAX {
        let most = Invalid::TooMany { max: limits::INVITATIONS_MAX as u64 };
        return Err(Refusal::invalid("email", most).into());
    }
    if let Some(user) = table::get::<UsersByEmail>(step.reader(), &(tenant, folded))?
        && member::live_role(step, tenant, share, Principal::User(user))?.is_some()
    {
        return Err(Refusal::AlreadyExists.into());
    }
    Ok(())
}

fn load(
    step: &Step<'_>,
    tenant: TenantId,
    share: ShareId,
    invitation: InvitationId,
) -> Result<Invitation, Stop> {
    let row = table::get::<Invitations>(step.reader(), &(tenant, share, invitation))?;
    let row = row.ok_or(Refusal::NotFound(Noun::Invitation))?;
    authorize::require_row::<Invitations>(step, &row)?;
    Ok(row)
}

fn require_pending(row: &Invitation) -> Result<(), Refusal> {
    match row.state {
        InvitationState::Pending => Ok(()),
        InvitationState::Accepted { .. } | InvitationState::Declined { .. } => {
            Err(Refusal::AlreadyExists)
        }
    }
}

/// Sent anew, it is good for as long as it was at first; one that had expired as well.
pub(super) fn resend(
    step: &mut Step<'_>,
    share: ShareId,
    invitation: InvitationId,
) -> Result<Answer, Stop> {
    let (tenant, chain) = manageable(step, share)?;
    let mut row = load(step, tenant, share, invitation)?;
    require_pending(&row)?;
    own_end::require_none(step, &chain, "email")?;
    if is_paused(step, (tenant, share, invitation))? {
        return Err(Refusal::SourceInactive.into());
    }
    let deleted_at =
        table::get::<DeletedAddresses>(step.reader(), &(tenant, field::folded(&row.email)))?;
    if step.level()? >= INVITEES_LEVEL && deleted_at.is_some_and(|at| at > row.sent_at) {
        let rule = "was invited before its account was deleted; create a new invitation";
        return Err(field::rule("email", rule).into());
    }
    provide_account(step, &chain, &row.email, row.role)?;
    record_invitee(step, (tenant, share, invitation), &row)?;
    let good_for = row.expires_at.since(row.sent_at);
    row.sent_at = step.now;
    row.expires_at = step.now.after(good_for);
    table::put::<Invitations>(step.tables, &(tenant, share, invitation), &row)?;
    note(step, tenant, share, "share.invitation_resent", &row)?;
    mail::invite(step, tenant, &chain.share.name, &row)?;
    Ok(Answer::Invitation { share, invitation })
}

pub(super) fn revoke(
    step: &mut Step<'_>,
    share: ShareId,
    invitation: InvitationId,
) -> Result<Answer, Stop> {
    let (tenant, _) = manageable(step, share)?;
    load(step, tenant, share, invitation)?;
    remove(step, (tenant, share, invitation))?;
    Ok(Answer::Done)
}

/// Revokes an invitation, without a permission check.
pub(in crate::rules) fn remove(step: &mut Step<'_>, key: InvitationKey) -> Result<(), Stop> {
    let (tenant, share, _) = key;
    let Some(row) = table::get::<Invitations>(step.reader(), &key)? else { return Ok(()) };
    delete(step, key, &row.email)?;
    note(step, tenant, share, "share.invitation_revoked", &row)
}

/// Takes back what a user has not answered yet: who was removed does not come back by that.
pub(in crate::rules) fn withdraw(
    step: &mut Step<'_>,
    tenant: TenantId,
    share: ShareId,
    user: UserId,
) -> Result<(), Stop> {
    let Some(user) = table::get::<Users>(step.reader(), &(tenant, user))? else { return Ok(()) };
    let folded = field::folded(&user.email);
    for ((_, _, id), row) in table::all::<Invitations>(step.reader(), &(tenant, share))? {
        if row.state == InvitationState::Pending && field::folded(&row.email) == folded {
            remove(step, (tenant, share, id))?;
        }
    }
    Ok(())
}

/// Only the invited account answers; to all others the invitation is not there. It takes
/// the scope that leaving the share takes.
pub(super) fn answer(
    step: &mut Step<'_>,
    invitation: InvitationId,
    accept: bool,
) -> Result<Answer, Stop> {
    if !step.user()?.scopes.contains(Scope::FilesWrite) {
        return Err(Refusal::ScopeMissing(Scope::FilesWrite).into());
    }
    let (tenant, user) = step.who()?;
    let me = table::get::<Users>(step.reader(), &(tenant, user))?;
    let me = me.ok_or(Refusal::NotFound(Noun::User))?;
    let by_email = (tenant, field::folded(&me.email), invitation);
    let share = table::get::<InvitationsByEmail>(step.reader(), &by_email)?;
    let share = share.ok_or(Refusal::NotFound(Noun::Invitation))?;
    let chain = Chain::root(step.reader(), tenant, share)?.filter(|chain| !chain.is_trashed());
    let chain = chain.ok_or(Refusal::NotFound(Noun::Invitation))?;
    let mut row = load(step, tenant, share, invitation)?;
    if !is_invitee(step.reader(), (tenant, share, invitation), &row, user)? {
        return Err(Refusal::NotFound(Noun::Invitation).into());
    }
    require_pending(&row)?;
    if row.expires_at <= step.now {
        return Err(Refusal::Expired(Expired::Invitation).into());
    }
    if accept && is_paused(step, (tenant, share, invitation))? {
        return Err(Refusal::SourceInactive.into());
    }
    belonging::forget(step, tenant, Belonging::Invitation(share, invitation))?;
    let at = step.now;
    if accept {
        enter(step, tenant, &chain, user, row.role)?;
        row.state = InvitationState::Accepted { at, by: user };
    } else {
        row.state = InvitationState::Declined { at, by: user };
    }
    table::put::<Invitations>(step.tables, &(tenant, share, invitation), &row)?;
    let action = if accept { "share.invitation_accepted" } else { "share.invitation_declined" };
    note(step, tenant, share, action, &row)?;
    Ok(Answer::Invitation { share, invitation })
}

/// Who is a member already keeps the higher role.
fn enter(
    step: &mut Step<'_>,
    tenant: TenantId,
    chain: &Chain,
    user: UserId,
    role: Role,
) -> Result<(), Stop> {
    let principal = Principal::User(user);
    match member::live_role(step, tenant, chain.share_id, principal)? {
        Some(has) if has >= role => Ok(()),
        _ => member::join(step, tenant, chain, principal, role, None),
    }
}

/// Forgets invitations that came to their end longer ago than they are kept, at most `limit`;
/// answers how many.
pub(crate) fn expire(step: &mut Step<'_>, limit: u32) -> Result<u32, Stop> {
    sweep(step, Sweep::Invitations, limit, |step, (tenant, share), limit| {
        let (now, mut old) = (step.now, Vec::new());
        table::scan::<Invitations>(step.reader(), &(tenant, share), &mut |(_, _, id), row| {
            if old.len() >= limit as usize {
                return ControlFlow::Break(());
            }
            if now.since(ended_at(&row)) > limits::INVITATION_KEPT {
                old.push((id, row.email));
            }
            ControlFlow::Continue(())
        })?;
        for (id, email) in &old {
            delete(step, (tenant, share, *id), email)?;
        }
        Ok(u32::try_from(old.len()).unwrap_or(u32::MAX))
    })
}

/// When it was answered, or else when it expires.
fn ended_at(row: &Invitation) -> Timestamp {
    match row.state {
        InvitationState::Pending => row.expires_at,
        InvitationState::Accepted { at, .. } | InvitationState::Declined { at, .. } => at,
    }
}

fn note(
    step: &mut Step<'_>,
    tenant: TenantId,
    share: ShareId,
    action: &'static str,
    row: &Invitation,
) -> Result<(), Stop> {
    let payload = vec![("email", row.email.clone()), ("role", row.role.name().to_owned())];
    record(step, tenant, action, share, payload)
}
