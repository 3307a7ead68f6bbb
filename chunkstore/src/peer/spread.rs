//! Writes the shards of new chunks to several drives, on one node or many.
//!
//! Each shard goes to its own failure domain (a zone, a node, or a drive on a single node), in the
//! order in which placement ranks the drives. If a drive fails or is late, the next one is used,
//! and a repair scan moves the shard later. If one domain gets too many shards, another gets
//! duplicates. A chunk is acknowledged once it survives the loss of any one domain (guarantee P9),
//! and its other shards follow. A late reply still counts while a chunk needs it.
//!
//! If only one of two zones can store a chunk, the same rules apply to that zone's nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use chunkstore_core::policy::has_write_quorum;
use chunkstore_core::redundancy::{count_shards, exposed_shard, tolerance};
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use node_base::limits::CHUNK_MAX;
use node_base::plant::{self, Bug};
use node_base::{DriveId, NodeId};
use node_world::{BoxFuture, Class, NetError};
use tokio::sync::oneshot;

use super::PutStatus;
use super::outbox::Put;
use crate::store::Inner;
use crate::store::error::PutError;
use crate::store::layout::FailureDomain;
use crate::store::write::{CodedChunk, StoredChunk};

const CANDIDATE_DRIVES_MAX: usize = 64;
/// Limits of one message to another node.
const MESSAGE_BYTES_MAX: usize = CHUNK_MAX + CHUNK_MAX / 2;
const MESSAGE_SHARDS_MAX: usize = super::wire::SHARDS_MAX;

type PutResult = Result<StoredChunk, PutError>;

#[derive(Clone, Copy, PartialEq, Eq)]
struct Target {
    drive: DriveId,
    node: NodeId,
    domain: FailureDomain,
    /// Differs from `domain` only in a cluster with zones.
    within_zone: FailureDomain,
}

/// Selects one of a target's two failure domains.
type DomainOf = fn(&Target) -> FailureDomain;

/// The widest first.
const DOMAINS: [DomainOf; 2] = [|target| target.domain, |target| target.within_zone];

/// A chunk whose shards are being written.
struct Chunk {
    coded: CodedChunk,
    ranked: Vec<Target>,
    /// The shards that are durable, or sent and not overdue.
    placed: Vec<(u8, Target)>,
    durable: Vec<(u8, Target)>,
    result: Option<oneshot::Sender<PutResult>>,
    /// It was acknowledged while it tolerated fewer failures than it has parity shards.
    is_weak: bool,
}

#[derive(Clone, Copy)]
struct ShardWrite {
    chunk: usize,
    index: u8,
    target: Target,
}

/// Shards that went to a node together, and their results.
struct CallResult {
    writes: Vec<ShardWrite>,
    /// `None` if the node did not respond.
    statuses: Option<Vec<PutStatus>>,
    /// The call, if it is overdue and still running.
    late: Option<BoxFuture<Option<Vec<PutStatus>>>>,
}

struct BatchWrite {
    inner: Arc<Inner>,
    class: Class,
    chunks: Vec<Chunk>,
    /// The chunks with a shard that needs a drive.
    unplaced: BTreeSet<usize>,
    failed: BTreeSet<DriveId>,
    failed_nodes: BTreeSet<NodeId>,
    /// Nodes and local drives that failed recently. They are used only if the others are too few.
    suspect_nodes: BTreeSet<NodeId>,
    suspects: BTreeSet<DriveId>,
    is_full: bool,
}

