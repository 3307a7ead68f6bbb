//! The log under append, truncate, purge, power loss and corruption.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use node_base::limits::COMMAND_MAX;
use node_base::{Duration, NodeId};
use node_world::{OpenMode, World};
use openraft::storage::{RaftLogStorage, RaftLogStorageExt};
use openraft::{CommittedLeaderId, EntryPayload, LogState, RaftLogReader};
use proptest::collection::vec;
use proptest::prelude::{Just, Strategy, prop_oneof, proptest};
use proptest::test_runner::Config;
use simulator_world::{DiskFaults, Options, Sim, Simulation, run};
use tokio::sync::{oneshot, watch};

use super::store::BACKLOG_BYTES_MAX;
use super::{LogError, LogSettings, LogStore};
use crate::batch::{FULL_BYTES, join};
use crate::machine::Durable;
use crate::types::{Entry, LogId, Vote};

const NODE: NodeId = NodeId(1);
const FOLDER: &str = "/log";
const SETTINGS: LogSettings = LogSettings { segment_bytes: 600, cache_bytes: 400 };

fn id(term: u64, index: u64) -> LogId {
    LogId::new(CommittedLeaderId::new(term, 1), index)
}

fn entry(term: u64, index: u64, len: usize) -> Entry {
    let body = vec![(index * 31 + term) as u8; len];
    Entry { log_id: id(term, index), payload: EntryPayload::Normal(Bytes::from(body)) }
}

async fn open(world: &World) -> Result<LogStore, LogError> {
    let tables = Durable { entry: Some(u64::MAX), failure: None };
    open_with(world, watch::channel(tables).1).await
}

async fn open_with(world: &World, tables: watch::Receiver<Durable>) -> Result<LogStore, LogError> {
    LogStore::open(world, NODE, Path::new(FOLDER), SETTINGS, tables).await
}

async fn reopen(world: &World) -> LogStore {
    open(world).await.expect("the log opens")
}

async fn ids(log: &mut LogStore) -> Vec<LogId> {
    let entries = log.try_get_log_entries(..).await.expect("the log can be read");
    entries.iter().map(|entry| entry.log_id).collect()
}

#[test]
fn the_own_committed_vote_comes_back_as_not_committed() {
    run(1, async |world| {
        for (saved, expected) in [
            (Vote::new_committed(4, 1), Vote::new(4, 1)),
            (Vote::new(5, 1), Vote::new(5, 1)),
            (Vote::new_committed(6, 2), Vote::new_committed(6, 2)),
            (Vote::new(7, 2), Vote::new(7, 2)),
        ] {
            let mut log = reopen(&world).await;
            log.save_vote(&saved).await.unwrap();
            assert_eq!(log.read_vote().await, Ok(Some(saved)));
            let mut log = reopen(&world).await;
            assert_eq!(log.read_vote().await, Ok(Some(expected)), "after a restart");
        }
    });
}

#[test]
fn a_backlog_is_measured_in_bytes_and_committed_in_parts() {
    run(1, async |world| {
        let mut log = reopen(&world).await;
        // Eight of these exceed the limit, and seven do not.
        let entries = (0..12).map(|index| entry(1, index, BACKLOG_BYTES_MAX / 8));
        log.blocking_append(entries).await.unwrap();
        let last = id(1, 11);
        for (previous, applied, expected) in [
            (last, None, 7),
            (last, Some(1), 9),
            (last, Some(4), 11),
            (id(1, 5), None, 11),
            // The request conflicts, so no entry of this log is known to be committed.
            (id(2, 11), None, 11),
        ] {
            assert_eq!(log.limit_commit(last, Some(previous), applied), id(1, expected));
        }
        let is_near = |log: &LogStore, index| log.is_near_end(Some(id(1, index)));
        assert_eq!([3, 4, 11].map(|index| is_near(&log, index)), [false, true, true]);
        log.purge(id(1, 6)).await.unwrap();
        assert_eq!([5, 6].map(|index| is_near(&log, index)), [false, true]);
        assert!(!log.is_near_end(None));
    });
}

async fn read_after_restart(sim: &Sim) -> (Vec<LogId>, Option<Vote>) {
    let world = sim.world(NODE);
    let inner = world.clone();
    let read = world.spawn(async move {
        let mut log = reopen(&inner).await;
        (ids(&mut log).await, log.read_vote().await.unwrap())
    });
    read.await.unwrap()
}

