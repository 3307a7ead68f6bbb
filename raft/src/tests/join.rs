//! Joining, removal and membership changes.

use std::path::PathBuf;
use std::sync::Arc;

use node_base::{Duration, NodeId};
use node_world::World;
use raft_meta::command::ClusterCommand;
use raft_meta::outcome::JoinRefusal;
use raft_meta::table::cluster::{DesiredRole, Nodes};
use raft_meta::{Command, table};
use simulator_world::{NetFaults, Options, Sim, Simulation};

use super::cluster::{Cluster, commit, on, open_in, run};
use super::key;
use crate::handle::{Raft, Status};
use crate::join::{JoinError, JoinRequest, identity, join};
use crate::read::Consistency;

async fn try_join(world: &World, request: JoinRequest) -> Result<NodeId, JoinError> {
    let inner = world.clone();
    let task = async move { join(&inner, PathBuf::from("/raft"), &request).await };
    Ok(on(world, task).await?.node)
}

async fn node_ids(at: &(World, Arc<Raft>)) -> Vec<u64> {
    let raft = Arc::clone(&at.1);
    on(&at.0, async move {
        loop {
            let nodes = |tables: &dyn raft_meta::Reader| table::all::<Nodes>(tables, &());
            if let Ok(rows) = raft.query(Consistency::Linearizable, nodes).await {
                return rows.into_iter().map(|((id,), _)| id).collect();
            }
        }
    })
    .await
}

async fn set_role(at: &(World, Arc<Raft>), by: u64, node: u64, desired_role: DesiredRole) {
    let command = ClusterCommand::SetDesiredRole { node: NodeId(node), desired_role };
    commit(at, NodeId(by), Command::Cluster(command)).await;
}

#[test]
fn a_join_is_idempotent_and_a_used_token_is_rejected() {
    run(1, async |sim: Sim| {
        let cluster = Cluster::of_one(sim.clone()).await;
        cluster.add_join_token(1).await;
        let world = sim.world(NodeId(2));
        let request = cluster.request(NodeId(2));
        assert_eq!(try_join(&world, request.clone()).await.unwrap(), NodeId(2));
        assert_eq!(try_join(&world, request.clone()).await.unwrap(), NodeId(2));
        let other = sim.world(NodeId(3));
        let refused = try_join(&other, cluster.request(NodeId(3))).await;
        assert!(matches!(refused, Err(JoinError::Refused(JoinRefusal::UnknownToken))));
        let forged = JoinRequest { token: "guessed".to_owned(), ..request };
        let refused = try_join(&other, forged).await;
        assert!(matches!(refused, Err(JoinError::Refused(JoinRefusal::UnknownToken))));
        assert_eq!(node_ids(&cluster.nodes[0]).await, [1, 2]);
    });
}

#[test]
fn an_expired_token_is_rejected() {
    Simulation::new(2, Options::default()).run(async |sim: Sim| {
        let cluster = Cluster::of_one(sim.clone()).await;
        cluster.add_join_token_for(60, 1).await;
        sim.sleep(Duration::from_secs(61)).await;
        let world = sim.world(NodeId(2));
        let refused = try_join(&world, cluster.request(NodeId(2))).await;
        assert!(matches!(refused, Err(JoinError::Refused(JoinRefusal::ExpiredToken))));
    });
}

#[test]
fn node_ids_ascend_and_are_never_reused() {
    run(3, async |sim: Sim| {
        let mut cluster = Cluster::of_one(sim.clone()).await;
        cluster.nodes.push(cluster.join(NodeId(7)).await.unwrap());
        cluster.add_join_token(3).await;
        let world = sim.world(NodeId(20));
        let request = JoinRequest { requested_id: Some(NodeId(7)), ..cluster.request(NodeId(7)) };
        let refused = try_join(&world, request.clone()).await;
        assert!(matches!(refused, Err(JoinError::Refused(JoinRefusal::NumberTaken(NodeId(7))))));
        set_role(&cluster.nodes[0], 1, 7, DesiredRole::Removed).await;
        let refused = try_join(&world, request.clone()).await;
        assert!(matches!(refused, Err(JoinError::Refused(JoinRefusal::NumberTaken(NodeId(7))))));
        let request = JoinRequest { requested_id: None, ..request };
        assert_eq!(try_join(&world, request).await.unwrap(), NodeId(8));
    });
}

#[test]
fn an_address_that_is_no_node_of_a_cluster_is_named() {
    run(4, async |sim: Sim| {
        let cluster = Cluster::of_one(sim.clone()).await;
        let world = sim.world(NodeId(2));
        let silent = sim.world(NodeId(9));
        let request = JoinRequest { via: vec!["node-9".to_owned()], ..cluster.request(NodeId(2)) };
        match try_join(&world, request.clone()).await {
            Err(JoinError::NoMember { address, .. }) => assert_eq!(address, "node-9"),
            other => panic!("expected a rejection: {other:?}"),
        }
        drop(silent);
        let no_address = JoinRequest { via: Vec::new(), ..request };
        assert!(matches!(try_join(&world, no_address).await, Err(JoinError::NoAddress)));
    });
}

