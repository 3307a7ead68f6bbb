//! A simulated cluster of chunk stores, without Raft, for the multi-node tests.

mod batching;
mod durability;
mod encryption;
mod formats;
mod invalid_messages;
mod overload;
mod reading;
mod redundancy;
mod repair;
mod repair_batches;
mod writing;

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use node_base::{DriveId, DriveLayout, Epoch, Generation, NodeId};
use node_world::{Peer, World};
use simulator_world::Sim;

use super::{noise, on, tenant};
use crate::{ChunkKey, GetError, MaintenanceReport, PutError, Settings, Store};

const CLUSTER: u128 = 77;

fn settings(node: NodeId) -> Settings {
    Settings { cluster: CLUSTER, node, ..super::settings() }
}

struct Cluster {
    sim: Sim,
    drives: usize,
    nodes: BTreeMap<NodeId, (World, Store)>,
    layout: DriveLayout,
}

impl Cluster {
    async fn start(sim: &Sim, nodes: u64, drives: usize) -> Self {
        let mut cluster = Self {
            sim: sim.clone(),
            drives,
            nodes: BTreeMap::new(),
            layout: DriveLayout::default(),
        };
        for node in 1..=nodes {
            cluster.open(NodeId(node)).await;
        }
        cluster.commit_layout(|_| {});
        cluster
    }

    /// Starts or restarts a node.
    async fn open(&mut self, node: NodeId) {
        let world = self.sim.world(node);
        let (here, drives) = (world.clone(), self.drives);
        let store = on(&world, async move {
            let store = Store::open(&here, super::folders(drives), settings(node)).await;
            store.expect("the drives open")
        })
        .await;
        store.set_level(node_base::LEVELS.newest);
        self.nodes.insert(node, (world, store));
        self.broadcast_layout();
    }

    fn stop(&mut self, node: NodeId) {
        self.sim.crash(node);
        self.nodes.remove(&node);
    }

    /// Publishes a new layout with the drives of all running nodes, edited by `change`.
    fn commit_layout(&mut self, change: impl FnOnce(&mut DriveLayout)) {
        let drives = self.nodes.values().flat_map(|(_, store)| store.drives()).collect();
        let epoch = Epoch(self.layout.epoch.0 + 1);
        self.layout = DriveLayout { epoch, drives, profile: self.layout.profile };
        change(&mut self.layout);
        self.broadcast_layout();
    }

    fn broadcast_layout(&self) {
        let mut known: BTreeSet<NodeId> =
            self.layout.drives.iter().map(|drive| drive.node).collect();
        known.extend(self.nodes.keys());
        for (_, store) in self.nodes.values() {
            if self.layout.epoch > Epoch(0) {
                store.push_layout(self.layout.clone());
            }
            store.set_peers(known.iter().map(|node| self.sim.peer(*node)));
        }
    }

    fn store(&self, node: u64) -> Store {
        self.nodes[&NodeId(node)].1.clone()
    }

    /// Runs `part` as a task of the node.
    async fn on<T, F>(&self, node: u64, part: impl FnOnce(Store) -> F) -> T
    where
        T: Send + 'static,
        F: Future<Output = T> + Send + 'static,
    {
        let (world, store) = &self.nodes[&NodeId(node)];
        on(world, part(store.clone())).await
    }

    async fn try_put(&self, node: u64, n: u64, len: usize) -> Result<ChunkKey, PutError> {
        let put = |store: Store| async move {
            store.put(tenant(), Generation(n), noise(n, len), None).await
        };
        let hash = self.on(node, put).await?.hash;
        Ok(ChunkKey { tenant: tenant(), hash, generation: Generation(n) })
    }

    async fn put(&self, node: u64, n: u64, len: usize) -> ChunkKey {
        self.try_put(node, n, len).await.expect("the write succeeds")
    }

    async fn get(&self, node: u64, key: ChunkKey) -> Result<Bytes, GetError> {
        self.on(node, |store| async move { store.get(&key).await }).await
    }

    async fn repair_scan(&self, node: u64) -> MaintenanceReport {
        self.on(node, |store| async move { store.repair_scan().await }).await
    }

    /// Runs repair scans on all nodes until none finds work.
    async fn repair_all(&self) {
        for round in 0.. {
            assert!(round < 8, "repair does not converge");
            let mut repaired = 0;
            for node in self.nodes.keys() {
                let report = self.repair_scan(node.0).await;
                repaired += report.repaired_chunks + report.postponed_chunks;
            }
            let is_settled =
                |(_, store): &(World, Store)| store.stats().settled == Some(self.layout.epoch);
            if repaired == 0 && self.nodes.values().all(is_settled) {
                return;
            }
        }
    }

    /// Returns a chunk's shards on all running nodes, and asserts that none is corrupt.
    async fn locations(&self, key: ChunkKey) -> Vec<(u8, DriveId)> {
        let mut locations = Vec::new();
        for node in self.nodes.keys() {
            let health = self.on(node.0, |store| async move { store.verify(&key).await }).await;
            assert!(health.corrupt.is_empty(), "{key:?}");
            locations.extend(health.intact);
        }
        locations.sort_unstable();
        locations
    }

    /// Asserts that each shard exists once, and that exactly the target drives hold them.
    async fn assert_placed(&self, key: ChunkKey, shards: usize) {
        let locations = self.locations(key).await;
        let indexes: Vec<u8> = locations.iter().map(|(index, _)| *index).collect();
        let all: Vec<u8> = (0..shards as u8).collect();
        assert_eq!(indexes, all, "{key:?}: {locations:?}");
        let rank = chunkstore_core::placement::rank(&self.layout, key.tenant, key.hash, shards);
        let targets: BTreeSet<DriveId> = rank.into_iter().collect();
        let drives: BTreeSet<DriveId> = locations.iter().map(|(_, drive)| *drive).collect();
        assert_eq!(drives, targets, "{key:?}");
    }

    fn peer(&self, node: u64) -> Peer {
        self.sim.peer(NodeId(node))
    }
}
