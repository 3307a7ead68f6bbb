//! Sectors that cannot be read: each costs what lies in it, and no more.

use std::path::Path;

use chunkstore_core::shard::ChunkKey;
use node_base::{Duration, Timestamp};
use simulator_world::DiskFaults;

use super::{NODE, noise, on, open, put, simulate};
use crate::Store;

const PACK: &str = "/drive-0/packs/00000000.pack";

/// The sector with this byte is bad.
fn bad(at: u64) -> DiskFaults {
    DiskFaults { bad_sector: Some(at), ..DiskFaults::default() }
}

async fn put_three(store: &Store) -> Vec<ChunkKey> {
    let mut keys = Vec::new();
    for n in 0..3 {
        keys.push(put(store, n, 30_000).await);
    }
    keys
}

#[test]
fn a_pack_that_cannot_be_read_holds_up_no_other_and_goes_once_it_can() {
    simulate(1, async |sim| {
        let world = sim.world(NODE);
        let (here, drives) = (world.clone(), sim.clone());
        on(&world, async move {
            let store = open(&here, 1).await;
            let mut keys = Vec::new();
            for n in 0..20 {
                keys.push(put(&store, n, 60_000).await);
            }
            store.purge(keys).await.expect("noted");
            drives.set_disk_faults_below(NODE, Path::new(PACK), bad(9)).expect("a path");
            assert_eq!(store.compact().await.compacted_packs, 1);
            assert_eq!(store.0.drives[0].pack_numbers(), [0, 2]);
            let well = DiskFaults::default();
            drives.set_disk_faults_below(NODE, Path::new(PACK), well).expect("a path");
            here.sleep(Duration::from_secs(24 * 3600)).await;
            assert_eq!(store.compact().await.compacted_packs, 1);
            assert_eq!(store.0.drives[0].pack_numbers(), [2]);
        })
        .await;
    });
}

#[test]
fn a_pack_with_a_shard_that_cannot_be_read_goes_once_that_is_mended() {
    simulate(2, async |sim| {
        let world = sim.world(NODE);
        let (here, drives) = (world.clone(), sim.clone());
        on(&world, async move {
            let store = open(&here, 2).await;
            let mut keys = Vec::new();
            for n in 0..10 {
                keys.push(put(&store, n, 60_000).await);
            }
            store.purge(keys.split_off(1)).await.expect("noted");
            drives.set_disk_faults_below(NODE, Path::new(PACK), bad(30_000)).expect("a path");
            assert_eq!(store.compact().await.compacted_packs, 1, "the other drive's");
            assert_eq!(store.survey().await.mended_chunks, 1);
            assert_eq!(store.compact().await.compacted_packs, 1);
            assert_eq!(store.verify(&keys[0]).await.sound.len(), 2);
        })
        .await;
    });
}

#[test]
fn the_trash_is_emptied_and_shards_are_listed_past_a_head_that_cannot_be_read() {
    simulate(3, async |sim| {
        let world = sim.world(NODE);
        let (here, drives) = (world.clone(), sim.clone());
        on(&world, async move {
            let store = open(&here, 1).await;
            let keys = [put(&store, 1, 30_000).await, put(&store, 2, 30_000).await];
            let at = Timestamp::from_millis(1);
            store.delete(keys.to_vec(), at).await.expect("noted");
            drives.set_disk_faults_below(NODE, Path::new(PACK), bad(9)).expect("a path");
            assert_eq!(store.trashed_by(at, 10).await, [keys[1]]);
            assert_eq!(store.stats().drives[0].trashed_shards, 2, "it may be read another time");
            store.list(None, 10).await.expect_err("it may be the drive");
            let page = store.list(None, 10).await.expect("it is known");
            assert_eq!(page.items.iter().map(|item| item.key).collect::<Vec<_>>(), [keys[1]]);
            assert_eq!(store.trashed_by(at, 10).await, [keys[1]]);
            assert_eq!(store.stats().drives[0].trashed_shards, 1, "nobody will ever name it");
        })
        .await;
    });
}

#[test]
fn a_read_that_meets_a_bad_sector_has_the_shard_made_anew() {
    // In its head, and in its bytes.
    for sector in [9, 50_000] {
        simulate(6, async |sim| {
            let world = sim.world(NODE);
            let (here, drives) = (world.clone(), sim.clone());
            on(&world, async move {
                let store = open(&here, 2).await;
                let key = put(&store, 1, 100_000).await;
                // One of them is read first.
                for drive in ["/drive-0", "/drive-1"] {
                    let pack = Path::new(drive).join("packs/00000000.pack");
                    drives.set_disk_faults_below(NODE, &pack, bad(sector)).expect("a path");
                    assert_eq!(store.get(&key).await.expect("the other copy"), noise(1, 100_000));
                    here.sleep(Duration::from_secs(1)).await;
                    let well = DiskFaults::default();
                    drives.set_disk_faults_below(NODE, &pack, well).expect("a path");
                }
                assert_eq!(store.stats().mended_shards, 1, "{sector}");
            })
            .await;
        });
    }
}

