//! The local trash: files that were deleted on the server stay here for up to 30 days.
//!
//! It is in the client's state folder, with a subfolder for each time that files were deleted. A
//! synced folder on another file system has it at its top instead, so that nothing is copied.

pub mod space;

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;

use node_base::{Timestamp, sha256};

use crate::host::Host;
use crate::local::disk::{self, Displacement};
use crate::state::Chunk;
use crate::transfer::chunking;

/// The trash at the top of a synced folder. It is never synced.
pub const FOLDER: &str = ".scaidrive-trash";

/// In the state folder. It has a trash for each synced folder.
pub(crate) const HOMES: &str = "trash";
/// The name of the trash for the shares to which the user has lost access.
pub(crate) const LOST_SHARES: &str = "removed";

/// Beside the trashes in the state folder. It has an index for each, with the same name and times.
pub(crate) const INDEXES: &str = "trash-index";

pub const KEPT_DAYS: i64 = 30;

/// How many files of one path can be trashed in one second.
const ATTEMPTS_MAX: u32 = 100;

/// The size limit is checked whenever this many bytes have been trashed.
const UNCHECKED_BYTES_MAX: i64 = 16 << 20;

/// `2026-11-23 14.05.09`, in UTC: a time that can be part of a file name.
pub fn time_in_name(time: Timestamp) -> String {
    time.to_string().replace('T', " ").replace(':', ".").chars().take(19).collect()
}

/// Returns the names of the subfolders for one time, in the order in which they are tried.
pub(crate) fn batches(time: &str) -> impl Iterator<Item = String> {
    let later = (2..=ATTEMPTS_MAX).map(move |count| format!("{time} ({count})"));
    std::iter::once(time.to_owned()).chain(later)
}

/// Returns the subfolders of a trash or an index that are named after a time. It follows no link.
fn list_batches(host: &Host, place: &Path) -> Vec<String> {
    if !matches!(host.lookup(place), Ok(Some(disk::Kind::Folder { .. }))) {
        return Vec::new();
    }
    let shape = |name: &str| name.replace(|c: char| c.is_ascii_digit(), "0");
    let time = shape(&time_in_name(Timestamp::from_millis(0)));
    let entries = host.list(place).into_iter().flatten();
    let folders = entries.filter(|entry| matches!(entry.kind, Ok(disk::Kind::Folder { .. })));
    folders.filter_map(|entry| entry.name).filter(|name| shape(name).starts_with(&time)).collect()
}

pub(crate) fn children(host: &Host, folder: &Path) -> Vec<PathBuf> {
    let names = host.list(folder).into_iter().flatten().filter_map(|entry| entry.name);
    names.map(|name| folder.join(name)).collect()
}

/// Deletes a file if it has exactly this content. Returns whether it did.
pub(crate) fn remove_if_equal(host: &Host, file: &Path, chunks: &[Chunk]) -> io::Result<bool> {
    let Some(disk::Kind::File { seen, .. }) = host.lookup(file)? else { return Ok(false) };
    Ok(chunking::consists_of(host, file, chunks)? && host.remove_unchanged(file, seen)?)
}

pub(crate) fn remove_empty_parents(host: &Host, file: &Path, top: &Path) {
    for folder in file.ancestors().skip(1).take_while(|folder| *folder != top) {
        if !matches!(host.remove_empty(folder), Ok(true)) {
            break;
        }
    }
}

pub struct Trash {
    host: Host,
    /// In the state folder, and in the synced folder.
    places: [PathBuf; 2],
    now: Timestamp,
}

impl Trash {
    pub fn new(host: &Host, home: &Path, root: &Path, now: Timestamp) -> Self {
        Self { host: host.clone(), places: [home.to_owned(), root.join(FOLDER)], now }
    }

    fn index(&self) -> PathBuf {
        let home = &self.places[0];
        let indexes = home.parent().unwrap_or(home).with_file_name(INDEXES);
        indexes.join(home.file_name().unwrap_or_default())
    }

    /// Adds a page to the index. It expires with the files that are trashed now.
    pub(crate) fn write_index(&self, page: &[u8]) -> io::Result<()> {
        let folder = self.index().join(time_in_name(self.now));
        self.host.make_private_folder(&folder)?;
        self.host.write_private(&folder.join(format!("{}.json", sha256(page))), page)
    }

