//! Limits the device sign-ins that wait for approval.

use node_base::{Duration, Timestamp};
use std::collections::VecDeque;
use std::sync::{Mutex, PoisonError};

/// How long somebody may take to find a browser.
pub(crate) const DEVICE_LIFETIME: Duration = Duration::from_secs(900);

/// Codes that one node gives out within the time that they live: anybody may ask for one, and all
/// nodes keep it.
const PENDING_MAX: usize = 10_000;

/// When this node gave out the codes that may still be waiting, the oldest first.
#[derive(Default)]
pub struct Pending(Mutex<VecDeque<Timestamp>>);

impl Pending {
    /// Whether there is room for another code, which is counted then.
    pub fn admit(&self, now: Timestamp) -> bool {
        let mut given = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        // A code is from the future if the clock was set back.
        while given.front().is_some_and(|at| now.since(*at).max(at.since(now)) >= DEVICE_LIFETIME) {
            given.pop_front();
        }
        let has_room = given.len() < PENDING_MAX;
        if has_room {
            given.push_back(now);
        }
        has_room
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_so_many_codes_wait_at_a_time() {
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
