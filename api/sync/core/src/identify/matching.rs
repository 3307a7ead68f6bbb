//! Decides which local entries are which base entries, wherever they are now.
//!
//! The evidence is used in order of strength: the steps of a save, the inode with its birth time, a
//! reported rename, equal content, the children of a folder, and the position. It must be strong,
//! because an item's external links serve whatever takes its identity. Inodes are no evidence on a
//! disk that has numbered its items again.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use node_base::save_names::{is_backup_of, is_derived_from, is_temporary};

use crate::identify::evidence::{Evidence, evidence, looks_unchanged};
use crate::identify::renumbering::witnesses;
use crate::names;
use crate::options::Options;
use crate::tree::{Base, Inode, Local, Trees, below, is_within, join, split};

/// How many missing files of the same size a new file is compared with, on each side of its path.
const NEIGHBOURS: usize = 2;

/// Pairs of a new local file and a missing base file that may have the same content. The caller
/// compares them and puts those that do into [`Trees::copies`].
pub fn possible_copies(trees: &Trees, options: &Options) -> Vec<(String, String)> {
    let in_place = Matching::in_place(trees, options);
    let witnesses = witnesses(trees, &in_place.missing);
    let mut pairs = BTreeSet::from_iter(witnesses.iter().flat_map(|it| it.comparisons()));
    if !witnesses.is_empty() {
        pairs.extend(unmatched_pairs(in_place.clone().with_inodes(true)));
    }
    pairs.extend(unmatched_pairs(in_place.with_inodes(false)));
    pairs.into_iter().collect()
}

fn unmatched_pairs(mut matching: Matching<'_>) -> Vec<(String, String)> {
    let trees = matching.trees;
    if matching.new.is_empty() || matching.missing.is_empty() {
        return Vec::new();
    }
    matching.match_positions();
    // Sorted by reversed path, neighbours share the longest suffix: name first, then folders.
    let key = |size: u64, path: &str| (size, path.bytes().rev().collect::<Vec<u8>>());
    let mut missing = BTreeMap::new();
    // A draft that has become its document's content has not moved anywhere else.
    let saved: BTreeSet<Inode> = matching.found.keys().map(|at| trees.local[*at].inode()).collect();
    for path in matching.missing.iter().filter(|path| matching.has_vanished(path)) {
        if let Base::File(file) = &trees.base[*path]
            && (file.stamp.inode.born == 0 || !saved.contains(&file.stamp.inode))
        {
            missing.insert(key(file.stamp.size, path), *path);
        }
    }
    let mut pairs = Vec::new();
    for path in matching.new.difference(&matching.backups) {
        let Local::File(file) = &trees.local[*path] else { continue };
        let own = key(file.stamp.size, path);
        let before = missing.range(..own.clone()).rev().take(NEIGHBOURS);
        for ((size, _), base) in before.chain(missing.range(own.clone()..).take(NEIGHBOURS)) {
            if *size == own.0 && *size > 0 && matching.is_free_for(path, base) {
                pairs.push(((*path).to_owned(), (*base).to_owned()));
            }
        }
    }
    pairs
}

/// Returns the new local files that are backups or drafts of the one at `path`.
pub(crate) fn companions<'t>(trees: &'t Trees, path: &str) -> Vec<&'t str> {
    let (folder, name) = split(path);
    let stem = name.rsplit_once('.').filter(|it| !it.0.is_empty()).map_or(name, |it| it.0);
    let starts =
        ["", ".", "#", "~", "Backup of "].map(|mark| join(folder, &format!("{mark}{stem}")));
    let is_file = trees.local.get(path).is_some_and(|it| !it.is_folder());
    let similar = starts.iter().filter(|_| is_file).flat_map(|start| {
        trees.local.range(start.clone()..).take_while(move |it| it.0.starts_with(start))
    });
    let is_companion = |(at, local): &(&String, &Local)| {
        !local.is_folder()
            && split(at).0 == folder
            && is_derived_from(split(at).1, name)
            && !trees.base.contains_key(*at)
            && !trees.remote.contains_key(*at)
    };
    similar.filter(is_companion).map(|it| it.0.as_str()).collect()
}

/// Which base entry each local entry is.
#[derive(Clone)]
pub(crate) struct Matching<'a> {
    pub(crate) trees: &'a Trees,
    policy: names::Folding,
    /// If two spellings of a name can exist side by side here: when the previous scan began.
    spellings_since: Option<i64>,
    /// The disk has numbered its items again.
    is_renumbered: bool,
    /// Local path to base path, except for entries that kept both path and inode.
    found: BTreeMap<&'a str, &'a str>,
    /// Local paths without a match.
    new: BTreeSet<&'a str>,
    /// Base paths without a match.
    missing: BTreeSet<&'a str>,
    /// Local paths of the backups that saves left. Their origin is known, whatever they resemble.
    backups: BTreeSet<&'a str>,
}

