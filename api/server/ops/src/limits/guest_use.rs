//! Records that a guest is in use, which keeps it from expiring.

use std::sync::Mutex;

use node_base::{Duration, TenantId, Timestamp, UserId};
use raft_meta::command::guest::RecordGuestUse;

use super::lock;
use crate::call::Ops;

/// Bounds the writes that a guest's requests cause.
const RECORDED_EVERY: Duration = Duration::from_secs(3_600);

/// When a guest's use was last recorded, as far as this node knows.
pub(super) struct GuestUse(Mutex<Option<Timestamp>>);

impl GuestUse {
    pub(super) fn new(recorded_at: Option<Timestamp>) -> Self {
        Self(Mutex::new(recorded_at))
    }

    /// Records a request in the background, if the last record is old.
    pub(super) fn note(&self, ops: &Ops, tenant: TenantId, guest: UserId) {
        let (now, mut last) = (ops.world.wall(), lock(&self.0));
        if last.is_some_and(|at| now.since(at) < RECORDED_EVERY) {
            return;
        }
        *last = Some(now);
        drop(last);
        let proposer = ops.clone();
        ops.world.spawn(async move {
            if let Err(error) = proposer.propose_as_node(RecordGuestUse { tenant, guest }).await {
                tracing::debug!(%error, "cannot record the use of a guest account");
            }
        });
    }
}
