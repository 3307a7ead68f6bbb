//! Handles other nodes' requests to write, read, locate and delete shards on this node's drives.
//!
//! A received shard is acknowledged only once it is verified and durable. Foreground and background
//! traffic have separate memory limits. Damage that a read finds is repaired in the background.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use bytes::Bytes;
use chunkstore_core::shard::ChunkKey;
use node_base::limits::CHUNK_MAX;
use node_base::{DriveId, NodeId};
use node_world::net::join_pieces;
use node_world::{BoxFuture, Class, Handler, Refusal};
use tokio::sync::Semaphore;

use super::wire::{self, PutStatus, Reply, Request, SHARDS_MAX, Shard, ShardInfo, WantedShards};
use crate::drive::deadline::{DEADLINE, HUNG_AFTER};
use crate::drive::index::Marker;
use crate::drive::{AppendError, Drive, LocalShard, Prefetched, ReadError, shard_record};
use crate::store::read::stalled::LocalShards;
use crate::store::read::{BUFFER_BYTES_MAX, read_checked};
use crate::store::{Inner, Store, recent_writes, stats};

/// The limit on shard bytes in memory, per traffic class.
const IN_FLIGHT_BYTES_MAX: u32 = 64 << 20;
/// Bytes of shards in the reply to [`Request::GetMany`]. The largest shard fits.
const REPLY_BYTES_MAX: u64 = CHUNK_MAX as u64 + (1 << 20);

pub(crate) struct Server {
    inner: Weak<Inner>,
    class: Class,
    /// Separate from the limit on this node's own reads and writes, or two nodes could deadlock.
    in_flight: Arc<Semaphore>,
}

impl Server {
    pub(crate) fn start(inner: &Arc<Inner>) {
        for class in [Class::ShardForeground, Class::ShardBackground] {
            let in_flight = Arc::new(Semaphore::new(IN_FLIGHT_BYTES_MAX as usize));
            let server = Self { inner: Arc::downgrade(inner), class, in_flight };
            inner.world.net().serve(class, Arc::new(server));
        }
    }
}

impl Handler for Server {
    fn handle(&self, from: NodeId, request: Bytes) -> BoxFuture<Result<Bytes, Refusal>> {
        let reply = self.handle_in_pieces(from, request);
        Box::pin(async move { reply.await.map(join_pieces) })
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
            let bytes =
                u32::try_from(inner.reply_bytes(&request).max(len)).unwrap_or(IN_FLIGHT_BYTES_MAX);
            if class == Class::ShardForeground {
                inner.transfers.note_remote(&inner.world, bytes);
            }
            // The semaphore is never closed.
            let _in_flight = in_flight.acquire_many(bytes.min(IN_FLIGHT_BYTES_MAX)).await;
            inner.respond(request, shards).await
        })
    }
}

/// Makes shards durable on one drive. With `check`, it first verifies their checksums.
async fn write_shards(drive: &Arc<Drive>, shards: Vec<Shard>, check: bool) -> Vec<PutStatus> {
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
        return vec![PutStatus::Failed; count];
    };
    let result = match appended {
        Ok(ticket) => drive.commit(ticket).await.map_or(PutStatus::Failed, |()| PutStatus::Durable),
        Err(AppendError::Full) => PutStatus::Full,
        Err(AppendError::Io(_)) => PutStatus::Failed,
    };
    intact
        .into_iter()
        .map(|is_intact| if is_intact { result } else { PutStatus::ChecksumMismatch })
        .collect()
}

impl Inner {
    fn read_request(&self, from: NodeId, message: Bytes) -> Result<(Request, Vec<Shard>), Refusal> {
        wire::decode_request(self.settings.cluster, message).map_err(|error| {
            stats::add(&self.counts.refused_messages, 1);
            tracing::warn!(node = %from, %error, "rejected a shard message from another node");
            Refusal(error.to_string())
        })
    }

    /// Returns an upper bound of the shard bytes in the reply.
    fn reply_bytes(&self, request: &Request) -> u64 {
        if let Request::GetMany { wanted } = request {
            return self.select_shards(wanted).1;
        }
        let Request::Get { key, count, .. } = request else { return 0 };
        let sources = self.sources(&(*key).into());
        sources.iter().take(usize::from(*count)).map(|(_, local)| local.slot.record_len()).sum()
    }

