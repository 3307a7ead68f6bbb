//! The durable Raft log.
//!
//! Entries are appended to segment files as checksummed records, called frames. A truncation is one
//! more frame and a purge deletes entire segments, so no frame is ever overwritten. Everything but
//! a purge is synced before it is acknowledged, and waiting entries share one sync.
//!
//! - [`frame`] and [`segment`]: the formats of one record and of one file.
//! - [`hard_state`]: the file with the vote and the last purged id.
//! - [`files`]: writing, and replay at startup.
//! - [`index`]: entry locations and recent entries, in memory.
//! - [`store`]: openraft's storage interface.

mod files;
mod frame;
mod hard_state;
mod index;
mod segment;
mod store;
#[cfg(test)]
mod tests;

use std::error::Error;
use std::io;
use std::path::{Path, PathBuf};

use node_world::World;
pub(crate) use store::LogStore;

use crate::types::{LogId, Vote};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct LogSettings {
    /// The size at which a new segment starts.
    pub(crate) segment_bytes: u64,
    /// How many bytes of recent entries stay in memory.
    pub(crate) cache_bytes: usize,
}

/// Marks the log as purged up to `entry`, for a restore or recovery. Blocks.
pub(crate) fn start_after(
    world: &World,
    folder: &Path,
    settings: LogSettings,
    entry: LogId,
    vote: Vote,
) -> Result<(), LogError> {
    let mut opened = files::LogFiles::open(world, folder, &settings)?;
    let state = hard_state::HardState { vote: Some(vote.into()), purged: Some(entry.into()) };
    opened.files.save(state)
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LogReport {
    pub entries: u64,
    pub bytes: u64,
    /// The first and last index.
    pub first: Option<u64>,
    pub last: Option<u64>,
    /// The last purged index.
    pub purged: Option<u64>,
    /// Whether it has never held an entry or a vote.
    pub is_new: bool,
}

/// Verifies every frame. A torn tail is truncated, as at startup. Blocks.
pub(crate) fn check(
    world: &World,
    folder: &Path,
    settings: LogSettings,
) -> Result<LogReport, LogError> {
    let opened = files::LogFiles::open(world, folder, &settings)?;
    for location in &opened.locations {
        files::read(location)?;
    }
    let index = |location: &files::Location| location.log_id.index;
    Ok(LogReport {
        entries: opened.locations.len() as u64,
        bytes: opened.files.bytes(),
        first: opened.locations.front().map(index),
        last: opened.locations.back().map(index),
        purged: opened.state.purged.map(|id| LogId::from(id).index),
        is_new: opened.locations.is_empty() && opened.state == hard_state::HardState::default(),
    })
}

#[derive(Debug, thiserror::Error)]
pub enum LogError {
    #[error("the Raft log cannot {action} {}", path.display())]
    Disk { action: &'static str, path: PathBuf, source: io::Error },
    #[error("{} is corrupt at byte {offset}: {why}", path.display())]
    Damaged { path: PathBuf, offset: u64, why: &'static str },
    #[error(
        "{} has format {found}, but this version supports formats up to {known}",
        path.display()
    )]
    Newer { path: PathBuf, found: u32, known: u32 },
    #[error(
        "segment {number} of the Raft log is missing in {}; see \
         deploy/runbooks/lost-node.md#damaged-log-or-metadata", folder.display()
    )]
    Missing { folder: PathBuf, number: u64 },
    #[error("the Raft log was deleted; see deploy/runbooks/lost-node.md#damaged-log-or-metadata")]
    Deleted,
    #[error("the Raft log stopped after a failure: {0}")]
    Stopped(String),
}

impl LogError {
    fn disk(action: &'static str, path: &Path, source: io::Error) -> Self {
        Self::Disk { action, path: path.to_owned(), source }
    }

    /// Formats the error and its cause as one line.
    fn chain(&self) -> String {
        let cause = self.source().map(|cause| format!(": {cause}"));
        format!("{self}{}", cause.unwrap_or_default())
    }
}
