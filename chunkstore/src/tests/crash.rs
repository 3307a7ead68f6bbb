//! Acknowledged writes and purges survive a power loss at a random disk operation.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use chunkstore_core::shard::ChunkKey;
use futures_util::future::join_all;
use node_base::{Generation, Timestamp};
use simulator_world::{Sim, sample_cases};

use super::{NODE, noise, open, simulate, tenant};
use crate::{GetError, NewChunk, Store};

/// The operations that the store has acknowledged.
#[derive(Default)]
struct Model {
    next: u64,
    stored: BTreeMap<ChunkKey, Bytes>,
    /// Chunks whose purge has started. They may or may not exist.
    purging: BTreeMap<ChunkKey, Bytes>,
    purged: Vec<ChunkKey>,
}

type Shared = Arc<Mutex<Model>>;

fn with_model<T>(model: &Shared, what: impl FnOnce(&mut Model) -> T) -> T {
    what(&mut model.lock().expect("no panic while it was held"))
}

async fn put_some(store: &Store, model: &Shared, sizes: Vec<usize>) {
    let from = with_model(model, |p| {
        p.next += sizes.len() as u64;
        p.next - sizes.len() as u64
    });
    let chunks: Vec<NewChunk> = (from..)
        .zip(sizes)
        .map(|(n, len)| NewChunk {
            tenant: tenant(),
            generation: Generation(n),
            payload: noise(n, len).into(),
            expected: None,
        })
        .collect();
    let results = store.put_many(chunks.clone()).await;
    for (chunk, result) in chunks.into_iter().zip(results) {
        let hash = result.expect("a crash ends the task before any error").hash;
        let key = ChunkKey { tenant: chunk.tenant, hash, generation: chunk.generation };
        with_model(model, |p| {
            p.stored.insert(key, chunk.payload.decode().expect("plain bytes").plain)
        });
    }
}

async fn purge_some(store: &Store, model: &Shared, every: usize) {
    let keys: Vec<ChunkKey> = with_model(model, |p| {
        let keys: Vec<ChunkKey> = p.stored.keys().step_by(every).copied().collect();
        for key in &keys {
            let plain = p.stored.remove(key).expect("it was there");
            p.purging.insert(*key, plain);
        }
        keys
    });
    let at = Timestamp::from_millis(1000);
    store.delete(keys.clone(), at).await.expect("done");
    let due = store.trashed_by(at, usize::MAX).await;
    assert!(keys.iter().all(|key| due.contains(key)));
    store.purge(keys.clone()).await.expect("done");
    with_model(model, |p| {
        for key in keys {
            p.purging.remove(&key);
            p.purged.push(key);
        }
    });
}

async fn work(sim: Sim, store: Store, model: Shared) {
    loop {
        let sizes = |sim: &Sim| -> Vec<usize> {
            let most = [300, 5_000, 70_000, 200_000][sim.draw(0..4) as usize];
            (0..sim.draw(1..6)).map(|_| sim.draw(1..most) as usize).collect()
        };
        let puts = (0..sim.draw(1..4)).map(|_| put_some(&store, &model, sizes(&sim)));
        let puts: Vec<_> = puts.collect();
        join_all(puts).await;
        match sim.draw(0..4) {
            0 => purge_some(&store, &model, sim.draw(1..4) as usize).await,
            1 => drop(store.compact().await),
            2 => drop(store.scrub_all().await),
            _ => {}
        }
    }
}

async fn check(store: &Store, model: &Shared, seed: u64) {
    let (stored, purged) = with_model(model, |p| (p.stored.clone(), p.purged.clone()));
    for (key, plain) in stored {
        let found = store.get(&key).await;
        assert!(found.is_ok_and(|found| found == plain), "seed {seed}: {key:?} was promised");
        let health = store.verify(&key).await;
        assert!(health.missing.is_empty(), "seed {seed}: {key:?} lacks {:?}", health.missing);
    }
    for key in purged {
        let found = store.get(&key).await;
        assert!(matches!(found, Err(GetError::NotFound)), "seed {seed}: {key:?} came back");
    }
    let purging = with_model(model, |p| p.purging.clone());
    for (key, plain) in purging {
        match store.get(&key).await {
            Ok(found) => assert_eq!(found, plain, "seed {seed}"),
            // With several drives, an interrupted purge may leave too few shards.
            Err(GetError::NotFound | GetError::Damaged { .. }) => {}
            Err(error) => panic!("seed {seed}: {key:?}: {error}"),
        }
    }
}

fn crash_and_check(seed: u64) {
    simulate(seed, async |sim| {
        let drives = [1, 1, 2, 3, 4][sim.draw(0..5) as usize];
        let model = Shared::default();
        for _ in 0..5 {
            let world = sim.world(NODE);
            sim.crash_instead_of_change(NODE, sim.draw(1..400));
            let (sim_here, task_model) = (sim.clone(), Arc::clone(&model));
            let here = world.clone();
            let task = world.spawn(async move {
                let store =
                    crate::Store::open(&here, super::folders(drives), super::settings()).await;
                // Opening may be what the crash interrupts.
                if let Ok(store) = store {
                    work(sim_here, store, task_model).await;
                }
            });
            drop(task);
            sim.down(NODE).await;
            let world = sim.world(NODE);
            let here = world.clone();
            let model = Arc::clone(&model);
            super::on(&world, async move {
                let store = open(&here, drives).await;
                check(&store, &model, seed).await;
            })
            .await;
        }
    });
}

#[test]
fn acknowledged_operations_survive_power_loss_at_any_point() {
    for seed in sample_cases(0..24, 3) {
        crash_and_check(seed);
    }
}
