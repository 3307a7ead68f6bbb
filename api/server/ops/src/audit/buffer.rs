//! Holds a node's audit events in memory and commits them in batches, so that a read never waits
//! for Raft. A crash loses what is in here, which the next start records.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Mutex, MutexGuard, PoisonError};

use node_base::{Duration, NodeId, Sha256, TenantId, Timestamp};
use raft_meta::command::audit::{BufferedEvent, RecordBatch};
use raft_meta::query::audit_log;
use raft_meta::table::audit::{Category, Severity};
use raft_meta::table::people::Tenants;
use raft_meta::{Actor, Reader, SystemService, TableError, table};
use tokio::sync::Notify;

use super::{AuditOps, NewEvent};
use crate::call::Ops;
use crate::error::OpError;
use crate::loops::LoopMonitor;

const FLUSH_DELAY: Duration = Duration::from_secs(1);
/// Events in one command. Each command costs a sync of the log, and another write waits for at most
/// one of them.
const BATCH_EVENTS: usize = 1_000;
/// Above this many buffered events, downloads wait for Raft after all.
const BACKLOG_MAX: usize = 20_000;
/// Events that wait for a quorum. Further ones are only counted.
const BUFFERED_MAX: usize = 100_000;
/// Subjects of one minute that are remembered. Beyond that, some are recorded twice.
const SUBJECTS_MAX: usize = 50_000;

#[derive(Default)]
pub(crate) struct AuditBuffer {
    queue: Mutex<Queue>,
    pushed: Notify,
    /// The batch whose commit is not confirmed. It is repeated unchanged, which apply detects.
    unconfirmed: tokio::sync::Mutex<Option<RecordBatch>>,
    /// The current minute, and the subjects seen in it.
    subjects: Mutex<(i64, BTreeSet<Sha256>)>,
}

#[derive(Default)]
struct Queue {
    events: VecDeque<BufferedEvent>,
    dropped: BTreeMap<TenantId, u64>,
}

impl AuditBuffer {
    fn queue(&self) -> MutexGuard<'_, Queue> {
        self.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn push(&self, event: BufferedEvent) {
        let mut queue = self.queue();
        if queue.events.len() < BUFFERED_MAX {
            queue.events.push_back(event);
        } else {
            *queue.dropped.entry(event.tenant).or_default() += 1;
        }
        drop(queue);
        self.pushed.notify_one();
    }

    pub(super) fn is_first(&self, subject: Sha256, now: Timestamp) -> bool {
        let minute = now.millis().div_euclid(60_000);
        let mut subjects = self.subjects.lock().unwrap_or_else(PoisonError::into_inner);
        if subjects.0 != minute || subjects.1.len() >= SUBJECTS_MAX {
            *subjects = (minute, BTreeSet::new());
        }
        subjects.1.insert(subject)
    }

    /// Returns the tenants of the oldest `count` events.
    fn tenants(&self, count: usize) -> BTreeSet<TenantId> {
        self.queue().events.iter().take(count).map(|event| event.tenant).collect()
    }

    /// Removes the oldest `count` events, and returns those that are to be stored.
    fn take_wanted(&self, count: usize, records_reads: &ReadPolicies) -> Vec<BufferedEvent> {
        let mut events: Vec<_> = self.queue().events.drain(..count).collect();
        events.retain(|event| {
            let reads = records_reads.get(&event.tenant);
            reads.is_some_and(|reads| *reads || event.category != Category::FileAccess)
        });
        events
    }
}

/// Whether each tenant records reads. No event of an absent tenant is stored.
type ReadPolicies = BTreeMap<TenantId, bool>;

fn read_policies(
    tables: &dyn Reader,
    tenants: BTreeSet<TenantId>,
) -> Result<ReadPolicies, TableError> {
    let mut policies = ReadPolicies::new();
    for tenant in tenants {
        policies.insert(tenant, audit_log::policy(tables, tenant)?.records_reads);
    }
    Ok(policies)
}

impl AuditOps<'_> {
    /// Slows a reader down if events arrive faster than they can be committed.
    pub async fn wait_for_audit_backlog(self) {
        let backlog = self.ops.state::<AuditBuffer>().queue().events.len();
        if backlog > BACKLOG_MAX {
            // Without a quorum the read goes on, and its event stays buffered.
            let _ = Box::pin(self.flush_audit_events()).await;
        }
    }

    /// Records in every tenant's log that a node has stopped with events that may be lost.
    ///
    /// # Errors
    /// If the tenants cannot be read.
    pub async fn record_interruption(self, node: NodeId) -> Result<(), OpError> {
        let tenants = self.ops.read_local(|tables| table::some::<Tenants>(tables, &(), usize::MAX));
        for (tenant,) in tenants.await? {
            let event = NewEvent::warning(Category::Security, "audit.interrupted", tenant);
            let actor = Actor::System(SystemService { tenant, name: "audit".to_owned() });
            self.record_event(tenant, actor, event.with("node_id", node.0));
        }
        Ok(())
    }

    /// Returns whether every event that this node has buffered is committed.
    pub fn is_buffer_empty(self) -> bool {
        let buffer = self.ops.state::<AuditBuffer>();
        let is_confirmed = buffer.unconfirmed.try_lock().is_ok_and(|batch| batch.is_none());
        let queue = buffer.queue();
        is_confirmed && queue.events.is_empty() && queue.dropped.is_empty()
    }

    /// Commits the events that this node has buffered so far. Cancelling it loses none.
    ///
    /// # Errors
    /// If a batch cannot be committed. It stays buffered.
    pub async fn flush_audit_events(self) -> Result<(), OpError> {
        let buffer = self.ops.state::<AuditBuffer>();
        let mut unconfirmed = buffer.unconfirmed.lock().await;
        let mut left = buffer.queue().events.len();
        loop {
            if let Some(batch) = unconfirmed.clone() {
                self.ops.propose_as_node(batch).await?;
                *unconfirmed = None;
            }
            let count = left.min(BATCH_EVENTS);
            if count == 0 {
                break;
            }
            let tenants = buffer.tenants(count);
            let policies =
                self.ops.read_local(move |tables| read_policies(tables, tenants)).await?;
            let events = buffer.take_wanted(count, &policies);
            left -= count;
            if !events.is_empty() {
                *unconfirmed = Some(RecordBatch { batch: self.ops.world.random(), events });
            }
        }
        let dropped = std::mem::take(&mut buffer.queue().dropped);
        for (tenant, count) in dropped {
            tracing::warn!(%tenant, count, "dropped audit events because their buffer was full");
            let event = NewEvent::warning(Category::Security, "audit.events_dropped", tenant);
            let event = NewEvent { severity: Severity::Critical, ..event.with("count", count) };
            let actor = Actor::System(SystemService { tenant, name: "audit".to_owned() });
            self.record_event(tenant, actor, event);
        }
        Ok(())
    }
}

/// Flushes the buffer shortly after an event arrives. Without events it does nothing.
pub(crate) async fn run(ops: Ops) {
    let monitor = LoopMonitor::new(&ops, "audit");
    loop {
        ops.state::<AuditBuffer>().pushed.notified().await;
        ops.world.sleep(FLUSH_DELAY).await;
        if monitor.report(Box::pin(ops.audit().flush_audit_events()).await).is_none() {
            // The events are kept for the next round.
            ops.state::<AuditBuffer>().pushed.notify_one();
        }
    }
}
