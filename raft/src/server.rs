//! Handles incoming peer messages: Raft RPCs, snapshot pieces, and control requests such as
//! forwarded proposals and joins.
//!
//! Only join requests are accepted from outside the cluster, and removed nodes are rejected.

use std::sync::{Arc, Weak};

use bytes::Bytes;
use node_base::NodeId;
use node_world::{BoxFuture, Handler, Refusal};
use openraft::raft::{AppendEntriesRequest, AppendEntriesResponse, VoteRequest};

use crate::group::Group;
use crate::join::JoinParams;
use crate::lost_tail::is_log_query;
use crate::types::{decode_entry, encode};
use crate::wire::{Consensus, ConsensusReply, Control, ControlReply, unpack};

pub(crate) const NO_SPACE: &str = "the metadata drive of this node is full";

pub(crate) struct ConsensusHandler(pub(crate) Weak<Group>);

pub(crate) struct ControlHandler(pub(crate) Weak<Group>);

pub(crate) fn refuse<E: std::fmt::Display>(error: E) -> Refusal {
    Refusal(error.to_string())
}

fn group(weak: &Weak<Group>) -> Result<Arc<Group>, Refusal> {
    weak.upgrade().ok_or_else(|| refuse("this node is stopping"))
}

impl Handler for ConsensusHandler {
    fn handle(&self, from: NodeId, request: Bytes) -> BoxFuture<Result<Bytes, Refusal>> {
        let group = group(&self.0);
        Box::pin(async move { Ok(Bytes::from(encode(&group?.consensus(from, &request).await?))) })
    }
}

impl Handler for ControlHandler {
    fn handle(&self, from: NodeId, request: Bytes) -> BoxFuture<Result<Bytes, Refusal>> {
        let group = group(&self.0);
        Box::pin(async move { Ok(Bytes::from(encode(&group?.control(from, &request).await?))) })
    }
}

impl Group {
    async fn consensus(
        self: &Arc<Self>,
        from: NodeId,
        request: &Bytes,
    ) -> Result<ConsensusReply, Refusal> {
        let unreadable = |error| self.unreadable(from, error);
        let (cluster, message) = unpack::<Consensus<'_>>(request).map_err(unreadable)?;
        self.check_cluster(cluster)?;
        if self.is_removed(from) {
            return Ok(ConsensusReply::Removed);
        }
        match message {
            Consensus::Append { vote, previous, committed, entries } => {
                let received_at = self.world.now();
                self.leader_seen.send_replace(received_at);
                if !entries.is_empty() && self.space.is_exhausted() {
                    return Err(refuse(NO_SPACE));
                }
                let entries = entries
                    .iter()
                    .map(|raw| decode_entry(request.slice_ref(raw.0)))
                    .collect::<Result<Vec<_>, _>>()
                    .map_err(|error| self.unreadable(from, error))?;
                let prev_log_id = previous.map(Into::into);
                let applied = self.machine.progress().borrow().entry;
                let leader_commit =
                    committed.map(|id| self.log.limit_commit(id.into(), prev_log_id, applied));
                let request =
                    AppendEntriesRequest { vote: vote.into(), prev_log_id, entries, leader_commit };
                let reply = self.raft.append_entries(request).await.map_err(refuse)?;
                self.delays.record_since(received_at);
                Ok(match reply {
                    AppendEntriesResponse::Success => ConsensusReply::Appended,
                    AppendEntriesResponse::PartialSuccess(last) => {
                        ConsensusReply::AppendedUpTo(last.map(Into::into))
                    }
                    AppendEntriesResponse::Conflict => ConsensusReply::Conflict,
                    AppendEntriesResponse::HigherVote(vote) => {
                        ConsensusReply::HigherVote(vote.into())
                    }
                })
            }
            Consensus::Vote { vote, last } => {
                let request = VoteRequest::new(vote.into(), last.map(Into::into));
                if !is_log_query(request.vote) && !self.vote_guard.supports(request.last_log_id) {
                    return Err(refuse("this node has restarted, and waits for a longer log"));
                }
                let reply = self.raft.vote(request).await.map_err(refuse)?;
                Ok(ConsensusReply::Vote {
                    vote: reply.vote.into(),
                    granted: reply.vote_granted,
                    last: reply.last_log_id.map(Into::into),
                })
            }
            Consensus::Snapshot(part) => self.receive_piece(from, request, part, &[]).await,
            Consensus::SnapshotWithDeletions { part, deleted } => {
                self.receive_piece(from, request, part, &deleted).await
            }
            Consensus::LogRollback { vote, entry } => {
                Ok(self.check_rollback(vote.into(), entry.into()))
            }
        }
    }

