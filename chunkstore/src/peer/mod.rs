//! Other nodes' drives: what is asked of them, and what they ask of ours.
//!
//! Every call has a time limit. A node that did not answer is a suspect: it is asked last, since
//! whoever waits for it waits in vain, and tried in the background until it answers again.
//!
//! Limits grow with the time that calls have recently taken. A foreground write or read turns to
//! other nodes at its limit, and if they do not suffice it goes on waiting for the slow one.

mod collect;
mod fetch;
mod outbox;
mod serve;
mod spread;
mod wire;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, PoisonError, RwLock, Weak};

use bytes::Bytes;
use chunkstore_core::pace::Pace;
use node_base::{ClusterMap, Duration, NodeId, limits};
use node_world::{Class, Instant, NetError, PeakDelay, Peer, World};

use crate::store::{Inner, Store, held, stats};
pub(crate) use collect::Collected;
pub(crate) use fetch::Fetch;
pub(crate) use serve::Server;
pub(crate) use spread::spread;
pub(crate) use wire::{Found, KEYS_MAX, Kept, Key, Reply, Request, Shard};

/// How often a node that did not answer is tried again.
const TRIED_EVERY: Duration = Duration::from_secs(5);
/// What a call may take, and how much longer for each byte that it and its reply may have.
const FOREGROUND_MAX: Duration = Duration::from_secs(3);
const BACKGROUND_MAX: Duration = Duration::from_secs(15);
const BYTES_PER_SECOND_MIN: u64 = 1 << 20;
/// A limit is at least this many times the slowest recent call, up to [`STRETCHED_MAX`].
const STRETCH_FACTOR: u32 = 3;
const STRETCHED_MAX: Duration = Duration::from_secs(30);
/// How long a foreground write or read waits for a node that it cannot do without.
const NEEDED_MAX: Duration = Duration::from_secs(45);
/// Waits are counted in such steps, so that a pause of this process is not blamed on a peer.
const WAIT_STEP: Duration = Duration::from_secs(1);
/// What a question may take where the node did not answer lately: a machine that is off lets each
/// one wait, and repair asks for chunk after chunk.
const AWAY_MAX: Duration = Duration::from_millis(500);
/// The feature level from which every node can read [`Request::GetMany`].
const GET_MANY_LEVEL: u32 = 2;
/// The same for [`Request::Report`].
const REPORT_LEVEL: u32 = 5;

/// What is known of the other nodes.
#[derive(Default)]
pub(crate) struct Peers {
    addresses: RwLock<BTreeMap<NodeId, Peer>>,
    suspects: Mutex<BTreeSet<NodeId>>,
    /// Suspects that let a write's probe time out. No other write waits for them in this outage.
    silent: Mutex<BTreeSet<NodeId>>,
    pace: Mutex<Pace>,
    /// Of successful foreground writes and reads on peers, and of writes on this node.
    slowest: PeakDelay,
    outbox: outbox::Outbox,
    level: AtomicU32,
}

impl Peers {
    pub(crate) fn support_batched_reads(&self) -> bool {
        self.level.load(Ordering::Relaxed) >= GET_MANY_LEVEL
    }

    pub(crate) fn support_reports(&self) -> bool {
        self.level.load(Ordering::Relaxed) >= REPORT_LEVEL
    }
}

