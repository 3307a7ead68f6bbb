//! The production storage engine of the metadata store: one redb file, with the rows and the apply
//! state (their Raft log position). Its I/O goes through [`World`], so tests can simulate the
//! drive.
//!
//! Opening verifies every page. Durable commits enable redb's quick repair, so a crash adds no
//! time. A new store or an incoming snapshot is written to a second file and renamed into place.

mod flush;

use std::fmt::{self, Debug};
use std::io;
use std::ops::{Bound, ControlFlow};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use node_world::{File, OpenMode, World};
use raft_meta::tables::Visitor;
use raft_meta::{Reader, TableError, Writer};
use redb::{
    Database, DatabaseError, Durability, ReadOnlyTable, ReadableDatabase, ReadableTable,
    StorageBackend, StorageError, Table, TableDefinition, WriteTransaction,
};

use super::page_checksums::PageChecksums;
use super::{Engine, Replacement, Snapshot, Work, Write, engine};
use crate::folder;
use crate::space::{SpaceLevel, SpaceMonitor};

const ROWS: TableDefinition<'_, &[u8], &[u8]> = TableDefinition::new("rows");
const APPLY_STATE: TableDefinition<'_, u8, &[u8]> = TableDefinition::new("notes");
const APPLY_STATE_KEY: u8 = 0;

const FILE: &str = "tables.redb";
const INCOMING: &str = "incoming.redb";
/// An incoming snapshot is synced at this interval in bytes. One long sync at the end would make
/// its sender time out and start over.
const UNSYNCED_MAX: usize = 16 << 20;

/// A store below this size is verified quickly in any order.
const PREFETCH_MIN: u64 = 32 << 20;

/// A large commit is synced in parts of this size. The log shares the drive, and its syncs wait
/// behind one that is running.
const BYTES_PER_SYNC: usize = 2 << 20;

/// This many new rows between two stored keys are inserted together, which writes each page once
/// and fills it. Fewer are inserted one by one.
const RUN_MIN: usize = 8;

struct Backend {
    file: Arc<dyn File>,
    purpose: Purpose,
    checksums: PageChecksums,
    /// Set after a flush that failed halfway. The file must then stay as it is.
    is_abandoned: Arc<AtomicBool>,
}

impl Backend {
    fn new(file: Arc<dyn File>, purpose: Purpose) -> Self {
        Self { file, purpose, checksums: PageChecksums::default(), is_abandoned: Arc::default() }
    }

    fn check_writable(&self) -> io::Result<()> {
        if self.is_abandoned.load(Ordering::SeqCst) {
            return Err(io::Error::other("an earlier flush has failed"));
        }
        Ok(())
    }
}

enum Purpose {
    /// Counts the bytes written since the last sync.
    Durable(AtomicUsize),
    /// The file is never synced, and stops growing when the drive is low on space.
    Temporary(SpaceMonitor),
}

impl Debug for Backend {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Backend")
    }
}

impl StorageBackend for Backend {
    fn len(&self) -> io::Result<u64> {
        self.file.len()
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        self.file.read_at(out, offset)?;
        self.checksums.verify(offset, out)
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.check_writable()?;
        self.checksums.truncate(len);
        self.file.set_len(len)
    }

    fn sync_data(&self) -> io::Result<()> {
        let Purpose::Durable(unsynced) = &self.purpose else { return Ok(()) };
        unsynced.store(0, Ordering::Relaxed);
        self.file.sync_data()
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        if matches!(&self.purpose, Purpose::Temporary(it) if it.measure() >= SpaceLevel::Low) {
            return Err(io::ErrorKind::StorageFull.into());
        }
        self.check_writable()?;
        self.checksums.record(offset, data);
        self.file.write_at(data, offset)?;
        if let Purpose::Durable(unsynced) = &self.purpose
            && unsynced.fetch_add(data.len(), Ordering::Relaxed) >= BYTES_PER_SYNC
        {
            self.sync_data()?;
        }
        Ok(())
    }
}

