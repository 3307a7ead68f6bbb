use std::path::Path;
use std::sync::Arc;

use api_ops::meta::table::cluster::{Maps, Nodes, Seat};
use api_ops::meta::table::{self};
use axum::http::StatusCode;
use chunkstore::{DriveStats, Stats};
use node_base::{Duration, NodeId, TenantId};
use raft::Consistency;
use simulator_world::DiskFaults;

use super::{Cluster, long, on, run, start, text};
use crate::StartError;

/// The names in the root of a share, as a node tells them.
async fn names(cluster: &Cluster, number: usize, share: &str) -> Vec<String> {
    const FOLDER: &str = "root";
    let path = format!("/folders/{FOLDER}/children?share_id={share}");
    let body = cluster.ask(number, "GET", &path, "").await;
    let name = |part: &str| part.split('"').next().expect("split gives something").to_owned();
    body.split("\"name\":\"").skip(1).map(name).collect()
}

#[test]
fn three_nodes_answer_alike_and_go_on_when_one_is_gone() {
    run(1, async |sim| {
        let mut cluster = Cluster::of(sim, 3).await;
        cluster.voters(&[1, 2, 3]).await;
        let share = cluster.share(2).await;
        let folder = |name: &str| format!(r#"{{"name":"{name}","share_id":"{share}"}}"#);
        cluster.ask(2, "POST", "/folders", &folder("first")).await;
        assert_eq!(names(&cluster, 3, &share).await, ["first"]);
        let (small, large) = (long(1000, 1), long(300_000, 2));
        let one = cluster.upload(2, &share, "one", &small).await;
        let two = cluster.upload(2, &share, "two", &large).await;
        assert!(cluster.content(3, &one).await == small);
        assert!(cluster.content(1, &two).await == large);
        cluster.crash(1);
        cluster.ask(2, "POST", "/folders", &folder("second")).await;
        let (again, body) = cluster.call(3, "POST", "/folders", &folder("second")).await;
        assert_eq!(again, StatusCode::CONFLICT, "{body}");
        assert!(cluster.content(3, &two).await == large);
        let three = cluster.upload(3, &share, "three", &small.repeat(200)).await;
        cluster.restart(1).await;
        for number in 1..=3 {
            let found = names(&cluster, number, &share).await;
            assert_eq!(found, ["first", "one", "second", "three", "two"]);
            assert!(cluster.content(number, &one).await == small);
            assert!(cluster.content(number, &two).await == large);
            assert!(cluster.content(number, &three).await == small.repeat(200));
        }
    });
}

#[test]
fn an_upload_that_one_node_began_is_continued_and_completed_on_others() {
    run(2, async |sim| {
        let cluster = Cluster::of(sim, 3).await;
        cluster.voters(&[1, 2, 3]).await;
        let share = cluster.share(1).await;
        let content = long(200_000, 3);
        let (first, second) = content.split_at(1 << 17);
        let session = format!(
            r#"{{"share_id":"{share}","file_name":"f","file_size":{},"chunk_size":{}}}"#,
            content.len(),
            1 << 17
        );
        let session = cluster.ask(1, "POST", "/uploads", &session).await;
        let upload = format!("/uploads/{}", text(&session, "session_id"));
        cluster.ask(2, "PUT", &format!("{upload}/chunks/0"), first).await;
        let (early, body) = cluster.call(3, "POST", &format!("{upload}/complete"), "{}").await;
        assert_eq!(early, StatusCode::UNPROCESSABLE_ENTITY, "{body}");
        cluster.ask(3, "PUT", &format!("{upload}/chunks/1"), second).await;
        let state = cluster.ask(1, "GET", &upload, "").await;
        assert!(state.contains("\"missing\":[]"), "{state}");
        let done = cluster.ask(1, "POST", &format!("{upload}/complete"), "{}").await;
        let file = text(&done, "file_id");
        for number in 1..=3 {
            assert!(cluster.content(number, file).await == content);
        }
    });
}

#[test]
fn who_waits_for_changes_at_one_node_hears_what_another_agreed() {
    run(3, async |sim| {
        let cluster = Cluster::of(sim.clone(), 3).await;
        cluster.voters(&[1, 2, 3]).await;
        let share = cluster.share(1).await;
        let path = |cursor: &str| format!("/sync/changes?share_id={share}&cursor={cursor}&wait=50");
        let first = cluster.ask(3, "GET", &path("latest"), "").await;
        let cursor = text(&first, "cursor").to_owned();
        let before = sim.elapsed();
        let folder = format!(r#"{{"name":"told","share_id":"{share}"}}"#);
        let path = path(&cursor);
        let (told, ()) = tokio::join!(cluster.ask(3, "GET", &path, ""), async {
            sim.sleep(Duration::from_secs(5)).await;
            cluster.ask(2, "POST", "/folders", &folder).await;
        });
        assert!(told.contains("told"), "{told}");
        assert!(sim.elapsed() - before < Duration::from_secs(10), "it did not wait to the end");
    });
}

#[test]
fn a_node_that_is_removed_ends_and_does_not_come_back_and_its_bytes_are_elsewhere() {
    run(4, async |sim| {
        let mut cluster = Cluster::of(sim.clone(), 4).await;
        cluster.voters(&[1, 2, 3]).await;
        let share = cluster.share(1).await;
        let content = long(300_000, 4);
        let file = cluster.upload(2, &share, "kept", &content).await;
        let (world, node) = cluster.node(3);
        let dead = world.spawn(node.dead());
        let (first, ops) = (cluster.node(1).0.clone(), cluster.node(1).1.ops().clone());
        let removed =
            on(&first, async move { ops.cluster().set_seat(NodeId(3), Seat::Removed).await });
        removed.await.expect("others can vote");
        let why = dead.await.expect("it ends").to_string();
        assert!(why.contains("removed from the cluster"), "{why}");
        cluster.crash(3);
        match start(&sim, 3, None).await.err() {
            Some(StartError::Dead(_) | StartError::Removed) => {}
            other => panic!("it is not of the cluster any more: {other:?}"),
        }
        sim.crash(NodeId(3));
        cluster.voters(&[1, 2, 4]).await;
        for number in [1, 2, 4] {
            assert!(cluster.content(number, &file).await == content);
        }
        // Its number is gone with it, and so is its folder.
        let join = cluster.invitation().await;
        let joined = start(&sim, 5, Some(join)).await.expect("it may join");
        cluster.nodes.push(Some(joined));
        assert!(cluster.content(5, &file).await == content);
    });
}

#[test]
fn older_maps_are_retired_when_all_shards_are_at_home() {
    run(5, async |sim| {
        let mut cluster = Cluster::of(sim.clone(), 2).await;
        let share = cluster.share(1).await;
        let content = long(300_000, 5);
        let file = cluster.upload(1, &share, "f", &content).await;
        let join = cluster.invitation().await;
        let joined = start(&sim, 3, Some(join)).await.expect("it may join");
        cluster.nodes.push(Some(joined));
        let (world, node) = cluster.node(1);
        let raft = Arc::clone(node.ops().raft());
        let maps = async move {
            loop {
                let maps = |tables: &dyn raft_meta::Reader| table::all::<Maps>(tables, &());
                let maps = raft.query(Consistency::Stale, maps).await.expect("it asks nobody");
                if let [((epoch,), map)] = &maps[..] {
                    return (*epoch, map.drives.len());
                }
                raft.applied_after(raft.applied()).await;
            }
        };
        assert_eq!(on(world, maps).await, (3, 3));
        for number in 1..=3 {
            assert!(cluster.content(number, &file).await == content);
        }
    });
}

#[test]
fn what_was_reaped_is_deleted_by_every_node_and_then_forgotten() {
    run(6, async |sim| {
        let cluster = Cluster::of(sim.clone(), 3).await;
        cluster.voters(&[1, 2, 3]).await;
        let share = cluster.share(1).await;
        let file = cluster.upload(1, &share, "f", &long(300_000, 6)).await;
        let (status, body) =
            cluster.call(2, "DELETE", &format!("/files/{file}?permanent=true"), "").await;
        assert!(status.is_success(), "{body}");
        let deleted = async |number: usize| {
            let (world, node) = cluster.node(number);
            let raft = Arc::clone(node.ops().raft());
            let look = |tables: &dyn raft_meta::Reader| {
                let reaped = table::all::<table::chunk::Reaped>(tables, &())?.len();
                let chunks = table::all::<table::chunk::Chunks>(tables, &())?.len();
                let nodes = table::all::<Nodes>(tables, &())?;
                let least = nodes.iter().map(|(_, node)| node.deleted_up_to).min();
                Ok((chunks, reaped, least))
            };
            let asked = async move { raft.query(Consistency::Stale, look).await };
            on(world, asked).await.expect("it asks nobody")
        };
        let before = deleted(1).await.2;
        while !matches!(deleted(3).await, (0, 0, least) if least > before) {
            sim.sleep(Duration::from_millis(500)).await;
        }
        for number in 1..=3 {
            let store = cluster.node(number).1.ops().store().clone();
            let listed = on(&cluster.node(number).0, async move { store.list(None, 100).await });
            let listed = listed.await.expect("a drive");
            assert!(listed.items.iter().all(|item| item.is_trashed), "{:?}", listed.items.len());
        }
    });
}

/// How many chunks there are of each profile, as a node knows it.
async fn coded(cluster: &Cluster, number: usize) -> Vec<(String, u64)> {
    let (world, node) = cluster.node(number);
    let ops = node.ops().clone();
    let status =
        on(world, async move { ops.cluster().cluster_status().await }).await.expect("tables");
    status.coded.into_iter().map(|(profile, count)| (profile.to_string(), count)).collect()
}

#[test]
fn chunks_of_one_node_are_coded_anew_when_two_more_join_and_outlive_the_first() {
    run(7, async |sim| {
        let mut cluster = Cluster::of(sim.clone(), 1).await;
        let share = cluster.share(1).await;
        let contents = [long(1_000, 7), long(300_000, 8), long(900_000, 9)];
        let mut files = Vec::new();
        for (at, content) in contents.iter().enumerate() {
            files.push(cluster.upload(1, &share, &format!("f{at}"), content).await);
        }
        let before = coded(&cluster, 1).await;
        let [(profile, count)] = &before[..] else { panic!("one profile: {before:?}") };
        assert!(profile == "1+0" && *count >= 3, "{before:?}");
        for node in [2, 3] {
            cluster.grow(node).await;
        }
        cluster.voters(&[1, 2, 3]).await;
        // Somebody reads all the while.
        while coded(&cluster, 3).await != [("2+1".to_owned(), *count)] {
            for (file, content) in files.iter().zip(&contents) {
                assert!(cluster.content(2, file).await == *content);
            }
            sim.sleep(Duration::from_millis(200)).await;
        }
        cluster.crash(1);
        for (file, content) in files.iter().zip(&contents) {
            assert!(cluster.content(2, file).await == *content);
            assert!(cluster.content(3, file).await == *content);
        }
    });
}

/// Says how many bytes the chunks of the first node have room for; none ends that.
fn limit(cluster: &Cluster, capacity: Option<u64>) {
    let faults = DiskFaults { capacity, ..DiskFaults::default() };
    let folder = cluster.sim.set_disk_faults_below(NodeId(1), Path::new("/data/chunks"), faults);
    folder.expect("a path");
}

/// The drive of the first node, in numbers.
async fn drive(cluster: &Cluster) -> DriveStats {
    let (world, node) = cluster.node(1);
    let ops = node.ops().clone();
    on(world, async move { ops.store().stats().drives.remove(0) }).await
}

/// Makes the first node's drive so small that less than a tenth of it is free.
async fn fill(cluster: &Cluster) {
    limit(cluster, Some(1 << 30));
    let free = drive(cluster).await.free_bytes.expect("it answers");
    limit(cluster, Some(((1 << 30) - free) * 21 / 20));
}

#[test]
fn drives_that_are_nearly_full_are_not_filled_by_what_is_coded_anew() {
    run(8, async |sim| {
        let mut cluster = Cluster::of(sim.clone(), 1).await;
        let share = cluster.share(1).await;
        cluster.upload(1, &share, "f", &long(900_000, 10)).await;
        let before = coded(&cluster, 1).await;
        fill(&cluster).await;
        cluster.grow(2).await;
        sim.sleep(Duration::from_secs(60)).await;
        assert_eq!(coded(&cluster, 2).await, before);
        limit(&cluster, None);
        while coded(&cluster, 2).await == before {
            sim.sleep(Duration::from_secs(1)).await;
        }
    });
}

#[test]
fn trash_is_kept_for_a_day_and_for_an_hour_where_the_drives_are_nearly_full() {
    run(9, async |sim| {
        let cluster = Cluster::of(sim.clone(), 1).await;
        let share = cluster.share(1).await;
        cluster.upload(1, &share, "stays", &long(900_000, 11)).await;
        let file = cluster.upload(1, &share, "goes", &long(20_000, 12)).await;
        let purge = format!("/files/{file}?permanent=true");
        cluster.ask(1, "DELETE", &purge, "").await;
        while drive(&cluster).await.trashed_shards == 0 {
            sim.sleep(Duration::from_millis(500)).await;
        }
        // Log time is two hours later with the next upkeep.
        sim.set_skew_ms(NodeId(1), 2 * 3_600_000);
        sim.sleep(Duration::from_secs(60)).await;
        assert_ne!(drive(&cluster).await.trashed_shards, 0);
        fill(&cluster).await;
        while drive(&cluster).await.trashed_shards > 0 {
            sim.sleep(Duration::from_millis(500)).await;
        }
    });
}

#[test]
fn half_a_chunk_that_no_file_has_is_not_said_to_be_lost() {
    run(10, async |sim| {
        let mut cluster = Cluster::of(sim.clone(), 3).await;
        cluster.voters(&[1, 2, 3]).await;
        sim.sleep(Duration::from_secs(1)).await;
        let (world, node) = cluster.node(1);
        let ops = node.ops().clone();
        let write = async move {
            let generation = ops.lease().ticket().next().expect("the lease is new");
            ops.store().put(TenantId::from(1), generation, long(400_000, 13).into(), None).await
        };
        on(world, write).await.expect("all nodes take it");
        // What is left is what a write leaves that broke off: one shard, and its writer is open.
        for number in [2, 3] {
            cluster.crash(number);
            sim.lose(NodeId(number as u64), Path::new("/data/chunks")).expect("a path");
            cluster.restart(number).await;
        }
        sim.sleep(Duration::from_secs(300)).await;
        assert_eq!(shards(&cluster), [1, 0, 0]);
        let stats = stats(&cluster);
        assert!(stats.iter().all(Stats::is_whole), "{stats:?}");
    });
}

/// What the nodes that are up say of their drives.
fn stats(cluster: &Cluster) -> Vec<Stats> {
    cluster.nodes.iter().flatten().map(|(_, node)| node.ops().store().stats()).collect()
}

/// How many shards each of them has.
fn shards(cluster: &Cluster) -> Vec<u64> {
    stats(cluster).iter().map(|stats| stats.drives[0].shards).collect()
}

async fn until_whole(cluster: &Cluster) {
    while !stats(cluster).iter().all(Stats::is_whole) {
        cluster.sim.sleep(Duration::from_millis(200)).await;
    }
}

#[test]
fn a_chunk_is_not_called_whole_whose_writer_was_restarted_before_its_last_shard() {
    // Where a chunk belongs is drawn: seeds are tried until its writer is left without a shard.
    let (mut seed, mut is_met) = (0, false);
    while !is_met {
        run(seed, async |sim| {
            let mut cluster = Cluster::of(sim.clone(), 5).await;
            let share = cluster.share(1).await;
            until_whole(&cluster).await;
            // Until the maps of the growing cluster are retired, and late into a round of care: the
            // next one is too early to look after what is written now.
            sim.sleep(Duration::from_secs(3 * 60 + 40)).await;
            sim.partition(NodeId(5), NodeId(4));
            cluster.upload(5, &share, "f", &long(1_000, 1)).await;
            cluster.crash(5);
            sim.heal();
            cluster.restart(5).await;
            is_met = matches!(shards(&cluster)[..], [a, b, c, 0, 0] if a + b + c == 2);
            until_whole(&cluster).await;
            assert_eq!(shards(&cluster).iter().sum::<u64>(), 3);
        });
        seed += 1;
        assert!(seed < 50, "no write is cut short so");
    }
}
