//! Repair when nodes leave, join, return empty or are drained.

use std::collections::BTreeSet;
use std::path::Path;

use chunkstore_core::placement::rank;
use node_base::{Duration, NodeId, Profile};
use simulator_world::DiskFaults;

use super::{Cluster, noise};
use crate::ChunkKey;
use crate::drive::index::Marker;
use crate::tests::simulate;

async fn fill(cluster: &Cluster, nodes: u64) -> Vec<(u64, usize, ChunkKey)> {
    let mut keys = Vec::new();
    for n in 0..16 {
        let len = [500, 70_000, 150_000, 300_000][n as usize % 4];
        keys.push((n, len, cluster.put(1 + n % nodes, n, len).await));
    }
    // Lets the shards arrive that the acknowledgement did not wait for.
    cluster.sim.sleep(Duration::from_secs(1)).await;
    keys
}

async fn assert_fully_redundant(
    cluster: &Cluster,
    keys: &[(u64, usize, ChunkKey)],
    profile: Profile,
) {
    for (n, len, key) in keys {
        let copies = usize::from(profile.parity) + 1;
        cluster.assert_placed(*key, if *len < 65_536 { copies } else { profile.shards() }).await;
        for node in cluster.nodes.keys() {
            assert_eq!(cluster.get(node.0, *key).await.expect("readable"), noise(*n, *len));
        }
    }
    // No drive holds any other shard.
    let stored: u64 = cluster
        .nodes
        .values()
        .flat_map(|(_, store)| store.stats().drives)
        .map(|drive| drive.shards)
        .sum();
    let mut wanted = 0;
    for (.., key) in keys {
        wanted += cluster.locations(*key).await.len() as u64;
    }
    assert_eq!(stored, wanted);
}

#[test]
fn repair_restores_full_redundancy_after_a_node_is_removed() {
    for seed in 0..4 {
        simulate(seed, async |sim| {
            let mut cluster = Cluster::start(&sim, 4, 1).await;
            cluster.layout.profile = Some(Profile { data: 2, parity: 1 });
            cluster.commit_layout(|_| {});
            let keys = fill(&cluster, 4).await;
            cluster.stop(NodeId(2));
            for node in [1, 3, 4] {
                assert_eq!(cluster.repair_scan(node).await.repaired_chunks, 0, "it is only down");
            }
            cluster.commit_layout(|_| {});
            cluster.repair_all().await;
            assert_fully_redundant(&cluster, &keys, Profile { data: 2, parity: 1 }).await;
            // The node returns with its old shards.
            cluster.open(NodeId(2)).await;
            cluster.commit_layout(|_| {});
            cluster.repair_all().await;
            assert_fully_redundant(&cluster, &keys, Profile { data: 2, parity: 1 }).await;
        });
    }
}

#[test]
fn repair_does_not_wait_for_an_unresponsive_node_on_every_chunk() {
    simulate(13, async |sim| {
        let mut cluster = Cluster::start(&sim, 4, 1).await;
        cluster.layout.profile = Some(Profile { data: 2, parity: 1 });
        cluster.commit_layout(|_| {});
        for n in 0..96 {
            cluster.put(1 + n % 4, n, 100_000).await;
        }
        sim.sleep(Duration::from_secs(1)).await;
        // Calls to a paused node time out instead of being refused.
        sim.pause(NodeId(2));
        cluster.commit_layout(|layout| layout.drives.retain(|drive| drive.node != NodeId(2)));
        let (begun, mut repaired) = (sim.elapsed(), 0);
        for node in [1, 3, 4] {
            repaired += cluster.repair_scan(node).await.repaired_chunks;
        }
        assert!(repaired > 48, "it had a shard of most: {repaired}");
        let took = sim.elapsed() - begun;
        assert!(took < Duration::from_secs(90), "{took:?}");
        sim.resume(NodeId(2));
    });
}

