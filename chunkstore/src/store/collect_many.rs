//! Reads a batch of located chunks for background work.
//!
//! A batch takes one pass over the local drives, one message per peer, and one pass that decodes
//! and verifies. Nothing is diagnosed here: the caller reads a chunk that does not come out intact
//! again through [`Inner::collect`].

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use chunkstore_core::gather::{AssembledChunk, ShardCollector};
use chunkstore_core::shard::ChunkKey;
use futures_util::future::join_all;
use node_base::NodeId;
use node_world::Class;

use super::Inner;
use super::locate::LocatedChunk;
use crate::drive::deadline::HUNG_AFTER;
use crate::peer::{Request, Shard, WantedShards};

/// Chunks of one batch that are read on their own at the same time.
pub(super) const SINGLE_READS: usize = 4;

/// The arguments of one chunk's local read.
#[derive(Clone)]
struct LocalWanted {
    key: ChunkKey,
    skip: Vec<u8>,
    count: u8,
    check: bool,
}

impl Inner {
    /// Returns each chunk, verified, or `None` if its read met any damage or failure. The chunks
    /// must fit one [batch](super::throttle::Throttle::batch_len). Without `keeps_plain`, the
    /// content is dropped once it is verified: it can be far larger than its compressed shards.
    pub(super) async fn collect_many(
        self: &Arc<Self>,
        chunks: &[&LocatedChunk],
        keeps_plain: bool,
    ) -> Vec<Option<AssembledChunk>> {
        if chunks.is_empty() {
            return Vec::new();
        }
        let wanted: Vec<LocalWanted> =
            chunks.iter().map(|it| self.choose_local_shards(it)).collect();
        let inner = Arc::clone(self);
        let read = move |stalled: &[usize]| {
            let read = |LocalWanted { key, skip, count, check }: &LocalWanted| {
                (*key, inner.read_local_up_to(key, skip, *count, *check, stalled))
            };
            wanted.iter().map(read).collect::<Vec<_>>()
        };
        let (local, remote) =
            tokio::join!(self.read_avoiding_stalled(HUNG_AFTER, read), self.fetch_located(chunks));
        let decode = move || {
            let mut decoded = Vec::with_capacity(local.len());
            for (key, local) in local {
                let mut collector = ShardCollector::new(key);
                let fetched = remote.get(&key).into_iter().flatten().cloned();
                for (header, body) in local.shards.into_iter().chain(fetched) {
                    collector.add((), header, body);
                }
                let mut chunk = collector.finish().ok().filter(|_| !local.is_damaged);
                if let Some(chunk) = chunk.as_mut().filter(|_| !keeps_plain) {
                    chunk.plain = None;
                }
                decoded.push(chunk);
            }
            decoded
        };
        self.world.blocking(decode).await
    }

    /// Corrupt shards are not read. If there is one, all other local shards are verified, because
    /// damage often has a common cause.
    fn choose_local_shards(&self, chunk: &LocatedChunk) -> LocalWanted {
        let own = || chunk.found.iter().filter(|it| self.drive_index(it.drive).is_some());
        let is_corrupt = |index: &u8| own().all(|it| it.index != *index || !it.is_intact);
        let skip: Vec<u8> = own().map(|it| it.index).filter(is_corrupt).collect();
        let check = own().any(|it| !it.is_intact);
        let needed = u8::try_from(chunk.shape.needed()).ok().filter(|_| !check);
        LocalWanted { key: chunk.key, skip, count: needed.unwrap_or(u8::MAX), check }
    }

    /// Returns the shards that the chunks need in addition to the local ones.
    async fn fetch_located(
        self: &Arc<Self>,
        chunks: &[&LocatedChunk],
    ) -> BTreeMap<ChunkKey, Vec<Shard>> {
        let mut by_node: BTreeMap<NodeId, Vec<WantedShards>> = BTreeMap::new();
        for chunk in chunks {
            for (node, indexes) in self.choose_remote_shards(chunk) {
                let others = chunk.found.iter().map(|found| found.index);
                let skip: BTreeSet<u8> = others.filter(|it| !indexes.contains(it)).collect();
                let (key, skip) = (chunk.key.into(), skip.into_iter().collect());
                let count = u8::try_from(indexes.len()).unwrap_or(u8::MAX);
                by_node.entry(node).or_default().push(WantedShards { key, skip, count });
            }
        }
        let calls = by_node.into_iter().map(|(node, wanted)| async move {
            let request = Request::GetMany { wanted };
            let reply = self.call(node, Class::ShardBackground, &request, &[]).await;
            reply.map(|(_, shards)| shards).unwrap_or_default()
        });
        let mut by_chunk: BTreeMap<ChunkKey, Vec<Shard>> = BTreeMap::new();
        for shard in join_all(calls).await.into_iter().flatten() {
            by_chunk.entry(shard.0.key).or_default().push(shard);
        }
        by_chunk
    }

    /// Returns the shard indexes to request from each peer. Each node prefers the peers that follow
    /// it in the order of their ids, which spreads the reads of different nodes.
    fn choose_remote_shards(&self, chunk: &LocatedChunk) -> BTreeMap<NodeId, Vec<u8>> {
        let (own, mut remote): (Vec<_>, Vec<_>) =
            chunk.intact().into_iter().partition(|(_, drive)| self.drive_index(*drive).is_some());
        let mut taken: BTreeSet<u8> = own.into_iter().map(|(index, _)| index).collect();
        let (layout, mut chosen) = (self.layout(), BTreeMap::<NodeId, Vec<u8>>::new());
        let distance = |node: NodeId| node.0.wrapping_sub(self.settings.node.0);
        remote.sort_by_key(|(_, drive)| layout.node_of(*drive).map(distance));
        for (index, drive) in remote {
            if taken.len() < chunk.shape.needed()
                && let Some(node) = layout.node_of(drive)
                && taken.insert(index)
            {
                chosen.entry(node).or_default().push(index);
            }
        }
        chosen
    }
}
