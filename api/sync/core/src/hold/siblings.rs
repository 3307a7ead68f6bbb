//! Keeps a folder from deciding alone what may involve another synced folder, or an excluded one.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::questions::{Drag, Verdict};
use super::{Hold, Reason};
use crate::decide::Decider;
use crate::decision::Action;
use crate::facts::Facts;
use crate::names::NameProblem;
use crate::tree::{Trees, is_within, split};

/// The paths that need a joint plan, each after the name of the other ledger and the id or place
/// that leads there. For an item that was excluded or deleted, that ledger is the folder's own.
pub type Suspects = BTreeSet<(String, String, String)>;

/// What a folder's last joint plan with others left open. It holds while no suspect is added.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Review {
    pub suspects: Suspects,
    /// The paths to leave as they are. The folder plans its other suspects alone.
    pub(crate) waiting: BTreeSet<String>,
    /// The reasons for some of them.
    pub holds: Vec<Hold>,
    /// They wait for an answer.
    pub(crate) asked: Vec<Drag>,
    /// Their answers could not be acted on yet.
    pub(crate) answered: Vec<Drag>,
    /// The plan could not be made.
    pub is_postponed: bool,
    /// A later plan may get further.
    pub may_succeed: bool,
}

impl Review {
    pub fn postponed(suspects: Suspects) -> Self {
        let waiting = suspects.iter().map(|it| it.2.clone()).collect();
        Self { suspects, waiting, is_postponed: true, may_succeed: true, ..Self::default() }
    }
}

impl<F: Facts> Decider<'_, F> {
    /// Marks the paths that have to wait. Returns an action if one has to come first.
    pub(crate) async fn hold_for_other_folders(
        &mut self,
        trees: &Trees,
    ) -> Result<Option<Action>, F::Error> {
        let unseen = self.facts.unsynced_places(trees)?;
        if self.is_joint() {
            self.options.waiting.extend(unseen.iter().map(|it| it.path.clone()));
            self.out.holds.extend(unseen);
            return Ok(None);
        }
        let has_suspects = !self.nominations.suspects.is_empty();
        if (has_suspects || self.nominations.nested.len() + unseen.len() > 0) && self.widen() {
            return Ok(Some(Action::Rescan));
        }
        let mut review = Arc::default();
        if has_suspects && self.follows_review().await? {
            (review, self.out.follows_review) = (Arc::clone(&self.pass.review), true);
        } else if has_suspects && self.pass.may_join {
            return Ok(Some(Action::Join));
        } else if has_suspects {
            review = Arc::new(Review::postponed(self.nominations.suspects.clone()));
        }
        self.hold_nominated(trees, &review, unseen);
        self.inherit(trees).await?;
        Ok(None)
    }

    /// Returns whether the last joint plan still holds.
    async fn follows_review(&mut self) -> Result<bool, F::Error> {
        let (review, suspects) = (Arc::clone(&self.pass.review), &self.nominations.suspects);
        if self.pass.is_review_due
            || !suspects.is_subset(&review.suspects)
            || (!review.waiting.is_empty() && *suspects != review.suspects)
        {
            return Ok(false);
        }
        let mut is_open = true;
        for (drags, was_open) in [(&review.answered, false), (&review.asked, true)] {
            for drag in drags {
                let verdict = self.questions.judge(self.facts, self.pass.moves, drag).await?;
                // Only a joint plan uses the answer up.
                self.questions.block(&drag.id);
                is_open &= !was_open || verdict == Verdict::Wait;
            }
        }
        Ok(is_open)
    }

    fn hold_nominated(&mut self, trees: &Trees, review: &Review, unseen: Vec<Hold>) {
        let mut waiting = &review.waiting | &self.nominations.returned;
        self.out.is_postponed |= review.is_postponed && !self.pass.is_review_overdue
            || waiting.len() > review.waiting.len();
        if review.is_postponed {
            waiting.extend(namesakes(trees, &waiting));
        }
        // A question or a failure says most.
        let mut known = Vec::from_iter(review.holds.iter().cloned().chain(unseen));
        known.sort_by_key(|it| matches!(it.reason, Reason::Unsynced(_) | Reason::Open(_)));
        let mut explained = BTreeSet::new();
        for hold in known {
            let is_unseen = matches!(hold.reason, Reason::Unsynced(_));
            let is_covered = is_unseen && is_within(&waiting, split(&hold.path).0);
            if !is_covered && explained.insert(hold.path.clone()) {
                waiting.extend(is_unseen.then(|| hold.path.clone()));
                self.out.holds.push(hold);
            }
        }
        let others = waiting.difference(&explained).filter(|it| !is_within(&waiting, split(it).0));
        self.hold_all(others, &Reason::Move);
        for (path, to) in self.nominations.strays.clone() {
            if !is_within(&waiting, &path) {
                self.hold(&path, Reason::Name(NameProblem::Renamed(to)));
                waiting.insert(path);
            }
        }
        for (path, from) in self.nominations.nested.clone() {
            self.hold(&path, Reason::Nested(from));
            waiting.insert(path);
        }
        self.out.needs_recheck |= !waiting.is_empty() || review.may_succeed;
        self.options.waiting = waiting;
    }
}

/// Returns the new local files with the name of a waiting one that is missing. Only a joint plan
/// can tell whether that was saved in another folder, and then moved here.
fn namesakes(trees: &Trees, waiting: &BTreeSet<String>) -> Vec<String> {
    let missing = trees.missing().filter(|it| is_within(waiting, it.0));
    let names = BTreeSet::from_iter(missing.map(|it| split(it.0).1));
    let new = trees.local.keys().filter(|path| !trees.base.contains_key(*path));
    new.filter(|path| names.contains(split(path).1)).cloned().collect()
}
