//! Finds the items that a colleague has moved across the edge of an excluded folder while they
//! have unsent changes. Planned as a deletion and a new item, those changes would become a twin.
//! Also finds a name that was used again after its file was moved into such a folder, or to a path
//! that the share refuses.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use api_sync_core::{
    Base, Hold, Local, Reason, Trees, Unsynced, changed_locally, is_edited, join, split,
};
use node_base::save_names::{is_backup_of, is_derived_from};

use super::Source;
use crate::local::disk::Kind;
use crate::local::scan::{self, Scan};
use crate::local::search::MissingItems;
use crate::reconcile::pair::Pair;
use crate::state::StateError;

type Found = Result<BTreeMap<String, Unsynced>, StateError>;

fn shown(disk: &Path) -> String {
    disk.display().to_string()
}

/// Returns the paths of `trees` that wait for an unsynced place in one of the `folders`.
pub(super) fn holds(trees: &Trees, folders: &[Source<'_>]) -> Result<Vec<Hold>, StateError> {
    let (mut found, mut changed) = (BTreeMap::new(), None);
    let has_left =
        |it: &(&String, &Base)| trees.remote.get(it.0).is_none_or(|now| now.id() != it.1.id());
    for folder @ Source { pair, state, round } in folders {
        found.append(&mut moved_out(trees, folders, folder)?);
        for (path, base) in trees.base.iter().filter(has_left) {
            let (changed, inodes) = changed.get_or_insert_with(|| {
                let inodes = BTreeSet::from_iter(trees.local.values().map(Local::inode));
                (changed_locally(trees), inodes)
            });
            if changed.contains(path.as_str())
                && (trees.local.contains_key(path) || inodes.contains(&base.inode()))
                && let Some(now) = state.view.nodes.path(pair.root_id(), base.id())?
                && !round.selection.takes_folder(split(&now).0)
            {
                found.insert(path.clone(), Unsynced::Folder(shown(&pair.root.join(split(&now).0))));
            }
        }
        found.append(&mut moved_in_and_replaced(trees, folder)?);
    }
    Ok(found.into_iter().map(|(path, it)| Hold { path, reason: Reason::Unsynced(it) }).collect())
}

/// Returns the files that the user has moved into an excluded folder or to a refused path, and
/// whose paths other items have taken. Of the excluded folders, only those that were once synced
/// count, since editors keep backups in others.
fn moved_in_and_replaced(trees: &Trees, Source { pair, state, round }: &Source<'_>) -> Found {
    let (view, refused, mut found) = (&state.view, &round.refused, BTreeMap::new());
    if refused.is_empty() && !view.has_excluded()? {
        return Ok(found);
    }
    let here = BTreeMap::from_iter(trees.local.iter().map(|(path, it)| (it.inode(), path)));
    // The user may also have renamed or moved a folder above the file.
    let current_path = |path: &str| {
        path.rmatch_indices('/').find_map(|(end, _)| {
            let inode = trees.base.get(&path[..end])?.inode();
            let folder = here.get(&inode).filter(|_| inode.born != 0)?;
            Some(join(folder, &path[end + 1..]))
        })
    };
    let there = trees.remote_paths();
    let (mut scan, mut replaced) = (Scan::default(), BTreeMap::new());
    for (path, was) in trees.base.iter().filter(|it| !it.1.is_folder()) {
        if was.inode().born != 0
            && !here.contains_key(&was.inode())
            && there.contains_key(was.id())
            && let Some(now) =
                trees.local.get(path).or_else(|| trees.local.get(&current_path(path)?))
        {
            scan.tree.insert(path.clone(), *now);
            replaced.insert(path.clone(), was.clone());
        }
    }
    let Some(born) = replaced.values().map(|it| it.inode().born).min() else { return Ok(found) };
    let is_moved = |path: &str, name: &str| {
        !is_backup_of(name, split(path).1) && !is_derived_from(name, split(path).1)
    };
    for (path, was) in &replaced {
        if let Some(to) = refused.get(&was.inode()).filter(|to| is_moved(path, split(to).1)) {
            found.insert(path.clone(), Unsynced::Name(shown(&pair.root.join(to))));
        }
    }
    let missing = MissingItems::of(&scan, &replaced);
    for top in view.excluded_folders()? {
        for it in missing.find(&pair.host, pair.root.join(top), Path::new(""), born / 1_000_000) {
            let name = it.disk.file_name().unwrap_or_default().to_string_lossy();
            if is_moved(&it.path, &name) {
                found
                    .insert(it.path, Unsynced::Folder(shown(it.disk.parent().unwrap_or(&it.disk))));
            }
        }
    }
    Ok(found)
}

/// Returns the new items on the server that are still in an excluded folder here, with changes.
/// A move to another unsynced place is a change of the folder that the item has left.
fn moved_out(
    trees: &Trees,
    members: &[Source<'_>],
    Source { pair, state, .. }: &Source<'_>,
) -> Found {
    let (view, mut found) = (&state.view, BTreeMap::new());
    if !view.has_excluded()? {
        return Ok(found);
    }
    let mut new = trees.remote_paths();
    for base in trees.base.values() {
        new.remove(base.id());
    }
    let rows = state.ledger().latest(new.keys().copied())?;
    let excluded = view.find_excluded(&rows.keys().map(String::as_str).collect())?;
    // A folder's children may be in a later slice.
    let mut items = excluded.clone();
    for (path, _) in excluded.iter().filter(|it| it.1.is_folder()) {
        items.extend(view.excluded_children(path)?.into_iter().map(|(path, it)| (path, it.0)));
    }
    let mut moved = moved_unseen(trees, members, pair, items)?;
    for (path, disk) in &moved {
        if let Some(folder) = excluded.get(split(path).0)
            && let Some((now, _)) = disk.parent().and_then(|it| pair.host.inode_and_mtime(it))
            && now != folder.inode()
        {
            found.insert(new[folder.id()].to_owned(), Unsynced::Changes(shown(disk)));
        }
    }
    for (path, base) in excluded {
        let disk = moved.remove(&path).unwrap_or_else(|| pair.root.join(&path));
        let is_changed = match (&base, pair.host.lookup(&disk)) {
            (Base::File(was), Ok(Some(Kind::File { seen, .. }))) => {
                is_edited(was.stamp, seen.stamp)
            }
            (Base::Folder { .. }, Ok(Some(Kind::Folder { .. }))) => {
                let (known, entries) =
                    (view.excluded_children(&path)?, pair.host.list(&disk).unwrap_or_default());
                entries.iter().any(|it| {
                    let was =
                        known.get(&join(&path, &scan::normalize_name(&it.shown, pair.policy)));
                    let now = it.kind.as_ref().ok().and_then(|kind| kind.inode());
                    !it.shown.starts_with('.') && was.is_none_or(|was| now != Some(was.0.inode()))
                })
            }
            (_, _) => false,
        };
        if is_changed {
            found.insert(new[base.id()].to_owned(), Unsynced::Changes(shown(&disk)));
        }
    }
    Ok(found)
}

/// Returns where those of the excluded items are that the user has moved to another excluded place.
fn moved_unseen(
    trees: &Trees,
    members: &[Source<'_>],
    pair: &Pair,
    mut items: BTreeMap<String, Base>,
) -> Result<BTreeMap<String, PathBuf>, StateError> {
    items.retain(|path, was| {
        was.inode().born != 0 && pair.host.inode_and_mtime(&pair.root.join(path)).is_none()
    });
    if items.is_empty() {
        return Ok(BTreeMap::new());
    }
    let visible = BTreeSet::from_iter(trees.local.values().map(Local::inode));
    let (missing, mut unseen) = (MissingItems::of(&Scan::default(), &items), BTreeMap::new());
    for Source { pair: member, state, .. } in members {
        let mut found = missing.find(&pair.host, member.root.clone(), Path::new(""), 0);
        // The trees lack the folders that have not changed.
        let synced = state.ledger().synced_inodes(found.iter().map(|it| it.inode))?;
        found.retain(|it| {
            it.is_certain && !visible.contains(&it.inode) && !synced.contains(&it.inode)
        });
        unseen.extend(found.into_iter().map(|it| (it.path, it.disk)));
    }
    Ok(unseen)
}
