//! What backups and tenant imports need from a node: a metadata snapshot, and chunk contents.
//!
//! A backup first takes a pin, which stops garbage collection, so every chunk in its snapshot
//! exists until the pin ends. A chunk is read through its current record, because it may have been
//! re-encoded since. These reads have low priority and verify the hash.

use std::collections::BTreeMap;

use bytes::Bytes;
use chunkstore::{ChunkKey, KnownChunk};
use futures_util::{StreamExt, TryStreamExt, stream};
use node_base::limits::STRIPE_MIN;
use node_base::{Sha256, TenantId, Timestamp};
use raft::MetadataDump;
use raft_meta::query::{chunk, restore};
use raft_meta::table::chunk::Chunk;
use raft_meta::table::restore::Integration;
use raft_meta::{Reader, TableError, command};

use crate::authority::Authority;
use crate::call::Ops;
use crate::error::OpError;
use crate::gate::exempt;

/// Attempts to read one chunk.
const READ_ATTEMPTS: usize = 3;
/// One call reads at most this many chunks, and stops at the one that reaches this many bytes.
const BATCH_CHUNKS_MAX: usize = 1_000;
const BATCH_BYTES: u64 = 8 << 20;
/// The limit for chunks that are read on their own.
const CONCURRENT_READS: usize = 4;

/// A chunk, and its row if it has one.
type Record = ((TenantId, Sha256), Option<Chunk>);

/// The result of reading a chunk for a backup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CopiedChunk {
    Intact(Bytes),
    /// The chunk no longer has a record.
    Gone,
    /// Too few of its shards remain.
    Lost,
}

#[derive(Clone, Copy)]
pub struct BackupOps<'a> {
    ops: &'a Ops,
}

impl Ops {
    pub fn backup(&self) -> BackupOps<'_> {
        BackupOps { ops: self }
    }
}

