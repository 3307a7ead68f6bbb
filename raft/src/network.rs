//! The way to the other nodes of the group, as openraft wants it.

use std::collections::BTreeSet;
use std::future::Future;
use std::sync::Arc;

use bytes::Bytes;
use node_base::{Duration, NodeId};
use node_world::{Class, NetError, Peer, Task, World};
use openraft::error::{
    Fatal, NetworkError, RPCError, RaftError, ReplicationClosed, StreamingError, Unreachable,
};
use openraft::network::{Backoff, RPCOption, RaftNetwork, RaftNetworkFactory};
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, SnapshotResponse, VoteRequest, VoteResponse,
};
use openraft::{AnyError, EntryPayload, OptionalSend, StorageIOError};
use raft_meta::TableError;
use tokio::sync::{mpsc, oneshot, watch};

use crate::address::AddressBook;
use crate::deposed::HigherVote;
use crate::log::LogStore;
use crate::machine::Durable;
use crate::members::REMOVED;
use crate::notice::CommitNotices;
use crate::older::Acknowledged;
use crate::overload::{Delays, SLACK_MAX};
use crate::pacing::{FollowerReads, Pacer};
use crate::snapshot::{Note, SnapshotData, part};
use crate::tables::{Row, Snapshot};
use crate::types::{Entry, LogId, StorageError, Types, Vote, encode_entry};
use crate::wire::{Consensus, ConsensusReply, Raw, SnapshotPart, WireError, pack, unpack_reply};

/// About how many bytes of rows one piece of a snapshot has.
const PIECE_BYTES: usize = 1 << 20;
/// How long a node that cannot be reached is left alone.
const UNREACHABLE_PAUSE: Duration = Duration::from_millis(200);

/// How long a node waits for a change of members that takes its vote away, before it is looked
/// whether that is agreed on.
const WITHHELD_PAUSE: Duration = Duration::from_millis(20);

/// How long entries may take: a lost message holds its peer up for no longer than this, and many
/// bytes still arrive over a slow network.
const ENTRIES_LIMIT: Duration = Duration::from_secs(2);
/// The slowest network that is waited for, in bytes a second.
const ENTRIES_PACE: u32 = 256 << 10;
/// However many bytes there are.
const ENTRIES_LIMIT_MAX: Duration = Duration::from_secs(30);

type RpcError = RPCError<u64, String, RaftError<u64>>;

/// Ways to peers.
#[derive(Clone)]
pub(crate) struct Network {
    pub(crate) world: World,
    pub(crate) cluster: watch::Receiver<Option<u128>>,
    /// Told when another node says that this one was removed.
    pub(crate) broken: watch::Sender<Option<String>>,
    pub(crate) log: LogStore,
    /// Told who is sent the tables: see [`Machine::behind`](crate::machine::Machine::behind).
    pub(crate) behind: watch::Sender<BTreeSet<u64>>,
    /// Told of votes that depose this node: see [`deposed`](crate::deposed).
    pub(crate) higher: mpsc::UnboundedSender<HigherVote>,
    pub(crate) acknowledged: Acknowledged,
    pub(crate) follower_reads: FollowerReads,
    pub(crate) addresses: Arc<AddressBook>,
    pub(crate) delays: Delays,
}

impl RaftNetworkFactory<Types> for Network {
    type Network = Way;

    async fn new_client(&mut self, target: u64, address: &String) -> Way {
        let peer = Peer { node: NodeId(target), address: address.clone() };
        let pacer = Pacer::new(peer.node, &self.follower_reads);
        let notices = CommitNotices::default();
        Way { network: self.clone(), peer, under_way: None, notices, pacer }
    }
}

/// The way to one peer.
pub(crate) struct Way {
    network: Network,
    peer: Peer,
    under_way: Option<UnderWay>,
    notices: CommitNotices,
    pacer: Pacer,
}

/// Entries that were sent, and whose reply openraft may have stopped waiting for.
///
/// openraft gives a message one heartbeat's time and then sends it again. Large entries on a slow
/// network would never arrive that way, so the message goes on, and the next attempt waits for it.
struct UnderWay {
    vote: Vote,
    previous: Option<LogId>,
    last: LogId,
    reply: Task<Result<ConsensusReply, CallError>>,
}

impl UnderWay {
    /// Whether it has the first of the entries that are to be sent.
    fn begins(&self, request: &AppendEntriesRequest<Types>) -> bool {
        self.vote == request.vote
            && self.previous == request.prev_log_id
            && request.entries.iter().any(|entry| entry.log_id == self.last)
    }
}

