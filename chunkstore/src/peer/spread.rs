//! Writing chunks to the drives of several nodes.
//!
//! Each shard goes to a drive of its own, in the chunk's rank; what a node does not take in time
//! goes to the next. A chunk is answered for as soon as it is durable on one node more than reading
//! it needs; its other shards go on being written behind that. A shard that found no place, or one
//! elsewhere than where it belongs, is left to the survey. A node that is late still counts if
//! its reply comes while a chunk lacks it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use chunkstore_core::decide::{is_acknowledged, is_reachable};
use chunkstore_core::place::rank;
use chunkstore_core::stripe::Shape;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use node_base::limits::CHUNK_MAX;
use node_base::{DriveId, NodeId, Profile};
use node_world::{BoxFuture, Class, NetError};
use tokio::sync::oneshot;

use super::outbox::Put;
use super::{Kept, Shard};
use crate::store::Inner;
use crate::store::error::PutError;
use crate::store::layout::Layout;
use crate::store::write::{Pending, StoredChunk};

/// Drives of a chunk's rank that are tried: homes, and then the next.
const TRIED_MAX: usize = 64;
/// Shards of one message to another node: in bytes, and how many.
const MESSAGE_BYTES: usize = CHUNK_MAX + CHUNK_MAX / 2;
const PART_MAX: usize = super::wire::SHARDS_MAX;

type Answer = Result<StoredChunk, PutError>;

/// A chunk whose shards are on their way.
struct Chunk {
    stored: StoredChunk,
    shape: Shape,
    ranked: Vec<(DriveId, NodeId)>,
    /// How many of its shards were sent to each drive.
    placed: BTreeMap<DriveId, usize>,
    /// Shard indexes, each with a node that has it. One that was sent again may be on two.
    durable: Vec<(u8, NodeId)>,
    answer: Option<oneshot::Sender<Answer>>,
}

/// Shards that went to a node together, and what became of each.
struct Sent {
    node: NodeId,
    shards: Vec<(DriveId, Pending)>,
    /// Nothing when the node did not answer.
    kept: Option<Vec<Kept>>,
    /// The call, if it is overdue and still running.
    late: Option<BoxFuture<Option<Vec<Kept>>>>,
}

/// The shards that an overdue call made durable after all: chunk, shard index and node.
type LateShards = Vec<(usize, u8, NodeId)>;

struct Spread {
    inner: Arc<Inner>,
    layout: Arc<Layout>,
    profile: Profile,
    class: Class,
    chunks: Vec<Option<Chunk>>,
    pending: Vec<Pending>,
    failed: BTreeSet<DriveId>,
    /// Nodes that did not answer.
    failed_nodes: BTreeSet<NodeId>,
    /// Nodes, and drives of this one, that failed lately: tried only when no other is left.
    avoided: BTreeSet<NodeId>,
    weak: BTreeSet<DriveId>,
    is_full: bool,
}

/// Writes the shards of chunks that are coded; answers for each in order. What `held` keeps is kept
/// until all is written.
pub(crate) async fn spread(
    inner: Arc<Inner>,
    chunks: Vec<Result<(StoredChunk, Shape), PutError>>,
    pending: Vec<Pending>,
    class: Class,
    held: impl Send + 'static,
) -> Vec<Answer> {
    let layout = inner.layout();
    let mut answers = Vec::with_capacity(chunks.len());
    let mut waiting = Vec::with_capacity(chunks.len());
    let mut keys = vec![None; chunks.len()];
    for shard in &pending {
        keys[shard.chunk] = Some(shard.header.key);
    }
    for (key, chunk) in keys.into_iter().zip(chunks) {
        let (chunk, answer) = match chunk {
            Ok((stored, shape)) => {
                let (sender, receiver) = oneshot::channel();
                let ranked = key.map(|key| {
                    rank(layout.current(), key.tenant, key.hash, TRIED_MAX)
                        .into_iter()
                        .filter_map(|drive| Some((drive, layout.node_of(drive)?)))
                        .collect()
                });
                let (placed, durable) = (BTreeMap::new(), Vec::new());
                let ranked = ranked.unwrap_or_default();
                let answer = Some(sender);
                (Some(Chunk { stored, shape, ranked, placed, durable, answer }), Ok(receiver))
            }
            Err(error) => (None, Err(error)),
        };
        waiting.push(chunk);
        answers.push(answer);
    }
    inner.probe_before_single_copy(layout.current()).await;
    let avoided = inner.others().into_iter().filter(|node| inner.is_away(*node)).collect();
    let weak = inner.drives.iter().filter(|drive| drive.is_suspect()).map(|drive| drive.id);
    let weak = weak.collect();
    let spread = Spread {
        inner: Arc::clone(&inner),
        profile: layout.current().profile(),
        layout,
        class,
        chunks: waiting,
        pending,
        failed: BTreeSet::new(),
        failed_nodes: BTreeSet::new(),
        avoided,
        weak,
        is_full: false,
    };
    inner.world.spawn(async move {
        spread.run().await;
        drop(held);
    });
    let mut results = Vec::with_capacity(answers.len());
    for answer in answers {
        results.push(match answer {
            Ok(receiver) => receiver.await.unwrap_or(Err(PutError::NotDurable { durable: 0 })),
            Err(error) => Err(error),
        });
    }
    results
}

