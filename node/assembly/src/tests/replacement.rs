//! Growing a cluster, and replacing a dead node as the runbook describes it.

use std::path::Path;

use axum::body::Body;
use axum::http::Request;
use node_base::{Duration, LEVELS, NodeId};
use raft_meta::table::cluster::{DesiredRole, Nodes};
use raft_meta::{Reader, table};
use simulator_world::DiskFaults;

use super::{Cluster, noise, on, run, send};

/// The lines of a node's metrics that start with this name.
async fn metric(cluster: &Cluster, number: usize, name: &str) -> Vec<String> {
    let (world, node) = cluster.node(number);
    let request = Request::get("/metrics").body(Body::empty()).expect("a request");
    let (_, text) = on(world, send(node.metrics_router(), request)).await;
    text.lines().filter_map(|line| line.strip_prefix(name)).map(str::to_owned).collect()
}

#[test]
fn replacing_a_dead_node_re_encodes_nothing() {
    run(21, async |sim| {
        let mut cluster = Cluster::of(sim.clone(), 3).await;
        cluster.wait_for_voters(&[1, 2, 3]).await;
        // A file written before the layout has all three nodes would rightly be re-encoded.
        sim.sleep(Duration::from_secs(5)).await;
        let share = cluster.share(1).await;
        let mut files = Vec::new();
        for salt in 0..4 {
            files.push(cluster.upload(1, &share, &salt.to_string(), &noise(200_000, salt)).await);
        }
        cluster.crash(3);
        // Until node 3 is marked out, the layout has four nodes and asks for 2+2.
        cluster.grow(4).await;
        let (world, ops) = (cluster.node(1).0.clone(), cluster.node(1).1.ops().clone());
        let remove = |ops: crate::Ops| async move { ops.cluster().remove_drained(NodeId(3)).await };
        while on(&world, remove(ops.clone())).await.is_err() {
            sim.sleep(Duration::from_secs(5)).await;
        }
        sim.sleep(Duration::from_secs(40)).await;
        for number in [1, 2, 4] {
            let count = metric(&cluster, number, "scaidrive_chunks_reencoded_total ").await;
            assert_eq!(count, ["0"], "node {number}");
        }
        for (salt, file) in (0..).zip(&files) {
            assert!(cluster.content(4, file).await == noise(200_000, salt));
        }
    });
}

#[test]
fn only_the_leader_reports_lag_and_only_for_nodes_that_respond() {
    run(22, async |sim| {
        let mut cluster = Cluster::of(sim.clone(), 3).await;
        cluster.wait_for_voters(&[1, 2, 3]).await;
        cluster.crash(3);
        sim.sleep(Duration::from_secs(5)).await;
        let lag = metric(&cluster, 1, "scaidrive_raft_node_lag_entries").await;
        assert_eq!(lag, ["{node=\"1\"} 0", "{node=\"2\"} 0"]);
        assert!(metric(&cluster, 2, "scaidrive_raft_node_lag_entries").await.is_empty());
    });
}

/// Restarts a node, which then takes an hour to mark another out or to look for repairs.
async fn without_timers(cluster: &mut Cluster, number: usize) {
    let mut settings = super::settings(None);
    (settings.raft.out_after_ms, settings.chunks.care_seconds) = (3_600_000, 3_600);
    cluster.crash(number);
    let (world, start) = super::begin_start_with(&cluster.sim, number as u64, settings, LEVELS);
    let node = start.await.expect("the node is up").expect("a member restarts");
    cluster.nodes[number - 1] = Some((world, node));
}

async fn upload_small(cluster: &Cluster, count: u32) -> Vec<String> {
    let (share, mut files) = (cluster.share(1).await, Vec::new());
    for salt in 0..count {
        files.push(cluster.upload(1, &share, &salt.to_string(), &noise(128, salt)).await);
    }
    files
}

async fn drain(cluster: &Cluster, number: u64) {
    let (world, ops) = (&cluster.node(1).0, cluster.node(1).1.ops().clone());
    let drain = async move {
        Box::pin(ops.cluster().set_desired_role(NodeId(number), DesiredRole::Drains)).await
    };
    on(world, drain).await.expect("the cluster has a quorum");
}