/// Why there is no use in a reply.
#[derive(Debug, thiserror::Error)]
enum CallError {
    #[error(transparent)]
    Net(#[from] NetError),
    #[error(transparent)]
    Wire(#[from] WireError),
    #[error("the reply does not match the request")]
    Unasked,
    #[error("the node is missing earlier parts of the snapshot")]
    Interrupted,
    #[error("cannot write this node's Raft log: {0}")]
    Log(String),
    #[error("this node is stopping")]
    Stopping,
    #[error(
        "the node is missing entries that it acknowledged: its data directory is an older copy"
    )]
    Older,
}

impl From<CallError> for RpcError {
    fn from(error: CallError) -> Self {
        match error {
            CallError::Net(NetError::Elapsed) => Self::Network(NetworkError::new(&error)),
            _ => Self::Unreachable(Unreachable::new(&error)),
        }
    }
}

impl Way {
    fn destination(&self) -> Peer {
        self.network.addresses.resolve(&self.network.world, self.peer.node, &self.peer.address)
    }

    async fn ask(
        &self,
        message: &Consensus<'_>,
        limit: Duration,
    ) -> Result<ConsensusReply, CallError> {
        let request = pack(*self.network.cluster.borrow(), message);
        self.send(request, limit).await
    }

    fn send(
        &self,
        request: Bytes,
        limit: Duration,
    ) -> impl Future<Output = Result<ConsensusReply, CallError>> + Send + use<> {
        let call =
            self.network.world.net().call(self.destination(), Class::Consensus, request, limit);
        let (broken, behind) = (self.network.broken.clone(), self.network.behind.clone());
        let node = self.peer.node.0;
        let (delays, sent_at) = (self.network.delays.clone(), self.network.world.now());
        async move {
            let reply = call.await;
            if reply.is_ok() {
                delays.record_since(sent_at);
            }
            if matches!(reply, Err(NetError::Unreachable(_))) {
                // The log is not kept for who is down.
                behind.send_if_modified(|nodes| nodes.remove(&node));
            }
            if matches!(reply, Err(NetError::Removed)) {
                broken.send_replace(Some(REMOVED.to_owned()));
            }
            let reply = unpack_reply(&reply?)?;
            if reply == ConsensusReply::Removed {
                broken.send_replace(Some(REMOVED.to_owned()));
            }
            Ok(reply)
        }
    }

    /// Sends entries, unless the first of them are under way already; answers what came of those
    /// that are, and up to where they reach.
    async fn send_entries(
        &mut self,
        request: &AppendEntriesRequest<Types>,
        last: LogId,
    ) -> Result<(ConsensusReply, LogId), CallError> {
        if self.under_way.as_ref().is_none_or(|under_way| !under_way.begins(request)) {
            if let Some(mut old) = self.under_way.take() {
                old.reply.abort();
            }
            let message = self.append(request);
            let limit = entries_limit(message.len()) + self.network.delays.slack();
            let reply = self.network.world.spawn(self.send(message, limit));
            let (vote, previous) = (request.vote, request.prev_log_id);
            self.under_way = Some(UnderWay { vote, previous, last, reply });
        }
        let Some(under_way) = &mut self.under_way else { return Err(CallError::Unasked) };
        let reply = (&mut under_way.reply).await;
        let last = under_way.last;
        self.under_way = None;
        Ok((reply.map_err(|_| CallError::Unasked)??, last))
    }

    /// Defers a request that only raises the commit index, and returns whether it did.
    fn defer_notice(&mut self, request: &AppendEntriesRequest<Types>, limit: Duration) -> bool {
        let world = self.network.world.clone();
        if !self.notices.may_defer(request, world.now()) {
            return false;
        }
        let (peer, message, sender) = (self.destination(), self.append(request), world.clone());
        self.notices.defer(&world, async move {
            // The next message gets the same reply, and acts on it.
            let _ = sender.net().call(peer, Class::Consensus, message, limit).await;
        });
        true
    }

    /// Pauses if the quorum did not need this peer's acknowledgement of `sent`.
    async fn pace(&mut self, sent: Option<LogId>, is_first: bool, timeout: Duration) {
        if !is_first && sent > self.network.log.committed() {
            // Replies often arrive together, before the core has counted the first.
            tokio::task::yield_now().await;
        }
        if sent <= self.network.log.committed() {
            self.pacer.pause(&self.network.world, timeout).await;
        }
    }

