//! The content check, which compares chunk records with the shards on the drives, and the loop
//! that runs it.
//!
//! | Check | Run by | Covers | When |
//! |---|---|---|---|
//! | cluster-wide | the leader | all chunks | after a recovery, a missing pack file or a scrub |
//! | local | each node | those that rank it first | after a start or layout change; periodically |
//!
//! A check reads the drives' indexes, and a chunk's data only if too few shards are listed.

use std::sync::atomic::{AtomicBool, Ordering};

use chunkstore::ChunkKey;
use node_base::limits::STRIPE_MIN;
use node_base::{Duration, Sha256, TenantId};
use node_world::Instant;
use raft_meta::command::maintenance::{DropLostResults, FinishContentCheck, StartContentCheck};
use raft_meta::query::chunk;
use raft_meta::query::lost::{self, ResultKey};
use raft_meta::table::chunk::Chunk;
use raft_meta::{Reader, TableError};

use super::{ChunkHealth, Record, examine};
use crate::call::Ops;
use crate::error::OpError;
use crate::loops::LoopMonitor;

/// Records that are checked together.
const ROWS: usize = 1_000;
/// Pages of one check in one round.
const PAGES_PER_ROUND: usize = 50;
/// Lost chunks are tried again at least this often.
const RETRY_EVERY: Duration = Duration::from_secs(60);
/// The pause between two searches for derived results with lost chunks.
const RESULTS_EVERY: Duration = Duration::from_secs(5);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Scope {
    All,
    /// The chunks whose first target drive is on this node.
    Own,
    /// Those of them that are recorded as lost.
    OwnLost,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Progress {
    More,
    /// A node or drive that may hold a missing shard does not respond.
    Blocked,
    Finished,
}

/// One pass through the chunk records.
#[derive(Default)]
pub(crate) struct Pass {
    /// Identifies the request that the pass fulfils.
    pub(crate) id: Option<u64>,
    after: Option<(TenantId, Sha256)>,
    pub(crate) checked_chunks: u64,
    pub(crate) lost_chunks: u64,
}

impl Pass {
    pub(crate) fn new(id: Option<u64>) -> Self {
        Self { id, ..Self::default() }
    }

    /// Checks up to `pages` pages. A blocked page is checked again by the next call.
    pub(crate) async fn advance(
        &mut self,
        ops: &Ops,
        scope: Scope,
        pages: usize,
    ) -> Result<Progress, OpError> {
        for _ in 0..pages {
            let after = self.after;
            let read = move |tables: &dyn Reader| {
                let page = match scope {
                    Scope::All | Scope::Own => chunk::scan(tables, after, ROWS, |_| true)?,
                    Scope::OwnLost => chunk::lost(tables, after, ROWS)?,
                };
                let rows = page.chunks.into_iter();
                let records =
                    rows.map(|(tenant, hash, row)| Record::new(tables, tenant, hash, row));
                Ok((records.collect::<Result<Vec<_>, TableError>>()?, page.next))
            };
            let (mut records, next) = ops.read_local(read).await?;
            records.retain(|Record { key, .. }| {
                scope == Scope::All
                    || ops.store.primary_node(key.tenant, key.hash) == Some(ops.node)
            });
            let Some(lost) = Box::pin(check_records(ops, &records)).await? else {
                return Ok(Progress::Blocked);
            };
            self.checked_chunks += records.len() as u64;
            self.lost_chunks += lost;
            self.after = next;
            if next.is_none() {
                return Ok(Progress::Finished);
            }
        }
        Ok(Progress::More)
    }
}

/// An upper bound: a large chunk that compresses well is stored as full copies, like a small one.
pub(super) fn needed_shards(row: &Chunk) -> usize {
    if (row.size as usize) < STRIPE_MIN { 1 } else { usize::from(row.profile.data) }
}

/// Returns how many of the chunks are lost, or `None` if that cannot be decided now.
async fn check_records(ops: &Ops, records: &[Record]) -> Result<Option<u64>, OpError> {
    let keys: Vec<ChunkKey> = records.iter().map(|record| record.key).collect();
    let counts = ops.store.count_shards(&keys).await;
    let (mut doubtful, mut lost) = (Vec::new(), 0);
    for (record, intact) in records.iter().zip(counts.intact) {
        match (record.is_lost, intact >= needed_shards(&record.row)) {
            (false, true) => {}
            (false, false) if intact == 0 && !counts.is_complete => return Ok(None),
            (true, false) if intact == 0 || !counts.is_complete => lost += 1,
            _ => doubtful.push(*record),
        }
    }
    for health in examine(ops, &doubtful).await? {
        match health {
            ChunkHealth::Unknown => return Ok(None),
            ChunkHealth::Lost => lost += 1,
            ChunkHealth::Readable | ChunkHealth::Absent => {}
        }
    }
    Ok(Some(lost))
}

/// Set from the discovery of a missing pack file until the repair scans have counted its shards.
/// The content check ends earlier, because it only looks for unreadable chunks.
#[derive(Default)]
struct UncountedPack(AtomicBool);

pub(crate) fn has_uncounted_pack(ops: &Ops) -> bool {
    ops.state::<UncountedPack>().0.load(Ordering::Relaxed)
}

/// Set while a drive is missing or replaced, and until the content check after that has finished.
#[derive(Default)]
struct DriveLoss(AtomicBool);

/// Whether chunks may be lost with a missing or replaced drive of this node. The node records no
/// loss until the layouts with that drive are retired, and it has checked its content again.
pub(crate) fn has_unchecked_drive_loss(ops: &Ops) -> bool {
    let lacks_drive = !ops.store.searched_nodes().contains(&ops.node);
    let (is_unchecked, loss) = (ops.store.has_unchecked_content(), &ops.state::<DriveLoss>().0);
    if lacks_drive || !is_unchecked {
        loss.store(lacks_drive, Ordering::Relaxed);
    }
    is_unchecked && loss.load(Ordering::Relaxed)
}

async fn clear_counted_pack(ops: &Ops) -> Result<(), OpError> {
    if !has_uncounted_pack(ops) {
        return Ok(());
    }
    let status = Box::pin(ops.cluster().cluster_status()).await?;
    let is_counted = status.nodes.iter().all(|node| match node.drives {
        Some(drives) => !drives.is_scan_pending,
        None => !node.is_needed || node.row.is_out,
    });
    if is_counted && !status.collecting.is_check_pending {
        Box::pin(ops.store.forget_missing_packs()).await;
        ops.state::<UncountedPack>().0.store(false, Ordering::Relaxed);
    }
    Ok(())
}

/// Work that is done in steps, and repeated after a pause.
struct Periodic<T> {
    every: Duration,
    ended_at: Instant,
    current: Option<T>,
}

impl<T> Periodic<T> {
    fn new(every: Duration, now: Instant) -> Self {
        Self { every, ended_at: now, current: None }
    }

    fn is_due(&self, now: Instant) -> bool {
        self.current.is_some() || now.since(self.ended_at) >= self.every
    }

    fn end(&mut self, now: Instant) {
        (self.current, self.ended_at) = (None, now);
    }
}

/// The background loop that records losses and clears them again.
pub(crate) struct Checker {
    ops: Ops,
    is_pack_missing: bool,
    cluster: Pass,
    own: Periodic<Pass>,
    retry: Periodic<Pass>,
    results: Periodic<ResultKey>,
}

impl Checker {
    pub(crate) fn new(ops: Ops, check_every: Duration) -> Self {
        ops.store.require_content_checks();
        has_unchecked_drive_loss(&ops);
        let now = ops.world.now();
        Self {
            ops,
            is_pack_missing: false,
            cluster: Pass::default(),
            own: Periodic::new(check_every, now),
            retry: Periodic::new(check_every.min(RETRY_EVERY), now),
            results: Periodic::new(RESULTS_EVERY, now),
        }
    }

    pub(crate) async fn run(mut self, every: Duration) {
        let monitor = LoopMonitor::new(&self.ops, "lost-chunks");
        loop {
            monitor.report(Box::pin(self.round()).await);
            self.ops.world.sleep(every).await;
        }
    }

    async fn round(&mut self) -> Result<(), OpError> {
        self.is_pack_missing |= self.ops.store.take_missing_pack();
        if self.is_pack_missing {
            self.ops.state::<UncountedPack>().0.store(true, Ordering::Relaxed);
            self.ops.propose_as_node(StartContentCheck {}).await?;
            self.is_pack_missing = false;
        }
        super::record_failed_reads(&self.ops, self.ops.store.failed_reads(ROWS)).await?;
        self.check_own().await?;
        // This also forgets a loss that is checked by now.
        has_unchecked_drive_loss(&self.ops);
        self.retry_lost().await?;
        if self.ops.raft.status().is_leader {
            self.check_cluster().await?;
            self.drop_results().await?;
        }
        clear_counted_pack(&self.ops).await
    }

    async fn check_own(&mut self) -> Result<(), OpError> {
        let (ops, due) = (&self.ops, self.ops.store.due_content_check());
        if due.is_none() && !self.own.is_due(ops.world.now()) {
            return Ok(());
        }
        let pages = if due.is_some() { PAGES_PER_ROUND } else { 1 };
        let pass = self.own.current.get_or_insert_with(|| Pass::new(due));
        if pass.advance(ops, Scope::Own, pages).await? == Progress::Finished {
            if let Some(id) = pass.id {
                ops.store.finish_content_check(id);
            }
            self.own.end(ops.world.now());
        }
        Ok(())
    }

    async fn retry_lost(&mut self) -> Result<(), OpError> {
        if self.retry.is_due(self.ops.world.now()) {
            let pass = self.retry.current.get_or_insert_default();
            if pass.advance(&self.ops, Scope::OwnLost, 1).await? != Progress::More {
                self.retry.end(self.ops.world.now());
            }
        }
        Ok(())
    }

    async fn check_cluster(&mut self) -> Result<(), OpError> {
        let Some(check) = self.ops.read_local(lost::pending_check).await? else { return Ok(()) };
        if self.cluster.id != Some(check) {
            self.cluster = Pass::new(Some(check));
        }
        if self.cluster.advance(&self.ops, Scope::All, PAGES_PER_ROUND).await? == Progress::Finished
        {
            let Pass { checked_chunks, lost_chunks, .. } = std::mem::take(&mut self.cluster);
            self.ops.propose_as_node(FinishContentCheck { check }).await?;
            tracing::info!(checked_chunks, lost_chunks, "checked all referenced chunks");
        }
        Ok(())
    }

    /// A lost thumbnail belongs to no file that an operator could repair or delete, and would
    /// count as a loss until a user happened to request it.
    async fn drop_results(&mut self) -> Result<(), OpError> {
        for _ in 0..PAGES_PER_ROUND {
            if !self.results.is_due(self.ops.world.now()) {
                break;
            }
            let after = self.results.current.clone();
            let page = self.ops.read_local(move |tables| lost::results(tables, after)).await?;
            if !page.results.is_empty() {
                self.ops.propose_as_node(DropLostResults { results: page.results }).await?;
            }
            self.results.end(self.ops.world.now());
            self.results.current = page.next;
        }
        Ok(())
    }
}
