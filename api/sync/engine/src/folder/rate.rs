//! The recent transfer rate of a round.

use std::collections::VecDeque;

use node_base::Duration;
use node_world::Instant;

/// Bytes are counted a batch at a time, so on a slow link most readings are equal. The rate spans
/// this many readings that differ.
const SAMPLES_MAX: usize = 30;
const SPAN_MIN: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct RateMeter {
    samples: VecDeque<(Instant, u64)>,
}

impl RateMeter {
    /// Takes the bytes done so far. Returns the bytes per second, which are never zero.
    pub(super) fn measure(&mut self, now: Instant, bytes: u64) -> Option<u64> {
        if self.samples.back().is_none_or(|last| last.1 != bytes) {
            self.samples.push_back((now, bytes));
        }
        if self.samples.len() > SAMPLES_MAX {
            self.samples.pop_front();
        }
        let (since, before) = *self.samples.front()?;
        let span = Some(now.since(since)).filter(|span| *span >= SPAN_MIN)?;
        Some((bytes.saturating_sub(before) as f64 / span.as_secs_f64()) as u64).filter(|it| *it > 0)
    }
}

#[cfg(test)]
mod tests {
    use super::{Instant, RateMeter};

    #[test]
    fn the_rate_ignores_resumed_bytes_and_follows_a_change() {
        let mut meter = RateMeter::default();
        let mut at = |s: u64, bytes| meter.measure(Instant::from_nanos(s * 1_000_000_000), bytes);
        assert_eq!([at(0, 5_000), at(5, 5_000), at(10, 6_000)], [None, None, Some(100)]);
        let rates: Vec<_> = (1..=40).map(|second| at(10 + second, 6_000 + second * 7)).collect();
        assert_eq!(rates[39], Some(7));
    }
}
