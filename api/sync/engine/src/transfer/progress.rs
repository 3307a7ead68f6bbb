//! Counts the bytes of a run's transfers.

use std::sync::atomic::{AtomicU64, Ordering};

/// Draws a run's progress.
pub trait ProgressDisplay: Send + Sync {
    /// Adds bytes that were transferred, and bytes that were planned.
    fn add(&self, done: u64, planned: u64);
    /// Hides the display while `print` runs.
    fn suspend(&self, print: &dyn Fn());
    fn clear(&self);
}

#[derive(Default)]
pub struct ByteProgress {
    position: AtomicU64,
    length: AtomicU64,
    display: Option<Box<dyn ProgressDisplay>>,
}

impl ByteProgress {
    pub(super) fn shown_on(display: Box<dyn ProgressDisplay>) -> Self {
        Self { display: Some(display), ..Self::default() }
    }

    pub fn inc(&self, bytes: u64) {
        self.position.fetch_add(bytes, Ordering::Relaxed);
        self.display.iter().for_each(|display| display.add(bytes, 0));
    }

    pub fn inc_length(&self, bytes: u64) {
        self.length.fetch_add(bytes, Ordering::Relaxed);
        self.display.iter().for_each(|display| display.add(0, bytes));
    }

    pub fn position(&self) -> u64 {
        self.position.load(Ordering::Relaxed)
    }

    pub fn length(&self) -> u64 {
        self.length.load(Ordering::Relaxed)
    }

    /// Redraws the display.
    pub fn tick(&self) {
        self.inc(0);
    }

    pub(super) fn suspend(&self, print: impl Fn()) {
        match &self.display {
            Some(display) => display.suspend(&print),
            None => print(),
        }
    }

    pub fn finish_and_clear(&self) {
        self.display.iter().for_each(|display| display.clear());
    }
}