/// Why another node's answer is none.
#[derive(Debug, thiserror::Error)]
pub(crate) enum AskError {
    #[error("the node's address is not known")]
    NoAddress,
    #[error(transparent)]
    Net(#[from] NetError),
    #[error("cannot read the node's reply")]
    Wire(#[from] wire::WireError),
}

impl Store {
    /// Sets the cluster's feature level. Until this is called, the store sends only messages that
    /// every release can read.
    pub fn set_level(&self, level: u32) {
        self.0.peers.level.store(level, Ordering::Relaxed);
    }

    /// Where other nodes are reached from now on. One that is missing here is not asked, and counts
    /// as one that does not answer.
    pub fn set_peers(&self, peers: impl IntoIterator<Item = Peer>) {
        let own = self.0.settings.node;
        let peers = peers.into_iter().filter(|peer| peer.node != own);
        let peers: BTreeMap<NodeId, Peer> = peers.map(|peer| (peer.node, peer)).collect();
        let known = &self.0.peers;
        let mut addresses = known.addresses.write().unwrap_or_else(PoisonError::into_inner);
        // Who moved may be sound where it is now.
        held(&known.suspects).retain(|node| addresses.get(node) == peers.get(node));
        *addresses = peers;
        drop(addresses);
        self.0.want_survey_now();
    }
}

impl Inner {
    /// Asks another node.
    pub(crate) async fn ask(
        self: &Arc<Self>,
        node: NodeId,
        class: Class,
        request: &Request,
        shards: &[Shard],
    ) -> Result<(Reply, Vec<Shard>), AskError> {
        let result = self.try_ask(node, class, request, shards).await;
        match &result {
            Ok(_) => {
                if held(&self.peers.suspects).remove(&node) {
                    // What was handed to others while it was away can go home.
                    self.want_survey_now();
                }
            }
            Err(error) => self.note_failure(node, error),
        }
        result
    }

    /// Makes a node a suspect.
    fn note_failure(self: &Arc<Self>, node: NodeId, error: &AskError) {
        stats::add(&self.counts.failed_calls, 1);
        tracing::debug!(%node, %error, "another node's drives cannot be asked");
        if held(&self.peers.suspects).insert(node) {
            held(&self.peers.silent).remove(&node);
            self.world.spawn(try_again(self.world.clone(), Arc::downgrade(self), node));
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
        let (limit, mut waited) = (FOREGROUND_MAX + transfer_time(bytes), Duration::ZERO);
        while waited < limit || waited < self.stretched(limit) {
            self.world.sleep(WAIT_STEP).await;
            waited += WAIT_STEP;
        }
    }

    fn is_suspect(&self, node: NodeId) -> bool {
        held(&self.peers.suspects).contains(&node)
    }

    async fn try_ask(
        &self,
        node: NodeId,
        class: Class,
        request: &Request,
        shards: &[Shard],
    ) -> Result<(Reply, Vec<Shard>), AskError> {
        let address = {
            let known = self.peers.addresses.read().unwrap_or_else(PoisonError::into_inner);
            known.get(&node).cloned().ok_or(AskError::NoAddress)?
        };
        let cluster = self.settings.cluster;
        let message = wire::encode(cluster, request, shards);
        let len: usize = message.iter().map(Bytes::len).sum();
        // Several large chunks at once need their time on a slow network. Who waits for one of them
        // asks another node long before.
        let is_read = matches!(request, Request::Get { .. } | Request::GetMany { .. });
        let by_size = transfer_time(len + if is_read { limits::CHUNK_MAX } else { 0 });
        let is_awaited = class == Class::ShardForeground && (is_read || !shards.is_empty());
        let limit = match class {
            _ if is_awaited => NEEDED_MAX,
            Class::ShardBackground => self.stretched(BACKGROUND_MAX + by_size),
            _ => self.stretched(FOREGROUND_MAX + by_size),
        };
        let (net, started) = (self.world.net(), self.world.now());
        if !is_awaited {
            let reply = net.call_in_pieces(address, class, message, limit).await?;
            return Ok(wire::reply(cluster, request, reply)?);
        }
        let reply = match net.call_in_pieces(address.clone(), class, message.clone(), limit).await {
            // The connection may have timed out while either node was starved. A process that has
            // ended refuses the next one at once.
            Err(NetError::Broken(_)) => net.call_in_pieces(address, class, message, limit).await?,
            reply => reply?,
        };
        self.record_transfer(started);
        Ok(wire::reply(cluster, request, reply)?)
    }

    /// Whether a node did not answer lately, or cannot be asked at all.
    pub(crate) fn is_away(&self, node: NodeId) -> bool {
        if node == self.settings.node {
            return false;
        }
        let addresses = self.peers.addresses.read().unwrap_or_else(PoisonError::into_inner);
        !addresses.contains_key(&node) || self.is_suspect(node)
    }

    /// Probes the suspects if a write would otherwise go to one node only: a suspect may have
    /// started since it was last tried.
    async fn probe_before_single_copy(self: &Arc<Self>, map: &ClusterMap) {
        if held(&self.peers.suspects).is_empty() {
            return;
        }
        let nodes: BTreeSet<NodeId> = map.drives.iter().map(|drive| drive.node).collect();
        let (mut away, up): (Vec<_>, Vec<_>) =
            nodes.into_iter().partition(|node| self.is_away(*node));
        if up.len() > 1 {
            return;
        }
        away.retain(|node| !held(&self.peers.silent).contains(node));
        let probes = away.into_iter().map(|node| async move {
            let nothing = Request::Find { keys: Vec::new() };
            let probe = self.ask(node, Class::ShardForeground, &nothing, &[]);
            if self.world.within(AWAY_MAX, probe).await.is_err() {
                held(&self.peers.silent).insert(node);
            }
        });
        futures_util::future::join_all(probes).await;
    }

    /// All nodes that shards may lie on, but for this one.
    pub(crate) fn others(&self) -> Vec<NodeId> {
        let addresses = self.peers.addresses.read().unwrap_or_else(PoisonError::into_inner);
        let mut others = self.layout().nodes();
        others.extend(addresses.keys());
        others.remove(&self.settings.node);
        others.into_iter().collect()
    }

    /// Whether shards may lie on other nodes.
    pub(crate) fn is_shared(&self) -> bool {
        let addresses = self.peers.addresses.read().unwrap_or_else(PoisonError::into_inner);
        !addresses.is_empty() || self.layout().is_shared(self.settings.node)
    }

    /// Asks several nodes the same at once; those that do not answer are left out.
    pub(crate) async fn ask_all(
        self: &Arc<Self>,
        asked: Vec<(NodeId, Request)>,
    ) -> Vec<(NodeId, Option<Reply>)> {
        let calls = asked.into_iter().map(|(node, request)| async move {
            let is_away = self.is_away(node);
            let ask = self.ask(node, Class::ShardBackground, &request, &[]);
            let reply = match is_away {
                true => self.world.within(AWAY_MAX, ask).await.ok().and_then(Result::ok),
                false => ask.await.ok(),
            };
            (node, reply.map(|(reply, _)| reply))
        });
        futures_util::future::join_all(calls).await
    }
}

fn transfer_time(bytes: usize) -> Duration {
    Duration::from_secs(bytes as u64 / BYTES_PER_SECOND_MIN)
}

/// Tries a suspect until it answers, or is none any more: nobody else need find out.
async fn try_again(world: World, inner: Weak<Inner>, node: NodeId) {
    loop {
        world.sleep(TRIED_EVERY).await;
        let Some(inner) = inner.upgrade().filter(|inner| inner.is_suspect(node)) else { return };
        let nothing = Request::Find { keys: Vec::new() };
        if inner.try_ask(node, Class::ShardBackground, &nothing, &[]).await.is_ok() {
            if held(&inner.peers.suspects).remove(&node) {
                inner.want_survey_now();
            }
            return;
        }
    }
}
