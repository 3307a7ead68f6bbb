//! What other nodes ask of this one's drives.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use bytes::Bytes;
use chunkstore_core::shard::ChunkKey;
use node_base::limits::CHUNK_MAX;
use node_base::{DriveId, NodeId};
use node_world::net::whole;
use node_world::{BoxFuture, Class, Handler, Refusal};
use tokio::sync::Semaphore;

use super::wire::{self, Found, Kept, Reply, Request, SHARDS_MAX, Shard, Wanted};
use crate::drive::index::Note;
use crate::drive::{AppendError, Drive, Held, Prefetched, ReadError, shard_record};
use crate::store::read::{BUFFER_BYTES_MAX, read_checked};
use crate::store::{Inner, Store, fresh, stats};

/// Bytes of shards that others' requests of one class have in memory.
const IN_FLIGHT: u32 = 64 << 20;
/// Bytes of shards in the reply to [`Request::GetMany`]. The largest shard fits.
const REPLY_BYTES_MAX: u64 = CHUNK_MAX as u64 + (1 << 20);

/// Answers other nodes.
pub(crate) struct Server {
    inner: Weak<Inner>,
    class: Class,
    /// Not those of this node's own reads and writes: two nodes that wait for one another's would
    /// wait for ever.
    in_flight: Arc<Semaphore>,
}

impl Server {
    /// Answers messages about shards from now on.
    pub(crate) fn start(inner: &Arc<Inner>) {
        for class in [Class::ShardForeground, Class::ShardBackground] {
            let in_flight = Arc::new(Semaphore::new(IN_FLIGHT as usize));
            let server = Self { inner: Arc::downgrade(inner), class, in_flight };
            inner.world.net().serve(class, Arc::new(server));
        }
    }
}

impl Handler for Server {
    fn handle(&self, from: NodeId, request: Bytes) -> BoxFuture<Result<Bytes, Refusal>> {
        let reply = self.handle_in_pieces(from, request);
        Box::pin(async move { reply.await.map(whole) })
    }

    fn handle_in_pieces(
        &self,
        from: NodeId,
        request: Bytes,
    ) -> BoxFuture<Result<Vec<Bytes>, Refusal>> {
        let (inner, in_flight) = (self.inner.upgrade(), Arc::clone(&self.in_flight));
        let class = self.class;
        Box::pin(async move {
            let inner = inner.ok_or_else(|| Refusal("the drives are closed".to_owned()))?;
            let len = request.len() as u64;
            let (request, shards) = inner.read_request(from, request)?;
            let bytes = u32::try_from(inner.weight(&request).max(len)).unwrap_or(IN_FLIGHT);
            if class == Class::ShardForeground {
                inner.transfers.note_remote(&inner.world, bytes);
            }
            // The semaphore is never closed.
            let _in_flight = in_flight.acquire_many(bytes.min(IN_FLIGHT)).await;
            Ok(inner.answer(request, shards).await)
        })
    }
}

/// Makes shards durable on one drive. With `check`, it first verifies their checksums.
async fn write_shards(drive: &Arc<Drive>, shards: Vec<Shard>, check: bool) -> Vec<Kept> {
    let count = shards.len();
    let append = move |drive: &Drive| {
        let intact: Vec<bool> =
            shards.iter().map(|(it, body)| !check || it.matches(body)).collect();
        let shards = shards.into_iter().zip(&intact).filter(|(_, is_intact)| **is_intact);
        let records: Vec<_> =
            shards.map(|((header, body), _)| shard_record(header, body)).collect();
        (intact, drive.append(&records, false))
    };
    let Ok((intact, appended)) = drive.write(append).await else {
        return vec![Kept::Failed; count];
    };
    let result = match appended {
        Ok(ticket) => drive.commit(ticket).await.map_or(Kept::Failed, |()| Kept::Durable),
        Err(AppendError::Full) => Kept::Full,
        Err(AppendError::Io(_)) => Kept::Failed,
    };
    intact.into_iter().map(|is_intact| if is_intact { result } else { Kept::Torn }).collect()
}

