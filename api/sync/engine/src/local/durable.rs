//! Makes many files or folders durable at the cost of a few.
//!
//! On Linux, one `syncfs` replaces an `fsync` for each of them, where it promises as much.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};

use crate::host::{Host, OpenFile, OpenMode};

/// `syncfs` also waits for the writes of other programs, so fewer items are synced one by one.
const GROUP_MIN: usize = 8;

/// Syncs a group of items. All of them must have been written before the first call.
pub(crate) struct GroupSync {
    is_large: bool,
    /// The device numbers of the file systems that have been synced.
    synced: BTreeSet<u64>,
    /// A folder on one of those file systems.
    covered: Option<PathBuf>,
}

impl GroupSync {
    pub(crate) fn new(items: usize) -> Self {
        Self { is_large: items >= GROUP_MIN, synced: BTreeSet::new(), covered: None }
    }

    /// Makes a file durable. Pass files in the order in which they were opened: `syncfs` reports
    /// the write errors since its descriptor was opened.
    pub(super) fn sync_file(&mut self, file: &dyn OpenFile, path: &Path) -> io::Result<()> {
        if self.covered.is_some() && self.covered.as_deref() == path.parent() {
            return Ok(());
        }
        if !self.sync_file_system(file)? {
            return file.sync();
        }
        self.covered = path.parent().map(Path::to_owned);
        Ok(())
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