/// The next process reads the unsynced write from the page cache, and relies on it.
#[test]
fn opening_syncs_the_writes_of_a_killed_process() {
    for (seed, votes) in (0..20).flat_map(|seed| [(seed, false), (seed, true)]) {
        Simulation::new(seed, Options::default()).run(async |sim| {
            let world = sim.world(NODE);
            let (inner, control) = (world.clone(), sim.clone());
            let killed = world.spawn(async move {
                let mut log = reopen(&inner).await;
                log.blocking_append([entry(1, 1, 10)]).await.unwrap();
                log.save_vote(&Vote::new(4, 2)).await.unwrap();
                // Between its write and its sync.
                control.kill_instead_of_change(NODE, 1);
                if votes {
                    let _ = log.save_vote(&Vote::new(5, 2)).await;
                } else {
                    let _ = log.blocking_append([entry(1, 2, 10)]).await;
                }
            });
            assert!(killed.await.is_err(), "it was killed");
            let expected = match votes {
                true => (vec![id(1, 1)], Some(Vote::new(5, 2))),
                false => (vec![id(1, 1), id(1, 2)], Some(Vote::new(4, 2))),
            };
            assert_eq!(read_after_restart(&sim).await, expected);
            sim.crash(NODE);
            assert_eq!(
                read_after_restart(&sim).await,
                expected,
                "after a power loss, with seed {seed}"
            );
        });
    }
}

#[test]
fn an_entry_whose_sync_failed_is_discarded() {
    for seed in 0..20 {
        Simulation::new(seed, Options::default()).run(async |sim| {
            let world = sim.world(NODE);
            let (inner, control) = (world.clone(), sim.clone());
            let failing = world.spawn(async move {
                let mut log = reopen(&inner).await;
                log.blocking_append([entry(1, 1, 10)]).await.unwrap();
                let fails = DiskFaults { sync_error: true, ..DiskFaults::default() };
                control.set_disk_faults(NODE, fails);
                assert!(log.blocking_append([entry(1, 2, 20_000)]).await.is_err());
            });
            failing.await.unwrap();
            sim.set_disk_faults(NODE, DiskFaults::default());
            sim.kill(NODE);
            assert_eq!(read_after_restart(&sim).await.0, [id(1, 1)]);
            let world = sim.world(NODE);
            let inner = world.clone();
            let restarted = world.spawn(async move {
                let mut log = reopen(&inner).await;
                log.blocking_append([entry(2, 2, 10)]).await.unwrap();
            });
            restarted.await.unwrap();
            sim.crash(NODE);
            assert_eq!(read_after_restart(&sim).await.0, [id(1, 1), id(2, 2)]);
        });
    }
}

#[test]
fn the_largest_batch_is_read_again_after_a_restart() {
    run(1, async |world| {
        let nearly_full = Bytes::from(vec![1; FULL_BYTES - 1]);
        let batch = join([&nearly_full, &Bytes::from(vec![2; COMMAND_MAX])]);
        let largest = Entry { log_id: id(1, 1), payload: EntryPayload::Normal(batch) };
        let mut log = reopen(&world).await;
        log.blocking_append([largest.clone(), entry(1, 2, 10)]).await.unwrap();
        let mut log = reopen(&world).await;
        let entries = log.try_get_log_entries(1..=1).await.unwrap();
        assert!(entries == [largest], "the batch is unchanged");
    });
}

#[test]
fn a_purge_waits_for_the_metadata_flush() {
    run(1, async |world| {
        let (tables, durable) = watch::channel(Durable { entry: Some(2), failure: None });
        let mut log = open_with(&world, durable).await.expect("the log opens");
        log.blocking_append((1..=4).map(|index| entry(1, index, 10))).await.unwrap();
        log.purge(id(1, 2)).await.expect("the entries are flushed");
        assert_eq!(ids(&mut log).await, [id(1, 3), id(1, 4)]);

        let purge = |log: &LogStore, to| {
            let mut log = log.clone();
            world.spawn(async move { log.purge(to).await })
        };
        let waiting = purge(&log, id(1, 9));
        world.sleep(Duration::from_secs(60)).await;
        let kept: Vec<Entry> = log.since(3).await.unwrap();
        assert_eq!(kept.len(), 2, "the snapshot is not on the drive yet");
        tables.send_modify(|tables| tables.entry = Some(9));
        waiting.await.unwrap().unwrap();
        assert_eq!(log.get_log_state().await.unwrap().last_log_id, Some(id(1, 9)));

        let waiting = purge(&log, id(1, 20));
        tables.send_modify(|tables| tables.failure = Some("the drive is full".to_owned()));
        assert!(waiting.await.unwrap().is_err(), "a failed flush fails the purge");
    });
}

