//! Invitations to shares. An invitation belongs to the account that has the invited address, or to
//! the first that gets it. It follows that account to a new address, and ends with it.

use std::ops::ControlFlow;

use node_base::{
    Duration, InvitationId, Role, ShareId, TenantId, Timestamp, UserId, feature, limits,
};
use raft_meta::query::share::is_invitee;
use raft_meta::query::source;
use raft_schema::caller::Scope;
use raft_schema::chain::Chain;
use raft_schema::outcome::{CommandOutput, Expired, Invalid, Refusal, ResourceKind};
use raft_schema::table::account_link::DeletedAddresses;
use raft_schema::table::belonging::Belonging;
use raft_schema::table::people::{Principal, Users, UsersByEmail};
use raft_schema::table::share::{
    Invitation, InvitationState, Invitations, InvitationsByEmail, Invitees,
};
use raft_schema::tables::TableError;
use raft_schema::{field, table};

use super::{manageable, member, record};
use crate::rules::item::{Sweep, sweep};
use crate::rules::permission::own_end;
use crate::rules::{Abort, Txn, authorize, belonging, guest, mail};

const DAYS_MAX: u64 = 365;

type InvitationKey = (TenantId, ShareId, InvitationId);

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
    txn: &mut Txn<'_>,
    share: ShareId,
    invite: &Invite<'_>,
) -> Result<CommandOutput, Abort> {
    let (tenant, chain) = manageable(txn, share)?;
    let (_, invited_by) = txn.author()?;
    member::check_role(invite.role)?;
    field::email("email", invite.email)?;
    field::description("message", invite.message.unwrap_or_default())?;
    field::within("expires_in_days", u64::from(invite.days), 1, DAYS_MAX)?;
    remove_unusable(txn, tenant, share, invite.email)?;
    require_new(txn, tenant, share, invite.email)?;
    own_end::require_none(txn, &chain, "email")?;
    provide_account(txn, &chain, invite.email, invite.role)?;
    let invitation: InvitationId = txn.new_id();
    let row = Invitation {
        email: invite.email.to_owned(),
        role: invite.role,
        message: invite.message.map(str::to_owned),
        invited_by,
        created_at: txn.now,
        sent_at: txn.now,
        expires_at: txn.now.after(span(invite.days)),
        state: InvitationState::Pending,
    };
    table::put::<Invitations>(txn.tables, &(tenant, share, invitation), &row)?;
    let by_email = (tenant, field::folded(invite.email), invitation);
    table::put::<InvitationsByEmail>(txn.tables, &by_email, &share)?;
    record_invitee(txn, (tenant, share, invitation), &row)?;
    belonging::inherit(txn, Belonging::Invitation(share, invitation))?;
    audit_event(txn, tenant, share, "share.invitation_created", &row)?;
    mail::invite(txn, (tenant, share), &chain.share.name, &row)?;
    Ok(CommandOutput::Invitation { share, invitation })
}

fn record_invitee(
    txn: &mut Txn<'_>,
    key: InvitationKey,
    row: &Invitation,
) -> Result<(), TableError> {
    if txn.level()? < feature::INVITEES {
        return Ok(());
    }
    let holder = table::get::<UsersByEmail>(txn.reader(), &(key.0, field::folded(&row.email)))?;
    table::put::<Invitees>(txn.tables, &key, &holder)
}

/// Returns the unanswered invitations to an address, or none below `feature::INVITEES`.
fn pending(
    txn: &Txn<'_>,
    tenant: TenantId,
    email: &str,
) -> Result<Vec<(InvitationKey, Invitation)>, TableError> {
    let (prefix, mut found) = ((tenant, field::folded(email)), Vec::new());
    if txn.level()? >= feature::INVITEES {
        for ((_, _, id), share) in table::all::<InvitationsByEmail>(txn.reader(), &prefix)? {
            let key = (tenant, share, id);
            found.extend(table::get::<Invitations>(txn.reader(), &key)?.map(|row| (key, row)));
        }
    }
    found.retain(|(_, row)| row.state == InvitationState::Pending);
    Ok(found)
}

