//! Finds and reads single files and chunks in backups, without a running node.
//!
//! A backup is either a snapshot in a deduplicating repository, or has the legacy format of
//! releases up to 0.3.0. Every returned chunk is verified against its hash.

mod extract;

use std::sync::Arc;

use api_backup::partial::{BackupTables, Search, newest_readable, reason};
use api_backup::{Repository, RepositoryError, Snapshot};
use api_ops::OpError;
use api_types::v1::backup_restores::{BackupMatch, SkippedBackup};
use bytes::Bytes;
use futures_util::future::LocalBoxFuture;
use node_base::{LEVELS, Sha256, TenantId, Timestamp, limits};
use node_world::World;
use raft_meta::query::level;
use raft_meta::query::partial_restore::find::Pattern;

use super::legacy::{Folder, TablesFile};
use super::source::{BackupReader, Cursor, Format};
use super::{BackupError, Source, Summary};
pub use extract::{ExtractEvent, Extractor, ItemInfo};
pub use raft_meta::query::partial_restore::browse::Location;

/// Returns what is wrong with the given tenant, share, path or pattern, if the error is about that.
pub fn selection_error(error: &BackupError) -> Option<String> {
    match error {
        BackupError::Repository(RepositoryError::Cluster(OpError::Refused(it))) => Some(reason(it)),
        _ => None,
    }
}

/// The chunks of all backups in one location.
pub struct ChunkSource {
    world: World,
    repository: Repository,
    /// It also finds the chunks of the other snapshots.
    snapshot: Option<Arc<Snapshot>>,
    legacy: Option<Arc<Folder>>,
}

impl ChunkSource {
    /// # Errors
    /// If the location cannot be read, has no backup or needs another key.
    pub fn open<'a>(
        world: &'a World,
        source: &'a Source,
    ) -> LocalBoxFuture<'a, Result<Self, BackupError>> {
        Box::pin(async move {
            let (inner, path) = (world.clone(), source.folder.clone());
            let open_legacy = move || {
                let Some(mut folder) = Folder::open_if_present(&inner, &path)? else {
                    return Ok(None);
                };
                folder.load_packs()?;
                Ok::<_, BackupError>(Some(Arc::new(folder)))
            };
            let legacy =
                if source.bucket.is_none() { world.blocking(open_legacy).await? } else { None };
            let repository = source.repository(world).await?;
            let snapshot = match Box::pin(newest_readable(&repository)).await {
                Err(RepositoryError::Empty { .. }) if repository.has_uploads().await? => None,
                Err(RepositoryError::Empty { .. } | RepositoryError::Damaged { .. })
                    if legacy.is_some() =>
                {
                    None
                }
                snapshot => Some(Arc::new(snapshot?)),
            };
            Ok(Self { world: world.clone(), repository, snapshot, legacy })
        })
    }

    /// Returns verified chunks in the order of `wanted`; `None` where no backup has an intact copy.
    ///
    /// # Errors
    /// If the location cannot be read.
    pub fn read(
        &self,
        wanted: Vec<(TenantId, Sha256)>,
    ) -> LocalBoxFuture<'_, Result<Vec<Option<Bytes>>, BackupError>> {
        Box::pin(async move {
            let mut chunks: Vec<Option<Bytes>> = match &self.snapshot {
                Some(snapshot) => {
                    snapshot.chunks(&wanted).await?.into_iter().map(Result::ok).collect()
                }
                None => vec![None; wanted.len()],
            };
            Box::pin(self.repository.salvage(&wanted, &mut chunks)).await?;
            let Some(folder) = self.legacy.clone() else { return Ok(chunks) };
            let complete = move || {
                for (chunk, (_, hash)) in chunks.iter_mut().zip(wanted).filter(|it| it.0.is_none())
                {
                    match folder.chunks.get(&hash).map(|at| folder.read_checked(hash, *at)) {
                        Some(Ok(plain)) => *chunk = Some(plain.into()),
                        Some(Err(error)) if !error.is_damage() => return Err(error),
                        _ => {}
                    }
                }
                Ok(chunks)
            };
            self.world.blocking(complete).await
        })
    }
}

