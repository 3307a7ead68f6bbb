//! Returns the base of an excluded item when it is included again.
//!
//! Its untouched files then follow what colleagues did meanwhile. What is missing locally was
//! removed to free space, and is downloaded.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use api_sync_core::{Base, Inode, join, split};

use crate::host::Host;
use crate::local::disk::Kind;
use crate::local::filter::normalised;
use crate::local::scan::{Scan, is_part};
use crate::local::search::MissingItems;
use crate::state::ledger::SEARCHING_SINCE;
use crate::state::view::ExcludedEntry;
use crate::state::{Edit, State, StateError};

/// Returns the paths of the excluded items that the user has moved to another place in this synced
/// folder or one beside it, where they are not synced yet, and of the folders above them.
pub(crate) fn taken_out(state: &State, root: &Path) -> Result<BTreeSet<String>, StateError> {
    let (host, mut absent) = (&state.host, state.view()?.excluded_where(|_| true)?);
    absent.retain(|path, _| host.inode_and_mtime(&root.join(path)).is_none());
    find_absent(state, root, absent, &BTreeSet::new())
}

/// The same for the given entries. The `leaving` inodes are only synced under their old paths.
pub(crate) fn find_absent(
    state: &State,
    root: &Path,
    mut absent: BTreeMap<String, Base>,
    leaving: &BTreeSet<Inode>,
) -> Result<BTreeSet<String>, StateError> {
    absent.retain(|_, was| was.inode().born != 0);
    let (missing, mut found) = (MissingItems::of(&Scan::default(), &absent), BTreeSet::new());
    for ledger in state.ledger().others()?.iter().chain([state.ledger()]) {
        let top = PathBuf::from(ledger.owner()?.unwrap_or_default().root);
        if top.parent() == root.parent() && !missing.is_empty() {
            let sightings = missing.find(&state.host, top, Path::new(""), 0);
            let synced = &ledger.synced_inodes(sightings.iter().map(|it| it.inode))? - leaving;
            let new = sightings.iter().filter(|it| it.is_certain && !synced.contains(&it.inode));
            found.extend(
                new.flat_map(|it| {
                    it.path.match_indices('/').map(|(end, _)| &it.path[..end]).chain([&*it.path])
                })
                .map(str::to_owned),
            );
        }
    }
    if !found.is_empty() {
        // They may have left long before the last scan.
        state.ledger().store(SEARCHING_SINCE, &0)?;
    }
    Ok(found)
}

/// `top` is the item's path in the tree, and `disk` on the disk.
pub(crate) fn edits(
    state: &State,
    top: &str,
    disk: PathBuf,
    taken: &BTreeSet<String>,
) -> Result<Vec<Edit>, StateError> {
    let present = present(&state.host, top, disk, state.view()?.excluded_subtree(top)?, taken);
    Ok([vec![Edit::Forget { path: top.to_owned() }], present].concat())
}

/// Returns the edits that add those of the entries to the base that are on the disk, or `taken`.
pub(crate) fn present(
    host: &Host,
    top: &str,
    disk: PathBuf,
    entries: impl IntoIterator<Item = (String, ExcludedEntry)>,
    taken: &BTreeSet<String>,
) -> Vec<Edit> {
    let mut local: BTreeMap<String, Kind> = BTreeMap::new();
    let kind = host.lookup(&disk).ok().flatten();
    let mut open = Vec::from_iter(kind.map(|kind| (top.to_owned(), disk, kind)));
    while let Some((path, disk, kind)) = open.pop() {
        if matches!(kind, Kind::Folder { .. }) {
            for entry in host.list(&disk).unwrap_or_default() {
                let (Some(name), Ok(kind)) = (entry.name, entry.kind) else { continue };
                // An interrupted eviction leaves a file under such a name.
                if !is_part(&name) {
                    open.push((join(&path, &normalised(&name)), disk.join(name), kind));
                }
            }
        }
        local.insert(path, kind);
    }
    let inodes: BTreeSet<Inode> = local.values().filter_map(|kind| kind.inode()).collect();
    let stamp =
        |kind: &Kind| if let Kind::File { seen, .. } = kind { Some(seen.stamp) } else { None };
    let stamps = BTreeSet::from_iter(local.values().filter_map(stamp));
    let (mut edits, mut folders) = (Vec::new(), BTreeSet::from([split(top).0.to_owned()]));
    for (path, (mut base, chunks)) in entries {
        let is_present = match (&mut base, local.get(&path)) {
            (Base::File(was), Some(Kind::File { seen, .. })) => {
                // No scan has looked for writes that keep the time, so its content is compared.
                let is_unchanged = was.stamp == seen.stamp;
                was.stamp.modified = was.stamp.modified.wrapping_add(is_unchanged.into());
                true
            }
            (Base::Folder { .. }, Some(Kind::Folder { .. })) => true,
            (Base::File(was), _) if stamps.contains(&was.stamp) => true,
            (base, _) => base.inode().born != 0 && inodes.contains(&base.inode()),
        };
        if (is_present || taken.contains(&path)) && folders.contains(split(&path).0) {
            folders.extend(base.is_folder().then(|| path.clone()));
            edits.push(Edit::Base { path, base, chunks });
        }
    }
    edits
}