impl Inner {
    fn read_request(&self, from: NodeId, message: Bytes) -> Result<(Request, Vec<Shard>), Refusal> {
        wire::request(self.settings.cluster, message).map_err(|error| {
            stats::add(&self.counts.refused_messages, 1);
            tracing::warn!(node = %from, %error, "rejected a shard message from another node");
            Refusal(error.to_string())
        })
    }

    /// How many bytes of shards an answer takes into memory, at most.
    fn weight(&self, request: &Request) -> u64 {
        if let Request::GetMany { wanted } = request {
            return self.select_shards(wanted).1;
        }
        let Request::Get { key, count, .. } = request else { return 0 };
        let sources = self.sources(&(*key).into());
        sources.iter().take(usize::from(*count)).map(|(_, held)| held.slot.record_len()).sum()
    }

    async fn answer(self: Arc<Self>, request: Request, shards: Vec<Shard>) -> Vec<Bytes> {
        let (reply, shards) = match request {
            Request::Put { drives, away } => {
                if away {
                    self.want_survey();
                }
                let chunks = fresh::chunks(&shards);
                let writing = self.begin_writing(chunks.iter().map(|(key, _)| *key).collect());
                let kept = self.keep(drives, shards, true).await;
                self.note_fresh(&chunks, &kept);
                drop(writing);
                if away {
                    // Again: a survey that began while they were written has not seen them.
                    self.want_survey();
                }
                (Reply::Put(kept), Vec::new())
            }
            Request::Get { key, skip, count, check } => {
                (Reply::Get, self.hand_out(key.into(), skip, count, check).await)
            }
            Request::GetMany { wanted } => {
                let inner = Arc::clone(&self);
                let (reply, damaged) = self.world.blocking(move || inner.read_many(&wanted)).await;
                damaged.into_iter().for_each(|key| self.mend_soon(key));
                return reply;
            }
            Request::Find { keys } => {
                let keys: Vec<ChunkKey> = keys.into_iter().map(ChunkKey::from).collect();
                (Reply::Find(keys.iter().map(|key| self.found(key)).collect()), Vec::new())
            }
            Request::Keep { key, index, drive } => {
                (Reply::Keep(self.vouch(&key.into(), index, drive).await), Vec::new())
            }
            Request::Purge { keys } => {
                let keys = keys.into_iter().map(ChunkKey::from).collect();
                (Reply::Purge(self.end(keys).await.is_ok()), Vec::new())
            }
            Request::Trash { keys, at } => {
                let keys = keys.into_iter().map(ChunkKey::from).collect();
                (Reply::Trash(self.note(keys, Note::Trash(at)).await.is_ok()), Vec::new())
            }
            Request::Report { down } => {
                (Reply::Report(Box::pin(self.report(&down)).await), Vec::new())
            }
            Request::Tell => {
                let stats = Store(Arc::clone(&self)).stats();
                (Reply::Told(stats.into()), Vec::new())
            }
        };
        wire::encode(self.settings.cluster, &reply, &shards)
    }

    /// Makes shards durable on this node's drives, and returns the result for each.
    pub(crate) async fn keep(
        self: &Arc<Self>,
        drives: Vec<DriveId>,
        shards: Vec<Shard>,
        is_from_peer: bool,
    ) -> Vec<Kept> {
        let mut kept = vec![Kept::NoSuchDrive; shards.len()];
        let mut by_drive: BTreeMap<usize, (Vec<usize>, Vec<Shard>)> = BTreeMap::new();
        for (place, (shard, id)) in shards.into_iter().zip(drives).enumerate() {
            let Some(drive) = self.drive(id) else { continue };
            // The peer would wait, and then avoid this node's other drives too.
            if is_from_peer
                && self.drives[drive].is_hung()
                && self.drives.iter().any(|other| !other.is_hung())
            {
                kept[place] = Kept::Failed;
                continue;
            }
            let (places, shards) = by_drive.entry(drive).or_default();
            places.push(place);
            shards.push(shard);
        }
        let writes = by_drive.into_iter().map(|(drive, (places, shards))| async move {
            places.into_iter().zip(write_shards(&self.drives[drive], shards, is_from_peer).await)
        });
        for (place, result) in futures_util::future::join_all(writes).await.into_iter().flatten() {
            kept[place] = result;
        }
        kept
    }

