//! Adds, changes and removes share members: users or groups with a role and an optional expiry.
//! Changes reach the change feed and the audit log. Only a transfer changes the owner's membership.
//! Each change also ends the principal's limited role on the share, which consists of ACL entries.

use node_base::{Role, ShareId, TenantId, Timestamp, limits};
use raft_meta::access;
use raft_meta::query::grant::limited;
use raft_schema::chain::Chain;
use raft_schema::field;
use raft_schema::outcome::{CommandOutput, Invalid, Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::people::Principal;
use raft_schema::table::share::{self, Member, Members, PrincipalShares};
use raft_schema::tables::TableError;

use super::{expiry, invitation, load, manageable, record};
use crate::rules::permission::grant::{self, Edit};
use crate::rules::permission::{self, own_end};
use crate::rules::{Abort, Txn, audit, authorize, guest, history, sharing};

pub(crate) fn put_member(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    share: ShareId,
    principal: Principal,
    member: &Member,
) -> Result<(), TableError> {
    expiry::reindex(txn, (tenant, share, principal), Some(member))?;
    history::member_is_set(txn, (tenant, share, principal))?;
    table::put::<Members>(txn.tables, &(tenant, share, principal), member)?;
    table::put::<PrincipalShares>(txn.tables, &(tenant, principal, share), &())
}

pub(crate) fn drop_member_row(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    share: ShareId,
    principal: Principal,
) -> Result<(), TableError> {
    let links = permission::LinkWatch::of_share(txn, tenant, share)?;
    delete_rows(txn, tenant, share, principal)?;
    links.finish(txn)
}

fn delete_rows(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    share: ShareId,
    principal: Principal,
) -> Result<(), TableError> {
    expiry::reindex(txn, (tenant, share, principal), None)?;
    history::member_is_removed(txn, (tenant, share, principal))?;
    table::delete::<Members>(txn.tables, &(tenant, share, principal))?;
    table::delete::<PrincipalShares>(txn.tables, &(tenant, principal, share))
}

/// For a deleted user or group. An owner's membership stays until the share is transferred. The
/// caller watches the links.
pub(crate) fn drop_member(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    share: ShareId,
    principal: Principal,
) -> Result<(), TableError> {
    match table::get::<Members>(txn.reader(), &(tenant, share, principal))? {
        Some(member) if member.role == Role::Owner => Ok(()),
        _ => delete_rows(txn, tenant, share, principal),
    }
}

pub(super) fn live_role(
    txn: &Txn<'_>,
    tenant: TenantId,
    share: ShareId,
    principal: Principal,
) -> Result<Option<Role>, TableError> {
    let member = table::get::<Members>(txn.reader(), &(tenant, share, principal))?;
    let live = member.filter(|member| access::is_live(member, txn.now));
    Ok(live.map(|member| member.role))
}

pub(super) fn check_role(role: Role) -> Result<(), Refusal> {
    match role {
        Role::Owner => {
            Err(field::rule("role", "cannot be owner; transfer the ownership of the share instead"))
        }
        Role::Reader | Role::Contributor | Role::Admin => Ok(()),
    }
}

fn check_end(txn: &Txn<'_>, expires_at: Option<Timestamp>) -> Result<(), Refusal> {
    match expires_at {
        Some(end) if end <= txn.now => Err(field::rule("expires_at", "must be in the future")),
        _ => Ok(()),
    }
}

fn terms(member: &Member) -> own_end::Terms {
    (member.role.permissions(), member.expires_at)
}

fn has_limited_role(txn: &Txn<'_>, root: &Chain, principal: Principal) -> Result<bool, Abort> {
    Ok(limited::direct(txn.reader(), (txn.author()?.0, txn.now), root, principal)?.is_some())
}

/// Removes the entries of an editor or uploader of the share, without a permission check.
pub(crate) fn end_limited_role(
    txn: &mut Txn<'_>,
    root: &Chain,
    principal: Principal,
) -> Result<(), Abort> {
    if has_limited_role(txn, root, principal)? {
        grant::edit(txn, root, &[(principal, Edit::Remove)])?;
    }
    Ok(())
}

pub(super) fn add(
    txn: &mut Txn<'_>,
    share: ShareId,
    principal: Principal,
    role: Role,
    expires_at: Option<Timestamp>,
) -> Result<CommandOutput, Abort> {
    let (tenant, chain) = manageable(txn, share)?;
    check_role(role)?;
    check_end(txn, expires_at)?;
    permission::require_known(txn.reader(), tenant, principal)?;
    if live_role(txn, tenant, share, principal)?.is_some() {
        return Err(Refusal::AlreadyExists.into());
    }
    guest::check_grant(txn, &chain, principal)?;
    let expires_at = expires_at.or(sharing::kept_end(txn, &chain, principal)?);
    let expires_at = own_end::shorten(txn, &chain, (role.permissions(), expires_at))?;
    join(txn, tenant, &chain, principal, role, expires_at)?;
    sharing::notify(txn, principal, chain.target(), (role.permissions(), expires_at), None)?;
    Ok(CommandOutput::Done)
}

/// Adds a member, or replaces a membership other than the owner's, without a permission check.
pub(crate) fn set_member(
    txn: &mut Txn<'_>,
    root: &Chain,
    principal: Principal,
    role: Role,
    expires_at: Option<Timestamp>,
) -> Result<(), Abort> {
    let ((tenant, added_by), share) = (txn.author()?, root.share_id);
    let present = table::get::<Members>(txn.reader(), &(tenant, share, principal))?;
    own_end::check(txn, root, present.as_ref().map(terms), (role.permissions(), expires_at))?;
    let Some(before) = live_role(txn, tenant, share, principal)? else {
        return join(txn, tenant, root, principal, role, expires_at);
    };
    let old = load_member(txn, tenant, share, principal)?;
    let member = Member { role, expires_at, added_by, added_at: txn.now };
    put_member(txn, tenant, share, principal, &member)?;
    announce(txn, tenant, root, principal, Some(before))?;
    end_limited_role(txn, root, principal)?;
    log_event(txn, tenant, share, "share.member_updated", principal, Some(role), Some(old))
}

/// Adds or replaces a membership, without a permission check.
pub(super) fn join(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    chain: &Chain,
    principal: Principal,
    role: Role,
    expires_at: Option<Timestamp>,
) -> Result<(), Abort> {
    let share = chain.share_id;
    let members = table::all::<Members>(txn.reader(), &(tenant, share))?;
    if members.len() >= limits::SHARE_MEMBERS_MAX {
        let too_many = Invalid::TooMany { max: limits::SHARE_MEMBERS_MAX as u64 };
        return Err(Refusal::invalid("principal_id", too_many).into());
    }
    let (added_by, added_at) = (txn.author()?.1, txn.now);
    let member = Member { role, expires_at, added_by, added_at };
    let old = table::get::<Members>(txn.reader(), &(tenant, share, principal))?;
    let before = live_role(txn, tenant, share, principal)?;
    put_member(txn, tenant, share, principal, &member)?;
    announce(txn, tenant, chain, principal, before)?;
    end_limited_role(txn, chain, principal)?;
    log_event(txn, tenant, share, "share.member_added", principal, Some(role), old)
}

fn load_member(
    txn: &Txn<'_>,
    tenant: TenantId,
    share: ShareId,
    principal: Principal,
) -> Result<Member, Abort> {
    let member = table::get::<Members>(txn.reader(), &(tenant, share, principal))?;
    match member {
        None => Err(Refusal::NotFound(ResourceKind::Member).into()),
        Some(member) if member.role == Role::Owner => {
            let message =
                "the owner's membership cannot be changed or removed; transfer the ownership first";
            Err(field::rule("principal_id", message).into())
        }
        Some(member) => {
            authorize::require_row::<Members>(txn, &member)?;
            Ok(member)
        }
    }
}

pub(super) fn update(
    txn: &mut Txn<'_>,
    share: ShareId,
    principal: Principal,
    role: Option<Role>,
    expires_at: Option<Option<Timestamp>>,
) -> Result<CommandOutput, Abort> {
    let (tenant, chain) = manageable(txn, share)?;
    let old = load_member(txn, tenant, share, principal)?;
    let mut member = old.clone();
    let before = live_role(txn, tenant, share, principal)?;
    if let Some(role) = role {
        check_role(role)?;
        member.role = role;
    }
    if let Some(expires_at) = expires_at {
        check_end(txn, expires_at)?;
        member.expires_at = expires_at;
    }
    own_end::check(txn, &chain, Some(terms(&old)), terms(&member))?;
    // A contributor who added the member must not undo this change.
    if chain.share.contributors_can_share {
        (member.added_by, member.added_at) = (txn.author()?.1, txn.now);
    }
    let lasts = |member: &Member| member.expires_at.unwrap_or(Timestamp::MAX);
    if member.role > old.role || lasts(&member) > lasts(&old) {
        guest::check_grant(txn, &chain, principal)?;
    }
    put_member(txn, tenant, share, principal, &member)?;
    announce(txn, tenant, &chain, principal, before)?;
    log_event(txn, tenant, share, "share.member_updated", principal, Some(member.role), Some(old))?;
    end_limited_role(txn, &chain, principal)?;
    Ok(CommandOutput::Done)
}

/// Requires the right to manage permissions, unless callers remove themselves.
pub(super) fn remove(
    txn: &mut Txn<'_>,
    share: ShareId,
    principal: Principal,
) -> Result<CommandOutput, Abort> {
    let caller = txn.user()?;
    let root = Chain::root(txn.reader(), caller.tenant, share)?;
    let is_limited = root.map_or(Ok(false), |root| has_limited_role(txn, &root, principal))?;
    let leaves = principal == Principal::User(caller.user)
        && caller.scopes.contains(raft_schema::caller::Scope::FilesWrite)
        && (is_limited || live_role(txn, caller.tenant, share, principal)?.is_some());
    let (tenant, chain) = if leaves { load(txn, share)? } else { manageable(txn, share)? };
    if let (Principal::User(user), false) = (principal, leaves) {
        invitation::withdraw(txn, tenant, share, user)?;
    }
    if !is_limited || table::has::<Members>(txn.reader(), &(tenant, share, principal))? {
        expel(txn, tenant, &chain, principal)?;
    }
    end_limited_role(txn, &chain, principal)?;
    Ok(CommandOutput::Done)
}

/// Removes a member other than the owner, without a permission check.
pub(crate) fn expel(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    root: &Chain,
    principal: Principal,
) -> Result<(), Abort> {
    let share = root.share_id;
    let old = load_member(txn, tenant, share, principal)?;
    let before = live_role(txn, tenant, share, principal)?;
    drop_member_row(txn, tenant, share, principal)?;
    announce(txn, tenant, root, principal, before)?;
    log_event(txn, tenant, share, "share.member_removed", principal, None, Some(old))
}

/// Appends a feed entry with the old role, and caps ACLs imported from file servers at the new one.
pub(super) fn announce(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    chain: &Chain,
    principal: Principal,
    before: Option<Role>,
) -> Result<(), Abort> {
    let (share, gave) = ((tenant, chain.share_id), share::role_permissions(before));
    permission::role_limit::after_membership_change(txn, share, principal, gave)?;
    let before = permission::membership_before(txn.reader(), tenant, chain, Some(principal), gave)?;
    permission::announce(txn, tenant, chain, before)
}

pub(super) fn log_event(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    share: ShareId,
    action: &'static str,
    principal: Principal,
    role: Option<Role>,
    old: Option<Member>,
) -> Result<(), Abort> {
    let id = match principal {
        Principal::User(user) => user.to_string(),
        Principal::Group(group) => group.to_string(),
    };
    let role = role.map(|role| ("role", role.name().to_owned()));
    let payload = std::iter::once(("principal_id", id)).chain(role).collect();
    let new = table::get::<Members>(txn.reader(), &(tenant, share, principal))?;
    let payload = audit::with_changes(txn, payload, old.as_ref(), new.as_ref())?;
    record(txn, tenant, action, share, payload)
}
