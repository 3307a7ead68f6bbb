//! Simulated drives: one file tree per node, which outlasts the node's restarts.
//!
//! Synced data survives a power loss, while unsynced data may be lost, torn or reordered. After a
//! process kill, the next process sees all writes, but a later power loss can still drop them.
//! [`DiskFaults`] injects further faults.

mod content;
mod file;
mod names;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Component, Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use node_base::Duration;
use node_world::{Disk, Entry, File, OpenMode, Space};
use rand_chacha::ChaCha8Rng;

use crate::node::{NodeIo, StopKind};
use content::Content;
use file::SimFile;
use names::{Inode, Namespace};

/// The default size of a drive.
const CAPACITY: u64 = 1 << 40;

/// The faults of a drive. The default has none.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub struct DiskFaults {
    /// Writes beyond this many bytes fail.
    pub capacity: Option<u64>,
    /// The size that a drive without a `capacity` reports.
    pub size: Option<u64>,
    /// The most free space that the drive reports, as if another program had filled it.
    pub free: Option<u64>,
    /// The probability that a read fails.
    pub read_error: f64,
    /// Reads fail in the sector that contains this file offset.
    pub bad_sector: Option<u64>,
    /// Every write fails with this error.
    pub write_error: Option<io::ErrorKind>,
    /// Every sync fails and discards the unsynced data. The handle keeps failing until it is
    /// reopened.
    pub sync_error: bool,
    /// The probability of bit rot: a read finds one of its bits permanently flipped.
    pub rot: f64,
    /// The probability that a write lands on another sector of its file.
    pub misdirected: f64,
    /// Blocking work takes up to this much longer.
    pub slow: Duration,
    /// Blocking work that writes to this drive hangs.
    pub is_frozen: bool,
}

/// The drives of one node.
#[derive(Default)]
pub(crate) struct Drives(Mutex<State>);

#[derive(Default)]
struct State {
    names: Namespace,
    locks: BTreeSet<PathBuf>,
    /// By folder. The nearest ancestor of a file applies.
    faults: BTreeMap<PathBuf, DiskFaults>,
    /// After this many changes, the node stops instead of making the next one.
    changes_left: Option<(u64, StopKind)>,
    /// Its reference count is the number of open files, plus one.
    open: Arc<()>,
}

impl State {
    /// Returns the faults that apply to a path, and the folder on which they are set.
    fn faults(&self, path: &Path) -> (&Path, DiskFaults) {
        let nearest = path.ancestors().find_map(|above| self.faults.get_key_value(above));
        let none = (Path::new(""), DiskFaults::default());
        nearest.map_or(none, |(folder, faults)| (folder.as_path(), *faults))
    }

    fn used_bytes(&self, folder: &Path) -> u64 {
        let len = |node: &Inode| match node {
            Inode::Folder => 0,
            Inode::File(content) => lock(content).len(),
        };
        self.names.below(folder).map(|(_, node)| len(node)).sum()
    }

    /// Returns how many of `growth` additional bytes fit.
    fn fitting_bytes(&self, path: &Path, growth: u64) -> u64 {
        match self.faults(path) {
            (_, DiskFaults { capacity: None, .. }) => growth,
            (folder, DiskFaults { capacity: Some(capacity), .. }) => {
                growth.min(capacity.saturating_sub(self.used_bytes(folder)))
            }
        }
    }
}

/// Ignores poisoning, because the run reports the panic itself.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Drives {
    pub(crate) fn set_faults(&self, folder: &Path, faults: DiskFaults) -> io::Result<()> {
        let folder = normalize(folder)?;
        if faults == DiskFaults::default() {
            lock(&self.0).faults.remove(&folder);
        } else {
            lock(&self.0).faults.insert(folder, faults);
        }
        Ok(())
    }

    pub(crate) fn slowness(&self) -> Duration {
        lock(&self.0).faults.values().map(|faults| faults.slow).max().unwrap_or_default()
    }

    pub(crate) fn is_frozen(&self, folder: &Path) -> bool {
        normalize(folder).is_ok_and(|folder| lock(&self.0).faults(&folder).1.is_frozen)
    }

    pub(crate) fn end_instead_of_change(&self, after: u64, end: StopKind) {
        lock(&self.0).changes_left = Some((after, end));
    }

    /// Simulates a power loss.
    pub(crate) fn crash(&self, rng: &mut ChaCha8Rng) {
        lock(&self.0).names.crash(rng);
        self.close();
    }

    /// Simulates the end of the process. Unsynced writes stay visible.
    pub(crate) fn close(&self) {
        let mut state = lock(&self.0);
        state.locks.clear();
        state.changes_left = None;
    }

    /// Returns `false` if the file has no byte at `offset`.
    pub(crate) fn flip_bit(&self, path: &Path, offset: u64, bit: u8) -> bool {
        let found = normalize(path).ok().and_then(|path| lock(&self.0).names.get(&path));
        let Some(Inode::File(content)) = found else { return false };
        let mut content = lock(&content);
        content.flip_bit(offset, bit);
        offset < content.len()
    }

    pub(crate) fn open_files(&self) -> usize {
        Arc::strong_count(&lock(&self.0).open) - 1
    }

    pub(crate) fn relocate(&self, from: &Path, to: &Path) -> io::Result<()> {
        lock(&self.0).names.relocate(&normalize(from)?, &normalize(to)?);
        Ok(())
    }

    /// Permanently removes a file or a folder, as a drive failure does.
    pub(crate) fn lose(&self, path: &Path) -> io::Result<()> {
        let path = normalize(path)?;
        let mut state = lock(&self.0);
        state.names.lose(&path);
        Ok(())
    }
}

