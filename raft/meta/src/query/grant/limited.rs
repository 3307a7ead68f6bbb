//! Recognizes the *limited roles* editor and uploader, which are stored as ACL entries and not as
//! share memberships. A *chain* is an item with its ancestors.

use node_base::{Permission, PermissionSet, Role, TenantId, Timestamp, feature};
use raft_schema::chain::Chain;
use raft_schema::table::acl::{Acls, AppliesTo, Effect, Entry, Target, Trustee};
use raft_schema::table::people::Principal;
use raft_schema::table::sharing::LimitedRole;
use raft_schema::table::{self, level};
use raft_schema::tables::{Reader, TableError};

use super::{DirectGrant, in_acl};
use crate::access::{FolderFilter, Viewer};

/// Returns an ACL without the entries that only let an uploader open the folder.
pub fn entries(tables: &dyn Reader, acl: (TenantId, Target)) -> Result<Vec<Entry>, TableError> {
    let mut entries = table::get::<Acls>(tables, &acl)?.unwrap_or_default();
    let shape = |entry: &Entry| (entry.effect, entry.applies_to, entry.permissions);
    let uploads = (Effect::Allow, AppliesTo::ThisAndChildren, LimitedRole::Uploader.permissions());
    let opens = (Effect::Allow, AppliesTo::ThisOnly, PermissionSet::READ);
    let uploaders: Vec<Trustee> =
        entries.iter().filter(|entry| shape(entry) == uploads).map(|entry| entry.trustee).collect();
    if !uploaders.is_empty() && level::active(tables)? >= feature::LIMITED_ROLES {
        entries.retain(|entry| shape(entry) != opens || !uploaders.contains(&entry.trustee));
    }
    Ok(entries)
}

/// Returns the principal's grant in the ACL at the chain's target, if it is a limited role.
pub fn direct(
    tables: &dyn Reader,
    (tenant, now): (TenantId, Timestamp),
    chain: &Chain,
    principal: Principal,
) -> Result<Option<DirectGrant>, TableError> {
    if level::active(tables)? < feature::LIMITED_ROLES {
        return Ok(None);
    }
    let mut grants = in_acl(tables, (tenant, now), chain, chain.target())?.into_iter();
    Ok(grants.find(|grant| grant.trustee == Trustee::from(principal) && is_role(grant)))
}

pub(super) fn is_role(grant: &DirectGrant) -> bool {
    LimitedRole::of(grant.permissions).is_some()
}

/// Returns what the ACLs allow the viewer. An uploader's READ on the folder alone is left out.
pub fn effective(
    tables: &dyn Reader,
    viewer: &Viewer,
    chain: &Chain,
) -> Result<PermissionSet, TableError> {
    let listed = viewer.verdict(tables, chain)?.listed;
    let basic = listed & Role::Contributor.permissions();
    let is_uploader = basic == (LimitedRole::Uploader.permissions() | PermissionSet::READ)
        && LimitedRole::Uploader.applies_to(chain.target())
        && !FolderFilter::of(tables, viewer, chain)?.inherited_masks()[0]
            .contains(Permission::Read);
    Ok(if is_uploader { listed & !PermissionSet::READ } else { listed })
}

/// Returns the limited role that all of the viewer's access amounts to.
pub fn held(
    tables: &dyn Reader,
    viewer: &Viewer,
    chain: &Chain,
) -> Result<Option<LimitedRole>, TableError> {
    Ok(LimitedRole::of(effective(tables, viewer, chain)? & Role::Contributor.permissions()))
}

/// Returns the limited roles that the viewer may give.
pub(super) fn grantable(
    tables: &dyn Reader,
    viewer: &Viewer,
    chain: &Chain,
) -> Result<Vec<LimitedRole>, TableError> {
    if level::active(tables)? < feature::LIMITED_ROLES || !super::may_grant(tables, viewer, chain)?
    {
        return Ok(Vec::new());
    }
    let is_limited = super::is_limited(tables, viewer, chain)?;
    let most = if is_limited { viewer.mask(tables, chain)? } else { PermissionSet::ALL };
    let mut roles = LimitedRole::ALL.to_vec();
    roles.retain(|role| role.applies_to(chain.target()) && (role.permissions() & !most).is_empty());
    Ok(roles)
}
