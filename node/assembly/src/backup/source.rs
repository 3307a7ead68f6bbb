//! Lists, reads and verifies backups, without a running node.
//!
//! A backup is a dump of the metadata store (`tables`) and the chunks that it references. It is
//! either a snapshot in a deduplicating repository, or has the old format of releases up to 0.3.0.
//! [`BackupReader`] hides the difference, and checks all metadata before it returns any.

use std::path::PathBuf;
use std::sync::Arc;

use api_backup::{BackupTarget, Repository, RepositoryError, RepositoryKey, Row, Snapshot, Target};
use bytes::Bytes;
use node_base::Levels;
use node_base::crypto::{KeyFingerprint, SecretKey};
use node_world::{OpenMode, World};
use raft::DumpReader;
use raft_meta::backup::{BackupChunk, check_level, needed};
use raft_meta::query::lost::ChunkSet;
use raft_meta::table::keys::Encryptions;
use raft_meta::{TableError, table};

use super::legacy::{Folder, Manifest, hex};
use super::{BackupError, damaged, disk};

const DUMP_READ_BYTES: u64 = 4 << 20;
const CHUNK_BATCH_BYTES: u64 = 16 << 20;
/// The missing chunks whose files are looked up.
const MISSING_MAX: usize = 100_000;

#[derive(Debug, Clone, Default)]
pub struct Source {
    pub folder: PathBuf,
    /// Replaces `folder`.
    pub bucket: Option<BackupTarget>,
    pub recovery_key: Option<SecretKey>,
    /// `None` selects the newest backup.
    pub number: Option<u32>,
    /// Continue without chunks that are missing or corrupt.
    pub accept_loss: bool,
}

/// The contents of a backup.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Summary {
    pub number: u32,
    /// When the backup was made, in milliseconds.
    pub at_ms: i64,
    pub chunks: u64,
    pub bytes: u64,
    /// The part of `chunks` that the cluster had lost or that could not be read.
    pub missing_chunks: u64,
}

impl From<&Manifest> for Summary {
    fn from(backup: &Manifest) -> Self {
        let Manifest { number, at_ms, chunks, chunk_bytes: bytes, .. } = *backup;
        Self { number, at_ms, chunks, bytes, missing_chunks: backup.lost.len() as u64 }
    }
}

impl From<api_backup::SnapshotInfo> for Summary {
    fn from(info: api_backup::SnapshotInfo) -> Self {
        let api_backup::SnapshotInfo { number, chunks, chunk_bytes: bytes, .. } = info;
        Self { number, at_ms: info.at.millis(), chunks, bytes, missing_chunks: info.lost_chunks }
    }
}

/// A backup in a listing.
#[derive(Debug)]
pub struct BackupEntry {
    pub number: u32,
    /// `None` for an unencrypted backup.
    pub key: Option<KeyFingerprint>,
    pub summary: Result<Summary, BackupError>,
}

impl Source {
    fn target(&self, world: &World) -> Result<Target, RepositoryError> {
        match &self.bucket {
            Some(bucket) => Target::unrestricted(world, bucket),
            None => Ok(Target::directory(world, &self.folder)),
        }
    }

    /// Opens the repository with the recovery key, or with the key that is stored in it.
    ///
    /// # Errors
    /// If the directory or bucket cannot be read.
    pub async fn repository(&self, world: &World) -> Result<Repository, RepositoryError> {
        let keys = self.recovery_key.iter().map(RepositoryKey::new).collect();
        Box::pin(Repository::open_any(self.target(world)?, keys)).await
    }

    /// Without a recovery key from the operator, a key mismatch means that one is needed.
    fn explain(&self, error: RepositoryError) -> BackupError {
        match error {
            RepositoryError::WrongKey { .. } if self.recovery_key.is_none() => {
                RepositoryError::NoKey { target: self.folder.display().to_string() }.into()
            }
            error => error.into(),
        }
    }

