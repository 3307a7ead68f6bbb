//! What a node does by itself: upkeep of the tables, and of the drives by what the tables say.
//!
//! One loop on every node. The node that leads proposes upkeep, each command bounded. What concerns
//! a node's own drives every node does for itself: it deletes what the agreement has reaped, and
//! says how far it came; it empties its trash; it tells what is lost, see [`lost`](crate::lost);
//! and it looks now and then for bytes that no record names and none ever will.

use std::sync::Arc;

use chunkstore::{ChunkKey, ListCursor, TrashCursor};
use node_base::{Duration, Epoch, Timestamp, limits};
use node_world::{Instant, Task};
use raft_meta::query::chunk::{self, Departing, Standing};
use raft_meta::query::clock;
use raft_meta::query::upkeep::is_membership_due;
use raft_meta::query::{conversion, level};
use raft_meta::table::cluster::{Maps, Nodes, RepairRates};
use raft_meta::{Reader, TypedCommand, command, table};

use crate::call::Ops;
use crate::conversion::{ConversionWorker, purge};
use crate::deletion::{self, DriveEraser, PurgeWorker};
use crate::error::OpError;
use crate::jobs::{self, JobRunner};
use crate::lease::Retired;
use crate::loops::LoopMonitor;
use crate::mail::MailWorker;
use crate::settings::BackgroundSettings;
use crate::{lost, recode, verify};

/// A round does this many times `rows_per_command` of one kind of work. The rest waits.
const COMMANDS_PER_ROUND: u32 = 20;
/// Chunks that are looked up and deleted together.
const TOGETHER: usize = 1_000;
/// So long deleted bytes stay in the trash of drives that are nearly full, if not less.
const SHORT_TRASH_SECONDS: u64 = 3_600;
/// A replaced shard stays this long, so that every node has put its own into the trash. Otherwise a
/// peer would rebuild it.
const REPLACED_TRASH_MS: i64 = 5_000;
/// From this feature level on, every node's reads follow a chunk to the copy that replaced it.
const EARLY_PURGE_LEVEL: u32 = 5;
/// So often the tables are asked about chunks whose write has not come to its end.
const UNCOMMITTED_SECONDS: u64 = 10;

const fn key(departing: &Departing) -> ChunkKey {
    let Departing { tenant, hash, generation, .. } = *departing;
    ChunkKey { tenant, hash, generation }
}

/// The running upkeep of a node.
pub struct Background {
    tasks: Vec<Task<()>>,
    _jobs: JobRunner,
}

impl Background {
    /// Starts it.
    pub fn start(ops: &Ops, settings: BackgroundSettings) -> Self {
        Self::start_with(ops, settings, Vec::new())
    }

    /// Starts it, with the workers of jobs that other packages implement.
    pub fn start_with(
        ops: &Ops,
        settings: BackgroundSettings,
        mut workers: Vec<Arc<dyn jobs::Worker>>,
    ) -> Self {
        workers.push(Arc::new(MailWorker(ops.clone())));
        workers.push(Arc::new(ConversionWorker));
        workers.push(Arc::new(PurgeWorker(ops.world.clone())));
        let jobs = JobRunner::start(ops, &settings, workers);
        let loops = Upkeeper::new(ops.clone(), settings);
        let every = Duration::from_millis(loops.settings.round_ms);
        let verifying = verify::run(ops.clone(), every);
        let recoding = recode::run(ops.clone(), every, loops.settings.free_percent);
        let search_every = Duration::from_secs(loops.settings.orphan_seconds);
        let looking = lost::check::Checker::new(ops.clone(), search_every).run(every);
        let (verifying, recoding) = (ops.world.spawn(verifying), ops.world.spawn(recoding));
        let mut tasks =
            vec![ops.world.spawn(loops.run()), verifying, recoding, ops.world.spawn(looking)];
        tasks.push(ops.world.spawn(crate::limits::run(ops.clone())));
        tasks.push(ops.world.spawn(crate::mail::run(ops.clone())));
        tasks.push(ops.world.spawn(crate::notices::run(ops.clone(), every)));
        tasks.push(ops.world.spawn(crate::audit::run(ops.clone())));
        tasks.push(ops.world.spawn(crate::keys::run(ops.clone(), every)));
        Self { tasks, _jobs: jobs }
    }

