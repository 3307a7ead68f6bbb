//! The system calls that the engine makes on files.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};

use api_sync_core::Inode;
use node_os::uncached::AlignedBuffer;
use redb::{Builder, Database, DatabaseError};

use crate::host::{EventSource, database};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FileType {
    File,
    Folder,
    /// A symbolic link, device, socket or pipe.
    Other,
}

/// An item's metadata. Times are in nanoseconds since 1970.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Stat {
    pub file_type: FileType,
    /// Its birth time is zero if the file system keeps none.
    pub inode: Inode,
    pub size: u64,
    pub modified: i64,
    /// The change time, if the file system keeps one.
    pub changed: Option<i64>,
    /// The number of hard links.
    pub links: u64,
    pub executable: bool,
    /// A service such as iCloud has removed the content. Reading downloads it, or fails.
    pub is_placeholder: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OpenMode {
    /// Reads an existing file. Opening a folder may succeed too.
    Read,
    /// Reads and writes, and creates the file if necessary. It never truncates.
    Write { private: bool, must_be_new: bool },
}

/// What a rename does if the new name is taken.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RenameMode {
    /// Replaces the item, as `rename(2)` does.
    Replace,
    /// Fails with `AlreadyExists`, or with `Unsupported` if that cannot be checked atomically.
    NoReplace,
}

/// How to take an advisory lock. It lasts until the file is closed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LockMode {
    /// Waits for an exclusive lock.
    Wait,
    /// These two fail with `WouldBlock` if another handle has a conflicting lock.
    TryExclusive,
    TryShared,
}

/// The names in a folder, each with whether it is a folder.
pub type Names = Box<dyn Iterator<Item = io::Result<(OsString, bool)>>>;

/// A machine's files. All methods block, and fail with the error kinds of `std::fs`.
pub trait FileSystem: Send + Sync {
    /// Does not follow a link.
    fn stat(&self, path: &Path) -> io::Result<Stat>;

    /// Calls `visit` for each entry of a folder. `visit` does not use the file system.
    fn list(
        &self,
        folder: &Path,
        visit: &mut dyn FnMut(OsString, io::Result<Stat>),
    ) -> io::Result<()>;

    /// Lists a folder without reading its entries' metadata.
    fn names(&self, folder: &Path) -> io::Result<Names>;

    /// Returns the absolute path of an existing item, with links resolved.
    fn canonicalize(&self, path: &Path) -> io::Result<PathBuf>;

    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Box<dyn OpenFile>>;

    fn rename(&self, from: &Path, to: &Path, mode: RenameMode) -> io::Result<()>;

    /// Swaps two existing items atomically, or fails with `Unsupported`.
    fn exchange(&self, a: &Path, b: &Path) -> io::Result<()>;

    /// Copies a file with its permissions, and makes the copy's content durable.
    fn copy(&self, from: &Path, to: &Path) -> io::Result<()>;

    fn create_folder(&self, path: &Path) -> io::Result<()>;

    /// Creates a folder and those above it, as far as they are missing.
    fn create_folders(&self, path: &Path, private: bool) -> io::Result<()>;

    fn remove_file(&self, path: &Path) -> io::Result<()>;

    /// Removes an empty folder.
    fn remove_folder(&self, path: &Path) -> io::Result<()>;

    /// Removes a folder with its contents, without following links.
    fn remove_tree(&self, path: &Path) -> io::Result<()>;

    /// Sets the modification time, in milliseconds since 1970. Fails with `InvalidInput` if the
    /// file system refuses that time.
    fn set_modified(&self, path: &Path, millis: i64) -> io::Result<()>;

    fn set_executable(&self, path: &Path, executable: bool) -> io::Result<()>;

    /// Sets a file's mode to 0600. Fails with `Unsupported` where there are no modes.
    fn make_private(&self, path: &Path) -> io::Result<()>;

    /// Returns whether a file lacks its owner's write bit, or has the attribute of Windows.
    fn is_read_only(&self, path: &Path) -> io::Result<bool>;

    /// Changes only that bit, so that the other permissions survive a change there and back.
    fn set_read_only(&self, path: &Path, read_only: bool) -> io::Result<()>;

