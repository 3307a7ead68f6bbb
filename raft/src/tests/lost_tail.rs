//! A node whose log has lost its end elects no leader that lacks those entries.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use node_base::{Duration, NodeId};
use node_world::OpenMode;
use simulator_world::Sim;

use super::cluster::{Cluster, on, run};
use super::{RULES, key, settings};
use crate::handle::Raft;
use crate::settings::Settings;

const CLIENT: u64 = 70;
const LOG: &str = "/raft/log";

fn id(at: usize) -> NodeId {
    NodeId(at as u64 + 1)
}

async fn restart(cluster: &mut Cluster, at: usize, settings: Settings) {
    let world = cluster.sim.world(id(at));
    let inner = world.clone();
    let open =
        async move { Raft::open_with(&inner, id(at), "/raft".into(), &settings, RULES).await };
    let raft = on(&world, open).await.unwrap();
    cluster.nodes[at] = (world, Arc::new(raft));
}

/// Damages the last entry of a stopped node, and drops the record of its log's synced length, which
/// a power loss can do.
fn damage_tail(sim: &Sim, node: NodeId) {
    let (world, entry) = (sim.world(node), key(CLIENT, 0));
    let mut damaged = 0;
    for name in world.disk().list(Path::new(LOG)).unwrap().into_iter().map(|it| it.name) {
        let path: PathBuf = Path::new(LOG).join(&name);
        let file = world.disk().open(&path, OpenMode::Write).unwrap();
        let mut bytes = vec![0; file.len().unwrap() as usize];
        file.read_at(&mut bytes, 0).unwrap();
        if name == "vote" {
            file.set_len(8192).unwrap();
        } else if let Some(at) = bytes.windows(entry.len()).position(|it| it == entry) {
            file.write_at(b"damage", at as u64).unwrap();
            damaged += 1;
        }
        file.sync_data().unwrap();
    }
    assert_eq!(damaged, 1);
    sim.crash(node);
}

/// Only the leader and one follower get an entry. All lose power, the follower's copy is damaged,
/// and the leader returns after `absence`. Returns whether the entry has survived.
fn survives(seed: u64, voter_wait_ms: u64, absence: Duration) -> bool {
    run(seed, async move |sim| {
        let mut cluster = Cluster::of_three(sim.clone()).await;
        sim.sleep(Duration::from_secs(1)).await;
        let leader = cluster.leader().expect("a leader exists");
        let (damaged, behind) = ((leader + 1) % 3, (leader + 2) % 3);
        sim.crash(id(behind));
        assert!(cluster.propose(leader, CLIENT, 0).await);
        sim.crash(id(leader));
        sim.crash(id(damaged));
        damage_tail(&sim, id(damaged));
        let settings = Settings { voter_wait_ms, ..settings() };
        for at in [damaged, behind] {
            restart(&mut cluster, at, settings.clone()).await;
        }
        sim.sleep(absence).await;
        restart(&mut cluster, leader, settings).await;
        cluster.rows(behind).await.iter().any(|(row, _)| row[..] == key(CLIENT, 0)[..])
    })
}

/// P1.
#[test]
fn an_entry_that_is_damaged_on_one_node_comes_back_from_its_peer() {
    let (wait_ms, absence) = (settings().voter_wait_ms, Duration::from_secs(5));
    assert!(!survives(0, 0, absence), "without the guard, the other two elect a leader");
    for seed in 0..3 {
        assert!(survives(seed, wait_ms, absence), "seed {seed}");
    }
}

#[test]
fn a_quorum_does_not_wait_for_ever_for_a_node_that_is_gone() {
    assert!(!survives(0, 2_000, Duration::from_secs(5)), "the other two have elected a leader");
}
