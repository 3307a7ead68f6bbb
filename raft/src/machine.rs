//! Implements openraft's state machine on the metadata store (`tables` in the code): applies
//! entries, and builds and installs snapshots.
//!
//! Rows and the applied index change in one transaction, and no entry is applied before it is
//! durable in the local log. Applying stops with an error if the cluster's feature level (its
//! format version) exceeds what this binary supports. `World` is real or simulated I/O and time.

mod prepare;

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, OnceLock, PoisonError, RwLock};

use bytes::Bytes;
use node_base::{IncompatibleVersion, LEVELS, Levels};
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
use crate::snapshot::{ApplyState, SnapshotData, read_page};
use crate::tables::{Engine, Snapshot, as_writes};
use crate::types::{Entry, LogId, SnapshotMeta, StorageError, StoredMembers, Types, entry_bytes};
use crate::watch::Watches;
use crate::write_tracker::{WriteSummary, WriteTracker};

type RaftSnapshot = openraft::Snapshot<Types>;

/// How commands are validated and applied. Tests substitute their own.
#[derive(Clone, Copy)]
pub(crate) struct Rules {
    /// Whether this binary can decode a proposal.
    pub(crate) check: fn(&[u8]) -> bool,
    pub(crate) apply: ApplyEncoded,
    /// The supported feature levels.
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

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Progress {
    /// The index of the last entry applied.
    pub(crate) entry: Option<u64>,
    /// The number of the last command applied.
    pub(crate) command: u64,
    /// The last command that may have changed a user, tenant or other input of authentication.
    pub(crate) auth_epoch: u64,
}

/// How much of the log, or of the metadata store, survives a power loss.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Durable {
    /// The index of the last synced entry.
    pub(crate) entry: Option<u64>,
    /// The write error after which `entry` no longer advances.
    pub(crate) failure: Option<String>,
}

impl Durable {
    /// Waits until `entry` is durable. Fails if it never will be.
    pub(crate) async fn wait_for(
        synced: &watch::Receiver<Self>,
        entry: Option<u64>,
    ) -> Result<(), String> {
        let is_done = |synced: &Self| synced.entry >= entry || synced.failure.is_some();
        match synced.clone().wait_for(is_done).await {
            Ok(synced) => synced.failure.clone().map_or(Ok(()), Err),
            Err(_) => Err("the metadata store is closed".to_owned()),
        }
    }
}

/// The state machine of one node. Clones share it.
#[derive(Clone)]
pub(crate) struct Machine(Arc<Shared>);

struct Shared {
    world: World,
    rules: Rules,
    /// Replaced when a snapshot is installed.
    tables: RwLock<Arc<dyn Engine>>,
    state: Mutex<ApplyState>,
    preparation: Mutex<Option<Preparation>>,
    /// Whether a snapshot was built or installed since the start.
    has_snapshot: Mutex<bool>,
    progress: watch::Sender<Progress>,
    watches: Watches,
    durable: watch::Sender<Durable>,
    flush_due: watch::Sender<bool>,
    log: OnceLock<watch::Receiver<Durable>>,
    catching_up: watch::Sender<BTreeSet<u64>>,
    level_error: Arc<OnceLock<IncompatibleVersion>>,
    /// Dropped after `tables`, which signals that the store is closed.
    _open: oneshot::Sender<()>,
}

fn lock<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn last_entry(state: &ApplyState) -> Option<u64> {
    state.applied.map(|id| id.index)
}

impl Machine {
    /// The returned receiver resolves when the metadata store is closed. Blocks.
    pub(crate) fn new(
        world: &World,
        tables: Arc<dyn Engine>,
        rules: Rules,
    ) -> Result<(Self, oneshot::Receiver<()>), TableError> {
        let view = tables.snapshot()?;
        level::require_known(&*view, rules.levels.newest)?;
        let state = ApplyState::of(&*view)?;
        drop(view);
        let (open, closed) = oneshot::channel();
        let shared = Shared {
            world: world.clone(),
            rules,
            tables: RwLock::new(tables),
            progress: watch::channel(Progress::default()).0,
            watches: Watches::default(),
            // The state at startup was read from the drive.
            durable: watch::channel(Durable { entry: last_entry(&state), failure: None }).0,
            flush_due: watch::channel(false).0,
            log: OnceLock::new(),
            catching_up: watch::channel(BTreeSet::new()).0,
            level_error: Arc::default(),
            state: Mutex::new(state.clone()),
            preparation: Mutex::default(),
            has_snapshot: Mutex::new(false),
            _open: open,
        };
        let machine = Self(Arc::new(shared));
        machine.publish(state, None);
        Ok((machine, closed))
    }