#[test]
fn a_node_with_clock_skew_is_rejected_until_it_is_corrected() {
    run(12, async |sim: Sim| {
        let cluster = Cluster::of_one(sim.clone()).await;
        cluster.add_join_token(1).await;
        let world = sim.world(NodeId(2));
        let request = JoinRequest { rounds: 2, ..cluster.request(NodeId(2)) };
        for skew_ms in [7_200_000, -7_200_000] {
            sim.set_skew_ms(NodeId(2), skew_ms);
            match try_join(&world, request.clone()).await {
                Err(error @ JoinError::NoMember { .. }) => {
                    // The network delay shifts the measured skew.
                    let expected = if skew_ms > 0 { "differs by 7199" } else { "differs by -7200" };
                    assert!(error.to_string().contains(expected), "{error}");
                }
                other => panic!("expected a rejection: {other:?}"),
            }
        }
        sim.set_skew_ms(NodeId(2), 0);
        assert_eq!(try_join(&world, request).await.unwrap(), NodeId(2));
    });
}

#[test]
fn a_node_that_loses_power_while_it_joins_gets_one_number() {
    for seed in 0..12 {
        run(seed, async |sim: Sim| {
            let cluster = Cluster::of_one(sim.clone()).await;
            cluster.add_join_token(1).await;
            for _ in 0..3 {
                let world = sim.world(NodeId(2));
                sim.crash_instead_of_change(NodeId(2), sim.draw(1..12));
                let (inner, request) = (world.clone(), cluster.request(NodeId(2)));
                let task =
                    async move { drop(join(&inner, PathBuf::from("/raft"), &request).await) };
                drop(world.spawn(task));
                tokio::select! {
                    () = sim.down(NodeId(2)) => {}
                    () = sim.sleep(Duration::from_secs(2)) => sim.crash(NodeId(2)),
                }
            }
            let world = sim.world(NodeId(2));
            let node = try_join(&world, cluster.request(NodeId(2))).await;
            assert_eq!(node.unwrap(), NodeId(2));
            assert_eq!(node_ids(&cluster.nodes[0]).await, [1, 2]);
        });
    }
}

#[test]
fn a_join_survives_a_leader_crash() {
    for seed in 0..10 {
        run(seed, async |sim: Sim| {
            let mut cluster = Cluster::of_one(sim.clone()).await;
            for node in 2..=3 {
                let joined = cluster.join(NodeId(node)).await.expect("the join succeeds");
                cluster.nodes.push(joined);
            }
            cluster.wait_for_voters(&[1, 2, 3]).await;
            cluster.add_join_token(2).await;
            let mut joining = Vec::new();
            for node in 4..=5 {
                let (world, request) = (sim.world(NodeId(node)), cluster.request(NodeId(node)));
                let inner = world.clone();
                let task = world.spawn(async move {
                    let folder = PathBuf::from("/raft");
                    join(&inner, folder, &request).await.unwrap();
                });
                joining.push((node, world, task));
            }
            sim.sleep(Duration::from_millis(sim.draw(1..400))).await;
            let leader = cluster.leader().unwrap_or(0);
            cluster.restart(leader).await;
            for (node, world, task) in joining {
                task.await.unwrap();
                let raft = open_in(&world, NodeId(node)).await;
                cluster.nodes.push((world, raft));
            }
            cluster.wait_for_voters(&[1, 2, 3, 4, 5]).await;
            assert_eq!(node_ids(&cluster.nodes[4]).await, [1, 2, 3, 4, 5]);
        });
    }
}

#[test]
fn a_node_that_is_removed_while_it_is_down_is_refused_when_it_is_back() {
    run(6, async |sim: Sim| {
        let mut cluster = Cluster::of_one(sim.clone()).await;
        for node in 2..=4 {
            let joined = cluster.join(NodeId(node)).await.expect("the join succeeds");
            cluster.nodes.push(joined);
        }
        cluster.wait_for_voters(&[1, 2, 3]).await;
        sim.crash(NodeId(3));
        set_role(&cluster.nodes[0], 1, 3, DesiredRole::Removed).await;
        cluster.nodes.remove(2);
        cluster.wait_for_voters(&[1, 2, 4]).await;
        while cluster.nodes[0].1.status().members.len() > 3 {
            sim.sleep(Duration::from_millis(20)).await;
        }
        let term = cluster.nodes[0].1.status().term;
        let world = sim.world(NodeId(3));
        let raft = open_in(&world, NodeId(3)).await;
        let fatal = on(&world, raft.fatal_error()).await;
        assert!(fatal.to_string().contains("removed from the cluster"), "{fatal}");
        let proposing = Arc::clone(&raft);
        let proposed = on(&world, async move { proposing.propose_bytes(key(9, 9)).await }).await;
        assert!(proposed.is_err());
        sim.sleep(Duration::from_secs(3)).await;
        assert_eq!(cluster.nodes[0].1.status().term, term, "no election is held");
        assert!(cluster.propose(0, 9, 9).await);
    });
}

