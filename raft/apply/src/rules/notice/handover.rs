//! Notifies the successor of an off-boarded user of what they now own.

use node_base::{TenantId, UserId, feature};
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::notice::{HANDOVER_SHARES_MAX, NoticeKind};
use raft_schema::table::offboarding::{FormerOwners, MergedUsers, Offboarding};
use raft_schema::table::people::{Principal, Users};
use raft_schema::table::share::PrincipalShares;

use super::send_from_system;
use crate::rules::{Abort, Txn};

/// The successor's memberships that are searched for the leaver's shares.
const MEMBERSHIPS_MAX: usize = 2_000;

/// Sends nothing after a merge, whose two accounts are one person's.
pub(crate) fn notify_successor(
    txn: &mut Txn<'_>,
    (tenant, leaver): (TenantId, UserId),
    state: &Offboarding,
) -> Result<(), Abort> {
    if txn.level()? < feature::HANDOVER_NOTICES
        || table::has::<MergedUsers>(txn.reader(), &(tenant, leaver))?
    {
        return Ok(());
    }
    let (tables, owner) = (txn.reader(), Principal::User(state.successor));
    let mut shares = Vec::new();
    for (.., share) in table::some::<PrincipalShares>(tables, &(tenant, owner), MEMBERSHIPS_MAX)? {
        let former = table::get::<FormerOwners>(tables, &(tenant, Target::Share(share)))?;
        if shares.len() < HANDOVER_SHARES_MAX
            && former.is_some_and(|former| former.last() == Some(&leaver))
            && Chain::root(tables, tenant, share)?.is_some_and(|root| root.share.owner == owner)
        {
            shares.push(share);
        }
    }
    let counts = state.counts;
    if shares.is_empty() && counts.folders + counts.files + counts.links == 0 {
        return Ok(());
    }
    let successor = table::get::<Users>(tables, &(tenant, state.successor))?;
    let personal = successor.and_then(|user| user.personal_share);
    let Some(share) = shares.first().copied().or(personal) else { return Ok(()) };
    let kind = NoticeKind::HandedOver { leaver, shares, counts };
    Ok(send_from_system(txn, (tenant, state.successor), Target::Share(share), kind)?)
}
