//! [`Raft`], the public handle of one node's Raft instance: startup, proposals, reads, status and
//! shutdown.
//!
//! The replicated state machine is the metadata store (`tables` in the code). A proposal succeeds
//! only after it is committed and applied. All I/O, time and tasks go through a [`World`], which is
//! either the operating system or a deterministic simulation.

use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::{Arc, Mutex};

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use node_base::plant::{self, Bug};
use node_base::{Duration, IncompatibleVersion, Levels, NodeId, Sha256, sha256};
use node_world::{Class, Peer, Task, World};
use openraft::ServerState;
use openraft::error::{Fatal, InitializeError, RaftError};
use raft_meta::query::topic::Topic;
use raft_meta::{Outcome, Proposal, Reader, StateMachine, TableError};
use tokio::sync::{Semaphore, mpsc, oneshot, watch};

use crate::folder::{Folder, FolderError};
use crate::gather::Batcher;
use crate::group::Group;
use crate::leader_transfer::{self, Successor};
use crate::log_rollback::Acknowledged;
use crate::machine::{Machine, Rules};
use crate::network::Network;
use crate::open::{OpenError, RaftFiles, open_files};
use crate::overload::{self, Delays};
use crate::pacing::FollowerReads;
use crate::propose::{self, ProposeError};
use crate::read::{self, Consistency, ReadError};
use crate::server::{ConsensusHandler, ControlHandler};
use crate::settings::Settings;
use crate::snapshot::ApplyState;
use crate::space::SpaceLevel;
use crate::tables::{Engine, Snapshot};
use crate::types::{Entry, LogId, Types, encode_entry};
use crate::voters::Voters;
use crate::watch::Watch;
use crate::wire::{Control, ControlReply, Raw, pack, unpack_reply};
use crate::{forward, higher_vote, lost_tail, members};

#[derive(Debug, thiserror::Error)]
pub enum BootstrapError {
    #[error("this node already belongs to a cluster")]
    Already,
    #[error(transparent)]
    Folder(#[from] FolderError),
    #[error("this node has stopped replicating: {0}")]
    Stopped(String),
}

/// Raft has stopped on this node and will not resume. The process should exit.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("this node has stopped replicating: {0}")]
pub struct FatalError(pub String);

/// A node's local view of the Raft group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Status {
    pub node: NodeId,
    pub is_member: bool,
    pub is_leader: bool,
    pub leader: Option<NodeId>,
    pub term: u64,
    /// The candidate that this node voted for. In openraft a vote can move to a higher candidate
    /// within a term, so only term and node together identify a leadership.
    pub voted_for: NodeId,
    pub last_entry: Option<u64>,
    pub applied_entry: Option<u64>,
    /// The number of applied commands. One entry can hold many.
    pub applied: u64,
    /// Voters and learners, ordered by id.
    pub members: Vec<Peer>,
    /// According to this node's log, including uncommitted entries.
    pub voters: Voters,
    /// False while the entry that ends a joint configuration is not applied. If that entry is lost,
    /// the previous voters are needed again.
    pub are_voters_certain: bool,
    pub log_bytes: u64,
}

/// The id and hash of a log entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct EntryDigest {
    pub index: u64,
    pub term: u64,
    pub leader: NodeId,
    pub digest: Sha256,
}

pub struct Raft {
    pub(crate) group: Arc<Group>,
    tasks: Vec<Task<()>>,
    /// Resolves when the metadata store is closed.
    closed: oneshot::Receiver<()>,
}

/// How long a shutdown waits for running reads.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(10);
const QUEUE_KIB_MAX: usize = 64 << 10;

