//! Groups and who is in them.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use node_base::{GroupId, ShareId, TenantId, UserId, limits};
use raft_schema::outcome::{Answer, Invalid, Noun, Refusal};
use raft_schema::table::acl::{Named, Target, Trustee};
use raft_schema::table::audit::Category;
use raft_schema::table::change::Grouping;
use raft_schema::table::item::Items;
use raft_schema::table::people::{
    Group, GroupMembers, Groups, GroupsByName, Principal, UserGroups, UserStatus, Users,
};
use raft_schema::table::quota::QuotaTarget;
use raft_schema::table::share::PrincipalShares;
use raft_schema::tables::{Reader, TableError};
use raft_schema::{field, table};

use crate::rules::audit::{self, Draft};
use crate::rules::compliance::binding;
use crate::rules::{Step, Stop, authorize, history, permission, quota, share};

/// Rows of the change log that deleting a group may write: one for each member and share.
const DELETE_CHANGES_MAX: usize = 10_000;
/// So many lists that name a group are looked at when somebody joins or leaves it.
const LISTS_MAX: usize = 10_000;

pub(super) fn create(step: &mut Step<'_>, name: &str, description: &str) -> Result<Answer, Stop> {
    authorize::require_admin(step)?;
    let (tenant, _) = step.who()?;
    insert(step, tenant, name, description).map(Answer::Group)
}

/// Like [`edit`], [`destroy`], [`join`] and [`leave`], does not check the caller's role.
pub(crate) fn insert(
    step: &mut Step<'_>,
    tenant: TenantId,
    name: &str,
    description: &str,
) -> Result<GroupId, Stop> {
    field::description("description", description)?;
    let group: GroupId = step.new_id();
    take_name(step, tenant, group, name)?;
    let row =
        Group { name: name.to_owned(), description: description.to_owned(), created_at: step.now };
    table::put::<Groups>(step.tables, &(tenant, group), &row)?;
    record(step, tenant, "group.created", group, vec![("name", row.name)])?;
    Ok(group)
}

fn take_name(
    step: &mut Step<'_>,
    tenant: TenantId,
    group: GroupId,
    name: &str,
) -> Result<(), Stop> {
    field::display_name("name", name)?;
    let key = (tenant, field::folded(name));
    match table::get::<GroupsByName>(step.reader(), &key)? {
        Some(other) if other != group => Err(Refusal::NameConflict { item: None }.into()),
        _ => Ok(table::put::<GroupsByName>(step.tables, &key, &group)?),
    }
}

fn load(step: &Step<'_>, group: GroupId) -> Result<(TenantId, Group), Stop> {
    authorize::require_admin(step)?;
    find(step, group)
}

fn find(step: &Step<'_>, group: GroupId) -> Result<(TenantId, Group), Stop> {
    let (tenant, _) = step.who()?;
    let row = table::get::<Groups>(step.reader(), &(tenant, group))?;
    let row = row.ok_or(Refusal::NotFound(Noun::Group))?;
    authorize::require_row::<Groups>(step, &row)?;
    Ok((tenant, row))
}

pub(super) fn update(
    step: &mut Step<'_>,
    group: GroupId,
    name: Option<&str>,
    description: Option<&str>,
) -> Result<Answer, Stop> {
    let (tenant, row) = load(step, group)?;
    edit(step, (tenant, group), row, name, description)
}

pub(super) fn edit(
    step: &mut Step<'_>,
    (tenant, group): (TenantId, GroupId),
    mut row: Group,
    name: Option<&str>,
    description: Option<&str>,
) -> Result<Answer, Stop> {
    let old = row.clone();
    if let Some(name) = name {
        take_name(step, tenant, group, name)?;
        if field::folded(name) != field::folded(&row.name) {
            let old = (tenant, field::folded(&row.name));
            table::delete::<GroupsByName>(step.tables, &old)?;
        }
        name.clone_into(&mut row.name);
    }
    if let Some(description) = description {
        field::description("description", description)?;
        description.clone_into(&mut row.description);
    }
    table::put::<Groups>(step.tables, &(tenant, group), &row)?;
    let payload =
        audit::with_changes(step, vec![("name", row.name.clone())], Some(&old), Some(&row))?;
    record(step, tenant, "group.updated", group, payload)?;
    Ok(Answer::Group(group))
}

/// Its memberships in shares go with it, and its limit, which nobody could change any more; a share
/// that it owns stays, for administrators to give to somebody.
pub(super) fn delete(step: &mut Step<'_>, group: GroupId) -> Result<Answer, Stop> {
    authorize::require_provisioner(step)?;
    let (tenant, row) = find(step, group)?;
    destroy(step, tenant, group, row)
}

