//! Creating, damaging and restoring backups on simulated nodes.

use std::path::{Path, PathBuf};

use api_backup::{Backups, ManualBackup, ManualReport};
use api_ops::secrets::Secrets;
use axum::http::StatusCode;
use chunkstore::ChunkKey;
use node_base::crypto::SecretKey;
use node_base::{Duration, LEVELS, NodeId, sha256};
use node_world::{OpenMode, World};
use simulator_world::Sim;

use super::{Cluster, NEXT, noise, on, run, settings, start, text};
use crate::backup::{BackupError, RepositoryError, RestoreError, Source, Summary, restore};

fn recovery_key() -> SecretKey {
    SecretKey::from_bytes([7; 32])
}

async fn try_back_up(
    cluster: &Cluster,
    number: usize,
    to: &str,
    keep: u32,
) -> Result<ManualReport, RepositoryError> {
    let (world, node) = cluster.node(number);
    let ops = node.ops().clone();
    let backups = Backups::new(ops.clone(), Secrets::new(ops), settings(None).egress);
    let directory = to.to_owned();
    let options = ManualBackup { directory, keep, bytes_per_second_max: None, verifies_all: false };
    let back_up = async move {
        let (progress, _) = tokio::sync::mpsc::channel(1);
        Box::pin(backups.back_up_once(&options, Some(recovery_key()), &progress)).await
    };
    on(world, back_up).await
}

pub(super) async fn back_up(cluster: &Cluster, number: usize, to: &str, keep: u32) -> ManualReport {
    let report = try_back_up(cluster, number, to, keep).await.unwrap();
    assert_eq!(report.error.is_some(), report.lost_chunks > 0, "{report:?}");
    report
}

/// Restores the newest backup on a machine, and expects no missing chunks.
async fn restore_in(sim: &Sim, node: u64, world: &World) -> Result<(), RestoreError> {
    try_restore(sim, node, world, false).await.map(|restored| {
        assert_eq!(restored.missing_chunks, 0);
    })
}

async fn try_restore(
    sim: &Sim,
    node: u64,
    world: &World,
    accept_loss: bool,
) -> Result<Summary, RestoreError> {
    let (inner, address) = (world.clone(), sim.peer(NodeId(node)).address);
    let target = async move {
        let settings = settings(None);
        let from = Source {
            folder: PathBuf::from("/backup"),
            recovery_key: Some(recovery_key()),
            accept_loss,
            ..Source::default()
        };
        let identity = (NodeId(node), address.as_str());
        let restored = restore(&inner, &settings, &from, identity, LEVELS, Box::new(|_, _| {}));
        restored.await.map(|report| report.summary)
    };
    on(world, target).await
}

/// A file's id and content.
type TestFile = (String, String);

/// Starts a restored node, reads a file through it, and stops it.
async fn check_restored(sim: &Sim, node: u64, of: &Cluster, (file, content): &TestFile) {
    let started = start(sim, node, None).await.unwrap();
    let (token, user) = (of.token.clone(), of.user.clone());
    let restored = Cluster { sim: sim.clone(), nodes: vec![Some(started)], token, user };
    assert!(restored.content(1, file).await == *content);
    drop(restored);
    sim.crash(NodeId(node));
}

/// Starts a single node with two files.
async fn two_files(sim: &Sim) -> (Cluster, [TestFile; 2]) {
    let cluster = Cluster::of(sim.clone(), 1).await;
    let share = cluster.share(1).await;
    let contents = [noise(3_000, 1), noise(5_000, 2)];
    let one = cluster.upload(1, &share, "one", &contents[0]).await;
    let two = cluster.upload(1, &share, "two", &contents[1]).await;
    let [first, second] = contents;
    (cluster, [(one, first), (two, second)])
}

/// Returns the files of a folder of the backups, sorted by name.
fn objects(world: &World, folder: &str) -> Vec<String> {
    let entries = world.disk().list(&Path::new("/backup").join(folder)).unwrap();
    let mut paths: Vec<_> =
        entries.iter().map(|it| format!("/backup/{folder}/{}", it.name)).collect();
    paths.sort();
    paths
}

