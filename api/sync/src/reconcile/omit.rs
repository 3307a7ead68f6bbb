//! Which steps of a plan a round leaves out.

use std::collections::{BTreeMap, BTreeSet};

use api_sync_core::Step;

use crate::failure::Failure;
use crate::reconcile::execute::Done;
use crate::reconcile::sync::{Memory, Outcome};
use crate::transfer::engine::Engine;

/// What did not work in this run, by its path.
#[derive(Default)]
pub(crate) struct Failures {
    /// It is not tried again.
    failed: BTreeSet<String>,
    /// Somebody was quicker, once.
    overtaken: BTreeSet<String>,
}

impl Failures {
    /// Leaves out what failed before: nothing steps aside for it, and nothing comes to where a
    /// folder could not be moved to.
    pub(crate) fn leave_out(
        &mut self,
        engine: &Engine,
        memory: &Memory,
        steps: &mut Vec<Step>,
        outcome: &mut Outcome,
    ) {
        self.recall(engine, memory, steps, outcome);
        let failed = &self.failed;
        let aside = steps.iter().filter_map(|step| match step {
            Step::KeepBeside { from, to } if failed.contains(from) => Some(to.clone()),
            Step::MoveRemote { to, .. } if failed.contains(to) => Some(to.clone()),
            _ => None,
        });
        let aside: BTreeSet<String> = aside.collect();
        steps.retain(|step| !failed.contains(step.path()) && !is_blocked(&aside, step.path()));
    }

    /// Has steps that were refused in an earlier run pass for failed in this one, and tells why.
    fn recall(&mut self, engine: &Engine, memory: &Memory, steps: &[Step], outcome: &mut Outcome) {
        for step in steps {
            let Some(failure) = memory.refused.get(step) else { continue };
            if !self.failed.insert(step.path().to_owned()) {
                continue;
            }
            if matches!(
                step,
                Step::Upload { replaces: None, .. }
                    | Step::MoveRemote { .. }
                    | Step::MakeRemoteFolder { .. }
            ) {
                engine.note_stuck(step.path(), true);
            }
            outcome.problems.push(failure.clone());
            outcome.refused.insert(step.clone(), failure.clone());
        }
    }

    /// Takes note of how a round went.
    pub(crate) fn take(
        &mut self,
        engine: &Engine,
        steps: &[Step],
        done: Done,
        is_last: bool,
        outcome: &mut Outcome,
    ) {
        outcome.refused.extend(refused(engine, steps, &done.failed));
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
pub(crate) fn drop_deletions(steps: &mut Vec<Step>) -> bool {
    let deletion = |step: &Step| match step {
        Step::DeleteRemote { path, .. } => Some(path.clone()),
        _ => None,
    };
    let deleted: BTreeSet<String> = steps.iter().filter_map(deletion).collect();
    steps.retain(|step| !is_blocked(&deleted, step.path()));
    !deleted.is_empty()
}

/// Whether a path, or a folder above it, is among these.
pub(crate) fn is_blocked(blocked: &BTreeSet<String>, path: &str) -> bool {
    !blocked.is_empty()
        && (blocked.contains(path)
            || path.match_indices('/').any(|(at, _)| blocked.contains(&path[..at])))
}