    fn tables(&self) -> Arc<dyn Engine> {
        Arc::clone(&self.0.tables.read().unwrap_or_else(PoisonError::into_inner))
    }

    /// Returns a blocking test of whether the store's file was deleted, which does not keep the
    /// store open.
    pub(crate) fn deletion_test(&self) -> impl Fn() -> bool + Send + Sync + use<> {
        let shared = Arc::downgrade(&self.0);
        move || shared.upgrade().map(Self).is_some_and(|machine| machine.tables().is_deleted())
    }

    pub(crate) fn progress(&self) -> watch::Receiver<Progress> {
        self.0.progress.subscribe()
    }

    pub(crate) fn watches(&self) -> &Watches {
        &self.0.watches
    }

    /// The log may be purged up to this point.
    pub(crate) fn durable(&self) -> watch::Receiver<Durable> {
        self.0.durable.subscribe()
    }

    /// Whether the write buffer needs a flush that has not started yet.
    pub(crate) fn flush_due(&self) -> watch::Receiver<bool> {
        self.0.flush_due.subscribe()
    }

    /// Waits while the write buffer needs a flush that has not started yet.
    pub(crate) async fn wait_for_buffer_room(&self) {
        // `self` owns the sender.
        let _ = self.flush_due().wait_for(|is_due| !is_due).await;
    }

    fn set_flush_due(&self, is_due: bool) {
        self.0.flush_due.send_if_modified(|was| std::mem::replace(was, is_due) != is_due);
    }

    /// Makes `apply` wait until its entries are durable in this log.
    pub(crate) fn attach_log(&self, log: watch::Receiver<Durable>) {
        // It is set only once.
        let _ = self.0.log.set(log);
    }

    /// The followers that are receiving a snapshot or catching up after one. While there are any,
    /// the log retains the entries that they lack.
    pub(crate) fn catching_up(&self) -> watch::Sender<BTreeSet<u64>> {
        self.0.catching_up.clone()
    }

    /// Set if the feature level is unsupported, because openraft's own error loses that cause.
    pub(crate) fn level_error(&self) -> Arc<OnceLock<IncompatibleVersion>> {
        Arc::clone(&self.0.level_error)
    }

