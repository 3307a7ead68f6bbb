//! Implements openraft's log storage on our segment files, with group commit.
//!
//! An append adds its entries to memory and to a queue, and spawns a writer. The first writer to
//! lock the files takes the entire queue, so entries that arrive during a sync share the next one.
//!
//! **The leader replicates while it writes.** openraft sends entries only after their local sync,
//! so a leader reports its appends as synced at once. In return, an entry is neither applied
//! (`machine.rs`) nor announced as committed (`network.rs`) until it is durable here. A committed
//! entry is therefore durable on a majority that includes the leader. `World` is real or simulated
//! I/O and time.

use std::fmt::Debug;
use std::io;
use std::ops::{Bound, RangeBounds};
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use node_base::NodeId;
use node_base::plant::{self, Bug};
use node_world::World;
use openraft::storage::{LogFlushed, RaftLogStorage};
use openraft::{
    AnyError, LogIdOptionExt, LogState, OptionalSend, RaftLogId, RaftLogReader, StorageIOError,
};
use tokio::sync::{OwnedMutexGuard, watch};

use super::files::{self, LogFiles};
use super::index::{EntrySource, Index};
use super::{LogError, LogSettings};
use crate::machine::Durable;
use crate::types::{Entry, LogId, StorageError, Types, Vote, decode_entry};

/// The approximate limit of one AppendEntries message.
const READ_BATCH_BYTES: usize = 4 << 20;
/// The most bytes of entries that a node which is up to date has yet to receive, or to apply.
pub(super) const BACKLOG_BYTES_MAX: usize = 2 * READ_BATCH_BYTES;

type FlushCallback = Box<dyn FnOnce(io::Result<()>) + Send>;
type AppendCallback = Arc<dyn Fn(bool) + Send + Sync>;

struct Memory {
    index: Index,
    /// Unwritten appends.
    queue: Vec<(Vec<Entry>, FlushCallback)>,
    vote: Option<Vote>,
    committed: Option<LogId>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct LogEnd {
    /// The last entry, even if it is purged.
    pub(crate) last: Option<LogId>,
    pub(crate) purged: Option<LogId>,
    pub(crate) vote: Option<Vote>,
}

/// The log of one node. Clones share it.
#[derive(Clone)]
pub(crate) struct LogStore {
    world: World,
    node: NodeId,
    bytes: Arc<AtomicU64>,
    truncations: Arc<AtomicU64>,
    memory: Arc<Mutex<Memory>>,
    files: Arc<tokio::sync::Mutex<LogFiles>>,
    tables: watch::Receiver<Durable>,
    /// How much of the log is synced. `tables` reports this for the metadata store.
    durable: watch::Sender<Durable>,
    after_append: Option<AppendCallback>,
    had_torn_tail: bool,
}

impl LogStore {
    /// Opens or creates the log. `tables` reports how much the state machine has flushed.
    ///
    /// **A restarted node never resumes as leader.** openraft resumes if it finds its own vote
    /// committed (granted by a quorum). A leader that lost unsynced entries would then reuse their
    /// log ids, while followers may hold the originals. So the node's own vote is loaded as
    /// uncommitted, which keeps the vote but forces an election in a new term.
    pub(crate) async fn open(
        world: &World,
        node: NodeId,
        folder: &Path,
        settings: LogSettings,
        tables: watch::Receiver<Durable>,
    ) -> Result<Self, LogError> {
        let (inner, folder) = (world.clone(), folder.to_owned());
        let opened = world.blocking(move || LogFiles::open(&inner, &folder, &settings)).await?;
        let purged = opened.state.purged.map(LogId::from);
        let index = Index::new(purged, opened.locations, settings.cache_bytes);
        let vote = opened.state.vote.map(Vote::from).map(|vote| uncommit_own_vote(vote, node));
        // The stored commit index is trusted only if the log still has that entry.
        let committed = opened.committed.filter(|id| index.has(*id)).or(purged);
        let synced = Durable { entry: index.last().map(|id| id.index), failure: None };
        let memory = Memory { index, queue: Vec::new(), vote, committed };
        Ok(Self {
            world: world.clone(),
            node,
            bytes: Arc::new(AtomicU64::new(opened.files.bytes())),
            truncations: Arc::default(),
            memory: Arc::new(Mutex::new(memory)),
            files: Arc::new(tokio::sync::Mutex::new(opened.files)),
            tables,
            durable: watch::channel(synced).0,
            after_append: None,
            had_torn_tail: opened.had_torn_tail,
        })
    }