#[test]
fn a_node_that_lost_its_drives_and_comes_back_empty_is_filled_again() {
    for (nodes, profile) in [(3, (2, 1)), (5, (3, 2))] {
        simulate(nodes, async |sim| {
            let mut cluster = Cluster::start(&sim, nodes, 1).await;
            let keys = fill(&cluster, nodes).await;
            cluster.stop(NodeId(1));
            sim.lose(NodeId(1), Path::new("/drive-0")).expect("a path");
            cluster.open(NodeId(1)).await;
            cluster.commit_layout(|_| {});
            for (n, len, key) in &keys {
                assert_eq!(cluster.get(1, *key).await.expect("the others"), noise(*n, *len));
            }
            cluster.repair_all().await;
            let profile = Profile { data: profile.0, parity: profile.1 };
            assert_fully_redundant(&cluster, &keys, profile).await;
            assert!(cluster.store(1).stats().drives[0].shards > 0);
        });
    }
}

#[test]
fn a_drained_node_is_emptied_and_a_joined_one_gets_its_share() {
    simulate(7, async |sim| {
        let mut cluster = Cluster::start(&sim, 3, 1).await;
        let profile = Profile { data: 2, parity: 1 };
        cluster.layout.profile = Some(profile);
        cluster.commit_layout(|_| {});
        let keys = fill(&cluster, 3).await;
        cluster.open(NodeId(4)).await;
        cluster.commit_layout(|_| {});
        cluster.repair_all().await;
        assert_fully_redundant(&cluster, &keys, profile).await;
        let share = cluster.store(4).stats().drives[0].shards;
        assert!(share > 4, "{share}");

        let drain = |node: u64| {
            move |layout: &mut node_base::DriveLayout| {
                let drives = layout.drives.iter_mut().filter(|drive| drive.node == NodeId(node));
                drives.for_each(|drive| drive.weight = 0);
            }
        };
        cluster.commit_layout(drain(2));
        cluster.repair_all().await;
        assert_eq!(cluster.store(2).stats().drives[0].shards, 0, "it can be taken away");
        assert_fully_redundant(&cluster, &keys, profile).await;
        cluster.stop(NodeId(2));
        cluster.commit_layout(|_| {});
        // With fewer nodes than shards, a node holds two shards of a chunk.
        cluster.commit_layout(drain(1));
        cluster.repair_all().await;
        assert_eq!(cluster.store(1).stats().drives[0].shards, 0);
        for (n, len, key) in &keys {
            let locations = cluster.locations(*key).await;
            let indexes: BTreeSet<u8> = locations.iter().map(|(index, _)| *index).collect();
            assert_eq!(locations.len(), if *len < 65_536 { 2 } else { 4 }, "enough on either node");
            assert_eq!(indexes.len(), if *len < 65_536 { 2 } else { 3 });
            assert_eq!(cluster.get(3, *key).await.expect("readable"), noise(*n, *len));
        }
    });
}

#[test]
fn a_chunk_in_the_trash_of_any_node_is_not_repaired() {
    simulate(8, async |sim| {
        let mut cluster = Cluster::start(&sim, 3, 1).await;
        let key = cluster.put(1, 1, 100_000).await;
        let at = node_base::Timestamp::from_millis(5);
        let trash = |store: crate::Store| async move { store.delete(vec![key], at).await };
        cluster.on(1, trash).await.expect("done");
        cluster.on(2, trash).await.expect("done");
        cluster.on(2, |store| async move { store.purge(vec![key]).await }).await.expect("done");
        for node in 1..=3 {
            cluster.repair_scan(node).await;
        }
        assert_eq!(cluster.locations(key).await.len(), 2);
        assert_eq!(cluster.store(1).take_partly_trashed(), []);
        assert_eq!(cluster.store(3).take_partly_trashed(), [key]);
        cluster.on(3, trash).await.expect("done");
        for node in [1, 3] {
            let due = cluster.on(node, |store| async move { store.trashed_by(at, 10).await }).await;
            assert_eq!(due, [key], "each node empties its own");
        }
        cluster.commit_layout(|_| {});
    });
}

