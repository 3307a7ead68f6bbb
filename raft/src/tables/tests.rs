//! Conformance tests for every engine, and power-loss tests for redb.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::path::Path;
use std::sync::{Arc, Mutex};

use node_base::{Duration, NodeId};
use node_world::World;
use proptest::collection::vec;
use proptest::prelude::{Strategy, any, prop_oneof, proptest};
use proptest::test_runner::Config;
use raft_meta::{Reader, TableError, Writer};
use simulator_world::{Options, Sim, Simulation, run};

use super::buffered::Buffered;
use super::memory::Memory;
use super::redb::Redb;
use super::sled::Sled;
use super::{END, Engine, Row, Snapshot, as_writes};

type Model = BTreeMap<Vec<u8>, Vec<u8>>;

fn rows(tables: &dyn Reader, from: &[u8], to: &[u8], back: bool, limit: usize) -> Vec<Row> {
    let mut rows = Vec::new();
    let mut visit = |key: &[u8], value: &[u8]| {
        rows.push((key.to_vec(), value.to_vec()));
        if rows.len() < limit { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    };
    let scanned = if back {
        tables.scan_back(from, to, &mut visit)
    } else {
        tables.scan(from, to, &mut visit)
    };
    scanned.unwrap();
    rows
}

fn all(tables: &dyn Reader) -> Model {
    rows(tables, &[], END, false, usize::MAX).into_iter().collect()
}

fn on_each_engine(check: impl Fn(Arc<dyn Engine>) + Send + Sync + Clone + 'static) {
    check(Arc::new(Memory::default()));
    let folder = tempfile::tempdir().unwrap();
    check(Arc::new(Sled::open(folder.path(), 1 << 20).unwrap()));
    run(1, move |world| async move {
        check(open(&world, false));
        world.disk().remove(Path::new("/tables/tables.redb")).unwrap();
        check(open(&world, true));
    });
}

fn open(world: &World, buffered: bool) -> Arc<dyn Engine> {
    let redb = Redb::open(world, Path::new("/tables"), 1 << 20).expect("redb survives any crash");
    let redb = Arc::new(redb);
    if buffered { Arc::new(Buffered::over(redb).unwrap()) } else { redb }
}

fn put(engine: &dyn Engine, rows: &[(u8, u8)], tag: u8) {
    let write = &mut |tables: &mut dyn Writer| {
        for (key, value) in rows {
            tables.put(&[*key], &[*value])?;
        }
        Ok(vec![tag])
    };
    engine.write(write, false).unwrap();
}

#[derive(Clone, Debug)]
enum Change {
    Put(u16, u8),
    Delete(u16),
}

fn changes() -> impl Strategy<Value = Vec<Vec<Change>>> {
    let change = prop_oneof![
        3 => (0..600u16, any::<u8>()).prop_map(|(key, value)| Change::Put(key, value)),
        1 => (0..600u16).prop_map(Change::Delete),
    ];
    vec(vec(change, 0..400), 1..5)
}

/// Writes `batch` to the engine and to the model, and compares what a writer sees midway.
fn write(engine: &dyn Engine, model: &mut Model, batch: &[Change], tag: usize) {
    let before = model.clone();
    let work = &mut |tables: &mut dyn Writer| {
        *model = before.clone();
        for change in batch {
            let (Change::Put(key, _) | Change::Delete(key)) = change;
            let (from, to) = (key.to_be_bytes(), (key + 25).to_be_bytes());
            let near = model.range(from.to_vec()..to.to_vec());
            let near: Vec<Row> = near.map(|(key, value)| (key.clone(), value.clone())).collect();
            assert_eq!(rows(tables, &from, &to, false, usize::MAX), near);
            match change {
                Change::Put(key, value) => {
                    model.insert(key.to_be_bytes().to_vec(), vec![*value]);
                    tables.put(&key.to_be_bytes(), &[*value])?;
                }
                Change::Delete(key) => {
                    model.remove(&key.to_be_bytes()[..]);
                    tables.delete(&key.to_be_bytes())?;
                }
            }
        }
        assert_eq!(all(tables), *model, "a writer reads what it has written");
        Ok(tag.to_be_bytes().to_vec())
    };
    engine.write(work, tag.is_multiple_of(2)).unwrap();
}

fn compare(tables: &dyn Snapshot, model: &Model, from: u16, to: u16, limit: usize) {
    let (from, to) = (from.to_be_bytes(), to.to_be_bytes());
    let range = |back: bool| -> Vec<Row> {
        if from >= to {
            return Vec::new();
        }
        let rows = model.range(from.to_vec()..to.to_vec());
        let row = |(key, value): (&Vec<u8>, &Vec<u8>)| (key.clone(), value.clone());
        if back {
            rows.rev().map(row).take(limit).collect()
        } else {
            rows.map(row).take(limit).collect()
        }
    };
    assert_eq!(rows(tables, &from, &to, false, limit), range(false));
    assert_eq!(rows(tables, &from, &to, true, limit), range(true));
    assert_eq!(tables.get(&from).unwrap(), model.get(&from[..]).cloned());
}

proptest! {
    #![proptest_config(Config::with_cases(24))]
    #[test]
    fn engines_match_a_sorted_map(
        batches in changes(), from in 0..600u16, to in 0..700u16, limit in 1..700usize,
    ) {
        on_each_engine(move |engine| {
            let mut model = Model::new();
            let mut snapshots = Vec::new();
            for (number, batch) in batches.iter().enumerate() {
                write(&*engine, &mut model, batch, number);
                snapshots.push((engine.snapshot().unwrap(), model.clone()));
            }
            // Later writes do not affect a snapshot.
            for (number, (tables, model)) in snapshots.iter().enumerate() {
                compare(&**tables, model, from, to, limit);
                assert_eq!(all(&**tables), *model);
                let tag = tables.apply_state().unwrap();
                assert_eq!(tag, Some(number.to_be_bytes().to_vec()));
            }
        });
    }
}

#[test]
fn long_runs_of_new_rows_are_stored_between_old_ones() {
    on_each_engine(|engine| {
        let mut model = Model::new();
        for (round, step) in [500, 37, 1].into_iter().enumerate() {
            let change = |key: u16| match key % 11 {
                0 => Change::Delete(key.saturating_sub(3)),
                _ => Change::Put(key, round as u8),
            };
            let batch: Vec<_> = (1..2_000).step_by(step).map(change).collect();
            write(&*engine, &mut model, &batch, 2 * round);
            assert_eq!(all(&*engine.snapshot().unwrap()), model);
        }
    });
}

#[test]
fn a_transaction_that_fails_changes_nothing() {
    on_each_engine(|engine| {
        put(&*engine, &[(1, 1), (2, 2)], 1);
        let failing = &mut |tables: &mut dyn Writer| {
            tables.put(&[1], &[9])?;
            tables.delete(&[2])?;
            Err(TableError::Invariant("it fails here"))
        };
        assert!(engine.write(failing, true).is_err());
        let tables = engine.snapshot().unwrap();
        assert_eq!(all(&*tables), Model::from([(vec![1], vec![1]), (vec![2], vec![2])]));
        assert_eq!(tables.apply_state().unwrap(), Some(vec![1]));
        drop(tables);
        let reading = &mut |tables: &mut dyn Writer| {
            assert_eq!([tables.get(&[1])?, tables.get(&[2])?], [Some(vec![1]), Some(vec![2])]);
            Ok(Vec::new())
        };
        engine.write(reading, false).unwrap();
        put(&*engine, &[(3, 3)], 2);
    });
}

#[test]
fn a_visitor_may_read_during_a_scan() {
    on_each_engine(|engine| {
        put(&*engine, &[(1, 2), (2, 3), (3, 1)], 1);
        let tables = engine.snapshot().unwrap();
        put(&*engine, &[(1, 7)], 2);
        let mut seen = Vec::new();
        let mut visit = |_: &[u8], value: &[u8]| {
            seen.push(tables.get(value).unwrap());
            ControlFlow::Continue(())
        };
        tables.scan(&[], END, &mut visit).unwrap();
        assert_eq!(seen, [Some(vec![3]), Some(vec![1]), Some(vec![2])]);
    });
}

#[test]
fn a_replacement_takes_the_place_of_all_rows() {
    on_each_engine(|engine| {
        put(&*engine, &[(1, 1)], 1);
        let old = engine.snapshot().unwrap();
        let mut abandoned = engine.replacement().unwrap();
        abandoned.put(&[(&[8], Some(&[8]))]).unwrap();
        drop(abandoned);
        let mut replacement = engine.replacement().unwrap();
        replacement.put(&[(&[5], Some(&[5]))]).unwrap();
        replacement.put(&[(&[6], Some(&[6]))]).unwrap();
        let new = replacement.finish(b"new").unwrap();
        let tables = new.snapshot().unwrap();
        assert_eq!(all(&*tables), Model::from([(vec![5], vec![5]), (vec![6], vec![6])]));
        assert_eq!(tables.apply_state().unwrap(), Some(b"new".to_vec()));
        assert_eq!(all(&*old), Model::from([(vec![1], vec![1])]));
        put(&*new, &[(7, 7)], 3);
        assert_eq!(all(&*new.snapshot().unwrap()).len(), 3);
    });
}

#[test]
fn sled_reopens_its_replacement() {
    let folder = tempfile::tempdir().unwrap();
    let sled = Sled::open(folder.path(), 1 << 20).unwrap();
    let mut replacement = sled.replacement().unwrap();
    replacement.put(&[(&[5], Some(&[5]))]).unwrap();
    let sled = (sled, replacement.finish(b"new").unwrap());
    drop(sled);
    let sled = Sled::open(folder.path(), 1 << 20).unwrap();
    let tables = sled.snapshot().unwrap();
    assert_eq!(all(&*tables), Model::from([(vec![5], vec![5])]));
}

const NODE: NodeId = NodeId(1);

/// The last batch written, and the last made durable.
#[derive(Clone, Copy, Default)]
struct Progress {
    written: u64,
    durable: u64,
}

fn batch(number: u64) -> impl Iterator<Item = Row> {
    (0..12u64).map(move |i| {
        let key = (number.wrapping_mul(0x9E37_79B9) + i * 977) % 4000;
        (key.to_be_bytes().to_vec(), [&number.to_be_bytes()[..], &[7; 120]].concat())
    })
}

fn write_batch(engine: &dyn Engine, number: u64, durable: bool) -> Result<(), TableError> {
    let work = &mut |tables: &mut dyn Writer| {
        for (key, value) in batch(number) {
            tables.put(&key, &value)?;
        }
        Ok(number.to_be_bytes().to_vec())
    };
    engine.write(work, durable)
}

/// Returns the last stored batch, and checks that the rows match it exactly.
fn batch_of(engine: &dyn Engine) -> u64 {
    let tables = engine.snapshot().unwrap();
    let tag = tables.apply_state().unwrap();
    let number = tag.map_or(0, |tag| u64::from_be_bytes(tag.try_into().expect("eight bytes")));
    let model: Model = (1..=number).flat_map(batch).collect();
    assert_eq!(all(&*tables), model, "batches are atomic");
    number
}

async fn write_until_crash(world: World, buffered: bool, progress: Arc<Mutex<Progress>>) {
    let mut engine = open(&world, buffered);
    let at = batch_of(&*engine);
    {
        let mut progress = progress.lock().unwrap();
        assert!(
            at >= progress.durable,
            "batch {} was durable, and {at} is what is left",
            progress.durable
        );
        // The interrupted batch may have been stored.
        assert!(at <= progress.written + 1);
        *progress = Progress { written: at, durable: at.max(progress.durable) };
    }
    for number in at + 1..at + 400 {
        let durable = number.is_multiple_of(7);
        write_batch(&*engine, number, durable).unwrap();
        let mut now = progress.lock().unwrap();
        now.written = number;
        if durable {
            now.durable = number;
        }
        drop(now);
        if number.is_multiple_of(60) {
            engine = replaced(&*engine, number);
            *progress.lock().unwrap() = Progress { written: number, durable: number };
        }
    }
}

fn replaced(engine: &dyn Engine, number: u64) -> Arc<dyn Engine> {
    let tables = engine.snapshot().unwrap();
    let rows: Vec<Row> = all(&*tables).into_iter().collect();
    let mut replacement = engine.replacement().unwrap();
    for part in rows.chunks(100) {
        replacement.put(&as_writes(part)).unwrap();
    }
    replacement.finish(&number.to_be_bytes()).unwrap()
}

async fn lose_power(sim: Sim, buffered: bool) -> u64 {
    let progress = Arc::new(Mutex::new(Progress::default()));
    for _ in 0..4 {
        let world = sim.world(NODE);
        sim.crash_instead_of_change(NODE, sim.draw(1..2500));
        drop(world.spawn(write_until_crash(world.clone(), buffered, Arc::clone(&progress))));
        tokio::select! {
            () = sim.down(NODE) => {}
            () = sim.sleep(Duration::from_secs(5)) => sim.crash(NODE),
        }
    }
    progress.lock().unwrap().written
}

#[test]
fn redb_keeps_what_was_synced() {
    for buffered in [false, true] {
        let mut written = 0;
        for seed in 0..16 {
            let run = Simulation::new(seed, Options::default());
            written += run.run(async |sim| lose_power(sim, buffered).await);
        }
        assert!(written > 2000, "the runs did something: {written}");
    }
}

#[test]
#[expect(clippy::disallowed_methods, reason = "it is about threads")]
fn a_snapshot_is_consistent_during_a_concurrent_flush() {
    let tables = Buffered::over(Arc::new(Memory::default())).unwrap();
    let check = || {
        for number in 0..2_000_u32 {
            let value = number as u8;
            let rows: Vec<(u8, u8)> = (0..20).map(|key| (key, value)).collect();
            put(&tables, &rows, value);
            let snapshot = tables.snapshot().unwrap();
            put(&tables, &[(3, 200), (21, 200)], 0);
            assert_eq!(snapshot.apply_state().unwrap(), Some(vec![value]));
            let values: Vec<Vec<u8>> = all(&*snapshot).into_values().take(20).collect();
            assert_eq!(values, vec![vec![value]; 20]);
        }
    };
    std::thread::scope(|threads| {
        let checking = threads.spawn(check);
        while !checking.is_finished() {
            tables.sync().unwrap();
        }
    });
}
