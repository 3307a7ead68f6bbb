//! The handle to a node's part of the agreement.

use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::{Arc, Mutex};

use node_base::plant::{self, Bug};
use node_base::{Duration, Levels, Misfit, NodeId, Sha256, sha256};
use node_world::{Class, Peer, Task, World};
use openraft::ServerState;
use openraft::error::{InitializeError, RaftError};
use raft_meta::query::topic::Topic;
use raft_meta::{Outcome, Proposal, Reader, StateMachine, TableError};
use tokio::sync::{Semaphore, mpsc, oneshot, watch};

use crate::folder::{Folder, FolderError};
use crate::gather::Gatherer;
use crate::group::Group;
use crate::machine::Rules;
use crate::network::Network;
use crate::older::Acknowledged;
use crate::open::{OpenError, RaftFiles, open_files};
use crate::overload::{self, Delays};
use crate::pacing::FollowerReads;
use crate::propose::{self, ProposeError};
use crate::read::{self, Consistency, ReadError};
use crate::server::{ConsensusHandler, ControlHandler};
use crate::settings::Settings;
use crate::snapshot::Note;
use crate::space::SpaceLevel;
use crate::succession::{self, Successor};
use crate::tables::{Engine, Snapshot};
use crate::types::{Entry, LogId, Types, encode_entry};
use crate::voters::Voters;
use crate::watch::Watch;
use crate::wire::{Control, ControlReply, Raw, pack, unpack_reply};
use crate::{deposed, forward, members};

/// Why a cluster cannot be founded.
#[derive(Debug, thiserror::Error)]
pub enum FoundError {
    #[error("this node already belongs to a cluster")]
    Already,
    #[error(transparent)]
    Folder(#[from] FolderError),
    #[error("this node has stopped replicating: {0}")]
    Stopped(String),
}

/// This node has left the agreement and will not come back by itself: the process should end.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("this node has stopped replicating: {0}")]
pub struct Dead(pub String);

/// How a node stands.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Status {
    pub node: NodeId,
    /// Whether the cluster was founded, or has taken this node in.
    pub is_member: bool,
    pub leads: bool,
    pub leader: Option<NodeId>,
    pub term: u64,
    /// Whom this node's vote in that term is for. Leaders are told apart by both: who had a lesser
    /// vote in a term may give it to a second one.
    pub vote_for: NodeId,
    /// The index of the last entry of the log.
    pub last_entry: Option<u64>,
    /// The index of the last entry applied.
    pub applied_entry: Option<u64>,
    /// The number of the last command applied.
    pub applied: u64,
    /// Everyone who votes or learns, by node.
    pub members: Vec<Peer>,
    /// Those of them who vote, by the log of this node.
    pub voters: Voters,
    /// Whether no others can be needed. The entry that ends a change counts before it is agreed on,
    /// and where it is lost, those who voted before have a say again.
    pub are_voters_certain: bool,
    pub log_bytes: u64,
}

/// An entry of the log, without what it says.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Mark {
    pub index: u64,
    /// Of the leader that gave it its place.
    pub term: u64,
    pub leader: NodeId,
    pub digest: Sha256,
}

/// One node's part in the agreement.
pub struct Raft {
    pub(crate) group: Arc<Group>,
    tasks: Vec<Task<()>>,
    /// Ends when the tables are closed.
    closed: oneshot::Receiver<()>,
}

/// How long a shutdown waits for those who still read.
const CLOSED_WITHIN: Duration = Duration::from_secs(10);
/// How many kibibytes of proposals may wait on one node.
const ROOM_KIB: usize = 64 << 10;