    /// Answers the vote that another node has, once the core knows of it where it deposes this
    /// node. What is said to a leadership that is over deposes nobody.
    async fn outvoted(&self, mine: Vote, theirs: Vote) -> Result<Vote, CallError> {
        if theirs > mine && self.network.log.end().vote <= Some(mine) {
            let (known, told) = oneshot::channel();
            // When nobody hears it, `told` says so.
            let _ = self.network.higher.send((theirs, known));
            told.await.map_err(|_| CallError::Stopping)?;
        }
        Ok(theirs)
    }

    /// Says to a node that it lacks an entry which it had acknowledged.
    async fn report_lacking(&self, vote: Vote, entry: LogId, limit: Duration) -> CallError {
        tracing::error!(node = %self.peer.node, %entry, "{}", CallError::Older);
        let message = Consensus::Lacking { vote: vote.into(), entry: entry.into() };
        // Until it has heard so, it is told again.
        self.ask(&message, limit).await.err().unwrap_or(CallError::Older)
    }

    fn append(&self, request: &AppendEntriesRequest<Types>) -> Bytes {
        let encoded: Vec<Vec<u8>> = request
            .entries
            .iter()
            .map(|entry| {
                let mut bytes = Vec::new();
                encode_entry(entry, &mut bytes);
                bytes
            })
            .collect();
        let message = Consensus::Append {
            vote: request.vote.into(),
            previous: request.prev_log_id.map(Into::into),
            committed: request.leader_commit.map(Into::into),
            entries: encoded.iter().map(|bytes| Raw(bytes)).collect(),
        };
        pack(*self.network.cluster.borrow(), &message)
    }

    /// Sends the rows of a moment of the tables, piece by piece.
    async fn send_rows(
        &self,
        vote: Vote,
        (tables, upto): (Box<dyn Snapshot>, u64),
        limit: Duration,
    ) -> Result<Vote, SendError> {
        let transfer = self.network.world.random();
        let (mut tables, mut from, mut number) = (tables, Some(Vec::new()), 0);
        while let Some(start) = from {
            let (back, piece) = self.piece(tables, start).await;
            tables = back;
            let (rows, rest, note) = piece?;
            let rows = rows.iter().map(|(key, value)| (Raw(key), Raw(value))).collect();
            let note = note.as_deref().map(Raw);
            let part = SnapshotPart { vote: vote.into(), transfer, upto, number, rows, note };
            match self.ask(&Consensus::Snapshot(part), limit).await? {
                ConsensusReply::PieceTaken => {}
                ConsensusReply::SnapshotTaken(vote) => return Ok(vote.into()),
                ConsensusReply::PieceUnknown => return Err(CallError::Interrupted.into()),
                _ => return Err(CallError::Unasked.into()),
            }
            (from, number) = (rest, number + 1);
        }
        Err(CallError::Unasked.into())
    }

    async fn piece(&self, tables: Box<dyn Snapshot>, start: Vec<u8>) -> (Box<dyn Snapshot>, Piece) {
        self.network
            .world
            .blocking(move || {
                let piece = read_piece(&*tables, &start);
                (tables, piece)
            })
            .await
    }
}

/// How many of these entries a node may have by now. A change after which it does not vote comes
/// when that is agreed on: else it could have more of the log than those who vote, be elected by
/// nobody because of it, and let nobody else be elected.
fn may_have(node: NodeId, request: &AppendEntriesRequest<Types>) -> usize {
    let is_early = |entry: &Entry| match &entry.payload {
        EntryPayload::Membership(members) => {
            Some(entry.log_id) > request.leader_commit && members.voter_ids().all(|id| id != node.0)
        }
        EntryPayload::Normal(_) | EntryPayload::Blank => false,
    };
    request.entries.iter().position(is_early).unwrap_or(request.entries.len())
}

/// How long a message of entries of this size may take.
fn entries_limit(bytes: usize) -> Duration {
    let pace = Duration::from_secs(1) / ENTRIES_PACE;
    let bytes = u32::try_from(bytes).unwrap_or(u32::MAX);
    ENTRIES_LIMIT.saturating_add(pace.saturating_mul(bytes)).min(ENTRIES_LIMIT_MAX)
}

/// Rows, where the rest begins, and with the last rows the note.
type Piece = Result<(Vec<Row>, Option<Vec<u8>>, Option<Vec<u8>>), TableError>;

fn read_piece(tables: &dyn Snapshot, start: &[u8]) -> Piece {
    let (rows, rest) = part(tables, start, PIECE_BYTES)?;
    let note = if rest.is_none() { Some(Note::of(tables)?.encode()) } else { None };
    Ok((rows, rest, note))
}

