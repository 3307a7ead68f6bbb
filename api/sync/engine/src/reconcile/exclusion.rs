//! Holds the items that a colleague has moved across the edge of an excluded folder while they
//! have unsent changes. Planned as a deletion and a new item, those changes would become a twin.
//! Also holds a name that was used again after its file was moved into such a folder, or to a path
//! that the share refuses.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use api_language::{Message, message};
use api_sync_core::{Base, Local, NameProblem, Remote, Stamp, Trees, join, split};
use node_base::save_names::{is_backup_of, is_derived_from};

use crate::failure::skip_message;
use crate::local::disk::Kind;
use crate::local::scan::{self, Scan};
use crate::local::search::MissingItems;
use crate::reconcile::folders::chain;
use crate::reconcile::pair::Pair;
use crate::reconcile::round::Round;
use crate::state::{State, StateError};

pub(super) fn moved_to_unsynced(folder: &Path) -> Message {
    message!(
        "it was moved to {folder}, which is not synced here. Sync that folder to send your changes",
        folder = folder.display()
    )
}

fn unsent_changes(disk: &Path) -> Message {
    let path = disk.display();
    message!("it has unsent changes at {path}. Sync that folder, or remove them", path)
}

/// A base stamp is one nanosecond late when only its content has to be compared again.
pub(super) fn is_edited(was: Stamp, now: Stamp) -> bool {
    (was.size, was.inode) != (now.size, now.inode) || was.modified.abs_diff(now.modified) > 1
}

/// Returns the paths at or below which the disk differs from the base.
pub(super) fn changed_locally(trees: &Trees) -> BTreeSet<&str> {
    let is_changed = |(path, now): &(&String, &Local)| match (trees.base.get(*path), now) {
        (Some(Base::File(was)), Local::File(now)) => is_edited(was.stamp, now.stamp),
        (was, _) => was.is_none_or(|it| it.inode() != now.inode()),
    };
    let missing = trees.base.keys().filter(|path| !trees.local.contains_key(*path));
    let paths = trees.local.iter().filter(is_changed).map(|it| it.0).chain(missing);
    paths.flat_map(|path| chain(path)).collect()
}

/// Returns the paths of `trees` that wait for an unsynced place in `pair`, with the reasons.
/// `members` are the synced folders that `trees` covers.
pub(super) fn waiting(
    trees: &Trees,
    members: &[(&Pair, &State)],
    pair: &Pair,
    state: &State,
    round: &Round,
) -> Result<BTreeMap<String, Message>, StateError> {
    let (mut found, mut changed, view) =
        (moved_out(trees, members, pair, state)?, None, state.view()?);
    let has_left =
        |it: &(&String, &Base)| trees.remote.get(it.0).is_none_or(|now| now.id() != it.1.id());
    for (path, base) in trees.base.iter().filter(has_left) {
        let (changed, inodes) = changed.get_or_insert_with(|| {
            (changed_locally(trees), BTreeSet::from_iter(trees.local.values().map(Local::inode)))
        });
        if changed.contains(path.as_str())
            && (trees.local.contains_key(path) || inodes.contains(&base.inode()))
            && let Some(now) = view.nodes.path(pair.root_id(), base.id())?
            && !round.selection.takes_folder(split(&now).0)
        {
            found.insert(path.clone(), moved_to_unsynced(&pair.root.join(split(&now).0)));
        }
    }
    found.append(&mut moved_in_and_replaced(trees, pair, state, round)?);
    Ok(found)
}

/// Returns the files that the user has moved into an excluded folder or to a refused path, and
/// whose paths other items have taken. Of the excluded folders, only those that were once synced
/// count, since editors keep backups in others.
fn moved_in_and_replaced(
    trees: &Trees,
    pair: &Pair,
    state: &State,
    round: &Round,
) -> Result<BTreeMap<String, Message>, StateError> {
    let (view, mut found) = (state.view()?, BTreeMap::new());
    // The scan has the refused paths, but not the ignored ones.
    let refused = round.trees.left_here.iter().filter(|it| round.scan.tree.contains_key(it.1));
    let refused = BTreeMap::from_iter(refused);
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
    let there = BTreeSet::from_iter(trees.remote.values().map(Remote::id));
    let (mut scan, mut replaced) = (Scan::default(), BTreeMap::new());
    for (path, was) in trees.base.iter().filter(|it| !it.1.is_folder()) {
        if was.inode().born != 0
            && !here.contains_key(&was.inode())
            && there.contains(was.id())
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
            let renamed = NameProblem::Renamed(pair.root.join(to).display().to_string());
            found.insert(path.clone(), skip_message(&renamed, path, pair.policy));
        }
    }
    let missing = MissingItems::of(&scan, &replaced);
    for top in view.excluded_folders()? {
        for it in missing.find(&pair.host, pair.root.join(top), Path::new(""), born / 1_000_000) {
            let name = it.disk.file_name().unwrap_or_default().to_string_lossy();
            if is_moved(&it.path, &name) {
                found.insert(it.path, moved_to_unsynced(it.disk.parent().unwrap_or(&it.disk)));
            }
        }
    }
    Ok(found)
}

/// Returns the new items on the server that are still in an excluded folder here, with changes.
/// A move to another unsynced place is a change of the folder that the item has left.
fn moved_out(
    trees: &Trees,
    members: &[(&Pair, &State)],
    pair: &Pair,
    state: &State,
) -> Result<BTreeMap<String, Message>, StateError> {
    let (view, mut found) = (state.view()?, BTreeMap::new());
    if !view.has_excluded()? {
        return Ok(found);
    }
    let mut new = BTreeMap::from_iter(trees.remote.iter().map(|(path, it)| (it.id(), path)));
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
            found.insert(new[folder.id()].clone(), unsent_changes(disk));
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
            found.insert(new[base.id()].clone(), unsent_changes(&disk));
        }
    }
    Ok(found)
}

/// Returns where those of the excluded items are that the user has moved to another excluded place.
fn moved_unseen(
    trees: &Trees,
    members: &[(&Pair, &State)],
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
    for (member, state) in members {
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
