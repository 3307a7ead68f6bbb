//! A transaction behaves like plain tables, whatever its cache holds.

use std::ops::ControlFlow;

use proptest::collection::vec;
use proptest::prelude::{Just, Strategy, any, prop_oneof, proptest};
use proptest::sample::select;

use super::{ROW_BYTES_MAX, RowCache, Transaction};
use crate::counted::Counted;
use crate::tables::{MemoryTables, Reader, Writer};

/// Neighbouring tables, short and long kinds, and keys of no table.
const KEYS: &[&[u8]] = &[
    &[],
    &[1],
    &[1, 1],
    &[1, 2],
    &[2],
    &[2, 1],
    &[253],
    &[254],
    &[254, 0, 254],
    &[254, 2, 1, 7],
    &[254, 2, 2],
];

#[derive(Debug, Clone)]
enum Action {
    Write(&'static [u8], Option<(u8, usize)>),
    Read(&'static [u8]),
    Scan([&'static [u8]; 2], bool, usize),
    Begin,
    End(bool),
}

fn action() -> impl Strategy<Value = Action> {
    let value = proptest::option::of((any::<u8>(), select(&[0, 1, 2, ROW_BYTES_MAX][..])));
    let ranges = select(&[[1, 4], [1, 5], [2, 4], [4, 6], [6, 8], [9, 10], [0, 10], [3, 1]][..]);
    prop_oneof![
        5 => (select(KEYS), value).prop_map(|(key, value)| Action::Write(key, value)),
        4 => select(KEYS).prop_map(Action::Read),
        3 => (ranges, any::<bool>(), 1..9usize).prop_map(|(range, back, most)| {
            Action::Scan(range.map(|at: usize| KEYS[at]), back, most)
        }),
        1 => Just(Action::Begin),
        1 => any::<bool>().prop_map(Action::End),
    ]
}

/// Reads a value, through its decoded form if that is kept.
fn read(tables: &dyn Reader, key: &[u8]) -> Option<Vec<u8>> {
    let mut found = None;
    let result = tables.with_value(key, &mut |value, decoded| {
        found = match decoded {
            Some(it) => it.get_or_insert(Box::new(value.to_vec())).downcast_ref().cloned(),
            None => Some(value.to_vec()),
        };
    });
    result.map(|()| found).unwrap()
}

fn scan(tables: &dyn Reader, [from, to]: [&[u8]; 2], back: bool, most: usize) -> Vec<Vec<u8>> {
    let mut rows = Vec::new();
    let mut visit = |key: &[u8], value: &[u8]| {
        rows.push([key, value].concat());
        if most == 8 {
            rows.extend(read(tables, &[2, 1]));
            rows.extend(scan(tables, [&[1], &[2]], false, 7));
        }
        if rows.len() < most { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    };
    match back {
        true => tables.scan_back(from, to, &mut visit).unwrap(),
        false => tables.scan(from, to, &mut visit).unwrap(),
    }
    rows
}

fn check(tables: &mut Transaction<'_>, model: &mut MemoryTables, actions: Vec<Action>) {
    let mut saved = Vec::new();
    for action in actions {
        match action {
            Action::Write(key, value) => {
                let write = [(key.to_vec(), value.map(|(byte, len)| vec![byte; len]))];
                tables.change(write.clone().into()).unwrap();
                model.change(write.into()).unwrap();
            }
            Action::Read(key) => assert_eq!(read(tables, key), read(model, key)),
            Action::Scan(range, back, most) => {
                assert_eq!(scan(tables, range, back, most), scan(model, range, back, most));
            }
            Action::Begin => {
                assert!(tables.begin_savepoint());
                saved.push(model.clone());
            }
            Action::End(keep) => {
                let Some(before) = saved.pop() else { continue };
                tables.end_savepoint(keep);
                if !keep {
                    *model = before;
                }
            }
        }
    }
}

proptest! {
    #[test]
    fn results_depend_on_neither_batches_nor_the_cache(
        batches in vec(vec(action(), 0..80), 1..5),
        slots in select(&[1, 3, 4, 8, 256][..]),
    ) {
        let (mut stored, mut model) = (MemoryTables::default(), MemoryTables::default());
        let mut cache = RowCache::new(slots);
        for actions in batches {
            let mut transaction = Transaction::new(&stored, cache);
            check(&mut transaction, &mut model, actions);
            let writes;
            (writes, cache) = transaction.into_changes();
            stored.change(writes).unwrap();
            assert_eq!(stored, model);
        }
    }
}

#[test]
fn appended_rows_do_not_evict_a_reused_one() {
    let stored = Counted::new(MemoryTables::default());
    let mut tables = Transaction::new(&stored, RowCache::new(2));
    assert_eq!(read(&tables, &[1, 1]), None);
    for number in 0..50 {
        assert_eq!(read(&tables, &[1, 1]), None);
        tables.put(&[2, number], &[number]).unwrap();
    }
    assert_eq!(stored.reads.take(), 1);
}

#[test]
fn two_ranges_with_the_same_hash_are_both_cached() {
    let stored = Counted::new(MemoryTables::default());
    let tables = Transaction::new(&stored, RowCache::new(8));
    for end in [2, 3, 2, 3] {
        assert!(scan(&tables, [&[1], &[end]], false, 1).is_empty());
    }
    assert_eq!(stored.scans.take(), 2);
}

#[test]
fn missing_rows_and_short_ranges_are_looked_up_once() {
    let mut stored = Counted::new(MemoryTables::default());
    (10..90).try_for_each(|key| stored.put(&[key], &[key; 256])).unwrap();
    let tables = Transaction::new(&stored, RowCache::new(64));
    for (key, value) in [(10, Some(vec![10; 256])), (1, None)] {
        assert_eq!(tables.get(&[key]).unwrap(), value);
        assert_eq!(tables.get(&[key]).unwrap(), value);
    }
    assert_eq!(stored.reads.take(), 2);
    for (range, most, rows, scans) in [
        ([0, 5], 9, 0, 1),
        ([0, 15], 9, 5, 1),
        // A scan that stops early has not seen the entire range.
        ([20, 30], 3, 3, 2),
        ([20, 30], 99, 10, 1),
        // Too large for the cache.
        ([40, 80], 99, 40, 2),
    ] {
        let count = || scan(&tables, [&range[..1], &range[1..]], false, most).len();
        assert_eq!([count(), count()], [rows; 2]);
        assert_eq!(stored.scans.take(), scans, "{range:?}");
    }
}
