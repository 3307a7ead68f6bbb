//! Restores a backup into empty data directories, which become the first node of a new cluster.
//!
//! The backup's metadata is verified before anything is written. A missing or corrupt chunk fails
//! the restore unless the operator accepts the loss; its row then stays, and reading it fails.
//!
//! A marker file identifies the backup being restored. While it exists no node starts on the
//! directory, and repeating the same restore resumes it. The node's Raft identity is written last.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use api_ops::keys::KeyError;
use chunkstore::{ChunkKey, NewChunk, PutError, Store};
use futures_util::future::BoxFuture;
use node_base::{Levels, NodeId, Sha256, Timestamp};
use node_world::{OpenMode, World};
use raft::RestoreTarget;
use raft_apply::restore::{
    NewCluster, adopt_root, bootstrap, drop_garbage, enable_encryption, stored,
};
use raft_meta::backup::{BackupChunk, cluster_of};
use raft_meta::table::chunk::ContentChecks;
use raft_meta::table::keys::RootKey;
use raft_meta::table::restore::Integration;
use raft_meta::{TableError, Writer, table};

use super::keys::{NewRoot, RestoredEncryption, choose_encryption, restore_keys};
use super::source::{BackupReader, Cursor, Source, Summary, chunk_batches};
use super::verify::DamageReport;
use super::{BackupError, credentials, disk};
use crate::{ProgressCallback, Settings, StartError, open_store};

pub(crate) const RESTORE_MARKER: &str = "restoring";
/// Rows are written in key order, so a larger cache or buffer would only cost memory.
const CACHE_BYTES: usize = 8 << 20;
const BUFFERED_ROWS_MAX: usize = 20_000;
const GARBAGE_ROWS_MAX: u32 = 5_000;

#[derive(Debug)]
pub struct RestoreReport {
    pub summary: Summary,
    pub damage: DamageReport,
    pub encryption: RestoredEncryption,
    pub paused: Vec<Integration>,
    /// Describes the credentials that must be entered again.
    pub missing_credentials: Vec<String>,
}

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
    OtherRestore { path: PathBuf },
    #[error(transparent)]
    Raft(#[from] raft::RestoreError),
    #[error("cannot write the metadata store")]
    Tables(#[from] TableError),
    #[error("cannot store chunk {hash}")]
    Put { hash: Sha256, source: PutError },
    #[error("the drives cannot be used")]
    Drives(#[source] Box<StartError>),
}

/// Restores a backup as node `node`. `levels` are the feature levels (format versions) that this
/// binary supports. `progress` receives the restored and the total number of chunks.
///
/// # Errors
/// If the backup is damaged, or the directories are not empty or cannot be written.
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
    let first_dir = settings.data_dirs.first().ok_or(RestoreError::NoFolder)?;
    let cluster = claim_directories(world, settings, identity).await?;
    let raft = raft::Settings { tables_cache_bytes: CACHE_BYTES, ..settings.raft.clone() };
    let target = match RestoreTarget::begin(world, first_dir.join("raft"), &raft).await {
        // An earlier attempt finished everything except removing the marker.
        Err(raft::RestoreError::Taken { .. }) => {
            remove_marker(world, first_dir).await?;
            let summary = Summary { missing_chunks: backup.absent_chunks, ..backup.summary };
            // The store is not open, so this lists only what every restore pauses.
            let paused = Integration::paused_by_restore(levels.oldest, false);
            let (damage, missing_credentials) = (DamageReport::default(), Vec::new());
            return Ok(RestoreReport { summary, damage, encryption, paused, missing_credentials });
        }
        target => target?,
    };
    Box::pin(copy_rows(&backup, &target)).await?;
    Box::pin(adopt_keys(world, source, &target, (encryption, root.as_ref()))).await?;
    let missing_credentials = target.read(credentials::missing).await?;
    let keys = match root {
        Some(root) => Some(restore_keys(&target, root, cluster).await?),
        None => None,
    };
    let secret = target.read(cluster_of).await?.cursor_key;
    let store = open_store(world, settings, node, cluster, &secret)
        .await
        .map_err(|error| RestoreError::Drives(Box::new(error)))?;
    if let Some(keys) = &keys {
        store.set_keys(Arc::downgrade(keys));
    }
    Box::pin(copy_chunks(&mut backup, &target, &store, progress)).await?;
    store.close().await;
    drop(store);
    let damage = Box::pin(backup.find_damaged_files()).await?;
    let backup_at = Timestamp::from_millis(backup.summary.at_ms);
    let origin = NewCluster { cluster, at: world.wall(), backup_at };
    while target.change(|tables| drop_garbage(tables, GARBAGE_ROWS_MAX)).await? {
        target.flush().await?;
    }
    target.change(move |tables| bootstrap(tables, origin)).await?;
    if backup.summary.missing_chunks > 0 {
        // The cluster must not report itself healthy before it has recorded these losses.
        target.change(|tables| table::put::<ContentChecks>(tables, &(), &0)).await?;
    }
    let paused = target.read(raft_meta::query::restore::paused).await?;
    target.finish(node, address, backup.commands).await?;
    remove_marker(world, first_dir).await?;
    Ok(RestoreReport { summary: backup.summary, damage, encryption, paused, missing_credentials })
}

/// Makes the recovery key the root key of the restored metadata.
async fn adopt_keys(
    world: &World,
    source: &Source,
    target: &RestoreTarget,
    (encryption, root): (RestoredEncryption, Option<&NewRoot>),
) -> Result<(), RestoreError> {
    if let (RestoredEncryption::Continued, Some((key, wrapped))) = (encryption, root.cloned()) {
        let row = RootKey { fingerprint: key.fingerprint(), wrapped, created_at: world.wall() };
        target.change(move |tables| enable_encryption(tables, &row)).await?;
    }
    if let Some(key) = &source.recovery_key {
        let fingerprint = key.fingerprint();
        target.change(move |tables| adopt_root(tables, fingerprint)).await?;
    }
    match root {
        Some((key, _)) => credentials::adopt(world, source, target, key).await,
        None => Ok(()),
    }
}

async fn remove_marker(world: &World, first_dir: &Path) -> Result<(), BackupError> {
    let (inner, first_dir) = (world.clone(), first_dir.to_owned());
    let remove = move || {
        let path = first_dir.join(RESTORE_MARKER);
        inner.disk().remove(&path).map_err(disk("remove", &path))?;
        inner.disk().sync_folder(&first_dir).map_err(disk("sync", &first_dir))
    };
    world.blocking(remove).await
}

/// Checks that the directories are empty or hold an unfinished restore of the same backup, and
/// writes the marker. Returns the new cluster's id.
async fn claim_directories(
    world: &World,
    settings: &Settings,
    from: String,
) -> Result<u128, RestoreError> {
    let (inner, folders) = (world.clone(), settings.data_dirs.clone());
    let fresh = world.random().max(1);
    let claim = move || {
        let drive = inner.disk();
        let first_dir = folders.first().ok_or(RestoreError::NoFolder)?;
        for folder in &folders {
            crate::make_folder(drive, folder).map_err(disk("make", folder))?;
        }
        let path = first_dir.join(RESTORE_MARKER);
        if let Some((known, cluster)) = read_marker(&inner, &path)? {
            return if known == from {
                Ok(cluster)
            } else {
                Err(RestoreError::OtherRestore { path: first_dir.clone() })
            };
        }
        for folder in &folders {
            let entries = crate::entries(drive, folder).map_err(disk("list", folder))?;
            if entries.iter().any(|entry| entry.name != RESTORE_MARKER) {
                return Err(RestoreError::NotEmpty { path: folder.clone() });
            }
        }
        let text = format!("{from}\n{fresh:032x}\n");
        let file = drive.open(&path, OpenMode::Create).map_err(disk("make", &path))?;
        file.set_len(0).map_err(disk("write", &path))?;
        file.write_at(text.as_bytes(), 0).map_err(disk("write", &path))?;
        file.sync_data().map_err(disk("write", &path))?;
        drive.sync_folder(first_dir).map_err(disk("sync", first_dir))?;
        Ok(fresh)
    };
    world.blocking(claim).await
}

/// Returns the backup's identity and the new cluster's id.
///
/// A torn marker counts as absent, because nothing is written before the marker is durable.
fn read_marker(world: &World, path: &Path) -> Result<Option<(String, u128)>, BackupError> {
    let file = match world.disk().open(path, OpenMode::Read) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(None),
        file => file.map_err(disk("open", path))?,
    };
    let mut bytes = vec![0; file.len().map_err(disk("read", path))?.min(400) as usize];
    file.read_at(&mut bytes, 0).map_err(disk("read", path))?;
    let text = String::from_utf8_lossy(&bytes).into_owned();
    let mut lines = text.lines();
    let (from, cluster) = (lines.next().unwrap_or_default(), lines.next().unwrap_or_default());
    let cluster = u128::from_str_radix(cluster, 16).ok();
    Ok(cluster.filter(|_| text.ends_with('\n')).map(|cluster| (from.to_owned(), cluster)))
}