    /// Counts bytes towards the next check of the size limit.
    pub(crate) fn count_added(&self, bytes: u64) {
        self.host.process.trash_slack.fetch_sub(bytes.cast_signed(), Ordering::Relaxed);
    }

    /// Moves `file`, which is `path` in the tree, to the trash. Returns the trash's folder.
    pub fn put(&self, file: &Path, path: &str) -> io::Result<&Path> {
        self.host.check_no_writer(file)?;
        self.move_in(file, path)
    }

    /// Like [`Self::put`], but returns `None` if the file is no longer `expected`.
    pub fn put_unchanged(
        &self,
        file: &Path,
        path: &str,
        expected: disk::FileStat,
    ) -> io::Result<Option<&Path>> {
        let Some(old) = Displacement::prepare(&self.host, file, expected, "")? else {
            return Ok(None);
        };
        // On a full disk, this fails before the file moves and wakes the watcher.
        self.free_path(&self.places[0], path)?;
        old.remove(|hidden| self.move_in(hidden, path))
    }

    fn move_in(&self, file: &Path, path: &str) -> io::Result<&Path> {
        for place in &self.places {
            let free = self.free_path(place, path)?;
            // Some volumes of Windows could not empty the trash otherwise.
            let release = |()| drop(self.host.files().clear_read_only(&free));
            match self.host.rename_no_replace(file, &free).map(release) {
                Err(error) if error.kind() == ErrorKind::CrossesDevices => {}
                moved => return moved.map(|()| place.as_path()),
            }
        }
        // It is on a disk that is mounted inside the synced folder.
        let copy = self.free_path(&self.places[0], path)?;
        self.host.files().copy(file, &copy)?;
        self.host.remove_file(file).map(|()| self.places[0].as_path())
    }

    fn free_path(&self, place: &Path, path: &str) -> io::Result<PathBuf> {
        let time = time_in_name(self.now);
        for batch in batches(&time) {
            let free = place.join(batch).join(path);
            // The file may have been protected only by the folders that it was in.
            let made = self.host.make_private_folder(free.parent().unwrap_or(place));
            match made.and_then(|()| self.host.lookup(&free)) {
                Ok(None) => return Ok(free),
                Ok(Some(_)) => {}
                Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
                Err(error) if error.kind() == ErrorKind::NotADirectory => {}
                Err(error) => return Err(error),
            }
        }
        Err(ErrorKind::AlreadyExists.into())
    }

    /// Returns where the item is that was last trashed from `path`, but not after `now`.
    pub fn find(&self, path: &str) -> Option<PathBuf> {
        let (latest, mut batches) = (time_in_name(self.now), Vec::new());
        for place in &self.places {
            let names = self.host.list(place).into_iter().flatten().filter_map(|entry| entry.name);
            let is_earlier = |name: &String| *name <= latest || name.starts_with(&latest);
            batches.extend(names.filter(is_earlier).map(|name| (name, place)));
        }
        batches.sort();
        let mut candidates = batches.iter().rev().map(|(name, place)| place.join(name).join(path));
        candidates.find(|candidate| matches!(self.host.lookup(candidate), Ok(Some(_))))
    }

    /// Deletes what was trashed more than [`KEPT_DAYS`] ago, and what exceeds the size limit.
    pub fn prune(&self) {
        let oldest = Timestamp::from_millis(self.now.millis() - KEPT_DAYS * 86_400_000);
        let oldest = time_in_name(oldest);
        for place in self.places.iter().chain([&self.index()]) {
            for name in list_batches(&self.host, place).into_iter().filter(|name| *name < oldest) {
                if let Err(error) = self.host.files().remove_tree(&place.join(&name)) {
                    tracing::debug!(%error, name, "cannot empty the local trash");
                }
            }
        }
        let slack = &self.host.process.trash_slack;
        if slack.load(Ordering::Relaxed) < 0 {
            slack.store(UNCHECKED_BYTES_MAX, Ordering::Relaxed);
            space::trim(&self.host, &self.places[1..], false);
        }
    }
}
