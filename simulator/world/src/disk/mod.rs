//! Pretend drives: one tree of files per node, kept across its incarnations.
//!
//! Everything that was synced survives a crash; the rest may be lost, torn or reordered. Where only
//! the process ends, the next one sees it all, and a crash may take it yet. On top of that a drive
//! may be full, slow, rot, fail to read, to sync, or write in the wrong place, as [`DiskFaults`]
//! has it.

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

use crate::node::{End, Outside};
use content::Content;
use file::PretendFile;
use names::{Names, Node};

/// What a drive says it holds when nothing limits it.
const CAPACITY: u64 = 1 << 40;

/// What goes wrong on a node's drives. Nothing, by default.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub struct DiskFaults {
    /// How many bytes fit; no limit when absent.
    pub capacity: Option<u64>,
    /// The size that a drive without a `capacity` reports.
    pub size: Option<u64>,
    /// The most free space that the drive reports, as if another program had filled it.
    pub free: Option<u64>,
    /// The chance that a read fails.
    pub read_error: f64,
    /// The sector of a file that has this byte cannot be read.
    pub bad_sector: Option<u64>,
    /// How every write fails; none does when absent.
    pub write_error: Option<io::ErrorKind>,
    /// Every sync fails, and so does each later one of a file until that is opened again. What it
    /// was to make durable is lost.
    pub sync_error: bool,
    /// The chance, at a read, that one bit of what is read has turned, for good.
    pub rot: f64,
    /// The chance that a write lands on another sector of its file.
    pub misdirected: f64,
    /// Blocking work takes up to this much longer.
    pub slow: Duration,
    /// Work that `World::blocking_in` starts for this drive waits.
    pub is_frozen: bool,
}

/// The drives of one node.
#[derive(Default)]
pub(crate) struct Drives(Mutex<State>);

#[derive(Default)]
struct State {
    names: Names,
    locks: BTreeSet<PathBuf>,
    /// By folder; the nearest one above a file counts.
    faults: BTreeMap<PathBuf, DiskFaults>,
    /// The node ends instead of the change after this many.
    changes_left: Option<(u64, End)>,
    /// Each open file has a share of it.
    open: Arc<()>,
}

impl State {
    /// What goes wrong with a file or folder, and for which folder that was said.
    fn faults(&self, path: &Path) -> (&Path, DiskFaults) {
        let said = path.ancestors().find_map(|above| self.faults.get_key_value(above));
        let none = (Path::new(""), DiskFaults::default());
        said.map_or(none, |(folder, faults)| (folder.as_path(), *faults))
    }

    /// The bytes in a folder.
    fn used(&self, folder: &Path) -> u64 {
        let len = |node: &Node| match node {
            Node::Folder => 0,
            Node::File(content) => lock(content).len(),
        };
        self.names.below(folder).map(|(_, node)| len(node)).sum()
    }

    /// How many of the bytes that would make a file `growth` longer still fit.
    fn room(&self, path: &Path, growth: u64) -> u64 {
        match self.faults(path) {
            (_, DiskFaults { capacity: None, .. }) => growth,
            (folder, DiskFaults { capacity: Some(capacity), .. }) => {
                growth.min(capacity.saturating_sub(self.used(folder)))
            }
        }
    }
}

/// A panic while one was held is reported by the run itself; what it guards is only pretend.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Drives {
    pub(crate) fn set_faults(&self, folder: &Path, faults: DiskFaults) -> io::Result<()> {
        let folder = normal(folder)?;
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
        normal(folder).is_ok_and(|folder| lock(&self.0).faults(&folder).1.is_frozen)
    }

    pub(crate) fn end_instead_of_change(&self, after: u64, end: End) {
        lock(&self.0).changes_left = Some((after, end));
    }

    /// The power goes.
    pub(crate) fn crash(&self, chance: &mut ChaCha8Rng) {
        lock(&self.0).names.crash(chance);
        self.close();
    }

    /// The process goes. Its machine shows the next one what this one wrote, synced or not.
    pub(crate) fn close(&self) {
        let mut state = lock(&self.0);
        state.locks.clear();
        state.changes_left = None;
    }

    /// Turns a bit of a file, for good; whether there is such a byte.
    pub(crate) fn rot(&self, path: &Path, offset: u64, bit: u8) -> bool {
        let found = normal(path).ok().and_then(|path| lock(&self.0).names.get(&path));
        let Some(Node::File(content)) = found else { return false };
        let mut content = lock(&content);
        content.rot(offset, bit);
        offset < content.len()
    }

    pub(crate) fn open_files(&self) -> usize {
        Arc::strong_count(&lock(&self.0).open) - 1
    }

    pub(crate) fn relocate(&self, from: &Path, to: &Path) -> io::Result<()> {
        lock(&self.0).names.relocate(&normal(from)?, &normal(to)?);
        Ok(())
    }

    /// Takes a file or a whole folder away, for good, as a drive that died does.
    pub(crate) fn lose(&self, path: &Path) -> io::Result<()> {
        let path = normal(path)?;
        let mut state = lock(&self.0);
        state.names.lose(&path);
        Ok(())
    }
}

