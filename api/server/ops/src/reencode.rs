//! Re-encodes chunks when a change in cluster size calls for another erasure profile.
//!
//! Each node scans the chunk records for outdated profiles, and handles the chunks whose first
//! target drive it owns, those that gain parity first. It writes a batch of new copies at low
//! priority, within the repair rate limit, and then commits the switch with one command. Nodes with
//! different layouts at worst duplicate work: only one copy is committed.
//!
//! While a node is joining that will change the profile again, re-encoding waits for it.
//!
//! Replaced shards stay in the trash while there is space. If a node is nearly full, re-encoding
//! pauses until that node has freed them. Repair moves no shard that is about to be replaced.
//!
//! A node that is down stays in the layout until it is marked out. If its replacement joins in that
//! time, the layout briefly asks for a wider profile. So while a node is down, a chunk is
//! re-encoded only if it has less parity than the responding nodes alone would give it.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use chunkstore::{ChunkKey, DriveCondition, KnownChunk, ReencodeError, Reencoding, StorageSummary};
use node_base::{DriveLayout, Duration, NodeId, Profile, Sha256, TenantId, backoff};
use node_world::Instant;
use raft_meta::command::{self, ReencodedChunk, WrittenChunk};
use raft_meta::query::chunk::{self, CodingPolicy, Page};
use raft_meta::table::chunk::Chunk;
use raft_meta::table::cluster::{Layouts, Nodes};
use raft_meta::{Reader, TableError, table};

use crate::call::Ops;
use crate::error::OpError;
use crate::lease::Ticket;
use crate::loops::LoopMonitor;

const SCAN_PAGE_ROWS: usize = 1_000;
/// At most this many lost chunks are subtracted from the backlog. More only cause useless scans.
const LOST_CHUNKS_MAX: usize = 10_000;
/// A command takes at most this many chunks, which is the most that `apply` accepts.
const BATCH_CHUNKS_MAX: usize = 1_000;
/// A batch also ends once it has both this many chunks and bytes. Each one is preceded by a check
/// of the free space.
const BATCH_CHUNKS_MIN: usize = 32;
const BATCH_BYTES: u64 = 2 << 20;

/// The pause after a scan that achieved nothing grows to this, or to a multiple of the scan's
/// duration. The backlog is then blocked, or on other nodes.
const IDLE_PAUSE_MAX: Duration = Duration::from_secs(30);
const IDLE_PAUSE_FACTOR: u32 = 10;

/// Re-encoding waits this long for a joining node that does not respond, and for one that does.
const SILENT_JOIN_WAIT: Duration = Duration::from_secs(15);
const JOIN_WAIT_MAX: Duration = Duration::from_secs(600);

/// After this time without progress in the cluster, repair moves shards as they are. That frees a
/// node that is too full for re-encoding.
const STUCK_AFTER: Duration = Duration::from_secs(45);

/// The percentage of each node's drives that re-encoding leaves free.
#[derive(Default)]
struct FreePercent(OnceLock<u64>);

pub(crate) fn free_percent(ops: &Ops) -> u64 {
    ops.state::<FreePercent>().0.get().copied().unwrap_or(0)
}

/// Returns whether a node is so full that re-encoding waits.
pub(crate) fn is_too_full(ops: &Ops, drives: &StorageSummary) -> bool {
    !drives.has_free(free_percent(ops))
}

/// Runs forever, and leaves `free_percent` of the drives free.
pub(crate) async fn run(ops: Ops, every: Duration, free_percent: u64) {
    ops.state::<FreePercent>().0.get_or_init(|| free_percent);
    let (monitor, now) = (LoopMonitor::new(&ops, "re-encoding"), ops.world.now());
    let mut reencoder = Reencoder {
        ops: ops.clone(),
        searched: None,
        searched_at: now,
        pause: every,
        backlog: (None, 0),
        progressed_at: now,
        had_space_at: now,
        joining: BTreeMap::new(),
    };
    loop {
        ops.world.sleep(every).await;
        monitor.report(Box::pin(reencoder.round(every)).await);
    }
}

struct Reencoder {
    ops: Ops,
    /// The coding for which the last search found nothing to do, and the pause that follows it.
    searched: Option<CodingPolicy>,
    searched_at: Instant,
    pause: Duration,
    /// The cluster's backlog, and when it last changed.
    backlog: (Option<CodingPolicy>, u64),
    progressed_at: Instant,
    had_space_at: Instant,
    /// When each joining node was first seen, and when it last responded.
    joining: BTreeMap<NodeId, (Instant, Instant)>,
}