impl Raft {
    /// Starts Raft from `folder`. With a new folder, the node belongs to no cluster yet. `levels`
    /// are the feature levels (cluster-wide format versions) that this binary supports.
    ///
    /// # Errors
    /// If the folder is another node's, in use or corrupt, or its feature level is unsupported.
    #[inline(never)]
    pub fn open<'a>(
        world: &'a World,
        node: NodeId,
        folder: PathBuf,
        settings: &'a Settings,
        state_machine: &'static StateMachine,
        levels: Levels,
    ) -> Pin<Box<dyn Future<Output = Result<Self, OpenError>> + Send + 'a>> {
        let rules = Rules { levels, ..Rules::new(state_machine) };
        // Boxed, so that openraft is compiled in this package and with its optimisation level.
        Box::pin(Self::open_with(world, node, folder, settings, rules))
    }

    /// Returns the rules that this node applies, for previews and imports.
    pub fn state_machine(&self) -> &'static StateMachine {
        self.group.rules.state_machine
    }

    pub(crate) async fn open_with(
        world: &World,
        node: NodeId,
        folder: PathBuf,
        settings: &Settings,
        rules: Rules,
    ) -> Result<Self, OpenError> {
        let (inner, settings) = (world.clone(), settings.clone());
        // Spawned, because openraft's runtime finds its `World` through the current task.
        let opened = world.spawn(async move { start(inner, node, folder, settings, rules).await });
        opened.await.unwrap_or_else(|ended| Err(OpenError::Start(Box::new(ended))))
    }

    /// Creates a cluster of this node alone, and waits until it is the leader.
    ///
    /// # Errors
    /// If the node already belongs to a cluster, or its drive fails.
    pub async fn bootstrap(&self, address: &str) -> Result<(), BootstrapError> {
        let group = &self.group;
        let has_joined = {
            let folder = group.folder.lock().await;
            folder.as_ref().and_then(Folder::identity).is_some_and(|identity| identity.has_joined)
        };
        if has_joined {
            return Err(BootstrapError::Already);
        }
        group.set_cluster_id(group.world.random().max(1)).await?;
        let members = BTreeMap::from([(group.node.0, address.to_owned())]);
        group.raft.initialize(members).await.map_err(|error| match error {
            RaftError::APIError(InitializeError::NotAllowed(_)) => BootstrapError::Already,
            error => BootstrapError::Stopped(error.to_string()),
        })?;
        let mut metrics = group.raft.metrics();
        let elected = metrics.wait_for(|now| now.state == ServerState::Leader);
        elected.await.map_err(|_| BootstrapError::Stopped("the Raft task ended".to_owned()))?;
        group.bootstrap_ca().await;
        Ok(())
    }

    /// Commits and applies a command, and returns its outcome. A follower forwards it.
    ///
    /// # Errors
    /// See [`ProposeError`], whose variants say whether the command may have been applied.
    pub async fn propose(&self, proposal: &Proposal) -> Result<Outcome, ProposeError> {
        self.group.propose_command(proposal).await
    }

    #[cfg(test)]
    pub(crate) async fn propose_bytes(
        &self,
        proposal: bytes::Bytes,
    ) -> Result<bytes::Bytes, ProposeError> {
        self.propose_at(node_base::FIRST_LEVEL, proposal).await
    }

    #[cfg(test)]
    pub(crate) async fn propose_at(
        &self,
        level: u32,
        proposal: bytes::Bytes,
    ) -> Result<bytes::Bytes, ProposeError> {
        self.group.propose(proposal, false, level).await
    }

    #[cfg(test)]
    pub(crate) async fn has_partial_snapshot(&self) -> bool {
        self.group.incoming.lock().await.is_some()
    }

    /// Runs `read` on one consistent view of the metadata store.
    ///
    /// # Errors
    /// If `read` fails, or a linearizable read reaches no leader.
    pub fn query<T: Send + 'static>(
        &self,
        consistency: Consistency,
        read: impl FnOnce(&dyn Reader) -> Result<T, TableError> + Send + 'static,
    ) -> impl Future<Output = Result<T, ReadError>> + Send {
        self.query_as(consistency, Box::new(move |tables| box_value(read(tables))))
    }

    /// Compiled once per result type, and not once per closure.
    async fn query_as<T: 'static>(
        &self,
        consistency: Consistency,
        read: BoxedQuery,
    ) -> Result<T, ReadError> {
        match self.query_boxed(consistency, read).await?.downcast() {
            Ok(value) => Ok(*value),
            Err(_) => unreachable!("a query returns the type that it boxed"),
        }
    }

    /// Not generic, so that the read path is compiled once and not for each of its many callers.
    async fn query_boxed(
        &self,
        consistency: Consistency,
        read: BoxedQuery,
    ) -> Result<BoxedValue, ReadError> {
        if consistency == Consistency::Linearizable && !plant::on(Bug::ReadWithoutIndex) {
            self.group.catch_up().await?;
        }
        let read = move |tables: &dyn Engine| raft_meta::staging::read(&*tables.snapshot()?, read);
        Ok(self.group.machine.on_tables(read).await?)
    }

    pub(crate) async fn read_view(&self) -> Result<(ApplyState, Box<dyn Snapshot>), TableError> {
        self.group.machine.read_view().await
    }

    /// Creates empty temporary tables on the drive of the metadata store.
    ///
    /// # Errors
    /// If the drive fails, or the node is stopping.
    pub async fn scratch_tables(&self) -> Result<crate::ScratchTables, TableError> {
        let path = self.group.folder.lock().await.as_ref().map(|folder| folder.path.clone());
        let path = path.ok_or_else(|| TableError::Engine("the node is stopping".into()))?;
        let (world, space) = (self.world(), self.group.space.clone());
        self.group.world.blocking(move || crate::ScratchTables::create(&world, &path, space)).await
    }

    /// Returns how much space the log and the metadata store had at their last flush.
    pub fn space_level(&self) -> SpaceLevel {
        self.group.space.level()
    }

    /// Whether a node that the quorum needs is short of space for metadata.
    pub fn must_not_grow(&self) -> bool {
        self.group.space.must_not_grow()
    }

    /// Whether open files of this node's log or metadata store were deleted, moved or replaced.
    pub fn is_metadata_deleted(&self) -> bool {
        self.group.space.is_deleted()
    }

    /// Whether this node, or one that the quorum needs, would write to deleted files.
    pub fn must_not_write(&self) -> bool {
        self.group.space.must_not_write()
    }

    pub(crate) fn world(&self) -> World {
        self.group.world.clone()
    }

    /// Returns the number of the last applied command. All nodes number commands alike, from one.
    pub fn applied(&self) -> u64 {
        self.group.machine.progress().borrow().command
    }

    /// Returns the id of the Raft group, once the node is in one. A recovery replaces it.
    pub fn group_id(&self) -> Option<u128> {
        *self.group.cluster.borrow()
    }

    /// Returns a counter that changes whenever a user, tenant, partner (reseller) or signing key
    /// changes. Cached authentication results are valid while it stays the same.
    pub fn auth_epoch(&self) -> u64 {
        self.group.machine.progress().borrow().auth_epoch
    }

    /// Waits until more than `command` commands are applied, and returns their number.
    pub async fn applied_after(&self, command: u64) -> u64 {
        let mut progress = self.group.machine.progress();
        // The sender lives in the machine that this handle holds.
        let later = progress.wait_for(|now| now.command > command).await.map(|now| now.command);
        later.unwrap_or(command)
    }

    /// Waits while this node's metadata store is behind with flushing. Background work calls this
    /// before each command, so that it never fills the buffer at which all writes stall.
    pub async fn wait_for_buffer_room(&self) {
        self.group.machine.wait_for_buffer_room().await;
    }

    /// Watches `topics` for writes by the commands after `since`, a value of [`Self::applied`].
    pub fn watch(&self, since: u64, topics: Vec<Topic>) -> Watch {
        self.group.machine.watches().watch(since, topics)
    }

    /// Sets the receiver of the peers' gossip. Only the first call has an effect.
    pub fn on_gossip(&self, handler: crate::GossipHandler) {
        self.group.gossip_handler.get_or_init(|| handler);
    }

    /// Sends a message that is neither logged nor retried, and returns whether the peer confirmed
    /// it in time. Nodes below feature level 2 cannot read it.
    pub fn gossip(
        &self,
        peer: Peer,
        message: &[u8],
        timeout: Duration,
    ) -> impl Future<Output = bool> + Send + use<> {
        let request = pack(*self.group.cluster.borrow(), &Control::Gossip(Raw(message)));
        let call = self.group.world.net().call(peer, Class::Control, request, timeout);
        async move {
            let reply = call.await;
            reply.is_ok_and(|reply| unpack_reply(&reply) == Ok(ControlReply::GossipReceived))
        }
    }

    /// Sets the source of this node's health report. Only the first call has an effect.
    pub fn on_report_request(&self, handler: crate::ReportHandler) {
        self.group.report_handler.get_or_init(|| handler);
    }

    /// Returns a peer's health report, if it responds in time. Needs feature level 4.
    pub fn request_report(
        &self,
        peer: Peer,
        timeout: Duration,
    ) -> impl Future<Output = Option<Vec<u8>>> + Send + use<> {
        let request = pack(*self.group.cluster.borrow(), &Control::Report);
        let call = self.group.world.net().call(peer, Class::Control, request, timeout);
        async move {
            match unpack_reply(&call.await.ok()?) {
                Ok(ControlReply::Report(report)) => Some(report),
                _ => None,
            }
        }
    }

    /// Returns whether another voter has finished starting, which it has once it
    /// [reports its health](Self::on_report_request). Needs feature level 7.
    pub async fn has_serving_voter(&self) -> bool {
        let (group, mut replies) = (&self.group, FuturesUnordered::new());
        for peer in group.other_voters() {
            let timeout = group.settings.timeout();
            replies
                .push(async move { group.call_member(&peer, &Control::IsServing, timeout).await });
        }
        while let Some(reply) = replies.next().await {
            if reply == Ok(ControlReply::IsServing(true)) {
                return true;
            }
        }
        false
    }

    pub fn status(&self) -> Status {
        let metrics = self.group.raft.metrics();
        let metrics = metrics.borrow();
        let progress = *self.group.machine.progress().borrow();
        let peer = |(node, at): (&u64, &String)| Peer { node: NodeId(*node), address: at.clone() };
        let members: Vec<Peer> = metrics.membership_config.nodes().map(peer).collect();
        let voters = Voters::of(metrics.membership_config.membership());
        // openraft's leader does not step down when it loses its quorum.
        let timeout_ms = self.group.settings.patience_ms;
        let has_quorum = metrics.state != ServerState::Leader
            || metrics.millis_since_quorum_ack.is_some_and(|since| since < timeout_ms);
        Status {
            node: self.group.node,
            is_member: members.iter().any(|member| member.node == self.group.node),
            is_leader: metrics.state == ServerState::Leader,
            leader: metrics.current_leader.filter(|_| has_quorum).map(NodeId),
            term: metrics.vote.leader_id.term,
            voted_for: NodeId(metrics.vote.leader_id.node_id),
            last_entry: metrics.last_log_index,
            applied_entry: progress.entry,
            applied: progress.command,
            members,
            // A joint configuration begins only after the previous one is committed.
            are_voters_certain: voters.is_changing()
                || *metrics.membership_config.log_id() <= metrics.last_applied,
            voters,
            log_bytes: self.group.log.bytes(),
        }
    }

    /// Resolves when this node's vote or role changes. An observer that then reads
    /// [`status`](Self::status) misses no leader.
    pub fn role_changed(&self) -> impl Future<Output = ()> + Send + use<> {
        let mut metrics = self.group.raft.server_metrics();
        let before = {
            let now = metrics.borrow();
            (now.vote, now.state)
        };
        async move {
            let changed = metrics.wait_for(|now| (now.vote, now.state) != before).await.is_ok();
            if !changed {
                // Raft has stopped.
                std::future::pending().await
            }
        }
    }

    /// Returns the commit index that this node knows.
    pub async fn committed_entry(&self) -> Option<u64> {
        let committed = self.group.raft.with_raft_state(|state| state.committed.map(|id| id.index));
        committed.await.ok().flatten()
    }

    /// Returns digests of the entries from `index` on, with which the simulator checks the Log
    /// Matching property. A read error returns none.
    pub async fn entry_digests(&self, index: u64) -> Vec<EntryDigest> {
        let entries = self.group.log.since(index).await.unwrap_or_default();
        let to_digest = |entry: &Entry| {
            let mut bytes = Vec::new();
            encode_entry(entry, &mut bytes);
            let LogId { leader_id, index } = entry.log_id;
            let leader = NodeId(leader_id.node_id);
            EntryDigest { index, term: leader_id.term, leader, digest: sha256(&bytes) }
        };
        entries.iter().map(to_digest).collect()
    }

    /// Returns the applied index of each peer that responds.
    ///
    /// # Errors
    /// If the metadata store cannot be read.
    pub async fn progress(&self) -> Result<BTreeMap<NodeId, u64>, TableError> {
        let progress = self.group.progress().await?;
        Ok(progress.into_iter().map(|(node, entry)| (NodeId(node), entry)).collect())
    }

    /// Resolves when Raft has stopped permanently, for example after a drive failure or this node's
    /// removal. A process that kept running would only look alive.
    pub fn fatal_error(&self) -> impl Future<Output = FatalError> + Send + use<> {
        let mut metrics = self.group.raft.metrics();
        let mut role = self.group.raft.server_metrics();
        let mut failure = self.group.failure.subscribe();
        let level_error = self.group.machine.level_error();
        let mut log = self.group.log.durable();
        async move {
            let core = async {
                // This channel closes with openraft's core task, and is not woken by commits.
                while role.changed().await.is_ok() {}
                match metrics.wait_for(|now| now.running_state.is_err()).await {
                    Ok(now) => match &now.running_state {
                        Err(error) => level_error
                            .get()
                            .map_or(error.to_string(), IncompatibleVersion::to_string),
                        Ok(()) => "the Raft task ended".to_owned(),
                    },
                    Err(_) => "the Raft task ended".to_owned(),
                }
            };
            let outside = async {
                match failure.wait_for(Option::is_some).await.map(|why| why.clone()) {
                    Ok(Some(why)) => why,
                    // The node has shut down, which `core` reports.
                    _ => std::future::pending().await,
                }
            };
            // On a leader, openraft would notice a log failure only at its next append.
            let drive = async {
                match log.wait_for(|log| log.failure.is_some()).await.map(|log| log.failure.clone())
                {
                    Ok(Some(why)) => why,
                    _ => std::future::pending().await,
                }
            };
            tokio::select! {
                biased;
                why = outside => FatalError(why),
                why = core => FatalError(why),
                why = drive => FatalError(why),
            }
        }
    }

    /// Transfers the leadership, if this node has it, so that requests need not wait for an
    /// election timeout. Call it only before shutdown.
    pub async fn transfer_leadership(&self) {
        self.group.transfer_leadership().await;
    }

    /// Stops Raft and flushes the metadata store, so that the next start has little to replay.
    ///
    /// # Errors
    /// If the flush fails. Nothing is lost, because the log has the entries.
    pub async fn shutdown(self) -> Result<(), TableError> {
        let Self { group, tasks, closed } = self;
        for mut task in tasks {
            task.abort();
        }
        group.queue_budget.close();
        if group.raft.shutdown().await.is_err() {
            tracing::warn!("the Raft task had already ended at shutdown");
        }
        // A snapshot build that waits for these nodes would keep the metadata store open.
        group.machine.catching_up().send_replace(BTreeSet::new());
        let synced = group.machine.sync().await;
        let folder = group.folder.lock().await.take();
        let world = group.world.clone();
        // Closing the metadata store blocks on the drive.
        world.blocking(move || drop(group)).await;
        if world.within(CLOSE_TIMEOUT, closed).await.is_err() {
            tracing::warn!("the metadata store was still being read at shutdown");
        }
        drop(folder);
        synced
    }
}

