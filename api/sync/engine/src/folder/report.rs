//! What a running folder reports. Paths are relative to the folder, with forward slashes.

use std::collections::BTreeMap;

use api_language::Message;

use crate::failure::SkipCause;
use crate::folder::known::KnownFolder;
use crate::folder::synced_change::SyncedChange;
use crate::reconcile::outcome::MoveQuestion;
use crate::transfer::engine::WarningCause;

/// The current view of a folder. Each list has at most [`Report::LISTED_MAX`] entries.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Report {
    /// Where the folder was when it was last opened.
    pub known: Option<KnownFolder>,
    pub state: SyncState,
    /// The reason for a state other than `Syncing` and `UpToDate`.
    pub message: Option<Message>,
    /// What the user can do about it. Neither text names a command or a flag.
    pub hint: Option<Message>,
    /// When the last round ended, in milliseconds since 1970.
    pub last_sync_ms: Option<i64>,
    /// How many periodic scans of all files have ended.
    pub rescans: u64,
    pub progress: Option<Progress>,
    /// The subfolders that are synced; empty for all. `None` until the state is open.
    pub select: Option<Vec<String>>,
    /// The items that are left out, with everything in them.
    pub excluded: Vec<String>,
    /// The exclude patterns, without those of unchecked folders.
    pub ignored: Vec<String>,
    pub conflicts: Vec<Conflict>,
    pub held: Option<Held>,
    /// Deletions that are sent by themselves, a minute after the last of them.
    pub delayed: Option<Held>,
    /// Both folders of a drag may list its question. One answer is enough.
    pub questions: Vec<MoveQuestion>,
    /// Ordered by cause. The limit applies to each cause.
    pub skipped: Vec<Skipped>,
    /// How many items each cause has, including those that are not listed.
    pub skipped_counts: BTreeMap<SkipCause, usize>,
}

impl Report {
    pub const LISTED_MAX: usize = 100;
}

/// A folder keeps trying in every state.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum SyncState {
    #[default]
    Syncing,
    /// Nothing is left to transfer. There may be conflicts, held deletions and skipped items.
    UpToDate,
    Offline,
    SignInNeeded,
    /// The local folder was moved or deleted, or its disk is not mounted.
    Missing,
    /// Another process syncs the folder.
    InUse,
    /// Only a person can help, for example with a full disk or a share that is gone.
    NeedsAttention,
}

/// The transfers of the current round. The totals grow as more of the folder is planned.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Progress {
    pub files_done: u64,
    pub files_total: u64,
    pub bytes_done: u64,
    pub bytes_total: u64,
    /// The recent average.
    pub bytes_per_second: Option<u64>,
    pub seconds_left: Option<u64>,
}

/// A conflict copy and its original.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Conflict {
    pub path: String,
    pub copy: String,
    /// The copy has this device's version. Every device lists the copy.
    pub is_own: bool,
}

/// Local deletions that wait.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Held {
    /// Identifies exactly these items.
    pub id: String,
    /// The topmost paths.
    pub paths: Vec<String>,
    pub files: usize,
    /// The folder looks like the mount point of a missing disk, and nothing is synced.
    pub disk_missing: bool,
}

/// An item that is not synced.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Skipped {
    pub path: String,
    pub cause: SkipCause,
    pub message: Message,
    /// A free name with which it would sync, if its own is the cause.
    pub proposed_name: Option<String>,
}

/// Something that happened once.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Event {
    Changed(SyncedChange),
    /// A sentence that the user should read, for example about changed permissions.
    Warning(Message, WarningCause),
}
