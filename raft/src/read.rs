//! Reads that show everything acknowledged before they began, on any node.
//!
//! The leader says up to which entry that is, once it made sure that it still leads; this node
//! waits until it has applied that far. One such question serves all reads that wait for it.

use std::sync::Weak;

use node_base::{Duration, backoff};
use node_world::{Class, NetError};
use raft_meta::TableError;
use tokio::sync::{mpsc, oneshot};

use crate::group::{Group, Leader};
use crate::wire::{Control, ControlReply, pack, unpack_reply};

/// How fresh a read must be.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Consistency {
    /// Everything that was acknowledged anywhere before the read began.
    #[default]
    Linearizable,
    /// Whatever this node has applied. Asks nobody.
    Stale,
}

/// Why there is nothing to read.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    #[error("the cluster has no reachable leader")]
    Unavailable { retry_after: Duration },
    #[error(transparent)]
    Tables(#[from] TableError),
}

/// When to try again.
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// A read that waits to hear up to where must be applied.
pub(crate) type Asking = oneshot::Sender<Result<Option<u64>, NoLeader>>;

/// Nobody could be asked.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("no leader responded")]
pub(crate) struct NoLeader;

impl Group {
    /// Waits until this node's tables show all that was acknowledged before.
    pub(crate) async fn catch_up(&self) -> Result<(), ReadError> {
        match self.while_progressing(self.caught_up()).await {
            Some(Ok(())) => Ok(()),
            _ => Err(ReadError::Unavailable { retry_after: RETRY_AFTER }),
        }
    }

    async fn caught_up(&self) -> Result<(), NoLeader> {
        let (ask, answer) = oneshot::channel();
        self.readers.send(ask).map_err(|_| NoLeader)?;
        let index = answer.await.map_err(|_| NoLeader)??;
        let mut progress = self.machine.progress();
        progress.wait_for(|now| now.entry >= index).await.map_err(|_| NoLeader)?;
        Ok(())
    }

    async fn read_index(&self) -> Result<Option<u64>, NoLeader> {
        let mut limit = Duration::from_millis(self.settings.election_max_ms);
        loop {
            let answer = match self.leader() {
                Leader::This => self.read_index_here().await,
                Leader::Other(peer) => {
                    let request = pack(*self.cluster.borrow(), &Control::ReadIndex);
                    let (node, allowed) = (peer.node, limit + self.delays.slack());
                    let call = self.world.net().call(peer, Class::Control, request, allowed);
                    let reply = tokio::select! {
                        biased;
                        reply = call => reply,
                        () = self.deposed(node) => Err(NetError::Elapsed),
                    };
                    if reply == Err(NetError::Elapsed) {
                        // The leader may be slower than this node knows.
                        limit = backoff::next(limit, self.settings.patience());
                    }
                    let was_removed = matches!(reply, Err(NetError::Removed));
                    match reply.ok().and_then(|reply| unpack_reply(&reply).ok()) {
                        Some(ControlReply::ReadIndex(index)) => Ok(index),
                        reply if was_removed || matches!(reply, Some(ControlReply::Removed)) => {
                            self.was_removed();
                            return Err(NoLeader);
                        }
                        _ => Err(NoLeader),
                    }
                }
                Leader::Unknown => Err(NoLeader),
            };
            match answer {
                Err(NoLeader) => self.pause().await,
                answer => return answer,
            }
        }
    }

    /// Up to where must be applied what a read shows that begins now, as the leader knows.
    pub(crate) async fn read_index_here(&self) -> Result<Option<u64>, NoLeader> {
        if self.is_handing_over() {
            // The question would keep the others from electing another.
            return Err(NoLeader);
        }
        let (index, _) = self.raft.get_read_log_id().await.map_err(|_| NoLeader)?;
        Ok(index.map(|id| id.index))
    }
}

/// Asks once for all reads that wait, again and again, until the group is gone.
pub(crate) async fn run(group: Weak<Group>, mut readers: mpsc::UnboundedReceiver<Asking>) {
    while let Some(first) = readers.recv().await {
        let mut asking = vec![first];
        while let Ok(next) = readers.try_recv() {
            asking.push(next);
        }
        let Some(group) = group.upgrade() else { return };
        let index = group.while_progressing(group.read_index()).await.unwrap_or(Err(NoLeader));
        for ask in asking {
            // A read that was given up does not hear it.
            let _ = ask.send(index);
        }
    }
}
