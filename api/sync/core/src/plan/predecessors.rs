//! Finds the restricted items whose content a write has, or whose backup it is.
//!
//! A wrong answer keeps an item from its readers. So a neighbour, a namesake and a name's history
//! are no evidence.

use std::collections::{BTreeMap, BTreeSet};

use node_base::plant::{self, Bug};
use node_base::{name_forms, save_names};

use crate::identify::departures::{Cause, Departure, Stage};
use crate::identify::evidence::{Evidence, evidence};
use crate::identify::matching::is_backup_path;
use crate::tree::{Base, Inode, Local, Trees, ancestors, below, split};

/// How many items one key yields. The server combines fewer, and makes the result private beyond
/// that.
const PER_KEY_MAX: usize = 12;
/// The coarsest precision of a modification time, in nanoseconds.
const TIME_STEP: i64 = 2_000_000_000;

/// What the departures are looked up by.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Key<'a> {
    Inode(u64),
    /// The size, and the modification time in units of [`TIME_STEP`].
    Stamp(u64, i64),
    /// The server has lost the item, so what is unsent at its path is an edit of it.
    Path(&'a str),
}

/// An index of restricted departures and restricted synced files.
pub(crate) struct Lineage<'a> {
    trees: &'a Trees,
    departures: BTreeMap<Key<'a>, Vec<(&'a Departure, Stage)>>,
    /// The paths of files with restrictions of their own, by folder.
    restricted: BTreeMap<&'a str, Vec<&'a str>>,
    inodes: BTreeMap<Inode, &'a str>,
}

impl<'a> Lineage<'a> {
    /// `is_restricted` takes an id and returns whether that item has restrictions of its own.
    pub(crate) fn new(
        trees: &'a Trees,
        departures: impl Iterator<Item = (&'a Departure, Stage)>,
        is_restricted: impl Fn(&str) -> bool,
    ) -> Self {
        let inodes = trees.local.iter().map(|(path, local)| (local.inode(), path.as_str()));
        let inodes = inodes.filter(|(inode, _)| inode.number != 0).collect();
        let mut lineage =
            Self { trees, departures: BTreeMap::new(), restricted: BTreeMap::new(), inodes };
        for (departure, stage) in departures.filter(|it| it.0.ids().any(&is_restricted)) {
            for key in lineage.keys(departure, stage) {
                lineage.departures.entry(key).or_default().push((departure, stage));
            }
        }
        for (path, base) in &trees.base {
            if !base.is_folder() && is_restricted(base.id()) {
                lineage.restricted.entry(split(path).0).or_default().push(path);
            }
        }
        lineage
    }

    fn keys(
        &self,
        Departure { cause, path, base, .. }: &'a Departure,
        stage: Stage,
    ) -> Vec<Key<'a>> {
        let mut keys = vec![Key::Inode(base.inode().number)];
        let now = self.inodes.get(&base.inode()).filter(|_| base.inode().born != 0);
        let has_left = now.is_some_and(|now| now != path && !is_backup_path(now, path));
        let is_lost = *cause == Cause::Unlinked && stage != Stage::Past;
        keys.extend((is_lost && !has_left).then_some(Key::Path(path)));
        let is_here = match cause {
            Cause::Superseded => true,
            Cause::SetAside => false,
            Cause::Unlinked if self.trees.local.contains_key(path) => true,
            _ => self.inodes.contains_key(&base.inode()),
        };
        if let (Base::File(file), false) = (base, is_here) {
            keys.push(Key::Stamp(file.stamp.size, file.stamp.modified / TIME_STEP));
        }
        keys
    }

    /// Returns the departures with this key whose content `local` has.
    fn find(&self, key: Key<'a>, path: &str, local: &Local) -> Vec<Departure> {
        let is_source =
            |(Departure { cause, path: from, base, .. }, stage): &&(&Departure, Stage)| {
                match (key, evidence((from, base), (path, local))) {
                    (Key::Path(_), _) => base.is_folder() == local.is_folder(),
                    (_, Some(Evidence::Inode | Evidence::Unchanged | Evidence::Stamp)) => true,
                    (_, Some(_)) if base.is_folder() && self.has_file_of(path, base.id()) => true,
                    // The file system reuses the number of a file that is gone.
                    (_, Some(Evidence::Name)) => {
                        *stage != Stage::Past || *cause == Cause::Superseded
                    }
                    (_, Some(Evidence::Number)) => {
                        *stage != Stage::Past && *cause == Cause::Unlinked
                    }
                    (_, None) => false,
                }
            };
        let all = self.departures.get(&key).into_iter().flatten();
        all.filter(is_source).take(PER_KEY_MAX).map(|it| it.0.clone()).collect()
    }

