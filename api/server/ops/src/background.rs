//! Starts a node's background tasks, and runs its maintenance loop.
//!
//! In each round the leader proposes bounded commands that expire rows and collect unreferenced
//! chunks. Every node then maintains its own drives: it moves the shards of collected chunks to the
//! drive trash, empties that trash, records [lost](crate::lost) chunks, and searches for orphans:
//! shards that no chunk record references and whose [lease](crate::lease) is closed.
//!
//! A shard is purged from the trash only after a linearizable read confirms that it is an orphan.

use std::sync::Arc;

use chunkstore::{ChunkKey, ListCursor, TrashCursor};
use node_base::{Duration, Epoch, Profile, Timestamp, limits};
use node_world::{Instant, Task};
use raft_meta::query::chunk::{self, ChunkState, GarbageChunk};
use raft_meta::query::clock;
use raft_meta::query::conversion;
use raft_meta::query::maintenance::is_membership_due;
use raft_meta::table::cluster::{Layouts, Nodes, RepairRates};
use raft_meta::{Reader, TypedCommand, command, table};

use crate::call::Ops;
use crate::conversion::{ConversionWorker, purge};
use crate::deletion::{self, DriveEraser, PurgeWorker};
use crate::error::OpError;
use crate::jobs::{self, JobRunner};
use crate::lease::RetiredLease;
use crate::loops::LoopMonitor;
use crate::mail::MailWorker;
use crate::settings::BackgroundSettings;
use crate::{lost, reencode, verify};

/// A round does this many times `rows_per_command` of one kind of work. The rest waits.
const COMMANDS_PER_ROUND: u32 = 20;
/// Chunks that are looked up and deleted together.
const BATCH_CHUNKS: usize = 1_000;
/// The longest that shards stay in the trash of nearly full drives.
const SHORT_TRASH_SECONDS: u64 = 3_600;
/// A replaced shard stays this long, so that every node has put its own into the trash. Otherwise a
/// peer would rebuild it.
const REPLACED_TRASH_MS: i64 = 5_000;
/// The interval between checks of incomplete chunks that may still be committed.
const UNCOMMITTED_SECONDS: u64 = 10;

const fn key(departing: &GarbageChunk) -> ChunkKey {
    let GarbageChunk { tenant, hash, generation, .. } = *departing;
    ChunkKey { tenant, hash, generation }
}

/// The background tasks of a node.
pub struct Background {
    tasks: Vec<Task<()>>,
    _jobs: JobRunner,
}

impl Background {
    pub fn start(ops: &Ops, settings: BackgroundSettings) -> Self {
        Self::start_with(ops, settings, Vec::new())
    }

    /// `workers` run the jobs that other packages implement.
    pub fn start_with(
        ops: &Ops,
        settings: BackgroundSettings,
        mut workers: Vec<Arc<dyn jobs::Worker>>,
    ) -> Self {
        workers.push(Arc::new(MailWorker(ops.clone())));
        workers.push(Arc::new(ConversionWorker));
        workers.push(Arc::new(PurgeWorker(ops.world.clone())));
        let jobs = JobRunner::start(ops, &settings, workers);
        let loops = MaintenanceLoop::new(ops.clone(), settings);
        let every = Duration::from_millis(loops.settings.round_ms);
        let verifying = verify::run(ops.clone(), every);
        let reencoding = reencode::run(ops.clone(), every, loops.settings.free_percent);
        let search_every = Duration::from_secs(loops.settings.orphan_seconds);
        let checking = lost::check::Checker::new(ops.clone(), search_every).run(every);
        let (verifying, reencoding) = (ops.world.spawn(verifying), ops.world.spawn(reencoding));
        let mut tasks =
            vec![ops.world.spawn(loops.run()), verifying, reencoding, ops.world.spawn(checking)];
        tasks.push(ops.world.spawn(crate::limits::run(ops.clone())));
        tasks.push(ops.world.spawn(crate::mail::run(ops.clone())));
        tasks.push(ops.world.spawn(crate::notices::run(ops.clone(), every)));
        tasks.push(ops.world.spawn(crate::audit::run(ops.clone())));
        tasks.push(ops.world.spawn(crate::keys::run(ops.clone(), every)));
        tasks.push(ops.world.spawn(crate::keys::credentials::run(ops.clone(), every)));
        tasks.push(ops.world.spawn(crate::antivirus::run(ops.clone())));
        tasks.push(ops.world.spawn(crate::time_left::run(ops.clone())));
        Self { tasks, _jobs: jobs }
    }

