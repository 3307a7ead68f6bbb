//! Makes many files or folders durable at the cost of a few.
//!
//! On Linux, one `syncfs` replaces an `fsync` for each of them, where it promises as much.
//! On macOS, each gets an `fsync`, and one `F_FULLFSYNC` then empties the cache of the drive.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::failure::Failure;
use crate::host::{Host, OpenFile, OpenMode, Platform};

/// `syncfs` also waits for the writes of other programs, so fewer items are synced one by one.
const GROUP_MIN: usize = 8;

/// Syncs a group of items. All of them must have been written before the first call.
pub(crate) struct GroupSync {
    is_large: bool,
    /// The device numbers of the file systems that have been synced.
    synced: BTreeSet<u64>,
    /// A folder on one of those file systems.
    covered: Option<PathBuf>,
    /// An item on each file system whose drive still needs a flush.
    unflushed: BTreeMap<u64, Arc<dyn OpenFile>>,
}

impl GroupSync {
    pub(crate) fn new(items: usize) -> Self {
        let (synced, covered, unflushed) = Default::default();
        Self { is_large: items >= GROUP_MIN, synced, covered, unflushed }
    }

    /// The file is durable after [`Self::flush`]. Pass files in the order in which they were
    /// opened: `syncfs` reports the write errors since its descriptor was opened.
    pub(super) fn add_file(&mut self, file: &Arc<dyn OpenFile>, path: &Path) -> io::Result<()> {
        if self.covered.is_some() && self.covered.as_deref() == path.parent() {
            return Ok(());
        }
        if !self.sync_file_system(&**file)? {
            return if self.write_back(file)? { Ok(()) } else { file.sync() };
        }
        self.covered = path.parent().map(Path::to_owned);
        Ok(())
    }

    /// Returns whether the item now needs only the flush.
    fn write_back(&mut self, item: &Arc<dyn OpenFile>) -> io::Result<bool> {
        let Some(volume) = item.write_back()? else { return Ok(false) };
        self.unflushed.insert(volume, Arc::clone(item));
        Ok(true)
    }

    pub(super) fn flush(self) -> io::Result<()> {
        self.unflushed.values().try_for_each(|item| item.sync())
    }

    pub(super) fn add_folder(&mut self, host: &Host, path: &Path) -> io::Result<()> {
        if host.platform() == Platform::MacOs
            && let Ok(folder) = host.files().open(path, OpenMode::Read)
            && self.write_back(&folder.into())?
        {
            return Ok(());
        }
        self.sync_folder(host, path)
    }

    /// Makes the names in a folder durable.
    pub(crate) fn sync_folder(&mut self, host: &Host, path: &Path) -> io::Result<()> {
        let folder = self.is_large.then(|| host.files().open(path, OpenMode::Read).ok()).flatten();
        if let Some(folder) = folder
            && self.sync_file_system(&*folder)?
        {
            return Ok(());
        }
        host.sync_folder(path)
    }

    /// Returns whether the item's entire file system has been synced.
    fn sync_file_system(&mut self, item: &dyn OpenFile) -> io::Result<bool> {
        if !self.is_large {
            return Ok(false);
        }
        item.sync_volume(&mut self.synced)
    }
}

impl Host {
    /// Makes the names in these folders durable.
    pub fn sync_folders(&self, folders: &BTreeSet<PathBuf>) -> Result<(), Failure> {
        let Some(first) = folders.first() else { return Ok(()) };
        let mut group = GroupSync::new(folders.len());
        for folder in folders {
            group.add_folder(self, folder).map_err(|it| Failure::file("writing", folder, &it))?;
        }
        group.flush().map_err(|error| Failure::file("writing", first, &error))
    }
}
