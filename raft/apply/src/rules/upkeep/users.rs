//! Users who were deleted: their devices go, and what lists still say of them.

use node_base::{TenantId, UserId};
use raft_schema::table;
use raft_schema::table::acl::{Named, Trustee};
use raft_schema::table::people::LeftUsers;
use raft_schema::table::quota::QuotaTarget;
use raft_schema::tables::TableError;

use super::count;
use crate::rules::{Step, budget, permission, sync};

/// Goes on with users who were deleted, until `limit` rows were touched; the last device may go
/// beyond it.
pub(super) fn release(step: &mut Step<'_>, limit: u32) -> Result<u32, TableError> {
    let mut worked = 0;
    while worked < limit {
        let Some(who) = table::some::<LeftUsers>(step.reader(), &(), 1)?.pop() else { break };
        worked += count(sync::forget_user(step, who, (limit - worked) as usize)?);
        worked += unname(step, who, limit.saturating_sub(worked))?;
        worked += crate::rules::notice::forget_author(step, who, limit.saturating_sub(worked))?;
        if worked < limit {
            budget::forget(step, QuotaTarget::User(who.0, who.1))?;
            table::delete::<table::dav::MountNames>(step.tables, &who)?;
            if step.level()? >= raft_meta::query::dav::shared_folder::SHARED_FOLDER_LEVEL {
                table::delete::<table::dav::SharedFolders>(step.tables, &who)?;
            }
            table::delete::<LeftUsers>(step.tables, &who)?;
            worked += 1;
        }
    }
    Ok(worked)
}

fn unname(
    step: &mut Step<'_>,
    (tenant, user): (TenantId, UserId),
    limit: u32,
) -> Result<u32, TableError> {
    let trustee = Trustee::User(user);
    let named = table::some::<Named>(step.reader(), &(tenant, trustee), limit as usize)?;
    for (_, _, target) in &named {
        permission::drop_trustee(step, tenant, *target, trustee)?;
    }
    Ok(count(named.len()))
}
