//! Keeps the backups readable with the current recovery key alone.

use api_ops::OpError;
use node_base::Duration;
use raft_meta::backup_target::StoredTarget;
use raft_meta::command::backup::RecordStoredKey;
use raft_meta::query::backup;

use super::attempt::Attempt;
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

    /// Checks and rewrites the key objects in the target of the schedule, and records their key.
    async fn store_keys_in(&self, target: &StoredTarget) -> Result<()> {
        let repository = Box::pin(self.targets.repository(target)).await?;
        Box::pin(repository.store_keys()).await?;
        let key = repository.newest_key()?.fingerprint;
        if self.ops.read_local(backup::target_state).await?.stored_key != Some(key) {
            self.ops.propose_as_node(RecordStoredKey { key }).await?;
        }
        Ok(())
    }
}

impl Attempt<'_> {
    /// Checks and rewrites the key objects in the run's target.
    pub(super) async fn store_keys(&self) -> Result<()> {
        let (backups, target) = (self.backups, &self.schedule.target);
        if self.is_scheduled() {
            return Box::pin(backups.store_keys_in(target)).await;
        }
        let repository = Box::pin(backups.targets.repository(target)).await?;
        Box::pin(repository.store_keys()).await
    }
}