    async fn respond(
        self: Arc<Self>,
        request: Request,
        shards: Vec<Shard>,
    ) -> Result<Vec<Bytes>, Refusal> {
        let (reply, shards) = match request {
            Request::Put { drives, needs_scan } => {
                if needs_scan {
                    self.request_scan();
                }
                let chunks = recent_writes::chunks(&shards);
                let writing = self.begin_writing(chunks.iter().map(|(key, _)| *key).collect());
                let statuses = self.store_shards(drives, shards, true).await;
                self.note_recent_writes(&chunks, &statuses);
                drop(writing);
                if needs_scan {
                    // A search for misplaced shards that began meanwhile has missed these.
                    self.request_scan();
                }
                (Reply::Put(statuses), Vec::new())
            }
            Request::Get { key, skip, count, check } => {
                (Reply::Get, self.read_for_peer(key.into(), skip, count, check).await?)
            }
            Request::GetMany { wanted } => {
                let inner = Arc::clone(&self);
                let (reply, damaged) = self.world.blocking(move || inner.read_many(&wanted)).await;
                damaged.into_iter().for_each(|key| self.spawn_repair(key));
                return Ok(reply);
            }
            Request::Find { keys } => {
                let keys: Vec<ChunkKey> = keys.into_iter().map(ChunkKey::from).collect();
                (Reply::Find(keys.iter().map(|key| self.find_local(key)).collect()), Vec::new())
            }
            Request::Confirm { key, index, drive } => {
                let confirmed = self.confirm_shards(&[(key.into(), index, drive)]).await;
                (Reply::Confirm(confirmed[0]), Vec::new())
            }
            Request::ConfirmMany { shards } => {
                let copies: Vec<_> = shards.iter().map(|it| (it.0.into(), it.1, it.2)).collect();
                (Reply::ConfirmMany(self.confirm_shards(&copies).await), Vec::new())
            }
            Request::Purge { keys } => {
                let keys = keys.into_iter().map(ChunkKey::from).collect();
                (Reply::Purge(self.purge_local(keys).await.is_ok()), Vec::new())
            }
            Request::Trash { keys, at } => {
                let keys = keys.into_iter().map(ChunkKey::from).collect();
                (Reply::Trash(self.mark_chunks(keys, Marker::Trash(at)).await.is_ok()), Vec::new())
            }
            Request::Report { down } => {
                (Reply::Report(Box::pin(self.report(&down)).await), Vec::new())
            }
            Request::CountSingleCopies => (Reply::SingleCopies(self.single_copies()), Vec::new()),
            Request::Summary => (Reply::Summary(Store(Arc::clone(&self)).summary()), Vec::new()),
        };
        Ok(wire::encode(self.settings.cluster, &reply, &shards))
    }

    /// Makes shards durable on this node's drives, and returns the result for each.
    pub(crate) async fn store_shards(
        self: &Arc<Self>,
        drives: Vec<DriveId>,
        shards: Vec<Shard>,
        is_from_peer: bool,
    ) -> Vec<PutStatus> {
        let mut statuses = vec![PutStatus::NoSuchDrive; shards.len()];
        let mut by_drive: BTreeMap<usize, (Vec<usize>, Vec<Shard>)> = BTreeMap::new();
        for (position, (shard, id)) in shards.into_iter().zip(drives).enumerate() {
            let Some(drive) = self.drive_index(id) else { continue };
            // The peer would wait, and then avoid this node's other drives too.
            if is_from_peer
                && self.drives[drive].is_hung()
                && self.drives.iter().any(|other| !other.is_hung())
            {
                statuses[position] = PutStatus::Failed;
                continue;
            }
            let (positions, shards) = by_drive.entry(drive).or_default();
            positions.push(position);
            shards.push(shard);
        }
        let writes = by_drive.into_iter().map(|(drive, (positions, shards))| async move {
            positions.into_iter().zip(write_shards(&self.drives[drive], shards, is_from_peer).await)
        });
        for (position, result) in futures_util::future::join_all(writes).await.into_iter().flatten()
        {
            statuses[position] = result;
        }
        statuses
    }