type BoxedValue = Box<dyn std::any::Any + Send>;
type BoxedQuery = Box<dyn FnOnce(&dyn Reader) -> Result<BoxedValue, TableError> + Send>;

fn box_value<T: Send + 'static>(result: Result<T, TableError>) -> Result<BoxedValue, TableError> {
    Ok(Box::new(result?))
}

async fn start(
    world: World,
    node: NodeId,
    path: PathBuf,
    settings: Settings,
    rules: Rules,
) -> Result<Raft, OpenError> {
    let config = Arc::new(settings.openraft().map_err(OpenError::Settings)?);
    let files = open_files(&world, node, &path, &settings, rules).await?;
    let RaftFiles { folder, machine, closed, log, space } = files;
    let (cluster, known_cluster) = watch::channel(folder.identity().and_then(|it| it.cluster));
    let (failure, (higher, votes)) = (watch::channel(None).0, mpsc::unbounded_channel());
    let (follower_reads, addresses) = (FollowerReads::default(), Arc::default());
    let delays = Delays::new(&world, &settings);
    let network = Network {
        delays: delays.clone(),
        world: world.clone(),
        cluster: known_cluster,
        failure: failure.clone(),
        log: log.clone(),
        catching_up: machine.catching_up(),
        higher,
        acknowledged: Acknowledged::default(),
        follower_reads: follower_reads.clone(),
        addresses: Arc::clone(&addresses),
        snapshot_piece_bytes: settings.snapshot_piece_bytes,
    };
    let raft = openraft::Raft::<Types>::new(node.0, config, network, log.clone(), machine.clone())
        .await
        .map_err(|error| start_error(&machine, error))?;
    let (proposals, proposed) = mpsc::unbounded_channel();
    let (outgoing, forwarded) = mpsc::unbounded_channel();
    let (readers, reads) = mpsc::unbounded_channel();
    let group = Arc::new(Group {
        world: world.clone(),
        node,
        settings,
        raft,
        machine,
        log,
        space,
        addresses,
        delays,
        vote_guard: lost_tail::VoteGuard::default(),
        cluster,
        rules,
        known_level: node_base::FIRST_LEVEL.into(),
        folder: tokio::sync::Mutex::new(Some(folder)),
        incoming: Arc::default(),
        proposals,
        outgoing,
        forwarded: Mutex::default(),
        queue_budget: Arc::new(Semaphore::new(QUEUE_KIB_MAX)),
        bulk_budget: Semaphore::new(propose::BULK_BYTES_MAX),
        readers,
        follower_reads,
        removed: Mutex::default(),
        leader_seen: watch::channel(world.now()).0,
        successor: watch::channel(Successor::default()).0,
        failure,
        report_handler: std::sync::OnceLock::new(),
        gossip_handler: std::sync::OnceLock::new(),
    });
    let is_guarded = lost_tail::is_guard_needed(&group).await;
    let weak = serve(&group);
    let mut tasks = vec![
        world.spawn(propose::run(weak.clone(), Batcher::new(&world, proposed))),
        world.spawn(forward::run(weak.clone(), Batcher::new(&world, forwarded))),
        world.spawn(read::run(weak.clone(), reads)),
        world.spawn(higher_vote::run(weak.clone(), votes)),
    ];
    tasks.extend(is_guarded.then(|| world.spawn(lost_tail::run(weak.clone()))));
    tasks.extend(start_loops(&world, weak));
    elect_the_only_voter(&group).await;
    Ok(Raft { group, tasks, closed })
}

