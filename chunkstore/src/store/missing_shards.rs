//! Counts the shards that this node must rebuild, while a repair scan finds and repairs them.
//!
//! A scan visits shards in the order of a hash, so what it has seen is a random sample. Once that
//! is large enough, the published backlog includes an estimate for the rest.

use std::sync::atomic::Ordering;

use super::stats::{Counters, MISSING_BUCKETS};

/// An unfinished scan that has found fewer missing shards publishes nothing. They are repaired
/// only after the scan, and would look stalled until then.
const SAMPLE_MIN: u64 = 1_000;

#[derive(Default)]
pub(super) struct MissingShards {
    shards: u64,
    /// The number of chunks that lack one, two, three, and more shards.
    chunks: [u64; MISSING_BUCKETS],
    /// Shards that were found missing, and need no more work.
    resolved: u64,
    /// Local shards that the repair scan has seen, and has yet to see. `None` for other checks,
    /// which cover only a few chunks and publish nothing.
    progress: Option<(u64, u64)>,
}

impl MissingShards {
    /// For a repair scan of this many local shards.
    pub(super) fn of_scan(shards: u64) -> Self {
        Self { progress: Some((0, shards)), ..Self::default() }
    }

    pub(super) fn add_scanned(&mut self, shards: u64) {
        // Shards are added during the scan, so only `finish_scan` says that none is left.
        let advance =
            |(seen, unseen): (u64, u64)| (seen + shards, unseen.saturating_sub(shards).max(1));
        self.progress = self.progress.map(advance);
    }

    pub(super) fn finish_scan(&mut self) {
        self.progress = self.progress.map(|(seen, _)| (seen, 0));
    }

    pub(super) fn add_chunk(&mut self, shards: usize) {
        if shards > 0 {
            self.shards += shards as u64;
            self.chunks[shards.min(MISSING_BUCKETS) - 1] += 1;
        }
    }

    pub(super) fn remove_chunk(&mut self, shards: usize) {
        if shards > 0 {
            self.shards -= shards as u64;
            self.chunks[shards.min(MISSING_BUCKETS) - 1] -= 1;
        }
    }

    pub(super) fn resolve_chunk(&mut self, shards: usize) {
        self.remove_chunk(shards);
        self.resolved += shards as u64;
    }

    /// An unfinished scan clears nothing that an earlier one has found.
    pub(super) fn publish(&self, counts: &Counters) {
        let Some((seen, unseen)) = self.progress else { return };
        let (mut shards, mut chunks) = (self.shards, self.chunks);
        if unseen > 0 {
            let found = self.shards + self.resolved;
            if found < SAMPLE_MIN {
                return;
            }
            shards += found.saturating_mul(unseen) / seen.max(1);
            for (now, earlier) in chunks.iter_mut().zip(counts.lacking()) {
                *now = if *now == 0 { earlier } else { *now };
            }
        }
        counts.shards_to_repair.store(shards, Ordering::Relaxed);
        counts.set_lacking(chunks);
    }
}

#[cfg(test)]
mod tests {
    use super::{Counters, MissingShards, Ordering};

    fn published(missing: &MissingShards, counts: &Counters) -> (u64, [u64; 4]) {
        missing.publish(counts);
        (counts.shards_to_repair.load(Ordering::Relaxed), counts.lacking())
    }

    #[test]
    fn the_backlog_includes_the_unscanned_shards_and_falls_with_each_repair() {
        let (counts, mut missing) = (Counters::default(), MissingShards::of_scan(40_000));
        missing.add_scanned(1_000);
        missing.add_chunk(2);
        assert_eq!(published(&missing, &counts), (0, [0; 4]), "too few for an estimate");
        missing.add_scanned(3_000);
        (0..1_998).for_each(|_| missing.add_chunk(1));
        assert_eq!(published(&missing, &counts), (20_000, [1_998, 1, 0, 0]));
        (0..1_998).for_each(|_| missing.resolve_chunk(1));
        assert_eq!(published(&missing, &counts).0, 18_002);
        missing.finish_scan();
        assert_eq!(published(&missing, &counts), (2, [0, 1, 0, 0]));

        let mut next = MissingShards::of_scan(40_000);
        next.add_scanned(40_000);
        assert_eq!(published(&next, &counts), (2, [0, 1, 0, 0]), "it may still find them");
        assert_eq!(published(&MissingShards::default(), &counts).0, 2, "not a repair scan");
        next.finish_scan();
        assert_eq!(published(&next, &counts), (0, [0; 4]));
    }
}
