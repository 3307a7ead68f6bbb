//! Coding chunks anew when the cluster has grown or shrunk past a bound.
//!
//! A chunk keeps the profile that it was written with. Each node looks through the records for
//! chunks whose first home it has and whose profile is not the one that new chunks get; it reads
//! and writes them behind everything that people wait for, within the budget of repair, and has
//! the records changed. Nodes that believe in different maps do the same work twice at worst: one
//! copy is taken up.
//!
//! Replaced shards stay in the trash while there is space. If a node is nearly full, re-encoding
//! pauses until that node has freed them. Repair moves no shard that is about to be replaced.
//!
//! A node that is down stays in the layout until it is marked out. If its replacement joins in that
//! time, the layout briefly asks for a wider profile. So while a node is down, a chunk is
//! re-encoded only if it has less parity than the responding nodes alone would give it.

use std::sync::OnceLock;

use chunkstore::{ChunkKey, DriveCondition, RecodeError, Reencoding, Told};
use futures_util::StreamExt;
use node_base::{Duration, Generation, Profile, Sha256, TenantId};
use raft_meta::command::{self, Recoded, Written};
use raft_meta::query::chunk::{self, Coding};
use raft_meta::table::chunk::Chunk;
use raft_meta::table::cluster::Maps;
use raft_meta::{Reader, TableError, table};

use crate::call::Ops;
use crate::error::OpError;
use crate::lease::Ticket;
use crate::loops::LoopMonitor;

/// Records that are looked at in one go, and chunks that are coded at the same time.
const ROWS: usize = 1_000;
const TOGETHER: usize = 4;
/// Lost chunks that are told from those that wait to be coded anew. More are looked at in vain.
const LOST_LOOKED_AT: usize = 10_000;
/// Chunks that are agreed on in one command.
const AGREED_TOGETHER: usize = 32;

/// A search that found nothing to do here is not repeated before: what is left is for others, or
/// cannot be done now.
const REST: Duration = Duration::from_secs(30);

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
pub(crate) fn is_too_full(ops: &Ops, drives: &Told) -> bool {
    !drives.has_free(free_percent(ops))
}

/// Looks for chunks to code anew, for ever; leaves so much of the drives free.
pub(crate) async fn run(ops: Ops, every: Duration, free_percent: u64) {
    ops.state::<FreePercent>().0.get_or_init(|| free_percent);
    let mut searched = None;
    let mut searched_at = ops.world.now();
    let (mut backlog, mut progressed_at) = ((None, 0), searched_at);
    let mut had_room_at = searched_at;
    let monitor = LoopMonitor::new(&ops, "re-encoding");
    loop {
        ops.world.sleep(every).await;
        let rests = ops.world.now().since(searched_at) < REST;
        let round = async {
            let (Some(coding), wrong) = ops.coding().await? else { return Ok(()) };
            // With the previous layout, this node would also rewrite the other nodes' chunks.
            if ops.store.profile() != coding.wanted {
                return Ok(());
            }
            if backlog != (Some(coding), wrong) {
                (backlog, progressed_at) = ((Some(coding), wrong), ops.world.now());
            }
            // Deletions also shrink the backlog, while nothing is re-encoded.
            if wrong == 0 || has_room(&ops).await? {
                had_room_at = ops.world.now();
            }
            let waited = ops.world.now().since(progressed_at.min(had_room_at));
            let mut is_running = wrong > 0 && waited < STUCK_AFTER;
            if searched != Some(coding) || (wrong > 0 && !rests) {
                match search(&ops, coding).await? {
                    Some(done) => {
                        searched = (done == 0).then_some(coding);
                        searched_at = ops.world.now();
                    }
                    None => is_running = false,
                }
            }
            let idle = Reencoding::Idle(coding.wanted);
            ops.store.set_reencoding(if is_running { Reencoding::Running } else { idle });
            Ok::<_, OpError>(())
        };
        monitor.report(round.await);
    }
}

/// Returns a query for the wanted coding. While a drive is missing, no chunk loses its parity: its
/// other shards come back with that drive.
pub(crate) fn coding_query(
    ops: &Ops,
) -> impl Fn(&dyn Reader) -> Result<Option<Coding>, TableError> + use<> {
    let lacks_drive = !ops.store.missing_drives().is_empty();
    move |tables| {
        let is_short = |it: Coding| it.is_short || (lacks_drive && it.wanted.parity == 0);
        Ok(chunk::coding(tables)?.map(|it| Coding { is_short: is_short(it), ..it }))
    }
}

impl Ops {
    /// How chunks are to be coded, and how many are coded otherwise.
    ///
    /// # Errors
    /// When the tables of this node cannot be read.
    pub async fn coding(&self) -> Result<(Option<Coding>, u64), OpError> {
        let read_coding = coding_query(self);
        self.read_local(move |tables| {
            let Some(coding) = read_coding(tables)? else { return Ok((None, 0)) };
            let coded = chunk::coded(tables)?.into_iter();
            let wrong = coded.filter(|(profile, _)| coding.is_wrong(*profile));
            let wrong: u64 = wrong.map(|(_, count)| count).sum();
            if wrong == 0 {
                return Ok((Some(coding), 0));
            }
            // What is lost stays as it is.
            let lost = chunk::lost(tables, None, LOST_LOOKED_AT)?.chunks;
            let lost = lost.iter().filter(|(.., chunk)| coding.is_wrong(chunk.profile)).count();
            Ok((Some(coding), wrong.saturating_sub(lost as u64)))
        })
        .await
    }
}

