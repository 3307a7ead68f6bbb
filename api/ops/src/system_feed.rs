//! The system change feed, for services that follow every tenant: search, webhooks, connectors.
//!
//! [`raft_meta::query::system_feed`] describes how a consumer applies entries. Nothing here checks
//! permissions, so a service must filter what it passes on to users.

use node_base::{Duration, TenantId};
use raft::Consistency;
use raft_meta::Reader;
use raft_meta::command::FeedStart;
use raft_meta::command::system_feed::{Acknowledge, Register, Remove};
use raft_meta::query::Denied;
use raft_meta::query::system_feed::{
    self, FeedPage, FeedPosition, HistoryLost, PendingTenant, Record, ScanHint, Walk,
};

use crate::call::Ops;
use crate::error::OpError;

/// The pause between two checks of a waiting consumer, so that it costs little under a stream of
/// writes that are not changes to files.
const CHECK_PAUSE: Duration = Duration::from_millis(10);

/// A registered consumer. Its cursors are replicated, so it can continue on any node. To have one
/// node at a time process them, run the consumer as a job.
pub struct FeedConsumer {
    ops: Ops,
    name: String,
    hint: ScanHint,
}

impl Ops {
    /// Registers a consumer of the system feed, or opens the one that has this name.
    ///
    /// # Errors
    /// Refused for an invalid name, and below feature level 2.
    pub async fn register_feed_consumer(
        &self,
        name: &str,
        start: FeedStart,
    ) -> Result<FeedConsumer, OpError> {
        self.propose_as_node(Register { consumer: name.to_owned(), start }).await?;
        Ok(FeedConsumer { ops: self.clone(), name: name.to_owned(), hint: ScanHint::default() })
    }

    /// Removes a consumer and its cursors, if it is registered.
    ///
    /// # Errors
    /// Refused for an invalid name, and below feature level 2.
    pub async fn remove_feed_consumer(&self, name: &str) -> Result<(), OpError> {
        self.propose_as_node(Remove { consumer: name.to_owned() }).await
    }
}

impl FeedConsumer {
    /// Returns the tenants with unacknowledged changes or lost history. If there are none, waits
    /// for one until `wait` has passed or the node stops.
    ///
    /// # Errors
    /// `NotFound` if the consumer was removed; or the cluster is unavailable.
    pub async fn pending(&mut self, wait: Duration) -> Result<Vec<PendingTenant>, OpError> {
        let ops = self.ops.clone();
        let deadline = ops.world.now().after(wait);
        let mut consistency = Consistency::Linearizable;
        loop {
            // Taken before the read, so that no later change is missed.
            let applied = ops.raft.applied();
            let found = self.read_pending(consistency).await?;
            let left = deadline.since(ops.world.now());
            if !found.is_empty() || left.is_zero() {
                return Ok(found);
            }
            let next_write = async {
                tokio::select! {
                    biased;
                    () = ops.stopping() => false,
                    _ = ops.raft.applied_after(applied) => true,
                }
            };
            if !ops.world.within(left, next_write).await.unwrap_or(false) {
                return Ok(found);
            }
            ops.world.sleep(CHECK_PAUSE).await;
            // The write that ended the wait is applied on this node.
            consistency = Consistency::Stale;
        }
    }

    async fn read_pending(
        &mut self,
        consistency: Consistency,
    ) -> Result<Vec<PendingTenant>, OpError> {
        let (name, hint) = (self.name.clone(), self.hint);
        let read = move |tables: &dyn Reader| match system_feed::pending(tables, &name, hint) {
            Ok(found) => Ok(Ok(found)),
            Err(Denied::Refused(refusal)) => Ok(Err(refusal)),
            Err(Denied::Failed(error)) => Err(error),
        };
        let (found, hint) = self.ops.raft.query(consistency, read).await??;
        self.hint = hint;
        Ok(found)
    }

    /// Returns up to `limit` of a tenant's changes after a position, or why they are lost.
    ///
    /// # Errors
    /// If the cluster is unavailable.
    pub async fn changes(
        &self,
        tenant: TenantId,
        after: FeedPosition,
        limit: usize,
    ) -> Result<Result<FeedPage, HistoryLost>, OpError> {
        let read = move |tables: &dyn Reader| system_feed::changes(tables, tenant, after, limit);
        self.ops.read_linearizable(read).await
    }

    /// Durably records that a tenant's changes up to `position` are processed.
    ///
    /// # Errors
    /// Refused if the consumer was removed, if the position is ahead of the feed, or if a restore
    /// has replaced the history.
    pub async fn acknowledge(
        &self,
        tenant: TenantId,
        position: FeedPosition,
    ) -> Result<(), OpError> {
        self.ops
            .propose_as_node(Acknowledge { consumer: self.name.clone(), tenant, position })
            .await
    }

    /// Returns every tenant that has a feed. After a restore, a consumer drops all others.
    ///
    /// # Errors
    /// If the cluster is unavailable.
    pub async fn tenants(&self) -> Result<Vec<TenantId>, OpError> {
        self.ops.read_linearizable(system_feed::tenants).await
    }

    /// Starts a walk over all of a tenant's shares and items. Acknowledge the returned position
    /// when the walk is done.
    ///
    /// # Errors
    /// If the cluster is unavailable.
    pub async fn snapshot(&self, tenant: TenantId) -> Result<(Walk, FeedPosition), OpError> {
        self.ops.read_linearizable(move |tables| system_feed::snapshot(tables, tenant)).await
    }

    /// Returns the next records of a snapshot or of an entry's subtree, up to `limit`. Call it
    /// until [`Walk::is_done`].
    ///
    /// # Errors
    /// If the cluster is unavailable. The walk has not advanced then.
    pub async fn walk(&self, walk: &mut Walk, limit: usize) -> Result<Vec<Record>, OpError> {
        let mut next = walk.clone();
        let read = move |tables: &dyn Reader| Ok((next.page(tables, limit)?, next));
        let (records, next) = self.ops.read_linearizable(read).await?;
        *walk = next;
        Ok(records)
    }
}
