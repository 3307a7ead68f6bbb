//! Reads, rebuilds and writes the shards of a batch of repairs, with one call per drive or peer.
//!
//! Every result belongs to one chunk, so a chunk that fails does not hold up the others.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use chunkstore_core::gather::AssembledChunk;
use chunkstore_core::shard::ChunkKey;
use chunkstore_core::stripe::encode;
use futures_util::StreamExt;
use futures_util::future::join_all;
use node_base::buffer::BufferPool;
use node_base::{DriveId, NodeId};
use node_world::Class;

use super::collect_many::SINGLE_READS;
use super::read::read_checked;
use super::rebuild::{RepairError, RepairWork};
use super::{Inner, lock};
use crate::drive::ReadError;
use crate::peer::{PutStatus, Reply, Request, Shard};

/// Shards of one chunk, each with its destination.
pub(super) type Outgoing = Vec<(Shard, DriveId)>;

impl Inner {
    /// Returns the shards to write for each chunk, or `None` if it is lost.
    pub(super) async fn prepare_shards(
        self: &Arc<Self>,
        works: &[&RepairWork],
    ) -> Vec<Result<Option<Outgoing>, RepairError>> {
        let moved = self.read_moved(works).await;
        let mut prepared: Vec<_> = moved.into_iter().map(|shards| shards.map(Some)).collect();
        let needs_rebuild = |at: &usize| prepared[*at].is_ok() && !works[*at].rebuilds.is_empty();
        let positions: Vec<usize> = (0..works.len()).filter(needs_rebuild).collect();
        let located: Vec<_> = positions.iter().map(|at| &works[*at].located).collect();
        let (mut chunks, mut retries) = (Vec::with_capacity(positions.len()), Vec::new());
        for (at, assembled) in positions.into_iter().zip(self.collect_many(&located, false).await) {
            let key = works[at].located.key;
            match assembled {
                Some(assembled) => chunks.push((at, assembled, works[at].rebuilds.clone())),
                None => retries.push(async move {
                    (at, Box::pin(self.collect(key, Class::ShardBackground)).await)
                }),
            }
        }
        let mut retries = futures_util::stream::iter(retries).buffer_unordered(SINGLE_READS);
        while let Some((at, collected)) = retries.next().await {
            match collected.assembled.map(|it| AssembledChunk { plain: None, ..it }) {
                Some(assembled) => chunks.push((at, assembled, works[at].rebuilds.clone())),
                None if collected.unresponsive > 0 => prepared[at] = Err(RepairError::Unreadable),
                None => prepared[at] = Ok(None),
            }
        }
        if chunks.is_empty() {
            return prepared;
        }
        let buffers = self.buffers.clone();
        let rebuild = move || {
            let each = chunks.into_iter();
            each.map(|(at, chunk, to)| (at, rebuild_shards(&chunk, &to, &buffers))).collect()
        };
        let rebuilt: Vec<(usize, Outgoing)> = self.world.blocking(rebuild).await;
        for (at, rebuilt) in rebuilt {
            if let Ok(Some(shards)) = &mut prepared[at] {
                shards.extend(rebuilt);
            }
        }
        prepared
    }

    /// Returns the verified shards that each chunk moves.
    pub(super) async fn read_moved(
        self: &Arc<Self>,
        works: &[&RepairWork],
    ) -> Vec<Result<Outgoing, RepairError>> {
        let mut by_drive: BTreeMap<DriveId, Vec<(usize, ChunkKey, u8, DriveId)>> = BTreeMap::new();
        for (at, work) in works.iter().enumerate() {
            for (index, from, to) in &work.moves {
                by_drive.entry(*from).or_default().push((at, work.located.key, *index, *to));
            }
        }
        let reads = by_drive.into_iter().map(|(from, moves)| async move {
            let (inner, wanted) = (Arc::clone(self), moves.clone());
            let read = move || {
                let each = wanted.iter();
                each.map(|(_, key, index, _)| inner.read_to_move(key, *index, from)).collect()
            };
            let shards: Option<Vec<_>> = self.read_drives(&[from], read).await;
            let shards = shards.unwrap_or_else(|| vec![Err(RepairError::Unreadable); moves.len()]);
            moves.into_iter().zip(shards)
        });
        let mut moved = vec![Ok(Outgoing::new()); works.len()];
        for ((at, .., to), shard) in join_all(reads).await.into_iter().flatten() {
            match (&mut moved[at], shard) {
                (Ok(shards), Ok(shard)) => shards.extend(shard.map(|shard| (shard, to))),
                (result, Err(error)) => *result = Err(error),
                (Err(_), Ok(_)) => {}
            }
        }
        moved
    }

