//! Encrypted chunks: what the drives reveal, and what works without the key.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use chunkstore_core::compress::ChunkCompressor;
use chunkstore_core::shard::checksum;
use node_base::crypto::SecretKey;
use node_base::limits::{CHUNK_MAX, STRIPE_MIN};
use node_base::{Duration, Generation, NodeId, TenantId, Timestamp};
use node_world::{BoxFuture, OpenMode};
use simulator_world::Sim;

use super::{Cluster, noise, tenant};
use crate::drive::pack_path;
use crate::drive::record::SHARD_PREFIX;
use crate::store::lock;
use crate::tests::simulate;
use crate::{
    ChunkKey, DataKey, GetError, KeyError, KeySource, NewChunk, Payload, PutError, Selection, Store,
};

/// Nodes, and drives per node.
const LAYOUTS: [(u64, usize); 2] = [(1, 3), (3, 1)];

/// Uses the write id as the key's version. Without a root, no key is available.
struct Keys {
    root: Option<u8>,
    /// The versions that were requested, which are cached from then on.
    requested: Mutex<Vec<u32>>,
}

impl Keys {
    fn install(cluster: &Cluster, root: Option<u8>) -> Arc<Self> {
        let keys = Arc::new(Self { root, requested: Mutex::default() });
        for (_, store) in cluster.nodes.values() {
            store.set_keys(Arc::<Self>::downgrade(&keys));
        }
        keys
    }

    fn key(&self, version: u32) -> Result<SecretKey, KeyError> {
        let root = self.root.ok_or(KeyError::Unavailable("sealed".to_owned()))?;
        Ok(SecretKey::from_bytes([root; 32]).derive("test", &version.to_le_bytes()))
    }
}

impl KeySource for Keys {
    fn write_key(&self, _: TenantId, writer: u64) -> BoxFuture<Result<Option<DataKey>, KeyError>> {
        let version = writer as u32;
        Box::pin(std::future::ready(self.key(version).map(|key| Some(DataKey { version, key }))))
    }

    fn read_key(&self, _: TenantId, version: u32) -> BoxFuture<Result<SecretKey, KeyError>> {
        lock(&self.requested).push(version);
        Box::pin(std::future::ready(self.key(version)))
    }

    fn cached_key(&self, _: TenantId, version: u32) -> Option<SecretKey> {
        self.key(version).ok().filter(|_| lock(&self.requested).contains(&version))
    }
}

fn read_file(store: &Store, path: &Path) -> Vec<u8> {
    let file = store.0.world.disk().open(path, OpenMode::Read).unwrap();
    let mut bytes = vec![0; file.len().unwrap() as usize];
    file.read_at(&mut bytes, 0).unwrap();
    bytes
}

/// Returns whether a pack or hint file of the first drive contains these bytes.
fn is_on_drive(store: &Store, needle: &[u8]) -> bool {
    let folder = store.0.drives[0].folder.join("packs");
    let entries = store.0.world.disk().list(&folder).unwrap();
    let mut files = entries.iter().map(|entry| read_file(store, &folder.join(&entry.name)));
    files.any(|bytes| bytes.windows(needle.len()).any(|window| window == needle))
}

fn first_pack(store: &Store) -> PathBuf {
    pack_path(&store.0.drives[0].folder, 0)
}

async fn restart(cluster: &mut Cluster) {
    cluster.sim.sleep(Duration::from_secs(1)).await;
    for node in cluster.nodes.keys().copied().collect::<Vec<_>>() {
        cluster.stop(node);
        cluster.open(node).await;
    }
}

