//! Finds the items that the user took out of a folder before dragging it to another synced folder.
//!
//! If the destination syncs first, the server moves them along, and they have to be moved back.

use std::collections::{BTreeMap, BTreeSet};

use api_sync_core::{Inode, Local, Trees, split};

use super::relocate::Claims;
use crate::reconcile::folders::chain;
use crate::state::ledger::Key;
use crate::state::{State, StateError};

/// Returns the ids of such items by their paths in the base.
pub(super) fn taken_along(
    state: &State,
    trees: &Trees,
) -> Result<BTreeMap<String, String>, StateError> {
    let (mut stayed, mut present) = (Vec::new(), None::<BTreeSet<Inode>>);
    let nodes = state.view()?.nodes;
    for (path, base) in trees.base.iter().filter(|it| !trees.remote.contains_key(it.0)) {
        let present =
            present.get_or_insert_with(|| trees.local.values().map(Local::inode).collect());
        if base.inode().born != 0
            && present.contains(&base.inode())
            && trees.base.get(split(path).0).is_some_and(|it| !present.contains(&it.inode()))
            && nodes.get(base.id())?.is_none()
        {
            let folders = chain(split(path).0).filter_map(|at| trees.base.get(at));
            stayed.push((path, base.id(), Vec::from_iter(folders)));
        }
    }
    let mut found = BTreeMap::new();
    if stayed.is_empty() {
        return Ok(found);
    }
    let keys = Vec::from_iter(stayed.iter().flat_map(|it| &it.2).map(|it| Key::Id(it.id())));
    for ledger in state.ledger().others()? {
        // A claim ends only after its rows are written.
        let (claims, rows) = (Claims::load(&ledger)?, ledger.search(&keys)?);
        let latest: BTreeMap<_, _> = rows.iter().map(|row| (row.base.id(), row)).collect();
        for (path, id, folders) in &stayed {
            let has_arrived = folders.iter().any(|folder| {
                claims.items.contains_key(folder.id())
                    || latest
                        .get(folder.id())
                        .is_some_and(|it| !it.is_removed && it.base == **folder)
            });
            found.extend(has_arrived.then(|| ((*path).clone(), (*id).to_owned())));
        }
    }
    Ok(found)
}
