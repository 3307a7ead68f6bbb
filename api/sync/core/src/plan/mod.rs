//! Builds the plan, ordered so that each step finds its parent folder present and its name free.

pub(crate) mod ambiguities;
pub(crate) mod carried;
pub(crate) mod content_checks;
pub(crate) mod crossings;
pub(crate) mod layout;
pub(crate) mod moves;
pub(crate) mod predecessors;
pub(crate) mod visit;

use std::collections::BTreeSet;

use crate::hold::losses;
use crate::names::{self, Skipped};
use crate::options::Options;
use crate::plan::visit::Visit;
use crate::step::Step;
use crate::tree::{Trees, ancestors};

/// What to transfer, create and delete.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Plan {
    pub steps: Vec<Step>,
    /// Items that were renamed to a name that is not synced.
    pub skipped: Vec<Skipped>,
    /// The topmost paths whose deletion waits for [`Options::accept_deletions`].
    pub held: Vec<String>,
    /// How many files those deletions cover.
    pub held_files: usize,
    /// What to pass as [`Options::held`] from now on.
    pub held_ids: BTreeSet<String>,
    /// The deleted files that the guard counted, without those that were held before.
    pub lost_files: Vec<String>,
    /// The folder looks like the mount point of a missing disk, so there are no steps.
    pub is_paused: bool,
}

/// Decides what to do once [`crate::arrange`] has no moves left. Where there is no trustworthy
/// base, as after the server was restored, give an empty one: both sides are then merged and
/// nothing is deleted.
pub fn plan(mut trees: Trees, options: &Options) -> Plan {
    let (skipped, restored) = names::keep_renamed(&mut trees);
    if !options.keeps_marks {
        trees.ignore_marks();
    }
    let mut visit = Visit::new(&trees, options);
    visit.all();
    let mut steps = visit.finish();
    steps.extend(restored.into_iter().map(|path| (Phase::Aside, Step::Forget { path })));
    let guarded = losses::hold(&trees, options, &mut steps);
    drop_subsumed(&mut steps);
    steps.sort_by(|(a, x), (b, y)| a.cmp(b).then_with(|| sort_key(*a, x).cmp(&sort_key(*b, y))));
    Plan { steps: steps.into_iter().map(|(_, step)| step).collect(), skipped, ..guarded }
}

/// The phases of a plan, in execution order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Phase {
    /// Renames local items to conflict copies.
    Aside,
    /// Deletes items whose names other items need.
    ClearFiles,
    ClearFolders,
    Folders,
    Content,
    DeleteFiles,
    DeleteFolders,
}

/// Within a phase, folders are created top-down and deleted bottom-up.
fn sort_key(phase: Phase, step: &Step) -> (usize, &Step) {
    let depth = ancestors(step.path()).count();
    let rank = match phase {
        Phase::ClearFolders | Phase::DeleteFolders => usize::MAX - depth,
        Phase::Folders => depth,
        Phase::Aside | Phase::ClearFiles | Phase::Content | Phase::DeleteFiles => 0,
    };
    (rank, step)
}

/// Deleting a folder on the server also deletes its contents.
fn drop_subsumed(steps: &mut Vec<(Phase, Step)>) {
    let folders: BTreeSet<String> = steps
        .iter()
        .filter_map(|(_, step)| match step {
            Step::DeleteRemote { path, is_folder: true, .. } => Some(path.clone()),
            _ => None,
        })
        .collect();
    steps.retain(|(_, step)| match step {
        Step::DeleteRemote { path, .. } => !ancestors(path).any(|folder| folders.contains(folder)),
        _ => true,
    });
}
