//! Cleans up after deleted users in bounded steps: their sync devices, ACL entries, notifications
//! and settings. A user leaves the queue only when nothing is left.

use node_base::{TenantId, UserId, feature};
use raft_schema::table;
use raft_schema::table::acl::{AclsByTrustee, Trustee};
use raft_schema::table::people::DeletedUsers;
use raft_schema::table::quota::QuotaTarget;
use raft_schema::tables::TableError;

use super::count;
use crate::rules::{Txn, budget, permission, sync};

/// Processes about `limit` rows, and returns their number.
pub(super) fn release(txn: &mut Txn<'_>, limit: u32) -> Result<u32, TableError> {
    let mut worked = 0;
    while worked < limit {
        let Some(user) = table::some::<DeletedUsers>(txn.reader(), &(), 1)?.pop() else { break };
        worked += count(sync::forget_user(txn, user, (limit - worked) as usize)?);
        worked += remove_acl_entries(txn, user, limit.saturating_sub(worked))?;
        worked += crate::rules::notice::forget_author(txn, user, limit.saturating_sub(worked))?;
        if worked < limit {
            budget::forget(txn, QuotaTarget::User(user.0, user.1))?;
            table::delete::<table::dav::MountNames>(txn.tables, &user)?;
            if txn.level()? >= feature::SHARED_FOLDER {
                table::delete::<table::dav::SharedFolders>(txn.tables, &user)?;
            }
            table::delete::<DeletedUsers>(txn.tables, &user)?;
            worked += 1;
        }
    }
    Ok(worked)
}

fn remove_acl_entries(
    txn: &mut Txn<'_>,
    (tenant, user): (TenantId, UserId),
    limit: u32,
) -> Result<u32, TableError> {
    let trustee = Trustee::User(user);
    let named = table::some::<AclsByTrustee>(txn.reader(), &(tenant, trustee), limit as usize)?;
    for (_, _, target) in &named {
        permission::drop_trustee(txn, tenant, *target, trustee)?;
    }
    Ok(count(named.len()))
}
