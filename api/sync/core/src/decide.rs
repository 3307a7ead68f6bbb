//! The one function that decides, and the order of its stages.

use std::collections::BTreeSet;

use crate::attempts::Attempts;
use crate::decision::{Action, Contents, Decision, Notice, Transfer};
use crate::facts::Facts;
use crate::hold::questions::Questions;
use crate::hold::{Hold, Reason, Steps};
use crate::identify::matching::Matching;
use crate::notes::Notes;
use crate::options::{Choice, Options};
use crate::plan::content_checks::{Compare, content_checks};
use crate::plan::{Proposal, drop_subsumed, propose};
use crate::snapshot::{
    Folder, Mounting, Nominations, Observation, Pass, Snapshot, TakenOut, mount_taken_out,
};
use crate::step::Step;
use crate::tree::{Local, Trees, is_within};

/// What is known from earlier decisions and their results.
#[derive(Debug, Clone, Default)]
pub struct Knowledge {
    /// For each synced folder of the snapshot.
    pub notes: Vec<Notes>,
    pub attempts: Attempts,
    pub questions: Questions,
}

#[derive(Debug)]
pub struct Decided {
    pub decision: Decision,
    /// The changes of its notes must be stored before the first step.
    pub knowledge: Knowledge,
    /// The part of the trees that the steps refer to.
    pub trees: Trees,
}

/// Decides the next action. Call it with a new snapshot after each, until a transfer has no steps.
///
/// # Errors
/// The first error of `facts`.
pub async fn decide<F: Facts>(
    snapshot: Snapshot,
    knowledge: Knowledge,
    facts: &F,
) -> Result<Decided, F::Error> {
    let Snapshot { mounting, folders, seen, pass, taken_out } = snapshot;
    let Observation { mut trees, mut options, holds, locked, nominations, .. } = seen;
    let Knowledge { mut notes, attempts, questions } = knowledge;
    notes.iter_mut().for_each(|it| it.now_ms = pass.now_ms);
    let copied = attempts.copied.iter().map(|id| (id, &Choice::Wait));
    for (id, choice) in attempts.choices.iter().chain(copied) {
        options.choose(id, *choice);
    }
    let (out, waiting_moves) = (Contents { holds, ..Contents::default() }, BTreeSet::new());
    let mut decider = Decider {
        facts,
        mounting,
        folders,
        pass,
        options,
        locked,
        nominations,
        waiting_moves,
        notes,
        attempts,
        questions,
        out,
    };
    let action = Box::pin(decider.run(&mut trees, taken_out)).await?;
    let Decider { notes, attempts, questions, out, .. } = decider;
    let knowledge = Knowledge { notes, attempts, questions };
    Ok(Decided { decision: Decision(Contents { action, ..out }), knowledge, trees })
}

/// One decision in the making. Each stage adds its methods.
pub(crate) struct Decider<'f, F> {
    pub(crate) facts: &'f F,
    pub(crate) mounting: Mounting,
    pub(crate) folders: Vec<Folder>,
    pub(crate) pass: Pass,
    /// Its choices and waiting paths only accumulate.
    pub(crate) options: Options,
    pub(crate) locked: BTreeSet<String>,
    pub(crate) nominations: Nominations,
    /// See [`Transfer::waiting_moves`].
    pub(crate) waiting_moves: BTreeSet<String>,
    pub(crate) notes: Vec<Notes>,
    pub(crate) attempts: Attempts,
    pub(crate) questions: Questions,
    pub(crate) out: Contents,
}

/// How the moves of a decision end.
pub(crate) enum Arranged {
    Act(Action),
    /// None can be made. These paths belong to those that wait.
    Settled(BTreeSet<String>),
}

