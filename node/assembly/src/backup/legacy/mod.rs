//! Reads the unencrypted backups of releases up to 0.3.0.
//!
//! ```text
//! DIR/00000003.backup            the third backup's manifest, which lists its files and hashes
//! DIR/tables/00000003.tables     its dump of the metadata store
//! DIR/packs/00000007.pack        deduplicated chunks, shared by all backups
//! ```

mod manifest;
mod pack;
mod rows;

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use node_base::{Sha256, sha256};
use node_world::{OpenMode, World};

use super::{BackupError, damaged, disk};
pub(super) use manifest::{Manifest, hex};
use pack::{ChunkLocation, Pack};
pub(super) use rows::TablesFile;

fn corrupt_chunk(pack: &Path, hash: Sha256) -> BackupError {
    damaged(pack, format!("chunk {hash} fails its checksum"))
}

const TABLES: &str = "tables";
const PACKS: &str = "packs";
/// A manifest has a line for each pack.
const MANIFEST_MAX: u64 = 256 << 20;

/// A folder of backups. Its calls block.
pub(super) struct Folder {
    pub(super) world: World,
    pub(super) path: PathBuf,
    /// Oldest first.
    pub(super) backups: Vec<Manifest>,
    pub(super) unreadable: BTreeMap<u32, BackupError>,
    packs: BTreeMap<u32, Pack>,
    /// Empty until [`Self::load_packs`].
    pub(super) chunks: BTreeMap<Sha256, ChunkLocation>,
}

fn file_name(number: u32, extension: &str) -> String {
    format!("{number:08}.{extension}")
}

fn parse_number(name: &str, extension: &str) -> Option<u32> {
    name.strip_suffix(extension)?.strip_suffix('.')?.parse().ok()
}

impl Folder {
    pub(super) fn open(world: &World, path: &Path) -> Result<Self, BackupError> {
        let entries = crate::entries(world.disk(), path).map_err(disk("list", path))?;
        if !entries.iter().any(|entry| entry.name == PACKS) {
            return Err(BackupError::None { path: path.to_owned() });
        }
        let mut folder = Self {
            world: world.clone(),
            path: path.to_owned(),
            backups: Vec::new(),
            unreadable: BTreeMap::new(),
            packs: BTreeMap::new(),
            chunks: BTreeMap::new(),
        };
        folder.load()?;
        Ok(folder)
    }

    /// Opens the folder if it has held backups of this format.
    pub(super) fn open_if_present(world: &World, path: &Path) -> Result<Option<Self>, BackupError> {
        match Self::open(world, path) {
            Err(BackupError::None { .. }) => Ok(None),
            Err(BackupError::Disk { source, .. }) if source.kind() == io::ErrorKind::NotFound => {
                Ok(None)
            }
            folder => folder.map(Some),
        }
    }

    fn list(&self, folder: &Path, extension: &str) -> Result<Vec<u32>, BackupError> {
        let entries = self.world.disk().list(folder).map_err(disk("list", folder))?;
        let mut numbers: Vec<u32> =
            entries.iter().filter_map(|entry| parse_number(&entry.name, extension)).collect();
        numbers.sort_unstable();
        Ok(numbers)
    }

    fn load(&mut self) -> Result<(), BackupError> {
        for number in self.list(&self.path, "backup")? {
            let path = self.path.join(file_name(number, "backup"));
            let text = self.read_all(&path, MANIFEST_MAX);
            match text.and_then(|text| Manifest::parse(&path, number, &text)) {
                Ok(manifest) => self.backups.push(manifest),
                // Only a request for this backup fails.
                Err(error) => {
                    tracing::warn!("{error}");
                    self.unreadable.insert(number, error);
                }
            }
        }
        Ok(())
    }

    /// Loads the location of every chunk, once. This format has no sorted index to page through.
    pub(super) fn load_packs(&mut self) -> Result<(), BackupError> {
        if !self.packs.is_empty() {
            return Ok(());
        }
        for number in self.list(&self.path.join(PACKS), "pack")? {
            let path = self.pack_path(number);
            match Pack::open(&self.world, &path) {
                Ok((pack, entries)) => {
                    for (hash, offset, len) in entries {
                        self.chunks.insert(hash, ChunkLocation { pack: number, offset, len });
                    }
                    self.packs.insert(number, pack);
                }
                // Only the backups that need this pack fail.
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
        self.path.join(PACKS).join(file_name(number, "pack"))
    }

    pub(super) fn tables_path(&self, number: u32) -> PathBuf {
        self.path.join(TABLES).join(file_name(number, "tables"))
    }

    /// Includes backups whose manifest is unreadable.
    fn newest(&self) -> Option<u32> {
        let unreadable = self.unreadable.keys().next_back().copied();
        self.backups.last().map(|backup| backup.number).max(unreadable)
    }

    /// Returns the manifest of backup `number`, or of the newest.
    pub(super) fn backup(&mut self, number: Option<u32>) -> Result<Manifest, BackupError> {
        let path = self.path.clone();
        let Some(number) = number.or(self.newest()) else { return Err(BackupError::None { path }) };
        if let Some(why) = self.unreadable.remove(&number) {
            return Err(why);
        }
        let found = self.backups.iter().find(|backup| backup.number == number);
        found.cloned().ok_or(BackupError::Unknown { path, number })
    }

    /// Checks that the backup's pack files exist and match its manifest.
    pub(super) fn check_packs(&self, backup: &Manifest) -> Result<(), BackupError> {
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
    pub(super) fn read_checked(
        &self,
        hash: Sha256,
        at: ChunkLocation,
    ) -> Result<Vec<u8>, BackupError> {
        let path = self.pack_path(at.pack);
        let file = self.world.disk().open(&path, OpenMode::Read).map_err(disk("open", &path))?;
        let mut bytes = vec![0; at.len as usize];
        let read = file.read_uncached_at(&mut bytes, at.offset);
        read.map_err(|error| damaged(&path, format!("chunk {hash} cannot be read: {error}")))?;
        if sha256(&bytes) == hash { Ok(bytes) } else { Err(corrupt_chunk(&path, hash)) }
    }
}
