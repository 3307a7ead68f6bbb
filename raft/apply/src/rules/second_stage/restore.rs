//! Returns *retained* items (purged or moved away, but kept for the share's admins) to the ordinary
//! trash, in bounded steps. They count against quotas again, and regain no link or stale grant.

use node_base::Permission;
use raft_meta::access;
use raft_meta::query::compliance::returned::Departures;
use raft_meta::query::link::LinkState;
use raft_meta::query::second_stage;
use raft_schema::caller::Scope;
use raft_schema::chain::{Chain, parent_of};
use raft_schema::outcome::Refusal;
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::item::{Item, ItemId, ItemState};
use raft_schema::table::link::LinksByTarget;
use raft_schema::table::people::{UserStatus, Users};
use raft_schema::table::second_stage::{
    AccessHolder, CopyOrigins, RecoveryWalks, RemovalCause, RetainedItems, RetentionWalks,
};
use raft_schema::tables::TableError;

use super::{ItemKey, load, lost_access, split, unlist, usage};
use crate::rules::item::tree::{index_trash, leaf, save};
use crate::rules::job::walk;
use crate::rules::permission::owner;
use crate::rules::permission::removed::{self, DetachedAcl};
use crate::rules::{Abort, Txn, authorize, history, link, quota};

/// The most items that one command prepares.
pub(crate) const PREPARED_MAX: usize = 500;

/// Returns a retained item with its ancestors, if the caller administers its share.
pub(crate) fn open(
    txn: &mut Txn<'_>,
    id: ItemId,
    permission: Permission,
) -> Result<Option<Chain>, Abort> {
    let (tables, (tenant, _)) = (txn.reader(), txn.author()?);
    // The first lookup is cached for a tenant that retains nothing.
    if table::some::<RetainedItems>(tables, &(tenant,), 1)?.is_empty()
        || !table::has::<RetainedItems>(tables, &(tenant, id))?
    {
        return Ok(None);
    }
    let Some(chain) = second_stage::chain(tables, tenant, id)? else { return Ok(None) };
    let viewer = txn.viewer()?;
    if !access::administers_share(tables, &viewer, &chain)? {
        return Ok(None);
    }
    if !viewer.cap().contains(permission) {
        return Err(Refusal::ScopeMissing(Scope::FilesWrite).into());
    }
    authorize::require_revision(txn, leaf(&chain)?.1.revision)?;
    // This refuses during a job, and records an administrator's override.
    let verdict = viewer.verdict(tables, &chain)?;
    authorize::require_verdict(txn, verdict, &chain, Permission::ManagePermissions)?;
    Ok(Some(chain))
}

/// Runs `PrepareRecovery`, and returns 0 unless more is left to do.
pub(crate) fn prepare_command(txn: &mut Txn<'_>, id: ItemId, rows: u32) -> Result<u32, Abort> {
    let mut budget = (rows as usize).clamp(1, PREPARED_MAX);
    let is_retained = open(txn, id, Permission::Write)?.is_some();
    Ok(u32::from(is_retained && !prepare(txn, (txn.author()?.0, id), None, &mut budget)?))
}

/// Reinstates the next descendants while they are still hidden. Returns whether that was all. A
/// copy stays retained if its original has returned from one of the moves in `departures`.
fn prepare(
    txn: &mut Txn<'_>,
    key: ItemKey,
    departures: Option<Departures>,
    budget: &mut usize,
) -> Result<bool, Abort> {
    let mut frames = Vec::new();
    walk::descend(&mut frames, key.1, None);
    let mut frames = table::get::<RecoveryWalks>(txn.reader(), &key)?.unwrap_or(frames);
    let share = (key.0, load(txn, key)?.share);
    while *budget > 0
        && let Some((id, item)) = walk::next(txn.reader(), share, &mut frames)?
    {
        if departures.map_or(Ok(None), |it| it.original_of(txn.reader(), id))?.is_some() {
            split::detach(txn, (key.0, id))?;
        } else {
            walk::descend(&mut frames, id, None);
            reinstate(txn, key, id, item)?;
        }
        *budget -= 1;
    }
    table::delete::<RetentionWalks>(txn.tables, &key)?;
    table::put::<RecoveryWalks>(txn.tables, &key, &frames)?;
    Ok(frames.is_empty())
}