struct OpenBackup {
    summary: Summary,
    tables: BackupTables,
    chunks: ChunkSource,
}

impl OpenBackup {
    async fn open(world: &World, source: &Source) -> Result<Self, BackupError> {
        // `BackupReader` checks all rows first, so damage to any table would hide every file.
        if let Ok(snapshot) = source.repository(world).await?.snapshot(source.number).await {
            return Self::of_snapshot(world, source, Arc::new(snapshot)).await;
        }
        let lenient = Source { accept_loss: true, ..source.clone() };
        let reader = Box::pin(BackupReader::open(world, &lenient, LEVELS)).await?;
        let folder = match &reader.format {
            Format::Repository(it) => {
                return Self::of_snapshot(world, source, Arc::clone(it)).await;
            }
            Format::Legacy(folder, _) => Arc::clone(folder),
        };
        let mut file = TablesFile::open(&folder, reader.summary.number)?;
        let mut cursor = Cursor::default();
        while let Some(rows) = reader.next_rows(&mut cursor).await? {
            file.index(rows);
        }
        let repository = source.repository(world).await?;
        let chunks =
            ChunkSource { world: world.clone(), repository, snapshot: None, legacy: Some(folder) };
        Ok(Self { summary: reader.summary, tables: BackupTables::local(Box::new(file)), chunks })
    }

    async fn of_snapshot(
        world: &World,
        source: &Source,
        snapshot: Arc<Snapshot>,
    ) -> Result<Self, BackupError> {
        let summary = Summary::from(*snapshot.info());
        let mut tables = BackupTables::new(Arc::clone(&snapshot));
        if tables.query(level::active).await.is_ok_and(|level| level > LEVELS.newest) {
            return Err(BackupError::Newer { path: source.folder.clone() });
        }
        let repository = source.repository(world).await?;
        let chunks = ChunkSource {
            world: world.clone(),
            repository,
            snapshot: Some(snapshot),
            legacy: None,
        };
        Ok(Self { summary, tables, chunks })
    }
}

/// Passes the matches in all backups to `take`, from the newest backup to the oldest, until it
/// returns `false`. Returns the backups that could not be searched.
///
/// # Errors
/// If the pattern is invalid, or no backup can be searched.
pub fn find<'a>(
    world: &'a World,
    source: &'a Source,
    (pattern, tenant): (&'a str, Option<String>),
    take: &'a mut dyn FnMut(Vec<BackupMatch>) -> bool,
) -> LocalBoxFuture<'a, Result<Vec<SkippedBackup>, BackupError>> {
    Box::pin(async move {
        let pattern = Pattern::new(pattern).map_err(|it| RepositoryError::Cluster(it.into()))?;
        let search = Search { pattern, tenant, limit: limits::PAGE_MAX as usize };
        let (entries, mut skipped) = (source.list(world).await?, Vec::new());
        if entries.is_empty() {
            return Err(BackupError::None { path: source.folder.clone() });
        }
        for backup in entries.iter().rev().map(|entry| entry.number) {
            let source = Source { number: Some(backup), ..source.clone() };
            match Box::pin(find_in_backup(world, &source, &search, take)).await {
                Ok(true) => {}
                Ok(false) => break,
                Err(error) if skipped.len() + 1 == entries.len() => return Err(error),
                Err(error) => {
                    let reason = selection_error(&error).unwrap_or_else(|| error.to_string());
                    skipped.push(SkippedBackup { backup, reason });
                }
            }
        }
        Ok(skipped)
    })
}

/// Returns whether `take` wants more.
async fn find_in_backup(
    world: &World,
    source: &Source,
    search: &Search,
    take: &mut dyn FnMut(Vec<BackupMatch>) -> bool,
) -> Result<bool, BackupError> {
    let mut open = Box::pin(OpenBackup::open(world, source)).await?;
    let backup = (open.summary.number, Timestamp::from_millis(open.summary.at_ms));
    let mut from = None;
    loop {
        let (matches, next) = search.in_backup(&mut open.tables, backup, from).await?;
        let wants_more = take(matches);
        if !wants_more || next.is_none() {
            return Ok(wants_more);
        }
        from = next;
    }
}
