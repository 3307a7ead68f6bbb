//! The file interface under the Raft log, the metadata store and the shard files. The simulator
//! implements it too, to inject crashes and disk faults.
//!
//! Calls block, so make them inside [`World::blocking`](crate::World::blocking). Data is durable
//! only after `sync_data`, and a directory entry only after `sync_folder`. A full drive returns
//! [`io::ErrorKind::StorageFull`].

use std::io;
use std::path::Path;
use std::sync::Arc;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OpenMode {
    /// Opens an existing file read-only.
    Read,
    /// Opens an existing file for reading and writing.
    Write,
    /// Like `Write`, but creates a missing file.
    Create,
    /// Creates the file, and fails if it exists.
    CreateNew,
}

/// An open file. Dropping it closes it without a sync.
pub trait File: Send + Sync {
    /// Fills `buffer` from `offset`.
    ///
    /// # Errors
    /// [`io::ErrorKind::UnexpectedEof`] if the file is too short.
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()>;
    /// Writes all of `bytes` at `offset`, extending the file if necessary.
    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()>;
    /// Like [`read_at`](Self::read_at), but bypasses the page cache where possible.
    fn read_uncached_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        self.read_at(buffer, offset)
    }
    /// Writes consecutive `pieces` at `offset`, bypassing the page cache where possible.
    fn write_uncached_at(&self, pieces: &[&[u8]], offset: u64) -> io::Result<()> {
        let mut at = offset;
        for piece in pieces {
            self.write_at(piece, at)?;
            at += piece.len() as u64;
        }
        Ok(())
    }
    /// Writes `len` zeros at `offset`, to preallocate space for small writes.
    fn write_zeros_at(&self, len: usize, offset: u64) -> io::Result<()> {
        self.write_at(&vec![0; len], offset)
    }
    fn len(&self) -> io::Result<u64>;
    /// Truncates the file, or extends it with zeros.
    fn set_len(&self, len: u64) -> io::Result<()>;
    /// Makes the data and the length durable. After a failure, unsynced data may be gone, so every
    /// later sync fails too until the file is reopened.
    fn sync_data(&self) -> io::Result<()>;
    /// Whether `path` is known not to lead to this file, which was deleted, moved or replaced.
    fn is_gone_from(&self, _path: &Path) -> bool {
        false
    }
    fn is_empty(&self) -> io::Result<bool> {
        Ok(self.len()? == 0)
    }
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Entry {
    pub name: String,
    pub is_folder: bool,
    /// False for a folder, a symbolic link, a pipe or a device.
    pub is_file: bool,
    pub len: u64,
}

/// A drive's capacity, in bytes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Space {
    pub total: u64,
    pub free: u64,
}

impl Space {
    /// The default `max` for [`Self::reserve`].
    pub const RESERVE_BYTES: u64 = 1 << 30;

    /// Returns the bytes that stay free for metadata and compaction: 2%, and at most `max`.
    pub fn reserve(self, max: u64) -> u64 {
        max.min(self.total / 50)
    }
}

/// The drives of a node.
pub trait Disk: Send + Sync {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn File>>;
    /// Renames a file atomically, replacing any file at `to`.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;
    fn remove(&self, path: &Path) -> io::Result<()>;
    /// Returns the entries sorted by name.
    fn list(&self, folder: &Path) -> io::Result<Vec<Entry>>;
    /// Creates a folder and its parents, unless they exist.
    fn create_folder(&self, path: &Path) -> io::Result<()>;
    /// Makes a folder's entries durable.
    fn sync_folder(&self, path: &Path) -> io::Result<()>;
    /// Locks a file exclusively until the guard is dropped. Creates a missing file.
    ///
    /// # Errors
    /// [`io::ErrorKind::WouldBlock`] if it is already locked.
    fn lock(&self, path: &Path) -> io::Result<Box<dyn Send + Sync>>;
    /// The space of the drive that `path` is on.
    fn space(&self, path: &Path) -> io::Result<Space>;
}
