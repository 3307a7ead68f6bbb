//! Three nodes on a simulated network, and the cluster fixture of the other tests.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use std::path::PathBuf;

use bytes::Bytes;
use node_base::{Duration, NodeId, sha256};
use node_world::World;
use raft_meta::command::{ClusterCommand, MaintenanceCommand};
use raft_meta::{Caller, Command, CommandOutput, Proposal};
use simulator_world::{DiskFaults, NetFaults, Options, Sim, Simulation};

use super::{key, open, release, rows};
use crate::handle::Raft;
use crate::join::{JoinError, JoinRequest, join};
use crate::propose::ProposeError;
use crate::read::Consistency;
use crate::tables::Row;

pub(super) struct Cluster {
    pub(super) sim: Sim,
    pub(super) nodes: Vec<(World, Arc<Raft>)>,
}

/// Runs `task` on a node, as its own code would.
pub(super) async fn on<T: Send + 'static>(
    world: &World,
    task: impl Future<Output = T> + Send + 'static,
) -> T {
    world.spawn(task).await.expect("the node is up")
}

pub(super) async fn open_in(world: &World, node: NodeId) -> Arc<Raft> {
    let inner = world.clone();
    let raft = on(world, async move { open(&inner, node).await.unwrap() }).await;
    Arc::new(raft)
}

pub(super) async fn start(sim: &Sim, node: NodeId) -> (World, Arc<Raft>) {
    let world = sim.world(node);
    let raft = open_in(&world, node).await;
    (world, raft)
}

/// Proposes a node's command until it is committed.
pub(super) async fn commit(
    at: &(World, Arc<Raft>),
    node: NodeId,
    command: Command,
) -> CommandOutput {
    let (world, raft) = (at.0.clone(), Arc::clone(&at.1));
    on(&at.0, async move {
        loop {
            let proposal = Proposal {
                at: world.wall(),
                seed: world.id_seed(),
                caller: Caller::Node(node),
                idempotency_key: None,
                if_revision: None,
                command: command.clone(),
            };
            match raft.propose(&proposal).await {
                Ok(outcome) => return outcome.unwrap(),
                Err(_) => world.sleep(Duration::from_millis(50)).await,
            }
        }
    })
    .await
}

const TOKEN: &str = "token";

impl Cluster {
    pub(super) async fn of_one(sim: Sim) -> Self {
        let first = start(&sim, NodeId(1)).await;
        let raft = Arc::clone(&first.1);
        on(&first.0, async move { raft.bootstrap("node-1").await.unwrap() }).await;
        let bootstrap = MaintenanceCommand::Bootstrap {
            cluster: 7,
            tenant_name: "main".to_owned(),
            tenant_display_name: "Main".to_owned(),
            cursor_key: [7; 32],
        };
        let (node, address, zone) = (NodeId(1), "node-1".to_owned(), "z".to_owned());
        commit(&first, node, Command::Maintenance(bootstrap)).await;
        let start = MaintenanceCommand::StartNode { node, address, zone };
        commit(&first, node, Command::Maintenance(start)).await;
        Self { sim, nodes: vec![first] }
    }

    /// Bootstraps one node, commits 100 keys, and joins two more nodes.
    pub(super) async fn of_three(sim: Sim) -> Self {
        let mut cluster = Self::of_one(sim).await;
        let (world, first) = cluster.nodes[0].clone();
        on(&world, async move {
            for count in 0..100 {
                first.propose_bytes(key(0, count)).await.expect("the leader commits");
            }
        })
        .await;
        for node in 2..=3 {
            let joined = cluster.join(NodeId(node)).await.expect("the join succeeds");
            cluster.nodes.push(joined);
        }
        cluster.wait_for_voters(&[1, 2, 3]).await;
        cluster
    }

