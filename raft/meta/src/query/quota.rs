//! Reads quotas and usage counters. The bytes in the trash have no counter, and are summed on
//! request. Checks no permissions.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use node_base::{FileId, PartnerId, ShareId, TenantId, UserId};
use raft_schema::table;
use raft_schema::table::item::{Children, ItemId, Items, Parent, Trash, Versions};
use raft_schema::table::people::{Principal, Tenants, Users};
use raft_schema::table::quota::{DefaultUserQuotas, Quota, QuotaTarget, Quotas, Usage, Usages};
use raft_schema::table::share::{Share, Shares};
use raft_schema::tables::{Reader, TableError};

pub fn quota(tables: &dyn Reader, target: QuotaTarget) -> Result<Option<Quota>, TableError> {
    table::get::<Quotas>(tables, &(target,))
}

/// Returns the limit in bytes for a tenant's users who have no quota of their own.
pub fn user_default(tables: &dyn Reader, tenant: TenantId) -> Result<Option<u64>, TableError> {
    table::get::<DefaultUserQuotas>(tables, &(tenant,))
}

/// Returns the target's own quota, or else the default for a user. Service accounts have no
/// default, and a guest's files count against its inviter's.
pub fn effective(tables: &dyn Reader, target: QuotaTarget) -> Result<Option<Quota>, TableError> {
    let own = quota(tables, target)?;
    let (true, QuotaTarget::User(tenant, user)) = (own.is_none(), target) else { return Ok(own) };
    let Some(limit_bytes) = user_default(tables, tenant)? else { return Ok(None) };
    let applies = table::get_part::<Users, _>(tables, &(tenant, user), |row| {
        !row.is_service_account && !row.is_guest()
    })?;
    Ok((applies == Some(true)).then(|| Quota::from_default(limit_bytes)))
}

