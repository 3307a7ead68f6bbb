//! The status of this node's background loops.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::{Arc, Mutex, PoisonError};

use node_base::{Duration, Timestamp};
use node_world::{Instant, World};

use crate::call::Ops;

/// Failures during an election are normal. A loop that fails for this long is a problem.
const WARN_AFTER: Duration = Duration::from_secs(60);
/// A loop without a round for this long has no work here any more, as after a change of leader.
const IDLE_AFTER: Duration = Duration::from_secs(15 * 60);

/// The results of a loop's rounds since the node started.
#[derive(Debug, Clone, Default)]
pub struct LoopStatus {
    pub last_success_at: Option<Timestamp>,
    /// Kept after the loop has recovered.
    pub last_error: Option<(Timestamp, String)>,
    /// Set if the latest round failed.
    pub failing_since: Option<Instant>,
    failed_at: Option<Instant>,
    has_warned: bool,
}

#[derive(Default)]
struct Registry(Mutex<BTreeMap<&'static str, Arc<Mutex<LoopStatus>>>>);

/// The handle through which one loop reports its rounds.
pub struct LoopMonitor {
    name: &'static str,
    world: World,
    status: Arc<Mutex<LoopStatus>>,
}

impl LoopMonitor {
    /// Lists a loop in the node's status. Monitors with the same name share one entry.
    pub fn new(ops: &Ops, name: &'static str) -> Self {
        let mut loops = ops.state::<Registry>().0.lock().unwrap_or_else(PoisonError::into_inner);
        Self { name, world: ops.world.clone(), status: Arc::clone(loops.entry(name).or_default()) }
    }

    /// Records and logs the result of a round, and returns its value.
    pub fn report<T>(&self, result: Result<T, impl Display>) -> Option<T> {
        self.record(result.as_ref().err().map(ToString::to_string));
        result.ok()
    }

    fn record(&self, error: Option<String>) {
        let mut status = self.status.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(error) = error else {
            status.last_success_at = Some(self.world.wall());
            (status.failing_since, status.has_warned) = (None, false);
            return;
        };
        let now = self.world.now();
        status.failed_at = Some(now);
        if now.since(*status.failing_since.get_or_insert(now)) >= WARN_AFTER && !status.has_warned {
            status.has_warned = true;
            tracing::warn!(name = self.name, error, "a background loop keeps failing");
        } else {
            tracing::debug!(name = self.name, error, "a round of a background loop failed");
        }
        status.last_error = Some((self.world.wall(), error));
    }
}

/// Returns this node's loops, sorted by name.
pub fn statuses(ops: &Ops) -> Vec<(&'static str, LoopStatus)> {
    let loops = ops.state::<Registry>().0.lock().unwrap_or_else(PoisonError::into_inner);
    let copy =
        |status: &Mutex<LoopStatus>| status.lock().unwrap_or_else(PoisonError::into_inner).clone();
    loops.iter().map(|(name, status)| (*name, copy(status))).collect()
}

/// Returns the name and last error of each loop whose rounds have all failed for [`WARN_AFTER`].
pub(crate) fn failing(ops: &Ops) -> Vec<(&'static str, String)> {
    let failure = |(name, status): (&'static str, LoopStatus)| {
        let is_active = ops.world.now().since(status.failed_at?) < IDLE_AFTER;
        let (_, error) = status.last_error.filter(|_| status.has_warned && is_active)?;
        Some((name, error))
    };
    statuses(ops).into_iter().filter_map(failure).collect()
}