pub(super) fn copy_folder(from: &World, to: &World, folder: &Path) {
    to.disk().create_folder(folder).unwrap();
    for entry in from.disk().list(folder).unwrap() {
        let path = folder.join(&entry.name);
        if entry.is_folder {
            copy_folder(from, to, &path);
            continue;
        }
        let mut bytes = vec![0; entry.len as usize];
        let file = from.disk().open(&path, OpenMode::Read).unwrap();
        file.read_at(&mut bytes, 0).unwrap();
        let copy = to.disk().open(&path, OpenMode::Create).unwrap();
        copy.write_at(&bytes, 0).unwrap();
        copy.sync_data().unwrap();
    }
    // A restart loses directory entries that were not synced.
    for named in [Some(folder), folder.parent()].into_iter().flatten() {
        to.disk().sync_folder(named).unwrap();
    }
}

/// Returns a new machine with a copy of the backups.
fn new_machine(sim: &Sim, from: &World, node: u64) -> World {
    let world = sim.world(NodeId(node));
    copy_folder(from, &world, Path::new("/backup"));
    world
}

#[test]
fn a_backup_of_three_nodes_is_restored_into_one_and_a_second_joins() {
    run(8, async |sim| {
        let cluster = Cluster::of(sim.clone(), 3).await;
        cluster.wait_for_voters(&[1, 2, 3]).await;
        let share = cluster.share(1).await;
        let contents = [noise(1_000, 1), noise(300_000, 2), noise(400_000, 3)];
        let one = cluster.upload(1, &share, "one", &contents[0]).await;
        let two = cluster.upload(2, &share, "two", &contents[1]).await;
        let path = format!("/sync/changes?share_id={share}&cursor=latest");
        let cursor = text(&cluster.fetch(1, "GET", &path, "").await, "cursor").to_owned();
        let first = back_up(&cluster, 2, "/backup", 2).await;
        assert_eq!((first.backup, first.copied_chunks), (1, first.chunks));
        let three = cluster.upload(3, &share, "three", &contents[2]).await;
        let second = back_up(&cluster, 2, "/backup", 2).await;
        assert_eq!((second.backup, second.kept, second.removed), (2, 2, 0));
        assert_eq!(second.copied_chunks, second.chunks - first.chunks, "only what is new");
        // The first backup is pruned, but the packs that the second needs stay.
        let third = back_up(&cluster, 2, "/backup", 2).await;
        assert_eq!((third.copied_chunks, third.kept, third.removed), (0, 2, 1));

        let from = cluster.node(2).0.clone();
        let world = new_machine(&sim, &from, 11);
        restore_in(&sim, 11, &world).await.expect("the backup is intact");
        let old = text(&cluster.fetch(1, "GET", &path, "").await, "cursor").to_owned();
        let contents = [(&one, &contents[0]), (&two, &contents[1]), (&three, &contents[2])];

        // The restored cluster has the old one's signing keys and users.
        let joined = start(&sim, 11, None).await.unwrap();
        let Cluster { token, user, .. } = cluster;
        let mut restored = Cluster { sim: sim.clone(), nodes: vec![Some(joined)], token, user };
        for (file, content) in contents {
            assert!(restored.content(1, file).await == *content);
        }
        for cursor in [cursor, old] {
            let path = format!("/sync/changes?share_id={share}&cursor={cursor}");
            let (status, body) = restored.call(1, "GET", &path, "").await;
            assert_eq!(status, StatusCode::GONE, "{body}");
            assert!(body.contains("CURSOR_EXPIRED"), "{body}");
            assert!(body.contains("\"history_replaced\":true"), "{body}");
        }
        let four = restored.upload(1, &share, "four", &noise(100_000, 4)).await;
        let join = restored.join_settings_via(11).await;
        let second = start(&sim, 12, Some(join)).await.expect("the join succeeds");
        restored.nodes.push(Some(second));
        for (file, content) in contents {
            assert!(restored.content(2, file).await == *content);
        }
        assert!(restored.content(2, &four).await == noise(100_000, 4));
        // Wait until the chunks are re-encoded across both nodes.
        let ops = restored.node(2).1.ops().clone();
        while on(&restored.node(2).0, {
            let ops = ops.clone();
            async move { ops.coding().await }
        })
        .await
        .unwrap()
        .1 > 0
        {
            sim.sleep(Duration::from_millis(500)).await;
        }
    });
}

