//! Gives the shares of a group that is being deleted a new owner, and keeps their limit.

use std::ops::ControlFlow;

use node_base::{GroupId, ShareId, TenantId, UserId, feature};
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::change::ChangeKind;
use raft_schema::table::people::{Principal, User, UserStatus, Users};
use raft_schema::table::quota::{Quota, QuotaTarget, Quotas};
use raft_schema::table::share::PrincipalShares;
use raft_schema::tables::TableError;

use crate::rules::permission::{self, owner};
use crate::rules::{Abort, Txn, quota, share};

/// Afterwards the group is an ordinary member of its former shares. Without an active
/// administrator, it remains their owner.
pub(super) fn hand_over(txn: &mut Txn<'_>, tenant: TenantId, group: GroupId) -> Result<(), Abort> {
    if txn.level()? < feature::GROUP_SUCCESSION {
        return Ok(());
    }
    let (former, mut owned) = (Principal::Group(group), Vec::new());
    for ((_, _, id), ()) in table::all::<PrincipalShares>(txn.reader(), &(tenant, former))? {
        let root = Chain::root(txn.reader(), tenant, id)?;
        owned.extend(root.filter(|root| root.share.owner == former));
    }
    if owned.is_empty() {
        return Ok(());
    }
    let limit = table::get::<Quotas>(txn.reader(), &(QuotaTarget::Group(tenant, group),))?;
    let limit = limit.filter(|quota| !quota.exempt);
    let successor = find_successor(txn, tenant)?;
    for root in owned {
        let kept = match &limit {
            Some(limit) => keep_limit(txn, (tenant, root.share_id), limit)?,
            None => None,
        };
        let Some(successor) = successor else { continue };
        owner::transfer_share(txn, tenant, &root, Principal::User(successor))?;
        share::announce(txn, tenant, root.share_id, ChangeKind::Updated)?;
        let mut payload = vec![("from", group.to_string()), ("to", successor.to_string())];
        payload.extend(kept.map(|bytes| ("quota_bytes", bytes.to_string())));
        permission::record(txn, tenant, "ownership.transferred", root.target(), payload)?;
    }
    Ok(())
}

/// Returns the administrator who deletes the group. If a provider or a service account does,
/// returns the one with the oldest account.
fn find_successor(txn: &Txn<'_>, tenant: TenantId) -> Result<Option<UserId>, TableError> {
    let can_succeed = |row: &User| {
        row.admin_role.is_some() && row.status == UserStatus::Active && !row.is_service_account
    };
    if let Ok(caller) = txn.user()
        && table::get::<Users>(txn.reader(), &(tenant, caller.user))?
            .is_some_and(|it| can_succeed(&it))
    {
        return Ok(Some(caller.user));
    }
    let mut oldest = None;
    table::scan::<Users>(txn.reader(), &(tenant,), &mut |(_, id), row| {
        oldest = can_succeed(&row).then_some(id);
        if oldest.is_some() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    })?;
    Ok(oldest)
}

/// Gives a share the group's quota, unless its own is stricter. Returns the new limit.
fn keep_limit(
    txn: &mut Txn<'_>,
    (tenant, share): (TenantId, ShareId),
    of_group: &Quota,
) -> Result<Option<u64>, TableError> {
    let target = QuotaTarget::Share(tenant, share);
    let own = table::get::<Quotas>(txn.reader(), &(target,))?;
    if own.as_ref().is_some_and(|own| !own.exempt && own.limit_bytes <= of_group.limit_bytes) {
        return Ok(None);
    }
    let id = own.map_or_else(|| txn.new_id(), |own| own.id);
    table::put::<Quotas>(txn.tables, &(target,), &Quota { id, ..of_group.clone() })?;
    // The grace period follows the share's own usage.
    quota::set_limit(txn, target, Some(of_group.limit_bytes))?;
    Ok(Some(of_group.limit_bytes))
}

#[cfg(test)]
mod tests {
    use raft_schema::command::people::{CreateGroup, DeleteGroup};
    use raft_schema::command::{Command, PermissionCommand, TypedCommand};
    use raft_schema::outcome::CommandOutput;
    use raft_schema::table;
    use raft_schema::table::acl::Target;
    use raft_schema::table::people::Principal;
    use raft_schema::table::quota::{Quota, QuotaTarget, Quotas};
    use raft_schema::table::share::{Members, Shares};

    use crate::fixture::Fixture;

    #[test]
    fn a_deleted_groups_share_has_an_owner_and_the_stricter_limit() {
        for (own, expected) in [(None, 100), (Some(50), 50), (Some(200), 100)] {
            let mut f = Fixture::new();
            let (tenant, root, share) = (f.tenant, f.root, f.share);
            f.allow_password(root);
            let create = CreateGroup { name: "Sales".to_owned(), description: String::new() };
            let Ok(CommandOutput::Group(group)) = f.run(root, create.into_command()) else {
                panic!("no group")
            };
            let (target, new_owner) = (Target::Share(share), Principal::Group(group));
            let transfer = PermissionCommand::TransferOwnership { target, new_owner };
            f.run(root, Command::Permission(transfer)).unwrap();
            let of_share = QuotaTarget::Share(tenant, share);
            for (target, bytes) in [(QuotaTarget::Group(tenant, group), Some(100)), (of_share, own)]
            {
                if let Some(bytes) = bytes {
                    let quota = Quota::hard(u128::from(bytes).into(), bytes);
                    table::put::<Quotas>(&mut f.tables, &(target,), &quota).unwrap();
                }
            }
            f.run(root, DeleteGroup { group }.into_command()).unwrap();
            let owner = table::get::<Shares>(&f.tables, &(tenant, share)).unwrap().unwrap().owner;
            let limit = table::get::<Quotas>(&f.tables, &(of_share,)).unwrap().unwrap().limit_bytes;
            assert_eq!((owner, limit), (Principal::User(root), expected));
            assert!(!table::has::<Members>(&f.tables, &(tenant, share, new_owner)).unwrap());
        }
    }
}
