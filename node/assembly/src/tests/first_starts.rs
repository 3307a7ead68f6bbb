//! First starts that are cut short, at each change to the drives in turn. Seeds seldom come by
//! here: a node has one first start, and it is over in a moment.

use node_base::{LEVELS, NodeId};
use raft_meta::table::{self, cluster::Nodes};
use simulator_world::Sim;

use super::{Cluster, begin_start, long, on, run, start};
use crate::JoinSettings;

/// How a start ends.
#[derive(Clone, Copy)]
enum End {
    Power,
    /// The next start sees what was written and not synced, and may take it for durable.
    Process,
}

/// Tells a story for each change of a start, until one says that the start had no more of them.
/// The seed that a failure names ends in the number of the change.
fn at_each_change(story: impl AsyncFn(Sim, End, u64) -> bool + Sync) {
    for (end, first_seed) in [(End::Power, 0), (End::Process, 1_000)] {
        let (mut change, mut was_cut) = (0, true);
        while was_cut {
            run(first_seed + change, async |sim| was_cut = story(sim, end, change).await);
            change += 1;
        }
        assert!(change > 20, "a first start has more changes than {change}");
    }
}

/// Has a node end instead of a change of its start; whether it came to that one.
async fn cut_short(
    sim: &Sim,
    node: u64,
    join: Option<JoinSettings>,
    end: End,
    change: u64,
) -> bool {
    match end {
        End::Power => sim.crash_instead_of_change(NodeId(node), change),
        End::Process => sim.kill_instead_of_change(NodeId(node), change),
    }
    let (_, start) = begin_start(sim, node, join, LEVELS);
    start.await.map(|started| started.expect("nothing is in its way")).is_err()
}

/// P1: what is written now outlives a loss of power of all nodes, and so do their drives.
async fn keeps_a_file(cluster: &mut Cluster) {
    let (share, content) = (cluster.share(1).await, long(1_000, 1));
    let file = cluster.upload(1, &share, "kept", &content).await;
    let written = cluster.node(1).1.ops().raft().status().last_entry;
    // Enough for the log to be purged.
    for number in 0..100 {
        let folder = format!(r#"{{"name":"{number}","share_id":"{share}"}}"#);
        cluster.ask(1, "POST", "/folders", &folder).await;
    }
    for (world, node) in cluster.nodes.iter().flatten() {
        let raft = node.ops().raft().clone();
        let log = on(world, async move { raft.marks(0).await }).await;
        assert!(log.first().map(|mark| mark.index) > written, "the tables alone have the file");
    }
    let drives = |cluster: &Cluster, number| -> Vec<_> {
        cluster.node(number).1.ops().store().drives().iter().map(|drive| drive.id).collect()
    };
    let numbers = 1..=cluster.nodes.len();
    let before: Vec<_> = numbers.clone().map(|number| drives(cluster, number)).collect();
    numbers.clone().for_each(|number| cluster.crash(number));
    for (number, before) in numbers.zip(before) {
        cluster.restart(number).await;
        assert_eq!(drives(cluster, number), before);
        assert!(cluster.content(number, &file).await == content);
    }
}

#[test]
fn a_founder_that_ends_at_any_moment_of_its_first_start_starts_again() {
    at_each_change(async |sim, end, change| {
        let was_cut = cut_short(&sim, 1, None, end, change).await;
        keeps_a_file(&mut Cluster::of(sim, 1).await).await;
        was_cut
    });
}

#[test]
fn a_node_that_ends_at_any_moment_of_its_joining_joins_once_with_the_same_token() {
    at_each_change(async |sim, end, change| {
        let mut cluster = Cluster::of(sim.clone(), 1).await;
        let join = cluster.invitation().await;
        let was_cut = cut_short(&sim, 2, Some(join.clone()), end, change).await;
        cluster.nodes.push(Some(start(&sim, 2, Some(join)).await.expect("it may join")));
        keeps_a_file(&mut cluster).await;

        let (world, node) = cluster.node(2);
        let ops = node.ops().clone();
        let nodes = async move { ops.read_local(|tables| table::all::<Nodes>(tables, &())).await };
        let nodes = on(world, nodes).await.expect("tables");
        let drives: Vec<usize> = nodes.iter().map(|(_, node)| node.drives.len()).collect();
        assert_eq!(drives, [1, 1]);
        was_cut
    });
}

#[test]
fn a_node_that_is_killed_as_it_asks_to_join_and_then_loses_power_joins_with_the_same_token() {
    const CHANGES: u64 = 20;
    // So many reach beyond the writing down of the answer: from then on it needs no token.
    run(0, async |sim| {
        let cluster = Cluster::of(sim.clone(), 1).await;
        let join = cluster.invitation().await;
        assert!(cut_short(&sim, 2, Some(join), End::Power, CHANGES - 1).await);
        let (_, node) = start(&sim, 2, None).await.expect("it has joined");
        assert_eq!(node.ops().raft().status().members.len(), 2);
    });
    for seed in 0..CHANGES * CHANGES {
        let (first, second) = (seed / CHANGES, seed % CHANGES);
        run(seed, async |sim| {
            let cluster = Cluster::of(sim.clone(), 1).await;
            let join = cluster.invitation().await;
            assert!(cut_short(&sim, 2, Some(join.clone()), End::Process, first).await);
            assert!(cut_short(&sim, 2, Some(join.clone()), End::Power, second).await);
            start(&sim, 2, Some(join)).await.expect("it may join");
        });
    }
}