pub(crate) struct Redb {
    database: Database,
    file: Arc<dyn File>,
    location: StoreFolder,
    is_abandoned: Arc<AtomicBool>,
    /// The unsynced bytes of an incoming snapshot.
    unsynced: usize,
}

#[derive(Clone)]
struct StoreFolder {
    world: World,
    folder: PathBuf,
    cache_bytes: usize,
}

impl Redb {
    /// Opens or creates the store. Fails if a page is corrupt.
    pub(crate) fn open(
        world: &World,
        folder: &Path,
        cache_bytes: usize,
    ) -> Result<Self, TableError> {
        folder::create_durably(world.disk(), folder).map_err(engine)?;
        let location = StoreFolder { world: world.clone(), folder: folder.to_owned(), cache_bytes };
        location.clear_incoming()?;
        match world.disk().open(&folder.join(FILE), OpenMode::Read).map(drop) {
            // redb cannot open a file whose creation was interrupted, hence the rename.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                let redb = location.open(INCOMING, OpenMode::CreateNew)?;
                redb.location.install_incoming()?;
                Ok(redb)
            }
            _ => Self::open_checked(world, folder, cache_bytes).map(|(redb, _)| redb),
        }
    }

    /// Verifies and opens an existing store, and returns whether it needed no repair.
    pub(crate) fn open_checked(
        world: &World,
        folder: &Path,
        cache_bytes: usize,
    ) -> Result<(Self, bool), TableError> {
        let location = StoreFolder { world: world.clone(), folder: folder.to_owned(), cache_bytes };
        location.prefetch().map_err(engine)?;
        let mut redb = location.open(FILE, OpenMode::Write)?;
        let is_intact = redb.database.check_integrity().map_err(|error| match error {
            DatabaseError::Storage(StorageError::Corrupted(_)) => TableError::Invariant(
                "a page is corrupt; see deploy/runbooks/lost-node.md#damaged-log-or-metadata",
            ),
            error => engine(error),
        })?;
        Ok((redb, is_intact))
    }
}

impl StoreFolder {
    /// Reads the store in file order. Verification reads single pages in key order, which is slow
    /// unless the operating system has cached them.
    fn prefetch(&self) -> io::Result<()> {
        let file = self.world.disk().open(&self.folder.join(FILE), OpenMode::Read)?;
        let bytes = file.len()?;
        if bytes < PREFETCH_MIN {
            return Ok(());
        }
        tracing::info!(bytes, "verifying the metadata store");
        let mut block = vec![0; 1 << 20];
        for offset in (0..bytes).step_by(block.len()) {
            // An unreadable page matters only if it is in use, which verification decides.
            drop(file.read_at(&mut block, offset));
        }
        Ok(())
    }

    fn open(self, name: &str, mode: OpenMode) -> Result<Redb, TableError> {
        let disk = self.world.disk();
        let file = disk.open(&self.folder.join(name), mode).map_err(engine)?;
        disk.sync_folder(&self.folder).map_err(engine)?;
        let backend = Backend::new(Arc::clone(&file), Purpose::Durable(AtomicUsize::new(0)));
        let is_abandoned = Arc::clone(&backend.is_abandoned);
        let database = Database::builder()
            .set_cache_size(self.cache_bytes)
            .create_with_backend(backend)
            .map_err(engine)?;
        let redb = Redb { database, file, location: self, is_abandoned, unsynced: 0 };
        // Read transactions cannot create redb tables.
        redb.commit(true, |transaction| {
            transaction.open_table(ROWS).map_err(engine)?;
            transaction.open_table(APPLY_STATE).map_err(engine)?;
            Ok(())
        })?;
        Ok(redb)
    }

    fn install_incoming(&self) -> Result<(), TableError> {
        let (disk, folder) = (self.world.disk(), &self.folder);
        disk.rename(&folder.join(INCOMING), &folder.join(FILE)).map_err(engine)?;
        disk.sync_folder(folder).map_err(engine)
    }

