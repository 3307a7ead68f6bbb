//! What a user's programs do to files. Each action is atomic and durable when it returns, so a
//! checker knows what must survive a power loss.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use api_sync_engine::host::{OpenMode, RenameMode};

use crate::SimMachine;
use crate::content::Attributes;
use crate::kernel::{HandleId, Kernel, fail_if};
use crate::tree::ItemId;

const WRITE: OpenMode = OpenMode::Write { private: false, must_be_new: false };

/// The person at a machine. Paths are absolute.
#[derive(Clone)]
pub struct User(pub(crate) SimMachine);

impl User {
    fn act<T>(&self, action: impl FnOnce(&mut Kernel) -> io::Result<T>) -> io::Result<T> {
        let mut kernel = self.0.kernel();
        action(&mut kernel).inspect(|_| kernel.tree.sync_names())
    }

    /// Creates a file, or overwrites it in place.
    pub fn write(&self, path: impl AsRef<Path>, bytes: &[u8]) -> io::Result<()> {
        self.act(|kernel| write_file(kernel, path.as_ref(), bytes).map(drop))
    }

    /// Writes a temporary file and renames it to `path`, as editors do.
    pub fn save(&self, path: impl AsRef<Path>, bytes: &[u8]) -> io::Result<()> {
        let path = path.as_ref();
        self.act(|kernel| {
            let temporary = path.with_file_name(format!("save-{}.new", kernel.next_id()));
            let item = write_file(kernel, &temporary, bytes)?;
            if let Ok(old) = kernel.tree.find(path) {
                kernel.copy_permissions(old, item);
                kernel.tree.sync(item);
            }
            let renamed = kernel.rename(&temporary, path, RenameMode::Replace);
            if renamed.is_err() {
                kernel.remove_tree(&temporary)?;
                kernel.tree.sync_names();
            }
            renamed
        })
    }

    pub fn create_folders(&self, path: impl AsRef<Path>) -> io::Result<()> {
        self.act(|kernel| kernel.create_folders(path.as_ref()))
    }

    /// Replaces a file or an empty folder at `to`.
    pub fn rename(&self, from: impl AsRef<Path>, to: impl AsRef<Path>) -> io::Result<()> {
        self.act(|kernel| kernel.rename(from.as_ref(), to.as_ref(), RenameMode::Replace))
    }

    /// Removes a file, or a folder with its contents.
    pub fn remove(&self, path: impl AsRef<Path>) -> io::Result<()> {
        self.act(|kernel| kernel.remove_tree(path.as_ref()))
    }

    pub fn set_executable(&self, path: impl AsRef<Path>, executable: bool) -> io::Result<()> {
        self.set_attributes(path.as_ref(), |it| it.executable = executable)
    }

    pub fn set_read_only(&self, path: impl AsRef<Path>, read_only: bool) -> io::Result<()> {
        self.set_attributes(path.as_ref(), |it| it.read_only = read_only)
    }

    pub fn set_modified(&self, path: impl AsRef<Path>, nanos: i64) -> io::Result<()> {
        self.set_attributes(path.as_ref(), |it| it.modified = nanos)
    }

    /// Turns a file into a placeholder, as iCloud and OneDrive do. Only its change time differs,
    /// but no process can read it until it is written or materialized. [`Self::read`] still can.
    /// Fails on a machine without placeholders, for a folder, and for a file with a writer.
    pub fn evict(&self, path: impl AsRef<Path>) -> io::Result<()> {
        let kernel = self.0.kernel();
        let item = kernel.tree.find(path.as_ref())?;
        fail_if(!kernel.options.has_placeholders, ErrorKind::Unsupported)?;
        fail_if(kernel.tree[item].is_folder, ErrorKind::IsADirectory)?;
        fail_if(kernel.has_writer(item), ErrorKind::ResourceBusy)?;
        drop(kernel);
        self.set_attributes(path.as_ref(), |it| it.is_placeholder = true)
    }

