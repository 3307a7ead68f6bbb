//! What a round has tried, so that it neither repeats a failure nor goes on for ever.

use std::collections::{BTreeMap, BTreeSet};

use crate::hold::questions::Drag;
use crate::options::Choice;

/// The engine records its results here. Everything only accumulates.
#[derive(Debug, Clone, Default)]
pub struct Attempts {
    /// By id: the moves that are undone, or cannot be made in this round.
    pub(crate) choices: BTreeMap<String, Choice>,
    /// The ids that are not moved between folders, so one uploads them and the other deletes them.
    pub(crate) copied: BTreeSet<String>,
    /// The ids whose move lost a race once.
    raced_moves: BTreeSet<String>,
    /// The paths whose step lost a race once.
    raced: BTreeSet<String>,
    /// The paths whose steps are not tried again.
    pub(crate) failed: BTreeSet<String>,
    /// The local folders that were not deleted, because something is left in them.
    pub(crate) kept_folders: BTreeSet<String>,
    /// The ids that were considered for a restore.
    restores: BTreeSet<String>,
    /// The ids that were found in the server's trash.
    pub(crate) trashed: BTreeSet<String>,
    /// The ids whose old content was compared with the new files.
    pub(crate) compared: BTreeSet<String>,
    /// The open documents that moves have run into.
    pub(crate) open_moves: BTreeSet<String>,
    /// By id: the drags between folders that were allowed or declined.
    pub(crate) answered: BTreeMap<String, Drag>,
    pub(crate) needs_whole_trees: bool,
}

impl Attempts {
    /// Returns whether the remaining passes must not be sliced.
    pub fn needs_whole_trees(&self) -> bool {
        self.needs_whole_trees
    }

    /// Returns whether decisions may show folders as if the server had not moved them.
    pub fn postpones_moves(&self) -> bool {
        !self.open_moves.is_empty()
    }

    /// Records that the move of these items lost a race. Returns whether it gets another try.
    pub fn retry_move(&mut self, ids: &[String]) -> bool {
        let known = self.raced_moves.len();
        self.raced_moves.extend(ids.iter().cloned());
        self.raced_moves.len() > known
    }

    /// Records a failed move. Returns whether it is undone on the disk, and does not just wait.
    pub fn fail_move(&mut self, ids: &[String], is_refused: bool) -> bool {
        let is_undone = is_refused && !ids.iter().all(|id| self.is_undone(id));
        for id in ids {
            self.choose(id, if is_undone { Choice::Server } else { Choice::Wait });
        }
        is_undone
    }

    pub fn is_undone(&self, id: &str) -> bool {
        self.choices.get(id) >= Some(&Choice::Server)
    }

    pub(crate) fn choose(&mut self, id: &str, choice: Choice) {
        let known = self.choices.entry(id.to_owned()).or_insert(choice);
        *known = choice.max(*known);
    }

    /// Records that an item cannot be moved to another synced folder.
    pub fn copy_instead(&mut self, id: &str) {
        self.copied.insert(id.to_owned());
    }

    /// Records that a step lost a race. Returns whether it gets another try. A second loss is a
    /// failure: a program writes constantly, or an item that the user cannot see has the name.
    pub fn retry(&mut self, path: &str) -> bool {
        self.raced.insert(path.to_owned())
    }

    /// Records a failed step. Returns whether it is the first at its path.
    pub fn fail(&mut self, path: &str) -> bool {
        self.failed.insert(path.to_owned())
    }

    pub fn keep_folder(&mut self, path: String) {
        self.kept_folders.insert(path);
    }

    /// Returns whether an item may be restored. Each gets one attempt.
    pub fn try_restore(&mut self, id: &str) -> bool {
        self.restores.insert(id.to_owned())
    }
}