/// Charges an item again, and catches up with what has happened to its owner and its grants.
fn reinstate(txn: &mut Txn<'_>, top: ItemKey, id: ItemId, mut item: Item) -> Result<(), Abort> {
    let key @ (tenant, _) = (top.0, id);
    let retention = table::get::<RetainedItems>(txn.reader(), &top)?;
    let retention = retention.ok_or(TableError::Invariant("an item is not retained"))?;
    // The links of a moved item have gone with it.
    let origin = table::get::<CopyOrigins>(txn.reader(), &key)?;
    let linked = origin.filter(|_| retention.cause == RemovalCause::Moved).map_or(id, |it| it.1);
    let mut lost = lost_access::links(txn, (tenant, linked), retention.removal.at)?;
    usage::set_exemption(txn, key, &item, None)?;
    let status = table::get_part::<Users, _>(txn.reader(), &(tenant, item.owner), |it| it.status)?;
    if status.is_none_or(|status| status == UserStatus::Deleted) {
        let (delta, caller) =
            (owner::item_usage(txn.reader(), tenant, id, &item)?, txn.author()?.1);
        quota::reassign(txn, tenant, (item.owner, caller), delta)?;
        item.owner = caller;
        save(txn, tenant, id, &mut item)?;
    }
    // Its links have been shown as revoked, even if maintenance has not recorded that yet.
    for (.., id) in
        table::some::<LinksByTarget>(txn.reader(), &(tenant, Target::Item(id)), usize::MAX)?
    {
        if let Some(state) = LinkState::read(txn.reader(), txn.now, (tenant, id))? {
            link::revoke(txn, state)?;
        }
    }
    if item.has_own_entries {
        let before = lost_access::grants(txn, key)?;
        removed::drop_stale_grants(txn, tenant, id)?;
        lost.extend(lost_access::missing_grants(txn, key, &before)?);
    }
    Ok(lost_access::note(txn, top, id, lost)?)
}

/// Moves a retained item to the ordinary trash: into its folder or, if that is gone or retained
/// too, into the share's root. Returns false if that takes more than `budget` items.
pub(crate) fn to_trash(
    txn: &mut Txn<'_>,
    chain: &Chain,
    departures: Option<Departures>,
    budget: &mut usize,
) -> Result<bool, Abort> {
    let key @ (tenant, id) = (txn.author()?.0, leaf(chain)?.0);
    if !prepare(txn, key, departures, budget)? {
        return Ok(false);
    }
    reinstate(txn, key, id, load(txn, key)?)?;
    let (row, mut item, mut parents) = (unlist(txn, key)?, load(txn, key)?, chain.parent());
    let is_restricted = removed::restrict(txn.reader(), tenant, &parents.items)?;
    let is_folder_gone = item.parent.is_some() && parents.items.is_empty();
    let mut may_gain_readers = is_folder_gone || (row.was_restricted && !is_restricted);
    if parents.items.iter().any(|(_, folder)| folder.state == ItemState::Purging) {
        may_gain_readers |= is_restricted;
        parents.items.clear();
    }
    let is_displaced = item.parent != parent_of(&parents);
    (item.parent, item.state) = (parent_of(&parents), ItemState::Trashed(row.removal));
    save(txn, tenant, id, &mut item)?;
    index_trash(txn, tenant, id, &item, row.removal)?;
    if is_displaced || row.cause != RemovalCause::Purged {
        history::set_barrier(txn, tenant, Target::Item(id))?;
    }
    // An old version as a file of its own would show guests the past.
    if matches!(row.cause, RemovalCause::Version { .. }) || may_gain_readers {
        parents.items.insert(0, (id, item));
        DetachedAcl::private(txn, &parents)?.store(txn, &parents)?;
        lost_access::note(txn, key, id, [AccessHolder::Others].into())?;
    }
    Ok(true)
}
