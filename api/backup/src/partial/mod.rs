//! Browses and searches scheduled backups, restores one share, folder or file into the live
//! cluster, and repairs lost content.
//!
//! The rules are in `raft_meta`'s `partial_restore` modules.

mod find;
mod repair;
mod tables;
mod worker;

use api_ops::{Authority, OpError};
use api_types::v1::backup_restores::BackupMatchList;
use node_base::JobId;
use raft_meta::Refusal;
use raft_meta::command::partial_restore::{StartRepair, StartRestore};
use raft_meta::outcome::Noun;
use raft_meta::query::job;
use raft_meta::query::page::Page;
use raft_meta::query::partial_restore::browse::{self, BackupEntry, Location};
use raft_meta::query::partial_restore::{self as restores, RestoreView};
use raft_meta::table::job::Job;

use crate::error::Result;
use crate::repository::Snapshot;
use crate::service::{Backups, invalid};
pub use find::{Search, present_entry};
pub(crate) use repair::RepairWorker;
pub use repair::newest_readable;
pub use tables::BackupTables;
pub(crate) use worker::RestoreWorker;

/// The operations on restores, for a super administrator or the operator.
pub struct Restores<'a> {
    backups: &'a Backups,
    authority: Authority<'a>,
}

async fn open(backups: &Backups, number: Option<u32>) -> Result<Snapshot> {
    let repository = Box::pin(backups.repository()).await?;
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
        Ok(Self { backups, authority })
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
        let mut backup = BackupTables::new(open(self.backups, number).await?);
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
        let snapshot = open(self.backups, number).await?;
        let (info, mut backup) = (*snapshot.info(), BackupTables::new(snapshot));
        let selection = backup.query(|tables| browse::select(tables, location)).await?;
        let start = StartRestore { snapshot: info.number, backup_at: info.at, selection };
        match self.backups.ops.propose_as(self.authority, start).await {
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
        Ok(found.await?.ok_or(Refusal::NotFound(Noun::Job))?)
    }

    /// Returns a restore with its report.
    ///
    /// # Errors
    /// If there is no such restore.
    pub async fn get(&self, id: JobId) -> Result<RestoreView, OpError> {
        let found = self.backups.ops.read_linearizable(move |tables| restores::get(tables, id));
        Ok(found.await?.ok_or(Refusal::NotFound(Noun::Job))?)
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
