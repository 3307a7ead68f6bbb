//! Finds the deleted files that local edits in a moved folder need.
//!
//! A folder that changes its share or gains readers leaves its trash behind. Only a file that is
//! restored before that move keeps its id and versions.

use std::collections::BTreeSet;

use crate::identify::matching::Matching;
use crate::options::Options;
use crate::step::Step;
use crate::tree::{Base, Local, Remote, Trees, split};

/// A file that the server has deleted, in a folder that is about to move there. Only its stamp is
/// known to have changed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CarriedChange<'a> {
    pub local: &'a str,
    pub base: &'a str,
}

/// Returns the files that must be restored before the moves in `steps`. Those in a deleted folder
/// are left out, because that stays whole in the trash.
pub fn carried_changes<'a, 's>(
    trees: &'a Trees,
    options: &Options,
    steps: impl IntoIterator<Item = &'s Step>,
) -> Vec<CarriedChange<'a>> {
    let moved = BTreeSet::from_iter(steps.into_iter().filter_map(|step| match step {
        Step::MoveRemote { from, to, id, is_folder: true, .. } if split(from).0 != split(to).0 => {
            Some(id.as_str())
        }
        _ => None,
    }));
    if moved.is_empty() {
        return Vec::new();
    }
    let matching = Matching::of(trees, options);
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