async fn check_round_trip(store: Store, source: Arc<Keys>) {
    let text = Bytes::from("compressible ".repeat(2_000));
    let frame = ChunkCompressor::new().unwrap().compress(&text).bytes;
    let lens = [1, STRIPE_MIN - 1, 100_001];
    let contents: Vec<_> =
        [text.clone(), text].into_iter().chain(lens.map(|it| noise(1, it))).collect();
    let mut payloads: Vec<Payload> = contents.iter().cloned().map(Payload::from).collect();
    payloads[0] = Payload::zstd(frame.clone()).unwrap();
    let (tenant, generation) = (tenant(), |writer| Generation::new(writer, 0).unwrap());
    let chunk =
        |(n, payload)| NewChunk { tenant, generation: generation(n), payload, expected: None };
    let stored = store.put_many((0..).zip(payloads).map(chunk).collect()).await;
    let keys: Vec<_> = (0..)
        .zip(stored)
        .map(|(n, it)| ChunkKey { tenant, hash: it.unwrap().hash, generation: generation(n) })
        .collect();
    for _ in 0..2 {
        let read = store.get_verified(keys.clone()).await;
        assert_eq!(read[0].as_ref().unwrap().zstd.as_ref(), Some(&frame));
        assert!(read.into_iter().map(|it| it.unwrap().plain).eq(contents.clone()));
        assert_eq!(lock(&source.requested).len(), keys.len(), "the second read uses the cache");
    }
    assert_eq!(store.get_in_background(&keys[4]).await.unwrap(), contents[4]);
    assert_eq!(store.count_records(Selection::Plaintext).await.unwrap(), 0);
}

#[test]
fn chunks_of_every_form_and_key_version_are_read_back() {
    for (nodes, drives) in LAYOUTS {
        simulate(1, async |sim| {
            let cluster = Cluster::start(&sim, nodes, drives).await;
            let keys = Keys::install(&cluster, Some(1));
            cluster.on(1, |store| check_round_trip(store, keys)).await;
        });
    }
}

#[test]
fn a_full_copy_of_the_largest_chunk_fits_messages_and_packs() {
    simulate(1, async |sim| {
        let mut cluster = Cluster::start(&sim, 2, 1).await;
        let _keys = Keys::install(&cluster, Some(1));
        let key = cluster.put(1, 1, CHUNK_MAX).await;
        cluster.on(1, |store| async move { store.purge(vec![key]).await.unwrap() }).await;
        restart(&mut cluster).await;
        let _keys = Keys::install(&cluster, Some(1));
        assert!(cluster.get(1, key).await.unwrap() == noise(1, CHUNK_MAX));
    });
}

#[test]
fn a_missing_or_wrong_key_is_no_damage_and_never_stores_plaintext() {
    for (nodes, drives) in LAYOUTS {
        simulate(2, async |sim| {
            let cluster = Cluster::start(&sim, nodes, drives).await;
            let keys = Keys::install(&cluster, Some(1));
            let key = cluster.put(1, 1, 70_000).await;
            drop(keys);
            assert!(matches!(cluster.try_put(1, 2, 10).await, Err(PutError::Key(_))));
            let sealed = KeyError::Unavailable("sealed".to_owned());
            for (root, expected) in [(Some(2), KeyError::Wrong { version: 0 }), (None, sealed)] {
                let _keys = Keys::install(&cluster, root);
                for _ in 0..2 {
                    let error = cluster.get(1, key).await.unwrap_err();
                    assert!(!error.is_lost());
                    assert!(matches!(error, GetError::Key(error) if error == expected));
                }
                assert_eq!(cluster.try_put(1, 3, 10).await.is_ok(), root.is_some());
            }
            sim.sleep(Duration::from_secs(1)).await;
            cluster.assert_placed(key, 3).await;
            let check = |store: Store| async move {
                store.probe(&key).await.unwrap();
                assert!(store.check(true, |_, _| ()).await.is_intact() && store.lost(1).is_empty());
                assert_eq!(store.count_records(Selection::Plaintext).await.unwrap(), 0);
            };
            cluster.on(1, check).await;
        });
    }
}

