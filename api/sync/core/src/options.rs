//! What the planner needs to know besides the trees.

use std::collections::{BTreeMap, BTreeSet};

use node_base::NamePolicy;

use crate::names::Folding;

/// The settings and the history of a sync run.
#[derive(Debug, Clone)]
pub struct Options {
    /// The share's name policy.
    pub policy: NamePolicy,
    /// The local file system treats names that differ only in case as one.
    pub folds_case: bool,
    /// It does so by [`Folding::Full`].
    pub folds_fully: bool,
    /// The local system cannot hold names that are not portable, as Windows cannot.
    pub needs_portable_names: bool,
    /// The local file system stores the executable bit.
    pub keeps_marks: bool,
    /// Goes before the extension of a conflict copy: ` (conflict of DEVICE 2026-11-23 14.05.09)`.
    pub mark: String,
    /// The synced folder was replaced by another one at the same path.
    pub other_folder: bool,
    /// Deletions that look like an accident are confirmed.
    pub accept_deletions: bool,
    /// A local folder's inode shows whether another disk is mounted there.
    pub detects_unmounts: bool,
    /// A deleted local file goes to a trash.
    pub has_trash: bool,
    /// When the previous scan began, in nanoseconds since 1970.
    pub last_scan: Option<i64>,
    /// By id.
    pub choices: BTreeMap<String, Choice>,
    /// Paths of items that are on their way to or from a place outside the trees. They are left as
    /// they are, like those with [`Choice::Wait`].
    pub waiting: BTreeSet<String>,
}

/// Where an item goes that the two sides have in different places. A later variant overrides an
/// earlier one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Choice {
    /// Its local move wins, even if the server has moved it too.
    Local,
    /// Its local move is undone.
    Server,
    /// It is left as it is on both sides.
    Wait,
}

impl Options {
    pub fn choose(&mut self, id: &str, choice: Choice) {
        let known = self.choices.entry(id.to_owned()).or_insert(choice);
        *known = choice.max(*known);
    }

    pub(crate) fn has_choice(&self, id: &str, choice: Choice) -> bool {
        self.choices.get(id) == Some(&choice)
    }

    /// Returns the ids whose move waits.
    pub(crate) fn stuck(&self) -> impl Iterator<Item = &str> {
        self.choices.iter().filter(|it| *it.1 == Choice::Wait).map(|it| it.0.as_str())
    }

    pub(crate) fn local_folding(&self) -> Folding {
        Folding::new(self.folds_case, self.folds_fully)
    }

    /// The policy under which two names cannot be siblings on one side or the other.
    pub(crate) fn collision_policy(&self) -> Folding {
        self.local_folding().max(self.policy.into())
    }
}
