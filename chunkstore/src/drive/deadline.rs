//! Puts a deadline on reads and writes, and detects a drive that hangs.
//!
//! A system call cannot be cancelled. The caller stops waiting, and the drive counts as hung until
//! the call returns. Reads avoid it only if it is *stalled*, which means that a read hangs: a
//! frozen file system can still be read.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex};

use node_base::Duration;
use node_world::{Instant, OpenMode};

use super::{Drive, lock};

/// A drive with a call of this age is reported, and other drives take its place.
pub(crate) const HUNG_AFTER: Duration = Duration::from_secs(10);
/// Calls that have no other drive fail after this time, like those to a peer.
pub(crate) const DEADLINE: Duration = Duration::from_secs(45);
/// Waits are counted in steps, so that a pause of this process is not blamed on the drive.
pub(crate) const STEP: Duration = Duration::from_secs(1);

/// The running reads or writes, oldest first.
pub(super) type RunningCalls = BTreeMap<u64, RunningCall>;

#[derive(Debug)]
pub(super) struct RunningCall {
    started: Instant,
    /// When a read was first seen to be older than [`HUNG_AFTER`].
    overdue_since: Option<Instant>,
}

struct RunningWrite(Arc<Drive>, u64);

impl Drop for RunningWrite {
    fn drop(&mut self) {
        lock(&self.0.writes).remove(&self.1);
    }
}

pub(crate) struct RunningRead<'a>(&'a Drive, u64);

impl Drop for RunningRead<'_> {
    fn drop(&mut self) {
        lock(&self.0.reads).remove(&self.1);
    }
}

impl Drive {
    /// Runs blocking work that writes to this drive or waits for its writer.
    ///
    /// # Errors
    /// After the deadline. The work may still take effect later.
    pub(crate) async fn write<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce(&Self) -> T + Send + 'static,
    ) -> io::Result<T> {
        // Each further attempt would block one more thread.
        if self.has_write_older_than(DEADLINE) {
            self.world.sleep(STEP).await;
            if self.has_write_older_than(DEADLINE) {
                return Err(io::ErrorKind::TimedOut.into());
            }
        }
        let write = self.begin_write();
        let run = move || {
            let output = work(&write.0);
            drop(write);
            output
        };
        let deadline = async {
            for _ in 0..DEADLINE.as_secs() / STEP.as_secs() {
                self.world.sleep(STEP).await;
            }
        };
        tokio::select! {
            biased;
            output = self.world.blocking_in(&self.folder, run) => Ok(output),
            () = deadline => Err(io::ErrorKind::TimedOut.into()),
        }
    }

    /// Touches the lock file, so that a drive that hangs is noticed while nothing is uploaded.
    pub(crate) async fn probe(self: &Arc<Self>) {
        let touch = |drive: &Self| {
            drive.world.disk().open(&drive.folder.join("lock"), OpenMode::Write)?.set_len(0)
        };
        if !self.is_hung() {
            drop(self.write(touch).await);
        }
    }

    pub(crate) fn is_hung(&self) -> bool {
        self.has_write_older_than(HUNG_AFTER) || self.is_stalled(HUNG_AFTER)
    }

    /// Whether a read has been running for `timeout`. The time until it is first seen to be overdue
    /// counts as no more than [`HUNG_AFTER`], because this process may have been paused or starved.
    pub(crate) fn is_stalled(&self, timeout: Duration) -> bool {
        let mut reads = lock(&self.reads);
        let Some(oldest) = reads.values_mut().next() else { return false };
        let (now, rest) = (self.world.now(), timeout.saturating_sub(HUNG_AFTER).max(STEP));
        now.since(oldest.started) >= HUNG_AFTER
            && now.since(*oldest.overdue_since.get_or_insert(now)) >= rest
    }

    /// Ready once the drive has been hung for a step.
    pub(crate) async fn until_hung(&self) {
        loop {
            let was_hung = self.is_hung();
            self.world.sleep(STEP).await;
            if was_hung && self.is_hung() {
                return;
            }
        }
    }

    fn begin_write(self: &Arc<Self>) -> RunningWrite {
        RunningWrite(Arc::clone(self), self.begin_call(&self.writes))
    }

    pub(crate) fn begin_read(&self) -> RunningRead<'_> {
        RunningRead(self, self.begin_call(&self.reads))
    }

    fn begin_call(&self, calls: &Mutex<RunningCalls>) -> u64 {
        let mut running = lock(calls);
        let number = running.last_key_value().map_or(0, |(last, _)| last + 1);
        running.insert(number, RunningCall { started: self.world.now(), overdue_since: None });
        number
    }

    fn has_write_older_than(&self, age: Duration) -> bool {
        let oldest = lock(&self.writes).values().next().map(|call| call.started);
        oldest.is_some_and(|started| self.world.now().since(started) >= age)
    }
}
