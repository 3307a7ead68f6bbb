//! Filling an empty data directory from a backup: the first node of a new cluster.
//!
//! The backup is looked at first, as far as that goes without reading every chunk: nothing is
//! written from one that is not whole, unless it is accepted that chunks are missing. Their rows
//! stay as they were: who wants such a chunk is told that it cannot be read.
//!
//! A note in the data directory says from what it is being filled; while it is there no node starts
//! on it, and a restore that was cut off goes on where the same is asked for again. The folder of
//! the agreement is made a node's at the very end.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use api_ops::keys::KeyError;
use chunkstore::{ChunkKey, NewChunk, PutError, Store};
use futures_util::future::BoxFuture;
use node_base::{Levels, NodeId, Sha256, Timestamp};
use node_world::{OpenMode, World};
use raft::Restoring;
use raft_apply::restore::{Founding, adopt_root, enable_encryption, refound, stored};
use raft_meta::backup::{Needed, cluster_of};
use raft_meta::table::chunk::ContentChecks;
use raft_meta::table::keys::RootKey;
use raft_meta::table::restore::Integration;
use raft_meta::{TableError, Writer, table};

use super::keys::{RestoredEncryption, choose_encryption, restore_keys};
use super::source::{BackupReader, Cursor, Source, Summary, chunk_parts};
use super::verify::DamageReport;
use super::{BackupError, disk};
use crate::{ProgressCallback, Settings, StartError, open_store};

/// The note in a data directory that is being filled.
pub(crate) const NOTE: &str = "restoring";
/// Rows are written in key order, so a larger cache or buffer would only cost memory.
const CACHE_BYTES: usize = 8 << 20;
const BUFFERED_ROWS_MAX: usize = 20_000;

/// The result of a restore.
#[derive(Debug)]
pub struct RestoreReport {
    pub summary: Summary,
    pub damage: DamageReport,
    pub encryption: RestoredEncryption,
    pub paused: Vec<Integration>,
}