    /// Commits enough that a node that is down now will need a snapshot of several pieces.
    pub(super) async fn outgrow_log(&self, leader: usize, client: u64) {
        let (world, raft) = self.nodes[leader].clone();
        on(&world.clone(), async move {
            let missed = raft.status().last_entry.unwrap() + 1;
            for count in 0..60 {
                let long = [&key(client, count)[..], &[7; 60_000]].concat();
                raft.propose_bytes(long.into()).await.expect("a quorum is up");
            }
            while raft.entry_digests(missed).await.first().is_some_and(|mark| mark.index == missed)
            {
                world.sleep(Duration::from_millis(1)).await;
            }
        })
        .await;
    }

    pub(super) async fn add_join_token(&self, uses: u32) {
        self.add_join_token_for(3600, uses).await;
    }

    pub(super) async fn add_join_token_for(&self, seconds: u32, uses: u32) {
        let secret = sha256(TOKEN.as_bytes());
        let add = ClusterCommand::AddJoinToken { secret, seconds, uses };
        commit(&self.nodes[0], NodeId(1), Command::Cluster(add)).await;
    }

    pub(super) fn request(&self, node: NodeId) -> JoinRequest {
        let via = (1..=self.nodes.len() as u64).map(|other| self.sim.peer(NodeId(other)).address);
        JoinRequest {
            via: via.collect(),
            token: TOKEN.to_owned(),
            requested_id: Some(node),
            address: self.sim.peer(node).address,
            zone: "z".to_owned(),
            release: release(),
            rounds: 60,
        }
    }

    pub(super) async fn join(&self, node: NodeId) -> Result<(World, Arc<Raft>), JoinError> {
        self.add_join_token(1).await;
        let (world, request) = (self.sim.world(node), self.request(node));
        let inner = world.clone();
        let folder = PathBuf::from("/raft");
        on(&world, async move { join(&inner, folder, &request).await }).await?;
        let raft = open_in(&world, node).await;
        Ok((world, raft))
    }

    /// Waits until every node sees exactly these voters, outside a joint configuration.
    pub(super) async fn wait_for_voters(&self, wanted: &[u64]) {
        let wanted: Vec<NodeId> = wanted.iter().copied().map(NodeId).collect();
        for (_, raft) in &self.nodes {
            let is_done = || {
                let status = raft.status();
                status.voters.all() == wanted && !status.voters.is_changing()
            };
            while !is_done() {
                self.sim.sleep(Duration::from_millis(20)).await;
            }
        }
    }

    pub(super) async fn propose(&self, at: usize, client: u64, count: u64) -> bool {
        let (world, raft) = self.nodes[at].clone();
        let proposed = async move { raft.propose_bytes(key(client, count)).await.is_ok() };
        world.spawn(proposed).await.unwrap_or(false)
    }

    pub(super) async fn rows(&self, at: usize) -> Vec<Row> {
        let (world, raft) = self.nodes[at].clone();
        on(&world, async move {
            loop {
                if let Ok(rows) = raft.query(Consistency::Linearizable, rows).await {
                    return rows;
                }
            }
        })
        .await
    }

    pub(super) async fn restart(&mut self, at: usize) {
        self.nodes[at] = start(&self.sim, NodeId(at as u64 + 1)).await;
    }

    pub(super) fn leader(&self) -> Option<usize> {
        self.nodes.iter().position(|(_, raft)| raft.status().is_leader)
    }
}

pub(super) fn run<T: Send>(seed: u64, scenario: impl AsyncFnOnce(Sim) -> T + Send) -> T {
    let limit = Duration::from_secs(600);
    Simulation::new(seed, Options { limit, ..Options::default() }).run(scenario)
}

#[test]
fn joining_nodes_catch_up_from_a_snapshot() {
    run(1, async |sim| {
        let cluster = Cluster::of_three(sim).await;
        assert!(cluster.propose(2, 7, 0).await, "a follower sends it to the leader");
        let mine = cluster.rows(0).await;
        assert_eq!(mine.len(), 101);
        for at in [1, 2] {
            assert_eq!(cluster.rows(at).await, mine);
            assert!(cluster.nodes[at].1.applied() >= 101);
            let kept = cluster.nodes[at].1.status().log_bytes;
            assert!(kept < 8 << 10, "the first entries came as a snapshot, not as {kept} bytes");
        }
    });
}

