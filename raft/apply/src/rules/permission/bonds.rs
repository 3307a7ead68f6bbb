//! Ends a user's own permissions when they leave a group. Another system's rule can give one member
//! more than the others, and an ACL entry cannot say "Ann, while she is in this group".

use std::collections::BTreeSet;

use node_base::plant::{self, Bug};
use node_base::{GroupId, TenantId, UserId};
use raft_schema::chain::Chain;
use raft_schema::outcome::{Invalid, Refusal};
use raft_schema::table::acl::{Effect, Target, Trustee};
use raft_schema::table::import::{GroupBond, GroupBonds};
use raft_schema::table::people::{GroupMembers, Principal};
use raft_schema::table::share::Members;
use raft_schema::{field, table};

use super::acl_store::{announce, before, load_acl, save};
use super::record;
use crate::rules::import::named_user;
use crate::rules::{Abort, Txn, share};

/// The bonds of one user, and the groups of one bond.
const BONDS_MAX: usize = 5_000;
const GROUPS_MAX: u64 = 100;

pub(crate) fn set(txn: &mut Txn<'_>, user: UserId, wanted: &[GroupBond]) -> Result<(), Abort> {
    named_user(txn, "user_id", user)?;
    let key = (txn.author()?.0, user);
    replace(txn, key, wanted)
}

/// Replaces a user's bonds on the targets of `wanted`. Each of a target's bonds must hold.
pub(crate) fn replace(
    txn: &mut Txn<'_>,
    key: (TenantId, UserId),
    wanted: &[GroupBond],
) -> Result<(), Abort> {
    field::within("bonds", wanted.len() as u64, 0, BONDS_MAX as u64)?;
    let mut bonds = table::get::<GroupBonds>(txn.reader(), &key)?.unwrap_or_default();
    let targets: BTreeSet<Target> = wanted.iter().map(|bond| bond.target).collect();
    bonds.retain(|old| !targets.contains(&old.target));
    for bond in wanted {
        field::within("group_ids", bond.groups.len() as u64, 0, GROUPS_MAX)?;
        bonds.extend((!bond.groups.is_empty()).then(|| bond.clone()));
    }
    if bonds.len() > BONDS_MAX {
        return Err(Refusal::invalid("bonds", Invalid::TooMany { max: BONDS_MAX as u64 }).into());
    }
    store(txn, key, &bonds)
}

fn store(txn: &mut Txn<'_>, key: (TenantId, UserId), bonds: &Vec<GroupBond>) -> Result<(), Abort> {
    match bonds.is_empty() {
        true => Ok(table::delete::<GroupBonds>(txn.tables, &key)?),
        false => Ok(table::put::<GroupBonds>(txn.tables, &key, bonds)?),
    }
}

/// Takes away what depended on a group that the user has just left.
pub(crate) fn after_leaving(
    txn: &mut Txn<'_>,
    (tenant, user): (TenantId, UserId),
    group: GroupId,
) -> Result<(), Abort> {
    let bonds = table::get::<GroupBonds>(txn.reader(), &(tenant, user))?;
    let Some(bonds) = bonds.filter(|_| !plant::on(Bug::IgnoreGroupBond)) else {
        return Ok(());
    };
    let mut kept = Vec::new();
    for bond in bonds {
        let mut holds = !bond.groups.contains(&group);
        for other in &bond.groups {
            holds |= table::has::<GroupMembers>(txn.reader(), &(tenant, *other, user))?;
        }
        if holds {
            kept.push(bond);
        } else {
            withdraw(txn, (tenant, user), &bond)?;
        }
    }
    store(txn, (tenant, user), &kept)
}

fn withdraw(
    txn: &mut Txn<'_>,
    (tenant, user): (TenantId, UserId),
    bond: &GroupBond,
) -> Result<(), Abort> {
    let chain = match bond.target {
        Target::Share(share) => Chain::root(txn.reader(), tenant, share)?,
        Target::Item(id) => raft_meta::query::second_stage::chain(txn.reader(), tenant, id)?,
    };
    let Some(chain) = chain else { return Ok(()) };
    let (mut acl, previous) =
        (load_acl(txn.reader(), tenant, &chain)?, before(txn.reader(), tenant, &chain)?);
    acl.entries.retain_mut(|entry| {
        if (entry.trustee, entry.effect, entry.membership)
            != (Trustee::User(user), Effect::Allow, None)
        {
            return true;
        }
        entry.permissions = entry.permissions & !bond.permissions;
        !entry.permissions.is_empty()
    });
    if acl.entries != previous.entries {
        save(txn, tenant, &chain, acl)?;
        announce(txn, tenant, &chain, previous)?;
    }
    let principal = Principal::User(user);
    let member = table::get::<Members>(txn.reader(), &(tenant, chain.share_id, principal))?;
    if chain.item().is_none()
        && chain.share.owner != principal
        && member.is_some_and(|it| !(it.role.permissions() & bond.permissions).is_empty())
        && let Some(root) = Chain::root(txn.reader(), tenant, chain.share_id)?
    {
        share::expel(txn, tenant, &root, principal)?;
    }
    let payload =
        vec![("user_id", user.to_string()), ("permissions", bond.permissions.bits().to_string())];
    record(txn, tenant, "permission.ended_with_group", bond.target, payload)
}

/// Gives one account the bonds of another, whose permissions it takes over.
pub(crate) fn pass_on(
    txn: &mut Txn<'_>,
    (tenant, from): (TenantId, UserId),
    to: UserId,
) -> Result<(), Abort> {
    let Some(mut bonds) = table::get::<GroupBonds>(txn.reader(), &(tenant, from))? else {
        return Ok(());
    };
    table::delete::<GroupBonds>(txn.tables, &(tenant, from))?;
    bonds.extend(table::get::<GroupBonds>(txn.reader(), &(tenant, to))?.unwrap_or_default());
    store(txn, (tenant, to), &bonds)
}
