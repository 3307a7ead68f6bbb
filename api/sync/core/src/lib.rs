//! Decides what a sync does. It compares three trees: the local folder, the server's folder, and
//! the base, which is their common state after the last sync.
//!
//! [`decide`] turns a [`Snapshot`] into a [`Decision`] in three stages:
//!
//! 1. *Identify* finds which local entry is which synced item.
//! 2. *Plan* proposes either moves or everything else, with the origin of each upload.
//! 3. *Hold* takes out the steps that have to wait, and gives a [`Hold`] for each reason.
//!
//! An edit wins over a deletion, conflicting edits are both kept, and an item that could not be
//! read never counts as deleted. The same snapshot and [`Facts`] always give the same decision. The
//! trees may be partial: [`select`] chooses the folders that they must hold.
//!
//! The connectors have no local disk, and call the middle stage alone: [`arrange`], then [`plan`].
//! [`plan_copy`] decides about the files that a directory had before its first pass.
//!
//! Never here: I/O, a clock, HTTP.

mod attempts;
mod decide;
mod decision;
mod existing;
mod facts;
mod hold;
mod identify;
mod name_proposal;
mod names;
mod notes;
mod options;
mod plan;
mod relocation;
mod slices;
mod snapshot;
mod step;
mod trash_limit;
mod tree;

#[cfg(test)]
mod tests;

pub use attempts::Attempts;
pub use decide::{Decided, Knowledge, decide};
pub use decision::{
    Action, Contents, Correction, Decision, FolderMoves, Notice, Restoration, SaveCopy, TakeBack,
    Transfer,
};
pub use existing::{
    CopiedFile, CopyPlan, ExistingCopy, ItemPlace, KnownItem, KnownVersion, ShareHistory, plan_copy,
};
pub use facts::{AccessChange, Facts, Presence, SourceRestrictions};
pub use hold::losses::{HeldDeletions, is_mass_deletion};
pub use hold::questions::{
    Drag, DragEnd, DragKind, MovePolicy, OpenQuestion, QuestionRecord, Questions, answer, digest,
};
pub use hold::series::Series;
pub use hold::siblings::{Review, Suspects};
pub use hold::{Hold, OpenChange, Reason, Unsynced};
pub use identify::departures::{Cause, Departure, Stage};
pub use identify::evidence::{Evidence, evidence};
pub use identify::matching::{is_draft_of, possible_copies};
pub use identify::rename_log::RenameLog;
pub use identify::similarity::Pieces;
pub use name_proposal::propose_name;
pub use names::{
    CONFLICT_MARK, Folding, IGNORE_FILE, NameProblem, Skipped, folded, leave_out_names, normalised,
};
pub use notes::{DepartureRecord, Mark, MovedItem, NoteRow, Notes};
pub use options::{Choice, Options};
pub use plan::content_checks::{Compare, ContentCheck};
pub use plan::crossings::{BaseMove, Crossing, parked_name};
pub use plan::moves::{Arrangement, ItemIdentity, StepSubject, arrange};
pub use plan::origins::{Declarations, Origin, Original, Origins};
pub use plan::{Plan, plan};
pub use relocation::{DeletedFile, RELOCATION_MS, SentDeletion, relocated, sent_deletions};
pub use slices::{Deferred, Slices, fingerprint, select};
pub use snapshot::{
    Arrival, Folder, Mounting, Nominations, Observation, Pass, SharedFile, Snapshot, TakenOut,
    is_mount_id,
};
pub use step::{Replaced, Step};
pub use trash_limit::{TRASH_BYTES_MAX, trash_excess, trash_yield};
pub use tree::{
    Base, BaseFile, Chunk, Inode, Local, LocalFile, Remote, RemoteFile, Stamp, Trees, chain,
    changed_locally, is_edited, is_within, join, rebased, rename, split,
};
