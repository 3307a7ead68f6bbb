//! The directories in which confined programs work on plain copies of files.
//!
//! Several nodes may share the parent directory. Each locks the directories that it uses, and the
//! kernel releases the lock when the process dies, so an unlocked one is abandoned.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::Path;

use api_search_types::reserve::{self, DiskWork};
use rustix::fs::StatVfsMountFlags;
use tempfile::TempDir;

const PREFIX: &str = "scaidrive-preview-";

/// The space that must stay free outside the reserve, for what a program writes between two checks.
const HEADROOM_BYTES: u64 = 16 << 20;

/// Fails if `bytes` more in a directory would come close to the reserve of its file system.
pub(crate) fn check_space(directory: &Path, bytes: usize) -> io::Result<()> {
    reserve::check(DiskWork::Preview, directory, bytes as u64 + HEADROOM_BYTES)
}

/// A private directory that is removed when this is dropped.
pub(crate) struct ScratchDirectory {
    directory: TempDir,
    _lock: File,
}

impl ScratchDirectory {
    #[allow(clippy::disallowed_methods, reason = "conversions exist only outside the simulator")]
    pub(crate) fn create(parent: &Path) -> io::Result<Self> {
        let directory = tempfile::Builder::new()
            .prefix(PREFIX)
            .permissions(fs::Permissions::from_mode(0o700))
            .tempdir_in(parent)?;
        let lock = File::open(directory.path())?;
        // Where the file system has no locks, the cleanup gets none either.
        let _ = lock.lock();
        Ok(Self { directory, _lock: lock })
    }

    pub(crate) fn path(&self) -> &Path {
        self.directory.path()
    }
}

/// Removes the directories that killed processes of this user have left in `parent`. Blocks.
#[allow(clippy::disallowed_methods, reason = "conversions exist only outside the simulator")]
pub fn remove_abandoned_conversions(parent: &Path) {
    let user = rustix::process::geteuid().as_raw();
    for entry in fs::read_dir(parent).into_iter().flatten().flatten() {
        let path = entry.path();
        if entry.file_name().as_encoded_bytes().starts_with(PREFIX.as_bytes())
            && entry.metadata().is_ok_and(|it| it.is_dir() && it.uid() == user)
            // An empty directory may be about to be locked.
            && fs::read_dir(&path).is_ok_and(|mut entries| entries.next().is_some())
            && let Ok(lock) = File::open(&path)
            && lock.try_lock().is_ok()
            && let Err(error) = fs::remove_dir_all(&path)
            && error.kind() != io::ErrorKind::NotFound
        {
            let path = path.display();
            tracing::warn!(%path, %error, "cannot remove the files of an interrupted preview");
        }
    }
}

/// Whether the directory is on a mount from which no code can be mapped.
pub fn is_mounted_noexec(directory: &Path) -> bool {
    rustix::fs::statvfs(directory).is_ok_and(|it| it.f_flag.contains(StatVfsMountFlags::NOEXEC))
}
