//! How a node that is new or behind catches up: from the log or from a snapshot.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use node_base::{Duration, NodeId};
use node_world::World;
use raft_meta::Command;
use raft_meta::command::ClusterCommand;
use simulator_world::{NetFaults, Sim};

use super::cluster::{Cluster, commit, on, run};
use super::{RULES, key, release, settings};
use crate::handle::Raft;
use crate::join::join;
use crate::settings::Settings;

const REPLAY_BYTES_MAX: u64 = 128 << 10;
/// So many long keys exceed it.
const LONG_LOG: u64 = 40;
const KEY_BYTES: usize = 4 << 10;

/// Settings with which the number of entries never purges the log.
fn keeping_settings() -> Settings {
    Settings {
        snapshot_entries: 100_000,
        kept_entries: 100_000,
        log_segment_bytes: 1 << 20,
        replay_bytes_max: REPLAY_BYTES_MAX,
        snapshot_piece_bytes: KEY_BYTES,
        ..settings()
    }
}

async fn start_with(sim: &Sim, node: u64, settings: Settings) -> (World, Arc<Raft>) {
    let (node, world) = (NodeId(node), sim.world(NodeId(node)));
    let inner = world.clone();
    let open = async move { Raft::open_with(&inner, node, "/raft".into(), &settings, RULES).await };
    let raft = on(&world, open).await.expect("the node starts");
    (world, Arc::new(raft))
}

fn padded_key(client: u64, count: u64, bytes: usize) -> Bytes {
    [&key(client, count)[..], &vec![7; bytes]].concat().into()
}

impl Cluster {
    async fn keeping_its_log(sim: &Sim, keys: u64) -> Self {
        let mut cluster = Self::of_one(sim.clone()).await;
        cluster.nodes[0] = start_with(sim, 1, keeping_settings()).await;
        let report = Command::Cluster(ClusterCommand::ReportRelease { release: release() });
        commit(&cluster.nodes[0], NodeId(1), report).await;
        cluster.write(1, keys, KEY_BYTES).await;
        cluster
    }

    /// Commits keys, and waits for the maintenance that follows.
    async fn write(&self, client: u64, keys: u64, bytes: usize) {
        let (world, raft) = self.nodes[0].clone();
        on(&world, async move {
            for count in 0..keys {
                raft.propose_bytes(padded_key(client, count, bytes)).await.expect("it commits");
            }
        })
        .await;
        self.sim.sleep(Duration::from_millis(400)).await;
    }

    async fn add(&mut self, node: u64) {
        self.add_join_token(1).await;
        let (world, request) = (self.sim.world(NodeId(node)), self.request(NodeId(node)));
        let inner = world.clone();
        let joined = on(&world, async move { join(&inner, "/raft".into(), &request).await });
        joined.await.expect("the join succeeds");
        self.nodes.push(start_with(&self.sim, node, keeping_settings()).await);
    }

    /// The last entry that a node got as a snapshot, or zero.
    fn snapshot_end(&self, at: usize) -> u64 {
        self.nodes[at].1.group.log.end().purged.map_or(0, |id| id.index)
    }

    async fn wait_for_transfer(&self, at: usize) {
        while !self.nodes[at].1.has_partial_snapshot().await {
            self.sim.sleep(Duration::from_millis(1)).await;
        }
    }
}

fn delay_messages(sim: &Sim, ms: u64) {
    let delay = Duration::from_millis(ms);
    sim.set_net_faults(NetFaults { delay_min: delay, delay_max: delay, ..NetFaults::default() });
}

#[test]
fn a_new_node_replays_a_short_log_and_gets_a_snapshot_instead_of_a_long_one() {
    for (keys, is_snapshot) in [(LONG_LOG / 2, false), (LONG_LOG, true)] {
        run(1, async move |sim| {
            let mut cluster = Cluster::keeping_its_log(&sim, keys).await;
            cluster.add(2).await;
            assert!(cluster.rows(1).await == cluster.rows(0).await);
            assert_eq!(cluster.snapshot_end(1) > keys, is_snapshot, "{keys} keys");
            assert_eq!(cluster.snapshot_end(0), 0, "the leader keeps its log");
        });
    }
}

#[test]
fn a_restarted_node_uses_the_log_although_a_new_one_would_not() {
    run(2, async |sim| {
        let mut cluster = Cluster::keeping_its_log(&sim, 1).await;
        cluster.add(2).await;
        cluster.rows(1).await;
        sim.crash(NodeId(2));
        cluster.write(2, LONG_LOG, KEY_BYTES).await;
        assert!(cluster.nodes[0].1.group.log.end().purged.is_some());
        cluster.nodes[1] = start_with(&sim, 2, keeping_settings()).await;
        assert!(cluster.rows(1).await == cluster.rows(0).await);
        assert_eq!(cluster.snapshot_end(1), 0);
    });
}

#[test]
fn nodes_do_not_vote_before_they_have_their_snapshot() {
    run(3, async |sim| {
        let mut cluster = Cluster::keeping_its_log(&sim, LONG_LOG).await;
        delay_messages(&sim, 20);
        cluster.add(2).await;
        cluster.add(3).await;
        while cluster.nodes[1..].iter().any(|(_, raft)| raft.applied() == 0) {
            assert_eq!(cluster.nodes[0].1.status().voters.all(), [NodeId(1)]);
            sim.sleep(Duration::from_millis(10)).await;
        }
        cluster.wait_for_voters(&[1, 2, 3]).await;
    });
}

