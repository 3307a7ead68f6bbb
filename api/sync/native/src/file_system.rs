//! The operating system's files.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs::{self, File, Metadata};
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use api_sync_engine::host::{
    EventSource, FileSystem, FileType, LockMode, Names, OpenFile, OpenMode, RenameMode, Stat,
};
use node_os::uncached::{self, AlignedBuffer};
use redb::{Builder, Database, DatabaseError};

use super::platform::{self, Details};
use super::{boot, events, permissions, placeholders, volume, writers};

pub struct NativeFileSystem;

fn stat(metadata: &Metadata, details: Details) -> Stat {
    let file_type = match (metadata.is_dir(), metadata.is_file()) {
        (true, _) => FileType::Folder,
        (_, true) => FileType::File,
        _ => FileType::Other,
    };
    let Details { inode, changed, links, executable } = details;
    let (size, modified) = (metadata.len(), metadata.modified().map_or(0, nanos));
    let is_placeholder = placeholders::is_placeholder(metadata);
    Stat { file_type, inode, size, modified, changed, links, executable, is_placeholder }
}

fn nanos(time: SystemTime) -> i64 {
    match time.duration_since(UNIX_EPOCH) {
        Ok(since) => i64::try_from(since.as_nanos()).unwrap_or(i64::MAX),
        Err(before) => i64::try_from(before.duration().as_nanos()).map_or(i64::MIN, |nanos| -nanos),
    }
}

/// Windows has no time before 1601.
fn set_modified(file: &File, millis: i64) -> io::Result<()> {
    let span = Duration::from_millis(millis.unsigned_abs());
    let time = if millis < 0 { UNIX_EPOCH.checked_sub(span) } else { UNIX_EPOCH.checked_add(span) };
    file.set_modified(time.ok_or(io::ErrorKind::InvalidInput)?).map_err(classify)
}

/// Gives the kind `Unsupported` to the codes with which a volume says that it lacks a feature.
fn classify(error: io::Error) -> io::Error {
    if !platform::is_unsupported(&error) {
        return error;
    }
    io::Error::new(io::ErrorKind::Unsupported, error)
}

#[expect(clippy::disallowed_methods, reason = "the user's files are not on a node's drive")]
impl FileSystem for NativeFileSystem {
    fn stat(&self, path: &Path) -> io::Result<Stat> {
        fs::symlink_metadata(path).map(|found| stat(&found, platform::inspect_path(path, &found)))
    }

    fn list(
        &self,
        folder: &Path,
        visit: &mut dyn FnMut(OsString, io::Result<Stat>),
    ) -> io::Result<()> {
        for entry in fs::read_dir(folder)? {
            let entry = entry?;
            let inspect = |found| stat(&found, platform::inspect_path(&entry.path(), &found));
            visit(entry.file_name(), platform::entry_metadata(&entry).map(inspect));
        }
        Ok(())
    }

    fn names(&self, folder: &Path) -> io::Result<Names> {
        Ok(Box::new(fs::read_dir(folder)?.map(|entry| {
            entry.map(|it| (it.file_name(), it.file_type().is_ok_and(|kind| kind.is_dir())))
        })))
    }

    fn canonicalize(&self, path: &Path) -> io::Result<PathBuf> {
        fs::canonicalize(path)
    }

    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Box<dyn OpenFile>> {
        let file = match mode {
            OpenMode::Read => File::open(path),
            OpenMode::Write { private: true, must_be_new } => {
                platform::open_private(path, must_be_new)
            }
            OpenMode::Write { private: false, must_be_new } => {
                let mut options = File::options();
                options.read(true).write(true).create(true).truncate(false);
                options.create_new(must_be_new).open(path)
            }
        };
        Ok(Box::new(NativeFile(file?)))
    }

    fn rename(&self, from: &Path, to: &Path, mode: RenameMode) -> io::Result<()> {
        match mode {
            RenameMode::Replace => fs::rename(from, to),
            RenameMode::NoReplace => platform::rename_to_free(from, to),
        }
    }