    /// Reads shards for another node. Damage that is met is mended in the background.
    async fn hand_out(
        self: &Arc<Self>,
        key: ChunkKey,
        skip: Vec<u8>,
        count: u8,
        check: bool,
    ) -> Vec<Shard> {
        let inner = Arc::clone(self);
        let read = move || inner.read_some(&key, &skip, usize::from(count), check);
        let (shards, is_damaged) = self.world.blocking(read).await;
        if is_damaged {
            self.mend_soon(key);
        }
        shards
    }

    /// Returns the wanted shards that fit one reply, each with its drive, and an upper bound of
    /// their size with headers.
    fn select_shards(&self, wanted: &[Wanted]) -> (Vec<(ChunkKey, usize, Held)>, u64) {
        let (mut selected, mut bytes) = (Vec::new(), 0);
        for one in wanted {
            let (key, mut skip) = (ChunkKey::from(one.key), one.skip.clone());
            let end = (selected.len() + usize::from(one.count)).min(SHARDS_MAX);
            for (drive, held) in self.sources(&key) {
                let (index, len) = (held.print.index(), held.slot.record_len());
                let fits = selected.len() < end && bytes + len <= REPLY_BYTES_MAX;
                if fits && !skip.contains(&index) {
                    skip.push(index);
                    selected.push((key, drive, held));
                    bytes += len;
                }
            }
        }
        (selected, bytes)
    }

    /// Returns the reply to [`Request::GetMany`], in which large shards stay in the buffers that
    /// the drives filled. Also returns the chunks with a shard that could not be read. Blocks.
    fn read_many(&self, wanted: &[Wanted]) -> (Vec<Bytes>, Vec<ChunkKey>) {
        let (selected, _) = self.select_shards(wanted);
        let places = selected.iter().map(|(_, at, held)| (*at, *held));
        let prefetched =
            Prefetched::read_within(&self.drives, places, &self.buffers, BUFFER_BYTES_MAX);
        let (mut shards, mut damaged) = (Vec::with_capacity(selected.len()), Vec::new());
        for (key, at, held) in selected {
            match self.read_unverified(at, &held, &prefetched) {
                Some(shard) => shards.push(shard),
                None => damaged.push(key),
            }
        }
        (wire::encode(self.settings.cluster, &Reply::Get, &shards), damaged)
    }

    /// Up to `count` shards of a chunk on this node's drives, and whether damage was met; blocks.
    pub(crate) fn read_some(
        &self,
        key: &ChunkKey,
        skip: &[u8],
        count: usize,
        check: bool,
    ) -> (Vec<Shard>, bool) {
        let (mut shards, mut is_damaged) = (Vec::<Shard>::new(), false);
        for (at, held) in self.sources(key) {
            let index = held.print.index();
            if shards.len() == count {
                break;
            }
            if skip.contains(&index) || shards.iter().any(|(header, _)| header.index == index) {
                continue;
            }
            let drive = &self.drives[at];
            let result = if check {
                read_checked(drive, &held).map(|(header, body)| (header, Bytes::from(body)))
            } else {
                drive.read_shard(&held, &self.buffers)
            };
            match result {
                Ok(shard) => shards.push(shard),
                Err(ReadError::Removed) => {}
                Err(_) => {
                    self.note_unread(drive, &held);
                    is_damaged = true;
                }
            }
        }
        (shards, is_damaged)
    }

    /// The shards of a chunk on this node's drives.
    pub(crate) fn found(&self, key: &ChunkKey) -> Vec<Found> {
        let on = |drive: &Arc<Drive>| {
            let drive = Arc::clone(drive);
            let found = drive.find(key).into_iter();
            found
                .map(move |held| Found {
                    index: held.print.index(),
                    drive: drive.id,
                    is_sound: !held.is_rotten,
                    is_trashed: drive.is_trashed(held.print),
                })
                .collect::<Vec<_>>()
        };
        self.drives.iter().flat_map(on).collect()
    }
}
