//! Backups from the command line, and restores. `api-backup` has the encrypted format. This is the
//! unencrypted one: a snapshot of the tables and the chunks that it names, in a folder.
//!
//! ```text
//! DIR/lock                       held while a backup is made
//! DIR/00000003.backup            the manifest of the third backup: what it is made of, with hashes
//! DIR/tables/00000003.tables     its tables, as `raft` copies them
//! DIR/packs/00000007.pack        chunks, each once, whichever backups need them
//! ```
//!
//! Everything is written under another name, synced and renamed, the manifest last: a backup is
//! there once its manifest is, and what a killed one has written is used by the next. A new backup
//! copies the chunks that no pack has, and those of packs of which it needs less than half, so that
//! such packs go with the last backup that lists them. The newest backups are kept, as many as are
//! asked for; then what no manifest lists is removed.
//!
//! Nobody reads what is there before it is needed. So each backup reads a share of the old packs,
//! and copies anew what has rotted. A chunk that the cluster has lost is taken from any pack that
//! has it, or named in the manifest: it keeps no other from being saved.

mod encrypted;
mod manifest;
mod pack;
mod restore;
mod source;
mod write;

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use node_base::{Sha256, sha256};
use node_world::{File, OpenMode, World};

pub use api_backup::{
    BackupTarget, Repository, RepositoryError, RepositoryKey, SecretAccessKey, SnapshotWriter,
    Target,
};
pub use encrypted::EncryptedBackup;
use manifest::Manifest;
use pack::{At, Pack};
pub use raft_meta::restore::Needed;
pub(crate) use restore::NOTE;
pub use restore::{RestoreError, restore};
pub use source::{BackupEntry, Source, Summary};
pub use write::{Report, Writing, parse_chunks};

/// Why a folder of backups cannot be read or written.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    #[error("cannot {action} {}", path.display())]
    Disk { action: &'static str, path: PathBuf, source: io::Error },
    #[error("another backup is running in {}", path.display())]
    InUse { path: PathBuf },
    #[error(
        "{} is not empty and is not a backup directory; choose an empty directory",
        path.display()
    )]
    NotOurs { path: PathBuf },
    #[error("{} contains no backup", path.display())]
    None { path: PathBuf },
    #[error("there is no backup {number} in {}", path.display())]
    Unknown { path: PathBuf, number: u32 },
    #[error("{} is corrupt: {why}", path.display())]
    Damaged { path: PathBuf, why: String },
    #[error("{} was written by a newer version", path.display())]
    Newer { path: PathBuf },
    #[error("{} holds backups of another cluster", path.display())]
    OtherCluster { path: PathBuf },
    #[error("the node sent an invalid metadata snapshot: {0}")]
    Tables(String),
    #[error("the data that the node sent for chunk {0} does not match its hash")]
    Chunk(Sha256),
    #[error("the node's response does not match the request")]
    Answer,
    #[error("chunk {0} was deleted during the backup")]
    Gone(Sha256),
    #[error(transparent)]
    Repository(#[from] RepositoryError),
}

impl BackupError {
    /// Whether a part of the backup is corrupt or missing.
    pub fn is_damage(&self) -> bool {
        matches!(self, Self::Damaged { .. } | Self::Repository(RepositoryError::Damaged { .. }))
    }
}

