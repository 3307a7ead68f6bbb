//! One node's state in the Raft group, shared by the public handle, the background tasks and the
//! message handlers. Other modules add their methods to [`Group`].
//!
//! The periodic maintenance here flushes the metadata store and bounds the size of the log. `World`
//! is real or simulated I/O and time.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, OnceLock};

use node_base::{Duration, NodeId};
use node_world::{BoxFuture, Instant, Peer, World};
use raft_meta::TableError;
use tokio::sync::{Semaphore, mpsc, watch};

use crate::address::AddressBook;
use crate::folder::{Folder, FolderError, Identity};
use crate::forward::ForwardState;
use crate::leader_transfer::Successor;
use crate::log::LogStore;
use crate::lost_tail::VoteGuard;
use crate::machine::{Machine, Rules};
use crate::overload::Delays;
use crate::pacing::FollowerReads;
use crate::propose::PendingProposal;
use crate::read::ReadWaiter;
use crate::settings::Settings;
use crate::snapshot::receive::IncomingSnapshot;
use crate::space::SpaceMonitor;
use crate::types::{LogId, Types};

pub(crate) struct Group {
    pub(crate) world: World,
    pub(crate) node: NodeId,
    pub(crate) settings: Settings,
    pub(crate) raft: openraft::Raft<Types>,
    pub(crate) machine: Machine,
    pub(crate) log: LogStore,
    pub(crate) space: SpaceMonitor,
    pub(crate) addresses: Arc<AddressBook>,
    pub(crate) delays: Delays,
    pub(crate) vote_guard: VoteGuard,
    /// The cluster id that every message carries.
    pub(crate) cluster: watch::Sender<Option<u128>>,
    /// A lower bound of the feature level (cluster-wide format version). Saves proposals a read.
    pub(crate) known_level: std::sync::atomic::AtomicU32,
    pub(crate) rules: Rules,
    pub(crate) folder: tokio::sync::Mutex<Option<Folder>>,
    pub(crate) incoming: Arc<tokio::sync::Mutex<Option<IncomingSnapshot>>>,
    pub(crate) proposals: mpsc::UnboundedSender<PendingProposal>,
    /// Proposals to forward to the leader.
    pub(crate) outgoing: mpsc::UnboundedSender<PendingProposal>,
    pub(crate) forwarded: Mutex<ForwardState>,
    /// Bounds the queued proposals, with one permit per KiB.
    pub(crate) queue_budget: Arc<Semaphore>,
    /// Bounds the large proposals in flight, with one permit per byte.
    pub(crate) bulk_budget: Semaphore,
    pub(crate) readers: mpsc::UnboundedSender<ReadWaiter>,
    pub(crate) follower_reads: FollowerReads,
    /// Removed nodes, whose messages are rejected.
    pub(crate) removed: Mutex<BTreeSet<NodeId>>,
    /// When the last AppendEntries arrived.
    pub(crate) leader_seen: watch::Sender<Instant>,
    pub(crate) successor: watch::Sender<Successor>,
    /// The cause of a fatal failure outside openraft.
    pub(crate) failure: watch::Sender<Option<String>>,
    pub(crate) gossip_handler: OnceLock<GossipHandler>,
    pub(crate) report_handler: OnceLock<ReportHandler>,
}

/// Returns what peers get from [`Raft::request_report`](crate::Raft::request_report).
pub type ReportHandler = Box<dyn Fn() -> BoxFuture<Vec<u8>> + Send + Sync>;

/// Receives what peers send with [`Raft::gossip`](crate::Raft::gossip).
pub type GossipHandler = Box<dyn Fn(&[u8]) + Send + Sync>;

/// The leader, as far as this node knows.
pub(crate) enum Leader {
    This,
    Other(Peer),
    Unknown,
}

/// During a snapshot transfer the log may exceed its limit by this factor, or reach the size of the
/// store. If the entries written meanwhile were purged, the receiver would need another snapshot.
const SNAPSHOT_LOG_FACTOR: u64 = 4;
/// A follower that lags by at most this many entries has caught up, unless they are large.
const CAUGHT_UP_LAG_MAX: u64 = 5_000;
/// A short log is still slow to replay if it made a store of this many times `replay_bytes_max`.
/// Copying a folder does that.
const REPLAYED_STORE_FACTOR: u64 = 32;
/// How long maintenance waits for a snapshot that it has asked for.
const SNAPSHOT_WAIT: Duration = Duration::from_secs(1);

fn index(id: Option<LogId>) -> u64 {
    id.map_or(0, |id| id.index)
}

impl Group {
    pub(crate) fn leader(&self) -> Leader {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow();
        let Some(leader) = metrics.current_leader else { return Leader::Unknown };
        if leader == self.node.0 {
            return Leader::This;
        }
        match metrics.membership_config.membership().get_node(&leader) {
            Some(address) => {
                Leader::Other(self.addresses.resolve(&self.world, NodeId(leader), address))
            }
            None => Leader::Unknown,
        }
    }

    pub(crate) fn other_voters(&self) -> Vec<Peer> {
        let members = self.raft.metrics().borrow().membership_config.membership().clone();
        let others = members.voter_ids().filter(|id| *id != self.node.0);
        let peer =
            |id| Some(self.addresses.resolve(&self.world, NodeId(id), members.get_node(&id)?));
        others.filter_map(peer).collect()
    }