    fn clear_incoming(&self) -> Result<(), TableError> {
        match self.world.disk().remove(&self.folder.join(INCOMING)) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(engine(error)),
            _ => Ok(()),
        }
    }
}

impl Redb {
    fn commit(
        &self,
        durable: bool,
        work: impl FnOnce(&WriteTransaction) -> Result<(), TableError>,
    ) -> Result<(), TableError> {
        let mut transaction = self.database.begin_write().map_err(engine)?;
        let durability = if durable { Durability::Immediate } else { Durability::None };
        transaction.set_durability(durability).map_err(engine)?;
        transaction.set_quick_repair(durable);
        work(&transaction)?;
        transaction.commit().map_err(engine)
    }
}

/// Temporary tables in a file without a name, for work on more rows than fit in memory. Clones
/// share the rows. All calls block.
#[derive(Clone)]
pub struct ScratchTables(Arc<Database>);

impl ScratchTables {
    const FILE: &str = "scratch.redb";
    const CACHE_BYTES: usize = 16 << 20;

    pub(crate) fn create(
        world: &World,
        folder: &Path,
        space: SpaceMonitor,
    ) -> Result<Self, TableError> {
        let (disk, path) = (world.disk(), folder.join(Self::FILE));
        // A crash may have left the name. If it cannot be removed, creating the file fails.
        let _ = disk.remove(&path);
        let file = disk.open(&path, OpenMode::CreateNew).map_err(engine)?;
        disk.remove(&path).map_err(engine)?;
        let database = Database::builder()
            .set_cache_size(Self::CACHE_BYTES)
            .create_with_backend(Backend::new(file, Purpose::Temporary(space)))
            .map_err(engine)?;
        Ok(Self(Arc::new(database)))
    }

    /// Runs `work` in one transaction. Changes that exceed the cache go to the file.
    ///
    /// # Errors
    /// If the drive fails or is full.
    pub fn with<T>(&self, work: impl FnOnce(&mut dyn Writer) -> T) -> Result<T, TableError> {
        let transaction = self.0.begin_write().map_err(engine)?;
        let result = work(&mut RedbWriter(transaction.open_table(ROWS).map_err(engine)?));
        transaction.commit().map_err(engine)?;
        Ok(result)
    }
}

fn set_apply_state(transaction: &WriteTransaction, state: &[u8]) -> Result<(), TableError> {
    let mut states = transaction.open_table(APPLY_STATE).map_err(engine)?;
    states.insert(APPLY_STATE_KEY, state).map_err(engine)?;
    Ok(())
}

impl Engine for Redb {
    fn is_deleted(&self) -> bool {
        self.file.is_gone_from(&self.location.folder.join(FILE))
    }

    fn file_bytes(&self) -> u64 {
        self.file.len().unwrap_or(0)
    }

    fn snapshot(&self) -> Result<Box<dyn Snapshot>, TableError> {
        let transaction = self.database.begin_read().map_err(engine)?;
        let rows = transaction.open_table(ROWS).map_err(engine)?;
        let states = transaction.open_table(APPLY_STATE).map_err(engine)?;
        Ok(Box::new(RedbSnapshot { rows, states }))
    }

    fn write(&self, work: Work<'_>, durable: bool) -> Result<(), TableError> {
        self.commit(durable, |transaction| {
            let rows = transaction.open_table(ROWS).map_err(engine)?;
            let state = work(&mut RedbWriter(rows))?;
            set_apply_state(transaction, &state)
        })
    }

