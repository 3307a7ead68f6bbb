//! Proposals on their way from a node that does not lead to the one that does.
//!
//! A message costs more than what is in it. So a few are under way at one time, and all that comes
//! meanwhile shares the next one; each proposal still has its own outcome.

use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, PoisonError, Weak};

use bytes::Bytes;
use futures_util::future::join_all;
use node_base::limits::{COMMAND_MAX, MESSAGE_MAX};
use node_base::{Duration, NodeId};
use node_world::{Class, Instant, NetError};
use tokio::sync::{Semaphore, watch};

use crate::batch::FULL_BYTES;
use crate::gather::Gatherer;
use crate::group::{Group, Leader};
use crate::members::REMOVED;
use crate::propose::{Unanswered, Waiting, refuse};
use crate::wire::{Control, ControlReply, Raw, Told, pack, unpack_reply};

/// Messages under way at one time.
const MESSAGES_MAX: usize = 2;
/// Bytes of outcomes in one reply.
const OUTCOMES_MAX: usize = MESSAGE_MAX - (1 << 20);
/// How long a leader that is none any more may still answer.
const GRACE: Duration = Duration::from_millis(100);

const _: () = assert!(FULL_BYTES + COMMAND_MAX + (1 << 20) < MESSAGE_MAX, "a batch fits a message");

/// Sends what waits, in the order it came, until the group is gone.
pub(crate) async fn run(group: Weak<Group>, mut proposals: Gatherer) {
    let slots = Arc::new(Semaphore::new(MESSAGES_MAX));
    let in_flight = Arc::new(AtomicUsize::new(0));
    while let Some(first) = proposals.first().await {
        let Ok(slot) = Arc::clone(&slots).acquire_owned().await else { return };
        let Some(group) = group.upgrade() else { return };
        let batch = proposals.gather(first, in_flight.load(Ordering::Relaxed)).await;
        if batch.is_empty() {
            continue;
        }
        let count = batch.len();
        proposals.count_writers(in_flight.fetch_add(count, Ordering::Relaxed) + count);
        let (world, in_flight) = (group.world.clone(), Arc::clone(&in_flight));
        let task = async move {
            group.send(batch).await;
            in_flight.fetch_sub(count, Ordering::Relaxed);
            drop(slot);
        };
        drop(world.spawn(task));
    }
}

impl Group {
    /// Has the node that leads propose it.
    pub(crate) async fn forward(&self, proposal: Bytes) -> Result<Bytes, Unanswered> {
        self.queue(proposal, &self.outgoing).await
    }

    /// Sends a batch, and tells everybody in it what came of it.
    async fn send(&self, batch: Vec<Waiting>) {
        match self.exchange(&batch).await {
            // One of them may be of a kind that is not known there, and is no matter of the others.
            Err(NetError::Refused(_)) if batch.len() > 1 => {
                let alone = batch.into_iter().map(|waiting| async {
                    let batch = vec![waiting];
                    let reply = self.exchange(&batch).await;
                    self.tell(batch, reply);
                });
                join_all(alone).await;
            }
            reply => self.tell(batch, reply),
        }
    }

    async fn exchange(&self, batch: &[Waiting]) -> Result<ControlReply, NetError> {
        let Leader::Other(leader) = self.leader() else { return Ok(ControlReply::NotLeader) };
        let term = self.raft.metrics().borrow().current_term;
        let message = self.world.random();
        let proposals = batch.iter().map(|waiting| Raw(&waiting.proposal)).collect();
        let request = pack(*self.cluster.borrow(), &Control::Propose { term, message, proposals });
        let (node, limit, sent_at) = (leader.node, self.settings.wait_max(), self.world.now());
        let call = self.world.net().call(leader, Class::Control, request, limit);
        let reply = tokio::select! {
            biased;
            reply = self.while_progressing(call) => reply.ok_or(NetError::Elapsed)??,
            () = self.deposed(node) => return Err(NetError::Elapsed),
            () = self.overtaken(sent_at) => return Err(NetError::Elapsed),
        };
        let mut forwarded = self.forwarded.lock().unwrap_or_else(PoisonError::into_inner);
        forwarded.newest_answered = forwarded.newest_answered.max(sent_at);
        Ok(unpack_reply(&reply).unwrap_or(ControlReply::Uncertain))
    }

    /// Ready when a message has had its time and a later one has its reply. The leader commits in
    /// order, so the earlier one is lost and not queued.
    async fn overtaken(&self, sent_at: Instant) {
        let newest =
            || self.forwarded.lock().unwrap_or_else(PoisonError::into_inner).newest_answered;
        self.world.sleep(self.settings.patience()).await;
        while newest() <= sent_at {
            self.world.sleep(GRACE).await;
        }
        self.world.sleep(GRACE + self.delays.slack()).await;
    }

