//! Linearizable reads on followers. Times are virtual, and count messages in sequence.

use node_base::{Duration, LEVELS, NodeId};
use simulator_world::NetFaults;

use super::cluster::{Cluster, on, run};
use super::levels::{current_cluster, report_levels};
use super::rows;
use crate::read::Consistency;

const ROUND_TRIP: Duration = Duration::from_millis(20);

/// Starts a read on a follower at each of these times. Returns the round trips of the last.
async fn round_trips(cluster: &Cluster, starts_ms: &[u64]) -> u128 {
    let (sim, delay) = (&cluster.sim, ROUND_TRIP / 2);
    sim.set_net_faults(NetFaults { delay_min: delay, delay_max: delay, loss: 0.0, duplicate: 0.0 });
    sim.sleep(Duration::from_millis(500)).await;
    let follower = (cluster.leader().expect("a leader exists") + 1) % 3;
    let reads = starts_ms.iter().map(|ms| async move {
        sim.sleep(Duration::from_millis(*ms)).await;
        let start = sim.elapsed();
        cluster.rows(follower).await;
        sim.elapsed().saturating_sub(start)
    });
    let took = futures_util::future::join_all(reads).await.pop().expect("there is a read");
    took.as_micros() / ROUND_TRIP.as_micros()
}

#[test]
fn a_follower_of_three_reads_in_one_round_trip_once_all_nodes_support_it() {
    run(1, async |sim| assert_eq!(round_trips(&Cluster::of_three(sim).await, &[0]).await, 2));
    run(1, async |sim| assert_eq!(round_trips(&current_cluster(&sim).await, &[0]).await, 1));
}

#[test]
fn a_read_does_not_wait_for_the_reply_to_an_earlier_one() {
    run(2, async |sim| assert_eq!(round_trips(&Cluster::of_three(sim).await, &[0, 6]).await, 2));
}

/// Cuts the leader and `follower` off from the others, who then commit a key.
async fn depose(cluster: &Cluster, leader: usize, follower: Option<usize>) {
    let (minority, majority): (Vec<usize>, Vec<usize>) =
        (0..cluster.nodes.len()).partition(|at| *at == leader || Some(*at) == follower);
    for one in &minority {
        for other in &majority {
            cluster.sim.partition(NodeId(*one as u64 + 1), NodeId(*other as u64 + 1));
        }
    }
    while !cluster.propose(majority[0], 9, 1).await {
        cluster.sim.sleep(Duration::from_millis(50)).await;
    }
}

#[test]
fn a_deposed_leader_and_one_follower_of_five_confirm_no_read() {
    run(3, async |sim| {
        let mut cluster = current_cluster(&sim).await;
        for node in 4..=5 {
            let joined = cluster.join(NodeId(node)).await.expect("the join succeeds");
            cluster.nodes.push(joined);
            report_levels(&cluster, node as usize - 1, node, LEVELS).await;
        }
        cluster.wait_for_voters(&[1, 2, 3, 4, 5]).await;
        let leader = cluster.leader().expect("a leader exists");
        let follower = (leader + 1) % 5;
        assert_eq!(cluster.rows(follower).await.len(), 100);
        depose(&cluster, leader, Some(follower)).await;
        let (world, raft) = cluster.nodes[follower].clone();
        let read = on(&world, async move { raft.query(Consistency::Linearizable, rows).await });
        assert!(read.await.is_err());
    });
}

#[test]
fn a_later_vote_does_not_confirm_a_deposed_leader() {
    run(4, async |sim| {
        let cluster = current_cluster(&sim).await;
        let leader = cluster.leader().expect("a leader exists");
        let follower = (leader + 1) % 3;
        let confirm = async || {
            let vote = cluster.nodes[follower].1.group.log.end().vote.expect("it has voted");
            let (world, raft) = cluster.nodes[leader].clone();
            let from = NodeId(follower as u64 + 1);
            on(&world, async move { raft.group.read_index_with_vote(from, vote, None).await }).await
        };
        assert!(confirm().await.is_ok());
        depose(&cluster, leader, None).await;
        assert!(confirm().await.is_err());
    });
}
