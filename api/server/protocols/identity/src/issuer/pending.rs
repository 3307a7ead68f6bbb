//! Limits the device sign-ins that wait for approval.

use node_base::{Duration, Timestamp};
use std::collections::VecDeque;
use std::sync::{Mutex, PoisonError};

/// How long a user has to confirm a device code.
pub(crate) const DEVICE_LIFETIME: Duration = Duration::from_secs(900);

/// Unexpired codes per node. Requests are unauthenticated, and each code is replicated.
const PENDING_MAX: usize = 10_000;

/// The issue times of this node's unexpired codes, oldest first.
#[derive(Default)]
pub struct Pending(Mutex<VecDeque<Timestamp>>);

impl Pending {
    /// Counts a new code, or returns false at the limit.
    pub fn admit(&self, now: Timestamp) -> bool {
        let mut issued = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        // A code is from the future if the clock was set back.
        while issued.front().is_some_and(|at| now.since(*at).max(at.since(now)) >= DEVICE_LIFETIME)
        {
            issued.pop_front();
        }
        let is_allowed = issued.len() < PENDING_MAX;
        if is_allowed {
            issued.push_back(now);
        }
        is_allowed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pending_codes_are_limited() {
        let (pending, start) = (Pending::default(), Timestamp::from_millis(0));
        assert!(pending.admit(start));
        let soon = start.after(Duration::from_secs(1));
        assert!((1..PENDING_MAX).all(|_| pending.admit(soon)));
        assert!(!pending.admit(soon));
        let end = start.after(DEVICE_LIFETIME);
        assert!(pending.admit(end), "the first has ended");
        assert!(!pending.admit(end));
    }
}
