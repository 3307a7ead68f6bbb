//! Decides when indexing may use the CPU.
//!
//! On an idle node it runs at once. While users are *active*, it rests after each step. Under
//! *load*, such as a sync or a large transfer, it waits for the load to end and gets only an
//! occasional time slice. During a burst of changes, so does the catalog of a tenant in which no
//! user searches.

use node_base::Duration;
use node_world::Instant;

/// Users count as active for this long after a change or a transfer.
const ACTIVE_FOR: Duration = Duration::from_millis(400);
/// Load is measured with a leaky bucket that drains in real time. A change adds this much, so load
/// begins above 200 changes a second.
const CHANGE_WEIGHT: Duration = Duration::from_millis(5);
/// The transferred bytes that count as one change.
const BYTES_PER_CHANGE: u64 = 32 << 10;
/// The level above which the node is under load, and the level of a full bucket.
const LEVEL_LOADED: Duration = Duration::from_millis(500);
const LEVEL_MAX: Duration = Duration::from_millis(1_500);

/// Under load, indexing waits this long for each time slice.
pub(crate) const DEFERRAL_MAX: Duration = Duration::from_secs(15);
/// A tenant is in a burst if it has this many changes between two passes.
const BURST_CHANGES: u64 = 50;
/// The most changes that a pass leaves for the next query to apply.
const DEFERRED_CHANGES_MAX: u64 = 50_000;
/// A catalog is kept current for this long after a query.
const QUERIED_FOR: Duration = Duration::from_secs(300);

/// Decides which passes of the follower leave one tenant's catalog as it is.
#[derive(Default)]
pub(crate) struct CatalogDeferral {
    pub(crate) queried_at: Option<Instant>,
    /// The feed's sequence number at the last pass.
    seen: u64,
    /// The same for the last pass that was not deferred, and its time.
    applied: (u64, Instant),
}

impl CatalogDeferral {
    /// Takes the feed's sequence number at a pass. If the pass is deferred, returns the number of
    /// changes since the previous one.
    pub(crate) fn defer(&mut self, now: Instant, sequence: u64, may_defer: bool) -> Option<u64> {
        let changes = sequence.saturating_sub(std::mem::replace(&mut self.seen, sequence));
        let is_deferred = may_defer
            && changes >= BURST_CHANGES
            && sequence.saturating_sub(self.applied.0) <= DEFERRED_CHANGES_MAX
            && now.since(self.applied.1) < DEFERRAL_MAX
            && self.queried_at.is_none_or(|at| now.since(at) >= QUERIED_FOR);
        if !is_deferred {
            self.applied = (sequence, now);
        }
        is_deferred.then_some(changes)
    }
}

/// Measures what users do on this node.
#[derive(Default)]
pub(crate) struct Activity {
    sampled_at: Instant,
    transferred_bytes: u64,
    active_at: Option<Instant>,
    level: Duration,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Demand {
    Idle,
    Active,
    Load,
}

impl Activity {
    /// Takes the total of transferred bytes, and the number of items that changed just now.
    pub(crate) fn sample(&mut self, now: Instant, transferred_bytes: u64, changes: u64) -> Demand {
        if changes > 0 || transferred_bytes != self.transferred_bytes {
            self.active_at = Some(now);
        }
        let weight = |count: u64| CHANGE_WEIGHT * u32::try_from(count).unwrap_or(u32::MAX);
        let units =
            transferred_bytes / BYTES_PER_CHANGE - self.transferred_bytes / BYTES_PER_CHANGE;
        // The bytes were transferred at any time since the last sample.
        let drained = (self.level + weight(units)).saturating_sub(now.since(self.sampled_at));
        self.level = (drained + weight(changes)).min(LEVEL_MAX);
        (self.sampled_at, self.transferred_bytes) = (now, transferred_bytes);
        match self.active_at {
            _ if self.level > LEVEL_LOADED => Demand::Load,
            Some(at) if now.since(at) < ACTIVE_FOR => Demand::Active,
            _ => Demand::Idle,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Demand::{Active, Idle, Load};
    use super::{Activity, CatalogDeferral, Duration, Instant};

    #[test]
    fn a_catalog_is_deferred_only_for_a_limited_burst_without_queries() {
        // Milliseconds, changes, load, a query just before, and whether the pass is deferred.
        let steps = [
            (300, 1_000, false, false, false),
            (300, 1_000, true, false, true),
            (300, 49_000, true, false, true),
            (300, 1_000, true, false, false),
            (14_000, 1_000, true, false, true),
            (1_000, 1_000, true, false, false),
            (300, 1_000, true, false, true),
            (300, 10, true, false, false),
            (300, 1_000, true, true, false),
            (299_000, 1_000, true, false, false),
            (1_000, 1_000, true, false, true),
        ];
        let (mut deferral, mut now, mut total) =
            (CatalogDeferral::default(), Instant::default(), 0);
        for step @ (millis, changes, is_loaded, is_queried, expected) in steps {
            (now, total) = (now.after(Duration::from_millis(millis)), total + changes);
            if is_queried {
                deferral.queried_at = Some(now);
            }
            let deferred = deferral.defer(now, total, is_loaded);
            assert_eq!(deferred, expected.then_some(changes), "{step:?}");
        }
    }

    #[test]
    fn only_a_high_rate_counts_as_load_and_it_ends_within_a_second() {
        // Repetitions, and for each: milliseconds, bytes, changes and the demand afterwards.
        let steps = [
            (1, 5_000, 0, 0, Idle),
            (1, 100, 1 << 20, 1, Active),
            (600, 100, 100_000, 10, Active),
            (1, 400, 0, 0, Idle),
            (600, 700, 0, 5_000, Load),
            (1, 1_000, 0, 0, Idle),
            (600, 100, 50 << 20, 0, Load),
            (1, 1_000, 0, 0, Idle),
            (1, 3_600_000, 1 << 30, 1, Active),
        ];
        let (mut activity, mut now, mut total) = (Activity::default(), Instant::default(), 0);
        for step @ (repetitions, millis, bytes, changes, expected) in steps {
            for _ in 0..repetitions {
                (now, total) = (now.after(Duration::from_millis(millis)), total + bytes);
                assert_eq!(activity.sample(now, total, changes), expected, "{step:?}");
            }
        }
    }
}
