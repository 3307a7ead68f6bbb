//! Lists a local directory, without following symbolic links.

use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};

use api_sync_engine::host::{FileType, Stat};
use api_sync_engine::{Failure, Host};

use super::beside;
use super::listing::{Entry, EntryKind, Lister, Listing};

pub(super) struct DirectoryLister<'a> {
    host: &'a Host,
    root: PathBuf,
    /// The client's own folders, which hold its sign-in.
    private: Vec<PathBuf>,
    /// The manifest, and the file that becomes it.
    outputs: Vec<PathBuf>,
}

impl<'a> DirectoryLister<'a> {
    pub(super) fn new(host: &'a Host, root: PathBuf, output: &Path) -> Result<Self, Failure> {
        host.state_folder()?;
        let folder = output.parent().filter(|it| !it.as_os_str().is_empty());
        let folder = host.absolute(folder.unwrap_or(Path::new("."))).ok();
        let output = folder.zip(output.file_name()).map(|(folder, name)| folder.join(name));
        let outputs = output.into_iter().flat_map(|it| [beside(&it, ".part"), it]).collect();
        Ok(Self { host, root, private: host.own_folders()?, outputs })
    }

    fn is_mount_point(&self, folder: &Path) -> bool {
        let files = self.host.files();
        let volumes = files.volume(folder).ok().zip(folder.parent().map(|it| files.volume(it)));
        files.is_mount_point(folder) || matches!(volumes, Some((own, Ok(outer))) if own != outer)
    }

    /// Adds a folder's children, and returns the keys of the folders among them.
    fn list_one(&self, key: &str, listing: &mut Listing) -> Result<Vec<String>, Failure> {
        let mut folder = self.root.clone();
        folder.extend(key.split_terminator('/'));
        let (mut inner, mut stored) = (Vec::new(), Ok(()));
        let listed = self.host.files().list(&folder, &mut |name, stat| {
            if stored.is_ok() {
                stored = self.visit((key, &folder), name, stat, listing, &mut inner);
            }
        });
        stored?;
        if let Err(error) = listed {
            listing.gaps.put(key, &error.to_string())?;
        }
        let add = |(name, stat): (String, Stat)| {
            let kind = EntryKind::Folder { is_mount: self.is_mount_point(&folder.join(&name)) };
            let key = format!("{key}{name}/");
            listing.add(&key, &Entry { identity: identity(&stat), kind }).map(|()| key)
        };
        inner.into_iter().map(add).collect()
    }

    fn visit(
        &self,
        (parent, folder): (&str, &Path),
        name: OsString,
        stat: io::Result<Stat>,
        listing: &mut Listing,
        inner: &mut Vec<(String, Stat)>,
    ) -> Result<(), Failure> {
        let path = folder.join(&name);
        let name = match name.into_string() {
            Ok(name) => name,
            Err(name) => {
                let shown = format!("{parent}{}", name.as_encoded_bytes().escape_ascii());
                let reason = "its name is not valid UTF-8; rename it, for example with convmv";
                return listing.notes.put(&shown, &reason.to_owned());
            }
        };
        let is_folder = stat.as_ref().is_ok_and(|it| it.file_type == FileType::Folder);
        if listing.omits(&format!("{parent}{name}{}", if is_folder { "/" } else { "" }))? {
            return Ok(());
        }
        let entry = match stat {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            Err(error) => Entry::skipped(format!("it cannot be read: {error}")),
            Ok(_) if self.outputs.contains(&path) => return Ok(()),
            Ok(_) if self.private.contains(&path) => {
                Entry::skipped("it holds the sign-in or the state of scaidrive")
            }
            Ok(stat) => match stat.file_type {
                FileType::Folder => {
                    inner.push((name, stat));
                    return Ok(());
                }
                FileType::File => file_entry(&stat),
                FileType::Other if path.is_symlink() => Entry::skipped("it is a symbolic link"),
                FileType::Other => Entry::skipped("it is a device, a socket or a pipe"),
            },
        };
        listing.add(&format!("{parent}{name}"), &entry)
    }
}

impl Lister for DirectoryLister<'_> {
    fn list(&self, key: &str, is_recursive: bool, listing: &mut Listing) -> Result<(), Failure> {
        let mut pending = self.list_one(key, listing)?;
        while is_recursive && let Some(key) = pending.pop() {
            pending.extend(self.list_one(&key, listing)?);
        }
        Ok(())
    }

    fn is_mount(&self) -> bool {
        self.is_mount_point(&self.root)
    }
}

/// Inode numbers are reused, so one without a birth time identifies nothing.
pub(super) fn identity(stat: &Stat) -> Option<String> {
    let (number, born) = (stat.inode.number, stat.inode.born);
    (number != 0 && born != 0).then(|| format!("{number:x}.{born:x}"))
}

fn file_entry(stat: &Stat) -> Entry {
    let kind = EntryKind::File {
        size: stat.size,
        modified_ms: Some(stat.modified.div_euclid(1_000_000)),
        // The birth time shows a replacement that has the same size and time.
        stamp: format!("{:x}.{:x}", stat.modified, stat.inode.born),
        is_executable: stat.executable,
    };
    // A file that reuses an inode number does not have its predecessor's size and time too.
    let Stat { inode, size, modified, .. } = stat;
    let unborn =
        || (inode.number != 0).then(|| format!("{:x}.{size:x}.{modified:x}", inode.number));
    Entry { identity: identity(stat).or_else(unborn), kind }
}