/// Selects the chunks of one pass through the records.
#[derive(Clone, Copy)]
struct Selection {
    coding: CodingPolicy,
    /// See [`profile_of_survivors`].
    survivors: Option<Profile>,
    /// If set, only the chunks that do or do not gain parity.
    gains_parity: Option<bool>,
}

impl Selection {
    fn contains(self, profile: Profile) -> bool {
        self.coding.needs_reencoding(profile)
            && self.survivors.is_none_or(|floor| profile.parity < floor.parity)
            && self.gains_parity.is_none_or(|it| it == (profile.parity < self.coding.wanted.parity))
    }
}

/// Chunks of one tenant that are committed together.
#[derive(Default)]
struct Batch {
    chunks: Vec<KnownChunk>,
    bytes: u64,
}

impl Batch {
    fn accepts(&self, tenant: TenantId) -> bool {
        self.chunks.last().is_none_or(|last| last.key.tenant == tenant)
            && self.chunks.len() < BATCH_CHUNKS_MAX
            && (self.chunks.len() < BATCH_CHUNKS_MIN || self.bytes < BATCH_BYTES)
    }
}

impl Reencoder {
    async fn round(&mut self, every: Duration) -> Result<(), OpError> {
        let ops = self.ops.clone();
        let (Some(coding), outdated) = ops.coding().await? else { return Ok(()) };
        // With the previous layout, this node would also rewrite the other nodes' chunks.
        if ops.store.profile() != coding.wanted {
            return Ok(());
        }
        let awaits_join = outdated > 0 && self.awaits_join().await?;
        if awaits_join || self.backlog != (Some(coding), outdated) {
            (self.backlog, self.progressed_at) = ((Some(coding), outdated), ops.world.now());
        }
        // Deletions also shrink the backlog, while nothing is re-encoded.
        if outdated == 0 || has_space(&ops).await? {
            self.had_space_at = ops.world.now();
        }
        let waited = ops.world.now().since(self.progressed_at.min(self.had_space_at));
        let is_paused = ops.world.now().since(self.searched_at) < self.pause;
        let is_due = self.searched != Some(coding) || (outdated > 0 && !is_paused);
        let passes = if is_due { plan_passes(&ops, coding).await? } else { Vec::new() };
        let is_running = outdated > 0 && waited < STUCK_AFTER && !(is_due && passes.is_empty());
        let idle = Reencoding::Idle(coding.wanted);
        ops.store.set_reencoding(if is_running { Reencoding::Running } else { idle });
        if passes.is_empty() || awaits_join {
            return Ok(());
        }
        let (began, mut done) = (ops.world.now(), 0);
        for selection in passes {
            if !self.search(selection, &mut done).await? {
                break;
            }
        }
        let doubled = backoff::next(self.pause, IDLE_PAUSE_MAX);
        let pause = if self.searched == Some(coding) { doubled } else { every };
        (self.searched, self.searched_at) = ((done == 0).then_some(coding), ops.world.now());
        let took = self.searched_at.since(began);
        self.pause = pause.max(took.saturating_mul(IDLE_PAUSE_FACTOR).min(IDLE_PAUSE_MAX));
        Ok(())
    }

    /// Whether a node is joining whose drives will probably change the profile. Chunks would then
    /// be rewritten twice, and the node would have to catch up with all those commands.
    async fn awaits_join(&mut self) -> Result<bool, OpError> {
        let read = |tables: &dyn Reader| {
            Ok((table::all::<Nodes>(tables, &())?, table::all::<Layouts>(tables, &())?.pop()))
        };
        let (nodes, newest) = self.ops.read_local(read).await?;
        let new = nodes.iter().filter(|(_, node)| node.is_in() && node.drives.is_empty());
        let new: Vec<NodeId> = new.map(|(_, node)| node.id).collect();
        let changes_profile = newest.is_some_and(|(_, layout)| {
            let next = layout.profile.unwrap_or(Profile::for_domains(layout.domains() + new.len()));
            next != layout.profile()
        });
        self.joining.retain(|node, _| new.contains(node));
        if !changes_profile {
            return Ok(false);
        }
        let responding = self.ops.raft.progress().await.unwrap_or_default();
        let (now, mut waits) = (self.ops.world.now(), false);
        for node in new {
            let (seen_at, responded_at) = self.joining.entry(node).or_insert((now, now));
            if responding.contains_key(&node) {
                *responded_at = now;
            }
            waits |=
                now.since(*responded_at) < SILENT_JOIN_WAIT && now.since(*seen_at) < JOIN_WAIT_MAX;
        }
        Ok(waits)
    }