/// Writes the shards of chunks, and returns a result for each. `guard` is dropped once all shards
/// are written.
pub(crate) async fn spread(
    inner: Arc<Inner>,
    coded: Vec<Result<CodedChunk, PutError>>,
    class: Class,
    guard: impl Send + 'static,
) -> Vec<PutResult> {
    let layout = inner.layout();
    let target = |drive| {
        let (domain, within_zone) = (layout.domain_of(drive), layout.domain_within_zone(drive));
        Some(Target { drive, node: layout.node_of(drive)?, domain, within_zone })
    };
    let (mut chunks, mut receivers) = (Vec::new(), Vec::new());
    for coded in coded {
        receivers.push(coded.map(|coded| {
            let (sender, receiver) = oneshot::channel();
            let ranked = layout.ranked(&coded.key, CANDIDATE_DRIVES_MAX);
            let ranked = ranked.into_iter().filter_map(target).collect();
            let (placed, durable, result) = (Vec::new(), Vec::new(), Some(sender));
            chunks.push(Chunk { coded, ranked, placed, durable, result, is_weak: false });
            receiver
        }));
    }
    inner.probe_before_single_copy(&layout).await;
    let spread = BatchWrite {
        inner: Arc::clone(&inner),
        class,
        unplaced: (0..chunks.len()).collect(),
        chunks,
        failed: BTreeSet::new(),
        failed_nodes: BTreeSet::new(),
        suspect_nodes: inner
            .peer_ids()
            .into_iter()
            .filter(|node| inner.is_unreachable(*node))
            .collect(),
        suspects: inner.drives.iter().filter(|it| it.is_suspect()).map(|it| it.id).collect(),
        is_full: false,
    };
    let writes = inner.world.spawn(async move {
        spread.run().await;
        drop(guard);
    });
    if !layout.has_peers(inner.settings.node) {
        // No peer would complete the chunks if this process ended, as it does after a restore.
        let _ = writes.await;
    }
    let mut results = Vec::with_capacity(receivers.len());
    for receiver in receivers {
        results.push(match receiver {
            Ok(receiver) => receiver.await.unwrap_or(Err(PutError::NotDurable { durable: 0 })),
            Err(error) => Err(error),
        });
    }
    results
}

impl Chunk {
    /// Returns the drives that would hold the shards if none had failed.
    fn targets(&self) -> &[Target] {
        &self.ranked[..self.coded.shape.shards().min(self.ranked.len())]
    }

    /// Assigns a shard to the candidate whose domain has the fewest, then its node, then its drive.
    fn place(&mut self, index: u8, candidates: impl Iterator<Item = Target>) -> bool {
        let load = |target: &Target| {
            let in_domain = || self.placed.iter().filter(|(_, it)| it.domain == target.domain);
            let on_node = in_domain().filter(|(_, it)| it.node == target.node).count();
            (in_domain().count(), on_node, in_domain().filter(|(_, it)| it == target).count())
        };
        let best = candidates.min_by_key(load);
        self.placed.extend(best.map(|target| (index, target)));
        best.is_some()
    }

    fn is_misplaced(&self, target: Target) -> bool {
        !self.targets().contains(&target)
            || self.placed.iter().filter(|(_, it)| *it == target).count() > 1
    }

    fn needs_redundancy(&self) -> bool {
        self.coded.shape.profile.parity > 0 && !plant::on(Bug::StackShards)
    }

    fn has_quorum_with(&self, domains: usize) -> bool {
        has_write_quorum(self.coded.shape.profile, count_domains(self.ranked.iter()), domains)
    }
}

impl BatchWrite {
    async fn run(mut self) {
        let (mut running, mut late) = (FuturesUnordered::new(), FuturesUnordered::new());
        running.extend(self.send());
        loop {
            let awaits_late = !late.is_empty() && self.is_awaited();
            tokio::select! {
                biased;
                Some(mut result) = running.next() => {
                    late.extend(late_writes(&mut result));
                    self.record(result);
                }
                Some(writes) = late.next(), if awaits_late => self.record_late(writes),
                else => break,
            }
            running.extend(self.send());
            self.acknowledge();
        }
        for chunk in std::mem::take(&mut self.chunks) {
            if chunk.is_weak {
                self.record_placement(&chunk);
            }
            if let Some(result) = chunk.result {
                let durable = count_domains(chunk.durable.iter().map(|(_, target)| target));
                let error =
                    if self.is_full { PutError::Full } else { PutError::NotDurable { durable } };
                // A cancelled write needs no result.
                let _ = result.send(Err(error));
            }
        }
    }