    /// Returns `None` if the shard has left the drive. Blocks.
    fn read_to_move(
        &self,
        key: &ChunkKey,
        index: u8,
        from: DriveId,
    ) -> Result<Option<Shard>, RepairError> {
        let Some((on, local)) = self.shard_at(key, index, from) else { return Ok(None) };
        match read_checked(&self.drives[on], &local) {
            Ok((header, body)) => Ok(Some((header, Bytes::from(body)))),
            Err(ReadError::Removed) => Ok(None),
            Err(_) => Err(RepairError::Unreadable),
        }
    }

    /// Returns the shards of each chunk that became durable. `needs_scan` triggers a repair scan on
    /// the receivers.
    pub(super) async fn send_shards(
        self: &Arc<Self>,
        chunks: &[&[(Shard, DriveId)]],
        needs_scan: bool,
    ) -> Vec<Vec<(u8, DriveId)>> {
        let layout = self.layout();
        let mut by_node: BTreeMap<NodeId, Vec<(usize, &Shard, DriveId)>> = BTreeMap::new();
        for (at, shards) in chunks.iter().enumerate() {
            for (shard, to) in *shards {
                if let Some(node) = layout.node_of(*to) {
                    by_node.entry(node).or_default().push((at, shard, *to));
                }
            }
        }
        let mut puts = Vec::with_capacity(by_node.len());
        for (node, writes) in &by_node {
            let (shards, drives) = writes.iter().map(|(_, it, to)| ((*it).clone(), *to)).unzip();
            puts.push(self.put_repaired(*node, drives, shards, needs_scan));
        }
        let statuses = join_all(puts).await;
        let mut written = vec![Vec::new(); chunks.len()];
        for (writes, statuses) in by_node.values().zip(statuses) {
            for ((at, (header, _), to), status) in writes.iter().zip(statuses) {
                match status {
                    PutStatus::Durable => written[*at].push((header.index, *to)),
                    PutStatus::Full | PutStatus::Failed | PutStatus::NoSuchDrive => {
                        lock(&self.refusing).insert(*to, self.world.now());
                    }
                    PutStatus::ChecksumMismatch => {}
                }
            }
        }
        written
    }

    /// Returns no status if the node does not respond.
    async fn put_repaired(
        self: &Arc<Self>,
        node: NodeId,
        drives: Vec<DriveId>,
        shards: Vec<Shard>,
        needs_scan: bool,
    ) -> Vec<PutStatus> {
        if node == self.settings.node {
            return self.store_shards(drives, shards, false).await;
        }
        let request = Request::Put { drives, needs_scan };
        match self.call(node, Class::ShardBackground, &request, &shards).await {
            Ok((Reply::Put(statuses), _)) => statuses,
            _ => Vec::new(),
        }
    }
}

fn rebuild_shards(
    assembled: &AssembledChunk,
    wanted: &[(u8, DriveId)],
    buffers: &BufferPool,
) -> Outgoing {
    // Cannot fail: the chunk was encoded with these parameters before.
    let shards = encode(assembled.header.shape, &assembled.stored, buffers).unwrap_or_default();
    let rebuild_shard = |(index, to): &(u8, DriveId)| {
        let body = shards.get(usize::from(*index))?.clone();
        Some(((assembled.header.for_shard(*index, &body), body), *to))
    };
    wanted.iter().filter_map(rebuild_shard).collect()
}
