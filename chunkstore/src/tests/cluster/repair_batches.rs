//! Re-encoding, rebuilding and moving share messages and syncs, and start without a timer.

use std::path::Path;

use node_base::{Duration, Generation, NodeId, Profile};
use simulator_world::{Options, Sim, Simulation};

use super::repair::lose_shards;
use super::{Cluster, noise, settings};
use crate::tests::tenant;
use crate::{ChunkKey, GetError, KnownChunk, NewChunk, ReencodeError, Settings, Store};

const CHUNKS: u64 = 240;
const SINGLE: Profile = Profile { data: 1, parity: 0 };

/// Every fortieth chunk is striped.
fn len_of(n: u64) -> usize {
    if n % 40 == 39 { 70_000 } else { 130 }
}

fn traced(seed: u64, scenario: impl AsyncFnOnce(Sim) + Send) {
    Simulation::new(seed, Options { trace_kept: 100_000, ..Options::default() }).run(scenario);
}

/// Returns the background requests and the syncs that `work` causes.
async fn count_calls(sim: &Sim, work: impl Future<Output = ()>) -> (usize, usize) {
    let start = sim.trace().lines().len();
    work.await;
    let lines = sim.trace().lines().split_off(start);
    let requests = lines.iter().filter(|line| line.contains("shard-background")).count();
    (requests, lines.iter().filter(|line| line.ends_with("sync")).count())
}

impl Cluster {
    async fn put_all(&self) -> Vec<ChunkKey> {
        let chunk = |n| {
            let payload = noise(n, len_of(n)).into();
            NewChunk { tenant: tenant(), generation: Generation(n), payload, expected: None }
        };
        let chunks = (0..CHUNKS).map(chunk).collect();
        let stored = self.on(1, |store| async move { store.put_many(chunks).await }).await;
        self.sim.sleep(Duration::from_secs(1)).await;
        let hashes = stored.into_iter().map(|stored| stored.expect("the write succeeds").hash);
        let key = |(n, hash)| ChunkKey { tenant: tenant(), hash, generation: Generation(n) };
        (0..).zip(hashes).map(key).collect()
    }

    async fn add_nodes(&mut self, nodes: &[u64]) {
        for node in nodes {
            self.open(NodeId(*node)).await;
        }
        self.commit_layout(|_| {});
    }

    /// Re-encodes chunks of a single node. Returns their new keys, and the failed positions.
    async fn reencode(&self, node: u64, keys: &[ChunkKey]) -> (Vec<ChunkKey>, Vec<usize>) {
        let copy = |key: &ChunkKey| {
            let size = len_of(key.generation.0) as u32;
            (KnownChunk { key: *key, profile: SINGLE, size }, Generation(key.generation.0 + CHUNKS))
        };
        let copies: Vec<_> = keys.iter().map(copy).collect();
        let new = copies.iter().map(|(it, to)| ChunkKey { generation: *to, ..it.key }).collect();
        let results = self.on(node, |store| async move { store.reencode(&copies).await }).await;
        self.sim.sleep(Duration::from_secs(1)).await;
        let failed = results.into_iter().enumerate().filter_map(|(at, result)| {
            let error = result.err()?;
            assert!(matches!(&error, ReencodeError::Get(it) if GetError::is_lost(it)), "{error:?}");
            Some(at)
        });
        (new, failed.collect())
    }

    /// Asserts that all chunks but the `lost` ones are readable and on their targets.
    async fn assert_protected(&self, keys: &[ChunkKey], lost: &[usize]) {
        for (n, key) in keys.iter().enumerate().filter(|(n, _)| !lost.contains(n)) {
            let len = len_of(n as u64);
            self.assert_placed(*key, if len < 65_536 { 2 } else { 3 }).await;
            assert_eq!(self.get(1, *key).await.expect("readable"), noise(n as u64, len));
        }
    }
}

#[test]
fn a_batch_is_re_encoded_with_one_read_one_write_and_one_sync_per_node() {
    traced(1, async |sim| {
        let mut cluster = Cluster::start(&sim, 1, 1).await;
        let (old, mut new) = (cluster.put_all().await, Vec::new());
        cluster.add_nodes(&[2, 3]).await;
        let calls = count_calls(&sim, async { new = cluster.reencode(2, &old).await.0 }).await;
        // Both peers are asked twice where the shards are, as targets and as other nodes.
        assert_eq!(calls.0, 4 + 1 + 2);
        assert!((3..=6).contains(&calls.1), "{calls:?}; a drive that starts a pack syncs twice");
        assert_eq!(cluster.store(2).stats().reencoded_chunks, CHUNKS);
        cluster.assert_protected(&new, &[]).await;
    });
}