    /// Starts the calls for the shards that have no drive.
    fn send(&mut self) -> Vec<BoxFuture<CallResult>> {
        // Each local drive gets its own call, so that one that hangs delays no other.
        let mut groups: BTreeMap<(NodeId, Option<DriveId>), Vec<ShardWrite>> = BTreeMap::new();
        for chunk in std::mem::take(&mut self.unplaced) {
            let sent = self.chunks[chunk].placed.len();
            self.place_shards(chunk);
            for &(index, target) in &self.chunks[chunk].placed[sent..] {
                let local = (target.node == self.inner.settings.node).then_some(target.drive);
                let write = ShardWrite { chunk, index, target };
                groups.entry((target.node, local)).or_default().push(write);
            }
        }
        let mut calls = Vec::with_capacity(groups.len());
        for writes in groups.into_values() {
            let (mut part, mut bytes) = (Vec::new(), 0);
            for write in writes {
                let len = self.chunks[write.chunk].coded.shape.shard_len();
                if !part.is_empty()
                    && (bytes + len > MESSAGE_BYTES_MAX || part.len() == MESSAGE_SHARDS_MAX)
                {
                    calls.push(self.call(std::mem::take(&mut part)));
                    bytes = 0;
                }
                bytes += len;
                part.push(write);
            }
            calls.push(self.call(part));
        }
        calls
    }

    fn has_failed(&self, target: &Target) -> bool {
        self.failed.contains(&target.drive) || self.failed_nodes.contains(&target.node)
    }

    fn is_healthy(&self, target: &Target) -> bool {
        !self.has_failed(target)
            && !self.suspects.contains(&target.drive)
            && !self.suspect_nodes.contains(&target.node)
    }

    fn place_shards(&mut self, at: usize) {
        let chunk = &self.chunks[at];
        let healthy = count_domains(chunk.ranked.iter().filter(|it| self.is_healthy(it)));
        // Without the recently failed ones the write would be refused, and they may be back.
        let needs_suspects = !chunk.has_quorum_with(healthy);
        let mut candidates = chunk.ranked.clone();
        candidates.retain(|it| self.is_healthy(it) || (needs_suspects && !self.has_failed(it)));
        let chunk = &mut self.chunks[at];
        let shape = chunk.coded.shape;
        for index in (0..=u8::MAX).take(shape.shards()) {
            let is_placed = chunk.placed.iter().any(|(other, _)| *other == index);
            if !is_placed && !chunk.place(index, candidates.iter().copied()) {
                self.inner.request_scan();
            }
        }
        for domain_of in DOMAINS {
            while chunk.needs_redundancy()
                && let Some((index, domain)) =
                    exposed_shard(shape.needed(), &by_domain(&chunk.placed, domain_of))
                && chunk
                    .place(index, candidates.iter().copied().filter(|it| domain_of(it) != domain))
            {
            }
        }
    }

    /// Sends shards to one peer or one local drive.
    fn call(&self, writes: Vec<ShardWrite>) -> BoxFuture<CallResult> {
        let (inner, class, first) = (Arc::clone(&self.inner), self.class, writes[0].target);
        let mut put = Put::default();
        for write in &writes {
            let chunk = &self.chunks[write.chunk];
            put.needs_scan |= chunk.is_misplaced(write.target);
            put.drives.push(write.target.drive);
            put.shards.push(chunk.coded.shards[usize::from(write.index)].clone());
        }
        if put.needs_scan {
            inner.request_scan();
        }
        let bytes = put.shards.iter().map(|(_, body)| body.len()).sum();
        let sender = Arc::clone(&inner);
        let mut put: BoxFuture<_> =
            Box::pin(async move { sender.put_shards(first.node, class, put).await });
        Box::pin(async move {
            let overdue = async {
                if let Some(local) = inner.drive_index(first.drive) {
                    inner.drives[local].until_hung().await;
                    return Some(Vec::new());
                }
                if class != Class::ShardForeground || first.node == inner.settings.node {
                    std::future::pending::<()>().await;
                }
                inner.overdue(bytes).await;
                inner.mark_suspect(first.node, &NetError::Elapsed.into());
                None
            };
            tokio::select! {
                biased;
                statuses = &mut put => CallResult { writes, statuses, late: None },
                statuses = overdue => CallResult { writes, statuses, late: Some(put) },
            }
        })
    }

    fn record(&mut self, CallResult { writes, statuses, .. }: CallResult) {
        for (at, ShardWrite { chunk, index, target }) in writes.into_iter().enumerate() {
            self.failed_nodes.extend(statuses.is_none().then_some(target.node));
            let status = statuses.as_ref().and_then(|statuses| statuses.get(at));
            if status == Some(&PutStatus::Durable) {
                self.chunks[chunk].durable.push((index, target));
                continue;
            }
            self.is_full |= status == Some(&PutStatus::Full);
            self.failed.insert(target.drive);
            self.chunks[chunk].placed.retain(|it| *it != (index, target));
            self.unplaced.insert(chunk);
        }
    }

