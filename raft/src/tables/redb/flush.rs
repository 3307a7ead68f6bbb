//! Writes a flush in *parts* whose dirty pages fit redb's cache.
//!
//! redb computes checksums at the commit, so a page that has left the cache before then is read and
//! written a second time. In a large store, each row with a hash in its key dirties a page of its
//! own. Only the last part is durable, so a crash leaves all of the flush or nothing.

use std::sync::atomic::{AtomicBool, Ordering};

use raft_meta::{TableError, Writer};

use super::{ROWS, RUN_MIN, Redb, RedbWriter, set_apply_state};
use crate::tables::{Write, engine};

const PAGE_BYTES: usize = 4096;
/// Half of the cache holds dirty pages, and a row that splits a page dirties up to three.
const CACHE_DIVISOR: usize = 6;
/// A longer run of new rows is divided, so that a part can end within it.
const RUN_MAX: usize = 4_096;

/// Closing redb makes every commit durable, even the first parts of a flush that failed. Unless it
/// is disarmed, this guard makes the store refuse all writes.
struct Unfinished<'a>(Option<&'a AtomicBool>);

impl Drop for Unfinished<'_> {
    fn drop(&mut self) {
        self.0.inspect(|is_abandoned| is_abandoned.store(true, Ordering::SeqCst));
    }
}

impl Redb {
    pub(super) fn flush_in_parts(
        &self,
        tables: &[Vec<Write<'_>>],
        state: &[u8],
    ) -> Result<(), TableError> {
        let mut rest: Vec<&[Write<'_>]> = tables.iter().rev().map(Vec::as_slice).collect();
        let mut unfinished = Unfinished(None);
        loop {
            let mut transaction = self.database.begin_write().map_err(engine)?;
            let mut writer = RedbWriter(transaction.open_table(ROWS).map_err(engine)?);
            write_part(&mut writer, &mut rest, self.location.cache_bytes / CACHE_DIVISOR)?;
            drop(writer);
            if rest.is_empty() {
                set_apply_state(&transaction, state)?;
                transaction.set_quick_repair(true);
                transaction.commit().map_err(engine)?;
                unfinished.0 = None;
                return Ok(());
            }
            unfinished.0 = Some(&self.is_abandoned);
            transaction.set_durability(redb::Durability::None).map_err(engine)?;
            transaction.commit().map_err(engine)?;
        }
    }
}

/// Writes the leading rows of the last tables in `rest`, until they may have dirtied `bytes_max`.
fn write_part(
    writer: &mut RedbWriter<'_>,
    rest: &mut Vec<&[Write<'_>]>,
    bytes_max: usize,
) -> Result<(), TableError> {
    let mut bytes = 0;
    while bytes <= bytes_max
        && let Some(rows) = rest.pop()
    {
        let run = writer.insert_run(&rows[..rows.len().min(RUN_MAX)])?;
        let (written, later) = rows.split_at(if run > 0 { run } else { rows.len().min(RUN_MIN) });
        for (key, value) in written {
            bytes += key.len() + value.map_or(0, <[u8]>::len);
            match value {
                _ if run > 0 => {}
                Some(value) => writer.put(key, value)?,
                None => writer.delete(key)?,
            }
        }
        bytes += PAGE_BYTES * if run > 0 { 1 } else { written.len() };
        rest.extend(Some(later).filter(|later| !later.is_empty()));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::ops::ControlFlow;
    use std::path::Path;

    use node_base::NodeId;
    use node_world::World;
    use simulator_world::{Options, Simulation};

    use super::{Redb, Unfinished};
    use crate::tables::{END, Engine, Row, as_writes};

    const NODE: NodeId = NodeId(1);
    /// Each of these rows is in a page of its own.
    const ROWS: u32 = 400;

    fn open(world: &World) -> Redb {
        Redb::open(world, Path::new("/tables"), 512 << 10).expect("the store opens")
    }

    /// Flushes `count` rows that are filled with `version`, which is also the apply state.
    fn flush(tables: &Redb, count: u32, version: u8) -> bool {
        let row = |number: u32| (number.to_be_bytes().to_vec(), vec![version; 3_000]);
        let rows: Vec<Row> = (0..count).map(row).collect();
        tables.flush(&[as_writes(&rows)], &[version]).is_ok()
    }

    /// Returns the apply state, after checking that all `count` rows are of that version.
    fn version(tables: &Redb, count: u32) -> u8 {
        let (view, mut versions) = (tables.snapshot().expect("a view"), Vec::new());
        let mut visit = |_: &[u8], value: &[u8]| {
            versions.push(value[0]);
            ControlFlow::Continue(())
        };
        view.scan(&[], END, &mut visit).expect("the rows are readable");
        let state = view.apply_state().expect("it is readable").expect("it exists")[0];
        assert_eq!(versions, vec![state; count as usize]);
        state
    }

    #[test]
    fn a_flush_that_exceeds_the_cache_writes_each_page_once() {
        Simulation::new(1, Options { trace_kept: 100_000, ..Options::default() }).run(
            async |sim| {
                let tables = open(&sim.world(NODE));
                let writes =
                    || sim.trace().lines().iter().filter(|it| it.contains(" write")).count();
                assert!(flush(&tables, ROWS, 1));
                let before = writes();
                assert!(flush(&tables, ROWS, 2));
                let written = (writes() - before) as u32;
                assert!((ROWS..ROWS * 3 / 2).contains(&written), "{written} writes");
                assert_eq!(version(&tables, ROWS), 2);
            },
        );
    }

    #[test]
    fn a_crash_leaves_all_parts_of_a_flush_or_none() {
        let mut versions = Vec::new();
        for seed in 0..24 {
            versions.push(Simulation::new(seed, Options::default()).run(async |sim| {
                let world = sim.world(NODE);
                let tables = open(&world);
                assert!(flush(&tables, ROWS / 2, 1));
                match seed % 2 {
                    0 => sim.crash_instead_of_change(NODE, seed * 14),
                    _ => sim.kill_instead_of_change(NODE, seed * 14),
                }
                let _ = world.spawn(async move { flush(&tables, ROWS / 2, 2) }).await;
                sim.kill(NODE);
                sim.crash_instead_of_change(NODE, u64::MAX);
                version(&open(&sim.world(NODE)), ROWS / 2)
            }));
        }
        assert!(versions.contains(&1) && versions.contains(&2), "{versions:?}");
    }

    #[test]
    fn closing_the_store_does_not_keep_the_parts_of_an_unfinished_flush() {
        simulator_world::run(1, async |world| {
            let tables = open(&world);
            assert!(flush(&tables, 9, 1));
            let mut part = |rows: &mut dyn raft_meta::Writer| {
                rows.put(&0_u32.to_be_bytes(), &[2]).map(|()| vec![1])
            };
            tables.write(&mut part, false).unwrap();
            drop(Unfinished(Some(&tables.is_abandoned)));
            assert!(!flush(&tables, 9, 2));
            drop(tables);
            assert_eq!(version(&open(&world), 9), 1);
        });
    }
}