#[test]
fn orphans_are_trashed_on_all_nodes_and_not_rebalanced() {
    simulate(8, async |sim| {
        let mut cluster = Cluster::start(&sim, 3, 1).await;
        let key = cluster.put(1, 1, 100_000).await;
        let at = node_base::Timestamp::from_millis(5);
        let delete =
            |store: crate::Store| async move { store.delete_orphaned(vec![key], at).await };
        cluster.on(1, delete).await.expect("done");
        for node in 1..=3 {
            let due = cluster.on(node, |store| async move { store.trashed_by(at, 10).await }).await;
            assert_eq!(due, [key], "node {node}");
        }
        cluster.commit_layout(|layout| {
            layout.drives.iter_mut().take(1).for_each(|drive| drive.weight = 0)
        });
        let shards = cluster.locations(key).await;
        for node in 1..=3 {
            cluster.repair_scan(node).await;
            assert_eq!(cluster.store(node).stats().misplaced_shards, 0);
        }
        assert_eq!(cluster.locations(key).await, shards, "trashed shards do not move");
        cluster.on(1, |store| async move { store.restore(vec![key]).await }).await.expect("done");
        cluster.on(2, |store| async move { store.restore(vec![key]).await }).await.expect("done");
        cluster.on(3, |store| async move { store.restore(vec![key]).await }).await.expect("done");
        cluster.repair_scan(1).await;
        assert_eq!(cluster.store(1).stats().drives[0].shards, 0, "a restored shard moves");
    });
}

/// Gives two nodes the same shard, and each a layout that places it on the other.
async fn set_conflicting_layouts(cluster: &mut Cluster) -> ChunkKey {
    let on_only = |layout: &mut node_base::DriveLayout, node: u64| {
        let others = layout.drives.iter_mut().filter(|drive| drive.node != NodeId(node));
        others.for_each(|drive| drive.weight = 0);
        layout.profile = Some(Profile { data: 1, parity: 0 });
    };
    cluster.commit_layout(|layout| on_only(layout, 1));
    let key = cluster.put(1, 1, 3_000).await;
    let shards = cluster.store(1).0.read_local_up_to(&key, &[], 1, true, &[]).shards;
    let (drive, store) = (cluster.store(2).0.drives[0].id, cluster.store(2));
    let kept =
        cluster.on(2, |_| async move { store.0.store_shards(vec![drive], shards, true).await });
    assert_eq!(kept.await, [crate::peer::PutStatus::Durable]);
    for (node, target) in [(1, 2), (2, 1)] {
        let mut layout = cluster.layout.clone();
        layout.epoch.0 += 1;
        layout.drives.iter_mut().for_each(|drive| drive.weight = 1);
        on_only(&mut layout, target);
        cluster.store(node).push_layout(layout);
    }
    key
}

#[test]
fn two_nodes_with_conflicting_layouts_do_not_both_drop_a_shard() {
    for seed in 0..20 {
        simulate(seed, async |sim| {
            let mut cluster = Cluster::start(&sim, 2, 1).await;
            let key = set_conflicting_layouts(&mut cluster).await;
            for _ in 0..3 {
                tokio::join!(cluster.repair_scan(1), cluster.repair_scan(2));
                assert!(!cluster.locations(key).await.is_empty(), "seed {seed}");
            }
        });
    }
}

#[test]
fn a_node_does_not_confirm_a_corrupt_shard() {
    simulate(1, async |sim| {
        let mut cluster = Cluster::start(&sim, 2, 1).await;
        let key = set_conflicting_layouts(&mut cluster).await;
        assert!(sim.rot(NodeId(2), Path::new("/drive-0/packs/00000000.pack"), 1_000, 1));
        cluster.repair_scan(1).await;
        assert_eq!(cluster.get(1, key).await.expect("stored"), noise(1, 3_000));
        assert_eq!(cluster.store(1).stats().drives[0].shards, 1);
    });
}

#[test]
fn a_shard_is_dropped_only_for_one_that_survives_a_power_loss() {
    for seed in 0..10 {
        let options = simulator_world::Options {
            blocking_max: Duration::ZERO,
            ..simulator_world::Options::default()
        };
        simulator_world::Simulation::new(seed, options).run(async |sim| {
            let mut cluster = Cluster::start(&sim, 2, 1).await;
            let key = set_conflicting_layouts(&mut cluster).await;
            // Rewrites the shard without syncing it.
            let shards = cluster.store(2).0.read_local_up_to(&key, &[], 1, true, &[]).shards;
            let store = cluster.store(2);
            cluster
                .on(2, |_| async move {
                    let drive = &store.0.drives[0];
                    store.0.purge_local(vec![key]).await.expect("done");
                    let (header, body) = shards[0].clone();
                    drop(drive.append(&[crate::drive::shard_record(header, body)], false));
                })
                .await;
            cluster.repair_scan(1).await;
            assert_eq!(cluster.store(1).stats().drives[0].shards, 0, "dropped");
            cluster.stop(NodeId(2));
            cluster.open(NodeId(2)).await;
            assert_eq!(cluster.get(2, key).await.expect("stored"), noise(1, 3_000), "seed {seed}");
        });
    }
}

