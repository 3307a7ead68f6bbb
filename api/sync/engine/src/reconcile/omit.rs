//! Which steps of a plan a round leaves out.

use std::collections::{BTreeMap, BTreeSet};

use api_sync_core::{Step, is_within};

use crate::failure::Failure;
use crate::reconcile::execute::Done;
use crate::reconcile::outcome::Outcome;
use crate::reconcile::pair::Memory;
use crate::transfer::engine::Engine;

/// What did not work in this run, by its path.
#[derive(Default)]
pub(super) struct Failures {
    /// It is not tried again.
    failed: BTreeSet<String>,
    /// Somebody was quicker, once.
    overtaken: BTreeSet<String>,
}

impl Failures {
    /// Leaves out what failed before, and what would go into a folder that could not be created.
    pub(super) fn leave_out(
        &mut self,
        memory: &Memory,
        steps: &mut Vec<Step>,
        outcome: &mut Outcome,
    ) {
        self.recall(memory, steps, outcome);
        let failed = &self.failed;
        let void = steps.iter().filter_map(|step| match step {
            Step::KeepBeside { from, to } if failed.contains(from) => Some(to.clone()),
            Step::MakeRemoteFolder { path } if failed.contains(path) => Some(path.clone()),
            _ => None,
        });
        let void: BTreeSet<String> = void.collect();
        steps.retain(|step| !failed.contains(step.path()) && !is_within(&void, step.path()));
    }

    /// Treats steps that were refused in an earlier round as failed in this one.
    fn recall(&mut self, memory: &Memory, steps: &[Step], outcome: &mut Outcome) {
        for step in steps {
            let Some(failure) = memory.refused.get(step) else { continue };
            if self.failed.insert(step.path().to_owned()) {
                outcome.problems.push(failure.clone());
                outcome.refusals.insert(step.path().to_owned(), failure.line());
                outcome.refused.insert(step.clone(), failure.clone());
            }
        }
    }

    /// Takes note of how a round went.
    pub(super) fn take(
        &mut self,
        engine: &Engine,
        steps: &[Step],
        done: Done,
        is_last: bool,
        outcome: &mut Outcome,
    ) {
        outcome.refused.extend(refused(engine, steps, &done.failed));
        outcome.refusals.extend(done.refusals);
        for (folder, count) in done.trashed {
            *outcome.trashed.entry(folder).or_default() += count;
        }
        self.failed.extend(done.failed.into_iter().map(|(path, _)| path));
        outcome.problems.extend(done.problems);
        // What was overtaken in an earlier round, too, will be in each: a program writes all the
        // time, or something has the name that cannot be seen.
        let is_again = |(path, _): &(String, _)| is_last || self.overtaken.contains(path);
        let (again, once): (Vec<_>, Vec<_>) = done.overtaken.into_iter().partition(is_again);
        self.overtaken.extend(once.into_iter().map(|(path, _)| path));
        for (path, failure) in again {
            outcome.problems.push(failure);
            self.failed.insert(path);
        }
    }
}

/// Those of the steps that will be refused again as long as they are the same. Room may be made at
/// any time.
fn refused(
    engine: &Engine,
    steps: &[Step],
    failed: &[(String, Option<Failure>)],
) -> BTreeMap<Step, Failure> {
    let failures: BTreeMap<&str, &Failure> =
        failed.iter().filter_map(|(path, said)| Some((path.as_str(), said.as_ref()?))).collect();
    let lacks_room = |step: &Step| match step {
        Step::Upload { stamp, .. } => !engine.fits(stamp.size),
        Step::Download { .. } => engine.is_disk_full(),
        _ => false,
    };
    let lasting = steps.iter().filter(|step| !lacks_room(step));
    let refused = lasting.filter_map(|step| {
        let failure = *failures.get(step.path())?;
        Some((step.clone(), failure.clone()))
    });
    refused.collect()
}

/// Leaves out deletions on the server, and what is to take the place of what they delete. Whether
/// there were any.
pub(super) fn drop_deletions(steps: &mut Vec<Step>) -> bool {
    let deletion = |step: &Step| match step {
        Step::DeleteRemote { path, .. } => Some(path.clone()),
        _ => None,
    };
    let deleted: BTreeSet<String> = steps.iter().filter_map(deletion).collect();
    steps.retain(|step| !is_within(&deleted, step.path()));
    !deleted.is_empty()
}