impl Raft {
    /// Takes up the agreement from `folder`, or begins there, as a node of no cluster yet; `levels`
    /// are those that this version knows.
    ///
    /// # Errors
    /// When the folder is another's, is in use, or is damaged, or the cluster's level is not known.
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
        // In a task of this world, because openraft asks the task it is called in for its world.
        let opened = world.spawn(async move { start(inner, node, folder, settings, rules).await });
        opened.await.unwrap_or_else(|ended| Err(OpenError::Start(Box::new(ended))))
    }

    /// Founds a cluster of this node alone, which listens at `address`, and waits until it leads.
    ///
    /// # Errors
    /// [`FoundError::Already`] when the node has been of a cluster before.
    pub async fn found(&self, address: &str) -> Result<(), FoundError> {
        let group = &self.group;
        let has_joined = {
            let folder = group.folder.lock().await;
            folder.as_ref().and_then(Folder::identity).is_some_and(|identity| identity.has_joined)
        };
        if has_joined {
            return Err(FoundError::Already);
        }
        group.begin(group.world.random().max(1)).await?;
        let members = BTreeMap::from([(group.node.0, address.to_owned())]);
        group.raft.initialize(members).await.map_err(|error| match error {
            RaftError::APIError(InitializeError::NotAllowed(_)) => FoundError::Already,
            error => FoundError::Stopped(error.to_string()),
        })?;
        let mut metrics = group.raft.metrics();
        let leads = metrics.wait_for(|now| now.state == ServerState::Leader);
        leads.await.map_err(|_| FoundError::Stopped("the Raft task ended".to_owned()))?;
        group.found_proof().await;
        Ok(())
    }

    /// Has a command agreed, and answers what came of it when it was applied. On any node: one that
    /// does not lead sends it to the leader. The log holds it durably then.
    ///
    /// # Errors
    /// See [`ProposeError`], whose variants say whether anything happened.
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

    /// Proposes what all nodes have to know this level for.
    #[cfg(test)]
    pub(crate) async fn propose_at(
        &self,
        level: u32,
        proposal: bytes::Bytes,
    ) -> Result<bytes::Bytes, ProposeError> {
        self.group.propose(proposal, false, level).await
    }

    /// Whether a part of a snapshot has come and not all of it.
    #[cfg(test)]
    pub(crate) async fn has_half_a_snapshot(&self) -> bool {
        self.group.incoming.lock().await.is_some()
    }

    /// Reads one moment of the tables.
    ///
    /// # Errors
    /// [`ReadError::Unavailable`] when no leader can be asked how far to wait.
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

    /// The tables as this node has them, with how far they are.
    pub(crate) async fn tables_now(&self) -> Result<(Note, Box<dyn Snapshot>), TableError> {
        self.group.machine.moment().await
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

    pub(crate) fn world(&self) -> World {
        self.group.world.clone()
    }

    /// The number of the last command this node has applied. Commands are counted from one in the
    /// order that all nodes apply them; it is the number that `raft_meta::apply` was given.
    pub fn applied(&self) -> u64 {
        self.group.machine.progress().borrow().command
    }

    /// Another number once users, tenants, partners or signing keys are not as they were: who has
    /// looked somebody up need not do so again while it stays the same.
    pub fn admission(&self) -> u64 {
        self.group.machine.progress().borrow().admission
    }

    /// Waits until this node has applied more than `command` commands, and answers how many.
    pub async fn applied_after(&self, command: u64) -> u64 {
        let mut progress = self.group.machine.progress();
        // The sender lives in the machine that this handle holds.
        let later = progress.wait_for(|now| now.command > command).await.map(|now| now.command);
        later.unwrap_or(command)
    }

    /// Waits while this node's metadata store is behind with flushing. Background work calls this
    /// before each command, so that it never fills the buffer at which all writes stall.
    pub async fn wait_for_buffer_room(&self) {
        // The sender lives in the machine that this handle holds.
        let _ = self.group.machine.flush_due().wait_for(|is_due| !is_due).await;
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

    /// How this node stands.
    pub fn status(&self) -> Status {
        let metrics = self.group.raft.metrics();
        let metrics = metrics.borrow();
        let progress = *self.group.machine.progress().borrow();
        let peer = |(node, at): (&u64, &String)| Peer { node: NodeId(*node), address: at.clone() };
        let members: Vec<Peer> = metrics.membership_config.nodes().map(peer).collect();
        let voters = Voters::of(metrics.membership_config.membership());
        // A leader leads on, in vain, while most of those who vote are silent.
        let patience = self.group.settings.patience_ms;
        let is_heard = metrics.state != ServerState::Leader
            || metrics.millis_since_quorum_ack.is_some_and(|since| since < patience);
        Status {
            node: self.group.node,
            is_member: members.iter().any(|member| member.node == self.group.node),
            leads: metrics.state == ServerState::Leader,
            leader: metrics.current_leader.filter(|_| is_heard).map(NodeId),
            term: metrics.vote.leader_id.term,
            vote_for: NodeId(metrics.vote.leader_id.node_id),
            last_entry: metrics.last_log_index,
            applied_entry: progress.entry,
            applied: progress.command,
            members,
            // A change begins only when the voters before it are agreed on.
            are_voters_certain: voters.is_changing()
                || *metrics.membership_config.log_id() <= metrics.last_applied,
            voters,
            log_bytes: self.group.log.bytes(),
        }
    }

    /// Ready once this node votes for another, or has another part in the agreement, than at this
    /// call: a look at [`status`](Self::status) at each such time misses no leader.
    pub fn turned(&self) -> impl Future<Output = ()> + Send + use<> {
        let mut metrics = self.group.raft.server_metrics();
        let before = {
            let now = metrics.borrow();
            (now.vote, now.state)
        };
        async move {
            let turned = metrics.wait_for(|now| (now.vote, now.state) != before).await.is_ok();
            if !turned {
                // It has ended, and turns no more.
                std::future::pending().await
            }
        }
    }

    /// The last entry that this node knows to be agreed on; nothing where it knows of none.
    pub async fn committed_entry(&self) -> Option<u64> {
        let committed = self.group.raft.with_raft_state(|state| state.committed.map(|id| id.index));
        committed.await.ok().flatten()
    }

    /// What the log holds from an index on, for whoever compares the logs of nodes: entries of one
    /// place, one term and one leader are equal. Nothing where the drive does not answer.
    pub async fn marks(&self, index: u64) -> Vec<Mark> {
        let entries = self.group.log.since(index).await.unwrap_or_default();
        let mark = |entry: &Entry| {
            let mut bytes = Vec::new();
            encode_entry(entry, &mut bytes);
            let LogId { leader_id, index } = entry.log_id;
            let leader = NodeId(leader_id.node_id);
            Mark { index, term: leader_id.term, leader, digest: sha256(&bytes) }
        };
        entries.iter().map(mark).collect()
    }

    /// The last entry that each of the other nodes has applied, of those that answer.
    ///
    /// # Errors
    /// When this node's tables cannot be read.
    pub async fn progress(&self) -> Result<BTreeMap<NodeId, u64>, TableError> {
        let progress = self.group.progress().await?;
        Ok(progress.into_iter().map(|(node, entry)| (NodeId(node), entry)).collect())
    }

    /// Ready once this node has left the agreement for good, by a failed drive or a broken
    /// invariant. A process that went on would only look alive.
    pub fn dead(&self) -> impl Future<Output = Dead> + Send + use<> {
        let mut metrics = self.group.raft.metrics();
        let mut role = self.group.raft.server_metrics();
        let mut broken = self.group.broken.subscribe();
        let misfit = self.group.machine.misfit();
        let mut log = self.group.log.durable();
        async move {
            let core = async {
                // This channel closes with the core, and does not change with every commit.
                while role.changed().await.is_ok() {}
                match metrics.wait_for(|now| now.running_state.is_err()).await {
                    Ok(now) => match &now.running_state {
                        Err(error) => misfit.get().map_or(error.to_string(), Misfit::to_string),
                        Ok(()) => "the Raft task ended".to_owned(),
                    },
                    Err(_) => "the Raft task ended".to_owned(),
                }
            };
            let outside = async {
                match broken.wait_for(Option::is_some).await.map(|why| why.clone()) {
                    Ok(Some(why)) => why,
                    // The group is gone, and then so is its core.
                    _ => std::future::pending().await,
                }
            };
            // The core of a node that leads notices only with the next thing that it writes.
            let drive = async {
                match log.wait_for(|log| log.failure.is_some()).await.map(|log| log.failure.clone())
                {
                    Ok(Some(why)) => why,
                    _ => std::future::pending().await,
                }
            };
            tokio::select! {
                biased;
                why = outside => Dead(why),
                why = core => Dead(why),
                why = drive => Dead(why),
            }
        }
    }

    /// Has another node lead where this one does, so that what waits goes on there at once. To be
    /// called before a node stops; it follows or takes no part from then on.
    pub async fn hand_over(&self) {
        self.group.hand_over().await;
    }

    /// Leaves the agreement in good order: what was applied is durable, and the next start quick.
    ///
    /// # Errors
    /// When the tables could not be made durable. The log has it all.
    pub async fn shutdown(self) -> Result<(), TableError> {
        let Self { group, tasks, closed } = self;
        for mut task in tasks {
            task.abort();
        }
        group.room.close();
        if group.raft.shutdown().await.is_err() {
            tracing::warn!("the Raft task had already ended at shutdown");
        }
        // A snapshot that waits for them would keep the tables open.
        group.machine.behind().send_replace(BTreeSet::new());
        let synced = group.machine.sync().await;
        let folder = group.folder.lock().await.take();
        let world = group.world.clone();
        // Closing tables writes to them.
        world.blocking(move || drop(group)).await;
        if world.within(CLOSED_WITHIN, closed).await.is_err() {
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
    let (broken, (higher, votes)) = (watch::channel(None).0, mpsc::unbounded_channel());
    let (follower_reads, addresses) = (FollowerReads::default(), Arc::default());
    let delays = Delays::new(&world, &settings);
    let network = Network {
        delays: delays.clone(),
        world: world.clone(),
        cluster: known_cluster,
        broken: broken.clone(),
        log: log.clone(),
        behind: machine.behind(),
        higher,
        acknowledged: Acknowledged::default(),
        follower_reads: follower_reads.clone(),
        addresses: Arc::clone(&addresses),
    };
    let raft = openraft::Raft::<Types>::new(node.0, config, network, log.clone(), machine.clone())
        .await
        // It applies what is agreed on already.
        .map_err(|error| match machine.misfit().get() {
            Some(misfit) => OpenError::Level(*misfit),
            None => OpenError::Start(Box::new(error)),
        })?;
    let (proposals, proposed) = mpsc::unbounded_channel();
    let (outgoing, forwarded) = mpsc::unbounded_channel();
    let (readers, asked) = mpsc::unbounded_channel();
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
        cluster,
        rules,
        known_level: node_base::FIRST_LEVEL.into(),
        folder: tokio::sync::Mutex::new(Some(folder)),
        incoming: Arc::default(),
        proposals,
        outgoing,
        forwarded: Mutex::default(),
        room: Arc::new(Semaphore::new(ROOM_KIB)),
        readers,
        follower_reads,
        removed: Mutex::default(),
        heard: watch::channel(world.now()).0,
        successor: watch::channel(Successor::default()).0,
        broken,
        report_handler: std::sync::OnceLock::new(),
        gossip_handler: std::sync::OnceLock::new(),
    });
    let weak = serve(&group);
    let mut tasks = vec![
        world.spawn(propose::run(weak.clone(), Gatherer::new(&world, proposed))),
        world.spawn(forward::run(weak.clone(), Gatherer::new(&world, forwarded))),
        world.spawn(read::run(weak.clone(), asked)),
        world.spawn(deposed::run(weak.clone(), votes)),
    ];
    tasks.extend(start_loops(&world, weak));
    elect_the_only_voter(&group).await;
    Ok(Raft { group, tasks, closed })
}

fn start_loops(world: &World, weak: std::sync::Weak<Group>) -> [Task<()>; 4] {
    [
        world.spawn(members::run(weak.clone())),
        world.spawn(succession::run(weak.clone())),
        world.spawn(overload::guard_elections(weak.clone())),
        world.spawn(keep(world.clone(), weak)),
    ]
}

/// Starts handling the messages of other nodes, and returns the reference that tasks hold.
fn serve(group: &Arc<Group>) -> std::sync::Weak<Group> {
    let (net, weak) = (group.world.net(), Arc::downgrade(group));
    net.serve(Class::Consensus, Arc::new(ConsensusHandler(weak.clone())));
    net.serve(Class::Control, Arc::new(ControlHandler(weak.clone())));
    weak
}

/// A lone node need not wait for an election's time.
async fn elect_the_only_voter(group: &Group) {
    let node = group.node.0;
    let is_alone = group
        .raft
        .with_raft_state(move |state| state.membership_state.effective().voter_ids().eq([node]))
        .await
        .unwrap_or(false);
    if is_alone {
        // A core that has stopped already is reported by `dead`.
        let _ = group.raft.trigger().elect().await;
    }
}

async fn keep(world: World, group: std::sync::Weak<Group>) {
    while let Some(group) = group.upgrade() {
        group.keep().await;
        let every = group.space.flush_interval(group.settings.durable_every_ms);
        let mut flush_due = group.machine.flush_due();
        drop(group);
        let _ = world.within(every, flush_due.wait_for(|is_due| *is_due)).await;
    }
}
