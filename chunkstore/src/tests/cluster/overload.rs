//! Slow nodes and concurrent operations are not mistaken for failures or damage.

use futures_util::future::join_all;
use node_base::{Duration, NodeId};
use simulator_world::{DiskFaults, NetFaults};

use super::repair::lose_shards;
use super::{Cluster, noise};
use crate::tests::simulate;
use crate::{PutError, Store};

/// Each is longer than the limit of a call on an idle cluster.
const DELAYS: [Duration; 2] = [Duration::from_secs(4), Duration::from_secs(8)];

#[test]
fn writes_and_reads_wait_for_a_slow_cluster() {
    for delay in DELAYS {
        simulate(1, async |sim| {
            let cluster = Cluster::start(&sim, 3, 1).await;
            let slow = NetFaults { delay_min: delay, delay_max: delay, ..NetFaults::default() };
            sim.set_net_faults(slow);
            let len = |n: u64| [5_000, 300_000][n as usize % 2];
            let keys = join_all((0..6).map(|n| cluster.put(1 + n % 3, n, len(n)))).await;
            for (n, key) in (0..).zip(keys) {
                let plain = cluster.get(1 + (n + 1) % 3, key).await.expect("the nodes respond");
                assert_eq!(plain, noise(n, len(n)));
            }
        });
    }
}

#[test]
fn nodes_that_are_known_to_be_slow_get_their_shards() {
    simulate(2, async |sim| {
        let cluster = Cluster::start(&sim, 3, 1).await;
        let delay = DELAYS[0];
        sim.set_net_faults(NetFaults {
            delay_min: delay,
            delay_max: delay,
            ..NetFaults::default()
        });
        cluster.put(1, 0, 100_000).await;
        sim.sleep(Duration::from_secs(10)).await;
        let failed_calls = cluster.store(1).stats().failed_calls;
        for n in 1..5 {
            let key = cluster.put(1, n, 100_000).await;
            cluster.assert_placed(key, 3).await;
        }
        assert_eq!(cluster.store(1).stats().failed_calls, failed_calls);
    });
}

#[test]
fn a_write_outlasts_a_pause_of_all_other_nodes() {
    simulate(3, async |sim| {
        let cluster = Cluster::start(&sim, 3, 1).await;
        let others = [NodeId(2), NodeId(3)];
        others.iter().for_each(|node| sim.pause(*node));
        let resume = async {
            sim.sleep(Duration::from_secs(20)).await;
            others.iter().for_each(|node| sim.resume(*node));
        };
        let (key, ()) = tokio::join!(cluster.put(1, 1, 300_000), resume);
        sim.sleep(Duration::from_secs(30)).await;
        cluster.repair_all().await;
        cluster.assert_placed(key, 3).await;
    });
}

/// P9: the chunk must survive the loss of the writer, so the late node needs a second shard.
#[test]
fn a_late_node_stands_in_for_one_that_stays_silent() {
    simulate(7, async |sim| {
        let cluster = Cluster::start(&sim, 3, 1).await;
        sim.pause(NodeId(2));
        sim.pause(NodeId(3));
        let resume = async {
            sim.sleep(Duration::from_secs(20)).await;
            sim.resume(NodeId(2));
        };
        let (written, ()) = tokio::join!(cluster.try_put(1, 1, 300_000), resume);
        let key = written.expect("two nodes can store it");
        assert_eq!(cluster.store(2).indexed_shards(&key).len(), 2);
    });
}

/// A starved node lets its connections time out, and their requests are lost.
#[test]
fn a_write_is_sent_again_to_nodes_that_still_respond() {
    simulate(8, async |sim| {
        let cluster = Cluster::start(&sim, 3, 1).await;
        sim.partition(NodeId(1), NodeId(2));
        sim.partition(NodeId(1), NodeId(3));
        let heal = async {
            sim.sleep(Duration::from_secs(12)).await;
            sim.heal();
        };
        let (written, ()) = tokio::join!(cluster.try_put(1, 1, 300_000), heal);
        let key = written.expect("both nodes respond");
        sim.sleep(Duration::from_secs(1)).await;
        sim.crash(NodeId(1));
        assert_eq!(cluster.get(2, key).await.expect("one node may fail"), noise(1, 300_000));
    });
}

#[test]
fn a_write_is_refused_if_the_other_nodes_stay_silent() {
    simulate(9, async |sim| {
        let cluster = Cluster::start(&sim, 3, 1).await;
        sim.partition(NodeId(1), NodeId(2));
        sim.partition(NodeId(1), NodeId(3));
        let refused = cluster.try_put(1, 1, 300_000).await;
        assert!(matches!(refused, Err(PutError::NotDurable { durable: 1 })), "{refused:?}");
        assert!(sim.elapsed() < Duration::from_secs(50), "in simulated time");
    });
}

