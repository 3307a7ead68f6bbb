//! Tracks each node's release and derives the *feature level*, which gates new commands and formats
//! during a rolling upgrade. It is the highest level that all nodes support, and never falls,
//! because older releases cannot read what is written at it.
//!
//! A removed node holds the level back until it has left the Raft membership: it would exit at an
//! unknown level, and its vote may be needed for its own removal.

use node_base::{FIRST_LEVEL, NodeId, Release};
use raft_schema::outcome::{CommandOutput, Invalid, Refusal};
use raft_schema::table::cluster::{ActiveLevels, DesiredRole, Nodes, Releases};
use raft_schema::table::share::Shares;
use raft_schema::table::{self, level};
use raft_schema::tables::TableError;

use super::{Abort, Txn, nodes};

const VERSION_BYTES_MAX: usize = 64;

pub(super) fn require(txn: &Txn<'_>, needed: u32) -> Result<(), Abort> {
    // Spares most commands the lookup.
    if needed <= FIRST_LEVEL {
        return Ok(());
    }
    let active = txn.level()?;
    if needed > active { Err(Refusal::LevelTooLow { needed, active }.into()) } else { Ok(()) }
}

/// Checks that a release supports the active level.
pub(super) fn check_release(txn: &Txn<'_>, release: &Release) -> Result<(), Abort> {
    if release.version.len() > VERSION_BYTES_MAX {
        let reason = Invalid::TooLong { max: VERSION_BYTES_MAX as u64 };
        return Err(Refusal::invalid("version", reason).into());
    }
    let level = level::active(txn.reader())?;
    Ok(release.levels.check(level).map_err(Refusal::IncompatibleVersion)?)
}

/// The level rises before the check, so that a single-node cluster can skip releases.
pub(super) fn report_release(
    txn: &mut Txn<'_>,
    id: NodeId,
    release: &Release,
) -> Result<CommandOutput, Abort> {
    nodes::member(txn, id)?;
    table::put::<Releases>(txn.tables, &(id.0,), release)?;
    raise(txn)?;
    check_release(txn, release)?;
    Ok(CommandOutput::Done)
}

/// Drops the release of a removed node that no longer votes.
pub(super) fn forget(txn: &mut Txn<'_>, id: NodeId) -> Result<CommandOutput, Abort> {
    let node = table::get::<Nodes>(txn.reader(), &(id.0,))?;
    if node.is_some_and(|node| node.desired_role == DesiredRole::Removed) {
        table::delete::<Releases>(txn.tables, &(id.0,))?;
        raise(txn)?;
    }
    Ok(CommandOutput::Done)
}

fn raise(txn: &mut Txn<'_>) -> Result<(), TableError> {
    let mut lowest = None;
    for ((id,), node) in table::all::<Nodes>(txn.reader(), &())? {
        let release = level::release(txn.reader(), NodeId(id))?;
        if node.desired_role != DesiredRole::Removed || release.is_some() {
            let newest = release.map_or(FIRST_LEVEL, |release| release.levels.newest);
            lowest = Some(lowest.map_or(newest, |lowest: u32| lowest.min(newest)));
        }
    }
    let known = table::get::<ActiveLevels>(txn.reader(), &())?;
    match lowest {
        Some(lowest) if known < Some(lowest) => {
            if known < Some(3) && lowest >= 3 {
                super::save::history::start_backfill(txn)?;
            }
            let level = node_base::feature::UNSCANNED_RELEASE;
            if known < Some(level) && lowest >= level {
                super::antivirus::rescan_after_upgrade(txn)?;
            }
            // The time only matters for shares that had the same name at level 2.
            if known == Some(2) && table::some::<Shares>(txn.reader(), &(), 2)?.len() == 2 {
                table::put::<table::dav::MountNamesSince>(txn.tables, &(), &txn.now)?;
            }
            table::put::<ActiveLevels>(txn.tables, &(), &lowest)?;
            // These rows get a version that only the new level can store.
            let level = node_base::feature::EXPIRING_ACCOUNT_LINKS;
            if known < Some(level) && lowest >= level {
                super::people::account_link::date_pending_links(txn)?;
            }
            Ok(())
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests;
#[cfg(test)]
mod upgrade_tests;
