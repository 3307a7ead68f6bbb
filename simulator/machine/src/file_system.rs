//! Implements the sync engine's file system traits on a simulated computer. Each call is an
//! [`Operation`], before which a test can change files or kill the process.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::MutexGuard;

use api_sync_engine::host::{
    EventSource, FileSystem, FileType, LockMode, Names, OpenFile, OpenMode, RenameMode, Stat,
};

use crate::content::Attributes;
use crate::events::SimEventSource;
use crate::kernel::{HandleId, Kernel, fail_if};
use crate::process::{Operation, Process};
use crate::tree::ItemId;

const VOLUME: u64 = 0x801;

impl Process {
    fn enter_at(&self, operation: Operation<'_>) -> io::Result<(MutexGuard<'_, Kernel>, ItemId)> {
        let kernel = self.enter(operation)?;
        let item = kernel.tree.find(operation.path)?;
        Ok((kernel, item))
    }

    fn entries(&self, name: &'static str, folder: &Path) -> io::Result<Vec<(OsString, Stat)>> {
        let tree = &self.enter(Operation::read(name, folder))?.tree;
        // In reverse, because no caller may rely on a sorted listing.
        let children = tree[tree.find_folder(folder)?].children.values().rev();
        Ok(children.map(|&id| (tree[id].name().into(), tree[id].stat())).collect())
    }

    fn set_attributes(
        &self,
        name: &'static str,
        path: &Path,
        change: impl FnOnce(&mut Attributes),
    ) -> io::Result<()> {
        let (mut kernel, item) = self.enter_at(Operation::change(name, path))?;
        kernel.set_attributes(item, change);
        Ok(())
    }

    /// A new folder needs a block, unlike an empty file.
    fn enter_mkdir(&self, name: &'static str, path: &Path) -> io::Result<MutexGuard<'_, Kernel>> {
        let kernel = self.enter(Operation::change(name, path))?;
        let lacks_room = kernel.free_bytes() == 0 && kernel.tree.find(path).is_err();
        fail_if(lacks_room, ErrorKind::StorageFull).map(|()| kernel)
    }
}

impl FileSystem for Process {
    fn stat(&self, path: &Path) -> io::Result<Stat> {
        let (kernel, item) = self.enter_at(Operation::read("stat", path))?;
        let mut stat = kernel.tree[item].stat();
        if kernel.options.numbers_spellings && !path.ends_with(kernel.tree[item].name()) {
            stat.inode.number = !stat.inode.number;
        }
        Ok(stat)
    }

    fn list(
        &self,
        folder: &Path,
        visit: &mut dyn FnMut(OsString, io::Result<Stat>),
    ) -> io::Result<()> {
        self.entries("list", folder)?.into_iter().for_each(|(name, stat)| visit(name, Ok(stat)));
        Ok(())
    }

    fn names(&self, folder: &Path) -> io::Result<Names> {
        let entries = self.entries("names", folder)?.into_iter();
        Ok(Box::new(entries.map(|(name, stat)| Ok((name, stat.file_type == FileType::Folder)))))
    }

    fn canonicalize(&self, path: &Path) -> io::Result<PathBuf> {
        let (kernel, item) = self.enter_at(Operation::read("canonicalize", path))?;
        Ok(kernel.tree.path(item).ok_or(ErrorKind::NotFound)?)
    }

    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Box<dyn OpenFile>> {
        let is_change = mode != OpenMode::Read;
        let mut kernel = self.enter(Operation { is_change, ..Operation::read("open", path) })?;
        let handle = kernel.open(Some(self.id), path, mode)?;
        let item = kernel.handle(handle)?.item;
        let (process, is_database) = (self.clone(), kernel.tree[item].content.is_database);
        Ok(Box::new(SimFile { process, path: path.to_owned(), handle, item, is_database }))
    }

    fn rename(&self, from: &Path, to: &Path, mode: RenameMode) -> io::Result<()> {
        self.enter(Operation::change("rename", from).to(to))?.rename(from, to, mode)
    }

    fn exchange(&self, a: &Path, b: &Path) -> io::Result<()> {
        self.enter(Operation::change("exchange", a).to(b))?.exchange(a, b)
    }

