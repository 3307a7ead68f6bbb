//! Holds the moves that a synced folder cannot take part in, and says what a joint plan leaves.

use std::collections::BTreeSet;

use super::moves::MoveHolds;
use super::siblings::Review;
use super::{Hold, Reason, Unsynced};
use crate::decide::Decider;
use crate::facts::Facts;
use crate::identify::matching::Matching;
use crate::options::Choice;
use crate::plan::crossings::{BaseMove, Crossing};
use crate::plan::moves::frozen;
use crate::tree::{Base, Trees, changed_locally, has_below, is_within, split};

impl MoveHolds {
    fn changed(&mut self, trees: &Trees) -> &BTreeSet<String> {
        let find = || changed_locally(trees).into_iter().map(String::from).collect();
        self.changed.get_or_insert_with(find)
    }
}

impl<F: Facts> Decider<'_, F> {
    /// Returns whether no process is about to sync the folder that has a path.
    pub(super) fn is_dormant(&self, path: &str) -> bool {
        let folder = self.mounting.locate(path).0;
        folder != 0 && !self.folders[folder].is_continuous
    }

    /// Returns whether a crossing is not made.
    pub(super) fn hold_crossing(
        &mut self,
        trees: &Trees,
        crossing: &Crossing,
        frozen: &BTreeSet<String>,
        holds: &mut MoveHolds,
    ) -> bool {
        let (id, base) = (&crossing.item.id, crossing.paths.last().map_or("", String::as_str));
        let folder = self.mounting.locate(base).0;
        // A folder from an excluded or stopped place takes along only the entries of what is in it.
        // An item that was taken out of it still needs its own.
        let drops_waiting = crossing.base_move.as_ref().is_some_and(|BaseMove { from, .. }| {
            (self.mounting.locate_synced(from).is_none() || self.is_dormant(from))
                && has_below(frozen, from)
        });
        match crossing.step.as_ref().map(|it| it.0.path()) {
            _ if drops_waiting => {}
            // Only an unsynced folder's own sync may publish to its share, or take on changes.
            Some(to)
                if self.is_dormant(to)
                    && self.mounting.locate(to).0 != folder
                    && !self.attempts.is_undone(id) =>
            {
                if holds.changed(trees).contains(base) {
                    self.options.waiting.insert(base.to_owned());
                    let place = self.facts.place(split(to).0);
                    self.hold(base, Reason::Unsynced(Unsynced::Folder(place)));
                    return true;
                }
                holds.dropped.insert(id.clone());
            }
            // The server no longer has the item, and the user takes it from an old copy.
            None if crossing.paths.len() == 2 && !self.folders[folder].is_continuous => {
                self.attempts.copy_instead(id);
            }
            _ => return false,
        }
        self.options.choose(id, Choice::Wait);
        true
    }

    /// Returns what the first folder has to leave alone once no crossing is left.
    pub(crate) fn review(&mut self, matching: &Matching<'_>, mut holds: MoveHolds) -> Review {
        let (trees, options, dropped) = (matching.trees, &self.options, holds.dropped.clone());
        let is_waiting = |id: &&str| !dropped.contains(*id) && !self.attempts.copied.contains(*id);
        let mut ids = BTreeSet::from_iter(options.stuck().filter(is_waiting));
        if !dropped.is_empty() {
            // Unless they wait, the changed items that depend on those count as deleted.
            let paths = frozen(matching, dropped.iter().map(String::as_str), &options.waiting);
            let changed = paths.intersection(holds.changed(trees));
            ids.extend(
                changed
                    .filter_map(|it| trees.base.get(it))
                    .map(Base::id)
                    .filter(|it| !it.is_empty()),
            );
        }
        let waits_for_others = ids.len() > holds.asked.len() || !options.waiting.is_empty();
        let own = |path: &str| Some(path.strip_prefix("0/")?.to_owned());
        let strays = &self.nominations.strays;
        let mut waiting = frozen(matching, ids.into_iter(), &options.waiting);
        // The folder holds these by itself, and says where they are.
        waiting.retain(|it| {
            !options.waiting.contains(it) || own(it).is_none_or(|it| !strays.contains_key(&it))
        });
        let waiting = BTreeSet::from_iter(waiting.iter().filter_map(|path| own(path)));
        let answered = self.attempts.answered.values();
        let answered = answered
            .filter(|it| is_within(&waiting, &it.path) || self.attempts.copied.contains(&it.id));
        let explained = |it: &Hold| Some(Hold { path: own(&it.path)?, reason: it.reason.clone() });
        Review {
            suspects: self.nominations.suspects.clone(),
            holds: self.out.holds.iter().filter_map(explained).collect(),
            answered: answered.cloned().collect(),
            asked: holds.asked,
            may_succeed: waits_for_others && !waiting.is_empty()
                || strays.keys().any(|path| !is_within(&waiting, path)),
            waiting,
            ..Review::default()
        }
    }
}
