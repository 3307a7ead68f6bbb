//! Encrypted backups for the command line. They may follow unencrypted ones in a directory.

use std::collections::BTreeMap;
use std::future::ready;
use std::path::Path;
use std::sync::Arc;

use api_backup::{
    Owner, Repository, RepositoryKey, Retention, SnapshotWriter, Target, Verification,
};
use chunkstore::{DataKey, KeyError, KeySource};
use node_base::TenantId;
use node_base::crypto::SecretKey;
use node_world::{BoxFuture, World};
use raft::Restoring;
use raft_meta::table::keys::WrappedRoot;
use raft_meta::{TableError, Writer};

use super::{BackupError, Folder, Report};

/// An encrypted backup in progress.
pub struct EncryptedBackup {
    pub writer: SnapshotWriter,
    repository: Repository,
    unencrypted: Option<Folder>,
}

impl EncryptedBackup {
    /// Begins a backup with the first of the keys. It blocks.
    ///
    /// # Errors
    /// If the directory holds anything but this cluster's backups, or cannot be written.
    pub async fn begin(
        world: &World,
        path: &Path,
        cluster: u128,
        keys: Vec<RepositoryKey>,
    ) -> Result<Self, BackupError> {
        let (target, owner) = (Target::directory(world, path), Owner { cluster, tenant: None });
        let unencrypted = Folder::open_if_present(world, path)?;
        if let Some(folder) = &unencrypted {
            if folder.backups.iter().any(|backup| backup.cluster != cluster) {
                return Err(BackupError::OtherCluster { path: path.to_owned() });
            }
            Repository::adopt(&target, owner).await?;
        }
        let repository = Repository::open(target, keys).await?;
        let writer = repository.begin(owner, Verification::Rolling).await?;
        Ok(Self { writer, repository, unencrypted })
    }

    /// Commits the backup, and removes all but the newest `keep` of both formats. It blocks.
    ///
    /// # Errors
    /// If the directory cannot be written.
    pub async fn finish(self, keep: u32) -> Result<Report, BackupError> {
        let last_number = self.unencrypted.as_ref().and_then(Folder::newest).unwrap_or(0);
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
            unencrypted_kept: 0,
        };
        if let Some(mut folder) = self.unencrypted {
            // They may hold the only copy of a lost chunk.
            if info.lost_chunks == 0 {
                report.removed +=
                    folder.prune((keep as usize).saturating_sub(pruned.kept.len()))?;
            }
            report.unencrypted_kept = (folder.backups.len() + folder.unread.len()) as u64;
            report.kept += report.unencrypted_kept;
        }
        Ok(report)
    }
}

/// The key with which a restore writes each tenant's chunks.
struct RestoredKeys(BTreeMap<TenantId, (u32, SecretKey)>);

/// Wraps the root key of the restored tables with the new provider.
pub(super) async fn restore_keys(
    restoring: &Restoring,
    (root, wrapped): (SecretKey, WrappedRoot),
    cluster: u128,
) -> Result<Arc<dyn KeySource>, TableError> {
    // The same in every attempt, because a resumed restore keeps the chunks that it finds.
    let seed = root.derive("restore", &cluster.to_be_bytes());
    let failed = |error| TableError::Engine(Box::new(error));
    let recovery_key = root.clone();
    let rewrap = move |tables: &mut dyn Writer| {
        raft_meta::keys::restore(tables, &recovery_key, wrapped.clone(), &seed).map_err(failed)?;
        Ok(())
    };
    restoring.change(rewrap).await?;
    let all =
        restoring.read(move |tables| raft_meta::keys::tenant_keys(tables, &root).map_err(failed));
    let mut newest = BTreeMap::new();
    for ((tenant, version), key) in all.await? {
        newest.insert(tenant, (version, key));
    }
    Ok(Arc::new(RestoredKeys(newest)))
}

fn no_key(tenant: TenantId) -> KeyError {
    KeyError::Unavailable(format!("the backup has no key for tenant {tenant}"))
}

impl KeySource for RestoredKeys {
    fn write_key(&self, tenant: TenantId, _: u64) -> BoxFuture<Result<Option<DataKey>, KeyError>> {
        let key = self.0.get(&tenant).cloned().ok_or_else(|| no_key(tenant));
        Box::pin(ready(key.map(|(version, key)| Some(DataKey { version, key }))))
    }

    fn read_key(&self, tenant: TenantId, version: u32) -> BoxFuture<Result<SecretKey, KeyError>> {
        Box::pin(ready(self.cached_key(tenant, version).ok_or_else(|| no_key(tenant))))
    }

    fn cached_key(&self, tenant: TenantId, version: u32) -> Option<SecretKey> {
        self.0.get(&tenant).filter(|(newest, _)| *newest == version).map(|(_, key)| key.clone())
    }
}