#[derive(Debug, thiserror::Error)]
enum SendError {
    #[error(transparent)]
    Call(#[from] CallError),
    #[error(transparent)]
    Tables(#[from] TableError),
}

impl From<SendError> for StreamingError<Types, Fatal<u64>> {
    fn from(error: SendError) -> Self {
        match error {
            SendError::Call(error) => Self::Unreachable(Unreachable::new(&error)),
            SendError::Tables(error) => {
                let source = StorageIOError::read_snapshot(None, AnyError::new(&error));
                Self::StorageError(StorageError::from(source))
            }
        }
    }
}

impl Way {
    /// Sends entries or a heartbeat. Each message gets the time in `option`.
    async fn replicate(
        &mut self,
        mut request: AppendEntriesRequest<Types>,
        option: RPCOption,
    ) -> Result<AppendEntriesResponse<u64>, RpcError> {
        // openraft lets a leader that was deposed go on sending. What it read from the log may be
        // the next leader's by now, and does not follow what the receiver has of this one.
        if let Some(vote) = self.network.log.end().vote.filter(|vote| *vote > request.vote) {
            return Ok(AppendEntriesResponse::HigherVote(vote));
        }
        // What the others agreed on is not agreed on before it is on this drive too.
        let committed = request.leader_commit.map(|id| id.index);
        Durable::reach(&self.network.log.durable(), committed).await.map_err(CallError::Log)?;
        if self.defer_notice(&request, option.hard_ttl()) {
            return Ok(AppendEntriesResponse::Success);
        }
        let (node, leadership, previous) = (self.peer.node, request.vote, request.prev_log_id);
        let acknowledged = self.network.acknowledged.clone();
        let had_previous = acknowledged.has(node, leadership, previous);
        let last = |request: &AppendEntriesRequest<Types>| Some(request.entries.last()?.log_id);
        let wanted = last(&request);
        request.entries.truncate(may_have(self.peer.node, &request));
        request.leader_commit = self.pacer.record_send(&request, self.network.world.now());
        let (reply, sent) = match last(&request) {
            Some(last) => {
                let (reply, last) = self.send_entries(&request, last).await?;
                (reply, Some(last))
            }
            None => {
                if wanted.is_some() {
                    self.network.world.sleep(WITHHELD_PAUSE).await;
                }
                let reply = self.send(self.append(&request), option.hard_ttl()).await?;
                (reply, request.prev_log_id)
            }
        };
        match reply {
            ConsensusReply::Appended => {
                let is_first = !acknowledged.any_has(leadership, sent);
                acknowledged.note(node, leadership, sent);
                self.notices.record_ack(&request, sent, self.network.world.now());
                if !request.entries.is_empty() {
                    self.pace(sent, is_first, option.hard_ttl()).await;
                }
                Ok(match wanted {
                    Some(_) if sent != wanted => AppendEntriesResponse::PartialSuccess(sent),
                    _ => AppendEntriesResponse::Success,
                })
            }
            ConsensusReply::AppendedUpTo(last) => {
                let last = last.map(Into::into);
                acknowledged.note(node, leadership, last);
                Ok(AppendEntriesResponse::PartialSuccess(last))
            }
            ConsensusReply::Conflict => match previous.filter(|_| had_previous) {
                Some(entry) => {
                    Err(self.report_lacking(leadership, entry, option.hard_ttl()).await.into())
                }
                None => Ok(AppendEntriesResponse::Conflict),
            },
            ConsensusReply::HigherVote(vote) if Vote::from(vote) > request.vote => {
                let vote = self.outvoted(request.vote, vote.into()).await?;
                Ok(AppendEntriesResponse::HigherVote(vote))
            }
            _ => Err(CallError::Unasked.into()),
        }
    }
}

impl RaftNetwork<Types> for Way {
    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types>,
        option: RPCOption,
    ) -> Result<AppendEntriesResponse<u64>, RpcError> {
        let limit = option.hard_ttl() + self.network.delays.slack();
        let world = self.network.world.clone();
        let reply = world.within(limit, Box::pin(self.replicate(request, RPCOption::new(limit))));
        reply.await.map_err(|_| CallError::Net(NetError::Elapsed))?
    }

    async fn vote(
        &mut self,
        request: VoteRequest<u64>,
        option: RPCOption,
    ) -> Result<VoteResponse<u64>, RpcError> {
        let last = request.last_log_id.map(Into::into);
        let message = Consensus::Vote { vote: request.vote.into(), last };
        // A late vote does no harm, and shows how long an election takes.
        match self.ask(&message, option.hard_ttl() + SLACK_MAX).await? {
            ConsensusReply::Vote { vote, granted, last } => {
                Ok(VoteResponse::new(Vote::from(vote), last.map(Into::into), granted))
            }
            _ => Err(CallError::Unasked.into()),
        }
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: openraft::Snapshot<Types>,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        option: RPCOption,
    ) -> Result<SnapshotResponse<u64>, StreamingError<Types, Fatal<u64>>> {
        let SnapshotData::Reading(tables) = *snapshot.snapshot else {
            let error = TableError::Invariant("only local snapshots can be sent");
            return Err(SendError::Tables(error).into());
        };
        let upto = snapshot.meta.last_log_id.map_or(0, |id| id.index);
        let node = self.peer.node.0;
        self.network.behind.send_if_modified(|nodes| nodes.insert(node));
        let sent = tokio::select! {
            biased;
            closed = cancel => Err(StreamingError::Closed(closed)),
            sent = self.send_rows(vote, (tables, upto), option.hard_ttl()) => {
                sent.map_err(StreamingError::from)
            }
        };
        match sent {
            Ok(theirs) => {
                let theirs = self.outvoted(vote, theirs).await.map_err(SendError::from)?;
                Ok(SnapshotResponse::new(theirs))
            }
            Err(error) => {
                self.network.behind.send_if_modified(|nodes| nodes.remove(&node));
                Err(error)
            }
        }
    }

    fn backoff(&self) -> Backoff {
        Backoff::new(std::iter::repeat(UNREACHABLE_PAUSE))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::path::Path;

    use node_base::{Duration, NodeId};
    use node_world::World;
    use openraft::CommittedLeaderId;
    use openraft::network::{RPCOption, RaftNetwork, RaftNetworkFactory};
    use openraft::raft::{AppendEntriesRequest, AppendEntriesResponse};
    use openraft::storage::RaftLogStorage;
    use simulator_world::run;
    use tokio::sync::{mpsc, watch};

    use super::{Delays, FollowerReads, Network, Way};
    use crate::log::LogStore;
    use crate::machine::Durable;
    use crate::older::Acknowledged;
    use crate::settings::Settings;
    use crate::types::{LogId, Types, Vote};

    /// A leader's log, and its way to a node that is not there.
    async fn way(world: &World) -> (LogStore, Way) {
        let (path, settings) = (Path::new("/log"), Settings::default().log());
        let tables = watch::channel(Durable::default()).1;
        let log = LogStore::open(world, NodeId(1), path, settings, tables).await;
        let log = log.expect("the log opens");
        let mut network = Network {
            world: world.clone(),
            cluster: watch::channel(Some(7)).1,
            broken: watch::channel(None).0,
            log: log.clone(),
            behind: watch::channel(BTreeSet::new()).0,
            higher: mpsc::unbounded_channel().0,
            acknowledged: Acknowledged::default(),
            follower_reads: FollowerReads::default(),
            addresses: std::sync::Arc::default(),
            delays: Delays::new(world, &Settings::default()),
        };
        let way = network.new_client(2, &"node-2".to_owned()).await;
        (log, way)
    }

    fn heartbeat(vote: Vote, leader_commit: Option<LogId>) -> AppendEntriesRequest<Types> {
        AppendEntriesRequest { vote, prev_log_id: None, entries: Vec::new(), leader_commit }
    }

    #[test]
    fn a_leader_that_was_deposed_sends_no_entries() {
        run(1, async |world| {
            let (mut log, mut way) = way(&world).await;
            let (old, new) = (Vote::new_committed(1, 1), Vote::new(2, 3));
            for (known, is_deposed) in [(old, false), (new, true)] {
                log.save_vote(&known).await.expect("it can be written");
                let option = RPCOption::new(Duration::from_secs(1));
                let answer = way.append_entries(heartbeat(old, None), option).await;
                let is_told =
                    matches!(answer, Ok(AppendEntriesResponse::HigherVote(vote)) if vote == new);
                assert_eq!(is_told, is_deposed, "{answer:?}");
            }
        });
    }

    #[test]
    fn nobody_is_told_that_something_is_agreed_on_before_the_leader_has_written_it() {
        run(1, async |world| {
            let (_log, mut way) = way(&world).await;
            let vote = Vote::new_committed(1, 1);
            let unwritten = LogId::new(CommittedLeaderId::new(1, 1), 1);
            for (committed, is_sent) in [(None, true), (Some(unwritten), false)] {
                let option = RPCOption::new(Duration::from_secs(1));
                let sending = way.append_entries(heartbeat(vote, committed), option);
                // Sending to a node that is not there fails at once.
                let answer = world.within(Duration::from_millis(500), sending).await;
                assert_eq!(answer.is_ok(), is_sent, "{committed:?}");
            }
        });
    }
}