#[test]
fn peers_rebuild_a_shard_whose_header_is_found_corrupt() {
    simulate(11, async |sim| {
        let cluster = Cluster::start(&sim, 3, 1).await;
        let key = cluster.put(1, 1, 100_000).await;
        for (world, store) in cluster.nodes.values() {
            let store = store.clone();
            drop(world.spawn(async move { store.run_maintenance().await }));
        }
        sim.sleep(Duration::from_secs(600)).await;
        assert!(sim.rot(NodeId(2), Path::new("/drive-0/packs/00000000.pack"), 20, 1));
        let listed = cluster.on(2, |store| async move { store.list(None, 10).await }).await;
        assert_eq!(listed.expect("listed").items, []);
        sim.sleep(Duration::from_secs(300)).await;
        cluster.assert_placed(key, 3).await;
    });
}

/// Moving the spare's copy to the drive that corrupts data would lose the chunk.
#[test]
fn a_spare_keeps_its_copy_while_one_target_is_down_and_the_other_corrupts_data() {
    simulate(12, async |sim| {
        let mut cluster = Cluster::start(&sim, 3, 1).await;
        let hash = node_base::sha256(&noise(1, 3_000));
        let targets =
            chunkstore_core::placement::rank(&cluster.layout, crate::tests::tenant(), hash, 3);
        let node_of = |drive| {
            let of = cluster.layout.drives.iter().find(|known| known.id == drive);
            of.expect("a drive of the layout").node.0
        };
        let [faulty, down, spare] = [0, 1, 2].map(|rank| node_of(targets[rank]));
        cluster.stop(NodeId(down));
        let key = cluster.put(spare, 1, 3_000).await;
        assert_eq!(cluster.locations(key).await.len(), 2);
        for byte in [1_000, 4_000, 7_000] {
            let pack = Path::new("/drive-0/packs/00000000.pack");
            assert!(sim.rot(NodeId(faulty), pack, byte, 1), "a rebuilt copy: {byte}");
            cluster.on(faulty, |store| async move { store.scrub_all().await }).await;
            for node in [faulty, spare, faulty, spare] {
                cluster.repair_scan(node).await;
            }
            assert_eq!(cluster.get(spare, key).await.expect("stored"), noise(1, 3_000));
            assert_eq!(cluster.locations(key).await.len(), 2, "both are intact again");
        }
        cluster.open(NodeId(down)).await;
        cluster.repair_all().await;
        cluster.assert_placed(key, 2).await;
    });
}

#[test]
fn a_shard_marked_corrupt_is_rebuilt_after_a_restart() {
    simulate(14, async |sim| {
        let mut cluster = Cluster::start(&sim, 3, 1).await;
        let key = cluster.put(1, 1, 100_000).await;
        sim.sleep(Duration::from_secs(1)).await;
        // So that the next start trusts the hints.
        cluster.on(2, |store| async move { store.close().await }).await;
        assert!(sim.rot(NodeId(2), Path::new("/drive-0/packs/00000000.pack"), 20_000, 1));
        // One shard is corrupt and another unreachable, so repair must wait.
        cluster.stop(NodeId(3));
        cluster.on(2, |store| async move { store.scrub_all().await }).await;
        cluster.stop(NodeId(2));
        cluster.open(NodeId(2)).await;
        cluster.open(NodeId(3)).await;
        cluster.repair_all().await;
        cluster.assert_placed(key, 3).await;
    });
}

#[test]
fn repair_does_not_keep_rebuilding_shards_for_a_full_target() {
    simulate(15, async |sim| {
        let mut cluster = Cluster::start(&sim, 3, 1).await;
        for n in 0..20 {
            cluster.put(1, n, 100_000).await;
        }
        sim.sleep(Duration::from_secs(1)).await;
        cluster.stop(NodeId(2));
        sim.lose(NodeId(2), Path::new("/drive-0")).expect("a path");
        cluster.open(NodeId(2)).await;
        cluster.commit_layout(|_| {});
        let full = DiskFaults { capacity: Some(0), ..DiskFaults::default() };
        sim.set_disk_faults(NodeId(2), full);
        for node in [1, 3] {
            cluster.store(node).set_repair_rate(Some(100_000));
        }
        let scan_both = async || {
            let begun = sim.elapsed();
            let postponed = cluster.repair_scan(1).await.postponed_chunks
                + cluster.repair_scan(3).await.postponed_chunks;
            (postponed, sim.elapsed() - begun)
        };
        let (postponed, _) = scan_both().await;
        assert!(postponed >= 20, "{postponed}");
        // At the rate limit, reading them would take over 30 seconds.
        let (postponed, took) = scan_both().await;
        assert!(postponed >= 20 && took < Duration::from_secs(2), "{postponed} {took:?}");
        sim.set_disk_faults(NodeId(2), DiskFaults::default());
        sim.sleep(Duration::from_secs(60)).await;
        cluster.repair_all().await;
    });
}

