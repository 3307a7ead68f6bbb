//! Lost chunks: those of which too few shards remain.
//!
//! A lost chunk keeps its record and gets a replicated mark. The next upload of the same bytes, or
//! a repair from a backup, replaces it for every file that contains it.
//!
//! Reads, repair scans and the [content check](check) all report losses. A loss is recorded only
//! if every node has responded.

pub(crate) mod check;
pub(crate) mod reuse;

use std::collections::BTreeMap;
use std::ops::{ControlFlow, Range};

use chunkstore::ChunkKey;
use node_base::limits::LOST_CHUNKS_BATCH_MAX;
use node_base::plant::{self, Bug};
use node_base::{Duration, NodeId, Sha256, TenantId};
use raft_meta::query::chunk::{self, ChunkState};
use raft_meta::query::lost::{self, Cursor, Damage, FilePage, LostFile};
use raft_meta::query::version;
use raft_meta::table::chunk::{Chunk, LostChunks};
use raft_meta::table::cluster::{DesiredRole, Nodes};
use raft_meta::table::conflict::Conflicts;
use raft_meta::table::item::{Content, Versions};
use raft_meta::{Reader, TableError, command, table};
use tokio::sync::Mutex;

use crate::call::Ops;
use crate::error::OpError;

/// How long a failed read waits for its loss to be recorded. The background loop does the rest.
const RECORD_WITHIN: Duration = Duration::from_secs(2);
/// How long the list of lost files waits for this node's metadata to be current.
const CATCH_UP_WITHIN: Duration = Duration::from_secs(2);

/// The result of reading a chunk.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ChunkHealth {
    Readable,
    Lost,
    /// A node or drive does not respond, or the chunk was replaced meanwhile. Try again later.
    Unknown,
    /// The tenant has no such chunk.
    Absent,
}

/// The operations on lost content. They check no permissions.
#[derive(Clone, Copy)]
pub struct LossOps<'a> {
    ops: &'a Ops,
}

impl Ops {
    pub fn losses(&self) -> LossOps<'_> {
        LossOps { ops: self }
    }
}

impl LossOps<'_> {
    /// Reads and verifies chunks, and records or clears their loss. Needs no encryption key.
    ///
    /// # Errors
    /// If the metadata cannot be read or the result cannot be committed.
    pub async fn check_chunks(
        self,
        tenant: TenantId,
        hashes: &[Sha256],
    ) -> Result<Vec<ChunkHealth>, OpError> {
        let hashes = hashes.to_vec();
        let read = move |tables: &dyn Reader| {
            hashes.iter().map(|hash| Record::find(tables, tenant, *hash)).collect()
        };
        let found: Vec<Option<Record>> = self.ops.read_linearizable(read).await?;
        let records: Vec<Record> = found.iter().flatten().copied().collect();
        let mut results = Box::pin(examine(self.ops, &records)).await?.into_iter();
        let results = found.iter().map(|record| record.and_then(|_| results.next()));
        Ok(results.map(|health| health.unwrap_or(ChunkHealth::Absent)).collect())
    }

    /// Checks every chunk of a lost file. A read stops at the first lost chunk, so more of the file
    /// may be corrupt than is recorded.
    ///
    /// # Errors
    /// See [`Self::check_chunks`].
    pub async fn check_file(self, file: &LostFile) -> Result<(), OpError> {
        let (tenant, conflict, numbered) =
            (file.tenant, file.conflict, file.file.zip(file.version));
        let mut next = Some(0);
        while let Some(from) = next {
            let read = move |tables: &dyn Reader| {
                let row = match (numbered, conflict) {
                    (Some((id, number)), _) => {
                        table::get::<Versions>(tables, &(tenant, id, number))?
                    }
                    (None, Some(id)) => {
                        table::get::<Conflicts>(tables, &(tenant, id))?.and_then(|it| it.content)
                    }
                    (None, None) => None,
                };
                row.map_or(Ok(None), |row| version::chunks(tables, tenant, &row.content, from))
            };
            let Some(page) = self.ops.read_local(read).await? else { break };
            let hashes: Vec<Sha256> = page.chunks.iter().map(|chunk| chunk.hash).collect();
            self.check_chunks(tenant, &hashes).await?;
            next = page.next;
        }
        Ok(())
    }

    /// Returns a page of the files with a recorded loss, from this node's metadata, so that it
    /// also works without a quorum.
    ///
    /// # Errors
    /// If the metadata cannot be read.
    pub async fn files(
        self,
        tenant: Option<TenantId>,
        after: Option<Cursor>,
        limit: usize,
    ) -> Result<FilePage, OpError> {
        self.ops
            .read_local(move |tables| lost::files(tables, Damage::Recorded, tenant, after, limit))
            .await
    }

    /// Returns whether any node suspects a loss that [`Self::files`] does not list. Call it first,
    /// so that a list that counts as complete includes all that the checks have found.
    ///
    /// # Errors
    /// If the metadata cannot be read.
    pub async fn is_list_incomplete(self) -> Result<bool, OpError> {
        let ops = self.ops;
        let reports = Box::pin(ops.store.reports(&[])).await;
        let is_unchecked = reports.values().any(|report| report.has_unchecked_content);
        if is_unchecked || ops.read_local(lost::pending_check).await?.is_some() {
            return Ok(true);
        }
        let catch_up = Box::pin(ops.read_linearizable(lost::pending_check));
        Ok(!matches!(ops.world.within(CATCH_UP_WITHIN, catch_up).await, Ok(Ok(None))))
    }

    /// Records the losses before the reader reports its failure, so that `status` agrees with it.
    pub(crate) async fn report_failed_reads(self, keys: Vec<ChunkKey>) {
        let record = Box::pin(record_failed_reads(self.ops, keys));
        if !matches!(self.ops.world.within(RECORD_WITHIN, record).await, Ok(Ok(()))) {
            tracing::debug!("a failed read is left to the background check");
        }
    }
}

