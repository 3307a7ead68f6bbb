//! The encryption job under conditions that make it wait.

use std::path::Path;

use chunkstore::Selection;
use node_base::crypto::SecretKey;
use node_base::{Duration, NodeId};
use node_world::OpenMode;
use simulator_world::DiskFaults;

use super::{Cluster, KEY_FILE, noise, on, run};

pub(super) fn write_key_files(cluster: &Cluster, byte: u8) {
    for (world, _) in cluster.nodes.iter().flatten() {
        let file = world.disk().open(Path::new(KEY_FILE), OpenMode::Create).unwrap();
        file.write_at(SecretKey::from_bytes([byte; 32]).to_text().as_bytes(), 0).unwrap();
    }
}

pub(super) async fn enable(cluster: &Cluster) {
    write_key_files(cluster, 1);
    let (world, node) = cluster.node(1);
    let (ops, root) = (node.ops().clone(), SecretKey::from_bytes([2; 32]));
    on(world, async move { ops.keys().enable(&root).await }).await.unwrap();
}

/// Waits until the status has contained this text for five seconds.
pub(super) async fn settles_at(cluster: &Cluster, text: &str) {
    let (mut status, mut seen) = (String::new(), 0);
    for _ in 0..200 {
        status = cluster.fetch(1, "GET", "/admin/encryption", "").await.replace('"', "");
        seen = if status.contains(text) { seen + 1 } else { 0 };
        if seen > 5 {
            return;
        }
        cluster.sim.sleep(Duration::from_secs(1)).await;
    }
    panic!("no {text} in {status}");
}

pub(super) async fn plain_records(cluster: &Cluster, number: usize) -> u64 {
    let (world, node) = cluster.node(number);
    let store = node.ops().store().clone();
    on(world, async move { store.count_records(Selection::Plaintext).await }).await.unwrap()
}

#[test]
fn the_job_waits_for_an_old_request_and_for_a_node_that_is_out() {
    run(1, async |sim| {
        let mut cluster = Cluster::of(sim.clone(), 3).await;
        cluster.wait_for_voters(&[1, 2, 3]).await;
        let content = noise(200_000, 1);
        let file = cluster.upload(1, &cluster.share(1).await, "a", &content).await;
        let request = cluster.node(2).1.ops().lease().ticket();
        enable(&cluster).await;
        settles_at(&cluster, "waiting_for:uploads,waiting_nodes:[2]").await;
        assert_ne!(plain_records(&cluster, 3).await, 0);
        cluster.crash(3);
        drop(request);
        sim.sleep(Duration::from_secs(30)).await;
        settles_at(&cluster, "waiting_for:nodes,waiting_nodes:[3]").await;
        cluster.restart(3).await;
        write_key_files(&cluster, 1);
        settles_at(&cluster, "state:complete").await;
        for number in 1..=3 {
            assert_eq!(plain_records(&cluster, number).await, 0);
            assert!(cluster.content(number, &file).await == content);
        }
    });
}

#[test]
fn a_wrong_key_pauses_a_rotation_and_loses_nothing() {
    run(2, async |sim| {
        let cluster = Cluster::of(sim, 1).await;
        let file = cluster.upload(1, &cluster.share(1).await, "a", "content").await;
        enable(&cluster).await;
        settles_at(&cluster, "state:complete").await;
        write_key_files(&cluster, 9);
        // The cached keys expire.
        cluster.sim.sleep(Duration::from_secs(301)).await;
        cluster.fetch(1, "POST", "/admin/encryption/rotate", "{}").await;
        settles_at(&cluster, "lost_chunks:0,waiting_for:key").await;
        write_key_files(&cluster, 1);
        settles_at(&cluster, "state:complete").await;
        assert_eq!(cluster.content(1, &file).await, "content");
    });
}

#[test]
fn lost_chunks_are_reported_until_they_are_uploaded_again() {
    run(3, async |sim| {
        let mut cluster = Cluster::of(sim.clone(), 1).await;
        let share = cluster.share(1).await;
        let file = cluster.upload(1, &share, "a", "content").await;
        cluster.crash(1);
        sim.lose(NodeId(1), Path::new("/data/chunks")).unwrap();
        cluster.restart(1).await;
        enable(&cluster).await;
        settles_at(&cluster, "state:incomplete").await;
        let jobs = cluster.fetch(1, "GET", "/jobs?scope=cluster&status=failed", "").await;
        assert!(jobs.contains("could not be encrypted: 1."), "{jobs}");
        cluster.upload(1, &share, "b", "content").await;
        settles_at(&cluster, "state:complete").await;
        assert_eq!(cluster.content(1, &file).await, "content");
    });
}

#[test]
fn a_drive_that_is_three_quarters_full_is_converted() {
    run(4, async |sim| {
        let mut cluster = Cluster::of(sim.clone(), 1).await;
        let chunks = crate::ChunkSettings {
            pack_bytes: 1 << 16,
            reserve_bytes: 1 << 17,
            ..Default::default()
        };
        cluster.crash(1);
        let settings = crate::Settings { chunks, ..super::settings(None) };
        let (world, start) = super::begin_start_with(&sim, 1, settings, node_base::LEVELS);
        cluster.nodes[0] = Some((world, start.await.unwrap().unwrap()));
        let (share, mut files) = (cluster.share(1).await, Vec::new());
        for n in 0..60 {
            files.push(cluster.upload(1, &share, &n.to_string(), &noise(60_000, n)).await);
        }
        let used = cluster.node(1).1.ops().store().stats().drives[0].pack_bytes;
        let faults = DiskFaults { capacity: Some(used / 3 * 4), ..DiskFaults::default() };
        sim.set_disk_faults_below(NodeId(1), Path::new("/data/chunks"), faults).unwrap();
        let free = cluster.node(1).1.ops().store().stats().drives[0].free_bytes.unwrap();
        assert!(free < used / 2, "{free} of {used}");
        enable(&cluster).await;
        settles_at(&cluster, "state:complete").await;
        assert_eq!(plain_records(&cluster, 1).await, 0);
        for (n, file) in (0..).zip(files) {
            assert!(cluster.content(1, &file).await == noise(60_000, n));
        }
    });
}
