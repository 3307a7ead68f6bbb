//! Results computed from file content, stored once per cluster: see
//! [`raft_meta::table::derived`]. Nothing here checks permissions.

use std::collections::BTreeSet;

use bytes::Bytes;
use chunkstore::ChunkKey;
use node_base::{Duration, Sha256, TenantId};
use raft::Consistency;
use raft_meta::command::derived::{Append, Claim, DerivedPart, DerivedTarget, PartEnd};
use raft_meta::query::{self, chunk};
use raft_meta::table::derived::{DerivedResult, DerivedStatus, source_id};
use raft_meta::{Reader, TableError};

use crate::call::Ops;
use crate::error::OpError;
use crate::gate::exempt;

/// How long a claim lasts without renewal: the time that other nodes wait for a node that died.
const CLAIM_SECONDS: u32 = 20;
const RENEW_EVERY: Duration = Duration::from_secs(6);
/// The bytes of a result in one chunk.
const PIECE_BYTES: usize = 4 << 20;
/// Every chunk of a result starts with its source's id. A result therefore never equals its own
/// source, which would keep both from being collected.
const PREFIX_BYTES: usize = 32;

/// The state of a result, as seen by one node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ResultState {
    /// It is complete, or has failed.
    Finished(DerivedResult),
    /// No other node works on it. Holds the parts that are stored already.
    Open(Option<DerivedResult>),
    /// Another node has claimed it.
    Busy,
}

/// The next part of a result.
#[derive(Debug, Clone)]
pub struct NewPart {
    pub target: DerivedTarget,
    /// The units that the result has before this part.
    pub offset: u32,
    pub units: u32,
    pub bytes: Bytes,
    pub end: PartEnd,
}

#[derive(Debug, thiserror::Error)]
#[error("the content was deleted")]
struct ContentDeleted;

/// The derived results of one tenant.
#[derive(Clone, Copy)]
pub struct Derived<'a> {
    ops: &'a Ops,
    tenant: TenantId,
}

impl Ops {
    pub fn derived(&self, tenant: TenantId) -> Derived<'_> {
        Derived { ops: self, tenant }
    }

    /// Returns the number of the last command that this node has applied.
    pub fn applied(&self) -> u64 {
        self.raft.applied()
    }

    /// Waits until this node has applied a command after `applied`.
    pub async fn applied_after(&self, applied: u64) {
        self.raft.applied_after(applied).await;
    }
}

