//! Finds the deleted files that local edits in a moved folder need.
//!
//! A folder that changes its share or gains readers leaves its trash behind. Only a file that is
//! restored before that move keeps its id and versions.

use std::collections::BTreeSet;

use crate::identify::matching::Matching;
use crate::step::Step;
use crate::tree::{Base, Local, Remote, split};

/// A file that the server has deleted, in a folder that is about to move there. Only its stamp is
/// known to have changed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct CarriedChange<'a> {
    pub(super) local: &'a str,
    pub(super) base: &'a str,
}

/// Returns the files that must be restored before the moves in `steps`. Those in a deleted folder
/// are left out, because that stays whole in the trash.
pub(super) fn carried_changes<'a>(
    matching: &Matching<'a>,
    steps: &[&Step],
) -> Vec<CarriedChange<'a>> {
    let (trees, moved) =
        (matching.trees, BTreeSet::from_iter(steps.iter().filter_map(|it| it.moved_folder())));
    if moved.is_empty() {
        return Vec::new();
    }
    let there = BTreeSet::from_iter(trees.remote.values().map(Remote::id));
    let base_of = |local: &'a str| trees.base.get_key_value(matching.base_of(local)?);
    let change = |(local, now): (&'a String, &Local)| {
        let ((base, Base::File(was)), Local::File(now)) = (base_of(local)?, now) else {
            return None;
        };
        let is_edited = was.stamp != now.stamp && !was.id.is_empty() && !there.contains(&*was.id);
        // The user may have taken it out of the folder that it would be restored to.
        let (folder, parent) = base_of(split(local).0)?;
        let can_return = folder == split(base).0 && there.contains(parent.id());
        let above = |at: &&'a str| Some(split(at).0).filter(|it| !it.is_empty());
        let mut folders = std::iter::successors(Some(split(local).0), above).filter_map(base_of);
        (is_edited && can_return && folders.any(|(_, folder)| moved.contains(folder.id())))
            .then_some(CarriedChange { local, base })
    };
    trees.local.iter().filter_map(change).collect()
}
