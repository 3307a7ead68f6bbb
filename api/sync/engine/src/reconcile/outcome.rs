//! What a round has to report.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use api_language::Message;
pub use api_sync_core::HeldDeletions;
use api_sync_core::Step;
use api_types::v1::access::ReaderComparison;
use node_base::Duration;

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

    /// The error for the deletions that wait for confirmation, if any.
    pub fn held_failure(&self) -> Option<Failure> {
        let HeldDeletions { paths, files, is_paused, .. } = self.held.clone();
        (!paths.is_empty()).then(|| Cause::DeletionsHeld { paths, files, is_paused }.into())
    }

    /// The error that a single round ends with, if any.
    pub fn failure(&self) -> Option<Failure> {
        self.held_failure().or_else(|| {
            let first = self.problems.first()?;
            let mut failure =
                Failure::from(Cause::Unsynced { changes: self.problems.len(), exit: first.exit });
            failure.hint.clone_from(&first.hint);
            Some(failure)
        })
    }
}
