//! Decides which local entries are which base entries, wherever they are now.
//!
//! The evidence is used in order of strength: the inode with its birth time, equal content, the
//! children of a folder, the position, and last a guess that keeps a restricted item restricted.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use node_base::NamePolicy;

use crate::names;
use crate::options::Options;
use crate::tree::{Access, Base, Inode, Local, Stamp, Trees, is_within, join, split};

/// How many missing files of the same size a new file is compared with, on each side of its path.
const NEIGHBOURS: usize = 2;
/// How many new siblings are considered as the successor of one missing item.
const SUCCESSORS_MAX: usize = 1_000;

/// Pairs of a new local file and a missing base file that may have the same content. The caller
/// compares them and puts those that do into [`Trees::copies`].
pub fn possible_copies(trees: &Trees, options: &Options) -> Vec<(String, String)> {
    let mut matching = Matching::by_inode(trees, options);
    if matching.new.is_empty() || matching.missing.is_empty() {
        return Vec::new();
    }
    matching.match_positions();
    // Sorted by reversed path, neighbours share the longest suffix: name first, then folders.
    let key = |size: u64, path: &str| (size, path.bytes().rev().collect::<Vec<u8>>());
    let mut missing = BTreeMap::new();
    for path in matching.missing.iter().filter(|path| matching.has_vanished(path)) {
        if let Base::File(file) = &trees.base[*path] {
            missing.insert(key(file.stamp.size, path), *path);
        }
    }
    let mut pairs = Vec::new();
    for path in &matching.new {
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

/// The base paths of items whose identity is uncertain. The caller looks up their permissions and
/// fills in [`Trees::access`].
pub fn uncertain(trees: &Trees, options: &Options) -> Vec<String> {
    let matching = Matching::by_evidence(trees, options);
    let siblings = matching.new_by_folder();
    let has_successor = |path: &&str| {
        let group = (split(path).0, trees.base[*path].is_folder());
        siblings.contains_key(&group) && matching.has_vanished(path)
    };
    let missing = matching.missing.iter().copied().filter(has_successor);
    missing.chain(matching.overwrites.iter().copied()).map(str::to_owned).collect()
}

/// Which base entry each local entry is.
pub(crate) struct Matching<'a> {
    trees: &'a Trees,
    policy: NamePolicy,
    /// Local path to base path, except for entries that kept both path and inode.
    found: BTreeMap<&'a str, &'a str>,
    /// Local paths without a match.
    new: BTreeSet<&'a str>,
    /// Base paths without a match.
    missing: BTreeSet<&'a str>,
    /// Base paths of both files wherever one was renamed over another.
    overwrites: Vec<&'a str>,
}

impl<'a> Matching<'a> {
    pub(crate) fn of(trees: &'a Trees, options: &Options) -> Self {
        let mut matching = Self::by_evidence(trees, options);
        if !trees.access.is_empty() {
            matching.match_restricted();
            matching.match_positions();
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

    fn by_evidence(trees: &'a Trees, options: &Options) -> Self {
        let mut matching = Self::by_inode(trees, options);
        if !matching.new.is_empty() && !matching.missing.is_empty() {
            matching.match_copies();
            matching.match_children();
            matching.match_positions();
        }
        matching
    }

    fn by_inode(trees: &'a Trees, options: &Options) -> Self {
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
        let (found, overwrites) = (BTreeMap::new(), Vec::new());
        let policy = options.collision_policy();
        let mut matching = Self { trees, policy, found, new, missing, overwrites };
        if !matching.missing.is_empty() {
            matching.match_inodes();
        }
        matching
    }

    fn pair(&mut self, local: &'a str, base: &'a str) {
        let is_alike = self.trees.local[local].is_folder() == self.trees.base[base].is_folder();
        if is_alike && self.new.contains(local) && self.missing.remove(base) {
            self.new.remove(local);
            self.found.insert(local, base);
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
        let mut new: Vec<&str> = self.new.iter().copied().collect();
        // A file's position depends on the identity of its folder.
        new.sort_by_key(|path| !trees.local[*path].is_folder());
        for to in new {
            let candidates = numbers.get(&trees.local[to].inode().number).into_iter().flatten();
            let mut candidates = candidates.copied().filter(|from| self.missing.contains(from));
            let Some(from) = candidates.find(|from| is_renamed(trees, from, to)) else { continue };
            let is_overwritten = |target: &&str| {
                let base = &trees.base[*target];
                *target != from && !base.is_folder() && !present.contains(&base.inode())
            };
            if let Some(target) = self.position(to).filter(is_overwritten) {
                self.overwrites.extend([from, target]);
                if self.is_saved_over(from, target) {
                    continue;
                }
            }
            self.pair(to, from);
        }
    }

    /// Whether renaming the file `from` over `target` is an edit of `target`, as when a program
    /// saves through a temporary file that was synced in between.
    fn is_saved_over(&self, from: &str, target: &str) -> bool {
        let is_restricted = |path| self.access(path) == Some(Access::Restricted);
        let (draft, name) = (split(from).1, split(target).1);
        let is_draft = draft != name && draft.contains(name)
            || [".tmp", ".temp", ".part", ".new"].iter().any(|end| draft.ends_with(end));
        let is_backed_up = self.trees.left_at(self.trees.base[target].inode()).is_some();
        !is_restricted(from) && (is_restricted(target) || is_draft || is_backed_up)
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
            if let Some((base, _)) = best.filter(|(base, _)| self.is_free_for(local, base)) {
                self.pair(local, base);
                *votes.entry(split(local).0).or_default().entry(split(base).0).or_default() += 1;
            }
        }
    }

    /// The missing base entry with the same folder and name as a local entry.
    fn position(&self, local: &'a str) -> Option<&'a str> {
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
            let respelled = || slots.get(&slot(self.base_of(split(local).0)?, local)).copied();
            if let Some(base) = self.position(local).or_else(respelled) {
                self.pair(local, base);
            }
        }
    }

    /// A restricted item vanished and a sibling appeared. The sibling may be that item, edited and
    /// renamed, so it takes the item's identity and with it the restrictions.
    fn match_restricted(&mut self) {
        let siblings = self.new_by_folder();
        for base in self.missing.clone() {
            let Some(access) = self.access(base).filter(|_| self.has_vanished(base)) else {
                continue;
            };
            let (folder, name) = split(base);
            let group = siblings.get(&(folder, self.trees.base[base].is_folder()));
            let is_open = |local: &&str| self.new.contains(local) && self.is_free_for(local, base);
            let open = group.into_iter().flatten().copied().take(SUCCESSORS_MAX).filter(is_open);
            let best = open.map(|local| (likeness(name, split(local).1), local)).max();
            if let Some(((is_related, ..), local)) = best
                && (is_related || access == Access::Restricted)
            {
                self.pair(local, base);
            }
        }
    }

    /// The unmatched local entries by the base path of their folder, and by whether they are one.
    fn new_by_folder(&self) -> BTreeMap<(&'a str, bool), Vec<&'a str>> {
        let mut groups: BTreeMap<_, Vec<&str>> = BTreeMap::new();
        if self.missing.is_empty() {
            return groups;
        }
        for local in &self.new {
            if let Some(folder) = self.base_of(split(local).0) {
                let is_folder = self.trees.local[*local].is_folder();
                groups.entry((folder, is_folder)).or_default().push(local);
            }
        }
        groups
    }

    fn access(&self, base: &str) -> Option<Access> {
        self.trees.access.get(self.trees.base[base].id()).copied()
    }

    /// Whether an unmatched base entry is gone, and not merely out of sight.
    fn has_vanished(&self, base: &str) -> bool {
        let trees = self.trees;
        !is_within(&trees.blocked, base) && trees.left_at(trees.base[base].inode()).is_none()
    }

    /// A local entry at the path of another server item is more likely that item.
    fn is_free_for(&self, local: &str, base: &str) -> bool {
        self.trees.remote.get(local).is_none_or(|there| there.id() == self.trees.base[base].id())
    }
}

/// Whether the base entry `from` is the local entry `to`, given that their inode numbers agree.
fn is_renamed(trees: &Trees, from: &str, to: &str) -> bool {
    let (base, local) = (&trees.base[from], &trees.local[to]);
    if base.is_folder() != local.is_folder() || !base.inode().may_be(local.inode()) {
        return false;
    }
    if base.inode().born != 0 && local.inode().born != 0 {
        return true;
    }
    // Without a birth time the number may have been reused, so something else must agree too.
    let is_unchanged = match (base, local) {
        (Base::File(base), Local::File(local)) => looks_unchanged(local.stamp, base.stamp),
        (_, _) => false,
    };
    let (old, new) = (split(from), split(to));
    let has_left = !trees.local.contains_key(from) && !trees.base.contains_key(to);
    is_unchanged || has_left && (old.0 == new.0 || old.1 == new.1)
}

/// A base stamp is one nanosecond late when the file's content has to be compared again.
fn looks_unchanged(local: Stamp, base: Stamp) -> bool {
    local.size == base.size && matches!(base.modified.checked_sub(local.modified), Some(0 | 1))
}

/// Orders names by similarity: whether one stem contains the other, whether the extensions are
/// equal, and the length of the common prefix.
fn likeness(old: &str, new: &str) -> (bool, bool, usize) {
    fn parts(name: &str) -> (&str, &str) {
        name.rsplit_once('.').filter(|(stem, _)| !stem.is_empty()).unwrap_or((name, ""))
    }
    let ((old, old_extension), (new, new_extension)) = (parts(old), parts(new));
    let is_same_type = old_extension == new_extension;
    let is_related = is_same_type && (old.contains(new) || new.contains(old));
    (is_related, is_same_type, common(old.bytes(), new.bytes()))
}

fn common(a: impl Iterator<Item = u8>, b: impl Iterator<Item = u8>) -> usize {
    a.zip(b).take_while(|(a, b)| a == b).count()
}