    /// Sets a callback that learns whether a leader's append went to deleted files. It runs on the
    /// writing thread, before the entries count as durable.
    pub(crate) fn set_after_append(&mut self, callback: impl Fn(bool) + Send + Sync + 'static) {
        self.after_append = Some(Arc::new(callback));
    }

    /// Whether it has never held an entry or a vote. Beside applied entries, it was deleted.
    pub(crate) fn is_new(&self) -> bool {
        let end = self.end();
        end.last.is_none() && end.vote.is_none()
    }

    /// Whether opening it dropped an incomplete or damaged write at its end.
    pub(crate) fn had_torn_tail(&self) -> bool {
        self.had_torn_tail
    }

    /// Whether one of its open files was deleted, moved or replaced.
    pub(crate) async fn is_deleted(&self) -> bool {
        let files = Arc::clone(&self.files).lock_owned().await;
        self.world.blocking(move || files.is_deleted()).await
    }

    pub(crate) fn end(&self) -> LogEnd {
        let memory = self.memory();
        let (last, purged) = (memory.index.last(), memory.index.purged());
        LogEnd { last, purged, vote: memory.vote }
    }

    /// The last entry that openraft considers committed.
    pub(crate) fn committed(&self) -> Option<LogId> {
        self.memory().committed
    }

    /// Whether a follower that has the log up to `last` lacks only a few messages of it.
    pub(crate) fn is_near_end(&self, last: Option<LogId>) -> bool {
        let (index, next) = (&self.memory().index, last.next_index());
        index.purged().next_index() <= next
            && index.exceeds_at(next, u64::MAX, BACKLOG_BYTES_MAX).is_none()
    }

    /// Lowers the leader's commit index on a follower that is far behind with applying, because
    /// openraft loads all committed entries into memory at once. Later messages raise it.
    pub(crate) fn limit_commit(
        &self,
        committed: LogId,
        previous: Option<LogId>,
        applied: Option<u64>,
    ) -> LogId {
        let index = &self.memory().index;
        // Only the entries up to one that matches are known to be the leader's.
        let matching = previous.filter(|id| index.has(*id));
        let end = matching.next_index().min(committed.index);
        let start = applied.map_or(0, |applied| applied + 1);
        index.exceeds_at(start, end, BACKLOG_BYTES_MAX).unwrap_or(committed)
    }

    pub(crate) fn durable(&self) -> watch::Receiver<Durable> {
        self.durable.subscribe()
    }

    /// Returns the total size of the segments.
    pub(crate) fn bytes(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed)
    }

    /// Returns the counter of truncations since the log was opened.
    pub(crate) fn truncations(&self) -> Arc<AtomicU64> {
        Arc::clone(&self.truncations)
    }

    fn memory(&self) -> MutexGuard<'_, Memory> {
        self.memory.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Queues entries for writing, and makes them readable at once. Skips purged indexes.
    pub(super) fn enqueue(
        &self,
        mut entries: Vec<Entry>,
        mut flushed: FlushCallback,
    ) -> Result<(), LogError> {
        let mut memory = self.memory();
        let purged = memory.index.purged().map(|id| id.index);
        entries.retain(|entry| Some(entry.log_id.index) > purged);
        for entry in &entries {
            memory.index.push(entry.clone()).map_err(|next| {
                let index = entry.log_id.index;
                LogError::Stopped(format!("entry {index} was appended where {next} is next"))
            })?;
        }
        if plant::on(Bug::AcknowledgeBeforeSync) {
            self.set_durable(memory.index.last());
            std::mem::replace(&mut flushed, Box::new(drop))(Ok(()));
        }
        memory.queue.push((entries, flushed));
        drop(memory);
        let log = self.clone();
        drop(self.world.spawn(async move { log.lock_flushed().await }));
        Ok(())
    }

    /// Locks the files, and first writes all queued appends.
    async fn lock_flushed(&self) -> OwnedMutexGuard<LogFiles> {
        let files = Arc::clone(&self.files).lock_owned().await;
        let (queue, committed) = {
            let mut memory = self.memory();
            (std::mem::take(&mut memory.queue), memory.committed)
        };
        if queue.is_empty() {
            return files;
        }
        let (groups, callbacks): (Vec<_>, Vec<_>) = queue.into_iter().unzip();
        let entries: Vec<Entry> = groups.into_iter().flatten().collect();
        let after_append = if self.is_leader() { self.after_append.clone() } else { None };
        let append = move |files: &mut LogFiles| {
            let result = files.append(&entries, committed);
            if let Some(callback) = after_append {
                callback(files.is_end_deleted());
            }
            result
        };
        let (files, result) = self.with_files(files, append).await;
        let failure = match result {
            Ok(locations) => {
                let mut memory = self.memory();
                memory.index.mark_written(locations);
                self.set_durable(memory.index.last_written());
                None
            }
            Err(error) => {
                self.durable.send_modify(|synced| synced.failure = Some(error.chain()));
                Some(error.chain())
            }
        };
        for flushed in callbacks {
            flushed(failure.as_ref().map_or(Ok(()), |cause| Err(io::Error::other(cause.clone()))));
        }
        files
    }

