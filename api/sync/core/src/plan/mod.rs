//! The second stage: proposes the steps, and finds where their content comes from.
//!
//! A plan is ordered so that each step finds its parent folder present and its name free.

pub(crate) mod ambiguities;
pub(crate) mod arranging;
mod carried;
pub(crate) mod content_checks;
pub(crate) mod crossings;
mod layout;
mod left_behind;
pub(crate) mod moves;
pub(crate) mod origins;
pub(crate) mod predecessors;
mod rescues;
mod restores;
mod visit;

use std::borrow::Cow;
use std::collections::BTreeSet;

use self::visit::Visit;
use crate::hold::Steps;
use crate::hold::losses::{HeldDeletions, Leniency, Losses};
use crate::names::{self, Skipped};
use crate::options::Options;
use crate::step::Step;
use crate::tree::{Trees, ancestors};

/// What to transfer, create and delete.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Plan {
    pub steps: Vec<Step>,
    /// Items that were renamed to a name that is not synced.
    pub skipped: Vec<Skipped>,
    /// The deletions that wait for [`Options::accept_deletions`].
    pub held: HeldDeletions,
}

/// Decides what to do once [`crate::arrange`] has no moves left. The deletions of the `held` ids
/// keep waiting. Where there is no trustworthy base, as after the server was restored, give an
/// empty one: both sides are then merged and nothing is deleted.
pub fn plan(trees: &Trees, options: &Options, held: BTreeSet<String>) -> Plan {
    let Proposal { steps: proposed, skipped, trees } = propose(trees, options);
    let mut steps = Steps::new(proposed);
    let verdict = Losses::of(&trees, options, &steps.kept)
        .judge(&Leniency { held, ..Leniency::default() }, false);
    let held = verdict.apply(&mut steps);
    drop_subsumed(&mut steps.kept);
    Plan { steps: steps.kept, skipped, held }
}

/// All steps that would make the trees agree.
pub(crate) struct Proposal<'t> {
    pub(crate) steps: Vec<Step>,
    pub(crate) skipped: Vec<Skipped>,
    /// Without the skipped items.
    pub(crate) trees: Cow<'t, Trees>,
}

pub(crate) fn propose<'t>(trees: &'t Trees, options: &Options) -> Proposal<'t> {
    let (mut trees, mut renamed) = (Cow::Borrowed(trees), Default::default());
    if !trees.left_here.is_empty() {
        renamed = names::keep_renamed(trees.to_mut());
    }
    if !options.keeps_marks {
        trees.to_mut().ignore_marks();
    }
    let mut visit = Visit::new(&trees, options);
    visit.all();
    let (mut steps, (skipped, restored)) = (visit.finish(), renamed);
    steps.extend(restored.into_iter().map(|path| (Phase::Aside, Step::Forget { path })));
    steps.sort_by(|(a, x), (b, y)| a.cmp(b).then_with(|| sort_key(*a, x).cmp(&sort_key(*b, y))));
    Proposal { steps: steps.into_iter().map(|(_, step)| step).collect(), skipped, trees }
}

/// The phases of a plan, in execution order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Phase {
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
pub(crate) fn drop_subsumed(steps: &mut Vec<Step>) {
    let is_folder = |step: &&Step| matches!(step, Step::DeleteRemote { is_folder: true, .. });
    let folders =
        BTreeSet::from_iter(steps.iter().filter(is_folder).map(|it| it.path().to_owned()));
    steps.retain(|step| match step {
        Step::DeleteRemote { path, .. } => !ancestors(path).any(|folder| folders.contains(folder)),
        _ => true,
    });
}
