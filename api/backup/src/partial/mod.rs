//! Browses a scheduled backup, and restores one share, folder or file of it into the live cluster.
//!
//! The rules are in `raft_meta`'s `partial_restore` modules.

mod tables;
mod worker;

use api_ops::{Authority, OpError};
use node_base::JobId;
use raft_meta::Refusal;
use raft_meta::command::partial_restore::StartRestore;
use raft_meta::outcome::Noun;
use raft_meta::query::page::Page;
use raft_meta::query::partial_restore::browse::{self, BackupEntry, Location};
use raft_meta::query::partial_restore::{self as restores, RestoreView};

use crate::error::Result;
use crate::service::Backups;
use tables::BackupTables;
pub(crate) use worker::RestoreWorker;

/// The operations on restores, for a super administrator or the operator.
pub struct Restores<'a> {
    backups: &'a Backups,
    authority: Authority<'a>,
}

async fn open(backups: &Backups, number: Option<u32>) -> Result<BackupTables> {
    let repository = Box::pin(backups.repository()).await?;
    Ok(BackupTables::new(Box::pin(repository.snapshot(number)).await?))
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
        let mut backup = open(self.backups, number).await?;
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
        let mut backup = open(self.backups, number).await?;
        let selection = backup.query(|tables| browse::select(tables, location)).await?;
        let info = backup.snapshot.info();
        let start = StartRestore { snapshot: info.number, backup_at: info.at, selection };
        self.get(self.backups.ops.propose_as(self.authority, start).await?).await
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
