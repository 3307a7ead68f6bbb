//! Snapshots of a store that changes while they are read.

use std::path::Path;
use std::sync::Arc;

use node_base::feature::MOVING_SNAPSHOTS;
use openraft::CommittedLeaderId;
use proptest::collection::vec;
use proptest::prelude::{Just, Strategy, prop_assert, prop_oneof, proptest};
use raft_meta::table::cluster::ActiveLevels;
use raft_meta::{Writer, table};
use simulator_world::run;

use super::receive::write_rows;
use super::send::{PieceReader, Transfer};
use super::{ApplyState, read_page};
use crate::tables::buffered::Buffered;
use crate::tables::memory::Memory;
use crate::tables::redb::Redb;
use crate::tables::{Engine, Replacement, Row};
use crate::types::{LogId, Vote};
use crate::wire::{Consensus, unpack};

const TERM: u64 = 2;

struct Store {
    tables: Buffered,
    term: u64,
    entries: u64,
}

impl Store {
    fn new(below: Arc<dyn Engine>, level: u32) -> Self {
        let tables = Buffered::over(below).expect("the store opens");
        let mut work = |rows: &mut dyn Writer| {
            table::put::<ActiveLevels>(rows, &(), &level).map(|()| ApplyState::default().encode())
        };
        tables.write(&mut work, false).expect("the store works");
        Self { tables, term: TERM, entries: 0 }
    }

    /// Applies one entry, which sets or deletes rows.
    fn apply(&mut self, changes: impl Iterator<Item = (u16, bool)> + Clone) {
        self.entries += 1;
        let applied = Some(LogId::new(CommittedLeaderId::new(self.term, 1), self.entries));
        let mut work = |rows: &mut dyn Writer| {
            for (key, is_set) in changes.clone() {
                let (key, value) = (key.to_be_bytes(), [self.entries as u8; 100]);
                if is_set { rows.put(&key, &value) } else { rows.delete(&key) }?;
            }
            Ok(ApplyState { applied, ..ApplyState::default() }.encode())
        };
        self.tables.write(&mut work, false).expect("the store works");
    }
}

fn rows(tables: &dyn Engine) -> Vec<Row> {
    let view = tables.snapshot().expect("the store works");
    read_page(&*view, &[], usize::MAX).expect("the store works").0
}

struct Receiver {
    reader: PieceReader,
    target: Box<dyn Replacement>,
    /// The last entry of the snapshot, once it is complete.
    end: Option<u64>,
    has_deletions: bool,
    last_key: Vec<u8>,
    has_new_rows: bool,
}

impl Receiver {
    fn of(store: &Store, piece_bytes: usize) -> Self {
        let vote = Vote::new_committed(TERM, 1);
        let transfer = Transfer { cluster: Some(7), vote, id: 1, upto: store.entries, piece_bytes };
        let reader = PieceReader::new(transfer, store.tables.snapshot().expect("the store works"));
        let target = Memory::default().replacement().expect("the store works");
        Self {
            reader,
            target,
            end: None,
            has_deletions: false,
            last_key: Vec::new(),
            has_new_rows: false,
        }
    }

    /// Copies the next piece, and returns whether there was one.
    fn step(&mut self) -> bool {
        let Some(piece) = self.reader.next_piece().expect("the store works") else { return false };
        write_rows(&mut *self.target, &piece).expect("the piece is valid");
        match unpack(&piece).expect("the piece is valid").1 {
            Consensus::Snapshot(part) => {
                assert!(part.rows.is_sorted_by(|(one, _), (next, _)| one.0 < next.0));
                if let Some((key, _)) = part.rows.last().filter(|(key, _)| *key.0 > *self.last_key)
                {
                    (self.last_key, self.has_new_rows) = (key.0.to_vec(), true);
                }
                let record = part.state.and_then(|state| postcard::from_bytes(state.0).ok());
                let state = record.map(<ApplyState as From<super::ApplyStateRecord>>::from);
                self.end = state.and_then(|state| Some(state.applied?.index));
            }
            _ => self.has_deletions = true,
        }
        true
    }

