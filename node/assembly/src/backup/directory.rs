//! Writes an incremental backup to a directory, from the metadata dump and the chunks that a
//! running node sends. Old backups are pruned only after the new one is committed.
//!
//! One directory holds the backups of one cluster: those of the legacy format, then unencrypted
//! ones (whose key is stored beside them), then encrypted ones. They share one numbering and one
//! retention count.

use std::path::Path;

use api::socket::{GONE, LOST};
use api_backup::{
    Owner, Repository, RepositoryKey, Retention, SnapshotWriter, Target, Verification,
};
use api_ops::CopiedChunk;
use bytes::{Buf, Bytes};
use futures_util::future::BoxFuture;
use node_base::crypto::SecretKey;
use node_world::{OpenMode, World};
use raft::DumpReader;
use raft_meta::backup::BackupChunk;
use raft_meta::table;
use raft_meta::table::cluster::Clusters;

use super::legacy::Folder;
use super::{BackupError, LOCK, disk, lock};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Report {
    /// The backup's sequence number in the directory.
    pub number: u32,
    pub tables_bytes: u64,
    /// All chunks that the backup references. `copied_*` counts the new ones.
    pub chunks: u64,
    pub chunk_bytes: u64,
    pub copied_chunks: u64,
    pub copied_bytes: u64,
    /// Chunks of earlier backups that were found damaged.
    pub damaged_chunks: u64,
    /// Chunks that the cluster has lost and no earlier backup has.
    pub lost_chunks: u64,
    /// Backups in the folder now, and those that were removed.
    pub kept: u64,
    pub removed: u64,
    /// The part of `kept` that has expired, but holds the last copy of a chunk that the cluster
    /// lost.
    pub last_copies_kept: u64,
    /// The part of `kept` that is not encrypted, although this backup is.
    pub unencrypted_kept: u64,
}

/// Splits a node's response to a request for chunks.
///
/// # Errors
/// If it is empty or truncated.
pub fn parse_chunks(mut response: Bytes) -> Result<Vec<CopiedChunk>, BackupError> {
    let mut chunks = Vec::new();
    while chunks.is_empty() || !response.is_empty() {
        chunks.push(match response.try_get_u32_le().map_err(|_| BackupError::BadResponse)? {
            GONE => CopiedChunk::Gone,
            LOST => CopiedChunk::Lost,
            len if len as usize > response.len() => return Err(BackupError::BadResponse),
            len => CopiedChunk::Intact(response.split_to(len as usize)),
        });
    }
    Ok(chunks)
}

/// Finds the cluster's id in a metadata dump, which nodes of every release can send.
#[derive(Default)]
pub struct ClusterIdReader(DumpReader);

impl ClusterIdReader {
    /// Consumes the next bytes, and returns the id if they contain it.
    ///
    /// # Errors
    /// If the dump is invalid.
    pub fn feed(&mut self, bytes: &[u8]) -> Result<Option<u128>, BackupError> {
        let invalid = |error: &dyn ToString| BackupError::Tables(error.to_string());
        for (key, value) in self.0.feed(bytes).map_err(|error| invalid(&error))? {
            let row = table::decode::<Clusters>(&key, &value).map_err(|error| invalid(&error))?;
            if let Some(((), cluster)) = row {
                return Ok(Some(cluster.id));
            }
        }
        Ok(None)
    }
}

/// A backup in progress. Its calls block.
pub struct DirectoryBackup {
    pub writer: SnapshotWriter,
    repository: Repository,
    target: Target,
    is_encrypted: bool,
    legacy: Option<Folder>,
    _lock: Option<Box<dyn Send + Sync>>,
}