async fn is_out(cluster: &Cluster, number: u64) -> bool {
    let (world, ops) = (&cluster.node(1).0, cluster.node(1).1.ops().clone());
    let status = on(world, async move { Box::pin(ops.cluster().cluster_status()).await }).await;
    status.expect("readable").nodes.iter().any(|it| it.row.id == NodeId(number) && it.row.is_out)
}

fn reencoded(cluster: &Cluster) -> u64 {
    cluster.nodes.iter().flatten().map(|it| it.1.ops().store().stats().reencoded_chunks).sum()
}

const ONE_MAY_FAIL: &str = r#""tolerated_node_failures":1"#;

#[test]
fn draining_a_dead_node_replaces_it_without_any_timer() {
    run(23, async |sim| {
        let mut cluster = Cluster::of(sim.clone(), 3).await;
        cluster.wait_for_voters(&[1, 2, 3]).await;
        for number in [2, 1] {
            without_timers(&mut cluster, number).await;
        }
        cluster.until("/cluster/health", ONE_MAY_FAIL).await;
        let files = upload_small(&cluster, 12).await;
        cluster.crash(3);
        cluster.grow(4).await;
        drain(&cluster, 3).await;
        cluster.until("/cluster/health", ONE_MAY_FAIL).await;
        assert_eq!(reencoded(&cluster), 0);
        cluster.crash(2);
        for (salt, file) in (0..).zip(&files) {
            assert!(cluster.content(4, file).await == noise(128, salt));
        }
    });
}

#[test]
fn a_drain_marks_out_neither_a_live_node_nor_one_that_may_hold_the_only_copy() {
    run(24, async |sim| {
        let mut cluster = Cluster::of(sim.clone(), 1).await;
        without_timers(&mut cluster, 1).await;
        upload_small(&cluster, 2).await;
        // Without the space to re-encode, the chunks keep their single copy.
        let full = DiskFaults { capacity: Some(0), ..DiskFaults::default() };
        sim.set_disk_faults_below(NodeId(1), Path::new("/data/chunks"), full).expect("a path");
        cluster.grow(2).await;
        drain(&cluster, 2).await;
        assert!(!is_out(&cluster, 2).await);
        cluster.crash(2);
        drain(&cluster, 2).await;
        assert!(!is_out(&cluster, 2).await);
    });
}

#[test]
fn growth_waits_for_a_joining_node_and_then_re_encodes_each_chunk_once_in_batches() {
    const FILES: u32 = 90;
    run(25, async |sim| {
        let mut cluster = Cluster::of(sim.clone(), 1).await;
        without_timers(&mut cluster, 1).await;
        upload_small(&cluster, FILES).await;
        // Node 3 is admitted, and stops before it has registered its drives.
        let join = cluster.join_settings().await;
        let (joining, start) = super::begin_start(&sim, 3, Some(join), LEVELS);
        let admitted = |tables: &dyn Reader| table::has::<Nodes>(tables, &(3,));
        let (world, ops) = (cluster.node(1).0.clone(), cluster.node(1).1.ops().clone());
        let is_admitted = |ops: crate::Ops| async move { ops.read_local(admitted).await };
        while !on(&world, is_admitted(ops.clone())).await.expect("readable") {
            sim.sleep(Duration::from_millis(1)).await;
        }
        sim.pause(NodeId(3));
        cluster.grow(2).await;
        sim.sleep(Duration::from_secs(5)).await;
        assert_eq!(reencoded(&cluster), 0);

        sim.resume(NodeId(3));
        let third = start.await.expect("the node is up").expect("the join succeeds");
        cluster.nodes.push(Some((joining, third)));
        let applied = ops.raft().applied();
        cluster.until("/cluster/health", ONE_MAY_FAIL).await;
        assert_eq!(reencoded(&cluster), u64::from(FILES));
        let commands = ops.raft().applied() - applied;
        assert!(commands < 30, "{commands} commands");
    });
}
