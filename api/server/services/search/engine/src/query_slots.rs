//! Limits the large keyword queries that run at once. Each needs memory for every match, and more
//! of them than there are cores would finish no sooner.

use std::sync::{Condvar, Mutex, PoisonError};

use crate::resources::lock;

const SLOTS_MAX: usize = 4;

pub(crate) struct QuerySlots {
    free: Mutex<usize>,
    freed: Condvar,
}

pub(crate) struct QuerySlot<'a>(&'a QuerySlots);

impl QuerySlots {
    pub(crate) fn new() -> Self {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        Self { free: Mutex::new(cores.min(SLOTS_MAX)), freed: Condvar::new() }
    }

    /// Blocks until a slot is free.
    pub(crate) fn acquire(&self) -> QuerySlot<'_> {
        let free = self.freed.wait_while(lock(&self.free), |free| *free == 0);
        *free.unwrap_or_else(PoisonError::into_inner) -= 1;
        QuerySlot(self)
    }
}

impl Drop for QuerySlot<'_> {
    fn drop(&mut self) {
        *lock(&self.0.free) += 1;
        self.0.freed.notify_one();
    }
}
