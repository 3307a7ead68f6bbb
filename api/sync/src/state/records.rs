//! The records of a synced folder that are read and written as a whole.

use std::collections::BTreeSet;

use api_sync_core::Inode;
use node_base::{Sha256, Timestamp};
use serde::{Deserialize, Serialize};

/// The filters that are remembered for a folder.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Filters {
    pub(crate) exclude: Vec<String>,
    pub(crate) select: Vec<SelectedFolder>,
    pub(crate) no_default_excludes: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SelectedFolder {
    /// The path that the user gave. A service keeps passing it after the folder was renamed.
    pub(crate) given: String,
    /// Where it was last seen.
    pub(crate) path: String,
    /// `None` until the server has it.
    pub(crate) id: Option<String>,
}

/// New local items that could not be sent, and the deletions that wait for them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Unsent {
    pub(crate) paths: BTreeSet<String>,
    /// Ids of items that vanished from a folder when one of `paths` appeared in it.
    pub(crate) predecessors: BTreeSet<String>,
}

/// A download of the pass that is running, or that was running when the process was killed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PlannedDownload {
    pub(crate) path: String,
    pub(crate) id: String,
    pub(crate) version_id: String,
    pub(crate) size: u64,
    pub(crate) checksum: Option<Sha256>,
    pub(crate) modified: Option<Timestamp>,
    /// The file that it replaces.
    pub(crate) over: Option<Inode>,
}
