//! Which steps of a plan a round leaves out.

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
    overtaken: BTreeSet<Step>,
    /// Each with whether the server refused it, and when it failed.
    failed: BTreeMap<Step, (Failure, bool, Instant)>,
}

/// What did not work in this run, by its path.
#[derive(Default)]
pub(super) struct Failures {
    /// It is not tried again.
    failed: BTreeSet<String>,
    /// Somebody was quicker, once.
    overtaken: BTreeSet<String>,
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
            let lost_again =
                done.overtaken.pop().filter(|_| !earlier.overtaken.insert(step.clone()));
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
        self.kept_folders.extend(done.kept_folders);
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
