//! Removes from a plan the steps that have failed before, so that a round does not repeat them.

use std::collections::{BTreeMap, BTreeSet};

use api_sync_core::{Step, is_within};
use node_base::Duration;
use node_world::Instant;

use crate::failure::Failure;
use crate::reconcile::execute::Done;
use crate::reconcile::outcome::Outcome;
use crate::reconcile::pair::Memory;
use crate::reconcile::running::RunningTransfers;
use crate::transfer::engine::Engine;

/// While other transfers run, one that failed in the background is retried after this time.
const RETRY_AFTER: Duration = Duration::from_secs(30);

/// The failures of transfers that outlived their round.
#[derive(Default)]
pub(super) struct BackgroundFailures {
    /// They lost a race once.
    raced: BTreeSet<Step>,
    /// Each with whether the server refused it, and when it failed.
    failed: BTreeMap<Step, (Failure, bool, Instant)>,
}

/// The paths that have failed in this run.
#[derive(Default)]
pub(super) struct Failures {
    /// These are not retried.
    failed: BTreeSet<String>,
    /// These lost a race once, and get another attempt.
    raced: BTreeSet<String>,
    kept_folders: BTreeSet<String>,
}

impl Failures {
    /// Reports the steps that have just failed in the background, and treats them as failed.
    pub(super) fn recall_background(
        &mut self,
        transfers: &mut RunningTransfers,
        steps: &[Step],
        outcome: &mut Outcome,
    ) {
        let RunningTransfers { engine, failed, earlier_failures: earlier, .. } = transfers;
        let now = engine.world.now();
        earlier.failed.retain(|_, (.., at)| now.since(*at) < RETRY_AFTER);
        for (step, error) in failed.drain(..) {
            let mut done = Done::default();
            done.fail_step(&step, error);
            let lost_again = done.raced.pop().filter(|_| !earlier.raced.insert(step.clone()));
            if let Some(failure) = done.problems.pop().or(lost_again.map(|it| it.1)) {
                earlier.failed.insert(step, (failure, !done.refusals.is_empty(), now));
            }
        }
        for step in steps {
            let Some((failure, is_refusal, _)) = earlier.failed.get(step) else { continue };
            let path = step.path().to_owned();
            if self.failed.insert(path.clone()) {
                outcome.problems.push(failure.clone());
                outcome.refusals.extend(is_refusal.then(|| (path.clone(), failure.line())));
                let failed = [(path, is_refusal.then(|| failure.clone()))];
                outcome.refused.extend(refused(engine, std::slice::from_ref(step), &failed));
            }
        }
    }

    /// Leaves out what failed before, and what would go into a folder that could not be created.
    pub(super) fn leave_out(
        &mut self,
        memory: &Memory,
        steps: &mut Vec<Step>,
        outcome: &mut Outcome,
    ) {
        self.recall(memory, steps, outcome);
        steps.retain(|step| match step {
            Step::DeleteLocalFolder { path } => !self.kept_folders.contains(path),
            _ => true,
        });
        let failed = &self.failed;
        let void = steps.iter().flat_map(|step| match step {
            Step::KeepBeside { from, to } if failed.contains(from) => vec![from, to],
            Step::MakeRemoteFolder { path } if failed.contains(path) => vec![path],
            _ => Vec::new(),
        });
        let void: BTreeSet<String> = void.cloned().collect();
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

    /// Records the result of a plan.
    pub(super) fn take(
        &mut self,
        engine: &Engine,
        steps: &[Step],
        done: Done,
        is_last: bool,
        outcome: &mut Outcome,
    ) {
        outcome.refused.extend(refused(engine, steps, &done.failed));
        self.kept_folders.extend(done.kept_folders);
        outcome.refusals.extend(done.refusals);
        for (folder, count) in done.trashed {
            *outcome.trashed.entry(folder).or_default() += count;
        }
        self.failed.extend(done.failed.into_iter().map(|(path, _)| path));
        outcome.problems.extend(done.problems);
        // A second lost race is a failure: a program writes constantly, or an item that the user
        // cannot see has the name.
        let is_again = |(path, _): &(String, _)| is_last || self.raced.contains(path);
        let (again, once): (Vec<_>, Vec<_>) = done.raced.into_iter().partition(is_again);
        self.raced.extend(once.into_iter().map(|(path, _)| path));
        for (path, failure) in again {
            outcome.problems.push(failure);
            self.failed.insert(path);
        }
    }
}

/// Returns the steps that would be rejected again. A lack of space may end at any time.
fn refused(
    engine: &Engine,
    steps: &[Step],
    failed: &[(String, Option<Failure>)],
) -> BTreeMap<Step, Failure> {
    let failures: BTreeMap<&str, &Failure> = failed
        .iter()
        .filter_map(|(path, rejection)| Some((path.as_str(), rejection.as_ref()?)))
        .collect();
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

/// Removes remote deletions and all steps on their paths. Returns whether there were any.
pub(super) fn drop_deletions(steps: &mut Vec<Step>) -> bool {
    let deletion = |step: &Step| match step {
        Step::DeleteRemote { path, .. } => Some(path.clone()),
        _ => None,
    };
    let deleted: BTreeSet<String> = steps.iter().filter_map(deletion).collect();
    steps.retain(|step| !is_within(&deleted, step.path()));
    !deleted.is_empty()
}
