//! Decides retries and backoff. A request that may have taken effect is retried only if idempotent.

use api_types::v1::error::Retry;
use node_base::{Duration, backoff};

use crate::error::Refusal;

/// The retry policy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RetryPolicy {
    /// The maximum number of attempts per address.
    pub attempts: u32,
    /// The pause before the second round of addresses; it doubles with each round.
    pub first_pause: Duration,
    pub longest_pause: Duration,
}

impl Default for RetryPolicy {
    fn default() -> Self {
        Self {
            attempts: 8,
            first_pause: Duration::from_millis(100),
            longest_pause: Duration::from_secs(20),
        }
    }
}

pub(crate) enum Failure<'a> {
    /// No response arrived, so the request may or may not have taken effect.
    Connection,
    Refused(&'a Refusal),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Next {
    GiveUp,
    Again { pause: Duration, fail_over: bool },
}

impl RetryPolicy {
    /// Decides what follows the failure of `attempt`, counted from 1. `jitter` is a random number.
    pub(crate) fn after(
        &self,
        attempt: u32,
        failure: &Failure<'_>,
        is_idempotent: bool,
        addresses: usize,
        jitter: u64,
    ) -> Next {
        let retry = match failure {
            Failure::Connection => Retry::IfIdempotent,
            Failure::Refused(refusal) => classify(refusal),
        };
        let allowed = match retry {
            Retry::No => false,
            Retry::Later => true,
            Retry::IfIdempotent => is_idempotent,
        };
        if !allowed {
            return Next::GiveUp;
        }
        let requested = match failure {
            Failure::Connection => None,
            Failure::Refused(refusal) => refusal.retry_after,
        };
        let fail_over = retry == Retry::IfIdempotent;
        let rounds = if fail_over { attempts_per_round(addresses) } else { 1 };
        // A long outage, such as full drives, is reported at once instead of waited out.
        let is_long_outage =
            fail_over && requested.is_some_and(|requested| requested > self.longest_pause);
        let attempts = if is_long_outage { 1 } else { self.attempts };
        if attempt >= attempts.saturating_mul(rounds) {
            return Next::GiveUp;
        }
        let pause = self.pause(attempt, fail_over, addresses, jitter);
        // `Retry-After` applies only to the node that sent it.
        let requested = requested.filter(|_| !fail_over || addresses == 1).unwrap_or_default();
        Next::Again { pause: pause.max(requested), fail_over }
    }

    /// Tries each address once before the first pause. Pauses then double, and half of each is
    /// random so that clients do not retry in lockstep.
    fn pause(&self, attempt: u32, fail_over: bool, addresses: usize, jitter: u64) -> Duration {
        let per_round = if fail_over { attempts_per_round(addresses) } else { 1 };
        if !attempt.is_multiple_of(per_round) {
            return Duration::ZERO;
        }
        let round = (attempt / per_round).saturating_sub(1).min(16);
        let delay = backoff::delay(self.first_pause, round, self.longest_pause);
        let half = delay / 2;
        let spread = u64::try_from(half.as_nanos()).unwrap_or(u64::MAX).max(1);
        half + Duration::from_nanos(jitter % spread)
    }
}

fn attempts_per_round(addresses: usize) -> u32 {
    u32::try_from(addresses).unwrap_or(1).max(1)
}

/// Classifies a response by its error code, or by its status if it has none.
fn classify(refusal: &Refusal) -> Retry {
    match (refusal.code(), refusal.status) {
        (Some(code), _) => code.retry(),
        (None, 429) => Retry::Later,
        (None, 500..=506 | 508..=599) => Retry::IfIdempotent,
        (None, _) => Retry::No,
    }
}

#[cfg(test)]
mod tests {
    use api_types::v1::error::{Detail, ErrorBody, ErrorCode, ErrorInfo};
    use node_base::Duration;

    use super::{Failure, Next, RetryPolicy};
    use crate::error::Refusal;

    fn refusal(code: ErrorCode, retry_after: Option<u64>) -> Refusal {
        Refusal {
            status: code.status(),
            body: Some(ErrorBody {
                detail: Detail::Sentence(String::new()),
                error: ErrorInfo::new(code, String::new()),
            }),
            oauth: None,
            retry_after: retry_after.map(Duration::from_secs),
        }
    }

    fn after(attempt: u32, code: ErrorCode, is_idempotent: bool, addresses: usize) -> Next {
        let refusal = refusal(code, None);
        RetryPolicy::default().after(
            attempt,
            &Failure::Refused(&refusal),
            is_idempotent,
            addresses,
            0,
        )
    }

    #[test]
    fn permanent_errors_are_not_retried() {
        for code in ErrorCode::ALL {
            let again = after(1, code, true, 1) != Next::GiveUp;
            let is_outage = code.status() >= 500 && code.status() != 507;
            assert_eq!(again, is_outage && code != ErrorCode::IndexBehind || code.status() == 429);
        }
    }

    #[test]
    fn an_unknown_outcome_is_retried_only_if_idempotent() {
        assert_eq!(after(1, ErrorCode::Unavailable, false, 3), Next::GiveUp);
        assert_ne!(after(1, ErrorCode::RateLimited, false, 3), Next::GiveUp);
        let broken = RetryPolicy::default().after(1, &Failure::Connection, false, 1, 0);
        assert_eq!(broken, Next::GiveUp);
    }

    #[test]
    fn every_address_is_asked_before_the_first_pause() {
        let pause = |attempt| match after(attempt, ErrorCode::Unavailable, true, 3) {
            Next::Again { pause, fail_over: true } => pause,
            other => panic!("{other:?}"),
        };
        assert_eq!([pause(1), pause(2)], [Duration::ZERO; 2]);
        assert_eq!(pause(3), Duration::from_millis(50));
        assert_eq!(pause(6), Duration::from_millis(100));
        assert_eq!(after(24, ErrorCode::Unavailable, true, 3), Next::GiveUp);
        assert_ne!(after(23, ErrorCode::Unavailable, true, 3), Next::GiveUp);
        assert_eq!(after(8, ErrorCode::RateLimited, true, 3), Next::GiveUp);
    }

    #[test]
    fn a_long_outage_is_reported_after_one_attempt_per_address() {
        let after = |attempt, code, addresses| {
            let refusal = refusal(code, Some(60));
            RetryPolicy::default().after(attempt, &Failure::Refused(&refusal), true, addresses, 0)
        };
        assert_eq!(after(1, ErrorCode::Unavailable, 1), Next::GiveUp);
        assert_ne!(after(2, ErrorCode::Unavailable, 3), Next::GiveUp);
        assert_eq!(after(3, ErrorCode::Unavailable, 3), Next::GiveUp);
        let pause = Duration::from_secs(60);
        let next = after(1, ErrorCode::RateLimited, 1);
        assert_eq!(next, Next::Again { pause, fail_over: false });
    }

    #[test]
    fn retry_after_sets_the_pause() {
        let limited = refusal(ErrorCode::RateLimited, Some(7));
        let next = RetryPolicy::default().after(1, &Failure::Refused(&limited), false, 3, 9);
        let pause = Duration::from_secs(7);
        assert_eq!(next, Next::Again { pause, fail_over: false });
    }

    #[test]
    fn pauses_grow_to_the_longest_and_jitter_stays_within() {
        let policy = RetryPolicy { attempts: 100, ..RetryPolicy::default() };
        let next = policy.after(60, &Failure::Connection, true, 1, u64::MAX);
        let Next::Again { pause, .. } = next else { panic!("{next:?}") };
        assert!(pause >= policy.longest_pause / 2 && pause < policy.longest_pause);
    }
}
