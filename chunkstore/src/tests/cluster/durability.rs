//! Random operations and faults. No acknowledged chunk is lost while at most `parity` nodes fail.

use std::collections::{BTreeMap, BTreeSet};

use node_base::{DriveLayout, Duration, Generation, NodeId};
use simulator_world::{NetFaults, Sim, sample_cases};

use super::{Cluster, noise};
use crate::ChunkKey;
use crate::tests::simulate;

struct Scenario {
    sim: Sim,
    cluster: Cluster,
    acknowledged: BTreeMap<ChunkKey, (u64, usize)>,
    next: u64,
    /// Nodes that are down or partitioned.
    broken: BTreeSet<NodeId>,
    nodes: u64,
}

impl Scenario {
    fn draw(&self, most: u64) -> u64 {
        self.sim.draw(0..most)
    }

    fn healthy_node(&self) -> u64 {
        let healthy: Vec<u64> =
            (1..=self.nodes).filter(|node| !self.broken.contains(&NodeId(*node))).collect();
        healthy[self.draw(healthy.len() as u64) as usize]
    }

    async fn step(&mut self) {
        match self.draw(13) {
            0..4 => self.put().await,
            4..6 => self.read().await,
            6 => self.break_one(),
            7 => self.heal_all().await,
            8 => drop(self.cluster.repair_scan(self.healthy_node()).await),
            9 => self.spawn_scans(),
            10 => self.crash_all().await,
            11 => self.sim.sleep(Duration::from_millis(self.draw(40))).await,
            _ => self.change_layout(),
        }
    }

    /// Starts repair scans that overlap with the next steps.
    fn spawn_scans(&self) {
        for (world, store) in self.cluster.nodes.values() {
            let store = store.clone();
            drop(world.spawn(async move { store.repair_scan().await }));
        }
    }

    /// Crashes and restarts all nodes at once, possibly during a write.
    async fn crash_all(&mut self) {
        if self.draw(2) == 0 {
            let store = self.cluster.store(self.healthy_node());
            let n = self.next;
            self.next += 1;
            let world = &self.cluster.nodes[&NodeId(self.healthy_node())].0;
            drop(world.spawn(async move {
                store.put(super::tenant(), Generation(n), noise(n, 150_000), None).await
            }));
            self.sim.sleep(Duration::from_millis(self.draw(12))).await;
        }
        let up: Vec<NodeId> = self.cluster.nodes.keys().copied().collect();
        up.iter().for_each(|node| self.cluster.stop(*node));
        for node in up {
            self.cluster.open(node).await;
        }
        // The first nodes to start suspect the later ones until they have probed them.
        self.sim.sleep(Duration::from_secs(20)).await;
    }

    async fn put(&mut self) {
        let (n, len) = (self.next, 1 + self.draw([400, 70_000, 200_000][self.next as usize % 3]));
        self.next += 1;
        let put = self.cluster.try_put(self.healthy_node(), n, len as usize).await;
        // A write may fail. Only acknowledged ones must survive.
        if let Ok(key) = put {
            self.acknowledged.insert(key, (n, len as usize));
        }
    }

    async fn read(&mut self) {
        let keys: Vec<ChunkKey> = self.acknowledged.keys().copied().collect();
        if keys.is_empty() {
            return;
        }
        let key = keys[self.draw(keys.len() as u64) as usize];
        let (n, len) = self.acknowledged[&key];
        let found = self.cluster.get(self.healthy_node(), key).await;
        assert_eq!(found.expect("the failures are tolerated"), noise(n, len));
    }

    /// Fails one more node, unless that would exceed the tolerance.
    fn break_one(&mut self) {
        let parity = u64::from(self.cluster.layout.profile().parity);
        if self.broken.len() as u64 >= parity {
            return;
        }
        let node = NodeId(self.healthy_node());
        self.broken.insert(node);
        match self.draw(3) {
            0 => self.cluster.stop(node),
            // The node crashes during one of its next disk writes.
            1 => self.sim.crash_instead_of_change(node, self.draw(30)),
            _ => {
                for other in (1..=self.nodes).map(NodeId).filter(|other| *other != node) {
                    self.sim.partition(node, other);
                }
            }
        }
    }

    /// Ends all faults, and repairs until every shard is on its target.
    async fn heal_all(&mut self) {
        self.sim.heal();
        for node in std::mem::take(&mut self.broken) {
            self.cluster.stop(node);
            self.cluster.open(node).await;
        }
        self.cluster.broadcast_layout();
        // Lets running calls end and suspects be probed.
        self.sim.sleep(Duration::from_secs(60)).await;
        self.cluster.repair_all().await;
        for key in self.acknowledged.keys() {
            let locations = self.cluster.locations(*key).await;
            let indexes: BTreeSet<u8> = locations.iter().map(|(index, _)| *index).collect();
            assert_eq!(indexes.len(), locations.len(), "no duplicates");
        }
    }

    /// Changes the weight of one node's drives.
    fn change_layout(&mut self) {
        if !self.broken.is_empty() {
            return;
        }
        let (node, weight) = (NodeId(1 + self.draw(self.nodes)), 1 + self.draw(2000) as u32);
        self.cluster.commit_layout(|layout: &mut DriveLayout| {
            let drives = layout.drives.iter_mut().filter(|drive| drive.node == node);
            drives.for_each(|drive| drive.weight = weight);
        });
    }
}

#[test]
fn acknowledged_chunks_survive_all_tolerated_failures() {
    for seed in sample_cases(0..32, 3) {
        simulate(seed, async |sim| {
            let nodes = [2, 3, 4, 5][sim.draw(0..4) as usize];
            let cluster = Cluster::start(&sim, nodes, 1 + sim.draw(0..2) as usize).await;
            sim.set_net_faults(NetFaults { duplicate: 0.05, ..NetFaults::default() });
            let (acknowledged, broken) = (BTreeMap::new(), BTreeSet::new());
            let mut scenario = Scenario { sim, cluster, acknowledged, next: 0, broken, nodes };
            for _ in 0..60 {
                scenario.step().await;
            }
            scenario.heal_all().await;
            for (key, (n, len)) in &scenario.acknowledged {
                let found = scenario.cluster.get(1, *key).await;
                assert_eq!(found.expect("stored"), noise(*n, *len), "seed {seed}");
            }
            assert!(!scenario.acknowledged.is_empty());
        });
    }
}