/// Why a backup is not restored.
#[derive(Debug, thiserror::Error)]
pub enum RestoreError {
    #[error(transparent)]
    Backup(#[from] BackupError),
    #[error("no data directory is set")]
    NoFolder,
    #[error("this is the archive of a tenant; use `scaidrived tenant import`")]
    TenantArchive,
    #[error("the cluster was encrypted; give its recovery key with --recovery-key-file")]
    NoKey,
    #[error("the cluster was encrypted, so the new one needs a key provider")]
    Provider(#[from] KeyError),
    #[error("{} is not empty", path.display())]
    NotEmpty { path: PathBuf },
    #[error(
        "{} contains an unfinished restore of another backup or with another key; choose an empty \
         directory",
        path.display()
    )]
    Other { path: PathBuf },
    #[error(transparent)]
    Raft(#[from] raft::RestoreError),
    #[error("cannot write the metadata store")]
    Tables(#[from] TableError),
    #[error("cannot store chunk {hash}")]
    Put { hash: Sha256, source: PutError },
    #[error("the drives cannot be used")]
    Drives(#[source] Box<StartError>),
}

/// Restores a backup into the empty data directories of `settings`. They become the node of this
/// number, reached by others at that address. `levels` are those that this version knows.
/// `progress` is told chunks done and all of them, now and then.
///
/// # Errors
/// When the backup is damaged, or the directories cannot be filled.
pub fn restore<'a>(
    world: &'a World,
    settings: &'a Settings,
    source: &'a Source,
    (node, address): (NodeId, &'a str),
    levels: Levels,
    progress: ProgressCallback<'a>,
) -> BoxFuture<'a, Result<RestoreReport, RestoreError>> {
    Box::pin(fill_directories(world, settings, source, (node, address), levels, progress))
}

async fn fill_directories(
    world: &World,
    settings: &Settings,
    source: &Source,
    (node, address): (NodeId, &str),
    levels: Levels,
    progress: ProgressCallback<'_>,
) -> Result<RestoreReport, RestoreError> {
    let mut backup = Box::pin(BackupReader::open(world, source, levels)).await?;
    if backup.is_tenant_archive {
        return Err(RestoreError::TenantArchive);
    }
    let (encryption, root) = Box::pin(choose_encryption(world, settings, source, &backup)).await?;
    let mut identity = backup.identity.clone();
    identity.extend(root.as_ref().map(|(key, _)| key.fingerprint().to_string()));
    let home = settings.data_dirs.first().ok_or(RestoreError::NoFolder)?;
    let cluster = take_folders(world, settings, identity).await?;
    let raft = raft::Settings { tables_cache_bytes: CACHE_BYTES, ..settings.raft.clone() };
    let restoring = match Restoring::begin(world, home.join("raft"), &raft).await {
        // It was cut off at its very end: all is there.
        Err(raft::RestoreError::Taken { .. }) => {
            remove_note(world, home).await?;
            let summary = Summary { missing_chunks: backup.absent_chunks, ..backup.summary };
            let (damage, paused) = (DamageReport::default(), Integration::paused_by_restore(false));
            return Ok(RestoreReport { summary, damage, encryption, paused });
        }
        restoring => restoring?,
    };
    Box::pin(copy_rows(&backup, &restoring)).await?;
    if let (RestoredEncryption::Continued, Some((key, wrapped))) = (encryption, root.clone()) {
        let row = RootKey { fingerprint: key.fingerprint(), wrapped, created_at: world.wall() };
        restoring.change(move |tables| enable_encryption(tables, &row)).await?;
    }
    if let Some(key) = &source.recovery_key {
        let fingerprint = key.fingerprint();
        restoring.change(move |tables| adopt_root(tables, fingerprint)).await?;
    }
    let keys = match root {
        Some(root) => Some(restore_keys(&restoring, root, cluster).await?),
        None => None,
    };
    let secret = restoring.read(cluster_of).await?.cursor_key;
    let store = open_store(world, settings, node, cluster, &secret)
        .await
        .map_err(|error| RestoreError::Drives(Box::new(error)))?;
    if let Some(keys) = &keys {
        store.set_keys(Arc::downgrade(keys));
    }
    Box::pin(copy_chunks(&mut backup, &restoring, &store, progress)).await?;
    store.close().await;
    drop(store);
    let damage = Box::pin(backup.find_damaged_files()).await?;
    let backup_at = Timestamp::from_millis(backup.summary.at_ms);
    let founding = Founding { cluster, at: world.wall(), backup_at };
    restoring.change(move |tables| refound(tables, founding)).await?;
    if backup.summary.missing_chunks > 0 {
        // The cluster must not report itself healthy before it has recorded these losses.
        restoring.change(|tables| table::put::<ContentChecks>(tables, &(), &0)).await?;
    }
    let paused = restoring.read(raft_meta::query::restore::paused).await?;
    restoring.finish(node, address, backup.commands).await?;
    remove_note(world, home).await?;
    Ok(RestoreReport { summary: backup.summary, damage, encryption, paused })
}

/// From here on the data directory is a node's.
async fn remove_note(world: &World, home: &Path) -> Result<(), BackupError> {
    let (inner, home) = (world.clone(), home.to_owned());
    let remove = move || {
        let path = home.join(NOTE);
        inner.disk().remove(&path).map_err(disk("remove", &path))?;
        inner.disk().sync_folder(&home).map_err(disk("sync", &home))
    };
    world.blocking(remove).await
}

/// Makes sure that the folders are empty, or were being filled from the same backup; answers the
/// identity of the cluster to be.
async fn take_folders(
    world: &World,
    settings: &Settings,
    from: String,
) -> Result<u128, RestoreError> {
    let (inner, folders) = (world.clone(), settings.data_dirs.clone());
    let fresh = world.random().max(1);
    let take = move || {
        let on = inner.disk();
        let home = folders.first().ok_or(RestoreError::NoFolder)?;
        for folder in &folders {
            crate::make_folder(on, folder).map_err(disk("make", folder))?;
        }
        let path = home.join(NOTE);
        if let Some((known, cluster)) = read_note(&inner, &path)? {
            return if known == from {
                Ok(cluster)
            } else {
                Err(RestoreError::Other { path: home.clone() })
            };
        }
        for folder in &folders {
            let entries = crate::entries(on, folder).map_err(disk("list", folder))?;
            if entries.iter().any(|entry| entry.name != NOTE) {
                return Err(RestoreError::NotEmpty { path: folder.clone() });
            }
        }
        let text = format!("{from}\n{fresh:032x}\n");
        let file = on.open(&path, OpenMode::Create).map_err(disk("make", &path))?;
        file.set_len(0).map_err(disk("write", &path))?;
        file.write_at(text.as_bytes(), 0).map_err(disk("write", &path))?;
        file.sync_data().map_err(disk("write", &path))?;
        on.sync_folder(home).map_err(disk("sync", home))?;
        Ok(fresh)
    };
    world.blocking(take).await
}

/// What the note says, where it is whole: torn, nothing was written after it.
fn read_note(world: &World, path: &Path) -> Result<Option<(String, u128)>, BackupError> {
    let file = match world.disk().open(path, OpenMode::Read) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(None),
        file => file.map_err(disk("open", path))?,
    };
    let mut bytes = vec![0; file.len().map_err(disk("read", path))?.min(200) as usize];
    file.read_at(&mut bytes, 0).map_err(disk("read", path))?;
    let text = String::from_utf8_lossy(&bytes).into_owned();
    let mut lines = text.lines();
    let (from, cluster) = (lines.next().unwrap_or_default(), lines.next().unwrap_or_default());
    let cluster = u128::from_str_radix(cluster, 16).ok();
    Ok(cluster.filter(|_| text.ends_with('\n')).map(|cluster| (from.to_owned(), cluster)))
}

async fn copy_rows(backup: &BackupReader, restoring: &Restoring) -> Result<(), RestoreError> {
    let (mut cursor, mut buffered) = (Cursor::default(), 0);
    while let Some(rows) = backup.next_rows(&mut cursor).await? {
        buffered += rows.len();
        restoring.put(rows).await?;
        if buffered >= BUFFERED_ROWS_MAX {
            restoring.flush().await?;
            buffered = 0;
        }
    }
    Ok(())
}

async fn copy_chunks(
    backup: &mut BackupReader,
    restoring: &Restoring,
    store: &Store,
    mut progress: ProgressCallback<'_>,
) -> Result<(), RestoreError> {
    let (mut cursor, mut done, mut buffered) = (backup.first_chunk(), 0, 0);
    while let Some(rows) = backup.next_rows(&mut cursor).await? {
        for part in chunk_parts(&rows).map_err(BackupError::from)? {
            Box::pin(fill(backup, restoring, store, &part)).await?;
            done += part.len() as u64;
            buffered += part.len();
            progress(done, backup.chunk_rows);
        }
        if buffered >= BUFFERED_ROWS_MAX {
            restoring.flush().await?;
            buffered = 0;
        }
    }
    Ok(())
}

/// Stores the chunks that are not there yet, and records how each is stored.
async fn fill(
    backup: &mut BackupReader,
    restoring: &Restoring,
    store: &Store,
    part: &[Needed],
) -> Result<(), RestoreError> {
    let (mut rows, mut absent) = (Vec::new(), Vec::new());
    let key =
        |it: &Needed| ChunkKey { tenant: it.tenant, hash: it.hash, generation: it.generation };
    let shapes = store.complete_shapes(part.iter().map(key).collect()).await;
    for (chunk, shape) in part.iter().zip(shapes) {
        match shape {
            Some(shape) => {
                let size = u32::try_from(shape.shards() * shape.shard_len()).unwrap_or(u32::MAX);
                rows.push((*chunk, shape.profile, size));
            }
            None => absent.push(*chunk),
        }
    }
    let (mut taken, mut chunks) = (Vec::new(), Vec::new());
    for (chunk, plain) in backup.read_chunks(absent).await? {
        let Needed { tenant, hash, generation, .. } = chunk;
        chunks.push(NewChunk { tenant, generation, payload: plain.into(), expected: Some(hash) });
        taken.push(chunk);
    }
    for (chunk, result) in taken.into_iter().zip(store.put_many(chunks).await) {
        let stored = result.map_err(|source| RestoreError::Put { hash: chunk.hash, source })?;
        rows.push((chunk, stored.profile, u32::try_from(stored.stored_size).unwrap_or(u32::MAX)));
    }
    let record = move |tables: &mut dyn Writer| {
        rows.iter().try_for_each(|(chunk, profile, size)| stored(tables, chunk, *profile, *size))
    };
    Ok(restoring.change(record).await?)
}
