//! Reads one chunk whose shards are on several nodes. Only a verified chunk is returned.
//!
//! Local shards come first, then the nodes that the current layout (the versioned list of drives)
//! assigns the chunk to, then those of earlier layouts, then all others. One request runs per
//! missing shard. If responses are unusually slow, a hedged request goes to one more node.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use chunkstore_core::gather::{AssembledChunk, ShardCollector};
use chunkstore_core::shard::ChunkKey;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use node_base::{Duration, NodeId};
use node_world::{BoxFuture, Class};

use super::{Reply, Request, Shard};
use crate::drive::deadline::{DEADLINE, HUNG_AFTER};
use crate::store::{Inner, lock};

const BACKGROUND_HEDGE_DELAY: Duration = Duration::from_secs(5);

pub(crate) struct CollectResult {
    /// `None` if too few intact shards were found.
    pub(crate) assembled: Option<AssembledChunk>,
    /// The shards found, and the number that decoding needs (unknown without any shard).
    pub(crate) intact: usize,
    pub(crate) needed: Option<usize>,
    /// The number of nodes that did not respond, including this one if a needed drive hangs.
    pub(crate) unresponsive: usize,
    /// A shard was corrupt, or absent from its target node.
    pub(crate) is_damaged: bool,
}

/// A node, its shards if it responded, and its latency.
type PeerResponse = (NodeId, Option<Vec<Shard>>, Duration);

struct ClusterRead {
    inner: Arc<Inner>,
    key: ChunkKey,
    class: Class,
    gather: ShardCollector<NodeId>,
    /// The nodes still to ask, and whether each must verify its shards before sending them.
    queue: VecDeque<(NodeId, bool)>,
    /// Each node is retried at most once after a corrupt shard, and once for additional shards.
    asked_again: BTreeSet<NodeId>,
    asked_for_more: BTreeSet<NodeId>,
    /// Nodes that returned shards, and may have more.
    responders: BTreeSet<NodeId>,
    /// Nodes that have no shard of the chunk.
    empty: BTreeSet<NodeId>,
    needed_guess: usize,
    unresponsive: usize,
    is_damaged: bool,
}

impl Inner {
    /// Returns all peers, in the order in which to ask them for a chunk's shards.
    ///
    /// `stripe` is the number of shards, if the chunk is known to be striped. Equally good peers
    /// then follow this node in the order of their ids: a download needs few peers, and the reads
    /// of different nodes go to different ones. Otherwise the chunk may have copies on only the
    /// first peers in placement order.
    pub(super) fn peers_to_read(&self, key: &ChunkKey, stripe: Option<usize>) -> Vec<NodeId> {
        let layout = self.layout();
        let shards = stripe.unwrap_or_else(|| layout.current().profile().shards());
        let mut nodes = layout.nodes_of(key, shards);
        nodes.extend(
            self.peer_ids().into_iter().filter(|node| layout.drives_of(*node).next().is_none()),
        );
        nodes.retain(|node| *node != self.settings.node);
        let targets = layout.ranked(key, shards);
        let targets: Vec<NodeId> = targets.into_iter().filter_map(|d| layout.node_of(d)).collect();
        let rank = |node: &NodeId| {
            let zone = layout.zone_of(*node) != Some(&*self.settings.zone);
            let is_target = targets.contains(node);
            let distance = node.0.wrapping_sub(self.settings.node.0);
            (
                self.is_unreachable(*node),
                !is_target,
                zone,
                (is_target && stripe.is_some()).then_some(distance),
            )
        };
        // The sort is stable, so ties stay in placement order.
        nodes.sort_by_cached_key(rank);
        nodes
    }

    pub(crate) async fn collect(self: &Arc<Self>, key: ChunkKey, class: Class) -> CollectResult {
        let (nodes, profile) = (self.peers_to_read(&key, None), self.layout().current().profile());
        let reading = ClusterRead {
            inner: Arc::clone(self),
            key,
            class,
            gather: ShardCollector::new(key),
            queue: nodes.into_iter().map(|node| (node, false)).collect(),
            asked_again: BTreeSet::new(),
            asked_for_more: BTreeSet::new(),
            responders: BTreeSet::new(),
            empty: BTreeSet::new(),
            needed_guess: usize::from(profile.data),
            unresponsive: 0,
            is_damaged: false,
        };
        reading.run().await
    }
}

