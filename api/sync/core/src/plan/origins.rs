//! Decides where each write comes from: which restrictions it needs that its place on the server
//! does not give, and which item it is the conflict copy of.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use super::predecessors::Lineage;
use crate::decide::Decider;
use crate::decision::Notice;
use crate::facts::{Facts, SourceRestrictions};
use crate::identify::departures::Departure;
use crate::notes::{Mark, Notes};
use crate::snapshot::Arrival;
use crate::step::Step;
use crate::tree::{Base, Local, Remote, RemoteFile, Trees, chain, is_within, join, rebased, split};

/// A restricted item that a write comes from.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Origin {
    /// The ids to declare, until the server knows one as restricted: the item, then the folder
    /// that restricted it. If none is left, the result is private.
    pub ids: Vec<String>,
    /// The version that the content is based on.
    version_id: Option<String>,
    /// It only went out of sight, so the server may know that it is not restricted.
    pub may_be_open: bool,
    /// It is in the trash, and has no known restrictions. The write need not wait for the server.
    pub is_optional: bool,
}

/// Origins by the path on the server that they restrict.
pub type Declarations = BTreeMap<String, Vec<Origin>>;

/// The item on the server that kept the name which a conflict copy wanted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Original {
    pub name: String,
    /// `None` for a folder.
    pub file: Option<RemoteFile>,
    /// The version that the local edit was made from, if it is known and not the current one.
    pub base_version_id: Option<String>,
}

/// An upload or a new folder that is not listed here gets the permissions of its place.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Origins {
    /// For uploads and new folders.
    pub writes: Declarations,
    /// For files on the server that are about to be deleted.
    pub existing: Declarations,
    /// By the path of the conflict copy.
    pub conflicts: BTreeMap<String, Original>,
}

