//! openraft's view of the tables: applies entries, and gives and takes snapshots.

mod prepare;

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, OnceLock, PoisonError, RwLock};

use bytes::Bytes;
use node_base::{LEVELS, Levels, Misfit};
use node_world::World;
use openraft::storage::RaftStateMachine;
use openraft::{
    AnyError, EntryPayload, OptionalSend, RaftSnapshotBuilder, StorageIOError, StoredMembership,
};
use raft_meta::query::level;
use raft_meta::state_machine::{ApplyEncoded, StateMachine};
use raft_meta::{Proposal, Reader, TableError, Writer};
use tokio::sync::{oneshot, watch};

use self::prepare::Preparation;
use crate::batch;
use crate::noted::{Noted, Touched};
use crate::snapshot::{Note, SnapshotData, part};
use crate::tables::{Engine, Snapshot};
use crate::types::{Entry, LogId, SnapshotMeta, StorageError, StoredMembers, Types};
use crate::watch::Watches;

type Moment = openraft::Snapshot<Types>;

/// What is agreed on: the product's commands, or those of a test.
#[derive(Clone, Copy)]
pub(crate) struct Rules {
    /// Whether bytes are a proposal that can be applied.
    pub(crate) check: fn(&[u8]) -> bool,
    pub(crate) apply: ApplyEncoded,
    /// The levels at which they are known.
    pub(crate) levels: Levels,
    pub(crate) state_machine: &'static StateMachine,
}

impl Rules {
    pub(crate) const fn new(state_machine: &'static StateMachine) -> Self {
        Self {
            check: |proposal| Proposal::decode(proposal).is_ok(),
            apply: state_machine.apply_encoded,
            levels: LEVELS,
            state_machine,
        }
    }
}

/// How far the tables of this node are.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Progress {
    /// The index of the last entry applied.
    pub(crate) entry: Option<u64>,
    /// The number of the last command applied.
    pub(crate) command: u64,
    /// What that was when who may speak changed last, as far as this node knows.
    pub(crate) admission: u64,
}

/// What of the tables, or of the log, is kept even when the power goes.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Durable {
    /// The index of the last entry that they hold.
    pub(crate) entry: Option<u64>,
    /// Why no more will be: they could not be written.
    pub(crate) failure: Option<String>,
}

impl Durable {
    /// Waits until so much is kept. Fails with the reason when it never will be.
    pub(crate) async fn reach(
        kept: &watch::Receiver<Self>,
        entry: Option<u64>,
    ) -> Result<(), String> {
        let is_over = |kept: &Self| kept.entry >= entry || kept.failure.is_some();
        match kept.clone().wait_for(is_over).await {
            Ok(kept) => kept.failure.clone().map_or(Ok(()), Err),
            Err(_) => Err("the metadata store is closed".to_owned()),
        }
    }
}

/// The tables of one node. Clones are the same tables.
#[derive(Clone)]
pub(crate) struct Machine(Arc<Shared>);

struct Shared {
    world: World,
    rules: Rules,
    /// Replaced when a snapshot is installed.
    tables: RwLock<Arc<dyn Engine>>,
    note: Mutex<Note>,
    preparation: Mutex<Option<Preparation>>,
    /// Whether a snapshot was built or installed since the start.
    has_snapshot: Mutex<bool>,
    progress: watch::Sender<Progress>,
    watches: Watches,
    durable: watch::Sender<Durable>,
    flush_due: watch::Sender<bool>,
    log: OnceLock<watch::Receiver<Durable>>,
    behind: watch::Sender<BTreeSet<u64>>,
    misfit: Arc<OnceLock<Misfit>>,
    /// Dropped after the tables, which tells that they are closed.
    _open: oneshot::Sender<()>,
}

fn lock<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn last_entry(note: &Note) -> Option<u64> {
    note.applied.map(|id| id.index)
}