    /// Scans all chunk records once and re-encodes this node's share, which it adds to `done`.
    /// Returns false if it had to stop.
    async fn search(&mut self, selection: Selection, done: &mut usize) -> Result<bool, OpError> {
        let (mut after, mut batch) = (None, Batch::default());
        loop {
            let page = own_chunks(&self.ops, selection, after).await?;
            for (tenant, hash, chunk) in page.chunks {
                if !batch.accepts(tenant) {
                    if !self.may_continue(selection.coding).await? {
                        return Ok(false);
                    }
                    *done += reencode_batch(&self.ops, &std::mem::take(&mut batch).chunks).await?;
                }
                batch.bytes += u64::from(chunk.size);
                batch.chunks.push(known_chunk(tenant, hash, &chunk));
            }
            after = page.next;
            if after.is_none() {
                break;
            }
        }
        if !batch.chunks.is_empty() {
            if !self.may_continue(selection.coding).await? {
                return Ok(false);
            }
            *done += reencode_batch(&self.ops, &batch.chunks).await?;
        }
        Ok(true)
    }

    async fn may_continue(&mut self, coding: CodingPolicy) -> Result<bool, OpError> {
        if self.ops.store.profile() != coding.wanted || self.awaits_join().await? {
            return Ok(false);
        }
        if !has_space(&self.ops).await? {
            tracing::info!("re-encoding is paused: drives are nearly full");
            return Ok(false);
        }
        self.had_space_at = self.ops.world.now();
        Ok(true)
    }
}

/// Returns a query for the wanted coding. While a drive is missing, no chunk loses its parity: its
/// other shards come back with that drive.
pub(crate) fn coding_query(
    ops: &Ops,
) -> impl Fn(&dyn Reader) -> Result<Option<CodingPolicy>, TableError> + use<> {
    let lacks_drive = !ops.store.missing_drives().is_empty();
    move |tables| {
        let has_node_out =
            |it: CodingPolicy| it.has_node_out || (lacks_drive && it.wanted.parity == 0);
        Ok(chunk::coding(tables)?.map(|it| CodingPolicy { has_node_out: has_node_out(it), ..it }))
    }
}

impl Ops {
    /// Returns the wanted coding, and the number of chunks to re-encode.
    ///
    /// # Errors
    /// If this node's metadata cannot be read.
    pub async fn coding(&self) -> Result<(Option<CodingPolicy>, u64), OpError> {
        let read_coding = coding_query(self);
        self.read_local(move |tables| {
            let Some(coding) = read_coding(tables)? else { return Ok((None, 0)) };
            let coded = chunk::profile_counts(tables)?.into_iter();
            let outdated = coded.filter(|(profile, _)| coding.needs_reencoding(*profile));
            let outdated: u64 = outdated.map(|(_, count)| count).sum();
            if outdated == 0 {
                return Ok((Some(coding), 0));
            }
            // Lost chunks cannot be re-encoded.
            let lost = chunk::lost(tables, None, LOST_CHUNKS_MAX)?.chunks;
            let lost =
                lost.iter().filter(|(.., chunk)| coding.needs_reencoding(chunk.profile)).count();
            Ok((Some(coding), outdated.saturating_sub(lost as u64)))
        })
        .await
    }
}

/// Returns the profile that a layout would have without its unresponsive nodes; `None` if all of
/// them respond.
async fn profile_of_survivors(ops: &Ops, mut layout: DriveLayout) -> Option<Profile> {
    let (reports, drives) = (ops.store.node_summaries().await, layout.drives.len());
    let responds = |id| reports.iter().any(|(node, report)| *node == id && report.is_some());
    layout.drives.retain(|drive| responds(drive.node));
    (layout.drives.len() < drives).then(|| layout.profile())
}

/// Returns the passes of a search in their order, or none if all work has to wait for a node that
/// is down.
async fn plan_passes(ops: &Ops, coding: CodingPolicy) -> Result<Vec<Selection>, OpError> {
    let newest = ops.read_local(|tables| Ok(table::all::<Layouts>(tables, &())?.pop())).await?;
    // A node that is down may have been marked out since `coding` was read.
    let Some((_, layout)) = newest.filter(|(_, layout)| layout.profile() == coding.wanted) else {
        return Ok(Vec::new());
    };
    let survivors = profile_of_survivors(ops, layout).await;
    let all = Selection { coding, survivors, gains_parity: None };
    let stored = ops.read_local(chunk::profile_counts).await?;
    let passes = [true, false].map(|gains| Selection { gains_parity: Some(gains), ..all });
    let has_work = |pass: &Selection| stored.keys().any(|profile| pass.contains(*profile));
    Ok(if passes.iter().all(has_work) {
        passes.to_vec()
    } else {
        Vec::from_iter((all.survivors.is_none() || has_work(&all)).then_some(all))
    })
}