pub(super) fn destroy(
    step: &mut Step<'_>,
    tenant: TenantId,
    group: GroupId,
    row: Group,
) -> Result<Answer, Stop> {
    super::provisioning::forget(step, tenant, Principal::Group(group))?;
    let shares = shares_of(step.reader(), tenant, group)?;
    let users = users_of(step.reader(), tenant, group)?;
    let touched = touched_by(step.reader(), tenant, group)?;
    if users.len().saturating_mul(touched.len()) > DELETE_CHANGES_MAX {
        return Err(field::rule(
            "id",
            "the group has too many members and shares to delete at once; remove some first",
        )
        .into());
    }
    for user in users {
        unlink(step, tenant, group, user)?;
        tell(step, tenant, &touched, Grouping { user, group, was_in: true })?;
    }
    for of in shares {
        share::drop_member(step, tenant, of, Principal::Group(group))?;
    }
    quota::set_limit(step, QuotaTarget::Group(tenant, group), None)?;
    crate::rules::budget::forget(step, QuotaTarget::Group(tenant, group))?;
    table::delete::<GroupsByName>(step.tables, &(tenant, field::folded(&row.name)))?;
    table::delete_children::<Groups>(step.tables, &(tenant, group))?;
    table::delete::<Groups>(step.tables, &(tenant, group))?;
    record(step, tenant, "group.deleted", group, vec![("name", row.name)])?;
    Ok(Answer::Done)
}

pub(super) fn add(step: &mut Step<'_>, group: GroupId, user: UserId) -> Result<Answer, Stop> {
    let (tenant, _) = load(step, group)?;
    join(step, tenant, group, user)
}

pub(crate) fn join(
    step: &mut Step<'_>,
    tenant: TenantId,
    group: GroupId,
    user: UserId,
) -> Result<Answer, Stop> {
    match table::get::<Users>(step.reader(), &(tenant, user))? {
        // A group gains access without anyone deciding to show it to an outsider.
        Some(row) if row.status != UserStatus::Deleted && row.is_guest() => {
            let rule = "is a guest, who cannot join a group; share with the guest directly, or \
                        convert it to a user";
            return Err(field::rule("user_id", rule).into());
        }
        Some(row) if row.status != UserStatus::Deleted => {}
        _ => return Err(Refusal::invalid("user_id", Invalid::UnknownPrincipal).into()),
    }
    if table::has::<GroupMembers>(step.reader(), &(tenant, group, user))? {
        return Err(Refusal::AlreadyExists.into());
    }
    let groups = table::all::<UserGroups>(step.reader(), &(tenant, user))?;
    if groups.len() >= limits::USER_GROUPS_MAX {
        let most = Invalid::TooMany { max: limits::USER_GROUPS_MAX as u64 };
        return Err(Refusal::invalid("user_id", most).into());
    }
    binding::user_joins_group(step, (tenant, group))?;
    history::groups_change(step, tenant, user)?;
    table::put::<GroupMembers>(step.tables, &(tenant, group, user), &())?;
    table::put::<UserGroups>(step.tables, &(tenant, user, group), &())?;
    let touched = touched_by(step.reader(), tenant, group)?;
    tell(step, tenant, &touched, Grouping { user, group, was_in: false })?;
    record(step, tenant, "group.member_added", group, vec![("user_id", user.to_string())])?;
    Ok(Answer::Done)
}

pub(super) fn remove(step: &mut Step<'_>, group: GroupId, user: UserId) -> Result<Answer, Stop> {
    let (tenant, _) = load(step, group)?;
    leave(step, tenant, group, user)
}

pub(crate) fn leave(
    step: &mut Step<'_>,
    tenant: TenantId,
    group: GroupId,
    user: UserId,
) -> Result<Answer, Stop> {
    if !table::has::<GroupMembers>(step.reader(), &(tenant, group, user))? {
        return Err(Refusal::NotFound(Noun::Member).into());
    }
    unlink(step, tenant, group, user)?;
    let touched = touched_by(step.reader(), tenant, group)?;
    tell(step, tenant, &touched, Grouping { user, group, was_in: true })?;
    record(step, tenant, "group.member_removed", group, vec![("user_id", user.to_string())])?;
    Ok(Answer::Done)
}

/// Takes a user out of a group, and tells nobody.
pub(super) fn unlink(
    step: &mut Step<'_>,
    tenant: TenantId,
    group: GroupId,
    user: UserId,
) -> Result<(), TableError> {
    binding::user_leaves_group(step, (tenant, group), user)?;
    history::groups_change(step, tenant, user)?;
    table::delete::<GroupMembers>(step.tables, &(tenant, group, user))?;
    table::delete::<UserGroups>(step.tables, &(tenant, user, group))
}

/// One change in each of these shares: those who follow learn what the user gained or lost there.
fn tell(
    step: &mut Step<'_>,
    tenant: TenantId,
    shares: &BTreeSet<ShareId>,
    grouping: Grouping,
) -> Result<(), Stop> {
    for share in shares {
        permission::tell_grouping(step, tenant, *share, grouping)?;
    }
    Ok(())
}

/// The shares in which being in a group can matter: those that it is a member of, and those with a
/// list that names it.
fn touched_by(
    tables: &dyn Reader,
    tenant: TenantId,
    group: GroupId,
) -> Result<BTreeSet<ShareId>, TableError> {
    let mut shares: BTreeSet<ShareId> = shares_of(tables, tenant, group)?.into_iter().collect();
    let lists = table::some::<Named>(tables, &(tenant, Trustee::Group(group)), LISTS_MAX)?;
    for (_, _, target) in lists {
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

/// The users of a group, in the order of their ids.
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
    step: &mut Step<'_>,
    tenant: TenantId,
    action: &'static str,
    group: GroupId,
    payload: Vec<(&'static str, String)>,
) -> Result<(), Stop> {
    audit::record(step, tenant, Draft::info(Category::Admin, action, group, payload))
}
