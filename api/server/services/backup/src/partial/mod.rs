//! Browses and searches scheduled backups, restores one share, folder or file from any target into
//! the live cluster, and repairs lost content.
//!
//! The rules are in `raft_meta`'s `partial_restore` modules.

mod find;
mod repair;
mod tables;
mod worker;

use api_ops::{Authority, OpError};
use api_types::v1::backup_restores::BackupMatchList;
use api_types::v1::backup_target::BackupTarget;
use node_base::crypto::SecretKey;
use node_base::{JobId, LEVELS};
use raft_meta::Refusal;
use raft_meta::command::partial_restore::{
    RestoreSource, StartRepair, StartRestore, StartRestoreFrom,
};
use raft_meta::outcome::ResourceKind;
use raft_meta::query::page::Page;
use raft_meta::query::partial_restore::browse::{self, BackupEntry, Location};
use raft_meta::query::partial_restore::{self as restores, RestoreView};
use raft_meta::query::{job, level};
use raft_meta::table::job::Job;

use crate::error::{RepositoryError, Result};
use crate::repository::{Repository, Snapshot, SnapshotInfo};
use crate::service::{Backups, invalid};
use crate::targets::Targets;
pub use find::{Search, present_entry};
pub(crate) use repair::RepairWorker;
pub use repair::newest_readable;
pub use tables::BackupTables;
pub(crate) use worker::RestoreWorker;

/// The operations on restores, for a super administrator or the operator.
pub struct Restores<'a> {
    backups: &'a Backups,
    authority: Authority<'a>,
    /// `None` for the target of the schedule.
    source: Option<Box<RestoreSource>>,
}

async fn open_source(backups: &Backups, source: &RestoreSource) -> Result<Repository> {
    let target = backups.targets.open(&source.target).await?;
    let keys = match &source.key {
        Some(key) => vec![backups.targets.unwrap_key(key).await?],
        None => Targets::keys(&backups.ops, Repository::fingerprints(&target).await?).await?,
    };
    Box::pin(Repository::open_any(target, keys)).await
}

async fn open(
    backups: &Backups,
    source: Option<&RestoreSource>,
    number: Option<u32>,
) -> Result<Snapshot> {
    let repository = match source {
        Some(source) => Box::pin(open_source(backups, source)).await?,
        None => Box::pin(backups.repository()).await?,
    };
    Box::pin(repository.snapshot(number)).await
}

/// Describes a refusal without the name of a request's field.
pub fn reason(refusal: &Refusal) -> String {
    let Refusal::Invalid { field, reason } = refusal else { return refusal.to_string() };
    let text = reason.to_string();
    // Apply words its reasons to follow the field, and its outcomes cannot change.
    let lacks_subject = text.starts_with("is ") || text.starts_with("was ");
    if lacks_subject { format!("the {} {text}", field.join(" ")) } else { text }
}

impl<'a> Restores<'a> {
    /// # Errors
    /// If the caller is not a super administrator.
    pub async fn authorize(
        backups: &'a Backups,
        authority: Authority<'a>,
    ) -> Result<Self, OpError> {
        backups.authorize(authority).await?;
        Ok(Self { backups, authority, source: None })
    }

    /// Returns the operator's handle for browsing and restoring the backups in any target.
    ///
    /// # Errors
    /// If the target is invalid.
    pub async fn in_target(
        backups: &'a Backups,
        target: &BackupTarget,
        recovery_key: Option<&SecretKey>,
    ) -> Result<Self, OpError> {
        let target = Box::pin(backups.seal_target(target, None)).await?;
        let key = match recovery_key {
            Some(key) => Some(Box::pin(backups.targets.wrap_key(key)).await?),
            None => None,
        };
        let source = Some(Box::new(RestoreSource { target, key }));
        Ok(Self { backups, authority: Authority::Operator, source })
    }

    async fn open_tables(&self, number: Option<u32>) -> Result<(SnapshotInfo, BackupTables)> {
        let snapshot = open(self.backups, self.source.as_deref(), number).await?;
        let (info, mut tables) = (*snapshot.info(), BackupTables::new(snapshot));
        if let Some(source) = &self.source
            && tables.query(level::active).await.is_ok_and(|level| level > LEVELS.newest)
        {
            return Err(RepositoryError::Newer { target: source.target.location.clone() });
        }
        Ok((info, tables))
    }

    /// Lists a page of a location in a backup, by default in the newest.
    ///
    /// # Errors
    /// If the backup cannot be read or has no such location.
    pub async fn browse(
        &self,
        number: Option<u32>,
        location: &Location,
        page: (u64, u32),
    ) -> Result<Page<BackupEntry>, OpError> {
        let (_, mut backup) = Box::pin(self.open_tables(number)).await?;
        Ok(backup.query(|tables| browse::list(tables, location, page)).await?)
    }

    /// Starts to restore a location of a backup, by default of the newest.
    ///
    /// # Errors
    /// As [`Self::browse`], or if the tenant is not active in this cluster.
    pub async fn start(
        &self,
        number: Option<u32>,
        location: &Location,
    ) -> Result<RestoreView, OpError> {
        let (info, mut backup) = Box::pin(self.open_tables(number)).await?;
        let selection = backup.query(|tables| browse::select(tables, location)).await?;
        let (ops, snapshot, backup_at) = (&self.backups.ops, info.number, info.at);
        let started = if let Some(source) = self.source.clone() {
            ops.propose_as_node(StartRestoreFrom { snapshot, backup_at, selection, source }).await
        } else {
            ops.propose_as(self.authority, StartRestore { snapshot, backup_at, selection }).await
        };
        match started {
            Err(OpError::Refused(refusal @ Refusal::Invalid { .. })) => {
                Err(invalid("tenant", reason(&refusal)))
            }
            started => self.get(started?).await,
        }
    }

    /// Returns a page of the matches in all backups.
    ///
    /// # Errors
    /// If the cursor is invalid or the target cannot be read.
    pub async fn find(
        &self,
        search: &Search,
        cursor: Option<&str>,
    ) -> Result<BackupMatchList, OpError> {
        let repository = Box::pin(self.backups.repository()).await?;
        Ok(Box::pin(search.in_repository(&repository, cursor)).await?)
    }

    /// Starts to replace all lost chunks, or returns the job that is doing so.
    ///
    /// # Errors
    /// If no backups are scheduled.
    pub async fn start_repair(&self) -> Result<JobId, OpError> {
        self.backups.schedule().await?;
        self.backups.ops.propose_as(self.authority, StartRepair {}).await
    }

    /// Returns the job of a repair.
    ///
    /// # Errors
    /// If there is no such job.
    pub async fn job(&self, id: JobId) -> Result<Job, OpError> {
        let found = self.backups.ops.read_linearizable(move |tables| job::row(tables, id));
        Ok(found.await?.ok_or(Refusal::NotFound(ResourceKind::Job))?)
    }

    /// Returns a restore with its report.
    ///
    /// # Errors
    /// If there is no such restore.
    pub async fn get(&self, id: JobId) -> Result<RestoreView, OpError> {
        let found = self.backups.ops.read_linearizable(move |tables| restores::get(tables, id));
        Ok(found.await?.ok_or(Refusal::NotFound(ResourceKind::Job))?)
    }

    /// Lists a page of restores, newest first.
    ///
    /// # Errors
    /// If the cluster is unavailable.
    pub async fn list(&self, (offset, limit): (u64, u32)) -> Result<Page<RestoreView>, OpError> {
        self.backups
            .ops
            .read_linearizable(move |tables| restores::list(tables, offset, limit))
            .await
    }
}
