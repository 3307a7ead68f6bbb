//! Writes one snapshot of a tenant. A repeated attempt reuses the content in the archive.

use api_ops::{Authority, OpError};
use node_base::TenantId;
use node_base::crypto::SecretKey;
use raft_meta::backup_target::StoredTarget;
use raft_meta::command::LeaseStatus;
use raft_meta::command::transfer::{FinishExport, StartExport, StartLossyExport};
use raft_meta::outcome::ResourceKind;
use raft_meta::query::directory;
use raft_meta::query::transfer::TransferView;
use raft_meta::table::identity::Grants;
use raft_meta::table::keys::Encryptions;
use raft_meta::table::people::{AccountStatus, Partners, Tenants};
use raft_meta::table::transfer::TransferSummary;
use raft_meta::{MemoryTables, Reader, Refusal, archive, table};
use tokio::sync::Semaphore;

use super::{Attempt, Transfers, inherit_suspension, note_unreadable, refusal, secrets_key};
use crate::error::Result;
use crate::{BackupTarget, Repository, Retention, SnapshotWriter, Verification};

/// An import may still read an older one.
const SNAPSHOTS_KEPT: u32 = 3;

impl Transfers<'_> {
    /// Starts an export.
    ///
    /// # Errors
    /// If the target cannot be written, or holds anything but this tenant's archive for this key.
    pub async fn export(
        self,
        authority: Authority<'_>,
        tenant: TenantId,
        target: &BackupTarget,
        key: &SecretKey,
        accepts_loss: bool,
    ) -> Result<TransferView, OpError> {
        let (ops, targets) = (&self.0.ops, &self.0.targets);
        self.0.authorize(authority).await?;
        let row = ops.read_linearizable(move |tables| directory::tenant(tables, tenant)).await?;
        row.ok_or(Refusal::NotFound(ResourceKind::Tenant))?;
        if ops.keys().root_by_fingerprint(key.fingerprint()).await?.is_some() {
            let rule = "is a recovery key of this cluster; an export needs a key of its own";
            return Err(refusal("key", rule).into());
        }
        ops.keys().refuse_node_key("key", key).await?;
        let access = self.seal(target, key).await?;
        let target = targets.open(&access.target).await?;
        Repository::probe(&target, targets.owner(Some(tenant)).await?).await?;
        if Repository::fingerprints(&target).await?.iter().any(|it| *it != key.fingerprint()) {
            let rule = "is not the key of this archive; use that key, or an empty location";
            return Err(refusal("key", rule).into());
        }
        let job = match accepts_loss {
            true => ops.propose_as(authority, StartLossyExport { tenant, access }).await?,
            false => ops.propose_as(authority, StartExport { tenant, access }).await?,
        };
        self.view(job).await
    }
}

