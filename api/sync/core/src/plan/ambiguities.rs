//! Finds the moves on the server that would take unsent content to another folder.

use std::collections::{BTreeMap, BTreeSet};

use crate::identify::evidence::looks_unchanged;
use crate::identify::matching::Matching;
use crate::options::{Choice, Options};
use crate::plan::layout::{LOCAL, Layout, REMOTE};
use crate::plan::moves::has_remote_moves;
use crate::tree::{Base, Local, below};

/// An item with unsent content that the two sides have in different folders. That content follows
/// the server, unless the item has [`Choice::Local`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Ambiguity {
    pub(crate) id: String,
    /// Its paths in the three trees.
    pub(crate) local: String,
    pub(crate) remote: String,
    pub(crate) base: String,
    /// The user has moved it too.
    pub(crate) is_contested: bool,
}

pub(crate) fn ambiguities(matching: &Matching<'_>, options: &Options) -> Vec<Ambiguity> {
    let trees = matching.trees;
    if !has_remote_moves(trees) {
        return Vec::new();
    }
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
    let there = trees.remote_paths();
    let mut found = Vec::new();
    for node in Layout::of(matching, &BTreeSet::new(), options).nodes {
        let is_contested = node.has_left_folder(LOCAL);
        if let ([Some(local), Some(remote)], Some(base)) = (&node.at, node.base)
            && local.parent != remote.parent
            && node.was_moved(REMOTE)
            && !options.has_choice(node.id, Choice::Local)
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
