//! Implements openraft's network interface: sends AppendEntries, votes and snapshots to peers.
//!
//! It adds three rules. A commit index is sent only once it is durable in the local log, a deposed
//! leader sends no entries, and a node receives the entry that demotes it only after its commit.
//! Timeouts grow by an extra time, the *slack*, while the node observes overload. `World` is real
//! or simulated I/O and time.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::future::Future;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::join;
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
use crate::commit_notice::CommitNotices;
use crate::higher_vote::HigherVote;
use crate::log::LogStore;
use crate::log_rollback::Acknowledged;
use crate::machine::Durable;
use crate::members::REMOVED;
use crate::overload::{Delays, SLACK_MAX};
use crate::pacing::{FollowerReads, Pacer};
use crate::snapshot::SnapshotData;
use crate::snapshot::send::{PieceReader, Transfer};
use crate::types::{Entry, LogId, StorageError, Types, Vote, encode_entry};
use crate::wire::{Consensus, ConsensusReply, Raw, WireError, pack, unpack_reply};

const PIECE_RETRIES: usize = 2;
const SNAPSHOT_HEARTBEAT: Duration = Duration::from_millis(150);
const UNREACHABLE_PAUSE: Duration = Duration::from_millis(200);

/// The pause before checking again whether a withheld membership entry is committed.
const WITHHELD_PAUSE: Duration = Duration::from_millis(20);

/// The base timeout for sending entries. It bounds how long a lost message stalls its peer.
const ENTRIES_TIMEOUT: Duration = Duration::from_secs(2);
/// The slowest supported network, which determines the extra time for large messages.
const BYTES_PER_SECOND_MIN: u32 = 256 << 10;
const ENTRIES_TIMEOUT_MAX: Duration = Duration::from_secs(30);

type RpcError = RPCError<u64, String, RaftError<u64>>;

#[derive(Clone)]
pub(crate) struct Network {
    pub(crate) world: World,
    pub(crate) cluster: watch::Receiver<Option<u128>>,
    /// Set when a peer replies that this node was removed.
    pub(crate) failure: watch::Sender<Option<String>>,
    pub(crate) log: LogStore,
    /// Receivers of snapshots, for which the log is retained until they catch up.
    pub(crate) catching_up: watch::Sender<BTreeSet<u64>>,
    /// See [`higher_vote`](crate::higher_vote).
    pub(crate) higher: mpsc::UnboundedSender<HigherVote>,
    pub(crate) acknowledged: Acknowledged,
    pub(crate) follower_reads: FollowerReads,
    pub(crate) addresses: Arc<AddressBook>,
    pub(crate) delays: Delays,
    pub(crate) snapshot_piece_bytes: usize,
}

impl RaftNetworkFactory<Types> for Network {
    type Network = PeerClient;

    async fn new_client(&mut self, target: u64, address: &String) -> PeerClient {
        let peer = Peer { node: NodeId(target), address: address.clone() };
        let pacer = Pacer::new(peer.node, &self.follower_reads);
        let notices = CommitNotices::default();
        PeerClient { network: self.clone(), peer, in_flight: None, notices, pacer }
    }
}

pub(crate) struct PeerClient {
    network: Network,
    peer: Peer,
    in_flight: Option<InFlight>,
    notices: CommitNotices,
    pacer: Pacer,
}

/// An AppendEntries request whose reply openraft may have stopped waiting for.
///
/// openraft retries after one heartbeat interval, so large entries would never cross a slow
/// network. The request therefore continues in a task, and the retry waits for that task.
struct InFlight {
    vote: Vote,
    previous: Option<LogId>,
    last: LogId,
    reply: Task<Result<ConsensusReply, CallError>>,
}

impl InFlight {
    fn is_prefix_of(&self, request: &AppendEntriesRequest<Types>) -> bool {
        self.vote == request.vote
            && self.previous == request.prev_log_id
            && request.entries.iter().any(|entry| entry.log_id == self.last)
    }
}

