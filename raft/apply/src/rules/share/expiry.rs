//! Announces expired memberships in the change feed from feature level (rules version) 2 on.
//!
//! An expired membership grants nothing whether or not this has run. But a client that follows the
//! feed learns of a change only from an entry, so each expiry gets one, like a removal.

use std::ops::ControlFlow;

use node_base::{ShareId, TenantId, feature};
use raft_meta::access;
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::people::Principal;
use raft_schema::table::share::{ExpiryBackfill, ExpiryBackfills, Member, MemberExpiries, Members};
use raft_schema::tables::TableError;

use super::member;
use crate::rules::permission::LinkWatch;
use crate::rules::{Abort, Txn};

type MemberKey = (TenantId, ShareId, Principal);

fn is_enabled(txn: &Txn<'_>) -> Result<bool, TableError> {
    Ok(txn.level()? >= feature::MEMBERSHIP_EXPIRY)
}

/// Updates the expiry index. Call it before the membership is replaced by `new`, or deleted.
pub(super) fn reindex(
    txn: &mut Txn<'_>,
    key: MemberKey,
    new: Option<&Member>,
) -> Result<(), TableError> {
    if !is_enabled(txn)? {
        return Ok(());
    }
    // An expiry that has passed stays in the index until it is announced: the feed entry for this
    // change treats the old membership as absent, so it does not report the loss of access.
    let old = table::get::<Members>(txn.reader(), &key)?;
    let old = old.filter(|old| access::is_live(old, txn.now));
    if let Some(end) = old.and_then(|old| old.expires_at) {
        table::delete::<MemberExpiries>(txn.tables, &(end, key.0, key.1, key.2))?;
    }
    match new {
        Some(new) if access::is_live(new, txn.now) => index(txn, key, new),
        _ => Ok(()),
    }
}

fn index(txn: &mut Txn<'_>, key: MemberKey, member: &Member) -> Result<(), TableError> {
    let Some(end) = member.expires_at else { return Ok(()) };
    table::put::<MemberExpiries>(txn.tables, &(end, key.0, key.1, key.2), &member.role)
}

/// Announces up to `limit` expired memberships. Returns at least `limit` if work remains.
pub(crate) fn expire(txn: &mut Txn<'_>, limit: u32) -> Result<u32, Abort> {
    if !is_enabled(txn)? {
        return Ok(0);
    }
    let is_indexed = backfill(txn, limit as usize)?;
    let due = table::expiry::due::<MemberExpiries>(txn.reader(), limit, |key| key.0 <= txn.now)?;
    let announced = u32::try_from(due.len()).unwrap_or(limit);
    for (key, role) in due {
        let (_, tenant, share, principal) = key;
        let links = LinkWatch::of_share(txn, tenant, share)?;
        table::delete::<MemberExpiries>(txn.tables, &key)?;
        links.finish(txn)?;
        let Some(chain) = Chain::root(txn.reader(), tenant, share)? else { continue };
        member::announce(txn, tenant, &chain, principal, Some(role))?;
        member::log_event(txn, tenant, share, "share.member_expired", principal, Some(role), None)?;
    }
    Ok(if is_indexed { announced } else { limit })
}

/// Announces that a membership is valid after all, because it expired by a wrong clock.
pub(crate) fn retract(txn: &mut Txn<'_>, key: MemberKey, member: &Member) -> Result<(), Abort> {
    let (tenant, share, principal) = key;
    let Some(chain) = Chain::root(txn.reader(), tenant, share)? else { return Ok(()) };
    index(txn, key, member)?;
    member::announce(txn, tenant, &chain, principal, None)?;
    Ok(())
}

/// Indexes up to `limit` memberships that were written at level 1. Returns whether all are indexed.
fn backfill(txn: &mut Txn<'_>, limit: usize) -> Result<bool, TableError> {
    let mut rows = Vec::new();
    let mut visit = |key, member| {
        rows.push((key, member));
        if rows.len() > limit { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    };
    match table::get::<ExpiryBackfills>(txn.reader(), &())? {
        Some(ExpiryBackfill::Done) => return Ok(true),
        Some(ExpiryBackfill::Next(key)) => {
            table::scan_from::<Members>(txn.reader(), &(), &key, &mut visit)?;
        }
        None => table::scan::<Members>(txn.reader(), &(), &mut visit)?,
    }
    let next = rows.get(limit).map(|(key, _)| *key);
    for (key, member) in rows.iter().take(limit) {
        index(txn, *key, member)?;
    }
    let progress = next.map_or(ExpiryBackfill::Done, ExpiryBackfill::Next);
    table::put::<ExpiryBackfills>(txn.tables, &(), &progress)?;
    Ok(next.is_none())
}

#[cfg(test)]
mod tests;