/// Moves a user's unanswered invitations to their new address.
pub(in crate::rules) fn follow_address(
    txn: &mut Txn<'_>,
    (tenant, user): (TenantId, UserId),
    old: &str,
    new: &str,
) -> Result<(), TableError> {
    for (key, row) in pending(txn, tenant, old)? {
        if is_invitee(txn.reader(), key, &row, user)? {
            let (_, share, id) = key;
            let row = Invitation { email: new.to_owned(), ..row };
            table::delete::<InvitationsByEmail>(txn.tables, &(tenant, field::folded(old), id))?;
            table::put::<InvitationsByEmail>(
                txn.tables,
                &(tenant, field::folded(new), id),
                &share,
            )?;
            table::put::<Invitations>(txn.tables, &key, &row)?;
            table::put::<Invitees>(txn.tables, &key, &Some(user))?;
        }
    }
    Ok(())
}

/// Revokes the unanswered invitations to the address of an account that is being deleted.
pub(in crate::rules) fn revoke_all(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    email: &str,
) -> Result<(), Abort> {
    pending(txn, tenant, email)?.into_iter().try_for_each(|(key, _)| remove(txn, key))
}

/// Revokes the invitations that cannot be accepted but would block a new one.
fn remove_unusable(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    share: ShareId,
    email: &str,
) -> Result<(), Abort> {
    let holder = table::get::<UsersByEmail>(txn.reader(), &(tenant, field::folded(email)))?;
    for (key, row) in pending(txn, tenant, email)?.into_iter().filter(|(key, _)| key.1 == share) {
        let is_theirs = holder.map_or(Ok(true), |it| is_invitee(txn.reader(), key, &row, it))?;
        if !is_theirs || is_paused(txn, key)? {
            remove(txn, key)?;
        }
    }
    Ok(())
}

fn is_paused(txn: &Txn<'_>, (tenant, share, id): InvitationKey) -> Result<bool, TableError> {
    source::is_paused(txn.reader(), tenant, Belonging::Invitation(share, id))
}

/// Deletes an invitation's rows, without an audit event.
pub(in crate::rules) fn delete(
    txn: &mut Txn<'_>,
    key: InvitationKey,
    email: &str,
) -> Result<(), TableError> {
    let (tenant, share, id) = key;
    table::delete::<Invitations>(txn.tables, &key)?;
    table::delete::<InvitationsByEmail>(txn.tables, &(tenant, field::folded(email), id))?;
    if txn.level()? >= feature::INVITEES {
        table::delete::<Invitees>(txn.tables, &key)?;
    }
    belonging::forget(txn, tenant, Belonging::Invitation(share, id))
}

/// Creates a guest for an address without an account, so that its owner can sign in and accept.
/// Without external sharing, or for an admin, the invitation waits for an administrator to add the
/// user.
fn provide_account(txn: &mut Txn<'_>, chain: &Chain, email: &str, role: Role) -> Result<(), Abort> {
    if txn.level()? >= feature::GRANTS
        && role < Role::Admin
        && raft_meta::query::link::is_enabled(txn.reader(), txn.author()?.0)?
    {
        let user = guest::user_for_address(txn, email)?.user;
        guest::check_grant(txn, chain, Principal::User(user))?;
    }
    Ok(())
}

/// Refuses a second open invitation, and one for an existing member.
fn require_new(txn: &Txn<'_>, tenant: TenantId, share: ShareId, email: &str) -> Result<(), Abort> {
    let folded = field::folded(email);
    let rows = table::all::<Invitations>(txn.reader(), &(tenant, share))?;
    let is_open =
        |row: &Invitation| row.state == InvitationState::Pending && txn.now < row.expires_at;
    let open = rows.iter().filter(|(_, row)| is_open(row));
    let mut same = open.clone().filter(|(_, row)| field::folded(&row.email) == folded);
    if same.next().is_some() {
        return Err(Refusal::AlreadyExists.into());
    }
    if open.count() >= limits::INVITATIONS_MAX {
        let too_many = Invalid::TooMany { max: limits::INVITATIONS_MAX as u64 };
        return Err(Refusal::invalid("email", too_many).into());
    }
    if let Some(user) = table::get::<UsersByEmail>(txn.reader(), &(tenant, folded))?
        && member::live_role(txn, tenant, share, Principal::User(user))?.is_some()
    {
        return Err(Refusal::AlreadyExists.into());
    }
    Ok(())
}

