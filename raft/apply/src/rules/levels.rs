//! What runs on the nodes, and the level that follows from it.
//!
//! The cluster's level is the lowest that any node names as its newest. It rises in the step that
//! makes it so, when the last node says that it knows more, or is gone; and never falls, because
//! from then on things are written that an older version cannot read.
//!
//! A node that was removed holds the level back until the others agree without it: it ends when it
//! meets a level that it does not know, and its vote may be the one that its own leaving needs.

use node_base::{FIRST_LEVEL, NodeId, Release};
use raft_schema::outcome::{Answer, Invalid, Refusal};
use raft_schema::table::cluster::{AgreedLevels, Nodes, Releases, Seat};
use raft_schema::table::share::Shares;
use raft_schema::table::{self, level};
use raft_schema::tables::TableError;

use super::{Step, Stop, nodes};

/// A version's name, in bytes.
const VERSION_MAX: usize = 64;

/// A command has to wait until all nodes can read and judge it.
pub(super) fn require(step: &Step<'_>, needed: u32) -> Result<(), Stop> {
    // No cluster is below the first, and nearly every command is of it.
    if needed <= FIRST_LEVEL {
        return Ok(());
    }
    let agreed = step.level()?;
    if needed > agreed { Err(Refusal::LevelTooLow { needed, agreed }.into()) } else { Ok(()) }
}

/// Whether this may run on another node of the cluster as it is now.
pub(super) fn admit(step: &Step<'_>, release: &Release) -> Result<(), Stop> {
    if release.version.len() > VERSION_MAX {
        let reason = Invalid::TooLong { max: VERSION_MAX as u64 };
        return Err(Refusal::invalid("version", reason).into());
    }
    let level = level::agreed(step.reader())?;
    Ok(release.levels.check(level).map_err(Refusal::Misfit)?)
}

/// Notes what runs on a node from now on. The level rises first where it was the last to know more:
/// a cluster of one node may leave out versions.
pub(super) fn state(step: &mut Step<'_>, id: NodeId, release: &Release) -> Result<Answer, Stop> {
    nodes::member(step, id)?;
    table::put::<Releases>(step.tables, &(id.0,), release)?;
    raise(step)?;
    admit(step, release)?;
    Ok(Answer::Done)
}

/// Forgets what runs on a node that was removed, and votes no more.
pub(super) fn forget(step: &mut Step<'_>, id: NodeId) -> Result<Answer, Stop> {
    let node = table::get::<Nodes>(step.reader(), &(id.0,))?;
    if node.is_some_and(|node| node.seat == Seat::Removed) {
        table::delete::<Releases>(step.tables, &(id.0,))?;
        raise(step)?;
    }
    Ok(Answer::Done)
}

/// Raises the level to what all nodes know.
fn raise(step: &mut Step<'_>) -> Result<(), TableError> {
    let mut lowest = None;
    for ((id,), node) in table::all::<Nodes>(step.reader(), &())? {
        let release = level::release(step.reader(), NodeId(id))?;
        if node.seat != Seat::Removed || release.is_some() {
            let newest = release.map_or(FIRST_LEVEL, |release| release.levels.newest);
            lowest = Some(lowest.map_or(newest, |lowest: u32| lowest.min(newest)));
        }
    }
    let known = table::get::<AgreedLevels>(step.reader(), &())?;
    match lowest {
        Some(lowest) if known < Some(lowest) => {
            if known < Some(3) && lowest >= 3 {
                super::save::history::start_backfill(step)?;
            }
            // The time only matters for shares that had the same name at level 2.
            if known == Some(2) && table::some::<Shares>(step.reader(), &(), 2)?.len() == 2 {
                table::put::<table::dav::MountNamesSince>(step.tables, &(), &step.now)?;
            }
            table::put::<AgreedLevels>(step.tables, &(), &lowest)
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests;
#[cfg(test)]
mod upgrade_tests;