    /// Runs `work` on a thread that may block.
    pub(crate) async fn on_tables<T: Send + 'static>(
        &self,
        work: impl FnOnce(&dyn Engine) -> T + Send + 'static,
    ) -> T {
        let tables = self.tables();
        self.0.world.blocking(move || work(&*tables)).await
    }

    /// Flushes the metadata store.
    pub(crate) async fn sync(&self) -> Result<(), TableError> {
        // Read first: entries applied during the flush may not be part of it.
        let written = last_entry(&lock(&self.0.state));
        self.set_flush_due(false);
        self.on_tables(|tables| tables.sync()).await?;
        self.mark_durable(written);
        Ok(())
    }

    fn mark_durable(&self, entry: Option<u64>) {
        self.0.durable.send_modify(|durable| durable.entry = durable.entry.max(entry));
    }

    /// Fails the tasks that wait for a flush, and converts the error for openraft.
    fn record_failure(&self, error: &TableError) -> StorageError {
        self.0.durable.send_modify(|durable| durable.failure = Some(error.to_string()));
        if let TableError::Level(level_error) = error {
            // openraft stops at the first error.
            let _ = self.0.level_error.set(*level_error);
        }
        StorageIOError::write_state_machine(AnyError::new(error)).into()
    }

    /// Publishes the new position and wakes the readers concerned. Without `touched`, any row may
    /// have changed.
    fn publish(&self, state: ApplyState, touched: Option<&WriteSummary>) {
        let auth_changed = touched.is_none_or(|touched| touched.auth_changed);
        let (entry, command) = (last_entry(&state), state.commands);
        *lock(&self.0.state) = state;
        self.0.progress.send_modify(|now| {
            let auth_epoch = if auth_changed { command } else { now.auth_epoch };
            *now = Progress { entry, command, auth_epoch };
        });
        match touched {
            Some(touched) => self.0.watches.wake(command, &touched.topics),
            None => self.0.watches.wake_all(command),
        }
        self.set_flush_due(self.tables().is_flush_due());
    }

    /// Applies the next entries in one transaction, and returns the outcomes of each.
    pub(crate) async fn apply_all(
        &self,
        entries: Vec<Entry>,
    ) -> Result<Vec<Vec<Bytes>>, TableError> {
        if let Some(outcomes) = self.commit_prepared(&entries).await? {
            return Ok(vec![outcomes]);
        }
        // A follower's acknowledgement is sent first: the thread that applies could take its core.
        tokio::task::yield_now().await;
        let (rules, before) = (self.0.rules, lock(&self.0.state).clone());
        let write = move |tables: &dyn Engine| -> Result<_, TableError> {
            let (mut state, mut outcomes) = (before.clone(), Vec::new());
            let mut touched = WriteSummary::default();
            let mut work = |rows: &mut dyn Writer| {
                state = before.clone();
                let mut rows = WriteTracker::new(rows);
                let applied =
                    entries.iter().map(|entry| apply_entry(&mut rows, &mut state, entry, rules));
                let applied: Result<_, TableError> = applied.collect();
                // Checked first, because a raised level explains why a later command failed.
                level::require_known(&rows, rules.levels.newest)?;
                (touched, outcomes) = (rows.into_touched(), applied?);
                Ok(state.encode())
            };
            tables.write(&mut work, false)?;
            Ok((state, touched, outcomes))
        };
        let (state, touched, outcomes) = self.on_tables(write).await?;
        self.publish(state, Some(&touched));
        Ok(outcomes)
    }

    /// Applies `entries`, runs `query` on the result, and rolls back.
    pub(crate) async fn dry_run<T: Send + 'static>(
        &self,
        entries: Vec<Entry>,
        query: fn(&dyn Reader) -> Result<T, TableError>,
    ) -> Result<T, TableError> {
        let (rules, before) = (self.0.rules, lock(&self.0.state).clone());
        let write = move |tables: &dyn Engine| {
            let mut result = None;
            let mut work = |rows: &mut dyn Writer| {
                let mut state = before.clone();
                for entry in &entries {
                    apply_entry(rows, &mut state, entry, rules)?;
                }
                result = Some(query(rows)?);
                // The error rolls the transaction back.
                Err(TableError::Invariant("the metadata store is open read-only"))
            };
            let written = tables.write(&mut work, false);
            match (result, written) {
                (None, Err(error)) => Err(error),
                (result, _) => result
                    .ok_or(TableError::Invariant("the read of the metadata store did not run")),
            }
        };
        self.on_tables(write).await
    }

    pub(crate) async fn read_view(&self) -> Result<(ApplyState, Box<dyn Snapshot>), TableError> {
        self.on_tables(|tables| {
            let tables = tables.snapshot()?;
            Ok((ApplyState::of(&*tables)?, tables))
        })
        .await
    }

    async fn install(&self, meta: &SnapshotMeta, data: SnapshotData) -> Result<(), TableError> {
        let (old, newest) = (self.tables(), self.0.rules.levels.newest);
        let fill = move || -> Result<_, TableError> {
            let (tables, state) = match data {
                SnapshotData::Received(tables, state) => (tables.finish(&state.encode())?, state),
                SnapshotData::Local(source) => copy_tables(&*old, &*source)?,
                SnapshotData::Empty => {
                    return Err(TableError::Invariant("an empty snapshot was installed"));
                }
            };
            level::require_known(&*tables.snapshot()?, newest)?;
            Ok((tables, state))
        };
        let (tables, state) = self.0.world.blocking(fill).await?;
        if state.applied != meta.last_log_id {
            return Err(TableError::Invariant("a snapshot does not match its log position"));
        }
        let old = {
            let mut current = self.0.tables.write().unwrap_or_else(PoisonError::into_inner);
            std::mem::replace(&mut *current, tables)
        };
        // Closing the old store blocks on the drive.
        self.0.world.blocking(move || drop(old)).await;
        *lock(&self.0.has_snapshot) = true;
        let entry = last_entry(&state);
        self.publish(state, None);
        self.mark_durable(entry);
        Ok(())
    }
}

/// Takes the entries of one transaction, which holds all of its writes in memory.
fn take_transaction(entries: &mut impl Iterator<Item = Entry>) -> Vec<Entry> {
    let (mut taken, mut bytes) = (Vec::new(), 0);
    while bytes < batch::FULL_BYTES
        && let Some(entry) = entries.next()
    {
        bytes += entry_bytes(&entry);
        taken.push(entry);
    }
    taken
}

