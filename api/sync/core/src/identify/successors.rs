//! Notes which new files have restricted content, while the trees still show why.
//!
//! That carries restrictions, and never an identity.

use std::collections::{BTreeMap, BTreeSet};

use node_base::name_forms;
use node_base::save_names::is_backup_of;

use super::departures::{Cause, Departure};
use super::matching::{Matching, companions, is_backup_path};
use super::similarity::possible_successors;
use crate::decide::Decider;
use crate::decision::Notice;
use crate::facts::Facts;
use crate::notes::Mark;
use crate::step::Step;
use crate::tree::{Base, Remote, Trees, chain, join, split};

/// How many vanished files one decision compares with the new ones.
const VANISHED_MAX: usize = 100;

impl<F: Facts> Decider<'_, F> {
    /// Notes a departure in every synced folder, because a move may still take its inode to any.
    fn share(&mut self, departure: &Departure) {
        let departure = self.mounting.unmount(departure);
        let marks = |id: &str| Vec::from_iter(self.notes.iter().filter_map(|it| it.marks.get(id)));
        let mark = |id: &str| match marks(id).iter().all(|it| **it == Mark::Hidden) {
            true => (id.to_owned(), Mark::Hidden),
            false => (id.to_owned(), Mark::Assumed),
        };
        let restricted =
            Vec::from_iter(departure.ids().filter(|id| self.is_restricted(id)).map(mark));
        for notes in &mut self.notes {
            for (id, mark) in &restricted {
                if !notes.is_restricted(id) {
                    notes.marks.insert(id.clone(), mark.clone());
                }
            }
            if !notes.has_departure(&departure) {
                notes.add_departure(departure.clone());
            }
        }
    }

    /// Ties a departure to the path of its unsent file, whose inode a save would replace.
    pub(crate) fn note_unsent(&mut self, held: &Departure, path: &str) {
        let departure = Departure { cause: Cause::Unlinked, path: path.into(), ..held.clone() };
        if let Some((folder, _)) = self.mounting.locate_synced(path) {
            self.notes[folder].add_departure(self.mounting.unmount(&departure));
        }
    }

    /// Passes on the restricted departures whose inode is now in another synced folder: those that
    /// the trees show, and the unsent files that were noted before.
    pub(super) fn share_carried(&mut self, trees: &Trees, mut departures: Vec<Departure>) {
        let (shown, mut synced) = (departures.len(), None);
        for (folder, notes) in self.notes.iter().enumerate().filter(|_| self.is_joint()) {
            let all = notes.departures.values().map(|it| &it.departure);
            let unsent = all.filter(|it| matches!(it.cause, Cause::Superseded | Cause::Unlinked));
            for it in unsent.filter(|it| notes.was_restricted(it)) {
                // An item that another folder syncs by now has the restrictions of its place there.
                let all = trees.base.iter().map(|(path, base)| ((base.id(), base.inode()), path));
                let synced = synced.get_or_insert_with(|| BTreeMap::from_iter(all));
                let now = synced.get(&(it.base.id(), it.base.inode()));
                if now.is_some_and(|path| self.mounting.locate(path).0 != folder) {
                    continue;
                }
                let path = self.mounting.mount(folder, &it.path).into_owned();
                departures.extend((!it.path.is_empty()).then(|| Departure { path, ..it.clone() }));
            }
        }
        let local = trees.local.iter().take_while(|_| !departures.is_empty());
        let local = BTreeMap::from_iter(local.map(|(path, it)| (it.inode(), (path, it))));
        for (at, departure) in departures.iter().enumerate() {
            let Departure { base, cause, path: from, .. } = departure;
            let Some((path, now)) = local.get(&base.inode()) else { continue };
            if self.mounting.locate(path).0 == self.mounting.locate(from).0 {
                continue;
            }
            // Without birth times, a number counts only if the server has just lost its item.
            let is_lost = at < shown
                && *cause == Cause::Unlinked
                && base.is_folder() == now.is_folder()
                && !trees.base.contains_key(*path)
                && trees.local.get(from).is_none_or(|it| it.inode() != base.inode());
            let held = departure.clone().held_by(now);
            if base.inode().born != 0 {
                self.share(&held);
            } else if is_lost && base.inode().number != 0 {
                self.share(&held);
                self.note_unsent(&held, path);
            }
        }
    }

    /// Gives a new file the restrictions of one that vanished, if it has most of its content.
    ///
    /// A save may leave the old content, with the inode, under another name. So a file has also
    /// vanished if it got a backup's name, and it has for a new file at its path.
    pub(super) async fn trace_successors(
        &mut self,
        matching: &Matching<'_>,
        mut vanished: Vec<Departure>,
    ) -> Result<(), F::Error> {
        let (trees, mut replaced) = (matching.trees, BTreeMap::new());
        let here = BTreeMap::from_iter(matching.pairs().map(|(local, path)| (path, local)));
        for (local, path) in matching.pairs().filter(|(local, path)| local != path) {
            let is_backup = is_backup_of(split(local).1, split(path).1);
            let (folder, name) = split(path);
            let place = join(here.get(folder).unwrap_or(&folder), name);
            let refill = trees.local.get_key_value(&place);
            let is_refilled = refill.is_some_and(|it| matching.base_of(it.0).is_none());
            let mut ids = chain(path).filter_map(|it| trees.base.get(it)).map(Base::id);
            if (is_backup || is_refilled)
                && ids.any(|id| self.is_restricted(id))
                && self.attempts.compared.insert(trees.base[path].id().to_owned())
            {
                vanished.push(Departure::new(&trees.base, path, Cause::Superseded));
                replaced.extend((!is_backup).then_some((path, place)));
            }
        }
        if vanished.is_empty() {
            return Ok(());
        }
        let possible = possible_successors(matching, &vanished, |id| self.is_restricted(id));
        let possible = possible.filter_map(|(departure, (was, mut paths))| {
            if let Some(place) = replaced.get(&*departure.path) {
                paths.retain(|it| it == place || is_backup_path(it, place));
            }
            (!paths.is_empty()).then_some((departure, (was, paths)))
        });
        let (departures, candidates): (Vec<_>, Vec<_>) = possible.take(VANISHED_MAX).unzip();
        let found = self.facts.resembling(&candidates).await?;
        for (departure, paths) in departures.into_iter().zip(found) {
            for path in paths {
                let held = departure.clone().held_by(&trees.local[path]);
                let above = chain(split(path).0).filter_map(|it| trees.remote.get(it));
                let above = Vec::from_iter(above.map(Remote::id));
                let (from, origin) = self.mounting.locate(&departure.path);
                if departure.cause == Cause::Missing
                    && !self.notes[from].has_departure(&self.mounting.unmount(&held))
                    && held.ids().any(|id| self.is_restricted(id) && !above.contains(&id))
                {
                    let place = self.facts.place(&self.mounting.mount(from, ""));
                    let (path, origin) = (self.mounting.locate(path).1.into(), origin.into());
                    self.out.notices.push(Notice::Inherits { path, origin, place });
                }
                self.share(&held);
                self.note_unsent(&held, path);
            }
        }
        Ok(())
    }

    /// Notes the unsent backups of the restricted files that these steps take away from them.
    pub(crate) fn note_backups(&mut self, matching: &Matching<'_>, steps: &[&Step]) {
        let moved = steps.iter().filter_map(|step| match step {
            Step::MoveLocal { id, .. } if self.is_restricted(id) => Some(id.as_str()),
            _ => None,
        });
        let (trees, moved) = (matching.trees, BTreeSet::from_iter(moved));
        for local in trees.local.keys().take_while(|_| !moved.is_empty()) {
            let path = matching.base_of(local).filter(|it| moved.contains(trees.base[*it].id()));
            let Some(path) = path else { continue };
            for backup in companions(trees, local) {
                if name_forms::is_form_of(split(backup).1, split(local).1) {
                    let departure = Departure::new(&trees.base, path, Cause::Superseded);
                    self.share(&departure.held_by(&trees.local[backup]));
                }
            }
        }
    }
}
