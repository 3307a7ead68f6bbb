//! Notices a backup that was restored inside the synced directory.
//!
//! A restore creates files that are older than their inodes. Git, build tools and editors do not.

use std::collections::BTreeSet;

use api_sync_core::{Base, Local, Notes, Trees, chain, split};

use crate::state::StateError;
use crate::state::view::View;

/// The coarsest precision of a modification time, in nanoseconds.
const TIME_STEP: i64 = 2_000_000_000;

/// The places that may have been restored, by their topmost paths.
#[derive(Default)]
pub(super) struct Restored {
    /// Other folders have taken the places of synced ones.
    pub(super) replaced: BTreeSet<String>,
    /// Items have moved from here into a restricted folder.
    pub(super) former: BTreeSet<String>,
}

/// Returns whether this is a file that was copied together with its modification time.
pub(super) fn has_kept_time(local: &Local) -> bool {
    let born = local.inode().born;
    matches!(local, Local::File(it) if born != 0 && it.stamp.modified < born - TIME_STEP)
}

impl Restored {
    pub(super) fn find(
        trees: &Trees,
        notes: &Notes,
        view: &View,
        root: &str,
    ) -> Result<Self, StateError> {
        let is_same = |path: &str| {
            let pair = trees.base.get(path).zip(trees.local.get(path));
            pair.is_some_and(|(was, now)| was.inode().may_be(now.inode()))
        };
        let copied = trees.local.iter().filter(|(path, it)| has_kept_time(it) && !is_same(path));
        let (mut found, mut asked) = (Self::default(), BTreeSet::new());
        for at in copied.flat_map(|(path, _)| chain(path)).filter(|at| asked.insert(*at)) {
            match trees.base.get(at) {
                Some(Base::Folder { inode, .. }) if inode.born != 0 && !is_same(at) => {
                    found.replaced.insert(at.to_owned());
                }
                None if has_left_for_restricted(at, notes, view, root)? => {
                    found.former.insert(at.to_owned());
                }
                _ => {}
            }
        }
        if !found.replaced.is_empty() {
            let here = BTreeSet::from_iter(trees.local.values().map(Local::inode));
            found.replaced.retain(|path| !here.contains(&trees.base[path].inode()));
            // A folder that was emptied and filled again has only kept its own inode.
            let synced = trees.base.iter().filter(|it| here.contains(&it.1.inode()));
            let in_use = BTreeSet::from_iter(synced.map(|it| split(it.0).0));
            let parents = found.replaced.iter().map(|path| split(path).0.to_owned());
            let emptied = BTreeSet::from_iter(parents.filter(|it| !in_use.contains(it.as_str())));
            let all = trees.base.keys().chain(trees.local.keys());
            found.replaced.extend(all.filter(|path| emptied.contains(split(path).0)).cloned());
        }
        Ok(found)
    }
}

/// Returns whether the item that had `path` now has restrictions which that place lacks.
fn has_left_for_restricted(
    path: &str,
    notes: &Notes,
    view: &View,
    root: &str,
) -> Result<bool, StateError> {
    let Some(id) = notes.moved_from(path) else { return Ok(false) };
    let Some(now) = view.nodes.path(root, id)? else { return Ok(false) };
    for at in chain(&now).filter(|at| chain(path).all(|above| above != *at)) {
        if view.nodes.find(root, at)?.is_some_and(|it| notes.is_restricted(it.id())) {
            return Ok(true);
        }
    }
    Ok(false)
}