#[test]
fn when_the_leader_is_gone_another_takes_over_and_it_catches_up_later() {
    run(2, async |sim| {
        let mut cluster = Cluster::of_three(sim.clone()).await;
        let leader = cluster.leader().expect("a leader exists");
        sim.crash(NodeId(leader as u64 + 1));
        let other = (leader + 1) % 3;
        // Enough that the log it missed is purged.
        for count in 0..120 {
            while !cluster.propose(other, 8, 1000 + count).await {
                sim.sleep(Duration::from_millis(50)).await;
            }
        }
        cluster.restart(leader).await;
        let rows = cluster.rows(leader).await;
        assert_eq!(rows, cluster.rows(other).await);
        assert_eq!(rows.len(), 220);
        let successor = cluster.leader().expect("a leader exists");
        assert_ne!(successor, leader);
        for (at, (_, raft)) in cluster.nodes.iter().enumerate() {
            assert_eq!(raft.status().leader, Some(NodeId(successor as u64 + 1)), "node {at}");
            assert_eq!(raft.status().is_leader, at == successor, "node {at}");
        }
    });
}

#[test]
fn a_leader_whose_drive_fails_stops_at_once() {
    run(12, async |sim| {
        let cluster = Cluster::of_three(sim.clone()).await;
        let leader = cluster.leader().expect("a leader exists");
        let (world, raft) = &cluster.nodes[leader];
        let fatal = world.spawn(raft.fatal_error());
        let full = DiskFaults { capacity: Some(1), ..DiskFaults::default() };
        sim.set_disk_faults(NodeId(leader as u64 + 1), full);
        let begun = sim.elapsed();
        let proposing = Arc::clone(raft);
        drop(world.spawn(async move { proposing.propose_bytes(super::long_key()).await }));
        let why = fatal.await.unwrap().to_string();
        assert!(why.contains("the Raft log cannot write"), "{why}");
        let took = sim.elapsed() - begun;
        assert!(took < Duration::from_millis(100), "{took:?}");
    });
}

#[test]
fn a_node_that_loses_power_while_it_takes_a_snapshot_starts_again() {
    run(12, async |sim| {
        let mut cluster = Cluster::of_three(sim.clone()).await;
        let mut lost = 0;
        for changes in (0..100).step_by(2) {
            let leader = loop {
                if let Some(leader) = cluster.leader() {
                    break leader;
                }
                sim.sleep(Duration::from_millis(50)).await;
            };
            let at = (leader + 1) % 3;
            let node = NodeId(at as u64 + 1);
            sim.crash(node);
            // Enough that the log it missed is purged.
            for count in 0..60 {
                while !cluster.propose(leader, 10 + changes, count).await {
                    sim.sleep(Duration::from_millis(50)).await;
                }
            }
            let (world, target) = (sim.world(node), cluster.nodes[leader].1.applied());
            sim.crash_instead_of_change(node, changes);
            let inner = world.clone();
            let opened = world.spawn(async move { open(&inner, node).await });
            if let Ok(raft) = opened.await {
                let raft = raft.unwrap();
                while sim.is_up(node) && raft.applied() < target {
                    sim.sleep(Duration::from_millis(20)).await;
                }
            }
            lost += u64::from(!sim.is_up(node));
            sim.crash_instead_of_change(node, u64::MAX);
            sim.crash(node);
            cluster.restart(at).await;
            assert_eq!(cluster.rows(at).await, cluster.rows(leader).await);
        }
        assert!(lost > 10, "only {lost} crashes interrupted work");
    });
}

/// The part that fails during a snapshot transfer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Fault {
    Network,
    Sender,
    Receiver,
}

