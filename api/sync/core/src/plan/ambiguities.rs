//! Finds the moves on the server that would take unsent content to another folder.

use std::collections::{BTreeMap, BTreeSet};

use crate::identify::evidence::looks_unchanged;
use crate::identify::matching::Matching;
use crate::options::Options;
use crate::plan::layout::{LOCAL, Layout, REMOTE};
use crate::plan::moves::has_remote_moves;
use crate::tree::{Base, BaseFile, Local, Stamp, Trees, below};

/// An item with unsent content that the two sides have in different folders. That content follows
/// the server, unless the item is in [`Trees::insisted`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ambiguity {
    pub id: String,
    /// Its paths in the three trees.
    pub local: String,
    pub remote: String,
    pub base: String,
    /// The user has moved it too.
    pub is_contested: bool,
}

pub fn ambiguities(trees: &Trees, options: &Options) -> Vec<Ambiguity> {
    if !has_remote_moves(trees) {
        return Vec::new();
    }
    let matching = Matching::of(trees, options);
    let is_unsent = |(path, local): (&String, &Local)| match (
        local,
        matching.base_of(path).map(|it| &trees.base[it]),
    ) {
        (Local::File(now), Some(Base::File(was))) => {
            !matching.is_same_file(was.stamp.inode, now.stamp.inode)
                || !looks_unchanged(was.stamp, now.stamp)
        }
        (_, was) => was.is_none(),
    };
    let here = BTreeMap::from_iter(matching.pairs().map(|it| (it.1, it.0)));
    let there = BTreeMap::from_iter(trees.remote.iter().map(|(path, it)| (it.id(), path)));
    let mut found = Vec::new();
    for node in Layout::of(trees, &matching, &BTreeSet::new(), options).nodes {
        let is_contested = node.has_left_folder(LOCAL);
        if let ([Some(local), Some(remote)], Some(base)) = (&node.at, node.base)
            && local.parent != remote.parent
            && node.was_moved(REMOTE)
            && !trees.insisted.contains(node.id)
            && let Some(&remote) = there.get(node.id)
            && let local = here.get(base).copied().unwrap_or(base)
            && below(&trees.local, local).any(is_unsent)
        {
            let [id, local, remote, base] = [node.id, local, remote, base].map(str::to_owned);
            found.push(Ambiguity { id, local, remote, base, is_contested });
        }
    }
    found
}

/// Returns new base entries for the files that were moved and then saved. With its new
/// inode, such a file is still recognized if it is renamed before its move can be made.
pub fn moved_and_saved(trees: &Trees, options: &Options) -> Vec<(String, Base)> {
    let update = |(local, path): (&str, &str)| {
        let (Base::File(was), Local::File(now)) = (&trees.base[path], &trees.local[local]) else {
            return None;
        };
        // The later time keeps it from passing for unchanged.
        let modified =
            was.stamp.modified.wrapping_add((was.stamp.modified == now.stamp.modified).into());
        let stamp = Stamp { inode: now.stamp.inode, modified, ..was.stamp };
        (local != path && stamp.inode != was.stamp.inode)
            .then(|| (path.to_owned(), Base::File(BaseFile { stamp, ..was.clone() })))
    };
    Matching::of(trees, options).pairs().filter_map(update).collect()
}