impl Spread {
    async fn run(mut self) {
        let (mut running, mut late) = (FuturesUnordered::new(), FuturesUnordered::new());
        running.extend(self.send());
        loop {
            let awaits_late = !late.is_empty() && self.is_awaited();
            tokio::select! {
                biased;
                Some(mut sent) = running.next() => {
                    late.extend(late_shards(&mut sent));
                    self.take(sent);
                }
                Some(shards) = late.next(), if awaits_late => self.take_late(shards),
                else => break,
            }
            running.extend(self.send());
            self.answer(false);
        }
        self.answer(true);
    }

    /// Sends what is pending, each shard to the best drive that may still take it.
    fn send(&mut self) -> Vec<BoxFuture<Sent>> {
        let mut by_node: BTreeMap<NodeId, Vec<(DriveId, Pending)>> = BTreeMap::new();
        for shard in std::mem::take(&mut self.pending) {
            match self.choose(&shard) {
                Some((drive, node)) => by_node.entry(node).or_default().push((drive, shard)),
                // The end of the batch judges.
                None => self.inner.want_survey(),
            }
        }
        let mut calls = Vec::with_capacity(by_node.len());
        for (node, shards) in by_node {
            let mut part = Vec::new();
            let mut bytes = 0;
            for (drive, shard) in shards {
                let len = shard.body.len();
                if !part.is_empty() && (bytes + len > MESSAGE_BYTES || part.len() == PART_MAX) {
                    calls.push(self.call(node, std::mem::take(&mut part)));
                    bytes = 0;
                }
                bytes += len;
                part.push((drive, shard));
            }
            calls.push(self.call(node, part));
        }
        calls
    }

    fn choose(&mut self, shard: &Pending) -> Option<(DriveId, NodeId)> {
        let (failed, failed_nodes, layout) = (&self.failed, &self.failed_nodes, &self.layout);
        let chunk = self.chunks[shard.chunk].as_mut()?;
        let may = |(drive, node): &&(DriveId, NodeId)| {
            !failed.contains(drive) && !failed_nodes.contains(node)
        };
        let usable: Vec<(DriveId, NodeId)> = chunk.ranked.iter().filter(may).copied().collect();
        let mut sound = usable.clone();
        sound.retain(|(drive, node)| !self.avoided.contains(node) && !self.weak.contains(drive));
        // Too few of them would have the write refused: then those that did not answer lately are
        // tried, for they may be back.
        let nodes = |drives: &[(DriveId, NodeId)]| {
            distinct(&drives.iter().map(|(_, node)| *node).collect::<Vec<_>>())
        };
        let suffice = sound.len() == chunk.ranked.len()
            || is_reachable(self.profile, nodes(&chunk.ranked), nodes(&sound));
        let candidates = if suffice { sound } else { usable };
        let on = |drive: &DriveId| chunk.placed.get(drive).copied().unwrap_or(0);
        let homes = &chunk.ranked[..chunk.shape.shards().min(chunk.ranked.len())];
        // Away from home a shard is safest on a node that has none.
        let load = |at: &(DriveId, NodeId)| {
            let here =
                chunk.placed.iter().filter(|(drive, _)| layout.node_of(**drive) == Some(at.1));
            let on_node: usize = here.map(|(_, count)| *count).sum();
            (on(&at.0), !homes.contains(at), on_node)
        };
        let best = candidates.into_iter().min_by_key(load)?;
        *chunk.placed.entry(best.0).or_default() += 1;
        Some(best)
    }

    fn call(&self, node: NodeId, shards: Vec<(DriveId, Pending)>) -> BoxFuture<Sent> {
        let (inner, class) = (Arc::clone(&self.inner), self.class);
        let away = shards.iter().any(|(drive, shard)| self.is_away_from_home(*drive, shard));
        if away {
            inner.want_survey();
        }
        let drives: Vec<DriveId> = shards.iter().map(|(drive, _)| *drive).collect();
        let bodies: Vec<Shard> =
            shards.iter().map(|(_, shard)| (shard.header, shard.body.clone())).collect();
        let bytes = bodies.iter().map(|(_, body)| body.len()).sum();
        let may_be_late = class == Class::ShardForeground && node != inner.settings.node;
        let (sender, put) = (Arc::clone(&inner), Put { drives, shards: bodies, away });
        let mut put: BoxFuture<_> =
            Box::pin(async move { sender.put_shards(node, class, put).await });
        Box::pin(async move {
            tokio::select! {
                biased;
                kept = &mut put => return Sent { node, shards, kept, late: None },
                () = inner.overdue(bytes), if may_be_late => {}
            }
            inner.note_failure(node, &NetError::Elapsed.into());
            Sent { node, shards, kept: None, late: Some(put) }
        })
    }