impl<'a> Matching<'a> {
    pub(crate) fn of(trees: &'a Trees, options: &Options) -> Self {
        let in_place = Self::in_place(trees, options);
        // The numbers in a replaced root have nothing to do with those of the base.
        let is_renumbered = options.other_folder
            || witnesses(trees, &in_place.missing).iter().any(|it| it.confirms(trees));
        let mut matching = in_place.with_inodes(is_renumbered);
        if !matching.new.is_empty() && !matching.missing.is_empty() {
            matching.match_reported();
            matching.match_copies();
            matching.match_children();
            matching.match_positions();
            matching.match_namesakes();
        }
        matching
    }

    /// The base path of a local entry. The root is the empty path.
    pub(crate) fn base_of(&self, local: &'a str) -> Option<&'a str> {
        (!self.new.contains(local)).then(|| self.found.get(local).copied().unwrap_or(local))
    }

    /// Whether any entry has another path than in the base.
    pub(crate) fn has_moves(&self) -> bool {
        self.found.iter().any(|(local, base)| local != base)
    }

    /// The local and base paths of the entries whose path or inode changed.
    pub(crate) fn pairs(&self) -> impl Iterator<Item = (&'a str, &'a str)> {
        self.found.iter().map(|(local, base)| (*local, *base))
    }

    /// Whether a save left this local file as the backup of a known item.
    pub(crate) fn is_backup(&self, local: &str) -> bool {
        self.backups.contains(local)
    }

    pub(crate) fn is_missing(&self, base: &str) -> bool {
        self.missing.contains(base)
    }

    /// Whether a file may be the very one that was synced, and not a replacement.
    pub(crate) fn is_same_file(&self, was: Inode, now: Inode) -> bool {
        was == now || self.is_renumbered && was.born == now.born
    }

    /// Matches the entries that kept both path and inode.
    fn in_place(trees: &'a Trees, options: &Options) -> Self {
        let (mut new, mut missing) = (BTreeSet::new(), BTreeSet::new());
        let mut bases = trees.base.iter().peekable();
        for (path, local) in &trees.local {
            while let Some((before, _)) = bases.next_if(|(at, _)| *at < path) {
                missing.insert(before.as_str());
            }
            let is_same = |base: &Base| {
                base.is_folder() == local.is_folder() && base.inode().may_be(local.inode())
            };
            if bases.next_if(|(at, base)| *at == path && is_same(base)).is_none() {
                new.insert(path.as_str());
            }
        }
        missing.extend(bases.map(|(path, _)| path.as_str()));
        Self {
            trees,
            policy: options.collision_policy(),
            spellings_since: (!options.folds_case).then(|| options.last_scan.unwrap_or(i64::MIN)),
            is_renumbered: false,
            found: BTreeMap::new(),
            new,
            missing,
            backups: BTreeSet::new(),
        }
    }

    fn with_inodes(mut self, is_renumbered: bool) -> Self {
        self.is_renumbered = is_renumbered;
        self.match_set_aside();
        if !self.missing.is_empty() && !is_renumbered {
            self.match_inodes();
        }
        self
    }

    fn pair(&mut self, local: &'a str, base: &'a str) {
        let is_alike = self.trees.local[local].is_folder() == self.trees.base[base].is_folder();
        if is_alike && self.new.contains(local) && self.missing.remove(base) {
            self.new.remove(local);
            self.found.insert(local, base);
        }
    }

    /// An earlier round saw only the first step of a save. The new file at the document's name is
    /// the document, and the backup is a new item.
    fn match_set_aside(&mut self) {
        let trees = self.trees;
        for (backup, base) in &trees.base {
            let Some(path) = trees.set_aside.get(base.id()) else { continue };
            let is_filled = trees.local.get(path).is_some_and(|local| !local.is_folder())
                && self.new.contains(path.as_str())
                && !trees.base.contains_key(path);
            if is_filled && is_backup_path(backup, path) && self.is_free_for(path, backup) {
                if self.missing.insert(backup) {
                    self.new.insert(backup);
                }
                self.pair(path, backup);
                self.backups.insert(backup);
            }
        }
    }

    fn match_inodes(&mut self) {
        let trees = self.trees;
        let mut numbers: BTreeMap<u64, Vec<&str>> = BTreeMap::new();
        for path in &self.missing {
            numbers.entry(trees.base[*path].inode().number).or_default().push(path);
        }
        numbers.remove(&0);

        let present: BTreeSet<Inode> = self.new.iter().map(|at| trees.local[*at].inode()).collect();
        let source = |matching: &Self, to: &str| {
            let candidates = numbers.get(&trees.local[to].inode().number).into_iter().flatten();
            let mut candidates = candidates.copied().filter(|from| matching.is_missing(from));
            candidates.find(|from| is_renamed(trees, from, to))
        };
        // A file's position depends on the identity of its folder.
        let (folders, files): (Vec<&str>, Vec<&str>) =
            self.new.iter().partition(|path| trees.local[**path].is_folder());
        for to in folders {
            if let Some(from) = source(self, to) {
                self.pair(to, from);
            }
        }
        // A file that became a backup leaves its identity to the file that took its name.
        for to in &files {
            let Some(from) = source(self, to) else { continue };
            let ((folder, backup), name) = (split(to), split(from).1);
            if let Some(&saved) = self.new.get(join(folder, name).as_str())
                && is_backup_of(backup, name)
                && self.position(saved).map_or_else(
                    || !trees.local.contains_key(from) && self.is_free_for(saved, from),
                    |it| it == from,
                )
            {
                self.pair(saved, from);
                self.backups.insert(to);
            }
        }
        for to in files {
            let Some(from) = source(self, to) else { continue };
            let is_overwritten = |target: &&str| {
                let base = &trees.base[*target];
                *target != from && !base.is_folder() && !present.contains(&base.inode())
            };
            let target = self.position(to).filter(is_overwritten);
            if !target.is_some_and(|target| self.is_saved_over(from, target)) {
                self.pair(to, from);
            }
        }
    }

    /// Whether renaming the file `from` over `target` is an edit of `target`, as when a program
    /// saves through a temporary file that was synced in between.
    fn is_saved_over(&self, from: &str, target: &str) -> bool {
        let ((folder, draft), (beside, name)) = (split(from), split(target));
        // Under an unrelated name in another folder, the old file was moved and is no backup.
        let left = self.trees.left_at(self.trees.base[target].inode()).map(split);
        let is_backed_up = left.is_some_and(|(at, backup)| {
            at == beside || is_temporary(backup) || is_derived_from(backup, name)
        });
        let born = |path: &str| self.trees.base[path].inode().born;
        let is_fresh =
            self.trees.fresh.contains(from) && folder == beside && born(from) > born(target);
        // An item from another synced folder waits under its id until its name is free.
        let is_arrival = draft.trim_end_matches(names::TEMPORARY) == self.trees.base[from].id();
        is_backed_up
            || !is_arrival && (is_draft_of(draft, name) || is_fresh && is_scratch_name(draft, name))
    }

    fn match_reported(&mut self) {
        for (local, left) in &self.trees.renamed {
            if let Some(base) = self.position(left).filter(|_| self.new.contains(local.as_str())) {
                self.pair(local, base);
            }
        }
    }

    fn match_copies(&mut self) {
        let mut copies: Vec<&(String, String)> = self.trees.copies.iter().collect();
        copies
            .sort_by_key(|(local, base)| Reverse(common(local.bytes().rev(), base.bytes().rev())));
        for (local, base) in copies {
            if self.new.contains(local.as_str()) && self.missing.contains(base.as_str()) {
                self.pair(local, base);
            }
        }
    }

    /// A new folder that holds at least half of a missing folder's children is that folder.
    fn match_children(&mut self) {
        let trees = self.trees;
        let mut votes: BTreeMap<&str, BTreeMap<&str, usize>> = BTreeMap::new();
        for (local, base) in &self.found {
            *votes.entry(split(local).0).or_default().entry(split(base).0).or_default() += 1;
        }
        let mut children: BTreeMap<&str, usize> = BTreeMap::new();
        for folder in trees.base.keys().map(|path| split(path).0) {
            if self.missing.contains(folder) {
                *children.entry(folder).or_default() += 1;
            }
        }
        // Reverse order visits children before their folders.
        while let Some((local, tally)) = votes.pop_last() {
            if !self.new.contains(local) || self.missing.contains(local) {
                continue;
            }
            let has_half = |(base, count): &(&str, usize)| {
                self.missing.contains(base) && count * 2 >= children[base]
            };
            let best = tally.into_iter().filter(has_half).max_by_key(|(_, count)| *count);
            if let Some((base, _)) = best
                && self.is_free_for(local, base)
                && !self.is_split_off(local, base)
            {
                self.pair(local, base);
                *votes.entry(split(local).0).or_default().entry(split(base).0).or_default() += 1;
            }
        }
    }

    /// Whether only some of a folder's children were moved into a new folder. The old folder may
    /// still hold the others elsewhere, such as in another synced folder.
    fn is_split_off(&self, local: &str, base: &str) -> bool {
        let trees = self.trees;
        let has_moved_item = below(&trees.local, local).any(|(path, now)| {
            let was = self.found.get(path.as_str()).map(|from| trees.base[*from].inode());
            now.inode().born != 0 && was == Some(now.inode())
        });
        has_moved_item
            && below(&trees.base, base).any(|(path, _)| {
                let (folder, name) = split(path);
                folder == base
                    && self.is_missing(path)
                    && !trees.local.contains_key(&join(local, name))
            })
    }

    /// The missing base entry with the same folder and name as a local entry.
    pub(crate) fn position(&self, local: &'a str) -> Option<&'a str> {
        let (folder, name) = split(local);
        self.missing.get(join(self.base_of(folder)?, name).as_str()).copied()
    }

    /// What was replaced in place is the same item, also under an equivalent spelling.
    fn match_positions(&mut self) {
        let policy = self.policy;
        let slot = |folder: &'a str, path: &str| (folder, names::key(split(path).1, policy));
        let vanished = self.missing.iter().filter(|path| !is_within(&self.trees.blocked, path));
        let slots: BTreeMap<_, &str> =
            vanished.map(|path| (slot(split(path).0, path), *path)).collect();
        for local in self.new.clone() {
            // An entry that was here before, and left out for its name, has replaced nothing.
            let born = self.trees.local[local].inode().born;
            let is_new = self.spellings_since.is_none_or(|scan| born != 0 && born >= scan);
            let respelled = || {
                slots.get(&slot(self.base_of(split(local).0)?, local)).copied().filter(|_| is_new)
            };
            if let Some(base) = self.position(local).or_else(respelled) {
                self.pair(local, base);
            }
        }
    }

    /// A file that was saved and then moved has a new inode and new content. It still has its name,
    /// and it was renamed at the moment when its old folder changed.
    fn match_namesakes(&mut self) {
        for (local, folders) in &self.trees.moved_from {
            let namesake =
                |folder: &String| self.missing.get(join(folder, split(local).1).as_str()).copied();
            if let [base] = folders.iter().filter_map(namesake).collect::<Vec<_>>()[..]
                && self.new.contains(local.as_str())
                && self.has_vanished(base)
                && self.is_free_for(local, base)
            {
                self.pair(local, base);
            }
        }
    }

    /// Whether an unmatched base entry is gone, and not merely out of sight.
    pub(crate) fn has_vanished(&self, base: &str) -> bool {
        let trees = self.trees;
        !is_within(&trees.blocked, base) && trees.left_at(trees.base[base].inode()).is_none()
    }

    /// A local entry at the path of another server item is more likely that item.
    fn is_free_for(&self, local: &str, base: &str) -> bool {
        self.trees.remote.get(local).is_none_or(|there| there.id() == self.trees.base[base].id())
    }
}

/// Whether the base entry `from` is the local entry `to`.
fn is_renamed(trees: &Trees, from: &str, to: &str) -> bool {
    // Two folders that seem to have swapped their names may only have swapped their numbers.
    let is_swap = trees.local.contains_key(from) && trees.base.contains_key(to);
    let has_child = || {
        below(&trees.base, from).skip(1).any(|(path, was)| {
            let now = trees.local.get(&format!("{to}{}", &path[from.len()..]));
            let (Base::File(was), Some(Local::File(now))) = (was, now) else { return false };
            was.stamp.inode.may_be(now.stamp.inode)
                && (!is_swap || looks_unchanged(was.stamp, now.stamp))
        })
    };
    match evidence((from, &trees.base[from]), (to, &trees.local[to])) {
        Some(Evidence::Inode | Evidence::Unchanged) => true,
        Some(Evidence::Name) if !trees.local.contains_key(from) && !trees.base.contains_key(to) => {
            true
        }
        Some(Evidence::Name | Evidence::Number) => has_child(),
        Some(Evidence::Stamp) | None => false,
    }
}

/// Returns whether a program would write the next content of `document` under this name.
pub fn is_draft_of(name: &str, document: &str) -> bool {
    let is_hidden_form = name.strip_prefix('.').is_some_and(|rest| rest.starts_with(document));
    name != document && (is_temporary(name) || is_derived_from(name, document) || is_hidden_form)
}

/// Returns whether a file that was just created under this name is a script's output for
/// `document`, and not a document of its own.
fn is_scratch_name(name: &str, document: &str) -> bool {
    let [own, other] =
        [name, document].map(|it| it.rsplit_once('.').map(|(_, extension)| extension));
    let is_marked = [".", "tmp", "temp."].iter().any(|start| name.starts_with(start));
    (own != other || is_marked) && !is_backup_of(document, name)
}

pub(crate) fn is_backup_path(path: &str, original: &str) -> bool {
    let (path, original) = (split(path), split(original));
    path.0 == original.0 && is_backup_of(path.1, original.1)
}

fn common(a: impl Iterator<Item = u8>, b: impl Iterator<Item = u8>) -> usize {
    a.zip(b).take_while(|(a, b)| a == b).count()
}