    /// Ends it; what it was doing is taken up at the next start.
    pub fn stop(mut self) {
        self.tasks.iter_mut().for_each(Task::abort);
    }
}

struct Upkeeper {
    ops: Ops,
    settings: BackgroundSettings,
    expired_at: Option<Instant>,
    leased_at: Instant,
    searched_at: Instant,
    judged_at: Instant,
    retired: Vec<Retired>,
    search: Option<ListCursor>,
    trash: TrashCursor,
    deleted_up_to: u64,
    settled: Epoch,
    eraser: DriveEraser,
    /// Started once encryption is on.
    purging: Option<Task<()>>,
}

impl Drop for Upkeeper {
    fn drop(&mut self) {
        self.purging.iter_mut().for_each(Task::abort);
    }
}

impl Upkeeper {
    fn new(ops: Ops, settings: BackgroundSettings) -> Self {
        let now = ops.world.now();
        Self {
            ops,
            settings,
            expired_at: None,
            leased_at: now,
            searched_at: now,
            judged_at: now,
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
        if self.ops.raft.status().leads {
            self.keep_tables().await?;
        }
        // A drive that fails holds up what is to be deleted from it, and nothing else.
        let deleted = self.delete_reaped().await;
        let settled = self.settle().await;
        let emptied = self.empty_trash().await.and(self.free_replaced().await);
        if emptied.is_err() {
            self.trash = TrashCursor::default();
        }
        let judged = self.judge_lost().await.and(self.judge_uncommitted().await);
        let searched = self.search_orphans().await;
        deleted.and(settled).and(emptied).and(judged).and(searched)
    }

    fn due(&self, since: Instant, seconds: u64) -> bool {
        self.ops.world.now().since(since) >= Duration::from_secs(seconds)
    }

    async fn keep_tables(&mut self) -> Result<(), OpError> {
        let limit = self.step_rows();
        let now = self.ops.world.wall();
        if self.expired_at.is_none_or(|at| self.due(at, self.settings.expire_seconds))
            || self.ops.read_local(move |tables| is_membership_due(tables, now)).await?
        {
            self.repeat(command::upkeep::Expire { limit }).await?;
            self.expired_at = Some(self.ops.world.now());
            self.ops.links().sweep_links(self.settings.rows_per_command).await?;
        }
        let (pending, is_correcting) = self
            .ops
            .read_local(|tables| {
                let now = raft_meta::query::log_time(tables)?;
                Ok((
                    raft_meta::query::upkeep::work_pending(tables, now)?,
                    clock::is_correcting(tables)?,
                ))
            })
            .await?;
        if is_correcting {
            self.repeat(command::clock::CorrectRows { limit }).await?;
        }
        if pending.release {
            self.repeat(command::upkeep::Release { limit }).await?;
        }
        if pending.condemned.is_some() {
            let before = self.ops.raft.applied();
            self.repeat(command::upkeep::Reap { before, limit }).await?;
        }
        Ok(())
    }

    fn step_rows(&self) -> u32 {
        self.settings.rows_per_command.clamp(1, jobs::STEP_ROWS_MAX)
    }

    /// Proposes a command until it finds nothing more to do, or has done enough for this round.
    async fn repeat(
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

    /// Deletes the shards of reaped chunks from this node's drives, and says so. Once all nodes
    /// have, the reaping is forgotten. The tables remember how far this node came.
    async fn delete_reaped(&mut self) -> Result<(), OpError> {
        let node = self.ops.node;
        // Room for all that one command reaps, and for more.
        let mut limit = TOGETHER + self.settings.rows_per_command as usize;
        loop {
            let deleted = self.deleted_up_to;
            let look = move |tables: &dyn Reader| {
                let row = table::get::<Nodes>(tables, &(node.0,))?;
                let behind = row.map_or(0, |row| row.deleted_up_to).max(deleted);
                chunk::reaped(tables, behind, u64::MAX, limit)
            };
            let reaped = self.ops.read_local(look).await?;
            let (Some(first), Some(last)) = (reaped.first(), reaped.last()) else { return Ok(()) };
            // What one command reaped counts as deleted when all of it is: where the page is full,
            // there may be more of the last one behind it.
            let up_to = if reaped.len() < limit { last.index } else { last.index - 1 };
            if up_to < first.index {
                limit *= 2;
                continue;
            }
            let keys = reaped.iter().filter(|chunk| chunk.index <= up_to).map(key).collect();
            // By log time, which expiry goes by everywhere.
            let at = reaped.iter().filter_map(|chunk| chunk.at).max().unwrap_or_default();
            self.ops.store.delete(keys, at).await?;
            let forget = command::upkeep::ForgetReaped { up_to };
            self.ops.propose_as_node(forget).await?;
            // The own row may tell so a moment later.
            self.deleted_up_to = up_to;
        }
    }

    /// Says by which map the last survey found all shards at home, where older maps wait for that
    /// to be retired.
    async fn settle(&mut self) -> Result<(), OpError> {
        let maps = self.ops.read_local(|tables| table::all::<Maps>(tables, &())).await?;
        let waits = maps.len() > 1 && maps.last().is_some_and(|((at,), _)| *at > self.settled.0);
        let settled = if waits { self.ops.store.stats().settled } else { None };
        if let Some(epoch) = settled.filter(|epoch| *epoch > self.settled) {
            let settle = command::cluster::Settle { epoch };
            self.ops.propose_as_node(settle).await?;
            self.settled = epoch;
        }
        Ok(())
    }

    /// Removes for good what has been in the drives' trash long enough. The tables are asked once
    /// more: what they know after all comes out of the trash again.
    async fn empty_trash(&self) -> Result<(), OpError> {
        let read = |tables: &dyn Reader| {
            Ok((raft_meta::query::log_time(tables)?, clock::last_reset(tables)?))
        };
        let (now, reset) = self.ops.read_local(read).await?;
        let most = if self.has_less_free_than(self.settings.free_percent) {
            SHORT_TRASH_SECONDS
        } else {
            u64::MAX
        };
        let held = i64::try_from(self.settings.trash_seconds.min(most)).unwrap_or(i64::MAX);
        let by = now.millis().saturating_sub(held.saturating_mul(1_000));
        let by = Timestamp::from_millis(by);
        let mut trashed = self.ops.store.trashed_by(by, TOGETHER).await;
        // A date in the future is from before the clock was reset, and counts as of the reset.
        if trashed.is_empty() && reset.is_some_and(|reset| reset.to <= by) {
            let future = now.after(limits::CLOCKS_DIFFER_MAX)..=Timestamp::MAX;
            trashed = self.ops.store.trashed_within(future, TOGETHER).await;
        }
        let (orphaned, known): (Vec<_>, Vec<_>) = lost::standings(&self.ops, trashed)
            .await?
            .into_iter()
            .partition(|(_, it)| *it == Standing::Orphaned);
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
        if !is_short || ops.read_local(level::agreed).await? < EARLY_PURGE_LEVEL {
            return Ok(());
        }
        let by = Timestamp::from_millis(ops.world.wall().millis() - REPLACED_TRASH_MS);
        let trashed = ops.store.next_trashed(&mut self.trash, by, TOGETHER).await;
        if trashed.is_empty() {
            return Ok(());
        }
        let select = move |tables: &dyn Reader| {
            let mut replaced = Vec::new();
            for key @ ChunkKey { tenant, hash, generation } in trashed {
                if chunk::sound(tables, tenant, hash)?.is_some()
                    && chunk::standing(tables, tenant, hash, generation)? == Standing::Orphaned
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

    /// Says of chunks without enough shards which ones people miss. What a write left behind that
    /// broke off is no loss, and goes to the trash once its writer is closed.
    async fn judge_lost(&mut self) -> Result<(), OpError> {
        let new = self.ops.store.lost(TOGETHER);
        let standings = lost::standings(&self.ops, new.clone()).await?;
        self.delete_orphaned(&standings).await?;
        lost::tell(&self.ops, &standings).await?;
        self.ops.store.judged(&new);
        self.ops.store.note_uncommitted(&lost::those(&standings, Standing::Written));
        Ok(())
    }

    /// Looks what became of those whose writer was open then.
    async fn judge_uncommitted(&mut self) -> Result<(), OpError> {
        if !self.due(self.judged_at, UNCOMMITTED_SECONDS) {
            return Ok(());
        }
        self.judged_at = self.ops.world.now();
        for some in self.ops.store.uncommitted().chunks(TOGETHER) {
            let standings = lost::standings(&self.ops, some.to_vec()).await?;
            self.ops.store.note_committed(&lost::those(&standings, Standing::Recorded));
            self.delete_orphaned(&standings).await?;
        }
        Ok(())
    }

    async fn delete_orphaned(&self, standings: &[(ChunkKey, Standing)]) -> Result<(), OpError> {
        let orphaned = lost::those(standings, Standing::Orphaned);
        if orphaned.is_empty() {
            return Ok(());
        }
        tracing::info!(chunks = orphaned.len(), "bytes that nothing names go to the trash");
        let now = self.ops.read_local(raft_meta::query::log_time).await?;
        self.ops.store.delete_orphaned(orphaned, now).await?;
        Ok(())
    }

    /// Looks at one page of what lies on the drives; a search goes on where the last round ended.
    async fn search_orphans(&mut self) -> Result<(), OpError> {
        let suspects = lost::standings(&self.ops, self.ops.store.take_partly_trashed()).await?;
        self.delete_orphaned(&suspects).await?;
        if self.search.is_none() && !self.due(self.searched_at, self.settings.orphan_seconds) {
            return Ok(());
        }
        let page = self.ops.store.list(self.search, TOGETHER).await?;
        let keys = page.items.iter().filter(|item| !item.is_trashed).map(|item| item.key);
        let standings = lost::standings(&self.ops, keys.collect()).await?;
        // What a drive does not take note of, the next search finds again; this one gets past it.
        self.search = page.next;
        if self.search.is_none() {
            self.searched_at = self.ops.world.now();
        }
        self.delete_orphaned(&standings).await
    }

    /// Opens another lease when it is time, and closes one before it that nobody writes under.
    async fn renew_lease(&mut self) -> Result<(), OpError> {
        if !self.due(self.leased_at, self.settings.lease_seconds) {
            return Ok(());
        }
        let close = self.retired.iter().find(|lease| lease.idle()).map(Retired::writer);
        self.rotate_lease(close).await
    }

    /// Stops writing under leases from before a key change, and closes those that are idle. The
    /// metadata also lists leases whose opening this node never saw confirmed.
    async fn close_leases_before(&mut self, index: u64) -> Result<(), OpError> {
        if self.ops.lease.writer() < index {
            self.rotate_lease(None).await?;
        }
        let old = self.ops.read_local(move |tables| conversion::old_writers(tables, index)).await?;
        for (node, writer) in old.leases {
            let is_used = self.retired.iter().any(|it| it.writer() == writer && !it.idle());
            if node == self.ops.node && !is_used {
                self.ops.propose_as_node(command::conversion::CloseLease { lease: writer }).await?;
                self.retired.retain(|lease| lease.writer() != writer);
            }
        }
        Ok(())
    }

    async fn rotate_lease(&mut self, close: Option<u64>) -> Result<(), OpError> {
        let renew = command::upkeep::RotateLease { node: self.ops.node, close };
        let writer: u64 = self.ops.propose_as_node(renew).await?;
        self.retired.retain(|lease| Some(lease.writer()) != close);
        self.retired.push(self.ops.lease.replace(writer));
        self.leased_at = self.ops.world.now();
        Ok(())
    }
}

fn keys(standings: Vec<(ChunkKey, Standing)>) -> Vec<ChunkKey> {
    standings.into_iter().map(|(key, _)| key).collect()
}

const _: () = assert!(limits::UPLOAD_IDLE_MAX.as_secs() > 3_600, "sessions outlive a lease");
