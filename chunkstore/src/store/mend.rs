//! Mending: shards that are missing or rotten are made anew, those astray are brought home.
//!
//! Who has a shard that lies astray brings it home himself; what nobody has is made by the one node
//! that is responsible for the chunk, out of any shards that are enough. A shard is dropped only
//! once its home has vouched for another one, and while the chunk lacks none: what stands in for a
//! node that is away may be the last that another node's damage leaves.
//!
//! Redundancy does not wait for a home that is full or fails. What is made for it is handed off to
//! a spare, as a write would, and lies astray there until the home takes it.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use chunkstore_core::gather::Whole;
use chunkstore_core::home::Write;
use chunkstore_core::shard::{ChunkKey, ShardHeader, checksum};
use chunkstore_core::stripe::{Shape, encode};
use node_base::buffer::Buffers;
use node_base::{DriveId, Duration, NodeId};
use node_world::Class;

use super::look::{Amiss, Looked};
use super::read::read_checked;
use super::{Inner, held, stats};
use crate::drive::{AppendError, Held, ReadError, SyncFailed};
use crate::peer::{Collected, Found, Kept, Reply, Request, Shard};

/// For so long it holds where the shards of a chunk were seen.
const SIGHT_HOLDS: Duration = Duration::from_secs(1);
/// For so long nothing is made for a drive that is full or fails: else every chunk that belongs
/// there would be read and coded for nothing, and those that can be mended would wait for it.
const REFUSES_FOR: Duration = Duration::from_secs(60);
/// So many drives behind a chunk's homes may stand in for them.
const SPARES_MAX: usize = 16;

/// What came of mending a chunk.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Mended {
    /// Nothing was amiss that is this node's to mend, or the chunk is in the trash, or of no file.
    Sound,
    /// So many shards were written.
    Written(u64),
    /// Too few sound shards are left to make the others from.
    Lost,
}

