//! Creates, edits and deletes groups and their memberships. Joining or leaving appends to the
//! change feed of each share that names the group, so sync clients see the change of access.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use node_base::{GroupId, ShareId, TenantId, UserId, feature, limits};
use raft_schema::outcome::{CommandOutput, Invalid, Refusal, ResourceKind};
use raft_schema::table::acl::{AclsByTrustee, Target, Trustee};
use raft_schema::table::audit::{Category, Severity};
use raft_schema::table::change::GroupChange;
use raft_schema::table::item::Items;
use raft_schema::table::people::{
    Group, GroupMembers, Groups, GroupsByName, Principal, UserGroups, UserStatus, Users,
};
use raft_schema::table::quota::QuotaTarget;
use raft_schema::table::share::{PrincipalShares, Shares};
use raft_schema::tables::{Reader, TableError};
use raft_schema::{field, table};

use crate::rules::audit::{self, Draft};
use crate::rules::compliance::binding;
use crate::rules::{Abort, Txn, authorize, feed, history, permission, quota, share};

/// Rows of the change log that deleting a group may write: one for each member and share.
const DELETE_CHANGES_MAX: usize = 10_000;
/// The most ACLs naming a group that a membership change examines.
const ACLS_MAX: usize = 10_000;
/// The most shares whose feeds report a change of an administrator's role.
const ROLE_SHARES_MAX: usize = 10_000;

pub(super) fn create(
    txn: &mut Txn<'_>,
    name: &str,
    description: &str,
) -> Result<CommandOutput, Abort> {
    authorize::require_admin(txn)?;
    let (tenant, _) = txn.author()?;
    insert(txn, tenant, name, description).map(CommandOutput::Group)
}

/// Like [`edit`], [`destroy`], [`join`] and [`leave`], does not check the caller's role.
pub(crate) fn insert(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    name: &str,
    description: &str,
) -> Result<GroupId, Abort> {
    field::description("description", description)?;
    let group: GroupId = txn.new_id();
    claim_name(txn, tenant, group, name)?;
    let row =
        Group { name: name.to_owned(), description: description.to_owned(), created_at: txn.now };
    table::put::<Groups>(txn.tables, &(tenant, group), &row)?;
    record(txn, tenant, "group.created", group, vec![("name", row.name)])?;
    Ok(group)
}

fn claim_name(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    group: GroupId,
    name: &str,
) -> Result<(), Abort> {
    field::display_name("name", name)?;
    let key = (tenant, field::folded(name));
    match table::get::<GroupsByName>(txn.reader(), &key)? {
        Some(other) if other != group => Err(Refusal::NameConflict { item: None }.into()),
        _ => Ok(table::put::<GroupsByName>(txn.tables, &key, &group)?),
    }
}

fn load(txn: &Txn<'_>, group: GroupId) -> Result<(TenantId, Group), Abort> {
    authorize::require_admin(txn)?;
    find(txn, group)
}

fn find(txn: &Txn<'_>, group: GroupId) -> Result<(TenantId, Group), Abort> {
    let (tenant, _) = txn.author()?;
    let row = table::get::<Groups>(txn.reader(), &(tenant, group))?;
    let row = row.ok_or(Refusal::NotFound(ResourceKind::Group))?;
    authorize::require_row::<Groups>(txn, &row)?;
    Ok((tenant, row))
}

pub(super) fn update(
    txn: &mut Txn<'_>,
    group: GroupId,
    name: Option<&str>,
    description: Option<&str>,
) -> Result<CommandOutput, Abort> {
    let (tenant, row) = load(txn, group)?;
    edit(txn, (tenant, group), row, name, description)
}

pub(super) fn edit(
    txn: &mut Txn<'_>,
    (tenant, group): (TenantId, GroupId),
    mut row: Group,
    name: Option<&str>,
    description: Option<&str>,
) -> Result<CommandOutput, Abort> {
    let old = row.clone();
    if let Some(name) = name {
        claim_name(txn, tenant, group, name)?;
        if field::folded(name) != field::folded(&row.name) {
            let old = (tenant, field::folded(&row.name));
            table::delete::<GroupsByName>(txn.tables, &old)?;
        }
        name.clone_into(&mut row.name);
    }
    if let Some(description) = description {
        field::description("description", description)?;
        description.clone_into(&mut row.description);
    }
    table::put::<Groups>(txn.tables, &(tenant, group), &row)?;
    let payload =
        audit::with_changes(txn, vec![("name", row.name.clone())], Some(&old), Some(&row))?;
    record(txn, tenant, "group.updated", group, payload)?;
    Ok(CommandOutput::Group(group))
}