    /// Returns the locations below this one that hold backups.
    pub async fn nested_locations(&self, world: &World) -> Vec<String> {
        let Ok(target) = self.target(world) else { return Vec::new() };
        Repository::find_below(&target).await
    }

    /// Returns the backups, oldest first.
    ///
    /// # Errors
    /// If the directory or bucket cannot be read.
    pub async fn list(&self, world: &World) -> Result<Vec<BackupEntry>, BackupError> {
        let mut entries = Vec::new();
        let stored =
            Repository::stored_key(&self.target(world)?).await?.map(|key| key.fingerprint());
        for entry in self.repository(world).await?.list().await? {
            let summary = entry.info.map(Summary::from).map_err(|error| self.explain(error));
            let key = Some(entry.key).filter(|key| Some(*key) != stored);
            entries.push(BackupEntry { number: entry.number, key, summary });
        }
        let (inner, path) = (world.clone(), self.folder.clone());
        if self.bucket.is_none()
            && let Some(folder) =
                world.blocking(move || Folder::open_if_present(&inner, &path)).await?
        {
            let intact = folder.backups.iter().map(|backup| (backup.number, Ok(backup.into())));
            let all =
                intact.chain(folder.unreadable.into_iter().map(|(number, why)| (number, Err(why))));
            entries.extend(all.map(|(number, summary)| BackupEntry { number, key: None, summary }));
        }
        entries.sort_by_key(|entry| entry.number);
        Ok(entries)
    }
}

pub(super) enum Format {
    Legacy(Arc<Folder>, Box<Manifest>),
    Repository(Arc<Snapshot>),
}

/// A position in the rows of a backup. The default is their start.
#[derive(Default)]
pub(super) struct Cursor {
    is_done: bool,
    /// In a repository.
    from: Vec<u8>,
    to: Option<Vec<u8>>,
    /// In the old format.
    offset: u64,
    reader: DumpReader,
}

/// A backup whose metadata has been verified.
pub(super) struct BackupReader {
    pub(super) world: World,
    pub(super) format: Format,
    accept_loss: bool,
    /// The keys of the first and the last chunk row.
    chunk_keys: Option<(Vec<u8>, Vec<u8>)>,
    pub(super) chunk_rows: u64,
    /// `missing_chunks` counts what [`Self::read_chunks`] has skipped.
    pub(super) summary: Summary,
    /// The first [`MISSING_MAX`] of them.
    pub(super) missing: ChunkSet,
    /// Chunks that are known to be missing without reading any.
    pub(super) absent_chunks: u64,
    pub(super) commands: u64,
    /// Differs between any two backups.
    pub(super) identity: String,
    pub(super) is_cluster_encrypted: bool,
    pub(super) is_tenant_archive: bool,
}

impl BackupReader {
    pub(super) async fn open(
        world: &World,
        source: &Source,
        levels: Levels,
    ) -> Result<Self, BackupError> {
        let format = match source.repository(world).await?.snapshot(source.number).await {
            Err(error @ (RepositoryError::Empty { .. } | RepositoryError::Unknown { .. }))
                if source.bucket.is_none() =>
            {
                let (inner, path, number) = (world.clone(), source.folder.clone(), source.number);
                let open = move || {
                    let mut folder = match (Folder::open(&inner, &path), error) {
                        (Err(BackupError::None { .. }), error) if number.is_some() => Err(error)?,
                        (folder, _) => folder?,
                    };
                    let backup = folder.backup(number)?;
                    folder.load_packs()?;
                    check_tables(&folder, &backup)?;
                    Ok::<_, BackupError>(Format::Legacy(Arc::new(folder), Box::new(backup)))
                };
                world.blocking(open).await?
            }
            snapshot => {
                Format::Repository(Arc::new(snapshot.map_err(|error| source.explain(error))?))
            }
        };
        let (summary, commands, text, info) = match &format {
            Format::Legacy(_, it) => (Summary::from(&**it), it.commands, it.text(), None),
            Format::Repository(it) => {
                let info = *it.info();
                (info.into(), info.commands, it.unique_name(), Some(info))
            }
        };
        let mut backup = Self {
            world: world.clone(),
            format,
            accept_loss: source.accept_loss,
            chunk_keys: None,
            chunk_rows: 0,
            missing: ChunkSet::new(),
            summary: Summary { missing_chunks: 0, ..summary },
            absent_chunks: info.map_or(0, |info| info.lost_chunks),
            commands,
            identity: hex(blake3::hash(text.as_bytes()).as_bytes()),
            is_cluster_encrypted: false,
            is_tenant_archive: info.is_some_and(|info| info.owner.tenant.is_some()),
        };
        backup.check_rows(source, levels).await?;
        Ok(backup)
    }

