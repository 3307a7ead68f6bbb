//! What a round has to report.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use api_language::Message;
use api_sync_core::{Plan, Step};
use api_types::v1::access::ReaderComparison;
use node_base::Duration;
use node_world::Instant;

pub use crate::failure::counted;
use crate::failure::{Cause, Exit, Failure};
use crate::local::editors::OpenDocuments;
use crate::local::scan::SkippedItem;

#[derive(Debug, Default)]
pub struct Outcome {
    pub left_alone: Vec<SkippedItem>,
    pub problems: Vec<Failure>,
    /// Changes of permissions that the user should review.
    pub warnings: BTreeSet<Message>,
    pub held: HeldDeletions,
    /// Deletions that are sent after this time, unless more follow. They raise no question.
    pub delayed: Option<(HeldDeletions, Duration)>,
    /// They do not make a round unsettled, because a retry would not help.
    pub questions: Vec<MoveQuestion>,
    /// The paths from which items were moved back, because access would have changed.
    pub undone_moves: Vec<String>,
    /// The server was restored from a backup, and both sides were merged.
    pub merged: bool,
    /// Some changes wait for another round, for example deletions while more are being made.
    pub is_unfinished: bool,
    /// An item waits for something outside the synced folder.
    pub needs_recheck: bool,
    /// How many files are still being transferred in the background.
    pub transferring: usize,
    /// Refused steps that will be refused again as long as they are the same.
    pub refused: BTreeMap<Step, Failure>,
    /// The paths of all refused changes, with the reasons.
    pub refusals: BTreeMap<String, String>,
    /// The conflict copies that this round made, with the paths of their originals.
    pub new_copies: BTreeMap<String, String>,
    /// All conflict copies in the folder.
    pub copies: Vec<String>,
    /// The other synced folders that hold shared items of this one, by the items' paths.
    pub elsewhere: BTreeMap<String, PathBuf>,
    pub(crate) open: OpenDocuments,
    /// How many files went to the local trash, by its folder.
    pub trashed: BTreeMap<PathBuf, usize>,
    /// How long it took to find that nothing more can be started.
    pub look_took: Duration,
}

/// Local moves between two folders that wait for the user's decision.
#[derive(Debug, Clone, Default, PartialEq, Eq, serde::Serialize)]
pub struct MoveQuestion {
    /// Identifies exactly these items and folders.
    pub id: String,
    /// The first of the `count` items.
    pub paths: Vec<String>,
    pub count: usize,
    /// The absolute paths of the local folders.
    pub from: String,
    pub to: String,
    /// The absolute paths of the listed items in both folders.
    #[serde(skip)]
    pub disk_paths: Vec<PathBuf>,
    pub change: ReaderComparison,
    /// A colleague has moved the items too. Moving them back follows that move.
    pub is_contested: bool,
    /// Only a colleague has moved them, and they have unsent changes. If allowed, the changes
    /// follow. Otherwise they stay behind as new items.
    pub is_incoming: bool,
}

/// Local deletions that wait for confirmation.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HeldDeletions {
    /// The topmost paths.
    pub paths: Vec<String>,
    pub files: usize,
    /// The ids of all items, at any depth.
    pub ids: BTreeSet<String>,
    /// Nothing is synced, because the folder looks like the mount point of a missing disk.
    pub is_paused: bool,
}

impl HeldDeletions {
    pub(super) fn of(plan: &Plan) -> Self {
        let (paths, ids) = (plan.held.clone(), plan.held_ids.clone());
        Self { paths, files: plan.held_files, ids, is_paused: plan.is_paused }
    }

    /// Identifies the set of items.
    pub fn digest(&self) -> String {
        let ids: Vec<u8> = self.ids.iter().flat_map(|id| id.bytes().chain([0])).collect();
        node_base::sha256(&ids).to_string()
    }

    pub fn failure(&self) -> Option<Failure> {
        let (paths, files, is_paused) = (self.paths.clone(), self.files, self.is_paused);
        (!paths.is_empty()).then(|| Cause::DeletionsHeld { paths, files, is_paused }.into())
    }
}

impl Outcome {
    pub fn has_work_left(&self) -> bool {
        self.is_unfinished || self.transferring > 0 || self.delayed.is_some()
    }

    /// Returns whether the server or the disk became unavailable before the round was through.
    pub(crate) fn is_cut_short(&self) -> bool {
        let is_outage = |it: &Failure| it.exit == Exit::Unavailable && it.status != Some(423);
        self.held.is_paused || self.problems.iter().any(|it| is_outage(it) || it.is_disk_full())
    }

    pub fn is_settled(&self) -> bool {
        self.held.paths.is_empty() && self.problems.is_empty()
    }

    /// The error that a single round ends with, if any.
    pub fn failure(&self) -> Option<Failure> {
        self.held.failure().or_else(|| {
            let first = self.problems.first()?;
            let mut failure =
                Failure::from(Cause::Unsynced { changes: self.problems.len(), exit: first.exit });
            failure.hint.clone_from(&first.hint);
            Some(failure)
        })
    }
}

/// A local move that the server does not have yet.
#[derive(Debug, Clone, PartialEq, serde::Serialize, serde::Deserialize)]
pub(super) struct Drag {
    /// The item's id.
    pub(super) id: String,
    /// Shown to the user.
    pub(super) path: String,
    pub(super) from: DragEnd,
    pub(super) to: DragEnd,
    pub(super) kind: DragKind,
}

#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize,
)]
pub(super) enum DragKind {
    Plain,
    /// Only the server has moved it, and the user's unsent content would follow it there.
    Incoming,
    /// The server has moved it too, and the user's unsent content would follow it there.
    Contested,
}

#[derive(Debug, Clone, PartialEq, serde::Serialize, serde::Deserialize)]
pub(super) struct DragEnd {
    pub(super) share_id: String,
    /// The nearest folder that the server has; `None` for the share's root.
    pub(super) folder_id: Option<String>,
    /// The absolute path of the local folder.
    pub(super) disk: String,
}

/// The paths that need a joint plan, each after the name of the other ledger and the id or place
/// that leads there. For an item that was excluded or deleted, that ledger is the folder's own.
pub(super) type Suspects = BTreeSet<(String, String, String)>;

/// What a folder's last joint plan with others left open. It holds while no suspect is added.
#[derive(Debug, Default)]
pub struct Review {
    pub(super) suspects: Suspects,
    /// The paths to leave as they are. The folder plans its other suspects alone.
    pub(super) waiting: BTreeSet<String>,
    /// They wait until another folder is synced, for these reasons.
    pub(super) out_of_sight: BTreeMap<String, Message>,
    /// They wait for an answer.
    pub(super) drags: Vec<Drag>,
    /// Their answers could not be acted on yet.
    pub(super) answered: Vec<Drag>,
    /// They wait until a document in them is closed.
    pub(super) open: BTreeSet<String>,
    pub(super) problems: Vec<Failure>,
    /// The plan could not be made.
    pub(super) is_postponed: bool,
    /// Since when these have been the suspects.
    pub(super) since: Instant,
    /// When another plan may get further.
    pub(super) retry: Option<Instant>,
}

impl Review {
    pub(super) fn postponed(suspects: Suspects) -> Self {
        let (waiting, retry) =
            (suspects.iter().map(|it| it.2.clone()).collect(), Some(Instant::default()));
        Self { suspects, waiting, is_postponed: true, retry, ..Self::default() }
    }
}
