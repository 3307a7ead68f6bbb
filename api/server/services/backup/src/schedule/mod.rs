//! Backups of the cluster: saving the schedule, the job that runs it, and a run without one.
//!
//! Only saving a new location claims it. A run refuses a location without that claim, so it never
//! starts a second series on another node's local disk or below an empty mount point.

mod attempt;
mod manual;
mod pruning;
mod recovery_key;
mod verification;
mod worker;

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::PathBuf;

use api_ops::{Authority, Call, OpError};
use api_types::v1::backup_target::BackupTarget;
use node_base::Timestamp;
use node_base::crypto::{KeyFingerprint, SecretKey};
use raft_meta::backup_target::StoredTarget;
use raft_meta::command::backup::SetScheduleWithPeriod;
use raft_meta::query::{self, backup, restore};
use raft_meta::table::backup::{
    BackupDamage, BackupPolicy, BackupRecord, BackupRun, BackupSchedule, TargetState,
};
use raft_meta::{Reader, TableError};

use crate::error::RepositoryError;
use crate::repository::{Repository, SnapshotEntry};
use crate::service::{Backups, invalid};

pub use manual::{ManualBackup, ManualReport};
pub(crate) use worker::BackupWorker;

/// The schedule and its runs at one log index.
pub struct ScheduleStatus {
    pub schedule: Option<BackupSchedule>,
    pub next_run_at: Option<Timestamp>,
    pub last_backup_at: Option<Timestamp>,
    pub recovery_key: Option<KeyFingerprint>,
    pub target_state: TargetState,
    pub health: backup::BackupHealth,
    /// Newest first.
    pub runs: Vec<BackupRun>,
}

fn read_status(tables: &dyn Reader) -> Result<ScheduleStatus, TableError> {
    Ok(ScheduleStatus {
        schedule: backup::schedule(tables)?,
        next_run_at: backup::next_run_at(tables)?,
        last_backup_at: restore::last_backup(tables)?,
        recovery_key: query::keys::root(tables)?.map(|(_, root)| root.fingerprint),
        target_state: backup::target_state(tables)?,
        health: backup::health(tables)?,
        runs: backup::runs(tables)?,
    })
}

fn disappearance(target: &StoredTarget) -> BackupDamage {
    BackupDamage { chunks: 0, reason: format!("it has disappeared from {}", target.location) }
}

/// Returns `given` if the cluster, whose recovery key is `root`, has none yet.
fn key_to_adopt(
    root: Option<KeyFingerprint>,
    given: Option<SecretKey>,
) -> Result<Option<SecretKey>, OpError> {
    match (root, given) {
        (None, None) => {
            let reason = "is required: backups are encrypted, and this cluster has no key yet";
            Err(invalid("recovery_key", reason))
        }
        (None, given) => Ok(given),
        (Some(root), Some(key)) if key.fingerprint() != root => {
            let reason = format!("the cluster already has the key {root}; omit this one");
            Err(invalid("recovery_key", reason))
        }
        (Some(_), _) => Ok(None),
    }
}

impl Backups {
    /// # Errors
    /// If the caller is no super administrator.
    pub async fn status(&self, authority: Authority<'_>) -> Result<ScheduleStatus, OpError> {
        self.authorize(authority).await?;
        self.ops.read_linearizable(read_status).await
    }

    /// Creates the directory of a new location. A missing parent, or a current location that has
    /// vanished, suggests that the storage is not mounted, so neither is created.
    ///
    /// # Errors
    /// If the caller is no super administrator, the target is invalid, or the creation fails.
    pub async fn create_directory(
        &self,
        authority: Authority<'_>,
        target: &BackupTarget,
    ) -> Result<(), OpError> {
        let old = self.status(authority).await?.schedule;
        let target = self.seal_target(target, old.as_ref().map(|old| &old.target)).await?;
        if target.s3.is_some() || old.is_some_and(|old| old.is_at(&target)) {
            return Ok(());
        }
        let (world, path) = (self.ops.world.clone(), PathBuf::from(&target.location));
        let create = move || match world.disk().list(path.parent().unwrap_or(&path)) {
            Err(error) if error.kind() == ErrorKind::NotFound => Err(error),
            _ => world.disk().create_folder(&path),
        };
        self.ops.world.blocking(create).await.map_err(|error| {
            let (path, node) = (&target.location, self.ops.node);
            let reason = format!(
                "node {node} cannot create {path}: {error}. Choose a path in an existing directory \
                 that the node may write to, or a bucket"
            );
            invalid("location", reason)
        })
    }