/// Refuses a directory with anything but file system artefacts or an interrupted first backup.
fn check_unused(world: &World, path: &Path) -> Result<(), BackupError> {
    let names = |path: &Path| {
        crate::entries(world.disk(), path).unwrap_or_default().into_iter().map(|entry| entry.name)
    };
    let is_incidental = |name: &str| name.starts_with(['.', '@', '#']) || name.ends_with(".tmp");
    let is_expected = |name: String| match name.as_str() {
        LOCK | "tables" | "packs" | "new" => true,
        "owner" | "keys" | "data" | "manifests" | "snapshots" => {
            names(&path.join(&name)).all(|name| is_incidental(&name))
        }
        name => is_incidental(name),
    };
    if names(path).all(is_expected) {
        Ok(())
    } else {
        Err(BackupError::NotOurs { path: path.to_owned() })
    }
}

/// Opens the backups of the old format, which this cluster's new ones may replace.
fn open_legacy(world: &World, path: &Path, cluster: u128) -> Result<Option<Folder>, BackupError> {
    let Some(folder) = Folder::open_if_present(world, path)? else { return Ok(None) };
    if folder.backups.iter().any(|backup| backup.cluster != cluster) {
        return Err(BackupError::OtherCluster { path: path.to_owned() });
    }
    if folder.unreadable.values().any(|why| matches!(why, BackupError::Newer { .. })) {
        return Err(BackupError::Newer { path: path.to_owned() });
    }
    Ok(Some(folder))
}

/// Creates or repairs the stored key. It is written before the cluster claims the directory, so a
/// claimed directory without it has lost the key or holds scheduled backups.
async fn prepare_stored_key(
    world: &World,
    target: &Target,
    owner: Owner,
) -> Result<(), BackupError> {
    let used = Repository::fingerprints(target).await?;
    let is_claimed = Repository::is_claimed(target, owner).await?;
    let key = match Repository::stored_key(target).await? {
        Some(key) if used.iter().all(|used| *used == key.fingerprint()) => key,
        None if !is_claimed => {
            let mut bytes = [0; 32];
            world.fill_random(&mut bytes);
            SecretKey::from_bytes(bytes)
        }
        _ => return Err(BackupError::NoStoredKey { path: target.location().into() }),
    };
    Ok(Repository::write_stored_key(target, &key).await?)
}

impl DirectoryBackup {
    /// Begins a backup with the first of the cluster's keys. An unencrypted cluster has none, and
    /// uses a key that is stored in the directory.
    ///
    /// # Errors
    /// If the directory is in use, holds anything but this cluster's backups, or cannot be written.
    pub async fn begin(
        world: &World,
        path: &Path,
        cluster: u128,
        keys: Vec<RepositoryKey>,
    ) -> Result<Self, BackupError> {
        Self::begin_with(world, path, cluster, keys, Verification::Rolling).await
    }