/// A chunk as the metadata describes it.
#[derive(Clone, Copy)]
struct Record {
    key: ChunkKey,
    row: Chunk,
    is_lost: bool,
}

impl Record {
    fn new(
        tables: &dyn Reader,
        tenant: TenantId,
        hash: Sha256,
        row: Chunk,
    ) -> Result<Self, TableError> {
        let is_lost = table::get::<LostChunks>(tables, &(tenant, hash))? == Some(row.generation);
        Ok(Self { key: ChunkKey { tenant, hash, generation: row.generation }, row, is_lost })
    }

    fn find(
        tables: &dyn Reader,
        tenant: TenantId,
        hash: Sha256,
    ) -> Result<Option<Self>, TableError> {
        let row = chunk::present(tables, tenant, hash)?;
        row.map(|row| Self::new(tables, tenant, hash, row)).transpose()
    }
}

/// Returns whether any chunk of the tenant is recorded as lost.
pub(crate) fn has_any(tables: &dyn Reader, tenant: TenantId) -> Result<bool, TableError> {
    let mut is_found = false;
    table::scan::<LostChunks>(tables, &(tenant,), &mut |_, _| {
        is_found = true;
        ControlFlow::Break(())
    })?;
    Ok(is_found)
}

/// Returns the first chunk in a range of bytes that is recorded as lost.
pub(crate) fn first_in_range(
    tables: &dyn Reader,
    tenant: TenantId,
    content: &Content,
    range: &Range<u64>,
) -> Result<Option<ChunkKey>, TableError> {
    let mut current = version::page_of_byte(tables, tenant, content, range.start)?;
    while let Some(page) = current {
        let mut offset = page.offset;
        for listed in &page.chunks {
            if offset >= range.end {
                return Ok(None);
            }
            offset += u64::from(listed.size);
            if offset > range.start
                && table::has::<LostChunks>(tables, &(tenant, listed.hash))?
                && let Some(record) = Record::find(tables, tenant, listed.hash)?
                && record.is_lost
            {
                return Ok(Some(record.key));
            }
        }
        let Some(next) = page.next else { break };
        current = version::chunks(tables, tenant, content, next)?;
    }
    Ok(None)
}

async fn record_failed_reads(ops: &Ops, keys: Vec<ChunkKey>) -> Result<(), OpError> {
    if keys.is_empty() {
        return Ok(());
    }
    let failed = keys.clone();
    let read = move |tables: &dyn Reader| {
        let mut records = Vec::new();
        for key in failed {
            let record = Record::find(tables, key.tenant, key.hash)?;
            records.extend(record.filter(|record| record.key == key && !record.is_lost));
        }
        Ok(records)
    };
    let records = ops.read_local(read).await?;
    if !examine(ops, &records).await?.contains(&ChunkHealth::Unknown) {
        ops.store.forget_failed_reads(&keys);
    }
    Ok(())
}

async fn probe(ops: &Ops, record: &Record) -> ChunkHealth {
    // One read can miss a shard that is moving between two nodes.
    for _ in 0..if record.is_lost { 1 } else { 2 } {
        match Box::pin(ops.store.probe(&record.key)).await {
            Ok(()) => return ChunkHealth::Readable,
            Err(error) if error.is_lost() || record.is_lost => {}
            Err(_) => return ChunkHealth::Unknown,
        }
    }
    ChunkHealth::Lost
}