/// Returns the profile that the newest layout would have without its unresponsive nodes; `None` if
/// all of them respond.
async fn profile_of_survivors(ops: &Ops) -> Result<Option<Profile>, OpError> {
    let newest = ops.read_local(|tables| Ok(table::all::<Maps>(tables, &())?.pop())).await?;
    let Some((_, mut layout)) = newest else { return Ok(None) };
    let (reports, drives) = (ops.store.told().await, layout.drives.len());
    let responds = |id| reports.iter().any(|(node, report)| *node == id && report.is_some());
    layout.drives.retain(|drive| responds(drive.node));
    Ok((layout.drives.len() < drives).then(|| layout.profile()))
}

/// Scans all chunk records and re-encodes this node's share. Returns how many chunks that was, or
/// `None` if all work has to wait for a node that is down.
async fn search(ops: &Ops, coding: Coding) -> Result<Option<usize>, OpError> {
    let survivors = profile_of_survivors(ops).await?;
    let is_due = move |profile: Profile| {
        coding.is_wrong(profile) && survivors.is_none_or(|floor| profile.parity < floor.parity)
    };
    if survivors.is_some() && !ops.read_local(chunk::coded).await?.into_keys().any(is_due) {
        return Ok(None);
    }
    let (mut after, mut done) = (None, 0);
    loop {
        let look = move |tables: &dyn Reader| {
            chunk::some_sound(tables, after, ROWS, |chunk| is_due(chunk.profile))
        };
        let page = ops.read_local(look).await?;
        let here = page
            .chunks
            .into_iter()
            .filter(|(tenant, hash, _)| ops.store.first_home(*tenant, *hash) == Some(ops.node));
        let mut by_tenant: Vec<(TenantId, Vec<(Sha256, Chunk)>)> = Vec::new();
        for (tenant, hash, chunk) in here {
            match by_tenant.last_mut() {
                Some((last, chunks)) if *last == tenant => chunks.push((hash, chunk)),
                _ => by_tenant.push((tenant, vec![(hash, chunk)])),
            }
        }
        for (tenant, chunks) in by_tenant {
            for some in chunks.chunks(AGREED_TOGETHER) {
                if ops.store.profile() != coding.wanted {
                    return Ok(Some(done));
                }
                if !has_room(ops).await? {
                    tracing::info!("re-encoding is paused: drives are nearly full");
                    return Ok(Some(done));
                }
                done += recode(ops, tenant, some).await?;
            }
        }
        after = page.next;
        if after.is_none() {
            return Ok(Some(done));
        }
    }
}

/// Whether all responding nodes of the newest layout have space. One that drains needs none, and
/// a single node needs it on two drives.
async fn has_room(ops: &Ops) -> Result<bool, OpError> {
    let newest = ops.read_local(|tables| Ok(table::all::<Maps>(tables, &())?.pop())).await?;
    let drives = newest.map(|(_, layout)| layout.drives).unwrap_or_default();
    let mut own = ops.store.drive_reports();
    own.retain(|report| drives.iter().any(|it| Some(it.id) == report.id));
    let writable = own.iter().filter(|it| it.condition != DriveCondition::Full).count();
    if own.len() == drives.len() && writable < drives.len().min(2) {
        return Ok(false);
    }
    let told = ops.store.told().await;
    let mut nodes = told.into_iter().filter_map(|(node, told)| Some((node, told?)));
    Ok(!nodes
        .any(|(node, told)| drives.iter().any(|it| it.node == node) && is_too_full(ops, &told)))
}

/// Codes some chunks of a tenant anew, and answers how many; works at most half of the time.
async fn recode(ops: &Ops, tenant: TenantId, chunks: &[(Sha256, Chunk)]) -> Result<usize, OpError> {
    let started = ops.world.now();
    // It keeps the lease open until the copies are taken up.
    let ticket = ops.lease.ticket();
    let each: Vec<_> = chunks
        .iter()
        .map(|(hash, chunk)| recode_one(ops.clone(), ticket.clone(), tenant, *hash, *chunk))
        .collect();
    let done: Vec<Option<Recoded>> =
        futures_util::stream::iter(each).buffer_unordered(TOGETHER).collect().await;
    let done: Vec<Recoded> = done.into_iter().flatten().collect();
    let count = done.len();
    if let Some(profile) = done.first().map(|chunk| chunk.written.profile) {
        let command = command::upkeep::Recode { tenant, chunks: done };
        let redundant = ops.propose_as_node(command).await?;
        ops.drop_superfluous(tenant, &redundant.0);
        tracing::debug!(count, %profile, "re-encoded chunks");
    }
    drop(ticket);
    ops.world.sleep(ops.world.now().since(started)).await;
    Ok(count)
}

/// Nothing when it cannot be done now; a later round tries again.
async fn recode_one(
    ops: Ops,
    ticket: Ticket,
    tenant: TenantId,
    hash: Sha256,
    chunk: Chunk,
) -> Option<Recoded> {
    let generation = ticket.next()?;
    let key = ChunkKey { tenant, hash, generation: chunk.generation };
    let copied = copy(&ops, key, chunk.size, generation).await;
    copied.inspect_err(|error| tracing::info!(%hash, %error, "cannot re-encode a chunk yet")).ok()
}

/// Writes a chunk again under `generation`, with the current profile and key.
pub(crate) async fn copy(
    ops: &Ops,
    key: ChunkKey,
    size: u32,
    generation: Generation,
) -> Result<Recoded, RecodeError> {
    let stored = ops.store.recode(&key, size, generation).await?;
    let stored_size = u32::try_from(stored.stored_size).unwrap_or(u32::MAX);
    let written = Written { generation, stored_size, profile: stored.profile };
    Ok(Recoded { hash: key.hash, from: key.generation, written })
}