    fn set_durable(&self, last: Option<LogId>) {
        self.durable.send_modify(|synced| synced.entry = last.map(|id| id.index));
    }

    fn is_leader(&self) -> bool {
        let vote = self.memory().vote;
        vote.is_some_and(|vote| vote.committed && vote.leader_id.node_id == self.node.0)
    }

    /// Runs `work` on a thread that may block.
    async fn with_files<T: Send + 'static>(
        &self,
        mut files: OwnedMutexGuard<LogFiles>,
        work: impl FnOnce(&mut LogFiles) -> T + Send + 'static,
    ) -> (OwnedMutexGuard<LogFiles>, T) {
        let work = move || {
            let output = work(&mut files);
            (files, output)
        };
        let (files, output) = self.world.blocking(work).await;
        self.bytes.store(files.bytes(), Ordering::Relaxed);
        (files, output)
    }

    async fn save_vote_durably(&self, vote: Vote) -> Result<(), LogError> {
        let files = self.lock_flushed().await;
        let work = move |files: &mut LogFiles| {
            let state = super::hard_state::HardState { vote: Some(vote.into()), ..files.state };
            files.save(state)
        };
        let (_files, result) = self.with_files(files, work).await;
        result?;
        self.memory().vote = Some(vote);
        Ok(())
    }

    async fn truncate_durably(&self, since: u64) -> Result<(), LogError> {
        let files = self.lock_flushed().await;
        let (_files, result) = self.with_files(files, move |files| files.truncate(since)).await;
        result?;
        let mut memory = self.memory();
        memory.index.truncate(since);
        self.set_durable(memory.index.last_written());
        self.truncations.fetch_add(1, Ordering::Relaxed);
        Ok(())
    }

    /// Purges the in-memory index if all entries up to `upto` are written. Returns whether it did.
    fn purge_index(&self, upto: LogId) -> bool {
        let mut memory = self.memory();
        let is_written = memory.index.has(upto) && memory.index.last_written() >= Some(upto);
        if is_written {
            memory.index.purge(upto);
        }
        is_written
    }

    /// **Waits until the metadata store has flushed the entries.** openraft purges the log while it
    /// is still installing a snapshot. After a power loss in between, the node would have neither
    /// and could never start again.
    pub(super) async fn purge_durably(&self, upto: LogId) -> Result<(), LogError> {
        let synced = Durable::wait_for(&self.tables, Some(upto.index)).await;
        synced
            .map_err(|why| LogError::Stopped(format!("cannot write the metadata store: {why}")))?;
        let files = self.lock_flushed().await;
        if files.state.purged.map(LogId::from) >= Some(upto) {
            return Ok(());
        }
        let work = move |files: &mut LogFiles| {
            let state = super::hard_state::HardState { purged: Some(upto.into()), ..files.state };
            files.save(state)?;
            files.remove_purged(upto.index)
        };
        let (files, result) = self.with_files(files, work).await;
        let removed = result?;
        {
            let mut memory = self.memory();
            memory.index.purge(upto);
            self.set_durable(memory.index.last_written());
        }
        drop(files);
        // Closing a removed file frees its blocks, which appends must not wait for.
        if !removed.is_empty() {
            self.world.blocking(move || drop(removed)).await;
        }
        Ok(())
    }

    /// Reads the existing entries of `start..end`, and stops once they reach `budget` bytes.
    async fn read(&self, start: u64, end: u64, budget: usize) -> Result<Vec<Entry>, LogError> {
        let mut sources = self.memory().index.find(start, end);
        let mut bytes = 0;
        let fitting = sources
            .iter()
            .take_while(|entry| {
                let fits = bytes < budget;
                bytes += match entry {
                    EntrySource::Memory(entry) => crate::types::entry_bytes(entry),
                    EntrySource::Drive(location) => location.length,
                };
                fits
            })
            .count();
        sources.truncate(fitting);
        let in_memory = |source: &EntrySource| matches!(source, EntrySource::Memory(_));
        if sources.iter().all(in_memory) {
            return sources.into_iter().map(load).collect();
        }
        self.world.blocking(move || sources.into_iter().map(load).collect()).await
    }

    /// Reads one batch of entries from `index` on.
    pub(crate) async fn since(&self, index: u64) -> Result<Vec<Entry>, LogError> {
        self.read(index, u64::MAX, READ_BATCH_BYTES).await
    }

    #[cfg(test)]
    pub(super) fn cached(&self) -> usize {
        self.memory().index.cached()
    }
}