impl<F: Facts> Decider<'_, F> {
    /// Returns the origins of what the steps write in one synced folder, by the paths in it.
    /// Drafts are looked for only in a pass that `deletes`.
    pub(crate) fn origins(
        &mut self,
        folder: usize,
        trees: &Trees,
        steps: &[Step],
        deletes: bool,
    ) -> Origins {
        let mut origins = Origins::default();
        if !steps.is_empty() && !self.notes[folder].marks.is_empty() {
            origins = self.restricted_origins(folder, trees, steps, deletes);
        }
        let (notes, mut new_folders) = (&mut self.notes[folder], BTreeSet::new());
        for step in steps {
            match step {
                Step::KeepBeside { from, to } | Step::MoveLocal { wanted: Some(from), to, .. } => {
                    notes.add_conflict(from, to);
                }
                Step::MoveLocal { from, to, .. } => notes.follow_conflict(from, to),
                Step::MakeRemoteFolder { path } => new_folders.extend([path.as_str()]),
                _ => {}
            }
        }
        for path in steps.iter().filter(|step| step.sends_new_item()).map(Step::path) {
            // The server knows the last restrictions of what is in its trash. It also merges a
            // restored folder with the one that was declared to replace it.
            let former = trees.base.get(path).map(Base::id);
            if let Some(id) = former.filter(|id| self.attempts.trashed.contains(*id)) {
                let known = origins.writes.entry(path.to_owned()).or_default();
                if known.iter().all(|origin| !origin.is_item(id)) {
                    let ids = vec![id.to_owned()];
                    known.push(Origin { ids, is_optional: true, ..Origin::default() });
                }
            }
            if let Some(name) = notes.original_of(path).filter(|_| !new_folders.contains(path)) {
                origins.add_conflict(trees, path, name, &new_folders);
            }
        }
        let own = |(path, it): (String, _)| (self.mounting.locate(&path).1.to_owned(), it);
        Origins { writes: origins.writes.into_iter().map(own).collect(), ..origins }
    }

    fn restricted_origins(
        &mut self,
        folder: usize,
        trees: &Trees,
        steps: &[Step],
        deletes: bool,
    ) -> Origins {
        let (notes, mut found) = (&self.notes[folder], Origins::default());
        let root = self.folders[folder].folder_id.as_deref();
        let mut cover = Cover { notes, trees, root, carried: BTreeMap::new() };
        let mounted = Vec::from_iter(notes.departures.values().map(|it| {
            match self.mounting.mount(folder, &it.departure.path) {
                Cow::Borrowed(_) => (Cow::Borrowed(&it.departure), it.stage),
                Cow::Owned(path) => {
                    (Cow::Owned(Departure { path, ..it.departure.clone() }), it.stage)
                }
            }
        }));
        let departures = mounted.iter().map(|(departure, stage)| (&**departure, *stage));
        let lineage = Lineage::new(trees, departures, |id| notes.is_restricted(id));
        let (mut traced, mut unsent, mut aside) = (Vec::new(), Vec::new(), BTreeMap::new());
        for step in steps {
            let (path, own) = match step {
                Step::KeepBeside { from, to } => {
                    aside.insert(to.clone(), Some(from.clone()));
                    continue;
                }
                Step::Upload { path, replaces, .. } => (path, replaces.as_ref().map(|it| &*it.id)),
                Step::MakeRemoteFolder { path } => (path, None),
                _ => continue,
            };
            let local = rebased(&aside, path).and_then(|at| trees.local.get_key_value(&at));
            let mut sources = lineage.of_write(local.map_or(path, |(at, _)| at), own.is_none());
            let origins = cover.origins(path, own, &mut sources);
            // This write may fail, and the next round lacks the evidence of this one.
            if let Some((_, local)) = local {
                let held = sources.iter().filter(|_| own.is_none() && !local.is_folder());
                unsent.extend(held.map(|it| (it.clone().held_by(local), path)));
                sources.retain(|it| it.base.inode() != local.inode());
                traced.extend(sources.iter().map(|it| self.mounting.unmount(it).held_by(local)));
            }
            found.writes.extend((!origins.is_empty()).then(|| (path.clone(), origins)));
        }
        for (path, document) in if deletes { lineage.drafts() } else { Vec::new() } {
            let origins = cover.origins(path, Some(trees.remote[path].id()), &mut vec![document]);
            found.existing.extend((!origins.is_empty()).then(|| (path.to_owned(), origins)));
        }
        traced.into_iter().for_each(|departure| self.notes[folder].add_departure(departure));
        unsent.iter().for_each(|(held, path)| self.note_unsent(held, path));
        found
    }

    /// Notes the restricted items of other synced folders that uploads may come from.
    pub(crate) async fn inherit(&mut self, trees: &Trees) -> Result<(), F::Error> {
        let mut arrivals = std::mem::take(&mut self.nominations.arrivals);
        let base = trees.base.iter().take_while(|_| !arrivals.is_empty());
        // One that is missing may have left its folder before that arrived here.
        let present = base.filter(|(path, _)| trees.local.contains_key(*path));
        let synced = BTreeSet::from_iter(present.map(|it| it.1.id()));
        arrivals.retain(|Arrival { path, has_inode, from, .. }| {
            let id = from.base.id();
            // A copy of an item that is synced here comes from nowhere.
            (*has_inode || !synced.contains(id))
                && !is_within(&self.options.waiting, path)
                && (trees.remote.get(path).is_none_or(|it| it.id() != id)
                    || may_conflict(trees, path, &from.base))
        });
        let (mut sources, mut reported) = (BTreeMap::new(), BTreeSet::new());
        for Arrival { path, mut from, source, place, .. } in arrivals {
            if !sources.contains_key(&source) {
                sources.insert(source.clone(), self.facts.source_restrictions(&source).await?);
            }
            let (SourceRestrictions { restricted, above }, notes) =
                (&sources[&source], &mut self.notes[0]);
            from.folders.splice(..0, above.iter().rev().cloned());
            from.ids()
                .filter(|id| restricted.contains(*id))
                .for_each(|it| notes.assume_restricted(it));
            let is_known = |id: &str| notes.marks.get(id).is_some_and(|it| *it != Mark::Hidden);
            if from.ids().any(is_known) {
                let origin = from.path.clone();
                notes.add_departure(from.held_by(&trees.local[&path]));
                if !is_within(&reported, &path) {
                    reported.insert(path.clone());
                    self.out.notices.push(Notice::Inherits { path, origin, place });
                }
            }
        }
        Ok(())
    }
}

/// Returns whether a file that both sides moved to `path` has changed on either since another
/// folder synced it. The local one may then become a conflict copy, which is a new item.
fn may_conflict(trees: &Trees, path: &str, was: &Base) -> bool {
    let (Base::File(was), Some(Local::File(now))) = (was, trees.local.get(path)) else {
        return false;
    };
    let is_current =
        matches!(trees.remote.get(path), Some(Remote::File(it)) if it.version_id == was.version_id);
    let is_unchanged = (was.stamp.size, was.stamp.modified) == (now.stamp.size, now.stamp.modified);
    !(is_current && is_unchanged) && trees.base.get(path).is_none_or(|it| it.id() != was.id)
}

