//! Shard RPCs to other nodes: addresses, timeouts and failure detection.
//!
//! A node that fails a call becomes a *suspect*: it is asked last, and probed in the background
//! until it responds. Its return triggers a repair scan, which finds the shards that it missed.
//!
//! Every call has a timeout, which grows with recent latencies. An overdue client read or write
//! turns to other nodes, and keeps waiting for the slow one only if they do not suffice.

mod collect;
mod fetch;
mod outbox;
mod required;
mod serve;
mod spread;
mod wire;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, PoisonError, RwLock, Weak};

use bytes::Bytes;
use chunkstore_core::hedge::RecentLatencies;
use node_base::{Duration, NodeId, feature, limits};
use node_world::{Class, Instant, NetError, PeakDelay, Peer, World};

use crate::store::layout::ActiveLayouts;
use crate::store::{Inner, Store, lock, stats};
pub(crate) use collect::CollectResult;
pub(crate) use fetch::Fetch;
pub(crate) use serve::Server;
pub(crate) use spread::spread;
pub(crate) use wire::{
    KEYS_MAX, PutStatus, Reply, Request, SHARDS_MAX, Shard, ShardInfo, WantedShards, WireKey,
};

const PROBE_INTERVAL: Duration = Duration::from_secs(5);
/// Base timeouts. The transfer time at [`BYTES_PER_SECOND_MIN`] is added.
const FOREGROUND_TIMEOUT: Duration = Duration::from_secs(3);
const BACKGROUND_TIMEOUT: Duration = Duration::from_secs(15);
const BYTES_PER_SECOND_MIN: u64 = 1 << 20;
/// The time that a busy hard disk may need for each shard of a background batch.
const SHARD_READ_TIME: Duration = Duration::from_millis(50);
/// A timeout is at least this multiple of the slowest recent call, up to [`STRETCHED_MAX`].
const STRETCH_FACTOR: u32 = 3;
const STRETCHED_MAX: Duration = Duration::from_secs(30);
/// Waits are counted in such steps, so that a pause of this process is not blamed on a peer.
const WAIT_STEP: Duration = Duration::from_secs(1);
/// Short, because every call to a powered-off machine times out, and repair makes one per chunk.
const SUSPECT_TIMEOUT: Duration = Duration::from_millis(500);

#[derive(Default)]
pub(crate) struct Peers {
    addresses: RwLock<BTreeMap<NodeId, Peer>>,
    suspects: Mutex<BTreeSet<NodeId>>,
    latencies: Mutex<RecentLatencies>,
    /// The peak latency of foreground transfers to and from peers, and of local writes.
    slowest: PeakDelay,
    /// When each node last replied to a request.
    replied_at: Mutex<BTreeMap<NodeId, Instant>>,
    outbox: outbox::Outbox,
    level: AtomicU32,
}