#[test]
fn entries_that_wait_together_are_synced_together() {
    let lines = Simulation::new(2, Options { trace_kept: 10_000, ..Options::default() });
    lines.run(async |sim| {
        let world = sim.world(NODE);
        let inner = world.clone();
        let task = world.spawn(async move {
            let log = reopen(&inner).await;
            let acks: Vec<_> = (1..=50)
                .map(|index| {
                    let (sender, ack) = oneshot::channel();
                    let flushed = Box::new(move |result: io::Result<()>| {
                        sender.send(result.is_ok()).expect("the test waits");
                    });
                    log.enqueue(vec![entry(1, index, 10)], flushed).expect("there is no hole");
                    ack
                })
                .collect();
            for ack in acks {
                assert!(ack.await.unwrap());
            }
            let hole = log.enqueue(vec![entry(1, 52, 10)], Box::new(|_| ()));
            assert!(matches!(hole, Err(LogError::Stopped(_))));
        });
        let before = syncs(&sim);
        task.await.unwrap();
        // Opening the log also syncs both vote slots and the first segment.
        assert!(syncs(&sim) - before <= 5, "fifty appends took {} syncs", syncs(&sim) - before);
    });
}

fn syncs(sim: &Sim) -> usize {
    sim.trace().lines().iter().filter(|line| line.ends_with(" sync")).count()
}

#[test]
fn memory_holds_recent_entries_and_the_drive_all() {
    run(3, async |world| {
        let mut log = reopen(&world).await;
        for index in 1..=40 {
            log.blocking_append([entry(1, index, 50)]).await.unwrap();
        }
        assert!(log.cached() <= SETTINGS.cache_bytes);
        let entries = log.try_get_log_entries(..).await.unwrap();
        let expected: Vec<Entry> = (1..=40).map(|index| entry(1, index, 50)).collect();
        assert_eq!(entries, expected);
        let large = entry(1, 41, 16 << 20);
        log.blocking_append([large.clone()]).await.unwrap();
        log.blocking_append([entry(1, 42, 1)]).await.unwrap();
        assert!(log.cached() <= SETTINGS.cache_bytes);
        let mut log = reopen(&world).await;
        let entries = log.limited_get_log_entries(41, 43).await.unwrap();
        assert_eq!(entries, [large], "one large entry fills a message");
    });
}

#[test]
fn the_commit_index_survives_a_restart_unless_its_entry_was_replaced() {
    run(4, async |world| {
        let mut log = reopen(&world).await;
        log.blocking_append([entry(1, 1, 5), entry(1, 2, 5)]).await.unwrap();
        log.save_committed(Some(id(1, 2))).await.unwrap();
        log.blocking_append([entry(1, 3, 5)]).await.unwrap();
        let mut log = reopen(&world).await;
        assert_eq!(log.read_committed().await, Ok(Some(id(1, 2))));
        log.truncate(id(1, 2)).await.unwrap();
        log.blocking_append([entry(2, 2, 5)]).await.unwrap();
        // The append stored the commit index again, but its entry has been replaced.
        let mut log = reopen(&world).await;
        assert_eq!(log.read_committed().await, Ok(None));
    });
}

#[derive(Clone, Debug)]
enum Step {
    Append(Vec<usize>),
    Truncate(u64),
    Purge(u64),
    /// Purges beyond the end, as installing a snapshot does.
    Skip(u64),
    Vote,
    Reopen,
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    vec(
        prop_oneof![
            6 => vec(0..200usize, 1..6).prop_map(Step::Append),
            2 => (0..8u64).prop_map(Step::Truncate),
            2 => (0..12u64).prop_map(Step::Purge),
            1 => (1..5u64).prop_map(Step::Skip),
            1 => Just(Step::Vote),
            2 => Just(Step::Reopen),
        ],
        1..30,
    )
}

