//! Jobs that export a tenant to an archive, and import one from an archive or a cluster's backup.
//!
//! `raft_meta::archive` decides what an archive holds and checks it.

mod content;
mod export;
mod import;
mod staging;

use std::sync::Arc;

use api_ops::jobs::{HeldJob, Worker};
use api_ops::{Authority, OpError};
use futures_util::future::BoxFuture;
use node_base::JobId;
use node_base::crypto::SecretKey;
use raft_meta::Refusal;
use raft_meta::archive::ArchiveError;
use raft_meta::command::transfer::{Cancel, EXPORT_JOB, IMPORT_JOB};
use raft_meta::command::{JobReport, LeaseStatus};
use raft_meta::outcome::{Invalid, ResourceKind};
use raft_meta::query::transfer::{self as query, TransferView};
use raft_meta::table::Rows;
use raft_meta::table::job::Progress;
use raft_meta::table::people::{AccountStatus, Partners, Tenant};
use raft_meta::table::transfer::ArchiveAccess;
use tokio::sync::Semaphore;

use crate::error::Result;
use crate::service::Backups;
use crate::{BackupTarget, Repository, RepositoryError, RepositoryKey};

pub use import::ImportRequest;

fn refusal(field: &str, message: impl ToString) -> RepositoryError {
    OpError::from(Refusal::invalid(field, Invalid::Rule(message.to_string()))).into()
}

impl From<ArchiveError> for RepositoryError {
    fn from(error: ArchiveError) -> Self {
        match error {
            ArchiveError::Storage(reason) => {
                Self::Io { target: "a temporary file in the data directory".to_owned(), reason }
            }
            error => refusal("target", error),
        }
    }
}

/// Returns the key that seals a tenant's stored secrets inside an archive.
fn secrets_key(key: &RepositoryKey) -> [u8; 32] {
    *key.secret.derive("tenant archive secrets", &[]).expose()
}

/// The partner stays behind, so its suspension becomes the tenant's own.
fn inherit_suspension(tenant: &mut Tenant, partners: &Rows<Partners>) {
    if partners
        .iter()
        .any(|((id,), it)| *id == tenant.partner && it.account_status != AccountStatus::Active)
    {
        tenant.account_status = AccountStatus::Suspended;
    }
}

fn note_unreadable(secrets: u64) -> Option<String> {
    let text = "Stored passwords, keys and second factors that could not be decrypted";
    (secrets > 0).then(|| format!("{text}: {secrets}"))
}

/// Exports and imports, for a super administrator or the operator.
#[derive(Clone, Copy)]
pub struct Transfers<'a>(pub &'a Backups);

impl Transfers<'_> {
    /// # Errors
    /// If there is no such transfer.
    pub async fn get(self, authority: Authority<'_>, id: JobId) -> Result<TransferView, OpError> {
        self.0.authorize(authority).await?;
        self.view(id).await
    }

    async fn view(self, id: JobId) -> Result<TransferView, OpError> {
        let view = self.0.ops.read_linearizable(move |tables| query::get(tables, id)).await?;
        Ok(view.ok_or(Refusal::NotFound(ResourceKind::Job))?)
    }

    /// # Errors
    /// If the cluster is unavailable.
    pub async fn list(self, authority: Authority<'_>) -> Result<Vec<TransferView>, OpError> {
        self.0.authorize(authority).await?;
        self.0.ops.read_linearizable(query::list).await
    }

    /// # Errors
    /// If there is no such transfer.
    pub async fn cancel(
        self,
        authority: Authority<'_>,
        job: JobId,
    ) -> Result<TransferView, OpError> {
        self.0.authorize(authority).await?;
        self.0.ops.propose_as(authority, Cancel { job }).await?;
        self.view(job).await
    }

    async fn seal(self, target: &BackupTarget, key: &SecretKey) -> Result<Box<ArchiveAccess>> {
        let (targets, target) = (&self.0.targets, self.0.seal_target(target, None).await?);
        let key = targets.wrap_key(key).await?;
        Ok(Box::new(ArchiveAccess { target, key }))
    }

    async fn open(self, access: &ArchiveAccess) -> Result<(Repository, RepositoryKey)> {
        let targets = &self.0.targets;
        let key = targets.unwrap_key(&access.key).await?;
        let target = targets.open(&access.target).await?;
        Ok((Repository::open(target, vec![key.clone()]).await?, key))
    }
}

/// One attempt at a job.
struct Attempt<'a> {
    backups: &'a Backups,
    job: &'a HeldJob,
    view: TransferView,
    repository: Repository,
    key: RepositoryKey,
}

impl Attempt<'_> {
    /// Reports only new progress, because a report resets the count of failed attempts.
    async fn report(&mut self, done: u64, total: u64, checkpoint: Vec<u8>) -> Result<()> {
        let (job, progress) = (&mut self.view.job, Progress { done, total: Some(total) });
        if done > job.progress.done || job.progress.total.is_none() || checkpoint != job.checkpoint
        {
            (job.progress, job.checkpoint) = (progress, checkpoint.clone());
            self.job.report(JobReport::Checkpoint { checkpoint, progress }).await?;
        }
        Ok(())
    }
}

struct TransferWorker {
    backups: Backups,
    kind: &'static str,
    /// One job at a time has temporary tables.
    turn: Arc<Semaphore>,
}

impl TransferWorker {
    async fn attempt(&self, job: &HeldJob) -> Result<LeaseStatus> {
        let backups = &self.backups;
        let view = Transfers(backups).view(job.lease.job).await?;
        let Some(access) = &view.transfer.access else { return Ok(LeaseStatus::Released) };
        let (repository, key) = Transfers(backups).open(access).await?;
        let stored = access.target.clone();
        let mut attempt = Attempt { backups, job, view, repository, key };
        match attempt.view.transfer.import {
            Some(options) => Box::pin(attempt.import(options.snapshot, &self.turn)).await,
            None => Box::pin(attempt.export(&stored, &self.turn)).await,
        }
    }
}

impl Worker for TransferWorker {
    fn kind(&self) -> &'static str {
        self.kind
    }

    /// The step lasts as long as the job. The runner drops it when the job is cancelled.
    fn step<'a>(&'a self, job: &'a HeldJob) -> BoxFuture<'a, Result<LeaseStatus, OpError>> {
        Box::pin(async move {
            let (is_retryable, message) = match Box::pin(self.attempt(job)).await {
                Ok(status) => return Ok(status),
                Err(RepositoryError::Cluster(error)) => match error {
                    OpError::Refused(Refusal::Invalid { reason, .. }) => {
                        (false, reason.to_string())
                    }
                    error => return Err(error),
                },
                Err(error) => (error.is_transient(), error.to_string()),
            };
            tracing::warn!(job = %job.lease.job, error = message, "a tenant transfer failed");
            job.report(JobReport::Failed { message, is_retryable }).await
        })
    }
}

pub(crate) fn workers(backups: &Backups) -> [Arc<dyn Worker>; 2] {
    let turn = Arc::new(Semaphore::new(1));
    [EXPORT_JOB, IMPORT_JOB].map(|kind| {
        Arc::new(TransferWorker { backups: backups.clone(), kind, turn: Arc::clone(&turn) }) as _
    })
}
