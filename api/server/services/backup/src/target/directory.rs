//! Objects as files. A file is written under a temporary name, synced and renamed.

use std::io::{self, ErrorKind};
use std::ops::Range;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use node_base::Duration;
use node_world::{Disk, OpenMode, Space, World};

use super::{Fault, Object};

/// Objects up to this size may use the reserve, so that a full target can be pruned.
const SMALL_OBJECT_BYTES: u64 = 64 << 10;
/// A frozen file system blocks without an error, and only a run that fails is reported.
const TIMEOUT: Duration = Duration::from_secs(600);

pub(super) struct Directory {
    pub(super) world: World,
    pub(super) root: PathBuf,
}

impl From<io::Error> for Fault {
    fn from(error: io::Error) -> Self {
        let reason = error.to_string();
        match error.kind() {
            ErrorKind::StorageFull | ErrorKind::QuotaExceeded => Self::Full(reason),
            ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem => Self::Denied(reason),
            _ => Self::Other(reason),
        }
    }
}

fn missing_or_other(error: io::Error) -> Fault {
    if error.kind() == ErrorKind::NotFound { Fault::Missing } else { error.into() }
}

fn sync_parent(disk: &dyn Disk, path: &Path) -> io::Result<()> {
    let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty());
    disk.sync_folder(parent.unwrap_or(Path::new(".")))
}

/// A node's metadata may be on the same file system, and the node would exit if that filled up.
fn require_space(disk: &dyn Disk, path: &Path, bytes: u64) -> io::Result<()> {
    let is_short = |it: Space| it.total > 0 && it.free < bytes + it.reserve(Space::RESERVE_BYTES);
    if bytes > SMALL_OBJECT_BYTES && disk.space(path.parent().unwrap_or(path)).is_ok_and(is_short) {
        return Err(ErrorKind::StorageFull.into());
    }
    Ok(())
}

impl Directory {
    async fn run<T: Send + 'static>(
        &self,
        path: &str,
        work: impl FnOnce(&dyn Disk, &Path) -> Result<T, Fault> + Send + 'static,
    ) -> Result<T, Fault> {
        let path = if path.is_empty() { self.root.clone() } else { self.root.join(path) };
        let world = self.world.clone();
        let call = self.world.blocking(move || work(world.disk(), &path));
        let result = Box::pin(self.world.within(TIMEOUT, call)).await;
        result.unwrap_or_else(|_| Err(Fault::Other("it does not respond".to_owned())))
    }

    pub(super) async fn create_folders(&self, folders: &'static [&str]) -> Result<(), Fault> {
        self.run("", move |disk, root| {
            folders.iter().try_for_each(|folder| disk.create_folder(&root.join(folder)))?;
            disk.sync_folder(root)?;
            // Nothing was created in an ancestor that is closed to this user or read-only.
            let harmless = [ErrorKind::PermissionDenied, ErrorKind::InvalidInput];
            let folders = root.ancestors().filter(|folder| folder.parent().is_some());
            let mut errors = folders.filter_map(|folder| sync_parent(disk, folder).err());
            errors
                .find(|error| !harmless.contains(&error.kind()))
                .map_or(Ok(()), |it| Err(it.into()))
        })
        .await
    }

    pub(super) async fn list(&self, folder: &str) -> Result<Vec<Object>, Fault> {
        let list = self.run(folder, |disk, folder| match disk.list(folder) {
            // The error also occurs if a file is renamed during the listing. Pruning must not take
            // such a folder for empty.
            Err(error) if error.kind() == ErrorKind::NotFound => match disk.sync_folder(folder) {
                Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
                _ => Ok(disk.list(folder)?),
            },
            entries => Ok(entries?),
        });
        Ok(list.await?.into_iter().map(|it| Object { name: it.name, len: it.len }).collect())
    }

    pub(super) async fn put(&self, path: &str, bytes: Vec<u8>) -> Result<(), Fault> {
        let extension = format!("{:016x}.tmp", self.world.random() as u64);
        self.run(path, move |disk, path| {
            require_space(disk, path, bytes.len() as u64)?;
            let temporary = path.with_added_extension(extension);
            let written = disk.open(&temporary, OpenMode::CreateNew).and_then(|file| {
                file.write_uncached_at(&[&bytes], 0)?;
                file.sync_data()
            });
            if let Err(error) = written.and_then(|()| disk.rename(&temporary, path)) {
                // Pruning removes the file if this fails too.
                let _ = disk.remove(&temporary);
                return Err(error.into());
            }
            Ok(sync_parent(disk, path)?)
        })
        .await
    }

    pub(super) async fn get(&self, path: &str, range: Range<u64>) -> Result<Bytes, Fault> {
        self.run(path, move |disk, path| {
            let file = disk.open(path, OpenMode::Read).map_err(missing_or_other)?;
            let mut bytes = vec![0; (range.end - range.start) as usize];
            match file.read_uncached_at(&mut bytes, range.start) {
                Ok(()) => Ok(bytes.into()),
                Err(error) if error.kind() == ErrorKind::UnexpectedEof => Err(Fault::Truncated),
                Err(error) => Err(Fault::Unreadable(format!("it cannot be read: {error}"))),
            }
        })
        .await
    }

    pub(super) async fn delete(&self, path: &str) -> Result<(), Fault> {
        self.run(path, |disk, path| {
            disk.remove(path).map_err(missing_or_other)?;
            Ok(sync_parent(disk, path)?)
        })
        .await
    }
}