/// Why a chunk could not be mended now.
#[derive(Debug, thiserror::Error)]
pub(crate) enum MendError {
    #[error("cannot record the removal of a shard")]
    Append(#[from] AppendError),
    #[error("cannot record the removal of a shard")]
    Sync(#[from] SyncFailed),
    #[error("a drive or node that holds its shards does not respond")]
    Unread,
    #[error("the chunk is being written or was written a moment ago")]
    Unfinished,
    #[error("the target drive of a shard does not accept writes")]
    NotTaken,
    #[error("the target drive rejected a rebuilt shard")]
    Refused,
    #[error("the target drive has not confirmed that it stores the shard")]
    NotVouched,
    #[error("another node must first rebuild one of its shards")]
    Lacking,
    #[error("a shard stays on a spare drive until its target drive accepts it")]
    Misplaced,
    #[error("the chunk is about to be re-encoded")]
    Reencoding,
}

/// What this node has to do about a chunk.
struct Work {
    looked: Looked,
    amiss: Amiss,
    /// Shards of its own that belong elsewhere: from where to where.
    moves: Vec<(u8, DriveId, DriveId)>,
    /// Those to be made of the others, and where they go.
    anew: Vec<(u8, DriveId)>,
    /// Whether a home takes nothing now: its shard stays where it is, or goes to a spare.
    is_home_refusing: bool,
}

impl Work {
    /// Bytes to be read and written: a shard that moves goes alone, one that is made takes the
    /// whole chunk.
    fn bytes(&self) -> usize {
        let shape = self.looked.shape;
        let whole = if self.anew.is_empty() { 0 } else { shape.stored_len };
        whole + (2 * self.moves.len() + self.anew.len()) * shape.shard_len()
    }
}

impl Inner {
    /// Mends a chunk in the background; where enough of that is going on, the survey does.
    pub(crate) fn mend_soon(self: &Arc<Self>, key: ChunkKey) {
        let Ok(place) = Arc::clone(&self.mending).try_acquire_owned() else {
            return self.want_survey();
        };
        let inner = Arc::clone(self);
        self.world.spawn(async move {
            if inner.mend_and_tell(key).await.is_err() {
                inner.want_survey();
            }
            drop(place);
        });
    }

    /// Mends a chunk and says so in log and numbers.
    pub(super) async fn mend_and_tell(
        self: &Arc<Self>,
        key: ChunkKey,
    ) -> Result<Mended, MendError> {
        let (hash, generation) = (key.hash, key.generation.0);
        let mended = self.mend(key).await;
        match &mended {
            Ok(Mended::Sound) => self.forget_lost(&key),
            Ok(Mended::Written(shards)) => {
                self.forget_lost(&key);
                stats::add(&self.counts.mended_shards, *shards);
                if self.found(&key).iter().any(|found| !found.is_sound) {
                    // More of it was found rotten on the way.
                    self.want_survey();
                }
                tracing::debug!(%hash, generation, shards, "a chunk was mended");
            }
            Ok(Mended::Lost) if self.is_uncommitted(&key) => return Ok(Mended::Sound),
            Ok(Mended::Lost) => {
                if self.note_lost(key) {
                    // Or its write broke off. Who knows finds out: see `Store::lost`.
                    tracing::info!(%hash, generation, "too few shards remain to rebuild a chunk");
                }
            }
            Err(error) => tracing::debug!(%hash, generation, %error, "a chunk is not mended yet"),
        }
        mended
    }

    /// Brings a chunk to full redundancy, as far as that is this node's to do.
    async fn mend(self: &Arc<Self>, key: ChunkKey) -> Result<Mended, MendError> {
        let shape = match self.shape_of(key).await? {
            Ok(shape) => shape,
            Err(mended) => return Ok(mended),
        };
        for _ in 0..=SPARES_MAX {
            match self.try_to_mend(key, shape).await {
                Err(MendError::Refused) => {}
                mended => return mended,
            }
        }
        Err(MendError::Refused)
    }

    /// The same with the drives that are not known to refuse.
    async fn try_to_mend(
        self: &Arc<Self>,
        key: ChunkKey,
        shape: Shape,
    ) -> Result<Mended, MendError> {
        let Some(mut work) = self.work_on(key, shape).await else { return Ok(Mended::Sound) };
        if self.awaits_reencoding(&work.looked) {
            return Err(MendError::Reencoding);
        }
        let seen = self.world.now();
        let in_hand = self.repairing.take(&self.world, work.bytes()).await;
        let began = self.world.now();
        if began.since(seen) > SIGHT_HOLDS {
            let Some(now) = self.work_on(key, shape).await else { return Ok(Mended::Sound) };
            work = now;
        }
        let mended = match self.carry_out(&work).await {
            Err(MendError::NotTaken | MendError::Lacking)
                if work.looked.silent.is_empty()
                    && !self.must_evacuate(&work.looked)
                    && self.is_complete_in_layout(&work.looked, &[]) =>
            {
                Err(MendError::Misplaced)
            }
            result => result,
        };
        drop(in_hand);
        // What can bear no further loss waits for nobody.
        if work.looked.margin() > 0 {
            self.transfers.rest_since(&self.world, began).await;
        }
        mended
    }

    /// Makes what is missing, and clears away what is not needed any more.
    async fn carry_out(self: &Arc<Self>, work: &Work) -> Result<Mended, MendError> {
        let key = work.looked.key;
        // A write may end after its shards were looked for where they were not yet.
        let was_unfinished = self.may_be_unfinished(&key);
        let Some(shards) = self.make(work).await? else {
            if was_unfinished || self.may_be_unfinished(&key) {
                return Err(MendError::Unfinished);
            }
            return Box::pin(self.evacuate_remains(work)).await.map(|()| Mended::Lost);
        };
        // Who gets a shard may be the one now that is to make those that this node does not.
        let are_others_lacking = work.amiss.plan.writes.len() > shards.len();
        let written = self.bring(&shards, are_others_lacking || work.is_home_refusing).await;
        let is_clear = self.clear(&work.looked, &work.amiss, &written).await?;
        if work.is_home_refusing {
            self.want_survey();
        }
        let is_refused =
            |place: &(u8, DriveId)| !written.contains(place) && self.is_refusing(place.1);
        match (written.len(), shards.len()) {
            _ if work.anew.iter().any(is_refused) => Err(MendError::Refused),
            (0, _) if work.moves.iter().any(|(index, _, to)| is_refused(&(*index, *to))) => {
                Err(MendError::Refused)
            }
            (0, _) if work.is_home_refusing => Err(MendError::NotTaken),
            (0, 0) if !is_clear => Err(MendError::Lacking),
            (0, 0) => Ok(Mended::Sound),
            (done, all) if done < all => Err(MendError::NotTaken),
            (done, _) => Ok(Mended::Written(done as u64)),
        }
    }

    /// Copies what is left of an unreadable chunk off the drives that are being drained. The chunk
    /// needs those shards when a missing drive returns.
    async fn evacuate_remains(self: &Arc<Self>, work: &Work) -> Result<(), MendError> {
        if !self.must_evacuate(&work.looked) {
            return Ok(());
        }
        let moved = self.read_moved(work.looked.key, work.moves.clone()).await?;
        let shards = [work.looked.intact(), self.bring(&moved, true).await].concat();
        let layout = self.layout();
        let stays = |index| shards.iter().any(|it| it.0 == index && layout.is_active(it.1));
        let mut own = shards.iter().filter(|(_, drive)| self.drive(*drive).is_some());
        own.all(|(index, _)| stays(*index)).then_some(()).ok_or(MendError::NotTaken)
    }

    /// Whether a rebuilt shard would join another of its chunk on a nearly full local drive. That
    /// gains no tolerance, and takes the last space from uploads.
    fn is_wasteful(&self, looked: &Looked, to: DriveId) -> bool {
        looked.is_enough()
            && looked.homes.len() < looked.shape.shards()
            && looked.intact().iter().any(|(_, drive)| *drive == to)
            && self.drive(to).is_some_and(|at| self.drives[at].is_short())
    }

    /// Looks what there is to do about a chunk; nothing where it is in the trash.
    async fn work_on(self: &Arc<Self>, key: ChunkKey, shape: Shape) -> Option<Work> {
        let mut looked = self.look_up(&[(key, shape)]).await.pop()?;
        if self.must_evacuate(&looked) {
            self.replace_refusing_homes(&mut looked);
        }
        let amiss = self.judge(&looked);
        let is_rotten_here = |index: u8| {
            let mut own = looked.found.iter().filter(|found| self.drive(found.drive).is_some());
            own.any(|found| found.index == index && !found.is_sound)
        };
        let (mut moves, mut anew) = (Vec::new(), Vec::new());
        for Write { index, from, to } in &amiss.plan.writes {
            match from {
                Some(from) => moves.extend(self.drive(*from).map(|_| (*index, *from, *to))),
                None if amiss.is_responsible || is_rotten_here(*index) => anew.push((*index, *to)),
                None => {}
            }
        }
        let stay = moves.extract_if(.., |(.., to)| self.is_refusing(*to)).count();
        let is_unusable = |to| self.is_refusing(to) || self.is_wasteful(&looked, to);
        let homeless: Vec<_> = anew.extract_if(.., |(_, to)| is_unusable(*to)).collect();
        let is_home_refusing = stay > 0 || !homeless.is_empty();
        for (index, _) in homeless {
            anew.extend(self.spare_for(&looked, &anew).map(|spare| (index, spare)));
        }
        (!looked.is_trashed()).then_some(Work { looked, amiss, moves, anew, is_home_refusing })
    }

    /// Whether this node has a shard of the chunk on a drive that is being drained.
    fn must_evacuate(&self, looked: &Looked) -> bool {
        let layout = self.layout();
        looked.found.iter().any(|it| self.drive(it.drive).is_some() && !layout.is_active(it.drive))
    }

    /// Whether the chunk needs no drive that is being drained.
    fn is_complete_in_layout(&self, looked: &Looked, written: &[(u8, DriveId)]) -> bool {
        let (layout, mut shards) = (self.layout(), [&looked.intact(), written].concat());
        shards.retain(|(_, drive)| layout.is_active(*drive));
        layout.is_complete(looked.shape, &shards)
    }

    /// Lets a drain use a spare in place of each target that is full or fails. The spare is in the
    /// same failure domain or in an unused one, so the chunk loses no redundancy.
    fn replace_refusing_homes(&self, looked: &mut Looked) {
        let (layout, homes) = (self.layout(), &mut looked.homes);
        for at in 0..homes.len() {
            if !self.is_refusing(homes[at]) {
                continue;
            }
            let is_spare = |drive: &DriveId| {
                let shares = |home: &DriveId| layout.domain_of(*home) == layout.domain_of(*drive);
                !homes.contains(drive)
                    && !self.is_refusing(*drive)
                    && layout.node_of(*drive).is_some_and(|node| !self.is_away(node))
                    && (shares(&homes[at]) || !homes.iter().any(shares))
            };
            let zone = |drive: &DriveId| layout.zone_of(layout.node_of(*drive)?);
            let ranked = layout.ranked(&looked.key, homes.len() + SPARES_MAX).into_iter();
            let spare = ranked.filter(is_spare).min_by_key(|it| zone(it) != zone(&homes[at]));
            homes[at] = spare.unwrap_or(homes[at]);
        }
    }

    /// The drive to hand a shard off to: one that neither has nor gets another of the chunk, on a
    /// node with as few as can be.
    fn spare_for(&self, looked: &Looked, anew: &[(u8, DriveId)]) -> Option<DriveId> {
        let layout = self.layout();
        let holders = looked.found.iter().filter(|found| found.is_sound).map(|found| found.drive);
        let taken: Vec<DriveId> = holders.chain(anew.iter().map(|(_, to)| *to)).collect();
        let may_take = |drive: &DriveId| {
            let is_there = layout.node_of(*drive).is_some_and(|node| !self.is_away(node));
            let is_spare = !looked.homes.contains(drive) && !taken.contains(drive);
            is_there && is_spare && !self.is_refusing(*drive)
        };
        let on_its_node = |drive: &DriveId| {
            taken.iter().filter(|other| layout.node_of(**other) == layout.node_of(*drive)).count()
        };
        let ranked = layout.ranked(&looked.key, looked.homes.len() + SPARES_MAX);
        ranked.into_iter().filter(may_take).min_by_key(on_its_node)
    }

    fn is_refusing(&self, drive: DriveId) -> bool {
        let since = held(&self.refusing).get(&drive).copied();
        since.is_some_and(|since| self.world.now().since(since) < REFUSES_FOR)
            || self.drive(drive).is_some_and(|at| self.drives[at].is_hung())
    }

    /// The shape of a chunk of which this node has shards; or what there is to say of one that
    /// nobody can tell the shape of.
    async fn shape_of(self: &Arc<Self>, key: ChunkKey) -> Result<Result<Shape, Mended>, MendError> {
        let inner = Arc::clone(self);
        let read = move || {
            let read = |(at, held): &(usize, Held)| inner.drives[*at].read(held.print, |_| None);
            let is_here = |header: &Result<_, _>| !matches!(header, Err(ReadError::Removed));
            inner.sources(&key).iter().map(read).filter(is_here).collect()
        };
        let headers: Vec<Result<ShardHeader, ReadError>> = self.world.blocking(read).await;
        if headers.is_empty() {
            return Ok(Err(Mended::Sound));
        }
        if let Some(header) = headers.iter().find_map(|header| header.as_ref().ok()) {
            return Ok(Ok(header.shape));
        }
        // Its own heads are rotten: what the others have tells.
        let collected = self.collect(key, Class::ShardBackground).await;
        let is_unanswered =
            collected.silent > 0 || headers.iter().any(|it| matches!(it, Err(ReadError::Io(_))));
        match collected.whole {
            Some(whole) => Ok(Ok(whole.header.shape)),
            None if is_unanswered => Err(MendError::Unread),
            None if self.may_be_unfinished(&key) => Err(MendError::Unfinished),
            None => Ok(Err(Mended::Lost)),
        }
    }

    /// The shards that this node is to write, and where; nothing when the chunk is lost.
    async fn make(
        self: &Arc<Self>,
        work: &Work,
    ) -> Result<Option<Vec<(Shard, DriveId)>>, MendError> {
        let (key, anew) = (work.looked.key, work.anew.clone());
        let mut shards = self.read_moved(key, work.moves.clone()).await?;
        if anew.is_empty() {
            return Ok(Some(shards));
        }
        let Collected { whole, silent, .. } = self.collect(key, Class::ShardBackground).await;
        let Some(whole) = whole else {
            return if silent > 0 { Err(MendError::Unread) } else { Ok(None) };
        };
        let buffers = self.buffers.clone();
        shards.extend(self.world.blocking(move || cut(&whole, &anew, &buffers)).await);
        Ok(Some(shards))
    }

    /// Reads shards of this node that are to be written elsewhere.
    async fn read_moved(
        self: &Arc<Self>,
        key: ChunkKey,
        moves: Vec<(u8, DriveId, DriveId)>,
    ) -> Result<Vec<(Shard, DriveId)>, MendError> {
        let inner = Arc::clone(self);
        let read = move || {
            let mut shards = Vec::with_capacity(moves.len());
            for (index, from, to) in moves {
                let Some((on, at)) = inner.shard_at(&key, index, from) else { continue };
                let (header, body) = match read_checked(&inner.drives[on], &at) {
                    Err(ReadError::Removed) => continue,
                    read => read.map_err(|_| MendError::Unread)?,
                };
                shards.push(((header, Bytes::from(body)), to));
            }
            Ok(shards)
        };
        self.world.blocking(read).await
    }

    /// Writes shards to these drives, and has those who get them look after their chunk when it
    /// stays amiss; answers which of them are durable there.
    async fn bring(
        self: &Arc<Self>,
        shards: &[(Shard, DriveId)],
        stays_amiss: bool,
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
            let kept = if node == self.settings.node {
                self.keep(drives.clone(), bodies, false).await
            } else {
                let request = Request::Put { drives: drives.clone(), away: stays_amiss };
                match self.ask(node, Class::ShardBackground, &request, &bodies).await {
                    Ok((Reply::Put(kept), _)) => kept,
                    _ => Vec::new(),
                }
            };
            for (to, kept) in drives.iter().zip(&kept) {
                if matches!(kept, Kept::Full | Kept::Failed | Kept::NoSuchDrive) {
                    held(&self.refusing).insert(*to, self.world.now());
                }
            }
            let all = indexes.into_iter().zip(drives).zip(kept);
            let durable = all.filter(|(_, kept)| *kept == Kept::Durable);
            written.extend(durable.map(|(place, _)| place));
        }
        written
    }

    /// Drops the shards here that others have taken the place of, once none of the chunk's is
    /// lacking; whether none is left that is to be dropped yet.
    async fn clear(
        self: &Arc<Self>,
        looked: &Looked,
        amiss: &Amiss,
        written: &[(u8, DriveId)],
    ) -> Result<bool, MendError> {
        let keepers = &amiss.plan.keepers;
        let is_there = |place: (u8, DriveId)| {
            let mut sound = looked.found.iter().filter(|found| found.is_sound);
            written.contains(&place) || sound.any(|found| (found.index, found.drive) == place)
        };
        let is_whole = keepers.len() >= looked.shape.shards() && amiss.plan.places().all(is_there);
        let is_superfluous = |found: &&Found| {
            self.drive(found.drive).is_some() && amiss.plan.is_superfluous(found.index, found.drive)
        };
        let mut superfluous: Vec<Found> =
            looked.found.iter().filter(is_superfluous).copied().collect();
        if !is_whole && self.must_evacuate(looked) && self.is_complete_in_layout(looked, written) {
            // A drain does not wait for other nodes' shards to leave their spares.
            superfluous.retain(|found| !self.layout().is_active(found.drive));
        } else if !is_whole {
            // Of what is lost nothing more comes.
            return Ok(superfluous.is_empty() || !looked.is_enough());
        }
        let mut are_all_gone = true;
        for Found { index, drive, .. } in superfluous {
            let Some(keeper) = keepers.get(&index) else { continue };
            are_all_gone &= self.leave(&looked.key, index, drive, *keeper).await?;
        }
        if are_all_gone { Ok(true) } else { Err(MendError::NotVouched) }
    }
}

/// Cuts shards out of a chunk again.
fn cut(whole: &Whole, wanted: &[(u8, DriveId)], buffers: &Buffers) -> Vec<(Shard, DriveId)> {
    // It was coded once, in this shape.
    let shards = encode(whole.header.shape, &whole.stored, buffers).unwrap_or_default();
    let cut = |(index, to): &(u8, DriveId)| {
        let body = shards.get(usize::from(*index))?.clone();
        let header = ShardHeader { index: *index, checksum: checksum(&body), ..whole.header };
        Some(((header, body), *to))
    };
    wanted.iter().filter_map(cut).collect()
}
