//! Records the server's state after each batch of changes in a scripted sync test, so that a run in
//! one share can be compared with a run in several.

use std::collections::BTreeMap;

use raft_meta::table::item::ItemId;
use simulator_machine::MachineOptions;

use crate::check::Violation;
use crate::sync::checks::{IDENTITY, ONE_TREE, differences, violation};
use crate::sync::ledger::{Ledger, Role};
use crate::sync::server::ServerView;
use crate::sync::{CONFLICT_MARK, NAMES, Tree};

/// The server's state after each batch, in terms that are the same in any run of the script.
#[derive(Default)]
pub(super) struct Outcome {
    /// Where and when each id was first seen.
    origins: BTreeMap<ItemId, String>,
    /// Each item's origin, versions and readers.
    states: Vec<Tree>,
}

impl Outcome {
    pub(super) fn record(&mut self, view: &ServerView) {
        let (mut state, batch) = (Tree::new(), self.states.len());
        // A folder at the top has no id if it is a share.
        for (path, id) in view.ids.iter().filter(|(path, _)| path.contains('/')) {
            let is_denied = view.denied[NAMES.len() - 1].contains(path);
            let path = without_conflict_times(path);
            let origin = self.origins.entry(*id).or_insert(format!("{path} of batch {batch}"));
            let versions = view.versions.iter().filter(|it| it.0 == *id);
            let writes = Vec::from_iter(versions.filter_map(|it| it.1.lines().last())).join(" ");
            let text = state.entry(path).or_default().get_or_insert_default();
            text.push_str(&format!("{origin} {writes}{}", if is_denied { " denied" } else { "" }));
        }
        self.states.push(state);
    }
}

fn without_conflict_times(path: &str) -> String {
    let parts = path.split(CONFLICT_MARK).map(|it| it.split_once(')').map_or(it, |it| it.1));
    Vec::from_iter(parts).join(" (conflict)")
}

/// C7: both runs must have the same paths, ids, versions and readers.
pub(super) fn compare(one: &Outcome, several: &Outcome) -> Option<Violation> {
    one.states.iter().zip(&several.states).enumerate().find_map(|(batch, (one, several))| {
        let summary = format!("after batch {batch}, several shares differ from one");
        violation(ONE_TREE, &summary, &differences(one, several))
    })
}

/// C4, which also holds while a change waits: the server has every item that no user deleted.
pub(super) fn check_kept(
    ledger: &Ledger,
    view: &ServerView,
    machine: &MachineOptions,
) -> Option<Violation> {
    let mut findings = Vec::new();
    for (number, item) in ledger.items.iter().enumerate().filter(|it| it.1.is_recognizable(machine))
    {
        let (Some(id), Some(path)) = (item.id, ledger.path(number)) else { continue };
        let is_item = |at: &&String| ledger.find(at, view.tree[*at].as_deref()) == Some(number);
        let paths = Vec::from_iter(view.ids.keys().filter(is_item));
        let is_open = |at: &&String| !view.denied[NAMES.len() - 1].contains(*at);
        let what = match paths[..] {
            _ if item.role == Role::Restricted && paths.iter().any(is_open) => "lost its denial",
            [] if !view.ids.values().any(|it| *it == id) => "is in no share",
            [at] if view.ids[at] != id => "has another id",
            [_, _, ..] => "is doubled",
            _ => continue,
        };
        findings.push((path, format!("{what} after {:?}", item.changes)));
    }
    violation(IDENTITY, "the server did not keep an item", &findings)
}

#[cfg(test)]
mod tests {
    use super::without_conflict_times;

    #[test]
    fn conflict_copies_of_different_times_compare_equal() {
        assert_eq!(without_conflict_times("a/b (conflict of ann 12).txt"), "a/b (conflict).txt");
        assert_eq!(without_conflict_times("a/b.txt"), "a/b.txt");
    }
}