#[test]
fn a_lost_or_corrupt_chunk_does_not_stop_the_re_encoding_of_its_batch() {
    for node in [1, 2] {
        traced(2, async |sim| {
            let mut cluster = Cluster::start(&sim, 1, 1).await;
            let old = cluster.put_all().await;
            cluster.add_nodes(&[2, 3]).await;
            lose_shards(&cluster, 1, old[7]).await;
            corrupt(&cluster, 1, old[39]);
            let (new, failed) = cluster.reencode(node, &old).await;
            assert_eq!(failed, [7, 39]);
            cluster.assert_protected(&new, &failed).await;
        });
    }
}

/// Flips a bit in the body of a node's shard.
fn corrupt(cluster: &Cluster, node: u64, key: ChunkKey) {
    let slot = cluster.store(node).0.drives[0].find(&key)[0].slot;
    let pack = format!("/drive-0/packs/{:08}.pack", slot.pack);
    let offset = slot.at() + slot.record_len() - 20;
    assert!(cluster.sim.rot(NodeId(node), Path::new(&pack), offset, 1));
}

/// Returns a cluster in which node 4 has just replaced the dead node 3.
async fn with_a_node_replaced(sim: &Sim) -> (Cluster, Vec<ChunkKey>) {
    let mut cluster = Cluster::start(sim, 3, 1).await;
    let keys = cluster.put_all().await;
    cluster.stop(NodeId(3));
    cluster.add_nodes(&[4]).await;
    (cluster, keys)
}

#[test]
fn a_dead_nodes_shards_are_rebuilt_and_the_others_moved_in_batches() {
    traced(3, async |sim| {
        let (cluster, keys) = with_a_node_replaced(&sim).await;
        let scans = async {
            let reports = [cluster.repair_scan(1).await, cluster.repair_scan(2).await];
            assert!(reports.iter().all(|it| it.repaired_chunks > CHUNKS / 4), "{reports:?}");
        };
        let (requests, syncs) = count_calls(&sim, scans).await;
        assert!(requests <= 40 && syncs <= 12, "{requests} requests, {syncs} syncs");
        cluster.repair_all().await;
        cluster.assert_protected(&keys, &[]).await;
    });
}

#[test]
fn a_lost_chunk_does_not_stop_the_repair_of_its_batch() {
    traced(4, async |sim| {
        let (cluster, keys) = with_a_node_replaced(&sim).await;
        corrupt(&cluster, 1, keys[39]);
        lose_shards(&cluster, 2, keys[79]).await;
        for node in [1, 2, 4, 1, 2, 4] {
            cluster.repair_scan(node).await;
        }
        cluster.assert_protected(&keys, &[39, 79]).await;
    });
}

#[test]
fn a_new_layout_starts_repair_and_its_confirmation_without_the_maintenance_timer() {
    traced(5, async |sim| {
        let mut cluster = Cluster::start(&sim, 3, 1).await;
        let keys = cluster.put_all().await;
        cluster.open(NodeId(4)).await;
        for (world, store) in cluster.nodes.values() {
            let store = store.clone();
            drop(world.spawn(async move { store.run_maintenance().await }));
        }
        let Settings { maintenance_interval, .. } = settings(NodeId(1));
        sim.sleep(maintenance_interval / 4).await;
        cluster.stop(NodeId(3));
        cluster.commit_layout(|_| {});
        sim.sleep(maintenance_interval / 2).await;
        let is_settled = |store: &Store| {
            store.stats().is_fully_redundant()
                && store.stats().settled == Some(cluster.layout.epoch)
        };
        assert!(cluster.nodes.values().all(|(_, store)| is_settled(store)));
        cluster.assert_protected(&keys, &[]).await;
    });
}

#[test]
fn retiring_a_layout_needs_a_new_scan_only_if_drives_leave_with_it() {
    traced(6, async |sim| {
        let mut cluster = Cluster::start(&sim, 2, 1).await;
        for needs_scan in [false, true] {
            match needs_scan {
                false => cluster.open(NodeId(3)).await,
                true => cluster.stop(NodeId(3)),
            }
            cluster.commit_layout(|_| {});
            cluster.repair_all().await;
            let store = cluster.store(1);
            store.set_layouts(vec![cluster.layout.clone()]);
            assert_eq!(store.stats().is_scan_pending, needs_scan);
        }
    });
}