/// Returns the stored counters.
pub fn counted(tables: &dyn Reader, target: QuotaTarget) -> Result<Usage, TableError> {
    Ok(table::get::<Usages>(tables, &(target,))?.unwrap_or_default())
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct UsageWithTrash {
    pub usage: Usage,
    /// Computed by a walk, whose cost grows with the trash.
    pub trash_bytes: u64,
}

pub fn usage(tables: &dyn Reader, target: QuotaTarget) -> Result<UsageWithTrash, TableError> {
    let trash_bytes = match target {
        QuotaTarget::Share(tenant, id) => match table::get::<Shares>(tables, &(tenant, id))? {
            Some(share) => share_trash(tables, tenant, id, &share)?,
            None => 0,
        },
        QuotaTarget::User(tenant, user) => {
            users_trash(tables, tenant, &[user])?.into_values().sum()
        }
        QuotaTarget::Group(tenant, group) => {
            let owner = Principal::Group(group);
            tenant_trash(tables, tenant, |share| share.owner == owner)?
        }
        QuotaTarget::Tenant(tenant) => tenant_trash(tables, tenant, |_| true)?,
        QuotaTarget::Partner(partner) => {
            let mut sum = 0;
            for tenant in tenants_of(tables, partner)? {
                sum += tenant_trash(tables, tenant, |_| true)?;
            }
            sum
        }
    };
    Ok(UsageWithTrash { usage: counted(tables, target)?, trash_bytes })
}

/// Like [`usage`] for each user in order, with a single walk of the trash.
pub fn usage_of_users(
    tables: &dyn Reader,
    tenant: TenantId,
    users: &[UserId],
) -> Result<Vec<UsageWithTrash>, TableError> {
    let trash = users_trash(tables, tenant, users)?;
    let mut found = Vec::with_capacity(users.len());
    for user in users {
        let usage = counted(tables, QuotaTarget::User(tenant, *user))?;
        found.push(UsageWithTrash {
            usage,
            trash_bytes: trash.get(user).copied().unwrap_or_default(),
        });
    }
    Ok(found)
}

pub fn tenants_of(tables: &dyn Reader, partner: PartnerId) -> Result<Vec<TenantId>, TableError> {
    let mut tenants = Vec::new();
    table::scan::<Tenants>(tables, &(), &mut |(id,), tenant| {
        if tenant.partner == partner {
            tenants.push(id);
        }
        ControlFlow::Continue(())
    })?;
    Ok(tenants)
}

fn tenant_trash(
    tables: &dyn Reader,
    tenant: TenantId,
    counts: impl Fn(&Share) -> bool,
) -> Result<u64, TableError> {
    let mut sum = 0;
    for ((_, id), share) in table::all::<Shares>(tables, &(tenant,))? {
        if counts(&share) {
            sum += share_trash(tables, tenant, id, &share)?;
        }
    }
    Ok(sum)
}

/// A share that is itself in the trash counts entirely.
fn share_trash(
    tables: &dyn Reader,
    tenant: TenantId,
    id: ShareId,
    share: &Share,
) -> Result<u64, TableError> {
    if share.trashed.is_some() {
        return Ok(counted(tables, QuotaTarget::Share(tenant, id))?.used_bytes);
    }
    let mut bytes = 0;
    trashed_files(tables, (tenant, id), &mut |file| {
        bytes += file_bytes(tables, tenant, file)?;
        Ok(())
    })?;
    Ok(bytes)
}

fn users_trash(
    tables: &dyn Reader,
    tenant: TenantId,
    users: &[UserId],
) -> Result<BTreeMap<UserId, u64>, TableError> {
    let mut found: BTreeMap<UserId, u64> = users.iter().map(|user| (*user, 0)).collect();
    let mut add = |file: FileId| -> Result<(), TableError> {
        if let Some(row) = table::get::<Items>(tables, &(tenant, ItemId::File(file)))?
            && let Some(bytes) = found.get_mut(&row.owner)
        {
            *bytes += file_bytes(tables, tenant, file)?;
        }
        Ok(())
    };
    for ((_, id), share) in table::all::<Shares>(tables, &(tenant,))? {
        trashed_files(tables, (tenant, id), &mut add)?;
        if share.trashed.is_some() {
            files_below(tables, (tenant, id), None, &mut add)?;
        }
    }
    Ok(found)
}

/// Visits the files in a share's trash that count against quotas.
fn trashed_files(
    tables: &dyn Reader,
    (tenant, share): (TenantId, ShareId),
    visit: &mut dyn FnMut(FileId) -> Result<(), TableError>,
) -> Result<(), TableError> {
    for ((_, _, item), _) in table::all::<Trash>(tables, &(tenant, share))? {
        if super::second_stage::is_exempt(tables, tenant, item)? {
            continue;
        }
        match item {
            ItemId::File(file) => visit(file)?,
            ItemId::Folder(folder) => files_below(tables, (tenant, share), Some(folder), visit)?,
        }
    }
    Ok(())
}

/// Visits the files below a folder, except those that were deleted separately.
fn files_below(
    tables: &dyn Reader,
    (tenant, share): (TenantId, ShareId),
    folder: Parent,
    visit: &mut dyn FnMut(FileId) -> Result<(), TableError>,
) -> Result<(), TableError> {
    let mut folders = vec![folder];
    while let Some(folder) = folders.pop() {
        for (_, child) in table::all::<Children>(tables, &(tenant, share, folder))? {
            match child.item {
                ItemId::Folder(folder) => folders.push(Some(folder)),
                ItemId::File(file) => visit(file)?,
            }
        }
    }
    Ok(())
}

/// Sums all versions.
fn file_bytes(tables: &dyn Reader, tenant: TenantId, file: FileId) -> Result<u64, TableError> {
    let mut bytes = 0;
    table::scan::<Versions>(tables, &(tenant, file), &mut |_, version| {
        bytes += version.size;
        ControlFlow::Continue(())
    })?;
    Ok(bytes)
}