    /// Clears the read-only attribute of Windows. Fails with `Unsupported` elsewhere.
    fn clear_read_only(&self, path: &Path) -> io::Result<()>;

    /// Makes the names in a folder durable.
    fn sync_folder(&self, path: &Path) -> io::Result<()>;

    /// Returns the id of a folder's file system.
    fn volume(&self, folder: &Path) -> io::Result<u64>;

    /// Returns a text that changes when the machine starts again. It may change earlier.
    fn boot_id(&self) -> Option<String>;

    /// Returns whether a folder is known to be a mount point, even of its parent's file system.
    fn is_mount_point(&self, _folder: &Path) -> bool {
        false
    }

    /// Returns a folder's extended attribute, or its named stream on Windows.
    fn attribute(&self, _folder: &Path, _name: &str) -> io::Result<Vec<u8>> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn set_attribute(&self, _folder: &Path, _name: &str, _value: &[u8]) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// Returns the bytes that this user may still write on an item's file system.
    fn free_bytes(&self, path: &Path) -> io::Result<u64>;

    /// Like [`Self::free_bytes`], but `None` where more may fit, as with compression.
    fn room(&self, path: &Path) -> Option<u64> {
        self.free_bytes(path).ok()
    }

    /// Returns whether any process has the file open for writing; `false` if that is unknown.
    fn is_open_for_writing(&self, path: &Path) -> bool;

    /// A quicker test, which may miss a writer that arrived within the last second.
    fn has_known_writer(&self, path: &Path) -> bool {
        self.is_open_for_writing(path)
    }

    /// Returns a new source of events, with no watches.
    fn events(&self) -> io::Result<Box<dyn EventSource>>;

    /// Opens or creates a database, and locks it.
    fn open_database(&self, builder: &Builder, path: &Path) -> Result<Database, DatabaseError> {
        let mode = OpenMode::Write { private: true, must_be_new: false };
        database::open(builder, self.open(path, mode)?)
    }
}

/// An open file, which follows renames. Dropping it closes it.
pub trait OpenFile: Send + Sync {
    fn stat(&self) -> io::Result<Stat>;

    fn size(&self) -> io::Result<u64> {
        Ok(self.stat()?.size)
    }

    /// Returns how many bytes were read, which is zero at the end.
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize>;

    /// Writes all the bytes.
    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()>;

    /// Writes the start of a stretch that begins at `offset`, past the page cache if possible.
    fn write_uncached(&self, stretch: &AlignedBuffer, len: usize, offset: u64) -> io::Result<()> {
        self.write_at(&stretch.bytes()[..len], offset)
    }

    /// Advises that this range will be written. The file may grow to its end, with zeros.
    fn preallocate(&self, _range: Range<u64>) {}

    /// Advises that the content need not stay in the page cache.
    fn drop_cache(&self) {}

    fn set_len(&self, size: u64) -> io::Result<()>;

    /// Sets the modification time, in milliseconds since 1970.
    fn set_modified(&self, millis: i64) -> io::Result<()>;

    /// Gives this file, which is at `path`, the permissions of the file at `like`, if there is one.
    fn copy_permissions(&self, path: &Path, like: &Path) -> io::Result<()>;

    /// Makes the content and the metadata durable.
    fn sync(&self) -> io::Result<()>;

    /// Sends it to the drive's cache and returns its file system's id, if a later [`Self::sync`] of
    /// any item there makes it durable. Otherwise it does nothing.
    fn write_back(&self) -> io::Result<Option<u64>> {
        Ok(None)
    }

    /// Makes its entire file system durable and adds that to `synced`, unless it is there already.
    /// Returns `false` if the file system cannot promise that.
    fn sync_volume(&self, synced: &mut BTreeSet<u64>) -> io::Result<bool>;

    /// Fails with `Unsupported` on a volume without locks.
    fn lock(&self, mode: LockMode) -> io::Result<()>;
}

/// Reads until the buffer is full or the file ends. Returns how many bytes that was.
pub(crate) fn fill(file: &dyn OpenFile, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
    let mut filled = 0;
    while filled < buffer.len() {
        match file.read_at(&mut buffer[filled..], offset + filled as u64) {
            Ok(0) => break,
            Ok(count) => filled += count,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(filled)
}
