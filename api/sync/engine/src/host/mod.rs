//! The client's machine as the engine sees it. Time, tasks and randomness come from `World`, and
//! the network from `Client`.

pub mod conformance;
mod database;
mod events;
mod file_system;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::atomic::{AtomicI64, AtomicU32};
use std::sync::{Arc, Mutex};

pub use api_sync_core::Inode;
use tokio::sync::Semaphore;

pub use self::events::{EventSource, WatchEvent, WatchEventKind, WatchId};
pub(crate) use self::file_system::fill;
pub use self::file_system::{
    FileSystem, FileType, LockMode, Names, OpenFile, OpenMode, RenameMode, Stat,
};
use crate::failure::{Cause, Failure};
use crate::state::receipts::Receipts;

/// Decides which names are allowed, and what is assumed of a file system that cannot be probed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Platform {
    Linux,
    MacOs,
    Windows,
}

impl Platform {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Linux => "linux",
            Self::MacOs => "macos",
            Self::Windows => "windows",
        }
    }
}

/// The user's home folder and this program's folders. They need not exist yet.
#[derive(Debug, Clone)]
pub struct Directories {
    pub home: PathBuf,
    pub config: PathBuf,
    pub state: PathBuf,
}

#[derive(Debug, Clone)]
pub struct HostConfig {
    /// The machine's name, in ASCII letters, digits, `-` and `_`.
    pub device: String,
    pub platform: Platform,
    /// `None` if the user has no home folder.
    pub directories: Option<Directories>,
}

/// One client process on a machine. Clones share it. Its operations on files are in
/// `local::disk`.
#[derive(Clone)]
pub struct Host {
    files: Arc<dyn FileSystem>,
    pub(crate) process: Arc<Process>,
}

/// What the synced folders of one process share.
pub(crate) struct Process {
    config: HostConfig,
    /// Limits the request bodies that are compressed at once, so that the first ones leave early.
    pub(crate) compressors: Arc<Semaphore>,
    /// The same for the batches that are read at once.
    pub(crate) readers: Semaphore,
    /// Limits the open files. Two batches are written while a third waits for its sync.
    pub(crate) writers: Arc<Semaphore>,
    /// How many folders have been opened for continuous sync.
    pub(crate) opened: AtomicU32,
    /// The identities of the moved folders whose last search failed.
    pub(crate) missed: Mutex<BTreeSet<String>>,
    pub(crate) receipts: Receipts,
    /// The bytes that may still be trashed before the size limit is checked.
    pub(crate) trash_slack: AtomicI64,
    /// Is held while the trash frees space, so that waiting downloads do not all free their own.
    pub(crate) trash_removal: Mutex<()>,
}

impl Host {
    pub fn new(files: Arc<dyn FileSystem>, config: HostConfig) -> Self {
        let process = Process {
            config,
            compressors: Arc::new(Semaphore::new(4)),
            readers: Semaphore::new(4),
            writers: Arc::new(Semaphore::new(3)),
            opened: AtomicU32::new(0),
            missed: Mutex::default(),
            receipts: Receipts::default(),
            trash_slack: AtomicI64::new(0),
            trash_removal: Mutex::default(),
        };
        Self { files, process: Arc::new(process) }
    }

    pub fn files(&self) -> &dyn FileSystem {
        &*self.files
    }

    pub fn device(&self) -> &str {
        &self.process.config.device
    }

    pub fn platform(&self) -> Platform {
        self.process.config.platform
    }

    pub fn directories(&self) -> Result<&Directories, Failure> {
        Ok(self.process.config.directories.as_ref().ok_or(Cause::NoHome)?)
    }

    /// Creates and returns the directory with the state of all synced folders.
    pub fn state_folder(&self) -> Result<PathBuf, Failure> {
        let folder = &self.directories()?.state;
        self.make_private_folder(folder)
            .map_err(|error| Failure::file("creating", folder, &error))?;
        Ok(folder.clone())
    }

    /// Returns this program's own folders that exist, with links resolved.
    pub fn own_folders(&self) -> Result<Vec<PathBuf>, Failure> {
        let Directories { config, state, .. } = self.directories()?;
        Ok([config, state].into_iter().filter_map(|folder| self.absolute(folder).ok()).collect())
    }
}