#[test]
fn an_interrupted_snapshot_transfer_restarts() {
    for fault in [Fault::Network, Fault::Sender, Fault::Receiver] {
        run(14, async move |sim| {
            let mut cluster = Cluster::of_three(sim.clone()).await;
            let leader = cluster.leader().expect("a leader exists");
            let (at, other) = ((leader + 1) % 3, (leader + 2) % 3);
            let number = |at: usize| NodeId(at as u64 + 1);
            sim.crash(number(at));
            cluster.outgrow_log(leader, 15).await;
            let delay = Duration::from_millis(10);
            let slow = NetFaults { delay_min: delay, delay_max: delay, ..NetFaults::default() };
            sim.set_net_faults(slow);
            cluster.restart(at).await;
            while !cluster.nodes[at].1.has_partial_snapshot().await {
                sim.sleep(Duration::from_millis(1)).await;
            }
            match fault {
                Fault::Network => {
                    sim.partition(number(leader), number(at));
                    sim.sleep(Duration::from_secs(2)).await;
                    assert!(cluster.nodes[at].1.applied() < 160, "nothing is installed yet");
                    sim.heal();
                }
                Fault::Sender => cluster.restart(leader).await,
                Fault::Receiver => cluster.restart(at).await,
            }
            let rows = cluster.rows(at).await;
            assert_eq!(rows.len(), 160, "{fault:?}");
            assert!(cluster.rows(other).await == rows, "{fault:?}");
        });
    }
}

#[test]
fn the_log_is_retained_during_a_snapshot_transfer() {
    run(22, async |sim| {
        let mut cluster = Cluster::of_three(sim.clone()).await;
        let leader = cluster.leader().expect("a leader exists");
        let at = (leader + 1) % 3;
        let (here, there) = (NodeId(leader as u64 + 1), NodeId(at as u64 + 1));
        sim.crash(there);
        cluster.outgrow_log(leader, 16).await;
        let (world, raft) = cluster.nodes[leader].clone();
        let delay = Duration::from_millis(10);
        let slow = NetFaults { delay_min: delay, delay_max: delay, ..NetFaults::default() };
        sim.set_net_faults(slow);
        cluster.restart(at).await;
        while !cluster.nodes[at].1.has_partial_snapshot().await {
            sim.sleep(Duration::from_millis(1)).await;
        }
        // Stall the transfer while the other two nodes commit.
        sim.partition(here, there);
        sim.set_net_faults(NetFaults::default());
        let (sent, next) = on(&world, async move {
            let sent = raft.status().last_entry.unwrap();
            for count in 0..120 {
                raft.propose_bytes(key(17, count)).await.expect("a quorum is up");
            }
            (sent, raft.entry_digests(sent + 1).await[0].index)
        })
        .await;
        assert_eq!(next, sent + 1, "entries after the snapshot are retained");
        sim.heal();
        assert_eq!(cluster.rows(at).await.len(), 280);
    });
}

#[test]
fn a_truncated_proposal_is_uncertain_and_not_retried() {
    run(23, async |sim| {
        let cluster = Cluster::of_three(sim.clone()).await;
        let leader = cluster.leader().expect("a leader exists");
        let (isolated, other) = (NodeId(leader as u64 + 1), (leader + 1) % 3);
        for node in (1..=3).map(NodeId).filter(|node| *node != isolated) {
            sim.partition(isolated, node);
        }
        let (world, raft) = cluster.nodes[leader].clone();
        let proposed = world.spawn(async move { raft.propose_bytes(key(34, 0)).await });
        while !cluster.propose(other, 35, 0).await {
            sim.sleep(Duration::from_millis(50)).await;
        }
        sim.heal();
        // With five nodes, another could still hold the entry and commit it as the next leader.
        let result = proposed.await.expect("the node is up");
        assert!(matches!(result, Err(ProposeError::Uncertain { .. })), "{result:?}");
        assert_eq!(cluster.rows(leader).await.len(), 101);
    });
}

