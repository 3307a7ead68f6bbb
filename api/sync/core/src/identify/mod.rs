//! The first stage: gathers the evidence of which local entry is which synced item, and notes the
//! items that have come apart from their entries. [`matching`] weighs that evidence.

pub(crate) mod departures;
pub(crate) mod evidence;
pub(crate) mod matching;
pub(crate) mod rename_log;
pub(crate) mod renumbering;
pub(crate) mod similarity;
mod successors;

use std::collections::{BTreeMap, BTreeSet};

use self::departures::{Cause, Departure, Stage, departures};
use self::matching::{Matching, is_draft_of, possible_copies};
use crate::decide::Decider;
use crate::decision::{Correction, Restoration};
use crate::facts::Facts;
use crate::hold::questions::place_key;
use crate::notes::{DepartureRecord, SAVE_MS};
use crate::plan::arranging::Moves;
use crate::tree::{Base, BaseFile, Inode, Local, Stamp, Trees, is_within, split};

/// How many new files in one folder are considered as drafts of a deleted one.
const DRAFTS_MAX: usize = 64;
/// For how many missing files the time of their folder is kept.
const LEFT_AT_MAX: usize = 10_000;

impl<F: Facts> Decider<'_, F> {
    /// Returns the files that were just deleted, and whose names their drafts have now taken.
    pub(crate) async fn resume_saves(
        &mut self,
        trees: &Trees,
    ) -> Result<Vec<Restoration>, F::Error> {
        let is_replaced = |record: &&DepartureRecord| {
            let path = &record.departure.path;
            let local = trees.local.get(path).filter(|local| !local.is_folder());
            local.is_some_and(|local| record.drafts.contains(&local.inode()))
                && !trees.base.contains_key(path)
                && !trees.remote.contains_key(path)
        };
        let deleted = self.notes[0].recent(Cause::Missing).filter(|_| !self.is_joint());
        let interrupted =
            Vec::from_iter(deleted.filter(is_replaced).map(|it| it.departure.clone()));
        let mut restores = Vec::new();
        for Departure { path, base, .. } in interrupted {
            if self.can_restore(base.id()).await? {
                restores.push(Restoration { id: base.id().to_owned(), entry: Some((path, base)) });
            }
        }
        Ok(restores)
    }

    /// Adds to the trees what identifies items where their inodes do not.
    pub(crate) async fn gather_evidence(&mut self, trees: &mut Trees) -> Result<(), F::Error> {
        for (folder, notes) in self.notes.iter().enumerate() {
            for DepartureRecord { departure, .. } in notes.recent(Cause::SetAside) {
                let path = self.mounting.mount(folder, &departure.path).into_owned();
                trees.set_aside.insert(departure.base.id().to_owned(), path);
            }
        }
        trees.fresh = self.fresh(trees);
        // A replaced root says nothing about what the user has moved.
        if self.options.other_folder {
            trees.renamed.clear();
            return Ok(());
        }
        let left_at = self.notes.iter().flat_map(|it| BTreeMap::clone(&it.left_at)).collect();
        trees.moved_from = self.facts.moved_from(trees, &left_at);
        let (pairs, mut copies) = (possible_copies(trees, &self.options), self.saved_since(trees));
        // Once a save is recorded, only the notes know whose backup a file is.
        let records = self.notes.iter().flat_map(|it| it.recent(Cause::Superseded));
        let backups = records.take_while(|_| !pairs.is_empty()).map(|it| &it.departure.base);
        let backups = BTreeMap::from_iter(backups.map(|it| (it.inode(), it.id())));
        for (local, base) in pairs {
            let owner = backups.get(&trees.local[&local].inode());
            if owner.is_some_and(|id| *id != trees.base[&base].id()) {
                continue;
            }
            // Between folders, equal content counts only with an equal name, and not for what may
            // have been removed from a one-off copy long ago.
            let folder = self.mounting.locate(&base).0;
            let is_plausible = self.mounting.locate(&local).0 == folder
                || self.folders[folder].is_continuous && split(&local).1 == split(&base).1;
            let chunks = if is_plausible { self.facts.chunks(&base)? } else { None };
            if let Some(chunks) = chunks
                && self.facts.has_chunks(&local, chunks).await == Some(true)
            {
                copies.push((local, base));
            }
        }
        trees.copies.extend(copies);
        Ok(())
    }

    /// Returns the value for [`Trees::fresh`]. A restricted file counts too if it has replaced
    /// another restricted one.
    fn fresh(&self, trees: &Trees) -> BTreeSet<String> {
        // A draft is restricted if the one of the previous save is in the trash under its name.
        let restricted = trees.base.iter().filter(|(_, base)| self.is_restricted(base.id()));
        let at_restricted: BTreeSet<Inode> =
            restricted.filter_map(|(path, _)| Some(trees.local.get(path)?.inode())).collect();
        let is_fresh = |(_, base): &(&String, &Base)| {
            self.pass.now_ms - base.inode().born / 1_000_000 < SAVE_MS
                && (!self.is_restricted(base.id()) || at_restricted.contains(&base.inode()))
        };
        trees.missing().filter(is_fresh).map(|(path, _)| path.clone()).collect()
    }

    /// Lets a dragged file keep its identity if it is saved while its question is open. As a new
    /// file, it would be uploaded unasked.
    fn saved_since(&self, trees: &Trees) -> Vec<(String, String)> {
        let missing = BTreeMap::from_iter(trees.missing().map(|(path, base)| (base.id(), path)));
        let records = if missing.is_empty() { Vec::new() } else { self.facts.questions() };
        let places = BTreeMap::from_iter(records.iter().flat_map(|it| &it.places));
        let pair = |path: &String| {
            let id = places.get(&place_key(&self.facts.place(path)))?;
            Some((path.clone(), (*missing.get(id.as_str())?).clone()))
        };
        trees.local.keys().take_while(|_| !places.is_empty()).filter_map(pair).collect()
    }

    /// Notes the departures that the trees show, before any step changes the base.
    pub(crate) async fn note_departures(
        &mut self,
        matching: &Matching<'_>,
    ) -> Result<(), F::Error> {
        if self.pass.is_first_slice {
            self.notes.iter_mut().for_each(crate::Notes::begin_pass);
        }
        let (mut vanished, mut carried, mut recent) = (Vec::new(), Vec::new(), None);
        let moved = BTreeSet::from_iter(matching.pairs().filter(|it| it.0 != it.1).map(|it| it.1));
        for mut departure in departures(matching) {
            // Only a joint plan knows which item the file at a waiting path is.
            if !self.is_joint()
                && departure.base.inode() != matching.trees.base[&departure.path].inode()
                && is_within(&self.options.waiting, &departure.path)
            {
                continue;
            }
            // An item does not get the restrictions of a place that its folder entered without it.
            if let Some(first) = self.notes.iter().find_map(|it| it.missed_before(&departure))
                && !first.ids().any(|id| self.is_restricted(id))
            {
                departure.folders.clone_from(&first.folders);
            }
            let own = self.mounting.unmount(&departure);
            let folder = self.mounting.locate_synced(&departure.path).map(|it| it.0);
            // What takes the path of a lost item that the user has moved is no edit of it.
            let has_left = own.cause == Cause::Unlinked && moved.contains(departure.path.as_str());
            let folder = folder.filter(|at| self.notes[*at].see(&own) || has_left);
            let is_missing = departure.cause == Cause::Missing;
            let is_restricted = own.ids().any(|id| self.is_restricted(id));
            carried.extend((is_restricted && self.is_joint()).then(|| departure.clone()));
            // A folder's own pass has not seen the new files of the others.
            let is_due = is_restricted
                && is_missing
                && match self.is_joint() {
                    true => self.attempts.compared.insert(own.base.id().to_owned()),
                    false => folder.is_some(),
                };
            vanished.extend(is_due.then(|| departure.clone()));
            let Some(folder) = folder else { continue };
            let (mut drafts, mut chunks) = (Vec::new(), None);
            if is_missing && !own.base.is_folder() && self.is_on_server(folder, own.base.id())? {
                let (parent, name) = split(&departure.path);
                let beside = recent.get_or_insert_with(|| self.recent_files()).get(parent);
                let beside = beside.into_iter().flatten().take(DRAFTS_MAX);
                drafts.extend(beside.filter(|it| is_draft_of(&it.0, name)).map(|it| it.1));
                chunks = if is_restricted { self.facts.chunks(&departure.path)? } else { None };
            }
            // If the user has removed it too, that is a departure of its own.
            let stage = match own.cause {
                _ if has_left => Stage::Past,
                Cause::Unlinked => Stage::Lingering,
                _ => Stage::New,
            };
            self.notes[folder].record(own, stage, drafts, chunks.unwrap_or_default());
        }
        self.share_carried(matching.trees, carried);
        Box::pin(self.trace_successors(matching, vanished)).await?;
        for folder in 0..self.notes.len() {
            self.find_unsent(folder, matching.trees).await;
        }
        Ok(())
    }

    /// Returns the names and inodes of the entries that were created just now, by folder.
    fn recent_files(&self) -> BTreeMap<String, Vec<(String, Inode)>> {
        let mut found: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (path, inode) in self.facts.born_since(self.pass.now_ms - SAVE_MS) {
            let (folder, name) = split(&path);
            found.entry(folder.to_owned()).or_default().push((name.to_owned(), inode));
        }
        found
    }

    /// Looks at the new entries that have the path of a departure. One whose item the server has
    /// lost keeps that departure current. One with the content of a deleted file has come back.
    async fn find_unsent(&mut self, folder: usize, trees: &Trees) {
        let (notes, mut lost, mut returns) = (&self.notes[folder], Vec::new(), Vec::new());
        for DepartureRecord { departure, stage, chunks, .. } in notes.departures.values() {
            let path = self.mounting.mount(folder, &departure.path);
            let now = trees.local.get(&*path).filter(|_| !trees.base.contains_key(&*path));
            let Some(now) = now else { continue };
            if departure.cause == Cause::Unlinked && *stage != Stage::Past {
                lost.push(departure.clone());
            }
            let held = departure.clone().held_by(now);
            if let (Base::File(was), Local::File(now)) = (&departure.base, now)
                && was.stamp.size == now.stamp.size
                && chunks.iter().any(|it| it.size > 0)
                && !notes.has_departure(&held)
            {
                returns.push((path.into_owned(), chunks.clone(), held));
            }
        }
        for departure in lost {
            self.notes[folder].see(&departure);
        }
        for (path, chunks, held) in returns {
            if self.facts.has_chunks(&path, chunks).await == Some(true) {
                self.notes[folder].add_departure(held);
            }
        }
    }

    /// Ties the base entries of saved files to their new inodes, where a move could destroy the
    /// evidence: the file has moved, or its backup would take its place. The `unseen` items may be
    /// outside the trees, so a file in their place proves no save.
    pub(crate) fn bind(
        &mut self,
        matching: &Matching<'_>,
        moves: &Moves,
        unseen: &BTreeSet<String>,
    ) {
        let (trees, frozen, mut inodes) = (matching.trees, moves.frozen(), None);
        for (local, path) in matching.pairs() {
            let (Base::File(was), Local::File(now)) = (&trees.base[path], &trees.local[local])
            else {
                continue;
            };
            let is_waiting = self.is_joint() || is_within(frozen, path);
            if now.stamp.inode == was.stamp.inode
                || !is_waiting && moves.is_empty()
                || is_within(unseen, path)
                || is_within(unseen, local)
            {
                continue;
            }
            let (here, former) = inodes.get_or_insert_with(|| {
                let records = self.notes.iter().flat_map(|it| it.departures.values());
                let former = records.map(|it| (it.departure.base.inode(), it.departure.base.id()));
                let here = BTreeSet::from_iter(trees.local.values().map(Local::inode));
                (here, BTreeMap::from_iter(former))
            });
            // An inode that comes from another item must stay new, so that its upload is traced.
            let is_own = former.get(&now.stamp.inode).is_none_or(|id| *id == was.id);
            let is_secret = !is_own && self.is_restricted(former[&now.stamp.inode]);
            if (local != path && is_waiting && !is_secret
                || is_own && (local != path || here.contains(&was.stamp.inode)))
                && let Some((folder, path)) = self.mounting.locate_synced(path)
            {
                // The later time keeps it from passing for unchanged.
                let is_same_time = was.stamp.modified == now.stamp.modified;
                let modified = was.stamp.modified.wrapping_add(is_same_time.into());
                let stamp = Stamp { inode: now.stamp.inode, modified, ..was.stamp };
                let (path, base) = (path.to_owned(), Base::File(BaseFile { stamp, ..was.clone() }));
                self.out.corrections.push((folder, Correction::Bind { path, base }));
            }
        }
        if !self.is_joint() {
            self.keep_folder_times(trees, frozen);
        }
    }

    /// Only the time of the folder that it has left identifies a file that was saved before its
    /// move, and syncing the folder's other items overwrites that.
    fn keep_folder_times(&mut self, trees: &Trees, frozen: &BTreeSet<String>) {
        let stored = &mut self.notes[0].left_at;
        if stored.is_empty() && frozen.is_empty() {
            return;
        }
        let times = self.facts.folder_times(trees);
        let entries = trees.missing().filter(|it| !it.1.is_folder()).filter_map(|(path, base)| {
            let now = || times.get(split(path).0).filter(|_| is_within(frozen, path));
            Some((base.id().to_owned(), *stored.get(base.id()).or_else(now)?))
        });
        // One slice does not show which files are still missing.
        let mut kept = if self.pass.is_partial { BTreeMap::clone(stored) } else { BTreeMap::new() };
        kept.extend(entries.take(LEFT_AT_MAX.saturating_sub(kept.len())));
        stored.replace(kept);
    }
}