impl Attempt<'_> {
    pub(super) async fn export(
        &mut self,
        target: &StoredTarget,
        turn: &Semaphore,
    ) -> Result<LeaseStatus> {
        let (ops, targets) = (&self.backups.ops, &self.backups.targets);
        let owner = targets.owner(Some(self.view.transfer.tenant)).await?;
        if !Repository::is_claimed(&targets.open(target).await?, owner).await? {
            let rule = "the archive's location must be the same storage on every node";
            return Err(refusal("target", rule));
        }
        // Any export may be the last, after which the source can no longer replace a corrupt chunk.
        let mut writer = Box::pin(self.repository.begin(owner, Verification::Full)).await?;
        let backups = self.backups;
        let copied = Box::pin(backups.pinned(Box::pin(self.copy(&mut writer)))).await;
        let (rows, notes) = match copied {
            Ok(copied) => copied,
            Err(error) => {
                Box::pin(writer.abort()).await;
                return Err(error);
            }
        };
        let info = Box::pin(writer.finish()).await?;
        // The operator may delete the tenant next, so the snapshot must pass the import's checks.
        let permit = turn.acquire().await;
        Box::pin(self.stage(&self.repository.snapshot(Some(info.number)).await?)).await?;
        drop(permit);
        let retention = Retention { last: SNAPSHOTS_KEPT, ..Retention::default() };
        if let Err(error) = Box::pin(self.repository.prune(owner, retention)).await {
            tracing::warn!(%error, "cannot remove old snapshots from a tenant archive");
        }
        let summary = TransferSummary {
            snapshot: info.number,
            rows,
            chunks: info.chunks,
            bytes: info.chunk_bytes,
            copied_bytes: info.copied_bytes,
            notes,
        };
        Ok(ops.propose_as_node(FinishExport { lease: self.job.lease, summary }).await?)
    }

    /// Returns the number of rows, and notes for the operator.
    async fn copy(&mut self, writer: &mut SnapshotWriter) -> Result<(u64, Vec<String>)> {
        let (rows, mut notes) = self.copy_rows(writer).await?;
        while Box::pin(writer.copy_chunks(&self.job.ops)).await? {
            let info = *writer.info();
            self.report(info.done_bytes, info.chunk_bytes, Vec::new()).await?;
        }
        let (damaged, lost) = (writer.info().damaged_chunks, writer.info().lost_chunks);
        let list = "`scaidrived lost-files` lists their files";
        if lost > 0 && !self.view.transfer.accepts_loss {
            let advice =
                "Repair them with `scaidrived backup repair`, or export with --accept-loss";
            return Err(refusal(
                "tenant",
                format!("the tenant has {lost} lost chunks; {list}. {advice}"),
            ));
        }
        if damaged > 0 {
            notes.push(format!(
                "Corrupt chunks found in the archive: {damaged}. Check its storage."
            ));
        }
        if lost > 0 {
            notes.push(format!("Lost chunks left out: {lost}; {list}. Import with --accept-loss."));
        }
        Ok((rows, notes))
    }

    async fn copy_rows(&self, writer: &mut SnapshotWriter) -> Result<(u64, Vec<String>)> {
        let (tenant, secrets) = (self.view.transfer.tenant, &self.backups.targets.secrets);
        let mut tables = self.job.ops.backup().copy_tables().await?;
        let row = tables.read(move |tables| directory::tenant(tables, tenant)).await?;
        let mut row = row.ok_or_else(|| refusal("tenant", "the tenant has been deleted"))?;
        inherit_suspension(&mut row, &tables.read(|it| table::all::<Partners>(it, &())).await?);
        let mut changed = MemoryTables::default();
        table::put::<Tenants>(&mut changed, &(tenant,), &row)?;
        let (mut count, mut bytes, mut unreadable) = (0, 0, 0);
        let (mut ranges, grants) = (archive::ranges(tenant), archive::range_of::<Grants>(&()));
        // This row holds no key. It tells the import that the content was encrypted.
        ranges.push(archive::range_of::<Encryptions>(&()));
        // An active tenant's refresh tokens are replaced after the snapshot, and must not revive.
        ranges.extend((row.account_status == AccountStatus::Suspended).then(|| grants.clone()));
        ranges.sort();
        for mut range in ranges {
            let are_grants = range == grants;
            loop {
                let mut rows;
                (rows, range) =
                    tables.read(|it| Ok((archive::page(it, &mut range)?, range))).await?;
                let Some((key, value)) = rows.first_mut() else { break };
                if let Some(new) = changed.get(key)? {
                    *value = new;
                }
                rows.retain(|(key, value)| !are_grants || archive::is_sign_in(tenant, key, value));
                rows.retain(|(key, value)| !archive::is_untrusted_verdict(key, value));
                count += rows.len() as u64;
                bytes += rows.iter().map(|row| (row.0.len() + row.1.len()) as u64).sum::<u64>();
                if bytes > archive::METADATA_MAX {
                    return Err(archive::ArchiveError::TooLarge.into());
                }
                unreadable += secrets.reseal_for_export(&mut rows, secrets_key(&self.key)).await?;
                Box::pin(writer.add_rows(rows)).await?;
            }
        }
        let active = "The tenant is active. To move it, suspend it and export it again.";
        let active = (row.account_status == AccountStatus::Active).then(|| active.to_owned());
        Ok((count, note_unreadable(unreadable).into_iter().chain(active).collect()))
    }
}