#[test]
fn the_only_shard_of_a_chunk_is_tried_again_until_its_sector_can_be_read() {
    simulate(7, async |sim| {
        let world = sim.world(NODE);
        let (here, drives) = (world.clone(), sim.clone());
        on(&world, async move {
            let store = open(&here, 1).await;
            put(&store, 1, 100_000).await;
            drives.set_disk_faults_below(NODE, Path::new(PACK), bad(50_000)).expect("a path");
            assert_eq!(store.scrub_all().await.lost_chunks, 1);
            let caring = store.clone();
            drop(here.spawn(async move { caring.care().await }));
            here.sleep(Duration::from_secs(600)).await;
            assert_eq!(store.stats().lost_chunks, 1);

            let well = DiskFaults::default();
            drives.set_disk_faults_below(NODE, Path::new(PACK), well).expect("a path");
            here.sleep(Duration::from_secs(900)).await;
            let stats = store.stats();
            assert!(stats.is_whole() && stats.drives[0].rotten_shards == 0, "{stats:?}");
        })
        .await;
    });
}

#[test]
fn a_start_bears_hints_shards_and_heads_that_cannot_be_read() {
    // The second of three chunks begins in one sector and ends its head in the next.
    let pack = |at| (PACK, bad(at));
    let hint = ("/drive-0/packs/00000000.hint", bad(9));
    for (is_closed, (path, faults), shards, rotten) in
        [(true, hint, 3, 0), (false, pack(40_000), 3, 1), (false, pack(30_250), 2, 0)]
    {
        simulate(4, async |sim| {
            let world = sim.world(NODE);
            let here = world.clone();
            let keys = on(&world, async move {
                let store = open(&here, 1).await;
                let keys = put_three(&store).await;
                if is_closed {
                    store.close().await;
                }
                keys
            })
            .await;
            let world = sim.world(NODE);
            sim.set_disk_faults_below(NODE, Path::new(path), faults).expect("a path");
            let (here, known) = (world.clone(), keys.clone());
            let last = on(&world, async move {
                let store = open(&here, 1).await;
                let drive = &store.stats().drives[0];
                assert_eq!((drive.shards, drive.rotten_shards), (shards, rotten), "{path}");
                for n in [0, 2] {
                    let plain = store.get(&known[n]).await.expect("it can be read");
                    assert_eq!(plain, noise(n as u64, 30_000));
                }
                store.purge(vec![known[0], known[2]]).await.expect("noted");
                store.compact().await;
                put(&store, 3, 30_000).await
            })
            .await;
            let world = sim.world(NODE);
            sim.set_disk_faults_below(NODE, Path::new(path), DiskFaults::default())
                .expect("a path");
            let here = world.clone();
            on(&world, async move {
                let store = open(&here, 1).await;
                for (n, key) in [(1, keys[1]), (3, last)] {
                    let plain = store.get(&key).await.expect("it can be read again");
                    assert_eq!(plain, noise(n, 30_000), "{path}");
                }
            })
            .await;
        });
    }
}

#[test]
fn shards_that_a_start_could_not_read_come_back_without_another() {
    simulate(7, async |sim| {
        let world = sim.world(NODE);
        let here = world.clone();
        let keys = on(&world, async move {
            let store = open(&here, 1).await;
            put_three(&store).await
        })
        .await;
        let world = sim.world(NODE);
        // The head of the second lies there.
        sim.set_disk_faults_below(NODE, Path::new(PACK), bad(30_250)).expect("a path");
        let (here, drives) = (world.clone(), sim.clone());
        on(&world, async move {
            let store = open(&here, 1).await;
            store.purge(vec![keys[0]]).await.expect("noted");
            store.look_again().await;
            assert_eq!(store.stats().drives[0].shards, 1, "it still cannot be read");
            let well = DiskFaults::default();
            drives.set_disk_faults_below(NODE, Path::new(PACK), well).expect("a path");
            here.sleep(Duration::from_secs(30)).await;
            store.look_again().await;
            assert_eq!(store.stats().drives[0].shards, 2, "what was deleted stays so");
            for n in [1, 2] {
                let plain = store.get(&keys[n]).await.expect("it can be read again");
                assert_eq!(plain, noise(n as u64, 30_000));
            }
            assert_eq!(store.compact().await.compacted_packs, 1);
            assert_eq!(store.get(&keys[1]).await.expect("it was copied"), noise(1, 30_000));
        })
        .await;
    });
}

#[test]
fn a_drive_of_which_nothing_can_be_read_is_given_up_at_its_start() {
    simulate(5, async |sim| {
        let world = sim.world(NODE);
        let here = world.clone();
        on(&world, async move {
            let store = open(&here, 2).await;
            for n in 0..8 {
                put(&store, n, 60_000).await;
            }
        })
        .await;
        let world = sim.world(NODE);
        let gone = DiskFaults { read_error: 1.0, ..DiskFaults::default() };
        sim.set_disk_faults_below(NODE, Path::new(PACK), gone).expect("a path");
        let here = world.clone();
        on(&world, async move { assert_eq!(open(&here, 2).await.drives().len(), 1) }).await;
    });
}
