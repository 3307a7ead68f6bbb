//! Members of a share: who, with which role, until when.

use node_base::{Role, ShareId, TenantId, Timestamp, limits};
use raft_meta::access;
use raft_schema::chain::Chain;
use raft_schema::field;
use raft_schema::outcome::{Answer, Invalid, Noun, Refusal};
use raft_schema::table;
use raft_schema::table::people::Principal;
use raft_schema::table::share::{self, Member, Members, PrincipalShares};
use raft_schema::tables::TableError;

use super::{expiry, invitation, load, manageable, record};
use crate::rules::permission::{self, own_end};
use crate::rules::{Step, Stop, audit, authorize, guest, history, sharing};

/// Writes a membership and the row that finds it from the other side.
pub(crate) fn put_member(
    step: &mut Step<'_>,
    tenant: TenantId,
    share: ShareId,
    principal: Principal,
    member: &Member,
) -> Result<(), TableError> {
    expiry::reindex(step, (tenant, share, principal), Some(member))?;
    history::member_is_set(step, (tenant, share, principal))?;
    table::put::<Members>(step.tables, &(tenant, share, principal), member)?;
    table::put::<PrincipalShares>(step.tables, &(tenant, principal, share), &())
}

/// Removes a membership, whatever its role.
pub(crate) fn drop_member_row(
    step: &mut Step<'_>,
    tenant: TenantId,
    share: ShareId,
    principal: Principal,
) -> Result<(), TableError> {
    expiry::reindex(step, (tenant, share, principal), None)?;
    history::member_is_removed(step, (tenant, share, principal))?;
    table::delete::<Members>(step.tables, &(tenant, share, principal))?;
    table::delete::<PrincipalShares>(step.tables, &(tenant, principal, share))
}

/// Removes the membership of a user or group that ceases to be. The owner's stays with the share,
/// for an administrator to give it away.
pub(crate) fn drop_member(
    step: &mut Step<'_>,
    tenant: TenantId,
    share: ShareId,
    principal: Principal,
) -> Result<(), TableError> {
    match table::get::<Members>(step.reader(), &(tenant, share, principal))? {
        Some(member) if member.role == Role::Owner => Ok(()),
        _ => drop_member_row(step, tenant, share, principal),
    }
}

