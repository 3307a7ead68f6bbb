//! One node's part of the group, shared by the handle, the tasks and the handlers of messages.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, OnceLock};

use node_base::{Duration, NodeId};
use node_world::{BoxFuture, Instant, Peer, World};
use raft_meta::TableError;
use tokio::sync::{Semaphore, mpsc, watch};

use crate::address::AddressBook;
use crate::folder::{Folder, FolderError, Identity};
use crate::forward::Forwarded;
use crate::log::LogStore;
use crate::machine::{Machine, Rules};
use crate::overload::Delays;
use crate::pacing::FollowerReads;
use crate::propose::Waiting;
use crate::read::Asking;
use crate::server::Incoming;
use crate::settings::Settings;
use crate::space::SpaceMonitor;
use crate::succession::Successor;
use crate::types::{LogId, Types};

/// See the module.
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
    /// The cluster's number, which stands in every message.
    pub(crate) cluster: watch::Sender<Option<u128>>,
    /// A feature level that the cluster has reached. It saves most proposals a read.
    pub(crate) known_level: std::sync::atomic::AtomicU32,
    pub(crate) rules: Rules,
    pub(crate) folder: tokio::sync::Mutex<Option<Folder>>,
    pub(crate) incoming: Arc<tokio::sync::Mutex<Option<Incoming>>>,
    pub(crate) proposals: mpsc::UnboundedSender<Waiting>,
    /// Proposals for the node that leads, where this one does not.
    pub(crate) outgoing: mpsc::UnboundedSender<Waiting>,
    pub(crate) forwarded: Mutex<Forwarded>,
    /// Kibibytes of proposals that may wait.
    pub(crate) room: Arc<Semaphore>,
    pub(crate) readers: mpsc::UnboundedSender<Asking>,
    pub(crate) follower_reads: FollowerReads,
    /// Nodes that were removed, as this node knows: what they say is refused.
    pub(crate) removed: Mutex<BTreeSet<NodeId>>,
    /// When a leader was last heard of.
    pub(crate) heard: watch::Sender<Instant>,
    /// Who is to lead next, once this node hands its leadership on.
    pub(crate) successor: watch::Sender<Successor>,
    /// What broke outside of openraft.
    pub(crate) broken: watch::Sender<Option<String>>,
    pub(crate) gossip_handler: OnceLock<GossipHandler>,
    pub(crate) report_handler: OnceLock<ReportHandler>,
}

/// Returns what peers get from [`Raft::request_report`](crate::Raft::request_report).
pub type ReportHandler = Box<dyn Fn() -> BoxFuture<Vec<u8>> + Send + Sync>;

/// Receives what peers send with [`Raft::gossip`](crate::Raft::gossip).
pub type GossipHandler = Box<dyn Fn(&[u8]) + Send + Sync>;

/// Who leads, as far as this node knows.
pub(crate) enum Leader {
    This,
    Other(Peer),
    Unknown,
}

/// So many times as long the log may grow while somebody is sent the tables: with less of it left
/// than was written meanwhile, he would be sent them again, and never catch up.
const WHILE_SENDING: u64 = 4;
/// Who lacks no more entries than this has caught up.
const NEAR: u64 = 5_000;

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

    /// Waits until something about the group may have changed.
    pub(crate) async fn pause(&self) {
        const PAUSE: Duration = Duration::from_millis(20);
        self.world.sleep(PAUSE).await;
    }

    /// Makes this node the first of a cluster, for good, unless it is of one.
    pub(crate) async fn begin(&self, cluster: u128) -> Result<(), FolderError> {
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

    /// Looks after the tables and the log, every once in a while.
    pub(crate) async fn keep(&self) {
        if let Err(error) = self.machine.sync().await {
            self.broke(&error);
        }
        let is_sending = !self.machine.behind().borrow().is_empty();
        let most = self.settings.log_bytes_max;
        let most = if is_sending { most.saturating_mul(WHILE_SENDING) } else { most };
        self.space.refresh().await;
        let space_limit = self.space.log_bytes_max(self.settings.log_segment_bytes);
        let is_full = self.log.bytes() > space_limit.map_or(most, |limit| limit.min(most));
        self.forget_behind(is_full);
        if is_full {
            let metrics = self.raft.metrics().borrow().clone();
            let (purged, snapshot) = (index(metrics.purged), index(metrics.snapshot));
            // The older half: who is a little behind needs the other. The next round goes on where
            // that was not enough. A core that has stopped is reported elsewhere.
            if snapshot > purged {
                let upto = purged + (snapshot - purged).div_ceil(2);
                let _ = self.raft.trigger().purge_log(upto).await;
            }
            let _ = self.raft.trigger().snapshot().await;
        }
    }

    /// Forgets who was sent the tables, once a purge leaves all that it lacks; and everybody where
    /// the log is full, or this node does not lead.
    fn forget_behind(&self, is_full: bool) {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow();
        let near = self.settings.kept_entries.min(NEAR);
        let kept = index(metrics.last_applied).saturating_sub(near);
        let needed = kept.max(index(metrics.purged));
        let lacks = |node: &u64| {
            let matched = metrics.replication.as_ref().and_then(|nodes| nodes.get(node));
            matched.is_some_and(|matched| index(*matched) < needed)
        };
        self.machine.behind().send_if_modified(|nodes| {
            let before = nodes.len();
            nodes.retain(|node| !is_full && lacks(node));
            nodes.len() < before
        });
    }

    pub(crate) fn broke(&self, error: &TableError) {
        let cause = std::error::Error::source(error).map(|cause| format!(": {cause}"));
        self.broken.send_replace(Some(format!("{error}{}", cause.unwrap_or_default())));
    }
}
