//! A local folder, the share that it is synced with, and the settings of the run.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

pub use api_sync_core::MovePolicy;
use api_sync_core::{HeldDeletions, Review, Stamp, Step};
use node_base::NamePolicy;
use node_world::Instant;

use crate::failure::{Failure, SkipCause};
use crate::host::Host;
use crate::local::editors::LastSeen;
use crate::local::index::Index;
use crate::local::watcher::Watcher;
use crate::remote::device::Device;
use crate::remote::feed::SingleFile;

/// The value of [`Pair::slice_entries`] outside tests.
pub const SLICE_ENTRIES: usize = 12_288;

pub struct Pair {
    pub host: Host,
    pub root: PathBuf,
    pub device: Device,
    /// The synced folder of the share; `None` for all of it.
    pub folder_id: Option<String>,
    /// Is synced instead of the share or a folder.
    pub file: Option<SingleFile>,
    pub policy: NamePolicy,
    pub filters: FilterChange,
    /// This program's own folders, which are never synced.
    pub own_folders: Vec<PathBuf>,
    pub trash: PathBuf,
    pub accept_deletions: bool,
    pub moves: MovePolicy,
    /// Forget the base: merge both sides and delete nothing.
    pub merge: bool,
    /// How many entries are planned at once, unless moves and deletions need more.
    pub slice_entries: usize,
    pub memory: Memory,
}

impl Pair {
    /// Returns the id of the synced folder in the state, where the share's root has the empty one.
    pub(crate) fn root_id(&self) -> &str {
        self.folder_id.as_deref().unwrap_or_default()
    }
}

/// Filters that replace the remembered ones. `None` keeps what is remembered.
#[derive(Debug, Clone, Default)]
pub struct FilterChange {
    pub exclude: Option<Vec<String>>,
    pub select: Option<Vec<String>>,
    pub no_default_excludes: Option<bool>,
}

/// What a continuous sync knows from its earlier rounds.
#[derive(Default)]
pub struct Memory {
    /// The identity of the folder that was opened. A round fails if another one is at its path.
    pub identity: Option<String>,
    /// The ids of held deletions that the user has confirmed.
    pub confirmed: BTreeSet<String>,
    /// The deletions that the last round has delayed.
    pub delayed: HeldDeletions,
    pub watcher: Option<Arc<Watcher>>,
    /// The local folders as of the last pass. After a failed scan there is none.
    pub index: Arc<Mutex<Option<Index>>>,
    /// Local files are being deleted right now. Deletions on the server wait for the end of that,
    /// so that the guard counts them together.
    pub is_deleting: bool,
    /// The folder is synced whenever it changes, so a missing item was removed just now.
    pub is_continuous: bool,
    /// The user has stopped syncing this borrowed folder, and may have tidied it.
    pub is_stopped: bool,
    pub review: Mutex<LastReview>,
    pub editors: Mutex<EditorMemory>,
    /// Since when a single file has been missing locally.
    pub missing_since: Mutex<Option<Instant>>,
    /// The other synced folders that hold a shared item, by the item's id.
    pub neighbours: BTreeMap<String, PathBuf>,
    /// Steps that the server refused. They are reported again and not retried.
    pub refused: BTreeMap<Step, Failure>,
    /// When the virus scans of the refused downloads may be looked up again.
    pub next_scan_check: Instant,
    /// No synced file is infected, as far as the change feed has been read.
    pub has_no_infected: AtomicBool,
    /// All items that the last round could not sync.
    pub skipped: Vec<(String, SkipCause)>,
    /// Since when, in milliseconds, changes may have been missed.
    pub unsure_since: Option<i64>,
}

/// The result of the last joint plan with other synced folders.
#[derive(Default)]
pub struct LastReview {
    pub(super) review: Arc<Review>,
    pub(super) problems: Vec<Failure>,
    /// Since when it has had these suspects.
    pub(super) since: Instant,
    /// When another plan may get further.
    pub(super) retry: Option<Instant>,
}

/// What is known about the documents that are open here.
#[derive(Default)]
pub struct EditorMemory {
    pub(crate) last_seen: LastSeen,
    /// The conflict copy that has the last save of each document, by the document's path.
    pub(crate) copies: BTreeMap<String, Stamp>,
    /// When each file was last marked as open on the server, by its id.
    pub(crate) marked: BTreeMap<String, Instant>,
}

impl Memory {
    pub(crate) fn editors(&self) -> MutexGuard<'_, EditorMemory> {
        self.editors.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn review(&self) -> MutexGuard<'_, LastReview> {
        self.review.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn replace_index(&self, index: Option<Index>) -> Option<Index> {
        std::mem::replace(&mut self.index.lock().unwrap_or_else(PoisonError::into_inner), index)
    }
}
