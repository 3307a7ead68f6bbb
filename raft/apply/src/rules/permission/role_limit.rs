//! Makes the end or reduction of a share membership take effect on ACLs that a connector imports
//! from an external file server. Those cannot be edited here, so without a row in [`RoleLimits`] a
//! removed member would keep all that they allow. Like the ACLs, the row outlives the connector.

use node_base::{PermissionSet, ShareId, TenantId, UserId, feature};
use raft_meta::access::{self, Viewer};
use raft_schema::chain::Chain;
use raft_schema::table::acl::Trustee;
use raft_schema::table::connector::{Connectors, RoleLimits};
use raft_schema::table::people::{GroupMembers, Principal};
use raft_schema::tables::TableError;
use raft_schema::{field, table};

use crate::rules::{Abort, Txn};

fn applies(txn: &Txn<'_>, tenant: TenantId, share: ShareId) -> Result<bool, TableError> {
    let connectors = table::all::<Connectors>(txn.reader(), &(tenant,))?;
    Ok(connectors.iter().any(|(_, row)| row.share == share && row.rules.permissions)
        && txn.level()? >= feature::CONNECTOR_ROLE_LIMITS)
}

/// Limits the principal's users whose roles no longer give all that a membership `gave`. Call it
/// after the change.
pub(crate) fn after_membership_change(
    txn: &mut Txn<'_>,
    (tenant, share): (TenantId, ShareId),
    principal: Principal,
    gave: PermissionSet,
) -> Result<(), TableError> {
    if gave.is_empty() || !applies(txn, tenant, share)? {
        return Ok(());
    }
    let users = match principal {
        Principal::User(user) => vec![user],
        Principal::Group(group) => {
            let keys = table::some::<GroupMembers>(txn.reader(), &(tenant, group), usize::MAX)?;
            keys.into_iter().map(|key| key.2).collect()
        }
    };
    for user in users {
        let viewer = Viewer::of_user(txn.reader(), txn.now, tenant, user)?;
        let roles = access::roles(txn.reader(), &viewer, share)?;
        let lost = roles.iter().fold(gave, |lost, (_, role)| lost & !role.permissions());
        if !lost.is_empty() {
            table::put::<RoleLimits>(txn.tables, &(tenant, share, Trustee::User(user)), &())?;
        }
    }
    Ok(())
}

/// Closes a share that has stopped being public to all who are not members.
pub(crate) fn after_public_access_ends(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    share: ShareId,
) -> Result<(), TableError> {
    if !applies(txn, tenant, share)? {
        return Ok(());
    }
    table::put::<RoleLimits>(txn.tables, &(tenant, share, Trustee::Everyone), &())
}

/// Refuses an allow entry for a user that the user's limit would cancel.
pub(super) fn check_grant(
    txn: &Txn<'_>,
    chain: &Chain,
    user: UserId,
    permissions: PermissionSet,
) -> Result<(), Abort> {
    let viewer = Viewer::of_user(txn.reader(), txn.now, txn.author()?.0, user)?;
    if (access::withheld(txn.reader(), &viewer, chain)? & permissions).is_empty() {
        return Ok(());
    }
    let rule = "exceed this user's role, which limits their access since it was reduced in this \
                share with imported permissions; make them a member with a role that has these";
    Err(field::rule("permissions", rule).into())
}
