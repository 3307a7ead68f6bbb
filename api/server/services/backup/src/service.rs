//! The handle through which routes and jobs reach backups.

use std::iter::successors;
use std::path::{Path, PathBuf};

use api_egress::EgressPolicy;
use api_ops::secrets::Secrets;
use api_ops::{Authority, OpError, Ops};
use api_types::v1::backup_target::BackupTarget;
use node_base::Duration;
use node_world::Disk;
use raft_meta::backup_target::StoredTarget;
use raft_meta::outcome::Invalid;
use raft_meta::table::backup::BackupSchedule;
use raft_meta::{Refusal, query};

use crate::error::RepositoryError;
use crate::repository::Repository;
use crate::targets::Targets;

/// How many directories above a target are checked for a node's data.
const DEPTH_MAX: usize = 16;
/// How long garbage collection waits for a copy whose node has stopped.
const PIN_SECONDS: u32 = 180;
const PIN_RENEWAL: Duration = Duration::from_secs(30);

/// The backups of a cluster. Cheap to clone.
#[derive(Clone)]
pub struct Backups {
    pub ops: Ops,
    pub targets: Targets,
}

impl Backups {
    pub fn new(ops: Ops, secrets: Secrets, egress: EgressPolicy) -> Self {
        Self { targets: Targets::new(ops.world.clone(), ops.clone(), secrets, egress), ops }
    }

    /// # Errors
    /// If the caller is no super administrator.
    pub async fn authorize(&self, authority: Authority<'_>) -> Result<(), OpError> {
        let call = match authority {
            Authority::User(call) => call,
            Authority::Operator => return Ok(()),
        };
        let check = self.ops.query(call, |tables, viewer| {
            query::people::require_partner_admin(tables, viewer, None)??;
            Ok(())
        });
        check.await
    }

    /// Validates a target and encrypts its secret.
    ///
    /// # Errors
    /// If the target is invalid or inside a data directory.
    pub async fn seal_target(
        &self,
        target: &BackupTarget,
        previous: Option<&StoredTarget>,
    ) -> Result<StoredTarget, RepositoryError> {
        let target = self.targets.seal(target, previous).await?;
        if self.is_directory_that(&target, is_in_data_directory).await {
            let reason = "is inside a data directory; choose a directory on other storage";
            return Err(invalid("location", reason).into());
        }
        Ok(target)
    }

    pub(crate) async fn is_directory_that(
        &self,
        target: &StoredTarget,
        test: fn(&dyn Disk, &Path) -> bool,
    ) -> bool {
        let (world, path) = (self.ops.world.clone(), PathBuf::from(&target.location));
        target.s3.is_none() && self.ops.world.blocking(move || test(world.disk(), &path)).await
    }

    /// # Errors
    /// If no backups are scheduled.
    pub async fn schedule(&self) -> Result<BackupSchedule, OpError> {
        let schedule = self.ops.read_linearizable(query::backup::schedule).await?;
        schedule.ok_or_else(|| invalid("schedule", "no backups are scheduled"))
    }

    /// Opens the target of the schedule with the cluster's keys.
    ///
    /// # Errors
    /// If no backups are scheduled, or the target or the keys are unavailable.
    pub async fn repository(&self) -> Result<Repository, RepositoryError> {
        self.targets.repository(&self.schedule().await?.target).await
    }

    /// Runs `copy` while garbage collection deletes no chunk.
    pub(crate) async fn pinned<T>(
        &self,
        copy: impl Future<Output = Result<T, RepositoryError>>,
    ) -> Result<T, RepositoryError> {
        let ops = &self.ops;
        let pin = ops.backup().pin(None, PIN_SECONDS).await?;
        let renew = async {
            loop {
                ops.world.sleep(PIN_RENEWAL).await;
                if let Err(error @ OpError::Refused(_)) =
                    ops.backup().pin(Some(pin), PIN_SECONDS).await
                {
                    return error;
                }
            }
        };
        let copied = tokio::select! {
            biased;
            copied = copy => copied,
            error = renew => Err(error.into()),
        };
        if matches!(copied, Err(RepositoryError::Source(_))) {
            // If the pin has expired, that is the cause of a deleted chunk.
            ops.backup().pin(Some(pin), PIN_SECONDS).await?;
        }
        // The pin also ends by itself.
        let _ = ops.backup().pin(Some(pin), 0).await;
        copied
    }
}

pub(crate) fn invalid(field: &str, reason: impl Into<String>) -> OpError {
    Refusal::invalid(field, Invalid::Rule(reason.into())).into()
}

/// Climbs with `..`, which finds a data directory behind a symbolic link too.
fn is_in_data_directory(disk: &dyn Disk, path: &Path) -> bool {
    let existing = path.ancestors().find(|path| disk.list(path).is_ok()).map(Path::to_owned);
    successors(existing, |path| Some(path.join("..")))
        .take(DEPTH_MAX)
        .any(|path| disk.list(&path.join("chunks/packs")).is_ok())
}