fn load(source: EntrySource) -> Result<Entry, LogError> {
    match source {
        EntrySource::Memory(entry) => Ok(entry),
        EntrySource::Drive(location) => decode_entry(files::read(&location)?).map_err(|_| {
            let (path, offset) = (location.path.to_path_buf(), location.offset);
            LogError::Damaged { path, offset, why: "its entry cannot be decoded" }
        }),
    }
}

/// See [`LogStore::open`]. `plant::on` is true only when a simulator test injects that bug.
fn uncommit_own_vote(vote: Vote, node: NodeId) -> Vote {
    let own = vote.leader_id.node_id == node.0 && !plant::on(Bug::ResumeAsLeader);
    Vote { committed: vote.committed && !own, ..vote }
}

fn read_error(error: &LogError) -> StorageError {
    StorageIOError::read_logs(AnyError::new(error)).into()
}

fn write_error(error: &LogError) -> StorageError {
    StorageIOError::write_logs(AnyError::new(error)).into()
}

impl RaftLogReader<Types> for LogStore {
    async fn try_get_log_entries<R: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: R,
    ) -> Result<Vec<Entry>, StorageError> {
        let start = match range.start_bound() {
            Bound::Included(start) => *start,
            Bound::Excluded(before) => before.saturating_add(1),
            Bound::Unbounded => 0,
        };
        let end = match range.end_bound() {
            Bound::Included(last) => last.saturating_add(1),
            Bound::Excluded(end) => *end,
            Bound::Unbounded => u64::MAX,
        };
        self.read(start, end, usize::MAX).await.map_err(|error| read_error(&error))
    }

    async fn limited_get_log_entries(
        &mut self,
        start: u64,
        end: u64,
    ) -> Result<Vec<Entry>, StorageError> {
        self.read(start, end, READ_BATCH_BYTES).await.map_err(|error| read_error(&error))
    }
}

impl RaftLogStorage<Types> for LogStore {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> Result<LogState<Types>, StorageError> {
        let memory = self.memory();
        let last_purged_log_id = memory.index.purged();
        Ok(LogState { last_purged_log_id, last_log_id: memory.index.last() })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> Result<(), StorageError> {
        let saved = self.save_vote_durably(*vote).await;
        saved.map_err(|error| StorageIOError::write_vote(AnyError::new(&error)).into())
    }

    async fn read_vote(&mut self) -> Result<Option<Vote>, StorageError> {
        Ok(self.memory().vote)
    }

    /// Only a hint, so it is written with the next entries.
    async fn save_committed(&mut self, committed: Option<LogId>) -> Result<(), StorageError> {
        self.memory().committed = committed;
        Ok(())
    }

    async fn read_committed(&mut self) -> Result<Option<LogId>, StorageError> {
        Ok(self.memory().committed)
    }

    async fn append<I>(
        &mut self,
        entries: I,
        flushed: LogFlushed<Types>,
    ) -> Result<(), StorageError>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let entries: Vec<Entry> = entries.into_iter().collect();
        let is_leader = self.is_leader();
        let mut flushed: FlushCallback = Box::new(move |result| flushed.log_io_completed(result));
        if is_leader {
            // An earlier append was reported as synced, so its failure must surface here.
            if let Some(why) = &self.durable.borrow().failure {
                return Err(write_error(&LogError::Stopped(why.clone())));
            }
            std::mem::replace(&mut flushed, Box::new(drop))(Ok(()));
        }
        self.enqueue(entries, flushed).map_err(|error| write_error(&error))
    }

    async fn truncate(&mut self, since: LogId) -> Result<(), StorageError> {
        self.truncate_durably(since.get_log_id().index).await.map_err(|error| write_error(&error))
    }

    /// Deletes the files in the background: a leader that waited for its drive would miss
    /// heartbeats.
    async fn purge(&mut self, upto: LogId) -> Result<(), StorageError> {
        if !self.purge_index(upto) {
            return self.purge_durably(upto).await.map_err(|error| write_error(&error));
        }
        let log = self.clone();
        drop(self.world.spawn(async move {
            if let Err(error) = log.purge_durably(upto).await {
                log.durable.send_modify(|synced| synced.failure = Some(error.chain()));
            }
        }));
        Ok(())
    }
}
