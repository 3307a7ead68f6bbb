//! Shards with and without a checksum of their chunk.

use bytes::Bytes;
use chunkstore_core::shard::{ChunkChecksum, ShardHeader, checksum};
use node_base::{Duration, NodeId};
use simulator_world::Sim;

use super::{Cluster, noise};
use crate::peer::{PutStatus, Shard};
use crate::tests::simulate;
use crate::{ChunkKey, GetError, Store, VerifiedChunk};

/// The shard versions of a stripe without and with a chunk checksum.
const OLD: u8 = 2;
const NEW: u8 = 4;
/// Odd, so that the last data shard is padded.
const LEN: usize = 100_001;

/// Returns three nodes, and a chunk whose shards have this version.
async fn written_at(sim: &Sim, version: u8, len: usize) -> (Cluster, ChunkKey) {
    let cluster = Cluster::start(sim, 3, 1).await;
    let key = cluster.put(1, 1, len).await;
    sim.sleep(Duration::from_secs(1)).await;
    if version == OLD {
        for node in 1..=3 {
            replace_shard(&cluster, node, key, |shard| with_chunk(shard, None)).await;
        }
    }
    (cluster, key)
}

async fn shard_on(cluster: &Cluster, node: u64, key: ChunkKey) -> Option<Shard> {
    let read = |store: Store| async move { store.0.read_local_up_to(&key, &[], 1, true, &[]) };
    cluster.on(node, read).await.shards.pop()
}

async fn replace_shard(
    cluster: &Cluster,
    node: u64,
    key: ChunkKey,
    change: impl FnOnce(Shard) -> Shard,
) {
    let shard = change(shard_on(cluster, node, key).await.expect("the node has a shard"));
    let write = |store: Store| async move {
        store.0.store_shards(vec![store.0.drives[0].id], vec![shard], true).await
    };
    assert_eq!(cluster.on(node, write).await, [PutStatus::Durable]);
}

async fn read(cluster: &Cluster, node: u64, key: ChunkKey) -> Result<VerifiedChunk, GetError> {
    cluster.on(node, |store| async move { store.get_verified(vec![key]).await.remove(0) }).await
}

fn with_chunk((header, body): Shard, chunk: Option<ChunkChecksum>) -> Shard {
    (ShardHeader { checksum: checksum(&body).with_chunk(chunk), ..header }, body)
}

#[test]
fn only_stripes_of_the_new_version_are_verified_without_sha_256() {
    for (version, len, has_checksum) in [(OLD, LEN, false), (NEW, LEN, true), (NEW, 1_000, false)] {
        simulate(1, async |sim| {
            let (cluster, key) = written_at(&sim, version, len).await;
            for node in 1..=3 {
                let chunk = read(&cluster, node, key).await.expect("readable");
                assert_eq!(chunk.plain, noise(1, len));
                if let Some((header, _)) = shard_on(&cluster, node, key).await {
                    assert_eq!(
                        header.checksum.chunk().is_some(),
                        has_checksum,
                        "version {version}"
                    );
                }
                assert!(len != LEN || chunk.is_hashed != has_checksum, "version {version}");
            }
        });
    }
}

#[test]
fn repair_rebuilds_a_shard_in_its_own_version() {
    for (version, node) in [(OLD, 1), (OLD, 2), (NEW, 1), (NEW, 2), (NEW, 3)] {
        simulate(2, async |sim| {
            let (cluster, key) = written_at(&sim, version, LEN).await;
            let before = shard_on(&cluster, node, key).await.expect("the node has a shard");
            let slot = cluster.store(node).0.drives[0].find(&key)[0].slot;
            let pack = format!("/drive-0/packs/{:08}.pack", slot.pack);
            assert!(sim.rot(NodeId(node), pack.as_ref(), slot.at() + 9_000, 1));
            assert!(shard_on(&cluster, node, key).await.is_none());
            cluster.on(node, |store| async move { store.scrub_all().await }).await;
            cluster.repair_all().await;
            let after = shard_on(&cluster, node, key).await.expect("it is rebuilt");
            assert_eq!(after.0, before.0, "version {version}");
        });
    }
}

/// A write that is repeated during an upgrade may replace only some shards.
#[test]
fn shards_of_both_versions_decode_together() {
    simulate(3, async |sim| {
        let (mut cluster, key) = written_at(&sim, NEW, LEN).await;
        replace_shard(&cluster, 1, key, |shard| with_chunk(shard, None)).await;
        cluster.stop(NodeId(3));
        for node in [1, 2] {
            assert_eq!(read(&cluster, node, key).await.expect("readable").plain, noise(1, LEN));
            let probe = |store: Store| async move { store.probe(&key).await };
            cluster.on(node, probe).await.expect("repair can decode it too");
        }
    });
}

#[test]
fn a_wrong_shard_with_a_valid_checksum_of_its_own_is_never_returned() {
    for (version, node) in [(OLD, 1), (NEW, 1), (NEW, 2), (NEW, 3)] {
        simulate(4, async |sim| {
            let (mut cluster, key) = written_at(&sim, version, LEN).await;
            let alter = |(header, body): Shard| {
                let body: Bytes = [&[!body[0]], &body[1..]].concat().into();
                (header.for_shard(header.index, &body), body)
            };
            replace_shard(&cluster, node, key, alter).await;
            let stopped = 1 + node % 3;
            cluster.stop(NodeId(stopped));
            for reader in (1..=3).filter(|reader| *reader != stopped) {
                assert!(read(&cluster, reader, key).await.is_err(), "version {version}");
            }
        });
    }
}

#[test]
fn a_wrong_chunk_checksum_loses_no_chunk() {
    simulate(5, async |sim| {
        let (cluster, key) = written_at(&sim, NEW, LEN).await;
        let wrong = Some(ChunkChecksum::of(&key.hash, b"other content"));
        for node in 1..=3 {
            replace_shard(&cluster, node, key, |shard| with_chunk(shard, wrong)).await;
        }
        let chunk = read(&cluster, 1, key).await.expect("its SHA-256 matches");
        assert!(chunk.is_hashed && chunk.plain == noise(1, LEN));
    });
}