    fn flush(&self, tables: &[Vec<Write<'_>>], state: &[u8]) -> Result<(), TableError> {
        self.flush_in_parts(tables, state)
    }

    fn sync(&self) -> Result<(), TableError> {
        self.commit(true, |_| Ok(()))
    }

    fn replacement(&self) -> Result<Box<dyn Replacement>, TableError> {
        let location = self.location.clone();
        location.clear_incoming()?;
        Ok(Box::new(location.open(INCOMING, OpenMode::CreateNew)?))
    }
}

impl Replacement for Redb {
    fn put(&mut self, rows: &[Write<'_>]) -> Result<(), TableError> {
        let bytes = rows.iter().map(|(key, value)| key.len() + value.map_or(0, <[u8]>::len));
        self.unsynced += bytes.sum::<usize>();
        let durable = self.unsynced >= UNSYNCED_MAX;
        if durable {
            self.unsynced = 0;
        }
        self.commit(durable, |transaction| {
            RedbWriter(transaction.open_table(ROWS).map_err(engine)?).write_sorted(rows)
        })
    }

    fn finish(self: Box<Self>, state: &[u8]) -> Result<Arc<dyn Engine>, TableError> {
        self.commit(true, |transaction| set_apply_state(transaction, state))?;
        self.location.install_incoming()?;
        Ok(Arc::new(*self))
    }
}

type Bytes = &'static [u8];

fn get(
    table: &impl ReadableTable<Bytes, Bytes>,
    key: &[u8],
) -> Result<Option<Vec<u8>>, TableError> {
    let value = table.get(key).map_err(engine)?;
    Ok(value.map(|value| value.value().to_vec()))
}

fn scan(
    table: &impl ReadableTable<Bytes, Bytes>,
    (from, to): (&[u8], &[u8]),
    back: bool,
    visit: Visitor<'_>,
) -> Result<(), TableError> {
    if from >= to {
        return Ok(());
    }
    let mut rows = table.range(from..to).map_err(engine)?;
    while let Some(row) = if back { rows.next_back() } else { rows.next() } {
        let (key, value) = row.map_err(engine)?;
        if visit(key.value(), value.value()) == ControlFlow::Break(()) {
            break;
        }
    }
    Ok(())
}

struct RedbSnapshot {
    rows: ReadOnlyTable<Bytes, Bytes>,
    states: ReadOnlyTable<u8, Bytes>,
}

impl Reader for RedbSnapshot {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, TableError> {
        get(&self.rows, key)
    }

    fn scan(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
        scan(&self.rows, (from, to), false, visit)
    }

    fn scan_back(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
        scan(&self.rows, (from, to), true, visit)
    }
}

impl Snapshot for RedbSnapshot {
    fn apply_state(&self) -> Result<Option<Vec<u8>>, TableError> {
        let state = self.states.get(APPLY_STATE_KEY).map_err(engine)?;
        Ok(state.map(|state| state.value().to_vec()))
    }
}

struct RedbWriter<'a>(Table<'a, Bytes, Bytes>);

impl Reader for RedbWriter<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, TableError> {
        get(&self.0, key)
    }

    fn scan(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
        scan(&self.0, (from, to), false, visit)
    }

    fn scan_back(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
        scan(&self.0, (from, to), true, visit)
    }
}

impl Writer for RedbWriter<'_> {
    fn put(&mut self, key: &[u8], value: &[u8]) -> Result<(), TableError> {
        self.0.insert(key, value).map_err(engine)?;
        Ok(())
    }

    fn delete(&mut self, key: &[u8]) -> Result<(), TableError> {
        self.0.remove(key).map_err(engine)?;
        Ok(())
    }

    fn write_sorted(&mut self, mut rows: &[(&[u8], Option<&[u8]>)]) -> Result<(), TableError> {
        while !rows.is_empty() {
            let mut written = self.insert_run(rows)?;
            if written == 0 {
                written = rows.len().min(RUN_MIN);
                rows[..written].iter().try_for_each(|(key, value)| match value {
                    Some(value) => self.put(key, value),
                    None => self.delete(key),
                })?;
            }
            rows = &rows[written..];
        }
        Ok(())
    }
}