/// Also deletes its share memberships and quota. Its shares pass to an administrator.
pub(super) fn delete(txn: &mut Txn<'_>, group: GroupId) -> Result<CommandOutput, Abort> {
    authorize::require_provisioner(txn)?;
    let (tenant, row) = find(txn, group)?;
    destroy(txn, tenant, group, row)
}

pub(super) fn destroy(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    group: GroupId,
    row: Group,
) -> Result<CommandOutput, Abort> {
    super::provisioning::forget(txn, tenant, Principal::Group(group))?;
    super::group_shares::hand_over(txn, tenant, group)?;
    let shares = shares_of(txn.reader(), tenant, group)?;
    let users = users_of(txn.reader(), tenant, group)?;
    let touched = affected_shares(txn.reader(), tenant, group)?;
    if users.len().saturating_mul(touched.len()) > DELETE_CHANGES_MAX {
        return Err(field::rule(
            "id",
            "the group has too many members and shares to delete at once; remove some first",
        )
        .into());
    }
    permission::denials::keep_held(txn, (tenant, group))?;
    permission::denials::pass_to_members(txn, tenant, group, &users)?;
    let links = permission::LinkWatch::of_tenant(txn, tenant)?;
    for user in users {
        unlink(txn, tenant, group, user)?;
        feed::log_group_change(txn, (tenant, user), group)?;
        announce(txn, tenant, &touched, GroupChange { user, group, was_in: true })?;
        permission::bonds::after_leaving(txn, (tenant, user), group)?;
    }
    for of in shares {
        share::drop_member(txn, tenant, of, Principal::Group(group))?;
    }
    quota::set_limit(txn, QuotaTarget::Group(tenant, group), None)?;
    crate::rules::budget::forget(txn, QuotaTarget::Group(tenant, group))?;
    table::delete::<GroupsByName>(txn.tables, &(tenant, field::folded(&row.name)))?;
    table::delete_children::<Groups>(txn.tables, &(tenant, group))?;
    table::delete::<Groups>(txn.tables, &(tenant, group))?;
    links.finish(txn)?;
    record(txn, tenant, "group.deleted", group, vec![("name", row.name)])?;
    Ok(CommandOutput::Done)
}

pub(super) fn add(txn: &mut Txn<'_>, group: GroupId, user: UserId) -> Result<CommandOutput, Abort> {
    let (tenant, _) = load(txn, group)?;
    join(txn, tenant, group, user)
}

pub(crate) fn join(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    group: GroupId,
    user: UserId,
) -> Result<CommandOutput, Abort> {
    match table::get::<Users>(txn.reader(), &(tenant, user))? {
        // A group gains access without anyone deciding to show it to an outsider.
        Some(row) if row.status != UserStatus::Deleted && row.is_guest() => {
            let rule = "is a guest, who cannot join a group; share with the guest directly, or \
                        convert it to a user";
            return Err(field::rule("user_id", rule).into());
        }
        Some(row) if row.status != UserStatus::Deleted => {}
        _ => return Err(Refusal::invalid("user_id", Invalid::UnknownPrincipal).into()),
    }
    if table::has::<GroupMembers>(txn.reader(), &(tenant, group, user))? {
        return Err(Refusal::AlreadyExists.into());
    }
    let groups = table::all::<UserGroups>(txn.reader(), &(tenant, user))?;
    if groups.len() >= limits::USER_GROUPS_MAX {
        let too_many = Invalid::TooMany { max: limits::USER_GROUPS_MAX as u64 };
        return Err(Refusal::invalid("user_id", too_many).into());
    }
    binding::user_joins_group(txn, (tenant, group))?;
    history::groups_change(txn, tenant, user)?;
    table::put::<GroupMembers>(txn.tables, &(tenant, group, user), &())?;
    table::put::<UserGroups>(txn.tables, &(tenant, user, group), &())?;
    feed::log_group_change(txn, (tenant, user), group)?;
    let touched = affected_shares(txn.reader(), tenant, group)?;
    announce(txn, tenant, &touched, GroupChange { user, group, was_in: false })?;
    record(txn, tenant, "group.member_added", group, vec![("user_id", user.to_string())])?;
    Ok(CommandOutput::Done)
}

pub(super) fn remove(
    txn: &mut Txn<'_>,
    group: GroupId,
    user: UserId,
) -> Result<CommandOutput, Abort> {
    let (tenant, _) = load(txn, group)?;
    leave(txn, tenant, group, user)
}

