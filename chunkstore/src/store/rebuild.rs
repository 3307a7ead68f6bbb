//! Repairs one chunk: rebuilds its missing and corrupt shards, and moves misplaced ones to their
//! *targets*, the drives that the current layout (the list of drives) assigns to the chunk.
//!
//! The holder of a misplaced shard moves it, and one responsible node rebuilds the missing ones. If
//! a target is full or failing, the rebuilt shard goes to a spare drive and moves later.
//!
//! A copy is dropped only after its replacement is confirmed, and only while the chunk lacks no
//! shard: a copy on a spare may be the last one that survives damage elsewhere.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use bytes::Bytes;
use chunkstore_core::gather::AssembledChunk;
use chunkstore_core::repair_plan::ShardWrite;
use chunkstore_core::shard::{ChunkKey, ShardHeader, checksum};
use chunkstore_core::stripe::{Shape, encode};
use node_base::buffer::BufferPool;
use node_base::{DriveId, Duration, NodeId};
use node_world::Class;

use super::locate::{Diagnosis, LocatedChunk};
use super::read::read_checked;
use super::{Inner, lock, stats};
use crate::drive::deadline::DEADLINE;
use crate::drive::{AppendError, LocalShard, ReadError, SyncFailed};
use crate::peer::{CollectResult, PutStatus, Reply, Request, Shard, ShardInfo};

/// After a longer wait for the rate limit, the shards are located again.
const LOCATIONS_VALID_FOR: Duration = Duration::from_secs(1);
/// How long a drive that rejected a write is avoided. Otherwise each of its chunks would be read
/// and coded in vain, delaying the repairs that can succeed.
const AVOID_FOR: Duration = Duration::from_secs(60);
/// The number of drives after the targets, in placement order, that may serve as spares.
const SPARES_MAX: usize = 16;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum RepairOutcome {
    /// This node has nothing to repair, or the chunk is deleted or uncommitted.
    Unchanged,
    /// The number of shards written.
    Written(u64),
    /// Too few intact shards remain.
    Lost,
}