#[test]
fn a_long_snapshot_moves_on_with_the_leader_and_is_the_only_one() {
    run(4, async |sim| {
        let mut cluster = Cluster::keeping_its_log(&sim, 4 * LONG_LOG).await;
        let limited = Settings { log_bytes_max: 1 << 20, ..keeping_settings() };
        cluster.nodes[0] = start_with(&sim, 1, limited).await;
        delay_messages(&sim, 20);
        cluster.add(2).await;
        cluster.wait_for_transfer(1).await;
        let begun = cluster.nodes[0].1.status().last_entry.unwrap();
        // The log passes its limit. These keys come before those that are already sent.
        cluster.write(0, 3, 150_000).await;
        assert!(cluster.nodes[0].1.status().log_bytes > 1 << 20);
        assert!(cluster.snapshot_end(0) <= begun, "the log is retained");
        assert_eq!(cluster.nodes[1].1.applied(), 0, "the transfer is still running");
        while cluster.nodes[1].1.applied() == 0 {
            sim.sleep(Duration::from_millis(10)).await;
        }
        cluster.write(3, 1, 0).await;
        assert!(cluster.rows(1).await == cluster.rows(0).await);
        assert_eq!(cluster.snapshot_end(1), begun + 3);
    });
}

#[test]
fn a_snapshot_is_not_sent_again_when_its_last_reply_is_lost() {
    run(7, async |sim| {
        let mut cluster = Cluster::keeping_its_log(&sim, LONG_LOG).await;
        delay_messages(&sim, 20);
        cluster.add(2).await;
        while cluster.snapshot_end(1) == 0 {
            sim.sleep(Duration::from_millis(1)).await;
        }
        let end = cluster.snapshot_end(1);
        sim.partition(NodeId(1), NodeId(2));
        cluster.write(2, 1, 0).await;
        assert_eq!(cluster.nodes[0].1.group.matched()[&2], None, "the reply was lost");
        sim.heal();
        assert!(cluster.rows(1).await == cluster.rows(0).await);
        assert_eq!(cluster.snapshot_end(1), end);
    });
}

#[test]
fn a_voter_starts_no_election_while_an_idle_leader_sends_it_a_snapshot() {
    run(5, async |sim| {
        let mut cluster = Cluster::of_three(sim.clone()).await;
        let leader = cluster.leader().expect("a leader exists");
        let at = (leader + 1) % 3;
        sim.crash(NodeId(at as u64 + 1));
        for client in 20..24 {
            cluster.outgrow_log(leader, client).await;
        }
        let term = cluster.nodes[leader].1.status().term;
        delay_messages(&sim, 30);
        cluster.restart(at).await;
        while cluster.nodes[at].1.applied() < cluster.nodes[leader].1.applied() {
            sim.sleep(Duration::from_millis(10)).await;
        }
        assert_eq!(cluster.nodes[at].1.status().term, term);
    });
}

/// P1: one node loses power at each point of two joins, and then all do.
#[test]
fn no_write_is_lost_at_any_power_loss_during_a_join() {
    let mut interrupted = 0;
    for (victim, changes) in (0..400).step_by(13).map(|changes| (changes % 3 + 1, changes)) {
        interrupted += run(changes, async move |sim| {
            let mut cluster = Cluster::keeping_its_log(&sim, LONG_LOG).await;
            cluster.add(2).await;
            cluster.add(3).await;
            let (world, raft) = cluster.nodes[0].clone();
            let acknowledged = Arc::new(Mutex::new(BTreeSet::new()));
            let (inner, recorded) = (world.clone(), Arc::clone(&acknowledged));
            drop(world.spawn(async move {
                for count in 0.. {
                    if raft.propose_bytes(key(0, count)).await.is_ok() {
                        recorded.lock().unwrap().insert(key(0, count).to_vec());
                    }
                    inner.sleep(Duration::from_millis(5)).await;
                }
            }));
            sim.crash_instead_of_change(NodeId(victim), changes);
            let is_interrupted = tokio::select! {
                biased;
                () = sim.down(NodeId(victim)) => true,
                () = cluster.wait_for_voters(&[1, 2, 3]) => false,
            };
            sim.crash_instead_of_change(NodeId(victim), u64::MAX);
            sim.sleep(Duration::from_millis(sim.draw(0..300))).await;
            (1..=3).for_each(|node| sim.crash(NodeId(node)));
            for node in 1..=3 {
                cluster.nodes[node - 1] = start_with(&sim, node as u64, keeping_settings()).await;
            }
            cluster.wait_for_voters(&[1, 2, 3]).await;
            let rows = cluster.rows(0).await;
            assert!(cluster.rows(1).await == rows && cluster.rows(2).await == rows);
            let keys: BTreeSet<Vec<u8>> = rows.into_iter().map(|(key, _)| key).collect();
            assert!(acknowledged.lock().unwrap().is_subset(&keys), "{victim} at {changes}");
            u32::from(is_interrupted)
        });
    }
    assert!(interrupted > 10, "only {interrupted} power losses interrupted a join");
}

#[test]
fn a_small_proposal_overtakes_bulk_proposals() {
    run(6, async |sim| {
        let cluster = Cluster::of_one(sim).await;
        let (world, raft) = cluster.nodes[0].clone();
        let before = raft.applied();
        let propose = |proposal: Bytes| {
            let raft = Arc::clone(&raft);
            world.spawn(async move { raft.propose_bytes(proposal).await.expect("it commits") })
        };
        let bulk: Vec<_> = (0..6).map(|count| propose(padded_key(1, count, 800_000))).collect();
        let small = propose(key(2, 0)).await.unwrap();
        assert_eq!(small[..], (before + 3).to_be_bytes(), "two bulk proposals were in flight");
        for proposed in bulk {
            proposed.await.unwrap();
        }
    });
}