    async fn read_for_peer(
        self: &Arc<Self>,
        key: ChunkKey,
        skip: Vec<u8>,
        count: u8,
        check: bool,
    ) -> Result<Vec<Shard>, Refusal> {
        let LocalShards { shards, is_damaged, is_partial } =
            self.read_responsive(key, skip, count, check, DEADLINE).await;
        if is_damaged {
            self.spawn_repair(key);
        }
        // After an empty or a verified reply, the peer concludes that there are no more shards.
        if is_partial && shards.len() < usize::from(count) && (check || shards.is_empty()) {
            return Err(Refusal("a drive does not respond".to_owned()));
        }
        Ok(shards)
    }

    /// Returns the wanted shards that fit one reply, each with its drive, and an upper bound of
    /// their size with headers.
    fn select_shards(&self, wanted: &[WantedShards]) -> (Vec<(ChunkKey, usize, LocalShard)>, u64) {
        let (mut selected, mut bytes) = (Vec::new(), 0);
        for one in wanted {
            let (key, mut skip) = (ChunkKey::from(one.key), one.skip.clone());
            let end = (selected.len() + usize::from(one.count)).min(SHARDS_MAX);
            for (drive, local) in self.sources(&key) {
                let (index, len) = (local.shard_id.index(), local.slot.record_len());
                let fits = selected.len() < end && bytes + len <= REPLY_BYTES_MAX;
                if fits && !skip.contains(&index) && !self.drives[drive].is_stalled(HUNG_AFTER) {
                    skip.push(index);
                    selected.push((key, drive, local));
                    bytes += len;
                }
            }
        }
        (selected, bytes)
    }

    /// Returns the reply to [`Request::GetMany`], in which large shards stay in the buffers that
    /// the drives filled. Also returns the chunks with a shard that could not be read. Blocks.
    fn read_many(&self, wanted: &[WantedShards]) -> (Vec<Bytes>, Vec<ChunkKey>) {
        let (selected, _) = self.select_shards(wanted);
        let positions = selected.iter().map(|(_, at, local)| (*at, *local));
        let prefetched =
            Prefetched::read_within(&self.drives, positions, &self.buffers, BUFFER_BYTES_MAX);
        let (mut shards, mut damaged) = (Vec::with_capacity(selected.len()), Vec::new());
        for (key, at, local) in selected {
            match self.read_unverified(at, &local, &prefetched) {
                Some(shard) => shards.push(shard),
                None => damaged.push(key),
            }
        }
        (wire::encode(self.settings.cluster, &Reply::Get, &shards), damaged)
    }

    /// Returns up to `count` shards of a chunk, without reading the `stalled` drives. Blocks.
    pub(crate) fn read_local_up_to(
        &self,
        key: &ChunkKey,
        skip: &[u8],
        count: u8,
        check: bool,
        stalled: &[usize],
    ) -> LocalShards {
        let (mut shards, mut is_damaged, mut is_partial) = (Vec::<Shard>::new(), false, false);
        for (at, local) in self.sources(key) {
            let index = local.shard_id.index();
            if shards.len() == usize::from(count) {
                break;
            }
            if skip.contains(&index) || shards.iter().any(|(header, _)| header.index == index) {
                continue;
            }
            if stalled.contains(&at) {
                is_partial = true;
                continue;
            }
            let drive = &self.drives[at];
            let result = if check {
                read_checked(drive, &local).map(|(header, body)| (header, Bytes::from(body)))
            } else {
                drive.read_shard(&local, &self.buffers)
            };
            match result {
                Ok(shard) => shards.push(shard),
                Err(ReadError::Removed) => {}
                Err(_) => {
                    self.note_read_failure(drive, &local);
                    is_damaged = true;
                }
            }
        }
        LocalShards { shards, is_damaged, is_partial }
    }

    /// Looks up a chunk's shards in the local indexes, without I/O.
    pub(crate) fn find_local(&self, key: &ChunkKey) -> Vec<ShardInfo> {
        let on = |drive: &Arc<Drive>| {
            let drive = Arc::clone(drive);
            let found = drive.find(key).into_iter();
            found
                .map(move |local| ShardInfo {
                    index: local.shard_id.index(),
                    drive: drive.id,
                    is_intact: !local.is_corrupt,
                    is_trashed: drive.is_trashed(local.shard_id),
                })
                .collect::<Vec<_>>()
        };
        self.drives.iter().flat_map(on).collect()
    }
}