    /// Makes every placeholder readable again.
    pub fn materialize_all(&self) {
        let mut kernel = self.0.kernel();
        for item in kernel.tree.placeholders() {
            kernel.set_attributes(item, |it| it.is_placeholder = false);
            kernel.tree.sync(item);
        }
    }

    fn set_attributes(&self, path: &Path, change: impl FnOnce(&mut Attributes)) -> io::Result<()> {
        self.act(|kernel| {
            let item = kernel.tree.find(path)?;
            kernel.set_attributes(item, change);
            kernel.tree.sync(item);
            Ok(())
        })
    }

    /// Opens an existing file for writing.
    pub fn hold(&self, path: impl AsRef<Path>) -> io::Result<HeldFile> {
        let mut kernel = self.0.kernel();
        let item = kernel.tree.find(path.as_ref())?;
        let handle = kernel.open(None, path.as_ref(), WRITE)?;
        Ok(HeldFile { user: self.clone(), handle, item })
    }

    pub fn read(&self, path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
        let tree = &self.0.kernel().tree;
        let item = &tree[tree.find(path.as_ref())?];
        fail_if(item.is_folder, ErrorKind::IsADirectory).map(|()| item.content.bytes().to_vec())
    }

    pub fn exists(&self, path: impl AsRef<Path>) -> bool {
        self.inode(path).is_some()
    }

    pub fn is_folder(&self, path: impl AsRef<Path>) -> bool {
        self.0.kernel().tree.find_folder(path.as_ref()).is_ok()
    }

    pub fn inode(&self, path: impl AsRef<Path>) -> Option<u64> {
        let tree = &self.0.kernel().tree;
        Some(tree[tree.find(path.as_ref()).ok()?].inode.number)
    }

    /// Returns everything below `root` by relative path: a file's bytes, or `None` for a folder.
    pub fn tree(&self, root: impl AsRef<Path>) -> BTreeMap<String, Option<Vec<u8>>> {
        let tree = &self.0.kernel().tree;
        let mut found = BTreeMap::new();
        let mut pending = Vec::from_iter(tree.find(root.as_ref()).map(|id| (String::new(), id)));
        while let Some((prefix, parent)) = pending.pop() {
            for &id in tree[parent].children.values() {
                let (item, path) = (&tree[id], format!("{prefix}{}", tree[id].name()));
                pending.extend(item.is_folder.then(|| (format!("{path}/"), id)));
                found.insert(path, (!item.is_folder).then(|| item.content.bytes().to_vec()));
            }
        }
        found
    }
}

fn write_file(kernel: &mut Kernel, path: &Path, bytes: &[u8]) -> io::Result<ItemId> {
    let handle = kernel.open(None, path, WRITE)?;
    let item = kernel.handle(handle)?.item;
    kernel.write(item, |content| {
        content.set_len(0);
        content.write(bytes, 0);
    });
    kernel.tree.sync(item);
    kernel.close(handle);
    Ok(item)
}

/// A file that a user's program has open for writing, until this is dropped.
pub struct HeldFile {
    user: User,
    handle: HandleId,
    item: ItemId,
}

impl HeldFile {
    /// Writes to the inode, even if that has lost its name. Fails after a power loss.
    pub fn append(&self, bytes: &[u8]) -> io::Result<()> {
        self.user.act(|kernel| {
            kernel.handle(self.handle)?;
            kernel.write(self.item, |content| content.write(bytes, content.bytes().len()));
            kernel.tree.sync(self.item);
            Ok(())
        })
    }

    pub fn content(&self) -> Vec<u8> {
        self.user.0.kernel().tree[self.item].content.bytes().to_vec()
    }

    /// Returns `None` if the file was removed or replaced.
    pub fn path(&self) -> Option<PathBuf> {
        self.user.0.kernel().tree.path(self.item)
    }
}

impl Drop for HeldFile {
    fn drop(&mut self) {
        self.user.0.kernel().close(self.handle);
    }
}
