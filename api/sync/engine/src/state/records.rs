//! The records of a synced folder that are read and written as a whole.

use std::collections::{BTreeMap, BTreeSet};

use api_sync_core::Inode;
use node_base::{Sha256, Timestamp};
use serde::{Deserialize, Serialize};

/// The local items that have yet to be compared with the share's history.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopyCheck {
    /// Their topmost paths, each with whether it is a folder. An excluded one waits until it is
    /// included. The empty path is the entire directory.
    pub waiting: BTreeMap<String, bool>,
    /// The identity of the last directory that was compared because it had replaced the root.
    pub replaced_root: Option<String>,
}

impl CopyCheck {
    pub(crate) fn due() -> Self {
        Self { waiting: [(String::new(), true)].into(), replaced_root: None }
    }
}

/// The filters that are remembered for a folder.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Filters {
    pub exclude: Vec<String>,
    pub select: Vec<SelectedFolder>,
    pub no_default_excludes: bool,
    #[serde(default)]
    pub unchecked: Vec<UncheckedFolder>,
    /// The patterns in `exclude` that come from a lost state, or that an earlier release added.
    #[serde(default)]
    pub followed: Vec<String>,
    /// The local items that a colleague's change took out of the reach of their patterns, each with
    /// whether the user has chosen to keep it local.
    #[serde(default)]
    pub kept: BTreeMap<String, bool>,
    /// The ids of the shared items that are left to other synced folders.
    #[serde(default)]
    pub elsewhere: BTreeSet<String>,
    /// The text of the ignore file that was last in effect. `None` if there never was one.
    #[serde(default)]
    pub ignore_file: Option<String>,
    /// The ignore files of other folders that were last in effect.
    #[serde(default)]
    pub other_ignore_files: Box<crate::local::ignore_files::IgnoreFiles>,
}

/// A folder that is left out in the desktop client. Each of its paths has an exclude pattern.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UncheckedFolder {
    /// Where it was last seen.
    pub path: String,
    /// `None` until it has been found on the server.
    pub id: Option<String>,
    /// Earlier paths at which local files remain.
    pub former: Vec<String>,
    /// It was synced, and its local files have not been removed yet.
    pub needs_eviction: bool,
    /// Nothing was at its local path at some time, so whatever is there now is new.
    #[serde(default)]
    pub was_absent: bool,
    /// The user knows that its local files are not synced.
    #[serde(default)]
    pub is_ignored: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SelectedFolder {
    /// The path that the user gave. A service keeps passing it after the folder was renamed.
    pub given: String,
    /// Where it was last seen.
    pub path: String,
    /// `None` until the server has it.
    pub id: Option<String>,
}

/// The version that a download is about to put in place.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlannedDownload {
    pub id: String,
    pub version_id: String,
    pub size: u64,
    pub checksum: Option<Sha256>,
    pub modified: Option<Timestamp>,
    /// The file that it replaces.
    pub over: Option<Inode>,
}