#[derive(Clone, Default, PartialEq, Debug)]
struct Model {
    term: u64,
    entries: BTreeMap<u64, Entry>,
    purged: Option<LogId>,
    vote: Option<Vote>,
}

impl Model {
    fn last(&self) -> Option<LogId> {
        self.entries.values().next_back().map(|entry| entry.log_id).or(self.purged)
    }

    fn next(&self) -> u64 {
        self.last().map_or(0, |last| last.index + 1)
    }

    fn append(&mut self, lens: &[usize]) -> Vec<Entry> {
        let entries: Vec<Entry> =
            (self.next()..).zip(lens).map(|(index, len)| entry(self.term, index, *len)).collect();
        self.entries.extend(entries.iter().map(|entry| (entry.log_id.index, entry.clone())));
        entries
    }

    fn purge(&mut self, upto: LogId) {
        self.entries = self.entries.split_off(&(upto.index + 1));
        self.purged = Some(upto);
    }

    /// Applies a step to the model, and returns the matching operation on the log.
    fn step(&mut self, step: &Step) -> LogOperation {
        match step {
            Step::Append(lens) => LogOperation::Append(self.append(lens)),
            Step::Truncate(back) => {
                let since = self.next().saturating_sub(*back);
                let first = self.entries.range(since..).next().map(|(_, entry)| entry.log_id);
                let Some(first) = first else { return LogOperation::Nothing };
                self.entries.split_off(&first.index);
                self.term += 1;
                LogOperation::Truncate(first)
            }
            Step::Purge(count) => {
                let upto = self.entries.values().nth(*count as usize).map(|entry| entry.log_id);
                let Some(upto) = upto else { return LogOperation::Nothing };
                self.purge(upto);
                LogOperation::Purge(upto)
            }
            Step::Skip(count) => {
                let upto = id(self.term, self.next() + count);
                self.purge(upto);
                LogOperation::Purge(upto)
            }
            Step::Vote => {
                self.term += 1;
                let vote = Vote::new(self.term, 1);
                self.vote = Some(vote);
                LogOperation::Vote(vote)
            }
            Step::Reopen => LogOperation::Nothing,
        }
    }

    async fn matches_log(&self, log: &mut LogStore) -> bool {
        let state = log.get_log_state().await.unwrap();
        let expected = LogState { last_purged_log_id: self.purged, last_log_id: self.last() };
        let entries = log.try_get_log_entries(..).await.expect("the log can be read");
        state == expected
            && entries.iter().eq(self.entries.values())
            && log.read_vote().await.unwrap() == self.vote
    }
}

enum LogOperation {
    Nothing,
    Append(Vec<Entry>),
    Truncate(LogId),
    Purge(LogId),
    Vote(Vote),
}

async fn execute(log: &mut LogStore, operation: LogOperation) {
    let done = match operation {
        LogOperation::Nothing => Ok(()),
        LogOperation::Append(entries) => log.blocking_append(entries).await,
        LogOperation::Truncate(since) => log.truncate(since).await,
        LogOperation::Purge(upto) => return log.purge_durably(upto).await.unwrap(),
        LogOperation::Vote(vote) => log.save_vote(&vote).await,
    };
    done.unwrap();
}

proptest! {
    #![proptest_config(Config::with_cases(120))]
    #[test]
    fn the_log_matches_its_model(steps in steps()) {
        run(5, async move |world| {
            let mut log = reopen(&world).await;
            let mut model = Model { term: 1, ..Model::default() };
            for step in &steps {
                if matches!(step, Step::Reopen) {
                    log = reopen(&world).await;
                }
                execute(&mut log, model.step(step)).await;
                assert!(model.matches_log(&mut log).await, "after {step:?}: {model:?}");
            }
        });
    }

    /// The interrupted step is absent, complete, or has appended a prefix of its entries.
    #[test]
    fn a_log_that_loses_power_keeps_every_step_it_acknowledged(
        steps in steps(), seed: u64, after in 1..200u64,
    ) {
        Simulation::new(seed, Options::default()).run(async move |sim| {
            lose_power(&sim, steps, after).await;
        });
    }
}