impl Derived<'_> {
    /// Returns the state of each result in this node's replica.
    ///
    /// # Errors
    /// If the metadata store fails.
    pub async fn states(&self, targets: &[DerivedTarget]) -> Result<Vec<ResultState>, OpError> {
        self.read_states(Consistency::Stale, targets).await
    }

    async fn read_states(
        &self,
        consistency: Consistency,
        targets: &[DerivedTarget],
    ) -> Result<Vec<ResultState>, OpError> {
        let (tenant, this_node, wall) = (self.tenant, self.ops.node, self.ops.world.wall());
        let targets = targets.to_vec();
        let read = move |tables: &dyn Reader| {
            let now = query::log_time(tables)?.max(wall);
            let state = |target: &DerivedTarget| -> Result<ResultState, TableError> {
                let Some(row) = query::derived::result(tables, tenant, target, now)? else {
                    return Ok(ResultState::Open(None));
                };
                Ok(match row.status {
                    DerivedStatus::Claimed { node, until } if node != this_node && until > now => {
                        ResultState::Busy
                    }
                    DerivedStatus::Claimed { .. } => ResultState::Open(Some(row)),
                    _ => ResultState::Finished(row),
                })
            };
            targets.iter().map(state).collect()
        };
        Ok(self.ops.raft.query(consistency, read).await?)
    }

    /// Claims results and returns their states afterwards. This node holds those that are open.
    ///
    /// # Errors
    /// If the cluster is unavailable.
    pub async fn claim(&self, targets: &[DerivedTarget]) -> Result<Vec<ResultState>, OpError> {
        self.propose_claim(targets, CLAIM_SECONDS).await?;
        self.read_states(Consistency::Linearizable, targets).await
    }

    /// Lets other nodes continue at once. If this fails, they wait until the claims expire.
    pub async fn release(&self, targets: &[DerivedTarget]) {
        if let Err(error) = self.propose_claim(targets, 0).await {
            tracing::debug!(%error, "cannot release claims on derived results");
        }
    }

    /// Renews claims until `work` has finished.
    pub async fn holding<T>(&self, targets: &[DerivedTarget], work: impl Future<Output = T>) -> T {
        let renew = async {
            loop {
                self.ops.world.sleep(RENEW_EVERY).await;
                if let Err(error) = self.propose_claim(targets, CLAIM_SECONDS).await {
                    tracing::debug!(%error, "cannot renew claims on derived results");
                }
            }
        };
        tokio::select! {
            biased;
            output = work => output,
            never = renew => never,
        }
    }

    async fn propose_claim(&self, targets: &[DerivedTarget], seconds: u32) -> Result<(), OpError> {
        let claim = Claim { tenant: self.tenant, targets: targets.to_vec(), seconds };
        self.ops.propose_as_node(claim).await
    }

    /// Stores parts durably with one command. Parts that another node stored first are discarded.
    ///
    /// # Errors
    /// If the drives or the cluster are unavailable.
    pub async fn append(&self, new_parts: &[NewPart]) -> Result<(), OpError> {
        let (ops, tenant) = (self.ops, self.tenant);
        let ticket = ops.lease.ticket();
        let mut pieces = Vec::new();
        for part in new_parts {
            let prefix = source_id(&part.target.source).0;
            for piece in part.bytes.chunks(PIECE_BYTES) {
                let generation = ticket.next().ok_or(OpError::unavailable())?;
                let payload = bytes::Bytes::from([&prefix, piece].concat()).into();
                pieces.push(chunkstore::NewChunk { tenant, generation, payload, expected: None });
            }
        }
        let written = ops.write_chunks(pieces).await;
        let copies = written.iter().flatten();
        let copies: Vec<_> =
            copies.filter_map(|it| Some((it.hash, it.written?.generation))).collect();
        let written: Result<Vec<_>, OpError> = written.into_iter().collect();
        let mut chunks = written.inspect_err(|_| ops.drop_redundant(tenant, &copies))?.into_iter();
        let parts = new_parts.iter().map(|part| DerivedPart {
            target: part.target.clone(),
            offset: part.offset,
            units: part.units,
            chunks: chunks.by_ref().take(part.bytes.len().div_ceil(PIECE_BYTES)).collect(),
            end: part.end.clone(),
        });
        let append = Append { tenant, parts: parts.collect() };
        let appended = ops.propose_as_node(append).await;
        match &appended {
            Ok(redundant) => ops.drop_redundant(tenant, &redundant.0),
            Err(OpError::Refused(_)) => ops.drop_refused(tenant, copies).await,
            // The command may still be applied. If not, the scan for orphans finds the copies.
            Err(_) => {}
        }
        drop(ticket);
        appended.map(drop)
    }

    /// Returns the bytes of all parts of a result.
    ///
    /// # Errors
    /// If a chunk cannot be read.
    pub async fn read(&self, result: &DerivedResult) -> Result<Vec<u8>, OpError> {
        let hashes: Vec<Sha256> = result.chunks.iter().map(|chunk| chunk.hash).collect();
        let mut bytes = Vec::new();
        for chunk in self.read_chunks(hashes).await? {
            bytes.extend_from_slice(chunk?.get(PREFIX_BYTES..).unwrap_or_default());
        }
        Ok(bytes)
    }

    /// Returns the bytes of each source. They are read together, so the caller limits their size.
    ///
    /// # Errors
    /// If the metadata store fails. A source that cannot be read has its own error.
    pub async fn read_sources(
        &self,
        sources: &[&[Sha256]],
    ) -> Result<Vec<Result<Vec<u8>, OpError>>, OpError> {
        let mut chunks = self.read_chunks(sources.concat()).await?.into_iter();
        let join = |source: &&[Sha256]| {
            let own: Vec<_> = chunks.by_ref().take(source.len()).collect();
            Ok(own.into_iter().collect::<Result<Vec<Bytes>, OpError>>()?.concat())
        };
        Ok(sources.iter().map(join).collect())
    }

    /// Returns whether one of these chunks is known to be lost, so that a retry cannot help.
    ///
    /// # Errors
    /// If the metadata store fails.
    pub async fn is_lost(&self, source: &[Sha256]) -> Result<bool, OpError> {
        let (tenant, hashes) = (self.tenant, source.iter().copied().collect::<BTreeSet<_>>());
        let read = move |tables: &dyn Reader| {
            for hash in hashes {
                if chunk::intact(tables, tenant, hash)?.is_none() {
                    return Ok(true);
                }
            }
            Ok(false)
        };
        self.ops.read_local(read).await
    }

    async fn read_chunks(
        &self,
        hashes: Vec<Sha256>,
    ) -> Result<Vec<Result<Bytes, OpError>>, OpError> {
        let tenant = self.tenant;
        let locate = move |tables: &dyn Reader| -> Result<Vec<Option<ChunkKey>>, TableError> {
            let key = |hash: Sha256| {
                let row = chunk::present(tables, tenant, hash)?;
                Ok(row.map(|row| ChunkKey { tenant, hash, generation: row.generation }))
            };
            hashes.into_iter().map(key).collect()
        };
        let keys = self.ops.read_local(locate).await?;
        let present = keys.iter().flatten().copied().collect();
        let mut read = exempt::read_for_derived(self.ops, present).await;
        read.reverse();
        let each = keys.iter().map(|key| match key.and_then(|_| read.pop()) {
            Some(chunk) => Ok(chunk?.plain),
            None => Err(OpError::Unreadable(Box::new(ContentDeleted))),
        });
        Ok(each.collect())
    }
}
