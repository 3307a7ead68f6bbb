//! A tantivy directory that stays out of the drive's reserve.

use std::io::{self, BufWriter, Write};
use std::path::Path;
use std::sync::Arc;

use api_search_types::reserve::{self, DiskWork};
use tantivy::directory::error::{DeleteError, LockError, OpenReadError, OpenWriteError};
use tantivy::directory::{
    AntiCallToken, Directory, DirectoryLock, FileHandle, Lock, MmapDirectory, TerminatingWrite,
    WatchCallback, WatchHandle, WritePtr,
};
use tantivy::index::SegmentComponent::{FastFields, FieldNorms, Positions, Postings, Store, Terms};
use tantivy::index::SegmentMeta;

/// Free space is checked each time that a buffer is written.
const BUFFER_BYTES: usize = 64 << 10;

/// The lists of segments and of deleted documents are exempt. They are small and replace their
/// former versions, and without them the index could neither open nor shrink on a full drive.
#[derive(Clone, Debug)]
pub(super) struct BoundedDirectory {
    inner: MmapDirectory,
    path: Arc<Path>,
}

impl BoundedDirectory {
    pub(super) fn open(path: &Path) -> tantivy::Result<Self> {
        Ok(Self { inner: MmapDirectory::open(path)?, path: path.into() })
    }

    pub(super) fn segment_bytes(&self, segment: &SegmentMeta) -> u64 {
        let files = [FastFields, FieldNorms, Positions, Postings, Store, Terms]
            .map(|component| self.path.join(segment.relative_path(component)));
        files.iter().filter_map(|file| Some(file.metadata().ok()?.len())).sum()
    }

    /// Returns whether a copy of segments with this many bytes fits.
    pub(super) fn can_merge(&self, bytes: u64) -> bool {
        reserve::check(DiskWork::Merge, &self.path, bytes).is_ok()
    }
}

impl Directory for BoundedDirectory {
    fn open_write(&self, path: &Path) -> Result<WritePtr, OpenWriteError> {
        let inner = self.inner.open_write(path)?;
        if path.extension().is_some_and(|extension| extension == "del") {
            return Ok(inner);
        }
        let writer = BoundedWriter { inner, dir: Arc::clone(&self.path) };
        Ok(BufWriter::with_capacity(BUFFER_BYTES, Box::new(writer)))
    }

    fn get_file_handle(&self, path: &Path) -> Result<Arc<dyn FileHandle>, OpenReadError> {
        self.inner.get_file_handle(path)
    }

    fn atomic_read(&self, path: &Path) -> Result<Vec<u8>, OpenReadError> {
        self.inner.atomic_read(path)
    }

    fn atomic_write(&self, path: &Path, data: &[u8]) -> io::Result<()> {
        self.inner.atomic_write(path, data)
    }

    fn delete(&self, path: &Path) -> Result<(), DeleteError> {
        self.inner.delete(path)
    }

    fn exists(&self, path: &Path) -> Result<bool, OpenReadError> {
        self.inner.exists(path)
    }

    fn sync_directory(&self) -> io::Result<()> {
        self.inner.sync_directory()
    }

    fn acquire_lock(&self, lock: &Lock) -> Result<DirectoryLock, LockError> {
        self.inner.acquire_lock(lock)
    }

    fn watch(&self, callback: WatchCallback) -> tantivy::Result<WatchHandle> {
        self.inner.watch(callback)
    }
}

struct BoundedWriter {
    inner: WritePtr,
    dir: Arc<Path>,
}

impl Write for BoundedWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        reserve::check(DiskWork::Indexing, &self.dir, bytes.len() as u64)?;
        self.inner.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.inner.flush()
    }
}

impl TerminatingWrite for BoundedWriter {
    fn terminate_ref(&mut self, token: AntiCallToken) -> io::Result<()> {
        self.inner.terminate_ref(token)
    }
}