async fn lose_power(sim: &Sim, steps: Vec<Step>, after: u64) {
    let world = sim.world(NODE);
    sim.crash_instead_of_change(NODE, after);
    // The model before and after the running step.
    let models = Arc::new(Mutex::new((Model { term: 1, ..Model::default() }, None)));
    let (inner, shared) = (world.clone(), Arc::clone(&models));
    let work = world.spawn(async move {
        let mut log = reopen(&inner).await;
        for step in steps {
            if matches!(step, Step::Reopen) {
                log = reopen(&inner).await;
            }
            let operation = {
                let mut models = shared.lock().unwrap();
                let mut after = models.0.clone();
                let operation = after.step(&step);
                models.1 = Some(after);
                operation
            };
            execute(&mut log, operation).await;
            let mut models = shared.lock().unwrap();
            models.0 = models.1.take().expect("the step was just taken");
        }
    });
    let _ = work.await;
    let (before, after) = models.lock().unwrap().clone();
    let world = sim.world(NODE);
    let inner = world.clone();
    let check = world.spawn(async move {
        let mut log = reopen(&inner).await;
        if before.matches_log(&mut log).await {
            return;
        }
        let after = after.expect("only an interrupted step may differ");
        let mut part = after.clone();
        while part.entries.len() >= before.entries.len() {
            if part.matches_log(&mut log).await {
                return;
            }
            part.entries.pop_last();
        }
        assert!(
            after.matches_log(&mut log).await,
            "{before:?} {after:?} {:?}",
            ids(&mut log).await
        );
    });
    check.await.unwrap();
}

#[test]
fn only_a_followers_append_waits_for_the_sync() {
    run(1, async |world| {
        let mut log = reopen(&world).await;
        let kept = log.durable();
        for (vote, index, synced) in [
            (Vote::new_committed(1, 2), 1, Some(1)),
            (Vote::new_committed(2, 1), 2, Some(1)),
            // A former leader flushes its queued entries before it accepts another leader.
            (Vote::new_committed(3, 2), 3, Some(3)),
        ] {
            log.save_vote(&vote).await.unwrap();
            let before = kept.borrow().entry;
            assert_eq!(before, (index > 1).then_some(index - 1));
            let entry = entry(vote.leader_id.term, index, 10);
            log.blocking_append([entry]).await.unwrap();
            assert_eq!(kept.borrow().entry, synced, "entry {index}");
        }
    });
}

/// Writes two segments, and returns the length of the last.
async fn write_two_segments(world: &World) -> u64 {
    let mut log = reopen(world).await;
    for index in 1..=12 {
        log.blocking_append([entry(1, index, 60)]).await.unwrap();
    }
    log.save_vote(&Vote::new(3, 2)).await.unwrap();
    drop(log);
    let last = world.disk().list(Path::new(FOLDER)).unwrap();
    last.iter().filter(|entry| entry.name.ends_with("2.log")).map(|entry| entry.len).sum()
}

#[test]
fn preallocation_stays_within_the_segment_and_is_truncated_at_startup() {
    run(1, async |world| {
        let path = Path::new(FOLDER).join("0000000000000001.log");
        let mut log = reopen(&world).await;
        log.blocking_append([entry(1, 1, 60)]).await.unwrap();
        let file = world.disk().open(&path, OpenMode::Read).unwrap();
        assert_eq!(file.len().expect("a length"), SETTINGS.segment_bytes);
        let mut log = reopen(&world).await;
        assert_eq!(ids(&mut log).await, [id(1, 1)]);
        assert_eq!(file.len().expect("a length"), log.bytes());
    });
}

fn open_corrupted(file: &'static str, offset: u64) -> Result<usize, LogError> {
    Simulation::new(9, Options::default()).run(async move |sim| {
        let world = sim.world(NODE);
        let inner = world.clone();
        world.spawn(async move { write_two_segments(&inner).await }).await.unwrap();
        sim.rot(NODE, &Path::new(FOLDER).join(file), offset, 3);
        let inner = world.clone();
        let opened = world.spawn(async move {
            let mut log = open(&inner).await?;
            Ok(ids(&mut log).await.len())
        });
        opened.await.unwrap()
    })
}