impl Peers {
    pub(crate) fn support_single_copy_counts(&self) -> bool {
        self.level.load(Ordering::Relaxed) >= feature::SINGLE_COPY_COUNTS
    }
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum CallError {
    #[error("the node's address is not known")]
    NoAddress,
    #[error(transparent)]
    Net(#[from] NetError),
    #[error("cannot read the node's reply")]
    Wire(#[from] wire::WireError),
}

impl Store {
    /// Sets the cluster's feature level. Until this is called, the store sends only messages that
    /// release 1.0.0 can read.
    pub fn set_level(&self, level: u32) {
        self.0.peers.level.store(level, Ordering::Relaxed);
    }

    /// Replaces the peer addresses. A node without an address counts as unreachable.
    pub fn set_peers(&self, peers: impl IntoIterator<Item = Peer>) {
        let own = self.0.settings.node;
        let peers = peers.into_iter().filter(|peer| peer.node != own);
        let peers: BTreeMap<NodeId, Peer> = peers.map(|peer| (peer.node, peer)).collect();
        let known = &self.0.peers;
        let mut addresses = known.addresses.write().unwrap_or_else(PoisonError::into_inner);
        // A suspect may be reachable at its new address.
        lock(&known.suspects).retain(|node| addresses.get(node) == peers.get(node));
        *addresses = peers;
        drop(addresses);
        self.0.request_urgent_scan();
    }
}

impl Inner {
    /// Sends a request, and updates the node's suspect status from the result.
    pub(crate) async fn call(
        self: &Arc<Self>,
        node: NodeId,
        class: Class,
        request: &Request,
        shards: &[Shard],
    ) -> Result<(Reply, Vec<Shard>), CallError> {
        let result = self.send_request(node, class, request, shards).await;
        match &result {
            Ok(_) => {
                if lock(&self.peers.suspects).remove(&node) {
                    // Shards that went to spare drives during the outage can now move to it.
                    self.request_urgent_scan();
                }
            }
            Err(error) => self.mark_suspect(node, error),
        }
        result
    }

    fn mark_suspect(self: &Arc<Self>, node: NodeId, error: &CallError) {
        stats::add(&self.counts.failed_calls, 1);
        tracing::debug!(%node, %error, "another node's drives cannot be asked");
        if lock(&self.peers.suspects).insert(node) {
            self.world.spawn(probe_suspect(self.world.clone(), Arc::downgrade(self), node));
        }
    }

    /// Returns `limit`, or more while shard transfers are slow.
    fn stretched(&self, limit: Duration) -> Duration {
        let slowest = self.peers.slowest.at(self.world.now());
        limit.max((slowest * STRETCH_FACTOR).min(STRETCHED_MAX))
    }

    fn record_transfer(&self, started: Instant) {
        let now = self.world.now();
        self.peers.slowest.record(now, now.since(started));
    }

    /// Ready when a foreground message of this size should have had its reply.
    async fn overdue(&self, bytes: usize) {
        let (limit, mut waited) = (FOREGROUND_TIMEOUT + transfer_time(bytes), Duration::ZERO);
        while waited < limit || waited < self.stretched(limit) {
            self.world.sleep(WAIT_STEP).await;
            waited += WAIT_STEP;
        }
    }

    fn is_suspect(&self, node: NodeId) -> bool {
        lock(&self.peers.suspects).contains(&node)
    }

    async fn send_request(
        &self,
        node: NodeId,
        class: Class,
        request: &Request,
        shards: &[Shard],
    ) -> Result<(Reply, Vec<Shard>), CallError> {
        let address = {
            let known = self.peers.addresses.read().unwrap_or_else(PoisonError::into_inner);
            known.get(&node).cloned().ok_or(CallError::NoAddress)?
        };
        let cluster = self.settings.cluster;
        let message = wire::encode(cluster, request, shards);
        let len: usize = message.iter().map(Bytes::len).sum();
        // Large chunks take long on a slow network. A waiting reader hedges much earlier.
        let is_read = matches!(request, Request::Get { .. } | Request::GetMany { .. });
        let by_size = transfer_time(len + if is_read { limits::CHUNK_MAX } else { 0 });
        let is_awaited = class == Class::ShardForeground && (is_read || !shards.is_empty());
        let reads = match request {
            Request::GetMany { wanted } => wanted.len(),
            Request::ConfirmMany { shards } => shards.len(),
            _ => 0,
        };
        let by_reads = SHARD_READ_TIME.saturating_mul(u32::try_from(reads).unwrap_or(u32::MAX));
        let limit = match class {
            Class::ShardBackground => self.stretched(BACKGROUND_TIMEOUT + by_size + by_reads),
            _ => self.stretched(FOREGROUND_TIMEOUT + by_size),
        };
        let reply = if is_awaited {
            self.call_required(address, message).await?
        } else {
            self.world.net().call_in_pieces(address, class, message, limit).await?
        };
        lock(&self.peers.replied_at).insert(node, self.world.now());
        Ok(wire::decode_reply(cluster, request, reply)?)
    }

    pub(crate) fn is_unreachable(&self, node: NodeId) -> bool {
        if node == self.settings.node {
            return false;
        }
        let addresses = self.peers.addresses.read().unwrap_or_else(PoisonError::into_inner);
        !addresses.contains_key(&node) || self.is_suspect(node)
    }

    /// Probes the suspects if a write would otherwise go to one node or zone only: a suspect may
    /// have returned since it was last tried.
    async fn probe_before_single_copy(self: &Arc<Self>, layout: &ActiveLayouts) {
        if lock(&self.peers.suspects).is_empty() {
            return;
        }
        let drives = layout.current().drives.iter().filter(|drive| drive.weight > 0);
        let nodes: BTreeSet<NodeId> = drives.map(|drive| drive.node).collect();
        let (down, up): (Vec<_>, Vec<_>) =
            nodes.into_iter().partition(|node| self.is_unreachable(*node));
        if up.iter().any(|node| layout.domain_of_node(*node) != layout.domain_of_node(up[0])) {
            return;
        }
        let probes = down.into_iter().map(|node| async move {
            let ping = Request::Find { keys: Vec::new() };
            let probe = self.call(node, Class::ShardForeground, &ping, &[]);
            // A node that does not respond stays a suspect.
            let _ = self.world.within(SUSPECT_TIMEOUT, probe).await;
        });
        futures_util::future::join_all(probes).await;
    }

    /// Returns every other node that may hold shards.
    pub(crate) fn peer_ids(&self) -> Vec<NodeId> {
        let addresses = self.peers.addresses.read().unwrap_or_else(PoisonError::into_inner);
        let mut others = self.layout().nodes();
        others.extend(addresses.keys());
        others.remove(&self.settings.node);
        others.into_iter().collect()
    }

    /// Whether other nodes may hold shards.
    pub(crate) fn has_peers(&self) -> bool {
        let addresses = self.peers.addresses.read().unwrap_or_else(PoisonError::into_inner);
        !addresses.is_empty() || self.layout().has_peers(self.settings.node)
    }

    /// Sends background requests concurrently. A failed call yields `None`.
    pub(crate) async fn call_all(
        self: &Arc<Self>,
        requests: Vec<(NodeId, Request)>,
    ) -> Vec<(NodeId, Option<Reply>)> {
        let calls = requests.into_iter().map(|(node, request)| async move {
            let is_unreachable = self.is_unreachable(node);
            let call = self.call(node, Class::ShardBackground, &request, &[]);
            let reply = match is_unreachable {
                true => self.world.within(SUSPECT_TIMEOUT, call).await.ok().and_then(Result::ok),
                false => call.await.ok(),
            };
            (node, reply.map(|(reply, _)| reply))
        });
        futures_util::future::join_all(calls).await
    }
}

fn transfer_time(bytes: usize) -> Duration {
    Duration::from_secs(bytes as u64 / BYTES_PER_SECOND_MIN)
}

/// Probes a node until it is no longer a suspect, so that client requests do not have to.
async fn probe_suspect(world: World, inner: Weak<Inner>, node: NodeId) {
    loop {
        world.sleep(PROBE_INTERVAL).await;
        let Some(inner) = inner.upgrade().filter(|inner| inner.is_suspect(node)) else { return };
        let ping = Request::Find { keys: Vec::new() };
        if inner.send_request(node, Class::ShardBackground, &ping, &[]).await.is_ok() {
            if lock(&inner.peers.suspects).remove(&node) {
                inner.request_urgent_scan();
            }
            return;
        }
    }
}