    /// Aborts the tasks. Their work resumes at the next start.
    pub fn stop(mut self) {
        self.tasks.iter_mut().for_each(Task::abort);
    }
}

struct MaintenanceLoop {
    ops: Ops,
    settings: BackgroundSettings,
    expired_at: Option<Instant>,
    leased_at: Instant,
    searched_at: Instant,
    uncommitted_checked_at: Instant,
    retired: Vec<RetiredLease>,
    /// The profile of new chunks. Leases below this id were opened under an earlier one.
    profile: (Profile, u64),
    search: Option<ListCursor>,
    trash: TrashCursor,
    deleted_up_to: u64,
    settled: Epoch,
    eraser: DriveEraser,
    /// Started once encryption is on.
    purging: Option<Task<()>>,
}

impl Drop for MaintenanceLoop {
    fn drop(&mut self) {
        self.purging.iter_mut().for_each(Task::abort);
    }
}

impl MaintenanceLoop {
    fn new(ops: Ops, settings: BackgroundSettings) -> Self {
        let now = ops.world.now();
        Self {
            profile: (ops.store.profile(), 0),
            ops,
            settings,
            expired_at: None,
            leased_at: now,
            searched_at: now,
            uncommitted_checked_at: now,
            retired: Vec::new(),
            search: None,
            trash: TrashCursor::default(),
            deleted_up_to: 0,
            settled: Epoch::default(),
            eraser: DriveEraser::default(),
            purging: None,
        }
    }

    async fn run(mut self) {
        let monitor = LoopMonitor::new(&self.ops, "maintenance");
        loop {
            self.ops.world.sleep(Duration::from_millis(self.settings.round_ms)).await;
            monitor.report(self.round().await);
        }
    }

    async fn round(&mut self) -> Result<(), OpError> {
        self.renew_lease().await?;
        let node = self.ops.node;
        let read = move |tables: &dyn Reader| {
            let passes = deletion::due_passes(tables, node)?;
            Ok((table::get::<RepairRates>(tables, &())?, conversion::current(tables)?, passes))
        };
        let (rate, conversion, passes) = self.ops.read_local(read).await?;
        self.eraser.start(&self.ops, passes);
        if let Some(conversion) = conversion {
            let (ops, every) = (&self.ops, Duration::from_millis(self.settings.round_ms));
            self.purging.get_or_insert_with(|| ops.world.spawn(purge::run(ops.clone(), every)));
            self.close_leases_before(conversion.started).await?;
        }
        self.ops.store.set_repair_rate(rate.map(|rate| rate.bytes_per_second));
        if self.ops.raft.status().is_leader {
            self.maintain_metadata().await?;
        }
        // Every step runs even if an earlier one fails, so a bad drive does not block the rest.
        let deleted = self.close_leases_of_old_profile().await.and(self.delete_pending().await);
        let settled = self.report_rebalanced().await;
        let emptied = self.empty_trash().await.and(self.free_replaced().await);
        if emptied.is_err() {
            self.trash = TrashCursor::default();
        }
        let checked = self.classify_lost().await.and(self.recheck_uncommitted().await);
        let searched = self.search_orphans().await;
        deleted.and(settled).and(emptied).and(checked).and(searched)
    }

    fn is_due(&self, since: Instant, seconds: u64) -> bool {
        self.ops.world.now().since(since) >= Duration::from_secs(seconds)
    }

