//! Deletes chunks in three steps. `delete` moves their shards to the *trash*, where they stay
//! readable and restorable. `purge` removes them from the index. Compaction later frees their space
//! in the packs (append-only shard files).
//!
//! Deletions are committed through Raft, so each node handles its own drives. Only chunks that the
//! metadata never referenced (orphans) are deleted by messages to peers. Every step is idempotent.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::Arc;

use chunkstore_core::shard::ChunkKey;
use futures_util::future::join_all;
use node_base::{DriveId, Duration, NodeId, TenantId, Timestamp};

use super::error::DeleteError;
use super::{Inner, Store};
use crate::drive::index::{Marker, ShardId};
use crate::drive::wipe::{Selection, WipeError};
use crate::drive::{AppendError, Drive, ReadError, SyncFailed};
use crate::peer::{KEYS_MAX, Request, WireKey};

const WRITE_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// How far a pass through each drive's trash has come.
#[derive(Default)]
pub struct TrashCursor(BTreeMap<DriveId, TrashPass>);

#[derive(Default)]
struct TrashPass {
    after: Option<ShardId>,
    started: Option<Timestamp>,
    /// When the last complete pass started.
    previous: Option<Timestamp>,
}

/// A shard can reach the trash this long after the time that it is recorded with.
const TRASH_DELAY: Duration = Duration::from_secs(120);

impl From<AppendError> for DeleteError {
    fn from(error: AppendError) -> Self {
        match error {
            AppendError::Full => Self::Full,
            AppendError::Io(source) => Self::Io(source),
        }
    }
}

impl From<SyncFailed> for DeleteError {
    fn from(SyncFailed: SyncFailed) -> Self {
        Self::NotDurable
    }
}

impl Store {
    /// Moves these chunks to the trash. `at` is the time at which Raft committed their deletion.
    ///
    /// # Errors
    /// If a drive cannot record the change.
    pub async fn delete(&self, keys: Vec<ChunkKey>, at: Timestamp) -> Result<(), DeleteError> {
        self.0.mark_chunks(keys, Marker::Trash(at)).await
    }

    /// Moves orphans to the trash on all nodes at once, or repair would rebuild them from a
    /// remaining shard. Unreachable nodes find theirs in their own search for orphans.
    ///
    /// # Errors
    /// If a local drive cannot record the change.
    pub async fn delete_orphaned(
        &self,
        keys: Vec<ChunkKey>,
        at: Timestamp,
    ) -> Result<(), DeleteError> {
        let requests = self.0.peer_requests(&keys, |keys| Request::Trash { keys, at });
        let (result, _) =
            tokio::join!(self.0.mark_chunks(keys, Marker::Trash(at)), self.0.call_all(requests));
        result
    }

    /// Takes chunks out of the trash.
    ///
    /// # Errors
    /// If a drive cannot record the change.
    pub async fn restore(&self, keys: Vec<ChunkKey>) -> Result<(), DeleteError> {
        self.0.mark_chunks(keys, Marker::Restore).await?;
        // Chunks in the trash are not repaired.
        self.0.request_scan();
        Ok(())
    }

    /// Returns up to `limit` readable chunks per drive that were in the trash by this time. The
    /// caller restores those that the metadata references, and purges the others.
    pub async fn trashed_by(&self, by: Timestamp, limit: usize) -> Vec<ChunkKey> {
        self.trashed_within(Timestamp::from_millis(i64::MIN)..=by, limit).await
    }

    /// As [`Self::trashed_by`], for a range of times that is not empty.
    pub async fn trashed_within(
        &self,
        times: RangeInclusive<Timestamp>,
        limit: usize,
    ) -> Vec<ChunkKey> {
        let inner = Arc::clone(&self.0);
        self.0.world.blocking(move || inner.trashed_keys(&times, limit)).await
    }

