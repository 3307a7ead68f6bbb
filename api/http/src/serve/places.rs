//! Places for connections.
//!
//! Whoever reaches the port can open connections and say nothing. So where all places are taken and
//! somebody comes, that connection goes which has been waited for the longest: for its handshake,
//! for a head that has begun, or for the next request. One whose request is being answered stays.

use std::sync::Arc;

use node_base::Duration;
use node_world::{Instant, World};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Everybody is waited for so long. Else those who come at one time would push one another out
/// before they can say a word.
const WAIT_MIN: Duration = Duration::from_secs(1);

/// The place of one connection, until it is dropped.
pub(super) type Place = OwnedSemaphorePermit;

/// All places. Clones are of the same.
#[derive(Clone)]
pub(super) struct Places {
    world: World,
    max: u32,
    free: Arc<Semaphore>,
    /// As many more, for who was told to go and still takes an answer, or time.
    leaving: Arc<Semaphore>,
    /// Has a permit while somebody needs a place. It is for who has asked for one the longest.
    needed: Arc<Semaphore>,
}

impl Places {
    pub(super) fn new(world: World, max: u32) -> Self {
        let [free, leaving, needed] =
            [max as usize, max as usize, 0].map(|permits| Arc::new(Semaphore::new(permits)));
        Self { world, max, free, leaving, needed }
    }

    /// A place for who has come. One comes at a time.
    pub(super) async fn take(&self) -> Place {
        if let Ok(place) = Arc::clone(&self.free).try_acquire_owned() {
            return place;
        }
        self.needed.add_permits(1);
        let place = Arc::clone(&self.free).acquire_owned().await.expect("never closed");
        // Where somebody left by themselves, nobody else has to.
        self.needed.forget_permits(1);
        place
    }

    /// Ready when a connection that has been waited for since then has to go: at the limit, or
    /// before, when its place is needed.
    pub(super) async fn run_out(&self, since: Instant, limit: Duration) {
        let left = |limit: Duration| limit.saturating_sub(self.world.now().since(since));
        self.world.sleep(left(limit.min(WAIT_MIN))).await;
        tokio::select! {
            () = self.world.sleep(left(limit)) => {}
            needed = self.needed.acquire() => needed.expect("never closed").forget(),
        }
    }

    /// Gives a place back, for one to leave from; nothing where too many are leaving.
    pub(super) fn leave(&self, place: Place) -> Option<Place> {
        drop(place);
        Arc::clone(&self.leaving).try_acquire_owned().ok()
    }

    /// Ready when everybody has gone, once nobody comes any more.
    pub(super) async fn emptied(&self) {
        for places in [&self.free, &self.leaving] {
            drop(places.acquire_many(self.max).await);
        }
    }
}