/// Reads the chunks, and commits every result that differs from its record.
async fn examine(ops: &Ops, records: &[Record]) -> Result<Vec<ChunkHealth>, OpError> {
    let searched = ops.store.searched_nodes();
    let mut results = vec![ChunkHealth::Unknown; records.len()];
    let (mut lost, mut found) = (Vec::new(), Vec::new());
    for (at, record) in records.iter().enumerate() {
        results[at] = probe(ops, record).await;
        match (results[at], record.is_lost) {
            (ChunkHealth::Lost, false) => lost.push(at),
            (ChunkHealth::Readable, true) => found.push(record.key),
            // Each further chunk could wait for the same timeout.
            (ChunkHealth::Unknown, _) => break,
            _ => {}
        }
    }
    if lost.is_empty() && found.is_empty() {
        return Ok(results);
    }
    if !found.is_empty() {
        set_lost(ops, &found, false).await?;
        tracing::warn!(chunks = found.len(), "lost chunks can be read again");
    }
    let is_certain = ops.read_linearizable(move |tables| are_all_nodes(tables, &searched)).await?;
    let current = chunk_states(ops, lost.iter().map(|at| records[*at].key).collect()).await?;
    if is_certain {
        record_losses(ops, &current).await?;
        // The caller may read this node's replica next.
        ops.read_linearizable(|_| Ok(())).await?;
    }
    for (at, (_, state)) in lost.into_iter().zip(current) {
        if !is_certain || state != ChunkState::Committed {
            results[at] = ChunkHealth::Unknown;
        }
    }
    Ok(results)
}

/// A node that is catching up may not know yet of the node to which shards have moved.
fn are_all_nodes(tables: &dyn Reader, searched: &[NodeId]) -> Result<bool, TableError> {
    let nodes = table::all::<Nodes>(tables, &())?;
    Ok(nodes
        .iter()
        .all(|(_, node)| node.desired_role == DesiredRole::Removed || searched.contains(&node.id)))
}

/// Looks up whether stored copies are referenced, uncommitted or orphaned. The read is
/// linearizable: a stale replica could miss a new lease, and mistake its copies for orphans.
pub(crate) async fn chunk_states(
    ops: &Ops,
    keys: Vec<ChunkKey>,
) -> Result<Vec<(ChunkKey, ChunkState)>, OpError> {
    if keys.is_empty() {
        return Ok(Vec::new());
    }
    let read = move |tables: &dyn Reader| {
        let state = |key: &ChunkKey| {
            chunk::state(tables, key.tenant, key.hash, key.generation).map(|it| (*key, it))
        };
        keys.iter().map(state).collect()
    };
    ops.read_linearizable(read).await
}

pub(crate) fn keys_in_state(
    states: &[(ChunkKey, ChunkState)],
    wanted: ChunkState,
) -> Vec<ChunkKey> {
    states.iter().filter(|(_, state)| *state == wanted).map(|(key, _)| *key).collect()
}

/// Keeps a read, a scrub and a repair scan from all logging the same loss.
#[derive(Default)]
struct RecordingLock(Mutex<()>);

/// Records and logs the loss of the referenced chunks, unless it is already recorded.
pub(crate) async fn record_losses(
    ops: &Ops,
    states: &[(ChunkKey, ChunkState)],
) -> Result<(), OpError> {
    let lost = keys_in_state(states, ChunkState::Committed);
    if lost.is_empty() || plant::on(Bug::IgnoreLostChunk) {
        return Ok(());
    }
    let _recording = ops.state::<RecordingLock>().0.lock().await;
    // Every repair scan finds the same chunks again.
    let unrecorded = move |tables: &dyn Reader| {
        let mut keys = Vec::new();
        for key in lost {
            if table::get::<LostChunks>(tables, &(key.tenant, key.hash))? != Some(key.generation) {
                keys.push(key);
            }
        }
        Ok(keys)
    };
    let lost: Vec<ChunkKey> = ops.read_linearizable(unrecorded).await?;
    let Some(first) = lost.first() else { return Ok(()) };
    set_lost(ops, &lost, true).await?;
    tracing::error!(
        chunks = lost.len(),
        first = %first.hash,
        "chunks are lost: too few of their shards remain; `scaidrived lost-files` lists the files"
    );
    Ok(())
}

async fn set_lost(ops: &Ops, chunks: &[ChunkKey], are_lost: bool) -> Result<(), OpError> {
    let mut by_tenant: BTreeMap<TenantId, Vec<_>> = BTreeMap::new();
    for key in chunks {
        by_tenant.entry(key.tenant).or_default().push((key.hash, key.generation));
    }
    for (tenant, chunks) in by_tenant {
        for batch in chunks.chunks(LOST_CHUNKS_BATCH_MAX) {
            let mark =
                command::maintenance::ReportLost { tenant, chunks: batch.to_vec(), are_lost };
            ops.propose_as_node(mark).await?;
        }
    }
    Ok(())
}
