//! Reads while nodes are down or slow, or hold corrupt shards.

use std::path::Path;

use node_base::{Duration, NodeId};
use simulator_world::DiskFaults;

use super::{Cluster, noise};
use crate::GetError;
use crate::tests::simulate;

#[test]
fn reads_survive_one_of_three_or_two_of_five_nodes_down() {
    for (nodes, gone) in [(3, vec![1]), (3, vec![2]), (5, vec![1, 2]), (5, vec![3, 5])] {
        simulate(nodes, async |sim| {
            let mut cluster = Cluster::start(&sim, nodes, 1).await;
            let mut keys = Vec::new();
            for n in 0..10 {
                let len = [300, 80_000, 400_000][n as usize % 3];
                keys.push((n, len, cluster.put(1 + n % nodes, n, len).await));
            }
            sim.sleep(Duration::from_secs(1)).await;
            for node in &gone {
                cluster.stop(NodeId(*node));
            }
            for (n, len, key) in &keys {
                for node in (1..=nodes).filter(|node| !gone.contains(node)) {
                    let plain = cluster.get(node, *key).await.expect("enough are left");
                    assert_eq!(plain, noise(*n, *len));
                }
            }
            // One failure more than the profile tolerates.
            let next = (1..=nodes).find(|node| !gone.contains(node)).expect("one is left");
            cluster.stop(NodeId(next));
            let last = (1..=nodes).rev().find(|node| !gone.contains(node)).expect("one is left");
            let result = cluster.get(last, keys[2].2).await;
            assert!(matches!(result, Err(GetError::Unresponsive { .. })), "{result:?}");
        });
    }
}

#[test]
fn reads_and_repair_survive_a_corrupt_shard_and_a_stopped_node() {
    for seed in 0..6 {
        simulate(seed, async |sim| {
            let mut cluster = Cluster::start(&sim, 5, 1).await;
            let mut keys = Vec::new();
            for n in 0..6 {
                keys.push(cluster.put(1, n, 200_000).await);
            }
            sim.sleep(Duration::from_secs(1)).await;
            // Far enough apart that some headers stay intact.
            let pack = Path::new("/drive-0/packs/00000000.pack");
            let mut at = sim.draw(0..30_000);
            while sim.rot(NodeId(2), pack, at, sim.draw(0..8) as u8) {
                at += 30_000;
            }
            cluster.stop(NodeId(4));
            for (n, key) in (0..).zip(&keys) {
                for node in [1, 2, 3, 5] {
                    let plain = cluster.get(node, *key).await.expect("three are intact");
                    assert_eq!(plain, noise(n, 200_000), "seed {seed}");
                }
            }
            cluster.on(2, |store| async move { store.scrub_all().await }).await;
            cluster.open(NodeId(4)).await;
            cluster.repair_all().await;
            for key in keys {
                cluster.assert_placed(key, 5).await;
            }
        });
    }
}

#[test]
fn a_new_node_reads_several_shards_from_one_peer() {
    for drives in [3, 6] {
        simulate(4, async |sim| {
            let mut cluster = Cluster::start(&sim, 1, drives).await;
            let key = cluster.put(1, 1, 300_000).await;
            cluster.open(NodeId(2)).await;
            cluster.commit_layout(|_| {});
            // The new layout suggests that one shard suffices, but the chunk needs several.
            assert_eq!(cluster.get(2, key).await.expect("readable"), noise(1, 300_000));
        });
    }
}

#[test]
fn a_new_node_reads_from_a_peer_with_one_corrupt_shard() {
    for drive in 0..3 {
        simulate(5, async |sim| {
            let mut cluster = Cluster::start(&sim, 1, 3).await;
            let key = cluster.put(1, 1, 300_000).await;
            let pack = format!("/drive-{drive}/packs/00000000.pack");
            assert!(sim.rot(NodeId(1), Path::new(&pack), 50_000, 3), "a byte of its shard");
            cluster.open(NodeId(2)).await;
            cluster.commit_layout(|_| {});
            let plain = cluster.get(2, key).await.expect("two of three are intact");
            assert_eq!(plain, noise(1, 300_000), "drive {drive}");
        });
    }
}

#[test]
fn a_slow_node_does_not_hold_up_reads() {
    simulate(2, async |sim| {
        let cluster = Cluster::start(&sim, 5, 1).await;
        let mut keys = Vec::new();
        for n in 0..20 {
            keys.push(cluster.put(1, n, 200_000).await);
        }
        sim.sleep(Duration::from_secs(1)).await;
        for key in &keys {
            cluster.get(1, *key).await.expect("readable");
        }
        let slow = DiskFaults { slow: Duration::from_secs(2), ..DiskFaults::default() };
        sim.set_disk_faults(NodeId(3), slow);
        for (n, key) in (0..).zip(&keys) {
            let begun = sim.elapsed();
            assert_eq!(cluster.get(1, *key).await.expect("readable"), noise(n, 200_000));
            assert!(sim.elapsed() - begun < Duration::from_millis(300), "the read is hedged");
        }
    });
}

#[test]
fn a_chunk_is_found_outside_the_newest_layout() {
    simulate(3, async |sim| {
        let mut cluster = Cluster::start(&sim, 3, 1).await;
        let mut keys = Vec::new();
        for n in 0..10 {
            keys.push(cluster.put(1, n, 100_000).await);
        }
        for node in 4..=6 {
            cluster.open(NodeId(node)).await;
        }
        // No shard has moved yet, and the new layout has none of the old drives.
        cluster.commit_layout(|layout| layout.drives.retain(|drive| drive.node.0 > 3));
        for (n, key) in (0..).zip(&keys) {
            for node in 1..=6 {
                assert_eq!(cluster.get(node, *key).await.expect("readable"), noise(n, 100_000));
            }
        }
    });
}

#[test]
fn the_shards_of_a_chunk_are_confirmed_without_waiting_for_a_node_that_hangs() {
    simulate(30, async |sim| {
        let cluster = Cluster::start(&sim, 3, 1).await;
        let (kept, gone) = (cluster.put(1, 1, 100_000).await, cluster.put(1, 2, 100_000).await);
        cluster.repair_all().await;
        for node in [2, 3] {
            super::repair::lose_shards(&cluster, node, gone).await;
        }
        let lists = async |chunks: Vec<_>| {
            cluster.on(1, |store| async move { store.lists_shards(&chunks).await }).await
        };
        assert_eq!(lists(vec![(kept, 2), (gone, 2)]).await, [true, false]);
        sim.pause(NodeId(2));
        assert_eq!(lists(vec![(kept, 2)]).await, [true]);
        assert_eq!(cluster.store(1).stats().failed_calls, 0, "no call has timed out");
    });
}