    /// Tests the target and saves the schedule. A cluster without a root key adopts `recovery_key`.
    ///
    /// # Errors
    /// If the caller is no super administrator, a value is invalid, or the target fails the test.
    pub async fn set_schedule(
        &self,
        authority: Authority<'_>,
        target: &BackupTarget,
        policy: BackupPolicy,
        verification_days: Option<u32>,
        recovery_key: Option<SecretKey>,
    ) -> Result<(), OpError> {
        let ScheduleStatus { schedule: old, recovery_key: root, .. } =
            self.status(authority).await?;
        policy.check()?;
        BackupPolicy::check_period(verification_days)?;
        let new_key = key_to_adopt(root, recovery_key)?;
        let target = self.seal_target(target, old.as_ref().map(|old| &old.target)).await?;
        let is_new = !old.is_some_and(|old| old.is_at(&target));
        if !is_new {
            if let Some(reason) = self.missing_claim(&target).await? {
                return Err(invalid("location", reason));
            }
        } else if self.is_directory_that(&target, |disk, path| disk.list(path).is_err()).await {
            let (path, node) = (&target.location, self.ops.node);
            let reason = format!(
                "node {node} cannot open {path}; mount its storage on every node, and create the \
                 directory for the user that runs the nodes"
            );
            return Err(invalid("location", reason));
        }
        let opened = self.targets.open(&target).await?;
        if is_new {
            Repository::refuse_stored_key(&opened).await?;
        }
        match Box::pin(Repository::probe(&opened, self.targets.owner(None).await?)).await {
            // A shorter retention is the remedy for a full target.
            Err(RepositoryError::Full { .. }) if !is_new => {}
            result => result?,
        }
        if let Some(key) = new_key {
            // The request's idempotency key belongs to the second command.
            let plain;
            let unkeyed = match authority {
                Authority::User(call) => {
                    plain = Call::new(call.actor.clone());
                    Authority::User(&plain)
                }
                Authority::Operator => Authority::Operator,
            };
            Box::pin(self.ops.keys().create_backup_root(unkeyed, key)).await?;
        }
        let command = SetScheduleWithPeriod { target, policy, days: verification_days };
        self.ops.propose_as(authority, command).await
    }

    /// Returns the scheduled backups and their records. These also show objects that have gone
    /// missing since the last run.
    ///
    /// # Errors
    /// If no backups are scheduled, or the target or the keys are unavailable.
    pub async fn inventory(
        &self,
    ) -> Result<(Vec<SnapshotEntry>, BTreeMap<u32, BackupRecord>), RepositoryError> {
        let target = self.schedule().await?.target;
        // A backup that is stored after the listing has not disappeared.
        let earlier = self.ops.read_linearizable(backup::records).await?;
        let repository = self.open_with_recovery_key(&target).await?;
        let entries = repository.list().await?;
        let mut records = self.ops.read_linearizable(backup::records).await?;
        let is_foreign =
            matches!(self.missing_claim(&target).await, Err(RepositoryError::OtherOwner { .. }));
        for (number, record) in &mut records {
            let is_expected = !is_foreign && !record.is_expired && earlier.contains_key(number);
            if is_expected && entries.iter().all(|entry| entry.number != *number) {
                record.damage = Some(disappearance(&target));
            }
        }
        let suspects = self.ops.read_local(backup::target_state).await?.suspects;
        Box::pin(repository.mark_incomplete(&mut records, &suspects)).await?;
        Ok((entries, records))
    }

    /// Returns an explanation if this node does not find the cluster's claim in the target.
    async fn missing_claim(
        &self,
        target: &StoredTarget,
    ) -> Result<Option<String>, RepositoryError> {
        let opened = self.targets.open(target).await?;
        if Repository::is_claimed(&opened, self.targets.owner(None).await?).await? {
            return Ok(None);
        }
        let (location, node) = (&target.location, self.ops.node);
        let mount = if target.s3.is_none() {
            "check that the same storage is mounted there on every node, or "
        } else {
            ""
        };
        Ok(Some(format!(
            "node {node} does not find this cluster's backups in {location}; {mount}choose a new \
             location"
        )))
    }
}