    /// Like [`Self::begin`], with a choice of how much stored content is reread and repaired.
    ///
    /// # Errors
    /// As for [`Self::begin`].
    pub fn begin_with<'a>(
        world: &'a World,
        path: &'a Path,
        cluster: u128,
        keys: Vec<RepositoryKey>,
        verification: Verification,
    ) -> BoxFuture<'a, Result<Self, BackupError>> {
        Box::pin(async move {
            let (target, owner) = (Target::directory(world, path), Owner { cluster, tenant: None });
            let is_encrypted = !keys.is_empty();
            let legacy = open_legacy(world, path, cluster)?;
            if !Repository::is_claimed(&target, owner).await?
                && legacy.as_ref().and_then(Folder::newest).is_none()
                && Repository::stored_key(&target).await?.is_none()
            {
                check_unused(world, path)?;
            }
            if is_encrypted {
                Repository::adopt(&target, owner).await?;
            } else {
                world.disk().create_folder(path).map_err(disk("make", path))?;
                world
                    .disk()
                    .open(&path.join(LOCK), OpenMode::Create)
                    .map_err(disk("write to", path))?;
            }
            let held = lock(world, path)?;
            if !is_encrypted {
                prepare_stored_key(world, &target, owner).await?;
                Repository::adopt(&target, owner).await?;
            }
            let repository = Repository::open_any(target.clone(), keys).await?;
            let mut writer = repository.begin(owner, verification).await?;
            if !is_encrypted {
                writer.omit_credentials();
            }
            Ok(Self { writer, repository, target, is_encrypted, legacy, _lock: held })
        })
    }

    /// Adds the next bytes of the metadata dump. `None` ends it.
    ///
    /// # Errors
    /// If the dump is invalid, or the directory fails.
    pub fn add_table_bytes<'a>(
        &'a mut self,
        bytes: Option<&'a [u8]>,
    ) -> BoxFuture<'a, Result<(), BackupError>> {
        Box::pin(async move { Ok(self.writer.add_table_bytes(bytes).await?) })
    }

    /// Returns the next chunks to copy, or `None` after the last ones.
    ///
    /// # Errors
    /// If the directory fails.
    pub fn next_chunks(&mut self) -> BoxFuture<'_, Result<Option<Vec<BackupChunk>>, BackupError>> {
        Box::pin(async move { Ok(self.writer.next_chunks().await?) })
    }

    /// Adds the node's copies of the chunks that the writer asked for. Those that the cluster has
    /// lost are taken from backups of the old format if possible.
    ///
    /// # Errors
    /// If they are other chunks, or the directory fails.
    pub fn add_chunks<'a>(
        &'a mut self,
        wanted: &'a [BackupChunk],
        mut chunks: Vec<CopiedChunk>,
    ) -> BoxFuture<'a, Result<(), BackupError>> {
        Box::pin(async move {
            for (chunk, copy) in wanted.iter().zip(&mut chunks) {
                if let (CopiedChunk::Lost, Some(folder)) = (&*copy, &mut self.legacy) {
                    folder.load_packs()?;
                    if let Some(at) = folder.chunks.get(&chunk.hash)
                        && let Ok(plain) = folder.read_checked(chunk.hash, *at)
                    {
                        *copy = CopiedChunk::Intact(plain.into());
                    }
                }
            }
            Ok(self.writer.add_chunks(chunks).await?)
        })
    }

    /// Commits the backup, and removes all but the newest `keep` of both formats.
    ///
    /// # Errors
    /// If the directory cannot be written.
    pub fn finish(self, keep: u32) -> BoxFuture<'static, Result<Report, BackupError>> {
        Box::pin(async move {
            let last_number = self.legacy.as_ref().and_then(Folder::newest).unwrap_or(0);
            let info = self.writer.finish_after(last_number).await?;
            let retention = Retention { last: keep, ..Retention::default() };
            let pruned = self.repository.prune(info.owner, retention).await?;
            let mut report = Report {
                number: info.number,
                tables_bytes: info.tables_bytes,
                chunks: info.chunks,
                chunk_bytes: info.chunk_bytes,
                copied_chunks: info.copied_chunks,
                copied_bytes: info.copied_bytes,
                damaged_chunks: info.damaged_chunks,
                lost_chunks: info.lost_chunks,
                kept: (pruned.kept.len() + pruned.unreadable.len()) as u64,
                removed: pruned.removed.len() as u64,
                last_copies_kept: pruned.last_copies.len() as u64,
                unencrypted_kept: 0,
            };
            if let Some(mut folder) = self.legacy {
                // They may hold the only copy of a lost chunk.
                if info.lost_chunks == 0 {
                    report.removed +=
                        folder.prune((keep as usize).saturating_sub(pruned.kept.len()))?;
                }
                let kept = (folder.backups.len() + folder.unreadable.len()) as u64;
                report.kept += kept;
                report.unencrypted_kept = if self.is_encrypted { kept } else { 0 };
            }
            if self.is_encrypted
                && let Some(stored) = Repository::stored_key(&self.target).await?
            {
                let entries = self.repository.list().await?;
                match entries.iter().filter(|entry| entry.key == stored.fingerprint()).count() {
                    0 => Repository::delete_stored_key(&self.target).await?,
                    kept => report.unencrypted_kept += kept as u64,
                }
            }
            Ok(report)
        })
    }
}