/// Changes a byte of the first shard on a drive. With `recompute`, also updates every checksum that
/// can be computed from the drive alone.
fn alter_shard(store: &Store, offset: usize, recompute: bool) {
    let mut bytes = read_file(store, &first_pack(store));
    let (head, body) = bytes.split_at_mut(SHARD_PREFIX);
    body[offset] ^= 1;
    if recompute {
        head[SHARD_PREFIX - 16..].copy_from_slice(&checksum(body).to_le_bytes());
        let check = store.0.drives[0].codec().check(0, 0, &[&head[..16], &head[24..]]);
        head[16..24].copy_from_slice(&check);
    }
    let file = store.0.world.disk().open(&first_pack(store), OpenMode::Write).unwrap();
    file.write_at(&bytes, 0).unwrap();
}

async fn check_altered(sim: &Sim, layout: (u64, usize), len: usize, alteration: (usize, bool)) {
    let cluster = Cluster::start(sim, layout.0, layout.1).await;
    let _keys = Keys::install(&cluster, Some(1));
    let key = cluster.put(1, 1, len).await;
    sim.sleep(Duration::from_secs(1)).await;
    cluster.get(1, key).await.unwrap();
    let shards = cluster.locations(key).await.len();
    let read = |store: Store| async move {
        alter_shard(&store, alteration.0, alteration.1);
        assert_eq!(store.get(&key).await.unwrap(), noise(1, len));
        store.scrub_all().await;
    };
    cluster.on(1, read).await;
    cluster.repair_all().await;
    cluster.assert_placed(key, shards).await;
    assert!(cluster.nodes.values().any(|(_, store)| store.stats().repaired_shards > 0));
}

#[test]
fn an_altered_shard_is_read_around_and_repaired() {
    for (layout, len) in [((1, 2), 500), ((2, 1), 500), ((1, 3), 70_000), ((3, 1), 70_000)] {
        for (seed, alteration) in (0..).zip([(0, false), (99, false), (0, true), (99, true)]) {
            simulate(seed, async |sim| check_altered(&sim, layout, len, alteration).await);
        }
    }
}

#[test]
fn repair_and_drain_work_after_a_restart_without_keys() {
    simulate(3, async |sim| {
        let mut cluster = Cluster::start(&sim, 3, 1).await;
        let _keys = Keys::install(&cluster, Some(1));
        let (large, small) = (cluster.put(1, 1, 70_000).await, cluster.put(1, 2, 500).await);
        restart(&mut cluster).await;
        cluster.stop(NodeId(3));
        cluster.open(NodeId(4)).await;
        cluster.open(NodeId(5)).await;
        cluster.commit_layout(|layout| layout.drives.retain(|drive| drive.node != NodeId(2)));
        cluster
            .nodes
            .values()
            .for_each(|(_, store)| store.set_layouts(vec![cluster.layout.clone()]));
        cluster.repair_all().await;
        cluster.assert_placed(large, 3).await;
        cluster.assert_placed(small, 2).await;
        assert!(matches!(cluster.get(4, large).await, Err(GetError::Key(_))));
        cluster.stop(NodeId(1));
        let _keys = Keys::install(&cluster, Some(1));
        assert_eq!(cluster.get(4, large).await.unwrap(), noise(1, 70_000));
        assert_eq!(cluster.get(4, small).await.unwrap(), noise(2, 500));
    });
}

