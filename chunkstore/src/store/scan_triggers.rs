//! Tracks whether a repair scan (a search for missing and misplaced shards) is needed.
//!
//! A *trigger* is an event that may have left such shards, like a restart or a failed write.
//! Triggers are counted, not flagged, so a scan never clears one that was raised while it ran.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use tokio::sync::Notify;

pub(super) struct ScanTriggers {
    raised: AtomicU64,
    /// The value of `raised` at the start of the last scan, and of the last clean scan.
    scanned: AtomicU64,
    cleared: AtomicU64,
    /// The next scan skips its backoff, because an obstacle is gone or there is a new risk.
    are_urgent: AtomicBool,
    became_urgent: Notify,
    /// Someone has asked for the status while a scan was pending.
    awaited: Notify,
}

impl Default for ScanTriggers {
    /// A node that has just started needs a scan.
    fn default() -> Self {
        let none = || AtomicU64::new(0);
        let (raised, are_urgent) = (AtomicU64::new(1), AtomicBool::new(true));
        let (became_urgent, awaited) = (Notify::new(), Notify::new());
        Self { raised, scanned: none(), cleared: none(), are_urgent, became_urgent, awaited }
    }
}

impl ScanTriggers {
    pub(super) fn raise(&self) {
        self.raised.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn raise_urgent(&self) {
        self.are_urgent.store(true, Ordering::Relaxed);
        self.raise();
        self.became_urgent.notify_one();
    }

    /// Waits for an urgent trigger that no scan has begun to handle.
    pub(super) async fn until_urgent(&self) {
        while !self.are_urgent() {
            self.became_urgent.notified().await;
        }
    }

    pub(super) fn note_status_request(&self) {
        if self.are_new() {
            self.awaited.notify_one();
        }
    }

    pub(super) async fn until_awaited(&self) {
        self.awaited.notified().await;
    }

    /// Returns the value to pass to [`Self::clear`] if the scan finds nothing to do.
    pub(super) fn begin_scan(&self) -> u64 {
        let raised = self.raised.load(Ordering::Relaxed);
        self.scanned.store(raised, Ordering::Relaxed);
        self.are_urgent.store(false, Ordering::Relaxed);
        raised
    }

    pub(super) fn clear(&self, raised: u64) {
        self.cleared.fetch_max(raised, Ordering::Relaxed);
    }

    /// Whether a trigger was raised since the last scan began.
    pub(super) fn are_new(&self) -> bool {
        self.raised.load(Ordering::Relaxed) != self.scanned.load(Ordering::Relaxed)
    }

    pub(super) fn are_urgent(&self) -> bool {
        self.are_urgent.load(Ordering::Relaxed)
    }

    /// Whether no trigger was raised since the last clean scan began.
    pub(super) fn are_cleared(&self) -> bool {
        self.raised.load(Ordering::Relaxed) == self.cleared.load(Ordering::Relaxed)
    }
}

#[cfg(test)]
mod tests {
    use super::ScanTriggers;

    #[test]
    fn a_trigger_during_a_scan_requires_another_scan() {
        let triggers = ScanTriggers::default();
        assert!(triggers.are_new() && triggers.are_urgent() && !triggers.are_cleared());
        let first = triggers.begin_scan();
        assert!(!triggers.are_new() && !triggers.are_urgent() && !triggers.are_cleared());
        triggers.raise();
        triggers.clear(first);
        assert!(triggers.are_new() && !triggers.are_urgent() && !triggers.are_cleared());
        let second = triggers.begin_scan();
        triggers.clear(second);
        assert!(!triggers.are_new() && triggers.are_cleared());
        triggers.raise_urgent();
        assert!(triggers.are_new() && triggers.are_urgent() && !triggers.are_cleared());
    }
}