/// Returns the selected chunks of one page that are not lost, and whose first target is this node.
async fn own_chunks(
    ops: &Ops,
    selection: Selection,
    after: Option<(TenantId, Sha256)>,
) -> Result<Page, OpError> {
    let (store, node) = (ops.store.clone(), ops.node);
    ops.read_local(move |tables| {
        let page = chunk::scan(tables, after, SCAN_PAGE_ROWS, |it| selection.contains(it.profile))?;
        let mut chunks = Vec::new();
        for found @ (tenant, hash, _) in page.chunks {
            if store.primary_node(tenant, hash) == Some(node) {
                chunks.extend(chunk::intact(tables, tenant, hash)?.map(|_| found));
            }
        }
        Ok(Page { chunks, next: page.next })
    })
    .await
}

/// Whether all responding nodes of the newest layout have space. One that drains needs none, and
/// a single node needs it on two drives.
async fn has_space(ops: &Ops) -> Result<bool, OpError> {
    let newest = ops.read_local(|tables| Ok(table::all::<Layouts>(tables, &())?.pop())).await?;
    let drives = newest.map(|(_, layout)| layout.drives).unwrap_or_default();
    let mut own = ops.store.drive_reports();
    own.retain(|report| drives.iter().any(|it| Some(it.id) == report.id));
    let writable = own.iter().filter(|it| it.condition != DriveCondition::Full).count();
    if own.len() == drives.len() && writable < drives.len().min(2) {
        return Ok(false);
    }
    let reports = ops.store.node_summaries().await;
    let mut nodes = reports.into_iter().filter_map(|(node, stats)| Some((node, stats?)));
    Ok(!nodes
        .any(|(node, stats)| drives.iter().any(|it| it.node == node) && is_too_full(ops, &stats)))
}

/// Re-encodes chunks of one tenant, and returns how many. A later round retries those that fail.
async fn reencode_batch(ops: &Ops, chunks: &[KnownChunk]) -> Result<usize, OpError> {
    // The ticket keeps the lease open until the copies are committed.
    let (began, ticket) = (ops.world.now(), ops.lease.ticket());
    let (mut done, mut last_error) = (Vec::with_capacity(chunks.len()), None);
    for result in copy_all(ops, &ticket, chunks).await? {
        match result {
            Ok(copy) => done.push(copy),
            Err(error) => last_error = Some(error),
        }
    }
    let count = done.len();
    if let Some(error) = last_error {
        tracing::info!(chunks = chunks.len() - count, %error, "cannot re-encode some chunks yet");
    }
    if let Some(profile) = done.first().map(|chunk| chunk.written.profile) {
        let tenant = chunks[0].key.tenant;
        let command = command::maintenance::Reencode { tenant, chunks: done };
        let redundant = ops.propose_as_node(command).await?;
        ops.drop_redundant(tenant, &redundant.0);
        tracing::debug!(count, %profile, "re-encoded chunks");
        // Reads on this node would wait if its replica fell behind these commands.
        ops.read_linearizable(|_| Ok(())).await?;
    }
    drop(ticket);
    // A chunk that tolerates no loss does not yield to client transfers.
    if chunks.iter().all(|chunk| chunk.profile.parity > 0) {
        ops.store.transfers().rest_since(&ops.world, began).await;
    }
    Ok(count)
}

pub(crate) const fn known_chunk(tenant: TenantId, hash: Sha256, row: &Chunk) -> KnownChunk {
    let key = ChunkKey { tenant, hash, generation: row.generation };
    KnownChunk { key, profile: row.profile, size: row.size }
}

/// Writes chunks again with the current profile and key, and returns a result for each.
///
/// # Errors
/// If the ticket's lease has no more generations.
pub(crate) async fn copy_all(
    ops: &Ops,
    ticket: &Ticket,
    chunks: &[KnownChunk],
) -> Result<Vec<Result<ReencodedChunk, ReencodeError>>, OpError> {
    let copies: Option<Vec<_>> =
        chunks.iter().map(|chunk| Some((*chunk, ticket.next()?))).collect();
    let copies = copies.ok_or(OpError::unavailable())?;
    let results = ops.store.reencode(&copies).await;
    let results = copies.into_iter().zip(results).map(|((chunk, generation), stored)| {
        let stored = stored?;
        let stored_size = u32::try_from(stored.stored_size).unwrap_or(u32::MAX);
        let written = WrittenChunk { generation, stored_size, profile: stored.profile };
        Ok(ReencodedChunk { hash: chunk.key.hash, from: chunk.key.generation, written })
    });
    Ok(results.collect())
}