#[test]
fn a_corrupt_header_is_repaired_later_if_read_repair_fails() {
    simulate(16, async |sim| {
        let cluster = Cluster::start(&sim, 3, 1).await;
        let key = cluster.put(1, 1, 100_000).await;
        for (world, store) in cluster.nodes.values() {
            let store = store.clone();
            drop(world.spawn(async move { store.run_maintenance().await }));
        }
        sim.sleep(Duration::from_secs(600)).await;
        assert!(sim.rot(NodeId(2), Path::new("/drive-0/packs/00000000.pack"), 20, 1));
        let full = DiskFaults { capacity: Some(0), ..DiskFaults::default() };
        sim.set_disk_faults(NodeId(2), full);
        cluster.get(2, key).await.expect("the others");
        sim.sleep(Duration::from_secs(1)).await;
        sim.set_disk_faults(NodeId(2), DiskFaults::default());
        sim.sleep(Duration::from_secs(300)).await;
        cluster.assert_placed(key, 3).await;
    });
}

fn reports_full_redundancy(cluster: &Cluster) -> bool {
    cluster.nodes.values().all(|(_, store)| store.stats().is_fully_redundant())
}

#[test]
fn full_redundancy_is_not_reported_until_a_returning_node_has_its_shards() {
    for seed in 0..6 {
        simulate(seed, async |sim| {
            let mut cluster = Cluster::start(&sim, 3, 1).await;
            cluster.repair_all().await;
            assert!(reports_full_redundancy(&cluster));
            let down = NodeId(1 + seed % 3);
            let writer = 1 + (seed + 1) % 3;
            cluster.stop(down);
            let mut keys = Vec::new();
            for n in 0..4 {
                keys.push(cluster.put(writer, n, 100_000).await);
            }
            if seed >= 3 {
                // A scan during the outage must not count as clean.
                cluster.repair_scan(writer).await;
            }
            cluster.open(down).await;
            for (world, store) in cluster.nodes.values() {
                let store = store.clone();
                drop(world.spawn(async move { store.run_maintenance().await }));
            }
            for second in 0.. {
                assert!(second < 1_000, "repair does not finish");
                if reports_full_redundancy(&cluster) {
                    break;
                }
                sim.sleep(Duration::from_secs(1)).await;
            }
            for key in keys {
                cluster.assert_placed(key, 3).await;
            }
        });
    }
}

/// Removes a node's shards of a chunk without triggering a repair scan.
pub(super) async fn lose_shards(cluster: &Cluster, node: u64, key: ChunkKey) {
    let store = cluster.store(node);
    let lose = |_| async move {
        let drive = &store.0.drives[0];
        let shard_ids: Vec<_> = drive.find(&key).iter().map(|stored| stored.shard_id).collect();
        let ticket = drive.append_markers(&shard_ids, Marker::Tombstone).expect("done");
        drive.commit(ticket).await.expect("durable");
    };
    cluster.on(node, lose).await;
}

