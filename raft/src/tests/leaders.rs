//! Follower behaviour that would crash an openraft leader without our workarounds.

use std::path::Path;

use node_base::{Duration, NodeId};
use simulator_world::{DiskFaults, sample_cases};

use super::cluster::{Cluster, on, run};
use super::key;
use super::recover::copy_folder;

/// A partitioned node has campaigned, and lacks entries that the leader has since purged.
#[test]
fn a_leader_whose_drive_is_slow_hears_of_a_higher_vote_and_follows() {
    for seed in sample_cases(0..8, 4) {
        run(seed, async |sim| {
            let cluster = Cluster::of_three(sim.clone()).await;
            let leader = cluster.leader().expect("a leader exists");
            let isolated = (leader + 1) % 3;
            let (here, there) = (NodeId(leader as u64 + 1), NodeId(isolated as u64 + 1));
            let (world, raft) = cluster.nodes[leader].clone();
            let slow = DiskFaults { slow: Duration::from_millis(40), ..DiskFaults::default() };
            sim.set_disk_faults(here, slow);
            let fatal = raft.fatal_error();
            let writing = on(&world, async move {
                for count in 0..600 {
                    let _ = raft.propose_bytes(key(40, count)).await;
                }
            });
            let partitions = async {
                for _ in 0..20 {
                    for node in (1..=3).map(NodeId).filter(|node| *node != there) {
                        sim.partition(there, node);
                    }
                    sim.sleep(Duration::from_millis(sim.draw(400..1500))).await;
                    sim.heal();
                    sim.sleep(Duration::from_millis(sim.draw(20..300))).await;
                }
            };
            tokio::select! {
                why = fatal => panic!("seed {seed}: {why}"),
                _ = futures_util::future::join(writing, partitions) => {}
            }
            assert_eq!(cluster.rows(leader).await, cluster.rows(isolated).await, "seed {seed}");
        });
    }
}

/// As when an operator reverts a virtual machine.
#[test]
fn a_node_whose_drive_shows_an_older_state_harms_no_leader() {
    for later in [3, 120] {
        run(26, async |sim| {
            let mut cluster = Cluster::of_three(sim.clone()).await;
            let leader = cluster.leader().expect("a leader exists");
            let at = (leader + 1) % 3;
            let (there, spare, folder) = (NodeId(at as u64 + 1), NodeId(9), Path::new("/raft"));
            copy_folder(&sim.world(there), &sim.world(spare), folder);
            cluster.restart(at).await;
            for count in 0..later {
                assert!(cluster.propose(leader, 41, count).await, "the leader commits");
            }
            cluster.rows(at).await;
            sim.crash(there);
            sim.lose(there, folder).unwrap();
            copy_folder(&sim.world(spare), &sim.world(there), folder);
            cluster.restart(at).await;
            let why = cluster.nodes[at].1.fatal_error().await.to_string();
            assert!(why.contains("is an older copy"), "{later} later: {why}");
            sim.crash(there);
            for count in 0..3 {
                assert!(cluster.propose(leader, 42, count).await, "the leader survives");
            }
        });
    }
}
