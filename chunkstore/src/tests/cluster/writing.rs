//! Storing chunks on several nodes.

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::join_all;
use node_base::{Duration, Generation, NodeId, Profile, sha256};

use simulator_world::DiskFaults;

use super::{Cluster, noise};
use crate::tests::{simulate, tenant};
use crate::{ChunkKey, NewChunk, Payload, PutError};

#[test]
fn each_node_holds_one_shard_and_can_read_the_chunk() {
    for (nodes, profile, shards) in [(2, "1+1", 2), (3, "2+1", 3), (5, "3+2", 5)] {
        simulate(nodes, async |sim| {
            let cluster = Cluster::start(&sim, nodes, 1).await;
            assert_eq!(cluster.layout.profile().to_string(), profile);
            for (n, len) in (0..).zip([1, 5_000, 70_000, 900_000]) {
                let key = cluster.put(1 + n % nodes, n, len).await;
                // Lets the shards arrive that the acknowledgement did not wait for.
                sim.sleep(Duration::from_secs(1)).await;
                let copies = cluster.layout.profile().parity as usize + 1;
                cluster.assert_placed(key, if len < 65_536 { copies } else { shards }).await;
                for node in 1..=nodes {
                    assert_eq!(cluster.get(node, key).await.expect("readable"), noise(n, len));
                }
            }
            cluster.repair_all().await;
        });
    }
}

#[test]
fn writes_succeed_with_a_node_down_and_rebalance_when_it_returns() {
    for (seed, drives) in [(1, 1), (2, 2)] {
        simulate(seed, async |sim| {
            let mut cluster = Cluster::start(&sim, 3, drives).await;
            cluster.stop(NodeId(3));
            let mut keys = Vec::new();
            for n in 0..12 {
                keys.push(cluster.put(1 + n % 2, n, 100_000).await);
            }
            for key in &keys {
                assert_eq!(cluster.locations(*key).await.len(), 4, "two shards on each node");
            }
            let report = cluster.repair_scan(1).await;
            assert_eq!(report.repaired_chunks, 0, "the node may return");
            assert!(report.postponed_chunks > 0);
            cluster.open(NodeId(3)).await;
            cluster.repair_all().await;
            for (n, key) in (0..).zip(keys) {
                cluster.assert_placed(key, 3).await;
                assert_eq!(cluster.get(3, key).await.expect("readable"), noise(n, 100_000));
            }
            assert_eq!(cluster.store(1).stats().misplaced_shards, 0);
        });
    }
}

#[test]
fn peers_complete_the_chunk_of_a_crashed_writer() {
    simulate(7, async |sim| {
        let mut cluster = Cluster::start(&sim, 5, 1).await;
        for node in 2..=5 {
            let (world, store) = &cluster.nodes[&NodeId(node)];
            let store = store.clone();
            drop(world.spawn(async move { store.run_maintenance().await }));
        }
        sim.sleep(Duration::from_secs(600)).await;
        sim.partition(NodeId(1), NodeId(5));
        let key = cluster.put(1, 1, 300_000).await;
        cluster.stop(NodeId(1));
        sim.heal();
        assert_eq!(cluster.locations(key).await.len(), 3, "four took it, and one of them is down");
        sim.sleep(Duration::from_secs(300)).await;
        assert_eq!(cluster.locations(key).await.len(), 4);
    });
}

#[test]
fn maintenance_rebalances_soon_after_a_node_returns() {
    simulate(3, async |sim| {
        let mut cluster = Cluster::start(&sim, 3, 1).await;
        cluster.stop(NodeId(3));
        let mut keys = Vec::new();
        for n in 0..8 {
            keys.push(cluster.put(1, n, 100_000).await);
        }
        let maintain = |cluster: &Cluster, node: u64| {
            let (world, store) = &cluster.nodes[&NodeId(node)];
            let store = store.clone();
            drop(world.spawn(async move { store.run_maintenance().await }));
        };
        maintain(&cluster, 1);
        maintain(&cluster, 2);
        sim.sleep(Duration::from_secs(3600)).await;
        cluster.open(NodeId(3)).await;
        maintain(&cluster, 3);
        sim.sleep(Duration::from_secs(300)).await;
        for key in keys {
            cluster.assert_placed(key, 3).await;
        }
        let settled: Vec<_> = (1..=3).map(|node| cluster.store(node).stats().settled).collect();
        assert_eq!(settled, [Some(cluster.layout.epoch); 3]);
    });
}