impl<F: Facts> Decider<'_, F> {
    async fn run(
        &mut self,
        trees: &mut Trees,
        taken_out: Vec<Vec<TakenOut>>,
    ) -> Result<Action, F::Error> {
        if self.pass.file.is_some() {
            self.isolate_shared_file(trees);
            return Box::pin(self.transfer(trees, BTreeSet::new())).await;
        }
        if self.postpone_open_moves(trees) {
            return Ok(Action::Rescan);
        }
        let interrupted = self.resume_saves(trees).await?;
        if !interrupted.is_empty() {
            return Ok(Action::Restore(interrupted));
        }
        if let Some(action) = Box::pin(self.hold_for_other_folders(trees)).await? {
            return Ok(action);
        }
        self.gather_evidence(trees).await?;
        for (folder, items) in taken_out.into_iter().enumerate() {
            mount_taken_out(trees, &mut self.options, folder, items);
        }
        if self.detach_left_behind(trees).await? {
            return Ok(Action::Rescan);
        }
        let matching = Matching::of(trees, &self.options);
        Box::pin(self.note_departures(&matching)).await?;
        match Box::pin(self.arrange(&matching)).await? {
            Arranged::Act(action) => Ok(action),
            Arranged::Settled(frozen) => Box::pin(self.transfer(trees, frozen)).await,
        }
    }

    /// Decides everything but moves, now that both sides agree on where each item is.
    async fn transfer(
        &mut self,
        trees: &mut Trees,
        mut frozen: BTreeSet<String>,
    ) -> Result<Action, F::Error> {
        self.list_frozen(&frozen);
        // Their base entries must outlast the folders that they have left.
        let waiting = &frozen | &self.options.waiting;
        frozen.extend(trees.blocked.iter().cloned());
        self.leave_out(trees, &frozen);
        self.leave_out_foreign(trees);
        let exempt = self.facts.regenerated(trees);
        self.compare_contents(trees).await?;

        self.prepare_guard(trees);
        let Proposal { steps: proposed, skipped, trees: planned } = propose(trees, &self.options);
        let mut out = Transfer { is_complete: skipped.is_empty(), ..Transfer::default() };
        self.out.holds.extend(skipped.into_iter().map(Hold::from));
        let mut steps = Steps::new(proposed);
        let counted = self.guard(&planned, exempt, &mut steps, &mut out)?;
        drop(planned);
        drop_subsumed(&mut steps.kept);
        if let Some(file) = &self.pass.file {
            steps.kept.retain(Step::concerns_only_content);
            let has_conflict = steps.kept.iter().any(|it| matches!(it, Step::KeepBeside { .. }));
            let notice = Notice::CopyStaysLocal { name: file.name.clone() };
            self.out.notices.extend(has_conflict.then_some(notice));
        }
        steps.withhold(&waiting);
        out.saves = self.hold_open_documents(trees, &mut steps);
        self.hold_failed(&mut steps);
        self.pace_deletions(trees, &counted, &mut steps, &mut out);
        out.fetches_patterns = !self.pass.is_last && steps.fetch_patterns_first();
        if let Some(action) = self.restore_edited(trees, &steps.kept).await? {
            return Ok(action);
        }
        if self.pass.file.is_none() {
            out.origins = self.origins(0, trees, &steps.kept, true);
            self.hold_for_patterns(&mut steps)?;
        }
        self.hold_busy(&mut steps);

        out.waiting_moves = std::mem::take(&mut self.waiting_moves);
        out.is_complete &= steps.withheld.is_empty()
            && self.pass.file.is_none()
            && self.options.stuck().next().is_none()
            && self.options.waiting.is_empty()
            && out.waiting_moves.is_empty();
        (out.steps, out.withheld) = (steps.kept, steps.withheld);
        Ok(Action::Transfer(Box::new(out)))
    }

    /// Notes in the local tree which files have a known content. Unreadable ones leave the trees.
    async fn compare_contents(&mut self, trees: &mut Trees) -> Result<(), F::Error> {
        let (checks, mut unreadable) = (content_checks(trees), BTreeSet::new());
        let results = self.facts.compare(trees, &checks).await?;
        for (check, is_same) in checks.into_iter().zip(results) {
            match (trees.local.get_mut(&check.path), check.with) {
                _ if is_same.is_none() => unreadable.extend([check.path]),
                (Some(Local::File(file)), Compare::Base) => file.same_as_base = is_same,
                (Some(Local::File(file)), Compare::Remote) => file.same_as_remote = is_same,
                (_, _) => {}
            }
        }
        self.leave_out(trees, &unreadable);
        Ok(())
    }

    /// Leaves these paths, and all below them, out of the trees.
    pub(crate) fn leave_out(&self, trees: &mut Trees, paths: &BTreeSet<String>) {
        if paths.is_empty() {
            return;
        }
        if self.options.folds_case {
            let folding = self.options.local_folding();
            let paths = paths.iter().map(|path| folding.key(path)).collect();
            trees.leave_out(|path| is_within(&paths, &folding.key(path)));
        } else {
            trees.leave_out(|path| is_within(paths, path));
        }
    }

    pub(crate) fn hold(&mut self, path: &str, reason: Reason) {
        self.out.holds.push(Hold { path: path.to_owned(), reason });
    }

    /// Returns whether a pass with whole trees is needed first.
    pub(crate) fn widen(&mut self) -> bool {
        !std::mem::replace(&mut self.attempts.needs_whole_trees, true) && self.pass.is_partial
    }

    pub(crate) fn is_joint(&self) -> bool {
        self.mounting == Mounting::Joint
    }

    /// Returns whether an item of any of the folders has restrictions of its own.
    pub(crate) fn is_restricted(&self, id: &str) -> bool {
        self.notes.iter().any(|it| it.is_restricted(id))
    }

    /// Returns whether an id is a synced folder's own, or in it on the server.
    pub(crate) fn is_on_server(&self, folder: usize, id: &str) -> Result<bool, F::Error> {
        Ok(self.folders[folder].folder_id.as_deref() == Some(id)
            || self.facts.server_parent(folder, id)?.is_some())
    }
}
