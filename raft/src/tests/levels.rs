//! Nodes of different versions.

use std::sync::Arc;

use node_base::{Duration, LEVELS, Levels, Misfit, NodeId, Release};
use raft_meta::command::ClusterCommand;
use raft_meta::table::cluster::Seat;
use raft_meta::{Command, Outcome, Refusal};
use simulator_world::Sim;

use super::cluster::{Cluster, agree, on, run};
use super::{key, open_knowing};
use crate::open::OpenError;
use crate::types::encode;

const NEXT: Levels = Levels { newest: LEVELS.newest + 1, ..LEVELS };
const MISFIT: Misfit = Misfit::TooOld { level: NEXT.newest, newest: LEVELS.newest };

/// Has a node say that it knows the next level.
async fn state(cluster: &Cluster, at: usize, node: u64) {
    state_levels(cluster, at, node, NEXT).await;
}

async fn state_levels(cluster: &Cluster, at: usize, node: u64, levels: Levels) {
    let release = Release { version: "test".to_owned(), levels };
    let state = Command::Cluster(ClusterCommand::StateRelease { release });
    agree(&cluster.nodes[at], NodeId(node), state).await;
}

/// Returns three nodes that have reached this version's newest level.
async fn current_cluster(sim: &Sim) -> Cluster {
    let cluster = Cluster::found(sim.clone()).await;
    for (at, node) in [(0, 1), (1, 2), (2, 3)] {
        state_levels(&cluster, at, node, LEVELS).await;
    }
    for at in 0..3 {
        // A read makes the node apply everything that is committed.
        cluster.rows(at).await;
    }
    cluster
}

/// Starts a node again, as a version that knows these levels.
async fn replace(cluster: &mut Cluster, at: usize, levels: Levels) -> Result<(), OpenError> {
    let node = NodeId(at as u64 + 1);
    cluster.sim.crash(node);
    let world = cluster.sim.world(node);
    let inner = world.clone();
    let raft = on(&world, async move { open_knowing(&inner, node, levels).await }).await?;
    cluster.nodes[at] = (world, Arc::new(raft));
    Ok(())
}

/// What comes of a proposal that needs the next level.
async fn propose_next(cluster: &Cluster, at: usize, count: u64) -> Vec<u8> {
    let (world, raft) = cluster.nodes[at].clone();
    on(&world, async move {
        loop {
            match raft.propose_at(NEXT.newest, key(20, count)).await {
                Ok(outcome) => return outcome.to_vec(),
                Err(_) => raft.world().sleep(Duration::from_millis(50)).await,
            }
        }
    })
    .await
}

#[test]
fn nothing_of_a_level_is_in_the_log_before_all_nodes_know_it() {
    run(1, async |sim: Sim| {
        let mut cluster = current_cluster(&sim).await;
        let early = Refusal::LevelTooLow { needed: NEXT.newest, agreed: LEVELS.newest };
        let early = encode(&Outcome::Err(early));
        for (at, node) in [(1, 2), (0, 1), (2, 3)] {
            for asked in 0..3 {
                assert_eq!(propose_next(&cluster, asked, 0).await, early, "before {node}");
            }
            replace(&mut cluster, at, NEXT).await.expect("it knows the level");
            state(&cluster, at, node).await;
        }
        assert_eq!(cluster.rows(0).await.len(), 100);
        for asked in 0..3 {
            // Reading has it apply what the others agreed on.
            assert_eq!(cluster.rows(asked).await.len(), 100 + asked);
            assert_ne!(propose_next(&cluster, asked, asked as u64).await, early);
        }
    });
}

#[test]
fn a_version_that_does_not_know_the_level_ends_with_the_reason_and_the_next_one_goes_on() {
    for missed in [0, 120] {
        run(2, async |sim: Sim| {
            let mut cluster = Cluster::found(sim.clone()).await;
            for (at, node) in [(0, 1), (1, 2)] {
                replace(&mut cluster, at, NEXT).await.expect("it knows the level");
                state(&cluster, at, node).await;
            }
            sim.crash(NodeId(3));
            state(&cluster, 0, 3).await;
            // Enough that it is sent the tables, and not the log.
            for count in 0..missed {
                while !cluster.propose(0, 21, count).await {
                    sim.sleep(Duration::from_millis(50)).await;
                }
            }
            replace(&mut cluster, 2, LEVELS).await.expect("it has not heard of the level yet");
            let (world, old) = cluster.nodes[2].clone();
            let why = on(&world, old.dead()).await.to_string();
            assert_eq!(why, format!("this node has stopped replicating: {MISFIT}"));
            drop(old);
            replace(&mut cluster, 2, NEXT).await.expect("nothing was harmed");
            assert_eq!(cluster.rows(2).await, cluster.rows(0).await);
            sim.sleep(Duration::from_secs(1)).await;
            let refused = replace(&mut cluster, 2, LEVELS).await;
            assert!(matches!(refused, Err(OpenError::Level(MISFIT))), "{refused:?}");
        });
    }
}

#[test]
fn the_last_older_node_is_removed_with_its_own_vote_and_then_the_level_rises() {
    run(3, async |sim: Sim| {
        let mut cluster = current_cluster(&sim).await;
        for (at, node) in [(0, 1), (1, 2)] {
            replace(&mut cluster, at, NEXT).await.expect("it knows the level");
            state(&cluster, at, node).await;
        }
        // Without it nothing can be agreed on any more.
        sim.crash(NodeId(2));
        let remove = ClusterCommand::SetSeat { node: NodeId(3), seat: Seat::Removed };
        agree(&cluster.nodes[0], NodeId(1), Command::Cluster(remove)).await;
        let early = Refusal::LevelTooLow { needed: NEXT.newest, agreed: LEVELS.newest };
        let early = encode(&Outcome::Err(early));
        while propose_next(&cluster, 0, 0).await == early {
            sim.sleep(Duration::from_millis(50)).await;
        }
    });
}
