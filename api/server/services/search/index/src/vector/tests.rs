#![expect(clippy::disallowed_methods, reason = "the tests damage files and run threads")]

use std::cell::Cell;
use std::collections::BTreeMap;
use std::fs;
use std::sync::atomic::AtomicBool;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};
use tempfile::TempDir;

use super::{LocalVectorStore, Stamp, VectorIndex, VectorStore};
use crate::{IndexCipher, IndexError, Key, KeyFilter};

pub(super) const DIMENSION: usize = 12;
pub(super) static RUN: AtomicBool = AtomicBool::new(false);

/// What an index should hold.
pub(super) struct Model {
    random: ChaCha8Rng,
    items: BTreeMap<Key, (Stamp, Vec<Vec<f32>>)>,
}

impl Model {
    pub(super) fn new() -> Self {
        Self { random: ChaCha8Rng::seed_from_u64(39), items: BTreeMap::new() }
    }

    pub(super) fn vector(&mut self) -> Vec<f32> {
        (0..DIMENSION).map(|_| self.random.next_u32() as i32 as f32 / 1e9).collect()
    }

    pub(super) fn put(&mut self, index: &dyn VectorIndex, key: Key, passages: usize) {
        let stamp = [self.random.next_u32() as u8; 32];
        let vectors: Vec<_> = (0..passages).map(|_| self.vector()).collect();
        index.put(key, stamp, &vectors, &stamp[..3]).unwrap();
        self.items.insert(key, (stamp, vectors));
    }

    pub(super) fn remove(&mut self, index: &dyn VectorIndex, key: Key) {
        index.remove(key).unwrap();
        self.items.remove(&key);
    }

    fn nearest(&self, query: &[f32], filter: KeyFilter<'_>) -> Vec<(f32, Key, u32)> {
        let dot = |a: &[f32], b: &[f32]| a.iter().zip(b).map(|(a, b)| a * b).sum::<f32>();
        let mut all = Vec::new();
        for (&key, (_, vectors)) in self.items.iter().filter(|(key, _)| filter(**key)) {
            for (passage, vector) in (0..).zip(vectors) {
                let lengths = (dot(query, query) * dot(vector, vector)).sqrt();
                all.push((dot(query, vector) / lengths, key, passage));
            }
        }
        all.sort_by(|a, b| b.0.total_cmp(&a.0));
        all.truncate(10);
        all
    }