    async fn maintain_metadata(&mut self) -> Result<(), OpError> {
        let limit = self.step_rows();
        let now = self.ops.world.wall();
        if self.expired_at.is_none_or(|at| self.is_due(at, self.settings.expire_seconds))
            || self.ops.read_local(move |tables| is_membership_due(tables, now)).await?
        {
            self.propose_until_done(command::maintenance::Expire { limit }).await?;
            self.expired_at = Some(self.ops.world.now());
            self.ops.links().sweep_links(self.settings.rows_per_command).await?;
        }
        let (pending, is_correcting) = self
            .ops
            .read_local(|tables| {
                let now = raft_meta::query::log_time(tables)?;
                Ok((
                    raft_meta::query::maintenance::work_pending(tables, now)?,
                    clock::is_correcting(tables)?,
                ))
            })
            .await?;
        if is_correcting {
            self.propose_until_done(command::clock::CorrectRows { limit }).await?;
        }
        if pending.release {
            self.propose_until_done(command::maintenance::Release { limit }).await?;
        }
        if pending.unreferenced.is_some() {
            let before = self.ops.raft.applied();
            self.propose_until_done(command::maintenance::CollectChunks { before, limit }).await?;
        }
        Ok(())
    }

    fn step_rows(&self) -> u32 {
        self.settings.rows_per_command.clamp(1, jobs::STEP_ROWS_MAX)
    }

    /// Proposes a command until it finds nothing more to do, or has done enough for this round.
    async fn propose_until_done(
        &self,
        command: impl TypedCommand<Output = u32> + Clone,
    ) -> Result<(), OpError> {
        let steps = self.settings.rows_per_command.div_ceil(self.step_rows());
        for _ in 0..COMMANDS_PER_ROUND.saturating_mul(steps) {
            let worked: u32 = self.ops.jobs().propose_step(command.clone()).await?;
            if worked < self.step_rows() {
                break;
            }
        }
        Ok(())
    }

    /// Moves the shards of chunks that are pending deletion to the trash, and commits the log index
    /// that this node has reached. A row is dropped once every node is past it. Re-encoding keeps
    /// adding rows, so the rest of the round does not wait for an empty queue.
    async fn delete_pending(&mut self) -> Result<(), OpError> {
        let node = self.ops.node;
        // More than one command can queue for deletion.
        let mut limit = BATCH_CHUNKS + self.settings.rows_per_command as usize;
        let mut commands = 0;
        while commands < COMMANDS_PER_ROUND {
            let deleted = self.deleted_up_to;
            let read = move |tables: &dyn Reader| {
                let row = table::get::<Nodes>(tables, &(node.0,))?;
                let after = row.map_or(0, |row| row.deleted_up_to).max(deleted);
                chunk::pending_deletions(tables, after, u64::MAX, limit)
            };
            let pending = self.ops.read_local(read).await?;
            let (Some(first), Some(last)) = (pending.first(), pending.last()) else {
                return Ok(());
            };
            // Progress counts in entire log entries, and a full page may end in the middle of one.
            let up_to = if pending.len() < limit { last.index } else { last.index - 1 };
            if up_to < first.index {
                limit *= 2;
                continue;
            }
            let keys = pending.iter().filter(|chunk| chunk.index <= up_to).map(key).collect();
            // All expiry uses log time, the timestamp of the last applied command.
            let at = pending.iter().filter_map(|chunk| chunk.at).max().unwrap_or_default();
            self.ops.store.delete(keys, at).await?;
            let forget = command::maintenance::AckDeletions { up_to };
            self.ops.propose_as_node(forget).await?;
            // The local replica may not have applied the command yet.
            self.deleted_up_to = up_to;
            if pending.len() < limit {
                break;
            }
            commands += 1;
        }
        Ok(())
    }

    /// Reports the layout under which the last repair scan found no misplaced shard. Older layouts
    /// are retired once every node has done so.
    async fn report_rebalanced(&mut self) -> Result<(), OpError> {
        let layouts = self.ops.read_local(|tables| table::all::<Layouts>(tables, &())).await?;
        crate::time_left::note_layout(&self.ops, layouts.last().map_or(0, |((epoch,), _)| *epoch));
        let waits =
            layouts.len() > 1 && layouts.last().is_some_and(|((at,), _)| *at > self.settled.0);
        let settled = if waits { self.ops.store.stats().settled } else { None };
        if let Some(epoch) = settled.filter(|epoch| *epoch > self.settled) {
            let settle = command::cluster::Settle { epoch };
            self.ops.propose_as_node(settle).await?;
            self.settled = epoch;
        }
        Ok(())
    }