#[test]
fn a_leader_whose_clock_is_ahead_is_replaced_without_advancing_log_time() {
    run(15, async |sim| {
        let cluster = Cluster::of_three(sim.clone()).await;
        let leader = cluster.leader().expect("a leader exists");
        let others = [(leader + 1) % 3, (leader + 2) % 3];
        let number = NodeId(leader as u64 + 1);
        sim.set_skew_ms(number, 7_200_000);
        let (world, raft) = cluster.nodes[leader].clone();
        let inner = world.clone();
        let late = world.spawn(async move {
            let add = ClusterCommand::AddJoinToken { secret: sha256(b"x"), seconds: 9, uses: 1 };
            let (at, seed) = (inner.wall(), inner.id_seed());
            let proposal = Proposal::of_node(number, at, seed, Command::Cluster(add));
            raft.propose(&proposal).await.is_ok()
        });
        while !others.iter().any(|at| cluster.nodes[*at].1.status().is_leader) {
            sim.sleep(Duration::from_millis(20)).await;
        }
        assert!(cluster.propose(others[0], 9, 1).await, "the others go on");
        assert!(!late.await.unwrap(), "the proposal must fail");
        sim.set_skew_ms(number, 0);
        assert_eq!(cluster.rows(leader).await.len(), 101, "it is back");
        cluster.add_join_token(1).await;
        for (world, raft) in &cluster.nodes {
            let raft = Arc::clone(raft);
            let time = on(world, async move {
                raft.query(Consistency::Linearizable, raft_meta::query::log_time).await
            });
            assert!(time.await.unwrap() <= world.wall());
        }
    });
}

#[test]
fn a_follower_drops_what_it_proposed_before_its_clock_was_corrected() {
    run(15, async |sim| {
        let cluster = Cluster::of_three(sim.clone()).await;
        let follower = (cluster.leader().expect("a leader exists") + 1) % 3;
        let number = NodeId(follower as u64 + 1);
        sim.set_skew_ms(number, 7_200_000);
        let (world, raft) = cluster.nodes[follower].clone();
        let add = ClusterCommand::AddJoinToken { secret: sha256(b"x"), seconds: 9, uses: 1 };
        let proposal =
            Proposal::of_node(number, world.wall(), world.id_seed(), Command::Cluster(add));
        let late = world.spawn(async move { raft.propose(&proposal).await.is_ok() });
        sim.sleep(Duration::from_millis(100)).await;
        sim.set_skew_ms(number, 0);
        assert!(!late.await.unwrap());
    });
}

#[test]
fn a_partitioned_node_serves_only_stale_reads() {
    run(3, async |sim| {
        let cluster = Cluster::of_three(sim.clone()).await;
        let leader = cluster.leader().expect("a leader exists");
        let isolated = NodeId(leader as u64 + 1);
        for other in (1..=3).map(NodeId).filter(|node| *node != isolated) {
            sim.partition(isolated, other);
        }
        let others = (leader + 1) % 3;
        while !cluster.propose(others, 9, 1).await {
            sim.sleep(Duration::from_millis(50)).await;
        }
        let (world, raft) = cluster.nodes[leader].clone();
        let (fresh, stale) = on(&world, async move {
            let fresh = raft.query(Consistency::Linearizable, rows).await.map(|rows| rows.len());
            let stale = raft.query(Consistency::Stale, rows).await.map(|rows| rows.len());
            (fresh, stale)
        })
        .await;
        assert!(fresh.is_err(), "an old leader must not answer for the cluster");
        assert_eq!(stale.expect("a local read"), 100);
        sim.heal();
        assert_eq!(cluster.rows(leader).await.len(), 101);
    });
}