/// The role a membership gives now; nothing for none, or one that has expired.
pub(super) fn live_role(
    step: &Step<'_>,
    tenant: TenantId,
    share: ShareId,
    principal: Principal,
) -> Result<Option<Role>, TableError> {
    let member = table::get::<Members>(step.reader(), &(tenant, share, principal))?;
    let live = member.filter(|member| access::is_live(member, step.now));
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

fn check_end(step: &Step<'_>, expires_at: Option<Timestamp>) -> Result<(), Refusal> {
    match expires_at {
        Some(end) if end <= step.now => Err(field::rule("expires_at", "must be in the future")),
        _ => Ok(()),
    }
}

fn terms(member: &Member) -> own_end::Terms {
    (member.role.permissions(), member.expires_at)
}

pub(super) fn add(
    step: &mut Step<'_>,
    share: ShareId,
    principal: Principal,
    role: Role,
    expires_at: Option<Timestamp>,
) -> Result<Answer, Stop> {
    let (tenant, chain) = manageable(step, share)?;
    check_role(role)?;
    check_end(step, expires_at)?;
    permission::require_known(step.reader(), tenant, principal)?;
    if live_role(step, tenant, share, principal)?.is_some() {
        return Err(Refusal::AlreadyExists.into());
    }
    guest::check_grant(step, &chain, principal)?;
    let expires_at = own_end::shorten(step, &chain, (role.permissions(), expires_at))?;
    join(step, tenant, &chain, principal, role, expires_at)?;
    sharing::notify(step, principal, chain.target(), (role.permissions(), expires_at), None)?;
    Ok(Answer::Done)
}

/// Adds a member, or replaces a membership other than the owner's, without a permission check.
pub(crate) fn set_member(
    step: &mut Step<'_>,
    root: &Chain,
    principal: Principal,
    role: Role,
    expires_at: Option<Timestamp>,
) -> Result<(), Stop> {
    let ((tenant, added_by), share) = (step.who()?, root.share_id);
    let present = table::get::<Members>(step.reader(), &(tenant, share, principal))?;
    own_end::check(step, root, present.as_ref().map(terms), (role.permissions(), expires_at))?;
    let Some(before) = live_role(step, tenant, share, principal)? else {
        return join(step, tenant, root, principal, role, expires_at);
    };
    let old = load_member(step, tenant, share, principal)?;
    let member = Member { role, expires_at, added_by, added_at: step.now };
    put_member(step, tenant, share, principal, &member)?;
    tell(step, tenant, root, principal, Some(before))?;
    note(step, tenant, share, "share.member_updated", principal, Some(role), Some(old))
}

/// Makes somebody a member, or gives one who is another role; told and recorded.
pub(super) fn join(
    step: &mut Step<'_>,
    tenant: TenantId,
    chain: &Chain,
    principal: Principal,
    role: Role,
    expires_at: Option<Timestamp>,
) -> Result<(), Stop> {
    let share = chain.share_id;
    let members = table::all::<Members>(step.reader(), &(tenant, share))?;
    if members.len() >= limits::SHARE_MEMBERS_MAX {
        let most = Invalid::TooMany { max: limits::SHARE_MEMBERS_MAX as u64 };
        return Err(Refusal::invalid("principal_id", most).into());
    }
    let (added_by, added_at) = (step.who()?.1, step.now);
    let member = Member { role, expires_at, added_by, added_at };
    let old = table::get::<Members>(step.reader(), &(tenant, share, principal))?;
    let before = live_role(step, tenant, share, principal)?;
    put_member(step, tenant, share, principal, &member)?;
    tell(step, tenant, chain, principal, before)?;
    note(step, tenant, share, "share.member_added", principal, Some(role), old)
}

/// A membership that is there, and that is not the owner's.
fn load_member(
    step: &Step<'_>,
    tenant: TenantId,
    share: ShareId,
    principal: Principal,
) -> Result<Member, Stop> {
    let member = table::get::<Members>(step.reader(), &(tenant, share, principal))?;
    match member {
        None => Err(Refusal::NotFound(Noun::Member).into()),
        Some(member) if member.role == Role::Owner => {
            let sentence =
                "the owner's membership cannot be changed or removed; transfer the ownership first";
            Err(field::rule("principal_id", sentence).into())
        }
        Some(member) => {
            authorize::require_row::<Members>(step, &member)?;
            Ok(member)
        }
    }
}

pub(super) fn update(
    step: &mut Step<'_>,
    share: ShareId,
    principal: Principal,
    role: Option<Role>,
    expires_at: Option<Option<Timestamp>>,
) -> Result<Answer, Stop> {
    let (tenant, chain) = manageable(step, share)?;
    let old = load_member(step, tenant, share, principal)?;
    let mut member = old.clone();
    let before = live_role(step, tenant, share, principal)?;
    if let Some(role) = role {
        check_role(role)?;
        member.role = role;
    }
    if let Some(expires_at) = expires_at {
        check_end(step, expires_at)?;
        member.expires_at = expires_at;
    }
    own_end::check(step, &chain, Some(terms(&old)), terms(&member))?;
    // A contributor who added the member must not undo this change.
    if chain.share.contributors_can_share {
        (member.added_by, member.added_at) = (step.who()?.1, step.now);
    }
    let lasts = |member: &Member| member.expires_at.unwrap_or(Timestamp::MAX);
    if member.role > old.role || lasts(&member) > lasts(&old) {
        guest::check_grant(step, &chain, principal)?;
    }
    put_member(step, tenant, share, principal, &member)?;
    tell(step, tenant, &chain, principal, before)?;
    note(step, tenant, share, "share.member_updated", principal, Some(member.role), Some(old))?;
    Ok(Answer::Done)
}

/// By who manages the share's permissions; and everybody may leave.
pub(super) fn remove(
    step: &mut Step<'_>,
    share: ShareId,
    principal: Principal,
) -> Result<Answer, Stop> {
    let caller = step.user()?;
    let leaves = principal == Principal::User(caller.user)
        && caller.scopes.contains(raft_schema::caller::Scope::FilesWrite)
        && live_role(step, caller.tenant, share, principal)?.is_some();
    let (tenant, chain) = if leaves { load(step, share)? } else { manageable(step, share)? };
    let old = load_member(step, tenant, share, principal)?;
    let before = live_role(step, tenant, share, principal)?;
    drop_member_row(step, tenant, share, principal)?;
    if let (Principal::User(user), false) = (principal, leaves) {
        invitation::withdraw(step, tenant, share, user)?;
    }
    tell(step, tenant, &chain, principal, before)?;
    note(step, tenant, share, "share.member_removed", principal, None, Some(old))?;
    Ok(Answer::Done)
}

/// Removes a member other than the owner, without a permission check.
pub(crate) fn expel(
    step: &mut Step<'_>,
    tenant: TenantId,
    root: &Chain,
    principal: Principal,
) -> Result<(), Stop> {
    let share = root.share_id;
    let old = load_member(step, tenant, share, principal)?;
    let before = live_role(step, tenant, share, principal)?;
    drop_member_row(step, tenant, share, principal)?;
    tell(step, tenant, root, principal, before)?;
    note(step, tenant, share, "share.member_removed", principal, None, Some(old))
}

/// The change row: what it reveals to or hides from whom is found out for each reader.
pub(super) fn tell(
    step: &mut Step<'_>,
    tenant: TenantId,
    chain: &Chain,
    principal: Principal,
    before: Option<Role>,
) -> Result<(), Stop> {
    let (share, gave) = ((tenant, chain.share_id), share::given(before));
    permission::role_limit::after_membership_change(step, share, principal, gave)?;
    let before =
        permission::membership_before(step.reader(), tenant, chain, Some(principal), gave)?;
    permission::tell(step, tenant, chain, before)
}

pub(super) fn note(
    step: &mut Step<'_>,
    tenant: TenantId,
    share: ShareId,
    action: &'static str,
    principal: Principal,
    role: Option<Role>,
    old: Option<Member>,
) -> Result<(), Stop> {
    let id = match principal {
        Principal::User(user) => user.to_string(),
        Principal::Group(group) => group.to_string(),
    };
    let role = role.map(|role| ("role", role.name().to_owned()));
    let payload = std::iter::once(("principal_id", id)).chain(role).collect();
    let new = table::get::<Members>(step.reader(), &(tenant, share, principal))?;
    let payload = audit::with_changes(step, payload, old.as_ref(), new.as_ref())?;
    record(step, tenant, action, share, payload)
}