pub(crate) fn leave(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    group: GroupId,
    user: UserId,
) -> Result<CommandOutput, Abort> {
    if !table::has::<GroupMembers>(txn.reader(), &(tenant, group, user))? {
        return Err(Refusal::NotFound(ResourceKind::Member).into());
    }
    unlink(txn, tenant, group, user)?;
    feed::log_group_change(txn, (tenant, user), group)?;
    let touched = affected_shares(txn.reader(), tenant, group)?;
    announce(txn, tenant, &touched, GroupChange { user, group, was_in: true })?;
    permission::bonds::after_leaving(txn, (tenant, user), group)?;
    let payload = vec![("user_id", user.to_string())];
    let mut draft = Draft::info(Category::Admin, "group.member_removed", group, payload);
    let lifted = permission::denials::find_lifted(txn, (tenant, group), user, ACLS_MAX)?;
    if !lifted.is_empty() {
        draft.severity = Severity::Warning;
        draft.payload.push(("lifted_denials", lifted.join(",")));
    }
    audit::record(txn, tenant, draft)?;
    Ok(CommandOutput::Done)
}

/// Removes a membership without a feed entry.
pub(super) fn unlink(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    group: GroupId,
    user: UserId,
) -> Result<(), TableError> {
    binding::user_leaves_group(txn, (tenant, group), user)?;
    history::groups_change(txn, tenant, user)?;
    table::delete::<GroupMembers>(txn.tables, &(tenant, group, user))?;
    table::delete::<UserGroups>(txn.tables, &(tenant, user, group))
}

/// Makes a user's clients list every share again, because an administrator's role overrides ACLs.
/// The feed records this as joining a group that does not exist, which only that user sees.
pub(crate) fn announce_role_change(
    txn: &mut Txn<'_>,
    (tenant, user): (TenantId, UserId),
) -> Result<(), Abort> {
    let keys = table::some::<Shares>(txn.reader(), &(tenant,), ROLE_SHARES_MAX)?;
    let shares: BTreeSet<ShareId> = keys.into_iter().map(|(_, share)| share).collect();
    announce(txn, tenant, &shares, GroupChange { user, group: GroupId::from(0), was_in: false })
}

/// Makes a former guest's clients list the shares in which being a user can give more access.
pub(super) fn announce_conversion(
    txn: &mut Txn<'_>,
    (tenant, user): (TenantId, UserId),
    has_role: bool,
) -> Result<(), Abort> {
    if txn.level()? < feature::GUEST_CONVERSION_FEEDS {
        return Ok(());
    }
    if has_role {
        return announce_role_change(txn, (tenant, user));
    }
    let mut shares = shares_naming(txn.reader(), tenant, Trustee::Everyone)?;
    shares.extend(shares_naming(txn.reader(), tenant, Trustee::CreatorOwner)?);
    announce(txn, tenant, &shares, GroupChange { user, group: GroupId::from(0), was_in: false })
}

fn announce(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    shares: &BTreeSet<ShareId>,
    group_change: GroupChange,
) -> Result<(), Abort> {
    for share in shares {
        permission::announce_group_change(txn, tenant, *share, group_change)?;
    }
    Ok(())
}

/// Returns the shares that have the group as a member or in an ACL.
fn affected_shares(
    tables: &dyn Reader,
    tenant: TenantId,
    group: GroupId,
) -> Result<BTreeSet<ShareId>, TableError> {
    let mut shares = shares_naming(tables, tenant, Trustee::Group(group))?;
    shares.extend(shares_of(tables, tenant, group)?);
    Ok(shares)
}

/// Returns the shares with an ACL that names the trustee. A public share names everyone.
fn shares_naming(
    tables: &dyn Reader,
    tenant: TenantId,
    trustee: Trustee,
) -> Result<BTreeSet<ShareId>, TableError> {
    let mut shares: BTreeSet<ShareId> = BTreeSet::new();
    let acls = table::some::<AclsByTrustee>(tables, &(tenant, trustee), ACLS_MAX)?;
    for (_, _, target) in acls {
        match target {
            Target::Share(share) => shares.extend([share]),
            Target::Item(item) => {
                let row = table::get::<Items>(tables, &(tenant, item))?;
                shares.extend(row.map(|row| row.share));
            }
        }
    }
    Ok(shares)
}

fn shares_of(
    tables: &dyn Reader,
    tenant: TenantId,
    group: GroupId,
) -> Result<Vec<node_base::ShareId>, TableError> {
    let rows = table::all::<PrincipalShares>(tables, &(tenant, Principal::Group(group)))?;
    Ok(rows.into_iter().map(|((_, _, share), ())| share).collect())
}

fn users_of(
    tables: &dyn Reader,
    tenant: TenantId,
    group: GroupId,
) -> Result<Vec<UserId>, TableError> {
    let mut users = Vec::new();
    table::scan::<GroupMembers>(tables, &(tenant, group), &mut |(_, _, user), ()| {
        users.push(user);
        ControlFlow::Continue(())
    })?;
    Ok(users)
}

fn record(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    action: &'static str,
    group: GroupId,
    payload: Vec<(&'static str, String)>,
) -> Result<(), Abort> {
    audit::record(txn, tenant, Draft::info(Category::Admin, action, group, payload))
}
