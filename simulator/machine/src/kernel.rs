//! The system calls of a simulated computer: their checks, effects and watcher events. Both the
//! sync client's process and the simulated user go through them. To *relink* is to change or remove
//! the directory entries of several items atomically.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::path::Path;

use api_sync_engine::host::{LockMode, OpenMode, RenameMode, WatchEventKind};
use node_world::World;
use simulator_world::Chance;

use crate::MachineOptions;
use crate::content::{Attributes, Content};
use crate::events::Events;
use crate::process::{ProcessId, ProcessState};
use crate::tree::{ItemId, Link, Relinks, Tree};

/// The free space that a disk without a limit reports.
const UNLIMITED_BYTES: u64 = 1 << 40;

pub(crate) type HandleId = u64;

#[derive(Clone, Copy)]
pub(crate) struct Handle {
    pub(crate) item: ItemId,
    pub(crate) is_writer: bool,
    /// `None` for a user's program.
    owner: Option<ProcessId>,
    lock: Option<LockMode>,
}

pub(crate) struct Kernel {
    pub(crate) options: MachineOptions,
    pub(crate) tree: Tree,
    pub(crate) events: Events,
    pub(crate) processes: BTreeMap<ProcessId, ProcessState>,
    pub(crate) capacity: Option<u64>,
    pub(crate) power_losses: u64,
    /// The items that are in the drive's cache.
    pub(crate) written_back: Vec<ItemId>,
    /// The second in which the items with writers were last listed, and those items.
    writer_list: Option<(i64, Vec<ItemId>)>,
    handles: BTreeMap<HandleId, Handle>,
    clock: World,
    chance: Chance,
    last_id: u64,
    last_time: i64,
}

pub(crate) fn fail_if(condition: bool, kind: ErrorKind) -> io::Result<()> {
    if condition { Err(kind.into()) } else { Ok(()) }
}

impl Kernel {
    pub(crate) fn new(clock: World, seed: u64, options: MachineOptions) -> Self {
        Self {
            options,
            tree: Tree::new(options),
            events: Events::new(clock.clone(), seed, options.event_delay_max),
            processes: BTreeMap::new(),
            capacity: None,
            power_losses: 0,
            written_back: Vec::new(),
            writer_list: None,
            handles: BTreeMap::new(),
            clock,
            chance: Chance::new(seed, "power loss"),
            last_id: 0,
            last_time: 0,
        }
    }

