//! The sync planner: compares three trees and returns the steps that reconcile them.
//!
//! The trees are the local folder, the server's folder, and the base: their common state after the
//! last sync. An edit wins over a deletion, conflicting edits are both kept, and an item that could
//! not be read never counts as deleted.
//!
//! The client calls it in passes. Each begins with [`leave_out_names`]; [`possible_copies`] then
//! asks what is needed to identify renamed items, and [`arrange`] plans the moves. In a pass
//! without moves, [`questions`] asks which contents are equal and [`plan`] decides the rest. The
//! same trees always give the same plan. [`departures`] and [`Lineage`] find the items whose
//! restrictions a step must carry over. The trees may be partial: [`select`] chooses the folders
//! that they must hold. [`crossings`] plans the moves between several synced folders.
//! [`plan_copy`] decides about the files that a directory had before its first pass.
//!
//! Never here: I/O, a clock, HTTP.

mod ambiguities;
mod carried;
mod crossings;
mod departures;
mod evidence;
mod existing;
mod identity;
mod layout;
mod losses;
mod moves;
mod name_proposal;
mod names;
mod options;
mod plan;
mod predecessors;
mod questions;
mod relocation;
mod rename_log;
mod renumbering;
mod similarity;
mod slices;
mod step;
mod trash_limit;
mod tree;
mod visit;

#[cfg(test)]
mod tests;

pub use ambiguities::{Ambiguity, ambiguities, moved_and_saved};
pub use carried::{CarriedChange, carried_changes};
pub use crossings::{BaseMove, Crossing, Crossings, crossings, parked_name, split_mount};
pub use departures::{Cause, Departure, Stage, departures};
pub use evidence::{Evidence, evidence};
pub use existing::{
    CopiedFile, CopyPlan, ExistingCopy, ItemPlace, KnownItem, KnownVersion, ShareHistory, plan_copy,
};
pub use identity::{companions, is_draft_of, possible_copies};
pub use losses::{is_mass_deletion, series_delay_ms};
pub use moves::{Arrangement, ItemIdentity, StepSubject, arrange};
pub use name_proposal::propose_name;
pub use names::{Folding, NameProblem, Skipped, folded, leave_out_names};
pub use options::Options;
pub use plan::{Plan, plan};
pub use predecessors::Lineage;
pub use questions::{Compare, Question, questions};
pub use relocation::{DeletedFile, RELOCATION_MS, SentDeletion, relocated, sent_deletions};
pub use rename_log::RenameLog;
pub use similarity::{Pieces, possible_successors};
pub use slices::{Deferred, Slices, fingerprint, select};
pub use step::{Replaced, Step};
pub use trash_limit::{TRASH_BYTES_MAX, trash_excess, trash_yield};
pub use tree::{
    Base, BaseFile, Inode, Local, LocalFile, Remote, RemoteFile, Stamp, Trees, is_within, join,
    rebased, rename, split,
};