    pub(crate) async fn pause(&self) {
        const PAUSE: Duration = Duration::from_millis(20);
        self.world.sleep(PAUSE).await;
    }

    /// Stores the id of a newly bootstrapped cluster, unless the node already has one.
    pub(crate) async fn set_cluster_id(&self, cluster: u128) -> Result<(), FolderError> {
        let mut folder = self.folder.lock().await;
        let is_new = |folder: &mut Folder| folder.identity().is_none_or(|id| id.cluster.is_none());
        let Some(mut inner) = folder.take_if(is_new) else { return Ok(()) };
        let identity = Identity { node: self.node, cluster: Some(cluster), has_joined: false };
        let write = move || {
            let written = inner.write(identity);
            (inner, written)
        };
        let (inner, written) = self.world.blocking(write).await;
        *folder = Some(inner);
        written?;
        self.cluster.send_replace(Some(cluster));
        Ok(())
    }

    /// Writes to a deleted file succeed, so nothing else would fail before the next start.
    async fn find_deleted_files(&self) {
        let is_log_deleted = self.log.is_deleted().await;
        // Installing a snapshot also replaces the store's file.
        let Ok(_incoming) = self.incoming.try_lock() else { return };
        let is_store_deleted = self.machine.on_tables(|tables| tables.is_deleted()).await;
        self.space.set_deleted(is_log_deleted || is_store_deleted);
    }

    pub(crate) async fn run_maintenance(&self) {
        if let Err(error) = self.machine.sync().await {
            self.fail(&error);
        }
        let is_sending = !self.machine.catching_up().borrow().is_empty();
        let max = self.settings.log_bytes_max;
        let max = if is_sending {
            max.saturating_mul(SNAPSHOT_LOG_FACTOR).max(self.store_bytes().await)
        } else {
            max
        };
        self.space.refresh().await;
        let space_limit = self.space.log_bytes_max(self.settings.log_segment_bytes);
        let is_full = self.log.bytes() > space_limit.map_or(max, |limit| limit.min(max));
        self.release_log(is_full);
        if is_full {
            let metrics = self.raft.metrics().borrow().clone();
            let (purged, snapshot) = (index(metrics.purged), index(metrics.snapshot));
            // Only the older half, because lagging followers need the rest. The next round purges
            // more if needed. `Raft::fatal_error` reports a stopped openraft.
            if snapshot > purged {
                let upto = purged + (snapshot - purged).div_ceil(2);
                let _ = self.raft.trigger().purge_log(upto).await;
            }
            let _ = self.raft.trigger().snapshot().await;
        } else if self.log.end().purged.is_none() && self.is_replay_slow().await {
            self.purge_first_entry().await;
        }
        self.find_deleted_files().await;
    }

    async fn store_bytes(&self) -> u64 {
        self.machine.on_tables(|tables| tables.file_bytes()).await
    }

    /// Whether a snapshot costs a new node less than the entire log.
    async fn is_replay_slow(&self) -> bool {
        let max = self.settings.replay_bytes_max;
        self.log.bytes() > max
            || self.store_bytes().await > max.saturating_mul(REPLAYED_STORE_FACTOR)
    }

    /// Makes new nodes start from a snapshot, which openraft sends only to a node that lacks a
    /// purged entry. Every other node has the first entry, and keeps using the log.
    async fn purge_first_entry(&self) {
        let mut metrics = self.raft.metrics();
        // openraft purges only what a snapshot covers. The next round repeats what fails here.
        if metrics.borrow().snapshot.is_none() {
            let _ = self.raft.trigger().snapshot().await;
            let built = async { metrics.wait_for(|now| now.snapshot.is_some()).await.is_ok() };
            let _ = self.world.within(SNAPSHOT_WAIT, built).await;
        }
        tracing::debug!("new nodes now start from a snapshot");
        let _ = self.raft.trigger().purge_log(0).await;
    }

    /// Returns the last entry that each peer has acknowledged, if this node is the leader.
    pub(crate) fn matched(&self) -> BTreeMap<u64, Option<LogId>> {
        self.raft.metrics().borrow().replication.clone().unwrap_or_default()
    }

    /// Stops retaining the log for snapshot receivers that have caught up, and for all of them if
    /// the log is full or this node is not the leader.
    fn release_log(&self, is_full: bool) {
        let applied = index(self.raft.metrics().borrow().last_applied);
        let needed = applied.saturating_sub(self.settings.kept_entries.min(CAUGHT_UP_LAG_MAX));
        let matched = self.matched();
        let is_lagging = |node: &u64| {
            matched.get(node).is_some_and(|id| index(*id) < needed || !self.log.is_near_end(*id))
        };
        self.machine.catching_up().send_if_modified(|nodes| {
            let before = nodes.len();
            nodes.retain(|node| !is_full && is_lagging(node));
            nodes.len() < before
        });
    }

    pub(crate) fn fail(&self, error: &TableError) {
        let cause = std::error::Error::source(error).map(|cause| format!(": {cause}"));
        self.failure.send_replace(Some(format!("{error}{}", cause.unwrap_or_default())));
    }
}
