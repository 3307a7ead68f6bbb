//! Finds the restricted items that new content may come from.
//!
//! A wrong guess keeps an item from its readers, so being in the same folder is no evidence.

use std::collections::{BTreeMap, BTreeSet};

use node_base::save_names::{is_backup_of, is_derived_from, is_temporary, originals};

use crate::departures::{Cause, Departure, Stage};
use crate::identity::{Matching, are_related, is_backup_path};
use crate::options::Options;
use crate::step::Step;
use crate::tree::{Base, Inode, Local, Trees, ancestors, join, split};

/// How many differently restricted items one clue yields. The server combines fewer, and makes the
/// result private beyond that.
const PER_CLUE_MAX: usize = 12;

/// An item whose restrictions a write must keep.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Predecessor {
    pub departure: Departure,
    /// The only evidence is its name or path, or its size and time.
    pub is_guess: bool,
}

/// What a local entry can have in common with a departure.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Clue<'a> {
    Inode(u64),
    /// Size and modification time in nanoseconds, which a move to another file system keeps.
    Stamp(u64, i64),
    Path(&'a str),
    Name(&'a str),
}

/// An index of restricted departures and restricted synced files.
pub struct Lineage<'a> {
    trees: &'a Trees,
    /// By clue and whether they are folders.
    departures: BTreeMap<(Clue<'a>, bool), Vec<&'a Departure>>,
    /// The paths of files with restrictions of their own, by folder.
    restricted: BTreeMap<&'a str, Vec<&'a str>>,
    inodes: BTreeMap<Inode, &'a str>,
}

impl<'a> Lineage<'a> {
    /// `is_restricted` takes an id and returns whether that item has restrictions of its own.
    pub fn new(
        trees: &'a Trees,
        departures: impl Iterator<Item = (&'a Departure, Stage)>,
        is_restricted: impl Fn(&str) -> bool,
    ) -> Self {
        let inodes = trees.local.iter().map(|(path, local)| (local.inode(), path.as_str()));
        let inodes = inodes.filter(|(inode, _)| inode.number != 0).collect();
        let mut lineage =
            Self { trees, departures: BTreeMap::new(), restricted: BTreeMap::new(), inodes };
        let mut seen = BTreeSet::new();
        for (departure, stage) in departures {
            let Some(source) = departure.ids().find(|id| is_restricted(id)) else { continue };
            for clue in lineage.clues(departure, stage) {
                let key = (clue, departure.base.is_folder());
                if matches!(clue, Clue::Inode(_)) || seen.insert((key, source)) {
                    lineage.departures.entry(key).or_default().push(departure);
                }
            }
        }
        for (path, base) in &trees.base {
            if !base.is_folder() && is_restricted(base.id()) {
                lineage.restricted.entry(split(path).0).or_default().push(path);
            }
        }
        lineage
    }

    fn clues(&self, departure: &'a Departure, stage: Stage) -> Vec<Clue<'a>> {
        let Departure { cause, path, base, .. } = departure;
        let mut clues = vec![Clue::Inode(base.inode().number)];
        if *cause == Cause::Superseded {
            return clues;
        }
        clues.push(Clue::Path(path));
        let is_found = match cause {
            Cause::SetAside => false,
            Cause::Unlinked if self.trees.local.contains_key(path) => true,
            _ => self.inodes.contains_key(&base.inode()),
        };
        if let (Base::File(file), false) = (base, is_found) {
            clues.extend(stamp_clue(file.stamp.size, file.stamp.modified));
        }
        let (folder, name) = split(path);
        let is_here = |name: &String| self.trees.local.contains_key(&join(folder, name));
        let is_leftover = || is_temporary(name) || originals(name).iter().any(is_here);
        if departure.is_traced_by_name(stage) && !is_found && !is_leftover() {
            clues.push(Clue::Name(name));
        }
        clues
    }

    fn find(&self, clue: Clue<'a>, local: &Local) -> impl Iterator<Item = Predecessor> {
        let (is_guess, inode) = (!matches!(clue, Clue::Inode(_)), local.inode());
        let all = self.departures.get(&(clue, local.is_folder())).into_iter().flatten();
        all.filter(move |departure| is_guess || departure.base.inode().may_be(inode))
            .take(PER_CLUE_MAX)
            .map(move |departure| Predecessor { departure: (*departure).clone(), is_guess })
    }

    fn synced(&self, path: &str) -> Predecessor {
        let departure = Departure::new(&self.trees.base, path, Cause::Superseded);
        Predecessor { departure, is_guess: false }
    }

    /// Returns the predecessors of the local entry at `path`, which is about to become a new item
    /// or, unless `is_creation`, a new version.
    pub fn of_write(&self, path: &'a str, is_creation: bool) -> Vec<Predecessor> {
        let (trees, (folder, name)) = (self.trees, split(path));
        let Some(local) = trees.local.get(path) else {
            return self.find(Clue::Path(path), &Local::Folder(Inode::default())).collect();
        };
        let is_original = |other: &&&str| {
            let other = split(other).1;
            is_derived_from(name, other) && (is_creation || is_backup_of(name, other))
        };
        let siblings = self.restricted.get(folder).into_iter().flatten();
        let mut found: Vec<_> = siblings.filter(is_original).map(|at| self.synced(at)).collect();
        let was = trees.base.get(path).map(Base::inode);
        if !is_creation && was == Some(local.inode()) {
            return found;
        }
        found.splice(..0, self.find(Clue::Inode(local.inode().number), local));
        let mut clues = Vec::from_iter((is_creation || was.is_none()).then_some(Clue::Path(path)));
        if let Local::File(file) = local {
            clues.extend(stamp_clue(file.stamp.size, file.stamp.modified));
        }
        clues.extend(is_creation.then_some(Clue::Name(name)));
        let is_known = |inode: Inode| trees.before.get(path).is_some_and(|it| it.inode() == inode);
        for clue in clues.into_iter().filter(|_| !is_known(local.inode())) {
            found.extend(self.find(clue, local).map(|mut guess| {
                let old = split(&guess.departure.path).1;
                guess.is_guess = old == name || !are_related(old, name);
                guess
            }));
        }
        // A folder that merges into another one on the server cannot pass its restrictions on.
        for above in ancestors(path) {
            if let (Some(local), Some(remote)) = (trees.local.get(above), trees.remote.get(above))
                && trees.base.get(above).is_none_or(|base| base.id() != remote.id())
            {
                found.extend(self.find(Clue::Inode(local.inode().number), local));
            }
        }
        found
    }

    /// Returns the new and replaced local entries, each with a departure that it may come from
    /// although their inodes differ.
    pub fn of_unsent(&self, options: &Options) -> Vec<(&'a Local, Departure)> {
        let (trees, mut found) = (self.trees, Vec::new());
        let matching = Matching::of(trees, options);
        for (path, local) in &trees.local {
            let was = matching.base_of(path).map(|at| trees.base[at].inode());
            if was != Some(local.inode()) {
                let all = self.of_write(path, was.is_none()).into_iter().map(|it| it.departure);
                let guesses = all.filter(|it| it.base.inode() != local.inode());
                found.extend(guesses.map(|it| (local, it)));
            }
        }
        found
    }

    /// Returns, by id, the predecessors of the files that `steps` move onto another file's name.
    pub fn of_moves(
        &self,
        steps: &'a [Step],
        options: &Options,
    ) -> BTreeMap<&'a str, Vec<Predecessor>> {
        let (trees, mut found) = (self.trees, BTreeMap::new());
        for step in steps {
            if let Step::MoveRemote { id, is_folder: false, .. } = step {
                found.insert(id.as_str(), Vec::new());
            }
        }
        let matching = Matching::of(trees, options);
        // A document that replaces its own backup takes nothing from it.
        let is_move = |(local, base): &(&str, &str)| {
            !(is_backup_path(local, base) && is_derived_from(split(local).1, split(base).1))
        };
        for (local, base) in matching.pairs().filter(is_move) {
            let Some(found) = found.get_mut(trees.base[base].id()) else { continue };
            let replaced = matching.position(local).filter(|at| !trees.base[*at].is_folder());
            found.extend(replaced.map(|at| Predecessor { is_guess: true, ..self.synced(at) }));
            if !trees.base.contains_key(local) {
                found.extend(self.find(Clue::Path(local), &trees.local[local]));
            }
        }
        found
    }

    /// Returns the synced temporary files that were renamed over a document, each with that
    /// document. They are about to go to the server's trash with the document's content.
    pub fn drafts(&self) -> Vec<(&'a str, Predecessor)> {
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

fn stamp_clue(size: u64, modified: i64) -> Option<Clue<'static>> {
    (size > 0).then_some(Clue::Stamp(size, modified))
}