    /// Compares the index with an exact scan, under filters that allow all, most, few and no keys.
    #[track_caller]
    pub(super) fn check(&mut self, index: &dyn VectorIndex) {
        let stamps: Vec<_> = self.items.iter().map(|(key, item)| (*key, item.0)).collect();
        assert_eq!(index.stamps(), stamps);
        assert!(stamps.iter().all(|(key, stamp)| index.record(*key).unwrap() == stamp[..3]));
        assert_eq!(index.count(), self.items.values().map(|item| item.1.len()).sum::<usize>());
        let filters: [KeyFilter<'_>; 4] =
            [&|_| true, &|key| key % 4 != 0, &|key| key % 10 == 0, &|_| false];
        for filter in filters {
            let (mut wanted, mut found) = (0, 0);
            for _ in 0..5 {
                let query = self.vector();
                let (exact, hits) =
                    (self.nearest(&query, filter), index.search(&query, 10, filter));
                let hits = hits.unwrap();
                assert_eq!(hits.len(), exact.len());
                assert!(hits.is_sorted_by(|a, b| a.similarity >= b.similarity));
                wanted += exact.len();
                for hit in hits {
                    assert!(filter(hit.key) && hit.stamp == self.items[&hit.key].0);
                    found += usize::from(exact.iter().any(|&(similarity, key, passage)| {
                        (key, passage) == (hit.key, hit.passage)
                            && (similarity - hit.similarity).abs() < 1e-4
                    }));
                }
            }
            assert!(found * 100 >= wanted * 95, "{found} of {wanted}");
        }
    }
}

/// The behaviour that all stores share.
pub(super) fn check_store(store: &dyn VectorStore) {
    let mut model = Model::new();
    let index = store.open("tenant_model", DIMENSION).unwrap();
    let other = store.open("other", DIMENSION).unwrap();
    Model::new().put(&*other, 1, 3);
    model.check(&*index);
    for key in 0..40 {
        model.put(&*index, key, key as usize % 4);
    }
    model.put(&*index, 3, 130);
    model.check(&*index);
    model.put(&*index, 3, 1);
    (10..20).for_each(|key| model.remove(&*index, key));
    model.check(&*index);
    for wrong in [vec![1.0; DIMENSION + 1], vec![f32::NAN; DIMENSION], Vec::new()] {
        assert!(matches!(index.search(&wrong, 1, &|_| true), Err(IndexError::Invalid(_))));
        assert!(matches!(index.put(1, [0; 32], &[wrong], b""), Err(IndexError::Invalid(_))));
    }
    drop(index);
    let index = store.open("tenant_model", DIMENSION).unwrap();
    model.check(&*index);
    assert_eq!((index.maintain(&RUN), index.maintain(&RUN)), (Ok(true), Ok(false)));
    model.put(&*index, 10, 2);
    drop(index);
    model.check(&*store.open("tenant_model", DIMENSION).unwrap());
    assert_eq!(store.names().unwrap(), ["other", "tenant_model"]);
    store.destroy("tenant_model").unwrap();
    assert_eq!(store.names().unwrap(), ["other"]);
    Model::new().check(&*store.open("tenant_model", DIMENSION).unwrap());
    assert!(matches!(store.destroy("../other"), Err(IndexError::Invalid(_))));
}

#[test]
fn the_local_store_agrees_with_an_exact_scan() {
    for cipher in [None, IndexCipher::for_tests(1)] {
        check_store(&LocalVectorStore::new(TempDir::new().unwrap().path(), cipher));
    }
}

#[test]
fn an_encrypted_store_hides_vectors_and_records_and_keeps_its_graphs() {
    for cipher in [None, IndexCipher::for_tests(1)] {
        let dir = TempDir::new().unwrap();
        let store = LocalVectorStore::with_scan_max(dir.path(), cipher.clone(), 1);
        let index = store.open("a", 4).unwrap();
        index.put(1, [9; 32], &[vec![0.5; 4], vec![-0.5; 4]], b"a heading").unwrap();
        assert_eq!(index.maintain(&RUN), Ok(true));
        let log = fs::read(dir.path().join("a/vectors-1.log")).unwrap();
        for secret in [&0.5_f32.to_le_bytes().repeat(4)[..], &[9; 32], b"a heading"] {
            assert_eq!(log.windows(secret.len()).any(|it| it == secret), cipher.is_none());
        }
        let index = store.open("a", 4).unwrap();
        assert_eq!((index.count(), index.maintain(&RUN)), (2, Ok(false)));
    }
}

/// Returns how often a query calls its filter: once per key if it scans.
fn filter_calls(index: &dyn VectorIndex) -> usize {
    let calls = Cell::new(0);
    index.search(&[1.0; DIMENSION], 10, &|_| calls.replace(calls.get() + 1) < usize::MAX).unwrap();
    calls.get()
}

#[test]
fn graphs_are_built_saved_and_rebuilt_beside_writes() {
    let dir = TempDir::new().unwrap();
    let store = LocalVectorStore::with_scan_max(dir.path(), None, 200);
    let (mut model, index) = (Model::new(), store.open("a", DIMENSION).unwrap());
    (0..1300).for_each(|key| model.put(&*index, key, 1));
    assert_eq!(index.maintain(&AtomicBool::new(true)), Ok(false));
    assert_eq!(filter_calls(&*index), 1300);
    assert_eq!(index.maintain(&RUN), Ok(true));
    assert!(filter_calls(&*index) < 1000);
    (1300..1510).for_each(|key| model.put(&*index, key, 1));
    assert_eq!(index.maintain(&RUN), Ok(true));
    model.check(&*index);
    drop(index);
    let index = store.open("a", DIMENSION).unwrap();
    assert_eq!(index.maintain(&RUN), Ok(false));
    (0..1100).for_each(|key| model.remove(&*index, key));
    model.check(&*index);
    let log_bytes = || fs::metadata(dir.path().join("a/vectors-1.log")).unwrap().len();
    let before = log_bytes();
    std::thread::scope(|scope| {
        let compaction = scope.spawn(|| index.maintain(&RUN));
        for key in 1100..1200 {
            model.put(&*index, key, 2);
            model.remove(&*index, key + 100);
        }
        assert_eq!(compaction.join().unwrap(), Ok(true));
    });
    assert!(log_bytes() < before / 2);
    model.check(&*index);
    drop(index);
    model.check(&*store.open("a", DIMENSION).unwrap());
}

#[test]
fn damage_loses_only_the_latest_changes() {
    let dir = TempDir::new().unwrap();
    let store = LocalVectorStore::with_scan_max(dir.path(), None, 20);
    let (mut model, index) = (Model::new(), store.open("a", DIMENSION).unwrap());
    (0..40).for_each(|key| model.put(&*index, key, 1));
    assert_eq!(index.maintain(&RUN), Ok(true));
    let path = dir.path().join("a/vectors-1.log");
    let mut bytes = fs::read(&path).unwrap();
    let record = bytes.len() / 40;
    bytes[30 * record + 48..31 * record].fill(0xFF);
    fs::write(&path, bytes).unwrap();
    let damaged = index.search(&model.vector(), 1, &|key| key == 30);
    assert!(matches!(damaged, Err(IndexError::Corrupt(_))));
    drop(index);
    let index = store.open("a", DIMENSION).unwrap();
    model.items.retain(|key, _| *key < 30);
    model.check(&*index);
    assert_eq!(index.maintain(&RUN), Ok(true));
    drop(index);
    fs::write(dir.path().join("a/graphs-1"), "damaged").unwrap();
    model.check(&*store.open("a", DIMENSION).unwrap());
    assert_eq!(store.open("a", DIMENSION + 1).unwrap().count(), 0);
}