    /// Returns the last entry and the rows of the snapshot.
    fn finish(mut self) -> (u64, Vec<Row>) {
        while self.step() {}
        let copied = self.target.finish(&[]).expect("the store works");
        (self.end.expect("the last piece has the position"), rows(&*copied))
    }
}

#[derive(Clone, Debug)]
enum Step {
    Apply(Vec<(u16, bool)>),
    Flush,
    Send,
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let changes = vec((0..60u16, proptest::bool::ANY), 0..6).prop_map(Step::Apply);
    vec(prop_oneof![2 => changes, 1 => Just(Step::Flush), 6 => Just(Step::Send)], 0..80)
}

proptest! {
    #[test]
    fn a_snapshot_has_exactly_the_rows_of_its_last_entry(steps in steps(), piece in 1..600usize) {
        let mut store = Store::new(Arc::new(Memory::default()), MOVING_SNAPSHOTS);
        store.apply((0..60).map(|key| (key, key % 4 > 0)));
        let (mut copy, mut history) = (Receiver::of(&store, piece), vec![rows(&store.tables)]);
        for step in steps {
            match step {
                Step::Apply(changes) => {
                    store.apply(changes.into_iter());
                    history.push(rows(&store.tables));
                }
                Step::Flush => store.tables.sync().unwrap(),
                Step::Send => _ = copy.step(),
            }
        }
        let (end, copied) = copy.finish();
        prop_assert!(copied == history[end as usize - 1], "at entry {end}");
    }
}

#[test]
fn a_snapshot_stays_at_its_entry_for_an_old_release_a_new_leader_or_a_slow_receiver() {
    let cases = [
        (MOVING_SNAPSHOTS, TERM, 1, true),
        (MOVING_SNAPSHOTS - 1, TERM, 1, false),
        (MOVING_SNAPSHOTS, TERM + 1, 1, false),
        (MOVING_SNAPSHOTS, TERM, 2, false),
    ];
    for (level, term, flushes, is_moved) in cases {
        let mut store = Store::new(Arc::new(Memory::default()), level);
        store.apply((0..10).map(|key| (key, true)));
        let mut copy = Receiver::of(&store, 1);
        copy.step();
        store.term = term;
        for _ in 0..flushes {
            store.apply([(0, false)].into_iter());
            store.tables.sync().unwrap();
        }
        while copy.step() {}
        assert_eq!(copy.has_deletions, is_moved, "level {level}, term {term}, {flushes} flushes");
        assert_eq!(copy.finish().0, if is_moved { 2 } else { 1 });
    }
}

#[test]
fn a_snapshot_ends_although_its_rows_change_faster_than_they_are_sent() {
    let mut store = Store::new(Arc::new(Memory::default()), MOVING_SNAPSHOTS);
    let all = (0..200).map(|key| (key, true));
    store.apply(all.clone());
    let (mut copy, mut pieces) = (Receiver::of(&store, 500), 0);
    while copy.step() {
        pieces += 1;
        // A flush after each piece of new rows is the most that a sender could follow.
        if std::mem::take(&mut copy.has_new_rows) {
            store.apply(all.clone());
            store.tables.sync().unwrap();
        }
        assert!(pieces <= 60, "the rows alone are 41 pieces");
    }
}

#[test]
fn a_long_snapshot_does_not_grow_the_file_of_its_store() {
    let growth = |level| {
        run(1, async move |world| {
            let redb = Redb::open(&world, Path::new("/tables"), 1 << 20).unwrap();
            let mut store = Store::new(Arc::new(redb), level);
            store.apply((0..4_000).map(|key| (key, true)));
            store.tables.sync().unwrap();
            let (before, mut copy) = (store.tables.file_bytes(), Receiver::of(&store, 4 << 10));
            for _ in 0..20 {
                // One row on every second page.
                store.apply((0..4_000).step_by(70).map(|key| (key, true)));
                store.tables.sync().unwrap();
                (0..3).for_each(|_| assert!(copy.step()));
            }
            store.tables.file_bytes() as f64 / before as f64
        })
    };
    let (moving, fixed) = (growth(MOVING_SNAPSHOTS), growth(MOVING_SNAPSHOTS - 1));
    assert!(moving <= 2.1 && fixed >= 2.0 * moving, "{moving} and {fixed}");
}