    /// Advances by `limit` shards of each drive's trash, and returns the chunks among them that
    /// were there by then. The next pass skips old shards, because each costs a read.
    pub async fn next_trashed(
        &self,
        cursor: &mut TrashCursor,
        by: Timestamp,
        limit: usize,
    ) -> Vec<ChunkKey> {
        let mut keys = Vec::new();
        for drive in self.0.drives.iter().filter(|drive| !drive.is_hung()).cloned() {
            let pass = cursor.0.entry(drive.id).or_default();
            let (previous, started) = (pass.previous, *pass.started.get_or_insert(by));
            let mut page = drive.with_index(|index| index.trash_page(pass.after, limit));
            pass.after = page.last().filter(|_| page.len() == limit).map(|(shard_id, _)| *shard_id);
            if pass.after.is_none() {
                (pass.previous, pass.started) = (Some(started), None);
            }
            page.retain(|(_, at)| *at <= by && Some(at.after(TRASH_DELAY)) > previous);
            if page.is_empty() {
                continue;
            }
            let read = move || {
                let due = page.into_iter();
                let headers = due.filter_map(|(shard_id, _)| drive.read(shard_id, |_| None).ok());
                headers.map(|header| header.key).collect::<Vec<_>>()
            };
            keys.extend(self.0.world.blocking(read).await);
        }
        keys
    }

    /// Deletes chunks permanently.
    ///
    /// # Errors
    /// If a drive cannot record the change.
    pub async fn purge(&self, keys: Vec<ChunkKey>) -> Result<(), DeleteError> {
        self.0.purge_local(keys).await
    }

    /// Removes purged shards of a selection from all files on this node's drives. Returns how many
    /// selected shards remain because they are not purged. Safe to cancel and to repeat.
    ///
    /// # Errors
    /// If a pack cannot be rewritten. The other packs are wiped regardless.
    pub async fn wipe(&self, selection: Selection) -> Result<u64, WipeError> {
        let wipes = self.0.drives.iter().map(|drive| drive.wipe(selection));
        let remaining = join_all(wipes).await.into_iter().sum();
        // Copying a shard can reveal that it is corrupt.
        if self.0.drives.iter().any(|drive| !drive.corrupt(1).is_empty()) {
            self.0.request_scan();
        }
        remaining
    }

    /// Returns how many selected shards are in this node's packs, including purged ones.
    ///
    /// # Errors
    /// If a pack cannot be read.
    pub async fn count_records(&self, selection: Selection) -> Result<u64, WipeError> {
        let scans = self.0.drives.iter().map(|drive| drive.scan_records(selection));
        join_all(scans).await.into_iter().map(|scan| scan.map(|(count, _)| count)).sum()
    }

    /// Returns the tenants that have shards in this node's packs, including purged shards.
    ///
    /// # Errors
    /// If a pack cannot be read.
    pub async fn tenants_in_packs(&self) -> Result<BTreeSet<TenantId>, WipeError> {
        let scans = self.0.drives.iter().map(|drive| drive.scan_records(Selection::Plaintext));
        let mut tenants = BTreeSet::new();
        for scan in join_all(scans).await {
            tenants.extend(scan?.1);
        }
        Ok(tenants)
    }

    /// Purges chunks that were written but will never be committed, on all nodes. Unreachable nodes
    /// find theirs in their own search for orphans.
    ///
    /// # Errors
    /// If a local drive cannot record the change.
    pub async fn withdraw(&self, keys: Vec<ChunkKey>) -> Result<(), DeleteError> {
        let unfinished: Vec<ChunkKey> =
            keys.iter().copied().filter(|key| self.0.is_being_written(key)).collect();
        if !unfinished.is_empty() {
            self.0.world.spawn(Arc::clone(&self.0).purge_after_writes(unfinished));
        }
        self.0.purge_everywhere(keys).await
    }
}

impl Inner {
    async fn purge_everywhere(self: &Arc<Self>, keys: Vec<ChunkKey>) -> Result<(), DeleteError> {
        let requests = self.peer_requests(&keys, |keys| Request::Purge { keys });
        let (result, _) = tokio::join!(self.purge_local(keys), self.call_all(requests));
        result
    }

    /// Purges again once the writes have finished. A write is acknowledged before its last shards
    /// are stored, and those would look like the remains of a lost chunk.
    async fn purge_after_writes(self: Arc<Self>, keys: Vec<ChunkKey>) {
        while keys.iter().any(|key| self.is_being_written(key)) {
            self.world.sleep(WRITE_POLL_INTERVAL).await;
        }
        if let Err(error) = self.purge_everywhere(keys).await {
            tracing::debug!(%error, "shards of withdrawn chunks stay for the search for orphans");
        }
    }