fn disk(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> BackupError {
    let path = path.to_owned();
    move |source| BackupError::Disk { action, path, source }
}

fn damaged(path: &Path, why: impl Into<String>) -> BackupError {
    BackupError::Damaged { path: path.to_owned(), why: why.into() }
}

fn wrong_chunk(pack: &Path, hash: Sha256) -> BackupError {
    damaged(pack, format!("chunk {hash} fails its checksum"))
}

/// The file that holds the lock.
const LOCK: &str = "lock";
const TABLES: &str = "tables";
const PACKS: &str = "packs";
const NEW: &str = "new";
/// A manifest has a line for each pack.
const MANIFEST_MAX: u64 = 256 << 20;

/// A folder of backups. Its calls block.
pub(crate) struct Folder {
    world: World,
    path: PathBuf,
    /// The oldest first.
    backups: Vec<Manifest>,
    /// Manifests that cannot be read, and why.
    unread: BTreeMap<u32, BackupError>,
    packs: BTreeMap<u32, Pack>,
    /// The number of the newest pack, good or not.
    last_pack: u32,
    chunks: BTreeMap<Sha256, At>,
    _lock: Option<Box<dyn Send + Sync>>,
}

fn name(number: u32, ending: &str) -> String {
    format!("{number:08}.{ending}")
}

fn numbered(name: &str, ending: &str) -> Option<u32> {
    name.strip_suffix(ending)?.strip_suffix('.')?.parse().ok()
}

impl Folder {
    /// Opens the folder to read from it.
    pub(crate) fn open(world: &World, path: &Path) -> Result<Self, BackupError> {
        // Before the lock: it would be left in whatever folder was named.
        let entries = crate::entries(world.disk(), path).map_err(disk("list", path))?;
        if !entries.iter().any(|entry| entry.name == PACKS) {
            return Err(BackupError::None { path: path.to_owned() });
        }
        // Where nothing can be written, nobody else can write either.
        let lock = match world.disk().lock(&path.join(LOCK)) {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                return Err(BackupError::InUse { path: path.to_owned() });
            }
            lock => lock.ok(),
        };
        let mut folder = Self {
            world: world.clone(),
            path: path.to_owned(),
            backups: Vec::new(),
            unread: BTreeMap::new(),
            packs: BTreeMap::new(),
            last_pack: 0,
            chunks: BTreeMap::new(),
            _lock: lock,
        };
        folder.load()?;
        Ok(folder)
    }

    /// Opens the folder if it has held unencrypted backups.
    fn open_if_present(world: &World, path: &Path) -> Result<Option<Self>, BackupError> {
        match Self::open(world, path) {
            Err(BackupError::None { .. }) => Ok(None),
            Err(BackupError::Disk { source, .. }) if source.kind() == io::ErrorKind::NotFound => {
                Ok(None)
            }
            folder => folder.map(Some),
        }
    }

    /// Opens the folder to write to it, or makes it.
    pub(crate) fn open_or_make(world: &World, path: &Path) -> Result<Self, BackupError> {
        let on = world.disk();
        for folder in [path.to_owned(), path.join(TABLES), path.join(PACKS)] {
            if folder != path {
                Self::check_ours(world, path)?;
            }
            on.create_folder(&folder).map_err(disk("make", &folder))?;
        }
        on.sync_folder(path).map_err(disk("sync", path))?;
        let folder = Self::open(world, path)?;
        match folder._lock {
            Some(_) => Ok(folder),
            None => {
                let source = io::Error::from(io::ErrorKind::PermissionDenied);
                Err(disk("lock", &path.join(LOCK))(source))
            }
        }
    }

    fn check_ours(world: &World, path: &Path) -> Result<(), BackupError> {
        let entries = crate::entries(world.disk(), path).map_err(disk("list", path))?;
        let ours = |name: &str| {
            [LOCK, TABLES, PACKS, NEW].contains(&name) || numbered(name, "backup").is_some()
        };
        if entries.iter().all(|entry| ours(&entry.name)) {
            return Ok(());
        }
        Err(BackupError::NotOurs { path: path.to_owned() })
    }

    fn list(&self, folder: &Path, ending: &str) -> Result<Vec<u32>, BackupError> {
        let entries = self.world.disk().list(folder).map_err(disk("list", folder))?;
        let mut numbers: Vec<u32> =
            entries.iter().filter_map(|entry| numbered(&entry.name, ending)).collect();
        numbers.sort_unstable();
        Ok(numbers)
    }

    fn load(&mut self) -> Result<(), BackupError> {
        for number in self.list(&self.path, "backup")? {
            let path = self.path.join(name(number, "backup"));
            let text = self.read_all(&path, MANIFEST_MAX);
            match text.and_then(|text| Manifest::parse(&path, number, &text)) {
                Ok(manifest) => self.backups.push(manifest),
                // Whoever wants this one is told; the others are as good as before.
                Err(error) => {
                    tracing::warn!("{error}");
                    self.unread.insert(number, error);
                }
            }
        }
        for number in self.list(&self.path.join(PACKS), "pack")? {
            self.last_pack = number;
            let path = self.pack_path(number);
            match Pack::open(&self.world, &path) {
                Ok((pack, entries)) => {
                    for (hash, offset, len) in entries {
                        self.chunks.insert(hash, At { pack: number, offset, len });
                    }
                    self.packs.insert(number, pack);
                }
                // Whoever needs it says so, and a new backup copies again what it held.
                Err(error @ BackupError::Damaged { .. }) => tracing::warn!("{error}"),
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    fn read_all(&self, path: &Path, max: u64) -> Result<Vec<u8>, BackupError> {
        let file = self.world.disk().open(path, OpenMode::Read).map_err(disk("open", path))?;
        let len = file.len().map_err(disk("read", path))?;
        if len > max {
            return Err(damaged(path, "the file is too large"));
        }
        let mut bytes = vec![0; usize::try_from(len).unwrap_or(0)];
        file.read_at(&mut bytes, 0).map_err(disk("read", path))?;
        Ok(bytes)
    }

    fn pack_path(&self, number: u32) -> PathBuf {
        self.path.join(PACKS).join(name(number, "pack"))
    }

    fn tables_path(&self, number: u32) -> PathBuf {
        self.path.join(TABLES).join(name(number, "tables"))
    }

    /// The number of the newest backup, whether it can be read or not.
    fn newest(&self) -> Option<u32> {
        let unread = self.unread.keys().next_back().copied();
        self.backups.last().map(|backup| backup.number).max(unread)
    }

    /// A backup, or the newest.
    fn backup(&mut self, number: Option<u32>) -> Result<Manifest, BackupError> {
        let path = self.path.clone();
        let Some(number) = number.or(self.newest()) else { return Err(BackupError::None { path }) };
        if let Some(why) = self.unread.remove(&number) {
            return Err(why);
        }
        let found = self.backups.iter().find(|backup| backup.number == number);
        found.cloned().ok_or(BackupError::Unknown { path, number })
    }

    /// Whether the packs that a backup lists are there, as it lists them.
    fn check_packs(&self, backup: &Manifest) -> Result<(), BackupError> {
        for listed in &backup.packs {
            let path = self.pack_path(listed.number);
            match self.packs.get(&listed.number) {
                Some(pack) if (pack.bytes, pack.hash) == (listed.bytes, listed.hash) => {}
                Some(_) => return Err(damaged(&path, "the pack file does not match the manifest")),
                None => return Err(damaged(&path, "the pack file is missing or invalid")),
            }
        }
        Ok(())
    }

    /// Reads a chunk and checks its hash. A read error in a file that opens counts as damage.
    fn read_checked(&self, hash: Sha256, at: At) -> Result<Vec<u8>, BackupError> {
        let path = self.pack_path(at.pack);
        let file = self.world.disk().open(&path, OpenMode::Read).map_err(disk("open", &path))?;
        let mut bytes = vec![0; at.len as usize];
        let read = file.read_uncached_at(&mut bytes, at.offset);
        read.map_err(|error| damaged(&path, format!("chunk {hash} cannot be read: {error}")))?;
        if sha256(&bytes) == hash { Ok(bytes) } else { Err(wrong_chunk(&path, hash)) }
    }

    /// Gives a written file its name, durably.
    fn publish(&self, file: &dyn File, from: &Path, to: &Path) -> Result<(), BackupError> {
        file.sync_data().map_err(disk("write", from))?;
        self.world.disk().rename(from, to).map_err(disk("rename", from))?;
        let folder = to.parent().unwrap_or(&self.path);
        self.world.disk().sync_folder(folder).map_err(disk("sync", folder))
    }

    /// A file to be published; what was left of one is written over.
    fn new_file(&self, path: &Path) -> Result<std::sync::Arc<dyn File>, BackupError> {
        let file = self.world.disk().open(path, OpenMode::Create).map_err(disk("make", path))?;
        file.set_len(0).map_err(disk("write", path))?;
        Ok(file)
    }
}