#[test]
fn an_old_leader_whose_last_entries_were_replaced_by_a_snapshot_can_lead_again() {
    run(16, async |sim| {
        let mut cluster = Cluster::of_three(sim.clone()).await;
        let leader = cluster.leader().expect("a leader exists");
        let (isolated, other) = (NodeId(leader as u64 + 1), (leader + 1) % 3);
        for node in (1..=3).map(NodeId).filter(|node| *node != isolated) {
            sim.partition(isolated, node);
        }
        let (world, raft) = cluster.nodes[leader].clone();
        for count in 0..3 {
            let raft = Arc::clone(&raft);
            drop(world.spawn(async move { raft.propose_bytes(key(31, count)).await.is_ok() }));
            sim.sleep(Duration::from_millis(20)).await;
        }
        drop(raft);
        // Enough that the log it missed is purged.
        for count in 0..60 {
            while !cluster.propose(other, 32, count).await {
                sim.sleep(Duration::from_millis(50)).await;
            }
        }
        sim.heal();
        let rows = cluster.rows(leader).await;
        // The other two proposals waited in the queue, and may be forwarded to the new leader.
        assert!(rows.iter().all(|(row, _)| *row != key(31, 0)), "the entry was replaced");
        assert!((160..=162).contains(&rows.len()));
        while let Some(at) = cluster.leader().filter(|at| *at != leader) {
            sim.crash(NodeId(at as u64 + 1));
            while cluster.leader().is_none_or(|next| next == at) {
                sim.sleep(Duration::from_millis(20)).await;
            }
            cluster.restart(at).await;
        }
        assert!(cluster.propose(leader, 33, 0).await, "it takes proposals as any leader does");
    });
}

/// Proposes keys at random nodes, and records the acknowledged ones.
async fn client(
    cluster: Arc<tokio::sync::RwLock<Cluster>>,
    client: u64,
    kept: Arc<Mutex<Vec<u64>>>,
) {
    for count in 0..60 {
        let ok = {
            let cluster = cluster.read().await;
            let at = cluster.sim.draw(0..3) as usize;
            cluster.propose(at, client, count).await
        };
        if ok {
            kept.lock().unwrap().push(count);
        }
    }
}

/// Returns the hash of the simulation's trace.
async fn crash_and_partition(sim: Sim) -> String {
    let cluster = Cluster::of_three(sim.clone()).await;
    sim.set_net_faults(NetFaults { loss: 0.02, duplicate: 0.02, ..NetFaults::default() });
    let cluster = Arc::new(tokio::sync::RwLock::new(cluster));
    let kept: Vec<Arc<Mutex<Vec<u64>>>> = (0..4).map(|_| Arc::default()).collect();
    let clients = kept
        .iter()
        .zip(10..)
        .map(|(kept, number)| client(Arc::clone(&cluster), number, Arc::clone(kept)));
    let faults = async {
        for _ in 0..6 {
            sim.sleep(Duration::from_millis(sim.draw(100..900))).await;
            let node = NodeId(sim.draw(1..4));
            let other = NodeId(sim.draw(1..4));
            match sim.draw(0..3) {
                0 => sim.partition(node, other),
                1 => sim.partition_one_way(node, other),
                _ => {
                    sim.crash(node);
                    sim.sleep(Duration::from_millis(sim.draw(0..600))).await;
                    cluster.write().await.restart(node.0 as usize - 1).await;
                }
            }
            sim.sleep(Duration::from_millis(sim.draw(100..900))).await;
            sim.heal();
        }
    };
    futures_util::future::join(futures_util::future::join_all(clients), faults).await;
    sim.set_net_faults(NetFaults::default());
    let cluster = cluster.read().await;
    let all = cluster.rows(0).await;
    assert_eq!(cluster.rows(1).await, all);
    assert_eq!(cluster.rows(2).await, all);
    let found: BTreeMap<_, _> = all.into_iter().collect();
    for (kept, number) in kept.iter().zip(10..) {
        for count in kept.lock().unwrap().iter() {
            let key = key(number, *count);
            assert!(found.contains_key(&key[..]), "{number}/{count} was acknowledged and is lost");
        }
    }
    sim.trace().hash()
}