/// Changes a byte in the middle of a file.
fn damage(world: &World, path: &str) {
    let file = world.disk().open(Path::new(path), OpenMode::Write).unwrap();
    let at = file.len().unwrap() / 2;
    let mut byte = [0];
    file.read_at(&mut byte, at).unwrap();
    file.write_at(&[byte[0] ^ 0x40], at).unwrap();
}

#[test]
fn a_damaged_manifest_costs_its_own_backup_and_no_other() {
    run(18, async |sim| {
        let (cluster, [one, _]) = two_files(&sim).await;
        for _ in 0..2 {
            back_up(&cluster, 1, "/backup", 2).await;
        }
        let from = cluster.node(1).0.clone();
        let first = &objects(&from, "manifests")[0];
        damage(&from, first);
        let world = new_machine(&sim, &from, 21);
        restore_in(&sim, 21, &world).await.expect("the newest is intact");
        check_restored(&sim, 21, &cluster, &one).await;

        let third = back_up(&cluster, 1, "/backup", 2).await;
        assert_eq!((third.backup, third.kept), (3, 2));
        let first = from.disk().open(Path::new(first), OpenMode::Read);
        assert!(first.is_err(), "the oldest backup is pruned");

        damage(&from, &objects(&from, "manifests")[1]);
        let world = new_machine(&sim, &from, 22);
        let refused = restore_in(&sim, 22, &world).await.expect_err("the newest is damaged");
        assert!(refused.to_string().contains("manifests/00000003"), "{refused}");
        assert_eq!(back_up(&cluster, 1, "/backup", 2).await.backup, 4);
    });
}

#[test]
fn a_restore_interrupted_at_its_last_step_resumes() {
    run(19, async |sim| {
        let (cluster, [one, _]) = two_files(&sim).await;
        back_up(&cluster, 1, "/backup", 1).await;
        let world = new_machine(&sim, &cluster.node(1).0.clone(), 21);
        restore_in(&sim, 21, &world).await.expect("the backup is intact");
        // Recreate the marker, as if its removal had not been durable.
        let text = objects(&world, "snapshots")[0].replace("/backup/snapshots/", "").into_bytes();
        let marker = settings(None).data_dirs[0].join(crate::backup::RESTORE_MARKER);
        let file = world.disk().open(&marker, OpenMode::CreateNew).unwrap();
        let text = format!("{}\n{:032x}\n", blake3::hash(&text).to_hex(), 7);
        file.write_at(text.as_bytes(), 0).unwrap();

        restore_in(&sim, 21, &world).await.unwrap();
        check_restored(&sim, 21, &cluster, &one).await;
    });
}

#[test]
fn a_corrupt_chunk_affects_only_its_file_until_a_later_backup_repairs_it() {
    run(15, async |sim| {
        let cluster = Cluster::of(sim.clone(), 1).await;
        let (share, from) = (cluster.share(1).await, cluster.node(1).0.clone());
        let one = (cluster.upload(1, &share, "one", &noise(3_000, 1)).await, noise(3_000, 1));
        back_up(&cluster, 1, "/backup", 1).await;
        let two = (cluster.upload(1, &share, "two", &noise(5_000, 2)).await, noise(5_000, 2));
        let first = back_up(&cluster, 1, "/backup", 1).await;
        // Of the first backup, only the pack with the first file is left.
        let pack = &objects(&from, "data")[0];
        assert!(sim.rot(NodeId(1), Path::new(pack), 20, 3));

        // The failed restore resumes once the loss is accepted.
        let world = new_machine(&sim, &from, 21);
        restore_in(&sim, 21, &world).await.expect_err("a chunk is damaged");
        let restored = try_restore(&sim, 21, &world, true).await.expect("the loss is accepted");
        assert_eq!((restored.missing_chunks, restored.chunks), (1, first.chunks));
        check_restored(&sim, 21, &cluster, &two).await;
        let world = new_machine(&sim, &from, 22);
        world.disk().remove(Path::new(pack)).unwrap();
        restore_in(&sim, 22, &world).await.expect_err("a pack is missing");
        let restored = try_restore(&sim, 22, &world, true).await.expect("the loss is accepted");
        assert_eq!(restored.missing_chunks, 1);

        let mut report = ManualReport::default();
        for _ in 0..14 {
            report = back_up(&cluster, 1, "/backup", 2).await;
            if report.damaged_chunks > 0 {
                break;
            }
        }
        assert_eq!((report.damaged_chunks, report.copied_chunks), (1, 1));
        let world = new_machine(&sim, &from, 23);
        restore_in(&sim, 23, &world).await.expect("the backup is repaired");
        check_restored(&sim, 23, &cluster, &one).await;
    });
}