    /// A drive that was only slow can take the duplicates that its chunks still need.
    fn record_late(&mut self, writes: Vec<ShardWrite>) {
        for ShardWrite { chunk: at, index, target } in writes {
            self.failed.remove(&target.drive);
            self.failed_nodes.remove(&target.node);
            let chunk = &mut self.chunks[at];
            chunk.durable.push((index, target));
            if !chunk.placed.contains(&(index, target)) {
                chunk.placed.push((index, target));
            }
            self.unplaced.extend(chunk.result.is_some().then_some(at));
        }
    }

    /// Whether a caller still waits for a chunk.
    fn is_awaited(&self) -> bool {
        self.chunks.iter().filter_map(|chunk| chunk.result.as_ref()).any(|it| !it.is_closed())
    }

    /// Returns the results of the chunks that are safe.
    fn acknowledge(&mut self) {
        for at in 0..self.chunks.len() {
            let chunk = &self.chunks[at];
            let Some(failures) = chunk.result.as_ref().and_then(|_| self.safe_tolerance(chunk))
            else {
                continue;
            };
            let is_weak = failures < usize::from(chunk.coded.shape.profile.parity);
            if is_weak {
                self.record_placement(chunk);
            }
            let chunk = &mut self.chunks[at];
            chunk.is_weak = is_weak;
            if let Some(result) = chunk.result.take() {
                // A cancelled write needs no result.
                let _ = result.send(Ok(chunk.coded.stored));
            }
        }
    }

    /// Returns the failures that a chunk survives, if it may be acknowledged.
    fn safe_tolerance(&self, chunk: &Chunk) -> Option<usize> {
        let shape = chunk.coded.shape;
        let placement = by_domain(&chunk.durable, |it| it.domain);
        let failures = tolerance(shape.needed(), &placement)?;
        let healthy = chunk.ranked.iter().filter(|it| self.is_healthy(it));
        let targets = healthy.chain(chunk.durable.iter().map(|(_, it)| it));
        let writable = count_domains(targets.clone());
        let is_spread_within_zone = || {
            let parts: BTreeSet<_> = targets.map(|it| it.within_zone).collect();
            let placement = by_domain(&chunk.durable, |it| it.within_zone);
            parts.len() == 1 || tolerance(shape.needed(), &placement) > Some(0)
        };
        // A background write replaces an existing copy, so it can wait for a second domain.
        let may_stay_alone =
            writable == 1 && self.class == Class::ShardForeground && is_spread_within_zone();
        let is_best_possible = count_shards(&placement) == shape.shards()
            && (may_stay_alone || !chunk.needs_redundancy());
        ((failures > 0 || is_best_possible) && chunk.has_quorum_with(writable)).then_some(failures)
    }

    fn record_placement(&self, chunk: &Chunk) {
        let is_unreachable =
            |it: &NodeId| self.failed_nodes.contains(it) || self.suspect_nodes.contains(it);
        let down =
            chunk.targets().iter().map(|target| target.node).filter(is_unreachable).collect();
        let shards = chunk.durable.iter().map(|(index, it)| (*index, it.drive)).collect();
        self.inner.record_placement(chunk.coded.key, chunk.coded.shape, shards, &down);
    }
}

fn by_domain(shards: &[(u8, Target)], domain_of: DomainOf) -> Vec<(u8, FailureDomain)> {
    shards.iter().map(|(index, target)| (*index, domain_of(target))).collect()
}

fn count_domains<'a>(targets: impl Iterator<Item = &'a Target>) -> usize {
    targets.map(|target| target.domain).collect::<BTreeSet<_>>().len()
}

/// Returns the writes that an overdue call makes durable after all.
fn late_writes(result: &mut CallResult) -> Option<BoxFuture<Vec<ShardWrite>>> {
    let (put, writes) = (result.late.take()?, result.writes.clone());
    Some(Box::pin(async move {
        let results = writes.into_iter().zip(put.await.unwrap_or_default());
        results
            .filter(|(_, status)| *status == PutStatus::Durable)
            .map(|(write, _)| write)
            .collect()
    }))
}