impl ClusterRead {
    async fn run(mut self) -> CollectResult {
        let mut has_skipped_drive = self.read_local(HUNG_AFTER).await;
        let mut running = FuturesUnordered::new();
        let mut hedges = 0;
        loop {
            if let Some(assembled) = self.try_finish().await {
                return self.finish(Some(assembled));
            }
            if running.is_empty() && self.queue.is_empty() {
                // The first requests guessed the number of shards, and may have asked for too few.
                let mut again = std::mem::take(&mut self.responders);
                again.retain(|node| self.asked_for_more.insert(*node));
                self.queue.extend(again.into_iter().map(|node| (node, true)));
            }
            if has_skipped_drive && running.is_empty() && self.queue.is_empty() {
                // The other shards do not suffice, and the drive may only be slow.
                has_skipped_drive = false;
                if self.read_local(DEADLINE).await {
                    self.unresponsive += 1;
                }
                continue;
            }
            let wanted = self.gather.missing_count().unwrap_or(self.needed_guess).max(1) + hedges;
            while running.len() < wanted {
                let Some((node, check)) = self.queue.pop_front() else { break };
                running.push(self.call(node, check));
            }
            let hedge_delay = match self.class {
                // No client is waiting, so early hedging would only add load.
                Class::ShardBackground => BACKGROUND_HEDGE_DELAY,
                _ => lock(&self.inner.peers.latencies).hedge_delay(),
            };
            tokio::select! {
                biased;
                response = running.next(), if !running.is_empty() => match response {
                    Some(response) => self.add_response(response),
                    None => return self.finish(None),
                },
                () = self.inner.world.sleep(hedge_delay), if !self.queue.is_empty() => hedges += 1,
                else => return self.finish(None),
            }
        }
    }

    /// Returns whether a shard was left out because its drive has not responded for `timeout`.
    async fn read_local(&mut self, timeout: Duration) -> bool {
        let skip = self.gather.indexes();
        let local = self.inner.read_responsive(self.key, skip, u8::MAX, false, timeout).await;
        self.is_damaged |= local.is_damaged;
        let own = self.inner.settings.node;
        for (header, body) in local.shards {
            self.gather.add(own, header, body);
        }
        local.is_partial
    }

    fn call(&self, node: NodeId, check: bool) -> BoxFuture<PeerResponse> {
        let inner = Arc::clone(&self.inner);
        let lacking = self.gather.missing_count().unwrap_or(self.needed_guess).clamp(1, 255);
        let request = Request::Get {
            key: self.key.into(),
            // Discarded shards are not skipped: the node may have an intact copy.
            skip: self.gather.indexes(),
            count: lacking as u8,
            check,
        };
        let class = self.class;
        Box::pin(async move {
            let begun = inner.world.now();
            let reply = inner.call(node, class, &request, &[]).await;
            let shards = match reply {
                Ok((Reply::Get, shards)) => Some(shards),
                _ => None,
            };
            (node, shards, inner.world.now().since(begun))
        })
    }

    fn add_response(&mut self, (node, shards, took): PeerResponse) {
        let Some(shards) = shards else {
            self.unresponsive += 1;
            return;
        };
        let had_some = self.asked_again.contains(&node) || self.asked_for_more.contains(&node);
        match (shards.is_empty(), had_some) {
            (true, false) => drop(self.empty.insert(node)),
            (true, true) => {}
            (false, _) => drop(self.responders.insert(node)),
        }
        if !shards.is_empty() && self.class == Class::ShardForeground {
            lock(&self.inner.peers.latencies).record(took);
        }
        for (header, body) in shards {
            self.gather.add(node, header, body);
        }
    }

    /// Decodes the chunk if there are enough shards. A node that sent a corrupt shard is asked
    /// again with verification, so that it detects the damage itself.
    async fn try_finish(&mut self) -> Option<AssembledChunk> {
        while self.gather.missing_count() == Some(0) {
            let mut gather = std::mem::replace(&mut self.gather, ShardCollector::new(self.key));
            let finish = move || {
                let result = gather.finish();
                (gather, result)
            };
            let (gather, result) = self.inner.world.blocking(finish).await;
            self.gather = gather;
            let bad = match result {
                Ok(assembled) => return Some(assembled),
                Err(bad) => bad,
            };
            self.is_damaged = true;
            for (node, index) in bad {
                if node == self.inner.settings.node {
                    self.inner.verify_local_shard(&self.key, index).await;
                } else if self.asked_again.insert(node) {
                    self.queue.push_back((node, true));
                }
            }
        }
        None
    }

    fn finish(mut self, assembled: Option<AssembledChunk>) -> CollectResult {
        if let Some(assembled) = assembled.as_ref().filter(|_| !self.empty.is_empty()) {
            let layout = self.inner.layout();
            let targets = layout.ranked(&self.key, assembled.header.shape.shards()).into_iter();
            let mut targets = targets.filter_map(|target| layout.node_of(target));
            self.is_damaged |= targets.any(|target| self.empty.contains(&target));
        }
        CollectResult {
            assembled,
            intact: self.gather.indexes().len(),
            needed: self.gather.needed(),
            unresponsive: self.unresponsive,
            is_damaged: self.is_damaged,
        }
    }
}

impl Inner {
    /// Verifies a local shard that failed to decode.
    async fn verify_local_shard(self: &Arc<Self>, key: &ChunkKey, index: u8) {
        let (inner, key) = (Arc::clone(self), *key);
        let verify = move |stalled: &[usize]| {
            for (at, local) in inner.sources(&key) {
                if local.shard_id.index() == index && !stalled.contains(&at) {
                    // The read marks the shard if it is corrupt.
                    drop(crate::store::read::read_checked(&inner.drives[at], &local));
                }
            }
        };
        self.read_avoiding_stalled(HUNG_AFTER, verify).await;
    }
}
