//! Drives that are unmounted, replaced, full or drained, and previews of layout changes.

use std::path::{Path, PathBuf};

use axum::http::StatusCode;
use bytes::Bytes;
use chunkstore::Selection;
use node_base::{Duration, Generation, LEVELS, NodeId, TenantId};
use node_world::OpenMode;
use simulator_world::{DiskFaults, Sim};

use super::conversion::{enable, plain_records, settles_at, write_key_files};
use super::{Cluster, begin_start_with, noise, on, run, settings, text};
use crate::{ChunkSettings, REPLACEMENT_MARK, Settings, StartError};

const FIRST: NodeId = NodeId(1);
const FILE_BYTES: usize = 200_000;

fn number(json: &str, name: &str) -> u64 {
    let (_, rest) = json.split_once(&format!("\"{name}\":")).expect(json);
    rest.split([',', '}']).next().unwrap().parse().expect(json)
}

fn limit(sim: &Sim, node: u64, folder: &str, bytes: u64) {
    let faults = DiskFaults { capacity: Some(bytes), ..DiskFaults::default() };
    sim.set_disk_faults_below(NodeId(node), Path::new(folder), faults).unwrap();
}

impl Cluster {
    pub(super) async fn restart_on(
        &mut self,
        number: usize,
        folders: &[&str],
    ) -> Result<(), StartError> {
        self.crash(number);
        let data_dirs = folders.iter().map(PathBuf::from).collect();
        let (pack_bytes, reserve_bytes) = (1 << 16, 1 << 16);
        let chunks = ChunkSettings { pack_bytes, reserve_bytes, care_seconds: 2, ..<_>::default() };
        let settings = Settings { data_dirs, chunks, ..settings(None) };
        let (world, start) = begin_start_with(&self.sim, number as u64, settings, LEVELS);
        self.nodes[number - 1] = Some((world, start.await.unwrap()?));
        Ok(())
    }

    /// Restarts the first node after moving drives from one path to another.
    async fn remount(&mut self, moves: &[(&str, &str)], folders: &[&str]) {
        self.crash(1);
        for &(from, to) in moves {
            self.sim.relocate(FIRST, Path::new(from), Path::new(to)).unwrap();
        }
        self.restart_on(1, folders).await.unwrap();
    }

    /// Stores a chunk like one that a purged tenant left behind, and returns that tenant.
    pub(super) async fn store_for_unknown_tenant(&self, number: usize) -> TenantId {
        let (store, tenant) = (self.node(number).1.ops().store().clone(), TenantId::from(7));
        let (generation, content) = (Generation::new(0, 1).unwrap(), Bytes::from_static(b"purged"));
        let put = async move { store.put(tenant, generation, content, None).await };
        on(&self.node(number).0, Box::pin(put)).await.unwrap();
        tenant
    }

    async fn holds(&self, tenant: TenantId) -> bool {
        let store = self.node(1).1.ops().store().clone();
        let count = async move { store.count_records(Selection::Tenant(tenant)).await };
        on(&self.node(1).0, count).await.unwrap() > 0
    }

