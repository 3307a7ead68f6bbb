//! Repairs a batch of chunks: rebuilds missing and corrupt shards, and moves misplaced ones to
//! their *targets*, the drives that the current layout (the list of drives) assigns to a chunk.
//!
//! The holder of a misplaced shard moves it, and one responsible node rebuilds the missing ones. If
//! a target is full or failing, the rebuilt shard goes to a spare drive and moves later.
//!
//! A copy is dropped only after its replacement is confirmed, and only while the chunk lacks no
//! shard: a copy on a spare may be the last one that survives damage elsewhere.

use std::io;
use std::sync::Arc;

use chunkstore_core::repair_plan::ShardWrite;
use chunkstore_core::shard::{ChunkKey, ShardHeader};
use chunkstore_core::stripe::Shape;
use node_base::{DriveId, Duration};
use node_world::Class;

use super::drop_duplicate::Duplicate;
use super::locate::{Diagnosis, LocatedChunk};
use super::{Inner, lock, stats};
use crate::drive::deadline::DEADLINE;
use crate::drive::{LocalShard, ReadError};
use crate::peer::ShardInfo;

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
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub(crate) enum RepairError {
    #[error("cannot record the removal of a shard")]
    Append,
    #[error("cannot sync the removal of a shard")]
    Sync,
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

pub(super) type RepairResult = Result<RepairOutcome, RepairError>;

/// This node's part in the repair of one chunk.
pub(super) struct RepairWork {
    pub(super) located: LocatedChunk,
    diagnosis: Diagnosis,
    /// Shard index, local source drive and destination.
    pub(super) moves: Vec<(u8, DriveId, DriveId)>,
    /// Shard index and destination.
    pub(super) rebuilds: Vec<(u8, DriveId)>,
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
            if inner.repair_by_key(key).await.is_err() {
                inner.request_scan();
            }
            drop(permit);
        });
    }

    async fn repair_by_key(self: &Arc<Self>, key: ChunkKey) -> RepairResult {
        match self.shape_of(key).await {
            Ok(Ok(shape)) => self.repair_batch(&[(key, shape)]).await[0],
            Ok(Err(outcome)) => self.record_outcome(key, Ok(outcome)),
            Err(error) => self.record_outcome(key, Err(error)),
        }
    }

    /// Returns a result for each chunk. They must fit one
    /// [batch](super::throttle::Throttle::batch_len). A chunk whose shard a drive rejects is tried
    /// again with another spare.
    pub(super) async fn repair_batch(
        self: &Arc<Self>,
        chunks: &[(ChunkKey, Shape)],
    ) -> Vec<RepairResult> {
        let mut results = vec![Err(RepairError::Refused); chunks.len()];
        for _ in 0..=SPARES_MAX {
            let is_open = |at: &usize| results[*at] == Err(RepairError::Refused);
            let open: Vec<usize> = (0..chunks.len()).filter(is_open).collect();
            if open.is_empty() {
                break;
            }
            let batch: Vec<_> = open.iter().map(|at| chunks[*at]).collect();
            for (at, result) in open.into_iter().zip(Box::pin(self.try_repair(&batch)).await) {
                results[at] = result;
            }
        }
        let each = chunks.iter().zip(results);
        each.map(|((key, _), result)| self.record_outcome(*key, result)).collect()
    }

    /// Updates the statistics and the set of lost chunks.
    fn record_outcome(&self, key: ChunkKey, outcome: RepairResult) -> RepairResult {
        let (hash, generation) = (key.hash, key.generation.0);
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

    async fn try_repair(self: &Arc<Self>, chunks: &[(ChunkKey, Shape)]) -> Vec<RepairResult> {
        let mut plans = self.plan_batch(chunks).await;
        if plans.iter().all(Result::is_err) {
            return plans.into_iter().filter_map(Result::err).collect();
        }
        let located_at = self.world.now();
        let bytes = plans.iter().flatten().map(RepairWork::bytes).sum();
        let permit = self.throttle.admit_repair(&self.world, bytes).await;
        let began = self.world.now();
        if began.since(located_at) > LOCATIONS_VALID_FOR {
            plans = self.plan_batch(chunks).await;
        }
        let works: Vec<&RepairWork> = plans.iter().flatten().collect();
        let results = self.execute(&works).await;
        drop(permit);
        let results = works.iter().zip(results).map(|(work, result)| match result {
            Err(
                RepairError::TargetUnwritable | RepairError::AwaitsRebuild | RepairError::Append,
            ) if work.located.unresponsive.is_empty()
                && !self.must_evacuate(&work.located)
                && self.is_complete_in_layout(&work.located, &[]) =>
            {
                Err(RepairError::Misplaced)
            }
            result => result,
        });
        let mut results = results.collect::<Vec<_>>().into_iter();
        // A chunk that tolerates no further loss does not yield to client transfers.
        if works.iter().all(|work| work.located.margin() > 0) {
            self.transfers.rest_since(&self.world, began).await;
        }
        let without_work = plans.into_iter().map(Result::err);
        without_work.filter_map(|result| result.or_else(|| results.next())).collect()
    }

    /// Returns the work for each chunk, or its result if there is none to do now.
    async fn plan_batch(
        self: &Arc<Self>,
        chunks: &[(ChunkKey, Shape)],
    ) -> Vec<Result<RepairWork, RepairResult>> {
        let plan = |located: LocatedChunk| {
            let is_here = located.found.iter().any(|it| self.drive_index(it.drive).is_some());
            if !is_here || located.is_trashed() {
                Err(Ok(RepairOutcome::Unchanged))
            } else if self.awaits_reencoding(&located) {
                Err(Err(RepairError::Reencoding))
            } else {
                Ok(self.plan_work(located))
            }
        };
        self.locate(chunks).await.into_iter().map(plan).collect()
    }

    /// Writes the moved and rebuilt shards, and then drops redundant copies.
    async fn execute(self: &Arc<Self>, works: &[&RepairWork]) -> Vec<RepairResult> {
        // Checked before and after the read, because a write may finish in between.
        let were_unfinished: Vec<bool> =
            works.iter().map(|work| self.may_be_unfinished(&work.located.key)).collect();
        let (mut results, mut ready) = (vec![Ok(RepairOutcome::Lost); works.len()], Vec::new());
        for (at, prepared) in self.prepare_shards(works).await.into_iter().enumerate() {
            match prepared {
                Ok(Some(shards)) => ready.push((at, shards)),
                Ok(None)
                    if were_unfinished[at] || self.may_be_unfinished(&works[at].located.key) =>
                {
                    results[at] = Err(RepairError::Unfinished);
                }
                Ok(None) => {
                    let evacuated = Box::pin(self.evacuate_remains(works[at])).await;
                    results[at] = evacuated.map(|()| RepairOutcome::Lost);
                }
                Err(error) => results[at] = Err(error),
            }
        }
        // A receiver may become responsible for the remaining shards, so it must scan.
        let needs_scan = ready.iter().any(|(at, shards)| {
            works[*at].diagnosis.plan.writes.len() > shards.len() || works[*at].is_target_refusing
        });
        let outgoing: Vec<_> = ready.iter().map(|(_, shards)| &shards[..]).collect();
        let written = self.send_shards(&outgoing, needs_scan).await;
        let ready_works = ready.iter().map(|(at, _)| works[*at]);
        let redundant: Vec<_> =
            ready_works.zip(&written).map(|(work, it)| self.find_redundant(work, it)).collect();
        let duplicates: Vec<Duplicate> = redundant.iter().flatten().flatten().copied().collect();
        let mut dropped = self.drop_duplicates(&duplicates).await.into_iter();
        for (((at, shards), written), redundant) in ready.iter().zip(written).zip(redundant) {
            let own = dropped.by_ref().take(redundant.as_ref().map_or(0, Vec::len));
            let errors: Vec<RepairError> = own.filter_map(Result::err).collect();
            results[*at] = match errors.first() {
                Some(error) => Err(*error),
                None => self.conclude(works[*at], shards.len(), &written, redundant.is_some()),
            };
        }
        results
    }

    /// Returns the result of a repair that has sent `sent` shards. Without `is_clear`, a redundant
    /// copy is still waiting to be dropped.
    fn conclude(
        &self,
        work: &RepairWork,
        sent: usize,
        written: &[(u8, DriveId)],
        is_clear: bool,
    ) -> RepairResult {
        if work.is_target_refusing {
            self.request_scan();
        }
        let is_refused =
            |location: &(u8, DriveId)| !written.contains(location) && self.is_refusing(location.1);
        match (written.len(), sent) {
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
        let moved = self.read_moved(&[work]).await.remove(0)?;
        let written = self.send_shards(&[&moved], true).await.concat();
        let shards = [work.located.intact(), written].concat();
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

    fn plan_work(&self, mut located: LocatedChunk) -> RepairWork {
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
        RepairWork { located, diagnosis, moves, rebuilds, is_target_refusing }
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

    /// Returns a spare drive without a shard of the chunk, in the zone and then on the node that
    /// has the fewest.
    fn spare_for(&self, located: &LocatedChunk, rebuilds: &[(u8, DriveId)]) -> Option<DriveId> {
        let layout = self.layout();
        let holders = located.found.iter().filter(|found| found.is_intact).map(|found| found.drive);
        let taken: Vec<DriveId> = holders.chain(rebuilds.iter().map(|(_, to)| *to)).collect();
        let may_take = |drive: &DriveId| {
            let is_present = layout.node_of(*drive).is_some_and(|node| !self.is_unreachable(node));
            let is_spare = !located.targets.contains(drive) && !taken.contains(drive);
            is_present && is_spare && !self.is_refusing(*drive)
        };
        let load = |drive: &DriveId| {
            let in_domain =
                taken.iter().filter(|it| layout.domain_of(**it) == layout.domain_of(*drive));
            let on_node = taken.iter().filter(|it| layout.node_of(**it) == layout.node_of(*drive));
            (in_domain.count(), on_node.count())
        };
        let ranked = layout.ranked(&located.key, located.targets.len() + SPARES_MAX);
        ranked.into_iter().filter(may_take).min_by_key(load)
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

    /// Returns the redundant local copies to drop, or `None` if they must wait until the chunk is
    /// complete.
    fn find_redundant(
        &self,
        RepairWork { located, diagnosis, .. }: &RepairWork,
        written: &[(u8, DriveId)],
    ) -> Option<Vec<Duplicate>> {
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
            return (redundant.is_empty() || !located.is_enough()).then(Vec::new);
        }
        let duplicate = |ShardInfo { index, drive, .. }| {
            Some(Duplicate { key: located.key, index, drive, keeper: *final_drives.get(&index)? })
        };
        Some(redundant.into_iter().filter_map(duplicate).collect())
    }
}