impl Origin {
    fn is_item(&self, id: &str) -> bool {
        self.ids.first().is_some_and(|first| first == id)
    }
}

impl Origins {
    /// Lets the server record the conflict between the file at `copy` and the item called `name`.
    fn add_conflict(&mut self, trees: &Trees, copy: &str, name: &str, new: &BTreeSet<&str>) {
        let path = join(split(copy).0, name);
        let origins = self.writes.get(copy).map_or(&[][..], Vec::as_slice);
        let remote = trees.remote.get(&path).filter(|_| !new.contains(path.as_str()));
        // The server chooses the name of a copy, so a declaration of other origins would miss it.
        if remote.is_none() && !new.contains(path.as_str())
            || !origins.iter().all(|origin| remote.is_some_and(|it| origin.is_item(it.id())))
        {
            return;
        }
        let mut original = Original { name: name.to_owned(), file: None, base_version_id: None };
        if let Some(Remote::File(file)) = remote {
            let synced = match trees.base.get(&path) {
                Some(Base::File(base)) if base.id == file.id => Some(&base.version_id),
                _ => None,
            };
            // After a restore, the server may not know the recorded version.
            let recorded = origins.iter().filter_map(|it| synced.and(it.version_id.as_ref()));
            original.base_version_id =
                synced.into_iter().chain(recorded).find(|id| **id != file.version_id).cloned();
            original.file = Some(file.clone());
        }
        // The server gives the copy of a conflicting edit the permissions of its original.
        if original.base_version_id.is_some() {
            self.writes.remove(copy);
        } else if origins.iter().any(|it| it.ids.len() > 1) {
            // The original may have left the folder that restricted it.
            return;
        }
        self.conflicts.insert(copy.to_owned(), original);
    }
}

/// Tracks which restrictions reach a path without a declaration.
struct Cover<'a> {
    notes: &'a Notes,
    trees: &'a Trees,
    root: Option<&'a str>,
    /// The ids whose restrictions each path gets in this pass.
    carried: BTreeMap<String, BTreeSet<String>>,
}

impl Cover<'_> {
    /// Returns what to declare for `path`, and keeps only those predecessors. `own` is the id of
    /// the file that is written, if it exists.
    fn origins(
        &mut self,
        path: &str,
        own: Option<&str>,
        predecessors: &mut Vec<Departure>,
    ) -> Vec<Origin> {
        let (notes, folders) = (self.notes, Vec::from_iter(chain(split(path).0)));
        let above = folders.iter().filter_map(|at| self.trees.remote.get(*at).map(Remote::id));
        let place: Vec<&str> = above.chain(own).chain(self.root).collect();
        let is_carried = |id: &str| {
            folders.iter().any(|at| self.carried.get(*at).is_some_and(|ids| ids.contains(id)))
        };
        let lost = place.iter().filter(|id| notes.is_lost(id) && !is_carried(id));
        let mut taken: BTreeSet<String> = lost.map(|id| (*id).to_owned()).collect();
        let mut origins = Vec::from_iter((!taken.is_empty()).then(Origin::default));
        predecessors.retain(|departure| {
            let sources = departure.ids().filter(|id| notes.is_restricted(id));
            let is_new = |id: &&str| !place.contains(id) && !is_carried(id) && !taken.contains(*id);
            let sources: Vec<String> = sources.filter(is_new).map(str::to_owned).collect();
            let Some(nearest) = sources.first() else { return false };
            let mut ids = vec![departure.base.id().to_owned(), nearest.clone()];
            ids.dedup();
            ids.retain(|_| !sources.iter().any(|id| notes.is_lost(id)));
            let version_id = match &departure.base {
                Base::File(file) => Some(file.version_id.clone()),
                Base::Folder { .. } => None,
            };
            let may_be_open = sources.iter().all(|id| notes.marks.get(id) == Some(&Mark::Hidden));
            origins.push(Origin { ids, version_id, may_be_open, is_optional: false });
            taken.extend(sources);
            true
        });
        if !taken.is_empty() {
            self.carried.insert(path.to_owned(), taken);
        }
        origins
    }
}
