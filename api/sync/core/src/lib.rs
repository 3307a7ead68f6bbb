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

mod existing;
mod hold;
mod identify;
mod name_proposal;
mod names;
mod options;
mod plan;
mod relocation;
mod slices;
mod step;
mod trash_limit;
mod tree;

#[cfg(test)]
mod tests;

pub use existing::{
    CopiedFile, CopyPlan, ExistingCopy, ItemPlace, KnownItem, KnownVersion, ShareHistory, plan_copy,
};
pub use hold::losses::{is_mass_deletion, series_delay_ms};
pub use identify::departures::{Cause, Departure, Stage, departures};
pub use identify::evidence::{Evidence, evidence};
pub use identify::matching::{companions, is_draft_of, possible_copies};
pub use identify::rename_log::RenameLog;
pub use identify::similarity::{Pieces, possible_successors};
pub use name_proposal::propose_name;
pub use names::{Folding, NameProblem, Skipped, folded, leave_out_names};
pub use options::Options;
pub use plan::ambiguities::{Ambiguity, ambiguities, moved_and_saved};
pub use plan::carried::{CarriedChange, carried_changes};
pub use plan::content_checks::{Compare, Question, questions};
pub use plan::crossings::{BaseMove, Crossing, Crossings, crossings, parked_name, split_mount};
pub use plan::moves::{Arrangement, ItemIdentity, StepSubject, arrange};
pub use plan::predecessors::Lineage;
pub use plan::{Plan, plan};
pub use relocation::{DeletedFile, RELOCATION_MS, SentDeletion, relocated, sent_deletions};
pub use slices::{Deferred, Slices, fingerprint, select};
pub use step::{Replaced, Step};
pub use trash_limit::{TRASH_BYTES_MAX, trash_excess, trash_yield};
pub use tree::{
    Base, BaseFile, Inode, Local, LocalFile, Remote, RemoteFile, Stamp, Trees, is_within, join,
    rebased, rename, split,
};
