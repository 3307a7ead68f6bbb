//! Copies the content of an import, and names the files whose content the snapshot cannot supply.

use api_ops::ChunkHealth;
use node_base::{Sha256, TenantId};
use raft_meta::archive::{self, KeyRange};
use raft_meta::command::transfer::ImportRows;
use raft_meta::query::chunk;
use raft_meta::query::lost::{self, Damage};
use raft_meta::table::chunk::{Chunk, Chunks, LostChunks};
use raft_meta::table::people::{Tenant, Tenants};
use raft_meta::table::transfer::TransferSummary;
use raft_meta::{Reader, table};

use super::staging::StagedTenant;
use super::{Attempt, refusal};
use crate::error::Result;
use crate::{RepositoryError, Snapshot};

/// Of the chunks in one command.
const BATCH_CHUNKS_MAX: usize = 500;
const BATCH_BYTES_MAX: u64 = 16 << 20;
/// The damaged files that the notes name, and that an error names.
const NOTED_FILES_MAX: usize = 100;
const ERROR_FILES_MAX: usize = 5;

type Batch = Vec<((TenantId, Sha256), Chunk)>;

fn size_of_batch(batch: &Batch) -> u64 {
    batch.iter().map(|(_, row)| u64::from(row.size)).sum()
}

/// Returns the next referenced chunks, and moves the range past them.
async fn next_batch(staged: &StagedTenant, range: &mut KeyRange) -> Result<Option<Batch>> {
    let rows = staged.tables.page(range).await?;
    let (mut batch, mut bytes) = (Batch::new(), 0);
    for (key, value) in &rows {
        if batch.len() == BATCH_CHUNKS_MAX || bytes >= BATCH_BYTES_MAX {
            range.0.clone_from(key);
            break;
        }
        if let Some(chunk) = table::decode::<Chunks>(key, value)?.filter(|it| it.1.references > 0) {
            bytes += u64::from(chunk.1.size);
            batch.push(chunk);
        }
    }
    Ok((!rows.is_empty()).then_some(batch))
}

impl Attempt<'_> {
    /// Stores the chunks that the cluster lacks. Damage counts only in the snapshot that
    /// `is_final`, because a later export repairs the archive.
    pub(super) async fn copy_content(
        &mut self,
        snapshot: &Snapshot,
        staged: &StagedTenant,
        is_final: bool,
    ) -> Result<TransferSummary> {
        let (ops, lease, prepared) = (&self.backups.ops, self.job.lease, &staged.prepared);
        staged.compare_with_cluster(ops).await?;
        // The first command creates the hidden tenant, which must exist to get a data key.
        ops.propose_as_node(ImportRows { lease, rows: Vec::new() }).await?;
        let (mut range, mut done, mut copied_bytes) = (archive::range_of::<Chunks>(&()), 0, 0);
        loop {
            self.report(done, prepared.bytes, self.view.job.checkpoint.clone()).await?;
            let Some(batch) = next_batch(staged, &mut range).await? else { break };
            done += size_of_batch(&batch);
            let missing = Box::pin(self.find_missing(batch, is_final)).await?;
            let keys: Vec<_> = missing.iter().map(|(key, _)| *key).collect();
            let (mut contents, mut damaged, mut cause) = (Vec::new(), Batch::new(), None);
            for (read, chunk) in snapshot.chunks(&keys).await?.into_iter().zip(missing) {
                match read {
                    Ok(content) => contents.push(content),
                    Err(error) => {
                        damaged.push(chunk);
                        cause = Some(error);
                    }
                }
            }
            if let Some(cause) = cause.filter(|_| is_final) {
                Box::pin(self.record_damage(staged, damaged, cause)).await?;
            }
            if !contents.is_empty() {
                copied_bytes += contents.iter().map(|content| content.len() as u64).sum::<u64>();
                ops.backup().import_chunks(lease, prepared.tenant, contents).await?;
            }
        }
        let mut notes = self.take_damaged_files(staged, NOTED_FILES_MAX).await?;
        if !notes.is_empty() {
            let heading = "These files were imported without their content. `scaidrived \
                           lost-files` lists them until they are repaired or purged:";
            notes.insert(0, heading.to_owned());
        }
        let (rows, chunks, bytes) = (prepared.rows, prepared.chunks, prepared.bytes);
        Ok(TransferSummary {
            snapshot: snapshot.info().number,
            rows,
            chunks,
            bytes,
            copied_bytes,
            notes,
        })
    }

    /// Returns the chunks that the cluster lacks. If it `verifies`, it reads those that an earlier
    /// snapshot or attempt has stored.
    async fn find_missing(&self, batch: Batch, verifies: bool) -> Result<Batch> {
        let (ops, tenant) = (&self.backups.ops, self.view.transfer.tenant);
        if verifies {
            let hashes: Vec<_> = batch.iter().map(|(key, _)| key.1).collect();
            // This records each loss, which lets a new copy replace the old one.
            let found = ops.losses().check_chunks(tenant, &hashes).await?;
            if found.iter().any(|health| matches!(health, ChunkHealth::Unknown)) {
                let reason = "a node with imported content does not respond".to_owned();
                return Err(RepositoryError::Source(reason));
            }
        }
        let find = move |tables: &dyn Reader| {
            let mut missing = Batch::new();
            for (key, row) in batch {
                if chunk::intact(tables, tenant, key.1)?.is_none() {
                    missing.push((key, row));
                }
            }
            Ok(missing)
        };
        Ok(ops.read_linearizable(find).await?)
    }

    /// Imports chunks as lost, or fails if the operator has not accepted that.
    async fn record_damage(
        &self,
        staged: &StagedTenant,
        damaged: Batch,
        cause: RepositoryError,
    ) -> Result<()> {
        let sizes = damaged.iter().map(|(key, row)| (key.1, row.size)).collect();
        let marked = staged.tables.with(move |tables| {
            for (key, row) in damaged {
                table::put::<LostChunks>(tables, &key, &row.generation)?;
            }
            Ok(())
        });
        marked.await?;
        if self.view.transfer.accepts_loss {
            let (ops, tenant) = (&self.backups.ops, self.view.transfer.tenant);
            return Ok(ops.backup().import_lost_chunks(self.job.lease, tenant, sizes).await?);
        }
        let files = match self.take_damaged_files(staged, ERROR_FILES_MAX).await?.as_slice() {
            [] => "a preview or extracted text".to_owned(),
            files => files.join(", "),
        };
        let advice =
            "Export again, choose another snapshot, or skip damaged files with --accept-loss";
        Err(refusal("target", format!("{cause}. {advice}. It affects at least {files}")))
    }

    /// Describes the damaged files, and removes the marks, which are not rows to import.
    async fn take_damaged_files(&self, staged: &StagedTenant, limit: usize) -> Result<Vec<String>> {
        let (key, name) = ((staged.prepared.tenant,), self.view.transfer.name.clone());
        let row = Box::new(Tenant { name, ..staged.prepared.row.clone() });
        let lines = staged.tables.with(move |tables| {
            let mut range = archive::range_of::<LostChunks>(&());
            let mut marks = archive::page(tables, &mut range)?;
            if marks.is_empty() {
                return Ok(Vec::new());
            }
            table::put::<Tenants>(tables, &key, &row)?;
            let lines = lost::summary(tables, Damage::Recorded, limit)?.lines();
            table::delete::<Tenants>(tables, &key)?;
            while !marks.is_empty() {
                marks.iter().try_for_each(|(key, _)| tables.delete(key))?;
                marks = archive::page(tables, &mut range)?;
            }
            Ok(lines)
        });
        lines.await
    }
}