    /// Starts a cluster whose nodes have these data directories, and uploads files.
    pub(super) async fn filled(sim: &Sim, nodes: usize, folders: &[&str]) -> (Self, Vec<String>) {
        let mut cluster = Self::of(sim.clone(), nodes as u64).await;
        for number in 1..=nodes {
            cluster.restart_on(number, folders).await.unwrap();
        }
        cluster.until("/cluster/health", r#""is_settled":true"#).await;
        let (share, mut files) = (cluster.share(1).await, Vec::new());
        for n in 0..8 {
            files.push(cluster.upload(1, &share, &n.to_string(), &noise(FILE_BYTES, n)).await);
        }
        (cluster, files)
    }

    pub(super) async fn until(&self, path: &str, expected: &str) -> String {
        let mut response = String::new();
        for _ in 0..100 {
            response = self.fetch(1, "GET", path, "").await;
            if response.contains(expected) {
                return response;
            }
            self.sim.sleep(Duration::from_secs(1)).await;
        }
        panic!("no {expected} in {response}")
    }

    pub(super) async fn share_of(&self, file: &str) -> String {
        text(&self.fetch(1, "GET", &format!("/files/{file}"), "").await, "share_id").to_owned()
    }

    pub(super) async fn assert_readable(&self, files: &[String]) {
        for (n, file) in (0..).zip(files) {
            assert!(self.content(1, file).await == noise(FILE_BYTES, n));
        }
    }

    fn drive_sum(&self, figure: fn(&chunkstore::DriveStats) -> u64) -> u64 {
        let drives = self.nodes.iter().flatten().flat_map(|it| it.1.ops().store().stats().drives);
        drives.map(|drive| figure(&drive)).sum()
    }
}

#[test]
fn an_empty_directory_replaces_a_known_drive_only_on_request() {
    for is_upgrade in [false, true] {
        run(31, async |sim| {
            let folders = ["/data", "/second"];
            let (mut cluster, files) = Cluster::filled(&sim, 1, &folders).await;
            cluster.crash(1);
            sim.lose(FIRST, Path::new("/second")).unwrap();
            if is_upgrade {
                sim.lose(FIRST, Path::new("/data/drives")).unwrap();
            }
            for _ in 0..2 {
                cluster.restart_on(1, &folders).await.unwrap();
                assert_eq!(cluster.node(1).0.disk().list(Path::new("/second")).unwrap(), []);
                cluster.until("/cluster/health", "drive replace").await;
                cluster.until("/cluster/drives", r#""path":"/second","state":"missing""#).await;
            }
            let (disk, second) = (cluster.node(1).0.disk(), Path::new("/second"));
            disk.open(&second.join(REPLACEMENT_MARK), OpenMode::Create).unwrap();
            disk.sync_folder(second).unwrap();
            cluster.restart_on(1, &folders).await.unwrap();
            cluster.until("/cluster/health", r#""tolerated_drive_failures":1"#).await;
            assert_eq!(cluster.node(1).0.disk().list(second).unwrap().len(), 1, "no mark");
            cluster.assert_readable(&files).await;
        });
    }
}

#[test]
fn drives_that_are_unmounted_at_the_upgrade_come_back_with_their_shards() {
    for folders in [&["/data", "/x"][..], &["/data", "/x", "/y"]] {
        run(40, async |sim| {
            let (mut cluster, files) = Cluster::filled(&sim, 1, folders).await;
            cluster.crash(1);
            sim.lose(FIRST, Path::new("/data/drives")).unwrap();
            for (from, to) in [("", "-away"), ("-away", "")] {
                cluster.crash(1);
                for folder in &folders[1..] {
                    let [from, to] = [from, to].map(|it| PathBuf::from(format!("{folder}{it}")));
                    sim.relocate(FIRST, &from, &to).unwrap();
                }
                cluster.restart_on(1, folders).await.unwrap();
                sim.sleep(Duration::from_secs(20)).await;
                assert_eq!(cluster.node(1).1.ops().store().stats().reencoded_chunks, 0);
            }
            assert!(cluster.node(1).1.ops().store().missing_drives().is_empty());
            cluster.until("/cluster/health", r#""tolerated_drive_failures":1"#).await;
            cluster.assert_readable(&files).await;
        });
    }
}

#[test]
fn a_drive_stays_known_while_another_is_on_its_mount_point() {
    run(51, async |sim| {
        let folders = ["/data", "/x", "/y"];
        let (mut cluster, files) = Cluster::filled(&sim, 1, &folders).await;
        cluster.remount(&[("/x", "/away"), ("/y", "/x")], &folders).await;
        assert_eq!(cluster.node(1).1.ops().store().missing_drives(), [PathBuf::from("/y")]);
        cluster.remount(&[("/x", "/y"), ("/away", "/x")], &folders).await;
        assert!(cluster.node(1).1.ops().store().missing_drives().is_empty());
        cluster.assert_readable(&files).await;
    });
}

#[test]
fn a_drive_that_missed_the_encryption_brings_back_no_plain_shards_and_no_losses() {
    run(52, async |sim| {
        let folders = ["/data", "/x"];
        let (mut cluster, files) = Cluster::filled(&sim, 3, &folders).await;
        cluster.remount(&[("/x", "/away")], &folders).await;
        sim.sleep(Duration::from_secs(10)).await;
        enable(&cluster).await;
        settles_at(&cluster, "state:complete").await;
        cluster.remount(&[("/away", "/x")], &folders).await;
        write_key_files(&cluster, 1);
        for _ in 0..200 {
            assert_eq!(cluster.node(1).1.ops().store().stats().lost_chunks, 0);
            sim.sleep(Duration::from_millis(50)).await;
        }
        settles_at(&cluster, "state:complete").await;
        for number in 1..=3 {
            assert_eq!(plain_records(&cluster, number).await, 0);
        }
        cluster.assert_readable(&files).await;
    });
}

/// P5. Failing writes outlast several attempts, and a crash may follow them.
#[test]
fn a_returning_drive_is_wiped_of_tenants_that_no_longer_exist() {
    for (fails, crashes) in [(false, false), (true, false), (true, true)] {
        run(53, async |sim| {
            let folders = ["/data", "/x"];
            let (mut cluster, files) = Cluster::filled(&sim, 1, &folders).await;
            let tenant = cluster.store_for_unknown_tenant(1).await;
            // With a second shard in its pack, the wipe has to write.
            cluster.upload(1, &cluster.share(1).await, "small", "content").await;
            cluster.remount(&[("/x", "/away")], &folders).await;
            sim.sleep(Duration::from_secs(5)).await;
            assert!(cluster.holds(tenant).await);
            cluster.remount(&[("/away", "/x")], &folders).await;
            if fails {
                let set = |write_error| {
                    let faults = DiskFaults { write_error, ..DiskFaults::default() };
                    sim.set_disk_faults_below(FIRST, Path::new("/x"), faults).unwrap();
                };
                set(Some(std::io::ErrorKind::StorageFull));
                sim.sleep(Duration::from_secs(20)).await;
                assert!(cluster.holds(tenant).await);
                set(None);
            }
            if crashes {
                cluster.remount(&[], &folders).await;
            }
            sim.sleep(Duration::from_secs(20)).await;
            assert!(!cluster.holds(tenant).await);
            cluster.assert_readable(&files).await;
        });
    }
}

#[test]
fn a_drain_that_overfills_one_drive_is_refused_and_keeps_its_redundancy_if_forced() {
    run(41, async |sim| {
        let (mut cluster, files) = Cluster::filled(&sim, 1, &["/data", "/x", "/y"]).await;
        let drives = cluster.node(1).1.ops().store().drive_reports();
        limit(&sim, 1, "/data/chunks", drives[0].live_bytes * 3 / 2);
        let change =
            |force| format!(r#"{{"drain_drives":["{}"],"force":{force}}}"#, drives[2].id.unwrap());
        let (_, error) = cluster.call(1, "POST", "/cluster/layout/apply", &change(false)).await;
        assert!(error.contains("does not fit"), "{error}");
        cluster.fetch(1, "POST", "/cluster/layout/apply", &change(true)).await;
        sim.sleep(Duration::from_secs(100)).await;
        cluster.restart_on(1, &["/data", "/y"]).await.unwrap();
        cluster.assert_readable(&files).await;
    });
}

#[test]
fn a_first_directory_without_the_metadata_creates_no_cluster() {
    run(32, async |sim| {
        let (mut cluster, files) = Cluster::filled(&sim, 1, &["/data", "/second"]).await;
        let swapped = cluster.restart_on(1, &["/second", "/data"]).await;
        assert!(matches!(swapped, Err(StartError::WrongOrder { .. })), "{swapped:?}");
        let unmounted = cluster.restart_on(1, &["/empty", "/second"]).await;
        assert!(matches!(unmounted, Err(StartError::NoMetadata { .. })), "{unmounted:?}");
        cluster.restart_on(1, &["/data", "/second"]).await.unwrap();
        assert!(cluster.node(1).0.disk().list(Path::new("/second/raft")).is_err());
        cluster.assert_readable(&files).await;
    });
}

#[test]
fn a_replaced_drive_is_a_problem_until_it_is_rebuilt() {
    run(33, async |sim| {
        let (mut cluster, _) = Cluster::filled(&sim, 3, &["/data"]).await;
        cluster.crash(3);
        sim.lose(NodeId(3), Path::new("/data/chunks")).unwrap();
        cluster.restart_on(3, &["/data"]).await.unwrap();
        let health = cluster.fetch(3, "GET", "/cluster/health", "").await;
        assert!(health.contains("not rebuilt yet"), "{health}");
        assert_eq!(number(&health, "tolerated_node_failures"), 0);
        let health = cluster.until("/cluster/health", r#""is_settled":true"#).await;
        assert_eq!(number(&health, "tolerated_node_failures"), 1);
    });
}

#[test]
fn a_drain_must_fit_and_a_lower_tolerance_must_be_confirmed() {
    run(34, async |sim| {
        let (cluster, _) = Cluster::filled(&sim, 3, &["/data"]).await;
        let change = r#"{"drain_nodes":[3]}"#;
        let (status, error) = cluster.call(1, "POST", "/cluster/layout/apply", change).await;
        assert!(status.is_client_error() && error.contains("fewer failures"), "{error}");
        limit(&sim, 2, "/data/chunks", cluster.drive_sum(|it| it.pack_bytes) / 3 * 100 / 55);
        for path in ["/cluster/nodes/3/drain", "/cluster/layout/apply"] {
            let (status, error) = cluster.call(1, "POST", path, change).await;
            assert_eq!(status, StatusCode::UNPROCESSABLE_ENTITY, "{error}");
            assert!(error.contains("does not fit: node 2"), "{error}");
        }
        assert!(!cluster.fetch(1, "GET", "/cluster/nodes", "").await.contains("drains"));
    });
}

#[test]
fn staged_nodes_rewrite_the_content_once_and_a_short_drive_frees_the_old_shards() {
    run(35, async |sim| {
        let (mut cluster, files) = Cluster::filled(&sim, 3, &["/data"]).await;
        let before = cluster.drive_sum(|it| it.pack_bytes);
        cluster.fetch(1, "POST", "/cluster/layout/stage", "").await;
        for node in [4, 5] {
            cluster.grow(node).await;
            cluster.restart_on(node as usize, &["/data"]).await.unwrap();
            sim.sleep(Duration::from_secs(5)).await;
        }
        let change = r#"{"apply_staged":true}"#;
        let preview = cluster.fetch(1, "POST", "/cluster/layout/apply", change).await;
        assert_eq!(
            (text(&preview, "profile_after"), number(&preview, "tolerance_after")),
            ("3+2", 2)
        );
        cluster.until("/cluster/health", r#""is_settled":true,"tolerated_node_failures":2"#).await;
        let written = cluster.drive_sum(|it| it.pack_bytes) - before;
        let expected = number(&preview, "bytes_to_write");
        assert!(written.abs_diff(expected) < expected / 20, "{written} for {expected}");

        sim.sleep(Duration::from_secs(10)).await;
        let drive = || cluster.node(1).1.ops().store().drive_reports().remove(0);
        let (live, retired) = (drive().live_bytes, drive().retired_bytes);
        assert!(retired > live, "the replaced shards stay while there is space");
        limit(&sim, 1, "/data/chunks", (live + retired) * 115 / 100);
        sim.sleep(Duration::from_secs(15)).await;
        assert!(drive().retired_bytes < retired / 4, "{:?}", drive());
        cluster.assert_readable(&files).await;
    });
}

#[test]
fn a_full_drive_is_named_and_can_be_drained() {
    run(36, async |sim| {
        let (mut cluster, files) = Cluster::filled(&sim, 3, &["/data", "/second"]).await;
        let drive = cluster.node(2).1.ops().store().drive_reports().remove(1);
        limit(&sim, 2, "/second", drive.live_bytes + (1 << 16));
        cluster.until("/cluster/health", "node 2: the drive /second is full").await;
        let other = cluster.node(2).1.ops().store().drive_reports().remove(0).id.unwrap();
        let change = format!(r#"{{"drain_drives":["{other}"]}}"#);
        let (_, error) = cluster.call(1, "POST", "/cluster/layout/apply", &change).await;
        assert!(error.contains("does not fit: node 2"), "{error}");
        let change = format!(r#"{{"drain_drives":["{}"]}}"#, drive.id.unwrap());
        cluster.fetch(1, "POST", "/cluster/layout/apply", &change).await;
        cluster.until("/cluster/drives", r#""usage":"drained""#).await;
        cluster.restart_on(2, &["/data"]).await.unwrap();
        cluster.crash(3);
        cluster.assert_readable(&files).await;
    });
}

#[test]
fn a_drain_keeps_the_shards_of_chunks_that_are_unreadable_for_now() {
    run(42, async |sim| {
        let folders = ["/data", "/x", "/y"];
        let (mut cluster, files) = Cluster::filled(&sim, 1, &folders).await;
        let first = cluster.node(1).1.ops().store().drive_reports()[0].id.unwrap();
        cluster.crash(1);
        sim.relocate(FIRST, Path::new("/x"), Path::new("/away")).unwrap();
        sim.lose(FIRST, Path::new("/y")).unwrap();
        cluster.restart_on(1, &["/data", "/x", "/y", "/z"]).await.unwrap();
        let change = format!(r#"{{"drain_drives":["{first}"],"accept_lower_tolerance":true}}"#);
        cluster.fetch(1, "POST", "/cluster/layout/apply", &change).await;
        cluster.until("/cluster/drives", r#""usage":"drained""#).await;
        cluster.crash(1);
        sim.lose(FIRST, Path::new("/data/chunks")).unwrap();
        sim.relocate(FIRST, Path::new("/away"), Path::new("/x")).unwrap();
        cluster.restart_on(1, &["/data", "/x", "/z"]).await.unwrap();
        cluster.assert_readable(&files).await;
    });
}

#[test]
fn a_hung_drive_can_be_drained() {
    for nodes in [1, 3] {
        run(43, async |sim| {
            let (mut cluster, files) = Cluster::filled(&sim, nodes, &["/data", "/x", "/y"]).await;
            let id = cluster.node(1).1.ops().store().drive_reports()[2].id.unwrap();
            let frozen = DiskFaults { is_frozen: true, ..DiskFaults::default() };
            sim.set_disk_faults_below(FIRST, Path::new("/y"), frozen).unwrap();
            cluster.until("/cluster/health", "/y is hung").await;
            let change = format!(r#"{{"drain_drives":["{id}"]}}"#);
            let preview = cluster.fetch(1, "POST", "/cluster/layout/apply", &change).await;
            assert_eq!(
                ["tolerance_before", "tolerance_after"].map(|it| number(&preview, it)),
                [0, 1]
            );
            cluster.until("/cluster/drives", r#""usage":"drained""#).await;
            cluster.restart_on(1, &["/data"]).await.unwrap();
            cluster.assert_readable(&files).await;
        });
    }
}

#[test]
fn a_drive_that_refuses_writes_despite_free_bytes_is_full() {
    run(44, async |sim| {
        let (cluster, files) = Cluster::filled(&sim, 1, &["/data", "/x", "/y"]).await;
        let write_error = Some(std::io::ErrorKind::StorageFull);
        let no_inodes = DiskFaults { write_error, ..DiskFaults::default() };
        sim.set_disk_faults_below(FIRST, Path::new("/x"), no_inodes).unwrap();
        cluster.upload(1, &cluster.share_of(&files[0]).await, "new", &noise(FILE_BYTES, 9)).await;
        cluster.until("/cluster/health", "/x is full").await;
    });
}

#[test]
fn a_preview_counts_a_node_that_is_down_as_failed() {
    run(45, async |sim| {
        let mut cluster = Cluster::of(sim, 3).await;
        cluster.crash(3);
        let preview =
            cluster.fetch(1, "POST", "/cluster/layout/preview", r#"{"drain_nodes":[2]}"#).await;
        for name in ["tolerance_before", "tolerance_after", "quorum_tolerance_before"] {
            assert_eq!(number(&preview, name), 0, "{preview}");
        }
        assert!(preview.contains(r#""lowers_tolerance":true"#), "{preview}");
    });
}

/// Leaves this part of the reserve that `restart_on` sets.
async fn leave_reserve(sim: &Sim, node: NodeId, divisor: Option<u64>) {
    let faults = DiskFaults { free: divisor.map(|it| (1 << 16) / it), ..DiskFaults::default() };
    sim.set_disk_faults(node, faults);
    sim.sleep(Duration::from_secs(10)).await;
}

#[test]
fn the_last_space_of_a_quorum_is_kept_for_deletions() {
    for (nodes, full) in [(1, 1..=1), (3, 2..=3)] {
        run(37, async |sim| {
            let (cluster, files) = Cluster::filled(&sim, nodes, &["/data"]).await;
            let share = cluster.share_of(&files[0]).await;
            let folder = format!(r#"{{"share_id":"{share}","name":"new"}}"#);
            for node in full.clone() {
                leave_reserve(&sim, NodeId(node), Some(3)).await;
            }
            let (status, error) = cluster.call(1, "POST", "/folders", &folder).await;
            assert!(status == 503 && error.contains("drives are full"), "{error}");
            cluster.until("/cluster/health", "metadata_full").await;
            cluster.fetch(1, "DELETE", &format!("/files/{}?permanent=true", files[7]), "").await;
            leave_reserve(&sim, NodeId(*full.end()), Some(10)).await;
            cluster.assert_readable(&files[..7]).await;
            leave_reserve(&sim, NodeId(*full.end()), None).await;
            cluster.fetch(1, "POST", "/folders", &folder).await;
        });
    }
}

#[test]
fn a_paused_node_names_its_full_drive() {
    run(37, async |sim| {
        let (cluster, files) = Cluster::filled(&sim, 3, &["/data"]).await;
        let share = cluster.share_of(&files[0]).await;
        leave_reserve(&sim, NodeId(3), Some(100)).await;
        cluster.upload(1, &share, "new", "text").await;
        let (status, error) = cluster.call(3, "GET", &format!("/files/{}", files[0]), "").await;
        assert!(status == 503 && error.contains("is paused"), "{error}");
        assert_eq!(super::text(&error, "reason"), "drives_full");
    });
}

#[test]
fn a_quorum_with_deleted_metadata_refuses_writes_but_allows_a_backup() {
    for (nodes, damaged, name) in [(1, 1..=1, "tables/tables.redb"), (3, 2..=3, "log/vote")] {
        run(37, async |sim| {
            let (cluster, files) = Cluster::filled(&sim, nodes, &["/data"]).await;
            let share = cluster.share_of(&files[0]).await;
            let folder = format!(r#"{{"share_id":"{share}","name":"new"}}"#);
            let (path, moved) = (Path::new("/data/raft").join(name), Path::new("/data/moved"));
            for node in damaged.clone() {
                cluster.node(node).0.disk().rename(&path, moved).unwrap();
            }
            sim.sleep(Duration::from_secs(15)).await;
            assert_eq!(cluster.call(1, "POST", "/folders", &folder).await.0, 503);
            cluster.until("/cluster/health", "metadata_deleted").await;
            cluster.assert_readable(&files).await;
            let ops = cluster.node(1).1.ops().clone();
            let pin = async move { ops.backup().pin(None, 60).await };
            on(&cluster.node(1).0, Box::pin(pin)).await.unwrap();
            // One intact node more makes a quorum.
            cluster.node(nodes).0.disk().rename(moved, &path).unwrap();
            sim.sleep(Duration::from_secs(15)).await;
            cluster.fetch(1, "POST", "/folders", &folder).await;
        });
    }
}

/// P1: a write to deleted files is not durable.
#[test]
fn the_first_write_to_deleted_metadata_is_not_acknowledged() {
    run(37, async |sim| {
        let cluster = Cluster::of(sim.clone(), 1).await;
        let (share, disk) = (cluster.share(1).await, cluster.node(1).0.disk());
        for (n, name) in ["tables/tables.redb", "log/vote"].into_iter().enumerate() {
            let (path, moved) = (Path::new("/data/raft").join(name), Path::new("/data/moved"));
            disk.rename(&path, moved).unwrap();
            let folder = format!(r#"{{"share_id":"{share}","name":"{n}"}}"#);
            assert_eq!(cluster.call(1, "POST", "/folders", &folder).await.0, 503);
            disk.rename(moved, &path).unwrap();
            sim.sleep(Duration::from_secs(15)).await;
        }
    });
}

/// P1: the stopped node keeps the content check from finishing.
#[test]
fn an_upload_is_not_deduplicated_against_a_loss_that_is_not_recorded_yet() {
    run(37, async |sim| {
        let (mut cluster, files) = Cluster::filled(&sim, 2, &["/data"]).await;
        let share = cluster.share_of(&files[0]).await;
        let old = cluster.upload(1, &share, "old", "again").await;
        for node in 1..=2 {
            cluster.crash(node);
            let (world, packs) = (sim.world(NodeId(node as u64)), Path::new("/data/chunks/packs"));
            for entry in world.disk().list(packs).unwrap() {
                world.disk().remove(&packs.join(&entry.name)).unwrap();
            }
            world.disk().sync_folder(packs).unwrap();
        }
        cluster.restart_on(1, &["/data"]).await.unwrap();
        cluster.upload(1, &share, "other", "new content").await;
        let content = format!("/files/{}/content", files[0]);
        // The other node might still have the chunk, so its loss cannot be recorded.
        assert_eq!(cluster.call(1, "PUT", &content, "again").await.0, 200);
        assert_eq!(cluster.content(1, &files[0]).await, "again");
        assert_eq!(cluster.content(1, &old).await, "again");
    });
}

#[test]
fn a_leader_without_space_pauses_and_catches_up_by_itself() {
    run(38, async |sim| {
        let (cluster, files) = Cluster::filled(&sim, 3, &["/data"]).await;
        let raft = |number: usize| cluster.node(number).1.ops().raft().status();
        let full = raft(1).leader.unwrap();
        let (paused, other) = (full.0 as usize, full.0 as usize % 3 + 1);
        let share = cluster.share_of(&files[0]).await;
        leave_reserve(&sim, full, Some(3)).await;
        let mut file = cluster.upload(paused, &share, "first", "the others have space").await;
        leave_reserve(&sim, full, Some(10)).await;
        let (log_bytes, term) = (raft(paused).log_bytes, raft(other).term);
        // Enough entries to make a snapshot necessary.
        for n in 0..100 {
            file = cluster.upload(other, &share, &format!("more{n}"), "text").await;
        }
        sim.sleep(Duration::from_secs(10)).await;
        assert_eq!((raft(paused).log_bytes, raft(other).term), (log_bytes, term));
        let health = cluster.fetch(other, "GET", "/cluster/health", "").await;
        assert!(health.contains(&format!("node {full}: paused")), "{health}");
        assert_eq!(number(&health, "tolerated_node_failures"), 0);
        leave_reserve(&sim, full, None).await;
        assert_eq!(cluster.content(paused, &file).await, "text");
    });
}

#[test]
fn a_demotion_and_its_reversal_have_previews() {
    run(39, async |sim| {
        let cluster = Cluster::of(sim, 3).await;
        let demotion = r#"{"demote_nodes":[3],"accept_lower_tolerance":true}"#;
        for (change, quorum) in [(demotion, [1, 0]), (r#"{"promote_nodes":[3]}"#, [0, 1])] {
            let preview = cluster.fetch(1, "POST", "/cluster/layout/apply", change).await;
            let names = ["quorum_tolerance_before", "quorum_tolerance_after"];
            assert_eq!(names.map(|name| number(&preview, name)), quorum);
        }
    });
}