#[test]
fn a_node_partitioned_from_more_than_parity_peers_acknowledges_nothing() {
    simulate(4, async |sim| {
        let cluster = Cluster::start(&sim, 5, 1).await;
        for far in [2, 3] {
            sim.partition(NodeId(1), NodeId(far));
        }
        let key = cluster.put(1, 1, 200_000).await;
        assert_eq!(cluster.get(1, key).await.expect("three are left"), noise(1, 200_000));
        sim.partition(NodeId(1), NodeId(4));
        let refused = cluster.try_put(1, 2, 200_000).await;
        assert!(matches!(refused, Err(PutError::NotDurable { .. })), "{refused:?}");
        let small = cluster.try_put(1, 3, 200).await;
        assert!(matches!(small, Err(PutError::NotDurable { .. })), "{small:?}");
        sim.heal();
        sim.sleep(Duration::from_secs(20)).await;
        cluster.put(1, 4, 200_000).await;
    });
}

#[test]
fn a_write_does_not_wait_for_one_unresponsive_node_of_five() {
    simulate(5, async |sim| {
        let cluster = Cluster::start(&sim, 5, 1).await;
        sim.pause(NodeId(5));
        let begun = sim.elapsed();
        let key = cluster.put(1, 1, 300_000).await;
        assert!(sim.elapsed() - begun < Duration::from_secs(1), "four of five are enough");
        sim.sleep(Duration::from_secs(30)).await;
        sim.resume(NodeId(5));
        sim.sleep(Duration::from_secs(30)).await;
        cluster.repair_all().await;
        cluster.assert_placed(key, 5).await;
    });
}

#[test]
fn withdrawn_chunks_are_purged_on_all_nodes() {
    simulate(6, async |sim| {
        let cluster = Cluster::start(&sim, 3, 1).await;
        let keys = [cluster.put(1, 1, 100_000).await, cluster.put(1, 2, 100).await];
        let withdrawn = cluster.on(1, |store| async move { store.withdraw(keys.to_vec()).await });
        withdrawn.await.expect("done");
        for key in keys {
            assert_eq!(cluster.locations(key).await, []);
            assert!(matches!(cluster.get(2, key).await, Err(crate::GetError::NotFound)));
        }
    });
}

#[test]
fn late_shards_of_withdrawn_chunks_are_purged() {
    simulate(6, async |sim| {
        let cluster = Cluster::start(&sim, 5, 1).await;
        let slow = DiskFaults { slow: Duration::from_secs(1), ..DiskFaults::default() };
        sim.set_disk_faults(NodeId(5), slow);
        let mut keys = Vec::new();
        for n in 0..8 {
            let key = cluster.put(1, n, 300_000).await;
            let withdraw = |store: crate::Store| async move { store.withdraw(vec![key]).await };
            cluster.on(1, withdraw).await.expect("done");
            keys.push(key);
        }
        sim.sleep(Duration::from_secs(10)).await;
        for key in keys {
            assert_eq!(cluster.locations(key).await, []);
        }
    });
}

#[test]
fn a_node_whose_own_drive_fails_goes_on_storing_on_the_others() {
    for (nodes, drives) in [(2, 1), (3, 1), (3, 2), (5, 1)] {
        simulate(nodes, async |sim| {
            let cluster = Cluster::start(&sim, nodes, drives).await;
            let write_error = Some(std::io::ErrorKind::InvalidData);
            sim.set_disk_faults(NodeId(1), DiskFaults { write_error, ..DiskFaults::default() });
            for n in 0..20 {
                let len = [300, 400_000][n as usize % 2];
                let key = cluster.put(1, n, len).await;
                assert_eq!(cluster.get(1, key).await.expect("readable"), noise(n, len));
            }
        });
    }
}

/// Runs repair scans on a node while it writes to slow peers. Returns the postponed chunks.
fn check_scans_while_writing(nodes: u64, seed: u64) -> u64 {
    simulate(seed, async |sim| {
        let cluster = Cluster::start(&sim, nodes, 1).await;
        let slow = DiskFaults { slow: Duration::from_secs(2), ..DiskFaults::default() };
        for node in 2..=nodes {
            sim.set_disk_faults(NodeId(node), slow);
        }
        let writing = join_all((0..8).map(|n| cluster.put(1, n, 200_000)));
        let scanning = async {
            let mut postponed = 0;
            for _ in 0..50 {
                let report = cluster.repair_scan(1).await;
                assert_eq!(report.lost_chunks, 0, "{nodes} nodes, seed {seed}");
                postponed += report.postponed_chunks;
                sim.sleep(Duration::from_millis(20)).await;
            }
            postponed
        };
        let (keys, postponed) = tokio::join!(writing, scanning);
        for node in 2..=nodes {
            sim.set_disk_faults(NodeId(node), DiskFaults::default());
        }
        for (n, key) in (0..).zip(keys) {
            assert_eq!(cluster.get(1, key).await.expect("readable"), noise(n, 200_000));
        }
        postponed
    })
}

#[test]
fn a_chunk_that_is_still_being_written_is_not_reported_lost() {
    // With five nodes, writes finish while the scan locates their shards.
    for nodes in [3, 5] {
        let postponed = (0..16).map(|seed| check_scans_while_writing(nodes, seed));
        let postponed: Vec<u64> = postponed.collect();
        assert!(postponed.iter().sum::<u64>() > 0, "no scan overlapped a write");
    }
}