    pub(crate) async fn purge_local(
        self: &Arc<Self>,
        keys: Vec<ChunkKey>,
    ) -> Result<(), DeleteError> {
        self.mark_chunks(keys, Marker::Tombstone).await
    }

    /// Builds the requests about these chunks for every reachable peer.
    fn peer_requests(
        &self,
        keys: &[ChunkKey],
        request: impl Fn(Vec<WireKey>) -> Request,
    ) -> Vec<(NodeId, Request)> {
        let mut requests = Vec::new();
        for part in keys.chunks(KEYS_MAX) {
            let keys: Vec<WireKey> = part.iter().copied().map(WireKey::from).collect();
            let others = self.peer_ids().into_iter().filter(|node| !self.is_unreachable(*node));
            requests.extend(others.map(|node| (node, request(keys.clone()))));
        }
        requests
    }

    pub(crate) async fn mark_chunks(
        self: &Arc<Self>,
        keys: Vec<ChunkKey>,
        marker: Marker,
    ) -> Result<(), DeleteError> {
        // A drive that fails or hangs keeps no other from deleting.
        let markers = self.drives.iter().map(|drive| self.mark_on_drive(drive, &keys, marker));
        join_all(markers).await.into_iter().collect()
    }

    /// A drained drive may never accept a write again, so it must not hold up the deletion. Its
    /// shards still leave the index, or repair would rebuild deleted chunks from them. After a
    /// restart they are orphans.
    async fn mark_on_drive(
        &self,
        drive: &Arc<Drive>,
        keys: &[ChunkKey],
        marker: Marker,
    ) -> Result<(), DeleteError> {
        match write_markers(drive, keys, marker).await {
            Err(error) if !self.layout().is_active(drive.id) => {
                tracing::debug!(drive = %drive.id, %error, "a drained drive keeps deleted shards");
                for shard in keys.iter().flat_map(|key| drive.find(key)) {
                    drive.mark_in_memory(shard.shard_id, marker);
                }
                Ok(())
            }
            result => result,
        }
    }

    fn trashed_keys(&self, times: &RangeInclusive<Timestamp>, limit: usize) -> Vec<ChunkKey> {
        let mut keys = BTreeSet::new();
        for drive in self.drives.iter().filter(|drive| !drive.is_hung()) {
            // The limit is per drive, so that the backlog of a read-only one hides no other's.
            for shard_id in drive.trashed_within(times, limit) {
                match drive.read(shard_id, |_| None) {
                    Ok(header) => drop(keys.insert(header.key)),
                    Err(ReadError::Removed) => {}
                    // The error may be transient, unless the shard is already marked corrupt.
                    Err(ReadError::Io(_))
                        if !drive.with_index(|index| index.is_corrupt(shard_id)) => {}
                    // Without a header, the caller could never ask to purge it.
                    Err(_) => {
                        let written = drive.append_markers(&[shard_id], Marker::Tombstone);
                        if written.is_err() && !self.layout().is_active(drive.id) {
                            drive.mark_in_memory(shard_id, Marker::Tombstone);
                        }
                    }
                }
            }
        }
        keys.into_iter().collect()
    }
}

/// Makes a marker durable for the shards of these chunks on one drive.
async fn write_markers(
    drive: &Arc<Drive>,
    keys: &[ChunkKey],
    marker: Marker,
) -> Result<(), DeleteError> {
    if keys.iter().all(|key| drive.find(key).is_empty()) {
        return Ok(());
    }
    if drive.is_hung() {
        return Err(DeleteError::NotDurable);
    }
    let keys = keys.to_vec();
    let write = move |drive: &Drive| {
        let found = keys.iter().flat_map(|key| drive.find(key));
        let mut shard_ids: Vec<_> = found.map(|local| local.shard_id).collect();
        // Taken first, so that it reports a sync that loses an earlier marker.
        let earlier = drive.ticket();
        if matches!(marker, Marker::Trash(_)) {
            // While one drive fails, the caller keeps retrying on all of them.
            shard_ids.retain(|shard_id| !drive.is_surely_trashed(*shard_id));
        }
        if shard_ids.is_empty() { Ok(earlier) } else { drive.append_markers(&shard_ids, marker) }
    };
    let ticket = drive.write(write).await.map_err(DeleteError::Io)??;
    Ok(drive.commit(ticket).await?)
}
