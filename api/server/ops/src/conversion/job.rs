//! The replicated job. It alternates between counting outdated chunks and converting them.

use chunkstore::{GetError, KnownChunk, PutError, ReencodeError};
use futures_util::future::BoxFuture;
use node_base::plant::{self, Bug};
use node_base::{Duration, NodeId, Sha256, TenantId};
use raft_meta::command::conversion::{CloseSessionWriters, ENCRYPTION_JOB, EndStage};
use raft_meta::command::maintenance::Reencode;
use raft_meta::command::{JobReport, LeaseStatus};
use raft_meta::query::conversion::{current, old_writers, outdated, pending_nodes};
use raft_meta::table::chunk::Chunk;
use raft_meta::table::conversion::{Conversion, Stage};
use raft_meta::table::job::Progress;
use raft_meta::{Reader, TableError};
use serde::{Deserialize, Serialize};

use super::Wait;
use crate::call::Ops;
use crate::error::OpError;
use crate::jobs::{HeldJob, Worker};
use crate::{lost, reencode};

/// Chunk records that one step reads, to count and to convert.
const COUNTED_ROWS: usize = 20_000;
const SCANNED_ROWS: usize = 1_000;
/// What one step converts at most.
const STEP_CHUNKS: usize = 128;
const STEP_BYTES: u64 = 32 << 20;
/// The pause while the job waits for other nodes, and after a failure.
const POLL: Duration = Duration::from_millis(250);
const RETRY: Duration = Duration::from_secs(2);

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Checkpoint {
    /// The conversion that it belongs to.
    started: u64,
    pass: Pass,
    after: Option<(TenantId, Sha256)>,
    pub(super) progress: Progress,
    pub(super) wait: Option<Wait>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
enum Pass {
    #[default]
    Start,
    Count(Tally),
    Convert,
    /// Nothing is outdated, but old writers are still open.
    AwaitWriters,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct Tally {
    /// No old writer was open when the count began, so no outdated chunk can appear behind it.
    is_final: bool,
    readable: u64,
    lost: u64,
}

pub(crate) struct ConversionWorker;

impl Worker for ConversionWorker {
    fn kind(&self) -> &'static str {
        ENCRYPTION_JOB
    }

    fn restart_pause(&self) -> Duration {
        Duration::from_secs(1)
    }

    fn is_wanted(&self, tables: &dyn Reader) -> Result<bool, TableError> {
        Ok(current(tables)?.is_some_and(|it| it.stage != Stage::Finished))
    }

    fn step<'a>(&'a self, job: &'a HeldJob) -> BoxFuture<'a, Result<LeaseStatus, OpError>> {
        Box::pin(step(job))
    }
}

async fn step(job: &HeldJob) -> Result<LeaseStatus, OpError> {
    let (ops, stored) = (&job.ops, job.read().await?.checkpoint);
    let Some(conversion) = ops.read_local(current).await? else {
        return job.report(JobReport::Succeeded).await;
    };
    let before = Checkpoint::decode(&stored, &conversion);
    loop {
        let mut next = before.clone();
        match (conversion.stage, next.pass) {
            (Stage::Finished, _) => return job.report(outcome(conversion.lost)).await,
            (Stage::Deleting | Stage::Settling | Stage::Wiping, _) => next.await_nodes(ops).await?,
            (_, Pass::Start | Pass::AwaitWriters) => next.start_count(ops).await?,
            (_, Pass::Count(tally)) => next.count(ops, tally).await?,
            (_, Pass::Convert) => Box::pin(next.convert(ops)).await?,
        }
        let now = ops.read_local(current).await?.map(|it| (it.started, it.stage));
        if next != before || now != Some((conversion.started, conversion.stage)) {
            let checkpoint = postcard::to_stdvec(&next).expect("plain data");
            return job.report(JobReport::Checkpoint { checkpoint, progress: next.progress }).await;
        }
        // The runner renews the lease during a long step, so waiting needs no checkpoints.
        ops.world.sleep(POLL).await;
    }
}

fn outcome(lost: u64) -> JobReport {
    if lost == 0 {
        return JobReport::Succeeded;
    }
    let message = format!(
        "Lost chunks could not be encrypted: {lost}. `scaidrived lost-files` lists the files. \
         Bring back missing drives, run `scaidrived backup repair`, or delete them permanently."
    );
    JobReport::Failed { message, is_retryable: false }
}

impl Checkpoint {
    /// Starts over if the bytes belong to an earlier conversion.
    pub(super) fn decode(bytes: &[u8], conversion: &Conversion) -> Self {
        let started = conversion.started;
        let stored = postcard::from_bytes(bytes).ok().filter(|it: &Self| it.started == started);
        stored.unwrap_or_else(|| Self { started, ..Self::default() })
    }

    async fn start_count(&mut self, ops: &Ops) -> Result<(), OpError> {
        let started = self.started;
        let old = ops.read_local(move |tables| old_writers(tables, started)).await?;
        if old.leases.is_empty() && !old.sessions.is_empty() {
            return ops.propose_as_node(CloseSessionWriters { started }).await;
        }
        if old.is_empty() || self.pass == Pass::Start {
            self.pass = Pass::Count(Tally { is_final: old.is_empty(), readable: 0, lost: 0 });
            self.wait.take_if(|wait| *wait != Wait::Chunks);
            return Ok(());
        }
        let mut nodes: Vec<NodeId> = old.leases.into_iter().map(|(node, _)| node).collect();
        nodes.sort();
        nodes.dedup();
        let reports = ops.store.node_summaries().await;
        let mut down = nodes.clone();
        down.retain(|node| !reports.iter().any(|(id, drives)| id == node && drives.is_some()));
        self.wait = Some(if down.is_empty() { Wait::Uploads(nodes) } else { Wait::Nodes(down) });
        Ok(())
    }

    async fn count(&mut self, ops: &Ops, mut tally: Tally) -> Result<(), OpError> {
        let (started, after) = (self.started, self.after);
        let (page, lost) = ops.read_local(move |it| outdated(it, after, COUNTED_ROWS)).await?;
        if !plant::on(Bug::SkipConversion) {
            tally.readable += page.chunks.len() as u64;
        }
        tally.lost += lost;
        (self.after, self.pass) = (page.next, Pass::Count(tally));
        if self.after.is_none() {
            self.progress.total = Some(self.progress.done + tally.readable);
            self.pass = if tally.readable > 0 { Pass::Convert } else { Pass::AwaitWriters };
            if tally.readable == 0 && tally.is_final {
                self.wait = None;
                let end = EndStage { started, stage: Stage::Converting, lost: tally.lost };
                ops.propose_as_node(end).await?;
            }
        }
        Ok(())
    }

    async fn convert(&mut self, ops: &Ops) -> Result<(), OpError> {
        if ops.lease.writer() < self.started {
            // The next round of maintenance opens a new lease.
            return Ok(());
        }
        if matches!(self.wait, Some(Wait::Key | Wait::Space(_) | Wait::Chunks)) {
            ops.world.sleep(RETRY).await;
        }
        let after = self.after;
        let (mut page, _) = ops.read_local(move |it| outdated(it, after, SCANNED_ROWS)).await?;
        self.wait = None;
        if let Some(&(tenant, ..)) = page.chunks.first() {
            self.wait = check_drives(ops).await;
            if self.wait.is_some() {
                return Ok(());
            }
            let (mut batch, mut bytes) = (Vec::new(), 0);
            for (of, hash, chunk) in page.chunks {
                if of != tenant || batch.len() == STEP_CHUNKS || bytes >= STEP_BYTES {
                    page.next = batch.last().map(|(hash, _)| (tenant, *hash));
                    break;
                }
                bytes += u64::from(chunk.size);
                batch.push((hash, chunk));
            }
            self.replace(ops, tenant, batch).await?;
        }
        // Other failures are left to the next pass, so that one chunk cannot block the rest.
        if self.wait != Some(Wait::Key) {
            self.after = page.next;
            self.pass = if self.after.is_some() { Pass::Convert } else { Pass::Start };
        }
        Ok(())
    }

    /// Writes the chunks again under the tenant's newest key, and commits the new copies.
    async fn replace(
        &mut self,
        ops: &Ops,
        tenant: TenantId,
        batch: Vec<(Sha256, Chunk)>,
    ) -> Result<(), OpError> {
        let (began, ticket) = (ops.world.now(), ops.lease.ticket());
        let known = batch.iter().map(|(hash, row)| reencode::known_chunk(tenant, *hash, row));
        let known: Vec<_> = known.collect();
        let results = reencode::copy_all(ops, &ticket, &known).await?;
        let (mut chunks, mut missing) = (Vec::new(), Vec::new());
        for (KnownChunk { key, .. }, result) in known.into_iter().zip(results) {
            match result {
                Ok(copy) => chunks.push(copy),
                Err(ReencodeError::Get(error)) if error.is_lost() => missing.push(key),
                Err(
                    ReencodeError::Get(GetError::Key(error))
                    | ReencodeError::Put(PutError::Key(error)),
                ) if matches!(error, chunkstore::KeyError::Unavailable(_)) => {
                    self.wait = Some(Wait::Key);
                }
                Err(ReencodeError::Put(PutError::Full)) => {
                    self.wait.get_or_insert(Wait::Space(Vec::new()));
                }
                Err(error) => {
                    tracing::info!(%tenant, ?error, "cannot encrypt a chunk yet");
                    self.wait.get_or_insert(Wait::Chunks);
                }
            }
        }
        if !chunks.is_empty() {
            self.progress.done += chunks.len() as u64;
            self.progress.total = self.progress.total.max(Some(self.progress.done));
            let redundant = ops.propose_as_node(Reencode { tenant, chunks }).await?;
            ops.drop_redundant(tenant, &redundant.0);
        }
        drop(ticket);
        lost::record_losses(ops, &lost::chunk_states(ops, missing).await?).await?;
        ops.store.transfers().rest_since(&ops.world, began).await;
        Ok(())
    }

    async fn await_nodes(&mut self, ops: &Ops) -> Result<(), OpError> {
        let conversion = ops.read_local(current).await?;
        let Some(conversion) = conversion.filter(|it| it.started == self.started) else {
            return Ok(());
        };
        let Conversion { started, stage, lost, .. } = conversion;
        let nodes = ops.read_local(move |tables| pending_nodes(tables, &conversion)).await?;
        self.wait = (!nodes.is_empty()).then_some(Wait::Nodes(nodes));
        if self.wait.is_none() {
            ops.propose_as_node(EndStage { started, stage, lost }).await?;
        }
        Ok(())
    }
}

/// A copy that is written while a node is down would have less redundancy than the one it replaces.
async fn check_drives(ops: &Ops) -> Option<Wait> {
    let (mut down, mut full) = (Vec::new(), Vec::new());
    for (node, drives) in ops.store.node_summaries().await {
        match drives {
            None => down.push(node),
            Some(drives) if reencode::is_too_full(ops, &drives) => full.push(node),
            Some(_) => {}
        }
    }
    let down = (!down.is_empty()).then_some(Wait::Nodes(down));
    down.or((!full.is_empty()).then_some(Wait::Space(full)))
}
