//! Chunks that lie next to each other in a pack are read with one call, and are not copied.

use std::path::Path;

use bytes::Bytes;

use super::{NODE, folders, noise, on, put, settings, simulate};
use crate::drive::record::SHARD_PREFIX;
use crate::{Settings, Store};

/// A multiple of the alignment of records.
const LEN: usize = 200_000;

/// Counts the buffers that hold `chunks`: in one buffer, only a header separates two neighbours.
fn count_buffers(chunks: &[Bytes]) -> usize {
    let mut starts: Vec<usize> = chunks.iter().map(|chunk| chunk.as_ptr().addr()).collect();
    starts.sort_unstable();
    starts.dedup();
    1 + starts.windows(2).filter(|pair| pair[1] - pair[0] != LEN + SHARD_PREFIX).count()
}

#[test]
fn neighbours_share_one_read_and_a_corrupt_one_fails_alone() {
    simulate(1, async |sim| {
        let world = sim.world(NODE);
        let here = world.clone();
        let (store, keys) = on(&world, async move {
            let settings = Settings { pack_bytes: 16 << 20, reserve_bytes: 16 << 20, ..settings() };
            let store = Store::open(&here, folders(1), settings).await.expect("a new drive");
            let mut keys = Vec::new();
            for n in 0..26 {
                keys.push(put(&store, n, LEN).await);
            }
            for (wanted, buffers) in [
                (vec![0, 1, 2, 3], 1),
                (vec![3, 1, 2, 1], 1),
                (vec![0, 1, 5, 6, 9], 3),
                ((0..25).collect(), 2),
            ] {
                let read = store.get_many(wanted.iter().map(|&n: &usize| keys[n]).collect()).await;
                let chunks: Vec<Bytes> = read.into_iter().map(|it| it.expect("intact")).collect();
                assert!(wanted.iter().zip(&chunks).all(|(&n, it)| *it == noise(n as u64, LEN)));
                assert_eq!(count_buffers(&chunks), buffers, "{wanted:?}");
            }
            (store, keys)
        })
        .await;
        assert!(sim.rot(NODE, Path::new("/drive-0/packs/00000000.pack"), 300_000, 3));
        on(&world, async move {
            // The last chunk ends its pack within a block, so the second read of neighbours fails.
            let read = store.get_many(keys).await;
            for (n, chunk) in (0..).zip(read) {
                assert!(chunk.ok() == (n != 1).then(|| noise(n, LEN)), "chunk {n}");
            }
        })
        .await;
    });
}
