//! Stores the chunks that a restore has read from a backup, and commits the batch that uses them.

use std::collections::BTreeMap;

use bytes::Bytes;
use node_base::{Sha256, TenantId};
use raft_meta::command::partial_restore::{Action, ApplyBatch, Batch};
use raft_meta::command::{LeaseStatus, Written};

use crate::error::OpError;
use crate::jobs::HeldJob;
use crate::lease::Ticket;

/// Writes one batch. If it is not committed, the search for orphans deletes its chunks.
pub struct BatchWriter<'a> {
    job: &'a HeldJob,
    tenant: TenantId,
    ticket: Ticket,
    written: BTreeMap<Sha256, Written>,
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
    pub async fn commit(self, mut batch: Batch) -> Result<LeaseStatus, OpError> {
        for chunk in batch.actions.iter_mut().filter_map(Action::chunks_mut).flatten() {
            chunk.written = self.written.get(&chunk.hash).copied();
        }
        let (ops, lease, tenant) = (&self.job.ops, self.job.lease, self.tenant);
        let status = ops.propose_as_node(ApplyBatch { lease, tenant, batch: batch.into() }).await?;
        let copies = self.written.iter().map(|(hash, written)| (*hash, written.generation));
        ops.drop_refused(tenant, copies.collect()).await;
        Ok(status)
    }
}