impl BackupOps<'_> {
    /// Creates a garbage collection pin, or renews the given one, and returns its id. Zero seconds
    /// release it.
    ///
    /// # Errors
    /// If the pin has expired, or the command cannot be committed.
    pub async fn pin(self, hold: Option<u64>, seconds: u32) -> Result<u64, OpError> {
        self.ops.propose_as_node(command::maintenance::PinChunks { hold, seconds }).await
    }

    /// Replicates the time of a complete backup.
    ///
    /// # Errors
    /// If the command cannot be committed.
    pub async fn record_backup(self, at: Timestamp) -> Result<(), OpError> {
        self.ops.propose_as_node(command::cluster::RecordBackup { at }).await?;
        // The next `status` reads this node's replica.
        self.ops.read_linearizable(|_| Ok(())).await
    }

    /// Returns the replicated time of the last backup in Unix seconds, from this node's metadata.
    ///
    /// # Errors
    /// If the metadata cannot be read.
    pub async fn last_backup_seconds(self) -> Result<Option<i64>, OpError> {
        Ok(self.ops.read_local(restore::last_backup).await?.map(|at| at.millis() / 1_000))
    }

    /// Returns what a restore has paused, from this node's metadata.
    ///
    /// # Errors
    /// If the metadata cannot be read.
    pub async fn paused(self) -> Result<Vec<Integration>, OpError> {
        self.ops.read_local(restore::paused).await
    }

    /// Resumes integrations, and returns those still paused.
    ///
    /// # Errors
    /// If the caller is no super administrator.
    pub async fn resume(
        self,
        authority: Authority<'_>,
        mut integrations: Vec<Integration>,
    ) -> Result<Vec<Integration>, OpError> {
        let paused = self.ops.read_linearizable(restore::paused).await?;
        integrations.retain(|kind| paused.contains(kind));
        let resume = command::cluster::Resume { integrations };
        self.ops.propose_as(authority, resume).await?;
        self.ops.read_linearizable(restore::paused).await
    }

    /// Returns a read view of the metadata that includes every acknowledged write.
    ///
    /// # Errors
    /// If the metadata cannot be read.
    pub async fn copy_tables(self) -> Result<MetadataDump, OpError> {
        Ok(self.ops.raft.dump().await?)
    }

    /// Stores chunks of a tenant that is being imported.
    ///
    /// # Errors
    /// If a chunk cannot be stored or the lease is lost. The search for orphans deletes the copies.
    pub async fn import_chunks(
        self,
        lease: command::JobLease,
        tenant: TenantId,
        contents: Vec<Bytes>,
    ) -> Result<(), OpError> {
        let (ticket, mut new) = (self.ops.lease().ticket(), Vec::new());
        for plain in contents {
            let (generation, payload) =
                (ticket.next().ok_or(OpError::unavailable())?, plain.into());
            new.push(chunkstore::NewChunk { tenant, generation, payload, expected: None });
        }
        let chunks = self.ops.write_chunks(new).await.into_iter().collect::<Result<_, _>>()?;
        self.ops.propose_as_node(command::transfer::ImportChunks { lease, chunks }).await.map(drop)
    }

    /// Records chunks of a tenant that is being imported as lost, by hash and size. Their files
    /// keep their ids, and a repair or an upload can supply the content.
    ///
    /// # Errors
    /// If the lease is lost or the cluster is unavailable.
    pub async fn import_lost_chunks(
        self,
        lease: command::JobLease,
        tenant: TenantId,
        lost: Vec<(Sha256, u32)>,
    ) -> Result<(), OpError> {
        let profile =
            self.ops.read_local(chunk::coding).await?.ok_or(OpError::unavailable())?.wanted;
        let (ticket, mut chunks, mut copies) = (self.ops.lease().ticket(), Vec::new(), Vec::new());
        for (hash, size) in lost {
            let generation = ticket.next().ok_or(OpError::unavailable())?;
            let written = Some(command::WrittenChunk { generation, stored_size: 0, profile });
            chunks.push(command::NewChunk { hash, size, written });
            copies.push((hash, generation));
        }
        self.ops.propose_as_node(command::transfer::ImportChunks { lease, chunks }).await?;
        let record = command::maintenance::ReportLost { tenant, chunks: copies, are_lost: true };
        self.ops.propose_as_node(record).await.map(drop)
    }

    /// Creates temporary tables on this node's drive.
    ///
    /// # Errors
    /// If the drive fails.
    pub async fn scratch_tables(self) -> Result<raft::ScratchTables, TableError> {
        self.ops.raft.scratch_tables().await
    }

    /// Reads and decodes the leading chunks of `wanted`: at least one, and about 8 MiB.
    ///
    /// # Errors
    /// If one is temporarily unreadable.
    pub async fn copy_chunks(
        self,
        wanted: &[(TenantId, Sha256)],
    ) -> Result<Vec<CopiedChunk>, OpError> {
        let wanted = wanted[..wanted.len().min(BATCH_CHUNKS_MAX)].to_vec();
        let records = self.ops.read_local(move |tables| leading_records(tables, wanted)).await?;
        let mut contents = self.read_small(&records).await;
        // A read on its own also finds out why one in a batch has failed.
        let mut reads = Vec::new();
        for (position, ((tenant, hash), _)) in records.into_iter().enumerate() {
            let plain = contents.remove(&position);
            reads.push(async move {
                match plain {
                    Some(plain) => Ok(CopiedChunk::Intact(plain)),
                    None => Box::pin(self.copy_chunk(tenant, hash)).await,
                }
            });
        }
        stream::iter(reads).buffered(CONCURRENT_READS).boxed().try_collect().await
    }

    /// Reads the small chunks together. Returns those that could be read, by their position.
    async fn read_small(self, records: &[Record]) -> BTreeMap<usize, Bytes> {
        let small = records.iter().enumerate().filter_map(|(position, &((tenant, hash), row))| {
            let Chunk { generation, profile, size, .. } = row?;
            let chunk = KnownChunk { key: ChunkKey { tenant, hash, generation }, profile, size };
            ((size as usize) < STRIPE_MIN).then_some((position, chunk))
        });
        let (positions, chunks): (Vec<_>, Vec<_>) = small.unzip();
        if chunks.is_empty() {
            return BTreeMap::new();
        }
        let began = self.ops.world.now();
        let reads = Box::pin(exempt::read_many_for_backup(self.ops, &chunks)).await;
        self.ops.store.transfers().rest_since(&self.ops.world, began).await;
        let reads = positions.into_iter().zip(reads);
        reads.filter_map(|(position, read)| Some((position, read.ok()?))).collect()
    }

    /// Reads and decodes a chunk.
    ///
    /// # Errors
    /// If it is temporarily unreadable.
    pub async fn copy_chunk(self, tenant: TenantId, hash: Sha256) -> Result<CopiedChunk, OpError> {
        let (mut tries, mut failed_key) = (READ_ATTEMPTS, None);
        loop {
            let began = self.ops.world.now();
            let found =
                self.ops.read_local(move |tables| chunk::present(tables, tenant, hash)).await?;
            let Some(found) = found else { return Ok(CopiedChunk::Gone) };
            let key = ChunkKey { tenant, hash, generation: found.generation };
            tries -= 1;
            let read = exempt::read_for_backup(self.ops, &key).await;
            self.ops.store.transfers().rest_since(&self.ops.world, began).await;
            if read.is_err() && Box::pin(self.ops.replacement(key)).await?.is_some() {
                tries += 1;
                continue;
            }
            match read {
                Ok(plain) => return Ok(CopiedChunk::Intact(plain)),
                // The same copy must fail twice, which rules out a concurrent re-encoding.
                Err(error) if error.is_lost() && failed_key == Some(key) => {
                    Box::pin(self.ops.losses().report_failed_reads(vec![key])).await;
                    return Ok(CopiedChunk::Lost);
                }
                Err(error) if tries == 0 => return Err(error.into()),
                Err(error) => failed_key = error.is_lost().then_some(key),
            }
        }
    }
}

/// Looks up chunks until they add up to [`BATCH_BYTES`].
fn leading_records(
    tables: &dyn Reader,
    wanted: Vec<(TenantId, Sha256)>,
) -> Result<Vec<Record>, TableError> {
    let (mut records, mut bytes) = (Vec::new(), 0);
    for (tenant, hash) in wanted {
        let row = chunk::present(tables, tenant, hash)?;
        records.push(((tenant, hash), row));
        bytes += row.map_or(0, |row| u64::from(row.size));
        if bytes >= BATCH_BYTES {
            break;
        }
    }
    Ok(records)
}