    pub(crate) fn next_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }

    fn file_time(&mut self) -> i64 {
        self.last_time = (self.clock.wall().millis() * 1_000_000).max(self.last_time + 1);
        self.round_time(self.last_time)
    }

    fn round_time(&self, nanos: i64) -> i64 {
        nanos.saturating_sub(nanos.rem_euclid(self.options.time_step.as_nanos().max(1) as i64))
    }

    pub(crate) fn free_bytes(&self) -> u64 {
        self.capacity.map_or(UNLIMITED_BYTES, |all| all.saturating_sub(self.tree.used_bytes()))
    }

    /// Returns the process's state, whose callbacks must run and be dropped outside the lock.
    pub(crate) fn kill(&mut self, process: ProcessId) -> Option<ProcessState> {
        self.events.queues.retain(|_, queue| queue.owner != process);
        for (id, handle) in self.handles.clone() {
            if handle.owner == Some(process) {
                self.close(id);
            }
        }
        self.processes.remove(&process)
    }

    pub(crate) fn lose_power(&mut self) -> BTreeMap<ProcessId, ProcessState> {
        self.power_losses += 1;
        self.events.queues.clear();
        self.handles.clear();
        self.written_back.clear();
        self.tree.lose_power(&self.chance);
        std::mem::take(&mut self.processes)
    }

    pub(crate) fn open(
        &mut self,
        owner: Option<ProcessId>,
        path: &Path,
        mode: OpenMode,
    ) -> io::Result<HandleId> {
        let item = match mode {
            OpenMode::Read => self.tree.find(path)?,
            OpenMode::Write { must_be_new, .. } => match self.tree.locate(path)? {
                (link, None) => self.create(link, false),
                (_, Some(item)) => {
                    fail_if(must_be_new, ErrorKind::AlreadyExists)?;
                    fail_if(self.tree[item].is_folder, ErrorKind::IsADirectory)?;
                    fail_if(self.is_read_only(item), ErrorKind::PermissionDenied)?;
                    self.check_sharing(item)?;
                    item
                }
            },
        };
        let (id, is_writer) = (self.next_id(), mode != OpenMode::Read);
        self.handles.insert(id, Handle { item, is_writer, owner, lock: None });
        Ok(id)
    }

    pub(crate) fn handle(&self, id: HandleId) -> io::Result<Handle> {
        self.handles.get(&id).copied().ok_or_else(|| io::Error::other("the process has ended"))
    }

    pub(crate) fn close(&mut self, id: HandleId) {
        let Some(handle) = self.handles.remove(&id) else { return };
        if handle.is_writer {
            self.events.raise(&self.tree, handle.item, WatchEventKind::Closed);
        }
        self.release(handle.item);
    }

    fn release(&mut self, item: ItemId) {
        if self.handles.values().all(|handle| handle.item != item) {
            self.tree.release(item);
        }
    }

    /// Never waits: on one thread, the holder could not release its lock meanwhile.
    pub(crate) fn lock(&mut self, id: HandleId, mode: LockMode) -> io::Result<()> {
        let own = self.handle(id)?;
        let lacks_locks = self.options.lacks_locks && self.tree.is_on_synced_volume(own.item);
        fail_if(lacks_locks, ErrorKind::Unsupported)?;
        let others = self.handles.iter().filter(|(at, it)| **at != id && it.item == own.item);
        let conflicts = |held| held != LockMode::TryShared || mode != LockMode::TryShared;
        fail_if(others.filter_map(|(_, it)| it.lock).any(conflicts), ErrorKind::WouldBlock)?;
        self.handles.insert(id, Handle { lock: Some(mode), ..own });
        Ok(())
    }

    pub(crate) fn has_writer(&self, item: ItemId) -> bool {
        self.handles.values().any(|handle| handle.item == item && handle.is_writer)
    }

    pub(crate) fn has_known_writer(&mut self, item: ItemId) -> bool {
        let second = self.clock.wall().millis() / 1_000;
        self.writer_list.take_if(|(listed, _)| *listed != second || !self.options.is_macos);
        let writers = self.handles.values().filter(|it| it.is_writer).map(|it| it.item);
        let (_, known) = self.writer_list.get_or_insert_with(|| (second, writers.collect()));
        known.contains(&item) && self.has_writer(item)
    }

    /// Makes an item durable, together with all that are in the drive's cache.
    pub(crate) fn flush(&mut self, item: ItemId) {
        self.written_back.drain(..).chain([item]).for_each(|item| self.tree.sync(item));
    }

    pub(crate) fn set_modified(&mut self, item: ItemId, millis: i64) -> io::Result<()> {
        let is_refused = !self.options.time_limits.allows(millis);
        fail_if(is_refused && self.tree.is_on_synced_volume(item), ErrorKind::InvalidInput)?;
        self.set_attributes(item, |it| it.modified = millis.saturating_mul(1_000_000));
        Ok(())
    }

    /// On Windows, a file that a user's program holds is locked, with the folders above it.
    pub(crate) fn check_sharing(&self, item: ItemId) -> io::Result<()> {
        let held = self.handles.values().filter(|it| self.options.is_windows && it.owner.is_none());
        let is_locked = held.flat_map(|it| self.tree.ancestors(it.item)).any(|it| it == item);
        fail_if(is_locked, ErrorKind::PermissionDenied)
    }

    fn is_read_only(&self, item: ItemId) -> bool {
        self.tree[item].content.attributes.read_only
    }

    pub(crate) fn write(&mut self, item: ItemId, change: impl FnOnce(&mut Content)) {
        let now = self.file_time();
        change(&mut self.tree[item].content);
        self.tree[item].content.touch(now);
        self.tree[item].content.attributes.is_placeholder = false;
        self.events.raise(&self.tree, item, WatchEventKind::Written);
    }

    pub(crate) fn set_attributes(&mut self, item: ItemId, change: impl FnOnce(&mut Attributes)) {
        let mut attributes = self.tree[item].content.attributes;
        change(&mut attributes);
        attributes.changed = self.file_time();
        attributes.modified = self.round_time(attributes.modified);
        attributes.executable &= !self.options.is_windows;
        *self.tree[item].content.change_attributes() = attributes;
        self.events.raise(&self.tree, item, WatchEventKind::Attributes);
    }

    pub(crate) fn copy_permissions(&mut self, from: ItemId, to: ItemId) {
        let Attributes { executable, read_only, .. } = self.tree[from].content.attributes;
        self.set_attributes(to, |it| (it.executable, it.read_only) = (executable, read_only));
    }

    fn create(&mut self, link: Link, is_folder: bool) -> ItemId {
        let now = self.file_time();
        let item = self.tree.allocate(is_folder, now);
        self.tree[item].content.is_database = link.name.contains(".redb");
        self.tree.relink(&vec![(item, Some(link))], now);
        self.events.raise(&self.tree, item, WatchEventKind::Created);
        item
    }

    pub(crate) fn create_folder(&mut self, path: &Path) -> io::Result<()> {
        let (link, existing) = self.tree.locate(path)?;
        fail_if(existing.is_some(), ErrorKind::AlreadyExists)?;
        self.create(link, true);
        Ok(())
    }

    pub(crate) fn create_folders(&mut self, path: &Path) -> io::Result<()> {
        match self.tree.find(path) {
            Ok(item) => fail_if(!self.tree[item].is_folder, ErrorKind::AlreadyExists),
            Err(error) if error.kind() == ErrorKind::NotFound => {
                self.create_folders(path.parent().ok_or(error)?)?;
                self.create_folder(path)
            }
            Err(error) => Err(error),
        }
    }

    fn check_removal(&self, item: ItemId, as_folder: bool) -> io::Result<()> {
        let found = &self.tree[item];
        fail_if(found.is_folder && !as_folder, ErrorKind::IsADirectory)?;
        fail_if(!found.is_folder && as_folder, ErrorKind::NotADirectory)?;
        let is_protected = self.options.is_windows && self.is_read_only(item);
        fail_if(is_protected, ErrorKind::PermissionDenied)?;
        fail_if(!found.children.is_empty(), ErrorKind::DirectoryNotEmpty)?;
        self.check_sharing(item)
    }

    pub(crate) fn remove(&mut self, path: &Path, as_folder: bool) -> io::Result<()> {
        self.check_removal(self.tree.find(path)?, as_folder)?;
        self.remove_tree(path)
    }

    pub(crate) fn remove_tree(&mut self, path: &Path) -> io::Result<()> {
        let item = self.tree.find(path)?;
        self.check_sharing(item)?;
        self.unlink_tree(item);
        Ok(())
    }

    fn unlink_tree(&mut self, item: ItemId) {
        self.tree[item].children.clone().into_values().for_each(|child| self.unlink_tree(child));
        self.events.raise(&self.tree, item, WatchEventKind::Removed);
        self.relink(&vec![(item, None)]);
    }

    pub(crate) fn rename(&mut self, from: &Path, to: &Path, mode: RenameMode) -> io::Result<()> {
        let (item, (link, existing)) = (self.tree.find(from)?, self.tree.locate(to)?);
        fail_if(existing.is_some() && mode == RenameMode::NoReplace, ErrorKind::AlreadyExists)?;
        self.check_move(item, &link)?;
        let mut relinks = vec![(item, Some(link))];
        if let Some(old) = existing.filter(|old| *old != item) {
            self.check_removal(old, self.tree[item].is_folder)?;
            relinks.push((old, None));
        }
        self.relink(&relinks);
        Ok(())
    }

    pub(crate) fn exchange(&mut self, a: &Path, b: &Path) -> io::Result<()> {
        fail_if(self.options.is_windows, ErrorKind::Unsupported)?;
        let (a, b) = (self.tree.find(a)?, self.tree.find(b)?);
        let relinks = vec![(a, self.tree[b].link.clone()), (b, self.tree[a].link.clone())];
        for (item, link) in &relinks {
            self.check_move(*item, link.as_ref().ok_or(ErrorKind::InvalidInput)?)?;
        }
        self.relink(&relinks);
        Ok(())
    }

    fn check_move(&self, item: ItemId, to: &Link) -> io::Result<()> {
        fail_if(self.tree.ancestors(to.folder).any(|it| it == item), ErrorKind::InvalidInput)?;
        self.check_sharing(item)
    }

    fn relink(&mut self, relinks: &Relinks) {
        for (item, link) in relinks {
            if let Some(link) = link {
                self.events.raise_rename(&self.tree, *item, link);
            }
            self.events.raise_departure(*item, link.is_none());
        }
        let now = self.file_time();
        self.tree.relink(relinks, now);
        relinks.iter().for_each(|(item, _)| self.release(*item));
    }
}
