//! A summary of each synced folder for `scaidrive status`.
//!
//! A running sync holds its database exclusively, so it writes this summary to a file beside it
//! after every round.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::failure::{Failure, SkipCause};
use crate::host::{Host, OpenFile};

/// Entries of each list in a summary.
pub const LISTED_MAX: usize = 100;
/// Full lists of the longest paths fit.
const FILE_MAX: usize = 64 << 20;

/// The state of a synced folder at the end of its last round.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct FolderStatus {
    pub folder: PathBuf,
    pub share_id: String,
    /// As the user writes it: `Team:/sub`.
    pub place: String,
    /// When the last round ended, in milliseconds since 1970.
    pub last_sync_ms: Option<i64>,
    pub running: bool,
    /// Changes that the last round could not sync.
    pub pending: usize,
    /// Everything that is not synced, up to [`LISTED_MAX`] items of each cause. The four lists
    /// below repeat parts of it.
    pub items: Vec<WaitingItem>,
    pub held_deletions: Vec<String>,
    /// The items whose moves wait for a decision.
    pub held_moves: Vec<String>,
    pub refused: Vec<Refused>,
    /// The other items that the last round could not sync. They are retried.
    pub waiting: Vec<Refused>,
    /// What has kept rounds from running since. `pending` does not count later changes then.
    pub problem: Option<String>,
    /// Paths of conflict copies.
    pub conflicts: Vec<String>,
    pub select: Vec<String>,
    pub exclude: Vec<String>,
    /// The paths that stay on this device, although no pattern matches them.
    pub kept: Vec<String>,
    /// The shared item is not accessible any more. Local files and changes are kept.
    pub is_access_lost: bool,
    /// The place of another shared item with its name, which may have replaced it.
    pub namesake: Option<String>,
    /// The other synced folders that hold shared items of this one, by the items' paths.
    pub elsewhere: BTreeMap<String, String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct WaitingItem {
    pub path: String,
    pub cause: SkipCause,
    pub reason: String,
    pub remedy: String,
}

/// A local change that the server refused.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Refused {
    pub path: String,
    pub reason: String,
}

/// The folder of all sync databases and summaries.
pub fn sync_folder(state_folder: &Path) -> PathBuf {
    state_folder.join("sync")
}

/// The summaries of all synced folders, ordered by folder.
pub fn read_all(host: &Host, state_folder: &Path) -> Result<Vec<FolderStatus>, Failure> {
    let folder = sync_folder(state_folder);
    let entries = match host.list(&folder) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Vec::new(),
        listed => listed.map_err(|error| Failure::file("listing", &folder, &error))?,
    };
    let names = entries.into_iter().filter_map(|entry| entry.name);
    let files = names.filter(|name| name.ends_with(".json")).map(|name| folder.join(name));
    let mut all: Vec<FolderStatus> = files
        .filter_map(|file| {
            let status = read(host, &file)?;
            let record = read_record(host, &file).unwrap_or_default();
            let recorded = record.paths.last().map(|it| PathBuf::from(&*it.to_string_lossy()));
            let folder = recorded.unwrap_or(status.folder);
            (!record.is_stopped).then_some(FolderStatus { folder, ..status })
        })
        .collect();
    all.sort_by(|a, b| (&a.folder, &a.place).cmp(&(&b.folder, &b.place)));
    Ok(all)
}

/// The part of a folder's record that can be newer than its summary.
#[derive(Default, Deserialize)]
#[serde(default)]
struct RecordExcerpt {
    paths: Vec<OsString>,
    is_stopped: bool,
}

fn read_record(host: &Host, summary: &Path) -> Option<RecordExcerpt> {
    let bytes = host.read_small(&summary.with_extension("folder"), FILE_MAX).ok()??;
    serde_json::from_slice(&bytes).ok()
}

/// A damaged summary counts as none: the next round replaces it.
pub fn read(host: &Host, file: &Path) -> Option<FolderStatus> {
    let status = serde_json::from_slice(&host.read_small(file, FILE_MAX).ok()??).ok()?;
    Some(FolderStatus { running: host.is_locked(&file.with_extension("lock")), ..status })
}

/// Writes one folder's summary. The folder counts as running while this exists.
pub struct StatusFile {
    host: Host,
    path: PathBuf,
    /// The folder's path in the previous summary, if it was another.
    pub moved_from: Option<PathBuf>,
    _lock: Box<dyn OpenFile>,
}

impl StatusFile {
    /// Opens the summary beside `database`, which the caller holds, and gives it the folder and
    /// place of `first`.
    pub fn open(host: &Host, database: &Path, first: &FolderStatus) -> Result<Self, Failure> {
        let lock = database.with_extension("lock");
        let lock = host.lock(&lock).map_err(|error| Failure::file("locking", &lock, &error))?;
        let mut file = Self {
            host: host.clone(),
            path: database.with_extension("json"),
            moved_from: None,
            _lock: lock,
        };
        let Some(old) = read(host, &file.path) else { return file.write(first).map(|()| file) };
        let folder = PathBuf::from(&*first.folder.to_string_lossy());
        file.moved_from = (old.folder != folder).then(|| old.folder.clone());
        if old.folder != folder || old.place != first.place {
            file.write(&FolderStatus { folder, place: first.place.clone(), ..old })?;
        }
        Ok(file)
    }

    pub fn write(&self, status: &FolderStatus) -> Result<(), Failure> {
        let folder = PathBuf::from(&*status.folder.to_string_lossy());
        let json = serde_json::to_vec(&FolderStatus { folder, ..status.clone() });
        json.map_err(std::io::Error::from)
            .and_then(|json| self.host.write_private(&self.path, &json))
            .map_err(|error| Failure::file("writing", &self.path, &error))
    }
}
