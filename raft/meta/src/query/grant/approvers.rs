//! Finds the people who can give access to an item. A *chain* is an item with its ancestors.
//! Nothing here checks the caller's permissions.

use std::ops::ControlFlow;

use node_base::{Permission, Role, TenantId, Timestamp, UserId, feature};
use raft_schema::chain::Chain;
use raft_schema::table::acl::{Acls, Effect, Target, Trustee};
use raft_schema::table::people::{AdminRole, GroupMembers, Principal, User, UserStatus, Users};
use raft_schema::table::share::Members;
use raft_schema::table::{self, level};
use raft_schema::tables::{Reader, TableError};

use super::{grants_with, is_limited};
use crate::access::{self, Viewer};

/// The users whose access one search evaluates.
const EXAMINED_MAX: usize = 200;

/// Returns the owners, managers and admins of the chain's target, the closest first. A deny entry
/// may have taken their right.
pub fn candidates(
    tables: &dyn Reader,
    (tenant, now): (TenantId, Timestamp),
    chain: &Chain,
) -> Result<Vec<Principal>, TableError> {
    let mut candidates = Vec::from_iter(chain.item().map(|item| Principal::User(item.owner)));
    candidates.push(chain.share.owner);
    let items = chain.items.iter().map(|(id, item)| (Target::Item(*id), item.inherits));
    let reads_share = level::active(tables)? >= feature::REQUEST_APPROVERS;
    let share = reads_share.then_some((Target::Share(chain.share_id), false));
    for (target, inherits) in items.chain(share) {
        let entries = table::get::<Acls>(tables, &(tenant, target))?;
        let managing = entries.into_iter().flatten().filter(|entry| {
            entry.effect == Effect::Allow
                && entry.permissions.contains(Permission::ManagePermissions)
                && entry.is_live(now)
        });
        candidates.extend(managing.filter_map(|entry| match entry.trustee {
            Trustee::User(user) => Some(Principal::User(user)),
            Trustee::Group(group) => Some(Principal::Group(group)),
            Trustee::Everyone | Trustee::CreatorOwner | Trustee::OwnersExcept(_) => None,
        }));
        if !inherits {
            break;
        }
    }
    for (key, member) in table::all::<Members>(tables, &(tenant, chain.share_id))? {
        if member.role == Role::Admin && access::is_live(&member, now) {
            candidates.push(key.2);
        }
    }
    Ok(candidates)
}

fn is_active_person(user: &User) -> bool {
    user.status == UserStatus::Active && !user.is_service_account && !user.is_guest()
}

/// Returns up to `max` of the [`candidates`] and their members who can open the target, and share
/// it with someone who has no access yet.
pub fn people(
    tables: &dyn Reader,
    (tenant, now): (TenantId, Timestamp),
    chain: &Chain,
    max: usize,
    is_wanted: fn(&User) -> bool,
) -> Result<Vec<(UserId, User)>, TableError> {
    let (mut found, mut examined) = (Vec::new(), Vec::new());
    for candidate in candidates(tables, (tenant, now), chain)? {
        let users = match candidate {
            Principal::User(user) => vec![user],
            Principal::Group(group) => {
                let keys = table::some::<GroupMembers>(tables, &(tenant, group), EXAMINED_MAX)?;
                keys.into_iter().map(|key| key.2).collect()
            }
        };
        for user in users {
            if found.len() >= max || examined.len() >= EXAMINED_MAX {
                return Ok(found);
            }
            if examined.contains(&user) {
                continue;
            }
            examined.push(user);
            let row = table::get::<Users>(tables, &(tenant, user))?;
            let Some(row) = row.filter(|it| is_active_person(it) && is_wanted(it)) else {
                continue;
            };
            let viewer = Viewer::of_user(tables, now, tenant, user)?;
            let listed = viewer.verdict(tables, chain)?.listed;
            if listed.contains(Permission::Read)
                && grants_with(listed, chain)
                && (chain.share.contributors_can_share || !is_limited(tables, &viewer, chain)?)
            {
                found.push((user, row));
            }
        }
    }
    Ok(found)
}

/// Returns whether only an administrator can answer a request for access to the target.
pub fn is_unmanaged(
    tables: &dyn Reader,
    at: (TenantId, Timestamp),
    chain: &Chain,
) -> Result<bool, TableError> {
    Ok(level::active(tables)? >= feature::REQUEST_APPROVERS
        && people(tables, at, chain, 1, |_| true)?.is_empty())
}

/// Returns up to `max` of the administrators whose role opens every item of the tenant.
pub fn administrators(
    tables: &dyn Reader,
    tenant: TenantId,
    max: usize,
    is_wanted: fn(&User) -> bool,
) -> Result<Vec<(UserId, User)>, TableError> {
    let mut found = Vec::new();
    table::scan::<Users>(tables, &(tenant,), &mut |key, user| {
        if overrides_acls(&user) && is_active_person(&user) && is_wanted(&user) {
            found.push((key.1, user));
        }
        if found.len() < max { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    })?;
    Ok(found)
}

pub(crate) fn overrides_acls(user: &User) -> bool {
    matches!(user.admin_role, Some(AdminRole::TenantAdmin | AdminRole::SuperAdmin))
}

/// Placeholders, and the address that a cluster's first administrator starts with, get no mail.
fn has_mailbox(user: &User) -> bool {
    let email = user.email.to_ascii_lowercase();
    !email.ends_with(".invalid") && !email.ends_with("@scaidrive.local")
}

/// Returns a few people whom the viewer can ask by mail to share the target. Only the share's
/// members may know them.
pub(super) fn to_ask(
    tables: &dyn Reader,
    viewer: &Viewer,
    chain: &Chain,
) -> Result<Vec<(UserId, User)>, TableError> {
    const SHOWN_MAX: usize = 3;
    if access::roles(tables, viewer, chain.share_id)?.is_empty() {
        return Ok(Vec::new());
    }
    let mut found = people(tables, (viewer.tenant(), viewer.now()), chain, SHOWN_MAX, has_mailbox)?;
    if found.is_empty() {
        found = administrators(tables, viewer.tenant(), SHOWN_MAX, has_mailbox)?;
    }
    found.retain(|(user, _)| *user != viewer.user());
    Ok(found)
}
