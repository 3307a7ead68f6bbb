//! What the planner needs to know besides the trees.

use std::collections::BTreeSet;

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
    /// [`crate::Plan::held_ids`] of the previous plan. They stay held until they are confirmed.
    pub held: BTreeSet<String>,
    /// Ids whose move the server refused. They are moved back locally.
    pub refused: BTreeSet<String>,
    /// Ids whose move cannot be made now. They are left as they are on both sides.
    pub stuck: BTreeSet<String>,
}

impl Options {
    /// The policy under which two names cannot be siblings on one side or the other.
    pub(crate) fn collision_policy(&self) -> Folding {
        Folding::new(self.folds_case, self.folds_fully).max(self.policy.into())
    }
}