impl Machine {
    /// Takes up the tables where they are. The receiver ends when they are closed. Blocks.
    pub(crate) fn new(
        world: &World,
        tables: Arc<dyn Engine>,
        rules: Rules,
    ) -> Result<(Self, oneshot::Receiver<()>), TableError> {
        let found = tables.snapshot()?;
        level::require_known(&*found, rules.levels.newest)?;
        let note = Note::of(&*found)?;
        drop(found);
        let (open, closed) = oneshot::channel();
        let shared = Shared {
            world: world.clone(),
            rules,
            tables: RwLock::new(tables),
            progress: watch::channel(Progress::default()).0,
            watches: Watches::default(),
            // What is found at a start was found on the drive.
            durable: watch::channel(Durable { entry: last_entry(&note), failure: None }).0,
            flush_due: watch::channel(false).0,
            log: OnceLock::new(),
            behind: watch::channel(BTreeSet::new()).0,
            misfit: Arc::default(),
            note: Mutex::new(note.clone()),
            preparation: Mutex::default(),
            has_snapshot: Mutex::new(false),
            _open: open,
        };
        let machine = Self(Arc::new(shared));
        machine.arrived(note, None);
        Ok((machine, closed))
    }

    fn tables(&self) -> Arc<dyn Engine> {
        Arc::clone(&self.0.tables.read().unwrap_or_else(PoisonError::into_inner))
    }

    pub(crate) fn progress(&self) -> watch::Receiver<Progress> {
        self.0.progress.subscribe()
    }

    pub(crate) fn watches(&self) -> &Watches {
        &self.0.watches
    }

    /// Up to where the tables no longer need the log.
    pub(crate) fn durable(&self) -> watch::Receiver<Durable> {
        self.0.durable.subscribe()
    }

    /// Whether the tables hold so many changes that a flush should start, and none has yet.
    pub(crate) fn flush_due(&self) -> watch::Receiver<bool> {
        self.0.flush_due.subscribe()
    }

    fn set_flush_due(&self, is_due: bool) {
        self.0.flush_due.send_if_modified(|was| std::mem::replace(was, is_due) != is_due);
    }

    /// From now on nothing is applied that this log does not hold durably.
    pub(crate) fn follow(&self, log: watch::Receiver<Durable>) {
        // There is one log for the tables of a node.
        let _ = self.0.log.set(log);
    }

    /// The nodes that are sent the tables, or were and have not caught up since. While there are
    /// any, the log keeps what they lack.
    pub(crate) fn behind(&self) -> watch::Sender<BTreeSet<u64>> {
        self.0.behind.clone()
    }

    /// Why this version cannot go on, once that is so: openraft tells that something failed.
    pub(crate) fn misfit(&self) -> Arc<OnceLock<Misfit>> {
        Arc::clone(&self.0.misfit)
    }

