//! Folds the requests of one preview into one audit event.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use node_base::{Duration, Sha256, Timestamp};

/// A viewer may request the start of a file several times while it opens.
const OPENING: Duration = Duration::from_secs(60);
/// For this long after an event, later ranges and pages belong to it.
const READING: Duration = Duration::from_secs(3_600);
/// Previews that are remembered. Beyond that, some are recorded twice.
const PREVIEWS_MAX: usize = 50_000;

/// When this node last recorded each client's preview of each version.
#[derive(Default)]
pub(super) struct OpenPreviews(Mutex<BTreeMap<Sha256, Timestamp>>);

impl OpenPreviews {
    /// Returns whether a request needs an event. A continuation needs one too if no opening was
    /// recorded, because the client chooses what it requests.
    pub(super) fn is_new(&self, subject: Sha256, is_continuation: bool, now: Timestamp) -> bool {
        let window = if is_continuation { READING } else { OPENING };
        let mut recorded = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if recorded.get(&subject).is_some_and(|at| *at <= now && now < at.after(window)) {
            return false;
        }
        if recorded.len() >= PREVIEWS_MAX {
            recorded.clear();
        }
        recorded.insert(subject, now);
        true
    }
}

#[cfg(test)]
mod tests {
    use node_base::{Duration, Timestamp, sha256};

    use super::OpenPreviews;

    #[test]
    fn a_preview_is_new_once_per_opening() {
        let previews = OpenPreviews::default();
        for (subject, is_continuation, second, expected) in [
            ("a", false, 59, true),
            ("a", false, 61, false),
            ("a", true, 1_000, false),
            ("b", true, 1_000, true),
            ("a", false, 1_001, true),
            ("a", true, 4_600, false),
            ("a", true, 4_601, true),
            // The clock was set back.
            ("a", true, 0, true),
        ] {
            let now = Timestamp::default().after(Duration::from_secs(second));
            let is_new = previews.is_new(sha256(subject.as_bytes()), is_continuation, now);
            assert_eq!(is_new, expected, "{subject} at {second}");
        }
    }
}