#[derive(Debug, thiserror::Error)]
enum CallError {
    #[error(transparent)]
    Net(#[from] NetError),
    #[error(transparent)]
    Wire(#[from] WireError),
    #[error("the reply does not match the request")]
    UnexpectedReply,
    #[error("the node is missing earlier parts of the snapshot")]
    Interrupted,
    #[error("cannot write this node's Raft log: {0}")]
    Log(String),
    #[error("this node is stopping")]
    Stopping,
    #[error(
        "the node is missing entries that it acknowledged: its data directory is an older copy"
    )]
    LogRollback,
}

impl From<CallError> for RpcError {
    fn from(error: CallError) -> Self {
        match error {
            CallError::Net(NetError::Elapsed) => Self::Network(NetworkError::new(&error)),
            _ => Self::Unreachable(Unreachable::new(&error)),
        }
    }
}

impl PeerClient {
    fn destination(&self) -> Peer {
        self.network.addresses.resolve(&self.network.world, self.peer.node, &self.peer.address)
    }

    async fn call(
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
        let (failure, catching_up) =
            (self.network.failure.clone(), self.network.catching_up.clone());
        let node = self.peer.node.0;
        let (delays, sent_at) = (self.network.delays.clone(), self.network.world.now());
        async move {
            let reply = call.await;
            if reply.is_ok() {
                delays.record_since(sent_at);
            }
            if matches!(reply, Err(NetError::Unreachable(_))) {
                // The log is not retained for a node that is down.
                catching_up.send_if_modified(|nodes| nodes.remove(&node));
            }
            if matches!(reply, Err(NetError::Removed)) {
                failure.send_replace(Some(REMOVED.to_owned()));
            }
            let reply = unpack_reply(&reply?)?;
            if reply == ConsensusReply::Removed {
                failure.send_replace(Some(REMOVED.to_owned()));
            }
            Ok(reply)
        }
    }

    /// Sends entries, or waits for a prefix of them that is in flight. Returns the reply and the
    /// last entry that it covers.
    async fn send_entries(
        &mut self,
        request: &AppendEntriesRequest<Types>,
        last: LogId,
    ) -> Result<(ConsensusReply, LogId), CallError> {
        if self.in_flight.as_ref().is_none_or(|in_flight| !in_flight.is_prefix_of(request)) {
            if let Some(mut old) = self.in_flight.take() {
                old.reply.abort();
            }
            let message = self.encode_append(request);
            let limit = entries_timeout(message.len()) + self.network.delays.slack();
            let reply = self.network.world.spawn(self.send(message, limit));
            let (vote, previous) = (request.vote, request.prev_log_id);
            self.in_flight = Some(InFlight { vote, previous, last, reply });
        }
        let Some(in_flight) = &mut self.in_flight else { return Err(CallError::UnexpectedReply) };
        let reply = (&mut in_flight.reply).await;
        let last = in_flight.last;
        self.in_flight = None;
        Ok((reply.map_err(|_| CallError::UnexpectedReply)??, last))
    }

    /// Defers a request that only raises the commit index, and returns whether it did.
    fn defer_notice(&mut self, request: &AppendEntriesRequest<Types>, limit: Duration) -> bool {
        let world = self.network.world.clone();
        if !self.notices.may_defer(request, world.now()) {
            return false;
        }
        let (peer, message, sender) =
            (self.destination(), self.encode_append(request), world.clone());
        self.notices.defer(&world, async move {
            // The next message gets the same reply, and acts on it.
            let _ = sender.net().call(peer, Class::Consensus, message, limit).await;
        });
        true
    }

    /// Pauses if the quorum did not need this peer's acknowledgement of `sent`.
    async fn pace(&mut self, sent: Option<LogId>, is_first: bool, timeout: Duration) {
        if !is_first && sent > self.network.log.committed() {
            // Replies often arrive together, before openraft has counted the first.
            tokio::task::yield_now().await;
        }
        if sent <= self.network.log.committed() {
            self.pacer.pause(&self.network.world, timeout).await;
        }
    }