#[test]
fn a_hanging_drive_is_passed_over_and_missing_nodes_refuse_the_write() {
    simulate(4, async |sim| {
        let mut cluster = Cluster::start(&sim, 3, 1).await;
        let hanging = DiskFaults { slow: Duration::from_secs(100_000), ..DiskFaults::default() };
        sim.set_disk_faults(NodeId(3), hanging);
        let started = sim.elapsed();
        cluster.put(1, 1, 300_000).await;
        assert!(sim.elapsed() - started < Duration::from_secs(4), "in simulated time");
        cluster.stop(NodeId(2));
        let refused = cluster.try_put(1, 2, 300_000).await;
        assert!(matches!(refused, Err(PutError::NotDurable { durable: 1 })), "{refused:?}");
    });
}

/// Returns the shards to rebuild and the chunks that lack some, summed over all nodes.
fn repair_counts(cluster: &Cluster) -> (u64, u64) {
    let stats = cluster.nodes.values().map(|(_, store)| store.stats());
    stats.fold((0, 0), |(shards, chunks), stats| {
        (shards + stats.shards_to_repair, chunks + stats.lacking_chunks.iter().sum::<u64>())
    })
}

#[test]
fn a_partial_write_does_not_count_as_shards_to_rebuild() {
    simulate(5, async |sim| {
        let cluster = Cluster::start(&sim, 3, 1).await;
        let key = cluster.put(1, 1, 300_000).await;
        cluster.repair_all().await;
        // As if only one shard had arrived.
        for node in [1, 2] {
            lose_shards(&cluster, node, key).await;
        }
        assert_eq!(cluster.repair_scan(3).await.postponed_chunks, 1, "the rest may still come");
        assert_eq!(repair_counts(&cluster), (0, 0));

        sim.sleep(Duration::from_secs(60)).await;
        cluster.on(3, |store| async move { store.check_recent_writes().await }).await;
        cluster.store(3).note_uncommitted(&[key]);
        // Another chunk keeps the scan from finishing clean.
        cluster.put(1, 2, 300_000).await;
        sim.pause(NodeId(2));
        assert!(cluster.repair_scan(3).await.postponed_chunks > 0);
        assert_eq!(repair_counts(&cluster), (0, 0));
        sim.resume(NodeId(2));
    });
}

#[test]
fn a_shard_stops_counting_as_missing_in_the_scan_that_rebuilds_it() {
    simulate(6, async |sim| {
        let cluster = Cluster::start(&sim, 3, 1).await;
        let key = cluster.put(1, 1, 300_000).await;
        cluster.repair_all().await;
        lose_shards(&cluster, 2, key).await;
        let limit = |capacity| {
            sim.set_disk_faults(NodeId(2), DiskFaults { capacity, ..DiskFaults::default() });
        };
        let repair_scan = async || cluster.repair_scan(1).await.and(cluster.repair_scan(3).await);
        limit(Some(0));
        assert_eq!((repair_scan().await.repaired_chunks, repair_counts(&cluster)), (0, (1, 1)));
        limit(None);
        sim.sleep(Duration::from_secs(60)).await;
        assert_eq!((repair_scan().await.repaired_chunks, repair_counts(&cluster)), (1, (0, 0)));
    });
}

#[test]
fn a_request_for_the_status_brings_a_pending_scan_forward() {
    simulate(10, async |sim| {
        let cluster = Cluster::start(&sim, 3, 1).await;
        for (world, store) in cluster.nodes.values() {
            let store = store.clone();
            drop(world.spawn(async move { store.run_maintenance().await }));
        }
        let pending = || (1..=3).filter(|it| cluster.store(*it).stats().is_scan_pending).count();
        sim.sleep(Duration::from_secs(5)).await;
        assert_eq!(pending(), 0);
        (1..=3).for_each(|node| cluster.store(node).0.request_scan());
        sim.sleep(Duration::from_secs(10)).await;
        assert_eq!(pending(), 3, "no operator waits for the result");
        for n in 0..10 {
            cluster.put(1 + n % 3, n, 5_000).await;
            cluster.on(1, |store| async move { store.node_summaries().await }).await;
            sim.sleep(Duration::from_millis(500)).await;
        }
        assert_eq!(pending(), 0);
    });
}

#[test]
fn a_shard_that_is_removed_during_a_scrub_is_not_damage() {
    let mut overlaps = 0;
    for seed in 0..40 {
        overlaps += simulate(seed, async |sim| {
            let cluster = Cluster::start(&sim, 3, 1).await;
            let key = cluster.put(1, 1, 3_000).await;
            sim.sleep(Duration::from_secs(1)).await;
            let node = (1..=3).find(|node| !cluster.store(*node).0.sources(&key).is_empty());
            let scrub_and_purge = |store: Store| async move {
                let (_, shard) = store.0.sources(&key)[0];
                let (report, purged) = tokio::join!(store.scrub_all(), store.purge(vec![key]));
                purged.expect("done");
                let read = store.0.drives[0].read(shard.shard_id, |_| None);
                assert!(matches!(read, Err(crate::drive::ReadError::Removed)), "{read:?}");
                report
            };
            let report = cluster.on(node.expect("a holder"), scrub_and_purge).await;
            assert_eq!((report.unreadable_shards, report.lost_chunks), (0, 0), "seed {seed}");
            u64::from(report.read_bytes == 0)
        });
    }
    assert!(overlaps > 0, "the purge never came before the read");
}