#[test]
fn a_wipe_after_conversion_leaves_no_content_hash_or_tombstone() {
    simulate(4, async |sim| {
        let mut cluster = Cluster::start(&sim, 1, 1).await;
        let old = cluster.put(1, 1, 1_000).await;
        let new = ChunkKey { generation: Generation(9), ..old };
        let _keys = Keys::install(&cluster, Some(1));
        // These put the shard and its tombstone into different packs, both with little garbage.
        let others = [cluster.put(1, 2, 270_000).await, cluster.put(1, 3, 270_000).await];
        let convert = |store: Store| async move {
            let shard_id = |key| store.0.drives[0].codec().shard_id(key, 0, false).0.to_be_bytes();
            let traces = [&noise(1, 16)[..], &old.hash.0[..8], &shard_id(&old)].map(<[u8]>::to_vec);
            let known = crate::KnownChunk { key: old, profile: store.profile(), size: 1_000 };
            store.reencode(&[(known, new.generation)]).await.remove(0).unwrap();
            store.delete(vec![old], Timestamp::default()).await.unwrap();
            assert_eq!(store.wipe(Selection::Plaintext).await.unwrap(), 1);
            store.purge(vec![old]).await.unwrap();
            store.compact().await;
            assert!(traces.iter().all(|trace| is_on_drive(&store, trace)));
            assert_eq!(store.wipe(Selection::Plaintext).await.unwrap(), 0);
            store.close().await;
            assert!(!traces.iter().any(|trace| is_on_drive(&store, trace)));
            assert!(!is_on_drive(&store, &shard_id(&new)));
            let packs = store.0.drives[0].pack_numbers();
            store.wipe(Selection::Plaintext).await.unwrap();
            assert_eq!(store.0.drives[0].pack_numbers(), packs, "clean packs stay");
        };
        cluster.on(1, convert).await;
        restart(&mut cluster).await;
        let _keys = Keys::install(&cluster, Some(1));
        assert!(matches!(cluster.get(1, old).await, Err(GetError::NotFound)));
        for key in [new, others[0], others[1]] {
            assert_eq!(node_base::sha256(&cluster.get(1, key).await.unwrap()), key.hash);
        }
    });
}

#[test]
fn a_wipe_removes_one_tenant_without_keys_and_keeps_a_pack_that_it_cannot_copy() {
    simulate(5, async |sim| {
        let cluster = Cluster::start(&sim, 1, 1).await;
        let keys = Keys::install(&cluster, Some(1));
        let (damaged, kept) = (cluster.put(1, 1, 500).await, cluster.put(1, 2, 500).await);
        let erase = |store: Store| async move {
            let tenant = TenantId::from_bytes(*b"a leaving tenant");
            let selection = Selection::Tenant(tenant);
            store.put(tenant, kept.generation, noise(2, 500), None).await.unwrap();
            drop(keys);
            store.purge(vec![ChunkKey { tenant, ..kept }]).await.unwrap();
            alter_shard(&store, 0, true);
            assert!(store.wipe(selection).await.is_err());
            assert_eq!(store.count_records(selection).await.unwrap(), 1);
            assert!(is_on_drive(&store, &tenant.to_bytes()));
            store.purge(vec![damaged]).await.unwrap();
            assert_eq!(store.wipe(selection).await.unwrap(), 0);
            assert!(!is_on_drive(&store, &tenant.to_bytes()));
        };
        cluster.on(1, erase).await;
        let _keys = Keys::install(&cluster, Some(1));
        assert_eq!(cluster.get(1, kept).await.unwrap(), noise(2, 500));
    });
}

#[test]
fn a_shard_with_a_corrupt_header_blocks_a_wipe_only_if_its_chunk_is_recorded() {
    simulate(6, async |sim| {
        let cluster = Cluster::start(&sim, 1, 1).await;
        let _keys = Keys::install(&cluster, Some(1));
        let (damaged, intact) = (cluster.put(1, 1, 500).await, cluster.put(1, 2, 500).await);
        let wipe = |store: Store| async move {
            alter_shard(&store, 0, true);
            assert_eq!(store.list(None, 10).await.unwrap().items.len(), 1);
            for recorded in [Some(damaged), None] {
                let mut shards = store.unidentified().await.unwrap();
                recorded.into_iter().for_each(|key| shards.keep(key));
                store.purge_unidentified(shards).await.unwrap();
                assert_eq!(store.wipe(Selection::Plaintext).await.is_err(), recorded.is_some());
            }
        };
        cluster.on(1, wipe).await;
        assert_eq!(cluster.get(1, intact).await.unwrap(), noise(2, 500));
    });
}
