//! Locks a drive's folder, and reads or creates the file that holds its drive and cluster ids.
//!
//! Only one process uses a drive at a time, and only in the cluster that created it. A folder with
//! foreign files, or with pack (shard data) files but no identity, is never initialized.

use std::io;
use std::path::{Path, PathBuf};

use node_base::DriveId;
use node_world::{OpenMode, World};

use crate::settings::SettingsError;

const MAGIC: [u8; 4] = *b"SDdr";
const VERSION: u32 = 2;
const LEN: usize = 48;

const KNOWN_ENTRIES: [&str; 8] =
    ["lock", "drive", "drive.new", "packs", "position", "position.new", "scrub", "scrub.new"];

#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    #[error("the drive at {} is in use by another process", path.display())]
    InUse { path: PathBuf },
    #[error(
        "the drive at {} has format {version}, and this version reads format {VERSION}",
        path.display()
    )]
    Format { path: PathBuf, version: u32 },
    #[error("the drive at {} belongs to another cluster", path.display())]
    OtherCluster { path: PathBuf },
    #[error("the drive directory {} contains the unexpected entry {found}", path.display())]
    NotADrive { path: PathBuf, found: String },
    #[error(
        "the drive at {} has pack files, but its identity file is missing or corrupt",
        path.display()
    )]
    NoIdentity { path: PathBuf },
    #[error(
        "the drives at {} and {} are copies of the same drive; use only one of them",
        first.display(),
        second.display()
    )]
    Duplicate { first: PathBuf, second: PathBuf },
    #[error("cannot read or write the drive at {}", path.display())]
    Io { path: PathBuf, source: io::Error },
    #[error("no drives are configured")]
    None,
    #[error(transparent)]
    Settings(#[from] SettingsError),
}

/// Returns the drive's id and its lock guard. An empty folder becomes a new drive.
pub(crate) fn lock_and_identify(
    world: &World,
    folder: &Path,
    cluster: u128,
) -> Result<(DriveId, Box<dyn Send + Sync>), OpenError> {
    let failed = |source| OpenError::Io { path: folder.to_owned(), source };
    let disk = world.disk();
    disk.create_folder(folder).map_err(failed)?;
    let entries = disk.list(folder).map_err(failed)?;
    if let Some(entry) = entries.iter().find(|entry| !KNOWN_ENTRIES.contains(&&*entry.name)) {
        return Err(OpenError::NotADrive { path: folder.to_owned(), found: entry.name.clone() });
    }
    let lock = disk.lock(&folder.join("lock")).map_err(|source| match source.kind() {
        io::ErrorKind::WouldBlock => OpenError::InUse { path: folder.to_owned() },
        _ => failed(source),
    })?;
    disk.create_folder(&folder.join("packs")).map_err(failed)?;
    if entries.iter().any(|entry| entry.name == "drive") {
        let id = read(world, folder, cluster)?;
        // The previous process may have crashed between the rename and this sync.
        disk.sync_folder(folder).map_err(failed)?;
        return Ok((id, lock));
    }
    if !disk.list(&folder.join("packs")).map_err(failed)?.is_empty() {
        return Err(OpenError::NoIdentity { path: folder.to_owned() });
    }
    if let Some(parent) = folder.parent().filter(|parent| !parent.as_os_str().is_empty()) {
        disk.sync_folder(parent).map_err(failed)?;
    }
    let id = DriveId(world.random());
    write(world, folder, id, cluster).map_err(failed)?;
    Ok((id, lock))
}

/// Replaces a file atomically and durably.
///
/// # Errors
/// If the folder cannot be written.
pub fn replace(world: &World, folder: &Path, name: &str, bytes: &[u8]) -> io::Result<()> {
    let (new, path) = (folder.join(format!("{name}.new")), folder.join(name));
    let file = world.disk().open(&new, OpenMode::Create)?;
    file.set_len(0)?;
    file.write_at(bytes, 0)?;
    file.sync_data()?;
    world.disk().rename(&new, &path)?;
    world.disk().sync_folder(folder)
}

/// Writes the file `drive`, whose format is the same in every version:
///
/// ```text
///  0   4  magic "SDdr"
///  4   4  format version of the drive, 2
///  8  16  drive id
/// 24  16  cluster id
/// 40   8  the first bytes of the BLAKE3 of bytes 0..40
/// ```
fn write(world: &World, folder: &Path, id: DriveId, cluster: u128) -> io::Result<()> {
    let mut bytes = Vec::with_capacity(LEN);
    bytes.extend_from_slice(&MAGIC);
    bytes.extend_from_slice(&VERSION.to_le_bytes());
    bytes.extend_from_slice(&id.0.to_be_bytes());
    bytes.extend_from_slice(&cluster.to_be_bytes());
    let check = blake3::hash(&bytes);
    bytes.extend_from_slice(&check.as_bytes()[..8]);
    replace(world, folder, "drive", &bytes)
}

/// Returns the id of the drive in `folder`, if there is one, without locking or writing. Blocks.
///
/// # Errors
/// If the drive belongs to another cluster, or its identity is unreadable.
pub fn drive_in(world: &World, folder: &Path, cluster: u128) -> Result<Option<DriveId>, OpenError> {
    match read(world, folder, cluster) {
        Err(OpenError::Io { source, .. }) if source.kind() == io::ErrorKind::NotFound => Ok(None),
        found => found.map(Some),
    }
}

fn read(world: &World, folder: &Path, cluster: u128) -> Result<DriveId, OpenError> {
    let path = || folder.to_owned();
    let failed = |source| OpenError::Io { path: path(), source };
    let file = world.disk().open(&folder.join("drive"), OpenMode::Read).map_err(failed)?;
    let mut bytes = [0; LEN];
    file.read_at(&mut bytes, 0).map_err(|source| match source.kind() {
        io::ErrorKind::UnexpectedEof => OpenError::NoIdentity { path: path() },
        _ => failed(source),
    })?;
    let word = |at: usize| {
        let mut word = [0; 16];
        word.copy_from_slice(&bytes[at..at + 16]);
        u128::from_be_bytes(word)
    };
    let version = u32::from_le_bytes([bytes[4], bytes[5], bytes[6], bytes[7]]);
    let is_intact = bytes[40..] == blake3::hash(&bytes[..40]).as_bytes()[..8];
    if bytes[..4] != MAGIC || !is_intact {
        return Err(OpenError::NoIdentity { path: path() });
    }
    if version != VERSION {
        return Err(OpenError::Format { path: path(), version });
    }
    if word(24) != cluster {
        return Err(OpenError::OtherCluster { path: path() });
    }
    Ok(DriveId(word(8)))
}