    /// Does `work` with the tables where it may block.
    pub(crate) async fn on_tables<T: Send + 'static>(
        &self,
        work: impl FnOnce(&dyn Engine) -> T + Send + 'static,
    ) -> T {
        let tables = self.tables();
        self.0.world.blocking(move || work(&*tables)).await
    }

    /// Makes durable what the tables hold.
    pub(crate) async fn sync(&self) -> Result<(), TableError> {
        // What is noted was written before.
        let written = last_entry(&lock(&self.0.note));
        self.set_flush_due(false);
        self.on_tables(|tables| tables.sync()).await?;
        self.kept(written);
        Ok(())
    }

    fn kept(&self, entry: Option<u64>) {
        self.0.durable.send_modify(|durable| durable.entry = durable.entry.max(entry));
    }

    /// Tells openraft that the tables cannot be written, and whoever waits until they are.
    fn failed(&self, error: &TableError) -> StorageError {
        self.0.durable.send_modify(|durable| durable.failure = Some(error.to_string()));
        if let TableError::Level(misfit) = error {
            // openraft asks no more after the first.
            let _ = self.0.misfit.set(*misfit);
        }
        StorageIOError::write_state_machine(AnyError::new(error)).into()
    }

    /// Publishes the new position and wakes the readers concerned. Without `touched`, any row may
    /// have changed.
    fn arrived(&self, note: Note, touched: Option<&Touched>) {
        let admission = touched.is_none_or(|touched| touched.admission);
        let (entry, command) = (last_entry(&note), note.commands);
        *lock(&self.0.note) = note;
        self.0.progress.send_modify(|now| {
            let admission = if admission { command } else { now.admission };
            *now = Progress { entry, command, admission };
        });
        match touched {
            Some(touched) => self.0.watches.wake(command, &touched.topics),
            None => self.0.watches.wake_all(command),
        }
        self.set_flush_due(self.tables().is_flush_due());
    }

    /// Applies entries that follow those applied before; answers the outcomes of each.
    pub(crate) async fn apply_all(
        &self,
        entries: Vec<Entry>,
    ) -> Result<Vec<Vec<Bytes>>, TableError> {
        if let Some(outcomes) = self.commit_prepared(&entries).await? {
            return Ok(vec![outcomes]);
        }
        // A follower's acknowledgement is sent first: the thread that applies could take its core.
        tokio::task::yield_now().await;
        let (rules, before) = (self.0.rules, lock(&self.0.note).clone());
        let write = move |tables: &dyn Engine| -> Result<_, TableError> {
            let (mut note, mut outcomes) = (before.clone(), Vec::new());
            let mut touched = Touched::default();
            let mut work = |rows: &mut dyn Writer| {
                note = before.clone();
                let mut rows = Noted::new(rows);
                let applied =
                    entries.iter().map(|entry| apply_entry(&mut rows, &mut note, entry, rules));
                let applied: Result<_, TableError> = applied.collect();
                // Asked first: what cannot be applied may be of a level that came just before.
                level::require_known(&rows, rules.levels.newest)?;
                (touched, outcomes) = (rows.into_touched(), applied?);
                Ok(note.encode())
            };
            tables.write(&mut work, false)?;
            Ok((note, touched, outcomes))
        };
        let (note, touched, outcomes) = self.on_tables(write).await?;
        self.arrived(note, Some(&touched));
        Ok(outcomes)
    }

    /// What `look` finds in the tables as they are once these entries are applied. They are as they
    /// were then.
    pub(crate) async fn ahead<T: Send + 'static>(
        &self,
        entries: Vec<Entry>,
        look: fn(&dyn Reader) -> Result<T, TableError>,
    ) -> Result<T, TableError> {
        let (rules, before) = (self.0.rules, lock(&self.0.note).clone());
        let write = move |tables: &dyn Engine| {
            let mut found = None;
            let mut work = |rows: &mut dyn Writer| {
                let mut note = before.clone();
                for entry in &entries {
                    apply_entry(rows, &mut note, entry, rules)?;
                }
                found = Some(look(rows)?);
                // What fails is not kept.
                Err(TableError::Invariant("the metadata store is open read-only"))
            };
            let written = tables.write(&mut work, false);
            match (found, written) {
                (None, Err(error)) => Err(error),
                (found, _) => {
                    found.ok_or(TableError::Invariant("the read of the metadata store did not run"))
                }
            }
        };
        self.on_tables(write).await
    }

    /// A moment of the tables, with what openraft wants to know of it.
    pub(crate) async fn moment(&self) -> Result<(Note, Box<dyn Snapshot>), TableError> {
        self.on_tables(|tables| {
            let tables = tables.snapshot()?;
            Ok((Note::of(&*tables)?, tables))
        })
        .await
    }

    async fn install(&self, meta: &SnapshotMeta, data: SnapshotData) -> Result<(), TableError> {
        let (old, newest) = (self.tables(), self.0.rules.levels.newest);
        let fill = move || -> Result<_, TableError> {
            let (tables, note) = match data {
                SnapshotData::Received(tables, note) => (tables.finish(&note.encode())?, note),
                SnapshotData::Reading(source) => copy(&*old, &*source)?,
                SnapshotData::Empty => {
                    return Err(TableError::Invariant("an empty snapshot was installed"));
                }
            };
            level::require_known(&*tables.snapshot()?, newest)?;
            Ok((tables, note))
        };
        let (tables, note) = self.0.world.blocking(fill).await?;
        if note.applied != meta.last_log_id {
            return Err(TableError::Invariant("a snapshot does not match its log position"));
        }
        let old = {
            let mut current = self.0.tables.write().unwrap_or_else(PoisonError::into_inner);
            std::mem::replace(&mut *current, tables)
        };
        // Closing tables writes to them.
        self.0.world.blocking(move || drop(old)).await;
        *lock(&self.0.has_snapshot) = true;
        let entry = last_entry(&note);
        self.arrived(note, None);
        self.kept(entry);
        Ok(())
    }
}

