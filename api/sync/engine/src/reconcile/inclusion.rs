//! Returns the base of an excluded item when it is included again.
//!
//! Its untouched files then follow what colleagues did meanwhile. What is missing locally was
//! removed to free space, and is downloaded.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use api_sync_core::{Base, Inode, join, split};

use crate::host::Host;
use crate::local::disk::Kind;
use crate::local::filter::normalised;
use crate::local::scan::is_part;
use crate::state::view::ExcludedEntry;
use crate::state::{Edit, State, StateError};

/// `top` is the item's path in the tree, and `disk` on the disk.
pub(super) fn edits(state: &State, top: &str, disk: PathBuf) -> Result<Vec<Edit>, StateError> {
    let present = present(&state.host, top, disk, state.view()?.excluded_subtree(top)?);
    Ok([vec![Edit::Forget { path: top.to_owned() }], present].concat())
}

/// Returns the edits that add those of the entries to the base that are on the disk.
pub(super) fn present(
    host: &Host,
    top: &str,
    disk: PathBuf,
    entries: impl IntoIterator<Item = (String, ExcludedEntry)>,
) -> Vec<Edit> {
    let mut local: BTreeMap<String, Kind> = BTreeMap::new();
    let kind = host.look(&disk).ok().flatten();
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
            (base, _) => base.inode().born != 0 && inodes.contains(&base.inode()),
        };
        if is_present && folders.contains(split(&path).0) {
            folders.extend(base.is_folder().then(|| path.clone()));
            edits.push(Edit::Base { path, base, chunks });
        }
    }
    edits
}
