//! Wrong attempts at this node, for whatever address: what people are told of waiting hangs on
//! these alone.
//!
//! The cluster counts those for a user's password too, and judges by that count; but whoever was
//! told of it would learn who is a user. So nothing here may hang on whether somebody has the
//! address, or signed in.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use api_ops::meta::query::identity::throttled_until;
use node_base::{Duration, Sha256, Timestamp};

/// Addresses that are remembered.
const ADDRESSES_MAX: usize = 10_000;
/// An address is as good as new so long after its last attempt.
const FORGOTTEN_AFTER: Duration = Duration::from_secs(3_600);

/// How often, and when last, by the digest of the address.
#[derive(Default)]
pub(super) struct Attempts(Mutex<BTreeMap<Sha256, (u32, Timestamp)>>);

impl Attempts {
    /// Until when no attempt for this address is taken, where there were many. It may be over.
    pub(super) fn until(&self, email: &str, now: Timestamp) -> Option<Timestamp> {
        let key = node_base::sha256(email.as_bytes());
        let known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let (failures, failed_at) = known.get(&key).copied().filter(|row| is_kept(*row, now))?;
        throttled_until(failures, Some(failed_at))
    }

    /// Counts an attempt that brought nothing.
    pub(super) fn note(&self, email: &str, now: Timestamp) {
        let key = node_base::sha256(email.as_bytes());
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let row = known.get(&key).copied().filter(|row| is_kept(*row, now));
        if known.len() >= ADDRESSES_MAX && !known.contains_key(&key) {
            let oldest = known.iter().min_by_key(|(_, (_, failed_at))| *failed_at);
            if let Some(oldest) = oldest.map(|(key, _)| *key) {
                known.remove(&oldest);
            }
        }
        let failures = row.map_or(0, |(failures, _)| failures);
        known.insert(key, (failures.saturating_add(1), now));
    }
}

fn is_kept((_, failed_at): (u32, Timestamp), now: Timestamp) -> bool {
    // The attempt is in the future if the clock was set back.
    now.since(failed_at).max(failed_at.since(now)) < FORGOTTEN_AFTER
}

#[cfg(test)]
mod tests {
    use node_base::{Duration, Timestamp};

    use super::{ADDRESSES_MAX, Attempts, FORGOTTEN_AFTER};

    #[test]
    fn only_so_many_are_remembered_for_so_long_and_the_last_ones_are() {
        let attempts = Attempts::default();
        let mut now = Timestamp::from_millis(0);
        for _ in 0..5 {
            attempts.note("first", now);
        }
        let until = Some(now.after(Duration::from_secs(1)));
        assert_eq!((attempts.until("first", now), attempts.until("other", now)), (until, None));
        assert_eq!(attempts.until("first", now.after(FORGOTTEN_AFTER)), None);
        for other in 0..ADDRESSES_MAX {
            now = now.after(Duration::from_millis(1));
            attempts.note(&other.to_string(), now);
        }
        let known = attempts.0.lock().expect("not poisoned");
        assert_eq!(known.len(), ADDRESSES_MAX);
        assert!(!known.contains_key(&node_base::sha256(b"first")));
    }
}
