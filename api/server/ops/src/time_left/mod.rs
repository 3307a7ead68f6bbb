//! Estimates the time until re-encoding and rebuilding have restored redundancy.
//!
//! Each node samples the backlogs of the entire cluster, so all nodes give about the same estimate.
//! It reads only counters, and sends only the request that `status` sends. Sampling starts with a
//! new layout, or when a status request finds a backlog. It ends when no work is left.

mod estimate;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use node_base::{Duration, NodeId};
use raft_meta::query::chunk;
use raft_meta::table::cluster::Layouts;
use raft_meta::{Reader, table};
use tokio::sync::Notify;

pub use self::estimate::Estimate;
use self::estimate::{History, Sample};
use crate::call::Ops;
use crate::reencode;

const SAMPLE_INTERVAL: Duration = Duration::from_secs(2);

/// Work that proceeds at its own rate.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Backlog {
    /// The cluster's chunks that have less parity than new ones.
    Reencoding,
    /// The shards that one node must rebuild.
    Rebuilding(NodeId),
}

#[derive(Default)]
struct SamplerState {
    histories: Mutex<BTreeMap<Backlog, History>>,
    start: Notify,
    /// The newest layout that the sampler was started for.
    epoch: AtomicU64,
}

fn histories(ops: &Ops) -> MutexGuard<'_, BTreeMap<Backlog, History>> {
    ops.state::<SamplerState>().histories.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Ops {
    /// Returns the time for these backlogs, each given with its current size. Returns `None` if all
    /// are empty, or while the largest has no measured rate.
    pub fn estimate_time_left(
        &self,
        backlogs: impl IntoIterator<Item = (Backlog, u64)>,
    ) -> Option<Estimate> {
        let (histories, now) = (histories(self), self.world.now());
        let estimate = |(backlog, left)| {
            (left, histories.get(&backlog).and_then(|history| history.estimate(left, now)))
        };
        let estimates: Vec<_> =
            backlogs.into_iter().filter(|(_, left)| *left > 0).map(estimate).collect();
        if !estimates.is_empty() {
            self.state::<SamplerState>().start.notify_one();
        }
        estimate::combine(&estimates)
    }
}

/// Starts sampling if the newest layout has changed.
pub(crate) fn note_layout(ops: &Ops, epoch: u64) {
    let state = ops.state::<SamplerState>();
    if state.epoch.swap(epoch, Ordering::Relaxed) != epoch {
        state.start.notify_one();
    }
}

/// Runs forever. It sets no timer while there is no work.
pub(crate) async fn run(ops: Ops) {
    loop {
        ops.state::<SamplerState>().start.notified().await;
        let mut has_work = true;
        while has_work {
            has_work = Box::pin(sample(&ops)).await;
            ops.world.sleep(SAMPLE_INTERVAL).await;
        }
    }
}

/// Samples every backlog. Returns whether there is work, or a layout change may still cause some.
async fn sample(ops: &Ops) -> bool {
    let read_coding = reencode::coding_query(ops);
    // A replica that catches up after a restart would show the progress of hours within seconds.
    let read = ops.read_linearizable(move |tables: &dyn Reader| {
        let parity = read_coding(tables)?.map_or(0, |coding| coding.wanted.parity);
        let counts = chunk::profile_counts(tables)?.into_iter();
        let weak = counts.filter(|(profile, _)| profile.parity < parity);
        let is_rebalancing = table::all::<Layouts>(tables, &())?.len() > 1;
        Ok((weak.map(|(_, chunks)| chunks).sum::<u64>(), is_rebalancing))
    });
    // Without a quorum, the next sample is tried later. Other loops report that failure.
    let Ok((weak_chunks, is_rebalancing)) = read.await else { return true };
    // A batch of large chunks can take over a minute to be committed. Its copies count earlier.
    let mut copied_chunks: u64 = 0;
    for (node, summary) in ops.store.node_summaries().await {
        let Some(summary) = summary else { continue };
        record(ops, Backlog::Rebuilding(node), summary.shards_to_repair, summary.repaired_shards);
        copied_chunks = copied_chunks.wrapping_add(summary.reencoded_chunks);
    }
    record(ops, Backlog::Reencoding, weak_chunks, copied_chunks);
    let (mut histories, now) = (histories(ops), ops.world.now());
    histories.retain(|_, history| !history.is_expired(now));
    is_rebalancing || !histories.is_empty()
}

fn record(ops: &Ops, backlog: Backlog, left: u64, done: u64) {
    let mut histories = histories(ops);
    if left == 0 {
        histories.remove(&backlog);
    } else {
        histories.entry(backlog).or_default().push(Sample { at: ops.world.now(), left, done });
    }
}