fn load(
    txn: &Txn<'_>,
    tenant: TenantId,
    share: ShareId,
    invitation: InvitationId,
) -> Result<Invitation, Abort> {
    let row = table::get::<Invitations>(txn.reader(), &(tenant, share, invitation))?;
    let row = row.ok_or(Refusal::NotFound(ResourceKind::Invitation))?;
    authorize::require_row::<Invitations>(txn, &row)?;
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

/// Restarts the invitation's original lifetime, even if it has expired.
pub(super) fn resend(
    txn: &mut Txn<'_>,
    share: ShareId,
    invitation: InvitationId,
) -> Result<CommandOutput, Abort> {
    let (tenant, chain) = manageable(txn, share)?;
    let mut row = load(txn, tenant, share, invitation)?;
    require_pending(&row)?;
    own_end::require_none(txn, &chain, "email")?;
    if is_paused(txn, (tenant, share, invitation))? {
        return Err(Refusal::SourceInactive.into());
    }
    let deleted_at =
        table::get::<DeletedAddresses>(txn.reader(), &(tenant, field::folded(&row.email)))?;
    if txn.level()? >= feature::INVITEES && deleted_at.is_some_and(|at| at > row.sent_at) {
        let rule = "was invited before its account was deleted; create a new invitation";
        return Err(field::rule("email", rule).into());
    }
    provide_account(txn, &chain, &row.email, row.role)?;
    record_invitee(txn, (tenant, share, invitation), &row)?;
    let lifetime = row.expires_at.since(row.sent_at);
    row.sent_at = txn.now;
    row.expires_at = txn.now.after(lifetime);
    table::put::<Invitations>(txn.tables, &(tenant, share, invitation), &row)?;
    audit_event(txn, tenant, share, "share.invitation_resent", &row)?;
    mail::invite(txn, (tenant, share), &chain.share.name, &row)?;
    Ok(CommandOutput::Invitation { share, invitation })
}

pub(super) fn revoke(
    txn: &mut Txn<'_>,
    share: ShareId,
    invitation: InvitationId,
) -> Result<CommandOutput, Abort> {
    let (tenant, _) = manageable(txn, share)?;
    load(txn, tenant, share, invitation)?;
    remove(txn, (tenant, share, invitation))?;
    Ok(CommandOutput::Done)
}

/// Revokes an invitation, without a permission check.
pub(in crate::rules) fn remove(txn: &mut Txn<'_>, key: InvitationKey) -> Result<(), Abort> {
    let (tenant, share, _) = key;
    let Some(row) = table::get::<Invitations>(txn.reader(), &key)? else { return Ok(()) };
    delete(txn, key, &row.email)?;
    audit_event(txn, tenant, share, "share.invitation_revoked", &row)
}

/// Revokes a removed member's pending invitations, which would let them rejoin.
pub(in crate::rules) fn withdraw(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    share: ShareId,
    user: UserId,
) -> Result<(), Abort> {
    let Some(user) = table::get::<Users>(txn.reader(), &(tenant, user))? else { return Ok(()) };
    let folded = field::folded(&user.email);
    for ((_, _, id), row) in table::all::<Invitations>(txn.reader(), &(tenant, share))? {
        if row.state == InvitationState::Pending && field::folded(&row.email) == folded {
            remove(txn, (tenant, share, id))?;
        }
    }
    Ok(())
}

/// Accepts or declines. All but the invited account get `NotFound`.
pub(super) fn respond(
    txn: &mut Txn<'_>,
    invitation: InvitationId,
    accept: bool,
) -> Result<CommandOutput, Abort> {
    if !txn.user()?.scopes.contains(Scope::FilesWrite) {
        return Err(Refusal::ScopeMissing(Scope::FilesWrite).into());
    }
    let (tenant, user) = txn.author()?;
    let me = table::get::<Users>(txn.reader(), &(tenant, user))?;
    let me = me.ok_or(Refusal::NotFound(ResourceKind::User))?;
    let by_email = (tenant, field::folded(&me.email), invitation);
    let share = table::get::<InvitationsByEmail>(txn.reader(), &by_email)?;
    let share = share.ok_or(Refusal::NotFound(ResourceKind::Invitation))?;
    let chain = Chain::root(txn.reader(), tenant, share)?.filter(|chain| !chain.is_trashed());
    let chain = chain.ok_or(Refusal::NotFound(ResourceKind::Invitation))?;
    let mut row = load(txn, tenant, share, invitation)?;
    if !is_invitee(txn.reader(), (tenant, share, invitation), &row, user)? {
        return Err(Refusal::NotFound(ResourceKind::Invitation).into());
    }
    require_pending(&row)?;
    if row.expires_at <= txn.now {
        return Err(Refusal::Expired(Expired::Invitation).into());
    }
    if accept && is_paused(txn, (tenant, share, invitation))? {
        return Err(Refusal::SourceInactive.into());
    }
    belonging::forget(txn, tenant, Belonging::Invitation(share, invitation))?;
    let at = txn.now;
    if accept {
        add_member(txn, tenant, &chain, user, row.role)?;
        row.state = InvitationState::Accepted { at, by: user };
    } else {
        row.state = InvitationState::Declined { at, by: user };
    }
    table::put::<Invitations>(txn.tables, &(tenant, share, invitation), &row)?;
    let action = if accept { "share.invitation_accepted" } else { "share.invitation_declined" };
    audit_event(txn, tenant, share, action, &row)?;
    Ok(CommandOutput::Invitation { share, invitation })
}

/// An existing member keeps the higher role, and the end date.
fn add_member(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    chain: &Chain,
    user: UserId,
    role: Role,
) -> Result<(), Abort> {
    let principal = Principal::User(user);
    match member::live_role(txn, tenant, chain.share_id, principal)? {
        Some(has) if has >= role => Ok(()),
        _ => {
            let end = crate::rules::sharing::kept_end(txn, chain, principal)?;
            member::join(txn, tenant, chain, principal, role, end)
        }
    }
}

/// Deletes up to `limit` invitations that ended long enough ago, and returns their number.
pub(crate) fn expire(txn: &mut Txn<'_>, limit: u32) -> Result<u32, Abort> {
    sweep(txn, Sweep::Invitations, limit, |txn, (tenant, share), limit| {
        let (now, mut old) = (txn.now, Vec::new());
        table::scan::<Invitations>(txn.reader(), &(tenant, share), &mut |(_, _, id), row| {
            if old.len() >= limit as usize {
                return ControlFlow::Break(());
            }
            if now.since(ended_at(&row)) > limits::INVITATION_KEPT {
                old.push((id, row.email));
            }
            ControlFlow::Continue(())
        })?;
        for (id, email) in &old {
            delete(txn, (tenant, share, *id), email)?;
        }
        Ok(u32::try_from(old.len()).unwrap_or(u32::MAX))
    })
}

fn ended_at(row: &Invitation) -> Timestamp {
    match row.state {
        InvitationState::Pending => row.expires_at,
        InvitationState::Accepted { at, .. } | InvitationState::Declined { at, .. } => at,
    }
}

fn audit_event(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    share: ShareId,
    action: &'static str,
    row: &Invitation,
) -> Result<(), Abort> {
    let payload = vec![("email", row.email.clone()), ("role", row.role.name().to_owned())];
    record(txn, tenant, action, share, payload)
}