/// The path from the root, without `.`; there is no way up.
fn normal(path: &Path) -> io::Result<PathBuf> {
    let mut normal = PathBuf::new();
    for component in path.components() {
        match component {
            Component::Normal(name) => normal.push(name),
            Component::RootDir | Component::CurDir => {}
            Component::ParentDir | Component::Prefix(_) => {
                return Err(io::Error::new(io::ErrorKind::InvalidInput, "a path only goes down"));
            }
        }
    }
    Ok(normal)
}

fn dead() -> io::Error {
    io::Error::other("this node incarnation has ended")
}

/// The drives as one incarnation of their node sees them.
pub(crate) struct PretendDisk(pub(crate) Outside);

impl Outside {
    fn disk_line(&self, what: &str, path: &Path) {
        self.line(format_args!("{what} {}", path.display()));
    }

    /// Before anything that only looks.
    fn look(&self) -> io::Result<MutexGuard<'_, State>> {
        if self.is_alive() { Ok(lock(&self.drives().0)) } else { Err(dead()) }
    }

    /// Before anything that changes the drives: here the node may end.
    fn change(&self) -> io::Result<MutexGuard<'_, State>> {
        let mut state = self.look()?;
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
        Err(dead())
    }
}

impl PretendDisk {
    /// Returns the shared storage that holds a path. The node may end instead of any access to it.
    fn mount_of(&self, path: &Path) -> io::Result<Option<Arc<dyn Disk>>> {
        let Some(disk) = self.0.shared.mount_of(path) else { return Ok(None) };
        drop(self.0.change()?);
        Ok(Some(disk))
    }

    fn handle(&self, path: PathBuf, content: Arc<Mutex<Content>>, mode: OpenMode) -> Arc<dyn File> {
        let writable = mode != OpenMode::Read;
        let _open = Arc::clone(&lock(&self.0.drives().0).open);
        let (outside, syncs_fail) = (self.0.clone(), AtomicBool::new(false));
        Arc::new(PretendFile { outside, path, content, writable, syncs_fail, _open })
    }
}

impl Disk for PretendDisk {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn File>> {
        if let Some(disk) = self.mount_of(path)? {
            return disk.open(path, mode);
        }
        let path = normal(path)?;
        let found = self.0.look()?.names.get(&path);
        match (found, mode) {
            (Some(Node::Folder), _) => Err(io::ErrorKind::IsADirectory.into()),
            (Some(Node::File(_)), OpenMode::CreateNew) => Err(io::ErrorKind::AlreadyExists.into()),
            (Some(Node::File(content)), _) => Ok(self.handle(path, content, mode)),
            (None, OpenMode::Read | OpenMode::Write) => Err(io::ErrorKind::NotFound.into()),
            (None, OpenMode::Create | OpenMode::CreateNew) => {
                let mut state = self.0.change()?;
                is_folder(&state.names, path.parent().unwrap_or(Path::new("")))?;
                let content = Arc::<Mutex<Content>>::default();
                state.names.link(path.clone(), Node::File(Arc::clone(&content)));
                drop(state);
                self.0.disk_line("create", &path);
                Ok(self.handle(path, content, mode))
            }
        }
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        if let Some(disk) = self.mount_of(from)? {
            return disk.rename(from, to);
        }
        let (from, to) = (normal(from)?, normal(to)?);
        let mut state = self.0.change()?;
        let node = match state.names.get(&from) {
            None => return Err(io::ErrorKind::NotFound.into()),
            Some(Node::Folder) => return Err(io::ErrorKind::IsADirectory.into()),
            Some(file) => file,
        };
        is_folder(&state.names, to.parent().unwrap_or(Path::new("")))?;
        if matches!(state.names.get(&to), Some(Node::Folder)) {
            return Err(io::ErrorKind::IsADirectory.into());
        }
        if from != to {
            state.names.rename(from.clone(), to.clone(), node);
        }
        drop(state);
        self.0.line(format_args!("rename {} {}", from.display(), to.display()));
        Ok(())
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        if let Some(disk) = self.mount_of(path)? {
            return disk.remove(path);
        }
        let path = normal(path)?;
        let mut state = self.0.change()?;
        match state.names.get(&path) {
            None => return Err(io::ErrorKind::NotFound.into()),
            Some(Node::Folder) => return Err(io::ErrorKind::IsADirectory.into()),
            Some(Node::File(_)) => state.names.unlink(path.clone()),
        }
        drop(state);
        self.0.disk_line("remove", &path);
        Ok(())
    }

