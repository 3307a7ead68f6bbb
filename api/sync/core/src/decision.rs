//! What [`crate::decide`] tells the engine to do.

use std::collections::BTreeSet;
use std::ops::Deref;

use crate::hold::Hold;
use crate::hold::losses::HeldDeletions;
use crate::hold::siblings::Review;
use crate::identify::departures::Departure;
use crate::plan::crossings::Crossing;
use crate::plan::moves::Arrangement;
use crate::plan::origins::Origins;
use crate::step::Step;
use crate::tree::Base;

/// The engine stores the notes and the corrections, takes the backups back, and then performs the
/// action. It can read a decision and fail a step, but cannot change either.
#[derive(Debug, Clone, PartialEq)]
pub struct Decision(pub(crate) Contents);

impl Deref for Decision {
    type Target = Contents;

    fn deref(&self) -> &Contents {
        &self.0
    }
}

#[derive(Debug, Clone, Default, PartialEq)]
pub struct Contents {
    pub action: Action,
    /// Each with the index of its synced folder.
    pub corrections: Vec<(usize, Correction)>,
    pub take_backs: Vec<TakeBack>,
    pub holds: Vec<Hold>,
    pub notices: Vec<Notice>,
    /// The holds include those of [`crate::Pass::review`].
    pub follows_review: bool,
    /// Something waits only for a moment, so the folder is still syncing.
    pub is_postponed: bool,
    /// What ends a hold may raise no event in this folder.
    pub needs_recheck: bool,
}

#[derive(Debug, Clone, Default, PartialEq)]
pub enum Action {
    /// Begin a new pass, because the corrections outdate the trees, or these are partial.
    #[default]
    Rescan,
    /// Plan together with the other synced folders first.
    Join,
    /// Take these files out of the server's trash, so that their edits keep their ids.
    Restore(Vec<Restoration>),
    /// Make moves that each stay in one synced folder.
    Arrange(Vec<FolderMoves>),
    /// Move items between synced folders.
    Cross(Vec<Crossing>),
    /// End the joint plan. Each folder does the rest by itself.
    Leave(Box<Review>),
    Transfer(Box<Transfer>),
}

/// A change of the base that needs no step. The paths are those in its synced folder.
#[derive(Debug, Clone, PartialEq)]
pub enum Correction {
    /// Ties an entry to another inode.
    Bind { path: String, base: Base },
    /// Removes a subtree, so that it is downloaded again and not deleted.
    Forget { path: String },
    /// Clears the ids of a subtree, so that its changes become new items.
    Detach { path: String },
}

/// A program's backup, which returns to the folder that its document was dragged from.
#[derive(Debug, Clone, PartialEq)]
pub struct TakeBack {
    pub path: String,
    /// An absolute path.
    pub folder: String,
}

#[derive(Debug, Clone, PartialEq)]
pub struct Restoration {
    pub id: String,
    /// The base entry that it gets back, if its deletion was synced in the middle of a save.
    pub entry: Option<(String, Base)>,
}

/// The moves of one synced folder, with the paths in it.
#[derive(Debug, Clone, PartialEq)]
pub struct FolderMoves {
    pub folder: usize,
    pub moves: Arrangement,
    pub origins: Origins,
}

/// A pass without moves.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Transfer {
    /// These come first. If one is made, the steps are outdated.
    pub saves: Vec<SaveCopy>,
    pub steps: Vec<Step>,
    pub origins: Origins,
    /// The steps that wait.
    pub withheld: Vec<Step>,
    pub held: HeldDeletions,
    /// Deletions that are sent after this many milliseconds, unless more follow.
    pub delayed: Option<(HeldDeletions, i64)>,
    /// The local folders that the trees show as if the server had not moved them.
    pub waiting_moves: BTreeSet<String>,
    /// The steps only fetch ignore files, which decide what else is synced.
    pub fetches_patterns: bool,
    /// Deletions wait for the end of those that are being made.
    pub awaits_deletions: bool,
    /// Once the steps are done, the trees agree.
    pub is_complete: bool,
}

/// A save of an open document that is copied to its conflict copy, because a rename would take the
/// document from its editor.
#[derive(Debug, Clone, PartialEq)]
pub struct SaveCopy {
    pub document: Departure,
    pub to: String,
}

/// Something that the user should know, and that holds nothing.
#[derive(Debug, Clone, PartialEq)]
pub enum Notice {
    /// Some deletions reached the server before the rest was held.
    DeletionsSent,
    /// A new item gets the restrictions of `origin` in the synced folder at `place`.
    Inherits { path: String, origin: String, place: String },
    /// The conflict copy of a shared file is not uploaded.
    CopyStaysLocal { name: String },
    /// A shared file is not deleted for others.
    DownloadedAgain { name: String },
}
