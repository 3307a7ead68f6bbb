//! Distinguishes a slow cluster from one without a leader.
//!
//! A request fails only after a period without any sign of progress. While this node observes
//! delays, the timeouts of messages and elections grow by an allowance, the *slack*. Waits are
//! counted in ticks, so that a pause of this process is not blamed on its peers. `World` is real or
//! simulated I/O and time.

use std::sync::{Arc, Weak};

use node_base::Duration;
use node_world::{Instant, PeakDelay, World};
use openraft::ServerState;
use openraft::metrics::RaftServerMetrics;

use crate::group::Group;
use crate::settings::Settings;

/// The most that is added to a timeout.
pub(crate) const SLACK_MAX: Duration = Duration::from_secs(3);
/// The slack is this many times the longest recent delay.
const SLACK_FACTOR: u32 = 4;
/// Progress checks per request timeout.
const STEPS: u32 = 5;
/// A request waits at most this many request timeouts, even if other commands commit.
const TIMEOUTS_MAX: u32 = 9;

/// The delays that this node has recently observed. Clones share them.
#[derive(Clone)]
pub(crate) struct Delays {
    world: World,
    /// Shorter delays fit the configured timeouts.
    significant: Duration,
    peak: Arc<PeakDelay>,
}

impl Delays {
    pub(crate) fn new(world: &World, settings: &Settings) -> Self {
        let significant = Duration::from_millis(settings.heartbeat_ms) * 3 / 4;
        Self { world: world.clone(), significant, peak: Arc::default() }
    }

    /// Records something that was due at `since` and has happened now.
    pub(crate) fn record_since(&self, since: Instant) {
        let now = self.world.now();
        if now.since(since) > self.significant {
            self.peak.record(now, now.since(since));
        }
    }

    /// Returns the time to add to a timeout, which is zero without overload.
    pub(crate) fn slack(&self) -> Duration {
        (self.peak.at(self.world.now()) * SLACK_FACTOR).min(SLACK_MAX)
    }
}

impl Settings {
    /// The longest wait of a request in a cluster that makes progress.
    pub(crate) fn wait_max(&self) -> Duration {
        self.timeout() * TIMEOUTS_MAX
    }
}

impl Group {
    /// Waits for `work` while the cluster makes progress. Returns `None` on a timeout.
    pub(crate) async fn while_progressing<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            biased;
            output = work => Some(output),
            () = self.stalled() => None,
        }
    }

    async fn stalled(&self) {
        let (timeout, step) = (self.settings.timeout(), self.settings.timeout() / STEPS);
        let (mut silence, mut applied) = (Duration::ZERO, None);
        for _ in 0..STEPS * TIMEOUTS_MAX {
            self.world.sleep(step).await;
            let entry = self.machine.progress().borrow().entry;
            let has_applied = applied.replace(entry).is_some_and(|before| before != entry);
            // A node that is this slow cannot tell whether the cluster works.
            let slack = self.delays.slack();
            let is_working = has_applied || slack == SLACK_MAX || self.led_a_quorum_within(step);
            silence = if is_working { Duration::ZERO } else { silence + step };
            // An election takes longer too.
            if silence >= timeout + slack * 3 {
                return;
            }
        }
    }

    fn led_a_quorum_within(&self, span: Duration) -> bool {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow();
        let since = metrics.millis_since_quorum_ack.map(Duration::from_millis);
        metrics.state == ServerState::Leader && since.is_some_and(|since| since < span)
    }
}

/// Lets openraft start an election only after a silence that this node was awake for, plus the
/// slack. Without delays, that is sooner than openraft's own timeout. Runs until shutdown.
pub(crate) async fn guard_elections(weak: Weak<Group>) {
    let (mut silence, mut seen) = (Duration::ZERO, None);
    while let Some(group) = weak.upgrade() {
        let step = Duration::from_millis(group.settings.election_min_ms);
        let (world, mut role) = (group.world.clone(), group.raft.server_metrics());
        // Before openraft first publishes its members, a restarted node may not stand yet.
        if role.borrow().membership_config.membership().voter_ids().count() == 1 {
            group.raft.runtime_config().elect(true);
        }
        drop(group);
        if role.wait_for(has_other_voters).await.is_err() {
            return;
        }
        let due = world.now().after(step);
        world.sleep(step).await;
        let Some(group) = weak.upgrade() else { return };
        group.delays.record_since(due);
        let (slack, heard, vote) =
            (group.delays.slack(), *group.leader_seen.borrow(), role.borrow().vote);
        // Under overload, an election that has begun gets time to finish.
        let has_news = seen.replace((heard, vote)).is_some_and(|(heard_before, vote_before)| {
            heard != heard_before || (vote != vote_before && !slack.is_zero())
        });
        silence = if has_news { Duration::ZERO } else { silence + step };
        group.raft.runtime_config().elect(silence >= step + slack && group.may_stand());
    }
}

fn has_other_voters(metrics: &RaftServerMetrics<u64, String>) -> bool {
    metrics.membership_config.membership().voter_ids().count() > 1
}