async fn copy_rows(backup: &BackupReader, target: &RestoreTarget) -> Result<(), RestoreError> {
    let (mut cursor, mut buffered) = (Cursor::default(), 0);
    while let Some(rows) = backup.next_rows(&mut cursor).await? {
        buffered += rows.len();
        target.put(rows).await?;
        if buffered >= BUFFERED_ROWS_MAX {
            target.flush().await?;
            buffered = 0;
        }
    }
    Ok(())
}

async fn copy_chunks(
    backup: &mut BackupReader,
    target: &RestoreTarget,
    store: &Store,
    mut progress: ProgressCallback<'_>,
) -> Result<(), RestoreError> {
    let (mut cursor, mut done, mut buffered) = (backup.first_chunk(), 0, 0);
    while let Some(rows) = backup.next_rows(&mut cursor).await? {
        for part in chunk_batches(&rows).map_err(BackupError::from)? {
            Box::pin(store_chunks(backup, target, store, &part)).await?;
            done += part.len() as u64;
            buffered += part.len();
            progress(done, backup.chunk_rows);
        }
        if buffered >= BUFFERED_ROWS_MAX {
            target.flush().await?;
            buffered = 0;
        }
    }
    Ok(())
}

/// Stores the chunks that are not there yet, and records how each is stored.
async fn store_chunks(
    backup: &mut BackupReader,
    target: &RestoreTarget,
    store: &Store,
    part: &[BackupChunk],
) -> Result<(), RestoreError> {
    let (mut rows, mut absent) = (Vec::new(), Vec::new());
    let key =
        |it: &BackupChunk| ChunkKey { tenant: it.tenant, hash: it.hash, generation: it.generation };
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
        let BackupChunk { tenant, hash, generation, .. } = chunk;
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
    Ok(target.change(record).await?)
}