    async fn check_rows(&mut self, source: &Source, levels: Levels) -> Result<(), BackupError> {
        let invalid = |error| match error {
            TableError::Level(_) => BackupError::Newer { path: source.folder.clone() },
            error => damaged(&source.folder, error.to_string()),
        };
        let mut cursor = Cursor::default();
        while let Some(rows) = self.next_rows(&mut cursor).await? {
            for (key, value) in rows {
                check_level(&key, &value, levels.newest).map_err(invalid)?;
                let encryption = table::decode::<Encryptions>(&key, &value).map_err(invalid)?;
                self.is_cluster_encrypted |= encryption.is_some();
                let Some(chunk) = needed(&key, &value).map_err(invalid)? else { continue };
                self.chunk_rows += 1;
                let first = self.chunk_keys.take().map_or_else(|| key.clone(), |(first, _)| first);
                self.chunk_keys = Some((first, key));
                // Any pack will do: a later one may have a chunk that was corrupt.
                if let Format::Legacy(folder, backup) = &self.format
                    && !folder.chunks.contains_key(&chunk.hash)
                {
                    self.absent_chunks += 1;
                    if !self.accept_loss && !backup.lost.contains(&chunk.hash) {
                        // A missing pack is the more useful error.
                        folder.check_packs(backup)?;
                        let why = format!("no pack file contains chunk {}", chunk.hash);
                        return Err(damaged(&folder.path, why));
                    }
                }
            }
        }
        Ok(())
    }

    /// Returns `None` for the old format.
    pub(super) fn snapshot(&self) -> Option<&Arc<Snapshot>> {
        match &self.format {
            Format::Repository(snapshot) => Some(snapshot),
            Format::Legacy(..) => None,
        }
    }

    /// Returns a cursor that reaches all chunk rows, and skips others if the format allows it.
    pub(super) fn first_chunk(&self) -> Cursor {
        let (from, mut to) = self.chunk_keys.clone().unwrap_or_default();
        to.push(0);
        Cursor { from, to: Some(to), ..Cursor::default() }
    }

    pub(super) async fn next_rows(&self, at: &mut Cursor) -> Result<Option<Vec<Row>>, BackupError> {
        match &self.format {
            _ if at.is_done => Ok(None),
            Format::Repository(snapshot) => {
                let page = snapshot.rows(&at.from, at.to.as_deref()).await?;
                at.is_done = page.next.is_none();
                at.from = page.next.unwrap_or_default();
                Ok(Some(page.rows))
            }
            Format::Legacy(folder, backup) => {
                let (inner, offset) = (Arc::clone(folder), at.offset);
                let (number, len) = (backup.number, backup.tables_bytes);
                let bytes =
                    self.world.blocking(move || read_tables(&inner, number, len, offset)).await?;
                let invalid =
                    |why: &dyn ToString| damaged(&folder.tables_path(number), why.to_string());
                let rows = at.reader.feed(&bytes).map_err(|error| invalid(&error))?;
                at.offset += bytes.len() as u64;
                at.is_done = at.offset == len;
                if at.is_done && std::mem::take(&mut at.reader).end() != Ok(backup.commands) {
                    return Err(invalid(&"the metadata snapshot does not match the manifest"));
                }
                Ok(Some(rows))
            }
        }
    }