    fn copy(&self, from: &Path, to: &Path) -> io::Result<()> {
        let (kernel, item) = self.enter_at(Operation::read("copy", from).to(to))?;
        fail_if(kernel.tree[item].is_folder, ErrorKind::InvalidInput)?;
        fail_if(kernel.tree[item].stat().is_placeholder, ErrorKind::Deadlock)?;
        let bytes = kernel.tree[item].content.bytes().to_vec();
        drop(kernel);
        let copy = self.open(to, OpenMode::Write { private: false, must_be_new: false })?;
        copy.set_len(0)?;
        copy.write_at(&bytes, 0)?;
        copy.copy_permissions(to, from)?;
        copy.sync()
    }

    fn create_folder(&self, path: &Path) -> io::Result<()> {
        self.enter_mkdir("create_folder", path)?.create_folder(path)
    }

    fn create_folders(&self, path: &Path, _private: bool) -> io::Result<()> {
        self.enter_mkdir("create_folders", path)?.create_folders(path)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.enter(Operation::change("remove_file", path))?.remove(path, false)
    }

    fn remove_folder(&self, path: &Path) -> io::Result<()> {
        self.enter(Operation::change("remove_folder", path))?.remove(path, true)
    }

    fn remove_tree(&self, path: &Path) -> io::Result<()> {
        let mut kernel = self.enter(Operation::change("remove_tree", path))?;
        kernel.tree.find_folder(path)?;
        kernel.remove_tree(path)
    }

    fn set_modified(&self, path: &Path, millis: i64) -> io::Result<()> {
        let (mut kernel, item) = self.enter_at(Operation::change("set_modified", path))?;
        kernel.set_modified(item, millis)
    }

    fn set_executable(&self, path: &Path, executable: bool) -> io::Result<()> {
        self.set_attributes("set_executable", path, |it| it.executable = executable)
    }

    fn make_private(&self, path: &Path) -> io::Result<()> {
        fail_if(self.machine.kernel().options.is_windows, ErrorKind::Unsupported)?;
        let reset = |it: &mut Attributes| (it.executable, it.read_only) = (false, false);
        self.set_attributes("make_private", path, reset)
    }

    fn is_read_only(&self, path: &Path) -> io::Result<bool> {
        let (kernel, item) = self.enter_at(Operation::read("is_read_only", path))?;
        Ok(kernel.tree[item].content.attributes.read_only)
    }

    fn set_read_only(&self, path: &Path, read_only: bool) -> io::Result<()> {
        self.set_attributes("set_read_only", path, |it| it.read_only = read_only)
    }

    fn clear_read_only(&self, path: &Path) -> io::Result<()> {
        fail_if(!self.machine.kernel().options.is_windows, ErrorKind::Unsupported)?;
        self.set_attributes("clear_read_only", path, |it| it.read_only = false)
    }

    fn sync_folder(&self, path: &Path) -> io::Result<()> {
        let (mut kernel, item) = self.enter_at(Operation::change("sync_folder", path))?;
        kernel.flush(item);
        Ok(())
    }

    fn volume(&self, folder: &Path) -> io::Result<u64> {
        self.enter_at(Operation::read("volume", folder)).map(|_| VOLUME)
    }

    fn attribute(&self, folder: &Path, name: &str) -> io::Result<Vec<u8>> {
        let (kernel, item) = self.enter_at(Operation::read("attribute", folder))?;
        Ok(kernel.tree[item].extended_attributes.get(name).ok_or(ErrorKind::NotFound)?.clone())
    }

    fn set_attribute(&self, folder: &Path, name: &str, value: &[u8]) -> io::Result<()> {
        let (mut kernel, item) = self.enter_at(Operation::change("set_attribute", folder))?;
        kernel.tree[item].extended_attributes.insert(name.to_owned(), value.to_vec());
        Ok(())
    }

    fn boot_id(&self) -> Option<String> {
        Some(self.machine.kernel().power_losses.to_string())
    }

    fn free_bytes(&self, path: &Path) -> io::Result<u64> {
        Ok(self.enter_at(Operation::read("free_bytes", path))?.0.free_bytes())
    }

    fn is_open_for_writing(&self, path: &Path) -> bool {
        let found = self.enter_at(Operation::read("is_open_for_writing", path));
        found.is_ok_and(|(kernel, item)| kernel.has_writer(item))
    }

