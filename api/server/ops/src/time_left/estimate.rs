//! Turns samples of a backlog into the time that it still needs. It reads no clock.

use std::collections::VecDeque;

use node_base::Duration;
use node_world::Instant;

const MINUTE: u64 = 60;
const HOUR: u64 = 60 * MINUTE;
const DAY: u64 = 24 * HOUR;

/// The rate is that of this much recent time.
pub(super) const WINDOW: Duration = Duration::from_secs(2 * MINUTE);
/// A rate needs at least this much time.
const SPAN_MIN: Duration = Duration::from_secs(4);
/// Work that does not change for this long has stalled.
pub(super) const STALLED_AFTER: Duration = Duration::from_secs(MINUTE);
/// So has work that would take longer than this. Deletions alone shrink a backlog that slowly.
pub(super) const SECONDS_MAX: u64 = 100 * DAY;
/// Older samples say nothing about the present.
pub(super) const SAMPLE_AGE_MAX: Duration = Duration::from_secs(15);

/// The time that work still needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Estimate {
    /// Rounded as people say it: to 10 seconds, or to whole minutes, hours or days.
    Seconds(u64),
    /// The work makes no progress, or almost none.
    Stalled,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Sample {
    pub(super) at: Instant,
    /// The size of the backlog.
    pub(super) left: u64,
    /// A counter that changes while the work proceeds, even if `left` is not updated.
    pub(super) done: u64,
}

/// The samples of one backlog within the window, oldest first.
#[derive(Debug, Default)]
pub(super) struct History(VecDeque<Sample>);

impl History {
    pub(super) fn push(&mut self, sample: Sample) {
        self.0.retain(|earlier| sample.at.since(earlier.at) <= WINDOW);
        self.0.push_back(sample);
    }

    pub(super) fn is_expired(&self, now: Instant) -> bool {
        self.0.back().is_none_or(|last| now.since(last.at) > SAMPLE_AGE_MAX)
    }

    /// Returns the time for `left` more items, or `None` if there is no rate yet.
    pub(super) fn estimate(&self, left: u64, now: Instant) -> Option<Estimate> {
        let last = self.0.back().filter(|_| !self.is_expired(now))?;
        let is_same = |sample: &&Sample| (sample.left, sample.done) == (last.left, last.done);
        let unchanged_since = self.0.iter().rev().take_while(is_same).last()?.at;
        if last.at.since(unchanged_since) >= STALLED_AFTER {
            return Some(Estimate::Stalled);
        }
        // A backlog first grows while a scan finds it, and then waits for the first batch. The rate
        // is measured from the end of that batch, whose start is unknown.
        let (peak, _) = self.0.iter().enumerate().max_by_key(|(_, sample)| sample.left)?;
        let first = self.0.get(peak + 1)?;
        let (finished, span) = (first.left.saturating_sub(last.left), last.at.since(first.at));
        if finished == 0 || span < SPAN_MIN {
            return None;
        }
        let seconds = u128::from(left) * span.as_millis() / (u128::from(finished) * 1_000);
        let seconds = u64::try_from(seconds).ok().filter(|seconds| *seconds <= SECONDS_MAX);
        Some(seconds.map_or(Estimate::Stalled, |seconds| Estimate::Seconds(round(seconds))))
    }
}

pub(super) fn round(seconds: u64) -> u64 {
    let steps = [(MINUTE, 10), (15 * MINUTE, MINUTE), (HOUR, 5 * MINUTE), (2 * HOUR, 10 * MINUTE)];
    let mut steps = steps.into_iter().chain([(2 * DAY, HOUR)]);
    let step = steps.find(|(below, _)| seconds < *below).map_or(DAY, |(_, step)| step);
    ((seconds + step / 2) / step).max(1) * step
}

/// Combines the estimates of backlogs, each given with its size. They proceed in parallel, so the
/// slowest decides. Only the largest can make the result unknown or stalled: a few shards that wait
/// must not hide the progress of millions.
pub(super) fn combine(backlogs: &[(u64, Option<Estimate>)]) -> Option<Estimate> {
    let seconds = |estimate: &Option<Estimate>| match estimate {
        Some(Estimate::Seconds(seconds)) => Some(*seconds),
        Some(Estimate::Stalled) | None => None,
    };
    let key = |(left, estimate): &&(u64, _)| (*left, seconds(estimate), Option::is_some(estimate));
    match backlogs.iter().max_by_key(key)?.1? {
        Estimate::Stalled => Some(Estimate::Stalled),
        Estimate::Seconds(_) => {
            backlogs.iter().filter_map(|(_, it)| seconds(it)).max().map(Estimate::Seconds)
        }
    }
}