/// Why a repair is postponed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RepairError {
    #[error("cannot record the removal of a shard")]
    Append(#[from] AppendError),
    #[error("cannot record the removal of a shard")]
    Sync(#[from] SyncFailed),
    #[error("a drive or node that holds its shards does not respond")]
    Unreadable,
    #[error("the chunk is being written or was written a moment ago")]
    Unfinished,
    #[error("the target drive of a shard does not accept writes")]
    TargetUnwritable,
    #[error("the target drive rejected a rebuilt shard")]
    Refused,
    #[error("the target drive has not confirmed that it stores the shard")]
    Unconfirmed,
    #[error("another node must first rebuild one of its shards")]
    AwaitsRebuild,
    #[error("a shard stays on a spare drive until that drive and its target accept writes")]
    Misplaced,
    #[error("the chunk is about to be re-encoded")]
    Reencoding,
}

/// This node's part in the repair of one chunk.
struct RepairWork {
    located: LocatedChunk,
    diagnosis: Diagnosis,
    /// Shard index, local source drive and destination.
    moves: Vec<(u8, DriveId, DriveId)>,
    /// Shard index and destination.
    rebuilds: Vec<(u8, DriveId)>,
    /// A target accepts no writes, so its shard stays in place or goes to a spare.
    is_target_refusing: bool,
}

impl RepairWork {
    /// Returns the bytes to read and write. A rebuild reads the entire chunk, a move only its
    /// shard.
    fn bytes(&self) -> usize {
        let shape = self.located.shape;
        let decoded = if self.rebuilds.is_empty() { 0 } else { shape.stored_len };
        decoded + (2 * self.moves.len() + self.rebuilds.len()) * shape.shard_len()
    }
}

impl Inner {
    /// Starts a background repair, or leaves it to the next repair scan if too many are running.
    pub(crate) fn spawn_repair(self: &Arc<Self>, key: ChunkKey) {
        let Ok(permit) = Arc::clone(&self.read_repairs).try_acquire_owned() else {
            return self.request_scan();
        };
        let inner = Arc::clone(self);
        self.world.spawn(async move {
            if inner.repair_and_record(key).await.is_err() {
                inner.request_scan();
            }
            drop(permit);
        });
    }

    /// Repairs a chunk, and updates the statistics and the set of lost chunks.
    pub(super) async fn repair_and_record(
        self: &Arc<Self>,
        key: ChunkKey,
    ) -> Result<RepairOutcome, RepairError> {
        let (hash, generation) = (key.hash, key.generation.0);
        let outcome = self.repair(key).await;
        match &outcome {
            Ok(RepairOutcome::Unchanged) => self.forget_lost(&key),
            Ok(RepairOutcome::Written(shards)) => {
                self.forget_lost(&key);
                stats::add(&self.counts.repaired_shards, *shards);
                if self.find_local(&key).iter().any(|found| !found.is_intact) {
                    // The repair found another corrupt shard.
                    self.request_scan();
                }
                tracing::debug!(%hash, generation, shards, "repaired a chunk");
            }
            Ok(RepairOutcome::Lost) if self.is_uncommitted(&key) => {
                return Ok(RepairOutcome::Unchanged);
            }
            Ok(RepairOutcome::Lost) => {
                if self.note_lost(key) {
                    // It may be an interrupted write. The caller of `Store::lost` decides.
                    tracing::info!(%hash, generation, "too few shards remain to rebuild a chunk");
                }
            }
            Err(error) => tracing::debug!(%hash, generation, %error, "postponed a repair"),
        }
        outcome
    }

    /// Retries with another spare whenever a drive rejects a shard.
    async fn repair(self: &Arc<Self>, key: ChunkKey) -> Result<RepairOutcome, RepairError> {
        let shape = match self.shape_of(key).await? {
            Ok(shape) => shape,
            Err(outcome) => return Ok(outcome),
        };
        for _ in 0..=SPARES_MAX {
            match self.try_repair(key, shape).await {
                Err(RepairError::Refused) => {}
                outcome => return outcome,
            }
        }
        Err(RepairError::Refused)
    }

    async fn try_repair(
        self: &Arc<Self>,
        key: ChunkKey,
        shape: Shape,
    ) -> Result<RepairOutcome, RepairError> {
        let Some(mut work) = self.plan_work(key, shape).await else {
            return Ok(RepairOutcome::Unchanged);
        };
        if self.awaits_reencoding(&work.located) {
            return Err(RepairError::Reencoding);
        }
        let located_at = self.world.now();
        let permit = self.throttle.admit_repair(&self.world, work.bytes()).await;
        let began = self.world.now();
        if began.since(located_at) > LOCATIONS_VALID_FOR {
            let Some(now) = self.plan_work(key, shape).await else {
                return Ok(RepairOutcome::Unchanged);
            };
            work = now;
        }
        let outcome = match self.execute(&work).await {
            Err(
                RepairError::TargetUnwritable | RepairError::AwaitsRebuild | RepairError::Append(_),
            ) if work.located.unresponsive.is_empty()
                && !self.must_evacuate(&work.located)
                && self.is_complete_in_layout(&work.located, &[]) =>
            {
                Err(RepairError::Misplaced)
            }
            result => result,
        };
        drop(permit);
        // A chunk that tolerates no further loss does not yield to client transfers.
        if work.located.margin() > 0 {
            self.transfers.rest_since(&self.world, began).await;
        }
        outcome
    }

    /// Writes the moved and rebuilt shards, and then drops redundant copies.
    async fn execute(self: &Arc<Self>, work: &RepairWork) -> Result<RepairOutcome, RepairError> {
        let key = work.located.key;
        // Checked before and after the read, because a write may finish in between.
        let was_unfinished = self.may_be_unfinished(&key);
        let Some(shards) = self.prepare_shards(work).await? else {
            if was_unfinished || self.may_be_unfinished(&key) {
                return Err(RepairError::Unfinished);
            }
            return Box::pin(self.evacuate_remains(work)).await.map(|()| RepairOutcome::Lost);
        };
        // A receiver may become responsible for the remaining shards, so it must scan.
        let are_others_lacking = work.diagnosis.plan.writes.len() > shards.len();
        let written =
            self.send_shards(&shards, are_others_lacking || work.is_target_refusing).await;
        let is_clear = self.drop_redundant(&work.located, &work.diagnosis, &written).await?;
        if work.is_target_refusing {
            self.request_scan();
        }
        let is_refused =
            |location: &(u8, DriveId)| !written.contains(location) && self.is_refusing(location.1);
        match (written.len(), shards.len()) {
            _ if work.rebuilds.iter().any(is_refused) => Err(RepairError::Refused),
            (0, _) if work.moves.iter().any(|(index, _, to)| is_refused(&(*index, *to))) => {
                Err(RepairError::Refused)
            }
            (0, _) if work.is_target_refusing => Err(RepairError::TargetUnwritable),
            (0, 0) if !is_clear => Err(RepairError::AwaitsRebuild),
            (0, 0) => Ok(RepairOutcome::Unchanged),
            (done, all) if done < all => Err(RepairError::TargetUnwritable),
            (done, _) => Ok(RepairOutcome::Written(done as u64)),
        }
    }

    /// Copies what is left of an unreadable chunk off the drives that are being drained. The chunk
    /// needs those shards when a missing drive returns.
    async fn evacuate_remains(self: &Arc<Self>, work: &RepairWork) -> Result<(), RepairError> {
        if !self.must_evacuate(&work.located) {
            return Ok(());
        }
        let moved = self.read_moved(work.located.key, work.moves.clone()).await?;
        let shards = [work.located.intact(), self.send_shards(&moved, true).await].concat();
        let layout = self.layout();
        let stays = |index| shards.iter().any(|it| it.0 == index && layout.is_active(it.1));
        let mut own = shards.iter().filter(|(_, drive)| self.drive_index(*drive).is_some());
        own.all(|(index, _)| stays(*index)).then_some(()).ok_or(RepairError::TargetUnwritable)
    }

    /// Whether a rebuilt shard would join another of its chunk on a nearly full local drive. That
    /// gains no tolerance, and takes the last space from uploads.
    fn is_wasteful(&self, located: &LocatedChunk, to: DriveId) -> bool {
        located.is_enough()
            && located.targets.len() < located.shape.shards()
            && located.intact().iter().any(|(_, drive)| *drive == to)
            && self.drive_index(to).is_some_and(|at| self.drives[at].is_low_on_space())
    }

    /// Returns `None` if the chunk is in the trash, awaiting deletion.
    async fn plan_work(self: &Arc<Self>, key: ChunkKey, shape: Shape) -> Option<RepairWork> {
        let mut located = self.locate(&[(key, shape)]).await.pop()?;
        if self.must_evacuate(&located) {
            self.replace_refusing_targets(&mut located);
        }
        let diagnosis = self.diagnose(&located);
        let is_corrupt_here = |index: u8| {
            let mut own =
                located.found.iter().filter(|found| self.drive_index(found.drive).is_some());
            own.any(|found| found.index == index && !found.is_intact)
        };
        let (mut moves, mut rebuilds) = (Vec::new(), Vec::new());
        for ShardWrite { index, from, to } in &diagnosis.plan.writes {
            match from {
                Some(from) => moves.extend(self.drive_index(*from).map(|_| (*index, *from, *to))),
                None if diagnosis.is_responsible || is_corrupt_here(*index) => {
                    rebuilds.push((*index, *to))
                }
                None => {}
            }
        }
        let blocked_moves = moves.extract_if(.., |(.., to)| self.is_refusing(*to)).count();
        let is_unusable = |to| self.is_refusing(to) || self.is_wasteful(&located, to);
        let unplaced: Vec<_> = rebuilds.extract_if(.., |(_, to)| is_unusable(*to)).collect();
        let is_target_refusing = blocked_moves > 0 || !unplaced.is_empty();
        for (index, _) in unplaced {
            rebuilds.extend(self.spare_for(&located, &rebuilds).map(|spare| (index, spare)));
        }
        (!located.is_trashed()).then_some(RepairWork {
            located,
            diagnosis,
            moves,
            rebuilds,
            is_target_refusing,
        })
    }

    /// Whether this node has a shard of the chunk on a drive that is being drained.
    fn must_evacuate(&self, located: &LocatedChunk) -> bool {
        let layout = self.layout();
        located
            .found
            .iter()
            .any(|it| self.drive_index(it.drive).is_some() && !layout.is_active(it.drive))
    }

    /// Whether the chunk needs no drive that is being drained.
    fn is_complete_in_layout(&self, located: &LocatedChunk, written: &[(u8, DriveId)]) -> bool {
        let (layout, mut shards) = (self.layout(), [&located.intact(), written].concat());
        shards.retain(|(_, drive)| layout.is_active(*drive));
        layout.is_complete(located.shape, &shards)
    }

    /// Lets a drain use a spare in place of each target that is full or fails. The spare is in the
    /// same failure domain or in an unused one, so the chunk loses no redundancy.
    fn replace_refusing_targets(&self, located: &mut LocatedChunk) {
        let (layout, targets) = (self.layout(), &mut located.targets);
        for at in 0..targets.len() {
            if !self.is_refusing(targets[at]) {
                continue;
            }
            let is_spare = |drive: &DriveId| {
                let shares =
                    |target: &DriveId| layout.domain_of(*target) == layout.domain_of(*drive);
                !targets.contains(drive)
                    && !self.is_refusing(*drive)
                    && layout.node_of(*drive).is_some_and(|node| !self.is_unreachable(node))
                    && (shares(&targets[at]) || !targets.iter().any(shares))
            };
            let zone = |drive: &DriveId| layout.zone_of(layout.node_of(*drive)?);
            let ranked = layout.ranked(&located.key, targets.len() + SPARES_MAX).into_iter();
            let spare = ranked.filter(is_spare).min_by_key(|it| zone(it) != zone(&targets[at]));
            targets[at] = spare.unwrap_or(targets[at]);
        }
    }

    /// Returns a spare drive without a shard of the chunk, on the node that has the fewest.
    fn spare_for(&self, located: &LocatedChunk, rebuilds: &[(u8, DriveId)]) -> Option<DriveId> {
        let layout = self.layout();
        let holders = located.found.iter().filter(|found| found.is_intact).map(|found| found.drive);
        let taken: Vec<DriveId> = holders.chain(rebuilds.iter().map(|(_, to)| *to)).collect();
        let may_take = |drive: &DriveId| {
            let is_present = layout.node_of(*drive).is_some_and(|node| !self.is_unreachable(node));
            let is_spare = !located.targets.contains(drive) && !taken.contains(drive);
            is_present && is_spare && !self.is_refusing(*drive)
        };
        let on_its_node = |drive: &DriveId| {
            taken.iter().filter(|other| layout.node_of(**other) == layout.node_of(*drive)).count()
        };
        let ranked = layout.ranked(&located.key, located.targets.len() + SPARES_MAX);
        ranked.into_iter().filter(may_take).min_by_key(on_its_node)
    }

    fn is_refusing(&self, drive: DriveId) -> bool {
        let since = lock(&self.refusing).get(&drive).copied();
        since.is_some_and(|since| self.world.now().since(since) < AVOID_FOR)
            || self.drive_index(drive).is_some_and(|at| self.drives[at].is_hung())
    }

    /// Returns the chunk's encoding from a shard header or, if there is none, the repair's outcome.
    async fn shape_of(
        self: &Arc<Self>,
        key: ChunkKey,
    ) -> Result<Result<Shape, RepairOutcome>, RepairError> {
        let inner = Arc::clone(self);
        let read = move |stalled: &[usize]| {
            let read = |(at, local): &(usize, LocalShard)| {
                if stalled.contains(at) {
                    return Err(ReadError::Io(io::ErrorKind::TimedOut.into()));
                }
                inner.drives[*at].read(local.shard_id, |_| None)
            };
            let is_here = |header: &Result<_, _>| !matches!(header, Err(ReadError::Removed));
            inner.sources(&key).iter().map(read).filter(is_here).collect()
        };
        let headers: Vec<Result<ShardHeader, ReadError>> =
            self.read_avoiding_stalled(DEADLINE, read).await;
        if headers.is_empty() {
            return Ok(Err(RepairOutcome::Unchanged));
        }
        if let Some(header) = headers.iter().find_map(|header| header.as_ref().ok()) {
            return Ok(Ok(header.shape));
        }
        // All local headers are unreadable, so ask the peers.
        let collected = self.collect(key, Class::ShardBackground).await;
        let is_uncertain = collected.unresponsive > 0
            || headers.iter().any(|it| matches!(it, Err(ReadError::Io(_))));
        match collected.assembled {
            Some(assembled) => Ok(Ok(assembled.header.shape)),
            None if is_uncertain => Err(RepairError::Unreadable),
            None if self.may_be_unfinished(&key) => Err(RepairError::Unfinished),
            None => Ok(Err(RepairOutcome::Lost)),
        }
    }

    /// Returns the shards to write with their destinations, or `None` if the chunk is lost.
    async fn prepare_shards(
        self: &Arc<Self>,
        work: &RepairWork,
    ) -> Result<Option<Vec<(Shard, DriveId)>>, RepairError> {
        let (key, rebuilds) = (work.located.key, work.rebuilds.clone());
        let mut shards = self.read_moved(key, work.moves.clone()).await?;
        if rebuilds.is_empty() {
            return Ok(Some(shards));
        }
        let CollectResult { assembled, unresponsive, .. } =
            self.collect(key, Class::ShardBackground).await;
        let Some(assembled) = assembled else {
            return if unresponsive > 0 { Err(RepairError::Unreadable) } else { Ok(None) };
        };
        let buffers = self.buffers.clone();
        shards.extend(
            self.world.blocking(move || rebuild_shards(&assembled, &rebuilds, &buffers)).await,
        );
        Ok(Some(shards))
    }

    async fn read_moved(
        self: &Arc<Self>,
        key: ChunkKey,
        moves: Vec<(u8, DriveId, DriveId)>,
    ) -> Result<Vec<(Shard, DriveId)>, RepairError> {
        let inner = Arc::clone(self);
        let sources: Vec<DriveId> = moves.iter().map(|(_, from, _)| *from).collect();
        let read = move || {
            let mut shards = Vec::with_capacity(moves.len());
            for (index, from, to) in moves {
                let Some((on, at)) = inner.shard_at(&key, index, from) else { continue };
                let (header, body) = match read_checked(&inner.drives[on], &at) {
                    Err(ReadError::Removed) => continue,
                    read => read.map_err(|_| RepairError::Unreadable)?,
                };
                shards.push(((header, Bytes::from(body)), to));
            }
            Ok(shards)
        };
        self.read_drives(&sources, read).await.ok_or(RepairError::Unreadable)?
    }

    /// Returns the shards that became durable. `needs_scan` triggers a repair scan on the
    /// receivers.
    async fn send_shards(
        self: &Arc<Self>,
        shards: &[(Shard, DriveId)],
        needs_scan: bool,
    ) -> Vec<(u8, DriveId)> {
        let layout = self.layout();
        let mut by_node: BTreeMap<NodeId, Vec<&(Shard, DriveId)>> = BTreeMap::new();
        for shard in shards {
            if let Some(node) = layout.node_of(shard.1) {
                by_node.entry(node).or_default().push(shard);
            }
        }
        let mut written = Vec::with_capacity(shards.len());
        for (node, shards) in by_node {
            let drives: Vec<DriveId> = shards.iter().map(|(_, to)| *to).collect();
            let bodies: Vec<Shard> = shards.iter().map(|(shard, _)| shard.clone()).collect();
            let indexes: Vec<u8> = bodies.iter().map(|(header, _)| header.index).collect();
            let statuses = if node == self.settings.node {
                self.store_shards(drives.clone(), bodies, false).await
            } else {
                let request = Request::Put { drives: drives.clone(), needs_scan };
                match self.call(node, Class::ShardBackground, &request, &bodies).await {
                    Ok((Reply::Put(statuses), _)) => statuses,
                    _ => Vec::new(),
                }
            };
            for (to, status) in drives.iter().zip(&statuses) {
                if matches!(status, PutStatus::Full | PutStatus::Failed | PutStatus::NoSuchDrive) {
                    lock(&self.refusing).insert(*to, self.world.now());
                }
            }
            let all = indexes.into_iter().zip(drives).zip(statuses);
            let durable = all.filter(|(_, status)| *status == PutStatus::Durable);
            written.extend(durable.map(|(location, _)| location));
        }
        written
    }

    /// Drops redundant local copies if the chunk is complete. Returns false if some must wait.
    async fn drop_redundant(
        self: &Arc<Self>,
        located: &LocatedChunk,
        diagnosis: &Diagnosis,
        written: &[(u8, DriveId)],
    ) -> Result<bool, RepairError> {
        let final_drives = &diagnosis.plan.final_drives;
        let is_present = |location: (u8, DriveId)| {
            let mut intact = located.found.iter().filter(|found| found.is_intact);
            written.contains(&location)
                || intact.any(|found| (found.index, found.drive) == location)
        };
        let is_complete = final_drives.len() >= located.shape.shards()
            && diagnosis.plan.locations().all(is_present);
        let is_redundant = |found: &&ShardInfo| {
            self.drive_index(found.drive).is_some()
                && diagnosis.plan.is_redundant(found.index, found.drive)
        };
        let mut redundant: Vec<ShardInfo> =
            located.found.iter().filter(is_redundant).copied().collect();
        if !is_complete
            && self.must_evacuate(located)
            && self.is_complete_in_layout(located, written)
        {
            // A drain does not wait for other nodes' shards to leave their spares.
            redundant.retain(|found| !self.layout().is_active(found.drive));
        } else if !is_complete {
            // A lost chunk will never be complete, so there is nothing to wait for.
            return Ok(redundant.is_empty() || !located.is_enough());
        }
        let mut are_all_gone = true;
        for ShardInfo { index, drive, .. } in redundant {
            let Some(keeper) = final_drives.get(&index) else { continue };
            are_all_gone &= self.drop_duplicate(&located.key, index, drive, *keeper).await?;
        }
        if are_all_gone { Ok(true) } else { Err(RepairError::Unconfirmed) }
    }
}

fn rebuild_shards(
    assembled: &AssembledChunk,
    wanted: &[(u8, DriveId)],
    buffers: &BufferPool,
) -> Vec<(Shard, DriveId)> {
    // Cannot fail: the chunk was encoded with these parameters before.
    let shards = encode(assembled.header.shape, &assembled.stored, buffers).unwrap_or_default();
    let rebuild_shards = |(index, to): &(u8, DriveId)| {
        let body = shards.get(usize::from(*index))?.clone();
        let header = ShardHeader { index: *index, checksum: checksum(&body), ..assembled.header };
        Some(((header, body), *to))
    };
    wanted.iter().filter_map(rebuild_shards).collect()
}