impl RedbWriter<'_> {
    /// Writes the leading rows that come before the next stored key, unless they are fewer than
    /// [`RUN_MIN`]. Returns how many it wrote.
    fn insert_run(&mut self, rows: &[(&[u8], Option<&[u8]>)]) -> Result<usize, TableError> {
        let Some([(first, _), .., (last, _)]) = rows.first_chunk::<RUN_MIN>() else { return Ok(0) };
        let mut cursor = self.0.lower_bound_mut(Bound::Included(*first)).map_err(engine)?;
        let count = match cursor.peek_next().map_err(engine)? {
            Some((next, _)) if next.value() <= *last => 0,
            Some((next, _)) => rows.partition_point(|(key, _)| *key < next.value()),
            None => rows.len(),
        };
        // None of these keys is stored, so deletions have nothing to do.
        for (key, value) in &rows[..count] {
            if let Some(value) = value {
                cursor.insert_before(*key, *value).map_err(engine)?;
            }
        }
        cursor.close().map_err(engine)?;
        Ok(count)
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use node_base::NodeId;
    use node_world::{OpenMode, World};
    use raft_meta::Writer;
    use simulator_world::{Options, Simulation, run};

    use super::{Engine, Redb, UNSYNCED_MAX};

    /// P1: a row is read as it was written, or not at all.
    #[test]
    fn a_flipped_bit_is_an_error_while_the_store_is_open_and_at_the_next_start() {
        const VALUE: &[u8] = b"payroll-2026";
        run(1, async |world| {
            let open = || Redb::open(&world, Path::new("/tables"), 0);
            let mut work = |rows: &mut dyn Writer| rows.put(b"name", VALUE).map(|()| Vec::new());
            open().unwrap().write(&mut work, true).unwrap();
            let tables = open().unwrap();
            let file =
                world.disk().open(Path::new("/tables/tables.redb"), OpenMode::Write).unwrap();
            let mut bytes = vec![0; file.len().unwrap() as usize];
            file.read_at(&mut bytes, 0).unwrap();
            let at = bytes.windows(VALUE.len()).position(|it| it == VALUE).unwrap();
            file.write_at(b"payroll-2027", at as u64).unwrap();
            let read = tables.snapshot().and_then(|rows| rows.get(b"name"));
            assert!(read.is_err(), "{read:?}");
            drop(tables);
            assert!(open().is_err());
        });
    }

    #[test]
    fn the_store_opens_after_a_power_loss_during_its_creation() {
        const NODE: NodeId = NodeId(1);
        let open = |world: &World| Redb::open(world, Path::new("/tables"), 1 << 20).map(drop);
        for seed in 0..200 {
            Simulation::new(seed, Options::default()).run(async |sim| {
                let world = sim.world(NODE);
                sim.crash_instead_of_change(NODE, seed % 40);
                let here = world.clone();
                let _ = world.spawn(async move { open(&here) }).await;
                sim.crash(NODE);
                sim.crash_instead_of_change(NODE, u64::MAX);
                let opened = open(&sim.world(NODE));
                assert!(opened.is_ok(), "seed {seed}: {opened:?}");
            });
        }
    }

    #[test]
    fn a_replacement_is_synced_while_it_is_filled() {
        let run = Simulation::new(1, Options { trace_kept: 10_000, ..Options::default() });
        run.run(async |sim| {
            let world = sim.world(NodeId(1));
            let tables = Redb::open(&world, Path::new("/tables"), 1 << 20).unwrap();
            let mut filling = tables.replacement().unwrap();
            let syncs = || {
                let lines = sim.trace().lines();
                lines.iter().filter(|line| line.ends_with("incoming.redb sync")).count()
            };
            let mut fill = |number: u8| {
                let value = vec![number; UNSYNCED_MAX / 4];
                filling.put(&[(&[number], Some(&value))]).unwrap();
            };
            (0..3).for_each(&mut fill);
            let before = syncs();
            fill(3);
            assert!(syncs() > before, "a sync precedes the end");
        });
    }
}