    fn list(&self, folder: &Path) -> io::Result<Vec<Entry>> {
        if let Some(disk) = self.mount_of(folder)? {
            return disk.list(folder);
        }
        let folder = normal(folder)?;
        let state = self.0.look()?;
        is_folder(&state.names, &folder)?;
        let here = state.names.below(&folder).filter(|(path, _)| path.parent() == Some(&folder));
        let mut entries: Vec<Entry> = here
            .map(|(path, node)| {
                let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
                match node {
                    Node::Folder => Entry { name, is_folder: true, len: 0 },
                    Node::File(content) => {
                        Entry { name, is_folder: false, len: lock(content).len() }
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
        let path = normal(path)?;
        let mut state = self.0.change()?;
        let above: Vec<&Path> = path.ancestors().collect();
        for folder in above.into_iter().rev() {
            match state.names.get(folder) {
                Some(Node::Folder) => {}
                Some(Node::File(_)) if folder == path => {
                    return Err(io::ErrorKind::AlreadyExists.into());
                }
                Some(Node::File(_)) => return Err(io::ErrorKind::NotADirectory.into()),
                None => state.names.link(folder.to_path_buf(), Node::Folder),
            }
        }
        drop(state);
        self.0.disk_line("create-folder", &path);
        Ok(())
    }

    fn sync_folder(&self, path: &Path) -> io::Result<()> {
        if let Some(disk) = self.mount_of(path)? {
            return disk.sync_folder(path);
        }
        let path = normal(path)?;
        let mut state = self.0.change()?;
        is_folder(&state.names, &path)?;
        state.names.sync(&path);
        drop(state);
        self.0.disk_line("sync-folder", &path);
        Ok(())
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn Send + Sync>> {
        if let Some(disk) = self.mount_of(path)? {
            return disk.lock(path);
        }
        drop(self.open(path, OpenMode::Create)?);
        let path = normal(path)?;
        if !self.0.look()?.locks.insert(path.clone()) {
            return Err(io::ErrorKind::WouldBlock.into());
        }
        self.0.disk_line("lock", &path);
        Ok(Box::new(Locked { outside: self.0.clone(), path }))
    }

    fn space(&self, path: &Path) -> io::Result<Space> {
        if let Some(disk) = self.mount_of(path)? {
            return disk.space(path);
        }
        let path = normal(path)?;
        let state = self.0.look()?;
        if state.names.get(&path).is_none() {
            return Err(io::ErrorKind::NotFound.into());
        }
        let (folder, faults) = state.faults(&path);
        let total = faults.capacity.or(faults.size).unwrap_or(CAPACITY);
        let free = total.saturating_sub(state.used(folder));
        Ok(Space { total, free: free.min(faults.free.unwrap_or(free)) })
    }
}

fn is_folder(names: &Names, path: &Path) -> io::Result<()> {
    match names.get(path) {
        Some(Node::Folder) => Ok(()),
        Some(Node::File(_)) => Err(io::ErrorKind::NotADirectory.into()),
        None => Err(io::ErrorKind::NotFound.into()),
    }
}

struct Locked {
    outside: Outside,
    path: PathBuf,
}

impl Drop for Locked {
    fn drop(&mut self) {
        // After a crash the next incarnation may hold it already.
        if let Ok(mut state) = self.outside.look() {
            state.locks.remove(&self.path);
        }
    }
}
