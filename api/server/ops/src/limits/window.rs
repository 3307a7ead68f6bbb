//! A sliding window of one minute, with a resolution of one second.

use std::collections::VecDeque;

/// The length of the window of every rate limit.
pub const WINDOW_SECONDS: u64 = 60;

/// The units used in the current second and the 59 before it. Times are monotonic seconds.
#[derive(Debug, Default)]
pub(super) struct Window {
    /// Seconds and their units, oldest first.
    buckets: VecDeque<(u64, u64)>,
    total: u64,
}

impl Window {
    /// Drops what has left the window, and returns the units that remain in it.
    pub(super) fn advance(&mut self, now: u64) -> u64 {
        while let Some(&(second, units)) = self.buckets.front()
            && second + WINDOW_SECONDS <= now
        {
            self.total = self.total.saturating_sub(units);
            self.buckets.pop_front();
        }
        self.total
    }

    pub(super) fn add(&mut self, now: u64, units: u64) {
        self.total = self.advance(now).saturating_add(units);
        match self.buckets.back_mut() {
            // Another thread may have read the clock later and still come first.
            Some((second, sum)) if *second >= now => *sum = sum.saturating_add(units),
            _ => self.buckets.push_back((now, units)),
        }
    }

    /// Returns the seconds until the window holds at most `units`, if nothing is added.
    pub(super) fn seconds_until(&self, now: u64, units: u64) -> u64 {
        let (mut total, mut at) = (self.total, now);
        for (second, expiring) in &self.buckets {
            if total <= units {
                break;
            }
            (total, at) = (total.saturating_sub(*expiring), second + WINDOW_SECONDS);
        }
        at.saturating_sub(now)
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::{prop_assert, prop_assert_eq, proptest};

    use super::{WINDOW_SECONDS, Window};

    proptest! {
        #[test]
        fn the_window_matches_a_list_of_all_requests(
            requests in vec((0..25_u64, 1..30_u64), 1..200),
            wanted in 0..200_u64,
        ) {
            let (mut window, mut all, mut now) = (Window::default(), Vec::new(), 0);
            for (pause, units) in requests {
                now += pause * pause / 8;
                window.add(now, units);
                all.push((now, units));
                let sum_at = |at: u64| -> u64 {
                    let recent = all.iter().filter(|(second, _)| at - second < WINDOW_SECONDS);
                    recent.map(|(_, units)| units).sum()
                };
                prop_assert_eq!(window.advance(now), sum_at(now));
                prop_assert!(window.buckets.len() as u64 <= WINDOW_SECONDS);
                let wait = window.seconds_until(now, wanted);
                prop_assert!(sum_at(now + wait) <= wanted);
                prop_assert!(wait == 0 || sum_at(now + wait - 1) > wanted);
            }
        }
    }
}
