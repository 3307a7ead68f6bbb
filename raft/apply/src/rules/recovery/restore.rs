//! Brings retained items back into the first stage of the trash, from which they are restored.

use node_base::Permission;
use raft_meta::access;
use raft_meta::query::compliance::returned::Departures;
use raft_meta::query::link::LinkState;
use raft_meta::query::recovery;
use raft_schema::caller::Scope;
use raft_schema::chain::{Chain, parent_of};
use raft_schema::outcome::Refusal;
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::item::{Item, ItemId, ItemState};
use raft_schema::table::link::LinksByTarget;
use raft_schema::table::people::{UserStatus, Users};
use raft_schema::table::recovery::{
    AccessHolder, CopyOrigins, RecoveryWalks, RemovalCause, RetainedItems, RetentionWalks,
};
use raft_schema::tables::TableError;

use super::{ItemKey, load, lost_access, split, unlist, usage};
use crate::rules::item::place::{bottom, discard, save};
use crate::rules::job::walk;
use crate::rules::permission::owner;
use crate::rules::permission::removed::{self, DetachedAcl};
use crate::rules::{Step, Stop, authorize, history, link, quota};

/// The most items that one command prepares.
pub(crate) const PREPARED_MAX: usize = 500;

/// Returns the chain of a retained item if the caller administers its share.
pub(crate) fn open(
    step: &mut Step<'_>,
    id: ItemId,
    permission: Permission,
) -> Result<Option<Chain>, Stop> {
    let (tables, (tenant, _)) = (step.reader(), step.who()?);
    // The first lookup is cached for a tenant that retains nothing.
    if table::some::<RetainedItems>(tables, &(tenant,), 1)?.is_empty()
        || !table::has::<RetainedItems>(tables, &(tenant, id))?
    {
        return Ok(None);
    }
    let Some(chain) = recovery::chain(tables, tenant, id)? else { return Ok(None) };
    let viewer = step.viewer()?;
    if !access::administers_share(tables, &viewer, &chain)? {
        return Ok(None);
    }
    if !viewer.cap().contains(permission) {
        return Err(Refusal::ScopeMissing(Scope::FilesWrite).into());
    }
    authorize::require_revision(step, bottom(&chain)?.1.revision)?;
    // This refuses during a job, and records an administrator's override.
    let verdict = viewer.verdict(tables, &chain)?;
    authorize::require_verdict(step, verdict, &chain, Permission::ManagePermissions)?;
    Ok(Some(chain))
}

/// Runs `PrepareRecovery`, and returns 0 unless more is left to do.
pub(crate) fn prepare_command(step: &mut Step<'_>, id: ItemId, rows: u32) -> Result<u32, Stop> {
    let mut budget = (rows as usize).clamp(1, PREPARED_MAX);
    let is_retained = open(step, id, Permission::Write)?.is_some();
    Ok(u32::from(is_retained && !prepare(step, (step.who()?.0, id), None, &mut budget)?))
}

/// Reinstates the next descendants while they are still hidden. Returns whether that was all.
/// The copies of items that have returned from one of the `departures` stay retained.
fn prepare(
    step: &mut Step<'_>,
    key: ItemKey,
    departures: Option<Departures>,
    budget: &mut usize,
) -> Result<bool, Stop> {
    let mut frames = Vec::new();
    walk::descend(&mut frames, key.1, None);
    let mut frames = table::get::<RecoveryWalks>(step.reader(), &key)?.unwrap_or(frames);
    let share = (key.0, load(step, key)?.share);
    while *budget > 0
        && let Some((id, item)) = walk::next(step.reader(), share, &mut frames)?
    {
        if departures.map_or(Ok(None), |it| it.original_of(step.reader(), id))?.is_some() {
            split::detach(step, (key.0, id))?;
        } else {
            walk::descend(&mut frames, id, None);
            reinstate(step, key, id, item)?;
        }
        *budget -= 1;
    }
    table::delete::<RetentionWalks>(step.tables, &key)?;
    table::put::<RecoveryWalks>(step.tables, &key, &frames)?;
    Ok(frames.is_empty())
}

