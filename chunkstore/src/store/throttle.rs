//! Throttles repair and scrub (periodic verification), so that they leave capacity for clients.
//!
//! Each is limited to the configured byte rate, and repair also has a memory limit. A rate change
//! applies immediately, even to work that is already waiting.

use std::sync::Mutex;

use chunkstore_core::stripe::Shape;
use node_base::Duration;
use node_world::{Instant, World};
use tokio::sync::{Notify, Semaphore, SemaphorePermit};

use super::{Store, lock};
use crate::peer::{KEYS_MAX, SHARDS_MAX};

/// The memory limit of repair. The largest chunk with its shards fits twice.
const MEMORY_MAX: usize = 64 << 20;
/// The most that one batch counts against that limit.
const CHUNK_MAX: u32 = 32 << 20;
/// Limits of one batch. It fits one message, even with a duplicate of every shard.
const BATCH_BYTES_MAX: u64 = 4 << 20;
const BATCH_SHARDS_MAX: usize = SHARDS_MAX / 2;
/// A rate limit is divided into at least this many batches a second, so that it has no bursts.
const BATCHES_PER_SECOND_MIN: u64 = 10;
/// Batches that one caller processes at the same time.
pub(super) const CONCURRENT_BATCHES: usize = 4;

pub(super) struct Throttle {
    memory: Semaphore,
    repair: Mutex<RateLimiter>,
    scrub: Mutex<RateLimiter>,
    /// Wakes the waiters when the rate changes.
    changed: Notify,
}

#[derive(Clone, Copy, Default)]
struct RateLimiter {
    bytes_per_second: Option<u64>,
    next: Instant,
}

impl RateLimiter {
    /// Reserves time for `bytes`, and returns when the work may start.
    fn reserve(&mut self, now: Instant, bytes: u64) -> Instant {
        let Some(rate) = self.bytes_per_second.filter(|_| bytes > 0) else { return now };
        let start = self.next.max(now);
        let nanos = (u128::from(bytes) * 1_000_000_000) / u128::from(rate.max(1));
        self.next = start.after(Duration::from_nanos(u64::try_from(nanos).unwrap_or(u64::MAX)));
        start
    }
}

impl Default for Throttle {
    fn default() -> Self {
        Self {
            memory: Semaphore::new(MEMORY_MAX),
            repair: Mutex::default(),
            scrub: Mutex::default(),
            changed: Notify::new(),
        }
    }
}

impl Throttle {
    /// Returns how many of these chunks form the next batch. The first one always fits.
    pub(super) fn batch_len(&self, chunks: impl Iterator<Item = Shape>) -> usize {
        let rate = lock(&self.repair).bytes_per_second.unwrap_or(u64::MAX);
        let bytes_max = BATCH_BYTES_MAX.min(rate / BATCHES_PER_SECOND_MIN);
        let (mut bytes, mut shards) = (0, 0);
        let fits = |(at, shape): &(usize, Shape)| {
            bytes += (shape.shards() * shape.shard_len()) as u64;
            shards += shape.shards();
            *at == 0 || (bytes <= bytes_max && shards <= BATCH_SHARDS_MAX)
        };
        chunks.take(KEYS_MAX).enumerate().take_while(fits).count()
    }

    /// Waits until a repair may process `bytes`. The permit reserves its memory.
    pub(super) async fn admit_repair(
        &self,
        world: &World,
        bytes: usize,
    ) -> Option<SemaphorePermit<'_>> {
        let permits = u32::try_from(bytes).unwrap_or(CHUNK_MAX).min(CHUNK_MAX);
        // The semaphore is never closed.
        let memory = self.memory.acquire_many(permits).await.ok();
        self.wait_for_rate(&self.repair, world, bytes as u64).await;
        memory
    }

    pub(super) async fn admit_scrub(&self, world: &World, bytes: u64) {
        self.wait_for_rate(&self.scrub, world, bytes).await;
    }

    async fn wait_for_rate(&self, limiter: &Mutex<RateLimiter>, world: &World, bytes: u64) {
        loop {
            // Subscribe before reading the rate, so that no change is missed.
            let changed = self.changed.notified();
            let now = world.now();
            let start = lock(limiter).reserve(now, bytes);
            if start <= now || world.within(start.since(now), changed).await.is_err() {
                return;
            }
        }
    }
}

impl Store {
    /// Waits for the repairs and writes that this node has in progress. Until then, a shard that
    /// every node has purged can still be written again from memory.
    pub async fn finish_writes(&self) {
        drop(self.0.throttle.memory.acquire_many(MEMORY_MAX as u32).await);
        for key in self.0.keys_being_written() {
            while self.0.is_being_written(&key) {
                self.0.world.sleep(Duration::from_millis(50)).await;
            }
        }
    }

    /// Sets the rate limit of repair, and separately of scrub. `None` means unlimited.
    pub fn set_repair_rate(&self, bytes_per_second: Option<u64>) {
        let throttle = &self.0.throttle;
        if lock(&throttle.repair).bytes_per_second == bytes_per_second {
            return;
        }
        for limiter in [&throttle.repair, &throttle.scrub] {
            // Discards the reservations made at the old rate.
            *lock(limiter) = RateLimiter { bytes_per_second, next: Instant::default() };
        }
        throttle.changed.notify_waiters();
    }
}

#[cfg(test)]
mod tests {
    use node_base::Duration;
    use node_world::Instant;

    use super::RateLimiter;

    #[test]
    fn reservations_are_spaced_by_the_rate() {
        let at = |millis| Instant::default().after(Duration::from_millis(millis));
        let mut free = RateLimiter::default();
        assert_eq!((free.reserve(at(5), 1 << 30), free.reserve(at(5), 1)), (at(5), at(5)));
        let mut limiter =
            RateLimiter { bytes_per_second: Some(1_000_000), ..RateLimiter::default() };
        let turns = [
            (100, 500_000, 100),
            (100, 250_000, 600),
            (200, 0, 200),
            (200, 1, 850),
            (9_000, 1, 9_000),
        ];
        for (now, bytes, start) in turns {
            assert_eq!(limiter.reserve(at(now), bytes), at(start), "at {now}");
        }
    }
}
