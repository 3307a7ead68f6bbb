//! Shards that are written or read together share messages and buffers.

use std::path::Path;

use bytes::Bytes;
use futures_util::future::{join, join_all};
use node_base::{Duration, Generation, NodeId};
use simulator_world::{DiskFaults, Options, Sim, Simulation};

use super::{Cluster, noise};
use crate::{ChunkKey, GetError};

const CHUNKS: u64 = 90;

/// Every thirtieth chunk is striped.
fn len_of(n: u64) -> usize {
    if n.is_multiple_of(30) { 300_000 } else { 2_000 }
}

fn count_messages(sim: &Sim) -> usize {
    sim.trace().lines().iter().filter(|line| line.contains("shard-foreground")).count()
}

/// Reads all chunks, one of them twice, and one that does not exist. Returns the messages sent.
async fn check_read(cluster: &Cluster, keys: &[ChunkKey]) -> usize {
    let before = count_messages(&cluster.sim);
    let absent = ChunkKey { generation: Generation(CHUNKS), ..keys[0] };
    let asked = [keys, &[keys[0], absent]].concat();
    let mut read = cluster.on(1, |store| async move { store.get_many(asked).await }).await;
    assert!(matches!(read.pop(), Some(Err(GetError::NotFound))));
    assert_eq!(read.len(), keys.len() + 1);
    for (n, chunk) in (0..CHUNKS).chain([0]).zip(read) {
        assert!(chunk.expect("the chunk is readable") == noise(n, len_of(n)), "chunk {n}");
    }
    count_messages(&cluster.sim) - before
}

#[test]
fn concurrent_writes_and_batched_reads_share_messages() {
    Simulation::new(1, Options { trace_kept: 100_000, ..Options::default() }).run(async |sim| {
        let cluster = Cluster::start(&sim, 3, 1).await;
        let keys = join_all((0..CHUNKS).map(|n| cluster.put(1, n, len_of(n)))).await;
        sim.sleep(Duration::from_secs(1)).await;
        let written = count_messages(&sim);
        assert!(written < 45, "{written} messages for about 120 remote shards");

        let batched = check_read(&cluster, &keys).await;
        assert!(batched <= 8, "{batched} messages");

        let (pack, mut offset) = (Path::new("/drive-0/packs/00000000.pack"), 500);
        while sim.rot(NodeId(2), pack, offset, 1) {
            offset += 1_500;
        }
        check_read(&cluster, &keys).await;
    });
}

const STRIPES: u64 = 16;
const STRIPE_LEN: usize = 320_000;

/// Writes the stripes, of which every fourth has shards that are too short for a direct read.
async fn put_stripes(cluster: &Cluster) -> (Vec<ChunkKey>, Vec<Bytes>) {
    let (mut keys, mut contents) = (Vec::new(), Vec::new());
    for n in 0..STRIPES {
        let len = if n % 4 == 1 { STRIPE_LEN / 4 } else { STRIPE_LEN };
        keys.push(cluster.put(1, n, len).await);
        contents.push(noise(n, len));
    }
    cluster.sim.sleep(Duration::from_secs(1)).await;
    (keys, contents)
}

async fn get_all(cluster: &Cluster, node: u64, keys: &[ChunkKey]) -> Vec<Bytes> {
    let keys = keys.to_vec();
    let read = cluster.on(node, |store| async move { store.get_many(keys).await }).await;
    read.into_iter().map(|chunk| chunk.expect("the chunk is readable")).collect()
}

/// Chunks that were restored and hashed together follow each other in memory.
fn count_buffers(chunks: &[Bytes]) -> usize {
    1 + chunks.windows(2).filter(|pair| pair[0].as_ptr_range().end != pair[1].as_ptr()).count()
}

#[test]
fn sixteen_stripes_take_as_many_messages_as_one() {
    Simulation::new(2, Options { trace_kept: 100_000, ..Options::default() }).run(async |sim| {
        let cluster = Cluster::start(&sim, 3, 1).await;
        let (keys, contents) = put_stripes(&cluster).await;
        for node in 1..=3 {
            let start = count_messages(&sim);
            get_all(&cluster, node, &keys[..1]).await;
            let for_one = count_messages(&sim) - start;
            let chunks = get_all(&cluster, node, &keys).await;
            assert!(chunks == contents && count_buffers(&chunks) <= 3, "node {node}");
            assert_eq!(count_messages(&sim) - start, 2 * for_one, "node {node}");
        }
    });
}

#[test]
fn a_peer_is_asked_while_the_local_drive_is_read() {
    Simulation::new(4, Options { trace_kept: 100_000, ..Options::default() }).run(async |sim| {
        let cluster = Cluster::start(&sim, 3, 1).await;
        let (keys, contents) = put_stripes(&cluster).await;
        let slow = DiskFaults { slow: Duration::from_secs(60), ..DiskFaults::default() };
        sim.set_disk_faults(NodeId(1), slow);
        let start = count_messages(&sim);
        let count_early = async {
            sim.sleep(Duration::from_millis(100)).await;
            count_messages(&sim)
        };
        let (chunks, early) = join(get_all(&cluster, 1, &keys), count_early).await;
        assert!(chunks == contents && early > start);
        assert_eq!(count_messages(&sim), early, "the peer is not asked again");
    });
}

#[test]
fn full_copies_from_before_the_cluster_grew_are_read_without_the_peers() {
    Simulation::new(5, Options::default()).run(async |sim| {
        let mut cluster = Cluster::start(&sim, 1, 1).await;
        let (keys, contents) = put_stripes(&cluster).await;
        for node in [2, 3] {
            cluster.open(NodeId(node)).await;
        }
        cluster.commit_layout(|_| {});
        [2, 3].into_iter().for_each(|node| cluster.stop(NodeId(node)));
        assert!(get_all(&cluster, 1, &keys).await == contents);
    });
}

#[test]
fn stripes_are_verified_together_and_a_corrupt_shard_reaches_no_reader() {
    for (nodes, drives) in [(1, 3), (3, 1)] {
        Simulation::new(3, Options::default()).run(async |sim| {
            let cluster = Cluster::start(&sim, nodes, drives).await;
            let (keys, contents) = put_stripes(&cluster).await;
            let chunks = get_all(&cluster, 1, &keys).await;
            assert!(chunks == contents && count_buffers(&chunks) <= 3, "{nodes} nodes");
            for pack in 0..4 {
                let path = format!("/drive-0/packs/{pack:08}.pack");
                assert!(sim.rot(NodeId(1), Path::new(&path), 20_000, 1), "{path}");
            }
            for node in 1..=nodes {
                assert!(get_all(&cluster, node, &keys).await == contents, "{nodes} nodes");
            }
        });
    }
}
