//! Keeps the scheduled backups readable with the current recovery key alone.

use api_ops::OpError;
use node_base::{Duration, feature};
use raft_meta::Reader;
use raft_meta::backup_target::StoredTarget;
use raft_meta::command::backup::RecordStoredKey;
use raft_meta::query::{self, backup};

use crate::error::Result;
use crate::repository::Repository;
use crate::service::Backups;
use crate::targets::Targets;

/// How long the replacement of a key waits for the target.
const STORE_TIMEOUT: Duration = Duration::from_secs(15);

impl Backups {
    /// Opens a target as a restore would: without the cluster's former keys.
    ///
    /// # Errors
    /// If the target or the key is unavailable.
    pub async fn open_with_recovery_key(&self, target: &StoredTarget) -> Result<Repository> {
        let keys = Box::pin(Targets::keys(&self.ops, Vec::new())).await?;
        Box::pin(Repository::open(self.targets.open(target).await?, keys)).await
    }

    /// Lets a recovery key that has just replaced another open the scheduled backups. If the target
    /// fails, the status reports an outdated key until the next backup has done this.
    pub async fn store_keys(&self) {
        let store = Box::pin(async {
            if let Some(schedule) = self.ops.read_linearizable(backup::schedule).await?
                && self.missing_claim(&schedule.target).await?.is_none()
            {
                return self.store_keys_in(&schedule.target).await;
            }
            Ok(())
        });
        let result = self.ops.world.within(STORE_TIMEOUT, store).await;
        if let Err(error) = result.unwrap_or_else(|_| Err(OpError::Unknown.into())) {
            tracing::warn!(%error, "the stored backups still need the previous recovery key");
        }
    }

    /// Checks and rewrites the key objects of a target that this cluster has claimed.
    pub(super) async fn store_keys_in(&self, target: &StoredTarget) -> Result<()> {
        let repository = Box::pin(self.targets.repository(target)).await?;
        Box::pin(repository.store_keys()).await?;
        let key = repository.newest_key()?.fingerprint;
        let is_new = move |tables: &dyn Reader| {
            let is_recorded = backup::target_state(tables)?.stored_key == Some(key);
            Ok(!is_recorded && query::level::active(tables)? >= feature::BACKUP_FINDINGS)
        };
        if self.ops.read_local(is_new).await? {
            self.ops.propose_as_node(RecordStoredKey { key }).await?;
        }
        Ok(())
    }
}