#[test]
fn corruption_is_reported_with_file_and_offset() {
    let frame = (24 + 25 + 60) as u64;
    for (file, offset, expected) in [
        ("0000000000000001.log", 40 + 30, 40),
        ("0000000000000001.log", 40 + frame + 5, 40 + frame),
        ("0000000000000002.log", 40 + frame + 50, 40 + frame),
        ("0000000000000002.log", 20, 0),
    ] {
        match open_corrupted(file, offset) {
            Err(LogError::Damaged { path, offset, .. }) => {
                assert_eq!((path, offset), (Path::new(FOLDER).join(file), expected));
            }
            other => panic!("a bit flip in {file} at {offset} returned {other:?}"),
        }
    }
}

#[test]
fn a_corrupt_page_of_the_vote_file_is_tolerated() {
    assert_eq!(open_corrupted("vote", 25).expect("the other copy is good"), 12);
    assert_eq!(open_corrupted("vote", 4096 + 25).expect("the other copy is good"), 12);
    assert_eq!(open_corrupted("vote", 8192 + 12).expect("the end is optional"), 12);
}

/// P1: the loss of a synced frame is not an interrupted write.
#[test]
fn a_log_whose_end_was_truncated_or_zeroed_is_refused() {
    let frame = 24 + 25 + 60;
    for (lost, is_zeroed) in [(1, false), (frame, false), (1, true), (3 * frame, true)] {
        run(10, move |world| async move {
            let len = write_two_segments(&world).await;
            let path = super::segment::path(Path::new(FOLDER), 2);
            let file = world.disk().open(&path, OpenMode::Write).unwrap();
            file.set_len(len - lost).unwrap();
            if is_zeroed {
                file.set_len(len).unwrap();
            }
            for _ in 0..2 {
                let opened = open(&world).await.map(drop);
                assert!(matches!(opened, Err(LogError::Damaged { .. })), "{opened:?}");
            }
        });
    }
}

/// P1: the newest entries exist only in the log.
#[test]
fn a_log_whose_newest_segments_were_deleted_or_emptied_is_refused() {
    for (first, is_deleted) in [(1, true), (2, true), (2, false)] {
        run(10, move |world| async move {
            write_two_segments(&world).await;
            for number in first..=2 {
                let path = super::segment::path(Path::new(FOLDER), number);
                if is_deleted {
                    world.disk().remove(&path).unwrap();
                } else {
                    world.disk().open(&path, OpenMode::Write).unwrap().set_len(0).unwrap();
                }
            }
            for _ in 0..2 {
                let opened = open(&world).await.map(drop);
                assert!(matches!(opened, Err(LogError::Missing { number: 2, .. })), "{opened:?}");
            }
        });
    }
}

#[test]
fn a_log_with_a_segment_missing_or_of_a_later_format_is_refused() {
    let missing = run(10, async |world| {
        write_two_segments(&world).await;
        let first = Path::new(FOLDER).join("0000000000000001.log");
        world.disk().remove(&first).unwrap();
        open(&world).await.map(drop)
    });
    assert!(matches!(missing, Err(LogError::Missing { number: 1, .. })), "{missing:?}");
    let newer = run(11, async |world| {
        write_two_segments(&world).await;
        let first = Path::new(FOLDER).join("0000000000000001.log");
        let file = world.disk().open(&first, OpenMode::Write).unwrap();
        file.write_at(&9u32.to_le_bytes(), 8).unwrap();
        open(&world).await.map(drop)
    });
    assert!(matches!(newer, Err(LogError::Newer { found: 9, .. })), "{newer:?}");
}

#[test]
fn after_a_failed_write_nothing_is_acknowledged_any_more() {
    Simulation::new(12, Options::default()).run(async |sim| {
        let world = sim.world(NODE);
        let inner = world.clone();
        let mut log = world.spawn(async move { reopen(&inner).await }).await.unwrap();
        let full = simulator_world::DiskFaults { capacity: Some(100), ..Default::default() };
        sim.set_disk_faults(NODE, full);
        let failed = world.spawn(async move {
            let failed = log.blocking_append([entry(1, 1, 400)]).await;
            (log, failed)
        });
        let (mut log, failed) = failed.await.unwrap();
        assert!(failed.is_err());
        sim.set_disk_faults(NODE, simulator_world::DiskFaults::default());
        let refused = world.spawn(async move {
            let vote = log.save_vote(&Vote::new(2, 1)).await;
            (vote.is_err(), log.blocking_append([entry(1, 2, 4)]).await.is_err())
        });
        assert_eq!(refused.await.unwrap(), (true, true));
    });
}