    /// Returns whether an unchanged file of the folder `id` is below `top`.
    fn has_file_of(&self, top: &str, id: &str) -> bool {
        below(&self.trees.local, top).filter(|it| !it.1.is_folder()).any(|(path, local)| {
            let all = self.departures.get(&Key::Inode(local.inode().number)).into_iter().flatten();
            let mut own = all.map(|it| it.0).filter(|it| it.folders.iter().any(|it| it == id));
            own.any(|it| evidence((&it.path, &it.base), (path, local)) == Some(Evidence::Unchanged))
        })
    }

    fn synced(&self, path: &str) -> Departure {
        Departure::new(&self.trees.base, path, Cause::Superseded)
    }

    /// Returns the predecessors of the local entry at `path`, which is about to become a new item
    /// or, unless `is_creation`, a new version.
    pub(crate) fn of_write(&self, path: &'a str, is_creation: bool) -> Vec<Departure> {
        let (trees, (folder, name)) = (self.trees, split(path));
        let Some(local) = trees.local.get(path) else {
            return self.find(Key::Path(path), path, &Local::Folder(Inode::default()));
        };
        let documents = name_forms::documents(name);
        let is_document = |other: &&&str| {
            let other = split(other).1;
            documents.iter().any(|it| it.eq_ignore_ascii_case(other))
                && (is_creation || save_names::is_backup_of(name, other))
        };
        let siblings = self.restricted.get(folder).filter(|_| !documents.is_empty());
        let siblings = siblings.into_iter().flatten().filter(is_document);
        let mut found = Vec::from_iter(siblings.map(|at| self.synced(at)));
        let was = trees.base.get(path).map(Base::inode);
        if !is_creation && was == Some(local.inode()) {
            return found;
        }
        found.splice(..0, self.find(Key::Inode(local.inode().number), path, local));
        let mut keys = Vec::from_iter((is_creation || was.is_none()).then_some(Key::Path(path)));
        if let Local::File(file) = local {
            keys.push(Key::Stamp(file.stamp.size, file.stamp.modified / TIME_STEP));
        }
        if trees.before.get(path).is_none_or(|it| it.inode() != local.inode()) {
            found.extend(keys.into_iter().flat_map(|key| self.find(key, path, local)));
        }
        // A folder that merges into another one on the server cannot pass its restrictions on.
        for above in ancestors(path) {
            if let (Some(local), Some(remote)) = (trees.local.get(above), trees.remote.get(above))
                && trees.base.get(above).is_none_or(|base| base.id() != remote.id())
            {
                found.extend(self.find(Key::Inode(local.inode().number), above, local));
            }
        }
        found.extend(self.planted_guesses(path).filter(|_| is_creation));
        found
    }

    fn planted_guesses(&self, path: &str) -> impl Iterator<Item = Departure> {
        let (neighbours, namesakes) =
            (plant::on(Bug::GuessNeighbour), plant::on(Bug::GuessNamesake));
        let all = self.departures.values().take_while(move |_| neighbours || namesakes).flatten();
        let (mut seen, (folder, name)) = (BTreeSet::new(), split(path));
        all.map(|it| it.0)
            .filter(move |it| {
                let from = split(&it.path);
                let is_alike = neighbours && from.0 == folder || namesakes && from.1 == name;
                is_alike && it.cause == Cause::Missing && seen.insert(it.base.id())
            })
            .cloned()
    }

    /// Returns the synced temporary files that were renamed over a document, each with that
    /// document. They are about to go to the server's trash with the document's content.
    pub(crate) fn drafts(&self) -> Vec<(&'a str, Departure)> {
        let trees = self.trees;
        let draft = |(path, base): (&'a String, &Base)| {
            let document = *self.inodes.get(&base.inode())?;
            let is_synced = trees.base.get(document).is_some_and(|base| !base.is_folder());
            let is_there = trees.remote.get(path).is_some_and(|remote| remote.id() == base.id());
            (is_synced && is_there).then(|| (path.as_str(), self.synced(document)))
        };
        let is_gone =
            |(path, base): &(&String, &Base)| !base.is_folder() && !trees.local.contains_key(*path);
        trees.base.iter().filter(is_gone).filter_map(draft).collect()
    }
}