    /// Returns verified chunks. It skips those that the cluster had lost and, if loss is accepted,
    /// those that are corrupt.
    pub(super) async fn read_chunks(
        &mut self,
        wanted: Vec<BackupChunk>,
    ) -> Result<Vec<(BackupChunk, Bytes)>, BackupError> {
        let keys: Vec<_> = wanted.iter().map(|chunk| (chunk.tenant, chunk.hash)).collect();
        let results: Vec<Result<Bytes, BackupError>> = match &self.format {
            Format::Repository(it) => {
                it.chunks(&keys).await?.into_iter().map(|it| Ok(it?)).collect()
            }
            Format::Legacy(folder, _) => {
                let folder = Arc::clone(folder);
                let read = move |(_, hash)| {
                    let at = folder.chunks.get(&hash).ok_or(RepositoryError::ChunkAbsent(hash))?;
                    Ok(folder.read_checked(hash, *at)?.into())
                };
                self.world.blocking(move || keys.into_iter().map(read).collect()).await
            }
        };
        let mut chunks = Vec::new();
        for (chunk, result) in wanted.into_iter().zip(results) {
            match result {
                Ok(plain) => chunks.push((chunk, plain)),
                Err(error)
                    if matches!(
                        error,
                        BackupError::Repository(RepositoryError::ChunkAbsent(_))
                    ) || (self.accept_loss && error.is_damage()) =>
                {
                    tracing::warn!(hash = %chunk.hash, %error, "skipped an unreadable chunk");
                    self.summary.missing_chunks += 1;
                    if self.missing.len() < MISSING_MAX {
                        self.missing.insert((chunk.tenant, chunk.hash));
                    }
                }
                Err(error) => return Err(error),
            }
        }
        Ok(chunks)
    }
}

/// Returns the chunks that these rows need, in groups that are read together.
pub(super) fn chunk_batches(rows: &[Row]) -> Result<Vec<Vec<BackupChunk>>, RepositoryError> {
    let (mut parts, mut remaining) = (Vec::<Vec<BackupChunk>>::new(), 0);
    for (key, value) in rows {
        let Some(chunk) = needed(key, value)? else { continue };
        let size = u64::from(chunk.size);
        match parts.last_mut() {
            Some(part) if size <= remaining => part.push(chunk),
            _ => {
                remaining = CHUNK_BATCH_BYTES;
                parts.push(vec![chunk]);
            }
        }
        remaining = remaining.saturating_sub(size);
    }
    Ok(parts)
}

/// Compares an old-format metadata dump with the hash in its manifest.
fn check_tables(folder: &Folder, backup: &Manifest) -> Result<(), BackupError> {
    let mut hasher = blake3::Hasher::new();
    while hasher.count() < backup.tables_bytes {
        hasher.update(&read_tables(folder, backup.number, backup.tables_bytes, hasher.count())?);
    }
    if *hasher.finalize().as_bytes() != backup.tables_hash {
        return Err(damaged(&folder.tables_path(backup.number), "it fails its checksum"));
    }
    Ok(())
}

fn read_tables(folder: &Folder, number: u32, len: u64, at: u64) -> Result<Vec<u8>, BackupError> {
    let path = folder.tables_path(number);
    let file = folder.world.disk().open(&path, OpenMode::Read).map_err(disk("open", &path))?;
    if file.len().map_err(disk("read", &path))? != len {
        return Err(damaged(&path, "its length does not match the manifest"));
    }
    let mut bytes = vec![0; (len - at).min(DUMP_READ_BYTES) as usize];
    file.read_at(&mut bytes, at).map_err(disk("read", &path))?;
    Ok(bytes)
}
