//! Finds what the user deleted in a folder while it was not synced. That was not meant for the
//! server, so it leaves the base and is downloaded again.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use api_sync_core::{Base, chain, is_within, join, split};
use node_base::NamePolicy;

use crate::failure::Failure;
use crate::local::disk::Kind;
use crate::local::filter::is_wastebasket;
use crate::local::scan;
use crate::state::{State, StateError};

/// Returns the base paths of the items that are nowhere in the folder, nor in one beside it.
pub(crate) fn missing(
    state: &State,
    root: &Path,
    policy: NamePolicy,
) -> Result<BTreeSet<String>, Failure> {
    let mut roots = vec![(root.to_owned(), String::new())];
    let missing = missing_in(state, roots.clone(), policy)?;
    let others = state.ledger().others().map_err(StateError::from)?;
    for owner in others.iter().filter_map(|it| it.owner().ok().flatten()) {
        // The planner could not tell a dragged item from a new one with the same inode number.
        if Path::new(&owner.root).parent() == root.parent()
            && owner.root_inode.born != 0
            && owner.root != root
        {
            roots.push((owner.root.into(), format!("/{}", roots.len())));
        }
    }
    if missing.is_empty() || roots.len() == 1 {
        Ok(missing)
    } else {
        missing_in(state, roots, policy)
    }
}

/// `open` has the folders to search, each with its path in the tree.
fn missing_in(
    state: &State,
    mut open: Vec<(PathBuf, String)>,
    policy: NamePolicy,
) -> Result<BTreeSet<String>, Failure> {
    let (mut local, mut unreadable) = (BTreeMap::new(), BTreeSet::new());

    while let Some((disk, folder)) = open.pop() {
        let entries = match state.host.list(&disk) {
            Ok(entries) => entries,
            Err(error) if folder.is_empty() => return Err(Failure::file("listing", &disk, &error)),
            Err(_) => {
                unreadable.insert(folder);
                continue;
            }
        };
        for entry in entries {
            let (name, path) =
                (&entry.shown, join(&folder, &scan::normalize_name(&entry.shown, policy)));
            match entry.kind {
                _ if scan::is_part(name) || is_wastebasket(name) || scan::is_reserved(name) => {}
                Ok(kind) => {
                    let is_folder = matches!(kind, Kind::Folder { .. });
                    open.extend(is_folder.then(|| (disk.join(name), path.clone())));
                    local.insert(path, kind);
                }
                Err(_) => unreadable.extend([path]),
            }
        }
    }
    let by_inode: BTreeMap<u64, &String> =
        local.iter().filter_map(|(path, kind)| Some((kind.inode()?.number, path))).collect();
    // Where the base's folders are now. Parents come before their children.
    let (mut places, mut missing) = (BTreeMap::<String, String>::new(), BTreeSet::new());
    for (path, base) in state.base()? {
        let (parent, name) = split(&path);
        let moved = by_inode.get(&base.inode().number).filter(|it| is_same(&base, local[**it]));
        let in_parent = || join(places.get(parent).map_or(parent, String::as_str), name);
        let place = moved.map_or_else(in_parent, |it| (*it).clone());
        let is_present = match local.get(&place) {
            Some(Kind::Folder { .. }) => base.is_folder(),
            Some(Kind::File { .. }) => !base.is_folder(),
            Some(Kind::Other) | None => is_within(&unreadable, &place),
        };
        if is_present {
            // An item that was moved out of a deleted folder needs that folder's entry.
            for folder in chain(parent) {
                missing.remove(folder);
            }
        } else {
            missing.insert(path.clone());
        }
        places.extend(base.is_folder().then_some((path, place)));
    }
    Ok(missing)
}

/// Without a birth time, a new file may have the inode of a deleted one.
fn is_same(base: &Base, kind: Kind) -> bool {
    match (base, kind) {
        (Base::Folder { inode: was, .. }, Kind::Folder { inode }) => was.may_be(inode),
        (Base::File(file), Kind::File { seen, .. }) => {
            let (was, now) = (file.stamp, seen.stamp);
            let is_untouched = (was.size, was.modified) == (now.size, now.modified);
            was.inode.may_be(now.inode) && (was.inode.born != 0 || is_untouched)
        }
        (_, _) => false,
    }
}