/// Applies one entry; the outcomes are those of its proposals, none for other entries.
fn apply_entry(
    rows: &mut dyn Writer,
    note: &mut Note,
    entry: &Entry,
    rules: Rules,
) -> Result<Vec<Bytes>, TableError> {
    note.applied = Some(entry.log_id);
    match &entry.payload {
        EntryPayload::Blank => Ok(Vec::new()),
        EntryPayload::Membership(members) => {
            note.members = StoredMembership::new(Some(entry.log_id), members.clone());
            Ok(Vec::new())
        }
        EntryPayload::Normal(batch) => apply_batch(rows, note, batch, rules),
    }
}

fn apply_batch(
    rows: &mut dyn Writer,
    note: &mut Note,
    batch: &Bytes,
    rules: Rules,
) -> Result<Vec<Bytes>, TableError> {
    batch::split(batch.clone())
        .map_err(|_| TableError::Invariant("a Raft log entry is not a batch of proposals"))?
        .iter()
        .map(|proposal| {
            note.commands += 1;
            (rules.apply)(rows, note.commands, proposal).map(Bytes::from)
        })
        .collect()
}

/// Fills new tables from a moment of others.
fn copy(old: &dyn Engine, source: &dyn Snapshot) -> Result<(Arc<dyn Engine>, Note), TableError> {
    let note = Note::of(source)?;
    let mut tables = old.replacement()?;
    let mut from = Some(Vec::new());
    while let Some(start) = from {
        let (rows, rest) = part(source, &start, 1 << 20)?;
        tables.put(&rows)?;
        from = rest;
    }
    Ok((tables.finish(&note.encode())?, note))
}

fn reading(error: &TableError) -> StorageError {
    StorageIOError::read_state_machine(AnyError::new(error)).into()
}

impl RaftStateMachine<Types> for Machine {
    type SnapshotBuilder = Self;

    async fn applied_state(&mut self) -> Result<(Option<LogId>, StoredMembers), StorageError> {
        let note = lock(&self.0.note);
        Ok((note.applied, note.members.clone()))
    }

    async fn apply<I>(&mut self, entries: I) -> Result<Vec<Vec<Bytes>>, StorageError>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let entries: Vec<Entry> = entries.into_iter().collect();
        if let Some(log) = self.0.log.get() {
            let last = entries.last().map(|entry| entry.log_id.index);
            let kept = Durable::reach(log, last).await;
            kept.map_err(|why| StorageIOError::write_logs(AnyError::error(why)))?;
        }
        self.apply_all(entries).await.map_err(|error| self.failed(&error))
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    async fn begin_receiving_snapshot(&mut self) -> Result<Box<SnapshotData>, StorageError> {
        Ok(Box::new(SnapshotData::Empty))
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta,
        snapshot: Box<SnapshotData>,
    ) -> Result<(), StorageError> {
        self.install(meta, *snapshot).await.map_err(|error| self.failed(&error))
    }

    /// The tables as they are now: a snapshot that was kept since it was built would keep every
    /// row that was replaced since, and be older for nothing.
    async fn get_current_snapshot(&mut self) -> Result<Option<Moment>, StorageError> {
        if !*lock(&self.0.has_snapshot) {
            return Ok(None);
        }
        let (note, tables) = self.moment().await.map_err(|error| reading(&error))?;
        Ok(Some(snapshot(&note, tables)))
    }
}

fn snapshot(note: &Note, tables: Box<dyn Snapshot>) -> Moment {
    Moment { meta: note.meta(), snapshot: Box::new(SnapshotData::Reading(tables)) }
}

impl RaftSnapshotBuilder<Types> for Machine {
    /// Nothing is copied: the tables are the snapshot. They are made durable, since openraft now
    /// purges the log up to here; so it waits for those who need the log.
    async fn build_snapshot(&mut self) -> Result<Moment, StorageError> {
        let mut behind = self.0.behind.subscribe();
        // The sender lives as long as these tables.
        let _ = behind.wait_for(BTreeSet::is_empty).await;
        let (note, tables) = self.moment().await.map_err(|error| reading(&error))?;
        self.sync().await.map_err(|error| self.failed(&error))?;
        *lock(&self.0.has_snapshot) = true;
        Ok(snapshot(&note, tables))
    }
}
