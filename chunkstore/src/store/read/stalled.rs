//! Keeps reads from waiting for a *stalled* drive, which is one with a read that does not return.
//!
//! The shards on such a drive are unavailable, like those of a node that does not respond. They
//! never count as corrupt or lost.

use std::sync::Arc;

use chunkstore_core::shard::ChunkKey;
use node_base::{DriveId, Duration};
use node_world::BoxFuture;

use crate::drive::deadline::{DEADLINE, HUNG_AFTER, STEP};
use crate::peer::Shard;
use crate::store::Inner;

/// The shards of one chunk that were read from this node's drives.
pub(crate) struct LocalShards {
    pub(crate) shards: Vec<Shard>,
    /// A read failed.
    pub(crate) is_damaged: bool,
    /// A wanted shard was left out because its drive is stalled.
    pub(crate) is_partial: bool,
}

impl Inner {
    /// Runs blocking work that may read any drive. Returns `None` if one is or becomes stalled.
    pub(super) fn try_read<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> BoxFuture<Option<T>> {
        let inner = Arc::clone(self);
        Box::pin(async move {
            inner.unless_stalled(&[], HUNG_AFTER, inner.world.blocking(work)).await.ok()
        })
    }

    /// Like [`Self::read_local_up_to`], without the drives that are stalled for `timeout`.
    pub(crate) fn read_responsive(
        self: &Arc<Self>,
        key: ChunkKey,
        skip: Vec<u8>,
        count: u8,
        check: bool,
        timeout: Duration,
    ) -> BoxFuture<LocalShards> {
        let inner = Arc::clone(self);
        self.read_avoiding_stalled(timeout, move |stalled: &[usize]| {
            inner.read_local_up_to(&key, &skip, count, check, stalled)
        })
    }

    /// Runs blocking work that reads only `drives`. Returns `None` once one of them is stalled for
    /// [`DEADLINE`].
    pub(crate) fn read_drives<T: Send + 'static>(
        self: &Arc<Self>,
        drives: &[DriveId],
        work: impl FnOnce() -> T + Send + 'static,
    ) -> BoxFuture<Option<T>> {
        let others: Vec<usize> =
            (0..self.drives.len()).filter(|at| !drives.contains(&self.drives[*at].id)).collect();
        let inner = Arc::clone(self);
        Box::pin(async move {
            inner.unless_stalled(&others, DEADLINE, inner.world.blocking(work)).await.ok()
        })
    }

    /// Runs blocking work, and again whenever another drive is stalled for `timeout`. The work gets
    /// the positions of the drives that it must not read.
    pub(crate) fn read_avoiding_stalled<T: Send + 'static>(
        self: &Arc<Self>,
        timeout: Duration,
        work: impl FnOnce(&[usize]) -> T + Clone + Send + 'static,
    ) -> BoxFuture<T> {
        let inner = Arc::clone(self);
        Box::pin(async move {
            let mut stalled: Vec<usize> = Vec::new();
            loop {
                let (attempt, excluded) = (work.clone(), stalled.clone());
                let read = inner.world.blocking(move || attempt(&excluded));
                let result = inner.unless_stalled(&stalled, timeout, read).await;
                match result {
                    Ok(found) => return found,
                    Err(at) => stalled.push(at),
                }
            }
        })
    }

    /// Waits for `read`, which does not use the drives at the `excluded` positions.
    ///
    /// # Errors
    /// The position of another drive, once that is stalled for `timeout`.
    pub(crate) async fn unless_stalled<F: Future>(
        &self,
        excluded: &[usize],
        timeout: Duration,
        read: F,
    ) -> Result<F::Output, usize> {
        // Each further attempt would block one more thread.
        if let Some(at) = self.find_stalled(excluded, timeout) {
            return Err(at);
        }
        let stalled = async {
            loop {
                self.world.sleep(STEP).await;
                if let Some(at) = self.find_stalled(excluded, timeout) {
                    return at;
                }
            }
        };
        tokio::select! {
            biased;
            output = read => Ok(output),
            at = stalled => Err(at),
        }
    }

    fn find_stalled(&self, excluded: &[usize], timeout: Duration) -> Option<usize> {
        let mut positions = 0..self.drives.len();
        positions.find(|at| !excluded.contains(at) && self.drives[*at].is_stalled(timeout))
    }
}