/// Returns the outcomes of the entry's proposals.
fn apply_entry(
    rows: &mut dyn Writer,
    state: &mut ApplyState,
    entry: &Entry,
    rules: Rules,
) -> Result<Vec<Bytes>, TableError> {
    state.applied = Some(entry.log_id);
    match &entry.payload {
        EntryPayload::Blank => Ok(Vec::new()),
        EntryPayload::Membership(members) => {
            state.members = StoredMembership::new(Some(entry.log_id), members.clone());
            Ok(Vec::new())
        }
        EntryPayload::Normal(batch) => apply_batch(rows, state, batch, rules),
    }
}

fn apply_batch(
    rows: &mut dyn Writer,
    state: &mut ApplyState,
    batch: &Bytes,
    rules: Rules,
) -> Result<Vec<Bytes>, TableError> {
    batch::split(batch.clone())
        .map_err(|_| TableError::Invariant("a Raft log entry is not a batch of proposals"))?
        .iter()
        .map(|proposal| {
            state.commands += 1;
            (rules.apply)(rows, state.commands, proposal).map(Bytes::from)
        })
        .collect()
}

fn copy_tables(
    old: &dyn Engine,
    source: &dyn Snapshot,
) -> Result<(Arc<dyn Engine>, ApplyState), TableError> {
    let state = ApplyState::of(source)?;
    let mut tables = old.replacement()?;
    let mut from = Some(Vec::new());
    while let Some(start) = from {
        let (rows, rest) = read_page(source, &start, 1 << 20)?;
        tables.put(&as_writes(&rows))?;
        from = rest;
    }
    Ok((tables.finish(&state.encode())?, state))
}

fn read_error(error: &TableError) -> StorageError {
    StorageIOError::read_state_machine(AnyError::new(error)).into()
}

impl RaftStateMachine<Types> for Machine {
    type SnapshotBuilder = Self;

    async fn applied_state(&mut self) -> Result<(Option<LogId>, StoredMembers), StorageError> {
        let state = lock(&self.0.state);
        Ok((state.applied, state.members.clone()))
    }

    async fn apply<I>(&mut self, entries: I) -> Result<Vec<Vec<Bytes>>, StorageError>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let entries: Vec<Entry> = entries.into_iter().collect();
        if let Some(log) = self.0.log.get() {
            let last = entries.last().map(|entry| entry.log_id.index);
            let synced = Durable::wait_for(log, last).await;
            synced.map_err(|why| StorageIOError::write_logs(AnyError::error(why)))?;
        }
        let (mut outcomes, mut entries) = (Vec::new(), entries.into_iter());
        while entries.len() > 0 {
            let applied = self.apply_all(take_transaction(&mut entries)).await;
            outcomes.extend(applied.map_err(|error| self.record_failure(&error))?);
        }
        Ok(outcomes)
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
        self.install(meta, *snapshot).await.map_err(|error| self.record_failure(&error))
    }

    /// Returns the current state. A view held since the last build would be older, and would pin
    /// every row replaced since.
    async fn get_current_snapshot(&mut self) -> Result<Option<RaftSnapshot>, StorageError> {
        if !*lock(&self.0.has_snapshot) {
            return Ok(None);
        }
        let (state, tables) = self.read_view().await.map_err(|error| read_error(&error))?;
        Ok(Some(snapshot(&state, tables)))
    }
}

fn snapshot(state: &ApplyState, tables: Box<dyn Snapshot>) -> RaftSnapshot {
    RaftSnapshot { meta: state.meta(), snapshot: Box::new(SnapshotData::Local(tables)) }
}

impl RaftSnapshotBuilder<Types> for Machine {
    /// Copies nothing, because the metadata store is the snapshot. openraft purges the log next, so
    /// this waits for followers that still need it, and then flushes.
    async fn build_snapshot(&mut self) -> Result<RaftSnapshot, StorageError> {
        let mut catching_up = self.0.catching_up.subscribe();
        // `self` owns the sender.
        let _ = catching_up.wait_for(BTreeSet::is_empty).await;
        let (state, tables) = self.read_view().await.map_err(|error| read_error(&error))?;
        self.sync().await.map_err(|error| self.record_failure(&error))?;
        *lock(&self.0.has_snapshot) = true;
        Ok(snapshot(&state, tables))
    }
}
