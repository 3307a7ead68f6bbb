//! Merges two accounts of one person. It is an off-boarding whose job first gives the remaining
//! account all that the other one may and may not do.

use node_base::{JobId, ShareId, TenantId, Timestamp, UserId};
use raft_meta::{access, query};
use raft_schema::chain::Chain;
use raft_schema::outcome::Refusal;
use raft_schema::table::audit::Category;
use raft_schema::table::directory_sync::{DirectoryGroups, DirectoryUsers};
use raft_schema::table::offboarding::{MergedUsers, Offboardings, Phase};
use raft_schema::table::people::{Favorites, GroupMembers, Principal, UserGroups};
use raft_schema::table::provisioning::UserProfiles;
use raft_schema::table::share::{Member, Members};
use raft_schema::tables::TableError;
use raft_schema::{field, table};

use crate::rules::audit::{self, Draft};
use crate::rules::people::{group, user};
use crate::rules::{Abort, Txn, import, permission, share};

pub(in crate::rules) fn start(
    txn: &mut Txn<'_>,
    (user, into): (UserId, UserId),
) -> Result<JobId, Abort> {
    let job = super::start(txn, (user, into), false)?;
    let (tenant, _) = txn.author()?;
    let is_synced = |user| -> Result<bool, TableError> {
        Ok(table::has::<DirectoryUsers>(txn.reader(), &(tenant, user))?
            || table::has::<UserProfiles>(txn.reader(), &(tenant, user))?)
    };
    // The person would keep their access after leaving the directory.
    if is_synced(user)? && !is_synced(into)? {
        let rule = "follows the directory, and the other account does not; merge the other way";
        return Err(field::rule("user_id", rule).into());
    }
    let key = (tenant, user);
    let row = table::get::<Offboardings>(txn.reader(), &key)?;
    let mut row = row.ok_or(TableError::Invariant("a merge has no off-boarding"))?;
    row.phase = Phase::MergeDenials(None);
    table::put::<Offboardings>(txn.tables, &key, &row)?;
    table::put::<MergedUsers>(txn.tables, &key, &into)?;
    let payload = vec![("successor_id", into.to_string()), ("job_id", job.to_string())];
    audit::record(txn, tenant, Draft::warning(Category::Admin, "user.merged", user, payload))?;
    permission::bonds::pass_on(txn, key, into)?;
    Ok(job)
}

/// Gives `into` the user's role in a share, unless its own is higher, or the same and lasts longer.
pub(super) fn copy_membership(
    txn: &mut Txn<'_>,
    (tenant, share): (TenantId, ShareId),
    (user, into): (UserId, UserId),
) -> Result<(), Abort> {
    let live = |user| -> Result<Option<Member>, TableError> {
        let row = table::get::<Members>(txn.reader(), &(tenant, share, Principal::User(user)))?;
        Ok(row.filter(|row| access::is_live(row, txn.now)))
    };
    let rank = |member: &Member| (member.role, member.expires_at.unwrap_or(Timestamp::MAX));
    let (Some(theirs), own) = (live(user)?, live(into)?) else { return Ok(()) };
    let root = Chain::root(txn.reader(), tenant, share)?;
    // The user's own shares pass in a later phase.
    let Some(root) = root.filter(|root| root.share.owner != Principal::User(user)) else {
        return Ok(());
    };
    if own.is_some_and(|own| rank(&own) >= rank(&theirs)) {
        return Ok(());
    }
    share::set_member(txn, &root, Principal::User(into), theirs.role, theirs.expires_at)
}

/// Passes on the groups, the favorites and the user name. The directory decides its own groups.
pub(super) fn copy_groups(
    txn: &mut Txn<'_>,
    (tenant, user): (TenantId, UserId),
    into: UserId,
) -> Result<(), Abort> {
    let is_synced = table::has::<DirectoryUsers>(txn.reader(), &(tenant, into))?;
    for ((.., id), ()) in table::all::<UserGroups>(txn.reader(), &(tenant, user))? {
        let is_decided = is_synced && table::has::<DirectoryGroups>(txn.reader(), &(tenant, id))?;
        if !is_decided && !table::has::<GroupMembers>(txn.reader(), &(tenant, id, into))? {
            group::join(txn, tenant, id, into)?;
        }
    }
    for ((.., target), _) in table::all::<Favorites>(txn.reader(), &(tenant, user))? {
        // A full list of favorites must not stop the merge.
        let _: Result<(), Refusal> =
            txn.attempt(|txn| user::add_favorite(txn, tenant, into, target))?;
    }
    let login = query::import::login(txn.reader(), (tenant, user))?;
    import::forget_login(txn, (tenant, user))?;
    if login.is_some() && query::import::login(txn.reader(), (tenant, into))?.is_none() {
        let _ = txn.attempt(|txn| import::put_login(txn, (tenant, into), login.as_deref()))?;
    }
    Ok(())
}
