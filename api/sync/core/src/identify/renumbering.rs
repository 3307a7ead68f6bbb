//! Notices that a disk has numbered its items again, as exFAT and sshfs do at each mount.
//!
//! An item's old number may then be another item's. The proof is a file that has another number,
//! although its path, size, times and content are unchanged.

use std::collections::{BTreeMap, BTreeSet};

use crate::identify::evidence::looks_unchanged;
use crate::tree::{Base, Local, Stamp, Trees};

/// How many files are read to find out.
const WITNESSES_MAX: usize = 8;

/// A file of which only the number seems to have changed.
pub(crate) struct Witness<'a> {
    path: &'a str,
    has_birth_time: bool,
    /// A synced file with its present number and stamp. The two may have been swapped.
    twin: Option<&'a str>,
}

impl Witness<'_> {
    /// Returns the comparisons that [`Self::confirms`] needs, as local and base paths.
    pub(crate) fn comparisons(&self) -> impl Iterator<Item = (String, String)> {
        [self.path].into_iter().chain(self.twin).map(|base| (self.path.to_owned(), base.to_owned()))
    }

    pub(crate) fn confirms(&self, trees: &Trees) -> bool {
        let equals = |base: &str| trees.copies.contains(&(self.path.to_owned(), base.to_owned()));
        equals(self.path) && !(self.has_birth_time && self.twin.is_some_and(equals))
    }
}

/// `missing` has the base paths that no longer have their inode.
pub(crate) fn witnesses<'a>(trees: &'a Trees, missing: &BTreeSet<&'a str>) -> Vec<Witness<'a>> {
    let stamp = |path: &str| match &trees.base[path] {
        Base::File(file) => Some(file.stamp),
        Base::Folder { .. } => None,
    };
    let is_alike =
        |was: Stamp, now: Stamp| looks_unchanged(was, now) && was.inode.born == now.inode.born;
    let renumbered = |path: &'a str| {
        let Local::File(file) = trees.local.get(path)? else { return None };
        let (was, now) = (stamp(path)?, file.stamp);
        (now.size > 0 && now.inode.number != 0 && is_alike(was, now)).then_some((path, now))
    };
    let files = Vec::from_iter(missing.iter().copied().filter_map(renumbered));
    if files.is_empty() || trees.keeps_numbers {
        return Vec::new();
    }
    let owners = BTreeMap::from_iter(missing.iter().map(|path| (trees.base[*path].inode(), *path)));
    let mut found = Vec::from_iter(files.into_iter().map(|(path, now)| {
        let owner = owners.get(&now.inode).copied();
        let twin = owner.filter(|it| stamp(it).is_some_and(|was| is_alike(was, now)));
        Witness { path, has_birth_time: now.inode.born != 0, twin }
    }));
    found.sort_by_key(|witness| witness.twin.is_some());
    found.truncate(WITNESSES_MAX);
    found
}