    /// Who no longer waits does not hear it.
    fn tell(&self, batch: Vec<Waiting>, reply: Result<ControlReply, NetError>) {
        let why = match reply {
            Ok(ControlReply::Proposed(told)) if told.len() == batch.len() => {
                for (waiting, told) in batch.into_iter().zip(told) {
                    let _ = waiting.answer.send(told.into());
                }
                return;
            }
            Ok(ControlReply::Removed) | Err(NetError::Removed) => {
                self.was_removed();
                Unanswered::Stopped(REMOVED.to_owned())
            }
            // A node refuses a message before it does anything about it.
            Ok(ControlReply::NotLeader) | Err(NetError::Refused(_) | NetError::Unreachable(_)) => {
                Unanswered::NotLeader
            }
            _ => Unanswered::Uncertain,
        };
        refuse(batch, &why);
    }

    /// Ready when another node leads for a while: what a former leader does not answer by then is
    /// not worth the wait, because whoever asked can ask the new one.
    pub(crate) async fn deposed(&self, leader: NodeId) {
        let mut metrics = self.raft.server_metrics();
        let other = |now: &Option<u64>| now.is_some_and(|now| now != leader.0);
        if metrics.wait_for(|now| other(&now.current_leader)).await.is_err() {
            return;
        }
        self.world.sleep(GRACE).await;
    }

    /// Proposes what another node sent, once for all copies of its message.
    ///
    /// A copy that comes late meets a leader of a later term, also when this node was restarted in
    /// between; or it is here the second time, and waits for the outcomes of the first.
    pub(crate) async fn propose_for_other(
        self: &Arc<Self>,
        term: u64,
        message: u128,
        proposals: Vec<Bytes>,
    ) -> ControlReply {
        if self.raft.metrics().borrow().current_term != term {
            return ControlReply::NotLeader;
        }
        let mut reply = {
            let mut forwarded = self.forwarded.lock().unwrap_or_else(PoisonError::into_inner);
            match forwarded.get(message) {
                Some(reply) => reply,
                None => {
                    let (tell, reply) = watch::channel(None);
                    let kept_until = self.world.now().after(self.settings.patience() * 2);
                    forwarded.put(self.world.now(), kept_until, message, reply.clone());
                    let group = Arc::clone(self);
                    let propose = async move {
                        let outcomes = proposals.into_iter().map(|one| group.propose_here(one));
                        let told = fit(join_all(outcomes).await);
                        tell.send_replace(Some(ControlReply::Proposed(told)));
                    };
                    drop(self.world.spawn(propose));
                    reply
                }
            }
        };
        let reply = reply.wait_for(Option::is_some).await.map(|reply| reply.clone());
        reply.ok().flatten().unwrap_or(ControlReply::Uncertain)
    }
}

/// What is told of each proposal, as long as it fits a message. Who is not told that it was applied
/// asks again where it can, and is told alone then.
fn fit(outcomes: Vec<Result<Bytes, Unanswered>>) -> Vec<Told> {
    let mut bytes = 0;
    let one = |outcome: Result<Bytes, Unanswered>| {
        bytes += outcome.as_ref().map_or(0, Bytes::len);
        if bytes > OUTCOMES_MAX { Told::Uncertain } else { Told::from(outcome) }
    };
    outcomes.into_iter().map(one).collect()
}

impl From<Result<Bytes, Unanswered>> for Told {
    fn from(result: Result<Bytes, Unanswered>) -> Self {
        match result {
            Ok(outcome) => Self::Outcome(outcome.to_vec()),
            Err(Unanswered::NotLeader | Unanswered::Stopped(_)) => Self::Nothing,
            Err(Unanswered::Uncertain) => Self::Uncertain,
        }
    }
}

impl From<Told> for Result<Bytes, Unanswered> {
    fn from(told: Told) -> Self {
        match told {
            Told::Outcome(outcome) => Ok(Bytes::from(outcome)),
            Told::Nothing => Err(Unanswered::NotLeader),
            Told::Uncertain => Err(Unanswered::Uncertain),
        }
    }
}

/// The messages that came a while ago or are being answered.
#[derive(Default)]
pub(crate) struct Forwarded {
    replies: BTreeMap<u128, watch::Receiver<Option<ControlReply>>>,
    /// Oldest first.
    kept_until: VecDeque<(Instant, u128)>,
    /// When this node sent the latest of its own messages that has a reply.
    newest_answered: Instant,
}

impl Forwarded {
    fn get(&self, message: u128) -> Option<watch::Receiver<Option<ControlReply>>> {
        self.replies.get(&message).cloned()
    }

    fn put(
        &mut self,
        now: Instant,
        kept_until: Instant,
        message: u128,
        reply: watch::Receiver<Option<ControlReply>>,
    ) {
        while let Some((_, old)) = self.kept_until.pop_front_if(|(until, _)| *until <= now) {
            self.replies.remove(&old);
        }
        self.kept_until.push_back((kept_until, message));
        self.replies.insert(message, reply);
    }
}