    fn exchange(&self, a: &Path, b: &Path) -> io::Result<()> {
        platform::exchange(a, b)
    }

    fn copy(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::copy(from, to)?;
        // Windows flushes only a file that is open for writing.
        let is_protected = cfg!(windows) && self.is_read_only(to)?;
        if is_protected {
            self.set_read_only(to, false)?;
        }
        platform::sync_file(&File::options().read(true).write(cfg!(windows)).open(to)?)?;
        if is_protected { self.set_read_only(to, true) } else { Ok(()) }
    }

    fn create_folder(&self, path: &Path) -> io::Result<()> {
        fs::create_dir(path)
    }

    fn create_folders(&self, path: &Path, private: bool) -> io::Result<()> {
        if private { platform::make_private_folder(path) } else { fs::create_dir_all(path) }
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        fs::remove_file(path)
    }

    fn remove_folder(&self, path: &Path) -> io::Result<()> {
        fs::remove_dir(path)
    }

    fn remove_tree(&self, path: &Path) -> io::Result<()> {
        fs::remove_dir_all(path)
    }

    fn set_modified(&self, path: &Path, millis: i64) -> io::Result<()> {
        let file = platform::open_for_times(path)?;
        // An earlier time moves the birth time back too, which is part of the item's identity.
        #[cfg(target_os = "macos")]
        if let Ok(born) = file.metadata()?.created() {
            use std::os::macos::fs::FileTimesExt;
            set_modified(&file, millis)?;
            return file.set_times(fs::FileTimes::new().set_created(born)).map_err(classify);
        }
        set_modified(&file, millis)
    }

    fn set_executable(&self, path: &Path, executable: bool) -> io::Result<()> {
        platform::set_executable(path, executable).map_err(classify)
    }

    fn is_read_only(&self, path: &Path) -> io::Result<bool> {
        let found = fs::symlink_metadata(path)?.permissions();
        Ok(permissions::with_read_only(found.clone(), true) == found)
    }

    fn set_read_only(&self, path: &Path, read_only: bool) -> io::Result<()> {
        let found = fs::symlink_metadata(path)?;
        if !found.is_file() {
            return Err(io::ErrorKind::InvalidInput.into());
        }
        fs::set_permissions(path, permissions::with_read_only(found.permissions(), read_only))
    }

    fn make_private(&self, path: &Path) -> io::Result<()> {
        platform::make_private(path).map_err(classify)
    }

    #[expect(clippy::permissions_set_readonly_false, reason = "on Windows it clears one attribute")]
    fn clear_read_only(&self, path: &Path) -> io::Result<()> {
        if !cfg!(windows) {
            return Err(io::ErrorKind::Unsupported.into());
        }
        let mut permissions = fs::symlink_metadata(path)?.permissions();
        if !permissions.readonly() {
            return Ok(());
        }
        permissions.set_readonly(false);
        fs::set_permissions(path, permissions)
    }

    fn sync_folder(&self, path: &Path) -> io::Result<()> {
        platform::sync_folder(path)
    }

    fn volume(&self, folder: &Path) -> io::Result<u64> {
        platform::volume(folder)
    }

    fn boot_id(&self) -> Option<String> {
        boot::id()
    }

    #[cfg(target_os = "linux")]
    fn is_mount_point(&self, folder: &Path) -> bool {
        super::mounts::is_mount_point(folder)
    }

    #[cfg(any(target_os = "linux", target_os = "macos"))]
    fn attribute(&self, folder: &Path, name: &str) -> io::Result<Vec<u8>> {
        let mut value = vec![0_u8; rustix::fs::getxattr_query(folder, name)?];
        let len = rustix::fs::getxattr(folder, name, &mut value[..])?;
        value.truncate(len);
        Ok(value)
    }

    #[cfg(any(target_os = "linux", target_os = "macos"))]
    fn set_attribute(&self, folder: &Path, name: &str, value: &[u8]) -> io::Result<()> {
        Ok(rustix::fs::setxattr(folder, name, value, rustix::fs::XattrFlags::empty())?)
    }

