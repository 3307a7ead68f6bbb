//! Stores the chunks that a restore or a repair has read from a backup, and commits them.

use std::collections::BTreeMap;

use bytes::Bytes;
use node_base::{Sha256, TenantId, feature};
use raft_meta::Reader;
use raft_meta::command::partial_restore::{
    Action, ApplyRestrictedBatch, Batch, Origin, REPAIR_CHUNKS_MAX, RepairChunks,
};
use raft_meta::command::{LeaseStatus, WrittenChunk};
use raft_meta::query::{chunk, level};
use raft_meta::table::partial_restore::Issue;

use crate::call::Ops;
use crate::error::OpError;
use crate::jobs::HeldJob;
use crate::lease::Ticket;

/// The most content in one batch of a repair.
pub const REPAIR_BYTES_MAX: usize = 16 << 20;
/// The lost files that are looked up together.
const FILES_PAGE: usize = 1_000;

/// Writes one batch. If it is not committed, the search for orphans deletes its chunks.
pub struct BatchWriter<'a> {
    job: &'a HeldJob,
    tenant: TenantId,
    ticket: Ticket,
    written: BTreeMap<Sha256, WrittenChunk>,
}

impl<'a> BatchWriter<'a> {
    pub fn new(job: &'a HeldJob, tenant: TenantId) -> Self {
        Self { job, tenant, ticket: job.ops.lease.ticket(), written: BTreeMap::new() }
    }

    /// Makes chunks durable.
    ///
    /// # Errors
    /// If one does not match its hash or cannot be stored.
    pub async fn store(&mut self, chunks: Vec<(Sha256, Bytes)>) -> Result<(), OpError> {
        let mut new = Vec::new();
        for (hash, plain) in chunks {
            let generation = self.ticket.next().ok_or(OpError::unavailable())?;
            let (tenant, payload, expected) = (self.tenant, plain.into(), Some(hash));
            new.push(chunkstore::NewChunk { tenant, generation, payload, expected });
        }
        for chunk in self.job.ops.write_chunks(new).await {
            let chunk = chunk?;
            self.written.extend(chunk.written.map(|written| (chunk.hash, written)));
        }
        Ok(())
    }

    /// Commits the batch, and deletes the stored chunks that it did not use.
    ///
    /// # Errors
    /// If the batch is refused or the cluster is unavailable.
    pub async fn commit(
        self,
        mut batch: Batch,
        origins: Vec<Origin>,
        issues: Vec<Issue>,
    ) -> Result<LeaseStatus, OpError> {
        for chunk in batch.actions.iter_mut().filter_map(Action::chunks_mut).flatten() {
            chunk.written = self.written.get(&chunk.hash).copied();
        }
        let (ops, lease, tenant) = (&self.job.ops, self.job.lease, self.tenant);
        let mut batch = Box::new(batch);
        if ops.read_local(level::active).await? < feature::PENDING_DELIVERY {
            batch.actions.retain(|action| !matches!(action, Action::Infection { .. }));
        }
        let command = ApplyRestrictedBatch { lease, tenant, batch, origins, issues };
        let status = ops.propose_as_node(command).await?;
        let copies = self.written.iter().map(|(hash, written)| (*hash, written.generation));
        ops.drop_refused(tenant, copies.collect()).await;
        Ok(status)
    }
}

/// The operations that replace lost chunks. The caller authorizes them.
#[derive(Clone, Copy)]
pub struct ChunkRepair<'a> {
    ops: &'a Ops,
}

impl Ops {
    pub fn chunk_repair(&self) -> ChunkRepair<'_> {
        ChunkRepair { ops: self }
    }
}

impl ChunkRepair<'_> {
    /// Returns the next batch of lost chunks, all of one tenant. It is empty after the last.
    ///
    /// # Errors
    /// If the cluster is unavailable.
    pub async fn next_lost(
        self,
        after: Option<(TenantId, Sha256)>,
    ) -> Result<Vec<(TenantId, Sha256)>, OpError> {
        if after.is_none() {
            Box::pin(self.check_lost_files()).await?;
        }
        let query = move |tables: &dyn Reader| chunk::lost(tables, after, REPAIR_CHUNKS_MAX);
        let (mut batch, mut bytes) = (Vec::<(TenantId, Sha256)>::new(), 0);
        for (tenant, hash, row) in self.ops.read_linearizable(query).await?.chunks {
            bytes += row.size as usize;
            if batch.first().is_some_and(|first| first.0 != tenant || bytes > REPAIR_BYTES_MAX) {
                break;
            }
            batch.push((tenant, hash));
        }
        Ok(batch)
    }

    /// Records all lost chunks of the lost files. A failed read has only found the first.
    async fn check_lost_files(self) -> Result<(), OpError> {
        // The files are listed from this node's replica.
        self.ops.read_linearizable(|_| Ok(())).await?;
        let mut after = None;
        loop {
            let page = self.ops.losses().files(None, after, FILES_PAGE).await?;
            for file in page.files {
                if file.lost_bytes < file.size {
                    self.ops.losses().check_file(&file).await?;
                }
            }
            after = page.next;
            if after.is_none() {
                return Ok(());
            }
        }
    }

    /// Stores each content in place of the lost chunk with its hash. Returns how many were used.
    ///
    /// # Errors
    /// If they cannot be stored or committed. The search for orphans then deletes the copies.
    pub async fn replace(self, tenant: TenantId, contents: Vec<Bytes>) -> Result<u64, OpError> {
        let (ticket, mut new, count) = (self.ops.lease.ticket(), Vec::new(), contents.len());
        if count == 0 {
            return Ok(0);
        }
        for plain in contents {
            let generation = ticket.next().ok_or(OpError::unavailable())?;
            let payload = plain.into();
            new.push(chunkstore::NewChunk { tenant, generation, payload, expected: None });
        }
        let chunks = self.ops.write_chunks(new).await.into_iter().collect::<Result<_, _>>()?;
        let redundant = self.ops.propose_as_node(RepairChunks { tenant, chunks }).await?.0;
        self.ops.drop_redundant(tenant, &redundant);
        Ok(count.saturating_sub(redundant.len()) as u64)
    }
}