/// Startup applies committed entries, which may raise the feature level.
fn start_error(machine: &Machine, error: Fatal<u64>) -> OpenError {
    match machine.level_error().get() {
        Some(level_error) => OpenError::Level(*level_error),
        None => OpenError::Start(Box::new(error)),
    }
}

fn start_loops(world: &World, weak: std::sync::Weak<Group>) -> [Task<()>; 4] {
    [
        world.spawn(members::run(weak.clone())),
        world.spawn(leader_transfer::run(weak.clone())),
        world.spawn(overload::guard_elections(weak.clone())),
        world.spawn(maintenance_loop(world.clone(), weak)),
    ]
}

/// Starts handling the messages of other nodes, and returns the reference that tasks hold.
fn serve(group: &Arc<Group>) -> std::sync::Weak<Group> {
    let (net, weak) = (group.world.net(), Arc::downgrade(group));
    net.serve(Class::Consensus, Arc::new(ConsensusHandler(weak.clone())));
    net.serve(Class::Control, Arc::new(ControlHandler(weak.clone())));
    weak
}

/// A single voter need not wait for the election timeout.
async fn elect_the_only_voter(group: &Group) {
    let node = group.node.0;
    let is_alone = group
        .raft
        .with_raft_state(move |state| state.membership_state.effective().voter_ids().eq([node]))
        .await
        .unwrap_or(false);
    if is_alone {
        // `fatal_error` reports a stopped openraft.
        let _ = group.raft.trigger().elect().await;
    }
}

async fn maintenance_loop(world: World, group: std::sync::Weak<Group>) {
    while let Some(group) = group.upgrade() {
        group.run_maintenance().await;
        let interval = group.space.flush_interval(group.settings.durable_every_ms);
        let mut flush_due = group.machine.flush_due();
        drop(group);
        let _ = world.within(interval, flush_due.wait_for(|is_due| *is_due)).await;
    }
}