/// Deletes a node's shards of a single-chunk file.
async fn lose_shards(cluster: &Cluster, number: usize, content: &str) -> Option<ChunkKey> {
    let (world, node) = cluster.node(number);
    let (store, hash) = (node.ops().store().clone(), sha256(content.as_bytes()));
    let lose_shards = async move {
        let all = store.list(None, 1_000).await.unwrap();
        let key = all.items.iter().map(|item| item.key).find(|key| key.hash == hash)?;
        store.purge(vec![key]).await.unwrap();
        Some(key)
    };
    on(world, lose_shards).await
}

#[test]
fn a_chunk_that_the_cluster_has_lost_keeps_nothing_else_from_being_saved() {
    run(16, async |sim| {
        let (cluster, [one, two]) = two_files(&sim).await;
        lose_shards(&cluster, 1, &one.1).await.unwrap();
        let first = back_up(&cluster, 1, "/backup", 2).await;
        assert_eq!((first.lost_chunks, first.copied_chunks), (1, first.chunks - 1));
        let second = back_up(&cluster, 1, "/backup", 2).await;
        assert_eq!((second.lost_chunks, second.copied_chunks), (1, 0));
        let world = new_machine(&sim, &cluster.node(1).0.clone(), 21);
        let restored = try_restore(&sim, 21, &world, false).await.unwrap();
        assert_eq!(restored.missing_chunks, 1);
        check_restored(&sim, 21, &cluster, &two).await;
    });
}

#[test]
fn a_chunk_is_not_reported_lost_while_a_node_is_unreachable() {
    run(17, async |sim| {
        let mut cluster = Cluster::of(sim.clone(), 3).await;
        cluster.wait_for_voters(&[1, 2, 3]).await;
        let share = cluster.share(1).await;
        let content = noise(3_000, 1);
        cluster.upload(1, &share, "one", &content).await;
        cluster.crash(3);
        let keys =
            [lose_shards(&cluster, 1, &content).await, lose_shards(&cluster, 2, &content).await];
        assert!(keys.iter().any(Option::is_some), "one of two has some of it");
        let error = try_back_up(&cluster, 1, "/backup", 1).await.expect_err("it is unreadable");
        assert!(matches!(error, RepositoryError::Cluster(_)), "{error}");
    });
}

#[test]
fn a_backup_that_needs_a_later_level_is_refused_before_anything_is_written() {
    run(13, async |sim| {
        let mut cluster = Cluster::of(sim.clone(), 1).await;
        cluster.restart_at_levels(1, NEXT).await.expect("a member restarts");
        back_up(&cluster, 1, "/backup", 1).await;
        let world = new_machine(&sim, &cluster.node(1).0.clone(), 7);
        let refused = restore_in(&sim, 7, &world).await;
        let is_newer = matches!(refused, Err(RestoreError::Backup(BackupError::Newer { .. })));
        assert!(is_newer, "{refused:?}");
        assert!(world.disk().list(Path::new("/data")).is_err(), "there is no such folder yet");
    });
}

/// Imitates the root of a new file system.
fn mount(world: &World, root: &str) {
    let root = Path::new(root);
    world.disk().create_folder(&root.join("lost+found")).unwrap();
    for named in [root, Path::new("/")] {
        world.disk().sync_folder(named).unwrap();
    }
}

#[test]
fn a_new_drive_is_as_good_as_an_empty_folder() {
    run(18, async |sim| {
        mount(&sim.world(NodeId(1)), "/data");
        let (cluster, [one, _]) = two_files(&sim).await;
        let from = cluster.node(1).0.clone();
        mount(&from, "/backup");
        back_up(&cluster, 1, "/backup", 1).await;
        let world = new_machine(&sim, &from, 21);
        mount(&world, "/data");
        restore_in(&sim, 21, &world).await.unwrap();
        check_restored(&sim, 21, &cluster, &one).await;
    });
}