#[test]
fn the_receiver_of_a_moved_shard_rebuilds_the_missing_one() {
    simulate(18, async |sim| {
        let cluster = Cluster::start(&sim, 5, 1).await;
        let key = cluster.put(1, 1, 3_000).await;
        cluster.repair_all().await;
        let targets = rank(&cluster.layout, key.tenant, key.hash, 3).into_iter();
        let node = |target| {
            cluster.layout.drives.iter().find(|drive| drive.id == target).map(|d| d.node.0)
        };
        let targets: Vec<u64> = targets.filter_map(node).collect();
        let spare = (1..=5).find(|node| !targets.contains(node)).expect("two spares");

        // The first target's shard is on a spare, and the second target's is missing.
        let shards = cluster.store(targets[0]).0.read_local_up_to(&key, &[], 1, true, &[]).shards;
        let (store, drive) = (cluster.store(spare), cluster.store(spare).0.drives[0].id);
        store.0.request_scan();
        cluster
            .on(spare, |_| async move { store.0.store_shards(vec![drive], shards, true).await })
            .await;
        lose_shards(&cluster, targets[0], key).await;
        lose_shards(&cluster, targets[1], key).await;
        // The spare scans twice before the others, and must still drop its copy in the end.
        for node in [spare; 2].into_iter().chain((1..=5).cycle().take(30)) {
            if cluster.store(node).stats().is_scan_pending {
                cluster.repair_scan(node).await;
            }
        }
        assert!(reports_full_redundancy(&cluster));
        cluster.assert_placed(key, 3).await;
    });
}

#[test]
fn a_lost_chunk_counts_as_lost_until_deleted_and_never_as_repairable() {
    simulate(19, async |sim| {
        let cluster = Cluster::start(&sim, 3, 1).await;
        let key = cluster.put(1, 1, 100_000).await;
        cluster.repair_all().await;
        for node in [1, 2] {
            lose_shards(&cluster, node, key).await;
        }
        sim.sleep(Duration::from_secs(60)).await;
        // The write no longer counts as possibly unfinished.
        let report = cluster.on(3, |store| async move { store.check_recent_writes().await }).await;
        assert_eq!(report.lost_chunks, 1);
        cluster.repair_all().await;
        let counts = |node| {
            let stats = cluster.store(node).stats();
            (stats.shards_to_repair, stats.lost_chunks, stats.is_scan_pending)
        };
        assert_eq!([1, 2, 3].map(counts), [(0, 0, false), (0, 0, false), (0, 1, false)]);

        // An uncommitted chunk is not lost. Committing it triggers a new check.
        let store = cluster.store(3);
        store.note_uncommitted(&[key]);
        assert_eq!(cluster.repair_scan(3).await.lost_chunks, 0);
        assert_eq!((counts(3), store.uncommitted()), ((0, 0, false), vec![key]));
        store.note_committed(&[key]);
        assert_eq!((counts(3), store.uncommitted()), ((0, 0, true), vec![]));
        assert_eq!(cluster.repair_scan(3).await.lost_chunks, 1);
        cluster.repair_all().await;
        assert_eq!((counts(3), store.lost(9)), ((0, 1, false), vec![key]));

        cluster.on(3, |store| async move { store.purge(vec![key]).await }).await.expect("done");
        assert_eq!(counts(3), (0, 0, false));
    });
}

#[test]
fn a_shard_for_a_full_target_is_rebuilt_on_a_spare_and_moves_later() {
    simulate(20, async |sim| {
        let cluster = Cluster::start(&sim, 8, 1).await;
        let key = cluster.put(1, 1, 100_000).await;
        cluster.repair_all().await;
        let drives = rank(&cluster.layout, key.tenant, key.hash, 8);
        let node = |at: usize| cluster.store(1).0.layout().node_of(drives[at]).expect("listed");
        lose_shards(&cluster, node(5).0, key).await;
        // The last of six targets is full, and so is the first of two spares.
        let limit = |capacity| {
            for at in [5, 6] {
                sim.set_disk_faults(node(at), DiskFaults { capacity, ..DiskFaults::default() });
            }
        };
        limit(Some(0));
        cluster.repair_scan(node(0).0).await;
        let locations = cluster.locations(key).await;
        assert_eq!(
            locations.iter().map(|(index, _)| *index).collect::<Vec<_>>(),
            [0, 1, 2, 3, 4, 5]
        );
        assert!(locations.iter().any(|(_, drive)| *drive == drives[7]), "{locations:?}");
        assert!(cluster.store(node(7).0).stats().is_scan_pending, "the spare must scan");

        for node in 1..=8 {
            cluster.repair_scan(node).await;
        }
        assert_eq!(cluster.locations(key).await, locations, "it is rebuilt only once");
        assert!(!reports_full_redundancy(&cluster));
        limit(None);
        sim.sleep(Duration::from_secs(60)).await;
        cluster.repair_all().await;
        cluster.assert_placed(key, 6).await;
    });
}