/// Makes a path relative to the root, and rejects `..`.
fn normalize(path: &Path) -> io::Result<PathBuf> {
    let mut normal = PathBuf::new();
    for component in path.components() {
        match component {
            Component::Normal(name) => normal.push(name),
            Component::RootDir | Component::CurDir => {}
            Component::ParentDir | Component::Prefix(_) => {
                return Err(io::Error::new(
                    io::ErrorKind::InvalidInput,
                    "a path must not have `..`",
                ));
            }
        }
    }
    Ok(normal)
}

fn stopped_error() -> io::Error {
    io::Error::other("this node incarnation has ended")
}

/// The drives as seen by one incarnation of a node, from its start until it stops.
pub(crate) struct SimDisk(pub(crate) NodeIo);

impl NodeIo {
    fn trace_path(&self, what: &str, path: &Path) {
        self.record(format_args!("{what} {}", path.display()));
    }

    fn lock_for_read(&self) -> io::Result<MutexGuard<'_, State>> {
        if self.is_alive() { Ok(lock(&self.drives().0)) } else { Err(stopped_error()) }
    }

    /// A scheduled crash or kill happens here.
    fn lock_for_change(&self) -> io::Result<MutexGuard<'_, State>> {
        let mut state = self.lock_for_read()?;
        let end = match &mut state.changes_left {
            None => return Ok(state),
            Some((0, end)) => *end,
            Some((left, _)) => {
                *left -= 1;
                return Ok(state);
            }
        };
        drop(state);
        self.end(end);
        Err(stopped_error())
    }
}

impl SimDisk {
    /// Returns the shared storage that holds a path. Any access to it can trigger a scheduled
    /// crash.
    fn mount_of(&self, path: &Path) -> io::Result<Option<Arc<dyn Disk>>> {
        let Some(disk) = self.0.shared.mount_of(path) else { return Ok(None) };
        drop(self.0.lock_for_change()?);
        Ok(Some(disk))
    }

    fn handle(&self, path: PathBuf, content: Arc<Mutex<Content>>, mode: OpenMode) -> Arc<dyn File> {
        let writable = mode != OpenMode::Read;
        let _open = Arc::clone(&lock(&self.0.drives().0).open);
        let (node_io, syncs_fail) = (self.0.clone(), AtomicBool::new(false));
        Arc::new(SimFile { node_io, path, content, writable, syncs_fail, _open })
    }
}

impl Disk for SimDisk {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn File>> {
        if let Some(disk) = self.mount_of(path)? {
            return disk.open(path, mode);
        }
        let path = normalize(path)?;
        let found = self.0.lock_for_read()?.names.get(&path);
        match (found, mode) {
            (Some(Inode::Folder), _) => Err(io::ErrorKind::IsADirectory.into()),
            (Some(Inode::File(_)), OpenMode::CreateNew) => Err(io::ErrorKind::AlreadyExists.into()),
            (Some(Inode::File(content)), _) => Ok(self.handle(path, content, mode)),
            (None, OpenMode::Read | OpenMode::Write) => Err(io::ErrorKind::NotFound.into()),
            (None, OpenMode::Create | OpenMode::CreateNew) => {
                let mut state = self.0.lock_for_change()?;
                require_folder(&state.names, path.parent().unwrap_or(Path::new("")))?;
                let content = Arc::<Mutex<Content>>::default();
                state.names.link(path.clone(), Inode::File(Arc::clone(&content)));
                drop(state);
                self.0.trace_path("create", &path);
                Ok(self.handle(path, content, mode))
            }
        }
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        if let Some(disk) = self.mount_of(from)? {
            return disk.rename(from, to);
        }
        let (from, to) = (normalize(from)?, normalize(to)?);
        let mut state = self.0.lock_for_change()?;
        let node = match state.names.get(&from) {
            None => return Err(io::ErrorKind::NotFound.into()),
            Some(Inode::Folder) => return Err(io::ErrorKind::IsADirectory.into()),
            Some(file) => file,
        };
        require_folder(&state.names, to.parent().unwrap_or(Path::new("")))?;
        if matches!(state.names.get(&to), Some(Inode::Folder)) {
            return Err(io::ErrorKind::IsADirectory.into());
        }
        if from != to {
            state.names.rename(from.clone(), to.clone(), node);
        }
        drop(state);
        self.0.record(format_args!("rename {} {}", from.display(), to.display()));
        Ok(())
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        if let Some(disk) = self.mount_of(path)? {
            return disk.remove(path);
        }
        let path = normalize(path)?;
        let mut state = self.0.lock_for_change()?;
        match state.names.get(&path) {
            None => return Err(io::ErrorKind::NotFound.into()),
            Some(Inode::Folder) => return Err(io::ErrorKind::IsADirectory.into()),
            Some(Inode::File(_)) => state.names.unlink(path.clone()),
        }
        drop(state);
        self.0.trace_path("remove", &path);
        Ok(())
    }

