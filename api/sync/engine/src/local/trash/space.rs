//! The space that all of a user's local trashes take. All functions block.
//!
//! Only a *spare copy* is removed to free space: a file that still has the content of a version
//! that the server received. Anything else may exist nowhere else, such as the discarded side of a
//! conflict. So may the files of a lost share, if the server was restored from a backup.
//!
//! `inner` lists trashes at the top of synced folders. The index cannot find those after a move.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::PoisonError;

use api_sync_core::{trash_excess, trash_yield};
use serde::Serialize;

use super::{FOLDER, HOMES, INDEXES, LOST_SHARES, children, list_batches};
use super::{remove_empty_parents, remove_if_equal};
use crate::failure::Failure;
use crate::host::Host;
use crate::local::disk::Kind;
use crate::state::Chunk;
use crate::state::trash_index::read_page;

/// What a file may need beyond its size: the rest of its last block, and its entry in the folder.
const OVERHEAD_BYTES: u64 = 64 << 10;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct TrashUsage {
    pub bytes: u64,
    pub files: u64,
    /// How many of the files are not known to be spare copies.
    pub unconfirmed_files: u64,
}

/// A file that has the path and size of an entry of the index. Its content is checked at removal.
struct SpareCopy {
    place: Rc<Path>,
    file: PathBuf,
    bytes: u64,
    chunks: Vec<Chunk>,
}

/// Returns the subfolders of one of the state's folders.
fn state_children(host: &Host, name: &str) -> Vec<PathBuf> {
    host.directories().map(|own| children(host, &own.state.join(name))).unwrap_or_default()
}

/// Returns the spare copies by the id of their file system, oldest first.
fn find_spare_copies(host: &Host, inner: &[PathBuf]) -> BTreeMap<u64, Vec<SpareCopy>> {
    let mut times = Vec::new();
    for index in state_children(host, INDEXES).iter().filter(|it| !it.ends_with(LOST_SHARES)) {
        times.extend(list_batches(host, index).into_iter().map(|time| (time, index.clone())));
    }
    times.sort();
    let mut places: BTreeMap<PathBuf, Option<(u64, Vec<String>)>> = BTreeMap::new();
    let mut found: BTreeMap<u64, Vec<SpareCopy>> = BTreeMap::new();
    for (time, index) in times {
        let pages = children(host, &index.join(&time));
        let mut by_place: BTreeMap<PathBuf, Vec<_>> = BTreeMap::new();
        for entry in pages.iter().filter_map(|page| read_page(host, page)).flatten() {
            by_place.entry(entry.place.clone()).or_default().push(entry);
        }
        for (recorded, entries) in by_place {
            let has_moved = matches!(host.lookup(&recorded), Ok(None));
            for place in if has_moved { inner } else { std::slice::from_ref(&recorded) } {
                let read = || Some((host.files().volume(place).ok()?, list_batches(host, place)));
                let known = places.entry(place.clone()).or_insert_with(read);
                let Some((volume, batches)) = known else { continue };
                let place: Rc<Path> = Rc::from(place.as_path());
                let copies = found.entry(*volume).or_default();
                for batch in batches.iter().filter(|name| name.starts_with(&time)) {
                    copies.extend(entries.iter().filter_map(|entry| {
                        let (place, bytes) = (Rc::clone(&place), entry.size());
                        let file = place.join(batch).join(&entry.path);
                        host.seen(&file).filter(|seen| seen.stamp.size == bytes)?;
                        Some(SpareCopy { place, file, bytes, chunks: entry.chunks.clone() })
                    }));
                }
            }
        }
    }
    found
}

fn total_bytes(copies: &[SpareCopy]) -> u64 {
    copies.iter().map(|copy| copy.bytes).sum()
}

/// Removes the first copies until `wanted` bytes are free. Returns whether it removed any.
fn remove_oldest(host: &Host, copies: &[SpareCopy], wanted: u64) -> bool {
    let mut freed = 0;
    for SpareCopy { place, file, bytes, chunks } in copies {
        if freed >= wanted {
            break;
        }
        match remove_if_equal(host, file, chunks) {
            Ok(true) => {
                freed += bytes;
                remove_empty_parents(host, file, place);
            }
            Ok(false) => {}
            Err(error) => tracing::debug!(%error, "cannot remove a file from the local trash"),
        }
    }
    freed > 0
}

