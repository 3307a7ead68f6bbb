//! Collects the lists of paths that a run stores for administrators.

use std::collections::{BTreeMap, BTreeSet};

use api_ops::meta::table::connector::{
    ActionKind, Direction, PathList, PathListKind, RunMode, SourcePrincipal,
};
use api_sync_core::is_within;

use super::planning::{Decision, Planner, Snapshot};
use super::review::{HeldFiles, digest};
use super::source_tree::{SourceTree, inside};

/// Every run skips the same paths, so one that starts by itself lists only this many.
const EXAMPLES_MAX: usize = 10;

/// Each list has limits of its own, so a long one never displaces another.
#[derive(Default)]
pub(super) struct PathLists(BTreeMap<PathListKind, (PathList, usize)>);

impl PathLists {
    /// Lists what a pass leaves out: held deletions, and what the filter excludes.
    pub(super) fn of_pass(
        planner: &Planner,
        source: &SourceTree,
        snapshot: &Snapshot,
        decision: &Decision,
    ) -> Self {
        let mut lists = Self::of_held(&decision.held);
        let mut skipped = BTreeSet::new();
        for (path, reason) in &source.skip_reasons {
            if planner.direction != Direction::Export || snapshot.items.contains_key(path) {
                lists.add(PathListKind::Skipped(*reason), path);
                skipped.insert(path.clone());
            }
        }
        for (path, item) in &snapshot.items {
            if planner.direction != Direction::Import
                && !path.is_empty()
                && !snapshot.records.contains_key(path)
                && !is_within(&skipped, path)
                && let Some(reason) = planner.filter.skip_reason(path, item.file.is_none())
            {
                lists.add(PathListKind::Skipped(reason), path);
                skipped.insert(path.clone());
            }
        }
        lists
    }

    pub(super) fn of_held(held: &HeldFiles) -> Self {
        let mut lists = Self::default();
        for (action, path) in held {
            lists.add(PathListKind::Held(*action), path);
        }
        if !held.is_empty() {
            lists.add(PathListKind::HeldDigest, &digest(held));
        }
        lists
    }

    pub(super) fn add(&mut self, kind: PathListKind, path: &str) {
        let empty = || (PathList { kind, total: 0, paths: Vec::new() }, 0);
        let (list, bytes) = self.0.entry(kind).or_insert_with(empty);
        list.total += 1;
        *bytes += path.len();
        if list.paths.len() < PathList::PATHS_MAX && *bytes <= PathList::BYTES_MAX {
            list.paths.push(path.to_owned());
        }
    }

    /// Adds a path. A folder that is deleted in the share is listed as the files in it.
    pub(super) fn add_files(&mut self, kind: PathListKind, path: &str, snapshot: &Snapshot) {
        let has_contents = kind == PathListKind::Planned(ActionKind::DeleteInShare);
        let below = snapshot.items.range(inside(path));
        let mut files = below.filter(|(_, item)| item.file.is_some()).peekable();
        if has_contents && files.peek().is_some() {
            files.for_each(|(file, _)| self.add(kind, file));
        } else {
            self.add(kind, path);
        }
    }

    pub(super) fn finish(mut self, mode: RunMode, principals: &[SourcePrincipal]) -> Vec<PathList> {
        for principal in principals.iter().filter(|principal| principal.target.is_none()) {
            self.add(PathListKind::Unmapped, principal.name.as_ref().unwrap_or(&principal.id));
        }
        let mut lists: Vec<PathList> = self.0.into_values().map(|(list, _)| list).collect();
        let is_automatic = matches!(mode, RunMode::Scheduled | RunMode::Change);
        for list in &mut lists {
            if is_automatic && !matches!(list.kind, PathListKind::Held(_)) {
                list.paths.truncate(EXAMPLES_MAX);
            }
        }
        lists
    }
}

#[cfg(test)]
mod tests {
    use api_ops::meta::table::connector::{ActionKind, PathList, PathListKind, RunMode};

    use super::PathLists;

    #[test]
    fn a_long_list_is_counted_in_full_and_displaces_no_other() {
        for (length, listed) in [(1, PathList::PATHS_MAX), (4_096, PathList::BYTES_MAX / 4_096)] {
            let mut lists = PathLists::default();
            for _ in 0..2_000 {
                lists.add(PathListKind::Planned(ActionKind::Pull), &"x".repeat(length));
            }
            lists.add(PathListKind::Planned(ActionKind::DeleteAtSource), "last");
            let lists = lists.finish(RunMode::DryRun, &[]);
            let sizes: Vec<_> = lists.iter().map(|list| (list.total, list.paths.len())).collect();
            assert_eq!(sizes, [(2_000, listed), (1, 1)]);
            assert!(lists.iter().all(PathList::is_within_limits));
        }
    }
}
