//! The desktop app's files, which only their owner can read.

use std::fs::{File, TryLockError};
use std::io;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::failure::Failure;
use crate::native::host;

const ADDRESS: &str = "address.json";
const ADDRESS_MAX: usize = 1 << 10;
const ACTIVITY: &str = "activity.json";
const ACTIVITY_MAX: usize = 16 << 20;
const INSTANCE_LOCK: &str = "instance.lock";

/// Where the app listens on loopback. Both values change at every start.
#[derive(Clone, Serialize, Deserialize)]
pub struct Address {
    pub port: u16,
    pub secret: String,
}

/// The folder with the app's settings, address, locks and log.
#[derive(Clone)]
pub struct AppFiles(PathBuf);

impl AppFiles {
    pub fn locate() -> Result<Self, Failure> {
        Ok(Self(host().state_folder()?.join("desktop")))
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.0.join(name)
    }

    /// Returns `None` if the file does not exist.
    pub fn read(&self, name: &str, size_max: usize) -> Result<Option<Vec<u8>>, Failure> {
        let path = self.path(name);
        let error = match host().read_small(&path, size_max) {
            Ok(Some(bytes)) => return Ok(Some(bytes)),
            Ok(None) => io::ErrorKind::FileTooLarge.into(),
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(error) => error,
        };
        Err(Failure::file("reading", &path, &error))
    }

    /// Replaces a file atomically and durably.
    pub fn write(&self, name: &str, bytes: &[u8]) -> Result<(), Failure> {
        let path = self.path(name);
        host()
            .write_private(&path, bytes)
            .and_then(|()| host().sync_folder(&self.0))
            .map_err(|error| Failure::file("writing", &path, &error))
    }

    pub fn has_activity(&self) -> bool {
        !matches!(host().lookup(&self.path(ACTIVITY)), Ok(None))
    }

    /// Reads the list of recent changes.
    pub fn read_activity(&self) -> Result<Option<Vec<u8>>, Failure> {
        self.read(ACTIVITY, ACTIVITY_MAX)
    }

    /// Replaces that list. `None` removes it, with what an interrupted write has left.
    pub fn write_activity(&self, bytes: Option<&[u8]>) -> Result<(), Failure> {
        if let Some(bytes) = bytes {
            return self.write(ACTIVITY, bytes);
        }
        let path = self.path(ACTIVITY);
        let removed = host().remove_private(&path.with_extension("part"));
        removed
            .and(host().remove_private(&path))
            .map_err(|it| Failure::file("deleting", &path, &it))
    }

    /// Removes that list unless it is about other folders, and so another account's.
    pub(crate) fn wipe_activity(&self, folder_ids: &[String]) -> Result<(), Failure> {
        let text = self.read_activity().ok().flatten().and_then(|it| String::from_utf8(it).ok());
        let is_other = text.is_some_and(|text| !folder_ids.iter().any(|id| text.contains(id)));
        if is_other { Ok(()) } else { self.write_activity(None) }
    }

    pub fn is_running(&self) -> bool {
        host().is_locked(&self.path(INSTANCE_LOCK))
    }

    /// Makes this process the user's only instance. Returns `None` if the lock is taken.
    pub fn claim(&self) -> Result<Option<Instance>, Failure> {
        let path = self.path(INSTANCE_LOCK);
        let failure = |error| Failure::file("locking", &path, &error);
        let lock = self.open_lock(&path).map_err(failure)?;
        match lock.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => return Ok(None),
            Err(TryLockError::Error(error)) => return Err(failure(error)),
        }
        host().remove_private(&self.path(ADDRESS)).map_err(failure)?;
        Ok(Some(Instance { files: self.clone(), _lock: lock }))
    }

    /// Whether a `scaidrive sync` command has asked for this folder and is still running.
    pub fn is_borrowed(&self, root: &Path) -> bool {
        let file = File::options().write(true).open(self.borrow_lock(root));
        file.is_ok_and(|file| matches!(file.try_lock(), Err(TryLockError::WouldBlock)))
    }

    /// Whether the last `scaidrive sync` of a folder ran without `--once`.
    pub fn was_continuous(&self, id: &str) -> bool {
        self.continuous_marker(id).exists()
    }

    pub(crate) fn record_mode(&self, id: &str, is_continuous: bool) {
        let marker = self.continuous_marker(id);
        let recorded = match is_continuous {
            true => self.open_lock(&marker).map(drop),
            false => host().remove_private(&marker),
        };
        if let Err(error) = recorded {
            tracing::debug!(%error, "cannot record how a folder is synced");
        }
    }

    fn continuous_marker(&self, id: &str) -> PathBuf {
        self.path(&format!("continuous-{id}"))
    }

    /// The lock is shared, so a second command does not wait here but finds the database in use.
    pub(super) fn lock_borrowed(&self, root: &Path) -> Result<File, Failure> {
        let path = self.borrow_lock(root);
        let locked = self.open_lock(&path).and_then(|file| file.lock_shared().map(|()| file));
        locked.map_err(|error| Failure::file("locking", &path, &error))
    }

    pub(super) fn address(&self) -> Option<Address> {
        let bytes = self.is_running().then(|| self.read(ADDRESS, ADDRESS_MAX))?.ok()??;
        serde_json::from_slice(&bytes).ok()
    }

    fn borrow_lock(&self, root: &Path) -> PathBuf {
        let digest = node_base::sha256(root.as_os_str().as_encoded_bytes()).to_string();
        self.path(&format!("borrowed-{}.lock", &digest[..16]))
    }

    fn open_lock(&self, path: &Path) -> io::Result<File> {
        host().make_private_folder(&self.0)?;
        File::options().read(true).write(true).create(true).truncate(false).open(path)
    }
}

/// The lock of the running app. Dropping it removes the address file.
pub struct Instance {
    files: AppFiles,
    _lock: File,
}

impl Instance {
    pub fn publish(&self, address: &Address) -> Result<(), Failure> {
        self.files.write(ADDRESS, serde_json::json!(address).to_string().as_bytes())
    }
}

impl Drop for Instance {
    fn drop(&mut self) {
        // Without the lock, a file that stays behind is ignored.
        let _ = host().remove_private(&self.files.path(ADDRESS));
    }
}