#[test]
fn acknowledged_writes_survive_crashes_and_partitions() {
    for seed in 0..6 {
        run(seed, crash_and_partition);
    }
}

#[test]
fn entries_that_take_longer_than_a_heartbeat_arrive() {
    run(5, async |sim| {
        let cluster = Cluster::of_three(sim.clone()).await;
        let leader = cluster.leader().expect("a leader exists");
        // A round trip takes two heartbeats, but less than the election timeout.
        let delay = Duration::from_millis(30);
        let slow = NetFaults { delay_min: delay, delay_max: delay, ..NetFaults::default() };
        sim.set_net_faults(slow);
        for count in 0..20 {
            assert!(cluster.propose(leader, 11, count).await, "the leader commits");
        }
        assert_eq!(cluster.leader(), Some(leader), "no election was held");
        sim.set_net_faults(NetFaults::default());
        assert_eq!(cluster.rows((leader + 1) % 3).await.len(), 120);
    });
}

#[test]
fn a_follower_that_missed_entries_for_a_moment_has_them_soon() {
    run(6, async |sim| {
        let cluster = Cluster::of_three(sim.clone()).await;
        let leader = cluster.leader().expect("a leader exists");
        let behind = (leader + 1) % 3;
        // Shorter than the election timeout, so the leader stays.
        sim.partition_one_way(NodeId(leader as u64 + 1), NodeId(behind as u64 + 1));
        assert!(cluster.propose(leader, 12, 0).await, "a quorum is up");
        sim.sleep(Duration::from_millis(60)).await;
        sim.heal();
        let healed = sim.elapsed();
        assert_eq!(cluster.rows(behind).await.len(), 101);
        let took = sim.elapsed() - healed;
        assert!(took < Duration::from_secs(4), "it waited {took:?} for what was lost");
    });
}

#[test]
fn the_same_seed_gives_the_same_run() {
    let first = run(17, crash_and_partition);
    assert_eq!(run(17, crash_and_partition), first);
    assert_ne!(run(18, crash_and_partition), first);
}

#[test]
fn a_message_of_another_cluster_is_refused() {
    run(4, async |sim| {
        let cluster = Cluster::of_three(sim.clone()).await;
        let (world, foreign) = start(&sim, NodeId(4)).await;
        on(&world, async move { foreign.bootstrap("node-4").await.unwrap() }).await;
        let inner = world.clone();
        let again = cluster.sim.peer(NodeId(1));
        let calls = on(&world, async move {
            let request = crate::wire::pack(Some(1), &crate::wire::Control::Probe);
            let limit = Duration::from_secs(1);
            inner.net().call(again, node_world::Class::Control, request, limit).await
        });
        let refused = calls.await.expect_err("a foreign cluster id");
        assert!(refused.to_string().contains("another cluster"), "{refused}");
    });
}

#[test]
fn an_undecodable_proposal_does_not_fail_its_batch() {
    run(21, async |sim| {
        let cluster = Cluster::of_three(sim).await;
        let leader = cluster.leader().expect("a leader exists");
        let (world, raft) = cluster.nodes[(leader + 1) % 3].clone();
        let propose = |proposal: Bytes| {
            let raft = Arc::clone(&raft);
            world.spawn(async move { raft.propose_bytes(proposal).await })
        };
        let mut calls: Vec<_> = (0..25).map(|count| propose(key(7, count))).collect();
        let unknown = propose(Bytes::from_static(b"\xff of a later version"));
        calls.extend((25..50).map(|count| propose(key(7, count))));
        for proposed in calls {
            assert!(proposed.await.expect("the node is up").is_ok());
        }
        assert!(unknown.await.expect("the node is up").is_err());
        assert_eq!(cluster.rows(leader).await.len(), 150);
    });
}