    /// Returns the peer's vote. If it deposes this node, first waits until openraft steps down.
    async fn observe_vote(&self, mine: Vote, theirs: Vote) -> Result<Vote, CallError> {
        if theirs > mine && self.network.log.end().vote <= Some(mine) {
            let (done, stepped_down) = oneshot::channel();
            // A failed send drops `done`, which fails the next line.
            let _ = self.network.higher.send((theirs, done));
            stepped_down.await.map_err(|_| CallError::Stopping)?;
        }
        Ok(theirs)
    }

    /// Notifies a peer that it has lost an entry that it acknowledged, which makes it exit.
    async fn report_rollback(&self, vote: Vote, entry: LogId, limit: Duration) -> CallError {
        tracing::error!(node = %self.peer.node, %entry, "{}", CallError::LogRollback);
        let message = Consensus::LogRollback { vote: vote.into(), entry: entry.into() };
        // If this message is lost, the next conflict sends it again.
        self.call(&message, limit).await.err().unwrap_or(CallError::LogRollback)
    }

    fn encode_append(&self, request: &AppendEntriesRequest<Types>) -> Bytes {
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

    /// Streams a snapshot, and returns the peer's vote. Each piece is read while the one before it
    /// is sent.
    async fn send_pieces(&self, reader: PieceReader, limit: Duration) -> Result<Vote, SendError> {
        let read = |mut reader: PieceReader| {
            self.network.world.blocking(move || (reader.next_piece(), reader))
        };
        let mut next = read(reader).await;
        loop {
            let (piece, reader) = next;
            let piece = piece?.ok_or(CallError::UnexpectedReply)?;
            let (reply, following) = join(self.send_piece(piece, limit), read(reader)).await;
            match reply? {
                ConsensusReply::PieceStored => next = following,
                ConsensusReply::SnapshotDone(vote) => return Ok(vote.into()),
                ConsensusReply::PieceUnknown => return Err(CallError::Interrupted.into()),
                _ => return Err(CallError::UnexpectedReply.into()),
            }
        }
    }

    /// An idle openraft sends no heartbeats beside a snapshot. A piece can take longer than an
    /// election timeout, and an election would end the transfer.
    async fn send_heartbeats(&self, vote: Vote) -> Infallible {
        let (vote, entries) = (vote.into(), Vec::new());
        let message = Consensus::Append { vote, previous: None, committed: None, entries };
        let (request, world) =
            (pack(*self.network.cluster.borrow(), &message), &self.network.world);
        loop {
            let (peer, request) = (self.destination(), request.clone());
            let call = world.net().call(peer, Class::Consensus, request, SNAPSHOT_HEARTBEAT);
            // The reply to the next piece reports any failure.
            let _ = join(call, world.sleep(SNAPSHOT_HEARTBEAT)).await;
        }
    }

    /// Repeats a piece that timed out, because a failure starts the entire snapshot again.
    async fn send_piece(&self, piece: Bytes, limit: Duration) -> Result<ConsensusReply, CallError> {
        for _ in 0..PIECE_RETRIES {
            match self.send(piece.clone(), limit).await {
                Err(CallError::Net(NetError::Elapsed)) => {}
                reply => return reply,
            }
        }
        self.send(piece, limit).await
    }
}

/// Returns how many of the entries `node` may receive. A membership in which it does not vote is
/// withheld until committed. Otherwise the node could have the longest log, be unable to stand for
/// election, and refuse its vote to every other candidate.
fn sendable_count(node: NodeId, request: &AppendEntriesRequest<Types>) -> usize {
    let is_early = |entry: &Entry| match &entry.payload {
        EntryPayload::Membership(members) => {
            Some(entry.log_id) > request.leader_commit && members.voter_ids().all(|id| id != node.0)
        }
        EntryPayload::Normal(_) | EntryPayload::Blank => false,
    };
    request.entries.iter().position(is_early).unwrap_or(request.entries.len())
}

fn entries_timeout(bytes: usize) -> Duration {
    let pace = Duration::from_secs(1) / BYTES_PER_SECOND_MIN;
    let bytes = u32::try_from(bytes).unwrap_or(u32::MAX);
    ENTRIES_TIMEOUT.saturating_add(pace.saturating_mul(bytes)).min(ENTRIES_TIMEOUT_MAX)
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

impl PeerClient {
    /// Sends entries or a heartbeat. Each message gets the time in `option`.
    async fn replicate(
        &mut self,
        mut request: AppendEntriesRequest<Types>,
        option: RPCOption,
    ) -> Result<AppendEntriesResponse<u64>, RpcError> {
        // openraft lets a deposed leader keep sending. The entries that it read may already be the
        // next leader's, and would not match the receiver's log.
        if let Some(vote) = self.network.log.end().vote.filter(|vote| *vote > request.vote) {
            return Ok(AppendEntriesResponse::HigherVote(vote));
        }
        // The leader syncs in parallel with replication, so openraft's commit index may be early.
        let committed = request.leader_commit.map(|id| id.index);
        Durable::wait_for(&self.network.log.durable(), committed).await.map_err(CallError::Log)?;
        if self.defer_notice(&request, option.hard_ttl()) {
            return Ok(AppendEntriesResponse::Success);
        }
        let (node, leadership, previous) = (self.peer.node, request.vote, request.prev_log_id);
        let acknowledged = self.network.acknowledged.clone();
        let had_previous = acknowledged.has(node, leadership, previous);
        let last = |request: &AppendEntriesRequest<Types>| Some(request.entries.last()?.log_id);
        let wanted = last(&request);
        request.entries.truncate(sendable_count(self.peer.node, &request));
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
                let reply = self.send(self.encode_append(&request), option.hard_ttl()).await?;
                (reply, request.prev_log_id)
            }
        };
        match reply {
            ConsensusReply::Appended => {
                let is_first = !acknowledged.any_has(leadership, sent);
                acknowledged.record(node, leadership, sent);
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
                acknowledged.record(node, leadership, last);
                Ok(AppendEntriesResponse::PartialSuccess(last))
            }
            ConsensusReply::Conflict => match previous.filter(|_| had_previous) {
                Some(entry) => {
                    Err(self.report_rollback(leadership, entry, option.hard_ttl()).await.into())
                }
                None => Ok(AppendEntriesResponse::Conflict),
            },
            ConsensusReply::HigherVote(vote) if Vote::from(vote) > request.vote => {
                let vote = self.observe_vote(request.vote, vote.into()).await?;
                Ok(AppendEntriesResponse::HigherVote(vote))
            }
            _ => Err(CallError::UnexpectedReply.into()),
        }
    }
}

