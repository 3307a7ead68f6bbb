//! What repair and scrub may take from those who wait for their chunks: how much repair has in hand
//! at a time, and how fast each of the two may go on. The rate can be changed while they are at
//! work.

use std::sync::Mutex;

use node_base::Duration;
use node_world::{Instant, World};
use tokio::sync::{Notify, Semaphore, SemaphorePermit};

use super::{Store, held};

/// Bytes in hand at any time: the largest chunk with its shards fits twice.
const IN_HAND: usize = 64 << 20;
/// What one chunk takes of them at most.
const CHUNK_MAX: u32 = 32 << 20;

/// What repair and scrub may take.
pub(super) struct Budget {
    in_hand: Semaphore,
    repair: Mutex<Pace>,
    scrub: Mutex<Pace>,
    /// Wakes those who wait for their turn by another rate.
    changed: Notify,
}

/// Whose turn is when: chunks follow one another as the rate has it.
#[derive(Clone, Copy, Default)]
struct Pace {
    bytes_per_second: Option<u64>,
    next: Instant,
}

impl Pace {
    /// When something has its turn of which so many bytes are read and written.
    fn turn(&mut self, now: Instant, bytes: u64) -> Instant {
        let Some(rate) = self.bytes_per_second.filter(|_| bytes > 0) else { return now };
        let turn = self.next.max(now);
        let nanos = (u128::from(bytes) * 1_000_000_000) / u128::from(rate.max(1));
        self.next = turn.after(Duration::from_nanos(u64::try_from(nanos).unwrap_or(u64::MAX)));
        turn
    }
}

impl Default for Budget {
    fn default() -> Self {
        Self {
            in_hand: Semaphore::new(IN_HAND),
            repair: Mutex::default(),
            scrub: Mutex::default(),
            changed: Notify::new(),
        }
    }
}

impl Budget {
    /// Waits until so many bytes of a chunk may be read, made and sent.
    pub(super) async fn take(&self, world: &World, bytes: usize) -> Option<SemaphorePermit<'_>> {
        let room = u32::try_from(bytes).unwrap_or(CHUNK_MAX).min(CHUNK_MAX);
        // The semaphore is never closed.
        let in_hand = self.in_hand.acquire_many(room).await.ok();
        self.wait_for_turn(&self.repair, world, bytes as u64).await;
        in_hand
    }

    /// Waits until a scrub may read so many bytes.
    pub(super) async fn take_for_scrub(&self, world: &World, bytes: u64) {
        self.wait_for_turn(&self.scrub, world, bytes).await;
    }

    async fn wait_for_turn(&self, pace: &Mutex<Pace>, world: &World, bytes: u64) {
        loop {
            // From here on no change is missed.
            let changed = self.changed.notified();
            let now = world.now();
            let turn = held(pace).turn(now, bytes);
            if turn <= now || world.within(turn.since(now), changed).await.is_err() {
                return;
            }
        }
    }
}

impl Store {
    /// Waits for the repairs and writes that this node has in progress. Until then, a shard that
    /// every node has purged can still be written again from memory.
    pub async fn finish_writes(&self) {
        drop(self.0.repairing.in_hand.acquire_many(IN_HAND as u32).await);
        for key in self.0.keys_under_way() {
            while self.0.is_under_way(&key) {
                self.0.world.sleep(Duration::from_millis(50)).await;
            }
        }
    }

    /// Lets repair go through so many bytes a second from now on, and scrub through as many; or
    /// through as many as they can.
    pub fn set_repair_rate(&self, bytes_per_second: Option<u64>) {
        let budget = &self.0.repairing;
        if held(&budget.repair).bytes_per_second == bytes_per_second {
            return;
        }
        for pace in [&budget.repair, &budget.scrub] {
            // Nobody waits any longer for what went before.
            *held(pace) = Pace { bytes_per_second, next: Instant::default() };
        }
        budget.changed.notify_waiters();
    }
}

#[cfg(test)]
mod tests {
    use node_base::Duration;
    use node_world::Instant;

    use super::Pace;

    #[test]
    fn chunks_follow_one_another_as_the_rate_has_it() {
        let at = |millis| Instant::default().after(Duration::from_millis(millis));
        let mut free = Pace::default();
        assert_eq!((free.turn(at(5), 1 << 30), free.turn(at(5), 1)), (at(5), at(5)));
        let mut pace = Pace { bytes_per_second: Some(1_000_000), ..Pace::default() };
        let turns = [
            (100, 500_000, 100),
            (100, 250_000, 600),
            (200, 0, 200),
            (200, 1, 850),
            (9_000, 1, 9_000),
        ];
        for (now, bytes, turn) in turns {
            assert_eq!(pace.turn(at(now), bytes), at(turn), "at {now}");
        }
    }
}