    /// Purges expired shards from the drive trash, but restores any that the metadata still needs.
    async fn empty_trash(&self) -> Result<(), OpError> {
        let read = |tables: &dyn Reader| {
            Ok((raft_meta::query::log_time(tables)?, clock::last_reset(tables)?))
        };
        let (now, reset) = self.ops.read_local(read).await?;
        let seconds_max = if self.has_less_free_than(self.settings.free_percent) {
            SHORT_TRASH_SECONDS
        } else {
            u64::MAX
        };
        let retention =
            i64::try_from(self.settings.trash_seconds.min(seconds_max)).unwrap_or(i64::MAX);
        let cutoff = now.millis().saturating_sub(retention.saturating_mul(1_000));
        let cutoff = Timestamp::from_millis(cutoff);
        let mut trashed = self.ops.store.trashed_by(cutoff, BATCH_CHUNKS).await;
        // A date in the future is from before the clock was reset, and counts as of the reset.
        if trashed.is_empty() && reset.is_some_and(|reset| reset.to <= cutoff) {
            let future = now.after(limits::CLOCK_SKEW_MAX)..=Timestamp::MAX;
            trashed = self.ops.store.trashed_within(future, BATCH_CHUNKS).await;
        }
        let (orphaned, known): (Vec<_>, Vec<_>) = lost::chunk_states(&self.ops, trashed)
            .await?
            .into_iter()
            .partition(|(_, it)| *it == ChunkState::Orphaned);
        let (orphaned, known) = (keys(orphaned), keys(known));
        if !known.is_empty() {
            tracing::error!(
                chunks = known.len(),
                "restored referenced chunks from the drive trash"
            );
            self.ops.store.restore(known).await?;
        }
        if !orphaned.is_empty() {
            self.ops.store.purge(orphaned).await?;
        }
        Ok(())
    }

    /// Whether that is true of any drive of this node.
    fn has_less_free_than(&self, percent: u64) -> bool {
        let drives = self.ops.store.drive_reports();
        drives.iter().any(|it| it.free_bytes < (it.total_bytes / 100).saturating_mul(percent))
    }

    /// While space is short, purges the shards of chunks that have an intact newer copy.
    async fn free_replaced(&mut self) -> Result<(), OpError> {
        let ops = &self.ops;
        // This begins before re-encoding has to pause.
        let is_short = self.has_less_free_than(self.settings.free_percent.saturating_mul(2));
        if !is_short {
            return Ok(());
        }
        let cutoff = Timestamp::from_millis(ops.world.wall().millis() - REPLACED_TRASH_MS);
        let trashed = ops.store.next_trashed(&mut self.trash, cutoff, BATCH_CHUNKS).await;
        if trashed.is_empty() {
            return Ok(());
        }
        let select = move |tables: &dyn Reader| {
            let mut replaced = Vec::new();
            for key @ ChunkKey { tenant, hash, generation } in trashed {
                if chunk::intact(tables, tenant, hash)?.is_some()
                    && chunk::state(tables, tenant, hash, generation)? == ChunkState::Orphaned
                {
                    replaced.push(key);
                }
            }
            Ok(replaced)
        };
        let replaced = ops.read_linearizable(select).await?;
        if !replaced.is_empty() {
            ops.store.purge(replaced).await?;
            ops.store.request_compaction();
        }
        Ok(())
    }

    /// Classifies the chunks that have too few shards. Only a referenced chunk is a loss. The
    /// remains of an interrupted write go to the trash once its lease is closed.
    async fn classify_lost(&mut self) -> Result<(), OpError> {
        let new = self.ops.store.lost(BATCH_CHUNKS);
        let states = lost::chunk_states(&self.ops, new.clone()).await?;
        self.delete_orphaned(&states).await?;
        lost::record_losses(&self.ops, &states).await?;
        self.ops.store.mark_reviewed(&new);
        self.ops.store.note_uncommitted(&lost::keys_in_state(&states, ChunkState::Uncommitted));
        Ok(())
    }

    /// Checks again the incomplete chunks whose lease was still open.
    async fn recheck_uncommitted(&mut self) -> Result<(), OpError> {
        if !self.is_due(self.uncommitted_checked_at, UNCOMMITTED_SECONDS) {
            return Ok(());
        }
        self.uncommitted_checked_at = self.ops.world.now();
        for batch in self.ops.store.uncommitted().chunks(BATCH_CHUNKS) {
            let states = lost::chunk_states(&self.ops, batch.to_vec()).await?;
            self.ops.store.note_committed(&lost::keys_in_state(&states, ChunkState::Committed));
            self.delete_orphaned(&states).await?;
        }
        Ok(())
    }

