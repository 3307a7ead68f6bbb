//! Counts this node's failed sign-ins by e-mail address. Only this count makes a response ask the
//! client to wait.
//!
//! The cluster also throttles each user's password, but reporting that would reveal which accounts
//! exist. So nothing here may depend on whether an address has an account, or has signed in.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use api_ops::meta::query::identity::throttled_until;
use node_base::{Duration, Sha256, Timestamp};

const ADDRESSES_MAX: usize = 10_000;
/// Counts from an address's last failure.
const FORGOTTEN_AFTER: Duration = Duration::from_secs(3_600);

/// The number of failures and the time of the last, by the digest of the address.
#[derive(Default)]
pub(super) struct Attempts(Mutex<BTreeMap<Sha256, (u32, Timestamp)>>);

impl Attempts {
    /// Returns when the throttling of an address ends, which may be in the past.
    pub(super) fn until(&self, email: &str, now: Timestamp) -> Option<Timestamp> {
        let key = node_base::sha256(email.as_bytes());
        let entries = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let (failures, failed_at) =
            entries.get(&key).copied().filter(|row| is_recent(*row, now))?;
        throttled_until(failures, Some(failed_at))
    }

    pub(super) fn record_failure(&self, email: &str, now: Timestamp) {
        let key = node_base::sha256(email.as_bytes());
        let mut entries = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let row = entries.get(&key).copied().filter(|row| is_recent(*row, now));
        if entries.len() >= ADDRESSES_MAX && !entries.contains_key(&key) {
            let oldest = entries.iter().min_by_key(|(_, (_, failed_at))| *failed_at);
            if let Some(oldest) = oldest.map(|(key, _)| *key) {
                entries.remove(&oldest);
            }
        }
        let failures = row.map_or(0, |(failures, _)| failures);
        entries.insert(key, (failures.saturating_add(1), now));
    }
}

fn is_recent((_, failed_at): (u32, Timestamp), now: Timestamp) -> bool {
    // The attempt is in the future if the clock was set back.
    now.since(failed_at).max(failed_at.since(now)) < FORGOTTEN_AFTER
}

#[cfg(test)]
mod tests {
    use node_base::{Duration, Timestamp};

    use super::{ADDRESSES_MAX, Attempts, FORGOTTEN_AFTER};

    #[test]
    fn failures_expire_and_the_oldest_address_is_evicted() {
        let attempts = Attempts::default();
        let mut now = Timestamp::from_millis(0);
        for _ in 0..5 {
            attempts.record_failure("first", now);
        }
        let until = Some(now.after(Duration::from_secs(1)));
        assert_eq!((attempts.until("first", now), attempts.until("other", now)), (until, None));
        assert_eq!(attempts.until("first", now.after(FORGOTTEN_AFTER)), None);
        for other in 0..ADDRESSES_MAX {
            now = now.after(Duration::from_millis(1));
            attempts.record_failure(&other.to_string(), now);
        }
        let entries = attempts.0.lock().expect("not poisoned");
        assert_eq!(entries.len(), ADDRESSES_MAX);
        assert!(!entries.contains_key(&node_base::sha256(b"first")));
    }
}
