//! Finds the deleted items that local changes in a moved folder need.
//!
//! A folder that changes its share or gains readers leaves its trash behind. Only an item that is
//! restored before that move keeps its id and versions.

use std::collections::BTreeSet;

use crate::identity::Matching;
use crate::options::Options;
use crate::step::Step;
use crate::tree::{Base, Local, Remote, Trees, split};

/// A new or changed local entry in a folder that is about to move on the server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CarriedChange<'a> {
    pub local: &'a str,
    /// The base paths of the items at and above it that the server lacks, nearest first.
    /// Never empty. If the first is a file, only its stamp is known to have changed.
    pub deleted: Vec<&'a str>,
}

/// Returns the changes whose items must be restored before the moves in `steps`.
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
    let is_changed = |(path, now): &(&'a String, &Local)| match (base_of(path), now) {
        (Some((_, Base::File(was))), Local::File(now)) => {
            was.stamp != now.stamp && !there.contains(&*was.id)
        }
        (was, _) => was.is_none(),
    };
    let change = |local: &'a str| {
        let mut deleted = Vec::new();
        let above = |at: &&'a str| Some(split(at).0).filter(|it| !it.is_empty());
        for at in std::iter::successors(Some(local), above) {
            let Some((path, base)) = base_of(at).filter(|it| !it.1.id().is_empty()) else {
                continue;
            };
            if moved.contains(base.id()) {
                return (!deleted.is_empty()).then_some(CarriedChange { local, deleted });
            }
            if !there.contains(base.id()) {
                // The user has taken it out of the folder that it would be restored to.
                (matching.base_of(split(at).0) == Some(split(path).0)).then_some(())?;
                deleted.push(path.as_str());
            }
        }
        None
    };
    trees.local.iter().filter(is_changed).filter_map(|it| change(it.0)).collect()
}