    fn is_away_from_home(&self, drive: DriveId, shard: &Pending) -> bool {
        let Some(chunk) = &self.chunks[shard.chunk] else { return false };
        let homes = chunk.ranked.iter().take(chunk.shape.shards());
        chunk.placed.get(&drive).is_some_and(|count| *count > 1)
            || !homes.into_iter().any(|(home, _)| *home == drive)
    }

    fn take(&mut self, sent: Sent) {
        let Sent { node, shards, kept, .. } = sent;
        if kept.is_none() {
            self.failed_nodes.insert(node);
        }
        for (at, (drive, shard)) in shards.into_iter().enumerate() {
            let kept = kept.as_ref().and_then(|kept| kept.get(at));
            if kept == Some(&Kept::Durable) {
                if let Some(chunk) = &mut self.chunks[shard.chunk] {
                    chunk.durable.push((shard.header.index, node));
                }
                continue;
            }
            self.is_full |= kept == Some(&Kept::Full);
            self.failed.insert(drive);
            if let Some(chunk) = &mut self.chunks[shard.chunk] {
                *chunk.placed.entry(drive).or_default() -= 1;
            }
            self.pending.push(shard);
        }
    }

    fn take_late(&mut self, shards: LateShards) {
        for (chunk, index, node) in shards {
            if let Some(chunk) = &mut self.chunks[chunk] {
                chunk.durable.push((index, node));
            }
        }
    }

    /// Whether a caller still waits for a chunk.
    fn is_awaited(&self) -> bool {
        let mut answers = self.chunks.iter().flatten().filter_map(|chunk| chunk.answer.as_ref());
        answers.any(|answer| !answer.is_closed())
    }

    /// Answers for the chunks that are safe; at the end for all.
    fn answer(&mut self, is_end: bool) {
        for at in 0..self.chunks.len() {
            let Some(chunk) = &self.chunks[at] else { continue };
            if chunk.answer.is_none() {
                continue;
            }
            let result = match self.is_safe(chunk) {
                true => Ok(chunk.stored),
                false if !is_end => continue,
                false if self.is_full => Err(PutError::Full),
                false => Err(PutError::NotDurable { durable: holders(&chunk.durable) }),
            };
            if let Some(answer) = self.chunks[at].as_mut().and_then(|chunk| chunk.answer.take()) {
                // Who does not wait any more does not mind.
                let _ = answer.send(result);
            }
        }
    }

    fn is_safe(&self, chunk: &Chunk) -> bool {
        let nodes = holders(&chunk.durable);
        let indexes: BTreeSet<u8> = chunk.durable.iter().map(|(index, _)| *index).collect();
        let is_whole = indexes.len() == chunk.shape.shards() || nodes > chunk.shape.needed();
        if !is_whole {
            return false;
        }
        let takes = |(drive, node): &&(DriveId, NodeId)| {
            !self.failed.contains(drive)
                && !self.failed_nodes.contains(node)
                && !self.avoided.contains(node)
                && !self.weak.contains(drive)
        };
        let usable: Vec<NodeId> =
            chunk.ranked.iter().filter(takes).map(|(_, node)| *node).collect();
        let usable = distinct(&usable).max(nodes);
        let all: Vec<NodeId> = chunk.ranked.iter().map(|(_, node)| *node).collect();
        is_acknowledged(chunk.shape, nodes, usable)
            && is_reachable(self.profile, distinct(&all), usable)
    }
}

fn distinct(nodes: &[NodeId]) -> usize {
    nodes.iter().collect::<BTreeSet<_>>().len()
}

fn late_shards(sent: &mut Sent) -> Option<BoxFuture<LateShards>> {
    let (put, node) = (sent.late.take()?, sent.node);
    let shards = sent.shards.iter().map(|(_, shard)| (shard.chunk, shard.header.index, node));
    let shards: LateShards = shards.collect();
    Some(Box::pin(async move {
        let results = shards.into_iter().zip(put.await.unwrap_or_default());
        results.filter(|(_, kept)| *kept == Kept::Durable).map(|(shard, _)| shard).collect()
    }))
}

/// Counts nodes that each have a different shard. Nodes with few shards choose first.
fn holders(durable: &[(u8, NodeId)]) -> usize {
    let mut copies = durable.to_vec();
    copies.sort_by_key(|(_, node)| durable.iter().filter(|(_, other)| other == node).count());
    let (mut indexes, mut nodes) = (BTreeSet::new(), BTreeSet::new());
    for (index, node) in copies {
        if !indexes.contains(&index) && nodes.insert(node) {
            indexes.insert(index);
        }
    }
    nodes.len()
}

#[cfg(test)]
mod tests {
    use node_base::NodeId;

    use super::holders;

    #[test]
    fn a_shard_on_two_nodes_counts_for_one_of_them() {
        let check = |copies: &[(u8, u64)], expected| {
            let copies: Vec<_> = copies.iter().map(|(index, at)| (*index, NodeId(*at))).collect();
            assert_eq!(holders(&copies), expected, "{copies:?}");
        };
        check(&[(0, 1), (1, 2), (2, 1)], 2);
        check(&[(0, 1), (1, 2), (2, 3), (1, 4)], 3);
        check(&[(1, 1), (0, 1), (2, 1), (1, 2)], 2);
    }
}