    #[cfg(windows)]
    fn attribute(&self, folder: &Path, name: &str) -> io::Result<Vec<u8>> {
        fs::read(format!("{}:{name}", folder.display()))
    }

    #[cfg(windows)]
    fn set_attribute(&self, folder: &Path, name: &str, value: &[u8]) -> io::Result<()> {
        fs::write(format!("{}:{name}", folder.display()), value)
    }

    fn free_bytes(&self, path: &Path) -> io::Result<u64> {
        platform::free_bytes(path)
    }

    fn room(&self, path: &Path) -> Option<u64> {
        volume::room(path)
    }

    fn is_open_for_writing(&self, path: &Path) -> bool {
        writers::exist(path)
    }

    #[cfg(target_os = "macos")]
    fn has_known_writer(&self, path: &Path) -> bool {
        writers::were_listed(path) && writers::exist(path)
    }

    fn events(&self) -> io::Result<Box<dyn EventSource>> {
        events::source()
    }

    /// redb's own backend takes the locks that earlier releases take.
    fn open_database(&self, builder: &Builder, path: &Path) -> Result<Database, DatabaseError> {
        builder.create(path)
    }
}

struct NativeFile(File);

impl OpenFile for NativeFile {
    fn stat(&self) -> io::Result<Stat> {
        self.0.metadata().map(|found| stat(&found, platform::inspect_file(&self.0, &found)))
    }

    fn size(&self) -> io::Result<u64> {
        Ok(self.0.metadata()?.len())
    }

    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        platform::read_at(&self.0, buffer, offset)
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        uncached::write_at(&self.0, &[bytes], offset)
    }

    fn write_uncached(&self, stretch: &AlignedBuffer, len: usize, _offset: u64) -> io::Result<()> {
        stretch.write_to(&self.0, len)
    }

    fn preallocate(&self, range: Range<u64>) {
        volume::preallocate(&self.0, range);
    }

    fn drop_cache(&self) {
        uncached::evict_cached(&self.0);
    }

    fn set_len(&self, size: u64) -> io::Result<()> {
        self.0.set_len(size)
    }

    fn set_modified(&self, millis: i64) -> io::Result<()> {
        set_modified(&self.0, millis)
    }

    fn copy_permissions(&self, path: &Path, like: &Path) -> io::Result<()> {
        let old = fs::symlink_metadata(like).ok().filter(Metadata::is_file);
        old.map_or(Ok(()), |old| permissions::copy(like, &old, &self.0, path)).map_err(classify)
    }

    fn sync(&self) -> io::Result<()> {
        platform::sync_file(&self.0)
    }

    #[cfg(target_os = "macos")]
    fn write_back(&self) -> io::Result<Option<u64>> {
        volume::write_back(&self.0)
    }

    fn sync_volume(&self, synced: &mut BTreeSet<u64>) -> io::Result<bool> {
        volume::sync_once(&self.0, synced)
    }

    fn lock(&self, mode: LockMode) -> io::Result<()> {
        match mode {
            LockMode::Wait => self.0.lock().map_err(classify),
            LockMode::TryExclusive => self.0.try_lock().map_err(|it| classify(it.into())),
            LockMode::TryShared => self.0.try_lock_shared().map_err(|it| classify(it.into())),
        }
    }
}

#[cfg(all(test, unix))]
mod tests {
    use std::io::ErrorKind::Unsupported;

    use rustix::io::Errno;

    #[test]
    fn a_missing_feature_is_unsupported_but_a_held_lock_is_not() {
        let is_unsupported = |errno: Errno| super::classify(errno.into()).kind() == Unsupported;
        assert!([Errno::NOTSUP, Errno::OPNOTSUPP, Errno::NOLCK].into_iter().all(is_unsupported));
        assert!(![Errno::WOULDBLOCK, Errno::IO].into_iter().any(is_unsupported));
    }
}