    fn has_known_writer(&self, path: &Path) -> bool {
        let found = self.enter_at(Operation::read("has_known_writer", path));
        found.is_ok_and(|(mut kernel, item)| kernel.has_known_writer(item))
    }

    fn events(&self) -> io::Result<Box<dyn EventSource>> {
        Ok(Box::new(SimEventSource::open(self)?))
    }
}

struct SimFile {
    process: Process,
    path: PathBuf,
    handle: HandleId,
    item: ItemId,
    is_database: bool,
}

impl SimFile {
    fn enter_change(&self, name: &'static str) -> io::Result<MutexGuard<'_, Kernel>> {
        self.process.enter(Operation::change(name, &self.path))
    }

    /// Starts a call that does not count as an [`Operation`] on a database.
    fn enter_access(&self, operation: Operation<'_>) -> io::Result<MutexGuard<'_, Kernel>> {
        if !self.is_database {
            return self.process.enter(operation);
        }
        let kernel = self.process.machine.kernel();
        kernel.handle(self.handle).map(|_| kernel)
    }

    fn enter_write(&self, name: &'static str, end: u64) -> io::Result<MutexGuard<'_, Kernel>> {
        let kernel = self.enter_access(Operation::change(name, &self.path))?;
        fail_if(!kernel.handle(self.handle)?.is_writer, ErrorKind::PermissionDenied)?;
        let growth = end.saturating_sub(kernel.tree[self.item].stat().size);
        fail_if(growth > 0 && growth > kernel.free_bytes(), ErrorKind::StorageFull).map(|()| kernel)
    }
}

impl OpenFile for SimFile {
    fn stat(&self) -> io::Result<Stat> {
        Ok(self.enter_access(Operation::read("stat", &self.path))?.tree[self.item].stat())
    }

    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        let kernel = self.enter_access(Operation::read("read_at", &self.path))?;
        let item = &kernel.tree[self.item];
        fail_if(item.is_folder, ErrorKind::IsADirectory)?;
        fail_if(item.content.attributes.is_placeholder, ErrorKind::Deadlock)?;
        io::Read::read(&mut item.content.bytes().get(offset as usize..).unwrap_or_default(), buffer)
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        let mut kernel = self.enter_write("write_at", offset + bytes.len() as u64)?;
        if !bytes.is_empty() {
            kernel.write(self.item, |content| content.write(bytes, offset as usize));
        }
        Ok(())
    }

    fn set_len(&self, size: u64) -> io::Result<()> {
        self.enter_write("set_len", size)?.write(self.item, |it| it.set_len(size as usize));
        Ok(())
    }

    fn set_modified(&self, millis: i64) -> io::Result<()> {
        self.enter_change("set_modified")?.set_modified(self.item, millis)
    }

    fn copy_permissions(&self, _path: &Path, like: &Path) -> io::Result<()> {
        let mut kernel = self.enter_change("copy_permissions")?;
        if let Some(like) = kernel.tree.find(like).ok().filter(|&it| !kernel.tree[it].is_folder) {
            kernel.copy_permissions(like, self.item);
        }
        Ok(())
    }

    fn sync(&self) -> io::Result<()> {
        self.enter_change("sync")?.flush(self.item);
        Ok(())
    }

    fn write_back(&self) -> io::Result<Option<u64>> {
        if !self.process.machine.kernel().options.is_macos {
            return Ok(None);
        }
        self.enter_change("write_back")?.written_back.push(self.item);
        Ok(Some(VOLUME))
    }

    fn sync_volume(&self, synced: &mut BTreeSet<u64>) -> io::Result<bool> {
        let mut kernel = self.enter_change("sync_volume")?;
        let is_supported = !kernel.options.is_windows && !kernel.options.is_macos;
        if is_supported && synced.insert(VOLUME) {
            kernel.tree.sync_all();
        }
        Ok(is_supported)
    }

    fn lock(&self, mode: LockMode) -> io::Result<()> {
        self.process.enter(Operation::read("lock", &self.path))?.lock(self.handle, mode)
    }
}

impl Drop for SimFile {
    fn drop(&mut self) {
        self.process.machine.kernel().close(self.handle);
    }
}
