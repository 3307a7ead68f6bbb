//! Limits the number of open connections.
//!
//! Any client can open connections and send nothing. So at the limit, a new connection evicts the
//! one that has waited longest for a handshake, for headers or for its next request. A connection
//! with a request in progress is never evicted.

use std::sync::Arc;

use node_base::Duration;
use node_world::{Instant, World};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// No connection is evicted sooner, or a burst of new ones would evict each other.
const WAIT_MIN: Duration = Duration::from_secs(1);

pub(super) type Slot = OwnedSemaphorePermit;

/// Clones share the same slots.
#[derive(Clone)]
pub(super) struct ConnectionSlots {
    world: World,
    max: u32,
    free: Arc<Semaphore>,
    /// A second pool of the same size, for connections that are closing gracefully.
    closing: Arc<Semaphore>,
    /// Has a permit while a new connection waits. The longest waiter in `expired` takes it.
    eviction: Arc<Semaphore>,
}

impl ConnectionSlots {
    pub(super) fn new(world: World, max: u32) -> Self {
        let [free, closing, eviction] =
            [max as usize, max as usize, 0].map(|permits| Arc::new(Semaphore::new(permits)));
        Self { world, max, free, closing, eviction }
    }

    /// Acquires a slot, and requests an eviction if none is free. Only one task may call this.
    pub(super) async fn acquire(&self) -> Slot {
        if let Ok(slot) = Arc::clone(&self.free).try_acquire_owned() {
            return slot;
        }
        self.eviction.add_permits(1);
        let slot = Arc::clone(&self.free).acquire_owned().await.expect("never closed");
        // If a connection closed by itself, the eviction is no longer needed.
        self.eviction.forget_permits(1);
        slot
    }

    /// Completes `limit` after `since`, or earlier if the connection is evicted.
    pub(super) async fn expired(&self, since: Instant, limit: Duration) {
        let left = |limit: Duration| limit.saturating_sub(self.world.now().since(since));
        self.world.sleep(left(limit.min(WAIT_MIN))).await;
        tokio::select! {
            () = self.world.sleep(left(limit)) => {}
            eviction = self.eviction.acquire() => eviction.expect("never closed").forget(),
        }
    }

    /// Exchanges a slot for one of the closing pool. Returns `None` if that pool is full.
    pub(super) fn begin_closing(&self, slot: Slot) -> Option<Slot> {
        drop(slot);
        Arc::clone(&self.closing).try_acquire_owned().ok()
    }

    /// Waits until all connections have closed. Call it after the listener has stopped.
    pub(super) async fn all_closed(&self) {
        for slots in [&self.free, &self.closing] {
            drop(slots.acquire_many(self.max).await);
        }
    }
}
