//! Nodes of different versions.

use std::sync::Arc;

use node_base::{Duration, IncompatibleVersion, LEVELS, Levels, NodeId, Release};
use raft_meta::command::ClusterCommand;
use raft_meta::table::cluster::DesiredRole;
use raft_meta::{Command, Outcome, Refusal};
use simulator_world::Sim;

use super::cluster::{Cluster, commit, on, run};
use super::{key, open_with_levels};
use crate::open::OpenError;
use crate::types::encode;

const NEXT: Levels = Levels { newest: LEVELS.newest + 1, ..LEVELS };
const TOO_OLD: IncompatibleVersion =
    IncompatibleVersion::TooOld { level: NEXT.newest, newest: LEVELS.newest };

async fn report_next_level(cluster: &Cluster, at: usize, node: u64) {
    report_levels(cluster, at, node, NEXT).await;
}

pub(super) async fn report_levels(cluster: &Cluster, at: usize, node: u64, levels: Levels) {
    let release = Release { version: "test".to_owned(), levels };
    let state = Command::Cluster(ClusterCommand::ReportRelease { release });
    commit(&cluster.nodes[at], NodeId(node), state).await;
}

/// Returns three nodes that have reached this version's newest level.
pub(super) async fn current_cluster(sim: &Sim) -> Cluster {
    let cluster = Cluster::of_three(sim.clone()).await;
    for (at, node) in [(0, 1), (1, 2), (2, 3)] {
        report_levels(&cluster, at, node, LEVELS).await;
    }
    for at in 0..3 {
        // A read makes the node apply everything that is committed.
        cluster.rows(at).await;
    }
    cluster
}

/// Restarts a node as a version that supports `levels`.
async fn restart_at(cluster: &mut Cluster, at: usize, levels: Levels) -> Result<(), OpenError> {
    let node = NodeId(at as u64 + 1);
    cluster.sim.crash(node);
    let world = cluster.sim.world(node);
    let inner = world.clone();
    let raft = on(&world, async move { open_with_levels(&inner, node, levels).await }).await?;
    cluster.nodes[at] = (world, Arc::new(raft));
    Ok(())
}

/// Returns the outcome of a proposal that needs the next feature level.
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
        let early = Refusal::LevelTooLow { needed: NEXT.newest, active: LEVELS.newest };
        let early = encode(&Outcome::Err(early));
        for (at, node) in [(1, 2), (0, 1), (2, 3)] {
            for via in 0..3 {
                assert_eq!(propose_next(&cluster, via, 0).await, early, "before {node}");
            }
            restart_at(&mut cluster, at, NEXT).await.expect("a supported level");
            report_next_level(&cluster, at, node).await;
        }
        assert_eq!(cluster.rows(0).await.len(), 100);
        for via in 0..3 {
            // The read makes the node catch up.
            assert_eq!(cluster.rows(via).await.len(), 100 + via);
            assert_ne!(propose_next(&cluster, via, via as u64).await, early);
        }
    });
}

#[test]
fn an_outdated_node_stops_with_the_reason_and_resumes_after_an_upgrade() {
    for missed in [0, 120] {
        run(2, async |sim: Sim| {
            let mut cluster = Cluster::of_three(sim.clone()).await;
            for (at, node) in [(0, 1), (1, 2)] {
                restart_at(&mut cluster, at, NEXT).await.expect("a supported level");
                report_next_level(&cluster, at, node).await;
            }
            sim.crash(NodeId(3));
            report_next_level(&cluster, 0, 3).await;
            // Enough that the node needs a snapshot.
            for count in 0..missed {
                while !cluster.propose(0, 21, count).await {
                    sim.sleep(Duration::from_millis(50)).await;
                }
            }
            restart_at(&mut cluster, 2, LEVELS).await.unwrap();
            let (world, old) = cluster.nodes[2].clone();
            let why = on(&world, old.fatal_error()).await.to_string();
            assert_eq!(why, format!("this node has stopped replicating: {TOO_OLD}"));
            drop(old);
            restart_at(&mut cluster, 2, NEXT).await.expect("nothing was harmed");
            assert_eq!(cluster.rows(2).await, cluster.rows(0).await);
            sim.sleep(Duration::from_secs(1)).await;
            let refused = restart_at(&mut cluster, 2, LEVELS).await;
            assert!(matches!(refused, Err(OpenError::Level(TOO_OLD))), "{refused:?}");
        });
    }
}

#[test]
fn the_last_older_node_is_removed_with_its_own_vote_and_then_the_level_rises() {
    run(3, async |sim: Sim| {
        let mut cluster = current_cluster(&sim).await;
        for (at, node) in [(0, 1), (1, 2)] {
            restart_at(&mut cluster, at, NEXT).await.expect("a supported level");
            report_next_level(&cluster, at, node).await;
        }
        // The quorum now needs node 3.
        sim.crash(NodeId(2));
        let remove =
            ClusterCommand::SetDesiredRole { node: NodeId(3), desired_role: DesiredRole::Removed };
        commit(&cluster.nodes[0], NodeId(1), Command::Cluster(remove)).await;
        let early = Refusal::LevelTooLow { needed: NEXT.newest, active: LEVELS.newest };
        let early = encode(&Outcome::Err(early));
        while propose_next(&cluster, 0, 0).await == early {
            sim.sleep(Duration::from_millis(50)).await;
        }
    });
}