    async fn delete_orphaned(&self, states: &[(ChunkKey, ChunkState)]) -> Result<(), OpError> {
        let orphaned = lost::keys_in_state(states, ChunkState::Orphaned);
        if orphaned.is_empty() {
            return Ok(());
        }
        tracing::info!(chunks = orphaned.len(), "moving orphaned shards to the drive trash");
        let now = self.ops.read_local(raft_meta::query::log_time).await?;
        self.ops.store.delete_orphaned(orphaned, now).await?;
        Ok(())
    }

    /// Checks one page of the stored shards, continuing from the previous round.
    async fn search_orphans(&mut self) -> Result<(), OpError> {
        let suspects = lost::chunk_states(&self.ops, self.ops.store.take_partly_trashed()).await?;
        self.delete_orphaned(&suspects).await?;
        if self.search.is_none() && !self.is_due(self.searched_at, self.settings.orphan_seconds) {
            return Ok(());
        }
        let page = self.ops.store.list(self.search, BATCH_CHUNKS).await?;
        let keys = page.items.iter().filter(|item| !item.is_trashed).map(|item| item.key);
        let states = lost::chunk_states(&self.ops, keys.collect()).await?;
        // Advance first, so that a failing drive cannot stall the search. The next search retries.
        self.search = page.next;
        if self.search.is_none() {
            self.searched_at = self.ops.world.now();
        }
        self.delete_orphaned(&states).await
    }

    /// Opens a new lease when that is due, and closes one earlier lease that is idle.
    async fn renew_lease(&mut self) -> Result<(), OpError> {
        if !self.is_due(self.leased_at, self.settings.lease_seconds) {
            return Ok(());
        }
        let close = self.retired.iter().find(|lease| lease.is_idle()).map(RetiredLease::writer);
        self.rotate_lease(close).await
    }

    /// Closes the leases whose chunks are about to be re-encoded. Each replaced copy of an open
    /// lease needs a row, and those rows would be inserted in random order.
    async fn close_leases_of_old_profile(&mut self) -> Result<(), OpError> {
        let (profile, writer) = (self.ops.store.profile(), self.ops.lease.writer());
        if profile != self.profile.0 {
            self.profile = (profile, writer + 1);
        }
        let before = self.profile.1;
        let is_due = writer < before || self.retired.iter().any(|it| it.writer() < before);
        if is_due {
            self.close_leases_before(before).await?;
        }
        Ok(())
    }

    /// Stops writing under leases from before a log index, and closes those that are idle. The
    /// metadata also lists leases whose opening this node never saw confirmed.
    async fn close_leases_before(&mut self, index: u64) -> Result<(), OpError> {
        if self.ops.lease.writer() < index {
            self.rotate_lease(None).await?;
        }
        let old = self.ops.read_local(move |tables| conversion::old_writers(tables, index)).await?;
        for (node, writer) in old.leases {
            let is_used = self.retired.iter().any(|it| it.writer() == writer && !it.is_idle());
            if node == self.ops.node && !is_used {
                self.ops.propose_as_node(command::conversion::CloseLease { lease: writer }).await?;
                self.retired.retain(|lease| lease.writer() != writer);
            }
        }
        Ok(())
    }

    async fn rotate_lease(&mut self, close: Option<u64>) -> Result<(), OpError> {
        let renew = command::maintenance::RotateLease { node: self.ops.node, close };
        let writer: u64 = self.ops.propose_as_node(renew).await?;
        self.retired.retain(|lease| Some(lease.writer()) != close);
        self.retired.push(self.ops.lease.replace(writer));
        self.leased_at = self.ops.world.now();
        Ok(())
    }
}

fn keys(states: Vec<(ChunkKey, ChunkState)>) -> Vec<ChunkKey> {
    states.into_iter().map(|(key, _)| key).collect()
}

const _: () = assert!(limits::UPLOAD_IDLE_MAX.as_secs() > 3_600, "sessions outlive a lease");