#[test]
fn a_leader_that_is_removed_hands_over_and_ends() {
    run(7, async |sim: Sim| {
        let mut cluster = Cluster::of_one(sim.clone()).await;
        for node in 2..=3 {
            let joined = cluster.join(NodeId(node)).await.expect("the join succeeds");
            cluster.nodes.push(joined);
        }
        cluster.wait_for_voters(&[1, 2, 3]).await;
        let leader = cluster.leader().expect("a leader exists");
        let gone = cluster.nodes[leader].clone();
        let fatal = gone.0.spawn(gone.1.fatal_error());
        let (other, number) = ((leader + 1) % 3, leader as u64 + 1);
        set_role(&cluster.nodes[other], other as u64 + 1, number, DesiredRole::Removed).await;
        assert!(fatal.await.unwrap().to_string().contains("removed"));
        sim.crash(NodeId(leader as u64 + 1));
        cluster.nodes.remove(leader);
        while !cluster.propose(0, 5, 5).await && !cluster.propose(1, 5, 6).await {
            sim.sleep(Duration::from_millis(50)).await;
        }
        let is_stable =
            |status: Status| status.voters.all().len() == 1 && status.members.len() == 2;
        while !cluster.nodes.iter().all(|(_, raft)| is_stable(raft.status())) {
            sim.sleep(Duration::from_millis(50)).await;
        }
    });
}

#[test]
fn a_node_that_is_demoted_follows_and_votes_again_when_it_is_promoted() {
    run(8, async |sim: Sim| {
        let mut cluster = Cluster::of_one(sim.clone()).await;
        for node in 2..=4 {
            let joined = cluster.join(NodeId(node)).await.expect("the join succeeds");
            cluster.nodes.push(joined);
        }
        cluster.wait_for_voters(&[1, 2, 3]).await;
        set_role(&cluster.nodes[3], 4, 2, DesiredRole::Learns).await;
        cluster.wait_for_voters(&[1, 3, 4]).await;
        assert!(cluster.propose(1, 5, 5).await, "it forwards as before");
        assert_eq!(cluster.rows(1).await.len(), 1);
        set_role(&cluster.nodes[3], 4, 4, DesiredRole::Learns).await;
        set_role(&cluster.nodes[3], 4, 2, DesiredRole::MayVote).await;
        cluster.wait_for_voters(&[1, 2, 3]).await;
    });
}

#[test]
fn the_only_vote_goes_to_another_node_though_its_holder_restarts_meanwhile() {
    run(9, async |sim: Sim| {
        let mut cluster = Cluster::of_one(sim.clone()).await;
        cluster.nodes.push(cluster.join(NodeId(2)).await.expect("the join succeeds"));
        set_role(&cluster.nodes[1], 2, 1, DesiredRole::Learns).await;
        while !cluster.nodes[1].1.status().voters.is_changing() {
            sim.sleep(Duration::from_micros(100)).await;
        }
        // Only node 1's log has the final configuration.
        sim.partition_one_way(NodeId(1), NodeId(2));
        sim.sleep(Duration::from_millis(50)).await;
        cluster.restart(0).await;
        sim.heal();
        cluster.wait_for_voters(&[2]).await;
        assert!(cluster.propose(0, 4, 4).await && cluster.propose(1, 4, 5).await);
    });
}

#[test]
fn voters_are_not_certain_while_the_end_of_their_change_may_be_lost() {
    run(9, async |sim: Sim| {
        let mut cluster = Cluster::of_one(sim.clone()).await;
        for node in 2..=3 {
            let joined = cluster.join(NodeId(node)).await.expect("the join succeeds");
            cluster.nodes.push(joined);
        }
        let first = || cluster.nodes[0].1.status();
        while first().voters.all().len() < 3 || first().voters.is_changing() {
            sim.sleep(Duration::from_micros(100)).await;
        }
        (2..=3).for_each(|node| sim.partition_one_way(NodeId(1), NodeId(node)));
        sim.sleep(Duration::from_millis(50)).await;
        assert!(cluster.nodes[1].1.status().voters.is_changing(), "the end is in one log alone");
        assert!(!first().are_voters_certain);
        sim.heal();
        while !first().are_voters_certain {
            sim.sleep(Duration::from_millis(20)).await;
        }
        cluster.wait_for_voters(&[1, 2, 3]).await;
    });
}

