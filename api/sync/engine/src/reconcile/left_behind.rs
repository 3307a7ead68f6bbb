//! Keeps unsent changes in a folder that the user has moved, if their item did not come along.
//!
//! A colleague may delete or move an item just before the folder's move, and restore it at any
//! time. Following that item would take the changes to the folder's old readers. So each move is
//! recorded until the server has everything that the base has below it.

use std::collections::{BTreeMap, BTreeSet};

use api_sync_core::{Cause, Departure, Step, Trees, is_within, split};
use serde::{Deserialize, Serialize};

use crate::reconcile::exclusion::changed_locally;
use crate::reconcile::folders::chain;
use crate::reconcile::history::History;
use crate::state::{Edit, State, StateError};

/// The ledger's record of [`MovedItems`].
const MOVED: &str = "moved";

/// The items that the user has moved to another folder, by id.
type MovedItems = BTreeMap<String, MovedItem>;

#[derive(Clone, Default, Serialize, Deserialize)]
struct MovedItem {
    /// The server had deleted it, so only its local copy has moved.
    is_deleted: bool,
    /// The ids below it that colleagues had moved out before. Changes follow those.
    moved_out: BTreeSet<String>,
}

/// A base entry of a moved item that the server does not have in that item.
struct MissingEntry<'a> {
    path: &'a str,
    id: &'a str,
    /// The server has it in another place.
    is_elsewhere: bool,
}

/// The paths of the items in the trees, by id.
struct PathIndex<'a> {
    trees: &'a Trees,
    base: BTreeMap<&'a str, &'a str>,
    remote: BTreeMap<&'a str, &'a str>,
}

impl<'a> PathIndex<'a> {
    fn of(trees: &'a Trees) -> Self {
        let base = trees.base.iter().map(|(path, it)| (it.id(), path.as_str())).collect();
        let remote = trees.remote.iter().map(|(path, it)| (it.id(), path.as_str())).collect();
        Self { trees, base, remote }
    }

    fn missing_entries(&self, id: &str, moved: &MovedItem) -> Vec<MissingEntry<'a>> {
        let Some(&top) = self.base.get(id) else { return Vec::new() };
        // A restore puts a deleted item into its old folder.
        let now = self.remote.get(id).copied().filter(|now| !moved.is_deleted || *now == top);
        let base = &self.trees.base;
        let below = base.range(format!("{top}/")..format!("{top}0"));
        let mut missing = Vec::new();
        for (path, entry) in base.get_key_value(top).into_iter().chain(below) {
            let (id, there) = (entry.id(), self.remote.get(entry.id()));
            let is_inside = there.is_some_and(|there| chain(there).any(|it| Some(it) == now));
            if !is_inside && !id.is_empty() && !moved.moved_out.contains(id) {
                missing.push(MissingEntry { path, id, is_elsewhere: there.is_some() });
            }
        }
        missing
    }
}

fn load(state: &State) -> Result<MovedItems, StateError> {
    Ok(state.ledger().load(MOVED)?.unwrap_or_default())
}

fn add(state: &State, mut items: MovedItems) -> Result<(), StateError> {
    if items.is_empty() {
        return Ok(());
    }
    let mut all = load(state)?;
    all.append(&mut items);
    state.ledger().store(MOVED, &all)
}

/// Returns the id of the folder that a step takes to another parent on the server.
pub(super) fn moved_folder(step: &Step) -> Option<&str> {
    let Step::MoveRemote { from, to, id, is_folder: true, .. } = step else { return None };
    (split(from).0 != split(to).0).then_some(id.as_str())
}

/// Records the items with these ids. Call it before their moves are sent or enter the base.
pub(super) fn record(state: &State, trees: &Trees, ids: &[&str]) -> Result<(), StateError> {
    if ids.is_empty() {
        return Ok(());
    }
    let (index, mut items) = (PathIndex::of(trees), MovedItems::new());
    for &id in ids.iter().filter(|id| !id.is_empty()) {
        let mut item = MovedItem::default();
        let mut missing = index.missing_entries(id, &item);
        // An item that waits is in a place that the trees lack.
        missing.retain(|it| it.is_elsewhere || is_within(&trees.waiting, it.path));
        item.moved_out = missing.into_iter().map(|it| it.id.to_owned()).collect();
        item.is_deleted = !index.remote.contains_key(id);
        items.insert(id.to_owned(), item);
    }
    add(state, items)
}

/// Copies the records to a synced folder that is about to get base entries of `source`.
pub(super) fn pass_on(source: &State, destination: &State) -> Result<(), StateError> {
    add(destination, load(source)?)
}

/// Drops the records that are no longer needed. `trees` must hold all of the folder's changes.
pub(super) fn prune(state: &State, trees: &Trees) -> Result<(), StateError> {
    let mut all = load(state)?;
    if all.is_empty() {
        return Ok(());
    }
    let (index, count) = (PathIndex::of(trees), all.len());
    all.retain(|id, moved| !index.missing_entries(id, moved).is_empty());
    if all.len() == count { Ok(()) } else { state.ledger().store(MOVED, &all) }
}

/// Returns the paths of the changed items that would follow the server out of a moved folder.
pub(super) fn find(state: &State, trees: &Trees) -> Result<BTreeSet<String>, StateError> {
    let all = load(state)?;
    if all.is_empty() {
        return Ok(BTreeSet::new());
    }
    let (index, changed) = (PathIndex::of(trees), changed_locally(trees));
    let missing = all.iter().flat_map(|(id, moved)| index.missing_entries(id, moved));
    let paths = missing.filter(|it| it.is_elsewhere).map(|it| it.path);
    let paths = paths.filter(|path| changed.contains(path) && trees.local.contains_key(*path));
    Ok(paths.map(str::to_owned).collect())
}

/// Clears the ids at and below `paths`. The changes there then become new items with the old
/// restrictions, and the server's items are downloaded.
pub(super) fn detach(
    state: &State,
    history: &mut History,
    trees: &Trees,
    paths: &BTreeSet<String>,
) -> Result<(), StateError> {
    for (path, base) in trees.base.iter().filter(|it| is_within(paths, it.0)) {
        if !base.id().is_empty() {
            history.add(Departure::new(&trees.base, path, Cause::Unlinked), Vec::new());
        }
    }
    let tops = paths.iter().filter(|path| !is_within(paths, split(path).0));
    let mut edits = history.take_edits();
    edits.extend(tops.map(|path| Edit::LeftBehind { path: path.clone() }));
    state.write(&edits)
}
