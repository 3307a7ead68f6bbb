//! Implements [`Disk`], a node's file interface, on Unix file systems.
//!
//! Once a sync of an open file has failed, no later sync of it reports success.
#![expect(clippy::disallowed_methods, reason = "implements World's disk")]
#![expect(clippy::disallowed_types, reason = "implements World's disk")]

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use node_world::{Disk, Entry, File, OpenMode, Space};
use rustix::fs::{FlockOperation, flock, statvfs};

use crate::uncached;

pub(crate) struct RealDisk;

struct RealFile {
    file: fs::File,
    path: PathBuf,
    syncs: SyncState,
    uncached: uncached::Support,
}

/// The devices whose lack of uncached I/O has been logged.
static LOGGED_DEVICES: Mutex<BTreeSet<u64>> = Mutex::new(BTreeSet::new());

impl RealFile {
    /// Runs I/O that bypasses the page cache, and logs once per device if that is unsupported.
    fn run_uncached(&self, call: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
        let was_refused = self.uncached.is_refused();
        let result = call();
        if !was_refused
            && self.uncached.is_refused()
            && let Ok(metadata) = self.file.metadata()
            && LOGGED_DEVICES.lock().unwrap_or_else(PoisonError::into_inner).insert(metadata.dev())
        {
            tracing::info!(
                path = %self.path.display(),
                "the file system does not support uncached I/O; its shards use the page cache"
            );
        }
        result
    }
}

/// Serializes a file's syncs and makes a failure permanent. Linux reports a write-back error to
/// only one caller, and all other syncs succeed although the data is lost.
#[derive(Default)]
struct SyncState {
    have_failed: Mutex<bool>,
}

impl SyncState {
    fn run(&self, sync: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
        let mut have_failed = self.have_failed.lock().unwrap_or_else(PoisonError::into_inner);
        if *have_failed {
            return Err(io::Error::other("an earlier sync of the file failed"));
        }
        let synced = sync();
        *have_failed = synced.is_err();
        synced
    }
}

impl File for RealFile {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        self.file.read_exact_at(buffer, offset)
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.file.write_all_at(bytes, offset)
    }

    fn read_uncached_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        self.run_uncached(|| self.uncached.read_at(&self.file, buffer, offset))
    }

    fn write_uncached_at(&self, pieces: &[&[u8]], offset: u64) -> io::Result<()> {
        self.run_uncached(|| self.uncached.write_at(&self.file, pieces, offset))
    }

    /// Page by page: a larger write gets a larger unit of the page cache, and each small write
    /// would then dirty all of it.
    fn write_zeros_at(&self, len: usize, offset: u64) -> io::Result<()> {
        let page = [0; 4096];
        (0..len).step_by(page.len()).try_for_each(|done| {
            self.file.write_all_at(&page[..page.len().min(len - done)], offset + done as u64)
        })
    }

    fn len(&self) -> io::Result<u64> {
        Ok(self.file.metadata()?.len())
    }

    fn is_gone_from(&self, path: &Path) -> bool {
        let id = |metadata: fs::Metadata| (metadata.dev(), metadata.ino());
        let id_of = |file: &fs::File| file.metadata().map(id).ok();
        match fs::metadata(path).map(id) {
            // A difference counts only on a file system that gives a path and its handle one id.
            Ok(named) => {
                id_of(&self.file).is_some_and(|open| open != named)
                    && fs::File::open(path).is_ok_and(|file| id_of(&file) == Some(named))
            }
            Err(error) => error.kind() == io::ErrorKind::NotFound,
        }
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.file.set_len(len)
    }

    fn sync_data(&self) -> io::Result<()> {
        // After a failure, Linux marks the unwritten pages clean. Evict them, so that reads return
        // what is on the drive.
        let synced = self.syncs.run(|| self.file.sync_data());
        synced.inspect_err(|_| uncached::evict_cached(&self.file))
    }
}

fn open(path: &Path, mode: OpenMode) -> io::Result<fs::File> {
    let mut options = fs::OpenOptions::new();
    options.read(true);
    match mode {
        OpenMode::Read => &mut options,
        OpenMode::Write => options.write(true),
        OpenMode::Create => options.write(true).create(true).truncate(false),
        OpenMode::CreateNew => options.write(true).create_new(true),
    };
    let file = options.open(path)?;
    // Linux opens a folder for reading, and fails only when it is read.
    if mode == OpenMode::Read && file.metadata()?.is_dir() {
        return Err(io::ErrorKind::IsADirectory.into());
    }
    Ok(file)
}

impl Disk for RealDisk {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn File>> {
        let (syncs, uncached) = (SyncState::default(), uncached::Support::default());
        Ok(Arc::new(RealFile { file: open(path, mode)?, path: path.to_owned(), syncs, uncached }))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        if fs::symlink_metadata(from)?.is_dir() {
            return Err(io::ErrorKind::IsADirectory.into());
        }
        fs::rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        fs::remove_file(path)
    }

    fn list(&self, folder: &Path) -> io::Result<Vec<Entry>> {
        let mut entries = Vec::new();
        for entry in fs::read_dir(folder)? {
            let entry = entry?;
            let metadata = match entry.metadata() {
                // The file was removed during the listing.
                Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                metadata => metadata?,
            };
            let name = entry.file_name().to_string_lossy().into_owned();
            let (is_folder, is_file) = (metadata.is_dir(), metadata.is_file());
            entries.push(Entry { name, is_folder, is_file, len: metadata.len() });
        }
        entries.sort();
        Ok(entries)
    }

    fn create_folder(&self, path: &Path) -> io::Result<()> {
        fs::create_dir_all(path)
    }

    fn sync_folder(&self, path: &Path) -> io::Result<()> {
        fs::File::open(path)?.sync_all()
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn Send + Sync>> {
        let file = open(path, OpenMode::Create)?;
        // The kernel releases the lock when the file is closed, even if the process is killed.
        flock(&file, FlockOperation::NonBlockingLockExclusive)?;
        Ok(Box::new(file))
    }

    fn space(&self, path: &Path) -> io::Result<Space> {
        let stats = statvfs(path)?;
        // `f_bavail` excludes the blocks that are reserved for root.
        let bytes = |blocks: u64| blocks.saturating_mul(stats.f_frsize);
        Ok(Space { total: bytes(stats.f_blocks), free: bytes(stats.f_bavail) })
    }
}

#[cfg(test)]
mod tests {
    use std::io;

    use super::SyncState;

    #[test]
    fn every_sync_after_a_failed_one_fails() {
        let syncs = SyncState::default();
        assert!(syncs.run(|| Ok(())).is_ok());
        assert!(syncs.run(|| Err(io::ErrorKind::Other.into())).is_err());
        assert!(syncs.run(|| Ok(())).is_err());
    }
}