#[test]
fn four_nodes_survive_losing_the_leader_during_a_demotion() {
    run(24, async |sim: Sim| {
        let mut cluster = Cluster::of_three(sim.clone()).await;
        cluster.nodes.push(cluster.join(NodeId(4)).await.expect("the join succeeds"));
        let leader = cluster.leader().expect("a leader exists");
        let (demoted, other) = ((leader + 1) % 3, (leader + 2) % 3);
        let number = |at: usize| NodeId(at as u64 + 1);
        let delay = Duration::from_millis(10);
        let even = NetFaults { delay_min: delay, delay_max: delay, ..NetFaults::default() };
        sim.set_net_faults(even);
        set_role(&cluster.nodes[leader], number(leader).0, number(demoted).0, DesiredRole::Learns)
            .await;
        while !cluster.nodes.iter().all(|(_, raft)| raft.status().voters.is_changing()) {
            sim.sleep(Duration::from_micros(100)).await;
        }
        // The final configuration can reach only the demoted node.
        sim.partition_one_way(number(leader), number(other));
        sim.partition_one_way(number(leader), number(3));
        sim.sleep(Duration::from_millis(50)).await;
        sim.crash(number(leader));
        sim.heal();
        while !cluster.propose(other, 4, 4).await {
            sim.sleep(Duration::from_millis(50)).await;
        }
    });
}

#[test]
fn an_unresponsive_node_is_marked_out_until_it_responds() {
    run(9, async |sim: Sim| {
        let mut cluster = Cluster::of_one(sim.clone()).await;
        for node in 2..=3 {
            let joined = cluster.join(NodeId(node)).await.expect("the join succeeds");
            cluster.nodes.push(joined);
        }
        cluster.wait_for_voters(&[1, 2, 3]).await;
        let is_out = async |cluster: &Cluster| {
            let raft = Arc::clone(&cluster.nodes[1].1);
            on(&cluster.nodes[1].0, async move {
                let row = |tables: &dyn raft_meta::Reader| table::get::<Nodes>(tables, &(3,));
                let row = raft.query(Consistency::Stale, row).await.expect("a local read");
                row.unwrap().is_out
            })
            .await
        };
        sim.crash(NodeId(3));
        sim.sleep(Duration::from_secs(3)).await;
        assert!(!is_out(&cluster).await, "it may come back soon");
        sim.sleep(Duration::from_secs(4)).await;
        assert!(is_out(&cluster).await);
        cluster.restart(2).await;
        while is_out(&cluster).await {
            sim.sleep(Duration::from_millis(50)).await;
        }
    });
}

#[test]
fn a_command_whose_reply_is_lost_is_applied_once_and_said_to_be_uncertain() {
    run(10, async |sim: Sim| {
        let mut cluster = Cluster::of_one(sim.clone()).await;
        for node in 2..=3 {
            let joined = cluster.join(NodeId(node)).await.expect("the join succeeds");
            cluster.nodes.push(joined);
        }
        cluster.wait_for_voters(&[1, 2, 3]).await;
        let leader = cluster.leader().expect("a leader exists");
        let sender = (leader + 1) % 3;
        let number = |at: usize| NodeId(at as u64 + 1);
        // Requests reach the leader, but its replies are lost.
        sim.partition_one_way(number(leader), number(sender));
        let (world, raft) = cluster.nodes[sender].clone();
        let proposed = on(&world, async move { raft.propose_bytes(key(3, 3)).await }).await;
        assert!(
            matches!(proposed, Err(crate::propose::ProposeError::Uncertain { .. })),
            "{proposed:?}"
        );
        sim.heal();
        let found = cluster.rows((leader + 2) % 3).await;
        let same = found.iter().filter(|(found, _)| found[..] == key(3, 3)[..]).count();
        assert!(same <= 1, "the command was applied twice");
        assert_eq!(same, 1, "the leader received the command");
    });
}

#[test]
fn a_joined_node_cannot_bootstrap() {
    run(11, async |sim: Sim| {
        let cluster = Cluster::of_one(sim.clone()).await;
        cluster.add_join_token(1).await;
        let world = sim.world(NodeId(2));
        try_join(&world, cluster.request(NodeId(2))).await.unwrap();
        let inner = world.clone();
        let stored =
            on(&world, async move { identity(&inner, PathBuf::from("/raft")).await }).await;
        assert!(stored.unwrap().unwrap().has_joined);
        sim.crash(NodeId(1));
        let raft = open_in(&world, NodeId(2)).await;
        let result = on(&world, async move { raft.bootstrap("node-2").await }).await;
        assert!(matches!(result, Err(crate::handle::BootstrapError::Already)), "{result:?}");
    });
}
