//! The server's ignore files decide what else is synced, so nothing is sent before they arrive.

use std::collections::BTreeSet;

use super::{Reason, Steps};
use crate::decide::Decider;
use crate::facts::Facts;
use crate::names::IGNORE_FILE;
use crate::step::Step;
use crate::tree::{chain, has_below, split};

impl Steps {
    /// Leaves only the steps that fetch the root's ignore file, or else those of the folders from
    /// which the steps upload. Returns whether there are any.
    pub(crate) fn fetch_patterns_first(&mut self) -> bool {
        let fetched = self
            .paths(|it| matches!(it, Step::Download { path, .. } if split(path).1 == IGNORE_FILE));
        let mut awaited = BTreeSet::from_iter(fetched.get(IGNORE_FILE).map(String::as_str));
        if awaited.is_empty() && !fetched.is_empty() {
            let uploads = self.paths(|step| matches!(step, Step::Upload { .. }));
            let needed = fetched.iter().filter(|path| has_below(&uploads, split(path).0));
            awaited.extend(needed.flat_map(|path| chain(path)));
        }
        self.take_out(|step| !awaited.is_empty() && !awaited.contains(step.subject()));
        !awaited.is_empty()
    }
}

impl<F: Facts> Decider<'_, F> {
    /// Holds the new items below an ignore file that has not arrived.
    pub(crate) fn hold_for_patterns(&mut self, steps: &mut Steps) -> Result<(), F::Error> {
        let new =
            Vec::from_iter(steps.kept.iter().filter(|it| it.sends_new_item()).map(Step::path));
        if new.is_empty() {
            return Ok(());
        }
        let parents = BTreeSet::from_iter(new.iter().map(|&path| split(path).0));
        let folders = BTreeSet::from_iter(parents.into_iter().flat_map(chain).chain([""]));
        let adopted = steps.kept.iter().chain(&steps.withheld).filter(|it| {
            matches!(it, Step::Adopt { .. } | Step::MarkLocal { .. } | Step::MarkRemote { .. })
        });
        let unread =
            self.facts.unread_ignore_files(&folders, &adopted.map(Step::path).collect())?;
        let mut waiting = BTreeSet::new();
        for path in new.into_iter().take_while(|_| !unread.is_empty()) {
            let folder = split(path).0;
            let Some(file) = chain(folder).chain([""]).find_map(|it| unread.get(it)) else {
                continue;
            };
            if !waiting.contains(folder) {
                self.hold(path, Reason::IgnoreFile(file.clone()));
            }
            waiting.insert(path.to_owned());
        }
        steps.withhold(&waiting);
        Ok(())
    }
}
