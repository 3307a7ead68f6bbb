//! A partial download: a locked file beside its target, which is renamed once it is durable.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use api_sync_core::Stamp;
use node_base::Timestamp;
use node_os::uncached::AlignedBuffer;

use super::displace::{Displacement, fingerprint};
use super::{
    FileStat, Kind, Reader, ctime_ms, is_absence, kind_of, set_nearest_time, where_possible,
};
use crate::host::{FileType, Host, LockMode, OpenFile, OpenMode, Platform, RenameMode};
use crate::local::durable::GroupSync;
use crate::state::Chunk;

const COPY_BYTES: usize = 1 << 20;

pub struct Part {
    host: Host,
    pub(super) file: Arc<dyn OpenFile>,
    path: PathBuf,
}

impl Part {
    /// Keeps the content that an earlier run left.
    fn open_as(host: &Host, path: &Path, mode: OpenMode) -> io::Result<Self> {
        let file = host.files().open(path, mode)?.into();
        Ok(Self { host: host.clone(), file, path: path.to_owned() })
    }

    /// Opens or creates the file, and locks it against other runs until it is dropped. Only the
    /// owner can read a private part, until it gets the permissions of the file that it replaces.
    pub fn claim(host: &Host, path: &Path, private: bool) -> io::Result<Self> {
        let (files, mode) = (host.files(), OpenMode::Write { private, must_be_new: false });
        let part = match Self::open_as(host, path, mode) {
            // An interrupted run may have copied the permissions of a read-only target to it.
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
                // If it does not exist, the folder itself is not writable.
                files.make_private(path).or_else(|_| host.remove_file(path)).map_err(|_| error)?;
                Self::open_as(host, path, mode)?
            }
            other => other?,
        };
        if let Some(part) = part.acquire(mode)? {
            return Ok(part);
        }
        // The user may have renamed its folder since it was opened.
        path.parent().filter(|it| *it != Path::new("")).map(|it| files.stat(it)).transpose()?;
        Err(io::Error::new(io::ErrorKind::WouldBlock, "another scaidrive process is writing it"))
    }

    /// Like [`Self::claim`], but fails if the file exists.
    pub fn create(host: &Host, path: &Path, private: bool) -> io::Result<Self> {
        let part = Self::open_as(host, path, OpenMode::Write { private, must_be_new: true })?;
        match part.file.lock(LockMode::TryExclusive) {
            Err(error) if error.kind() != io::ErrorKind::Unsupported => Err(error),
            _ => Ok(part),
        }
    }

    /// Removes it. If that fails, a later sync clears it away.
    pub fn discard(self) {
        if self.is_in_place().unwrap_or(false) {
            let _ = self.host.remove_file(&self.path);
        }
    }

    /// Returns `None` if another run has it. On a volume without locks, a writer counts as one.
    fn acquire(self, mode: OpenMode) -> io::Result<Option<Self>> {
        let part = match self.file.lock(LockMode::TryExclusive) {
            Ok(()) => self,
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(None),
            Err(error) if error.kind() == io::ErrorKind::Unsupported => {
                let Self { host, file, path } = self;
                drop(file);
                // The writer of a displaced file is the user's program, which needs it back.
                let is_download = Displacement::parse(&host, &path).is_none();
                if is_download && host.files().is_open_for_writing(&path) {
                    return Ok(None);
                }
                Self::open_as(&host, &path, mode)?
            }
            Err(error) => return Err(error),
        };
        Ok(part.is_in_place()?.then_some(part))
    }

    /// Whether its path still refers to the open file.
    fn is_in_place(&self) -> io::Result<bool> {
        self.is_at(&self.path)
    }

    fn is_at(&self, path: &Path) -> io::Result<bool> {
        let named = match self.host.files().stat(path) {
            Ok(stat) => stat,
            Err(error) if is_absence(&error) => return Ok(false),
            Err(error) => return Err(error),
        };
        let open = self.file.stat()?.inode;
        Ok(named.file_type == FileType::File && named.inode.number == open.number)
    }

    pub fn reader(&self) -> Reader {
        Reader(Arc::clone(&self.file))
    }

    pub fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.file.write_at(bytes, offset)
    }

    /// Drops its content from the page cache.
    pub fn forget(&self) {
        self.file.drop_cache();
    }

    pub fn write(&self, stretch: &AlignedBuffer, len: usize, offset: u64) -> io::Result<()> {
        self.file.write_uncached(stretch, len, offset)
    }

    /// See [`OpenFile::preallocate`].
    pub fn preallocate(&self, range: Range<u64>) {
        self.file.preallocate(range);
    }

    pub fn truncate(&self, size: u64) -> io::Result<()> {
        self.file.set_len(size)
    }

    /// Returns `true` if the free space is unknown.
    pub fn has_room(&self, bytes: u64) -> bool {
        self.host.files().room(&self.path).is_none_or(|room| bytes <= room)
    }

    /// Fills it with the content of `source`, and finishes it. Returns its stamp and that content.
    pub(crate) fn copy_from(
        &self,
        source: &Path,
        executable: bool,
        like: &Path,
    ) -> io::Result<(Stamp, Vec<Chunk>)> {
        let (source, mut buffer) = (Reader::open(&self.host, source)?, vec![0; COPY_BYTES]);
        let (mut size, mut chunks) = (0, Vec::new());
        while let len @ 1.. = source.read_at(&mut buffer, size)? {
            self.write_at(&buffer[..len], size)?;
            chunks.push(Chunk { hash: node_base::sha256(&buffer[..len]), size: len as u32 });
            size += len as u64;
        }
        Ok((self.finish(size, None, executable, like)?, chunks))
    }

    /// Sets the size, time and executable bit, copies the permissions of `like`, and syncs.
    pub fn finish(
        &self,
        size: u64,
        modified: Option<Timestamp>,
        executable: bool,
        like: &Path,
    ) -> io::Result<Stamp> {
        self.file.set_len(size)?;
        self.set_attributes(modified, executable, Some(like))?;
        self.file.sync()?;
        self.stamp()
    }

    /// Sets its time and executable bit, and the permissions of the file at `like`. Without `like`,
    /// the part must come from [`Self::create`], which makes it not executable.
    pub fn set_attributes(
        &self,
        modified: Option<Timestamp>,
        executable: bool,
        like: Option<&Path>,
    ) -> io::Result<()> {
        if let Some(modified) = modified {
            set_nearest_time(modified, |millis| self.file.set_modified(millis))?;
        }
        if let Some(like) = like {
            where_possible(self.file.copy_permissions(&self.path, like))?;
        }
        if (executable || like.is_some()) && self.file.stat()?.executable != executable {
            where_possible(self.host.set_executable(&self.path, executable))?;
        }
        Ok(())
    }

    /// Makes parts and their names durable. Pass them in the order in which they were opened.
    pub fn sync_all<'a>(parts: impl ExactSizeIterator<Item = &'a Self>) -> io::Result<()> {
        let (mut group, mut folders) = (GroupSync::new(parts.len()), BTreeMap::new());
        for part in parts {
            group.add_file(&part.file, &part.path)?;
            if let Some(folder) = part.path.parent() {
                folders.insert(folder, &part.host);
            }
        }
        for (folder, host) in folders {
            group.add_folder(host, folder)?;
        }
        group.flush()
    }

    pub fn stamp(&self) -> io::Result<Stamp> {
        match kind_of(self.file.stat()?) {
            Kind::File { seen, .. } => Ok(seen.stamp),
            Kind::Folder { .. } | Kind::Other => Err(io::ErrorKind::InvalidData.into()),
        }
    }

    /// Renames it to a name that is expected to be free, and lets the kernel check that. `stamp` is
    /// its own. Returns `false` if that did not work: [`Self::take_place`] then finds out why.
    pub fn take_free_place(&self, target: &Path, stamp: Stamp) -> bool {
        self.host.seen(&self.path).is_some_and(|named| named.stamp == stamp)
            && self.host.files().rename(&self.path, target, RenameMode::NoReplace).is_ok()
    }

    /// Returns its change time in milliseconds, after it was renamed to `target`.
    pub fn changed_at(&self, target: &Path, stamp: Stamp) -> i64 {
        self.file.stat().map_or_else(|_| self.host.ctime_stamp(target, stamp).modified, ctime_ms)
    }

    /// Renames it to `target`, unless what is there differs from `over`. Returns whether it did.
    /// Fails as [`Host::check_no_writer`] does.
    pub fn take_place(&self, target: &Path, over: Option<FileStat>) -> io::Result<bool> {
        let now = match self.host.lookup(target)? {
            None => None,
            Some(Kind::File { seen, .. }) => Some(seen),
            Some(Kind::Folder { .. } | Kind::Other) => return Ok(false),
        };
        if now != over {
            return Ok(false);
        }
        if !self.is_in_place()? {
            // Usually its folder was renamed, and the next pass downloads the file there.
            let text = "the partial download was removed while it was being written";
            return Err(io::Error::new(io::ErrorKind::NotFound, text));
        }
        let placed = match over {
            Some(over) => self.replace(target, over),
            None => self.host.rename_to_free(&self.path, target).map(|()| true),
        };
        match placed {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(false),
            other => other,
        }
    }

    fn replace(&self, target: &Path, over: FileStat) -> io::Result<bool> {
        let own = fingerprint(self.file.stat()?, Some(&*self.file))?;
        let Some(old) = Displacement::prepare(&self.host, target, over, &own)? else {
            return Ok(false);
        };
        let is_replaced = match self.exchange(target, &old, &own) {
            // The name is free for a moment. If the client dies then, the server's edit wins over
            // the apparent deletion.
            Err(error) if error.kind() == io::ErrorKind::Unsupported => {
                old.remove(|_| self.host.rename_to_free(&self.path, target))?.is_some()
            }
            Err(error) if is_absence(&error) => false,
            other => other?,
        };
        if is_replaced {
            // If this fails, a later sync clears it away.
            let _ = self.host.remove_file(&old.hidden);
        }
        Ok(is_replaced)
    }

    /// Swaps it with the target, and back if that has changed. `own` is its fingerprint.
    fn exchange(&self, target: &Path, old: &Displacement<'_>, own: &str) -> io::Result<bool> {
        if self.host.platform() == Platform::Windows {
            return Err(io::ErrorKind::Unsupported.into());
        }
        old.hide(&self.path)?;
        let swap = || self.host.files().exchange(&old.hidden, target);
        let swapped = swap();
        if swapped.is_ok() {
            if old.is_disposable() {
                return Ok(true);
            }
            // The user may have changed the new file too, while it had the name.
            if swap().is_err()
                || !self.is_at(&old.hidden)?
                || fingerprint(self.file.stat()?, Some(&*self.file))? != own
            {
                return old.restore().map(|()| false);
            }
        }
        self.host.rename_to_free(&old.hidden, &self.path)?;
        swapped.map(|()| false)
    }

    /// Locks an existing part. Returns `None` if another run is writing it.
    pub(super) fn lock_leftover(host: &Host, path: &Path) -> io::Result<Option<Self>> {
        Self::open_as(host, path, OpenMode::Read)?.acquire(OpenMode::Read)
    }
}