/// Applies the size limit to each disk. `is_full` says that a write has just failed for lack of
/// space. Otherwise no free space means that the disk does not report any, like some FUSE mounts.
pub(crate) fn trim(host: &Host, inner: &[PathBuf], is_full: bool) {
    let _turn = host.process.trash_removal.lock().unwrap_or_else(PoisonError::into_inner);
    for copies in find_spare_copies(host, inner).into_values() {
        let free = copies.first().and_then(|copy| host.files().free_bytes(&copy.place).ok());
        let free = free.filter(|free| *free > 0 || is_full);
        remove_oldest(host, &copies, trash_excess(total_bytes(&copies), free));
    }
}

/// Frees space if a folder could not be opened for lack of it, so that the next attempt succeeds.
pub(crate) fn trim_after(host: &Host, failure: &Failure) {
    if failure.is_disk_full() {
        trim(host, &[], true);
    }
}

/// Makes room for `needed` bytes in `folder`. Returns whether another attempt may succeed.
/// `is_over_quota` frees them although the disk reports enough space.
pub(crate) fn make_room(host: &Host, folder: &Path, needed: u64, is_over_quota: bool) -> bool {
    let _turn = host.process.trash_removal.lock().unwrap_or_else(PoisonError::into_inner);
    let files = host.files();
    let (Ok(volume), Ok(free)) = (files.volume(folder), files.free_bytes(folder)) else {
        return false;
    };
    let free = if is_over_quota { 0 } else { free };
    if free >= needed.saturating_add(OVERHEAD_BYTES) {
        // Another download has made room meanwhile.
        return true;
    }
    let shortfall = needed.saturating_sub(free).max(1);
    let inner = Vec::from_iter(folder.ancestors().map(|above| above.join(FOLDER)));
    let copies = find_spare_copies(host, &inner).remove(&volume).unwrap_or_default();
    remove_oldest(host, &copies, trash_yield(total_bytes(&copies), shortfall))
}

/// Returns the subfolders of these trashes or indexes.
fn batch_paths(host: &Host, places: &[PathBuf]) -> Vec<PathBuf> {
    let mut paths = Vec::new();
    for place in places {
        paths.extend(list_batches(host, place).into_iter().map(|name| place.join(name)));
    }
    paths
}

pub(crate) fn usage(host: &Host, inner: &[PathBuf]) -> TrashUsage {
    let places = [state_children(host, HOMES), inner.to_vec()].concat();
    let (mut open, mut usage) = (batch_paths(host, &places), TrashUsage::default());
    while let Some(folder) = open.pop() {
        for entry in host.list(&folder).unwrap_or_default() {
            match entry.kind {
                Ok(Kind::Folder { .. }) => open.push(folder.join(entry.shown)),
                Ok(Kind::File { seen, .. }) => {
                    usage.bytes += seen.stamp.size;
                    usage.files += 1;
                }
                Ok(Kind::Other) | Err(_) => {}
            }
        }
    }
    let copies = find_spare_copies(host, inner).into_values().flatten();
    let spare = copies.filter(|copy| places.iter().any(|place| **place == *copy.place)).count();
    TrashUsage { unconfirmed_files: usage.files.saturating_sub(spare as u64), ..usage }
}

/// Deletes everything, also what is no spare copy. One failure does not stop the rest.
pub(crate) fn empty(host: &Host, inner: &[PathBuf]) -> Result<(), Failure> {
    let _turn = host.process.trash_removal.lock().unwrap_or_else(PoisonError::into_inner);
    let mut result = Ok(());
    // The index stays, because a trash on a disk that is not mounted still needs it.
    for batch in batch_paths(host, &[state_children(host, HOMES), inner.to_vec()].concat()) {
        match host.files().remove_tree(&batch) {
            Err(error) if error.kind() != ErrorKind::NotFound => {
                result = result.and(Err(Failure::file("deleting", &batch, &error)));
            }
            _ => {}
        }
    }
    result
}