    fn list(&self, folder: &Path) -> io::Result<Vec<Entry>> {
        if let Some(disk) = self.mount_of(folder)? {
            return disk.list(folder);
        }
        let folder = normalize(folder)?;
        let state = self.0.lock_for_read()?;
        require_folder(&state.names, &folder)?;
        let children =
            state.names.below(&folder).filter(|(path, _)| path.parent() == Some(&folder));
        let mut entries: Vec<Entry> = children
            .map(|(path, node)| {
                let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
                match node {
                    Inode::Folder => Entry { name, is_folder: true, is_file: false, len: 0 },
                    Inode::File(content) => {
                        Entry { name, is_folder: false, is_file: true, len: lock(content).len() }
                    }
                }
            })
            .collect();
        entries.sort();
        Ok(entries)
    }

    fn create_folder(&self, path: &Path) -> io::Result<()> {
        if let Some(disk) = self.mount_of(path)? {
            return disk.create_folder(path);
        }
        let path = normalize(path)?;
        let mut state = self.0.lock_for_change()?;
        let above: Vec<&Path> = path.ancestors().collect();
        for folder in above.into_iter().rev() {
            match state.names.get(folder) {
                Some(Inode::Folder) => {}
                Some(Inode::File(_)) if folder == path => {
                    return Err(io::ErrorKind::AlreadyExists.into());
                }
                Some(Inode::File(_)) => return Err(io::ErrorKind::NotADirectory.into()),
                None => state.names.link(folder.to_path_buf(), Inode::Folder),
            }
        }
        drop(state);
        self.0.trace_path("create-folder", &path);
        Ok(())
    }

    fn sync_folder(&self, path: &Path) -> io::Result<()> {
        if let Some(disk) = self.mount_of(path)? {
            return disk.sync_folder(path);
        }
        let path = normalize(path)?;
        let mut state = self.0.lock_for_change()?;
        require_folder(&state.names, &path)?;
        state.names.sync(&path);
        drop(state);
        self.0.trace_path("sync-folder", &path);
        Ok(())
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn Send + Sync>> {
        if let Some(disk) = self.mount_of(path)? {
            return disk.lock(path);
        }
        drop(self.open(path, OpenMode::Create)?);
        let path = normalize(path)?;
        if !self.0.lock_for_read()?.locks.insert(path.clone()) {
            return Err(io::ErrorKind::WouldBlock.into());
        }
        self.0.trace_path("lock", &path);
        Ok(Box::new(LockGuard { node_io: self.0.clone(), path }))
    }

    fn space(&self, path: &Path) -> io::Result<Space> {
        if let Some(disk) = self.mount_of(path)? {
            return disk.space(path);
        }
        let path = normalize(path)?;
        let state = self.0.lock_for_read()?;
        if state.names.get(&path).is_none() {
            return Err(io::ErrorKind::NotFound.into());
        }
        let (folder, faults) = state.faults(&path);
        let total = faults.capacity.or(faults.size).unwrap_or(CAPACITY);
        let free = total.saturating_sub(state.used_bytes(folder));
        Ok(Space { total, free: free.min(faults.free.unwrap_or(free)) })
    }
}

fn require_folder(names: &Namespace, path: &Path) -> io::Result<()> {
    match names.get(path) {
        Some(Inode::Folder) => Ok(()),
        Some(Inode::File(_)) => Err(io::ErrorKind::NotADirectory.into()),
        None => Err(io::ErrorKind::NotFound.into()),
    }
}

struct LockGuard {
    node_io: NodeIo,
    path: PathBuf,
}

impl Drop for LockGuard {
    fn drop(&mut self) {
        // After a crash, the lock may already belong to the next incarnation.
        if let Ok(mut state) = self.node_io.lock_for_read() {
            state.locks.remove(&self.path);
        }
    }
}
