//! Exponential backoff. A caller that needs jitter adds it.
//!
//! The state machine stores times that it computes with these functions, so their results must
//! never change.

use std::time::Duration;

/// Returns `first`, doubled `doublings` times and limited to `max`.
pub fn delay(first: Duration, doublings: u32, max: Duration) -> Duration {
    // A duration has fewer than 128 bits, so further doublings change nothing.
    (0..doublings.min(u128::BITS)).fold(first.min(max), |delay, _| next(delay, max))
}

/// Returns the delay that follows `previous`: twice as long, limited to `max`.
pub fn next(previous: Duration, max: Duration) -> Duration {
    previous.saturating_mul(2).min(max)
}

/// Reads the seconds in a `Retry-After` header, which some servers send with a fraction. Returns
/// `None` for a date. The caller limits the result.
pub fn retry_after(header: &str) -> Option<Duration> {
    Duration::try_from_secs_f64(header.trim().parse().ok()?).ok()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::{Just, any, prop_assert_eq, prop_oneof, proptest};

    use super::{Duration, delay, next, retry_after};

    #[test]
    fn retry_after_is_a_number_of_seconds() {
        assert_eq!(retry_after(" 7 "), Some(Duration::from_secs(7)));
        assert_eq!(retry_after("0.5"), Some(Duration::from_millis(500)));
        for header in ["", "-1", "inf", "NaN", "1e30", "Thu, 01 Jan 1970 00:00:40 GMT"] {
            assert_eq!(retry_after(header), None, "{header}");
        }
    }

    proptest! {
        #[test]
        fn the_delay_doubles_up_to_the_limit_without_overflow(
            first_nanos in prop_oneof![0..3_u64, any::<u64>()],
            doublings in prop_oneof![0..130_u32, 0..u32::MAX],
            max in prop_oneof![Just(Duration::ZERO), Just(Duration::MAX), any::<Duration>()],
        ) {
            let first = Duration::from_nanos(first_nanos);
            let unlimited = first.as_nanos().saturating_mul(2_u128.saturating_pow(doublings));
            let found = delay(first, doublings, max);
            prop_assert_eq!(found.as_nanos(), unlimited.min(max.as_nanos()));
            prop_assert_eq!(next(found, max), delay(first, doublings + 1, max));
        }
    }
}