#[test]
fn two_nodes_store_both_copies_as_soon_as_the_second_is_back() {
    simulate(8, async |sim| {
        let mut cluster = Cluster::start(&sim, 2, 1).await;
        cluster.stop(NodeId(2));
        cluster.put(1, 1, 5_000).await;
        cluster.open(NodeId(2)).await;
        let key = cluster.put(1, 2, 5_000).await;
        cluster.stop(NodeId(1));
        assert_eq!(cluster.get(2, key).await.expect("it has a copy"), noise(2, 5_000));
    });
}

/// P9: two nodes can store the write.
#[test]
fn the_first_write_after_an_outage_reaches_both_nodes() {
    simulate(9, async |sim| {
        let cluster = Cluster::start(&sim, 2, 1).await;
        // The first write of an outage makes the node a suspect, and the second probes it.
        for (first, writes) in [(10, 2), (20, 1)] {
            sim.pause(NodeId(2));
            for n in 0..writes {
                cluster.put(1, first + n, 5_000).await;
            }
            sim.resume(NodeId(2));
            let key = cluster.put(1, first + writes, 5_000).await;
            let there = cluster.on(2, |store| async move { store.verify(&key).await }).await;
            assert_eq!(there.intact.len(), 1);
            sim.sleep(Duration::from_secs(30)).await;
        }
    });
}

/// Returns a zstd frame of content that ends in zeros: two raw blocks that meet at `split`, and one
/// that repeats a zero. Every `split` gives other bytes of the same length.
fn frame_of(plain: &[u8], split: usize) -> Bytes {
    let block = |len: usize, kind: usize| ((len << 3) | kind).to_le_bytes()[..3].to_vec();
    let half = plain.len() / 2;
    let mut frame = vec![0x28, 0xB5, 0x2F, 0xFD, 0xA0];
    frame.extend((plain.len() as u32).to_le_bytes());
    for raw in [&plain[..split], &plain[split..half]] {
        frame.extend(block(raw.len(), 0));
        frame.extend(raw);
    }
    Bytes::from([frame, block(half, 0b011), vec![0]].concat())
}

#[test]
fn two_frames_of_one_chunk_stay_apart_through_repair_and_can_be_reencoded() {
    simulate(1, async |sim| {
        let mut cluster = Cluster::start(&sim, 4, 1).await;
        cluster.commit_layout(|layout| layout.profile = Some(Profile { data: 2, parity: 1 }));
        let mut plain = noise(1, 80_000).to_vec();
        plain.resize(160_000, 0);
        let hash = sha256(&plain);
        let key = move |n| ChunkKey { tenant: tenant(), hash, generation: Generation(n) };
        let frames = [(1, frame_of(&plain, 10)), (2, frame_of(&plain, 70_000))];
        let puts = frames.clone().map(|(n, frame)| {
            let (payload, generation) = (Payload::zstd(frame).expect("a frame"), Generation(n));
            let chunk = NewChunk { tenant: tenant(), generation, payload, expected: Some(hash) };
            cluster.on(n, |store| async move { store.put_many(vec![chunk]).await })
        });
        assert!(join_all(puts).await.iter().flatten().all(Result::is_ok));

        cluster.stop(cluster.store(1).primary_node(tenant(), hash).expect("a layout"));
        cluster.commit_layout(|_| {});
        cluster.repair_all().await;
        let nodes: Vec<u64> = cluster.nodes.keys().map(|node| node.0).collect();
        for (n, frame) in frames {
            cluster.assert_placed(key(n), 3).await;
            for node in &nodes {
                let read = cluster
                    .on(*node, |store| async move { store.get_verified(vec![key(n)]).await });
                let read = read.await.remove(0).expect("intact");
                assert!(read.plain == plain && read.zstd.as_ref() == Some(&frame));
            }
        }
        let copy = cluster.on(nodes[0], |store| async move {
            let known = crate::KnownChunk { key: key(1), profile: store.profile(), size: 160_000 };
            store.reencode(&[(known, Generation(3))]).await.remove(0)
        });
        copy.await.expect("re-encoded");
        assert!(cluster.get(nodes[1], key(3)).await.expect("intact") == plain);
    });
}

#[test]
fn background_work_gives_way_to_a_large_transfer_of_another_node() {
    simulate(1, async |sim| {
        let cluster = Cluster::start(&sim, 2, 1).await;
        for (len, expected) in [(1_000, false), (300_000, true)] {
            cluster.put(1, len as u64, len).await;
            let world = cluster.nodes[&NodeId(2)].0.clone();
            let waits = cluster.on(2, |store| async move {
                store.transfers().give_way(&world).now_or_never().is_none()
            });
            assert_eq!(waits.await, expected, "{len} bytes");
        }
    });
}
