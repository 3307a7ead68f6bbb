//! Lets the items that the user took out of a folder outlast a colleague's deletion of that folder.
//!
//! A restore would show them in the share's root first. So they become new items, with the last
//! restrictions of the old ones.

use std::collections::BTreeSet;

use crate::decide::Decider;
use crate::decision::Correction;
use crate::facts::Facts;
use crate::identify::departures::{Cause, Departure};
use crate::identify::matching::Matching;
use crate::notes::Mark;
use crate::tree::{Trees, below, chain, is_within, split};

impl<F: Facts> Decider<'_, F> {
    /// Returns whether there are any, so that the trees are outdated.
    pub(crate) async fn keep_rescued(&mut self, matching: &Matching<'_>) -> Result<bool, F::Error> {
        let (trees, mut there, mut kept) = (matching.trees, None, BTreeSet::new());
        for (local, top) in matching.pairs() {
            let (from, to) = (split(top).0, split(local).0);
            // A folder's entry has no inode once the folder was created again on the server.
            let Some(folder) = trees.base.get(from).filter(|it| it.inode().number != 0) else {
                continue;
            };
            if matching.base_of(to) == Some(from)
                || is_within(&kept, top)
                || is_within(&self.options.waiting, local)
            {
                continue;
            }
            let there = there.get_or_insert_with(|| trees.remote_paths());
            let is_there = |path: &str| there.contains_key(trees.base[path].id());
            let nearest = chain(to).filter_map(|it| matching.base_of(it)).last();
            if is_there(from) || is_there(top) || !nearest.is_none_or(is_there) {
                continue;
            }
            if self.is_in_trash(folder.id()).await?
                && self.is_in_trash(trees.base[top].id()).await?
                && self.rescue(trees, top, local)?
            {
                kept.insert(top.to_owned());
            }
        }
        Ok(!kept.is_empty())
    }

    async fn is_in_trash(&mut self, id: &str) -> Result<bool, F::Error> {
        Ok(!id.is_empty() && self.look_up_former(id).await? && self.attempts.trashed.contains(id))
    }

    /// Returns false if a colleague has taken one of the items below `top` to another place.
    fn rescue(&mut self, trees: &Trees, top: &str, local: &str) -> Result<bool, F::Error> {
        let ends = self.mounting.locate_synced(top).zip(self.mounting.locate_synced(local));
        let Some(((from, own), (to, _))) = ends else { return Ok(false) };
        for (_, base) in below(&trees.base, top) {
            for folder in 0..self.folders.len() {
                if base.id().is_empty() || self.is_on_server(folder, base.id())? {
                    return Ok(false);
                }
            }
        }
        for (path, base) in below(&trees.base, top) {
            let mut departure = Departure::new(&trees.base, path, Cause::Unlinked);
            departure.path = format!("{local}{}", &path[top.len()..]);
            for id in departure.ids() {
                if self.notes[from].is_restricted(id) && !self.notes[to].is_restricted(id) {
                    self.notes[to].assume_restricted(id);
                }
            }
            // The server knows whether it was restricted in the end.
            if !self.notes[to].is_restricted(base.id()) {
                self.notes[to].marks.insert(base.id().to_owned(), Mark::Hidden);
            }
            self.notes[to].add_departure(self.mounting.unmount(&departure));
        }
        self.out.corrections.push((from, Correction::Forget { path: own.to_owned() }));
        Ok(true)
    }
}
