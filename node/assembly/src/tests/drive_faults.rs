//! Drives that cannot be written, that are newer than the metadata, or that are another node's.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use node_base::{Duration, LEVELS, NodeId};
use node_world::OpenMode;
use simulator_world::{DiskFaults, Sim};

use super::backups::copy_folder;
use super::{Cluster, begin_start_with, noise, on, run, settings};
use crate::recover::recover;
use crate::{REPLACEMENT_MARK, Settings, StartError};

const FIRST: NodeId = NodeId(1);
const FOLDERS: [&str; 2] = ["/data", "/x"];

/// Replaces a folder of one stopped machine with that of another.
fn transfer(sim: &Sim, from: u64, to: u64, folder: &str) {
    sim.lose(NodeId(to), Path::new(folder)).unwrap();
    copy_folder(&sim.world(NodeId(from)), &sim.world(NodeId(to)), Path::new(folder));
}

fn unwritable(error: ErrorKind) -> DiskFaults {
    DiskFaults { write_error: Some(error), ..DiskFaults::default() }
}

#[test]
fn a_full_a_read_only_and_a_dead_drive_can_be_drained() {
    let full = DiskFaults { free: Some(0), ..unwritable(ErrorKind::StorageFull) };
    let dead = DiskFaults { read_error: 1.0, sync_error: true, ..unwritable(ErrorKind::Other) };
    for faults in [full, unwritable(ErrorKind::ReadOnlyFilesystem), dead] {
        run(61, async |sim| {
            let (mut cluster, mut files) = Cluster::filled(&sim, 3, &FOLDERS).await;
            let drive = cluster.node(2).1.ops().store().drive_reports().remove(1);
            assert!(drive.live_bytes > 0);
            sim.set_disk_faults_below(NodeId(2), Path::new("/x"), faults).unwrap();
            let change = format!(r#"{{"drain_drives":["{}"]}}"#, drive.id.unwrap());
            cluster.fetch(1, "POST", "/cluster/layout/apply", &change).await;
            cluster.until("/cluster/drives", r#""usage":"drained""#).await;
            cluster.until("/cluster/health", r#""tolerated_node_failures":1"#).await;
            let deleted = files.pop().unwrap();
            let live_bytes = || cluster.node(2).1.ops().store().drive_reports()[0].live_bytes;
            let before = live_bytes();
            cluster.fetch(1, "DELETE", &format!("/files/{deleted}?permanent=true"), "").await;
            sim.sleep(Duration::from_secs(60)).await;
            cluster.until("/cluster/gc", r#""reaped_chunks":0"#).await;
            assert!(live_bytes() < before);
            cluster.until("/cluster/health", r#""is_settled":true"#).await;
            cluster.restart_on(2, &["/data"]).await.unwrap();
            cluster.crash(3);
            cluster.assert_readable(&files).await;
        });
    }
}

#[test]
fn a_node_with_a_read_only_drive_can_be_drained_and_another_one_too() {
    for drained in [4, 2] {
        run(62, async |sim| {
            let (mut cluster, files) = Cluster::filled(&sim, 4, &FOLDERS).await;
            let read_only = unwritable(ErrorKind::ReadOnlyFilesystem);
            sim.set_disk_faults_below(NodeId(4), Path::new("/x"), read_only).unwrap();
            let change = format!(r#"{{"drain_nodes":[{drained}],"accept_lower_tolerance":true}}"#);
            cluster.fetch(1, "POST", "/cluster/layout/apply", &change).await;
            cluster.until("/cluster/nodes", r#""is_needed":false"#).await;
            cluster.crash(drained);
            cluster.assert_readable(&files).await;
        });
    }
}

/// P1. The copy is taken from a stopped node, or is a snapshot of a running one.
#[test]
fn a_node_does_not_start_on_metadata_that_is_older_than_a_drive() {
    for is_snapshot in [false, true] {
        run(63, async |sim| {
            let (mut cluster, files) = Cluster::filled(&sim, 1, &FOLDERS).await;
            if is_snapshot {
                copy_folder(&cluster.node(1).0, &sim.world(NodeId(8)), Path::new("/data"));
            } else {
                cluster.crash(1);
                transfer(&sim, 1, 8, "/data");
                cluster.restart_on(1, &FOLDERS).await.unwrap();
            }
            let (share, content) = (cluster.share_of(&files[0]).await, noise(90_000, 9));
            let newer = cluster.upload(1, &share, "newer", &content).await;
            sim.sleep(Duration::from_secs(if is_snapshot { 31 } else { 0 })).await;
            cluster.crash(1);
            transfer(&sim, 1, 9, "/data");
            transfer(&sim, 8, 1, "/data");
            // A service manager repeats the start.
            for _ in 0..8 {
                let refused = cluster.restart_on(1, &FOLDERS).await;
                let Err(StartError::OldMetadata { drive, .. }) = refused else {
                    panic!("{refused:?}");
                };
                assert_eq!(drive, Path::new("/x"));
            }
            transfer(&sim, 9, 1, "/data");
            cluster.restart_on(1, &FOLDERS).await.unwrap();
            assert!(cluster.content(1, &newer).await == content);
        });
    }
}

/// The second recovery starts over from the same copy, so it is behind the first one.
#[test]
fn a_recovery_accepts_older_metadata() {
    run(64, async |sim| {
        let (mut cluster, files) = Cluster::filled(&sim, 1, &FOLDERS).await;
        cluster.crash(1);
        transfer(&sim, 1, 8, "/data");
        cluster.restart_on(1, &FOLDERS).await.unwrap();
        for _ in 0..2 {
            cluster.crash(1);
            transfer(&sim, 8, 1, "/data");
            let data_dirs = FOLDERS.map(PathBuf::from).to_vec();
            let (settings, world) = (Settings { data_dirs, ..settings(None) }, sim.world(FIRST));
            let inner = world.clone();
            on(&world, async move { recover(&inner, &settings, false, true).await }).await.unwrap();
            cluster.restart_on(1, &FOLDERS).await.unwrap();
            cluster.assert_readable(&files).await;
        }
    });
}

#[test]
fn another_nodes_drive_is_named_and_replaces_none() {
    run(65, async |sim| {
        let (mut cluster, files) = Cluster::filled(&sim, 3, &FOLDERS).await;
        cluster.crash(2);
        cluster.crash(3);
        transfer(&sim, 2, 8, "/x");
        transfer(&sim, 3, 2, "/x");
        let world = sim.world(NodeId(2));
        world.disk().open(&Path::new("/x").join(REPLACEMENT_MARK), OpenMode::Create).unwrap();
        world.disk().sync_folder(Path::new("/x")).unwrap();
        cluster.restart_on(2, &FOLDERS).await.unwrap();
        transfer(&sim, 8, 3, "/x");
        cluster.restart_on(3, &FOLDERS).await.unwrap();
        cluster.until("/cluster/health", "node 2: the drive /x belongs to node 3").await;
        cluster.until("/cluster/health", "node 3: the drive /x belongs to node 2").await;
        cluster.crash(2);
        cluster.crash(3);
        transfer(&sim, 2, 3, "/x");
        transfer(&sim, 8, 2, "/x");
        for number in [2, 3] {
            cluster.restart_on(number, &FOLDERS).await.unwrap();
            assert!(cluster.node(number).1.ops().store().missing_drives().is_empty());
        }
        cluster.assert_readable(&files).await;
    });
}

#[test]
fn a_replaced_drive_and_a_first_zone_raise_no_false_alarm() {
    run(66, async |sim| {
        let (mut cluster, _) = Cluster::filled(&sim, 3, &["/data"]).await;
        cluster.crash(3);
        sim.lose(NodeId(3), Path::new("/data/chunks")).unwrap();
        cluster.restart_on(3, &["/data"]).await.unwrap();
        for number in [1, 3].repeat(20) {
            let health = cluster.fetch(number, "GET", "/cluster/health", "").await;
            assert!(!health.contains("may be unreadable"), "{health}");
            sim.sleep(Duration::from_millis(100)).await;
        }
        cluster.until("/cluster/health", r#""is_settled":true"#).await;
        cluster.crash(3);
        let zoned = Settings { zone: "b".to_owned(), ..settings(None) };
        let (world, start) = begin_start_with(&sim, 3, zoned, LEVELS);
        cluster.nodes[2] = Some((world, start.await.unwrap().unwrap()));
        let health = cluster.until("/cluster/health", r#""is_settled":true"#).await;
        assert!(health.contains(r#""tolerated_node_failures":1"#), "{health}");
        assert!(health.contains("First set `zone`"), "{health}");
    });
}

/// A node that was away for 20 seconds is out, so the others have begun to rebuild its shards.
#[test]
fn the_start_of_one_node_raises_no_false_alarm() {
    for (nodes, seconds) in [(3, 0), (3, 8), (3, 22), (5, 0), (5, 8), (5, 30)] {
        run(67, async |sim| {
            let (mut cluster, files) = Cluster::filled(&sim, nodes, &FOLDERS).await;
            let share = cluster.share_of(&files[0]).await;
            cluster.crash(3);
            if seconds > 0 {
                cluster.upload(1, &share, "meanwhile", &noise(200_000, 9)).await;
                sim.sleep(Duration::from_secs(seconds)).await;
            }
            cluster.restart_on(3, &FOLDERS).await.unwrap();
            for number in [3, 1, 2].repeat(20) {
                let health = cluster.fetch(number, "GET", "/cluster/health", "").await;
                assert!(!health.contains("may be unreadable"), "{nodes}, {seconds}: {health}");
                sim.sleep(Duration::from_millis(100)).await;
            }
        });
    }
}