impl RaftNetwork<Types> for PeerClient {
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
        match self.call(&message, option.hard_ttl() + SLACK_MAX).await? {
            ConsensusReply::Vote { vote, granted, last } => {
                Ok(VoteResponse::new(Vote::from(vote), last.map(Into::into), granted))
            }
            _ => Err(CallError::UnexpectedReply.into()),
        }
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: openraft::Snapshot<Types>,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        option: RPCOption,
    ) -> Result<SnapshotResponse<u64>, StreamingError<Types, Fatal<u64>>> {
        let SnapshotData::Local(tables) = *snapshot.snapshot else {
            let error = TableError::Invariant("only local snapshots can be sent");
            return Err(SendError::Tables(error).into());
        };
        let transfer = Transfer {
            cluster: *self.network.cluster.borrow(),
            vote,
            id: self.network.world.random(),
            upto: snapshot.meta.last_log_id.map_or(0, |id| id.index),
            piece_bytes: self.network.snapshot_piece_bytes,
        };
        let node = self.peer.node.0;
        tracing::info!(node, entry = transfer.upto, "sending a snapshot of the metadata");
        self.network.catching_up.send_if_modified(|nodes| nodes.insert(node));
        let sent = tokio::select! {
            biased;
            // The log stays retained: after a membership change, the next transfer may have begun.
            closed = cancel => return Err(StreamingError::Closed(closed)),
            sent = self.send_pieces(PieceReader::new(transfer, tables), option.hard_ttl()) => sent,
            never = self.send_heartbeats(vote) => match never {},
        };
        match sent {
            Ok(theirs) => {
                let theirs = self.observe_vote(vote, theirs).await.map_err(SendError::from)?;
                Ok(SnapshotResponse::new(theirs))
            }
            Err(error) => {
                self.network.catching_up.send_if_modified(|nodes| nodes.remove(&node));
                Err(error.into())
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

    use super::{Delays, FollowerReads, Network, PeerClient};
    use crate::log::LogStore;
    use crate::log_rollback::Acknowledged;
    use crate::machine::Durable;
    use crate::settings::Settings;
    use crate::types::{LogId, Types, Vote};

    /// Returns a leader's log, and its client for an unreachable node.
    async fn open_client(world: &World) -> (LogStore, PeerClient) {
        let (path, settings) = (Path::new("/log"), Settings::default().log());
        let tables = watch::channel(Durable::default()).1;
        let log = LogStore::open(world, NodeId(1), path, settings, tables).await;
        let log = log.expect("the log opens");
        let mut network = Network {
            world: world.clone(),
            cluster: watch::channel(Some(7)).1,
            failure: watch::channel(None).0,
            log: log.clone(),
            catching_up: watch::channel(BTreeSet::new()).0,
            higher: mpsc::unbounded_channel().0,
            acknowledged: Acknowledged::default(),
            follower_reads: FollowerReads::default(),
            addresses: std::sync::Arc::default(),
            delays: Delays::new(world, &Settings::default()),
            snapshot_piece_bytes: 1,
        };
        let client = network.new_client(2, &"node-2".to_owned()).await;
        (log, client)
    }

    fn heartbeat(vote: Vote, leader_commit: Option<LogId>) -> AppendEntriesRequest<Types> {
        AppendEntriesRequest { vote, prev_log_id: None, entries: Vec::new(), leader_commit }
    }

    #[test]
    fn a_leader_that_was_deposed_sends_no_entries() {
        run(1, async |world| {
            let (mut log, mut client) = open_client(&world).await;
            let (old, new) = (Vote::new_committed(1, 1), Vote::new(2, 3));
            for (saved, is_deposed) in [(old, false), (new, true)] {
                log.save_vote(&saved).await.unwrap();
                let option = RPCOption::new(Duration::from_secs(1));
                let reply = client.append_entries(heartbeat(old, None), option).await;
                let is_rejected =
                    matches!(reply, Ok(AppendEntriesResponse::HigherVote(vote)) if vote == new);
                assert_eq!(is_rejected, is_deposed, "{reply:?}");
            }
        });
    }

    #[test]
    fn a_commit_index_is_not_sent_before_it_is_durable_on_the_leader() {
        run(1, async |world| {
            let (_log, mut client) = open_client(&world).await;
            let vote = Vote::new_committed(1, 1);
            let unwritten = LogId::new(CommittedLeaderId::new(1, 1), 1);
            for (committed, is_sent) in [(None, true), (Some(unwritten), false)] {
                let option = RPCOption::new(Duration::from_secs(1));
                let sending = client.append_entries(heartbeat(vote, committed), option);
                // Sending to a node that is not there fails at once.
                let reply = world.within(Duration::from_millis(500), sending).await;
                assert_eq!(reply.is_ok(), is_sent, "{committed:?}");
            }
        });
    }
}