    /// Rejects a message that this version cannot decode, and counts it in the metrics.
    pub(crate) fn unreadable<E: std::fmt::Display>(&self, from: NodeId, error: E) -> Refusal {
        if let Some(credentials) = self.world.net().credentials() {
            credentials.record_unreadable(from, &error);
        }
        refuse(error)
    }

    async fn control(
        self: &Arc<Self>,
        from: NodeId,
        request: &Bytes,
    ) -> Result<ControlReply, Refusal> {
        let unreadable = |error| self.unreadable(from, error);
        let (cluster, message) = unpack::<Control<'_>>(request).map_err(unreadable)?;
        if let (
            None,
            Control::Join { nonce, token, requested_id, address, zone, public_key, release },
        ) = (cluster, &message)
        {
            let (nonce, requested_id, public_key) = (*nonce, *requested_id, public_key.0);
            let release = release.clone();
            let join =
                JoinParams { nonce, token, requested_id, address, zone, public_key, release };
            return Ok(self.handle_join(join).await);
        }
        if let (None, Control::JoinKey { token }) = (cluster, &message) {
            return Ok(self.join_key(token).await);
        }
        if from == NodeId::default() {
            return Err(refuse("an unauthenticated peer may only send join requests"));
        }
        self.check_cluster(cluster)?;
        if self.is_removed(from) {
            return Ok(ControlReply::Removed);
        }
        Ok(match message {
            Control::Propose { term, message, proposals } => {
                if !proposals.iter().all(|proposal| (self.rules.check)(proposal.0)) {
                    let why = "a proposal cannot be decoded by this version";
                    return Err(self.unreadable(from, why));
                }
                let proposals = proposals.iter().map(|proposal| request.slice_ref(proposal.0));
                self.handle_forwarded(term, message, proposals.collect()).await
            }
            Control::ReadIndex => self.handle_read(from, None).await,
            Control::ReadIndexWithVote { vote, applied } => {
                self.handle_read(from, Some((vote.into(), applied))).await
            }
            Control::Gossip(message) => {
                if let Some(handle) = self.gossip_handler.get() {
                    handle(message.0);
                }
                ControlReply::GossipReceived
            }
            Control::AnnounceAddress(address) => {
                ControlReply::AddressVerdict(Box::pin(self.check_announcement(from, address)).await)
            }
            Control::GetAddress => ControlReply::Address(self.addresses.own()),
            Control::GetSpace => ControlReply::Space(self.space.usable_level()),
            Control::StopWrites => {
                self.space.stop_writes_for_peer();
                ControlReply::Space(self.space.usable_level())
            }
            Control::StopGrowth => {
                self.space.stop_growth_for_peer();
                ControlReply::Space(self.space.level())
            }
            Control::Watch => self.handle_watch(from).await,
            Control::Probe => ControlReply::Applied(self.machine.progress().borrow().entry),
            Control::IsServing => ControlReply::IsServing(self.report_handler.get().is_some()),
            Control::Report => match self.report_handler.get() {
                Some(report) => ControlReply::Report(report().await),
                None => ControlReply::Busy,
            },
            Control::Join { .. } | Control::JoinKey { .. } => {
                return Err(refuse("the node already belongs to a cluster"));
            }
        })
    }

    /// Refuses messages of another cluster, and all while this node is of none.
    fn check_cluster(&self, theirs: Option<u128>) -> Result<(), Refusal> {
        match *self.cluster.borrow() {
            Some(ours) if theirs == Some(ours) => Ok(()),
            Some(_) => Err(refuse("the message is from another cluster")),
            None => Err(refuse("this node does not belong to a cluster yet")),
        }
    }
}