/// Charges an item again, and catches up with what has happened to its owner and its grants.
fn reinstate(step: &mut Step<'_>, top: ItemKey, id: ItemId, mut item: Item) -> Result<(), Stop> {
    let key @ (tenant, _) = (top.0, id);
    let retention = table::get::<RetainedItems>(step.reader(), &top)?;
    let retention = retention.ok_or(TableError::Invariant("an item is not retained"))?;
    // The links of a moved item have gone with it.
    let origin = table::get::<CopyOrigins>(step.reader(), &key)?;
    let linked = origin.filter(|_| retention.cause == RemovalCause::Moved).map_or(id, |it| it.1);
    let mut lost = lost_access::links(step, (tenant, linked), retention.removal.at)?;
    usage::set_exemption(step, key, &item, None)?;
    let status = table::get_part::<Users, _>(step.reader(), &(tenant, item.owner), |it| it.status)?;
    if status.is_none_or(|status| status == UserStatus::Deleted) {
        let (delta, caller) = (owner::counted(step.reader(), tenant, id, &item)?, step.who()?.1);
        quota::reassign(step, tenant, (item.owner, caller), delta)?;
        item.owner = caller;
        save(step, tenant, id, &mut item)?;
    }
    // Its links have been shown as revoked, even if maintenance has not recorded that yet.
    for (.., id) in
        table::some::<LinksByTarget>(step.reader(), &(tenant, Target::Item(id)), usize::MAX)?
    {
        if let Some(state) = LinkState::read(step.reader(), step.now, (tenant, id))? {
            link::revoke(step, state)?;
        }
    }
    if item.has_own_entries {
        let before = lost_access::grants(step, key)?;
        removed::drop_stale_grants(step, tenant, id)?;
        lost.extend(lost_access::missing_grants(step, key, &before)?);
    }
    Ok(lost_access::note(step, top, id, lost)?)
}

/// Moves the retained bottom of a chain to the first stage: into its folder or, if that is gone or
/// retained too, into the share's root. Returns false if the budget has run out before.
pub(crate) fn to_trash(
    step: &mut Step<'_>,
    chain: &Chain,
    departures: Option<Departures>,
    budget: &mut usize,
) -> Result<bool, Stop> {
    let key @ (tenant, id) = (step.who()?.0, bottom(chain)?.0);
    if !prepare(step, key, departures, budget)? {
        return Ok(false);
    }
    reinstate(step, key, id, load(step, key)?)?;
    let (row, mut item, mut home) = (unlist(step, key)?, load(step, key)?, chain.parent());
    let is_restricted = removed::restrict(step.reader(), tenant, &home.items)?;
    let is_folder_gone = item.parent.is_some() && home.items.is_empty();
    let mut may_gain_readers = is_folder_gone || (row.was_restricted && !is_restricted);
    if home.items.iter().any(|(_, folder)| folder.state == ItemState::Purging) {
        may_gain_readers |= is_restricted;
        home.items.clear();
    }
    let is_displaced = item.parent != parent_of(&home);
    (item.parent, item.state) = (parent_of(&home), ItemState::Trashed(row.removal));
    save(step, tenant, id, &mut item)?;
    discard(step, tenant, id, &item, row.removal)?;
    if is_displaced || row.cause != RemovalCause::Purged {
        history::set_barrier(step, tenant, Target::Item(id))?;
    }
    // An old version as a file of its own would show guests the past.
    if matches!(row.cause, RemovalCause::Version { .. }) || may_gain_readers {
        home.items.insert(0, (id, item));
        DetachedAcl::private(step, &home)?.store(step, &home)?;
        lost_access::note(step, key, id, [AccessHolder::Others].into())?;
    }
    Ok(true)
}
