//! Interrupts a node's first start at each disk write in turn. Random simulations seldom do,
//! because the first start is brief and happens once.

use node_base::{LEVELS, NodeId};
use raft_meta::table::{self, cluster::Nodes};
use simulator_world::{Sim, sample_cases};

use super::{Cluster, begin_start, noise, on, run, start};
use crate::JoinSettings;

#[derive(Clone, Copy)]
enum Crash {
    Power,
    /// The next start sees unsynced writes, and may mistake them for durable.
    Process,
}

/// Runs `scenario` for each disk write, until it reports that the start finished first. A failing
/// seed ends in the number of the write.
fn at_each_change(scenario: impl AsyncFn(Sim, Crash, u64) -> bool + Sync) {
    for (crash, first_seed) in [(Crash::Power, 0), (Crash::Process, 1_000)] {
        for change in sample_cases(0.., 7) {
            let mut crashed = false;
            run(first_seed + change, async |sim| crashed = scenario(sim, crash, change).await);
            if !crashed {
                assert!(change >= 20, "a first start has more changes than {change}");
                break;
            }
        }
    }
}

/// Crashes a starting node at disk write number `change`. Returns whether it got that far.
async fn crash_start(
    sim: &Sim,
    node: u64,
    join: Option<JoinSettings>,
    crash: Crash,
    change: u64,
) -> bool {
    match crash {
        Crash::Power => sim.crash_instead_of_change(NodeId(node), change),
        Crash::Process => sim.kill_instead_of_change(NodeId(node), change),
    }
    let (_, start) = begin_start(sim, node, join, LEVELS);
    start.await.map(|started| started.unwrap()).is_err()
}

/// P1: a new file and the drives' identities survive a power loss on all nodes.
async fn check_durability(cluster: &mut Cluster) {
    let (share, content) = (cluster.share(1).await, noise(1_000, 1));
    let file = cluster.upload(1, &share, "kept", &content).await;
    let written = cluster.node(1).1.ops().raft().status().last_entry;
    // Enough for the log to be purged.
    for number in 0..100 {
        let folder = format!(r#"{{"name":"{number}","share_id":"{share}"}}"#);
        cluster.fetch(1, "POST", "/folders", &folder).await;
    }
    for (world, node) in cluster.nodes.iter().flatten() {
        let raft = node.ops().raft().clone();
        let log = on(world, async move { raft.entry_digests(0).await }).await;
        assert!(log.first().map(|mark| mark.index) > written, "the file's entry is purged");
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
fn a_bootstrap_survives_a_crash_at_any_write() {
    at_each_change(async |sim, crash, change| {
        let crashed = crash_start(&sim, 1, None, crash, change).await;
        check_durability(&mut Cluster::of(sim, 1).await).await;
        crashed
    });
}

#[test]
fn a_join_survives_a_crash_at_any_write_and_adds_one_node() {
    at_each_change(async |sim, crash, change| {
        let mut cluster = Cluster::of(sim.clone(), 1).await;
        let join = cluster.join_settings().await;
        let crashed = crash_start(&sim, 2, Some(join.clone()), crash, change).await;
        cluster.nodes.push(Some(start(&sim, 2, Some(join)).await.expect("the join succeeds")));
        check_durability(&mut cluster).await;

        let (world, node) = cluster.node(2);
        let ops = node.ops().clone();
        let nodes = async move { ops.read_local(|tables| table::all::<Nodes>(tables, &())).await };
        let nodes = on(world, nodes).await.unwrap();
        let drives: Vec<usize> = nodes.iter().map(|(_, node)| node.drives.len()).collect();
        assert_eq!(drives, [1, 1]);
        crashed
    });
}

#[test]
fn a_node_that_is_killed_as_it_asks_to_join_and_then_loses_power_joins_with_the_same_token() {
    const CHANGES: u64 = 20;
    // `CHANGES` reaches past the write of the identity, after which no token is needed.
    run(0, async |sim| {
        let cluster = Cluster::of(sim.clone(), 1).await;
        let join = cluster.join_settings().await;
        assert!(crash_start(&sim, 2, Some(join), Crash::Power, CHANGES - 1).await);
        let (_, node) = start(&sim, 2, None).await.unwrap();
        assert_eq!(node.ops().raft().status().members.len(), 2);
    });
    for seed in sample_cases(0..CHANGES * CHANGES, 7) {
        let (first, second) = (seed / CHANGES, seed % CHANGES);
        run(seed, async |sim| {
            let cluster = Cluster::of(sim.clone(), 1).await;
            let join = cluster.join_settings().await;
            assert!(crash_start(&sim, 2, Some(join.clone()), Crash::Process, first).await);
            assert!(crash_start(&sim, 2, Some(join.clone()), Crash::Power, second).await);
            start(&sim, 2, Some(join)).await.expect("the join succeeds");
        });
    }
}
