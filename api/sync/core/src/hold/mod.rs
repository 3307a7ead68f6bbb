//! The third stage: decides what waits, and why. Nothing else takes a step out of a plan.

mod crossings;
mod guard;
pub(crate) mod losses;
pub(crate) mod moves;
mod open_documents;
mod patterns;
pub(crate) mod questions;
mod scope;
pub(crate) mod series;
pub(crate) mod siblings;

use std::collections::BTreeSet;

use crate::names::{NameProblem, Skipped};
use crate::step::Step;
use crate::tree::{has_below, is_within};

/// An item that is not synced now, with everything below it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Hold {
    pub path: String,
    pub reason: Reason,
}

/// Why an item waits, which also says what ends the wait.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reason {
    /// Until it is renamed.
    Name(NameProblem),
    /// Until it is renamed: a shared item has its name, and is synced in another folder.
    SyncedElsewhere,
    /// Only the file with this name is synced in its folder.
    BesideSharedFile(String),
    /// It is a synced folder of its own, until it is moved back to this place.
    Nested(String),
    /// Until the user confirms its deletion.
    Deletion,
    /// Until the series of deletions that it belongs to has ended.
    DelayedDeletion,
    /// Until the user allows or declines its move.
    Question,
    /// Until another move has been made.
    Move,
    /// Until the document is closed.
    Open(OpenChange),
    Unsynced(Unsynced),
    /// Until the ignore file at this path has arrived.
    IgnoreFile(String),
    /// Its step has failed, and is tried again in a later round.
    Failed,
    /// Until a program has finished writing or deleting it.
    Busy,
}

/// What waits for an open document.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OpenChange {
    Version,
    Deletion,
    /// A move on the disk. The document's own changes are still sent.
    Rename,
    Move,
}

/// An item's other end is in a place that is not synced.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Unsynced {
    /// It was moved to this folder, and has unsent changes.
    Folder(String),
    /// Its copy at this place has unsent changes.
    Changes(String),
    /// It was moved to this path, which the share refuses.
    Name(String),
}

impl From<Skipped> for Hold {
    fn from(Skipped { path, reason }: Skipped) -> Self {
        Self { path, reason: Reason::Name(reason) }
    }
}

/// The steps of a plan without moves.
pub(crate) struct Steps {
    pub(crate) kept: Vec<Step>,
    pub(crate) withheld: Vec<Step>,
}

impl Steps {
    pub(crate) fn new(kept: Vec<Step>) -> Self {
        Self { kept, withheld: Vec::new() }
    }

    /// Takes out the steps at and below these paths, and those that depend on them: what becomes
    /// of a conflict copy, and the removal or replacement of a folder above.
    pub(crate) fn withhold(&mut self, paths: &BTreeSet<String>) {
        if paths.is_empty() {
            return;
        }
        let (mut within, mut folders) = (paths.clone(), BTreeSet::new());
        for step in &self.kept {
            match step {
                Step::KeepBeside { from, to } if is_within(paths, from) => {
                    within.insert(to.clone());
                }
                Step::DeleteLocalFolder { path }
                | Step::DeleteRemote { path, is_folder: true, .. }
                | Step::Forget { path }
                    if has_below(paths, path) =>
                {
                    folders.insert(path.clone());
                }
                _ => {}
            }
        }
        self.take_out(|step| is_within(&within, step.subject()) || folders.contains(step.path()));
    }

    fn take_out(&mut self, is_out: impl Fn(&Step) -> bool) {
        self.withheld.extend(self.kept.extract_if(.., |step| is_out(step)));
    }

    /// Returns the paths of the steps that `is_wanted` accepts.
    fn paths(&self, is_wanted: impl Fn(&Step) -> bool) -> BTreeSet<String> {
        self.kept.iter().filter(|it| is_wanted(it)).map(|it| it.subject().to_owned()).collect()
    }
}
