//! Finds out, without a run, whether the schedule that a restore brought back can work.

use api_ops::OpError;
use node_base::Duration;
use raft_meta::query;

use crate::error::RepositoryError;
use crate::repository::Repository;
use crate::service::Backups;

/// A request waits for the result, and a bucket's own retries take minutes.
const TIMEOUT: Duration = Duration::from_secs(10);

impl Backups {
    /// Returns why the next scheduled backup would fail, with the next step.
    ///
    /// # Errors
    /// If the metadata cannot be read.
    pub async fn check_schedule(&self) -> Result<Option<String>, OpError> {
        let Some(schedule) = self.ops.read_local(query::backup::schedule).await? else {
            return Ok(None);
        };
        let is_claimed = Box::pin(async {
            let target = self.targets.open(&schedule.target).await?;
            Repository::is_claimed(&target, self.targets.owner(None).await?).await
        });
        let location = &schedule.target.location;
        let reason = match self.ops.world.within(TIMEOUT, is_claimed).await {
            Ok(Ok(true)) => return Ok(None),
            Ok(Ok(false)) => format!("{location} is missing or not set up for this cluster"),
            Ok(Err(RepositoryError::OtherOwner { .. })) => {
                format!("{location} belongs to the cluster that was backed up")
            }
            Ok(Err(error)) => error.to_string(),
            Err(_) => format!("{location} does not respond"),
        };
        let has_key = self.ops.read_local(query::keys::root).await?.is_some();
        let key_flag = if has_key { "" } else { " --recovery-key-file FILE" };
        Ok(Some(format!(
            "scheduled backups will fail: {reason}. Choose a new location with `scaidrived backup \
             schedule --to LOCATION{key_flag}`"
        )))
    }
}
